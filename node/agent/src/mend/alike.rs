//! Decides whether two similar column names can mean the same column. `amount_eur` and `amount_usd` cannot.

use std::collections::BTreeSet;

use crate::values::{is_among, words};

const SYNONYMS: [&str; 11] = [
    "email mail eml",
    "phone telephone tel mobile cell msisdn",
    "dob birth birthday birthdate born",
    "ssn socialsecurity nationalid taxid",
    "surname lastname familyname lname",
    "firstname givenname forename fname",
    "zip zipcode postcode postal",
    "card creditcard pan cc",
    "password passwd pwd",
    "amount amt",
    "quantity qty",
];
/// Words that give the values of a column another scale or meaning.
const UNITS: &str = "eur usd gbp chf jpy cny inr cad aud nzd brl mxn sek nok dkk pln czk huf rub krw sgd hkd zar euro euros dollar \
                     dollars cent cents pct percent bps ns us ms s sec secs seconds millis micros nanos min mins minutes h hours days \
                     weeks months years mg g kg lb lbs oz mm cm m km mi miles ft ml l bytes kb mb gb tb kwh mwh celsius fahrenheit \
                     k thousands millions net gross utc local max avg";
/// Shorter words that differ in one letter are often different words, such as `kwh` and `mwh`.
const MIN_TYPO_LETTERS: usize = 5;

/// Whether each name has a word of the same group of synonyms.
pub(super) fn have_synonyms(one: &[String], other: &[String]) -> bool {
    SYNONYMS.iter().any(|list| !in_list(one, list).is_empty() && !in_list(other, list).is_empty())
}

/// The words of a name that are in a list, alone or joined with their neighbour.
fn in_list<'a>(name: &'a [String], list: &str) -> Vec<&'a String> {
    let pairs = name.windows(2).filter(|pair| is_among(list, &pair.concat())).flatten();
    name.iter().filter(|word| is_among(list, word)).chain(pairs).collect()
}

/// Whether the names differ only in case, punctuation, or a typing error in one word.
pub(super) fn is_other_spelling(one: &str, other: &str) -> bool {
    let (own, others) = (words(one), words(other));
    let differing: Vec<_> = own.iter().zip(&others).filter(|(own, other)| own != other).collect();
    let has_one_typo = own.len() == others.len() && matches!(differing[..], [(own, other)] if is_typo(own, other));
    numbers(one) == numbers(other) && (own.concat() == others.concat() || has_one_typo)
}

/// Whether the names have different numbers or units, or each has a word that the other lacks: `billing_zip` and `shipping_zip`.
pub(super) fn contradict(one: &str, other: &str) -> bool {
    if is_other_spelling(one, other) {
        return false;
    }
    let (own, others) = (words(one), words(other));
    let are_initials = initials(&own) == others.concat() || initials(&others) == own.concat();
    numbers(one) != numbers(other)
        || units(&own) != units(&others)
        || !are_initials && has_own_word(&own, &others) && has_own_word(&others, &own)
}

pub(super) fn initials(name: &[String]) -> String {
    name.iter().filter_map(|word| word.chars().next()).collect()
}

fn numbers(name: &str) -> Vec<&str> {
    name.split(|c: char| !c.is_numeric()).filter(|digits| !digits.is_empty()).collect()
}

fn units(name: &[String]) -> BTreeSet<&String> {
    name.iter().filter(|word| is_among(UNITS, word)).collect()
}

/// Whether `name` has a word that `other` has in no form: whole, abbreviated, mistyped or as a synonym.
fn has_own_word(name: &[String], other: &[String]) -> bool {
    let shared_lists = SYNONYMS.iter().filter(|list| !in_list(other, list).is_empty());
    let synonyms: Vec<&String> = shared_lists.flat_map(|list| in_list(name, list)).collect();
    let is_shared = |word: &String| {
        let is_form = |form: &String| form.starts_with(word) || word.starts_with(form) || is_typo(word, form);
        synonyms.contains(&word) || other.concat().contains(word) || other.iter().any(is_form)
    };
    !name.iter().all(is_shared)
}

/// Whether one letter after the first is added, missing, replaced, or swapped with its neighbour.
fn is_typo(one: &str, other: &str) -> bool {
    let is_long = one.chars().count().max(other.chars().count()) >= MIN_TYPO_LETTERS;
    is_long && one.chars().next() == other.chars().next() && strsim::osa_distance(one, other) <= 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_number_unit_or_word_is_another_column() {
        for (one, other) in [
            ("amount_eur", "amount_usd"),
            ("amount_eur", "amt_usd"),
            ("amount", "amount_cents"),
            ("address_line1", "address_line2"),
            ("address_line", "address_line2"),
            ("revenue_2023", "revenue_2024"),
            ("weight_kg", "weight_lb"),
            ("min_price", "max_price"),
            ("import_value", "export_value"),
            ("billing_zip", "shipping_zip"),
        ] {
            assert!(contradict(one, other) && !is_other_spelling(one, other), "{one} {other}");
        }
    }

    #[test]
    fn punctuation_case_and_typing_errors_are_spellings() {
        for (one, other) in [
            ("email", "E_Mail"),
            ("username", "userName"),
            ("adress_1", "address1"),
            ("emial", "email"),
            ("colour", "color"),
        ] {
            assert!(is_other_spelling(one, other), "{one} {other}");
        }
    }

    #[test]
    fn longer_forms_initials_and_synonyms_are_no_spellings_and_no_contradictions() {
        for (one, other) in
            [("x", "x_value"), ("customer_id", "cust_id"), ("ssn", "social_security_number"), ("last_name", "surname")]
        {
            assert!(!contradict(one, other) && !is_other_spelling(one, other), "{one} {other}");
        }
    }
}
