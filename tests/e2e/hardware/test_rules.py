"""Tests the decisions of the suite that need no cluster."""

import unittest

from .comparison import Prediction
from .facts import is_true
from .kubectl import Json
from .preflight import host_uses, nic_obstacles
from .target import Settings
from .watch import BOOT_ID, DEVICE_PLUGIN, DRAIN, SYNC_STATUS, Change

CONFIGURED = [Change(0, SYNC_STATUS, "Succeeded", "InProgress")]
DRAINED = [*CONFIGURED, Change(1, DRAIN, "Idle", "Draining")]
REBOOTED = [*DRAINED, Change(2, BOOT_ID, "a", "b")]
NIC = {"name": "ens1", "pciAddress": "0000:01:00.0", "linkType": "ETH", "mtu": 1500, "totalvfs": 7}


def change(effect: str, text: str = "numVfs: 2 -> 4", *, certain: bool = True) -> Json:
    return {"effect": effect, "certain": certain, "text": text}


def obstacles(nic: Json, selected: list[Json] | None = None, config: str = "") -> str:
    state = {"spec": {"interfaces": selected}, "status": {"interfaces": [{**NIC, **nic}]}}
    attachment = {"metadata": {"namespace": "team", "name": "lan"}, "spec": {"config": config}}
    return "\n".join(nic_obstacles(Settings("worker-0", "ens1", "busybox", 16000, 1), state, [attachment]))


class Comparison(unittest.TestCase):
    def test_a_certain_effect_must_happen_and_no_worse_one(self) -> None:
        prediction = Prediction([change("drain")])
        self.assertEqual(prediction.mismatches(DRAINED, 4), [])
        for changes in ([], CONFIGURED, REBOOTED):
            self.assertEqual(len(prediction.mismatches(changes, 4)), 1)

    def test_a_possible_effect_may_happen(self) -> None:
        prediction = Prediction([change("drain"), change("restart", certain=False)])
        self.assertEqual(prediction.mismatches(DRAINED, 4) + prediction.mismatches(REBOOTED, 4), [])

    def test_a_possible_failure_does_not_excuse_a_reboot(self) -> None:
        self.assertTrue(Prediction([change("drain"), change("fail", certain=False)]).mismatches(REBOOTED, None))

    def test_a_running_drain_is_the_planned_one_and_no_second_one_may_follow(self) -> None:
        prediction, ended = Prediction([change("drain")]), Change(1, DRAIN, "DrainComplete", "Idle")
        self.assertEqual(prediction.mismatches([*CONFIGURED, ended], 4), [])
        self.assertEqual(prediction.mismatches([*DRAINED, ended], 4), [])
        self.assertIn("2 times", prediction.mismatches([ended, *DRAINED], 4)[0])

    def test_the_nic_must_have_the_planned_vfs(self) -> None:
        self.assertIn("has 2 VFs", Prediction([change("drain")]).mismatches(DRAINED, 2)[0])

    def test_the_plan_must_name_the_effect_on_the_device_plugin(self) -> None:
        stopped, started = Change(2, DEVICE_PLUGIN, "old", "none"), Change(3, DEVICE_PLUGIN, "none", "new")
        cases: dict[str | None, list[Change]] = {None: [], "stop": [stopped], "start": [started], "restart": [stopped, started]}
        for planned in cases:
            for effect, changes in cases.items():
                mismatches = Prediction([change("drain")], planned).mismatches([*DRAINED, *changes], 4)
                self.assertEqual(not mismatches, planned == effect, (planned, effect))

    def test_a_condition_of_an_earlier_generation_does_not_count(self) -> None:
        status = {"conditions": [{"type": "Ready", "status": "True", "observedGeneration": 1}]}
        self.assertTrue(is_true({"metadata": {"generation": 1}, "status": status}, "Ready"))
        self.assertFalse(is_true({"metadata": {"generation": 2}, "status": status}, "Ready"))


class Refusal(unittest.TestCase):
    def test_an_unused_nic_is_allowed(self) -> None:
        self.assertEqual(obstacles({}, [{"pciAddress": "0000:02:00.0"}], '{"master": "ens10"}'), "")
        self.assertEqual(host_uses("3: ens1    inet6 fe80::1/64 scope link", "address device mtu"), [])

    def test_a_nic_that_the_cluster_uses_is_refused(self) -> None:
        self.assertIn("a policy selects it", obstacles({}, [NIC]))
        self.assertIn("it has 2 VFs", obstacles({"numVfs": 2}))
        self.assertIn("team/lan", obstacles({}, config='{"master": "ens1"}'))

    def test_a_nic_that_the_node_uses_is_refused(self) -> None:
        self.assertIn("10.0.0.1/24", host_uses("3: ens1    inet 10.0.0.1/24 scope global ens1", "")[0])
        self.assertIn("2001:db8::1/64", host_uses("3: ens1    inet6 2001:db8::1/64 scope global", "")[0])
        self.assertIn("bond", host_uses("", "master mtu")[0])
        self.assertIn("ens1.100", host_uses("", "mtu upper_ens1.100")[0])

    def test_an_unknown_nic_is_refused_with_the_known_names(self) -> None:
        self.assertIn("It reports: ens2", obstacles({"name": "ens2"}))
