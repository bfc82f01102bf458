//! Summarises a column of a CSV block. Few values change a summary, so a loop for the kind of column skips those that cannot.

use super::hints::is_null_word;
use super::{DATE, FRACTION, INTEGER, STRING, SeenValues};
use crate::text::plain::values::{self, Numeral};

/// For each first byte, a bit for each length at which a field may be more than a string. Bit 15 stands for longer fields too.
const TYPED_LENGTHS: [u16; 256] = {
    let mut lengths = [0; 256];
    let mut first = 0;
    while first < lengths.len() {
        lengths[first] = match first as u8 {
            b' ' | b'-' | b'0'..=b'9' => u16::MAX,
            b't' | b'T' => 1 << "true".len(),
            b'f' | b'F' => 1 << "false".len(),
            b'n' | b'N' => 1 << "nan".len(),
            b'i' | b'I' => (1 << "inf".len()) | (1 << "infinity".len()),
            _ => 0,
        };
        first += 1;
    }
    lengths
};

impl SeenValues {
    /// Adds each field that is not null or empty, as `add_field` would. All fields of a summary must have the same `mark`.
    pub(in crate::text::plain) fn add_column<'a>(
        &mut self,
        texts: impl Iterator<Item = Option<&'a str>>,
        mark: u8,
        may_group: bool,
    ) {
        let Self { kinds, whole_digits, fraction_digits, needed_scale, .. } = *self;
        let is_short = whole_digits + fraction_digits <= f64::DIGITS as usize;
        let are_marks_known = self.decimal_marks != 0 && (!may_group || fraction_digits < 3);
        let is_known_whole =
            move |whole: &[u8]| whole.len() <= whole_digits && ((whole.len() == 1) | (whole[0] != b'0'));
        let mut add = |text: &str| self.add_field(text, mark, may_group);
        let skipped = if kinds & STRING != 0 {
            add_unless(texts, &mut add, |text| {
                TYPED_LENGTHS[usize::from(text.as_bytes()[0])] & (1 << text.len().min(15)) == 0 && !is_null_word(text)
            })
        } else if kinds == DATE {
            add_unless(texts, &mut add, |text| values::date(text.as_bytes()).is_some())
        } else if kinds == INTEGER && is_short {
            add_unless(texts, &mut add, move |text| {
                let whole = &text.as_bytes()[usize::from(matches!(text.as_bytes(), [b'-', ..]))..];
                !whole.is_empty() && is_known_whole(whole) && whole.iter().all(u8::is_ascii_digit)
            })
        } else if kinds & FRACTION != 0 && is_short && are_marks_known {
            add_unless(texts, &mut add, move |text| match Numeral::parse(text, mark) {
                Some(Numeral { whole, fraction: [], exponent: [], .. }) => {
                    kinds & INTEGER != 0 && is_known_whole(whole)
                }
                Some(Numeral { whole, fraction, exponent: [], .. }) => {
                    is_known_whole(whole)
                        && fraction.len() <= fraction_digits
                        && fraction.get(needed_scale..).unwrap_or_default().iter().all(|digit| *digit == b'0')
                }
                _ => false,
            })
        } else {
            add_unless(texts, &mut add, |_| false)
        };
        if kinds & STRING == 0 {
            self.counts.convertible += skipped;
        } else {
            self.counts.others += skipped;
        }
    }
}

/// Returns the number of the values that it has skipped. `add` is called through a pointer to keep the loop small.
#[inline(never)]
fn add_unless<'a>(
    texts: impl Iterator<Item = Option<&'a str>>,
    add: &mut dyn FnMut(&str),
    mut is_known: impl FnMut(&str) -> bool,
) -> u64 {
    let mut skipped = 0;
    for text in texts {
        match text {
            None | Some("") => {}
            Some(text) if is_known(text) => skipped += 1,
            Some(text) => add(text),
        }
    }
    skipped
}

#[cfg(test)]
mod tests {
    use skein_model::random::Random;

    use super::*;

    const NUMBERS: &str = "0|7|-12|007|123|1234|1.5|1.50|1.25|01.5|1.234|0.234|1.2000|12.0|1.|1e3|1.25e-3|1234567890123.5|\
                           9007199254740991|9007199254740993|0.123456789012|123456789012|123456789012.123456789012";
    const OTHERS: &str = "|x| x|x | 5|NA|-|1,234|é|N|true|True|TRUE|false|False|FALSE|NaN|nan|inf|-inf|Inf|-Inf|Infinity|-Infinity|5|\
                          2024-02-29|2023-02-29|2024-02-29 01:02|2024-02-29T01:02:03Z";

    #[test]
    fn skipped_values_would_not_have_changed_the_summary() {
        for seed in 0..20_000 {
            let mut random = Random(seed);
            let mark = random.pick(b".,");
            let may_group = random.below(2) == 0;
            let spellings = random.pick(&[NUMBERS, OTHERS]).replace('.', &char::from(mark).to_string());
            let spellings: Vec<&str> = spellings.split('|').collect();
            let texts: Vec<&str> = (0..4).map(|_| random.pick(&spellings)).collect();
            let mut seen = SeenValues::default();
            let mut expected = SeenValues::default();
            for block in texts.chunks(1 + random.place(2)) {
                seen.add_column(block.iter().copied().map(Some), mark, may_group);
                block.iter().filter(|text| !text.is_empty()).for_each(|text| expected.add_field(text, mark, may_group));
                assert_eq!(format!("{seen:?}"), format!("{expected:?}"), "{texts:?}");
            }
        }
    }
}
