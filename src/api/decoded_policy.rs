//! A policy as the product decodes it. The released types cannot get a field, so they would drop a
//! new one. The CRD, the webhook, the controllers, the commands and the version of a policy all
//! come from [`PolicySpec`].

use std::ops::Deref;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de::Error};
use serde_json::Value;
use serde_with::skip_serializing_none;

use super::{SriovNetworkNodePolicySpec, condition::MatchedNodesStatus, resource::custom_resource};
use crate::base::field_error::{FieldError, decode_field, decode_spec};

custom_resource!(
    /// A policy with all fields of its CRD.
    pub(crate) DecodedPolicy as SriovNetworkNodePolicy,
    "sriovnetworknodepolicies",
    Option<PolicySpec>,
    MatchedNodesStatus
);

/// Settings of the virtual functions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, JsonSchema)]
pub(crate) struct PolicySpec {
    #[serde(flatten)]
    pub(crate) released: SriovNetworkNodePolicySpec,
    #[serde(flatten)]
    pub(crate) added: AddedPolicyFields,
}

// New fields go here. Each is an `Option`, so that a policy without the field keeps its version.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct AddedPolicyFields {}

impl DecodedPolicy {
    /// Decodes a whole object. The error names the field, also inside the spec.
    pub(crate) fn decode(object: &Value) -> Result<Self, FieldError> {
        decode_field("", object).map_err(|error| {
            let spec = object.get("spec").filter(|spec| !spec.is_null());
            let of_spec = spec.and_then(|spec| PolicySpec::decode(spec).err());
            of_spec.unwrap_or(error)
        })
    }
}

impl PolicySpec {
    /// Decodes each part on its own, because `flatten` would lose the path of a wrong field.
    pub(crate) fn decode(spec: &Value) -> Result<Self, FieldError> {
        Ok(Self {
            released: decode_spec(spec)?,
            added: decode_spec(spec)?,
        })
    }
}

impl<'de> Deserialize<'de> for PolicySpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::decode(&Value::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

impl Deref for PolicySpec {
    type Target = SriovNetworkNodePolicySpec;

    fn deref(&self) -> &SriovNetworkNodePolicySpec {
        &self.released
    }
}
