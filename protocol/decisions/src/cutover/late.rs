//! Decides which late writes a round may copy into a table that is handed over.
//!
//! The table belongs to its writers. So the round changes no partition that they have changed, and never follows a removal:
//! people delete old files when they believe that the migration is over.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::entry::RulesApproval;
use skein_model::data_plane::{FileDelta, Survey};
use skein_model::defects::{self, Defect};
use skein_model::plan::change::ChangeMode;
use skein_model::plan::{Plan, Rule};
use skein_model::problem::{Code, Problem};
use skein_model::round::{Fingerprint, Output, Partition, SourceListing, TargetFile};
use skein_model::shown;
use skein_model::source::with_window;

use crate::index::TableIndex;
use crate::index::sources::can_share_rows;
use crate::verify::target_name;

const BY_HAND: &str = "the table stays as it is. Write the missing rows to it yourself, and resume it if it is paused";

/// How a partition of the old table may have lost rows that were copied.
#[derive(Debug, Clone, Copy)]
enum Loss {
    /// A file is gone, or has other deletes than it had.
    Files,
    /// Its files are read in another way, as after a `DELETE` or `UPDATE` in a transactional Hive table.
    Rows,
}

/// Whether a known-bad variant plans removals, for the guard to stop.
fn copies_removals() -> bool {
    defects::is(Defect::LateRemovalPlanned) || defects::is(Defect::GuardSkipped)
}

/// The refusal of a copy of late writes.
#[must_use]
pub fn refusal(why: impl Into<String>) -> Problem {
    Problem::new(Code::LateWrite, "the copy of late writes", why.into(), BY_HAND)
}

/// The changed partitions that have a file which was never copied. With `names`, only those.
///
/// # Errors
/// When there is none, a name is not exactly one of them, or the copy could lose or double rows.
pub fn partitions(
    index: &TableIndex,
    listing: &SourceListing,
    names: &[String],
) -> Result<BTreeMap<Partition, Fingerprint>, Problem> {
    if copies_removals() {
        return Ok(index.changed(listing));
    }
    let copied = index.source_files();
    let written: BTreeSet<&Partition> = listing.files.partitions_with(|file| !copied.contains(&file.id()));
    let listed = listing.partitions();
    let mut shrunk: BTreeMap<String, Loss> = BTreeMap::new();
    for source in index.sources() {
        let now = listed.get(&source.partition);
        if now.is_none_or(|now| source.files.iter().any(|file| !now.files.contains(file))) {
            shrunk.insert(index.name(&source.partition), Loss::Files);
        } else if now.is_some_and(|now| now.context != source.context) {
            shrunk.entry(index.name(&source.partition)).or_insert(Loss::Rows);
        }
    }
    let mut late = index.changed(listing);
    late.retain(|partition, _| {
        written.contains(partition) && (names.is_empty() || names.contains(&index.name(partition)))
    });
    if let Some(why) = index.ambiguity(names, late.keys()).or_else(|| index.ambiguity_in_source(names, listing)) {
        let next = "leave out `--partition` to copy all late partitions, or write the missing rows yourself".to_owned();
        return Err(Problem { next, ..refusal(why) });
    }
    let found: BTreeSet<String> = late.keys().map(|partition| index.name(partition)).collect();
    let why = match names.iter().find(|name| !found.contains(*name)) {
        Some(name) => format!("the old table has no partition {name} with a new file"),
        None if late.is_empty() => {
            with_window("no partition of the old table has a new file", index.rules.source.reading.window.as_deref())
        }
        None => {
            let problem = removal(index, &found, &shrunk, names).or_else(|| moved_rows(index, listing, &late));
            return problem.map_or(Ok(late), Err);
        }
    };
    let mut next =
        "removals are never copied. If a job wrote by path, add its partitions to the old table first".to_owned();
    if index.rules.source.reading.window.is_some() {
        next.insert_str(0, "write rows outside the window to the new table yourself. Inside it, ");
    }
    Err(Problem { next, ..refusal(why) })
}

/// An overwrite looks like a clean-up and a late file, and a renamed partition like a removed and a late one.
fn removal(
    index: &TableIndex,
    late: &BTreeSet<String>,
    shrunk: &BTreeMap<String, Loss>,
    names: &[String],
) -> Option<Problem> {
    if let Some((name, loss)) = shrunk.iter().find(|(name, _)| late.contains(*name)) {
        let is_opaque = index.rules.sources().iter().any(|table| table.format.is_opaque());
        return Some(partial_refusal(match loss {
            _ if is_opaque => {
                format!("{name} has changed, and Spark reads it only as a whole, so a copy could remove rows")
            }
            Loss::Files => format!("files of {name} were replaced or removed, so a copy would remove their rows"),
            Loss::Rows => {
                format!("rows of {name} were deleted or updated, or its format changed, so a copy could remove rows")
            }
        }));
    }
    if !names.is_empty() {
        return None;
    }
    let why = match shrunk.first_key_value()? {
        (name, Loss::Files) => format!("files of {name} are gone, and late files may have the same rows"),
        (name, Loss::Rows) => format!("rows of {name} may have been deleted, and late files may have the same rows"),
    };
    Some(Problem { next: "name the partitions whose rows are new with `--partition`".to_owned(), ..refusal(why) })
}

/// A rewrite of an old file under a newer partition spec looks like a late partition.
fn moved_rows(index: &TableIndex, listing: &SourceListing, late: &BTreeMap<Partition, Fingerprint>) -> Option<Problem> {
    let source = index.source_as_listed(listing);
    index.shrunk_labels(listing, |_| true).into_iter().find_map(|from| {
        let to = late.keys().find(|to| can_share_rows(&source, from, to))?;
        let (from, to) = (index.name(from), index.shown_name(to));
        Some(partial_refusal(format!(
            "files of {from} are gone, and {to} may have their rows under another partition spec"
        )))
    })
}

fn partial_refusal(why: String) -> Problem {
    Problem { next: format!("{BY_HAND}. `--partition` copies other late partitions alone"), ..refusal(why) }
}

/// Why a planned round would do more than copy late rows by the rules of the hand-over.
#[must_use]
pub fn beyond_late_rows(plan: &Plan, approval: &RulesApproval) -> Option<Problem> {
    let round = plan.round()?;
    if let Some(change) = &approval.question {
        Some(refusal(change))
    } else if approval.are_new || round.changes_schema {
        Some(refusal("the policy's rules or the source's columns have changed since the hand-over"))
    } else {
        round.partitions.dropped.first().map(|name| refusal(format!("it would also remove {name}")))
    }
}

/// Why the commit of `delta` would meet what the writers have done. `survey` compares the table with `index`, before the round.
#[must_use]
pub fn conflict(index: &TableIndex, survey: &Survey, delta: &FileDelta) -> Option<Problem> {
    if let Some(why) = &survey.objection {
        return Some(refusal(why));
    }
    let keeps_one = index.rules.rules.iter().any(|planned| matches!(planned.rule, Rule::KeepOne { .. }));
    if (keeps_one || index.rules.write_mode() == ChangeMode::Upsert) && !survey.is_as_known() {
        return Some(refusal("the table has been written since, and late rows could have the keys of newer ones"));
    }
    let missing: BTreeSet<&String> = survey.missing.iter().collect();
    let removed = index.files(Output::Target).filter(|file| missing.contains(&file.location));
    let theirs: BTreeSet<&String> = removed.chain(&survey.unknown).map(|file| &file.partition).collect();
    let added = delta.added.iter().map(|file| TargetFile::of(file).partition);
    let ours: BTreeSet<String> = added.chain(delta.removed.iter().map(|file| file.partition.clone())).collect();
    let both: Vec<String> = ours.iter().filter(|one| theirs.contains(one)).map(|one| target_name(index, one)).collect();
    if both.is_empty() {
        return None;
    }
    let why = format!("the new table's writers have changed {} too", shown::shortened(&both.join(", "), 1_000));
    Some(partial_refusal(why))
}
