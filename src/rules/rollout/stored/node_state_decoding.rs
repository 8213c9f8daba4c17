//! Decodes the text of a node state into its [`NodeStateSummary`].

use std::{collections::HashMap, sync::Arc};

use jiff::Timestamp;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    drain_annotations::DrainAnnotations,
    node_state::{AWAY_UNTIL, KEEP_UNTIL, NodeStateSummary, WrittenState},
    reported_status::ReportedStatus,
    write_times::WriteTimes,
};
use crate::{
    api::{
        DEFAULT_CONFIG_NAME, SriovNetworkNodeStateSpec,
        annotations::{POLICY_REVISIONS, SPEC_ORIGIN},
    },
    base::json_scan::named_members,
    rules::{
        model::{
            nic_selector::Nic,
            nics::{retain_usable, sorted},
        },
        node::resources::existing_vfs,
        node_state::hash_spec,
        rollout::{
            conditions::{OwnedFields, StoredConditions, last_change},
            terms::{CanaryMark, DaemonReport, origin::SpecOrigin},
        },
    },
};

impl NodeStateSummary {
    /// Decodes a node state. `share` sorts the NICs, and can return a list that other nodes use
    /// too.
    pub(crate) fn decode(
        text: &str,
        share: impl FnOnce(Vec<Nic>) -> Arc<[Nic]>,
    ) -> Result<Self, String> {
        // The scanner skips the large status faster than serde.
        let parts = named_members(text, ["metadata", "spec", "status"]);
        let [metadata_text, spec_text, status_text] = parts.ok_or("expected an object")?;
        let mut metadata: NodeStateMetadata = decode_part(metadata_text)?;
        let spec: SriovNetworkNodeStateSpec = decode_part(spec_text)?;
        let owner = metadata.owner(spec.has_settings());
        let mut status: ReportedStatus = decode_part(status_text)?;
        let (report, mut details) = status.compare(&spec, status_text);
        let mut ignored_nics = retain_usable(&mut status.interfaces);
        details.host = status.host(&spec, status_text);
        let has_revisions = metadata.annotations.contains_key(POLICY_REVISIONS);
        let origin = metadata
            .annotations
            .get(SPEC_ORIGIN)
            .and_then(|text| SpecOrigin::parse(text))
            .unwrap_or_else(|| SpecOrigin::of_spec(&spec, has_revisions));
        details.renames = origin.nics.add_old_names(&spec, &mut status.interfaces);
        if !details.renames.is_empty() {
            // The node can write the old names too.
            ignored_nics += retain_usable(&mut status.interfaces);
        }
        Ok(Self {
            origin: Arc::new(origin),
            has_revisions,
            is_in_progress: matches!(report, DaemonReport::InProgress(_)),
            error: status.error(),
            changed_at: metadata.last_change(),
            times: metadata.write_times(),
            details,
            vfs: existing_vfs(&spec, &status.interfaces),
            generation: metadata.generation,
            conditions: StoredConditions::new(&status.conditions, metadata.applied()),
            report,
            nics: share(status.interfaces),
            ignored_nics,
            written: WrittenState {
                keep_until: metadata.annotations.remove(KEEP_UNTIL),
                away_until: metadata.annotations.remove(AWAY_UNTIL),
                canary: CanaryMark::read(|key| metadata.annotations.get(key).map(AsRef::as_ref)),
                ..WrittenState::new(&spec, hash_spec(&spec), owner)
            },
            drain: DrainAnnotations::read(|key| metadata.annotations.get(key).map(AsRef::as_ref)),
        })
    }

    /// Decodes a node state that a command has read.
    pub(crate) fn of(object: &impl Serialize) -> Result<Self, String> {
        let text = serde_json::to_string(object).map_err(|error| error.to_string())?;
        Self::decode(&text, sorted)
    }
}

fn decode_part<T: Default + DeserializeOwned>(text: Option<&str>) -> Result<T, String> {
    let Some(text) = text else {
        return Ok(T::default());
    };
    serde_json::from_str(text).map_err(|error| error.to_string())
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct NodeStateMetadata {
    creation_timestamp: Option<Timestamp>,
    generation: Option<i64>,
    owner_references: Vec<NodeStateOwner>,
    annotations: HashMap<Box<str>, Box<str>>,
    managed_fields: Vec<FieldsEntry>,
}

/// The fields of one field manager.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct FieldsEntry {
    manager: Box<str>,
    operation: Box<str>,
    subresource: Box<str>,
    /// The time when the manager changed one of its fields last.
    time: Option<Timestamp>,
    fields_v1: OwnedFields,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct NodeStateOwner {
    kind: Box<str>,
    name: Box<str>,
    uid: Box<str>,
    controller: bool,
    block_owner_deletion: bool,
}

impl NodeStateMetadata {
    fn owner(&self, has_settings: bool) -> Option<Box<str>> {
        match self.owner_references.as_slice() {
            [first, ..] if has_settings => Some(first.uid.clone()),
            [only]
                if &*only.kind == "SriovOperatorConfig"
                    && &*only.name == DEFAULT_CONFIG_NAME
                    && only.controller
                    && only.block_owner_deletion =>
            {
                Some(only.uid.clone())
            }
            _ => None,
        }
    }

    fn last_change(&self) -> Option<Timestamp> {
        let entries = self.managed_fields.iter();
        last_change(
            self.creation_timestamp,
            entries.map(|entry| (&*entry.manager, entry.time)),
        )
    }

    fn write_times(&self) -> WriteTimes {
        let entries = self.managed_fields.iter();
        WriteTimes {
            created: self.creation_timestamp,
            ..WriteTimes::new(
                entries.map(|entry| (&*entry.manager, &*entry.subresource, entry.time)),
            )
        }
    }

    /// Returns the fields of each field manager that uses server-side apply.
    fn applied(&self) -> impl Iterator<Item = (&str, &OwnedFields)> {
        let applied = self
            .managed_fields
            .iter()
            .filter(|entry| &*entry.operation == "Apply");
        applied.map(|entry| (&*entry.manager, &entry.fields_v1))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn state(metadata: &Value) -> NodeStateSummary {
        NodeStateSummary::of(&json!({ "metadata": metadata })).unwrap()
    }

    #[test]
    fn a_missing_part_is_empty_and_an_invalid_one_is_an_error() {
        let decode = |text| NodeStateSummary::decode(text, sorted);
        let empty = decode(r#"{"metadata":{},"spec":{},"status":{}}"#).unwrap();
        for text in ["{}", r#"{"status":null,"spec":null,"kind":"A"}"#] {
            assert_eq!(decode(text).as_ref(), Ok(&empty), "{text}");
        }
        for text in [
            "",
            "[]",
            r#"{"spec":{}"#,
            r#"{"metadata":{"generation":"1"}}"#,
            r#"{"spec":{"interfaces":1}}"#,
            r#"{"status":{"interfaces":[1,]}}"#,
        ] {
            assert!(decode(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_number_of_nics_is_limited() {
        let nic =
            |number: usize| json!({"pciAddress": number.to_string(), "altNames": vec!["a"; 100]});
        let mut nics: Vec<Value> = (0..4999).map(nic).collect();
        nics.push(json!({"pciAddress": "a", "name": "x".repeat(1000)}));
        let text = json!({"status": {"interfaces": nics}}).to_string();
        let state = NodeStateSummary::decode(&text, sorted).unwrap();
        assert_eq!((state.nics.len(), state.ignored_nics), (256, 4744));
        assert!(state.nics.iter().all(|nic| nic.alt_names.len() == 16));
    }

    #[test]
    fn a_nic_with_a_long_text_is_ignored() {
        let long = format!("aws/NetworkID:{}", "x".repeat(1000));
        for field in [
            "name",
            "pciAddress",
            "vendor",
            "deviceID",
            "linkType",
            "netFilter",
        ] {
            let text = json!({"status": {"interfaces": [{field: long}]}}).to_string();
            let state = NodeStateSummary::decode(&text, sorted).unwrap();
            assert_eq!((state.nics.len(), state.ignored_nics), (0, 1), "{field}");
        }
    }

    #[test]
    fn a_nic_whose_name_could_change_a_udev_rule_is_ignored() {
        let ignored = |field: &str, text: &str| {
            let state = json!({"status": {"interfaces": [{field: text}]}});
            NodeStateSummary::of(&state).unwrap().ignored_nics
        };
        for field in ["name", "pciAddress"] {
            let attack = r#"x", RUN+="/bin/sh"#;
            for text in [attack, "a\nb", "a b", "$env", "%k", "a/b", "..", "-a", "*"] {
                assert_eq!(ignored(field, text), 1, "{field}: {text}");
            }
            for text in ["", "enP1p1s0f0np0", "eth0.100", "_a-b@c+d", "0000:18:00.0"] {
                assert_eq!(ignored(field, text), 0, "{field}: {text}");
            }
        }
    }

    #[test]
    fn owner_and_annotations_are_read() {
        let owner = |controller: bool| json!({"kind": "SriovOperatorConfig", "name": "default", "uid": "c", "controller": controller, "blockOwnerDeletion": true});
        let annotations = json!({KEEP_UNTIL: "2026-01-01T00:00:00Z", "other": "x"});
        let owned = state(&json!({"ownerReferences": [owner(true)], "annotations": annotations}));
        assert_eq!(owned.written.owner.as_deref(), Some("c"));
        assert_eq!(
            owned.written.keep_until.as_deref(),
            Some("2026-01-01T00:00:00Z")
        );
        assert!(!owned.written.configures);
        for owners in [
            json!([]),
            json!([owner(false)]),
            json!([owner(true), owner(true)]),
        ] {
            assert_eq!(
                state(&json!({"ownerReferences": owners})).written.owner,
                None
            );
        }
    }

    #[test]
    fn the_last_change_is_the_latest_write() {
        let times = ["2026-01-01T13:00:00Z", "2026-01-01T12:00:00Z"];
        let fields = times.map(|time| json!({"manager": "m", "time": time, "fieldsV1": {}}));
        let state = json!({"metadata": {"managedFields": fields}}).to_string();
        let state = NodeStateSummary::decode(&state, sorted).unwrap();
        assert_eq!(state.changed_at, times[0].parse().ok());
    }
}
