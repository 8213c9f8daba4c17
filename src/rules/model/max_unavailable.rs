//! `maxUnavailable` of a pool. Admission and the drain controller use the same parser, so that an
//! allowed value always works.

use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use crate::base::field_error::FieldError;

/// The path of the field.
pub(crate) const FIELD: &str = "spec.maxUnavailable";
const ALLOWED_VALUES: &str = "must be a number from 0, or a percentage from 1% to 100%";

/// The number of nodes of a pool that may drain at the same time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MaxUnavailable {
    /// A number of nodes. With 0, no node drains.
    Nodes(usize),
    /// A percentage of the nodes, from 1 to 100.
    Percent(usize),
}

impl MaxUnavailable {
    pub(crate) fn parse(value: &IntOrString) -> Result<Self, FieldError> {
        let parsed = match value {
            IntOrString::Int(number) => usize::try_from(*number).ok().map(Self::Nodes),
            IntOrString::String(text) if text.parse::<u32>().is_ok() => {
                let detail = format!("{ALLOWED_VALUES}; write a number without quotes");
                return Err(FieldError::invalid(FIELD, value, detail));
            }
            IntOrString::String(text) => {
                let percent = text.strip_suffix('%').and_then(|text| text.parse().ok());
                percent
                    .filter(|percent| (1..=100).contains(percent))
                    .map(Self::Percent)
            }
        };
        parsed.ok_or_else(|| FieldError::invalid(FIELD, value, ALLOWED_VALUES))
    }

    /// Returns the number of nodes for a pool of `size` nodes. A percentage is rounded down, but
    /// allows at least one node, because the nodes of a small pool would never drain otherwise.
    pub(crate) fn node_count(self, size: usize) -> usize {
        match self {
            Self::Nodes(number) => number,
            Self::Percent(percent) => (size.saturating_mul(percent) / 100).max(1),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_percentages() {
        let text = |text: &str| IntOrString::String(text.into());
        for (value, size, expected) in [
            (IntOrString::Int(0), 10, Some(0)),
            (IntOrString::Int(1), 1, Some(1)),
            (IntOrString::Int(7), 3, Some(7)),
            (IntOrString::Int(-1), 10, None),
            (text("33%"), 10, Some(3)),
            (text("30%"), 1, Some(1)),
            (text("1%"), 0, Some(1)),
            (text("100%"), 5, Some(5)),
            (text("0%"), 10, None),
            (text("101%"), 10, None),
            (text("10000%"), 10, None),
            (text("3"), 10, None),
            (text("bla"), 10, None),
            (text("%"), 10, None),
            (text("-5%"), 10, None),
            (text("99999999999999999."), 10, None),
            (text(""), 10, None),
        ] {
            let nodes = MaxUnavailable::parse(&value)
                .ok()
                .map(|most| most.node_count(size));
            assert_eq!(nodes, expected, "{value:?} of {size}");
        }
    }
}
