//! The requests that all controllers send about custom resources: write the status, and change a
//! finalizer.

use std::fmt;

use k8s_openapi::api::core::v1::ObjectReference;
use kube::{
    Client,
    api::{Patch, PatchParams},
};
use serde_json::{Value, json};

use crate::{
    api::{DEFAULT_CONFIG_NAME, GROUP, SriovOperatorConfig},
    base::finalizers::{FinalizerChange, Finalizers},
    k8s::{
        apply::{Kind, patch_params},
        call::{CallError, CallSlots, Returned, call, found, patch_as_text, patch_status_as_text},
        object::RawObject,
    },
    rules::network::NetworkRef,
};

pub(crate) const CONFIG: Kind =
    Kind::in_namespace(GROUP, "SriovOperatorConfig", "sriovoperatorconfigs");
pub(crate) const NODE_STATE: Kind = Kind::NODE_STATE;
pub(crate) const POLICY: Kind =
    Kind::in_namespace(GROUP, "SriovNetworkNodePolicy", "sriovnetworknodepolicies");
pub(crate) const POOL: Kind =
    Kind::in_namespace(GROUP, "SriovNetworkPoolConfig", "sriovnetworkpoolconfigs");

/// A custom resource with its uid, so that no request creates an object or changes another one with
/// the same name.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ResourceRef<'a> {
    kind: Kind,
    namespace: &'a str,
    name: &'a str,
    uid: &'a str,
}

impl<'a> ResourceRef<'a> {
    pub(crate) fn new(kind: Kind, namespace: &'a str, name: &'a str, uid: &'a str) -> Self {
        Self {
            kind,
            namespace,
            name,
            uid,
        }
    }

    pub(crate) fn of_config(config: &'a SriovOperatorConfig) -> Self {
        let namespace = config.metadata.namespace.as_deref().unwrap_or_default();
        let uid = config.metadata.uid.as_deref().unwrap_or_default();
        Self::new(CONFIG, namespace, DEFAULT_CONFIG_NAME, uid)
    }

    pub(crate) fn of_network(network: &'a NetworkRef, uid: &'a str) -> Self {
        Self::new(
            network_kind(network),
            &network.namespace,
            &network.name,
            uid,
        )
    }

    /// Returns the reference for Events. `kubectl describe` shows only Events with the uid of the
    /// object.
    pub(crate) fn for_events(self) -> ObjectReference {
        ObjectReference {
            api_version: Some(self.kind.api_version()),
            kind: Some(self.kind.kind.into()),
            namespace: Some(self.namespace.into()),
            name: Some(self.name.into()),
            uid: Some(self.uid.into()),
            ..ObjectReference::default()
        }
    }

    /// Applies the status. Returns the JSON text of the object, or `None` if it is deleted.
    ///
    /// Each controller needs its own `manager`, because an apply removes the other conditions of
    /// the same field manager.
    pub(crate) async fn write_status(
        self,
        client: &Client,
        manager: &str,
        status: &Value,
    ) -> Result<Option<String>, CallError> {
        let patch = Patch::Apply(self.status_body(status.clone()));
        let params = PatchParams::apply(manager).force();
        let api = self.kind.api(client, self.namespace);
        let written = patch_status_as_text(&api, self.name, &params, &patch, Returned::Object);
        unless_outdated(call("write the status of", self, written).await)
    }

    /// Applies the status only to this version of the object. Asks only for the metadata, because
    /// node states are large. Returns the new version, or `None` if the object has changed.
    pub(crate) async fn write_status_of_version(
        self,
        client: &Client,
        slots: &CallSlots,
        manager: &str,
        status: Value,
        version: u64,
    ) -> Result<Option<u64>, CallError> {
        let mut body = self.status_body(status);
        body["metadata"]["resourceVersion"] = version.to_string().into();
        let params = PatchParams::apply(manager).force();
        let patch = Patch::Apply(body);
        let api = self.kind.api(client, self.namespace);
        let written = async {
            let answer =
                patch_status_as_text(&api, self.name, &params, &patch, Returned::Metadata).await?;
            let object = RawObject::parse(&answer).map_err(kube::Error::SerdeError)?;
            Ok(object.version)
        };
        unless_outdated(slots.call("write the status of", self, written).await)
    }

    /// Removes the conditions with these types and indexes from this version of the object, so that
    /// no field manager keeps a part of them. Returns the new version, or `None` if the object has
    /// changed.
    pub(crate) async fn remove_conditions(
        self,
        client: &Client,
        slots: &CallSlots,
        manager: &str,
        conditions: impl DoubleEndedIterator<Item = (&str, usize)>,
        version: u64,
    ) -> Result<Option<u64>, CallError> {
        // With another version in the object, the API server answers with a conflict.
        let mut steps = vec![
            json!({"op": "replace", "path": "/metadata/resourceVersion", "value": version.to_string()}),
        ];
        for (type_, index) in conditions.rev() {
            let path = format!("/status/conditions/{index}");
            steps.push(json!({"op": "test", "path": format!("{path}/type"), "value": type_}));
            steps.push(json!({"op": "remove", "path": path}));
        }
        let params = PatchParams {
            field_manager: Some(manager.to_owned()),
            ..PatchParams::default()
        };
        let api = self.kind.api(client, self.namespace);
        let written = async {
            let steps = serde_json::from_value(steps.into()).map_err(kube::Error::SerdeError)?;
            let patch = Patch::<Value>::Json(steps);
            let answer =
                patch_status_as_text(&api, self.name, &params, &patch, Returned::Metadata).await?;
            let object = RawObject::parse(&answer).map_err(kube::Error::SerdeError)?;
            Ok(object.version)
        };
        unless_outdated(slots.call("remove conditions of", self, written).await)
    }

    fn status_body(self, status: Value) -> Value {
        let mut body = json!({
            "apiVersion": self.kind.api_version(),
            "kind": self.kind.kind,
            "metadata": {"name": self.name, "uid": self.uid},
        });
        // `json!` would copy the status.
        body["status"] = status;
        body
    }

    /// Adds or removes a finalizer. Returns the JSON text of the object, unless it needs no change
    /// or is deleted.
    pub(crate) async fn change_finalizer(
        self,
        client: &Client,
        current: Finalizers<'_>,
        change: FinalizerChange,
        finalizer: &str,
    ) -> Result<Option<String>, CallError> {
        let Some(patch) = current.patch(change, finalizer) else {
            return Ok(None);
        };
        let api = self.kind.api(client, self.namespace);
        let params = patch_params();
        let patch = Patch::Json::<()>(patch);
        let patched = patch_as_text(&api, self.name, &params, &patch);
        found(call("change the finalizers of", self, patched).await)
    }
}

impl fmt::Display for ResourceRef<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}/{}", self.kind.kind, self.namespace, self.name)
    }
}

/// Returns `None` if the object has changed. The watch shows the change, and triggers the next
/// reconcile.
fn unless_outdated<T>(written: Result<T, CallError>) -> Result<Option<T>, CallError> {
    match written {
        Err(error) if error.is_outdated() => Ok(None),
        other => other.map(Some),
    }
}

pub(crate) fn network_kind(network: &NetworkRef) -> Kind {
    Kind::in_namespace(GROUP, network.kind.as_str(), network.kind.plural())
}

/// Returns the error for an object that cannot be decoded.
pub(crate) fn undecodable(object: &str, error: serde_json::Error) -> CallError {
    CallError::new("decode", object, kube::Error::SerdeError(error))
}
