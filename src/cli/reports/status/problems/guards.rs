//! Finds missing admission policies, and the mirror pods that they would have denied.

use super::Problems;
use crate::cli::reports::status::report::MirrorPod;

impl Problems<'_> {
    pub(super) fn check_mirror_pods(&mut self) {
        // A compromised node can hide its pods with a time that cannot be decoded.
        if let Some(failure) = self.report.mirror_pods.fault() {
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
                    "mirror pods can receive the calls of the webhooks, and the namespace has \
                     {}, such as {name} of node {node}",
                    pods.len()
                ),
                format!(
                    "find out if the node is compromised, and delete each of them: {} delete pod {name} --force",
                    self.kubectl
                ),
            );
        }
    }

    pub(super) fn check_admission_policies(&mut self) {
        // An uninstallation removes them together with the config.
        if let Some(None) = self.report.config.read() {
            return;
        }
        let missing = self.report.missing_admission_policies.read();
        if let Some(missing) = missing.filter(|missing| !missing.is_empty()) {
            self.add(
                format!(
                    "users and nodes have more permissions than intended, because these \
                     ValidatingAdmissionPolicies or their bindings are missing: {}",
                    missing.join(", ")
                ),
                "upgrade the Helm release, or apply the manifests again. With the Operator \
                 Lifecycle Manager, follow docs/install/openshift.md",
            );
        }
    }
}
