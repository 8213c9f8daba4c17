//! The requests of the soak test, and their correct outcomes in a given state of the cluster. The
//! model uses the same pure rules as the webhooks, without caches, watches and certificates.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use sriov_operator::internals::Schema;
use sriov_operator::internals::join_errors;
use sriov_operator::{
    internals::Cluster, internals::validate, internals::validate::ResourceKind,
    internals::validate::ValidationSettings, internals::validate::ValidationSubject,
};
use sriov_operator::{
    internals::inject, internals::inject::CONFIG_KEY, internals::inject::ControlSwitches,
    internals::inject::Injection, internals::inject::KnownNads,
    internals::inject::LoadedControlSwitches, internals::inject::Nad, internals::inject::Nads,
    internals::inject::PodReview,
};

use crate::history::{Fact, State};
use crate::support::NAMESPACE;
use crate::support::kinds::{NAD, POLICY, text};
use crate::support::user::{Answer, DeniedBy};
use crate::support::world;

/// The number of nodes.
pub(crate) const NODES: usize = 6;
/// The number of networks that can change.
pub(crate) const NETWORKS: usize = 12;
const RESOURCE: &str = "k8s.v1.cni.cncf.io/resourceName";
/// The label that the ConfigMap of the injector can use.
const LABEL: &str = "soak.example.com/second-network";

/// An object that the API server sends to the webhooks.
#[derive(Debug, Clone)]
pub(crate) enum TestRequest {
    /// A pod with these networks. With the label, it can get another one.
    Pod { networks: Vec<usize>, labeled: bool },
    /// A policy for all virtual functions of the larger of two NICs.
    Large(usize),
    /// A policy for virtual functions that another policy can claim.
    Overlapping(usize),
    /// A policy for a NIC that can be unsupported.
    Unsupported(usize),
    /// An invalid policy.
    Invalid(usize),
}

/// The result of a request.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Outcome {
    /// The object is allowed, with these changes.
    Allowed {
        changeable_parts: Value,
        warnings: Vec<String>,
    },
    /// The object is denied, with this message.
    Denied {
        messages: Vec<String>,
        warnings: Vec<String>,
    },
}

impl TestRequest {
    /// Returns the new object.
    pub(crate) fn object(&self) -> Value {
        let (name, spec) = match self {
            Self::Pod { networks, labeled } => {
                let names: Vec<String> = networks.iter().map(|number| network(*number)).collect();
                let mut pod = world::pod("soak", &names.join(","));
                if *labeled {
                    pod["metadata"]["labels"] = json!({ LABEL: "true" });
                }
                return pod;
            }
            Self::Large(node) => (
                "soak-large",
                json!({
                    "resourceName": "large",
                    "nodeSelector": selector(*node),
                    "numVfs": 32,
                    "nicSelector": { "pfNames": ["ens1f0"] },
                }),
            ),
            Self::Overlapping(node) => (
                "soak-overlapping",
                json!({
                    "resourceName": "overlapping",
                    "nodeSelector": selector(*node),
                    "numVfs": 16,
                    "nicSelector": { "pfNames": ["ens1f0#0-7"] },
                }),
            ),
            Self::Unsupported(node) => (
                "soak-unsupported",
                json!({
                    "resourceName": "unsupported",
                    "nodeSelector": selector(*node),
                    "numVfs": 4,
                    "nicSelector": { "pfNames": ["ens2f0"] },
                }),
            ),
            Self::Invalid(node) => (
                "soak-wrong",
                json!({
                    "resourceName": "wrong",
                    "nodeSelector": selector(*node),
                    "numVfs": 4,
                    "deviceType": "vfio-pci",
                    "isRdma": true,
                    "nicSelector": { "pfNames": ["ens2f0#3-1"] },
                }),
            ),
        };
        world::custom(POLICY, name, &spec)
    }

    /// Returns the facts that the answer depends on.
    pub(crate) fn facts(&self) -> Vec<Fact> {
        match self {
            Self::Pod { networks, .. } => {
                let mut facts: Vec<Fact> = networks.iter().copied().map(Fact::Network).collect();
                // The network that the label can add.
                facts.extend([Fact::Network(0), Fact::ControlSwitches, Fact::Injector]);
                facts.sort_unstable();
                facts.dedup();
                facts
            }
            Self::Large(node)
            | Self::Overlapping(node)
            | Self::Unsupported(node)
            | Self::Invalid(node) => vec![
                Fact::State(*node),
                Fact::Policy(*node),
                Fact::NicIds,
                Fact::Defaulting,
                Fact::Validation,
            ],
        }
    }

    /// Returns the result if no webhook is registered.
    pub(crate) fn outcome_without_webhook(&self) -> Outcome {
        let mut object = self.object();
        if !self.is_pod() {
            Schema::of(ResourceKind::NodePolicy).complete(&mut object);
        }
        Outcome::Allowed {
            changeable_parts: self.changeable_parts(&object),
            warnings: Vec::new(),
        }
    }

    /// Returns the result from the response of the API server, or an error if no webhook responded.
    pub(crate) fn observed(&self, answer: &Answer) -> Result<Outcome, String> {
        let warnings = sorted(answer.warnings.clone());
        match answer.denied_by() {
            None => Ok(Outcome::Allowed {
                changeable_parts: self.changeable_parts(&answer.body),
                warnings,
            }),
            Some(DeniedBy::Webhook) if self.is_pod() => {
                let denial = answer.message().split_once(" denied the request: ");
                Ok(Outcome::Denied {
                    messages: denial
                        .map(|(_, denial)| denial.to_owned())
                        .into_iter()
                        .collect(),
                    warnings,
                })
            }
            Some(DeniedBy::Webhook) => Ok(Outcome::Denied {
                messages: sorted(answer.causes()),
                warnings,
            }),
            Some(DeniedBy::ApiServer | DeniedBy::Failure) => {
                Err(format!("{}: {}", answer.code, answer.message()))
            }
        }
    }

    fn is_pod(&self) -> bool {
        matches!(self, Self::Pod { .. })
    }

    /// Returns the parts of the object that the webhooks can change.
    fn changeable_parts(&self, object: &Value) -> Value {
        if !self.is_pod() {
            return object["spec"].clone();
        }
        let spec = &object["spec"];
        let containers = spec["containers"].as_array().into_iter().flatten();
        let volumes = spec["volumes"].as_array().into_iter().flatten();
        let mounts = |container: &Value| -> Vec<Value> {
            let mounts = container["volumeMounts"].as_array().into_iter().flatten();
            mounts
                .map(|mount| json!([mount["name"], mount["mountPath"]]))
                .collect()
        };
        let files = |volume: &Value| -> Vec<Value> {
            let items = volume["downwardAPI"]["items"]
                .as_array()
                .into_iter()
                .flatten();
            items.map(|item| item["path"].clone()).collect()
        };
        json!({
            "annotations": object["metadata"]["annotations"],
            "nodeSelector": spec["nodeSelector"],
            "containers": containers.map(|container| json!({
                "name": container["name"],
                "env": container["env"],
                "limits": container["resources"]["limits"],
                "requests": container["resources"]["requests"],
                "mounts": mounts(container),
            })).collect::<Vec<_>>(),
            "volumes": volumes
                .map(|volume| json!([volume["name"], files(volume)]))
                .collect::<Vec<_>>(),
        })
    }
}

/// The rules and the constant parts of the cluster.
pub(crate) struct Model {
    rules: ValidationSettings,
    nodes: Cluster,
}

impl Model {
    /// Creates the model of a cluster with the nodes of [`node`].
    pub(crate) fn new() -> Self {
        let mut nodes = Cluster::default();
        for number in 0..NODES {
            nodes.insert_object(&node(number), NAMESPACE);
        }
        Self {
            rules: ValidationSettings {
                namespace: NAMESPACE.to_owned(),
                dev_mode: false,
            },
            nodes,
        }
    }

    /// Returns the correct result in a state.
    pub(crate) fn outcome(&self, request: &TestRequest, state: &State) -> Result<Outcome> {
        if !request.is_pod() {
            self.policy(request, state)
        } else if is_off(state, Fact::Injector) {
            Ok(request.outcome_without_webhook())
        } else {
            Self::pod(request, state)
        }
    }

    fn policy(&self, request: &TestRequest, state: &State) -> Result<Outcome> {
        let mut cluster = self.nodes.clone();
        for value in state.values().filter(|value| value.is_object()) {
            cluster.insert_object(value, NAMESPACE);
        }
        let mut object = request.object();
        Schema::of(ResourceKind::NodePolicy).complete(&mut object);
        let defaults = validate::default_node_policy(&subject(&object));
        if let Some(patch) = defaults.filter(|_| !is_off(state, Fact::Defaulting)) {
            let patch: json_patch::Patch = serde_json::from_slice(&patch)?;
            json_patch::patch(&mut object, &patch)?;
        }
        let outcome = if is_off(state, Fact::Validation) {
            validate::Validation::default()
        } else {
            validate::validate(&subject(&object), (&cluster).into(), &self.rules)
        };
        let warnings = sorted(outcome.warnings());
        if outcome.is_allowed() {
            let changeable_parts = request.changeable_parts(&object);
            return Ok(Outcome::Allowed {
                changeable_parts,
                warnings,
            });
        }
        let causes = outcome.causes().into_iter();
        let messages = causes.map(|cause| format!("{}: {}", cause.field, cause.message));
        Ok(Outcome::Denied {
            messages: sorted(messages.collect()),
            warnings,
        })
    }

    fn pod(request: &TestRequest, state: &State) -> Result<Outcome> {
        let mut nads = Nads::default();
        for (fact, value) in state {
            if let Fact::Network(number) = fact
                && value.is_object()
            {
                let annotations = &value["metadata"]["annotations"];
                let nad = Nad::new(&[RESOURCE.to_owned()], |key| annotations[key].as_str());
                nads.insert("default", &network(*number), nad);
            }
        }
        let text = state.get(&Fact::ControlSwitches).and_then(Value::as_str);
        let control_switches =
            LoadedControlSwitches::parse(text, &ControlSwitches::default()).control_switches;
        let mut object = request.object();
        let raw = object.to_string();
        let pod = PodReview::new("default", &raw).context("the pod is invalid")?;
        let nads = KnownNads::listed(&nads, &nads);
        Ok(
            match inject::decide(
                &pod,
                nads,
                &control_switches,
                sriov_operator::internals::MULTUS_NAMESPACE,
            ) {
                Injection::Unchanged { warnings } => Outcome::Allowed {
                    changeable_parts: request.changeable_parts(&object),
                    warnings: sorted(warnings),
                },
                Injection::Patched { patch, warnings } => {
                    let patch: json_patch::Patch = serde_json::from_slice(&patch)?;
                    json_patch::patch(&mut object, &patch)?;
                    Outcome::Allowed {
                        changeable_parts: request.changeable_parts(&object),
                        warnings: sorted(warnings),
                    }
                }
                Injection::Denied { errors, warnings } => Outcome::Denied {
                    messages: vec![join_errors(&errors, 0)],
                    warnings: sorted(warnings),
                },
                Injection::UnknownNetwork => anyhow::bail!("a network is unknown"),
                Injection::Bug(message) => {
                    anyhow::bail!("{message}")
                }
            },
        )
    }
}

/// Returns the subject for a new policy.
fn subject(object: &Value) -> ValidationSubject<'_> {
    ValidationSubject {
        namespace: NAMESPACE,
        ..ValidationSubject::new(ResourceKind::NodePolicy, object, None)
    }
}

fn is_off(state: &State, fact: Fact) -> bool {
    state.get(&fact) == Some(&json!(false))
}

/// Returns the name of a network.
pub(crate) fn network(number: usize) -> String {
    format!("net-{number}")
}

/// Returns the name of a node and its node state.
pub(crate) fn node_name(number: usize) -> String {
    format!("soak-{number}")
}

fn selector(node: usize) -> Value {
    json!({ "kubernetes.io/hostname": node_name(node) })
}

/// Creates a node.
pub(crate) fn node(number: usize) -> Value {
    let name = node_name(number);
    json!({
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": { "name": name, "labels": {
            "kubernetes.io/hostname": name,
            "kubernetes.io/os": "linux",
            "node-role.kubernetes.io/worker": "",
        } },
    })
}

/// Creates a NetworkAttachmentDefinition with this resource.
pub(crate) fn nad(number: usize, resource: &str) -> Value {
    json!({
        "apiVersion": NAD.api_version,
        "kind": NAD.name,
        "metadata": {
            "name": network(number),
            "namespace": "default",
            "annotations": { RESOURCE: format!("openshift.io/{resource}") },
        },
        "spec": { "config": "{}" },
    })
}

/// Returns the node state of a node whose first NIC supports this number of virtual functions.
pub(crate) fn node_status(functions: u32) -> Value {
    json!({ "syncStatus": "Succeeded", "interfaces": [
        { "name": "ens1f0", "pciAddress": "0000:18:00.0", "vendor": "8086", "deviceID": "158b",
          "driver": "i40e", "totalvfs": functions, "mtu": 1500, "linkType": "ETH" },
        { "name": "ens2f0", "pciAddress": "0000:3b:00.0", "vendor": "15b3", "deviceID": "1017",
          "driver": "mlx5_core", "totalvfs": 8, "mtu": 1500, "linkType": "ETH" },
    ] })
}

/// Returns the policy that can conflict with others on the node.
pub(crate) fn policy(node: usize) -> Value {
    let spec = json!({
        "resourceName": format!("held_{node}"),
        "nodeSelector": selector(node),
        "numVfs": 16,
        "nicSelector": { "pfNames": ["ens1f0#4-9"] },
    });
    world::custom(POLICY, &format!("held-{node}"), &spec)
}

/// Returns the data of the ConfigMap of the injector.
pub(crate) fn control_switches(hugepages: bool, injects: bool) -> Value {
    let mut config = json!({ "features": { "enableHugePageDownApi": hugepages } });
    if injects {
        config["user-defined-injections"] = json!({ LABEL: {
            "op": "add",
            "path": "/metadata/annotations",
            "value": { "k8s.v1.cni.cncf.io/networks": network(0) },
        } });
    }
    let data: BTreeMap<&str, String> = [(CONFIG_KEY, config.to_string())].into();
    json!(data)
}

/// Returns the text of the ConfigMap of the injector.
pub(crate) fn control_switches_text(map: &Value) -> Value {
    match text(map, &format!("/data/{CONFIG_KEY}")) {
        "" => Value::Null,
        text => text.into(),
    }
}

fn sorted(mut lines: Vec<String>) -> Vec<String> {
    lines.sort();
    lines
}
