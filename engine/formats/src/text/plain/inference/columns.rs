//! Summarises a column of a CSV block. Few values change a summary, so a loop for the kind of column skips those that cannot.

use super::hints::is_null_word;
use super::{DATE, NUMBERS, STRING, SeenValues};
use crate::text::plain::values;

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

/// Whether the start of a JSON string shows that it is no time, no number in any notation, and no word for null.
#[inline(always)]
pub(super) fn is_word(text: &str) -> bool {
    matches!(text.as_bytes(), [b'/' | b':'..=b'~', ..]) && !is_null_word(text)
}

impl SeenValues {
    /// Adds each field that is not null or empty, as `add_field` would. All fields of a summary must have the same `mark`.
    pub(in crate::text::plain) fn add_column<'a>(
        &mut self,
        texts: impl Iterator<Item = Option<&'a str>>,
        mark: u8,
        may_group: bool,
        keeps_spellings: bool,
    ) {
        let keeps_spellings = keeps_spellings && !self.spellings.is_mixed();
        let add = |seen: &mut Self, text: &str| {
            seen.add_field(text, mark, may_group);
            if seen.has_only(NUMBERS) {
                seen.add_spelling(text, mark, keeps_spellings);
            }
        };
        if self.kinds & STRING != 0 {
            self.counts.others += self.add_unless(texts, &add, |_, text| {
                TYPED_LENGTHS[usize::from(text.as_bytes()[0])] & (1 << text.len().min(15)) == 0 && !is_null_word(text)
            });
        } else if self.kinds == DATE {
            self.counts.convertible += self.add_unless(texts, &add, |_, text| values::date(text.as_bytes()).is_some());
        } else {
            self.counts.convertible +=
                self.add_unless(texts, &add, move |seen, text| seen.numbers.contains(text, mark));
        }
    }

    /// Returns the number of the values that it has skipped. `add` is called through a pointer to keep the loop small.
    #[inline(never)]
    fn add_unless<'a>(
        &mut self,
        texts: impl Iterator<Item = Option<&'a str>>,
        add: &dyn Fn(&mut Self, &str),
        is_known: impl Fn(&Self, &str) -> bool,
    ) -> u64 {
        let mut skipped = 0;
        for text in texts {
            match text {
                None | Some("") => {}
                Some(text) if is_known(self, text) => skipped += 1,
                Some(text) => add(self, text),
            }
        }
        skipped
    }
}

#[cfg(test)]
mod tests {
    use skein_model::random::Random;

    use super::*;

    const NUMERALS: &str = "0|7|-12|007|123|1234|1.5|1.50|1.25|01.5|1.234|0.234|1.2000|12.0|1.|1e3|1.25e-3|1234567890123.5|\
                           9007199254740991|9007199254740993|0.123456789012|123456789012|123456789012.123456789012";
    const OTHERS: &str = "|x| x|x | 5|NA|-|1,234|é|N|true|True|TRUE|false|False|FALSE|NaN|nan|inf|-inf|Inf|-Inf|Infinity|-Infinity|5|\
                          2024-02-29|2023-02-29|2024-02-29 01:02|2024-02-29T01:02:03Z";

    /// Everything but the numbers that are remembered for skipping.
    fn stored(seen: &SeenValues) -> String {
        serde_json::to_string(seen).unwrap()
    }

    #[test]
    fn skipped_values_would_not_have_changed_the_summary() {
        for seed in 0..20_000 {
            let mut random = Random(seed);
            let mark = random.pick(b".,");
            let may_group = random.below(2) == 0;
            let spellings = random.pick(&[NUMERALS, OTHERS]).replace('.', &char::from(mark).to_string());
            let spellings: Vec<&str> = spellings.split('|').collect();
            let texts: Vec<&str> = (0..4).map(|_| random.pick(&spellings)).collect();
            let mut seen = SeenValues::default();
            let mut expected = SeenValues::default();
            for block in texts.chunks(1 + random.place(2)) {
                seen.add_column(block.iter().copied().map(Some), mark, may_group, false);
                block.iter().filter(|text| !text.is_empty()).for_each(|text| expected.add_field(text, mark, may_group));
                assert_eq!(stored(&seen), stored(&expected), "{texts:?}");
            }
        }
    }

    #[test]
    fn skipped_numbers_would_not_have_changed_the_spellings() {
        for seed in 0..200 {
            let mut random = Random(seed);
            let digits = random.pick(&[&b"01"[..], b"000123456789"]);
            let may_group = random.below(2) == 0;
            let usual_scale = random.place(4);
            let mut seen = SeenValues::default();
            let mut expected = SeenValues::default();
            for _ in 0..600 {
                let scale = if random.below(300) == 0 { random.place(4) } else { usual_scale };
                let whole: String = (0..=random.below(4)).map(|_| char::from(random.pick(digits))).collect();
                let fraction: String = (0..scale).map(|_| char::from(random.pick(digits))).collect();
                let text = format!("{}{}.{fraction}", random.pick(&["", "", "-"]), whole.parse::<u32>().unwrap());
                let text = text.trim_end_matches('.');
                seen.add_column([Some(text)].into_iter(), b'.', may_group, true);
                expected.add_field(text, b'.', may_group);
                expected.add_spelling(text, b'.', !expected.spellings.is_mixed());
                assert_eq!(seen.spellings, expected.spellings, "seed {seed}: {text}");
            }
            assert_eq!(stored(&seen), stored(&expected), "seed {seed}");
        }
    }

    #[test]
    fn a_skipped_word_would_only_have_been_counted() {
        let words =
            OTHERS.split('|').chain(["+1,234", "\t1,234", "\u{a0}1,234", "?", "/1,234"]).filter(|text| is_word(text));
        for word in words {
            let mut seen = SeenValues::default();
            seen.add_string("x", b'.');
            let mut expected = seen.clone();
            expected.counts.others += 1;
            seen.add_string(word, b'.');
            assert_eq!(stored(&seen), stored(&expected), "{word}");
        }
    }
}
