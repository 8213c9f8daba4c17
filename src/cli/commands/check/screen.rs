//! Chooses and words the rows of the text.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::Value;

use super::{node_states::NodeStatePreview, report::CheckReport};
use crate::{
    api::{annotations::RESOURCE_ANNOTATION, node_state::Interface},
    base::{object::ObjectTexts as _, text::non_empty},
    cli::{
        input::files::directory::IgnoredFile,
        output::{ColoredText, Report, Shortened},
        preview::api_server::CheckedObject,
    },
    rules::validate::NicClaim,
};

/// The most NICs of a policy that the default output shows.
const MAX_NICS: usize = 3;
/// The most nodes, and the most ignored files, that the default output shows.
const MAX_ITEMS: usize = 5;

#[derive(Serialize)]
struct CheckScreen<'a> {
    objects: Vec<ObjectLines<'a>>,
    nodes: Shortened<NodeLines<'a>>,
    /// The number of nodes of each kind, if the table does not show all nodes.
    node_counts: String,
    foreign_files: Shortened<&'a IgnoredFile>,
    unusable_files: Vec<&'a IgnoredFile>,
    warnings: &'a [String],
    denied: usize,
    is_offline: bool,
}

#[derive(Serialize)]
struct ObjectLines<'a> {
    object: &'a CheckedObject,
    verdict: ColoredText,
    errors: Vec<String>,
    /// The cells of the NICs of a policy.
    nics: Shortened<[String; 4]>,
    selects_no_nic: bool,
    /// The line about the NetworkAttachmentDefinition of a network.
    definition: Option<String>,
    /// The CNI configuration of a network.
    config: Vec<String>,
    /// The path and the value of each field that the injector adds to a pod.
    injected: Vec<(&'a Value, &'a Value)>,
}

#[derive(Serialize)]
struct NodeLines<'a> {
    name: &'a str,
    change: &'static str,
    /// The name, the number of VFs and the groups of each NIC.
    nics: Vec<[String; 3]>,
    problems: &'a [String],
    /// The reason why the node does not change now.
    hold: Option<&'a str>,
}

impl Report for CheckReport {
    fn template(_: bool) -> &'static str {
        include_str!("report.txt")
    }

    fn screen(&self, is_wide: bool) -> impl Serialize {
        let mut nodes: Vec<&NodeStatePreview> = self.node_states.iter().collect();
        nodes.sort_by_key(|node| {
            (
                node.changes != Some(true),
                node.problems.is_empty() && node.held.is_none(),
                node.changes.is_some(),
            )
        });
        let changed: BTreeSet<&str> = nodes
            .iter()
            .filter(|node| node.changes == Some(true))
            .map(|node| node.node.as_str())
            .collect();
        let nodes = Shortened::new(nodes, MAX_ITEMS, is_wide).map(node_lines);
        let (unusable_files, foreign_files): (Vec<_>, Vec<_>) =
            self.ignored_files.iter().partition(|file| file.unusable);
        CheckScreen {
            objects: self
                .objects
                .iter()
                .map(|object| object_lines(object, &changed, is_wide))
                .collect(),
            node_counts: if nodes.hidden > 0 {
                count_nodes(&self.node_states)
            } else {
                String::new()
            },
            nodes,
            foreign_files: Shortened::new(foreign_files, MAX_ITEMS, is_wide),
            unusable_files,
            warnings: &self.warnings,
            denied: self.objects.iter().filter(|it| !it.allowed).count(),
            is_offline: self.offline,
        }
    }
}

fn count_nodes(nodes: &[NodeStatePreview]) -> String {
    let count = |changes| nodes.iter().filter(|node| node.changes == changes).count();
    format!(
        "{} changed, {} new, {} unchanged, {} with problems",
        count(Some(true)),
        count(None),
        count(Some(false)),
        nodes
            .iter()
            .filter(|node| !node.problems.is_empty())
            .count()
    )
}

fn object_lines<'a>(
    object: &'a CheckedObject,
    changed_nodes: &BTreeSet<&str>,
    is_wide: bool,
) -> ObjectLines<'a> {
    let mut claims: Vec<&NicClaim> = object.claims.iter().flatten().collect();
    claims.sort_by_key(|claim| !changed_nodes.contains(claim.node.as_str()));
    ObjectLines {
        object,
        verdict: if object.allowed {
            ColoredText::good("ok")
        } else {
            ColoredText::bad("denied")
        },
        errors: object.errors.iter().map(ToString::to_string).collect(),
        nics: Shortened::new(claims, MAX_NICS, is_wide).map(claim_cells),
        selects_no_nic: object.claims.as_ref().is_some_and(Vec::is_empty),
        definition: object.nad.as_ref().map(definition_text),
        config: object
            .nad
            .iter()
            .flat_map(|nad| config_lines(nad, is_wide))
            .collect(),
        injected: object
            .patch
            .iter()
            .flatten()
            .map(|operation| (&operation["path"], &operation["value"]))
            .collect(),
    }
}

fn claim_cells(claim: &NicClaim) -> [String; 4] {
    let mut vfs = claim
        .vfs
        .iter()
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join(",");
    if !claim.named {
        vfs.push_str(" (unless a policy with a higher priority uses them)");
    }
    [
        claim.node.clone(),
        claim.interface.clone(),
        claim.pci_address.clone(),
        vfs,
    ]
}

fn definition_text(nad: &Value) -> String {
    let (namespace, name) = (nad.namespace(), nad.name());
    let resource = nad.annotation(RESOURCE_ANNOTATION).unwrap_or_default();
    format!("NetworkAttachmentDefinition {namespace}/{name}, resource {resource}")
}

/// Returns the CNI configuration. The default output joins its many short lines.
fn config_lines(nad: &Value, is_wide: bool) -> Vec<String> {
    let lines = nad["spec"]["config"].as_str().unwrap_or_default().lines();
    if is_wide {
        lines.map(str::to_owned).collect()
    } else {
        vec![lines.map(str::trim).collect::<Vec<_>>().join(" ")]
    }
}

fn node_lines(node: &NodeStatePreview) -> NodeLines<'_> {
    NodeLines {
        name: &node.node,
        change: match node.changes {
            Some(true) => "changes",
            Some(false) => "stays",
            None => "new",
        },
        nics: node
            .spec
            .interfaces
            .iter()
            .flatten()
            .map(nic_cells)
            .collect(),
        problems: &node.problems,
        hold: node.held.as_ref().map(|hold| hold.text.as_str()),
    }
}

fn nic_cells(nic: &Interface) -> [String; 3] {
    let groups: Vec<String> = nic
        .vf_groups
        .iter()
        .flatten()
        .map(|group| {
            let resource = group.resource_name.as_deref().unwrap_or_default();
            let range = group.vf_range.as_deref().unwrap_or_default();
            format!("{resource} {range}")
        })
        .collect();
    [
        non_empty(nic.name.as_ref())
            .unwrap_or(&nic.pci_address)
            .to_owned(),
        nic.num_vfs.unwrap_or_default().to_string(),
        groups.join(", "),
    ]
}
