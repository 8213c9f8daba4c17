//! The requests that write objects.

use std::{sync::Arc, time::Duration};

use http::StatusCode;
use serde_json::{Value, json};

use super::{
    answer::{Failure, success},
    managed_fields::{self, FieldManager, Fields},
    request::{ApiRequest, ObjectPath},
    state::ServerState,
    time,
};

/// The object with which the server answers a write.
pub(super) type Written = Result<Arc<Value>, Failure>;

impl ServerState {
    pub(super) fn create(&mut self, request: &mut ApiRequest, mut object: Value) -> Written {
        if request.path.resource == "/apis/events.k8s.io/v1/events" {
            // Both groups show the same Events, and the operator reads only those of the core
            // group.
            request.path.resource = "/api/v1/events".into();
            object["involvedObject"] = object["regarding"].clone();
            object["message"] = object["note"].clone();
            object["apiVersion"] = "v1".into();
            self.create(request, object.clone())?;
            object["apiVersion"] = "events.k8s.io/v1".into();
            return Ok(Arc::new(object));
        }
        request.path = request.path.clone().of_member(&object);
        if self.get(&request.path).is_some() {
            return Err(Failure(StatusCode::CONFLICT, "AlreadyExists"));
        }
        Ok(self.update(request, &Value::Null, object, None))
    }

    pub(super) fn replace(&mut self, request: &ApiRequest, object: Value) -> Written {
        let live = self.get(&request.path).ok_or(Failure::NOT_FOUND)?;
        if live["metadata"]["resourceVersion"] != object["metadata"]["resourceVersion"] {
            return Err(Failure::CONFLICT);
        }
        Ok(self.update(request, &live, object, None))
    }

    /// Performs a merge patch or a JSON patch.
    pub(super) fn patch(&mut self, request: &ApiRequest, patch: &Value) -> Written {
        let live = self.get(&request.path).ok_or(Failure::NOT_FOUND)?;
        let mut object = Value::clone(&live);
        if patch.is_array() {
            let patch: json_patch::Patch =
                serde_json::from_value(patch.clone()).map_err(|_| Failure::INVALID)?;
            json_patch::patch(&mut object, &patch).map_err(|_| Failure::INVALID)?;
        } else {
            json_patch::merge(&mut object, patch);
        }
        check_preconditions(&live, &object["metadata"])?;
        check_secret(&live, &object)?;
        Ok(self.update(request, &live, object, None))
    }

    pub(super) fn apply(&mut self, request: &ApiRequest, config: &Value) -> Written {
        let live = self.get(&request.path).unwrap_or_default();
        if live.is_null() && !request.subresource.is_empty() {
            return Err(Failure::NOT_FOUND);
        }
        check_preconditions(&live, &config["metadata"])?;
        let applied = managed_fields::fields(config, &request.subresource);
        let is_forced = request.option("force") == "true";
        let object = managed_fields::apply(&live, &applied, manager(request, "Apply"), is_forced);
        let mut object = object.ok_or(Failure::CONFLICT)?;
        for field in ["apiVersion", "kind"] {
            object[field] = config[field].clone();
        }
        check_secret(&live, &object)?;
        Ok(self.update(request, &live, object, Some(&applied)))
    }

    /// Deletes an object. A finalizer or the grace period of a pod keeps the object, with a
    /// `deletionTimestamp`.
    pub(super) fn delete(&mut self, request: &ApiRequest, options: &Value) -> Written {
        let live = self.get(&request.path).ok_or(Failure::NOT_FOUND)?;
        check_preconditions(&live, &options["preconditions"])?;
        if options["dryRun"].is_array() {
            return Ok(live);
        }
        let is_running = request.path.plural() == "pods" && live["spec"]["nodeName"].is_string();
        let own_grace = live["spec"]["terminationGracePeriodSeconds"].as_u64();
        let grace = options["gracePeriodSeconds"].as_u64().or(own_grace);
        let grace = if is_running { grace.unwrap_or(30) } else { 0 };
        if grace == 0 && !has_finalizer(&live) {
            self.commit(&request.path, Value::Null, &request.manager);
            return Ok(Arc::new(success()));
        }
        if live["metadata"]["deletionTimestamp"].is_string() {
            return Ok(live);
        }
        let mut object = Value::clone(&live);
        object["metadata"]["deletionTimestamp"] = time_in(Duration::from_secs(grace)).into();
        object["metadata"]["deletionGracePeriodSeconds"] = grace.into();
        if let Some(generation) = live["metadata"]["generation"].as_u64() {
            object["metadata"]["generation"] = (generation + 1).into();
        }
        Ok(self.commit(&request.path, object, &request.manager))
    }

    /// Deletes a pod, unless a PodDisruptionBudget with its labels allows no disruption.
    pub(super) fn evict(&mut self, request: &ApiRequest, eviction: &Value) -> Written {
        let pod = self.get(&request.path).ok_or(Failure::NOT_FOUND)?;
        let budgets = ObjectPath {
            resource: "/apis/policy/v1/poddisruptionbudgets".to_owned(),
            namespace: request.path.namespace.clone(),
            name: String::new(),
        };
        let is_protected = self.members(&budgets).any(|(_, budget)| {
            let mut labels = budget["spec"]["selector"]["matchLabels"]
                .as_object()
                .into_iter()
                .flatten();
            labels.all(|(key, value)| pod["metadata"]["labels"][key] == *value)
                && budget["status"]["disruptionsAllowed"].as_u64().unwrap_or(0) == 0
        });
        if is_protected && pod["metadata"]["deletionTimestamp"].is_null() {
            return Err(Failure(StatusCode::TOO_MANY_REQUESTS, "TooManyRequests"));
        }
        self.delete(request, &eviction["deleteOptions"])?;
        Ok(Arc::new(success()))
    }

    /// Stores the result of a write, with the fields that the server sets. `applied` has the fields
    /// of an apply.
    pub(super) fn update(
        &mut self,
        request: &ApiRequest,
        live: &Value,
        object: Value,
        applied: Option<&Fields<'_>>,
    ) -> Arc<Value> {
        let mut object = keep_other_part(request, live, object);
        let now = time_in(Duration::ZERO);
        let operation = if applied.is_some() { "Apply" } else { "Update" };
        let manager = manager(request, operation);
        let managed = managed_fields::record(live, &object, manager, applied, &now);
        let generation = next_generation(&request.path, live, &object);
        let metadata = &mut object["metadata"];
        metadata["managedFields"] = managed;
        metadata["generation"] = generation.into();
        metadata["name"] = request.path.name.as_str().into();
        metadata["namespace"] = request.path.namespace.as_str().into();
        for field in ["uid", "creationTimestamp", "resourceVersion"] {
            metadata[field] = live["metadata"][field].clone();
        }
        if live.is_null() {
            metadata["uid"] = format!("uid-{}", self.version + 1).into();
            metadata["creationTimestamp"] = now.into();
        }
        let members = metadata.as_object_mut().unwrap();
        members.retain(|_, value| !is_empty(value));
        if object == *live || request.option("dryRun") == "All" {
            return Arc::new(object);
        }
        if object["metadata"]["deletionGracePeriodSeconds"] == 0 && !has_finalizer(&object) {
            self.commit(&request.path, Value::Null, &request.manager);
            return Arc::new(object);
        }
        self.commit(&request.path, object, &request.manager)
    }
}

fn manager<'a>(request: &'a ApiRequest, operation: &'a str) -> FieldManager<'a> {
    FieldManager {
        name: &request.manager,
        operation,
        subresource: &request.subresource,
    }
}

fn check_preconditions(live: &Value, wanted: &Value) -> Result<(), Failure> {
    let differs = |field| !wanted[field].is_null() && wanted[field] != live["metadata"][field];
    if differs("resourceVersion") || differs("uid") {
        return Err(Failure::CONFLICT);
    }
    Ok(())
}

fn check_secret(live: &Value, object: &Value) -> Result<(), Failure> {
    let is_changed = |field: &str| !live[field].is_null() && live[field] != object[field];
    if is_changed("type") || (live["immutable"] == true && is_changed("data")) {
        return Err(Failure::INVALID);
    }
    Ok(())
}

/// Returns the object with its status from one source: the write for the subresource `status`, and
/// the stored object otherwise.
fn keep_other_part(request: &ApiRequest, live: &Value, mut written: Value) -> Value {
    let is_custom = request.path.resource.contains(".openshift.io/");
    let (status, mut object) = match request.subresource.as_str() {
        "status" => (written["status"].take(), live.clone()),
        _ if live.is_null() && !is_custom => return written,
        _ => (live["status"].clone(), written),
    };
    if status.is_null() {
        object.as_object_mut().unwrap().remove("status");
    } else {
        object["status"] = status;
    }
    object
}

/// Returns the generation after a write, or `None` for a kind without generations.
fn next_generation(path: &ObjectPath, live: &Value, object: &Value) -> Option<u64> {
    let stored = live["metadata"]["generation"].as_u64();
    let is_custom = path.resource.contains(".openshift.io/");
    let has_spec = path.resource.starts_with("/apis/") && !object["spec"].is_null();
    if live.is_null() && (is_custom || has_spec && path.plural() != "leases") {
        return Some(1);
    }
    stored.map(|stored| stored + u64::from(live["spec"] != object["spec"]))
}

fn has_finalizer(object: &Value) -> bool {
    object["metadata"]["finalizers"][0].is_string()
}

/// Returns true for a value that the API server omits in the metadata.
fn is_empty(value: &Value) -> bool {
    value.is_null() || *value == "" || *value == json!({}) || *value == json!([])
}

/// Returns a future time as the API server writes it, with whole seconds.
fn time_in(duration: Duration) -> String {
    format!("{:.0}", time::now() + duration)
}
