//! Which event an entry is.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::entry::{Fence, Request, TransferReason};
use skein_ledger::fold::{Fold, Proposal};
use skein_ledger::migration::HistoryItem;
use skein_ledger::migration::history::with_reason;
use skein_ledger::outage::{BlockedJob, OutageChange};
use skein_ledger::{Answer, Entry, Migration, Phase, State};
use skein_model::ids::{Generation, MigrationId, NodeId, PolicyName};
use skein_model::plan::BatchTotals;
use skein_model::problem::Problem;
use skein_model::shown;

use super::{Happened, Part};
use crate::api::{EventKind, Transfer, TransferCause};

/// What an event tells of the state before its entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Before {
    /// The owner of the migrations that are transferred.
    owner: Option<NodeId>,
    /// The generation of the policy that is applied.
    generation: Option<Generation>,
}

impl Before {
    /// What will be asked about `entry`, which is not applied yet. It costs a look-up at most.
    #[must_use]
    pub fn of(entry: &Entry, state: &State) -> Self {
        match entry {
            Entry::Transferred { items, .. } => {
                let first = items.first().and_then(|item| state.migration(item.migration));
                Self { owner: first.map(|migration| migration.owner), generation: None }
            }
            Entry::PolicyApplied { policy, .. } => {
                Self { owner: None, generation: state.policies().get(&policy.name).map(|record| record.generation) }
            }
            _ => Self::default(),
        }
    }
}

pub(super) fn happened(
    index: u64,
    proposal: &Proposal<Entry>,
    answer: &Answer,
    before: &Before,
    state: &State,
) -> Option<Happened> {
    if matches!(answer, Answer::Refused(_) | Answer::Unchanged) {
        return None;
    }
    let moment = Moment { index, state };
    let said = match &proposal.entry {
        Entry::PolicyApplied { policy, .. } => moment.policy(&policy.name, answer, before)?,
        Entry::TablesFound { policy, .. } => moment.found(policy, answer)?,
        entry => moment.work(entry).or_else(|| moment.request(entry)).or_else(|| moment.nodes(entry, before))?,
    };
    let Said { kind, mut detail, mut migrations, policy, nodes, transfer } = said;
    if state.format() < skein_wire::Format::VALUE_FORMS {
        skein_model::shown::hide_quoted_values(&mut detail);
    }
    if let Answer::Partly(refused) = answer {
        // One that was named twice may have been changed the first time and refused the second.
        migrations.retain(|id| moment.line(*id).is_some() || refused.iter().all(|(refused, _)| refused != id));
        if migrations.is_empty() {
            return None;
        }
    }
    if let Entry::Approved { .. } | Entry::Rejected { .. } = proposal.entry {
        // If it decided a version too, it may have changed other tables of that policy.
        let named = migrations.iter().filter_map(|id| state.migration(*id));
        let policies: BTreeSet<&PolicyName> = named.map(|migration| &migration.policy).collect();
        let all = policies.into_iter().filter_map(|name| state.policies().get(name)).flat_map(|one| &one.migrations);
        migrations.extend(all.filter(|id| moment.line(**id).is_some()));
    }
    let mut parts: BTreeMap<&PolicyName, Vec<(MigrationId, Phase)>> = BTreeMap::new();
    parts.extend(policy.map(|policy| (policy, Vec::new())));
    migrations.sort_unstable();
    migrations.dedup();
    for migration in migrations.iter().filter_map(|id| state.migration(*id)) {
        parts.entry(&migration.policy).or_default().push((migration.id, migration.phase));
    }
    let part = |(policy, migrations): (&PolicyName, _)| Part { policy: policy.clone(), migrations };
    let parts = parts.into_iter().map(part).collect();
    let (at_millis, actor) = (proposal.at_millis, proposal.actor.clone());
    Some(Happened { index, at_millis, actor, kind, detail, parts, nodes, transfer })
}

/// What is said of an entry, and what it is about.
struct Said<'a> {
    kind: EventKind,
    detail: String,
    migrations: Vec<MigrationId>,
    policy: Option<&'a PolicyName>,
    nodes: Vec<NodeId>,
    transfer: Option<Transfer>,
}

fn said<'a>(kind: EventKind, migrations: Vec<MigrationId>, detail: impl Into<String>) -> Said<'a> {
    Said { kind, detail: detail.into(), migrations, policy: None, nodes: Vec::new(), transfer: None }
}

/// The state right after an entry.
struct Moment<'a> {
    index: u64,
    state: &'a State,
}

impl<'a> Moment<'a> {
    /// The item that the entry added to a migration's history.
    fn item(&self, id: MigrationId) -> Option<&'a HistoryItem> {
        self.state.migration(id)?.history.last().filter(|last| last.index == self.index)
    }

    /// Its stored sentence.
    fn line(&self, id: MigrationId) -> Option<&'a str> {
        self.item(id).map(|item| item.what.as_str())
    }

    /// The same, or what is said where there is none.
    fn line_or(&self, id: MigrationId, otherwise: &str) -> String {
        self.line(id).unwrap_or(otherwise).to_owned()
    }

    /// What is said of several migrations at once; one alone has its own line.
    fn of_several(&self, kind: EventKind, ids: Vec<MigrationId>, together: &str) -> Said<'a> {
        let detail = match ids.as_slice() {
            [one] => self.line_or(*one, together),
            _ => together.to_owned(),
        };
        said(kind, ids, detail)
    }

    fn policy(&self, name: &PolicyName, answer: &Answer, before: &Before) -> Option<Said<'a>> {
        let (name, record) = self.state.policies().get_key_value(name)?;
        let Answer::PolicyApplied { created, superseded, kept, .. } = answer else { return None };
        // A repeated request gets the first answer, and nothing happens.
        if before.generation == Some(record.generation) {
            return None;
        }
        let many = |ids: &[MigrationId]| shown::number(ids.len() as u64);
        let detail = format!(
            "generation {} was applied{}; datasets: {} new, {} of earlier ones superseded, {} published already",
            record.generation,
            if record.pending().is_some() { " and waits for an approval" } else { "" },
            many(created),
            many(superseded),
            many(kept)
        );
        let migrations = [created.as_slice(), superseded, kept].concat();
        Some(Said { policy: Some(name), ..said(EventKind::PolicyApplied, migrations, detail) })
    }

    fn found(&self, name: &PolicyName, answer: &Answer) -> Option<Said<'a>> {
        let (name, _) = self.state.policies().get_key_value(name)?;
        let Answer::PolicyApplied { created, .. } = answer else { return None };
        let detail = format!("{} new tables match the policy", shown::number(created.len() as u64));
        Some(Said { policy: Some(name), ..said(EventKind::PolicyApplied, created.clone(), detail) })
    }

    /// What owners record.
    fn work(&self, entry: &Entry) -> Option<Said<'a>> {
        let one = |kind, fence: &Fence, detail: String| said(kind, vec![fence.migration], detail);
        let from_history =
            |kind, fence: &Fence, otherwise: &str| one(kind, fence, self.line_or(fence.migration, otherwise));
        let because = |kind, fence: &Fence, problem: &Problem| {
            one(kind, fence, format!("{}: {}", self.line_or(fence.migration, problem.code.as_str()), problem.why))
        };
        Some(match entry {
            Entry::PreparationStarted(fences) => {
                let ids = fences.iter().map(|fence| fence.migration).collect();
                self.of_several(EventKind::PreparationStarted, ids, "inspection and planning began")
            }
            Entry::Planned { fence, .. } | Entry::ApprovalAsked(fence, _) => {
                from_history(EventKind::Planned, fence, "a plan was made")
            }
            Entry::Replanned { fence, why, .. } | Entry::Postponed { fence, why, .. } => {
                from_history(EventKind::PreparationStarted, fence, why)
            }
            Entry::RoundClosed { fence, recorded: Some(_), .. } => {
                let number = self.state.migration(fence.migration)?.following.as_ref()?.rounds;
                one(EventKind::Round, fence, format!("round {number} is done"))
            }
            Entry::TaskEnded { fence, .. } => from_history(EventKind::Task, fence, "its task has ended"),
            Entry::WrittenLate { fence, problem, .. } => from_history(EventKind::Differs, fence, &problem.why),
            Entry::LateFilesListed { fence, files } => {
                let detail = format!("{} with late files", shown::partitions(files.partition_count));
                from_history(EventKind::Round, fence, &detail)
            }
            Entry::CutoverAdvanced { number, migrations, to, .. } => {
                said(EventKind::Cutover, migrations.clone(), format!("cut-over {number}: {}", to.name()))
            }
            Entry::LagChanged { fence, lag } => {
                one(EventKind::Round, fence, format!("{} behind the source", shown::partitions(lag.behind.into())))
            }
            Entry::Refused { fence, problem, .. } => because(EventKind::Refused, fence, problem),
            Entry::BatchStarted { fence, batch, attempt, runner } => {
                let detail = format!("batch {batch} began on node {runner} (attempt {attempt})");
                one(EventKind::BatchStarted, fence, detail)
            }
            Entry::BatchReturned { fence, batch, .. } => {
                one(EventKind::BatchReturned, fence, format!("batch {batch} came back unfinished"))
            }
            Entry::BatchDone { fence, batch, .. } if self.state.migration(fence.migration)?.is_check_batch(*batch) => {
                one(EventKind::BatchDone, fence, format!("check batch {batch} is done"))
            }
            Entry::BatchDone { fence, batch, totals, .. } => {
                let mut detail = format!("batch {batch} is done: {}", rows(totals));
                if let Some(item) = self.item(fence.migration) {
                    detail += &format!("; {}", item.shown());
                }
                one(EventKind::BatchDone, fence, detail)
            }
            Entry::BatchFailed { fence, problem, .. } => because(EventKind::BatchFailed, fence, problem),
            Entry::Outage(fence, OutageChange::Met { job, cause, .. }) => {
                let kind = if let BlockedJob::Batch(..) = job { EventKind::BatchFailed } else { EventKind::WorkFailed };
                let Problem { code, why, .. } = &cause.problem;
                one(kind, fence, format!("it waits for {}: {code}: {why}", cause.resource))
            }
            Entry::Outage(fence, OutageChange::Over) => {
                one(EventKind::Round, fence, "it no longer waits for an outage".to_owned())
            }
            Entry::WorkFailed { fence, problem, .. } => because(EventKind::WorkFailed, fence, problem),
            Entry::Differs { fence, problem, .. } => from_history(EventKind::Differs, fence, &problem.why),
            Entry::Compared { fence, verified, problem } => {
                let kind = if problem.is_some() { EventKind::Differs } else { EventKind::Task };
                from_history(kind, fence, &verified.summary)
            }
            Entry::PublishIntent { fence, .. } => from_history(EventKind::PublishIntent, fence, "it was validated"),
            Entry::Committed { fence, .. } => from_history(EventKind::Committed, fence, "published"),
            Entry::TombstoneStaged { fence, .. } => {
                one(EventKind::TombstoneStaged, fence, "its name is going to be taken back".to_owned())
            }
            Entry::Withdrawn { fence, .. } => from_history(EventKind::Withdrawn, fence, "withdrawn"),
            Entry::WithdrawRefused { fence, problem } => because(EventKind::WithdrawRefused, fence, problem),
            Entry::TombstoneReleased { fence } => {
                from_history(EventKind::NameReleased, fence, "the name is free again")
            }
            Entry::Collected { fence, .. } => from_history(EventKind::Collected, fence, "no staged file was left over"),
            _ => return None,
        })
    }

    /// What people ask for.
    fn request(&self, entry: &Entry) -> Option<Said<'a>> {
        let ids = |items: &[(MigrationId, _)]| items.iter().map(|(id, _)| *id).collect();
        Some(match entry {
            Entry::Approved { items, reason, .. } => {
                self.of_several(EventKind::Approved, ids(items), &with_reason("their plans were approved", reason))
            }
            Entry::Rejected { items, reason, .. } => {
                self.of_several(EventKind::Rejected, ids(items), &with_reason("their plans were rejected", reason))
            }
            Entry::VersionDecided { policy, generation, approve, reason } => {
                let (name, record) = self.state.policies().get_key_value(policy)?;
                let (kind, verb) =
                    if *approve { (EventKind::Approved, "approved") } else { (EventKind::Rejected, "rejected") };
                let detail = with_reason(&format!("version {generation} of policy {name} was {verb}"), reason);
                let tables = self.state.all_migrations_of(record);
                let changed = tables.filter(|table| !self.state.is_superseded(table) || self.line(table.id).is_some());
                let current = changed.map(|table| table.id);
                Said { policy: Some(name), ..said(kind, current.collect(), detail) }
            }
            Entry::TaskRequested { migrations, task, reason } => self.of_several(
                EventKind::Task,
                migrations.clone(),
                &with_reason(&format!("their {} is requested", task.name()), reason),
            ),
            Entry::RevertRequested { migrations, reason, .. } => self.of_several(
                EventKind::Cutover,
                migrations.clone(),
                &with_reason("their revert is requested", reason),
            ),
            Entry::CutoverRequested { migrations, .. } | Entry::CutoverDecided { migrations, .. } => said(
                EventKind::Cutover,
                migrations.clone(),
                self.line_or(*migrations.first()?, "a cut-over was decided on"),
            ),
            Entry::Requested { migrations, request, reason } => {
                let (kind, together) = match request {
                    Request::Pause => (EventKind::Paused, "paused by request"),
                    Request::Resume => (EventKind::Resumed, "resumed by request"),
                    Request::Cancel => (EventKind::Cancelled, "cancelled by request"),
                    Request::Retry => (EventKind::Retried, "the next run begins"),
                    Request::Rollback => (EventKind::RollbackRequested, "rollback begins"),
                };
                self.of_several(kind, migrations.clone(), &with_reason(together, reason))
            }
            _ => return None,
        })
    }

    /// Nodes come, go, and give migrations to each other.
    fn nodes(&self, entry: &Entry, before: &Before) -> Option<Said<'a>> {
        let about = |kind, nodes: Vec<NodeId>, detail: String| Said { nodes, ..said(kind, self.moved(), detail) };
        Some(match entry {
            Entry::Transferred { items, to, reason } => {
                let (cause, verb) = match reason {
                    TransferReason::Steal => (TransferCause::Steal, "stolen"),
                    TransferReason::Drain => (TransferCause::Drain, "taken over"),
                    // Released clients know no third cause, and here too the new owner had less to do.
                    TransferReason::Spread => (TransferCause::Steal, "taken over for following"),
                };
                let from = before.owner?;
                let transfer = Some(Transfer { from, to: *to, cause });
                let ids = items.iter().map(|item| item.migration).collect();
                let detail = format!("{verb} by node {to} from node {from}");
                Said { nodes: vec![from, *to], transfer, ..said(EventKind::Transferred, ids, detail) }
            }
            Entry::MemberAdmitted { node, address, .. } => {
                about(EventKind::NodeJoined, vec![*node], format!("it was admitted to the fleet, at {address}"))
            }
            Entry::MemberReplaced { old, new, .. } => {
                let detail = format!("it was node {old}, whose ledger was lost");
                about(EventKind::NodeJoined, vec![*new, *old], detail)
            }
            Entry::SessionOpened { node, session, .. } => {
                about(EventKind::NodeStarted, vec![*node], format!("it works, in session {session}"))
            }
            Entry::SessionClosed { node, .. } => about(EventKind::NodeLeft, vec![*node], "it said goodbye".to_owned()),
            Entry::SessionsExpired { sessions, mass } => {
                let nodes = sessions.iter().map(|(node, _)| *node).collect();
                let detail = if *mass { "silent for too long, many at once" } else { "silent for too long" };
                about(EventKind::NodeExpired, nodes, detail.to_owned())
            }
            Entry::DrainRequested { node, drain, reason } => {
                let detail = if *drain { "it is drained" } else { "it may be given work again" };
                about(EventKind::NodeDrained, vec![*node], with_reason(detail, reason))
            }
            Entry::MemberRemoved { node, reason } => {
                about(EventKind::NodeRemoved, vec![*node], with_reason("it was removed from the fleet", reason))
            }
            _ => return None,
        })
    }

    /// Migrations whose history says something of this entry. It looks at all, as the ledger does when a node comes or goes.
    fn moved(&self) -> Vec<MigrationId> {
        let concerned = |migration: &&Migration| migration.history.last().is_some_and(|line| line.index == self.index);
        self.state.migrations().values().filter(concerned).map(|migration| migration.id).collect()
    }
}

fn rows(totals: &BatchTotals) -> String {
    format!("{} read, {} written", shown::counted(totals.rows_in, "row"), shown::number(totals.rows_out))
}
