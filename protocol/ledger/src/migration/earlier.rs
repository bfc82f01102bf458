//! The finished batches that a run can leave to the next one.

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::Run;
use skein_model::plan::BatchTotals;
use skein_model::problem::{Code, ProblemKind};

use super::Migration;

/// After so many retries that finished no batch, the kept files themselves may be the cause.
const MAX_FRUITLESS_RETRIES: u32 = 3;

/// The result of each batch of one stage, if it has one.
pub type StageResults = Vec<Option<(Hash256, BatchTotals)>>;

/// An earlier run whose finished batches the present one may keep.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlierRun {
    /// The first run whose folder may hold files of the present one.
    pub first_run: Run,
    /// The earlier run's plan.
    pub plan: Hash256,
    /// The results of its last stage. Empty once the present run has a plan.
    pub results: StageResults,
    /// Runs in a row that were planned again without finishing a batch.
    pub fruitless: u32,
    /// The results of all stages, if a service stopped the run. The next plan keeps them if it is the same plan.
    pub stages: Vec<StageResults>,
}

impl EarlierRun {
    /// The blobs of the results that the next plan may keep.
    pub fn result_blobs(&self) -> impl Iterator<Item = Hash256> {
        self.stages.iter().flatten().chain(&self.results).flatten().map(|(blob, _)| *blob)
    }
}

/// The runs that were given up without an intent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AbandonedRuns {
    /// The first of them.
    pub first_run: Run,
    /// Their last plan, which names the folders of their files even if no later run gets a plan.
    pub plan: Hash256,
}

impl Migration {
    /// The plan of its run, or else that of the last run that may have left files.
    pub(crate) fn last_plan(&self) -> Option<Hash256> {
        let earlier = self.earlier.as_ref().map(|earlier| earlier.plan);
        self.table_plan().map(|plan| plan.hash).or(earlier).or(self.abandoned.map(|runs| runs.plan))
    }

    /// The plan that names the tables and folders of its leftovers. A run that ends before it has a plan leaves those of the
    /// earlier one, unless a retry may still need them.
    #[must_use]
    pub fn plan_to_collect(&self) -> Option<Hash256> {
        if self.table_plan().is_none() && (self.is_published() || self.can_continue()) {
            return None;
        }
        self.last_plan()
    }

    /// The first run whose folder may hold its leftovers.
    #[must_use]
    pub fn first_run_to_collect(&self) -> Run {
        let continued_since = self.earlier.as_ref().map_or(self.run, |earlier| earlier.first_run);
        self.abandoned.map_or(continued_since, |runs| runs.first_run)
    }

    /// Whether its run has finished batches, and was stopped by trouble that says nothing about its data or its plan.
    /// A retry continues such a run.
    #[must_use]
    pub fn can_continue(&self) -> bool {
        let Some(problem) = self.problem.as_deref() else { return false };
        let may_try_again = self.earlier.as_ref().is_none_or(|earlier| earlier.fruitless < MAX_FRUITLESS_RETRIES);
        let is_of_service = match problem.kind() {
            Some(ProblemKind::CredentialsRefused | ProblemKind::Throttled) => true,
            Some(ProblemKind::Exhausted { last }) => last != Code::StagedFileChanged && may_try_again,
            // `skein copy` waits for an outage only for a while.
            _ => matches!(problem.code, Code::Io | Code::CatalogUnavailable | Code::DiskFull) && may_try_again,
        };
        let is_copying = !self.compares && self.task().is_none() && self.intent.is_none();
        let has_results = self.batch_counts().0 > 0
            || self.earlier.as_ref().is_some_and(|earlier| earlier.result_blobs().next().is_some());
        is_of_service && is_copying && has_results
    }
}

#[cfg(test)]
mod tests {
    use skein_model::data_plane::Class;
    use skein_model::ids::MigrationId;
    use skein_model::problem::Problem;
    use skein_wire::Format;

    use super::*;
    use crate::entry::{Entry, Request};
    use crate::scenario::Scenario;

    /// A plan of two stages, of which one batch is done.
    fn begun(format: Format) -> (Scenario, MigrationId) {
        let mut scenario = Scenario::default();
        scenario.state.raised_to = Some(format);
        let id = scenario.policy("p", &["t"], |policy| policy.attempts = 1)[0];
        scenario.plan_stages(id, vec![2, 3]);
        let started = scenario.start(id, 0);
        scenario.finish(id, started);
        (scenario, id)
    }

    fn fail_and_retry(scenario: &mut Scenario, id: MigrationId, code: Code, class: Class) {
        let (batch, attempt) = scenario.start(id, 1);
        let problem = Problem::new(code, "a batch", "it failed", "retry");
        scenario.fact(Entry::BatchFailed { fence: scenario.fence(id), batch, attempt, problem, class, retry_at: 0 });
        scenario.request(id, Request::Retry);
    }

    /// The batches that the same plan keeps after the second batch has failed.
    fn kept_after(scenario: &mut Scenario, id: MigrationId, code: Code, class: Class) -> u32 {
        fail_and_retry(scenario, id, code, class);
        scenario.plan_stages(id, vec![2, 3]);
        scenario.migration(id).batch_counts().0
    }

    #[test]
    fn only_a_fact_about_the_data_or_the_plan_discards_the_batches_of_an_early_stage() {
        for (format, code, class, kept) in [
            (Format::NEWEST, Code::Io, Class::Transient, 1),
            (Format::NEWEST, Code::WorkerDied, Class::Transient, 1),
            (Format::NEWEST, Code::DiskFull, Class::Permanent, 1),
            (Format::NEWEST, Code::StagedFileChanged, Class::Transient, 0),
            (Format::NEWEST, Code::CastFailed, Class::Permanent, 0),
            (Format(10), Code::Io, Class::Transient, 0),
        ] {
            let (mut scenario, id) = begun(format);
            assert_eq!(kept_after(&mut scenario, id, code, class), kept, "{code} in {format:?}");
        }
    }

    #[test]
    fn a_run_that_is_cancelled_before_its_plan_collects_what_the_earlier_one_left() {
        let (mut scenario, id) = begun(Format::NEWEST);
        let plan = scenario.migration(id).plan_hash();
        fail_and_retry(&mut scenario, id, Code::Io, Class::Transient);
        scenario.request(id, Request::Cancel);
        assert!(scenario.migration(id).collects());
        assert_eq!(scenario.migration(id).plan_to_collect(), plan);
    }

    #[test]
    fn fresh_starts_that_never_get_a_plan_collect_the_files_of_the_run_that_was_given_up() {
        let (mut scenario, id) = begun(Format::NEWEST);
        let plan = scenario.migration(id).plan_hash();
        fail_and_retry(&mut scenario, id, Code::CastFailed, Class::Permanent);
        scenario.request(id, Request::Cancel);
        scenario.request(id, Request::Retry);
        scenario.request(id, Request::Cancel);
        let migration = scenario.migration(id);
        assert!(migration.collects());
        assert_eq!(migration.plan_to_collect(), plan);
        assert_eq!(migration.first_run_to_collect(), Run(1));
        assert!(migration.documents().any(|document| Some(document) == plan));
    }

    #[test]
    fn a_fresh_start_collects_the_files_of_all_runs_that_were_given_up() {
        for (format, first_run) in [(Format::NEWEST, Run(1)), (Format(10), Run(4))] {
            let (mut scenario, id) = begun(format);
            scenario.request(id, Request::Pause);
            scenario.request(id, Request::Retry);
            scenario.plan_stages(id, vec![2, 3]);
            fail_and_retry(&mut scenario, id, Code::CastFailed, Class::Permanent);
            scenario.request(id, Request::Cancel);
            scenario.request(id, Request::Retry);
            scenario.commit(id);
            assert!(scenario.migration(id).collects());
            assert_eq!(scenario.migration(id).first_run_to_collect(), first_run);

            scenario.fact(Entry::Collected { fence: scenario.fence(id), files: 0, bytes: 0 });
            assert_eq!(scenario.migration(id).first_run_to_collect(), Run(4));
        }
    }

    #[test]
    fn a_retry_leaves_the_files_of_a_table_that_was_published() {
        let (mut scenario, id) = begun(Format::NEWEST);
        fail_and_retry(&mut scenario, id, Code::CastFailed, Class::Permanent);
        scenario.commit(id);
        scenario.request(id, Request::Rollback);
        scenario.fact(Entry::Withdrawn { fence: scenario.fence(id), tombstone: false, until: 0 });
        scenario.request(id, Request::Retry);
        assert_eq!(scenario.migration(id).first_run_to_collect(), Run(3));
    }

    #[test]
    fn retries_that_finish_nothing_end_in_a_fresh_start() {
        let (mut scenario, id) = begun(Format::NEWEST);
        let kept = [(); 4].map(|()| kept_after(&mut scenario, id, Code::Io, Class::Transient));
        assert_eq!(kept, [1, 1, 1, 0]);
    }
}
