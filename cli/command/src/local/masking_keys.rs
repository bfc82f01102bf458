//! Finds the keys of keyed hashes in the environment. A configuration gets only references to them.

use anyhow::{Result, bail};
use serde_json::{Map, Value, json};
use skein_ledger::definitions::Shared;
use skein_policy::Policy;

use super::connections::absolute;

/// Followed by a key's name, the variable that has the key.
const SECRET: &str = "SKEIN_MASKING_KEY_";
/// Followed by a key's name, the variable that names a file with the key.
const FILE: &str = "SKEIN_MASKING_KEY_FILE_";

/// The section `maskingKeys` of a node's configuration.
pub(super) fn section() -> Result<Map<String, Value>> {
    let mut keys = Map::new();
    for (variable, value) in std::env::vars_os() {
        let variable = variable.to_string_lossy();
        let (name, reference) = match (variable.strip_prefix(FILE), variable.strip_prefix(SECRET)) {
            (Some(name), _) => (name, format!("${{file:{}}}", absolute(&value.to_string_lossy())?)),
            (None, Some(name)) => (name, format!("${{env:{variable}}}")),
            (None, None) => continue,
        };
        keys.insert(name.to_owned(), json!({ "secret": reference }));
    }
    Ok(keys)
}

/// Refuses a policy that names a key which the environment lacks.
pub(super) fn require(policy: &Policy) -> Result<()> {
    let given = section()?;
    for needed in Shared::of_policy(policy) {
        if let Shared::MaskingKey(name) = needed
            && !given.contains_key(&name)
        {
            bail!(
                "the policy needs the masking key {name}\nnext: set {FILE}{name} to its file, or {SECRET}{name} to the key. \
                 `openssl rand -hex 32` makes a new one"
            );
        }
    }
    Ok(())
}
