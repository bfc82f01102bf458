//! The files that the old table received after the cut-over, and whose rows the new table therefore lacks.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::problem::{Code, Problem};

use super::Migration;

/// The most names in each list. Further partitions and files are only counted, so that the ledger stays small.
const NAMES_KEPT: usize = 100;

/// The files of a source that were written after its cut-over and have not been copied.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LateFiles {
    /// When Skein first found such a file, in milliseconds since 1970.
    pub since: u64,
    /// The number of source partitions that have such files.
    pub partition_count: u64,
    /// The names of the first 100 of those partitions.
    pub partitions: Vec<String>,
    /// The number of files in the source's folders that belong to none of its partitions.
    pub stray_count: u64,
    /// The paths of the first 100 of those files.
    pub strays: Vec<String>,
}

impl LateFiles {
    /// The record of these partitions and stray files. All empty records are equal.
    #[must_use]
    pub fn new(since: u64, partitions: BTreeSet<String>, strays: BTreeSet<String>) -> Self {
        if partitions.is_empty() && strays.is_empty() {
            return Self::default();
        }
        Self {
            since,
            partition_count: partitions.len() as u64,
            partitions: partitions.into_iter().take(NAMES_KEPT).collect(),
            stray_count: strays.len() as u64,
            strays: strays.into_iter().take(NAMES_KEPT).collect(),
        }
    }

    /// Whether there is no late file.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.partition_count == 0 && self.stray_count == 0
    }

    /// Removes the partitions that a round has copied. Without names, the round copied all partitions.
    pub(crate) fn remove_copied(&mut self, names: &[String]) {
        let listed = self.partitions.len();
        self.partitions.retain(|partition| !names.is_empty() && !names.contains(partition));
        let copied = if names.is_empty() { self.partition_count } else { (listed - self.partitions.len()) as u64 };
        self.partition_count = self.partition_count.saturating_sub(copied);
        if self.is_empty() {
            *self = Self::default();
        }
    }
}

impl Migration {
    /// The late files that are recorded as not copied, if there are any.
    #[must_use]
    pub fn late_files(&self) -> Option<&LateFiles> {
        self.handover()?.late_files.as_deref().filter(|files| !files.is_empty())
    }

    /// Whether the new table lacks rows that were written to the old table after the cut-over.
    ///
    /// Before format 9, the ledger kept only the fingerprint of the last alert. Such an alert counts until a node has listed the
    /// source again, unless the table is still paused for another cause.
    #[must_use]
    pub fn lacks_rows(&self) -> bool {
        let Some(handover) = self.handover() else { return false };
        match &handover.late_files {
            Some(files) => !files.is_empty(),
            None => handover.late != 0 && self.problem.as_ref().is_none_or(|one| one.code != Code::TargetModified),
        }
    }

    /// The warning that the new table has lost whole partitions since its cut-over. Their rows are still in the source, so it
    /// stands until they are restored or a person retires the source.
    #[must_use]
    pub fn lost_partitions(&self) -> Option<&Problem> {
        let warning = self.following.as_ref()?.lag.problem.as_deref()?;
        (self.awaits_retirement() && warning.code == Code::TargetModified).then_some(warning)
    }

    /// The code under which lists show the migration. Missing rows keep their code after a `resume`.
    #[must_use]
    pub fn problem_code(&self) -> Option<Code> {
        let own = self.problem.as_ref().map(|problem| problem.code);
        own.or_else(|| self.lacks_rows().then_some(Code::LateWrite)).or_else(|| Some(self.lost_partitions()?.code))
    }
}

#[cfg(test)]
mod tests {
    use skein_model::hash::Hash256;

    use super::*;
    use crate::scenario::Scenario;
    use crate::tasks::{Handover, Task};

    fn names(count: u32) -> BTreeSet<String> {
        (0..count).map(|number| format!("dt={number:03}")).collect()
    }

    #[test]
    fn the_refusal_of_a_copy_after_the_retirement_says_how_to_move_the_rows() {
        let mut scenario = Scenario::default();
        let id = scenario.policy("p", &["t"], |_| ())[0];
        scenario.commit(id);
        let table = scenario.state.migrations.get_mut(&id).expect("it exists");
        table.following.get_or_insert_default().handover = Some(Handover {
            at_millis: 1,
            snapshot: None,
            is_renamed: false,
            probation_until: 2,
            late: 0,
            retired: Some((3, Hash256::default())),
            is_dropped: false,
            late_files: None,
        });
        let answer = scenario.state.allows_task(scenario.migration(id), &Task::CopyLate(Vec::new()), 4);
        let problem = answer.expect_err("the source is retired");
        assert!(problem.next.contains("write them to the new table yourself"), "{problem:?}");
    }

    #[test]
    fn a_copy_removes_only_the_partitions_that_it_names() {
        let mut files = LateFiles::new(7, names(2), BTreeSet::new());
        files.remove_copied(&["dt=000".to_owned(), "dt=999".to_owned()]);
        assert_eq!((files.since, files.partition_count, &files.partitions), (7, 1, &vec!["dt=001".to_owned()]));
        files.remove_copied(&["dt=001".to_owned()]);
        assert_eq!(files, LateFiles::default());
    }

    #[test]
    fn partitions_without_a_stored_name_and_stray_files_stay_missing() {
        let mut files = LateFiles::new(7, names(150), ["x/part-0".to_owned()].into());
        files.remove_copied(&Vec::from_iter(names(100)));
        assert_eq!((files.partition_count, files.partitions.len()), (50, 0));
        files.remove_copied(&[]);
        assert_eq!((files.partition_count, files.stray_count, files.is_empty()), (0, 1, false));
    }
}
