//! Which entry the outcome of an effect becomes.

use skein_ledger::entry::{Entry, Fence, PlanSummary, Request, RulesApproval, Work};
use skein_model::data_plane::{BatchResult, Class, Failure, StagedTable};
use skein_model::defects::{self, Defect};
use skein_model::evidence::{BatchEvidence, TableEvidence};
use skein_model::hash::Hash256;
use skein_model::ids::{Attempt, BatchId};
use skein_model::plan::{BatchTotals, KeptBatch, Plan, PlanKind, Planned, source_changes};
use skein_model::problem::{Code, Problem};
use skein_model::source::SourceFiles;
use skein_model::time::backoff::Backoff;
use skein_policy::IfUnavailable;

use crate::judge;

/// Longest wait between two attempts, milliseconds.
pub const MAX_BACKOFF_MILLIS: u64 = 5 * 60 * 1000;
/// The first wait's upper bound, milliseconds; it doubles with each failure.
pub const FIRST_BACKOFF_MILLIS: u64 = 2000;
/// Bytes of source that one slot moves in a second; for estimates alone.
pub(crate) const ESTIMATED_BYTES_PER_SECOND: u64 = 40 << 20;

/// Full jitter: a uniformly random wait below `min(5 min, 2 s * 2^failures)`.
/// Source: M. Brooker, "Exponential Backoff And Jitter", AWS Architecture Blog, 2015.
#[must_use]
pub fn backoff_millis(failures: u32, random: u64) -> u64 {
    random % Backoff::from_millis(FIRST_BACKOFF_MILLIS, MAX_BACKOFF_MILLIS).millis(failures)
}

/// The ledger's part of a plan.
#[must_use]
pub fn summary(plan: &Plan, hash: Hash256) -> PlanSummary {
    let bytes = plan.source_bytes();
    let number = |n: usize| u32::try_from(n).expect("plans count in 32 bits");
    PlanSummary {
        hash,
        strategy: plan.strategy.kind.as_str().to_owned(),
        batches: plan.stages.iter().map(|stage| number(stage.batches.len())).collect(),
        rows: if let PlanKind::Compaction { .. } = plan.kind() { None } else { plan.source_rows() },
        bytes,
        seconds: estimated_seconds(plan),
        files: plan.source.files.len() as u64,
        notes: number(plan.notes.len()),
        rules: None,
        without_rounds: None,
        is_change: plan.change.is_some(),
        is_inference: plan.inference.is_some(),
        spark: plan.strategy.spark_role(),
        window: plan.source.reading.window.clone(),
        source: None,
    }
}

/// Seconds of one slot that a plan takes, roughly: every stage reads what it reads once.
#[must_use]
pub fn estimated_seconds(plan: &Plan) -> u64 {
    let read: u64 = plan.stages.iter().flat_map(|stage| &stage.batches).map(|batch| batch.bytes).sum();
    1 + read / ESTIMATED_BYTES_PER_SECOND
}

/// The same in milliseconds, for sums over many tables: a small one takes far less than a second.
#[must_use]
pub fn estimated_millis(plan: &Plan) -> u64 {
    /// Planning, validating and publishing one table.
    const FIXED_MILLIS: u64 = 200;
    let read: u64 = plan.stages.iter().flat_map(|stage| &stage.batches).map(|batch| batch.bytes).sum();
    FIXED_MILLIS + read / (ESTIMATED_BYTES_PER_SECOND / 1_000)
}

/// The entry for a finished preparation. The blob of the plan or refusal, named by `document`, is durable already.
#[must_use]
pub fn prepared(
    fence: Fence,
    (planned, document): (&Planned, Hash256),
    rules: Option<RulesApproval>,
    kept: Vec<KeptBatch>,
) -> Entry {
    match planned {
        Planned::Ready(plan) => {
            Entry::Planned { fence, plan: PlanSummary { rules: rules.map(Box::new), ..summary(plan, document) }, kept }
        }
        Planned::Refused(refusal) => {
            let problem = refusal.problems.first().cloned().unwrap_or_else(|| {
                Problem::new(Code::Internal, "planning", "it was refused without a problem", "report this defect")
            });
            Entry::Refused { fence, refusal: document, problem }
        }
    }
}

/// The two entries that replace an [outdated](Plan::outdated) plan. Every release folds them alike.
#[must_use]
pub fn outdated(fence: Fence, batch: Option<(BatchId, Attempt)>, problem: Problem) -> (Entry, Entry) {
    let reason = "the plan of release 0.1 is replaced".to_owned();
    let retry = Entry::Requested { migrations: vec![fence.migration], request: Request::Retry, reason };
    (Entry::Differs { fence, batch, problem, evidence: None }, retry)
}

/// The entry for a batch that came to its end. The blob of the result, named by `document`, is durable already.
#[must_use]
pub fn batch_ended(
    fence: Fence,
    (batch, attempt): (BatchId, Attempt),
    plan: &Plan,
    result: &BatchResult,
    document: Hash256,
) -> Entry {
    if let Some(difference) = judge::batch(plan, batch, &result.evidence) {
        let problem = judge::problem(&difference, plan);
        return Entry::Differs { fence, batch: Some((batch, attempt)), problem, evidence: Some(document) };
    }
    let mut totals = totals(result);
    if let PlanKind::Compaction { .. } = plan.kind() {
        // It reads no source. Its validation compares these rows with the index.
        totals.rows_in = totals.rows_out;
    }
    Entry::BatchDone { fence, batch, attempt, result: document, totals }
}

/// The totals that the ledger keeps of a batch.
#[must_use]
pub fn totals(result: &BatchResult) -> BatchTotals {
    // The rows of an upsert's target are not the migration's.
    let (own, none) = (result.replaced.is_none(), BatchEvidence::default());
    let evidence = if own { &result.evidence } else { &none };
    BatchTotals {
        rows_in: evidence.source.rows,
        rows_removed: evidence.removed.iter().map(|removed| removed.rows.rows).sum(),
        rows_out: if result.verified.is_some() || result.is_packed || !own {
            evidence.kept.rows
        } else {
            result.files.iter().map(|file| file.rows).sum()
        },
        bytes_out: result.files.iter().map(|file| file.bytes).sum(),
        files: u32::try_from(result.files.len()).unwrap_or(u32::MAX),
    }
}

/// The entry for a batch that failed.
#[must_use]
pub fn batch_failed(
    fence: Fence,
    (batch, attempt): (BatchId, Attempt),
    failure: &Failure,
    failures: u32,
    now: u64,
    random: u64,
) -> Entry {
    Entry::BatchFailed {
        fence,
        batch,
        attempt,
        problem: failure.problem.clone(),
        class: failure.class,
        retry_at: now + backoff_millis(failures, random),
    }
}

/// Whether a failure comes from the state of a node or of the ledger. It says nothing about the table, and uses up no attempt.
#[must_use]
pub fn is_of_the_fleet(failure: &Failure) -> bool {
    matches!(failure.code(), Code::NoSession | Code::ShuttingDown | Code::LedgerUnavailable)
        && failure.class == Class::Transient
}

/// The entry for a hand-out whose task panicked.
#[must_use]
pub fn interrupted(fence: Fence, batch: (BatchId, Attempt), failures: u32, now: u64, random: u64) -> Entry {
    let problem = Problem::new(
        Code::Interrupted,
        format!("batch {}", batch.0),
        "the part of the node that ran it ended before the batch did",
        "nothing: it is tried again; look at the node's log if it goes on",
    );
    batch_failed(fence, batch, &Failure::unknown(problem), failures, now, random)
}

/// Why the evidence of a staged table or round is not good; `None` when it is. A round that changes no row stages nothing.
#[must_use]
pub fn table_problem(plan: &Plan, table: Option<&StagedTable>, evidence: &TableEvidence) -> Option<Problem> {
    if let Some(table) = table.filter(|table| evidence.metadata_hash != table.metadata_hash) {
        let problem = Problem::new(
            Code::StagedFileChanged,
            format!("metadata file {}", table.metadata_location),
            format!("it was written with hash {}, and reads with {}", table.metadata_hash, evidence.metadata_hash),
            "find out who writes to the target's folder; then resume: another table is staged",
        );
        return Some(problem.of(&plan.source.dataset));
    }
    if defects::is(Defect::FinalCheckSkipped) {
        return None;
    }
    judge::whole(plan, evidence).map(|difference| judge::problem(&difference, plan))
}

/// The entry for a table about which the legacy engine does not say anything; `None` when the policy lets it be published all the same.
#[must_use]
pub fn unwitnessed(fence: Fence, plan: &Plan, if_unavailable: IfUnavailable, failure: &Failure) -> Option<Entry> {
    let problem = failure.problem.clone().of(&plan.source.dataset);
    (if_unavailable == IfUnavailable::Pause).then_some(Entry::Differs { fence, batch: None, problem, evidence: None })
}

/// The problem of a staged table whose source is no longer what was planned.
#[must_use]
pub fn source_changed(plan: &Plan, listed: &SourceFiles) -> Option<Problem> {
    source_changes::changes(plan, listed).filter(|_| !defects::is(Defect::SourceNotListedAgain))
}

/// The entry for other work that failed. A source that is not what was planned pauses the migration, whether that is seen by
/// its files or told by who knows of the table.
#[must_use]
pub fn work_failed(fence: Fence, work: Work, failure: &Failure, failures: u32, now: u64, random: u64) -> Entry {
    if work == Work::Validate && failure.code() == Code::SourceChanged {
        return Entry::Differs { fence, batch: None, problem: failure.problem.clone(), evidence: None };
    }
    Entry::WorkFailed {
        fence,
        work,
        problem: failure.problem.clone(),
        // What may have happened is looked at again, however often; it never ends a run.
        class: failure.class,
        retry_at: now + if failure.class == Class::Permanent { 0 } else { backoff_millis(failures, random) },
    }
}

#[cfg(test)]
mod tests {
    use skein_model::ids::{Epoch, Generation, MigrationId, PolicyName, Run};

    use super::*;

    #[test]
    fn the_wait_grows_with_the_failures_and_stays_bounded() {
        assert!(backoff_millis(0, u64::MAX) < 2000);
        assert_eq!(backoff_millis(0, 1999), 1999);
        assert!((0..200).all(|failures| backoff_millis(failures, u64::MAX - 7) < MAX_BACKOFF_MILLIS));
    }

    #[test]
    fn a_table_is_not_published_when_its_source_has_changed_since_the_plan() {
        let plan = skein_planner::samples::ready("");
        let mut listed = plan.source.files.clone();
        assert_eq!(source_changed(&plan, &listed), None);
        listed.update_at(0, |file| file.bytes += 1);
        assert_eq!(source_changed(&plan, &listed).map(|problem| problem.code), Some(Code::SourceChanged));
    }

    #[test]
    fn a_table_that_is_not_what_was_planned_pauses_its_migration_at_validation_alone() {
        let migration = MigrationId::derive(&PolicyName::from("p"), Generation(1), &"m.t".parse().unwrap());
        let fence = Fence { migration, run: Run(1), epoch: Epoch(1) };
        let failed = |work, code| {
            let failure = Failure::permanent(Problem::new(code, "it", "is", "so"));
            matches!(work_failed(fence, work, &failure, 0, 0, 0), Entry::Differs { batch: None, .. })
        };
        assert!(failed(Work::Validate, Code::SourceChanged));
        assert!(!failed(Work::Validate, Code::Io));
        assert!(!failed(Work::Prepare, Code::SourceChanged));
    }
}
