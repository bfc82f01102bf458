//! Which source partitions must be copied together.

use skein_model::lifecycle::Partition;
use skein_model::plan::{PlannedRule, Rule};
use skein_model::source::SourceColumn;

/// The partition columns by which partitions are independent of each other under a plan's rules.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Coupling(Vec<usize>);

impl Coupling {
    /// `None` if each row is independent of all others, so that new files can be appended. Duplicates can be in any
    /// partition that a key spans, and a witness is asked about whole values of the first partition column.
    pub fn of(columns: &[SourceColumn], rules: &[PlannedRule], is_witnessed: bool) -> Option<Self> {
        if !is_witnessed && rules.iter().all(|planned| matches!(planned.rule, Rule::Filter { .. })) {
            return None;
        }
        let separates = |(position, column): &(usize, &SourceColumn)| {
            let is_in_keys = rules.iter().all(|planned| match &planned.rule {
                Rule::KeepOne { key, .. } => key.contains(&column.name),
                Rule::Upsert { .. } => false,
                Rule::Filter { .. } | Rule::DropExactDuplicates => true,
            });
            is_in_keys && (!is_witnessed || *position == 0)
        };
        let keys = columns.iter().filter(|column| column.partition).enumerate();
        Some(Self(keys.filter(separates).map(|(position, _)| position).collect()))
    }

    /// Each partition by itself, but whole.
    pub fn whole_partitions(columns: &[SourceColumn]) -> Self {
        Self((0..columns.iter().filter(|column| column.partition).count()).collect())
    }

    /// Partitions with the same class are copied together.
    pub fn class(&self, partition: &[Option<String>]) -> Partition {
        self.0.iter().map(|position| partition.get(*position).cloned().flatten()).collect()
    }

    /// The number of leading values in which all partitions of a class agree.
    pub fn leading_values(&self) -> usize {
        self.0.iter().zip(0..).take_while(|(position, expected)| **position == *expected).count()
    }

    /// Whether any change costs the whole table.
    pub fn is_whole_table(&self) -> bool {
        self.0.is_empty()
    }
}
