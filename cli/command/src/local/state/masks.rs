//! Tells the node of each ledger where the others keep their masks. Its own ledger then decides who may read their files.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;
use skein_model::connection::is_object;

use super::{IN_TARGET, LOCK, LedgerFolder, are_nested};
use crate::local::connections::absolute;
use crate::local::copy::kept_rules::KeptRules;
use crate::local::{OwnNode, secrets};

impl LedgerFolder {
    fn masks(&self) -> PathBuf {
        self.path.join("masks.json")
    }

    /// The other ledgers in its state folder, and those in the default one of a local `target`.
    fn neighbours(&self, target: Option<&str>) -> Result<Vec<Self>> {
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

    /// The arguments with which its node exchanges masks. A node in a temporary folder has no lock, and gets none.
    pub(in crate::local) fn mask_arguments(&self) -> Result<Vec<OsString>> {
        if !self.path.join(LOCK).exists() {
            return Ok(Vec::new());
        }
        let others = self.neighbours(self.connections()?["lake"]["warehouse"].as_str())?;
        Ok([vec!["--own-masks".into(), self.masks().into()], inheriting(&others)].concat())
    }

    /// The arguments with which a node in a temporary folder knows the same masks as this ledger.
    pub(in crate::local) fn trial_arguments(&self, connections: &Value) -> Result<Vec<OsString>> {
        let mut all = self.neighbours(connections["lake"]["warehouse"].as_str())?;
        all.push(self.clone());
        Ok(inheriting(&all))
    }

    /// Has the neighbours from releases up to 0.6 write their masks, if `source` may have the same files.
    pub(in crate::local) fn collect_earlier_masks(&self, source: &str, connections: &Value) -> Result<()> {
        let reads_folder = |connections: &Value| connections["legacy"]["kind"] == "hive-files";
        for other in self.neighbours(connections["lake"]["warehouse"].as_str())? {
            if other.masks().exists() || other.taken_over_by()?.is_some() || !KeptRules::had_masks(&other.path)? {
                continue;
            }
            let are_folders = reads_folder(connections) && reads_folder(&other.connections()?);
            if !are_folders || other.sources()?.iter().any(|earlier| are_nested(earlier, source)) {
                let _lock = other.lock()?;
                let keys = secrets::move_to_variables(&mut connections.clone());
                OwnNode::launch(&other.config(), keys).and_then(OwnNode::stop).with_context(|| {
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
