//! The kubeconfigs, proxies and flags of kubectl.
