//! Puts the objects together, and checks the text that the user gets.

use anyhow::{Result, bail};
use serde_json::Value;

use super::{
    addresses::Ipam,
    cluster::KnownCluster,
    manifest,
    request::NetworkRequest,
    targets::Targets,
    vfs::{VfSettings, warn_about_other_uses},
};
use crate::cli::snapshot::{
    checker::Checker,
    cluster_state::ClusterState,
    input::{self, Document},
};

/// The flag that sets each field.
const FLAGS: [(&str, &str); 6] = [
    ("metadata.name", "--name"),
    ("spec.resourceName", "--name"),
    ("spec.numVfs", "--vfs"),
    ("spec.mtu", "--mtu"),
    ("spec.nicSelector", "--nic"),
    ("spec.nodeSelector", "--node or --selector"),
];

/// Objects that admission allows.
#[derive(Debug)]
pub(super) struct Draft {
    pub(super) text: String,
    pub(super) objects: Vec<Value>,
    pub(super) warnings: Vec<String>,
}

impl Draft {
    /// Fails if the cluster cannot have the network.
    pub(super) fn new(request: &NetworkRequest, known: KnownCluster) -> Result<Self> {
        let mut warnings = Vec::new();
        if !known.state.has_nodes {
            warnings.push(
                "without a cluster, the command assumes an Ethernet NIC of a physical node that no policy uses, and for DPDK no \
                 ConnectX NIC"
                    .to_owned(),
            );
        }
        let targets = Targets::find(request, &known, &mut warnings)?;
        warn_about_other_uses(&targets, &known, &mut warnings);
        let vfs = VfSettings::choose(request, &targets, &mut warnings)?;
        let ipam = Ipam::choose(request, &targets, &known, &mut warnings);
        let text = manifest::write(request, &known, &targets, &vfs, ipam.as_ref())?;
        let text = format!("{}\n", text.trim_end());
        let objects = input::parse(&text)?;
        check(&objects, known.state, &mut warnings)?;
        Ok(Self {
            text,
            objects,
            warnings,
        })
    }
}

/// Runs the checks of the command `check`.
fn check(objects: &[Value], mut state: ClusterState, warnings: &mut Vec<String>) -> Result<()> {
    let documents = objects
        .iter()
        .map(|object| Document::new("-", object.clone()));
    let documents: Vec<Document> = documents.collect();
    if !state.has_nodes {
        state = ClusterState::unknown(state.settings, &documents);
    }
    for object in objects
        .iter()
        .filter(|object| state.stored(object).is_some())
    {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        warnings.push(format!(
            "the {} {} exists, and these objects change it. To keep it, choose another --name",
            text(&object["kind"]),
            text(&object["metadata"]["name"])
        ));
    }
    for checked in Checker::new(state).check_all(&documents) {
        let errors = checked.errors.iter().map(|error| {
            let flag = FLAGS
                .iter()
                .find(|(field, _)| error.field.starts_with(field));
            let flag = flag
                .map(|(_, flag)| format!(" ({flag})"))
                .unwrap_or_default();
            format!("{}{flag}: {}", error.field, error.message)
        });
        let errors: Vec<String> = errors.collect();
        if !errors.is_empty() {
            bail!(
                "the webhook would deny the {}: {}",
                checked.kind,
                errors.join("; ")
            );
        }
        for warning in checked.warnings {
            if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
    }
    Ok(())
}
