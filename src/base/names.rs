//! The names that Kubernetes accepts. Each function returns the reason if a text is invalid.

/// The longest DNS label in bytes, which is also the longest name of a Namespace.
pub(crate) const MAX_LABEL: usize = 63;
/// The longest DNS subdomain in bytes, which is also the longest name of an object.
pub(crate) const MAX_SUBDOMAIN: usize = 253;
/// The most bytes of all annotations. The API server has the same limit.
pub(crate) const MAX_ANNOTATIONS: usize = 256 * 1024;

const OMIT_PREFIX: NameError = "omit the prefix and the '/', because the operator adds them";

/// The reason why a name is invalid, as the end of a sentence.
pub(crate) type NameError = &'static str;

/// Checks a DNS-1123 label, such as the name of a Namespace.
pub(crate) fn check_dns_label(text: &str) -> Result<(), NameError> {
    if text.len() <= MAX_LABEL && is_dns_part(text) {
        Ok(())
    } else {
        Err(
            "must have 1 to 63 lower case letters, digits and '-', and begin and end with a letter or digit",
        )
    }
}

/// Returns a PCI address as Linux writes it, such as `0000:3b:00.0`. The text can be in upper case,
/// and can lack the domain, as in the output of `lspci`.
pub(crate) fn normalize_pci_address(text: &str) -> Option<String> {
    let mut parts = text.rsplit([':', '.']);
    let number = |part: &str, digits: std::ops::RangeInclusive<usize>| {
        let is_valid = digits.contains(&part.len()) && !part.starts_with('+');
        u32::from_str_radix(part, 16).ok().filter(|_| is_valid)
    };
    let function = number(parts.next()?, 1..=1)?;
    let device = number(parts.next()?, 2..=2)?;
    let bus = number(parts.next()?, 2..=2)?;
    let domain = parts.next().map_or(Some(0), |part| number(part, 4..=8))?;
    parts
        .next()
        .is_none()
        .then(|| format!("{domain:04x}:{bus:02x}:{device:02x}.{function:x}"))
}

/// Checks a DNS-1123 subdomain, such as the name of most objects. Kubernetes accepts parts with
/// more than 63 bytes.
pub(crate) fn check_dns_subdomain(text: &str) -> Result<(), NameError> {
    if text.len() <= MAX_SUBDOMAIN && text.split('.').all(is_dns_part) {
        Ok(())
    } else {
        Err(
            "must have 1 to 253 lower case letters, digits, '-' and '.', and begin and end with a letter or digit",
        )
    }
}

/// Checks a label key: an optional DNS subdomain and `/`, and a name.
pub(crate) fn check_label_key(key: &str) -> Result<(), NameError> {
    let (prefix, name) = match key.split_once('/') {
        Some((prefix, name)) => (Some(prefix), name),
        None => (None, key),
    };
    if name.contains('/') {
        Err("a label key must have at most one '/'")
    } else if prefix.is_some_and(|prefix| check_dns_subdomain(prefix).is_err()) {
        Err("the prefix of a label key must be a DNS name in lower case, such as example.com")
    } else if name.is_empty() {
        Err("the name of a label key must not be empty")
    } else if name.len() > MAX_LABEL {
        Err("the name of a label key may have at most 63 characters")
    } else if !is_word(name, b"-_.") {
        Err(
            "a label key must consist of letters, digits, '-', '_' and '.', and begin and end with a letter or digit",
        )
    } else {
        Ok(())
    }
}

/// Checks a label value, which may be empty.
pub(crate) fn check_label_value(value: &str) -> Result<(), NameError> {
    if value.is_empty() {
        Ok(())
    } else if value.len() > MAX_LABEL {
        Err("a label value may have at most 63 characters")
    } else if !is_word(value, b"-_.") {
        Err(
            "a label value must consist of letters, digits, '-', '_' and '.', and begin and end with a letter or digit",
        )
    } else {
        Ok(())
    }
}

/// Checks the name of a device plugin resource without the prefix.
pub(crate) fn check_resource_name(name: &str) -> Result<(), NameError> {
    if name.is_empty() {
        Err("must not be empty")
    } else if has_resource_prefix(name) {
        Err(OMIT_PREFIX)
    } else if name.len() > MAX_LABEL {
        Err("may have at most 63 characters")
    } else if !is_word(name, b"-_") {
        Err(
            "must consist of letters, digits, '-' and '_', and begin and end with a letter or digit",
        )
    } else {
        Ok(())
    }
}

/// Checks the resource that a network names. Unlike the resource of a policy, it can be empty and
/// contain dots.
pub(crate) fn check_network_resource_name(name: &str) -> Result<(), NameError> {
    if has_resource_prefix(name) {
        return Err(OMIT_PREFIX);
    }
    check_label_value(name).map_err(|_| {
        "a resource name must have at most 63 letters, digits, '-', '_' and '.', and begin and end with a letter or digit"
    })
}

/// Returns true for a name such as `openshift.io/fast`, which Nodes and pods have.
pub(crate) fn has_resource_prefix(name: &str) -> bool {
    name.split_once('/')
        .is_some_and(|(prefix, name)| !prefix.is_empty() && !name.is_empty())
}

fn is_dns_part(text: &str) -> bool {
    let alphanumeric = |byte: &u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    let bytes = text.as_bytes();
    bytes.first().is_some_and(alphanumeric)
        && bytes.last().is_some_and(alphanumeric)
        && bytes.iter().all(|byte| alphanumeric(byte) || *byte == b'-')
}

/// Returns true if a text begins and ends with a letter or digit, and otherwise contains only
/// letters, digits and `others`.
fn is_word(text: &str, others: &[u8]) -> bool {
    let bytes = text.as_bytes();
    bytes.first().is_some_and(u8::is_ascii_alphanumeric)
        && bytes.last().is_some_and(u8::is_ascii_alphanumeric)
        && bytes
            .iter()
            .all(|byte| byte.is_ascii_alphanumeric() || others.contains(byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(check: fn(&str) -> Result<(), NameError>, valid: &[&str], invalid: &[&str]) {
        for text in valid {
            assert_eq!(check(text), Ok(()), "{text:?}");
        }
        for text in invalid {
            assert!(check(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn dns_labels() {
        check(
            check_dns_label,
            &["a", "0", "a-b", "a--b", &"a".repeat(63)],
            &[
                "",
                "-a",
                "a-",
                "A",
                "a.b",
                "a_b",
                "a/b",
                "é",
                "a b",
                &"a".repeat(64),
            ],
        );
    }

    #[test]
    fn dns_subdomains() {
        check(
            check_dns_subdomain,
            &["a", "vlan.100", "a-b.c", &"a".repeat(253)],
            &[
                "",
                ".",
                "a.",
                ".a",
                "a..b",
                "a.-b",
                "A.b",
                "a/b",
                &"a".repeat(254),
            ],
        );
    }

    #[test]
    fn label_keys() {
        let longest = format!("{}/{}", vec!["a".repeat(62); 4].join("."), "b".repeat(63));
        check(
            check_label_key,
            &[
                "a",
                "9",
                "A_b.c-9",
                "example.com/Role",
                "node-role.kubernetes.io/control-plane",
                &longest,
            ],
            &[
                "",
                "/a",
                "a/",
                "a/b/c",
                "A.b/c",
                "a..b/c",
                "-a/b",
                "-a",
                "a-",
                ".a",
                "a b",
                "a=b",
                "a\nb",
                "é",
                "a\"b",
                &"b".repeat(64),
                &format!("{}/a", "a".repeat(254)),
            ],
        );
    }

    #[test]
    fn label_values() {
        check(
            check_label_value,
            &["", "a", "007", "true", "A_b.c-9", &"a".repeat(63)],
            &[
                "-",
                "x y",
                "-a",
                "a-",
                "a/b",
                "a=",
                "ä",
                " ",
                "\n",
                &"b".repeat(64),
            ],
        );
    }

    #[test]
    fn resource_names() {
        check(
            check_resource_name,
            &["a", "intelnics", "Nic_1-a", &"a".repeat(63)],
            &["", "a.b", "-a", "a_", "a/b", "ä", &"a".repeat(64)],
        );
    }
}
