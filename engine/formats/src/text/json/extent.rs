//! Finds the end of a JSON object by its brackets and quotes, without parsing it.

/// How far an object reaches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::text) enum Extent {
    /// Its brackets are closed after so many bytes.
    Closed(usize),
    /// It cannot be valid: at this offset a string has a line break, or another object begins where no value can.
    Broken(usize),
    /// The text ends within it.
    Open,
}

/// The extent of the object that `text` begins with.
pub(in crate::text) fn extent(text: &[u8]) -> Extent {
    let mut depth = 0_usize;
    let mut last_mark = b':';
    let mut at = 0;
    while let Some(&byte) = text.get(at) {
        match byte {
            b'"' => loop {
                at += 1;
                match text.get(at) {
                    None => return Extent::Open,
                    Some(b'"') => break,
                    Some(b'\n' | b'\r') => return Extent::Broken(at),
                    Some(b'\\') if matches!(text.get(at + 1), Some(b'"' | b'\\')) => at += 1,
                    Some(_) => {}
                }
            },
            b'{' if !matches!(last_mark, b':' | b',' | b'[') => return Extent::Broken(at),
            b'{' | b'[' => depth += 1,
            b'}' | b']' if depth <= 1 => return Extent::Closed(at + 1),
            b'}' | b']' => depth -= 1,
            _ => {}
        }
        if !byte.is_ascii_whitespace() {
            last_mark = byte;
        }
        at += 1;
    }
    Extent::Open
}

/// The number of objects in the rest of a line. Any other text counts as one, except for blanks and an array's punctuation.
pub(in crate::text) fn records_in(mut rest: &str) -> u64 {
    let mut records = 0;
    loop {
        rest = rest.trim_start_matches(|mark| mark <= ' ' || mark == ',' || mark == ']');
        if rest.is_empty() {
            return records;
        }
        records += 1;
        match extent(rest.as_bytes()) {
            Extent::Closed(length) if rest.starts_with('{') => rest = &rest[length..],
            _ => return records,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brackets_within_strings_do_not_count() {
        assert_eq!(extent(br#"{"a":"}\"{","b":[{}]} x"#), Extent::Closed(21));
        assert_eq!(extent(br#"{"a":"\\"}"#), Extent::Closed(10));
        assert_eq!(extent(b"{\"a\":1\n{\"a\":2}"), Extent::Broken(7));
        assert_eq!(extent(b"{\"a\":\"x\n"), Extent::Broken(7));
        assert_eq!(extent(b"{\"a\":[\n{}"), Extent::Open);
    }

    #[test]
    fn the_rest_of_a_line_is_counted_in_records() {
        for (rest, records) in [("", 0), (" ,", 0), ("{}{\"a\":{}}", 2), (" text", 1), (",{}, {", 2)] {
            assert_eq!(records_in(rest), records, "{rest:?}");
        }
    }
}
