//! Tests each phase, each date and each kind of damage separately.

mod random_steps;

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::ByteString;

use super::{
    serving_secret::{IssueReason, SecretAction, ServingSecret},
    state::CaState,
    *,
};
use crate::{
    base::time::{before, span},
    certs::{
        SecretData,
        bundle::Bundle,
        key::CertificateWithKey,
        names::TlsEndpoint,
        serving_certificate::{CA_CRT, UnusableCertificate},
    },
    settings::Lifetimes,
    testing::certificates::{at, endpoints, now, operator_service},
};

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn lifetimes() -> Lifetimes {
    Lifetimes {
        ca: seconds(60),
        certificate: seconds(20),
        settle_time: seconds(2),
    }
}

/// The Secrets of a cluster.
#[derive(Clone, Default)]
struct Secrets {
    ca: SecretData,
    serving: [Option<SecretData>; 2],
}

impl Secrets {
    fn plan(&self, now: Timestamp, live: &[Bundle]) -> RotationPlan {
        let secrets: Vec<ServingSecret> = endpoints()
            .iter()
            .zip(&self.serving)
            .map(|(TlsEndpoint { service, .. }, data)| {
                ServingSecret::new(service.clone(), data.as_ref())
            })
            .collect();
        plan(RotationInput {
            now,
            lifetimes: lifetimes(),
            state: CaState::decode(&self.ca).0,
            secrets: &secrets,
            live,
        })
        .unwrap()
    }

    fn carry_out(&mut self, now: Timestamp, live: &[Bundle]) -> RotationPlan {
        let plan = self.plan(now, live);
        self.ca = plan.state.encode();
        for (index, action) in plan.actions.iter().enumerate() {
            if *action == SecretAction::Keep {
                continue;
            }
            if let SecretAction::Issue(_) = action {
                let current = plan.state.current.as_ref().unwrap();
                let service = &endpoints()[index].service;
                let issued = current.issue(service, now, seconds(20)).unwrap();
                self.serving[index] = Some(issued.to_secret(&plan.bundle));
            }
            if let Some(data) = &mut self.serving[index] {
                let bundle = ByteString(plan.bundle.to_pem().into_bytes());
                data.insert(CA_CRT.into(), bundle);
            }
        }
        let again = self.plan(now, live);
        assert_eq!(
            again.state, plan.state,
            "the same input gives another state"
        );
        assert!(
            again
                .actions
                .iter()
                .all(|action| *action == SecretAction::Keep)
        );
        plan
    }

    /// An installation that was created at the start of the tests.
    fn installed() -> (Self, [Bundle; 2]) {
        let mut secrets = Self::default();
        let bundle = secrets.carry_out(now(), &[]).bundle;
        (secrets, [bundle.clone(), bundle])
    }

    fn expiry(&self, index: usize) -> Timestamp {
        let service = endpoints()[index].service.clone();
        let secret = ServingSecret::new(service, self.serving[index].as_ref());
        let certificate = secret.check(None, now()).unwrap();
        certificate.validity().not_after
    }
}

#[test]
fn the_first_ca_issues_at_once() {
    let mut secrets = Secrets::default();
    let plan = secrets.carry_out(now(), &[]);
    assert_eq!(plan.phase(), RotationPhase::Stable);
    let reason = IssueReason::Unusable(UnusableCertificate::NoSecret);
    let issue = SecretAction::Issue(reason);
    assert_eq!(plan.actions, [issue.clone(), issue]);
    assert_eq!(plan.bundle.certificates().len(), 1);
    assert_eq!(secrets.expiry(0), at(20.0));
}

#[test]
fn a_certificate_is_renewed_in_its_last_third() {
    let (secrets, live) = Secrets::installed();
    let keeps = secrets.plan(at(13.3), &live);
    assert_eq!(keeps.actions, [SecretAction::Keep, SecretAction::Keep]);
    assert_eq!(keeps.check_at, before(at(20.0), seconds(20) / 3));
    let due = secrets.plan(at(13.4), &live);
    assert_eq!(due.actions[0], SecretAction::Issue(IssueReason::Due));
}

#[test]
fn the_ca_is_replaced_in_phases() {
    let (mut secrets, live) = Secrets::installed();
    let one = live[0].clone();
    secrets.carry_out(at(14.0), &live);
    secrets.carry_out(at(33.0), &live);
    assert_eq!(secrets.plan(at(39.9), &live).phase(), RotationPhase::Stable);

    let created = secrets.carry_out(at(40.0), &live);
    assert_eq!(created.phase(), RotationPhase::Publishing);
    assert_eq!(created.bundle.certificates().len(), 2);
    assert_eq!(created.bundle.certificates()[0], one.certificates()[0]);

    // Nothing happens while one configuration is outdated.
    let half = [created.bundle.clone(), one];
    assert_eq!(
        secrets.carry_out(at(41.0), &half).phase(),
        RotationPhase::Publishing
    );

    let live = [created.bundle.clone(), created.bundle.clone()];
    let settling = secrets.carry_out(at(41.5), &live);
    assert_eq!(settling.phase(), RotationPhase::Settling);
    assert_eq!(settling.check_at, at(43.5));
    assert_eq!(
        secrets.carry_out(at(43.4), &live).phase(),
        RotationPhase::Settling
    );

    let activated = secrets.carry_out(at(43.5), &live);
    assert_eq!(activated.phase(), RotationPhase::Stable);
    assert_eq!(
        activated.actions[0],
        SecretAction::Issue(IssueReason::NewCa)
    );
    assert_eq!(
        activated.bundle, created.bundle,
        "the bundle stays the same"
    );

    // A slow replica may serve an old certificate, so the old CA stays until it expires.
    assert_eq!(secrets.carry_out(at(60.0), &live).bundle, created.bundle);
    let last = secrets.plan(at(60.0), &live);
    assert!(span(at(60.0), last.check_at) <= seconds(1));
    let dropped = secrets.carry_out(at(61.0), &live);
    assert_eq!(
        dropped.bundle.certificates(),
        &created.bundle.certificates()[1..]
    );
    assert!(matches!(dropped.changes[..], [CaChange::Expired { .. }]));
}

#[test]
fn the_wait_starts_again_when_a_configuration_loses_the_successor() {
    let (mut secrets, live) = Secrets::installed();
    let one = live[0].clone();
    let two = secrets.carry_out(at(40.0), &live).bundle;
    let both = [two.clone(), two.clone()];
    secrets.carry_out(at(41.0), &both);
    let lost = secrets.carry_out(at(42.0), &[two, one]);
    assert_eq!(lost.phase(), RotationPhase::Publishing);
    secrets.carry_out(at(42.5), &both);
    assert_eq!(
        secrets.carry_out(at(44.4), &both).phase(),
        RotationPhase::Settling
    );
    assert_eq!(
        secrets.carry_out(at(44.5), &both).phase(),
        RotationPhase::Stable
    );
}

#[test]
fn a_certificate_waits_for_the_new_ca_until_its_last_sixth() {
    let (mut secrets, live) = Secrets::installed();
    secrets.carry_out(at(14.0), &live);
    secrets.carry_out(at(28.0), &live);
    assert_eq!(secrets.expiry(0), at(48.0));
    let created = secrets.carry_out(at(42.0), &live);
    assert_eq!(
        created.actions[0],
        SecretAction::UpdateBundle,
        "it has been due since 41.3, but the CA has priority"
    );
    let waits = secrets.plan(at(44.0), &live);
    assert_eq!(waits.actions[0], SecretAction::Keep);
    let urgent = secrets.carry_out(at(45.0), &live);
    assert_eq!(urgent.actions[0], SecretAction::Issue(IssueReason::Due));
    assert_eq!(secrets.expiry(0), at(60.0), "it expires with its CA");
    let capped = secrets.plan(at(59.0), &live);
    assert_eq!(
        capped.actions[0],
        SecretAction::Keep,
        "a new one would not expire later"
    );
}

#[test]
fn an_expired_ca_is_replaced_at_once() {
    let (mut secrets, live) = Secrets::installed();
    let plan = secrets.carry_out(at(1000.0), &live);
    assert_eq!(plan.phase(), RotationPhase::Stable);
    assert!(matches!(
        plan.actions[0],
        SecretAction::Issue(IssueReason::Unusable(_))
    ));
    let current = plan.state.current.unwrap();
    assert!(current.certificate().validity().is_valid_at(at(1000.0)));
}

#[test]
fn a_clock_that_is_set_back_does_not_extend_the_wait() {
    let (mut secrets, live) = Secrets::installed();
    let two = secrets.carry_out(at(40.0), &live).bundle;
    let both = [two.clone(), two];
    secrets.carry_out(at(50.0), &both);
    secrets.carry_out(at(41.0), &both);
    assert_eq!(
        secrets.carry_out(at(43.0), &both).phase(),
        RotationPhase::Stable
    );
}

#[test]
fn a_lost_ca_stays_trusted() {
    type Damage = fn(&mut SecretData);
    let damages: [Damage; 4] = [
        SecretData::clear,
        |data| data.values_mut().for_each(|value| value.0.clear()),
        |data| drop(data.insert("ca.key".into(), ByteString(b"garbage".to_vec()))),
        |data| drop(data.insert("ca.crt".into(), ByteString(b"garbage".to_vec()))),
    ];
    for damage in damages {
        let (mut secrets, live) = Secrets::installed();
        let old = live[0].certificates()[0].clone();
        damage(&mut secrets.ca);
        let repaired = secrets.carry_out(at(1.0), &live);
        assert_eq!(repaired.phase(), RotationPhase::Publishing);
        assert!(repaired.bundle.has_certificate(&old));
        assert_eq!(
            repaired.actions,
            [SecretAction::UpdateBundle, SecretAction::UpdateBundle]
        );
        let both = [repaired.bundle.clone(), repaired.bundle];
        secrets.carry_out(at(1.5), &both);
        let done = secrets.carry_out(at(3.5), &both);
        assert_eq!(done.actions[0], SecretAction::Issue(IssueReason::NewCa));
        assert!(
            done.bundle.has_certificate(&old),
            "slow replicas may serve its certificates"
        );
    }
}

#[test]
fn if_the_ca_and_a_certificate_are_lost_a_new_ca_issues_at_once() {
    let (mut secrets, live) = Secrets::installed();
    let old = live[0].certificates()[0].clone();
    secrets.ca.clear();
    secrets.serving[0] = None;
    let repaired = secrets.carry_out(at(1.0), &live);
    assert!(matches!(
        repaired.actions[0],
        SecretAction::Issue(IssueReason::Unusable(_))
    ));
    assert_eq!(
        repaired.actions[1],
        SecretAction::UpdateBundle,
        "a valid certificate waits for the live bundle"
    );
    assert!(repaired.bundle.has_certificate(&old));
}

#[test]
fn after_a_restore_of_the_ca_secret_the_newer_ca_stays_trusted() {
    let (mut secrets, live) = Secrets::installed();
    let backup = secrets.ca.clone();
    let two = secrets.carry_out(at(40.0), &live).bundle;
    let both = [two.clone(), two.clone()];
    secrets.carry_out(at(40.1), &both);
    secrets.carry_out(at(42.2), &both);
    secrets.ca = backup;
    let second: Bundle = [two.certificates()[1].clone()].into_iter().collect();
    let restored = secrets.carry_out(at(43.0), &[second.clone(), second]);
    assert!(restored.bundle.has_certificate(&two.certificates()[1]));
    assert!(
        restored
            .actions
            .iter()
            .all(|action| !matches!(action, SecretAction::Issue(_)))
    );
}

#[test]
fn a_certificate_of_an_untrusted_ca_is_replaced() {
    let (mut secrets, live) = Secrets::installed();
    let untrusted_ca = CertificateWithKey::new_ca(now(), seconds(3600)).unwrap();
    let issued = untrusted_ca
        .issue(&operator_service(), now(), seconds(20))
        .unwrap();
    let bundle: Bundle = [untrusted_ca.certificate().clone()].into_iter().collect();
    secrets.serving[0] = Some(issued.to_secret(&bundle));
    let plan = secrets.carry_out(at(1.0), &live);
    assert!(matches!(
        plan.actions[0],
        SecretAction::Issue(IssueReason::Unusable(_))
    ));
    assert!(!plan.bundle.has_certificate(untrusted_ca.certificate()));
}

#[test]
fn without_a_webhook_configuration_only_the_settle_time_counts() {
    let (mut secrets, _) = Secrets::installed();
    assert_eq!(
        secrets.carry_out(at(40.0), &[]).phase(),
        RotationPhase::Settling
    );
    assert_eq!(
        secrets.carry_out(at(42.0), &[]).phase(),
        RotationPhase::Stable
    );
}

#[test]
fn the_next_reconcile_is_at_most_a_minute_away() {
    let year = seconds(365 * 24 * 3600);
    let plan = plan(RotationInput {
        now: now(),
        lifetimes: Lifetimes {
            ca: year,
            certificate: year,
            settle_time: seconds(60),
        },
        state: CaState::default(),
        secrets: &[],
        live: &[],
    })
    .unwrap();
    assert_eq!(plan.check_at, at(60.0));
}
