//! The status of the webhooks: the webhook configurations, the pods that serve them, and who can
//! connect to these pods.

use base64::{Engine, engine::general_purpose::STANDARD};
use jiff::Timestamp;
use k8s_openapi::{
    api::{
        core::v1::{Pod, Service},
        networking::v1::{NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicySpec},
    },
    apimachinery::pkg::util::intstr::IntOrString,
};
use serde::Serialize;
use serde_json::Value;

use super::{components::is_enabled, gather::StatusObjects};
use crate::{
    api::{OPERATOR_LABEL, webhook_entries::main_entry},
    certs::{bundle::Bundle, published::WebhookConfiguration},
    cli::input::cluster::{Readable, readable::find},
    rules::{
        model::label_selector::ParsedLabelSelector,
        render::{Component, INJECTOR_SERVICE, OPERATOR_SERVICE, REQUIRED_ENTRY, private_path},
        workload::pod::{has_labels, is_ready},
    },
};

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct WebhookStatus {
    /// Kind and name of the webhook configuration.
    pub(crate) configuration: String,
    /// The config enables the webhook. `None` if the config cannot be read.
    pub(crate) wanted: Option<bool>,
    pub(crate) registered: Readable<Option<RegisteredWebhook>>,
    pub(crate) served_by: Readable<WebhookBackend>,
    #[serde(skip)]
    pub(crate) service: &'static str,
}

impl WebhookStatus {
    /// Returns true if the pods of the operator serve the webhook.
    pub(super) fn is_in_process(&self) -> bool {
        self.served_by
            .read()
            .is_some_and(|it| it.serving == "in-process")
    }

    /// Says what the API server does, if the webhook is registered and has no ready pod.
    pub(super) fn outage(&self) -> Option<String> {
        let registered = self.registered.read()?.as_ref()?;
        if self.served_by.read()?.ready > 0 {
            return None;
        }
        let result = match registered.failure_policy.as_str() {
            "Fail" => "denies the objects",
            _ if registered.required_for_networks => "denies pods that need VFs",
            _ => "accepts the objects",
        };
        Some(format!(
            "no ready pod serves the Service {}, so the API server {result} without a review",
            self.service
        ))
    }
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RegisteredWebhook {
    pub(crate) failure_policy: String,
    /// True if a further entry denies pods with networks after a failed call.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) required_for_networks: bool,
    pub(super) timeout_seconds: i64,
    pub(crate) ca_bundle: Vec<CaStatus>,
}

/// A certificate of a `caBundle`.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct CaStatus {
    pub(super) name: String,
    pub(super) expires: Timestamp,
}

/// The pods that a Service selects.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct WebhookBackend {
    /// `in-process`, `dedicated`, or empty without a Service.
    pub(super) serving: &'static str,
    pub(super) pods: usize,
    pub(crate) ready: usize,
}

/// The clients that can connect to the webhooks. The widest access comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum WebhookAccess {
    /// Every client that the firewall of the nodes allows. A NetworkPolicy has no effect.
    HostNetwork,
    /// Every client that reaches the pod network.
    Everyone,
    /// The clients that a NetworkPolicy names.
    Limited,
}

/// Returns the status of each webhook configuration.
pub(crate) fn all(gathered: &StatusObjects) -> Vec<WebhookStatus> {
    let status = |configuration: WebhookConfiguration| {
        let component = configuration.component();
        let service = if component == Component::Injector {
            INJECTOR_SERVICE
        } else {
            OPERATOR_SERVICE
        };
        let live = find(&gathered.configurations, &configuration);
        WebhookStatus {
            configuration: configuration.to_string(),
            wanted: is_enabled(gathered, component),
            registered: live.map(|live| live.as_ref().map(registered)),
            served_by: backend(gathered, service),
            service,
        }
    };
    WebhookConfiguration::ALL.map(status).into()
}

/// Returns the warning and its remedy if everybody can ask the validating webhook about nodes.
pub(super) fn plain_path_warning(gathered: &StatusObjects) -> Option<(String, String)> {
    let configuration = WebhookConfiguration::OperatorValidating;
    let live = find(&gathered.configurations, &configuration);
    let entries = &live.read()?.as_ref()?["webhooks"];
    private_path::segment(entries).is_none().then(|| {
        (
            format!(
                "{configuration} has no private path, so each pod can ask the webhook for the \
                 names, NICs and labels of nodes"
            ),
            "wait until all servers of the webhook are upgraded. With --templates-dir, copy \
             operator-webhook/090-validating.yaml again"
                .to_owned(),
        )
    })
}

fn registered(live: &Value) -> RegisteredWebhook {
    let webhook = main_entry(&live["webhooks"]);
    let policy = webhook["failurePolicy"].as_str().unwrap_or("Fail");
    let bundle = ca_bundle(live);
    let cas = bundle.certificates().iter().map(|certificate| CaStatus {
        name: common_name(certificate.common_name()),
        expires: certificate.validity().not_after,
    });
    RegisteredWebhook {
        failure_policy: policy.to_owned(),
        required_for_networks: live["webhooks"]
            .as_array()
            .into_iter()
            .flatten()
            .any(|entry| entry["name"] == REQUIRED_ENTRY && entry["failurePolicy"] == "Fail"),
        timeout_seconds: webhook["timeoutSeconds"].as_i64().unwrap_or(10),
        ca_bundle: cas.collect(),
    }
}

/// Returns the `caBundle` of a webhook configuration.
pub(crate) fn ca_bundle(live: &Value) -> Bundle {
    let text = main_entry(&live["webhooks"])["clientConfig"]["caBundle"]
        .as_str()
        .unwrap_or_default();
    Bundle::from_live(&STANDARD.decode(text).unwrap_or_default())
}

/// Returns the common name of a certificate for people. cert-manager can issue certificates without
/// one.
pub(crate) fn common_name(name: &str) -> String {
    if name.is_empty() { "unnamed" } else { name }.to_owned()
}

fn backend(gathered: &StatusObjects, name: &str) -> Readable<WebhookBackend> {
    gathered.services.as_ref().and_then(|services| {
        let is_called = |service: &&Service| service.metadata.name.as_deref() == Some(name);
        let service = services.iter().find(is_called);
        let selector = service.and_then(|service| service.spec.as_ref()?.selector.as_ref());
        gathered.pods.as_ref().map(|pods| {
            let is_selected = |pod: &&Pod| selector.is_some_and(|labels| has_labels(pod, labels));
            let selected: Vec<&Pod> = pods.iter().filter(is_selected).collect();
            WebhookBackend {
                serving: match selector {
                    None => "",
                    Some(labels) if labels.contains_key(OPERATOR_LABEL) => "in-process",
                    Some(_) => "dedicated",
                },
                pods: selected.len(),
                ready: selected.iter().filter(|pod| is_ready(pod)).count(),
            }
        })
    })
}

/// Returns who can connect to the pods that serve webhooks, or `None` if there is no such pod.
pub(crate) fn access(gathered: &StatusObjects) -> Readable<Option<WebhookAccess>> {
    gathered.network_policies.as_ref().and_then(|policies| {
        gathered.pods.as_ref().map(|pods| {
            let serving = pods.iter().filter(|pod| webhook_port(pod).is_some());
            serving.map(|pod| webhook_access(pod, policies)).min()
        })
    })
}

/// Returns who can connect to the webhooks of a pod. The pod accepts the union of what the policies
/// that select it allow.
fn webhook_access(pod: &Pod, policies: &[NetworkPolicy]) -> WebhookAccess {
    let is_on_host = pod.spec.as_ref().and_then(|spec| spec.host_network) == Some(true);
    let port = webhook_port(pod);
    let mut selecting = policies
        .iter()
        .filter_map(|policy| policy.spec.as_ref())
        .filter(|policy| has_ingress_limit(policy) && is_pod_selected(policy, pod))
        .peekable();
    let is_open = selecting.peek().is_none()
        || selecting
            .flat_map(|policy| policy.ingress.iter().flatten())
            .any(|rule| rule.from.as_ref().is_none_or(Vec::is_empty) && has_port(rule, port));
    if is_on_host {
        WebhookAccess::HostNetwork
    } else if is_open {
        WebhookAccess::Everyone
    } else {
        WebhookAccess::Limited
    }
}

fn webhook_port(pod: &Pod) -> Option<i32> {
    let containers = pod.spec.iter().flat_map(|spec| &spec.containers);
    containers
        .flat_map(|container| container.ports.iter().flatten())
        .find(|port| port.name.as_deref() == Some("webhook"))
        .map(|port| port.container_port)
}

fn has_ingress_limit(policy: &NetworkPolicySpec) -> bool {
    policy
        .policy_types
        .as_ref()
        .is_none_or(|types| types.iter().any(|type_| type_ == "Ingress"))
}

fn is_pod_selected(policy: &NetworkPolicySpec, pod: &Pod) -> bool {
    // Reuse the parser for the node selector of a pool, which has the same fields.
    let selector =
        serde_json::from_value(serde_json::json!(policy.pod_selector)).unwrap_or_default();
    let selector = ParsedLabelSelector::parse("spec.podSelector", Option::as_ref(&selector));
    let label = |key: &str| pod.metadata.labels.as_ref()?.get(key).map(String::as_str);
    selector.is_ok_and(|selector| selector.is_match(label))
}

fn has_port(rule: &NetworkPolicyIngressRule, port: Option<i32>) -> bool {
    let Some(ports) = rule.ports.as_ref().filter(|ports| !ports.is_empty()) else {
        return true;
    };
    ports.iter().any(|allowed| match &allowed.port {
        None => true,
        Some(IntOrString::String(name)) => name == "webhook",
        Some(IntOrString::Int(first)) => {
            let last = allowed.end_port.unwrap_or(*first);
            port.is_none_or(|port| (*first..=last).contains(&port))
        }
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn access(spec: &Value, policies: &[Value]) -> WebhookAccess {
        let mut pod = json!({
            "metadata": { "labels": { "app.kubernetes.io/name": "sriov-operator", "name": "x" } },
            "spec": { "containers": [{ "name": "operator", "ports": [
                { "name": "probes", "containerPort": 8081 },
                { "name": "webhook", "containerPort": 6443 },
            ] }] },
        });
        for (key, value) in spec.as_object().unwrap() {
            pod["spec"][key] = value.clone();
        }
        let policies: Vec<NetworkPolicy> = policies
            .iter()
            .map(|policy| json!({ "spec": policy }))
            .map(|policy| serde_json::from_value(policy).unwrap())
            .collect();
        webhook_access(&serde_json::from_value(pod).unwrap(), &policies)
    }

    #[test]
    fn a_pod_is_limited_if_every_rule_for_the_webhook_port_names_clients() {
        let of_operator = json!({ "matchLabels": { "app.kubernetes.io/name": "sriov-operator" } });
        let policy = |rules: Value| json!({ "podSelector": of_operator, "ingress": rules });
        let from = json!([{ "ipBlock": { "cidr": "10.0.0.0/28" } }]);
        let limited = policy(json!([
            { "ports": [{ "port": 6443 }], "from": from },
            { "ports": [{ "port": 8080 }] },
        ]));
        let everybody = policy(json!([{ "ports": [{ "port": 6443 }] }]));
        let range = policy(json!([{ "ports": [{ "port": 6000, "endPort": 7000 }] }]));
        let all_ports = policy(json!([{}]));
        let of_others = json!({ "podSelector": { "matchLabels": { "name": "y" } }, "ingress": [] });
        let egress = json!({ "podSelector": {}, "policyTypes": ["Egress"] });

        let on_host = json!({ "hostNetwork": true });
        let usual = json!({});
        let alone = std::slice::from_ref(&limited);
        assert_eq!(access(&usual, alone), WebhookAccess::Limited);
        let mut by_expression = limited.clone();
        by_expression["podSelector"] =
            json!({ "matchExpressions": [{ "key": "name", "operator": "Exists" }] });
        assert_eq!(access(&usual, &[by_expression]), WebhookAccess::Limited);
        assert_eq!(access(&on_host, alone), WebhookAccess::HostNetwork);
        assert_eq!(access(&usual, &[]), WebhookAccess::Everyone);
        assert_eq!(
            access(&usual, &[of_others, egress]),
            WebhookAccess::Everyone
        );
        for open in [everybody, range, all_ports] {
            let policies = [limited.clone(), open];
            assert_eq!(access(&usual, &policies), WebhookAccess::Everyone);
        }
    }
}
