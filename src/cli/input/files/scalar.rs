//! Gives a scalar of YAML the type that kubectl gives it. The rules are those of YAML 1.1, as
//! `resolve.go` of go-yaml 2 implements them.

use anyhow::{Context, Result, bail, ensure};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Number, Value};

/// The tag `!!int` is short for this prefix and `int`.
const STANDARD_TAG: &str = "tag:yaml.org,2002:";

/// Returns the value of a scalar, or `None` if the value is its text. A plain scalar has no quotes
/// and is no block.
pub(super) fn resolve(text: &str, tag: Option<&str>, is_plain: bool) -> Result<Option<Value>> {
    let Some(tag) = tag else {
        return if is_plain { infer(text) } else { Ok(None) };
    };
    let name = tag.strip_prefix(STANDARD_TAG).unwrap_or_default();
    let fits: fn(&Value) -> bool = match name {
        "bool" => Value::is_boolean,
        "float" => Value::is_number,
        "int" => |it| it.is_i64() || it.is_u64(),
        "null" => Value::is_null,
        "binary" => {
            let bytes = STANDARD.decode(text.replace(['\r', '\n'], "")).ok();
            let bytes = bytes.context("a value with the tag !!binary must be base64")?;
            return Ok(Some(String::from_utf8_lossy(&bytes).into()));
        }
        _ => return Ok(None),
    };
    let value = infer(text)?.filter(fits);
    ensure!(value.is_some(), "the value does not fit its tag !!{name}");
    Ok(value)
}

/// Returns true for the key `<<`, which merges other maps into its own.
pub(super) fn is_merge_key(text: &str, tag: Option<&str>, is_plain: bool) -> bool {
    text == "<<"
        && tag.map_or(is_plain, |it| {
            it.strip_prefix(STANDARD_TAG) == Some("merge")
        })
}

fn infer(text: &str) -> Result<Option<Value>> {
    Ok(match text {
        "y" | "Y" | "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => {
            Some(true.into())
        }
        "n" | "N" | "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off" | "OFF" => {
            Some(false.into())
        }
        "" | "~" | "null" | "Null" | "NULL" => Some(Value::Null),
        ".nan" | ".NaN" | ".NAN" | ".inf" | ".Inf" | ".INF" | "+.inf" | "+.Inf" | "+.INF"
        | "-.inf" | "-.Inf" | "-.INF" => bail!("a number must be finite; for a text, add quotes"),
        _ if text.starts_with("._") => None,
        _ if text.starts_with(|it| matches!(it, '0'..='9' | '+' | '-' | '.')) => {
            let digits = text.replace('_', "");
            // A number that is too large, such as the hash 1234e567, is a text.
            let float = || Number::from_f64(digits.parse().ok()?);
            integer(&digits).or_else(float).map(Value::Number)
        }
        _ => None,
    })
}

/// Parses an integer as Go does, where a leading zero means an octal number.
fn integer(text: &str) -> Option<Number> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (radix, digits) = match unsigned.as_bytes() {
        [b'0', b'x' | b'X', ..] => (16, &unsigned[2..]),
        [b'0', b'o' | b'O', ..] => (8, &unsigned[2..]),
        [b'0', b'b' | b'B', ..] => (2, &unsigned[2..]),
        [b'0', ..] => (8, unsigned),
        _ => (10, unsigned),
    };
    if digits.starts_with('+') {
        return None;
    }
    let size = i128::from(u64::from_str_radix(digits, radix).ok()?);
    Number::from_i128(if text.starts_with('-') { -size } else { size })
}
