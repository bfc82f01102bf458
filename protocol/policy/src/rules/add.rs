//! `schema.add`: a new column with one value in every row.

use skein_expr::{Expression, Kind};
use skein_model::note::{RuleNote, Warning};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::types::DataType;

use super::projection::{ColumnValue, NotLowered, Projected, Projection};
use super::{ColumnRule, DefaultValue, IfExists, IfMissing, RuleKind, prose, target_type};
use crate::yaml::keys::keys;

pub(super) const KIND: RuleKind = RuleKind {
    title: "New columns",
    action: "Add a column",
    done: "added",
    column_key: Some("name"),
    key_of_add: None,
    transforms: true,
};

keys! {
    /// A column that the target has and the source has not.
    AddColumn {
        required {
            /// Its name in the target.
            "name" as "Name" => name: String,
            /// Its type: one that Iceberg has (no tinyint, smallint, char, varchar).
            "type" as "Type" => data_type: DataType = target_type,
        }
        optional {
            /// Its comment in the target.
            "doc" as "What it is" => doc: String = prose,
        }
        defaults {
            /// Its value in every row, such as `0`, `1.50`, `true`, `""`, `2024-01-31` or `2024-01-31T12:00:00`; by
            /// default null. A `timestamptz` ends with `Z`. The value must fit without rounding, and is never evaluated
            /// as an expression. Binary and nested columns can only be null.
            "default" as "Value in all rows" => default: DefaultValue = |node, decoder| match decoder.is_sibling_broken("type") {
                true => DefaultValue::default(),
                false => DefaultValue::read(node, &data_type, decoder),
            },
            /// What to do when a table has such a column.
            "ifExists" as "If the column already exists" => if_exists: IfExists,
        }
    }
}

impl ColumnRule for AddColumn {
    fn column(&self) -> &str {
        &self.name
    }

    fn if_missing(&self) -> IfMissing {
        IfMissing::Refuse
    }

    fn lower(&self, columns: &mut Projection<'_>) -> Result<(), NotLowered> {
        if let Some(existing) = columns.column(&self.name).ok().filter(|column| column.source.is_some()) {
            let note = RuleNote::AddSkipped { column: existing.path.clone() };
            if self.if_exists == IfExists::Skip {
                columns.notes.push(note);
                return Ok(());
            }
            return Err(NotLowered::Refused(added_column_exists(&self.name)));
        }
        let value = self.default.text().map(str::to_owned);
        let mut column = Projected::new(&self.name, self.data_type.clone(), ColumnValue::Constant(value.clone()));
        column.notes.push(RuleNote::Added { column: self.name.clone(), data_type: self.data_type.clone(), value });
        column.doc.clone_from(&self.doc);
        columns.columns.push(column);
        Ok(())
    }

    fn warning(&self) -> Option<Warning> {
        let text = self.default.text()?.trim();
        let (name, rest) = text.split_once('(')?;
        let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let is_call = is_name && rest.ends_with(')')
            || Expression::parse(text, Kind::Row).is_ok_and(|sql| !sql.functions().is_empty());
        is_call.then(|| Warning::DefaultLikeCall { column: self.name.clone(), default: text.to_owned() })
    }
}

/// A rule adds a column that the source has.
fn added_column_exists(column: &str) -> Problem {
    let next = "rename one of the two, or let the rule skip such tables (ifExists: skip)";
    Problem::new(Code::ColumnExists, format!("added column {column}"), "the source has a column of that name", next)
        .with_kind(ProblemKind::AddedColumnExists { column: column.to_owned() })
}
