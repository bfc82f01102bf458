//! A policy is applied: a new generation, new migrations, and what becomes of the old ones.

use std::collections::BTreeSet;

use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::{Attempt, Epoch, Generation, MigrationId, NodeId, PolicyName, Run, TableName};
use skein_model::problem::{Code, Problem};
use skein_wire::Format;

use super::versions::{deferred, history, losses};
use super::{Joining, Kept, Stamp, end_unpublished, joins, ownership, remember, rounds, versions};
use crate::due::Place;
use crate::entry::{Answer, AppliedPolicy, RequestKey};
use crate::migration::history::HistoryEvent;
use crate::migration::{Migration, Phase};
use crate::policies::{DeferredApply, PolicyRecord};
use crate::proposals::Acceptance;
use crate::state::{Claim, State, cycle_with};

/// Answers to requests with a key that are remembered: those of the last hours of a busy team.
const REQUESTS_KEPT: usize = 1000;

/// A version of a policy, as its author applies it.
#[derive(Clone, Copy)]
pub(super) struct Submission<'a> {
    pub(super) policy: &'a AppliedPolicy,
    pub(super) owner: NodeId,
    pub(super) reason: &'a str,
    pub(super) base: Option<Generation>,
}

pub(super) fn applied(
    state: &mut State,
    stamp: Stamp<'_>,
    submission: Submission<'_>,
    key: Option<&RequestKey>,
) -> Result<Answer, Problem> {
    let Some(key) = key else { return Ok(apply(state, stamp, submission, false)) };
    if let Some((document, answer)) = state.request(&key.key).filter(|_| !defects::is(Defect::KeyForgotten)) {
        if document == key.document {
            return Ok(answer.clone());
        }
        let why = "it was used for another document";
        return Err(Problem::new(Code::RequestInvalid, "Idempotency-Key", why, "send a new key"));
    }
    let answer = apply(state, stamp, submission, false);
    if matches!(answer, Answer::Refused(_)) {
        return Ok(answer);
    }
    if state.requests.len() >= REQUESTS_KEPT {
        state.requests.remove(0);
    }
    state.requests.push((key.clone(), answer.clone()));
    Ok(answer)
}

/// Applies the policy that a proposal has led to.
pub(super) fn accepted(
    state: &mut State,
    stamp: Stamp<'_>,
    submission: Submission<'_>,
    acceptance: Acceptance,
) -> Result<Answer, Problem> {
    let policy = submission.policy;
    super::proposals::may_accept(state, &policy.name, acceptance)?;
    let submitter = state.policies.get(&policy.name).map(|record| record.applied_by.clone());
    let answer = apply(state, stamp, submission, true);
    if let Answer::PolicyApplied { generation, .. } = answer {
        let decided = (Some(stamp.actor.to_owned()), Some(generation));
        state
            .proposals
            .entry(acceptance.proposal)
            .and_modify(|record| (record.decided_by, record.generation) = decided);
        // Or else the agent would free a submitter from `notBySubmitter`.
        if let Some(submitter) = submitter.filter(|_| acceptance.is_unattended) {
            state.policies.entry(policy.name.clone()).and_modify(|record| {
                if let Some(pending) = &mut record.proposed {
                    record.authors.iter().for_each(|author| versions::add_author(&mut pending.authors, author));
                }
                record.applied_by = submitter;
            });
        }
    }
    Ok(answer)
}

fn apply(state: &mut State, stamp: Stamp<'_>, submission: Submission<'_>, is_proposal: bool) -> Answer {
    let Submission { policy, owner, reason, base } = submission;
    let known = state.policies.get(&policy.name);
    let generation = state.generation_of(&policy.name, policy.hash, &policy.datasets);
    if known.is_some_and(|record| record.generation == generation) {
        return Answer::Unchanged;
    }
    if let Some(Err(problem)) = base.map(|base| state.check_base(&policy.name, base)) {
        return Answer::Refused(problem);
    }
    if known.is_some_and(|record| record.policy.compares != policy.compares) {
        return Answer::Refused(super::comparison::changes_kind(policy));
    }
    if let Some(circle) = cycle_with(state, &policy.name, &policy.after) {
        return Answer::Refused(in_a_circle(policy, &circle));
    }
    if let Err(problem) = super::cutovers::keeps_window(state, policy) {
        return Answer::Refused(problem);
    }
    let is_narrow = is_proposal || known.is_some_and(|record| losses::only_answers(record.newest(), policy));
    // Applying the version in force again only withdraws the change.
    let is_withdrawal = known.is_some_and(|record| record.is_deferred() && record.policy.hash == policy.hash);
    let mut record = versions::next_record(state, stamp, policy, generation);
    history::add(&mut record, known, stamp, reason);
    if record.proposed.is_some() && stamp.format >= Format::DEFERRED_VERSIONS {
        return deferred::submit(state, stamp, record, policy, DeferredApply { owner, is_narrow });
    }
    let is_pending = record.proposed.is_some();
    let Replacement { created, superseded, kept } =
        replace_migrations(state, stamp, record, policy, owner, is_narrow || is_withdrawal);
    if !is_pending {
        super::tasks::left_out::by_selection(state, stamp, policy, &kept);
        for id in &kept {
            losses::judge_again(state, stamp, *id);
        }
    }
    kept.iter().for_each(|id| rounds::open_if_requested(state, stamp, *id));
    Answer::PolicyApplied { generation, created, superseded, kept }
}

/// The effects of a version on the migrations of its policy.
pub(super) struct Replacement {
    created: Vec<MigrationId>,
    superseded: Vec<MigrationId>,
    kept: Vec<MigrationId>,
}

/// Stores `record`, and gives each table of `policy` a migration under it, unless the table can keep its own.
pub(super) fn replace_migrations(
    state: &mut State,
    stamp: Stamp<'_>,
    mut record: PolicyRecord,
    policy: &AppliedPolicy,
    owner: NodeId,
    is_narrow: bool,
) -> Replacement {
    let generation = record.generation;
    record.migrations.iter().for_each(|id| state.migrations.mark_changed(*id));
    let (superseded, kept) = supersede(state, stamp, &record, policy, is_narrow);
    let kept_datasets: BTreeSet<TableName> =
        kept.iter().filter_map(|id| state.migrations.get(id)).flat_map(Migration::datasets).cloned().collect();
    let mut created = Vec::new();
    for (dataset, target, merged) in policy.migrations(|dataset| !kept_datasets.contains(dataset)) {
        match state.joining(policy, target) {
            Some(Joining::Now(merge)) => match &mut record.proposed {
                Some(pending) => {
                    pending.policy.datasets.extend(merged.into_iter().map(|table| (table, target.clone())))
                }
                None => joins::join(state, stamp, merge, merged, policy.follows),
            },
            // The search for new tables finds them again.
            Some(Joining::Later(_)) if policy.follows => {}
            _ => created.push(create(state, stamp, policy, generation, owner, (dataset, merged), target)),
        }
    }
    record.migrations.extend(&created);
    let is_pending = record.proposed.is_some();
    if let Some(before) = state.policies.insert(policy.name.clone(), record) {
        versions::after_apply(state, stamp, &before, &kept);
    }
    if is_pending {
        for id in &created {
            state.change(*id, stamp, |migration| {
                migration.is_proposed = true;
                migration.approval_required = true;
                None
            });
        }
    }
    ownership::spread(state, &created);
    // The new version may need a connection or a key that an owner lacks.
    ownership::leave_unfit_owners(state, stamp, Some(&kept));
    Replacement { created, superseded, kept }
}

/// Makes migrations of tables that have appeared since the policy was applied.
pub(super) fn tables_found(
    state: &mut State,
    stamp: Stamp<'_>,
    (name, generation): (&PolicyName, Generation),
    datasets: &[(TableName, TableName)],
    selection: Hash256,
) -> Result<Answer, Problem> {
    let Some(record) = state.policies.get(name).filter(|record| record.generation == generation) else {
        let why = "the policy has a newer generation";
        return Err(Problem::new(
            Code::Stale,
            format!("new tables of policy {name}"),
            why,
            "nothing: it selects again",
        ));
    };
    let (policy, mut known) = (record.policy.clone(), state.datasets_of(record));
    let is_pending = record.planned_under().is_some();
    // The pending version's number is reserved for the migrations that its approval creates.
    let under = if record.is_deferred() { record.generation_in_force() } else { generation };
    let Some(owner) = state.active().map(|member| member.node).next() else { return Ok(Answer::Unchanged) };
    let new = datasets.iter().filter(|(dataset, _)| known.insert(dataset.clone())).cloned().collect();
    let policy = AppliedPolicy { datasets: new, ..policy };
    let mut created = Vec::new();
    let mut kept = Vec::new();
    for (dataset, target, merged) in policy.migrations(|_| true) {
        // The next search finds the tables again.
        if state.waits_to_join(&state.policies[name], target) {
            continue;
        }
        match state.joining(&policy, target) {
            Some(Joining::Now(merge)) => {
                joins::join(state, stamp, merge, merged, true);
                kept.push(merge);
            }
            // Its plan would need an approver anyway. A search after the decision finds the table again.
            _ if is_pending => {}
            // A change from before format 11 has cancelled that migration. The next version in force finds the table again.
            _ if under != generation && state.migration(state.migration_id(name, under, dataset)).is_some() => {}
            Some(Joining::Later(_) | Joining::Never(_)) | None => {
                let id = create(state, stamp, &policy, under, owner, (dataset, merged), target);
                deferred::stand_for(state, stamp, id, generation);
                created.push(id);
            }
        }
    }
    if created.is_empty() && kept.is_empty() {
        return Ok(Answer::Unchanged);
    }
    ownership::spread(state, &created);
    if let Some(record) = state.policies.get_mut(name) {
        record.migrations.extend(&created);
        record.datasets = selection;
    }
    Ok(Answer::PolicyApplied { generation, created, superseded: Vec::new(), kept })
}

impl State {
    /// The datasets that have a migration under a policy's present generation.
    #[must_use]
    pub fn datasets_of(&self, record: &PolicyRecord) -> BTreeSet<TableName> {
        self.current_migrations(record).flat_map(Migration::datasets).cloned().collect()
    }

    /// The migrations of a policy that no later version has replaced.
    pub fn current_migrations<'a>(&'a self, record: &'a PolicyRecord) -> impl Iterator<Item = &'a Migration> {
        self.all_migrations_of(record).filter(|one| one.stands_for == record.generation)
    }
}

fn is_postponed(migration: &Migration, stamp: Stamp<'_>) -> bool {
    migration.phase == Phase::Preparation
        && migration.work.not_before > stamp.at_millis
        && migration.work.failures == 0
        && migration.outage.is_none()
}

fn in_a_circle(policy: &AppliedPolicy, circle: &[PolicyName]) -> Problem {
    let names: Vec<&str> = circle.iter().chain(circle.first()).map(|name| name.0.as_str()).collect();
    Problem::new(
        Code::PolicyInvalid,
        format!("spec.run.after of policy {}", policy.name),
        format!("these policies would wait for each other for ever: {}", names.join(" → ")),
        "take one of them out of another's `after`",
    )
}

/// Ends the migrations of earlier generations, but for those that stay as they are. A narrow version, such as an accepted
/// proposal, retries no table that it does not change.
fn supersede(
    state: &mut State,
    stamp: Stamp<'_>,
    next: &PolicyRecord,
    policy: &AppliedPolicy,
    is_narrow: bool,
) -> (Vec<MigrationId>, Vec<MigrationId>) {
    let generation = next.generation;
    let stays = state.staying(policy, is_narrow);
    let (mut superseded, mut kept) = (Vec::new(), Vec::new());
    for id in &next.migrations {
        // While the version was pending, all tables stood for it.
        if !stays.contains_key(id) && state.migration(*id).is_some_and(|one| one.stands_for == generation) {
            deferred::stand_for(state, stamp, *id, Generation(generation.0 - 1));
        }
        let Some(migration) = state.migrations.get(id) else { continue };
        // A run that could continue may still have an empty table in the catalog, which its cancellation drops.
        let holds_name = stamp.format >= Format::CONTINUED_RUNS && migration.can_continue();
        if migration.phase.is_abandoned() && !holds_name && !stays.contains_key(id) {
            if migration.is_proposed {
                state.change(*id, stamp, |migration| {
                    migration.is_proposed = false;
                    None
                });
            }
            continue;
        }
        if let Some(why) = stays.get(id) {
            kept.push(*id);
            state.change(*id, stamp, |migration| {
                migration.stands_for = generation;
                // The new version may be meant as the cure for a round that needs a person.
                if !is_narrow && next.proposed.is_none() && rounds::is_stuck(migration) {
                    rounds::discard(migration);
                }
                Some(match why {
                    Kept::Settled => HistoryEvent::Kept { generation },
                    Kept::Unchanged => {
                        (migration.priority, migration.attempts) = (policy.priority, policy.attempts);
                        if stamp.format >= Format::SHORTER_WAITS && is_postponed(migration, stamp) {
                            // The new version may have a shorter `settle`. If not, the owner postpones the plan again.
                            migration.work.not_before = stamp.at_millis;
                        }
                        HistoryEvent::LeftUnchanged { generation }
                    }
                })
            });
            continue;
        }
        superseded.push(*id);
        state.change(*id, stamp, |migration| {
            end_unpublished(migration, Phase::Cancelled);
            migration.is_proposed = false;
            Some(HistoryEvent::Superseded { generation })
        });
    }
    (superseded, kept)
}

/// Whether the policy's last migration of one of these source tables is rolled back. Only a retry ends that, so the `new`
/// migration takes the rollback over, with the new version's rules and names.
fn was_rolled_back(state: &State, new: &Migration) -> bool {
    new.datasets().any(|dataset| {
        let earlier =
            state.named(dataset).filter(|one| one.policy == new.policy && one.datasets().any(|own| own == dataset));
        earlier.max_by_key(|one| one.generation).is_some_and(|last| last.phase == Phase::RolledBack)
    })
}

fn create(
    state: &mut State,
    stamp: Stamp<'_>,
    policy: &AppliedPolicy,
    generation: Generation,
    owner: NodeId,
    (dataset, merged): (&TableName, Vec<TableName>),
    target: &TableName,
) -> MigrationId {
    let id = state.migration_id(&policy.name, generation, dataset);
    let mut migration = Migration {
        id,
        policy: policy.name.clone(),
        generation,
        stands_for: generation,
        dataset: dataset.clone(),
        target_connection: policy.target_connection.clone(),
        target: target.clone(),
        priority: policy.priority,
        attempts: policy.attempts,
        approval_required: policy.approval_required,
        owner,
        epoch: Epoch(1),
        run: Run(1),
        phase: Phase::Queued,
        next_attempt: Attempt(1),
        created_at: stamp.at_millis,
        changed_at: stamp.at_millis,
        merged,
        compares: policy.compares,
        ..Migration::default()
    };
    let key = Claim::of(&policy.target_connection, target);
    let claimed = state.claims.get(&key).filter(|_| !defects::is(Defect::ClaimIgnored));
    let merge = state.joining(policy, target).map(|(Joining::Now(id) | Joining::Later(id) | Joining::Never(id))| id);
    match merge.as_ref().or(claimed).and_then(|other| state.migrations.get(other)) {
        _ if stamp.format >= Format::LASTING_ROLLBACKS && was_rolled_back(state, &migration) => {
            migration.phase = Phase::RolledBack;
        }
        _ if policy.compares || policy.changes_tables && merge.is_none() => {}
        Some(other) => {
            let is_foreign = other.policy != policy.name
                && state.policies.get(&other.policy).is_some_and(|record| record.policy.owner != policy.owner);
            let why = if is_foreign && stamp.format >= Format::POLICY_VERSIONS {
                "it belongs to a migration of another team".to_owned()
            } else {
                format!("it belongs to the migration of {} under policy {}", other.dataset, other.policy)
            };
            migration.from = Some(Phase::Queued);
            migration.phase = Phase::Quarantined;
            migration.problem = Some(Box::new(
                Problem::new(
                    Code::TargetCollision,
                    format!("target {target}"),
                    why,
                    match merge {
                        Some(_) => "tables join a merge only between its publication and its cut-over: apply a new version of the policy then, or exclude this one",
                        None => "give one of the two another target name, or cancel the other, then retry",
                    },
                )
                .of(dataset),
            ));
        }
        None => {
            state.claims.insert(key, id);
        }
    }
    remember(&mut migration, stamp, HistoryEvent::Created { generation, policy: policy.name.clone() });
    state.by_phase.entry(migration.phase).or_default().insert(id);
    state.due.moved(None, Place::owned(&migration));
    state.tally.created(&migration);
    state.migrations.insert(migration);
    id
}
