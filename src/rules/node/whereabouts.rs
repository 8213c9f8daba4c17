//! The addresses that the IPAM plugin Whereabouts gives to pods. Unlike host-local, it does not
//! skip the gateway.
//!
//! This file follows `pkg/allocate/allocate.go` and `pkg/config/config.go` of Whereabouts.

use std::net::IpAddr;

use ipnet::IpNet;
use serde_json::{Map, Value};

/// Returns a warning if a pod can get the address of a gateway.
pub(crate) fn gateway_warning(ipam: &Map<String, Value>) -> Option<String> {
    if *ipam.get("type")? != "whereabouts" {
        return None;
    }
    let ranges = items(ipam, "ipRanges").filter_map(Value::as_object);
    let ranges: Vec<_> = ranges.chain([ipam]).collect();
    let of_routes = items(ipam, "routes").map(|route| &route["gw"]);
    let gateways = ipam.get("gateway").into_iter().chain(of_routes);
    let gateway = gateways
        .filter_map(address)
        .find(|gateway| ranges.iter().any(|it| can_assign(it, *gateway)))?;
    Some(format!(
        "spec.ipam: Whereabouts can give a pod the address of the gateway {gateway}. Keep it out of \
         the range with range_start, range_end or exclude"
    ))
}

fn can_assign(range: &Map<String, Value>, wanted: IpAddr) -> bool {
    let text = range
        .get("range")
        .and_then(Value::as_str)
        .unwrap_or_default();
    // A range can have the form `first-last/prefix`.
    let (first, subnet) = text.split_once('-').unwrap_or(("", text));
    let Ok(subnet) = subnet.parse::<IpNet>() else {
        return false;
    };
    let bound = |key: &str| range.get(key).and_then(address);
    let (start, end) = match first.parse() {
        Ok(first) => (Some(first), Some(subnet.addr())),
        Err(_) => (bound("range_start"), bound("range_end")),
    };
    let is_excluded = items(range, "exclude").any(|it| {
        let excluded = it.as_str().and_then(|it| it.parse::<IpNet>().ok());
        excluded.is_some_and(|it| it.contains(&wanted)) || address(it) == Some(wanted)
    });
    subnet.contains(&wanted)
        && ![subnet.network(), subnet.broadcast()].contains(&wanted)
        && start.is_none_or(|start| start <= wanted)
        && end.is_none_or(|end| wanted <= end)
        && !is_excluded
}

fn items<'a>(
    object: &'a Map<String, Value>,
    key: &str,
) -> impl Iterator<Item = &'a Value> + use<'a> {
    object
        .get(key)
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
}

fn address(value: &Value) -> Option<IpAddr> {
    value.as_str()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::merged;

    #[test]
    fn only_a_gateway_that_a_pod_can_get_has_a_warning() {
        let usual = json!({"type": "whereabouts", "range": "192.0.2.0/24", "gateway": "192.0.2.1"});
        for (change, warns) in [
            (json!({}), true),
            (json!({"type": "host-local"}), false),
            (json!({"gateway": null}), false),
            (json!({"gateway": "198.51.100.1"}), false),
            (json!({"range_start": "192.0.2.2"}), false),
            (
                json!({"range_start": "192.0.2.2", "gateway": "192.0.2.254"}),
                true,
            ),
            (
                json!({"range_end": "192.0.2.250", "gateway": "192.0.2.254"}),
                false,
            ),
            (json!({"range": "192.0.2.10-192.0.2.20/24"}), false),
            (json!({"range": "192.0.2.1-192.0.2.20/24"}), true),
            (json!({"exclude": ["192.0.2.0/30"]}), false),
            (json!({"exclude": ["192.0.2.1"]}), false),
            (
                json!({"range": null, "ipRanges": [{"range": "192.0.2.0/24"}]}),
                true,
            ),
            (
                json!({"gateway": null, "routes": [{"dst": "10.0.0.0/8", "gw": "192.0.2.1"}]}),
                true,
            ),
            (
                json!({"range": "2001:db8::/64", "gateway": "2001:db8::1"}),
                true,
            ),
            (json!({"range": "2001:db8::/64"}), false),
        ] {
            let ipam = merged(usual.clone(), &change);
            assert_eq!(
                gateway_warning(ipam.as_object().unwrap()).is_some(),
                warns,
                "{ipam}"
            );
        }
    }
}
