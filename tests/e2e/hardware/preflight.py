"""Decides if the suite may use the NIC. Nothing here changes the cluster."""

from .comparison import Prediction
from .facts import find_nic, is_at_rest, pods_with_resources
from .kubectl import Json, SuiteError, exists, field, get, kubectl, sriov
from .target import (
    ATTACHMENTS,
    CHANGED_VFS,
    FIRST_VFS,
    HOSTNAME_LABEL,
    NAME,
    NETWORKS,
    NODE_STATES,
    POLICIES,
    RESOURCE,
    SUBNET,
    Settings,
    Target,
)


def inspect(settings: Settings) -> Target:
    """Returns the target. Fails if the NIC is in use, or if the cluster cannot run the suite."""
    node = get("node", settings.node)
    states = get(NODE_STATES, "--all-namespaces", f"--field-selector=metadata.name={settings.node}")["items"]
    if len(states) != 1:
        raise SuiteError(f"the node {settings.node} has {len(states)} SriovNetworkNodeStates instead of 1. Run `kubectl sriov status`")
    state = states[0]
    hostname = field(node, "metadata", "labels", HOSTNAME_LABEL)
    if len(get("nodes", f"--selector={HOSTNAME_LABEL}={hostname}")["items"]) != 1:
        raise SuiteError(f"the label {HOSTNAME_LABEL} does not select the node {settings.node} alone")
    target = Target(settings, state["metadata"]["namespace"], hostname, find_nic(state, "status", settings.nic))
    if exists("namespace", NAME) or any(exists(kind, NAME, "--namespace", target.namespace) for kind in (POLICIES, NETWORKS)):
        raise SuiteError(f"the objects of another run exist. If that run has ended, delete them:\n{removal_commands(target)}")
    obstacles = nic_obstacles(settings, state, get(ATTACHMENTS, "--all-namespaces")["items"]) + cluster_obstacles(target, node, state)
    if obstacles:
        raise SuiteError(f"the suite does not use {settings.nic} of {settings.node}:\n" + "\n".join(f"- {line}" for line in obstacles))
    return target


def nic_obstacles(settings: Settings, state: Json, attachments: list[Json]) -> list[str]:
    """Returns the reasons against the NIC that the API shows."""
    nic = find_nic(state, "status", settings.nic)
    if not nic:
        known = ", ".join(one.get("name", "") for one in field(state, "status", "interfaces") or []) or "none"
        return [f"the config daemon does not report this NIC. It reports: {known}"]
    found = []
    if any(one.get("pciAddress") == nic["pciAddress"] for one in field(state, "spec", "interfaces") or []):
        found.append("the NIC is in use: a policy selects it")
    if nic.get("numVfs"):
        found.append(f"the NIC is in use: it has {nic['numVfs']} VFs")
    if nic.get("eSwitchMode") == "switchdev":
        found.append("the NIC is in use: it is in switchdev mode")
    names = [settings.nic, nic["pciAddress"], *nic.get("altNames", [])]
    for attachment in attachments:
        if any(f'"{name}"' in (field(attachment, "spec", "config") or "") for name in names):
            metadata = attachment["metadata"]
            found.append(f"the NIC is in use: the NetworkAttachmentDefinition {metadata['namespace']}/{metadata['name']} names it")
    if nic.get("totalvfs", 0) < CHANGED_VFS:
        found.append(f"the NIC supports {nic.get('totalvfs', 0)} VFs, and the suite needs {CHANGED_VFS}")
    if nic.get("linkType", "").upper() != "ETH":
        found.append(f"the link type is {nic.get('linkType')}, and the suite needs ETH")
    if settings.refused_mtu <= nic.get("mtu", 0):
        found.append(f"REFUSED_MTU is {settings.refused_mtu}, but must be larger than the MTU of the NIC, which is {nic['mtu']}")
    return found


def cluster_obstacles(target: Target, node: Json, state: Json) -> list[str]:
    """Returns the reasons why a change would not reach the node, or would mix with another change."""
    name = target.settings.node
    found = []
    if not is_at_rest(node, state):
        found.append(f"the node is not Ready, is cordoned, or is being configured. Run `kubectl sriov explain node/{name}`")
    if field(get("sriovoperatorconfig", "default", "--namespace", target.namespace), "spec", "disableDrain"):
        found.append("the SriovOperatorConfig has spec.disableDrain, and the suite tests drains")
    if any(policy["spec"].get("resourceName") == RESOURCE for policy in get(POLICIES, "--namespace", target.namespace)["items"]):
        found.append(f"another policy has the resourceName {RESOURCE}")
    if Prediction.of(sriov("plan", "--namespace", target.namespace, "--output=json").json(), name).changes:
        found.append("another change of the node is pending. Run `kubectl sriov plan`")
    if not found and target.nic.get("totalvfs", 0) >= CHANGED_VFS and not target.nic.get("numVfs"):
        plan = sriov("plan", "--namespace", target.namespace, "--output=json", "--filename=-", manifest=target.policy(FIRST_VFS)).json()
        found.extend(f"a change of the node would wait: {group['text']}" for group in plan["held"] if name in group["nodes"])
    return found


def host_uses(addresses: str, links: str) -> list[str]:
    """Returns how the node itself uses the NIC, from `ip -o address show dev NIC` and `ls /sys/class/net/NIC/`."""
    found = []
    for words in map(str.split, addresses.splitlines()):
        # The kernel gives each link that is up a link-local IPv6 address.
        if len(words) > 3 and words[2] in ("inet", "inet6") and not words[3].startswith("fe80:"):
            found.append(f"it has the address {words[3]}")
    for name in links.split():
        if name.startswith("upper_"):
            found.append(f"the interface {name.removeprefix('upper_')} is built on it")
        elif name == "master":
            found.append("it is a port of a bond or a bridge")
    return found


def announcement(target: Target) -> str:
    """Returns the description of the changes, to which the user must agree."""
    settings = target.settings
    context = kubectl("config", "current-context").stdout.strip() or "unknown"
    resources = {policy["spec"].get("resourceName") for policy in get(POLICIES, "--namespace", target.namespace)["items"]}
    pods = get("pods", "--all-namespaces", f"--field-selector=spec.nodeName={settings.node}")["items"]
    plan = sriov("plan", "--namespace", target.namespace, "--filename=-", manifest=target.policy(FIRST_VFS)).checked()
    return f"""The suite changes the NIC {settings.nic} ({target.nic["pciAddress"]}) of the node {settings.node} in the context {context}:

- It creates a namespace, a policy and a network with the name {NAME}, and three pods. One pod has the host network.
- It stops if the node itself uses the NIC, with an address, a bond, a bridge or a VLAN.
- It creates {FIRST_VFS} VFs and then {CHANGED_VFS}, and sends pings between them in {SUBNET}.
- It sets the MTU {settings.refused_mtu}, which the NIC must refuse. For some minutes, the node then offers no VFs of any NIC.
- It drains the node three times. Each drain evicts the pods with VFs of any NIC: {", ".join(pods_with_resources(pods, resources)) or "none now"}.
- If the NIC needs other firmware settings, the config daemon changes them, evicts all pods and reboots the node.
- It deletes its objects and restores the NIC, also after a failure or Ctrl-C.

The plan for the first policy:

{plan.stdout}"""


def removal_commands(target: Target) -> str:
    """Returns the commands that delete the objects of the suite."""
    return (
        f"  kubectl --namespace {target.namespace} delete --ignore-not-found sriovnetwork/{NAME} sriovnetworknodepolicy/{NAME}\n"
        f"  kubectl delete --ignore-not-found namespace {NAME}"
    )
