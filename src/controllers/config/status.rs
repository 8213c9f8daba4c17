//! Writes the conditions of the config: `Ready`, and `Degraded` if something works but needs
//! attention.
//!
//! Reason and message stay the same as long as the cause does, so that an idle operator writes
//! nothing.

use std::sync::Arc;

use jiff::Timestamp;
use serde_json::json;
use tracing::{info, warn};

use super::{
    caches::ConfigCaches,
    events::ConfigEvents,
    pods::ComponentPods,
    report::{ConfigReadiness, KeyReport},
    warnings::ClusterWarnings,
    webhooks::WebhookTester,
};
use crate::{
    api::{
        Condition, FIELD_MANAGER, SriovOperatorConfig,
        causes::Cause,
        condition::{READY, WEBHOOK_UNREACHABLE},
        condition_reason,
        event_reason::Reason,
    },
    base::time,
    controllers::{ControllerContext, ReconcileOutcome, writes::calls::ResourceRef},
    k8s::call::CallError,
};

/// Type of the condition that says if something works but needs attention.
const DEGRADED: &str = "Degraded";

/// Computes and writes the conditions.
pub(crate) struct ConfigStatusWriter {
    pub(crate) webhook_tester: Arc<WebhookTester>,
    pub(crate) context: ControllerContext,
    pub(crate) caches: Arc<ConfigCaches>,
    pub(crate) events: Arc<ConfigEvents>,
    pub(crate) pods: ComponentPods,
    pub(crate) warnings: ClusterWarnings,
}

impl ConfigStatusWriter {
    /// Completes the report of the keys with the pods and the warnings, and writes the conditions.
    pub(crate) async fn reconcile(
        &self,
        config: &SriovOperatorConfig,
        mut report: KeyReport,
    ) -> Result<ReconcileOutcome, CallError> {
        self.add_warnings(config, &mut report);
        self.events
            .publish_current(config, Reason::FieldManagerConflict, report.conflicts());
        let was_ready = is_ready(config);
        let pods = self.pods.check(was_ready, time::now()).await;
        for (reason, component, text) in pods.failing {
            report.add_failure(reason, component, text);
        }
        self.write(config, report).await?;
        Ok(ReconcileOutcome::Done.requeue_within(pods.changes_in))
    }

    /// Adds the warnings about the cluster, the config, the injector and the TLS settings.
    fn add_warnings(&self, config: &SriovOperatorConfig, report: &mut KeyReport) {
        let ControllerContext {
            settings,
            caches,
            control_switches,
            ..
        } = &self.context;
        let unknown_gates = config.spec.features().warnings();
        self.events
            .publish_current(config, Reason::UnknownFeatureGate, &unknown_gates);
        for warning in unknown_gates {
            report.add_warning(warning);
        }
        report.add_warnings(self.warnings.report(config));
        let loaded = control_switches.borrow().clone();
        let invalid: Vec<String> = loaded
            .ignored
            .iter()
            .map(|entry| format!("ConfigMap nri-control-switches: {entry}"))
            .collect();
        self.events
            .publish_current(config, Reason::InvalidSwitches, &invalid);
        // The TLS profile of the cluster replaces the settings.
        let profile = caches
            .platform(settings.components.cluster_type)
            .tls_profile;
        let (options, mut warnings) =
            profile.unwrap_or_else(|| (settings.admission.tls.clone(), Vec::new()));
        warnings.extend(options.served().1);
        for warning in warnings {
            report.add_warning(warning.to_string());
        }
    }

    /// Writes the conditions of the config through the status subresource, if they differ.
    pub(crate) async fn write(
        &self,
        config: &SriovOperatorConfig,
        mut report: KeyReport,
    ) -> Result<(), CallError> {
        let readiness = report.readiness();
        let before = config.conditions();
        let generation = config.metadata.generation;
        let now = time::now();
        let unreachable = self.webhook_tester.condition(before, generation, now);

        if let Some(unreachable) = &unreachable
            && unreachable.status == "True"
        {
            report.add_warnings([(
                Cause::new(WEBHOOK_UNREACHABLE, None),
                unreachable.message.clone(),
            )]);
        }
        let mut conditions = conditions(before, &readiness, report.warnings(), generation, now);
        conditions.extend(unreachable);
        conditions.extend(Cause::condition(report.causes(), before, generation, now));
        if conditions
            .iter()
            .all(|condition| before.contains(condition))
        {
            return Ok(());
        }
        match &readiness {
            ConfigReadiness::Ready => info!("the SriovOperatorConfig is ready"),
            ConfigReadiness::Settling(_, message) => {
                info!(%message, "the SriovOperatorConfig is not ready yet");
            }
            ConfigReadiness::Unsupported(message) | ConfigReadiness::Failed(message) => {
                warn!(%message, "the SriovOperatorConfig is not ready");
            }
        }
        let status = json!({"conditions": conditions});
        let written = ResourceRef::of_config(config).write_status(
            &self.context.client,
            FIELD_MANAGER,
            &status,
        );
        if let Some(stored) = written.await? {
            self.events.record_ready(config, before, &conditions);
            self.caches.config.record_written_text(&stored);
        }
        Ok(())
    }
}

/// Returns whether the condition `Ready` is True for this generation of the config. The wait of
/// a new pod template counts too, or each pod that starts during an upgrade would be a failure.
fn is_ready(config: &SriovOperatorConfig) -> bool {
    config.current(READY).is_some_and(|ready| {
        ready.status == "True" || condition_reason::TEMPLATE_WAITS.contains(&&*ready.reason)
    })
}

fn conditions(
    before: &[Condition],
    readiness: &ConfigReadiness,
    warnings: &[String],
    generation: Option<i64>,
    now: Timestamp,
) -> Vec<Condition> {
    let (status, reason, message) = match readiness {
        ConfigReadiness::Ready => (
            "True",
            condition_reason::CONFIG_READY,
            "All enabled components are deployed.",
        ),
        ConfigReadiness::Settling(reason, message) => ("False", *reason, message.as_str()),
        ConfigReadiness::Unsupported(message) => (
            "False",
            condition_reason::UNSUPPORTED_CONFIGURATION,
            message.as_str(),
        ),
        ConfigReadiness::Failed(message) => (
            "False",
            condition_reason::CONFIG_SYNC_FAILED,
            message.as_str(),
        ),
    };
    let ready = Condition::new(before, READY, status, reason, message, generation, now);
    let (status, reason) = if warnings.is_empty() {
        ("False", condition_reason::AS_EXPECTED)
    } else {
        ("True", condition_reason::WARNINGS)
    };
    let message = warnings.join("; ");
    let degraded = Condition::new(before, DEGRADED, status, reason, &message, generation, now);
    vec![ready, degraded]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn a_transition_time_moves_only_with_the_status() {
        let first = conditions(
            &[],
            &ConfigReadiness::Failed("a".into()),
            &[],
            Some(1),
            at(10),
        );
        let second = conditions(
            &first,
            &ConfigReadiness::Failed("b".into()),
            &[],
            Some(2),
            at(20),
        );
        assert_eq!(
            second[0].last_transition_time,
            first[0].last_transition_time
        );
        assert_eq!(
            (second[0].message.as_str(), second[0].observed_generation),
            ("b", Some(2))
        );
        let third = conditions(&second, &ConfigReadiness::Ready, &[], Some(2), at(30));
        assert_eq!(third[0].last_transition_time, at(30).to_string());
    }

    #[test]
    fn only_changed_conditions_are_written() {
        let first = conditions(&[], &ConfigReadiness::Ready, &["w".into()], Some(1), at(10));
        let same = conditions(
            &first,
            &ConfigReadiness::Ready,
            &["w".into()],
            Some(1),
            at(20),
        );
        assert_eq!(same, first);
        let without_warning = conditions(&first, &ConfigReadiness::Ready, &[], Some(1), at(20));
        assert_ne!(without_warning, first);
    }
}
