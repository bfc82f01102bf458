//! Runs other commands, such as `report` and `rollback`, on the ledger that `copy` has left.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use serde_json::Value;
use skein_ledger::Phase;
use skein_model::ids::TableName;
use skein_model::problem::Code;

use super::{FOR_STORE, IN_TARGET, LedgerFolder};
use crate::args::Connection;
use crate::client::{Client, is_table, refusal_code};
use crate::commands::migrations::rounds;
use crate::commands::{status, wait};
use crate::exit::Exit;
use crate::output;

/// Finds the ledger for a command about these tables or policies. `named` is a target, a state folder or a ledger's own folder.
/// Without it, the working folder and the folders in it are searched, and there may be no ledger.
pub(crate) fn find(named: Option<&Path>, subjects: &[String]) -> Result<Option<LedgerFolder>> {
    let all = match named {
        Some(folder) => in_named(folder)?,
        None => nearby()?,
    };
    let mut candidates = Vec::new();
    for ledger in &all {
        if !ledger.is_taken_over()? {
            candidates.push(ledger.clone());
        }
    }
    if let (Some(table), [_, _, ..]) = (subjects.iter().find(|word| is_table(word)), candidates.as_slice()) {
        candidates = with_table(candidates, table)?;
    }
    match (candidates.as_slice(), all.first()) {
        ([only], _) => Ok(Some(only.clone())),
        ([], Some(taken)) if named.is_some() => taken.require_not_taken_over().map(|()| None),
        ([], _) => Ok(None),
        (several, _) => {
            let mut options = String::new();
            for ledger in several {
                let sources = Vec::from_iter(ledger.summary()?.sources).join(", ");
                options += &format!("\n  --ledger {}  # from {sources}", output::quoted_path(&ledger.path));
            }
            bail!("`skein copy` has left several ledgers that could be meant\nnext: add one of these options{options}")
        }
    }
}

fn in_named(folder: &Path) -> Result<Vec<LedgerFolder>> {
    let itself = LedgerFolder { path: folder.to_owned() };
    if itself.config().is_file() {
        return Ok(vec![itself]);
    }
    let within = folder.join(IN_TARGET);
    let all = LedgerFolder::all_in(if within.is_dir() { &within } else { folder })?;
    if all.is_empty() {
        bail!("{} has no ledger of `skein copy`\nnext: name its TARGET, or its --state", folder.display());
    }
    Ok(all)
}

fn nearby() -> Result<Vec<LedgerFolder>> {
    let mut states = vec![PathBuf::from(IN_TARGET), PathBuf::from(FOR_STORE)];
    // A working folder that cannot be listed has no ledger that this user could open.
    let entries = Path::new(".").read_dir().into_iter().flatten().flatten();
    states.extend(entries.map(|entry| Path::new(&entry.file_name()).join(IN_TARGET)));
    states.sort();
    let mut all = Vec::new();
    for state in states.iter().filter(|state| state.read_dir().is_ok()) {
        all.extend(LedgerFolder::all_in(state)?);
    }
    Ok(all)
}

/// The ledgers that have a table, or all of them if none has it.
fn with_table(ledgers: Vec<LedgerFolder>, table: &str) -> Result<Vec<LedgerFolder>> {
    let mut found = Vec::new();
    if let Ok(name) = table.parse::<TableName>() {
        for ledger in &ledgers {
            if ledger.summary()?.paths.contains_key(&name) {
                found.push(ledger.clone());
            }
        }
    }
    if found.is_empty() {
        // Only a ledger itself knows ids, the names of targets, and tables that are not published.
        for ledger in &ledgers {
            if knows(ledger, table).with_context(|| format!("{} cannot be searched", ledger.path.display()))? {
                found.push(ledger.clone());
            }
        }
    }
    Ok(if found.is_empty() { ledgers } else { found })
}

fn knows(ledger: &LedgerFolder, table: &str) -> Result<bool> {
    ledger.refresh_masks(&ledger.connections()?)?;
    let _lock = ledger.lock()?;
    let node = ledger.resume(&Value::Null)?;
    let answer = node.client.policy_of(table);
    node.stop()?;
    match answer {
        Err(error) if refusal_code(&error) == Some(Code::NotFound) => Ok(false),
        answer => answer.map(|_| true),
    }
}

/// Runs a command against a ledger, and waits for the rounds that it has begun.
pub(crate) fn with_ledger(
    ledger: &LedgerFolder,
    command: impl FnOnce(Connection, &Client) -> Result<Exit>,
) -> Result<Exit> {
    ledger.refresh_masks(&ledger.connections()?)?;
    let _lock = ledger.lock()?;
    ledger.require_not_taken_over()?;
    let node = ledger.resume(&Value::Null)?;
    let before = node.client.all_migrations(&[])?;
    let exit = command(node.connection.clone(), &node.client)?;
    // An approval or a retry lets a first copy go on, and nothing else would finish it.
    for row in
        before.iter().filter(|row| row.follow.is_none() && matches!(row.phase, Phase::Approval | Phase::RolledBack))
    {
        if node.client.migration(row.id)?.row.phase != row.phase {
            output::note!("{}", status::verdict(&wait::until(&node.client, &row.policy.0, wait::at_rest)?));
            break;
        }
    }
    let has_stopped = rounds::finish(&node.client, before)?;
    node.stop().map(|()| if has_stopped && exit == Exit::Success { Exit::NotCommitted } else { exit })
}
