//! Finds the Deployment of the operator, and compares the one in the files with the stored one.

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsString,
};

use k8s_openapi::api::{apps::v1::Deployment, core::v1::Container};
use serde::Deserialize;

use crate::{
    api::{OPERATOR_LABEL, OPERATOR_NAME},
    base::text::{ShortList, non_empty, quote},
    cli::input::files::Document,
    settings::{
        DEFAULT_RESOURCE_PREFIX, INJECTOR_CA_CRT, OPERATOR_CA_CRT, flags_among, flags_of_variables,
    },
};

/// The variable that identifies the container of this operator or the upstream operator. Their
/// other pods do not have it.
pub(crate) const OPERATOR_VARIABLE: &str = "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE";

/// Returns the Deployment of this operator, or else that of the upstream operator.
pub(crate) fn find_operator(
    deployments: impl IntoIterator<Item = Deployment>,
) -> Option<Deployment> {
    deployments
        .into_iter()
        .filter(|it| operator_container(it).is_some())
        .min_by_key(|it| !is_operator(it))
}

/// Returns the Deployments among these documents.
pub(crate) fn deployments(documents: &[Document]) -> impl Iterator<Item = Deployment> {
    documents
        .iter()
        .filter(|it| it.object["kind"] == "Deployment")
        .filter_map(|it| Deployment::deserialize(&it.object).ok())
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

pub(crate) fn operator_container(deployment: &Deployment) -> Option<&Container> {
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

/// Returns the settings whose values are in the Deployment. A later flag overrides an earlier one.
pub(crate) fn flags(deployment: &Deployment) -> Vec<OsString> {
    let Some(container) = operator_container(deployment) else {
        return Vec::new();
    };
    let variables = container.env.iter().flatten();
    let values = variables.filter_map(|it| Some((&it.name, non_empty(it.value.as_ref())?)));
    let mut flags = flags_of_variables(values);
    flags.extend(flags_among(container.args.as_deref().unwrap_or_default()));
    flags
}

/// Returns a note about the settings that come from a ConfigMap or a Secret.
pub(crate) fn describe_unread_variables(deployment: &Deployment) -> Option<String> {
    let container = operator_container(deployment)?;
    let mut unread: ShortList = container
        .env
        .iter()
        .flatten()
        .filter(|it| {
            it.value_from
                .as_ref()
                .is_some_and(|it| it.field_ref.is_none())
        })
        .map(|it| it.name.as_str())
        .filter(|name| ![OPERATOR_CA_CRT, INJECTOR_CA_CRT].contains(name))
        .filter(|name| !flags_of_variables([(name, "")]).is_empty())
        .collect();
    unread.extend(
        container
            .env_from
            .iter()
            .flatten()
            .next()
            .map(|_| "envFrom"),
    );
    (!unread.is_empty()).then(|| {
        format!(
            "assuming the defaults for the settings that the Deployment of the operator takes \
             from other objects: {}",
            unread.join(", ")
        )
    })
}

/// The effects of the operator's Deployment in the files.
#[derive(Clone, Debug, Default)]
pub(crate) struct DeploymentChange {
    /// The warning about a new prefix of all resources.
    pub(crate) lost_resources: Option<String>,
    /// The warning that names the changed settings.
    ignored: Option<String>,
}

impl DeploymentChange {
    pub(crate) fn new(stored: Option<&Deployment>, documents: &[Document]) -> Self {
        let file = find_operator(deployments(documents));
        // A patch can lack the variable by which the operator is found.
        let is_patch = |it: &Document| {
            let metadata = &it.object["metadata"];
            it.object["kind"] == "Deployment"
                && stored.is_some_and(|stored| {
                    let namespace = metadata["namespace"].as_str();
                    metadata["name"].as_str() == stored.metadata.name.as_deref()
                        && (namespace.is_none()
                            || namespace == stored.metadata.namespace.as_deref())
                })
        };
        if file.is_none() && !documents.iter().any(is_patch) {
            return Self::default();
        }
        let ignore = |what: &str| {
            format!(
                "this result ignores the Deployment of the operator in the files{what}. No hold \
                 delays its effect on the DaemonSets. To see that effect, give the files to \
                 kubectl sriov diff"
            )
        };
        let Some((stored, file)) = stored.zip(file) else {
            return Self {
                lost_resources: None,
                ignored: Some(ignore("")),
            };
        };
        let (before, after) = (values(stored), values(&file));
        let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
        let changed: ShortList = names
            .into_iter()
            .filter(|name| before.get(*name) != after.get(*name))
            .collect();
        let [old, new] = [&before, &after].map(|values| {
            let prefix = values.get("--resource-prefix");
            prefix.map_or(DEFAULT_RESOURCE_PREFIX, String::as_str)
        });
        Self {
            lost_resources: (old != new).then(|| {
                format!(
                    "the resource prefix changes from {} to {}, so all nodes lose their old \
                     resources at once, even during a pause",
                    quote(old),
                    quote(new)
                )
            }),
            ignored: (!changed.is_empty())
                .then(|| ignore(&format!(", which changes {}", changed.join(", ")))),
        }
    }

    /// Returns the warnings of a command that uses the stored settings.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = String> {
        self.lost_resources.iter().chain(&self.ignored).cloned()
    }
}

/// Returns the value of each flag, and the other parts that decide what the operator does.
fn values(deployment: &Deployment) -> BTreeMap<String, String> {
    let mut values = BTreeMap::new();
    for flag in flags(deployment) {
        if let Some((name, value)) = flag.to_string_lossy().split_once('=') {
            values.insert(name.to_owned(), value.to_owned());
        }
    }
    let image = operator_container(deployment).and_then(|it| it.image.clone());
    values.extend(image.map(|it| ("its image".to_owned(), it)));
    let unread = describe_unread_variables(deployment);
    values.extend(unread.map(|it| ("the sources of its variables".to_owned(), it)));
    values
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
        let found = |deployments: Vec<Deployment>| find_operator(deployments)?.metadata.name;
        assert_eq!(found(vec![other(), upstream(), own()]).unwrap(), "own");
        assert_eq!(found(vec![other(), upstream()]).unwrap(), "upstream");
        assert_eq!(found(vec![other()]), None);
    }
}
