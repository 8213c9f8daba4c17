//! Reaches the API server as kubectl does: through its proxies, and with its credentials.
//!
//! kube's own client compares `NO_PROXY` with the proxy instead of the server, sends no password to a SOCKS proxy, rejects X.509 v1
//! client certificates, and loses a new OIDC refresh token.

pub(super) mod connector;
pub(super) mod identity;
pub(super) mod oidc;
pub(super) mod proxy;
