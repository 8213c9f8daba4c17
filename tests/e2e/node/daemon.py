#!/usr/bin/env python3
"""Replaces the images that the operator deploys on nodes, because the suite runs without SR-IOV hardware.

As the config daemon, it reports one NIC in the node state of its node, and changes the number of virtual functions (VFs)
as the node state says. It requests a drain first if the NIC has VFs. As any other container, it only starts or ends.
"""
import json
import os
import signal
import ssl
import sys
import time
import urllib.request

NIC = {
    "name": "ens1f0",
    "pciAddress": "0000:18:00.0",
    "vendor": "8086",
    "deviceID": "158b",
    "driver": "i40e",
    "totalvfs": 64,
    "mtu": 1500,
    "linkType": "ETH",
}
# With these numbers of VFs, the config daemon needs a reboot, fails before it deletes the pod of the device plugin, or fails after that.
# Like the real one, it writes an error only to its log.
RESTARTS, HANGS, FAILS = 32, 60, 61
ERROR = "write /sys/bus/pci/devices/0000:18:00.0/sriov_numvfs: cannot allocate memory"
CREDENTIALS = "/var/run/secrets/kubernetes.io/serviceaccount"
PREFIX = "sriovnetwork.openshift.io/"
# The generation of the node state that this process has read last.
READ = {"generation": None}


def call(method, path, body=None):
    with open(f"{CREDENTIALS}/token", encoding="utf-8") as file:
        headers = {"Authorization": f"Bearer {file.read()}", "Content-Type": "application/merge-patch+json"}
    host = os.environ["KUBERNETES_SERVICE_HOST"]
    host = f"[{host}]" if ":" in host else host
    url = f"https://{host}:{os.environ['KUBERNETES_SERVICE_PORT']}{path}"
    request = urllib.request.Request(url, json.dumps(body).encode() if body else None, headers, method=method)
    context = ssl.create_default_context(cafile=f"{CREDENTIALS}/ca.crt")
    # Newer versions of Python require extensions that the CA of some clusters does not have.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    with urllib.request.urlopen(request, context=context, timeout=10) as response:
        return json.load(response)


def log(level, message, details):
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    print(now, level, message, json.dumps(details), sep="\t", flush=True)


def delete_device_plugin(node):
    pods = f"/api/v1/namespaces/{os.environ['NAMESPACE']}/pods"
    for pod in call("GET", f"{pods}?labelSelector=app%3Dsriov-device-plugin&fieldSelector=spec.nodeName%3D{node}")["items"]:
        call("DELETE", f"{pods}/{pod['metadata']['name']}")


def reconcile():
    node = os.environ["NODE_NAME"]
    path = f"/apis/sriovnetwork.openshift.io/v1/namespaces/{os.environ['NAMESPACE']}/sriovnetworknodestates/{node}"
    state = call("GET", path)
    status = state.get("status", {})
    annotations = state["metadata"].get("annotations", {})
    current, desired = annotations.get(PREFIX + "current-state"), annotations.get(PREFIX + "desired-state")

    def report(sync_status, vfs):
        reported = {"interfaces": [{**NIC, "numVfs": vfs}], "syncStatus": sync_status}
        call("PATCH", f"{path}/status", {"status": reported})

    def request_drain(value):
        call("PATCH", f"/api/v1/nodes/{node}", {"metadata": {"annotations": {PREFIX + "state": value}}})
        call("PATCH", path, {"metadata": {"annotations": {PREFIX + "desired-state": value}}})

    if not status.get("interfaces"):
        report("Succeeded", 0)
        return
    if not current or not desired:
        return
    vfs = status["interfaces"][0].get("numVfs", 0)
    wanted = [nic.get("numVfs", 0) for nic in state["spec"].get("interfaces", []) if nic["name"] == NIC["name"]]
    wanted = wanted[0] if wanted else 0
    request = "Reboot_Required" if wanted == RESTARTS else "Drain_Required"
    if READ["generation"] != state["metadata"]["generation"]:
        report("InProgress", vfs)
        READ["generation"] = state["metadata"]["generation"]
        log("INFO", "new generation", READ)
        return
    if current == "Draining":
        return
    if vfs == wanted:
        if desired != "Idle":
            request_drain("Idle")
        elif current == "Idle" and status["syncStatus"] != "Succeeded":
            report("Succeeded", vfs)
    elif vfs == 0 and wanted != RESTARTS:
        report("InProgress", wanted)
    elif (desired, current) == (request, "DrainComplete"):
        if wanted == FAILS:
            delete_device_plugin(node)
        if wanted in (HANGS, FAILS):
            log("ERROR", "SetSriovNumVfs(): fail to set NumVfs file", {"error": ERROR})
            log("ERROR", "Reconciler error", {"error": "cannot configure sriov interfaces"})
        else:
            report("InProgress", wanted)
        if wanted == RESTARTS:
            sys.exit()
    elif (desired, current) == ("Idle", "Idle"):
        report("InProgress", vfs)
        request_drain(request)
    elif desired not in ("Idle", request):
        # A restart needs another kind of drain.
        request_drain("Idle")


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    command = sys.argv[1] if len(sys.argv) > 1 else ""
    # The CNI plugins, the init container of the device plugin, and the hook that runs before the config daemon stops.
    if command in ("--no-sleep", "wait-for-config") or sys.argv[0].endswith(".sh"):
        return
    while True:
        if command == "start":
            try:
                reconcile()
            except OSError as error:
                print(error, flush=True)
        time.sleep(0.5)


main()
