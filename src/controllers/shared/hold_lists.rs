//! Keeps a change from overtaking a hold. Watches of different kinds have no order, so only a new
//! list of the config and the pools can confirm that nothing holds a node.
//!
//! ```text
//! reconcile: nothing holds the write -> confirm: waits -> the reconcile ends
//!                                                  '-> one round of lists for all waiting nodes
//! next reconcile, with new caches: still nothing holds it -> confirm: confirmed -> write
//! ```
//!
//! A reconcile that does not call `confirm` withdraws the request of its node. So the lists for a
//! write always begin after the other waits of that node.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use futures::future::try_join_all;
use parking_lot::Mutex;
use tokio::{
    sync::Notify,
    time::{Instant, sleep, timeout_at},
};

use super::KeptPause;
use crate::{
    api::SriovOperatorConfig,
    caches::Caches,
    k8s::{
        cache::{Cache, Subscription},
        call::CallError as Error,
        health::WatchHealth,
    },
    rules::{
        model::pool::Pool,
        rollout::{
            hold::rollout_settings,
            stored::{StoredPolicy, StoredPool},
        },
    },
};

/// A round serves the reconciles that begin within this time after its end.
const FRESH_FOR: Duration = Duration::from_secs(1);
/// The backoff after a failed round. It doubles with each failure.
const FIRST_BACKOFF: Duration = Duration::from_millis(500);
const LONGEST_BACKOFF: Duration = Duration::from_secs(4);

/// The lists of one controller.
pub(crate) struct HoldLists {
    config: Cache<SriovOperatorConfig>,
    pools: Cache<StoredPool>,
    policies: Cache<StoredPolicy>,
    pub(crate) kept_pause: KeptPause,
    /// True if a hold or a pool has changed since the last list of the policies.
    have_holds_changed: Arc<AtomicBool>,
    rounds: Mutex<ListRounds>,
    requested: Notify,
    _subscriptions: [Subscription; 2],
}

#[derive(Default)]
struct ListRounds {
    /// The number of rounds that have begun.
    begun: u64,
    /// The number of the last round that has ended, with its end or its error.
    last: Option<(u64, Result<Instant, Error>)>,
    requests: BTreeMap<Box<str>, ListRequest>,
}

#[derive(Clone, Copy)]
struct ListRequest {
    /// The fingerprint of the write.
    change: u64,
    /// The first round that begins after the operator has seen this change.
    round: u64,
    step: RequestStep,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum RequestStep {
    Waiting,
    /// A round has ended, and the reconcile of the node is due.
    Answered,
    Confirmed,
}

/// The state of the lists at the beginning of a reconcile.
#[derive(Clone, Copy)]
pub(crate) struct ListTicket {
    request: Option<ListRequest>,
    /// The round that has just succeeded.
    fresh_round: Option<u64>,
}

impl HoldLists {
    pub(crate) fn new(caches: &Caches, kept_pause: KeptPause) -> Self {
        let config = caches.config();
        let pools = caches.pools();
        // A hold can have ended just before this leadership.
        let have_holds_changed = Arc::new(AtomicBool::new(true));
        let [of_config, of_pools] = [(); 2].map(|()| Arc::clone(&have_holds_changed));
        let subscriptions = [
            config.subscribe(move |change| {
                let has_changed = change.has_changed(|config| rollout_settings(Some(config)));
                of_config.fetch_or(has_changed, Ordering::SeqCst);
            }),
            pools.subscribe(move |change| {
                of_pools.fetch_or(change.has_changed(|pool| &pool.nodes), Ordering::SeqCst);
            }),
        ];
        Self {
            config,
            pools,
            policies: caches.policies(),
            kept_pause,
            have_holds_changed,
            rounds: Mutex::default(),
            requested: Notify::new(),
            _subscriptions: subscriptions,
        }
    }

    /// Call this before the reconcile of a node reads a cache.
    pub(crate) fn ticket(&self, node: &str) -> ListTicket {
        let mut rounds = self.rounds.lock();
        let fresh_round = match &rounds.last {
            Some((round, Ok(end))) if end.elapsed() <= FRESH_FOR => Some(*round),
            _ => None,
        };
        ListTicket {
            request: rounds.requests.remove(node),
            fresh_round,
        }
    }

    /// Returns true if the reconcile has read caches that are new enough for its write. Otherwise,
    /// the node gets another reconcile after the next round. The error is that of a failed round.
    pub(crate) fn confirm(
        &self,
        node: &str,
        ticket: ListTicket,
        change: u64,
    ) -> Result<bool, Error> {
        let mut rounds = self.rounds.lock();
        let known = ticket.request.filter(|it| it.change == change);
        let round = known.map_or(rounds.begun + 1, |it| it.round);
        let is_confirmed = ticket.fresh_round >= Some(round);
        let step = if is_confirmed {
            RequestStep::Confirmed
        } else {
            RequestStep::Waiting
        };
        rounds.requests.insert(
            node.into(),
            ListRequest {
                change,
                round,
                step,
            },
        );
        if is_confirmed {
            return Ok(true);
        }
        self.requested.notify_one();
        match &rounds.last {
            Some((last, Err(error))) if *last >= round => Err(error.clone()),
            _ => Ok(false),
        }
    }

    /// Returns true if a write of the node waits for its confirmation.
    pub(crate) fn is_awaited_by(&self, node: &str) -> bool {
        let rounds = self.rounds.lock();
        rounds
            .requests
            .get(node)
            .is_some_and(|it| it.step != RequestStep::Confirmed)
    }

    /// Lists the objects while nodes wait, and calls `reconcile` for these nodes, until dropped.
    pub(crate) async fn follow(&self, reconcile: impl Fn(Box<str>)) {
        let mut backoff = FIRST_BACKOFF;
        loop {
            let round = self.begin_round().await;
            let result = self.list().await.map(|()| Instant::now());
            let has_failed = result.is_err();
            let nodes = self.rounds.lock().end(round, result);
            nodes.into_iter().for_each(&reconcile);
            if has_failed {
                self.have_holds_changed.store(true, Ordering::SeqCst);
                sleep(backoff).await;
                backoff = LONGEST_BACKOFF.min(backoff * 2);
            } else {
                backoff = FIRST_BACKOFF;
            }
        }
    }

    /// Waits until a node needs a round, and returns its number. The rounds continue while answered
    /// nodes are in the queue, or each answer could expire behind a long queue.
    async fn begin_round(&self) -> u64 {
        let has = |step| {
            self.rounds
                .lock()
                .requests
                .values()
                .any(|it| it.step == step)
        };
        let renew_at = Instant::now() + FRESH_FOR / 2;
        while !has(RequestStep::Waiting) {
            if !has(RequestStep::Answered) {
                self.requested.notified().await;
            } else if Instant::now() < renew_at {
                timeout_at(renew_at, self.requested.notified()).await.ok();
            } else {
                break;
            }
        }
        let mut rounds = self.rounds.lock();
        rounds.begun += 1;
        rounds.begun
    }

    async fn list(&self) -> Result<(), Error> {
        let holders = [self.config.health(), self.pools.health()];
        let ends = try_join_all(holders.map(refresh)).await?;
        // A new config can still lack the pause of the config before it.
        self.kept_pause.restore().await?;
        // The end of a hold must not overtake the revert before it. The end of a window or of a
        // trial changes no object, so each hold that exists counts too.
        if self.have_holds_changed.swap(false, Ordering::SeqCst) || self.has_holds() {
            refresh(self.policies.health()).await?;
        }
        // A slow list of one kind lets that of another kind grow old.
        for (holder, end) in holders.into_iter().zip(ends) {
            if end.elapsed() > FRESH_FOR {
                refresh(holder).await?;
            }
        }
        Ok(())
    }

    fn has_holds(&self) -> bool {
        let config = self.config.current();
        rollout_settings(config.as_ref().map(|config| &config.body)).can_hold()
            || self.pools.selecting_nodes().iter().any(Pool::can_hold)
    }
}

/// Lists one kind, and returns the end of the list. A missing CRD is an answer, because the nodes
/// have their own wait for its objects.
async fn refresh(cache: &WatchHealth) -> Result<Instant, Error> {
    match cache.refresh().await {
        Err(error) if !error.is_unknown_kind() => Err(error),
        _ => Ok(Instant::now()),
    }
}

impl ListRounds {
    /// Records the result of a round, and returns the nodes that have waited for it.
    fn end(&mut self, round: u64, result: Result<Instant, Error>) -> Vec<Box<str>> {
        self.last = Some((round, result));
        let mut nodes = Vec::new();
        for (node, request) in &mut self.requests {
            if request.step == RequestStep::Waiting && request.round <= round {
                request.step = RequestStep::Answered;
                nodes.push(node.clone());
            }
        }
        nodes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        k8s::{events::Events, reflectors::Reflectors},
        testing::fake_api::FakeApi,
    };

    /// The time of each request.
    const LATENCY: Duration = Duration::from_millis(300);

    async fn with_lists(test: impl AsyncFnOnce(&HoldLists, &FakeApi)) {
        let api = FakeApi::default();
        let (reflectors, watches) = Reflectors::new(api.client());
        tokio::spawn(watches);
        let caches = Caches::new(reflectors, "sriov");
        let kept_pause = KeptPause {
            client: api.client(),
            config: caches.config(),
            events: Events::new(api.client(), "leader").0,
            checked: Arc::default(),
        };
        let lists = HoldLists::new(&caches, kept_pause);
        sleep(FRESH_FOR).await;
        api.set_delay(LATENCY);
        tokio::select! {
            () = lists.follow(drop) => unreachable!(),
            () = test(&lists, &api) => {}
        }
    }

    fn confirm(lists: &HoldLists, node: &str, change: u64) -> bool {
        lists.confirm(node, lists.ticket(node), change).unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn a_round_confirms_only_the_changes_that_are_older_than_its_beginning() {
        with_lists(async |lists, _| {
            for node in ["early", "edited", "held"] {
                assert!(!confirm(lists, node, 1));
            }
            sleep(LATENCY / 2).await;
            assert!(!confirm(lists, "late", 1));
            lists.ticket("held");
            sleep(LATENCY * 2).await;
            assert!(confirm(lists, "early", 1));
            for (node, change) in [("edited", 2), ("held", 1), ("late", 1)] {
                assert!(!confirm(lists, node, change), "{node}");
            }
        })
        .await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_behind_a_long_queue_finds_a_fresh_round() {
        with_lists(async |lists, _| {
            assert!(!confirm(lists, "last", 1));
            sleep(FRESH_FOR * 5).await;
            assert!(confirm(lists, "last", 1));
        })
        .await;
    }

    #[tokio::test(start_paused = true)]
    async fn all_nodes_share_a_round_until_it_expires() {
        with_lists(async |lists, api| {
            let count = |kind| {
                let requests = api.requests(kind).into_iter();
                requests.filter(|it| !it.contains("watch=")).count()
            };
            let nodes = || (0..500).map(|number| number.to_string());
            assert!(nodes().all(|node| !confirm(lists, &node, 1)));
            sleep(LATENCY * 3).await;
            assert!(nodes().all(|node| confirm(lists, &node, 1)));
            sleep(FRESH_FOR).await;
            assert!(!confirm(lists, "0", 1));
            sleep(LATENCY * 2).await;
            assert!(confirm(lists, "0", 1));
            // Each cache has had its first list, and no hold has ended before the second round.
            assert_eq!(
                ["operatorconfigs?", "poolconfigs?", "policies?"].map(count),
                [3, 3, 2]
            );
        })
        .await;
    }
}
