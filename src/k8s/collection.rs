//! The objects of one kind at the API server, and the requests that read, list and watch them.

use std::{future::ready, time::Duration};

use futures::{AsyncBufReadExt, Stream, StreamExt};
use http::header::ACCEPT;
use kube::{
    Client, Resource,
    api::{GetParams, ListParams, WatchEvent, WatchParams},
    core::Request,
};
use serde::de::DeserializeOwned;
use tokio::time::Instant;
use tracing::warn;

use super::{
    call::{CallError, MAX_ANSWER, call, call_while_data_arrives, call_within, found},
    object::{ListPage, RawObject, parse_event},
};

/// The default number of objects in a page of a list. For nodes, this is about a megabyte. The
/// pages are small, because several caches are filled at the same time.
const PAGE_SIZE: u32 = 100;
/// The page size for objects that untrusted users can create, because each can have more than a
/// megabyte.
const SMALL_PAGE: u32 = 20;
/// The page size of a command, as with kubectl.
const LARGE_PAGE: u32 = 500;
const PAGE_TIMEOUT: Duration = Duration::from_secs(30);
/// After a page that takes less time, a reduced page size doubles again.
const FAST_PAGE: Duration = Duration::from_secs(2);
/// The time for which the API server keeps one watch open. This limits how long a dead connection
/// goes unnoticed.
const WATCH_SECONDS: u32 = 60;
const WATCH_OPEN_TIMEOUT: Duration = Duration::from_secs(10);
/// A watch that is silent for longer is dead.
pub(super) const SILENCE: Duration = Duration::from_secs(WATCH_SECONDS as u64 + 10);

/// Objects of one kind at the API server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Collection {
    /// The name in logs and metrics: the plural of the kind, with the object's name if there is
    /// only one.
    name: String,
    path: String,
    field: Option<String>,
    labels: Option<String>,
    has_metadata_only: bool,
    pub(super) is_required: bool,
    pub(super) omits_foreground_deletions: bool,
    page_size: u32,
    /// A list ends after the page that reaches this number of objects.
    enough: usize,
}

impl Collection {
    /// All objects at `path`, for example `/api/v1/nodes`.
    pub(crate) fn new(path: impl Into<String>) -> Self {
        let path = path.into();
        Self {
            name: path.rsplit('/').next().unwrap_or_default().to_owned(),
            path,
            field: None,
            labels: None,
            has_metadata_only: false,
            is_required: false,
            omits_foreground_deletions: false,
            page_size: PAGE_SIZE,
            enough: usize::MAX,
        }
    }

    /// All objects of a kind that has a type. `namespace` is none for a cluster-scoped kind, or for
    /// all namespaces.
    pub(crate) fn of<K: Resource<DynamicType = ()>>(namespace: Option<&str>) -> Self {
        Self::new(K::url_path(&(), namespace))
    }

    /// Only the object with this name.
    #[must_use]
    pub(crate) fn named(mut self, name: &str) -> Self {
        self.name = format!("{}/{name}", self.name);
        self.with_field("metadata.name", name)
    }

    /// Only the objects whose `field` has this value.
    #[must_use]
    pub(crate) fn with_field(self, field: &str, value: &str) -> Self {
        self.with_fields(format!("{field}={value}"))
    }

    /// Only the objects that this field selector selects.
    #[must_use]
    pub(crate) fn with_fields(mut self, selector: String) -> Self {
        self.field = Some(selector);
        self
    }

    /// Only the objects that have this label.
    #[must_use]
    pub(crate) fn with_label(self, label: &str, value: &str) -> Self {
        self.selected_by(format!("{label}={value}"))
    }

    /// Only the objects that this label selector selects.
    #[must_use]
    pub(crate) fn selected_by(mut self, selector: String) -> Self {
        self.labels = Some(selector);
        self
    }

    /// Only the metadata of the objects.
    #[must_use]
    pub(crate) fn metadata_only(mut self) -> Self {
        self.has_metadata_only = true;
        self
    }

    /// Treats an unknown kind as an error instead of an empty collection. Use this if the operator
    /// deletes or changes something because of missing objects. A proxy in front of the API server
    /// can also answer with 404.
    #[must_use]
    pub(crate) fn required(mut self) -> Self {
        self.is_required = true;
        self
    }

    /// Makes a cache treat an object as deleted if it only waits for the garbage collector.
    #[must_use]
    pub(crate) fn without_foreground_deletions(mut self) -> Self {
        self.omits_foreground_deletions = true;
        self
    }

    /// Lists few objects at a time. Use this if users can create large objects, because a page is
    /// held in memory.
    #[must_use]
    pub(crate) fn in_small_pages(self) -> Self {
        self.in_pages_of(SMALL_PAGE)
    }

    /// Lists only about the first `count` objects. Do not use this for a cache.
    #[must_use]
    pub(crate) fn only_first(mut self, count: usize) -> Self {
        self.enough = count;
        self
    }

    /// Lists this number of objects at a time.
    #[must_use]
    pub(crate) fn in_pages_of(mut self, size: u32) -> Self {
        self.page_size = size;
        self
    }

    /// The name in logs and metrics.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Returns the right that a request with this verb needs, such as
    /// `list pods in namespace default`.
    pub(crate) fn right(&self, verb: &str) -> String {
        match self.path.rsplit('/').collect::<Vec<_>>()[..] {
            [plural, namespace, "namespaces", ..] => {
                format!("{verb} {plural} in namespace {namespace}")
            }
            [plural, ..] => format!("{verb} {plural}"),
            [] => verb.to_owned(),
        }
    }

    /// Reads one object. Returns `None` if it does not exist. An unknown kind is an error.
    pub(crate) async fn get<T: DeserializeOwned>(
        &self,
        client: &Client,
        name: &str,
    ) -> Result<Option<T>, CallError> {
        let request = Request::new(&self.path);
        let params = GetParams::default();
        let request = if self.has_metadata_only {
            request.get_metadata(name, &params)
        } else {
            request.get(name, &params)
        };
        let answer = async {
            client
                .request(request.map_err(kube::Error::BuildRequest)?)
                .await
        };
        found(call("read", format!("{}/{name}", self.name), answer).await)
    }

    /// Lists the objects page by page, and returns the version of the list.
    pub(crate) async fn list(
        &self,
        client: &Client,
        take: impl FnMut(Vec<RawObject>),
    ) -> Result<u64, CallError> {
        Pages::new(self.clone(), client, false).for_each(take).await
    }

    /// Returns the list for the client of a command. Its pages are large, because each request
    /// crosses the link of the user.
    pub(crate) fn large_pages(&self, client: &Client) -> Pages {
        Pages::new(self.clone().in_pages_of(LARGE_PAGE), client, true)
    }

    async fn page(
        &self,
        client: &Client,
        size: u32,
        continue_token: Option<String>,
    ) -> kube::Result<ListPage> {
        let params = ListParams {
            limit: Some(size),
            continue_token,
            field_selector: self.field.clone(),
            label_selector: self.labels.clone(),
            ..ListParams::default()
        };
        let request = Request::new(&self.path);
        let list = if self.has_metadata_only {
            request.list_metadata(&params)
        } else {
            request.list(&params)
        };
        let list = list.map_err(kube::Error::BuildRequest)?;
        let page = match client.request_text(list.clone()).await {
            // Before Kubernetes 1.33, a user can create an object that is too deep for a list. A
            // table encodes each object separately.
            Err(kube::Error::Api(status)) if status.code == 500 && !self.has_metadata_only => {
                ListPage::from_table(&client.request_text(as_table(&list)?).await?)
            }
            text => ListPage::parse(&text?),
        };
        page.map_err(kube::Error::SerdeError)
    }

    /// Opens a watch that shows the changes after `version`.
    pub(super) async fn watch(
        &self,
        client: &Client,
        version: u64,
    ) -> Result<impl Stream<Item = kube::Result<WatchEvent<RawObject>>> + use<>, CallError> {
        let body = async { client.request_stream(self.watch_request(version)?).await };
        let body = call_within(WATCH_OPEN_TIMEOUT, "watch", &self.name, body).await?;
        // A lost connection only ends the watch. The next request shows if the API server is
        // available.
        let lines = body.lines().scan((), |(), line| ready(line.ok()));
        Ok(lines.map(|line| parse_event(&line).map_err(kube::Error::SerdeError)))
    }

    fn watch_request(&self, version: u64) -> Result<http::Request<Vec<u8>>, kube::Error> {
        let params = WatchParams {
            field_selector: self.field.clone(),
            label_selector: self.labels.clone(),
            timeout: Some(WATCH_SECONDS),
            bookmarks: true,
            ..WatchParams::default()
        };
        let request = Request::new(&self.path);
        let version = version.to_string();
        let request = if self.has_metadata_only {
            request.watch_metadata(&params, &version)
        } else {
            request.watch(&params, &version)
        };
        request.map_err(kube::Error::BuildRequest)
    }

    /// The name of the CRD of the kind, if it is a custom resource.
    pub(super) fn crd_name(&self) -> Option<String> {
        let (group, _) = self.path.strip_prefix("/apis/")?.split_once('/')?;
        let (_, plural) = self.path.rsplit_once('/')?;
        Some(format!("{plural}.{group}"))
    }

    /// The CRD of the kind, if it is a custom resource.
    pub(crate) fn crd(&self) -> Self {
        Self::new("/apis/apiextensions.k8s.io/v1/customresourcedefinitions")
            .named(&self.crd_name().unwrap_or_default())
    }
}

/// A list that is under way. It reduces the size of its pages while they are too slow or too large.
pub(crate) struct Pages {
    all: Collection,
    client: Client,
    is_for_command: bool,
    size: u32,
    /// The first page, if it was read ahead.
    first: Option<Result<ListPage, CallError>>,
}

impl Pages {
    fn new(mut all: Collection, client: &Client, is_for_command: bool) -> Self {
        all.page_size = all.page_size.min(all.enough.try_into().unwrap_or(u32::MAX));
        Self {
            size: all.page_size,
            all,
            client: client.clone(),
            is_for_command,
            first: None,
        }
    }

    /// Reads the first page, so that several lists can wait for their answers together.
    pub(crate) async fn read_ahead(mut self) -> Self {
        self.first = Some(self.read(None).await);
        self
    }

    /// Passes each page to `take`, and returns the version of the list.
    pub(crate) async fn for_each(
        mut self,
        mut take: impl FnMut(Vec<RawObject>),
    ) -> Result<u64, CallError> {
        let mut continue_token = None;
        let mut missing = self.all.enough;
        loop {
            let page = match self.first.take() {
                Some(first) => first?,
                None => self.read(continue_token).await?,
            };
            missing = missing.saturating_sub(page.items.len());
            take(page.items);
            continue_token = page.metadata.next.filter(|token| !token.is_empty());
            if continue_token.is_none() || missing == 0 {
                return Ok(page.metadata.resource_version);
            }
        }
    }

    async fn read(&mut self, continue_token: Option<String>) -> Result<ListPage, CallError> {
        let all = &self.all;
        loop {
            let started = Instant::now();
            let page = Box::pin(all.page(&self.client, self.size, continue_token.clone()));
            let page = if self.is_for_command {
                call_while_data_arrives("list", &all.name, page).await
            } else {
                call_within(PAGE_TIMEOUT, "list", &all.name, page).await
            };
            // A user can create objects that the API server needs seconds to send. The same page
            // would never arrive.
            let is_slow = all.page_size == SMALL_PAGE && started.elapsed() >= PAGE_TIMEOUT;
            match page {
                Err(error) if self.size > 1 && error.is_too_large() => {}
                Err(error)
                    if self.is_for_command && self.size > SMALL_PAGE && error.is_timeout() =>
                {
                    self.size = SMALL_PAGE;
                    continue;
                }
                Err(error) if self.size > 1 && is_slow && !self.is_for_command => {
                    warn!(%error, "continuing the list with smaller pages");
                }
                page => {
                    let items = page.iter().flat_map(|it| &it.items);
                    let bytes: usize = items.map(|it| it.text.len()).sum();
                    if started.elapsed() < FAST_PAGE && bytes < MAX_ANSWER / 4 {
                        self.size = all.page_size.min(self.size * 2);
                    }
                    return page;
                }
            }
            self.size = (self.size / 4).max(1);
        }
    }
}

/// Returns the request for the same page as a table, in which each row contains a whole object.
fn as_table(list: &http::Request<Vec<u8>>) -> kube::Result<http::Request<Vec<u8>>> {
    http::Request::get(format!("{}&includeObject=Object", list.uri()))
        .header(ACCEPT, "application/json;as=Table;v=v1;g=meta.k8s.io")
        .body(Vec::new())
        .map_err(kube::Error::HttpError)
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use http::{Request, Response};
    use kube::client::Body;
    use serde_json::json;
    use tokio::time::sleep;

    use super::*;

    /// Returns a server with 100 objects. It needs 10 seconds for each of the first 20.
    fn slow_server() -> Client {
        let list = async |request: Request<Body>| {
            let uri = request.uri().clone();
            let parameter = |name: &str| {
                uri.query()?
                    .split('&')
                    .find_map(|it| it.strip_prefix(name)?.parse::<u64>().ok())
            };
            let first = parameter("continue=").unwrap_or_default();
            let end = (first + parameter("limit=").unwrap()).min(100);
            sleep(Duration::from_secs(10 * end.min(20).saturating_sub(first))).await;
            let item = |number: u64| json!({"metadata": {"name": number.to_string(), "uid": "u", "resourceVersion": "1"}});
            let page = json!({
                "metadata": {"resourceVersion": "1", "continue": (end < 100).then(|| end.to_string())},
                "items": (first..end).map(item).collect::<Vec<_>>(),
            });
            Ok::<_, Infallible>(Response::new(Body::from(page.to_string().into_bytes())))
        };
        Client::new(tower::service_fn(list), "default")
    }

    #[test]
    fn a_right_names_the_kind_and_the_namespace() {
        for (path, expected) in [
            ("/api/v1/namespaces", "list namespaces"),
            ("/apis/apps/v1/daemonsets", "list daemonsets"),
            ("/api/v1/namespaces/a/pods", "list pods in namespace a"),
        ] {
            assert_eq!(Collection::new(path).named("x").right("list"), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_list_can_end_early() {
        let mut sizes = Vec::new();
        let collection = Collection::new("/api/v1/pods").only_first(5).in_pages_of(2);
        let listed = collection
            .list(&slow_server(), |page| sizes.push(page.len()))
            .await;
        assert_eq!((listed.unwrap(), sizes), (1, vec![2, 2, 2]));
    }

    #[tokio::test(start_paused = true)]
    async fn objects_that_take_long_only_delay_a_list() {
        let mut sizes = Vec::new();
        let collection = Collection::new("/api/v1/pods").in_small_pages();
        let listed = collection
            .list(&slow_server(), |page| sizes.push(page.len()))
            .await;
        assert_eq!((listed.unwrap(), sizes.iter().sum()), (1, 100_usize));
        assert_eq!(sizes[19..26], [1, 1, 2, 4, 8, 16, 20]);
    }
}
