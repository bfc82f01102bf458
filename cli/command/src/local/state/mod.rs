//! The folder in which `copy` keeps its ledgers, by default `TARGET/.skein`.
//!
//! Sources that are copied alike into one target share a ledger, which `init` can later hand to a node. A source gets a ledger of
//! its own if it has other rules or options, or if its table names are taken. Releases up to 0.5 made one for each source.

mod import;
mod masks;
mod opening;
mod settings;
mod sharing;
mod summary;

use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use serde_json::Value;
use skein_model::connection::is_object;
use skein_model::hash::Hash256;

use super::connections::absolute;
use super::node::{CONFIG, DATA, create_private};
use crate::files::{read_if_present, replace, unreadable, unwritable};
use crate::output::note;
use import::OldFiles;
pub(crate) use opening::{find, with_ledger};
pub(super) use settings::{RecordedSettings, Settings};
pub(crate) use settings::{require_own_settings, with_settings};
pub(super) use sharing::{Sharing, are_nested, is_within};

/// The state folder within a local target, and the one in the working folder for a target in an object store.
const IN_TARGET: &str = ".skein";
const FOR_STORE: &str = "skein-state";

const LOCK: &str = "lock";
/// Names the configuration of the node that has taken the ledger over, for messages.
const TAKEN_OVER: &str = "taken-over";

/// The ledgers of all commands that copy into one target.
pub(super) struct Ledgers {
    pub(super) state: PathBuf,
    target: String,
    catalog: String,
}

impl Ledgers {
    /// `target` is absolute. Without `state`, the default folder is used.
    pub(super) fn of(target: &str, catalog: Option<&str>, state: Option<&Path>) -> Result<Self> {
        let state = match state {
            Some(state) => PathBuf::from(absolute(&state.to_string_lossy())?),
            None if is_object(target) => PathBuf::from(absolute(FOR_STORE)?),
            None => Path::new(target).join(IN_TARGET),
        };
        Ok(Self { state, target: target.to_owned(), catalog: catalog.unwrap_or_default().to_owned() })
    }

    /// A ledger's folder is named after the source that it began with.
    pub(super) fn begun_by(&self, source: &str) -> LedgerFolder {
        let key = format!("{source}\n{}\n{}", self.target, self.catalog);
        LedgerFolder { path: self.state.join(Hash256::of(key.as_bytes()).short()) }
    }

    /// The ledger in which `source` is recorded, or else the one that it would begin.
    pub(super) fn of_source(&self, source: &str) -> Result<LedgerFolder> {
        let own = self.begun_by(source);
        if !own.path.exists() {
            for ledger in self.all()? {
                if ledger.summary()?.sources.contains(source) {
                    return Ok(ledger);
                }
            }
        }
        Ok(own)
    }

    /// The ledgers of this target and catalog. A state folder can have those of others too.
    pub(super) fn all(&self) -> Result<Vec<LedgerFolder>> {
        let mut own = Vec::new();
        for ledger in LedgerFolder::all_in(&self.state)? {
            if ledger.summary()?.sources.iter().any(|source| self.begun_by(source).path == ledger.path) {
                own.push(ledger);
            }
        }
        Ok(own)
    }
}

/// The folder of one ledger.
#[derive(Debug, Clone)]
pub(crate) struct LedgerFolder {
    pub(crate) path: PathBuf,
}

/// Keeps other commands away from a ledger until it is dropped.
pub(super) struct LedgerLock {
    _file: File,
}

impl LedgerFolder {
    fn all_in(state: &Path) -> Result<Vec<Self>> {
        let mut all = Self::entries_of(state)?;
        all.retain(|ledger| ledger.config().is_file());
        Ok(all)
    }

    fn entries_of(state: &Path) -> Result<Vec<Self>> {
        let mut all = Vec::new();
        if state.is_dir() {
            for entry in state.read_dir().with_context(|| format!("{} cannot be listed", state.display()))? {
                all.push(Self { path: entry?.path() });
            }
        }
        all.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(all)
    }

    pub(super) fn config(&self) -> PathBuf {
        self.path.join(CONFIG)
    }

    pub(super) fn data(&self) -> PathBuf {
        self.path.join(DATA)
    }

    /// The connections of its last command; null if there was none.
    pub(super) fn connections(&self) -> Result<Value> {
        let Some(text) = read_if_present(&self.config())? else { return Ok(Value::Null) };
        let config: Value = skein_policy::read_yaml(&text).with_context(|| unreadable(&self.config()))?;
        Ok(config["connections"].clone())
    }

    /// The configuration of the node that has the ledger now, if that is known.
    pub(super) fn taken_over_by(&self) -> Result<Option<PathBuf>> {
        Ok(read_if_present(&self.path.join(TAKEN_OVER))?.map(PathBuf::from))
    }

    pub(super) fn mark_taken_over(&self, config: &Path) -> Result<()> {
        replace(&self.path.join(TAKEN_OVER), &config.to_string_lossy())
    }

    /// Whether a node has the ledger, which has therefore left this folder.
    pub(super) fn is_taken_over(&self) -> Result<bool> {
        let has_left = !self.data().exists() && (self.has_cached_masks() || OldFiles::has_rules(&self.path)?);
        // Release 0.6 left the ledger in place for a node on another file system.
        Ok(has_left || self.taken_over_by()?.is_some())
    }

    pub(super) fn require_not_taken_over(&self) -> Result<()> {
        if self.is_taken_over()? {
            bail!(
                "{} has taken these tables over\nnext: start that node, and name it with SKEIN_SERVER and SKEIN_TOKEN_FILE. There, \
                 `skein sync` copies changes and `skein apply` adds tables",
                self.taker()?
            );
        }
        Ok(())
    }

    /// Names the node that has taken the ledger over.
    pub(super) fn taker(&self) -> Result<String> {
        Ok(match self.taken_over_by()? {
            Some(config) => format!("the node of {}", config.display()),
            None => format!("the node that has the ledger of {}", self.path.display()),
        })
    }

    /// Waits for any other command that uses the ledger.
    pub(super) fn lock(&self) -> Result<LedgerLock> {
        if let Some(lock) = self.try_lock()? {
            return Ok(lock);
        }
        note!("waiting for another command that uses {}", self.path.display());
        let file = self.lock_file()?;
        file.lock().with_context(|| format!("{} cannot be locked", self.path.display()))?;
        Ok(LedgerLock { _file: file })
    }

    /// `None` if another command uses the ledger.
    pub(super) fn try_lock(&self) -> Result<Option<LedgerLock>> {
        let file = self.lock_file()?;
        match file.try_lock() {
            Ok(()) => Ok(Some(LedgerLock { _file: file })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => {
                Err(error).with_context(|| format!("{} cannot be locked", self.path.display()))
            }
        }
    }

    fn lock_file(&self) -> Result<File> {
        create_private(&self.path)?;
        let file = self.path.join(LOCK);
        File::create(&file).with_context(|| unwritable(&file))
    }
}
