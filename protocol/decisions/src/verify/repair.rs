//! Marks the groups that a repair replaces.

use std::collections::BTreeSet;

use skein_model::data_plane::Survey;
use skein_model::ids::Run;
use skein_model::round::{FileGroup, GroupChange, GroupId, GroupKind, Output};

use super::Suspects;
use crate::index::TableIndex;
use crate::index::groups::{STRAY_REJECTS, STRAYS, tainted};

/// The change that makes an index describe an output, and marks its suspect groups as outdated. A round must replace all groups
/// that it adds. `survey` is relative to `index`.
#[must_use]
pub fn repair(index: &TableIndex, output: Output, survey: &Survey, suspects: &Suspects, run: Run) -> GroupChange {
    let (kind, strays) = match output {
        Output::Target => (GroupKind::Copied, STRAYS),
        Output::Rejects => (GroupKind::Rejected, STRAY_REJECTS),
    };
    let missing: BTreeSet<&String> = survey.missing.iter().collect();
    let mut change = GroupChange::default();
    for group in index.of_kind(kind) {
        // A held group may share an Iceberg partition with the damaged one. If it is damaged itself, the next verification says so.
        let is_held = group.sources.iter().any(|source| index.held.contains(&source.partition));
        let is_suspect = group.sources.iter().any(|source| suspects.sources.contains(&source.partition))
            || group.files.iter().any(|file| missing.contains(&file.location))
            || output == Output::Target
                && !is_held
                && group.files.iter().any(|file| suspects.targets.contains(&file.partition));
        if is_suspect {
            let mut group = FileGroup { sum: None, ..tainted(group) };
            group.files.retain(|file| !missing.contains(&file.location));
            change.replace(group);
        }
    }
    if !survey.unknown.is_empty() {
        change.added.push(FileGroup::new(GroupId(run, strays), kind, survey.unknown.clone()));
    }
    change
}
