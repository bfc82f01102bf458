//! Which source partitions must be copied together.

mod spelling;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use skein_model::plan::{PlannedRule, Rule};
use skein_model::round::Partition;
use skein_model::source::SourceColumn;

use spelling::Spelling;

/// The partition columns by which partitions are independent of each other under a plan's rules.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Coupling(Vec<SeparatingColumn>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct SeparatingColumn {
    /// Its position among the partition columns.
    position: usize,
    spelling: Spelling,
}

impl SeparatingColumn {
    fn text<'a>(&self, partition: &'a [Option<String>]) -> Option<&'a str> {
        partition.get(self.position)?.as_deref()
    }
}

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
        let separating = keys
            .filter(separates)
            .map(|(position, column)| SeparatingColumn { position, spelling: Spelling::of(&column.data_type) });
        Some(Self(separating.collect()))
    }

    /// Each partition by itself, but whole.
    pub fn whole_partitions(columns: &[SourceColumn]) -> Self {
        let keys = columns.iter().filter(|column| column.partition).count();
        Self((0..keys).map(|position| SeparatingColumn { position, spelling: Spelling::Exact }).collect())
    }

    /// Partitions with equal values together, as a SQL condition selects them.
    pub fn equal_values(columns: &[SourceColumn]) -> Self {
        let keys = columns.iter().filter(|column| column.partition).enumerate();
        Self(
            keys.map(|(position, key)| SeparatingColumn { position, spelling: Spelling::of(&key.data_type) }).collect(),
        )
    }

    /// Partitions with the same class are copied together. Values decide, so the integers `month=1` and `month=01` have one class.
    pub fn class(&self, partition: &[Option<String>]) -> Partition {
        self.0.iter().map(|column| Some(column.spelling.key(column.text(partition)?))).collect()
    }

    /// Whether two of `partitions` have one class, and spell it differently.
    pub fn has_two_spellings<'a>(&self, partitions: impl IntoIterator<Item = &'a Partition>) -> bool {
        if self.0.iter().all(|column| column.spelling == Spelling::Exact) {
            return false;
        }
        let mut first_of_class = BTreeMap::new();
        partitions.into_iter().any(|partition| {
            let first = *first_of_class.entry(self.class(partition)).or_insert(partition);
            self.0.iter().any(|column| column.text(first) != column.text(partition))
        })
    }

    /// The number of leading values in which all partitions of a class agree, unless it [has two spellings](Self::has_two_spellings).
    pub fn leading_values(&self) -> usize {
        self.0.iter().zip(0..).take_while(|(column, expected)| column.position == *expected).count()
    }

    /// Whether any change costs the whole table.
    pub fn is_whole_table(&self) -> bool {
        self.0.is_empty()
    }
}
