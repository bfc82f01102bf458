//! The trait for running an operator's programs.

use std::fmt::Debug;

use async_trait::async_trait;

/// One call of a program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProgramCall {
    /// Its path and arguments, from the node's configuration.
    pub command: Vec<String>,
    /// Variables that are added to its environment.
    pub variables: Vec<(&'static str, String)>,
    /// Its standard input.
    pub input: String,
}

/// Runs programs on this machine.
#[async_trait]
pub trait Programs: Debug + Send + Sync + 'static {
    /// Runs a program to its end. Dropping the call kills it.
    ///
    /// # Errors
    /// When it cannot be started, or fails. Every user of the fleet can read the error.
    async fn run(&self, call: &ProgramCall) -> anyhow::Result<()>;
}
