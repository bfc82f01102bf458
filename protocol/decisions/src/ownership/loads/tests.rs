use skein_model::data_plane::BatchResult;
use skein_model::hash::Hash256;
use skein_model::ids::{Run, TableName};
use skein_model::plan::change::ChangeMode;
use skein_model::plan::{PlannedRule, Rule};
use skein_model::round::{FileGroup, GroupId, GroupKind, GroupSource, PlannedRound};
use skein_model::source::{SourceColumn, SourceFile};
use skein_model::sums::{RowSum, SourceEvidence, Sum128};
use skein_model::types::DataType;

use super::earlier::statement_of_policies;
use super::*;
use crate::index::TableIndex;
use crate::index::groups::FileSums;
use crate::{fixture, rules};

fn other() -> MigrationId {
    fixture::migration().in_ledger(&Hash256::of(b"another ledger"))
}

fn plan(mode: ChangeMode, location: &str) -> Plan {
    let mut plan = fixture::plan(Some(mode));
    plan.migration = plan.migration.in_ledger(&Hash256::of(b"this ledger"));
    plan.source.location = location.to_owned();
    plan
}

fn table(properties: &[(String, &str)]) -> Ownership {
    let properties = properties.iter().map(|(name, value)| (name.clone(), (*value).to_owned())).collect();
    Ownership { properties, ..Ownership::default() }
}

fn verdict(plan: &Plan, table: &Ownership, index: Option<&TableIndex>, rows: &LoadedRows) -> Result<(), Problem> {
    admit(&State::default(), None, plan, table)?.iter().try_for_each(|load| load.check(plan, index, rows))
}

fn with_rows(plan: &Plan, table: &Ownership, rows: &LoadedRows) -> Result<(), Problem> {
    verdict(plan, table, None, rows)
}

fn is_refused(plan: &Plan, table: &Ownership) -> bool {
    with_rows(plan, table, &LoadedRows::default()).is_err()
}

/// The verdict on `plan` if the ledger has the index of the table's other load.
fn check_known_load(plan: &Plan, known: &TableIndex, stated: &Ownership) -> Result<(), Problem> {
    let mut table = table(&[(marker_property(other()), "1"), (loaded_from::property(other()), "/old/jan")]);
    table.properties.extend(stated.properties.clone());
    verdict(plan, &table, Some(known), &LoadedRows::default())
}

fn state_what_is_advised(refusal: &Problem, properties: &mut BTreeMap<String, String>) {
    let name = refusal.next.split(' ').find(|word| word.starts_with(loaded_from::DISJOINT)).unwrap();
    properties.insert(name.to_owned(), "true".to_owned());
}

#[test]
fn an_append_is_refused_if_an_unknown_migration_has_loaded_any_part_of_its_source() {
    let id = other().to_string();
    for sign in [(marker_property(other()), "3:abc"), ("skein.migration".to_owned(), id.as_str())] {
        let table = table(&[sign, (loaded_from::property(other()), "/old/jan\ns3://bucket/t")]);
        for location in ["/old/jan", "file:///old/jan/", "/old/jan/dt=1", "/old", "s3a://bucket/t"] {
            assert!(is_refused(&plan(ChangeMode::Append, location), &table), "{location}");
            assert!(!is_refused(&plan(ChangeMode::Upsert, location), &table), "{location}");
            assert!(!is_refused(&plan(ChangeMode::ReplacePartitions, location), &table), "{location}");
        }
        for location in ["/old/feb", "/old/january", "s3://other/t"] {
            assert!(!is_refused(&plan(ChangeMode::Append, location), &table), "{location}");
        }
    }
}

#[test]
fn a_load_that_is_rolled_back_or_that_a_person_has_cleared_can_be_repeated() {
    for (marker, recorded) in [("1 rolled back", "/old/jan"), ("1", "none")] {
        let table = table(&[(marker_property(other()), marker), (loaded_from::property(other()), recorded)]);
        assert!(!is_refused(&plan(ChangeMode::Append, "/old/jan"), &table), "{marker}");
    }
}

#[test]
fn a_load_without_a_record_refuses_appends_until_a_person_names_its_source() {
    let mut table = table(&[(marker_property(other()), "1")]);
    assert!(is_refused(&plan(ChangeMode::Append, "/old/feb"), &table));
    table.properties.insert("skein.loaded-from.earlier".to_owned(), "/old/jan".to_owned());
    assert!(!is_refused(&plan(ChangeMode::Append, "/old/feb"), &table));
    assert!(is_refused(&plan(ChangeMode::Append, "/old/jan"), &table));
}

#[test]
fn a_source_is_recognised_by_its_files_after_it_has_moved() {
    let recorded = loaded_from::value(&plan(ChangeMode::Append, "/old/jan"), "");
    let table = table(&[(marker_property(other()), "1"), (loaded_from::property(other()), &recorded)]);
    let mut moved = plan(ChangeMode::Append, "/archive/jan");
    assert!(is_refused(&moved, &table));
    moved.source.files.update(|file| file.version.push('2'));
    assert!(is_refused(&moved, &table), "the files were moved to another disk");
    moved.source.files.update(|file| file.modified_nanos += 1);
    assert!(!is_refused(&moved, &table), "other files of the same names and sizes");
}

#[test]
fn a_window_needs_a_statement_beside_a_load_without_digests() {
    let first = plan(ChangeMode::Append, "/old/jan");
    let recorded = loaded_from::value(&first, "");
    let table = table(&[(marker_property(other()), "1"), (loaded_from::property(other()), &recorded)]);
    let mut window = plan(ChangeMode::Append, "/archive/jan");
    window.source.reading.window = Some("dt = '2'".to_owned());
    window.source.files.update(|file| file.path.push('2'));
    assert!(is_refused(&window, &table));
    assert!(!is_refused(&window, &table_with(&[10])));
}

fn rows(sum: u128) -> RowSum {
    RowSum { rows: 2, sum: Sum128(sum) }
}

/// The digests of a load whose files have these checksums.
fn loaded_on(index: &TableIndex, plan: &Plan, files: &[u128]) -> LoadedRows {
    LoadedRows::of(plan, plan.change_mode(), index, &[result_of(plan, files)])
}

fn result_of(plan: &Plan, files: &[u128]) -> BatchResult {
    // Some tests name more checksums than their plan has files.
    let ids = plan.source.files.iter().map(|file| file.id()).chain(0..);
    let mut result =
        BatchResult { file_sums: ids.zip(files.iter().copied().map(rows)).collect(), ..BatchResult::default() };
    result.evidence.summed = true;
    result.evidence.source = files.iter().copied().map(rows).sum();
    result.evidence.found = result.evidence.source;
    if !plan.merged.is_empty() {
        for (file, (_, read)) in (0..).zip(result.file_sums.clone()) {
            let dataset = plan.table_of(file).unwrap().0.dataset.clone();
            result.evidence.sources.push(SourceEvidence { dataset, read, kept: read });
        }
    }
    result
}

fn loaded(plan: &Plan, files: &[u128]) -> LoadedRows {
    loaded_on(&TableIndex::before(plan, Run(1)), plan, files)
}

/// Gives `plan` files with these sorted paths. In a merge, each begins with its table.
fn with_files(mut plan: Plan, paths: &[&str]) -> Plan {
    let sample = plan.source.files.at(0);
    let file = |path: &str| SourceFile { path: path.to_owned(), ..sample.clone() };
    plan.source.files = paths.iter().copied().map(file).collect();
    let mut tables: BTreeMap<&str, Vec<SourceFile>> = BTreeMap::new();
    for (table, path) in paths.iter().filter_map(|path| path.strip_prefix("shop.")?.split_once('/')) {
        tables.entry(table).or_default().push(file(path));
    }
    for (table, files) in tables {
        let mut source = plan.source.clone();
        source.dataset = TableName::new("shop", table);
        source.files = files.into_iter().collect();
        plan.merged.push(source);
    }
    plan
}

/// The verdict on a round of `later` after `first`, whose files leave the table if the round `replaces` them.
fn check_round(first: (&Plan, &[u128]), later: (&Plan, &[u128]), replaces: bool) -> Result<(), Problem> {
    let mut table = Ownership::default();
    table.properties.extend(loaded(first.0, first.1).record(first.0, &table));
    let mut round = PlannedRound::empty(1, fixture::head());
    if replaces {
        round.replaced.push(GroupId(Run(1), 0));
    }
    let mut plan = later.0.clone();
    rules::into_round(&mut plan, round);
    check_repeats(&plan, &loaded_on(&index_with_sums(first.0, first.1), &plan, later.1), &table)
}

/// A table into which another ledger has appended files with these checksums.
fn table_with(files: &[u128]) -> Ownership {
    let paths: Vec<String> = (0..files.len()).map(|number| format!("{number:04}")).collect();
    let first = Plan { migration: other(), ..plan(ChangeMode::Append, "/inbox") };
    let first = with_files(first, &Vec::from_iter(paths.iter().map(String::as_str)));
    let mut table = table(&[(marker_property(other()), "1"), (loaded_from::property(other()), "/inbox")]);
    table.properties.extend(loaded(&first, files).record(&first, &table));
    table
}

#[test]
fn a_copy_is_refused_if_it_has_the_rows_of_an_earlier_load_or_of_one_of_its_files() {
    let table = table_with(&[10, 20, 40]);
    let copy = plan(ChangeMode::Append, "/archive");
    for (files, is_refused) in
        [(&[10, 20, 40][..], true), (&[20], true), (&[7, 40], true), (&[1, 2, 67], true), (&[7, 8], false)]
    {
        assert_eq!(with_rows(&copy, &table, &loaded(&copy, files)).is_err(), is_refused, "{files:?}");
    }
}

#[test]
fn a_statement_allows_equal_rows_for_the_rounds_of_both_loads_and_for_no_third_one() {
    let mut table = table_with(&[10]);
    let second = plan(ChangeMode::Append, "/archive");
    let rows = loaded(&second, &[10]);
    state_what_is_advised(&with_rows(&second, &table, &rows).unwrap_err(), &mut table.properties);
    assert_eq!(with_rows(&second, &table, &rows), Ok(()));

    table.properties.extend(record(&second, &table));
    table.properties.extend(rows.record(&second, &table));
    table.properties.insert(marker_property(second.migration), "1".to_owned());
    let third = Plan { migration: fixture::migration(), ..second };
    assert!(with_rows(&third, &table, &rows).is_err());

    table.properties.remove(&marker_property(other()));
    let first = Plan { migration: other(), ..plan(ChangeMode::Append, "/inbox") };
    assert_eq!(with_rows(&first, &table, &rows), Ok(()));
}

#[test]
fn each_file_of_a_large_load_is_recognised_and_a_larger_one_needs_a_statement() {
    let next = plan(ChangeMode::Append, "/archive");
    let table = table_with(&Vec::from_iter(1..1_000));
    assert!(table.properties.values().all(|value| value.len() <= 2048));
    for file in [1, 500, 999] {
        assert!(with_rows(&next, &table, &loaded(&next, &[file, 7_000])).is_err(), "{file}");
    }
    let new_rows = loaded(&next, &[7_000]);
    assert_eq!(with_rows(&next, &table, &new_rows), Ok(()));

    let mut table = table_with(&Vec::from_iter(1..6_000));
    state_what_is_advised(&with_rows(&next, &table, &new_rows).unwrap_err(), &mut table.properties);
    assert_eq!(with_rows(&next, &table, &new_rows), Ok(()));
}

#[test]
fn a_merge_that_withholds_a_column_records_no_digest_of_a_source_table() {
    let mut merge = with_files(fixture::plan(None), &["shop.a/1", "shop.b/1"]);
    merge.target.columns.remove(0);
    let mut table = Ownership::default();
    table.properties.extend(loaded(&merge, &[10, 20]).record(&merge, &table));
    let recorded = LoadedRows::recorded(merge.migration, &table);
    assert_eq!(recorded.parts.iter().filter(|part| part.file.is_some()).count(), 2);
    assert!(recorded.parts.iter().all(|part| part.table.is_none() || part.file.is_some()));
}

#[test]
fn equal_files_need_a_statement_in_an_append_and_none_in_a_plain_copy() {
    let paths = ["feb", "jan", "jan (1)"];
    let mut table = Ownership::default();
    let copy = with_files(fixture::plan(None), &paths);
    assert_eq!(check_repeats(&copy, &loaded(&copy, &[1, 2, 2]), &table), Ok(()));

    let append = with_files(plan(ChangeMode::Append, "/inbox"), &paths);
    assert_eq!(check_repeats(&append, &loaded(&append, &[1, 2, 4]), &table), Ok(()));
    let rows = loaded(&append, &[1, 2, 2]);
    let refusal = check_repeats(&append, &rows, &table).unwrap_err();
    assert!(refusal.why.contains("jan has the same row count and checksum as the file jan (1)"), "{refusal}");

    state_what_is_advised(&refusal, &mut table.properties);
    assert_eq!(check_repeats(&append, &rows, &table), Ok(()));
    let other_folder = with_files(plan(ChangeMode::Append, "/archive"), &paths);
    assert!(check_repeats(&other_folder, &rows, &table).is_err());
}

#[test]
fn a_round_appends_the_rows_of_a_published_file_only_if_that_file_leaves() {
    let first = with_files(plan(ChangeMode::Append, "/inbox"), &["jan"]);
    let later = with_files(plan(ChangeMode::Append, "/inbox"), &["jan (1)"]);
    assert!(check_round((&first, &[1]), (&later, &[1]), false).is_err());
    assert_eq!(check_round((&first, &[1]), (&later, &[2]), false), Ok(()));
    assert_eq!(check_round((&first, &[1]), (&later, &[1]), true), Ok(()), "the file was renamed");
}

#[test]
fn a_copy_is_recognised_after_a_round_without_a_commit_has_found_its_original_renamed() {
    let append = |path| with_files(plan(ChangeMode::Append, "/inbox"), &[path]);
    let mut table = Ownership::default();
    table.properties.extend(loaded(&append("jan"), &[1]).record(&append("jan"), &table));
    let mut round = append("jan (1)");
    rules::into_round(&mut round, PlannedRound::empty(2, fixture::head()));
    let rows = loaded_on(&index_with_sums(&append("january"), &[1]), &round, &[1]);
    assert!(check_repeats(&round, &rows, &table).is_err());
}

#[test]
fn a_copy_of_the_oldest_of_very_many_files_is_recognised() {
    let paths: Vec<String> = (0..6_000).map(|number| format!("{number:04}")).collect();
    let first = with_files(plan(ChangeMode::Append, "/inbox"), &Vec::from_iter(paths.iter().map(String::as_str)));
    let later = with_files(plan(ChangeMode::Append, "/inbox"), &["0000 (1)"]);
    let sums = Vec::from_iter(1..=6_000);
    assert!(check_round((&first, &sums), (&later, &[1]), false).is_err());
    assert_eq!(check_round((&first, &sums), (&later, &[7_000]), false), Ok(()));
}

#[test]
fn a_touched_file_is_no_copy_of_itself_and_returns() {
    let append = |path| with_files(plan(ChangeMode::Append, "/inbox"), &[path]);
    let mut table = Ownership::default();
    table.properties.extend(loaded(&append("jan"), &[1]).record(&append("jan"), &table));
    for leaving in ["jan", "jan, touched once"] {
        let mut round = append("jan, touched");
        let replaced = vec![GroupId(Run(1), 0)];
        rules::into_round(&mut round, PlannedRound { replaced, ..PlannedRound::empty(2, fixture::head()) });
        let rows = loaded_on(&index_with_sums(&append(leaving), &[1]), &round, &[1]);
        assert_eq!(check_repeats(&round, &rows, &table), Ok(()), "{leaving}");
        assert!(rows.returning()(append(leaving).source.files.at(0).id()), "{leaving}");
    }
}

#[test]
fn equal_files_that_are_published_may_be_read_again() {
    let both = with_files(plan(ChangeMode::Append, "/inbox"), &["jan", "jan (1)"]);
    assert_eq!(check_round((&both, &[1, 1]), (&both, &[1, 1]), true), Ok(()));
}

#[test]
fn a_merge_compares_the_files_of_different_tables_only() {
    let merge = |paths: &[&str]| with_files(fixture::plan(None), paths);
    let first = merge(&["shop.a/1", "shop.a/2", "shop.b/1", "shop.b/2"]);
    let verdict = |files: &[u128]| check_repeats(&first, &loaded(&first, files), &Ownership::default());
    assert!(verdict(&[1, 2, 2, 8]).is_err());
    assert_eq!(verdict(&[1, 1, 4, 8]), Ok(()));

    let published = (&first, &[1, 2, 4, 8][..]);
    assert!(check_round(published, (&merge(&["shop.b/3"]), &[1]), false).is_err());
    assert_eq!(check_round(published, (&merge(&["shop.a/3"]), &[1]), false), Ok(()));
    assert_eq!(check_round(published, (&merge(&["shop.b/3"]), &[1]), true), Ok(()), "the file has moved");
}

#[test]
fn a_merge_of_tables_with_equal_rows_needs_a_statement_or_a_rule_for_duplicates() {
    let mut merge = with_files(fixture::plan(None), &["shop.t0/1", "shop.t1/1", "shop.t2/1"]);
    let verdict = |plan: &Plan, tables: &[u128]| check_repeats(plan, &loaded(plan, tables), &Ownership::default());
    assert_eq!(verdict(&merge, &[1, 2, 4]), Ok(()));
    let refusal = verdict(&merge, &[1, 2, 1]).unwrap_err();
    assert!(refusal.why.contains("shop.t0/1 has the same row count and checksum as the file shop.t2/1"), "{refusal}");

    let mut deduplicating = merge.clone();
    deduplicating.rules.push(PlannedRule { id: "clean".to_owned(), rule: Rule::DropExactDuplicates });
    assert_eq!(verdict(&deduplicating, &[1, 2, 1]), Ok(()));

    state_what_is_advised(&refusal, &mut merge.target.properties);
    assert_eq!(verdict(&merge, &[1, 2, 1]), Ok(()));
    assert!(verdict(&merge, &[1, 2, 2]).is_err());
}

fn file_of_other() -> TargetFile {
    fixture::file(&format!("data/{}/1/1-0.0-1-0.parquet", other()))
}

#[test]
fn a_rollback_that_the_owners_have_undone_does_not_free_the_source() {
    let table = table(&[(marker_property(other()), "1 rolled back"), (loaded_from::property(other()), "/old/jan")]);
    let mut plan = plan(ChangeMode::Append, "/old/jan");
    plan.change.as_mut().unwrap().files.push(file_of_other());
    assert!(is_refused(&plan, &table));
}

#[test]
fn a_migration_stops_when_another_ledger_has_loaded_its_source_unless_it_upserts() {
    let table = table(&[(marker_property(other()), "1"), (loaded_from::property(other()), "/old/jan")]);
    let stops = |mode, location: &str, new: &[TargetFile]| {
        let mut rules = fixture::plan(mode);
        rules.source.location = location.to_owned();
        rival(&State::default(), &rules, &table, new).is_some()
    };
    for mode in [None, Some(ChangeMode::Append), Some(ChangeMode::ReplacePartitions)] {
        assert!(stops(mode, "/old/jan", &[file_of_other()]), "{mode:?}");
        assert!(!stops(mode, "/old/feb", &[file_of_other()]), "{mode:?}");
    }
    assert!(!stops(Some(ChangeMode::ReplacePartitions), "/old/jan", &[]));
    assert!(!stops(Some(ChangeMode::Upsert), "/old/jan", &[file_of_other()]));
}

#[test]
fn no_first_change_is_planned_on_a_table_that_has_its_marker_already() {
    for mode in [ChangeMode::Append, ChangeMode::Upsert, ChangeMode::ReplacePartitions] {
        let plan = plan(mode, "/old/feb");
        assert!(is_refused(&plan, &table(&[(marker_property(plan.migration), "1")])));
        assert!(!is_refused(&plan, &table(&[(marker_property(plan.migration), "1 rolled back")])));
    }
}

#[test]
fn the_record_of_many_sources_stays_short_and_covers_each_of_them() {
    let mut plan = plan(ChangeMode::Append, "");
    let mut table = Ownership::default();
    let locations: Vec<String> = (0..300).map(|number| format!("s3://old/shop.db/orders_{number}")).collect();
    for location in &locations {
        plan.source.location.clone_from(location);
        table.properties.extend(record(&plan, &table));
    }
    let recorded = &table.properties[&loaded_from::property(plan.migration)];
    assert!(recorded.len() <= 2048);
    for location in locations {
        assert!(recorded.lines().any(|line| overlap(line, &location)));
    }
    assert!(!recorded.lines().any(|line| overlap(line, "s3://old/crm.db/people")));
}

/// The index of a migration that has copied all files of this plan.
fn index_of_known_load(loaded: &Plan) -> TableIndex {
    index_with_sums(loaded, &[])
}

/// The same, where the files have these checksums.
fn index_with_sums(loaded: &Plan, sums: &[u128]) -> TableIndex {
    let has_sums = !sums.is_empty();
    let sums = FileSums::of(loaded, &[result_of(loaded, sums)]);
    let mut group = FileGroup::new(GroupId(Run(1), 0), GroupKind::Copied, Vec::new());
    for (position, file) in (0..).zip(&loaded.source.files) {
        let digests = if has_sums { Vec::from_iter(sums.digest(loaded, position)) } else { Vec::new() };
        let files = vec![file.id()];
        group.sources.push(GroupSource { files, partition: file.partition, digests, ..GroupSource::default() });
    }
    TableIndex { groups: vec![group].into(), ..TableIndex::before(loaded, Run(1)) }
}

fn filtered(policy: &str, sql: Option<&str>) -> Plan {
    let mut plan = plan(ChangeMode::Append, "/old/jan");
    plan.policy = policy.into();
    let rule = sql.map(|sql| Rule::Filter { sql: sql.to_owned() });
    plan.rules.extend(rule.map(|rule| PlannedRule { id: "filter".to_owned(), rule }));
    plan
}

#[test]
fn a_partition_that_a_known_load_has_is_not_appended_again_under_any_filter() {
    for first in [None, Some("i < 5")] {
        for second in [None, Some("i < 5"), Some("i < 10")] {
            let known = index_of_known_load(&filtered("first", first));
            let verdict = check_known_load(&filtered("second", second), &known, &table(&[]));
            assert!(verdict.is_err(), "{first:?}, then {second:?}");
        }
    }
}

#[test]
fn a_refusal_offers_the_statement_only_beside_the_two_filters_that_it_is_about() {
    let known = index_of_known_load(&filtered("first", Some("i < 5")));
    let refusal = |sql| check_known_load(&filtered("second", sql), &known, &table(&[])).unwrap_err();
    let other_filter = refusal(Some("i > 3"));
    assert!(other_filter.why.contains("[i < 5]"));
    assert!(other_filter.why.contains("[i > 3]"));
    assert!(other_filter.next.contains("skein.disjoint."));
    for sql in [None, Some("i < 5")] {
        assert!(!refusal(sql).next.contains("skein.disjoint."), "{sql:?}");
    }
}

#[test]
fn a_statement_that_two_loads_share_no_row_holds_only_for_those_policies_and_filters() {
    let low = filtered("low", Some("i < 5"));
    let high = filtered("high", Some("i >= 5"));
    let stated = table(&[(statement_of_policies(&high, &low), "true")]);
    let is_allowed = |plan: &Plan, known: &Plan| check_known_load(plan, &index_of_known_load(known), &stated).is_ok();
    assert!(is_allowed(&high, &low));
    assert!(is_allowed(&low, &high));
    assert!(!is_allowed(&filtered("low", Some("i < 6")), &high));
    assert!(!is_allowed(&filtered("renamed", Some("i < 5")), &low));
    assert!(!is_allowed(&filtered("renamed", Some("i >= 5")), &low));
}

/// An append of one partition of `/old/jan`. Without a partition column, its values are the labels of an Iceberg table.
fn window_of(key: Option<&str>, values: &[&str]) -> Plan {
    let mut plan = plan(ChangeMode::Append, "/old/jan");
    plan.source.columns.retain(|column| !column.partition);
    let column = |name: &str| SourceColumn { name: name.to_owned(), data_type: DataType::Int, partition: true };
    plan.source.columns.extend(key.map(column));
    plan.source.reading.window = Some("a window".to_owned());
    plan.source.files.update(|file| file.partition = values.iter().map(|value| Some((*value).to_owned())).collect());
    plan
}

#[test]
fn a_known_load_allows_only_a_window_of_other_values_of_the_same_partition_columns() {
    let is_allowed =
        |first: &Plan, second: &Plan| check_known_load(second, &index_of_known_load(first), &table(&[])).is_ok();
    let month = |value| window_of(Some("month"), &[value]);
    assert!(is_allowed(&month("1"), &month("2")));
    assert!(!is_allowed(&month("1"), &month("1")));
    assert!(!is_allowed(&month("1"), &month("01")));
    assert!(!is_allowed(&month("1"), &window_of(Some("day"), &["2"])));
    assert!(!is_allowed(&window_of(None, &[]), &month("2")));

    let labelled = window_of(None, &["dt=1"]);
    assert!(is_allowed(&labelled, &window_of(None, &["dt=2"])));
    assert!(!is_allowed(&labelled, &window_of(None, &["dt=1", "name=a"])));
    assert!(!is_allowed(&labelled, &window_of(None, &[])), "a merge has no labels");

    let mut whole = [month("1"), month("2")];
    whole.iter_mut().for_each(|plan| plan.source.reading.window = None);
    assert!(!is_allowed(&whole[0], &whole[1]));

    for (location, expected) in [("/old/feb", true), ("/old/jan/month=2", false), ("/old", false)] {
        let mut later = month("2");
        later.source.location = location.to_owned();
        assert_eq!(is_allowed(&month("1"), &later), expected, "{location}");
    }
}
