//! Cuts a line into fields at a separator, and takes escapes out of strings.

use std::borrow::Cow;

use skein_model::connection::HiveVersion;

/// Where the fields of `text` start and end, at most `most` of them: the rest is dropped, or belongs to the last
/// field if `last_takes_rest`. An escape character makes the byte behind it plain.
pub fn split(
    text: &[u8],
    separator: u8,
    escape: Option<u8>,
    most: usize,
    last_takes_rest: bool,
    fields: &mut Vec<(usize, usize)>,
) {
    fields.clear();
    if escape.is_none() && !last_takes_rest {
        return split_unescaped(text, separator, most, fields);
    }
    let mut start = 0;
    while fields.len() < most {
        if last_takes_rest && fields.len() + 1 == most {
            fields.push((start, text.len()));
            return;
        }
        match next(text, start, separator, escape) {
            Some(end) => {
                fields.push((start, end));
                start = end + 1;
            }
            None => {
                fields.push((start, text.len()));
                return;
            }
        }
    }
}

/// The line with U+0001 for each `delimiter`, as MultiDelimitSerDe makes it, and where its first `most` fields are. Before Hive 4
/// the last of them takes the rest.
pub(super) fn split_long(
    line: &str,
    delimiter: &str,
    most: usize,
    version: HiveVersion,
    fields: &mut Vec<(usize, usize)>,
) -> String {
    let mut joined = String::with_capacity(line.len() + 1);
    fields.clear();
    for field in line.split(delimiter) {
        if fields.len() < most {
            fields.push((joined.len(), joined.len() + field.len()));
        }
        joined.extend([field, "\u{1}"]);
    }
    joined.pop();
    if let (HiveVersion::V2 | HiveVersion::V3, Some(last)) = (version, fields.last_mut()) {
        last.1 = joined.len();
    }
    joined
}

/// The fields of `text` after those that were `taken`.
#[inline]
pub(super) fn surplus<'a>(
    text: &'a [u8],
    taken: &[(usize, usize)],
    separator: u8,
    escape: Option<u8>,
) -> impl Iterator<Item = &'a [u8]> + use<'a> {
    let mut end = taken.last().map_or(text.len(), |(_, end)| *end);
    std::iter::from_fn(move || {
        if end == text.len() {
            return None;
        }
        let start = end + 1;
        end = next(text, start, separator, escape).unwrap_or(text.len());
        Some(&text[start..end])
    })
}

/// The number of fields in `text`.
pub(super) fn count(text: &[u8], separator: u8, escape: Option<u8>) -> usize {
    std::iter::successors(Some(0), |start| Some(next(text, *start, separator, escape)? + 1)).count()
}

/// [`split`] where every separator counts. Looks at eight bytes at once: most fields are too short to pay for a call of `memchr`.
fn split_unescaped(text: &[u8], separator: u8, most: usize, fields: &mut Vec<(usize, usize)>) {
    let (words, rest) = text.as_chunks::<8>();
    let mut start = 0;
    for (number, word) in words.iter().enumerate() {
        let mut found = marks(u64::from_le_bytes(*word), separator);
        while found != 0 {
            if fields.len() == most {
                return;
            }
            let end = number * 8 + found.trailing_zeros() as usize / 8;
            fields.push((start, end));
            (start, found) = (end + 1, found & (found - 1));
        }
    }
    for (end, byte) in (words.len() * 8..).zip(rest) {
        if *byte == separator {
            fields.push((start, end));
            start = end + 1;
        }
    }
    fields.push((start, text.len()));
    fields.truncate(most);
}

/// The highest bit of each byte of `word` that is `byte`.
#[inline(always)]
fn marks(word: u64, byte: u8) -> u64 {
    const LOW_BITS: u64 = 0x7F7F_7F7F_7F7F_7F7F;
    let differing = word ^ u64::from_le_bytes([byte; 8]);
    !((differing & LOW_BITS).wrapping_add(LOW_BITS) | differing | LOW_BITS)
}

/// Where `one` or `other` is first at or after `from`; the text's length if nowhere. For places that are near.
#[inline(always)]
pub(super) fn near(text: &[u8], from: usize, one: u8, other: u8) -> usize {
    let mut at = from;
    while let Some(word) = text.get(at..).and_then(<[u8]>::first_chunk) {
        let word = u64::from_le_bytes(*word);
        let found = marks(word, one) | marks(word, other);
        if found != 0 {
            return at + found.trailing_zeros() as usize / 8;
        }
        at += 8;
    }
    while at < text.len() && text[at] != one && text[at] != other {
        at += 1;
    }
    at
}

/// Where the next separator is at or after `from`.
pub(crate) fn next(text: &[u8], from: usize, separator: u8, escape: Option<u8>) -> Option<usize> {
    let Some(escape) = escape else {
        return memchr::memchr(separator, &text[from..]).map(|length| from + length);
    };
    let mut at = from;
    loop {
        let found = at + memchr::memchr2(separator, escape, text.get(at..)?)?;
        if text[found] == separator {
            return Some(found);
        }
        // An escape character at the very end stands for itself.
        at = found + 2;
    }
}

/// The text without escape characters; `\r` and `\n` behind one become the characters that they name.
#[inline]
pub fn unescape(text: &[u8], escape: Option<u8>) -> Cow<'_, [u8]> {
    let Some(escape) = escape.filter(|escape| memchr::memchr(*escape, text).is_some()) else {
        return Cow::Borrowed(text);
    };
    let mut plain = Vec::with_capacity(text.len());
    let mut bytes = text.iter().copied();
    while let Some(byte) = bytes.next() {
        let byte = if byte == escape { bytes.next().map_or(byte, named) } else { byte };
        plain.push(byte);
    }
    Cow::Owned(plain)
}

fn named(byte: u8) -> u8 {
    match byte {
        b'r' => b'\r',
        b'n' => b'\n',
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fields(text: &str, escape: Option<u8>, most: usize, rest: bool) -> Vec<&str> {
        let mut found = Vec::new();
        split(text.as_bytes(), b',', escape, most, rest, &mut found);
        found.into_iter().map(|(start, end)| &text[start..end]).collect()
    }

    #[test]
    fn lines_are_cut_at_plain_separators_only() {
        assert_eq!(fields("a,b,,c", None, 9, false), ["a", "b", "", "c"]);
        assert_eq!(fields("", None, 9, false), [""]);
        assert_eq!(fields("a,", None, 9, false), ["a", ""]);
        assert_eq!(fields(r"a\,b,c", Some(b'\\'), 9, false), [r"a\,b", "c"]);
        assert_eq!(fields(r"a\\,b", Some(b'\\'), 9, false), [r"a\\", "b"]);
        assert_eq!(fields(r"a,b\", Some(b'\\'), 9, false), ["a", r"b\"]);
        assert_eq!(fields("a,b,c", None, 2, false), ["a", "b"]);
        assert_eq!(fields("a,b,c", None, 2, true), ["a", "b,c"]);
    }

    #[test]
    fn separators_are_found_at_every_place_of_a_word() {
        for pattern in 0..1_u32 << 12 {
            let line: String =
                (0..19).map(|at| if pattern >> (at % 12) & 1 == 1 { ',' } else { ['-', '¬'][at % 2] }).collect();
            for most in [0, 3, usize::MAX] {
                assert_eq!(fields(&line, None, most, false), line.split(',').take(most).collect::<Vec<_>>());
            }
        }
    }

    #[test]
    fn escapes_are_taken_out_once() {
        let table = [
            (r"a\,b", "a,b"),
            (r"a\\n", r"a\n"),
            (r"a\nb\r", "a\nb\r"),
            (r"a\", r"a\"),
            ("plain", "plain"),
            (r"\\N", r"\N"),
        ];
        for (text, plain) in table {
            assert_eq!(unescape(text.as_bytes(), Some(b'\\')).as_ref(), plain.as_bytes(), "{text}");
        }
        assert_eq!(unescape(br"a\,b", None).as_ref(), br"a\,b");
    }
}
