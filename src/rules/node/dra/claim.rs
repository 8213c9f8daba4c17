//! The objects of `resource.k8s.io/v1`, cut down while they are decoded, because users can write
//! large ones.
//!
//! The parameters of the driver follow its `pkg/api/virtualfunction/v1alpha1/api.go`.

use std::collections::BTreeMap;

use serde::{Deserialize, de::IgnoredAny};

use super::selector::{DRIVER, DeviceSelector, SelectedDevices};

/// A `ResourceClaim`, or the claim that a template describes.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "ClaimFields")]
pub(crate) struct ResourceClaim {
    pub(super) requests: Vec<DeviceRequest>,
    pub(crate) allocation: Allocation,
}

/// A `ResourceClaimTemplate`. Its spec has the fields of a claim.
#[derive(Deserialize)]
pub(crate) struct ClaimTemplate {
    pub(crate) spec: ResourceClaim,
}

/// The devices that the scheduler has allocated to a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Allocation {
    Pending,
    /// Contains only the devices of the driver.
    Allocated(Vec<ClaimedVf>),
}

/// An allocated device of the driver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClaimedVf {
    pub(crate) node: String,
    pub(crate) pci_address: String,
    /// True if the claim only monitors the VF, so that another claim can have it too.
    pub(crate) is_admin_access: bool,
}

/// A request of a claim. The scheduler satisfies one of its options.
#[derive(Clone, Debug)]
pub(super) struct DeviceRequest {
    pub(super) options: Vec<RequestOption>,
}

#[derive(Clone, Debug)]
pub(super) struct RequestOption {
    pub(super) class: String,
    pub(super) selected: SelectedDevices,
    /// `u64::MAX` for all devices, and 0 if the claim only monitors them.
    pub(super) count: u64,
    /// True if a `VfConfig` names a network for the driver to attach.
    pub(super) has_network: bool,
}

/// A `DeviceClass`.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "ClassFields")]
pub(crate) struct DeviceClass {
    pub(crate) name: String,
    /// The resource with which containers can request devices of the class.
    pub(crate) extended_resource: Option<String>,
    pub(super) selected: SelectedDevices,
    /// True if a `VfConfig` names a network for the driver to attach.
    pub(super) has_network: bool,
}

impl ResourceClaim {
    /// Returns the allocated devices of the driver.
    pub(crate) fn vfs(&self) -> &[ClaimedVf] {
        match &self.allocation {
            Allocation::Pending => &[],
            Allocation::Allocated(vfs) => vfs,
        }
    }

    /// Returns the name of the class of each option of each request.
    pub(crate) fn classes(&self) -> impl Iterator<Item = &str> {
        self.options().map(|option| option.class.as_str())
    }

    pub(super) fn options(&self) -> impl Iterator<Item = &RequestOption> {
        self.requests.iter().flat_map(|request| &request.options)
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ClaimFields {
    spec: WithDevices<RequestedFields>,
    status: ClaimStatusFields,
}

#[derive(Default, Deserialize)]
struct WithDevices<T> {
    #[serde(default)]
    devices: T,
}

#[derive(Default, Deserialize)]
struct RequestedFields {
    requests: Option<Vec<DeviceRequestFields>>,
    config: Option<Vec<ConfigFields>>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct DeviceRequestFields {
    name: String,
    exactly: Option<OptionFields>,
    first_available: Vec<OptionFields>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct OptionFields {
    name: String,
    device_class_name: String,
    selectors: Vec<DeviceSelector>,
    allocation_mode: String,
    count: Option<u64>,
    admin_access: bool,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ConfigFields {
    /// Empty for all requests.
    requests: Vec<String>,
    opaque: Option<OpaqueFields>,
}

#[derive(Deserialize)]
struct OpaqueFields {
    driver: String,
    /// The values are skipped, because the API server accepts any JSON object, and an error would
    /// hide the claim.
    #[expect(clippy::zero_sized_map_values, reason = "the JSON is an object")]
    parameters: Option<BTreeMap<String, IgnoredAny>>,
}

#[derive(Default, Deserialize)]
struct ClaimStatusFields {
    allocation: Option<WithDevices<AllocatedFields>>,
}

#[derive(Default, Deserialize)]
struct AllocatedFields {
    results: Option<Vec<ResultFields>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ResultFields {
    driver: String,
    pool: String,
    device: String,
    admin_access: Option<bool>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ClassFields {
    metadata: ClassNameFields,
    spec: ClassSpecFields,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ClassNameFields {
    name: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct ClassSpecFields {
    selectors: Vec<DeviceSelector>,
    config: Vec<ConfigFields>,
    extended_resource_name: Option<String>,
}

impl From<ClaimFields> for ResourceClaim {
    fn from(claim: ClaimFields) -> Self {
        let RequestedFields { requests, config } = claim.spec.devices;
        let mut networks = config.unwrap_or_default();
        networks.retain(ConfigFields::has_network);
        let requests = requests.into_iter().flatten().map(|request| {
            let options = request
                .exactly
                .into_iter()
                .chain(request.first_available)
                .map(|option| option.into_option(&request.name, &networks));
            DeviceRequest {
                options: options.collect(),
            }
        });
        let allocation = claim.status.allocation.map(|allocation| {
            let vfs = allocation
                .devices
                .results
                .into_iter()
                .flatten()
                .filter(|result| result.driver == DRIVER);
            vfs.map(ClaimedVf::from).collect()
        });
        Self {
            requests: requests.collect(),
            allocation: allocation.map_or(Allocation::Pending, Allocation::Allocated),
        }
    }
}

impl OptionFields {
    fn into_option(self, request: &str, networks: &[ConfigFields]) -> RequestOption {
        let own = [request.to_owned(), format!("{request}/{}", self.name)];
        let applies = |config: &ConfigFields| {
            config.requests.is_empty() || own.iter().any(|name| config.requests.contains(name))
        };
        let count = match self.allocation_mode.as_str() {
            _ if self.admin_access => 0,
            "All" => u64::MAX,
            _ => self.count.unwrap_or(1),
        };
        RequestOption {
            class: self.device_class_name,
            selected: SelectedDevices::new(&self.selectors),
            count,
            has_network: networks.iter().any(applies),
        }
    }
}

impl ConfigFields {
    fn has_network(&self) -> bool {
        let own = self.opaque.as_ref().filter(|it| it.driver == DRIVER);
        let parameters = own.and_then(|own| own.parameters.as_ref());
        parameters.is_some_and(|parameters| parameters.contains_key("netAttachDefName"))
    }
}

impl From<ResultFields> for ClaimedVf {
    /// The device of the VF `0000:18:02.1` has the name `0000-18-02-1`.
    fn from(result: ResultFields) -> Self {
        Self {
            node: result.pool,
            pci_address: result.device.replacen('-', ":", 2).replace('-', "."),
            is_admin_access: result.admin_access == Some(true),
        }
    }
}

impl From<ClassFields> for DeviceClass {
    fn from(ClassFields { metadata, spec }: ClassFields) -> Self {
        Self {
            name: metadata.name,
            extended_resource: spec.extended_resource_name,
            selected: SelectedDevices::new(&spec.selectors),
            has_network: spec.config.iter().any(ConfigFields::has_network),
        }
    }
}
