//! Parsers for the values of settings. An error says what the value must be.

use std::{
    collections::BTreeMap,
    convert::Infallible,
    fmt,
    net::{IpAddr, SocketAddr},
    path::{Path, PathBuf},
    time::Duration,
};

use jiff::SignedDuration;
use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use serde::Serialize;
use serde_json::{Value, json};

use crate::base::{
    names::{NameError, check_dns_label, check_dns_subdomain, check_label_key, check_label_value},
    text::quote_unless_long,
};

/// The value of a setting with several items. The alias keeps clap from reading one flag for each
/// item.
pub(super) type List<T> = Vec<T>;

/// The address of a listener, such as `:6443`, `127.0.0.1:6443` or `[::1]:6443`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BindAddress {
    /// `None` means all IPv4 and IPv6 addresses.
    pub host: Option<IpAddr>,
    /// If the port is 0, the kernel chooses one.
    pub port: u16,
}

impl fmt::Display for BindAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host {
            Some(host) => SocketAddr::new(host, self.port).fmt(f),
            None => write!(f, ":{}", self.port),
        }
    }
}

/// A port in a NetworkPolicy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub(crate) enum PolicyPort {
    Number(u16),
    Name(String),
}

pub(super) fn boolean(text: &str) -> Result<bool, &'static str> {
    if text.eq_ignore_ascii_case("true") {
        Ok(true)
    } else if text.eq_ignore_ascii_case("false") {
        Ok(false)
    } else {
        Err("must be true or false")
    }
}

/// Parses a duration such as `90s`, `1h30m` or `3650d`. The limit is 200 years, because later dates
/// do not fit into certificates.
pub(crate) fn duration(text: &str) -> Result<Duration, &'static str> {
    const LONGEST: Duration = Duration::from_hours(200 * 366 * 24);
    // humantime panics if the sum overflows, which needs a longer text.
    Some(text)
        .filter(|text| text.len() <= 24)
        .and_then(|text| humantime::parse_duration(text).ok())
        .filter(|duration| *duration <= LONGEST)
        .ok_or("must be a duration such as 90s, 5m, 1h30m or 3650d")
}

/// Writes a duration so that [`duration`] can parse it.
pub(crate) fn format_duration(duration: Duration) -> String {
    match SignedDuration::try_from(duration) {
        Ok(duration) => format!("{duration:#}"),
        Err(_) => format!("{duration:?}"),
    }
}

pub(super) fn positive_duration(text: &str) -> Result<Duration, &'static str> {
    match duration(text)? {
        Duration::ZERO => Err("must be longer than 0s"),
        duration => Ok(duration),
    }
}

/// Parses the timeout of a webhook into seconds.
pub(super) fn webhook_timeout(text: &str) -> Result<u32, &'static str> {
    duration(text)
        .ok()
        .filter(|timeout| timeout.subsec_nanos() == 0)
        .and_then(|timeout| u32::try_from(timeout.as_secs()).ok())
        .filter(|seconds| (1..=30).contains(seconds))
        .ok_or("must be whole seconds from 1s to 30s")
}

pub(super) fn minutes(text: &str) -> Result<Duration, &'static str> {
    let minutes: u32 = text
        .parse()
        .map_err(|_| "must be a whole number of minutes")?;
    Ok(Duration::from_secs(u64::from(minutes) * 60))
}

fn bind_address(text: &str) -> Option<BindAddress> {
    let (host, port) = if let Some(port) = text.strip_prefix(':') {
        (None, port.parse().ok()?)
    } else {
        let address: SocketAddr = text.parse().ok()?;
        (Some(address.ip()), address.port())
    };
    Some(BindAddress { host, port })
}

/// Parses an address with a fixed port, because Services refer to the port.
pub(super) fn webhook_address(text: &str) -> Result<BindAddress, &'static str> {
    bind_address(text)
        .filter(|address| address.port != 0)
        .ok_or("must be an address and port such as :6443, 127.0.0.1:6443 or [::1]:6443")
}

/// Parses the address of a listener that `0` turns off.
pub(super) fn optional_address(text: &str) -> Result<Option<BindAddress>, &'static str> {
    if text == "0" {
        return Ok(None);
    }
    bind_address(text)
        .map(Some)
        .ok_or("must be an address and port such as :8080, 127.0.0.1:8080 or [::1]:8080, or 0")
}

pub(super) fn port(text: &str) -> Result<u16, &'static str> {
    match text.parse() {
        Ok(0) | Err(_) => Err("must be a port from 1 to 65535"),
        Ok(port) => Ok(port),
    }
}

/// Parses a port number or an IANA service name.
pub(super) fn policy_port(text: &str) -> Result<PolicyPort, &'static str> {
    if let Ok(port) = port(text) {
        return Ok(PolicyPort::Number(port));
    }
    let is_name = text.len() <= 15
        && check_dns_label(text).is_ok()
        && text.contains(|character: char| character.is_ascii_lowercase())
        && !text.contains("--");
    if is_name {
        Ok(PolicyPort::Name(text.to_owned()))
    } else {
        Err("must be a port from 1 to 65535, or the name of a port")
    }
}

/// Parses a JSON list of the clients of a NetworkPolicy.
pub(super) fn network_policy_peers(text: &str) -> Result<Vec<NetworkPolicyPeer>, &'static str> {
    let peers: Option<Vec<Value>> = serde_json::from_str(text).ok();
    let parse = |peer: Value| {
        let parsed: NetworkPolicyPeer = serde_json::from_value(peer.clone()).ok()?;
        // A peer with an unknown field would allow more clients than the administrator means.
        (json!(parsed) == peer && peer != json!({})).then_some(parsed)
    };
    let peers = peers.and_then(|peers| peers.into_iter().map(parse).collect());
    peers.ok_or(
        "must be a JSON list with ipBlock, namespaceSelector or podSelector, such as \
         [{\"ipBlock\":{\"cidr\":\"10.0.0.0/28\"}}]",
    )
}

/// Parses a JSON object with labels.
pub(super) fn labels(text: &str) -> Result<BTreeMap<String, String>, String> {
    let labels: BTreeMap<String, String> = serde_json::from_str(text).map_err(
        |_| r#"must be a JSON object whose values are strings, such as {"release":"prometheus"}"#,
    )?;
    for (key, value) in &labels {
        check_label_key(key)
            .and_then(|()| check_label_value(value))
            .map_err(|error| format!("is invalid: label {}: {error}", quote_unless_long(key)))?;
    }
    Ok(labels)
}

/// Parses the name of a namespace.
pub(crate) fn dns_label(text: &str) -> Result<String, NameError> {
    check_dns_label(text).map(|()| text.to_owned())
}

/// Parses the name of a Secret or of most other objects.
pub(crate) fn dns_subdomain(text: &str) -> Result<String, NameError> {
    check_dns_subdomain(text).map(|()| text.to_owned())
}

pub(super) fn absolute_path(text: &str) -> Result<String, &'static str> {
    if text.starts_with('/') && !text.split('/').any(|part| part == "..") {
        Ok(text.to_owned())
    } else {
        Err("must be an absolute path without ..")
    }
}

/// Parses an absolute path, and drops needless slashes and dots, so that equal directories have
/// equal texts.
pub(super) fn directory(text: &str) -> Result<String, &'static str> {
    let path: PathBuf = Path::new(&absolute_path(text)?).components().collect();
    Ok(path.display().to_string())
}

/// Parses an image reference. Denies white space, because the API server accepts it but the pod
/// never starts.
pub(super) fn image(text: &str) -> Result<String, &'static str> {
    if text.contains(char::is_whitespace) {
        Err("must be an image reference without blanks")
    } else {
        Ok(text.to_owned())
    }
}

/// Parses the name of a NIC, and the PCI ids of its vendor, its PF and its VFs.
pub(super) fn named_nic(text: &str) -> Result<(String, String), &'static str> {
    let (name, ids) = text.split_once('=').unwrap_or_default();
    let is_id = |id: &str| id.len() == 4 && id.chars().all(|c| matches!(c, '0'..='9' | 'a'..='f'));
    let has_name = !name.is_empty() && check_label_value(name).is_ok();
    if has_name && ids.split(' ').count() == 3 && ids.split(' ').all(is_id) {
        Ok((name.to_owned(), ids.to_owned()))
    } else {
        Err("must be a name and three PCI ids in lower case, such as X520=8086 154d 10ed")
    }
}

/// Parses items that are separated by commas. Ignores blanks around items, empty items and repeated
/// items.
pub(super) fn list<T, E: fmt::Display>(
    item: fn(&str) -> Result<T, E>,
) -> impl Fn(&str) -> Result<Vec<T>, String> + Clone {
    move |text| {
        let mut known: Vec<&str> = Vec::new();
        for part in text.split(',').map(str::trim).filter(|p| !p.is_empty()) {
            if !known.contains(&part) {
                known.push(part);
            }
        }
        let parse = |part: &str| {
            item(part).map_err(|error| format!("is invalid: {} {error}", quote_unless_long(part)))
        };
        known.into_iter().map(parse).collect()
    }
}

/// Accepts any item of a list.
#[allow(clippy::unnecessary_wraps, reason = "it is a parser")]
pub(super) fn any(text: &str) -> Result<String, Infallible> {
    Ok(text.to_owned())
}
