//! Starts the node of a ledger, and tells it where the others keep their masks. Its own ledger then decides who may read their files.
//!
//! `masks.json` is a cache of a ledger's masks. It is trusted while its node runs or after that has stopped cleanly, and is otherwise
//! written again from the ledger.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde_json::Value;
use skein_model::connection::is_object;
use skein_policy::Policy;

use super::import::OldFiles;
use super::sharing::are_nested;
use super::{IN_TARGET, LedgerFolder};
use crate::files::read_if_present;
use crate::local::connections::absolute;
use crate::local::node::OwnNode;
use crate::local::secrets;
use crate::{node_process, node_program};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl LedgerFolder {
    pub(super) fn masks(&self) -> PathBuf {
        self.path.join("masks.json")
    }

    /// A copy of the masks, which a node leaves after its ledger's last change.
    fn masks_marker(&self) -> PathBuf {
        self.masks().with_extension("complete")
    }

    /// Whether a node has ever cached the masks of a ledger in this folder.
    pub(super) fn has_cached_masks(&self) -> bool {
        self.masks().exists() || self.masks_marker().exists()
    }

    /// The other ledgers in its state folder, and those in the default one of a local target.
    fn neighbours(&self, connections: &Value) -> Result<Vec<Self>> {
        let target = connections["lake"]["warehouse"].as_str();
        let own = PathBuf::from(absolute(&self.path.to_string_lossy())?);
        let mut states: BTreeSet<PathBuf> = own.parent().map(Path::to_owned).into_iter().collect();
        states.extend(target.filter(|target| !is_object(target)).map(|target| Path::new(target).join(IN_TARGET)));
        let mut all = Vec::new();
        for state in states {
            all.extend(Self::entries_of(&state)?);
        }
        // A ledger that has lost its configuration cannot run, but its masks still hold.
        all.retain(|other| other.path != own && (other.config().is_file() || other.has_cached_masks()));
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

    /// Makes sure that its own cached masks and those of its neighbours are complete. Call it without a lock, because it may wait for them.
    pub(in crate::local) fn refresh_masks(&self, connections: &Value) -> Result<()> {
        let mut ledgers = self.neighbours(connections)?;
        if self.has_cached_masks() && !self.is_taken_over()? {
            ledgers.push(self.clone());
        }
        for other in ledgers {
            other.refresh_own_masks().with_context(|| {
                let folder = other.path.display();
                format!(
                    "the masks of the earlier copy in {folder} are unknown, so this command could publish their values"
                )
            })?;
        }
        Ok(())
    }

    fn refresh_own_masks(&self) -> Result<()> {
        let file = self.masks();
        let cached = read_if_present(&file)?;
        let is_cached = cached.is_some();
        let is_complete = is_cached && cached == read_if_present(&self.masks_marker())?;
        // Only a node can find the masks of an earlier release: see `collect_earlier_masks`.
        let is_of_earlier_release = !self.has_cached_masks() && OldFiles::has_rules(&self.path)?;
        if is_complete || is_of_earlier_release {
            return Ok(());
        }
        if self.is_taken_over()? && !is_cached {
            let taker = self.taker()?;
            bail!("{taker} has its ledger\nnext: restore its masks.json, or remove its folder if it had no masks");
        }
        // A command that writes the file again has the ledger's lock too, and must not pass for a running node.
        let _turn = lock(&file.with_extension("lock"))?;
        let _lock = loop {
            match self.try_lock()? {
                Some(lock) => break lock,
                // The node of the command that has the lock keeps the file up to date, or is about to write it.
                None if file.exists() => return Ok(()),
                None => std::thread::sleep(POLL_INTERVAL),
            }
        };
        if self.data().exists() && !self.is_taken_over()? {
            node_process::run(node_program::command()?.arg("masks").args([self.data(), file]), &[])?;
        }
        Ok(())
    }

    /// Has the neighbours from releases up to 0.6 write their masks, if `source` may have the same files, or `policy` may load their
    /// tables.
    pub(in crate::local) fn collect_earlier_masks(
        &self,
        source: &str,
        policy: &Policy,
        connections: &Value,
    ) -> Result<()> {
        let reads_folder = |connections: &Value| connections["legacy"]["kind"] == "hive-files";
        for other in self.neighbours(connections)? {
            if other.masks().exists() || other.is_taken_over()? || OldFiles::read(&other.path)?.rule_out_masks() {
                continue;
            }
            let are_folders = reads_folder(connections) && reads_folder(&other.connections()?);
            if policy.spec.target.if_exists.is_some()
                || !are_folders
                || other.summary()?.sources.iter().any(|earlier| are_nested(earlier, source))
            {
                let _lock = other.lock()?;
                other.resume(connections).and_then(OwnNode::stop).with_context(|| {
                    format!("the earlier copy in {} must be repeated once, to record its masks", other.path.display())
                })?;
            }
        }
        Ok(())
    }
}

fn lock(path: &Path) -> Result<File> {
    let locked = File::create(path).and_then(|file| file.lock().map(|()| file));
    locked.with_context(|| format!("{} cannot be locked", path.display()))
}

fn inheriting(ledgers: &[LedgerFolder]) -> Vec<OsString> {
    let files = ledgers.iter().map(LedgerFolder::masks).filter(|file| file.exists());
    files.flat_map(|file| ["--inherit-masks".into(), file.into()]).collect()
}
