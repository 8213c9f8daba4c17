//! The field `ovsConfig` of a spec, from the stored node state to the patch.

use serde_json::{Value, json};

use crate::{
    api::{SriovNetworkNodeStateSpec, SriovOperatorConfig, annotations::POLICY_REVISIONS},
    rules::{
        model::{Cluster, installation::Installation, pool::Pool},
        node_state::{
            hash_spec,
            placement::{DaemonPlacement, find_placement},
        },
        rollout::{
            change::state_object::state_patch,
            stored::{NodeStateSummary, StoredPolicy, WrittenState},
        },
    },
    settings::ClusterType,
    testing::{merged, object, policy_spec, reported_nic},
};

/// A node with one NIC and one policy.
struct Host {
    cluster: Cluster,
    state: Value,
}

impl Host {
    /// Returns a node whose spec has this mode, and no `ovsConfig`.
    fn new(mode: &str) -> Self {
        let mut cluster = Cluster::default();
        cluster.insert_node("a", [("kubernetes.io/os", "linux")], "");
        let nics = json!({"interfaces": [reported_nic(&json!({}))]});
        cluster.insert_state("a", object(nics));
        let mut host = Self {
            cluster,
            state: json!({"metadata": {}, "spec": {}}),
        };
        host.set_policy(&json!({ "eSwitchMode": mode }));
        host.reconcile(&[]);
        host.state["spec"]["system"] = json!({});
        host
    }

    fn set_policy(&mut self, fields: &Value) {
        let policy = json!({"metadata": {"name": "p"}, "spec": policy_spec("ens1f0", fields)});
        self.cluster
            .set_policy("p", object::<StoredPolicy>(policy).parsed);
    }

    /// Writes the spec for pools with these values of `otherConfig`. Returns true if it changes.
    fn reconcile(&mut self, pools: &[Value]) -> bool {
        let pool = |config| {
            let spec = json!({"ovsHardwareOffloadConfig": { "otherConfig": config }});
            Pool::new("pool", &object(spec))
        };
        let pools: Vec<Pool> = pools.iter().filter_map(pool).collect();
        let config: SriovOperatorConfig = object(json!({"metadata": {"uid": "c"}, "spec": {}}));
        let state = NodeStateSummary::of(&self.state).unwrap();
        let host = Some(state.stored_host());
        let placement = find_placement("a", &self.cluster, Some(&config), &pools, host, None);
        let DaemonPlacement::Selected(node) = placement else {
            panic!("the node is selected");
        };
        let spec = node.plan(None).spec;
        let written = WrittenState::new(&spec, hash_spec(&spec), None);
        let patch = state_patch("", &state.written, Some(&spec), &written);
        let is_written = patch.is_some();
        self.state = merged(self.state.take(), &patch.unwrap_or(json!({})));
        is_written
    }

    fn ovs_config(&self) -> &Value {
        &self.state["spec"]["system"]["ovsConfig"]
    }

    fn hash(&self) -> u64 {
        hash_spec(&object::<SriovNetworkNodeStateSpec>(
            self.state["spec"].clone(),
        ))
    }
}

fn default() -> Value {
    json!({"hw-offload": "true"})
}

fn custom() -> Value {
    json!({"hw-offload": "true", "tc-policy": "skip_sw"})
}

#[test]
fn a_switchdev_node_gets_the_default_without_a_change_that_holds_see() {
    let mut host = Host::new("switchdev");
    let before = host.hash();
    assert!(host.reconcile(&[]));
    assert_eq!((host.ovs_config(), host.hash()), (&default(), before));
    assert!(!host.reconcile(&[]) && !host.reconcile(&[default()]));
}

#[test]
fn a_switchdev_node_has_exactly_the_entries_of_its_pool() {
    let mut host = Host::new("switchdev");
    for entries in [custom(), json!({"tc-policy": "skip_sw"}), default()] {
        let before = host.hash();
        assert!(host.reconcile(std::slice::from_ref(&entries)), "{entries}");
        assert_eq!(*host.ovs_config(), entries);
        assert_ne!(host.hash(), before, "{entries}");
        assert!(!host.reconcile(&[entries]));
    }
}

#[test]
fn two_pools_or_invalid_entries_change_nothing() {
    let mut host = Host::new("switchdev");
    host.reconcile(&[custom()]);
    for pools in [
        vec![default(), default()],
        vec![json!({})],
        vec![json!({"a": "'"})],
        vec![json!({"a b": "c"})],
    ] {
        assert!(!host.reconcile(&pools), "{pools:?}");
    }
}

#[test]
fn another_node_keeps_what_it_has_until_it_leaves_switchdev_mode() {
    let mut host = Host::new("legacy");
    assert!(!host.reconcile(&[custom()]));
    host.state["spec"]["system"]["ovsConfig"] = default();
    assert!(!host.reconcile(&[]));
    host.set_policy(&json!({"eSwitchMode": "switchdev"}));
    host.reconcile(&[custom()]);
    assert_eq!(*host.ovs_config(), custom());
    host.set_policy(&json!({}));
    host.reconcile(&[custom()]);
    assert_eq!(*host.ovs_config(), Value::Null);
}

#[test]
fn a_node_of_openshift_gets_no_entries() {
    let mut host = Host::new("switchdev");
    host.cluster.set_installation(Installation {
        cluster_type: Some(ClusterType::OpenShift),
        ..Installation::default()
    });
    assert!(!host.reconcile(&[]) && !host.reconcile(&[custom()]));
}

#[test]
fn a_spec_of_upstream_1_7_gets_the_default_with_its_next_change() {
    let mut host = Host::new("switchdev");
    host.state["metadata"]["annotations"] = json!({ POLICY_REVISIONS: "{}" });
    assert!(!host.reconcile(&[]));
    host.set_policy(&json!({"eSwitchMode": "switchdev", "numVfs": 7}));
    assert!(host.reconcile(&[]));
    assert_eq!(*host.ovs_config(), default());
}

#[test]
fn a_spec_of_upstream_1_7_gets_the_default_as_soon_as_its_pool_names_it() {
    let mut host = Host::new("switchdev");
    host.state["metadata"]["annotations"] = json!({ POLICY_REVISIONS: "{}" });
    assert!(host.reconcile(&[default()]));
    assert_eq!(*host.ovs_config(), default());
}
