use std::{convert::Infallible, sync::Arc};

use parking_lot::Mutex;

use tokio::time::sleep;

use super::*;

const STOP: ShutdownTimes = ShutdownTimes {
    delay: Duration::from_secs(5),
    timeout: Duration::from_secs(20),
};

/// The events in order, with the seconds since the start.
#[derive(Clone)]
struct Record(Arc<Mutex<Vec<(u64, &'static str)>>>, Instant);

impl Record {
    fn new() -> Self {
        Self(Arc::default(), Instant::now())
    }

    fn tell(&self, what: &'static str) {
        self.0.lock().push((self.1.elapsed().as_secs(), what));
    }

    fn events(&self) -> Vec<(u64, &'static str)> {
        self.0.lock().clone()
    }
}

/// Creates a supervisor with one task for each stage. Each task needs a second to stop.
fn four_stages(record: &Record) -> Supervisor {
    let mut supervisor = Supervisor::new();
    for (name, stage) in [
        ("stores", ShutdownStage::Supporting),
        ("server", ShutdownStage::Serving),
        ("lease", ShutdownStage::Electing),
        ("operator", ShutdownStage::Writing),
    ] {
        let record = record.clone();
        let stopping = supervisor.stop_token(stage);
        supervisor.spawn(name, stage, async move {
            stopping.cancelled().await;
            sleep(Duration::from_secs(1)).await;
            record.tell(name);
            Ok::<_, Infallible>(())
        });
    }
    supervisor
}

#[tokio::test(start_paused = true)]
async fn a_signal_stops_writing_at_once_then_serving_then_the_rest() {
    let record = Record::new();
    let supervisor = four_stages(&record);
    let leaving = supervisor.shutdown_token();
    let (signals, receiver) = mpsc::channel(2);
    let seen = record.clone();
    tokio::spawn(async move {
        leaving.cancelled().await;
        seen.tell("not ready");
    });
    signals.send(StopSignal::Terminate).await.unwrap();
    supervisor.run(receiver, STOP).await.unwrap();
    assert_eq!(
        record.events(),
        [
            (0, "not ready"),
            (1, "operator"),
            (2, "lease"),
            (6, "server"),
            (7, "stores")
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn a_second_signal_ends_at_once() {
    let record = Record::new();
    let supervisor = four_stages(&record);
    let (signals, receiver) = mpsc::channel(2);
    signals.send(StopSignal::Terminate).await.unwrap();
    signals.send(StopSignal::Interrupt).await.unwrap();
    let failure = supervisor.run(receiver, STOP).await.unwrap_err();
    assert!(matches!(failure, TaskFailure::Forced), "{failure}");
    assert_eq!(record.events(), []);
}

#[tokio::test(start_paused = true)]
async fn a_task_that_exits_unexpectedly_stops_the_others_and_is_named() {
    type Ending = fn() -> Result<(), TaskError>;
    let endings: [(Ending, &str); 3] = [
        (|| Ok(()), "watcher exited unexpectedly"),
        (|| Err("no route".into()), "watcher failed: no route"),
        (|| panic!("index 7"), "watcher panicked: index 7"),
    ];
    for (ending, message) in endings {
        let record = Record::new();
        let mut supervisor = four_stages(&record);
        supervisor.spawn("watcher", ShutdownStage::Supporting, async move {
            sleep(Duration::from_secs(3)).await;
            ending()
        });
        let (_signals, receiver) = mpsc::channel(2);
        let failure = supervisor.run(receiver, STOP).await.unwrap_err();
        assert_eq!(failure.to_string(), message);
        assert_eq!(
            record.events(),
            [(4, "operator"), (5, "lease"), (6, "server"), (7, "stores")],
            "no delay after a failure, and the Lease is still released"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_task_that_does_not_stop_delays_no_other_task() {
    let record = Record::new();
    let mut supervisor = four_stages(&record);
    supervisor.spawn(
        "deaf",
        ShutdownStage::Serving,
        std::future::pending::<Result<(), Infallible>>(),
    );
    let (signals, receiver) = mpsc::channel(2);
    signals.send(StopSignal::Terminate).await.unwrap();
    let failure = supervisor.run(receiver, STOP).await.unwrap_err();
    assert_eq!(failure.to_string(), "deaf did not stop within 20s");
    assert_eq!(
        record.events(),
        [(1, "operator"), (2, "lease"), (6, "server"), (26, "stores")]
    );
}

#[tokio::test(start_paused = true)]
async fn a_task_of_a_later_stage_that_fails_during_the_stop_is_reported() {
    let record = Record::new();
    let mut supervisor = four_stages(&record);
    supervisor.spawn("metrics", ShutdownStage::Supporting, async {
        sleep(Duration::from_millis(5_500)).await;
        Err::<(), TaskError>("lost".into())
    });
    let (signals, receiver) = mpsc::channel(2);
    signals.send(StopSignal::Terminate).await.unwrap();
    let failure = supervisor.run(receiver, STOP).await.unwrap_err();
    assert_eq!(failure.to_string(), "metrics failed: lost");
    assert_eq!(
        record.events(),
        [(1, "operator"), (2, "lease"), (6, "server"), (7, "stores")],
        "the others still stop in order"
    );
}

#[tokio::test(start_paused = true)]
async fn an_error_during_the_stop_is_reported() {
    let mut supervisor = Supervisor::new();
    let stopping = supervisor.stop_token(ShutdownStage::Serving);
    supervisor.spawn("server", ShutdownStage::Serving, async move {
        stopping.cancelled().await;
        Err::<(), TaskError>("2 requests cut off".into())
    });
    let (signals, receiver) = mpsc::channel(2);
    signals.send(StopSignal::Terminate).await.unwrap();
    let failure = supervisor.run(receiver, STOP).await.unwrap_err();
    assert_eq!(failure.to_string(), "server failed: 2 requests cut off");
}
