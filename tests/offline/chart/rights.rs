//! The operator's roles grant exactly the writes that its templates need, by name.

use crate::support::helm::{Objects, RELEASE, render};
use crate::support::kinds::text;
use crate::support::manifests::{read_yaml, root};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sriov_operator::internals::Kind;
use sriov_operator::{
    internals::ObjectName, internals::render::CONTROL_SWITCHES, internals::render::Component,
};
use std::collections::BTreeSet;

/// API group, resource and name.
pub(crate) type Right = (String, String, String);

const SECRETS: [&str; 4] = [
    "sriov-operator-ca",
    "operator-webhook-cert",
    "network-resources-injector-cert",
    "metrics-exporter-cert",
];

/// The objects that a POST creates, because RBAC cannot limit a POST by name.
const POSTED: [(&str, &str); 5] = [
    ("", "configmaps"),
    ("", "secrets"),
    ("", "pods/eviction"),
    ("coordination.k8s.io", "leases"),
    ("events.k8s.io", "events"),
];

/// The objects whose names depend on networks or nodes.
const NAMED_BY_USERS: [(&str, &str); 2] = [
    ("k8s.cni.cncf.io", "network-attachment-definitions"),
    ("sriovnetwork.openshift.io", "sriovnetworknodestates"),
];

/// The configuration of the device plugins, which no template creates.
const PLUGIN_CONFIG: (&str, &str, &str) = ("", "configmaps", "device-plugin-config");

#[test]
fn roles_allow_writes_for_exactly_the_objects_of_the_templates() -> Result<()> {
    for dedicated in [false, true] {
        for openshift in [false, true] {
            let objects = render(&json!({ "operator": {
                "clusterType": if openshift { "openshift" } else { "kubernetes" },
                "admissionControllers": { "serving": if dedicated { "dedicated" } else { "in-process" } },
            } }))?;
            let rules = rules(&objects)?;
            let catalog: Vec<ObjectName> = Component::ALL
                .into_iter()
                .flat_map(Component::objects)
                // These objects exist only on OpenShift, and their names depend on the pools.
                .filter(|object| object.kind != "MachineConfig")
                .copied()
                .collect();
            let created = catalog
                .iter()
                .copied()
                .filter(|object| dedicated || !is_of_dedicated_webhooks(*object));
            let created: BTreeSet<Right> = created.map(right).collect();
            let secrets =
                SECRETS.map(|name| (String::new(), "secrets".to_owned(), name.to_owned()));

            ensure!(
                granted(&rules, "create") == created,
                "dedicated: {dedicated}, OpenShift: {openshift}"
            );
            let mut patched = created.clone();
            patched.extend(secrets.clone());
            patched.insert(right(CONTROL_SWITCHES));
            patched.extend(plugin_configs());
            patched.insert((
                String::new(),
                "configmaps".to_owned(),
                "sriov-operator-trials".to_owned(),
            ));
            ensure!(
                granted(&rules, "patch") == patched,
                "dedicated: {dedicated}, OpenShift: {openshift}"
            );
            let former = Component::ALL
                .into_iter()
                .flat_map(Component::former_objects);
            let mut deleted: BTreeSet<Right> = catalog.iter().copied().map(right).collect();
            deleted.extend(former.copied().map(right));
            deleted.extend(secrets);
            deleted.insert(right(CONTROL_SWITCHES));
            deleted.extend(plugin_configs());
            deleted.insert((
                "coordination.k8s.io".to_owned(),
                "leases".to_owned(),
                "sriov-operator".to_owned(),
            ));
            ensure!(
                granted(&rules, "delete") == deleted,
                "dedicated: {dedicated}, OpenShift: {openshift}"
            );
        }
    }
    Ok(())
}

#[test]
fn the_operator_binds_the_roles_of_the_chart_and_cannot_change_roles() -> Result<()> {
    for dedicated in [false, true] {
        let objects = render(&json!({ "operator": {
            "clusterType": "openshift",
            "admissionControllers": { "serving": if dedicated { "dedicated" } else { "in-process" } },
        } }))?;
        let rules = rules(&objects)?;
        let mut bound = bound_roles()?;
        bound.retain(|(_, _, name)| {
            dedicated || !["sriov-operator-webhook", "sriov-operator-injector"].contains(&&**name)
        });
        ensure!(granted(&rules, "bind") == bound, "dedicated: {dedicated}");
        for (_, resource, name) in &bound {
            let kind = if resource == "roles" {
                "Role"
            } else {
                "ClusterRole"
            };
            // Kubernetes creates the roles with this prefix.
            if !name.starts_with("system:") {
                objects.get(kind, name)?;
            }
        }
        for rule in &rules {
            let is_role =
                texts(rule, "resources").any(|it| ["roles", "clusterroles"].contains(&it));
            ensure!(
                !is_role || texts(rule, "verbs").all(|it| ["get", "delete", "bind"].contains(&it)),
                "{rule}"
            );
        }
    }
    Ok(())
}

/// Returns the roles that the templates bind.
fn bound_roles() -> Result<BTreeSet<Right>> {
    let mut roles = BTreeSet::new();
    for file in std::fs::read_dir(root().join("tests/data/golden"))? {
        for object in read_yaml(&file?.path())? {
            let role = &object["roleRef"];
            let resource = match role["kind"].as_str() {
                Some("Role") => "roles",
                Some("ClusterRole") => "clusterroles",
                _ => continue,
            };
            let group = text(role, "/apiGroup").to_owned();
            roles.insert((group, resource.to_owned(), text(role, "/name").to_owned()));
        }
    }
    Ok(roles)
}

#[test]
fn rights_without_a_name_only_allow_reads_creation_and_configuration() -> Result<()> {
    let objects = render(&json!({}))?;
    let rules = rules(&objects)?;
    let cluster_rules = objects.get("ClusterRole", RELEASE)?["rules"].as_array();
    let posted: BTreeSet<(&str, &str)> = POSTED.into();
    for rule in &rules {
        ensure!(texts(rule, "verbs").all(|verb| verb != "*"), "{rule}");
        ensure!(
            texts(rule, "resources").all(|resource| resource != "*"),
            "{rule}"
        );
        if texts(rule, "resourceNames").next().is_some() {
            continue;
        }
        let (group, resource) = (
            texts(rule, "apiGroups").next(),
            texts(rule, "resources").next(),
        );
        let key = group.zip(resource);
        let may_post = key.is_some_and(|key| posted.contains(&key));
        for verb in texts(rule, "verbs") {
            let fine = match verb {
                "get" | "list" | "watch" => resource != Some("secrets"),
                "create" | "patch" | "delete"
                    if key.is_some_and(|key| NAMED_BY_USERS.contains(&key)) =>
                {
                    true
                }
                "create" => may_post,
                // A repeated Event increases its count.
                "patch" if resource == Some("events") => true,
                // The operator labels a node for the device plugin, restarts the pods of the
                // plugin, and cordons the node for a drain.
                "patch" if key == Some(("", "nodes")) => true,
                "delete" if key == Some(("", "pods")) => true,
                // It lets the device plugin start while a drain is held, which needs only the pods
                // of its namespace.
                "patch" if key == Some(("", "pods")) => {
                    cluster_rules.is_some_and(|all| !all.contains(rule))
                }
                "patch" => group == Some("sriovnetwork.openshift.io"),
                "update" => resource == Some("sriovoperatorconfigs/finalizers"),
                _ => false,
            };
            ensure!(fine, "{verb} without a name: {rule}");
        }
    }
    Ok(())
}

#[test]
fn rights_for_secrets_and_roles_depend_on_the_values() -> Result<()> {
    let values = json!({ "operator": { "admissionControllers": { "certificates": {
        "secretNames": { "operator": "mine", "injector": "yours" },
        "certManager": { "enabled": true },
    } } } });
    let rules = rules(&render(&values)?)?;
    let secrets: Vec<&Value> = rules
        .iter()
        .filter(|rule| texts(rule, "resources").any(|resource| resource == "secrets"))
        .collect();
    ensure!(
        secrets.len() == 1,
        "several rules allow access to Secrets: {secrets:?}"
    );
    ensure!(texts(secrets[0], "resourceNames").eq([
        "sriov-operator-ca",
        "mine",
        "yours",
        "metrics-exporter-cert"
    ]));
    Ok(())
}

/// Returns true for the workloads of dedicated webhook servers, which the operator only deletes if
/// it serves in its own process.
fn is_of_dedicated_webhooks(object: ObjectName) -> bool {
    let webhooks = [Component::OperatorWebhook, Component::Injector];
    let shared = [
        "Service",
        "MutatingWebhookConfiguration",
        "ValidatingWebhookConfiguration",
    ];
    webhooks
        .iter()
        .any(|component| component.objects().contains(&object))
        && !shared.contains(&object.kind)
}

fn plugin_configs() -> impl Iterator<Item = Right> {
    let (group, resource, name) = PLUGIN_CONFIG;
    (1..=15)
        .map(move |number| format!("{name}-{number}"))
        .chain([name.to_owned()])
        .map(move |name| (group.to_owned(), resource.to_owned(), name))
}

fn right(object: ObjectName) -> Right {
    let group = object
        .api_version
        .split_once('/')
        .map_or("", |(group, _)| group);
    let plural = Kind::find(object.api_version, object.kind).map_or("unknown", |kind| kind.plural);
    (group.to_owned(), plural.to_owned(), object.name.to_owned())
}

/// Returns the rules of the Role and the ClusterRole of the operator.
pub(crate) fn rules(objects: &Objects) -> Result<Vec<Value>> {
    let mut rules = Vec::new();
    for kind in ["Role", "ClusterRole"] {
        rules.extend(
            objects.get(kind, RELEASE)?["rules"]
                .as_array()
                .cloned()
                .unwrap_or_default(),
        );
    }
    Ok(rules)
}

/// Returns the objects for which a verb is granted by name.
pub(crate) fn granted(rules: &[Value], verb: &str) -> BTreeSet<Right> {
    let mut rights = BTreeSet::new();
    for rule in rules
        .iter()
        .filter(|rule| texts(rule, "verbs").any(|granted| granted == verb))
    {
        for group in texts(rule, "apiGroups") {
            for resource in texts(rule, "resources") {
                for name in texts(rule, "resourceNames") {
                    rights.insert((group.to_owned(), resource.to_owned(), name.to_owned()));
                }
            }
        }
    }
    rights
}

fn texts<'a>(rule: &'a Value, field: &str) -> impl Iterator<Item = &'a str> {
    rule[field]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
}
