//! The objects of an installation that can reach other users and programs.

use anyhow::{Result, ensure};
use serde_json::json;

use super::bundle;
use crate::offline::docs::pages::Page;
use crate::support::helm::{Objects, everything, render};
use crate::support::kinds::text;
use crate::support::manifests::{read_yaml, root};

const POLICY: &str = "ValidatingAdmissionPolicy";

/// Returns the objects of each way to install the operator.
fn installations() -> Result<Vec<Objects>> {
    let recommended = read_yaml(&root().join("deploy/chart/values-recommended.yaml"))?;
    let optional = json!({
        "restrictExternalIPs": true, "dra": { "enabled": true, "driverImage": "driver:1" },
    });
    Ok(vec![
        render(&json!({}))?,
        render(&recommended[0])?,
        render(&everything())?,
        render(&optional)?,
        Objects(read_yaml(&root().join("deploy/install.yaml"))?),
        // With OLM, users apply the admission policies of the chart beside the bundle.
        Objects([bundle::bundle()?.0, bundle::chart()?.0].concat()),
    ])
}

/// Each aggregated API server lists the kind of the parameters, whatever the policy matches. A
/// server without that permission, such as that of Calico, stops being ready.
#[test]
fn no_admission_policy_has_parameters() -> Result<()> {
    for objects in installations()? {
        ensure!(objects.of(POLICY).count() > 0);
        for object in &objects.0 {
            let name = text(object, "/metadata/name");
            for field in ["paramKind", "paramRef"] {
                ensure!(object["spec"][field].is_null(), "{name} has a {field}");
            }
        }
    }
    Ok(())
}

#[test]
#[ignore = "slow: make test-all"]
fn the_manual_has_each_admission_policy_and_webhook_entry() -> Result<()> {
    let page = Page::read("docs/reference/footprint.md")?.text;
    let installations = installations()?;
    let policies = installations.iter().flat_map(|it| it.of(POLICY));
    let deployed = read_yaml(&root().join("tests/data/golden/kubernetes-in-process.yaml"))?;
    let entries = deployed.iter().filter_map(|it| it["webhooks"].as_array());
    for named in policies.map(|it| &it["metadata"]).chain(entries.flatten()) {
        let name = text(named, "/name").trim_end_matches(".sriovnetwork.openshift.io");
        ensure!(page.contains(&format!("`{name}`")), "the page lacks {name}");
    }
    Ok(())
}
