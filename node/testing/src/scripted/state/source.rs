//! The sources of a scripted world, and how somebody else changes them.
//!
//! In: tables of numbers, changes. Out: files as an inspection lists them, rows. Holds: every version that a source has
//! had. Not here: reading on behalf of a batch (`batch`).

use std::collections::{BTreeMap, BTreeSet};

use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::problem::Code;
use skein_model::source::{OpaqueFormat, SourceFile, SourceFiles, SourceFormat, SparkReading};

use crate::scripted::data::cells::{self, Cell};
use crate::scripted::data::rows::{Row, refuse};

/// Files claim to be this large, so that each is a batch.
const FILE_BYTES: u64 = 64 << 20;
/// Numbers of a file that was replaced are so much greater than before.
const REPLACED_BY: u64 = 500_000;
/// When first files were written, and those that came or changed later; nanoseconds since 1970.
const WRITTEN_NANOS: u64 = 1_700_000_000_000_000_000;
const CHANGED_NANOS: u64 = 1_800_000_000_000_000_000;

/// How somebody else changes a source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// A file with these numbers is added.
    Append(Vec<u64>),
    /// The last file is replaced by another of another length.
    Replace,
    /// The last file is replaced by another of equal length and time.
    ReplaceQuietly,
    /// Every file gets another version and keeps its rows, as after a `chmod`.
    Touch,
    /// The last file is removed.
    RemoveFile,
    /// The table is gone.
    Vanish,
    /// The table is back as it was.
    ComeBack,
    /// A new partition gets a file with these numbers.
    AddPartition(Vec<u64>),
    /// The first partition is dropped.
    DropPartition,
    /// A job replaces the last partition's files by a file with the first numbers. Its staging folder stays until
    /// [`Change::FinishJobs`], which adds a file with the second.
    BeginOverwrite(Vec<u64>, Vec<u64>),
    /// All running jobs end.
    FinishJobs,
    /// The name now means another folder, whose files have these numbers.
    Relocate(Vec<Vec<u64>>),
}

impl Change {
    /// Its name where things are counted.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Append(_) => "source-append",
            Self::Replace => "source-replace",
            Self::ReplaceQuietly => "source-replace-quietly",
            Self::Touch => "source-touch",
            Self::RemoveFile => "source-remove-file",
            Self::Vanish => "source-vanish",
            Self::ComeBack => "source-come-back",
            Self::AddPartition(_) => "source-add-partition",
            Self::DropPartition => "source-drop-partition",
            Self::BeginOverwrite(..) => "source-begin-overwrite",
            Self::FinishJobs => "source-finish-jobs",
            Self::Relocate(_) => "source-relocate",
        }
    }
}

/// One file of a source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SourceTable {
    pub(crate) file: SourceFile,
    pub(crate) values: Vec<u64>,
    pub(crate) part: Option<u32>,
}

impl SourceTable {
    /// Its rows, if it has the number `file` in a plan.
    pub(crate) fn rows(&self, file: u32) -> impl Iterator<Item = Row> {
        let part = self.part;
        (0..).zip(&self.values).map(move |(place, value)| Row { value: *value, part, file, place, is_of_owners: false })
    }

    fn new(number: usize, serial: u64, modified_nanos: u64, values: &[u64], partitions: u32) -> Self {
        let part = (partitions > 0).then(|| u32::try_from(number).unwrap_or(u32::MAX) % partitions.max(1));
        Self::in_partition(number as u64, serial, modified_nanos, values, part)
    }

    fn in_partition(number: u64, serial: u64, modified_nanos: u64, values: &[u64], part: Option<u32>) -> Self {
        let rows = values.len() as u64;
        let folder = part.map(|part| format!("part={}/", cells::part_name(part))).unwrap_or_default();
        let file = SourceFile {
            path: format!("{folder}part-{number:05}"),
            bytes: FILE_BYTES,
            modified_nanos,
            version: serial.to_string(),
            partition: cells::partition(part),
            rows: Some(rows),
            row_groups: vec![rows],
            deleted: None,
            borders: Vec::new(),
        };
        Self { file, values: values.to_vec(), part }
    }
}

/// One source.
#[derive(Debug, Clone, Default)]
pub(crate) struct Source {
    /// Nothing while it is gone.
    files: Option<Vec<SourceTable>>,
    /// Everything that it ever was; the last is the present or was before it went.
    versions: Vec<Vec<SourceTable>>,
    /// For each version, the partitions that a job had half written.
    busy: Vec<BTreeSet<Option<u32>>>,
    /// The running jobs by partition, each with the numbers that it has yet to write.
    jobs: BTreeMap<Option<u32>, Vec<u64>>,
    partitions: u32,
    /// Whether only Spark reads it. Each partition is then one file.
    is_opaque: bool,
    /// Whether its types must be inferred from its rows.
    pub(crate) needs_inference: bool,
    /// Number of the next file that is written: what tells files apart.
    serial: u64,
    /// How often its name has come to mean another folder.
    relocations: u32,
}

impl Source {
    pub(crate) fn new(files: &[Vec<u64>], partitions: u32) -> Self {
        let mut source = Self { partitions, ..Self::default() };
        let tables: Vec<SourceTable> = files
            .iter()
            .enumerate()
            .map(|(number, values)| SourceTable::new(number, number as u64, WRITTEN_NANOS, values, partitions))
            .collect();
        source.serial = files.len() as u64;
        source.becomes(tables);
        source
    }

    /// Lets its files claim a kibibyte each.
    pub(crate) fn make_small(&mut self) {
        let tables = self.files.iter_mut().chain(&mut self.versions).flatten();
        tables.for_each(|table| table.file.bytes = 1 << 10);
    }

    pub(crate) fn make_opaque(&mut self) {
        self.is_opaque = true;
        self.files.iter_mut().chain(&mut self.versions).for_each(|files| *files = one_for_each_partition(files));
    }

    /// Its format, or the refusal of a caller that does not read through Spark.
    pub(crate) fn format(&self, reading: SparkReading) -> Result<SourceFormat, Failure> {
        if !self.is_opaque {
            return Ok(SourceFormat::Parquet(Default::default()));
        }
        if reading == SparkReading::Never {
            return Err(refuse(Code::FormatUnsupported, "the table", "only Spark reads it"));
        }
        Ok(SourceFormat::Opaque(OpaqueFormat {
            what: "a scripted SerDe".to_owned(),
            location: "/legacy".to_owned(),
            keys: Vec::new(),
        }))
    }

    /// Its files; nothing while it is gone.
    pub(crate) fn files(&self) -> Option<&[SourceTable]> {
        self.files.as_deref()
    }

    pub(crate) fn is_partitioned(&self) -> bool {
        self.partitions > 0
    }

    pub(crate) fn versions(&self) -> &[Vec<SourceTable>] {
        &self.versions
    }

    /// Whether a version had a row with this number.
    pub(crate) fn has_had(&self, value: u64) -> bool {
        self.versions.iter().flatten().any(|table| table.values.contains(&value))
    }

    /// The numbers of the rows that it has had and no longer has.
    pub(crate) fn former_rows(&self) -> Vec<u64> {
        let present: BTreeSet<&u64> = self.files.iter().flatten().flat_map(|table| &table.values).collect();
        let ever: BTreeSet<&u64> = self.versions.iter().flatten().flat_map(|table| &table.values).collect();
        ever.difference(&present).map(|value| **value).collect()
    }

    /// The partitions that jobs are writing.
    pub(crate) fn jobs(&self) -> impl Iterator<Item = Option<u32>> {
        self.jobs.keys().copied()
    }

    /// Whether a job had half written a partition in a version.
    pub(crate) fn was_busy(&self, version: usize, part: Option<u32>) -> bool {
        self.busy[version].contains(&part)
    }

    /// The newest version whose files are these; row counts do not matter.
    pub(crate) fn version_of(&self, files: &SourceFiles) -> Option<usize> {
        let same = |one: &SourceFile, other: &SourceFile| {
            (&one.path, one.bytes, one.modified_nanos, &one.version)
                == (&other.path, other.bytes, other.modified_nanos, &other.version)
        };
        self.versions.iter().rposition(|version| {
            version.len() == files.len() && version.iter().zip(files).all(|(one, other)| same(&one.file, &other))
        })
    }

    /// Columns and rows of one version.
    pub(crate) fn rows(&self, version: usize) -> (Vec<String>, Vec<Vec<Cell>>) {
        let columns = cells::columns(self.is_partitioned()).into_iter().map(|column| column.name).collect();
        let files = self.versions.get(version).map(Vec::as_slice).unwrap_or_default();
        let rows = files.iter().flat_map(|table| table.values.iter().map(|value| cells::cells(*value, table.part)));
        (columns, rows.collect())
    }

    /// Changes it; whether that did anything.
    pub(crate) fn change(&mut self, change: &Change) -> bool {
        match change {
            Change::Vanish => return self.files.take().is_some(),
            Change::ComeBack => {
                let gone = self.files.is_none() && !self.versions.is_empty();
                if gone {
                    self.files = self.versions.last().cloned();
                }
                return gone;
            }
            _ => {}
        }
        let Some(mut files) = self.files.clone() else { return false };
        let serial = self.serial;
        self.serial += 1;
        let file =
            |serial, values: &[u64], part| SourceTable::in_partition(serial, serial, CHANGED_NANOS, values, part);
        match change {
            Change::AddPartition(values) => {
                let part = u32::try_from(serial).expect("a handful of files") + self.partitions;
                files.push(file(serial, values, Some(part).filter(|_| self.is_partitioned())));
            }
            Change::DropPartition => {
                let Some(part) = files.first().map(|first| first.part) else { return false };
                files.retain(|one| one.part != part);
            }
            Change::BeginOverwrite(first, second) => {
                let Some(part) = files.last().map(|last| last.part) else { return false };
                files.retain(|one| one.part != part);
                files.push(file(serial, first, part));
                self.jobs.insert(part, second.clone());
            }
            Change::FinishJobs if self.jobs.is_empty() => return false,
            Change::FinishJobs => {
                for (part, values) in std::mem::take(&mut self.jobs) {
                    files.push(file(self.serial, &values, part));
                    self.serial += 1;
                }
            }
            Change::Append(values) => {
                let number = usize::try_from(serial).expect("a handful of files");
                files.push(SourceTable::new(number, serial, CHANGED_NANOS, values, self.partitions));
            }
            Change::Relocate(others) => {
                self.relocations += 1;
                // Later files are named by their serial, which must not be the number of one of these.
                self.serial = self.serial.max(others.len() as u64);
                files.clear();
                for (number, values) in others.iter().enumerate() {
                    files.push(SourceTable::new(number, serial, CHANGED_NANOS, values, self.partitions));
                }
            }
            Change::Touch => files.iter_mut().for_each(|one| one.file.version = serial.to_string()),
            Change::RemoveFile if files.is_empty() => return false,
            Change::RemoveFile => {
                files.pop();
            }
            _ => {
                let Some(last) = files.last_mut() else { return false };
                last.values.iter_mut().for_each(|value| *value += REPLACED_BY);
                last.file.version = serial.to_string();
                if *change == Change::Replace {
                    last.file.bytes += 1;
                    last.file.modified_nanos = CHANGED_NANOS;
                }
            }
        }
        self.becomes(files);
        true
    }

    pub(crate) fn put_back(&mut self) {
        self.becomes(self.versions[0].clone());
    }

    fn becomes(&mut self, mut files: Vec<SourceTable>) {
        if self.is_opaque {
            files = one_for_each_partition(&files);
        }
        files.sort_by(|one, other| one.file.path.cmp(&other.file.path));
        self.busy.push(self.jobs().collect());
        self.versions.push(files.clone());
        self.files = Some(files);
    }
}

/// The folder of the source whose first name is `name`.
pub(crate) fn folder(sources: &Sources, name: &TableName) -> String {
    let TableName { database, table } = name;
    match sources.get(name).map_or(0, |source| source.relocations) {
        0 => format!("/legacy/{database}.db/{table}"),
        number => format!("/legacy/{number}/{database}.db/{table}"),
    }
}

/// Joins the files of each partition into one that is named like its folder, and changes whenever one of them does.
fn one_for_each_partition(files: &[SourceTable]) -> Vec<SourceTable> {
    let mut folders: BTreeMap<String, SourceTable> = BTreeMap::new();
    for one in files {
        let path = one.part.map_or_else(|| ".".to_owned(), |part| format!("part={}", cells::part_name(part)));
        if let Some(folder) = folders.get_mut(&path) {
            folder.values.extend(&one.values);
            folder.file.bytes += one.file.bytes;
            folder.file.modified_nanos = folder.file.modified_nanos.max(one.file.modified_nanos);
            folder.file.version = format!("{}+{}", folder.file.version, one.file.version);
        } else {
            let file = SourceFile { path: path.clone(), rows: None, row_groups: Vec::new(), ..one.file.clone() };
            folders.insert(path, SourceTable { file, ..one.clone() });
        }
    }
    folders.into_values().collect()
}

/// All sources by name.
pub(crate) type Sources = BTreeMap<TableName, Source>;
