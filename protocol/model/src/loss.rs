//! The kinds of data that reading can lose, the question that Skein asks about each, and the answers that people give.
//!
//! Readers report a loss as an [`Omission`](crate::omission::Omission) with a [`LossKind`].

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::shown;

/// A kind of data that the source's files have and the new table would lack.
// Kinds are stored by their position: new ones go to the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum LossKind {
    /// Values that do not fit their column's type, and become null.
    NulledValues,
    /// Values that are cut or rounded to fit their column's type.
    ShortenedValues,
    /// Strings with bytes that are invalid in their encoding.
    InvalidBytes,
    /// Fields, JSON keys and records that no column takes.
    SkippedText,
    /// Columns that the files have and the table lacks.
    MissingColumns,
    /// Values in files that differ from their partition folder.
    OverriddenValues,
    /// Dates that are only in the names of files.
    FileNames,
    /// Data files that look like leftovers, and are not read.
    LeftoverFiles,
    /// The secrecy of values that get a new mask `with: hash`, which can be reversed by guessing.
    UnkeyedHashes,
}

struct KindWording {
    name: &'static str,
    subject: &'static str,
    how_to_keep: &'static str,
}

impl LossKind {
    /// Every kind.
    pub const ALL: [Self; 9] = [
        Self::NulledValues,
        Self::ShortenedValues,
        Self::InvalidBytes,
        Self::SkippedText,
        Self::MissingColumns,
        Self::OverriddenValues,
        Self::FileNames,
        Self::LeftoverFiles,
        Self::UnkeyedHashes,
    ];

    fn wording(self) -> KindWording {
        match self {
            Self::NulledValues => KindWording {
                name: "nulledValues",
                subject: "values that do not fit their column's type and become null",
                how_to_keep: "give the column a wider type, or string, where the table is described",
            },
            Self::ShortenedValues => KindWording {
                name: "shortenedValues",
                subject: "values that are shortened to fit their column, such as nanoseconds to microseconds",
                how_to_keep: "describe the column with a type that holds them, such as string for a text file, or bigint \
                              for the 64-bit nanoseconds of a Parquet file",
            },
            Self::InvalidBytes => KindWording {
                name: "invalidBytes",
                subject: "strings whose invalid bytes become U+FFFD",
                how_to_keep: "state the files' encoding (serialization.encoding for Hive's text), or describe the column as binary",
            },
            Self::SkippedText => KindWording {
                name: "skippedText",
                subject: "fields, JSON keys or records that no column takes",
                how_to_keep: "add their columns or correct the separators where the table is described",
            },
            Self::MissingColumns => KindWording {
                name: "missingColumns",
                subject: "columns that the files have and the table lacks",
                how_to_keep: "add the columns where the table is described",
            },
            Self::OverriddenValues => KindWording {
                name: "overriddenValues",
                subject: "values that are replaced by those of their partition folders",
                how_to_keep: "give the folders another key than the column's name",
            },
            Self::FileNames => KindWording {
                name: "fileNames",
                subject: "dates that are only in the names of files",
                how_to_keep: "move each file into a folder such as day=2024-01-31, or read the files as tables \
                              (layout `database`) and merge them with `target.originColumn`",
            },
            Self::LeftoverFiles => KindWording {
                name: "leftoverFiles",
                subject: "data files that look like leftovers and are not read",
                how_to_keep: "move their writer's list out of the folder, or give a copy a name of its own",
            },
            Self::UnkeyedHashes => KindWording {
                name: "unkeyedHashes",
                subject: "the secrecy of values whose unkeyed hash can be reversed by guessing",
                how_to_keep: "mask with `keyedHash` and a secret key, or with `redact` (`skein docs mask`)",
            },
        }
    }

    /// How to change the source or its description so that the data is kept.
    #[must_use]
    pub fn how_to_keep(self) -> &'static str {
        self.wording().how_to_keep
    }

    /// Whether it is counted in values, so that it has a share of the rows.
    #[must_use]
    pub fn counts_values(self) -> bool {
        !matches!(self, Self::MissingColumns | Self::FileNames | Self::LeftoverFiles | Self::UnkeyedHashes)
    }
}

impl fmt::Display for LossKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.wording().name)
    }
}

/// A person's consent to a kind of loss, written as `nulledValues` or `nulledValues=5%`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, JsonSchema)]
#[schemars(with = "String")]
pub struct LossAnswer {
    /// The kind.
    pub kind: LossKind,
    /// The greatest share of a column's values. Without it, each table may keep the share that it had at first.
    pub percent: Option<u8>,
}

impl LossAnswer {
    /// Puts the answer into a policy's list, in the place of an earlier one about its kind.
    pub fn add_to(self, answers: &mut Vec<Self>) {
        answers.retain(|earlier| earlier.kind != self.kind);
        answers.push(self);
    }
}

/// A string that is not a [`LossAnswer`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{0:?} is not a kind of loss. Write one of {kinds}, optionally with a share from 1% to 100%, as in nulledValues=5%",
    kinds = LossKind::ALL.map(|kind| kind.to_string()).join(", ")
)]
pub struct UnknownLoss(String);

impl FromStr for LossAnswer {
    type Err = UnknownLoss;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let unknown = || UnknownLoss(shown::shortened(text, 60));
        let (name, percent) = match text.split_once('=') {
            Some((name, share)) => {
                let percent = share.strip_suffix('%').and_then(|digits| digits.parse().ok());
                (name, Some(percent.filter(|percent| (1..=100).contains(percent)).ok_or_else(unknown)?))
            }
            None => (text, None),
        };
        let kind = LossKind::ALL.into_iter().find(|kind| kind.wording().name == name).ok_or_else(unknown)?;
        Ok(Self { kind, percent })
    }
}

impl fmt::Display for LossAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.percent {
            Some(percent) => write!(f, "{}={percent}%", self.kind),
            None => self.kind.fmt(f),
        }
    }
}

/// Documents have the written form. A frame has the two fields, so that its layout names the kinds.
impl Serialize for LossAnswer {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.collect_str(self)
        } else {
            (self.kind, self.percent).serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for LossAnswer {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            return String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom);
        }
        let (kind, percent) = Deserialize::deserialize(deserializer)?;
        Ok(Self { kind, percent })
    }
}

/// A loss that nobody has accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LossQuestion {
    /// The entry of `spec.accept` that accepts it.
    pub answer: LossAnswer,
    /// The number of values, columns or files. 0 if they were not counted.
    pub count: u64,
}

impl LossQuestion {
    /// The one question for this loss and another table's loss of the same kind.
    #[must_use]
    pub fn joined(self, other: Self) -> Self {
        let percent = self.answer.percent.max(other.answer.percent);
        Self { answer: LossAnswer { percent, ..self.answer }, count: self.count.saturating_add(other.count) }
    }
}

/// The lost data with its count, for example "columns that the files have and the table lacks (2 columns)".
impl fmt::Display for LossQuestion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.answer.kind.wording().subject)?;
        let unit = match self.answer.kind {
            LossKind::MissingColumns | LossKind::UnkeyedHashes => "column",
            LossKind::FileNames | LossKind::LeftoverFiles => "file",
            _ => "value",
        };
        if self.count > 0 { write!(f, " ({})", shown::counted(self.count, unit)) } else { Ok(()) }
    }
}

/// The consent under which a table was published with a loss. It holds for later rounds, even if the policy loses its answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum LossConsent {
    /// The answer named no share, and `count` values of one column were lost in `rows` rows.
    Share {
        /// The lost values.
        count: u64,
        /// The rows that were read.
        rows: u64,
    },
    /// The answer named this percentage.
    Percent(u8),
}

/// The consent to each kind of loss that a table has.
pub type AcceptedLosses = BTreeMap<LossKind, LossConsent>;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    #[test]
    fn every_answer_reads_back_and_has_the_name_of_its_kind_in_json() {
        for kind in LossKind::ALL {
            assert_eq!(serde_json::json!(kind), kind.to_string());
            for percent in (1..=100).map(Some).chain([None]) {
                let answer = LossAnswer { kind, percent };
                assert_eq!(answer.to_string().parse(), Ok(answer));
            }
        }
    }

    #[test]
    fn a_wrong_answer_lists_the_right_ones() {
        for text in ["", "all", "NulledValues", "nulledValues=", "nulledValues=5", "nulledValues=0%", "fileNames=101%"]
        {
            let error = text.parse::<LossAnswer>().unwrap_err().to_string();
            assert!(error.contains("nulledValues, shortenedValues"), "{error}");
        }
    }

    #[test]
    fn a_drawn_string_is_refused_or_means_what_it_is_written_as() {
        let parts = ["nulledValues", "fileNames", "=", "%", "0", "7", "100", "256", "-", " ", "é"];
        let mut random = Random(111);
        let mut accepted = 0;
        for _ in 0..20_000 {
            let text: String = (0..random.below(6)).map(|_| random.pick(&parts)).collect();
            if let Ok(answer) = text.parse::<LossAnswer>() {
                assert!(text.starts_with(&answer.kind.to_string()), "{text}");
                assert!(answer.percent.is_none_or(|percent| text.ends_with(&format!("{percent}%"))), "{text}");
                accepted += 1;
            }
        }
        assert!(accepted > 100);
    }
}
