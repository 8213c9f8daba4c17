//! The listeners: TLS, connection limits and graceful shutdown.
//!
//! [`serve`] serves any [`axum::Router`]. The certificates come from a
//! [`rustls::server::ResolvesServerCert`].
//!
//! ```text
//! listener -> connection limit -> time share -> TLS handshake -> connection (time limits) -> router
//! ```

mod accept;
mod client_auth;
mod connection;
mod connection_limit;
mod listener;
mod time_share;
pub(crate) mod tls;

pub use accept::{ListenerMetrics, ServerOptions, ServerShutdown, serve};
pub use listener::bind;

#[cfg(test)]
mod tests;
