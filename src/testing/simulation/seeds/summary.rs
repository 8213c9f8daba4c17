//! Runs many seeds, and reports their counts and their failures.

use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    num::NonZero,
    panic::catch_unwind,
    thread,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;

use super::{
    seed,
    situations::{PREFIX, SITUATIONS},
};
use crate::testing::simulation::{
    checks::Check,
    journal::{Detail, SeedResult},
};

/// The number of seeds in which each action, fault and phase must occur.
const ENOUGH_SEEDS: u64 = 200;
/// The number of seeds that the report shows for each rule and each situation.
const DESCRIBED_SEEDS: usize = 20;

/// The phases that must occur. The report also counts all others.
const PHASES: [&str; 33] = [
    "a link is lost",
    "a NIC is reset",
    "a pod without its VF is reported",
    "the watch of a new hold is late",
    "Kured drains a node",
    "Medik8s drains a node",
    "an upgrade adds a node first",
    "a person cordons all nodes",
    "a person hands a cordon over",
    "an accident meets a server at rest",
    "a pod restarts after a drain",
    "nodestates request Drain_Required",
    "nodestates request Reboot_Required",
    "nodestates drain Draining",
    "nodestates drain DrainComplete",
    "nodestates syncStatus Failed",
    "nodestates is canary",
    "nodestates Ready NodeConfigurationReady",
    "nodestates Progressing ConfiguringNode",
    "nodestates Progressing DrainingNode",
    "nodestates Progressing Paused",
    "nodestates Progressing WaitingForCanary",
    "nodestates Progressing CanaryFailed",
    "nodestates Progressing OutsideMaintenanceWindow",
    "nodestates Degraded ConfigurationFailed",
    "nodestates Degraded RebootLoop",
    "nodestates DrainDegraded DrainFailed",
    "nodes move Drain",
    "nodes move Stop",
    "nodes move Start",
    "config daemon hangs",
    "config daemon abandons its work",
    "machine config operator reboots a node",
];

#[derive(Default)]
pub(crate) struct Summary {
    seeds: u64,
    counts: BTreeMap<String, u64>,
    /// The seeds that have had each situation.
    situations: BTreeMap<String, BTreeSet<u64>>,
    /// The facts of each seed that fails, by the check and the rule.
    failures: BTreeMap<(Check, &'static str), BTreeMap<u64, String>>,
    /// The lowest seed that fails, with its steps.
    first_failure: Option<(u64, Vec<String>)>,
}

impl Summary {
    /// Runs the seeds until they or the real time end. A failure stops no other seed.
    pub(crate) fn of_seeds(seeds: impl Iterator<Item = u64> + Send, limit: Duration) -> Self {
        let cpus = thread::available_parallelism().map_or(1, NonZero::get);
        let threads = env::var("SIM_THREADS").map_or(cpus, |text| text.parse().unwrap());
        let started = Instant::now();
        let seeds = Mutex::new(seeds);
        let summary = Mutex::new(Self::default());
        let next = || seeds.lock().next();
        thread::scope(|scope| {
            for _ in 0..threads {
                scope.spawn(|| {
                    while started.elapsed() < limit
                        && let Some(seed) = next()
                    {
                        let result = run_to_end(seed);
                        summary.lock().add(seed, result);
                    }
                });
            }
        });
        let summary = summary.into_inner();
        println!(
            "{} seeds in {:.0?} on {threads} threads",
            summary.seeds,
            started.elapsed()
        );
        summary
    }

    fn add(&mut self, seed: u64, result: SeedResult) {
        self.seeds += 1;
        for (what, count) in result.counts {
            if let Some(name) = what.strip_prefix(PREFIX) {
                self.situations
                    .entry(name.to_owned())
                    .or_default()
                    .insert(seed);
            }
            *self.counts.entry(what).or_default() += count;
        }
        if !result.failures.is_empty()
            && self
                .first_failure
                .as_ref()
                .is_none_or(|first| seed < first.0)
        {
            self.first_failure = Some((seed, result.lines));
        }
        for (rule, facts) in result.failures {
            // A long run shows its failures at once.
            println!("seed {seed} fails check {:?}: {}", rule.0, rule.1);
            self.failures.entry(rule).or_default().insert(seed, facts);
        }
    }

    /// Returns the counts, with a zero for everything that must occur but has not.
    fn all_counts(&self) -> BTreeMap<String, u64> {
        let phases = PHASES.map(|name| format!("phase: {name}"));
        let zeros = seed::disturbance_names()
            .chain(phases)
            .chain(["drains", "reboots", "smaller offers"].map(|name| format!("plan: {name}")))
            .map(|what| (what, 0));
        zeros.chain(self.counts.clone()).collect()
    }

    pub(crate) fn print_counts(&self) {
        for (what, count) in self.all_counts() {
            println!("{count:>8} {what}");
        }
        for (name, seeds) in &self.situations {
            let first: Vec<_> = seeds.iter().take(DESCRIBED_SEEDS).collect();
            println!("{name}: seeds {first:?}");
        }
    }

    /// Checks that each pinned seed has had its situation.
    pub(crate) fn assert_situations(&self) {
        let lost: Vec<_> = SITUATIONS
            .iter()
            .map(|(seed, name, _)| (seed, *name))
            .filter(|(seed, name)| {
                self.situations
                    .get(*name)
                    .is_none_or(|it| !it.contains(seed))
            })
            .collect();
        assert!(
            lost.is_empty(),
            "these seeds have lost their situations, and make simulate lists others: {lost:#?}"
        );
    }

    pub(crate) fn assert_complete(&self) {
        let mut missing = self.all_counts();
        missing.retain(|_, count| *count == 0);
        assert!(
            self.seeds < ENOUGH_SEEDS || missing.is_empty(),
            "these never occurred: {:?}",
            missing.keys()
        );
    }

    pub(crate) fn assert_passed(&self) {
        let Some((seed, steps)) = &self.first_failure else {
            return;
        };
        println!("\nthe steps of seed {seed}:\n{}", steps.join("\n"));
        for ((check, rule), seeds) in &self.failures {
            println!(
                "\ncheck {check:?}: {rule}: {} seeds: {:?}",
                seeds.len(),
                seeds.keys()
            );
            for (seed, facts) in seeds.iter().take(DESCRIBED_SEEDS) {
                println!("  seed {seed}: {facts:.300}");
            }
        }
        panic!(
            "{} rules fail. To see all writes of a seed: make simulate SIM_SEED={seed}",
            self.failures.len()
        );
    }
}

/// Runs a seed. A panic counts as a failure.
fn run_to_end(seed: u64) -> SeedResult {
    catch_unwind(|| seed::run(seed, Detail::Steps)).unwrap_or_else(|_| SeedResult {
        failures: [((Check::NoPanic, "the seed panics"), String::new())].into(),
        ..SeedResult::default()
    })
}
