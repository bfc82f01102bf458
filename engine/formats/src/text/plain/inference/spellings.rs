//! Notices columns in which one number may be written in two ways, such as `2.1` and `2.10`.
//!
//! As numbers, such values are equal, so the table would lose their difference, and a rule would take them for duplicates. Remembering every
//! value would take too much memory. But equal numbers have the same magnitude and the same significant digits. If all numbers of
//! such a class have one shape, equal numbers have equal texts. That holds for `2.10` and `2.50`, and for `2.1`, `2.25` and `7`.
//! While a column has few different numbers, each is a class of its own, so that `2.50` beside `7.5` raises no doubt.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use skein_model::source::{RuleInputs, Scales};
use skein_model::types::{DataType, MAX_DECIMAL_PRECISION};

use super::{FLOATING, IRREGULAR_OBJECT, NUMBERS, SeenFields, SeenValues};
use crate::text::json::tree::{Json, Members};
use crate::text::plain::values::Numeral;

/// Further classes count as mixed. Doubles have fewer than this in practice.
const MAX_CLASSES: usize = 4_096;
const MAX_NUMBERS: usize = 256;

#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Spellings {
    classes: Shapes,
    /// By a hash of each number.
    numbers: Shapes,
    /// A bit for each number of digits of the integers that are written as such. Most numbers are, so they skip the classes.
    #[serde(default)]
    plain_integers: u64,
    /// The same for integers with a fraction of zeros or an exponent, and for `-0`.
    #[serde(default)]
    other_integers: u64,
    /// The [`Scales`] of the numbers that have a fraction and no exponent.
    #[serde(default)]
    scales: BTreeSet<(u16, u16)>,
}

/// The shape of the numbers in each class. Both are packed into integers, which keeps the stored form short.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Shapes {
    by_class: BTreeMap<i64, u64>,
    /// Whether a class has two shapes, or there are too many classes to tell.
    may_differ: bool,
}

impl Shapes {
    fn add(&mut self, class: i64, shape: u64, most: usize) {
        self.may_differ = self.may_differ || *self.by_class.entry(class).or_insert(shape) != shape;
        if self.may_differ || self.by_class.len() > most {
            *self = Self { by_class: BTreeMap::new(), may_differ: true };
        }
    }

    fn merge(&mut self, other: Self, most: usize) {
        self.may_differ |= other.may_differ;
        other.by_class.into_iter().for_each(|(class, shape)| self.add(class, shape, most));
    }
}

impl Spellings {
    fn add(&mut self, numeral: &Numeral<'_>, text: &str) {
        let is_plain_integer = numeral.fraction.is_empty() && numeral.exponent.is_empty() && text != "-0";
        if is_plain_integer {
            self.plain_integers |= 1 << numeral.whole.len().min(63);
            if self.numbers.may_differ {
                return;
            }
        }
        let digits = || numeral.whole.iter().chain(numeral.fraction);
        let length = numeral.whole.len() + numeral.fraction.len();
        let leading_zeros = digits().take_while(|digit| **digit == b'0').count();
        let significant =
            (length - leading_zeros).saturating_sub(digits().rev().take_while(|digit| **digit == b'0').count());
        let exponent: i32 = std::str::from_utf8(numeral.exponent).ok().and_then(|text| text.parse().ok()).unwrap_or(0);
        let magnitude = numeral.whole.len() as i64 - leading_zeros as i64 + i64::from(exponent);
        let class = if significant == 0 { 0 } else { magnitude << 16 | significant as i64 & 0xffff };
        let parts = [
            numeral.whole.len(),
            numeral.fraction.len(),
            leading_zeros,
            numeral.exponent.len(),
            usize::from(text.contains('E')) + 2 * usize::from(significant == 0 && numeral.is_negative),
        ];
        let shape = parts.into_iter().fold(0, |shape, part| shape << 10 | part as u64 & 0x3ff);
        if !is_plain_integer && self.classes.by_class.get(&class) != Some(&shape) {
            self.classes.add(class, shape, MAX_CLASSES);
            if numeral.exponent.is_empty() {
                let needed = numeral.fraction.iter().rposition(|digit| *digit != b'0').map_or(0, |last| last + 1);
                self.scales.insert((needed as u16, numeral.fraction.len() as u16));
            }
            if significant == 0 || magnitude >= significant as i64 {
                self.other_integers |= 1 << if significant == 0 { 1 } else { magnitude.min(63) };
            }
        }
        if !self.numbers.may_differ {
            // Two numbers with one hash can only raise a needless doubt.
            let mix = |hash: i64, digit: &u8| hash.wrapping_mul(0x0100_0000_01b3).wrapping_add(i64::from(*digit));
            self.numbers.add(digits().skip(leading_zeros).take(significant).fold(class, mix), shape, MAX_NUMBERS);
        }
    }

    fn is_mixed(&self) -> bool {
        (self.classes.may_differ || self.plain_integers & self.other_integers != 0) && self.numbers.may_differ
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.scales.extend(other.scales);
        self.plain_integers |= other.plain_integers;
        self.other_integers |= other.other_integers;
        self.classes.merge(other.classes, MAX_CLASSES);
        self.numbers.merge(other.numbers, MAX_NUMBERS);
    }
}

impl SeenValues {
    fn add_json_spellings(&mut self, value: &Json<'_>) {
        match (value, &mut self.items) {
            (Json::Number(text), _) => {
                Numeral::parse(text, b'.').into_iter().for_each(|numeral| self.spellings.add(&numeral, text));
            }
            (Json::Array(items), Some(seen)) => items.iter().for_each(|item| seen.add_json_spellings(item)),
            // An irregular object is kept as its text.
            (Json::Object(members), _) if self.kinds & IRREGULAR_OBJECT == 0 => {
                for (key, member) in members.iter() {
                    let position = self.fields.position(key);
                    self.fields.values[position].add_json_spellings(member);
                }
            }
            _ => {}
        }
    }

    fn keep_spellings(&self, data_type: &mut DataType) {
        match (&mut *data_type, &self.items) {
            (DataType::Array(element), Some(items)) => items.keep_spellings(element),
            (DataType::Struct(fields), _) => {
                for field in fields {
                    self.fields.keep_spellings(&field.name, &mut field.data_type);
                }
            }
            (number, _) if number.is_number() && self.spellings.is_mixed() => *data_type = DataType::String,
            _ => {}
        }
    }

    fn record_scales(&self, path: &str, data_type: &DataType, scales: &mut Scales) {
        match (data_type, &self.items) {
            (DataType::Array(element), Some(items)) => items.record_scales(path, element, scales),
            (DataType::Struct(fields), _) => {
                for field in fields {
                    if let Some(seen) = self.fields.values_of(&field.name) {
                        seen.record_scales(&format!("{path}.{}", field.name), &field.data_type, scales);
                    }
                }
            }
            (number, _) if number.is_number() => {
                let own = scales.entry(path.to_lowercase()).or_default();
                own.extend(&self.spellings.scales);
                own.extend((self.spellings.plain_integers != 0).then_some((0, 0)));
            }
            _ => {}
        }
    }

    fn has_mixed_parts(&self) -> bool {
        let mut parts = self.items.as_deref().into_iter().chain(&self.fields.values);
        parts.any(|part| part.has_only(NUMBERS) && part.spellings.is_mixed() || part.has_mixed_parts())
    }
}

impl SeenFields {
    /// Adds a block of CSV to the columns of numbers whose spellings matter to the `rules`.
    pub(in crate::text::plain) fn add_spellings<'a, Texts: Iterator<Item = Option<&'a str>>>(
        &mut self,
        rules: &RuleInputs,
        column: impl Fn(usize) -> Texts,
        mark: u8,
    ) {
        for (position, (name, seen)) in self.names.iter().zip(&mut self.values).enumerate() {
            if !seen.has_only(NUMBERS) || seen.spellings.is_mixed() || !(rules.keeps_spellings || rules.compares(name))
            {
                continue;
            }
            for text in column(position).flatten() {
                if let Some(numeral) = Numeral::parse(text, mark) {
                    seen.spellings.add(&numeral, text);
                }
            }
        }
    }

    /// The same for the members of a JSON object that has been added.
    pub(in crate::text::plain) fn add_member_spellings(&mut self, rules: &RuleInputs, members: &Members<'_>) {
        for (index, (key, value)) in members.iter().enumerate() {
            if !matches!(value, Json::Text(_)) && (rules.keeps_spellings || rules.compares(key)) {
                let is_in_place = self.names.get(index).is_some_and(|name| name == key);
                let position = if is_in_place { index } else { self.position(key) };
                self.values[position].add_json_spellings(value);
            }
        }
    }

    /// Makes strings of the numbers in a column's type that may have two spellings.
    pub fn keep_spellings(&self, name: &str, data_type: &mut DataType) {
        if let Some(seen) = self.values_of(name) {
            seen.keep_spellings(data_type);
        }
    }

    /// Adds the scales of the numbers in a column of this type.
    pub fn record_scales(&self, name: &str, data_type: &DataType, scales: &mut Scales) {
        if let Some(seen) = self.values_of(name) {
            seen.record_scales(name, data_type, scales);
        }
    }

    /// Whether the arrays and objects of a compared column may have one number in two spellings.
    pub fn has_mixed_spellings_within(&self, name: &str) -> bool {
        self.values_of(name).is_some_and(SeenValues::has_mixed_parts)
    }

    /// Whether a compared column may have one number in two spellings.
    pub fn has_mixed_spellings(&self, name: &str) -> bool {
        self.values_of(name).is_some_and(|seen| seen.spellings.is_mixed())
    }

    /// A decimal type that holds every digit of a column's numbers, with room for those of later files.
    pub fn exact_decimal(&self, name: &str) -> Option<DataType> {
        const SCALE: u8 = 18;
        let SeenValues { kinds, whole_digits, needed_scale, .. } = self.values_of(name)?;
        let fits = *whole_digits <= usize::from(MAX_DECIMAL_PRECISION - SCALE) && *needed_scale <= usize::from(SCALE);
        (fits && kinds & FLOATING == 0).then_some(DataType::Decimal { precision: MAX_DECIMAL_PRECISION, scale: SCALE })
    }
}

#[cfg(test)]
mod tests {
    use skein_model::random::Random;

    use super::*;

    fn is_mixed<'a>(texts: impl IntoIterator<Item = &'a str>) -> bool {
        let mut spellings = Spellings::default();
        for text in texts {
            spellings.add(&Numeral::parse(text, b'.').unwrap(), text);
        }
        spellings.is_mixed()
    }

    #[test]
    fn the_numbers_of_one_writer_are_not_mixed() {
        for texts in ["2.10 2.50 7.00 0.00 -12.34", "2.1 2.25 7 0 100 -0.5", "7.0 2.1 1e-05 0.00012 1.5e+16 0.0"] {
            assert!(!is_mixed(texts.split(' ')), "{texts}");
        }
    }

    #[test]
    fn two_shapes_are_a_doubt_only_among_many_numbers() {
        assert!(!is_mixed(["2.50", "3.00", "7.5", "2", "7.0"]));
        let many: Vec<String> = (0..1_000).map(|number| number.to_string()).collect();
        assert!(!is_mixed(many.iter().map(String::as_str)));
        assert!(is_mixed(many.iter().map(String::as_str).chain(["999.0"])));
    }

    #[test]
    fn two_spellings_of_a_number_are_always_noticed() {
        let pool =
            "0 -0 0.0 0.00 7 7.0 7.00 70 7e+1 7E+1 7.0e+1 0.7e+2 7e+01 0.07 0.070 7e-2 2.1 2.10 21e-1 -2.1 -2.10";
        let pool: Vec<&str> = pool.split(' ').collect();
        for seed in 0..5_000 {
            let mut random = Random(seed);
            let texts: Vec<&str> = (0..3).map(|_| random.pick(&pool)).collect();
            let value = |text: &str| text.parse::<f64>().unwrap();
            let collides = texts.iter().any(|one| texts.iter().any(|other| one != other && value(one) == value(other)));
            assert!(!collides || is_mixed(texts.iter().copied()), "{texts:?}");
        }
    }
}
