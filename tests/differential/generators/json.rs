//! Tables of JSON lines: objects whose values fit their columns, nearly fit, or do not.

use skein_model::random::Random;

use super::text::{Text, any_type, fields_of, odd_value};
use crate::table::{JSON, Table};

const LINES: usize = 500;

/// Lines for JsonSerDe.
pub(crate) fn json(random: &mut Random) -> Text {
    let types: Vec<String> = (0..=random.place(4)).map(|_| any_type(random, 2)).collect();
    let table = Table::new(JSON, &types.iter().map(String::as_str).collect::<Vec<_>>());
    let columns: Vec<(String, String)> = table.columns.clone();
    let lines = (0..LINES).map(|_| line(random, &columns)).collect();
    Text { table, lines }
}

fn line(random: &mut Random, columns: &[(String, String)]) -> Vec<u8> {
    if random.one_in(200) {
        return random
            .pick(&["", "null", "[]", "1", "{", "{}", "{} {}", "{}x", "\"a\"", "  ", "{\"a\"}", "{'a':1}"])
            .into();
    }
    let mut text = object(random, columns);
    // Something broken, rarely: what is no JSON is refused line by line, and teaches little.
    if random.one_in(150) {
        let at = random.place(text.chars().count() + 1);
        let mut characters: Vec<char> = text.chars().collect();
        characters.insert(at, random.pick(&["\"", ",", "}", "]", "\\", "x", "0", " "]).chars().next().expect("one"));
        text = characters.into_iter().collect();
    }
    text.into_bytes()
}

fn object(random: &mut Random, fields: &[(String, String)]) -> String {
    let mut members = Vec::new();
    for (name, data_type) in fields {
        if random.one_in(12) {
            continue;
        }
        let name = if random.one_in(10) { name.to_uppercase() } else { name.clone() };
        members.push(format!("\"{name}\"{}{}", random.pick(&[":", ":", ": ", " : "]), value(random, data_type)));
        if random.one_in(30) {
            members.push(format!("\"{name}\":{}", value(random, data_type)));
        }
    }
    if random.one_in(10) {
        members.push(format!("\"other\":{}", any_value(random, 2)));
    }
    if random.one_in(4) && members.len() > 1 {
        let last = members.len() - 1;
        members.swap(0, last);
    }
    format!("{{{}}}", members.join(random.pick(&[",", ",", ", "])))
}

/// A value of a column, as its type wants it or not.
fn value(random: &mut Random, data_type: &str) -> String {
    let inner = |prefix: &str| data_type.strip_prefix(prefix)?.strip_prefix('<')?.strip_suffix('>').map(fields_of);
    match random.place(40) {
        0 | 1 => return "null".to_owned(),
        2 => return any_value(random, 1),
        _ => {}
    }
    if let Some(element) = inner("array") {
        let items: Vec<String> = (0..random.place(4)).map(|_| value(random, &element[0])).collect();
        return format!("[{}]", items.join(","));
    }
    if let Some(parts) = inner("map") {
        let (key, of) = (&parts[0], parts[1..].join(","));
        let entries: Vec<String> = (0..random.place(4))
            .map(|_| format!("{}:{}", quoted(&String::from_utf8_lossy(&odd_value(random, key))), value(random, &of)))
            .collect();
        return format!("{{{}}}", entries.join(","));
    }
    if let Some(fields) = inner("struct") {
        let fields: Vec<(String, String)> = fields
            .iter()
            .map(|field| field.split_once(':').expect("a field has a type"))
            .map(|(name, of)| (name.to_owned(), of.to_owned()))
            .collect();
        return object(random, &fields);
    }
    let text = String::from_utf8_lossy(&odd_value(random, data_type)).into_owned();
    let kind = data_type.split('(').next().unwrap_or(data_type);
    let bare = match kind {
        "boolean" => matches!(text.as_str(), "true" | "false"),
        "string" | "char" | "varchar" | "binary" | "date" | "timestamp" => false,
        _ => is_number(&text),
    };
    if bare && !random.one_in(15) { text } else { quoted(&text) }
}

/// Any JSON.
fn any_value(random: &mut Random, depth: usize) -> String {
    match random.place(if depth > 0 { 10 } else { 8 }) {
        0 => "true".to_owned(),
        1 => "false".to_owned(),
        2 => "null".to_owned(),
        3..=5 => {
            let text = String::from_utf8_lossy(&odd_value(random, "double")).into_owned();
            if is_number(&text) { text } else { "0".to_owned() }
        }
        6 | 7 => quoted(&String::from_utf8_lossy(&odd_value(random, "string"))),
        8 => format!("[{},{}]", any_value(random, depth - 1), any_value(random, depth - 1)),
        _ => format!("{{\"a\":{},\"f0\":{}}}", any_value(random, depth - 1), any_value(random, depth - 1)),
    }
}

/// Whether JSON takes it for a number.
fn is_number(text: &str) -> bool {
    serde_json::from_str::<&serde_json::value::RawValue>(text).is_ok()
        && text.starts_with(|c: char| c == '-' || c.is_ascii_digit())
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}
