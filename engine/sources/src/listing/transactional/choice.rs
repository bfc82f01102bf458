//! Chooses the folders of one partition so that each committed write is read exactly once.
//!
//! A compaction leaves the folders that it has merged until Hive's cleaner comes, so the same row may lie in several.

use std::cmp::Reverse;

use skein_model::transactional::{AcidState, Folder, FolderKind};

/// The folders that hold a partition's rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Choice<'a> {
    /// The newest base. Without one, the files from before the table was transactional count.
    pub(super) base: Option<&'a Folder>,
    /// Deltas and delete deltas after it.
    pub(super) deltas: Vec<&'a Folder>,
    /// Folders that are left out because their writes are not committed.
    pub(super) uncommitted: Vec<&'a Folder>,
}

/// Why a partition's rows cannot be told.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Uncertain {
    /// What a compaction has replaced may be gone, and its result cannot be used.
    #[error("{0} was compacted from writes that the metastore does not list as ended, and there is no earlier base")]
    BaseTooNew(String),
    /// Reading both would show rows twice, and reading one might lose some.
    #[error("{0} and {1} have writes in common, and neither replaces the other")]
    Overlap(String, String),
}

/// Chooses among the `folders` of one partition.
///
/// # Errors
/// When no choice has each committed write exactly once.
pub(super) fn choose<'a>(folders: &'a [Folder], state: &AcidState) -> Result<Choice<'a>, Uncertain> {
    let (committed, uncommitted): (Vec<_>, Vec<_>) = folders.iter().partition(|folder| is_committed(folder, state));
    let (bases, mut candidates): (Vec<_>, Vec<_>) =
        committed.into_iter().partition(|folder| folder.kind == FolderKind::Base);
    let base = bases.into_iter().max_by_key(|base| (*base.writes.end(), base.transaction));
    let too_new = uncommitted.iter().find(|folder| {
        folder.kind == FolderKind::Base && folder.compacted && state.transactions.has(folder.transaction)
    });
    if let (None, Some(too_new)) = (base, too_new) {
        return Err(Uncertain::BaseTooNew(too_new.name.clone()));
    }
    // A compaction's folder comes before those that it replaces: it is wider, or has no statement.
    candidates.sort_by_key(|delta| (*delta.writes.start(), Reverse(*delta.writes.end()), delta.statement, delta.kind));
    let mut deltas = Vec::new();
    for delta in candidates {
        if deltas.last().copied().or(base).map_or(Ok(true), |last| adds_to(last, delta))? {
            deltas.push(delta);
        }
    }
    Ok(Choice { base, deltas, uncommitted })
}

fn is_committed(folder: &Folder, state: &AcidState) -> bool {
    let (ids, last) = (&state.write_ids, *folder.writes.end());
    state.transactions.has(folder.transaction)
        && match folder.kind {
            // A compaction drops aborted rows, so the last write of its base may be an aborted one.
            FolderKind::Base if folder.compacted => {
                last <= ids.high_water_mark && ids.open.first().is_none_or(|open| *open > last)
            }
            FolderKind::Base => ids.has(last),
            FolderKind::Delta | FolderKind::DeleteDelta => ids.first_of(&folder.writes).is_some(),
        }
}

/// Whether `delta` has events that the chosen folders, of which `last` is the last, lack.
fn adds_to(last: &Folder, delta: &Folder) -> Result<bool, Uncertain> {
    if delta.writes.start() > last.writes.end() {
        return Ok(true);
    }
    let is_sibling = last.kind != FolderKind::Base
        && delta.writes == last.writes
        && delta.statement.is_some() == last.statement.is_some();
    if is_sibling && (delta.statement, delta.kind) != (last.statement, last.kind) {
        return Ok(true);
    }
    if !is_sibling && last.statement.is_none() && delta.writes.end() <= last.writes.end() {
        return Ok(false);
    }
    Err(Uncertain::Overlap(last.name.clone(), delta.name.clone()))
}

#[cfg(test)]
mod tests {
    use skein_model::transactional::ValidIds;

    use super::*;

    fn ids(high_water_mark: u64, open: &[u64], aborted: &[u64]) -> ValidIds {
        ValidIds { high_water_mark, open: open.iter().copied().collect(), aborted: aborted.iter().copied().collect() }
    }

    /// Of transactions up to 50, 41 is open and 42 aborted.
    fn chosen(names: &str, write_ids: ValidIds) -> Result<String, Uncertain> {
        let folders: Vec<Folder> = names.split(' ').map(|name| Folder::named(name).unwrap()).collect();
        let choice =
            choose(&folders, &AcidState { insert_only: false, write_ids, transactions: ids(50, &[41], &[42]) })?;
        Ok(choice.base.iter().chain(&choice.deltas).map(|folder| folder.name.as_str()).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn what_a_committed_compaction_has_replaced_is_left_out() {
        for (names, expected) in [
            ("delta_1_1_0 base_1 base_2 delete_delta_2_2_0 delta_3_3_0", "base_2 delta_3_3_0"),
            ("delta_1_1_0 delete_delta_2_2_0 delete_delta_1_2 delta_1_2", "delta_1_2 delete_delta_1_2"),
            ("delta_1_1_0 delta_1_1_1 delta_1_1_v9", "delta_1_1_v9"),
            ("delta_1_1_1 delete_delta_1_1_1 delta_1_1_0", "delta_1_1_0 delta_1_1_1 delete_delta_1_1_1"),
            ("base_-9223372036854775808 delta_1_1_0", "base_-9223372036854775808 delta_1_1_0"),
            ("base_-9223372036854775808 base_1", "base_1"),
            ("base_2_v9 base_2", "base_2_v9"),
            ("delta_1_1_0 base_1_v41 base_1_v42 delta_1_2_v51", "delta_1_1_0"),
        ] {
            assert_eq!(chosen(names, ids(9, &[], &[])).unwrap(), expected);
        }
    }

    #[test]
    fn open_aborted_and_later_writes_are_left_out() {
        for (names, expected) in [
            ("delta_1_1_0 delta_2_2_0 delete_delta_3_3_0 delta_4_4_0 delta_5_5_0", "delta_1_1_0 delta_4_4_0"),
            ("delta_1_1_0 base_2 base_3 base_5", "delta_1_1_0"),
            ("delta_1_1_0 base_2_v9", "base_2_v9"),
            ("delta_1_1_0 base_4", "base_4"),
            ("delta_2_3 delta_4_18446744073709551615", "delta_4_18446744073709551615"),
        ] {
            assert_eq!(chosen(names, ids(4, &[3], &[2])).unwrap(), expected);
        }
    }

    #[test]
    fn folders_that_cannot_give_each_write_once_are_refused() {
        for names in ["base_2 delta_1_3", "delta_1_2 delta_2_3", "delta_1_2_v8 delta_1_2_v9", "delta_1_2_0 delta_2_2_0"]
        {
            assert!(matches!(chosen(names, ids(9, &[], &[])), Err(Uncertain::Overlap(..))), "{names}");
        }
        for write_ids in [ids(3, &[], &[]), ids(9, &[2], &[])] {
            assert!(matches!(chosen("delta_1_1_0 base_4_v9", write_ids), Err(Uncertain::BaseTooNew(_))));
        }
    }
}
