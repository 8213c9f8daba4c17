//! Takes the released types of a policy, which have none of the added fields.

use crate::{
    api::{DecodedPolicy, PolicySpec, SriovNetworkNodePolicy, SriovNetworkNodePolicySpec},
    base::field_error::FieldError,
    rules::{
        model::{Cluster, IgnoredObject, ParsedPolicy},
        rollout::stored::StoredPolicy,
    },
};

fn to_spec(released: SriovNetworkNodePolicySpec) -> PolicySpec {
    PolicySpec {
        released,
        ..PolicySpec::default()
    }
}

fn to_policy(policy: SriovNetworkNodePolicy) -> DecodedPolicy {
    DecodedPolicy {
        types: policy.types,
        metadata: policy.metadata,
        spec: policy.spec.map(to_spec),
        status: policy.status,
    }
}

#[doc(hidden)]
impl ParsedPolicy {
    pub fn new(policy: &SriovNetworkNodePolicy) -> Result<Self, FieldError> {
        Self::of(&to_policy(policy.clone()))
    }

    pub fn parse(name: &str, spec: &SriovNetworkNodePolicySpec) -> (Self, Vec<FieldError>) {
        Self::of_spec(name, &to_spec(spec.clone()))
    }
}

#[doc(hidden)]
impl Cluster {
    pub fn insert_policy(&mut self, policy: &SriovNetworkNodePolicy) -> Result<(), IgnoredObject> {
        self.add_policy(&to_policy(policy.clone()))
    }
}

impl From<SriovNetworkNodePolicy> for StoredPolicy {
    fn from(policy: SriovNetworkNodePolicy) -> Self {
        to_policy(policy).into()
    }
}
