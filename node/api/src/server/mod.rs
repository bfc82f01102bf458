//! Sockets, TLS and HTTP connections.

pub(crate) mod certificate;
mod entrance;
pub mod serve;
mod unencrypted;
