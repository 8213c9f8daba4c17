//! The parts of a process that the controllers need, for tests with the mock API server.

use std::sync::{Arc, LazyLock};

use kube::Client;
use tokio::{sync::watch, task::JoinSet};

use crate::{
    caches::{Caches, ClusterStores},
    certs::{published::PublishedWebhooks, serving::ServingStore},
    controllers::{ControllerContext, NodeDelays, SharedState},
    k8s::{events::Events, reflectors::Reflectors},
    rules::render::Renderer,
    settings::Settings,
};

static RENDERER: LazyLock<Arc<Renderer>> =
    LazyLock::new(|| Arc::new(Renderer::embedded().unwrap()));

/// Returns the context of a replica without webhooks. Its watches and Events run in `tasks`.
pub(crate) fn start_context(
    client: Client,
    settings: &Arc<Settings>,
    tasks: &mut JoinSet<()>,
) -> ControllerContext {
    let (reflectors, watches) = Reflectors::new(client.clone());
    let (events, publish) = Events::new(client.clone(), "leader");
    let caches = Caches::new(reflectors, &settings.process.namespace);
    let cluster = ClusterStores::new(&caches);
    cluster.set_installation((&settings.components).into());
    tasks.spawn(watches);
    tasks.spawn(publish);
    ControllerContext {
        client_without_retry: client.clone(),
        client,
        settings: Arc::clone(settings),
        published: PublishedWebhooks::new(&caches, []),
        caches,
        cluster,
        events,
        delays: NodeDelays::default(),
        metrics: Arc::default(),
        renderer: Arc::clone(&RENDERER),
        serving: Arc::new(ServingStore::new([])),
        readiness: Arc::default(),
        control_switches: watch::channel(Arc::default()).1,
        shared: SharedState::default(),
    }
}
