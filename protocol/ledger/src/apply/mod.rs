//! `apply`: the only code that changes the state. Pure; refuses what is stale or out of phase.

mod access;
mod allowed;
mod audit;
mod comparison;
mod cutovers;
mod definitions;
mod findings;
mod joins;
mod kept;
mod members;
mod outages;
mod outboxes;
mod ownership;
mod policy;
mod progress;
mod proposals;
mod protection;
mod publish;
mod requests;
mod round_ends;
mod rounds;
mod tasks;
mod versions;
mod views;

use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::{Attempt, Epoch, MigrationId, Run};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_wire::Format;

use super::access::SignIn;
use super::due::Place;
use super::entry::{Answer, Entry, Fence};
use super::exports::Milestone;
use super::fold::{Fold, Proposal};
use super::migration::history::HistoryEvent;
use super::migration::{
    AbandonedRuns, BatchCounts, EarlierRun, HISTORY_LIMIT, HistoryItem, Migration, Phase, StageResults, WorkState,
};
use super::migrations::SharedMigration;
use super::state::{Claim, State};
use super::tally::{Part, Tally};
pub use joins::Joining;
pub use kept::Kept;
use outboxes::{exports, outbox};

type Applied = Result<Answer, Problem>;

impl Fold for State {
    type Entry = Entry;
    type Answer = Answer;
    type Part = Vec<SharedMigration>;

    fn split(&mut self, items: usize) -> Vec<Self::Part> {
        self.migrations.split(items)
    }

    fn join(&mut self, parts: Vec<Self::Part>) {
        self.migrations = parts.into_iter().flatten().collect();
        self.tally = Tally::of(self.migrations.values());
    }

    fn apply(&mut self, index: u64, proposal: &Proposal<Entry>) -> Answer {
        apply(self, index, proposal)
    }

    fn shorten(entry: &mut Entry) {
        entry.shorten_prose();
    }

    fn format(&self) -> Format {
        self.raised_to.unwrap_or(Format::OLDEST)
    }

    fn pending_upgrade(&self) -> Option<String> {
        members::upgrade::pending(self)
    }

    fn precedes_upgrade(entry: &Entry) -> bool {
        members::upgrade::is_allowed_before(entry)
    }

    fn blobs(&self) -> Vec<Hash256> {
        self.documents()
    }

    fn new_blobs(entry: &Entry) -> Vec<Hash256> {
        entry.new_documents()
    }
}

/// Index, time and actor of the entry that is being applied.
#[derive(Clone, Copy)]
struct Stamp<'a> {
    index: u64,
    at_millis: u64,
    actor: &'a str,
    /// The fleet's format before the entry.
    format: Format,
}

impl Stamp<'_> {
    /// Gives a kind to a problem that the fold makes, if the fleet's snapshots have room for it. Otherwise a node that
    /// starts from a snapshot would lack what the others have.
    fn with_kind(self, problem: Problem, kind: ProblemKind) -> Problem {
        if self.format >= Format::KINDS { problem.with_kind(kind) } else { problem }
    }
}

/// Folds one entry in, and leaves a record of it if somebody changed something.
pub(super) fn apply(state: &mut State, index: u64, proposal: &Proposal<Entry>) -> Answer {
    let stamp = Stamp { index, at_millis: proposal.at_millis, actor: &proposal.actor, format: state.format() };
    let repeated = audit::is_repeated(state, &proposal.entry);
    let ahead = (!state.exports.is_empty()).then(|| Milestone::ahead(state, &proposal.entry, stamp.at_millis));
    let documents = protection::masks::documents_before(state, stamp, &proposal.entry);
    let answer = audit::has_room(state, &proposal.entry).and_then(|()| fold(state, stamp, &proposal.entry));
    let answer = answer.unwrap_or_else(Answer::Refused);
    protection::masks::after_entry(state, stamp, &documents);
    definitions::after_entry(state, stamp, &proposal.entry);
    protection::after_entry(state, stamp, &proposal.entry, &answer);
    findings::repositories::after_entry(state, &proposal.entry);
    if answer == Answer::Applied {
        versions::after_entry(state, stamp, &proposal.entry);
        outages::after_entry(state, stamp, &proposal.entry);
    }
    if let Some(milestone) = ahead.flatten().filter(|_| answer == Answer::Applied).and_then(|one| one.confirmed(state))
    {
        exports::reached(state, &milestone);
    }
    // The stores have served these requests, even if the job's entry is refused.
    if let Some(traffic) = &proposal.traffic
        && let Some(migration) = state.migrations.get_mut(&traffic.migration)
    {
        **migration.traffic.get_or_insert_default() += traffic.counts;
    }
    if state.format() != stamp.format {
        state.migrations.mark_all_changed();
        if state.format() >= Format::POLICY_VERSIONS {
            state.access.remember_accounts();
        }
        if stamp.format < Format::DEFERRED_VERSIONS && state.format() >= Format::DEFERRED_VERSIONS {
            versions::history::recover(state);
        }
    }
    if !repeated {
        audit::leave(state, stamp, proposal, &answer);
    }
    answer
}

fn fold(state: &mut State, stamp: Stamp<'_>, entry: &Entry) -> Result<Answer, Problem> {
    match entry {
        Entry::SessionOpened { node, session, seat } => members::session_opened(state, stamp, *node, *session, seat),
        Entry::SessionClosed { node, session } => members::session_closed(state, stamp, *node, *session),
        Entry::SessionsExpired { sessions, mass } => Ok(members::sessions_expired(state, stamp, sessions, *mass)),
        Entry::MemberAdmitted { node, token, address } => members::admitted(state, stamp, *node, *token, address),
        Entry::MemberReplaced { old, new, address } => members::replaced(state, stamp, *old, *new, address),
        Entry::MemberRemoved { node, reason } => members::removed(state, stamp, *node, reason),
        Entry::DrainRequested { node, drain, reason } => members::drain(state, stamp, *node, *drain, reason),
        Entry::JoinTokenIssued { token, expires_at, pool, reason: _ } => {
            members::token_issued(state, stamp, *token, *expires_at, pool.clone())
        }
        Entry::JoinTokenRevoked { token, reason: _ } => members::token_revoked(state, *token),
        Entry::AccessTokenIssued { token, name, rights, expires_at, reason: _ } => {
            access::issued(state, stamp, *token, name, rights, *expires_at)
        }
        Entry::AccessTokenRevoked { token, reason } => access::revoked(state, stamp, *token, reason),
        Entry::SignedIn { session, name, rights, token, expires_at } => {
            let person = SignIn { name: name.clone(), rights: rights.clone(), token: *token, expires_at: *expires_at };
            access::signed_in(state, stamp, *session, person)
        }
        Entry::SignedOut { session } => Ok(access::signed_out(state, *session)),
        Entry::PersonSignedIn { session, attempt, person } => {
            access::person_signed_in(state, stamp, (*session, *attempt), person)
        }
        Entry::PersonSignedOut { sessions, .. } => Ok(access::person_signed_out(state, sessions)),
        Entry::Declared(node, declaration) => definitions::declared(state, stamp, *node, declaration),
        Entry::FaultsFound(node, faults) => members::faults_found(state, stamp, *node, faults),
        Entry::NodeNamed { node, name } => members::named(state, *node, name.as_ref()),
        Entry::MessagesQueued { incidents, messages } => outbox::queued(state, stamp.at_millis, incidents, messages),
        Entry::MessageSent { message } => Ok(outbox::sent(state, *message)),
        Entry::MessageRefused { message } => Ok(outbox::refused(state, *message)),
        Entry::ViewSaved { name, query, audience } => views::saved(state, stamp, name, query, audience),
        Entry::ViewDeleted { view } => Ok(views::deleted(state, *view)),
        Entry::AccessTokensUsed(tokens) => Ok(access::used(state, stamp, tokens)),
        Entry::Transferred { items, to, reason } => ownership::transferred(state, stamp, items, *to, *reason),
        Entry::AlertDelivered { incident, resolved } => Ok(alert_delivered(state, *incident, *resolved)),
        Entry::PolicyApplied { policy, owner, key, reason, accepts, base } => {
            let submission = policy::Submission { policy, owner: *owner, reason, base: *base };
            match accepts {
                Some(acceptance) => policy::accepted(state, stamp, submission, *acceptance),
                None => policy::applied(state, stamp, submission, key.as_ref()),
            }
        }
        Entry::ProposalMade { proposal, replaces } => proposals::made(state, stamp, proposal, *replaces),
        Entry::AnomaliesMarked { migration, patterns, expected, reason: _ } => {
            findings::expected::marked(state, stamp.actor, *migration, (patterns, *expected))
        }
        Entry::WarningsLogged(node, warnings) => Ok(findings::warnings::logged(state, stamp.index, *node, warnings)),
        Entry::DocumentsChecked(check) => publish::documents_checked(state, stamp, check),
        Entry::Assessed { databases } => Ok(findings::assessments::record_assessment(state, databases)),
        Entry::UsageReported(report) => findings::usage::reported(state, report),
        Entry::ConsumersReported { policy, report } => {
            findings::consumers::reported(state, stamp.at_millis, policy, report)
        }
        Entry::RepositoryFollowed { policy, repository, turn, outcome } => {
            findings::repositories::followed(state, stamp.at_millis, policy, repository, *turn, outcome)
        }
        Entry::CodeQuestionAnswered { policy, repository, question, choice, reason } => {
            findings::repositories::answered(state, stamp, policy, repository, question, *choice, reason)
        }
        Entry::CutoverPostponed { policy, problem } => {
            Ok(findings::repositories::postponed(state, policy, problem.as_ref()))
        }
        Entry::Exported { catalog, step } => Ok(exports::stepped(state, (stamp.index, stamp.at_millis), catalog, step)),
        Entry::ProposalDismissed { proposal, reason: _ } => proposals::dismissed(state, stamp, *proposal),
        Entry::PreparationStarted(fences) => Ok(progress::preparation_started(state, stamp, fences)),
        Entry::Planned { fence, plan, kept } => progress::planned(state, stamp, *fence, plan, kept),
        Entry::Refused { fence, refusal, problem } => progress::refused(state, stamp, *fence, *refusal, problem),
        Entry::Approved { items, reason, teams } => Ok(requests::approved(state, stamp, items, reason, teams)),
        Entry::Rejected { items, reason, teams } => Ok(requests::rejected(state, stamp, items, reason, teams)),
        Entry::SourcesFound(found) => Ok(protection::sources_found(state, stamp, found)),
        Entry::MasksInherited(all) => Ok(protection::inherited(state, stamp, all)),
        Entry::VersionDecided { policy, generation, approve, reason } => {
            versions::decided(state, stamp, policy, *generation, *approve, reason)
        }
        Entry::RowsRead { .. } => Ok(Answer::Applied),
        Entry::BatchStarted { fence, batch, attempt, runner } => {
            progress::batch_started(state, stamp, *fence, (*batch, *attempt), *runner)
        }
        Entry::BatchReturned { fence, batch, attempt } => {
            progress::batch_returned(state, stamp, *fence, *batch, *attempt)
        }
        Entry::BatchDone { fence, batch, attempt, result, totals } => {
            progress::batch_done(state, stamp, *fence, *batch, *attempt, (*result, *totals))
        }
        Entry::BatchFailed { fence, batch, attempt, problem, class, retry_at } => {
            progress::batch_failed(state, stamp, *fence, (*batch, *attempt), problem, *class, *retry_at)
        }
        Entry::WorkFailed { fence, work, problem, class, retry_at } => {
            progress::work_failed(state, stamp, *fence, *work, problem, *class, *retry_at)
        }
        Entry::Differs { fence, batch, problem, evidence } => {
            progress::differs(state, stamp, *fence, *batch, problem, *evidence)
        }
        Entry::Compared { fence, verified, problem } => {
            comparison::ended(state, stamp, *fence, verified, problem.as_ref())
        }
        Entry::PublishIntent { fence, plan, table, evidence, removed_rows } => {
            publish::intent(state, stamp, *fence, *plan, table, *evidence, *removed_rows)
        }
        Entry::Committed { fence, metadata_location } => publish::committed(state, stamp, *fence, metadata_location),
        Entry::Requested { migrations, request, reason } => {
            Ok(requests::requested(state, stamp, migrations, *request, reason))
        }
        Entry::TombstoneStaged { fence, location } => publish::tombstone_staged(state, stamp, *fence, location),
        Entry::Withdrawn { fence, tombstone, until } => publish::withdrawn(state, stamp, *fence, *tombstone, *until),
        Entry::WithdrawRefused { fence, problem } => publish::withdraw_refused(state, stamp, *fence, problem),
        Entry::TombstoneReleased { fence } => publish::tombstone_released(state, stamp, *fence),
        Entry::Collected { fence, files, bytes } => publish::collected(state, stamp, *fence, *files, *bytes),
        Entry::AuditSealed { last, blob } => audit::sealed(state, *last, *blob),
        Entry::RoundOpened { fence, settled, polled_at, lag } => {
            rounds::opened(state, Stamp { at_millis: *polled_at, ..stamp }, *fence, *settled, lag)
        }
        Entry::RoundClosed { fence, recorded, behind } => {
            round_ends::closed(state, stamp, *fence, recorded.as_ref(), *behind)
        }
        Entry::SyncRequested { migrations, only_settled } => {
            Ok(requests::sync_requested(state, stamp, migrations, *only_settled))
        }
        Entry::IndexStored(fence, index) => rounds::index_stored(state, stamp, *fence, *index),
        Entry::LagChanged { fence, lag } => rounds::lag_changed(state, stamp, *fence, lag),
        Entry::Replanned { fence, batch, why } => progress::replanned(state, stamp, *fence, *batch, why),
        Entry::ApprovalAsked(fence, approval) => progress::approval_asked(state, stamp, *fence, approval),
        Entry::ChecksPlanned(fence, checks) => publish::checks_planned(state, stamp, *fence, checks),
        Entry::Postponed { fence, until, why } => progress::postponed(state, stamp, *fence, *until, why),
        Entry::TablesFound { policy, generation, datasets, selection } => {
            policy::tables_found(state, stamp, (policy, *generation), datasets, *selection)
        }
        Entry::TaskRequested { migrations, task, reason } => {
            Ok(tasks::requested(state, stamp, migrations, task, reason))
        }
        Entry::RevertRequested { migrations, given_up, reason } => {
            cutovers::reverts::requested(state, stamp, migrations, given_up, reason)
        }
        Entry::TaskEnded { fence, end } => tasks::ended(state, stamp, *fence, end),
        Entry::WrittenLate { fence, late, problem, files } => {
            tasks::written_late(state, stamp, *fence, *late, problem, files.as_deref())
        }
        Entry::LateFilesListed { fence, files } => tasks::late_files_listed(state, stamp, *fence, files),
        Entry::Outage(fence, change) => outages::changed(state, stamp, *fence, change),
        Entry::CutoverRequested { migrations, settings, reason } => {
            cutovers::requested(state, stamp, migrations, *settings, reason)
        }
        Entry::CutoverDecided { number, migrations, decision, reason, commits } => {
            cutovers::decided(state, stamp, (*number, migrations), *decision, commits, reason)
        }
        Entry::CutoverAdvanced { number, migrations, turn, to, problem } => {
            cutovers::advanced(state, stamp, (*number, migrations), (*turn, *to), problem.as_ref())
        }
        Entry::Scaled(target) => {
            state.pool.record(target.clone(), state.size_point(target.machines, stamp.at_millis));
            Ok(Answer::Applied)
        }
    }
}

/// Incidents that are remembered as told; those whose end was told make room first.
const ALERTS_KEPT: usize = 10_000;

fn alert_delivered(state: &mut State, incident: Hash256, resolved: bool) -> Answer {
    state.alerts.insert(incident, resolved);
    if state.alerts.len() > ALERTS_KEPT {
        let over = state.alerts.iter().find(|(_, resolved)| **resolved).or_else(|| state.alerts.iter().next());
        if let Some(over) = over.map(|(incident, _)| *incident) {
            state.alerts.remove(&over);
        }
    }
    Answer::Applied
}

/// Ends a run for good, with its problem.
fn quarantine(migration: &mut Migration, problem: Problem) {
    pause(migration, problem);
    migration.uncollected = true;
    migration.phase = Phase::Quarantined;
}

/// Stops a run until somebody asks for more.
fn pause(migration: &mut Migration, problem: Problem) {
    migration.from = Some(migration.shown_step());
    migration.problem = Some(Box::new(problem.of(&migration.dataset)));
    close_batches(migration);
    migration.phase = Phase::Paused;
}

/// Ends a run that has published nothing.
fn end_unpublished(migration: &mut Migration, phase: Phase) {
    close_batches(migration);
    migration.uncollected |= !migration.stages.is_empty();
    migration.from = None;
    migration.problem = None;
    migration.phase = phase;
}

fn close_batches(migration: &mut Migration) {
    migration.uncollected |= migration.running() > 0;
    migration.update_batches(BatchCounts::has_running, |batch| {
        batch.close();
    });
}

/// Opens the next run from the start; what was approved stays approved.
fn next_run(migration: &mut Migration) {
    close_batches(migration);
    migration.end_checking();
    migration.run = if defects::is(Defect::RetryKeepsRun) { migration.run } else { Run(migration.run.0 + 1) };
    migration.set_step(Phase::Queued);
    migration.from = None;
    migration.problem = None;
    migration.plan = None;
    migration.refusal = None;
    migration.stages = Vec::new();
    migration.next_attempt = Attempt(1);
    migration.work = WorkState::default();
    migration.intent = None;
    migration.difference = None;
    migration.compared = None;
    migration.withdrawing = None;
    migration.earlier = None;
    migration.inferred = Vec::new();
    if migration.round().is_none() {
        (migration.committed_at, migration.following) = (None, None);
        migration.revised_in = None;
    }
}

/// Opens the next run, which keeps nothing and so collects all files of this one. The files of a run with an intent stay, because
/// readers may have seen its table.
fn next_run_afresh(migration: &mut Migration, format: Format) {
    let has_files = migration.uncollected || migration.batch_counts().0 > 0;
    let may_have_published = migration.intent.is_some() || migration.first_publication().is_some();
    let first_run = migration.first_run_to_collect();
    let plan = migration.last_plan();
    migration.abandoned = None;
    if format >= Format::CONTINUED_RUNS && has_files && !may_have_published {
        migration.abandoned = plan.map(|plan| AbandonedRuns { first_run, plan });
        migration.uncollected = true;
    }
    next_run(migration);
}

/// Opens the next run, which keeps the finished batches of this one whose source files are unchanged.
fn next_run_keeping(migration: &mut Migration) {
    migration.end_checking();
    if migration.is_inferring() {
        return next_run_after_inference(migration);
    }
    let mut stages: Vec<StageResults> =
        migration.stages.iter().map(|stage| stage.iter().map(|batch| batch.done).collect()).collect();
    let results = stages.last().cloned().unwrap_or_default();
    if !migration.can_continue() {
        stages.clear();
    }
    let has_progress = migration.stages.iter().flatten().any(|batch| batch.done.is_some() && batch.ended_at > 0);
    let before = migration.earlier.take();
    let first_run = before.as_ref().map_or(migration.run, |earlier| earlier.first_run);
    let fruitless = before.as_ref().filter(|_| !has_progress).map_or(0, |earlier| earlier.fruitless) + 1;
    let earlier = match &migration.plan {
        Some(plan) => Some(Box::new(EarlierRun { first_run, plan: plan.hash, results, fruitless, stages })),
        None => before,
    };
    next_run(migration);
    migration.earlier = earlier;
    migration.uncollected = true;
}

/// An inference writes nothing, so the next run may still keep the batches of the run before it.
fn next_run_after_inference(migration: &mut Migration) {
    let earlier = migration.earlier.take();
    let mut inferred = std::mem::take(&mut migration.inferred);
    if migration.open_stage().is_none() {
        inferred.extend(migration.stages.iter().flatten().filter_map(|batch| batch.done).map(|(result, _)| result));
    }
    next_run(migration);
    migration.earlier = earlier;
    migration.inferred = inferred;
}

/// Moves a migration on to a phase whose work starts afresh.
fn enter(migration: &mut Migration, phase: Phase) {
    migration.set_step(phase);
    migration.work = WorkState { attempt: migration.next_attempt, ..WorkState::default() };
    migration.next_attempt = migration.next_attempt.next();
}

fn wrong_phase(migration: &Migration, what: &str) -> Problem {
    Problem::new(
        Code::WrongPhase,
        what,
        format!("the migration is in phase {}", migration.phase),
        Problem::WRONG_PHASE_ADVICE,
    )
    .of(&migration.dataset)
}

impl State {
    /// The migration that a fence names, if the fence is not over.
    fn fenced(&self, fence: Fence) -> Result<&Migration, Problem> {
        let migration = self.existing(fence.migration)?;
        let run_is_over = migration.run != fence.run && !defects::is(Defect::SkipRunCheck);
        let epoch_is_over = migration.epoch != fence.epoch && !defects::is(Defect::SkipEpochCheck);
        if run_is_over || epoch_is_over {
            let Fence { run: Run(run), epoch: Epoch(epoch), .. } = fence;
            return Err(Problem::new(
                Code::Stale,
                format!("entry of run {run}, epoch {epoch}"),
                format!("the migration is at run {}, epoch {}", migration.run, migration.epoch),
                "nothing: the present owner goes on",
            )
            .of(&migration.dataset));
        }
        Ok(migration)
    }

    /// The [fenced](Self::fenced) migration, if it is at `step`. The refusal calls the entry `what`.
    fn fenced_at(&self, fence: Fence, step: Phase, what: &str) -> Result<&Migration, Problem> {
        let migration = self.fenced(fence)?;
        if migration.step() == step { Ok(migration) } else { Err(wrong_phase(migration, what)) }
    }

    fn existing(&self, id: MigrationId) -> Result<&Migration, Problem> {
        self.migrations.get(&id).ok_or_else(|| unknown(id))
    }

    /// Changes one migration and keeps indexes, times and history in step. The closure says what happened; `None`
    /// leaves no line in the history.
    fn change(
        &mut self,
        id: MigrationId,
        stamp: Stamp<'_>,
        change: impl FnOnce(&mut Migration) -> Option<HistoryEvent>,
    ) {
        let Some(migration) = self.migrations.get_mut(&id) else { return };
        let (before, place, part) = (migration.phase, Place::owned(migration), Part::of(migration));
        let had_round = migration.round().is_some();
        let (progress, awaited) = ((migration.run, migration.step()), outages::awaited(migration));
        let said = change(migration);
        if stamp.format >= Format::COMPLETE_RECORD {
            migration.keep_approved_plan();
        }
        if progress != (migration.run, migration.step()) {
            migration.outage = None;
        }
        let awaits = outages::awaited(migration);
        let after = migration.phase;
        // A round that needs nobody leaves no line: there are thousands of them.
        let is_routine = (before, after) == (Phase::Committed, Phase::Committed);
        let said = said.filter(|_| !(is_routine && (had_round || migration.round().is_some())));
        if before != after {
            migration.changed_at = stamp.at_millis;
            if let Some(set) = self.by_phase.get_mut(&before).filter(|_| !defects::is(Defect::CountsDrift)) {
                set.remove(&id);
            }
            self.by_phase.entry(after).or_default().insert(id);
        }
        self.due.moved(place, Place::owned(migration));
        if let Some(event) = said {
            remember(migration, stamp, event);
        }
        // After the history, which tells a rejection from a cancellation.
        self.tally.changed(migration, part, Part::of(migration));
        if before != after && !migration.claims_target() {
            let key = Claim::of(&migration.target_connection, &migration.target);
            if self.claims.get(&key) == Some(&id) {
                self.claims.remove(&key);
            }
        }
        if awaited != awaits {
            outages::moved(self, stamp, id, awaited, awaits);
        }
    }
}

/// A history of more lines than this grows as lists do, by doubling.
const LONG_HISTORY: usize = 16;

fn remember(migration: &mut Migration, stamp: Stamp<'_>, event: HistoryEvent) {
    if migration.history.len() >= HISTORY_LIMIT {
        migration.history.remove(0);
    }
    let mut item = HistoryItem {
        index: stamp.index,
        at_millis: stamp.at_millis,
        actor: if defects::is(Defect::HistoryWithoutActor) { String::new() } else { stamp.actor.to_owned() },
        run: migration.run,
        phase: migration.phase,
        what: event.sentence(),
        // Snapshots of earlier formats have no room for it, and must hold the whole state.
        stated_event: (stamp.format >= Format::KINDS).then(|| Box::new(event)),
        recovered: crate::migration::history::RecoveredEvent::Nothing,
    };
    item.recover_event();
    if migration.history.len() < LONG_HISTORY {
        // Most have a handful of lines, and there may be a million of them.
        migration.history.reserve_exact(1);
    }
    migration.history.push(item);
}

fn unknown(id: MigrationId) -> Problem {
    Problem::new(Code::NotFound, format!("migration {id}"), "there is no such migration", "list the migrations")
}

/// Does something for each of many; what is refused for one does not hold up the others.
pub(crate) fn each<T: Item>(
    state: &mut State,
    items: &[T],
    mut act: impl FnMut(&mut State, &T) -> Result<(), Problem>,
) -> Answer {
    let mut refused = Vec::new();
    for item in items {
        if let Err(problem) = act(state, item) {
            refused.push((item.migration(), problem));
        }
    }
    match (refused.len(), items.len()) {
        (0, _) => Answer::Applied,
        (1, 1) => Answer::Refused(refused.remove(0).1),
        _ => Answer::Partly(refused),
    }
}

/// Items of a bulk entry: each names a migration.
pub(crate) trait Item {
    fn migration(&self) -> MigrationId;
}

impl Item for MigrationId {
    fn migration(&self) -> MigrationId {
        *self
    }
}

impl Item for (MigrationId, Hash256) {
    fn migration(&self) -> MigrationId {
        self.0
    }
}
