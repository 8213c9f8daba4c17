//! The names and fields on which the recipes for Flux depend. Flux is too large to build for each
//! change. `procedures::flux` tests the pause.

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::docs::pages::Page;
use crate::support::NAMESPACE;
use crate::support::helm::{RELEASE, everything, render};
use crate::support::manifests::{read_yaml, root};

/// Returns the object of a kind in the page about git.
fn recipe(kind: &str) -> Result<Value> {
    let blocks = Page::read("docs/operate/gitops.md")?.blocks()?;
    let line = format!("\nkind: {kind}\n");
    let block = blocks.iter().find(|block| block.text.contains(&line));
    let block = block.with_context(|| format!("the page has no {kind}"))?;
    Ok(serde_saphyr::from_str(&block.text)?)
}

#[test]
fn flux_prunes_nothing_that_helm_keeps() -> Result<()> {
    let mut objects = render(&everything())?.0;
    for file in ["deploy/namespace-and-crds.yaml", "deploy/install.yaml"] {
        objects.extend(read_yaml(&root().join(file))?);
    }
    let mut kept = Vec::new();
    for object in &objects {
        let metadata = &object["metadata"];
        let annotations = &metadata["annotations"];
        // Helm never deletes the CRDs of the folder `crds`.
        let is_kept = annotations["helm.sh/resource-policy"] == "keep"
            || object["spec"]["group"] == "sriovnetwork.openshift.io";
        let is_spared = annotations["kustomize.toolkit.fluxcd.io/prune"] == "disabled";
        ensure!(is_kept == is_spared, "{} {metadata}", object["kind"]);
        kept.extend(object["kind"].as_str().filter(|_| is_kept));
    }
    for kind in [
        "Namespace",
        "CustomResourceDefinition",
        "ValidatingAdmissionPolicyBinding",
    ] {
        ensure!(kept.contains(&kind), "no {kind} is kept");
    }
    Ok(())
}

#[test]
fn the_kustomization_does_not_wait_for_a_pool() -> Result<()> {
    let kustomization = recipe("Kustomization")?;
    let checks = kustomization["spec"]["healthCheckExprs"].as_array();
    let mut checks = checks.into_iter().flatten();
    let pool = checks.find(|check| check["kind"] == "SriovNetworkPoolConfig");
    ensure!(
        pool.is_some_and(|pool| pool["current"] == "true"),
        "{pool:?}"
    );
    Ok(())
}

#[test]
fn the_helm_release_has_the_names_of_the_pages_and_never_uninstalls() -> Result<()> {
    let release = recipe("HelmRelease")?;
    for (field, wanted) in [
        ("/spec/releaseName", RELEASE),
        ("/spec/targetNamespace", NAMESPACE),
        ("/spec/storageNamespace", NAMESPACE),
        ("/spec/install/strategy/name", "RetryOnFailure"),
        ("/spec/upgrade/crds", "CreateReplace"),
    ] {
        ensure!(
            release.pointer(field).is_some_and(|it| it == wanted),
            "{field}"
        );
    }
    render(&release["spec"]["values"])?;
    Ok(())
}
