//! Everything that goes on only when a person acts, with one item for each policy and cause.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_decisions::cutover::blocker::{Blocker, missing_source};
use skein_ledger::cutover::{Cutover, CutoverDecision, CutoverStep};
use skein_ledger::fitness::Fitness;
use skein_ledger::outage::{Outage, Resource};
use skein_ledger::policies::PolicyRecord;
use skein_ledger::proposals::{ProposalKind, ProposalState};
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::{MigrationId, PolicyName, TableName};
use skein_model::loss::{LossKind, LossQuestion};
use skein_model::problem::{Code, Problem};
use skein_model::shown;

use super::blocking::{self, BlockedTables};
use super::tables_of;
use crate::api::{Filter, MissingRows, NextStep, PendingVersion, policy_rejection};
use crate::judgement::Dependants;
use crate::next_step::{self, OpenFixes};
use crate::stage::{PolicyScans, is_counted};

/// Characters of an example's reason. The table's page has all of it.
const REASON_CHARS: usize = 200;

/// What an item waits for, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum InboxKind {
    /// A cut-over needs an approval or a confirmation, or its command fails.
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
}

impl InboxKind {
    /// Whether writers may be waiting for it.
    pub(super) fn is_urgent(self) -> bool {
        self == Self::Cutover
    }
}

/// Tables of one policy that wait for the same thing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct InboxItem {
    /// Its kind.
    pub kind: InboxKind,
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
    pub code: Option<Code>,
    /// The table that has waited longest.
    pub example: Option<InboxExample>,
    /// The number of the cut-over.
    pub cutover: Option<u64>,
    /// The narrowest query of `/v1/migrations` that lists all of its tables.
    pub query: String,
    /// The arguments of the `skein` command that shows more. It changes nothing.
    pub command: Vec<String>,
    /// Whether the caller may act on it.
    pub is_mine: bool,
    /// The next step of its tables, which names the agent's fix if one waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<NextStep>,
    /// The tables that it keeps from starting through `spec.run.after`. The summary has their number too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocks: Option<BlockedTables>,
    /// The loss that its tables ask about, added up over them. `POST /v1/policies/{name}/accept` takes its answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss: Option<LossQuestion>,
    /// Its tables.
    #[serde(skip)]
    pub migrations: Vec<MigrationId>,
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

impl InboxExample {
    fn of(table: &Migration, why: Option<String>) -> Self {
        Self { id: table.id, dataset: table.dataset.clone(), why }
    }
}

/// What the waits of one item have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ItemKey<'a> {
    kind: InboxKind,
    code: Option<Code>,
    resource: Option<&'a Resource>,
    blocks_others: bool,
    loss: Option<LossKind>,
}

/// One reason for which a table waits.
#[derive(Clone, Copy)]
struct Wait<'a> {
    table: &'a Migration,
    kind: InboxKind,
    since: u64,
    problem: Option<&'a Problem>,
    /// Outages share the kind `Lagging` too.
    outage: Option<&'a Outage>,
}

impl Wait<'_> {
    /// Such a table is listed once, by [`of_missing_documents`].
    fn is_due_to_missing_documents(&self, state: &State) -> bool {
        if self.kind == InboxKind::Retirement {
            return state.lacks_essential_documents(self.table);
        }
        self.code() == Some(Code::DocumentMissing) && state.documents_problem(self.table).is_some()
    }

    /// Missing rows share the kind `Lagging`, because released clients fail on a kind that they do not know.
    fn missing_rows(&self) -> Option<MissingRows> {
        if self.kind == InboxKind::Lagging && self.outage.is_none() { MissingRows::of(self.table) } else { None }
    }

    fn questions(&self) -> &[LossQuestion] {
        self.problem.map_or(&[], LossQuestion::of)
    }

    fn code(&self) -> Option<Code> {
        if self.outage.is_some() {
            return Some(Code::ConnectionResting);
        }
        if self.missing_rows().is_some() { Some(Code::LateWrite) } else { self.problem.map(|problem| problem.code) }
    }
}

impl InboxItem {
    /// Adds that other tables wait for its own.
    fn blocking(mut self, state: &State, dependants: &Dependants<'_>) -> Self {
        if let Some(table) = self.example.as_ref().and_then(|example| state.migration(example.id)) {
            let tables = dependants.tables_behind(&self.policy);
            self.summary += &format!(", which blocks {}", shown::counted(tables, "other table"));
            self.blocks = Some(BlockedTables { tables, advice: blocking::advice(table).to_owned() });
        }
        self
    }

    /// Whether its tables lack rows that were written after their cut-over.
    #[must_use]
    pub fn is_about_missing_rows(&self) -> bool {
        self.kind == InboxKind::Lagging && self.code == Some(Code::LateWrite)
    }

    /// Whether its tables have lost partitions since their cut-over.
    #[must_use]
    pub fn is_about_lost_partitions(&self) -> bool {
        self.kind == InboxKind::Lagging && self.code == Some(Code::TargetModified)
    }

    /// Whether it is a version of its policy that needs an approval.
    #[must_use]
    pub fn is_about_pending_version(&self) -> bool {
        self.kind == InboxKind::Approval && self.example.is_none()
    }

    /// Whether its tables wait for a connection or a disk.
    #[must_use]
    pub fn is_about_outage(&self) -> bool {
        self.kind == InboxKind::Lagging && self.code == Some(Code::ConnectionResting)
    }
}

/// The items of these policies, by urgency and age. The caller sets [`InboxItem::is_mine`].
#[must_use]
pub fn waiting(state: &State, policies: &[&PolicyRecord], now: u64) -> Vec<InboxItem> {
    let mut items = Vec::new();
    let dependants = Dependants::of(state);
    for record in policies {
        let is_awaited = dependants.wait_for(&record.policy.name);
        let scans = PolicyScans::of(state, &record.policy.name);
        let mut causes: BTreeMap<ItemKey<'_>, Vec<Wait<'_>>> = BTreeMap::new();
        let all = candidates(state, record).into_iter().filter_map(|table| wait_of(state, table, &scans, now));
        for wait in all.filter(|wait| !wait.is_due_to_missing_documents(state)) {
            let resource = wait.outage.map(|outage| &outage.cause.resource);
            let blocks_others = is_awaited && wait.table.is_unfinished();
            // A table that asks about several kinds of loss is in the item of each.
            let mut losses: Vec<_> = wait.questions().iter().map(|question| Some(question.answer.kind)).collect();
            if losses.is_empty() {
                losses.push(None);
            }
            for loss in losses {
                let key = ItemKey { kind: wait.kind, code: wait.code(), resource, blocks_others, loss };
                causes.entry(key).or_default().push(wait);
            }
        }
        for (key, waits) in &causes {
            let Some(mut item) = of_tables(record, waits) else { continue };
            item.summary = state.with_node_names(&item.summary);
            let questions = waits.iter().flat_map(Wait::questions).copied();
            item.loss = questions.filter(|one| Some(one.answer.kind) == key.loss).reduce(LossQuestion::joined);
            if let Some(loss) = item.loss {
                item.summary = format!("{} would lose {loss}", shown::counted(item.tables, "table"));
            }
            items.push(if key.blocks_others { item.blocking(state, &dependants) } else { item });
        }
        if is_awaited {
            items.extend(of_ended_attempts(state, record).into_iter().map(|item| item.blocking(state, &dependants)));
        }
        items.extend(of_unapplied_policies(state, record, &dependants));
        let cutovers = state.cutovers().values().filter(|one| !one.step.is_end() && one.policy == record.policy.name);
        items.extend(cutovers.filter_map(|cutover| of_cutover(state, record, cutover)));
        items.extend(of_newest_version(state, record));
        items.extend(of_proposals(state, record));
        items.extend(of_missing_documents(state, record));
        items.extend(of_stranded(state, record));
    }
    items.sort_by_key(|item| (item.kind, item.since));
    let fixes = OpenFixes::of(state);
    // Only a person can choose between the ways out of a blocking item, so it has no next step.
    for item in items.iter_mut().filter(|item| item.next.is_none() && item.kind != InboxKind::Blocking) {
        let record = state.policies().get(&item.policy);
        item.next = record.and_then(|record| next_step::of_tables(&fixes, record, &item.migrations, now));
    }
    items.iter_mut().filter_map(|item| item.next.as_mut()).for_each(|step| next_step::name_tables(state, step));
    items
}

/// Adds the items of plans that belong to other policies, and wait for the team that protects their sources.
pub fn add_plans<'a>(state: &State, items: &mut Vec<InboxItem>, plans: impl Iterator<Item = &'a Migration>) {
    let mut by_policy: BTreeMap<&PolicyName, Vec<Wait<'_>>> = BTreeMap::new();
    for table in plans {
        let wait = Wait { table, kind: InboxKind::Approval, since: table.changed_at, problem: None, outage: None };
        by_policy.entry(&table.policy).or_default().push(wait);
    }
    items.extend(by_policy.iter().filter_map(|(name, waits)| of_tables(state.policies().get(*name)?, waits)));
    items.sort_by_key(|item| (item.kind, item.since));
}

/// The tables for which [`wait_of`] can find something: the flagged ones, and those that a scan has found writers of.
fn candidates<'a>(state: &'a State, record: &PolicyRecord) -> Vec<&'a Migration> {
    let consumers = state.repositories(&record.policy.name).flat_map(|one| &one.scan.consumers);
    let written = consumers.filter(|one| one.writes).flat_map(|one| state.named(&one.table));
    let mut tables = state.flagged(record);
    tables.extend(written.filter(|table| table.policy == record.policy.name));
    tables.retain(|table| is_counted(state, table) || table.is_purge_blocked());
    tables.sort_by_key(|table| (table.created_at, &table.dataset, table.id));
    tables.dedup_by_key(|table| table.id);
    tables
}

/// The most urgent reason for which a table waits. A table is in the inbox once, as it has one next step.
fn wait_of<'a>(state: &State, table: &'a Migration, scans: &PolicyScans<'_>, now: u64) -> Option<Wait<'a>> {
    let wait = |kind, since, problem| Some(Wait { table, kind, since, problem, outage: None });
    let problem = table.problem.as_deref();
    match table.phase {
        Phase::Approval => return wait(InboxKind::Approval, table.changed_at, None),
        _ if table.lacks_rows() => {
            return wait(InboxKind::Lagging, table.late_files().map_or(table.changed_at, |files| files.since), None);
        }
        _ if table.is_purge_blocked() => return wait(InboxKind::Paused, table.changed_at, problem),
        Phase::Paused => return wait(InboxKind::Paused, table.changed_at, problem),
        Phase::Quarantined => return wait(InboxKind::Quarantined, table.changed_at, problem),
        _ => {}
    }
    if let Some(outage) = state.outage_of(table) {
        return Some(Wait {
            table,
            kind: InboxKind::Lagging,
            since: outage.since,
            problem: None,
            outage: Some(outage),
        });
    }
    let handover = table.handover();
    if let (Phase::Committed, None, Some(following)) = (table.phase, handover, table.following.as_deref()) {
        if let Some(since) = following.lag.overdue_since {
            return wait(InboxKind::Lagging, since, following.lag.problem.as_deref());
        }
        if let Some(aborted) = state.cutover_of(table).filter(|cutover| cutover.step == CutoverStep::Aborted)
            && let Some(problem) = missing_source(table).filter(|_| table.left_out().is_none())
        {
            return wait(InboxKind::Lagging, aborted.since(), Some(problem));
        }
        if let Some(state) = following.table.filter(|state| state.held > 0) {
            return wait(InboxKind::Held, state.at_millis, None);
        }
    }
    if let Some(warning) = table.lost_partitions() {
        return wait(InboxKind::Lagging, handover?.at_millis, Some(warning));
    }
    if scans.has_unmoved_writers(table) {
        return wait(InboxKind::Writers, table.committed_at?, None);
    }
    let end = handover.filter(|handover| handover.retired.is_none())?.probation_until;
    if table.phase == Phase::Committed && end <= now { wait(InboxKind::Retirement, end, None) } else { None }
}

fn words(command: &[&str]) -> Vec<String> {
    command.iter().copied().map(str::to_owned).collect()
}

/// The item of some waits with one cause.
fn of_tables(record: &PolicyRecord, waits: &[Wait<'_>]) -> Option<InboxItem> {
    let oldest = waits.iter().min_by_key(|wait| wait.since)?;
    let Wait { table, kind, since, problem, outage } = *oldest;
    let missing = oldest.missing_rows();
    let policy = record.policy.name.0.as_str();
    let code = oldest.code();
    let (one, many) = match kind {
        InboxKind::Quarantined if table.compared.is_some() => {
            ("table differs from its source", "tables differ from their sources")
        }
        InboxKind::Quarantined => ("table is quarantined", "tables are quarantined"),
        InboxKind::Paused if table.is_purge_blocked() => {
            ("earlier copy still has clear values", "earlier copies still have clear values")
        }
        InboxKind::Paused => ("table is paused", "tables are paused"),
        InboxKind::Lagging if missing.is_some() => (
            "table lacks rows that were written after its cut-over",
            "tables lack rows that were written after their cut-over",
        ),
        InboxKind::Lagging if outage.is_some() => ("table waits", "tables wait"),
        InboxKind::Lagging if table.lost_partitions().is_some() => {
            ("table has lost partitions since its cut-over", "tables have lost partitions since their cut-over")
        }
        InboxKind::Lagging => ("table lags behind its source", "tables lag behind their sources"),
        InboxKind::Approval => ("plan waits for an approval", "plans wait for an approval"),
        InboxKind::Blocking if table.is_rejected() => ("plan was rejected", "plans were rejected"),
        InboxKind::Blocking => ("table was rolled back", "tables were rolled back"),
        InboxKind::Held => ("table has partitions that are rolled back", "tables have partitions that are rolled back"),
        InboxKind::Writers => ("table has writers that have not moved", "tables have writers that have not moved"),
        InboxKind::Retirement => ("table has ended its probation", "tables have ended their probation"),
        InboxKind::Cutover | InboxKind::Proposal | InboxKind::Rejected => ("table waits", "tables wait"),
    };
    let mut filter = Filter { policy: Some(policy.to_owned()), ..Filter::default() };
    match kind {
        InboxKind::Quarantined | InboxKind::Paused | InboxKind::Approval | InboxKind::Blocking => {
            filter.phase = Some(table.phase.to_string());
            filter.code = code.map(|code| code.to_string());
        }
        InboxKind::Lagging if missing.is_some() || table.lost_partitions().is_some() => {
            filter.state = Some("attention".to_owned());
            filter.stage = Some("handed-over,retired".to_owned());
        }
        InboxKind::Writers => filter.consumers = Some("writers".to_owned()),
        InboxKind::Retirement => filter.stage = Some("handed-over".to_owned()),
        _ => {}
    }
    let command = match kind {
        InboxKind::Approval => words(&["approvals", "--policy", policy]),
        InboxKind::Writers => words(&["consumers", "list", "--policy", policy]),
        InboxKind::Retirement => words(&["retire", "--policy", policy, "--dry-run"]),
        _ => words(&["show", &table.id.to_string()]),
    };
    let why = missing.as_ref().map(|missing| &missing.summary).or(problem.map(|problem| &problem.why));
    let why = why.or(table.open_review().map(|review| &review.question));
    let mut why = why.map(|why| shown::shortened(why, REASON_CHARS));
    if let Some(Problem { code: Code::SourceChanged | Code::FileDamaged, what, .. }) = problem {
        // Only the subject of these problems names the file.
        why = why.map(|why| format!("{what}: {why}"));
    }
    let mut summary = shown::counted_as(waits.len() as u64, one, many);
    if let Some(outage) = outage {
        // The system's error follows a path, so the reason is not cut short.
        why = Some(outage.problem().why);
        summary = format!("{summary} for {}", outage.cause.resource);
    }
    Some(InboxItem {
        tables: waits.len() as u64,
        code,
        example: Some(InboxExample::of(table, why)),
        query: filter.query(),
        command,
        migrations: waits.iter().map(|wait| wait.table.id).collect(),
        ..of_policy(record, kind, summary, since)
    })
}

/// The items of rolled-back tables and rejected plans, which need a person only while other policies wait for them.
fn of_ended_attempts(state: &State, record: &PolicyRecord) -> Vec<InboxItem> {
    let mut items = Vec::new();
    for (phase, ids) in state.unfinished_of(&record.policy.name) {
        if phase.is_abandoned() {
            let tables = ids.iter().filter_map(|id| state.migration(*id));
            let kind = InboxKind::Blocking;
            let waits = tables.map(|table| Wait { table, kind, since: table.changed_at, problem: None, outage: None });
            items.extend(of_tables(record, &Vec::from_iter(waits)));
        }
    }
    items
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

fn of_cutover(state: &State, record: &PolicyRecord, cutover: &Cutover) -> Option<InboxItem> {
    let runs_command =
        matches!(cutover.step, CutoverStep::Stop | CutoverStep::Switch | CutoverStep::Resume | CutoverStep::SwitchBack);
    let blocker = Blocker::of_cutover(state, cutover);
    let failure = cutover.problem.as_ref().filter(|_| runs_command).map(|problem| problem.why.clone());
    let decision = Blocker::awaited_decision(cutover, blocker.as_ref());
    let what = match (decision, blocker.as_ref().map(Blocker::cause).or(failure)) {
        (Some(CutoverDecision::Approve), _) => "waits for an approval".to_owned(),
        (Some(_), _) => "waits until its writers are stopped".to_owned(),
        (None, Some(cause)) => format!("is held up: {}", shown::shortened(&cause, REASON_CHARS)),
        (None, None) => format!("is being reverted: {}", cutover.revert_warning(state)?),
    };
    let waits: Vec<Wait<'_>> = cutover
        .migrations(state)
        .map(|table| Wait { table, kind: InboxKind::Cutover, since: cutover.since(), problem: None, outage: None })
        .collect();
    Some(InboxItem {
        summary: format!("Cut-over {} of {} {what}", cutover.number, shown::counted(waits.len() as u64, "table")),
        cutover: Some(cutover.number),
        command: words(&["cutovers", &cutover.number.to_string()]),
        ..of_tables(record, &waits)?
    })
}

/// The item of a policy's tables that have missing documents, whatever their phases.
fn of_missing_documents(state: &State, record: &PolicyRecord) -> Option<InboxItem> {
    if !state.has_missing_documents() {
        return None;
    }
    let lacking: Vec<(u64, &Migration)> =
        tables_of(state, record).filter_map(|table| Some((state.lacks_documents_since(table)?, table))).collect();
    let (since, table) = *lacking.iter().min_by_key(|(since, _)| *since)?;
    let why = state.documents_problem(table).map(|problem| problem.why);
    let summary = shown::counted_as(
        lacking.len() as u64,
        "table has missing plans or evidence",
        "tables have missing plans or evidence",
    );
    Some(InboxItem {
        tables: lacking.len() as u64,
        code: Some(Code::DocumentMissing),
        example: Some(InboxExample::of(table, why)),
        command: words(&["show", &table.id.to_string()]),
        migrations: lacking.iter().map(|(_, table)| table.id).collect(),
        ..of_policy(record, InboxKind::Paused, summary, since)
    })
}

/// The item of a policy's tables for which no node qualifies.
fn of_stranded(state: &State, record: &PolicyRecord) -> Option<InboxItem> {
    let mut takers = state.active().filter(|member| member.takes_work());
    if !state.checks_fitness() || takers.any(|member| state.obstacle(member.node, record.needs()).is_none()) {
        return None;
    }
    let fitness = Fitness::of(state);
    let tables: Vec<&Migration> = tables_of(state, record).filter(|table| fitness.is_stranded(table)).collect();
    let table = *tables.first()?;
    let problem = state.stranded(table)?;
    let summary = shown::counted_as(tables.len() as u64, "table waits", "tables wait") + " for a node that qualifies";
    let since = state.members().values().map(|member| member.changed_at).fold(record.applied_at, u64::max);
    Some(InboxItem {
        tables: tables.len() as u64,
        code: Some(problem.code),
        example: Some(InboxExample::of(table, Some(problem.why))),
        command: words(&["fleet", "show"]),
        migrations: tables.iter().map(|table| table.id).collect(),
        ..of_policy(record, InboxKind::Lagging, summary, since)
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

fn of_policy(record: &PolicyRecord, kind: InboxKind, summary: String, since: u64) -> InboxItem {
    InboxItem {
        kind,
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
        migrations: Vec::new(),
    }
}
