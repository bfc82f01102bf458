//! Decides what one table needs next.

use std::cell::OnceCell;

use skein_decisions::cutover::blocker::{Blocker, BlockerKind};
use skein_ledger::entry::Request;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::tasks::{Comparison, Depth, Handover, Task};
use skein_ledger::{Migration, Phase, State};
use skein_model::problem::Code;
use skein_policy::{CutoverRules, ReadinessKey};

use crate::judgement::{OpenFixes, cutover_rules};
use crate::stage::{PolicyScans, is_in_step};
use crate::usage::UsageEvidence;

/// The needs that a table can have, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Need {
    LateCopy,
    /// It has a problem while it lacks rows, or while a cut-over waits for it.
    UrgentHelp,
    /// Its cut-over, which has this number, is open.
    Cutover(u64),
    /// The proposal with this number solves its problem and drops nothing.
    Fix(u64),
    Approval,
    Help,
    /// Skein is working on it.
    Time,
    Resume,
    /// Partitions were rolled back. Only a person knows whether their source is right again.
    Release,
    /// Its probation has ended, but the imported usage shows a read of the old table after the cut-over.
    LateReaders,
    Retirement,
    Sync,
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
    Nothing,
}

/// Judges the tables of one policy.
pub(super) struct PolicyNeeds<'a, 'f> {
    state: &'a State,
    record: &'a PolicyRecord,
    fixes: &'f OpenFixes<'a>,
    scans: PolicyScans<'a>,
    rules: OnceCell<Option<CutoverRules>>,
    now: u64,
}

impl<'a, 'f> PolicyNeeds<'a, 'f> {
    pub(super) fn new(fixes: &'f OpenFixes<'a>, record: &'a PolicyRecord, now: u64) -> Self {
        let state = fixes.state;
        Self { state, record, fixes, scans: PolicyScans::of(state, &record.policy.name), rules: OnceCell::new(), now }
    }

    pub(super) fn need_of(&self, table: &Migration) -> Need {
        let cutover = self.state.cutover_of(table).filter(|cutover| !cutover.step.is_end());
        match (table.phase, cutover) {
            (Phase::Cancelled | Phase::RolledBack | Phase::Compared, _) => Need::Nothing,
            (phase, Some(cutover)) if phase == Phase::Committed || cutover.step.is_reverting() => {
                Need::Cutover(cutover.number)
            }
            (Phase::Paused | Phase::Quarantined | Phase::Approval, Some(_)) => Need::UrgentHelp,
            (Phase::Approval, None) => Need::Approval,
            (Phase::Committed, None) if table.task().is_some() => Need::Time,
            _ if table.lacks_rows() => self.with_missing_rows(table),
            (Phase::Paused | Phase::Quarantined, None) => self.when_stopped(table),
            (Phase::Committed, None) => self.when_published(table),
            _ => Need::Time,
        }
    }

    fn with_missing_rows(&self, table: &Migration) -> Need {
        let has_other_problem = table.problem_code() != Some(Code::LateWrite);
        if has_other_problem || self.state.allows_task(table, &Task::CopyLate(Vec::new()), self.now).is_err() {
            Need::UrgentHelp
        } else {
            Need::LateCopy
        }
    }

    fn when_stopped(&self, table: &Migration) -> Need {
        match self.fixes.ready_for(table) {
            Some(proposal) => Need::Fix(proposal),
            _ if is_paused_by_request(self.state, table) => Need::Resume,
            _ => Need::Help,
        }
    }

    fn when_published(&self, table: &Migration) -> Need {
        let is_given_up =
            table.left_out().is_some() && (!table.is_handed_over() || self.state.lacks_essential_documents(table));
        match table.handover() {
            Some(Handover { retired: Some(_), .. }) => Need::Nothing,
            _ if is_given_up => Need::Nothing,
            _ if self.state.lacks_essential_documents(table) => Need::Help,
            _ if self.state.outage_of(table).is_some() => Need::Time,
            Some(_) if table.lost_partitions().is_some() => Need::Help,
            // A retirement ends the checks for late writes, which such a job would go on making.
            Some(_) if self.scans.unmoved(table).has_differences => Need::SameResults,
            Some(_) if self.scans.unmoved(table).has_writers => Need::MovedWriters,
            Some(handover) if self.now < handover.probation_until => Need::Probation,
            // A retirement may drop the entry by which such a reader finds the old table.
            Some(_) if self.scans.unmoved(table).has_readers => Need::MovedReaders,
            Some(_) if UsageEvidence::of_migration(self.state, table).is_read_after_cutover() => Need::LateReaders,
            Some(_) => Need::Retirement,
            None => self.before_cutover(table),
        }
    }

    fn before_cutover(&self, table: &Migration) -> Need {
        use ReadinessKey as Gate;
        let unmoved = self.scans.unmoved(table);
        let has_unread_files = self.state.repositories(&table.policy).any(|one| one.scan.unread_files > 0);
        let scan_gates = [Gate::ConsumersScanned, Gate::WritersMoved, Gate::ReadersMoved];
        let may_fail = || {
            let kind = Blocker::of_table(self.state, table, None).map(|blocker| blocker.kind);
            matches!(kind, Some(BlockerKind::MissingSource | BlockerKind::Doubt))
        };
        if table.following.as_ref().is_some_and(|one| one.syncs_answered < one.syncs_requested) {
            Need::Time
        } else if table.held() > 0 {
            Need::Release
        } else if self.needs_sync(table) {
            Need::Sync
        } else if unmoved.has_differences {
            Need::SameResults
        } else if unmoved.has_writers || has_unread_files {
            Need::MovedWriters
        } else if !self.scans.cover(table) && scan_gates.into_iter().any(|gate| self.requires(gate)) {
            Need::Scan
        } else if unmoved.has_readers && self.requires(Gate::ReadersMoved) {
            Need::MovedReaders
        } else if self.is_held_by_usage(table) {
            Need::Usage
        } else if may_fail() || is_doubted(table) || self.requires(Gate::Verified) && !is_verified(table) {
            Need::Verification
        } else {
            Need::CutoverRequest
        }
    }

    fn is_held_by_usage(&self, table: &Migration) -> bool {
        let rules = self.rules.get_or_init(|| cutover_rules(self.record));
        if !self.requires(ReadinessKey::ReadersMoved) || rules.as_ref().is_some_and(|rules| rules.rename) {
            return false;
        }
        let usage = UsageEvidence::of_migration(self.state, table);
        usage.named_readers().is_some() || usage.incomplete_import(self.now).is_some()
    }

    fn needs_sync(&self, table: &Migration) -> bool {
        let lag = table.following.as_ref().map(|following| &following.lag);
        let has_trouble = lag.is_some_and(|lag| lag.problem.is_some() || lag.overdue_since.is_some());
        let is_behind = lag.is_some_and(|lag| lag.behind > 0) && !self.state.follows(table);
        // New rules or columns keep a verification from comparing, and only a round applies them.
        let was_not_compared = table
            .verified()
            .zip(lag)
            .is_some_and(|(last, lag)| last.result == Comparison::Unknown && last.at_millis >= lag.as_of);
        // No sync ends a doubt, so the gate must not ask for one.
        let fails_gate = self.requires(ReadinessKey::InStep) && !is_in_step(table) && !is_doubted(table);
        has_trouble || fails_gate || is_behind || was_not_compared || predates_policy(table, self.record)
    }

    fn requires(&self, gate: ReadinessKey) -> bool {
        let rules = self.rules.get_or_init(|| cutover_rules(self.record));
        rules.as_ref().is_none_or(|rules| rules.require.iter().flatten().any(|key| *key == gate))
    }
}

/// Whether a change of the policy has taken effect since the table was published or last compared with its source.
pub(super) fn predates_policy(table: &Migration, record: &PolicyRecord) -> bool {
    let compared_at = table.following.as_ref().map_or(0, |following| following.lag.as_of);
    record.changed_after(table.generation) > Some(compared_at.max(table.committed_at.unwrap_or(0)))
}

pub(super) fn is_paused_by_request(state: &State, table: &Migration) -> bool {
    table.phase == Phase::Paused && !table.is_stuck() && state.allows(table, Request::Resume).is_ok()
}

/// The last verification, unless a round has changed the table since.
fn current_verdict(table: &Migration) -> Option<(Comparison, Depth)> {
    let following = table.following.as_deref()?;
    let last = following.verified.as_ref().filter(|last| last.rounds == following.rounds)?;
    Some((last.result, last.depth))
}

fn is_doubted(table: &Migration) -> bool {
    current_verdict(table).is_some_and(|(result, _)| result > Comparison::Behind)
}

fn is_verified(table: &Migration) -> bool {
    matches!(current_verdict(table), Some((Comparison::Equal, Depth::Full | Depth::Final)))
}
