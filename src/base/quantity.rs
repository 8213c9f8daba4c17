//! Parses an amount of a resource, as Kubernetes writes it: `100m`, `2`, `200Mi` or `1e3`.

use crate::base::json_scan;

/// The decimal units from the smallest one, each 1000 times larger than the one before.
const DECIMAL_UNITS: [&str; 10] = ["n", "u", "m", "", "k", "M", "G", "T", "P", "E"];
/// The binary units, each 1024 times larger than the one before.
const BINARY_UNITS: [&str; 7] = ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];
/// The amount 1 in billionths.
const ONE: u128 = 1_000_000_000;

/// An amount of a resource.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ParsedQuantity {
    billionths: u128,
    notation: QuantityNotation,
}

#[derive(Clone, Copy, Debug)]
enum QuantityNotation {
    Decimal,
    Binary,
    Exponent,
}

impl ParsedQuantity {
    /// Returns `None` for an invalid, a negative or a huge amount. Rounds up to a billionth, as
    /// Kubernetes does.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let end = text.find(|character: char| !character.is_ascii_digit() && character != '.');
        let (number, unit) = text.split_at(end.unwrap_or(text.len()));
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let digits: u128 = [whole, fraction].concat().parse().ok()?;
        let power_in = |units: &[&str]| {
            let power = units.iter().position(|known| *known == unit)?;
            u32::try_from(power).ok()
        };
        let (notation, factor) = if let Some(power) = power_in(&DECIMAL_UNITS) {
            (QuantityNotation::Decimal, 1000_u128.pow(power))
        } else if let Some(power) = power_in(&BINARY_UNITS) {
            (QuantityNotation::Binary, 1024_u128.pow(power) * ONE)
        } else {
            let exponent = unit.strip_prefix(['e', 'E'])?.parse().ok()?;
            let power = ONE.ilog10().checked_add_signed(exponent)?;
            (QuantityNotation::Exponent, 10_u128.checked_pow(power)?)
        };
        let divisor = 10_u128.checked_pow(u32::try_from(fraction.len()).ok()?)?;
        Some(Self {
            billionths: digits.checked_mul(factor)?.div_ceil(divisor),
            notation,
        })
    }

    /// Parses the JSON text of a string or a number.
    pub(crate) fn from_json(json: &str) -> Option<Self> {
        Self::parse(json_scan::string(json).as_deref().unwrap_or(json))
    }

    /// Returns the amount in the smallest unit, so that amounts with different units can be
    /// compared.
    pub(crate) fn billionths(self) -> u128 {
        self.billionths
    }

    /// Returns the amount as a number of devices, or `None` for a fraction.
    pub(crate) fn count(self) -> Option<u64> {
        if !self.billionths.is_multiple_of(ONE) {
            return None;
        }
        u64::try_from(self.billionths / ONE).ok()
    }

    /// Returns the text that the API server stores. It has the largest unit that needs no fraction,
    /// such as `500m` for `0.5`. Returns `None` for an exponent such as `1e3`, which stays as it
    /// is.
    pub(crate) fn stored_text(self) -> Option<String> {
        let (mut amount, base, units) = match (self.notation, self.count()) {
            (QuantityNotation::Exponent, _) => return None,
            (_, Some(0)) => return Some("0".to_owned()),
            (QuantityNotation::Binary, Some(count @ 1024..)) => {
                (count.into(), 1024, &BINARY_UNITS[..])
            }
            _ => (self.billionths, 1000, &DECIMAL_UNITS[..]),
        };
        let mut power = 0;
        while amount.is_multiple_of(base) && power + 1 < units.len() {
            amount /= base;
            power += 1;
        }
        Some(format!("{amount}{}", units.get(power)?))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_quantity_has_a_count_and_a_stored_text() {
        for (text, count, stored) in [
            ("0", Some(0), Some("0")),
            ("0Mi", Some(0), Some("0")),
            ("0e3", Some(0), None),
            ("3", Some(3), Some("3")),
            ("0.5", None, Some("500m")),
            ("0.1n", None, Some("1n")),
            ("1000m", Some(1), Some("1")),
            ("1500m", None, Some("1500m")),
            ("2000", Some(2000), Some("2k")),
            ("2e3", Some(2000), None),
            ("20e-1", Some(2), None),
            ("0.5Ki", Some(512), Some("512")),
            ("1024Mi", Some(1 << 30), Some("1Gi")),
            ("1.5Gi", Some(3 << 29), Some("1536Mi")),
            ("1e20", None, None),
        ] {
            for json in [text.to_owned(), format!("{text:?}")] {
                let quantity = ParsedQuantity::from_json(&json).unwrap();
                assert_eq!(quantity.count(), count, "{json}");
                assert_eq!(quantity.stored_text().as_deref(), stored, "{json}");
            }
        }
    }

    #[test]
    fn other_texts_are_invalid() {
        for text in ["", "-1", "m", ".", "1.2.3", "1 Gi", "100mb", "1e999", "[]"] {
            assert!(ParsedQuantity::parse(text).is_none(), "{text}");
        }
    }

    proptest! {
        #[test]
        fn any_text_is_parsed_without_panic(text in r#""?[+-]?[0-9.]{0,45}[eEkKMGi]{0,3}[+-]?[0-9]{0,25}"?"#) {
            let _ = ParsedQuantity::from_json(&text).map(ParsedQuantity::stored_text);
        }

        #[test]
        fn the_stored_text_has_the_same_amount(text in r"[0-9]{1,6}(\.[0-9]{1,3})?(n|m||k|G|Ki|Gi)") {
            let given = ParsedQuantity::parse(&text).unwrap();
            let stored = ParsedQuantity::parse(&given.stored_text().unwrap()).unwrap();
            prop_assert_eq!(stored.billionths(), given.billionths());
        }
    }
}
