//! Detects that only this process cannot reach the API server, so that `/healthz` fails and the
//! kubelet restarts it.
//!
//! The API server sends something to a working watch every minute. If the watch of the
//! `SriovOperatorConfig` has been silent for minutes, a new client sends the same request over a
//! new connection. An answer proves that the API server is up and that the client of this process
//! is broken. Without an answer, a restart does not help, and the process continues to answer
//! reviews from its caches.

use std::{path::PathBuf, time::Duration};

use kube::{Api, Client, api::ListParams};
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};
use tracing::{error, info};

use crate::{
    api::{DEFAULT_CONFIG_NAME, SriovOperatorConfig},
    k8s::{cache::Cache, call::call_within, connect::connect},
    observe::health::CheckResult,
};

/// The silence after which a new client sends a request.
const SILENCE: Duration = Duration::from_secs(180);
/// The time between two checks of the watch.
const PERIOD: Duration = Duration::from_secs(30);
/// The time limit of the request.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);

/// Follows the watch of the `SriovOperatorConfig` in `namespace`. Sends to `finding` whether the
/// process can reach the API server as well as a new client can.
pub(crate) async fn follow(
    config: Cache<SriovOperatorConfig>,
    kubeconfig: Vec<PathBuf>,
    namespace: String,
    finding: watch::Sender<CheckResult>,
) {
    let new_client = || connect(&kubeconfig);
    follow_with(&config, new_client, &namespace, finding).await;
}

async fn follow_with<C>(
    config: &Cache<SriovOperatorConfig>,
    new_client: impl Fn() -> C,
    namespace: &str,
    finding: watch::Sender<CheckResult>,
) where
    C: Future<Output = anyhow::Result<Client>>,
{
    let started = Instant::now();
    loop {
        sleep(PERIOD).await;
        let silence = config
            .health()
            .silence(Instant::now())
            .unwrap_or_else(|| started.elapsed());
        let is_cut_off = silence >= SILENCE && {
            let request = list_config(new_client(), namespace);
            let answer =
                call_within(ANSWER_WITHIN, "list", "the SriovOperatorConfig", request).await;
            if let Err(error) = &answer {
                info!(%error, "the API server does not answer a new client either");
            }
            answer.is_ok()
        };
        let found = if is_cut_off {
            let seconds = silence.as_secs();
            error!(
                seconds,
                "the watches are silent, but the API server answers a new client"
            );
            Err("the API server answers a new client, but not this process".to_owned())
        } else {
            Ok(())
        };
        // `send_replace` returns the previous result, which is not needed.
        drop(finding.send_replace(found));
    }
}

/// Waits for the client, and sends the request that the watch begins with.
async fn list_config(
    new_client: impl Future<Output = anyhow::Result<Client>>,
    namespace: &str,
) -> Result<(), kube::Error> {
    let client = new_client.await;
    let client = client.map_err(|error| kube::Error::Service(error.into()))?;
    let configs = Api::<SriovOperatorConfig>::namespaced(client, namespace);
    let only = ListParams::default()
        .fields(&format!("metadata.name={DEFAULT_CONFIG_NAME}"))
        .limit(1);
    configs.list_metadata(&only).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{caches::Caches, k8s::reflectors::Reflectors, testing::fake_api::FakeApi};

    /// Longer than it takes to notice anything.
    const LONG: Duration = Duration::from_secs(300);

    #[tokio::test(start_paused = true)]
    async fn only_a_process_that_is_cut_off_by_itself_is_unhealthy() {
        // The same server, as the old client and as a new one see it.
        let old = FakeApi::default();
        let new = FakeApi::default();
        let (reflectors, run) = Reflectors::new(old.client());
        let config = Caches::new(reflectors, "sriov").config();
        tokio::spawn(run);
        let (sender, finding) = watch::channel(Ok(()));
        let client = new.client();
        tokio::spawn(async move {
            let new_client = || std::future::ready(Ok(client.clone()));
            follow_with(&config, new_client, "sriov", sender).await;
        });
        let is_healthy = || finding.borrow().is_ok();

        sleep(LONG).await;
        assert!(is_healthy());
        assert_eq!(
            new.requests("").len(),
            0,
            "no request while the watch works"
        );

        old.set_silent(true);
        old.end_watches();
        sleep(SILENCE.saturating_sub(PERIOD)).await;
        assert!(is_healthy(), "a short interruption is no reason");
        sleep(LONG).await;
        assert!(!is_healthy(), "a new client is answered");

        new.set_silent(true);
        sleep(LONG).await;
        assert!(is_healthy(), "the API server is down");
        new.set_silent(false);
        new.fail("GET", Some(http::StatusCode::FORBIDDEN));
        sleep(LONG).await;
        assert!(is_healthy(), "a new process would be denied as well");

        new.fail("GET", None);
        sleep(LONG).await;
        assert!(!is_healthy());
        old.set_silent(false);
        sleep(LONG).await;
        assert!(is_healthy(), "the watch works again");
    }
}
