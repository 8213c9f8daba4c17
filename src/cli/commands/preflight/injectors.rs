//! Recognizes a network resources injector that does not belong to the installation.

use k8s_openapi::api::{
    admissionregistration::v1::{MutatingWebhook, MutatingWebhookConfiguration},
    core::v1::PodTemplateSpec,
};
use kube::{Resource, ResourceExt};

use crate::rules::render::{Component, INJECTOR_WEBHOOK_CONFIG};

/// The names of the upstream project, and of its image for OpenShift.
const PROJECTS: [&str; 2] = [
    "network-resources-injector",
    "sriov-dp-admission-controller",
];
/// The upstream installer ends the name of its entry with this text, whatever its `-name` is.
const ENTRY_SUFFIX: &str = "-mutating-config.k8s.cni.cncf.io";

pub(super) fn names_injector(text: &str) -> bool {
    PROJECTS.iter().any(|project| text.contains(project))
}

/// Returns the kind and the name of a configuration that sends pods to another injector. The check
/// for another operator judges the configuration with our name.
pub(super) fn of_configuration(configuration: &MutatingWebhookConfiguration) -> Option<String> {
    let name = configuration.name_any();
    let is_injector = |entry: &MutatingWebhook| {
        let client = &entry.client_config;
        let service = client.service.as_ref().map(|service| &service.name);
        let mut names = [&name, &entry.name]
            .into_iter()
            .chain(service)
            .chain(&client.url);
        names.any(|it| names_injector(it)) || entry.name.ends_with(ENTRY_SUFFIX)
    };
    let mut entries = configuration.webhooks.iter().flatten();
    (name != INJECTOR_WEBHOOK_CONFIG && entries.any(|it| is_for_pods(it) && is_injector(it)))
        .then(|| format!("MutatingWebhookConfiguration {name}"))
}

fn is_for_pods(entry: &MutatingWebhook) -> bool {
    let rules = entry.rules.iter().flatten();
    let mut resources = rules.flat_map(|rule| rule.resources.iter().flatten());
    resources.any(|it| matches!(it.as_str(), "pods" | "*" | "*/*"))
}

/// Returns the kind and the name of a workload that runs the image of an injector, unless it is the
/// DaemonSet that the operator in `own_namespace` deploys or adopts.
pub(super) fn of_workload<K: Resource<DynamicType = ()>>(
    workload: &K,
    template: Option<&PodTemplateSpec>,
    own_namespace: &str,
) -> Option<String> {
    let kind = K::kind(&());
    let namespace = workload.namespace()?;
    let name = workload.name_any();
    let is_own = kind == "DaemonSet"
        && namespace == own_namespace
        && Component::Injector.daemon_set() == Some(&name);
    let containers = &template?.spec.as_ref()?.containers;
    let mut images = containers.iter().filter_map(|it| it.image.as_deref());
    (!is_own && images.any(names_injector)).then(|| format!("{kind} {namespace}/{name}"))
}
