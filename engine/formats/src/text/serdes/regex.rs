//! RegexSerDe: each group of a regular expression is a column.

use regex::{CaptureLocations, Regex, RegexBuilder};
use skein_expr::typed::pattern::Pattern;
use skein_model::connection::HiveVersion;
use skein_model::source::{RegexOptions, SourceColumn};
use skein_model::types::DataType;

use super::{push_read, push_unread};
use crate::schema::scalars::java_value;
use crate::text::BatchBuilder;
use crate::text::line_parser::Parsed;

/// Memory that a compiled pattern may take.
const MOST_BYTES: usize = 16 << 20;

/// A compiled `input.regex`.
pub struct LinePattern {
    whole: Regex,
    /// Leading negative lookaheads.
    excluded: Vec<Regex>,
    groups: CaptureLocations,
}

impl LinePattern {
    /// Compiles the pattern of a table with so many columns; an error says why it cannot be used.
    pub fn new(options: &RegexOptions, columns: usize) -> Result<Self, String> {
        let refused = |why: String| format!("input.regex={:?} cannot be used: {why}", options.pattern);
        let compile = |java: &str, end: &str| {
            let flags = if options.case_insensitive { "(?si)" } else { "(?s)" };
            let rust = Pattern::new(&format!("{flags}{java}")).map_err(refused)?.rust;
            let regex = RegexBuilder::new(&format!(r"\A(?:{rust}){end}")).size_limit(MOST_BYTES).build();
            regex.map_err(|error| refused(error.to_string()))
        };
        // Patterns for logs often begin with `^(?!#)`. No other lookaround is supported.
        let (mut excluded, mut rest) = (Vec::new(), options.pattern.as_str());
        while let Some((start, after)) =
            rest.trim_start_matches('^').strip_prefix("(?!").and_then(|inside| inside.split_once(')'))
            && !start.contains('(')
            && !has_top_level_choice(after)
        {
            excluded.push(compile(start, "")?);
            rest = after;
        }
        let whole = compile(rest, r"\z")?;
        let groups = whole.captures_len() - 1;
        if groups != columns {
            return Err(refused(format!(
                "it has {groups} groups and the table {columns} columns, at which Hive fails"
            )));
        }
        Ok(Self { groups: whole.capture_locations(), whole, excluded })
    }

    /// Adds the row of `line`: nulls if it does not match.
    pub(super) fn push(
        &mut self,
        line: &str,
        columns: &[SourceColumn],
        version: HiveVersion,
        batch: &mut BatchBuilder,
    ) -> Result<Parsed, String> {
        let is_excluded = self.excluded.iter().any(|start| start.is_match(line));
        if is_excluded || self.whole.captures_read(&mut self.groups, line).is_none() {
            return Ok(push_unread(line, batch));
        }
        for (index, described) in columns.iter().enumerate() {
            let (column, tally) = batch.column(index);
            match self.groups.get(index + 1).map(|(start, end)| &line[start..end]) {
                Some(text) if column.push_text(text, tally) => {}
                Some(text) => push_read(column, java_value(text, &described.data_type, version), text, tally),
                // Java reads a missing text as false.
                None if described.data_type == DataType::Boolean => {
                    push_read(column, java_value("", &described.data_type, version), "", tally);
                }
                None if matches!(described.data_type, DataType::Char { .. } | DataType::Varchar { .. }) => {
                    return Err(format!(
                        "the group of column {:?} takes no part in the match, at which Hive fails for {}; make the column a string",
                        described.name, described.data_type
                    ));
                }
                None => column.push_null(),
            }
        }
        // The pattern matches the whole line, and its groups are the fields.
        Ok(Parsed::Row { fields: self.groups.len() - 1, used: columns.len() })
    }
}

/// Whether the pattern has a `|` outside of all groups and classes: a lookahead before it would cover only the first choice.
fn has_top_level_choice(pattern: &str) -> bool {
    let (mut depth, mut in_class, mut rest) = (0, false, pattern.chars());
    while let Some(character) = rest.next() {
        match character {
            '\\' => drop(rest.next()),
            '[' | ']' => in_class = character == '[',
            '(' if !in_class => depth += 1,
            ')' if !in_class => depth -= 1,
            '|' if !in_class && depth == 0 => return true,
            _ => {}
        }
    }
    false
}
