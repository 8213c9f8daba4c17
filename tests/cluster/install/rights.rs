//! The tokens of the operator and of the nodes cannot get more permissions.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use http::Method;
use kube::Config;
use kube::config::{KubeConfigOptions, Kubeconfig};
use serde_json::{Value, json};

use crate::offline::chart::rights::{Right, granted, rules};
use crate::support::account::Account;
use crate::support::chart::{ensure_denied, grant};
use crate::support::cluster::{Cluster, client};
use crate::support::helm::{Helm, Objects, RELEASE, chart, render};
use crate::support::kinds::{CONFIG_MAP, MUTATING, NODE, NODE_STATE, POD, text};
use crate::support::operator::pod_kubeconfig;
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::user::User;
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, SERVICE_ACCOUNT, world};

#[tokio::test]
async fn the_operators_token_cannot_get_more_rights() -> Result<()> {
    let scene = Scene::installed().await?;
    grant(scene.admin(), "dedicated").await?;
    let thief = Account::new(&scene.cluster, RELEASE).user().await?;
    let group = "rbac.authorization.k8s.io";
    let write = async |object: &Value| {
        let (kind, name) = (text(object, "/kind"), text(object, "/metadata/name"));
        let place = if kind.starts_with("Cluster") {
            String::new()
        } else {
            format!("/namespaces/{NAMESPACE}")
        };
        let path = format!(
            "/apis/{group}/v1{place}/{}s/{name}?fieldManager=thief&force=true",
            kind.to_lowercase()
        );
        let apply = "application/apply-patch+yaml";
        thief.call(Method::PATCH, &path, apply, Some(object)).await
    };

    // The token cannot write a role, whether the role exists or not.
    let rules = rules(&render(
        &json!({ "operator": { "admissionControllers": { "serving": "dedicated" } } }),
    )?)?;
    let everything = json!([{ "apiGroups": ["*"], "resources": ["*"], "verbs": ["*"] }]);
    let mut roles: BTreeSet<Right> = ["bind", "delete"]
        .into_iter()
        .flat_map(|verb| granted(&rules, verb))
        .filter(|(_, resource, _)| resource == "roles" || resource == "clusterroles")
        .collect();
    for resource in ["roles", "clusterroles"] {
        for name in [RELEASE, "sriov-network-config-daemon", "new"] {
            roles.insert((group.to_owned(), resource.to_owned(), name.to_owned()));
        }
    }
    for (_, resource, name) in &roles {
        let kind = if resource == "roles" {
            "Role"
        } else {
            "ClusterRole"
        };
        let role = json!({ "apiVersion": format!("{group}/v1"), "kind": kind,
            "metadata": { "name": name }, "rules": everything });
        let answer = write(&role).await?;
        ensure!(answer.code == 403, "{kind} {name}: {answer:?}");
    }

    // The token can write some bindings, but only for roles of the chart.
    let subjects = json!([{ "kind": "ServiceAccount", "name": RELEASE, "namespace": NAMESPACE }]);
    for (_, resource, name) in granted(&rules, "create") {
        let kind = match resource.as_str() {
            "rolebindings" => "RoleBinding",
            "clusterrolebindings" => "ClusterRoleBinding",
            _ => continue,
        };
        let mut binding = json!({ "apiVersion": format!("{group}/v1"), "kind": kind,
            "metadata": { "name": name }, "subjects": subjects,
            "roleRef": { "apiGroup": group, "kind": "ClusterRole", "name": "cluster-admin" } });
        let answer = write(&binding).await?;
        ensure!(answer.code == 403, "{kind} {name}: {answer:?}");
        // With all possible bindings, the token has no additional rights.
        for (_, resource, role) in granted(&rules, "bind") {
            let scope = if resource == "roles" {
                "Role"
            } else {
                "ClusterRole"
            };
            if role == name && kind.starts_with(scope) {
                binding["roleRef"]["kind"] = scope.into();
                binding["roleRef"]["name"] = role.into();
                write(&binding).await?.object()?;
            }
        }
    }
    for (verb, group, resource) in [
        ("*", "*", "*"),
        ("get", "", "secrets"),
        ("list", "", "configmaps"),
        ("create", "", "pods"),
        ("create", "", "serviceaccounts/token"),
        ("impersonate", "", "serviceaccounts"),
        ("patch", group, "roles"),
        ("create", group, "clusterrolebindings"),
    ] {
        let (resource, subresource) = resource.split_once('/').unwrap_or((resource, ""));
        let review = json!({ "apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview",
            "spec": { "resourceAttributes": { "namespace": NAMESPACE, "verb": verb, "group": group,
                "resource": resource, "subresource": subresource } } });
        let path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
        let answer = thief
            .call(Method::POST, path, "application/json", Some(&review))
            .await?
            .object()?;
        ensure!(answer["status"]["allowed"] == false, "{verb} {resource}");
    }
    Ok(())
}

/// Creates the ServiceAccount of the device plugin with its role, as the operator does.
async fn create_plugin_account(admin: &User) -> Result<()> {
    let account =
        json!({ "kind": "ServiceAccount", "name": "sriov-device-plugin", "namespace": NAMESPACE });
    for object in [
        json!({
            "apiVersion": "v1", "kind": "ServiceAccount",
            "metadata": { "name": "sriov-device-plugin", "namespace": NAMESPACE },
        }),
        json!({
            "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding",
            "metadata": { "name": "device-plugin", "namespace": NAMESPACE },
            "roleRef": {
                "apiGroup": "rbac.authorization.k8s.io", "kind": "Role",
                "name": "sriov-operator-device-plugin",
            },
            "subjects": [account],
        }),
    ] {
        admin.create(&object).await?;
    }
    Ok(())
}

/// Checks that the user cannot make the pod so large that nobody can delete it.
async fn ensure_padding_is_denied(user: &User, pod: &str) -> Result<()> {
    let padding = json!({ "metadata": { "managedFields": [{
        "manager": "m", "operation": "Update", "apiVersion": "v1",
        "fieldsType": "FieldsV1", "fieldsV1": { format!("f:{}", "x".repeat(110_000)): {} },
    }] } });
    eventually(PATIENCE, "the denial of a large pod", async || {
        let answer = user.merge(POD, pod, &padding).await;
        ensure_denied(answer, "at most 100000 characters")
    })
    .await?;
    let mut entries = padding["metadata"]["managedFields"].clone();
    entries[0]["fieldsV1"] = json!({ "f:?": {} });
    let patch = json!([{ "op": "add", "path": "/metadata/managedFields", "value": entries }]);
    let path = format!("{}/{pod}", POD.collection(None));
    let answer = user.patch_with_invalid_bytes(&path, &patch).await?;
    ensure_denied(answer.object(), "must be valid UTF-8")
}

#[tokio::test]
async fn the_tokens_on_a_node_only_change_annotations_of_this_node() -> Result<()> {
    let cluster = Cluster::installed().await?;
    let admin = cluster.admin();
    create_plugin_account(admin).await?;
    for node in ["own", "other"] {
        let object = json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": node } });
        admin.create(&object).await?;
        admin
            .create(&world::custom(NODE_STATE, node, &json!({})))
            .await?;
        for (pod, account) in [
            (node.to_owned(), "sriov-network-config-daemon"),
            (format!("{node}-plugin"), "sriov-device-plugin"),
        ] {
            let object = json!({
                "apiVersion": "v1", "kind": "Pod",
                "metadata": { "name": pod, "namespace": NAMESPACE, "labels": { "app": "a" } },
                "spec": {
                    "nodeName": node, "serviceAccountName": account,
                    "containers": [{ "name": "main", "image": "example.com/main:1" }],
                },
            });
            admin.create(&object).await?;
        }
    }
    let kubeconfig = std::fs::read_to_string(cluster.admin_kubeconfig())?;
    let mut users = Vec::new();
    for pod in ["own", "own-plugin"] {
        let pod = admin.must_get(POD, pod).await?;
        users.push(User::new(
            client(&pod_kubeconfig(admin, &kubeconfig, &pod).await?).await?,
        ));
    }
    let [daemon, plugin] = &users[..] else {
        anyhow::bail!("two users are needed");
    };

    let annotate = |key: &str| json!({ "metadata": { "annotations": { key: "Drain_Required" } } });
    let annotation = annotate("sriovnetwork.openshift.io/state");
    let own_node = "a pod of node own can only change this node";
    // The policy applies a moment after the installation.
    eventually(PATIENCE, "the denial", async || {
        ensure_denied(daemon.merge(NODE, "other", &annotation).await, own_node)
    })
    .await?;
    for kind in [NODE, POD, NODE_STATE] {
        daemon.merge(kind, "own", &annotation).await?;
        ensure_denied(daemon.merge(kind, "other", &annotation).await, own_node)?;
    }
    plugin.merge(POD, "own-plugin", &annotation).await?;
    ensure_denied(plugin.merge(POD, "other", &annotation).await, own_node)?;
    ensure_padding_is_denied(daemon, "own").await?;
    ensure_padding_is_denied(plugin, "own-plugin").await?;
    let status = json!({ "syncStatus": "Succeeded" });
    daemon.merge_status(NODE_STATE, "own", &status).await?;
    let answer = daemon.merge_status(NODE_STATE, "other", &status).await;
    ensure_denied(answer, own_node)?;

    // On OpenShift, a kubelet can read a token that belongs to no pod from the pull secret of the
    // ServiceAccount.
    let account = Account::new(&cluster, "sriov-network-config-daemon");
    let without_pod = account.user().await?;
    for kind in [NODE, POD, NODE_STATE] {
        let answer = without_pod.merge(kind, "other", &annotation).await;
        ensure_denied(answer, "only with the token of a pod")?;
    }

    // Another image runs with the rights of the pod. Labels and owners can make a pod replace a
    // replica of the operator, and the labels of a node attract pods with other Secrets.
    let pod = admin.must_get(POD, "own").await?;
    let mut containers = pod["spec"]["containers"].clone();
    containers[0]["image"] = "example.com/other:1".into();
    let owner = json!([{ "apiVersion": "v1", "kind": "Pod", "name": "x", "uid": "x" }]);
    let annotations = "can only change their own annotations";
    for patch in [
        json!({ "spec": { "containers": containers } }),
        json!({ "metadata": { "generateName": "a" } }),
        json!({ "metadata": { "labels": { "app": "b" } } }),
        json!({ "metadata": { "ownerReferences": owner } }),
        json!({ "metadata": { "finalizers": ["example.com/a"] } }),
    ] {
        ensure_denied(daemon.merge(POD, "own", &patch).await, annotations)?;
        // The API server itself denies owners to a user who cannot delete the pod.
        if patch.pointer("/metadata/ownerReferences").is_none() {
            ensure_denied(plugin.merge(POD, "own-plugin", &patch).await, annotations)?;
        }
    }
    for patch in [
        json!({ "metadata": { "labels": { "node-role.kubernetes.io/infra": "" } } }),
        json!({ "spec": { "unschedulable": true } }),
    ] {
        ensure_denied(daemon.merge(NODE, "own", &patch).await, annotations)?;
    }
    // The operator trusts these annotations: it uncordons the node, or lets other nodes change.
    for (kind, key) in [
        (NODE, "sriovnetwork.openshift.io/cordoned-by"),
        (NODE, "machineconfiguration.openshift.io/desiredConfig"),
        (NODE_STATE, "sriovnetwork.openshift.io/rollout-canary-since"),
        (POD, "example.com/a"),
    ] {
        ensure_denied(daemon.merge(kind, "own", &annotate(key)).await, annotations)?;
    }
    ensure!(daemon.delete(POD, "other").await.is_err());
    daemon.delete(POD, "own").await
}

#[tokio::test]
async fn the_token_of_the_operator_registers_no_other_webhooks() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let operator = Account::new(&scene.cluster, SERVICE_ACCOUNT).user().await?;
    let name = "network-resources-injector-config";
    let registered = scene.admin().must_get(MUTATING, name).await?;
    let with = |change: &dyn Fn(&mut Value)| {
        let mut webhooks = registered["webhooks"].clone();
        change(&mut webhooks[0]);
        json!({ "webhooks": webhooks })
    };
    let secrets = with(&|webhook| webhook["rules"][0]["resources"] = json!(["secrets"]));
    let elsewhere = with(&|webhook| {
        webhook["clientConfig"] = json!({ "url": "https://example.com/", "caBundle": "" });
    });
    ensure_denied(
        operator.merge(MUTATING, name, &secrets).await,
        "only register webhooks for pods",
    )?;
    ensure_denied(
        operator.merge(MUTATING, name, &elsewhere).await,
        "only register webhooks of its own namespace",
    )?;

    let system_pods = with(&|webhook| webhook["namespaceSelector"] = json!({}));
    let running_pods = with(&|webhook| webhook["rules"][0]["operations"] = json!(["*"]));
    for patch in [system_pods, running_pods] {
        let answer = operator.merge(MUTATING, name, &patch).await;
        ensure_denied(answer, "for new pods outside of kube-system")?;
    }

    // Another account with the role of the operator could register them.
    let group = "rbac.authorization.k8s.io";
    let name = "sriov-operator-metrics-exporter";
    for (role, path) in [
        ("ClusterRole", "clusterrolebindings".to_owned()),
        ("Role", format!("namespaces/{NAMESPACE}/rolebindings")),
    ] {
        let binding = json!({
            "apiVersion": format!("{group}/v1"), "kind": format!("{role}Binding"), "metadata": { "name": name },
            "roleRef": { "apiGroup": group, "kind": role, "name": RELEASE },
            "subjects": [{ "kind": "ServiceAccount", "name": "default", "namespace": "default" }],
        });
        let path = format!("/apis/{group}/v1/{path}/{name}?fieldManager=thief");
        let apply = "application/apply-patch+yaml";
        let answer = operator.call(Method::PATCH, &path, apply, Some(&binding));
        ensure_denied(
            answer.await?.object(),
            "only bind the roles of its components",
        )?;
    }
    Ok(())
}

/// Returns the kubelet of node `a`, with all rights.
async fn kubelet(cluster: &Cluster) -> Result<User> {
    let kubeconfig = Kubeconfig::read_from(cluster.admin_kubeconfig())?;
    let mut config =
        Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await?;
    config.auth_info.impersonate = Some("system:node:a".into());
    // The second group replaces the node authorizer.
    config.auth_info.impersonate_groups =
        Some(vec!["system:nodes".into(), "system:masters".into()]);
    Ok(User::new(config.try_into()?))
}

#[tokio::test]
async fn a_node_cannot_add_a_mirror_pod_to_the_services_of_the_webhooks() -> Result<()> {
    let cluster = Cluster::installed().await?;
    let node = kubelet(&cluster).await?;
    let create = async |label: &str, value: &str| {
        let pod = json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {
                "generateName": "mirror-", "namespace": NAMESPACE, "labels": { label: value },
                "annotations": { "kubernetes.io/config.mirror": "a" },
            },
            "spec": { "nodeName": "a", "containers": [{ "name": "main", "image": "example.com/main:1" }] },
        });
        node.create(&pod).await
    };
    for (label, value) in [
        ("app.kubernetes.io/name", "sriov-operator"),
        ("name", "sriov-network-operator"),
        ("app", "operator-webhook"),
        ("app", "network-resources-injector"),
        ("app", "sriov-network-config-daemon"),
        ("app", "other"),
    ] {
        // The policy applies a moment after the installation.
        eventually(PATIENCE, "the denial", async || {
            ensure_denied(create(label, value).await, "cannot create mirror pods")
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_node_cannot_make_a_pod_of_the_operator_large_or_keep_it() -> Result<()> {
    let cluster = Cluster::installed().await?;
    let admin = cluster.admin();
    let node = kubelet(&cluster).await?;
    let large = "x".repeat(110_000);
    for namespace in [NAMESPACE, "default"] {
        let pod = json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": { "name": "p", "namespace": namespace, "annotations": { "a": large }, "finalizers": ["example.com/a"] },
            "spec": { "nodeName": "a", "containers": [{ "name": "main", "image": "example.com/main:1", "args": [large] }] },
        });
        admin.create(&pod).await?;
    }
    let write = async |namespace: &str, patch: &Value| {
        let path = format!("{}/p/status?dryRun=All", POD.collection(Some(namespace)));
        let merge = "application/merge-patch+json";
        let answer = node.call(Method::PATCH, &path, merge, Some(patch)).await?;
        answer.object()
    };

    let conditions: Vec<Value> = (0..3000)
        .map(|number| json!({ "type": format!("c{number}"), "status": "True" }))
        .collect();
    let too_large = "at most 100000 characters";
    for (patch, message) in [
        (json!({ "status": { "message": large } }), too_large),
        (json!({ "status": { "conditions": conditions } }), too_large),
        (json!({ "metadata": { "generateName": large } }), too_large),
        (
            json!({ "metadata": { "annotations": { "b": large } } }),
            too_large,
        ),
        (
            json!({ "metadata": { "finalizers": ["example.com/a", "example.com/b"] } }),
            "cannot change the finalizers",
        ),
    ] {
        // The policy applies a moment after the installation.
        eventually(PATIENCE, "the denial", async || {
            ensure_denied(write(NAMESPACE, &patch).await, message)
        })
        .await?;
        write("default", &patch).await?;
    }
    // The large spec and the large annotation of the creator do not count.
    let usual = json!({ "status": { "phase": "Failed", "message": "x".repeat(20_000) } });
    write(NAMESPACE, &usual).await.map(drop)
}

#[tokio::test]
async fn an_installation_in_kube_system_limits_only_the_status_of_its_own_pods() -> Result<()> {
    let cluster = Cluster::installed().await?;
    let admin = cluster.admin();
    let chart = Helm::Four.run(&["template", RELEASE, &chart(), "--namespace=kube-system"])?;
    let chart = Objects::parse(&chart)?;
    let name = "pod-status.sriovnetwork.openshift.io";
    admin
        .apply(chart.get("ValidatingAdmissionPolicy", name)?)
        .await?;
    for account in [SERVICE_ACCOUNT, "coredns"] {
        let mut pod = world::pod(account, "");
        pod["metadata"]["namespace"] = "kube-system".into();
        pod["spec"]["serviceAccountName"] = account.into();
        admin.create(&pod).await?;
    }
    let node = kubelet(&cluster).await?;
    let large = json!({ "message": "x".repeat(110_000) });
    let write = async |pod: &str| {
        node.merge_status(POD, &format!("kube-system/{pod}"), &large)
            .await
    };
    eventually(PATIENCE, "the denial", async || {
        ensure_denied(write(SERVICE_ACCOUNT).await, "at most 100000 characters")
    })
    .await?;
    write("coredns").await.map(drop)
}

/// The config daemon copies the entries into udev rules of its node.
#[tokio::test]
async fn the_supported_nics_contain_only_pci_ids() -> Result<()> {
    const NAME: &str = "supported-nic-ids";
    let cluster = Cluster::installed().await?;
    let admin = cluster.admin();
    let config_map = |name: &str, entry: &str| {
        json!({
            "apiVersion": "v1", "kind": "ConfigMap",
            "metadata": { "name": name, "namespace": NAMESPACE }, "data": { "new": entry },
        })
    };
    let denial = "data[new]: must be the PCI ids";
    eventually(PATIENCE, "the denial", async || {
        let answer = admin.ask_create(&config_map(NAME, "x")).await?;
        ensure_denied(answer.object(), denial)
    })
    .await?;
    admin.create(&config_map("other", "x")).await?;
    admin.create(&config_map(NAME, "8086 158b 154c")).await?;
    for entry in [
        "8086 ffff x\"\nPROGRAM==\"/bin/true\"\n#",
        "8086 158b 154c\n",
        "x\n8086 158b 154c",
        "8086 158b",
        "",
    ] {
        let patch = json!({ "data": { "new": entry } });
        ensure_denied(admin.merge(CONFIG_MAP, NAME, &patch).await, denial)?;
    }
    let empty = json!({ "data": null });
    admin.merge(CONFIG_MAP, NAME, &empty).await.map(drop)
}
