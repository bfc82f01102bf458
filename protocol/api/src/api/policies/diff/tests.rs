use skein_model::ids::TableName;
use skein_model::omission::Omission;
use skein_model::plan::Planned;
use skein_model::source::SourceColumn;
use skein_planner::difference::difference;
use skein_planner::samples::{inspection, planned};

use super::*;

/// The plan of a table with the columns `id`, `email` and `who`, and the partition column `dt`.
fn plan(spec: &str) -> Plan {
    let mut table = inspection();
    let columns = [("id", "int"), ("email", "string"), ("who", "struct<name:string,age:int>"), ("dt", "string")];
    let column = |(name, data_type): (&str, &str)| SourceColumn {
        name: name.to_owned(),
        data_type: data_type.parse().unwrap(),
        partition: name == "dt",
    };
    table.columns = columns.map(column).to_vec();
    table.inputs.rejects = Some(table.target.clone());
    table.inputs.masking_keys.insert("k".to_owned(), "f".to_owned());
    match planned(&format!("  {spec}\n"), &table) {
        Planned::Ready(plan) => *plan,
        Planned::Refused(refusal) => panic!("{:?}", refusal.problems),
    }
}

fn said(diff: &PlanDiff) -> Vec<String> {
    diff.lines.iter().map(|line| format!("{} {}: {}", line.sign.symbol(), line.name, line.text)).collect()
}

const MASK: &str = "schema: { mask: [{ column: email, with: hash }] }";

#[test]
fn each_rule_has_one_line_and_no_note_repeats_it() {
    assert_eq!(PlanDiff::of(&plan("")), PlanDiff::default());
    for (spec, line) in [
        ("schema: { add: [{ name: system, type: string, default: erp }] }", "+ system: string = \"erp\""),
        ("schema: { compute: [{ name: low, sql: lower(email) }] }", "+ low: string, computed as lower(`email`)"),
        ("schema: { drop: [email] }", "- email: string, dropped"),
        ("schema: { rename: [{ from: id, to: key }] }", "~ key: renamed from id"),
        ("schema: { cast: [{ column: id, type: bigint }] }", "~ id: int -> bigint"),
        ("schema: { order: [email] }", "~ order: the columns are reordered"),
        ("schema: { cast: [{ column: email, type: int }] }", "~ email: string -> int, invalid values are errors"),
        ("validate: { tolerances: { onlyNulls: [music.plays.id] } }", "! onlyNulls: all values of id may become null"),
        ("validate: { final: [count] }", "! validate: checksums of the whole table are not compared"),
        (MASK, "~ email: masked (hash)"),
        ("schema: { mask: [{ column: id, with: hash }] }", "~ id: int -> string, masked (hash)"),
        ("clean: [{ dropDuplicates: exact }]", "- : exact duplicates"),
        ("filter: id > 1", "- : rows that fail the filter `id` > 1"),
        ("target: { connection: lake, partitioning: [{ column: id }] }", "~ partitioning: dt -> id"),
    ] {
        let plan = plan(spec);
        assert_eq!(said(&PlanDiff::of(&plan)), [line]);
        assert_eq!(PlanDiff::further_notes(&plan, true), [""; 0], "{spec}");
    }
}

#[test]
fn a_table_of_rejects_is_an_addition() {
    let lines = said(&PlanDiff::of(&plan("rejects: { maxPercent: 5 }")));
    assert_eq!(lines[0], "+ rejects: rows that break a rule go to a table of rejects, at most 5 %");
}

#[test]
fn a_struct_with_one_masked_field_is_not_called_masked() {
    let lines = said(&PlanDiff::of(&plan("schema: { mask: [{ column: who.name, with: redact }] }")));
    assert_eq!(
        lines.iter().filter(|line| line.contains("masked")).collect::<Vec<_>>(),
        ["~ who.name: masked (redact)"]
    );
}

#[test]
fn an_inherited_mask_and_a_lifted_one_have_lines() {
    let with = |more: &str| {
        let masks = format!("mask: [{{ column: email, with: redact }}{more}]");
        plan(&format!("schema: {{ compute: [{{ name: low, sql: lower(email) }}], {masks} }}"))
    };
    let (inherited, lifted) = (with(""), with(", { column: low, with: none }"));
    let has = |diff: PlanDiff, line: &str| assert!(said(&diff).iter().any(|one| one.contains(line)), "{diff:?}");
    has(PlanDiff::of(&inherited), "+ low: string, computed as lower(`email`), masked (redact)");
    has(PlanDiff::of(&lifted), "! low: published in clear: its mask is lifted");
    let changed = difference(&inherited, &lifted);
    has(PlanDiff::since(&changed), "~ low: string, computed as lower(`email`) (was: ");
    assert!(changed.changes.iter().any(|change| change.name.contains("lifts its mask")), "{changed:?}");
}

#[test]
fn a_skipped_mask_and_a_reading_option_have_lines() {
    let mut plan = plan("schema: { mask: [{ column: e_mail, with: hash, ifMissing: skip }] }");
    plan.source.reading.subfolders = true;
    let lines = said(&PlanDiff::of(&plan));
    assert_eq!(lines[0], "+ subfolders: files in subfolders are read too");
    assert!(lines[1].starts_with('!') && lines[1].contains("e_mail"), "{lines:?}");
}

#[test]
fn a_mask_without_its_note_is_still_shown_as_a_mask() {
    let masks = [
        ("hash", "hash"),
        ("redact", "redact"),
        ("keepLast, last: 4", "keepLast 4"),
        ("keyedHash, key: k", "keyedHash k"),
    ];
    for column in ["email", "id"] {
        for (with, name) in masks {
            let mut plan = plan(&format!("schema: {{ mask: [{{ column: {column}, with: {with} }}] }}"));
            plan.notes.clear();
            let lines = said(&PlanDiff::of(&plan));
            assert!(lines[0].ends_with(&format!("masked ({name})")), "{lines:?}");
        }
    }
}

#[test]
fn an_omission_has_one_line_whether_the_plan_lists_it_or_only_notes_it() {
    let mut plan = plan("");
    plan.notes.push(Omission::other("an index"));
    let noted = PlanDiff::of(&plan);
    plan.omissions.add(Omission::other("an index"));
    assert_eq!(said(&noted), ["! omitted: Not migrated: an index."]);
    assert_eq!(PlanDiff::of(&plan), noted);
}

#[test]
fn a_lost_mask_and_another_key_differ_from_the_approved_plan() {
    let approved = plan(MASK);
    let since = |now: &Plan| said(&PlanDiff::since(&difference(&approved, now)));
    assert_eq!(since(&approved), [""; 0]);
    assert!(since(&plan(""))[0].starts_with("~ email: string, from email (was: string, masked with hash)"));
    let mut keyed = approved.clone();
    keyed.masking.keys.insert("pii".to_owned(), "abc".to_owned());
    assert_eq!(since(&keyed), ["+ masking key pii: fingerprint abc"]);
}

/// 1,500 masked tables, each with one more line of its own.
fn tables(own: impl Fn(&str) -> DiffLine) -> impl Iterator<Item = DiffGroup> {
    let common = PlanDiff::of(&plan(MASK));
    (0..1_500).map(move |number| {
        let name = TableName::new("d", format!("t{number:04}"));
        let mut diff = common.clone();
        diff.lines.push(own(&name.table));
        DiffGroup::of_table(&name, &name, Some(2), diff)
    })
}

#[test]
fn tables_that_differ_only_in_widened_columns_are_one_group() {
    let overview = DiffOverview::of(tables(|name| DiffLine::new(DiffSign::Changed, DiffKind::Widening, name, "")));
    let [group] = overview.groups.as_slice() else { panic!("{} groups", overview.groups.len()) };
    assert_eq!(group.title(2), "1,500 tables: d.t0000, d.t0001 and 1,498 more");
    assert_eq!(group.source_rows().unwrap(), "3,000 source rows");
    assert_eq!(
        said(&group.diff),
        ["~ email: masked (hash)", "~ : some columns get a wider type, and keep their values"]
    );
}

#[test]
fn an_overview_of_different_tables_is_short_and_keeps_every_loss() {
    let overview = DiffOverview::of(tables(|name| {
        let sign = if name == "t1499" { DiffSign::Removed } else { DiffSign::Added };
        DiffLine::new(sign, DiffKind::Column, name, "int")
    }));
    let others = said(&overview.other_lines);
    assert_eq!((overview.groups.len(), overview.other_tables, others.len(), overview.cut_lines), (8, 1_492, 6, 1_487));
    assert_eq!([&others[0], &others[5]], ["~ email: masked (hash) (in 1,492 tables)", "- t1499: int (in d.t1499)"]);
}

#[test]
fn a_line_of_a_later_release_is_read_as_a_warning() {
    let line: DiffLine = serde_json::from_str(r#"{"sign":"moved","kind":"index","name":"","text":"x"}"#).unwrap();
    assert_eq!(line, DiffLine::new(DiffSign::Warning, DiffKind::Other, "", "x"));
}
