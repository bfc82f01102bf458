//! Cuts a line into fields as Hive's OpenCSVSerde does.
//!
//! In: a line, the SerDe's three characters. Out: its fields. Not here: what becomes of them (all columns are strings).
//!
//! The rules are those of the library that Hive uses, odd ones included: within a field, a quote in the middle stays
//! unless it is doubled or escaped; an escape character stands for nothing unless a quote or itself follows it within a field;
//! a field whose quote is not closed on its line is missing, because Hive's input format ends a record with the line.

use skein_model::source::OpenCsvFormat;

use super::fields::near;
use super::lines::MAX_FIELDS;

/// Before this many characters a quote is never kept.
const FIRST_KEPT_QUOTE: usize = 2;
/// A byte that no UTF-8 text has.
const NEVER_UTF8: u8 = 0xff;

/// Fields of the line that was cut last.
#[derive(Debug, Default)]
pub struct CsvFields {
    text: Vec<u8>,
    /// Where each field begins and ends in `text`.
    spans: Vec<(usize, usize)>,
    /// The last field is missing: its quote is not closed.
    open: bool,
    dropped_escapes: u64,
}

impl CsvFields {
    /// Number of fields.
    pub fn len(&self) -> usize {
        self.spans.len()
    }

    /// Whether there are no fields, as before the first line is cut.
    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    /// The field at `index`.
    pub fn get(&self, index: usize) -> Option<&[u8]> {
        self.spans.get(index).map(|(start, end)| &self.text[*start..*end])
    }

    /// A function that gives the field at an index, if the whole line is UTF-8: one check is quicker than one for each field.
    pub(super) fn texts<'a>(&'a self) -> impl Fn(usize) -> Option<&'a str> {
        let all = std::str::from_utf8(&self.text).ok();
        move |index| self.spans.get(index).and_then(|(start, end)| all?.get(*start..*end))
    }

    /// The position of the field whose quote is not closed on its line, if there is one: Hive does not show it.
    pub fn left_open(&self) -> Option<usize> {
        self.open.then_some(self.spans.len())
    }

    /// The escape characters that escape nothing, as in `C:\temp`. Hive does not show them.
    pub(super) fn dropped_escapes(&self) -> u64 {
        self.dropped_escapes
    }

    fn start(&self) -> usize {
        self.spans.last().map_or(0, |(_, end)| *end)
    }

    /// Cuts `line`. An empty line has no fields. Hive ignores fields without a column, so those beyond [`MAX_FIELDS`] are dropped.
    pub fn cut(&mut self, line: &[u8], format: &OpenCsvFormat) {
        self.text.clear();
        self.spans.clear();
        self.open = false;
        self.dropped_escapes = 0;
        if line.is_empty() || self.cut_ordinary(line, format) {
            return;
        }
        self.spans.clear();
        self.cut_any(line, format);
    }

    /// Cuts a line without escapes whose quotes all enclose whole fields, as most lines are; false for any other.
    fn cut_ordinary(&mut self, line: &[u8], format: &OpenCsvFormat) -> bool {
        if format.quote == format.separator || memchr::memchr(format.escape, line).is_some() {
            return false;
        }
        let mut start = 0;
        loop {
            let quotes = usize::from(line.get(start) == Some(&format.quote));
            let end =
                near(line, start + quotes, format.quote, if quotes == 1 { format.quote } else { format.separator });
            self.spans.push((start + quotes, end));
            match line.get(end + quotes) {
                Some(next) if *next == format.separator && self.spans.len() < MAX_FIELDS => start = end + quotes + 1,
                None if end + quotes == line.len() => break,
                _ => return false,
            }
        }
        self.text.extend_from_slice(line);
        true
    }

    fn cut_any(&mut self, line: &[u8], format: &OpenCsvFormat) {
        let (mut quoted, mut in_field) = (false, false);
        // Characters before the current byte, as Java counts them.
        let mut characters = 0;
        let mut at = 0;
        while at < line.len() {
            let byte = line[at];
            let next = line.get(at + 1).copied();
            let inside = quoted || in_field;
            let number = characters;
            characters += java_characters(byte);
            at += 1;
            if byte == format.escape {
                if let Some(plain) = next.filter(|next| inside && (*next == format.quote || *next == format.escape)) {
                    self.text.push(plain);
                    (at, characters) = (at + 1, characters + 1);
                } else {
                    self.dropped_escapes += 1;
                }
            } else if byte == format.quote {
                if inside && next == Some(format.quote) {
                    self.text.push(byte);
                    (at, characters) = (at + 1, characters + 1);
                } else {
                    quoted = !quoted;
                    let amid = number > FIRST_KEPT_QUOTE
                        && line[at - 2] != format.separator
                        && next.is_some_and(|next| next != format.separator);
                    if amid {
                        let start = self.start();
                        if start < self.text.len() && is_blank(&self.text[start..]) {
                            self.text.truncate(start);
                        } else {
                            self.text.push(byte);
                        }
                    }
                }
                in_field = !in_field;
            } else if byte == format.separator && !quoted {
                self.spans.push((self.start(), self.text.len()));
                if self.spans.len() == MAX_FIELDS {
                    return;
                }
                in_field = false;
            } else {
                // Dropping a quote or an escape must not join broken bytes into a character that Hive does not show.
                let is_stray = java_characters(byte) == 0 && at > 1 && line[at - 2].is_ascii();
                self.text.push(if is_stray { NEVER_UTF8 } else { byte });
                in_field = true;
            }
        }
        self.open = quoted;
        if !quoted {
            self.spans.push((self.start(), self.text.len()));
        }
    }
}

/// UTF-16 units that a character counts for, told by its first byte; bytes behind the first count for none.
fn java_characters(byte: u8) -> usize {
    match byte {
        0x80..=0xbf => 0,
        0xf0..=0xff => 2,
        _ => 1,
    }
}

fn is_blank(text: &[u8]) -> bool {
    std::str::from_utf8(text).is_ok_and(|text| text.chars().all(is_java_blank))
}

/// Java's white space: no spaces that forbid a line break, but the separators among control characters.
fn is_java_blank(character: char) -> bool {
    match character {
        '\u{1c}'..='\u{1f}' => true,
        '\u{85}' | '\u{a0}' | '\u{2007}' | '\u{202f}' => false,
        other => other.is_whitespace(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cut(line: &str) -> Vec<String> {
        let mut fields = CsvFields::default();
        fields.cut(line.as_bytes(), &OpenCsvFormat::default());
        assert_eq!(fields.left_open().is_some(), line.contains("open"), "{line}");
        (0..fields.len()).map(|index| String::from_utf8(fields.get(index).unwrap().to_vec()).unwrap()).collect()
    }

    #[test]
    fn an_ordinary_line_is_cut_as_any_other() {
        let (format, mut ordinary) = (OpenCsvFormat::default(), 0);
        for length in 1..=8 {
            for number in 0..4_usize.pow(length) {
                let line: String = (0..length).map(|at| ["\"", ",", " ", "éa"][number >> (2 * at) & 3]).collect();
                let (mut quick, mut any) = (CsvFields::default(), CsvFields::default());
                if quick.cut_ordinary(line.as_bytes(), &format) {
                    ordinary += 1;
                    any.cut_any(line.as_bytes(), &format);
                    assert!(!any.open && (0..=8).all(|index| quick.get(index) == any.get(index)), "{line}");
                }
            }
        }
        assert!(ordinary > 10_000, "{ordinary}");
    }

    #[test]
    fn bytes_around_an_escape_are_not_joined_into_a_character() {
        let mut fields = CsvFields::default();
        fields.cut(b"\xc3\\\xa9", &OpenCsvFormat::default());
        assert!(std::str::from_utf8(fields.get(0).unwrap()).is_err());
    }

    #[test]
    fn lines_are_cut_as_hives_library_cuts_them() {
        let table: &[(&str, &[&str])] = &[
            ("a,b", &["a", "b"]),
            ("", &[]),
            (",", &["", ""]),
            (r#""a","b,c","""#, &["a", "b,c", ""]),
            (r#""a","b ""q"" c","d""#, &["a", r#"b "q" c"#, "d"]),
            (r#""a\"b","c\\d","e\f""#, &[r#"a"b"#, r"c\d", "ef"]),
            (r#"abc "d" e,f"#, &[r#"abc "d" e"#, "f"]),
            (r#"a,   "b",c"#, &["a", "b", "c"]),
            ("a,\u{1c}\u{3000}\t\"b\"", &["a", "b"]),
            ("a,\u{a0}\"b\"", &["a", "\u{a0}\"b"]),
            ("a,\u{2007}\"b\"", &["a", "\u{2007}\"b"]),
            ("a,\u{202f}\"b\"", &["a", "\u{202f}\"b"]),
            ("a,\u{85}\"b\"", &["a", "\u{85}\"b"]),
            ("größe,\"é\",x", &["größe", "é", "x"]),
            (r#"a,"open"#, &["a"]),
            (r#""open"#, &[]),
            (r"\n,a", &["n", "a"]),
        ];
        for (line, fields) in table {
            assert_eq!(cut(line), *fields, "{line}");
        }
    }

    #[test]
    fn a_line_of_separators_keeps_only_its_first_fields() {
        let fields = cut(&format!("a,b{}", ",".repeat(3 * MAX_FIELDS)));
        assert_eq!((fields.len(), fields[1].as_str()), (MAX_FIELDS, "b"));
    }
}
