//! The fields with which a pod names its `ResourceClaim`s. `k8s-openapi` lacks some of them.

use std::{collections::BTreeSet, fmt};

use serde::Deserialize;

use crate::base::names::check_dns_subdomain;

/// The most claims of one pod that are read. The API server has no limit.
pub(crate) const MAX_POD_CLAIMS: usize = 32;

/// An entry of `spec.resourceClaims` or `status.resourceClaimStatuses`, or
/// `status.extendedResourceClaimStatus`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct PodClaim {
    /// The name of the entry within the pod.
    name: Option<String>,
    resource_claim_name: Option<String>,
    resource_claim_template_name: Option<String>,
}

/// The object in the namespace of a pod that describes one of its claims.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ClaimSource {
    Claim(String),
    /// Kubernetes creates a claim from the template after it has stored the pod.
    Template(String),
}

/// The claims of a stored pod.
#[derive(Clone, Debug, Default)]
pub(crate) struct PodClaims {
    /// The claims that the pod names.
    pub(crate) named: Vec<ClaimSource>,
    /// The claim that Kubernetes has created from each template, or the template until then.
    pub(crate) generated: Vec<ClaimSource>,
    /// The claim that the scheduler has created for extended resources.
    pub(crate) extended: Option<ClaimSource>,
}

impl PodClaims {
    pub(super) fn new(
        spec: &[PodClaim],
        statuses: &[PodClaim],
        extended: Option<&PodClaim>,
    ) -> Self {
        let mut claims = Self {
            extended: extended.and_then(PodClaim::source),
            ..Self::default()
        };
        for entry in spec.iter().take(MAX_POD_CLAIMS) {
            if entry.claim_name().is_some() {
                claims.named.extend(entry.source());
            } else {
                let status = statuses.iter().find(|status| status.name == entry.name);
                claims.generated.extend(status.unwrap_or(entry).source());
            }
        }
        claims
    }

    /// Returns the claims of `spec.resourceClaims`.
    pub(crate) fn own(&self) -> Vec<ClaimSource> {
        [&*self.named, &self.generated].concat()
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &ClaimSource> {
        self.named
            .iter()
            .chain(&self.generated)
            .chain(&self.extended)
    }
}

impl PodClaim {
    /// Returns the object that the entry names. An invalid name is no object, and must not become a
    /// part of a path.
    pub(crate) fn source(&self) -> Option<ClaimSource> {
        let claim = self.claim_name().map(str::to_owned);
        let template = valid(self.resource_claim_template_name.as_deref()).map(str::to_owned);
        claim
            .map(ClaimSource::Claim)
            .or(template.map(ClaimSource::Template))
    }

    /// Returns the name of the `ResourceClaim`, unless the entry names a template.
    pub(crate) fn claim_name(&self) -> Option<&str> {
        valid(self.resource_claim_name.as_deref())
    }
}

/// Returns the names of the `ResourceClaim`s in these entries.
pub(crate) fn claim_names<'a>(entries: impl Iterator<Item = &'a PodClaim>) -> BTreeSet<&'a str> {
    entries.filter_map(PodClaim::claim_name).collect()
}

fn valid(name: Option<&str>) -> Option<&str> {
    name.filter(|name| check_dns_subdomain(name).is_ok())
}

impl ClaimSource {
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::Claim(_) => "ResourceClaim",
            Self::Template(_) => "ResourceClaimTemplate",
        }
    }

    pub(crate) fn name(&self) -> &str {
        let (Self::Claim(name) | Self::Template(name)) = self;
        name
    }
}

impl fmt::Display for ClaimSource {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.kind(), self.name())
    }
}
