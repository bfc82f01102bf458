//! Counts the comment lines at the start of a file.
//!
//! A comment begins with `#`, but so may a header or a row. A line is therefore compared with the table below it. Above
//! `day,rain`, the line `# station 7` is a comment, because it has no separator. Above `1,Ann`, the line `#id,name` is the header,
//! because it has the table's width and no other header follows.

use skein_model::source::Quoting;

use super::{PlainSettings, SEPARATORS, begins_json, is_common_name, sample};
use crate::text::plain::SurveyError;
use crate::text::plain::inference::is_null_word;
use crate::text::plain::survey::is_value;

/// The number of lines of `head` up to its last leading comment. Fails if a line may be a comment or a part of the table.
pub(super) fn count(head: &str, is_cut_off: bool, settings: &PlainSettings) -> Result<u32, SurveyError> {
    let leading: Vec<&str> =
        head.split_inclusive('\n').take_while(|line| line.starts_with('#') || line.trim().is_empty()).collect();
    let marked: Vec<(&str, u32)> = leading.iter().copied().zip(1..).filter(|(line, _)| line.starts_with('#')).collect();
    let Some(&(last, possible)) = marked.last() else { return Ok(0) };
    let rest = &head[leading.iter().map(|line| line.len()).sum()..];
    if settings.is_json != Some(false) && begins_json(rest.trim_start().lines().next().unwrap_or_default()) {
        return Ok(possible);
    }
    // Only a whole line shows the table's width.
    if is_cut_off && !rest.contains('\n') {
        return Ok(0);
    }
    // If every line begins with #, the last one shows the table's width.
    let Some(table) = TableBelow::of(if rest.is_empty() { last } else { rest }, settings) else { return Ok(0) };
    let is_comment = |(line, number): (&str, u32)| {
        // The last line may be damaged, so another width than its own does not make a comment.
        let may_be_comment = !rest.is_empty() || is_remark(line) || line.trim_end() == "#";
        if may_be_comment { table.is_comment(line, number == possible) } else { Some(false) }
    };
    let Some(kept) = marked.iter().copied().position(|line| is_comment(line) != Some(true)) else {
        return Ok(possible);
    };
    let certain = marked[..kept].last().map_or(0, |(_, number)| *number);
    let is_above_comment =
        table.may_have_header() && marked[kept..].iter().copied().any(|line| is_comment(line) == Some(true));
    let may_be_text = settings.header == Some(false) && table.has_one_column() && is_remark(last);
    let is_doubtful = is_directive(marked[kept].0) || is_comment(marked[kept]).is_none();
    if is_doubtful || is_above_comment || table.shows_header() || may_be_text {
        return Err(SurveyError::Comments { certain, possible });
    }
    Ok(certain)
}

/// Whether a line begins as comments do, and as few names and values do.
fn is_remark(line: &str) -> bool {
    line.starts_with("# ") || line.starts_with("##") || is_directive(line)
}

/// Whether a line has the form of `#Version: 1.0`.
fn is_directive(line: &str) -> bool {
    line.split_once(": ").is_some_and(|(key, _)| key[1..].chars().all(|c| c.is_alphabetic() || c == '-'))
}

/// The first rows below the lines that begin with `#`.
struct TableBelow<'a> {
    settings: &'a PlainSettings,
    /// Each separator that cuts the first row, with the fields of that row.
    cuts: Vec<(u8, Vec<String>)>,
    /// The rows by the most likely separator. There is at least one.
    rows: Vec<Vec<String>>,
}

impl<'a> TableBelow<'a> {
    fn of(text: &str, settings: &'a PlainSettings) -> Option<Self> {
        let named = settings.separator.and_then(|separator| u8::try_from(separator).ok()).filter(u8::is_ascii);
        let mut table = Self { settings, cuts: Vec::new(), rows: Vec::new() };
        let score = |rows: &[Vec<String>]| rows.first().map(|first| (first.len() > 1, rows.len(), first.len()));
        for separator in named.map_or(SEPARATORS.to_vec(), |separator| vec![separator]) {
            let rows: Vec<_> = sample(text, separator, Quoting::STANDARD).collect();
            table.cuts.extend(rows.first().filter(|first| first.len() > 1).map(|first| (separator, first.clone())));
            if score(&rows) > score(&table.rows) {
                table.rows = rows;
            }
        }
        (!table.rows.is_empty()).then_some(table)
    }

    fn has_one_column(&self) -> bool {
        self.cuts.is_empty()
    }

    fn begins_with_values(&self) -> bool {
        self.rows[0].iter().any(|field| is_value(field))
    }

    fn may_have_header(&self) -> bool {
        self.settings.header != Some(false) && !self.begins_with_values()
    }

    /// Whether its first row has a word above a column of numbers or times.
    fn shows_header(&self) -> bool {
        let is_name = |(position, name): (usize, &String)| {
            let mut below =
                self.rows[1..].iter().map(|row| &row[position]).filter(|field| !field.is_empty()).peekable();
            !name.is_empty() && !is_null_word(name) && below.peek().is_some() && below.all(|field| is_value(field))
        };
        self.may_have_header() && self.rows[0].iter().enumerate().any(is_name)
    }

    /// `None` for a line that reads like a comment, and also fits the table as its header or as a row.
    fn is_comment(&self, line: &str, is_last: bool) -> Option<bool> {
        let is_only_header = is_last && self.settings.header != Some(false) && self.begins_with_values();
        if self.has_one_column() {
            let is_unlike_rows = self.may_have_header() || self.begins_with_values();
            let first = &self.rows[0][0];
            let may_be_row = self.may_have_header() && !self.shows_header() && !is_common_name(first);
            if is_last && is_remark(line) && may_be_row && !is_remark(first) {
                return None;
            }
            return Some(!is_only_header && is_remark(line) && is_unlike_rows);
        }
        let mut is_cut = false;
        for (separator, first) in &self.cuts {
            // A quote that this line does not close may belong to a value with a line break.
            let Some(fields) = sample(line, *separator, Quoting::STANDARD).last() else { return Some(is_remark(line)) };
            is_cut |= fields.len() > 1;
            let lacks_last_separator = fields.len() + 1 == first.len() && first[fields.len()].is_empty();
            if fields.len() == first.len() || lacks_last_separator && !is_remark(line) {
                // In a sentence, a blank follows a comma.
                let has_blanks = |row: &[String]| row[1..].iter().any(|field| field.starts_with(' '));
                let is_sentence = is_remark(line) && has_blanks(&fields) && !has_blanks(first);
                if is_only_header || !is_sentence || is_directive(line) {
                    return Some(false);
                }
                return self.shows_header().then_some(true);
            }
        }
        let may_be_short_row = self.settings.pad_short_rows && !is_remark(line);
        let may_be_bad_row = is_cut && (is_only_header || !is_remark(line) && !self.may_have_header());
        Some(!may_be_short_row && !may_be_bad_row)
    }
}
