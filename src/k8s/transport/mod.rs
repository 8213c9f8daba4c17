//! Reaches the API server as kubectl does: through its proxies, and with its credentials.
//!
//! kube's own client compares `NO_PROXY` with the proxy instead of the server, sends no password to
//! a SOCKS proxy, rejects X.509 v1 client certificates, loses a new OIDC refresh token, runs a
//! login plugin twice, and quotes credentials in its errors.

pub(super) mod connector;
pub(super) mod exec;
pub(super) mod identity;
pub(super) mod kubeconfig;
pub(super) mod oidc;
pub(super) mod proxy;
