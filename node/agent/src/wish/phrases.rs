//! The set phrases of wishes. A wish is understood whole or not at all: no word is skipped, and no column is guessed.

use skein_model::source::SourceColumn;
use skein_model::types::DataType;
use skein_policy::{MaskWith, PolicyEdit, SchemaRules};

use crate::values::{computed, in_sql, is_time, same_name};

/// Words that say nothing about which column is meant.
const FILLERS: [&str; 10] = ["the", "all", "each", "every", "column", "columns", "field", "values", "please", "only"];
/// The verbs that take one column and nothing else.
const VERBS: [&str; 8] = ["lowercase", "uppercase", "trim", "hash", "redact", "drop", "remove", "delete"];

/// The edits of a wish, and what was inferred for them.
#[derive(Debug, Default)]
pub(super) struct Understood {
    pub(super) edits: Vec<PolicyEdit>,
    pub(super) doubts: Vec<String>,
}

/// A name without case, spaces and punctuation.
fn plain(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

struct Phrases<'a> {
    columns: &'a [SourceColumn],
    rules: &'a SchemaRules,
    understood: Understood,
    /// The verb that a bare column goes on with, as in "drop a and b".
    verb: Option<String>,
}

/// Reads a wish. The error names the first part that is not understood.
pub(super) fn read(wish: &str, columns: &[SourceColumn], rules: &SchemaRules) -> Result<Understood, String> {
    let mut phrases = Phrases { columns, rules, understood: Understood::default(), verb: None };
    let parts = wish
        .trim()
        .trim_end_matches('.')
        .split([';', '\n'])
        .flat_map(|part| part.split(", "))
        .flat_map(|part| part.split(" and "));
    for part in parts.map(|part| part.trim().trim_start_matches("and ")).filter(|part| !part.is_empty()) {
        phrases.read(part).ok_or_else(|| {
            format!("{part:?} is no set phrase, or does not name exactly one column for each of its places")
        })?;
    }
    if phrases.understood.edits.is_empty() { Err("it is empty".to_owned()) } else { Ok(phrases.understood) }
}

impl Phrases<'_> {
    /// The one column that some words name, in the singular or the plural, perhaps without its `suffix`.
    fn column(&self, words: &[&str], suffix: &str) -> Option<String> {
        let said = plain(&words.concat());
        let forms =
            [Some(said.as_str()), said.strip_suffix('s'), said.strip_suffix("es"), said.strip_suffix("addresses")];
        let names = forms.into_iter().flatten().flat_map(|form| [form.to_owned(), format!("{form}{suffix}")]);
        let matching =
            |name: String| self.columns.iter().filter(|column| plain(&column.name) == name).collect::<Vec<_>>();
        match names.map(matching).find(|all| !all.is_empty())?.as_slice() {
            [column] if !said.is_empty() => Some(column.name.clone()),
            _ => None,
        }
    }

    fn read(&mut self, part: &str) -> Option<()> {
        let lower = part
            .to_lowercase()
            .replace("lower-case", "lowercase")
            .replace("lower case", "lowercase")
            .replace("upper-case", "uppercase")
            .replace("upper case", "uppercase");
        let words: Vec<&str> = lower
            .split_whitespace()
            .filter(|word| !FILLERS.contains(word) || self.columns.iter().any(|column| same_name(&column.name, word)))
            .collect();
        let around = |words: &[&str], between: &[&str]| words.iter().rposition(|word| between.contains(word));
        let earlier = self.verb.take();
        let edit = match words.as_slice() {
            ["remove" | "drop" | "delete", "duplicates"]
            | ["remove" | "drop" | "delete", "exact", "duplicates"]
            | ["remove" | "drop" | "delete", "duplicate", "rows"] => PolicyEdit::DropDuplicates {},
            [verb, column @ ..] if VERBS.contains(verb) => return self.apply(verb, self.column(column, "")?),
            ["rename", column @ .., "to", _] => {
                let to = part.split_whitespace().last()?;
                to.chars().all(|c| c.is_alphanumeric() || c == '_').then_some(())?;
                PolicyEdit::Rename { column: self.column(column, "")?, to: to.to_owned() }
            }
            ["cast" | "convert", rest @ ..] => {
                let at = around(rest, &["to", "as"])?;
                let data_type = rest[at + 1..]
                    .iter()
                    .filter(|word| !["a", "an"].contains(word))
                    .copied()
                    .collect::<String>()
                    .parse::<DataType>()
                    .ok()?;
                PolicyEdit::Cast {
                    column: self.column(&rest[..at], "")?,
                    data_type: data_type.to_string(),
                    format: String::new(),
                }
            }
            [
                "keep",
                end @ ("newest" | "latest" | "oldest" | "earliest"),
                "row" | "record",
                "of" | "for" | "per",
                rest @ ..,
            ] => {
                let at = around(rest, &["by"]);
                let key = vec![self.column(&rest[..at.unwrap_or(rest.len())], "id")?];
                let order_by = match at {
                    Some(at) => self.column(&rest[at + 1..], "")?,
                    None => self.time_column()?,
                };
                PolicyEdit::KeepOne { key, order_by, descending: ["newest", "latest"].contains(end) }
            }
            ["partition", "by", transform @ ("year" | "month" | "day" | "hour"), "of", column @ ..] => {
                PolicyEdit::PartitionBy { column: self.column(column, "")?, transform: (*transform).to_owned() }
            }
            ["partition", "by", column @ ..] => {
                PolicyEdit::PartitionBy { column: self.column(column, "")?, transform: "identity".to_owned() }
            }
            ["sort", "by", column @ ..] => PolicyEdit::SortBy { column: self.column(column, "")?, descending: false },
            column => return self.apply(&earlier?, self.column(column, "")?),
        };
        self.understood.edits.push(edit);
        Some(())
    }

    /// The column that tells which row is newer, if there is just one with times.
    fn time_column(&mut self) -> Option<String> {
        let times: Vec<&SourceColumn> =
            self.columns.iter().filter(|column| is_time(&column.data_type) && !column.partition).collect();
        let [column] = times.as_slice() else { return None };
        self.understood.doubts.push(format!("A row's age is taken from {}, the only column with times.", column.name));
        Some(column.name.clone())
    }

    fn apply(&mut self, verb: &str, column: String) -> Option<()> {
        self.verb = Some(verb.to_owned());
        let edits = &mut self.understood.edits;
        let function = match verb {
            "hash" | "redact" => {
                edits.push(PolicyEdit::Mask {
                    column,
                    with: if verb == "hash" { MaskWith::Hash } else { MaskWith::Redact },
                    last: 0,
                });
                return Some(());
            }
            "drop" | "remove" | "delete" => {
                edits.push(PolicyEdit::Drop { column });
                return Some(());
            }
            _ => verb.trim_end_matches("case"),
        };
        // A column has one expression, so a second function goes around the first.
        let earlier =
            edits.iter().position(|edit| matches!(edit, PolicyEdit::Compute { column: own, .. } if *own == column));
        let inner = match earlier.map(|at| edits.remove(at)) {
            Some(PolicyEdit::Compute { sql, .. }) => sql,
            _ => computed(self.rules, &column).map_or_else(|| in_sql(&column), |rule| rule.sql.source().to_owned()),
        };
        edits.push(PolicyEdit::Compute { sql: format!("{function}({inner})"), column, data_type: String::new() });
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn understood(wish: &str) -> Option<String> {
        let columns = [
            ("user_id", "int"),
            ("email", "string"),
            ("ssn", "string"),
            ("full_name", "string"),
            ("seen", "timestamp"),
        ];
        let columns = columns.map(|(name, data_type)| SourceColumn {
            name: name.to_owned(),
            data_type: data_type.parse().unwrap(),
            partition: false,
        });
        let edits = read(wish, &columns, &SchemaRules::default()).ok()?.edits;
        Some(edits.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))
    }

    #[test]
    fn set_phrases_are_understood() {
        let all = understood("lower-case e-mails, hash ssn, keep the newest row of each user").unwrap();
        assert_eq!(
            all,
            "compute email as lower(email); mask ssn with hash; keep the row with the greatest seen of each user_id"
        );
        assert_eq!(
            understood("Trim email and full name, upper case the email.").unwrap(),
            "compute full_name as trim(full_name); compute email as upper(trim(email))"
        );
        assert_eq!(
            understood("rename seen to SeenAt; cast ssn to decimal(9,0)").unwrap(),
            "rename seen to SeenAt; cast ssn to decimal(9,0)"
        );
    }

    #[test]
    fn a_wish_with_one_word_too_many_is_not_understood() {
        for wish in [
            "do not hash ssn",
            "hash ssn unless it is null",
            "drop rows without email",
            "trim email, then dance",
            "hash",
            "email",
            "",
        ] {
            assert_eq!(understood(wish), None, "{wish}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(38), ..ProptestConfig::default() })]

        #[test]
        fn a_word_that_no_phrase_has_is_never_skipped(words in prop::collection::vec("(keep|newest|row|of|by|cast|to|int|hash|ssn|email|and|,|the|sort|ß)", 0..7), at in 0..7_usize) {
            let mut words = words;
            words.insert(at.min(words.len()), "except".to_owned());
            prop_assert_eq!(understood(&words.join(" ")), None);
        }
    }
}
