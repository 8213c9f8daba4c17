//! The server over real sockets on loopback.

mod handshake;
mod limits;
mod shutdown;
mod support;
