//! Policies as admission and the controllers use them: parsed, or with their errors.

use std::sync::Arc;

use serde::Deserialize;

use super::StoredStatus;
use crate::{
    api::SriovNetworkNodePolicy, base::field_error::FieldError, rules::model::ParsedPolicy,
};

/// A stored policy.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(from = "SriovNetworkNodePolicy")]
pub(crate) struct StoredPolicy {
    /// The policy, or why it cannot be parsed.
    pub parsed: Result<Arc<ParsedPolicy>, FieldError>,
    pub status: StoredStatus,
    /// The warnings about annotations that are invalid or have no effect. Only a cache sets them.
    pub warnings: Vec<String>,
}

impl From<SriovNetworkNodePolicy> for StoredPolicy {
    fn from(policy: SriovNetworkNodePolicy) -> Self {
        Self {
            parsed: ParsedPolicy::new(&policy).map(Arc::new),
            status: StoredStatus::new(&policy.metadata, policy.status.as_ref()),
            warnings: Vec::new(),
        }
    }
}
