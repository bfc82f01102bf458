//! Records the protections of sources, and keeps plans waiting until the protecting teams have approved them.
//!
//! A plan's masks are recorded by the entry that lets it run, so before its first batch.

pub(super) mod masks;

use std::collections::BTreeSet;

use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::problem::Problem;
use skein_policy::{Approval, Policy};
use skein_wire::Format;

use super::{Stamp, allowed, close_batches, progress};
use crate::access::forbidden;
use crate::entry::{Answer, AppliedPolicy, Entry, FoundSources};
use crate::fold::Fold;
use crate::migration::history::{ApprovalNeed, HistoryEvent};
use crate::migration::{Migration, Phase};
use crate::protection::{
    ColumnTreatment, Concealment, HiddenColumn, Protection, ProtectorApproval, Restriction, SourceReader, SourceTable,
    SourceUse,
};
use crate::state::State;

/// The steps between a plan's approval and its intent.
const RUNNING: [Phase; 3] = [Phase::Ready, Phase::Execution, Phase::Validation];

pub(super) fn after_entry(state: &mut State, stamp: Stamp<'_>, entry: &Entry, answer: &Answer) {
    if state.format() < Format::PROTECTED_SOURCES || matches!(answer, Answer::Refused(_) | Answer::Unchanged) {
        return;
    }
    let is_upgrade = stamp.format < Format::PROTECTED_SOURCES;
    if is_upgrade {
        // The ledger has only the newest version of a policy, so the masks of an older one are known only from its plans.
        let is_of_older_version = |one: &Migration| {
            one.committed_at.is_some() && state.record_of(one).is_some_and(|record| record.generation != one.generation)
        };
        let all = state.migrations.values();
        let open = all.filter(|one| is_unpublished_plan(one) || one.is_rejected() || is_of_older_version(one));
        state.protections.unread = open.map(|one| one.id).collect();
    }
    if let Entry::VersionDecided { policy, approve: false, .. } = entry {
        reject_version(state, stamp, policy);
    }
    if let Entry::Planned { fence, .. } = entry {
        if let Some(review) = state.migrations.get_mut(&fence.migration).and_then(|one| one.review.as_mut()) {
            review.awaited.clear();
        }
        settle(state, stamp, fence.migration);
    }
    if is_upgrade
        || matches!(entry, Entry::PolicyApplied { .. } | Entry::Approved { .. } | Entry::VersionDecided { .. })
    {
        note_versions(state);
    }
}

/// Whether it has a plan that may still lead to a commit, but has no intent yet.
fn is_unpublished_plan(migration: &Migration) -> bool {
    let step = if migration.phase == Phase::Paused { migration.from } else { Some(migration.step()) };
    step.is_some_and(|step| step == Phase::Approval || RUNNING.contains(&step))
        && migration.table_plan().is_some()
        && migration.intent.is_none()
}

fn has_run(migration: &Migration) -> bool {
    migration.approved.is_some() || migration.committed_at.is_some() || migration.is_settled()
}

/// Finds the tables to which a version in force has added masks. They are protected at once, even if no round is planned for them.
fn note_versions(state: &mut State) {
    for (name, record) in &state.policies {
        if state.protections.versions.get(name) == Some(&record.policy.hash) {
            continue;
        }
        state.protections.versions.insert(name.clone(), record.policy.hash);
        // The owners of its tables report a document that cannot be read.
        let Ok(policy) = serde_json::from_str::<Policy>(&record.policy.document) else { continue };
        for migration in record.migrations.iter().filter_map(|id| state.migrations.get(id)).filter(|one| has_run(one)) {
            let hidden = HiddenColumn::all(&policy.spec, &migration.dataset, Some(&[]));
            let connection = record.policy.source_connection.clone();
            let table = SourceTable::named(connection, migration.dataset.clone());
            if protects(&hidden, &record.policy) && !state.protections.has(name, &table, &hidden) {
                state.protections.unread.insert(migration.id);
            }
        }
    }
}

/// Without approvals, a drop only chooses columns, and the masks of a comparison only describe another tool's table.
fn protects(hidden: &[HiddenColumn], policy: &AppliedPolicy) -> bool {
    hidden.iter().any(|column| policy.approval_required || column.with != Concealment::Dropped && !policy.compares)
}

pub(super) fn sources_found(state: &mut State, stamp: Stamp<'_>, all: &[FoundSources]) -> Answer {
    let mut accepted = Vec::new();
    for found in all {
        let Some(migration) = state.migrations.get(&found.migration) else { continue };
        let is_current = state.record_of(migration).is_some_and(|record| record.policy.hash == found.version);
        if !is_current || !state.protections.unread.remove(&found.migration) {
            continue;
        }
        let policy = migration.policy.clone();
        let has_run = has_run(migration);
        let is_rejected = migration.is_rejected();
        if let Some(source) = &found.in_force {
            if has_run {
                record_masks(state, stamp, found.migration, source);
            }
            if is_rejected {
                record_all(state, stamp, &policy, None, &source.tables, None);
            }
        }
        accepted.push(found);
    }
    if accepted.is_empty() {
        return Answer::Unchanged;
    }
    for found in accepted {
        if let Some(migration) = state.migrations.get_mut(&found.migration).filter(|one| is_unpublished_plan(one))
            && let Some(plan) = migration.plan.as_mut().filter(|plan| plan.source.is_none())
        {
            plan.source = found.planned.clone().map(Box::new);
            settle(state, stamp, found.migration);
        }
    }
    Answer::Applied
}

/// Records the masks of another ledger. They also stop the plans of this ledger's policy of the same name.
pub(super) fn inherited(state: &mut State, stamp: Stamp<'_>, all: &[Protection]) -> Answer {
    let mut is_new = false;
    for protection in all {
        is_new |= state.protections.add(protection.clone());
    }
    if !is_new {
        return Answer::Unchanged;
    }
    stop_readers(state, stamp, None);
    Answer::Applied
}

fn source_of(migration: &Migration) -> Option<&SourceUse> {
    migration.plan.as_ref()?.source.as_deref()
}

impl State {
    /// The protections whose teams must approve a migration's plan.
    fn awaited<'a>(&'a self, migration: &'a Migration) -> Vec<Restriction<'a>> {
        let Some((source, record)) = source_of(migration).zip(self.record_of(migration)) else { return Vec::new() };
        let team = &record.policy.owner;
        let mut all =
            self.restrictions(SourceReader { policy: &migration.policy, team, source, migration: Some(migration) });
        all.retain(|restriction| restriction.needs_approval);
        all
    }

    /// The approvals that `actor` can give to a waiting plan for the protections of `teams`.
    fn approvals_by(&self, migration: &Migration, actor: &str, teams: &[String]) -> Vec<ProtectorApproval> {
        let Some(SourceUse { key, .. }) = source_of(migration) else { return Vec::new() };
        let is_author = self.is_author_of_plan(migration, actor);
        let mut numbers = BTreeSet::new();
        for Restriction { number, protection, .. } in self.awaited(migration) {
            let is_barred = is_author && protection.approvers.not_by_submitter
                || migration.protector_approvals(number, *key).any(|earlier| self.is_same_person(earlier, actor));
            if teams.contains(&protection.team) && !is_barred {
                numbers.insert(number);
            }
        }
        let approval = |protection| ProtectorApproval { protection, key: *key, actor: actor.to_owned() };
        numbers.into_iter().map(approval).collect()
    }

    /// Refuses an approval of `plan` by an `actor` who decides for `teams`, or for the policy's own team if that list is empty.
    /// Returns whether the approval counts under the policy's `rule`, and not only for protections.
    ///
    /// # Errors
    /// Those of [`Self::allows_approval`].
    pub fn allows_approval_for(
        &self,
        migration: &Migration,
        plan: &Hash256,
        rule: Approval,
        actor: &str,
        teams: &[String],
    ) -> Result<bool, Problem> {
        allowed::waits_for(migration, plan, "approval")?;
        let review = migration.open_review();
        let is_own_team =
            teams.is_empty() || self.record_of(migration).is_some_and(|one| teams.contains(&one.policy.owner));
        let own = if is_own_team && review.is_none_or(|review| !review.is_approved) {
            self.allows_approval(migration, plan, rule, actor)
        } else {
            let why = review.map_or("its source's team has approved it already", |review| &review.question);
            Err(forbidden("approval of a plan", why, "let another approver look at it").of(&migration.dataset))
        };
        match own {
            Ok(()) => Ok(true),
            Err(problem) if self.approvals_by(migration, actor, teams).is_empty() => Err(problem),
            Err(_) => Ok(false),
        }
    }
}

/// Counts the actor's approval for the protections of `teams`.
pub(super) fn approve(state: &mut State, stamp: Stamp<'_>, id: MigrationId, teams: &[String]) {
    let given = state.migrations.get(&id).map(|one| state.approvals_by(one, stamp.actor, teams)).unwrap_or_default();
    if !given.is_empty()
        && let Some(migration) = state.migrations.get_mut(&id)
    {
        migration.review.get_or_insert_default().approvals.extend(given);
    }
}

/// Lets a plan wait for the protecting teams, or else lets it run and records its masks. Its own policy's approval is left as it is.
pub(super) fn settle(state: &mut State, stamp: Stamp<'_>, id: MigrationId) {
    review(state, stamp, id);
    let running = state.migrations.get(&id).filter(|one| RUNNING.contains(&one.step()));
    if let Some((policy, source)) = running.and_then(|one| Some((one.policy.clone(), source_of(one)?.clone()))) {
        record_masks(state, stamp, id, &source);
        state.protections.permit_uses(&policy, &source);
    }
}

fn review(state: &mut State, stamp: Stamp<'_>, id: MigrationId) {
    let Some(migration) = state.migrations.get(&id).filter(|one| is_unpublished_plan(one)) else { return };
    let restrictions = state.awaited(migration);
    let mut review = migration.review.as_deref().cloned().unwrap_or_default();
    let was_waiting = !std::mem::take(&mut review.awaited).is_empty();
    if restrictions.is_empty() && !was_waiting {
        return;
    }
    let mut questions = Vec::new();
    for restriction in &restrictions {
        let Protection { team, approvers, .. } = restriction.protection;
        if !review.awaited.contains_key(team) {
            questions.push(restriction.question(&migration.policy));
        }
        *review.awaited.entry(team.clone()).or_insert(true) &= approvers.admits_any;
        review.reviewers.insert(team.clone());
    }
    // One approval may answer both questions, so the approver must see both.
    questions.extend(migration.plan.as_ref().and_then(|plan| plan.rules.as_ref()?.question.clone()));
    review.question = questions.join("; ");
    let is_stopped = migration.phase == Phase::Approval || migration.from == Some(Phase::Approval);
    review.is_approved = !is_stopped || was_waiting && review.is_approved;
    state.change(id, stamp, |migration| {
        let question = Some(review.question.clone());
        let (waits, is_approved) = (!review.awaited.is_empty(), review.is_approved);
        migration.review = Some(Box::new(review));
        if migration.phase == Phase::Paused {
            migration.from = migration.from.map(|from| if waits { Phase::Approval } else { from });
            return None;
        }
        if !waits {
            if migration.phase == Phase::Approval && is_approved {
                progress::begin(migration);
            }
            return None;
        }
        close_batches(migration);
        migration.end_checking();
        migration.phase = Phase::Approval;
        // This entry may have written that the plan runs, or that it needs no approval.
        for item in migration.history.iter_mut().rev().take_while(|item| item.index == stamp.index) {
            item.phase = Phase::Approval;
        }
        if was_waiting {
            return None;
        }
        let is_planned = |event: &HistoryEvent| matches!(event, HistoryEvent::Planned { .. });
        migration
            .history
            .pop_if(|item| item.index == stamp.index && item.stated_event.as_deref().is_some_and(is_planned));
        Some(HistoryEvent::Planned {
            plan: migration.plan_hash()?,
            kept_batches: 0,
            approval: ApprovalNeed::Awaited,
            question,
        })
    });
}

fn record_masks(state: &mut State, stamp: Stamp<'_>, id: MigrationId, source: &SourceUse) {
    let Some(record) = state.migrations.get(&id).and_then(|one| state.record_of(one)) else { return };
    if protects(&source.columns.hidden, &record.policy) {
        let policy = record.policy.name.clone();
        record_all(state, stamp, &policy, None, &source.tables, Some(&source.columns));
    }
}

/// Records that the first of `teams`, or else the policy's own, rejects a waiting plan. The rejection of a removal protects
/// nothing, because that round would publish no other columns than the table has.
pub(super) fn reject(state: &mut State, stamp: Stamp<'_>, id: MigrationId, teams: &[String]) {
    let Some(migration) = state.migrations.get(&id).filter(|one| !one.repeats_published_rules()) else { return };
    let policy = migration.policy.clone();
    let tables = source_of(migration).map(|source| source.tables.clone()).unwrap_or_default();
    record_all(state, stamp, &policy, teams.first(), &tables, None);
}

/// A rejected version protects the tables that it would have added from its own team, and the published ones whose rules it would have changed.
fn reject_version(state: &mut State, stamp: Stamp<'_>, name: &PolicyName) {
    let Some(version) = state.policies.get(name).and_then(|record| record.proposed.as_ref()) else { return };
    let mut tables = Vec::new();
    for (dataset, _) in &version.policy.datasets {
        if !state.named(dataset).any(|one| one.policy == *name && !one.phase.is_abandoned()) {
            let connection = version.policy.source_connection.clone();
            tables.push(SourceTable::named(connection, dataset.clone()));
        }
    }
    let revised = version.tables.iter().filter_map(|id| state.migrations.get(id)?.first_plan()?.source.as_ref());
    tables.extend(revised.flat_map(|source| source.tables.clone()));
    record_all(state, stamp, name, None, &tables, None);
}

/// Records a protection of each table: of these `columns`, or else by a rejection. Without a `team`, it is the policy's own.
fn record_all(
    state: &mut State,
    stamp: Stamp<'_>,
    policy: &PolicyName,
    team: Option<&String>,
    tables: &[SourceTable],
    columns: Option<&ColumnTreatment>,
) {
    let Some(record) = state.policies.get(policy) else { return };
    let team = team.unwrap_or(&record.policy.owner).clone();
    // The reading policy has no say in how another team approves.
    let rule = record.approval().ok().filter(|_| team == record.policy.owner).unwrap_or_default();
    let mut is_new = false;
    for table in tables {
        is_new |= state.protections.add(Protection {
            source: table.clone(),
            team: team.clone(),
            policy: policy.clone(),
            columns: columns.cloned(),
            approvers: rule.into(),
            at_millis: stamp.at_millis,
        });
    }
    if is_new {
        stop_readers(state, stamp, Some(policy));
    }
}

/// Stops the plans of other policies that are under way, if they now need an approval. One that waits already is reviewed when its
/// own approval is complete.
fn stop_readers(state: &mut State, stamp: Stamp<'_>, protector: Option<&PolicyName>) {
    let paused = state.in_phase(Phase::Paused).filter(|one| Some(&one.policy) != protector);
    let mut readers: Vec<MigrationId> = paused.map(|one| one.id).collect();
    for step in RUNNING {
        let queues = state.due.all_queues(step).filter(|(policy, _)| Some(*policy) != protector);
        readers.extend(queues.flat_map(|(_, queue)| queue.ids()));
    }
    readers.into_iter().for_each(|id| review(state, stamp, id));
}
