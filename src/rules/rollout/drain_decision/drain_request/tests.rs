use serde_json::{Value, json};

use super::{
    RequestDecision::{Begin, Cancel, Wait},
    *,
};
use crate::{
    api::{
        SriovNetworkNodeStateStatus,
        annotations::{
            ALLOCATION_MOVE, DESIRED_STATE, DRAIN_CANCELED, DRAIN_DOUBT, EXTERNAL_DRAINER, STATE,
        },
    },
    rules::{
        drain::{DRAIN_REQUIRED, IDLE},
        rollout::stored::KEEP_UNTIL,
    },
    testing::merged,
};

/// The differences from a node with two VFs that has its spec, and requests a drain.
#[derive(Default)]
struct Case {
    of_node: Option<Value>,
    of_state: Option<Value>,
    pf: Option<Value>,
    settings: DaemonSettings,
    obstacles: RequestObstacles,
    denial: Option<DrainDenial>,
    ready: Option<&'static str>,
    has_lost_vfs: bool,
    has_booted: bool,
}

impl Case {
    fn with_state(annotations: Value) -> Self {
        Self {
            of_state: Some(annotations),
            ..Self::default()
        }
    }

    fn doubtful() -> Self {
        Self::with_state(json!({ DRAIN_DOUBT: "true" }))
    }

    fn decide(self) -> RequestDecision {
        let with = |usual, change: Option<Value>| merged(usual, &change.unwrap_or(json!({})));
        let annotations = with(json!({ STATE: DRAIN_REQUIRED }), self.of_node);
        let status =
            json!({"conditions": [{"type": "Ready", "status": self.ready.unwrap_or("True")}]});
        let node = serde_json::from_value(
            json!({"metadata": {"annotations": annotations}, "status": status}),
        );
        let vfs = [0, 1].map(|id| json!({"vfID": id, "pciAddress": "v", "driver": "iavf"}));
        let pf = json!({"name": "ens1", "pciAddress": "a", "numVfs": 2, "totalvfs": 8, "Vfs": vfs});
        let annotations = with(json!({ DESIRED_STATE: DRAIN_REQUIRED }), self.of_state);
        let state = json!({
            "metadata": {"generation": 2, "annotations": annotations},
            "spec": {"interfaces": [{"pciAddress": "a", "numVfs": 2, "vfGroups": [{"vfRange": "0-1"}]}]},
            "status": {"syncStatus": "InProgress", "interfaces": [with(pf, self.pf)]},
        });
        let status: SriovNetworkNodeStateStatus =
            serde_json::from_value(state["status"].clone()).unwrap();
        let spec = serde_json::from_value(state["spec"].clone()).unwrap();
        let request = PendingRequest {
            node: &node.unwrap(),
            state: &NodeStateSummary::of(&state).unwrap(),
            settings: self.settings,
            is_uninstalled: false,
            is_outdated: false,
            has_lost_vfs: self.has_lost_vfs,
            has_booted: self.has_booted,
            evidence: Some((&ReportedNode::from(&status), &spec)),
        };
        let place = self.denial.map_or(Ok(()), Err);
        decide_request(&request, self.obstacles, || place)
    }
}

fn full() -> DrainDenial {
    DrainDenial::Full {
        pool: None,
        limit: 1,
        draining: Vec::new(),
    }
}

fn pause() -> NodeWait {
    NodeWait::new(WaitReason::Paused, "paused".to_owned())
}

fn paused(case: Case) -> Case {
    let obstacles = RequestObstacles {
        hold: Some(pause()),
        ..RequestObstacles::default()
    };
    Case { obstacles, ..case }
}

fn in_full_pool(case: Case) -> Case {
    Case {
        denial: Some(full()),
        ..case
    }
}

#[test]
fn a_request_waits_for_its_first_obstacle() {
    let beside_loop = |request| {
        let mut case = Case::with_state(json!({ DESIRED_STATE: request }));
        case.obstacles.looping_node = Some("other".into());
        case
    };
    for (case, expected) in [
        (Case::default(), Begin),
        (
            in_full_pool(Case::default()),
            Wait(RequestWait::Pool(full())),
        ),
        (
            paused(in_full_pool(Case::default())),
            Wait(RequestWait::Held(pause())),
        ),
        (
            paused(Case::with_state(json!({ DESIRED_STATE: IDLE }))),
            Wait(RequestWait::Incomplete),
        ),
        (
            Case::with_state(json!({ DRAIN_DOUBT: "uid" })),
            Wait(RequestWait::Canceling),
        ),
        (beside_loop(DRAIN_REQUIRED), Begin),
    ] {
        assert_eq!(case.decide(), expected);
    }
    let Wait(RequestWait::Held(wait)) = beside_loop(REBOOT_REQUIRED).decide() else {
        panic!("the reboot must wait");
    };
    assert_eq!(
        wait.next_command("", ""),
        "kubectl sriov explain node/other"
    );
}

#[test]
fn neither_a_hold_nor_the_pool_delays_the_cancellation_of_a_doubtful_request() {
    assert_eq!(paused(in_full_pool(Case::doubtful())).decide(), Cancel);
}

#[test]
fn a_doubtful_request_is_canceled_only_where_a_restart_is_known_to_be_safe() {
    let moving = Case {
        of_node: Some(json!({ALLOCATION_MOVE: "Drain"})),
        ..Case::doubtful()
    };
    assert_eq!(moving.decide(), Begin);
    for other in [EXTERNAL_DRAINER, KEEP_UNTIL] {
        let case = Case::with_state(json!({DRAIN_DOUBT: "true", other: "true"}));
        assert_ne!(case.decide(), Cancel, "{other}");
    }
    for (uses_systemd, disables_drain) in [(true, false), (false, true)] {
        let mut case = Case::doubtful();
        case.settings.uses_systemd = uses_systemd;
        case.settings.disables_drain = disables_drain;
        assert_eq!(case.decide(), Begin);
    }
}

#[test]
fn the_report_confirms_only_a_doubtful_reboot() {
    let mellanox = json!({"vendor": "15b3"});
    for (request, pf, expected) in [
        (DRAIN_REQUIRED, json!({"numVfs": 1}), Cancel),
        (DRAIN_REQUIRED, mellanox.clone(), Cancel),
        (REBOOT_REQUIRED, json!({"numVfs": 1}), Cancel),
        (REBOOT_REQUIRED, mellanox, Wait(RequestWait::Confirming)),
    ] {
        let mut case = Case::with_state(json!({DRAIN_DOUBT: "true", DESIRED_STATE: request}));
        case.pf = Some(pf.clone());
        assert_eq!(case.decide(), expected, "{request} {pf}");
    }
}

#[test]
fn a_request_for_an_unbound_vf_is_canceled_once_when_its_drain_could_begin() {
    let unbound = |annotations, num_vfs| Case {
        pf: Some(json!({"numVfs": num_vfs, "Vfs": [{"vfID": 0, "pciAddress": "v"}]})),
        ..Case::with_state(annotations)
    };
    for (case, expected) in [
        (unbound(json!({}), 2), Cancel),
        (unbound(json!({}), 1), Begin),
        (
            paused(unbound(json!({}), 2)),
            Wait(RequestWait::Held(pause())),
        ),
        (
            in_full_pool(unbound(json!({}), 2)),
            Wait(RequestWait::Pool(full())),
        ),
        (unbound(json!({DRAIN_CANCELED: "1"}), 2), Cancel),
        (unbound(json!({DRAIN_CANCELED: "2"}), 2), Begin),
        (unbound(json!({DESIRED_STATE: REBOOT_REQUIRED}), 2), Begin),
    ] {
        assert_eq!(case.decide(), expected);
    }
}

#[test]
fn a_request_for_lost_vfs_is_canceled_once_for_each_boot_if_the_pool_is_full() {
    let lost = |annotations| Case {
        has_lost_vfs: true,
        ..in_full_pool(Case::with_state(annotations))
    };
    let with_denial = |denial| Case {
        denial,
        ..lost(json!({}))
    };
    let never = DrainDenial::Never("pool".into());
    let waits = || Wait(RequestWait::Pool(full()));
    let mut booted = lost(json!({DRAIN_CANCELED: "2"}));
    booted.has_booted = true;
    let mut systemd = lost(json!({}));
    systemd.settings.uses_systemd = true;
    for (case, expected) in [
        (lost(json!({})), Cancel),
        (lost(json!({DRAIN_CANCELED: "1"})), Cancel),
        (lost(json!({DRAIN_CANCELED: "2"})), waits()),
        (booted, Cancel),
        (systemd, waits()),
        (lost(json!({DESIRED_STATE: REBOOT_REQUIRED})), waits()),
        (paused(lost(json!({}))), Wait(RequestWait::Held(pause()))),
        (
            with_denial(Some(never.clone())),
            Wait(RequestWait::Pool(never)),
        ),
        (with_denial(None), Begin),
    ] {
        assert_eq!(case.decide(), expected);
    }
}

#[test]
fn a_node_that_is_not_ready_drains_only_if_its_kubelet_reports() {
    for (ready, expected) in [
        (
            "Unknown",
            Wait(RequestWait::Held(NodeWait::new(
                WaitReason::NodeUnreachable,
                UNREACHABLE,
            ))),
        ),
        ("False", Begin),
    ] {
        let case = Case {
            ready: Some(ready),
            ..Case::default()
        };
        assert_eq!(case.decide(), expected);
    }
}
