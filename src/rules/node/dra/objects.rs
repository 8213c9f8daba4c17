//! Follows the claims of a pod to their classes, and counts the devices that they request for the
//! networks of the pod.
//!
//! This file follows `pkg/draclient/draclient.go` of Multus.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;

use super::{
    claim::{ClaimTemplate, DeviceClass, RequestOption, ResourceClaim},
    selector::DRIVER,
};
use crate::rules::model::pod_claims::ClaimSource;

/// The claims, templates and classes that somebody has read. An entry is `None` if the object does
/// not exist.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClaimObjects {
    /// By namespace and source.
    pub(crate) claims: BTreeMap<(String, ClaimSource), Option<ResourceClaim>>,
    pub(crate) classes: BTreeMap<String, Option<DeviceClass>>,
    /// True if the cluster does not serve `resource.k8s.io/v1`, which the driver needs.
    pub(crate) lacks_api: bool,
}

/// The reason why the devices of a claim are unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ClaimGap {
    Missing,
    MissingClass,
    /// The claim or one of its classes was not read.
    NotRead,
}

/// The devices that the claims of a pod request for its networks.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct ClaimedDevices {
    /// The number of devices by resource. `None` stands for any VF of the driver.
    counts: BTreeMap<Option<String>, u64>,
    /// True if a request can get VFs of several resources, but not of all.
    is_ambiguous: bool,
    pub(crate) gaps: BTreeSet<(ClaimSource, ClaimGap)>,
}

impl ClaimObjects {
    /// Adds an object of a file, if it is a claim, a template or a class. A malformed object stays
    /// unknown.
    pub(crate) fn insert(&mut self, object: &Value) {
        if object["apiVersion"] != "resource.k8s.io/v1" {
            return;
        }
        let text = |field: &str| object["metadata"][field].as_str();
        let name = text("name").unwrap_or_default().to_owned();
        let namespace = text("namespace").unwrap_or("default").to_owned();
        let (source, claim) = match object["kind"].as_str() {
            Some("ResourceClaim") => (ClaimSource::Claim(name), ResourceClaim::deserialize(object)),
            Some("ResourceClaimTemplate") => {
                let template = ClaimTemplate::deserialize(object);
                (ClaimSource::Template(name), template.map(|it| it.spec))
            }
            Some("DeviceClass") => {
                let class = DeviceClass::deserialize(object).ok();
                return self.classes.extend(class.map(|class| (name, Some(class))));
            }
            _ => return,
        };
        if let Ok(claim) = claim {
            self.claims.insert((namespace, source), Some(claim));
        }
    }

    /// Returns a claim, or the reason why it is unknown.
    pub(crate) fn claim(
        &self,
        namespace: &str,
        source: &ClaimSource,
    ) -> Result<&ResourceClaim, ClaimGap> {
        let read = self
            .claims
            .get(&(namespace.to_owned(), source.clone()))
            .ok_or(ClaimGap::NotRead)?;
        read.as_ref().ok_or(ClaimGap::Missing)
    }

    /// Returns true if a claim requests devices of the driver, or devices for Multus.
    pub(crate) fn requests_vfs(&self, claim: &ResourceClaim) -> bool {
        claim.options().any(|option| {
            let of_class = self.class(option).map(|class| &class.selected);
            let mut selected = of_class.into_iter().chain([&option.selected]);
            option.class == DRIVER || selected.any(|it| it.is_of_driver || it.resource.is_some())
        })
    }

    /// Returns the devices that the claims of one pod request. Each use of a template is another
    /// claim.
    pub(crate) fn devices(&self, namespace: &str, sources: &[ClaimSource]) -> ClaimedDevices {
        let mut devices = ClaimedDevices::default();
        if self.lacks_api {
            return devices;
        }
        let mut counted = BTreeSet::new();
        for source in sources {
            if matches!(source, ClaimSource::Claim(_)) {
                let is_first_use = counted.insert(source);
                if !is_first_use {
                    continue;
                }
            }
            let gap = match self.claim(namespace, source) {
                Ok(claim) => self.add_requests(claim, &mut devices),
                Err(gap) => Some(gap),
            };
            devices.gaps.extend(gap.map(|gap| (source.clone(), gap)));
        }
        devices
    }

    /// Adds the devices that a claim gets, whichever options the scheduler chooses.
    fn add_requests(
        &self,
        claim: &ResourceClaim,
        devices: &mut ClaimedDevices,
    ) -> Option<ClaimGap> {
        for request in &claim.requests {
            let mut resources = request.options.iter().map(|option| self.resource(option));
            if let Some(Some(resource)) = resources.next()
                && resources.all(|other| other == Some(resource))
            {
                let count = request.options.iter().map(|option| option.count).min();
                let sum = devices.counts.entry(resource.map(str::to_owned));
                let sum = sum.or_default();
                *sum = sum.saturating_add(count.unwrap_or_default());
            } else {
                let is_vf = |it| self.resource(it).is_some() || self.names_attribute(it);
                devices.is_ambiguous |= request.options.iter().any(is_vf);
            }
        }
        // The selectors of a request or the name of the driver's class can tell enough.
        let mut unclear = claim.options().filter(|it| self.resource(it).is_none());
        unclear.find_map(|option| match self.classes.get(&option.class) {
            None => Some(ClaimGap::NotRead),
            Some(None) => Some(ClaimGap::MissingClass),
            Some(Some(_)) => None,
        })
    }

    /// Returns the resource of the devices of an option, `Some(None)` for any VF, and `None` if the
    /// devices are not for Multus or if the resource is unclear.
    fn resource<'a>(&'a self, option: &'a RequestOption) -> Option<Option<&'a str>> {
        let class = self.class(option);
        let of_class = class.and_then(|class| {
            class
                .selected
                .resource
                .as_deref()
                .or(class.extended_resource.as_deref())
        });
        if let Some(resource) = option.selected.resource.as_deref().or(of_class) {
            return Some(Some(resource));
        }
        let is_vf = option.class == DRIVER
            || option.selected.is_of_driver
            || class.is_some_and(|class| class.selected.is_of_driver);
        let has_network = option.has_network || class.is_some_and(|class| class.has_network);
        (is_vf && !has_network && !self.names_attribute(option)).then_some(None)
    }

    fn names_attribute(&self, option: &RequestOption) -> bool {
        let of_class = self.class(option).map(|class| &class.selected);
        option.selected.names_attribute || of_class.is_some_and(|it| it.names_attribute)
    }

    fn class(&self, option: &RequestOption) -> Option<&DeviceClass> {
        self.classes.get(&option.class)?.as_ref()
    }
}

impl ClaimedDevices {
    /// Subtracts the claimed devices from the `needed` ones, and removes the resources that need no
    /// more.
    ///
    /// Returns false if some VFs without a resource were not subtracted, because they could be for
    /// several of the resources.
    pub(crate) fn subtract_from(&self, needed: &mut BTreeMap<&str, u64>) -> bool {
        let count = |resource| self.counts.get(&resource).copied().unwrap_or_default();
        needed.retain(|resource, needed| {
            *needed = needed.saturating_sub(count(Some((*resource).to_owned())));
            *needed > 0
        });
        let any = count(None);
        if any > 0 && needed.len() > 1 && any < needed.values().sum() {
            return false;
        }
        needed.retain(|_, needed| {
            *needed = needed.saturating_sub(any);
            *needed > 0
        });
        needed.is_empty() || !self.is_ambiguous
    }

    /// Returns true if the claims request a device that can be for this resource.
    pub(crate) fn can_serve(&self, resource: &str) -> bool {
        self.counts
            .iter()
            .any(|(own, count)| *count > 0 && own.as_deref().is_none_or(|own| own == resource))
    }
}
