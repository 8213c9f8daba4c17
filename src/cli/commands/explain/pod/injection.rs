//! Explains why the injector did not add the devices of the networks to the pod.

use std::collections::BTreeMap;

use k8s_openapi::api::admissionregistration::v1::{MutatingWebhook, MutatingWebhookConfiguration};

use super::{
    facts::PodFacts,
    requests::{count, needed_by, running_devices},
};
use crate::{
    api::webhook_entries::is_main_entry,
    certs::published::WebhookConfiguration,
    cli::commands::explain::explanation::{Evidence, Explanation},
    rules::{model::vf_use::requested_devices, render::Component},
};

/// The cause of a missing injection: the text for the user, the evidence, and the command to run.
type InjectionCause = (String, Evidence, String);

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    // A pod in the host network gets no further interface, even if it requests a VF.
    if facts.uses_host_network() {
        return Vec::new();
    }
    let requested = running_devices(facts);
    let mut missing = needed_devices(facts);
    for (name, needed) in &mut missing {
        *needed = needed.saturating_sub(count(&requested, name));
    }
    let claimed = facts
        .claim_objects
        .devices(&facts.namespace, &facts.claims.own());
    claimed.subtract_from(&mut missing);
    // If the devices of a claim are unknown, they can be the missing ones, so report no problem.
    if missing.is_empty() || !claimed.gaps.is_empty() {
        return Vec::new();
    }
    let (reason, field, next) = cause(facts).unwrap_or_else(|| {
        (
            "Ask an administrator to check the injector.".to_owned(),
            Evidence::new(
                &WebhookConfiguration::Injector.to_string(),
                "webhooks",
                "unknown",
            ),
            "kubectl sriov status".to_owned(),
        )
    });
    let names: Vec<&str> = missing.into_keys().collect();
    let details: String = names
        .iter()
        .filter_map(|name| describe_shortage(facts, name))
        .collect();
    let names = names.join(", ");
    let text =
        format!("The pod does not request {names}, which its networks need. {details}{reason}");
    let requests = "spec.containers[0].resources.requests";
    let value = if details.is_empty() {
        "without"
    } else {
        "too few of"
    };
    let requests = Evidence::new(&facts.object(), requests, format!("{value} {names}"));
    vec![Explanation::problem(&text, vec![requests, field], next)]
}

/// Returns a sentence if the pod has a request for the resource that is not enough.
fn describe_shortage(facts: &PodFacts, resource: &str) -> Option<String> {
    let running = count(&running_devices(facts), resource);
    if count(&requested_devices(&facts.pod), resource) > running {
        return Some("The request of an init container does not count. ".to_owned());
    }
    (running > 0).then(|| {
        format!("Each attachment needs its own VF, and the containers request only {running}. ")
    })
}

/// Returns the devices that the networks of the pod need.
fn needed_devices(facts: &PodFacts) -> BTreeMap<&str, u64> {
    let attachments = facts.attachments();
    // A running pod keeps its device if the network gets another resource later.
    let networks = facts.networks.iter().filter(|network| {
        let has_device = attachments
            .iter()
            .any(|it| it.is_of(&network.namespace, &network.name) && it.pci_address().is_some());
        !has_device || facts.phase() != "Running"
    });
    needed_by(networks.filter_map(|network| network.nad.read()?.as_ref()))
}

/// Returns the reason why the injector did not add the devices. Returns `None` if the answer needs
/// the webhook configuration and the user cannot read it.
fn cause(facts: &PodFacts) -> Option<InjectionCause> {
    let config = facts.config.read().and_then(Option::as_ref);
    if let Some(config) = config.filter(|config| !Component::Injector.is_enabled(&config.spec)) {
        let enable = r#"'{"spec": {"enableInjector": true}}'"#;
        return Some((
            "The injector is off. Turn it on, and create the pod again.".to_owned(),
            Evidence::new(
                "SriovOperatorConfig default",
                "spec.enableInjector",
                config.spec.enable_injector.unwrap_or_default(),
            ),
            facts.operator_kubectl(&format!(
                "patch sriovoperatorconfig default --type merge --patch {enable}"
            )),
        ));
    }
    let object = WebhookConfiguration::Injector.to_string();
    let Some(configuration) = facts.injector.read()? else {
        return Some((
            "The injector is not registered.".to_owned(),
            Evidence::new(&object, "metadata.name", "missing"),
            "kubectl sriov status".to_owned(),
        ));
    };
    let mut entries = configuration.webhooks.iter().flatten();
    let named = entries.clone().find(|it| is_main_entry(&it.name));
    let webhook = named.or_else(|| entries.next());
    if webhook.is_some_and(|webhook| is_exempt(webhook, &facts.namespace)) {
        return Some((
            format!(
                "The webhook ignores the namespace {}. Create the pod in another namespace, or \
                 request the resource in its containers.",
                facts.namespace
            ),
            Evidence::new(
                &object,
                "webhooks[0].namespaceSelector",
                "excludes the namespace",
            ),
            format!(
                "kubectl get mutatingwebhookconfiguration {} -o yaml",
                WebhookConfiguration::Injector.name()
            ),
        ));
    }
    let delete_command = facts.kubectl(&format!("delete pod {}", facts.name));
    if let Some((pod, webhook)) =
        creation_times(facts, configuration).filter(|(pod, webhook)| pod < webhook)
    {
        return Some((
            format!(
                "The pod is older than the webhook: it was created at {pod}. Create the pod again."
            ),
            Evidence::new(&object, "metadata.creationTimestamp", webhook),
            delete_command,
        ));
    }
    let policy = webhook.and_then(|webhook| webhook.failure_policy.as_deref());
    Some((
        "The webhook did not answer when the pod was created, or the network was changed later. \
         Create the pod again."
            .to_owned(),
        Evidence::new(
            &object,
            "webhooks[0].failurePolicy",
            policy.unwrap_or("Fail"),
        ),
        delete_command,
    ))
}

/// Returns when the pod and the webhook configuration were created.
fn creation_times(
    facts: &PodFacts,
    configuration: &MutatingWebhookConfiguration,
) -> Option<(jiff::Timestamp, jiff::Timestamp)> {
    let pod = facts.pod.metadata.creation_timestamp.as_ref()?;
    let webhook = configuration.metadata.creation_timestamp.as_ref()?;
    Some((pod.0, webhook.0))
}

/// Returns whether the namespace selector excludes the namespace by its name.
fn is_exempt(webhook: &MutatingWebhook, namespace: &str) -> bool {
    let expressions = webhook
        .namespace_selector
        .as_ref()
        .and_then(|selector| selector.match_expressions.as_ref());
    expressions.into_iter().flatten().any(|expression| {
        expression.key == "kubernetes.io/metadata.name"
            && expression.operator == "NotIn"
            && expression
                .values
                .iter()
                .flatten()
                .any(|value| value == namespace)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        cli::{
            commands::explain::pod::tests::{attach, change_pod, facts, problem},
            input::cluster::Readable,
        },
        testing::object,
    };

    /// Returns facts about a pod without the resource of its network.
    fn without_request() -> PodFacts {
        let mut facts = facts();
        assert_eq!(explain(&facts), []);
        change_pod(&mut facts, |pod| {
            pod["spec"]["containers"] = json!([{"name": "a"}]);
        });
        facts
    }

    #[test]
    fn each_reason_why_the_injector_does_nothing_is_found() {
        let said = ["openshift.io/fast", "did not answer", "delete pod app"];
        problem(&explain(&without_request()), &said);

        let mut off = without_request();
        off.config = Readable::Read(Some(object(json!({"metadata": {}, "spec": {}}))));
        problem(
            &explain(&off),
            &["is off", "spec.enableInjector", "patch sriovoperatorconfig"],
        );

        let mut missing = without_request();
        missing.injector = Readable::Read(None);
        problem(&explain(&missing), &["is not registered"]);

        missing.injector = Readable::from_failure("denied");
        problem(&explain(&missing), &["does not request", "administrator"]);

        let mut exempt = without_request();
        exempt.namespace = "kube-system".to_owned();
        problem(
            &explain(&exempt),
            &["ignores the namespace kube-system", "namespaceSelector"],
        );

        let mut older = without_request();
        change_pod(&mut older, |pod| {
            pod["metadata"]["creationTimestamp"] = json!("2027-01-01T00:00:00Z");
        });
        problem(
            &explain(&older),
            &["older than the webhook", "delete pod app"],
        );
    }

    #[test]
    fn two_attachments_need_two_devices() {
        let mut facts = facts();
        facts.networks.push(facts.networks[0].clone());
        let said = ["does not request openshift.io/fast", "request only 1"];
        problem(&explain(&facts), &said);
    }

    #[test]
    fn the_request_of_a_sidecar_counts_and_that_of_another_init_container_does_not() {
        let mut facts = facts();
        change_pod(&mut facts, |pod| {
            pod["spec"]["initContainers"] = pod["spec"]["containers"].take();
            pod["spec"]["containers"] = json!([{"name": "b"}]);
        });
        problem(&explain(&facts), &["init container does not count"]);
        change_pod(&mut facts, |pod| {
            pod["spec"]["initContainers"][0]["restartPolicy"] = json!("Always");
        });
        assert_eq!(explain(&facts), []);
    }

    #[test]
    fn a_pod_that_has_its_vf_needs_no_other_request() {
        let mut facts = without_request();
        attach(&mut facts, "0000:01:10.2", "2027-01-15T07:00:00Z");
        assert_eq!(explain(&facts), []);
    }
}
