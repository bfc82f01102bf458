//! Finds the objects of a JSON file, as a stream. They may stand on lines of their own, share a line, span lines, or be the
//! elements of an array.

use std::cell::Cell;

use super::block::BlockLimits;
use super::decoded::DecodedText;
use super::invalid;
use crate::text::json::extent::{Extent, extent};
use crate::text::json::quick;
use crate::text::json::tree::{self, Members};
use crate::text::lines::{MAX_LINE_BYTES, MAX_VALUES};
use crate::text::{TextAccount, TextError};

const HINT: &str = "Each row must be one JSON object";
const NULL: &str = "null";

/// The place between two objects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Between {
    TopLevel,
    ArrayStart,
    AfterElement,
    AfterComma,
}

pub(super) struct JsonRecords {
    allows_nan: bool,
    place: Between,
    /// Whether some object is an element of an array, or spans lines.
    pub(super) is_beyond_lines: bool,
}

impl JsonRecords {
    pub(super) fn new(allows_nan: bool) -> Self {
        Self { allows_nan, place: Between::TopLevel, is_beyond_lines: false }
    }

    /// Gives the next objects to `take`, each with the number of its first line. Returns their number, which is 0 after text that
    /// was set aside, and `None` at the end. An object that `take` calls malformed is set aside.
    pub(super) fn next(
        &mut self,
        text: &mut DecodedText,
        limits: BlockLimits,
        account: &mut TextAccount,
        take: &mut dyn FnMut(u64, &Members<'_>) -> Result<(), TextError>,
    ) -> Result<Option<usize>, TextError> {
        loop {
            let Some(first) = text.skip_blanks(account)? else {
                let is_closed = self.place == Between::TopLevel;
                return if is_closed { Ok(None) } else { Err(invalid(text.line(), "the file ends within an array")) };
            };
            self.place = match (self.place, first) {
                (Between::TopLevel, b'{') => {
                    if let Some(rows) = take_whole_lines(text, limits, account, take)? {
                        return Ok(Some(rows));
                    }
                    return match take_line(text, self.allows_nan, account, take)? {
                        None => self.take_object(text, account, take).map(Some),
                        rows => Ok(rows),
                    };
                }
                (Between::ArrayStart | Between::AfterComma, b'{') => {
                    return self.take_object(text, account, take).map(Some);
                }
                (Between::ArrayStart | Between::AfterComma, b'n') if begins_with_null(text)? => {
                    account.add_bad_line(text.line(), format!("an element of the array is null. {HINT}"), NULL)?;
                    text.advance(NULL.len());
                    self.place = Between::AfterElement;
                    return Ok(Some(0));
                }
                (Between::TopLevel, b'[') if has_objects(text.unread()) => Between::ArrayStart,
                (Between::TopLevel, _) => return set_line_aside(text, account).map(Some),
                (Between::ArrayStart | Between::AfterElement, b']') => Between::TopLevel,
                (Between::AfterElement, b',') => Between::AfterComma,
                _ => return Err(invalid(text.line(), "an array must have only objects, with a comma between two")),
            };
            self.is_beyond_lines = true;
            text.advance(1);
        }
    }

    /// Reads an object whose end only its brackets show.
    fn take_object(
        &mut self,
        text: &mut DecodedText,
        account: &mut TextAccount,
        take: &mut dyn FnMut(u64, &Members<'_>) -> Result<(), TextError>,
    ) -> Result<usize, TextError> {
        let found = Cell::new(Extent::Open);
        text.row_length(|unread| {
            found.set(extent(unread));
            match found.get() {
                // The rest of the line must be seen too, unless another object begins there.
                Extent::Closed(length) => Some(length + blanks(&unread[length..])),
                Extent::Broken(at) => Some(at),
                Extent::Open => None,
            }
        })?;
        let line = text.line();
        let is_element = self.place != Between::TopLevel;
        let unread = text.unread();
        let length = match found.get() {
            Extent::Closed(length) if is_element || ends_record(&unread.as_bytes()[length..]) => length,
            _ if !is_element && !is_continued(unread) => return set_line_aside(text, account),
            _ => return Err(invalid(line, format!("the object that begins here has no proper end. {HINT}"))),
        };
        let json = &unread[..length];
        let rows = match parse(json, self.allows_nan) {
            Ok(members) => rows_taken(take(line, &members), json, account)?,
            Err(why) => account.add_bad_line(line, format!("{why}. {HINT}"), json).map(|()| 0)?,
        };
        let lines = text.advance(length);
        account.lines.used += lines;
        self.is_beyond_lines |= lines > 0;
        if is_element {
            self.place = Between::AfterElement;
        }
        Ok(rows)
    }
}

/// The rows that the object `json` has become: none if it was set aside.
#[inline]
fn rows_taken(taken: Result<(), TextError>, json: &str, account: &mut TextAccount) -> Result<usize, TextError> {
    match taken {
        Ok(()) => Ok(1),
        Err(TextError::Malformed { line, why }) => account.add_bad_line(line, why, json).map(|()| 0),
        Err(other) => Err(other),
    }
}

fn begins_with_null(text: &mut DecodedText) -> Result<bool, TextError> {
    text.row_length(|unread| (unread.len() > NULL.len()).then_some(NULL.len()))?;
    Ok(text.unread().starts_with(NULL))
}

fn parse(json: &str, allows_nan: bool) -> Result<Members<'_>, String> {
    tree::check_size(json)?;
    if allows_nan && let Some(members) = quick::members_with_nan(json) {
        return Ok(members);
    }
    tree::parse_whole(json)
}

/// Reads an object that ends with its line, or where the next object begins, and returns its rows. `None` for any other.
#[inline]
fn take_line(
    text: &mut DecodedText,
    allows_nan: bool,
    account: &mut TextAccount,
    take: &mut dyn FnMut(u64, &Members<'_>) -> Result<(), TextError>,
) -> Result<Option<usize>, TextError> {
    let Some(length) = text.row_length(object_end)? else { return Ok(None) };
    let json = &text.unread()[..length];
    let Ok(members) = parse(json, allows_nan) else { return Ok(None) };
    let rows = rows_taken(take(text.line(), &members), json, account)?;
    if text.unread().as_bytes().get(length) == Some(&b'{') {
        text.advance(length);
    } else {
        text.take(length, 1);
        account.lines.used += 1;
    }
    Ok(Some(rows))
}

/// Reads objects that fill their lines, as most do, and returns their rows. `None` if the first is no such object, or its line is
/// not complete. Nothing searches for their ends beforehand.
fn take_whole_lines(
    text: &mut DecodedText,
    limits: BlockLimits,
    account: &mut TextAccount,
    take: &mut dyn FnMut(u64, &Members<'_>) -> Result<(), TextError>,
) -> Result<Option<usize>, TextError> {
    // No limit on the length or the values of a row is reached within a text of this size.
    let unread = &text.unread()[..text.unread().floor_char_boundary(MAX_VALUES.min(MAX_LINE_BYTES))];
    // The caller must learn of each line that is set aside.
    let most_rows = if account.sets_bad_lines_aside() { 1 } else { limits.rows };
    let mut members = Members::new();
    let mut start = 0;
    let mut end = 0;
    let mut lines = 0;
    let mut rows = 0;
    while lines < most_rows as u64 && start < limits.bytes {
        let Some(rest) = quick::refill(&unread[start..], &mut members) else { break };
        let line_break = match rest.as_bytes() {
            [b'\r', b'\n', ..] => 2,
            // A CR at the end of the text may be half of a line break.
            [b'\n', ..] | [b'\r', _, ..] => 1,
            _ => break,
        };
        end = unread.len() - rest.len();
        rows += rows_taken(take(text.line() + lines, &members), &unread[start..end], account)?;
        start = end + line_break;
        lines += 1;
    }
    if lines == 0 {
        return Ok(None);
    }
    text.take(end, lines);
    account.lines.used += lines;
    Ok(Some(rows))
}

/// The offset of the first line break, or of an earlier `{` that begins a second object. Within one valid object, `{` follows `}`
/// only in a string, so quotes are counted only where that pair occurs.
fn object_end(text: &[u8]) -> Option<usize> {
    let mut counted = 0;
    let mut is_in_string = false;
    memchr::memchr3_iter(b'\n', b'\r', b'{', text).find(|&at| {
        if text[at] != b'{' {
            return true;
        }
        if text[..at].trim_ascii_end().last() != Some(&b'}') {
            return false;
        }
        while counted < at {
            is_in_string ^= text[counted] == b'"';
            counted += if text[counted] == b'\\' { 2 } else { 1 };
        }
        !is_in_string
    })
}

fn blanks(text: &[u8]) -> usize {
    text.iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count()
}

/// Whether `rest` may follow an object outside of an array. Otherwise that object may be only the start of a damaged line.
fn ends_record(rest: &[u8]) -> bool {
    matches!(rest.get(blanks(rest)), None | Some(b'\n' | b'\r' | b'{'))
}

/// Whether the array that `text` begins with may be one of objects.
fn has_objects(text: &str) -> bool {
    let mut rest = text.as_bytes()[1..].trim_ascii_start();
    while let Some(next) =
        rest.strip_prefix(NULL.as_bytes()).and_then(|rest| rest.trim_ascii_start().strip_prefix(b","))
    {
        rest = next.trim_ascii_start();
    }
    matches!(rest.first(), None | Some(b'{' | b']'))
}

/// Whether the second line of `text` seems to belong to the first. Its nested objects must then not be taken for rows.
fn is_continued(text: &str) -> bool {
    let Some((first, rest)) = text.split_once(['\n', '\r']) else { return false };
    let second = rest.trim_start_matches(['\n', '\r']);
    second.starts_with([' ', '\t', '"', ',']) || first.trim_end().ends_with('[')
}

/// Sets the rest of a line aside, and returns its number of rows.
fn set_line_aside(text: &mut DecodedText, account: &mut TextAccount) -> Result<usize, TextError> {
    let length = text.line_length()?.unwrap_or_default();
    let line = &text.unread()[..length];
    let why = parse(line, false).err().unwrap_or_else(|| "it is no object".to_owned());
    // A stream without line breaks has many records in its one line, and a limit on rejects must see each.
    let mut start = 0;
    for end in line.match_indices("}{").map(|(at, _)| at + 1).chain([line.len()]) {
        account.add_bad_line(text.line(), format!("{why}. {HINT}"), &line[start..end])?;
        start = end;
    }
    text.take(length, 1);
    account.lines.used += 1;
    Ok(0)
}
