//! What a policy says about how a table's files are read, beyond its description.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How one table's files are read. The default reads them as Hive does.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReadOptions {
    /// Whether files in folders that are no partitions belong to the table.
    pub subfolders: bool,
    /// The encoding of text files, in place of the described one.
    pub encoding: Option<String>,
    /// New names of Parquet columns, by their exact spelling in the files.
    pub names: BTreeMap<String, String>,
}

impl ReadOptions {
    /// Whether the policy says nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// One sentence for each option, for a plan's notes.
    #[must_use]
    pub fn notes(&self) -> Vec<String> {
        let subfolders = self.subfolders.then(|| "files in subfolders are read, as the policy says".to_owned());
        let encoding = self
            .encoding
            .iter()
            .map(|name| format!("text is read as {name}, as the policy says; Hive may show other characters"));
        let names = self.names.iter().map(|(from, to)| format!("the files' column {from:?} is read as {to}"));
        subfolders.into_iter().chain(encoding).chain(names).collect()
    }
}
