//! Which datasets a policy is about.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::glob::{DatabaseScope, Glob};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::source::{Documentation, ReadOptions, SparkReading};

use super::error::PolicyCode;
use super::yaml::decode::{Decode, Decoder};
use super::yaml::keys::keys;
use super::yaml::tree::{Node, Value};
use super::yaml::values::texts_by_name;

/// Where the data comes from, and which datasets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Source {
    /// Name of a connection in the nodes' configuration.
    #[schemars(with = "String", regex(pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"))]
    pub connection: ConnectionName,
    /// Datasets to migrate: those that match at least one of these patterns.
    #[schemars(length(min = 1))]
    pub include: Vec<Glob>,
    /// Datasets to leave out, whatever `include` says.
    #[serde(default)]
    pub exclude: Vec<Glob>,
    /// What else must be true of a table that the patterns select.
    #[serde(default, rename = "match", skip_serializing_if = "Option::is_none")]
    pub matching: Option<TableMatch>,
    /// Tables whose files are read in another way than their description says.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub read: Vec<ReadRule>,
}

keys! {
    /// Conditions on a table. Each key that is given must hold.
    TableMatch {
        optional {
            /// Its owner is one of these.
            "owners" as "Owners" => owners: Vec<String> = some,
            /// It has each of these properties with this value; `*` stands for any value.
            "tableProperties" as "Table properties" => properties: BTreeMap<String, String> = properties,
            /// DataHub gives it one of these tags.
            "tags" as "Tags" => tags: Vec<String> = some,
            /// DataHub has it in one of these domains, by name, id or URN.
            "domains" as "Domains" => domains: Vec<String> = some,
        }
    }
}

fn some(node: &Node, decoder: &mut Decoder<'_>) -> Vec<String> {
    if matches!(&node.value, Value::List(items) if items.is_empty()) {
        decoder.report(node.at, PolicyCode::PolicyOutOfRange, "the list is empty, so no table would match", None);
    }
    Vec::decode(node, decoder)
}

fn properties(node: &Node, decoder: &mut Decoder<'_>) -> BTreeMap<String, String> {
    texts_by_name(node, decoder, |_| Ok(()), PolicyCode::PolicyOutOfRange, super::yaml::names::prose)
}

impl TableMatch {
    /// Whether a table has the owner and the properties.
    #[must_use]
    pub fn describes(&self, table: &Documentation) -> bool {
        let is_owner = |wanted: &String| table.owner.as_ref().is_some_and(|owner| owner.eq_ignore_ascii_case(wanted));
        let has = |(name, wanted): (&String, &String)| {
            table.properties.get(name).is_some_and(|value| wanted == "*" || value == wanted)
        };
        self.owners.as_ref().is_none_or(|owners| owners.iter().any(is_owner))
            && self.properties.iter().flatten().all(has)
    }
}

keys! {
    /// How the files of some tables are read.
    ReadRule {
        required {
            /// The tables: those that match at least one of these patterns.
            "datasets" as "Tables" => datasets: Vec<Glob>,
        }
        optional {
            /// True if files in folders that are no partitions belong to the table.
            "subfolders" as "Read subfolders" => subfolders: bool,
            /// The encoding of its text files, such as `windows-1252`.
            "encoding" as "Encoding" => encoding: String,
            /// True if Parquet without a description keeps its files' types for instants, UUIDs and partition columns.
            "fileTypes" as "Keep the files' types" => file_types: bool,
            /// Other names for columns of Parquet files that differ only in case.
            "rename" as "Renamed in the files" => rename: Vec<RenameInFiles>,
        }
    }
}

keys! {
    /// A column of Parquet files that is read under another name.
    RenameInFiles {
        required {
            /// Its exact spelling in the files.
            "from" as "Name in the files" => from: String,
            /// The name by which rules know it.
            "to" as "New name" => to: String,
        }
    }
}

impl Source {
    /// How the files of `dataset` are read. Of several rules that set the same key, the first counts.
    #[must_use]
    pub fn reading_of(&self, dataset: &TableName) -> ReadOptions {
        let rules = || self.read.iter().filter(|rule| rule.datasets.iter().any(|glob| glob.matches(dataset)));
        let names = rules().rev().flat_map(|rule| rule.rename.iter().flatten());
        ReadOptions {
            subfolders: rules().find_map(|rule| rule.subfolders).unwrap_or_default(),
            encoding: rules().find_map(|rule| rule.encoding.clone()),
            names: names.map(|name| (name.from.clone(), name.to.clone())).collect(),
            instants: false,
            spark: SparkReading::Never,
            dropped: Vec::new(),
            known: None,
            sampled_files: Default::default(),
            scan: Default::default(),
            file_types: rules().find_map(|rule| rule.file_types).unwrap_or_default(),
        }
    }

    /// The databases in which it can select tables.
    #[must_use]
    pub fn databases(&self) -> DatabaseScope {
        DatabaseScope::Matching { include: self.include.clone(), exclude: self.exclude.clone() }
    }

    /// True when `dataset` is selected.
    #[must_use]
    pub fn selects(&self, dataset: &TableName) -> bool {
        let any = |globs: &[Glob]| globs.iter().any(|glob| glob.matches(dataset));
        any(&self.include) && !any(&self.exclude)
    }
}

impl Decode for Glob {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.parse(node, PolicyCode::PolicyBadGlob, str::parse).unwrap_or_else(Self::blank)
    }

    fn blank() -> Self {
        Self::default()
    }
}

impl Decode for Source {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.object(node, |fields| Self {
            connection: fields.required("connection"),
            include: fields.some("include"),
            exclude: fields.set("exclude").unwrap_or_default(),
            matching: fields.optional("match"),
            read: fields.or("read", Vec::new()),
        })
    }

    fn blank() -> Self {
        Self {
            connection: ConnectionName::blank(),
            include: Vec::new(),
            exclude: Vec::new(),
            matching: None,
            read: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exclusion_wins() {
        let source = Source {
            connection: "legacy".into(),
            include: vec!["a.*".parse().unwrap(), "b.keep".parse().unwrap()],
            exclude: vec!["*.tmp_*".parse().unwrap()],
            read: Default::default(),
            matching: Default::default(),
        };
        let selected = |name: &str| source.selects(&name.parse().unwrap());
        assert!(selected("a.x") && selected("b.keep"));
        assert!(!selected("a.tmp_x") && !selected("b.other"));
    }
}
