//! The labels and annotations of a network reach its NetworkAttachmentDefinition.

use anyhow::{Result, ensure};
use serde_json::json;

use super::{KINDS, OWNER, RESOURCE, has_nad, is_provisioned, network, owner, scene, stays};
use crate::support::NAMESPACE;
use crate::support::kinds::NAD;

#[tokio::test]
async fn a_nad_has_the_labels_and_annotations_of_its_network() -> Result<()> {
    let scene = scene(&["team"]).await?;
    let admin = scene.admin();
    for kind in KINDS {
        let name = kind.name.to_lowercase();
        let there = format!("team/{name}");
        let mut object = network(kind, &name, "team");
        object["metadata"]["labels"] = json!({
            "team": "a", "site": "north", "app.kubernetes.io/name": "router",
            "app.kubernetes.io/instance": "argo", "kustomize.toolkit.fluxcd.io/name": "flux",
        });
        object["metadata"]["annotations"] = json!({
            "description": "Uplink", "kubectl.kubernetes.io/last-applied-configuration": "{}",
            RESOURCE: "openshift.io/stolen", OWNER: "x", "k8s.v1.cni.cncf.io/nodeSelector": "a=b",
        });
        admin.create(&object).await?;
        let own = json!({ RESOURCE: "openshift.io/nics", OWNER: owner(kind, NAMESPACE, &name) });
        has_nad(admin, &there, |nad| {
            let metadata = &nad["metadata"];
            let labels =
                json!({ "team": "a", "site": "north", "app.kubernetes.io/name": "router" });
            ensure!(metadata["labels"] == labels);
            let mut annotations = own.clone();
            annotations["description"] = "Uplink".into();
            ensure!(metadata["annotations"] == annotations);
            Ok(())
        })
        .await?;

        // Labels of users stay when the network loses its labels and annotations.
        let user =
            json!({ "metadata": { "labels": { "user": "x" }, "annotations": { "user": "x" } } });
        admin.merge(NAD, &there, &user).await?;
        let fewer = json!({ "metadata": {
            "labels": { "team": null, "site": "south" }, "annotations": { "description": null },
        } });
        admin.merge(kind, &name, &fewer).await?;
        let nad = has_nad(admin, &there, |nad| {
            let metadata = &nad["metadata"];
            let labels =
                json!({ "site": "south", "app.kubernetes.io/name": "router", "user": "x" });
            ensure!(metadata["labels"] == labels);
            let mut annotations = own.clone();
            annotations["user"] = "x".into();
            ensure!(metadata["annotations"] == annotations);
            Ok(())
        })
        .await?;

        // A change that does not reach the NAD causes no write.
        let tool = json!({ "metadata": { "labels": { "app.kubernetes.io/instance": "other" } } });
        admin.merge(kind, &name, &tool).await?;
        stays(admin, &there, &nad).await?;

        // The operator restores a removed label.
        let removed = json!({ "metadata": { "labels": { "site": null } } });
        admin.merge(NAD, &there, &removed).await?;
        has_nad(admin, &there, |nad| {
            ensure!(nad["metadata"]["labels"]["site"] == "south");
            Ok(())
        })
        .await?;
        is_provisioned(admin, kind, &name).await?;
    }
    scene.was_allowed_everything()
}
