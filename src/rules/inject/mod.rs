//! Injects network resources into pods, as pure functions: a pod and a view of the cluster go in,
//! and a patch comes out.
//!
//! [`decide`] reads which networks the pod attaches to, counts the devices that they need, and
//! creates the patch that requests the devices. The caller passes the NetworkAttachmentDefinitions
//! (NADs) and the ConfigMap `nri-control-switches`. If the watch of the NADs may lag behind, the
//! caller lists them and calls [`decide`] again:
//!
//! ```text
//! decide(pod, KnownNads::watched(..)) ── UnknownNetwork ──> list the NADs ──> decide(pod, KnownNads::listed(..))
//! ```
//!
//! The webhook and `check` call `decide_with_claims`, which asks for the `ResourceClaim`s of a pod
//! in the same way.

mod claims;
mod condition;
pub(crate) mod container_choice;
mod control_switches;
mod json_object;
mod nad;
mod networks;
mod patch;
mod pod;
mod podnetinfo;
mod resources;
pub(crate) mod selection;
mod selector;
mod spec;
#[cfg(test)]
mod tests;
mod vf_networks;

use std::{borrow::Cow, collections::BTreeMap};

use crate::base::{
    field_error::{FieldError, annotation_path},
    json_scan::string,
    text::{ShortList, limit_warnings, quote},
};

pub(crate) use self::claims::{KnownClaims, NeededClaims};
pub use self::{
    condition::match_condition,
    control_switches::{CONFIG_KEY, ControlSwitches, LoadedControlSwitches},
    nad::{KnownNads, Nad, Nads},
    pod::PodReview,
    vf_networks::VfNetworks,
};
use self::{
    container_choice::{RunningContainer, suggested_container},
    json_object::JsonObject,
    networks::{Attachments, SelectedNetworks},
    patch::{NoPatch, Patch, PodPart},
    podnetinfo::VolumeContent,
    resources::MissingDevices,
    spec::{ContainerIndex, ContainerParts, PodSpecParts},
};
use crate::api::annotations::{INJECTED_RESOURCES, RESOURCES_CONTAINER};

/// The number of containers that an error lists.
const LISTED_CONTAINERS: usize = 10;
/// The container runtime calls no CNI plugin for a pod in the network of its node.
const HOST_NETWORK_WARNING: &str = "spec.hostNetwork: the pod reserves the devices of its networks, \
    but gets no interface from them; remove hostNetwork or the network annotation";

/// The decision about a pod. The warnings are within the limits of the API server.
#[derive(Debug, PartialEq, Eq)]
pub enum Injection {
    /// The pod is allowed without changes.
    Unchanged { warnings: Vec<String> },
    /// The pod is allowed with changes.
    Patched {
        /// The text of a JSON patch that applies to the pod.
        patch: Vec<u8>,
        warnings: Vec<String>,
    },
    /// The pod is denied.
    Denied {
        errors: Vec<FieldError>,
        warnings: Vec<String>,
    },
    /// The watch has not shown a network of the pod yet. List the NADs, and call [`decide`] again
    /// with [`KnownNads::listed`].
    UnknownNetwork,
    /// The patch could not be written, which is a bug.
    Bug(String),
}

/// For a caller that has passed the claims or ignores them, so that no claim can be needed.
impl From<NeededClaims> for Injection {
    fn from(_: NeededClaims) -> Self {
        Self::Bug("the decision needs claims that were not read".to_owned())
    }
}

/// Decides about a new pod. Multus searches a default network without a namespace in
/// `multus_namespace`.
///
/// The decision depends only on the arguments, and a patched pod needs no second patch. The claims
/// of the pod do not count.
pub fn decide(
    pod: &PodReview<'_>,
    nads: KnownNads<'_>,
    control_switches: &ControlSwitches,
    multus_namespace: &str,
) -> Injection {
    decide_with_claims(
        pod,
        nads,
        KnownClaims::Ignored,
        control_switches,
        multus_namespace,
    )
    .unwrap_or_else(Injection::from)
}

/// Decides like [`decide`], and adds no device that a claim of the pod requests. Fails only with
/// [`KnownClaims::Unread`].
pub(crate) fn decide_with_claims(
    pod: &PodReview<'_>,
    nads: KnownNads<'_>,
    claims: KnownClaims<'_>,
    control_switches: &ControlSwitches,
    multus_namespace: &str,
) -> Result<Injection, NeededClaims> {
    let mut warnings = Vec::new();
    let result = inject(
        pod,
        nads,
        claims,
        control_switches,
        multus_namespace,
        &mut warnings,
    );
    let warnings = limit_warnings(warnings);
    Ok(match result {
        Ok(None) => Injection::Unchanged { warnings },
        Ok(Some(patch)) => Injection::Patched { patch, warnings },
        Err(NoPatch::Denied(errors)) => Injection::Denied { errors, warnings },
        Err(NoPatch::UnknownNetwork) => Injection::UnknownNetwork,
        Err(NoPatch::Bug(message)) => Injection::Bug(message),
        Err(NoPatch::UnreadClaims(sources)) => {
            let namespace = pod.namespace.to_string();
            return Err(NeededClaims { namespace, sources });
        }
    })
}

/// Returns the devices that the networks of a pod need, and that the pod neither requests nor
/// claims, by resource. Returns `None` if a network is unknown.
pub(crate) fn find_unrequested(
    pod: &PodReview<'_>,
    nads: KnownNads<'_>,
    claims: KnownClaims<'_>,
    multus_namespace: &str,
    warnings: &mut Vec<String>,
) -> Result<Option<BTreeMap<String, u64>>, Vec<FieldError>> {
    let mut find = || -> Result<BTreeMap<String, u64>, NoPatch> {
        let Some(networks) = SelectedNetworks::read(|key| pod.annotation(key), warnings)? else {
            return Ok(BTreeMap::new());
        };
        let attachments = networks.attach(&pod.namespace, multus_namespace, nads)?;
        // A patch of a workload can lack its containers.
        let Some(spec) = pod.spec()?.filter(|spec| spec.first_container().is_some()) else {
            return Ok(BTreeMap::new());
        };
        let mut missing = resources::missing(&spec, &attachments.resources)?;
        claims.subtract(&pod.namespace, &spec, &mut missing, &mut Vec::new())?;
        Ok(missing
            .into_iter()
            .map(|(resource, count)| (resource.to_owned(), count))
            .collect())
    };
    match find() {
        Err(NoPatch::Denied(errors)) => Err(errors),
        found => Ok(found.ok()),
    }
}

/// Returns the text of the patch, if the pod needs one.
fn inject(
    pod: &PodReview<'_>,
    nads: KnownNads<'_>,
    claims: KnownClaims<'_>,
    control_switches: &ControlSwitches,
    multus_namespace: &str,
    warnings: &mut Vec<String>,
) -> Result<Option<Vec<u8>>, NoPatch> {
    // The user-defined injections come first, because they can change the networks of the pod.
    let injected = injected_annotations(pod, control_switches);
    let annotation = |key: &str| match injected.get(key) {
        Some(value) => Ok(Some(Cow::Borrowed(*value))),
        None => pod.annotation(key),
    };
    let attachments = match SelectedNetworks::read(annotation, warnings)? {
        Some(networks) => networks.attach(&pod.namespace, multus_namespace, nads)?,
        None => Attachments::default(),
    };

    let mut annotations = BTreeMap::new();
    for (&key, &value) in &injected {
        if pod.annotation(key)?.as_deref() != Some(value) {
            annotations.insert(key, value.to_owned());
        }
    }
    let mut patch = Patch::default();
    let needs_spec = !attachments.resources.is_empty() || !attachments.node_labels.is_empty();
    let spec = if needs_spec { pod.spec()? } else { None };
    if let Some(spec) = &spec {
        let subtract_claims = |needed: &mut MissingDevices<'_>, warnings: &mut Vec<String>| {
            claims.subtract(&pod.namespace, spec, needed, warnings)
        };
        if let Some(record) = inject_resources(
            spec,
            &attachments,
            control_switches,
            annotation,
            subtract_claims,
            &mut patch,
            warnings,
        )? {
            annotations.insert(INJECTED_RESOURCES, record);
        }
        if !attachments.resources.is_empty() {
            if spec.has_host_network {
                warnings.push(HOST_NETWORK_WARNING.to_owned());
            }
            let own = pod.annotations.as_ref();
            let shown = VolumeContent {
                labels: !pod.labels.is_empty(),
                annotations: own.is_some_and(|own| !own.is_empty()) || !annotations.is_empty(),
                hugepages: control_switches.hugepages,
            };
            podnetinfo::inject(spec, shown, &mut patch)?;
        }
        if !attachments.node_labels.is_empty() {
            warnings.extend(attachments.node_labels.inject(spec, &mut patch));
        }
    }
    add_annotations(pod, annotations, &mut patch);
    if patch.is_empty() {
        return Ok(None);
    }
    Ok(Some(patch.text(pod)?))
}

/// Returns the annotations that the labels of the pod request. The last injection of a key counts.
fn injected_annotations<'s>(
    pod: &PodReview<'_>,
    control_switches: &'s ControlSwitches,
) -> BTreeMap<&'s str, &'s str> {
    let mut injected = BTreeMap::new();
    for (label, annotations) in &control_switches.injections {
        let value = pod.labels.get(label).and_then(string);
        if value.is_some_and(|value| value.eq_ignore_ascii_case("true")) {
            let annotations = annotations.iter();
            injected.extend(annotations.map(|(key, value)| (key.as_str(), value.as_str())));
        }
    }
    injected
}

/// Adds the devices that the attachments need to one container. Returns the new record of added
/// devices, if there is one.
fn inject_resources<'p>(
    spec: &PodSpecParts<'_>,
    attachments: &Attachments<'_>,
    control_switches: &ControlSwitches,
    annotation: impl Fn(&str) -> Result<Option<Cow<'p, str>>, FieldError>,
    subtract_claims: impl FnOnce(&mut MissingDevices<'_>, &mut Vec<String>) -> Result<(), NoPatch>,
    patch: &mut Patch,
    warnings: &mut Vec<String>,
) -> Result<Option<String>, NoPatch> {
    if attachments.resources.is_empty() {
        return Ok(None);
    }
    let name = annotation(RESOURCES_CONTAINER)?;
    let Some((index, container)) = container_for_devices(spec, name.as_deref())? else {
        return Ok(None);
    };
    let (additions, record) = if control_switches.honor_existing {
        let record = annotation(INJECTED_RESOURCES)?;
        let mut needed = attachments.resources.clone();
        subtract_claims(&mut needed, warnings)?;
        resources::missing_in_record(record.as_deref(), &needed)?
    } else {
        let mut additions = resources::missing(spec, &attachments.resources)?;
        subtract_claims(&mut additions, warnings)?;
        (additions, None)
    };
    resources::add(&additions, index, container, patch)?;
    if !additions.is_empty() && name.is_none_or(|name| name.is_empty()) {
        let annotation = |key: &str| Some(annotation(key).ok()??.into_owned());
        warnings.extend(choice_warning(spec, annotation));
    }
    Ok(record)
}

/// Returns a warning if the pod suggests another container than the first one. The choice stays,
/// because running workloads rely on it.
fn choice_warning(
    spec: &PodSpecParts<'_>,
    annotation: impl Fn(&str) -> Option<String>,
) -> Option<String> {
    // Most pods have one container, and need no list.
    spec.running().nth(1)?;
    let containers = spec.running().map(|(_, container)| {
        let resources = container.resources.iter();
        let amounts = resources
            .flat_map(|it| [&it.requests, &it.limits])
            .flatten();
        let names = amounts.flat_map(JsonObject::iter).map(|(name, _)| name);
        RunningContainer::new(&container.name, names)
    });
    let containers: Vec<RunningContainer<'_>> = containers.collect();
    let (other, reason) = suggested_container(&containers, annotation)?;
    Some(format!(
        "the first container {} gets the VFs, but {} {reason}; to choose one, name it in the \
         annotation {RESOURCES_CONTAINER}",
        quote(&spec.first_container()?.1.name),
        quote(other)
    ))
}

/// Returns the container with this name, or the first container if no name is given. Returns `None`
/// for a pod without containers, which the API server denies.
fn container_for_devices<'s, 'a>(
    spec: &'s PodSpecParts<'a>,
    name: Option<&str>,
) -> Result<Option<(ContainerIndex, &'s ContainerParts<'a>)>, FieldError> {
    let first = spec.first_container();
    let Some(name) = name.filter(|name| !name.is_empty() && first.is_some()) else {
        return Ok(first);
    };
    let mut running = spec.running();
    if let Some(chosen) = running.find(|(_, container)| container.name == name) {
        return Ok(Some(chosen));
    }
    let mut names = ShortList::new(LISTED_CONTAINERS);
    for (_, container) in spec.running() {
        names.add(|| quote(&container.name));
    }
    let detail = format!(
        "must be one of the containers and sidecars of the pod: {}",
        names.join(", ")
    );
    Err(FieldError::invalid(
        annotation_path(RESOURCES_CONTAINER),
        name,
        detail,
    ))
}

fn add_annotations(pod: &PodReview<'_>, annotations: BTreeMap<&str, String>, patch: &mut Patch) {
    if pod.annotations.is_some() {
        for (key, value) in annotations {
            patch.add_member(PodPart::Annotations, key, &value);
        }
    } else if !annotations.is_empty() {
        patch.create(PodPart::Annotations, &annotations);
    }
}
