//! Sockets, TLS and HTTP connections.

pub(crate) mod certificate;
mod entrance;
pub(crate) mod serve;
mod unencrypted;
