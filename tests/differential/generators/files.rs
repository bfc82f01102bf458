//! Tables of Parquet, ORC and Avro files: random rows, written by Hive's own writers, pyarrow and Avro, with columns that the table has
//! in another order, under another name, of another type, or not at all.

use serde_json::{Value as Json, json};
use skein_model::random::Random;
use skein_model::types::DataType;

use super::avro;
use super::text::{any_type, fields_of, odd_value};
use super::value::{FIRST_DAY, NEW_CALENDAR_DAY, Value};
use crate::table::{AVRO, Classes, LAZY, ORC, PARQUET, Partition, Table};

/// Rows of a file.
const ROWS: usize = 200;

const FEW_ROWS: usize = 10;

/// Who writes a file.
#[derive(Debug, Clone)]
pub(crate) enum Writer {
    /// Hive's own writer of the format, of the version at this place of `hive::VERSIONS`.
    Hive(usize),
    /// pyarrow, with the options of its writer.
    Arrow { format: &'static str, options: Json },
    /// Avro's own writer.
    Avro { codec: &'static str },
}

/// A column as the file has it.
#[derive(Debug, Clone)]
pub(crate) struct Written {
    pub(crate) name: String,
    pub(crate) data_type: DataType,
    /// Its type for the writer: an expression of pyarrow's, or a schema of Avro's.
    pub(crate) form: Json,
}

/// A table and its only file.
#[derive(Debug, Clone)]
pub(crate) struct Made {
    pub(crate) table: Table,
    pub(crate) writer: Writer,
    pub(crate) columns: Vec<Written>,
    pub(crate) rows: Vec<Vec<Value>>,
}

/// A table of Parquet.
pub(crate) fn parquet(random: &mut Random) -> Made {
    let codec = *random.pick(&[&"none", &"snappy", &"gzip"]);
    let options = json!({
        "compression": codec,
        "version": random.pick(&["1.0", "2.4", "2.6"]),
        "data_page_version": random.pick(&["1.0", "2.0"]),
        "use_dictionary": random.one_in(2),
        "use_deprecated_int96_timestamps": !random.one_in(3),
        "store_decimal_as_integer": random.one_in(2),
        "use_compliant_nested_type": random.one_in(2),
    });
    made(random, PARQUET, "parquet", options)
}

/// A table of ORC.
pub(crate) fn orc(random: &mut Random) -> Made {
    let options = json!({ "compression": random.pick(&["uncompressed", "snappy", "zlib"]) });
    made(random, ORC, "orc", options)
}

fn made(random: &mut Random, classes: Classes, format: &'static str, options: Json) -> Made {
    let (mut table, columns) = evolved(random, classes, |random, data_type| {
        let form = arrow_type(random, data_type);
        // Neither pyarrow's writer of ORC nor Hive knows all of them.
        let plain = form.replace("dictionary(int32(), string())", "string()").replace(", 'UTC'", "");
        json!(if classes == ORC { plain } else { form })
    });
    // Altered without CASCADE: the partition has the file's names and types.
    let in_place = |(written, (name, _)): (&Written, &(String, String))| {
        written.name.ends_with(name.as_str()) && written.name != "gone"
    };
    if columns.len() == table.columns.len() && columns.iter().zip(&table.columns).all(in_place) && random.one_in(3) {
        let own = columns.iter().map(|column| (column.name.clone(), column.data_type.to_string())).collect();
        in_partition(&mut table, Table { columns: own, ..Table::new(classes, &[]) });
    }
    let writer = if random.one_in(2) { Writer::Hive(random.place(3)) } else { Writer::Arrow { format, options } };
    let rows = rows(random, &columns, &writer);
    Made { table, writer, columns, rows }
}

/// A table of one column whose type was changed from any type to any other, with or without `CASCADE`.
pub(crate) fn altered(random: &mut Random) -> Made {
    let classes = *random.pick(&[&LAZY, &ORC, &PARQUET]);
    let (before, now) = (any_type(random, 0), any_type(random, 0));
    let before =
        if classes == ORC && now == "binary" && before.contains("char") { "string".to_owned() } else { before };
    let around = *random.pick(&[&"T", &"T", &"T", &"T", &"array<T>", &"struct<x:T>"]);
    let (stored, mut table) = (around.replace('T', &before), Table::new(classes, &[&around.replace('T', &now)]));
    if classes == LAZY || random.one_in(2) {
        in_partition(&mut table, Table::new(classes, &[&stored]));
    }
    let columns = vec![Written {
        name: "a".to_owned(),
        data_type: stored.parse().expect("it is one of Hive's types"),
        form: Json::Null,
    }];
    let writer = Writer::Hive(random.place(3));
    // Few rows, so that some tables have no value that Hive wraps around.
    let mut rows: Vec<Vec<Value>> = rows(random, &columns, &writer).into_iter().take(FEW_ROWS).collect();
    for row in rows.iter_mut().filter(|_| stored == "string") {
        row[0] = Value::Text(String::from_utf8_lossy(&odd_value(random, &now)).into_owned());
    }
    Made { table, writer, columns, rows }
}

/// Makes the table's folder that of its only partition, which is described as `own`.
fn in_partition(table: &mut Table, own: Table) {
    table.partition_columns.push(("p".to_owned(), "int".to_owned()));
    table.partitions.push(Partition { values: vec!["1".to_owned()], folder: String::new(), own });
}

/// A table of Avro.
pub(crate) fn avro(random: &mut Random) -> Made {
    let (mut table, columns) = evolved(random, AVRO, avro::schema);
    if random.one_in(3) {
        let literal = avro::record("reader", &table.columns, random).to_string();
        let properties = if random.one_in(2) { &mut table.storage } else { &mut table.properties };
        properties.insert("avro.schema.literal".to_owned(), literal);
    }
    let codec = *random.pick(&[&"null", &"deflate", &"snappy"]);
    let writer = if random.one_in(3) { Writer::Hive(random.place(3)) } else { Writer::Avro { codec } };
    let rows = rows(random, &columns, &writer);
    Made { table, writer, columns, rows }
}

pub(super) fn rows(random: &mut Random, columns: &[Written], writer: &Writer) -> Vec<Vec<Value>> {
    let first = match writer {
        Writer::Hive(_) => FIRST_DAY,
        // It writes fractions of a second before 1970 as no version of Hive reads them: few files have such.
        Writer::Arrow { format: "orc", .. } if !random.one_in(8) => 0,
        Writer::Arrow { format: "orc", .. } => FIRST_DAY,
        // Hive's versions do not agree on older days in files of other programs, and only ORC is read by the rules of one.
        Writer::Arrow { .. } | Writer::Avro { .. } => NEW_CALENDAR_DAY,
    };
    let value =
        |random: &mut Random, data_type: &DataType| Value::random(random, data_type).with_days_from(first, data_type);
    let row = |random: &mut Random| columns.iter().map(|column| value(random, &column.data_type)).collect();
    (0..ROWS).map(|_| row(random)).collect()
}

/// A table, and the columns of a file that was written when the table was another.
fn evolved(
    random: &mut Random,
    classes: Classes,
    form: impl Fn(&mut Random, &DataType) -> Json,
) -> (Table, Vec<Written>) {
    let depth = if classes == AVRO { 1 } else { 2 };
    let types: Vec<String> = (0..random.place(4) + 2).map(|_| any_type(random, depth)).collect();
    // Hive refuses other keys of Avro's maps when the table is made.
    let types: Vec<String> =
        types.iter().map(|text| if classes == AVRO { text_keys(text) } else { text.clone() }).collect();
    let table = Table::new(classes, &types.iter().map(String::as_str).collect::<Vec<_>>());
    let changed = random.one_in(2);
    let mut columns = Vec::new();
    for (name, text) in &table.columns {
        let before = if changed && random.one_in(4) { earlier(random, text) } else { text.clone() };
        let data_type: DataType = before.parse().expect("it is one of Hive's types");
        let name = if changed && random.one_in(8) { format!("old_{name}") } else { name.clone() };
        if !(changed && random.one_in(8)) {
            columns.push(Written { name, form: form(random, &data_type), data_type });
        }
    }
    if changed && random.one_in(4) || columns.is_empty() {
        columns.push(Written { name: "gone".to_owned(), data_type: DataType::Int, form: form(random, &DataType::Int) });
    }
    if changed && random.one_in(4) {
        let last = columns.len() - 1;
        columns.swap(0, last);
    }
    (table, columns)
}

/// A type of one level, with texts as keys if it is a map.
fn text_keys(text: &str) -> String {
    match text.strip_prefix("map<").and_then(|entry| Some(fields_of(entry.strip_suffix('>')?))) {
        Some(parts) => format!("map<string,{}>", parts[1..].join(",")),
        None => text.to_owned(),
    }
}

/// A type that a column may have had before it became `now`.
fn earlier(random: &mut Random, now: &str) -> String {
    let before: &[&str] = match now.split(['(', '<']).next().unwrap_or(now) {
        "smallint" => &["tinyint", "int"],
        "int" => &["tinyint", "smallint", "bigint"],
        "bigint" => &["int", "smallint"],
        "double" => &["float", "int", "string"],
        "float" => &["int", "double"],
        "decimal" => &["decimal(5,2)", "decimal(10,0)", "decimal(12,4)", "int", "string"],
        "string" => {
            &["int", "varchar(4)", "char(5)", "date", "double", "boolean", "binary", "timestamp", "decimal(5,2)"]
        }
        "varchar" | "char" => &["string", "varchar(9)", "char(2)"],
        "timestamp" => &["date", "string", "bigint"],
        "date" => &["timestamp", "string", "int"],
        "boolean" => &["int", "string"],
        _ => return now.to_owned(),
    };
    random.pick(before).to_owned()
}

/// The type for pyarrow.
fn arrow_type(random: &mut Random, data_type: &DataType) -> String {
    match data_type {
        DataType::Time | DataType::Uuid => unreachable!("Hive has no such type"),
        DataType::Boolean => "bool_()".to_owned(),
        DataType::TinyInt => "int8()".to_owned(),
        DataType::SmallInt => "int16()".to_owned(),
        DataType::Int => "int32()".to_owned(),
        DataType::BigInt => "int64()".to_owned(),
        DataType::Float => "float32()".to_owned(),
        DataType::Double => "float64()".to_owned(),
        DataType::Decimal { precision, scale } => format!("decimal128({precision}, {scale})"),
        DataType::String | DataType::Char { .. } | DataType::Varchar { .. } => {
            random.pick(&["string()", "string()", "large_string()", "dictionary(int32(), string())"]).to_owned()
        }
        DataType::Binary => "binary()".to_owned(),
        DataType::Date => "date32()".to_owned(),
        DataType::Timestamp | DataType::TimestampTz => {
            random.pick(&["timestamp('us')", "timestamp('us')", "timestamp('ms')", "timestamp('us', 'UTC')"]).to_owned()
        }
        DataType::Array(element) => format!("list_({})", arrow_type(random, element)),
        DataType::Map(key, value) => format!("map_({}, {})", arrow_type(random, key), arrow_type(random, value)),
        DataType::Struct(fields) => {
            let fields: Vec<String> = fields
                .iter()
                .map(|field| format!("field('{}', {})", field.name, arrow_type(random, &field.data_type)))
                .collect();
            format!("struct([{}])", fields.join(", "))
        }
    }
}
