//! `schema.drop`: the target does not have a column, or a field of a struct.

use skein_model::note::RuleNote;

use super::projection::{NotLowered, Projection};
use super::{ColumnRule, IfMissing, RuleKind, named_column};

pub(super) const KIND: RuleKind = RuleKind {
    title: "Dropped columns",
    action: "Drop a column",
    done: "dropped",
    column_key: None,
    key_of_add: None,
    transforms: true,
};

named_column! {
    /// A column that the target does not have; `column.field` for a field of a struct.
    DropColumn
}

impl ColumnRule for DropColumn {
    fn column(&self) -> &str {
        &self.column
    }

    fn if_missing(&self) -> IfMissing {
        self.if_missing
    }

    fn lower(&self, columns: &mut Projection<'_>) -> Result<(), NotLowered> {
        let column = columns.field(&self.column)?;
        column.is_dropped = true;
        column.notes.push(RuleNote::Dropped { column: column.path.clone() });
        Ok(())
    }
}
