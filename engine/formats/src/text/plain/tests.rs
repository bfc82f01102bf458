use std::io::{Cursor, Read};

use arrow::util::display::{ArrayFormatter, FormatOptions};
use skein_model::random::Random;
use skein_model::source::{InspectionPurpose, SourceColumn};
use skein_model::types::{DataType, StructField};

use super::{KnownTypes, PlainReader, PlainSettings, SeenFields, detect, survey};

fn stream(bytes: &[u8]) -> Box<dyn Read + Send> {
    Box::new(Cursor::new(bytes.to_vec()))
}

/// Each column as `name type: value|value`.
fn read(bytes: impl AsRef<[u8]>) -> Result<Vec<String>, String> {
    let bytes = bytes.as_ref();
    let found = survey(&|| Ok(stream(bytes)), "a.csv", &PlainSettings::default(), u64::MAX);
    let found = found.map_err(|error| error.to_string())?;
    let column = |(name, data_type)| SourceColumn { name, data_type, partition: false };
    let columns: Vec<SourceColumn> = found.fields.columns(&mut Vec::new()).into_iter().map(column).collect();
    let mut reader = PlainReader::new(stream(bytes), &columns, &found.format).unwrap();
    let batch = reader.next_batch(usize::MAX).unwrap().unwrap();
    assert_eq!(batch.num_rows() as u64, found.rows);
    let options = FormatOptions::new().with_null("∅");
    let shown = columns.iter().zip(batch.columns()).map(|(column, array)| {
        let formatter = ArrayFormatter::try_new(array, &options).unwrap();
        let values: Vec<String> = (0..batch.num_rows()).map(|row| formatter.value(row).to_string()).collect();
        format!("{} {}: {}", column.name, column.data_type, values.join("|"))
    });
    Ok(shown.collect())
}

#[test]
fn quotes_hold_separators_line_breaks_and_quotes() {
    let text = "id,name\n1,\"Berg, Anna\"\n2,C:\\temp\\new\n3,\"a\r\n\"\"b\"\"\"\n4,\n5,\"\"\n6,5\" disk\n\n\n";
    let names = "name string: Berg, Anna|C:\\temp\\new|a\r\n\"b\"|∅||5\" disk";
    assert_eq!(read(text).unwrap(), ["id bigint: 1|2|3|4|5|6", names]);
}

#[test]
fn the_files_of_spreadsheets_give_the_same_rows() {
    let clean = "name,price\nZoë,1.5\n";
    let utf16 = format!("\u{feff}{}", clean.replace(',', "\t")).encode_utf16().flat_map(u16::to_le_bytes).collect();
    let variants: [Vec<u8>; 6] = [
        utf16,
        "name;price\r\nZoë;1,5\r\n".into(),
        "\u{feff}\"name\",\"price\"\r\n\"Zoë\",\"1.5\"".into(),
        "sep=|\nname|price\nZoë|1.5".into(),
        clean.replace('\n', "\r").into(),
        "{\"name\": \"Zo\\u00eb\", \"price\": 1.5}\r\n\r\n".into(),
    ];
    for variant in variants {
        assert_eq!(read(variant).unwrap(), ["name string: Zoë", "price double: 1.5"]);
    }
}

#[test]
fn an_inferred_type_changes_no_value() {
    for (values, data_type) in [
        ("1|007", "string"),
        ("1|+49", "string"),
        ("1|12E3", "string"),
        ("1|NA", "string"),
        ("2024-02-29 01:02:03 UTC", "string"),
        ("1.5|1e-400", "string"),
        ("1|18446744073709551615", "decimal(38,0)"),
        ("0.5|9007199254740993.0", "decimal(38,1)"),
        ("0.30000000000000004|1e-7|NaN", "double"),
        ("2024-02-29|1500-01-01", "date"),
        ("2024-02-29|2023-02-29", "string"),
        ("2024-02-29T01:02:03.000004", "timestamp"),
        ("2024-02-29T01:02:03.000000004", "string"),
        ("2024-02-29T01:02:03|2024-02-29T01:02:03Z", "string"),
    ] {
        assert_eq!(read(format!("v\n{}", values.replace('|', "\n"))).unwrap(), [format!("v {data_type}: {values}")]);
    }
    assert_eq!(read("a;b\n1.234;1,234\n").unwrap(), ["a string: 1.234", "b string: 1,234"]);
    assert_eq!(read("a\n1\n\n2\n").unwrap(), ["a bigint: 1|∅|2"]);
}

#[test]
fn rows_cross_the_reading_window_and_the_last_one_decides_the_type() {
    for padding in 0..14 {
        let text = format!("a{},b\r\n{}x,y", " ".repeat(padding), "1,\"é\r\n\"\"\"\r\n".repeat(12_000));
        let expected =
            [format!("a string: {}x", "1|".repeat(12_000)), format!("b string: {}y", "é\r\n\"|".repeat(12_000))];
        assert!(read(text).unwrap() == expected, "{padding}");
    }
}

#[test]
fn json_is_read_by_its_keys_at_any_depth() {
    let text = r#"{"id": "1", "at": {"x": 1}, "tags": [1], "any": [1.10]}
                  {"any": 2, "at": {"y": true}, "tags": [2.5, null]}"#;
    let at = "at struct<x:bigint,y:boolean>: {x: 1, y: ∅}|{x: ∅, y: true}";
    assert_eq!(
        read(text).unwrap(),
        ["id string: 1|∅", at, "tags array<double>: [1.0]|[2.5, ∅]", "any string: [1.10]|2"]
    );
}

#[test]
fn a_doubtful_file_is_refused_by_its_cause() {
    let cases: [(&[u8], &str); 13] = [
        (b"a\x01b\nc\x01d\n", "Hive's text"),
        (b"1,a\n2,b\n", "looks like a value"),
        (b"Sales,,\na,b,c\n1,2,3\n", "skip_lines"),
        (b"Sales\na;b\n1;2\n", "cannot be parsed: 2 of 2"),
        (b"a,b\n1,\"x\ny\"\n2\n", "line 4: the number of its fields is 1"),
        (b"a,b\n1,\"x\n2,y\n", "line 2: field 2 has a quote"),
        (b"a,b\n1,2\na,b\n", "repeats the header"),
        (b"a,b\n\xc3\xa9,1\n\xe9,2\n", "line 3 is not UTF-8, although the rest of the file is"),
        (b"a,b\nx,1\n\xe9,2\n", "line 3 is not UTF-8"),
        (b"a\0,\0b\0\n\0", "line 1 is not UTF-8"),
        (b"{\"a\":1},{\"a\":2}\n", "line 1"),
        (b"{\"a\":1,\"a\":2}\n", "twice"),
        (b"[{\"a\":1},2]\n", "object"),
    ];
    for (bytes, cause) in cases {
        let why = read(bytes).unwrap_err();
        assert!(why.contains(cause), "{cause}: {why}");
    }
}

#[test]
fn a_value_that_does_not_fit_its_described_type_is_an_error() {
    let bytes = b"a,b\nx,1.0\ny,1.5\n";
    let columns = [SourceColumn { name: "B".to_owned(), data_type: DataType::Int, partition: false }];
    let format = detect(bytes, &PlainSettings::default()).unwrap();
    let error = PlainReader::new(stream(bytes), &columns, &format).unwrap().next_batch(9).unwrap_err();
    assert_eq!(
        error.to_string(),
        "line 3: column \"B\": a value like \"9.9\" (digits shown as 9, letters as a) cannot be read as int"
    );
}

#[test]
fn the_first_fault_in_the_file_is_reported_whatever_its_column() {
    let bytes = b"a,b,c\n1,2,\"\r\"\n1,x,\nx,2,\n1\n";
    let columns =
        ["a", "b"].map(|name| SourceColumn { name: name.to_owned(), data_type: DataType::Int, partition: false });
    let format = detect(bytes, &PlainSettings::default()).unwrap();
    let error = PlainReader::new(stream(bytes), &columns, &format).unwrap().next_batch(9).unwrap_err().to_string();
    assert!(error.starts_with("line 4: column \"b\""), "{error}");
}

/// The files' columns as `name type`, starting from the `known` ones, which are written as the fields of a struct.
fn typed(files: &[&str], known: &str, purpose: InspectionPurpose) -> String {
    let known =
        if known.is_empty() { DataType::Struct(Vec::new()) } else { format!("struct<{known}>").parse().unwrap() };
    let DataType::Struct(known) = known else { panic!("not a struct") };
    let surveyed =
        |text: &str| survey(&|| Ok(stream(text.as_bytes())), "a.csv", &PlainSettings::default(), u64::MAX).unwrap();
    let mut seen = SeenFields::default();
    files.iter().for_each(|text| seen.merge(surveyed(text).fields));
    let fields = KnownTypes { purpose, is_strict: true, notes: &mut Vec::new() }.columns(&seen, &known);
    let column = |field: StructField| SourceColumn { name: field.name, data_type: field.data_type, partition: false };
    let columns: Vec<SourceColumn> = fields.into_iter().map(column).collect();
    for text in files {
        let mut reader = PlainReader::new(stream(text.as_bytes()), &columns, &surveyed(text).format).unwrap();
        reader.next_batch(usize::MAX).expect("the types hold every value");
    }
    columns.iter().map(|column| format!("{}:{}", column.name, column.data_type)).collect::<Vec<_>>().join(",")
}

#[test]
fn a_decimal_mark_is_no_evidence_for_another_file() {
    let [comma, point, grouped] = ["id;v\n1;12,5\n", "id;v\n1;12.5\n", "id;v\n1;1.234\n2;17\n"];
    let cases: [(&[&str], &str); 7] = [
        (&[comma, grouped], "string"),
        (&[grouped, comma], "string"),
        (&[comma, grouped, point], "string"),
        (&["id;v\n1;NaN\n2;1e-3\n", grouped], "string"),
        (&[point, grouped], "string"),
        (&[comma, point], "double"),
        (&["id;v\n1;12,5\n2;1,234\n", point], "double"),
    ];
    for (files, data_type) in cases {
        assert_eq!(typed(files, "", InspectionPurpose::Round), format!("id:bigint,v:{data_type}"), "{files:?}");
    }
    assert_eq!(typed(&[grouped], "v:double", InspectionPurpose::Round), "v:string,id:bigint");
    assert_eq!(typed(&[grouped], "v:double", InspectionPurpose::Verification), "v:double,id:bigint");
}

#[test]
fn a_table_of_an_earlier_release_keeps_the_fractions_that_another_file_has_settled() {
    let mut seen = SeenFields::default();
    for text in ["v;id\n12.5;1\n", "v;id\n1.234;2\n"] {
        let found = survey(&|| Ok(stream(text.as_bytes())), "a.csv", &PlainSettings::default(), u64::MAX);
        seen.merge(found.unwrap().fields);
    }
    let known = [StructField { name: "v".to_owned(), data_type: DataType::Double }];
    for (is_strict, expected) in [(false, DataType::Double), (true, DataType::String)] {
        let purpose = InspectionPurpose::Round;
        let fields = KnownTypes { purpose, is_strict, notes: &mut Vec::new() }.columns(&seen, &known);
        assert_eq!(fields[0].data_type, expected);
    }
}

#[test]
fn published_columns_are_widened_and_never_narrowed() {
    for (text, published, expected) in [
        ("b,a\n1,2\n", "a:double,gone:date,b:string", "a:double,gone:date,b:string"),
        ("a,b\n,2024-01-01\n", "a:bigint,b:timestamp", "a:bigint,b:timestamp"),
        ("a,b\n1.5,1.234\n", "a:decimal(38,2),b:decimal(38,2)", "a:decimal(38,2),b:double"),
        ("a,new\n1.5,1\n", "a:bigint", "a:double,new:bigint"),
        ("a\n9007199254740993\n", "a:double", "a:bigint"),
        (
            r#"{"s": {"y": 1, "z": 1}, "l": []}"#,
            "s:struct<x:date,y:double>,l:array<bigint>",
            "s:struct<x:date,y:double,z:bigint>,l:array<bigint>",
        ),
        (r#"{"s": {"x": 1}}"#, "s:string", "s:string"),
        (r#"{"s": {"x-y": 1}}"#, "s:struct<x:bigint>", "s:string"),
    ] {
        assert_eq!(typed(&[text], published, InspectionPurpose::Round), expected, "{text}");
    }
}

#[test]
fn a_comparison_takes_the_tables_types_unless_they_would_hide_a_difference() {
    let many_keys: Vec<String> = (0..600).map(|key| format!("\"k-{key}\": {key}")).collect();
    let many_keys = format!("{{\"v\": {{{}}}}}\n{{\"v\": {{\"a\": 0.5}}}}", many_keys.join(", "));
    for (text, in_table, expected) in [
        ("v\n12.50\n", "decimal(10,1)", "decimal(10,1)"),
        ("v\n12.505\n", "decimal(10,2)", "decimal(5,3)"),
        ("v\n3.0\n", "int", "bigint"),
        ("v\n3.5\n", "int", "decimal(2,1)"),
        ("v\n007\n", "int", "string"),
        ("v\n0.1\n", "float", "float"),
        ("v\n1e-7\n1e+300\n", "float", "double"),
        ("v\nTRUE\n", "string", "string"),
        ("v\n\n", "date", "date"),
        ("v\n\n", "uuid", "string"),
        (r#"{"v": {"a-b": 1, "c": null}}"#, "map<string,double>", "map<string,double>"),
        (r#"{"v": {"1": {"x": 1}}}"#, "map<bigint,struct<x:double>>", "map<bigint,struct<x:double>>"),
        (r#"{"v": {"": "x"}}"#, "map<bigint,bigint>", "map<string,string>"),
        (many_keys.as_str(), "map<string,bigint>", "map<string,decimal(4,1)>"),
    ] {
        let found = typed(&[text], &format!("v:{in_table}"), InspectionPurpose::Comparison);
        assert_eq!(found, format!("v:{expected}"), "{text}");
    }
}

#[test]
fn a_repeated_key_within_a_value_is_shown_only_by_its_form() {
    let why = read(r#"{"by": {"Ann@x": 1, "Ann@x": 2}}"#).unwrap_err();
    assert!(why.contains("Aaa@a") && !why.contains("nn@x"), "{why}");
}

#[test]
fn keys_that_differ_in_case_within_an_object_get_columns_of_their_own() {
    let lines = "{\"id\": 1, \"Id\": \"a\"}\n{\"Id\": \"b\", \"id\": 2}\n{\"Id\": \"c\"}\n";
    assert_eq!(read(lines).unwrap(), ["id bigint: 1|2|∅", "Id_2 string: a|b|c"]);
    assert_eq!(read("{\"id\": 1}\n{\"Id\": 2}\n").unwrap(), ["id bigint: 1|2"]);
    assert_eq!(read(r#"{"p": {"X": 1, "x": 2}}"#).unwrap(), ["p struct<X:bigint,x_2:bigint>: {X: 1, x_2: 2}"]);
}

#[test]
fn objects_give_the_same_rows_with_and_without_line_ends() {
    for seed in 0..300 {
        let mut random = Random(seed);
        let mut lines = String::new();
        let mut joined = String::new();
        // The first files cross the reading window.
        for id in 0..if seed < 3 { 6_000 } else { 8 } {
            let text: String =
                (0..random.below(6)).map(|_| random.pick(&["}", "{", "}{", " ", "\"", "\\", "\n", "é"])).collect();
            let object = serde_json::json!({ "id": id, "in": [{ "a": text }, {}], "text": text }).to_string();
            lines += &format!("{object}\n");
            joined += &object;
            joined += if seed == 0 { "" } else { random.pick(&["", "", "", " \t", "\n", "\r\n"]) };
        }
        assert!(read(&joined).unwrap() == read(&lines).unwrap(), "seed {seed}");
    }
    for cut in [r#"{"a":1}{"a":"#, r#"{"a":{"b":1}{"a":2}"#, r#"{"a":1}x{"a":2}"#, r#"{"a":1}}{"a":2}"#] {
        assert!(read(format!("{{}}{{}}\n{cut}")).unwrap_err().starts_with("line 2"), "{cut}");
    }
}

#[test]
fn lines_of_json_keep_their_numbers_and_fill_no_batch_beyond_its_limit() {
    let columns = [SourceColumn { name: "a".to_owned(), data_type: DataType::Int, partition: false }];
    for seed in 0..300 {
        let mut random = Random(seed);
        let most = 1 + random.place(5);
        let mut text = String::new();
        for _ in 0..3 * most {
            text += random.pick(&["{\"a\":1}", " {\"b\":[{}],\"a\":2}", "{\"a\":3} ", "{\"a\":\n4}", "{}"]);
            text += random.pick(&["\n", "\n", "\r\n", "\r", "\n\n"]);
        }
        let line = 1 + super::decoded::line_breaks(text.as_bytes());
        text += "{\"a\":0.5}\n";
        let format = detect(b"{}", &PlainSettings::default()).unwrap();
        let mut reader = PlainReader::new(stream(text.as_bytes()), &columns, &format).unwrap();
        for _ in 0..3 {
            assert_eq!(reader.next_batch(most).unwrap().unwrap().num_rows(), most, "{text:?}");
        }
        let error = reader.next_batch(most).unwrap_err().to_string();
        assert!(error.starts_with(&format!("line {line}: column")), "{text:?}: {error}");
    }
}

#[test]
fn a_blank_may_stand_before_the_zone() {
    let time = |text: &str| super::values::timestamp(format!("2024-01-31 {text}").as_bytes());
    for text in ["10:00:00 UTC", "10:00:00.000 Z", "02:00:00.000 -0800", "11:00:00 +01:00"] {
        assert_eq!(time(text), Some((1_706_695_200_000_000, true)), "{text}");
    }
    for text in ["10:00:00 ", "10:00:00 CET", "10:00:00 UTC+1", "10:00 -11:00", "UTC"] {
        assert_eq!(time(text), None, "{text}");
    }
}
