//! The guard's rule on partition specs: a change takes both ends of a move, or neither.
//!
//! Suppose that an Iceberg source rewrites the file `a` of `dt=2` into the file `b` of `dt=2/region=eu`. A round that adds `b` and
//! keeps `a` doubles the rows, and one that drops `a` without adding `b` loses them. Each partition by itself looks right, so this
//! rule compares a changed partition with all others that can hold the same rows.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::plan::{Plan, PlanKind};
use skein_model::problem::Problem;
use skein_model::round::{FileGroup, FileId, GroupId, Partition, SourceListing};
use skein_model::source::SourceFiles;

use super::{FinishedChange, refuse_for};
use crate::index::{RoundRecord, TableIndex};

/// The partitions in which a difference between the table and a listing counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JudgedPartitions {
    /// For the snapshot that the round was planned on.
    All,
    /// For a later snapshot. The next round takes the changes of the other partitions.
    Held,
}

/// The source files of a table or a source, by partition.
#[derive(Debug, Default)]
struct Contents(BTreeMap<Partition, BTreeSet<FileId>>);

impl Contents {
    fn of<'a>(groups: impl IntoIterator<Item = &'a FileGroup>) -> Self {
        let mut contents = Self::default();
        for source in groups.into_iter().flat_map(|group| &group.sources) {
            contents.0.entry(source.partition.clone()).or_default().extend(&source.files);
        }
        contents
    }

    fn with(mut self, files: &SourceFiles) -> Self {
        for file in files {
            let id = file.id();
            self.0.entry(file.partition).or_default().insert(id);
        }
        self
    }

    /// The partitions in which it has a file that `other` lacks.
    fn beyond(&self, other: &Self) -> BTreeSet<Partition> {
        let nothing = BTreeSet::new();
        let larger =
            self.0.iter().filter(|(partition, files)| !files.is_subset(other.0.get(*partition).unwrap_or(&nothing)));
        larger.map(|(partition, _)| partition.clone()).collect()
    }

    fn differences(&self, other: &Self) -> BTreeSet<Partition> {
        &self.beyond(other) | &other.beyond(self)
    }
}

/// The partition specs of an Iceberg or Delta source.
struct Specs {
    /// Names with several meanings, whose values separate no rows.
    reused_fields: BTreeSet<String>,
}

impl Specs {
    fn of(plan: &Plan) -> Option<Self> {
        Some(Self { reused_fields: plan.reused_fields()? })
    }

    /// Whether these are two partitions that agree in all fields that they have in common.
    fn overlap(&self, one: &Partition, other: &Partition) -> bool {
        let mut fields = values(one).filter(|(field, _)| !self.reused_fields.contains(*field));
        one != other
            && fields.all(|(field, value)| values(other).all(|(name, theirs)| name != field || theirs == value))
    }
}

fn values(partition: &Partition) -> impl Iterator<Item = (&str, &str)> {
    partition.iter().flatten().filter_map(|label| label.split_once('='))
}

/// Compares the plan of a round with a listing of its source. `index` is the one that it was planned on.
///
/// # Errors
/// When the round may double rows, lose rows, or bring back rows that a rollback took out.
pub fn check_round(
    plan: &Plan,
    index: &TableIndex,
    listing: &SourceListing,
    judged: JudgedPartitions,
) -> Result<(), Problem> {
    refuse_for(renamed_hold(plan, index).or_else(|| split_move(plan, index, listing, judged)))
}

fn renamed_hold(plan: &Plan, index: &TableIndex) -> Option<String> {
    let held = plan.round()?.held.first()?;
    let [before, after] =
        [&index.rules.source, &plan.source].map(|source| source.partition_columns().map(|column| &column.name));
    (!before.eq(after) && !plan.source.files.is_empty())
        .then(|| format!("it could copy the held partition {} under other partition columns", index.name(held)))
}

fn split_move(plan: &Plan, index: &TableIndex, listing: &SourceListing, judged: JudgedPartitions) -> Option<String> {
    let round = plan.round()?;
    let mut specs = Specs::of(plan)?;
    specs.reused_fields.extend(listing.reused_fields.iter().cloned());
    let replaced: BTreeSet<&GroupId> = round.replaced.iter().collect();
    let before = Contents::of(index.groups.iter());
    let after =
        Contents::of(index.groups.iter().filter(|group| !replaced.contains(&group.id))).with(&plan.source.files);
    let gaining = after.beyond(&before);
    let losing = before.beyond(&after);

    // The source should have the table's files, and those that a rollback took out.
    let mut expected = after;
    let mut unrecorded: BTreeSet<Partition> = round.held.iter().cloned().collect();
    for (partition, files) in &index.held_files {
        if unrecorded.remove(partition) {
            expected.0.entry(partition.clone()).or_default().extend(files);
        }
    }
    let source = Contents::default().with(&listing.files);
    let missed_losses = &expected.beyond(&source) | &unrecorded;
    let missed_gains = source.beyond(&expected);

    // The message names the end that the index knows. No mask has been checked against the values of a new partition.
    let is_judged = |partition: &&Partition| judged == JudgedPartitions::All || round.held.contains(partition);
    let mut origins = missed_losses.iter().filter(is_judged);
    if let Some(from) = origins.find(|from| gaining.iter().any(|to| specs.overlap(from, to))) {
        return Some(format!(
            "it would add rows that may have moved out of {}, which it does not follow",
            index.name(from)
        ));
    }
    let mut destinations = missed_gains.iter().filter(is_judged);
    let from = destinations.find_map(|to| losing.iter().find(|from| specs.overlap(from, to)))?;
    Some(format!(
        "it would remove rows of {} that may have moved to a partition which it does not follow",
        index.name(from)
    ))
}

/// Whether a round touches a partition that can hold the rows of a held one.
#[must_use]
pub fn borders_on_held(change: FinishedChange<'_>) -> bool {
    let (PlanKind::Update(round), Some(specs)) = (change.plan.kind(), Specs::of(change.plan)) else { return false };
    let mut touched = change.removed.iter().chain(change.added).flat_map(|group| &group.sources);
    touched.any(|source| round.held.iter().any(|held| specs.overlap(held, &source.partition)))
}

/// Checks a rollback that restores partitions. Each of them, together with all that can hold its rows, must end in a state that
/// the table once had. `records` are the kept ones, the newest first, and `recorded` is the index after them.
///
/// # Errors
/// When it takes back only one end of a possible move.
pub fn check_restored(
    change: FinishedChange<'_>,
    mut recorded: TableIndex,
    records: &[RoundRecord],
) -> Result<(), Problem> {
    let Some(specs) = Specs::of(change.plan) else { return Ok(()) };
    let after = Contents::of(change.index.groups.iter());
    let mut later = Contents::of(recorded.groups.iter());
    let mut unexplained = after.differences(&later);
    let mut changed_by_rounds = BTreeSet::new();
    for record in records {
        let Some(undo) = &record.undo else { break };
        for step in undo {
            recorded.change(step);
        }
        let earlier = Contents::of(recorded.groups.iter());
        let differing = after.differences(&earlier);
        unexplained.retain(|one| differing.contains(one) || differing.iter().any(|other| specs.overlap(one, other)));
        if unexplained.is_empty() {
            break;
        }
        if record.staged.is_some() {
            changed_by_rounds.extend(earlier.differences(&later));
        }
        later = earlier;
    }
    // A partition of the first copy has no earlier state, and simply leaves.
    let split = unexplained.iter().find(|one| after.0.contains_key(*one) || changed_by_rounds.contains(*one));
    refuse_for(split.map(|partition| {
        format!(
            "it would roll back {} without a partition of another spec that can hold its rows",
            recorded.name(partition)
        )
    }))
}
