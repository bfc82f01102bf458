//! Finds the roots of a connection that a table has files in. The state of any other root says nothing about that table.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use skein_engine_storage::files::Files;
use skein_engine_storage::places;
use skein_model::connection::is_object;
use skein_model::data_plane::{Class, Failure};
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};
use skein_model::round::PartitionScope;

use super::any::Source;
use super::description::TableDescription;
use super::hive::{HiveSource, Origin};
use super::location::{Roots, path_of};

impl Source {
    /// Those of `roots` that hold one of these tables or folders. If that cannot be told, all of them may.
    pub fn roots_in_use(&self, mut roots: Vec<String>, tables: &[TableName], folders: &[String]) -> Vec<String> {
        let mut locations: Vec<PathBuf> = folders.iter().filter_map(|folder| plain(folder)).collect();
        for table in tables {
            let Ok(found) = self.locations(table) else { return roots };
            locations.extend(found);
        }
        let spellings: Vec<RootSpellings> = roots.iter().map(|root| RootSpellings::of(root)).collect();
        // A link or a mount table can lead from any location into any root.
        if locations.iter().all(|location| spellings.iter().any(|root| root.holds(location))) {
            roots.retain(|root| RootSpellings::of(root).holds_any(&locations));
        }
        roots
    }

    /// The locations that a table's catalog has for it.
    fn locations(&self, table: &TableName) -> Result<Vec<PathBuf>, Failure> {
        match self {
            Self::Hive(source) => {
                let description = match source.told(table, false, &PartitionScope::All) {
                    Ok((description, _)) => description,
                    // The description file may be on the disk that is gone.
                    Err(failure) if failure.class == Class::Permanent => None,
                    Err(failure) => return Err(failure),
                };
                Ok(source.locations(table, description.as_ref().and_then(|all| all.tables.get(table)), &source.roots()))
            }
            Self::Iceberg(source) => {
                Ok(source.catalog.load(table)?.and_then(|table| plain(&table.metadata_location)).into_iter().collect())
            }
        }
    }
}

impl HiveSource {
    /// Fails if a local root of the table, or a [mount point](empty_mount_point) below one, is missing or empty. Its partitions there
    /// would be taken for empty or dropped.
    pub(super) fn require_roots(
        &self,
        table: &TableName,
        described: Option<&TableDescription>,
        roots: &Roots,
    ) -> Result<(), Problem> {
        if described.is_some_and(TableDescription::is_view) {
            return Ok(());
        }
        let configured: Vec<&String> = match &self.origin {
            Origin::Files { config, .. } => config.allowed_roots.iter().chain([&config.warehouse]).collect(),
            Origin::Metastore(metastore) => metastore.config.allowed_roots.iter().collect(),
        };
        let mut vacant = configured.into_iter().filter(|root| is_vacant_root(root));
        if let Some(root) =
            vacant.find(|root| RootSpellings::of(root).holds_any(&self.locations(table, described, roots)))
        {
            return Err(vacant_root(Code::SourceUnreadable, root));
        }
        if described.is_some_and(|table| table.placed.is_some())
            && let [own, partitions @ ..] = self.locations(table, described, roots).as_slice()
            && let Some(folder) = empty_mount_point(own, partitions)
        {
            return Err(vacant_root(Code::SourceUnreadable, &folder.to_string_lossy()));
        }
        Ok(())
    }

    /// The locations of a table and its partitions. A table without one is found in the warehouse.
    fn locations(&self, table: &TableName, described: Option<&TableDescription>, roots: &Roots) -> Vec<PathBuf> {
        let own = described.and_then(|table| table.location.as_deref());
        let partitions = described.and_then(|table| table.placed.as_ref()).into_iter().flatten();
        let all = own.into_iter().chain(partitions.map(|partition| partition.location.as_str()));
        let folder = self.description_folder();
        // A listing reports the locations that are not valid.
        let mut locations: Vec<PathBuf> = all.filter_map(|location| roots.path_of(location, &folder).ok()).collect();
        if let (None, Origin::Files { config, .. }) = (own, &self.origin) {
            locations.extend(plain(&config.warehouse));
            locations.extend(self.locate(table, described, roots).ok().map(|located| located.path));
        }
        locations
    }
}

/// An empty local folder, or a broken link, that should lead to one of a metastore's `partitions`. A partition's own parent and the
/// folders within the table's `own` do not count, because overwrites and retention jobs empty those.
fn empty_mount_point<'a>(own: &'a Path, partitions: &'a [PathBuf]) -> Option<&'a Path> {
    let mut parents = BTreeSet::new();
    for partition in partitions.iter().filter(|partition| places::object(partition).is_none()) {
        parents.extend(if partition.starts_with(own) { own.parent() } else { partition.parent() });
    }
    parents.retain(|parent| Some(*parent) == own.parent() || !parent.exists());
    let nearest_existing = |parent: &'a Path| parent.ancestors().find(|folder| folder.symlink_metadata().is_ok());
    parents.into_iter().filter_map(nearest_existing).find(|folder| Files::is_vacant(folder))
}

/// Whether a root is a local folder that is missing or empty.
pub fn is_vacant_root(root: &str) -> bool {
    !is_object(root) && Files::is_vacant(Path::new(root))
}

/// The problem of a table whose root [is vacant](is_vacant_root).
pub fn vacant_root(code: Code, root: &str) -> Problem {
    let why = format!("{root} is missing or empty, although the table is stored in it");
    let next = "Mount its disk again. If it is empty on purpose, put a file named _KEEP into it, or drop the table's partitions \
                there from the metastore";
    Problem::new(code, "a folder of the source is gone", why, next)
}

fn plain(location: &str) -> Option<PathBuf> {
    path_of(location, Path::new("")).ok()
}

/// A root as it is configured, and with its links resolved.
struct RootSpellings(Vec<PathBuf>);

impl RootSpellings {
    fn of(root: &str) -> Self {
        let resolved = if is_object(root) { None } else { Path::new(root).canonicalize().ok() };
        Self(plain(root).into_iter().chain(resolved).collect())
    }

    fn holds(&self, location: &Path) -> bool {
        self.0.iter().any(|root| location.starts_with(root))
    }

    fn holds_any(&self, locations: &[PathBuf]) -> bool {
        locations.iter().any(|location| self.holds(location))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::sync::Arc;

    use skein_model::connection::HiveFiles;
    use skein_model::inspection::TargetState;
    use skein_model::round::ListRequest;

    use super::*;

    #[test]
    fn a_table_whose_folder_is_an_empty_root_is_not_taken_for_empty() {
        let folder = tempfile::tempdir().unwrap();
        let table = folder.path().join("db.db/t");
        fs::create_dir_all(&table).unwrap();
        let config = HiveFiles {
            allowed_roots: vec![table.to_str().unwrap().to_owned(), "/no/such/root".to_owned()],
            ..HiveFiles::at(folder.path().to_str().unwrap())
        };
        let source = HiveSource::new("legacy".into(), config, Files::new(Arc::default()));
        let request = ListRequest {
            connection: "legacy".into(),
            dataset: TableName::new("db", "t"),
            scope: PartitionScope::All,
            known_version: None,
            may_be_missing: false,
            is_inspected_next: false,
            reading: Default::default(),
        };
        let problem = source.list_partitions(&request).unwrap_err().problem;
        assert_eq!((problem.code, problem.what.as_str()), (Code::SourceUnreadable, "a folder of the source is gone"));
        let target = TargetState { location: "/lake/db/t".to_owned(), occupied_by: None };
        let problems = source.inspect(&request.dataset, target).unwrap().problems;
        assert!(problems.iter().any(|found| found.why == problem.why), "{problems:?}");

        fs::write(table.join("_KEEP"), "").unwrap();
        assert_eq!(source.list_partitions(&request).unwrap().files.len(), 0);
    }

    #[test]
    fn a_missing_partition_is_on_an_unmounted_disk_only_below_an_empty_folder_outside_of_its_table() {
        let folder = tempfile::tempdir().unwrap();
        let at = |path: &str| folder.path().join(path);
        for existing in ["warehouse/t/year=1", "mounted/t/day=1", "unmounted", "logs/january"] {
            fs::create_dir_all(at(existing)).unwrap();
        }
        std::os::unix::fs::symlink(at("unmounted/t"), at("link")).unwrap();
        for (own, partition, expected) in [
            ("warehouse/t", "warehouse/t/year=1/month=1", None),
            ("warehouse/t", "mounted/t/day=1", None),
            ("warehouse/t", "mounted/t/day=2", None),
            ("warehouse/t", "logs/january/01", None),
            ("warehouse/t", "unmounted/t/day=1", Some("unmounted")),
            ("warehouse/t", "link/day=1", Some("link")),
            ("unmounted/t", "unmounted/t/day=1", Some("unmounted")),
            ("unmounted/t", "mounted/t/day=1", None),
        ] {
            assert_eq!(
                empty_mount_point(&at(own), &[at(partition)]),
                expected.map(at).as_deref(),
                "{partition} of {own}"
            );
        }
    }
}
