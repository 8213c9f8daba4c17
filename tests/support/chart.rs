//! The roles and admission policies of the chart on a cluster.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::{helm, user::User};

/// Gives the ServiceAccount of the operator the roles of the chart for `in-process` or `dedicated`
/// serving.
pub(crate) async fn grant(admin: &User, serving: &str) -> Result<()> {
    let values = json!({ "operator": { "admissionControllers": { "serving": serving } } });
    grant_for(admin, &values).await
}

/// Gives the ServiceAccount of the operator the roles of the chart for these values, and creates
/// the roles that the operator binds.
pub(crate) async fn grant_for(admin: &User, values: &Value) -> Result<()> {
    let objects = helm::render(values)?;
    for role in objects.of("Role").chain(objects.of("ClusterRole")) {
        admin.apply(role).await?;
    }
    Ok(())
}

/// Returns an error unless the request was denied with this text.
pub(crate) fn ensure_denied(answer: Result<Value>, text: &str) -> Result<()> {
    let error = answer.err().map(|error| format!("{error:#}"));
    let error = error.context("the request was allowed")?;
    ensure!(error.contains(text), "{error}");
    Ok(())
}
