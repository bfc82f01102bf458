//! Where the data goes, under which names, and how it is partitioned.
//!
//! Holds: [`Target`], [`NameTemplate`], [`Partitioning`]. Not here: whether a name is free (`planner`).

mod existing;
pub(super) mod properties;

use std::collections::BTreeMap;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::partitioning::Transform;
use skein_model::text::nearest::nearest;

use super::clean::OrderBy;
use super::error::PolicyCode;
use super::quantity::FileSize;
use super::yaml::decode::{BadText, Decode, Decoder};
use super::yaml::section::section;
use super::yaml::tree::{Node, Value};
use super::yaml::values::{as_text, choice};
pub use existing::{IfTableExists, Upsert};

/// Longest template; what it renders to is bounded by the catalog.
const MAX_TEMPLATE_CHARS: usize = 255;
/// Oldest version of Iceberg's format that is written: version 1 knows neither sequence numbers nor deletions of rows.
const MIN_FORMAT_VERSION: u8 = 2;
/// Newest version of Iceberg's format that is written.
const MAX_FORMAT_VERSION: u8 = 3;
/// Least level of zstd.
const MIN_ZSTD_LEVEL: u8 = 1;
/// Greatest level of zstd.
const MAX_ZSTD_LEVEL: u8 = 22;

section! {
    /// Where the data goes.
    pub struct Target {
        /// The name of a connection of kind `iceberg`.
        #[schemars(with = "String", regex(pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"))]
        connection: ConnectionName = required(),
        /// The new table's name. `{database}` and `{table}` are replaced by the source's names, and the rest may have
        /// letters, digits, `_` and `-`. Changing it does not move a published table.
        #[serde(default)]
        name: NameTemplate = or_default(),
        /// How target tables are partitioned.
        #[serde(default)]
        partitioning: Partitioning = or_default(),
        /// The order of rows within each data file, and the tables' sort order.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        sort_by: Vec<OrderBy> = or_default(),
        /// The Iceberg format version; by default 2. Version 3 adds row lineage, but not every engine reads it.
        #[schemars(range(min = MIN_FORMAT_VERSION, max = MAX_FORMAT_VERSION))]
        format_version: Option<u8> = within(MIN_FORMAT_VERSION..=MAX_FORMAT_VERSION),
        /// The target size of data files, from 1MiB to 64GiB; by default 512MiB. It also sets
        /// `write.target-file-size-bytes`.
        file_size: Option<FileSize> = optional(),
        /// The compression level of data files, which also sets `write.parquet.compression-level`. By default it is 3, with
        /// faster settings where files stay about as small. If it is set, no column is carried over from the source.
        #[schemars(range(min = MIN_ZSTD_LEVEL, max = MAX_ZSTD_LEVEL))]
        zstd_level: Option<u8> = within(MIN_ZSTD_LEVEL..=MAX_ZSTD_LEVEL),
        /// Whether to publish the number of distinct values of each column, as Puffin statistics for query planners.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        distinct_counts: bool = or_default(),
        /// At most 100 properties of the new tables, each of at most 256 characters. They override the source's. Properties
        /// that Iceberg, a Hive Metastore or Skein (`skein.*`) manages cannot be set, except `skein.disjoint.*`.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        #[schemars(extend("maxProperties" = properties::MAX_PROPERTIES))]
        table_properties: BTreeMap<String, String> = with(properties::decode).unwrap_or_default(),
        /// The behaviour if the table exists; by default `refuse`.
        if_exists: Option<IfTableExists> = optional().filter(|mode| *mode != IfTableExists::Refuse),
        /// For `ifExists: upsert`: the key of a row, and the order that decides which row of a key is kept.
        upsert: Option<Upsert> = optional(),
        /// For `strategy: merge`: the name of a new column that holds each row's source table.
        origin_column: Option<String> = optional(),
    }
}

/// A template of target names: `namespace.table`, with `{database}` and `{table}` standing for the source's names.
#[derive(Debug, Clone, PartialEq, Eq, derive_more::Display)]
#[display("{text}")]
pub struct NameTemplate {
    text: String,
}

const PLACEHOLDERS: [&str; 2] = ["database", "table"];

impl NameTemplate {
    /// The target's name for `dataset`.
    #[must_use]
    pub fn render(&self, dataset: &TableName) -> TableName {
        let fill = |part: &str| {
            let pieces = part.split("{table}").map(|piece| piece.replace("{database}", &dataset.database));
            pieces.collect::<Vec<_>>().join(dataset.table.as_str())
        };
        let (database, table) = self.text.split_once('.').unwrap_or(("", &self.text));
        TableName::new(fill(database), fill(table))
    }

    /// True when the table's own name is part of it.
    #[must_use]
    pub fn has_table(&self) -> bool {
        self.text.contains("{table}")
    }
}

impl Default for NameTemplate {
    fn default() -> Self {
        Self { text: "{database}.{table}".to_owned() }
    }
}

impl FromStr for NameTemplate {
    type Err = BadText;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.chars().count() > MAX_TEMPLATE_CHARS {
            return Err(BadText::new(format!("a template has at most {MAX_TEMPLATE_CHARS} characters")));
        }
        let mut plain = String::new();
        let mut rest = text;
        while let Some((before, after)) = rest.split_once('{') {
            plain.push_str(before);
            let Some((placeholder, after)) = after.split_once('}') else {
                return Err(BadText::new("a `{` is not closed"));
            };
            if !PLACEHOLDERS.contains(&placeholder) {
                let bad = BadText::new(format!("`{{{placeholder}}}` stands for nothing"));
                let close = nearest(placeholder, PLACEHOLDERS).unwrap_or("database} or {table");
                return Err(bad.hint(format!("write {{{close}}}")));
            }
            plain.push('x');
            rest = after;
        }
        plain.push_str(rest);
        let allowed = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
        if let Some(c) = plain.chars().find(|c| !allowed(*c)) {
            return Err(BadText::new(format!("{c:?} is not allowed in a target's name: letters, digits, `_` and `-`")));
        }
        let parts: Vec<&str> = plain.split('.').collect();
        if parts.len() != 2 || parts.contains(&"") {
            let bad = BadText::new("a target's name has two parts: `namespace.table`");
            return Err(bad.hint("for example \"{database}.{table}\""));
        }
        Ok(Self { text: text.to_owned() })
    }
}

as_text!(NameTemplate, {
    "type": "string",
    "pattern": "^([A-Za-z0-9_-]|\\{database\\}|\\{table\\})+\\.([A-Za-z0-9_-]|\\{database\\}|\\{table\\})+$",
    "description": "`namespace.table`, with {database} and {table} standing for the source's names.",
    "examples": ["{database}.{table}", "lake.{database}_{table}"]
});

/// How target tables are partitioned: `keep`, `none`, or a list of fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Partitioning {
    /// By a rule for all tables.
    Mode(PartitioningMode),
    /// By these fields, in this order.
    Fields(#[schemars(length(min = 1))] Vec<PartitionBy>),
}

impl Default for Partitioning {
    fn default() -> Self {
        Self::Mode(PartitioningMode::Keep)
    }
}

choice! {
    /** Partitioning by a rule for all tables. */
    PartitioningMode {
        /** By the source's partition columns, or by the default partition spec of an Iceberg source. */
        Keep = "keep",
        /** The source's partition columns become ordinary columns. */
        None = "none",
    } default Keep
}

section! {
    /// One partition field.
    pub struct PartitionBy {
        /// A column of the target (after renaming, with added columns).
        column: String = required(),
        /// `identity`, `year`, `month`, `day`, `hour`, `bucket[N]` or `truncate[W]`. One column cannot have two time
        /// transforms.
        #[serde(default = "identity")]
        transform: Transform = or(Transform::Identity),
        /// The field's name; by default as Iceberg names it: `column` for identity, else `column_day`, `column_bucket`, `column_trunc`.
        name: Option<String> = optional(),
    }
}

fn identity() -> Transform {
    Transform::Identity
}

impl PartitionBy {
    /// The field's name, given or by default.
    #[must_use]
    pub fn field_name(&self) -> String {
        let suffix = match self.transform {
            Transform::Identity => "",
            Transform::Year => "_year",
            Transform::Month => "_month",
            Transform::Day => "_day",
            Transform::Hour => "_hour",
            Transform::Bucket(_) => "_bucket",
            Transform::Truncate(_) => "_trunc",
        };
        self.name.clone().unwrap_or_else(|| format!("{}{suffix}", self.column))
    }
}

impl Decode for NameTemplate {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.parse(node, PolicyCode::PolicyBadTemplate, str::parse).unwrap_or_default()
    }
}

impl Decode for Partitioning {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        match &node.value {
            Value::List(items) => {
                if items.is_empty() {
                    let hint = Some("for no partitions: none".to_owned());
                    decoder.report(
                        node.at,
                        PolicyCode::PolicyOutOfRange,
                        "the list of partition fields is empty",
                        hint,
                    );
                }
                Self::Fields(Vec::decode(node, decoder))
            }
            Value::Scalar(_) => Self::Mode(PartitioningMode::decode(node, decoder)),
            Value::Map(_) => {
                decoder.wrong_type(node, "`keep`, `none` or a list of partition fields");
                Self::default()
            }
        }
    }
}

impl Decode for Transform {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        let parse = |text: &str| {
            text.parse::<Self>().map_err(|not| {
                let word = text.split(['[', '(']).next().unwrap_or(text);
                let words = ["identity", "year", "month", "day", "hour", "bucket[16]", "truncate[8]"];
                let bad = BadText::new(not.to_string());
                match nearest(word, words.map(|word| word.split('[').next().unwrap_or(word))) {
                    Some(close) => match words.into_iter().find(|word| word.starts_with(close)) {
                        Some(word) => bad.hint(format!("for example {word}")),
                        None => bad,
                    },
                    None => bad,
                }
            })
        };
        decoder.parse(node, PolicyCode::PolicyBadTransform, parse).unwrap_or(Self::Identity)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn templates_render_to_two_parts() {
        let dataset = TableName::new("music", "plays");
        for (template, expected) in [
            ("{database}.{table}", "music.plays"),
            ("lake.{database}_{table}", "lake.music_plays"),
            ("a-{table}.x", "a-plays.x"),
        ] {
            assert_eq!(template.parse::<NameTemplate>().unwrap().render(&dataset).to_string(), expected);
        }
    }

    #[test]
    fn templates_of_another_form_are_refused() {
        for template in ["", "{table}", "a.b.{table}", "a.{tabel}", "a.{table", "a b.{table}", ".{table}", "a.{table}}"]
        {
            assert!(template.parse::<NameTemplate>().is_err(), "{template}");
        }
    }
}
