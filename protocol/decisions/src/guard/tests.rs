mod moves;
mod whole_rollback;

use skein_model::hash::Hash256;
use skein_model::ids::{Run, TableName, TableUuid};
use skein_model::plan::change::{ChangeMode, PlannedChange};
use skein_model::plan::comparison::PlannedComparison;
use skein_model::plan::rejects::PlannedRejects;
use skein_model::plan::{PlanSource, PlanTarget, PlannedRule, Rule};
use skein_model::problem::Code;
use skein_model::round::{GroupId, GroupKind, GroupSource, PlanFollow, PlannedRound, TargetFile, TargetHead};
use skein_model::source::{DescribedBy, IcebergFormat, SourceFormat};

use super::*;

fn uuid(number: u128) -> TableUuid {
    TableUuid(uuid::Uuid::from_u128(number))
}

/// The first copy of `/wh/music.db/plays` to `/lake/music/plays`.
fn first_copy() -> Plan {
    skein_planner::samples::ready("")
}

fn head() -> TargetHead {
    TargetHead {
        metadata_location: "file:///lake/music/plays/metadata/1.json".to_owned(),
        ..TargetHead::of_table(uuid(1))
    }
}

/// A round of `plan` that announces changes of these partitions. Its source has this identity.
fn round(mut plan: Plan, identity: &str, announced: &[&str]) -> Plan {
    let mut round = PlannedRound::empty(1, head());
    round.partitions.changed = names(announced);
    plan.follow = Some(PlanFollow {
        identity: identity.to_owned(),
        definition: Hash256::default(),
        policy: Hash256::default(),
        contexts: Vec::new(),
        round: Some(Box::new(round)),
    });
    plan
}

fn into_existing(mut plan: Plan, mode: ChangeMode) -> Plan {
    plan.change = Some(Box::new(PlannedChange { mode, base: head(), files: Vec::new(), table: None }));
    plan
}

fn names(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

/// A group with one row for each of these source files of the partition `dt=DAY`.
fn group(number: u32, day: &str, files: &[u64]) -> FileGroup {
    let file = TargetFile {
        location: format!("/lake/music/plays/data/{number}"),
        rows: files.len() as u64,
        bytes: 1,
        partition: format!("[\"{day}\"]"),
        content: None,
        sum: None,
    };
    let source = GroupSource {
        partition: vec![Some(day.to_owned())],
        files: files.to_vec(),
        context: 0,
        ..GroupSource::default()
    };
    FileGroup { sources: vec![source], ..FileGroup::new(GroupId(Run(1), number), GroupKind::Copied, vec![file]) }
}

/// A change of a table that also has the partition `dt=2`, which a rollback holds.
struct Case {
    plan: Plan,
    removed: Vec<FileGroup>,
    added: Vec<FileGroup>,
}

impl Case {
    fn new(removed: Vec<FileGroup>, added: Vec<FileGroup>) -> Self {
        Self { plan: round(first_copy(), "", &["dt=1", "dt=2", "dt=3"]), removed, added }
    }

    /// Why the guard refuses it; empty if it does not.
    fn refusal(&self, scope: OrderScope, is_cut_over: bool) -> String {
        let mut index = TableIndex::before(&self.plan, Run(1));
        index.groups = vec![group(0, "2", &[20])].into();
        index.groups.extend(self.added.iter().cloned());
        index.held.insert(vec![Some("2".to_owned())]);
        let target = FileDelta {
            added: self.added.iter().flat_map(|group| &group.files).map(TargetFile::to_staged).collect(),
            removed: self.removed.iter().flat_map(|group| &group.files).cloned().collect(),
        };
        let change = FinishedChange {
            plan: &self.plan,
            index: &index,
            removed: &self.removed,
            added: &self.added,
            target: &target,
            rejects: &FileDelta::default(),
        };
        let verdict = check(&CommitOrder { scope, is_cut_over }, change, &Surroundings::default());
        verdict.err().map(|problem| problem.why).unwrap_or_default()
    }

    fn late(&self, partitions: &[&str]) -> String {
        self.refusal(OrderScope::LateWrites(names(partitions)), true)
    }
}

#[test]
fn a_change_may_touch_only_the_requested_partitions() {
    let two_new = Case::new(vec![], vec![group(1, "1", &[10]), group(2, "3", &[30])]);
    assert_eq!(two_new.late(&[]), "");
    assert_eq!(two_new.late(&["dt=1", "dt=3"]), "");
    assert!(two_new.late(&["dt=3"]).contains("dt=1, which was not requested"));

    let removal = Case::new(vec![group(1, "1", &[10])], vec![]);
    assert_eq!(removal.refusal(OrderScope::Rollback(names(&["dt=1"])), false), "");
    assert!(removal.refusal(OrderScope::Rollback(names(&["dt=3"])), false).contains("not requested"));
    assert!(removal.refusal(OrderScope::Nothing, false).contains("not requested"));

    let of_held = Case::new(vec![], vec![group(1, "2", &[21])]);
    assert!(of_held.refusal(OrderScope::NotHeld, false).contains("dt=2, which was not requested"));
    assert_eq!(of_held.refusal(OrderScope::All, false), "");
}

#[test]
fn one_name_in_a_request_allows_one_partition() {
    let spelt_like_null = group(1, "__HIVE_DEFAULT_PARTITION__", &[10]);
    let mut null = group(2, "", &[11]);
    null.sources[0].partition = vec![None];
    let both = Case::new(vec![], vec![spelt_like_null, null]);
    let name = ["dt=__HIVE_DEFAULT_PARTITION__"];
    assert!(both.late(&name).contains("not requested"));
    assert!(both.refusal(OrderScope::Rollback(names(&name)), false).contains("not requested"));
    assert_eq!(both.refusal(OrderScope::RollbackOfRound(names(&name)), false), "");
}

#[test]
fn rewriting_the_rows_of_the_same_source_files_changes_no_partition() {
    let compaction = Case::new(vec![group(1, "2", &[21]), group(2, "2", &[22])], vec![group(2, "2", &[21, 22])]);
    assert_eq!(compaction.refusal(OrderScope::Nothing, false), "");
    assert_eq!(compaction.refusal(OrderScope::NotHeld, false), "");
    assert!(compaction.refusal(OrderScope::NotHeld, true).contains("has been cut over"));

    let tied = Case::new(vec![group(1, "1", &[10])], vec![group(2, "1", &[10]), group(3, "3", &[30])]);
    assert_eq!(tied.late(&["dt=3"]), "");
}

#[test]
fn a_round_removes_rows_only_where_its_plan_says_so() {
    let mut case = Case::new(vec![group(1, "1", &[10, 11])], vec![group(2, "1", &[10])]);
    assert_eq!(case.refusal(OrderScope::NotHeld, false), "");
    case.plan = round(first_copy(), "", &["dt=3"]);
    assert!(case.refusal(OrderScope::NotHeld, false).contains("which its plan does not name"));
}

#[test]
fn a_copy_of_late_writes_removes_no_row_even_of_a_named_partition() {
    let overwrite = Case::new(vec![group(1, "1", &[10])], vec![group(2, "1", &[11, 12])]);
    assert!(overwrite.late(&["dt=1"]).contains("remove rows of dt=1 after the cut-over"));

    let mut update = Case::new(vec![group(1, "1", &[10])], vec![group(2, "1", &[10, 11])]);
    assert_eq!(update.late(&[]), "");
    update.added[0].sources[0].context = 7;
    assert!(update.late(&[]).contains("remove rows of dt=1 after the cut-over"));

    let mut fewer = Case::new(vec![group(1, "1", &[10, 11])], vec![group(2, "1", &[10, 11, 12])]);
    fewer.added[0].files[0].rows = 1;
    assert!(fewer.late(&[]).contains("replace 2 rows by 1"));
    let rule = Rule::KeepOne { key: names(&["i"]), order: Vec::new() };
    fewer.plan.rules.push(PlannedRule { id: "clean[0]".to_owned(), rule });
    assert_eq!(fewer.late(&[]), "");
}

#[test]
fn files_of_other_writers_leave_only_as_the_policy_says() {
    let refusal = |mode, written| {
        let theirs = FileGroup { sources: Vec::new(), ..group(1, "1", &[10]).to_kind(GroupKind::Others) };
        let plan = into_existing(first_copy(), mode);
        Case { plan, removed: vec![theirs], added: vec![group(2, written, &[11])] }.refusal(OrderScope::All, false)
    };
    assert!(refusal(ChangeMode::Append, "1").contains("another writer"));
    assert!(refusal(ChangeMode::ReplacePartitions, "3").contains("another writer"));
    assert_eq!(refusal(ChangeMode::ReplacePartitions, "1"), "");
    assert_eq!(refusal(ChangeMode::Upsert, "3"), "");
}

fn refused_in(plan: &Plan, surroundings: &Surroundings) -> Option<Code> {
    match admit(Planned::Ready(Box::new(plan.clone())), surroundings) {
        Planned::Ready(_) => None,
        Planned::Refused(refusal) => Some(refusal.problems[0].code),
    }
}

fn refused(plan: &Plan) -> Option<Code> {
    refused_in(plan, &Surroundings::default())
}

fn iceberg_source(name: &str, location: &str) -> PlanSource {
    let metadata = format!("{location}/metadata/2.json");
    PlanSource {
        dataset: name.parse().unwrap(),
        location: location.to_owned(),
        format: SourceFormat::Iceberg(IcebergFormat { metadata, ..IcebergFormat::default() }),
        described_by: DescribedBy::Iceberg { snapshot: None, said: Hash256::default() },
        ..first_copy().source
    }
}

fn with_rejects(mut plan: Plan, location: &str) -> Plan {
    let name = TableName::new("music", "plays_rejects");
    let target = PlanTarget { name, location: location.to_owned(), ..plan.target.clone() };
    plan.rejects = Some(Box::new(PlannedRejects { target, max_percent: 1.0 }));
    plan
}

#[test]
fn no_output_is_written_below_a_source_however_the_locations_are_spelt() {
    for (source, target, is_refused) in [
        ("/wh/t", "/wh/t", true),
        ("/wh/t", "file:///wh/./t/new", true),
        ("/wh/t/data", "/wh/t", true),
        ("s3a://b/t", "s3://b/t", true),
        ("hdfs://old/t", "hdfs://old/t", true),
        ("az://c/t", "abfss://c@one.dfs.core.windows.net/t", true),
        ("/wh/t", "/wh/t-iceberg", false),
        ("/wh/t/raw", "/wh/t", false),
        ("s3://a/t", "s3://b/t", false),
        ("hdfs://old/t", "hdfs://new/t", false),
        ("abfss://c@one.dfs.core.windows.net/t", "abfss://c@two.dfs.core.windows.net/t", false),
        ("/wh/t", "catalog://lake/wh.t", false),
    ] {
        let mut plan = first_copy();
        plan.source.location = source.to_owned();
        let expected = is_refused.then_some(Code::LocationForbidden);
        assert_eq!(refused(&with_rejects(plan.clone(), target)), expected, "rejects at {target} of {source}");
        plan.target.location = target.to_owned();
        assert_eq!(refused(&plan), expected, "{target} of {source}");
        assert_eq!(refused(&round(plan, "", &[])), expected, "a round to {target} of {source}");
    }
}

#[test]
fn warehouses_links_and_partitions_elsewhere_belong_to_the_source() {
    let warehouse = Surroundings { source_folders: names(&["/lake/music"]), ..Surroundings::default() };
    assert_eq!(refused_in(&first_copy(), &warehouse), Some(Code::LocationForbidden));

    let resolved = [("/lake/music/plays".to_owned(), "/wh/music.db/plays".to_owned())].into();
    let link = Surroundings { resolved, ..Surroundings::default() };
    assert_eq!(refused_in(&first_copy(), &link), Some(Code::LocationForbidden));

    let mut plan = first_copy();
    plan.source.files.update_at(0, |file| file.path = "/lake/music/part-0".to_owned());
    assert_eq!(refused(&plan), Some(Code::LocationForbidden));
    // A table that is one file does not own the folder around it.
    plan.source.files.update_at(0, |file| file.partition.clear());
    assert_eq!(refused(&plan), None);
}

#[test]
fn the_written_files_show_where_a_catalog_has_placed_a_table_and_adopted_files_are_not_written() {
    let mut case = Case { plan: first_copy(), removed: vec![], added: vec![group(1, "1", &[10])] };
    case.plan.target.location = "catalog://lake/music.plays".to_owned();
    case.added[0].files[0].location = "/wh/music.db/plays/dt=1/part-0".to_owned();
    assert_eq!(case.refusal(OrderScope::All, false), "");
    case.added[0].files[0].location = format!("/wh/music.db/plays/data/{}/1/0.parquet", case.plan.migration);
    assert!(case.refusal(OrderScope::All, false).contains("only reads the source"));
}

#[test]
fn the_location_that_a_catalog_chooses_is_checked_before_any_data_is_written() {
    let check =
        |metadata| check_placement(&first_copy(), metadata, &Surroundings::default()).map_err(|problem| problem.code);
    assert_eq!(check("file:///wh/music.db/plays/metadata/0.json"), Err(Code::LocationForbidden));
    assert_eq!(check("file:///wh/music.db/plays-2/metadata/0.json"), Ok(()));
}

#[test]
fn a_source_that_is_an_output_is_found_under_any_name() {
    let from = |location: &str| Plan { source: iceberg_source("other.name", location), ..first_copy() };
    let collision = Some(Code::TargetCollision);
    assert_eq!(refused(&into_existing(from("/lake/music/plays"), ChangeMode::Append)), collision);
    assert_eq!(refused(&into_existing(from("/lake/music/old"), ChangeMode::Append)), None);
    assert_eq!(refused(&round(from("/moved"), &uuid(1).to_string(), &[])), collision);
    assert_eq!(refused(&round(with_rejects(from("/lake/r"), "/lake/r"), &uuid(2).to_string(), &[])), collision);

    let mut clone = round(from("/clone"), &uuid(2).to_string(), &[]);
    assert_eq!(refused(&clone), None);
    clone
        .source
        .files
        .update_at(0, |file| file.path = format!("/lake/music/plays/data/{}/1/0.parquet", clone.migration));
    assert_eq!(refused(&clone), collision);

    let metadata_location = "file:///lake/music/b/metadata/0.json".to_owned();
    let other_targets = vec![OtherTarget { name: TableName::new("music", "b"), uuid: uuid(3), metadata_location }];
    let surroundings = Surroundings { other_targets, ..Surroundings::default() };
    assert_eq!(refused_in(&from("/lake/music/b"), &surroundings), collision);
    assert_eq!(refused_in(&from("/lake/music/c"), &surroundings), None);

    let mut lookup = TargetLookup::default();
    lookup.insert(clone.migration, &surroundings.other_targets[0]);
    for plan in [from("/lake/music/b"), from("/lake/music/c"), round(from("/moved"), &uuid(3).to_string(), &[])] {
        assert_eq!(lookup.candidates(&plan).is_empty(), refused_in(&plan, &surroundings).is_none());
    }
}

#[test]
fn a_published_merge_that_contains_its_target_gets_no_further_round() {
    let merged = vec![iceberg_source("music.a", "/lake/music/a"), iceberg_source("music.plays", "/lake/music/plays")];
    let merge = Plan { merged, ..first_copy() };
    let identity = |second: u128| format!("music.a {}\nmusic.plays {}\n", uuid(2), uuid(second));
    assert_eq!(refused(&round(merge.clone(), &identity(1), &[])), Some(Code::TargetCollision));
    // Another table that only shares the target's folder is harmless.
    assert_eq!(refused(&round(merge, &identity(3), &[])), None);
}

#[test]
fn a_table_is_not_compared_with_itself_but_with_its_replica_or_its_migration_in_place() {
    let compared = |source: PlanSource| {
        let comparison = PlannedComparison {
            table: iceberg_source("music.plays", "/wh/music.db/plays"),
            table_partitioning: Vec::new(),
            other_specs: Vec::new(),
            columns: Vec::new(),
            partitioning: Vec::new(),
            differences: Vec::new(),
            scratch: None,
            probe: None,
        };
        refused(&Plan { source, comparison: Some(Box::new(comparison)), ..first_copy() })
    };
    assert_eq!(compared(iceberg_source("other.name", "/wh/music.db/plays")), Some(Code::TargetCollision));
    assert_eq!(compared(iceberg_source("music.plays", "/replica/plays")), None);
    assert_eq!(compared(first_copy().source), None);
}
