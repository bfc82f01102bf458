//! What a comparison found: rows compared, refusals by reason, differences by kind with the smallest inputs that show them.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use skein_model::types::DataType;

use crate::values;

/// Differences of one kind that are made small: the others are only counted.
const EXAMPLES: usize = 4;
/// Inputs that are made small in search of examples that differ from each other.
const TRIES: usize = 5;
/// Longest reason that is told.
const MOST_CHARACTERS: usize = 200;

/// Words of refusals where Hive shows something else than the file holds. They are right, and do not count against the limit.
const GARBAGE: [&str; 6] = [
    "two keys of a map are equal in the column's type",
    "Hive shows an unrelated value",
    "Hive shows in another year or on another day",
    "does not always tell them apart",
    "keeps or drops by the lines before",
    "milliseconds do not fit into microseconds",
];

/// What was found.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// Rows of which Hive and Skein both say something.
    pub(crate) rows: u64,
    /// Rows or lines that Skein refuses, by the reason without its particulars.
    refused_rows: BTreeMap<String, u64>,
    /// Tables that Skein refuses.
    refused_tables: BTreeMap<String, u64>,
    /// Their rows.
    rows_of_refused_tables: u64,
    /// Tables of which something else is worth knowing.
    remarks: BTreeMap<String, u64>,
    /// Differing rows by kind.
    kinds: BTreeMap<String, Kind>,
}

/// Differences that look alike.
#[derive(Debug, Default)]
struct Kind {
    rows: u64,
    tries: usize,
    examples: Vec<String>,
}

impl Findings {
    /// A row is refused.
    pub(crate) fn refuses_row(&mut self, why: &str) {
        if !self.is_garbage(why) {
            *self.refused_rows.entry(general(why)).or_default() += 1;
        }
    }

    fn is_garbage(&mut self, why: &str) -> bool {
        let words = GARBAGE.iter().find(|words| why.contains(**words));
        words.inspect(|words| self.remark(format!("or rows are refused where Hive shows garbage: {words}"))).is_some()
    }

    /// The percentage of refused rows among those that Hive reads.
    pub(crate) fn refused_percent(&self) -> f64 {
        let refused = self.refused_rows.values().sum::<u64>() + self.rows_of_refused_tables;
        100.0 * refused as f64 / (self.rows + refused).max(1) as f64
    }

    /// A table of so many rows is refused, although Hive reads it.
    pub(crate) fn refuses_table(&mut self, why: &str, rows: usize) {
        if self.is_garbage(why) {
            return;
        }
        *self.refused_tables.entry(general(why)).or_default() += 1;
        self.rows_of_refused_tables += rows as u64;
    }

    /// Counts a table under `remark`, which continues "3 tables".
    pub(crate) fn remark(&mut self, remark: String) {
        *self.remarks.entry(remark).or_default() += 1;
    }

    /// A row differs; `example` makes its input small and tells it, and is called for the first ones of a kind.
    pub(crate) fn differs(&mut self, kind: String, example: impl FnOnce() -> String) {
        let found = self.kinds.entry(kind).or_default();
        found.rows += 1;
        if found.examples.len() < EXAMPLES && found.tries < TRIES {
            found.tries += 1;
            let example = example();
            if !found.examples.contains(&example) {
                found.examples.push(example);
            }
        }
    }

    /// Whether nothing differs.
    pub(crate) fn agree(&self) -> bool {
        self.kinds.is_empty()
    }

    /// Everything, for people.
    pub(crate) fn report(&self) -> String {
        let refused = self.refused_rows.values().sum::<u64>() + self.rows_of_refused_tables;
        let share = self.refused_percent();
        let mut text = format!("{} rows compared, {refused} more refused ({share:.2} %)\n", self.rows);
        for (what, reasons) in [("rows", &self.refused_rows), ("tables", &self.refused_tables)] {
            for (why, count) in reasons {
                let _ = writeln!(text, "  {count} {what} refused: {why}");
            }
        }
        for (remark, count) in &self.remarks {
            let _ = writeln!(text, "  {count} tables {remark}");
        }
        for (kind, found) in &self.kinds {
            let _ = writeln!(text, "\n== {kind}: {} rows", found.rows);
            found.examples.iter().for_each(|example| text.extend([example, "\n"]));
        }
        text
    }
}

/// What differing rows are grouped by: the first column that differs, its type, and who shows null.
pub(crate) fn kind(types: &[DataType], mut hive: &[u8], mut own: &[u8]) -> String {
    for data_type in types {
        let (before, before_own) = (hive, own);
        let (theirs, ours) = (values::shown(data_type, &mut hive), values::shown(data_type, &mut own));
        if before[..before.len() - hive.len()] != before_own[..before_own.len() - own.len()] {
            let nulls = match (theirs.as_str(), ours.as_str()) {
                ("null", _) => "null in Hive",
                (_, "null") => "null in Skein",
                _ => "another value",
            };
            let name = data_type.to_string();
            return format!("{}: {nulls}", name.split(['<', '(']).next().unwrap_or(&name));
        }
    }
    "other types".to_owned()
}

/// A reason without its particulars: numbers, and texts in quotes.
pub(crate) fn general(why: &str) -> String {
    let (mut text, mut quoted) = (String::new(), false);
    for character in why.lines().next().unwrap_or_default().chars() {
        match character {
            '"' => {
                quoted = !quoted;
                text.push('"');
            }
            _ if quoted => {}
            '0'..='9' if text.ends_with('9') => {}
            '0'..='9' => text.push('9'),
            _ => text.push(character),
        }
    }
    text.chars().take(MOST_CHARACTERS).collect()
}
