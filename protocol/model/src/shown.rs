//! Numbers, sizes and times as people read them, on the command line and in the console.

use crate::time::civil::seconds_text;

/// A number with separators between its thousands.
#[must_use]
pub fn number(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (position, digit) in digits.chars().enumerate() {
        if position > 0 && (digits.len() - position).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// A text on one line of at most so many characters.
#[must_use]
pub fn shortened(text: &str, most: usize) -> String {
    truncated(text, most).replace(char::is_control, " ")
}

/// A string of at most so many characters.
#[must_use]
pub fn truncated(text: &str, most: usize) -> String {
    let mut short: String = text.chars().take(most).collect();
    if text.chars().count() > most {
        short.pop();
        short.push('…');
    }
    short
}

/// A value as it is, or in quotes with escapes if it could be mistaken for another one. Backstage's `visible.ts` does the same.
#[must_use]
pub fn visible(value: &str) -> String {
    let has_unclear_ends = value.starts_with([' ', '"']) || value.ends_with(' ');
    if !(has_unclear_ends || ["", "NULL"].contains(&value) || value.contains("  ") || value.contains(is_invisible)) {
        return value.to_owned();
    }
    let mut quoted = String::from('"');
    for character in value.chars() {
        // Browsers and wrapped lines show several blanks as one.
        let is_repeated_blank = character == ' ' && quoted.ends_with(' ');
        match character {
            '"' | '\\' | '\t' | '\n' | '\r' => quoted.extend(character.escape_default()),
            _ if is_repeated_blank || is_invisible(character) => quoted.extend(character.escape_unicode()),
            _ => quoted.push(character),
        }
    }
    quoted + "\""
}

/// Control characters, spaces other than the blank, characters without a width, and accents that merge with a letter.
fn is_invisible(character: char) -> bool {
    character.is_control()
        || character.is_whitespace() && character != ' '
        || matches!(u32::from(character),
            0xad | 0x300..=0x36f | 0x61c | 0x115f..=0x1160 | 0x180b..=0x180f | 0x200b..=0x200f | 0x202a..=0x202e
            | 0x2060..=0x206f | 0x2800 | 0x3164 | 0xfe00..=0xfe0f | 0xfeff | 0xffa0 | 0xe0000..=0xe0fff)
}

/// Bytes with a unit.
#[must_use]
pub fn bytes(bytes: u64) -> String {
    let mut unit = "B";
    let mut scaled = bytes;
    let mut rest = 0;
    for next in ["KiB", "MiB", "GiB", "TiB", "PiB"] {
        if scaled < 1024 {
            break;
        }
        rest = scaled % 1024;
        scaled /= 1024;
        unit = next;
    }
    if unit == "B" || scaled >= 100 {
        format!("{scaled} {unit}")
    } else {
        format!("{scaled}.{} {unit}", rest * 10 / 1024)
    }
}

/// A count with its noun, which must form its plural with "s".
#[must_use]
pub fn counted(count: u64, noun: &str) -> String {
    counted_as(count, noun, &format!("{noun}s"))
}

/// A count with the words that fit it: "1 batch is", "2 batches are".
#[must_use]
pub fn counted_as(count: u64, one: &str, several: &str) -> String {
    format!("{} {}", number(count), if count == 1 { one } else { several })
}

/// A duration in its largest unit, and in the next one unless that part is zero.
#[must_use]
pub fn seconds(seconds: u64) -> String {
    let (whole, rest, unit) = match seconds {
        0..60 => return format!("{seconds} s"),
        60..3600 => (format!("{} min", seconds / 60), seconds % 60, "s"),
        3600..86_400 => (format!("{} h", seconds / 3600), seconds % 3600 / 60, "min"),
        _ => (counted(seconds / 86_400, "day"), seconds % 86_400 / 3600, "h"),
    };
    if rest == 0 { whole } else { format!("{whole} {rest} {unit}") }
}

/// How long something took, in milliseconds.
#[must_use]
pub fn took(millis: u64) -> String {
    match millis {
        0..1000 => "under 1 s".to_owned(),
        millis => seconds(millis / 1000),
    }
}

/// A time in UTC, from milliseconds since 1970.
#[must_use]
pub fn time(millis: u64) -> String {
    seconds_text((millis / 1000).cast_signed()) + "Z"
}

/// What readers find where a target was taken back.
#[must_use]
pub fn empty_until(millis: u64) -> String {
    format!("Until {} readers find an empty table in its place, then none.", time(millis))
}

/// A total of rows that leaves out so many tables, whose files do not count their rows.
#[must_use]
pub fn rows_but(rows: u64, uncounted: u32) -> String {
    match (rows, uncounted) {
        (_, 0) => counted(rows, "row"),
        (0, _) => "an unknown number of rows".to_owned(),
        _ => {
            let others = counted_as(uncounted.into(), "table that is", "tables that are");
            format!("{} and those of {others} not counted yet", counted(rows, "row"))
        }
    }
}

/// A value with its digits and letters masked, and cut short. Any column may be masked later, so messages and evidence have only this
/// of a table's values. The values themselves leave only as sample rows and rejects.
#[must_use]
pub fn form(value: &str) -> String {
    let masked = |character: char| match character {
        _ if character.is_numeric() => '9',
        _ if character.is_uppercase() => 'A',
        _ if character.is_alphabetic() => 'a',
        _ => character,
    };
    shortened(&value.chars().map(masked).collect::<String>(), 60)
}

/// A value in a message: its [`form`], with an explanation of the notation. An error that holds this type cannot quote the value.
#[derive(Debug, Clone, derive_more::Display)]
#[display("a value like {_0:?} {FORM_LEGEND}")]
pub struct ValueForm(String);

/// Names a value by its [`form`].
#[must_use]
pub fn value_like(value: &str) -> ValueForm {
    ValueForm(form(value))
}

/// Replaces two values that are compared with their forms. If they differ, they still do afterwards.
pub fn keep_forms(expected: &mut Option<String>, found: &mut Option<String>) {
    const MARK: &str = " (another value)";
    let differ = expected != found;
    *expected = expected.as_deref().map(form);
    *found = found.as_deref().map(|value| form(value.trim_end_matches(MARK)));
    if differ && expected == found {
        found.get_or_insert_default().push_str(MARK);
    }
}

/// Follows a [`form`] in a message, so that nobody searches the data for it.
pub const FORM_LEGEND: &str = "(digits shown as 9, letters as a)";

/// Leaves only the forms of the values that a message of release 0.6 or earlier has quoted.
pub fn hide_quoted_values(message: &mut String) {
    if !message.contains(FORM_LEGEND) {
        skein_older::quoted::replace_values(message, form);
    }
}

/// A path, or a message with paths, in which folders such as `email=a@b.org` show only the [`form`] of their values.
#[must_use]
pub fn without_folder_values(text: &str) -> String {
    let part = |part: &str| match part.strip_suffix('/').and_then(|folder| folder.split_once('=')) {
        Some((key, value)) => format!("{key}={}/", form(value)),
        None => part.to_owned(),
    };
    text.split_inclusive('/').map(part).collect()
}

/// A number of partitions in words.
#[must_use]
pub fn partitions(count: u64) -> String {
    counted(count, "partition")
}

/// The message of a panic that was caught. A panic can quote a string, so only the form of the rest follows the first quote.
#[must_use]
pub fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    let literal = panic.downcast_ref::<&str>().copied();
    let Some(text) = formatted else { return literal.unwrap_or("without a message").to_owned() };
    let (start, quoted) = text.split_at(text.find(['"', '`', '\'']).unwrap_or(text.len()));
    start.to_owned() + &form(quoted)
}

/// A list that was cut: `listed`, and the number of the items that it leaves out.
#[must_use]
pub fn and_more(listed: String, more: u64) -> String {
    if more == 0 { listed } else { format!("{listed} and {} more", number(more)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_that_look_like_others_are_quoted_and_escaped() {
        for (value, expected) in [
            ("São Paulo", "São Paulo"),
            (r"a\tb", r"a\tb"),
            ("", r#""""#),
            (" ", r#"" ""#),
            (" north", r#"" north""#),
            ("north ", r#""north ""#),
            ("a  b", r#""a \u{20}b""#),
            ("a\tb\r\n\\", r#""a\tb\r\n\\""#),
            ("a\u{a0}\u{200b}\0e\u{301}", r#""a\u{a0}\u{200b}\u{0}e\u{301}""#),
            ("NULL", r#""NULL""#),
            (r#""""#, r#""\"\"""#),
        ] {
            assert_eq!(visible(value), expected);
        }
    }

    #[test]
    fn the_forms_of_compared_values_differ_exactly_if_the_values_do() {
        for (found, shown) in [("Ann1", "Aaa9"), ("Bob2", "Aaa9 (another value)"), ("x", "a")] {
            let mut pair = (Some("Ann1".to_owned()), Some(found.to_owned()));
            // Stored forms pass through it again when they are served.
            for _ in 0..2 {
                keep_forms(&mut pair.0, &mut pair.1);
                assert_eq!((pair.0.as_deref(), pair.1.as_deref()), (Some("Aaa9"), Some(shown)));
            }
        }
    }

    #[test]
    fn a_panic_keeps_only_the_form_of_what_it_quotes() {
        let panic = "byte index 9 is out of bounds of `Ann1`".to_owned();
        assert_eq!(panic_text(&panic), "byte index 9 is out of bounds of `Aaa9`");
    }

    #[test]
    fn the_folders_of_a_path_keep_their_keys_and_lose_their_values() {
        let hidden = without_folder_values("\"/t/email=Bo%40x/n=7/a.parquet\" is damaged");
        assert_eq!(hidden, "\"/t/email=Aa%99a/n=9/a.parquet\" is damaged");
    }

    #[test]
    fn numbers_bytes_and_times_are_shown_as_people_write_them() {
        assert_eq!([number(0), number(999), number(1000), number(1_234_567)], ["0", "999", "1,000", "1,234,567"]);
        assert_eq!([bytes(0), bytes(1023), bytes(1536), bytes(249 << 20)], ["0 B", "1023 B", "1.5 KiB", "249 MiB"]);
        assert_eq!(time(0), "1970-01-01 00:00:00Z");
        assert_eq!(time(951_827_696_000), "2000-02-29 12:34:56Z");
        assert_eq!([seconds(59), seconds(61), seconds(7260)], ["59 s", "1 min 1 s", "2 h 1 min"]);
        assert_eq!([900, 3600, 93_600, 14 * 86_400].map(seconds), ["15 min", "1 h", "1 day 2 h", "14 days"]);
    }
}
