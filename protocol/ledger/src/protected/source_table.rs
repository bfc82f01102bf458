//! Identifies a source table by its name, and by the places where its files are stored.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use skein_model::ids::{ConnectionName, TableName};

/// The places that the ledger keeps for one table beside its own folder.
const MOST_PLACES: usize = 32;

/// A source table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceTable {
    /// The connection that it was read through.
    pub connection: ConnectionName,
    /// Its name there.
    pub dataset: TableName,
    /// The `LocationKey` of its folder or file. `None` if the plan that had it is lost.
    pub location: Option<String>,
    /// The keys of the other places that have or had files of it, in order. None is inside another.
    pub other_places: Vec<String>,
}

impl SourceTable {
    /// A table whose files are unknown.
    #[must_use]
    pub fn named(connection: ConnectionName, dataset: TableName) -> Self {
        Self { connection, dataset, location: None, other_places: Vec::new() }
    }

    /// The keys of all its places.
    pub fn places(&self) -> impl Iterator<Item = &String> {
        self.location.iter().chain(&self.other_places)
    }

    /// Adds the keys of further places. If there are too many, folders around them take their place, so none is ever lost.
    ///
    /// For example, a thousand partitions `s3:b/old/dt=N/` and one `s3:b/x/y/` become `s3:b/old/` and `s3:b/x/y/`.
    pub fn add_places(&mut self, places: impl IntoIterator<Item = String>) {
        let all: BTreeSet<String> = places.into_iter().chain(std::mem::take(&mut self.other_places)).collect();
        let mut outermost: Vec<&str> = Vec::new();
        for place in &all {
            let mut known = self.location.as_deref().into_iter().chain(outermost.last().copied());
            if !known.any(|folder| place.starts_with(folder)) {
                outermost.push(place);
            }
        }
        self.other_places = widened(&outermost, "", MOST_PLACES).into_iter().map(str::to_owned).collect();
    }

    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        let are_nested = |one: &String, other: &String| one.starts_with(other) || other.starts_with(one);
        self.connection == other.connection && self.dataset == other.dataset
            || self.places().any(|own| other.places().any(|place| are_nested(own, place)))
    }
}

/// At most `most` folders around the sorted `places` in `folder`. Each subfolder gets an equal share. No folder is around two
/// buckets, so each of them keeps at least one.
fn widened<'a>(places: &[&'a str], folder: &'a str, most: usize) -> Vec<&'a str> {
    if places.len() <= most {
        return places.to_vec();
    }
    let subfolder = |place: &'a str| place[folder.len()..].find('/').map_or(place, |end| &place[..=folder.len() + end]);
    let groups: Vec<&[&str]> = places.chunk_by(|one, other| subfolder(one) == subfolder(other)).collect();
    if groups.len() > most && !folder.is_empty() {
        return vec![folder];
    }
    let share = (most / groups.len()).max(1);
    groups.into_iter().flat_map(|group| widened(group, subfolder(group[0]), share)).collect()
}
