//! The messages between a node and `skein-node repository`, each one line of JSON.
//!
//! The node sends a [`Job`]. The child sends [`Report`]s, and the node answers each question with a `RewriteReply`.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use skein_consumers::delivery::{Forge, Repository};
use skein_decisions::consumers::{DeliveryRequest, ForgeFailure, RewriteQuestion};
use skein_model::connection::Connection;
use skein_model::hash::Hash256;
use skein_model::secret::Secret;

/// The command of a coding agent, and its environment.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Coding {
    pub(super) command: Vec<String>,
    pub(super) environment: BTreeMap<String, Secret>,
}

/// The work on one repository, with only the secrets that it needs.
#[derive(Serialize, Deserialize)]
pub(super) struct Job {
    pub(super) forge: Connection,
    /// Its name in the policy.
    pub(super) repository: String,
    pub(super) engine: Option<Connection>,
    pub(super) coding: Option<Coding>,
    pub(super) task: Task,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Task {
    /// Its result is a `PreparedDelivery`.
    Prepare(Box<DeliveryRequest>),
    /// Its result is a `NewPull`.
    Revert { policy: String, merged_branch: String, branch: String },
}

#[derive(Serialize, Deserialize)]
pub(super) enum Report<T> {
    Question(RewriteQuestion),
    /// The model or the agent is about to get the open uses that have this digest.
    Trying(Hash256),
    Finished(Result<T, ForgeFailure>),
}

pub(super) fn refused(error: &anyhow::Error) -> ForgeFailure {
    ForgeFailure::Refused { why: format!("{error:#}") }
}

pub(super) fn open_forge(connection: &Connection, repository: &str) -> Result<(Forge, Repository)> {
    let (kind, connection) = connection.forge().context("the connection is not one to GitHub, GitLab or Gitea")?;
    Forge::of_connection(kind, connection, repository)
}
