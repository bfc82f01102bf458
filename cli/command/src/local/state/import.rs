//! Reads the files that releases up to 0.6 kept beside a ledger. The next `copy` records their contents in its policy and its
//! summary, and then removes them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::{Map, Value};
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, TableName};

use crate::files::{read_if_present, read_json, remove, unreadable};

const SOURCES: &str = "sources.json";
const PATHS: &str = "table-paths.json";
const SETTINGS: &str = "table-settings.json";
const UNFINISHED: &str = "unfinished";

/// All fields are empty for a folder without such files.
pub(super) struct OldFiles {
    /// Releases up to 0.5 recorded no sources and no settings.
    pub(super) sources: BTreeSet<String>,
    pub(super) settings: BTreeMap<TableName, Hash256>,
    pub(super) paths: BTreeMap<TableName, String>,
    pub(super) unfinished: Option<String>,
    /// The rules of each version of the policy, as JSON.
    pub(super) rules: BTreeMap<Generation, String>,
}

impl OldFiles {
    pub(super) fn read(folder: &Path) -> Result<Self> {
        let mut rules = BTreeMap::new();
        for (generation, file) in rule_files(folder)? {
            let mut spec: Map<String, Value> = read_json(&file)?.unwrap_or_default();
            // Each table's plan keeps this flag.
            spec.shift_remove("fileTypes");
            rules.insert(generation, Value::Object(spec).to_string());
        }
        Ok(Self {
            sources: read_json(&folder.join(SOURCES))?.unwrap_or_default(),
            settings: read_json(&folder.join(SETTINGS))?.unwrap_or_default(),
            paths: read_json(&folder.join(PATHS))?.unwrap_or_default(),
            unfinished: read_if_present(&folder.join(UNFINISHED))?,
            rules,
        })
    }

    pub(super) fn remove(folder: &Path) -> Result<()> {
        let named = [SOURCES, SETTINGS, PATHS, UNFINISHED].map(|name| folder.join(name));
        let all = rule_files(folder)?.into_values().chain(named);
        all.filter(|file| file.exists()).try_for_each(|file| remove(&file))
    }

    pub(super) fn has_rules(folder: &Path) -> Result<bool> {
        Ok(!rule_files(folder)?.is_empty())
    }

    /// Whether these files show that no copy had a mask.
    pub(super) fn rule_out_masks(&self) -> bool {
        !self.rules.values().any(|rules| rules.contains(r#""mask":[{"#))
    }
}

fn rule_files(folder: &Path) -> Result<BTreeMap<Generation, PathBuf>> {
    let mut files = BTreeMap::new();
    if folder.is_dir() {
        for entry in folder.read_dir().with_context(|| unreadable(folder))? {
            let entry = entry.with_context(|| unreadable(folder))?;
            let name = entry.file_name();
            let number = name.to_str().and_then(|name| name.strip_prefix("rules-")?.strip_suffix(".json"));
            if let Some(Ok(number)) = number.map(str::parse) {
                files.insert(Generation(number), entry.path());
            }
        }
    }
    Ok(files)
}
