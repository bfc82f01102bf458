use serde_json::json;
use skein_ledger::following::TableState;
use skein_model::evidence::TableEvidence;
use skein_model::round::{GroupChange, PartitionChanges, SourceListing};
use skein_model::source::SourceFile;

use super::*;

/// The files that a list of letters names. `b` has the rows of `a` under a later spec, and `c` cannot have them.
fn source_files(letters: &str) -> Vec<SourceFile> {
    let file = |letter: char| {
        let name = match letter {
            'a' => "dt=2",
            'b' => "dt=2/region=eu",
            _ => "dt=3/region=eu",
        };
        let partition = name.split('/').map(|label| Some(label.to_owned())).collect();
        SourceFile { path: letter.to_string(), partition, ..first_copy().source.files.at(0) }
    };
    letters.chars().map(file).collect()
}

fn groups(letters: &str) -> Vec<FileGroup> {
    let of_file = |(letter, file): (char, SourceFile)| {
        let mut one = group(letter.into(), "", &[file.id()]);
        one.sources[0].partition = file.partition;
        one
    };
    letters.chars().zip(source_files(letters)).map(of_file).collect()
}

fn ids(letters: &str) -> Vec<GroupId> {
    groups(letters).iter().map(|group| group.id).collect()
}

fn planned_round(plan: &mut Plan) -> &mut PlannedRound {
    plan.follow.as_mut().unwrap().round.as_mut().unwrap()
}

fn plan_of(removed: &str, added: &str) -> Plan {
    let mut source = PlanSource { files: source_files(added).into(), ..iceberg_source("music.old", "/old") };
    source.columns.retain(|column| !column.partition);
    let mut plan = round(Plan { source, ..first_copy() }, "", &[]);
    planned_round(&mut plan).replaced = ids(removed);
    plan
}

fn index_of(letters: &str) -> TableIndex {
    TableIndex { groups: groups(letters).into(), ..TableIndex::before(&plan_of("", ""), Run(1)) }
}

fn listing(letters: &str) -> SourceListing {
    SourceListing { files: source_files(letters).into(), ..SourceListing::default() }
}

#[test]
fn a_round_takes_both_ends_of_a_move_or_neither() {
    for (source, removed, added, passes) in [
        ("b", "a", "b", true),
        ("b", "", "b", false),
        ("b", "a", "", false),
        ("ab", "", "b", true),
        ("bc", "", "c", true),
        ("c", "a", "", true),
    ] {
        let check = |judged| check_round(&plan_of(removed, added), &index_of("a"), &listing(source), judged);
        assert_eq!(check(JudgedPartitions::All).is_ok(), passes, "{source}: -{removed} +{added}");
        assert!(check(JudgedPartitions::Held).is_ok());
    }
    let reused = SourceListing { reused_fields: ["dt".to_owned()].into(), ..listing("c") };
    assert!(check_round(&plan_of("", "c"), &index_of("a"), &reused, JudgedPartitions::All).is_err());
}

#[test]
fn removed_rows_do_not_return_under_another_spec() {
    let removed = source_files("a").remove(0);
    let mut plan = plan_of("", "b");
    planned_round(&mut plan).held = vec![removed.partition.clone()];
    let mut index = index_of("");
    assert!(check_round(&plan, &index, &listing("b"), JudgedPartitions::Held).is_err());
    index.held_files = vec![(removed.partition.clone(), [removed.id()].into())];
    assert!(check_round(&plan, &index, &listing("b"), JudgedPartitions::Held).is_err());
    assert!(check_round(&plan, &index, &listing("ab"), JudgedPartitions::Held).is_ok());
}

#[test]
fn held_rows_do_not_return_under_other_partition_columns() {
    let mut plan = round(first_copy(), "", &[]);
    planned_round(&mut plan).held = vec![vec![Some("9".to_owned())]];
    let index = TableIndex::before(&plan, Run(1));
    assert!(check_round(&plan, &index, &listing(""), JudgedPartitions::All).is_ok());
    plan.source.columns[0].partition = true;
    assert!(check_round(&plan, &index, &listing(""), JudgedPartitions::All).is_err());
}

#[test]
fn a_rollback_takes_back_both_ends_of_a_move_or_neither() {
    let table = json!({
        "metadata_location": "", "metadata_hash": Hash256::default(), "uuid": uuid(1), "files": 0, "rows": 0, "bytes": 0,
    });
    let record = json!({
        "number": 1, "openedAt": 0, "partitions": PartitionChanges::default(), "postponed": 0, "changesSchema": false,
        "hasCompaction": false, "rowsRemoved": 0, "table": TableState::default(), "evidence": TableEvidence::default(),
        "staged": { "table": table, "base": head(), "version": head().version, "marker": "", "updates": [] },
        "follow": [], "undo": [GroupChange { removed: ids("b"), added: groups("a") }],
    });
    let records = [serde_json::from_value(record).unwrap()];
    for (after, passes) in [("ac", true), ("abc", false), ("c", false), ("b", true)] {
        let change = FinishedChange {
            plan: &plan_of("", ""),
            index: &index_of(after),
            removed: &[],
            added: &[],
            target: &FileDelta::default(),
            rejects: &FileDelta::default(),
        };
        assert_eq!(check_restored(change, index_of("bc"), &records).is_ok(), passes, "{after}");
    }
}
