//! Assigns the names in a file to the tables of a connection. When in doubt, a read counts: a reader too many costs a
//! question, but a missed reader loses its table.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::State;
use skein_ledger::usage::{ImportedReader, MAX_PAIRS, UsageImport};
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::problem::Problem;
use skein_model::round::{SourceViews, backup_name};
use skein_model::shown;

use super::file::{self, UsageRow, invalid};
use super::{RECENT_DAYS, UsageImportQuery, some_of};

/// The name under which an import stores a table. Engines ignore the case of names.
pub(super) fn key(table: &TableName) -> String {
    table.to_string().to_lowercase()
}

/// The tables that a file can name.
#[derive(Debug, Default)]
pub struct KnownTables {
    /// The source tables by their keys.
    sources: BTreeMap<String, TableName>,
    /// The keys of the source tables, by their names without a database.
    by_table: BTreeMap<String, BTreeSet<String>>,
    /// The databases of each published table's sources, by that table's key.
    targets: BTreeMap<String, BTreeSet<String>>,
}

impl KnownTables {
    /// The tables that a connection lists, and those of its migrations, which may have been renamed or set aside.
    #[must_use]
    pub fn of(state: &State, connection: &ConnectionName, listing: &[TableName]) -> Self {
        let mut known = Self::default();
        listing.iter().for_each(|table| known.add(table));
        let records = state.policies().values().filter(|record| record.policy.source_connection == *connection);
        for migration in records.flat_map(|record| state.all_migrations_of(record)) {
            for source in migration.datasets() {
                known.add(source);
                if migration.is_handed_over() {
                    known.add(&backup_name(source));
                }
                if migration.is_published() {
                    for name in [&migration.target].into_iter().chain(migration.is_renamed().then_some(source)) {
                        known.targets.entry(key(name)).or_default().insert(source.database.to_lowercase());
                    }
                }
            }
        }
        known
    }

    fn add(&mut self, table: &TableName) {
        self.by_table.entry(table.table.to_lowercase()).or_default().insert(key(table));
        self.sources.insert(key(table), table.clone());
    }

    /// Divides a name into its catalog and the rest. Any part may hold dots itself, so a known table goes first.
    fn split<'a>(&self, name: &'a str) -> (&'a str, &'a str) {
        let after_dots = name.match_indices('.').map(|(at, _)| (&name[..at], &name[at + 1..]));
        let ways: Vec<(&str, &str)> = std::iter::once(("", name)).chain(after_dots).collect();
        let known = ways.iter().find(|(_, rest)| self.sources.contains_key(*rest));
        known.copied().unwrap_or(ways[ways.len().saturating_sub(2)])
    }

    /// The tables and views that a view may read, also through other views.
    fn below(&self, view: &TableName, views: &SourceViews) -> BTreeSet<String> {
        let mut found = BTreeSet::new();
        let mut open = vec![view];
        while let Some(name) = open.pop() {
            let Some(definition) = views.get(name) else { continue };
            let query = definition.query.to_lowercase();
            let words = query.split(|c: char| !c.is_alphanumeric() && c != '_');
            let named = words.filter_map(|word| self.by_table.get(word)).flatten().map(|name| &self.sources[name]);
            for table in named.filter(|table| definition.may_read(table)).chain(&definition.reads) {
                if found.insert(key(table)) {
                    open.push(table);
                }
            }
        }
        found
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Pair {
    table: String,
    reader: String,
    catalog: String,
}

#[derive(Debug, Clone, Copy, Default)]
struct Reads {
    count: u64,
    last: u64,
}

/// The limit is checked at each pair, because views and names without a database multiply the rows.
fn reads_of(pairs: &mut BTreeMap<Pair, Reads>, pair: Pair) -> Result<&mut Reads, Problem> {
    if pairs.len() >= MAX_PAIRS && !pairs.contains_key(&pair) {
        let why = format!("it has more than {} pairs of a table and a reader", shown::number(MAX_PAIRS as u64));
        return Err(invalid(why, "group the readers by team or role, or export a shorter period"));
    }
    Ok(pairs.entry(pair).or_default())
}

/// Reads a file, and matches its names. `views` is `None` if the connection's views could not be read.
///
/// # Errors
/// When a line is not understood, the file exceeds a limit, or none of its names matches.
pub fn read_import(
    bytes: &[u8],
    query: &UsageImportQuery,
    known: &KnownTables,
    views: Option<&SourceViews>,
    now: u64,
) -> Result<UsageImport, Problem> {
    if query.recent_days == Some(0) {
        return Err(invalid("with 0 recent days, almost no read would count", "give at least 1 day"));
    }
    let rows = file::rows(bytes, query.dates, now)?;
    let ignored = query.ignore_catalogs.as_deref().unwrap_or_default().to_lowercase();
    let ignored: BTreeSet<&str> = ignored.split(',').map(str::trim).filter(|name| !name.is_empty()).collect();
    let mut import = UsageImport {
        at_millis: now,
        file: Hash256::of(bytes),
        oldest_read: rows.iter().map(|row| row.last_read).min().unwrap_or(0),
        newest_read: rows.iter().map(|row| row.last_read).max().unwrap_or(0),
        recent_days: query.recent_days.unwrap_or(RECENT_DAYS),
        has_views: views.is_some(),
        ..UsageImport::default()
    };
    let mut pairs = match_rows(&rows, known, &ignored, &mut import)?;
    if import.databases.is_empty() && import.unqualified == 0 {
        if import.ignored_source_rows > 0 {
            let why = "all its reads of the connection's tables are through ignored catalogs";
            return Err(invalid(why, "ignore only the catalog of the new tables"));
        }
        let why = format!(
            "none of its names is a table of the connection: it has {}, and the connection has {}",
            some_of(BTreeSet::from_iter(rows.iter().map(|row| &row.table))),
            if known.sources.is_empty() { "no tables".to_owned() } else { some_of(known.sources.keys()) }
        );
        return Err(invalid(why, "check the connection, and write the names as database.table"));
    }
    if let Some(views) = views {
        add_readers_of_views(&mut pairs, known, views)?;
    }
    for (Pair { table, reader, catalog }, reads) in pairs {
        let reader = ImportedReader { reader, catalog, count: reads.count, last_read: reads.last };
        import.tables.entry(table).or_default().push(reader);
    }
    import.matched = import.tables.keys().filter(|name| known.sources.contains_key(*name)).count() as u64;
    Ok(import)
}

/// Adds up the rows of each pair, and notes in `import` how their names matched.
fn match_rows(
    rows: &[UsageRow],
    known: &KnownTables,
    ignored: &BTreeSet<&str>,
    import: &mut UsageImport,
) -> Result<BTreeMap<Pair, Reads>, Problem> {
    let mut pairs = BTreeMap::new();
    let mut unmatched: BTreeMap<&str, u64> = BTreeMap::new();
    let mut unqualified = BTreeSet::new();
    for row in rows {
        let (prefix, name) = known.split(&row.table);
        // Trino and Athena show a table's metadata under names such as `orders$partitions`.
        let name = match name.rsplit_once('$') {
            Some((table, _)) if !known.sources.contains_key(name) => table,
            _ => name,
        };
        let catalog = if prefix.is_empty() { row.catalog.as_str() } else { prefix };
        let alike = if name.contains('.') { None } else { known.by_table.get(name) };
        let tables: Vec<&str> = alike.map_or_else(|| vec![name], |all| all.iter().map(String::as_str).collect());
        let sources: Vec<&TableName> = tables.iter().filter_map(|table| known.sources.get(*table)).collect();
        // Once every reader has moved, only the reads of new tables show that the history covers a database.
        import.databases.extend(known.targets.get(name).into_iter().flatten().cloned());
        if ignored.contains(catalog) {
            import.ignored_catalogs.insert(catalog.to_owned());
            import.ignored_source_rows += u64::from(!sources.is_empty() && !known.targets.contains_key(name));
            continue;
        }
        // A name that fits several databases does not show which of them the history covers.
        if let [only] = sources.as_slice() {
            import.databases.insert(only.database.to_lowercase());
        }
        if sources.is_empty() && !known.targets.contains_key(name) {
            let reads = unmatched.entry(row.table.as_str()).or_default();
            *reads = reads.saturating_add(row.count);
        }
        if !sources.is_empty() && !catalog.is_empty() {
            import.catalogs.insert(catalog.to_owned());
        }
        if alike.is_some() {
            unqualified.insert(name);
        }
        for table in tables {
            let pair = Pair { table: table.to_owned(), reader: row.reader.clone(), catalog: catalog.to_owned() };
            let reads = reads_of(&mut pairs, pair)?;
            reads.count = reads.count.saturating_add(row.count);
            reads.last = reads.last.max(row.last_read);
        }
    }
    let mut unmatched = Vec::from_iter(unmatched);
    unmatched.sort_by_key(|(_, reads)| Reverse(*reads));
    import.unmatched = unmatched.into_iter().map(|(name, _)| name.to_owned()).collect();
    import.unqualified = unqualified.len() as u64;
    Ok(pairs)
}

/// Some engines log both a view and its tables for one query, so the greater count is taken and not the sum.
fn add_readers_of_views(
    pairs: &mut BTreeMap<Pair, Reads>,
    known: &KnownTables,
    views: &SourceViews,
) -> Result<(), Problem> {
    for view in views.keys() {
        let name = key(view);
        let first = Pair { table: name.clone(), reader: String::new(), catalog: String::new() };
        let own = pairs.range(first..).take_while(|(pair, _)| pair.table == name);
        let own: Vec<(Pair, Reads)> = own.map(|(pair, reads)| (pair.clone(), *reads)).collect();
        if own.is_empty() {
            continue;
        }
        for table in known.below(view, views) {
            for (pair, of_view) in &own {
                let reads = reads_of(pairs, Pair { table: table.clone(), ..pair.clone() })?;
                reads.count = reads.count.max(of_view.count);
                reads.last = reads.last.max(of_view.last);
            }
        }
    }
    Ok(())
}
