//! The first page of the console and of Backstage, as data.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::State;
use skein_ledger::assessed::AssessedDatabase;
use skein_ledger::policies::PolicyRecord;
use skein_model::ids::{MigrationId, TableName};

use super::milestones::{programme, wave_label, wave_of};
use super::{InboxItem, tables_of, waiting};
use crate::api::{Condition, Filter, Milestones, Volume, join_values};
use crate::lake::{LakeCounter, LakeTotal};
use crate::stage::{PolicyScans, TableStage};

const MAX_BLOCKERS: usize = 8;
const MAX_DATABASES: usize = 200;
const MAX_GRID_CELLS: usize = 2_000;
/// Cut-overs wait for people, so the rate of less than a day says nothing about the remaining ones.
const MIN_HISTORY_MILLIS: u64 = 24 * 60 * 60 * 1_000;

/// The whole programme, as far as the caller sees it. Times are milliseconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProgrammeOverview {
    /// What the assessments have counted, whether or not a policy selects it.
    pub assessed: Volume,
    /// The largest of the assessed databases.
    pub databases: Vec<AssessedDatabase>,
    /// All tables that a policy selects.
    pub all: ProgrammeGroup,
    /// The published tables, and the rows that they hold now.
    pub lake: Option<LakeTotal>,
    /// By the policy's label `wave`, or its name if it has none.
    pub waves: Vec<ProgrammeGroup>,
    /// By the team that owns the policy.
    pub teams: Vec<ProgrammeGroup>,
    /// At even distances since the first policy. `inStep` and `consumersMoved` count only hand-overs here.
    pub over_time: Vec<(u64, Milestones)>,
    /// When the last table is handed over at the mean rate so far. Null on the first day, before the first hand-over, and after
    /// the last.
    pub projected_end: Option<u64>,
    /// The items of the inbox with the most tables.
    pub blockers: Vec<InboxItem>,
    /// The number of its other items.
    pub more_blockers: u64,
    /// Every table, by wave, policy and name. Of more than 2,000, an even sample.
    pub grid: Vec<GridCell>,
}

/// The tables of a wave or a team, or all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ProgrammeGroup {
    /// Its name.
    pub name: String,
    /// Every stage, in order.
    pub stages: Vec<StageTotal>,
}

/// The tables that have reached a stage or passed it. `consumers-moved` counts only the tables for which the scans show it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StageTotal {
    /// The stage.
    pub stage: TableStage,
    /// How many.
    pub tables: u64,
    /// How many tables are at this stage now, and not further.
    pub current: u64,
    /// Their share of the group's tables, rounded down.
    pub percent: u64,
    /// The size of their sources when they were first planned.
    pub bytes: u64,
    /// The query of `/v1/migrations` that lists them.
    pub query: String,
}

/// One table of the grid.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GridCell {
    /// Its migration.
    pub id: MigrationId,
    /// The source table.
    pub dataset: TableName,
    /// Its stage.
    pub stage: TableStage,
    /// Whether an item of the inbox is about it.
    pub needs_person: bool,
    /// Whether it lacks rows that were written to its source after the cut-over.
    pub lacks_rows: bool,
}

impl ProgrammeOverview {
    /// The programme of these policies and assessed databases at `now`.
    #[must_use]
    pub fn of(state: &State, policies: &[&PolicyRecord], mut databases: Vec<&AssessedDatabase>, now: u64) -> Self {
        let counted = programme(state, policies.iter().copied(), now + 1);
        let mut waves: BTreeMap<&String, Vec<&PolicyRecord>> = BTreeMap::new();
        for record in policies {
            waves.entry(wave_of(record)).or_default().push(record);
        }
        let current = CurrentStages::of(state, policies);
        let of_wave = |(name, sum): (&String, &Milestones)| {
            group(name, sum, &current.by_wave[name], &wave_filter(name, &waves[name]))
        };
        let of_team = |(name, sum): (&String, &Milestones)| {
            let filter = Filter { team: Some(join_values(std::slice::from_ref(name))), ..Filter::default() };
            group(name, sum, &current.by_team[name], &filter)
        };
        let mut blockers = waiting(state, policies, now);
        let grid = grid(state, waves.values().flatten().copied(), &blockers);
        let size = |item: &InboxItem| item.tables.max(item.blocks.as_ref().map_or(0, |blocked| blocked.tables));
        let is_urgent = |item: &InboxItem| item.condition.is_some_and(|condition| condition < Condition::Approval);
        blockers.sort_by_key(|item| (!is_urgent(item), Reverse(size(item))));
        let more_blockers = blockers.len().saturating_sub(MAX_BLOCKERS) as u64;
        blockers.truncate(MAX_BLOCKERS);
        databases.sort_by_key(|one| Reverse(one.bytes));
        let mut lake = LakeCounter::default();
        policies.iter().flat_map(|record| tables_of(state, record)).for_each(|table| lake.add(state, table));
        Self {
            assessed: Volume {
                tables: databases.iter().map(|one| one.tables).sum(),
                bytes: databases.iter().map(|one| one.bytes).sum(),
            },
            databases: databases.into_iter().take(MAX_DATABASES).cloned().collect(),
            all: group("all", &counted.all, &current.all, &Filter::default()),
            lake: Some(lake.total()),
            waves: counted.waves.iter().map(of_wave).collect(),
            teams: counted.teams.iter().map(of_team).collect(),
            projected_end: counted.over_time.first().and_then(|(start, _)| projected_end(&counted.all, *start, now)),
            over_time: counted.over_time,
            blockers,
            more_blockers,
            grid,
        }
    }
}

type StageCounts = [u64; TableStage::ALL.len()];

/// The number of tables that are at each stage now.
#[derive(Default)]
struct CurrentStages {
    all: StageCounts,
    by_wave: BTreeMap<String, StageCounts>,
    by_team: BTreeMap<String, StageCounts>,
}

impl CurrentStages {
    fn of(state: &State, policies: &[&PolicyRecord]) -> Self {
        let mut current = Self::default();
        for record in policies {
            let scans = PolicyScans::of(state, &record.policy.name);
            let wave = current.by_wave.entry(wave_of(record).clone()).or_default();
            let team = current.by_team.entry(record.policy.owner.clone()).or_default();
            for stage in tables_of(state, record).filter_map(|table| scans.stage(table)) {
                current.all[stage as usize] += 1;
                wave[stage as usize] += 1;
                team[stage as usize] += 1;
            }
        }
        current
    }
}

fn wave_filter(name: &str, policies: &[&PolicyRecord]) -> Filter {
    if policies.iter().all(|record| wave_label(record).is_some()) {
        return Filter { label: Some(join_values(&[format!("wave={name}")])), ..Filter::default() };
    }
    let names: Vec<String> = policies.iter().map(|record| record.policy.name.0.clone()).collect();
    Filter { policy: Some(join_values(&names)), ..Filter::default() }
}

fn group(name: &str, sum: &Milestones, current: &StageCounts, filter: &Filter) -> ProgrammeGroup {
    let total = |(stage, Volume { tables, bytes }): (TableStage, Volume)| {
        let reached = TableStage::ALL.map(TableStage::as_str)[stage as usize..].join(",");
        let consumers = (stage == TableStage::ConsumersMoved).then(|| "moved".to_owned());
        let query = Filter { stage: Some(reached), consumers, ..filter.clone() }.query();
        StageTotal {
            stage,
            tables,
            current: current[stage as usize],
            percent: 100 * tables / sum.planned.tables.max(1),
            bytes,
            query,
        }
    };
    ProgrammeGroup { name: name.to_owned(), stages: TableStage::ALL.into_iter().zip(sum.each()).map(total).collect() }
}

fn projected_end(sum: &Milestones, start: u64, now: u64) -> Option<u64> {
    let done = sum.handed_over.tables;
    let left = sum.planned.tables.saturating_sub(done);
    let elapsed = now.saturating_sub(start);
    (done > 0 && left > 0 && elapsed >= MIN_HISTORY_MILLIS)
        .then(|| now.saturating_add(elapsed.saturating_mul(left) / done))
}

fn grid<'a>(
    state: &'a State,
    policies: impl Iterator<Item = &'a PolicyRecord>,
    waiting: &[InboxItem],
) -> Vec<GridCell> {
    let blocked: BTreeSet<&MigrationId> = waiting.iter().flat_map(|item| &item.migrations).collect();
    let mut tables = Vec::new();
    for record in policies {
        let scans = PolicyScans::of(state, &record.policy.name);
        let start = tables.len();
        tables.extend(tables_of(state, record).filter_map(|table| Some((table, scans.stage(table)?))));
        tables[start..].sort_by_key(|(table, _)| &table.dataset);
    }
    let sample = tables.iter().step_by(tables.len().div_ceil(MAX_GRID_CELLS).max(1));
    let cells = sample.map(|(table, stage)| GridCell {
        id: table.id,
        dataset: table.dataset.clone(),
        stage: *stage,
        needs_person: blocked.contains(&table.id),
        lacks_rows: table.lacks_rows(),
    });
    cells.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forecast_continues_the_rate_of_at_least_a_day() {
        let mut sum = Milestones::default();
        sum.planned.tables = 12;
        sum.handed_over.tables = 4;
        assert_eq!(projected_end(&sum, 0, MIN_HISTORY_MILLIS - 1), None);
        assert_eq!(projected_end(&sum, 0, MIN_HISTORY_MILLIS), Some(3 * MIN_HISTORY_MILLIS));
    }
}
