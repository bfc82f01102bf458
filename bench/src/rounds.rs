//! `rounds`: the ledger's state of many followed tables, over months of modelled time.
//!
//! Every table gets a round with one batch each hour. The entries are applied to the real fold; documents are only their hashes.

use anyhow::{Context, Result, bail};
use skein_ledger::entry::{AppliedPolicy, PlanSummary, RulesApproval};
use skein_ledger::fold::{Fold, Proposal};
use skein_ledger::following::{Lag, RecordedRound, TableState};
use skein_ledger::{Answer, Entry, Migration, Seat, State};
use skein_model::data_plane::StagedTable;
use skein_model::hash::Hash256;
use skein_model::ids::{BatchId, BatchNo, MigrationId, NodeId, SessionNo, StageNo, TableName, TableUuid};
use skein_model::plan::BatchTotals;
use skein_wire::{Format, Kind};

const POLICY: &str = "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: { name: bench, owner: bench }\nspec:\n  \
    source: { connection: legacy, include: ['*.*'] }\n  target: { connection: lake }\n  approval: { required: false }\n  \
    follow: { every: 1h }\n";
const NODE: NodeId = NodeId(1);
const HOUR_MILLIS: u64 = 3_600_000;
const SHOWN_DAYS: [u32; 6] = [1, 3, 7, 30, 60, 90];

#[derive(clap::Args)]
pub(crate) struct Rounds {
    /// Followed tables.
    #[arg(long, default_value_t = 1_500)]
    tables: u32,
    /// Modelled days.
    #[arg(long, default_value_t = 90)]
    days: u32,
}

struct Ledger {
    state: State,
    index: u64,
    now: u64,
}

impl Ledger {
    fn record(&mut self, entry: Entry) -> Result<()> {
        self.index += 1;
        let proposal =
            Proposal { session: 1, sequence: self.index, at_millis: self.now, actor: "bench".to_owned(), entry };
        match self.state.apply(self.index, &proposal) {
            Answer::Applied | Answer::PolicyApplied { .. } => Ok(()),
            other => bail!("{:?} was answered with {other:?}", proposal.entry),
        }
    }

    fn migration(&self, id: MigrationId) -> Result<&Migration> {
        self.state.migration(id).context("a migration is gone")
    }

    /// A hash that no other document has.
    fn document(&self) -> Hash256 {
        let mut hash = Hash256::default();
        hash.0[..8].copy_from_slice(&self.index.to_le_bytes());
        hash
    }

    /// The steps that a first copy and a round share. Returns the intent's evidence.
    fn copy(&mut self, id: MigrationId) -> Result<Hash256> {
        let (fence, hash) = (self.migration(id)?.fence(), self.document());
        self.record(Entry::PreparationStarted(vec![fence]))?;
        let rules = Some(Box::new(RulesApproval { key: Hash256::default(), are_new: false, question: None }));
        let (strategy, batches) = ("copy".to_owned(), vec![1]);
        let plan = PlanSummary {
            hash,
            strategy,
            batches,
            rows: Some(1),
            bytes: 1,
            seconds: 1,
            files: 1,
            notes: 0,
            rules,
            is_change: Default::default(),
            is_inference: false,
            spark: None,
            without_rounds: Default::default(),
        };
        self.record(Entry::Planned { fence, plan, kept: Vec::new() })?;
        let (batch, attempt) = (BatchId { stage: StageNo(0), batch: BatchNo(0) }, self.migration(id)?.next_attempt);
        self.record(Entry::BatchStarted { fence, batch, attempt, runner: NODE })?;
        self.record(Entry::BatchDone {
            fence,
            batch,
            attempt,
            result: self.document(),
            totals: BatchTotals::default(),
        })?;
        let (uuid, evidence) = (TableUuid::derive(id, fence.run, &hash), self.document());
        let table =
            StagedTable { metadata_location: String::new(), metadata_hash: hash, uuid, files: 0, rows: 0, bytes: 0 };
        self.record(Entry::PublishIntent { fence, plan: hash, table, evidence })?;
        Ok(evidence)
    }

    fn round(&mut self, id: MigrationId) -> Result<()> {
        let (fence, lag) = (self.migration(id)?.fence(), Lag { behind: 1, ..Lag::default() });
        self.record(Entry::RoundOpened { fence, settled: self.document(), polled_at: self.now, lag })?;
        let record = self.copy(id)?;
        let table = TableState { at_millis: self.now, ..TableState::default() };
        let recorded = Some(RecordedRound { record, index: Some(self.document()), table, is_committed: true });
        self.record(Entry::RoundClosed { fence: self.migration(id)?.fence(), recorded, behind: Some(0) })
    }
}

pub(crate) fn run(arguments: &Rounds) -> Result<()> {
    let mut ledger = Ledger { state: State::default(), index: 0, now: 1_767_225_600_000 };
    let seat = Seat { slots: 2, version: Seat::version_of("bench", Format::NEWEST), ..Seat::default() };
    ledger.record(Entry::SessionOpened { node: NODE, session: SessionNo(1), seat })?;
    let Ok(parsed) = skein_policy::parse(POLICY) else { bail!("the policy is not valid") };
    let names = (0..arguments.tables).map(|table| TableName::new("bench", format!("t{table:04}")));
    let policy = AppliedPolicy::of(&parsed, 1 << 28, names.map(|name| (name.clone(), name)).collect())?;
    ledger.record(Entry::PolicyApplied { policy, owner: NODE, key: None, reason: String::new(), accepts: None })?;
    let ids: Vec<MigrationId> = ledger.state.migrations().keys().copied().collect();
    for id in &ids {
        ledger.copy(*id)?;
        ledger.record(Entry::Committed { fence: ledger.migration(*id)?.fence(), metadata_location: String::new() })?;
    }
    println!("| day | rounds | entries | bytes of the state | documents that it names |\n|--:|--:|--:|--:|--:|");
    for day in 1..=arguments.days {
        for _ in 0..24 {
            ledger.now += HOUR_MILLIS;
            ids.iter().try_for_each(|id| ledger.round(*id))?;
        }
        if SHOWN_DAYS.contains(&day) || day == arguments.days {
            let documents = ledger.state.migrations().values().flat_map(Migration::documents).count();
            let bytes = skein_wire::encode(Kind::Snapshot, &ledger.state)?.len();
            println!("| {day} | {} | {} | {bytes} | {documents} |", day * 24 * arguments.tables, ledger.index);
        }
    }
    Ok(())
}
