//! Decides which resources of a pod are VFs. The prefix alone does not tell, because other device
//! plugins can use it too.

use std::collections::BTreeSet;

use super::vfio::VfioResources;
use crate::rules::model::Cluster;

/// The resources with which the pods of one node get VFs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct VfResources {
    prefix: Box<str>,
    names: BTreeSet<Box<str>>,
    vfio: Option<VfioResources>,
}

impl VfResources {
    /// `prefix` has no slash, and `names` have no prefix.
    pub(crate) fn new<'a>(prefix: &str, names: impl IntoIterator<Item = &'a str>) -> Self {
        Self {
            prefix: prefix.into(),
            names: names.into_iter().map(Box::from).collect(),
            vfio: None,
        }
    }

    /// Adds the resources of `vfio-pci`, if the node reports such a VF. Evictions do not need them.
    pub(crate) fn with_vfio(self, vfio: Option<&VfioResources>) -> Self {
        let vfio = vfio.cloned();
        Self { vfio, ..self }
    }

    pub(crate) fn has_vfio(&self) -> bool {
        self.vfio.is_some()
    }

    /// Returns true if [`Self::is_vf`] is true, and the VF can have the driver `vfio-pci`.
    pub(crate) fn is_vfio(&self, resource: &str, has_pci_nic: bool) -> bool {
        let name = resource.rsplit('/').next().unwrap_or_default();
        self.is_vf(resource, has_pci_nic) && self.vfio.as_ref().is_some_and(|it| it.contains(name))
    }

    /// Returns the `stored` resources that the node has or had, and those of the policies that
    /// select the node.
    pub(crate) fn of_node(prefix: &str, cluster: &Cluster, node: &str, stored: &[&str]) -> Self {
        let node = cluster.nodes().get(node);
        let policies = node.into_iter().flat_map(|node| cluster.policies_of(node));
        let defined = policies.map(|policy| policy.spec().resource_name.as_str());
        Self::new(prefix, defined.chain(stored.iter().copied()))
    }

    /// Returns true if a pod that requests this resource has a VF. `has_pci_nic` is true if Multus
    /// reports a PCI device for the pod.
    ///
    /// A pod with a PCI device needs only the prefix or the name, because it can be older than a
    /// change of the other one. If no name is known, the VFs come from a policy that was deleted
    /// before the operator recorded it. Then only the prefix can find their pods.
    pub(crate) fn is_vf(&self, resource: &str, has_pci_nic: bool) -> bool {
        let Some((prefix, name)) = resource.split_once('/') else {
            return false;
        };
        let has_prefix = prefix == &*self.prefix;
        let has_name = self.names.contains(name);
        if has_pci_nic {
            has_prefix || has_name
        } else {
            has_prefix && (has_name || self.names.is_empty())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_resource_is_a_vf_because_a_policy_defines_it() {
        let resources = VfResources::new("example.com", ["fast"]);
        for (resource, plain, with_pci_nic) in [
            ("example.com/fast", true, true),
            ("example.com/gpu", false, true),
            ("example.com/faster", false, true),
            ("other.com/fast", false, true),
            ("other.com/gpu", false, false),
            ("fast", false, false),
        ] {
            let found = [false, true].map(|has_pci_nic| resources.is_vf(resource, has_pci_nic));
            assert_eq!(found, [plain, with_pci_nic], "{resource}");
        }
    }

    #[test]
    fn without_a_known_resource_the_prefix_decides() {
        let resources = VfResources::new("example.com", []);
        assert!(resources.is_vf("example.com/fast", false));
        assert!(!resources.is_vf("other.com/fast", false));
    }
}
