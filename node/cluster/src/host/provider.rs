//! The trait for whatever starts and stops the machines of the pool.

use std::fmt::Debug;

use async_trait::async_trait;
use skein_decisions::scaling::Order;

/// How a new machine's node joins. It has no `Debug`, because the token is a secret.
#[derive(Clone, PartialEq, Eq)]
pub struct Invitation {
    /// Where a member listens for other nodes.
    pub address: String,
    /// A join token for the pool.
    pub token: String,
}

/// Starts and stops machines. A machine's name is the `fleet.machine` of its node, and is never used again.
#[async_trait]
pub trait Provider: Debug + Send + Sync + 'static {
    /// Carries out an order without waiting for machines, and lists all that are starting or running.
    ///
    /// There is an invitation whenever the order wants a machine.
    ///
    /// # Errors
    /// When the order may not have been carried out. Every user of the fleet can read the error.
    async fn reconcile(&self, order: &Order, invitation: Option<&Invitation>) -> anyhow::Result<Vec<String>>;

    /// Stops the machines that depend on this node, before it stops.
    ///
    /// # Errors
    /// When one may still run.
    async fn close(&self) -> anyhow::Result<()> {
        Ok(())
    }
}
