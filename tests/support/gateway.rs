//! A gateway between the operator or a command and the API server that can cause failures. It
//! accepts plain HTTP, passes the token of the caller on, and counts the requests.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::{Arc, Mutex};

use anyhow::Result;
use futures::StreamExt as _;
use http::{Request, Response, StatusCode, header};
use http_body_util::{BodyExt as _, Full, combinators::UnsyncBoxBody};
use hyper::body::{Bytes, Frame, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use kube::Client;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::cluster::client;
use super::link::{Link, Traffic};

type Body = UnsyncBoxBody<Bytes, Box<dyn std::error::Error + Send + Sync>>;

/// The handling of requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trouble {
    /// Requests are passed on.
    None,
    /// Responds with 429 and `Retry-After` in seconds.
    TooManyRequests(u64),
    /// Watches get the error that their version is too old. Other requests are passed on.
    Gone,
    /// Requests get no response.
    Silence,
    /// The watches of the resources with these plurals stay open and get no events. Other requests
    /// are passed on.
    StaleWatch(&'static [&'static str]),
    /// Each list of the resources with this plural takes so many seconds.
    SlowList(&'static str, u64),
    /// Responds with 500.
    Broken,
    /// Requests and their answers cross a [`Link`]. Watches do not work.
    SlowLink,
}

/// A received request.
#[derive(Debug, Clone)]
pub(crate) struct Asked {
    /// The path and the query.
    pub(crate) uri: String,
    /// The method, such as `GET`.
    pub(crate) method: String,
}

/// The gateway. It stops when it is dropped.
pub(crate) struct Gateway {
    address: SocketAddrV4,
    trouble: watch::Sender<Trouble>,
    asked: Arc<Mutex<Vec<Asked>>>,
    link: Link,
    _tasks: JoinSet<()>,
}

#[derive(Clone)]
struct Handler {
    client: Client,
    trouble: watch::Receiver<Trouble>,
    asked: Arc<Mutex<Vec<Asked>>>,
    link: Link,
}

impl Gateway {
    /// Listens on `ip` for the API server of the kubeconfig. Its user sends each request without a
    /// token.
    pub(crate) async fn start(config: &Value, ip: Ipv4Addr) -> Result<Self> {
        let client = client(&config.to_string()).await?;
        let address = SocketAddrV4::new(ip, 18_001);
        let listener = TcpListener::bind(address).await?;
        let (trouble, receiver) = watch::channel(Trouble::None);
        let asked = Arc::default();
        let link = Link::default();
        let handler = Handler {
            link: link.clone(),
            client,
            trouble: receiver,
            asked: Arc::clone(&asked),
        };
        let mut tasks = JoinSet::new();
        tasks.spawn(accept(listener, handler));
        Ok(Self {
            address,
            trouble,
            asked,
            link,
            _tasks: tasks,
        })
    }

    /// Returns the `server` of a kubeconfig.
    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Changes the handling of requests. Open watches end, except with `None`, `Silence`,
    /// `SlowList` and `StaleWatch`. With `Silence`, they stay open and get no events.
    pub(crate) fn make(&self, trouble: Trouble) {
        self.trouble.send_replace(trouble);
    }

    /// Returns the traffic of [`Trouble::SlowLink`] since the last call.
    pub(crate) fn take_traffic(&self) -> Traffic {
        self.link.take_traffic()
    }

    /// Returns all requests since the last call.
    pub(crate) fn asked(&self) -> Vec<Asked> {
        std::mem::take(&mut *lock(&self.asked))
    }
}

async fn accept(listener: TcpListener, handler: Handler) {
    let mut connections = JoinSet::new();
    while let Ok((stream, _)) = listener.accept().await {
        // Otherwise, the kernel would delay the last chunk of an answer.
        let _ = stream.set_nodelay(true);
        let handler = handler.clone();
        connections.spawn(async move {
            let service = service_fn(move |request| {
                let handler = handler.clone();
                async move { Ok::<_, Infallible>(handler.answer(request).await) }
            });
            // The operator notices the end of the connection.
            let _ = http1::Builder::new()
                .serve_connection(TokioIo::new(stream), service)
                .await;
        });
        while connections.try_join_next().is_some() {}
    }
}

impl Handler {
    async fn answer(self, request: Request<Incoming>) -> Response<Body> {
        lock(&self.asked).push(Asked {
            uri: request.uri().to_string(),
            method: request.method().to_string(),
        });
        let is_watch = request
            .uri()
            .query()
            .is_some_and(|query| query.contains("watch="));
        let trouble = *self.trouble.borrow();
        match trouble {
            Trouble::Silence => self.silence().await,
            Trouble::SlowLink => self.cross_link(request).await,
            Trouble::TooManyRequests(seconds) => status(
                StatusCode::TOO_MANY_REQUESTS,
                "TooManyRequests",
                Some(seconds),
            ),
            Trouble::Broken => status(StatusCode::INTERNAL_SERVER_ERROR, "InternalError", None),
            Trouble::Gone if is_watch => status(StatusCode::GONE, "Expired", None),
            Trouble::SlowList(plural, seconds)
                if !is_watch && request.uri().path().rsplit('/').next() == Some(plural) =>
            {
                tokio::time::sleep(std::time::Duration::from_secs(seconds)).await;
                self.pass_on(request, is_watch).await
            }
            Trouble::Gone | Trouble::None | Trouble::SlowList(..) | Trouble::StaleWatch(_) => {
                self.pass_on(request, is_watch).await
            }
        }
    }

    async fn cross_link(self, request: Request<Incoming>) -> Response<Body> {
        let (link, began) = (self.link.clone(), Link::send_request().await);
        let (head, body) = self.pass_on(request, false).await.into_parts();
        let body = body.collect().await.unwrap_or_default().to_bytes();
        let frames = link.send_answer(began, body).map(|it| Ok(Frame::data(it)));
        Response::from_parts(head, http_body_util::StreamBody::new(frames).boxed_unsync())
    }

    /// Waits until the failure ends. After that, the connection breaks.
    async fn silence(mut self) -> Response<Body> {
        let _ = self.trouble.wait_for(|now| *now != Trouble::Silence).await;
        status(StatusCode::SERVICE_UNAVAILABLE, "ServiceUnavailable", None)
    }

    async fn pass_on(self, request: Request<Incoming>, is_watch: bool) -> Response<Body> {
        let (mut head, body) = request.into_parts();
        head.headers.remove(header::HOST);
        let path = head.uri.path().to_owned();
        let Ok(body) = body.collect().await else {
            return status(StatusCode::BAD_REQUEST, "BadRequest", None);
        };
        let body = kube::client::Body::from(body.to_bytes().to_vec());
        let Ok(answer) = self.client.send(Request::from_parts(head, body)).await else {
            return status(StatusCode::BAD_GATEWAY, "BadGateway", None);
        };
        let (head, body) = answer.into_parts();
        if !is_watch {
            let body = body
                .collect()
                .await
                .map(http_body_util::Collected::to_bytes);
            let body = Full::new(body.unwrap_or_default()).map_err(|never| match never {});
            return Response::from_parts(head, body.boxed_unsync());
        }
        Response::from_parts(head, watched(body, path, self.trouble).boxed_unsync())
    }
}

/// Passes the events of a watch on while there is no failure.
fn watched(
    body: impl http_body::Body<Data = Bytes, Error = kube::Error> + Send + Unpin + 'static,
    path: String,
    trouble: watch::Receiver<Trouble>,
) -> impl http_body::Body<Data = Bytes, Error = Box<dyn std::error::Error + Send + Sync>> + Send {
    let frames = futures::stream::unfold(
        (body, path, trouble),
        async |(mut body, path, mut trouble)| {
            let frame = loop {
                let now = *trouble.borrow_and_update();
                match now {
                    Trouble::None | Trouble::SlowList(..) => {}
                    Trouble::StaleWatch(plurals)
                        if !plurals.iter().any(|it| path.ends_with(it)) => {}
                    Trouble::Silence | Trouble::StaleWatch(_) => {
                        trouble.changed().await.ok()?;
                        continue;
                    }
                    // The stream ends like a broken connection.
                    _ => return None,
                }
                tokio::select! {
                    frame = body.frame() => break frame?,
                    changed = trouble.changed() => changed.ok()?,
                }
            };
            Some((frame.map_err(Into::into), (body, path, trouble)))
        },
    );
    http_body_util::StreamBody::new(frames)
}

fn status(code: StatusCode, reason: &str, retry_after: Option<u64>) -> Response<Body> {
    let body = json!({
        "apiVersion": "v1",
        "kind": "Status",
        "status": "Failure",
        "code": code.as_u16(),
        "reason": reason,
        "message": format!("made by the test: {reason}"),
    });
    let mut response = Response::new(
        Full::new(Bytes::from(body.to_string()))
            .map_err(|never| match never {})
            .boxed_unsync(),
    );
    *response.status_mut() = code;
    let headers = response.headers_mut();
    headers.insert(
        header::CONTENT_TYPE,
        header::HeaderValue::from_static("application/json"),
    );
    if let Some(seconds) = retry_after {
        headers.insert(header::RETRY_AFTER, seconds.into());
    }
    response
}

/// Returns the count of the most frequent request.
pub(crate) fn most_repeated(asked: &[Asked]) -> (usize, String) {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for Asked { method, uri } in asked {
        *counts.entry(format!("{method} {uri}")).or_default() += 1;
    }
    counts
        .into_iter()
        .map(|(request, count)| (count, request))
        .max()
        .unwrap_or_default()
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex
        .lock()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
}
