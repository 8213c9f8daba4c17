//! The two webhooks for the SR-IOV custom resources. They pass the object and the cluster to
//! [`validate`].

use std::sync::Arc;

use futures::{FutureExt, future::BoxFuture};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;

use super::{
    decision::{Decision, DecisionError, Denial, StatusDetails},
    private_path::PrivatePath,
    review::{AdmissionRequest, Operation, ReviewObject},
    webhook::{AdmissionWebhook, DecisionResult},
};
use crate::{
    api,
    base::{
        json_scan::{MAX_VALUES, decode_collection, has_more_values},
        names::MAX_SUBDOMAIN,
        text::{json_error, shorten},
    },
    caches::{ClusterStores, PolicyList, StoreUnavailable},
    rules::{
        render::{MUTATING_PATH, VALIDATING_PATH},
        validate::{self, ResourceKind, Validation, ValidationSettings, ValidationSubject},
    },
};

/// Sets the defaults of new and changed custom resources.
pub struct DefaultingWebhook;

impl AdmissionWebhook for DefaultingWebhook {
    fn path(&self) -> &'static str {
        MUTATING_PATH
    }

    fn decide<'a>(&'a self, request: &'a AdmissionRequest<'a>) -> BoxFuture<'a, DecisionResult> {
        let decision = match CustomResource::new(request) {
            Some(Ok(resource)) => {
                let patch = validate::default_node_policy(&resource.subject());
                Decision::allow_with(patch, Vec::new())
            }
            // The validating webhook denies a malformed object.
            Some(Err(_)) | None => Decision::allow(),
        };
        std::future::ready(Ok(decision)).boxed()
    }

    fn is_expensive(&self) -> bool {
        true
    }
}

/// Validates new and changed custom resources, and warns about the effects of a deletion.
pub(crate) struct ValidatingWebhook {
    stores: Arc<ClusterStores>,
    settings: ValidationSettings,
    private_path: Arc<PrivatePath>,
}

impl ValidatingWebhook {
    pub(crate) fn new(
        stores: Arc<ClusterStores>,
        settings: ValidationSettings,
        private_path: Arc<PrivatePath>,
    ) -> Self {
        Self {
            stores,
            settings,
            private_path,
        }
    }

    /// Decides with the caches, and lists the policies first if the caches are not enough.
    async fn decide_or_list_policies(&self, request: &AdmissionRequest<'_>) -> DecisionResult {
        if request.operation == Operation::Delete {
            return Ok(Decision::allow_with(
                None,
                self.deletion_warnings(request).unwrap_or_default(),
            ));
        }
        let unavailable = |error: StoreUnavailable| DecisionError::Unavailable(error.to_string());
        let mut list = None;
        loop {
            let decision = self.decide_from_caches(request, list.as_ref());
            if let Some(decision) = decision.map_err(unavailable)? {
                return Ok(decision);
            }
            list = Some(self.stores.list_policies().await);
        }
    }

    /// Returns the warnings about a deletion, or `None` if the request has no object that can be
    /// decoded.
    fn deletion_warnings(&self, request: &AdmissionRequest<'_>) -> Option<Vec<String>> {
        if request.group != api::GROUP {
            return None;
        }
        let kind = ResourceKind::parse(&request.kind)?;
        let stored = request.old_object?;
        let metadata = ResourceMetadata::of(&stored).ok()?;
        let old_spec = spec(&stored).ok()?;
        let subject = ValidationSubject {
            kind,
            // The deletion of a collection has no name in its requests.
            name: metadata.name.as_deref().unwrap_or(&request.name),
            namespace: &request.namespace,
            is_being_deleted: true,
            spec: &Value::Null,
            old_spec: Some(&old_spec),
            annotations: &metadata.annotations,
            old_annotations: None,
        };
        Some(self.stores.deletion_warnings(&subject, &self.settings))
    }

    /// Validates the object. Returns `None` if the decision needs a new list of the policies. A
    /// decoded object can take a hundred times the memory of its review, so the webhook drops it
    /// before the list.
    fn decide_from_caches(
        &self,
        request: &AdmissionRequest<'_>,
        list: Option<&PolicyList>,
    ) -> Result<Option<Decision>, StoreUnavailable> {
        let resource = match CustomResource::new(request) {
            Some(Ok(resource)) => resource,
            Some(Err(denial)) => return Ok(Some(Decision::deny(denial))),
            None => return Ok(Some(Decision::allow())),
        };
        let subject = resource.subject();
        let validation = self
            .stores
            .validate(&subject, &self.settings, request.dry_run, list)?;
        Ok(validation.map(|mut validation| {
            let uid = resource.metadata.uid.as_deref().unwrap_or_default();
            if validation.is_allowed()
                && let Some(warning) = self.stores.name_warning(&subject, uid)
            {
                validation.add_warning(warning);
            }
            let labels = &resource.metadata.labels;
            for gap in validate::ineffective_labels(subject.kind, labels, subject.annotations) {
                validation.add_warning(gap.to_string());
            }
            Decision::from_validation(&subject, &validation)
        }))
    }
}

impl AdmissionWebhook for ValidatingWebhook {
    fn path(&self) -> &'static str {
        VALIDATING_PATH
    }

    fn private_path(&self) -> Option<&PrivatePath> {
        Some(&self.private_path)
    }

    fn decide<'a>(&'a self, request: &'a AdmissionRequest<'a>) -> BoxFuture<'a, DecisionResult> {
        self.decide_or_list_policies(request).boxed()
    }

    fn is_expensive(&self) -> bool {
        true
    }
}

/// A custom resource that a user creates or updates.
pub struct CustomResource<'a> {
    kind: ResourceKind,
    request: &'a AdmissionRequest<'a>,
    metadata: ResourceMetadata,
    is_being_deleted: bool,
    spec: Value,
    old_spec: Option<Value>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct ResourceMetadata {
    name: Option<String>,
    uid: Option<String>,
    deletion_timestamp: Option<String>,
    annotations: Value,
    labels: Value,
}

impl ResourceMetadata {
    fn of(object: &ReviewObject<'_>) -> Result<Self, serde_json::Error> {
        object.metadata.map_or_else(|| Ok(Self::default()), decode)
    }
}

impl<'a> CustomResource<'a> {
    /// Decodes the custom resource of a request. Returns `None` for other objects and for
    /// deletions.
    pub fn new(request: &'a AdmissionRequest<'a>) -> Option<Result<Self, Denial>> {
        let is_written = matches!(request.operation, Operation::Create | Operation::Update);
        if !is_written || request.group != api::GROUP || !request.sub_resource.is_empty() {
            return None;
        }
        let kind = ResourceKind::parse(&request.kind)?;
        let read = || {
            let object = request.object.unwrap_or_default();
            let metadata = ResourceMetadata::of(&object)?;
            // An update can contain an invalid time that the API server drops later, so the stored
            // object must have one too.
            let is_being_deleted = metadata.deletion_timestamp.is_some() && {
                let stored = ResourceMetadata::of(&request.old_object.unwrap_or_default())?;
                stored.deletion_timestamp.is_some()
            };
            Ok(Self {
                kind,
                request,
                metadata,
                is_being_deleted,
                spec: spec(&object)?,
                old_spec: request.old_object.as_ref().map(spec).transpose()?,
            })
        };
        let resource: Result<Self, serde_json::Error> = read();
        Some(match resource {
            Ok(resource) if resource.is_created_with_deletion_time() => Err(Denial::forbidden(
                "a new object cannot have metadata.deletionTimestamp",
            )),
            Ok(resource) => Ok(resource),
            Err(error) => Err(Denial::bad_request(format!(
                "failed to decode the object: {}",
                json_error(&error)
            ))),
        })
    }

    /// Returns true for a new object with a deletion time, which a server-side apply can create.
    /// The validation would ignore the object, and with some times the API server cannot read the
    /// objects of its kind any more.
    fn is_created_with_deletion_time(&self) -> bool {
        matches!(self.request.operation, Operation::Create)
            && self.metadata.deletion_timestamp.is_some()
    }

    pub fn subject(&self) -> ValidationSubject<'_> {
        ValidationSubject {
            kind: self.kind,
            name: self.metadata.name.as_deref().unwrap_or(&self.request.name),
            namespace: &self.request.namespace,
            is_being_deleted: self.is_being_deleted,
            spec: &self.spec,
            old_spec: self.old_spec.as_ref(),
            annotations: &self.metadata.annotations,
            // The API server does not call the webhook if only annotations change.
            old_annotations: None,
        }
    }
}

fn spec(object: &ReviewObject<'_>) -> Result<Value, serde_json::Error> {
    object.spec.map_or(Ok(Value::Null), decode)
}

/// Decodes a part of an object, unless it would take too much memory.
fn decode<T: DeserializeOwned>(part: &str) -> Result<T, serde_json::Error> {
    if has_more_values(part, MAX_VALUES) {
        let reason = format!("it has more than {MAX_VALUES} values");
        return Err(serde::de::Error::custom(reason));
    }
    decode_collection(part)
}

impl Decision {
    /// Creates the decision from the result of a validation.
    pub fn from_validation(subject: &ValidationSubject<'_>, validation: &Validation) -> Self {
        let warnings = validation.warnings();
        if validation.is_allowed() {
            return Self::allow_with(None, warnings);
        }
        let message = validation.status_message();
        let denial = if validation.is_temporary() {
            Denial::forbidden(message)
        } else if subject.old_spec.is_some() {
            // `kubectl apply --force` and Flux delete an object whose update is `Invalid`.
            Denial::bad_request(message)
        } else {
            Denial::invalid(message)
        };
        let details = StatusDetails {
            group: api::GROUP,
            kind: subject.kind.as_str(),
            name: shorten(subject.name, MAX_SUBDOMAIN).into_owned(),
            causes: validation.causes(),
        };
        let denial = Denial {
            details: Some(details),
            ..denial
        };
        Self::deny_with(denial, warnings)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        admission::review,
        rules::model::{Cluster, ClusterView},
    };

    fn body(change: impl FnOnce(&mut Value)) -> Vec<u8> {
        let mut request = json!({
            "uid": "u-1", "operation": "CREATE", "name": "p", "namespace": "sriov-network-operator",
            "kind": {"group": "sriovnetwork.openshift.io", "version": "v1", "kind": "SriovNetworkNodePolicy"},
            "object": {"metadata": {"name": "p"}, "spec": {"resourceName": "r", "numVfs": 0}},
        });
        change(&mut request);
        json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request})
            .to_string()
            .into_bytes()
    }

    #[test]
    fn new_and_changed_custom_resources_are_validated() {
        for operation in ["CREATE", "UPDATE"] {
            let body = body(|request| request["operation"] = operation.into());
            let request = review::decode(&body).unwrap();
            let resource = CustomResource::new(&request)
                .unwrap()
                .unwrap_or_else(|_| panic!());
            let subject = resource.subject();
            assert_eq!(subject.kind, ResourceKind::NodePolicy);
            assert_eq!(subject.name, "p");
            assert_eq!(subject.namespace, "sriov-network-operator");
            assert_eq!(subject.spec["resourceName"], "r");
        }
    }

    #[test]
    fn deletions_and_other_objects_are_not_validated() {
        for body in [
            body(|request| request["operation"] = "DELETE".into()),
            body(|request| request["subResource"] = "status".into()),
            body(|request| request["kind"] = json!({"group": "", "version": "v1", "kind": "Pod"})),
            body(|request| request["kind"]["group"] = "example.org".into()),
        ] {
            assert!(CustomResource::new(&review::decode(&body).unwrap()).is_none());
        }
    }

    #[test]
    fn an_object_that_would_fill_the_memory_is_denied() {
        let many = vec![json!({"": [0]}); MAX_VALUES];
        for part in ["object", "oldObject"] {
            let body = body(|request| request[part] = json!({"spec": {"a": many}}));
            let request = review::decode(&body).unwrap();
            let Some(Err(denial)) = CustomResource::new(&request) else {
                panic!("{part} is decoded");
            };
            assert!(denial.message.contains("more than 50000 values"));
        }
    }

    #[test]
    fn a_denial_has_all_errors_in_message_and_details() {
        let body = body(|_| ());
        let request = review::decode(&body).unwrap();
        let resource = CustomResource::new(&request)
            .unwrap()
            .unwrap_or_else(|_| panic!());
        let subject = resource.subject();
        let cluster = Cluster::default();
        let settings = ValidationSettings {
            namespace: "sriov-network-operator".into(),
            dev_mode: false,
        };
        let validation = validate::validate(&subject, ClusterView::from(&cluster), &settings);
        let Decision::Deny { denial, .. } = Decision::from_validation(&subject, &validation) else {
            panic!("allowed");
        };
        assert_eq!((denial.code, denial.reason), (422, "Invalid"));
        let details = denial.details.unwrap();
        assert_eq!(details.group, "sriovnetwork.openshift.io");
        assert_eq!(details.kind, "SriovNetworkNodePolicy");
        assert_eq!(details.name, "p");
        assert!(!details.causes.is_empty());
        for cause in &details.causes {
            for part in [&cause.field, &cause.message] {
                assert!(denial.message.contains(part), "{}", denial.message);
            }
        }
    }
}
