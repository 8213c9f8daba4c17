//! Reads the settings of the operator from its Deployment. The flags and variables of the user
//! override them.

use std::ffi::OsString;

use anyhow::{Context, Result};
use base64::{Engine, engine::general_purpose::STANDARD};
use k8s_openapi::api::{
    apps::v1::Deployment,
    core::v1::{Container, EnvVar},
};

use kube::api::DynamicObject;

use super::{
    readable::{ReadError, UnreadableCause},
    reader::{ConnectedCluster, FactReader},
};
use crate::{
    api::{OPERATOR_LABEL, OPERATOR_NAME},
    certs::published::WebhookConfiguration,
    cli::{
        output::print_warning,
        snapshot::{images::default_images, input::Document},
    },
    k8s::{apply::LiveWebhookConfiguration, collection::Collection},
    settings::{
        AddedSettings, DEFAULT_RESOURCE_PREFIX, GivenSettings, INJECTOR_CA_CRT, Images,
        OPERATOR_CA_CRT, Settings, flags_among, flags_of_variables,
    },
};

/// The variable that identifies the container of this operator or the upstream operator. Their
/// other pods do not have it.
pub(crate) const OPERATOR_VARIABLE: &str = "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE";
/// An API group that only OpenShift has.
pub(crate) const OPENSHIFT: &str = "config.openshift.io";

/// Returns the settings of an unknown operator: the defaults, and the flags of the user.
pub(crate) fn assume(namespace: &str, given: &GivenSettings) -> Result<Settings> {
    complete(defaults("kubernetes"), given, namespace).map(|(settings, _)| settings)
}

/// Reads the settings from the Deployment. Uses the defaults of the platform if this fails.
pub(crate) async fn read(cluster: &ConnectedCluster, given: &GivenSettings) -> Result<Settings> {
    let error = match resolve(cluster, given, &[]).await {
        Ok(settings) => return Ok(settings),
        Err(error) => error,
    };
    let defaults = defaults(platform(cluster).await?);
    let (settings, _) = complete(defaults, given, &cluster.namespace)?;
    // Most users have no permissions in the namespace of the operator.
    let cause = error.downcast_ref().map(|error: &ReadError| error.cause);
    if cause != Some(UnreadableCause::Forbidden) {
        print_warning(format_args!("using the default settings: {error:#}"));
    }
    Ok(settings)
}

/// Returns the settings with which the operator would start. A Deployment in the files replaces the
/// one in the cluster.
pub(crate) async fn resolve(
    cluster: &ConnectedCluster,
    given: &GivenSettings,
    documents: &[Document],
) -> Result<Settings> {
    let (settings, _) = resolve_with_added(cluster, given, documents).await?;
    Ok(settings)
}

/// Returns the settings of [`resolve`], and the added ones.
pub(crate) async fn resolve_with_added(
    cluster: &ConnectedCluster,
    given: &GivenSettings,
    documents: &[Document],
) -> Result<(Settings, AddedSettings)> {
    let in_files = documents.iter().filter_map(|document| {
        let is_deployment = document.object["kind"] == "Deployment";
        is_deployment.then(|| serde_json::from_value(document.object.clone()).ok())?
    });
    let mut deployment = find_operator(in_files.collect());
    if deployment.is_none() {
        deployment = find_operator(FactReader::new(cluster).list_own().await.required()?);
    }
    let mut flags = defaults(platform(cluster).await?);
    if let Some(operator) = deployment.as_ref().and_then(operator_container) {
        let variables = operator.env.iter().flatten();
        for variable in variables {
            let value = match &variable.value {
                Some(value) => Some(value.clone()),
                None => published_ca(cluster, variable).await?,
            };
            let value = value.filter(|value| !value.is_empty());
            flags.extend(flags_of_variables(
                value.map(|value| (&variable.name, value)),
            ));
        }
        flags.extend(flags_among(operator.args.as_deref().unwrap_or_default()));
    }
    let (mut settings, added) = complete(flags, given, &cluster.namespace)?;
    // The paths in a Deployment refer to files in its pods. The author of the Deployment must not
    // choose which local files a command prints.
    let is_given = |flag: &OsString| flag.as_encoded_bytes().starts_with(b"--templates-dir=");
    if !given.0.iter().any(is_given) && settings.components.templates_dir.is_some() {
        settings.components.templates_dir = None;
        print_warning(
            "ignoring the templates of the Deployment; diff accepts a local copy with --templates-dir",
        );
    }
    if settings.components.images == Images::default() {
        settings.components.images = default_images()?;
    }
    Ok((settings, added))
}

/// Adds the flags of the user and the namespace of the config, which override all other flags.
fn complete(
    mut flags: Vec<OsString>,
    given: &GivenSettings,
    namespace: &str,
) -> Result<(Settings, AddedSettings)> {
    flags.extend(given.0.iter().cloned());
    flags.push(format!("--namespace={namespace}").into());
    Ok(Settings::with_added(flags)?)
}

/// Returns the settings that the operator requires and the chart sets.
fn defaults(platform: &str) -> Vec<OsString> {
    vec![
        format!("--cluster-type={platform}").into(),
        format!("--resource-prefix={DEFAULT_RESOURCE_PREFIX}").into(),
    ]
}

/// Returns the value of `--cluster-type` for a cluster.
async fn platform(cluster: &ConnectedCluster) -> Result<&'static str> {
    let is_openshift = FactReader::new(cluster)
        .api_groups()
        .await?
        .contains(OPENSHIFT);
    Ok(if is_openshift {
        "openshift"
    } else {
        "kubernetes"
    })
}

/// Returns the Deployment of this operator, or else that of the upstream operator.
fn find_operator(mut deployments: Vec<Deployment>) -> Option<Deployment> {
    deployments.retain(|deployment| operator_container(deployment).is_some());
    let own = deployments.iter().position(is_operator).unwrap_or_default();
    (own < deployments.len()).then(|| deployments.swap_remove(own))
}

/// Returns true for a Deployment of this operator, and false for one of the upstream operator.
pub(crate) fn is_operator(deployment: &Deployment) -> bool {
    let template = deployment.spec.as_ref().map(|spec| &spec.template);
    let metadata = template.and_then(|template| template.metadata.as_ref());
    let labels = metadata.and_then(|metadata| metadata.labels.as_ref());
    let name = labels.and_then(|labels| labels.get(OPERATOR_LABEL));
    name.is_some_and(|name| name == OPERATOR_NAME)
}

/// Returns the value of a variable of this operator.
pub(crate) fn find_variable<'a>(deployments: &'a [Deployment], name: &str) -> Option<&'a str> {
    let operator = deployments.iter().find(|it| is_operator(it))?;
    let mut variables = operator_container(operator)?.env.iter().flatten();
    variables.rfind(|it| it.name == name)?.value.as_deref()
}

fn operator_container(deployment: &Deployment) -> Option<&Container> {
    let pod = deployment.spec.as_ref()?.template.spec.as_ref()?;
    let has_variable = |container: &&Container| {
        container
            .env
            .iter()
            .flatten()
            .any(|variable| variable.name == OPERATOR_VARIABLE)
    };
    pod.containers.iter().find(has_variable)
}

/// Returns the CA bundle of a variable that comes from a Secret. The live webhook configuration
/// contains the same bundle, so that the user needs no permission to read Secrets.
async fn published_ca(cluster: &ConnectedCluster, variable: &EnvVar) -> Result<Option<String>> {
    let configuration = match variable.name.as_str() {
        OPERATOR_CA_CRT => WebhookConfiguration::OperatorValidating,
        INJECTOR_CA_CRT => WebhookConfiguration::Injector,
        _ => return Ok(None),
    };
    let all = Collection::new(configuration.kind().path(""));
    let live = FactReader::new(cluster)
        .get::<DynamicObject>(&all, configuration.name())
        .await;
    let bundle = live
        .required()
        .context("failed to read the CA bundle")?
        .and_then(|live| LiveWebhookConfiguration::from(live).ca_bundle);
    Ok(bundle.map(|bundle| STANDARD.encode(bundle)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn deployment(name: &str, labels: &Value, variable: &str) -> Deployment {
        let container = json!({"name": "c", "env": [{"name": variable, "value": "x"}]});
        let template = json!({"metadata": {"labels": labels}, "spec": {"containers": [container]}});
        serde_json::from_value(json!({
            "metadata": {"name": name}, "spec": {"selector": {}, "template": template},
        }))
        .unwrap()
    }

    #[test]
    fn this_operator_is_preferred_to_the_upstream_operator() {
        let other = || deployment("other", &json!({}), "OTHER");
        let upstream = || deployment("upstream", &json!({"name": "sriov"}), OPERATOR_VARIABLE);
        let own = || {
            deployment(
                "own",
                &json!({OPERATOR_LABEL: OPERATOR_NAME}),
                OPERATOR_VARIABLE,
            )
        };
        let found = |deployments| find_operator(deployments)?.metadata.name;
        assert_eq!(found(vec![other(), upstream(), own()]).unwrap(), "own");
        assert_eq!(found(vec![other(), upstream()]).unwrap(), "upstream");
        assert_eq!(found(vec![other()]), None);
    }
}
