//! `schema.cast`: a column gets another type.

use skein_expr::{Expression, Kind};
use skein_model::note::RuleNote;
use skein_model::text::sql::quote_text;
use skein_model::types::DataType;

use super::projection::{NotLowered, Projection};
use super::{ColumnRule, IfMissing, RuleKind, target_type};
use crate::error::PolicyCode;
use crate::yaml::decode::Decoder;
use crate::yaml::keys::keys;
use crate::yaml::tree::Node;

pub(super) const KIND: RuleKind = RuleKind {
    title: "Columns with a new type",
    action: "Change a type",
    done: "cast",
    column_key: Some("column"),
    key_of_add: Some("type"),
    transforms: true,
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
        optional {
            /// For a date or a timestamp: the pattern of values that are not in ISO form, such as `dd.MM.yyyy`.
            "format" as "Format of dates" => format: String,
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

impl CastColumn {
    /// SQL that gives the ISO form of a string with this pattern. Any other string stays, so that a cast refuses it.
    #[must_use]
    pub fn in_iso_form(text: &str, format: &str, to: &DataType) -> String {
        let parse = if *to == DataType::Date { "to_date" } else { "to_timestamp" };
        format!("coalesce(cast({parse}({text}, {}) as string), {text})", quote_text(format))
    }
}

impl ColumnRule for CastColumn {
    fn column(&self) -> &str {
        &self.column
    }

    fn if_missing(&self) -> IfMissing {
        self.if_missing
    }

    fn lower(&self, columns: &mut Projection<'_>) -> Result<(), NotLowered> {
        if let Some(format) = &self.format {
            let text = format!("cast({} as string)", columns.column(&self.column)?.sql());
            let parsed = Expression::of_plan(&Self::in_iso_form(&text, format, &self.data_type), Kind::Row)
                .map_err(|errors| NotLowered::unfit(errors.to_string(), "correct the format"))?;
            let (sql, _) = columns.typed(&parsed)?;
            let column = columns.column(&self.column)?;
            column.compute(sql, DataType::String)?;
            column.notes.push(RuleNote::Parsed { column: column.path.clone(), format: format.clone() });
        }
        columns.column(&self.column)?.cast = Some(self.data_type.clone());
        Ok(())
    }

    fn contradiction(&self) -> Option<String> {
        // Letters between quotes are no fields.
        let has_time = self.format.as_ref()?.split('\'').step_by(2).any(|part| part.contains(['H', 'h', 'm', 's']));
        match self.data_type {
            DataType::Date if has_time => Some("the format has a time of day, which a date would lose".to_owned()),
            DataType::Date | DataType::Timestamp | DataType::TimestampTz => None,
            _ => Some("`format` is only for dates and timestamps".to_owned()),
        }
    }
}
