//! All migrations in the form in which lists look through them.
//!
//! In: the state with its index. Out: [`Rows`]: a short row for each migration, in the order of their ids, and what those of one policy
//! have in common. Holds: [`MigrationIndex`], which all callers share: each state of the ledger is looked at once, however many look
//! at lists. Names are put in order, and texts made ready for a search, only when policies or migrations were added.
//! It follows from the ledger and is stored nowhere.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::{ConnectionName, MigrationId, NodeId, PolicyName};
use skein_model::problem::Code;
use skein_protocol::api::ListState;
use skein_protocol::judgement::Judge;
use skein_protocol::lake::TableRows;
use skein_protocol::stage::TableStage;

use super::merging::key;

/// What lists look through, shared by everybody who looks.
#[derive(Default)]
pub(crate) struct MigrationIndex(Mutex<Arc<Rows>>);

impl MigrationIndex {
    /// The rows of `state`, which has this index.
    pub(crate) fn at(&self, index: u64, state: &State, now: u64) -> Arc<Rows> {
        let mut rows = self.0.lock();
        if rows.index != index || rows.valid_until <= now {
            // Whoever has the old ones reads within a look at the state, and the state has changed since.
            Arc::make_mut(&mut rows).follow(index, state, now);
        }
        rows.clone()
    }
}

/// All migrations, each in a row.
#[derive(Clone, Default)]
pub(crate) struct Rows {
    /// The ledger's, when these were made.
    index: u64,
    /// When the next probation ends, which changes a row without an entry.
    valid_until: u64,
    /// How many migrations there were and the sum of the policies' generations, when names and texts were made: both only grow.
    made_of: (usize, u64),
    pub(crate) families: Vec<Family>,
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) strategies: Vec<String>,
    /// In the order of their ids.
    pub(crate) rows: Vec<Row>,
    /// Names of dataset and target in lower case, row after row, and where each row's end.
    texts: (String, Vec<u32>),
}

/// Migrations of one policy that go to one connection.
#[derive(Clone)]
pub(crate) struct Family {
    pub(crate) policy: PolicyName,
    pub(crate) team: String,
    /// Places of policy and team among all.
    pub(crate) policy_place: u32,
    pub(crate) team_place: u32,
    /// Of the source and of the target.
    pub(crate) connections: [ConnectionName; 2],
    pub(crate) labels: Vec<(String, String)>,
    /// Names of policy and team, and labels, in lower case.
    pub(crate) text: String,
}

/// What lists filter, count and sort by.
#[derive(Clone)]
pub(crate) struct Row {
    pub(crate) id: MigrationId,
    pub(crate) changed_at: u64,
    pub(crate) bytes: u64,
    /// Of the published table, or else of the source.
    pub(crate) rows: Option<u64>,
    pub(crate) family: u32,
    /// Place in the order of datasets, generations and ids.
    pub(crate) by_dataset: u32,
    /// Place in the order of targets; equal ones share it.
    pub(crate) by_target: u32,
    /// Place of the node in [`Rows::nodes`].
    pub(crate) node: u16,
    /// Thousandths of the batches that are done; none before there are any.
    pub(crate) progress: Option<u16>,
    pub(crate) phase: Phase,
    pub(crate) state: ListState,
    pub(crate) stage: Option<TableStage>,
    pub(crate) have_consumers_moved: bool,
    pub(crate) has_unmoved_writers: bool,
    pub(crate) code: Option<Code>,
    /// Place in [`Rows::strategies`].
    pub(crate) strategy: Option<u8>,
    pub(crate) superseded: bool,
}

impl Rows {
    fn follow(&mut self, index: u64, state: &State, now: u64) {
        let generations = state.policies().values().map(|record| u64::from(record.generation.0)).sum();
        let made_of = (state.migrations().len(), generations);
        if self.made_of != made_of {
            self.name(state);
            self.made_of = made_of;
        }
        if !self.nodes.iter().eq(state.members().keys()) {
            self.nodes = state.members().keys().copied().collect();
        }
        let Self { nodes, strategies, rows, valid_until, .. } = self;
        let judge = Judge::new(state, now);
        *valid_until = u64::MAX;
        for (row, migration) in rows.iter_mut().zip(state.migrations().values()) {
            row.update(migration, nodes, strategies);
            row.superseded = state.is_superseded(migration);
            row.rows = TableRows::of(state, migration).count().or(row.rows);
            row.code = crate::rows::listed_code(state, migration);
            let judged = judge.table(migration);
            let scans = &judged.policy.scans;
            row.state = judged.condition.list_state();
            row.stage = scans.stage(migration);
            row.have_consumers_moved =
                row.stage >= Some(TableStage::ConsumersMoved) && scans.have_consumers_moved(migration);
            row.has_unmoved_writers = scans.has_unmoved_writers(migration);
            if let Some(handover) = migration.handover().filter(|handover| handover.probation_until > now) {
                *valid_until = handover.probation_until.min(*valid_until);
            }
        }
        self.index = index;
    }

    /// Makes everything that does not change while migrations run.
    fn name(&mut self, state: &State) {
        let all: Vec<&Migration> = state.migrations().values().collect();
        let mut families = BTreeMap::new();
        for migration in &all {
            families.entry((&migration.policy, &migration.target_connection)).or_insert(0_u32);
        }
        for (place, (_, number)) in (0_u32..).zip(&mut families) {
            *number = place;
        }
        self.families =
            families.keys().map(|&(policy, target)| Family::of(state.policies().get(policy), policy, target)).collect();
        let policies: Vec<PolicyName> = self.families.iter().map(|family| family.policy.clone()).collect();
        let mut teams: Vec<String> = self.families.iter().map(|family| family.team.clone()).collect();
        teams.sort_unstable();
        for family in &mut self.families {
            family.policy_place = short(policies.partition_point(|policy| *policy < family.policy));
            family.team_place = short(teams.partition_point(|team| *team < family.team));
        }
        self.rows.clear();
        self.texts = (String::new(), Vec::with_capacity(all.len()));
        for migration in &all {
            let family = families.get(&(&migration.policy, &migration.target_connection));
            self.rows.push(Row::new(migration.id, family.copied().unwrap_or_default()));
            let (dataset, target) = (migration.dataset.to_string(), migration.target.to_string());
            self.texts.0.push_str(&dataset.to_lowercase());
            if target != dataset {
                self.texts.0.push('\n');
                self.texts.0.push_str(&target.to_lowercase());
            }
            self.texts.1.push(short(self.texts.0.len()));
        }
        let mut order: Vec<usize> = (0..all.len()).collect();
        order.sort_unstable_by(|one, other| key(all[*one]).cmp(&key(all[*other])));
        (0_u32..).zip(&order).for_each(|(place, row)| self.rows[*row].by_dataset = place);
        order.sort_by(|one, other| all[*one].target.cmp(&all[*other].target));
        let mut place = 0;
        for (number, pair) in (0_u32..).zip(order.windows(2)) {
            if all[pair[0]].target != all[pair[1]].target {
                place = number + 1;
            }
            self.rows[pair[1]].by_target = place;
        }
    }

    /// Names of a row's dataset and target, in lower case.
    pub(crate) fn text(&self, row: usize) -> &str {
        let (text, ends) = &self.texts;
        let start = row.checked_sub(1).map_or(0, |before| ends[before]);
        &text[start as usize..ends[row] as usize]
    }

    /// The row of a migration.
    pub(crate) fn row(&self, id: MigrationId) -> Option<&Row> {
        self.rows.binary_search_by_key(&id, |row| row.id).ok().map(|place| &self.rows[place])
    }
}

impl Family {
    fn of(record: Option<&PolicyRecord>, policy: &PolicyName, target: &ConnectionName) -> Self {
        let applied = record.map(|record| &record.policy);
        let team = applied.map(|policy| policy.owner.clone()).unwrap_or_default();
        let labels = applied.map(|policy| policy.labels.clone()).unwrap_or_default();
        let source = applied.map(|policy| policy.source_connection.clone()).unwrap_or_default();
        let mut text = format!("{policy}\n{team}");
        for (key, value) in &labels {
            text.push_str(&format!("\n{key}={value}"));
        }
        Self {
            policy: policy.clone(),
            team,
            policy_place: 0,
            team_place: 0,
            connections: [source, target.clone()],
            labels,
            text: text.to_lowercase(),
        }
    }
}

impl Row {
    fn new(id: MigrationId, family: u32) -> Self {
        Self {
            id,
            changed_at: 0,
            bytes: 0,
            rows: None,
            family,
            by_dataset: 0,
            by_target: 0,
            node: 0,
            progress: None,
            phase: Phase::Queued,
            state: ListState::Active,
            stage: None,
            have_consumers_moved: false,
            has_unmoved_writers: false,
            code: None,
            strategy: None,
            superseded: false,
        }
    }

    fn update(&mut self, migration: &Migration, nodes: &[NodeId], strategies: &mut Vec<String>) {
        self.phase = migration.phase;
        self.changed_at = migration.changed_at;
        if nodes.get(usize::from(self.node)) != Some(&migration.owner) {
            // An owner that is no member stands under the first that is greater: there is none in a ledger.
            let place = nodes.partition_point(|node| *node < migration.owner);
            self.node = u16::try_from(place).unwrap_or(u16::MAX);
        }
        let plan = migration.first_publication().map(|first| &first.plan).or(migration.plan.as_deref());
        (self.bytes, self.rows) = plan.map_or((0, None), |plan| (plan.bytes, plan.rows));
        self.strategy = plan.and_then(|plan| {
            let known = strategies.iter().position(|known| *known == plan.strategy);
            let place = known.unwrap_or_else(|| {
                strategies.push(plan.strategy.clone());
                strategies.len() - 1
            });
            u8::try_from(place).ok()
        });
        self.progress = match migration.phase {
            Phase::Committed if migration.following.is_some() => Some(1000),
            _ if migration.stages.is_empty() => None,
            // Everything is done; the batches of thousands need not be counted.
            Phase::Validation | Phase::Commit | Phase::Committed => Some(1000),
            _ => {
                let (done, all) = migration.batch_counts();
                (u64::from(done) * 1000).checked_div(u64::from(all)).and_then(|part| u16::try_from(part).ok())
            }
        };
    }
}

/// A place or length in less room: there are fewer migrations than this holds, and their names have less than 4 GB.
fn short(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
