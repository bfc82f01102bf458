//! The source tables of a plan as a list, which has one entry unless the plan is a merge.
//!
//! Batches number the files of [`Plan::source`]. That is the only table itself, or the union of a merge's tables, in which
//! `dt=1/a.orc` of `shop.de` is `shop.de/dt=1/a.orc`. A [`FileMapping`] leads from a table to the source in both cases.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::change::{ChangeMode, HAS_OTHER_ROWS, KEEPS_NAME};
use super::{Plan, PlanSource, StrategyKind};
use crate::ids::TableName;
use crate::round::{Partition, PartitionFiles};
use crate::shown::shortened;
use crate::source::{RuleInputs, SourceColumn, SourceFacts, SourceFile, SourceFiles, SourceFormat};
use crate::sums::{RowSum, SourceEvidence};

const SAMPLE_FILES: usize = 3;
/// The tables of a merge differ, so its sample is larger.
const SAMPLE_FILES_OF_MERGE: usize = 12;
/// A summary cuts the names of a merge's tables after this many characters.
const MERGED_CHARS: usize = 200;

/// How the files and partitions of one table appear in the source of a plan.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum FileMapping {
    /// The table is the whole source.
    Same,
    /// The table is part of a union.
    IntoUnion {
        /// Its name.
        table: TableName,
        /// The positions of the union's partition columns among its own.
        positions: Vec<usize>,
    },
}

impl FileMapping {
    /// The mapping of a table with its `own` columns into a union with the `united` ones.
    #[must_use]
    pub fn into_union(table: &TableName, own: &[SourceColumn], united: &[SourceColumn]) -> Self {
        let own: Vec<String> =
            own.iter().filter(|column| column.partition).map(|column| column.name.to_lowercase()).collect();
        let keys = united.iter().filter(|column| column.partition);
        let positions = keys.filter_map(|key| own.iter().position(|name| *name == key.name.to_lowercase()));
        Self::IntoUnion { table: table.clone(), positions: positions.collect() }
    }

    /// The path in the source of a file of the table.
    #[must_use]
    pub fn path(&self, own: &str) -> String {
        match self {
            Self::Same => own.to_owned(),
            Self::IntoUnion { table, .. } => format!("{table}/{own}"),
        }
    }

    /// The source's partition that has a partition of the table.
    #[must_use]
    pub fn partition(&self, own: &[Option<String>]) -> Partition {
        match self {
            Self::Same => own.to_vec(),
            Self::IntoUnion { positions, .. } => positions.iter().map(|at| own.get(*at).cloned().flatten()).collect(),
        }
    }

    /// The same for the first values of a partition, which are all that a job or a window may show.
    #[must_use]
    pub fn leading_values(&self, own: &Partition) -> Partition {
        match self {
            Self::Same => own.clone(),
            Self::IntoUnion { positions, .. } => positions.iter().map_while(|at| own.get(*at).cloned()).collect(),
        }
    }

    /// Whether the source has exactly the partition columns of a table with these columns.
    #[must_use]
    pub fn keeps_partitions(&self, own: &[SourceColumn]) -> bool {
        let Self::IntoUnion { positions, .. } = self else { return true };
        positions.iter().copied().eq(0..own.iter().filter(|column| column.partition).count())
    }

    /// A file of the table as the source has it.
    #[must_use]
    pub fn file(&self, own: SourceFile) -> SourceFile {
        SourceFile { path: self.path(&own.path), partition: self.partition(&own.partition), ..own }
    }

    /// The table's part of the source's identity. That of a union has a line for each table.
    #[must_use]
    pub fn own_identity<'a>(&self, of_source: &'a str) -> &'a str {
        let Self::IntoUnion { table, .. } = self else { return of_source };
        let prefix = format!("{table} ");
        of_source.lines().find_map(|line| line.strip_prefix(&prefix)).unwrap_or_default()
    }

    /// Adds the contexts of the table's partitions to those of the source.
    pub fn add_contexts(&self, contexts: &mut BTreeMap<Partition, u64>, own: &BTreeMap<Partition, PartitionFiles>) {
        for (partition, files) in own.iter().filter(|(_, files)| files.context != 0) {
            let context = contexts.entry(self.partition(partition)).or_default();
            *context = context.wrapping_add(files.context);
        }
    }
}

/// The `merged` tables of a union, or else the `whole` source as a list of one.
pub(crate) fn source_list(merged: &[PlanSource], whole: impl FnOnce() -> Option<PlanSource>) -> Cow<'_, [PlanSource]> {
    if merged.is_empty() { whole().into_iter().collect() } else { Cow::Borrowed(merged) }
}

/// Drops the numbers from the `facts` of a table, unless their spellings must still be compared with those of other tables.
pub fn forget_uncompared_numbers(facts: &mut SourceFacts, rules: &RuleInputs) {
    if !rules.is_merged {
        facts.values_mut().for_each(|facts| facts.spellings.forget_numbers());
    }
}

/// Those source tables of one migration whose name its target can take. A table has one name, so it takes none of several.
#[must_use]
pub fn renamable(tables: &[TableName]) -> &[TableName] {
    if tables.len() == 1 { tables } else { &[] }
}

/// The source tables of one migration as the subject of a sentence, with its verb: `shop.de was`.
#[must_use]
pub fn tables_were(tables: &[TableName]) -> String {
    match tables {
        [only] => format!("{only} was"),
        _ => "the merged tables were".to_owned(),
    }
}

impl Plan {
    /// The tables that it reads.
    #[must_use]
    pub fn sources(&self) -> &[PlanSource] {
        if self.merged.is_empty() { std::slice::from_ref(&self.source) } else { &self.merged }
    }

    /// Why the target cannot take the name of a source table at the cut-over.
    #[must_use]
    pub fn obstacle_to_rename(&self) -> Option<&'static str> {
        if self.merged.is_empty() { self.target_kind().obstacle_to_rename() } else { Some(KEEPS_NAME) }
    }

    /// Why a query of a source table cannot simply read the target instead. The sentence follows the target's name.
    #[must_use]
    pub fn obstacle_to_queries(&self) -> Option<&'static str> {
        if self.merged.is_empty() { self.target_kind().obstacle_to_queries() } else { Some(HAS_OTHER_ROWS) }
    }

    /// The most source files for which its batches report the sums of single files.
    #[must_use]
    pub fn max_summed_files(&self) -> usize {
        if self.merged.is_empty() && !self.kind().is_round() {
            self.target_kind().max_summed_files()
        } else {
            usize::MAX
        }
    }

    /// The sources that must be checked for having the same rows as each other.
    #[must_use]
    pub fn sources_to_compare(&self) -> &[PlanSource] {
        if self.merged.len() < 2 || self.source.files.is_empty() { &[] } else { &self.merged }
    }

    /// Whether equal source files would double rows. In a plain copy, they are the table's content.
    #[must_use]
    pub fn compares_files(&self, mode: Option<ChangeMode>) -> bool {
        mode == Some(ChangeMode::Append) || !self.merged.is_empty()
    }

    /// The location of the whole source. That of a union is empty.
    #[must_use]
    pub fn own_location(&self) -> &str {
        if self.merged.is_empty() { &self.source.location } else { "" }
    }

    /// The location of a file that a listing of its source has under this path, if that is in an object store.
    #[must_use]
    pub fn object_location(&self, path: &str) -> Option<String> {
        self.sources().iter().find_map(|table| {
            let own = if self.merged.is_empty() { path } else { path.strip_prefix(&format!("{}/", table.dataset))? };
            let location = if own.starts_with('/') || own.contains("://") {
                own.to_owned()
            } else {
                format!("{}/{own}", table.location)
            };
            crate::connection::is_object(&location).then_some(location)
        })
    }

    /// Names some of its tables in a message. A table that is the whole source needs no name.
    #[must_use]
    pub fn name_tables(&self, tables: &[String]) -> Option<String> {
        if self.merged.is_empty() || tables.is_empty() { None } else { Some(tables.join(", ")) }
    }

    /// Why it is another kind of migration than the `approved` plan, if it is.
    #[must_use]
    pub fn other_kind(&self, approved: &Self) -> Option<&'static str> {
        let rejects = |plan: &Self| plan.rejects.as_ref().map(|rejects| rejects.target.name.clone());
        if approved.change_mode() != self.change_mode() {
            Some("the policy has another target.ifExists than the table was published with")
        } else if approved.merged.is_empty() != self.merged.is_empty() {
            Some("the policy has got or lost the strategy merge")
        } else if approved.rejects.is_some() && rejects(approved) != rejects(self) {
            Some("the policy has lost its table of rejects, or names another one")
        } else {
            None
        }
    }

    /// Whether a table was dropped and created again since an `earlier` plan of the [same kind](Self::other_kind). Only plans
    /// of a followed source can tell.
    #[must_use]
    pub fn is_recreated_since(&self, earlier: &Self) -> bool {
        let (Some(was), Some(now)) = (&earlier.follow, &self.follow) else { return false };
        if self.merged.is_empty() {
            return was.identity != now.identity;
        }
        // The identity of a union has a line for each table, and further tables join at its end.
        !now.identity.starts_with(&was.identity)
    }

    /// One line on how the table comes about. A copy or a transformation needs none, because its rules say everything.
    #[must_use]
    pub fn strategy_summary(&self) -> Option<String> {
        Some(match self.strategy.kind {
            StrategyKind::Copy | StrategyKind::Transform => return None,
            StrategyKind::Merge => {
                let names: Vec<String> = self.sources().iter().map(|table| table.dataset.to_string()).collect();
                format!("{} tables become one: {}", names.len(), shortened(&names.join(", "), MERGED_CHARS))
            }
            StrategyKind::Adopt => "uses the source's data files in place, so they must not be deleted".to_owned(),
            StrategyKind::Compare => "compares the existing table with its source, and writes nothing".to_owned(),
        })
    }

    /// The first of these source files, the last, and some between them.
    pub fn sample_of(&self, files: &[usize]) -> impl Iterator<Item = usize> {
        let count = if self.merged.is_empty() { SAMPLE_FILES } else { SAMPLE_FILES_OF_MERGE }.min(files.len());
        (0..count).map(move |number| files[number * (files.len() - 1) / (count - 1).max(1)])
    }

    /// The label names that have several meanings. `None` if the source's partitions are not named by labels.
    #[must_use]
    pub fn reused_fields(&self) -> Option<BTreeSet<String>> {
        match (&self.source.format, self.merged.as_slice()) {
            (SourceFormat::Iceberg(format), []) => Some(format.reused_fields.clone()),
            (SourceFormat::Delta(_), []) => Some(BTreeSet::new()),
            _ => None,
        }
    }

    /// Whether each partition of the source is a folder that is listed and inspected by itself. A partition of a union, or of
    /// an Iceberg or Delta table, is only known from the whole source, and can have files on both sides of a window's border.
    #[must_use]
    pub fn has_partition_folders(&self) -> bool {
        self.merged.is_empty() && !self.source.described_by.is_table_format()
    }

    /// The mapping of one of its [sources](Self::sources).
    #[must_use]
    pub fn mapping_of(&self, table: &PlanSource) -> FileMapping {
        if self.merged.is_empty() {
            return FileMapping::Same;
        }
        FileMapping::into_union(&table.dataset, &table.columns, &self.source.columns)
    }

    /// Its sources, and their union if it has one.
    pub fn sources_and_union_mut(&mut self) -> impl Iterator<Item = &mut PlanSource> {
        std::iter::once(&mut self.source).chain(&mut self.merged)
    }

    /// The entry in `shares` of the table that has a source file. Evidence has no share for a table that is the whole source.
    pub fn share_of<'a>(&self, file: u32, shares: &'a mut Vec<SourceEvidence>) -> Option<&'a mut SourceEvidence> {
        if self.merged.is_empty() {
            return None;
        }
        Some(SourceEvidence::of(shares, &self.table_of(file)?.0.dataset))
    }

    /// Adds an empty [share](Self::share_of) for each table of which no row was read.
    pub fn complete_shares(&self, shares: &mut Vec<SourceEvidence>) {
        for table in &self.merged {
            SourceEvidence::of(shares, &table.dataset);
        }
    }

    /// The part of one of its tables in all rows that were `read`, and in all that were `kept`.
    #[must_use]
    pub fn rows_of(
        &self,
        table: &PlanSource,
        read: RowSum,
        kept: RowSum,
        shares: &[SourceEvidence],
    ) -> (RowSum, RowSum) {
        if self.merged.is_empty() {
            return (read, kept);
        }
        let share = shares.iter().find(|share| share.dataset == table.dataset);
        share.map(|share| (share.read, share.kept)).unwrap_or_default()
    }

    /// The source's files by partition.
    #[must_use]
    pub fn partitions(&self) -> BTreeMap<Partition, PartitionFiles> {
        let source = &self.source;
        if let Some(follow) = &self.follow {
            return PartitionFiles::of(&source.files, None, &follow.contexts.iter().cloned().collect());
        }
        if self.merged.is_empty() {
            return source.partitions();
        }
        let mut contexts = BTreeMap::new();
        for table in &self.merged {
            self.mapping_of(table).add_contexts(&mut contexts, &table.partitions());
        }
        PartitionFiles::of(&source.files, None, &contexts)
    }

    /// The table that a source file belongs to, and the file's position there.
    #[must_use]
    pub fn table_of(&self, file: u32) -> Option<(&PlanSource, u32)> {
        if self.merged.is_empty() {
            return ((file as usize) < self.source.files.len()).then_some((&self.source, file));
        }
        let path = self.source.files.get(file as usize)?.path;
        self.merged.iter().find_map(|table| {
            let TableName { database, table: name } = &table.dataset;
            let own = path.strip_prefix(database)?.strip_prefix('.')?.strip_prefix(name)?.strip_prefix('/')?;
            let position = if table.files.is_paged() {
                // A search would need other pages than the file's own.
                (file as usize)
                    .checked_sub(self.start_in_union(table))
                    .filter(|position| *position < table.files.len())?
            } else {
                table.files.position_of(own).or_else(|| table.files.iter().position(|file| file.path == own))?
            };
            Some((table, u32::try_from(position).ok()?))
        })
    }

    /// The position of a merged table's first file in the union, which is sorted by path.
    pub(super) fn start_in_union(&self, table: &PlanSource) -> usize {
        fn prefix(name: &TableName) -> impl Iterator<Item = u8> {
            name.database.bytes().chain(*b".").chain(name.table.bytes()).chain(*b"/")
        }
        let before = self.merged.iter().filter(|other| prefix(&other.dataset).lt(prefix(&table.dataset)));
        before.map(|other| other.files.len()).sum()
    }

    /// The plan with another source and no work, for calls that need only a source or a target.
    #[must_use]
    pub fn with_source(&self, source: PlanSource) -> Self {
        Self {
            source,
            policy: self.policy.clone(),
            target: self.target.clone(),
            strategy: self.strategy.clone(),
            rules: Vec::new(),
            stages: Vec::new(),
            grants: Vec::new(),
            dated_partitions: None,
            only_batch: None,
            readings: Vec::new(),
            facts: Default::default(),
            checks: self.checks.clone(),
            notes: Default::default(),
            omissions: Default::default(),
            script: String::new(),
            undo: String::new(),
            follow: None,
            masking: super::Masking::default(),
            merged: Vec::new(),
            rejects: None,
            change: None,
            comparison: None,
            inference: None,
            ..*self
        }
    }
}

impl PlanSource {
    /// The same table without files.
    #[must_use]
    pub fn without_files(&self) -> Self {
        Self {
            connection: self.connection.clone(),
            dataset: self.dataset.clone(),
            location: self.location.clone(),
            format: self.format.clone(),
            described_by: self.described_by.clone(),
            columns: self.columns.clone(),
            files: SourceFiles::new(),
            other_formats: Vec::new(),
            reading: self.reading.clone(),
        }
    }
}
