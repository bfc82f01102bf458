//! Strings cut or padded to the length of a `char` or `varchar` column.

use std::borrow::Cow;

/// The first `length` characters of `text`.
pub(crate) fn limit(text: &str, length: u32) -> &str {
    let length = length as usize;
    if text.len() <= length {
        return text;
    }
    text.char_indices().nth(length).map_or(text, |(end, _)| &text[..end])
}

/// `text` with exactly `length` characters, padded with spaces as `char` is.
pub(crate) fn pad(text: &str, length: u32) -> Cow<'_, str> {
    let kept = limit(text, length);
    let missing = (length as usize).saturating_sub(kept.chars().count());
    if missing == 0 { Cow::Borrowed(kept) } else { Cow::Owned(format!("{kept}{:missing$}", "")) }
}
