//! Decides which string columns of JSON hold JSON text, in which strings keep their quotes.
//!
//! A column with `5`, `[1,2]` and `"5"` can only be a string. Without quotes, its first and last values would be equal, so it holds
//! `5`, `[1,2]` and `"5"`. A column that has only strings holds them without quotes. The choice is recorded as a notation, so that
//! a round or a merge whose files would choose otherwise does not mix the two.

use skein_engine_formats::text::plain::{JsonStrings, SeenFields};
use skein_model::note::TextNote;
use skein_model::source::{InspectionPurpose, PlainFormat};

use crate::findings::Findings;
use crate::inspection::Inspector;
use crate::inspection::text_table::Columns;

impl Inspector<'_> {
    /// The paths of the columns and fields that hold JSON text. If the columns are `described`, the description lists them.
    pub(super) fn json_text(
        &self,
        fields: &SeenFields,
        columns: &Columns,
        described: Option<&[String]>,
        findings: &mut Findings,
    ) -> Vec<String> {
        let known = self.reading.known.as_deref();
        let published = known.map_or(&[][..], |known| &known.json_text);
        // A verification reads the files as they were copied.
        let is_verified = known.is_some_and(|known| known.purpose == InspectionPurpose::Verification);
        let mut paths = Vec::new();
        for (name, data_type) in columns {
            // A cast says that 5 and "5" are one value.
            let is_cast = self.reading.rules.cast_of(name).is_some();
            for JsonStrings { path, has_strings, has_other_values } in fields.json_strings(name, data_type) {
                let keeps_quotes = match described {
                    _ if is_cast => false,
                    Some(listed) => listed.iter().any(|one| one.to_lowercase() == path),
                    None => published.contains(&path) || has_other_values && !is_verified,
                };
                findings
                    .notation(&path, if keeps_quotes { PlainFormat::JSON_TEXT } else { PlainFormat::PLAIN_STRINGS });
                if keeps_quotes {
                    if has_strings {
                        findings.note(TextNote::JsonText { column: path.clone() });
                    }
                    paths.push(path);
                } else if has_strings && has_other_values && described.is_some() && !is_cast {
                    findings.note(TextNote::JsonQuotesDropped { column: path });
                }
            }
        }
        paths
    }
}
