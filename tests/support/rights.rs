//! Waits until a changed role or binding applies. The API server reads them from a cache.

use anyhow::{Result, ensure};
use http::Method;
use serde_json::{Value, json};

use super::kinds::Kind;
use super::scene::PATIENCE;
use super::user::User;
use super::wait::eventually;
use super::{NAMESPACE, SERVICE_ACCOUNT};

/// Waits until a ServiceAccount has a right in the operator's namespace.
pub(crate) async fn has_right(admin: &User, account: &str, verb: &str, kind: Kind) -> Result<()> {
    let (group, _) = kind.api_version.split_once('/').unwrap_or_default();
    let request =
        json!({ "namespace": NAMESPACE, "verb": verb, "group": group, "resource": kind.plural });
    wait_for_decision(admin, account, &request, true).await
}

/// Waits until the API server denies a request of the operator.
pub(crate) async fn wait_until_denied(admin: &User, request: &Value) -> Result<()> {
    wait_for_decision(admin, SERVICE_ACCOUNT, request, false).await
}

async fn wait_for_decision(
    admin: &User,
    account: &str,
    request: &Value,
    is_allowed: bool,
) -> Result<()> {
    let review = json!({
        "apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview",
        "spec": { "user": format!("system:serviceaccount:{NAMESPACE}:{account}"), "resourceAttributes": request },
    });
    let path = "/apis/authorization.k8s.io/v1/subjectaccessreviews";
    eventually(PATIENCE, &format!("the rights of {account}"), async || {
        let answer = admin.call(Method::POST, path, "application/json", Some(&review));
        let answer = answer.await?.object()?;
        ensure!(answer["status"]["allowed"] == is_allowed, "{answer}");
        Ok(())
    })
    .await
}
