//! `schema.describe`: a column gets another documentation.

use super::projection::{NotLowered, Projection};
use super::{ColumnRule, IfMissing, RuleKind, prose};
use crate::yaml::keys::keys;

pub(super) const KIND: RuleKind = RuleKind {
    title: "Described columns",
    action: "Describe a column",
    done: "described",
    column_key: Some("column"),
    key_of_add: Some("doc"),
    transforms: false,
};

keys! {
    /// A column that gets another documentation.
    DescribeColumn {
        required {
            /// Its name in the source.
            "column" as "Column" => column: String,
            /// Its comment in the target. An empty string removes the comment.
            "doc" as "What it is" => doc: String = prose,
        }
        defaults {
            /// What to do when a table has no such column.
            "ifMissing" as "If the column is missing" => if_missing: IfMissing,
        }
    }
}

impl ColumnRule for DescribeColumn {
    fn column(&self) -> &str {
        &self.column
    }

    fn if_missing(&self) -> IfMissing {
        self.if_missing
    }

    fn lower(&self, columns: &mut Projection<'_>) -> Result<(), NotLowered> {
        columns.column(&self.column)?.doc = Some(self.doc.clone()).filter(|doc| !doc.is_empty());
        Ok(())
    }
}
