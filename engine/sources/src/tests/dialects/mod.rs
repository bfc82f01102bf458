//! Random rows in random dialects of CSV and JSON. Skein gives the same rows, sets a line aside, or refuses with the cause.

mod advice;
mod sound_files;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use arrow::datatypes::Int64Type;
use arrow::util::display::{ArrayFormatter, FormatOptions};
use serde_json::{Value, json};
use skein_model::inspection::Inspection;
use skein_model::plan::BatchInput;
use skein_model::random::Random;
use skein_model::source::{ReadOptions, RuleInputs, TextScan};

use super::column_types::rows;
use super::{Warehouse, columns};
use crate::read::tests::{disk, plan_of};
use crate::{BadLine, read_input};

/// How a writer protects a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Writer {
    Doubling,
    QuotingAll,
    Spark,
    NeverQuoting,
}

impl Writer {
    fn field(self, value: &str, separator: char) -> String {
        let needs_quotes = value.contains([separator, '"', '\n', '\r']);
        match self {
            Self::QuotingAll => format!("\"{}\"", value.replace('"', "\"\"")),
            Self::Doubling if needs_quotes => Self::QuotingAll.field(value, separator),
            Self::Spark if needs_quotes => format!("\"{}\"", value.replace('\\', "\\\\").replace('"', "\\\"")),
            _ => value.to_owned(),
        }
    }

    fn settings(self) -> Value {
        match self {
            Self::Doubling | Self::QuotingAll => json!({ "quote": "\"", "escape": "" }),
            Self::Spark => json!({ "quote": "\"", "escape": "\\" }),
            Self::NeverQuoting => json!({ "quote": "" }),
        }
    }
}

fn value(random: &mut Random, writer: Writer, separator: char) -> String {
    let separator = separator.to_string();
    let parts = ["a", "é", "b c", "\"", "\\", "'", &separator, "\n", "\r\n"];
    let parts = if writer == Writer::NeverQuoting { &parts[..6] } else { &parts[..] };
    let value: String = (0..=random.below(3)).map(|_| random.pick(parts)).collect();
    // No reader can tell a value in quotes of its own from a quoted one.
    let is_enclosed = value.len() > 1 && value.starts_with('"') && value.ends_with('"');
    if writer == Writer::NeverQuoting && is_enclosed { value + "a" } else { value }
}

/// The rows of a table's files, and the lines that were set aside.
fn read_batches(found: &Inspection, batch_rows: usize) -> (Vec<RecordBatch>, Vec<BadLine>) {
    assert_eq!(found.problems, []);
    let plan = plan_of(found.as_source().unwrap());
    let mut batches = Vec::new();
    let mut bad_lines = Vec::new();
    for file in (0..).take(found.files.len()) {
        let mut reader = read_input(&disk(), &plan, &BatchInput { file, row_groups: None }, batch_rows).unwrap();
        reader.set_bad_lines_aside();
        while let Some(batch) = reader.next() {
            batches.push(batch.unwrap());
            bad_lines.extend(reader.take_bad_lines().unwrap());
        }
    }
    (batches, bad_lines)
}

/// The rows that are not set aside, with `|` between their values.
fn shown_rows(found: &Inspection) -> Vec<String> {
    let options = FormatOptions::default().with_null("null");
    let mut rows = Vec::new();
    for batch in read_batches(found, 3).0 {
        for row in 0..batch.num_rows() {
            let shown = |array: &ArrayRef| ArrayFormatter::try_new(array, &options).unwrap().value(row).to_string();
            rows.push(batch.columns().iter().map(shown).collect::<Vec<_>>().join("|"));
        }
    }
    rows
}

/// The rows of a table of strings, and the lines that were set aside.
fn read(found: &Inspection) -> (Vec<Vec<String>>, Vec<BadLine>) {
    let (batches, bad_lines) = read_batches(found, 3);
    let mut rows = Vec::new();
    for batch in batches {
        for row in 0..batch.num_rows() {
            let strings = batch.columns().iter().map(|column| column.as_string::<i32>());
            rows.push(
                strings.map(|column| if column.is_null(row) { "null" } else { column.value(row) }.to_owned()).collect(),
            );
        }
    }
    (rows, bad_lines)
}

fn with_rejects() -> ReadOptions {
    ReadOptions { rules: RuleInputs { rejects_lines: true, ..RuleInputs::default() }, ..ReadOptions::default() }
}

#[test]
fn random_csv_is_read_as_it_was_written_or_gets_a_question_that_a_setting_answers() {
    let mut questions = 0;
    for seed in 0..1_500 {
        let mut random = Random(seed);
        let writer = random.pick(&[Writer::Doubling, Writer::QuotingAll, Writer::Spark, Writer::NeverQuoting]);
        let separator = random.pick(&[',', ';', '\t', '|']);
        let width = 2 + random.place(3);
        let row = |random: &mut Random, number| {
            [format!("k{number}")].into_iter().chain((1..width).map(|_| value(random, writer, separator))).collect()
        };
        let written: Vec<Vec<String>> = (0..=random.below(6)).map(|number| row(&mut random, number)).collect();
        let header = (0..width).map(|number| format!("name{number}")).collect();
        let end = random.pick(&["\n", "\r\n"]);
        let line = |row: &Vec<String>| {
            row.iter().map(|value| writer.field(value, separator)).collect::<Vec<_>>().join(&separator.to_string())
                + end
        };
        let file: String = [&header].into_iter().chain(&written).map(line).collect();

        let warehouse = Warehouse::new(None);
        warehouse.text("t/a.csv", &file);
        let found = warehouse.inspect("t");
        if let [problem] = &found.problems[..] {
            assert!(problem.next.contains("quote") || problem.next.contains("escape"), "{seed}: {file:?}: {problem}");
            questions += 1;
        } else {
            assert_eq!(read(&found).0, written, "{seed}: {file:?}");
        }
        let described = Warehouse::new(Some(&format!(r#""t": {{ "csv": {} }}"#, writer.settings())));
        described.text("t/a.csv", &file);
        assert_eq!(read(&described.inspect("t")).0, written, "{seed}: {file:?}");
    }
    // These values are full of quotes and backslashes, and still four of five files need no setting.
    assert!((1..300).contains(&questions), "{questions}");
}

#[test]
fn random_json_is_read_in_every_layout_and_its_bad_lines_are_set_aside() {
    for seed in 0..400 {
        let mut random = Random(seed);
        let text = |random: &mut Random| {
            (0..=random.below(3)).map(|_| random.pick(&["a", "}", "{", "]", "\"", "\\", "\n", ","])).collect()
        };
        let written: Vec<Vec<String>> =
            (0..=random.below(6)).map(|_| vec![text(&mut random), text(&mut random)]).collect();
        let objects: Vec<Value> = written.iter().map(|row| json!({ "a": row[0], "b": row[1] })).collect();
        let mut lines: Vec<String> = objects.iter().map(Value::to_string).collect();
        let mut bad = Vec::new();
        let file = match random.below(6) {
            0 => json!(objects).to_string(),
            1 => format!("{:#}\r\n", json!(objects)),
            2 => objects.iter().map(|object| format!("{object:#}\n")).collect(),
            3 => lines.concat(),
            4 => lines.iter().map(|line| format!("[{line}]\n\n")).collect(),
            _ => {
                let at = random.place(lines.len() + 1);
                let line = random.pick(&[
                    "{\"a\":\"cut",
                    "{\"a\":",
                    "{\"a\":NaN}",
                    "[1]",
                    "text",
                    "{\"a\":\"x\",\"a\":\"y\"}",
                    "{\"a\":\"x\"},\"b\":1}",
                ]);
                lines.insert(at, line.to_owned());
                bad.push((at as u64 + 1, line.to_owned()));
                lines.join("\n")
            }
        };
        let warehouse = Warehouse::new(None);
        warehouse.text("t/a.json", &file);
        assert_eq!(warehouse.inspect("t").problems.len(), bad.len(), "{seed}: {file:?}");
        let (rows, bad_lines) = read(&warehouse.inspect_with("t", &with_rejects()));
        assert_eq!(rows, written, "{seed}: {file:?}");
        assert_eq!(bad_lines.into_iter().map(|line| (line.number, line.text)).collect::<Vec<_>>(), bad, "{seed}");
    }
}

#[test]
fn each_line_of_a_bad_row_is_set_aside() {
    let warehouse = Warehouse::new(None);
    warehouse.text("t/a.csv", "k,city\na,\"Oslo\"\nb,Leeds,UK\nc\nd,\"Ly\"on\ne,\"two\nlines\",x\nf,\"Bari\"\n");
    let found = warehouse.inspect_with("t", &with_rejects());
    let (rows, bad_lines) = read(&found);
    assert_eq!(rows, [["a", "Oslo"], ["f", "Bari"]]);
    assert_eq!(bad_lines.iter().map(|line| line.number).collect::<Vec<_>>(), [3, 4, 5, 6, 7]);
    assert_eq!(found.files.at(0).rows, Some(7));
}

#[test]
fn a_table_whose_files_are_read_with_and_without_quoting_gets_a_question() {
    let inspect = |description: Option<&str>| {
        let warehouse = Warehouse::new(description);
        warehouse.text("t/part-0.tsv", "id\ttitle\n1\t\"Heroes\"\n");
        warehouse.text("t/part-1.tsv", "id\ttitle\n2\t\"Heroes\" live\n3\tLow\n");
        let found = warehouse.inspect("t");
        found.problems.first().map_or_else(|| rows(&found)[0].clone(), |problem| problem.why.clone())
    };
    assert!(inspect(None).contains("ordinary characters"));
    assert_eq!(inspect(Some(r#""t": { "csv": { "quote": "" } }"#)), "1|\"Heroes\"");
}

#[test]
fn a_rejected_line_with_a_repeated_key_decides_no_type() {
    let warehouse = Warehouse::new(None);
    warehouse.text("t/a.json", "{\"v\":9}\n{\"v\":\"x\",\"v\":3}\n{\"v\":1,\"w\":1,\"w\":2}\n");
    let found = warehouse.inspect_with("t", &with_rejects());
    assert_eq!(columns(&found), ["v bigint"]);
    assert_eq!(read_batches(&found, 9).1.len(), 2);
}

#[test]
fn blank_lines_in_a_file_without_a_header_never_contradict_its_planned_rows() {
    for (pads, file, rows) in
        [(false, "\na\n\nb\n", 4), (false, " \n1\n", 2), (true, "a\n\nb,c\n", 2), (false, "\na,b\n\nc,d\n", 2)]
    {
        let description = format!(r#""t": {{ "csv": {{ "header": false, "pad_short_rows": {pads} }} }}"#);
        let warehouse = Warehouse::new(Some(&description));
        warehouse.text("t/a.csv", file);
        let found = warehouse.inspect("t");
        assert_eq!(read(&found).0.len(), rows, "{file:?}");
        assert!(found.files.at(0).rows.is_none_or(|planned| planned == rows as u64), "{file:?}");
    }
}

#[test]
fn only_a_file_of_the_same_spark_write_settles_that_backslashes_are_escapes() {
    let one_write = ["part-00000-5b1c-77-c000.csv", "part-00001-5b1c-77-c000.csv"];
    let two_writes = ["part-00000-5b1c-77-c000.csv", "part-00001-9e04-77-c000.csv"];
    for ([doubtful, name], other, expected) in [
        (one_write, r#""\"""#, Some(r"a\,b")),
        (two_writes, r#""\"""#, None),
        (["part-0.csv", "part-1.csv"], r#""\"""#, None),
        (two_writes, r#""""""#, Some(r"a\\,b")),
        (one_write, "plain", None),
    ] {
        let warehouse = Warehouse::new(None);
        warehouse.text(&format!("t/{doubtful}"), "id,text\n1,\"a\\\\,b\"\n");
        warehouse.text(&format!("t/{name}"), &format!("id,text\n2,{other}\n"));
        let found = warehouse.inspect("t");
        match expected {
            Some(value) => assert_eq!(rows(&found), [format!("1|{value}"), "2|\"".to_owned()]),
            None => assert!(found.problems[0].next.contains("--escape"), "{:?}", found.problems),
        }
    }
}

#[test]
fn short_rows_are_padded_on_request_and_repeated_names_get_a_suffix() {
    let file = "id,n,N\n1,2\n3,4,5\n";
    let warehouse = Warehouse::new(None);
    warehouse.text("t/a.csv", file);
    assert!(warehouse.inspect("t").problems[0].next.contains("pad_short_rows"));
    let warehouse = Warehouse::new(Some(r#""t": { "csv": { "pad_short_rows": true } }"#));
    warehouse.text("t/a.csv", file);
    let found = warehouse.inspect("t");
    assert_eq!(columns(&found), ["id bigint", "n bigint", "N_2 bigint"]);
    assert_eq!(rows(&found), ["1|2|null", "3|4|5"]);
}

#[test]
fn rules_get_the_text_where_a_number_would_hide_a_difference() {
    let warehouse = Warehouse::new(None);
    warehouse.text("t/a.csv", "version,price\n2.1,1.005\n2.10,2.500\n");
    warehouse.text("j/a.json", "{\"version\":2.1,\"price\":1.005}\n{\"version\":2.10,\"price\":2.500}\n");
    let cast = |to: &str| format!("  schema: {{ cast: [{{ column: PRICE, type: \"{to}\" }}] }}\n");
    for (spec, expected) in [
        (String::new(), "string double"),
        (cast("string"), "string string"),
        (cast("decimal(4,2)"), "string decimal(38,18)"),
        ("  schema: { mask: [{ column: price, with: hash }] }\n".to_owned(), "string string"),
        ("  filter: price like '%0'\n".to_owned(), "string string"),
        ("  filter: price > 1\n".to_owned(), "string double"),
    ] {
        for table in ["t", "j"] {
            let found = warehouse.inspect_under(table, &spec);
            let types: Vec<String> = found.columns.iter().map(|column| column.data_type.to_string()).collect();
            assert_eq!(types.join(" "), expected, "{table}");
        }
    }
}

#[test]
fn random_rows_with_values_that_do_not_fit_are_set_aside_whole() {
    for seed in 0..300 {
        let mut random = Random(seed);
        let is_json = seed % 2 == 0;
        let mut file = if is_json { String::new() } else { "text,n\n".to_owned() };
        let mut expected = Vec::new();
        let mut bad = Vec::new();
        let one_in = 1 + random.below(100);
        for number in 0..=random.below(400) {
            let text = random.pick(&["a", "b,c", "d\ne", "f\"g"]);
            let fits = number == 0 || random.below(one_in) > 0;
            let value = if fits { json!(number) } else { json!("x") };
            let row = if is_json {
                json!({ "text": text, "n": value }).to_string()
            } else {
                format!("{},{value}", Writer::Doubling.field(text, ','))
            };
            if fits {
                expected.push(number as i64);
            } else {
                bad.push((file.lines().count() as u64 + 1, row.clone()));
            }
            file += &format!("{row}\n");
        }
        let format = if is_json { "jsonl" } else { "csv" };
        let columns = json!([{ "name": "text", "type": "string" }, { "name": "n", "type": "bigint" }]);
        let description = format!(r#""t": {{ "{format}": {{}}, "columns": {columns} }}"#);
        let warehouse = Warehouse::new(Some(&description));
        warehouse.text(&format!("t/a.{format}"), &file);
        let piece_bytes = random.pick(&[u64::MAX, 500]);
        let scan = TextScan { piece_bytes, splits_uncounted: false, defers_above_bytes: None, surveys: Vec::new() };
        let found = warehouse.inspect_with("t", &ReadOptions { scan: Some(scan.into()), ..with_rejects() });
        let (batches, bad_lines) = read_batches(&found, 1 + random.place(300));
        let numbers = batches.iter().flat_map(|batch| batch.column(1).as_primitive::<Int64Type>().values().to_vec());
        assert_eq!(numbers.collect::<Vec<_>>(), expected, "{seed}");
        assert_eq!(bad_lines.into_iter().map(|line| (line.number, line.text)).collect::<Vec<_>>(), bad, "{seed}");
    }
}

#[test]
fn two_spellings_within_an_object_are_kept() {
    let warehouse = Warehouse::new(None);
    warehouse.text("t/a.json", r#"{"mixed":{"v":[2.1]},"even":{"v":2.10,"w":2.5}} {"mixed":{"v":[2.10]}}"#);
    let found = warehouse.inspect("t");
    assert_eq!(columns(&found), ["mixed struct<v:array<string>>", "even struct<v:double,w:double>"]);
}

#[test]
fn a_null_in_an_array_of_objects_is_a_bad_line() {
    let warehouse = Warehouse::new(None);
    warehouse.text("t/a.json", "[null, {\"a\":\"x\"},\nnull,{\"a\":\"y\"},\nnull]");
    assert!(warehouse.inspect("t").problems[0].next.contains("rejects"));
    let (rows, bad_lines) = read(&warehouse.inspect_with("t", &with_rejects()));
    assert_eq!(rows, [["x"], ["y"]]);
    assert_eq!(bad_lines.iter().map(|line| line.number).collect::<Vec<_>>(), [1, 2, 3]);
}

#[test]
fn a_damaged_file_of_a_writer_that_quotes_is_not_read_without_quoting() {
    for file in [
        "\"id\",\"name\"\n1,\"Ann\"\n2,\"Ca",
        "id,name\n1,Ann\n2,\"Ca",
        "id,name\n1,\"Ann\"\n2,\"Li\"\n3,\"Bob \"B\" x\"\n",
        "id,name,city\n1,Ann,Oslo\n2,\"Berg, Anna\"\n",
        "id\tname\n1\t\"b \"\"q\"\"\"\n2\t\"c\"x\n",
    ] {
        let warehouse = Warehouse::new(None);
        warehouse.text("t/a.csv", file);
        assert_eq!(warehouse.inspect("t").problems.len(), 1, "{file:?}");
        assert_eq!(warehouse.inspect_with("t", &with_rejects()).problems, [], "{file:?}");
    }
}

#[test]
fn no_part_of_a_bad_row_passes_for_a_row_or_hides_from_the_count() {
    for (name, file, bad_lines) in [
        ("t/a.csv", "k,v\na,\"b\"\nc,\"d\"\n\"x\"y,\"first\nnot,row\nlast\"\n", 3),
        (
            "t/a.json",
            "{\"k\":\"a\",\"v\":\"b\"}\n{\"k\":\"c\",\"v\":\"d\"}\n{\"k\":\"cut{\"k\":1}{\"k\":2}{\"k\":3}\n",
            3,
        ),
    ] {
        let warehouse = Warehouse::new(None);
        warehouse.text(name, file);
        let (rows, found) = read(&warehouse.inspect_with("t", &with_rejects()));
        assert_eq!(rows, [["a", "b"], ["c", "d"]]);
        assert_eq!(found.len(), bad_lines);
    }
}
