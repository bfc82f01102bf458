//! Finds out whether strings with numbers or times in them have the order of those values.
//!
//! They have if all values share one layout and begin with their largest unit, as `007` and `2024-01-09 08:00 UTC` do.
//! `9` and `10` have two layouts, and so have times with different offsets. `31/12/2023` begins with its day.

use skein_model::source::RuleInputs;

use super::{SeenFields, is_form_of_words};
use crate::text::json::tree::{Json, Members};

/// A hash of the positions of the digits in `text`, and of its time zone. Of a code such as a UUID, only the length counts.
fn layout(text: &str) -> u64 {
    let mix = |hash: u64, byte: u8| hash.wrapping_mul(0x0100_0000_01b3).wrapping_add(u64::from(byte));
    let is_of_code = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    if text.len() >= 8 && text.bytes().all(is_of_code) && text.bytes().any(|byte| byte.is_ascii_alphabetic()) {
        return text.len() as u64;
    }
    let zone = text.rsplit_once(['+', '-']).map(|(_, zone)| zone).filter(|zone| text.contains(':') && zone.len() <= 5);
    let (before, after) = around_fraction_of_second(text).unwrap_or((text, ""));
    let form = before.bytes().chain(after.bytes()).map(|byte| if byte.is_ascii_digit() { b'9' } else { byte });
    form.chain(zone.unwrap_or_default().bytes()).fold(0, mix)
}

/// The text before and after a fraction whose length does not affect the order, because a blank or nothing follows it.
fn around_fraction_of_second(text: &str) -> Option<(&str, &str)> {
    let (before, fraction) = text.rsplit_once('.').filter(|(before, _)| before.contains(':'))?;
    let after = fraction.trim_start_matches(|character: char| character.is_ascii_digit());
    (after.is_empty() || after.starts_with(' ')).then_some((before, after))
}

/// Whether the form of a value, such as `99/99/9999`, is that of a date which does not begin with a year of four digits.
fn is_year_not_first(form: &str) -> bool {
    let date = form.split([' ', 'T']).next().unwrap_or_default();
    let parts: Vec<&str> = date.split(['/', '.', '-']).collect();
    matches!(parts[..], ["9" | "99", _, "99" | "9999"])
}

impl SeenFields {
    /// Adds a block of CSV to the columns by which the `rules` order duplicates.
    pub(in crate::text::plain) fn add_layouts<'a, Texts: Iterator<Item = Option<&'a str>>>(
        &mut self,
        rules: &RuleInputs,
        column: impl Fn(usize) -> Texts,
    ) {
        for (position, (name, seen)) in self.names.iter().zip(&mut self.values).enumerate() {
            if !seen.spellings.has_several_layouts() && rules.orders_by(name) {
                for text in column(position).flatten().filter(|text| !text.is_empty()) {
                    seen.spellings.add_layout(layout(text));
                }
            }
        }
    }

    /// The same for the members of a JSON object that has been added.
    pub(in crate::text::plain) fn add_member_layouts(&mut self, rules: &RuleInputs, members: &Members<'_>) {
        for (key, value) in members.iter().filter(|(key, _)| rules.orders_by(key)) {
            let text = match value {
                Json::Number(text) => *text,
                Json::Text(text) if !text.is_empty() => text,
                _ => continue,
            };
            let position = self.position(key);
            self.values[position].spellings.add_layout(layout(text));
        }
    }

    /// Whether a column that orders duplicates seems to hold numbers or times, and its strings may have another order than those.
    pub fn has_misleading_order(&self, name: &str) -> bool {
        let Some(seen) = self.values_of(name) else { return false };
        let form = seen.string_form.as_deref().unwrap_or_default();
        let seems_typed = seen.is_typed() || !is_form_of_words(form);
        seems_typed && seen.spellings.has_several_layouts() || is_year_not_first(form)
    }
}
