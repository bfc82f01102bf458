//! Lines for RegexSerDe and MultiDelimitSerDe, in other encodings, and with timestamps in a table's own forms.

use skein_model::random::Random;
use skein_model::time::pattern::TimePattern;

use super::text::{Text, any_type, odd_value};
use crate::table::{Classes, LAZY, Table};

const LINES: usize = 200;

/// Lines of fields near their types' grammar, some with too few or too many of them.
fn separated(random: &mut Random, classes: Classes, separator: &str) -> Text {
    let types: Vec<String> = (0..=random.place(3)).map(|_| any_type(random, 0).replace("binary", "string")).collect();
    let mut line = || {
        let count = types.len() + usize::from(random.one_in(10)) - usize::from(random.one_in(10));
        let fields: Vec<Vec<u8>> = (0..count).map(|index| odd_value(random, &types[index % types.len()])).collect();
        fields.join(separator.as_bytes()).into_iter().filter(|byte| !b"\r\n".contains(byte)).collect()
    };
    let lines = (0..LINES).map(|_| line()).collect();
    Text { table: Table::new(classes, &types.iter().map(String::as_str).collect::<Vec<_>>()), lines }
}

pub(crate) fn regex(random: &mut Random) -> Text {
    let mut text = separated(random, Classes { serde: "org.apache.hadoop.hive.serde2.RegexSerDe", ..LAZY }, ";");
    let groups: Vec<&str> =
        text.table.columns.iter().map(|_| *random.pick(&[&"([^;]*)", &"(.*?)", &r"(\S+)?", &"(.{0,12})"])).collect();
    text.table
        .storage
        .insert("input.regex".to_owned(), format!("{}{}", random.pick(&["", "^", "^(?!-)"]), groups.join(";")));
    text
}

pub(crate) fn long_separators(random: &mut Random) -> Text {
    let separator = *random.pick(&[&"|~|", &"::", &"é-", &"11", &".*"]);
    let mut text =
        separated(random, Classes { serde: "org.apache.hadoop.hive.serde2.MultiDelimitSerDe", ..LAZY }, separator);
    text.table.storage.insert("field.delim".to_owned(), separator.to_owned());
    text
}

pub(crate) fn own_timestamps(random: &mut Random) -> Text {
    let patterns = [
        "dd/MM/yyyy HH:mm",
        "yyyy-MM-dd'T'HH:mm:ss'Z'",
        "yyyy-MM-dd'T'HH:mm:ss.SSSZ",
        "yyyyMMddHHmmss",
        "M/d/yyyy h:mm:ss a",
        "dd-MMM-yyyy",
        "dd/MMM/yyyy:HH:mm:ss Z",
    ];
    let pattern: TimePattern = random.pick(&patterns.each_ref()).parse().expect("its letters are supported");
    let mut table = Table::new(LAZY, &["timestamp"]);
    let millis = if !pattern.to_string().ends_with("mmss") && random.one_in(3) { ",millis" } else { "" };
    table.storage.insert("timestamp.formats".to_owned(), format!("{pattern}{millis}"));
    let line = |_| {
        let seconds = (random.bits() % 4_000_000_000).cast_signed();
        let text = pattern.format(seconds).replace("+0000", random.pick(&["+0000", "-0530", "+01:00", "Z"]));
        match random.place(8) {
            0 => return odd_value(random, "timestamp").into_iter().filter(|byte| !b"\r\n".contains(byte)).collect(),
            1 => format!("{seconds}123"),
            2 => text.replacen("/0", "/", 1),
            3 => text.to_lowercase(),
            4 => text.replacen("02", "31", 1),
            _ => text,
        }
        .into_bytes()
    };
    Text { lines: (0..LINES).map(line).collect(), table }
}

/// Every byte of a single-byte encoding, or characters from the common rows of one with two bytes.
pub(crate) fn encoded(random: &mut Random) -> Text {
    let single = [
        "windows-1250",
        "cp1251",
        "windows-1253",
        "windows-1254",
        "windows-1255",
        "windows-1256",
        "windows-1257",
        "KOI8-R",
        "KOI8-U",
        "IBM866",
        "ISO-8859-2",
        "ISO-8859-5",
        "ISO-8859-7",
        "ISO-8859-9",
        "ISO-8859-15",
    ];
    let double = [
        ("GBK", 0xb0..=0xd6, 0x40..=0x7e),
        ("GB2312", 0xa1..=0xa1, 0xa1..=0xfe),
        ("GB18030", 0xb0..=0xd6, 0xa1..=0xfe),
        ("Big5", 0xa4..=0xc5, 0x40..=0x7e),
        ("Shift_JIS", 0x81..=0x81, 0x40..=0x7e),
        ("Shift_JIS", 0x81..=0x81, 0x80..=0xac),
        ("MS932", 0x89..=0x97, 0x40..=0x7e),
        ("EUC-JP", 0xa1..=0xa1, 0xa1..=0xfe),
        ("EUC-KR", 0xb0..=0xc8, 0xa1..=0xfe),
    ];
    let (name, lines): (&str, Vec<Vec<u8>>) = if random.one_in(2) {
        (*random.pick(&single.each_ref()), (128..=255).map(|byte| vec![b'a', byte, b'|', b'1']).collect())
    } else {
        let (name, firsts, seconds) = random.pick(&double.each_ref()).clone();
        let firsts: Vec<u8> = firsts.collect();
        (name, seconds.map(|second| vec![firsts[random.place(firsts.len())], second, b'|', b'1']).collect())
    };
    let mut table = Table::new(LAZY, &["string", "int"]);
    table.storage.extend(
        [("field.delim", "|"), ("serialization.encoding", name)].map(|(key, value)| (key.to_owned(), value.to_owned())),
    );
    Text { table, lines }
}
