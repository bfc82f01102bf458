//! Versions of a policy wait for their approval, take effect, or are rejected.
//!
//! Suppose that generation 1 is approved, and an operator removes a mask. Generation 2 is then pending, and all tables go on with
//! the mask ([`deferred`]). Its approval replaces the unpublished migrations that it changes, and the published tables take its
//! rules without a further question.
//!
//! Before format 11, the apply itself replaced those migrations with *proposed* ones, and a sync planned a proposed round. A
//! proposed plan cannot run, and its approval also approves its version. The code for them replays such logs, and finishes the
//! versions that were pending at the upgrade.

mod base;
pub(super) mod deferred;
pub(super) mod history;
pub(super) mod losses;

use std::collections::BTreeSet;

use skein_model::ids::{Generation, MigrationId, PolicyName, TableName};
use skein_model::problem::{Code, Problem};
use skein_policy::{changed_keys, keeps_changes};
use skein_wire::Format;

use super::rounds::{may_propose, pending_mut};
use super::{Joining, Stamp, end_unpublished, joins, kept, next_run_afresh, pause, rounds, tasks};
use crate::access::Approval;
use crate::entry::{Answer, AppliedPolicy, Entry};
use crate::migration::history::{ApprovalNeed, HistoryEvent};
use crate::migration::{Migration, Phase};
use crate::policies::{PolicyRecord, ProposedVersion, VersionRejection};
use crate::state::State;

/// The record of a policy once `policy` is applied, without the migrations that this creates.
pub(super) fn next_record(
    state: &State,
    stamp: Stamp<'_>,
    policy: &AppliedPolicy,
    generation: Generation,
) -> PolicyRecord {
    let known = state.policies.get(&policy.name);
    let mut record = PolicyRecord {
        policy: AppliedPolicy { datasets: Vec::new(), ..policy.clone() },
        datasets: PolicyRecord::hash_of(&policy.datasets),
        generation,
        applied_by: stamp.actor.to_owned(),
        applied_at: stamp.at_millis,
        migrations: known.map(|known| known.migrations.clone()).unwrap_or_default(),
        authors: Vec::new(),
        approvals: Vec::new(),
        proposed: None,
        versions: known.map(|known| known.versions.clone()).unwrap_or_default(),
        cached: Default::default(),
    };
    if stamp.format < Format::POLICY_VERSIONS {
        return record;
    }
    let Some(known) = known else {
        record.authors.push(stamp.actor.to_owned());
        return record;
    };
    record.authors = known.authors_in_force().to_vec();
    record.approvals = known.approvals.clone();
    if state.would_wait(policy) {
        let applied = std::mem::replace(&mut record.policy, known.policy.clone());
        record.proposed = Some(Box::new(proposed_version(state, stamp, known, applied)));
    } else if !known.policy.covers(policy) {
        if !known.policy.approval_required {
            record.authors.clear();
        }
        add_author(&mut record.authors, stamp.actor);
        record.approvals.clear();
    }
    record
}

fn proposed_version(state: &State, stamp: Stamp<'_>, known: &PolicyRecord, policy: AppliedPolicy) -> ProposedVersion {
    // The authors of a rejected version have no part in one that keeps none of its changes.
    let is_discarded = |earlier: &ProposedVersion| {
        stamp.format >= Format::DEFERRED_VERSIONS
            && earlier.rejection.is_some()
            && !keeps_changes(&known.policy.document, &earlier.policy.document, &policy.document)
    };
    let mut authors = match known.proposed.as_deref() {
        Some(earlier) if !is_discarded(earlier) => earlier.authors.clone(),
        _ if state.was_approved(known) => Vec::new(),
        _ => known.authors_in_force().to_vec(),
    };
    let mut approvals = Vec::new();
    match known.pending() {
        Some(earlier) if earlier.policy.covers(&policy) => approvals.clone_from(&earlier.approvals),
        _ => add_author(&mut authors, stamp.actor),
    }
    ProposedVersion {
        tables: kept::revised_tables(state, known, &policy),
        policy,
        replaces: known.generation_in_force(),
        authors,
        approvals,
        due: BTreeSet::new(),
        rejection: None,
        deferred: None,
    }
}

pub(super) fn add_author(authors: &mut Vec<String>, name: &str) {
    if !authors.iter().any(|author| author == name) {
        authors.push(name.to_owned());
    }
}

/// Fits the migrations that an apply has kept to the policy's new versions. `before` is the record that it replaced.
pub(super) fn after_apply(state: &mut State, stamp: Stamp<'_>, before: &PolicyRecord, kept: &[MigrationId]) {
    if stamp.format < Format::POLICY_VERSIONS {
        return;
    }
    let Some(record) = state.policies.get(&before.policy.name) else { return };
    let mut changes = changed_keys(&before.newest().document, &record.newest().document);
    changes.retain(|change| !change.is_exempt);
    let is_pending = record.pending().is_some();
    // The first approved plan approves a draft, including the settings that no plan has.
    let alters_draft = !is_pending && before.proposed.is_none() && changes.iter().any(|change| !change.is_per_table());
    for id in kept {
        let Some(migration) = state.migrations.get(id) else { continue };
        let was_proposed = migration.is_proposed;
        if migration.is_published() {
            if was_proposed {
                state.change(*id, stamp, discard_round);
            }
            if was_proposed || state.migrations.get(id).is_some_and(rounds::is_stuck) {
                propose_next_round(state, stamp, *id);
            }
        } else if was_proposed && !is_pending {
            state.change(*id, stamp, |migration| {
                migration.is_proposed = false;
                None
            });
        } else if was_proposed && !changes.is_empty() || alters_draft && migration.approval_required {
            state.change(*id, stamp, |migration| plan_again(migration, stamp.format));
        }
    }
}

/// Gives a waiting plan a new hash, so that an approver who has seen the old one cannot approve the new version with it.
fn plan_again(migration: &mut Migration, format: Format) -> Option<HistoryEvent> {
    let paused = paused_by_person(migration);
    let step = if paused.is_some() { migration.from? } else { migration.phase };
    if !matches!(step, Phase::Preparation | Phase::Approval) {
        return None;
    }
    next_run_afresh(migration, format);
    if let Some(problem) = paused {
        pause(migration, problem);
    }
    Some(HistoryEvent::Replanned { why: "the policy has changed".to_owned() })
}

/// Gives the open round up. A person's pause stays.
fn discard_round(migration: &mut Migration) -> Option<HistoryEvent> {
    let paused = paused_by_person(migration);
    rounds::discard(migration);
    if let Some(problem) = paused {
        pause(migration, problem);
    }
    Some(HistoryEvent::Replanned { why: "the policy has changed".to_owned() })
}

fn paused_by_person(migration: &Migration) -> Option<Problem> {
    let problem = migration.problem.as_deref()?;
    (migration.phase == Phase::Paused && problem.code == Code::ByRequest).then(|| problem.clone())
}

/// Has a table's next round planned under the pending version, if that changes its rules. An open round is given up.
pub(super) fn propose_next_round(state: &mut State, stamp: Stamp<'_>, id: MigrationId) {
    let Some(migration) = state.migrations.get(&id).filter(|migration| may_propose(state, migration)) else { return };
    let name = migration.policy.clone();
    if migration.round().is_some() {
        state.change(id, stamp, discard_round);
    }
    if let Some(pending) = pending_mut(state, &name) {
        pending.due.insert(id);
    }
}

/// A round that needs a person makes way for the pending version, which may be its cure: the mask of a new column, say.
pub(super) fn after_entry(state: &mut State, stamp: Stamp<'_>, entry: &Entry) {
    let (Entry::Planned { fence, .. } | Entry::Refused { fence, .. } | Entry::WorkFailed { fence, .. }) = entry else {
        return;
    };
    let Some(migration) = state.migrations.get(&fence.migration) else { return };
    if !migration.is_proposed && rounds::is_stuck(migration) && may_propose(state, migration) {
        propose_next_round(state, stamp, fence.migration);
        rounds::open_if_requested(state, stamp, fence.migration);
    }
}

pub(super) fn decided(
    state: &mut State,
    stamp: Stamp<'_>,
    name: &PolicyName,
    generation: Generation,
    approve: bool,
    reason: &str,
) -> Result<Answer, Problem> {
    let what = format!("generation {generation} of policy {name}");
    let Some(record) = state.policies.get(name) else {
        return Err(Problem::new(Code::NotFound, what, "there is no such policy", "list the policies"));
    };
    if record.generation != generation {
        let why = format!("the newest generation is {}", record.generation);
        return Err(Problem::new(Code::PlanChanged, what, why, "review that one with `skein approvals`"));
    }
    // The same request may have decided on proposed plans, and so on their version.
    let is_done = match record.pending() {
        Some(pending) => approve && state.has_approved(&pending.approvals, stamp.actor),
        None => approve == record.rejection().is_none(),
    };
    if is_done {
        return Ok(Answer::Unchanged);
    }
    if approve {
        state.allows_version_approval(record, stamp.actor)?;
        let wanted = record.version_approval()?.count;
        count_approval(state, stamp, name, &[]);
        enact_if_approved(state, stamp, name, wanted);
    } else {
        record.require_pending()?;
        reject(state, stamp, name, reason);
    }
    Ok(Answer::Applied)
}

/// Counts the actor's approval for the pending version. `of_plan` are the approvals of the proposed plan that it came with.
pub(super) fn count_approval(state: &mut State, stamp: Stamp<'_>, name: &PolicyName, of_plan: &[Approval]) {
    let pending = state.policies.get(name).and_then(PolicyRecord::pending);
    let is_counted = pending.is_some_and(|pending| state.has_approved(&pending.approvals, stamp.actor));
    let Some(pending) = pending_mut(state, name) else { return };
    let plan = pending.policy.hash;
    let given = Approval { plan, actor: stamp.actor.to_owned(), at_millis: stamp.at_millis };
    if !is_counted {
        pending.approvals.push(given.clone());
    }
    // Two people can both resemble a third name. An approved plan must still imply an approved version.
    if of_plan.len() > pending.approvals.len() {
        pending.approvals = of_plan.iter().map(|given| Approval { plan, ..given.clone() }).collect();
    }
    if let Some(record) = state.policies.get_mut(name).filter(|_| !is_counted) {
        history::approved(record, record.generation, &[given]);
    }
}

/// A version that took effect at once is approved by the first plan that is approved under it.
pub(super) fn plan_approved(state: &mut State, stamp: Stamp<'_>, name: &PolicyName, given: &[Approval]) {
    if stamp.format >= Format::POLICY_VERSIONS
        && let Some(record) = state.policies.get_mut(name)
        && record.policy.approval_required
        && record.approvals.is_empty()
    {
        record.approvals = given.iter().map(|given| Approval { plan: record.policy.hash, ..given.clone() }).collect();
        history::approved(record, record.generation_in_force(), &record.approvals.clone());
    }
}

/// Puts the pending version in force, if it has the `wanted` number of approvals.
pub(super) fn enact_if_approved(state: &mut State, stamp: Stamp<'_>, name: &PolicyName, wanted: u8) {
    let pending = state.policies.get(name).and_then(PolicyRecord::pending);
    if pending.is_none_or(|version| version.approvals.len() < usize::from(wanted)) {
        return;
    }
    deferred::carry_out(state, stamp, name);
    let Some(record) = state.policies.get_mut(name) else { return };
    let Some(version) = record.proposed.take() else { return };
    let ProposedVersion { policy, authors, approvals, tables, replaces, .. } = *version;
    // The approvers have seen only the difference from the replaced version, so the table must have needed nothing under that one.
    let was_approved = !record.approvals.is_empty();
    let is_covered =
        |table: &Migration| (was_approved || table.generation == replaces) && !has_unapproved_change(table);
    record.policy = AppliedPolicy { datasets: Vec::new(), ..policy.clone() };
    record.authors = authors;
    record.approvals = approvals;
    record.cached = Default::default();
    history::decided(record);
    let current = current_migrations(state, name);
    for id in &current {
        let has_same_rules = !tables.contains(id);
        let is_judged_again = has_same_rules && losses::judge_again(state, stamp, *id);
        state.change(*id, stamp, |migration| {
            let was_proposed = std::mem::take(&mut migration.is_proposed);
            // A plan that the approvers have seen stays theirs to approve or reject.
            if was_proposed && migration.table_plan().is_some() {
                return None;
            }
            let mut event = None;
            if was_proposed {
                migration.approval_required = policy.approval_required;
            } else if !is_judged_again && rounds::is_stuck(migration) {
                event = discard_round(migration);
            }
            if migration.is_settled() && tables.contains(id) && is_covered(migration) {
                migration.revised_in = Some(migration.run);
            }
            event
        });
    }
    join_merges(state, stamp, &policy, is_covered);
    tasks::left_out::by_selection(state, stamp, &policy, &current);
    current.iter().for_each(|id| rounds::open_if_requested(state, stamp, *id));
}

/// Whether a plan has asked in vain, or a table has joined its merge, since the last approval. A plan that ended with its
/// rejected version does not count, because its changes are gone.
fn has_unapproved_change(table: &Migration) -> bool {
    let mut gone = None;
    for item in table.history.iter().rev() {
        match item.stated_event.as_deref() {
            Some(HistoryEvent::Approved { given, wanted, .. }) if given >= wanted => return false,
            Some(HistoryEvent::Rejected { plan, .. }) if item.phase == Phase::Committed => gone = Some(plan),
            Some(HistoryEvent::Planned { plan, approval: ApprovalNeed::Awaited, .. }) if gone != Some(plan) => {
                return true;
            }
            Some(HistoryEvent::MergeJoined { .. }) => return true,
            None if item.is_rejection() => return true,
            _ => {}
        }
    }
    false
}

/// Adds the tables that have waited for the version's approval to their merges.
fn join_merges(state: &mut State, stamp: Stamp<'_>, policy: &AppliedPolicy, is_covered: impl Fn(&Migration) -> bool) {
    let known: BTreeSet<TableName> = state.datasets_of(&state.policies[&policy.name]);
    for (_, target, merged) in policy.migrations(|dataset| !known.contains(dataset)) {
        if let Some(Joining::Now(merge)) = state.joining(policy, target) {
            state.change(merge, stamp, |migration| {
                migration.revised_in = is_covered(migration).then_some(migration.run);
                None
            });
            joins::join(state, stamp, merge, merged, policy.follows);
        } else if let Some(record) = state.policies.get_mut(&policy.name) {
            // The merge was rolled back meanwhile. The next apply must find that these tables have no migration.
            record.datasets = Default::default();
        }
    }
}

/// Rejects the pending version, if there is one, and ends what was planned under it.
pub(super) fn reject(state: &mut State, stamp: Stamp<'_>, name: &PolicyName, reason: &str) {
    let Some(pending) = pending_mut(state, name) else { return };
    let by = stamp.actor.to_owned();
    pending.rejection = Some(VersionRejection { by, at_millis: stamp.at_millis, reason: reason.to_owned() });
    let document = pending.policy.hash;
    state.policies.entry(name.clone()).and_modify(|record| {
        record.cached = Default::default();
        history::decided(record);
    });
    for id in current_migrations(state, name) {
        state.migrations.mark_changed(id);
        if !state.migrations.get(&id).is_some_and(is_open_proposal) {
            continue;
        }
        state.access.approvals.remove(&id);
        state.change(id, stamp, |migration| {
            let plan = migration.plan.as_ref().map_or(document, |plan| plan.hash);
            if migration.is_published() {
                discard_round(migration);
            } else {
                end_unpublished(migration, Phase::Cancelled);
            }
            Some(HistoryEvent::Rejected { plan, reason: reason.to_owned() })
        });
        rounds::open_if_requested(state, stamp, id);
    }
}

/// Whether this entry has approved or rejected a change of the policy.
pub(super) fn is_decided_by(record: &PolicyRecord, stamp: Stamp<'_>) -> bool {
    if record.is_deferred() {
        return false;
    }
    if let Some(rejection) = record.rejection() {
        return rejection.by == stamp.actor && rejection.at_millis == stamp.at_millis;
    }
    let approvals = record.pending().map_or(&record.approvals, |pending| &pending.approvals);
    record.generation > Generation(1)
        && approvals.iter().any(|given| given.actor == stamp.actor && given.at_millis == stamp.at_millis)
}

/// Whether some table of a policy is still planned under its pending version.
pub(super) fn has_open_proposals(state: &State, name: &PolicyName) -> bool {
    state.policies.get(name).is_some_and(|record| state.all_migrations_of(record).any(is_open_proposal))
}

fn is_open_proposal(migration: &Migration) -> bool {
    migration.is_proposed && !migration.phase.is_abandoned()
}

/// The migrations that stand for a policy's newest generation.
fn current_migrations(state: &State, name: &PolicyName) -> Vec<MigrationId> {
    let Some(record) = state.policies.get(name) else { return Vec::new() };
    state.current_migrations(record).map(|one| one.id).collect()
}

#[cfg(test)]
mod tests;
