//! Judges a verification: turns listings, manifests and sums into findings, and says which groups a repair replaces.
//!
//! A verification makes two comparisons. The table's files against the index ([`integrity`]) can only find a difference. The source
//! against the table also finds that the table is behind.

mod causes;
mod comparison;
pub(super) mod integrity;
mod repair;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::coupling::Coupling;
use super::{
    DamagedFile, FileGroup, FileReading, FileReadings, GroupKind, Output, Partition, PlannedVerification, RowDetails,
    SourceListing, Survey, TableIndex, TargetFile, TargetVersion, VerifiedBatch,
};
use crate::api::{Finding, SampleRow, VerificationReport, partitions};
use crate::data_plane::BatchResult;
use crate::defects::{self, Defect};
use crate::evidence::{RowSum, RuleCheck};
use crate::ids::TableName;
use crate::ledger::tasks::{Comparison, Depth};
use crate::omission::Omissions;
use crate::partitioning::PartitionField;
use crate::plan::Rule;
use crate::plan::comparison::CHANGED_IN_READING;
use crate::policy::Follow;
use crate::problem::{Code, Problem};
use crate::witness::Testimony;
use crate::{shown, witness};
pub use comparison::comparison_problem;
pub use repair::repair;

/// Findings that are kept; further ones are counted.
const FINDINGS_KEPT: usize = 100;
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
    rows: Option<u64>,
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
            rows: None,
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
        let mut groups: Vec<FileGroup> = self.index.groups.iter().filter(is_own).cloned().collect();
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
        [integrity::files_to_read(&self.live_groups(output, survey)), survey.unknown.clone()].concat()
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
        for partition in changed {
            let what = match known.contains_key(partition) {
                _ if self.index.held.contains(partition) => "it is rolled back",
                true => "its source files have changed since they were copied",
                false => "it is not copied yet",
            };
            self.add_of(Comparison::Behind, self.index.shown_name(partition), what.to_owned(), None);
        }
    }

    /// Notes jobs and transactions that may still write. Signs older than `maxLag` are the litter of jobs that died.
    pub fn writers(&mut self, listing: &SourceListing, follow: &Follow, now: u64) {
        for writer in listing.writers.iter().filter(|writer| now < writer.modified_at + follow.max_lag_millis()) {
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

    /// The second comparison: the sums of the source against those of the table, partition by partition.
    pub fn compare_with_source(&mut self, planned: &PlannedVerification, survey: &Survey, batches: &[&VerifiedBatch]) {
        let mut sides: BTreeMap<&str, ([RowSum; 2], BTreeSet<Partition>)> = BTreeMap::new();
        for share in batches.iter().flat_map(|batch| &batch.sums) {
            let (sums, sources) = sides.entry(&share.target).or_default();
            sums[usize::from(share.source.is_none())].merge(&share.sum);
            sources.extend(share.source.clone());
        }
        let read: BTreeSet<&String> = planned.files.iter().flatten().map(|file| &file.location).collect();
        let compared =
            self.index.groups.iter().filter(|group| group.files.iter().any(|file| read.contains(&file.location)));
        for (partition, theirs) in compared.flat_map(|group| &group.mixed_in) {
            if let Some(([_, target], _)) = sides.get_mut(partition.as_str()) {
                *target = target.without(*theirs);
            }
        }
        self.rows = Some(sides.values().map(|([_, target], _)| target.rows).sum());
        sides.retain(|_, ([source, target], _)| source != target);
        // Under a rule such as `keepOne`, a change of one partition changes the rows of all that are tied to it.
        let coupling = Coupling::of(&self.index.rules.source.columns, &self.index.rules.rules, false);
        let class =
            |partition: &Partition| coupling.as_ref().map_or_else(|| partition.clone(), |by| by.class(partition));
        let changed: BTreeSet<Partition> = planned.changed.iter().map(class).collect();
        let is_read_changed = |partition: &Partition| planned.reads_changed && changed.contains(&class(partition));
        let mut explained_by_source: BTreeSet<String> = BTreeSet::new();
        for group in self.index.of_kind(GroupKind::Copied) {
            if group.sources.iter().any(|source| is_read_changed(&source.partition)) {
                explained_by_source.extend(group.files.iter().map(|file| file.partition.clone()));
            }
        }
        for (partition, ([source, target], sources)) in sides {
            if self.suspects.targets.contains(partition) {
                continue;
            }
            let what = counts(source, target);
            let has_changed = explained_by_source.contains(partition) || sources.iter().any(is_read_changed);
            if (has_changed || planned.has_new_rivals) && !planned.foreign.contains(partition) {
                let cause =
                    if has_changed { "the source has changed" } else { "others have changed rows with its keys" };
                let what = format!("{cause} since it was copied: {what}");
                self.add_of(Comparison::Behind, target_name(&self.index, partition), what, Some(partition.to_owned()));
            } else {
                self.suspects.sources.extend(sources);
                self.suspect(partition, what, true);
            }
        }
        // Commits of others differ from the index even where the source is not read, or has changed in the same way. Only a table
        // without checksums needs its source to tell a compaction.
        let has_checksums = self.index.of_kind(GroupKind::Copied).all(|group| group.sum.is_some());
        if !self.has_difference() && (has_checksums || !planned.changed.is_empty()) {
            self.foreign(survey);
        }
        if planned.reads_changed {
            self.changed(&self.adopted_without_checksum(&planned.changed));
        } else {
            self.changed(&planned.changed);
        }
    }

    /// Notes rows of others that an upsert would displace now: the table then has their keys twice. `resolved` are the results of
    /// the resolving stage, which finds the losing rows of both sides, and `read` those of the last one, which leaves out the source's.
    pub fn compare_keys(&mut self, planned: &PlannedVerification, resolved: &[BatchResult], read: &[BatchResult]) {
        let rules = self.index.rules.rules.iter().filter(|one| !matches!(one.rule, Rule::Filter { .. }));
        let rules: BTreeSet<&String> = rules.map(|one| &one.id).collect();
        let removed = read.iter().flat_map(|result| &result.evidence.removed);
        let of_source: u64 = removed.filter(|one| rules.contains(&one.rule)).map(|one| one.rows.rows).sum();
        let losing: u64 = resolved.iter().flat_map(|result| &result.files).map(|file| file.rows).sum();
        if losing <= of_source {
            return;
        }
        let what =
            format!("the source has the keys of {} of the rows that others wrote", shown::number(losing - of_source));
        if planned.has_new_rivals || !planned.changed.is_empty() {
            self.add(Comparison::Behind, what);
        } else {
            // Others have updated rows in place. No round is due for that, so a repair must upsert again.
            self.suspects.sources.extend(self.index.partitions().into_keys());
            self.add(Comparison::Differs, what);
        }
    }

    /// Those of `partitions` in which equal sums prove nothing, because both sides read the same files.
    fn adopted_without_checksum(&self, partitions: &[Partition]) -> Vec<Partition> {
        let is_unproved = |group: &&FileGroup| {
            integrity::lacks_checksum(group) && group.files.iter().any(|file| self.index.is_shared(file))
        };
        let sources = self.index.groups.iter().filter(is_unproved).flat_map(|group| &group.sources);
        let unproved: BTreeSet<&Partition> = sources.map(|source| &source.partition).collect();
        partitions.iter().filter(|partition| unproved.contains(partition)).cloned().collect()
    }

    /// The Iceberg partitions whose rows differ, the worst first.
    #[must_use]
    pub fn to_explain(&self) -> Vec<String> {
        let mut found: Vec<_> =
            self.all.iter().filter_map(|(finding, partition)| Some((finding.result, partition.clone()?))).collect();
        found.sort_by_key(|(result, _)| std::cmp::Reverse(*result));
        found.into_iter().map(|(_, partition)| partition).collect()
    }

    /// Adds columns and sample rows to the finding about an Iceberg partition.
    pub fn explain(&mut self, partition: &str, [source, target]: &[RowDetails; 2]) {
        let Some((finding, _)) = self.all.iter_mut().find(|(_, known)| known.as_deref() == Some(partition)) else {
            return;
        };
        // With other counts, every column's sum differs.
        let sums = source.columns.iter().zip(&target.columns).zip(&self.index.rules.target.columns);
        let differing = sums.filter(|((source, target), _)| source.rows == target.rows && source != target);
        finding.columns = differing.map(|(_, column)| column.name.clone()).collect();
        if let Some(cause) = causes::of_times(&self.index.rules.target.columns, source, target) {
            finding.cause.get_or_insert(cause);
        }
        for (is_source, side, other) in [(true, source, target), (false, target, source)] {
            let rows = side.sketch.only_here(&other.sketch).into_iter().filter_map(|hash| side.rows.get(&hash));
            finding
                .samples
                .extend(rows.take(SAMPLE_ROWS).map(|values| SampleRow { is_source, values: values.clone() }));
        }
    }

    /// The document of a verification that began at `at_millis`.
    #[must_use]
    pub fn finish(self, depth: Depth, at_millis: u64) -> Verification {
        let mut findings: Vec<Finding> = self.all.into_iter().map(|(finding, _)| finding).collect();
        findings.sort_by_key(|finding| std::cmp::Reverse(finding.result));
        let result = findings.first().map_or(Comparison::Equal, |finding| finding.result);
        let named = |result| {
            findings
                .iter()
                .filter(|one| one.result == result)
                .filter_map(|one| one.partition.as_ref())
                .collect::<BTreeSet<_>>()
                .len() as u64
        };
        let summary = match (findings.first(), self.rows) {
            (None, Some(rows)) if self.index.rules.sources().iter().any(|table| table.format.is_opaque()) => {
                format!(
                    "equal to Spark's export of the source, which is the weaker proof: {} rows",
                    shown::number(rows)
                )
            }
            (None, Some(rows)) if self.checks.iter().any(|check| check.rule == CHANGED_IN_READING) => {
                format!("equal, with {CHANGED_IN_READING}: {} rows were read on each side", shown::number(rows))
            }
            (None, Some(rows)) => format!("equal: {} rows were read on each side", shown::number(rows)),
            (None, None) if depth == Depth::Final => {
                "equal: every data file was read during the cut-over, and the source's files are unchanged".to_owned()
            }
            (None, None) => {
                "equal by metadata: the source's files are unchanged, and the table has every data file".to_owned()
            }
            (Some(first), _) => {
                let first = first
                    .partition
                    .as_ref()
                    .map_or_else(|| first.what.clone(), |name| format!("{name}: {}", first.what));
                let count =
                    Some(named(result)).filter(|count| *count > 1).map(|count| format!(" in {}", partitions(count)));
                format!("{}{}: {}", result.name(), count.unwrap_or_default(), shown::shortened(&first, 400))
            }
        };
        let (behind, more) = (
            u32::try_from(named(Comparison::Behind)).unwrap_or(u32::MAX),
            findings.len().saturating_sub(FINDINGS_KEPT) as u64,
        );
        findings.truncate(FINDINGS_KEPT);
        let report = VerificationReport {
            at_millis,
            depth,
            result,
            summary,
            snapshot: self.suspects.version.snapshot.map(|id| id.to_string()),
            behind,
            columns: self.index.rules.target.columns.iter().map(|column| column.name.clone()).collect(),
            findings,
            more,
            checks: self.checks,
            omissions: self.omissions,
            witness: self.witness,
            sums: self.sums,
        };
        Verification { report, suspects: self.suspects, readings: self.readings }
    }
}

fn counts(source: RowSum, target: RowSum) -> String {
    match (shown::number(source.rows), shown::number(target.rows)) {
        (source, target) if source == target => format!("both sides have {source} rows, with other values"),
        (source, target) => format!("the source gives {source} rows, and the table has {target}"),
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
    if parts.is_empty() { super::partition_name(&[], &[]) } else { parts.join("/") }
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
    let counted = |count: u64| format!("{} {}", shown::number(count), if count == 1 { "row" } else { "rows" });
    let said = |[removed, added]: [u64; 2]| match added.abs_diff(removed) {
        0 => format!("somebody else has rewritten {}", counted(added)),
        more if added > removed => format!("somebody else has added {}", counted(more)),
        fewer => format!("somebody else has deleted {}", counted(fewer)),
    };
    rows.into_iter().map(|(partition, counts)| (partition.clone(), said(counts))).collect()
}
