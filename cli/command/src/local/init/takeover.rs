//! Hands the ledger of `skein copy` to the node that `init` configures, so that its tables keep their evidence.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use skein_model::ids::TableName;
use skein_policy::Policy;

use crate::local::copy::earlier::{keep_layout, read_otherwise};
use crate::local::masking_keys;
use crate::local::rules::excluding;
use crate::local::source::list_paths;
use crate::local::state::{
    LedgerFolder, LedgerLock, Ledgers, RecordedSettings, Settings, Sharing, are_nested, is_within,
};
use crate::local::tables::is_published;
use crate::output;

/// The options of a source that `init` repeats from the copy of the same source.
const INHERITED: [&str; 4] = ["description", "csvHeader", "folderColumns", "subfolders"];

/// The name that a ledger gets within its folder, if the node's folder is on another file system.
const NODE_DATA: &str = "node";

/// A ledger that the new node can continue.
pub(super) struct Takeover {
    ledger: LedgerFolder,
    _lock: LedgerLock,
    /// The node's connections, which know the names of the copied tables.
    pub(super) connections: Value,
    /// The policy of the last copy. It excludes the tables that are `left`.
    pub(super) policy: Policy,
    pub(super) tables: Vec<TableName>,
    /// Published tables that are outside of the source, or have other rules than the last copy.
    pub(super) left: Vec<TableName>,
}

/// The places of a node that is being configured.
pub(super) struct NewNode<'a> {
    pub(super) source: &'a str,
    pub(super) connections: &'a Value,
    pub(super) config: &'a Path,
    pub(super) data: &'a Path,
}

/// The result of searching a target's ledgers.
#[derive(Default)]
pub(super) struct Search {
    pub(super) takeover: Option<Takeover>,
    /// A sentence for each ledger of this source that stays with `skein copy`.
    pub(super) warnings: Vec<String>,
}

pub(super) fn search(ledgers: &Ledgers, node: &NewNode<'_>) -> Result<Search> {
    let own = ledgers.of_source(node.source)?;
    let mut related = Vec::new();
    for ledger in ledgers.all()?.into_iter().filter(|ledger| ledger.path != own.path) {
        if ledger.summary()?.sources.iter().any(|other| are_nested(other, node.source)) {
            related.push((false, ledger.summary()?.paths, ledger));
        }
    }
    if own.config().is_file() {
        related.push((true, own.summary()?.paths, own));
    }
    related.sort_by_key(|(is_same, tables, _)| std::cmp::Reverse((*is_same, tables.len())));
    let mut search = Search::default();
    for (is_same_source, tables, ledger) in related {
        let why = if search.takeover.is_some() {
            "a node continues one ledger, and they are in another".to_owned()
        } else {
            match Takeover::open(ledger, node, is_same_source)? {
                Opening::Ready(takeover) => {
                    search.takeover = Some(*takeover);
                    continue;
                }
                Opening::Empty => continue,
                Opening::Refused(why) => why,
            }
        };
        let subject =
            if tables.is_empty() { "the tables of a copy".to_owned() } else { output::some_of(tables.keys()) };
        search.warnings.push(format!(
            "the node does not take over {subject}: {why}. It will refuse them with TARGET_EXISTS, unless the policy's \
             source.exclude lists them."
        ));
    }
    Ok(search)
}

enum Opening {
    Ready(Box<Takeover>),
    /// Nothing is published.
    Empty,
    Refused(String),
}

impl Takeover {
    fn open(ledger: LedgerFolder, node: &NewNode<'_>, is_same_source: bool) -> Result<Opening> {
        ledger.refresh_masks(node.connections)?;
        let lock = ledger.lock()?;
        if ledger.is_taken_over()? {
            let taker = ledger.taker()?;
            // That node may be running, and its ledger has moved on since the copy.
            let places = [node.data, &ledger.data(), &ledger.path.join(NODE_DATA)];
            if ledger.taken_over_by()?.as_deref() == Some(node.config) && places.iter().any(|data| data.exists()) {
                bail!(
                    "{taker} has already taken the copied tables over\nnext: put that file back, and start the node with it"
                );
            }
            return Ok(Opening::Refused(format!("{taker} has them")));
        }
        if ledger.summary()?.unfinished.is_some() {
            bail!("a `skein copy` into this target has not finished\nnext: run that command to its end, then this one");
        }
        let (connections, sharing) = connections_for(&ledger, node)?;
        if let Some(why) = obstacle(&ledger, is_same_source, &connections, &sharing)? {
            return Ok(Opening::Refused(why));
        }

        let running = ledger.start("takeover.yaml", &connections)?;
        let mut published = running.client.all_migrations(&[])?;
        published.retain(is_published);
        if published.is_empty() {
            return running.stop().map(|()| Opening::Empty);
        }
        let recorded = RecordedSettings::read(&running.client, &ledger)?;
        let mut policy = recorded.policy.clone().context("the ledger has no policy of `skein copy`")?;
        masking_keys::require(&policy)?;
        let settings = Settings::of(&policy, &connections)?;
        let (left, taken): (Vec<_>, Vec<_>) = published
            .into_iter()
            .partition(|row| sharing.foreign.contains_key(&row.dataset) || recorded.has_other_rules(row, &settings));
        // It becomes a file that its owner keeps and applies again.
        policy.metadata.base_version = None;
        policy.metadata.labels.clear();
        policy.spec.source.include = vec!["*.*".parse()?];
        let changed = read_otherwise(&running.client, &taken, &connections, &policy)?;
        running.stop()?;
        if !changed.is_empty() {
            bail!(
                "`skein copy` read the files of {} with other options\nnext: pass the same --description and --header as then, or \
                 name another --target",
                output::some_of(&changed)
            );
        }

        let tables: Vec<TableName> = taken.into_iter().map(|row| row.dataset).collect();
        let left: Vec<TableName> = left.into_iter().map(|row| row.dataset).collect();
        let policy = excluding(&policy, left.iter())?;
        Ok(Opening::Ready(Box::new(Self { ledger, _lock: lock, connections, policy, tables, left })))
    }

    /// Moves the ledger to `data`, and returns where it is. The move is the takeover: `copy` finds no ledger any more.
    pub(super) fn hand_over(&self, config: &Path, data: &Path) -> Result<PathBuf> {
        if data.exists() {
            bail!("{} exists already\nnext: move it away, or name another folder with --dir", data.display());
        }
        let mut place = data.to_owned();
        let mut moved = std::fs::rename(self.ledger.data(), &place);
        if moved.as_ref().is_err_and(|error| error.kind() == ErrorKind::CrossesDevices) {
            place = self.ledger.path.join(NODE_DATA);
            moved = std::fs::rename(self.ledger.data(), &place);
        }
        moved.with_context(|| format!("the ledger cannot be moved to {}", place.display()))?;
        self.ledger.mark_taken_over(config)?;
        Ok(place)
    }
}

/// The node's connections, with the copy's catalog, options and table names.
fn connections_for(ledger: &LedgerFolder, node: &NewNode<'_>) -> Result<(Value, Sharing)> {
    let earlier = ledger.connections()?;
    let mut connections = node.connections.clone();
    // The SQLite catalog of a target in an object store is in the copy's state folder.
    if earlier["lake"]["catalogFile"].is_string() {
        connections["lake"]["catalogFile"] = earlier["lake"]["catalogFile"].clone();
    }
    let legacy = &mut connections["legacy"];
    if earlier["legacy"]["warehouse"] == node.source && legacy["kind"] == "hive-files" {
        let is_layout_told = legacy["layout"] != "auto";
        keep_layout(ledger, legacy, is_layout_told)?;
        if !is_layout_told && earlier["legacy"]["layout"].is_string() {
            legacy["layout"] = earlier["legacy"]["layout"].clone();
        }
        for key in INHERITED.into_iter().chain(["allowedRoots"]) {
            if legacy.get(key).is_none()
                && let Some(value) = earlier["legacy"].get(key)
            {
                legacy[key] = value.clone();
            }
        }
    }
    let sharing = Sharing::of(ledger, node.source, legacy)?;
    // A later file must not turn the folder of a published table into a database.
    if legacy["layout"] == "auto" && sharing.own.values().any(|path| is_within(node.source, path)) {
        legacy["layout"] = json!("table");
    }
    *legacy = sharing.connection(ledger, node.source, legacy)?;
    Ok((connections, sharing))
}

/// Why the node would not find the copied tables in its source, if it would not.
fn obstacle(
    ledger: &LedgerFolder,
    is_same_source: bool,
    connections: &Value,
    sharing: &Sharing,
) -> Result<Option<String>> {
    let legacy = &connections["legacy"];
    if ledger.connections()?["legacy"]["kind"] != legacy["kind"] || legacy["kind"] != "hive-files" && !is_same_source {
        return Ok(Some("they were copied from another source".to_owned()));
    }
    if legacy["kind"] != "hive-files" {
        return Ok(None);
    }
    let listed = list_paths(legacy)?;
    let mut kept = sharing.own.iter().chain(&sharing.foreign);
    let hidden =
        kept.find(|(table, path)| !listed.contains_key(table) && listed.values().any(|one| are_nested(one, path)));
    if let Some((table, _)) = hidden {
        return Ok(Some(format!("in this source, the files of {table} belong to other tables")));
    }
    let missed = sharing.own.iter().find(|(table, path)| !listed.contains_key(table) && Path::new(path).exists());
    Ok(missed.map(|(_, path)| format!("{path} is not a table of this source")))
}
