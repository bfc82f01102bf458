//! Notations in which one string can mean two values. No cast refuses the wrong meaning, and each writer of a table may have its own.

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
}
