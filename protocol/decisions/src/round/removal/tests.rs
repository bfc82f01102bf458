use skein_ledger::entry::RulesApproval;
use skein_model::data_plane::FileDelta;
use skein_model::hash::Hash256;
use skein_model::ids::Run;
use skein_model::round::{FileGroup, FileId, GroupId, GroupKind, GroupSource, PlannedRound, TargetFile};
use skein_model::source::{SourceFile, SourceFiles};
use skein_model::sums::{RowCounts, Sum128};

use super::count::{dropped_rows, lost_in_partitions, vanished_rows};
use super::*;
use crate::fixture::{files, head, index, plan};
use crate::round::outcome::RoundOutcome;
use crate::rules;

fn unasked() -> RulesApproval {
    RulesApproval { key: Hash256::default(), are_new: false, question: None, removal: None }
}

fn percent(value: f64) -> Percent {
    Percent::try_from(value).unwrap()
}

/// A round that drops partitions with `dropped` rows, and adds others.
fn round(rows_before: u64, dropped: u64, added: u64) -> RowBalance {
    RowBalance {
        removal: RowRemoval { rows: dropped, rows_before, ..RowRemoval::default() },
        net_loss: dropped.saturating_sub(added),
        net_gain: added.saturating_sub(dropped),
        ..RowBalance::default()
    }
}

fn asks(balance: RowBalance, limit: f64) -> bool {
    matches!(balance.judge(percent(limit)), RemovalVerdict::Asks(_))
}

/// The positions of the rounds that ask, on a table of 100 rows. Each drops and adds so many rows, and is approved if it asks.
fn asking(rounds: &[(u64, u64)]) -> Vec<usize> {
    let mut rows = 100;
    let mut earlier_loss = 0;
    let mut asking = Vec::new();
    for (position, (dropped, added)) in rounds.iter().copied().enumerate() {
        let balance = RowBalance { earlier_loss, ..round(rows, dropped, added) };
        earlier_loss = match balance.judge(percent(10.0)) {
            RemovalVerdict::Passes { unapproved_loss } => unapproved_loss,
            RemovalVerdict::Asks(_) => {
                asking.push(position);
                0
            }
        };
        rows = rows + added - dropped;
    }
    asking
}

#[test]
fn small_losses_add_up_until_they_are_approved() {
    assert_eq!(asking(&[(10, 0)]), [0; 0]);
    assert_eq!(asking(&[(11, 0)]), [0]);
    assert_eq!(asking(&[(4, 0); 6]), [2, 5]);
}

#[test]
fn a_rolling_retention_passes_in_one_round_or_in_two() {
    assert_eq!(asking(&[(30, 30); 20]), [0; 0]);
    assert_eq!(asking(&[(8, 0), (0, 8)].repeat(20)), [0; 0]);
}

#[test]
fn growth_does_not_pay_for_a_later_loss() {
    assert_eq!(asking(&[(0, 900), (800, 0)]), [1]);
}

#[test]
fn the_question_names_the_loss_since_the_last_approval() {
    let verdict = RowBalance { earlier_loss: 6, ..round(94, 6, 0) }.judge(percent(10.0));
    let question = "it would remove 6 of 94 rows (6 %), which makes 12 of 100 rows (12 %) since the last approval, and \
                    approval.maxRemovedPercent is 10";
    assert_eq!(verdict, RemovalVerdict::Asks(question.to_owned()));
}

#[test]
fn an_append_and_a_displacement_ask_about_one_row_unless_everything_is_allowed() {
    let append = RowBalance { mode: Some(ChangeMode::Append), ..round(1000, 1, 5) };
    let displacement = RowBalance { displaced: 1, ..round(1000, 1, 5) };
    for balance in [append, displacement] {
        assert!(asks(balance, 50.0));
        assert!(!asks(balance, 100.0));
    }
}

#[test]
fn an_approved_drop_needs_a_second_approval_only_if_other_partitions_shrink() {
    for mode in [None, Some(ChangeMode::Append)] {
        assert!(!asks(RowBalance { approved: 50, mode, ..round(100, 50, 0) }, 0.0));
        assert!(asks(RowBalance { approved: 50, mode, ..round(100, 56, 0) }, 10.0));
    }
}

#[test]
fn rewritten_rows_are_not_removed_and_new_partitions_hide_no_loss() {
    // A file has ten rows, and the first letter of its name is its partition.
    let lost = |removed: &str, added: &str| {
        let added = files(added).iter().map(TargetFile::to_staged).collect();
        lost_in_partitions(&FileDelta { removed: files(removed), added })
    };
    assert_eq!(lost("a1 a2", "a3 a4 a5"), 0);
    assert_eq!(lost("a1 a2 b1", "a3 c1 c2 c3"), 20);
}

fn source(day: &str, files: Vec<FileId>) -> GroupSource {
    let counts = Some(RowCounts { read: 7, filtered: 2, ..RowCounts::default() });
    GroupSource { partition: vec![Some(day.to_owned())], files, counts, ..GroupSource::default() }
}

#[test]
fn an_approval_covers_a_smaller_loss_of_the_same_partitions_but_not_the_loss_of_another() {
    let approval = |added: &str| {
        let plan = plan(None);
        let mut outcome = RoundOutcome::of(index(None, &[]), &plan, None, Run(2), Vec::new());
        let added = files(added).iter().map(TargetFile::to_staged).collect();
        outcome.target = FileDelta { removed: files("a1 a2 a3 b1 b2 b3"), added };
        outcome.removal = Some(RowRemoval { rows: lost_in_partitions(&outcome.target), ..RowRemoval::default() });
        outcome.removal_approval(&plan, String::new())
    };
    let shown = approval("a4 b4 b5 b6");
    let covers = |other: &RulesApproval| shown.removal.as_ref().unwrap().covers(other.removal.as_ref().unwrap());
    assert!(covers(&approval("a4 a5 b4 b5 b6 b7")));
    let moved = approval("a4 a5 a6 b4");
    assert!(!covers(&moved));
    assert_ne!(moved.key, shown.key);

    // One row of `a` and two of `b` were shown. The same total the other way round is another loss.
    let shown = approval("a4 a5 b4").removal.unwrap();
    assert!(!shown.covers(&approval("a4 b4 b5").removal.unwrap()));
}

#[test]
fn a_dropped_source_partition_counts_although_it_shares_a_data_file() {
    let mut group = FileGroup::new(GroupId(Run(1), 0), GroupKind::Copied, files("a1"));
    group.sources = vec![source("1", Vec::new()), source("2", Vec::new())];
    assert_eq!(dropped_rows(&group, |_| true), 10);
    assert_eq!(dropped_rows(&group, |partition| *partition == group.sources[0].partition), 5);
}

#[test]
fn the_rows_of_a_vanished_file_count_although_a_new_file_has_as_many() {
    let sample = plan(None).source.files.at(0);
    let vanished = |before: &str, after: &str, rows: Option<u64>| {
        let read = |names: &str| -> SourceFiles {
            names.split(' ').map(|name| SourceFile { path: name.into(), rows, ..sample.clone() }).collect()
        };
        let group = |names: &str| FileGroup {
            sources: vec![source("1", read(names).iter().map(|file| file.id()).collect())],
            ..FileGroup::new(GroupId(Run(1), 0), GroupKind::Copied, files(names))
        };
        let vanished = vanished_rows(&[group(before)], &[group(after)], &read(after), &|_| false);
        (vanished.rows, vanished.is_upper_bound)
    };
    assert_eq!(vanished("mon", "mon tue", None), (0, false));
    assert_eq!(vanished("mon", "tue", None), (10, false));
    assert_eq!(vanished("mon tue", "tue", None), (10, false));
    assert_eq!(vanished("mon tue", "tue wed", Some(10)), (10, false));
    assert_eq!(vanished("mon tue", "tue wed", None), (20, true));
}

#[test]
fn a_renamed_file_loses_no_row() {
    let group = |file: FileId, sum: u128| FileGroup {
        sources: vec![source("1", vec![file])],
        sum: Some(Sum128(sum)),
        ..FileGroup::new(GroupId(Run(1), 0), GroupKind::Copied, files("a1"))
    };
    let vanished = |before: &[FileGroup], after: &[FileGroup]| {
        vanished_rows(before, after, &SourceFiles::default(), &|_| false).rows
    };
    assert_eq!(vanished(&[group(1, 7)], &[group(2, 7)]), 0);
    assert_eq!(vanished(&[group(1, 7)], &[group(2, 8)]), 10);
    assert_eq!(vanished(&[group(1, 7), group(2, 7)], &[group(3, 7)]), 10);
    assert_eq!(vanished(&[group(1, 7), group(2, 7)], &[group(2, 7)]), 10);
}

#[test]
fn the_question_about_keys_also_names_a_small_drop() {
    let upsert = Some(ChangeMode::Upsert);
    let mut round = PlannedRound::empty(1, head());
    round.partitions.dropped = vec!["dt=1".to_owned()];
    let mut plan = plan(upsert);
    rules::into_round(&mut plan, round);
    let keys = DisplacedKeys::of(&index(upsert, &[(GroupKind::Displaced, "a0")]));
    let approval = keys.judge(KeyCounts { replaced: None, displaced: None, carried: None }, &mut plan, unasked());
    assert!(approval.unwrap().question.unwrap().ends_with("; the source has lost 1 partition"));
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
