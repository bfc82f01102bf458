//! Lets `schema.drop` get past columns whose type Skein cannot read.
//!
//! Where files name their columns, such a column is left out of the source's columns. Where they may be read by position, a
//! string column keeps its place (see [`with_unread_hidden`](skein_engine_formats::schema::file_schema::with_unread_hidden)).

use skein_engine_formats::schema::file_schema::FileSchema;
use skein_model::omission::{Omission, OmissionKind};
use skein_model::problem::{Code, Problem};
use skein_model::source::SourceColumn;
use skein_model::types::DataType;

use crate::description::TableDescription;
use crate::findings::{Findings, is_within};

/// A plan stores each type as text.
pub(crate) const FIELD_NAMES: &str = "Skein needs structs whose fields have names";

/// Whether the text of a struct with such a field cannot be parsed.
pub(crate) fn breaks_type_text(field: &str) -> bool {
    field.is_empty()
}

/// Whether a plan gives this very type back. Otherwise a field that is found by name would be read as null.
pub(super) fn survives_plan(data_type: &DataType) -> bool {
    data_type.is_primitive() || data_type.to_string().parse::<DataType>().is_ok_and(|parsed| parsed == *data_type)
}

/// A table's schema, without the parts that Skein has no type for.
pub(crate) struct TypedColumns {
    pub(crate) columns: Vec<SourceColumn>,
    /// The names of the partition columns.
    pub(crate) key_names: Vec<String>,
    pub(crate) unsupported: Vec<UnsupportedField>,
}

/// A column, or a field of a struct, that refuses its table unless the policy drops it.
#[derive(Debug, Clone)]
pub(crate) struct UnsupportedField {
    /// The name by which `schema.drop` finds it.
    pub(crate) path: String,
    /// The top-level column that has it.
    pub(crate) column: String,
    pub(crate) problem: Problem,
}

impl UnsupportedField {
    /// A top-level column. For a nested field, the caller sets `column`.
    pub(crate) fn new(path: &str, what: impl Into<String>, why: impl Into<String>) -> Self {
        let next = format!("Give it another type, or leave {path:?} out of a source with schema.drop in the policy");
        Self {
            path: path.to_owned(),
            column: path.to_owned(),
            problem: Problem::new(Code::TypeUnsupported, what, why, next),
        }
    }

    /// Enters it as an omission if it is `dropped`, and as a problem otherwise. Returns whether it is dropped.
    pub(crate) fn report(&self, dropped: &[String], findings: &mut Findings) -> bool {
        // The name of a column may contain a dot too.
        let is_rule = |name: &&String| is_within(&self.path, name) && is_within(name, &self.column);
        let rule = dropped.iter().find(is_rule);
        match rule {
            // The planner finds the rule by the policy's spelling.
            Some(name) => findings.omit(Omission::of_column(OmissionKind::UnreadColumn, name)),
            None => findings.add(self.problem.clone()),
        }
        rule.is_some()
    }
}

/// Puts the unread columns of a `file` that is read by position back among the others.
pub(crate) fn keep_places(columns: &mut Vec<(String, DataType)>, file: &FileSchema, findings: &Findings) {
    for (position, field) in file.fields.iter().enumerate().filter(|(_, field)| findings.is_unread(field.name())) {
        // A refused table may lack earlier columns.
        columns.insert(position.min(columns.len()), (field.name().clone(), DataType::String));
    }
}

/// Reports the unions of a table whose format has no reader for them. Returns whether all are `dropped`.
pub(crate) fn drop_unions(
    table: &TableDescription,
    columns: &mut [(String, DataType)],
    dropped: &[String],
    findings: &mut Findings,
) -> bool {
    let mut are_dropped = true;
    for column in table.columns.columns.iter().filter(|column| column.has_union()) {
        let what = format!("Column {:?} has a uniontype", column.name);
        let why = "it is read only from ORC, Avro and delimited text";
        are_dropped &= UnsupportedField::new(&column.name, what, why).report(dropped, findings);
        if let Some((_, data_type)) = columns.iter_mut().find(|(name, _)| *name == column.name) {
            *data_type = DataType::String;
        }
    }
    are_dropped
}
