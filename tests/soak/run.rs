//! The main loop of the soak test: it performs the scheduled actions, measures the replicas, and
//! creates the report.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use serde_json::{Value, json};

use crate::calls::{Calls, Checker};
use crate::history::History;
use crate::installation::{ConfigChanges, Installation};
use crate::model::Model;
use crate::object_changes::{self, ObjectChanges};
use crate::processes::{self, ProcessRecord, Sample};
use crate::random::Random;
use crate::report::Report;
use crate::results::Results;
use crate::schedule::{self, Action};
use crate::support::issuer::{CONFIGURATIONS, live_bundle};
use crate::support::wait::within;
use crate::writes::{self, Reasons};

/// The number of calls per second.
const RATE: u32 = 50;
const TICK: Duration = Duration::from_millis(100);
const MEASURE_EVERY: Duration = Duration::from_secs(1);
const PRINT_EVERY: Duration = Duration::from_secs(10);
/// The time limit for the start of a process.
const STARTING: Duration = Duration::from_secs(5);
/// The time limit until the operator is idle.
const SETTLING: Duration = Duration::from_secs(60);
/// The time until the status shows the last change. A node is ready 10 s after a new spec if its
/// config daemon reports nothing, and the status of its policies follows.
const LAST_STATUS: Duration = Duration::from_secs(16);
/// The time of the measurement while the operator is idle.
const IDLE_TIME: Duration = Duration::from_secs(6);
/// The time until interrupted watches work again: the longest pause between two attempts, and a
/// list.
const WATCHES_ARE_BACK: Duration = Duration::from_secs(15);
/// The time limit for the start of the API server.
const API_SERVER_START: Duration = Duration::from_secs(120);

/// The state of a run.
struct Run {
    installation: Installation,
    history: Arc<History>,
    results: Arc<Results>,
    started: Instant,
    /// The current process of each replica.
    processes: [Option<ProcessRecord>; 2],
    ended: Vec<ProcessRecord>,
    kills: usize,
    /// The numbers of the calls during each restart of the API server.
    restarts: Vec<Range<usize>>,
    leaders: Vec<bool>,
    leaderships: usize,
    cas: BTreeSet<String>,
}

/// Runs for `seconds`. Returns true if there are no errors.
pub(crate) async fn run(seconds: u64, seed: u64) -> Result<bool> {
    let length = Duration::from_secs(seconds);
    println!("soak: {seconds} s, seed {seed}; starting a cluster");
    let installation = Installation::prepare(length).await?;
    let admin = installation.cluster.admin().clone();
    let history = Arc::new(History::default());
    object_changes::begin(&admin, &history).await?;
    let mut before = Vec::new();
    for replica in &installation.replicas {
        before.push(Sample::take(replica, Instant::now()).await?);
    }
    let mut run = Run {
        installation,
        history: Arc::clone(&history),
        results: Arc::new(Results::new()),
        started: Instant::now(),
        processes: [Some(ProcessRecord::begin(0)), Some(ProcessRecord::begin(1))],
        ended: Vec::new(),
        kills: 0,
        restarts: Vec::new(),
        leaders: vec![false; 2],
        leaderships: 1,
        cas: BTreeSet::new(),
    };
    println!(
        "{RATE} calls per second; {} scheduled actions",
        schedule::actions(length).len()
    );
    let results = Arc::clone(&run.results);
    let mut random = Random::new(seed);
    let checker = Checker {
        admin: admin.clone(),
        model: Arc::new(Model::new()),
        history: Arc::clone(&history),
        results: Arc::clone(&results),
    };
    let config_changes = ConfigChanges::start(&admin, &history, &results);
    let object_changes = ObjectChanges::start(
        &admin,
        &history,
        &results,
        Random::new(seed ^ random.below(usize::MAX) as u64),
    );
    let calls = Calls::start(checker, RATE, random);
    run.run_schedule(length, &object_changes, &config_changes)
        .await?;

    calls.stop().await;
    let changes = object_changes.stop().await;
    let toggles = config_changes.count();
    config_changes.stop(&admin).await?;
    let idle_from = run.wait_until_idle(&before).await;
    run.finish(length, changes, toggles, idle_from)
}

impl Run {
    /// Performs the scheduled actions, and measures the replicas.
    async fn run_schedule(
        &mut self,
        length: Duration,
        object_changes: &ObjectChanges,
        config_changes: &ConfigChanges,
    ) -> Result<()> {
        let mut actions = schedule::actions(length).into_iter().peekable();
        let (mut measured, mut printed) = (Instant::now(), Instant::now());
        while self.started.elapsed() < length {
            if let Some((_, action)) = actions.next_if(|(at, _)| *at <= self.started.elapsed()) {
                self.perform(action).await?;
            }
            if measured.elapsed() >= MEASURE_EVERY {
                measured = Instant::now();
                self.measure().await;
            }
            if printed.elapsed() >= PRINT_EVERY {
                printed = Instant::now();
                self.progress(object_changes.changes(), config_changes.count());
            }
            tokio::time::sleep(TICK).await;
        }
        Ok(())
    }

    async fn perform(&mut self, action: Action) -> Result<()> {
        let at = self.started.elapsed().as_secs();
        match action {
            Action::Kill(replica) => {
                println!("[{at:>4} s] replica {} is killed", replica + 1);
                self.results.replica_killed();
                self.installation.replicas[replica].kill();
                self.ended.extend(self.processes[replica].take());
                self.leaders[replica] = false;
                self.kills += 1;
            }
            Action::Start(replica) => {
                self.installation.replicas[replica].start()?;
                self.processes[replica] = Some(ProcessRecord::begin(replica));
            }
            Action::RestartApiServer(away) => {
                println!(
                    "[{at:>4} s] the API server is killed, and starts again after {} s",
                    away.as_secs()
                );
                let since = Instant::now();
                self.results.api_server_stopped();
                // The API server answers calls before it is ready.
                self.history
                    .interrupted(since, since + away + API_SERVER_START);
                self.installation.cluster.stop_api_server();
                let first_call = self.installation.cluster.calls()?.len();
                tokio::time::sleep(away).await;
                self.installation.cluster.start_api_server().await?;
                self.results.api_server_started();
                self.history
                    .interrupted(since, Instant::now() + WATCHES_ARE_BACK);
                self.restarts
                    .push(first_call..self.installation.cluster.calls()?.len());
                // The previous leader may have lost the Lease, and either replica can be the leader
                // now.
                self.leaderships += 2;
                println!(
                    "[{:>4} s] the API server is ready",
                    self.started.elapsed().as_secs()
                );
            }
        }
        Ok(())
    }

    async fn measure(&mut self) {
        for (replica, process) in self.processes.iter_mut().enumerate() {
            let Some(process) = process else { continue };
            // A process that has just started does not respond yet.
            let Ok(sample) =
                Sample::take(&self.installation.replicas[replica], process.started).await
            else {
                continue;
            };
            let readiness = self.installation.replicas[replica]
                .health()
                .get("/readyz")
                .await;
            if let Ok((503, checks)) = readiness
                && sample.age > STARTING
            {
                let at = self.started.elapsed().as_secs();
                let failed = checks.lines().filter(|line| line.starts_with("[-]"));
                for check in failed {
                    println!("[{at:>4} s] replica {} is not ready: {check}", replica + 1);
                }
            }
            if sample.leads && !self.leaders[replica] {
                self.leaderships += 1;
            }
            self.leaders[replica] = sample.leads;
            process.samples.push(sample);
        }
        let (kind, name) = CONFIGURATIONS[0];
        let live = live_bundle(self.installation.cluster.admin(), kind, name).await;
        let blocks = live.unwrap_or_default();
        let blocks = blocks.split_inclusive("-----END CERTIFICATE-----\n");
        self.cas.extend(blocks.map(str::to_owned));
    }

    fn progress(&self, changes: usize, config_changes: usize) {
        let totals = self.results.totals();
        let processes: Vec<String> = self
            .processes
            .iter()
            .flatten()
            .filter_map(|process| Some((process.replica + 1, process.samples.last()?)))
            .map(|(replica, sample)| {
                format!(
                    "{replica}{}: {:.0} MiB, {} files, {} tasks",
                    if sample.leads { " leads" } else { "" },
                    sample.memory_mib,
                    sample.files,
                    sample.tasks
                )
            })
            .collect();
        println!(
            "[{:>4} s] {} answers, {} wrong, {} failed ({} lost to kills, {} to the API server); {} CAs, {changes} changes, {config_changes} config changes; {}",
            self.started.elapsed().as_secs(),
            totals.answered,
            totals.wrong.0,
            totals.failed.0,
            totals.lost_to_kills,
            totals.lost_to_the_api_server,
            self.cas.len(),
            processes.join("; ")
        );
    }

    /// Waits until no load is left, and checks that there are no writes. Returns the number of
    /// earlier calls.
    async fn wait_until_idle(&mut self, before: &[Sample]) -> Result<usize> {
        for (number, process) in self.processes.iter_mut().enumerate() {
            // Wait for the effects of the last kill.
            if process.is_none() {
                self.installation.replicas[number].start()?;
                *process = Some(ProcessRecord::begin(number));
            }
            self.installation.replicas[number].ready().await?;
        }
        within(SETTLING, "the replicas to be idle", async || {
            for (replica, process) in self.installation.replicas.iter().zip(&self.processes) {
                let started = process
                    .as_ref()
                    .map_or(self.started, |process| process.started);
                let now = Sample::take(replica, started).await?;
                // A replica keeps the caches of a leader after it has lost the Lease.
                let mut earlier = process.iter().flat_map(|process| &process.samples);
                let has_led = now.leads || earlier.any(|sample| sample.leads);
                let first = before
                    .iter()
                    .find(|sample| sample.leads == has_led)
                    .context("the first measurement needs a leader and another replica")?;
                processes::ensure_no_leak(first, &now)?;
                processes::ensure_no_closed_connection(replica.webhook(), now.connections)?;
            }
            Ok(())
        })
        .await?;
        tokio::time::sleep(LAST_STATUS).await;
        let count = self.installation.cluster.calls()?.len();
        tokio::time::sleep(IDLE_TIME).await;
        Ok(count)
    }

    fn finish(
        mut self,
        length: Duration,
        changes: usize,
        config_changes: usize,
        idle_from: Result<usize>,
    ) -> Result<bool> {
        let totals = self.results.totals();
        let mut report = Report::default();
        println!("\nafter {} s", self.started.elapsed().as_secs());
        report.figure("seconds", length.as_secs());
        report.figure("correct_answers", totals.answered);
        report.figure(
            "correct_answers_with_one_possible_outcome",
            totals.decided_by_one_state,
        );
        report.figure("wrong_answers", totals.wrong.0);
        report.figure("failed_calls", totals.failed.0);
        report.figure("calls_lost_to_kills", totals.lost_to_kills);
        report.figure(
            "calls_lost_to_the_api_server",
            totals.lost_to_the_api_server,
        );
        report.figure("slowest_answer_ms", milliseconds(totals.slowest));
        for (when, age) in [
            ("", totals.oldest),
            ("_after_outages", totals.oldest_after_outages),
        ] {
            let name = format!("longest_store_delay{when}_ms");
            report.figure(&name, milliseconds(age.stores));
            let name = format!("longest_registration_delay{when}_ms");
            report.figure(&name, milliseconds(age.registered));
        }
        report.figure("certificate_authorities", self.cas.len());
        report.figure("changes", changes);
        report.figure("config_changes", config_changes);
        report.figure("kills", self.kills);
        report.figure("api_server_restarts", self.restarts.len());
        report.figure("leaderships", self.leaderships);
        for (count, lines) in [&totals.wrong, &totals.failed] {
            if *count > 0 {
                report.error(format!("{count} calls: {lines:#?}"));
            }
        }
        if totals.answered < usize::try_from(length.as_secs())? * 5 {
            report.error("too few calls were answered for a result");
        }
        self.ended
            .extend(self.processes.iter_mut().filter_map(Option::take));
        let processes: Vec<Value> = self.ended.iter().map(ProcessRecord::as_json).collect();
        for process in &self.ended {
            report.check(process.ensure_constant_memory());
        }
        report.figure("processes", processes);
        let idle_from = match idle_from {
            Ok(idle_from) => idle_from,
            Err(error) => {
                report.error(format!("{error:#}"));
                usize::MAX
            }
        };
        let reasons = Reasons {
            config_changes: config_changes + 1,
            leaderships: self.leaderships,
            changes,
            seconds: usize::try_from(self.started.elapsed().as_secs())?,
        };
        let calls = self.installation.cluster.calls()?;
        let findings = writes::examine(&calls, &self.restarts, idle_from, reasons);
        report.figures(findings.as_json());
        for error in findings.errors {
            report.error(error);
        }
        if report.finish()? {
            return Ok(true);
        }
        for replica in &self.installation.replicas {
            let log = replica.log(usize::MAX);
            // The calls have already reported the errors of responses.
            let lines: Vec<&str> = log.lines().filter(|line| !line.contains("uid=")).collect();
            let end = lines.len().saturating_sub(40);
            println!("the end of a replica's log:\n{}", lines[end..].join("\n"));
        }
        Ok(false)
    }
}

fn milliseconds(time: Duration) -> Value {
    json!(u64::try_from(time.as_millis()).unwrap_or(u64::MAX))
}
