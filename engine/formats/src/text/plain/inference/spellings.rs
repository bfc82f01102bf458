//! Collects how the numbers of a column are spelled, and reports the facts of its values.

use skein_model::source::{ColumnFacts, Digits, SourceFacts, Spellings};
use skein_model::types::DataType;

use super::{COMMA, FLOATING, IRREGULAR_OBJECT, SeenFields, SeenValues};
use crate::text::json::tree::{Json, Members};
use crate::text::plain::values::Numeral;

fn add_number(spellings: &mut Spellings, numeral: &Numeral<'_>, text: &str) {
    let is_plain_integer = numeral.fraction.is_empty() && numeral.exponent.is_empty() && text != "-0";
    if is_plain_integer {
        spellings.plain_integers |= 1 << numeral.whole.len().min(63);
        if spellings.numbers.may_differ {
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
    let is_negative_zero = significant == 0 && numeral.is_negative;
    let parts = [
        numeral.whole.len(),
        numeral.fraction.len(),
        leading_zeros,
        numeral.exponent.len(),
        usize::from(text.contains('E')) + 2 * usize::from(is_negative_zero),
    ];
    let shape = parts.into_iter().fold(0, |shape, part| shape << 10 | part as u64 & 0x3ff);
    if !is_plain_integer && !spellings.classes.has(class, shape) {
        spellings.classes.add(class, shape);
        let needed = if significant == 0 { 0 } else { (significant as i64 - magnitude).max(0) };
        // An exponent or the sign of a zero is a further way to write the same places.
        let is_plain = numeral.exponent.is_empty() && !is_negative_zero;
        let written = if is_plain { numeral.fraction.len() as u16 } else { 0x8000 | (shape % 0x7fed) as u16 };
        spellings.scales.insert((needed as u16, written));
        if needed == 0 {
            spellings.other_integers |= 1 << if significant == 0 { 1 } else { magnitude.min(63) };
        }
    }
    if !spellings.numbers.may_differ {
        // Two numbers with one hash can only raise a needless doubt.
        let mix = |hash: i64, digit: &u8| hash.wrapping_mul(0x0100_0000_01b3).wrapping_add(i64::from(*digit));
        let sign = if numeral.is_negative && significant > 0 { !class } else { class };
        spellings.numbers.add(digits().skip(leading_zeros).take(significant).fold(sign, mix), shape);
    }
}

impl SeenValues {
    /// Adds the spelling of a number that the summary has already.
    pub(super) fn add_spelling(&mut self, text: &str, mark: u8, keeps_spellings: bool) {
        if keeps_spellings && let Some(numeral) = Numeral::parse(text, mark) {
            add_number(&mut self.spellings, &numeral, text);
        }
        self.numbers.insert(text, mark, keeps_spellings && !self.spellings.numbers.may_differ);
    }

    fn add_json_spellings(&mut self, value: &Json<'_>, keeps_spellings: bool) {
        match (value, &mut self.items) {
            (Json::Number(text), _) if !self.numbers.contains(text, b'.') => {
                self.add_spelling(text, b'.', keeps_spellings)
            }
            (Json::Array(items), Some(seen)) => {
                items.iter().for_each(|item| seen.add_json_spellings(item, keeps_spellings))
            }
            // An irregular object is kept as its text.
            (Json::Object(members), _) if self.kinds & IRREGULAR_OBJECT == 0 => {
                self.fields.add_member_spellings(members, keeps_spellings);
            }
            _ => {}
        }
    }

    pub(super) fn digits(&self) -> Digits {
        Digits {
            whole: self.whole_digits,
            fraction: self.fraction_digits,
            is_floating: self.kinds & FLOATING != 0,
            exceeds_double: self.exceeds_double,
            has_commas: (self.decimal_marks | self.doubtful_marks) & COMMA != 0,
            doubtful_mark: match self.doubtful_marks | self.foreign_marks {
                0 => None,
                COMMA => Some(','),
                _ => Some('.'),
            },
        }
    }

    /// Adds the facts of `path` and of its parts. `read_as` may be a published type, with fields that these values lack.
    fn report(&self, path: &str, depth: usize, read_as: &DataType, all: &mut SourceFacts) {
        let own = self.data_type(path, depth, &mut Vec::new());
        let no_values = Self::default();
        match if read_as.is_primitive() { &own } else { read_as } {
            DataType::Array(element) => {
                self.items.as_deref().unwrap_or(&no_values).report(&format!("{path}[]"), depth + 1, element, all);
            }
            DataType::Struct(fields) => {
                for field in fields {
                    let seen = self.fields.values_of(&field.name).unwrap_or(&no_values);
                    seen.report(&format!("{path}.{}", field.name), depth + 1, &field.data_type, all);
                }
            }
            _ => {}
        }
        let mut facts = ColumnFacts { is_spelled: true, digits: self.digits(), ..ColumnFacts::default() };
        if own.is_number() {
            facts.is_respelled = self.spellings.is_mixed();
            facts.spellings = self.spellings.clone();
            facts.spellings.scales.extend((self.spellings.plain_integers != 0).then_some((0, 0)));
        }
        if self.kinds != 0 {
            facts.types.push((own, String::new()));
        }
        all.insert(path.to_lowercase(), facts);
    }
}

impl SeenFields {
    /// Adds the spellings of the numbers in a JSON object that has been added.
    pub(in crate::text::plain) fn add_member_spellings(&mut self, members: &Members<'_>, keeps_spellings: bool) {
        for (index, (key, value)) in members.iter().enumerate() {
            if !matches!(value, Json::Text(_)) {
                let is_in_place = self.names.get(index).is_some_and(|name| name == key);
                let position = if is_in_place { index } else { self.position(key) };
                self.values[position].add_json_spellings(value, keeps_spellings);
            }
        }
    }

    /// Adds the facts of the column `name`, which has the type `read_as`, and of its parts.
    pub fn report(&self, name: &str, read_as: &DataType, all: &mut SourceFacts) {
        self.values_of(name).unwrap_or(&SeenValues::default()).report(name, 0, read_as, all);
    }
}

#[cfg(test)]
mod tests {
    use skein_model::random::Random;

    use super::*;

    fn is_mixed<'a>(texts: impl IntoIterator<Item = &'a str>) -> bool {
        let mut spellings = Spellings::default();
        for text in texts {
            add_number(&mut spellings, &Numeral::parse(text, b'.').unwrap(), text);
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
