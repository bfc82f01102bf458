//! Everything that goes on only when a person acts, with one item for each policy and cause.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_decisions::cutover::deployed::early_moves;
use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_ledger::outage::Resource;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::proposals::{ProposalKind, ProposalState};
use skein_ledger::repositories::{CodeQuestion, FollowedRepository};
use skein_ledger::{Migration, State};
use skein_model::ids::{MigrationId, PolicyName, TableName};
use skein_model::loss::{LossKind, LossQuestion};
use skein_model::problem::Code;
use skein_model::shown;
use skein_policy::PolicyRepository;

use super::blocking::{self, BlockedTables};
use crate::api::{Actor, Condition, Filter, NextKind, NextStep, PendingVersion, policy_rejection};
use crate::judgement::{Dependants, Judge, Judgement};
use crate::next_step;

/// Characters of an example's reason. The table's page has all of it.
const REASON_CHARS: usize = 200;

/// What an item waits for. Its `condition` is more exact.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum InboxKind {
    /// A cut-over needs an approval or a confirmation, or is held up. Without a `cutover`: the fleet cannot request it.
    Cutover,
    /// Migrations have failed permanently.
    Quarantined,
    /// Migrations are paused, also for an anomaly. With the code `DOCUMENT_MISSING`: tables in any phase lack plans or evidence.
    Paused,
    /// Followed tables lag by more than their `maxLag`. With the code `LATE_WRITE`: tables lack rows that were written after their cut-over.
    /// With the code `CONNECTION_RESTING`: tables wait for a connection or a disk that is down, full or read-only.
    /// With the code `TARGET_MODIFIED`: tables have lost partitions since their cut-over.
    /// With the code `CONNECTION_UNKNOWN`: no node qualifies for the tables.
    Lagging,
    /// Plans need an approval. Without an example: a version of the policy needs one.
    Approval,
    /// An approver has rejected the newest version of the policy.
    Rejected,
    /// Policies cannot start, because they run after a rolled-back table, a rejected plan, or a policy that nobody has applied.
    Blocking,
    /// The agent has open proposals for wishes, or suggestions.
    Proposal,
    /// Partitions were rolled back, and are not followed until their tables are resumed.
    Held,
    /// Scans found code that still writes the sources.
    Writers,
    /// Probations have ended.
    Retirement,
    /// A scan of a followed repository has a question about its code.
    CodeQuestion,
    /// A followed repository needs a person. With the code `CONNECTION_RESTING`: Skein waits for the forge, and nobody need act.
    Repository,
}

impl InboxKind {
    /// The kind of the item that has the tables in this condition, if they wait for a person.
    fn of(condition: Condition) -> Option<Self> {
        use Condition as C;
        Some(match condition {
            C::CutoverHeldUp | C::CutoverApproval | C::CutoverConfirmation => Self::Cutover,
            C::Quarantined => Self::Quarantined,
            C::Paused | C::PausedByRequest | C::ClearValues | C::MissingDocuments => Self::Paused,
            C::MissingRows | C::LostPartitions | C::NoQualifiedNode | C::Outage | C::Overdue => Self::Lagging,
            C::Approval => Self::Approval,
            C::Blocking => Self::Blocking,
            C::Held => Self::Held,
            C::UnmovedWriters => Self::Writers,
            C::ProbationEnded => Self::Retirement,
            _ => return None,
        })
    }
}

/// Tables of one policy that wait for the same thing.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct InboxItem {
    /// Its kind.
    pub kind: InboxKind,
    /// The condition of its tables. Null if it is about the policy itself.
    #[serialize_always]
    pub condition: Option<Condition>,
    /// It, in a sentence.
    pub summary: String,
    /// The policy.
    pub policy: PolicyName,
    /// The policy's team.
    pub team: String,
    /// The number of its tables.
    pub tables: u64,
    /// Since when the first of them waits, milliseconds since 1970.
    pub since: u64,
    /// The code of their problem.
    #[serialize_always]
    pub code: Option<Code>,
    /// The table that has waited longest.
    #[serialize_always]
    pub example: Option<InboxExample>,
    /// The number of the cut-over.
    #[serialize_always]
    pub cutover: Option<u64>,
    /// The narrowest query of `/v1/migrations` that lists all of its tables.
    pub query: String,
    /// The arguments of the `skein` command that shows more. It changes nothing.
    pub command: Vec<String>,
    /// Whether the caller may act on it.
    pub is_mine: bool,
    /// The next step of its tables, which names the agent's fix if one waits.
    pub next: Option<NextStep>,
    /// The tables that it keeps from starting through `spec.run.after`. The summary has their number too.
    pub blocks: Option<BlockedTables>,
    /// The loss that its tables ask about, added up over them. `POST /v1/policies/{name}/accept` takes its answer.
    pub loss: Option<LossQuestion>,
    /// The question about code. `POST /v1/policies/{name}/answers` takes its answer.
    pub question: Option<InboxQuestion>,
    /// Its tables.
    #[serde(skip)]
    pub migrations: Vec<MigrationId>,
}

/// A question about the code of a followed repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InboxQuestion {
    /// The repository, as the policy names it.
    pub repository: String,
    /// The question.
    pub question: CodeQuestion,
}

/// One table of an item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InboxExample {
    /// Its migration.
    pub id: MigrationId,
    /// The source table.
    pub dataset: TableName,
    /// The cause of its problem.
    pub why: Option<String>,
}

/// What the tables of one item have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ItemKey<'a> {
    condition: Condition,
    code: Option<Code>,
    resource: Option<&'a Resource>,
    cutover: Option<u64>,
    blocks_others: bool,
    loss: Option<LossKind>,
}

impl InboxItem {
    /// Whether it is a version of its policy that needs an approval.
    #[must_use]
    pub fn is_about_pending_version(&self) -> bool {
        self.kind == InboxKind::Approval && self.example.is_none()
    }

    /// Whether it only tells of a forge's outage, which ends without a person.
    #[must_use]
    pub fn waits_for_forge(&self) -> bool {
        self.kind == InboxKind::Repository && self.code == Some(Code::ConnectionResting)
    }

    /// The condition that it is as urgent as.
    fn rank(&self) -> Condition {
        let has_fix = self.next.as_ref().is_some_and(|step| step.kind == NextKind::ReviewFix);
        match self.condition {
            Some(condition) if has_fix => condition.min(Condition::CutoverRuns),
            Some(condition) => condition,
            None if self.is_about_pending_version() => Condition::Approval,
            None if self.waits_for_forge() => Condition::Published,
            None => Condition::Working,
        }
    }
}

/// The items of these policies, by urgency and age. The caller sets [`InboxItem::is_mine`].
#[must_use]
pub fn waiting(state: &State, policies: &[&PolicyRecord], now: u64) -> Vec<InboxItem> {
    let judge = Judge::new(state, now);
    let mut items = Vec::new();
    for record in policies {
        for mut item in by_cause(&judge, record) {
            // Only a person can choose between the ways out of a blocking item, so it has no next step.
            if item.kind != InboxKind::Blocking {
                item.next = next_step::of_tables(&judge, record, &item.migrations);
            }
            items.push(item);
        }
        items.extend(of_unapplied_policies(state, record, judge.dependants()));
        items.extend(of_newest_version(state, record));
        items.extend(of_proposals(state, record));
        items.extend(of_repositories(state, record));
        items.extend(of_questions(state, record));
        items.extend(of_postponed_cutover(state, record));
    }
    items.iter_mut().filter_map(|item| item.next.as_mut()).for_each(|step| next_step::name_tables(state, step));
    items.sort_by_key(|item| (item.rank(), item.kind, item.since));
    items
}

/// Adds the items of plans that belong to other policies, and wait for the team that protects their sources.
pub fn add_plans<'a>(judge: &Judge<'a>, items: &mut Vec<InboxItem>, plans: impl Iterator<Item = &'a Migration>) {
    let mut by_policy: BTreeMap<&PolicyName, Vec<Judgement<'a>>> = BTreeMap::new();
    for table in plans {
        by_policy.entry(&table.policy).or_default().push(judge.table(table));
    }
    items.extend(by_policy.iter().filter_map(|(name, tables)| of_tables(judge.state.policies().get(*name)?, tables)));
    items.sort_by_key(|item| (item.rank(), item.kind, item.since));
}

/// The items of a policy's tables.
fn by_cause<'a>(judge: &Judge<'a>, record: &'a PolicyRecord) -> Vec<InboxItem> {
    let is_awaited = judge.dependants().wait_for(&record.policy.name);
    let mut causes: BTreeMap<ItemKey<'_>, Vec<Judgement<'a>>> = BTreeMap::new();
    for judged in judge.waiting(record) {
        let Judgement { state, table, condition, .. } = judged;
        let outage = state.outage_of(table).filter(|_| condition == Condition::Outage);
        // A table that asks about several kinds of loss is in the item of each.
        let mut losses: Vec<_> = questions(&judged).iter().map(|question| Some(question.answer.kind)).collect();
        if losses.is_empty() {
            losses.push(None);
        }
        for loss in losses {
            let key = ItemKey {
                condition,
                code: judged.code(),
                resource: outage.map(|outage| &outage.cause.resource),
                cutover: state.cutover_of(table).filter(|_| condition.is_cutover()).map(|cutover| cutover.number),
                blocks_others: is_awaited && table.is_unfinished(),
                loss,
            };
            causes.entry(key).or_default().push(judged.clone());
        }
    }
    let mut items = Vec::new();
    for (key, tables) in &causes {
        let Some(mut item) = of_tables(record, tables) else { continue };
        let asked = tables.iter().flat_map(|judged| questions(judged)).copied();
        item.loss = asked.filter(|one| Some(one.answer.kind) == key.loss).reduce(LossQuestion::joined);
        if let Some(loss) = item.loss {
            item.summary = format!("{} would lose {loss}", shown::counted(item.tables, "table"));
        }
        if key.blocks_others {
            let behind = judge.dependants().tables_behind(&item.policy);
            item.summary += &format!(", which blocks {}", shown::counted(behind, "other table"));
            item.blocks = Some(BlockedTables { tables: behind, advice: blocking::advice(tables[0].table).to_owned() });
        }
        items.push(item);
    }
    items
}

fn questions<'j>(judged: &'j Judgement<'_>) -> &'j [LossQuestion] {
    judged.problem.as_deref().map_or(&[], LossQuestion::of)
}

fn words(command: &[&str]) -> Vec<String> {
    command.iter().copied().map(str::to_owned).collect()
}

/// The item of some tables with one cause.
fn of_tables(record: &PolicyRecord, tables: &[Judgement<'_>]) -> Option<InboxItem> {
    let oldest = tables.iter().min_by_key(|judged| judged.since)?;
    let Judgement { state, table, condition, since, .. } = *oldest;
    let policy = record.policy.name.0.as_str();
    let count = tables.len() as u64;
    let cutover = state.cutover_of(table).filter(|_| condition.is_cutover());
    let command = match (cutover, condition) {
        (Some(cutover), _) => words(&["cutovers", &cutover.number.to_string()]),
        (_, Condition::Approval) => words(&["approvals", "--policy", policy]),
        (_, Condition::UnmovedWriters) => words(&["consumers", "list", "--policy", policy]),
        (_, Condition::ProbationEnded) => words(&["retire", "--policy", policy, "--dry-run"]),
        (_, Condition::NoQualifiedNode) => words(&["fleet", "show"]),
        _ => words(&["show", &table.id.to_string()]),
    };
    let summary = cutover.map_or_else(|| summary(oldest, count), |cutover| summary_of_cutover(oldest, cutover));
    Some(InboxItem {
        condition: Some(condition),
        tables: count,
        code: oldest.code().filter(|_| cutover.is_none()),
        example: Some(InboxExample { id: table.id, dataset: table.dataset.clone(), why: reason(oldest) }),
        cutover: cutover.map(|cutover| cutover.number),
        query: filter(oldest).query(),
        command,
        migrations: tables.iter().map(|judged| judged.table.id).collect(),
        ..of_policy(record, InboxKind::of(condition)?, summary, since)
    })
}

fn summary(judged: &Judgement<'_>, count: u64) -> String {
    let Judgement { state, table, condition, .. } = *judged;
    let counted = |one, several| shown::counted_as(count, one, several);
    match (condition, state.outage_of(table)) {
        (Condition::Outage, Some(outage)) => {
            state.with_node_names(&format!("{} for {}", counted("table waits", "tables wait"), outage.cause.resource))
        }
        (Condition::Quarantined, _) if table.compared.is_some() => {
            counted("table differs from its source", "tables differ from their sources")
        }
        (Condition::Blocking, _) if table.is_rejected() => counted("plan was rejected", "plans were rejected"),
        (Condition::Blocking, _) if table.phase.is_abandoned() => {
            counted("table was rolled back", "tables were rolled back")
        }
        _ => condition.sentence(count),
    }
}

fn summary_of_cutover(judged: &Judgement<'_>, cutover: &Cutover) -> String {
    let what = match (judged.condition, reason(judged)) {
        (Condition::CutoverApproval, _) => match &cutover.problem {
            Some(problem) => format!("waits for a new approval: {}", problem.why),
            None => "waits for an approval".to_owned(),
        },
        (_, Some(cause)) if cutover.step == CutoverStep::MergeBack => {
            format!("needs its writers to be stopped until the old code is in place: {cause}")
        }
        (_, Some(cause)) if cutover.step == CutoverStep::Merge => {
            format!("needs its writers to be stopped until its pull requests are merged: {cause}")
        }
        (Condition::CutoverConfirmation, _) => "waits until its writers are stopped".to_owned(),
        (_, Some(cause)) => format!("is held up: {cause}"),
        (_, None) => format!("is being reverted: {}", cutover.revert_warning(judged.state).unwrap_or_default()),
    };
    format!("Cut-over {} of {} {what}", cutover.number, shown::counted(cutover.tables.len() as u64, "table"))
}

fn reason(judged: &Judgement<'_>) -> Option<String> {
    let Some(problem) = judged.problem.as_deref() else {
        return Some(shown::shortened(&judged.table.open_review()?.question, REASON_CHARS));
    };
    let why = shown::shortened(&problem.why, REASON_CHARS);
    Some(match problem.code {
        // The system's error follows a path, so the reason is not cut short.
        _ if judged.actor() == Actor::Operator => problem.why.clone(),
        // Only the subject of these problems names the file.
        Code::SourceChanged | Code::FileDamaged => format!("{}: {why}", problem.what),
        _ => why,
    })
}

/// The narrowest filter that lists all tables of the item.
fn filter(judged: &Judgement<'_>) -> Filter {
    let table = judged.table;
    let mut filter = Filter { policy: Some(table.policy.0.clone()), ..Filter::default() };
    match judged.condition {
        Condition::Quarantined
        | Condition::Paused
        | Condition::PausedByRequest
        | Condition::ClearValues
        | Condition::Approval
        | Condition::Blocking => {
            filter.phase = Some(table.phase.to_string());
            filter.code = judged.code().map(|code| code.to_string());
        }
        Condition::UnmovedWriters => filter.consumers = Some("writers".to_owned()),
        Condition::MissingRows | Condition::LostPartitions | Condition::ProbationEnded => {
            filter.state = Some("attention".to_owned());
            filter.stage = Some("handed-over,retired".to_owned());
        }
        _ => filter.state = Some("attention".to_owned()),
    }
    filter
}

/// A policy that does not exist has no team, so the item belongs to the policy that waits for it.
fn of_unapplied_policies(state: &State, record: &PolicyRecord, dependants: &Dependants<'_>) -> Option<InboxItem> {
    let policy = &record.policy.name;
    let unapplied = state.awaited_by(policy).into_iter().filter(|name| !state.policies().contains_key(*name));
    let names: Vec<&str> = unapplied.map(|name| name.0.as_str()).collect();
    let own = state.count_unstarted(policy);
    let subject = match names.as_slice() {
        _ if own == 0 => return None,
        [] => return None,
        [name] => format!("Policy {name} has"),
        _ => format!("Policies {} have", names.join(", ")),
    };
    let tables = own + dependants.tables_behind(policy);
    let summary = format!("{subject} not been applied, which blocks {}", shown::counted(tables, "table"));
    let advice = format!("Apply {}, or change `run.after` and apply {policy} again.", names.join(", "));
    Some(InboxItem {
        tables: own,
        blocks: Some(BlockedTables { tables, advice }),
        command: words(&["list", "--policy", &policy.0]),
        ..of_policy(record, InboxKind::Blocking, summary, record.applied_at)
    })
}

fn of_newest_version(state: &State, record: &PolicyRecord) -> Option<InboxItem> {
    if let Some(rejection) = record.rejection() {
        return Some(InboxItem {
            command: words(&["policies", "show", &record.policy.name.0]),
            ..of_policy(record, InboxKind::Rejected, policy_rejection(state, record)?, rejection.at_millis)
        });
    }
    if !PendingVersion::waits_alone(state, record) {
        return None;
    }
    let summary = format!("Version {} of the policy waits for an approval", record.generation);
    let next = next_step::of_pending_version(record);
    Some(InboxItem {
        command: next.command.clone(),
        next: Some(next),
        ..of_policy(record, InboxKind::Approval, summary, record.applied_at)
    })
}

/// The item of wishes and suggestions. The fix of a stuck table is the next step of that table's item.
fn of_proposals(state: &State, record: &PolicyRecord) -> Option<InboxItem> {
    let own = state.proposals().iter().filter(|(_, proposal)| {
        proposal.made.policy == record.policy.name && proposal.made.kind != ProposalKind::Stuck
    });
    let open: Vec<_> = own.filter(|(_, proposal)| proposal.state(state) == ProposalState::Open).collect();
    let (number, oldest) = *open.iter().min_by_key(|(_, proposal)| proposal.at_millis)?;
    let summary =
        shown::counted_as(open.len() as u64, "proposal waits for a decision", "proposals wait for a decision");
    Some(InboxItem {
        tables: open.iter().flat_map(|(_, proposal)| &proposal.made.tables).collect::<BTreeSet<_>>().len() as u64,
        command: words(&["proposals", "--policy", &record.policy.name.0]),
        next: Some(next_step::of_proposal(record, *number, &oldest.made.summary)),
        ..of_policy(record, InboxKind::Proposal, summary, oldest.at_millis)
    })
}

/// One item for each repository that needs a person, and one for all that wait for their forge.
fn of_repositories(state: &State, record: &PolicyRecord) -> Vec<InboxItem> {
    let policy = &record.policy.name;
    let item = |summary: String, since: u64| InboxItem {
        command: words(&["consumers", "list", "--policy", &policy.0]),
        ..of_policy(record, InboxKind::Repository, summary, since)
    };
    let mut items = Vec::new();
    let mut outages = Vec::new();
    for PolicyRepository { name, .. } in record.repositories().iter().flat_map(|all| &all.include) {
        match state.followed(policy, name) {
            Some(FollowedRepository { problem: Some(problem), is_outage: true, since_millis, .. }) => {
                outages.push((*since_millis, problem));
            }
            Some(FollowedRepository { problem: Some(problem), since_millis, .. }) => {
                let summary = format!("Repository {name} needs a person: {}; {}", problem.why, problem.next);
                items.push(item(summary, *since_millis));
            }
            _ => {}
        }
    }
    for (name, problem) in early_moves(state, record) {
        let since = state.followed(policy, name).map_or(record.applied_at, |followed| followed.since_millis);
        items.push(item(format!("Repository {name} needs a person: {}; {}", problem.why, problem.next), since));
    }
    if let Some((since, problem)) = outages.iter().min_by_key(|(since, _)| *since) {
        let waiting = shown::counted_as(outages.len() as u64, "repository waits", "repositories wait");
        let why = shown::shortened(&problem.why, REASON_CHARS);
        let summary = format!("{waiting} for the forge, and Skein tries again by itself: {why}");
        items.push(InboxItem { code: Some(Code::ConnectionResting), ..item(summary, *since) });
    }
    items
}

fn of_questions(state: &State, record: &PolicyRecord) -> Vec<InboxItem> {
    let policy = &record.policy.name;
    let item = |(repository, question): (&str, &CodeQuestion)| {
        let summary = format!("A question about {repository}: {}:{}", question.file, question.line);
        let since = state.followed(policy, repository).map_or(record.applied_at, |followed| followed.since_millis);
        InboxItem {
            tables: question.table.is_some().into(),
            command: words(&["consumers", "list", "--policy", &policy.0]),
            question: Some(InboxQuestion { repository: repository.to_owned(), question: question.clone() }),
            ..of_policy(record, InboxKind::CodeQuestion, summary, since)
        }
    };
    state.open_questions(policy).into_iter().map(item).collect()
}

fn of_postponed_cutover(state: &State, record: &PolicyRecord) -> Option<InboxItem> {
    let problem = state.cutover_obstacle(&record.policy.name)?;
    let table = problem.dataset.as_ref().map(|table| format!("{table}: ")).unwrap_or_default();
    let summary = format!("Skein cannot request the cut-over: {table}{}; {}", problem.why, problem.next);
    Some(InboxItem {
        command: words(&["cutover", "--policy", &record.policy.name.0, "--dry-run"]),
        ..of_policy(record, InboxKind::Cutover, summary, record.applied_at)
    })
}

fn of_policy(record: &PolicyRecord, kind: InboxKind, summary: String, since: u64) -> InboxItem {
    InboxItem {
        kind,
        condition: None,
        summary,
        policy: record.policy.name.clone(),
        team: record.policy.owner.clone(),
        tables: 0,
        since,
        code: None,
        example: None,
        cutover: None,
        query: Filter { policy: Some(record.policy.name.0.clone()), ..Filter::default() }.query(),
        command: Vec::new(),
        is_mine: false,
        next: None,
        blocks: None,
        loss: None,
        question: None,
        migrations: Vec::new(),
    }
}
