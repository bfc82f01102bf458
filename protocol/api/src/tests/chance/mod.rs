//! Logs drawn by chance: whatever is proposed, in whatever order, the ledger keeps the invariants.

mod judgements;
mod versions;

use std::collections::BTreeMap;

use skein_decisions::cutover::{Next, next};
use skein_invariants::{Fed, Follower};
use skein_ledger::cutover::{CutoverDecision, CutoverSettings, CutoverStep};
use skein_ledger::entry::{
    AppliedPolicy, Entry, Fence, PlanSummary, Request, RequestKey, RulesApproval, TransferReason, Work,
};
use skein_ledger::fold::{Fold, Proposal};
use skein_ledger::following::{Lag, RecordedRound, TableState};
use skein_ledger::members::Seat;
use skein_ledger::migration::checking::PlannedChecks;
use skein_ledger::migration::{Migration, Phase};
use skein_ledger::scenario::compared;
use skein_ledger::state::State;
use skein_ledger::tasks::{Comparison, Depth, Restore, Task, TaskEnd, Verified};
use skein_model::data_plane::{Class, StagedTable};
use skein_model::hash::Hash256;
use skein_model::ids::{
    Attempt, BatchId, BatchNo, Epoch, MigrationId, NodeId, Run, SessionNo, StageNo, TableName, TableUuid,
};
use skein_model::plan::BatchTotals;
use skein_model::problem::{Code, Problem};
use skein_model::random::Random;
use skein_wire::Format;

/// Nodes of the fleet.
const NODES: u64 = 4;
/// Entries of a log.
const ENTRIES: u64 = 3_000;
/// Logs.
const LOGS: u64 = 12;

fn any_node(chance: &mut Random) -> NodeId {
    NodeId(1 + chance.below(NODES))
}

fn totals(rows_in: u64, rows_removed: u64, rows_out: u64) -> BatchTotals {
    BatchTotals { rows_in, rows_removed, rows_out, bytes_out: rows_out, files: 1 }
}

fn seat() -> Seat {
    Seat { slots: 2, version: Seat::version_of("0", Format::NEWEST), ..Seat::default() }
}

fn problem(chance: &mut Random) -> Problem {
    let code = chance.pick(&[Code::Io, Code::SourceChanged, Code::FileDamaged]);
    Problem::new(code, "work", "chance would have it", "wait")
}

fn class(chance: &mut Random) -> Class {
    if chance.one_in(6) { Class::Permanent } else { Class::Transient }
}

/// The fence of a migration, now and then an old or a coming one.
fn fence(chance: &mut Random, migration: &Migration) -> Fence {
    let mut fence = migration.fence();
    if chance.one_in(8) {
        fence.epoch = Epoch((fence.epoch.0 + 1).saturating_sub(chance.below(3)));
    }
    if chance.one_in(20) {
        fence.run = Run(fence.run.0 + 1);
    }
    fence
}

fn policy(chance: &mut Random) -> Entry {
    let number = chance.below(4);
    let name = format!("p{number}");
    let tables = 1 + chance.below(5);
    let document = chance.below(3);
    let targets = if chance.one_in(6) { "shared".to_owned() } else { name.clone() };
    let dataset = |table| (TableName::new("d", format!("t{table}")), TableName::new(&targets, format!("t{table}")));
    let policy = AppliedPolicy {
        name: name.as_str().into(),
        hash: Hash256::of(&[document as u8]),
        document: "{}".to_owned(),
        owner: "team".to_owned(),
        labels: Vec::new(),
        priority: 50,
        max_parallel: 50,
        attempts: 3,
        batch_memory_bytes: 1,
        approval_required: chance.one_in(2),
        source_connection: "legacy".into(),
        target_connection: "lake".into(),
        // Whoever waits here begins by chance all the same: that is no decision of the ledger's.
        after: Vec::new(),
        datasets: (0..tables).map(dataset).collect(),
        follows: document == 1 && number != 3,
        changes_tables: Default::default(),
        compares: number == 3,
        merges: Default::default(),
    };
    let key = chance.one_in(3).then(|| RequestKey {
        key: format!("key-{}", chance.below(5)),
        document: Hash256::of(format!("{name} {tables} {document} {targets}").as_bytes()),
    });
    Entry::PolicyApplied {
        policy,
        owner: any_node(chance),
        key,
        reason: "chance".to_owned(),
        accepts: None,
        base: None,
    }
}

fn of_nodes(chance: &mut Random, state: &State) -> Entry {
    let node = any_node(chance);
    let session = |node: NodeId| state.member(node).map_or(SessionNo(0), |member| member.session);
    let seat = seat();
    match chance.below(8) {
        0..3 => Entry::SessionOpened { node, session: session(node).next(), seat },
        3 => Entry::SessionClosed { node, session: session(node) },
        4 | 5 => {
            let all: Vec<NodeId> = (0..1 + chance.below(3)).map(|_| any_node(chance)).collect();
            let mass = chance.one_in(3);
            Entry::SessionsExpired { sessions: all.into_iter().map(|node| (node, session(node))).collect(), mass }
        }
        6 => Entry::DrainRequested { node, drain: chance.one_in(2), reason: "chance".to_owned() },
        _ => Entry::JoinTokenIssued {
            token: Hash256::of(&[node.0 as u8]),
            expires_at: u64::MAX,
            reason: String::new(),
            pool: None,
        },
    }
}

fn batch_of(chance: &mut Random, migration: &Migration) -> BatchId {
    let stage = chance.below(migration.stages.len().max(1) as u64);
    let batches = migration.stages.get(stage as usize).map_or(1, |batches| batches.len().max(1));
    BatchId { stage: StageNo(stage as u32), batch: BatchNo(chance.below(batches as u64) as u32) }
}

fn plan(chance: &mut Random, migration: &Migration) -> PlanSummary {
    let batches: Vec<u32> = (0..chance.below(3)).map(|_| chance.below(4) as u32).collect();
    let rows = batches.last().map_or(0, |last| u64::from(*last) * 10);
    let plan = format!("{} {batches:?} {}", migration.id, chance.below(2));
    PlanSummary {
        hash: Hash256::of(plan.as_bytes()),
        strategy: "copy".to_owned(),
        batches,
        rows: Some(rows),
        bytes: 1,
        seconds: 1 + chance.below(9),
        files: 1,
        notes: 0,
        rules: (migration.round().is_some() || chance.one_in(3)).then(|| {
            let (key, question) =
                (Hash256::of(&[chance.below(2) as u8]), chance.one_in(4).then(|| "a new column".to_owned()));
            Box::new(RulesApproval { key, are_new: migration.round().is_none(), question, removal: None })
        }),
        is_change: Default::default(),
        is_inference: false,
        source: None,
        window: None,
        spark: None,
        without_rounds: Default::default(),
    }
}

fn intent(chance: &mut Random, migration: &Migration) -> Entry {
    let fence = fence(chance, migration);
    let plan = migration.plan.as_ref().map(|plan| plan.hash).unwrap_or_default();
    let done = migration.totals();
    let table = StagedTable {
        metadata_location: format!("/lake/{}/{}-{}.json", migration.id, migration.run, migration.work.attempt),
        metadata_hash: Hash256::of(b"metadata"),
        uuid: TableUuid::derive(migration.id, migration.run, &plan),
        files: u64::from(done.files),
        rows: done.rows_out,
        bytes: done.bytes_out,
    };
    Entry::PublishIntent { fence, plan, table, evidence: Hash256::of(b"evidence"), removed_rows: 0 }
}

/// Something that could come next for a migration, or could not.
fn of_work(chance: &mut Random, migration: &Migration) -> Entry {
    let fence = fence(chance, migration);
    let batch = batch_of(chance, migration);
    let open = migration.batch(batch).and_then(|batch| batch.running);
    let attempt = if chance.one_in(10) { Attempt(1) } else { open.unwrap_or(migration.next_attempt) };
    let phase = if chance.one_in(8) { chance.pick(&Phase::ALL) } else { migration.step() };
    match phase {
        Phase::Preparation | Phase::Validation if migration.open_task().is_some() && !chance.one_in(3) => {
            Entry::TaskEnded { fence, end: Box::new(task_end(chance, migration)) }
        }
        Phase::Execution | Phase::Validation | Phase::Commit if chance.one_in(12) => {
            Entry::Replanned { fence, batch: open.map(|_| (batch, attempt)), why: "chance".to_owned() }
        }
        Phase::Preparation if chance.one_in(12) => Entry::Postponed { fence, until: 1, why: "chance".to_owned() },
        Phase::Preparation | Phase::Validation | Phase::Commit if migration.round().is_some() && chance.one_in(3) => {
            let (record, is_committed) = (Hash256::of(b"evidence"), phase == Phase::Commit);
            let recorded = RecordedRound {
                record,
                index: None,
                table: TableState::default(),
                is_committed,
                window: None,
                masking: None,
            };
            Entry::RoundClosed { fence, recorded: Some(recorded).filter(|_| !chance.one_in(4)), behind: Some(0) }
        }
        Phase::Committed if chance.one_in(2) => match chance.below(3) {
            0 => Entry::SyncRequested { migrations: vec![migration.id], only_settled: false },
            1 => Entry::LagChanged { fence, lag: Lag::default() },
            _ => Entry::RoundOpened {
                fence,
                settled: Hash256::default(),
                polled_at: migration.changed_at,
                lag: Lag::default(),
            },
        },
        Phase::Queued => Entry::PreparationStarted(vec![fence]),
        Phase::Preparation if chance.one_in(12) => {
            Entry::Refused { fence, refusal: Hash256::of(b"refusal"), problem: problem(chance) }
        }
        Phase::Preparation if chance.one_in(4) => failed(chance, fence, Work::Prepare),
        Phase::Preparation => Entry::Planned { fence, plan: plan(chance, migration), kept: Vec::new() },
        Phase::Approval => {
            let hash = migration.plan.as_ref().map(|plan| plan.hash).unwrap_or_default();
            let items = vec![(migration.id, if chance.one_in(5) { Hash256::of(b"another") } else { hash })];
            match chance.below(6) {
                0 => Entry::Rejected { items, reason: "no".to_owned(), teams: Vec::new() },
                _ => Entry::Approved { items, reason: "yes".to_owned(), teams: Vec::new() },
            }
        }
        Phase::Ready | Phase::Execution if open.is_none() && phase == migration.step() => {
            let runner = if chance.one_in(4) { any_node(chance) } else { migration.owner };
            Entry::BatchStarted { fence, batch, attempt: migration.next_attempt, runner }
        }
        Phase::Ready | Phase::Execution => match chance.below(8) {
            0 => Entry::BatchReturned { fence, batch, attempt },
            1 | 2 => {
                let (problem, class) = (problem(chance), class(chance));
                Entry::BatchFailed { fence, batch, attempt, problem, class, retry_at: 0 }
            }
            3 => Entry::Differs { fence, batch: Some((batch, attempt)), problem: problem(chance), evidence: None },
            _ => Entry::BatchDone { fence, batch, attempt, result: Hash256::of(b"result"), totals: totals(10, 3, 7) },
        },
        Phase::Validation if chance.one_in(4) => failed(chance, fence, Work::Validate),
        Phase::Validation if chance.one_in(6) => {
            Entry::Differs { fence, batch: None, problem: problem(chance), evidence: None }
        }
        Phase::Validation if migration.compares && !chance.one_in(4) => {
            compared(fence, chance.one_in(2).then(|| problem(chance)))
        }
        Phase::Validation if !migration.compares && chance.one_in(4) => {
            let batches = vec![1; if chance.one_in(2) { 1 } else { 2 }];
            Entry::ChecksPlanned(fence, Box::new(PlannedChecks { document: Hash256::of(b"checks"), batches }))
        }
        Phase::Validation => intent(chance, migration),
        Phase::Commit if chance.one_in(3) => failed(chance, fence, Work::Publish),
        Phase::Commit => {
            let location = migration.intent.as_ref().map(|intent| intent.table.metadata_location.clone());
            Entry::Committed { fence, metadata_location: location.unwrap_or_default() }
        }
        Phase::RollingBack => match chance.below(6) {
            0 => failed(chance, fence, Work::Withdraw),
            1 => Entry::WithdrawRefused { fence, problem: problem(chance) },
            2 | 3 => Entry::TombstoneStaged { fence, location: format!("/lake/tombstone-{}", migration.run) },
            _ => Entry::Withdrawn { fence, tombstone: chance.one_in(2), until: 1 },
        },
        _ if chance.one_in(3) => Entry::TombstoneReleased { fence },
        _ => Entry::Collected { fence, files: chance.below(2), bytes: 1 },
    }
}

fn failed(chance: &mut Random, fence: Fence, work: Work) -> Entry {
    Entry::WorkFailed { fence, work, problem: problem(chance), class: class(chance), retry_at: 0 }
}

fn task_end(chance: &mut Random, migration: &Migration) -> TaskEnd {
    let document = Hash256::of(b"evidence");
    match migration.task().filter(|_| !chance.one_in(12)) {
        Some(Task::Verify { depth, .. }) => {
            let result = if chance.one_in(5) {
                chance.pick(&[Comparison::Behind, Comparison::Differs])
            } else {
                Comparison::Equal
            };
            let rounds = migration.following.as_ref().map_or(0, |following| following.rounds);
            let verified = Verified {
                depth: *depth,
                result,
                summary: "chance".to_owned(),
                at_millis: 1,
                behind: 0,
                version: Default::default(),
                rounds,
                document,
            };
            TaskEnd::Verified(verified, (result == Comparison::Differs).then(|| problem(chance)))
        }
        Some(Task::HandOver) => TaskEnd::HandedOver,
        Some(Task::Revert) => TaskEnd::Reverted,
        Some(Task::Retire) => TaskEnd::Retired { document, drops: chance.one_in(2) },
        Some(Task::DropEntry) => TaskEnd::Dropped,
        Some(Task::Mask) => TaskEnd::Masked,
        _ => TaskEnd::Refused(problem(chance)),
    }
}

/// A step of an open cut-over, or else a request about a published table.
fn of_finishing(chance: &mut Random, state: &State) -> Option<Entry> {
    let reason = "chance".to_owned();
    if let Some(cutover) = state.cutovers().values().find(|cutover| !cutover.step.is_end()) {
        let (number, migrations, turn) = (cutover.number, cutover.tables.clone(), cutover.turn);
        return Some(match next(state, cutover, cutover.since() + 1) {
            _ if chance.one_in(6) => {
                let to = chance.pick(&[
                    CutoverStep::Verify,
                    CutoverStep::Quiet,
                    CutoverStep::Proof,
                    CutoverStep::HandOver,
                    CutoverStep::Done,
                ]);
                Entry::CutoverAdvanced { number, migrations, turn, to, problem: None }
            }
            _ if chance.one_in(40) => Entry::CutoverDecided {
                number,
                migrations,
                decision: CutoverDecision::Abort,
                reason,
                commits: [].into(),
            },
            Next::Go(to, problem) => Entry::CutoverAdvanced { number, migrations, turn, to, problem },
            Next::Run(_, to) => Entry::CutoverAdvanced { number, migrations, turn, to, problem: None },
            _ if matches!(cutover.step, CutoverStep::Approval | CutoverStep::Stop) => Entry::CutoverDecided {
                number,
                migrations,
                decision: chance.pick(&[CutoverDecision::Approve, CutoverDecision::Confirm]),
                reason,
                commits: [].into(),
            },
            _ => {
                let table = state.migration(chance.pick(&migrations))?;
                of_work(chance, table)
            }
        });
    }
    let published: Vec<&Migration> = state.migrations().values().filter(|one| one.is_published()).collect();
    let table = *published.get(chance.below(published.len().max(1) as u64) as usize)?;
    let task = match chance.below(6) {
        0 if chance.one_in(4) => Task::Detach,
        0 => Task::Verify { depth: Depth::Full, repair: chance.one_in(2) },
        1 if table.handover().is_some() => Task::CopyLate(Vec::new()),
        1 if table.left_out().is_some() => Task::Follow,
        1 if chance.one_in(4) => Task::Unfollow,
        1 => Task::Restore(Restore::default()),
        2 if table.handover().is_some() => {
            return Some(Entry::WrittenLate {
                fence: fence(chance, table),
                late: 1 + chance.below(2),
                problem: problem(chance),
                files: None,
            });
        }
        _ if table.handover().is_some() => {
            if chance.one_in(2) {
                Task::Revert
            } else {
                Task::Retire
            }
        }
        _ => {
            let settings = CutoverSettings {
                approvals: chance.below(2) as u8,
                has_command: chance.one_in(2),
                timeout_millis: 1_000_000,
                ..CutoverSettings::default()
            };
            let others = published.iter().filter(|one| one.policy == table.policy && chance.one_in(3));
            return Some(Entry::CutoverRequested {
                migrations: others.map(|one| one.id).chain([table.id]).collect(),
                settings,
                reason,
            });
        }
    };
    Some(Entry::TaskRequested { migrations: vec![table.id], task, reason })
}

/// A proposal for stuck tables, or a decision about one, which may come too late.
fn of_proposals(chance: &mut Random, state: &State) -> Option<Entry> {
    use skein_ledger::proposals::{Acceptance, AgentProposal, ProposalEffect, ProposalKind};
    let (numbers, reason) =
        (state.proposals().keys().copied().rev().take(2).collect::<Vec<u64>>(), "chance".to_owned());
    if numbers.is_empty() || chance.one_in(2) {
        let ((policy, cause), stuck) = state.unhelped().pop_first()?;
        let proposal = AgentProposal {
            policy,
            team: "team".to_owned(),
            kind: ProposalKind::Stuck,
            key: Hash256::default(),
            cause,
            runs: stuck.iter().map(|one| (one.id, one.run)).collect(),
            tables: stuck.iter().map(|one| one.dataset.clone()).collect(),
            summary: reason,
            effect: Some(chance.pick(&[ProposalEffect::Lossless, ProposalEffect::Loses])),
            has_doubt: false,
            model: None,
            wants_model: false,
            is_of_file: false,
            body: Some(Hash256::default()),
        };
        return Some(Entry::ProposalMade {
            proposal: Box::new(proposal),
            replaces: numbers.first().copied().filter(|_| chance.one_in(4)),
        });
    }
    let proposal = chance.pick(&numbers);
    if chance.one_in(4) {
        return Some(Entry::ProposalDismissed { proposal, reason });
    }
    let record = state.policies().get(&state.proposals()[&proposal].made.policy)?;
    let current = record
        .migrations
        .iter()
        .filter_map(|id| state.migration(*id))
        .filter(|one| one.stands_for == record.generation);
    let datasets = current.map(|one| (one.dataset.clone(), one.target.clone())).collect();
    let policy = AppliedPolicy { hash: Hash256::of(&proposal.to_le_bytes()), datasets, ..record.policy.clone() };
    let accepts = Some(Acceptance { proposal, generation: record.generation, is_unattended: chance.one_in(2) });
    Some(Entry::PolicyApplied { policy, owner: any_node(chance), key: None, reason, accepts, base: None })
}

/// A mark on an anomaly, a scan, an import of usage, or a report on a data catalog's outbox, which may come too late.
fn of_data(chance: &mut Random, state: &State, ids: &[MigrationId]) -> Entry {
    use skein_ledger::exports::ExportStep;
    use skein_model::anomaly::{Pattern, Statistic};
    let position = state.exports().values().next().map_or(0, |queue| queue.first + chance.below(4)).saturating_sub(1);
    let step = match chance.below(6) {
        5 => {
            let policy = state.migration(chance.pick(ids)).map(|one| one.policy.clone()).unwrap_or_default();
            let (repository, scan) = (chance.pick(&["a", "b", ""]).to_owned(), chance.one_in(2).then(Default::default));
            if repository == "b" {
                let import = scan.is_some().then(Default::default);
                let name = format!("engine-{}", position % 2);
                let report = skein_ledger::usage::UsageReport { connection: "legacy".into(), name, import };
                return Entry::UsageReported(Box::new(report));
            }
            return Entry::ConsumersReported {
                policy,
                report: skein_ledger::consumers::ConsumersReport { repository, scan, ..Default::default() },
            };
        }
        0 => ExportStep::Subscribed,
        1 => ExportStep::Sent(position),
        2 => ExportStep::Refused(position, "chance".to_owned()),
        _ => {
            let (is_higher, size) = (chance.one_in(2), chance.pick(&[100, 1000]));
            let patterns = vec![Pattern { column: None, statistic: Statistic::Rows, is_higher, size }];
            let (migration, expected) = (chance.pick(ids), chance.one_in(2));
            return Entry::AnomaliesMarked { migration, patterns, expected, reason: "chance".to_owned() };
        }
    };
    Entry::Exported { catalog: "chance".to_owned(), step }
}

/// Something that is proposed in this state.
pub(crate) fn entry(chance: &mut Random, state: &State) -> Entry {
    if chance.one_in(30)
        && let Some(entry) = of_proposals(chance, state)
    {
        return entry;
    }
    if chance.one_in(5)
        && let Some(entry) = of_finishing(chance, state)
    {
        return entry;
    }
    let ids: Vec<MigrationId> = state.migrations().keys().copied().collect();
    if !ids.is_empty() && chance.one_in(40) {
        return of_data(chance, state, &ids);
    }
    let kind = if ids.is_empty() { chance.below(10) } else { chance.below(100) };
    match kind {
        0..4 => policy(chance),
        4..10 => of_nodes(chance, state),
        10..18 => {
            let requests = [Request::Pause, Request::Resume, Request::Cancel, Request::Retry, Request::Rollback];
            let migrations = (0..1 + chance.below(3)).map(|_| chance.pick(&ids)).collect();
            Entry::Requested { migrations, request: chance.pick(&requests), reason: "chance".to_owned() }
        }
        18..22 => {
            let reason = chance.pick(&[TransferReason::Steal, TransferReason::Drain]);
            let id = chance.pick(&ids);
            let items = vec![fence(chance, state.migration(id).expect("it is listed"))];
            Entry::Transferred { items, to: any_node(chance), reason }
        }
        _ => {
            let id = chance.pick(&ids);
            of_work(chance, state.migration(id).expect("it is listed"))
        }
    }
}

/// The entries by which all nodes get into the fleet.
pub(crate) fn founding() -> impl Iterator<Item = Entry> {
    (1..=NODES).map(NodeId).flat_map(|node| {
        let token = Hash256::of(&[node.0 as u8]);
        let entry = match node.0 {
            1 => Entry::SessionOpened { node, session: SessionNo(1), seat: seat() },
            _ => Entry::MemberAdmitted { node, token, address: String::new() },
        };
        [Entry::JoinTokenIssued { token, expires_at: u64::MAX, reason: String::new(), pool: None }, entry]
    })
}

#[test]
fn the_ledger_keeps_every_invariant_whatever_is_proposed() {
    let mut reached: BTreeMap<Phase, u64> = BTreeMap::new();
    for log in 1..=LOGS {
        let (mut chance, mut follower, mut state) = (Random(log), Follower::default(), State::default());
        let mut index = 0;
        for entry in founding() {
            index += 1;
            step(index, entry, &mut state, &mut follower);
        }
        while index < ENTRIES {
            index += 1;
            let entry = entry(&mut chance, &state);
            step(index, entry, &mut state, &mut follower);
            for phase in Phase::ALL.into_iter().filter(|phase| state.count(*phase) > 0) {
                *reached.entry(phase).or_default() += 1;
            }
        }
        assert_eq!(follower.whole(), []);
    }
    assert_eq!(reached.len(), Phase::ALL.len(), "chance must lead everywhere: {reached:?}");
}

fn proposal(index: u64, entry: Entry) -> Proposal<Entry> {
    Proposal { session: 1, sequence: index, at_millis: index * 1000, actor: "chance".to_owned(), entry, traffic: None }
}

fn step(index: u64, entry: Entry, state: &mut State, follower: &mut Follower) {
    let proposal = proposal(index, entry);
    let answer = state.apply(index, &proposal);
    let fed = follower.feed(index, &proposal, &answer);
    assert_eq!(fed, Fed::Checked(Vec::new()), "{:?} -> {answer:?}", proposal.entry);
    if index.is_multiple_of(16) {
        assert_eq!(follower.whole(), [], "{:?} -> {answer:?}", proposal.entry);
    }
}
