//! Tables as years of use leave them, from their description to their rows. The rows are those that Hive 3.1 and 4.0 show; altered
//! partitions need a metastore, and are in the differential suite.

use std::fs::{self, File};
use std::sync::Arc;

use arrow::array::{
    ArrayRef, BinaryArray, Float64Array, Int64Array, RecordBatch, StringArray, TimestampMillisecondArray,
};
use arrow::util::display::{ArrayFormatter, FormatOptions};
use parquet::arrow::ArrowWriter;
use parquet::file::properties::WriterProperties;
use serde_json::{Value, json};
use skein_model::evidence::ColumnReading;
use skein_model::ids::{Generation, MigrationId};
use skein_model::plan::{Plan, Planned};
use skein_model::problem::Code;

use super::Warehouse;
use crate::read::tests::disk;
use crate::read_input;

const TEXT: &str = "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe";
const OPENX: &str = "org.openx.data.jsonserde.JsonSerDe";

/// A warehouse with the table `t`, whose `columns` are written as `name type; name type`.
fn table(serde: &str, columns: &str, more: Value) -> Warehouse {
    let column = |text: &str| text.split_once(' ').map(|(name, kind)| json!({ "name": name, "type": kind }));
    let mut table = json!({ "serde": serde, "columns": columns.split("; ").filter_map(column).collect::<Vec<_>>() });
    table.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    let warehouse = Warehouse::new(Some(&format!("\"t\": {table}")));
    fs::create_dir_all(warehouse.path("t")).unwrap();
    warehouse
}

fn plan(warehouse: &Warehouse) -> Result<Plan, String> {
    let text = "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: { name: p, owner: o }\n\
                spec: { source: { connection: legacy, include: ['*.*'] }, target: { connection: lake } }";
    let (policy, inspection) = (skein_policy::parse(text).unwrap(), warehouse.inspect("t"));
    let id = MigrationId::derive(&policy.metadata.name, Generation(1), &inspection.dataset);
    match skein_planner::plan(&policy, id, Generation(1), &inspection.dataset, &inspection) {
        // As other nodes get it.
        Planned::Ready(plan) => Ok(serde_json::from_value(serde_json::to_value(plan).unwrap()).unwrap()),
        Planned::Refused(refusal) => Err(format!("{:?}", refusal.problems)),
    }
}

/// The rows with ` | ` between their values, and how all values were read. Batches have two rows.
fn read(warehouse: &Warehouse) -> (Vec<String>, ColumnReading) {
    let (plan, options) = (plan(warehouse).unwrap(), FormatOptions::new().with_null("null"));
    let (mut rows, mut reading) = (Vec::new(), ColumnReading::default());
    for input in plan.stages[0].batches.iter().flat_map(|batch| &batch.inputs) {
        let mut reader = read_input(&disk(), &plan, input, 2).unwrap();
        for batch in reader.by_ref().map(Result::unwrap) {
            let value =
                |column: &ArrayRef, row| ArrayFormatter::try_new(column, &options).unwrap().value(row).to_string();
            rows.extend(
                (0..batch.num_rows())
                    .map(|row| batch.columns().iter().map(|column| value(column, row)).collect::<Vec<_>>().join(" | ")),
            );
        }
        reader.unparsable().iter().for_each(|(_, column)| reading.merge(column));
    }
    (rows, reading)
}

fn rows_of_text(serde: &str, columns: &str, storage: Value, text: &[u8]) -> Vec<String> {
    let warehouse = table(serde, columns, json!({ "storage": storage }));
    fs::write(warehouse.path("t/f"), text).unwrap();
    read(&warehouse).0
}

fn parquet(warehouse: &Warehouse, name: &str, column: ArrayRef) {
    let batch = RecordBatch::try_from_iter([("a", column)]).unwrap();
    let plain = WriterProperties::builder().set_dictionary_enabled(false).build();
    let mut writer =
        ArrowWriter::try_new(File::create(warehouse.path(name)).unwrap(), batch.schema(), Some(plain)).unwrap();
    writer.write(&batch).unwrap();
    writer.close().unwrap();
}

#[test]
fn text_is_read_by_regular_expressions_long_separators_own_timestamps_and_other_encodings() {
    let regex = json!({ "input.regex": "(\\S+) \"GET ([^\"]*)\" (\\d+)" });
    let rows =
        rows_of_text("RegexSerDe", "host string; path string; status int", regex, b"a \"GET /y z\" 404\nbroken\n");
    assert_eq!(rows, ["a | /y z | 404", "null | null | null"]);
    let rows = rows_of_text(
        "MultiDelimitSerDe",
        "id int; a string; b string",
        json!({ "field.delim": "|~|" }),
        b"1|~|ann|~|a|b\n2|~|bo\n",
    );
    assert_eq!(rows, ["1 | ann | a|b", "2 | bo | null"]);
    let formats = json!({ "timestamp.formats": "dd/MM/YYYY HH:mm,millis" });
    let rows = rows_of_text(TEXT, "t timestamp", formats.clone(), b"01/03/2024 10:00\n2024-03-02 11:00:00\n86400000\n");
    assert_eq!(rows, ["2024-03-01T10:00:00", "2024-03-02T11:00:00", "1970-01-02T00:00:00"]);
    assert_eq!(
        rows_of_text("JsonSerDe", "t timestamp", formats, b"{\"t\":\"01/03/2024 10:00\"}"),
        ["2024-03-01T10:00:00"]
    );
    let japanese = json!({ "field.delim": "|", "serialization.encoding": "Shift_JIS" });
    assert_eq!(rows_of_text(TEXT, "a string; b int", japanese, b"\x83\x7c|1\n"), ["ポ | 1"]);
    let escaped = json!({ "escape.delim": "\\", "serialization.escape.crlf": "true" });
    assert_eq!(rows_of_text(TEXT, "a string", escaped, b"x\\ny\n"), ["x\ny"]);
    assert_eq!(
        rows_of_text(
            OPENX,
            "m map<string,int>",
            json!({ "ignore.malformed.json": "true" }),
            b"{\"M\":{\"Ab\":1}}\n{x\n"
        ),
        ["{ab: 1}", "null"]
    );
}

#[test]
fn settings_that_earlier_releases_would_ignore_make_a_plan_that_they_cannot_decode() {
    let warehouse = table(TEXT, "t timestamp", json!({ "storage": { "timestamp.formats": "millis" } }));
    assert_eq!(serde_json::to_value(plan(&warehouse).unwrap().source.format).unwrap()["kind"], "extended");
}

#[test]
fn bytes_that_are_not_utf8_become_replacement_characters_and_are_counted_in_each_format() {
    let strings = || -> ArrayRef {
        Arc::new(StringArray::from(vec![Some("é"), None, Some("plain"), Some("cafX noir"), Some("end")]))
    };
    let text = table(TEXT, "a string", json!({}));
    fs::write(text.path("t/f"), "é\n\\N\nplain\ncafX noir\nend\n").unwrap();
    let json = table("JsonSerDe", "a string", json!({}));
    fs::write(json.path("t/f"), "{\"a\":\"é\"}\n{}\n{\"a\":\"plain\"}\n{\"a\":\"cafX noir\"}\n{\"a\":\"end\"}")
        .unwrap();
    let columnar = table("ParquetHiveSerDe", "a string", json!({}));
    parquet(&columnar, "t/f", strings());
    let (orc, batch) =
        (table("OrcSerde", "a string", json!({})), RecordBatch::try_from_iter([("a", strings())]).unwrap());
    let mut writer =
        orc_rust::ArrowWriterBuilder::new(File::create(orc.path("t/f")).unwrap(), batch.schema()).try_build().unwrap();
    writer.write(&batch).unwrap();
    writer.close().unwrap();
    for warehouse in [text, json, columnar, orc] {
        let mut bytes = fs::read(warehouse.path("t/f")).unwrap();
        let at = bytes.windows(4).position(|word| word == b"cafX").unwrap();
        bytes[at + 3] = 0xe9;
        fs::write(warehouse.path("t/f"), bytes).unwrap();
        let (rows, reading) = read(&warehouse);
        assert_eq!((rows.join(","), reading.replaced), ("é,null,plain,caf\u{fffd} noir,end".to_owned(), 1));
    }
    let plain_bytes = table("ParquetHiveSerDe", "a string", json!({}));
    parquet(&plain_bytes, "t/f", Arc::new(BinaryArray::from(vec![&b"\xff"[..]])));
    assert_eq!(read(&plain_bytes).0, ["\u{fffd}"]);
}

#[test]
fn a_parquet_column_of_another_type_is_read_where_hive_reads_it_and_else_refused_while_planning() {
    let warehouse = table("ParquetHiveSerDe", "a date", json!({}));
    parquet(&warehouse, "t/a", Arc::new(Float64Array::from(vec![None, None])));
    assert_eq!(read(&warehouse).0, ["null", "null"]);
    parquet(&warehouse, "t/b", Arc::new(Float64Array::from(vec![None, Some(1.0)])));
    assert!(plan(&warehouse).unwrap_err().contains("double, which Hive does not read as date"));

    let warehouse = table("ParquetHiveSerDe", "a bigint", json!({}));
    parquet(&warehouse, "t/a", Arc::new(TimestampMillisecondArray::from(vec![1_700_000_000_123])));
    assert_eq!(read(&warehouse).0, ["1700000000123"]);

    let warehouse = table("ParquetHiveSerDe", "a int", json!({}));
    parquet(&warehouse, "t/a", Arc::new(Int64Array::from(vec![7, 5_000_000_000])));
    let (rows, reading) = read(&warehouse);
    assert_eq!((rows.join(","), reading.nulled), ("7,null".to_owned(), 1));
}

#[test]
fn a_parquet_file_whose_total_of_rows_is_zero_is_read_by_its_row_groups() {
    let warehouse = table("ParquetHiveSerDe", "a bigint", json!({}));
    parquet(&warehouse, "t/f", Arc::new(Int64Array::from(vec![1, 2, 3])));
    let mut bytes = fs::read(warehouse.path("t/f")).unwrap();
    // In Thrift: the number 3 in the next field, and then a list of one struct.
    let at = bytes.windows(4).position(|word| word == [0x16, 6, 0x19, 0x1c]).unwrap();
    bytes[at + 1] = 0;
    fs::write(warehouse.path("t/f"), bytes).unwrap();
    assert_eq!(read(&warehouse).0, ["1", "2", "3"]);
}

#[test]
fn orc_of_hive_0_11_and_with_stray_bytes_in_its_statistics_is_not_damaged() {
    for (file, columns, expected) in [
        ("plays", "id int; title string", &["1 | a", "2 | b"][..]),
        ("fees", "fee decimal(10,2)", &["1.25", "30.00"]),
        ("stray", "a string", &["caf\u{fffd}"]),
    ] {
        let warehouse = table("OrcSerde", columns, json!({}));
        fs::copy(format!("{}/../../tests/data/odd_orc/{file}.orc", env!("CARGO_MANIFEST_DIR")), warehouse.path("t/f"))
            .unwrap();
        assert_eq!(read(&warehouse).0, expected);
    }
}

#[test]
fn a_union_is_a_struct_with_one_field_for_each_member() {
    let rows = rows_of_text(TEXT, "u uniontype<int,string>", json!({}), b"0\x027\n1\x02x\n\\N\n");
    assert_eq!(rows, ["{member0: 7, member1: null}", "{member0: null, member1: x}", "null"]);
    let avro = table("AvroSerDe", "u uniontype<int,string>", json!({}));
    let schema = br#"{"type":"record","name":"r","fields":[{"name":"u","type":["null","int","string"]}]}"#;
    // The header with a schema of 64 to 8,191 bytes, and one block of three rows.
    let length = [(schema.len() * 2).to_le_bytes()[0] | 0x80, (schema.len() >> 6).to_le_bytes()[0]];
    let file =
        [&b"Obj\x01\x02\x16avro.schema"[..], &length, schema, &[0; 17], b"\x06\x0c\x02\x0e\x04\x02x\x00", &[0; 16]];
    fs::write(avro.path("t/f"), file.concat()).unwrap();
    assert_eq!(read(&avro).0, rows);
}

#[test]
fn folders_within_a_table_are_read_where_the_table_says_so() {
    let recursive = table(TEXT, "id int", json!({ "properties": { "mapred.input.dir.recursive": "true" } }));
    let plain = table(TEXT, "id int", json!({}));
    for warehouse in [&recursive, &plain] {
        warehouse.text("t/2024/01/a.log", "1\n");
        warehouse.text("t/b.log", "2\n");
    }
    assert_eq!(read(&recursive).0, ["1", "2"]);
    assert!(plan(&plain).unwrap_err().contains("set subfolders in source.read"));

    let skewed =
        table(TEXT, "id int; country string", json!({ "partition_columns": [{ "name": "d", "type": "int" }] }));
    skewed.text("t/d=1/country=us/0", "1\x01us\n");
    skewed.text("t/d=1/HIVE_DEFAULT_LIST_BUCKETING_DIR_NAME/0", "2\x01de\n");
    assert_eq!(read(&skewed).0, ["2 | de | 1", "1 | us | 1"]);
}

#[test]
fn projected_partitions_are_read_although_none_is_registered() {
    let projection =
        json!({ "projection.enabled": "true", "projection.d.type": "integer", "projection.d.range": "1,3" });
    let mut more =
        json!({ "partition_columns": [{ "name": "d", "type": "int" }], "partitions": [], "properties": projection });
    let warehouse = table(TEXT, "id int", more.clone());
    warehouse.text("t/d=2/f", "7\n");
    warehouse.text("t/d=4/f", "8\n");
    assert_eq!(read(&warehouse).0, ["7 | 2"]);

    let outside = tempfile::tempdir().unwrap();
    fs::create_dir(outside.path().join("2")).unwrap();
    more["properties"]["storage.location.template"] = format!("{}/${{d}}", outside.path().display()).into();
    assert!(plan(&table(TEXT, "id int", more)).unwrap_err().contains("partition projection puts a partition there"));
}

#[test]
fn a_table_of_sparks_own_csv_reader_has_the_schema_and_options_in_its_properties() {
    let schema =
        json!({ "type": "struct", "fields": [{ "name": "Id", "type": "long" }, { "name": "d", "type": "string" }] });
    let properties = json!({ "spark.sql.sources.provider": "csv", "spark.sql.sources.schema": schema.to_string(), "spark.sql.sources.schema.partCol.0": "d" });
    let with = |storage: Value| {
        table(
            TEXT,
            "col array<string>",
            json!({ "input_format": "SequenceFileInputFormat", "properties": properties, "storage": storage }),
        )
    };
    let warehouse = with(json!({ "header": "true" }));
    warehouse.text("t/d=x/part-0.csv", "Id\n\"5\"\n");
    assert_eq!(read(&warehouse).0, ["5 | x"]);
    assert!(plan(&with(json!({ "multiLine": "true" }))).unwrap_err().contains("multiline"));
}

#[test]
fn comments_and_a_teams_own_properties_reach_the_new_table_and_the_plan_names_what_does_not() {
    let properties = json!({ "comment": "Paid orders", "contains_pii": "true", "numRows": "1", "skip.header.line.count": "0", "write.upsert.enabled": "x" });
    let columns = json!([{ "name": "total", "type": "double", "comment": "In euros" }]);
    let plan = plan(&table(TEXT, "", json!({ "properties": properties, "columns": columns }))).unwrap();
    assert_eq!(json!(plan.target.properties), json!({ "comment": "Paid orders", "contains_pii": "true" }));
    assert_eq!(plan.target.columns[0].doc.as_deref(), Some("In euros"));
    assert!(
        plan.notes.sentences().iter().any(|note| note.contains("left behind") && note.contains("write.upsert.enabled")),
        "{:?}",
        plan.notes
    );
}

#[test]
fn no_refusal_quotes_a_value() {
    for (columns, line) in
        [("a int", "{\"a\":\"secret\"}"), ("a int", "\"secret\""), ("a map<int,int>", "{\"a\":{\"secret\":1}}")]
    {
        let warehouse = table("JsonSerDe", columns, json!({}));
        warehouse.text("t/f", line);
        let refusal = plan(&warehouse).unwrap_err();
        assert!(refusal.contains("ValueInvalid") && !refusal.contains("secret"), "{refusal}");
    }
}

/// An uncompressed ORC file without rows, from the Protobuf messages of its types and the last fields of its postscript.
fn orc_without_rows(types: &[&[u8]], rest_of_postscript: &[u8]) -> Vec<u8> {
    let footer: Vec<u8> = types.iter().flat_map(|of_type| [&[0x22, of_type.len() as u8], *of_type].concat()).collect();
    let postscript = [&[0x08, footer.len() as u8, 0x10, 0], rest_of_postscript].concat();
    [&b"ORC"[..], &footer, &postscript, &[postscript.len() as u8]].concat()
}

#[test]
fn sound_orc_files_of_unusual_writers_are_not_called_damaged() {
    const STRUCT_OF_V: &[u8] = b"\x08\x0c\x12\x01\x01\x1a\x01v";
    const INT: &[u8] = b"\x08\x03";
    const DECIMAL: &[u8] = b"\x08\x0e\x28\x0a\x30\x02";
    const VERSION_0_12: &[u8] = b"\x22\x02\x00\x0c\x82\xf4\x03\x03ORC";
    const VERSION_1_9999: &[u8] = b"\x22\x03\x01\x8f\x4e\x82\xf4\x03\x03ORC";
    for (file, expected) in [
        (orc_without_rows(&[STRUCT_OF_V, DECIMAL], VERSION_0_12), None),
        (orc_without_rows(&[STRUCT_OF_V, INT], b""), None),
        (orc_without_rows(&[INT], VERSION_0_12), Some(Code::FormatUnsupported)),
        (orc_without_rows(&[STRUCT_OF_V, DECIMAL], VERSION_1_9999), Some(Code::FormatUnsupported)),
    ] {
        let warehouse = Warehouse::new(None);
        fs::write(warehouse.path("t/a.orc"), &file).unwrap();
        assert_eq!(warehouse.inspect("t").problems.first().map(|problem| problem.code), expected, "{file:?}");
    }
}
