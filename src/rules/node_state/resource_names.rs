//! The names of the resources that a node has or had. A pod keeps its VFs after its policy is
//! renamed or deleted, and the next drain has to find this pod.

use crate::{
    api::SriovNetworkNodeStateSpec,
    base::{fingerprint::stable_hash_of, names::check_resource_name, text::non_empty},
    rules::model::vf_range::VfRange,
};

/// The number of former resources that a Node keeps.
const MAX_FORMER: usize = 64;

/// The resources in the spec of a node state, without their prefix.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ResourceNames {
    /// One text needs less memory than a list.
    names: Box<str>,
    /// In the order of the names.
    settings: Box<[ResourceSettings]>,
}

/// The VFs of one resource in a spec. The default stands for a resource that the spec lacks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ResourceSettings {
    pub(crate) vfs: u32,
    /// A stable hash of their settings. The names of policies and NICs are no part of it.
    pub(crate) hash: u32,
}

impl ResourceSettings {
    fn new(spec: &SriovNetworkNodeStateSpec, resource: &str) -> Self {
        let mut sum = Self::default();
        for nic in spec.interfaces.iter().flatten() {
            for group in nic.groups() {
                if group.resource_name.as_deref() != Some(resource) {
                    continue;
                }
                let vfs = VfRange::of_group(group)
                    .map_or(0, |range| (range.end() - range.start()).saturating_add(1));
                let hash = stable_hash_of(&(
                    nic.num_vfs.unwrap_or_default(),
                    non_empty(nic.e_switch_mode.as_ref()).unwrap_or("legacy"),
                    non_empty(nic.link_type.as_ref()).map(str::to_ascii_lowercase),
                    &group.vf_range,
                    group.mtu.unwrap_or_default(),
                    non_empty(group.device_type.as_ref()).unwrap_or("netdevice"),
                    group.is_rdma.unwrap_or_default(),
                    non_empty(group.vdpa_type.as_ref()),
                ));
                sum.vfs = sum.vfs.saturating_add(vfs);
                sum.hash = sum.hash.wrapping_add(hash);
            }
        }
        sum
    }
}

impl ResourceNames {
    pub(crate) fn new(spec: &SriovNetworkNodeStateSpec) -> Self {
        let groups = spec.groups();
        let names = groups.filter_map(|group| group.resource_name.as_deref());
        let names = join(names, usize::MAX);
        let settings = split(&names)
            .map(|name| ResourceSettings::new(spec, name))
            .collect();
        Self { names, settings }
    }

    pub(crate) fn settings(&self, resource: &str) -> ResourceSettings {
        self.iter()
            .zip(&self.settings)
            .find_map(|(name, settings)| (name == resource).then_some(*settings))
            .unwrap_or_default()
    }

    /// Returns the value of [`FORMER_RESOURCES`] after `next` has replaced these resources, or
    /// `None` if it stays `former`.
    pub(crate) fn retire(&self, next: &Self, former: &str) -> Option<Box<str>> {
        let is_known = |name: &str| next.with_former(former).any(|known| known == name);
        let retired: Vec<&str> = self.iter().filter(|name| !is_known(name)).collect();
        (!retired.is_empty()).then(|| join(retired.into_iter().chain(split(former)), MAX_FORMER))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &str> {
        split(&self.names)
    }

    /// Returns these resources, and those in the value of [`FORMER_RESOURCES`].
    pub(crate) fn with_former<'a>(&'a self, former: &'a str) -> impl Iterator<Item = &'a str> {
        self.iter().chain(split(former))
    }
}

fn split(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').filter(|name| !name.is_empty())
}

/// Joins the first distinct names. Omits invalid names, because the device plugin never gets them.
fn join<'a>(names: impl Iterator<Item = &'a str>, limit: usize) -> Box<str> {
    let mut distinct = Vec::new();
    for name in names.filter(|name| check_resource_name(name).is_ok()) {
        if distinct.len() < limit && !distinct.contains(&name) {
            distinct.push(name);
        }
    }
    distinct.join(",").into()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn names(names: &[&str]) -> ResourceNames {
        let groups: Vec<_> = names
            .iter()
            .map(|name| json!({"resourceName": name}))
            .collect();
        let spec = json!({"interfaces": [{"pciAddress": "a", "vfGroups": groups}]});
        ResourceNames::new(&serde_json::from_value(spec).unwrap())
    }

    #[test]
    fn a_resource_that_leaves_the_spec_is_recorded_once() {
        let first = names(&["a", "b", "a", "not,valid"]);
        let renamed = names(&["c", "b"]);
        assert_eq!(names(&[]).retire(&first, ""), None);
        assert_eq!(first.retire(&first, ""), None);
        assert_eq!(first.retire(&renamed, "").as_deref(), Some("a"));
        assert_eq!(first.retire(&renamed, "a"), None);
        assert_eq!(renamed.retire(&names(&[]), "a").as_deref(), Some("c,b,a"));
        assert_eq!(
            renamed.with_former("a").collect::<Vec<_>>(),
            ["c", "b", "a"]
        );
    }

    #[test]
    fn only_the_latest_former_resources_are_kept() {
        let mut former = Box::<str>::default();
        for number in 0..100 {
            former = names(&[&format!("r{number}")])
                .retire(&names(&[]), &former)
                .unwrap();
        }
        assert_eq!(split(&former).count(), MAX_FORMER);
        assert!(former.starts_with("r99,r98,"));
    }
}
