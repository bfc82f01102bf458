//! Which datasets a policy is about.

use std::collections::BTreeMap;

use skein_expr::Expression;
use skein_model::glob::{DatabaseScope, Glob};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::source::{Documentation, ReadOptions};

use super::error::PolicyCode;
use super::yaml::decode::{Decode, Decoder};
use super::yaml::keys::keys;
use super::yaml::section::section;
use super::yaml::tree::{Node, Value};
use super::yaml::values::texts_by_name;

section! {
    /// The source connection, and the tables to migrate.
    pub struct Source {
        /// The name of a connection of kind `hive-files`, `hive-metastore`, `glue` or `iceberg`.
        #[schemars(with = "String", regex(pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"))]
        connection: ConnectionName = required(),
        /// Selects the tables that match at least one of these patterns.
        #[schemars(length(min = 1))]
        include: Vec<Glob> = some(),
        /// Tables to leave out, even if `include` selects them. The policy's own targets and tables of rejects are
        /// left out.
        #[serde(default)]
        exclude: Vec<Glob> = set().unwrap_or_default(),
        /// Further conditions, which a table must all meet. A policy with `follow` also finds tables that begin to match
        /// later. A table that stops matching stays selected until the policy is applied again.
        matching as "match": Option<TableMatch> = optional(),
        /// A window: only the partitions for which this condition is true are read, for example `dt >= '2025-01-01'`. It may
        /// name only partition columns, and a table that lacks one of them is refused. The other partitions are listed as
        /// omissions. Removing partitions from the window of a published table needs an approval.
        partitions: Option<Expression> = row_condition(),
        /// Overrides how the files of some tables are read, so the new table may show different data than Hive does. If
        /// several items set the same key for a table, the first wins. Sources of kind `iceberg` ignore it.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        read: Vec<ReadRule> = or_default(),
    }
}

keys! {
    /// Conditions on a table. Each key that is given must hold.
    TableMatch {
        optional {
            /// The table has one of these owners. Case is ignored.
            "owners" as "Owners" => owners: Vec<String> = some,
            /// The table has each of these properties with the given value; `*` matches any value. Properties that
            /// configure the table's readers cannot be matched.
            "tableProperties" as "Table properties" => properties: BTreeMap<String, String> = properties,
            /// The table has one of these tags in DataHub.
            "tags" as "Tags" => tags: Vec<String> = some,
            /// The table is in one of these DataHub domains, given by name, id or URN.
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
            /// The tables that the item applies to.
            "datasets" as "Tables" => datasets: Vec<Glob>,
        }
        optional {
            /// Whether to read the files in subfolders that are not partitions.
            "subfolders" as "Read subfolders" => subfolders: bool,
            /// Patterns of files and folders to leave out, such as `*.log`. They are listed as omissions. A pattern with `/` is
            /// matched against the path within the table. Delta and transactional tables ignore it.
            "excludeFiles" as "Files to leave out" => exclude_files: Vec<String>,
            /// The encoding of text files, such as `windows-1252`. It overrides the metastore and the table
            /// description.
            "encoding" as "Encoding" => encoding: String,
            /// Whether to keep the files' own types for timestamps with a time zone, UUIDs, times of day and partition
            /// columns. It works only for a table without a description. By default
            /// a new table keeps them, and a published table is read as before.
            "fileTypes" as "Keep the files' types" => file_types: bool,
            /// New names for columns whose names differ only in case. It works only for a table without a description
            /// whose Parquet files all have the same columns.
            "rename" as "Renamed in the files" => rename: Vec<RenameInFiles>,
        }
    }
}

keys! {
    /// A column of Parquet files that is read under another name.
    RenameInFiles {
        required {
            /// The column's exact spelling in the files.
            "from" as "Name in the files" => from: String,
            /// The name that the policy's rules use.
            "to" as "New name" => to: String,
        }
    }
}

impl Source {
    /// False if its patterns are missing or unreadable, which has an error of its own.
    pub(crate) fn has_selection(&self) -> bool {
        !self.include.is_empty() && !self.include.iter().chain(&self.exclude).any(Glob::is_blank)
    }

    /// Whether `include` names exactly one table.
    pub(crate) fn selects_one(&self) -> bool {
        matches!(self.include.as_slice(), [glob] if glob.is_exact())
    }

    /// How the files of `dataset` are read if it is not published yet. Of several rules that set the same key, the first counts.
    #[must_use]
    pub fn reading_of(&self, dataset: &TableName) -> ReadOptions {
        let rules = || self.read_rules(dataset);
        let names = rules().rev().flat_map(|rule| rule.rename.iter().flatten());
        let defaults = ReadOptions::of_new_table();
        ReadOptions {
            subfolders: rules().find_map(|rule| rule.subfolders).unwrap_or_default(),
            exclude_files: rules().find_map(|rule| rule.exclude_files.clone()).unwrap_or_default(),
            encoding: rules().find_map(|rule| rule.encoding.clone()),
            names: names.map(|name| (name.from.clone(), name.to.clone())).collect(),
            window: self.window().map(str::to_owned),
            file_types: self.file_types(dataset).unwrap_or(defaults.file_types),
            ..defaults
        }
    }

    /// Puts the choices of a `published` table in place of the defaults for new ones, so that it keeps its reading.
    pub fn keep_reading(&self, dataset: &TableName, published: &ReadOptions, reading: &mut ReadOptions) {
        reading.file_types = self.file_types(dataset).unwrap_or(published.file_types);
        reading.is_strict = published.is_strict;
    }

    /// The value of `fileTypes` for `dataset`, if a rule sets it.
    #[must_use]
    pub fn file_types(&self, dataset: &TableName) -> Option<bool> {
        self.read_rules(dataset).find_map(|rule| rule.file_types)
    }

    pub(crate) fn read_rules(&self, dataset: &TableName) -> impl DoubleEndedIterator<Item = &ReadRule> {
        self.read.iter().filter(move |rule| rule.datasets.iter().any(|glob| glob.matches(dataset)))
    }

    /// The condition of `partitions`, as it is written.
    #[must_use]
    pub fn window(&self) -> Option<&str> {
        self.partitions.as_ref().map(|window| window.source().trim())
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

/// The window of a stored policy.
#[must_use]
pub fn window_of_document(document: &str) -> Option<String> {
    let window: String = crate::yaml::stored::stored_part(document, "/spec/source/partitions")?;
    Some(window.trim().to_owned())
}

impl Decode for Glob {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.parse(node, PolicyCode::PolicyBadGlob, str::parse).unwrap_or_default()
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
            partitions: None,
        };
        let selected = |name: &str| source.selects(&name.parse().unwrap());
        assert!(selected("a.x") && selected("b.keep"));
        assert!(!selected("a.tmp_x") && !selected("b.other"));
    }
}
