//! A small table with its policy and plans, for the tests of this crate and of those above it. The functions panic on a policy
//! that is invalid or refused.

use skein_model::ids::{Generation, MigrationId, PolicyName, TableName};
use skein_model::inspection::{Inspection, TargetState};
use skein_model::plan::{Plan, Planned};
use skein_model::source::{DescribedBy, RecordedReading, SourceColumn, SourceFile, SourceFormat};
use skein_policy::Policy;

use crate::target_name;

/// A policy for the database `music`, with these lines in its `spec`.
pub fn policy(spec: &str) -> Policy {
    let text = format!(
        "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: p, owner: team }}\nspec:\n  source: {{ connection: legacy, include: [\"music.*\"] }}\n{spec}"
    );
    let with_target = if spec.contains("target:") { text } else { format!("{text}  target: {{ connection: lake }}\n") };
    skein_policy::parse(&with_target).unwrap_or_else(|errors| panic!("{errors:?}\n{with_target}"))
}

/// The table `music.plays`: six columns, and two partitions of one file each.
pub fn inspection() -> Inspection {
    let column = |name: &str, data_type: &str, partition| SourceColumn {
        name: name.to_owned(),
        data_type: data_type.parse().expect("it is a type"),
        partition,
    };
    let file = |partition: &str| SourceFile {
        path: format!("dt={partition}/part-0"),
        bytes: 1000,
        modified_nanos: 5,
        version: "1".to_owned(),
        partition: vec![Some(partition.to_owned())],
        rows: Some(10),
        row_groups: vec![10],
        deleted: None,
        borders: Vec::new(),
    };
    Inspection {
        dataset: TableName::new("music", "plays"),
        connection: "legacy".into(),
        location: "/wh/music.db/plays".to_owned(),
        described_by: DescribedBy::Description,
        format: Some(SourceFormat::Parquet(Default::default())),
        columns: vec![
            column("i", "int", false),
            column("Ti", "tinyint", false),
            column("c", "char(6)", false),
            column("ts", "timestamp", false),
            column("arr", "array<smallint>", false),
            column("dt", "string", true),
        ],
        files: vec![file("2024-01-01"), file("2024-01-02")].into(),
        target: TargetState { location: "/lake/music/plays".to_owned(), occupied_by: None },
        ..Inspection::default()
    }
}

/// A reading of that table, without formats and notations.
pub fn reading() -> RecordedReading {
    RecordedReading {
        table: inspection().dataset,
        definition: Default::default(),
        settings: Default::default(),
        formats: Default::default(),
        notations: Default::default(),
    }
}

/// The plan or refusal of `inspection` under a policy with these lines in its `spec`.
pub fn planned(spec: &str, inspection: &Inspection) -> Planned {
    let policy = policy(spec);
    let id = MigrationId::derive(&PolicyName("p".to_owned()), Generation(1), &inspection.dataset);
    crate::plan(
        &policy,
        id,
        Generation(1),
        &target_name(&policy, &inspection.dataset).expect("it has a name"),
        inspection,
    )
}

/// The plan of a small table under a policy with this in its `spec`.
pub fn ready(spec: &str) -> Plan {
    match planned(spec, &inspection()) {
        Planned::Ready(plan) => *plan,
        Planned::Refused(refusal) => panic!("{:?}", refusal.problems),
    }
}

/// The comparison of the sample table with one that has the columns of its copy, before `change`.
pub fn comparison(spec: &str, change: impl FnOnce(&mut Inspection)) -> Planned {
    let mut table = inspection();
    for (column, copied) in table.columns.iter_mut().zip(ready("").target.columns) {
        column.data_type = copied.data_type;
        column.partition = false;
    }
    change(&mut table);
    crate::comparison::plan(Planned::Ready(Box::new(ready(spec))), &inspection(), table, None)
}

/// The plan of a [`comparison`] without rules.
pub fn compared(change: impl FnOnce(&mut Inspection)) -> Plan {
    match comparison("", change) {
        Planned::Ready(plan) => *plan,
        Planned::Refused(refusal) => panic!("{:?}", refusal.problems),
    }
}
