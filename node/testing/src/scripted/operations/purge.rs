//! Deletes the files from before a mask in the scripted world.

use std::collections::BTreeSet;

use skein_model::data_plane::{ClearRemains, ClearSnapshot, PurgeRequest};
use skein_model::ids::{Attempt, Epoch};

use super::rounds::{head, snapshot_id};
use crate::scripted::state::Inner;
use crate::scripted::state::outside::Author;

pub(crate) fn purge(inner: &mut Inner, machine: Option<usize>, request: &PurgeRequest) -> ClearRemains {
    let name = (request.connection.clone(), request.name.clone());
    let mut remains = ClearRemains { head: head(inner, &name), ..ClearRemains::default() };
    let current = inner.reachable(&name);
    let mut needed: BTreeSet<String> = inner.catalog.keys().flat_map(|name| inner.reachable(name)).collect();
    for location in inner.table(&name).into_iter().flat_map(|table| &table.history.earlier) {
        let Some(snapshot) = inner.store.metadata(location) else { continue };
        needed.extend(snapshot.files.iter().map(|file| file.location.clone()));
        let is_earlier = |author: Author| author.migration == request.migration && author.run < request.masked_from;
        if snapshot.author.is_some_and(is_earlier) || request.clear_sequences.contains(&snapshot.history.sequence) {
            let is_own = snapshot.history.last_writer.is_some();
            remains.snapshots.extend(snapshot_id(location).map(|id| ClearSnapshot { id, is_own }));
        }
    }
    for location in inner.store.below(&format!("{}/data/", request.table_location)) {
        let Some(run) = request.run_of(&location).filter(|run| *run < request.masked_from) else { continue };
        if !needed.contains(&location) {
            let author = Author { migration: request.migration, run, epoch: Epoch(0), attempt: Attempt::default() };
            inner.delete(machine, &location, author);
        } else if !current.contains(&location) {
            remains.listed_files.push(location);
        }
    }
    remains
}
