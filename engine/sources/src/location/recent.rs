//! Remembers where the tables of large databases are. A table whose folder is not spelt as usual is found by listing its
//! database, and each poll of each table would repeat that listing.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use skein_engine_storage::threads::lock;
use skein_model::ids::TableName;

/// A smaller database is listed each time.
const LEAST_TABLES: usize = 256;
/// After this time, a second folder that has a better claim to a table's name is noticed.
const MAX_AGE: Duration = Duration::from_secs(60);

#[derive(Debug)]
struct ListedDatabase {
    listed_at: Instant,
    tables: BTreeMap<String, PathBuf>,
}

/// The last listings of one connection's databases, by name.
#[derive(Debug, Default)]
pub(crate) struct RecentDatabases(Mutex<BTreeMap<String, ListedDatabase>>);

impl RecentDatabases {
    /// The path of `table`. `list` gives the tables of its database, and is called unless a remembered path still `exists`.
    pub(super) fn find(
        &self,
        table: &TableName,
        exists: impl FnOnce(&Path) -> io::Result<bool>,
        list: impl FnOnce() -> io::Result<BTreeMap<String, PathBuf>>,
    ) -> io::Result<Option<PathBuf>> {
        if let Some(path) = self.remembered(table)
            && exists(&path)?
        {
            return Ok(Some(path));
        }
        let tables = list()?;
        let path = tables.get(&table.table).cloned();
        if tables.len() >= LEAST_TABLES {
            self.databases().insert(table.database.clone(), ListedDatabase { listed_at: Instant::now(), tables });
        }
        Ok(path)
    }

    fn remembered(&self, table: &TableName) -> Option<PathBuf> {
        let databases = self.databases();
        let database = databases.get(&table.database).filter(|database| database.listed_at.elapsed() < MAX_AGE)?;
        database.tables.get(&table.table).cloned()
    }

    fn databases(&self) -> MutexGuard<'_, BTreeMap<String, ListedDatabase>> {
        lock(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_database_is_listed_again_only_for_a_table_that_is_new_or_gone() {
        let recent = RecentDatabases::default();
        let is_listed = |table: &str, exists: bool| {
            let mut is_listed = false;
            let list = || {
                is_listed = true;
                Ok((0..LEAST_TABLES).map(|number| (format!("t{number}"), format!("/T{number}").into())).collect())
            };
            let path = recent.find(&TableName::new("d", table), |_| Ok(exists), list).unwrap();
            assert_eq!(path, table.strip_prefix('t').map(|number| format!("/T{number}").into()));
            is_listed
        };
        assert!(is_listed("t0", true));
        assert!(!is_listed("t1", true));
        assert!(is_listed("t1", false));
        assert!(is_listed("new", true));
    }
}
