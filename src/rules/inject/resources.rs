//! Calculates the devices that a pod needs for its networks, and adds the missing ones to a
//! container.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    json_object::JsonObject,
    patch::{Patch, PodPart},
    spec::{ContainerIndex, ContainerParts, PodSpecParts},
};
use crate::{
    api::annotations::INJECTED_RESOURCES,
    base::{
        field_error::{FieldError, annotation_path, entry_path},
        names::MAX_ANNOTATIONS,
        quantity::ParsedQuantity,
    },
};

/// The number of devices to add, by resource. Never zero.
pub(super) type MissingDevices<'v> = BTreeMap<&'v str, u64>;

/// Returns the devices that are missing for the `attachments`. The devices of sidecars count,
/// because a sidecar runs as long as the containers.
pub(super) fn missing<'v>(
    spec: &PodSpecParts<'_>,
    attachments: &BTreeMap<&'v str, u64>,
) -> Result<MissingDevices<'v>, FieldError> {
    let mut additions = MissingDevices::new();
    for (&resource, &needed) in attachments {
        let mut requested = 0_u64;
        for (index, container) in spec.running() {
            let devices = RequestedDevices::read(index, container, resource)?;
            requested = requested.saturating_add(devices.effective());
        }
        if needed > requested {
            additions.insert(resource, needed - requested);
        }
    }
    Ok(additions)
}

/// Returns the devices that the `attachments` need and the `record` of earlier additions does not
/// contain, and the new record if it changes. Devices that the user requested do not count.
pub(super) fn missing_in_record<'v>(
    record: Option<&str>,
    attachments: &BTreeMap<&'v str, u64>,
) -> Result<(MissingDevices<'v>, Option<String>), FieldError> {
    let mut recorded: BTreeMap<String, u64> = match record {
        None | Some("") => BTreeMap::new(),
        Some(record) if record.len() > MAX_ANNOTATIONS => {
            let field = annotation_path(INJECTED_RESOURCES);
            return Err(FieldError::too_long(field, MAX_ANNOTATIONS));
        }
        Some(record) => serde_json::from_str(record).map_err(|_| {
            let detail = r#"must be a JSON object of counts such as {"example.com/nic":1}"#;
            FieldError::invalid(annotation_path(INJECTED_RESOURCES), record, detail)
        })?,
    };
    let mut additions = MissingDevices::new();
    for (&resource, &needed) in attachments {
        let before = recorded.get(resource).copied().unwrap_or_default();
        if needed > before {
            additions.insert(resource, needed - before);
            recorded.insert(resource.to_owned(), needed);
        }
    }
    let record = (!additions.is_empty()).then(|| {
        let counts = recorded
            .into_iter()
            .map(|(resource, count)| (resource, Value::from(count)));
        counts.collect::<Value>().to_string()
    });
    Ok((additions, record))
}

/// Adds devices to the requests and limits of a container, which must be equal for devices. If only
/// one of them contains the resource, the other one starts with the same number.
pub(super) fn add(
    additions: &MissingDevices<'_>,
    index: ContainerIndex,
    container: &ContainerParts<'_>,
    patch: &mut Patch,
) -> Result<(), FieldError> {
    if additions.is_empty() {
        return Ok(());
    }
    let mut limits = BTreeMap::new();
    let mut requests = BTreeMap::new();
    for (&resource, &addition) in additions {
        let devices = RequestedDevices::read(index, container, resource)?;
        let sum = |own: Option<u64>| {
            let own = own.unwrap_or(devices.effective());
            own.saturating_add(addition).to_string()
        };
        limits.insert(resource, sum(devices.limit));
        requests.insert(resource, sum(devices.request));
    }
    let Some(existing) = &container.resources else {
        let resources = BTreeMap::from([("limits", limits), ("requests", requests)]);
        patch.create(PodPart::Resources(index), &resources);
        return Ok(());
    };
    for (part, existing, amounts) in [
        (PodPart::Limits(index), &existing.limits, limits),
        (PodPart::Requests(index), &existing.requests, requests),
    ] {
        if existing.is_none() {
            patch.create(part, &amounts);
        } else {
            for (resource, amount) in amounts {
                patch.add_member(part, resource, &amount);
            }
        }
    }
    Ok(())
}

/// The devices of one resource that a container requests.
struct RequestedDevices {
    request: Option<u64>,
    limit: Option<u64>,
}

impl RequestedDevices {
    fn read(
        index: ContainerIndex,
        container: &ContainerParts<'_>,
        resource: &str,
    ) -> Result<Self, FieldError> {
        let read = |amounts: &Option<JsonObject<'_>>, field| {
            let amount = amounts.as_ref().and_then(|amounts| amounts.get(resource));
            let count = amount.map(|amount| count(amount).ok_or(amount)).transpose();
            count.map_err(|amount| {
                let path = entry_path(&format!("{index}.resources.{field}"), resource);
                FieldError::invalid(path, amount.trim_matches('"'), "must be a whole number")
            })
        };
        let Some(resources) = &container.resources else {
            return Ok(Self {
                request: None,
                limit: None,
            });
        };
        Ok(Self {
            request: read(&resources.requests, "requests")?,
            limit: read(&resources.limits, "limits")?,
        })
    }

    /// Returns the request, or the limit if there is no request.
    fn effective(&self) -> u64 {
        self.request.or(self.limit).unwrap_or_default()
    }
}

/// Parses a number of devices from the JSON text of a Kubernetes quantity, such as `"3"`, `"1k"` or
/// `2`. Fractions are an error, and the API server denies them as well.
pub(super) fn count(json: &str) -> Option<u64> {
    ParsedQuantity::from_json(json)?.count()
}
