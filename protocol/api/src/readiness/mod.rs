//! The list of what should hold before a cut-over. An item that Skein cannot see is unknown, never met.

mod catalog;
mod items;
#[cfg(test)]
mod tests;
mod timestamps;
mod trino;
mod views;

use std::collections::BTreeMap;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::State;
use skein_ledger::access::tables::ConnectionRules;
use skein_model::connection::{Ability, Connection};
use skein_model::ids::{MigrationId, TableName};
use skein_model::named_enum;
use skein_model::problem::{Code, Problem};
use skein_model::round::{EntryFacts, SourceViews};
use skein_policy::{Policy, ReadinessKey};

use crate::stage::PolicyScans;
pub use catalog::{commit_obstacle, rename_obstacle, shares_names, source_obstacle};
pub use timestamps::StoredTimes;
pub use trino::ColumnTypes;
pub use views::{ViewDoubt, ViewScan};

named_enum! {
    /// Whether an item holds. The greatest is the worst.
    pub enum ReadinessState {
        /// It holds.
        Met = "met",
        /// Skein cannot tell.
        Unknown = "unknown",
        /// It does not hold.
        Open = "open",
    }
}

/// One condition of a cut-over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReadinessItem {
    /// Its name in `spec.cutover.require`.
    pub key: ReadinessKey,
    /// Its name for people.
    pub name: String,
    /// The worst state among the tables.
    pub state: ReadinessState,
    /// Whether the policy lets no cut-over begin until it is met.
    pub is_required: bool,
    /// What to do, and for which tables if not for all. Empty if it is met.
    pub cure: String,
    /// The tables for which it is not met.
    pub tables: Vec<TableName>,
    /// The SQL that its cure refers to, in Trino's dialect: one script for each view that may become stale.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub statements: Vec<String>,
}

impl ReadinessItem {
    /// Whether to act on it before the first copy, because the same change would later copy every partition again.
    #[must_use]
    pub fn is_due_before_copy(&self) -> bool {
        self.key == ReadinessKey::Timestamps && self.state != ReadinessState::Met
    }
}

/// What is known of one table beside the ledger.
#[derive(Debug, Clone)]
pub struct ReadinessTable {
    /// Its source, or all sources of a merge.
    pub datasets: Vec<TableName>,
    /// Its migration, once a policy is applied.
    pub migration: Option<MigrationId>,
    /// Whether it lacks its policy's present rules.
    pub has_old_rules: bool,
    /// How its files store timestamps. Absent without a plan.
    pub times: Option<StoredTimes>,
}

/// Everything that the readiness of a policy's tables depends on, beside the ledger.
#[derive(Debug)]
pub struct ReadinessFacts<'a> {
    /// The policy, applied or not.
    pub policy: &'a Policy,
    /// Its source connection.
    pub source: Option<&'a Connection>,
    /// The rules of that connection.
    pub rules: &'a ConnectionRules,
    /// Its target connection.
    pub target: Option<&'a Connection>,
    /// The source's views, or why they could not be read.
    pub views: Result<&'a SourceViews, &'a str>,
    /// The types of published tables that take their sources' names, and that views of Trino read.
    pub column_types: &'a BTreeMap<TableName, Arc<ColumnTypes>>,
    /// The sources' entries, as far as they could be read.
    pub entries: &'a BTreeMap<TableName, EntryFacts>,
    /// Whether the catalog takes commits to each published table.
    pub commits: &'a BTreeMap<MigrationId, Ability>,
    /// The time, in milliseconds since 1970.
    pub now: u64,
}

/// The verdict on some tables.
#[derive(Debug, Default)]
pub struct Readiness {
    /// The list for all of them.
    pub items: Vec<ReadinessItem>,
    /// For each migration, the required items that it does not meet, with their cures.
    unmet: BTreeMap<MigrationId, Vec<(ReadinessKey, String)>>,
}

impl Readiness {
    /// Judges each item for each table.
    #[must_use]
    pub fn of(state: &State, facts: &ReadinessFacts<'_>, tables: &[ReadinessTable]) -> Self {
        let mut readiness = Self::default();
        let judge = items::ItemChecks::new(state, facts, PolicyScans::of(state, &facts.policy.metadata.name));
        let gates = facts.policy.spec.cutover_gates();
        for (key, name) in items::NAMES {
            let is_required = gates.contains(&key);
            let mut gaps: Vec<(&ReadinessTable, items::Gap)> =
                tables.iter().filter_map(|table| Some((table, judge.gap(key, table)?))).collect();
            gaps.sort_by_key(|(table, gap)| (std::cmp::Reverse(gap.state), &table.datasets));
            for (table, gap) in &gaps {
                if is_required && let Some(id) = table.migration {
                    let cure = format!("\"{name}\" is {}: {}", gap.state, gap.cure);
                    readiness.unmet.entry(id).or_default().push((key, cure));
                }
            }
            let names: Vec<TableName> = gaps.iter().filter_map(|(table, _)| table.datasets.first().cloned()).collect();
            let worst = gaps.first().map(|(_, gap)| gap);
            let is_of_all = gaps.len() == tables.len() && gaps.iter().all(|(_, gap)| Some(gap) == worst);
            let cure = match (worst, names.as_slice()) {
                (Some(gap), [only]) if !is_of_all => format!("{only}: {}", gap.cure),
                (Some(gap), [first, others @ ..]) if !is_of_all => {
                    format!("{first} (and {} more): {}", others.len(), gap.cure)
                }
                _ => worst.map(|gap| gap.cure.clone()).unwrap_or_default(),
            };
            let state = worst.map_or(ReadinessState::Met, |gap| gap.state);
            let lacks_usage = key == ReadinessKey::ReadersMoved
                && state == ReadinessState::Met
                && !tables.iter().all(|table| judge.usage(table).is_covered());
            let name = if lacks_usage { format!("{name} by scans alone") } else { name.to_owned() };
            let statements = if key == ReadinessKey::Views { judge.view_statements(tables) } else { Vec::new() };
            readiness.items.push(ReadinessItem { key, name, state, is_required, cure, tables: names, statements });
        }
        readiness
    }

    /// Whether a scan of the writers is required, and missing.
    #[must_use]
    pub fn lacks_scan_of_writers(&self) -> bool {
        let mut required = self.items.iter().filter(|item| item.is_required);
        required.any(|item| item.key == ReadinessKey::WritersMoved && item.state == ReadinessState::Unknown)
    }

    /// The problem of a table that lacks a required item. A request that `ignores_writers` waives the one about them.
    #[must_use]
    pub fn obstacle(&self, migration: MigrationId, ignores_writers: bool) -> Option<Problem> {
        let mut unmet = self.unmet.get(&migration)?.iter();
        let (key, why) = unmet.find(|(key, _)| !(ignores_writers && *key == ReadinessKey::WritersMoved))?;
        let waiver = match key {
            ReadinessKey::WritersMoved => "pass --ignore-writers if no job writes the table".to_owned(),
            _ => format!("list the required items without {key} in spec.cutover.require"),
        };
        let next = format!("resolve this item, leave the table out with --skip-blocked, or {waiver}");
        Some(Problem::new(Code::WrongPhase, "the cut-over", why, next))
    }
}
