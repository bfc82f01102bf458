//! Before format 9, a note was stored without its kind.

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::{between, number, typed};

const PARSERS: [fn(&str) -> Option<Value>; 9] = [
    other_warning,
    missing_column,
    missing_column_of_0_4,
    unread_column,
    overridden_values,
    timestamps,
    broken_sample,
    approval_of_rules,
    read_through,
];
/// The beginning of a sentence about timestamps, and its kind. The first match counts.
const TIMESTAMPS: [(&str, &str); 7] = [
    ("Timestamps are taken as written in the time zone UTC, and lose their zone", "zoneDropped"),
    ("Timestamps are taken as written in the time zone UTC: if Hive 2 or Spark", "binaryZoneAssumed"),
    ("Timestamps are taken as written in the time zone UTC", "zoneAssumed"),
    ("Timestamps are kept to the microsecond", "cutToMicroseconds"),
    ("Timestamps keep the instants that the files hold", "instantsKept"),
    ("Some files hold timestamps as wall clocks", "wallClocksAsUtc"),
    ("Spark wrote these timestamps as instants", "sparkInstants"),
];

/// The `NoteKind` of a stored sentence.
#[must_use]
pub fn kind<T: DeserializeOwned>(sentence: &str) -> Option<T> {
    typed(known(sentence).or_else(|| merged(sentence))?)
}

fn known(sentence: &str) -> Option<Value> {
    PARSERS.iter().find_map(|parse| parse(sentence))
}

/// Reads "DATABASE.TABLE: NOTE".
fn merged(sentence: &str) -> Option<Value> {
    let (table, note) = sentence.split_once(": ").filter(|(table, _)| table.trim_matches('.').contains('.'))?;
    let mut note = known(note)?;
    if note["topic"] != "omission" {
        note = json!({ "topic": "mergedTable", "note": note });
    }
    note["table"] = json!(table);
    Some(note)
}

fn other_warning(sentence: &str) -> Option<Value> {
    Some(json!({ "topic": "warning", "kind": "other", "text": sentence.strip_prefix("warning: ")? }))
}

fn omission(kind: &str, column: &str, detail: Option<&str>, count: u64, files: &[String]) -> Value {
    json!({ "topic": "omission", "kind": kind, "column": column, "detail": detail, "count": count, "examples": files })
}

/// The sentence that release 0.5 stores in a fleet of format 8.
fn missing_column(sentence: &str) -> Option<Value> {
    let (column, rest) = unquote(sentence.strip_prefix("Files have a column ")?)?;
    let rest = between(rest, " that the table lacks: ", ".")?;
    let (why, mut rest) = rest.split_once(". Found in ").unwrap_or((rest, ""));
    let mut files = Vec::new();
    while let Some((path, after)) = unquote(rest) {
        files.push(path);
        rest = after.trim_start_matches(", ");
    }
    let more = between(rest, " and ", " more").unwrap_or("0").replace(',', "");
    Some(omission("missingColumn", &column, Some(why), number(&more)?.saturating_add(files.len() as u64), &files))
}

/// Releases 0.3 and 0.4 have one sentence for the fields of Avro files, and one for all other columns.
fn missing_column_of_0_4(sentence: &str) -> Option<Value> {
    const WHY: &str = "Hive does not show it, and it is NOT migrated";
    let (count, rest) = match sentence.strip_prefix("Files have a field ") {
        Some(rest) => (1, rest),
        None => {
            let (share, rest) = sentence.split_once(" files have a column ")?;
            (number(share.split_once(" of ")?.0)?, rest)
        }
    };
    let (column, rest) = unquote(rest)?;
    let (_, rest) = rest.split_once(" lacks: Hive does not show it")?;
    let file = rest.split_once('(').and_then(|(_, path)| Some(unquote(path)?.0));
    Some(omission("missingColumn", &column, Some(WHY), count, file.as_slice()))
}

fn unread_column(sentence: &str) -> Option<Value> {
    let (column, rest) = unquote(sentence.strip_prefix("Column ")?)?;
    rest.starts_with(" is dropped, and is not read").then(|| omission("unreadColumn", &column, None, 0, &[]))
}

fn overridden_values(sentence: &str) -> Option<Value> {
    let (column, rest) = unquote(sentence.strip_prefix("Column ")?)?;
    let rest = rest.strip_prefix(" has values in the files that differ from their partition folder: ")?;
    let (count, rest) = rest.split_once(" (the first in ")?;
    Some(omission("overriddenValues", &column, None, number(count)?, &[unquote(rest)?.0]))
}

fn timestamps(sentence: &str) -> Option<Value> {
    // Each of these sentences ends with its columns in parentheses, and has no others before them.
    let (words, columns) = sentence.strip_suffix(").")?.split_once(" (")?;
    let columns =
        columns.strip_prefix("in a policy, source.read.fileTypes) keeps them as timestamptz (").unwrap_or(columns);
    let columns: Vec<&str> = columns.split(", ").collect();
    if let Some((_, kind)) = TIMESTAMPS.iter().find(|(start, _)| words.starts_with(start)) {
        return Some(json!({ "topic": "timestamps", "kind": kind, "columns": columns }));
    }
    let (zone, origin) = words.strip_prefix("Timestamps are read as the wall clock in ")?.split_once(", ")?;
    let kind = match origin {
        "as their writer noted in the files" => "zoneOfFiles",
        "the connection's writerTimeZone" => "binaryZoneOfConnection",
        _ => "zoneOfConnection",
    };
    Some(json!({ "topic": "timestamps", "kind": kind, "zone": zone, "columns": columns }))
}

/// Release 0.3 quoted a value of a row in this note, so it must be found when the value's column is masked later.
fn broken_sample(sentence: &str) -> Option<Value> {
    let (share, rest) = sentence.split_once(" sampled rows break a rule, and ")?;
    let (broken, sampled) = share.split_once(" of ")?;
    let (harm, first) = rest.split_once(". The first: ")?;
    Some(json!({
        "topic": "trial",
        "kind": "brokenSample",
        "brokenRows": number(broken)?,
        "sampledRows": number(sampled)?,
        "areRejected": harm == "they will be rejected",
        "firstProblem": first,
    }))
}

fn approval_of_rules(sentence: &str) -> Option<Value> {
    (sentence == "an approval is of these rules, and holds for later changes of the rows")
        .then(|| json!({ "topic": "round", "kind": "approvalOfRules" }))
}

fn read_through(sentence: &str) -> Option<Value> {
    let location = sentence.strip_prefix("the table is read through ")?;
    Some(json!({ "topic": "comparison", "kind": "readThrough", "location": location }))
}

/// Reads a string that `{:?}` wrote at the beginning of `text`. Returns it, and the text after it.
fn unquote(text: &str) -> Option<(String, &str)> {
    let mut chars = text.strip_prefix('"')?.chars();
    let mut string = String::new();
    loop {
        string.push(match chars.next()? {
            '"' => return Some((string, chars.as_str())),
            '\\' => match chars.next()? {
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                '0' => '\0',
                'u' => {
                    let (digits, rest) = chars.as_str().strip_prefix('{')?.split_once('}')?;
                    chars = rest.chars();
                    char::from_u32(u32::from_str_radix(digits, 16).ok()?)?
                }
                escaped => escaped,
            },
            plain => plain,
        });
    }
}

#[cfg(test)]
mod tests;
