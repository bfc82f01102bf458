use ChangeMode::{Append, ReplacePartitions, Upsert};
use GroupKind::{Carried, Copied, Displaced, Lost, Others};
use skein_model::plan::change::{TableDefinition, TableLayout};

use super::*;
use crate::fixture::{file, files, head, index, plan, uuid};

/// The table with these files, after a commit of others.
fn table(names: &str) -> ExistingTable {
    let definition = TableDefinition { schema: String::new(), spec: String::new() };
    let layout = TableLayout {
        location: String::new(),
        format_version: 2,
        columns: Vec::new(),
        partitioning: Vec::new(),
        definition,
    };
    let mut table =
        ExistingTable { head: head(), layout: Ok(layout), files: files(names), deletes: Vec::new(), odd_file: None };
    table.head.sequence += 1;
    table
}

fn with_deletes(names: &str, partition: &str) -> ExistingTable {
    ExistingTable { deletes: vec![(Some(file(partition).partition), "deletes".to_owned())], ..table(names) }
}

/// The verdict on a first change that adds `a1`, and removes `a0` unless it appends.
fn verdict(mode: ChangeMode, table: Option<&ExistingTable>) -> &'static str {
    let plan = plan(Some(mode));
    let delta =
        FileDelta { added: vec![file("a1").to_staged()], removed: files(if mode == Append { "" } else { "a0" }) };
    match fit(&plan, plan.change.as_ref().unwrap(), &delta, table) {
        ChangeFit::Fits(new) if new.is_empty() => "fits",
        ChangeFit::Fits(_) => "compare keys",
        ChangeFit::Overtaken(_) => "plan again",
        ChangeFit::Refused(_) => "pause",
    }
}

#[test]
fn a_change_is_committed_only_on_commits_of_others_that_it_does_not_undo() {
    let (mut replaced, mut evolved) = (table("a0 b0"), table("a0 b0"));
    replaced.head.uuid = uuid(2);
    evolved.head.version.schema += 1;
    let cases = [
        ("the same files", Some(table("a0 b0")), ["fits", "fits", "fits"]),
        ("a file elsewhere", Some(table("a0 b0 b2")), ["fits", "fits", "compare keys"]),
        ("a file in its partition", Some(table("a0 a2 b0")), ["fits", "pause", "compare keys"]),
        ("a compaction elsewhere", Some(table("a0 b2")), ["fits", "fits", "plan again"]),
        ("a compaction of its partition", Some(table("a2 b0")), ["fits", "pause", "plan again"]),
        ("deletes elsewhere", Some(with_deletes("a0 b0", "b")), ["fits", "fits", "pause"]),
        ("deletes in its partition", Some(with_deletes("a0 b0", "a")), ["fits", "pause", "pause"]),
        ("its own file is there", Some(table("a0 a1 b0")), ["pause"; 3]),
        ("another schema", Some(evolved), ["pause"; 3]),
        ("another table", Some(replaced), ["pause"; 3]),
        ("no table", None, ["pause"; 3]),
    ];
    for (case, table, verdicts) in cases {
        assert_eq!([Append, ReplacePartitions, Upsert].map(|mode| verdict(mode, table.as_ref())), verdicts, "{case}");
    }
}

#[test]
fn an_undo_takes_out_its_own_files_and_returns_the_displaced_ones_unless_that_undoes_others() {
    let groups = [(Copied, "a1"), (Carried, "a2"), (Displaced, "a0"), (Others, "b0")];
    let upserted = index(Some(Upsert), &groups);
    let undone = FileDelta { added: vec![file("a0").to_staged()], removed: files("a1 a2") };
    assert_eq!(undo(&upserted, &table("a1 a2 b0 b1")), Ok(undone));
    assert_eq!(undo(&upserted, &table("a0 a1 a2")).unwrap().added, []);

    let mut mixed = upserted.clone();
    mixed.groups[0].mixed_in.insert(String::new(), Default::default());
    let refused = [
        (upserted.clone(), table("a1 a3 b0"), "rewritten or removed 1 of its 2"),
        (upserted, with_deletes("a1 a2 b0", "a"), "would come back"),
        (mixed, table("a1 a2 b0"), "together with rows of their own"),
        (index(Some(Upsert), &[(Copied, "a1"), (Lost, "a2")]), table("a1"), "together with rows of their own"),
    ];
    for (index, table, why) in refused {
        assert!(undo(&index, &table).unwrap_err().contains(why), "{why}");
    }
}

#[test]
fn a_rollback_compares_the_keys_of_all_files_that_were_never_in_the_table_together() {
    let comparisons = |returning: &str, staying: &str| {
        let earlier = keys(&files("a0 a1 b0"));
        doubled_keys::FilesAfterRollback { returning: files(returning), staying: files(staying), earlier }.comparisons()
    };
    assert_eq!(comparisons("a0 a1", "b0"), []);
    assert_eq!(comparisons("", "b0 c1 c2"), []);
    let all = comparisons("a0 a1 d1 d2 d3", "b0 c1");
    assert_eq!(all.len(), 3);
    let apart = ["a0", "c1", "d1", "d2", "d3"].map(file);
    for (position, one) in apart.iter().enumerate() {
        for other in &apart[..position] {
            let mut sides = all.iter().map(|pair| (pair.smaller.contains(one), pair.smaller.contains(other)));
            assert!(sides.any(|(first, second)| first != second), "{} {}", one.location, other.location);
        }
    }
}
