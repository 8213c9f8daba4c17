//! Finds the network that the user names.

use anyhow::{Result, bail};
use kube::api::ObjectMeta;
use serde::Deserialize;
use serde_json::Value;

use super::failure::{FailureCause, TestFailure};
use crate::{
    api::{
        API_VERSION, SriovNetworkNodePolicy,
        condition::{ConditionsStatus, READY},
    },
    base::{
        names::check_dns_subdomain,
        object::ObjectTexts as _,
        text::{ShortList, quote},
    },
    caches::nad_collection,
    cli::{
        input::cluster::{ConnectedCluster, FactReader, Readable, operator_settings},
        output::print_warning,
        preview::api_server::taken_names,
    },
    k8s::{apply::Kind, collection::Collection},
    rules::{
        inject::Nad,
        network::{NetworkKind, NetworkRef, NetworkSettings, WantedNad},
        node::sandbox_errors,
    },
    settings::GivenSettings,
};

/// A network as the user names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NetworkName {
    pub(super) namespace: Option<String>,
    pub(super) name: String,
}

impl NetworkName {
    /// Parses `NAME` or `NAMESPACE/NAME`.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let (namespace, name) = match text.split_once('/') {
            Some((namespace, name)) => (Some(namespace), name),
            None => (None, text),
        };
        for part in namespace.into_iter().chain([name]) {
            check_dns_subdomain(part).map_err(|error| format!("{} {error}", quote(part)))?;
        }
        Ok(Self {
            namespace: namespace.map(str::to_owned),
            name: name.to_owned(),
        })
    }
}

/// The facts of a NetworkAttachmentDefinition that a test needs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct TestedNetwork {
    pub(super) namespace: String,
    pub(super) name: String,
    /// The name in the CNI configuration.
    pub(super) config_name: Option<String>,
    /// A pod needs one device of each resource.
    pub(super) resources: Vec<String>,
    /// The type of the IPAM plugin.
    pub(super) ipam: Option<String>,
    pub(super) vlan: Option<u64>,
    /// A VF keeps its carrier when its PF loses the link.
    pub(super) is_carrier_forced: bool,
    /// One warning for each network of this name that the definition does not belong to.
    pub(super) warnings: Vec<String>,
}

#[derive(Deserialize)]
struct NetworkFields {
    metadata: ObjectMeta,
    #[serde(default)]
    spec: Value,
    #[serde(default)]
    status: ConditionsStatus,
}

impl TestedNetwork {
    /// Reads the network. Without a namespace in the name, the search begins in `preferred`, and
    /// continues in all namespaces.
    pub(super) async fn find(
        cluster: &ConnectedCluster,
        wanted: &NetworkName,
        preferred: &str,
    ) -> Result<Self> {
        let object = find_nad(cluster, wanted, preferred).await?;
        let settings = operator_settings::read(cluster, &GivenSettings::default()).await?;
        let nad = Nad::new(&settings.admission.injector.resource_name_keys, |key| {
            object.annotation(key)
        });
        let settings = NetworkSettings::new(&settings, &cluster.namespace);
        let networks = read_networks(cluster, &wanted.name).await;
        let warnings = networks
            .iter()
            .filter_map(|it| it.conflict_warning(&object, &settings));
        let network = Self {
            namespace: object.namespace().to_owned(),
            name: wanted.name.clone(),
            resources: nad.resources().map(str::to_owned).collect(),
            warnings: warnings.collect(),
            ..Self::from_config(object["spec"]["config"].as_str().unwrap_or_default())
        };
        // The test can take minutes, or end without a report.
        network.warnings.iter().for_each(print_warning);
        if network.resources.is_empty() {
            bail!(
                "the network {} names no resource, so its pods get no VF. Set spec.resourceName of the network",
                network.full_name()
            );
        }
        Ok(network)
    }

    pub(super) fn from_config(config: &str) -> Self {
        let config_name = sandbox_errors::config_name(config);
        let config: Value = serde_json::from_str(config).unwrap_or_default();
        let plugin = config.pointer("/plugins/0").unwrap_or(&config);
        let ipam = plugin["ipam"]["type"].as_str();
        Self {
            config_name,
            ipam: ipam.filter(|name| !name.is_empty()).map(str::to_owned),
            vlan: plugin["vlan"].as_u64().filter(|vlan| *vlan != 0),
            // In switchdev mode, the carrier follows the representor.
            is_carrier_forced: plugin["link_state"] == "enable" || plugin["type"] == "ovs",
            ..Self::default()
        }
    }

    pub(super) fn full_name(&self) -> String {
        format!("{}/{}", self.namespace, self.name)
    }

    /// Returns true if a resource of the network has this name after its prefix.
    pub(super) fn has_resource(&self, name: &str) -> bool {
        self.resources
            .iter()
            .any(|resource| resource.rsplit('/').next() == Some(name))
    }

    /// Returns a failure if all policies of the resource bind their VFs to a driver without a
    /// network interface.
    pub(super) fn find_userspace_driver(
        &self,
        policies: &[SriovNetworkNodePolicy],
    ) -> Option<TestFailure> {
        let own = policies.iter().filter_map(|policy| {
            let spec = policy
                .spec
                .as_ref()
                .filter(|spec| self.has_resource(&spec.resource_name))?;
            let driver = match (spec.device_type.as_deref(), spec.vdpa_type.as_deref()) {
                (Some("vfio-pci"), _) => Some("vfio-pci"),
                (_, Some("vhost")) => Some("vhost-vdpa"),
                _ => None,
            };
            Some(driver.zip(policy.metadata.name.as_deref()))
        });
        let (driver, policy) = own.collect::<Option<Vec<_>>>()?.pop()?;
        Some(FailureCause::UserspaceDriver.with(
            format!(
                "the policy {policy} binds the VFs to {driver}, so a pod gets no network \
                interface that the command can test"
            ),
            USERSPACE_REMEDY,
        ))
    }
}

pub(super) const USERSPACE_REMEDY: &str = "test the network with your DPDK application or virtual \
    machine. To test the cables, verify a network whose policy has deviceType: netdevice on the \
    same NIC";

async fn find_nad(
    cluster: &ConnectedCluster,
    wanted: &NetworkName,
    preferred: &str,
) -> Result<Value> {
    let client = &cluster.client;
    let name = &wanted.name;
    let namespace = wanted.namespace.as_deref().unwrap_or(preferred);
    let nads = Collection::new(Kind::NETWORK_ATTACHMENT_DEFINITION.path(namespace));
    let nad = Readable::with_permission(&nads.right("get"), nads.get(client, name).await);
    if let Some(reason) = nad.reason().filter(|_| nad.is_unknown_kind()) {
        bail!("{reason}");
    }
    let mut reason = match nad {
        Readable::Read(Some(nad)) => return Ok(nad),
        Readable::Read(None) => format!("there is no network {name} in namespace {namespace}"),
        Readable::Unreadable(unreadable) => unreadable.to_string(),
    };
    let everywhere = nad_collection().named(name);
    if let Readable::Read(mut nads) = FactReader::new(cluster).list::<Value>(&everywhere).await {
        if wanted.namespace.is_none() && nads.len() == 1 {
            return Ok(nads.remove(0));
        }
        let namespaces = nads.iter().map(Value::namespace);
        let names: ShortList = namespaces.map(|it| format!("{it}/{name}")).collect();
        if !names.is_empty() {
            bail!("{reason}. Name one of these: {}", names.join(", "));
        }
        reason = format!("there is no network {name} in any namespace");
    }
    match explain_missing_nad(cluster, name).await {
        Some(cause) => bail!("{cause}"),
        None => bail!(
            "{reason}. To list the networks, run: kubectl get network-attachment-definitions -A"
        ),
    }
}

/// Returns the networks of the operator with this name, as far as the user may list them.
async fn read_networks(cluster: &ConnectedCluster, name: &str) -> Vec<NamedNetwork> {
    let mut found = Vec::new();
    for kind in NetworkKind::ALL {
        let all = Collection::new(format!("/apis/{API_VERSION}/{}", kind.plural()));
        let named = all.named(name);
        let networks = FactReader::new(cluster).list::<NetworkFields>(&named).await;
        for object in networks.required().unwrap_or_default() {
            let namespace = object.metadata.namespace.clone().unwrap_or_default();
            let network = NetworkRef {
                kind,
                namespace,
                name: name.to_owned(),
            };
            found.push(NamedNetwork { network, object });
        }
    }
    found
}

/// Returns why a network of the operator has no NetworkAttachmentDefinition.
async fn explain_missing_nad(cluster: &ConnectedCluster, name: &str) -> Option<String> {
    read_networks(cluster, name).await.iter().find_map(|named| {
        let mut conditions = named.object.status.conditions.iter();
        let cause = match conditions.find(|condition| condition.type_ == READY) {
            Some(ready) if ready.status == "True" => return None,
            Some(ready) => &ready.message,
            None => "the operator has not reconciled it yet",
        };
        Some(format!(
            "{} has no NetworkAttachmentDefinition: {cause}",
            named.network.label()
        ))
    })
}

/// A network of the operator with the name that the user gives.
struct NamedNetwork {
    network: NetworkRef,
    object: NetworkFields,
}

impl NamedNetwork {
    /// Returns a warning if the network needs the name of this definition, and cannot get it.
    fn conflict_warning(&self, nad: &Value, settings: &NetworkSettings) -> Option<String> {
        let NetworkFields { metadata, spec, .. } = &self.object;
        let wanted = WantedNad::new(&self.network, metadata.uid.as_deref(), spec, settings).ok();
        let wanted = wanted.filter(|wanted| wanted.namespace == nad.namespace())?;
        let conflict = taken_names::conflict_with(nad, &wanted, settings)?;
        Some(format!(
            "the command tests another definition than that of {}, because {conflict}",
            self.network.label()
        ))
    }
}
