//! Notations in which one string can mean two values. No cast refuses the wrong meaning, and each writer of a table may have its own.

use std::collections::BTreeMap;

use crate::values::same_name;
use crate::verify::Sample;

/// So many rows with the same value in another column may come from a writer of their own.
const MIN_GROUP_ROWS: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ambiguity {
    /// `3/9/2024`.
    DayAndMonth,
    /// `1.147` and `1,147`.
    Separator,
}

/// What values show of their notation. The greatest stands for a group of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Clue {
    SameInBoth,
    TwoMeanings,
    FitsOnlyOne,
}

impl Ambiguity {
    /// Both meanings of an example. A proposal is stored, so it quotes no row.
    pub(crate) fn meanings(self) -> &'static str {
        match self {
            Self::DayAndMonth => "a date like 3/9 is 3 September or 9 March",
            Self::Separator => "a number like 1.147 or 1,147 is 1147 or a little over 1",
        }
    }

    pub(crate) fn clue(self, value: &str) -> Clue {
        let numbers: Vec<&str> = value.split(|c: char| !c.is_ascii_digit()).filter(|part| !part.is_empty()).collect();
        match (self, numbers.as_slice()) {
            (Self::DayAndMonth, [key]) if key.len() == 8 => self.clue(&format!("{}/{}", &key[..2], &key[2..4])),
            // A date that begins with its year or names its month says nothing of the others.
            (Self::DayAndMonth, [first, second, ..]) if first.len().max(second.len()) > 2 => Clue::SameInBoth,
            (Self::Separator, _) if !value.contains([',', '.']) => Clue::SameInBoth,
            (Self::DayAndMonth, [first, second, ..]) => match (first.parse::<u8>(), second.parse::<u8>()) {
                (Ok(first), Ok(second)) if first.max(second) > 12 => Clue::FitsOnlyOne,
                (Ok(first), Ok(second)) if first != second => Clue::TwoMeanings,
                _ => Clue::SameInBoth,
            },
            (Self::Separator, [whole, rest]) if whole.len() <= 3 && !whole.starts_with('0') && rest.len() == 3 => {
                Clue::TwoMeanings
            }
            (Self::Separator, [_, _, ..]) => Clue::FitsOnlyOne,
            _ => Clue::SameInBoth,
        }
    }

    fn of_all(self, values: &[&str]) -> Clue {
        values.iter().map(|value| self.clue(value)).max().unwrap_or(Clue::SameInBoth)
    }

    /// A file in which every value has two meanings or says nothing, while another file shows a notation.
    pub(crate) fn unclear_file<'a>(self, sample: &'a Sample, column: &str) -> Option<&'a str> {
        let at = sample.plan.source.columns.iter().position(|one| same_name(&one.name, column))?;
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
        let at = source.columns.iter().position(|one| same_name(&one.name, column))?;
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
