"""Compares the output of `plan` with the changes that the watches have seen."""

import re
from dataclasses import dataclass

from .kubectl import Json
from .watch import BOOT_ID, DEVICE_PLUGIN, DRAIN, SYNC_STATUS, Change

# The effects of `plan --output json`, from the least to the most disruptive. `restart` is a reboot of the node.
EFFECTS = ("nothing", "configure", "drain", "restart")


@dataclass(frozen=True)
class Prediction:
    """The plan for one node."""

    changes: list[Json]
    # `start`, `restart` or `stop`. It is None if the device plugin stays as it is.
    device_plugin: str | None = None

    @classmethod
    def of(cls, plan: Json, node: str) -> Prediction:
        """Returns the part of a plan that concerns a node."""
        planned: Json = next((one for one in plan["nodes"] if one["name"] == node), {})
        return cls(planned.get("changes", []), planned.get("devicePlugin"))

    @property
    def effect(self) -> str:
        """The most disruptive effect that is certain."""
        certain = [change["effect"] for change in self.changes if change["certain"] and change["effect"] in EFFECTS]
        return str(max(certain, key=EFFECTS.index, default="nothing"))

    @property
    def allowed_effects(self) -> list[str]:
        """The certain effect, and the more disruptive ones that the plan calls possible."""
        named = {change["effect"] for change in self.changes}
        return [self.effect, *(effect for effect in EFFECTS[EFFECTS.index(self.effect) + 1 :] if effect in named)]

    def __str__(self) -> str:
        return ", maybe ".join(self.allowed_effects)

    def mismatches(self, changes: list[Change], vfs: int | None) -> list[str]:
        """Returns where the plan was wrong. `vfs` is the final number of VFs, or None if the NIC refused the change."""
        found = []
        effect = observed_effect(changes)
        if effect not in self.allowed_effects:
            found.append(f"plan predicted `{self}`, but the effect was `{effect}`")
        if effect == "drain" and count_drains(changes) > 1:
            found.append(f"the node was drained {count_drains(changes)} times for one change")
        for change in self.changes:
            planned = re.match(r"numVfs: \d+ -> (\d+)", change["text"])
            if planned and vfs is not None and int(planned[1]) != vfs:
                found.append(f"plan predicted `{change['text']}`, but the NIC has {vfs} VFs")
            if change["effect"] == "fail" and change["certain"] and vfs is not None:
                found.append(f"plan predicted a failure (`{change['text']}`), but the change has succeeded")
        plugin = device_plugin_effects(changes)
        if self.device_plugin not in plugin:
            found.append(
                f"plan predicted `{self.device_plugin or 'nothing'}` for the device plugin, but the effect was `{plugin[0] or 'nothing'}`"
            )
        return found


def observed_effect(changes: list[Change]) -> str:
    """Returns the most disruptive effect that has happened. A drain that began before the step counts, as it does in the plan."""
    if any(change.fact == BOOT_ID for change in changes):
        return "restart"
    if count_drains(changes):
        return "drain"
    return "configure" if any(change.fact == SYNC_STATUS for change in changes) else "nothing"


def count_drains(changes: list[Change]) -> int:
    """Returns the number of drains that have begun, plus the one that was running at the start."""
    states = [change for change in changes if change.fact == DRAIN]
    return sum(index == 0 or change.before == "Idle" for index, change in enumerate(states))


def device_plugin_effects(changes: list[Change]) -> list[str | None]:
    """Returns the effects that describe the pods of the device plugin."""
    pods = [change for change in changes if change.fact == DEVICE_PLUGIN]
    if not pods:
        return [None]
    effect = "stop" if pods[-1].after == "none" else "start" if pods[0].before == "none" else "restart"
    # A config daemon that fails deletes the pod again and again, so a step can begin or end between two pods.
    return [effect, "restart"] if len(pods) > 1 else [effect]
