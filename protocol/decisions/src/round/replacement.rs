//! Finds the published groups that a round replaces.
//!
//! A group is replaced as a whole, and the round reads its source files again. So a group that must go takes others with it: those
//! with rows of the same source file, which would be doubled, and those of the same [class](Coupling::class), whose rows a rule
//! compares with each other.
//!
//! Take a table with these groups, whose source file `a` has been rewritten:
//!
//! | group | source files | result |
//! |---|---|---|
//! | 1 | `dt=1/a`, the first half of `dt=2/b` | replaced, because `a` has changed |
//! | 2 | the second half of `dt=2/b` | replaced, because the round reads all of `b` for group 1 |
//! | 3 | `dt=2/c` | stays, unless a rule removes duplicates: they may be in both `b` and `c` |
//! | 4 | `dt=3/d`, where a job is writing | stays, because its partition is blocked |
//!
//! If the source has also gained a column that `d` has values of, group 4 is outdated. It is then left to a later round.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::inspection::Inspection;
use skein_model::round::{FileGroup, FileId, GroupId, GroupKind, GroupSource, Partition, PartitionFiles};
use skein_model::source::{SourceFile, SourceFiles};
use skein_planner::coupling::Coupling;

use super::RoundPlanner;
use super::choice::Choice;
use super::rules_change::{NewColumn, Outdated, RulesChange};
use crate::index::groups;

/// The groups whose rows must be copied again.
#[derive(Debug)]
pub(super) struct Replacement {
    /// Those that this round replaces.
    pub(super) replaced: BTreeSet<GroupId>,
    /// Those that new rules have made wrong, but whose partitions are blocked. A later round replaces them.
    pub(super) outdated: BTreeSet<GroupId>,
}

impl RoundPlanner {
    /// Decides on each group of the source's rows. `listed` are the source's partitions as they are now.
    pub(super) fn replacement(
        &self,
        choice: &Choice,
        listed: &BTreeMap<Partition, PartitionFiles>,
        change: &RulesChange,
        inspection: Option<&Inspection>,
    ) -> Replacement {
        let unaffected_files = match (&change.outdated, inspection) {
            (Outdated::FilesWith(columns), Some(inspection)) => files_without(inspection, columns),
            _ => BTreeSet::new(),
        };
        let originals = inspection.map(|inspection| self.possible_originals(inspection, change)).unwrap_or_default();
        let mut stale = Vec::new();
        let mut current = Vec::new();
        let mut outdated = BTreeSet::new();
        for group in self.index.groups.loaded().iter().filter(|group| group.kind.is_of_source()) {
            let is_outdated = is_outdated(group, change, &unaffected_files);
            let is_blocked = group.sources.iter().any(|source| choice.blocked.contains(&source.partition));
            let mut ready = group.sources.iter().filter(|source| choice.ready.contains_key(&source.partition));
            let is_changed = ready.any(|source| has_changed(source, listed));
            let is_compared = !group.is_mixed() && group.source_files().any(|file| originals.contains(file));
            if is_blocked {
                if is_outdated {
                    outdated.insert(group.id);
                }
            } else if is_outdated || is_changed || is_compared || self.broken.contains(&group.id) {
                stale.push(group);
            } else {
                current.push(group);
            }
        }

        // A new file makes no group stale, but it may have duplicates of the published rows of its class.
        let mut reread = Reread::new(self.coupling());
        for partition in choice.ready.keys() {
            reread.add_class(partition);
        }
        Replacement { replaced: reread.spread(stale, current), outdated }
    }

    /// The groups with rows of these partitions, and all that would be replaced with them.
    pub(super) fn groups_tied_to(&self, partitions: &BTreeSet<Partition>) -> BTreeSet<GroupId> {
        let of_source = self.index.groups.loaded().iter().filter(|group| group.kind.is_of_source());
        let (within, others) =
            of_source.partition(|group| group.sources.iter().any(|source| partitions.contains(&source.partition)));
        Reread::new(self.coupling()).spread(within, others)
    }

    /// The published files of which a new file may be a copy, because it has their size, and which lack a digest for today's columns.
    /// Reading them again gives them one, so that the commit can [compare](crate::ownership::loads::check_repeats) their rows.
    fn possible_originals(&self, inspection: &Inspection, change: &RulesChange) -> BTreeSet<FileId> {
        let rules = &self.index.rules;
        let mode = rules.change_mode().or(self.policy.spec.target.change_mode());
        if self.is_late || !rules.checks.batch_checksum || !rules.compares_files(mode) {
            return BTreeSet::new();
        }
        let keeps_columns =
            change.outdated == Outdated::Nothing && inspection.columns.len() == rules.source.columns.len();
        let columns = keeps_columns.then(|| groups::columns_tag(rules));
        let mut published = BTreeSet::new();
        let mut with_digest = BTreeSet::new();
        for source in self.index.groups.loaded().iter().flat_map(|group| &group.sources) {
            published.extend(source.files.iter().copied());
            let current = source.digests.iter().filter(|digest| Some(digest.columns) == columns);
            with_digest.extend(current.map(|digest| digest.file));
        }
        let (old, new): (Vec<_>, Vec<_>) = inspection.files.iter().partition(|file| published.contains(&file.id()));
        let sizes: BTreeSet<_> = new.iter().map(|file| (&file.partition, file.bytes)).collect();
        let originals = old.iter().filter(|file| sizes.contains(&(&file.partition, file.bytes)));
        originals.map(SourceFile::id).filter(|file| !with_digest.contains(file)).collect()
    }

    /// A listed file whose rows would leave the table with a replaced group, although the plan does not read it.
    pub(super) fn forgotten_file(
        &self,
        replaced: &BTreeSet<GroupId>,
        listed: &SourceFiles,
        planned: &SourceFiles,
    ) -> Option<SourceFile> {
        let groups = self.index.groups.loaded().iter().filter(|group| replaced.contains(&group.id));
        let mut leaving: BTreeSet<FileId> = groups.flat_map(FileGroup::source_files).copied().collect();
        for file in planned {
            leaving.remove(&file.id());
        }
        listed.iter().find(|file| leaving.contains(&file.id()))
    }
}

/// The part of the source that a round reads again.
struct Reread {
    /// `None` if no rule compares rows, so that there are no classes.
    coupling: Option<Coupling>,
    classes: BTreeSet<Partition>,
    files: BTreeSet<FileId>,
}

impl Reread {
    fn new(coupling: Option<Coupling>) -> Self {
        Self { coupling, classes: BTreeSet::new(), files: BTreeSet::new() }
    }

    fn add_class(&mut self, partition: &Partition) {
        if let Some(coupling) = &self.coupling {
            self.classes.insert(coupling.class(partition));
        }
    }

    fn has_class(&self, partition: &Partition) -> bool {
        self.coupling.as_ref().is_some_and(|coupling| self.classes.contains(&coupling.class(partition)))
    }

    /// Whether the round would write some of a group's rows again.
    fn overlaps(&self, group: &FileGroup) -> bool {
        group.sources.iter().any(|source| self.has_class(&source.partition))
            || group.source_files().any(|file| self.files.contains(file))
    }

    /// The `stale` groups, and the `current` ones that go with them. Each of those can take further ones along.
    fn spread<'a>(mut self, mut stale: Vec<&'a FileGroup>, mut current: Vec<&'a FileGroup>) -> BTreeSet<GroupId> {
        let mut replaced = BTreeSet::new();
        loop {
            for group in stale {
                replaced.insert(group.id);
                for source in &group.sources {
                    self.add_class(&source.partition);
                    self.files.extend(&source.files);
                }
            }
            (stale, current) = current.into_iter().partition(|group| self.overlaps(group));
            if stale.is_empty() {
                return replaced;
            }
        }
    }
}

/// Whether the new rules make other rows of a group's source files.
fn is_outdated(group: &FileGroup, change: &RulesChange, unaffected_files: &BTreeSet<FileId>) -> bool {
    if change.outdates_rejects && group.kind == GroupKind::Rejected {
        return true;
    }
    match change.outdated {
        Outdated::Nothing => false,
        Outdated::FilesWith(_) => group.source_files().any(|file| !unaffected_files.contains(file)),
        Outdated::Everything => true,
    }
}

/// Whether a copied file is gone, or its partition is read in another way. A rewritten file has another id, so it counts as gone.
fn has_changed(copied: &GroupSource, listed: &BTreeMap<Partition, PartitionFiles>) -> bool {
    let Some(now) = listed.get(&copied.partition) else { return true };
    now.context != copied.context || copied.files.iter().any(|file| !now.files.contains(file))
}

/// The files that have no value of any of `columns`. Their published rows show null there, which is right.
fn files_without(inspection: &Inspection, columns: &[NewColumn]) -> BTreeSet<FileId> {
    let mut without = BTreeSet::new();
    for (position, file) in (0..).zip(&inspection.files) {
        if columns.iter().all(|column| lacks(inspection, position, &file, column)) {
            without.insert(file.id());
        }
    }
    without
}

/// Whether the file at `position` gains no value from a new column.
fn lacks(inspection: &Inspection, position: u32, file: &SourceFile, column: &NewColumn) -> bool {
    let is_of_other_table = column.table.as_ref().is_some_and(|table| !file.path.starts_with(&format!("{table}/")));
    let is_absent = inspection.absent_columns.get(&column.name).is_some_and(|files| files.contains(position));
    is_of_other_table || is_absent
}
