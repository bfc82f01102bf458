//! Finds the kind of a stored note by its sentence. Only the kinds that a decision or a view asks for have a parser.

use serde::{Deserialize, Deserializer};

use crate::ids::TableName;
use crate::note::{ComparisonNote, NoteKind, Notes, RoundNote, StoredNotes, TimestampNote, TrialNote, Warning};
use crate::omission::{Omission, OmissionKind};

const PARSERS: [fn(&str) -> Option<NoteKind>; 9] = [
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

impl<'de> Deserialize<'de> for Notes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        StoredNotes::deserialize(deserializer).map(|stored| Self::from_stored(stored, kind_of))
    }
}

fn kind_of(sentence: &str) -> NoteKind {
    known(sentence).or_else(|| merged(sentence)).unwrap_or_else(|| NoteKind::LegacyText { text: sentence.to_owned() })
}

fn known(sentence: &str) -> Option<NoteKind> {
    PARSERS.iter().find_map(|parse| parse(sentence))
}

fn merged(sentence: &str) -> Option<NoteKind> {
    let (table, note) = sentence.split_once(": ")?;
    let table: TableName = table.parse().ok()?;
    Some(known(note)?.of_table(&table))
}

fn other_warning(sentence: &str) -> Option<NoteKind> {
    Some(Warning::Other { text: sentence.strip_prefix("warning: ")?.to_owned() }.into())
}

/// The sentence that release 0.5 stores in a fleet of format 8.
fn missing_column(sentence: &str) -> Option<NoteKind> {
    let (column, rest) = unquote(sentence.strip_prefix("Files have a column ")?)?;
    let rest = rest.strip_prefix(" that the table lacks: ")?.strip_suffix('.')?;
    let (why, mut files) = rest.split_once(". Found in ").unwrap_or((rest, ""));
    let mut omission = Omission::missing_column(&column, why);
    while let Some((path, rest)) = unquote(files) {
        omission = omission.in_file(&path);
        files = rest.trim_start_matches(", ");
    }
    if let Some(more) = files.strip_prefix(" and ").and_then(|more| more.strip_suffix(" more")) {
        omission.count = omission.count.saturating_add(more.replace(',', "").parse().ok()?);
    }
    Some(omission.into())
}

/// Releases 0.3 and 0.4 have one sentence for the fields of Avro files, and one for all other columns.
fn missing_column_of_0_4(sentence: &str) -> Option<NoteKind> {
    const WHY: &str = "Hive does not show it, and it is NOT migrated";
    let (files, rest) = match sentence.strip_prefix("Files have a field ") {
        Some(rest) => (1, rest),
        None => {
            let (share, rest) = sentence.split_once(" files have a column ")?;
            (share.split_once(" of ")?.0.parse().ok()?, rest)
        }
    };
    let (column, rest) = unquote(rest)?;
    let (_, rest) = rest.split_once(" lacks: Hive does not show it")?;
    let mut omission = Omission::missing_column(&column, WHY);
    if let Some((path, _)) = rest.split_once('(').and_then(|(_, path)| unquote(path)) {
        omission = omission.in_file(&path);
    }
    Some(Omission { count: files, ..omission }.into())
}

fn unread_column(sentence: &str) -> Option<NoteKind> {
    let (column, rest) = unquote(sentence.strip_prefix("Column ")?)?;
    rest.starts_with(" is dropped, and is not read")
        .then(|| Omission::of_column(OmissionKind::UnreadColumn, &column).into())
}

fn overridden_values(sentence: &str) -> Option<NoteKind> {
    let (column, rest) = unquote(sentence.strip_prefix("Column ")?)?;
    let rest = rest.strip_prefix(" has values in the files that differ from their partition folder: ")?;
    let (count, rest) = rest.split_once(" (the first in ")?;
    let omission = Omission::of_column(OmissionKind::OverriddenValues, &column).in_file(&unquote(rest)?.0);
    Some(Omission { count: count.parse().ok()?, ..omission }.into())
}

fn timestamps(sentence: &str) -> Option<NoteKind> {
    use TimestampNote as N;
    // Each of these sentences ends with its columns in parentheses, and has no others before them.
    let (words, columns) = sentence.strip_suffix(").")?.split_once(" (")?;
    let columns =
        columns.strip_prefix("in a policy, source.read.fileTypes) keeps them as timestamptz (").unwrap_or(columns);
    let columns = columns.split(", ").map(str::to_owned).collect();
    let note = if let Some(rest) = words.strip_prefix("Timestamps are read as the wall clock in ") {
        let (zone, origin) = rest.split_once(", ")?;
        let zone = zone.to_owned();
        match origin {
            "as their writer noted in the files" => N::ZoneOfFiles { zone, columns },
            "the connection's writerTimeZone" => N::BinaryZoneOfConnection { zone, columns },
            _ => N::ZoneOfConnection { zone, columns },
        }
    } else if let Some(rest) = words.strip_prefix("Timestamps are taken as written in the time zone UTC") {
        if rest.starts_with(", and lose their zone") {
            N::ZoneDropped { columns }
        } else if rest.starts_with(": if Hive 2 or Spark") {
            N::BinaryZoneAssumed { columns }
        } else {
            N::ZoneAssumed { columns }
        }
    } else if words.starts_with("Timestamps are kept to the microsecond") {
        N::CutToMicroseconds { columns }
    } else if words.starts_with("Timestamps keep the instants that the files hold") {
        N::InstantsKept { columns }
    } else if words.starts_with("Some files hold timestamps as wall clocks") {
        N::WallClocksAsUtc { columns }
    } else if words.starts_with("Spark wrote these timestamps as instants") {
        N::SparkInstants { columns }
    } else {
        return None;
    };
    Some(note.into())
}

/// Release 0.3 quoted a value of a row in this note, so it must be found when the value's column is masked later.
fn broken_sample(sentence: &str) -> Option<NoteKind> {
    let (share, rest) = sentence.split_once(" sampled rows break a rule, and ")?;
    let (broken, sampled) = share.split_once(" of ")?;
    let (harm, first) = rest.split_once(". The first: ")?;
    let note = TrialNote::BrokenSample {
        broken_rows: broken.parse().ok()?,
        sampled_rows: sampled.parse().ok()?,
        are_rejected: harm == "they will be rejected",
        first_problem: first.to_owned(),
    };
    Some(note.into())
}

fn approval_of_rules(sentence: &str) -> Option<NoteKind> {
    (sentence == "an approval is of these rules, and holds for later changes of the rows")
        .then_some(RoundNote::ApprovalOfRules.into())
}

fn read_through(sentence: &str) -> Option<NoteKind> {
    let location = sentence.strip_prefix("the table is read through ")?.to_owned();
    Some(ComparisonNote::ReadThrough { location }.into())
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
