//! Judges a verification: turns listings, manifests and sums into findings, and says which groups a repair replaces.
//!
//! A verification makes two comparisons. The table's files against the index ([`integrity`]) can only find a difference. The source
//! against the table (`source`) also finds that the table is behind. `document` turns the findings into the stored form.

mod causes;
mod comparison;
mod document;
pub(crate) mod integrity;
mod repair;
mod report;
mod source;
mod staging;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use skein_ledger::tasks::Comparison;
use skein_model::data_plane::{DamagedFile, FileReading, FileReadings, Survey};
use skein_model::defects::{self, Defect};
use skein_model::evidence::RuleCheck;
use skein_model::ids::TableName;
use skein_model::omission::Omissions;
use skein_model::partitioning::PartitionField;
use skein_model::problem::{Code, Problem};
use skein_model::round::{
    ArchivedFiles, FileGroup, GroupKind, Output, Partition, SourceListing, TargetFile, TargetVersion,
};
use skein_model::shown;
use skein_model::sums::RowSum;
use skein_model::witness::{self, Testimony};
use skein_policy::Follow;

use crate::index::TableIndex;
pub use comparison::comparison_problem;
pub use repair::repair;
pub use report::{Finding, SampleRow, VerificationReport};
pub use source::has_forgotten_rounds;
pub use staging::StagingFolders;

/// Sample rows of each side of a partition.
pub const SAMPLE_ROWS: usize = 5;

/// A verification's document.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Verification {
    /// What people see.
    pub report: VerificationReport,
    /// What a repair copies again.
    #[serde(rename = "follow")]
    pub suspects: Suspects,
    /// In a cut-over, the files that were read. Its final proof reads all others.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub readings: FileReadings,
    /// In a cut-over, the source's staging folders. Earlier releases neither write nor read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staging: Option<StagingFolders>,
}

/// The partitions in which a table does not have the rows that were copied.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Suspects {
    /// The version of the table that was compared.
    pub version: TargetVersion,
    /// Iceberg partitions.
    pub targets: BTreeSet<String>,
    /// Source partitions that have rows in them.
    pub sources: BTreeSet<Partition>,
    /// The version of the table of rejects that was compared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rejects_version: Option<TargetVersion>,
}

/// The findings of a verification under way.
#[derive(Debug)]
pub struct Findings {
    index: TableIndex,
    /// Each with its Iceberg partition, if a probe can explain it.
    all: Vec<(Finding, Option<String>)>,
    suspects: Suspects,
    readings: FileReadings,
    staging: Option<StagingFolders>,
    rows: Option<u64>,
    /// The source files that keep their earlier proof.
    pub archived: Option<ArchivedFiles>,
    /// Whether the source alone judges the files that the index lacks.
    has_forgotten_rounds: bool,
    sums: Vec<(String, RowSum)>,
    checks: Vec<RuleCheck>,
    omissions: Omissions,
    witness: Option<Testimony>,
}

impl Findings {
    /// No findings yet about the table with this index and version.
    #[must_use]
    pub fn new(index: TableIndex, version: TargetVersion) -> Self {
        let suspects = Suspects { version, ..Suspects::default() };
        Self {
            index,
            all: Vec::new(),
            suspects,
            readings: FileReadings::new(),
            staging: None,
            rows: None,
            archived: None,
            has_forgotten_rounds: false,
            sums: Vec::new(),
            checks: Vec::new(),
            omissions: Omissions::default(),
            witness: None,
        }
    }

    /// Notes something about the whole table.
    pub fn add(&mut self, result: Comparison, what: impl Into<String>) {
        self.all.push((
            Finding {
                result,
                partition: None,
                what: what.into(),
                cause: None,
                columns: Vec::new(),
                samples: Vec::new(),
            },
            None,
        ));
    }

    fn add_of(&mut self, result: Comparison, partition: String, what: String, probe: Option<String>) {
        self.all.push((
            Finding { result, partition: Some(partition), what, cause: None, columns: Vec::new(), samples: Vec::new() },
            probe,
        ));
    }

    fn suspect(&mut self, partition: &str, what: String, is_explained: bool) {
        self.suspects.targets.insert(partition.to_owned());
        self.add_of(
            Comparison::Differs,
            target_name(&self.index, partition),
            what,
            is_explained.then(|| partition.to_owned()),
        );
    }

    /// Notes files that are missing or changed.
    pub fn damaged<'a>(&mut self, files: impl IntoIterator<Item = &'a DamagedFile>) {
        files.into_iter().for_each(|file| self.suspect(&file.partition, file.why.clone(), false));
    }

    /// Skein's groups in an output, without the files that others have removed.
    fn live_groups(&self, output: Output, survey: &Survey) -> Vec<FileGroup> {
        let missing: BTreeSet<&String> = survey.missing.iter().collect();
        let is_own = |group: &&FileGroup| group.kind.output() == Some(output) && group.kind != GroupKind::Others;
        // Their sources and parts are most of a large index, and only the findings about rejects name sources.
        let files_of = |group: &FileGroup| FileGroup {
            sum: group.sum,
            sources: if output == Output::Rejects { group.sources.clone() } else { Vec::new() },
            ..FileGroup::new(group.id, group.kind, group.files.clone())
        };
        let mut groups: Vec<FileGroup> = self.index.groups.iter().filter(is_own).map(files_of).collect();
        for group in &mut groups {
            if group.files.extract_if(.., |file| missing.contains(&file.location)).count() > 0 {
                group.sum = None;
            }
        }
        groups
    }

    /// Every live file of an output that should have Skein's rows.
    #[must_use]
    pub fn files_to_read(&self, output: Output, survey: &Survey) -> Vec<TargetFile> {
        if defects::is(Defect::UnreadFilesTrusted) {
            return Vec::new();
        }
        let mut files = integrity::files_to_read(&self.live_groups(output, survey));
        files.extend_from_slice(&survey.unknown);
        files
    }

    /// The first comparison: notes each live file that the readings do not prove.
    pub fn compare_with_index(&mut self, survey: &Survey, readings: FileReadings) {
        self.damaged(&integrity::flaws(&self.live_groups(Output::Target, survey), &readings));
        for file in &survey.unknown {
            if let Some(FileReading::Damaged(why)) = readings.get(&file.location) {
                self.damaged([&DamagedFile::of(file, why)]);
            }
        }
        self.readings.extend(readings);
    }

    /// The same of the table of rejects at `version`. Without readings, only the survey counts.
    pub fn compare_rejects(&mut self, version: TargetVersion, survey: &Survey, readings: Option<FileReadings>) {
        self.suspects.rejects_version = Some(version);
        for group in self.live_groups(Output::Rejects, survey) {
            let mut flaws = readings.as_ref().map(|readings| integrity::flaws([&group], readings)).unwrap_or_default();
            let is_own =
                |flaw: &&DamagedFile| group.files.iter().any(|file| flaw.location.as_ref() == Some(&file.location));
            flaws.extend(survey.damaged.iter().filter(is_own).cloned());
            if let Some(flaw) = flaws.first() {
                self.suspects.sources.extend(group.sources.iter().map(|source| source.partition.clone()));
                self.add(Comparison::Differs, format!("the table of rejects: {}", flaw.why));
            }
        }
        self.readings.extend(readings.into_iter().flatten());
    }

    /// Notes tables that have joined a merge.
    pub fn joining(&mut self, tables: &[TableName]) {
        tables.iter().for_each(|table| self.add(Comparison::Behind, format!("{table} is not merged yet")));
    }

    /// The first finding that is about the whole table.
    #[must_use]
    pub fn about_table(&self) -> Option<&str> {
        self.all.iter().find(|(finding, _)| finding.partition.is_none()).map(|(finding, _)| finding.what.as_str())
    }

    /// Whether the table is known to differ.
    #[must_use]
    pub fn has_difference(&self) -> bool {
        self.all.iter().any(|(finding, _)| finding.result == Comparison::Differs)
    }

    /// Notes the commits of others, if they were no compaction.
    pub fn foreign(&mut self, survey: &Survey) {
        for (partition, what) in foreign_changes(&self.index, survey) {
            self.suspect(&partition, what, false);
        }
    }

    /// Notes source partitions that have changed.
    pub fn changed<'a>(&mut self, changed: impl IntoIterator<Item = &'a Partition>) {
        let known = self.index.partitions();
        let has_window = self.index.rules.source.reading.window.is_some();
        for partition in changed {
            let what = match known.contains_key(partition) {
                _ if self.index.held.contains(partition) => "it is rolled back",
                true if has_window => "its source files have changed since they were copied, or it has left the window",
                true => "its source files have changed since they were copied",
                false => "it is not copied yet",
            };
            self.add_of(Comparison::Behind, self.index.shown_name(partition), what.to_owned(), None);
        }
    }

    /// Records the staging folders that a cut-over's final proof will compare its own listing with.
    pub fn record_staging(&mut self, listing: &SourceListing, now: u64) {
        self.staging = Some(StagingFolders::of(&listing.writers, None, now));
    }

    /// Notes jobs and transactions that may still write. Signs older than `maxLag` are the litter of jobs that died.
    pub fn writers(&mut self, listing: &SourceListing, earlier: Option<&StagingFolders>, follow: &Follow, now: u64) {
        let staging = StagingFolders::of(&listing.writers, earlier, now);
        for writer in listing.writers.iter().filter(|writer| now < staging.written_at(writer) + follow.max_lag_millis())
        {
            let place = writer.partition.as_ref().map_or_else(|| "the source".to_owned(), |one| self.index.name(one));
            let age = shown::seconds(now.saturating_sub(writer.modified_at) / 1_000);
            let sign = writer
                .path
                .as_ref()
                .map(|path| format!(": {path}, last written {age} ago. Remove it if that job is dead"));
            self.add(
                Comparison::Behind,
                format!("{place} has the staging folder of a running job{}", sign.unwrap_or_default()),
            );
        }
        self.staging = Some(staging);
        if listing.acid.as_ref().is_some_and(|acid| !acid.state.write_ids.open.is_empty()) {
            self.add(Comparison::Behind, "a transaction that writes the source is open");
        }
    }

    /// Notes the policy's checks, and what the legacy engine computed.
    pub fn checked(&mut self, checks: Vec<RuleCheck>, testimony: Option<Testimony>) {
        for check in checks.iter().filter(|check| !check.holds) {
            self.add(
                Comparison::Differs,
                format!("check {} does not hold: {} is {}", check.rule, check.checked, check.found),
            );
        }
        if let Some(difference) = testimony.as_ref().and_then(witness::first_difference) {
            self.add(Comparison::Differs, difference.to_string());
        }
        (self.checks, self.witness) = (checks, testimony);
    }
}

/// Whether reading a table's copied files can prove that each still has the rows that were copied.
#[must_use]
pub fn is_provable(index: &TableIndex) -> bool {
    !index.of_kind(GroupKind::Copied).any(integrity::lacks_checksum)
}

fn counts(source: RowSum, target: RowSum) -> String {
    let rows = shown::counted(source.rows, "row");
    if source.rows == target.rows {
        format!("both sides have {rows}, with other values")
    } else {
        format!("the source gives {rows}, and the table has {}", shown::number(target.rows))
    }
}

/// The problem that pauses a table, if it differs.
#[must_use]
pub fn problem(report: &VerificationReport, target: &TableName) -> Option<Problem> {
    let next = "`skein verify --last` shows every finding. `skein verify --repair` copies those partitions again, which also removes \
                rows that others wrote there";
    (report.result == Comparison::Differs)
        .then(|| Problem::new(Code::Difference, format!("verification of {target}"), &report.summary, next))
}

/// An Iceberg partition as people write it.
#[must_use]
pub fn target_name(index: &TableIndex, partition: &str) -> String {
    let values: Vec<Value> = serde_json::from_str(partition).unwrap_or_default();
    let part = |(field, value): (&PartitionField, &Value)| {
        format!("{}={}", field.name, value.as_str().map_or_else(|| value.to_string(), str::to_owned))
    };
    let parts: Vec<String> = index.rules.target.partitioning.iter().zip(&values).map(part).collect();
    if parts.is_empty() { skein_model::round::partition_name(&[], &[]) } else { parts.join("/") }
}

/// The Iceberg partitions that others have changed, each with what they did.
#[must_use]
pub fn foreign_changes(index: &TableIndex, survey: &Survey) -> BTreeMap<String, String> {
    let (missing, mut rows): (BTreeSet<&String>, BTreeMap<&String, [u64; 2]>) =
        (survey.missing.iter().collect(), BTreeMap::new());
    let removed = index.files(Output::Target).filter(|file| missing.contains(&file.location)).map(|file| (0, file));
    for (side, file) in removed.chain(survey.unknown.iter().map(|file| (1, file))) {
        rows.entry(&file.partition).or_default()[side] += file.rows;
    }
    let counted = |count| shown::counted(count, "row");
    let said = |[removed, added]: [u64; 2]| match added.abs_diff(removed) {
        0 => format!("another writer has rewritten {}", counted(added)),
        more if added > removed => format!("another writer has added {}", counted(more)),
        fewer => format!("another writer has deleted {}", counted(fewer)),
    };
    rows.into_iter().map(|(partition, counts)| (partition.clone(), said(counts))).collect()
}
