//! The witness: the legacy engine computes itself what its table holds, before the new one is published.
//!
//! In: a plan with a witness. Out: what it said, or the entry that pauses the migration. While it is asked, the work takes no slot: others
//! do not wait for an engine that does not answer. Not here: what is asked and compared (`skein_model::witness`).

use std::sync::Arc;

use skein_decisions::index::SourceTables;
use skein_decisions::judge::testimony::keep_forms;
use skein_decisions::machine::outcome;
use skein_ledger::Entry;
use skein_model::data_plane::{BatchResult, Failure, WitnessRequest};
use skein_model::evidence::BatchEvidence;
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use skein_model::round::{PartitionScope, backup_name};
use skein_model::witness::{self, Answer, Scope, Testimony, found};
use skein_policy::Witness;

use super::{WorkError, Worker, defect};

/// Migrations of one node that wait for witnesses at once: each holds its plan in memory.
const MAX_WAITING: usize = 64;

/// What became of the question.
pub(super) enum Heard {
    Answer(Answer),
    /// Nobody answered, and the policy lets the table be published all the same.
    Nothing(Problem),
    /// Nobody answered: the migration pauses.
    Paused(Box<Entry>),
}

impl Worker {
    /// Asks the legacy engine, if the plan wants it.
    pub(super) async fn ask_witness(&self, plan: &Arc<Plan>) -> Result<Option<Heard>, WorkError> {
        let Some(planned) = &plan.checks.witness else { return Ok(None) };
        let policy = self.core.present_policy(self.context.id);
        let wanted = policy.and_then(|policy| policy.spec.validate.witness.clone());
        let wanted = wanted.unwrap_or_else(|| Witness::of(planned.connection.clone()));
        let Some(_waiting) = self.core.waiting.enter(MAX_WAITING, &self.core) else {
            return Err(WorkError::Later(Problem::new(
                Code::NodeBusy,
                format!("the witness {}", planned.connection),
                format!("{MAX_WAITING} migrations of this node wait for legacy engines already"),
                "nothing: it is retried",
            )));
        };
        let mut asked = plan.clone();
        if self.context.has_swapped_names {
            Arc::make_mut(&mut asked).source.dataset = backup_name(&self.context.dataset);
        }
        let request = WitnessRequest {
            plan: asked,
            at_once: wanted.at_once,
            partitions_at_a_time: wanted.partitions_at_a_time,
            seconds: wanted.time_limit.seconds(),
        };
        let failure = match self.core.act(|plane| plane.witness(request)).await {
            Ok(answer) => return Ok(Some(Heard::Answer(answer))),
            Err(failure) => failure,
        };
        // This node's own trouble says nothing about the engine.
        if matches!(failure.code(), Code::Interrupted | Code::NoSession | Code::Internal) {
            return Err(failure.into());
        }
        Ok(Some(match outcome::unwitnessed(self.context.fence, plan, wanted.if_unavailable, &failure) {
            Some(entry) => Heard::Paused(Box::new(entry)),
            None => Heard::Nothing(failure.problem),
        }))
    }

    /// What was heard beside what the batches found.
    pub(super) fn testimony(
        &self,
        plan: &Plan,
        heard: Heard,
        batches: &[BatchEvidence],
    ) -> Result<Option<Testimony>, Failure> {
        let Some(scope) = Scope::of(plan) else { return Ok(None) };
        let mut answer = match heard {
            Heard::Answer(answer) => answer,
            Heard::Nothing(problem) => return Ok(Some(Testimony::unanswered(&scope, problem))),
            Heard::Paused(_) => return Err(defect("it is paused, and goes on")),
        };
        match found(&scope, batches) {
            Some(mut found) => {
                keep_forms(&mut answer.facts, &mut found);
                Ok(Some(Testimony::of(&scope, answer, found)))
            }
            None => Err(Failure::permanent(Problem::new(
                Code::Difference,
                "validation",
                "an earlier release ran some of the batches, and left nothing to compare with the legacy engine",
                "retry the migration",
            ))),
        }
    }

    /// Whether the legacy engine disagrees because the source has changed. It sees a followed source as it is now, so its word
    /// counts only if the partitions that it was asked about are still those of the plan.
    pub(super) async fn is_witness_outdated(
        &self,
        plan: &Plan,
        testimony: Option<&Testimony>,
    ) -> Result<bool, Failure> {
        let disagrees = testimony.and_then(witness::first_difference).is_some();
        let Some(scope) = Scope::of(plan).filter(|_| disagrees && self.context.tolerates_change) else {
            return Ok(false);
        };
        let sources = SourceTables::of_plan(plan).aside(self.context.has_swapped_names);
        let mut listings = Vec::new();
        for request in sources.requests(PartitionScope::All, None) {
            listings.push(self.core.act(|plane| plane.list_partitions(request)).await?);
        }
        let sides = [sources.unite(listings).partitions(), plan.partitions()];
        let [now, planned] = sides.map(|all| all.into_iter().filter(|(one, _)| scope.includes(one)));
        Ok(!now.eq(planned))
    }
}

/// The evidence of those batches of a verification or a comparison that have read the source. `results` are of the last stage.
pub(super) fn evidence_of_source(plan: &Plan, results: &[BatchResult]) -> Vec<BatchEvidence> {
    let of_source = plan.last_batch_kinds().zip(results).filter(|(kind, _)| !kind.is_table_side());
    of_source.map(|(_, result)| result.evidence.clone()).collect()
}
