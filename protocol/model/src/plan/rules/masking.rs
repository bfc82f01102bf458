//! Which values a plan keeps secret, and under which keys.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::hash::Hash256;
use crate::note::{NoteKind, RuleNote};
use crate::plan::{Origin, Plan, PlanSource};
use crate::problem::Problem;
use crate::round::split_label;
use crate::shown;
use crate::source::{RecordFormat, SourceFormat};
use crate::text::sql::{KEYED_HASH, quote_identifier, quote_text};
use crate::types::{DataType, is_same_name};

/// The part of a plan that keeps values secret.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Masking {
    /// Source columns whose values no message, sample or reject may show.
    pub hidden: Vec<String>,
    /// The fingerprint of each key of a keyed hash. A node with another key under that name refuses the work.
    pub keys: BTreeMap<String, String>,
    /// Other source columns with masked values: the inputs of masked computed columns, and masked columns that are dropped.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub inputs: Vec<String>,
}

impl Masking {
    /// Whether nothing is masked.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.hidden.is_empty() && self.keys.is_empty() && self.inputs.is_empty()
    }

    /// Whether a source column is masked.
    #[must_use]
    pub fn hides(&self, column: &str) -> bool {
        self.hidden.iter().any(|hidden| hidden == column)
    }

    /// Whether the values of a source column must not move into another column.
    #[must_use]
    pub fn guards(&self, column: &str) -> bool {
        self.hidden.iter().chain(&self.inputs).any(|name| is_same_name(name, column))
    }

    /// The mask of a source column as a policy names it, such as `keepLast 4`, if `sql` is exactly that mask's expression. A table's
    /// approved rules keep only the expression.
    #[must_use]
    pub fn name_of(&self, column: &str, sql: &str) -> Option<String> {
        if !self.hides(column) {
            return None;
        }
        let value = quote_identifier(column);
        let mut masks = vec![("redact".to_owned(), format!("CASE WHEN FALSE THEN {value} END"))];
        for text in [format!("CAST({value} AS STRING)"), format!("rtrim({value})"), value] {
            masks.push(("hash".to_owned(), format!("sha2({text}, 256)")));
            masks.push(("redact".to_owned(), format!("CASE WHEN {text} IS NOT NULL THEN '***' END")));
            for key in self.keys.keys() {
                masks.push((format!("keyedHash {key}"), format!("{KEYED_HASH}({text}, {})", quote_text(key))));
            }
            // One of the expression's numbers is the count of characters that stay.
            for last in sql.split(' ').filter_map(|word| word.parse::<u8>().ok()) {
                let stars = format!("repeat('*', length({text}) - {last})");
                let kept = format!("length({text}) > {last} THEN concat({stars}, substr({text}, -{last}))");
                masks.push((
                    format!("keepLast {last}"),
                    format!("CASE WHEN {kept} ELSE repeat('*', length({text})) END"),
                ));
            }
        }
        masks.into_iter().find_map(|(name, expression)| (expression == sql).then_some(name))
    }

    /// A problem about files that may be partitioned by a masked column, with only the form of their partition values.
    #[must_use]
    pub fn hide_paths(&self, problem: Problem) -> Problem {
        if self.hidden.is_empty() {
            return problem;
        }
        let hide = shown::without_folder_values;
        Problem { what: hide(&problem.what), why: hide(&problem.why), next: hide(&problem.next), ..problem }
    }

    /// The fingerprint of a key.
    #[must_use]
    pub fn fingerprint(key: &crate::secret::Secret) -> String {
        Hash256::of(format!("skein masking key\n{}", key.expose()).as_bytes()).short()
    }
}

impl Plan {
    /// Whether it masks or drops a column, or may drop a field. Such a value can reach any other column, by an expression or in a
    /// malformed line, so evidence then has no checksums from which it could be guessed.
    #[must_use]
    pub fn withholds_values(&self) -> bool {
        let columns = self.target.columns.iter();
        let whole = columns.filter(|one| one.data_type.is_primitive() || matches!(one.origin, Origin::Source { .. }));
        let carried = whole.filter_map(|column| column.origin.source_column()).count();
        // The mask of a new computed column hides no source column, so only its note tells of it.
        let has_mask = self.notes.kinds().any(|kind| matches!(kind, NoteKind::Rule(RuleNote::Masked { .. })));
        has_mask || !self.masking.is_empty() || carried < self.source.columns.len()
    }

    /// Whether a line that cannot be parsed may hold a value that the policy hides. A mask or a drop does nothing if no readable
    /// line has its column, but a bad line can still have that column.
    #[must_use]
    pub fn withholds_lines(&self) -> bool {
        let is_skipped = |kind: &NoteKind| {
            matches!(kind, NoteKind::Rule(RuleNote::Skipped { .. } | RuleNote::SkippedWithoutFields { .. }))
        };
        self.withholds_values() || self.notes.kinds().any(is_skipped)
    }

    /// Leaves only the form of the partition values of a compared table, which may lack the masks. The result is for showing: its
    /// paths name no files.
    pub fn hide_compared_partitions(&mut self) {
        let Some(comparison) = &mut self.comparison else { return };
        if self.masking.hidden.is_empty() {
            return;
        }
        if let SourceFormat::Iceberg(format) = &mut comparison.table.format {
            format.partition_values.clear();
        }
        // The root of a paged plan has no paths.
        if !comparison.table.files.is_loaded() {
            return;
        }
        comparison.table.files.update(|file| {
            file.path = shown::without_folder_values(&file.path);
            // Delete files are stored in the same folders.
            file.deleted = None;
            for label in file.partition.iter_mut().flatten() {
                let (field, value) = split_label(label);
                *label = format!("{field}={}", shown::form(value));
            }
        });
    }

    /// Whether a malformed line can put a masked value into a column without a mask.
    #[must_use]
    pub fn can_shift_masked_values(&self) -> bool {
        !self.masking.hidden.is_empty() && self.sources().iter().any(PlanSource::can_shift_values)
    }
}

impl PlanSource {
    /// Whether some of its files are lines that are split into columns, so that a wrong separator moves a value to another one.
    #[must_use]
    pub fn can_shift_values(&self) -> bool {
        use SourceFormat::{Lines, OpenCsv, Plain, RcFile, SequenceFile, Text};
        let mut formats = self.other_formats.iter().map(|other| &other.format).chain([&self.format]);
        formats.any(|format| match format.base() {
            Plain(plain) => plain.csv.as_ref().is_some_and(|dialect| dialect.pads_short_rows),
            // Each column has a cell of its own, but separators divide the fields of a struct.
            RcFile(RecordFormat::Text(_)) => {
                self.columns.iter().any(|one| matches!(one.data_type, DataType::Struct(_)))
            }
            other => matches!(other, Text(_) | OpenCsv(_) | Lines(_) | SequenceFile(_)),
        })
    }
}
