//! The webhook for pods. It passes the pod, the known networks and the claims of the pod to
//! [`inject`].

use std::{sync::Arc, time::Duration};

use futures::{FutureExt, future::BoxFuture};
use tokio::time::{Instant, timeout_at};
use tracing::{Instrument, debug_span};

use super::{
    decision::{Decision, DecisionError, Denial},
    review::{AdmissionRequest, Operation},
    webhook::{AdmissionWebhook, DecisionResult},
};
use crate::{
    base::{
        field_error::{FieldError, join_errors},
        json_scan::member,
    },
    caches::PodStores,
    rules::{
        inject::{self, Injection, KnownClaims, KnownNads, Nads, NeededClaims, PodReview},
        render::INJECTOR_PATH,
    },
};

/// The time for which a review waits for a list of the networks.
const LIST_WAIT: Duration = Duration::from_secs(7);
/// The same time for a pod with an owner. A controller has a few workers for all namespaces, and
/// each of them waits for its review. So a user could stop the controller with pods that name a
/// missing network. After a denial, the controller tries again later.
const LIST_WAIT_WITH_OWNER: Duration = Duration::from_millis(500);
/// The time in which the operator can create the definition of a network that was applied together
/// with the pod.
const CREATION_WAIT: Duration = Duration::from_secs(3);
/// The time for which a review waits for its turn and its reads of claims. A worker of the
/// controller that creates the pod waits too.
const CLAIMS_WAIT: Duration = Duration::from_secs(2);

/// Shortens a wait to two thirds of the time until the deadline, to leave time for the rest.
/// After a timeout, the API server can admit the pod without its VFs.
fn shorten(wait: Duration, deadline: Option<Instant>) -> Duration {
    deadline.map_or(wait, |deadline| {
        wait.min(deadline.saturating_duration_since(Instant::now()) * 2 / 3)
    })
}

/// Injects network resources into new pods.
pub(crate) struct PodWebhook {
    stores: Arc<PodStores>,
    multus_namespace: String,
}

impl PodWebhook {
    pub(crate) fn new(stores: Arc<PodStores>, multus_namespace: String) -> Self {
        Self {
            stores,
            multus_namespace,
        }
    }

    async fn inject(
        &self,
        request: &AdmissionRequest<'_>,
        deadline: Option<Instant>,
    ) -> DecisionResult {
        // A decoded pod can take much more memory than its review, so the webhook drops it before
        // the list.
        let mut injection = self.inject_with_networks(request, None, deadline).await?;
        if injection == Injection::UnknownNetwork {
            injection = Box::pin(self.wait_for_unknown_network(request, deadline)).await?;
            if let Injection::Denied { errors, .. } = &mut injection
                && let Some(cause) = self.stores.missing_crd()
            {
                errors.push(FieldError::forbidden("metadata.annotations", cause));
            }
        }
        Decision::from_injection(injection)
    }

    /// Decides about a pod with a network that the watch has not shown. Only the leader knows which
    /// definitions it is about to create, so each missing one gets a moment to appear.
    async fn wait_for_unknown_network(
        &self,
        request: &AdmissionRequest<'_>,
        deadline: Option<Instant>,
    ) -> Result<Injection, DecisionError> {
        let metadata = request.object.and_then(|pod| pod.metadata);
        let limit = match metadata.and_then(|metadata| member(metadata, "ownerReferences")) {
            Some(_) => LIST_WAIT_WITH_OWNER,
            None => LIST_WAIT,
        };
        let created_by = Instant::now() + shorten(limit.min(CREATION_WAIT), deadline);
        let listed = self.inject_after_list(request, limit, deadline).await?;
        if !matches!(listed, Injection::Denied { .. }) {
            return Ok(listed);
        }
        let Some(mut changes) = self.stores.follow_nads() else {
            return Ok(listed);
        };
        loop {
            let watched = self.inject_with_networks(request, None, deadline).await?;
            if watched != Injection::UnknownNetwork {
                return Ok(watched);
            }
            // Constant changes of other definitions must not prolong the wait.
            let is_over = Instant::now() >= created_by;
            if is_over || timeout_at(created_by, changes.changed()).await.is_err() {
                return Ok(listed);
            }
        }
    }

    /// Decides with a new list of the networks. If the list fails while the watch works, the cache
    /// decides. An error would be worse, because a user can make the list fail, and the API server
    /// repeats a failed call for 10 seconds.
    async fn inject_after_list(
        &self,
        request: &AdmissionRequest<'_>,
        limit: Duration,
        deadline: Option<Instant>,
    ) -> Result<Injection, DecisionError> {
        let listed = self.stores.list_unwatched(shorten(limit, deadline));
        let error = match listed.instrument(debug_span!("list networks")).await {
            Ok(listed) => {
                return self
                    .inject_with_networks(request, Some(&listed), deadline)
                    .await;
            }
            Err(error) => error,
        };
        match self
            .inject_with_networks(request, Some(&Nads::default()), deadline)
            .await?
        {
            // The network may exist, and another replica may know it.
            Injection::Denied { .. } if !self.stores.is_watching() => {
                Err(DecisionError::Unavailable(error.to_string()))
            }
            injection => Ok(injection),
        }
    }

    /// Decides about the pod, and reads its claims if the decision needs them.
    async fn inject_with_networks(
        &self,
        request: &AdmissionRequest<'_>,
        listed: Option<&Nads>,
        deadline: Option<Instant>,
    ) -> Result<Injection, DecisionError> {
        match self.decide_from_caches(request, listed, KnownClaims::Unread)? {
            Ok(injection) => Ok(injection),
            // Boxed, so that the future of each other review stays small.
            Err(needed) => {
                Box::pin(self.inject_after_claims(request, listed, needed, deadline)).await
            }
        }
    }

    /// Reads the claims of the pod, and decides with them.
    async fn inject_after_claims(
        &self,
        request: &AdmissionRequest<'_>,
        listed: Option<&Nads>,
        needed: NeededClaims,
        deadline: Option<Instant>,
    ) -> Result<Injection, DecisionError> {
        let limit = shorten(CLAIMS_WAIT, deadline);
        let claims = self.stores.read_claims(&needed, limit);
        let claims = claims.instrument(debug_span!("read claims")).await;
        let injection = self.decide_from_caches(request, listed, KnownClaims::Read(&claims))?;
        Ok(injection.unwrap_or_else(Injection::from))
    }

    /// Decides with the networks that the watch has shown, and with the `listed` ones.
    fn decide_from_caches(
        &self,
        request: &AdmissionRequest<'_>,
        listed: Option<&Nads>,
        claims: KnownClaims<'_>,
    ) -> Result<Result<Injection, NeededClaims>, DecisionError> {
        let warnings = Vec::new();
        let pod = match new_pod(request) {
            Some(Ok(pod)) => pod,
            Some(Err(error)) => {
                let errors = vec![error];
                return Ok(Ok(Injection::Denied { errors, warnings }));
            }
            None => return Ok(Ok(Injection::Unchanged { warnings })),
        };
        let loaded = self.stores.control_switches();
        let injection = self.stores.read(|watched| {
            let nads = match listed {
                None => KnownNads::watched(watched),
                Some(listed) => KnownNads::listed(watched, listed),
            };
            inject::decide_with_claims(
                &pod,
                nads,
                claims,
                &loaded.control_switches,
                &self.multus_namespace,
            )
        });
        injection.map_err(DecisionError::Unavailable)
    }
}

impl AdmissionWebhook for PodWebhook {
    fn path(&self) -> &'static str {
        INJECTOR_PATH
    }

    fn decide<'a>(&'a self, request: &'a AdmissionRequest<'a>) -> BoxFuture<'a, DecisionResult> {
        self.inject(request, None).boxed()
    }

    fn decide_before<'a>(
        &'a self,
        request: &'a AdmissionRequest<'a>,
        deadline: Instant,
    ) -> BoxFuture<'a, DecisionResult> {
        self.inject(request, Some(deadline)).boxed()
    }

    fn fails_call_after_bug(&self) -> bool {
        true
    }
}

/// Returns the pod of a request that creates a pod, and `None` for other requests.
pub fn new_pod<'a>(request: &'a AdmissionRequest<'_>) -> Option<Result<PodReview<'a>, FieldError>> {
    let is_pod = request.group.is_empty() && request.kind == "Pod";
    if !is_pod || request.operation != Operation::Create || !request.sub_resource.is_empty() {
        return None;
    }
    let object = request.object.unwrap_or_default();
    Some(PodReview::from_parts(
        &request.namespace,
        object.metadata,
        object.spec,
    ))
}

impl Decision {
    /// Creates the decision from the result of an injection. A denial has the code 400, as with the
    /// upstream injector. With the code 422, kubectl would not show the message.
    pub fn from_injection(injection: Injection) -> DecisionResult {
        match injection {
            Injection::Unchanged { warnings } => Ok(Self::allow_with(None, warnings)),
            Injection::Patched { patch, warnings } => Ok(Self::allow_with(Some(patch), warnings)),
            Injection::Denied { errors, warnings } => {
                let message = join_errors(&errors, 0);
                Ok(Self::deny_with(Denial::bad_request(message), warnings))
            }
            Injection::Bug(message) => Err(DecisionError::Bug(message)),
            Injection::UnknownNetwork => Err(DecisionError::Bug(
                "a network is unknown although the networks were listed".to_owned(),
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::admission::review;

    fn body(change: impl FnOnce(&mut Value)) -> Vec<u8> {
        let mut request = json!({
            "uid": "u-1", "operation": "CREATE", "namespace": "ns",
            "kind": {"group": "", "version": "v1", "kind": "Pod"},
            "object": {"metadata": {"generateName": "p-"}, "spec": {"containers": []}},
        });
        change(&mut request);
        json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request})
            .to_string()
            .into_bytes()
    }

    #[test]
    fn only_new_pods_are_injected() {
        let new = body(|_| ());
        assert!(new_pod(&review::decode(&new).unwrap()).unwrap().is_ok());
        for other in [
            body(|request| request["operation"] = "UPDATE".into()),
            body(|request| request["operation"] = "DELETE".into()),
            body(|request| request["subResource"] = "ephemeralcontainers".into()),
            body(|request| request["kind"]["kind"] = "Deployment".into()),
            body(|request| request["kind"]["group"] = "example.org".into()),
        ] {
            assert!(new_pod(&review::decode(&other).unwrap()).is_none());
        }
    }

    #[test]
    fn a_malformed_pod_is_denied() {
        let body = body(|request| request["object"] = json!({"metadata": "x"}));
        let request = review::decode(&body).unwrap();
        assert!(new_pod(&request).unwrap().is_err());
    }

    #[test]
    fn a_bug_of_the_injection_is_no_decision() {
        let bug = Injection::Bug("key must be a string".into());
        let undecided = DecisionError::Bug("key must be a string".into());
        assert_eq!(Decision::from_injection(bug), Err(undecided));
    }
}
