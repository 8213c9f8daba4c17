//! Runs the real controllers for policies, drains, DRA and status against [`crate::testing::fake_api`],
//! in virtual time.
//!
//! A seed chooses a cluster and its disturbances, and gives the same writes each time. The
//! simulated servers know the truth about themselves, and use no rule of the operator. The
//! [`checks`] see only the servers, the objects and the JSON of the commands.
//!
//! | folder | subject |
//! | --- | --- |
//! | `actors` | the people, programs and servers of a cluster |
//! | `scenarios` | scripted tests |
//! | `seeds` | the course of a random test |
//! | `checks` | the promises of the operator |
//!
//! The files beside them have what all four share, such as the `world` and the `intent` of the
//! administrator.
//!
//! `make simulate` runs the test `new_seeds_pass_all_checks`, which reads these variables:
//!
//! | variable | effect |
//! | --- | --- |
//! | `SIM_SECONDS` | runs new seeds for this time. The default is 300 |
//! | `SIM_SEEDS` | runs a range of seeds instead, such as `0..1000`, or a list such as `7,20..30`. The report lists each seed that fails |
//! | `SIM_SEED` | runs one seed, and prints each step and each write |
//! | `SIM_LOG` | with `SIM_SEED`, also prints the log of the operator with this filter, such as `debug` |
//! | `SIM_THREADS` | the number of seeds that run side by side. The default is the number of CPUs |

mod actors;
mod checks;
mod intent;
mod journal;
mod objects;
mod random;
mod scenarios;
mod seeds;
mod world;

use std::{collections::BTreeSet, env, ops::Range, time::Duration};

use self::{
    journal::Detail,
    seeds::{pinned, seed, situations::SITUATIONS, summary::Summary},
};
use crate::base::time;

const FIXED_SEEDS: Range<u64> = 0..8;

fn assert_passed(seeds: &'static [u64]) {
    Summary::of_seeds(seeds.iter().copied(), Duration::MAX).assert_passed();
}

#[test]
fn the_first_seed_passes_all_checks() {
    Summary::of_seeds(FIXED_SEEDS.take(1), Duration::MAX).assert_passed();
}

#[test]
#[ignore = "slow: make test-all"]
fn fixed_seeds_pass_all_checks() {
    Summary::of_seeds(FIXED_SEEDS.skip(1), Duration::MAX).assert_passed();
}

#[test]
#[ignore = "slow: make test-all"]
fn a_new_leader_restarts_only_the_right_pods() {
    assert_passed(pinned::NEW_LEADERS);
}

#[test]
#[ignore = "slow: make test-all"]
fn a_new_pool_counts_a_drained_node_without_its_label() {
    assert_passed(pinned::NEW_POOL);
}

#[test]
#[ignore = "slow: make test-all"]
fn the_checks_accept_true_failures() {
    assert_passed(pinned::TRUE_FAILURES);
}

#[test]
#[ignore = "slow: make test-all"]
fn a_canary_proves_a_deletion_after_a_restore() {
    assert_passed(pinned::RESTORES);
}

#[test]
#[ignore = "slow: make test-all"]
fn the_plan_names_the_pods_of_unusual_drains() {
    assert_passed(pinned::UNUSUAL_DRAINS);
}

#[test]
#[ignore = "slow: make test-all"]
fn a_held_node_follows_the_edits_of_a_policy_that_it_loses() {
    assert_passed(pinned::EDITED_REMOVAL);
}

#[test]
#[ignore = "slow: make test-all"]
fn late_results_of_a_config_daemon_harm_no_node() {
    assert_passed(pinned::LATE_RESULTS);
}

#[test]
#[ignore = "slow: make test-all"]
fn repeated_work_of_a_config_daemon_ends_no_hold() {
    assert_passed(pinned::REPEATED_WORK);
}

#[test]
#[ignore = "slow: make test-all"]
fn a_missing_config_daemon_nic_or_condition_gives_no_false_alarm() {
    assert_passed(pinned::MISSING_PARTS);
}

#[test]
#[ignore = "slow: make test-all"]
fn the_canary_of_a_removal_keeps_its_mark_while_its_pool_is_missing() {
    assert_passed(pinned::MISSING_POOL);
}

#[test]
#[ignore = "slow: make test-all"]
fn a_late_label_or_another_order_of_nics_disturbs_nothing() {
    assert_passed(pinned::HARMLESS_STEPS);
}

#[test]
#[ignore = "slow: make test-all"]
fn a_node_in_a_change_shows_its_step_or_its_pause() {
    assert_passed(pinned::HIDDEN_REASONS);
}

#[test]
#[ignore = "slow: make test-all"]
fn pinned_seeds_have_their_situations_and_pass_all_checks() {
    let seeds = BTreeSet::from(SITUATIONS.map(|(seed, ..)| seed));
    let summary = Summary::of_seeds(seeds.into_iter(), Duration::MAX);
    summary.assert_passed();
    summary.assert_situations();
}

#[test]
#[ignore = "slow: make test-all"]
fn a_seed_gives_the_same_writes_each_time() {
    for seed in FIXED_SEEDS.skip(1).take(2) {
        let [first, second] = [(); 2].map(|()| seed::run(seed, Detail::Writes).lines);
        assert!(
            first.len() > 100,
            "seed {seed} has only {} lines",
            first.len()
        );
        for (first, second) in first.iter().zip(&second) {
            assert_eq!(first, second, "seed {seed}");
        }
        assert_eq!(first.len(), second.len(), "seed {seed}");
    }
}

#[test]
#[ignore = "runs for minutes: make simulate"]
fn new_seeds_pass_all_checks() {
    let variable = |name| env::var(name).ok().filter(|text| !text.is_empty());
    let number = |text: &str| text.parse::<u64>().unwrap();
    if let Some(seed) = variable("SIM_SEED") {
        let filter = variable("SIM_LOG").unwrap_or_else(|| "off".to_owned());
        let log = tracing_subscriber::fmt()
            .without_time()
            .with_ansi(false)
            .with_env_filter(filter);
        let run = || seed::run(number(&seed), Detail::Printed);
        let failures = tracing::subscriber::with_default(log.finish(), run).failures;
        return assert!(failures.is_empty(), "{failures:#?}");
    }
    let summary = if let Some(list) = variable("SIM_SEEDS") {
        let seeds = list
            .split(',')
            .flat_map(|part| match part.split_once("..") {
                Some((first, end)) => number(first)..number(end),
                None => number(part)..number(part) + 1,
            });
        Summary::of_seeds(seeds, Duration::MAX)
    } else {
        let seconds = variable("SIM_SECONDS").map_or(300, |text| number(&text));
        let first = time::now().as_millisecond().unsigned_abs();
        Summary::of_seeds(first..u64::MAX, Duration::from_secs(seconds))
    };
    summary.print_counts();
    summary.assert_passed();
    summary.assert_complete();
}
