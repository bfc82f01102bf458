//! Tables of SequenceFile and RCFile: every SerDe and codec, with columns that were added, dropped or widened after Hive wrote the file.

use serde_json::Value as Json;
use skein_model::random::Random;
use skein_model::types::DataType;

use super::files::{self, Made, Writer, Written};
use super::json;
use super::text::{self, Text, any_type};
use super::value::Value;
use crate::table::{CSV, Classes, JSON, RC, RC_BINARY, SEQUENCE, SEQUENCE_BINARY, Table};

/// Rows of a file: so few that a short run reaches all [`kinds`].
const ROWS: usize = 60;
/// Rows that give each of [`TEXT_SERDES`] to each version of Hive.
pub(crate) const ROWS_OF_TEXT: u64 = 12 * ROWS as u64;
const CODECS: [&str; 6] = ["DefaultCodec", "DeflateCodec", "GzipCodec", "BZip2Codec", "SnappyCodec", "Lz4Codec"];

/// Classes, and a codec with its type of compression.
type Kind = (Classes, Option<(&'static str, &'static str)>);
/// Classes, and what makes lines for their SerDe.
type TextSerde = (Classes, fn(&mut Random) -> Text);

pub(crate) const TEXT_SERDES: [TextSerde; 4] = [
    (SEQUENCE, text::lazy),
    (RC, text::lazy),
    (Classes { serde: CSV.serde, ..SEQUENCE }, text::csv),
    (Classes { serde: JSON.serde, ..SEQUENCE }, json::json),
];

/// Each container with each of its own SerDes, compressed in each way.
pub(crate) fn kinds() -> impl Iterator<Item = Kind> + Clone {
    [SEQUENCE, SEQUENCE_BINARY, RC, RC_BINARY].into_iter().flat_map(|classes| {
        let types: &[&str] = if classes.input == RC.input { &["BLOCK"] } else { &["RECORD", "BLOCK"] };
        let compressed = types.iter().flat_map(|kind| CODECS.map(|codec| Some((codec, *kind))));
        // Hive writes RCFile with bzip2 and then shows no rows of it, so Skein refuses it.
        let compressed =
            compressed.filter(move |way| classes.input != RC.input || *way != Some(("BZip2Codec", "BLOCK")));
        compressed.chain([None]).map(move |compression| (classes, compression))
    })
}

/// A table whose file Hive writes.
pub(crate) fn written(random: &mut Random, (classes, compression): Kind) -> Made {
    // Presence bits come in bytes, so rows have more than 8 and 16 columns too.
    let mut types: Vec<String> = (0..=random.place(17)).map(|_| any_type(random, 3)).collect();
    let is_text = [SEQUENCE, RC].contains(&classes);
    if !is_text {
        types.insert(0, format!("map<{},int>", random.pick(&["tinyint", "float", "char(2)", "binary", "timestamp"])));
    }
    let mut made = made(random, classes, &types);
    made.rows.truncate(ROWS);
    if is_text && random.one_in(2) {
        made.table.storage.insert("escape.delim".to_owned(), "\\".to_owned());
    }
    for value in made.rows.iter_mut().flatten() {
        lengthen(random, value);
        // LazyBinaryColumnarSerDe refuses to write an empty binary. The mark of an empty string must stay a byte in its place.
        if classes == RC_BINARY && *value == Value::Bytes(Vec::new()) {
            *value = Value::Bytes(vec![0xbf]);
        }
    }
    if random.one_in(2) {
        alter(random, &mut made);
    }
    let mut set = |name: &str, value: &str| made.table.properties.insert(format!("set.{name}"), value.to_owned());
    if let Some((codec, kind)) = compression {
        set("hive.exec.compress.output", "true");
        set("mapreduce.output.fileoutputformat.compress.codec", &format!("org.apache.hadoop.io.compress.{codec}"));
        set("mapreduce.output.fileoutputformat.compress.type", kind);
    }
    set("io.seqfile.compress.blocksize", random.pick(&["500", "1000000"]));
    set("hive.io.rcfile.record.interval", random.pick(&["7", "25", "1000"]));
    set("hive.exec.rcfile.use.explicit.header", random.pick(&["true", "false"]));
    made
}

/// A table of binary dates and timestamps.
pub(crate) fn of_times(random: &mut Random) -> Made {
    let classes = if random.one_in(2) { SEQUENCE_BINARY } else { RC_BINARY };
    made(random, classes, &["timestamp", "date", "array<struct<t:timestamp>>"].map(str::to_owned))
}

/// Lines that Hive would not write, in a container.
pub(crate) fn of_text(random: &mut Random, (classes, generator): TextSerde) -> Text {
    let mut text = generator(random);
    text.table.classes = classes;
    text.lines.truncate(ROWS);
    if classes == SEQUENCE && random.one_in(4) {
        text.table.storage.insert("serialization.encoding".to_owned(), "ISO-8859-1".to_owned());
    }
    // Unlike a line, a record can hold line breaks.
    for line in &mut text.lines {
        if random.one_in(30) {
            line.insert(random.place(line.len() + 1), b'\n');
        }
    }
    text
}

fn made(random: &mut Random, classes: Classes, types: &[String]) -> Made {
    let table = Table::new(classes, &types.iter().map(String::as_str).collect::<Vec<_>>());
    let column = |(name, text): &(String, String)| Written {
        name: name.clone(),
        data_type: text.parse().expect("it is one of Hive's types"),
        form: Json::Null,
    };
    let columns: Vec<Written> = table.columns.iter().map(column).collect();
    let writer = Writer::Hive(random.place(3));
    let rows = files::rows(random, &columns, &writer);
    Made { table, writer, columns, rows }
}

/// Makes a few values longer than one byte can count, and fewer longer than a codec's buffer or the distance of sync markers.
fn lengthen(random: &mut Random, value: &mut Value) {
    match value {
        Value::List(items) if random.one_in(20) => *items = items.iter().cycle().take(130).cloned().collect(),
        Value::Bytes(bytes) if random.one_in(20) => *bytes = bytes.repeat(if random.one_in(20) { 60_000 } else { 60 }),
        _ => {}
    }
}

/// Changes the table as `ALTER TABLE` does, and leaves the file.
fn alter(random: &mut Random, made: &mut Made) {
    for ((_, text), written) in made.table.columns.iter_mut().zip(&made.columns) {
        *text = match &written.data_type {
            _ if random.one_in(2) => continue,
            DataType::Int => "bigint".to_owned(),
            DataType::Decimal { .. } => random.pick(&["decimal(12,4)", "decimal(4,1)", "decimal(38,10)"]).to_owned(),
            // Skein refuses binary strings that are longer than their column.
            DataType::Varchar { .. } | DataType::Char { .. } => {
                random.pick(&["string", "varchar(7)", "char(9)"]).to_owned()
            }
            DataType::Struct(_) => format!("{},later:int>", &text[..text.len() - 1]),
            _ => continue,
        };
    }
    let columns = &mut made.table.columns;
    if columns.len() > 1 && random.one_in(3) {
        columns.pop();
    } else {
        columns.extend((0..=random.place(3)).map(|index| (format!("later{index}"), any_type(random, 1))));
    }
}
