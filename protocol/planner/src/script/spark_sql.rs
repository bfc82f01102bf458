//! The syntax of Spark SQL: statements, comments, names and types.

use skein_model::ids::TableName;
use skein_model::plan::OrderBy;
use skein_model::text::sql::{quote_identifier as name, quote_text};
use skein_model::types::DataType;

/// A script that is being written.
#[derive(Default)]
pub(super) struct Script {
    text: String,
    /// Whether it sets the session's time zone to UTC.
    pub(super) is_in_utc: bool,
    pub(super) statements: Vec<String>,
    pub(super) differences: Vec<String>,
}

impl Script {
    pub(super) fn statement(&mut self, sql: &str) {
        self.text += &format!("{sql};\n");
        self.statements.push(sql.to_owned());
    }

    /// Declares a temporary view of a query.
    pub(super) fn view(&mut self, name: &str, query: &str) {
        self.statement(&format!("CREATE OR REPLACE TEMPORARY VIEW {name} AS\n{query}"));
    }

    /// Users' text cannot end the comment, nor extend it: in Spark a backslash at its end would swallow the next line.
    pub(super) fn comment(&mut self, text: &str) {
        let text = text.replace(['\n', '\r'], " ");
        let stop = if text.trim_end().ends_with('\\') { "." } else { "" };
        self.text += &format!("-- {text}{stop}\n");
    }

    pub(super) fn section(&mut self, text: &str) {
        self.text.push('\n');
        self.comment(text);
    }

    /// Says where Spark's rows can differ from Skein's.
    pub(super) fn difference(&mut self, text: &str) {
        self.comment(&format!("Spark differs: {text}."));
        self.differences.push(text.to_owned());
    }

    pub(super) fn finish(self) -> String {
        self.text
    }
}

pub(super) fn table_name(catalog: &str, table: &TableName) -> String {
    format!("{}.{}.{}", name(catalog), name(&table.database), name(&table.table))
}

/// The type in Spark. `timestamp` is the name for a timestamp without a zone, which differs between Hive's tables and Iceberg's.
pub(super) fn type_name(data_type: &DataType, timestamp: &str) -> String {
    let inner = |data_type| type_name(data_type, timestamp);
    match data_type {
        DataType::Timestamp => timestamp.to_owned(),
        DataType::TimestampTz => "timestamp".to_owned(),
        DataType::Char { .. } | DataType::Varchar { .. } => "string".to_owned(),
        DataType::Array(item) => format!("array<{}>", inner(item)),
        DataType::Map(key, value) => format!("map<{},{}>", inner(key), inner(value)),
        DataType::Struct(fields) => {
            let fields = fields.iter().map(|field| format!("{}:{}", name(&field.name), inner(&field.data_type)));
            format!("struct<{}>", fields.collect::<Vec<_>>().join(","))
        }
        other => other.to_string(),
    }
}

pub(super) fn order_term(order: &OrderBy) -> String {
    ordered_by(&name(&order.column), order)
}

/// An expression with the direction of a term.
pub(super) fn ordered_by(value: &str, order: &OrderBy) -> String {
    let direction = if order.descending { "DESC" } else { "ASC" };
    let nulls = if order.nulls_first { "FIRST" } else { "LAST" };
    format!("{value} {direction} NULLS {nulls}")
}

/// One item a line, indented.
pub(super) fn lines(items: impl IntoIterator<Item = String>) -> String {
    items.into_iter().map(|item| format!("  {item}")).collect::<Vec<_>>().join(",\n")
}

pub(super) fn properties<'a>(pairs: impl IntoIterator<Item = (&'a str, String)>) -> String {
    let pairs = pairs.into_iter().map(|(key, value)| format!("{} = {}", quote_text(key), quote_text(&value)));
    format!("(\n{}\n)", lines(pairs))
}
