//! Policies and supported NICs as admission and the controllers use them: parsed, with their errors.

use std::{collections::BTreeMap, sync::Arc};

use serde::Deserialize;

use super::matched_nodes::StoredStatus;
use crate::{
    api::SriovNetworkNodePolicy,
    base::field_error::FieldError,
    rules::model::{ParsedPolicy, supported_nics::NicIds},
};

/// A stored policy.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(from = "SriovNetworkNodePolicy")]
pub struct StoredPolicy {
    /// The policy, or why it cannot be parsed.
    pub parsed: Result<Arc<ParsedPolicy>, FieldError>,
    pub status: StoredStatus,
}

impl From<SriovNetworkNodePolicy> for StoredPolicy {
    fn from(policy: SriovNetworkNodePolicy) -> Self {
        Self {
            parsed: ParsedPolicy::new(&policy).map(Arc::new),
            status: StoredStatus::new(&policy.metadata, policy.status.as_ref()),
        }
    }
}

/// The part of a `ConfigMap` that is used.
#[derive(Deserialize)]
struct ConfigMapData {
    data: Option<BTreeMap<String, String>>,
}

/// The `ConfigMap` with the supported NICs.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "ConfigMapData")]
pub struct SupportedNics {
    pub ids: NicIds,
    /// The errors of the lines that are ignored.
    pub ignored: Vec<String>,
}

impl From<ConfigMapData> for SupportedNics {
    fn from(ConfigMapData { data }: ConfigMapData) -> Self {
        let (ids, ignored) = NicIds::parse(&data.unwrap_or_default());
        let ignored = ignored
            .into_iter()
            .map(|line| line.error.to_string())
            .collect();
        Self { ids, ignored }
    }
}
