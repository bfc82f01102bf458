//! The folder in which `copy` keeps its ledgers, by default `TARGET/.skein`.
//!
//! Sources that are copied alike into one target share a ledger, which `init` can later hand to a node. A source gets a ledger of
//! its own if it has other rules or options, or if its table names are taken. Releases up to 0.5 made one for each source.

mod masks;
mod opening;
mod settings;
mod sharing;
mod table_paths;

use std::collections::BTreeSet;
use std::fs::{File, TryLockError};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use serde::de::DeserializeOwned;
use serde_json::Value;
use skein_model::connection::is_object;
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_protocol::api::MigrationRow;

use super::connections::absolute;
use crate::files::{unreadable, unwritable};
use crate::output::note;
pub(crate) use opening::{find, with_ledger};
pub(crate) use settings::require_own_settings;
pub(super) use settings::settings_of;
pub(super) use sharing::{Sharing, are_nested, is_within};

/// The state folder within a local target, and the one in the working folder for a target in an object store.
const IN_TARGET: &str = ".skein";
const FOR_STORE: &str = "skein-state";

const CONFIG: &str = "node.yaml";
const DATA: &str = "data";
const LOCK: &str = "lock";
const SOURCES: &str = "sources.json";
/// Exists while a command has tables left to copy, and names its source.
const UNFINISHED: &str = "unfinished";
/// Names the tables that `copy` has rolled back in order to copy them again.
const TO_RETRY: &str = "to-retry.json";
/// Names the configuration of the node that has taken the ledger over.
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
                if ledger.sources()?.contains(source) {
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
            if ledger.sources()?.iter().any(|source| self.begun_by(source).path == ledger.path) {
                own.push(ledger);
            }
        }
        Ok(own)
    }
}

/// The folder of one ledger, with the files that commands keep beside it.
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
        let mut all = Vec::new();
        if state.is_dir() {
            for entry in state.read_dir().with_context(|| format!("{} cannot be listed", state.display()))? {
                all.push(Self { path: entry?.path() });
            }
        }
        all.retain(|ledger| ledger.config().is_file());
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
        let Some(text) = read(&self.config())? else { return Ok(Value::Null) };
        let config: Value = skein_policy::read_yaml(&text).with_context(|| unreadable(&self.config()))?;
        Ok(config["connections"].clone())
    }

    /// Its sources. A ledger of an earlier release has one, which only its configuration names.
    pub(super) fn sources(&self) -> Result<BTreeSet<String>> {
        match read_json(&self.path.join(SOURCES))? {
            Some(sources) => Ok(sources),
            None => Ok(self.connections()?["legacy"]["warehouse"].as_str().map(str::to_owned).into_iter().collect()),
        }
    }

    pub(super) fn record_source(&self, source: &str) -> Result<()> {
        let file = self.path.join(SOURCES);
        let mut sources = if file.exists() { self.sources()? } else { BTreeSet::new() };
        sources.insert(source.to_owned());
        replace(&file, &serde_json::to_string(&sources)?)
    }

    /// The source of the command that has tables left to copy. It is empty if an earlier release ran that command.
    pub(super) fn unfinished(&self) -> Result<Option<String>> {
        read(&self.path.join(UNFINISHED))
    }

    pub(super) fn mark_unfinished(&self, source: &str) -> Result<()> {
        replace(&self.path.join(UNFINISHED), source)
    }

    pub(super) fn mark_finished(&self) -> Result<()> {
        remove(&self.path.join(UNFINISHED))
    }

    /// The source tables that `copy` has rolled back itself, and has not begun to copy again.
    pub(super) fn marked_for_retry(&self) -> Result<BTreeSet<TableName>> {
        Ok(read_json(&self.path.join(TO_RETRY))?.unwrap_or_default())
    }

    /// Call it before the rollback, so that the next command continues after an interruption.
    pub(super) fn mark_for_retry(&self, rows: &[MigrationRow]) -> Result<()> {
        let mut marked = self.marked_for_retry()?;
        marked.extend(rows.iter().map(|row| row.dataset.clone()));
        self.store_marks_for_retry(&marked)
    }

    pub(super) fn store_marks_for_retry(&self, marked: &BTreeSet<TableName>) -> Result<()> {
        if *marked == self.marked_for_retry()? {
            return Ok(());
        }
        replace(&self.path.join(TO_RETRY), &serde_json::to_string(marked)?)
    }

    /// The configuration of the node that has the ledger now.
    pub(super) fn taken_over_by(&self) -> Result<Option<PathBuf>> {
        Ok(read(&self.path.join(TAKEN_OVER))?.map(PathBuf::from))
    }

    pub(super) fn mark_taken_over(&self, config: &Path) -> Result<()> {
        replace(&self.path.join(TAKEN_OVER), &config.to_string_lossy())
    }

    pub(super) fn unmark_taken_over(&self) -> Result<()> {
        remove(&self.path.join(TAKEN_OVER))
    }

    pub(super) fn require_not_taken_over(&self) -> Result<()> {
        match self.taken_over_by()? {
            None => Ok(()),
            Some(config) => bail!(
                "the node of {} has taken these tables over\nnext: start that node, and name it with SKEIN_SERVER and \
                 SKEIN_TOKEN_FILE. There, `skein sync` copies changes and `skein apply` adds tables",
                config.display()
            ),
        }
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
        super::create_private(&self.path)
            .and_then(|()| File::create(self.path.join(LOCK)))
            .with_context(|| format!("{} cannot be made", self.path.display()))
    }
}

/// `None` if there is no such file.
fn read(file: &Path) -> Result<Option<String>> {
    match std::fs::read_to_string(file) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| unreadable(file)),
    }
}

fn read_json<T: DeserializeOwned>(file: &Path) -> Result<Option<T>> {
    let parsed = read(file)?.map(|text| serde_json::from_str(&text)).transpose();
    parsed.with_context(|| unreadable(file))
}

/// A command that is killed must not leave half of a file.
fn replace(file: &Path, text: &str) -> Result<()> {
    let draft = file.with_extension("new");
    super::write(&draft, text)?;
    std::fs::rename(&draft, file).with_context(|| unwritable(file))
}

fn remove(file: &Path) -> Result<()> {
    std::fs::remove_file(file).with_context(|| format!("{} cannot be removed", file.display()))
}
