"""Reads facts from the objects of the cluster."""

from .kubectl import Json, field
from .target import RESOURCE


def condition(resource: Json | None, name: str) -> Json:
    """Returns a condition, or an empty one if it is missing or describes an earlier generation."""
    generation = field(resource, "metadata", "generation")
    conditions = field(resource, "status", "conditions") or []
    return next((one for one in conditions if one["type"] == name and one.get("observedGeneration", generation) == generation), {})


def is_true(resource: Json | None, name: str) -> bool:
    """Returns if a condition is True for the current generation."""
    return condition(resource, name).get("status") == "True"


def find_nic(state: Json | None, part: str, name: str) -> Json:
    """Returns a NIC from the `spec` or the `status` of a node state. It is empty if the NIC is missing."""
    return next((nic for nic in field(state, part, "interfaces") or [] if nic.get("name") == name), {})


def drain_state(state: Json | None, side: str = "current") -> str:
    """Returns the `current` or the `desired` state of the drain."""
    return str(field(state, "metadata", "annotations", f"sriovnetwork.openshift.io/{side}-state") or "Idle")


def is_at_rest(node: Json | None, state: Json | None) -> bool:
    """Returns if the node is up and schedulable, and its config daemon has finished."""
    is_idle = drain_state(state) == drain_state(state, "desired") == "Idle"
    has_succeeded = field(state, "status", "syncStatus") == "Succeeded"
    return is_idle and has_succeeded and is_true(node, "Ready") and not field(node, "spec", "unschedulable")


def offered_vfs(node: Json | None) -> int:
    """Returns the number of VFs that the node offers for the policy of the suite, with any resource prefix."""
    allocatable = field(node, "status", "allocatable") or {}
    return sum(int(count) for name, count in allocatable.items() if name.endswith(f"/{RESOURCE}"))


def pods_with_resources(pods: list[Json], resources: set[str]) -> list[str]:
    """Returns the running pods that have one of these resources, with any resource prefix."""
    found = []
    for pod in pods:
        containers = pod["spec"]["containers"] + pod["spec"].get("initContainers", [])
        limits = [name for container in containers for name in field(container, "resources", "limits") or {}]
        has_ended = field(pod, "status", "phase") in ("Succeeded", "Failed")
        if not has_ended and any("/" in name and name.split("/")[1] in resources for name in limits):
            found.append(f"{pod['metadata']['namespace']}/{pod['metadata']['name']}")
    return found
