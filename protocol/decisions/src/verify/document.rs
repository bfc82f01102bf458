//! Adds columns and sample rows to the findings, and turns them into a verification's document.

use std::collections::BTreeSet;

use itertools::Itertools;
use skein_ledger::tasks::{Comparison, Depth, Verified};
use skein_model::data_plane::RowDetails;
use skein_model::plan::comparison::CHANGED_IN_READING;
use skein_model::shown;
use skein_model::shown::partitions;
use skein_model::source::with_window;

use super::{Findings, SAMPLE_ROWS, Verification, causes};
use super::{SampleRow, VerificationReport};

/// Findings that are kept; further ones are counted.
const FINDINGS_KEPT: usize = 100;

const REPEATED: &str = ". An earlier verification found this by reading, so only one without --quick can clear it";

impl Verification {
    /// Whether it is a quick one that cannot see the difference which the `last` one found in the same table.
    #[must_use]
    pub fn leaves_standing(&self, last: &Verified, rounds: u64) -> bool {
        let is_blind = self.report.depth == Depth::Quick && self.report.result != Comparison::Differs;
        let is_same_table = last.rounds == rounds && last.version == self.suspects.version;
        is_blind && is_same_table && last.depth == Depth::Full && last.result == Comparison::Differs
    }

    /// The same findings as the result of a quick verification that began at `at_millis`.
    #[must_use]
    pub fn repeated(mut self, at_millis: u64) -> Self {
        self.report.at_millis = at_millis;
        if !self.report.summary.ends_with(REPEATED) {
            self.report.summary.push_str(REPEATED);
        }
        self
    }
}

impl Findings {
    /// The Iceberg partitions whose rows differ, the worst first.
    #[must_use]
    pub fn to_explain(&self) -> Vec<String> {
        let found = self.all.iter().filter_map(|(finding, partition)| Some((finding.result, partition.clone()?)));
        found.sorted_by_key(|(result, _)| std::cmp::Reverse(*result)).map(|(_, partition)| partition).collect()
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
            // With both sides in one order, a changed row is easy to find in each.
            let rows = rows.take(SAMPLE_ROWS).cloned().sorted();
            finding.samples.extend(rows.map(|values| SampleRow { is_source, values }));
        }
    }

    /// The document of a verification that began at `at_millis`. Its result is that of the worst finding.
    #[must_use]
    pub fn finish(mut self, depth: Depth, at_millis: u64) -> Verification {
        self.all.sort_by_key(|(finding, _)| std::cmp::Reverse(finding.result));
        let result = self.all.first().map_or(Comparison::Equal, |(finding, _)| finding.result);
        let window = self.index.rules.source.reading.window.clone();
        let mut summary = with_window(self.summary(depth), window.as_deref());
        if let Some(archived) = self.archived {
            summary.push_str(&format!(
                ". {} not read again, because {} archived. Skein compared the lengths and entity tags with those that it had \
                 proved, and the copied files with their recorded checksums",
                shown::counted_as(archived.unread_files, "source file was", "source files were"),
                shown::counted_as(archived.files, "is", "are"),
            ));
        }
        if self.has_forgotten_rounds {
            summary.push_str(
                ". The ledger has no record of the table's current files; `skein verify --repair` lets it sync again",
            );
        }
        let behind = u32::try_from(self.partitions_with(Comparison::Behind)).unwrap_or(u32::MAX);
        let more = self.all.len().saturating_sub(FINDINGS_KEPT) as u64;
        let findings = self.all.into_iter().take(FINDINGS_KEPT).map(|(finding, _)| finding).collect();
        let report = VerificationReport {
            at_millis,
            depth,
            result,
            summary,
            window,
            snapshot: self.suspects.version.snapshot.map(|id| id.to_string()),
            behind,
            has_other_rows: self.index.has_rows_of_others(),
            archived: self.archived,
            columns: self.index.rules.target.columns.iter().map(|column| column.name.clone()).collect(),
            findings,
            more,
            checks: self.checks,
            omissions: self.omissions,
            witness: self.witness,
            sums: self.sums,
        };
        Verification { report, suspects: self.suspects, readings: self.readings, staging: self.staging }
    }

    /// The result in a sentence. The findings must be sorted, the worst first.
    fn summary(&self, depth: Depth) -> String {
        match (self.all.first(), self.rows) {
            (None, Some(0)) if self.archived.is_some() => "equal by the proof of its copy".to_owned(),
            (None, Some(rows)) if self.index.rules.sources().iter().any(|table| table.format.is_opaque()) => {
                format!(
                    "equal to Spark's export of the source, which is the weaker proof: {}",
                    shown::counted(rows, "row")
                )
            }
            (None, Some(rows)) if self.checks.iter().any(|check| check.rule == CHANGED_IN_READING) => {
                format!(
                    "equal, with {CHANGED_IN_READING}: {} read on each side",
                    shown::counted_as(rows, "row was", "rows were")
                )
            }
            (None, Some(rows)) => {
                format!("equal: {} read on each side", shown::counted_as(rows, "row was", "rows were"))
            }
            (None, None) if depth == Depth::Final => {
                "equal: every data file was read during the cut-over, and the source's files are unchanged".to_owned()
            }
            (None, None) => {
                "equal by metadata: the source's files are unchanged, and the table has every data file".to_owned()
            }
            (Some((worst, _)), _) => {
                let what = match &worst.partition {
                    Some(name) => format!("{name}: {}", worst.what),
                    None => worst.what.clone(),
                };
                let count = self.partitions_with(worst.result);
                let extent = if count > 1 { format!(" in {}", partitions(count)) } else { String::new() };
                format!("{}{extent}: {}", worst.result.name(), shown::shortened(&what, 400))
            }
        }
    }

    /// Counts the partitions that have a finding with this result.
    fn partitions_with(&self, result: Comparison) -> u64 {
        let findings = self.all.iter().map(|(finding, _)| finding).filter(|finding| finding.result == result);
        findings.filter_map(|finding| finding.partition.as_ref()).collect::<BTreeSet<_>>().len() as u64
    }
}
