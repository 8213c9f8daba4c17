//! An amount of a resource in the setting, as the user wrote it.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::quantity::ParsedQuantity;

/// An amount of a resource. YAML users write whole numbers without quotes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged, expecting = "must be a quantity such as 100m, 2 or 200Mi")]
pub(super) enum Quantity {
    Number(serde_json::Number),
    Text(String),
}

impl fmt::Display for Quantity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Text(text) => text.fmt(f),
        }
    }
}

impl Quantity {
    /// Returns the amount in billionths, or `None` if it is invalid.
    pub(super) fn value(&self) -> Option<u128> {
        ParsedQuantity::parse(&self.to_string()).map(ParsedQuantity::billionths)
    }
}
