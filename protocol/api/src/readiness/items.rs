//! Judges one item of readiness for one table.

use std::collections::BTreeMap;

use itertools::Itertools;
use skein_ledger::consumers::{MOVE_FOLLOWED_CODE, MOVE_WRITERS};
use skein_ledger::tasks::{Comparison, Depth};
use skein_ledger::{Migration, Phase, State};
use skein_model::connection::Connection;
use skein_model::ids::{PolicyName, TableName};
use skein_model::plan::merge::tables_were;
use skein_model::shown;
use skein_model::source::ViewDefinition;
use skein_policy::ReadinessKey;

use super::{ReadinessFacts, ReadinessState, ReadinessTable, ViewDoubt, ViewScan, catalog, timestamps, trino};
use crate::stage::{PolicyScans, current_verdict, is_in_step};
use crate::usage::UsageEvidence;

pub(super) const NAMES: [(ReadinessKey, &str); 11] = [
    (ReadinessKey::InStep, "in sync"),
    (ReadinessKey::Verified, "verified"),
    (ReadinessKey::ConsumersScanned, "consumers scanned"),
    (ReadinessKey::WritersMoved, "writers moved"),
    (ReadinessKey::ReadersMoved, "readers moved"),
    (ReadinessKey::Views, "views"),
    (ReadinessKey::Grants, "grants"),
    (ReadinessKey::Timestamps, "timestamps"),
    (ReadinessKey::External, "safe to rename"),
    (ReadinessKey::Engines, "query engines"),
    (ReadinessKey::Catalog, "catalog"),
];

/// Why an item is not met.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Gap {
    pub(super) state: ReadinessState,
    pub(super) cure: String,
}

pub(super) fn open(cure: impl Into<String>) -> Option<Gap> {
    Some(Gap { state: ReadinessState::Open, cure: cure.into() })
}

pub(super) fn unknown(cure: impl Into<String>) -> Option<Gap> {
    Some(Gap { state: ReadinessState::Unknown, cure: cure.into() })
}

/// Names the table, because a list of several tables shows only the first one's cure.
fn who_reads(table: &ReadinessTable, usage: &UsageEvidence<'_>) -> Option<String> {
    let names = usage.named_readers()?;
    Some(format!("{} recently read by {names}", tables_were(&table.datasets)))
}

fn both(one: Option<Gap>, other: Option<Gap>) -> Option<Gap> {
    match (one, other) {
        (Some(one), Some(other)) => {
            Some(Gap { state: one.state.max(other.state), cure: format!("{}; {}", one.cure, other.cure) })
        }
        (one, other) => one.or(other),
    }
}

pub(super) struct ItemChecks<'a> {
    state: &'a State,
    facts: &'a ReadinessFacts<'a>,
    scans: PolicyScans<'a>,
    scanned_views: ViewScan<'a>,
    renames: bool,
}

impl<'a> ItemChecks<'a> {
    pub(super) fn new(state: &'a State, facts: &'a ReadinessFacts<'a>, scans: PolicyScans<'a>) -> Self {
        let scanned_views = ViewScan::of(state, &facts.policy.metadata.name);
        Self { state, facts, scans, scanned_views, renames: facts.policy.spec.renames() }
    }

    /// `None` if the item is met.
    pub(super) fn gap(&self, key: ReadinessKey, table: &ReadinessTable) -> Option<Gap> {
        let migration = table.migration.and_then(|id| self.state.migration(id));
        let policy = &self.facts.policy.metadata.name;
        let is_scanned = || migration.is_some_and(|migration| self.scans.cover(migration));
        let unmoved = || migration.map(|migration| self.scans.unmoved(migration)).unwrap_or_default();
        let is_followed = self.facts.policy.spec.repositories.is_some();
        let progress = || format!("`skein consumers list --policy {policy}` shows how far it is");
        let moved = |is_left: bool, cure: &str| match (is_left, is_scanned()) {
            (true, _) if unmoved().has_differences => open(format!(
                "`skein consumers list --policy {policy}` shows the code that is open or gives another result"
            )),
            (true, _) if is_followed => {
                open(format!("Skein edits the jobs, and {}. For the rest, {MOVE_FOLLOWED_CODE}", progress()))
            }
            (true, _) => open(cure),
            (false, false) if is_followed => unknown(format!("Skein scans the jobs, and {}", progress())),
            (false, false) => unknown(format!("run {}", self.scan_command())),
            (false, true) => None,
        };
        let worst = |judge: &dyn Fn(&TableName) -> Option<Gap>| {
            table.datasets.iter().filter_map(judge).max_by_key(|gap| gap.state)
        };
        match key {
            ReadinessKey::InStep => in_step(migration, table.has_old_rules, policy),
            ReadinessKey::Verified => verified(migration, policy),
            ReadinessKey::ConsumersScanned if is_scanned() => None,
            ReadinessKey::ConsumersScanned if is_followed => open(format!(
                "Skein scans the jobs, and {}. `skein inbox` has the files that it does not understand",
                progress()
            )),
            ReadinessKey::ConsumersScanned => {
                let harm = if self.renames {
                    ". Under the old name, an unchanged INSERT OVERWRITE erases partitions"
                } else {
                    ""
                };
                open(format!(
                    "run {} on each code repository, until every file is understood{harm}",
                    self.scan_command()
                ))
            }
            ReadinessKey::WritersMoved => moved(unmoved().has_writers, MOVE_WRITERS),
            ReadinessKey::ReadersMoved => {
                let cure =
                    format!("merge the edits of `skein consumers rewrite FOLDER --policy {policy}`, and scan again");
                both(self.recent_readers(table), moved(unmoved().has_readers, &cure))
            }
            ReadinessKey::Views => worst(&|dataset| both(self.staleness(dataset), self.views(dataset))),
            ReadinessKey::Grants => worst(&|dataset| self.grants(dataset)),
            ReadinessKey::Timestamps => {
                worst(&|dataset| timestamps::gap(table.times, self.facts.policy, self.facts.source, dataset))
            }
            ReadinessKey::External => worst(&|dataset| self.external(dataset)),
            ReadinessKey::Engines if self.renames => {
                let readers = who_reads(table, &self.usage(table)).map(|fact| format!("{fact}: "));
                unknown(format!(
                    "{}check that each engine reads Iceberg under the old name, Spark with SparkSessionCatalog: `skein docs engines`",
                    readers.unwrap_or_default()
                ))
            }
            ReadinessKey::Engines => unknown("add the target's catalog to each engine: `skein docs engines`"),
            ReadinessKey::Catalog => catalog::gap(self.facts, table.migration),
        }
    }

    pub(super) fn usage(&self, table: &ReadinessTable) -> UsageEvidence<'a> {
        UsageEvidence::of_tables(self.state, &self.facts.policy.spec.source.connection, &table.datasets)
    }

    fn recent_readers(&self, table: &ReadinessTable) -> Option<Gap> {
        // These readers need not move, because they get the new table under the old name.
        if self.renames {
            return None;
        }
        let usage = self.usage(table);
        let readers = who_reads(table, &usage)
            .and_then(|fact| open(format!("{fact}: move them to the new table (`skein usage show TABLE`)")));
        let incomplete = usage.incomplete_import(self.facts.now).and_then(|name| {
            unknown(format!("the usage of {name} is outdated or too short (`skein usage list`): import a new file"))
        });
        both(readers, incomplete)
    }

    fn scan_command(&self) -> String {
        format!("`skein consumers scan FOLDER --policy {} --report NAME`", self.facts.policy.metadata.name)
    }

    fn check_command(&self) -> String {
        format!("`skein connections check {}`", self.facts.policy.spec.source.connection)
    }

    /// The views of Trino that will read the new table under the old name, as far as the policy's team may see them.
    fn trino_views(&self, dataset: &TableName) -> Vec<(&'a TableName, &'a ViewDefinition)> {
        if !self.renames {
            return Vec::new();
        }
        let readers =
            self.facts.views.into_iter().flatten().filter(|(_, view)| view.trino.is_some() && view.may_read(dataset));
        readers.filter(|(name, _)| self.facts.rules.allow(&self.facts.policy.metadata.owner, name)).collect()
    }

    /// `None` if that depends on types that are not known.
    fn stale_views(&self, dataset: &TableName) -> Option<Vec<(&'a TableName, &'a ViewDefinition)>> {
        let mut views = self.trino_views(dataset);
        if !views.is_empty() {
            let types = self.facts.column_types.get(dataset)?;
            views.retain(|(_, view)| types.may_make_stale(view));
        }
        Some(views)
    }

    fn staleness(&self, dataset: &TableName) -> Option<Gap> {
        let Some(stale) = self.stale_views(dataset) else {
            return unknown("its views of Trino or Athena are not compared with a published table's types yet");
        };
        if stale.is_empty() {
            return None;
        }
        let names = stale.iter().map(|(name, _)| name).join(", ");
        open(format!(
            "column types change, so Trino or Athena may refuse {} as stale: run the statements that recreate each view before the cut-over",
            shown::shortened(&names, 300)
        ))
    }

    /// A view that reads several of the tables is recreated once.
    pub(super) fn view_statements(&self, tables: &[ReadinessTable]) -> Vec<String> {
        let datasets = tables.iter().flat_map(|table| &table.datasets);
        let stale: BTreeMap<_, _> = datasets.filter_map(|dataset| self.stale_views(dataset)).flatten().collect();
        stale.into_iter().map(|(name, view)| trino::recreation(name, view)).collect()
    }

    fn views(&self, dataset: &TableName) -> Option<Gap> {
        let views = match self.facts.views {
            Ok(views) => views,
            Err(why) => return unknown(format!("the views could not be read ({why}): run {}", self.check_command())),
        };
        let mut unmoved = Vec::new();
        let mut unscanned = Vec::new();
        let mut has_foreign = false;
        let mut unreadable = Vec::new();
        for (name, view) in views.iter().filter(|(_, view)| view.is_unreadable || view.may_read(dataset)) {
            match self.scanned_views.doubt(name, view, dataset) {
                _ if !self.facts.rules.allow(&self.facts.policy.metadata.owner, name) => has_foreign = true,
                Some(ViewDoubt::Unmoved) => unmoved.push(name.to_string()),
                Some(ViewDoubt::Unscanned) => unscanned.push(name.to_string()),
                Some(ViewDoubt::Unreadable) => unreadable.push(name.to_string()),
                None => {}
            }
        }
        let listed = |names: &[String]| shown::shortened(&names.join(", "), 300);
        if !unmoved.is_empty() {
            open(format!(
                "replace {} with the statements of `skein consumers views --all --policy {}`, and scan again",
                listed(&unmoved),
                self.facts.policy.metadata.name
            ))
        } else if !unscanned.is_empty() {
            unknown(format!("read by {}: run {}, which also checks views", listed(&unscanned), self.scan_command()))
        } else if !unreadable.is_empty() {
            unknown(format!(
                "Skein cannot read the query of {}, which may use the table: recreate or drop each such view",
                listed(&unreadable)
            ))
        } else if has_foreign {
            unknown("read by views that its team may not see: ask an administrator to list them with `skein assess`")
        } else {
            None
        }
    }

    fn grants(&self, dataset: &TableName) -> Option<Gap> {
        match self.facts.entries.get(dataset).and_then(|entry| entry.has_grants) {
            // The entry is updated in place, so its grants stay.
            _ if self.renames && matches!(self.facts.source, Some(Connection::Glue(_))) => None,
            None => {
                unknown("the old table's grants could not be read: grant the same rights on the new table yourself")
            }
            Some(true) if !self.renames => {
                unknown("copy the grants to the new table: `skein report TABLE` prints the statements")
            }
            Some(_) => None,
        }
    }

    fn external(&self, dataset: &TableName) -> Option<Gap> {
        match self.facts.entries.get(dataset).and_then(|entry| entry.can_rename) {
            _ if !self.renames => None,
            Some(true) => None,
            Some(false) => open(
                "it is transactional, so Hive would move its files when it is renamed: migrate it with a policy without cutover.rename",
            ),
            None => unknown(format!("its metastore entry could not be read: run {}", self.check_command())),
        }
    }
}

fn in_step(migration: Option<&Migration>, has_old_rules: bool, policy: &PolicyName) -> Option<Gap> {
    let Some(table) = migration.filter(|table| table.is_published()) else {
        return open("it is not published yet: `skein status` shows the next step");
    };
    let was_compared = table.following.as_ref().is_some_and(|one| one.lag.as_of > 0 || one.lag.behind > 0);
    if table.phase != Phase::Committed {
        open("`skein inbox` shows what it waits for")
    } else if has_old_rules || was_compared && !is_in_step(table) {
        open(format!("run `skein sync --policy {policy}`"))
    } else if was_compared {
        None
    } else {
        unknown(format!("run `skein sync --policy {policy}`"))
    }
}

fn verified(migration: Option<&Migration>, policy: &PolicyName) -> Option<Gap> {
    match migration.and_then(current_verdict) {
        Some((Comparison::Equal, Depth::Full | Depth::Final)) => None,
        Some((Comparison::Differs, _)) => open("it differs from its source: run `skein verify TABLE --repair`"),
        _ => unknown(format!("run `skein verify --policy {policy}`, or let the cut-over do it")),
    }
}
