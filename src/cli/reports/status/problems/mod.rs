//! Finds the problems of an installation, and says what the user can do. A cause comes before
//! its consequences. A part that the user may not read is no problem.

mod causes;
mod workloads;

use std::collections::BTreeSet;

use super::{
    certificates::CertificateStatus,
    node_findings::{explain_command, has_daemon_errors},
    report::{MirrorPod, PolicyStatus, StatusProblem, StatusReport},
    webhooks::WebhookStatus,
};
use crate::{
    api::{
        condition::{DRAINING, NODES_STALLED},
        condition_message::{
            has_entry, has_invalid_secret, has_no_daemon_nodes, has_unreachable_webhook,
            invalid_secret, split_unready_pods,
        },
        condition_reason::{
            DRAIN_BLOCKED, NO_MATCHING_NODES, PARTIALLY_APPLIED, POLICY_NOT_READY,
            WAITING_FOR_CA_BUNDLE,
        },
    },
    certs::webhook_test::TestResult,
    cli::snapshot::readable::{Readable, UnreadableCause},
    rules::model::node_policy::EFFECT_OF_INVALID,
};

/// The beginning of the remedy for a problem that only quotes a condition.
const GENERAL_REMEDY: &str = "fix the problem in the message";

/// Returns the problems that a report shows.
pub(crate) fn find(report: &StatusReport) -> Vec<StatusProblem> {
    let mut problems = Problems {
        report,
        kubectl: format!("kubectl -n {}", report.namespace),
        found: Vec::new(),
        causes: Causes::default(),
        quoted_stalls: String::new(),
        lacks_daemon_nodes: false,
    };
    if !is_installed(report) {
        problems.add(
            format!(
                "the operator is not installed in namespace {}",
                report.namespace
            ),
            "install the Helm chart, or choose another cluster with --context",
        );
        return problems.found;
    }
    problems.check_mirror_pods();
    problems.check_causes();
    problems.check_config();
    problems.check_leader();
    problems.check_conditions();
    for webhook in &report.webhooks {
        problems.check_webhook(webhook);
    }
    for certificate in &report.certificates {
        problems.check_certificate(certificate);
    }
    problems.check_webhook_test();
    problems.check_components();
    problems.check_admission_policies();
    problems.check_policies();
    problems.check_networks();
    problems.check_network_resources();
    problems.check_nodes();
    problems.found
}

/// Returns false if the cluster has no CRDs, no workload and no webhook of the operator.
pub(super) fn is_installed(report: &StatusReport) -> bool {
    let mut components = report.components.iter();
    let mut webhooks = report.webhooks.iter();
    !report.config.is_unknown_kind()
        || components.any(|component| component.workload != Readable::Read(None))
        || webhooks.any(|webhook| webhook.registered != Readable::Read(None))
}

/// The parts whose problem is explained by a reported cause.
#[derive(Default)]
struct Causes {
    /// True if no replica is ready, and a problem says why.
    stop_operator: bool,
    /// The components whose pods have a reported problem.
    components: Vec<&'static str>,
    /// The nodes that cannot pull an image of the config daemon or of the device plugin.
    nodes: BTreeSet<String>,
}

struct Problems<'a> {
    report: &'a StatusReport,
    /// The beginning of a command in the namespace of the operator.
    kubectl: String,
    found: Vec<StatusProblem>,
    causes: Causes,
    /// The message of the condition `NodesStalled`, if a problem quotes it.
    quoted_stalls: String,
    /// True if a problem says that the DaemonSet of the config daemon selects no node.
    lacks_daemon_nodes: bool,
}

impl Problems<'_> {
    fn add(&mut self, what: impl Into<String>, remedy: impl Into<String>) {
        let what = what.into();
        let remedy = remedy.into();
        let problem = StatusProblem { what, remedy };
        if !self.found.contains(&problem) {
            self.found.push(problem);
        }
    }

    /// Adds a problem that a running operator would repair, unless a problem says why none runs.
    fn add_undone(&mut self, what: impl Into<String>, remedy: impl Into<String>) {
        if !self.causes.stop_operator {
            self.add(what, remedy);
        }
    }

    /// Adds a problem that the operator reports too. If `is_in` finds it in a quoted condition,
    /// that problem gets the remedy instead, so that the fault is shown once.
    fn add_unless_quoted(
        &mut self,
        is_in: impl Fn(&str) -> bool,
        what: impl Into<String>,
        remedy: impl Into<String>,
    ) {
        let quoted = self
            .found
            .iter_mut()
            .find(|problem| problem.what.starts_with("the condition ") && is_in(&problem.what));
        let Some(quoted) = quoted else {
            return self.add(what, remedy);
        };
        let remedy = remedy.into();
        if quoted.remedy.starts_with(GENERAL_REMEDY) {
            quoted.remedy = remedy;
        } else if !quoted.remedy.contains(&remedy) {
            quoted.remedy = format!("{}; {remedy}", quoted.remedy);
        }
    }

    /// Returns the nodes about which a message has an entry.
    fn described_nodes(&self, message: &str) -> Vec<&str> {
        let nodes = self.report.nodes.read().into_iter();
        let names = nodes.flat_map(|it| &it.states).map(|node| &*node.name);
        names.filter(|name| has_entry(message, name)).collect()
    }

    /// Returns true if the problems of the nodes say more than a message about them, or say it once
    /// for several nodes.
    fn knows_errors_of_nodes(&self, message: &str) -> bool {
        let described = self.described_nodes(message);
        let Some(nodes) = self.report.nodes.read().filter(|_| !described.is_empty()) else {
            return false;
        };
        let has_errors = |node: &&str| {
            self.causes.nodes.contains(*node)
                || has_daemon_errors(node, &nodes.errors, &self.report.daemon_logs)
        };
        described.iter().all(has_errors) || nodes.findings.share_failure(&described)
    }

    /// Returns the command that explains the first node of a message.
    fn explain_command(&self, message: &str) -> String {
        explain_command(self.described_nodes(message).first().unwrap_or(&"NAME"))
    }

    /// Returns true if a policy is not ready because of nodes that have their own problem.
    fn repeats_node(&self, policy: &PolicyStatus) -> bool {
        if policy.reason == NO_MATCHING_NODES {
            let mut found = self.found.iter();
            return self.lacks_daemon_nodes || found.any(|it| has_no_daemon_nodes(&it.what));
        }
        let Some(nodes) = self.report.nodes.read() else {
            return false;
        };
        matches!(&*policy.reason, PARTIALLY_APPLIED | POLICY_NOT_READY)
            && nodes.states.iter().any(|node| {
                (nodes.findings.is_unusable(&node.name) || self.causes.nodes.contains(&node.name))
                    && has_entry(&policy.message, &node.name)
            })
    }

    fn check_mirror_pods(&mut self) {
        // A compromised node can hide its pods with a time that cannot be decoded.
        if let Some(failure) = self.report.mirror_pods.failure() {
            self.add(
                failure,
                format!(
                    "if a pod is malformed, find out if its node is compromised: {} get pods -o wide",
                    self.kubectl
                ),
            );
        }
        if let Some(pods) = self.report.mirror_pods.read()
            && let Some(MirrorPod { name, node }) = pods.first()
        {
            self.add(
                format!(
                    "mirror pods can receive the calls of the webhooks, and the namespace has {}, such as {name} of node {node}",
                    pods.len()
                ),
                format!(
                    "find out if the node is compromised, and delete each of them: {} delete pod {name} --force",
                    self.kubectl
                ),
            );
        }
    }

    fn check_config(&mut self) {
        match &self.report.config {
            Readable::Unreadable { cause: UnreadableCause::UnknownKind, .. } => self.add(
                "the CRDs are not installed",
                "sriov-operator crds | kubectl apply --server-side --force-conflicts -f -",
            ),
            Readable::Unreadable { .. } => {}
            Readable::Read(None) => self.add(
                format!(
                    "there is no SriovOperatorConfig default in namespace {}, so the operator deploys nothing",
                    self.report.namespace
                ),
                "create it, or name the namespace of the operator with --namespace",
            ),
            Readable::Read(Some(config)) => {
                if let Some(since) = config.deleting_since {
                    let finalizers = config.finalizers.join(", ");
                    let leader = self.report.leader.read().and_then(Option::as_ref);
                    let remedy = if leader.is_some_and(|leader| leader.in_force) {
                        "wait for the operator, or read its log".to_owned()
                    } else {
                        format!("sriov-operator cleanup --namespace {}", self.report.namespace)
                    };
                    self.add(
                        format!("the SriovOperatorConfig is being deleted since {since}, but has the finalizers {finalizers}; to use the operator, create the config again after the deletion"),
                        remedy,
                    );
                }
            }
        }
    }

    fn check_conditions(&mut self) {
        let config = self.report.config.read().and_then(Option::as_ref);
        let Some(config) = config.filter(|config| config.deleting_since.is_none()) else {
            return;
        };
        let kubectl = self.kubectl.clone();
        let condition = |type_: &str| config.conditions.iter().find(|it| it.type_ == type_);
        let Some(ready) = condition("Ready") else {
            return self.add_undone(
                "no operator has reconciled the SriovOperatorConfig",
                format!("{kubectl} get pods -l app.kubernetes.io/name=sriov-operator"),
            );
        };
        if !ready.current {
            self.add_undone(
                "the operator has not reconciled the latest change of the SriovOperatorConfig",
                format!(
                    "wait a moment, then: {kubectl} logs -l app.kubernetes.io/name=sriov-operator"
                ),
            );
        }
        let (_, message) = split_unready_pods(&ready.message, &self.causes.components);
        let is_explained = message.is_empty() && !ready.message.is_empty();
        if ready.status != "True" && ready.reason != WAITING_FOR_CA_BUNDLE && !is_explained {
            self.add(
                format!("the condition Ready is {}: {message}", ready.status),
                format!("fix the problem in the message. Events have more details: {kubectl} events --for sriovoperatorconfig/default"),
            );
        }
        if let Some(draining) = condition(DRAINING).filter(|it| it.reason == DRAIN_BLOCKED) {
            self.add(
                format!("the operator cannot drain nodes: {}", draining.message),
                format!(
                    "{GENERAL_REMEDY}. The operator tries again. For one node: {}",
                    self.explain_command(&draining.message)
                ),
            );
        }
        if let Some(stalled) = condition(NODES_STALLED).filter(|it| it.status == "True")
            && !self.knows_errors_of_nodes(&stalled.message)
        {
            self.quoted_stalls.clone_from(&stalled.message);
            self.add(
                format!("nodes are not configured: {}", stalled.message),
                format!(
                    "{GENERAL_REMEDY}. For the errors of a config daemon: {}",
                    self.explain_command(&stalled.message)
                ),
            );
        }
        if let Some(degraded) = condition("Degraded").filter(|it| it.status == "True") {
            self.add(
                format!("the condition Degraded is True: {}", degraded.message),
                "fix the problem in the message. The other parts of the operator continue to work",
            );
        }
    }

    fn check_leader(&mut self) {
        let Readable::Read(leader) = &self.report.leader else {
            return;
        };
        let reason = match leader {
            None => "there is no Lease".to_owned(),
            Some(leader) if leader.in_force => return,
            Some(leader) if leader.holder.is_empty() => "the last leader released the Lease".into(),
            Some(leader) => format!(
                "{} has not renewed the Lease since {}",
                leader.holder,
                leader.renewed.unwrap_or_default()
            ),
        };
        let kubectl = &self.kubectl;
        let remedy = format!(
            "{kubectl} get pods -l app.kubernetes.io/name=sriov-operator. This is no problem if you set --leader-elect=false"
        );
        self.add_undone(
            format!("no replica leads: {reason}. Nobody repairs or changes objects"),
            remedy,
        );
    }

    fn check_webhook(&mut self, webhook: &WebhookStatus) {
        let configuration = &webhook.configuration;
        let registered = match &webhook.registered {
            Readable::Read(Some(registered)) => registered,
            Readable::Read(None) if webhook.wanted == Some(true) => {
                return self.add_undone(
                    format!("{configuration} is enabled, but not registered"),
                    "the condition Ready names the reason",
                );
            }
            _ => return,
        };
        if registered.ca_bundle.is_empty() {
            let remedy = match self.report.certificate_mode {
                "cert-manager" => "check that the CA injector of cert-manager runs",
                "service-ca" => "check that the service CA operator of OpenShift runs",
                _ => "the operator repairs it while it leads",
            };
            self.add(
                format!("{configuration} has no valid caBundle, so the API server cannot call it"),
                remedy,
            );
        }
        if let Some(outage) = webhook.outage() {
            let kubectl = &self.kubectl;
            let remedy = format!("{kubectl} get pods. The logs say why the pods are not ready");
            if webhook.is_in_process() {
                self.add_undone(outage, remedy);
            } else {
                self.add(outage, remedy);
            }
        }
    }

    fn check_webhook_test(&mut self) {
        // Without a pod, each call fails, and the advice about the network would mislead.
        let lacks_pod = self.report.webhooks.iter().any(|it| it.outage().is_some());
        if let Some(status) = &self.report.webhook_test
            && !lacks_pod
            && status.test.result == TestResult::Failed
        {
            self.add_unless_quoted(
                has_unreachable_webhook,
                &status.test.message,
                "check the path from the API server to the webhook: firewalls, networkPolicy.webhookClients, and .svc in NO_PROXY of the API server. After an x509 error, compare the clocks",
            );
        }
    }

    fn check_certificate(&mut self, certificate: &CertificateStatus) {
        let secret = &certificate.secret;
        let mode = self.report.certificate_mode;
        let kubectl = self.kubectl.clone();
        let details = match &certificate.certificate {
            Readable::Read(Some(details)) => details,
            Readable::Read(None) if certificate.needed == Some(true) => {
                let remedy = match mode {
                    "cert-manager" => {
                        format!("{kubectl} get certificates. One must have the name of the Secret")
                    }
                    _ => "the condition Ready names the reason".to_owned(),
                };
                let what = format!("the Secret {secret} with a serving certificate is missing");
                return match mode {
                    "cert-manager" | "provided" => self.add(what, remedy),
                    _ => self.add_undone(what, remedy),
                };
            }
            _ => return,
        };
        if let Some(issuer) = &details.shared_issuer
            && certificate.needed != Some(false)
        {
            self.add(
                format!("the certificate in the Secret {secret} is from the {issuer}, so users of other namespaces may get a certificate for the webhook"),
                "use an Issuer in the namespace of the operator, whose CA signs nothing for others. Then remove the old CA from each caBundle",
            );
        }
        if let Some(error) = &details.error {
            let remedy = match mode {
                "provided" => "provide a certificate of the CA in the settings".to_owned(),
                "self-signed" => format!(
                    "{kubectl} delete secret {secret}. The operator creates a new one while it leads"
                ),
                _ => "check the issuer of the certificate".to_owned(),
            };
            let is_in = |message: &str| has_invalid_secret(message, secret);
            return self.add_unless_quoted(is_in, invalid_secret(secret, error), remedy);
        }
        let (Some(renewal), Some(expires)) = (details.renewal, details.expires) else {
            return;
        };
        // Half of the time for the renewal is over.
        let now = self.report.observed_at;
        let is_late = now.duration_since(renewal) > expires.duration_since(now);
        if is_late && let Some(ca) = &details.expiring_ca {
            self.add(
                format!(
                    "the certificate in the Secret {secret} expires at {expires} with its CA {}",
                    crate::base::text::quote(ca)
                ),
                "renew the CA, and then the certificate",
            );
        } else if is_late {
            let remedy = match mode {
                "provided" => "renew it, because the operator does not",
                "cert-manager" | "service-ca" => "check the issuer of the certificate",
                _ => {
                    "read the log of the operator, which renews it in the last third of its lifetime"
                }
            };
            self.add(
                format!("the certificate in the Secret {secret} expires at {expires}, but was not renewed"),
                remedy,
            );
        }
    }

    fn check_policies(&mut self) {
        for policy in self.report.policies.read().into_iter().flatten() {
            if let Some(error) = &policy.error {
                let name = &policy.name;
                let kubectl = &self.kubectl;
                self.add(
                    format!(
                        "SriovNetworkNodePolicy {name} is invalid: {error}; {EFFECT_OF_INVALID}"
                    ),
                    format!("{kubectl} edit sriovnetworknodepolicy {name}"),
                );
            } else if policy.needs_help && !self.repeats_node(policy) {
                self.add(
                    format!(
                        "SriovNetworkNodePolicy {} is not ready: {}",
                        policy.name, policy.message
                    ),
                    format!(
                        "{GENERAL_REMEDY}. For one node: {}",
                        self.explain_command(&policy.message)
                    ),
                );
            }
        }
    }

    fn check_admission_policies(&mut self) {
        let missing = self.report.missing_admission_policies.read();
        if let Some(missing) = missing.filter(|missing| !missing.is_empty()) {
            self.add(
                format!(
                    "users and nodes have more permissions than intended, because these ValidatingAdmissionPolicies or their bindings are missing: {}",
                    missing.join(", ")
                ),
                "upgrade the Helm release, or apply the manifests again. With the Operator Lifecycle Manager, follow docs/install/openshift.md",
            );
        }
    }

    fn check_networks(&mut self) {
        let failures = [
            self.report.networks.failure(),
            self.report.nad_list.failure(),
        ];
        for failure in failures.into_iter().flatten() {
            self.add(
                failure,
                "read the log of the API server. The operator needs the same list",
            );
        }
        let networks = self.report.networks.read().into_iter().flatten();
        for network in networks.filter(|network| network.ready == "False") {
            let kind = network.kind;
            let namespace = &network.namespace;
            let name = &network.name;
            self.add(
                format!(
                    "{kind} {namespace}/{name} is not ready: {}",
                    network.message
                ),
                "fix the problem in the message. The operator tries again",
            );
        }
    }

    /// Finds networks whose pods would stay pending. Another device plugin can offer a resource
    /// without a policy.
    fn check_network_resources(&mut self) {
        let (Some(policies), Some(offered)) = (
            self.report.policies.read(),
            self.report.offered_resources.read(),
        ) else {
            return;
        };
        for network in self.report.networks.read().into_iter().flatten() {
            let kind = network.kind;
            let namespace = &network.namespace;
            let name = &network.name;
            let resource = &network.resource_name;
            let is_created = policies
                .iter()
                .any(|policy| policy.resource_name == *resource);
            if !resource.is_empty() && !is_created && !offered.contains(resource) {
                self.add(
                    format!("{kind} {namespace}/{name} has no VFs: no policy creates the resource {resource}"),
                    "correct spec.resourceName of the network, or create a policy with this resourceName",
                );
            }
        }
    }

    fn check_nodes(&mut self) {
        if let Some(failure) = self.report.offered_resources.failure() {
            self.add(failure, "kubectl get nodes");
        }
        if let Some(nodes) = self.report.nodes.read() {
            let problems = nodes.findings.problems(
                &nodes.errors,
                &self.report.daemon_logs,
                &self.quoted_stalls,
                &self.causes.nodes,
            );
            for (what, remedy) in problems {
                self.add(what, remedy);
            }
        }
    }
}
