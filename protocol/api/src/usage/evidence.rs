//! Says what the imports of a connection show about one source table, and what they cannot show.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::tasks::Handover;
use skein_ledger::usage::{ImportedReader, UsageImport};
use skein_ledger::{Migration, State};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::round::backup_name;
use skein_model::shown;

use super::matching::key;
use super::{DAY_MILLIS, NOT_IMPORTED, day, gap_in_time, some_of, without_views};

/// The most readers in an answer about one table.
const LISTED: usize = 200;

/// The readers of a migration's old table, by the imported query histories.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TableUsage {
    /// The finding, in a sentence. It also says if nothing is known.
    pub summary: String,
    /// The reasons why readers may be missing. Show them with the summary.
    pub caveats: Vec<String>,
    /// The number of recent readers. Zero is evidence only if `isKnown`.
    pub recent_readers: u64,
    /// Whether an import covers the table's database, and none that does is outdated or too short.
    pub is_known: bool,
    /// Up to 200 readers: the recent ones first, and then by their last read.
    pub readers: Vec<TableReader>,
    /// The number of readers that are not listed.
    pub more: u64,
}

/// One reader of a table in one import.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TableReader {
    /// A person, a role or a program.
    pub reader: String,
    /// The table, with the engine's catalog if the file names it.
    pub table: String,
    /// The name of the import.
    pub import: String,
    /// The number of reads.
    pub count: u64,
    /// The last read, in milliseconds since 1970. A date without a time counts as the end of its day.
    pub last_read_millis: u64,
    /// Whether that read is within the import's recent days.
    pub is_recent: bool,
    /// Whether it is later than the table's cut-over.
    pub is_after_cutover: bool,
}

impl TableReader {
    /// How recent its last read is, in words.
    #[must_use]
    pub fn recency(&self) -> &'static str {
        match (self.is_recent, self.is_after_cutover) {
            (true, true) => "recent, after the cut-over",
            (true, false) => "recent",
            (false, _) => "not recent",
        }
    }
}

/// How much a table is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UsageTotals {
    /// The number of recent readers.
    pub recent_readers: u64,
    /// The sum of their counts.
    pub reads: u64,
    /// The last read by any reader, in milliseconds since 1970.
    pub last_read_millis: Option<u64>,
}

#[derive(Debug)]
struct Sighting<'a> {
    import: &'a str,
    table: &'a str,
    read: &'a ImportedReader,
    is_recent: bool,
}

/// Everything that the imports say about a source table, or about all sources of a merge.
#[derive(Debug, Default)]
pub struct UsageEvidence<'a> {
    has_imports: bool,
    /// The imports that cover one of the databases.
    imports: Vec<(&'a str, &'a UsageImport)>,
    /// The databases that no import covers.
    uncovered: BTreeSet<String>,
    handover: Option<&'a Handover>,
    /// The recent ones first, and then the newest first.
    sightings: Vec<Sighting<'a>>,
}

impl<'a> UsageEvidence<'a> {
    /// The evidence about tables that have not been cut over.
    #[must_use]
    pub fn of_tables(state: &'a State, connection: &ConnectionName, tables: &[TableName]) -> Self {
        Self::gather(state, connection, &Vec::from_iter(tables), None)
    }

    /// The evidence about the sources of a migration.
    #[must_use]
    pub fn of_migration(state: &'a State, migration: &'a Migration) -> Self {
        let Some(record) = state.record_of(migration) else { return Self::default() };
        let tables = Vec::from_iter(migration.datasets());
        Self::gather(state, &record.policy.source_connection, &tables, migration.handover())
    }

    fn gather(
        state: &'a State,
        connection: &ConnectionName,
        tables: &[&TableName],
        handover: Option<&'a Handover>,
    ) -> Self {
        if state.usage_of(connection).next().is_none() {
            return Self::default();
        }
        let databases: BTreeSet<String> = tables.iter().map(|table| table.database.to_lowercase()).collect();
        let mut evidence = Self { has_imports: true, uncovered: databases.clone(), handover, ..Self::default() };
        let mut names: BTreeSet<String> = tables.iter().map(|table| key(&backup_name(table))).collect();
        if !evidence.is_name_taken() {
            names.extend(tables.iter().map(|table| key(table)));
        }
        for (name, import) in state.usage_of(connection) {
            if !import.databases.is_disjoint(&databases) {
                evidence.imports.push((name, import));
                evidence.uncovered.retain(|database| !import.databases.contains(database));
            }
            for (table, readers) in names.iter().filter_map(|table| import.tables.get_key_value(table)) {
                for read in readers {
                    let is_recent = read.last_read >= recent_since(import);
                    evidence.sightings.push(Sighting { import: name, table, read, is_recent });
                }
            }
        }
        evidence.sightings.sort_by_key(|one| Reverse((one.is_recent, one.read.last_read)));
        evidence
    }

    fn is_name_taken(&self) -> bool {
        self.handover.is_some_and(|handover| handover.is_renamed)
    }

    fn is_after_cutover(&self, sighting: &Sighting<'_>) -> bool {
        self.handover.is_some_and(|handover| sighting.read.last_read > handover.at_millis)
    }

    fn recent(&self) -> &[Sighting<'a>] {
        &self.sightings[..self.sightings.partition_point(|one| one.is_recent)]
    }

    /// Each recent reader once, the newest first.
    fn recent_names(&self) -> Vec<&'a String> {
        let mut seen = BTreeSet::new();
        self.recent().iter().map(|one| &one.read.reader).filter(|reader| seen.insert(*reader)).collect()
    }

    /// Whether the imports cover the database of each table, so that the lack of a reader means something.
    pub(crate) fn is_covered(&self) -> bool {
        self.has_imports && self.uncovered.is_empty()
    }

    /// The name of an import that covers the tables, but is outdated or too short.
    pub(crate) fn incomplete_import(&self, now: u64) -> Option<&'a str> {
        self.imports.iter().find(|(name, import)| gap_in_time(name, import, now).is_some()).map(|(name, _)| *name)
    }

    /// The first few recent readers, if there are any.
    pub(crate) fn named_readers(&self) -> Option<String> {
        (!self.recent().is_empty()).then(|| some_of(self.recent_names()))
    }

    /// Whether a recent reader has read the old table after its cut-over.
    pub(crate) fn is_read_after_cutover(&self) -> bool {
        self.recent().iter().any(|one| self.is_after_cutover(one))
    }

    /// `None` if the imports show no recent reader, and cannot show that there is none.
    #[must_use]
    pub fn totals(&self, now: u64) -> Option<UsageTotals> {
        (self.is_known(now) || !self.recent().is_empty()).then(|| UsageTotals {
            recent_readers: self.recent_names().len() as u64,
            reads: self.recent().iter().map(|one| one.read.count).fold(0, u64::saturating_add),
            last_read_millis: self.sightings.iter().map(|one| one.read.last_read).max(),
        })
    }

    fn is_known(&self, now: u64) -> bool {
        self.is_covered() && self.incomplete_import(now).is_none()
    }

    /// The readers with the finding and its caveats.
    #[must_use]
    pub fn view(&self, now: u64) -> TableUsage {
        let reader = |one: &Sighting<'_>| TableReader {
            reader: one.read.reader.clone(),
            table: match one.read.catalog.as_str() {
                "" => one.table.to_owned(),
                catalog => format!("{catalog}.{}", one.table),
            },
            import: one.import.to_owned(),
            count: one.read.count,
            last_read_millis: one.read.last_read,
            is_recent: one.is_recent,
            is_after_cutover: self.is_after_cutover(one),
        };
        TableUsage {
            summary: self.summary(),
            caveats: self.caveats(now),
            recent_readers: self.recent_names().len() as u64,
            is_known: self.is_known(now),
            readers: self.sightings.iter().take(LISTED).map(reader).collect(),
            more: self.sightings.len().saturating_sub(LISTED) as u64,
        }
    }

    /// The finding and its caveats, for the advice before a retirement.
    #[must_use]
    pub fn sentences(&self, now: u64) -> Vec<String> {
        std::iter::once(self.summary()).chain(self.caveats(now)).collect()
    }

    fn summary(&self) -> String {
        if !self.has_imports {
            return NOT_IMPORTED.to_owned();
        }
        if let Some(last) = self.recent().first() {
            let names = self.recent_names();
            let count = shown::counted(names.len() as u64, "recent reader");
            let when = match self.handover {
                Some(_) if self.is_after_cutover(last) => ", after the cut-over",
                Some(_) => ", before the cut-over",
                None => "",
            };
            let last = day(last.read.last_read);
            return format!("The old table has {count}: {}. The last read was on {last}{when}.", some_of(names));
        }
        if !self.is_covered() {
            return "The readers of the old table are unknown.".to_owned();
        }
        // A file does not say where its period begins, so no more is claimed than its reads span.
        let periods = self.imports.iter().map(|(name, import)| {
            format!("{name} from {} to {}", day(recent_since(import).max(import.oldest_read)), day(import.newest_read))
        });
        format!("No read of the old table is recorded in {}.", Vec::from_iter(periods).join(", or in "))
    }

    fn caveats(&self, now: u64) -> Vec<String> {
        let mut caveats = Vec::new();
        if !self.uncovered.is_empty() {
            caveats.push(format!("No import names a table of the database {}.", some_of(&self.uncovered)));
        }
        if self.is_name_taken() {
            caveats.push(
                "The new table has taken the old name, so only reads of the backup name count. Jobs that read the old \
                 files by their path are not in a query history."
                    .to_owned(),
            );
        }
        for (name, import) in &self.imports {
            caveats.extend(gap_in_time(name, import, now));
            if self.handover.is_some_and(|handover| import.newest_read <= handover.at_millis) {
                caveats.push(format!("Import {name} ends before the cut-over, so it cannot show who has moved."));
            }
            if !import.unmatched.is_empty() {
                let count = shown::counted(import.unmatched.len() as u64, "name");
                caveats.push(format!("{count} in {name} matched no table: see `skein usage list`."));
            }
            if !import.ignored_catalogs.is_empty() {
                caveats
                    .push(format!("Import {name} leaves out the reads through {}.", some_of(&import.ignored_catalogs)));
            }
            caveats.extend(without_views(name, import));
        }
        caveats
    }
}

/// Counts from the file's newest read, so a reader never disappears only because nobody has imported a newer file.
fn recent_since(import: &UsageImport) -> u64 {
    import.newest_read.saturating_sub(u64::from(import.recent_days) * DAY_MILLIS)
}
