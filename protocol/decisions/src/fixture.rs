//! Tables, files and indexes for the tables of cases.

use skein_model::ids::{MigrationId, Run, TableUuid};
use skein_model::plan::Plan;
use skein_model::plan::change::{ChangeMode, PlannedChange};
use skein_model::round::{FileGroup, GroupId, GroupKind, TargetFile, TargetHead, TargetVersion};
use skein_model::sums::Sum128;

use crate::index::TableIndex;

pub(crate) fn uuid(number: u128) -> TableUuid {
    TableUuid(uuid::Uuid::from_u128(number))
}

pub(crate) fn migration() -> MigrationId {
    plan(None).migration
}

pub(crate) fn head() -> TargetHead {
    TargetHead {
        version: TargetVersion { snapshot: Some(1), ..TargetVersion::default() },
        ..TargetHead::of_table(uuid(1))
    }
}

/// A file of ten rows, in the partition that the first letter of its name says.
pub(crate) fn file(name: &str) -> TargetFile {
    let partition = format!("[\"{}\"]", &name[..1]);
    TargetFile { location: format!("/lake/{name}"), rows: 10, bytes: 1, partition, content: None, sum: None }
}

/// The names in a list with spaces, as files.
pub(crate) fn files(names: &str) -> Vec<TargetFile> {
    names.split_whitespace().map(file).collect()
}

/// The plan of a first copy. An existing table has the files `a0` and `b0`.
pub(crate) fn plan(mode: Option<ChangeMode>) -> Plan {
    let mut plan = Plan::clone(&skein_planner::samples::ready(""));
    plan.change = mode.map(|mode| Box::new(PlannedChange { mode, base: head(), files: files("a0 b0"), table: None }));
    plan
}

/// An index with a group for each file. Each has the sum 7.
pub(crate) fn index(mode: Option<ChangeMode>, groups: &[(GroupKind, &str)]) -> TableIndex {
    let group = |(number, (kind, name)): (u32, &(GroupKind, &str))| FileGroup {
        sum: Some(Sum128(7)),
        ..FileGroup::new(GroupId(Run(1), number), *kind, files(name))
    };
    TableIndex { groups: (0..).zip(groups).map(group).collect(), ..TableIndex::before(&plan(mode), Run(1)) }
}
