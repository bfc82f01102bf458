//! The replicated ledger, and everything that nodes need in order to keep it together: the traits through which a node reaches
//! its machine ([`host`], bundled as an [`env::Env`]), the nodes' credentials ([`pki`]) and the calls between nodes ([`fabric`]).
//!
//! This crate does not know what the entries of the ledger mean. It has no process-wide state, so several nodes can run in one process.

pub mod env;
pub mod fabric;
pub mod host;
pub mod ledger;
pub mod pki;
