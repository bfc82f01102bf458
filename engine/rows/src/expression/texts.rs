//! Functions of texts.

use std::borrow::Cow;

use arrow::array::{Array, AsArray, StringArray};
use skein_expr::typed::Operation;

use super::evaluate::Call;
use super::matching::{Like, is_like, like_pattern};
use super::values::{Column, Value, Why, texts, truths, wholes};

pub(super) fn result(call: &Call<'_>, operation: &Operation) -> Result<Column, Why> {
    let first = call.at(0)?;
    let rows = call.rows;
    // Functions of one or two texts.
    let two = |row: usize| first.text(row).zip(call.arguments.get(1)?.text(row));
    match operation {
        Operation::Lower | Operation::Upper if ascii(first).is_some() => {
            let (offsets, bytes, nulls) = ascii(first).ok_or("the strings are not ASCII")?.clone().into_parts();
            let bytes =
                if *operation == Operation::Lower { bytes.to_ascii_lowercase() } else { bytes.to_ascii_uppercase() };
            StringArray::try_new(offsets, bytes.into(), nulls).map(Column::Text).map_err(|error| error.to_string())
        }
        Operation::Lower => texts(rows, |row| Ok(first.text(row).map(str::to_lowercase))),
        Operation::Upper => texts(rows, |row| Ok(first.text(row).map(str::to_uppercase))),
        Operation::InitCap => texts(rows, |row| Ok(first.text(row).map(capitalized))),
        Operation::Reverse => texts(rows, |row| Ok(first.text(row).map(|text| text.chars().rev().collect::<String>()))),
        Operation::Concat => {
            texts(rows, |row| Ok(call.arguments.iter().map(|part| part.text(row)).collect::<Option<String>>()))
        }
        Operation::ConcatWithSeparator => texts(rows, |row| {
            let parts: Vec<&str> = call.arguments[1..].iter().filter_map(|part| part.text(row)).collect();
            Ok(first.text(row).map(|separator| parts.join(separator)))
        }),
        Operation::Trim { start, end } => trim(call, *start, *end),
        Operation::Substring => substring(call),
        Operation::Left | Operation::Right | Operation::SplitPart => parts(call, operation),
        Operation::Replace | Operation::Translate => {
            let (what, by) = (call.at(1)?, call.at(2)?);
            texts(rows, |row| {
                let (Some(text), Some(what), Some(by)) = (first.text(row), what.text(row), by.text(row)) else {
                    return Ok(None);
                };
                Ok(Some(if *operation == Operation::Replace {
                    text.replace(what, by)
                } else {
                    translated(text, what, by)
                }))
            })
        }
        Operation::Length | Operation::ByteLength => wholes(rows, |row| {
            let length = match first.text(row) {
                Some(text) if *operation == Operation::Length => Some(text.chars().count()),
                Some(text) => Some(text.len()),
                None => first.binary(row).map(<[u8]>::len),
            };
            Ok(length.and_then(|length| i64::try_from(length).ok()))
        }),
        Operation::Find => wholes(rows, |row| {
            let place = two(row).map(|(text, part)| text.find(part).map_or(0, |at| text[..at].chars().count() + 1));
            Ok(place.and_then(|place| i64::try_from(place).ok()))
        }),
        Operation::StartsWith => truths(rows, |row| Ok(two(row).map(|(text, part)| text.starts_with(part)))),
        Operation::EndsWith => truths(rows, |row| Ok(two(row).map(|(text, part)| text.ends_with(part)))),
        Operation::Contains => truths(rows, |row| Ok(two(row).map(|(text, part)| text.contains(part)))),
        Operation::Like { any_case } => like(call, *any_case),
        Operation::HasMatch => truths(rows, |row| {
            let Some((text, pattern)) = two(row) else { return Ok(None) };
            Ok(Some(call.patterns.get(pattern)?.has_match(text)))
        }),
        Operation::CountMatches => wholes(rows, |row| {
            let Some((text, pattern)) = two(row) else { return Ok(None) };
            Ok(Some(call.patterns.get(pattern)?.count(text)))
        }),
        Operation::ReplaceMatches => replace_matches(call),
        Operation::ExtractMatch(group) => {
            let matcher = call.patterns.get(call.at(1)?.text(0).unwrap_or_default())?;
            texts(rows, |row| Ok(first.text(row).and_then(|text| matcher.extract(text, *group))))
        }
        Operation::Pad { .. } | Operation::Repeat => filled(call, operation),
        Operation::Join => {
            let list = call.at(1)?;
            let lists = list.column.array().as_list_opt::<i32>().ok_or("the value is not an array")?;
            texts(rows, |row| {
                let place = if list.once { 0 } else { row };
                let parts = lists.is_valid(place).then(|| lists.value(place));
                let parts = parts.iter().filter_map(AsArray::as_string_opt::<i32>).flatten();
                // Hive skips null arguments, and writes null elements out.
                let parts: Vec<&str> = parts.map(|part| part.unwrap_or("null")).collect();
                Ok(first.text(row).map(|separator| parts.join(separator)))
            })
        }
        other => Err(format!("{other:?} is not a function of texts")),
    }
}

fn ascii(value: &Value) -> Option<&StringArray> {
    let Column::Text(strings) = &value.column else { return None };
    strings.value_data().is_ascii().then_some(strings)
}

/// `lpad`, `rpad` and `repeat`. Lengths are counted as in [`substring`].
fn filled(call: &Call<'_>, operation: &Operation) -> Result<Column, Why> {
    /// A length comes from the data, where one wrong value must not take all memory.
    const MOST_CHARS: usize = 1 << 20;
    let (first, length) = (call.at(0)?, call.at(1)?);
    texts(call.rows, |row| {
        let (Some(text), Some(length)) = (first.text(row), length.whole(row)) else { return Ok(None) };
        let (count, chars) = (usize::try_from(length).unwrap_or(0), text.encode_utf16().count());
        let total = if *operation == Operation::Repeat { count.saturating_mul(chars) } else { count };
        if total > MOST_CHARS {
            return Err(format!("a string of more than {MOST_CHARS} characters is asked for"));
        }
        let Operation::Pad { start } = operation else { return Ok(Some(text.repeat(count))) };
        let Some(fill) = call.at(2)?.text(row).filter(|fill| length >= 0 && !fill.is_empty()) else { return Ok(None) };
        let padding = fill.encode_utf16().cycle().take(count.saturating_sub(chars));
        let (before, after) = if *start { (usize::MAX, 0) } else { (0, usize::MAX) };
        let all = padding.clone().take(before).chain(text.encode_utf16().take(count)).chain(padding.take(after));
        Ok(Some(char::decode_utf16(all).map(|c| c.unwrap_or('?')).collect()))
    })
}

fn trim(call: &Call<'_>, start: bool, end: bool) -> Result<Column, Why> {
    let (first, characters) = (call.at(0)?, call.arguments.get(1));
    texts(call.rows, |row| {
        let (Some(mut text), Some(characters)) =
            (first.text(row), characters.map_or(Some(" "), |value| value.text(row)))
        else {
            return Ok(None);
        };
        let goes = |c: char| characters.contains(c);
        text = if start { text.trim_start_matches(goes) } else { text };
        text = if end { text.trim_end_matches(goes) } else { text };
        Ok(Some(text))
    })
}

/// Hive counts units of UTF-16, of which rare characters have two, and shows half of one as `?`.
fn substring(call: &Call<'_>) -> Result<Column, Why> {
    let (first, from, length) = (call.at(0)?, call.at(1)?, call.arguments.get(2));
    let most = |length: Option<&Value>, row: usize| length.map_or(Some(i64::MAX), |length| length.whole(row));
    texts(call.rows, |row| {
        let (Some(text), Some(from), Some(length)) = (first.text(row), from.whole(row), most(length, row)) else {
            return Ok(None);
        };
        if text.is_ascii() {
            return Ok(Some(Cow::Borrowed(&text[units(text.len(), from, length)])));
        }
        let all: Vec<u16> = text.encode_utf16().collect();
        let chosen = all[units(all.len(), from, length)].iter().copied();
        Ok(Some(char::decode_utf16(chosen).map(|c| c.unwrap_or('?')).collect()))
    })
}

/// Which of `count` units are meant: places are counted from 1, 0 is taken for 1, and those below from the end.
fn units(count: usize, from: i64, length: i64) -> std::ops::Range<usize> {
    let Ok(place) = usize::try_from(from.unsigned_abs()) else { return 0..0 };
    if place > count || length <= 0 {
        return 0..0;
    }
    let start = if from > 0 {
        place - 1
    } else if from < 0 {
        count - place
    } else {
        0
    };
    let length = usize::try_from(length).unwrap_or(usize::MAX);
    start..count.min(start.saturating_add(length))
}

/// `left`, `right` and `split_part`, which only Spark has; they count characters.
fn parts(call: &Call<'_>, operation: &Operation) -> Result<Column, Why> {
    let (first, second) = (call.at(0)?, call.at(1)?);
    texts(call.rows, |row| {
        let Some(text) = first.text(row) else { return Ok(None) };
        if *operation == Operation::SplitPart {
            let (Some(separator), Some(place)) = (second.text(row), call.at(2)?.whole(row)) else { return Ok(None) };
            let parts: Vec<&str> = if separator.is_empty() { vec![text] } else { text.split(separator).collect() };
            let index = usize::try_from(place.unsigned_abs()).unwrap_or(usize::MAX);
            let part = match place {
                0 => return Err("split_part counts parts from 1, and was asked for part 0".to_owned()),
                1.. => parts.get(index - 1),
                _ => parts.len().checked_sub(index).and_then(|index| parts.get(index)),
            };
            return Ok(Some(part.copied().unwrap_or_default().to_owned()));
        }
        let Some(count) = second.whole(row) else { return Ok(None) };
        let count = usize::try_from(count.max(0)).unwrap_or(usize::MAX);
        let at = |place: usize| text.char_indices().nth(place).map_or(text.len(), |(at, _)| at);
        Ok(Some(match operation {
            Operation::Left => text[..at(count)].to_owned(),
            _ => text[at(text.chars().count().saturating_sub(count))..].to_owned(),
        }))
    })
}

fn translated(text: &str, from: &str, to: &str) -> String {
    let to: Vec<char> = to.chars().collect();
    // The first of equal characters counts; what has no partner goes.
    text.chars()
        .filter_map(|c| from.chars().position(|other| other == c).map_or(Some(c), |at| to.get(at).copied()))
        .collect()
}

fn like(call: &Call<'_>, any_case: bool) -> Result<Column, Why> {
    let (first, pattern) = (call.at(0)?, call.at(1)?);
    let read = |row: usize| -> Option<Vec<Like>> {
        let pattern = pattern.text(row)?;
        Some(if any_case { like_pattern(&pattern.to_lowercase()) } else { like_pattern(pattern) })
    };
    let same = if pattern.once { read(0) } else { None };
    truths(call.rows, |row| {
        let Some(text) = first.text(row) else { return Ok(None) };
        let own;
        let pattern = match &same {
            Some(pattern) => pattern,
            None => match read(row) {
                Some(pattern) => {
                    own = pattern;
                    &own
                }
                None => return Ok(None),
            },
        };
        Ok(Some(if any_case { is_like(&text.to_lowercase(), pattern) } else { is_like(text, pattern) }))
    })
}

fn replace_matches(call: &Call<'_>) -> Result<Column, Why> {
    let (first, pattern, by) = (call.at(0)?, call.at(1)?, call.at(2)?);
    texts(call.rows, |row| {
        let (Some(text), Some(pattern), Some(by)) = (first.text(row), pattern.text(row), by.text(row)) else {
            return Ok(None);
        };
        let from = match call.arguments.get(3) {
            None => 0,
            Some(place) => match place.whole(row) {
                None => return Ok(None),
                Some(place) if place < 1 => return Err("regexp_replace counts characters from 1".to_owned()),
                Some(place) => {
                    let place = usize::try_from(place - 1).unwrap_or(usize::MAX);
                    text.char_indices().nth(place).map_or(text.len(), |(at, _)| at)
                }
            },
        };
        let matcher = call.patterns.get(pattern)?;
        let replaced = matcher.replace(&text[from..], &matcher.replacement(by)?);
        Ok(Some(format!("{}{replaced}", &text[..from])))
    })
}

/// Each word with a first letter in title case and all others in lower case. Words end at white space.
fn capitalized(text: &str) -> String {
    let mut begins = true;
    text.to_lowercase()
        .chars()
        .map(|c| {
            let titled = if begins { title(c) } else { c };
            begins = c.is_whitespace() && !matches!(c, '\u{a0}' | '\u{2007}' | '\u{202f}');
            titled
        })
        .collect()
}

/// The character's one form in title case. It is the one in upper case but for letters that are two in one, Greek ones with an
/// iota below, and Georgian ones.
fn title(c: char) -> char {
    match c {
        'ǆ' => 'ǅ',
        'ǉ' => 'ǈ',
        'ǌ' => 'ǋ',
        'ǳ' => 'ǲ',
        '\u{1f80}'..='\u{1f87}' | '\u{1f90}'..='\u{1f97}' | '\u{1fa0}'..='\u{1fa7}' => {
            char::from_u32(u32::from(c) + 8).unwrap_or(c)
        }
        'ᾳ' => 'ᾼ',
        'ῃ' => 'ῌ',
        'ῳ' => 'ῼ',
        '\u{10d0}'..='\u{10ff}' => c,
        c => {
            let mut upper = c.to_uppercase();
            match (upper.next(), upper.next()) {
                (Some(upper), None) => upper,
                _ => c,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_counted_as_in_hive() {
        let part = |from, length| &"hello"[units(5, from, length)];
        assert_eq!([part(0, 1), part(1, 2), part(-2, 5), part(-5, 1)], ["h", "he", "lo", "h"]);
        assert_eq!([part(6, 1), part(-6, 2), part(2, 0), part(2, -1), part(i64::MIN, 9)], [""; 5]);
        assert_eq!(part(2, i64::MAX), "ello");
    }

    #[test]
    fn words_begin_after_white_space() {
        assert_eq!(capitalized("ab-CD eF\tgh ßx ǆa"), "Ab-cd Ef\tGh ßx ǅa");
        assert_eq!(translated("abcba", "aab", "xyz"), "xzczx");
        assert_eq!(translated("abcba", "abc", "xy"), "xyyx");
    }
}
