//! Measures the memory, files, tasks and connections of each replica process once per second.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::operator::Operator;

/// The time after which a process no longer needs more memory.
const WARM: Duration = Duration::from_secs(10);
/// The number of samples for a median.
const WINDOW: usize = 6;
/// The allowed growth of a process in MiB, in addition to a tenth.
const ROOM_MIB: f64 = 8.0;

/// A measurement of a process.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Sample {
    /// The time since the start of the process.
    pub(crate) age: Duration,
    /// The resident memory.
    pub(crate) memory_mib: f64,
    /// The open files, including connections.
    pub(crate) files: usize,
    /// The running asynchronous tasks.
    pub(crate) tasks: usize,
    /// The connections of the webhook listener, according to the metrics.
    pub(crate) connections: usize,
    pub(crate) leads: bool,
}

impl Sample {
    /// Takes a sample.
    pub(crate) async fn take(replica: &Operator, started: Instant) -> Result<Self> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", replica.process_id()?))?;
        let resident = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
        let kib: f64 = resident
            .and_then(|line| line.trim().strip_suffix(" kB"))
            .context("no VmRSS")?
            .parse()?;
        let count = async |name: &str| -> Result<usize> {
            let value = replica.metric(name).await?.unwrap_or_default();
            #[allow(
                clippy::cast_possible_truncation,
                clippy::cast_sign_loss,
                reason = "a small count"
            )]
            Ok(value as usize)
        };
        Ok(Self {
            age: started.elapsed(),
            memory_mib: kib / 1024.0,
            files: replica.open_files()?,
            tasks: count("sriov_operator_tasks").await?,
            connections: count("sriov_operator_connections{listener=\"webhook\"}").await?,
            leads: count("leader_election_master_status{name=\"sriov-operator\"}").await? == 1,
        })
    }

    /// Returns the open files without the connections of the webhook listener.
    fn other_files(&self) -> usize {
        self.files.saturating_sub(self.connections)
    }

    /// Returns the tasks without those of webhook connections.
    fn other_tasks(&self) -> usize {
        self.tasks.saturating_sub(self.connections)
    }
}

/// The measurements of a process from its start to its end.
#[derive(Debug)]
pub(crate) struct ProcessRecord {
    pub(crate) replica: usize,
    pub(crate) started: Instant,
    pub(crate) samples: Vec<Sample>,
}

impl ProcessRecord {
    pub(crate) fn begin(replica: usize) -> Self {
        Self {
            replica,
            started: Instant::now(),
            samples: Vec::new(),
        }
    }

    fn age(&self) -> Duration {
        self.samples.last().map_or_default(|sample| sample.age)
    }

    /// Returns the memory after the warm-up and at the end, as medians. Returns nothing for a
    /// process with a short lifetime.
    pub(crate) fn memory(&self) -> Option<(f64, f64)> {
        let warm: Vec<&Sample> = self
            .samples
            .iter()
            .filter(|sample| sample.age >= WARM)
            .collect();
        (warm.len() >= 2 * WINDOW).then(|| {
            let (first, last) = (&warm[..WINDOW], &warm[warm.len() - WINDOW..]);
            (median(first), median(last))
        })
    }

    /// Returns true if the memory did not grow.
    pub(crate) fn ensure_constant_memory(&self) -> Result<()> {
        if let Some((warm, end)) = self.memory() {
            ensure!(
                end <= warm * 1.1 + ROOM_MIB,
                "replica {} grew from {warm:.1} to {end:.1} MiB in {} s",
                self.replica + 1,
                self.age().as_secs()
            );
        }
        Ok(())
    }

    pub(crate) fn as_json(&self) -> Value {
        let memory = self.memory();
        json!({
            "replica": self.replica + 1,
            "lived_seconds": self.age().as_secs(),
            "memory_warm_mib": memory.map(|(warm, _)| warm),
            "memory_end_mib": memory.map(|(_, end)| end),
        })
    }
}

fn median(samples: &[&Sample]) -> f64 {
    let mut memory: Vec<f64> = samples.iter().map(|sample| sample.memory_mib).collect();
    memory.sort_by(f64::total_cmp);
    memory.get(memory.len() / 2).copied().unwrap_or_default()
}

/// Checks that an idle process has no more files and tasks than before the load.
pub(crate) fn ensure_no_leak(before: &Sample, after: &Sample) -> Result<()> {
    ensure!(
        after.other_files() <= before.other_files() + 4,
        "{} files other than connections are open, and {} were before",
        after.other_files(),
        before.other_files()
    );
    ensure!(
        after.other_tasks() <= before.other_tasks() + 4,
        "{} tasks other than those of connections run, and {} did before",
        after.other_tasks(),
        before.other_tasks()
    );
    Ok(())
}

/// Checks that the kernel knows the other side of each connection of a process.
pub(crate) fn ensure_no_closed_connection(at: SocketAddr, counted: usize) -> Result<()> {
    let SocketAddr::V4(address) = at else {
        return Ok(());
    };
    // The kernel prints the address in the byte order of the machine, and then the port.
    let ip = u32::from_ne_bytes(address.ip().octets());
    let local = format!("{ip:08X}:{:04X}", address.port());
    let table = std::fs::read_to_string("/proc/net/tcp")?;
    let (mut established, mut closed_by_peer) = (0, 0);
    for line in table.lines() {
        let mut columns = line.split_whitespace().skip(1);
        if columns.next() != Some(&local) {
            continue;
        }
        match columns.nth(1) {
            Some("01") => established += 1,
            // The client has closed the connection, but the process has not.
            Some("08") => closed_by_peer += 1,
            _ => {}
        }
    }
    ensure!(
        closed_by_peer == 0,
        "{closed_by_peer} connections are open although their clients have closed them"
    );
    ensure!(
        counted <= established,
        "the metric counts {counted} connections, and {established} exist"
    );
    Ok(())
}
