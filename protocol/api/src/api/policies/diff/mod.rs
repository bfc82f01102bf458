//! A plan as a diff: how the target will differ from its source, or a plan from the one that was approved before it.
//!
//! A diff is computed for each answer and never stored, so rewording it changes no plan's hash.

mod columns;
mod groups;
mod keys;
mod notes;
mod rules;
#[cfg(test)]
mod tests;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::plan::Plan;
use skein_model::shown;
use skein_planner::difference::{PlanChange, PlanDifference, PlanPart, STRATEGY};

use crate::notes::shown_note;

pub use groups::{DiffGroup, DiffOverview};

/// The changes that a plan makes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlanDiff {
    /// One line for each change; none if nothing changes.
    pub lines: Vec<DiffLine>,
}

/// One change.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DiffLine {
    /// Whether the target gains, loses or changes something.
    pub sign: DiffSign,
    /// The subject of the change.
    pub kind: DiffKind,
    /// The column, or the rule as a policy names it. It may be empty.
    pub name: String,
    /// The change in words.
    pub text: String,
    /// The column's SQL type in the source.
    pub type_before: Option<String>,
    /// The column's SQL type in the target.
    pub type_after: Option<String>,
    /// The expression that computes the column, if `text` only names its rule.
    pub sql: Option<String>,
}

/// The direction of a change. Later releases may add values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum DiffSign {
    /// The target gains something.
    Added,
    /// Something is different in the target.
    Changed,
    /// A rule removes something.
    Removed,
    /// A loss or risk that no rule asks for, and every sign of a later release.
    #[serde(other)]
    Warning,
}

impl DiffSign {
    /// The character that begins such a line.
    #[must_use]
    pub fn symbol(self) -> char {
        match self {
            Self::Added => '+',
            Self::Changed => '~',
            Self::Removed => '-',
            Self::Warning => '!',
        }
    }
}

/// The subject of a change. Later releases may add values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum DiffKind {
    /// A column, or a field of a struct.
    Column,
    /// A column that gets a wider type and keeps its values.
    Widening,
    /// A column's mask.
    Mask,
    /// A rule that removes or replaces rows.
    Rows,
    /// A check of the result.
    Check,
    /// The table's layout, or the way in which it is read or written.
    Table,
    /// A part of the source that the target will lack.
    Omission,
    /// Anything else, and every kind of a later release.
    #[serde(other)]
    Other,
}

impl DiffLine {
    /// The name of the warning that a plan would wait for a team that protects its source.
    pub const PROTECTED: &str = "protected source";

    fn new(sign: DiffSign, kind: DiffKind, name: &str, text: impl Into<String>) -> Self {
        Self { sign, kind, name: name.to_owned(), text: text.into(), type_before: None, type_after: None, sql: None }
    }

    /// A warning about a key of a policy, or with an empty name about all of it.
    #[must_use]
    pub fn warning(name: &str, text: impl Into<String>) -> Self {
        Self::new(DiffSign::Warning, DiffKind::Other, name, text)
    }

    fn of_change(change: &PlanChange) -> Option<Self> {
        let (kind, prefix) = match change.part {
            PlanPart::Setting => (DiffKind::Table, ""),
            PlanPart::SourceColumn => (DiffKind::Column, "in the source: "),
            PlanPart::TargetColumn => (DiffKind::Column, ""),
            PlanPart::Rule => (DiffKind::Rows, ""),
            PlanPart::Check => (DiffKind::Check, "check: "),
            PlanPart::Note => return None,
        };
        let mut line = Self::between(kind, &change.name, change.before.clone(), change.after.clone())?;
        line.text.insert_str(0, prefix);
        Some(line)
    }

    fn between(kind: DiffKind, name: &str, before: Option<String>, after: Option<String>) -> Option<Self> {
        let (sign, text) = match (before, after) {
            (Some(before), Some(after)) => (DiffSign::Changed, format!("{after} (was: {before})")),
            (Some(before), None) => (DiffSign::Removed, format!("removed (was: {before})")),
            (None, after) => (DiffSign::Added, after?),
        };
        Some(Self::new(sign, kind, name, text))
    }
}

impl PlanDiff {
    /// Shown for a diff [of a plan](Self::of) that has no lines.
    pub const UNCHANGED: &str = "copied without changes";
    /// Shown for a diff [since an approval](Self::since) that has no lines.
    pub const AS_APPROVED: &str = "the columns, rules and checks are as approved";

    /// How a plan's target will differ from its source.
    #[must_use]
    pub fn of(plan: &Plan) -> Self {
        let mut lines = columns::lines(plan);
        lines.extend(rules::lines(plan));
        lines.extend(notes::lines(plan));
        Self { lines }
    }

    /// Whether this diff [of a plan](Self::of) has a mask, a filter or a rule against duplicates, which also change the tables
    /// that jobs compute from its table.
    #[must_use]
    pub fn affects_downstream(&self) -> bool {
        self.lines.iter().any(|line| line.kind == DiffKind::Mask || rules::is_of_rule(line))
    }

    /// How a plan differs from an earlier one, including the source partitions that have changed.
    #[must_use]
    pub fn since(difference: &PlanDifference) -> Self {
        let mut diff = Self::of_changes(&difference.changes);
        let partitions = &difference.partitions;
        for (sign, names, fate) in [
            (DiffSign::Added, &partitions.added, "added to"),
            (DiffSign::Changed, &partitions.changed, "changed in"),
            (DiffSign::Removed, &partitions.dropped, "dropped from"),
        ] {
            if !names.is_empty() {
                let text = format!("{} {fate} the source", shown::partitions(names.len() as u64));
                diff.lines.push(DiffLine::new(sign, DiffKind::Rows, "", text));
            }
        }
        diff
    }

    /// The changed settings, columns, rules and checks among `changes`.
    #[must_use]
    pub fn of_changes(changes: &[PlanChange]) -> Self {
        // The reason for a strategy only counts the columns and rules, which have their own lines.
        let is_explained = changes.iter().any(|change| matches!(change.part, PlanPart::TargetColumn | PlanPart::Rule));
        let is_repeated =
            |change: &PlanChange| is_explained && change.part == PlanPart::Setting && change.name == STRATEGY;
        Self { lines: changes.iter().filter(|change| !is_repeated(change)).filter_map(DiffLine::of_change).collect() }
    }

    /// The sentences of a plan's notes that say more than its diff. The diff has one hint on string columns, so the reason for each
    /// is given only if `is_verbose`.
    #[must_use]
    pub fn further_notes(plan: &Plan, is_verbose: bool) -> Vec<String> {
        let further = plan.notes.iter().filter(|note| !notes::is_in_diff(plan, note));
        further.filter(|note| is_verbose || !notes::is_on_string_column(note)).map(shown_note).collect()
    }
}
