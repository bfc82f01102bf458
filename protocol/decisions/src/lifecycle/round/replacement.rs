//! Finds the published groups that a round replaces.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::inspection::Inspection;
use skein_model::lifecycle::{FileGroup, FileId, GroupId, GroupKind, Partition, PartitionFiles};
use skein_model::source::{SourceFile, SourceFiles};
use skein_planner::coupling::Coupling;

use super::RoundPlanner;
use super::choice::Choice;
use crate::lifecycle::rules_change::{NewColumn, Outdated, RulesChange};

impl RoundPlanner {
    /// The groups that the round replaces, and those that it would replace if their partitions were not blocked.
    pub(super) fn replaced(
        &self,
        choice: &Choice,
        partitions: &BTreeMap<Partition, PartitionFiles>,
        change: &RulesChange,
        inspection: Option<&Inspection>,
    ) -> (BTreeSet<GroupId>, BTreeSet<GroupId>) {
        let outdated = &change.outdated;
        let unaffected = match (outdated, inspection) {
            (Outdated::FilesWith(columns), Some(inspection)) => files_without(inspection, columns),
            _ => BTreeSet::new(),
        };
        let coupling = self.coupling();
        let (mut replaced, mut tainted) = (BTreeSet::new(), BTreeSet::new());
        let mut open: Vec<&FileGroup> = Vec::new();
        for group in self.index.groups.loaded().iter().filter(|group| group.kind.is_of_source()) {
            let mut files = group.sources.iter().flat_map(|source| &source.files);
            let is_outdated = match outdated {
                _ if change.outdates_rejects && group.kind == GroupKind::Rejected => true,
                Outdated::Nothing => false,
                Outdated::FilesWith(_) => files.any(|file| !unaffected.contains(file)),
                Outdated::Everything => true,
            };
            let is_changed =
                group.sources.iter().filter(|source| choice.ready.contains_key(&source.partition)).any(|source| {
                    let now = partitions.get(&source.partition).filter(|now| now.context == source.context);
                    now.is_none_or(|now| source.files.iter().any(|file| !now.files.contains(file)))
                });
            if group.sources.iter().any(|source| choice.blocked.contains(&source.partition)) {
                tainted.extend(is_outdated.then_some(group.id));
            } else if is_outdated || is_changed || self.broken.contains(&group.id) {
                replaced.insert(group.id);
            } else {
                open.push(group);
            }
        }
        // A group goes with each replaced one that shares a source file or a class with it.
        let class = |partition: &Partition| coupling.as_ref().map(|coupling: &Coupling| coupling.class(partition));
        let mut classes: BTreeSet<Partition> = choice.ready.keys().filter_map(class).collect();
        let mut files: BTreeSet<FileId> = BTreeSet::new();
        let mut new: Vec<&FileGroup> =
            self.index.groups.loaded().iter().filter(|group| replaced.contains(&group.id)).collect();
        loop {
            for source in new.iter().flat_map(|group| &group.sources) {
                classes.extend(class(&source.partition));
                files.extend(&source.files);
            }
            (new, open) = open.into_iter().partition(|group| {
                group.sources.iter().any(|source| {
                    class(&source.partition).is_some_and(|class| classes.contains(&class))
                        || source.files.iter().any(|file| files.contains(file))
                })
            });
            if new.is_empty() {
                return (replaced, tainted);
            }
            replaced.extend(new.iter().map(|group| group.id));
        }
    }

    /// A listed file whose rows would leave the table with a replaced group, although the plan does not read it.
    pub(super) fn forgotten_file(
        &self,
        replaced: &BTreeSet<GroupId>,
        listed: &SourceFiles,
        planned: &SourceFiles,
    ) -> Option<SourceFile> {
        let groups = self.index.groups.loaded().iter().filter(|group| replaced.contains(&group.id));
        let mut leaving: BTreeSet<FileId> =
            groups.flat_map(|group| &group.sources).flat_map(|source| &source.files).copied().collect();
        for file in planned {
            leaving.remove(&file.id());
        }
        listed.iter().find(|file| leaving.contains(&file.id()))
    }
}

/// The files that have no value of any of `columns`.
fn files_without(inspection: &Inspection, columns: &[NewColumn]) -> BTreeSet<FileId> {
    let lacks = |position: u32, file: &SourceFile| {
        columns.iter().all(|column| {
            let is_of_other_table =
                column.table.as_ref().is_some_and(|table| !file.path.starts_with(&format!("{table}/")));
            let absent = inspection.absent_columns.get(&column.name);
            is_of_other_table || absent.is_some_and(|files| files.contains(position))
        })
    };
    (0..).zip(&inspection.files).filter(|(position, file)| lacks(*position, file)).map(|(_, file)| file.id()).collect()
}
