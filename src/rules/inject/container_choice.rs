//! Finds the container that seems to need the VFs of a pod more than the first one.
//!
//! All containers share the interfaces of the pod. But only the container with the request gets the
//! device files and the variables of a VF, which DPDK and RDMA need.

/// The annotations with which users and service meshes name the application for kubectl.
const DEFAULT_CONTAINER: [&str; 2] = [
    "kubectl.kubernetes.io/default-container",
    "kubectl.kubernetes.io/default-logs-container",
];
/// The proxies that Istio, Linkerd, Kuma and Consul can put before the application.
const MESH_PROXIES: [&str; 5] = [
    "istio-proxy",
    "linkerd-proxy",
    "kuma-sidecar",
    "consul-dataplane",
    "envoy-sidecar",
];

/// A container or a sidecar.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RunningContainer<'a> {
    pub(crate) name: &'a str,
    pub(crate) has_hugepages: bool,
}

impl<'a> RunningContainer<'a> {
    /// `resources` are the names in its requests and limits.
    pub(crate) fn new(name: &'a str, mut resources: impl Iterator<Item = impl AsRef<str>>) -> Self {
        let has_hugepages = resources.any(|it| it.as_ref().starts_with("hugepages-"));
        Self {
            name,
            has_hugepages,
        }
    }

    fn is_proxy(&self) -> bool {
        MESH_PROXIES.contains(&self.name)
    }
}

/// Returns the container that the pod suggests instead of its first one, and the reason.
pub(crate) fn suggested_container<'a>(
    containers: &[RunningContainer<'a>],
    annotation: impl Fn(&str) -> Option<String>,
) -> Option<(&'a str, &'static str)> {
    let (first, others) = containers.split_first()?;
    // DPDK needs hugepages, so they say more than a name does.
    if first.has_hugepages {
        return None;
    }
    if let Some(other) = others.iter().find(|it| it.has_hugepages) {
        return Some((other.name, "has the hugepages"));
    }
    let default = DEFAULT_CONTAINER.into_iter().find_map(annotation);
    let mut applications = others.iter().filter(|it| !it.is_proxy());
    if let Some(other) = applications
        .clone()
        .find(|it| Some(it.name) == default.as_deref())
    {
        return Some((other.name, "is the default container"));
    }
    let application = applications.next().filter(|_| first.is_proxy())?;
    Some((application.name, "is the first one that is no mesh proxy"))
}
