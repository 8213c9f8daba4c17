//! The volume `podnetinfo`, in which a container finds its networks. The downward API volume
//! contains the labels and annotations of the pod and the hugepages of its containers. Each
//! container gets a mount of the volume, and a variable with its own name.

use std::borrow::Cow;

use serde::Serialize;

use super::{
    json_object::JsonObject,
    patch::{Patch, PodPart},
    spec::{ContainerIndex, ContainerParts, PodSpecParts},
};
use crate::base::{field_error::FieldError, names::MAX_LABEL, quantity::ParsedQuantity};

/// The name of the volume and of its mounts.
const VOLUME: &str = "podnetinfo";
const MOUNT_PATH: &str = "/etc/podnetinfo";
/// The variable with the name of the container, which is a part of the names of its hugepage files.
const CONTAINER_NAME: &str = "CONTAINER_NAME";
/// The most page sizes of a container. No node has more.
const MAX_PAGE_SIZES: usize = 16;

#[derive(Serialize)]
struct Volume<'a> {
    name: &'static str,
    #[serde(rename = "downwardAPI")]
    downward_api: DownwardApi<'a>,
}

#[derive(Serialize)]
struct DownwardApi<'a> {
    items: Vec<VolumeItem<'a>>,
}

/// A file of the volume. It shows either a field or a resource.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct VolumeItem<'a> {
    path: Cow<'static, str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    field_ref: Option<FieldRef>,
    #[serde(skip_serializing_if = "Option::is_none")]
    resource_field_ref: Option<ResourceFieldRef<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct FieldRef {
    field_path: &'static str,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ResourceFieldRef<'a> {
    container_name: &'a str,
    resource: String,
    divisor: &'static str,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct VolumeMount {
    name: &'static str,
    read_only: bool,
    mount_path: &'static str,
}

#[derive(Serialize)]
struct EnvVar<'a> {
    name: &'static str,
    value: &'a str,
}

/// The parts of the final pod that the volume shows.
#[derive(Debug, Clone, Copy)]
pub(super) struct VolumeContent {
    pub(super) labels: bool,
    pub(super) annotations: bool,
    pub(super) hugepages: bool,
}

/// Adds the volume, its mounts and the variables, if they are missing. Does not change a container
/// that has another volume at the path, because the container could not see the files.
pub(super) fn inject(
    spec: &PodSpecParts<'_>,
    shown: VolumeContent,
    patch: &mut Patch,
) -> Result<(), FieldError> {
    let mut items = Vec::new();
    for (path, field_path, is_shown) in [
        ("labels", "metadata.labels", shown.labels),
        ("annotations", "metadata.annotations", shown.annotations),
    ] {
        if is_shown {
            items.push(VolumeItem {
                path: path.into(),
                field_ref: Some(FieldRef { field_path }),
                resource_field_ref: None,
            });
        }
    }
    for (index, container) in spec.running() {
        let mount = mount_state(container);
        if mount == MountState::Taken {
            continue;
        }
        if shown.hugepages {
            let pages = hugepages(container);
            if !pages.is_empty() {
                add_name_variable(index, container, patch)?;
            }
            items.extend(pages);
        }
        if mount == MountState::Missing {
            patch.push(
                PodPart::VolumeMounts(index),
                container.volume_mounts.is_some(),
                &VolumeMount {
                    name: VOLUME,
                    read_only: true,
                    mount_path: MOUNT_PATH,
                },
            );
        }
    }
    let volumes = spec.volumes.as_deref();
    if !volumes
        .unwrap_or_default()
        .iter()
        .any(|volume| *volume == VOLUME)
    {
        let volume = Volume {
            name: VOLUME,
            downward_api: DownwardApi { items },
        };
        patch.push(PodPart::Volumes, volumes.is_some(), &volume);
    }
    Ok(())
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum MountState {
    Missing,
    Present,
    /// Another mount has the name or the path.
    Taken,
}

/// Returns whether a container has the mount. Block devices count, because their names and paths
/// must differ from those of mounts.
fn mount_state(container: &ContainerParts<'_>) -> MountState {
    let mounts = container.volume_mounts.as_deref().unwrap_or_default();
    let devices = container.volume_devices.as_deref().unwrap_or_default();
    if mounts.iter().any(|mount| mount.name == VOLUME) {
        MountState::Present
    } else if devices.iter().any(|device| device.name == VOLUME)
        || mounts
            .iter()
            .chain(devices)
            .any(|mount| is_mount_path(&mount.path))
    {
        MountState::Taken
    } else {
        MountState::Missing
    }
}

/// Returns true if a path is equivalent to [`MOUNT_PATH`], such as `//etc/./podnetinfo`. A relative
/// path starts at the root.
fn is_mount_path(path: &str) -> bool {
    // Nearly all paths fail this fast check.
    if !path.contains(VOLUME) {
        return false;
    }
    let mut parts = Vec::new();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            part => parts.push(part),
        }
    }
    parts.iter().eq(&["etc", VOLUME])
}

/// Returns the files with the hugepages of a container: its requests and limits for each page size.
/// Returns no files if the name of the container is too long, because each file would repeat the
/// name. The API server denies such a pod later.
fn hugepages<'s>(container: &'s ContainerParts<'_>) -> Vec<VolumeItem<'s>> {
    let mut items = Vec::new();
    let Some(resources) = &container.resources else {
        return items;
    };
    if container.name.len() > MAX_LABEL {
        return items;
    }
    for (field, file, amounts) in [
        ("requests", "request", &resources.requests),
        ("limits", "limit", &resources.limits),
    ] {
        let sizes = amounts
            .iter()
            .flat_map(JsonObject::iter)
            .filter_map(|(resource, amount)| {
                let size = resource.strip_prefix("hugepages-")?;
                (!size.is_empty() && !is_zero(amount)).then_some((resource, size))
            });
        for (resource, size) in sizes.take(MAX_PAGE_SIZES) {
            let container = &*container.name;
            let pages = size.replace('i', "");
            items.push(VolumeItem {
                path: format!("hugepages_{pages}_{file}_{container}").into(),
                field_ref: None,
                resource_field_ref: Some(ResourceFieldRef {
                    container_name: container,
                    resource: format!("{field}.{resource}"),
                    // The unit must divide the page size.
                    divisor: if size.ends_with("Ki") { "1Ki" } else { "1Mi" },
                }),
            });
        }
    }
    items
}

/// Returns true if the JSON text of a quantity is zero or invalid.
fn is_zero(quantity: &str) -> bool {
    ParsedQuantity::from_json(quantity).is_none_or(|quantity| quantity.billionths() == 0)
}

/// Adds the variable with the name of the container, if it is missing.
fn add_name_variable(
    index: ContainerIndex,
    container: &ContainerParts<'_>,
    patch: &mut Patch,
) -> Result<(), FieldError> {
    let variables = container.variables()?;
    if !variables.iter().any(|variable| *variable == CONTAINER_NAME) {
        let variable = EnvVar {
            name: CONTAINER_NAME,
            value: &container.name,
        };
        patch.push(PodPart::Env(index), container.env.is_some(), &variable);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equivalent_mount_paths_are_recognized() {
        for path in [
            "/etc/podnetinfo",
            "/etc/podnetinfo/",
            "//etc/./podnetinfo",
            "/etc/x/../podnetinfo",
            "etc/podnetinfo",
            "/../etc/podnetinfo",
        ] {
            assert!(is_mount_path(path), "{path}");
        }
        for path in [
            "",
            "/",
            "/etc",
            "/etc/podnetinfo/x",
            "/etc/podnetinfo2",
            "/podnetinfo",
            "/x/etc/podnetinfo",
        ] {
            assert!(!is_mount_path(path), "{path}");
        }
    }

    #[test]
    fn zero_is_recognized_in_all_notations() {
        for (quantity, expected) in [
            (r#""0""#, true),
            ("0", true),
            (r#""0Mi""#, true),
            (r#""0e3""#, true),
            (r#""2Mi""#, false),
            (r#""1Gi""#, false),
            (r#""0.5Gi""#, false),
        ] {
            assert_eq!(is_zero(quantity), expected, "{quantity}");
        }
    }
}
