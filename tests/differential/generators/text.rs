//! Tables of text: random lines near the grammar of each SerDe.
//!
//! In: random numbers. Out: a table's description and its lines. Not here: what the lines mean.

use skein_model::random::Random;

use crate::table::{CSV, LAZY, Table};

/// Lines of a table.
const LINES: usize = 500;

/// A table with its lines.
#[derive(Debug, Clone)]
pub(crate) struct Text {
    pub(crate) table: Table,
    pub(crate) lines: Vec<Vec<u8>>,
}

const PLAIN_TYPES: [&str; 21] = [
    "boolean",
    "tinyint",
    "smallint",
    "int",
    "bigint",
    "float",
    "double",
    "decimal(10,0)",
    "decimal(5,2)",
    "decimal(38,18)",
    "decimal(38,0)",
    "string",
    "string",
    "char(5)",
    "varchar(4)",
    "binary",
    "date",
    "date",
    "timestamp",
    "timestamp",
    "int",
];
const KEY_TYPES: [&str; 8] = ["string", "int", "bigint", "date", "decimal(5,2)", "varchar(2)", "boolean", "double"];

/// A type that nests at most `depth` levels.
pub(crate) fn any_type(random: &mut Random, depth: usize) -> String {
    match if depth > 0 { random.place(12) } else { 11 } {
        0 => format!("array<{}>", any_type(random, depth - 1)),
        1 => format!("map<{},{}>", random.pick(&KEY_TYPES), any_type(random, depth - 1)),
        2 => {
            let fields: Vec<String> =
                (0..=random.place(3)).map(|index| format!("f{index}:{}", any_type(random, depth - 1))).collect();
            format!("struct<{}>", fields.join(","))
        }
        _ => random.pick(&PLAIN_TYPES).to_owned(),
    }
}

fn types(random: &mut Random, depth: usize) -> Vec<String> {
    (0..=random.place(4)).map(|_| any_type(random, depth)).collect()
}

fn table(classes: crate::table::Classes, types: &[String]) -> Table {
    Table::new(classes, &types.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Lines for LazySimpleSerDe.
pub(crate) fn lazy(random: &mut Random) -> Text {
    let types = types(random, 3);
    lazy_of(random, &types)
}

/// Lines for LazySimpleSerDe whose columns have these types.
pub(crate) fn lazy_of(random: &mut Random, types: &[String]) -> Text {
    let mut table = table(LAZY, types);
    let mut separators: Vec<u8> = (1..=8).collect();
    // Spark and Hive write both, one of them, or none.
    if !random.one_in(4) {
        separators[0] = *random.pick(&[&b',', &b'\t', &b'|', &b';', &b' ', &b':', &b'1']);
        let text = char::from(separators[0]).to_string();
        if random.one_in(2) {
            table.storage.insert("serialization.format".to_owned(), text.clone());
        }
        table.storage.insert("field.delim".to_owned(), text);
    }
    for (level, name) in [(1, "colelction.delim"), (2, "mapkey.delim")] {
        if random.one_in(2) {
            separators[level] = *random.pick(&[&b'-', &b'#', &b'$', &b':', &b'=', &b'.', &b',']);
            table.storage.insert(name.to_owned(), char::from(separators[level]).to_string());
        }
    }
    let escape = random.one_in(3).then(|| *random.pick(&[&b'\\', &b'\\', &b'!', &b'"']));
    if let Some(escape) = escape {
        table.storage.insert("escape.delim".to_owned(), char::from(escape).to_string());
    }
    if random.one_in(4) {
        let null = random.pick(&["", "NULL", "null", "-", "\\\\N", "0"]);
        table.storage.insert("serialization.null.format".to_owned(), null.to_owned());
    }
    if random.one_in(6) {
        table.storage.insert("serialization.last.column.takes.rest".to_owned(), "true".to_owned());
    }
    scattered(random, &mut table);
    let lines = (0..LINES)
        .map(|_| {
            let mut line = Vec::new();
            let wanted = types.len() + usize::from(random.one_in(8)) - usize::from(random.one_in(8));
            for index in 0..wanted {
                if index > 0 {
                    line.push(separators[0]);
                }
                let data_type = types.get(index).map_or("string", String::as_str);
                delimited(random, data_type, 1, &separators, escape, &mut line);
            }
            disturbed(random, line, &separators[..4], escape)
        })
        .collect();
    Text { table, lines }
}

/// Moves a property from the SerDe to the table now and then, or gives it to both with different values.
fn scattered(random: &mut Random, table: &mut Table) {
    for (key, value) in table.storage.clone() {
        match random.place(12) {
            0 => {
                table.storage.remove(&key);
                table.properties.insert(key, value);
            }
            1 => {
                table.storage.insert(key.clone(), "/".to_owned());
                table.properties.insert(key, value);
            }
            _ => {}
        }
    }
}

/// A field of `data_type`, as LazySimpleSerDe writes nested ones, with odd values.
fn delimited(
    random: &mut Random,
    data_type: &str,
    level: usize,
    separators: &[u8],
    escape: Option<u8>,
    line: &mut Vec<u8>,
) {
    let separator = separators.get(level).copied().unwrap_or(b'?');
    let inner = |text: &str, prefix: &str| -> Option<String> {
        text.strip_prefix(prefix)?.strip_prefix('<')?.strip_suffix('>').map(str::to_owned)
    };
    if random.one_in(15) {
        line.extend(random.pick(&["\\N", "", "NULL"]).as_bytes());
    } else if let Some(element) = inner(data_type, "array") {
        for item in 0..random.place(4) {
            if item > 0 {
                line.push(separator);
            }
            delimited(random, &element, level + 1, separators, escape, line);
        }
    } else if let Some(entry) = inner(data_type, "map") {
        let (key, value) = split_types(&entry);
        let between = separators.get(level + 1).copied().unwrap_or(b'?');
        for item in 0..random.place(4) {
            if item > 0 {
                line.push(separator);
            }
            delimited(random, &key, level + 2, separators, escape, line);
            if !random.one_in(12) {
                line.push(between);
                delimited(random, &value, level + 2, separators, escape, line);
            }
        }
    } else if let Some(fields) = inner(data_type, "struct") {
        for (index, field) in fields_of(&fields).iter().enumerate() {
            if random.one_in(15) {
                break;
            }
            if index > 0 {
                line.push(separator);
            }
            let (_, field_type) = field.split_once(':').expect("a field has a type");
            delimited(random, field_type, level + 1, separators, escape, line);
        }
    } else {
        let value = odd_value(random, data_type);
        for byte in value {
            if separators[..3].contains(&byte) && !random.one_in(6) {
                match escape {
                    Some(escape) => line.extend([escape, byte]),
                    None => line.push(b'_'),
                }
            } else {
                line.push(byte);
            }
        }
    }
}

/// Key and value of a map's type.
fn split_types(entry: &str) -> (String, String) {
    let parts = fields_of(entry);
    (parts[0].clone(), parts[1..].join(","))
}

/// Parts between commas that are in no brackets.
pub(crate) fn fields_of(text: &str) -> Vec<String> {
    let (mut parts, mut depth) = (vec![String::new()], 0);
    for character in text.chars() {
        match character {
            '<' | '(' => depth += 1,
            '>' | ')' => depth -= 1,
            ',' if depth == 0 => {
                parts.push(String::new());
                continue;
            }
            _ => {}
        }
        parts.last_mut().expect("there is a first").push(character);
    }
    parts
}

/// Lines for OpenCSVSerde.
pub(crate) fn csv(random: &mut Random) -> Text {
    let count = random.place(4) + 1;
    csv_of(random, count)
}

/// Lines for OpenCSVSerde with `count` columns.
pub(crate) fn csv_of(random: &mut Random, count: usize) -> Text {
    let mut table = table(CSV, &vec!["string".to_owned(); count]);
    let (mut separator, mut quote, mut escape) = (b',', b'"', b'\\');
    if random.one_in(2) {
        separator = *random.pick(&[&b';', &b'\t', &b'|', &b',']);
        table.storage.insert("separatorChar".to_owned(), char::from(separator).to_string());
    }
    if random.one_in(3) {
        quote = *random.pick(&[&b'\'', &b'"']);
        table.storage.insert("quoteChar".to_owned(), char::from(quote).to_string());
    }
    if random.one_in(3) {
        escape = *random.pick(&[&b'\\', &b'"', &b'!']);
        table.storage.insert("escapeChar".to_owned(), char::from(escape).to_string());
    }
    scattered(random, &mut table);
    let lines = (0..LINES)
        .map(|_| {
            let mut line = Vec::new();
            let wanted = count + usize::from(random.one_in(8)) - usize::from(random.one_in(8));
            for index in 0..wanted {
                if index > 0 {
                    line.push(separator);
                }
                let quoted = random.one_in(2);
                if quoted {
                    line.extend(random.pick(&["", "", "", "", " ", "x", "  ", "\u{a0}"]).as_bytes());
                    line.push(quote);
                }
                for byte in odd_value(random, "string") {
                    if byte == quote && !random.one_in(4) {
                        line.push(*random.pick(&[&quote, &escape]));
                    }
                    line.push(byte);
                }
                if quoted && !random.one_in(20) {
                    line.push(quote);
                    line.extend(random.pick(&["", "", "", "", " ", "x", "\u{3000}"]).as_bytes());
                }
            }
            disturbed(random, line, &[separator, quote, quote, escape], Some(escape))
        })
        .collect();
    Text { table, lines }
}

/// `line` with some bytes changed, now and then. Line ends are left out: lines are cut in a test of their own.
fn disturbed(random: &mut Random, mut line: Vec<u8>, marks: &[u8], escape: Option<u8>) -> Vec<u8> {
    const PLAIN: &[u8] = b" 019.-+eE:TZtfNaxX\\\"'\t\0\x0b\x1f,;{}[]";
    while random.one_in(4) {
        let byte = match random.place(4) {
            0 => marks[random.place(marks.len())],
            1 => escape.unwrap_or(b'\\'),
            _ => PLAIN[random.place(PLAIN.len())],
        };
        let at = random.place(line.len() + 1);
        match random.place(3) {
            0 if at < line.len() => line[at] = byte,
            1 if at < line.len() => {
                line.remove(at);
            }
            _ => line.insert(at, byte),
        }
    }
    // Half a character: no table of text can hold it, so that it is rare here.
    if !random.one_in(300) {
        line = String::from_utf8_lossy(&line).into_owned().into_bytes();
    }
    line.retain(|byte| *byte != b'\n' && *byte != b'\r');
    line
}

/// A text that is a value of `data_type`, or nearly one.
pub(crate) fn odd_value(random: &mut Random, data_type: &str) -> Vec<u8> {
    let kind = if random.one_in(40) { random.pick(&PLAIN_TYPES) } else { data_type };
    let mut text = match kind.split('(').next().unwrap_or(kind) {
        "boolean" => boolean(random),
        "date" => date(random),
        "timestamp" => timestamp(random),
        "string" | "char" | "varchar" => string(random),
        "binary" if random.one_in(2) => string(random),
        "binary" => base64(random),
        "float" | "double" => number(random, true),
        "decimal" => {
            let with_exponent = random.one_in(3);
            number(random, with_exponent)
        }
        _ if random.one_in(5) => number(random, true),
        _ => integer(random),
    };
    if kind != "string" && random.one_in(25) {
        let around = random.pick(&[" ", "\t", "  ", "\u{a0}", "+", "0", "\0", "\u{3000}", "\u{b}"]);
        text = if random.one_in(2) { format!("{around}{text}") } else { format!("{text}{around}") };
    }
    text.into_bytes()
}

fn boolean(random: &mut Random) -> String {
    random
        .pick(&["true", "false", "TRUE", "False", "t", "f", "T", "1", "0", "yes", "no", "on", "tru", "FALSE"])
        .to_owned()
}

fn digits(random: &mut Random, most: usize) -> String {
    (0..random.place(most) + 1).map(|_| char::from(b'0' + u8::try_from(random.place(10)).expect("a digit"))).collect()
}

fn integer(random: &mut Random) -> String {
    const EDGES: [&str; 24] = [
        "127",
        "128",
        "-128",
        "-129",
        "32767",
        "32768",
        "-32768",
        "-32769",
        "2147483647",
        "2147483648",
        "-2147483648",
        "-2147483649",
        "9223372036854775807",
        "9223372036854775808",
        "-9223372036854775808",
        "-9223372036854775809",
        "-0",
        "+",
        "-",
        "--1",
        "0x1F",
        "1L",
        "１２",
        "٣",
    ];
    match random.place(8) {
        0 => random.pick(&EDGES).to_owned(),
        1 => digits(random, 22),
        2 => format!("{}{}", random.pick(&["-", "+", "00", "-0"]), digits(random, 4)),
        _ => digits(random, 3),
    }
}

fn number(random: &mut Random, with_exponent: bool) -> String {
    const EDGES: [&str; 30] = [
        "NaN",
        "nan",
        "Infinity",
        "-Infinity",
        "inf",
        "-inf",
        "INF",
        "+Infinity",
        "-NaN",
        "1e400",
        "-1e400",
        "1e-400",
        "4.9e-324",
        "2.4e-324",
        "1.7976931348623159e308",
        "3.4028236e38",
        "1.4e-45",
        "0x1p3",
        "1f",
        "1.5d",
        "1D",
        "1L",
        "-0.0",
        "-0",
        ".",
        "-.",
        "1e",
        "1e+",
        "e5",
        "0.1e-1",
    ];
    if random.one_in(10) {
        return random.pick(&EDGES).to_owned();
    }
    let sign = random.pick(&["", "", "", "-", "+"]);
    let whole = if random.one_in(10) { String::new() } else { digits(random, random.clone().pick(&[2, 5, 20, 40])) };
    let fraction = match random.place(6) {
        0 => ".".to_owned(),
        1 | 2 => String::new(),
        _ => format!(".{}", digits(random, random.clone().pick(&[2, 3, 19, 40]))),
    };
    let exponent = if with_exponent && random.one_in(3) {
        format!(
            "{}{}{}",
            random.pick(&["e", "E"]),
            random.pick(&["", "-", "+"]),
            digits(random, random.clone().pick(&[1, 1, 2, 3]))
        )
    } else {
        String::new()
    };
    format!("{sign}{whole}{fraction}{exponent}")
}

fn date(random: &mut Random) -> String {
    const EDGES: [&str; 26] = [
        "2023-02-29",
        "2024-02-29",
        "1900-02-29",
        "2024-13-01",
        "2024-00-10",
        "2024-01-32",
        "2024-01-00",
        "0000-01-01",
        "0001-01-01",
        "9999-12-31",
        "10000-01-01",
        "-0001-01-01",
        "1582-10-04",
        "1582-10-05",
        "1582-10-14",
        "1582-10-15",
        "1500-02-29",
        "24-01-01",
        "024-01-01",
        "2024/01/01",
        "20240101",
        "2024-1",
        "2024",
        "2024-01-01-01",
        "2024-01-01x",
        "2024-01-01Z",
    ];
    if random.one_in(5) {
        return random.pick(&EDGES).to_owned();
    }
    let year = random.pick(&[&1970, &1969, &2024, &1900, &1, &1583, &1581, &9999, &2000]);
    let (month, day) = (random.place(12) + 1, random.place(31) + 1);
    if random.one_in(6) { format!("{year}-{month}-{day}") } else { format!("{year:04}-{month:02}-{day:02}") }
}

fn timestamp(random: &mut Random) -> String {
    const EDGES: [&str; 24] = [
        "2024-01-01 24:00:00",
        "2024-01-01 23:59:60",
        "2024-01-01 23:60:00",
        "2024-01-01 1:2:3",
        "2024-01-01 10:00",
        "2024-01-01 10",
        "2024-01-01 ",
        "2024-01-01  10:00:00",
        "2024-01-01 10:00:00.",
        "2024-01-01 10:00:00Z",
        "2024-01-01 10:00:00 UTC",
        "2024-01-01 10:00:00+01:00",
        "2024-01-01 10:00:00.5Z",
        "1704103200",
        "1704103200000",
        "1704103200.5",
        "2024-01-01 10:00:00 AM",
        "10:00:00",
        "2024-01-01 -1:00:00",
        "2024-01-01 10:00:00.1234567890",
        "2024-01-01 10:00:00,5",
        "2024-01-01 10-00-00",
        "2024-03-10 02:30:00",
        "1883-11-18 12:00:00",
    ];
    match random.place(10) {
        0 => return random.pick(&EDGES).to_owned(),
        1 => return date(random),
        _ => {}
    }
    let between = if random.one_in(8) { random.pick(&["T", "t", "_", "\t"]) } else { " " };
    let (hour, minute, second) = (random.place(24), random.place(60), random.place(60));
    let fraction = match random.place(3) {
        0 => format!(".{}", digits(random, 9)),
        _ => String::new(),
    };
    let zone = if random.one_in(20) { random.pick(&["Z", "z", "+00:00", " Europe/Berlin", " "]) } else { "" };
    format!("{}{between}{hour:02}:{minute:02}:{second:02}{fraction}{zone}", date(random))
}

fn string(random: &mut Random) -> String {
    const PARTS: [&str; 34] = [
        "a", "b", "Z", "0", "1", " ", " ", "_", "é", "ß", "中", "🦢", "e\u{301}", "\u{a0}", "\u{feff}", "\u{2028}",
        "\u{85}", "\\", "\\\\", "\\n", "\\N", "\\t", "\"", "\"\"", "'", ",", ";", "|", "\t", "\u{1}", "\u{2}", "\u{3}",
        "\0", "NULL",
    ];
    if random.one_in(40) {
        return "x".repeat(random.place(3_000));
    }
    (0..random.place(8)).map(|_| random.pick(&PARTS)).collect()
}

fn base64(random: &mut Random) -> String {
    const LETTERS: &[u8] = b"ABCDWXYZabcdwxyz012789+/-_=";
    (0..random.place(13)).map(|_| char::from(LETTERS[random.place(LETTERS.len())])).collect()
}
