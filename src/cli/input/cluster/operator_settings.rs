//! Reads the settings of the operator from its Deployment. The flags and variables of the user
//! override them.

use std::ffi::OsString;

use anyhow::{Context, Result};
use base64::{Engine, engine::general_purpose::STANDARD};
use k8s_openapi::api::{apps::v1::Deployment, core::v1::EnvVar};

use kube::api::DynamicObject;

pub(crate) use super::operator_deployment::{OPERATOR_VARIABLE, find_variable, is_operator};
use super::{
    ConnectedCluster, FactReader, ReadError, UnreadableCause,
    operator_deployment::{self, deployments, find_operator, operator_container},
};
use crate::{
    certs::published::WebhookConfiguration,
    cli::{
        input::files::{Document, images::default_images},
        output::print_warning,
    },
    k8s::{apply::LiveWebhookConfiguration, collection::Collection},
    settings::{
        DEFAULT_RESOURCE_PREFIX, GivenSettings, INJECTOR_CA_CRT, Images, OPERATOR_CA_CRT, Settings,
        flags_of_variables,
    },
};

/// An API group that only OpenShift has.
pub(crate) const OPENSHIFT: &str = "config.openshift.io";

/// Returns the settings of an unknown operator: the defaults, and the flags of the user.
pub(crate) fn assume(namespace: &str, given: &GivenSettings) -> Result<Settings> {
    complete(defaults("kubernetes"), given, namespace)
}

/// The settings of an operator, and their origin.
pub(crate) struct FoundSettings {
    pub(crate) settings: Settings,
    pub(crate) deployment: Option<Deployment>,
    /// The reason why the settings are the defaults, although a Deployment can exist.
    pub(crate) error: Option<anyhow::Error>,
}

impl FoundSettings {
    /// Reads the settings from the Deployment. Uses the defaults of the platform if this fails.
    pub(crate) async fn read(cluster: &ConnectedCluster, given: &GivenSettings) -> Result<Self> {
        let (deployment, resolved) = match read_deployment(cluster).await {
            Ok(deployment) => {
                let resolved = resolve_for(cluster, given, deployment.as_ref()).await;
                (deployment, resolved)
            }
            Err(error) => (None, Err(error)),
        };
        let (settings, error) = match resolved {
            Ok(settings) => (settings, None),
            Err(error) => {
                let defaults = defaults(platform(cluster).await?);
                (complete(defaults, given, &cluster.namespace)?, Some(error))
            }
        };
        Ok(Self {
            settings,
            deployment,
            error,
        })
    }

    /// Takes the settings from the Deployment in a dump. Uses the defaults if this fails.
    pub(crate) fn of_dump(
        dump: &[Document],
        namespace: &str,
        given: &GivenSettings,
    ) -> Result<Self> {
        let is_own = |it: &Deployment| it.metadata.namespace.as_deref() == Some(namespace);
        let deployment = find_operator(deployments(dump).filter(is_own));
        let mut flags = defaults("kubernetes");
        flags.extend(deployment.iter().flat_map(operator_deployment::flags));
        let (mut settings, error) = match complete(flags, given, namespace) {
            Ok(settings) => (settings, None),
            Err(error) => (assume(namespace, given)?, Some(error)),
        };
        ignore_templates(&mut settings, given);
        Ok(Self {
            settings,
            deployment,
            error,
        })
    }
}

/// Returns the settings of [`FoundSettings::read`], and prints its error.
pub(crate) async fn read(cluster: &ConnectedCluster, given: &GivenSettings) -> Result<Settings> {
    let found = Box::pin(FoundSettings::read(cluster, given)).await?;
    if let Some(error) = found.error {
        // Most users have no permissions in the namespace of the operator.
        let cause = error.downcast_ref().map(|error: &ReadError| error.cause);
        if cause != Some(UnreadableCause::Forbidden) {
            print_warning(format_args!("using the default settings: {error:#}"));
        }
    }
    Ok(found.settings)
}

/// Reads the Deployment of the operator.
pub(crate) async fn read_deployment(cluster: &ConnectedCluster) -> Result<Option<Deployment>> {
    let all = FactReader::new(cluster).list_own::<Deployment>().await;
    Ok(find_operator(all.required()?))
}

/// Returns the settings with which the operator would start. A Deployment in the files replaces the
/// one in the cluster.
pub(crate) async fn resolve(
    cluster: &ConnectedCluster,
    given: &GivenSettings,
    documents: &[Document],
) -> Result<Settings> {
    let mut deployment = find_operator(deployments(documents));
    if deployment.is_none() {
        deployment = read_deployment(cluster).await?;
    }
    resolve_for(cluster, given, deployment.as_ref()).await
}

async fn resolve_for(
    cluster: &ConnectedCluster,
    given: &GivenSettings,
    deployment: Option<&Deployment>,
) -> Result<Settings> {
    let mut flags = defaults(platform(cluster).await?);
    let variables = deployment.and_then(|it| operator_container(it)?.env.as_deref());
    let mut bundles = Vec::new();
    for variable in variables.unwrap_or_default() {
        if variable.value.is_none() && [OPERATOR_CA_CRT, INJECTOR_CA_CRT].contains(&&*variable.name)
        {
            let bundle = published_ca(cluster, variable).await?;
            bundles.push((&variable.name, bundle.filter(|it| !it.is_empty())));
        }
    }
    // A webhook that is off publishes no bundle, and the settings need both or none.
    if let Some(other) = bundles.iter().find_map(|(_, bundle)| bundle.as_ref()) {
        let both = bundles
            .iter()
            .map(|(name, own)| (*name, own.as_ref().unwrap_or(other).clone()));
        flags.extend(flags_of_variables(both));
    }
    flags.extend(deployment.into_iter().flat_map(operator_deployment::flags));
    let mut settings = complete(flags, given, &cluster.namespace)?;
    ignore_templates(&mut settings, given);
    if settings.components.images == Images::default() {
        settings.components.images = default_images()?;
    }
    Ok(settings)
}

fn ignore_templates(settings: &mut Settings, given: &GivenSettings) {
    // The paths in a Deployment refer to files in its pods. The author of the Deployment must not
    // choose which local files a command prints.
    let is_given = |flag: &OsString| flag.as_encoded_bytes().starts_with(b"--templates-dir=");
    if !given.0.iter().any(is_given) && settings.components.templates_dir.is_some() {
        settings.components.templates_dir = None;
        print_warning(
            "ignoring the templates of the Deployment; diff accepts a local copy with --templates-dir",
        );
    }
}

/// Adds the flags of the user and the namespace of the config, which override all other flags.
fn complete(mut flags: Vec<OsString>, given: &GivenSettings, namespace: &str) -> Result<Settings> {
    flags.extend(given.0.iter().cloned());
    flags.push(format!("--namespace={namespace}").into());
    Ok(Settings::from_flags(flags)?)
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

/// Returns the CA bundle of a variable that comes from a Secret. The live webhook configuration
/// contains the same bundle, so that the user needs no permission to read Secrets.
async fn published_ca(cluster: &ConnectedCluster, variable: &EnvVar) -> Result<Option<String>> {
    let configuration = match variable.name.as_str() {
        OPERATOR_CA_CRT => WebhookConfiguration::OperatorValidating,
        _ => WebhookConfiguration::Injector,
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
    use serde_json::json;

    use super::*;
    use crate::testing::{fake_api::FakeApi, object};

    #[tokio::test]
    async fn provided_certificates_keep_the_settings_while_the_injector_is_off() {
        let api = FakeApi::default();
        let ca = rcgen::generate_simple_self_signed(["ca".to_owned()]).unwrap();
        let webhook = WebhookConfiguration::OperatorValidating;
        let hook =
            json!({"name": "a", "clientConfig": {"caBundle": STANDARD.encode(ca.cert.pem())}});
        let registered = json!({"metadata": {"name": webhook.name()}, "webhooks": [hook]});
        api.put(&webhook.kind().path(""), registered);
        let of_secret = json!({"secretKeyRef": {"name": "a", "key": "ca.crt"}});
        let container = json!({"name": "a", "env": [
            {"name": OPERATOR_VARIABLE, "value": "daemon"},
            {"name": "RESOURCE_PREFIX", "value": "example.com"},
            {"name": OPERATOR_CA_CRT, "valueFrom": of_secret},
            {"name": INJECTOR_CA_CRT, "valueFrom": of_secret},
        ]});
        let deployment = object(
            json!({"spec": {"selector": {}, "template": {"spec": {"containers": [container]}}}}),
        );
        let (cluster, given) = (ConnectedCluster::fake(&api), GivenSettings::default());
        let settings = resolve_for(&cluster, &given, Some(&deployment))
            .await
            .unwrap();
        assert_eq!(settings.components.resource_prefix, "example.com");
    }
}
