//! Decides if the pause of a deleted config passes to the next config. Some programs repair a
//! release by installing it again, and the held nodes would then drain.

use std::collections::BTreeSet;

use serde::Deserialize;

use crate::{
    api::{Condition, SriovOperatorConfig, annotations::PAUSED},
    rules::rollout::{conditions::StoredVerdict, terms::WaitReason},
};

/// The key in the ConfigMap of the trials with the uid of the config whose pause is kept. No pool
/// can have this name.
pub(crate) const KEPT_PAUSE: &str = "_paused";

/// Returns true if the annotation pauses the rollout. An invalid value does that too.
pub(crate) fn has_pause(config: &SriovOperatorConfig) -> bool {
    let annotations = config.metadata.annotations.as_ref();
    let value = annotations.and_then(|annotations| annotations.get(PAUSED));
    value.is_some_and(|value| value != "false")
}

/// The progress of a node state, a policy or a pool.
#[derive(Debug)]
pub(crate) struct StoredProgress {
    /// The operator has judged this generation, and found neither a change nor a wait.
    is_at_rest: bool,
    /// The policies whose VFs a node state has.
    policies: BTreeSet<String>,
}

impl StoredProgress {
    /// Reads the JSON text of an object with this generation.
    pub(crate) fn decode(generation: Option<i64>, text: &str) -> Self {
        #[derive(Default, Deserialize)]
        #[serde(default)]
        struct Object {
            spec: serde_json::Value,
            status: Status,
        }
        #[derive(Default, Deserialize)]
        #[serde(default, rename_all = "camelCase")]
        struct Status {
            sync_status: Option<String>,
            conditions: Vec<Condition>,
        }
        let Object { spec, status } = serde_json::from_str(text).unwrap_or_default();
        let node = StoredVerdict::read(&status.conditions);
        let is_at_rest = if node.phase.is_some() || status.sync_status.is_some() {
            node.generation == generation && node.wait().is_none() && !node.is_progressing()
        } else {
            status.conditions.iter().any(|condition| {
                condition.type_ == "Progressing"
                    && condition.status == "False"
                    && condition.observed_generation == generation
                    && WaitReason::parse(&condition.reason).is_none()
            })
        };
        let nics = spec["interfaces"].as_array().into_iter().flatten();
        let groups = nics.filter_map(|nic| nic["vfGroups"].as_array()).flatten();
        let names = groups.filter_map(|group| group["policyName"].as_str());
        Self {
            is_at_rest,
            policies: names.map(str::to_owned).collect(),
        }
    }

    /// Returns true unless the object shows that a pause holds none of its nodes. The operator may
    /// not have seen the last change, so an edited or deleted policy counts too.
    pub(crate) fn may_be_held(&self, has_policy: impl Fn(&str) -> bool) -> bool {
        !self.is_at_rest || !self.policies.iter().all(|name| has_policy(name))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_judged_object_without_a_change_is_not_held() {
        for (status, reason, generation, policy, may_be_held) in [
            ("False", "NotProgressing", 2, "fast", false),
            ("False", "Paused", 2, "fast", true),
            ("False", "ObjectMissing", 2, "fast", true),
            ("True", "DrainingNode", 2, "fast", true),
            ("False", "NotProgressing", 3, "fast", true),
            ("False", "NotProgressing", 2, "deleted", true),
        ] {
            let object = json!({
                "spec": {"interfaces": [{"vfGroups": [{"policyName": policy}]}]},
                "status": {"conditions": [{
                    "type": "Progressing", "status": status, "reason": reason, "message": "",
                    "observedGeneration": 2, "lastTransitionTime": "2026-01-01T00:00:00Z",
                }]},
            });
            let progress = StoredProgress::decode(Some(generation), &object.to_string());
            let found = progress.may_be_held(|name| name == "fast");
            assert_eq!(found, may_be_held, "{generation} {object}");
        }
        assert!(StoredProgress::decode(Some(1), "{}").may_be_held(|_| true));
    }

    #[test]
    fn the_success_of_a_config_daemon_hides_no_pause() {
        let condition = |type_: &str, reason: &str, message: &str| {
            json!({
                "type": type_, "status": "False", "reason": reason, "message": message,
                "observedGeneration": 2, "lastTransitionTime": "2026-01-01T00:00:00Z",
            })
        };
        let conditions = [
            condition("Progressing", "NotProgressing", ""),
            condition("Phase", "Ready", ""),
            condition("Causes", "Recorded", r#"[{"reason":"Paused"}]"#),
        ];
        for (count, may_be_held) in [(1, true), (2, false), (3, true)] {
            let status = json!({"syncStatus": "Succeeded", "conditions": conditions[..count]});
            let progress = StoredProgress::decode(Some(2), &json!({"status": status}).to_string());
            assert_eq!(progress.may_be_held(|_| true), may_be_held, "{status}");
        }
    }
}
