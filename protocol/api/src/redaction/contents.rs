//! The places at which answers and documents have values of a table.

use skein_decisions::index::RoundRecord;
use skein_decisions::verify::{Verification, VerificationReport};
use skein_model::anomaly::{Signal, Statistic};
use skein_model::data_plane::BatchResult;
use skein_model::evidence::{BatchEvidence, ColumnEvidence, RuleCheck, TableEvidence};
use skein_model::note::{NoteKind, TrialNote};
use skein_model::plan::trial::{MASKED, RowFate};
use skein_model::plan::{Plan, Planned, Refusal};
use skein_model::problem::Problem;
use skein_model::shown;
use skein_model::shown::hide_quoted_values;
use skein_model::witness::Testimony;
use skein_planner::difference::PlanDifference;

use super::{Redact, Redaction, SuspectRows};
use crate::api::{Anomalies, ModelExchange, PlanFiles, PlannedDataset, Report, RoundRow, RowsPreview};

/// An approver must not take a value that only the preview hides for one that the plan masks.
const UNMASKED: &str = "(hidden only in this preview)";

fn hide(value: &mut Option<String>) {
    if let Some(value) = value {
        MASKED.clone_into(value);
    }
}

impl Redact for RowsPreview {
    fn redact(&mut self, redaction: &Redaction) {
        for row in &mut self.rows {
            let is_suspect = match redaction.suspect_rows {
                SuspectRows::None => false,
                SuspectRows::Unwritten => row.fate != RowFate::Written,
                SuspectRows::All => true,
            };
            for (value, column) in row.before.iter_mut().zip(&self.source_columns) {
                if redaction.hides_source(&column.name) {
                    hide(value);
                    if row.file.contains(&format!("{}=", column.name)) || column.partition {
                        row.file = shown::without_folder_values(&row.file);
                    }
                } else if is_suspect && !column.partition {
                    *value = value.as_deref().map(shown::form);
                }
            }
            for (cell, column) in row.after.iter_mut().zip(&self.target_columns) {
                if redaction.hides_target(&column.name) {
                    cell.value = cell.value.as_ref().map(|_| UNMASKED.to_owned());
                } else if is_suspect {
                    cell.value = cell.value.as_deref().map(shown::form);
                }
            }
        }
    }

    fn has_rows(&self) -> bool {
        true
    }
}

impl Redact for ModelExchange {
    /// The prompt was made without withheld columns.
    fn redact(&mut self, _: &Redaction) {}

    fn has_rows(&self) -> bool {
        true
    }
}

impl Redact for VerificationReport {
    fn redact(&mut self, redaction: &Redaction) {
        self.witness.redact(redaction);
        self.checks.redact(redaction);
        // A comparison with masks has already hidden the partitions that only the table has.
        let hides_names = redaction.hides_compared_rows || !redaction.withheld.target.is_empty();
        for finding in &mut self.findings {
            if redaction.hides_partitions && hides_names {
                finding.partition = finding.partition.as_deref().map(shown::form);
                finding.what = shown::without_folder_values(&finding.what);
            }
            for row in &mut finding.samples {
                for (value, column) in row.values.iter_mut().zip(&self.columns) {
                    if redaction.hides_target(column) || redaction.hides_compared_rows && !row.is_source {
                        hide(value);
                    }
                }
            }
        }
    }

    fn has_rows(&self) -> bool {
        self.findings.iter().any(|finding| !finding.samples.is_empty())
    }
}

impl Redact for Verification {
    /// Every reader of the table gets the document, so it has no rows.
    fn redact(&mut self, redaction: &Redaction) {
        self.report.findings.iter_mut().for_each(|finding| finding.samples.clear());
        self.report.redact(redaction);
        if redaction.hides_partitions {
            self.suspects = Default::default();
            self.readings = Default::default();
        }
    }
}

impl Redact for Testimony {
    fn redact(&mut self, redaction: &Redaction) {
        for facts in [&mut self.expected, &mut self.found] {
            facts.columns.retain(|column| !redaction.withheld.source.contains(&column.column));
        }
        // A witness that did not answer has no figures.
        let mut answered = self.expected.columns.iter_mut();
        for found in &mut self.found.columns {
            answered.next().unwrap_or(&mut found.clone()).keep_forms(found);
        }
    }
}

/// Sets the figures of a withheld column to zero, and returns whether it did. Nulls are counted for masked columns too.
fn hide_figures(signal: &mut Signal, redaction: &Redaction) -> bool {
    let is_withheld = signal.pattern.column.as_ref().is_some_and(|name| redaction.withheld.target.contains(name));
    if !is_withheld || signal.pattern.statistic == Statistic::Nulls {
        return false;
    }
    signal.value = 0.0;
    signal.low = 0.0;
    signal.high = 0.0;
    signal.chart.fill(None);
    true
}

impl Redact for Anomalies {
    fn redact(&mut self, redaction: &Redaction) {
        for cause in &mut self.causes {
            for row in &mut cause.findings {
                if hide_figures(&mut row.signal, redaction) {
                    row.sentence = format!("{}: the figures are hidden, like the column's values", row.partition);
                }
            }
        }
    }
}

impl Redact for ColumnEvidence {
    /// Earlier releases stored values.
    fn redact(&mut self, _: &Redaction) {
        *self = self.with_forms();
    }
}

impl Redact for RuleCheck {
    /// Earlier releases quoted the value on which a check failed.
    fn redact(&mut self, _: &Redaction) {
        hide_quoted_values(&mut self.found);
    }
}

impl Redact for BatchEvidence {
    fn redact(&mut self, redaction: &Redaction) {
        self.columns.redact(redaction);
        if let Some(facts) = &mut self.witness {
            facts.columns.retain(|column| !redaction.hides_source(&column.column));
            facts.columns.iter_mut().for_each(|column| column.keep_forms(&mut column.clone()));
        }
    }
}

impl Redact for TableEvidence {
    fn redact(&mut self, redaction: &Redaction) {
        self.columns.redact(redaction);
        self.witness.redact(redaction);
        self.checks.redact(redaction);
        for finding in self.anomalies.iter_mut().flat_map(|scoring| &mut scoring.findings) {
            for signal in &mut finding.signals {
                hide_figures(signal, redaction);
            }
        }
        if redaction.hides_partitions
            && let Some(read) = &mut self.partition_read
        {
            "a read of one partition finds its rows".clone_into(&mut read.checked);
        }
    }
}

impl Redact for BatchResult {
    fn redact(&mut self, redaction: &Redaction) {
        self.evidence.redact(redaction);
        if !redaction.affects_documents() {
            return;
        }
        let mut files = std::mem::take(&mut self.files);
        // An adopted file comes with the bounds of its columns.
        files.retain(|file| !redaction.hides_partitions && file.adopted.is_none());
        *self =
            Self { files, evidence: std::mem::take(&mut self.evidence), is_packed: self.is_packed, ..Self::default() };
    }
}

impl Redact for RoundRecord {
    fn redact(&mut self, redaction: &Redaction) {
        self.evidence.redact(redaction);
        if !redaction.affects_documents() {
            return;
        }
        self.aggregates.clear();
        self.profiles.clear();
        self.changes.clear();
        self.undo = None;
        if redaction.hides_partitions {
            self.staged = None;
        }
    }
}

impl Redact for RoundRow {
    fn redact(&mut self, redaction: &Redaction) {
        self.evidence.redact(redaction);
    }
}

impl Redact for Plan {
    fn redact(&mut self, redaction: &Redaction) {
        if redaction.hides_partitions {
            let masking = self.masking.clone();
            redaction.withheld.hide_in_trial(self);
            self.hide_compared_partitions();
            self.masking = masking;
        }
    }
}

impl Redact for PlanFiles {
    /// A mask on a column that partitions the source is refused, so the paths have no masked value.
    fn redact(&mut self, _: &Redaction) {}
}

impl Redact for PlanDifference {
    /// It has rules, and the names of the source's partitions.
    fn redact(&mut self, _: &Redaction) {}
}

impl Redact for Planned {
    fn redact(&mut self, redaction: &Redaction) {
        match self {
            Self::Ready(plan) => plan.redact(redaction),
            Self::Refused(refusal) => refusal.redact(redaction),
        }
    }
}

impl Redact for Refusal {
    fn redact(&mut self, _: &Redaction) {
        self.problems.iter_mut().for_each(Problem::hide_quoted_values);
    }
}

impl Redact for PlannedDataset {
    fn redact(&mut self, redaction: &Redaction) {
        self.planned.redact(redaction);
    }
}

impl Redact for Report {
    fn redact(&mut self, redaction: &Redaction) {
        self.table.redact(redaction);
        self.batches.iter_mut().for_each(|(_, batch)| batch.redact(redaction));
        self.comparison.redact(redaction);
        self.anomalies.redact(redaction);
        // Earlier releases quoted the value.
        self.difference.iter_mut().for_each(|difference| hide_quoted_values(&mut difference.found));
        if !redaction.withheld.target.is_empty() {
            self.notes.retain(|kind| !matches!(kind, NoteKind::Trial(TrialNote::BrokenSample { .. })));
        }
    }

    fn has_rows(&self) -> bool {
        self.comparison.has_rows()
    }
}
