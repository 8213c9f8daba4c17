use super::*;

/// Seconds since the start of a test, on the clock of this replica.
struct Clock(Instant);

impl Clock {
    fn at(&self, seconds: u64) -> Instant {
        self.0 + Duration::from_secs(seconds)
    }
}

const DURATIONS: LeaderElection = LeaderElection {
    lease_duration: Duration::from_secs(15),
    renew_deadline: Duration::from_secs(10),
    retry_period: Duration::from_secs(2),
};

fn start() -> (Election, Clock) {
    let election = Election::new("us".to_owned(), DURATIONS);
    (election, Clock(tokio::time::Instant::now().into_std()))
}

fn wall(seconds: i64) -> Timestamp {
    Timestamp::from_second(1_000_000 + seconds).unwrap()
}

/// The Lease as `holder` wrote it at `renewed` by its own wall clock.
fn lease(holder: &str, version: u64, renewed: i64) -> Lease {
    let mut lease = Lease::default();
    lease.metadata.resource_version = Some(version.to_string());
    lease.spec = Some(LeaseSpec {
        holder_identity: Some(holder.to_owned()),
        lease_duration_seconds: Some(15),
        renew_time: Some(MicroTime(wall(renewed))),
        acquire_time: Some(MicroTime(wall(0))),
        lease_transitions: Some(3),
        ..LeaseSpec::default()
    });
    lease
}

#[test]
fn a_replica_reads_the_lease_first_and_creates_a_missing_one() {
    let (mut election, clock) = start();
    assert_eq!(election.next(clock.at(0)), ElectionStep::Read);
    election.record_lease(None, clock.at(0));
    assert_eq!(election.next(clock.at(0)), ElectionStep::Create);
}

#[test]
fn a_free_lease_and_an_own_one_are_acquired_immediately() {
    for holder in ["", "us"] {
        let (mut election, clock) = start();
        election.record_lease(Some(lease(holder, 1, 0)), clock.at(0));
        assert_eq!(election.next(clock.at(0)), ElectionStep::Take, "{holder}");
    }
    let (mut election, clock) = start();
    election.record_lease(Some(Lease::default()), clock.at(0));
    assert_eq!(
        election.next(clock.at(0)),
        ElectionStep::Take,
        "no spec at all"
    );
}

#[test]
fn a_lease_expires_after_its_last_visible_change_whatever_the_clock_of_the_holder_says() {
    for skew in [-100_000, 0, 100_000] {
        let (mut election, clock) = start();
        election.record_lease(Some(lease("them", 1, skew)), clock.at(0));
        assert_eq!(
            election.next(clock.at(14)),
            ElectionStep::Wait(clock.at(15))
        );
        election.record_lease(Some(lease("them", 2, skew + 10)), clock.at(10));
        assert_eq!(
            election.next(clock.at(24)),
            ElectionStep::Wait(clock.at(25))
        );
        assert_eq!(election.next(clock.at(25)), ElectionStep::Take);
    }
}

#[test]
fn a_change_of_the_metadata_does_not_prolong_a_lease() {
    let (mut election, clock) = start();
    election.record_lease(Some(lease("them", 1, 0)), clock.at(0));
    election.record_lease(Some(lease("them", 2, 0)), clock.at(10)); // A label has changed.
    assert_eq!(election.next(clock.at(15)), ElectionStep::Take);
    let taken_under = election.lease().unwrap().metadata.resource_version.clone();
    assert_eq!(taken_under.as_deref(), Some("2"));
}

#[test]
fn the_lease_duration_of_the_holder_counts() {
    let (mut election, clock) = start();
    let mut long = lease("them", 1, 0);
    long.spec.as_mut().unwrap().lease_duration_seconds = Some(60);
    election.record_lease(Some(long), clock.at(0));
    assert_eq!(
        election.next(clock.at(59)),
        ElectionStep::Wait(clock.at(60))
    );
}

#[test]
fn a_released_lease_is_taken_at_once() {
    let (mut election, clock) = start();
    election.record_lease(Some(lease("them", 1, 0)), clock.at(0));
    election.record_lease(Some(lease("", 2, 1)), clock.at(1));
    assert_eq!(election.next(clock.at(1)), ElectionStep::Take);
}

#[test]
fn a_leader_renews_each_retry_period() {
    let (mut election, clock) = start();
    election.record_acquired(lease("us", 1, 0), clock.at(0));
    assert_eq!(election.next(clock.at(1)), ElectionStep::Wait(clock.at(2)));
    assert_eq!(election.next(clock.at(2)), ElectionStep::Renew);
    election.record_acquired(lease("us", 2, 2), clock.at(2));
    assert_eq!(election.next(clock.at(3)), ElectionStep::Wait(clock.at(4)));
}

#[test]
fn a_leader_without_a_successful_renewal_resigns_at_the_deadline() {
    let (mut election, clock) = start();
    election.record_acquired(lease("us", 1, 0), clock.at(0));
    for failure in [2, 4, 6, 8] {
        assert_eq!(election.next(clock.at(failure)), ElectionStep::Renew);
        election.fail(clock.at(failure));
        let next = clock.at(failure + 2);
        assert_eq!(election.next(clock.at(failure)), ElectionStep::Wait(next));
    }
    assert_eq!(election.next(clock.at(10)), ElectionStep::Resign);
    election.resign();
    assert!(!election.is_leading());
    assert_eq!(
        election.next(clock.at(10)),
        ElectionStep::Take,
        "this replica still holds it"
    );
}

#[test]
fn a_wait_after_a_failure_ends_at_the_deadline() {
    let (mut election, clock) = start();
    election.record_acquired(lease("us", 1, 0), clock.at(0));
    election.fail(clock.at(9));
    assert_eq!(election.next(clock.at(9)), ElectionStep::Wait(clock.at(10)));
    assert_eq!(election.next(clock.at(10)), ElectionStep::Resign);
}

#[test]
fn a_leader_that_sees_another_holder_resigns() {
    let (mut election, clock) = start();
    election.record_acquired(lease("us", 1, 0), clock.at(0));
    election.record_lease(Some(lease("them", 2, 1)), clock.at(1));
    assert_eq!(election.next(clock.at(1)), ElectionStep::Resign);
    election.resign();
    assert_eq!(election.next(clock.at(1)), ElectionStep::Wait(clock.at(16)));
}

#[test]
fn a_leader_creates_a_deleted_lease_again() {
    let (mut election, clock) = start();
    election.record_acquired(lease("us", 1, 0), clock.at(0));
    election.record_lease(None, clock.at(1));
    assert_eq!(election.next(clock.at(1)), ElectionStep::Create);
}

#[test]
fn a_replica_waits_after_a_failure() {
    let (mut election, clock) = start();
    election.fail(clock.at(0));
    assert_eq!(election.next(clock.at(1)), ElectionStep::Wait(clock.at(2)));
    assert_eq!(election.next(clock.at(2)), ElectionStep::Read);
}

#[test]
fn a_claim_counts_transitions_and_keeps_the_time_of_acquisition() {
    let (mut election, clock) = start();
    let first = election.claim(wall(7));
    assert_eq!(first.lease_transitions, Some(0));
    assert_eq!(first.acquire_time, Some(MicroTime(wall(7))));
    election.record_lease(Some(lease("them", 1, 0)), clock.at(0));
    let taken = election.claim(wall(8));
    assert_eq!(taken.holder_identity.as_deref(), Some("us"));
    assert_eq!(taken.lease_transitions, Some(4));
    assert_eq!(taken.acquire_time, Some(MicroTime(wall(8))));
    election.record_acquired(lease("us", 2, 8), clock.at(8));
    let renewed = election.claim(wall(9));
    assert_eq!(renewed.lease_transitions, Some(3));
    assert_eq!(renewed.acquire_time, Some(MicroTime(wall(0))));
    assert_eq!(renewed.renew_time, Some(MicroTime(wall(9))));
}

#[test]
fn a_replica_releases_only_its_own_lease() {
    let (mut election, clock) = start();
    assert_eq!(election.release(wall(1)), None);
    election.record_lease(Some(lease("them", 1, 0)), clock.at(0));
    assert_eq!(election.release(wall(1)), None);
    election.record_lease(Some(lease("us", 2, 0)), clock.at(0));
    let released = election.release(wall(1)).unwrap();
    let holder = released.spec.unwrap().holder_identity;
    assert_eq!(holder.as_deref(), Some(""));
}

#[test]
fn the_lease_duration_is_rounded_up_to_seconds() {
    for (millis, seconds) in [(15_000, 15), (1_001, 2), (1_000, 1)] {
        let durations = LeaderElection {
            lease_duration: Duration::from_millis(millis),
            ..DURATIONS
        };
        let claim = Election::new("us".to_owned(), durations).claim(wall(0));
        assert_eq!(claim.lease_duration_seconds, Some(seconds));
    }
}
