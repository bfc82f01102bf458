//! Which entries leave a record in the audit log: those by which somebody changes something, once they took effect.
//!
//! What a node does to carry out a migration is in the migration's history; the use of a token is no change, nor is a saved view, which is a
//! bookmark.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_wire::Format;

use super::Stamp;
use crate::access::SessionKind;
use crate::audit::MOST;
use crate::audit::{Action, NAMED, Record, abridged};
use crate::cutover::CutoverDecision;
use crate::entry::{Answer, Entry, Request};
use crate::fold::Proposal;
use crate::migration::Migration;
use crate::state::State;
use crate::tasks::Task;

/// What a record says of a change, beside who made it and when.
struct Change {
    action: Action,
    subject: String,
    policy: Option<PolicyName>,
    migrations: usize,
    tables: BTreeSet<String>,
}

impl Change {
    fn of(action: Action, subject: impl Into<String>) -> Self {
        Self { action, subject: subject.into(), policy: None, migrations: 0, tables: BTreeSet::new() }
    }

    fn in_policy(action: Action, policy: &PolicyName, subject: String) -> Self {
        Self { policy: Some(policy.clone()), ..Self::of(action, subject) }
    }

    fn with_tables<'a>(mut self, migrations: impl IntoIterator<Item = &'a Migration>) -> Self {
        for migration in migrations {
            self.tables.extend(migration.datasets().chain([&migration.target]).map(ToString::to_string));
        }
        self
    }
}

/// Whether an entry asks again for what was done under the same key: it gets the first answer, and changes nothing.
pub(super) fn is_repeated(state: &State, entry: &Entry) -> bool {
    matches!(entry, Entry::PolicyApplied { key: Some(key), .. } if state.request(&key.key).is_some())
}

/// Refuses changes that could not be recorded within the bounds of the state. What mends a fleet and what takes rights away is never refused.
pub(super) fn has_room(state: &State, entry: &Entry) -> Result<(), Problem> {
    let waits = matches!(
        entry,
        Entry::PolicyApplied { .. }
            | Entry::Approved { .. }
            | Entry::Rejected { .. }
            | Entry::VersionDecided { .. }
            | Entry::RowsRead { .. }
            | Entry::Requested { .. }
            | Entry::TaskRequested { .. }
            | Entry::RevertRequested { .. }
            | Entry::CutoverRequested { .. }
            | Entry::ProposalDismissed { .. }
            | Entry::AnomaliesMarked { .. }
            | Entry::ConsumersReported { .. }
            | Entry::UsageReported(_)
            | Entry::CodeQuestionAnswered { .. }
            | Entry::AccessTokenIssued { .. }
            | Entry::SignedIn { .. }
            | Entry::PersonSignedIn { .. }
    );
    if !waits || state.audit.recent().len() < MOST {
        return Ok(());
    }
    let why = format!("{MOST} records of the audit log wait to be written into documents, and none is dropped");
    let next = "look at the leader's log: it says why documents cannot be stored";
    Err(Problem::new(Code::LedgerUnavailable, "the change", why, next))
}

/// Leaves the records of an entry that was applied.
pub(super) fn leave(state: &mut State, stamp: Stamp<'_>, proposal: &Proposal<Entry>, answer: &Answer) {
    if matches!(answer, Answer::Refused(_) | Answer::Unchanged) {
        return;
    }
    let (mut changes, reason) = changes(state, stamp, &proposal.entry, answer);
    if let Entry::PolicyApplied { policy, .. } = &proposal.entry {
        changes.extend(for_other_teams(state, policy));
    }
    if changes.is_empty() {
        return;
    }
    let entry = stamp.format.digest(proposal).expect("a proposal was encoded before it came into the log");
    let is_complete = stamp.format >= Format::COMPLETE_RECORD;
    let (partitions, round) = match &proposal.entry {
        Entry::TaskRequested { task: Task::Restore(restore), .. } if is_complete => {
            (&restore.partitions[..], restore.round)
        }
        Entry::TaskRequested { task: Task::CopyLate(partitions), .. } if is_complete => (&partitions[..], None),
        _ => (&[][..], None),
    };
    for Change { action, mut subject, policy, migrations, tables } in changes {
        if let Some(round) = round {
            subject += &format!(", round {round}");
        }
        if !partitions.is_empty() {
            subject += &format!(" ({})", abridged(partitions.iter()));
        }
        if matches!(proposal.entry, Entry::Approved { .. } | Entry::Rejected { .. })
            && let Some(record) = policy.as_ref().and_then(|name| state.policies.get(name))
            && super::versions::is_decided_by(record, stamp)
        {
            subject += &format!(", with generation {}", record.generation);
        }
        state.audit.append(Record {
            sequence: 0,
            index: stamp.index,
            at_millis: stamp.at_millis,
            actor: stamp.actor.to_owned(),
            action,
            subject,
            policy,
            migrations: u32::try_from(migrations).unwrap_or(u32::MAX),
            tables: if is_complete { tables.into_iter().collect() } else { Vec::new() },
            partitions: partitions.to_vec(),
            reason: reason.to_owned(),
            entry,
            previous: Hash256::default(),
            hash: Hash256::default(),
        });
    }
}

/// What an entry that took effect changed, and why.
fn changes<'a>(state: &State, stamp: Stamp<'_>, entry: &'a Entry, answer: &Answer) -> (Vec<Change>, &'a str) {
    let of_all = |action, ids: &[MigrationId]| of_migrations(state, action, ids.iter().copied(), answer);
    let (change, reason) = match entry {
        Entry::PolicyApplied { policy, reason, .. } => (of_policy(state, stamp, &policy.name, answer), reason.as_str()),
        Entry::Approved { items, reason, .. } => {
            return (of_migrations(state, Action::PlansApproved, items.iter().map(|item| item.0), answer), reason);
        }
        Entry::Rejected { items, reason, .. } => {
            return (of_migrations(state, Action::PlansRejected, items.iter().map(|item| item.0), answer), reason);
        }
        Entry::VersionDecided { policy, generation, approve, reason } => {
            let action = if *approve { Action::PlansApproved } else { Action::PlansRejected };
            let subject = format!("policy {policy}, generation {generation}");
            (of_version(state, stamp, action, policy, subject), reason.as_str())
        }
        Entry::RowsRead { policy, subject } => {
            (Change { policy: policy.clone(), ..Change::of(Action::RowsRead, subject) }, "")
        }
        Entry::Requested { migrations, request, reason } => {
            return (of_all(asked(*request), migrations), reason);
        }
        Entry::TaskRequested { migrations, task, reason } => {
            let action = match task {
                Task::Verify { repair: false, .. } => return (Vec::new(), ""),
                Task::Restore(_) => Action::PartlyRolledBack,
                Task::Revert => Action::Reverted,
                Task::Detach => Action::Detached,
                Task::CopyLate(_) => Action::LateCopyRequested,
                Task::Unfollow => Action::Unfollowed,
                Task::Follow => Action::Resumed,
                Task::Retire => Action::Retired,
                _ => Action::RepairRequested,
            };
            return (of_all(action, migrations), reason);
        }
        Entry::RevertRequested { migrations, reason, .. } => return (of_all(Action::Reverted, migrations), reason),
        Entry::CutoverRequested { migrations, reason, .. } => {
            return (of_all(Action::CutoverRequested, migrations), reason);
        }
        Entry::CutoverDecided { migrations, decision, reason, .. } => {
            let action = match decision {
                CutoverDecision::Approve => Action::CutoverApproved,
                CutoverDecision::Confirm => Action::CutoverConfirmed,
                CutoverDecision::Abort => Action::CutoverAborted,
            };
            return (of_all(action, migrations), reason);
        }
        Entry::JoinTokenIssued { token, expires_at, reason, pool } => {
            let bounds = pool
                .as_ref()
                .map(|pool| format!(", for a pool of {} from {}", pool.nodes, pool.networks.join(" ")))
                .unwrap_or_default();
            let subject = format!("join token {}, until {}{bounds}", token.short(), shown::time(*expires_at));
            (Change::of(Action::JoinTokenIssued, subject), reason.as_str())
        }
        Entry::JoinTokenRevoked { token, reason } => {
            (Change::of(Action::JoinTokenRevoked, format!("join token {}", token.short())), reason.as_str())
        }
        Entry::AccessTokenIssued { name, rights, expires_at, reason, .. } => {
            let end = expires_at.map(|end| format!(", until {}", shown::time(end))).unwrap_or_default();
            (Change::of(Action::TokenIssued, format!("token {name} ({rights}){end}")), reason.as_str())
        }
        Entry::AccessTokenRevoked { token, reason } => {
            let name = state.access.tokens.get(token).map(|known| known.name.clone()).unwrap_or_default();
            (Change::of(Action::TokenRevoked, format!("token {name}")), reason.as_str())
        }
        Entry::MemberAdmitted { node, token, address } => {
            let by = state.join_tokens.get(token).map(|known| known.issued_by.clone()).unwrap_or_default();
            let subject = format!("node {node} at {address}, with join token {} of {by}", token.short());
            (Change::of(Action::NodeAdmitted, subject), "")
        }
        Entry::MemberReplaced { old, new, address } => {
            let subject = format!("node {new} at {address}, in place of node {old}, whose ledger was lost");
            (Change::of(Action::NodeAdmitted, subject), "")
        }
        Entry::DrainRequested { node, drain, reason } => {
            let action = if *drain { Action::NodeDrained } else { Action::NodeRestored };
            (Change::of(action, format!("node {node}")), reason.as_str())
        }
        Entry::MemberRemoved { node, reason } => {
            (Change::of(Action::NodeRemoved, format!("node {node}")), reason.as_str())
        }
        Entry::SignedIn { rights, expires_at, .. } => {
            let subject = format!("console ({rights}), until {}", shown::time(*expires_at));
            (Change::of(Action::SignedIn, subject), "")
        }
        Entry::SignedOut { .. } => (Change::of(Action::SignedOut, "console"), ""),
        Entry::PersonSignedIn { person, .. } => {
            let place = if person.kind == SessionKind::Console { "console" } else { "command line" };
            let (groups, end) = (person.groups.join(", "), shown::time(person.expires_at));
            (Change::of(Action::SignedIn, format!("{place} (groups {groups}), until {end}")), "")
        }
        Entry::PersonSignedOut { name, reason, .. } => (Change::of(Action::SignedOut, name), reason.as_str()),
        Entry::ProposalDismissed { proposal, reason } => {
            let mut change = Change::of(Action::ProposalDismissed, format!("proposal {proposal}"));
            if let Some(record) = state.proposals.get(proposal) {
                change.policy = Some(record.made.policy.clone());
                change.tables.extend(record.made.tables.iter().map(ToString::to_string));
            }
            (change, reason.as_str())
        }
        Entry::AnomaliesMarked { migration, patterns, expected, reason } => {
            let action = if *expected { Action::AnomalyExpected } else { Action::AnomalyUnexpected };
            let causes: Vec<String> = patterns.iter().take(NAMED).map(crate::cause::anomaly::cause).collect();
            let mut changes = of_all(action, &[*migration]);
            changes.iter_mut().for_each(|change| change.subject += &format!(": {}", causes.join("; ")));
            return (changes, reason);
        }
        Entry::UsageReported(report) => {
            let found = match &report.import {
                Some(import) => format!("{} tables, file {}", import.matched, import.file.short()),
                None => "forgotten".to_owned(),
            };
            let subject = format!("usage {} of {}: {found}", report.name, report.connection);
            (Change::of(Action::ConsumersReported, subject), "")
        }
        Entry::ConsumersReported { policy, report } => {
            let subject = match &report.scan {
                Some(scan) => format!("{}: {} uses", report.repository, scan.consumers.len()),
                None if report.results.is_empty() => format!("{}: forgotten", report.repository),
                None => format!("the results of {} statements", report.results.len()),
            };
            (Change::in_policy(Action::ConsumersReported, policy, subject), "")
        }
        Entry::CodeQuestionAnswered { policy, repository, question, reason, .. } => {
            let answer = state.followed(policy, repository).and_then(|record| record.answers.get(question));
            let subject = format!("{repository}: {}", answer.map_or(question, |answer| &answer.line));
            (Change::in_policy(Action::QuestionAnswered, policy, subject), reason.as_str())
        }
        Entry::NodeNamed { .. }
        | Entry::RepositoryFollowed { .. }
        | Entry::CutoverPostponed { .. }
        | Entry::Declared(..)
        | Entry::FaultsFound(..)
        | Entry::Exported { .. }
        | Entry::ProposalMade { .. }
        | Entry::MessagesQueued { .. }
        | Entry::MessageSent { .. }
        | Entry::MessageRefused { .. }
        | Entry::WarningsLogged(..)
        | Entry::Assessed { .. }
        | Entry::DocumentsChecked(_)
        | Entry::SessionOpened { .. }
        | Entry::SessionClosed { .. }
        | Entry::SessionsExpired { .. }
        | Entry::Transferred { .. }
        | Entry::AlertDelivered { .. }
        | Entry::AccessTokensUsed(_)
        | Entry::AuditSealed { .. }
        | Entry::Scaled(_)
        | Entry::RoundOpened { .. }
        | Entry::TaskEnded { .. }
        | Entry::WrittenLate { .. }
        | Entry::LateFilesListed { .. }
        | Entry::CutoverAdvanced { .. }
        | Entry::RoundClosed { .. }
        | Entry::SyncRequested { .. }
        | Entry::LagChanged { .. }
        | Entry::IndexStored(..)
        | Entry::SourcesFound(_)
        | Entry::MasksInherited(_)
        | Entry::Outage(..)
        | Entry::Replanned { .. }
        | Entry::Postponed { .. }
        | Entry::ChecksPlanned(..)
        | Entry::ApprovalAsked(..)
        | Entry::TablesFound { .. }
        | Entry::ViewSaved { .. }
        | Entry::ViewDeleted { .. }
        | Entry::PreparationStarted(_)
        | Entry::Planned { .. }
        | Entry::Refused { .. }
        | Entry::BatchStarted { .. }
        | Entry::BatchReturned { .. }
        | Entry::BatchDone { .. }
        | Entry::BatchFailed { .. }
        | Entry::WorkFailed { .. }
        | Entry::Differs { .. }
        | Entry::Compared { .. }
        | Entry::PublishIntent { .. }
        | Entry::Committed { .. }
        | Entry::TombstoneStaged { .. }
        | Entry::Withdrawn { .. }
        | Entry::WithdrawRefused { .. }
        | Entry::TombstoneReleased { .. }
        | Entry::Collected { .. } => return (Vec::new(), ""),
    };
    (vec![change], reason)
}

fn asked(request: Request) -> Action {
    match request {
        Request::Pause => Action::Paused,
        Request::Resume => Action::Resumed,
        Request::Cancel => Action::Cancelled,
        Request::Retry => Action::Retried,
        Request::Rollback => Action::RolledBack,
    }
}

fn of_policy(state: &State, stamp: Stamp<'_>, name: &PolicyName, answer: &Answer) -> Change {
    let mut subject = format!("policy {name}");
    let mut migrations = 0;
    if let Answer::PolicyApplied { generation, created, superseded, kept } = answer {
        subject += &format!(", generation {generation}: {} new", created.len());
        for (count, what) in [(superseded.len(), "superseded"), (kept.len(), "kept")] {
            if count > 0 {
                subject += &format!(", {count} {what}");
            }
        }
        migrations = created.len() + superseded.len() + kept.len();
    }
    if let Some(record) = state.policies.get(name).filter(|record| record.pending().is_some()) {
        let keys: Vec<String> = record.pending_changes().into_iter().map(|change| change.path).collect();
        subject += &format!("; awaits approval of {}", shown::shortened(&keys.join(", "), 400));
    }
    Change { migrations, ..of_version(state, stamp, Action::PolicyApplied, name, subject) }
}

/// A version concerns the policy's tables, those whose migrations it has just ended, and those that it only proposes.
fn of_version(state: &State, stamp: Stamp<'_>, action: Action, name: &PolicyName, subject: String) -> Change {
    let is_concerned = |one: &&Migration| !state.is_superseded(one) || one.changed_at == stamp.at_millis;
    let mut change =
        Change::in_policy(action, name, subject).with_tables(state.migrations_of_policy(name).filter(is_concerned));
    if let Some(proposed) = state.policies.get(name).and_then(|record| record.proposed.as_ref()) {
        change.tables.extend(proposed.policy.datasets.iter().map(|(dataset, _)| dataset.to_string()));
    }
    change
}

/// A team sees only the records of its own policies, so it gets one of its own when another team's policy targets its tables.
fn for_other_teams(state: &State, applied: &crate::entry::AppliedPolicy) -> Vec<Change> {
    let mut changes = Vec::new();
    for (policy, tables) in state.foreign_targets(applied) {
        let subject = format!("policy {} of {} targets {}", applied.name, applied.owner, abridged(tables.iter()));
        let tables = tables.iter().map(ToString::to_string).collect();
        changes.push(Change { tables, ..Change::in_policy(Action::PolicyApplied, policy, subject) });
    }
    changes
}

/// One change for each policy whose migrations were concerned, without those for which it was refused.
fn of_migrations(
    state: &State,
    action: Action,
    named: impl Iterator<Item = MigrationId>,
    answer: &Answer,
) -> Vec<Change> {
    // A migration may be named twice, and refused once.
    let mut refused: BTreeMap<MigrationId, usize> = BTreeMap::new();
    if let Answer::Partly(problems) = answer {
        problems.iter().for_each(|(id, _)| *refused.entry(*id).or_default() += 1);
    }
    let mut concerned: BTreeMap<&PolicyName, Vec<&Migration>> = BTreeMap::new();
    for id in named {
        if let Some(times) = refused.get_mut(&id).filter(|times| **times > 0) {
            *times -= 1;
            continue;
        }
        let Some(migration) = state.migrations.get(&id) else { continue };
        concerned.entry(&migration.policy).or_default().push(migration);
    }
    let change = |(policy, migrations): (&PolicyName, Vec<&Migration>)| {
        let subject = format!("policy {policy}: {}", abridged(migrations.iter().map(|one| &one.dataset)));
        Change { migrations: migrations.len(), ..Change::in_policy(action, policy, subject) }.with_tables(migrations)
    };
    concerned.into_iter().map(change).collect()
}

/// The oldest records are in a blob.
pub(super) fn sealed(state: &mut State, last: u64, blob: Hash256) -> Result<Answer, Problem> {
    if state.audit.sealed().last().is_some_and(|sealed| last <= sealed.last.sequence) {
        return Ok(Answer::Unchanged);
    }
    if state.audit.seal(last, blob) {
        return Ok(Answer::Applied);
    }
    let what = format!("audit records up to {last}");
    Err(Problem::new(Code::Internal, what, "the blob does not hold them", "report this defect"))
}

#[cfg(test)]
mod tests;
