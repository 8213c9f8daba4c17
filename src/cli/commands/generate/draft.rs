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
use crate::{
    api::annotations::{OWNER_ANNOTATION, RESOURCE_ANNOTATION},
    base::object::ObjectTexts as _,
    cli::{
        input::{
            cluster::Readable,
            files::{Document, input},
        },
        preview::{
            api_server::{Checker, resource_check::with_defaults, taken_names},
            state::ClusterState,
        },
    },
    rules::validate::network_devices::REPEATS_ADDRESSES,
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
                "without a cluster, the command assumes an Ethernet NIC of a physical node that \
                 no policy uses, and for DPDK no \
                 ConnectX NIC. It cannot see if objects with these names exist"
                    .to_owned(),
            );
        }
        if known.lacks_namespace {
            let namespace = request
                .network_namespace
                .as_ref()
                .unwrap_or(&known.user_namespace);
            warnings.push(format!(
                "the namespace {namespace} does not exist, so pods cannot use \
                the network until you create it"
            ));
        }
        let targets = Targets::find(request, &known, &mut warnings)?;
        warn_about_other_uses(&targets, &known, &mut warnings);
        let vfs = VfSettings::choose(request, &targets, &known, &mut warnings)?;
        let ipam = Ipam::choose(request, &targets, &known, &mut warnings)?;
        let text = manifest::write(request, &known, &targets, &vfs, ipam.as_ref())?;
        let text = format!("{}\n", text.trim_end());
        let objects = input::parse(&text)?;
        for object in &objects {
            check_replacement(request, &known, object, &mut warnings)?;
        }
        check(&objects, known, &mut warnings)?;
        Ok(Self {
            text,
            objects,
            warnings,
        })
    }
}

/// Fails if an object would change a stored one that the user has not named.
fn check_replacement(
    request: &NetworkRequest,
    known: &KnownCluster,
    object: &Value,
    warnings: &mut Vec<String>,
) -> Result<()> {
    let kind = object.kind();
    let name = object.name();
    let stored = match (kind, &known.nad) {
        ("NetworkAttachmentDefinition", Readable::Read(nad)) => nad.as_ref(),
        ("NetworkAttachmentDefinition", Readable::Unreadable(unreadable))
            if request.name.is_none() =>
        {
            bail!("--name is required, because the {kind} {name} can exist: {unreadable}")
        }
        _ => known.state.stored(object),
    };
    let content = |object: &Value| {
        let resource = object["metadata"]["annotations"][RESOURCE_ANNOTATION].clone();
        (with_defaults(object, stored)["spec"].take(), resource)
    };
    if stored.is_none_or(|stored| content(stored) == content(object)) {
        return Ok(());
    }
    if request.name.is_none() {
        bail!(
            "the {kind} {name} exists with other content. To add a network, choose a new --name. \
             To replace it, use --name {}",
            request.name()
        );
    }
    if stored.is_some_and(|it| it["metadata"]["annotations"][OWNER_ANNOTATION].is_string()) {
        warnings.push(format!(
            "the {kind} {name} belongs to a network of the operator, which would restore it. Delete that network first"
        ));
        return Ok(());
    }
    warnings.push(format!(
        "the {kind} {name} exists, and these objects change it. To keep it, choose another --name"
    ));
    Ok(())
}

/// Runs the checks of the command `check`.
fn check(objects: &[Value], known: KnownCluster, warnings: &mut Vec<String>) -> Result<()> {
    let documents: Vec<Document> = objects
        .iter()
        .map(|object| Document::new("-", object.clone()))
        .collect();
    let mut state = known.state;
    if !state.has_nodes {
        state = ClusterState::unknown(state.settings, &documents);
    }
    // `check_replacement` compares a generated definition with the stored one.
    if let Readable::Read(Some(nad)) = &known.nad
        && objects.iter().all(|it| it["kind"] != nad["kind"])
    {
        state = taken_names::expecting(state, &documents);
        state.insert(nad);
    }
    let has_several_policies = objects.len() > 2;
    for checked in Checker::new(state).check_all(&documents) {
        let errors: Vec<String> = checked
            .errors
            .iter()
            .map(|error| {
                let flag = FLAGS
                    .iter()
                    .find(|(field, _)| error.field.starts_with(field));
                let flag = flag.map_or_default(|(_, flag)| format!(" ({flag})"));
                format!("{}{flag}: {}", error.field, error.message)
            })
            .collect();
        if !errors.is_empty() {
            bail!(
                "the webhook would deny the {}: {}",
                checked.kind,
                errors.join("; ")
            );
        }
        for warning in checked.warnings {
            // `Ipam::choose` gives this warning together with the flags that avoid it.
            if warning == REPEATS_ADDRESSES {
                continue;
            }
            // Each policy has its own nodes, so keep equal warnings and name their objects.
            if has_several_policies {
                warnings.push(format!("{}: {warning}", checked.name));
            } else if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
    }
    Ok(())
}
