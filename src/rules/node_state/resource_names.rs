//! The names of the resources that a node has or had. A pod keeps its VFs after its policy is
//! renamed or deleted, and the next drain has to find this pod.

pub(crate) use crate::api::annotations::FORMER_RESOURCES;
use crate::{api::SriovNetworkNodeStateSpec, base::names::check_resource_name};

/// The number of former resources that a Node keeps.
const MAX_FORMER: usize = 64;

/// The resources in the spec of a node state, without their prefix. They are one text, which needs
/// less memory than a list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResourceNames(Box<str>);

impl ResourceNames {
    pub(crate) fn new(spec: &SriovNetworkNodeStateSpec) -> Self {
        let groups = spec.groups();
        let names = groups.filter_map(|group| group.resource_name.as_deref());
        Self(join(names, usize::MAX))
    }

    /// Returns the value of [`FORMER_RESOURCES`] after `next` has replaced these resources, or
    /// `None` if it stays `former`.
    pub(crate) fn retire(&self, next: &Self, former: &str) -> Option<Box<str>> {
        let is_known = |name: &str| next.with_former(former).any(|known| known == name);
        let retired: Vec<&str> = self.iter().filter(|name| !is_known(name)).collect();
        (!retired.is_empty()).then(|| join(retired.into_iter().chain(split(former)), MAX_FORMER))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &str> {
        split(&self.0)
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
