use std::time::Duration;

use http::StatusCode;
use serde_json::json;
use tokio::time::{advance, sleep, timeout};

use super::*;
use crate::testing::fake_api::FakeApi;

const LEASES: &str = "/apis/coordination.k8s.io/v1/namespaces/ns/leases";

const DURATIONS: LeaderElection = LeaderElection {
    lease_duration: Duration::from_secs(15),
    renew_deadline: Duration::from_secs(10),
    retry_period: Duration::from_secs(2),
};

struct Replica {
    leadership: watch::Receiver<Leadership>,
    shutdown: CancellationToken,
    task: tokio::task::JoinHandle<()>,
}

impl Replica {
    fn start(api: &FakeApi, identity: &str) -> Self {
        Self::with_standing(api, identity, None)
    }

    /// Starts a replica with a fault.
    fn with_rank(api: &FakeApi, identity: &str, rank: usize) -> Self {
        let can_repair = rank > 0;
        Self::with_standing(api, identity, Some(Standing { rank, can_repair }))
    }

    fn with_standing(api: &FakeApi, identity: &str, standing: Option<Standing>) -> Self {
        let elector = Elector::new(api.client(), "ns", identity.to_owned(), DURATIONS)
            .with_standing(move || standing);
        let leadership = elector.leadership();
        let shutdown = CancellationToken::new();
        let task = tokio::spawn(elector.run(shutdown.clone()));
        Self {
            leadership,
            shutdown,
            task,
        }
    }

    fn is_leader(&self) -> bool {
        *self.leadership.borrow() == Leadership::Leading
    }

    /// Waits until the replica is the leader, or no longer is. Returns how long this took.
    async fn until(&mut self, wanted: Leadership) -> Duration {
        let began = Instant::now();
        let reached = self.leadership.wait_for(|now| *now == wanted);
        timeout(Duration::from_secs(120), reached)
            .await
            .expect("leadership changes")
            .unwrap();
        began.elapsed()
    }

    async fn stop(self) {
        self.shutdown.cancel();
        self.task.await.unwrap();
    }
}

fn holder(api: &FakeApi) -> String {
    let lease = api.get(LEASES, LEASE_NAME).expect("a Lease");
    lease["spec"]["holderIdentity"].as_str().unwrap().to_owned()
}

#[tokio::test(start_paused = true)]
async fn the_first_replica_leads_and_the_second_follows() {
    let api = FakeApi::default();
    let mut first = Replica::start(&api, "first");
    first.until(Leadership::Leading).await;
    let second = Replica::start(&api, "second");
    sleep(Duration::from_secs(60)).await;
    assert!(first.is_leader() && !second.is_leader());
    assert_eq!(holder(&api), "first");
}

#[tokio::test(start_paused = true)]
async fn of_two_that_start_at_once_one_leads() {
    let api = FakeApi::default();
    let first = Replica::start(&api, "first");
    let second = Replica::start(&api, "second");
    sleep(Duration::from_secs(60)).await;
    assert_ne!(first.is_leader(), second.is_leader());
}

#[tokio::test(start_paused = true)]
async fn a_stopped_leader_is_replaced_at_once() {
    let api = FakeApi::default();
    let mut first = Replica::start(&api, "first");
    first.until(Leadership::Leading).await;
    let mut second = Replica::start(&api, "second");
    sleep(Duration::from_secs(5)).await;
    first.stop().await;
    let took = second.until(Leadership::Leading).await;
    assert!(took < Duration::from_secs(1), "{took:?}");
    assert_eq!(holder(&api), "second");
}

#[tokio::test(start_paused = true)]
async fn a_killed_leader_is_replaced_within_the_lease_duration_and_one_retry() {
    let api = FakeApi::default();
    let mut first = Replica::start(&api, "first");
    first.until(Leadership::Leading).await;
    let mut second = Replica::start(&api, "second");
    sleep(Duration::from_secs(5)).await;
    first.task.abort();
    let took = second.until(Leadership::Leading).await;
    assert!((11..=17).contains(&took.as_secs()), "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn a_leader_whose_calls_are_not_answered_steps_down_at_the_renew_deadline() {
    let api = FakeApi::default();
    let mut leader = Replica::start(&api, "us");
    leader.until(Leadership::Leading).await;
    api.set_silent(true);
    let took = leader.until(Leadership::Following).await;
    assert!(took <= Duration::from_secs(10), "{took:?}");
    api.set_silent(false);
    leader.until(Leadership::Leading).await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_without_renewals_resigns_at_the_renew_deadline() {
    let api = FakeApi::default();
    let mut leader = Replica::start(&api, "us");
    leader.until(Leadership::Leading).await;
    api.fail("PUT", Some(StatusCode::INTERNAL_SERVER_ERROR));
    let took = leader.until(Leadership::Following).await;
    assert!(took <= Duration::from_secs(10), "{took:?}");
    assert!(took > Duration::from_secs(7), "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn a_leader_survives_a_few_denied_requests() {
    let api = FakeApi::default();
    let mut leader = Replica::start(&api, "us");
    leader.until(Leadership::Leading).await;
    for _ in 0..10 {
        api.fail("PUT", Some(StatusCode::INTERNAL_SERVER_ERROR));
        sleep(Duration::from_secs(5)).await;
        api.fail("PUT", None);
        sleep(Duration::from_secs(5)).await;
    }
    assert!(!leader.leadership.has_changed().unwrap());
}

#[tokio::test(start_paused = true)]
async fn an_edited_or_deleted_lease_does_not_change_the_leader() {
    let api = FakeApi::default();
    let mut leader = Replica::start(&api, "us");
    leader.until(Leadership::Leading).await;
    for _ in 0..5 {
        let mut lease = api.get(LEASES, LEASE_NAME).unwrap();
        lease["metadata"]["labels"] = json!({ "touched": "yes" });
        api.put(LEASES, lease);
        sleep(Duration::from_secs(3)).await;
        api.delete(LEASES, LEASE_NAME);
        sleep(Duration::from_secs(3)).await;
    }
    assert_eq!(holder(&api), "us");
    assert!(!leader.leadership.has_changed().unwrap());
}

#[tokio::test(start_paused = true)]
async fn a_lease_given_to_another_ends_leadership() {
    let api = FakeApi::default();
    let mut leader = Replica::start(&api, "us");
    leader.until(Leadership::Leading).await;
    let mut lease = api.get(LEASES, LEASE_NAME).unwrap();
    lease["spec"]["holderIdentity"] = json!("them");
    api.put(LEASES, lease);
    let took = leader.until(Leadership::Following).await;
    assert!(took < Duration::from_secs(3), "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn a_replica_releases_only_its_own_lease_at_exit() {
    let api = FakeApi::default();
    let mut leader = Replica::start(&api, "us");
    leader.until(Leadership::Leading).await;
    let follower = Replica::start(&api, "follower");
    sleep(Duration::from_secs(1)).await;
    follower.stop().await;
    assert_eq!(holder(&api), "us");
    leader.stop().await;
    assert_eq!(holder(&api), "");
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_stops_during_its_first_claim_releases_the_lease() {
    let api = FakeApi::default();
    api.set_delay(Duration::from_millis(100));
    let replica = Replica::start(&api, "us");
    while api.get(LEASES, LEASE_NAME).is_none() {
        sleep(Duration::from_millis(10)).await;
    }
    assert!(!replica.is_leader(), "the answer has not arrived");
    replica.stop().await;
    assert_eq!(holder(&api), "");
}

#[tokio::test(start_paused = true)]
async fn an_exit_does_not_wait_for_a_server_that_is_silent() {
    let api = FakeApi::default();
    let mut leader = Replica::start(&api, "us");
    leader.until(Leadership::Leading).await;
    api.set_silent(true);
    advance(Duration::from_secs(3)).await;
    let began = Instant::now();
    leader.stop().await;
    assert!(began.elapsed() <= Duration::from_secs(2));
}

#[tokio::test(start_paused = true)]
async fn an_idle_leader_writes_once_per_retry_period_and_a_follower_never() {
    let api = FakeApi::default();
    let mut leader = Replica::start(&api, "us");
    leader.until(Leadership::Leading).await;
    let _follower = Replica::start(&api, "them");
    sleep(Duration::from_secs(5)).await;
    let before = api.requests("").len();
    sleep(Duration::from_secs(100)).await;
    let sent = api.requests("").len() - before;
    assert!((48..=54).contains(&sent), "{sent} requests in 100 s");
}

#[tokio::test(start_paused = true)]
async fn without_election_a_replica_leads_until_it_stops() {
    let elector = Elector::without_election();
    let mut leadership = elector.leadership();
    let shutdown = CancellationToken::new();
    let task = tokio::spawn(elector.run(shutdown.clone()));
    leadership
        .wait_for(|now| *now == Leadership::Leading)
        .await
        .unwrap();
    shutdown.cancel();
    task.await.unwrap();
    assert_eq!(*leadership.borrow(), Leadership::Following);
}

fn transitions(api: &FakeApi) -> serde_json::Value {
    api.get(LEASES, LEASE_NAME).expect("a Lease")["spec"]["leaseTransitions"].clone()
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn a_leader_with_a_fault_passes_the_lease_only_to_a_higher_rank() {
    for rank in [0, 2] {
        let api = FakeApi::default();
        let mut old = Replica::with_rank(&api, "old", rank);
        old.until(Leadership::Leading).await;
        let equal = Replica::with_rank(&api, "equal", rank);
        sleep(Duration::from_secs(600)).await;
        assert!(old.is_leader());
        assert_eq!(transitions(&api), 0);

        let mut new = Replica::with_rank(&api, "new", 4);
        let took = new.until(Leadership::Leading).await;
        assert!(!old.is_leader() && !equal.is_leader());
        assert!(took < DURATIONS.renew_deadline, "{took:?}");
        sleep(Duration::from_secs(600)).await;
        assert!(new.is_leader());
        assert_eq!(transitions(&api), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn the_offers_of_other_replicas_do_not_delay_a_successor() {
    // The order of the replicas within one moment is random.
    for _ in 0..50 {
        let api = FakeApi::default();
        let mut old = Replica::with_rank(&api, "old", 2);
        old.until(Leadership::Leading).await;
        let equal = Replica::with_rank(&api, "equal", 2);
        sleep(3 * DURATIONS.retry_period).await;

        let mut new = Replica::with_rank(&api, "new", 4);
        let took = new.until(Leadership::Leading).await;
        assert!(took < 2 * DURATIONS.retry_period, "{took:?}");
        for replica in [old, equal, new] {
            replica.stop().await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_offer_that_conflicts_with_no_other_write_waits_for_the_retry_period() {
    let api = FakeApi::default();
    let spec = json!({"holderIdentity": "old", "leaseDurationSeconds": 600});
    let metadata = json!({"name": LEASE_NAME, "namespace": "ns"});
    api.put(LEASES, json!({"metadata": metadata, "spec": spec}));
    api.fail("PUT", Some(StatusCode::CONFLICT));
    api.set_delay(Duration::from_millis(10));
    let _new = Replica::with_rank(&api, "new", 4);
    sleep(10 * DURATIONS.retry_period).await;
    let offers = api.requests("PUT").len();
    assert!((9..=11).contains(&offers), "{offers}");
}

#[tokio::test(start_paused = true)]
async fn a_leader_without_a_fault_keeps_the_lease() {
    let api = FakeApi::default();
    let mut old = Replica::start(&api, "old");
    old.until(Leadership::Leading).await;
    let new = Replica::with_rank(&api, "new", 4);
    sleep(Duration::from_secs(600)).await;
    assert!(old.is_leader() && !new.is_leader());
    assert_eq!(transitions(&api), 0);

    // A later fault of the leader must not pass the Lease to a replica that is gone.
    new.task.abort();
    sleep(2 * DURATIONS.retry_period).await;
    let lease = api.get(LEASES, LEASE_NAME).expect("a Lease");
    assert!(!lease.to_string().contains("successor"), "{lease}");
}

#[tokio::test(start_paused = true)]
async fn the_lease_returns_from_a_successor_that_is_gone() {
    let api = FakeApi::default();
    let mut old = Replica::with_rank(&api, "old", 0);
    old.until(Leadership::Leading).await;
    let mut lease = api.get(LEASES, LEASE_NAME).expect("a Lease");
    let gone = json!({"identity": "gone", "rank": 4}).to_string();
    lease["metadata"]["annotations"] = json!({crate::api::annotations::SUCCESSOR: gone});
    api.put(LEASES, lease);
    old.until(Leadership::Following).await;
    old.until(Leadership::Leading).await;
    sleep(Duration::from_secs(600)).await;
    assert!(old.is_leader());
    assert_eq!(transitions(&api), 2);
}
