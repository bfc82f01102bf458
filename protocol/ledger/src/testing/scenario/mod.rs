//! A ledger for the tests of this crate and of those above it. Entries are applied one after the other, with a clock that counts
//! them. Every function panics if the ledger refuses an entry that the test relies on.

pub mod documents;
pub mod hosts;
pub mod outages;

use std::collections::{BTreeMap, BTreeSet};

use skein_model::data_plane::StagedTable;
use skein_model::hash::Hash256;
use skein_model::ids::{
    Attempt, BatchId, BatchNo, Generation, MigrationId, NodeId, PolicyName, SessionNo, StageNo, TableName, TableUuid,
};
use skein_model::plan::BatchTotals;
use skein_model::problem::Problem;

use crate::entry::{Answer, AppliedPolicy, Entry, Fence, PlanSummary, Request};
use crate::fold::{Fold, Proposal};
use crate::members::Seat;
use crate::migration::{Migration, Phase};
use crate::policies::PolicyRecord;
use crate::state::State;
use crate::tasks::{Comparison, Depth, Verified};

/// The node that owns everything.
pub const NODE: NodeId = NodeId(7);

/// The node opens this session.
pub fn opened(session: u64) -> Entry {
    opened_by(NODE, session, 2)
}

/// A node opens this session with so many slots.
pub fn opened_by(node: NodeId, session: u64, slots: u32) -> Entry {
    Entry::SessionOpened { node, session: SessionNo(session), seat: Seat { slots, ..Seat::default() } }
}

/// A comparison ends; with a problem, its table differs.
pub fn compared(fence: Fence, problem: Option<Problem>) -> Entry {
    let result = if problem.is_some() { Comparison::Differs } else { Comparison::Equal };
    let verified = Verified {
        depth: Depth::Full,
        result,
        summary: result.name().to_owned(),
        at_millis: 0,
        behind: 0,
        version: Default::default(),
        rounds: 0,
        document: Hash256::default(),
    };
    Entry::Compared { fence, verified: Box::new(verified), problem }
}

/// A state, and how often something was applied to it.
#[derive(Default)]
pub struct Scenario {
    /// The state after all entries.
    pub state: State,
    /// The number of entries so far. The clock advances by a second for each.
    pub entries: u64,
}

impl Scenario {
    /// Applies an entry, which may be refused.
    pub fn apply(&mut self, entry: Entry) -> Answer {
        self.apply_as("test", entry)
    }

    /// Applies an entry that `actor` asked for.
    pub fn apply_as(&mut self, actor: &str, entry: Entry) -> Answer {
        self.entries += 1;
        let at_millis = 1000 * self.entries;
        let proposal =
            Proposal { session: 1, sequence: self.entries, at_millis, actor: actor.to_owned(), entry, traffic: None };
        self.state.apply(self.entries, &proposal)
    }

    /// Applies an entry that must become a fact.
    pub fn fact(&mut self, entry: Entry) {
        let answer = self.apply(entry.clone());
        assert!(matches!(answer, Answer::Applied | Answer::PolicyApplied { .. }), "{entry:?}: {answer:?}");
    }

    /// Applies a policy over tables of the database `d`, published under their own names.
    pub fn policy(&mut self, name: &str, tables: &[&str], change: impl FnOnce(&mut AppliedPolicy)) -> Vec<MigrationId> {
        let mut policy = AppliedPolicy {
            name: name.into(),
            hash: Hash256::of(name.as_bytes()),
            document: "{}".to_owned(),
            owner: "team".to_owned(),
            labels: Vec::new(),
            priority: 50,
            max_parallel: u32::MAX,
            attempts: 3,
            batch_memory_bytes: 1 << 20,
            approval_required: false,
            source_connection: "legacy".into(),
            target_connection: "lake".into(),
            after: Vec::new(),
            datasets: tables.iter().map(|table| (TableName::new("d", *table), TableName::new(name, *table))).collect(),
            follows: false,
            changes_tables: Default::default(),
            compares: false,
            merges: Default::default(),
        };
        change(&mut policy);
        let hash = policy.hash;
        let datasets: Vec<TableName> = policy.datasets.iter().map(|(dataset, _)| dataset.clone()).collect();
        let generation = self.state.generation_of(&policy.name, hash, &policy.datasets);
        self.fact(Entry::PolicyApplied {
            policy,
            owner: NODE,
            key: None,
            reason: String::new(),
            accepts: None,
            base: None,
        });
        datasets.iter().map(|dataset| self.state.migration_id(&name.into(), generation, dataset)).collect()
    }

    /// A migration that the test has made.
    pub fn migration(&self, id: MigrationId) -> &Migration {
        self.state.migration(id).expect("the test made it")
    }

    /// The fence of a migration's present run and owner.
    pub fn fence(&self, id: MigrationId) -> Fence {
        self.migration(id).fence()
    }

    /// Plans a migration: so many batches in one stage, so many seconds.
    pub fn plan(&mut self, id: MigrationId, batches: u32, seconds: u64) {
        self.plan_with(id, vec![batches], seconds);
    }

    /// Plans a migration with so many batches in each stage.
    pub fn plan_stages(&mut self, id: MigrationId, batches: Vec<u32>) {
        self.plan_with(id, batches, 1);
    }

    fn plan_with(&mut self, id: MigrationId, batches: Vec<u32>, seconds: u64) {
        let fence = self.fence(id);
        self.fact(Entry::PreparationStarted(vec![fence]));
        let plan = PlanSummary {
            hash: Hash256::of(id.to_string().as_bytes()),
            strategy: "copy".to_owned(),
            batches,
            rows: Some(10),
            bytes: 100,
            seconds,
            files: 1,
            notes: 0,
            rules: None,
            is_change: Default::default(),
            is_inference: false,
            source: None,
            window: None,
            spark: None,
            without_rounds: Default::default(),
        };
        self.fact(Entry::Planned { fence, plan, kept: Vec::new() });
    }

    /// Starts a batch of the first stage, on the migration's owner.
    pub fn start(&mut self, id: MigrationId, batch: u32) -> (BatchId, Attempt) {
        let runner = self.migration(id).owner;
        let (fence, attempt) = (self.fence(id), self.migration(id).next_attempt);
        let batch = batch_id(batch);
        self.fact(Entry::BatchStarted { fence, batch, attempt, runner });
        (batch, attempt)
    }

    /// Records a started batch as done.
    pub fn finish(&mut self, id: MigrationId, (batch, attempt): (BatchId, Attempt)) {
        let (fence, totals) = (self.fence(id), BatchTotals::default());
        self.fact(Entry::BatchDone { fence, batch, attempt, result: Hash256::default(), totals });
    }

    /// Records that the staged table is going to be published.
    pub fn intend(&mut self, id: MigrationId) -> StagedTable {
        let plan = self.migration(id).plan.as_ref().expect("it was planned").hash;
        let table = StagedTable {
            metadata_location: format!("/lake/{id}/metadata.json"),
            metadata_hash: Hash256::default(),
            uuid: TableUuid::derive(id, self.migration(id).run, &plan),
            files: 1,
            rows: 10,
            bytes: 100,
        };
        let entry = Entry::PublishIntent {
            fence: self.fence(id),
            plan,
            table: table.clone(),
            evidence: Hash256::default(),
            removed_rows: 0,
        };
        self.fact(entry);
        table
    }

    /// Takes a migration with one batch all the way to its published target.
    pub fn commit(&mut self, id: MigrationId) {
        self.plan(id, 1, 1);
        let started = self.start(id, 0);
        self.finish(id, started);
        let metadata_location = self.intend(id).metadata_location;
        self.fact(Entry::Committed { fence: self.fence(id), metadata_location });
    }

    /// Makes a request that must be accepted.
    pub fn request(&mut self, id: MigrationId, request: Request) {
        self.fact(Entry::Requested { migrations: vec![id], request, reason: String::new() });
    }

    /// The generation of a policy.
    pub fn generation(&self, policy: &str) -> Generation {
        self.state.policies()[&policy.into()].generation
    }
}

/// A batch of the first stage.
pub fn batch_id(batch: u32) -> BatchId {
    BatchId { stage: StageNo(0), batch: BatchNo(batch) }
}

/// Parts of a state that a test changes, to see that somebody notices.
pub struct Doctored<'a> {
    /// The policies by name.
    pub policies: &'a mut BTreeMap<PolicyName, PolicyRecord>,
    /// The migrations by id.
    pub migrations: &'a mut BTreeMap<MigrationId, crate::migrations::SharedMigration>,
    /// The index of the migrations' phases.
    pub by_phase: &'a mut BTreeMap<Phase, BTreeSet<MigrationId>>,
}

/// Changes a state without an entry. It is a trait so that only code which imports it from here can do that.
pub trait Doctor {
    /// Opens the state for changes that no entry could make.
    fn doctor(&mut self) -> Doctored<'_>;
}

impl Doctor for State {
    fn doctor(&mut self) -> Doctored<'_> {
        Doctored { policies: &mut self.policies, migrations: self.migrations.doctor(), by_phase: &mut self.by_phase }
    }
}
