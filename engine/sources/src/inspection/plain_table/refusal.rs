//! Words the refusals of CSV and JSON files, each with advice that leads to the right table.

use skein_engine_formats::text::TextError;
use skein_engine_formats::text::plain::{BadLineCounts, SurveyError};
use skein_model::problem::{Code, Problem};

use super::names::{DESCRIBE, HEADER_OR_DATA, NO_HEADER, SPLIT};

pub(super) fn refusal(path: &str, error: &SurveyError) -> Problem {
    const TWO_READINGS: &str = "A file can be read in two ways";
    const UNREADABLE: &str = "A file cannot be read as CSV or JSON lines";
    let (code, what, next) = match error {
        SurveyError::FirstRow(_) => (
            Code::SettingNeeded,
            HEADER_OR_DATA,
            format!(
                "If that row names the columns, as years may, add --header true. {NO_HEADER}. {SPLIT}. Otherwise {DESCRIBE}"
            ),
        ),
        SurveyError::Nameless(_) => {
            (Code::NoSchema, "Nothing describes the table's columns", format!("Correct the file, or {DESCRIBE}"))
        }
        SurveyError::NotUtf8 { is_partly_utf8: true, .. } => (
            Code::FormatUnsupported,
            "A file mixes encodings",
            "Correct that line. Another `encoding` would garble the rest of the file".to_owned(),
        ),
        SurveyError::NotUtf8 { .. } | SurveyError::Text(TextError::Undecodable { .. }) => (
            Code::SettingNeeded,
            "The encoding of a file is not known",
            "Name it with --encoding (a policy's `source.read.encoding`, a description's `encoding`), such as windows-1252 or \
             UTF-16LE. If other tables are in UTF-8, select this one with --include. If other files of this table are, convert \
             this file to UTF-8 instead"
                .to_owned(),
        ),
        SurveyError::Quotes { .. } | SurveyError::MixedQuotes => (
            Code::NoSchema,
            TWO_READINGS,
            format!(r#"Add --quote '' if its writer never quotes, and --quote '"' otherwise. To set `quote` for one table, {DESCRIBE}"#),
        ),
        SurveyError::Escapes => (
            Code::NoSchema,
            TWO_READINGS,
            format!(r"Add --escape '\' if they are escape characters, and --escape '' otherwise. To set `escape` for one table, {DESCRIBE}"),
        ),
        SurveyError::IsUtf8(_) => (
            Code::SettingNeeded,
            "A file is not in the named encoding",
            "Leave out --encoding (a policy's `source.read.encoding`, a description's `encoding`), or name it only for the tables \
             that need it. If other files of this table need it, convert those to UTF-8 first"
                .to_owned(),
        ),
        SurveyError::Comments { certain, possible } => (
            Code::SettingNeeded,
            TWO_READINGS,
            format!(
                "If the lines that begin with # are comments, add --skip-lines {possible} (a description's `skip_lines`). Otherwise add --skip-lines {certain}"
            ),
        ),
        SurveyError::BadLines(counts) => (Code::FormatUnsupported, UNREADABLE, advice_on_bad_lines(counts)),
        SurveyError::Text(_) => (Code::FormatUnsupported, UNREADABLE, format!("Correct the file, or {DESCRIBE}")),
    };
    Problem::new(code, what, format!("{path:?}: {error}"), next)
}

/// Names only the settings that the counts of the whole file speak for.
fn advice_on_bad_lines(counts: &BadLineCounts) -> String {
    let mut advice = Vec::new();
    if let Some(lines) = counts.lines_above {
        let line = lines + 1;
        advice.push(format!(
            "If the table begins in line {line}, add --skip-lines {lines} (a description's `skip_lines`)"
        ));
    }
    if counts.has_short_rows {
        advice.push(
            "If its writer leaves out nulls at the end of a row, set `pad_short_rows` in a description".to_owned(),
        );
    }
    if counts.is_mostly_sound {
        advice.push("Set such lines aside with `rejects` in the policy (--policy)".to_owned());
    }
    if counts.is_csv {
        advice.push("If the dialect was detected wrongly, add --separator, --quote or --escape".to_owned());
    }
    let correct = if advice.is_empty() { "Correct" } else { "Otherwise correct" };
    advice.push(format!("{correct} the file, or {DESCRIBE}"));
    advice.join(". ")
}
