//! The names of the resources that a node has or had. A pod keeps its VFs after its policy is renamed or deleted, and the next drain
//! has to find this pod.

use crate::{api::SriovNetworkNodeStateSpec, base::names::check_resource_name};

/// Annotation of a node state: the resources that earlier specs contained, separated by commas. The latest one comes first.
pub(crate) const FORMER_RESOURCES: &str = "sriovnetwork.openshift.io/former-resources";
/// The number of former resources that a node state keeps.
const MAX_FORMER: usize = 64;

/// The resources of a node state, without their prefix. Each list is one text, which needs less memory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResourceNames {
    current: Box<str>,
    former: Box<str>,
}

impl ResourceNames {
    /// Reads the resources from a spec, and from the annotation [`FORMER_RESOURCES`].
    pub(crate) fn new(spec: &SriovNetworkNodeStateSpec, former: Option<&str>) -> Self {
        let interfaces = spec.interfaces.iter().flatten();
        let groups = interfaces.flat_map(|interface| interface.vf_groups.iter().flatten());
        let current = groups.filter_map(|group| group.resource_name.as_deref());
        Self {
            current: join(current, usize::MAX),
            former: join(split(former.unwrap_or_default()), MAX_FORMER),
        }
    }

    /// Returns the resources after the node state has got this spec.
    #[must_use]
    pub(crate) fn with_spec(&self, spec: &SriovNetworkNodeStateSpec) -> Self {
        let current = Self::new(spec, None).current;
        let former = self
            .iter()
            .filter(|name| !split(&current).any(|kept| kept == *name));
        Self {
            former: join(former, MAX_FORMER),
            current,
        }
    }

    /// Returns the value of the annotation [`FORMER_RESOURCES`], or `None` if the node state needs no annotation.
    pub(crate) fn former(&self) -> Option<&str> {
        Some(&*self.former).filter(|former| !former.is_empty())
    }

    /// Returns the current and the former resources.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &str> {
        split(&self.current).chain(split(&self.former))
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

    fn spec(names: &[&str]) -> SriovNetworkNodeStateSpec {
        let groups: Vec<_> = names
            .iter()
            .map(|name| json!({"resourceName": name}))
            .collect();
        let spec = json!({"interfaces": [{"pciAddress": "a", "vfGroups": groups}]});
        serde_json::from_value(spec).unwrap()
    }

    #[test]
    fn a_resource_is_remembered_until_a_spec_has_it_again() {
        let first = ResourceNames::default().with_spec(&spec(&["a", "b", "a", "not,valid"]));
        assert_eq!(first.former(), None);
        let renamed = first.with_spec(&spec(&["c", "b"]));
        assert_eq!(renamed.former(), Some("a"));
        assert_eq!(renamed.with_spec(&spec(&["c", "b"])), renamed);
        let deleted = renamed.with_spec(&spec(&[]));
        assert_eq!(deleted.iter().collect::<Vec<_>>(), ["c", "b", "a"]);
        assert_eq!(ResourceNames::new(&spec(&[]), deleted.former()), deleted);
        assert_eq!(deleted.with_spec(&spec(&["a"])).former(), Some("c,b"));
    }

    #[test]
    fn only_the_latest_former_resources_are_kept() {
        let mut names = ResourceNames::default();
        for number in 0..=100 {
            names = names.with_spec(&spec(&[&format!("r{number}")]));
        }
        assert_eq!(names.iter().count(), 1 + MAX_FORMER);
        assert!(names.former().unwrap().starts_with("r99,r98,"));
    }
}
