//! The part of a script that shows Spark the source's rows: by the table's name where a catalog has it, else from its files.

use skein_expr::window::window_sql;
use skein_model::plan::PlanSource;
use skein_model::source::{
    DescribedBy, HIVE_NULL_PARTITION, LineReader, LinesFormat, OpenCsvFormat, PlainFormat, RecordFormat, SourceColumn,
    SourceFormat, SparkCsvOptions, SparkTimePatterns, TextFormat, TimestampFormats,
};
use skein_model::text::sql::{quote_identifier as name, quote_text};
use skein_model::types::DataType;

use super::Condition;
use super::spark_sql::{Script, lines, properties, table_name, type_name};

/// Declares `view`. Returns the external table that the script has to drop at its end, if it made one.
pub(super) fn declare(
    script: &mut Script,
    source: &PlanSource,
    view: &str,
    condition: Condition<'_>,
) -> Option<String> {
    let mut external = None;
    let from = match &source.described_by {
        DescribedBy::Iceberg { snapshot, .. } => {
            script.section(&format!("The source, in an Iceberg catalog that Spark calls {}.", source.connection));
            let version = snapshot.as_ref().map(|id| format!(" VERSION AS OF {}", quote_text(id)));
            table_name(&source.connection.0, &source.dataset) + &version.unwrap_or_default()
        }
        DescribedBy::Delta { version, .. } => {
            script.section("The source, a Delta table. Spark needs Delta Lake's extension and catalog.");
            format!("delta.{} VERSION AS OF {version}", name(&location(source)))
        }
        DescribedBy::Metastore { .. } | DescribedBy::TransactionalMetastore { .. } => {
            script.section("The source, in the Hive Metastore that Spark is connected to.");
            note_differences(script, source);
            table_name("spark_catalog", &source.dataset)
        }
        DescribedBy::Description | DescribedBy::Footers => {
            script.section("The source's files. Values of partition columns come from the names of folders.");
            note_differences(script, source);
            if source.files.has_unnamed_folders() {
                script.difference("it does not read partition folders that are not named key=value");
            }
            if source.files.has_files_outside(&source.location) {
                script.difference("it does not read the files that are stored outside the table's folder");
            }
            if !source.other_formats.is_empty() {
                script.difference("it reads all partitions in the table's format, although some have their own");
            }
            match hive_storage(&source.format) {
                Some(storage) => external.insert(external_table(script, source, &storage)).clone(),
                None => files_view(script, source, &view.replace("source", "files")),
            }
        }
    };
    let is_hive = !source.described_by.is_table_format();
    let values = lines(source.columns.iter().map(|column| value(column, is_hive)));
    // The condition of a range names partitions within the window.
    let only = condition(source).or_else(|| window_sql(source));
    let only = only.map(|condition| format!("\nWHERE {condition}")).unwrap_or_default();
    script.view(view, &format!("SELECT\n{values}\nFROM {from}{only}"));
    external
}

/// The column as Hive shows it.
pub(super) fn value(column: &SourceColumn, is_hive: bool) -> String {
    let plain = name(&column.name);
    let mut value = plain.clone();
    if is_hive && column.partition && type_name(&column.data_type, "timestamp") == "string" {
        value = format!("nullif({value}, {})", quote_text(HIVE_NULL_PARTITION));
    }
    // Spark fails to insert a column that it remembers as char or varchar into one of strings. A function makes it forget.
    match &column.data_type {
        DataType::Char { length } => value = format!("rpad({value}, {length}, ' ')"),
        DataType::Varchar { length } => value = format!("left({value}, {length})"),
        nested if nested.contains(&|part| matches!(part, DataType::Char { .. } | DataType::Varchar { .. })) => {
            value = format!("if({value} IS NULL, NULL, {value})");
        }
        _ => {}
    }
    if value == plain { plain } else { format!("{value} AS {plain}") }
}

fn note_differences(script: &mut Script, source: &PlanSource) {
    if source.described_by.acid().is_some() {
        script.difference("it reads a transactional table only through a connector, such as Hive Warehouse Connector");
    }
    let (skipped_lines, zone, by_position) = match source.format.base() {
        SourceFormat::Lines(format) => {
            (format.skip_header_lines + format.skip_footer_lines, format.writer_time_zone.as_ref(), false)
        }
        SourceFormat::Text(format) => (format.skip_header_lines + format.skip_footer_lines, None, false),
        SourceFormat::OpenCsv(format) => (format.skip_header_lines + format.skip_footer_lines, None, false),
        SourceFormat::JsonLines(format) => (format.skip_header_lines + format.skip_footer_lines, None, false),
        SourceFormat::Plain(format) => (format.skip_lines, None, false),
        SourceFormat::Parquet(format) => (0, format.writer_time_zone.as_ref(), format.by_position),
        SourceFormat::Orc(format) => (0, format.writer_time_zone.as_ref(), format.positional_levels > 0),
        SourceFormat::Avro(format) => (0, format.writer_time_zone.as_ref(), false),
        SourceFormat::SequenceFile(RecordFormat::Binary(format))
        | SourceFormat::RcFile(RecordFormat::Binary(format)) => (0, format.writer_time_zone.as_ref(), false),
        SourceFormat::SequenceFile(_)
        | SourceFormat::RcFile(_)
        | SourceFormat::Iceberg(_)
        | SourceFormat::Delta(_)
        | SourceFormat::Opaque(_)
        | SourceFormat::Extended(_) => (0, None, false),
    };
    match source.format.base() {
        SourceFormat::Text(TextFormat { delimiter: Some(_), .. }) => {
            script.difference("it needs MultiDelimitSerDe, which Hive 2 has in hive-contrib under another package")
        }
        SourceFormat::Text(TextFormat { unions: true, .. }) => {
            script.difference("it does not read a uniontype from text")
        }
        SourceFormat::Lines(LinesFormat { reader: LineReader::OpenX(_), .. }) => {
            script.difference("it needs the jar of OpenX's JsonSerDe, and the table's mapping.* properties")
        }
        _ => {}
    }
    if skipped_lines > 0 {
        script.difference("it reads the header and footer lines that Hive and Skein skip as rows");
    }
    if let Some(zone) = zone.filter(|zone| script.is_in_utc && !zone.is_utc() && !source.format.keeps_instants()) {
        script.difference(&format!("it shows stored instants in UTC; Skein shows them in their writer's zone, {zone}"));
    }
    if source.columns.iter().any(|column| column.data_type.has_time_or_uuid()) {
        script.difference("it has no types time and uuid, and fails unless such columns are taken out");
    }
    if by_position {
        script.difference("it finds columns by name; Hive and Skein find this table's by position");
    }
}

fn declarations<'a>(columns: impl Iterator<Item = &'a SourceColumn>) -> String {
    let declaration =
        |column: &SourceColumn| format!("{} {}", name(&column.name), type_name(&column.data_type, "timestamp"));
    format!("(\n{}\n)", lines(columns.map(declaration)))
}

/// The location under the scheme that Hadoop has a file system for.
fn location(source: &PlanSource) -> String {
    match source.location.strip_prefix("s3://") {
        Some(rest) => format!("s3a://{rest}"),
        None if source.location.starts_with('/') => format!("file:{}", source.location),
        None => source.location.clone(),
    }
}

fn files_view(script: &mut Script, source: &PlanSource, view: &str) -> String {
    let columns = declarations(source.columns.iter());
    let (format, options) = match source.format.base() {
        SourceFormat::Lines(LinesFormat { reader: LineReader::SparkCsv(options), .. }) => ("csv", csv_options(options)),
        SourceFormat::Lines(LinesFormat { reader: LineReader::SparkJson(times), .. }) => ("json", time_options(times)),
        SourceFormat::Plain(format) => plain_reader(script, format),
        other => (other.name(), Vec::new()),
    };
    let options = options.iter().fold(format!("path {}", quote_text(&location(source))), |all, (key, value)| {
        format!("{all}, {key} {}", quote_text(value))
    });
    script.statement(&format!("CREATE OR REPLACE TEMPORARY VIEW {view} {columns} USING {format} OPTIONS ({options})"));
    view.to_owned()
}

/// Spark's reader and its options. It fails where it would otherwise read nulls or shift columns.
fn plain_reader(script: &mut Script, format: &PlainFormat) -> (&'static str, Vec<(&'static str, String)>) {
    let mut options = vec![("mode", "FAILFAST".to_owned())];
    if format.encoding != "UTF-8" {
        options.push(("encoding", format.encoding.clone()));
    }
    let Some(dialect) = &format.csv else {
        if format.encoding != "UTF-8" {
            options.push(("lineSep", "\n".to_owned()));
        }
        if !format.json_text.is_empty() {
            script.difference("it reads strings among other JSON values without their quotes");
        }
        return ("json", options);
    };
    if dialect.ends_with_separator {
        script.difference("it takes the separator at the end of a line for another column");
    }
    script.difference("it needs the same columns in the same order in every file, and may read \"\" as null");
    if dialect.decimal_comma {
        script.difference("it does not read numbers with a decimal comma");
    }
    options.extend([
        ("sep", char::from(dialect.separator).to_string()),
        ("header", dialect.header.to_string()),
        ("nullValue", dialect.null_text.clone()),
        ("escape", "\"".to_owned()),
        ("multiLine", "true".to_owned()),
        ("enforceSchema", "false".to_owned()),
    ]);
    ("csv", options)
}

fn time_options(times: &SparkTimePatterns) -> Vec<(&'static str, String)> {
    let all = [("dateFormat", &times.date), ("timestampFormat", &times.timestamp)];
    all.into_iter().filter_map(|(key, pattern)| Some((key, pattern.as_ref()?.to_string()))).collect()
}

fn csv_options(options: &SparkCsvOptions) -> Vec<(&'static str, String)> {
    let mut all = vec![
        ("sep", options.separator.clone()),
        ("header", options.header.to_string()),
        ("nullValue", options.null_text.clone()),
    ];
    all.extend(
        [("quote", options.quote), ("escape", options.escape)].map(|(key, mark)| (key, String::from_iter(mark))),
    );
    all.extend(options.comment.map(|mark| ("comment", mark.to_string())));
    all.extend(time_options(&options.times));
    all
}

/// Without `IF NOT EXISTS`, so that the script stops before it could read or drop another table of this name.
fn external_table(script: &mut Script, source: &PlanSource, storage: &str) -> String {
    let plain = source.dataset.to_string().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    let table = format!("spark_catalog.default.skein_files_{plain}");
    let columns = |partition: bool| source.columns.iter().filter(move |column| column.partition == partition);
    let is_partitioned = columns(true).next().is_some();
    let mut sql = format!("CREATE EXTERNAL TABLE {table} {}", declarations(columns(false)));
    if is_partitioned {
        sql += &format!(" PARTITIONED BY {}", declarations(columns(true)));
    }
    script.statement(&format!("{sql}\n{storage}\nLOCATION {}", quote_text(&location(source))));
    if is_partitioned {
        script.statement(&format!("MSCK REPAIR TABLE {table}"));
    }
    table
}

/// The storage clauses of a Hive table, for formats that Spark reads only through Hive's classes.
fn hive_storage(format: &SourceFormat) -> Option<String> {
    const SERDES: &str = "org.apache.hadoop.hive.serde2";
    let (container, rows) = match format {
        SourceFormat::Extended(format) => return hive_storage(&format.base),
        SourceFormat::Lines(format) => ("TEXTFILE", RecordFormat::Lines(format.clone())),
        SourceFormat::Plain(_)
        | SourceFormat::Parquet(_)
        | SourceFormat::Orc(_)
        | SourceFormat::Iceberg(_)
        | SourceFormat::Opaque(_)
        | SourceFormat::Delta(_) => return None,
        SourceFormat::Avro(format) => {
            let schema = format.schema.clone().map(|schema| properties([("avro.schema.literal", schema)]));
            return Some(
                schema.map_or("STORED AS AVRO".to_owned(), |all| format!("STORED AS AVRO TBLPROPERTIES {all}")),
            );
        }
        SourceFormat::Text(format) => ("TEXTFILE", RecordFormat::Text(format.clone())),
        SourceFormat::OpenCsv(format) => ("TEXTFILE", RecordFormat::OpenCsv(format.clone())),
        SourceFormat::JsonLines(format) => ("TEXTFILE", RecordFormat::Json(format.clone())),
        SourceFormat::SequenceFile(rows) => ("SEQUENCEFILE", rows.clone()),
        SourceFormat::RcFile(rows) => ("RCFILE", rows.clone()),
    };
    let (class, settings) = match (&rows, container) {
        (RecordFormat::Text(format), "RCFILE") => (format!("{SERDES}.columnar.ColumnarSerDe"), delimited(format)),
        (RecordFormat::Text(format @ TextFormat { delimiter: Some(_), .. }), _) => {
            (format!("{SERDES}.MultiDelimitSerDe"), delimited(format))
        }
        (RecordFormat::Lines(format), _) => line_serde(&format.reader)?,
        (RecordFormat::Text(format), _) => (format!("{SERDES}.lazy.LazySimpleSerDe"), delimited(format)),
        (RecordFormat::Binary(_), "RCFILE") => (format!("{SERDES}.columnar.LazyBinaryColumnarSerDe"), Vec::new()),
        (RecordFormat::Binary(_), _) => (format!("{SERDES}.lazybinary.LazyBinarySerDe"), Vec::new()),
        (RecordFormat::OpenCsv(format), _) => (format!("{SERDES}.OpenCSVSerde"), quoted(format)),
        (RecordFormat::Json(format), _) => (
            "org.apache.hive.hcatalog.data.JsonSerDe".to_owned(),
            format.timestamps.iter().map(timestamp_formats).collect(),
        ),
    };
    let settings =
        if settings.is_empty() { String::new() } else { format!(" WITH SERDEPROPERTIES {}", properties(settings)) };
    Some(format!("ROW FORMAT SERDE '{class}'{settings}\nSTORED AS {container}"))
}

/// The class and properties of a SerDe; none for Spark's own readers.
fn line_serde(reader: &LineReader) -> Option<(String, Vec<(&'static str, String)>)> {
    match reader {
        LineReader::Regex(options) => Some((
            "org.apache.hadoop.hive.serde2.RegexSerDe".to_owned(),
            vec![
                ("input.regex", options.pattern.clone()),
                ("input.regex.case.insensitive", options.case_insensitive.to_string()),
            ],
        )),
        LineReader::OpenX(options) => {
            let flags = [
                ("ignore.malformed.json", options.ignore_malformed),
                ("case.insensitive", options.case_insensitive),
                ("dots.in.keys", options.dots_in_keys),
            ];
            Some((
                "org.openx.data.jsonserde.JsonSerDe".to_owned(),
                flags.map(|(key, flag)| (key, flag.to_string())).into(),
            ))
        }
        LineReader::SparkCsv(_) | LineReader::SparkJson(_) => None,
    }
}

fn timestamp_formats(formats: &TimestampFormats) -> (&'static str, String) {
    let patterns = formats.patterns.iter().map(|pattern| pattern.to_string().replace(',', "\\,"));
    ("timestamp.formats", patterns.chain(formats.millis.then(|| "millis".to_owned())).collect::<Vec<_>>().join(","))
}

/// The properties of LazySimpleSerDe. It reads a delimiter that is a number as a signed byte.
fn delimited(format: &TextFormat) -> Vec<(&'static str, String)> {
    let code = |byte: &u8| byte.cast_signed().to_string();
    // Hive 2, whose classes Spark has, misspells the second.
    let keys = ["field.delim", "colelction.delim", "mapkey.delim"];
    let mut all: Vec<_> = keys.into_iter().zip(format.separators.iter().map(code)).collect();
    all.iter_mut().zip(&format.delimiter).for_each(|((_, first), delimiter)| first.clone_from(delimiter));
    all.extend(format.timestamps.iter().map(timestamp_formats));
    all.extend(format.escape.as_ref().map(|escape| ("escape.delim", code(escape))));
    all.push(("serialization.null.format", format.null_text.clone()));
    all.extend(format.last_column_takes_rest.then(|| ("serialization.last.column.takes.rest", "true".to_owned())));
    all.extend((!format.encoding.is_utf8()).then(|| ("serialization.encoding", format.encoding.name().to_owned())));
    all
}

fn quoted(format: &OpenCsvFormat) -> Vec<(&'static str, String)> {
    let all = [("separatorChar", format.separator), ("quoteChar", format.quote), ("escapeChar", format.escape)];
    all.map(|(key, byte)| (key, char::from(byte).to_string())).into()
}
