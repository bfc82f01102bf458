//! `schema.cast`: a column gets another type.

use super::projection::{NotLowered, Projection};
use super::{ColumnRule, IfMissing, RuleKind, target_type};
use crate::policy::error::PolicyCode;
use crate::policy::yaml::decode::Decoder;
use crate::policy::yaml::keys::keys;
use crate::policy::yaml::tree::Node;
use crate::types::DataType;
use crate::wire::Format;

pub(super) const KIND: RuleKind = RuleKind {
    title: "Columns with a new type",
    action: "Change a type",
    done: "cast",
    column_key: Some("column"),
    key_of_add: Some("type"),
    transforms: true,
    since: Format::OLDEST,
};

keys! {
    /// A column that gets another type.
    CastColumn {
        required {
            /// Its name in the source.
            "column" as "Column" => column: String,
            /// Its type in the target: a primitive one that Iceberg has.
            "type" as "New type" => data_type: DataType = primitive_type,
        }
        defaults {
            /// What to do when a table has no such column.
            "ifMissing" as "If the column is missing" => if_missing: IfMissing,
        }
    }
}

fn primitive_type(node: &Node, decoder: &mut Decoder<'_>) -> DataType {
    let data_type = target_type(node, decoder);
    if !data_type.is_primitive() {
        decoder.report(node.at, PolicyCode::PolicyBadType, "a column cannot be cast to an array, map or struct", None);
    }
    data_type
}

impl ColumnRule for CastColumn {
    fn column(&self) -> &str {
        &self.column
    }

    fn if_missing(&self) -> IfMissing {
        self.if_missing
    }

    fn lower(&self, columns: &mut Projection<'_>) -> Result<(), NotLowered> {
        columns.column(&self.column)?.cast = Some(self.data_type.clone());
        Ok(())
    }
}
