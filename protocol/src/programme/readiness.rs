//! The list of what should hold before a cut-over. An item that Skein cannot see is unknown, never met.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::PolicyScans;
use super::stage::is_in_step;
use crate::ids::{MigrationId, TableName};
use crate::ledger::tasks::{Comparison, Depth};
use crate::ledger::{Migration, Phase, State};

/// Whether an item holds. The greatest is the worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ReadinessState {
    /// It holds.
    Met,
    /// Skein cannot tell.
    Unknown,
    /// It does not hold.
    Open,
}

impl ReadinessState {
    /// In a word.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Met => "met",
            Self::Unknown => "unknown",
            Self::Open => "open",
        }
    }
}

/// One condition of a cut-over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReadinessItem {
    /// Its name.
    pub name: String,
    /// The worst state among the tables.
    pub state: ReadinessState,
    /// What to do, and for which tables if not for all. Empty if it is met.
    pub cure: String,
}

/// The readiness of some tables of one policy. `with_old_rules` are those that lack its present rules, and `renames` says whether
/// they take their sources' names.
#[must_use]
pub fn readiness(
    state: &State,
    tables: &[&Migration],
    with_old_rules: &BTreeSet<MigrationId>,
    renames: bool,
) -> Vec<ReadinessItem> {
    use ReadinessState::{Met, Open, Unknown};
    let Some(first) = tables.first() else { return Vec::new() };
    let scans = PolicyScans::of(state, &first.policy);
    let moved = |table: &Migration, is_left: bool| match (is_left, scans.cover(table)) {
        (true, _) => Open,
        (false, true) => Met,
        (false, false) => Unknown,
    };
    let scan = if renames {
        "run `skein consumers scan --report` on each repository, until every file is understood. Under the old name, an unchanged INSERT OVERWRITE erases partitions"
    } else {
        "run `skein consumers scan --report` on each repository, until every file is understood"
    };
    let rewrite = "scan them, merge what `skein consumers rewrite` proposes, and scan again";
    let mut items = vec![
        item(tables, "in step", "once it is published, run `skein sync`", |table| {
            if with_old_rules.contains(&table.id) { Open } else { in_step(table) }
        }),
        item(tables, "verified", "run `skein verify`, or let the cut-over do it", verified),
        item(tables, "consumers scanned", scan, |table| if scans.cover(table) { Met } else { Open }),
        item(tables, "writers moved", rewrite, |table| moved(table, scans.unmoved(table).has_writers)),
        item(tables, "readers moved", rewrite, |table| moved(table, scans.unmoved(table).has_readers)),
    ];
    if renames {
        let views = "`skein assess` lists the views on each table; test those that use char or timestamp columns";
        let engines = "each must read Iceberg under the old name, Spark with SparkSessionCatalog: `skein docs engines`";
        items.push(item(tables, "views", views, |_| Unknown));
        items.push(item(tables, "engines", engines, |_| Unknown));
    }
    items
}

fn in_step(table: &Migration) -> ReadinessState {
    let was_compared = table.following.as_ref().is_some_and(|one| one.lag.as_of > 0 || one.lag.behind > 0);
    if is_in_step(table) {
        ReadinessState::Met
    } else if table.phase == Phase::Committed && !was_compared {
        ReadinessState::Unknown
    } else {
        ReadinessState::Open
    }
}

fn verified(table: &Migration) -> ReadinessState {
    let rounds = table.following.as_ref().map_or(0, |following| following.rounds);
    match table.verified().filter(|last| last.rounds == rounds).map(|last| (last.result, last.depth)) {
        Some((Comparison::Equal, Depth::Full | Depth::Final)) => ReadinessState::Met,
        Some((Comparison::Differs, _)) => ReadinessState::Open,
        _ => ReadinessState::Unknown,
    }
}

fn item(tables: &[&Migration], name: &str, cure: &str, judge: impl Fn(&Migration) -> ReadinessState) -> ReadinessItem {
    let state = tables.iter().map(|table| judge(table)).max().unwrap_or(ReadinessState::Met);
    let worst: Vec<&TableName> =
        tables.iter().filter(|table| judge(table) == state).map(|table| &table.dataset).collect();
    let cure = match worst.as_slice() {
        _ if state == ReadinessState::Met => String::new(),
        [only] if tables.len() > 1 => format!("{only}: {cure}"),
        [first, others @ ..] if worst.len() < tables.len() => format!("{first} and {} more: {cure}", others.len()),
        _ => cure.to_owned(),
    };
    ReadinessItem { name: name.to_owned(), state, cure }
}
