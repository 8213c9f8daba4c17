//! Finds the losses of a node: it offers fewer VFs of a resource than it did, although no user has
//! changed that resource.
//!
//! A node that has always offered fewer VFs than its spec has no loss, because the device plugin
//! can omit a VF on purpose. A loss also ends if the Node registers again, or if the config daemon
//! leaves a ready node. A canary fails because of a new loss, but a loss that is older than the
//! change neither fails nor delays its trial.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use jiff::Timestamp;

use crate::{
    base::{
        fingerprint::stable_hash,
        text::ShortList,
        time::{span, whole_second},
    },
    rules::{
        drain::DRAIN_COMPLETE,
        model::NodeSummary,
        node_state::ExpectedNic,
        rollout::{
            stored::NodeStateSummary,
            terms::{DaemonReport, NodePhase, Offer, OfferRecord},
        },
    },
};

/// A resource of which a node offers fewer VFs than it did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Loss {
    pub(crate) resource: Box<str>,
    offered: u32,
    expected: u32,
    pub(super) since: Timestamp,
    /// The loss has lasted for the progress timeout.
    pub(super) is_late: bool,
    /// The loss is older than the change that the node tests as a canary.
    pub(super) precedes_trial: bool,
}

impl Loss {
    /// Describes the loss with the NICs that are missing.
    pub(super) fn describe(&self, state: &NodeStateSummary) -> String {
        let Self {
            resource,
            offered,
            expected,
            ..
        } = self;
        let text = format!("the node offers {offered} of its former {expected} VFs of {resource}");
        let reported = state.written.nics.gaps_of(resource, &state.nics);
        let earlier = state.origin.shrunk.missing_nics(resource);
        let nics: BTreeSet<&str> = reported.map(ExpectedNic::label).chain(earlier).collect();
        if nics.is_empty() {
            return text;
        }
        let nics = nics.into_iter().collect::<ShortList>().join(", ");
        format!("{text}, because its report lacks the NIC {nics} or its VFs")
    }
}

/// One version of a node, with the results of the judge that decide about its losses.
#[derive(Clone, Copy)]
pub(super) struct OfferView<'a> {
    pub(super) node: &'a NodeSummary,
    pub(super) state: &'a NodeStateSummary,
    pub(super) report: &'a DaemonReport,
    pub(super) activity: NodePhase,
    pub(super) prefix: Option<&'a str>,
}

impl OfferView<'_> {
    /// Returns true if nothing runs that would bring VFs back.
    pub(super) fn is_resting(&self) -> bool {
        match self.activity {
            NodePhase::Ready | NodePhase::Offering | NodePhase::Incomplete | NodePhase::NoRoom => {
                true
            }
            NodePhase::WaitingForDrain => self.state.conditions.verdict.is_held(),
            _ => false,
        }
    }

    fn is_absent(&self) -> bool {
        self.node.is_down || self.state.written.keep_until.is_some()
    }

    fn offered(&self, resource: &str) -> u32 {
        self.node.offered(self.prefix, resource).unwrap_or_default()
    }

    fn settings(&self, resource: &str) -> u32 {
        offer_settings(self.node, self.state, resource)
    }

    /// Returns true if the node has got a change of this resource from a user.
    fn is_changed(&self, offer: &Offer) -> bool {
        let shrunk = &self.state.origin.shrunk;
        offer.settings != self.settings(&offer.resource) && !shrunk.contains(&offer.resource)
    }

    /// Returns the number of VFs that the node must offer. Until it has applied a change, it must
    /// keep those that the change leaves.
    fn expected(&self, offer: &Offer) -> u32 {
        if self.is_changed(offer) {
            let wanted = self.state.written.resources.settings(&offer.resource);
            offer.vfs.min(wanted.vfs)
        } else {
            offer.vfs
        }
    }
}

fn offer_settings(node: &NodeSummary, state: &NodeStateSummary, resource: &str) -> u32 {
    let mode = node.allocation().mode;
    state.written.resources.settings(resource).hash ^ stable_hash(mode.as_str())
}

/// Returns true if a node has offered the VFs of a policy with the settings of its present spec.
pub(super) fn has_offered_policy(
    record: &OfferRecord,
    policy: &str,
    node: &NodeSummary,
    state: &NodeStateSummary,
) -> bool {
    let written = &state.written;
    written
        .resources
        .iter()
        .filter(|resource| written.policies.has_resource(policy, resource))
        .all(|resource| {
            let settings = offer_settings(node, state, resource);
            record
                .offers
                .iter()
                .any(|it| *it.resource == *resource && it.settings == settings)
        })
}

/// The offers of a node over time.
#[derive(Clone, Debug)]
pub(super) struct OfferHistory {
    pub(super) record: Option<Arc<OfferRecord>>,
    /// The stored phase shows a loss. A command does not know the progress timeout.
    was_late: bool,
}

impl OfferHistory {
    pub(super) fn recover(phase: Option<NodePhase>, state: &NodeStateSummary) -> Self {
        Self {
            record: state.conditions.verdict.offers.clone(),
            was_late: phase == Some(NodePhase::OfferLost),
        }
    }

    /// Returns true if the node offers fewer VFs of a resource than it must.
    pub(super) fn has_loss(&self, view: OfferView<'_>) -> bool {
        let own = self
            .record
            .iter()
            .filter(|record| record.node == view.node.identity);
        let mut offers = own.flat_map(|record| &record.offers);
        view.node.devices.is_some()
            && offers.any(|it| view.offered(&it.resource) < view.expected(it))
    }

    /// Records a version of the node, and returns its losses.
    pub(super) fn record(
        &mut self,
        view: OfferView<'_>,
        timeout: Option<Duration>,
        now: Timestamp,
    ) -> Vec<Loss> {
        if view.node.devices.is_none() {
            return Vec::new();
        }
        let node = view.node.identity;
        let own = self.record.as_deref().filter(|record| record.node == node);
        let mut offers = own.map_or_default(|it| it.offers.to_vec());
        if *view.report == DaemonReport::Applied {
            offers.retain(|offer| !view.is_changed(offer));
            if matches!(view.activity, NodePhase::Ready | NodePhase::Offering) {
                raise(&mut offers, view);
            }
        }
        let losses = offers
            .iter_mut()
            .filter_map(|offer| self.follow(offer, view, timeout, now))
            .collect();
        if offers.is_empty() {
            self.record = None;
        } else if own.is_none_or(|record| *record.offers != *offers) {
            let offers = offers.into();
            self.record = Some(Arc::new(OfferRecord { node, offers }));
        }
        losses
    }

    /// Updates the time of the loss of one resource, and returns the loss.
    fn follow(
        &self,
        offer: &mut Offer,
        view: OfferView<'_>,
        timeout: Option<Duration>,
        now: Timestamp,
    ) -> Option<Loss> {
        let offered = view.offered(&offer.resource);
        let expected = view.expected(offer);
        // Once the node is drained, the config daemon can remove the VFs that the change takes
        // away. So do not expect them, even after a revert.
        if view.state.drain_progress() == Some(DRAIN_COMPLETE) {
            offer.vfs = expected;
        }
        let earlier = offer.lost_since.take();
        let was_in_trial = std::mem::take(&mut offer.is_lost_in_trial);
        if offered >= expected {
            return None;
        }
        let since = earlier.or_else(|| view.is_resting().then(|| whole_second(now)))?;
        let canary = view.state.written.canary;
        // Each edit renews the mark of the canary, but a loss from an earlier edit still counts.
        let is_in_trial = canary.is_some_and(|mark| was_in_trial || since >= mark.since);
        let loss = Loss {
            resource: offer.resource.clone(),
            offered,
            expected,
            since,
            is_late: timeout.map_or(self.was_late, |timeout| span(since, now) >= timeout),
            precedes_trial: canary.is_some() && !is_in_trial,
        };
        // A node that returns gets the whole time again, unless its loss is known to last.
        if view.is_absent() && !loss.is_late && !loss.precedes_trial {
            return None;
        }
        offer.lost_since = Some(since);
        offer.is_lost_in_trial = is_in_trial;
        Some(loss)
    }

    /// Returns the time until the next loss has lasted for the timeout.
    pub(super) fn next_check_after(&self, timeout: Duration, now: Timestamp) -> Option<Duration> {
        let offers = self.record.iter().flat_map(|record| &record.offers);
        offers
            .filter_map(|offer| Some(timeout.saturating_sub(span(offer.lost_since?, now))))
            .filter(|left| !left.is_zero())
            .min()
    }
}

/// Records the VFs that a configured node offers now.
fn raise(offers: &mut Vec<Offer>, view: OfferView<'_>) {
    for (resource, existing) in &view.state.vfs {
        // Soon after a change, the Node can still show the VFs of the earlier spec.
        let vfs = view.offered(resource);
        if vfs > *existing {
            continue;
        }
        match offers.iter_mut().find(|it| it.resource == *resource) {
            Some(offer) => offer.vfs = offer.vfs.max(vfs),
            None if vfs > 0 => offers.push(Offer {
                resource: resource.clone(),
                vfs,
                settings: view.settings(resource),
                lost_since: None,
                is_lost_in_trial: false,
            }),
            None => {}
        }
    }
}
