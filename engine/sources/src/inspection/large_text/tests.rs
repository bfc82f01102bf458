//! Compares split with unsplit reading, and inference in batches with one pass, on seeded random files.

use arrow::array::RecordBatch;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_storage::files::Opened;
use skein_model::ids::{Generation, MigrationId, TableName};
use skein_model::inspection::{Inspection, TargetState};
use skein_model::plan::{BatchInput, PlanSource};
use skein_model::problem::Problem;
use skein_model::random::Random;
use skein_model::round::PartitionScope;
use skein_model::source::{
    JsonLinesFormat, LineReader, LinesFormat, OpenCsvFormat, ReadOptions, SourceFormat, SparkCsvOptions, TextFormat,
    TextScan, even_borders,
};

use super::borders::can_be_split;
use crate::read::tests::disk;
use crate::tests::{Warehouse, settled};
use crate::{read_input_as, survey_inputs};

const SEEDS: u64 = 120;
const LINE_ENDS: [&str; 5] = ["\n", "\n", "\r\n", "\r", "\n\r"];
const POLICY: &str = "{apiVersion: skein/v1, kind: MigrationPolicy, metadata: {name: p, owner: me}, \
                      spec: {source: {connection: legacy, include: ['*.*']}, target: {connection: lake}}}";

fn inspect_with(warehouse: &Warehouse, reading: &ReadOptions) -> Inspection {
    let target = TargetState { location: "/lake".to_owned(), occupied_by: None };
    warehouse.source().inspect_part(&TableName::new("music", "t"), target, (&PartitionScope::All, reading)).unwrap()
}

fn inspect(warehouse: &Warehouse, piece_bytes: u64, defers_above_bytes: Option<u64>, surveys: &[String]) -> Inspection {
    let scan = TextScan { piece_bytes, splits_uncounted: true, defers_above_bytes, surveys: surveys.to_vec() };
    inspect_with(warehouse, &ReadOptions { scan: Some(Box::new(scan)), ..ReadOptions::default() })
}

/// The results of the table's inference batches.
fn surveys(warehouse: &Warehouse, piece_bytes: u64, batch_bytes: u64) -> Vec<String> {
    let table = inspect(warehouse, piece_bytes, Some(0), &[]);
    let policy = skein_policy::parse(POLICY).unwrap();
    let id = MigrationId::derive(&policy.metadata.name, Generation(1), &table.dataset);
    let plan = skein_planner::inference::plan(&policy, id, Generation(1), &table.dataset, &table, batch_bytes).unwrap();
    let settings = table.deferred.unwrap();
    let run = |inputs| survey_inputs(&disk(), &plan.source, &settings, inputs, &|_| Ok(())).unwrap();
    plan.stages[0].batches.iter().map(|batch| run(&batch.inputs)).collect()
}

/// One record batch for each row, or the first problem.
fn rows(source: &PlanSource, file: u32, parts: &[Option<(u32, u32)>]) -> Result<Vec<RecordBatch>, Problem> {
    let open = |row_groups| read_input_as(&disk(), source, &BatchInput { file, row_groups }, 1, TextForm::Plain);
    parts.iter().flat_map(|part| open(*part).unwrap()).map(|row| row.map_err(|failure| failure.problem)).collect()
}

/// Returns the number of split files.
fn assert_pieces_equal_whole(source: &PlanSource, random: &mut Random, seed: u64) -> u64 {
    let mut split = 0;
    for (position, file) in (0..).zip(&source.files).filter(|(_, file)| !file.borders.is_empty()) {
        let pieces = u32::try_from(file.borders.len()).unwrap() + 1;
        let step: u32 = random.pick(&[1, 1, 2, 3]);
        let firsts = (0..pieces).step_by(step as usize);
        let parts: Vec<_> = firsts.map(|first| Some((first, step.min(pieces - first)))).collect();
        assert_eq!(rows(source, position, &parts), rows(source, position, &[None]), "seed {seed}");
        split += 1;
    }
    split
}

fn hive_format(random: &mut Random) -> SourceFormat {
    let skip_header_lines = random.pick(&[0, 0, 1, 3]);
    let skip_footer_lines = random.pick(&[0, 0, 1, 3]);
    let spark = SparkCsvOptions {
        separator: ",".to_owned(),
        quote: Some('"'),
        escape: Some('\\'),
        comment: Some('#'),
        header: true,
        null_text: String::new(),
        times: Default::default(),
    };
    match random.below(4) {
        0 => SourceFormat::Text(TextFormat {
            separators: vec![b',', 2, 3],
            escape: Some(b'\\'),
            skip_header_lines,
            skip_footer_lines,
            ..Default::default()
        }),
        1 => SourceFormat::OpenCsv(OpenCsvFormat { skip_header_lines, skip_footer_lines, ..Default::default() }),
        2 => SourceFormat::JsonLines(JsonLinesFormat {
            skip_header_lines,
            skip_footer_lines,
            null_empty_lines: true,
            ..Default::default()
        }),
        _ => SourceFormat::Lines(LinesFormat {
            reader: LineReader::SparkCsv(spark),
            skip_header_lines,
            skip_footer_lines,
            encoding: Default::default(),
            hive_version: Default::default(),
            writer_time_zone: None,
        }),
    }
}

#[test]
fn pieces_of_hive_text_have_the_rows_and_errors_of_the_whole_file() {
    let warehouse = Warehouse::new(Some(
        r#""t": {"serde": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe",
                 "columns": [{"name": "a", "type": "string"}, {"name": "b", "type": "string"}]}"#,
    ));
    let mut split = 0;
    for seed in 0..SEEDS {
        let mut random = Random(seed);
        let format = hive_format(&mut random);
        let mut text = random.pick(&["", "\u{feff}"]).to_owned();
        for number in 0..30 {
            if matches!(format, SourceFormat::JsonLines(_)) && !random.one_in(50) {
                text += &serde_json::json!({ "a": number.to_string() }).to_string();
            } else {
                let length = random.below(7);
                text.extend((0..length).map(|_| random.pick(&["a", "bc", "é", ",", "\"", "\\", "#", " ", "\u{feff}"])));
            }
            text += random.pick(&LINE_ENDS);
        }
        warehouse.text("t/0", if random.one_in(2) { text.trim_end() } else { &text });
        let mut source = PlanSource { format, ..warehouse.inspect("t").as_source().unwrap() };
        let piece_bytes = 1 + random.below(40);
        source.files.update(|file| file.borders = even_borders(file.bytes, piece_bytes));
        let opened = Opened::local(std::fs::File::open(warehouse.path("t/0")).unwrap()).unwrap();
        if can_be_split(&opened, &source.format, &source.files.at(0), &source.columns).unwrap() {
            split += assert_pieces_equal_whole(&source, &mut random, seed);
        }
    }
    assert!((SEEDS / 2..SEEDS).contains(&split), "{split} files were split");
}

/// In each list, the first value is the usual one, and the others change its type or mislead the search for a border.
const CSV_VALUES: [&[&str]; 5] = [
    &["1", "2.5", "", "12345678901234567890", "1e-3", "007"],
    &["1.234", "2.5", "\"3,5\"", "4"],
    &["2024-01-31", "2024-01-31T10:00:00", "2024-01-31T10:00:00Z", "NA", "n/a"],
    &["é", "total", "\u{feff}x", " x", "\"\"", "5\" disk", "\"open"],
    &["\"a\nb\"", "\"\r\n1,2,3\n\"", "\"\"\"\r\"\"\"", "\",\n,\""],
];
const JSON_VALUES: [&[&str]; 3] = [
    &["1", "2.5", "null", "\"é\\n\"", "12345678901234567890"],
    &[r#"{"x":1}"#, r#"{"y":[1],"X":0.5}"#, r#"{"z":"a1"}"#, r#"{"x":1,"x":2}"#],
    &["[]", "[1]", "[1.5]", r#"[{"k":true}]"#],
];

fn plain_file(random: &mut Random, columns: &[&[&str]], is_json: bool, separator: &str) -> Vec<u8> {
    // The last one is the partition key.
    let names = &["a", "b", "p"][..columns.len()];
    let mut text = random.pick(&["", "", "\u{feff}"]).to_owned();
    if !is_json {
        text += &(names.join(separator) + "\n");
    }
    for _ in 0..=random.below(30) {
        let mut fields = Vec::new();
        for (name, values) in names.iter().zip(columns) {
            let value = if random.one_in(12) { random.pick(values) } else { values[0] };
            if !is_json {
                fields.push(value.to_owned());
            } else if !random.one_in(5) {
                fields.push(format!("\"{name}\":{value}"));
            }
        }
        text += &if is_json { format!("{{{}}}", fields.join(",")) } else { fields.join(separator) };
        text += if is_json && random.one_in(2) { "" } else { random.pick(&LINE_ENDS) };
    }
    match random.below(10) {
        0 => "\u{feff}"
            .encode_utf16()
            .chain(text.replace('\u{feff}', "").encode_utf16())
            .flat_map(u16::to_le_bytes)
            .collect(),
        1 => text.chars().filter_map(|letter| u8::try_from(letter).ok()).collect(),
        2 => text.trim_end().into(),
        _ => text.into(),
    }
}

#[test]
fn inference_in_pieces_and_batches_equals_one_pass() {
    let mut split = 0;
    for seed in 0..SEEDS {
        let mut random = Random(seed);
        let is_json = random.one_in(3);
        let description = match random.below(6) {
            0 if !is_json => {
                Some(r#""t": {"csv": {"header": false, "skip_lines": 1}, "partition_columns": {"p": "string"}}"#)
            }
            _ => None,
        };
        let warehouse = Warehouse::new(description);
        let values: &[_] = if is_json { &JSON_VALUES } else { &CSV_VALUES };
        let columns: Vec<_> = (0..=random.below(3)).map(|_| random.pick(values)).collect();
        let separator = random.pick(&[",", ";"]);
        let write = |number: u64, random: &mut Random| {
            let path = warehouse.path(&format!("t/p=1/{number}.{}", if is_json { "jsonl" } else { "csv" }));
            std::fs::write(path, plain_file(random, &columns, is_json, separator)).unwrap();
        };
        for number in 0..=random.below(3) {
            write(2 * number, &mut random);
        }
        let piece_bytes = 10 + random.below(70);
        let surveys = surveys(&warehouse, piece_bytes, random.pick(&[1, 150, 10_000]));
        if random.one_in(4) {
            write(random.below(5), &mut random);
        }

        let mut found = inspect(&warehouse, piece_bytes, None, &surveys);
        assert_eq!(found, inspect(&warehouse, piece_bytes, None, &[]), "seed {seed}");
        if let Some(source) = found.as_source() {
            split += assert_pieces_equal_whole(&source, &mut random, seed);
        }
        found.files.update(|file| (file.borders, file.row_groups) = Default::default());
        assert_eq!(settled("", found), warehouse.inspect("t"), "seed {seed}");
    }
    assert!(split > SEEDS / 2, "{split} files were split");
}

#[test]
fn a_file_with_line_breaks_in_every_row_is_split_and_not_read_again() {
    let warehouse = Warehouse::new(None);
    warehouse.text("t/a.csv", &format!("text,original\n{}", "\"one\ntwo,\nthree\",1\n".repeat(50)));
    for batch_bytes in [1, 10_000] {
        // Only a survey that is used can bring this name in.
        let renamed: Vec<_> =
            surveys(&warehouse, 50, batch_bytes).iter().map(|one| one.replace("original", "stored")).collect();
        let found = inspect(&warehouse, 50, None, &renamed);
        assert_eq!(found.columns[1].name, "stored");
        assert_eq!(found.files.at(0).row_groups.len(), 19);
    }
}

#[test]
fn a_sample_reads_the_beginnings_of_few_files() {
    let warehouse = Warehouse::new(None);
    for number in 0..9 {
        warehouse.text(&format!("t/{number}.csv"), &format!("a,b\n{}broken\n", "1,2\n".repeat(1000)));
    }
    let found = inspect_with(&warehouse, &ReadOptions { sampled_files: Some(3), ..ReadOptions::default() });
    assert_eq!(found.problems, []);
    assert_eq!(found.files.len(), 3);
}
