//! Starts the node of a ledger, and tells it where the others keep their masks. Its own ledger then decides who may read their files.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;
use skein_model::connection::is_object;

use super::import::OldFiles;
use super::sharing::are_nested;
use super::{IN_TARGET, LedgerFolder};
use crate::local::connections::absolute;
use crate::local::node::OwnNode;
use crate::local::secrets;

impl LedgerFolder {
    fn masks(&self) -> PathBuf {
        self.path.join("masks.json")
    }

    /// The other ledgers in its state folder, and those in the default one of a local target.
    fn neighbours(&self, connections: &Value) -> Result<Vec<Self>> {
        let target = connections["lake"]["warehouse"].as_str();
        let own = PathBuf::from(absolute(&self.path.to_string_lossy())?);
        let mut states: BTreeSet<PathBuf> = own.parent().map(Path::to_owned).into_iter().collect();
        states.extend(target.filter(|target| !is_object(target)).map(|target| Path::new(target).join(IN_TARGET)));
        let mut all = Vec::new();
        for state in states {
            all.extend(Self::all_in(&state)?);
        }
        all.retain(|other| other.path != own);
        Ok(all)
    }

    /// Starts its node with these connections. Only a configuration with the `name` [`CONFIG`] is used again by later commands.
    ///
    /// [`CONFIG`]: crate::local::node::CONFIG
    pub(in crate::local) fn start(&self, name: &str, connections: &Value) -> Result<OwnNode> {
        OwnNode::start(&self.path.join(name), connections, &self.mask_arguments(connections)?)
    }

    /// Starts its node with the connections of its last command. Their secrets come from `given`, or else from the environment.
    pub(in crate::local) fn resume(&self, given: &Value) -> Result<OwnNode> {
        let secrets = secrets::move_to_variables(&mut given.clone());
        OwnNode::launch(&self.config(), secrets, &self.mask_arguments(&self.connections()?)?)
    }

    fn mask_arguments(&self, connections: &Value) -> Result<Vec<OsString>> {
        let others = self.neighbours(connections)?;
        Ok([vec!["--own-masks".into(), self.masks().into()], inheriting(&others)].concat())
    }

    /// The arguments with which a node in a temporary folder knows the same masks as this ledger.
    pub(in crate::local) fn trial_arguments(&self, connections: &Value) -> Result<Vec<OsString>> {
        let mut all = self.neighbours(connections)?;
        all.push(self.clone());
        Ok(inheriting(&all))
    }

    /// Has the neighbours from releases up to 0.6 write their masks, if `source` may have the same files.
    pub(in crate::local) fn collect_earlier_masks(&self, source: &str, connections: &Value) -> Result<()> {
        let reads_folder = |connections: &Value| connections["legacy"]["kind"] == "hive-files";
        for other in self.neighbours(connections)? {
            if other.masks().exists() || other.taken_over_by()?.is_some() {
                continue;
            }
            let summary = other.summary()?;
            if summary.rules.is_empty() || OldFiles::read(&other.path)?.rule_out_masks() {
                continue;
            }
            let are_folders = reads_folder(connections) && reads_folder(&other.connections()?);
            if !are_folders || summary.sources.iter().any(|earlier| are_nested(earlier, source)) {
                let _lock = other.lock()?;
                other.resume(connections).and_then(OwnNode::stop).with_context(|| {
                    format!("the earlier copy in {} must be repeated once, to record its masks", other.path.display())
                })?;
            }
        }
        Ok(())
    }
}

fn inheriting(ledgers: &[LedgerFolder]) -> Vec<OsString> {
    let files = ledgers.iter().map(LedgerFolder::masks).filter(|file| file.exists());
    files.flat_map(|file| ["--inherit-masks".into(), file.into()]).collect()
}
