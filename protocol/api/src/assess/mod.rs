//! Assesses a warehouse from the inspections of its tables: totals, obstacles, an estimate, and waves of policies.

pub mod estimate;
mod lists;
mod table;
#[cfg(test)]
mod tests;
mod waves;

use std::collections::BTreeMap;

use itertools::Itertools;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::assessed::{AssessedDatabase, MAX_DATABASES};
use skein_ledger::cause::Cause;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::problem::{Code, Problem};

use crate::usage::UsageImportRow;
use estimate::Estimate;
pub use lists::AssessmentList;
use std::cmp::Reverse;
pub use table::{AssessedTable, SMALL_FILE_BYTES, TableStatus, plain_copy};
pub use waves::{Wave, WavePolicy, WaveSettings};

/// Tables that a cause names. The others are in the list of tables.
const NAMED_TABLES: usize = 5;

/// The request for an assessment.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct AssessRequest {
    /// Patterns of the tables to assess; by default all that the caller may see.
    pub include: Vec<skein_model::glob::Glob>,
    /// The owner of the waves' policies. Only tables that this team may read are assessed.
    pub team: Option<String>,
    /// The target connection of the waves' policies; by default the only one, or `lake`.
    pub target: Option<ConnectionName>,
}

/// The progress of the caller's last assessment of a connection.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AssessProgress {
    /// Tables that are inspected. Samples are measured after the last.
    pub inspected: u64,
    /// Tables that are selected.
    pub tables: u64,
    /// Whether the result can be fetched.
    pub is_done: bool,
}

/// An assessment of the tables of a connection.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Assessment {
    /// The source connection.
    pub connection: ConnectionName,
    /// When it began, in milliseconds since 1970.
    pub at_millis: u64,
    /// Totals over all tables.
    pub totals: TableGroup,
    /// Totals by database, the largest first.
    pub databases: Vec<TableGroup>,
    /// Totals by the tables' owners, the largest first.
    pub owners: Vec<TableGroup>,
    /// Totals by file format, the largest first.
    pub formats: Vec<TableGroup>,
    /// The causes of decisions and refusals, the most frequent first.
    pub causes: Vec<AssessedCause>,
    /// The cost of copying the waves; null if no sample could be measured.
    pub estimate: Option<Estimate>,
    /// A proposed order. Each table that can be copied as it is and has no migration is in one wave.
    pub waves: Vec<Wave>,
    /// What should hold before the cut-over of the waves' tables.
    #[serde(default)]
    pub readiness: Vec<crate::readiness::ReadinessItem>,
    /// The imports of usage that have ordered the waves.
    #[serde(default)]
    pub usage: Vec<UsageImportRow>,
    /// Every table and view, by name.
    pub tables: Vec<AssessedTable>,
}

/// Totals over some tables.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TableGroup {
    /// The database, owner or format that they share.
    pub name: String,
    /// Tables and views.
    pub tables: u64,
    /// The same by status.
    pub statuses: BTreeMap<TableStatus, u64>,
    /// Tables that are still written.
    pub active: u64,
    /// Bytes of data files.
    pub bytes: u64,
    /// Data files.
    pub files: u64,
    /// Small data files.
    pub small_files: u64,
    /// Bytes that `strategy: adopt` would not copy.
    #[serde(default)]
    pub adoptable_bytes: u64,
    /// Partitions that have files.
    pub partitions: u64,
}

/// Tables that one cause holds up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AssessedCause {
    /// `decision` or `refused`.
    pub status: TableStatus,
    /// The number of tables.
    pub count: u64,
    /// The first few of them.
    pub tables: Vec<TableName>,
    /// The problem of the first, with the cure.
    pub example: Problem,
}

impl TableGroup {
    /// The number of tables with `status`.
    #[must_use]
    pub fn count(&self, status: TableStatus) -> u64 {
        self.statuses.get(&status).copied().unwrap_or(0)
    }

    fn add(&mut self, table: &AssessedTable) {
        self.tables += 1;
        *self.statuses.entry(table.status).or_default() += 1;
        self.active += u64::from(table.is_active);
        self.bytes += table.bytes;
        self.files += table.files;
        self.adoptable_bytes += table.adoptable_bytes;
        self.small_files += table.small_files;
        self.partitions += table.partitions;
    }
}

impl Assessment {
    /// Sums up `tables`, which are sorted by name. `team_of` names the owner of a table's policy.
    #[must_use]
    pub fn of(
        settings: &WaveSettings,
        at_millis: u64,
        mut tables: Vec<AssessedTable>,
        estimate: Option<Estimate>,
        team_of: &dyn Fn(&TableName) -> String,
    ) -> Self {
        mark_shared_folders(&mut tables);
        let waves = waves::assign(&mut tables, settings, team_of);
        let mut totals = TableGroup::default();
        tables.iter().for_each(|table| totals.add(table));
        Self {
            connection: settings.source.clone(),
            at_millis,
            totals,
            databases: groups(&tables, |table| Some(&table.name.database)),
            owners: groups(&tables, |table| Some(table.owner.as_deref().unwrap_or("(unknown)"))),
            formats: groups(&tables, |table| table.format.as_deref()),
            causes: causes(&tables),
            estimate,
            waves,
            readiness: Vec::new(),
            usage: Vec::new(),
            tables,
        }
    }

    /// The sentence of each omission, with the tables that have it.
    #[must_use]
    pub fn omissions(&self) -> Vec<(String, Vec<TableName>)> {
        let mut by_sentence: BTreeMap<String, Vec<TableName>> = BTreeMap::new();
        for table in &self.tables {
            for sentence in table.omissions.sentences() {
                by_sentence.entry(sentence).or_default().push(table.name.clone());
            }
        }
        by_sentence.into_iter().collect()
    }
}

fn groups(tables: &[AssessedTable], name: impl Fn(&AssessedTable) -> Option<&str>) -> Vec<TableGroup> {
    let mut groups: BTreeMap<&str, TableGroup> = BTreeMap::new();
    for (name, table) in tables.iter().filter_map(|table| Some((name(table)?, table))) {
        groups.entry(name).or_insert_with(|| TableGroup { name: name.to_owned(), ..TableGroup::default() }).add(table);
    }
    groups.into_values().sorted_by_key(|group| Reverse(group.bytes)).collect()
}

fn causes(tables: &[AssessedTable]) -> Vec<AssessedCause> {
    let mut causes = BTreeMap::new();
    for (table, problem) in tables.iter().filter_map(|table| Some((table, table.problem.as_ref()?))) {
        let first = || AssessedCause { status: table.status, count: 0, tables: Vec::new(), example: problem.clone() };
        let key =
            if table.shares_folder_with.is_some() && table.wave.is_some() { None } else { Some(Cause::of(problem)) };
        let cause = causes.entry(key).or_insert_with(first);
        cause.count += 1;
        cause.tables.extend((cause.tables.len() < NAMED_TABLES).then(|| table.name.clone()));
    }
    causes.into_values().sorted_by_key(|cause| Reverse(cause.count)).collect()
}

/// Marks the tables whose folder, or that of a partition, is that of another table, or is inside it or around it.
fn mark_shared_folders(tables: &mut [AssessedTable]) {
    let mut folders: Vec<(String, usize)> = Vec::new();
    for (at, table) in tables.iter().enumerate().filter(|(_, table)| !table.location.is_empty()) {
        let own = table.other_folders.iter().chain([&table.location]);
        folders.extend(own.map(|folder| (format!("{}/", folder.trim_end_matches('/')), at)));
    }
    folders.sort();
    let mut outer: Option<&(String, usize)> = None;
    for entry @ (folder, inner) in &folders {
        let Some((_, outer)) = outer.filter(|(outer, _)| folder.starts_with(outer)) else {
            outer = Some(entry);
            continue;
        };
        if inner == outer {
            continue;
        }
        for (one, other) in [(*inner, *outer), (*outer, *inner)] {
            let other = tables[other].name.clone();
            let table = &mut tables[one];
            if table.status == TableStatus::Ready {
                let why = format!("{other} has the same folder, or one inside or around it");
                let next =
                    "Each would get its own copy of the rows. Remove from the last wave the tables that nobody needs";
                table.problem = Some(
                    Problem::new(Code::LayoutUnsupported, "The table shares its folder", why, next).of(&table.name),
                );
                table.status = TableStatus::Decision;
            }
            table.shares_folder_with.get_or_insert(other);
        }
    }
}

impl Assessment {
    /// The totals of the databases that it has seen whole.
    #[must_use]
    pub fn whole_databases(&self, is_whole: impl Fn(&TableGroup) -> bool) -> Vec<AssessedDatabase> {
        let whole = self.databases.iter().filter(|group| is_whole(group)).take(MAX_DATABASES);
        let totals = whole.map(|group| AssessedDatabase {
            connection: self.connection.clone(),
            database: group.name.clone(),
            at_millis: self.at_millis,
            tables: group.tables - group.count(TableStatus::View),
            held_up: group.count(TableStatus::Decision) + group.count(TableStatus::Refused),
            bytes: group.bytes,
        });
        totals.collect()
    }
}
