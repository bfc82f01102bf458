use skein_model::ids::Run;
use skein_model::lifecycle::GroupId;
use skein_model::plan::change::ChangeMode;
use skein_model::sums::RowCounts;

use super::*;
use crate::lifecycle::fixture::{files, head, index, plan};
use crate::lifecycle::rules;

/// The removal by a round on a table of 100 rows. A file has ten rows, and the first letter of its name is its partition.
fn removal(removed: &str, added: &str) -> Option<RowRemoval> {
    let delta = FileDelta { removed: files(removed), added: files(added).iter().map(TargetFile::to_staged).collect() };
    let rows_after = 100 + 10 * delta.added.len() - 10 * delta.removed.len();
    RowRemoval::of(&delta, 0, rows_after as u64, true)
}

fn unasked() -> RulesApproval {
    RulesApproval { key: Hash256::default(), are_new: false, question: None }
}

fn percent(value: f64) -> Percent {
    Percent::try_from(value).unwrap()
}

#[test]
fn rewritten_rows_are_not_removed_and_new_partitions_hide_no_loss() {
    assert_eq!(removal("a1 a2", "a3 a4 a5"), None);
    assert_eq!(removal("a1 a2 b1", "a3 c1 c2 c3").unwrap().share(), "20 of 100 rows (20 %)");
}

#[test]
fn a_dropped_source_partition_counts_although_new_rows_fill_its_iceberg_partition() {
    let counts = Some(RowCounts { read: 7, filtered: 2, ..RowCounts::default() });
    let source = |day: &str| GroupSource {
        partition: vec![Some(day.to_owned())],
        files: Vec::new(),
        context: 0,
        counts: counts.clone(),
    };
    let mut group = FileGroup::new(GroupId(Run(1), 0), GroupKind::Copied, files("a1"));
    group.sources = vec![source("1"), source("2")];
    assert_eq!(dropped_rows(&group, |_| true), 10);
    assert_eq!(dropped_rows(&group, |partition| *partition == source("1").partition), 5);
    let delta = FileDelta { removed: files("a1"), added: vec![files("a2")[0].to_staged()] };
    assert_eq!(RowRemoval::of(&delta, 5, 10, true).unwrap().rows, 5);
}

#[test]
fn exactly_a_tenth_is_not_large() {
    assert!(!removal("a1", "").unwrap().is_large());
    assert!(removal("a1 a2", "").unwrap().is_large());
}

#[test]
fn an_approval_covers_neither_a_larger_removal_nor_a_later_round() {
    let key = |removed: &str, round: u64| {
        Some(removal(removed, "")?.approval(&PlannedRound::empty(round, head()), percent(10.0), &unasked())?.key)
    };
    assert_eq!(key("a1", 1), None);
    let approved = key("a1 a2", 1).unwrap();
    assert_eq!(key("a1 a2", 1).unwrap(), approved);
    assert_ne!(key("a1 a2 a3", 1).unwrap(), approved);
    assert_ne!(key("a1 a2", 2).unwrap(), approved);
}

#[test]
fn an_approved_drop_needs_a_second_approval_only_if_other_partitions_change() {
    let planned = RulesApproval { question: Some("partitions are gone".to_owned()), ..unasked() };
    let removal = removal("a1 b1", "").unwrap();
    let mut round = PlannedRound::empty(1, head());
    round.partitions.dropped.push("a".to_owned());
    assert!(removal.approval(&round, percent(0.0), &unasked()).is_some());
    assert_eq!(removal.approval(&round, percent(0.0), &planned), None);
    round.partitions.changed.push("b".to_owned());
    assert!(removal.approval(&round, percent(0.0), &planned).is_some());
}

/// The question of an upsert's round, or why it is refused. `rest` is the kind of the file that it carried rows into.
fn judge_keys(rest: GroupKind, [replaced, displaced, carried]: [Option<u64>; 3]) -> Result<Option<String>, String> {
    let upsert = Some(ChangeMode::Upsert);
    let keys = DisplacedKeys::of(&index(upsert, &[(GroupKind::Displaced, "a0"), (rest, "a1")]));
    assert_eq!(keys.carried, files("a1"));
    let judged = keys.judge(KeyCounts { replaced, displaced, carried }, &mut plan(upsert), unasked());
    judged.map(|approval| approval.question).map_err(|problem| problem.why)
}

#[test]
fn an_upsert_deletes_its_own_keys_and_refuses_to_delete_those_of_the_table() {
    assert_eq!(judge_keys(GroupKind::Carried, [Some(0), None, None]), Ok(None));
    for replaced in [Some(3), None] {
        assert_eq!(judge_keys(GroupKind::Carried, [replaced, Some(7), Some(7)]), Ok(None));
        for rest in [GroupKind::Carried, GroupKind::Lost] {
            assert!(judge_keys(rest, [replaced, Some(9), Some(7)]).unwrap_err().contains("delete 2 keys"));
        }
    }
}

#[test]
fn an_upsert_asks_about_keys_of_unknown_origin() {
    assert!(judge_keys(GroupKind::Carried, [Some(3), None, Some(7)]).unwrap().unwrap().contains("delete 3 keys"));
    assert!(judge_keys(GroupKind::Carried, [None; 3]).unwrap().is_some());
    assert!(judge_keys(GroupKind::Lost, [Some(3), Some(7), Some(7)]).unwrap().is_some());
}

#[test]
fn the_question_about_keys_names_the_risk_and_its_approval_covers_no_other_files_or_round() {
    let upsert = Some(ChangeMode::Upsert);
    let keys = DisplacedKeys::of(&index(upsert, &[(GroupKind::Displaced, "a0")]));
    for replaced in [Some(3), None] {
        let ask = |round: u64, has_files: bool| {
            let mut plan = plan(upsert);
            plan.source.files.retain(|_| has_files);
            rules::into_round(&mut plan, PlannedRound::empty(round, head()));
            keys.judge(KeyCounts { replaced, displaced: None, carried: None }, &mut plan, unasked()).unwrap()
        };
        let first = ask(1, true);
        assert!(first.question.unwrap().starts_with("it may delete rows that the table had before the migration"));
        assert_eq!(ask(1, true).key, first.key);
        assert_ne!(ask(1, false).key, first.key);
        assert_ne!(ask(2, true).key, first.key);
    }
}
