use GroupKind::{Copied, Others};
use skein_model::data_plane::{FileMatch, FileReading};
use skein_model::plan::change::ChangeMode;
use skein_model::sums::RowSum;

use super::*;
use crate::fixture::{files, index};

/// What others have done to a table with Skein's `a1` and `b1`. An open one also has their `a0`.
#[derive(Default)]
struct Commit {
    removed: &'static str,
    added: &'static str,
    /// The sum of each new file. Skein's have 7.
    sum: u128,
    /// How many of Skein's rows a search finds in each new file.
    found: &'static [u64],
    /// New files that came with a commit of their own.
    apart: &'static str,
}

/// The kinds of the groups that are accepted, or `None` for a pause; and whether a repair is allowed.
fn verdict(is_open: bool, commit: &Commit) -> (Option<Vec<(GroupKind, bool)>>, bool) {
    let groups = [(Copied, "a1"), (Copied, "b1"), (Others, "a0")];
    let index = index(is_open.then_some(ChangeMode::Append), &groups[..2 + usize::from(is_open)]);
    let missing = files(commit.removed).into_iter().map(|file| file.location).collect();
    let mut survey = Survey { missing, unknown: files(commit.added), ..Survey::default() };
    if !commit.removed.is_empty() && !commit.removed.contains("a0") {
        let together = survey.unknown.iter().filter(|file| !files(commit.apart).contains(file));
        survey.written_over = together.map(|file| file.location.clone()).collect();
    }
    let mut changes = Changes::of(JudgedTable { index: &index, output: Output::Target, guests: &[] }, &survey);
    let all = RowSum { rows: 10, sum: Sum128(commit.sum) };
    let reading = |file: TargetFile| (file.location, FileReading::Read { stamp: String::new(), rows: Some(all) });
    let readings = changes.files_to_sum().into_iter().map(reading).collect();
    for search in changes.searches(&readings) {
        let matches = commit.found.iter().map(|rows| FileMatch { all, found: RowSum { rows: *rows, ..all } });
        changes.found(search.number, Ok(matches.collect()));
    }
    let accepted = changes.conclude(&readings, Run(2));
    let kinds = accepted.change.added.iter().map(|group| (group.kind, group.is_mixed())).collect();
    (accepted.refusal.is_none().then_some(kinds), accepted.against_repair.is_none())
}

#[test]
fn a_table_of_skein_alone_accepts_nothing_but_a_compaction() {
    let compaction = Commit { removed: "a1", added: "a2", sum: 7, ..Commit::default() };
    assert_eq!(verdict(false, &compaction).0, Some(vec![(Copied, false)]));
    let pausing = [
        ("an update", Commit { sum: 8, ..compaction }),
        ("an insert", Commit { removed: "", ..compaction }),
        ("a delete", Commit { added: "", ..compaction }),
        ("the rows in another partition", Commit { added: "b2", ..compaction }),
        ("the rows twice", Commit { added: "a2 a3", ..compaction }),
    ];
    for (case, commit) in pausing {
        assert_eq!(verdict(false, &commit), (None, true), "{case}");
    }
}

#[test]
fn an_open_table_accepts_everything_that_keeps_skeins_rows_and_no_repair_removes_rows_of_others() {
    let commit = |removed, added, found| Commit { removed, added, sum: 8, found, apart: "" };
    let cases = [
        ("an insert", commit("", "a2", &[]), Some(vec![(Others, false)]), true),
        ("a delete of their rows", commit("a0", "", &[]), Some(vec![]), true),
        ("a compaction apart", commit("a0 a1", "a2 a3", &[10, 0]), Some(vec![(Copied, false), (Others, false)]), true),
        ("a compaction together", commit("a0 a1", "a2 a3", &[4, 6]), Some(vec![(Copied, true)]), true),
        ("an update of Skein's rows", commit("a1", "a2", &[9]), None, true),
        ("a delete of Skein's rows", commit("b1", "", &[]), None, true),
        ("an update within a compaction", commit("a0 a1", "a2 a3", &[4, 5]), None, false),
        ("an update and an insert", commit("b1", "b2 b3", &[9, 0]), None, false),
    ];
    for (case, commit, groups, may_repair) in cases {
        assert_eq!(verdict(true, &commit), (groups, may_repair), "{case}");
    }
}

#[test]
fn a_repair_keeps_rows_that_others_have_inserted_in_another_commit_than_their_delete() {
    let index = index(Some(ChangeMode::Append), &[(Copied, "a1")]);
    let survey = Survey { missing: vec![files("a1").remove(0).location], unknown: files("a2"), ..Survey::default() };
    let mut changes = Changes::of(JudgedTable { index: &index, output: Output::Target, guests: &[] }, &survey);
    let all = RowSum { rows: 10, sum: Sum128(8) };
    changes.found(0, Ok(vec![FileMatch { all, found: RowSum::default() }]));
    let accepted = changes.conclude(&FileReadings::new(), Run(2));
    assert!(accepted.refusal.is_some() && accepted.against_repair.is_none());
    let groups: Vec<_> = accepted.change.added.into_iter().map(|group| (group.kind, group.files)).collect();
    assert_eq!(groups, [(Others, files("a2"))]);

    let rewritten_later = Commit { removed: "a1", added: "a2", sum: 8, found: &[9], apart: "a2" };
    assert_eq!(verdict(true, &rewritten_later), (None, false));
}

#[test]
fn a_repair_is_refused_where_an_expired_snapshot_may_have_updated_skeins_rows() {
    let index = index(Some(ChangeMode::Append), &[(Copied, "a1")]);
    let mut survey =
        Survey { missing: vec![files("a1").remove(0).location], unknown: files("a2"), ..Survey::default() };
    survey.without_history.insert(files("a2").remove(0).location);
    let mut changes = Changes::of(JudgedTable { index: &index, output: Output::Target, guests: &[] }, &survey);
    changes.found(0, Ok(vec![FileMatch { all: RowSum { rows: 10, sum: Sum128(8) }, found: RowSum::default() }]));
    let accepted = changes.conclude(&FileReadings::new(), Run(2));
    assert!(accepted.against_repair.unwrap().contains("has expired"));
    assert_eq!(accepted.change.added, []);
}

#[test]
fn checksums_tell_a_compaction_from_an_insert_when_the_replaced_files_are_gone() {
    let index = index(Some(ChangeMode::Append), &[(Copied, "a1")]);
    let survey = Survey { missing: vec![files("a1").remove(0).location], unknown: files("a2 a3"), ..Survey::default() };
    let mut changes = Changes::of(JudgedTable { index: &index, output: Output::Target, guests: &[] }, &survey);
    changes.found(0, Err("it is missing".to_owned()));
    let judged = |sums: [u128; 2]| {
        let reading =
            |sum| FileReading::Read { stamp: String::new(), rows: Some(RowSum { rows: 10, sum: Sum128(sum) }) };
        let locations = changes.files_of_failed_searches().into_iter().map(|file| file.location);
        changes.conclude(&locations.zip(sums.map(reading)).collect(), Run(2))
    };
    let groups: Vec<_> = judged([3, 7]).change.added.into_iter().map(|group| (group.kind, group.files)).collect();
    assert_eq!(groups, [(Copied, files("a3")), (Others, files("a2"))]);
    assert!(judged([3, 8]).refusal.is_some());
}

#[test]
fn equal_rows_that_another_load_has_written_stay_its_own() {
    let index = index(Some(ChangeMode::Upsert), &[(Copied, "a1")]);
    let source = &index.rules.source.dataset;
    let guest = MigrationId::derive(&"other".into(), skein_model::ids::Generation(1), source);
    let theirs = TargetFile { location: format!("/t/data/{guest}/1/1-0.0-1-0.parquet"), ..files("a2").remove(0) };
    let equal = RowSum { rows: 10, sum: Sum128(7) };
    let guests = [guest];
    // Without further rows, the sums decide. With them, a search does.
    for further in ["", "a3"] {
        let unknown = [vec![theirs.clone()], files(further)].concat();
        let survey = Survey { missing: vec![files("a1").remove(0).location], unknown, ..Survey::default() };
        let mut changes = Changes::of(JudgedTable { index: &index, output: Output::Target, guests: &guests }, &survey);
        let reading = FileReading::Read { stamp: String::new(), rows: Some(equal) };
        let readings = [(theirs.location.clone(), reading)].into_iter().collect();
        for search in changes.searches(&readings) {
            let found = |file: &TargetFile| if *file == theirs { equal } else { RowSum::default() };
            let matches = search.candidates.iter().map(|file| FileMatch { all: equal, found: found(file) });
            changes.found(search.number, Ok(matches.collect()));
        }
        let accepted = changes.conclude(&readings, Run(2));
        let skein_model::problem::Problem { why, next, .. } = accepted.problem(&index.rules.target.name).unwrap();
        assert!(why.contains("another load"), "{further}");
        assert!(next.contains("`skein rollback`"), "{next}");
        assert!(!next.contains("--repair"), "{next}");
        assert!(accepted.against_repair.is_some(), "{further}");
        assert_eq!(accepted.change.removed, [], "{further}");
    }
}

#[test]
fn a_displaced_file_that_returns_is_no_compaction_even_if_its_rows_are_equal() {
    let index = index(Some(ChangeMode::Upsert), &[(Copied, "a1"), (GroupKind::Displaced, "a0")]);
    let survey = Survey { missing: vec![files("a1").remove(0).location], unknown: files("a0"), ..Survey::default() };
    let changes = Changes::of(JudgedTable { index: &index, output: Output::Target, guests: &[] }, &survey);
    let reading = FileReading::Read { stamp: String::new(), rows: Some(RowSum { rows: 10, sum: Sum128(7) }) };
    let accepted = changes.conclude(&[(files("a0").remove(0).location, reading)].into_iter().collect(), Run(2));
    assert!(accepted.refusal.unwrap().contains("that Skein had replaced"));
    assert!(accepted.change.added.iter().all(|group| group.kind != Copied));
}

#[test]
fn a_group_is_skeins_alone_again_when_the_compaction_that_mixed_it_is_undone() {
    let mut index = index(Some(ChangeMode::Append), &[(Copied, "a2")]);
    index.groups[0].mixed_in.insert(files("a").remove(0).partition, RowSum { rows: 10, sum: Sum128(3) });
    index.groups[0].unmixed = files("a1");
    let survey = Survey { missing: vec![files("a2").remove(0).location], unknown: files("a0 a1"), ..Survey::default() };
    let table = JudgedTable { index: &index, output: Output::Target, guests: &[] };
    let accepted = Changes::of(table, &survey).conclude(&FileReadings::new(), Run(2));
    assert_eq!((accepted.refusal, accepted.has_other_rows), (None, false));
    let groups: Vec<_> =
        accepted.change.added.into_iter().map(|one| (one.kind, one.is_mixed(), one.sum, one.files)).collect();
    assert_eq!(groups, [(Copied, false, Some(Sum128(4)), files("a1")), (Others, false, None, files("a0"))]);
}

#[test]
fn a_mixed_group_is_also_parted_by_files_that_the_index_never_had() {
    let theirs = RowSum { rows: 10, sum: Sum128(3) };
    let mut index = index(Some(ChangeMode::Append), &[(Copied, "a2")]);
    index.groups[0].files[0].rows = 20;
    index.groups[0].mixed_in.insert(files("a").remove(0).partition, theirs);
    index.groups[0].unmixed = files("a1");
    let survey = Survey { missing: vec![files("a2").remove(0).location], unknown: files("a0 a3"), ..Survey::default() };
    let readings = [theirs, RowSum { sum: Sum128(4), ..theirs }]
        .map(|rows| FileReading::Read { stamp: String::new(), rows: Some(rows) });
    let readings = survey.unknown.iter().map(|file| file.location.clone()).zip(readings).collect();
    let table = JudgedTable { index: &index, output: Output::Target, guests: &[] };
    let added = Changes::of(table, &survey).conclude(&readings, Run(2)).change.added;
    let groups: Vec<_> = added.into_iter().map(|one| (one.kind, one.is_mixed(), one.sum, one.files)).collect();
    assert_eq!(groups, [(Copied, false, Some(Sum128(4)), files("a3")), (Others, false, None, files("a0"))]);
}

#[test]
fn a_file_of_skein_may_return_only_out_of_a_mixed_group_that_had_it() {
    let mut index = index(Some(ChangeMode::Append), &[(Copied, "a2")]);
    let location = format!("/t/data/{}/1/1-0.0-1-0.parquet", index.rules.migration);
    let own = TargetFile { location, ..files("a1").remove(0) };
    let survey =
        Survey { missing: vec![files("a2").remove(0).location], unknown: vec![own.clone()], ..Survey::default() };
    let returned = |index: &TableIndex| {
        Changes::of(JudgedTable { index, output: Output::Target, guests: &[] }, &survey).returned.len()
    };
    assert_eq!(returned(&index), 1);
    index.groups[0].mixed_in.insert(own.partition.clone(), RowSum { rows: 1, sum: Sum128(3) });
    index.groups[0].unmixed = [vec![own], files("b1")].concat();
    assert_eq!(returned(&index), 0);
}

#[test]
fn a_table_of_rejects_is_ahead_only_by_a_commit_of_its_own_migration() {
    let index = index(None, &[]);
    let own = Survey { last_writer: Some(index.rules.migration.to_string()), ..Survey::default() };
    assert!(is_round_ahead(&index, Some("4:1"), &own, 4));
    assert!(is_round_ahead(&index, None, &Survey { unknown: files("a1"), ..own.clone() }, 4));
    assert!(!is_round_ahead(&index, Some("3:1"), &own, 4));
    assert!(!is_round_ahead(&index, Some("4:1"), &Survey { unknown: files("a1"), ..Survey::default() }, 4));
}
