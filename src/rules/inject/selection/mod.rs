//! Parses the annotations that select the networks of a pod, in both formats of Multus.
//!
//! A text that contains `[`, `{` or `"` is a JSON array of objects. Any other text is a list of
//! `[namespace/]name[@interface]`.

use std::{borrow::Cow, net::IpAddr};

use super::json_object::JsonObject;
use crate::base::{
    field_error::{FieldError, annotation_path},
    json_scan::{self, Scanner},
    names::{MAX_ANNOTATIONS, NameError, check_dns_label, check_dns_subdomain},
    text::{json_error, quote},
};

/// The most networks of a pod.
const MAX_NETWORKS: usize = 256;

/// A selected network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SelectedNetwork {
    /// The namespace of the NAD, if the element contains one.
    pub namespace: Option<String>,
    /// The name of the NAD.
    pub name: String,
    /// The name of the interface in the pod, if the element contains one.
    pub(crate) interface: Option<String>,
}

/// The networks that an annotation selects.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Selections {
    /// The networks in their order. A pod can attach to the same network several times.
    pub networks: Vec<SelectedNetwork>,
    /// The number of empty elements between commas. The injector ignores them, but Multus does not.
    pub(crate) blanks: usize,
}

/// Parses the text of one of the two annotations.
///
/// # Errors
/// One error for each invalid element.
pub fn parse(annotation: &str, text: &str) -> Result<Selections, Vec<FieldError>> {
    if text.len() > MAX_ANNOTATIONS {
        return Err(vec![FieldError::too_long(
            annotation_path(annotation),
            MAX_ANNOTATIONS,
        )]);
    }
    let invalid =
        |value: &str, detail| FieldError::invalid(annotation_path(annotation), value, detail);
    let is_json = text.contains(['[', '{', '"']);
    let elements = if is_json {
        json_scan::elements(text).map_err(|error| {
            let error = json_error(&error);
            vec![invalid(
                text,
                format!("the text is not a JSON array of networks: {error}"),
            )]
        })?
    } else if text.is_empty() {
        Vec::new()
    } else {
        text.split(',').take(MAX_NETWORKS + 1).collect()
    };
    if elements.len() > MAX_NETWORKS {
        return Err(vec![invalid(
            text,
            format!("must select at most {MAX_NETWORKS} networks"),
        )]);
    }
    let parse_element = if is_json { json_element } else { text_element };
    let mut selections = Selections::default();
    let mut errors = Vec::new();
    for (number, element) in (1..).zip(elements.into_iter().map(str::trim)) {
        if element.is_empty() {
            selections.blanks += 1;
            continue;
        }
        match parse_element(element) {
            Ok(selected) => selections.networks.push(selected),
            Err(reason) => errors.push(invalid(element, format!("element {number}: {reason}"))),
        }
    }
    if errors.is_empty() {
        Ok(selections)
    } else {
        Err(errors)
    }
}

/// Parses `[namespace/]name[@interface]`.
fn text_element(element: &str) -> Result<SelectedNetwork, String> {
    let (namespace, rest) = element.split_once('/').unwrap_or(("", element));
    let (name, interface) = rest.split_once('@').unwrap_or((rest, ""));
    for repeated in ['/', '@'] {
        if element.matches(repeated).nth(1).is_some() {
            return Err(format!(
                "more than one '{repeated}'; the format is [namespace/]name[@interface]"
            ));
        }
    }
    check_interface(interface)?;
    check_name("namespace", namespace, check_dns_label)?;
    // Multus accepts dots only in the JSON format.
    check_name("name", name, check_dns_label)?;
    selected(namespace, name, interface)
}

/// Parses an object of the JSON format. As in Go, field names match in any letter case, null means
/// absent, and the last of two equal fields counts. The fields of Multus must have the right type,
/// because Multus would not start the pod otherwise.
fn json_element(element: &str) -> Result<SelectedNetwork, String> {
    const ADDRESSES: &str = "a list of IP addresses, with or without prefix length";
    const PORTS: &str = "a list of {hostPort, containerPort, protocol, hostIP}";
    const BANDWIDTH: &str =
        "an object of whole numbers {ingressRate, ingressBurst, egressRate, egressBurst}";
    let fields = JsonObject::read(&mut Scanner::new(element))
        .flatten()
        .ok_or("not a JSON object")?;
    let mut name = Cow::Borrowed("");
    let mut namespace = Cow::Borrowed("");
    let mut interface = Cow::Borrowed("");
    for (key, value) in fields.iter().filter(|(_, value)| *value != "null") {
        match key.to_ascii_lowercase().as_str() {
            "name" => name = string("name", value)?,
            "namespace" => namespace = string("namespace", value)?,
            "interface" => {
                interface = string("interface", value)?;
                check_interface(&interface)?;
            }
            "interfacerequest" => check_interface(&string("interfaceRequest", value)?)?,
            "mac" => check("mac", value, "a MAC address", |mac| {
                is_string(mac, |mac| mac.is_empty() || is_mac(mac))
            })?,
            "infiniband-guid" => check("infiniband-guid", value, "a GUID of 8 octets", |guid| {
                is_string(guid, |guid| guid.is_empty() || octets(guid) == Some(8))
            })?,
            "ips" => check("ips", value, ADDRESSES, |ips| {
                is_list(ips, |ip| is_string(ip, is_address))
            })?,
            "default-route" => check("default-route", value, "a list of IP addresses", |ips| {
                is_list(ips, |ip| is_string(ip, is_ip))
            })?,
            "deviceid" => string("deviceID", value).map(drop)?,
            "portmappings" => check("portMappings", value, PORTS, |ports| {
                is_list(ports, |port| port == "null" || has_right_types(port))
            })?,
            "bandwidth" => check("bandwidth", value, BANDWIDTH, has_right_types)?,
            "cni-args" => check("cni-args", value, "an object", |args| args.starts_with('{'))?,
            _ => {}
        }
    }
    selected(&namespace, &name, &interface)
}

fn is_string(json: &str, is_valid: impl FnOnce(&str) -> bool) -> bool {
    json_scan::string(json).is_some_and(|text| is_valid(&text))
}

fn is_list(json: &str, is_valid: impl Fn(&str) -> bool) -> bool {
    json_scan::elements(json).is_ok_and(|elements| elements.into_iter().all(is_valid))
}

/// Returns true if the members of a port mapping or of `bandwidth` have the types that Multus
/// expects.
fn has_right_types(json: &str) -> bool {
    let Some(members) = JsonObject::read(&mut Scanner::new(json)).flatten() else {
        return false;
    };
    let mut members = members.iter().filter(|(_, value)| *value != "null");
    members.all(|(name, value)| match name.to_ascii_lowercase().as_str() {
        "hostport" | "containerport" | "ingressrate" | "ingressburst" | "egressrate"
        | "egressburst" => value.parse::<i64>().is_ok(),
        "protocol" | "hostip" => value.starts_with('"'),
        _ => true,
    })
}

fn selected(namespace: &str, name: &str, interface: &str) -> Result<SelectedNetwork, String> {
    if name.is_empty() {
        return Err("the name is missing".to_owned());
    }
    check_name("namespace", namespace, check_dns_label)?;
    check_name("name", name, check_dns_subdomain)?;
    Ok(SelectedNetwork {
        namespace: (!namespace.is_empty()).then(|| namespace.to_owned()),
        name: name.to_owned(),
        interface: (!interface.is_empty()).then(|| interface.to_owned()),
    })
}

/// Checks that a text is empty or a valid name.
fn check_name(
    field: &'static str,
    text: &str,
    check: fn(&str) -> Result<(), NameError>,
) -> Result<(), String> {
    if text.is_empty() {
        return Ok(());
    }
    check(text).map_err(|reason| format!("{field} {} {reason}", quote(text)))
}

/// Checks that a text is empty or a valid name of a network device in Linux.
fn check_interface(name: &str) -> Result<(), String> {
    let is_invalid = |character: char| matches!(character, '/' | ':') || character.is_whitespace();
    if name.len() > 15 || name == "." || name == ".." || name.contains(is_invalid) {
        return Err(format!(
            "interface {} must have 1 to 15 bytes without '/', ':' and white space",
            quote(name)
        ));
    }
    Ok(())
}

/// Decodes a string, which is borrowed if it has no escapes.
fn string<'a>(field: &'static str, value: &'a str) -> Result<Cow<'a, str>, String> {
    json_scan::string(value).ok_or_else(|| format!("{field}: {} is not a string", quote(value)))
}

/// Checks the JSON text of a field. It is not decoded with serde, whose errors copy a long value
/// slowly.
fn check(
    field: &'static str,
    value: &str,
    expected: &'static str,
    is_valid: impl FnOnce(&str) -> bool,
) -> Result<(), String> {
    if is_valid(value) {
        Ok(())
    } else {
        Err(format!("{field}: {} is not {expected}", quote(value)))
    }
}

/// Returns true for an address of 48, 64 or 160 bits (Ethernet, EUI-64 or IP over InfiniBand), as
/// Multus does.
fn is_mac(text: &str) -> bool {
    matches!(octets(text), Some(6 | 8 | 20))
}

/// Returns the number of octets in `02:00:…`, `02-00-…` or `0200.…`.
fn octets(text: &str) -> Option<usize> {
    let (separator, digits) = match text
        .bytes()
        .find(|byte| matches!(byte, b':' | b'-' | b'.'))?
    {
        b'.' => ('.', 4),
        separator => (char::from(separator), 2),
    };
    let mut octets = 0;
    for group in text.split(separator) {
        if group.len() != digits || !group.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return None;
        }
        octets += digits / 2;
    }
    Some(octets)
}

fn is_ip(text: &str) -> bool {
    text.parse::<IpAddr>().is_ok()
}

/// Returns true for an IP address with or without a prefix length.
fn is_address(text: &str) -> bool {
    let Some((address, length)) = text.split_once('/') else {
        return is_ip(text);
    };
    let max_length = match address.parse() {
        Ok(IpAddr::V4(_)) => 32,
        Ok(IpAddr::V6(_)) => 128,
        Err(_) => return false,
    };
    length.bytes().all(|byte| byte.is_ascii_digit())
        && length
            .parse::<u8>()
            .is_ok_and(|length| length <= max_length)
}

#[cfg(test)]
mod tests;
