//! The restore of a backup into an empty cluster, while the operator is stopped.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::cluster::Cluster;
use crate::support::kinds::{
    ACCOUNT, CONFIG, CONFIG_MAP, CRD, DAEMON_SET, Kind, MUTATING, NAD, NAMESPACES, NETWORK, NODE,
    NODE_STATE, POLICY, ROLE_BINDING, SECRET, SERVICE, VALIDATING, text,
};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, manifests, world};

const PLUGIN: &str = "sriov-device-plugin";
/// Each network, with the namespace of its definition.
const NETWORKS: [(&str, &str); 2] = [("here", NAMESPACE), ("there", "team")];

/// The objects of an installation with a policy and two networks.
struct Backup(Vec<Value>);

impl Backup {
    async fn take() -> Result<Self> {
        let mut scene = Scene::registered().await?;
        let admin = &scene.admin().clone();
        manifests::namespace(admin, "team").await?;
        let policy = json!({
            "resourceName": "fast", "numVfs": 4, "mtu": 9000,
            "nodeSelector": { "kubernetes.io/os": "linux" }, "nicSelector": { "pfNames": ["ens1f0"] },
        });
        admin
            .create(&world::custom(POLICY, "fast", &policy))
            .await?;
        for (name, namespace) in NETWORKS {
            let spec = json!({ "resourceName": "fast", "vlan": 10, "networkNamespace": namespace });
            let mut network = world::custom(NETWORK, name, &spec);
            network["metadata"]["labels"] = json!({ "team": "a" });
            admin.create(&network).await?;
        }
        networks_are_ready(admin).await?;
        eventually(PATIENCE, "the specs", async || {
            for state in admin.list(NODE_STATE).await? {
                ensure!(state["spec"]["interfaces"][0]["numVfs"] == 4, "{state}");
            }
            Ok(())
        })
        .await?;
        scene.operator.kill();

        let mut objects = vec![admin.must_get(NAD, "default/fast").await?];
        for (name, namespace) in NETWORKS {
            objects.push(admin.must_get(NAD, &format!("{namespace}/{name}")).await?);
        }
        for kind in [
            NODE_STATE,
            SECRET,
            CONFIG_MAP,
            DAEMON_SET,
            SERVICE,
            ACCOUNT,
            ROLE_BINDING,
            NETWORK,
            POLICY,
            NODE,
            CONFIG,
            MUTATING,
            VALIDATING,
        ] {
            for listed in admin.list(kind).await? {
                // The chart has the other objects of these kinds.
                if ![ACCOUNT, ROLE_BINDING].contains(&kind) || has_owner(&listed) {
                    objects.push(
                        admin
                            .must_get(kind, text(&listed, "/metadata/name"))
                            .await?,
                    );
                }
            }
        }
        Ok(Self(objects))
    }

    /// Creates a cluster with the objects of the chart and of this backup. The webhook
    /// configurations come last, because the API server denies custom resources while no pod
    /// answers.
    async fn restore(&self, has_collector: bool, change: impl Fn(&mut [Value])) -> Result<Scene> {
        let mut cluster = Cluster::boot().await?;
        manifests::install(cluster.admin()).await?;
        let mut crds = world::seeds()?;
        crds.retain(|seed| seed["kind"] == CRD.name);
        world::load(cluster.admin(), &crds).await?;
        if has_collector {
            cluster = cluster.with_controller_manager()?;
        }
        let mut scene = Scene::beside(cluster).await?;
        scene.operator.skip_waits();
        manifests::namespace(scene.admin(), "team").await?;
        let mut objects = self.0.clone();
        change(&mut objects);
        objects.sort_by_key(|object| object.get("webhooks").is_some());
        for mut object in objects {
            let metadata = [
                "uid",
                "resourceVersion",
                "generation",
                "creationTimestamp",
                "managedFields",
            ];
            remove(&mut object["metadata"], &metadata);
            remove(&mut object, &["status"]);
            if object["kind"] == SERVICE.name {
                // The restore owns the address, which must be one of this cluster.
                remove(&mut object["spec"], &["clusterIP", "clusterIPs"]);
                let created = scene.admin().create(&object).await?;
                scene
                    .admin()
                    .delete(SERVICE, text(&object, "/metadata/name"))
                    .await?;
                object["spec"]["clusterIP"] = created["spec"]["clusterIP"].clone();
            }
            scene.admin().ensure(&object).await?;
        }
        Ok(scene)
    }

    fn of(&self, kind: Kind) -> impl Iterator<Item = &Value> {
        self.0
            .iter()
            .filter(move |object| object["kind"] == kind.name)
    }

    /// Writes the NICs, as the config daemons do.
    async fn report_nics(&self, admin: &User) -> Result<()> {
        for state in self.of(NODE_STATE) {
            let status =
                json!({ "syncStatus": "Succeeded", "interfaces": state["status"]["interfaces"] });
            eventually(PATIENCE, "the node state", async || {
                admin
                    .merge_status(NODE_STATE, text(state, "/metadata/name"), &status)
                    .await
            })
            .await?;
        }
        Ok(())
    }

    /// Waits until each object has its former content, and the new version of its former owner.
    async fn is_managed(&self, admin: &User) -> Result<()> {
        eventually(PATIENCE, "all objects to be managed", async || {
            for before in self.0.iter().filter(|object| has_owner(object)) {
                let now = live(admin, before).await?;
                let former = &before["metadata"]["ownerReferences"][0];
                let owners = [CONFIG, NETWORK, NAMESPACES];
                let kind = owners.into_iter().find(|kind| former["kind"] == kind.name);
                let owner = admin
                    .must_get(kind.unwrap_or(CONFIG), text(former, "/name"))
                    .await?;
                let mut expected = former.clone();
                expected["uid"] = owner["metadata"]["uid"].clone();
                ensure!(
                    now["metadata"]["ownerReferences"] == json!([expected]),
                    "{now}"
                );
                let content = match Kind::of(before)? {
                    SERVICE | SECRET => "/metadata/labels",
                    CONFIG_MAP => "/data",
                    _ => "/spec",
                };
                ensure!(
                    now.pointer(content) == before.pointer(content),
                    "{now} was {before}"
                );
            }
            Ok(())
        })
        .await?;
        networks_are_ready(admin).await
    }

    /// Fails if the operator has written a spec for a node, replaced the pods of a node program, or
    /// changed a key.
    async fn is_undisturbed(&self, admin: &User) -> Result<()> {
        for before in self.of(NODE_STATE).chain(self.of(DAEMON_SET)) {
            let now = live(admin, before).await?;
            ensure!(
                now["metadata"]["generation"] == 1 && now["spec"] == before["spec"],
                "{now} was {before}"
            );
        }
        for before in self.of(SECRET) {
            let is_same = live(admin, before).await?["data"] == before["data"];
            ensure!(is_same, "Secret {} has changed", before["metadata"]["name"]);
        }
        Ok(())
    }
}

fn has_owner(object: &Value) -> bool {
    object["metadata"]["ownerReferences"].is_array()
}

fn remove(object: &mut Value, fields: &[&str]) {
    if let Some(object) = object.as_object_mut() {
        object.retain(|name, _| !fields.contains(&name.as_str()));
    }
}

async fn live(admin: &User, object: &Value) -> Result<Value> {
    let [namespace, name] = ["/metadata/namespace", "/metadata/name"].map(|it| text(object, it));
    admin
        .must_get(Kind::of(object)?, &format!("{namespace}/{name}"))
        .await
}

async fn networks_are_ready(admin: &User) -> Result<()> {
    eventually(PATIENCE, "the networks", async || {
        for (name, _) in NETWORKS {
            let ready = world::condition(&admin.must_get(NETWORK, name).await?, "Ready")?;
            ensure!(ready["status"] == "True", "{name}: {ready}");
        }
        Ok(())
    })
    .await
}

/// Checks that later changes apply, also those that remove a field.
async fn follows_changes(scene: &mut Scene) -> Result<()> {
    let admin = &scene.admin().clone();
    scene.is_validating().await?;
    for (name, namespace) in NETWORKS {
        let change = json!({ "metadata": { "labels": null }, "spec": { "vlan": 20 } });
        admin.merge(NETWORK, name, &change).await?;
        eventually(PATIENCE, "the new VLAN", async || {
            let nad = admin.must_get(NAD, &format!("{namespace}/{name}")).await?;
            let config: Value = serde_json::from_str(text(&nad, "/spec/config"))?;
            ensure!(
                config["vlan"] == 20 && nad["metadata"]["labels"].is_null(),
                "{nad}"
            );
            Ok(())
        })
        .await?;
    }
    let gates = json!({ "featureGates": { "blockDevicePluginUntilConfigured": false } });
    scene.ready_with(&gates).await?;
    let plugin = admin.must_get(DAEMON_SET, PLUGIN).await?;
    ensure!(
        plugin["spec"]["template"]["spec"]["initContainers"].is_null(),
        "{plugin}"
    );
    scene.is_quiet("after a restore").await?;
    scene.was_allowed_everything()
}

/// Starts the operator, and checks that it adopts the objects as they are, before and after the
/// nodes report.
async fn adopts_everything(backup: &Backup, mut scene: Scene) -> Result<()> {
    let admin = &scene.admin().clone();
    scene.operator.start()?;
    scene.is_ready().await?;
    backup.is_managed(admin).await?;
    backup.report_nics(admin).await?;
    scene.settled_writes().await?;
    backup.is_managed(admin).await?;
    backup.is_undisturbed(admin).await?;
    follows_changes(&mut scene).await
}

#[tokio::test]
async fn objects_without_owners_are_adopted_in_any_order() -> Result<()> {
    let backup = Backup::take().await?;
    for is_reversed in [false, true] {
        let change = |objects: &mut [Value]| {
            if is_reversed {
                objects.reverse();
            }
            for object in objects {
                remove(&mut object["metadata"], &["ownerReferences"]);
            }
        };
        adopts_everything(&backup, backup.restore(true, change).await?).await?;
    }
    Ok(())
}

#[tokio::test]
async fn objects_with_former_owners_are_adopted_if_the_garbage_collector_is_late() -> Result<()> {
    let backup = Backup::take().await?;
    adopts_everything(&backup, backup.restore(false, |_| {}).await?).await
}

#[tokio::test]
async fn objects_that_the_garbage_collector_deletes_are_created_again() -> Result<()> {
    let backup = Backup::take().await?;
    let mut scene = backup.restore(true, |_| {}).await?;
    let admin = &scene.admin().clone();
    for object in backup.0.iter().filter(|object| has_owner(object)) {
        scene
            .is_deleted(Kind::of(object)?, text(object, "/metadata/name"))
            .await?;
    }
    scene.operator.start()?;
    scene.is_ready().await?;
    backup.report_nics(admin).await?;
    backup.is_managed(admin).await?;
    for before in backup.of(NODE_STATE) {
        let now = live(admin, before).await?;
        ensure!(
            now["metadata"]["generation"] == 1 && now["spec"] == before["spec"],
            "{now} was {before}"
        );
    }
    follows_changes(&mut scene).await
}
