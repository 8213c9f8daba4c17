"""Follows the node, its node state, the policy and the device plugin.

A drain without pods lasts less than a second, so polling would miss it.
"""

import json
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

from .facts import condition, drain_state, find_nic, offered_vfs
from .kubectl import Json, SuiteError, field, kubectl
from .target import NAME, Target

BOOT_ID = "boot ID"
DRAIN = "drain"
SYNC_STATUS = "syncStatus"
DEVICE_PLUGIN = "device plugin"


@dataclass(frozen=True)
class Change:
    """A new value of a fact."""

    # The value of `time.monotonic`.
    time: float
    fact: str
    before: str
    after: str


class Watch(threading.Thread):
    """Keeps the objects of one list, and appends each change of their facts to `changes`."""

    def __init__(self, path: str, describe: Callable[[list[Json]], dict[str, str]], changes: list[Change]) -> None:
        super().__init__(daemon=True)
        self._path = path
        self._describe = describe
        self._changes = changes
        self._stopped = threading.Event()
        self._lock = threading.Lock()
        self._process: subprocess.Popen[str] | None = None
        self._objects: dict[str, Json] = {}
        self._facts: dict[str, str] = {}
        self._version = ""
        self._list()

    @property
    def object(self) -> Json | None:
        """The object, if the list selects one by its name."""
        return next(iter(self._objects.values()), None)

    def run(self) -> None:
        while not self._stopped.is_set():
            try:
                if not self._version:
                    self._list()
                self._follow()
            except SuiteError, OSError, ValueError:
                # The API server is away, or Ctrl-C has ended kubectl. The suite still needs the watch to restore the NIC.
                self._version = ""
            self._stopped.wait(1)

    def stop(self) -> None:
        """Ends the watch and its kubectl."""
        with self._lock:
            self._stopped.set()
            if self._process:
                self._process.kill()

    def _list(self) -> None:
        listed = kubectl("get", "--raw", self._path).json()
        self._update({item["metadata"]["name"]: item for item in listed["items"]})
        self._version = listed["metadata"]["resourceVersion"]

    def _follow(self) -> None:
        command = ["kubectl", "get", "--raw", f"{self._path}&watch=1&timeoutSeconds=300&resourceVersion={self._version}"]
        with self._lock:
            if self._stopped.is_set():
                return
            self._process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
            )
        with self._process as process:
            for line in process.stdout or []:
                self._receive(json.loads(line))
        if process.returncode != 0:
            self._version = ""

    def _receive(self, event: Json) -> None:
        if event["type"] == "ERROR":
            self._version = ""
            return
        metadata = event["object"]["metadata"]
        objects = {**self._objects, metadata["name"]: event["object"]}
        if event["type"] == "DELETED":
            del objects[metadata["name"]]
        self._update(objects)
        self._version = metadata["resourceVersion"]

    def _update(self, objects: dict[str, Json]) -> None:
        facts = self._describe(list(objects.values()))
        for name, before in self._facts.items():
            if facts[name] != before:
                self._changes.append(Change(time.monotonic(), name, before, facts[name]))
        self._facts = facts
        self._objects = objects


class Observer:
    """The watches of the suite."""

    def __init__(self, target: Target) -> None:
        self.changes: list[Change] = []
        self._nic = target.settings.nic
        node = target.settings.node
        group = f"/apis/sriovnetwork.openshift.io/v1/namespaces/{target.namespace}"
        plugins = f"/api/v1/namespaces/{target.namespace}/pods?labelSelector=app%3Dsriov-device-plugin&fieldSelector=spec.nodeName%3D{node}"
        self.node = Watch(f"/api/v1/nodes?fieldSelector=metadata.name%3D{node}", self._describe_node, self.changes)
        self.state = Watch(f"{group}/sriovnetworknodestates?fieldSelector=metadata.name%3D{node}", self._describe_state, self.changes)
        self.policy = Watch(f"{group}/sriovnetworknodepolicies?fieldSelector=metadata.name%3D{NAME}", self._describe_policy, self.changes)
        self._watches = [self.node, self.state, self.policy, Watch(plugins, self._describe_plugins, self.changes)]
        for watch in self._watches:
            watch.start()

    def since(self, start: float) -> list[Change]:
        """Returns the changes after a value of `time.monotonic`."""
        return [change for change in self.changes if change.time >= start]

    def stop(self) -> None:
        """Ends all watches."""
        for watch in self._watches:
            watch.stop()

    @staticmethod
    def _describe_node(nodes: list[Json]) -> dict[str, str]:
        node = nodes[0] if nodes else None
        return {
            BOOT_ID: str(field(node, "status", "nodeInfo", "bootID")),
            "node Ready": str(condition(node, "Ready").get("status")),
            "cordoned": str(bool(field(node, "spec", "unschedulable"))),
            "offered VFs": str(offered_vfs(node)),
        }

    def _describe_state(self, states: list[Json]) -> dict[str, str]:
        state = states[0] if states else None
        nic = find_nic(state, "status", self._nic)
        return {
            DRAIN: drain_state(state),
            SYNC_STATUS: str(field(state, "status", "syncStatus")),
            "lastSyncError": field(state, "status", "lastSyncError") or "none",
            "numVfs": str(nic.get("numVfs", 0)),
            "mtu": str(nic.get("mtu")),
        }

    @staticmethod
    def _describe_policy(policies: list[Json]) -> dict[str, str]:
        conditions = {name: condition(policies[0] if policies else None, name) for name in ("Ready", "Degraded")}
        return {
            f"policy {name}": f"{one['status']} ({one.get('message') or one.get('reason')})" if one else "none"
            for name, one in conditions.items()
        }

    @staticmethod
    def _describe_plugins(pods: list[Json]) -> dict[str, str]:
        names = [pod["metadata"]["name"] for pod in pods if "deletionTimestamp" not in pod["metadata"]]
        return {DEVICE_PLUGIN: ", ".join(sorted(names)) or "none"}
