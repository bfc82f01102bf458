//! Judges what the revert of a table would give up. The dry run, the request and the table's job all ask here.
//!
//! Suppose that snapshot 1 was proved, the owners compacted it into snapshot 2, and a job added 7 rows as snapshot 3. The
//! compaction changed no row, so only the 7 rows are a loss. Once a person has given up snapshot 3, one commit tags it and makes
//! snapshot 1 current again. If the job adds snapshot 4 before that commit, the consent no longer fits, and the table stays.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::Migration;
use skein_ledger::tasks::GivenUp;
use skein_model::data_plane::Survey;
use skein_model::ids::TableUuid;
use skein_model::problem::{Code, Problem};
use skein_model::round::{HANDOVER_TAG, Output, TargetHead, TargetVersion};
use skein_model::shown;

use crate::index::TableIndex;
use crate::ownership::others::Accepted;
use crate::verify::target_name;

/// The partitions that a loss names. Its totals count all of them.
const NAMED_PARTITIONS: usize = 100;

/// The facts about a table at the moment of its revert.
#[derive(Debug, Clone, Copy)]
pub struct RevertFacts<'a> {
    /// The new table, under whichever name it has.
    pub head: Option<&'a TargetHead>,
    /// The uuid that it must have.
    pub uuid: TableUuid,
    /// The version of the final proof. `None` if the hand-over never finished, so that no writer was started.
    pub proved: Option<TargetVersion>,
    /// Whether the old table was renamed aside, and has been dropped since.
    pub is_source_gone: bool,
    /// Whether the catalog says that it has no tags. It is asked only about a table that was proved without a snapshot.
    pub lacks_tags: bool,
    /// Its index.
    pub index: &'a TableIndex,
    /// How it differs from the index.
    pub survey: &'a Survey,
    /// The verdict on that difference.
    pub accepted: &'a Accepted,
}

/// The writes that only the new table has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RevertLoss {
    /// The rows of the data files that were written since the cut-over.
    pub rows: u64,
    /// How many partitions were changed.
    pub partitions: u64,
    /// A line for each of the first hundred, and for changes of the columns or by delete files.
    pub changes: Vec<String>,
    /// The tag that will keep the table as it is now.
    pub tag: Option<String>,
    /// The table's version now.
    #[serde(skip)]
    pub version: TargetVersion,
}

impl RevertLoss {
    /// The consent that gives it up.
    #[must_use]
    pub fn consent(&self) -> GivenUp {
        GivenUp { version: self.version, rows: self.rows }
    }
}

/// The version of the table's final proof, once it is handed over.
#[must_use]
pub fn proved_version(table: &Migration) -> Option<TargetVersion> {
    table.handover().and(table.verified()).map(|proof| proof.version)
}

/// The writes that a revert would give up, if there are any.
///
/// # Errors
/// When the table cannot be reverted, even with a consent.
pub fn loss(facts: RevertFacts<'_>) -> Result<Option<RevertLoss>, Problem> {
    // A failed hand-over needs a way out. Its table keeps any commits of others, and the next round judges them.
    let Some(proved) = facts.proved else { return Ok(None) };
    let leave_out = "restore it, or revert the other tables with --split";
    let head = match facts.head {
        _ if facts.is_source_gone => return Err(refusal("the old table was dropped", leave_out)),
        None => return Err(refusal("the new table was dropped", leave_out)),
        Some(head) if head.uuid != facts.uuid => {
            return Err(refusal(
                format!("another table has its name, with metadata {}", head.metadata_location),
                leave_out,
            ));
        }
        Some(head) => head,
    };
    // Compactions are accepted, and so are further rows in a table that others share. Both stay as they are.
    let Some(why) = facts.accepted.refusal.as_ref().filter(|_| head.version != proved) else { return Ok(None) };
    let by_hand =
        "save its new rows elsewhere and undo those commits yourself, or revert the other tables with --split";
    if facts.accepted.is_open {
        let why = format!("{why}. Others write the table too, and its proved snapshot may lack their rows");
        return Err(refusal(why, by_hand));
    }
    let missing_tag = match proved.snapshot {
        // This tag keeps the proved snapshot, and shows that the catalog accepts tags.
        Some(snapshot) if head.ownership.refs.get(HANDOVER_TAG) != Some(&snapshot) => {
            Some(format!("its proved snapshot lacks {HANDOVER_TAG}"))
        }
        None if facts.lacks_tags && head.version.snapshot.is_some() => Some("its catalog has none".to_owned()),
        _ => None,
    };
    if let Some(missing) = missing_tag {
        return Err(refusal(format!("{why}. Its writes cannot be given up without tags, and {missing}"), by_hand));
    }
    let changed = changed_partitions(facts);
    let line = |(partition, change): (&String, &PartitionChange)| {
        let name = target_name(facts.index, partition);
        let [written, removed] = [change.written, change.removed].map(|rows| shown::counted(rows, "row"));
        match (change.written, change.removed) {
            (_, 0) => format!("{name}: {written} added"),
            (0, _) => format!("{name}: {removed} deleted"),
            _ => format!("{name}: {written} in place of {removed}"),
        }
    };
    let mut changes = Vec::from_iter(facts.survey.objection.clone());
    changes.extend(changed.iter().take(NAMED_PARTITIONS).map(line));
    if changed.len() > NAMED_PARTITIONS {
        changes.push(format!("and {} more", changed.len() - NAMED_PARTITIONS));
    }
    let consent = GivenUp { version: head.version, rows: changed.values().map(|change| change.written).sum() };
    let tag = consent.tag().map(|(name, _)| name);
    Ok(Some(RevertLoss { rows: consent.rows, partitions: changed.len() as u64, changes, tag, version: head.version }))
}

/// The consent under which a table's job gives up `loss`; `None` if there is nothing to give up.
///
/// # Errors
/// When nobody has given up exactly this version.
pub fn consent(table: &Migration, loss: Option<&RevertLoss>) -> Result<Option<GivenUp>, Problem> {
    let again = "stop its writers, and repeat `skein cutover --revert`, which shows the new rows";
    // A revert that was requested before format 11 has no order, and gives up nothing.
    let given_up = table.revert_order().and_then(|order| order.given_up);
    match loss {
        None => Ok(None),
        Some(loss) if given_up.is_some_and(|given| given.version == loss.version) => Ok(given_up),
        Some(loss) => {
            let changes = shown::shortened(&loss.changes.join("; "), 2_000);
            Err(refusal(format!("the new table was written after the request: {changes}"), again))
        }
    }
}

fn refusal(why: impl Into<String>, next: &str) -> Problem {
    Problem::new(Code::TargetModified, "the revert", why.into(), next)
}

/// Rows in the files that a partition has gained and lost.
#[derive(Default)]
struct PartitionChange {
    written: u64,
    removed: u64,
}

fn changed_partitions(facts: RevertFacts<'_>) -> BTreeMap<String, PartitionChange> {
    let mut compacted = facts.index.clone();
    compacted.change(&facts.accepted.change);
    let mut survey = facts.survey.clone();
    compacted.strike_known(Output::Target, &mut survey);
    let missing = BTreeSet::from_iter(&survey.missing);
    let mut changed: BTreeMap<String, PartitionChange> = BTreeMap::new();
    for file in compacted.files(Output::Target).filter(|file| missing.contains(&file.location)) {
        changed.entry(file.partition.clone()).or_default().removed += file.rows;
    }
    for file in survey.unknown {
        changed.entry(file.partition).or_default().written += file.rows;
    }
    changed
}

#[cfg(test)]
mod tests;
