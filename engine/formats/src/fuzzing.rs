//! What must hold of the readers of file formats, whatever bytes they get.
//!
//! The targets of `engine/fuzz` call the public functions here, which panic when a reader does what it must not.

use std::io::{self, Cursor, Read, Write};

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use skein_engine_rows::types::source_schema;
use skein_engine_storage::files::Opened;
use skein_model::connection::HiveVersion;
use skein_model::evidence::ColumnReading;
use skein_model::source::{
    JsonLinesFormat, LineReader, LinesFormat, OpenCsvFormat, OpenXOptions, RuleInputs, SourceColumn, TextFormat,
};
use skein_model::types::DataType;

use super::text::plain::{self, PlainReader, PlainSettings, TextFile};
use super::text::{self, Record, TextReader};
use super::{avro, orc};

/// Plain bytes at which unpacking is given up: a small input may hold any number of zeros.
const MOST_PLAIN_BYTES: u64 = 8 << 20;
/// Rows of one batch, when all are read at once.
const ALL: usize = 1 << 20;

/// Gives a few bytes at a time, so that every boundary falls somewhere.
struct Trickle<R> {
    stream: R,
    most: usize,
}

impl<R: Read> Read for Trickle<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let most = self.most.min(buffer.len());
        self.stream.read(&mut buffer[..most])
    }
}

/// An input's first byte, and the rest.
fn choice(bytes: &[u8]) -> (u8, &[u8]) {
    bytes.split_first().map_or((0, bytes), |(first, rest)| (*first, rest))
}

fn columns(types: &[&str]) -> Vec<SourceColumn> {
    let column = |(index, text): (usize, &&str)| SourceColumn {
        name: format!("c{index}"),
        data_type: text.parse().expect("it is a type of Hive"),
        partition: false,
    };
    types.iter().enumerate().map(column).collect()
}

/// What was read to the end, or why not.
type AllRows = Result<(RecordBatch, Vec<ColumnReading>), String>;

fn rows(bytes: &[u8], piece: usize, batch_rows: usize, columns: &[SourceColumn], record: Record) -> AllRows {
    let stream = Trickle { stream: Cursor::new(bytes.to_vec()), most: piece };
    let mut reader = TextReader::new(Box::new(stream), columns, record).expect("the settings are supported");
    let mut batches = Vec::new();
    while let Some(batch) = reader.next_batch(batch_rows).map_err(|error| error.to_string())? {
        assert!((1..=batch_rows).contains(&batch.num_rows()));
        batches.push(batch);
    }
    assert_eq!(reader.account().imbalance(), None);
    let all = concat_batches(&source_schema(columns), &batches).map_err(|error| error.to_string())?;
    Ok((all, reader.unparsable().to_vec()))
}

/// However a file is cut into pieces and batches, its rows are the same, or the same is wrong.
fn same_rows(bytes: &[u8], types: &[&str], record: impl Fn() -> Record) {
    let columns = columns(types);
    let whole = rows(bytes, usize::MAX, ALL, &columns, record());
    let pieces = rows(bytes, 3, 2, &columns, record());
    assert!(whole == pieces, "{whole:?}\nand\n{pieces:?}");
}

const VERSIONS: [HiveVersion; 4] = [HiveVersion::Any, HiveVersion::V2, HiveVersion::V3, HiveVersion::V4];
const PLAIN: [&str; 11] = [
    "int",
    "string",
    "double",
    "decimal(10,2)",
    "date",
    "timestamp",
    "boolean",
    "char(3)",
    "varchar(2)",
    "binary",
    "tinyint",
];
const NESTED: [&str; 4] =
    ["array<int>", "map<string,array<double>>", "struct<a:int,b:array<struct<c:date,d:string>>>", "bigint"];

/// LazySimpleSerDe.
pub fn text(bytes: &[u8]) {
    let (first, rest) = choice(bytes);
    let mut format = TextFormat::default();
    if first & 1 > 0 {
        format.separators = vec![b',', b';', b':', b'|', 5, 6, 7, 8];
    }
    format.escape = (first & 2 > 0).then_some(b'\\');
    format.last_column_takes_rest = first & 4 > 0;
    (format.skip_header_lines, format.skip_footer_lines) = (u32::from(first >> 4) % 3, u32::from(first >> 6));
    format.hive_version = Some(VERSIONS[usize::from(first >> 4) % VERSIONS.len()]);
    let types = if first & 8 > 0 { NESTED.as_slice() } else { PLAIN.as_slice() };
    same_rows(rest, types, || Record::Delimited(format.clone()));
}

/// OpenCSVSerde.
pub fn opencsv(bytes: &[u8]) {
    let (first, rest) = choice(bytes);
    let mut format = OpenCsvFormat::default();
    if first & 1 > 0 {
        (format.separator, format.quote, format.escape) = (b'\t', b'\'', b'\'');
    }
    format.skip_header_lines = u32::from(first >> 4) % 3;
    same_rows(rest, &["string"; 4], || Record::OpenCsv(format.clone()));
}

/// JsonSerDe; what another reader of JSON takes for objects is taken here.
pub fn json_lines(bytes: &[u8]) {
    let (first, rest) = choice(bytes);
    let types = if first & 1 > 0 { NESTED.as_slice() } else { PLAIN.as_slice() };
    let hive_version = VERSIONS[usize::from(first >> 4) % VERSIONS.len()];
    same_rows(rest, types, || Record::JsonLines(JsonLinesFormat { hive_version, ..JsonLinesFormat::default() }));
    let lines = rest.split(|byte| b"\r\n".contains(byte));
    for line in lines.filter_map(|line| std::str::from_utf8(line).ok()) {
        let line = line.trim_start_matches('\u{feff}');
        if let Ok(serde_json::Value::Object(_)) = serde_json::from_str(line) {
            let found = text::json_syntax(line);
            assert!(found.is_ok(), "{line:?}: {found:?}");
        }
    }
}

/// OpenX's JsonSerDe, and Spark's JSON.
pub fn other_json(bytes: &[u8]) {
    let (first, rest) = choice(bytes);
    let types = if first & 1 > 0 { NESTED.as_slice() } else { &["int", "string", "double"] };
    let options = OpenXOptions { ignore_malformed: first & 2 > 0, null_for_invalid: true, ..OpenXOptions::default() };
    let reader = if first & 4 > 0 { LineReader::OpenX(options) } else { LineReader::SparkJson(Default::default()) };
    let format = LinesFormat {
        reader,
        skip_header_lines: 0,
        skip_footer_lines: 0,
        encoding: Default::default(),
        hive_version: HiveVersion::Any,
        writer_time_zone: None,
    };
    same_rows(rest, types, || Record::Lines(format.clone()));
}

/// CSV without a description.
pub fn plain_csv(bytes: &[u8]) {
    let (first, rest) = choice(bytes);
    let text = |bit: u8, text: &str| (first & bit > 0).then(|| text.to_owned());
    let settings = PlainSettings {
        is_json: Some(false),
        header: Some(first & 2 > 0),
        pad_short_rows: first & 4 > 0,
        quote: text(8, if first & 16 > 0 { "" } else { "\"" }),
        escape: text(32, "\\"),
        ..PlainSettings::default()
    };
    read_as_surveyed(rest, settings, first & 1 > 0);
}

/// JSON without a description.
pub fn plain_json(bytes: &[u8]) {
    let (first, rest) = choice(bytes);
    read_as_surveyed(rest, PlainSettings { is_json: Some(true), ..PlainSettings::default() }, first & 1 > 0);
}

/// The reader finds the rows and bad lines that the survey has counted, whether or not the survey was made in pieces.
fn read_as_surveyed(bytes: &[u8], settings: PlainSettings, rejects_lines: bool) {
    let rules = RuleInputs { rejects_lines, keeps_spellings: true, ..RuleInputs::default() };
    let settings = PlainSettings { rules, ..settings };
    let stream = || Box::new(Trickle { stream: Cursor::new(bytes.to_vec()), most: 3 }) as Box<dyn Read + Send>;
    let Ok(found) = plain::survey(&|| Ok(stream()), "f", &settings, u64::MAX) else { return };
    let file = file_of(bytes);
    if text::is_seekable(&file, "f").expect("it can be read") {
        let split = TextFile { file: &file, name: "f", settings: &settings, piece_bytes: 16, threads: 1 }.survey();
        let split = split.expect("one pass over the file has succeeded");
        assert_eq!(split.format, found.format);
        assert!(split.rows == found.rows || split.has_doubtful_blanks, "{} and {} rows", split.rows, found.rows);
    }
    let column = |(name, data_type)| SourceColumn { name, data_type, partition: false };
    let columns: Vec<SourceColumn> = found.fields.columns(&mut Vec::new()).into_iter().map(column).collect();
    let mut reader = PlainReader::new(stream(), &columns, &found.format).expect("the survey has read the header");
    if rejects_lines {
        reader.account().set_bad_lines_aside();
    }
    let mut rows = 0;
    while let Some(batch) = reader.next_batch(2).expect("the inferred types hold every value") {
        rows += batch.num_rows() + reader.account().take_bad_lines().len();
    }
    assert_eq!(reader.account().imbalance(), None);
    if !found.has_doubtful_blanks {
        assert_eq!(rows as u64, found.rows);
    }
}

/// A file of these bytes that has no name.
fn file_of(bytes: &[u8]) -> Opened {
    let mut file = tempfile::tempfile().expect("a temporary file can be created");
    file.write_all(bytes).expect("it can be written");
    Opened::local(file).expect("it has a length")
}

/// Packed text: unpacked, and the same when it is asked for in small pieces.
pub fn packed_text(bytes: &[u8]) {
    let (first, rest) = choice(bytes);
    let names = ["f", "f.gz", "f.bz2", "f.zst", "f.deflate", "f.snappy", "f.lz4"];
    let name = names[usize::from(first) % names.len()];
    let file = file_of(rest);
    let plain = |piece: usize| -> Result<Vec<u8>, String> {
        let mut plain = Vec::new();
        let stream = text::open(&file, name).map_err(|error| error.to_string())?;
        let mut stream = Trickle { stream: stream.take(MOST_PLAIN_BYTES), most: piece };
        stream.read_to_end(&mut plain).map_err(|error| error.to_string())?;
        Ok(plain)
    };
    assert!(plain(usize::MAX) == plain(7), "{name}");
}

/// Avro's header and blocks, as the decoder is given them: the rows are those that were counted.
pub fn avro_blocks(bytes: &[u8]) {
    if let Ok((counted, given)) = avro::counted_and_given(file_of(bytes)) {
        assert_eq!(counted, given);
    }
}

/// What ORC's tail is looked at for before the decoder sees it.
pub fn orc_tail(bytes: &[u8]) {
    // Whatever it says; it must end.
    drop(orc::look_at(file_of(bytes)));
}

/// Types of columns: what is shown of one is read as the same.
pub fn hive_type(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    if let Ok(data_type) = text.parse::<DataType>() {
        assert_eq!(data_type.to_string().parse::<DataType>(), Ok(data_type), "{text:?}");
    }
}

#[cfg(test)]
mod tests {
    use skein_engine_testing::{has_fuzz_target, run_corpus};

    use super::*;

    /// The name of a fuzz target and of its corpus, and the function that it calls.
    type Target = (&'static str, fn(&[u8]));

    const TARGETS: [Target; 10] = [
        ("text", text),
        ("opencsv", opencsv),
        ("json_lines", json_lines),
        ("other_json", other_json),
        ("plain_csv", plain_csv),
        ("plain_json", plain_json),
        ("packed_text", packed_text),
        ("avro_blocks", avro_blocks),
        ("orc_tail", orc_tail),
        ("hive_type", hive_type),
    ];

    #[test]
    fn the_corpus_and_changes_of_it_go_through_every_reader() {
        for (name, read) in TARGETS {
            run_corpus(name, read);
        }
    }

    #[test]
    fn every_reader_has_a_fuzz_target_of_its_name() {
        for (name, _) in TARGETS {
            assert!(has_fuzz_target(name), "{name}");
        }
    }
}
