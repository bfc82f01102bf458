//! The means of a delivery, which a node and the command line each provide in their own way.

use std::path::Path;

use anyhow::Result;
use skein_model::hash::Hash256;

use super::agent::AgentCommand;
use super::commit::CommitSettings;
use super::forge::{Forge, Repository};
use crate::model::Ask;
use crate::verify::Verifier;

/// A repository, and the tools for work on it.
pub struct Workshop<'a> {
    /// The forge that has the repository.
    pub forge: &'a Forge,
    /// The repository.
    pub repository: &'a Repository,
    /// The branch and the form of the commit.
    pub commit: CommitSettings,
    /// An empty folder, which the caller removes.
    pub folder: &'a Path,
    /// The model for statements that no rule can rewrite.
    pub model: Option<Ask<'a>>,
    /// The coding agent for the uses that the model leaves.
    pub agent: Option<AgentCommand>,
    /// Is told the digest of the open uses before the model or the agent gets them.
    pub note_try: &'a dyn Fn(Hash256) -> Result<()>,
    /// The engine. The text of its errors is always withheld, because it may quote values.
    pub verifier: Option<&'a Verifier<'a>>,
}
