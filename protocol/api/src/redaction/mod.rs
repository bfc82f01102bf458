//! Removes withheld values from rows, reports and stored documents before a caller gets them.

mod contents;
mod stored;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use skein_model::plan::Plan;
use skein_planner::name_in_rules;
use skein_planner::withheld::Withheld;

pub use stored::StoredDocument;

/// The values of one table that no caller gets.
#[derive(Debug, Clone, Default)]
pub struct Redaction {
    /// The withheld columns of all of the table's plans.
    pub withheld: Withheld,
    /// The sample rows that may be malformed lines.
    pub suspect_rows: SuspectRows,
    /// Whether no column's values are shown.
    hides_all: bool,
    /// Whether the names of the target's partitions may have withheld values.
    hides_partitions: bool,
    /// Whether a comparison has stored rows of the other tool's table as they are, although columns are withheld.
    hides_compared_rows: bool,
}

/// A malformed line of text can put a withheld value into any column. Such rows show only the forms of their values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum SuspectRows {
    /// The source is not text, or nothing is withheld.
    #[default]
    None,
    /// A written row shows no more than the table will.
    Unwritten,
    /// The previewed rules may write a line that the approved rules keep out.
    All,
}

impl Redaction {
    /// Hides nothing yet; or the values of all columns, if the node shows no samples.
    #[must_use]
    pub fn new(shows_samples: bool) -> Self {
        Self { hides_all: !shows_samples, ..Self::default() }
    }

    /// Hides the values of all columns and partitions.
    pub fn hide_everything(&mut self) {
        self.hides_all = true;
        self.hides_partitions = true;
    }

    /// Adds the withheld columns of one of the table's plans.
    pub fn add(&mut self, plan: &Plan, withheld: Withheld) {
        self.withheld.unite(withheld);
        self.withheld.source.extend(plan.masking.hidden.iter().cloned());
        self.hides_partitions |=
            plan.target.partitioning.iter().any(|field| self.withheld.target.contains(&field.column));
        // The other tool may have left out a mask.
        if plan.comparison.is_some() && plan.target.columns.iter().any(|column| self.withheld.is_read_by(column)) {
            self.hides_partitions = true;
            self.hides_compared_rows |= plan.masking.hidden.is_empty();
        }
    }

    /// Adds the columns that earlier rounds, whose plans are gone, made in another way than the present `rules`.
    pub fn add_replaced(&mut self, rules: &Plan, replaced: &BTreeSet<String>) {
        let mut target: BTreeSet<String> = replaced.intersection(&self.withheld.source).cloned().collect();
        for column in &rules.target.columns {
            if replaced.contains(name_in_rules(column)) && self.withheld.is_read_by(column) {
                target.insert(column.name.clone());
            }
        }
        self.add(rules, Withheld { target, ..Withheld::default() });
    }

    /// Whether the table's documents may have hidden values. A mask that was always there leaves none in them.
    fn affects_documents(&self) -> bool {
        self.hides_all || self.hides_partitions || !self.withheld.target.is_empty()
    }

    fn hides_source(&self, column: &str) -> bool {
        self.hides_all || self.withheld.source.contains(column)
    }

    fn hides_target(&self, column: &str) -> bool {
        self.hides_all || self.withheld.target.contains(column)
    }
}

/// An answer, or a part of one, that can have values of a table.
pub trait Redact {
    /// Removes the values that `redaction` hides.
    fn redact(&mut self, redaction: &Redaction);

    /// Whether it shows rows, which not every reader of the table may see.
    fn has_rows(&self) -> bool {
        false
    }
}

impl<T: Redact> Redact for Vec<T> {
    fn redact(&mut self, redaction: &Redaction) {
        self.iter_mut().for_each(|item| item.redact(redaction));
    }

    fn has_rows(&self) -> bool {
        self.iter().any(Redact::has_rows)
    }
}

impl<T: Redact> Redact for Option<T> {
    fn redact(&mut self, redaction: &Redaction) {
        if let Some(content) = self {
            content.redact(redaction);
        }
    }

    fn has_rows(&self) -> bool {
        self.as_ref().is_some_and(Redact::has_rows)
    }
}
