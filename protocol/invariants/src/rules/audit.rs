//! The audit log: every change that somebody makes is in it, linked to the one before, and nothing else is.
//!
//! In: an entry, its answer, and the records that it left. Holds: which entries are changes by somebody. Not here: how a record's
//! hash is computed (`audit`, which outsiders know as well).

use skein_ledger::State;
use skein_ledger::audit::{Head, Record, follows};
use skein_ledger::entry::{Answer, Entry};
use skein_ledger::fold::{Fold, Proposal};
use skein_ledger::tasks::Task;

use crate::{Verdict, ensure};

/// The first format whose records list their tables.
const LISTS_TABLES_FROM: u8 = 11;

/// An applied entry and the records that it left.
#[derive(Debug, Clone, Copy)]
pub struct Audited<'a> {
    /// Its index.
    pub index: u64,
    /// The entry, with its time and its actor.
    pub proposal: &'a Proposal<Entry>,
    /// What the ledger said.
    pub answer: &'a Answer,
    /// Whether it made a new generation of a policy.
    pub new_generation: bool,
    /// The state after it.
    pub state: &'a State,
    /// The newest record before it.
    pub before: Head,
    /// The records after that one.
    pub records: &'a [Record],
    /// The newest record after it.
    pub after: Head,
}

/// Every change that somebody makes leaves records with its time, actor and reason, each linked to the one before; nothing else does.
pub(crate) fn changes_are_audited(audited: &Audited<'_>) -> Verdict {
    let Audited { index, proposal, answer, new_generation, state, before, records, after } = *audited;
    let (mut head, reason) = (before, reason(&proposal.entry));
    for record in records {
        follows(head, record).map_err(|misfit| misfit.to_string())?;
        head = record.head();
        let said = (record.index, record.at_millis, record.actor.as_str(), record.reason.as_str());
        let wanted = (index, proposal.at_millis, proposal.actor.as_str(), reason);
        ensure(said == wanted, || format!("{wanted:?} is recorded as {said:?}"))?;
    }
    ensure(head == after, || format!("the log was at record {}, and is at {}", head.sequence, after.sequence))?;
    if state.format().0 >= LISTS_TABLES_FROM && *answer == Answer::Applied && !records.is_empty() {
        for table in named_tables(&proposal.entry, state) {
            let is_listed = records.iter().any(|record| record.tables.binary_search(&table).is_ok());
            ensure(is_listed, || format!("no record of the change lists {table}"))?;
        }
    }
    let due = is_change(&proposal.entry, answer, new_generation);
    ensure(due != records.is_empty(), || match due {
        true => format!("a change by {} left no record", proposal.actor),
        false => format!("{} records were left by what changed nothing, or by no person", records.len()),
    })
}

/// The source tables of the migrations that a person's entry names.
fn named_tables(entry: &Entry, state: &State) -> Vec<String> {
    let ids = match entry {
        Entry::Approved { items, .. } | Entry::Rejected { items, .. } => items.iter().map(|item| item.0).collect(),
        Entry::Requested { migrations, .. }
        | Entry::TaskRequested { migrations, .. }
        | Entry::RevertRequested { migrations, .. }
        | Entry::CutoverRequested { migrations, .. }
        | Entry::CutoverDecided { migrations, .. } => migrations.clone(),
        _ => Vec::new(),
    };
    ids.into_iter().filter_map(|id| state.migration(id)).map(|migration| migration.dataset.to_string()).collect()
}

/// Whether somebody changed something, and not a node for the sake of its work.
fn is_change(entry: &Entry, answer: &Answer, new_generation: bool) -> bool {
    let some = |named: usize| match answer {
        Answer::Partly(refused) => refused.len() < named,
        answer => *answer == Answer::Applied && named > 0,
    };
    match entry {
        Entry::PolicyApplied { .. } => new_generation,
        Entry::Approved { items, .. } | Entry::Rejected { items, .. } => some(items.len()),
        Entry::TaskRequested { task: Task::Verify { repair: false, .. }, .. } => false,
        Entry::Requested { migrations, .. }
        | Entry::TaskRequested { migrations, .. }
        | Entry::RevertRequested { migrations, .. }
        | Entry::CutoverRequested { migrations, .. }
        | Entry::CutoverDecided { migrations, .. } => some(migrations.len()),
        Entry::JoinTokenIssued { .. }
        | Entry::JoinTokenRevoked { .. }
        | Entry::MemberAdmitted { .. }
        | Entry::MemberReplaced { .. }
        | Entry::MemberRemoved { .. }
        | Entry::DrainRequested { .. }
        | Entry::AccessTokenIssued { .. }
        | Entry::AccessTokenRevoked { .. }
        | Entry::PersonSignedIn { .. }
        | Entry::PersonSignedOut { .. }
        | Entry::SignedIn { .. }
        | Entry::ProposalDismissed { .. }
        | Entry::AnomaliesMarked { .. }
        | Entry::ConsumersReported { .. }
        | Entry::UsageReported(_)
        | Entry::CodeQuestionAnswered { .. }
        | Entry::VersionDecided { .. }
        | Entry::RowsRead { .. }
        | Entry::SignedOut { .. } => *answer == Answer::Applied,
        _ => false,
    }
}

fn reason(entry: &Entry) -> &str {
    match entry {
        Entry::PolicyApplied { reason, .. }
        | Entry::PersonSignedOut { reason, .. }
        | Entry::Approved { reason, .. }
        | Entry::ProposalDismissed { reason, .. }
        | Entry::AnomaliesMarked { reason, .. }
        | Entry::CodeQuestionAnswered { reason, .. }
        | Entry::Rejected { reason, .. }
        | Entry::VersionDecided { reason, .. }
        | Entry::Requested { reason, .. }
        | Entry::TaskRequested { reason, .. }
        | Entry::RevertRequested { reason, .. }
        | Entry::CutoverRequested { reason, .. }
        | Entry::CutoverDecided { reason, .. }
        | Entry::JoinTokenIssued { reason, .. }
        | Entry::JoinTokenRevoked { reason, .. }
        | Entry::MemberRemoved { reason, .. }
        | Entry::DrainRequested { reason, .. }
        | Entry::AccessTokenIssued { reason, .. }
        | Entry::AccessTokenRevoked { reason, .. } => reason,
        _ => "",
    }
}
