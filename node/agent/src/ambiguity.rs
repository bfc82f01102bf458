//! Checks whether a table's sample settles the meaning of an ambiguous notation, for each file and each large group of rows.

use std::collections::BTreeMap;

use crate::values::ambiguity::{Ambiguity, Clue};
use crate::verify::Sample;

/// So many rows with the same value in another column may come from a writer of their own.
const MIN_GROUP_ROWS: usize = 8;

impl Ambiguity {
    fn of_all(self, values: &[&str]) -> Clue {
        values.iter().map(|value| self.clue(value)).max().unwrap_or(Clue::SameInBoth)
    }

    /// A file in which every value has two meanings or says nothing, while another file shows a notation.
    pub(crate) fn unclear_file<'a>(self, sample: &'a Sample, column: &str) -> Option<&'a str> {
        let at = sample.position(column)?;
        let mut clues: BTreeMap<&str, Clue> = BTreeMap::new();
        for row in &sample.result.rows {
            let clue = clues.entry(&row.file).or_insert(Clue::SameInBoth);
            *clue = self.clue(row.before[at].as_deref().unwrap_or_default()).max(*clue);
        }
        let (file, _) = clues.iter().find(|(_, clue)| **clue == Clue::TwoMeanings)?;
        let file: &'a str = file;
        clues.values().any(|clue| *clue == Clue::FitsOnlyOne).then(|| sample.shown_path(file))
    }

    /// A doubt, unless each file of the table and each large group of the sample's rows shows its own notation.
    pub(crate) fn doubt(self, sample: &Sample, column: &str) -> Option<String> {
        let source = &sample.plan.source;
        let at = sample.position(column)?;
        let mut by_file: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        let mut by_value: BTreeMap<(usize, Option<&str>), Vec<&str>> = BTreeMap::new();
        for row in &sample.result.rows {
            let value = row.before[at].as_deref().unwrap_or_default();
            by_file.entry(&row.file).or_default().push(value);
            for (other, key) in row.before.iter().enumerate().filter(|(other, _)| *other != at) {
                by_value.entry((other, key.as_deref())).or_default().push(value);
            }
        }
        let question = match self {
            Self::DayAndMonth => "whether the day or the month comes first",
            Self::Separator => "whether the separator is a decimal point or stands between thousands",
        };
        let question = format!("{question}: {}", self.meanings());
        for file in source.files.iter().filter(|file| file.bytes > 0) {
            let values = by_file.remove(file.path.as_str()).unwrap_or_default();
            let is_settled = match self.of_all(&values) {
                Clue::FitsOnlyOne => true,
                Clue::TwoMeanings => false,
                Clue::SameInBoth => file.rows == Some(values.len() as u64),
            };
            if !is_settled {
                let file = sample.shown_path(&file.path);
                return Some(format!("no sampled value of {column} in {file} shows {question}"));
            }
        }
        let is_open = |values: &[&str]| values.len() >= MIN_GROUP_ROWS && self.of_all(values) == Clue::TwoMeanings;
        let ((other, _), _) = by_value.iter().find(|(_, values)| is_open(values))?;
        Some(format!("for one value of {}, no sampled value of {column} shows {question}", source.columns[*other].name))
    }
}
