//! Remembers the numbers that a summary has seen, so that it can skip those that would tell it nothing new.

use hashbrown::HashSet;

use crate::text::plain::values::ShortNumber;

/// A column is known by its first few hundred different numbers, and after those by their outlines.
///
/// An outline has the sign, the digits on each side of the mark, and the zeros at each end. `-12.50` and `-70.30` share one.
#[derive(Debug, Default, Clone)]
pub(super) struct SeenNumbers {
    keys: HashSet<u64>,
    has_outlines: bool,
}

impl SeenNumbers {
    #[inline(always)]
    pub(super) fn contains(&self, text: &str, mark: u8) -> bool {
        self.key(text, mark).is_some_and(|key| self.keys.contains(&key))
    }

    /// Once the summary no longer `needs_digits`, it never needs them again.
    pub(super) fn insert(&mut self, text: &str, mark: u8, needs_digits: bool) {
        if !needs_digits && !self.has_outlines {
            *self = Self { keys: HashSet::new(), has_outlines: true };
        }
        self.keys.extend(self.key(text, mark));
    }

    #[inline(always)]
    fn key(&self, text: &str, mark: u8) -> Option<u64> {
        let ShortNumber { is_negative, mut digits, scale } = ShortNumber::parse(text.as_bytes(), mark)?;
        if self.has_outlines && digits != 0 {
            let length = digits.ilog10() + 1;
            let mut zeros = 0;
            // The zeros at the end of an integer decide nothing.
            while scale > 0 && digits % 10 == 0 {
                digits /= 10;
                zeros += 1;
            }
            digits = (length << 4 | zeros).into();
        }
        Some(digits << 10 | (text.len() as u64) << 5 | (scale as u64) << 1 | u64::from(is_negative))
    }
}
