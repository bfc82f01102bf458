use arrow::util::display::{ArrayFormatter, FormatOptions};
use skein_model::connection::HiveVersion;
use skein_model::random::Random;
use skein_model::source::{
    LineReader, LinesFormat, OpenXOptions, RegexOptions, SourceColumn, SparkCsvOptions, SparkTimePatterns, TextEncoding,
};
use skein_model::types::DataType;

use super::openx_syntax::{parse, printed};
use super::spark_csv::fields;
use crate::text::{Record, TextReader};

/// The rows of `text`, with ` | ` between their values.
fn read(reader: LineReader, columns: &str, text: &str) -> Result<Vec<String>, String> {
    let Ok(DataType::Struct(columns)) = format!("struct<{columns}>").parse() else { panic!("{columns}") };
    let column = |field: skein_model::types::StructField| SourceColumn {
        name: field.name,
        data_type: field.data_type,
        partition: false,
    };
    let columns: Vec<SourceColumn> = columns.into_iter().map(column).collect();
    let format = LinesFormat {
        reader,
        skip_header_lines: 0,
        skip_footer_lines: 0,
        encoding: TextEncoding::Utf8,
        hive_version: HiveVersion::Any,
        writer_time_zone: None,
    };
    let text = Box::new(std::io::Cursor::new(text.to_owned()));
    let mut reader = TextReader::new(text, &columns, Record::Lines(format)).map_err(|error| error.to_string())?;
    let batch = reader.next_batch(100).map_err(|error| error.to_string())?.unwrap();
    let options = FormatOptions::new().with_null("null");
    let value = |column, row| ArrayFormatter::try_new(column, &options).unwrap().value(row).to_string();
    let row = |row| batch.columns().iter().map(|column| value(column.as_ref(), row)).collect::<Vec<_>>().join(" | ");
    Ok((0..batch.num_rows()).map(row).collect())
}

fn regex(pattern: &str) -> LineReader {
    LineReader::Regex(RegexOptions { pattern: pattern.to_owned(), case_insensitive: false })
}

fn openx(change: impl FnOnce(&mut OpenXOptions)) -> LineReader {
    let mut options = OpenXOptions { case_insensitive: true, ..OpenXOptions::default() };
    change(&mut options);
    LineReader::OpenX(options)
}

fn csv() -> SparkCsvOptions {
    SparkCsvOptions {
        separator: ",".to_owned(),
        quote: Some('"'),
        escape: Some('\\'),
        comment: None,
        header: true,
        null_text: String::new(),
        times: SparkTimePatterns::default(),
    }
}

#[test]
fn a_line_that_the_regular_expression_does_not_match_is_a_row_of_nulls() {
    let rows = read(regex(r"^(?!#.*)(?!\s)(\S+) (\S+)"), "a:string,b:int", "x 1\n#y 2\nz 1.5\nbroken").unwrap();
    assert_eq!(rows, ["x | 1", "null | null", "z | null", "null | null"]);
}

#[test]
fn a_regular_expression_that_cannot_be_used_is_named() {
    assert!(read(regex("(a)"), "a:string,b:int", "a").unwrap_err().contains("1 groups and the table 2 columns"));
    assert!(read(regex("(a)(?<=a)"), "a:string", "a").unwrap_err().contains("input.regex"));
}

#[test]
fn openx_turns_keys_to_lower_case_at_any_depth_and_prints_numbers_in_quotes() {
    let line = r#"{"M":{"UserAgent":"Fox"},"S":{"CartId":7,"b":[true,null]}}"#;
    let rows = read(openx(|_| ()), "m:map<string,string>,s:string", line).unwrap();
    assert_eq!(rows, [r#"{useragent: Fox} | {"b":[true,null],"cartid":"7"}"#]);
    let rows =
        read(openx(|options| options.case_insensitive = false), "m:map<string,int>", r#"{"m":{"K":1}}"#).unwrap();
    assert_eq!(rows, ["{K: 1}"]);
}

#[test]
fn openx_reads_epochs_offsets_quoted_values_and_single_values_as_lists() {
    let lines =
        "{t:1700000000,n:'0x10',l:1}\n{t:1700000000123,b:'TRUE'}\n\n{\"t\":\"2023-11-15T00:13:20+02:00\",\"l\":\"\"}";
    let rows = read(openx(|_| ()), "t:timestamp,n:int,b:boolean,l:array<int>", lines).unwrap();
    let time = "2023-11-14T22:13:20";
    let expected = [format!("{time} | 16 | null | [1]"), format!("{time}.123 | null | true | null")];
    assert_eq!(rows[..2], expected);
    assert_eq!(rows[2..], ["null | null | null | null".to_owned(), format!("{time} | null | null | null")]);
}

#[test]
fn openx_fails_at_malformed_lines_and_values_unless_its_properties_allow_them() {
    for line in [r#"{"a":"#, r#"{"a":1,"A":2}"#, r#"{"a":"secret"}"#] {
        let why = read(openx(|_| ()), "a:int", line).unwrap_err();
        assert!(why.contains("OpenX") && !why.contains("secret"), "{why}");
        let lenient = openx(|options| (options.ignore_malformed, options.null_for_invalid) = (true, true));
        assert_eq!(read(lenient, "a:int", line).unwrap(), ["null"]);
    }
}

#[test]
fn openx_finds_keys_by_mappings_and_with_dots() {
    let reader = openx(|options| (options.mappings, options.dots_in_keys) = ([("t".into(), "@t".into())].into(), true));
    assert_eq!(read(reader, "t:int,a_b:int", r#"{"@T":1,"t":5,"a.b":2}"#).unwrap(), ["1 | 2"]);
}

#[test]
fn what_openx_prints_it_reads_again_and_no_line_makes_it_panic() {
    let pieces = [
        "{", "}", "[", "]", ",", ":", "\"", "'", "\\", "\\u00e9", "\\ud83d", "a", "é", "1", "null", " ", "=>", "\"k\":",
    ];
    let mut valid = 0;
    for seed in 0..30_000 {
        let mut random = Random(seed);
        let line: String = (0..random.place(9)).map(|_| *random.pick(&pieces.each_ref())).collect();
        let line = format!("[{line}]");
        if let Ok((value, _)) = parse(&line, false) {
            let text = printed(&value);
            assert_eq!(printed(&parse(&text, false).unwrap().0), text, "{line}");
            valid += 1;
        }
    }
    assert!(valid > 3_000, "{valid}");
}

#[test]
fn spark_skips_its_header_and_blank_lines_and_shows_null_for_other_types() {
    let text = "\nid,name,at\n1,\"a \\\"b\\\", c\",2024-01-02T03:04:05.000+01:00\n \nx,\"\"\n";
    let rows = read(LineReader::SparkCsv(csv()), "id:int,name:string,at:timestamp", text).unwrap();
    assert_eq!(rows, ["1 | a \"b\", c | 2024-01-02T02:04:05", "null | null | null"]);
    let text = "{\"Id\":1,\"s\":{\"a\":1}}\n\nbroken\n{\"id\":2,\"Id\":\"3\"}";
    let rows = read(LineReader::SparkJson(SparkTimePatterns::default()), "Id:int,s:string", text).unwrap();
    assert_eq!(rows, ["1 | {\"a\":1}", "null | null", "null | null"]);
}

#[test]
fn fields_that_spark_has_quoted_are_read_back_and_no_line_makes_the_reader_panic() {
    for seed in 0..5_000 {
        let mut random = Random(seed);
        let mut text =
            || (0..=random.place(5)).map(|_| *random.pick(&[&'a', &',', &'"', &'\\', &'é', &' '])).collect::<String>();
        let written = [text(), text()];
        let line = written
            .each_ref()
            .map(|field| format!("\"{}\"", field.replace('\\', "\\\\").replace('"', "\\\"")))
            .join(",");
        assert_eq!(fields(&line, &csv()).unwrap(), written.each_ref().map(|field| Some(field.into())));
        assert!(fields(&written.concat(), &csv()).map_or(true, |found| !found.is_empty()));
    }
}
