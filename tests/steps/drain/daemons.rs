//! A stand-in for the config daemons of all nodes. It uses the same annotations, and fails if the
//! operator violates the protocol.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use serde_json::Value;

use super::*;

/// The phase of a config daemon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// The config daemon has not requested a drain yet.
    New,
    /// The config daemon waits for the drain.
    Asking,
    /// The config daemon has finished, and waits for the operator.
    Ending,
    /// The node is configured and uncordoned.
    Done,
}

/// The config daemons of some nodes.
pub(crate) struct Daemons {
    phases: BTreeMap<String, Phase>,
    limit: usize,
    /// The highest number of concurrent drains.
    most: usize,
    /// The number of responses of the operator.
    answers: usize,
}

impl Daemons {
    /// Creates the config daemons of these nodes. At most `limit` nodes may drain at the same time.
    pub(crate) fn new(nodes: &[String], limit: usize) -> Self {
        Self {
            phases: nodes
                .iter()
                .map(|node| (node.clone(), Phase::New))
                .collect(),
            limit,
            most: 0,
            answers: 0,
        }
    }

    /// Returns true if all nodes are configured.
    pub(crate) fn are_done(&self) -> bool {
        self.phases.values().all(|phase| *phase == Phase::Done)
    }

    /// Returns the number of responses of the operator.
    pub(crate) fn answers(&self) -> usize {
        self.answers
    }

    /// Returns the highest number of concurrent drains.
    pub(crate) fn most(&self) -> usize {
        self.most
    }

    /// Returns the nodes that are not configured yet.
    pub(crate) fn left(&self) -> Vec<&String> {
        let left = self
            .phases
            .iter()
            .filter(|(_, phase)| **phase != Phase::Done);
        left.map(|(node, _)| node).collect()
    }

    /// Removes a deleted node.
    pub(crate) fn forget(&mut self, node: &str) {
        self.phases.remove(node);
    }

    /// Reads all node states, and performs the next step of each config daemon.
    pub(crate) async fn turn(&mut self, admin: &User) -> Result<()> {
        let states = admin.list(NODE_STATE).await?;
        let busy = |state: &&Value| [DRAINING, COMPLETE].contains(&annotation(state, CURRENT));
        let busy: Vec<&str> = states
            .iter()
            .filter(busy)
            .map(|state| text(state, "/metadata/name"))
            .collect();
        ensure!(
            busy.len() <= self.limit,
            "more than {} at a time: {busy:?}",
            self.limit
        );
        self.most = self.most.max(busy.len());
        for state in &states {
            let node = text(state, "/metadata/name");
            let Some(phase) = self.phases.get(node).copied() else {
                continue;
            };
            let next = match (phase, annotation(state, CURRENT)) {
                (Phase::New, _) => {
                    set_drain_request(admin, node, DRAIN).await?;
                    Phase::Asking
                }
                (Phase::Asking, COMPLETE) => {
                    ensure!(
                        is_cordoned(admin, node).await?,
                        "{node} is drained and not cordoned"
                    );
                    ensure!(
                        is_deleted(admin, &format!("fast-{node}")).await?,
                        "{node} is not empty"
                    );
                    set_drain_request(admin, node, IDLE).await?;
                    Phase::Ending
                }
                (Phase::Ending, IDLE) => Phase::Done,
                (phase, _) => phase,
            };
            self.answers += usize::from(next != phase && phase != Phase::New);
            self.phases.insert(node.to_owned(), next);
        }
        Ok(())
    }
}
