//! The parts of a pod spec that the injector needs.

use std::{borrow::Cow, fmt};

use super::json_object::{JsonObject, MAX_POD_VALUES};
use crate::{
    base::{
        field_error::FieldError,
        json_scan::{Scanner, decode_collection, has_more_values, set_once, string},
    },
    rules::model::pod_claims::{ClaimSource, PodClaim},
};

/// The most entries of `containers` and of `initContainers`. No node can run more, and each
/// container makes the patch longer.
const MAX_CONTAINERS: usize = 1000;
/// The most requests and limits of all running containers. The injector searches them for each
/// resource.
const MAX_AMOUNTS: usize = 5000;

/// The parts of `spec`. Null means that a field is absent, as for the API server.
#[derive(Debug)]
pub(super) struct PodSpecParts<'a> {
    pub(super) has_host_network: bool,
    pub(super) node_selector: Option<JsonObject<'a>>,
    /// The names of the volumes.
    pub(super) volumes: Option<Vec<Cow<'a, str>>>,
    containers: Vec<ContainerParts<'a>>,
    init_containers: Vec<ContainerParts<'a>>,
    /// The JSON text of `resourceClaims`. It is parsed later, because few pods need it.
    claims: Option<&'a str>,
}

impl<'a> PodSpecParts<'a> {
    pub(super) fn read(text: &'a str) -> Result<Self, FieldError> {
        if has_more_values(text, MAX_POD_VALUES) {
            let detail = format!("must have at most {MAX_POD_VALUES} values");
            return Err(FieldError::forbidden("spec", detail));
        }
        let mut node_selector = None;
        let mut volumes = None;
        let mut containers = None;
        let mut init_containers = None;
        let mut claims = None;
        let mut field = "";
        let mut count = 0;
        let mut host_network = None;
        let read = Scanner::new(text).members(|key, scanner| {
            field = key;
            match key {
                "nodeSelector" => set_once(&mut node_selector, JsonObject::read(scanner)?),
                "volumes" => set_once(&mut volumes, list(scanner, name)?),
                "containers" => set_once(&mut containers, container_list(scanner, &mut count)?),
                "initContainers" => {
                    set_once(&mut init_containers, container_list(scanner, &mut count)?)
                }
                "hostNetwork" => set_once(&mut host_network, scanner.value()?),
                "resourceClaims" => set_once(&mut claims, scanner.value()?),
                _ => scanner.value().map(drop),
            }
        });
        if count > MAX_CONTAINERS {
            let detail = format!("must have at most {MAX_CONTAINERS} containers");
            return Err(FieldError::forbidden(format!("spec.{field}"), detail));
        }
        if read.is_none() {
            let dot = if field.is_empty() { "" } else { "." };
            return Err(FieldError::malformed(format!("spec{dot}{field}")));
        }
        let spec = Self {
            has_host_network: host_network == Some("true"),
            node_selector: node_selector.flatten(),
            volumes: volumes.flatten(),
            containers: containers.flatten().unwrap_or_default(),
            init_containers: init_containers.flatten().unwrap_or_default(),
            claims: claims.filter(|claims| *claims != "null"),
        };
        if spec.count_amounts() > MAX_AMOUNTS {
            let detail = format!("must have at most {MAX_AMOUNTS} requests and limits together");
            return Err(FieldError::forbidden("spec.containers", detail));
        }
        Ok(spec)
    }

    fn count_amounts(&self) -> usize {
        let resources = self.running().filter_map(|(_, it)| it.resources.as_ref());
        let amounts = resources.flat_map(|it| [&it.requests, &it.limits]);
        amounts.flatten().flat_map(JsonObject::iter).count()
    }

    /// Returns the claims and templates that the pod names.
    pub(super) fn claim_sources(&self) -> Result<Vec<ClaimSource>, FieldError> {
        let Some(claims) = self.claims else {
            return Ok(Vec::new());
        };
        let claims: Vec<PodClaim> =
            decode_collection(claims).map_err(|_| FieldError::malformed("spec.resourceClaims"))?;
        Ok(claims.iter().filter_map(PodClaim::source).collect())
    }

    /// Returns the first container of `spec.containers`.
    pub(super) fn first_container(&self) -> Option<(ContainerIndex, &ContainerParts<'a>)> {
        indexed("containers", &self.containers).next()
    }

    /// Returns the containers that run as long as the pod: `spec.containers`, and the sidecars,
    /// which are init containers with the restart policy `Always`. Other init containers release
    /// their devices before the containers start.
    pub(super) fn running(&self) -> impl Iterator<Item = (ContainerIndex, &ContainerParts<'a>)> {
        let sidecars = indexed("initContainers", &self.init_containers);
        let sidecars = sidecars.filter(|(_, container)| container.always_restarts);
        indexed("containers", &self.containers).chain(sidecars)
    }
}

fn indexed<'s, 'a>(
    list: &'static str,
    containers: &'s [ContainerParts<'a>],
) -> impl Iterator<Item = (ContainerIndex, &'s ContainerParts<'a>)> {
    let containers = containers.iter().enumerate();
    containers.map(move |(index, container)| (ContainerIndex { list, index }, container))
}

/// The position of a container in the pod.
#[derive(Debug, Clone, Copy)]
pub(super) struct ContainerIndex {
    /// `containers` or `initContainers`.
    pub(super) list: &'static str,
    pub(super) index: usize,
}

impl fmt::Display for ContainerIndex {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "spec.{}[{}]", self.list, self.index)
    }
}

#[derive(Debug)]
pub(super) struct ContainerParts<'a> {
    pub(super) name: Cow<'a, str>,
    always_restarts: bool,
    /// The JSON text of the variables. It is parsed later, because few pods need it and it can be
    /// long.
    pub(super) env: Option<&'a str>,
    pub(super) resources: Option<ResourceFields<'a>>,
    pub(super) volume_mounts: Option<Vec<Mount<'a>>>,

    pub(super) volume_devices: Option<Vec<Mount<'a>>>,
}

impl<'a> ContainerParts<'a> {
    fn read(scanner: &mut Scanner<'a>) -> Option<Self> {
        let mut name = None;
        let mut restart_policy = None;
        let mut env = None;
        let mut resources = None;
        let mut volume_mounts = None;
        let mut volume_devices = None;
        scanner.members(|key, scanner| match key {
            "name" => set_once(&mut name, string(scanner.value()?)?),
            "restartPolicy" => set_once(&mut restart_policy, scanner.value()?),
            "env" => set_once(&mut env, scanner.value()?),
            "resources" => set_once(&mut resources, ResourceFields::read(scanner)?),
            "volumeMounts" => set_once(&mut volume_mounts, list(scanner, Mount::read)?),
            "volumeDevices" => set_once(&mut volume_devices, list(scanner, Mount::read)?),
            _ => scanner.value().map(drop),
        })?;
        Some(Self {
            name: name.unwrap_or_default(),
            always_restarts: restart_policy == Some(r#""Always""#),
            env: env.filter(|env| *env != "null"),
            resources: resources.flatten(),
            volume_mounts: volume_mounts.flatten(),
            volume_devices: volume_devices.flatten(),
        })
    }

    /// Returns the names of the variables.
    pub(super) fn variables(&self) -> Result<Vec<Cow<'a, str>>, FieldError> {
        let Some(env) = self.env else {
            return Ok(Vec::new());
        };
        list(&mut Scanner::new(env), name)
            .flatten()
            .ok_or_else(|| FieldError::malformed("spec.containers[*].env"))
    }
}

/// A mount of a volume, or a block device.
#[derive(Debug)]
pub(super) struct Mount<'a> {
    pub(super) name: Cow<'a, str>,
    pub(super) path: Cow<'a, str>,
}

impl<'a> Mount<'a> {
    fn read(scanner: &mut Scanner<'a>) -> Option<Self> {
        let mut name = None;
        let mut path = None;
        scanner.members(|key, scanner| match key {
            "name" => set_once(&mut name, string(scanner.value()?)?),
            "mountPath" | "devicePath" => set_once(&mut path, string(scanner.value()?)?),
            _ => scanner.value().map(drop),
        })?;
        Some(Self {
            name: name.unwrap_or_default(),
            path: path.unwrap_or_default(),
        })
    }
}

/// The resources that a container requests.
#[derive(Debug)]
pub(super) struct ResourceFields<'a> {
    pub(super) requests: Option<JsonObject<'a>>,
    pub(super) limits: Option<JsonObject<'a>>,
}

impl<'a> ResourceFields<'a> {
    fn read(scanner: &mut Scanner<'a>) -> Option<Option<Self>> {
        if scanner.skip_null().is_some() {
            return Some(None);
        }
        let mut requests = None;
        let mut limits = None;
        scanner.members(|key, scanner| match key {
            "requests" => set_once(&mut requests, JsonObject::read(scanner)?),
            "limits" => set_once(&mut limits, JsonObject::read(scanner)?),
            _ => scanner.value().map(drop),
        })?;
        Some(Some(Self {
            requests: requests.flatten(),
            limits: limits.flatten(),
        }))
    }
}

/// Reads a list of at most [`MAX_CONTAINERS`] containers, and counts those that it has seen.
fn container_list<'a>(
    scanner: &mut Scanner<'a>,
    count: &mut usize,
) -> Option<Option<Vec<ContainerParts<'a>>>> {
    *count = 0;
    list(scanner, |scanner| {
        *count += 1;
        (*count <= MAX_CONTAINERS).then_some(())?;
        ContainerParts::read(scanner)
    })
}

/// Reads a list. Returns `Some(None)` for null.
fn list<'a, T>(
    scanner: &mut Scanner<'a>,
    mut read: impl FnMut(&mut Scanner<'a>) -> Option<T>,
) -> Option<Option<Vec<T>>> {
    if scanner.skip_null().is_some() {
        return Some(None);
    }
    let mut items = Vec::new();
    scanner.elements(|scanner| {
        items.push(read(scanner)?);
        Some(())
    })?;
    Some(Some(items))
}

/// Reads the field `name` of an object.
fn name<'a>(scanner: &mut Scanner<'a>) -> Option<Cow<'a, str>> {
    let mut name = None;
    scanner.members(|key, scanner| match key {
        "name" => set_once(&mut name, string(scanner.value()?)?),
        _ => scanner.value().map(drop),
    })?;
    Some(name.unwrap_or_default())
}
