//! Keeps the rollback of an upsert from leaving a key twice.
//!
//! Suppose that the table had key 1 in file A, and the upsert displaced A. Another job then appends key 1 in file B. A rollback
//! returns A. B either stays, or returns too if a later round has displaced it. So files that were never in the table together
//! must be compared by their keys.

use std::collections::BTreeSet;

use skein_model::ids::{BatchId, BatchNo, StageNo};
use skein_model::plan::change::PlannedChange;
use skein_model::plan::{BatchInput, Plan};
use skein_model::round::{LocationKey, TargetFile};
use skein_model::shown;

/// The data files of a table after a rollback.
#[derive(Debug, Default)]
pub struct FilesAfterRollback {
    /// The files that the rollback brings back.
    pub returning: Vec<TargetFile>,
    /// The files of other writers that stay.
    pub staying: Vec<TargetFile>,
    /// The files that the table had in the state to which it returns.
    pub earlier: BTreeSet<LocationKey>,
}

/// Two sets of files that must have no key in common.
#[derive(Debug, PartialEq, Eq)]
pub struct KeyComparison {
    /// The set with fewer rows, because its keys are held in memory.
    pub smaller: Vec<TargetFile>,
    /// The other set.
    pub larger: Vec<TargetFile>,
}

impl FilesAfterRollback {
    /// The comparisons that the rollback must pass. There are none if no other writer has added a file.
    #[must_use]
    pub fn comparisons(&self) -> Vec<KeyComparison> {
        let is_earlier = |file: &TargetFile| self.earlier.contains(&file.key());
        let (earlier, later): (Vec<_>, Vec<_>) = self.returning.iter().cloned().partition(is_earlier);
        let mut sets = vec![earlier, self.staying.iter().filter(|file| !is_earlier(file)).cloned().collect()];
        sets.extend(later.into_iter().map(|file| vec![file]));
        let rows = |files: &[TargetFile]| files.iter().map(|file| file.rows).sum::<u64>();
        sets.retain(|files| rows(files) > 0);

        // Any two sets differ in a bit of their numbers, so one comparison for each bit covers all pairs.
        let mut comparisons = Vec::new();
        let mut bit = 1;
        while bit < sets.len() {
            let mut sides = [Vec::new(), Vec::new()];
            for (number, files) in sets.iter().enumerate() {
                sides[usize::from(number & bit != 0)].extend_from_slice(files);
            }
            sides.sort_by_key(|files| rows(files));
            let [smaller, larger] = sides;
            comparisons.push(KeyComparison { smaller, larger });
            bit *= 2;
        }
        comparisons
    }
}

/// An upsert whose source is the target's own files in `change`. `rules` is a plan without source files.
#[must_use]
pub fn upsert_of_files(rules: &Plan, change: PlannedChange) -> Option<Plan> {
    let inputs = (0..).take(change.files.len()).map(|file| BatchInput { file, row_groups: None }).collect();
    let mut plan = Plan { change: Some(Box::new(change)), ..rules.clone() };
    plan.strategy.spark = None;
    plan.of_target(BatchId { stage: StageNo(0), batch: BatchNo(0) }, inputs, |_| true)
}

/// Why a rollback is refused after a comparison has matched so many rows. `None` stands for one that could not be made.
#[must_use]
pub fn objection(matched: Option<u64>) -> Option<String> {
    match matched {
        Some(0) => None,
        Some(rows) => Some(format!(
            "it would leave a key twice: other writers have written keys that it brings back, in at least {}",
            shown::counted(rows, "row")
        )),
        None => Some(
            "it may leave a key twice: other writers have added rows since, and their keys cannot be compared, because \
             snapshots have expired or the keys do not fit into node.batchMemory"
                .to_owned(),
        ),
    }
}
