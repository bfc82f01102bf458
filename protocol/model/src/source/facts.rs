//! The facts that an inspection reports about the values of a column. Those of several tables, or of a round and the published
//! files, can be combined, so that the planner decides once, as it would for a single folder.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::types::{DataType, MAX_DECIMAL_PRECISION};

/// The facts by path in lower case, such as `price`, `app.version` or `tags[]`. A path without an entry has values of its type.
pub type SourceFacts = BTreeMap<String, ColumnFacts>;

/// Numbers that are read as strings, because a rule or the table needs their text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Numerals {
    /// The type in which expressions compare them and compute with them. A string if they are among words, so that only a cast
    /// converts them.
    pub data_type: DataType,
    /// Whether some have a decimal comma.
    pub has_commas: bool,
    /// Whether they are published as strings, too.
    pub stay_strings: bool,
}

/// The facts about one column or field.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ColumnFacts {
    /// The types of its values, each with the first file or table that has it. Empty while it has no value.
    pub types: Vec<(DataType, String)>,
    /// Whether types were inferred from text, whose spelling is then a part of each value.
    pub is_spelled: bool,
    /// Whether files or tables declare types.
    pub is_declared: bool,
    /// The units of its integers, such as `durations in seconds`, each with the first file that has it.
    pub units: BTreeMap<String, String>,
    /// The widths of the numbers in text.
    pub digits: Digits,
    /// The spellings of those numbers.
    pub spellings: Spellings,
    /// Whether one number has two spellings, such as `2.1` and `2.10`.
    pub is_respelled: bool,
    /// The planner's decision for numbers that must be read as strings.
    pub numerals: Option<Numerals>,
}

/// The widths of numbers in text.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Digits {
    /// The most digits before the decimal mark.
    pub whole: usize,
    /// The most digits after it.
    pub fraction: usize,
    /// Whether some number has an exponent, or is not finite.
    pub is_floating: bool,
    /// Whether a double would lose digits of some number.
    pub exceeds_double: bool,
    /// Whether some number has a decimal comma.
    pub has_commas: bool,
    /// The mark in a value such as `1.234` or `1,234` whose file does not show that it is a fraction. The point, if there are both.
    pub doubtful_mark: Option<char>,
}

impl Digits {
    /// A decimal with `scale` places, if it holds all the numbers.
    #[must_use]
    pub fn decimal(self, scale: usize) -> Option<DataType> {
        let fits = !self.is_floating && self.fraction <= scale && self.whole + scale <= MAX_DECIMAL_PRECISION.into();
        fits.then_some(DataType::Decimal { precision: MAX_DECIMAL_PRECISION, scale: scale.try_into().ok()? })
    }

    /// The type that is inferred for numbers which are not all integers, if one holds them.
    #[must_use]
    pub fn data_type(self) -> Option<DataType> {
        if self.exceeds_double { self.decimal(self.fraction) } else { Some(DataType::Double) }
    }
}

impl ColumnFacts {
    /// The facts of values whose `types` are declared.
    #[must_use]
    pub fn declared(types: Vec<(DataType, String)>) -> Self {
        Self { types, is_declared: true, ..Self::default() }
    }

    /// Whether it has values, and all are numbers.
    #[must_use]
    pub fn has_only_numbers(&self) -> bool {
        !self.types.is_empty() && self.types.iter().all(|(data_type, _)| data_type.is_number())
    }

    /// Adds the facts of further files, except for their units.
    pub fn merge(&mut self, other: Self) {
        self.is_spelled |= other.is_spelled && !other.types.is_empty();
        self.is_declared |= other.is_declared && !other.types.is_empty();
        for (data_type, place) in other.types {
            if self.types.iter().all(|(known, _)| *known != data_type) {
                self.types.push((data_type, place));
            }
        }
        self.digits.whole = self.digits.whole.max(other.digits.whole);
        self.digits.fraction = self.digits.fraction.max(other.digits.fraction);
        self.digits.is_floating |= other.digits.is_floating;
        self.digits.exceeds_double |= other.digits.exceeds_double;
        self.digits.has_commas |= other.digits.has_commas;
        self.digits.doubtful_mark = self.digits.doubtful_mark.max(other.digits.doubtful_mark);
        self.spellings.merge(other.spellings);
        self.is_respelled |= other.is_respelled || self.spellings.is_mixed();
    }
}

/// Notices one number that is written in two ways.
///
/// Remembering every value would take too much memory. But equal numbers have the same magnitude and the same significant digits.
/// If all numbers of such a class have one shape, equal numbers have equal texts. That holds for `2.10` and `2.50`, and for `2.1`,
/// `2.25` and `7`. While a column has few different numbers, each is a class of its own, so `2.50` beside `7.5` raises no doubt.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Spellings {
    /// By magnitude and number of significant digits.
    pub classes: Shapes<4_096>,
    /// By a hash of each number.
    pub numbers: Shapes<256>,
    /// A bit for each number of digits of the integers that are written as such. Most numbers are, so they skip the classes.
    pub plain_integers: u64,
    /// The same for integers with a fraction of zeros or an exponent, and for `-0`.
    pub other_integers: u64,
    /// The decimal places that numbers need, and those that they are written with: `(1, 2)` for `3.10`. Only these are stored.
    pub scales: BTreeSet<(u16, u16)>,
}

impl Spellings {
    /// Whether one number may have two spellings.
    #[must_use]
    pub fn is_mixed(&self) -> bool {
        (self.classes.may_differ || self.plain_integers & self.other_integers != 0) && self.numbers.may_differ
    }

    /// Whether a number of `other` may have another spelling here, as far as the scales tell.
    #[must_use]
    pub fn may_respell(&self, other: &Self) -> bool {
        self.scales.iter().any(|own| other.scales.iter().any(|their| own.0 == their.0 && own.1 != their.1))
    }

    /// Keeps only the scales.
    pub fn forget_numbers(&mut self) {
        *self = Self { scales: std::mem::take(&mut self.scales), ..Self::default() };
    }

    /// Adds the numbers of further files.
    pub fn merge(&mut self, other: Self) {
        self.scales.extend(other.scales);
        self.plain_integers |= other.plain_integers;
        self.other_integers |= other.other_integers;
        self.classes.merge(other.classes);
        self.numbers.merge(other.numbers);
    }
}

/// The shape of the numbers in each of at most `MOST` classes. Both are packed into integers, which keeps the stored form short.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shapes<const MOST: usize> {
    by_class: BTreeMap<i64, u64>,
    /// Whether a class has two shapes, or there are too many classes to tell.
    pub may_differ: bool,
}

impl<const MOST: usize> Shapes<MOST> {
    /// Adds a number.
    pub fn add(&mut self, class: i64, shape: u64) {
        self.may_differ = self.may_differ || *self.by_class.entry(class).or_insert(shape) != shape;
        if self.may_differ || self.by_class.len() > MOST {
            *self = Self { by_class: BTreeMap::new(), may_differ: true };
        }
    }

    /// Whether such a number was added.
    #[must_use]
    pub fn has(&self, class: i64, shape: u64) -> bool {
        self.by_class.get(&class) == Some(&shape)
    }

    fn merge(&mut self, other: Self) {
        self.may_differ |= other.may_differ;
        other.by_class.into_iter().for_each(|(class, shape)| self.add(class, shape));
    }
}
