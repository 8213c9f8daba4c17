//! Leaves out the devices that a pod gets from its `ResourceClaim`s.
//!
//! A warning names only objects that the pod names, because the creator of the pod may have no
//! permission to read a claim.

use std::slice;

use super::{patch::NoPatch, resources::MissingDevices, spec::PodSpecParts};
use crate::rules::{
    model::pod_claims::ClaimSource,
    node::dra::{ClaimGap, ClaimObjects},
};

/// The claims that a decision can use.
#[derive(Clone, Copy)]
pub(crate) enum KnownClaims<'a> {
    /// Claims do not count.
    Ignored,
    /// The caller reads the claims if the decision needs them.
    Unread,
    Read(&'a ClaimObjects),
}

/// The claims that a caller must read, before it asks for a decision with [`KnownClaims::Read`].
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct NeededClaims {
    pub(crate) namespace: String,
    pub(crate) sources: Vec<ClaimSource>,
}

impl KnownClaims<'_> {
    /// Subtracts the devices of the claims of a pod from the `needed` ones.
    pub(super) fn subtract(
        self,
        namespace: &str,
        spec: &PodSpecParts<'_>,
        needed: &mut MissingDevices<'_>,
        warnings: &mut Vec<String>,
    ) -> Result<(), NoPatch> {
        if needed.is_empty() || matches!(self, Self::Ignored) {
            return Ok(());
        }
        let sources = spec.claim_sources()?;
        if sources.is_empty() {
            return Ok(());
        }
        let Self::Read(objects) = self else {
            return Err(NoPatch::UnreadClaims(sources));
        };
        for source in &sources {
            if matches!(source, ClaimSource::Claim(_)) {
                let own = objects.devices(namespace, slice::from_ref(source));
                if needed.keys().any(|resource| own.can_serve(resource)) {
                    warnings.push(format!(
                        "Multus may not find the devices of {source}, because it follows only claims from templates; \
                         use resourceClaimTemplateName"
                    ));
                }
            }
        }
        let claimed = objects.devices(namespace, &sources);
        let is_clear = claimed.subtract_from(needed);
        if !is_clear {
            warnings.push(
                "the pod can get its VFs twice, because its claims fit several resources; \
                 compare the attribute k8s.cni.cncf.io/resourceName with == in each request"
                    .to_owned(),
            );
        }
        if !needed.is_empty() {
            warnings.extend(claimed.gaps.iter().map(|(source, gap)| {
                let reason = match gap {
                    ClaimGap::Missing => format!("{source} does not exist; create it first"),
                    ClaimGap::MissingClass => format!("a DeviceClass of {source} does not exist"),
                    ClaimGap::NotRead => format!("{source} or its DeviceClass could not be read"),
                };
                format!("the pod can get its VFs twice, because {reason}")
            }));
        }
        Ok(())
    }
}
