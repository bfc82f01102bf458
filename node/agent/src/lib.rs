//! The agent. It proposes changes of policies: rules first, a model second, and a verifier decides what a person sees.
//!
//! It reaches tables through a [`Workbench`] and a model through an [`Endpoint`]. It records nothing and applies nothing.

mod ambiguity;
mod effect;
mod mend;
mod model;
mod suggest;
#[cfg(test)]
mod testing;
mod values;
mod verify;
mod wish;

use std::sync::Arc;

use async_trait::async_trait;
use skein_ledger::proposals::ProposalEffect;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::plan::trial::{Trial, TrialResult};
use skein_model::plan::{Plan, Planned};
use skein_model::source::SourceColumn;
use skein_policy::{Draft, Policy};
use skein_protocol::api::ProposalBody;

pub use mend::{Stuck, cure_of_cast, is_mendable, mend, mend_with, mend_with_model};
pub use model::{Endpoint, HttpAnswer, HttpRequest, Model, ModelApi, ModelSettings};
pub use suggest::suggest;
pub use verify::{MAX_TRIED_TABLES, policy_problem};
pub use wish::{Tables, fulfil, verify_wish};

/// Plans tables and tries plans on their rows, with the rights of the policy's team. It writes nothing.
#[async_trait]
pub trait Workbench: Sync {
    /// The columns of a table, and its plan under a policy. Unless `is_whole`, a few partitions stand for all.
    async fn plan(
        &self,
        policy: Arc<Policy>,
        table: &TableName,
        is_whole: bool,
    ) -> Result<(Vec<SourceColumn>, Planned), Failure>;

    /// Tries a plan.
    async fn try_plan(&self, plan: Arc<Plan>, trial: Trial) -> Result<TrialResult, Failure>;
}

/// A policy with its text, which a change is a diff of.
#[derive(Debug, Clone)]
pub struct PolicyText {
    /// The text.
    pub text: String,
    /// What it means.
    pub policy: Arc<Policy>,
}

impl PolicyText {
    /// An applied policy, written as people would write it.
    #[must_use]
    pub fn of(policy: Arc<Policy>) -> Self {
        Self { text: Draft::of(&policy).expect("a parsed policy has a JSON form").write(), policy }
    }
}

/// The agent's answer: a verified change, or what a person must do.
#[derive(Debug, Clone, Default)]
pub struct Advice {
    /// In one line. It is never a model's text.
    pub summary: String,
    /// Absent if there is no change.
    pub effect: Option<ProposalEffect>,
    /// The change and its evidence.
    pub body: ProposalBody,
    /// The tables that it was tried on.
    pub tables: Vec<TableName>,
    /// Whether a model might do better.
    pub wants_model: bool,
}
