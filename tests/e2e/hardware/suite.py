"""The steps, and the restoration of the NIC."""

import json
import time
from collections.abc import Callable

from .comparison import Prediction, observed_effect
from .facts import condition, find_nic, is_at_rest, is_true, offered_vfs
from .kubectl import Json, Output, SuiteError, exists, field, get, kubectl, sriov
from .preflight import host_uses
from .report import Step, say
from .target import ATTACHMENTS, CHANGED_VFS, FIRST_VFS, HOST_POD, NAME, NETWORKS, POLICIES, VF_PODS, Target, pod_namespace
from .watch import BOOT_ID, DRAIN, Observer

# The time in which the operator must report a config daemon that keeps failing, in seconds.
DEGRADED_WITHIN = 300
# The error of the kernel for an MTU above the maximum of the NIC.
MTU_ERROR = "invalid argument"
# The time for which the node must stay at rest after an interrupted step, in seconds. The config daemon may not have seen the change yet.
SETTLE_TIME = 30
# The time in which a ping must get an answer, in seconds. A link needs some seconds to come up.
PING_WITHIN = 90


class Suite:
    """Runs the steps. A step raises `SuiteError` if the next one cannot follow, and records other problems."""

    def __init__(self, target: Target, observer: Observer) -> None:
        self._target = target
        self._settings = target.settings
        self._observer = observer
        self._has_touched_nic = False
        self._owns_namespace = False
        self._has_deleted_policy = False

    def steps(self) -> list[tuple[str, Callable[[Step], None]]]:
        """Returns the steps in their order."""
        return [
            ("check that the NIC is unused", self._check_host),
            ("create the first policy", self._create_policy),
            ("send traffic between two pods", self._send_traffic),
            ("change numVfs with a drain", self._change_vfs),
            ("set an MTU that the NIC refuses", self._set_refused_mtu),
            ("revert the MTU", self._revert_mtu),
            ("send traffic again", self._send_traffic),
            ("delete the policy", self._delete_policy),
        ]

    def restore(self, step: Step) -> None:
        """Deletes the objects of the suite, and gives the NIC its first settings."""
        if not self._owns_namespace:
            return
        for kind in (NETWORKS, POLICIES):
            self._retry("delete", kind, NAME, "--namespace", self._target.namespace, "--ignore-not-found", "--wait=false")
        if self._has_touched_nic:
            self._retry("delete", "pods", *VF_PODS, "--namespace", NAME, "--ignore-not-found", "--wait=false")
            self._wait("the NIC has no VFs", self._is_reset, stable_for=0 if self._has_deleted_policy else SETTLE_TIME)
            self._restore_link(step)
        self._retry("delete", "namespace", NAME, "--ignore-not-found", "--wait=false")
        self._wait("the namespace is deleted", lambda: not exists("namespace", NAME), interval=3)

    def diagnose(self, step: Step) -> None:
        """Records the state of the cluster after a failure."""
        self._explain(step)
        step.keep(kubectl("get", "events", "--namespace", NAME))
        selector = ["--selector=app=sriov-network-config-daemon", f"--field-selector=spec.nodeName={self._settings.node}"]
        for pod in kubectl("get", "pods", "--namespace", self._target.namespace, *selector, "--output=name").stdout.split():
            step.keep(kubectl("logs", pod, "--namespace", self._target.namespace, "--tail=200"))

    def _check_host(self, step: Step) -> None:
        # The namespace is the lock against a second run. After Ctrl-C during the command, it can exist.
        self._owns_namespace = True
        created = kubectl("create", "--filename=-", manifest=pod_namespace())
        self._owns_namespace = "AlreadyExists" not in created.stderr
        created.checked()
        self._wait("the namespace has a ServiceAccount", lambda: exists("serviceaccount", "default", "--namespace", NAME))
        self._start_host_pod()
        nic = self._settings.nic
        addresses = self._exec(HOST_POD, "ip", "-o", "address", "show", "dev", nic).checked()
        uses = host_uses(addresses.stdout, self._exec(HOST_POD, "ls", f"/sys/class/net/{nic}/").checked().stdout)
        if uses:
            raise SuiteError(f"the node uses {nic}, so the suite does not change it: {', '.join(uses)}")
        step.keep(self._exec(HOST_POD, "ip", "link", "show", "dev", nic))

    def _create_policy(self, step: Step) -> None:
        prediction = self._apply(step, self._target.policy(FIRST_VFS))
        self._wait_for_ready(step, FIRST_VFS)
        self._compare(step, prediction, FIRST_VFS)

    def _send_traffic(self, step: Step) -> None:
        kubectl("apply", "--filename=-", manifest=self._target.network()).checked()
        self._wait("the NetworkAttachmentDefinition exists", lambda: exists(ATTACHMENTS, NAME, "--namespace", NAME))
        resource = field(get(ATTACHMENTS, NAME, "--namespace", NAME), "metadata", "annotations", "k8s.v1.cni.cncf.io/resourceName")
        for name in VF_PODS:
            pod = self._target.vf_pod(name)
            injected = kubectl("create", "--filename=-", "--dry-run=server", "--output=json", manifest=pod).json()
            # The injector is optional.
            if not field(injected["spec"]["containers"][0], "resources", "limits", resource):
                pod["spec"]["containers"][0]["resources"] = {"limits": {resource: "1"}}
            kubectl("create", "--filename=-", manifest=pod).checked()
        self._wait_for_pods(*VF_PODS)
        sender, receiver = (self._attachment(step, name) for name in VF_PODS)
        ping = ["ping", "-c", "3", "-I", sender["interface"], receiver["ips"][0]]
        deadline = time.monotonic() + PING_WITHIN
        while (output := self._exec(VF_PODS[0], *ping)).code != 0 and time.monotonic() < deadline:
            time.sleep(1)
        if step.keep(output).code != 0:
            step.fail("the pods do not reach each other. Many NICs forward traffic between VFs only if the PF has a link")

    def _change_vfs(self, step: Step) -> None:
        self._start_host_pod()
        prediction = self._apply(step, self._target.policy(CHANGED_VFS))
        self._wait_for_ready(step, CHANGED_VFS)
        self._compare(step, prediction, CHANGED_VFS)
        self._check_evictions(step)

    def _set_refused_mtu(self, step: Step) -> None:
        mtu = self._settings.refused_mtu
        prediction = self._apply(step, self._target.policy(CHANGED_VFS, mtu))
        policy = self._observer.policy
        self._wait("the policy is Degraded", lambda: is_true(policy.object, "Degraded") or is_true(policy.object, "Ready"))
        # The config daemon cannot fail before the drain and the reboots have ended.
        waits = [change.time for change in self._observer.since(step.start) if change.fact in (DRAIN, BOOT_ID)]
        seconds = time.monotonic() - max(waits, default=step.start)
        step.evidence.append(("Conditions of the policy", json.dumps(field(policy.object, "status", "conditions"), indent=2)))
        if is_true(policy.object, "Ready"):
            has = self._nic().get("mtu")
            raise SuiteError(
                f"the NIC accepts the MTU {mtu}. Set REFUSED_MTU to a larger one"
                if has == mtu
                else f"the policy is Ready, but the MTU is {has}"
            )
        say(f"  Degraded after {seconds:.0f} s: {condition(policy.object, 'Degraded').get('message')}")
        if seconds > DEGRADED_WITHIN:
            step.fail(f"the policy became Degraded {seconds:.0f} s after the drain, and the limit is {DEGRADED_WITHIN} s")
        for output in self._explain(step):
            if MTU_ERROR not in output.stdout or "mtu" not in output.stdout.lower():
                step.fail(f"`{output.command}` does not quote the error about the MTU")
        self._compare(step, prediction, None)

    def _revert_mtu(self, step: Step) -> None:
        prediction = self._apply(step, self._target.policy(CHANGED_VFS))
        self._wait_for_ready(step, CHANGED_VFS)
        self._compare(step, prediction, CHANGED_VFS)

    def _delete_policy(self, step: Step) -> None:
        self._start_host_pod()
        prediction = self._plan(step, "--delete", NAME)
        step.keep(kubectl("delete", POLICIES, NAME, "--namespace", self._target.namespace)).checked()
        self._wait("the NIC has no VFs", self._is_reset)
        self._has_deleted_policy = True
        self._compare(step, prediction, 0)
        self._check_evictions(step)

    def _restore_link(self, step: Step) -> None:
        # The config daemon never sets a link down, and resets the MTU to the one that it saw at its first start.
        self._start_host_pod()
        nic, first = self._settings.nic, self._target.nic
        state = "down" if first.get("linkAdminState") == "down" else "up"
        step.keep(self._exec(HOST_POD, "ip", "link", "set", "dev", nic, "mtu", str(first["mtu"]), state)).checked()
        files = [f"/sys/class/net/{nic}/{name}" for name in ("device/sriov_numvfs", "mtu")]
        vfs, mtu = step.keep(self._exec(HOST_POD, "cat", *files)).checked().stdout.split()
        if (int(vfs), int(mtu)) != (0, first["mtu"]):
            raise SuiteError(f"the NIC has {vfs} VFs and the MTU {mtu}, instead of 0 and {first['mtu']}")

    def _plan(self, step: Step, *arguments: str, manifest: Json | None = None) -> Prediction:
        command = ["plan", "--namespace", self._target.namespace, *arguments]
        step.keep(sriov(*command, manifest=manifest)).checked()
        prediction = Prediction.of(sriov(*command, "--output=json", manifest=manifest).json(), self._settings.node)
        step.predicted = str(prediction)
        say(f"  plan: {prediction}")
        return prediction

    def _apply(self, step: Step, policy: Json) -> Prediction:
        step.evidence.append(("Spec of the policy", json.dumps(policy["spec"])))
        prediction = self._plan(step, "--filename=-", manifest=policy)
        self._has_touched_nic = True
        step.keep(kubectl("apply", "--filename=-", manifest=policy)).checked()
        # Until the watch delivers the new generation, the policy has the conditions of the last step.
        generation = get(POLICIES, NAME, "--namespace", self._target.namespace)["metadata"]["generation"]
        self._wait("the change is stored", lambda: field(self._observer.policy.object, "metadata", "generation") == generation)
        return prediction

    def _wait_for_ready(self, step: Step, vfs: int) -> None:
        observer = self._observer
        self._wait("the policy is Ready", lambda: is_true(observer.policy.object, "Ready"))
        # The watch of the node can be behind the watch of the policy.
        offered = offered_vfs(get("node", self._settings.node))
        if offered != vfs:
            step.fail(f"the policy is Ready, but the node offers {offered} VFs instead of {vfs}")
        self._wait(
            f"the node offers {vfs} VFs",
            lambda: self._is_at_rest() and offered_vfs(observer.node.object) == self._nic().get("numVfs") == vfs,
        )
        if is_true(observer.policy.object, "Degraded"):
            step.fail("the policy is Ready and Degraded")
        # A problem can concern another NIC of the node, so it does not fail the step.
        step.keep(sriov("explain", f"node/{self._settings.node}", "--namespace", self._target.namespace))

    def _compare(self, step: Step, prediction: Prediction, vfs: int | None) -> None:
        changes = self._observer.since(step.start)
        step.observed = observed_effect(changes)
        say(f"  effect: {step.observed}")
        for mismatch in prediction.mismatches(changes, vfs):
            step.fail(mismatch)

    def _check_evictions(self, step: Step) -> None:
        pods = {pod["metadata"]["name"] for pod in get("pods", "--namespace", NAME)["items"]}
        if pods & set(VF_PODS):
            raise SuiteError("the VFs have changed, but their pods were not evicted")
        if HOST_POD not in pods and step.observed != "restart":
            step.fail("the drain has evicted a pod without a VF")

    def _explain(self, step: Step) -> list[Output]:
        commands = (["status"], ["explain", f"node/{self._settings.node}"])
        return [step.keep(sriov(*command, "--namespace", self._target.namespace)) for command in commands]

    def _attachment(self, step: Step, name: str) -> Json:
        """Returns the entry of the network in the status that Multus writes."""
        status = field(get("pod", name, "--namespace", NAME), "metadata", "annotations", "k8s.v1.cni.cncf.io/network-status")
        entry: Json = next((one for one in json.loads(status or "[]") if one["name"] == f"{NAME}/{NAME}"), {})
        if not entry.get("ips"):
            raise SuiteError(f"the pod {name} has no address in the network {NAME}. Check that Multus runs on the node")
        step.evidence.append((f"Interface of the pod {name}", json.dumps(entry)))
        address = field(entry, "device-info", "pci", "pci-address")
        if address and address not in [vf.get("pciAddress") for vf in self._nic().get("Vfs", [])]:
            step.fail(f"the pod {name} has the device {address}, which is no VF of {self._settings.nic}")
        return entry

    def _start_host_pod(self) -> None:
        """Starts the pod, unless it runs. A drain for a reboot evicts it."""
        if not exists("pod", HOST_POD, "--namespace", NAME):
            kubectl("create", "--filename=-", manifest=self._target.host_pod()).checked()
        self._wait_for_pods(HOST_POD)

    def _wait_for_pods(self, *names: str) -> None:
        def are_ready() -> bool:
            return set(names) <= {pod["metadata"]["name"] for pod in get("pods", "--namespace", NAME)["items"] if is_true(pod, "Ready")}

        self._wait(f"these pods are Ready: {', '.join(names)}", are_ready, interval=2)

    def _nic(self) -> Json:
        return find_nic(self._observer.state.object, "status", self._settings.nic)

    def _is_at_rest(self) -> bool:
        return is_at_rest(self._observer.node.object, self._observer.state.object)

    def _is_reset(self) -> bool:
        observer, nic = self._observer, self._nic()
        is_selected = observer.policy.object or find_nic(observer.state.object, "spec", self._settings.nic)
        return bool(nic) and not (is_selected or nic.get("numVfs") or offered_vfs(observer.node.object)) and self._is_at_rest()

    def _retry(self, *arguments: str) -> None:
        self._wait(f"`kubectl {' '.join(arguments)}` succeeds", lambda: bool(kubectl(*arguments).checked()), interval=3)

    def _wait(self, goal: str, is_reached: Callable[[], bool], *, interval: float = 0.5, stable_for: float = 0) -> None:
        """Waits until the goal has held for `stable_for` seconds. A failed command does not end the wait, because the API server can be away."""
        has_announced = False
        missed = time.monotonic()
        deadline = missed + self._settings.timeout + stable_for
        while True:
            cause = ""
            try:
                has_reached = is_reached()
            except SuiteError as error:
                has_reached, cause = False, f": {error}"
            now = time.monotonic()
            if not has_reached:
                missed = now
            elif now - missed >= stable_for:
                return
            if now > deadline:
                raise SuiteError(f"failed to wait until {goal} within {self._settings.timeout} s{cause}")
            if not has_announced:
                say(f"  waiting until {goal}{cause}")
                has_announced = True
            time.sleep(interval)

    @staticmethod
    def _exec(pod: str, *command: str) -> Output:
        return kubectl("exec", pod, "--namespace", NAME, "--", *command)
