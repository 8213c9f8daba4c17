//! Simulates several rotations in compressed time. Everything can be late: the leader writes one
//! bundle after the other and sees them later, replicas load Secrets later, and the leader dies
//! between any two writes. At each step, the live bundle of every configuration must accept the
//! certificate of every replica.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::ByteString;
use proptest::prelude::*;

use crate::{
    base::time::after,
    certs::{
        SecretData,
        bundle::Bundle,
        rotation::{
            serving_secret::{SecretAction, ServingSecret},
            state::CaState,
            *,
        },
        serving::slot::CertificateSlot,
        serving_certificate::{CA_CRT, TLS_CRT},
    },
    settings::Lifetimes,
    testing::certificates::{endpoints, now},
};

const CA: u64 = 60;
const CERTIFICATE: u64 = 20;
const SETTLE: u64 = 2;

/// The number of steps by which anything may be late.
const MAX_DELAY: usize = 6;

/// The number of steps for which a configuration cannot be written: several times the settle time.
const STUCK: usize = 50;

/// The actions of one step. An action that is [`MAX_DELAY`] steps late happens anyway.
#[derive(Clone, Debug)]
struct Step {
    millis: u64,
    /// A reconcile of the leader, which dies after this number of writes.
    reconcile: Option<usize>,
    observe: [bool; 3],
    load: [bool; 4],
    damage: Vec<Damage>,
    /// A configuration that cannot be written for the next [`STUCK`] steps.
    stuck: Option<usize>,
}

#[derive(Clone, Copy, Debug)]
enum Damage {
    CaDeleted,
    CaKeyGarbled,
    NextGarbled,
    CertificateDeleted(usize),
    CertificateGarbled(usize),
    BundleEmptied(usize),
}

/// Three configurations; the first two call the first Service.
const CALLS: [usize; 3] = [0, 0, 1];

struct World {
    now: Timestamp,
    ca: SecretData,
    serving: [Option<SecretData>; 2],
    /// `None` until registered.
    live: [Option<Bundle>; 3],
    observed: [Option<Bundle>; 3],
    /// Bundles that were emptied by hand and are not repaired yet.
    broken: [bool; 3],
    /// Two replicas with two Services each.
    slots: Vec<CertificateSlot>,
    idle: [usize; 8],
    stuck: [usize; 3],
    changes: usize,
    /// The second replica sees the Secrets, but not the configurations.
    second_is_blind: bool,
}

impl World {
    fn new(second_is_blind: bool) -> Self {
        let slots = [endpoints(), endpoints()].concat();
        Self {
            now: now(),
            ca: SecretData::new(),
            serving: [None, None],
            live: [None, None, None],
            observed: [None, None, None],
            broken: [false; 3],
            slots: slots.into_iter().map(CertificateSlot::new).collect(),
            idle: [0; 8],
            stuck: [0; 3],
            changes: 0,
            second_is_blind,
        }
    }

    fn step(&mut self, step: &Step) {
        self.now = after(self.now, Duration::from_millis(step.millis));
        self.stuck = self.stuck.map(|steps| steps.saturating_sub(1));
        if let Some(index) = step.stuck {
            self.stuck[index] = STUCK;
        }
        for damage in &step.damage {
            self.damage(*damage);
        }
        self.idle = self.idle.map(|steps| steps + 1);
        for (index, observe) in step.observe.into_iter().enumerate() {
            if observe || self.is_overdue(index) {
                self.idle[index] = 0;
                self.observed[index].clone_from(&self.live[index]);
            }
        }
        for (index, load) in step.load.into_iter().enumerate() {
            if load || self.is_overdue(3 + index) {
                self.idle[3 + index] = 0;
                let slot = &mut self.slots[index];
                slot.set_secret(self.serving[index % 2].as_ref());
            }
        }
        if step.reconcile.is_some() || self.is_overdue(7) {
            self.idle[7] = 0;
            self.reconcile(step.reconcile.unwrap_or(usize::MAX));
        }
        for (index, slot) in self.slots.iter_mut().enumerate() {
            // Every configuration that calls the Service must accept the certificate.
            let live = CALLS
                .iter()
                .zip(&self.live)
                .filter(|(called, _)| **called == index % 2)
                .filter_map(|(_, live)| live.clone())
                .reduce(|one, other| one.intersection(&other));
            if index < 2 || !self.second_is_blind {
                slot.set_live_bundles(Vec::from_iter(live));
            }
            slot.choose_again(self.now);
        }
    }

    fn is_overdue(&self, clock: usize) -> bool {
        self.idle[clock] > MAX_DELAY
    }

    /// Does what the leader does, one write after the other.
    fn reconcile(&mut self, mut writes: usize) {
        let (state, _) = CaState::decode(&self.ca);
        let secrets: Vec<ServingSecret> = endpoints()
            .into_iter()
            .zip(&self.serving)
            .map(|(endpoint, data)| ServingSecret::new(endpoint.service, data.as_ref()))
            .collect();
        let observed: Vec<Bundle> = self.observed.iter().flatten().cloned().collect();
        let seconds = Duration::from_secs;
        let plan = plan(RotationInput {
            now: self.now,
            lifetimes: Lifetimes {
                ca: seconds(CA),
                certificate: seconds(CERTIFICATE),
                settle_time: seconds(SETTLE),
            },
            state,
            secrets: &secrets,
            live: &observed,
        })
        .unwrap();
        let mut alive = |changed: bool| {
            if !changed {
                return true;
            }
            let alive = writes > 0;
            writes = writes.saturating_sub(1);
            alive
        };
        let wanted = plan.state.encode();
        if !alive(wanted != self.ca) {
            return;
        }
        self.ca = wanted;
        self.changes += plan
            .changes
            .iter()
            .filter(|change| matches!(change, CaChange::Activated { .. }))
            .count();
        for (index, action) in plan.actions.iter().enumerate() {
            if !alive(*action != SecretAction::Keep) {
                return;
            }
            if let (SecretAction::Issue(_), Some(current)) = (action, &plan.state.current) {
                let service = &endpoints()[index].service;
                let issued = current
                    .issue(service, self.now, seconds(CERTIFICATE))
                    .unwrap();
                self.serving[index] = Some(issued.to_secret(&plan.bundle));
            } else if let Some(data) = &mut self.serving[index] {
                let bundle = ByteString(plan.bundle.to_pem().into_bytes());
                data.insert(CA_CRT.into(), bundle);
            }
        }
        for (index, called) in CALLS.into_iter().enumerate() {
            // A configuration is created when the first replica serves a certificate that the
            // bundle verifies.
            let slot = &self.slots[called];
            let ready = slot.current().is_some_and(|certificate| {
                let service = &slot.endpoint().service;
                let bundle = Some(&plan.bundle);
                certificate.verify(service, bundle, self.now).is_ok()
            });
            let wanted = Some(plan.bundle.clone());
            let changed = self.live[index] != wanted;
            if self.stuck[index] > 0 {
                continue;
            }
            if (ready || self.live[index].is_some()) && alive(changed) {
                self.live[index] = wanted;
                self.broken[index] = false;
            }
        }
    }

    fn damage(&mut self, damage: Damage) {
        match damage {
            Damage::CaDeleted => self.ca.clear(),
            Damage::CaKeyGarbled => {
                let garbage = ByteString(b"garbage".to_vec());
                self.ca.insert("ca.key".into(), garbage);
            }
            Damage::NextGarbled => {
                let garbage = ByteString(b"garbage".to_vec());
                self.ca.insert("next.crt".into(), garbage);
            }
            Damage::CertificateDeleted(index) => self.serving[index] = None,
            Damage::CertificateGarbled(index) => {
                let data = self.serving[index].as_mut();
                if let Some(crt) = data.and_then(|data| data.get_mut(TLS_CRT)) {
                    crt.0.truncate(100);
                }
            }
            Damage::BundleEmptied(index) => {
                if self.live[index].is_some() {
                    self.live[index] = Some(Bundle::default());
                    self.broken[index] = true;
                }
            }
        }
    }

    fn assert_every_call_is_answered(&self) {
        for (index, slot) in self.slots.iter().enumerate() {
            for (configuration, live) in self.live.iter().enumerate() {
                let called = CALLS[configuration] == index % 2;
                let (Some(live), true, false) = (live, called, self.broken[configuration]) else {
                    continue;
                };
                // A replica without a certificate is not ready, so nobody calls it.
                let Some(certificate) = slot.current() else {
                    continue;
                };
                let service = &slot.endpoint().service;
                if let Err(error) = certificate.verify(service, Some(live), self.now) {
                    panic!(
                        "at {}: configuration {configuration}, replica {}: {error}; bundle {live:?}",
                        self.now,
                        index / 2,
                    );
                }
            }
        }
    }
}

/// Generates steps from a seed, so that one number reproduces a failure.
struct Steps {
    seed: u64,
    /// The number of steps from one damage to the next. 0 means never.
    damage_every: u64,
    taken: u64,
}

impl Steps {
    fn below(&mut self, bound: u64) -> u64 {
        self.seed = self.seed.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.seed;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        (mixed ^ (mixed >> 31)) % bound
    }

    fn one_of<T: Copy, const N: usize>(&mut self, choices: [T; N]) -> T {
        choices[usize::try_from(self.below(N as u64)).unwrap()]
    }

    fn next(&mut self) -> Step {
        self.taken += 1;
        let damages = if self.taken.checked_rem(self.damage_every) == Some(0) {
            1 + self.below(2)
        } else {
            0
        };
        let damage = (0..damages)
            .map(|_| {
                self.one_of([
                    Damage::CaDeleted,
                    Damage::CaKeyGarbled,
                    Damage::NextGarbled,
                    Damage::CertificateDeleted(0),
                    Damage::CertificateDeleted(1),
                    Damage::CertificateGarbled(0),
                    Damage::BundleEmptied(0),
                    Damage::BundleEmptied(2),
                ])
            })
            .collect();
        let dies_after = self.one_of([0, 1, 2, 3, 4, 5, usize::MAX, usize::MAX, usize::MAX]);
        Step {
            millis: 50 + self.below(200),
            reconcile: (self.below(2) == 0).then_some(dies_after),
            observe: std::array::from_fn(|_| self.below(2) == 0),
            load: std::array::from_fn(|_| self.below(2) == 0),
            damage,
            // If the CA is lost while a configuration cannot be written for long, calls must fail.
            stuck: (self.damage_every == 0 && self.below(150) == 0).then(|| self.one_of([0, 1, 2])),
        }
    }
}

fn run(seed: u64, damage_every: u64, steps: usize) -> World {
    // Without damage, the phases suffice. After damage, replicas must know the live bundle.
    let mut world = World::new(damage_every == 0);
    let mut source = Steps {
        seed,
        damage_every,
        taken: 0,
    };
    for _ in 0..steps {
        let step = source.next();
        world.step(&step);
        world.assert_every_call_is_answered();
    }
    world
}

proptest! {
    // A smaller seed is not a simpler case.
    #![proptest_config(ProptestConfig { cases: 2, max_shrink_iters: 0, ..ProptestConfig::default() })]

    #[test]
    fn no_call_fails_while_the_ca_changes_several_times(seed: u64) {
        let world = run(seed, 0, 800);
        prop_assert!(world.changes >= 2, "the CA changed {} times", world.changes);
        let bundle = CaState::decode(&world.ca).0.bundle();
        prop_assert!(bundle.certificates().len() <= 3, "{bundle:?}");
    }

    #[test]
    #[ignore = "slow: make test-all"]
    fn no_call_fails_while_secrets_and_bundles_are_damaged_by_hand(seed: u64) {
        run(seed, 53, 500);
    }
}
