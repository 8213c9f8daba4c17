//! The plan for the recorded cluster in `tests/data/rollout.yaml`, and the pods that delay drains.

mod budgets;
mod evictions;
mod firmware;
mod gate;
mod harm;
mod kept_fields;
mod missing_config;
mod networks;
mod pages;
mod pods;
mod pools;
mod pruning;
mod recordings;
mod settings;
mod timed_waits;
mod version;
mod waiting;
mod warnings;
mod webhook;

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{listed_pods::PodQuery, nodes::Baseline, *};
use crate::{
    cli::{
        input::cluster::{ConnectedCluster, operator_settings},
        output::Report,
    },
    rules::{
        drain::{DrainRequest, VfResources},
        model::drainer::Drainer,
    },
    settings::GivenSettings,
    testing::{
        NAMESPACE, custom_resource, custom_resource_in, fake_api::FakeApi, merged, node,
        policy_spec,
    },
};

/// Returns the plan as JSON, after these objects are applied.
fn plan(objects: &[Value]) -> Result<Value> {
    plan_with(&[], objects)
}

fn command(flags: &[&str]) -> Result<PlanCommand> {
    PlanCommand::with_flags(flags)
}

fn plan_with(flags: &[&str], objects: &[Value]) -> Result<Value> {
    let dump = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/rollout.yaml");
    let command = command(&[flags, &["--cluster-state", dump]].concat())?;
    let documents: Vec<_> = objects
        .iter()
        .map(|it| Document::new("test", it.clone()))
        .collect();
    let state = command.source.read_dump(&documents)?.context("no dump")?;
    plan_of(state, &command, objects)
}

fn plan_of(state: ClusterState, command: &PlanCommand, objects: &[Value]) -> Result<Value> {
    let documents: Vec<Document> = objects
        .iter()
        .map(|object| Document::new("test", object.clone()))
        .collect();
    let report = command.plan(state, &documents)?;
    assert!(report.text(false)?.contains("nodes: "));
    report.findings.require_valid()?;
    Ok(serde_json::to_value(&report)?)
}

/// Adds the pods of this API server to a plan.
async fn add_pods(
    report: &mut PlanReport,
    reader: &FactReader<'_>,
    resources: BTreeMap<String, VfResources>,
) {
    let pods = report
        .pod_query(resources, "openshift.io")
        .read(reader)
        .await;
    report.add_pods(reader, &pods).await;
}

async fn find_protected(
    reader: &FactReader<'_>,
    evictions: &BTreeMap<&str, DrainRequest>,
    resources: &BTreeMap<String, VfResources>,
) -> Vec<protected_pods::ProtectedPod> {
    let query = PodQuery {
        disturbed: resources.clone(),
        needs_budgets: true,
        ..PodQuery::default()
    };
    protected_pods::find(reader, &query.read(reader).await, evictions).await
}

fn policy(change: &Value) -> Value {
    let workers = json!({"node-role.kubernetes.io/worker": ""});
    let usual = json!({"resourceName": "fast_nics", "nodeSelector": workers});
    let spec = merged(policy_spec("ens1f0", &usual), change);
    custom_resource_in(NAMESPACE, "SriovNetworkNodePolicy", "fast", spec)
}

fn effects(plan: &Value) -> Vec<String> {
    plan["nodes"]
        .as_array()
        .unwrap()
        .iter()
        .map(|node| format!("{} {}", node["name"], node["effect"]).replace('"', ""))
        .collect()
}

#[test]
fn without_a_file_the_plan_contains_what_is_pending() {
    let pending = plan(&[]).unwrap();
    assert_eq!(effects(&pending), ["worker-2 configure"]);
    assert_eq!(pending["drains"], json!([]));
    assert_eq!(pending["summary"]["nothing"], 2);
}

#[test]
fn a_changed_policy_drains_and_restarts_nodes_in_the_order_of_the_pool() {
    let plan = plan(&[policy(&json!({"numVfs": 16}))]).unwrap();
    assert_eq!(
        effects(&plan),
        ["worker-0 restart", "worker-1 drain", "worker-2 configure"]
    );
    assert_eq!(
        plan["nodes"][0]["changes"][0],
        json!({
            "nic": "ens1f0", "effect": "restart", "certain": true,
            "text": "ConnectX firmware: 4 -> 16 VFs",
        })
    );
    assert_eq!(
        plan["drains"],
        json!([{"pool": "workers", "atOnce": 1, "nodes": ["worker-0", "worker-1"]}])
    );
}

#[test]
fn a_reboot_loop_on_ubuntu_is_named_with_its_remedy() {
    let mut ubuntu = node("worker-1", &json!({}));
    ubuntu["status"] = json!({"nodeInfo": {"osImage": "Ubuntu 24.04.2 LTS"}});
    let spec = json!({"rdmaMode": "exclusive"});
    let pool = custom_resource_in(NAMESPACE, "SriovNetworkPoolConfig", "workers", spec);
    let vfio = policy(&json!({"deviceType": "vfio-pci"}));
    for (object, argument) in [(vfio, "iommu=pt"), (pool, "ib_core.netns_mode=0")] {
        let plan = plan(&[ubuntu.clone(), object]).unwrap();
        let text = plan["nodes"][1]["changes"][0]["text"].to_string();
        assert!(
            text.contains("a reboot loop on Ubuntu") && text.contains(argument),
            "{plan:#}"
        );
        assert!(!plan["nodes"][0].to_string().contains("endless"));
    }
}

#[test]
fn systemd_mode_on_debian_is_named_with_its_remedy() {
    let mut debian = node("worker-1", &json!({}));
    debian["status"] = json!({"nodeInfo": {"osImage": "Debian GNU/Linux 12 (bookworm)"}});
    let spec = json!({"configurationMode": "systemd"});
    let config = custom_resource_in(NAMESPACE, "SriovOperatorConfig", "default", spec);
    let plan = plan(&[debian, config]).unwrap();
    let is_named = |node: usize| plan["nodes"][node].to_string().contains("kargs.sh");
    assert!(is_named(1) && !is_named(0), "{plan:#}");
}

#[test]
fn pools_and_the_config_restart_nodes() {
    let object =
        |kind: &str, name: &str, spec: Value| custom_resource_in(NAMESPACE, kind, name, spec);
    let labels = json!({"matchLabels": {"node-role.kubernetes.io/worker": ""}});
    let pool = json!({"rdmaMode": "exclusive", "maxUnavailable": 0, "nodeSelector": labels});
    let blocked = plan(&[object("SriovNetworkPoolConfig", "workers", pool)]).unwrap();
    assert_eq!(blocked["summary"]["restart"], 3);
    assert_eq!(blocked["drains"][0]["atOnce"], Value::Null);
    let reason = blocked["drains"][0]["blocked"].as_str().unwrap();
    assert!(reason.contains("pool workers is 0"), "{reason}");
    let config = json!({"configurationMode": "systemd"});
    let systemd = plan(&[object("SriovOperatorConfig", "default", config)]).unwrap();
    assert_eq!(systemd["summary"]["restart"], 3);
}

#[test]
fn a_node_that_the_config_no_longer_selects_is_in_the_plan() {
    let labels =
        json!({"kubernetes.io/os": "linux", "sriovnetwork.openshift.io/device-plugin": "Enabled"});
    let node = node("worker-1", &labels);
    let spec = json!({"configDaemonNodeSelector": {"rack": "b"}});
    let config = custom_resource_in(NAMESPACE, "SriovOperatorConfig", "default", spec);
    let plan = plan(&[node, config]).unwrap();
    assert_eq!(effects(&plan), ["worker-1 configure"]);
}

#[test]
fn an_object_that_admission_denies_has_no_plan() {
    let error = plan(&[policy(&json!({"numVfs": 500}))]).unwrap_err();
    let error = error.to_string();
    assert!(
        error.starts_with("test: the cluster would deny SriovNetworkNodePolicy fast: spec.numVfs"),
        "{error}"
    );
}

#[tokio::test]
async fn pods_that_a_budget_protects_are_found_on_the_nodes_that_drain() {
    let api = FakeApi::default();
    let budget = json!({
        "metadata": {"name": "db", "namespace": "apps"},
        "spec": {"selector": {"matchLabels": {"app": "db"}}},
        "status": {"disruptionsAllowed": 0, "currentHealthy": 1, "desiredHealthy": 1, "expectedPods": 1},
    });
    let mut large = budget.clone();
    large["metadata"]["name"] = "large".into();
    let many = json!([{"key": "a", "operator": "NotIn", "values": (0..20_000).map(|it| it.to_string()).collect::<Vec<_>>()}]);
    large["spec"]["selector"]["matchExpressions"] = many;
    for budget in [budget, large] {
        api.put("/apis/policy/v1/poddisruptionbudgets", budget);
    }
    let vf = json!({"openshift.io/fast_nics": "1"});
    for (name, node, requests) in [
        ("uses-a-vf", "drained", &vf),
        ("uses-none", "drained", &json!({})),
        ("uses-a-gpu", "drained", &json!({"openshift.io/gpu": "1"})),
        ("elsewhere", "other", &vf),
        ("anything", "restarted", &json!({})),
    ] {
        let container = json!({"name": "c", "resources": {"requests": requests}});
        let pod = json!({
            "metadata": {"name": name, "namespace": "apps", "labels": {"app": "db"}},
            "spec": {"nodeName": node, "containers": [container]},
        });
        api.put("/api/v1/namespaces/apps/pods", pod);
    }
    let cluster = ConnectedCluster::fake(&api);
    let labels = json!({"app.kubernetes.io/name": "sriov-operator"});
    let metadata = json!({"name": "operator", "namespace": cluster.namespace, "labels": labels});
    let budget = json!({"metadata": metadata, "spec": {"selector": {"matchLabels": labels}}});
    api.put("/apis/policy/v1/poddisruptionbudgets", budget);
    let replica =
        json!({"metadata": metadata, "spec": {"nodeName": "restarted", "containers": []}});
    api.put(
        &format!("/api/v1/namespaces/{}/pods", cluster.namespace),
        replica,
    );
    let evictions = BTreeMap::from([
        ("drained", DrainRequest::Drain),
        ("restarted", DrainRequest::Reboot),
    ]);
    let resources = ["drained", "restarted", "other"].map(|node| {
        (
            node.to_owned(),
            VfResources::new("openshift.io", ["fast_nics"]),
        )
    });
    let resources = BTreeMap::from(resources);
    let reader = FactReader::new(&cluster);
    let found = find_protected(&reader, &evictions, &resources).await;
    let names: Vec<&str> = found.iter().map(|pod| &*pod.name).collect();
    assert_eq!(names, ["uses-a-vf", "anything"]);
    assert_eq!((&*found[0].budget, found[0].allowed_evictions), ("db", 0));
    let requests = api.requests("").len();
    assert_eq!(requests, 4, "the budgets, and the pods of each node");

    let mut quiet = harm::report(|_| {}, &[], &[]);
    add_pods(&mut quiet, &reader, resources).await;
    assert_eq!(
        api.requests("").len(),
        requests,
        "without a drain, nothing is read"
    );
}

#[test]
fn the_plan_names_a_drain_that_has_begun() {
    let settings = operator_settings::assume("sriov", &GivenSettings::default());
    let mut state = ClusterState::new(settings.unwrap());
    state.insert(&json!({"kind": "Node", "metadata": {"name": "a"}}));
    let annotations = json!({"sriovnetwork.openshift.io/current-state": "Draining"});
    let metadata = json!({"name": "a", "namespace": "sriov", "annotations": annotations});
    state.insert(&json!({"kind": "SriovNetworkNodeState", "metadata": metadata}));
    let report = PlanReport::new(&state, &Baseline::new(&state));
    let text = report.text(false).unwrap();
    assert!(text.contains("note: the drain of a has begun"), "{text}");
}

#[test]
fn with_disable_drain_a_node_restarts_without_a_drain() {
    let spec = json!({"disableDrain": true});
    let config = custom_resource("SriovOperatorConfig", "default", spec);
    let plan = plan(&[config, policy(&json!({"numVfs": 16}))]).unwrap();
    assert_eq!(effects(&plan)[0], "worker-0 restart");
    assert_eq!(plan["drains"][0]["nodes"], json!(["worker-0"]));
    let reason = plan["drains"][0]["unlimited"].to_string();
    assert!(reason.contains("reboot with their pods"), "{reason}");
}

#[test]
fn a_deletion_drains_the_nodes_with_virtual_functions() {
    for name in [
        "fast",
        "policy/fast",
        "sriovnetworknodepolicy.sriovnetwork.openshift.io/fast",
    ] {
        let plan = plan_with(&["--delete", name, "--delete", name], &[]).unwrap();
        assert_eq!(effects(&plan), ["worker-0 drain", "worker-1 drain"]);
        assert_eq!(plan["nodes"][0]["devicePlugin"], "stop");
    }
    let more = [policy(&json!({"numVfs": 16}))];
    let without_pool = plan_with(&["--delete", "SriovNetworkPoolConfig/workers"], &more).unwrap();
    assert_eq!(without_pool["drains"][0]["pool"], Value::Null);
    // A policy with another name replaces the deleted one.
    let mut renamed = policy(&json!({}));
    renamed["metadata"]["name"] = "faster".into();
    let plan = plan_with(&["--delete", "fast"], &[renamed]).unwrap();
    assert_eq!(
        effects(&plan),
        ["worker-0 drain", "worker-1 drain", "worker-2 configure"]
    );
    assert!(
        plan["notes"]
            .to_string()
            .contains("rollout pause, delete, apply")
    );
}

#[test]
fn a_deletion_must_name_a_policy_or_a_pool_that_exists() {
    for (name, says) in [
        ("slow", r#"there is no SriovNetworkNodePolicy "slow""#),
        ("pool/fast", r#"there is no SriovNetworkPoolConfig "fast""#),
        ("pod/fast", "the kind must be policy"),
        ("pool/", "the name must not be empty"),
    ] {
        let error = plan_with(&["--delete", name], &[]).unwrap_err().to_string();
        assert!(error.contains(says), "{error}");
    }
}

#[test]
fn a_change_of_only_the_device_plugin_is_in_the_plan() {
    let spec = json!({"useCDI": true});
    let config = custom_resource("SriovOperatorConfig", "default", spec);
    for object in [policy(&json!({"needVhostNet": true})), config] {
        let node = plan(&[object]).unwrap()["nodes"][0].take();
        assert_eq!(
            [&node["name"], &node["effect"], &node["devicePlugin"]],
            ["worker-0", "configure", "restart"]
        );
        assert_eq!(node["changes"].as_array().unwrap().len(), 1, "{node}");
    }
}

#[test]
fn a_stored_policy_that_a_nic_cannot_get_fails_and_drains_no_node() {
    let dump = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/rollout.yaml");
    let command = command(&["--cluster-state", dump]).unwrap();
    let mut state = command.source.read_dump(&[]).unwrap().unwrap();
    state.insert(&policy(&json!({"numVfs": 500})));
    let plan = plan_of(state, &command, &[]).unwrap();
    assert_eq!(
        effects(&plan),
        ["worker-0 fail", "worker-1 fail", "worker-2 fail"]
    );
    assert_eq!(plan["drains"], json!([]));
    assert_eq!(plan["held"][0]["nodes"], json!(["worker-0"]));
}

#[tokio::test]
async fn pods_with_virtual_functions_that_no_drain_evicts_are_found() {
    let api = FakeApi::default();
    let owner = json!([{"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "router", "uid": "u", "controller": true}]);
    let vf = json!({"openshift.io/fast_nics": "1"});
    for (name, node, owners, requests) in [
        ("stays", "drained", &owner, &vf),
        ("is-evicted", "drained", &json!([]), &vf),
        ("uses-none", "drained", &owner, &json!({})),
        (
            "uses-a-gpu",
            "drained",
            &owner,
            &json!({"openshift.io/gpu": "1"}),
        ),
        ("elsewhere", "other", &owner, &vf),
    ] {
        let container = json!({"name": "c", "resources": {"requests": requests}});
        let pod = json!({
            "metadata": {"name": name, "namespace": "apps", "ownerReferences": owners},
            "spec": {"nodeName": node, "containers": [container]},
        });
        api.put("/api/v1/pods", pod);
    }
    let resources = ["drained", "other"].map(|node| {
        (
            node.to_owned(),
            VfResources::new("openshift.io", ["fast_nics"]),
        )
    });
    let resources = BTreeMap::from(resources);
    let many: Vec<String> = (0..50).map(|number| number.to_string()).collect();
    for (others, lists) in [(&many[..0], 1), (&many[..], 2)] {
        let query = PodQuery {
            disturbed: BTreeMap::from([("drained".to_owned(), resources["drained"].clone())]),
            losing: others.iter().cloned().collect(),
            ..PodQuery::default()
        };
        let pods = query
            .read(&FactReader::new(&ConnectedCluster::fake(&api)))
            .await;
        assert!(pods.is_complete);
        let mut node = nodes::PlannedNode::unchanged("drained");
        node.disturbs_pods = true;
        let staying =
            |(pod, _): &(_, _)| Some(daemon_set_pods::DaemonSetPod::new(pod, &node, true)?.0);
        let found: Vec<_> = pods.disturbed.iter().filter_map(staying).collect();
        let found: Vec<_> = found
            .iter()
            .map(|it| (&*it.name, it.daemon_set.as_deref()))
            .collect();
        assert_eq!(found, [("stays", Some("router"))]);
        assert_eq!(api.requests("/pods?").len(), lists);
    }
}

#[test]
fn a_policy_that_waits_for_nodes_gets_a_note() {
    let mut waiting = policy(&json!({}));
    waiting["metadata"]["name"] = "early".into();
    waiting["spec"]["nodeSelector"] = json!({"pool": "gpu"});
    let denial = format!("{:#}", plan(std::slice::from_ref(&waiting)).unwrap_err());
    assert!(denial.contains("wait-for-nodes"), "{denial}");
    waiting["metadata"]["annotations"] =
        json!({"sriovnetwork.openshift.io/wait-for-nodes": "true"});
    let notes = plan(&[waiting]).unwrap()["notes"].to_string();
    assert!(notes.contains("policy early waits for nodes"), "{notes}");
}

#[test]
fn a_missing_file_has_its_own_exit_code() {
    let dump = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/rollout.yaml");
    let empty = tempfile::tempdir().unwrap();
    for (flags, code) in [
        (["-f", "/missing.yaml"], 2),
        (["-f", empty.path().to_str().unwrap()], 2),
        (["--cluster-state", "/missing.yaml"], 2),
        (["--delete", "missing"], 1),
    ] {
        let command = command(&[&flags[..], &["--cluster-state", dump]].concat()).unwrap();
        assert_eq!(command.run(), ExitCode::from(code), "{flags:?}");
    }
}

/// Returns the dump of the tests after a change of its text.
fn dump_with(change: impl FnOnce(&mut Vec<Value>)) -> Result<(PlanCommand, ClusterState)> {
    use crate::cli::input::files::{FileLimit, input};
    let dump = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/rollout.yaml");
    let mut items = input::read(&[dump.into()], FileLimit::Dump)?
        .into_iter()
        .map(|it| it.object)
        .collect();
    change(&mut items);
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, json!({"kind": "List", "items": items}).to_string())?;
    let command = command(&["--cluster-state", &file.path().to_string_lossy()])?;
    let state = command.read_files()?.1.context("no dump")?;
    Ok((command, state))
}

fn each(items: &mut [Value], kind: &str, change: &Value) {
    for item in items.iter_mut().filter(|it| it["kind"] == kind) {
        json_patch::merge(item, change);
    }
}

#[test]
fn during_a_pause_a_policy_gets_a_new_name_without_a_drain() {
    let (_, mut state) = dump_with(|_| {}).unwrap();
    let annotations = json!({"sriovnetwork.openshift.io/rollout-paused": "true"});
    state.insert(&json!({
        "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovOperatorConfig", "spec": {},
        "metadata": {"name": "default", "namespace": "sriov-network-operator", "annotations": annotations},
    }));
    let mut renamed = policy(&json!({}));
    renamed["metadata"]["name"] = "quick".into();
    let plan = plan_of(state, &command(&["--delete", "fast"]).unwrap(), &[renamed]).unwrap();
    assert_eq!(plan["summary"]["configure"], 3, "{plan:#}");
}

#[test]
fn input_that_is_ignored_is_named() {
    let broken = json!({"status": {"conditions": [{"type": "Ready", "status": "True"}]}});
    let (command, state) = dump_with(|it| each(it, "SriovNetworkNodeState", &broken)).unwrap();
    let plan = plan_of(state, &command, &[policy(&json!({"numVfs": 16}))]).unwrap();
    assert_eq!(effects(&plan)[1], "worker-1 drain");
    let said = "a part of SriovNetworkNodeState worker-0 is ignored: status.conditions[0]";
    assert!(plan["notes"].to_string().contains(said), "{plan:#}");

    let error = |change: &dyn Fn(&mut Vec<Value>)| dump_with(change).err().unwrap().to_string();
    let quoted = error(&|it| each(it, "Node", &json!({"metadata": {"generation": "1"}})));
    assert!(
        quoted.contains("worker-0 is ignored: metadata.generation"),
        "{quoted}"
    );
    let missing = error(&|it| it.retain(|it| it["kind"] != "Node"));
    assert!(missing.contains("permission to list nodes"), "{missing}");

    let empty = tempfile::NamedTempFile::new().unwrap();
    let command = self::command(&["-f", empty.path().to_str().unwrap()]).unwrap();
    assert_eq!(command.run(), ExitCode::from(2));
}

#[tokio::test]
async fn the_pods_of_vfs_that_move_to_another_resource_are_listed() {
    let (command, state) = dump_with(|_| {}).unwrap();
    let renamed = Document::new("test", policy(&json!({"resourceName": "other"})));
    let mut report = command.plan(state, &[renamed]).unwrap();
    let api = FakeApi::default();
    for (name, node, resource) in [
        ("old", "worker-0", "fast_nics"),
        ("gpu", "worker-0", "gpu"),
        ("far", "other", "fast_nics"),
    ] {
        let container =
            json!({"resources": {"requests": {format!("openshift.io/{resource}"): "1"}}});
        let spec = json!({"nodeName": node, "containers": [container]});
        api.put(
            "/api/v1/pods",
            json!({"metadata": {"name": name, "namespace": "apps"}, "spec": spec}),
        );
    }
    let cluster = ConnectedCluster::fake(&api);
    add_pods(&mut report, &FactReader::new(&cluster), BTreeMap::new()).await;
    assert_eq!(report.moved_vf_pods.len(), 1);
    let text = report.text(false).unwrap();
    assert!(
        text.contains("apps/old") && text.contains("Delete the pods of fast_nics"),
        "{text}"
    );
}

#[test]
fn equal_nodes_form_a_group_and_reboots_come_first() {
    let (command, state) = dump_with(|items| {
        let is_of_node = |it: &&Value| {
            it["metadata"]["name"]
                .as_str()
                .is_some_and(|it| it.starts_with("worker-"))
        };
        let originals: Vec<Value> = items.iter().filter(is_of_node).cloned().collect();
        for (copy, original) in (0..9).flat_map(|copy| originals.iter().map(move |it| (copy, it))) {
            let name = original["metadata"]["name"].as_str().unwrap();
            // The nodes that drain are the first ones in the alphabet.
            let prefix = if name == "worker-1" { "a" } else { name };
            let mut object = original.clone();
            object["metadata"]["name"] = format!("{prefix}-{copy}").into();
            items.push(object);
        }
    })
    .unwrap();
    let more = Document::new("test", policy(&json!({"numVfs": 16})));
    let report = command.plan(state, &[more]).unwrap();
    let expected = "\
10 nodes: worker-0, worker-0-0, worker-0-1, and 7 more
  reboot     ens1f0  ConnectX firmware: 4 -> 16 VFs
  drain      ens1f0  numVfs: 4 -> 16
  configure  -       the device plugin restarts: new pods with VFs wait

10 nodes: a-0, a-1, a-2, and 7 more
  drain      ens1f0  numVfs: 4 -> 16
  configure  -       the device plugin restarts: new pods with VFs wait

10 nodes: worker-2, worker-2-0, worker-2-1, and 7 more
  configure  ens1f0  numVfs: 0 -> 16
  configure  -       the device plugin starts

drains:
  POOL     AT ONCE  NODES
  workers  1        a-0, a-1, a-2, and 17 more

evicted pods: unknown, because the command cannot list the pods

nodes: 10 reboot, 10 drain, 10 change without a drain, 0 stay
";
    assert_eq!(report.narrow_text().unwrap(), expected);
    assert!(report.wide_text(false).unwrap().contains("a-8, worker-1"));
}
