//! The table description file: what a metastore says of its tables, as JSON.
//!
//! In: the file's bytes. Out: [`Description`]. Not here: what the words mean for files (`inspect`, `format`).
//!
//! `{"database": "music", "tables": {"plays": {"type", "columns", "partition_columns", "partitions", "serde",
//! "input_format", "storage", "properties", "location", "buckets", "sql"}}}`. Columns are a list of `{"name", "type"}`, or an
//! object of types by name. Other keys are ignored: such files are exports of other tools.

pub(crate) mod declared_format;
pub(crate) mod known;
pub(crate) mod metastore;
pub(crate) mod own_format;
pub(crate) mod projection;
pub(crate) mod properties;
pub(crate) mod spark_source;
pub(crate) mod table_reading;
pub(crate) mod views;

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Map, Value};
use skein_engine_formats::kind::Format;
use skein_engine_formats::text::plain::PlainSettings;
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};
use skein_model::source::{Documentation, LineReader};
use skein_model::transactional::AcidState;

use metastore::PlacedPartition;
use own_format::OwnFormat;
use properties::Properties;

/// Largest description file, bytes: 10,000 tables of 1,000 columns are a tenth of this.
pub(super) const MAX_DESCRIPTION_BYTES: u64 = 512 << 20;

/// All tables of a description by their lower-case names.
#[derive(Debug, Default)]
pub(crate) struct Description {
    /// The tables.
    pub(super) tables: BTreeMap<TableName, TableDescription>,
}

/// A column's name and the text of its type.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub(crate) struct DescribedColumn {
    /// Name as written.
    pub(super) name: String,
    /// Type as written.
    pub(super) type_text: String,
}

impl DescribedColumn {
    pub(super) fn has_union(&self) -> bool {
        self.type_text.to_ascii_lowercase().replace(' ', "").contains("uniontype<")
    }
}

/// Columns, and whether their order means anything.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct DescribedColumns {
    /// In the order of the file.
    pub(super) columns: Vec<DescribedColumn>,
    /// False for an object whose keys are sorted: a tool may have sorted them, so the order says nothing.
    pub(super) ordered: bool,
}

/// One described table.
#[derive(Debug, Clone, Default)]
pub(crate) struct TableDescription {
    /// Kind as written: `MANAGED`, `EXTERNAL_TABLE`, `VIEW`, …
    pub(super) kind: String,
    /// Columns in the files.
    pub(super) columns: DescribedColumns,
    /// Columns in the folder names.
    pub(super) partition_columns: DescribedColumns,
    /// The partitions that exist, as the metastore writes them; absent when the description does not tell.
    pub(super) partitions: Option<Vec<String>>,
    /// The partitions with their places, where a metastore tells them.
    pub(super) placed: Option<Vec<PlacedPartition>>,
    /// What is committed, where a metastore tells it of a transactional table that can be read.
    pub(super) acid: Option<AcidState>,
    /// The SerDe's class.
    pub(super) serde: Option<String>,
    /// The input format's class.
    pub(super) input_format: Option<String>,
    /// Properties of the SerDe and of the table.
    pub(super) properties: Properties,
    /// Hash of its classes and of all properties of its SerDe, where a metastore tells them.
    pub(super) serde_hash: u64,
    /// Location as written.
    pub(super) location: Option<String>,
    /// Number of buckets; 0 for none.
    pub(super) buckets: u64,
    /// A view's query.
    pub(super) view_text: Option<String>,
    /// What people wrote about it.
    pub(super) documentation: Documentation,
    /// Its constraints and grants, in words.
    pub(super) attachments: Vec<String>,
    /// Whether the rows of a skewed table are stored in a folder for each frequent value.
    pub(super) is_skewed: bool,
    /// When the metastore created it, seconds since 1970.
    pub(super) created_at: Option<i32>,
    /// Partitions that the metastore has and was not asked about.
    pub(super) skipped: Vec<skein_model::round::Partition>,
    /// Further such partitions, which are outside the window.
    pub(super) outside_window: Vec<skein_model::round::Partition>,
    /// The reader of one of Spark's own CSV and JSON tables, or why it is not supported.
    pub(super) spark_reader: Option<Result<LineReader, String>>,
    /// Present for CSV or JSON lines that are read without Hive's rules.
    pub(super) plain: Option<PlainSettings>,
    /// Whether a description file says nothing about the contents of its files, so that their format and columns are inferred.
    pub(super) leaves_files_open: bool,
}

impl TableDescription {
    /// Whether its readers go by a Delta log.
    pub(crate) fn is_delta(&self) -> bool {
        matches!(known::keepers::ManagedFormat::of_table(self), Some((known::keepers::ManagedFormat::Delta, _)))
            && !self.is_view()
            && !known::classes::is_of_lists(self.input_format.as_deref())
    }

    /// Whether dropping it deletes its files.
    pub(crate) fn owns_files(&self) -> bool {
        let purges =
            self.properties.get("external.table.purge").is_some_and(|value| value.eq_ignore_ascii_case("true"));
        purges || self.kind.to_ascii_uppercase().contains("MANAGED")
    }

    /// The same columns in a partition's own format. Statistics are the whole table's, so there are none.
    pub(super) fn with_format(&self, own: &OwnFormat) -> Self {
        let mut properties = metastore::without_statistics(&self.properties);
        properties.extend(own.properties.clone());
        let (serde, input_format) = (own.serde.clone(), own.input_format.clone());
        let columns = own
            .columns
            .clone()
            .map_or_else(|| self.columns.clone(), |columns| DescribedColumns { columns, ordered: true });
        Self { columns, serde, input_format, properties, ..Self::default() }
    }

    /// Whether a column has a `uniontype`.
    pub(super) fn has_unions(&self) -> bool {
        self.columns.columns.iter().any(DescribedColumn::has_union)
    }

    /// Whether the table is of a kind that has no files of its own.
    pub(super) fn is_view(&self) -> bool {
        let kind = self.kind.to_ascii_uppercase();
        kind.contains("VIEW") || kind.contains("INDEX")
    }
}

#[derive(Deserialize)]
struct RawDescription {
    #[serde(default)]
    database: Option<String>,
    tables: Map<String, Value>,
}

#[derive(Deserialize)]
struct RawTable {
    #[serde(default)]
    database: Option<String>,
    #[serde(default, rename = "type")]
    kind: Option<String>,
    #[serde(default)]
    columns: Value,
    #[serde(default)]
    partition_columns: Value,
    #[serde(default)]
    partitions: Option<Vec<String>>,
    #[serde(default)]
    serde: Option<String>,
    #[serde(default)]
    input_format: Option<String>,
    #[serde(default)]
    storage: Value,
    #[serde(default)]
    properties: Value,
    #[serde(default)]
    location: Option<String>,
    #[serde(default)]
    buckets: Value,
    #[serde(default)]
    sql: Option<String>,
    #[serde(default)]
    comment: Value,
    #[serde(default)]
    owner: Value,
    #[serde(default)]
    csv: Option<PlainSettings>,
    #[serde(default)]
    jsonl: Option<PlainSettings>,
}

/// Reads a description file's text.
pub(super) fn parse(bytes: &[u8]) -> Result<Description, Problem> {
    let unusable = |error: &dyn std::fmt::Display| invalid("The table description", &error.to_string());
    let text = skein_model::text::decode(bytes).map_err(|error| unusable(&error))?;
    let raw: RawDescription = serde_json::from_str(&text).map_err(|error| unusable(&error))?;
    let mut description = Description::default();
    for (name, value) in raw.tables {
        let what = format!("Table {name:?} of the description");
        let table: RawTable = serde_json::from_value(value).map_err(|error| invalid(&what, &error.to_string()))?;
        let (database, short) = match name.split_once('.') {
            Some((database, table)) => (Some(database.to_owned()), table),
            None => (table.database.clone().or_else(|| raw.database.clone()), name.as_str()),
        };
        let database = database.unwrap_or_else(|| "default".to_owned());
        let key = TableName::new(database.to_lowercase(), short.to_lowercase());
        let table = table_of(table).map_err(|why| invalid(&what, &why))?;
        if description.tables.insert(key.clone(), table).is_some() {
            return Err(invalid("The table description", &format!("it has {key} twice")));
        }
    }
    Ok(description)
}

/// A problem with the description file.
pub(super) fn invalid(what: &str, why: &str) -> Problem {
    Problem::new(
        Code::DescriptionInvalid,
        format!("{what} is not usable"),
        why,
        "Correct the file; `skein docs table-description` shows its format",
    )
}

fn table_of(raw: RawTable) -> Result<TableDescription, String> {
    let (of_table, of_serde) = (properties::parse(&raw.properties)?, properties::parse(&raw.storage)?);
    let comment = |column: &Value| {
        let text = column["comment"].as_str().filter(|text| !text.is_empty())?;
        Some((column["name"].as_str()?.to_owned(), text.to_owned()))
    };
    let all = [&raw.columns, &raw.partition_columns].into_iter().filter_map(Value::as_array).flatten();
    let known = known::own_properties::documentation(&of_table);
    let documentation = Documentation {
        owner: raw.owner.as_str().filter(|text| !text.is_empty()).map(str::to_owned),
        comment: known.comment.or_else(|| raw.comment.as_str().filter(|text| !text.is_empty()).map(str::to_owned)),
        columns: all.filter_map(comment).collect(),
        ..known
    };
    let mut table = TableDescription {
        plain: plain_settings(&raw)?,
        kind: raw.kind.unwrap_or_default(),
        columns: columns(&raw.columns)?,
        partition_columns: columns(&raw.partition_columns)?,
        partitions: raw.partitions,
        serde: raw.serde.filter(|text| !text.is_empty()),
        input_format: raw.input_format.filter(|text| !text.is_empty()),
        properties: properties::merged(&of_table, &of_serde),
        location: raw.location.filter(|text| !text.is_empty()),
        buckets: buckets(&raw.buckets)?,
        view_text: raw.sql.filter(|text| !text.is_empty()),
        documentation,
        ..TableDescription::default()
    };
    spark_source::apply(&mut table, &of_serde);
    let has_settings =
        table.properties.keys().any(|name| known::properties::is_read(name) || name.starts_with("avro."));
    table.leaves_files_open = table.columns.columns.is_empty()
        && table.plain.is_none()
        && !has_settings
        && matches!(declared_format::described(&table), None | Some(Format::SelfDescribing(_)));
    Ok(table)
}

fn plain_settings(raw: &RawTable) -> Result<Option<PlainSettings>, String> {
    let has_classes = raw.serde.is_some() || raw.input_format.is_some();
    let settings = match (&raw.csv, &raw.jsonl) {
        (None, None) => return Ok(None),
        (Some(settings), None) | (None, Some(settings)) if !has_classes => settings,
        _ => return Err("it may have only one of csv, jsonl, and Hive's serde and input_format".to_owned()),
    };
    if settings.header == Some(false) && !columns(&raw.columns)?.ordered {
        return Err("without a header, columns must be a list in the order of the fields".to_owned());
    }
    Ok(Some(PlainSettings { is_json: Some(raw.jsonl.is_some()), ..settings.clone() }))
}

fn buckets(value: &Value) -> Result<u64, String> {
    match value {
        Value::Null => Ok(0),
        // Metastores write -1 for none.
        Value::Number(number) => Ok(number.as_u64().unwrap_or(0)),
        Value::String(text) => text
            .trim()
            .parse::<i64>()
            .map(|n| u64::try_from(n).unwrap_or(0))
            .map_err(|_| format!("buckets {text:?} is not a number")),
        _ => Err("buckets is neither a number nor a text".to_owned()),
    }
}

fn columns(value: &Value) -> Result<DescribedColumns, String> {
    let text = |value: Option<&Value>, what: &str| match value {
        Some(Value::String(text)) => Ok(text.clone()),
        _ => Err(format!("{what} is missing or not a string")),
    };
    match value {
        Value::Null => Ok(DescribedColumns { columns: Vec::new(), ordered: true }),
        Value::Array(list) => {
            let column = |value: &Value| {
                let name = text(value.get("name"), "a column's name")?;
                let type_text = text(value.get("type"), &format!("the type of column {name:?}"))?;
                Ok(DescribedColumn { name, type_text })
            };
            Ok(DescribedColumns { columns: list.iter().map(column).collect::<Result<_, String>>()?, ordered: true })
        }
        Value::Object(map) => {
            let column = |(name, value): (&String, &Value)| {
                Ok(DescribedColumn {
                    name: name.clone(),
                    type_text: text(Some(value), &format!("the type of column {name:?}"))?,
                })
            };
            let columns = map.iter().map(column).collect::<Result<Vec<_>, String>>()?;
            let sorted = columns.len() > 1 && columns.is_sorted_by(|a, b| a.name < b.name);
            Ok(DescribedColumns { columns, ordered: !sorted })
        }
        _ => Err("columns are a list of {\"name\", \"type\"} or an object".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(text: &str) -> TableDescription {
        let description = parse(format!(r#"{{"database": "M", "tables": {{"T": {text}}}}}"#).as_bytes()).unwrap();
        description.tables[&TableName::new("m", "t")].clone()
    }

    fn names(columns: &DescribedColumns) -> Vec<&str> {
        columns.columns.iter().map(|column| column.name.as_str()).collect()
    }

    #[test]
    fn an_object_of_columns_has_an_order_only_if_it_is_not_sorted() {
        let sorted = table(r#"{"columns": {"a": "int", "b": "string"}}"#).columns;
        assert_eq!((names(&sorted), sorted.ordered), (vec!["a", "b"], false));
        let unsorted = table(r#"{"columns": {"b": "int", "a": "string"}}"#).columns;
        assert_eq!((names(&unsorted), unsorted.ordered), (vec!["b", "a"], true));
        let list =
            table(r#"{"columns": [{"name": "a", "type": "int"}, {"name": "b", "type": "int", "comment": "x"}]}"#)
                .columns;
        assert_eq!((names(&list), list.ordered), (vec!["a", "b"], true));
        assert!(table(r#"{"columns": {"a": "int"}}"#).columns.ordered);
    }

    #[test]
    fn names_are_lower_case_and_may_carry_their_database() {
        let text = br#"{"database": "M", "tables": {"A": {}, "Other.B": {}, "c": {"database": "X"}}}"#;
        let names: Vec<String> = parse(text).unwrap().tables.keys().map(ToString::to_string).collect();
        assert_eq!(names, ["m.a", "other.b", "x.c"]);
    }

    #[test]
    fn buckets_are_numbers_texts_or_null() {
        for (text, buckets) in [("null", 0), ("\"4\"", 4), ("4", 4), ("-1", 0), ("\"-1\"", 0)] {
            assert_eq!(table(&format!(r#"{{"buckets": {text}}}"#)).buckets, buckets);
        }
    }

    #[test]
    fn a_damaged_description_is_refused_with_the_place() {
        for text in [
            "{",
            "[]",
            r#"{"tables": {"t": {"columns": "x"}}}"#,
            r#"{"tables": {"t": {"columns": {"a": 1}}}}"#,
            r#"{"tables": {"t": {}, "T": {}}}"#,
        ] {
            assert_eq!(parse(text.as_bytes()).unwrap_err().code, Code::DescriptionInvalid, "{text}");
        }
    }

    #[test]
    fn views_have_no_files() {
        assert!(table(r#"{"type": "VIRTUAL_VIEW"}"#).is_view());
        assert!(!table(r#"{"type": "EXTERNAL"}"#).is_view());
    }
}
