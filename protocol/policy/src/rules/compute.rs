//! `schema.compute`: a column's values come from an SQL expression over the source's columns.

use skein_expr::{Expression, Kind};
use skein_model::note::RuleNote;
use skein_model::types::DataType;

use super::projection::{ColumnValue, NotLowered, Projected, Projection};
use super::{ColumnRule, IfMissing, RuleKind, prose, target_type};
use crate::yaml::keys::keys;

pub(super) const KIND: RuleKind = RuleKind {
    title: "Computed columns",
    action: "Compute a column",
    done: "computed",
    column_key: Some("name"),
    key_of_add: Some("default"),
    transforms: true,
};

keys! {
    /// A column that is computed. It replaces the source's column of its name, or is new.
    ComputeColumn {
        required {
            /// Its name: a new one, or that of the source's column which it replaces.
            "name" as "Name" => name: String,
            /// An SQL expression over the source's columns, such as `lower(trim(email))`.
            "sql" as "Expression" => sql: Expression = |node, decoder| {
                decoder.expression(node, Kind::Row).unwrap_or_else(Expression::blank)
            },
        }
        optional {
            /// Its type; by default the expression's. A value that does not fit breaks the rule.
            "type" as "Type" => data_type: DataType = target_type,
            /// Its comment in the target.
            "doc" as "What it is" => doc: String = prose,
        }
        defaults {
            /// What to do when a table lacks a column that the expression reads.
            "ifMissing" as "If a column is missing" => if_missing: IfMissing,
        }
    }
}

impl ColumnRule for ComputeColumn {
    fn column(&self) -> &str {
        &self.name
    }

    fn if_missing(&self) -> IfMissing {
        self.if_missing
    }

    fn lower(&self, columns: &mut Projection<'_>) -> Result<(), NotLowered> {
        let (sql, found) = columns.typed(&self.sql)?;
        let untyped = || NotLowered::unfit("its value is always null, so it has no type", "give the rule a `type`");
        let data_type = found.or_else(|| self.data_type.clone()).ok_or_else(untyped)?;
        if columns.column(&self.name).is_err() {
            columns.columns.push(Projected::new(&self.name, data_type.clone(), ColumnValue::Constant(None)));
        }
        let column = columns.column(&self.name)?;
        if column.cast.is_some() {
            return Err(NotLowered::unfit("the column is cast too", "give the computed column its `type` instead"));
        }
        column.notes.push(RuleNote::Computed { column: column.name.clone(), sql: sql.clone() });
        column.compute(sql, data_type)?;
        column.cast.clone_from(&self.data_type);
        column.doc = self.doc.clone().or(column.doc.take());
        Ok(())
    }

    fn expression(&self) -> Option<&Expression> {
        Some(&self.sql)
    }
}
