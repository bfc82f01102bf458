//! Notations of numbers: units, signs, and the separators of thousands and decimals.

use std::cmp::Reverse;

use skein_model::text::sql::quote_text;
use skein_model::types::DataType;

use super::Reading;
use super::ambiguity::{Ambiguity, Clue};
use super::spelling::has_leading_zero;

const UNITS: [&str; 13] = ["R$", "US$", "$", "€", "£", "¥", "₹", "USD", "EUR", "GBP", "CHF", "kr", "%"];
const SPACES: [char; 2] = [' ', '\u{a0}'];
const THOUSANDS: [char; 8] = [',', '.', ' ', '\u{a0}', '\u{202f}', '\'', '’', '_'];

#[derive(Debug, Clone, Copy)]
struct Separators {
    thousands: Option<char>,
    point: char,
}

const PLAIN: Separators = Separators { thousands: None, point: '.' };

pub(super) fn is_digits(part: &str) -> bool {
    part.bytes().all(|byte| byte.is_ascii_digit())
}

impl Separators {
    fn all() -> impl Iterator<Item = Self> {
        ['.', ','].into_iter().flat_map(|point| {
            let others = THOUSANDS.into_iter().filter(move |separator| *separator != point);
            std::iter::once(None).chain(others.map(Some)).map(move |thousands| Self { thousands, point })
        })
    }

    /// The digits of a number before its point, and how many follow it.
    fn digits(self, value: &str) -> Option<(String, usize)> {
        let unsigned = value.strip_prefix(['-', '+']).unwrap_or(value);
        let (whole, fraction) = unsigned.split_once(self.point).unwrap_or((unsigned, ""));
        let groups: Vec<&str> = whole.split(|c| Some(c) == self.thousands).collect();
        let is_grouped = match groups.as_slice() {
            [first, middle @ .., last] => {
                let is_group = |group: &&str| (self.shortest_group()..=3).contains(&group.len());
                (1..=3).contains(&first.len())
                    && !first.starts_with('0')
                    && middle.iter().all(is_group)
                    && last.len() == 3
            }
            _ => !whole.is_empty() || !fraction.is_empty(),
        };
        let whole = groups.concat();
        (is_grouped && is_digits(&whole) && is_digits(fraction)).then_some((whole, fraction.len()))
    }

    /// India writes 12,34,567.
    fn shortest_group(self) -> usize {
        if self.thousands == Some(',') { 2 } else { 3 }
    }

    /// Separators go only from a well-formed number, so that one in another notation is refused and not misread.
    fn sql(self, text: &str) -> String {
        let mut sql = text.to_owned();
        if let Some(separator) = self.thousands {
            let groups = format!("([{separator}][0-9]{{{},3}})*[{separator}][0-9]{{3}}", self.shortest_group());
            let pattern = quote_text(&format!("^[-+]?[1-9][0-9]{{0,2}}{groups}([{}][0-9]*)?$", self.point));
            sql =
                format!("if({sql} rlike {pattern}, replace({sql}, {}, ''), {sql})", quote_text(&separator.to_string()));
        }
        if self.point == ',' { format!("translate({sql}, ',.', '.,')") } else { sql }
    }
}

/// Values on their way to plain numbers, with the SQL that takes the same steps.
struct Stripped {
    values: Vec<String>,
    sql: String,
    traits: Vec<String>,
}

impl Stripped {
    /// Takes a step if it leaves some value without letters.
    fn step(&mut self, name: &str, pattern: &str, replacement: &str, change: impl Fn(&str) -> Option<String>) {
        self.rewrite(name, pattern, replacement, |value| {
            change(value).filter(|changed| !changed.contains(char::is_alphabetic))
        });
    }

    /// Takes a step if some value needs it. `change` does what replacing `pattern` does.
    fn rewrite(&mut self, name: &str, pattern: &str, replacement: &str, change: impl Fn(&str) -> Option<String>) {
        let mut is_needed = false;
        for value in &mut self.values {
            if let Some(changed) = change(value) {
                *value = changed;
                is_needed = true;
            }
        }
        if is_needed {
            self.sql = format!("regexp_replace({}, {}, '{replacement}')", self.sql, quote_text(pattern));
            self.traits.push(name.to_owned());
        }
    }

    fn unit(&mut self, unit: &str) {
        let has_hard_space = self.values.iter().any(|value| value.contains(SPACES[1]));
        let space = if has_hard_space { "[ \u{a0}]*" } else { " *" };
        let pattern = format!("{space}{}{space}", unit.replace('$', "[$]"));
        let some = if self.values.iter().all(|value| value.contains(unit)) { "" } else { " on some of them" };
        self.step(&format!("the sign {unit}{some}"), &pattern, "", |value| {
            let (before, after) = value.split_once(unit)?;
            Some([before.trim_end_matches(SPACES), after.trim_start_matches(SPACES)].concat())
        });
    }

    /// Reads the marks of credits and debits as signs, and returns the doubt about which of them is negative.
    fn credits_and_debits(&mut self) -> Option<String> {
        let has_credits = self.values.iter().any(|value| without_mark(value, "CR").is_some());
        let known_traits = self.traits.len();
        // Amounts without a mark are the opposite of the only mark that occurs.
        let debit_sign = if has_credits { "" } else { "-" };
        for (mark, sign) in [("CR", "-"), ("DR", debit_sign), ("DB", debit_sign)] {
            let letters: String =
                mark.chars().map(|letter| format!("[{letter}{}]", letter.to_ascii_lowercase())).collect();
            let pattern = format!("^(.*[^A-Za-z ]) *{letters}[.]?$");
            self.rewrite(&format!("the mark {mark}"), &pattern, &format!("{sign}$1"), |value| {
                Some(format!("{sign}{}", without_mark(value, mark)?))
            });
        }
        let negative = if has_credits { "credits (CR)" } else { "debits (DR)" };
        (self.traits.len() > known_traits).then(|| {
            format!("{negative} are read as negative and all other amounts as positive; your accounts may use the opposite signs")
        })
    }

    fn signs(&mut self) {
        self.step("negatives in brackets", "^[(](.+)[)]$", "-$1", |value| {
            Some(format!("-{}", value.strip_prefix('(')?.strip_suffix(')')?))
        });
        self.step("a trailing sign", "^(.*[0-9]) *([-+])$", "$2$1", |value| {
            let number = value.strip_suffix(['-', '+'])?;
            Some([&value[number.len()..], number.trim_end_matches(' ')].concat())
        });
        self.step("a typographic minus", "^[−–]", "-", |value| {
            Some(format!("-{}", value.strip_prefix(['−', '–'])?))
        });
    }

    /// pandas writes the integers of a column with nulls as `1001.0`. Three zeros stay, because `1.000` may be a thousand.
    fn zero_decimals(&mut self) {
        let without = |value: &str| {
            let (whole, zeros) = value.split_once('.')?;
            let digits = whole.strip_prefix(['-', '+']).unwrap_or(whole);
            let are_zeros = !matches!(zeros.len(), 0 | 3) && zeros.bytes().all(|byte| byte == b'0');
            (are_zeros && !digits.is_empty() && is_digits(digits)).then(|| whole.to_owned())
        };
        let is_fraction =
            |value: &String| without(value).is_none() && PLAIN.digits(value).is_some_and(|(_, scale)| scale > 0);
        if !self.values.iter().any(is_fraction) {
            self.step("only zeros after the point", "^([-+]?[0-9]+)[.](00?|0{4,})$", "$1", without);
        }
    }

    /// A comma before one or two digits is a decimal one, also among values with points.
    fn stray_commas(&mut self) {
        self.step("some decimal commas", "^(-?[0-9]+),([0-9]{1,2})$", "$1.$2", |value| {
            let (whole, fraction) = value.split_once(',')?;
            let fits =
                is_digits(whole.trim_start_matches('-')) && is_digits(fraction) && (1..=2).contains(&fraction.len());
            fits.then(|| format!("{whole}.{fraction}"))
        });
    }

    fn numbers(&self, separators: Separators) -> Vec<(String, usize)> {
        self.values.iter().filter_map(|value| separators.digits(value)).collect()
    }

    /// The separators that read most values. In a tie, the wanted type says which are likelier.
    fn best(&self, wanted: &DataType, among: impl Iterator<Item = Separators>) -> Option<Separators> {
        among.min_by_key(|separators| {
            let numbers = self.numbers(*separators);
            let is_unlikely = match wanted {
                DataType::Int | DataType::BigInt => numbers.iter().any(|(_, scale)| *scale > 0),
                DataType::Decimal { scale: 3.., .. } => separators.thousands.is_some(),
                _ => false,
            };
            (Reverse(numbers.len()), is_unlikely)
        })
    }
}

/// The amount before a mark such as `CR` or `Cr.`. After a letter, the mark is the end of a word such as the currency `IDR`.
fn without_mark<'a>(value: &'a str, mark: &str) -> Option<&'a str> {
    let value = value.strip_suffix('.').unwrap_or(value);
    let (amount, end) = value.split_at_checked(value.len().checked_sub(mark.len())?)?;
    let amount = amount.trim_end_matches(' ');
    (end.eq_ignore_ascii_case(mark) && amount.ends_with(|c: char| !c.is_ascii_alphabetic())).then_some(amount)
}

/// `2%` beside `0.12` are a percentage and a fraction. Zero is the same in both.
fn percent_beside_fractions(values: &[&str]) -> Option<String> {
    let is_bare = |value: &&&str| {
        value.contains(|c: char| matches!(c, '1'..='9')) && Separators::all().any(|one| one.digits(value).is_some())
    };
    let percentages = values.iter().filter(|value| value.contains('%')).count();
    let bare = values.iter().filter(is_bare).count();
    (percentages > 0 && bare > 0).then(|| {
        format!("{percentages} distinct sampled values have % and {bare} do not, so a value like 0.12 is 12% or 0.12%")
    })
}

pub(super) fn read(text: &str, values: &[&str], wanted: &DataType) -> Option<Reading> {
    let owned = values.iter().map(|value| (*value).to_owned()).collect();
    let mut bare = Stripped { values: owned, sql: text.to_owned(), traits: Vec::new() };
    // Only one unit goes: amounts in two currencies are not one column of numbers.
    let with_unit = |unit: &str| values.iter().filter(|value| value.contains(unit)).count();
    let unit = UNITS.into_iter().min_by_key(|unit| Reverse(with_unit(unit)))?;
    let sign_doubt = bare.credits_and_debits();
    let known_traits = bare.traits.len();
    bare.unit(unit);
    let unit_doubt = if bare.traits.len() == known_traits {
        None
    } else if unit == "%" {
        Some("12% is read as 12, and could also mean 0.12".to_owned())
    } else {
        (with_unit(unit) < values.len())
            .then(|| format!("values with and without {unit} are taken for the same currency"))
    };
    bare.signs();
    if matches!(wanted, DataType::Int | DataType::BigInt) {
        bare.zero_decimals();
    }
    let has_two_meanings = bare.values.iter().any(|value| Ambiguity::Separator.clue(value) == Clue::TwoMeanings);
    if !has_two_meanings && bare.numbers(PLAIN).iter().any(|(_, scale)| *scale > 0) {
        bare.stray_commas();
    }

    let best = bare.best(wanted, Separators::all())?;
    let rival = bare.best(wanted, Separators::all().filter(|other| other.point != best.point))?;
    let numbers = bare.numbers(best);
    let data_type = holding(&numbers, wanted)?;
    let is_float = matches!(wanted, DataType::Float | DataType::Double) && best.point == '.';
    let fits = |value: &str| best.digits(value).is_some() || is_float && value.parse::<f64>().is_ok();
    let misfits: Vec<&str> =
        values.iter().zip(&bare.values).filter(|(_, bare)| !fits(bare)).map(|(value, _)| *value).collect();
    let is_contested = bare.values.iter().any(|value| !fits(value) && rival.digits(value).is_some());
    // In a column that should have integers, one value with two meanings is enough, whatever the others show.
    let should_be_whole = matches!(wanted, DataType::Int | DataType::BigInt) && best.thousands.is_none();
    let is_open = has_two_meanings && (should_be_whole || bare.numbers(rival).len() == numbers.len());
    let doubt = is_open.then(|| both_meanings(best, &rival.sql(&bare.sql)));

    let zero_doubt = bare.values.iter().any(|value| has_leading_zero(value)).then(|| {
        "leading zeros are removed, so 0123 and 123 become the same number; if the values are codes, keep the strings".to_owned()
    });
    let doubt = [doubt, unit_doubt, sign_doubt, zero_doubt].into_iter().flatten().reduce(|all, one| all + "; " + &one);

    bare.traits.extend(best.thousands.map(|separator| format!("\"{separator}\" between thousands")));
    bare.traits.extend((best.point == ',').then(|| "a decimal comma".to_owned()));
    let what = if bare.traits.is_empty() {
        format!("numbers that {data_type} holds")
    } else {
        format!("numbers with {}", bare.traits.join(" and "))
    };
    Some(Reading {
        format: bare.traits.is_empty().then(String::new),
        doubt,
        rewrites_separators: best.thousands.is_some() || best.point == ',',
        two_notations: percent_beside_fractions(values),
        ambiguity: bare.values.iter().any(|value| value.contains([',', '.'])).then_some(Ambiguity::Separator),
        is_contested,
        ..Reading::new(best.sql(&bare.sql), data_type, what, &misfits)
    })
}

fn both_meanings(chosen: Separators, other_sql: &str) -> String {
    let meanings = match chosen.thousands {
        Some(separator) => format!(
            "1{separator}147 is read as 1147, and the separator could also be a decimal point, which gives 1.147"
        ),
        None => format!(
            "1{}147 is read as 1.147, and the separator could also separate thousands, which gives 1147",
            chosen.point
        ),
    };
    format!("a value like {meanings}. For that reading, dismiss this and compute the column as {other_sql}")
}

/// `wanted` if it holds these numbers, or else a wider type with room to spare.
fn holding(numbers: &[(String, usize)], wanted: &DataType) -> Option<DataType> {
    let whole = numbers.iter().map(|(whole, _)| whole.trim_start_matches('0').len()).max()?;
    let scale = numbers.iter().map(|(_, scale)| *scale).max()?;
    let (had_whole, had_scale) = match wanted {
        DataType::Float | DataType::Double => return Some(wanted.clone()),
        DataType::Decimal { precision, scale } => (usize::from(precision - scale), usize::from(*scale)),
        DataType::Int if scale == 0 && numbers.iter().all(|(whole, _)| whole.parse::<i32>().is_ok()) => {
            return Some(DataType::Int);
        }
        _ if scale == 0 && numbers.iter().all(|(whole, _)| whole.parse::<i64>().is_ok()) => {
            return Some(DataType::BigInt);
        }
        _ => (0, 0),
    };
    if whole <= had_whole && scale <= had_scale {
        return Some(wanted.clone());
    }
    let (whole, scale) = (whole.max(had_whole), scale.max(had_scale));
    let precision = [18, 38].into_iter().find(|precision| whole + scale <= usize::from(*precision))?;
    Some(DataType::Decimal { precision, scale: u8::try_from(scale).ok()? })
}
