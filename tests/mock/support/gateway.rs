//! The connection between a client and the mock API server. It records the requests, and can cause
//! failures.

use std::{future::pending, sync::Arc, time::Duration};

use futures::{FutureExt as _, StreamExt as _};
use http::{Method, Request, header::USER_AGENT};
use http_body_util::{BodyExt as _, BodyStream, StreamBody};
use kube::{Client, client::Body};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::{sync::watch, time::sleep};
use tokio_util::sync::CancellationToken;

use super::{NAMESPACE, audit::Call, kinds::text};
use crate::testing::fake_api::{Answer, FakeApi};

/// The time that a request or an answer travels. Without it, a loop of requests would stop the
/// virtual clock, and no write could overtake another one.
const LATENCY: Duration = Duration::from_millis(5);

/// The handling of requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trouble {
    /// Requests are passed on.
    None,
    /// Requests get no response.
    Silence,
    /// The next write, except of an Event, is passed on without a response. Silence follows.
    LastWrite,
    /// The watches of the resources with these plurals stay open and get no events.
    StaleWatch(&'static [&'static str]),
    /// Each list of the resources with this plural takes so many seconds.
    SlowList(&'static str, u64),
}

/// Clones are the same gateway.
#[derive(Clone)]
pub(crate) struct Gateway {
    api: FakeApi,
    trouble: watch::Sender<Trouble>,
    calls: Arc<Mutex<Vec<Call>>>,
}

impl Gateway {
    pub(super) fn new(api: &FakeApi) -> Self {
        Self {
            api: api.clone(),
            trouble: watch::Sender::new(Trouble::None),
            calls: Arc::default(),
        }
    }

    /// Changes the handling of requests from now on.
    pub(crate) fn make(&self, trouble: Trouble) {
        self.trouble.send_replace(trouble);
    }

    /// Returns true if requests get no response.
    pub(crate) fn is_silent(&self) -> bool {
        *self.trouble.borrow() == Trouble::Silence
    }

    pub(super) fn calls(&self) -> Vec<Call> {
        self.calls.lock().clone()
    }

    /// Returns a client with this user agent. After the end of its process, no request arrives.
    pub(super) fn client(&self, agent: &'static str, ended: Option<CancellationToken>) -> Client {
        let (gateway, ended) = (self.clone(), ended.unwrap_or_default());
        let service = tower::service_fn(move |mut request: Request<Body>| {
            let (gateway, ended) = (gateway.clone(), ended.clone());
            let headers = request.headers_mut();
            headers.insert(USER_AGENT, agent.try_into().unwrap());
            async move {
                sleep(LATENCY).await;
                if ended.is_cancelled() || gateway.is_silent() {
                    pending::<()>().await;
                }
                gateway.pass_on(agent, request).await
            }
            .boxed()
        });
        Client::new(service, NAMESPACE)
    }

    async fn pass_on(self, user: &str, mut request: Request<Body>) -> kube::Result<Answer> {
        let (path, uri) = (request.uri().path().to_owned(), request.uri().to_string());
        let verb = match *request.method() {
            Method::GET if uri.contains("watch=true") => "watch",
            Method::GET if super::roles::is_collection(&path) => "list",
            Method::GET => "get",
            Method::POST => "create",
            Method::PUT => "update",
            Method::PATCH => "patch",
            _ => "delete",
        };
        if verb == "create" && path.ends_with("/events") {
            request = self.with_unique_name(request).await?;
        }
        let answer = self.api.clone().serve(request).await?;
        let call = Call {
            verb: verb.to_owned(),
            uri,
            user: user.to_owned(),
            code: answer.status().as_u16().into(),
            version: String::new(),
            config_map: None,
        };
        let is_write = call.is_write() && !path.contains("/events");
        self.calls.lock().push(call);
        let trouble = *self.trouble.borrow();
        match trouble {
            Trouble::LastWrite if is_write => {
                self.make(Trouble::Silence);
                pending::<()>().await;
            }
            Trouble::SlowList(plural, seconds) if verb == "list" && path.ends_with(plural) => {
                sleep(Duration::from_secs(seconds)).await;
            }
            _ => sleep(LATENCY).await,
        }
        if verb != "watch" {
            return Ok(answer);
        }
        Ok(answer.map(|body| {
            let frames = BodyStream::new(body)
                .then(move |frame| self.wait_for_watch(path.clone()).map(|()| frame));
            StreamBody::new(frames).boxed_unsync()
        }))
    }

    /// The name of an Event has the time in nanoseconds, but a reconcile takes no virtual time.
    async fn with_unique_name(&self, request: Request<Body>) -> kube::Result<Request<Body>> {
        let (parts, body) = request.into_parts();
        let mut event: Value = serde_json::from_slice(&body.collect().await?.to_bytes()).unwrap();
        let number = self.calls.lock().len();
        event["metadata"]["name"] = format!("{}.{number}", text(&event, "/metadata/name")).into();
        let body = Body::from(event.to_string().into_bytes());
        Ok(Request::from_parts(parts, body))
    }

    fn wait_for_watch(&self, path: String) -> impl Future<Output = ()> + use<> {
        let mut trouble = self.trouble.subscribe();
        let is_open = move |trouble: &Trouble| match trouble {
            Trouble::StaleWatch(plurals) => !plurals.iter().any(|it| path.ends_with(it)),
            _ => *trouble != Trouble::Silence,
        };
        async move { drop(trouble.wait_for(is_open).await) }
    }
}
