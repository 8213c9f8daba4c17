//! The history of the cluster. Each fact that affects a decision has a list of versions, with the
//! time in which the version became effective. A response is correct if it fits a state that was
//! possible at its time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::lock;

/// The highest age of a state for a decision: the delay of the caches on a busy machine.
const LAG: Duration = Duration::from_secs(3);
/// The time until the API server calls an enabled webhook, or no longer calls a disabled one. The
/// leader and the API server may just have been killed.
const SWITCHING: Duration = Duration::from_secs(25);
/// The time for which old versions are kept.
const RETENTION: Duration = Duration::from_secs(180);

/// A fact that affects decisions and can change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fact {
    /// A NetworkAttachmentDefinition, or none.
    Network(usize),
    /// A node state.
    State(usize),
    /// A policy that can conflict with others on its node, or none.
    Policy(usize),
    /// The ConfigMap of the supported NICs.
    NicIds,
    /// The text in the ConfigMap of the injector.
    ControlSwitches,
    /// True if the webhook sets the defaults of policies.
    Defaulting,
    /// True if the webhook validates policies. Its registration changes shortly before or after the
    /// other one.
    Validation,
    /// True if the webhook injects pods.
    Injector,
}

/// The values of the facts that a request depends on.
pub(crate) type State = BTreeMap<Fact, Value>;

/// A version of a fact.
struct Version {
    /// The time of the request.
    requested: Instant,
    /// The latest time at which the version became effective.
    effective: Instant,
    value: Value,
}

/// A possible state, with its age at the time of the response.
pub(crate) struct Candidate {
    pub(crate) state: State,
    pub(crate) age: Age,
}

/// The age of a state.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Age {
    /// The age of the data in the caches.
    pub(crate) stores: Duration,
    /// The age of the webhook registrations.
    pub(crate) registered: Duration,
}

impl Age {
    /// Returns the higher age of both.
    pub(crate) fn max_of(self, other: Self) -> Self {
        Self {
            stores: self.stores.max(other.stores),
            registered: self.registered.max(other.registered),
        }
    }
}

/// The versions of all facts.
#[derive(Default)]
pub(crate) struct History(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    facts: BTreeMap<Fact, Vec<Version>>,
    /// The facts that are unknown at the moment.
    changing: BTreeSet<Fact>,
    /// The periods in which watches can be interrupted.
    interrupted: Option<(Instant, Instant)>,
}

impl History {
    /// Marks a fact as unknown until [`Self::changed`].
    pub(crate) fn changing(&self, fact: Fact) {
        lock(&self.0).changing.insert(fact);
    }

    /// Records a new value that was requested at `asked` and is effective now.
    pub(crate) fn changed(&self, fact: Fact, requested: Instant, value: Value) {
        let now = Instant::now();
        let mut inner = lock(&self.0);
        inner.changing.remove(&fact);
        let versions = inner.facts.entry(fact).or_default();
        versions.push(Version {
            requested,
            effective: now,
            value,
        });
        let expired = versions
            .windows(2)
            .take_while(|pair| pair[1].effective + RETENTION < now)
            .count();
        versions.drain(..expired);
    }

    /// Returns the last known value of a fact.
    pub(crate) fn latest(&self, fact: Fact) -> Value {
        let inner = lock(&self.0);
        let versions = inner.facts.get(&fact);
        versions
            .and_then(|versions| versions.last())
            .map_or_default(|version| version.value.clone())
    }

    /// Records that watches were interrupted at `since`, and can need until `until` to resume.
    pub(crate) fn interrupted(&self, since: Instant, until: Instant) {
        lock(&self.0).interrupted = Some((since, until));
    }

    /// Returns true if watches can be interrupted at this time.
    pub(crate) fn is_interrupted(&self, at: Instant) -> bool {
        let interrupted = lock(&self.0).interrupted;
        interrupted.is_some_and(|(_, until)| at < until)
    }

    /// Waits until all these facts are known.
    pub(crate) async fn wait_until_known(&self, facts: &[Fact]) {
        while facts
            .iter()
            .any(|fact| lock(&self.0).changing.contains(fact))
        {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Returns every possible state for a request that started at `from` and ended at `to`, with
    /// the newest first.
    pub(crate) fn candidates(&self, facts: &[Fact], from: Instant, to: Instant) -> Vec<Candidate> {
        let inner = lock(&self.0);
        let mut candidates = vec![Candidate {
            state: State::new(),
            age: Age::default(),
        }];
        for fact in facts {
            let possible_versions = inner.possible_versions(*fact, from, to);
            candidates = candidates
                .iter()
                .flat_map(|candidate| {
                    possible_versions.iter().map(|(value, age)| {
                        let mut state = candidate.state.clone();
                        state.insert(*fact, (*value).clone());
                        let age = candidate.age.max_of(*age);
                        Candidate { state, age }
                    })
                })
                .collect();
        }
        candidates.sort_by_key(|candidate| candidate.age);
        candidates
    }
}

impl Inner {
    fn possible_versions(&self, fact: Fact, from: Instant, to: Instant) -> Vec<(&Value, Age)> {
        let is_switch = matches!(fact, Fact::Defaulting | Fact::Validation | Fact::Injector);
        let lag = if is_switch { SWITCHING } else { LAG };
        let mut oldest = from.checked_sub(lag).unwrap_or(from);
        if let Some((since, until)) = self.interrupted
            && from < until
        {
            // A cache can already be behind when its watch is interrupted.
            oldest = oldest.min(since.checked_sub(LAG).unwrap_or(since));
        }
        let versions = self.facts.get(&fact).map_or_default(Vec::as_slice);
        let successors = versions.iter().skip(1).map(Some).chain([None]);
        versions
            .iter()
            .zip(successors)
            .filter(|(version, _)| version.requested <= to)
            .filter_map(|(version, successor)| {
                let over = successor.map_or(to, |successor| successor.effective);
                let behind = from.saturating_duration_since(over);
                let age = if is_switch {
                    Age {
                        registered: behind,
                        ..Age::default()
                    }
                } else {
                    Age {
                        stores: behind,
                        ..Age::default()
                    }
                };
                (over >= oldest).then_some((&version.value, age))
            })
            .collect()
    }
}
