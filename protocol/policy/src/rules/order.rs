//! `schema.order`: columns that come first in the target.

use super::projection::{NotLowered, Projection};
use super::{ColumnRule, IfMissing, RuleKind, named_column};

pub(super) const KIND: RuleKind = RuleKind {
    title: "Columns that come first",
    action: "Move a column to the front",
    done: "ordered",
    column_key: None,
    key_of_add: None,
    transforms: true,
};

named_column! {
    /// A column that comes before those that the list does not name.
    OrderColumn
}

impl ColumnRule for OrderColumn {
    fn column(&self) -> &str {
        &self.column
    }

    fn if_missing(&self) -> IfMissing {
        self.if_missing
    }

    fn lower(&self, columns: &mut Projection<'_>) -> Result<(), NotLowered> {
        let rank = columns.columns.iter().filter(|column| column.rank.is_some()).count();
        columns.column(&self.column)?.rank = Some(rank);
        Ok(())
    }
}
