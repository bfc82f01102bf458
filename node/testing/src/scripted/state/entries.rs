//! The renames of a cut-over in the scripted world. Each is a call of its own, as in Hive, so a swap can stop half-way.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use skein_model::data_plane::Failure;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::problem::{Code, Problem};
use skein_model::round::{EntryChange, EntryRequest, SourceEntry, backup_name};

use super::{Inner, Name};
use crate::scripted::data::LAKE;
use crate::scripted::data::rows::refuse;
use crate::scripted::faults::Strike;
use crate::scripted::faults::fault::Effect;

/// The tables that do not have their first names.
#[derive(Debug, Default)]
pub(crate) struct Entries {
    /// Sources that have their backup names.
    aside: BTreeSet<TableName>,
    /// The present names of targets, by their first.
    pub(crate) moved: BTreeMap<TableName, TableName>,
    /// The present names of tables that were renamed outside of a cut-over.
    pub(crate) renamed_by_owners: Vec<Name>,
    /// Requests whose next rename is still under way, with its time.
    late: Vec<(Duration, EntryRequest)>,
}

impl Entries {
    /// The first name of the source that has `name` now.
    pub(crate) fn first_name<'a>(&'a self, name: &'a TableName) -> Option<&'a TableName> {
        let renamed = self.aside.iter().find(|first| backup_name(first) == *name);
        renamed.or((!self.aside.contains(name)).then_some(name))
    }

    /// The name that a source has now.
    pub(crate) fn present_name(&self, first: &TableName) -> TableName {
        if self.aside.contains(first) { backup_name(first) } else { first.clone() }
    }
}

fn in_lake(name: &TableName) -> Name {
    (ConnectionName::from(LAKE), name.clone())
}

pub(crate) fn change(
    inner: &mut Inner,
    request: &EntryRequest,
    strike: Option<&Strike>,
) -> Result<SourceEntry, Failure> {
    let is_ours = |name| inner.table(&in_lake(name)).is_some_and(|table| table.uuid == request.uuid);
    match request.change {
        EntryChange::Read | EntryChange::Drop(_) => return Ok(SourceEntry::Unregistered),
        _ if !is_ours(&request.target) && !is_ours(&request.dataset) => {
            return Err(refuse(Code::CutoverFailed, "the swap", "its metastore does not have the target"));
        }
        EntryChange::CheckSwap => return Ok(SourceEntry::KeepsFiles),
        EntryChange::PrepareSwap => {
            let Some(Strike { effect: Effect::Conflict, name }) = strike else { return Ok(SourceEntry::KeepsFiles) };
            inner.faults.count(name);
            return Err(refuse(Code::CutoverFailed, "the swap", "its connection lacks a right"));
        }
        EntryChange::Swap | EntryChange::SwapBack => {}
    }
    // Hive's renames have no condition, so nothing could stop one that arrives after a person has asked for its opposite.
    inner.entries.late.retain(|(_, late)| late.dataset != request.dataset || late.change == request.change);
    match strike {
        Some(Strike { effect: Effect::LateBy(failure, after), name }) => {
            inner.faults.count(name);
            let due = inner.now() + *after;
            inner.entries.late.push((due, request.clone()));
            Err(failure.clone())
        }
        Some(Strike { effect: Effect::Conflict, name }) => {
            inner.faults.count(name);
            rename_next(inner, request);
            inner.record.mark("swap of names interrupted");
            Err(Failure::unknown(Problem::new(Code::CatalogUnavailable, "the swap", *name, "wait")))
        }
        _ => {
            while rename_next(inner, request) {}
            Ok(SourceEntry::KeepsFiles)
        }
    }
}

/// Applies the late renames whose time has come.
pub(crate) fn settle(inner: &mut Inner, now: Duration) {
    let (due, later) = std::mem::take(&mut inner.entries.late).into_iter().partition(|(due, _)| *due <= now);
    inner.entries.late = later;
    let due: Vec<_> = due;
    for (_, request) in due {
        rename_next(inner, &request);
    }
}

/// Makes the next rename that a request needs; false if none is left.
fn rename_next(inner: &mut Inner, request: &EntryRequest) -> bool {
    let EntryRequest { dataset, target, .. } = request;
    let is_moved = inner.entries.moved.contains_key(target);
    let (from, to) = match (request.change == EntryChange::Swap, is_moved) {
        (true, _) if inner.entries.aside.insert(dataset.clone()) => return true,
        (true, true) => return false,
        (false, false) => return inner.entries.aside.remove(dataset),
        (true, false) => (target, dataset),
        (false, true) => (dataset, target),
    };
    let Some(location) = inner.catalog.remove(&in_lake(from)) else { return false };
    inner.catalog.insert(in_lake(to), location);
    // No tombstone keeps the freed name from a late registration, so a cut-over must not follow its publication within minutes.
    inner.forget_late(&in_lake(from));
    if is_moved {
        inner.entries.moved.remove(target);
    } else {
        inner.entries.moved.insert(target.clone(), dataset.clone());
    }
    inner.record.mark(if is_moved { "names swapped back" } else { "names swapped" });
    true
}
