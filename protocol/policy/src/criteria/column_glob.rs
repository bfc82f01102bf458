//! Which columns of which datasets a tolerance is about.
//!
//! Holds: [`ColumnGlob`]. Not here: patterns over datasets alone (`selection`).

use std::str::FromStr;

use skein_model::glob::Glob;
use skein_model::ids::TableName;

use crate::error::PolicyCode;
use crate::yaml::decode::{BadText, Decode, Decoder};
use crate::yaml::names::MAX_COLUMN_CHARS;
use crate::yaml::tree::Node;
use crate::yaml::values::as_text;

/// A pattern over `database.table.column`: a pattern over datasets, and the name of a column of the source as it is. Case is
/// ignored.
#[derive(Debug, Clone, PartialEq, Eq, derive_more::Display)]
#[display("{datasets}.{column}")]
pub struct ColumnGlob {
    datasets: Glob,
    column: String,
}

impl ColumnGlob {
    /// True when it is about columns of `dataset`.
    #[must_use]
    pub fn is_of(&self, dataset: &TableName) -> bool {
        self.datasets.matches(dataset)
    }

    /// True when `column` of `dataset` is meant.
    #[must_use]
    pub fn matches(&self, dataset: &TableName, column: &str) -> bool {
        self.column.to_lowercase() == column.to_lowercase() && self.is_of(dataset)
    }
}

impl FromStr for ColumnGlob {
    type Err = BadText;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parts = text.match_indices('.').nth(1).map(|(dot, _)| (&text[..dot], &text[dot + 1..]));
        let Some((datasets, column)) = parts.filter(|(_, column)| !column.is_empty()) else {
            let bad = BadText::new(format!("{text:?} is not a column of a table: `database.table.column` is expected"));
            let column = text.rsplit('.').next().filter(|name| !name.is_empty());
            return Err(match column {
                Some(column) => bad.hint(format!("for this column of every table: \"*.*.{column}\"")),
                None => bad,
            });
        };
        if column.chars().count() > MAX_COLUMN_CHARS {
            return Err(BadText::new(format!("the name of a column has at most {MAX_COLUMN_CHARS} characters")));
        }
        Ok(Self { datasets: datasets.parse()?, column: column.to_owned() })
    }
}

as_text!(ColumnGlob, {
    "type": "string",
    "pattern": "^[^.]+\\.[^.]+\\..+$",
    "description": "A column of the source, `database.table.column`; in the first two names `*` stands for any characters but the dot, `?` for one. Case is ignored.",
    "examples": ["music.plays.rating", "*.*.legacy_code"]
});

impl Decode for ColumnGlob {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder
            .parse(node, PolicyCode::PolicyBadGlob, str::parse)
            .unwrap_or_else(|| Self { datasets: Glob::default(), column: String::new() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_is_found_in_the_datasets_that_are_meant() {
        for (pattern, dataset, column, expected) in [
            ("music.plays.rating", "music.plays", "Rating", true),
            ("Music.*.rating", "music.songs", "rating", true),
            ("music.plays.rating", "music.songs", "rating", false),
            ("*.*.a.b c", "music.plays", "a.b c", true),
            ("*.*.rating", "music.plays", "ratings", false),
        ] {
            let glob: ColumnGlob = pattern.parse().unwrap();
            assert_eq!(glob.matches(&dataset.parse().unwrap(), column), expected, "{pattern} {dataset} {column}");
            assert_eq!(glob.to_string(), pattern);
        }
    }

    #[test]
    fn what_names_no_dataset_is_refused_with_what_to_write() {
        let hint = |text: &str| text.parse::<ColumnGlob>().unwrap_err().hint;
        assert_eq!(hint("rating").as_deref(), Some("for this column of every table: \"*.*.rating\""));
        assert_eq!(hint("plays.rating").as_deref(), Some("for this column of every table: \"*.*.rating\""));
        assert_eq!(hint("music.plays."), None);
        assert!("a b.c.d".parse::<ColumnGlob>().is_err());
    }
}
