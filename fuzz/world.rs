//! The webhooks on the recorded cluster, without an API server.

use std::sync::Arc;

use futures::{FutureExt, future::BoxFuture};
use sriov_operator::{
    internals::Cluster, internals::admission, internals::admission::AdmissionRequest,
    internals::admission::AdmissionWebhook, internals::admission::CustomResource,
    internals::admission::Decision, internals::admission::DecisionResult,
    internals::admission::Denial, internals::inject, internals::inject::CONFIG_KEY,
    internals::inject::ControlSwitches, internals::inject::Injection, internals::inject::KnownNads,
    internals::inject::LoadedControlSwitches, internals::inject::Nad, internals::inject::Nads,
    internals::inject::PodReview, internals::validate, internals::validate::ValidationSettings,
};

use crate::corpus;

pub(crate) const NAMESPACE: &str = "sriov-network-operator";

pub(crate) struct World {
    pub(crate) cluster: Cluster,
    pub(crate) nads: Nads,
    pub(crate) control_switches: ControlSwitches,
    pub(crate) rules: ValidationSettings,
}

impl World {
    pub(crate) fn recorded() -> Self {
        let mut world = Self {
            cluster: Cluster::default(),
            nads: Nads::default(),
            control_switches: ControlSwitches::default(),
            rules: ValidationSettings {
                namespace: NAMESPACE.to_owned(),
                dev_mode: false,
            },
        };
        for object in corpus::stored() {
            let metadata = &object["metadata"];
            match object["kind"].as_str().unwrap() {
                "NetworkAttachmentDefinition" => {
                    let keys = ["k8s.v1.cni.cncf.io/resourceName".to_owned()];
                    let nad = Nad::new(&keys, |key| metadata["annotations"][key].as_str());
                    let text = |field: &str| metadata[field].as_str().unwrap();
                    world.nads.insert(text("namespace"), text("name"), nad);
                }
                "ConfigMap" if metadata["name"] == "nri-control-switches" => {
                    let text = object["data"][CONFIG_KEY].as_str();
                    world.control_switches =
                        LoadedControlSwitches::parse(text, &ControlSwitches::default())
                            .control_switches;
                }
                _ => assert_eq!(world.cluster.insert_object(object, NAMESPACE), []),
            }
        }
        world
    }

    /// Returns the injection of a pod if only the recorded networks exist.
    pub(crate) fn inject(
        &self,
        pod: &PodReview<'_>,
        control_switches: &ControlSwitches,
    ) -> Injection {
        let nads = KnownNads::listed(&self.nads, &self.nads);
        inject::decide(
            pod,
            nads,
            control_switches,
            sriov_operator::internals::MULTUS_NAMESPACE,
        )
    }
}

/// The webhook for custom resources.
pub(crate) struct Validating(pub(crate) Arc<World>);

impl AdmissionWebhook for Validating {
    fn path(&self) -> &'static str {
        "/validating-custom-resource"
    }

    fn decide<'a>(&'a self, request: &'a AdmissionRequest<'a>) -> BoxFuture<'a, DecisionResult> {
        let decision = match CustomResource::new(request) {
            None => Decision::allow(),
            Some(Err(denial)) => Decision::deny(denial),
            Some(Ok(resource)) => {
                let subject = resource.subject();
                let cluster = (&self.0.cluster).into();
                let validation = validate::validate(&subject, cluster, &self.0.rules);
                Decision::from_validation(&subject, &validation)
            }
        };
        std::future::ready(Ok(decision)).boxed()
    }
}

/// The webhook for pods.
pub(crate) struct Injecting(pub(crate) Arc<World>);

impl AdmissionWebhook for Injecting {
    fn path(&self) -> &'static str {
        "/mutate"
    }

    fn decide<'a>(&'a self, request: &'a AdmissionRequest<'a>) -> BoxFuture<'a, DecisionResult> {
        let decision = match admission::new_pod(request) {
            None => Ok(Decision::allow()),
            Some(Err(error)) => Ok(Decision::deny(Denial::bad_request(error.to_string()))),
            Some(Ok(pod)) => {
                Decision::from_injection(self.0.inject(&pod, &self.0.control_switches))
            }
        };
        std::future::ready(decision).boxed()
    }
}
