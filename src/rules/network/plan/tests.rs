//! Tests the plan of a network for each state of the cluster.

use std::{collections::BTreeMap, sync::Arc};

use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::rules::network::NetworkKind;

const NS: &str = "sriov-network-operator";
const MARK: &str = "SriovNetwork.sriovnetwork.openshift.io/sriov-network-operator/net";

/// A cluster around the network `net`.
#[derive(Default)]
struct World {
    network: Option<Cached<StoredNetwork>>,
    nads: BTreeMap<String, Arc<Cached<StoredNad>>>,
    namespaces: BTreeMap<String, Arc<Cached<NamespaceSummary>>>,
    leaves: bool,
}

fn cached<T: serde::de::DeserializeOwned>(object: &Value) -> Cached<T> {
    Cached {
        uid: object["metadata"]["uid"]
            .as_str()
            .unwrap_or_default()
            .into(),
        version: 1,
        body: serde_json::from_value(object.clone()).unwrap(),
    }
}

fn network(namespace: &str) -> NetworkRef {
    NetworkRef {
        kind: NetworkKind::Sriov,
        namespace: namespace.into(),
        name: "net".into(),
    }
}

impl World {
    /// Creates a cluster with these namespaces and that of the operator.
    fn new(namespaces: &[&str]) -> Self {
        let mut world = Self::default();
        for name in namespaces.iter().chain(&[NS]) {
            world.namespace(name, &json!({"metadata": {}}));
        }
        world
    }

    fn namespace(&mut self, name: &str, object: &Value) {
        self.namespaces
            .insert(name.into(), Arc::new(cached(object)));
    }

    /// Adds the network for the namespace `target`, with additional metadata.
    fn network(self, target: &str, metadata: &Value) -> Self {
        self.network_with(target, metadata, &json!({"resourceName": "r"}))
    }

    fn network_with(mut self, target: &str, metadata: &Value, spec: &Value) -> Self {
        let mut object = json!({
            "metadata": {"uid": "n", "finalizers": ["netattdef.finalizers.sriovnetwork.openshift.io"]},
            "spec": spec,
        });
        json_patch::merge(&mut object["metadata"], metadata);
        if !target.is_empty() {
            object["spec"]["networkNamespace"] = target.into();
        }
        self.network = Some(Cached {
            uid: object["metadata"]["uid"].as_str().unwrap().into(),
            version: 1,
            body: StoredNetwork::decode(&object.to_string()).unwrap(),
        });
        self
    }

    /// Adds the NetworkAttachmentDefinition that the operator creates for the network, after a
    /// merge patch with `change`.
    fn nad(mut self, namespace: &str, uid: &str, change: &Value) -> Self {
        let spec = json!({"resourceName": "r", "networkNamespace": namespace});
        let wanted = WantedNad::new(&network(NS), Some("n"), &spec, &settings()).unwrap();
        let mut object = wanted.object();
        object["metadata"]["uid"] = uid.into();
        json_patch::merge(&mut object, &by("sriov-operator"));
        json_patch::merge(&mut object, change);
        let nad = Cached {
            uid: uid.into(),
            version: 1,
            body: StoredNad::decode(&object.to_string(), &[]).unwrap(),
        };
        self.nads.insert(namespace.into(), Arc::new(nad));
        self
    }

    fn plan(&self) -> NetworkPlan {
        self.plan_in(NS)
    }

    fn plan_in(&self, namespace: &str) -> NetworkPlan {
        let network = network(namespace);
        let marked: Vec<String> = self
            .nads
            .iter()
            .filter(|(_, nad)| nad.marked_network() == Some(&network))
            .map(|(namespace, _)| namespace.clone())
            .collect();
        plan(&NetworkView {
            network: &network,
            object: self.network.as_ref(),
            settings: &settings(),
            nad: &|namespace| self.nads.get(namespace).cloned(),
            marked: &marked,
            is_installed: !self.leaves,
            namespace: &|name| self.namespaces.get(name).cloned(),
        })
    }
}

fn settings() -> NetworkSettings {
    NetworkSettings {
        resource_name_keys: vec!["example.com/resource".into()],
        operator_namespace: NS.into(),
        in_all_namespaces: true,
        resource_prefix: "openshift.io".into(),
    }
}

fn stale(namespace: &str, uid: &str) -> StaleNad {
    StaleNad {
        namespace: namespace.into(),
        uid: uid.into(),
        is_leftover: false,
    }
}

fn leftover(namespace: &str, uid: &str) -> StaleNad {
    StaleNad {
        is_leftover: true,
        ..stale(namespace, uid)
    }
}

fn last(namespace: &str) -> Value {
    json!({"annotations": {"operator.sriovnetwork.openshift.io/last-network-namespace": namespace}})
}

fn by(manager: &str) -> Value {
    json!({"metadata": {"managedFields": [{"manager": manager, "operation": "Update"}]}})
}

fn terminating(mut metadata: Value) -> Value {
    metadata["deletionTimestamp"] = "2026-01-01T00:00:00Z".into();
    metadata
}

#[track_caller]
fn assert_ready(plan: &NetworkPlan, reason: &str, part: &str) {
    let ready = plan.ready.as_ref().unwrap();
    assert_eq!(ready.reason, reason, "{ready:?}");
    assert_eq!(ready.status, reason == "NetworkReady");
    assert!(ready.message.contains(part), "{ready:?}");
}

#[test]
fn a_new_network_gets_a_finalizer_a_nad_and_an_annotation() {
    let world = World::new(&["a"]).network("a", &json!({"finalizers": null}));
    let plan = world.plan();
    assert_eq!(plan.finalizer, Some(FinalizerChange::Add));
    assert_eq!(plan.write, Some(NadWrite::Create));
    assert_eq!(plan.last_namespace, LastNamespaceChange::Set("a".into()));
    assert_ready(
        &plan,
        "NetworkReady",
        "NetworkAttachmentDefinition is provisioned",
    );
    assert!(plan.delete.is_empty());
}

#[test]
fn an_operator_whose_config_is_being_deleted_adds_no_finalizer() {
    let mut world = World::new(&["a"]).network("a", &json!({"finalizers": null}));
    world.leaves = true;
    let plan = world.plan();
    assert_eq!(plan.finalizer, None);
    assert_eq!(plan.write, Some(NadWrite::Create));
}

#[test]
fn a_nad_with_the_wanted_content_does_not_change() {
    let world = World::new(&["a"])
        .network("a", &last("a"))
        .nad("a", "d", &json!({"metadata": {
            "labels": {"user": "x"}, "annotations": {"k8s.v1.cni.cncf.io/nodeSelector": "a=b"},
            "finalizers": ["x/y"], "managedFields": [{"manager": "sriov-network-operator", "operation": "Update"}],
        }}));
    let plan = world.plan();
    assert_eq!(
        (plan.finalizer, plan.write, plan.last_namespace),
        (None, None, LastNamespaceChange::None)
    );
    assert!(plan.delete.is_empty());
}

#[test]
fn a_nad_with_other_content_is_changed() {
    for change in [
        json!({"spec": {"config": "{}"}}),
        json!({"spec": null}),
        json!({"metadata": {"annotations": {"k8s.v1.cni.cncf.io/resourceName": "openshift.io/x"}}}),
        json!({"metadata": {"annotations": {"k8s.v1.cni.cncf.io/resourceName": null}}}),
        json!({"metadata": {"annotations": null}}),
        json!({"metadata": {"annotations": {"sriovnetwork.openshift.io/owner-ref": ""}}}),
    ] {
        let world = World::new(&["a"])
            .network("a", &last("a"))
            .nad("a", "d", &change);
        let plan = world.plan();
        assert!(matches!(plan.write, Some(NadWrite::Change(_))), "{change}");
        assert_ready(&plan, "NetworkReady", "");
    }
    // In the namespace of the network, the NetworkAttachmentDefinition also has an owner reference.
    let world = World::new(&[]).network("", &last(NS));
    let own = world.nad(NS, "d", &json!({"metadata": {"ownerReferences": null}}));
    assert!(matches!(own.plan().write, Some(NadWrite::Change(_))));
}

#[test]
fn a_nad_of_others_does_not_change() {
    let others = [
        (
            json!({"metadata": {"annotations": {"sriovnetwork.openshift.io/owner-ref": "SriovIBNetwork.sriovnetwork.openshift.io/x/net"}}}),
            "SriovIBNetwork.sriovnetwork.openshift.io/x/net",
        ),
        (
            json!({"metadata": {"annotations": null, "ownerReferences": [{"kind": "Foo", "name": "f", "uid": "f", "controller": true}]}}),
            "Foo f",
        ),
    ];
    for (change, owner) in others {
        let world = World::new(&["a"])
            .network("a", &json!({}))
            .nad("a", "d", &change);
        let plan = world.plan();
        assert_eq!(
            (plan.write.as_ref(), &plan.last_namespace),
            (None, &LastNamespaceChange::None)
        );
        assert_ready(&plan, "NetworkAttachmentDefinitionInvalid", owner);
        // If the network is deleted, the NetworkAttachmentDefinition stays.
        let world = world.network("a", &terminating(last("a")));
        let plan = world.plan();
        assert_eq!(
            (plan.finalizer, plan.delete),
            (Some(FinalizerChange::Remove), vec![])
        );
    }
}

#[test]
fn a_network_waits_for_its_namespace() {
    let world = World::new(&[]).network("a", &json!({}));
    let plan = world.plan();
    assert_eq!(
        (plan.write.as_ref(), &plan.last_namespace),
        (None, &LastNamespaceChange::None)
    );
    assert_ready(&plan, "NamespaceNotFound", "namespace a does not exist");

    let mut world = World::new(&[]).network("a", &json!({}));
    world.namespace("a", &json!({"metadata": {"deletionTimestamp": "x"}}));
    let plan = world.plan();
    assert_eq!(plan.write, None);
    assert_ready(&plan, "NamespaceNotFound", "namespace a is being deleted");
}

#[test]
fn a_change_of_the_namespace_deletes_the_old_nad() {
    // The annotation names the old namespace.
    let world = World::new(&["a", "b"])
        .network("b", &last("a"))
        .nad("a", "d", &json!({}));
    let plan = world.plan();
    assert_eq!(plan.delete, [stale("a", "d")]);
    assert_eq!(
        (plan.write.as_ref(), &plan.last_namespace),
        (
            Some(&NadWrite::Create),
            &LastNamespaceChange::Set("b".into())
        )
    );

    // The new namespace does not exist yet. The annotation is removed, because the old namespace
    // contains no NetworkAttachmentDefinition any more.
    let world = World::new(&["a"])
        .network("b", &last("a"))
        .nad("a", "d", &json!({}));
    let plan = world.plan();
    assert_eq!(plan.delete, [stale("a", "d")]);
    assert_eq!(
        (plan.write.as_ref(), &plan.last_namespace),
        (None, &LastNamespaceChange::Remove)
    );

    // The annotation does not name the old namespace. The operator deletes a
    // NetworkAttachmentDefinition of an operator, but not the copy of a user.
    for (manager, delete) in [
        ("sriov-operator", vec![leftover("c", "d")]),
        ("sriov-network-operator", vec![leftover("c", "d")]),
        ("kubectl", vec![]),
    ] {
        let world = World::new(&["a", "c"])
            .network("a", &last(""))
            .nad("c", "d", &by(manager));
        assert_eq!(world.plan().delete, delete, "{manager}");
    }

    // Older versions of the upstream operator set no annotation.
    for (manager, delete) in [
        ("sriov-network-operator", vec![stale("a", "d")]),
        ("kubectl", vec![]),
    ] {
        let mut unmarked = by(manager);
        unmarked["metadata"]["annotations"] = Value::Null;
        let world = World::new(&["a", "b"])
            .network("b", &last("a"))
            .nad("a", "d", &unmarked);
        assert_eq!(world.plan().delete, delete, "{manager}");
    }
}

#[test]
fn a_deleted_network_deletes_all_its_nads() {
    let world = World::new(&["a", "b"])
        .network("b", &terminating(last("a")))
        .nad("a", "d1", &json!({}))
        .nad("b", "d2", &json!({}));
    let plan = world.plan();
    assert_eq!(plan.finalizer, Some(FinalizerChange::Remove));
    assert_eq!(plan.delete, [stale("a", "d1"), stale("b", "d2")]);
    assert_eq!((plan.write, plan.ready), (None, None));

    // A NetworkAttachmentDefinition that is being deleted is not deleted again.
    let world = world.nad("b", "d2", &json!({"metadata": {"deletionTimestamp": "x"}}));
    assert_eq!(world.plan().delete, [stale("a", "d1")]);

    // Without the finalizer of the operator, the garbage collector deletes the
    // NetworkAttachmentDefinitions.
    let world = world.network("b", &terminating(json!({"finalizers": null})));
    assert_eq!(world.plan(), NetworkPlan::default());
}

#[test]
fn a_network_outside_the_operators_namespace_does_not_affect_other_namespaces() {
    let owner = "SriovNetwork.sriovnetwork.openshift.io/team/net";
    let marked =
        json!({"metadata": {"annotations": {"sriovnetwork.openshift.io/owner-ref": owner}}});
    let mut unmarked = by("sriov-network-operator");
    unmarked["metadata"]["annotations"] = Value::Null;
    for nad in [marked, unmarked] {
        let world = World::new(&["team", "victim"]).nad("victim", "d", &nad);
        assert_eq!(world.plan_in("team"), NetworkPlan::default(), "no network");
        // This is also true for a network with the finalizer of an older operator.
        let world = world.network("victim", &terminating(last("victim")));
        let plan = world.plan_in("team");
        assert_eq!(
            (plan.finalizer, plan.delete),
            (Some(FinalizerChange::Remove), vec![])
        );
        let plan = world.network("", &last("victim")).plan_in("team");
        assert_eq!(plan.delete, []);
        assert_eq!(plan.write, Some(NadWrite::Create));
        assert_eq!(plan.last_namespace, LastNamespaceChange::None);
    }
}

#[test]
fn a_nad_of_a_user_is_neither_changed_nor_deleted() {
    for (namespace, target) in [(NS, "a"), ("a", "")] {
        // The others are copies with the annotation of the original, which a user has changed.
        let copied = Some(network(namespace).to_string());
        let resource =
            json!({"metadata": {"annotations": {"k8s.v1.cni.cncf.io/resourceName": "a/b"}}});
        for (mark, change) in [
            (&None, json!({})),
            (&copied, json!({"spec": {"config": "{}"}})),
            (&copied, resource),
        ] {
            let mut nad = by("kubectl");
            nad["metadata"]["annotations"] = json!({"sriovnetwork.openshift.io/owner-ref": mark});
            json_patch::merge(&mut nad, &change);
            let world = World::new(&["a"]).nad("a", "d", &nad);
            assert_eq!(world.plan_in(namespace).delete, []);
            let world = world.network(target, &terminating(last("a")));
            assert_eq!(world.plan_in(namespace).delete, []);
            let world = world.network(target, &json!({}));
            let plan = world.plan_in(namespace);
            assert_eq!(
                (plan.write.as_ref(), plan.delete.as_slice()),
                (None, &[][..])
            );
            assert_ready(
                &plan,
                "NetworkAttachmentDefinitionInvalid",
                "NetworkAttachmentDefinition a/net exists, and the operator did not create it",
            );
        }
    }
}

#[test]
fn a_restored_nad_with_the_wanted_content_is_adopted() {
    for (namespace, target) in [("a", "a"), (NS, "")] {
        let world = World::new(&["a"]).nad(namespace, "d", &by("velero"));
        assert_eq!(world.plan().delete, [], "its network can still return");
        let plan = world
            .network(target, &json!({"uid": "new", "labels": {"team": "a"}}))
            .plan();
        assert_ready(&plan, "NetworkReady", "");
        let Some(NadWrite::Change(stored)) = &plan.write else {
            panic!("{plan:?}");
        };
        assert!(stored.has_fields_to_adopt(&plan.wanted.unwrap()));
    }
    let changed = json!({"resourceName": "r", "vlan": 20});
    let world = World::new(&["a"]).nad("a", "d", &by("velero"));
    let plan = world.network_with("a", &json!({}), &changed).plan();
    assert_eq!(plan.write, None);
    assert_ready(
        &plan,
        "NetworkAttachmentDefinitionInvalid",
        "The operator adopts it if",
    );
}

#[test]
fn a_reference_with_the_uid_of_the_network_proves_the_owner() {
    let owned = |uid: &str| {
        let mut nad = by("kubectl");
        nad["metadata"]["annotations"] = Value::Null;
        nad["metadata"]["ownerReferences"] = json!([{
            "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovNetwork", "name": "net", "uid": uid,
        }]);
        let world = World::new(&["team"]).network("", &json!({"finalizers": null}));
        world.nad("team", "d", &nad).plan_in("team")
    };
    assert!(matches!(owned("n").write, Some(NadWrite::Change(_))));
    assert_eq!(owned("of an earlier network").write, None);
}

#[test]
fn the_deletion_of_the_namespace_removes_the_finalizer() {
    let mut world = World::new(&["a"])
        .network("a", &last("a"))
        .nad("a", "d", &json!({}));
    world.namespace(NS, &json!({"metadata": {"deletionTimestamp": "x"}}));
    let plan = world.plan();
    assert_eq!(plan.finalizer, Some(FinalizerChange::Remove));
    assert_eq!(plan.delete, [stale("a", "d")]);

    let mut world = World::new(&[]).network("", &json!({"finalizers": null}));
    world.namespace("team", &json!({"metadata": {"deletionTimestamp": "x"}}));
    assert_eq!(world.plan_in("team"), NetworkPlan::default());
}

#[test]
fn the_nad_of_a_missing_network_is_deleted() {
    let world = World::new(&["a", "b"])
        .nad("a", "d", &json!({}))
        .nad("b", "copy", &by("kubectl"));
    assert_eq!(world.plan().delete, [leftover("a", "d")]);
}

#[test]
fn a_network_outside_the_operators_namespace_has_its_own_nad_and_no_finalizer() {
    let world = World::new(&["team"]).network("", &json!({"finalizers": null}));
    let plan = world.plan_in("team");
    assert_eq!(plan.finalizer, None);
    assert_eq!(plan.write, Some(NadWrite::Create));
    let wanted = plan.wanted.unwrap();
    assert_eq!(
        (wanted.namespace.as_str(), wanted.owner_uid.as_deref()),
        ("team", Some("n"))
    );

    let plan = world
        .network("a", &json!({"finalizers": null}))
        .plan_in("team");
    assert_eq!(
        (plan.write.as_ref(), plan.delete.as_slice()),
        (None, [].as_slice())
    );
    assert_ready(
        &plan,
        "NetworkAttachmentDefinitionInvalid",
        "networkNamespace cannot be set",
    );
}

#[test]
fn a_malformed_field_changes_nothing_and_is_in_the_condition() {
    let world = World::new(&["a", "b"])
        .network_with("b", &last("a"), &json!({"resourceName": "r", "ipam": "{"}))
        .nad("a", "d", &json!({}));
    let plan = world.plan();
    assert_eq!(
        (plan.write.as_ref(), plan.delete.as_slice()),
        (None, [].as_slice())
    );
    assert_ready(
        &plan,
        "NetworkAttachmentDefinitionInvalid",
        "spec.ipam: Invalid value: \"{\": line 1",
    );
}

#[test]
fn the_expected_annotation_equals_that_of_the_operator() {
    let world = World::new(&["a"]).nad("a", "d", &json!({}));
    assert_eq!(world.nads["a"].marked_network().unwrap().to_string(), MARK);
}

/// Returns any `NetworkAttachmentDefinition`.
fn changes() -> impl Strategy<Value = Value> {
    prop_oneof![
        Just(json!({})),
        Just(json!({"spec": {"config": "x"}})),
        Just(json!({"metadata": {"annotations": null}})),
        Just(by("sriov-network-operator")),
        Just(by("kubectl")),
        Just(
            json!({"metadata": {"annotations": {"sriovnetwork.openshift.io/owner-ref": "a/b/c"}}})
        ),
        Just(json!({"metadata": {"deletionTimestamp": "x"}})),
    ]
}

proptest! {
    /// After the planned changes, the next plan is empty.
    #[test]
    fn a_plan_converges_in_one_step(
        target in prop_oneof![Just(""), Just("a"), Just("b")],
        noted in prop_oneof![Just(""), Just("a"), Just("b"), Just(NS)],
        is_terminating in any::<bool>(),
        there in proptest::collection::btree_map(prop_oneof![Just("a"), Just("b"), Just(NS)], changes(), 0..3),
        namespaces in proptest::sample::subsequence(vec!["a", "b"], 0..=2),
    ) {
        let metadata = if is_terminating { terminating(last(noted)) } else { last(noted) };
        let mut world = World::new(&namespaces).network(target, &metadata);
        for (namespace, change) in &there {
            world = world.nad(namespace, "d", change);
        }
        let plan = world.plan();
        for doomed in &plan.delete {
            let deleted = world.nads.remove(&doomed.namespace).unwrap();
            prop_assert!(deleted.marked_network().is_none_or(|owner| *owner == network(NS)), "the NetworkAttachmentDefinition belongs to others");
        }
        if plan.finalizer == Some(FinalizerChange::Remove) {
            return Ok(());
        }
        if plan.write.is_some() {
            let namespace = plan.wanted.unwrap().namespace;
            world = world.nad(&namespace, "made", &by("sriov-operator"));
        }
        let noted = match plan.last_namespace {
            LastNamespaceChange::None => noted.to_owned(),
            LastNamespaceChange::Set(namespace) => namespace,
            LastNamespaceChange::Remove => String::new(),
        };
        let again = world.network(target, &last(&noted)).plan();
        prop_assert_eq!((again.write, again.last_namespace, again.finalizer), (None, LastNamespaceChange::None, None));
        prop_assert_eq!(again.delete, vec![]);
        prop_assert_eq!(again.ready, plan.ready);
    }
}
