//! The real controllers, and the faults of their process and of their connection to the API server.

use std::{future::pending, sync::Arc, time::Duration};

use clap::Parser as _;
use futures::{FutureExt as _, StreamExt as _, future::select_all};
use http::{Method, Request};
use http_body_util::{BodyExt as _, BodyStream, StreamBody};
use kube::{Client, client::Body};
use parking_lot::Mutex;
use tokio::{
    sync::{Notify, watch},
    task::JoinSet,
    time::{Instant, sleep, sleep_until},
};
use tokio_util::sync::CancellationToken;

use crate::{
    controllers,
    k8s::lease::Leadership,
    settings::Settings,
    testing::{
        controllers::start_context,
        fake_api::FakeApi,
        simulation::{
            objects::{NAMESPACE, RESOURCE_PREFIX, TRIALS},
            random::Random,
        },
    },
};

/// The controllers that have no part in a rollout. The simulation writes the DaemonSets itself.
const OTHER_CONTROLLERS: [&str; 4] = [
    "sriovoperatorconfig",
    "networks",
    "pools",
    "resource-metrics",
];

/// The properties of a cluster that last for a whole seed.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct Platform {
    pub(crate) is_openshift: bool,
    pub(crate) daemons: DaemonVersion,
    /// Each new pod of the config daemon has either that version or 1.7.
    pub(crate) is_mixed: bool,
    /// The seed has accidents, and nodes that join and leave.
    pub(crate) has_accidents: bool,
    pub(crate) has_dra: bool,
    /// The nodes have pods that no drain removes.
    pub(crate) has_agents: bool,
    /// The controllers reconcile each key periodically. Most seeds lack this, so that they find
    /// forgotten wake-ups.
    pub(crate) has_period: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum DaemonVersion {
    /// Reports its failures, and withdraws a request that it no longer needs.
    V1_5,
    /// Keeps each request, even if its drain becomes a reboot.
    V1_6,
    /// Asks again if its drain becomes a reboot, and lets the device plugin wait for its work.
    Commit249e200,
    /// Also applies `Ready` and `Progressing`, and fails after five reboots for one spec.
    #[default]
    V1_7,
}

impl Platform {
    pub(crate) fn openshift() -> Self {
        Self {
            is_openshift: true,
            ..Self::default()
        }
    }

    /// Returns true if a config daemon cannot let the device plugin wait.
    pub(crate) fn has_old_daemons(self) -> bool {
        self.daemons < DaemonVersion::Commit249e200
    }
}

/// Returns the settings of the controllers.
fn settings(platform: Platform) -> Settings {
    let cluster_type = if platform.is_openshift {
        "openshift"
    } else {
        "kubernetes"
    };
    let mut arguments = vec![
        "run".to_owned(),
        format!("--namespace={NAMESPACE}"),
        format!("--resource-prefix={RESOURCE_PREFIX}"),
        format!("--cluster-type={cluster_type}"),
    ];
    if platform.has_dra {
        arguments.push("--sriov-dra-driver-image=driver".to_owned());
    }
    Settings::try_parse_from(arguments).unwrap()
}

/// The ways in which one write can go wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WriteFault {
    Fails,
    LosesAnswer,
    StopsLeader,
}

/// The ways in which the lists of a kind can go wrong.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ListFault {
    Fails,
    IsLate,
}

/// One leader after the other. Clones are the same operator.
#[derive(Clone)]
pub(crate) struct Operator {
    api: FakeApi,
    state: Arc<Mutex<OperatorState>>,
    stopped: Arc<Notify>,
}

struct OperatorState {
    random: Random,
    /// The number of the leader. Requests of earlier leaders do not arrive.
    term: u64,
    /// The time from which the leader gets all events. `None` while no replica leads.
    current_from: Option<Instant>,
    writes_until_stop: Option<u64>,
    answers_to_lose: u64,
    writes_to_fail: u64,
    /// A fault that comes after this number of further writes, without those of a status.
    planned_fault: Option<(u64, WriteFault)>,
    /// The watches whose path contains the text deliver nothing until this time.
    watch_delay: (&'static str, Instant),
    /// The fault of the lists that belong to the delayed watches.
    list_fault: Option<ListFault>,
}

impl Operator {
    pub(crate) fn new(api: &FakeApi, random: Random) -> Self {
        let state = OperatorState {
            random,
            term: 0,
            current_from: None,
            writes_until_stop: None,
            answers_to_lose: 0,
            writes_to_fail: 0,
            planned_fault: None,
            watch_delay: ("", Instant::now()),
            list_fault: None,
        };
        Self {
            api: api.clone(),
            state: Arc::new(Mutex::new(state)),
            stopped: Arc::default(),
        }
    }

    /// Runs a leader, and starts the next one some seconds after it has stopped.
    pub(crate) async fn run(self, platform: Platform, record: impl Fn(&str)) {
        let settings = Arc::new(settings(platform));
        loop {
            record("a new leader starts");
            self.state.lock().current_from = Some(Instant::now());
            let (_leads, leadership) = watch::channel(Leadership::Leading);
            let mut tasks = self.start(&settings, &leadership, platform);
            tokio::select! {
                biased;
                () = self.stopped.notified() => {}
                ended = tasks.join_next() => panic!("a task of the operator has ended: {ended:?}"),
            }
            drop(tasks);
            record("the leader has stopped");
            let pause = self.state.lock().random.seconds(1..=20);
            sleep(pause).await;
        }
    }

    fn start(
        &self,
        settings: &Arc<Settings>,
        leadership: &watch::Receiver<Leadership>,
        platform: Platform,
    ) -> JoinSet<()> {
        let mut tasks = JoinSet::new();
        let context = start_context(self.client(), settings, &mut tasks);
        let period = platform.has_period.then_some(controllers::PERIOD);
        let mut controllers =
            controllers::tasks_with_period(&context, leadership, &CancellationToken::new(), period);
        controllers.retain(|(name, _)| !OTHER_CONTROLLERS.contains(name));
        // A watch channel wakes its receivers in a random order. One task polls the controllers in
        // a fixed order.
        tasks.spawn(select_all(controllers.into_iter().map(|(_, task)| task)).map(drop));
        tasks
    }

    /// Returns true if a leader has seen each event of this last period without a delay.
    pub(crate) fn is_current_for(&self, time: Duration) -> bool {
        let state = self.state.lock();
        state
            .current_from
            .is_some_and(|from| from.max(state.watch_delay.1) + time <= Instant::now())
    }

    /// Returns a number that differs for each leader.
    pub(crate) fn term(&self) -> u64 {
        self.state.lock().term
    }

    pub(crate) fn stop(&self) {
        let mut state = self.state.lock();
        state.term += 1;
        if state.current_from.take().is_some() {
            self.stopped.notify_one();
        }
    }

    /// Stops the leader after this number of writes, before it gets the last answer.
    pub(crate) fn stop_after_writes(&self, writes: u64) {
        self.state.lock().writes_until_stop = Some(writes);
    }

    /// Breaks the connection after each of the next writes.
    pub(crate) fn lose_answers(&self, answers: u64) {
        self.state.lock().answers_to_lose = answers;
    }

    /// Breaks the connection before each of the next writes.
    pub(crate) fn fail_writes(&self, writes: u64) {
        self.state.lock().writes_to_fail = writes;
    }

    /// Lets one write go wrong after this number of others. Writes of a status do not count.
    pub(crate) fn plan_fault(&self, after_writes: u64, fault: WriteFault) {
        self.state.lock().planned_fault = Some((after_writes, fault));
    }

    pub(crate) fn has_planned_fault(&self) -> bool {
        self.state.lock().planned_fault.is_some()
    }

    fn begin_planned_fault(&self) {
        let planned = self.state.lock().planned_fault.take();
        match planned {
            None => {}
            Some((0, WriteFault::Fails)) => self.fail_writes(1),
            Some((0, WriteFault::LosesAnswer)) => self.lose_answers(1),
            Some((0, WriteFault::StopsLeader)) => self.stop_after_writes(1),
            Some((left, fault)) => self.plan_fault(left - 1, fault),
        }
    }

    pub(crate) fn delay_watches(&self, path: &'static str, time: Duration) {
        self.disturb_reads(path, time, None);
    }

    /// Delays watches, and gives their lists a fault meanwhile.
    pub(crate) fn disturb_reads(
        &self,
        path: &'static str,
        time: Duration,
        fault: Option<ListFault>,
    ) {
        let mut state = self.state.lock();
        state.watch_delay = (path, Instant::now() + time);
        state.list_fault = fault;
    }

    async fn disturb_list(&self, path: &str) -> kube::Result<()> {
        let (delayed, until) = self.state.lock().watch_delay;
        let fault = self.state.lock().list_fault;
        match fault.filter(|_| until > Instant::now() && path.ends_with(delayed)) {
            Some(ListFault::Fails) => return Err(broken_connection()),
            Some(ListFault::IsLate) => sleep_until(until).await,
            None => {}
        }
        Ok(())
    }

    /// Cancels the faults that still wait for a write.
    pub(crate) fn cancel_faults(&self) {
        let mut state = self.state.lock();
        state.writes_until_stop = None;
        state.answers_to_lose = 0;
        state.writes_to_fail = 0;
    }

    fn client(&self) -> Client {
        let (operator, term) = (self.clone(), self.state.lock().term);
        let service = tower::service_fn(move |mut request: Request<Body>| {
            let operator = operator.clone();
            async move {
                let path = request.uri().path().to_owned();
                let is_write = request.method() != Method::GET && !path.ends_with("/events");
                let is_watch = request
                    .uri()
                    .query()
                    .is_some_and(|it| it.contains("watch=true"));
                request.headers_mut().insert(
                    http::header::USER_AGENT,
                    "sriov-operator".try_into().unwrap(),
                );
                // The list for the restart of pods takes no time. One more random latency in each
                // drain would take their situations from the pinned seeds.
                if !is_watch
                    && request
                        .uri()
                        .query()
                        .is_some_and(|it| it.contains("status.phase"))
                {
                    return operator.api.clone().serve(request).await;
                }
                // The same goes for the CRD of node states, and for the read of a kept pause.
                if request
                    .uri()
                    .query()
                    .is_some_and(|it| it.contains("sriovnetworknodestates."))
                {
                    return operator.api.clone().serve(request).await;
                }
                if !is_write && path.ends_with(TRIALS) {
                    return operator.api.clone().serve(request).await;
                }
                if !is_write && !is_watch {
                    operator.disturb_list(&path).await?;
                }
                operator.travel(term).await;
                if is_write && !path.ends_with("/status") {
                    operator.begin_planned_fault();
                }
                if is_write && operator.take_failure() {
                    return Err(broken_connection());
                }
                let answer = operator.api.clone().serve(request).await?;
                let is_lost = is_write && operator.record_write();
                operator.travel(term).await;
                if is_lost {
                    return Err(broken_connection());
                }
                if !is_watch {
                    return Ok(answer);
                }
                Ok(answer.map(|body| {
                    let frames = BodyStream::new(body)
                        .then(move |frame| operator.wait_for_watch(&path).map(|()| frame));
                    StreamBody::new(frames).boxed_unsync()
                }))
            }
            .boxed()
        });
        Client::new(service, NAMESPACE)
    }

    /// Takes the time of the network. A request or an answer of an earlier leader never arrives.
    async fn travel(&self, term: u64) {
        let latency = self.state.lock().random.number(1..=20);
        sleep(Duration::from_millis(latency)).await;
        if self.state.lock().term != term {
            pending::<()>().await;
        }
    }

    /// Returns true if the next write does not reach the API server.
    fn take_failure(&self) -> bool {
        let mut state = self.state.lock();
        let fails = state.writes_to_fail > 0;
        state.writes_to_fail -= u64::from(fails);
        fails
    }

    /// Counts a write. Returns true if its answer is lost.
    fn record_write(&self) -> bool {
        let mut state = self.state.lock();
        let stops = state.writes_until_stop == Some(1);
        state.writes_until_stop = state
            .writes_until_stop
            .filter(|_| !stops)
            .map(|left| left - 1);
        let is_lost = state.answers_to_lose > 0;
        state.answers_to_lose -= u64::from(is_lost);
        drop(state);
        if stops {
            self.stop();
        }
        is_lost
    }

    fn wait_for_watch(&self, path: &str) -> impl Future<Output = ()> + use<> {
        let (delayed, until) = self.state.lock().watch_delay;
        let is_delayed = until > Instant::now() && path.contains(delayed);
        async move {
            if is_delayed {
                sleep_until(until).await;
            }
        }
    }
}

fn broken_connection() -> kube::Error {
    let reset = std::io::Error::from(std::io::ErrorKind::ConnectionReset);
    kube::Error::Service(reset.into())
}
