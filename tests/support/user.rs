//! REST requests of an account in JSON, with the status code and the warnings.

use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use http::{Method, Request};
use http_body_util::BodyExt;
use kube::Client;
use serde_json::{Value, json};

use super::kinds::{Kind, text};

const JSON: &str = "application/json";
const DEADLINE: Duration = Duration::from_secs(60);

/// The access of an account.
#[derive(Clone)]
pub(crate) struct User {
    client: Client,
}

/// The response of the API server.
#[derive(Debug, Clone)]
pub(crate) struct Answer {
    /// The HTTP status.
    pub(crate) code: u16,
    /// The object, or a `Status`.
    pub(crate) body: Value,
    /// The texts of the `Warning` headers.
    pub(crate) warnings: Vec<String>,
}

/// The component that denied a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DeniedBy {
    /// A webhook denied the object.
    Webhook,
    /// The API server denied the object.
    ApiServer,
    /// A webhook could not be called, or another error occurred.
    Failure,
}

impl Answer {
    /// Returns true if the request was allowed.
    pub(crate) fn allowed(&self) -> bool {
        (200..300).contains(&self.code)
    }

    /// Returns the component that denied the request, if it was denied.
    pub(crate) fn denied_by(&self) -> Option<DeniedBy> {
        if self.allowed() {
            None
        } else if self.message().starts_with("admission webhook ")
            && self.message().contains(" denied the request")
        {
            Some(DeniedBy::Webhook)
        } else if self.code >= 500 || self.code == 429 {
            Some(DeniedBy::Failure)
        } else {
            Some(DeniedBy::ApiServer)
        }
    }

    /// Returns the message of the `Status`.
    pub(crate) fn message(&self) -> &str {
        text(&self.body, "/message")
    }

    /// Returns the causes of the `Status` as `field: message`.
    pub(crate) fn causes(&self) -> Vec<String> {
        let causes = self.body.pointer("/details/causes");
        causes
            .and_then(Value::as_array)
            .into_iter()
            .flatten()
            .map(|cause| format!("{}: {}", text(cause, "/field"), text(cause, "/message")))
            .collect()
    }

    /// Returns the object, or an error with the message of the API server.
    pub(crate) fn object(self) -> Result<Value> {
        ensure!(
            self.allowed(),
            "{} {}: {}",
            self.code,
            text(&self.body, "/reason"),
            self.message()
        );
        Ok(self.body)
    }
}

impl User {
    /// Uses the credentials of this client.
    pub(crate) fn new(client: Client) -> Self {
        Self { client }
    }

    /// Returns the client, for watches.
    pub(crate) fn client(&self) -> Client {
        self.client.clone()
    }

    /// Returns the version of the API server.
    pub(crate) async fn version(&self) -> Result<String> {
        let answer = self.call(Method::GET, "/version", JSON, None).await?;
        Ok(text(&answer.object()?, "/gitVersion").to_owned())
    }

    /// Sends a request. Fails only without a response.
    pub(crate) async fn call(
        &self,
        method: Method,
        path: &str,
        content_type: &str,
        body: Option<&Value>,
    ) -> Result<Answer> {
        let bytes = body
            .map(serde_json::to_vec)
            .transpose()?
            .unwrap_or_default();
        self.send(method, path, content_type, bytes).await
    }

    /// Sends a JSON patch in which each `?` is a byte that is invalid in UTF-8.
    pub(crate) async fn patch_with_invalid_bytes(
        &self,
        path: &str,
        patch: &Value,
    ) -> Result<Answer> {
        let bytes = serde_json::to_vec(patch)?.into_iter();
        let bytes = bytes.map(|byte| if byte == b'?' { 0xff } else { byte });
        let content_type = "application/json-patch+json";
        self.send(Method::PATCH, path, content_type, bytes.collect())
            .await
    }

    async fn send(
        &self,
        method: Method,
        path: &str,
        content_type: &str,
        bytes: Vec<u8>,
    ) -> Result<Answer> {
        let request = Request::builder()
            .method(&method)
            .uri(path)
            .header("Content-Type", content_type)
            .body(kube::client::Body::from(bytes))?;
        let exchange = async {
            let (head, body) = self.client.send(request).await?.into_parts();
            let bytes = body.collect().await?.to_bytes();
            Ok::<_, kube::Error>((head, bytes))
        };
        let (head, bytes) = tokio::time::timeout(DEADLINE, exchange)
            .await
            .with_context(|| format!("{method} {path} was not answered"))?
            .with_context(|| format!("{method} {path} failed"))?;
        Ok(Answer {
            code: head.status.as_u16(),
            body: serde_json::from_slice(&bytes)
                .unwrap_or_else(|_| json!({"message": String::from_utf8_lossy(&bytes)})),
            warnings: head
                .headers
                .get_all("Warning")
                .iter()
                .filter_map(|value| warning_text(value.to_str().ok()?))
                .collect(),
        })
    }

    /// Returns the object if it exists. `name` can be `namespace/name`.
    pub(crate) async fn get(&self, kind: Kind, name: &str) -> Result<Option<Value>> {
        let answer = self
            .call(Method::GET, &path(kind, name), JSON, None)
            .await?;
        if answer.code == 404 {
            return Ok(None);
        }
        answer.object().map(Some)
    }

    /// Returns the object, which must exist.
    pub(crate) async fn must_get(&self, kind: Kind, name: &str) -> Result<Value> {
        self.get(kind, name)
            .await?
            .ok_or_else(|| anyhow!("{} {name} is not there", kind.name))
    }

    /// Returns all objects of a kind in the operator's namespace, or all cluster-scoped objects of
    /// the kind.
    pub(crate) async fn list(&self, kind: Kind) -> Result<Vec<Value>> {
        let mut list = self
            .call(Method::GET, &kind.collection(None), JSON, None)
            .await?
            .object()?;
        match list["items"].take() {
            Value::Array(items) => Ok(items),
            _ => Ok(Vec::new()),
        }
    }

    /// Creates an object.
    pub(crate) async fn create(&self, object: &Value) -> Result<Value> {
        self.post(object, "").await?.object().with_context(|| {
            format!(
                "failed to create {} {}",
                text(object, "/kind"),
                text(object, "/metadata/name")
            )
        })
    }

    /// Creates an object if it is missing.
    pub(crate) async fn ensure(&self, object: &Value) -> Result<()> {
        let answer = self.post(object, "").await?;
        if answer.code == 409 {
            return Ok(());
        }
        answer.object().map(drop)
    }

    /// Replaces an object. Fails if it has changed since the read.
    pub(crate) async fn replace(&self, object: &Value) -> Result<Value> {
        self.call(Method::PUT, &path_of(object)?, JSON, Some(object))
            .await?
            .object()
    }

    /// Creates an object as a dry run, and returns the response.
    pub(crate) async fn ask_create(&self, object: &Value) -> Result<Answer> {
        self.post(object, "?dryRun=All").await
    }

    /// Replaces an object as a dry run, and returns the response. Repeats the request if the
    /// operator has changed the object after the read.
    pub(crate) async fn ask_update(&self, object: &Value) -> Result<Answer> {
        let path = path_of(object)?;
        let dry_run = format!("{path}?dryRun=All");
        let mut object = object.clone();
        loop {
            let version = self.read_version(&path).await?;
            object["metadata"]["resourceVersion"] = version.clone();
            let answer = self
                .call(Method::PUT, &dry_run, JSON, Some(&object))
                .await?;
            if answer.code != 409 || self.read_version(&path).await? == version {
                return Ok(answer);
            }
        }
    }

    /// Deletes an object as a dry run, and returns the response.
    pub(crate) async fn ask_delete(&self, object: &Value) -> Result<Answer> {
        let path = format!("{}?dryRun=All", path_of(object)?);
        self.call(Method::DELETE, &path, JSON, None).await
    }

    /// Applies an object like `kubectl apply --server-side`.
    pub(crate) async fn apply(&self, object: &Value) -> Result<Value> {
        let path = format!("{}?fieldManager=kubectl&force=true", path_of(object)?);
        self.call(
            Method::PATCH,
            &path,
            "application/apply-patch+yaml",
            Some(object),
        )
        .await?
        .object()
        .with_context(|| {
            format!(
                "failed to apply {} {}",
                text(object, "/kind"),
                text(object, "/metadata/name")
            )
        })
    }

    /// Patches an object with a merge patch.
    pub(crate) async fn merge(&self, kind: Kind, name: &str, patch: &Value) -> Result<Value> {
        self.merge_into(&path(kind, name), patch).await
    }

    /// Patches the status of an object with a merge patch.
    pub(crate) async fn merge_status(
        &self,
        kind: Kind,
        name: &str,
        status: &Value,
    ) -> Result<Value> {
        let path = format!("{}/status", path(kind, name));
        self.merge_into(&path, &json!({ "status": status })).await
    }

    /// Deletes an object. The object can be missing.
    pub(crate) async fn delete(&self, kind: Kind, name: &str) -> Result<()> {
        let answer = self
            .call(Method::DELETE, &path(kind, name), JSON, None)
            .await?;
        if answer.code == 404 {
            return Ok(());
        }
        answer.object().map(drop)
    }

    async fn read_version(&self, location: &str) -> Result<Value> {
        let answer = self.call(Method::GET, location, JSON, None).await?;
        Ok(answer.object()?["metadata"]["resourceVersion"].clone())
    }

    async fn post(&self, object: &Value, query: &str) -> Result<Answer> {
        let namespace = object
            .pointer("/metadata/namespace")
            .and_then(Value::as_str);
        let path = format!("{}{query}", Kind::of(object)?.collection(namespace));
        self.call(Method::POST, &path, JSON, Some(object)).await
    }

    async fn merge_into(&self, location: &str, patch: &Value) -> Result<Value> {
        self.call(
            Method::PATCH,
            location,
            "application/merge-patch+json",
            Some(patch),
        )
        .await?
        .object()
        .with_context(|| format!("failed to patch {location}"))
    }
}

fn path(kind: Kind, name: &str) -> String {
    match name.split_once('/') {
        Some((namespace, name)) => format!("{}/{name}", kind.collection(Some(namespace))),
        None => format!("{}/{name}", kind.collection(None)),
    }
}

fn path_of(object: &Value) -> Result<String> {
    let namespace = object
        .pointer("/metadata/namespace")
        .and_then(Value::as_str);
    let collection = Kind::of(object)?.collection(namespace);
    Ok(format!("{collection}/{}", text(object, "/metadata/name")))
}

/// Returns the text of a warning such as `299 - "text"`.
fn warning_text(header: &str) -> Option<String> {
    let quoted = header.split_once('"')?.1.strip_suffix('"')?;
    Some(quoted.replace("\\\"", "\"").replace("\\\\", "\\"))
}
