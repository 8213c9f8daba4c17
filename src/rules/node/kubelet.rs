//! The directory of the kubelet, which no object of the API shows.

/// The default directory of k0s, as its `docs/configuration.md` says.
pub(crate) const K0S_DIRECTORY: &str = "/var/lib/k0s/kubelet";

/// Returns true for a version of the API server or the kubelet of k0s, such as `v1.34.3+k0s`.
pub(crate) fn is_k0s(version: &str) -> bool {
    version.contains("+k0s")
}
