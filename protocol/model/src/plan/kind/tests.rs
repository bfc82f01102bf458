use serde_json::json;

use super::*;
use crate::hash::Hash256;
use crate::ids::{Generation, MigrationId, PolicyName, StageNo, TableName, TableUuid};
use crate::plan::{BatchInput, PlanSource, Stage};
use crate::round::{PlanFollow, TargetHead};
use crate::source::{DescribedBy, SourceFile, SourceFormat};

/// The files of the source have the positions 0 and 1, so this is the target's first file.
const TARGET_FILE: u32 = 2;

fn table_name() -> TableName {
    "shop.orders".parse().expect("it is a valid name")
}

fn source() -> PlanSource {
    let file = |path: &str| SourceFile {
        path: path.to_owned(),
        bytes: 100,
        modified_nanos: 1,
        version: String::new(),
        partition: Vec::new(),
        rows: Some(1),
        row_groups: Vec::new(),
        deleted: None,
        borders: Vec::new(),
    };
    PlanSource {
        connection: "legacy".into(),
        dataset: table_name(),
        location: "/warehouse/orders".to_owned(),
        format: SourceFormat::Parquet(Default::default()),
        described_by: DescribedBy::Description,
        columns: Vec::new(),
        files: vec![file("a"), file("b")].into(),
        other_formats: Vec::new(),
        reading: Default::default(),
    }
}

/// A plan with only the fields that every release has stored.
fn first_copy() -> Plan {
    let policy = PolicyName("orders".to_owned());
    let stored = json!({
        "format": 1,
        "migration": MigrationId::derive(&policy, Generation(1), &table_name()),
        "policy": policy,
        "generation": Generation(1),
        "source": source(),
        "target": {
            "connection": "lake", "name": table_name(), "location": "/lake/orders", "formatVersion": 2,
            "columns": [], "partitioning": [], "zstdLevel": 3, "fileBytes": 1000,
        },
        "strategy": { "kind": "copy", "reason": "" },
        "rules": [],
        "stages": [],
        "checks": {
            "batchCount": true, "batchChecksum": true, "finalCount": true, "finalChecksum": true,
            "nulls": false, "minMax": false, "spark64": false, "sql": [],
        },
        "notes": [],
        "script": "",
        "undo": "",
    });
    serde_json::from_str(&stored.to_string()).expect("it has every required field")
}

fn followed(round: Option<PlannedRound>) -> Plan {
    let follow = PlanFollow {
        identity: String::new(),
        definition: Hash256::default(),
        policy: Hash256::default(),
        contexts: Vec::new(),
        round: round.map(Box::new),
    };
    Plan { follow: Some(follow), ..first_copy() }
}

fn empty_round() -> PlannedRound {
    PlannedRound::empty(1, TargetHead::of_table(TableUuid(uuid::Uuid::nil())))
}

fn rollback() -> Plan {
    followed(Some(PlannedRound { restored: Some(Vec::new()), ..empty_round() }))
}

fn compaction() -> Plan {
    followed(Some(PlannedRound { compaction: Some(Vec::new()), ..empty_round() }))
}

fn verification() -> Plan {
    followed(Some(PlannedRound { verification: Some(PlannedVerification::default()), ..empty_round() }))
}

fn comparison() -> Plan {
    let planned = PlannedComparison {
        table: source(),
        table_partitioning: Vec::new(),
        other_specs: Vec::new(),
        columns: Vec::new(),
        partitioning: Vec::new(),
        differences: Vec::new(),
        scratch: None,
        probe: None,
    };
    Plan { comparison: Some(Box::new(planned)), ..first_copy() }
}

fn reading(file: u32) -> Batch {
    Batch { inputs: vec![BatchInput { file, row_groups: None }], ..Batch::default() }
}

fn of_range(range: u32) -> Batch {
    Batch { range: Some(range), ..Batch::default() }
}

fn with_stage(mut plan: Plan, kind: StageKind, batches: Vec<Batch>) -> Plan {
    plan.stages.push(Stage { kind, batches });
    plan
}

fn id(stage: u32, batch: u32) -> BatchId {
    BatchId { stage: StageNo(stage), batch: BatchNo(batch) }
}

#[test]
fn a_plan_without_a_round_is_a_first_copy_even_if_its_source_is_followed() {
    assert_eq!(first_copy().kind(), PlanKind::FirstCopy);
    assert_eq!(followed(None).kind(), PlanKind::FirstCopy);
}

#[test]
fn the_part_that_a_plan_has_decides_its_kind_even_if_that_part_is_empty() {
    assert_eq!(followed(Some(empty_round())).kind(), PlanKind::Update(&empty_round()));
    assert!(matches!(rollback().kind(), PlanKind::Rollback { restored: [], .. }));
    assert!(matches!(compaction().kind(), PlanKind::Compaction { bins: [], .. }));
    assert!(matches!(verification().kind(), PlanKind::Verification { .. }));
    assert!(matches!(comparison().kind(), PlanKind::Comparison(_)));
}

#[test]
fn a_verification_is_the_only_round_that_is_read_only() {
    for (plan, is_round, is_read_only) in [
        (first_copy(), false, false),
        (comparison(), false, true),
        (followed(Some(empty_round())), true, false),
        (rollback(), true, false),
        (compaction(), true, false),
        (verification(), true, true),
    ] {
        let kind = plan.kind();
        assert_eq!(kind.is_round(), is_round, "{kind:?}");
        assert_eq!(kind.is_read_only(), is_read_only, "{kind:?}");
    }
}

#[test]
fn outside_the_writing_stage_a_batch_has_the_kind_of_its_stage_in_every_plan() {
    for plan in [first_copy(), comparison(), verification(), compaction()] {
        for (stage, batch, expected) in [
            (StageKind::Identify { ranges: 4 }, reading(0), BatchKind::Identify { ranges: 4 }),
            (StageKind::Match { ranges: 4 }, reading(TARGET_FILE), BatchKind::Match { ranges: 4 }),
            (StageKind::Resolve, of_range(0), BatchKind::Resolve),
            (StageKind::Pack, reading(0), BatchKind::Pack),
            (StageKind::Compact, Batch::default(), BatchKind::Compact),
        ] {
            assert_eq!(with_stage(plan.clone(), stage, vec![batch]).batch_kind(id(0, 0)), Some(expected));
        }
    }
}

#[test]
fn the_first_batches_of_an_adoption_adopt_and_the_others_write() {
    for plan in [first_copy(), followed(Some(empty_round()))] {
        let mut plan = with_stage(plan, StageKind::Write, vec![reading(0), reading(1)]);
        plan.strategy.adopting_batches = 1;
        assert_eq!(plan.batch_kind(id(0, 0)), Some(BatchKind::Adopt));
        assert_eq!(plan.batch_kind(id(0, 1)), Some(BatchKind::Write));
    }
}

#[test]
fn a_batch_over_files_of_the_target_rewrites_them() {
    let plan = with_stage(first_copy(), StageKind::Resolve, vec![of_range(0)]);
    let plan = with_stage(plan, StageKind::Write, vec![reading(1), reading(TARGET_FILE), Batch::default()]);
    let kinds: Vec<_> = plan.last_batch_kinds().collect();
    assert_eq!(kinds, [BatchKind::Write, BatchKind::Rewrite, BatchKind::Write]);
    assert!(!kinds.into_iter().any(BatchKind::is_table_side));
}

#[test]
fn the_batches_of_a_verification_never_adopt_and_each_reads_one_side() {
    let mut plan = with_stage(verification(), StageKind::Write, vec![reading(0), of_range(3)]);
    plan.strategy.adopting_batches = 2;
    let kinds: Vec<_> = plan.last_batch_kinds().collect();
    assert!(matches!(kinds[0], BatchKind::Compare(ComparedSide::Source)));
    assert!(matches!(kinds[1], BatchKind::Compare(ComparedSide::Published { chunk: 3, .. })));
    assert_eq!(kinds.into_iter().map(BatchKind::is_table_side).collect::<Vec<_>>(), [false, true]);
}

#[test]
fn the_batches_of_a_comparison_never_rewrite_the_table() {
    let plan = with_stage(comparison(), StageKind::Write, vec![reading(1), reading(TARGET_FILE), of_range(0)]);
    let kinds: Vec<_> = plan.last_batch_kinds().collect();
    assert!(matches!(kinds[0], BatchKind::Compare(ComparedSide::Source)));
    assert!(matches!(kinds[1], BatchKind::Compare(ComparedSide::Table(_))));
    assert!(matches!(kinds[2], BatchKind::Compare(ComparedSide::Checks(_))));
    assert_eq!(kinds.into_iter().map(BatchKind::is_table_side).collect::<Vec<_>>(), [false, true, true]);
}

#[test]
fn a_batch_that_the_plan_lacks_has_no_kind() {
    let plan = with_stage(first_copy(), StageKind::Write, vec![reading(0)]);
    assert_eq!(plan.batch_kind(id(0, 1)), None);
    assert_eq!(plan.batch_kind(id(1, 0)), None);
    assert_eq!(first_copy().last_batch_kinds().count(), 0);
}
