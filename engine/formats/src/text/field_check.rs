//! Finds the lines in which a masked value may have moved into another column.
//!
//! Take the columns `name`, `email` and `city`, with a mask on `email`. The line `Berg, Anna,anna@example.org,Bern` has the address in
//! `city`, and `anna@example.org,Bern` has it in `name`. But `Li,li@example.org` may only be older than the column `city`. One line
//! cannot tell, so a short line is accepted if nearly all lines at the start of its file are equally short. Likewise, a line may end
//! with a separator if nearly all of them do.

use std::collections::BTreeMap;

use skein_model::source::TextFormat;
use skein_model::types::{DataType, union_member};

use super::{columns, fields};

/// The check of one file.
#[derive(Debug, Clone)]
pub struct FieldCheck {
    /// Whether a column without a mask comes before a masked one.
    has_clear_before: bool,
    /// Whether one comes after a masked one.
    pub(super) has_clear_after: bool,
    /// The lines by their number of fields. Present during the sample, in which every line passes.
    sample: Option<BTreeMap<usize, usize>>,
    /// The number of fields that the sample has agreed on, and the number of its lines that have so many.
    usual: Option<(usize, usize)>,
}

impl FieldCheck {
    /// Begins with the sample. `masked` has an item for each column; files with a header may have them in any order.
    #[must_use]
    pub fn new(masked: &[bool], has_header: bool) -> Self {
        let has_pair = |pair: [bool; 2]| has_header || masked.windows(2).any(|neighbours| neighbours == pair);
        Self {
            has_clear_before: has_pair([false, true]),
            has_clear_after: has_pair([true, false]),
            sample: Some(BTreeMap::new()),
            usual: None,
        }
    }

    /// Ends the sample. Three in four lines must agree, and not on a single field, which points to another separator.
    pub fn end_sample(&mut self) {
        let sample = self.sample.take().unwrap_or_default();
        let lines: usize = sample.values().sum();
        self.usual = sample.into_iter().find(|(fields, count)| *fields > 1 && count * 4 >= lines * 3);
    }

    /// Checks a line that has `found` fields for so many `columns`. It `ends_empty` if its last field has no text.
    pub(super) fn line(&mut self, found: usize, columns: usize, ends_empty: bool) -> Result<(), String> {
        if let Some(sample) = &mut self.sample {
            *sample.entry(found).or_default() += 1;
            return Ok(());
        }
        let expected = match self.usual {
            // A single line cannot show that its empty surplus field is the writer's habit.
            Some((usual, 2..)) if usual == columns + 1 && ends_empty => usual,
            Some((usual, _)) => usual.min(columns),
            None => columns,
        };
        if found > expected || found < expected && self.has_clear_before {
            return Err(format!(
                "the number of its fields is {found} instead of {expected}, so a masked value may be in another column"
            ));
        }
        Ok(())
    }

    /// Checks the `text` of a value whose parts have the separator of this `level`. No mask reaches into an array or a map, so only
    /// structs and the structs in their fields count.
    pub(crate) fn nested(
        &self,
        text: &[u8],
        data_type: &DataType,
        level: usize,
        format: &TextFormat,
    ) -> Result<(), String> {
        let DataType::Struct(members) = data_type else { return Ok(()) };
        // A union's text is the number of a member and its value.
        let is_union = format.unions && members.first().is_some_and(|first| first.name == union_member(0));
        if is_union || self.sample.is_some() {
            return Ok(());
        }
        let separator = columns::separator(format, level);
        let mut start = 0;
        for member in members {
            let end = fields::next(text, start, separator, format.escape);
            self.nested(&text[start..end.unwrap_or(text.len())], &member.data_type, level + 1, format)?;
            let Some(end) = end else { return Ok(()) };
            start = end + 1;
        }
        Err("a struct has surplus fields, so a masked value may be in another field".to_owned())
    }
}
