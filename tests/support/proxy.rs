//! A replacement for kube-proxy and the readiness probes of the kubelet. It forwards connections
//! from the ClusterIP of a Service to the target port of a ready replica with matching labels.
//! Without a ready replica, connections are refused.

use std::collections::{BTreeMap, HashMap};
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::TryStreamExt as _;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::runtime::WatchStreamExt as _;
use kube::runtime::utils::Backoff;
use kube::runtime::watcher::{self, Event, watcher};
use kube::{Api, Client, ResourceExt as _};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::NAMESPACE;
use super::probe::Probe;

/// A short period between readiness probes, so that the tests do not wait.
pub(crate) const PROBED_OFTEN: Duration = Duration::from_millis(50);
/// A period like that of a kubelet, for tests of outages and for measurements.
pub(crate) const PROBED_RARELY: Duration = Duration::from_secs(2);
/// The time between two attempts to watch the Services. During this time, new Services do not work.
const RETRY_PERIOD: Duration = Duration::from_millis(200);

/// The port of the Services of the webhooks in an installation. Only root can listen on it.
const DEFAULT_PORT: u16 = 443;
/// The port of the Services of the webhooks in the tests.
pub(crate) const SERVICE_PORT: u16 = 17_443;

/// A pod as Services see it.
#[derive(Clone)]
pub(crate) struct Pod {
    pub(crate) ip: Ipv4Addr,
    pub(crate) labels: BTreeMap<String, String>,
    /// The named ports of the containers.
    pub(crate) ports: BTreeMap<String, u16>,
    /// The readiness probe.
    pub(crate) probe: Probe,
}

/// The proxy. It stops when it is dropped.
pub(crate) struct ServiceProxy {
    pods: Arc<Mutex<Vec<Pod>>>,
    probe_period: Arc<Mutex<Duration>>,
    ready: watch::Receiver<Vec<Pod>>,
    _tasks: JoinSet<()>,
}

/// The current target of the connections of a Service.
type Backends = watch::Receiver<Vec<SocketAddr>>;

/// A constant backoff.
struct Steady;

impl Iterator for Steady {
    type Item = Duration;

    fn next(&mut self) -> Option<Duration> {
        Some(RETRY_PERIOD)
    }
}

impl Backoff for Steady {
    fn reset(&mut self) {}
}

struct Forwarder {
    address: SocketAddr,
    selector: BTreeMap<String, String>,
    port: IntOrString,
    backends: watch::Sender<Vec<SocketAddr>>,
    _tasks: JoinSet<()>,
}

impl ServiceProxy {
    /// Watches the Services in the operator's namespace and serves those of webhooks. Probes the
    /// replicas with this period.
    pub(crate) fn start(client: Client, every: Duration) -> Self {
        let pods = Arc::new(Mutex::new(Vec::new()));
        let mut tasks = JoinSet::new();
        let (ready, receiver) = watch::channel(Vec::new());
        let probe_period = Arc::new(Mutex::new(every));
        tasks.spawn(probe(Arc::clone(&pods), ready, Arc::clone(&probe_period)));
        tasks.spawn(run(client, receiver.clone()));
        Self {
            pods,
            probe_period,
            ready: receiver,
            _tasks: tasks,
        }
    }

    /// Changes the period of the readiness probes.
    pub(crate) fn probe_every(&self, period: Duration) {
        *lock(&self.probe_period) = period;
    }

    /// Adds a replica.
    pub(crate) fn add(&self, pod: Pod) {
        lock(&self.pods).push(pod);
    }

    /// Returns true if the last probe of the replica with this address has succeeded.
    pub(crate) fn is_ready(&self, ip: Ipv4Addr) -> bool {
        self.ready.borrow().iter().any(|pod| pod.ip == ip)
    }

    /// Removes the replica with this address. Its connections stay open.
    pub(crate) fn remove(&self, ip: Ipv4Addr) {
        lock(&self.pods).retain(|pod| pod.ip != ip);
    }
}

async fn run(client: Client, mut ready: watch::Receiver<Vec<Pod>>) {
    let mut forwarders = HashMap::new();
    let services = Api::<Service>::namespaced(client, NAMESPACE);
    let mut events = std::pin::pin!(watcher(services, watcher::Config::default()).backoff(Steady));
    loop {
        tokio::select! {
            event = events.try_next() => match event {
                Ok(Some(Event::Apply(service) | Event::InitApply(service))) => {
                    update(&mut forwarders, &service);
                    lead(&forwarders, &ready.borrow());
                }
                Ok(Some(Event::Delete(service))) => { forwarders.remove(&service.name_any()); }
                Ok(Some(_)) | Err(_) => {}
                Ok(None) => return,
            },
            Ok(()) = ready.changed() => lead(&forwarders, &ready.borrow_and_update()),
        }
    }
}

/// Keeps the forwarder of a Service if the address is the same, so that connections stay open.
fn update(forwarders: &mut HashMap<String, Forwarder>, service: &Service) {
    let name = service.name_any();
    let Some((address, port, selector)) = described(service) else {
        forwarders.remove(&name);
        return;
    };
    match forwarders.get_mut(&name) {
        Some(known) if known.address == address => {
            known.port = port;
            known.selector = selector;
        }
        _ => {
            let (backends, receiver) = watch::channel(Vec::new());
            let mut tasks = JoinSet::new();
            tasks.spawn(forward(address, receiver));
            let forwarder = Forwarder {
                address,
                selector,
                port,
                backends,
                _tasks: tasks,
            };
            forwarders.insert(name, forwarder);
        }
    }
}

fn described(service: &Service) -> Option<(SocketAddr, IntOrString, BTreeMap<String, String>)> {
    let spec = service.spec.as_ref()?;
    let address: Ipv4Addr = spec.cluster_ip.as_ref()?.parse().ok()?;
    if !address.is_loopback() {
        // The cluster has its own proxy.
        return None;
    }
    let port = spec.ports.as_ref()?.first()?;
    let number = u16::try_from(port.port)
        .ok()
        .filter(|number| [DEFAULT_PORT, SERVICE_PORT].contains(number))?;
    let listen = SocketAddrV4::new(address, number).into();
    let target = port.target_port.clone()?;
    Some((listen, target, spec.selector.clone().unwrap_or_default()))
}

impl Pod {
    /// Returns the endpoint of a pod for a target port. A pod without a port of this name is no
    /// endpoint.
    fn endpoint(&self, target: &IntOrString) -> Option<SocketAddr> {
        let port = match target {
            IntOrString::Int(port) => u16::try_from(*port).ok()?,
            IntOrString::String(name) => *self.ports.get(name)?,
        };
        Some(SocketAddrV4::new(self.ip, port).into())
    }
}

/// Probes the pods periodically, and reports the ready ones.
async fn probe(
    pods: Arc<Mutex<Vec<Pod>>>,
    ready_pods: watch::Sender<Vec<Pod>>,
    period: Arc<Mutex<Duration>>,
) {
    while !ready_pods.is_closed() {
        let (mut ready, has_lost_one) = probe_all(&pods, &ready_pods).await;
        // A test stops a replica as soon as the next one is ready, which can happen between two
        // probes of one round.
        if has_lost_one {
            ready = probe_all(&pods, &ready_pods).await.0;
        }
        ready_pods.send_replace(ready);
        let period = *lock(&period);
        tokio::time::sleep(period).await;
    }
}

/// Returns the ready pods, and whether one of those that were ready `before` is not ready any more.
async fn probe_all(pods: &Mutex<Vec<Pod>>, before: &watch::Sender<Vec<Pod>>) -> (Vec<Pod>, bool) {
    let pods = lock(pods).clone();
    let answers = futures::future::join_all(pods.iter().map(|pod| pod.probe.ready())).await;
    let (mut ready, mut has_lost_one) = (Vec::new(), false);
    for (pod, answer) in pods.into_iter().zip(answers) {
        match answer {
            Ok(()) => ready.push(pod),
            Err(error) if before.borrow().iter().any(|known| known.ip == pod.ip) => {
                eprintln!("service proxy: {} is not ready any more: {error:#}", pod.ip);
                has_lost_one = true;
            }
            Err(_) => {}
        }
    }
    (ready, has_lost_one)
}

/// Updates the target of each forwarder.
fn lead(forwarders: &HashMap<String, Forwarder>, ready: &[Pod]) {
    for forwarder in forwarders.values() {
        let backends: Vec<SocketAddr> = ready
            .iter()
            .filter(|pod| selects(&forwarder.selector, &pod.labels))
            .filter_map(|pod| pod.endpoint(&forwarder.port))
            .collect();
        forwarder.backends.send_if_modified(|known| {
            let changed = *known != backends;
            *known = backends;
            changed
        });
    }
}

fn selects(selector: &BTreeMap<String, String>, labels: &BTreeMap<String, String>) -> bool {
    !selector.is_empty()
        && selector
            .iter()
            .all(|(key, value)| labels.get(key) == Some(value))
}

/// Listens while there is a ready pod. Without one, the kernel refuses connections.
async fn forward(address: SocketAddr, mut backends: Backends) {
    let mut next = 0_usize;
    while backends.wait_for(|ready| !ready.is_empty()).await.is_ok() {
        let listener = match TcpListener::bind(address).await {
            Ok(listener) => listener,
            Err(error) => {
                eprintln!("service proxy: failed to listen on {address}: {error}");
                tokio::time::sleep(Duration::from_secs(1)).await;
                continue;
            }
        };
        loop {
            tokio::select! {
                accepted = listener.accept() => {
                    let ready = backends.borrow().clone();
                    if let (Ok((client, _)), false) = (accepted, ready.is_empty()) {
                        next = next.wrapping_add(1);
                        tokio::spawn(relay(client, ready[next % ready.len()]));
                    }
                }
                changed = backends.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    if backends.borrow().is_empty() {
                        break;
                    }
                }
            }
        }
    }
}

/// Forwards a connection, which also stays open after the Service is deleted.
async fn relay(mut client: TcpStream, backend: SocketAddr) {
    if let Ok(mut server) = TcpStream::connect(backend).await {
        // Either side may close the connection.
        let _ = copy_bidirectional(&mut client, &mut server).await;
    }
}

fn lock<T>(shared: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    shared
        .lock()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
}
