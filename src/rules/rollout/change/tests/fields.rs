//! A canary tests only an edit that changes a version. These tests edit each field of the CRDs, so
//! a new field fails them until it has a version, or a reason why it needs none.

use serde_json::{Value, json};

use crate::{
    api::{SriovNetworkNodeStateSpec, SriovOperatorConfig, crd, features::Feature},
    rules::{
        model::{Cluster, pool::Pool},
        node_state::{
            hash_spec,
            placement::{DaemonPlacement, find_placement},
        },
        rollout::{
            change::state_object::state_patch,
            stored::{StoredPolicy, WrittenState},
            terms::versions::Versions,
        },
    },
    testing::{merged, object, policy_spec, reported_nic},
};

/// The fields of a pool that change no setting in the spec of a node state.
const POOL_WITHOUT_VERSION: [&str; 6] = [
    // The pace of the drains.
    "maxUnavailable",
    // The members. A node that joins gets the versions of the other fields.
    "nodeSelector.matchExpressions.key",
    "nodeSelector.matchExpressions.operator",
    "nodeSelector.matchExpressions.values",
    "nodeSelector.matchLabels",
    // OpenShift rolls out the MachineConfig.
    "ovsHardwareOffloadConfig.name",
];

/// The fields of the config that change no setting in the spec of a node state. `disablePlugins`
/// can only refuse a whole policy. Each feature gate is tested alone.
const CONFIG_WITHOUT_VERSION: [&str; 11] = [
    "configDaemonEnvVars",
    "configDaemonNodeSelector",
    "configurationMode",
    "disableDrain",
    "disablePlugins",
    "enableInjector",
    "enableOperatorWebhook",
    "enableOvsOffload",
    "featureGates",
    "logLevel",
    "useCDI",
];

/// The fields of a node state's spec that come from a policy or a NIC, so that the version of the
/// policy covers them.
const STATE_FROM_POLICIES: [&str; 25] = [
    "bridges.ovs.bridge.datapathType",
    "bridges.ovs.bridge.externalIDs",
    "bridges.ovs.bridge.failMode",
    "bridges.ovs.bridge.otherConfig",
    "bridges.ovs.name",
    "bridges.ovs.uplinks.interface.externalIDs",
    "bridges.ovs.uplinks.interface.mtuRequest",
    "bridges.ovs.uplinks.interface.options",
    "bridges.ovs.uplinks.interface.otherConfig",
    "bridges.ovs.uplinks.interface.type",
    "bridges.ovs.uplinks.name",
    "bridges.ovs.uplinks.pciAddress",
    "interfaces.eSwitchMode",
    "interfaces.externallyManaged",
    "interfaces.linkType",
    "interfaces.mtu",
    "interfaces.name",
    "interfaces.numVfs",
    "interfaces.pciAddress",
    "interfaces.vfGroups.deviceType",
    "interfaces.vfGroups.isRdma",
    "interfaces.vfGroups.mtu",
    "interfaces.vfGroups.resourceName",
    "interfaces.vfGroups.vdpaType",
    "interfaces.vfGroups.vfRange",
];

/// The path of a field, and two values that differ only in that field.
type Edit = (String, [Value; 2]);

/// Returns an edit for each field in the spec of a kind.
fn edits_of(kind: &str) -> Vec<Edit> {
    let is_kind = |crd: &Value| crd["spec"]["names"]["kind"] == kind;
    let crd = crd::all().into_iter().find(is_kind).unwrap();
    let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
    let mut all = edits(&schema["properties"]["spec"]);
    all.sort_by(|a, b| a.0.cmp(&b.0));
    all
}

fn edits(schema: &Value) -> Vec<Edit> {
    if let Some(fields) = schema["properties"].as_object() {
        let of_field = |(name, field): (&String, &Value)| {
            let nest = |(path, values): Edit| {
                let path = format!("{name}.{path}").trim_end_matches('.').to_owned();
                (path, values.map(|it| json!({name: it})))
            };
            edits(field).into_iter().map(nest).collect::<Vec<_>>()
        };
        return fields.iter().flat_map(of_field).collect();
    }
    let values = match schema["type"].as_str() {
        Some("array") => {
            let items = &schema["items"];
            let required = items["required"].as_array().into_iter().flatten();
            let required = required.map(|name| (name.as_str().unwrap(), "a"));
            let base: Value = required.collect();
            let wrap = |item: Value| json!([merged(base.clone(), &item)]);
            let edits = edits(items).into_iter();
            return edits.map(|(path, it)| (path, it.map(wrap))).collect();
        }
        _ if schema["enum"][1].is_string() => [0, 1].map(|at| schema["enum"][at].clone()),
        Some("boolean") => [json!(false), json!(true)],
        // A field without a type is a number or a text.
        Some("integer") | None => [json!(1), json!(2)],
        Some("string") => [json!("a"), json!("b")],
        Some("object") if schema["additionalProperties"]["type"] == "boolean" => {
            [json!({"key": false}), json!({"key": true})]
        }
        Some("object") => [json!({"key": "a"}), json!({"key": "b"})],
        Some(other) => panic!("this test has no values for the type {other}"),
    };
    vec![(String::new(), values)]
}

/// Returns the paths of the edits that keep the version.
fn unnoticed<V: PartialEq>(edits: &[Edit], version: impl Fn(&Value) -> V) -> Vec<&str> {
    let keeps = |(_, [before, after]): &&Edit| version(before) == version(after);
    edits.iter().filter(keeps).map(|it| &*it.0).collect()
}

/// Returns the spec and the versions of a node with NICs of two vendors and a bridge, or `None`
/// without a config daemon.
fn node_with(pool: &Value, config: &Value) -> Option<(SriovNetworkNodeStateSpec, Versions)> {
    let mut cluster = Cluster::default();
    cluster.insert_node("a", [("kubernetes.io/os", "linux")], "");
    let mellanox = json!({
        "name": "ib0", "pciAddress": "0000:19:00.0", "vendor": "15b3", "deviceID": "101b", "linkType": "IB",
    });
    let nics = [json!({}), mellanox].map(|it| reported_nic(&it));
    cluster.insert_state("a", object(json!({ "interfaces": nics })));
    for (nic, fields) in [
        (
            "ens1f0",
            json!({"eSwitchMode": "switchdev", "bridge": {"ovs": {}}}),
        ),
        (
            "ib0",
            json!({"resourceName": "ib", "linkType": "ib", "isRdma": true}),
        ),
    ] {
        let policy = json!({"metadata": {"name": nic}, "spec": policy_spec(nic, &fields)});
        cluster.set_policy(nic, object::<StoredPolicy>(policy).parsed);
    }
    let pool = merged(json!({"nodeSelector": {}}), pool);
    let pool = Pool::new("pool", &object(pool));
    let config = json!({"metadata": {"name": "default", "uid": "c"}, "spec": config});
    let config: SriovOperatorConfig = object(config);
    cluster.set_daemon_settings((&config.spec).into());
    let DaemonPlacement::Selected(node) =
        find_placement("a", &cluster, Some(&config), &pool, None, None)
    else {
        return None;
    };
    let spec = node.plan(None).spec;
    let versions = Versions::new(&spec, &node.policies_in(&spec));
    Some((spec, versions))
}

/// Returns the paths of the edits that keep the versions of a node. None may change its spec.
fn without_version(
    edits: &[Edit],
    node: impl Fn(&Value) -> Option<(SriovNetworkNodeStateSpec, Versions)>,
) -> Vec<&str> {
    let paths = unnoticed(edits, |it| node(it).map(|(_, versions)| versions));
    assert_eq!(
        paths,
        unnoticed(edits, node),
        "a spec changes without a version"
    );
    paths
}

#[test]
fn an_edit_of_each_field_of_a_policy_changes_its_version() {
    let mut edits = edits_of("SriovNetworkNodePolicy");
    let filter = edits.iter_mut().find(|it| it.0 == "nicSelector.netFilter");
    filter.unwrap().1 =
        ["a", "b"].map(|id| json!({"nicSelector": {"netFilter": format!("aws/NetworkID:{id}")}}));
    let spec = json!({"resourceName": "a", "numVfs": 4, "nodeSelector": {}, "nicSelector": {}});
    let version = |fields: &Value| {
        let policy = json!({"metadata": {"name": "p"}, "spec": merged(spec.clone(), fields)});
        object::<StoredPolicy>(policy).parsed.unwrap().version()
    };
    assert_eq!(unnoticed(&edits, version), [""; 0]);
}

#[test]
fn each_field_of_a_pool_has_a_version_or_changes_no_spec() {
    let edits = edits_of("SriovNetworkPoolConfig");
    let paths = without_version(&edits, |pool| node_with(pool, &json!({})));
    assert_eq!(paths, POOL_WITHOUT_VERSION);
}

#[test]
fn each_field_of_the_config_has_a_version_or_changes_no_spec() {
    let edits = edits_of("SriovOperatorConfig");
    let paths = without_version(&edits, |config| node_with(&json!({}), config));
    assert_eq!(paths, CONFIG_WITHOUT_VERSION);
}

#[test]
fn each_feature_gate_has_a_version_or_changes_no_spec() {
    let edit = |gate: &Feature| {
        let values = [false, true].map(|it| json!({"featureGates": {gate.name(): it}}));
        (gate.name().to_owned(), values)
    };
    let edits: Vec<Edit> = Feature::KNOWN.iter().map(edit).collect();
    let paths = without_version(&edits, |config| node_with(&json!({}), config));
    assert!(!paths.contains(&Feature::ManageSoftwareBridges.name()));
}

#[test]
fn each_field_of_a_node_state_has_a_version_or_comes_from_a_policy() {
    let edits = edits_of("SriovNetworkNodeState");
    let paths = unnoticed(&edits, |spec| Versions::new(&object(spec.clone()), &[]));
    assert_eq!(paths, STATE_FROM_POLICIES);
}

#[test]
fn an_edit_of_each_field_of_a_node_state_is_written() {
    let written = |spec: &SriovNetworkNodeStateSpec| WrittenState::new(spec, hash_spec(spec), None);
    for (path, specs) in edits_of("SriovNetworkNodeState") {
        let [first, second] = specs.map(object::<SriovNetworkNodeStateSpec>);
        let empty = SriovNetworkNodeStateSpec::default();
        let unset = object(json!({"system": {}, "bridges": {}}));
        // A map keeps the keys that a patch omits.
        let renamed = json!(first).to_string().replace(r#""key""#, r#""other""#);
        let renamed = serde_json::from_str(&renamed).unwrap();
        for (before, after) in [
            (&first, &second),
            (&second, &empty),
            (&second, &unset),
            (&first, &renamed),
        ] {
            let patch = state_patch("uid", &written(before), Some(after), &written(after));
            let stored = merged(json!(before), &patch.unwrap_or(json!({"spec": {}}))["spec"]);
            assert_eq!(hash_spec(&object(stored)), hash_spec(after), "{path}");
        }
    }
}
