//! Chooses what brings a published table closer to its cut-over or its retirement. Only the next step needs this much detail.

use skein_decisions::cutover::blocker::{Blocker, BlockerKind};
use skein_ledger::Migration;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::tasks::Comparison;
use skein_model::problem::ProblemKind;
use skein_policy::ReadinessKey as Gate;

use crate::judgement::Judgement;
use crate::stage::{is_doubted, is_in_step, is_verified};
use crate::usage::UsageEvidence;

/// The chores of a published table. Among several tables, the first comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Chore {
    /// Its probation has ended, but the imported usage shows a read of the old table after the cut-over.
    LateReaders,
    Retirement,
    /// A service refuses the credentials of its polls, so a sync would fail too.
    Credentials,
    Sync,
    /// The fleet has not finished with the repositories that it follows.
    Repositories,
    Scan,
    /// A verification has shown that code gives another result on the new table.
    SameResults,
    MovedWriters,
    MovedReaders,
    /// The imported usage shows readers of the old table, or cannot show that there are none.
    Usage,
    Verification,
    CutoverRequest,
    Probation,
}

impl Chore {
    pub(super) fn of(judged: &Judgement<'_>) -> Self {
        let Judgement { state, table, now, .. } = *judged;
        let unmoved = judged.policy.scans.unmoved(table);
        let poll_problem = table.following.as_ref().and_then(|following| following.lag.problem.as_ref()?.kind());
        match table.handover() {
            None if poll_problem == Some(ProblemKind::CredentialsRefused) => Self::Credentials,
            None if needs_sync(judged) => Self::Sync,
            None if judged.policy.repository_work(state).is_some() => Self::Repositories,
            // Also after the cut-over: a retirement ends the checks for late writes, which such a job would go on making.
            _ if unmoved.has_differences => Self::SameResults,
            _ if unmoved.has_writers => Self::MovedWriters,
            None => Self::before_cutover(judged),
            Some(handover) if now < handover.probation_until => Self::Probation,
            // A retirement may drop the entry by which such a reader finds the old table.
            Some(_) if unmoved.has_readers => Self::MovedReaders,
            Some(_) if UsageEvidence::of_migration(state, table).is_read_after_cutover() => Self::LateReaders,
            Some(_) => Self::Retirement,
        }
    }

    fn before_cutover(judged: &Judgement<'_>) -> Self {
        let Judgement { state, table, .. } = *judged;
        let scans = &judged.policy.scans;
        let scan_gates = [Gate::ConsumersScanned, Gate::WritersMoved, Gate::ReadersMoved];
        let may_fail = || {
            let kind = Blocker::of_table(state, table, None).map(|blocker| blocker.kind);
            matches!(kind, Some(BlockerKind::MissingSource | BlockerKind::Doubt))
        };
        if state.repositories(&table.policy).any(|one| one.scan.unread_files > 0) {
            Self::MovedWriters
        } else if !scans.cover(table) && scan_gates.into_iter().any(|gate| requires(judged, gate)) {
            Self::Scan
        } else if scans.unmoved(table).has_readers && requires(judged, Gate::ReadersMoved) {
            Self::MovedReaders
        } else if is_held_by_usage(judged) {
            Self::Usage
        } else if may_fail() || is_doubted(table) || requires(judged, Gate::Verified) && !is_verified(table) {
            Self::Verification
        } else {
            Self::CutoverRequest
        }
    }
}

fn is_held_by_usage(judged: &Judgement<'_>) -> bool {
    if !requires(judged, Gate::ReadersMoved) || judged.policy.cutover_rules().is_some_and(|rules| rules.rename) {
        return false;
    }
    let usage = UsageEvidence::of_migration(judged.state, judged.table);
    usage.named_readers().is_some() || usage.incomplete_import(judged.now).is_some()
}

fn needs_sync(judged: &Judgement<'_>) -> bool {
    let Judgement { state, table, .. } = *judged;
    let lag = table.following.as_ref().map(|following| &following.lag);
    let has_trouble = lag.is_some_and(|lag| lag.problem.is_some() || lag.overdue_since.is_some());
    let is_behind = lag.is_some_and(|lag| lag.behind > 0) && !state.follows(table);
    // New rules or columns keep a verification from comparing, and only a round applies them.
    let was_not_compared = table
        .verified()
        .zip(lag)
        .is_some_and(|(last, lag)| last.result == Comparison::Unknown && last.at_millis >= lag.as_of);
    // No sync ends a doubt, so the gate must not ask for one.
    let fails_gate = requires(judged, Gate::InStep) && !is_in_step(table) && !is_doubted(table);
    let has_old_rules = state.record_of(table).is_some_and(|record| predates_policy(table, record));
    has_trouble || fails_gate || is_behind || was_not_compared || has_old_rules
}

fn requires(judged: &Judgement<'_>, gate: Gate) -> bool {
    judged.policy.cutover_rules().is_none_or(|rules| rules.require.iter().flatten().any(|key| *key == gate))
}

/// Whether a change of the policy has taken effect since the table was published or last compared with its source.
pub(super) fn predates_policy(table: &Migration, record: &PolicyRecord) -> bool {
    let compared_at = table.following.as_ref().map_or(0, |following| following.lag.as_of);
    record.changed_after(table.generation) > Some(compared_at.max(table.committed_at.unwrap_or(0)))
}
