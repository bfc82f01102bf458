//! Unites the files of an opaque table into pseudo files.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use arrow::util::display::array_value_to_string;
use sha2::{Digest, Sha256};
use skein_engine_formats::schema::partitions;
use skein_engine_storage::places;
use skein_model::data_plane::Failure;
use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};
use skein_model::round::{FileId, Partition, PartitionScope, SourceListing, Writer};
use skein_model::source::{SourceFile, window_problem};
use skein_model::types::DataType;

use super::{OpaqueTable, cause, not_for_spark};
use crate::delta::footprint::LoggedFiles;
use crate::description::known::keepers::ManagedFormat;
use crate::description::{TableDescription, own_format};
use crate::findings::Findings;
use crate::listing::{
    self, Coverage, Found, FoundFiles, Listing, MAX_DETAILED_FILES, SINK_LOG, Subfolders, described_partitions,
};
use crate::location::tree::{Kind, Tree};
use crate::location::{self, OrUnreadable, missing_folder, unreadable};
use crate::seen_files::source_file;

/// The path of a pseudo file in the table's own folder.
const TABLE_FOLDER: &str = ".";

pub(super) struct PseudoFiles {
    pub(super) listing: SourceListing,
    /// The real files, with their partition values as stored.
    stored: Listing,
}

impl OpaqueTable<'_> {
    pub(super) fn walk_or_fail(&self, scope: &PartitionScope) -> Result<PseudoFiles, Failure> {
        let mut findings = Findings::new(self.dataset);
        let files = self.walk(scope, true, &mut findings)?;
        findings.into_result().map(|()| files)
    }

    pub(super) fn walk(
        &self,
        scope: &PartitionScope,
        finds_signs: bool,
        findings: &mut Findings,
    ) -> Result<PseudoFiles, Failure> {
        let window = self.window;
        if window.is_some() && self.is_whole() {
            findings.add(window_problem(
                "Spark reads this table only as a whole",
                "remove the window, or leave the table out",
            ));
        }
        if cause::logged(self.table).is_some() {
            let files = self.everything().map_err(|problem| findings.add(problem)).unwrap_or_default();
            return Ok(self.unite(
                self.table,
                Listing { files: FoundFiles::of(&self.located.path, files), ..Listing::default() },
                &PartitionScope::All,
            ));
        }
        match self.roots.places().has_subfolder(&self.located.path, SINK_LOG) {
            Ok(false) => {}
            Ok(true) => findings.add(not_for_spark(&format!("{SINK_LOG} may hide some of its files from Spark"))),
            Err(error) => findings.add(unreadable(&self.located.path, &error)),
        }
        let wanted = match scope {
            _ if self.is_whole() => PartitionScope::All,
            PartitionScope::Only(set) => PartitionScope::Only(set.iter().map(|one| self.canonical(one)).collect()),
            other => other.clone(),
        };
        let stored = self.partitions(
            self.table,
            Coverage { scope, window, finds_signs, most_files: MAX_DETAILED_FILES },
            findings,
        );
        // A scope has `1` for the partition that the metastore knows as `01`.
        let mut missed = stored.skipped.iter().filter(|one| !wanted.skips(&self.canonical(one))).peekable();
        if missed.peek().is_none() {
            return Ok(self.unite(self.table, stored, &wanted));
        }
        let wider = match scope {
            PartitionScope::Only(set) => PartitionScope::Only(set.iter().chain(missed).cloned().collect()),
            _ => PartitionScope::All,
        };
        let description = self.source.told(self.dataset, false, &wider)?.0.unwrap_or_default();
        let table = description.tables.get(self.dataset).unwrap_or(self.table);
        let stored = self.partitions(
            table,
            Coverage { scope: &wider, window, finds_signs, most_files: MAX_DETAILED_FILES },
            findings,
        );
        Ok(self.unite(table, stored, &wanted))
    }

    fn partitions(&self, table: &TableDescription, coverage: Coverage<'_>, findings: &mut Findings) -> Listing {
        let partitions = described_partitions::of(Some(table), &self.located.path, self.keys.clone(), findings);
        let subfolders = Subfolders { all: true, ..Subfolders::default() };
        let mut stored =
            listing::list(&self.located, &self.roots, (&partitions, coverage), &subfolders, None, findings);
        stored.skipped.extend_from_slice(&table.skipped);
        if let Some(nested) = stored.files.iter().find(|file| is_nested(&stored, file)) {
            let why = format!("{:?} is in a subfolder, which Spark may skip without an error", nested.relative);
            let next =
                "Move such files into their partition's own folder, or copy the table with the engine that writes it";
            findings.problem(Code::PartitionLayout, "The table cannot be read through Spark", why, next);
        }
        stored
    }

    /// All files below the table's folder. Hidden and empty ones count: a commit may be no more than that.
    fn everything(&self) -> Result<Vec<Found>, Problem> {
        let root = &self.located.path;
        if !self.located.exists {
            return Err(missing_folder(root));
        }
        let tree = Tree::list(self.roots.places(), root, MAX_DETAILED_FILES, None).or_unreadable(root)?;
        let mut files = Vec::new();
        let mut open = vec![root.clone()];
        while files.len() <= MAX_DETAILED_FILES
            && let Some(folder) = open.pop()
        {
            for name in tree.names(&folder).or_unreadable(&folder)? {
                let path = folder.join(name);
                match tree.look(&path, &self.roots)? {
                    Kind::Folder => open.push(path),
                    Kind::File(identity) => {
                        let relative = path.strip_prefix(root).unwrap_or(&path).to_string_lossy().into_owned();
                        files.push(Found { relative, path, identity, partition: Vec::new() });
                    }
                    Kind::Other => {
                        return Err(not_for_spark(&format!("{} is neither a file nor a folder", path.display())));
                    }
                }
            }
        }
        places::complete(files, MAX_DETAILED_FILES + 1).or_unreadable(root)
    }

    /// The values of the pseudo file that a stored partition belongs to. The walk refuses those that do not fit their types.
    fn canonical(&self, stored: &Partition) -> Partition {
        if self.is_whole() {
            return Vec::new();
        }
        let value = |(value, (_, data_type)): (&Option<String>, &(String, DataType))| {
            let text = value.as_deref()?;
            let typed = partitions::constant(Some(text), data_type, 1);
            Some(typed.and_then(|array| array_value_to_string(&array, 0).ok()).unwrap_or_else(|| text.to_owned()))
        };
        stored.iter().zip(&self.keys).map(value).collect()
    }

    fn unite(&self, table: &TableDescription, stored: Listing, scope: &PartitionScope) -> PseudoFiles {
        let found: Vec<Found> = stored.files.iter().collect();
        let mut groups: BTreeMap<Partition, Vec<&Found>> = BTreeMap::new();
        for run in found.chunk_by(|one, next| one.partition == next.partition) {
            groups.entry(self.canonical(&run[0].partition)).or_default().extend(run);
        }
        let emptied = stored.emptied.iter().map(|one| self.canonical(one));
        let emptied = emptied.filter(|one| !scope.skips(one) && !groups.contains_key(one)).collect();
        let writers = stored.writers.iter().map(|writer| {
            let partition = if self.is_whole() {
                Some(Vec::new())
            } else {
                writer.partition.as_ref().map(|one| self.canonical(one))
            };
            Writer { partition, ..writer.clone() }
        });
        let mut skipped: BTreeSet<Partition> = stored.skipped.iter().map(|one| self.canonical(one)).collect();
        let readers = ReaderHashes::of(table);
        let mut files = Vec::new();
        for (partition, members) in groups {
            if scope.skips(&partition) {
                skipped.insert(partition);
                continue;
            }
            let path = match stored.folders.get(&members[0].partition) {
                Some(folder) if !self.is_whole() && !folder.is_empty() => folder,
                _ => TABLE_FOLDER,
            };
            files.push(SourceFile {
                path: path.to_owned(),
                bytes: members.iter().map(|file| file.identity.bytes).sum(),
                modified_nanos: members.iter().map(|file| file.identity.modified_nanos).max().unwrap_or(0),
                version: readers.version(&members),
                partition,
                rows: None,
                row_groups: Vec::new(),
                deleted: None,
                borders: Vec::new(),
            });
        }
        files.sort_unstable_by(|one, other| one.path.cmp(&other.path));
        let skipped = skipped.into_iter().collect();
        let listing = SourceListing {
            files: files.into(),
            skipped,
            outside_window: stored.outside_window.iter().map(|one| self.canonical(one)).collect(),
            emptied,
            writers: writers.collect(),
            ..SourceListing::default()
        };
        PseudoFiles { listing, stored }
    }

    /// As [`skein_model::round::SourceContents::members`].
    pub(crate) fn members(&self) -> Result<BTreeMap<FileId, Vec<FileId>>, Failure> {
        let PseudoFiles { listing, stored } = self.walk_or_fail(&PartitionScope::All)?;
        let format = cause::logged(self.table);
        let delta = LoggedFiles::of_any_protocol(&self.roots, &self.located.path);
        let delta = delta.map_err(|problem| location::failure(problem.of(self.dataset)))?;
        let is_member = |file: &Found| match format {
            None => true,
            Some(ManagedFormat::Hudi) => is_of_hudi(&file.relative),
            Some(ManagedFormat::Paimon) => is_of_paimon(&file.relative),
            Some(_) => delta.as_ref().is_some_and(|log| log.knows(&file.relative)),
        };
        let mut members: BTreeMap<Partition, Vec<FileId>> = BTreeMap::new();
        for file in stored.files.iter().filter(is_member) {
            members.entry(self.canonical(&file.partition)).or_default().push(source_file(&file).id());
        }
        Ok(listing.files.iter().map(|file| (file.id(), members.remove(&file.partition).unwrap_or_default())).collect())
    }
}

/// Hashes of the classes and properties by which a table and its partitions are read. With others, the same files have other rows.
struct ReaderHashes<'a> {
    table: Hash256,
    partitions: BTreeMap<&'a Partition, u64>,
}

impl<'a> ReaderHashes<'a> {
    fn of(table: &'a TableDescription) -> Self {
        let of_table = Hash256::of_document(&(table.serde_hash.to_string(), own_format::read(&table.properties)));
        Self {
            table: of_table.expect("strings have a JSON form"),
            partitions: table.placed.iter().flatten().map(|one| (&one.values, one.serde_hash)).collect(),
        }
    }

    fn version(&self, members: &[&Found]) -> String {
        let mut hasher = Sha256::new_with_prefix(self.table.0);
        for file in members {
            hasher.update(source_file(file).id().to_le_bytes());
            hasher.update(self.partitions.get(&file.partition).unwrap_or(&0).to_le_bytes());
            for value in &file.partition {
                hasher.update(value.as_ref().map(|text| Hash256::of(text.as_bytes())).unwrap_or_default().0);
            }
        }
        Hash256(hasher.finalize().into()).to_string()
    }
}

/// Whether a file is in a subfolder of its partition.
fn is_nested(stored: &Listing, file: &Found) -> bool {
    stored.folders.get(&file.partition).map(Path::new) != Path::new(&file.relative).parent()
}

/// Whether a path is that of Hudi's metadata, of a log file, or of a base file: `<id>_<write token>_<instant>.parquet`.
fn is_of_hudi(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    let is_numbered = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-');
    let parts: Vec<&str> = name.split('.').next().unwrap_or(name).split('_').collect();
    let is_base = matches!(parts[..], [_, .., token, instant] if token.contains('-') && is_numbered(token) && is_numbered(instant));
    is_base
        || path.starts_with(".hoodie/")
        || name.starts_with(".hoodie_partition_metadata")
        || name.starts_with('.') && name.contains(".log.")
}

/// Whether a path is in a bucket or in the metadata of Paimon's main branch.
fn is_of_paimon(path: &str) -> bool {
    match path.split('/').collect::<Vec<_>>()[..] {
        ["snapshot" | "manifest" | "schema" | "index" | "statistics" | "changelog" | "consumer" | "tag", _] => true,
        [ref partition @ .., bucket, _] => {
            bucket.starts_with("bucket-") && partition.iter().all(|one| one.contains('='))
        }
        _ => false,
    }
}
