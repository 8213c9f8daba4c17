//! Counts the writes of the operator in the audit log.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use anyhow::{Result, ensure};

use crate::{load::count, support::scene::Scene};

/// If the operator writes nothing for this time, it has finished. Conditions can wait 10 s for a
/// config daemon.
const QUIET: Duration = Duration::from_secs(12);
/// The time limit until the operator has finished.
const SETTLE_TIMEOUT: Duration = Duration::from_mins(15);
/// The interval in which the audit log is read.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The number of writes of the operator.
#[derive(Default)]
pub(crate) struct Written {
    /// The position up to which the audit log was read.
    pub(crate) offset: u64,
    all: usize,
    /// Writes of node states, except for their conditions.
    pub(crate) states: usize,
    /// Writes of each Node and node state by its path, except for conditions. The creation of a
    /// node state has no such path.
    pub(crate) objects: HashMap<String, usize>,
    /// Writes of the conditions of each node state.
    pub(crate) statuses: HashMap<String, usize>,
    /// Writes of each ConfigMap by its name.
    pub(crate) config_maps: HashMap<String, usize>,
    /// The sum of the sizes that the ConfigMaps had after each write.
    pub(crate) config_map_bytes: usize,
}

impl Written {
    /// Returns a count that begins now.
    pub(crate) fn restart(self) -> Self {
        Self {
            offset: self.offset,
            ..Self::default()
        }
    }

    /// Waits until the operator has written this number of node states, and writes nothing more.
    /// Returns the seconds from `began` to the last write of a spec.
    pub(crate) async fn settled(
        &mut self,
        scene: &Scene,
        began: Instant,
        states: usize,
    ) -> Result<f64> {
        let mut last = Instant::now();
        let mut at = 0.0;
        while last.elapsed() < QUIET || self.states < states {
            ensure!(
                began.elapsed() < SETTLE_TIMEOUT,
                "the operator does not become idle"
            );
            tokio::time::sleep(POLL_INTERVAL).await;
            let (all, specs) = (self.all, self.states);
            self.count(scene)?;
            if self.all != all {
                last = Instant::now();
            }
            if self.states != specs {
                at = began.elapsed().as_secs_f64();
            }
        }
        Ok(at)
    }

    /// Waits until the operator has written this number of node states, but not for the conditions
    /// that it writes afterwards.
    pub(crate) async fn wait_for_specs(&mut self, scene: &Scene, states: usize) -> Result<()> {
        let began = Instant::now();
        while self.states < states {
            ensure!(
                began.elapsed() < SETTLE_TIMEOUT,
                "the operator has written only {} of {states} specs",
                self.states
            );
            tokio::time::sleep(POLL_INTERVAL).await;
            self.count(scene)?;
        }
        Ok(())
    }

    pub(crate) fn count(&mut self, scene: &Scene) -> Result<()> {
        let calls = scene.cluster.calls_from(&mut self.offset)?;
        for call in calls.iter().filter(|call| call.is_write()) {
            let path = call.uri.split('?').next().unwrap_or_default().to_owned();
            let is_state = path.contains("/sriovnetworknodestates");
            self.all += 1;
            if let Some((name, bytes)) = &call.config_map {
                *self.config_maps.entry(name.clone()).or_default() += 1;
                self.config_map_bytes += bytes;
            }
            if is_state && path.ends_with("/status") {
                *self.statuses.entry(path).or_default() += 1;
            } else if is_state || path.starts_with("/api/v1/nodes/") {
                self.states += usize::from(is_state);
                // The creation was the first write of a node state.
                if call.verb != "create" {
                    *self.objects.entry(path).or_insert(is_state.into()) += 1;
                }
            }
        }
        Ok(())
    }
}

pub(crate) fn most_of(writes: &HashMap<String, usize>) -> f64 {
    count(writes.values().copied().max().unwrap_or_default())
}
