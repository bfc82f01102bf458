//! Tables of Spark's own CSV and JSON readers. Hive cannot read them, so the metastore has placeholders for their columns and classes,
//! and Spark keeps the real schema, options and location in properties.

use serde_json::Value;
use skein_model::source::{LineReader, SparkCsvOptions, SparkTimePatterns};

use super::known::classes::short;
use super::known::keepers::ManagedFormat;
use super::properties::Properties;
use super::{DescribedColumn, DescribedColumns, TableDescription};

const SCHEMA: &str = "spark.sql.sources.schema";
/// Options that only writers and schema inference look at, in lower case.
const HARMLESS: [&str; 12] = [
    "path",
    "serialization.format",
    "compression",
    "codec",
    "inferschema",
    "samplingratio",
    "quoteall",
    "escapequotes",
    "ignorenullfields",
    "maxcolumns",
    "maxcharspercolumn",
    "enforceschema",
];
/// Options that are supported with this value, their default.
const DEFAULTS: [(&str, &str); 7] = [
    ("multiline", "false"),
    ("mode", "permissive"),
    ("encoding", "utf-8"),
    ("charset", "utf-8"),
    ("ignoreleadingwhitespace", "false"),
    ("ignoretrailingwhitespace", "false"),
    ("recursivefilelookup", "false"),
];

/// Whether the table is one of Spark's own CSV or JSON readers.
pub(crate) fn is_text_source(properties: &Properties) -> bool {
    provider(properties).is_some()
}

/// Whether the table is of another of Spark's readers whose rows are all in the table's folders.
pub(crate) fn is_file_source(properties: &Properties) -> bool {
    let Some(name) = properties.get("spark.sql.sources.provider").map(|name| name.to_ascii_lowercase()) else {
        return false;
    };
    ["parquet", "orc", "avro", "text", "xml"].contains(&short(&name).trim_end_matches("fileformat"))
}

/// Whether Spark reads and writes the table without Hive's classes.
pub(crate) fn has_reader(table: &TableDescription) -> bool {
    table.properties.get("spark.sql.sources.provider").is_some_and(|name| !name.eq_ignore_ascii_case("hive"))
}

/// A description with the columns in Spark's properties, if Spark reads the table by those. The metastore's may be placeholders.
pub(crate) fn own_schema(table: &TableDescription) -> Result<Option<TableDescription>, String> {
    let properties = &table.properties;
    let has_schema = properties.keys().any(|name| name.starts_with(SCHEMA));
    let is_sparks = is_text_source(properties) || has_schema && has_reader(table);
    if !is_sparks {
        return Ok(None);
    }
    let mut own = TableDescription { properties: properties.clone(), ..TableDescription::default() };
    columns(&mut own)?;
    Ok(Some(own))
}

fn provider(properties: &Properties) -> Option<&'static str> {
    let name = properties.get("spark.sql.sources.provider")?.to_ascii_lowercase();
    ["csv", "json"].into_iter().find(|known| {
        name == *known || name.ends_with(&format!(".{known}")) || name.ends_with(&format!(".{known}fileformat"))
    })
}

/// Puts Spark's schema and location in the place of the metastore's. `options` are the SerDe's properties.
pub(crate) fn apply(table: &mut TableDescription, options: &Properties) {
    let path = options.iter().find(|(name, _)| name.eq_ignore_ascii_case("path")).map(|(_, path)| path.clone());
    if table.is_delta() {
        // Its log has its columns and partitions.
        table.location = path.or(table.location.take());
        table.placed = None;
        return;
    }
    if let Some(provider) = provider(&table.properties) {
        table.spark_reader = Some(columns(table).and_then(|()| reader(provider, options)));
    } else if !is_file_source(&table.properties)
        || !matches!(ManagedFormat::of_table(table), Some((ManagedFormat::Other(_), _)))
    {
        return;
    }
    table.location = path.or(table.location.take());
    // Otherwise Spark finds the partitions by their folders.
    if table.properties.get("spark.sql.partitionProvider").is_none_or(|provider| provider != "catalog") {
        table.placed = None;
    }
}

fn columns(table: &mut TableDescription) -> Result<(), String> {
    let numbered = |name: &str| -> Vec<&str> {
        (0..)
            .map_while(|number| table.properties.get(&format!("{SCHEMA}.{name}.{number}")))
            .map(String::as_str)
            .collect()
    };
    let text = table.properties.get(SCHEMA).cloned().unwrap_or_else(|| numbered("part").concat());
    let unreadable = || format!("{SCHEMA} is missing or not a schema");
    let schema: Value = serde_json::from_str(&text).map_err(|_| unreadable())?;
    let (keys, mut data, mut partitions) = (numbered("partCol"), Vec::new(), Vec::new());
    for field in schema["fields"].as_array().ok_or_else(unreadable)? {
        let name = field["name"].as_str().ok_or_else(unreadable)?.to_owned();
        if let Some(comment) = field["metadata"]["comment"].as_str() {
            table.documentation.columns.insert(name.clone(), comment.to_owned());
        }
        let column = DescribedColumn { type_text: type_text(&field["type"]).ok_or_else(unreadable)?, name };
        if keys.contains(&column.name.as_str()) { partitions.push(column) } else { data.push(column) }
    }
    partitions.sort_by_key(|column| keys.iter().position(|key| *key == column.name));
    table.columns = DescribedColumns { columns: data, ordered: true };
    table.partition_columns = DescribedColumns { columns: partitions, ordered: true };
    Ok(())
}

/// Hive's text of a type in Spark's JSON.
fn type_text(of: &Value) -> Option<String> {
    Some(match of.as_str().or_else(|| of["type"].as_str())? {
        "byte" => "tinyint".to_owned(),
        "short" => "smallint".to_owned(),
        "integer" => "int".to_owned(),
        "long" => "bigint".to_owned(),
        "array" => format!("array<{}>", type_text(&of["elementType"])?),
        "map" => format!("map<{},{}>", type_text(&of["keyType"])?, type_text(&of["valueType"])?),
        "struct" => {
            let field = |field: &Value| Some(format!("{}:{}", field["name"].as_str()?, type_text(&field["type"])?));
            format!("struct<{}>", of["fields"].as_array()?.iter().map(field).collect::<Option<Vec<_>>>()?.join(","))
        }
        other => other.to_owned(),
    })
}

/// The reader with its options; an error names an option that is not supported.
fn reader(provider: &str, options: &Properties) -> Result<LineReader, String> {
    let mut options: Properties =
        options.iter().map(|(name, value)| (name.to_ascii_lowercase(), value.clone())).collect();
    let mut pattern = |name: &str| options.remove(name).map(|text| text.parse()).transpose();
    let times = SparkTimePatterns { date: pattern("dateformat")?, timestamp: pattern("timestampformat")? };
    let reader = if provider == "json" {
        LineReader::SparkJson(times)
    } else {
        let mut character =
            |name: &str, usual| options.remove(name).map_or(usual, |text| text.chars().next().filter(|c| *c != '\0'));
        let (quote, escape, comment) =
            (character("quote", Some('"')), character("escape", Some('\\')), character("comment", None));
        let separator = [options.remove("sep"), options.remove("delimiter")].into_iter().flatten().next();
        let separator = separator.map_or(",".to_owned(), |text| text.replace("\\t", "\t").replace("\\u0001", "\u{1}"));
        if separator.is_empty() || separator.contains('\\') {
            return Err(format!("the option sep={separator:?} is not supported"));
        }
        let header = options.remove("header").is_some_and(|value| value.eq_ignore_ascii_case("true"));
        let null_text = options.remove("nullvalue").unwrap_or_default();
        LineReader::SparkCsv(SparkCsvOptions { separator, quote, escape, comment, header, null_text, times })
    };
    let is_fine =
        |name: &str, value: &str| HARMLESS.contains(&name) || DEFAULTS.contains(&(name, &value.to_ascii_lowercase()));
    match options.iter().find(|(name, value)| !is_fine(name, value)) {
        Some((name, value)) => Err(format!("the option {name}={value:?} is not supported")),
        None => Ok(reader),
    }
}
