//! Reads the two network annotations of a pod, and finds the resources and node labels that the
//! networks need.

use std::{borrow::Cow, collections::BTreeMap};

use super::{
    nad::{KnownNads, NadKey, NadLookup},
    patch::NoPatch,
    selection::{self, SelectedNetwork},
    selector::RequiredNodeLabels,
};
use crate::{
    api::annotations::{DEFAULT_NETWORK, NETWORKS},
    base::{
        field_error::{FieldError, annotation_path},
        text::ShortList,
    },
};

/// Ends the error about a missing default network without a namespace.
const MULTUS_NAMESPACE_HINT: &str = " (without a namespace, Multus searches the default network \
    only in the namespace that --multus-namespace sets)";

/// The most bytes of the resource names and node selectors of all attachments. Without a limit, a
/// small pod could cost much time.
const MAX_ATTACHED_BYTES: usize = 32 * 1024;

/// The networks that a pod selects.
#[derive(Debug)]
pub(super) struct SelectedNetworks {
    selected: Vec<SelectedNetwork>,
    default: Option<SelectedNetwork>,
}

/// The resources and node labels that all attachments of a pod need together.
#[derive(Debug, Default)]
pub(super) struct Attachments<'v> {
    /// The number of devices, by resource.
    pub(super) resources: BTreeMap<&'v str, u64>,
    /// The labels that the node must have.
    pub(super) node_labels: RequiredNodeLabels<'v>,
}

impl SelectedNetworks {
    /// Reads the annotations that `annotation` returns. Returns `None` if they select no network.
    pub(super) fn read<'p>(
        annotation: impl Fn(&str) -> Result<Option<Cow<'p, str>>, FieldError>,
        warnings: &mut Vec<String>,
    ) -> Result<Option<Self>, NoPatch> {
        let networks = annotation(NETWORKS)?.unwrap_or_default();
        let default = annotation(DEFAULT_NETWORK)?.unwrap_or_default();
        if networks.is_empty() && default.is_empty() {
            return Ok(None);
        }
        let mut errors = Vec::new();
        let selected = read_one(NETWORKS, &networks, &mut errors, warnings);
        let mut defaults = read_one(DEFAULT_NETWORK, &default, &mut errors, warnings).into_iter();
        let network = defaults.next();
        let more = defaults.len();
        if errors.is_empty() && !default.is_empty() && (network.is_none() || more > 0) {
            let named = usize::from(network.is_some()) + more;
            let detail = format!("selects {named} networks, but a pod has one default network");
            errors.push(FieldError::invalid(
                annotation_path(DEFAULT_NETWORK),
                &default,
                detail,
            ));
        }
        if !errors.is_empty() {
            return Err(NoPatch::Denied(errors));
        }
        let networks = Self {
            selected,
            default: network,
        };
        Ok((!networks.selected.is_empty() || networks.default.is_some()).then_some(networks))
    }

    /// Searches all networks. Networks without a namespace are in `namespace`. A default network
    /// without a namespace is in `multus_namespace`, because Multus searches only there.
    pub(super) fn attach<'v>(
        &self,
        namespace: &str,
        multus_namespace: &str,
        nads: KnownNads<'v>,
    ) -> Result<Attachments<'v>, NoPatch> {
        let mut lookup = NetworkSearch {
            nads,
            attachments: Attachments::default(),
            errors: Vec::new(),
            attached_bytes: 0,
            is_unknown: false,
        };
        for selected in &self.selected {
            let namespace = selected.namespace.as_deref().unwrap_or(namespace);
            lookup.attach(NETWORKS, namespace, &selected.name, "");
        }
        if let Some(default) = &self.default {
            let (namespace, hint) = match &default.namespace {
                Some(given) => (given.as_str(), ""),
                None => (multus_namespace, MULTUS_NAMESPACE_HINT),
            };
            lookup.attach(DEFAULT_NETWORK, namespace, &default.name, hint);
        }
        lookup.finish()
    }
}

/// Parses an annotation. Adds errors for invalid elements, and a warning for empty ones.
fn read_one(
    annotation: &str,
    text: &str,
    errors: &mut Vec<FieldError>,
    warnings: &mut Vec<String>,
) -> Vec<SelectedNetwork> {
    match selection::parse(annotation, text) {
        Ok(selections) => {
            if selections.blanks > 0 {
                warnings.push(format!(
                    "annotation {annotation}: the injector ignores empty elements between commas, but Multus does not"
                ));
            }
            selections.networks
        }
        Err(found) => {
            errors.extend(found);
            Vec::new()
        }
    }
}

/// The search for the networks of one pod.
struct NetworkSearch<'v> {
    nads: KnownNads<'v>,
    attachments: Attachments<'v>,
    errors: Vec<FieldError>,
    attached_bytes: usize,
    /// The watch has not shown one of the NADs.
    is_unknown: bool,
}

impl<'v> NetworkSearch<'v> {
    /// Adds an error only once, although a pod can select a network several times.
    fn add_error(&mut self, annotation: &str, name: &str, reason: String) {
        let error = FieldError::invalid(annotation_path(annotation), name, reason);
        if !self.errors.contains(&error) {
            self.errors.push(error);
        }
    }

    /// Adds the resources and node labels of a network. `hint` ends the error if the network does
    /// not exist.
    fn attach(&mut self, annotation: &str, namespace: &str, name: &str, hint: &str) {
        match self.nads.find(namespace, name) {
            NadLookup::Nad(nad) => {
                let texts = nad.resources().chain(nad.node_selector());
                self.attached_bytes += texts.map(str::len).sum::<usize>();
                if self.attached_bytes > MAX_ATTACHED_BYTES {
                    return;
                }
                for resource in nad.resources() {
                    *self.attachments.resources.entry(resource).or_default() += 1;
                }
                if let Some(selector) = nad.node_selector() {
                    let labels = &mut self.attachments.node_labels;
                    let reasons = ShortList::from_iter(labels.add(selector, &key(namespace, name)));
                    if !reasons.is_empty() {
                        self.add_error(annotation, name, reasons.join("; "));
                    }
                }
            }
            NadLookup::Unknown => self.is_unknown = true,
            NadLookup::Missing => {
                let reason = format!(
                    "network attachment definition {namespace}/{name} does not exist{hint}"
                );
                self.add_error(annotation, name, reason);
            }
        }
    }

    fn finish(self) -> Result<Attachments<'v>, NoPatch> {
        if self.attached_bytes > MAX_ATTACHED_BYTES {
            let detail = format!(
                "the resource names and node selectors of the networks must have at most \
                 {MAX_ATTACHED_BYTES} bytes together"
            );
            Err(FieldError::forbidden(annotation_path(NETWORKS), detail).into())
        } else if self.is_unknown {
            Err(NoPatch::UnknownNetwork)
        } else if self.errors.is_empty() {
            Ok(self.attachments)
        } else {
            Err(NoPatch::Denied(self.errors))
        }
    }
}

fn key(namespace: &str, name: &str) -> NadKey {
    NadKey {
        namespace: namespace.to_owned(),
        name: name.to_owned(),
    }
}
