use skein_model::ids::TableName;
use skein_model::plan::{Origin, Planned, Rule};
use skein_model::problem::Code;

use super::*;
use crate::{merge, samples};

/// A table whose column `i` has these types, in text if there are `scales`.
fn table(name: &str, types: &[&str], scales: &[(u16, u16)]) -> Inspection {
    let types: Vec<(DataType, String)> =
        types.iter().map(|one| (one.parse().unwrap(), format!("{one}.file"))).collect();
    let mut table = Inspection { dataset: TableName::new("music", name), ..samples::inspection() };
    let united = types.iter().try_fold(types.first().map_or(DataType::String, |first| first.0.clone()), |wide, one| {
        wide.united_if_exact(&one.0)
    });
    table.columns[0].data_type = united.unwrap_or(DataType::String);
    table.inputs.reading.is_strict = true;
    let mut facts = ColumnFacts::declared(types);
    if !scales.is_empty() {
        (facts.is_spelled, facts.is_declared) = (true, false);
    }
    for (needed, written) in scales {
        facts.spellings.scales.insert((*needed, *written));
        facts.spellings.classes.add(i64::from(*needed), u64::from(*written));
        facts.spellings.numbers.add(i64::from(*needed), u64::from(*written));
    }
    table.facts.insert("i".to_owned(), facts);
    table
}

fn settled(spec: &str, table: Inspection, earlier: &EarlierColumns) -> Inspection {
    settle_table(&samples::policy(spec), table, earlier)
}

fn plan(spec: &str, source: &Inspection) -> Plan {
    match samples::planned(spec, source) {
        Planned::Ready(plan) => *plan,
        Planned::Refused(refusal) => panic!("{:?}", refusal.problems),
    }
}

fn outcome(source: &Inspection) -> String {
    source.problems.first().map_or_else(|| source.columns[0].data_type.to_string(), |problem| problem.code.to_string())
}

const FILTER: &str = "  filter: i < Ti\n";
const CAST: &str = "  schema: { cast: [{ column: i, type: \"decimal(12,2)\" }] }\n";
const TO_STRING: &str = "  schema: { cast: [{ column: i, type: string }] }\n";
const KEEP_ONE: &str = "  clean: [{ keepOne: { key: [i], orderBy: [{ column: ts }] } }]\n";

#[test]
fn a_folder_and_a_merge_of_the_same_types_have_the_same_outcome() {
    let drop = "  schema: { drop: [i] }\n";
    for (types, spec, expected) in [
        (["int", "bigint"], TO_STRING.to_owned(), "bigint"),
        (["bigint", "double"], FILTER.to_owned(), "double"),
        (["bigint", "double"], format!("{FILTER}{CAST}"), "decimal(38,18)"),
        (["decimal(9,2)", "double"], format!("{KEEP_ONE}{CAST}"), "decimal(38,18)"),
        (["bigint", "double"], TO_STRING.to_owned(), "string"),
        (["bigint", "double"], drop.to_owned(), "string"),
        (["bigint", "double"], format!("{FILTER}{drop}"), "double"),
        (["bigint", "double"], format!("{FILTER}{TO_STRING}"), "RULE_INAPPLICABLE"),
        (["bigint", "double"], format!("{KEEP_ONE}{TO_STRING}"), "RULE_INAPPLICABLE"),
        (["decimal(9,2)", "double"], String::new(), "SCHEMA_CONFLICT"),
        (["date", "int"], TO_STRING.to_owned(), "string"),
    ] {
        let folder = settled(&spec, table("t", &types, &[]), &EarlierColumns::default());
        assert_eq!(outcome(&folder), expected, "{types:?} {spec}");
        let tables = vec![table("a", &types[..1], &[]), table("b", &types[1..], &[])];
        let union = merge::unite(&samples::policy(&spec), tables, &EarlierColumns::default());
        assert_eq!(outcome(&union), expected, "merge of {types:?} {spec}");
    }
}

#[test]
fn two_spellings_in_two_tables_are_read_as_text_and_filtered_as_numbers() {
    let unite = |scale| {
        let tables = vec![table("a", &["double"], &[(1, 1)]), table("b", &["double"], &[scale])];
        merge::unite(&samples::policy(FILTER), tables, &EarlierColumns::default())
    };
    assert_eq!(outcome(&unite((2, 2))), "double");
    let union = unite((1, 2));
    for table in &union.inputs.merged {
        assert_eq!(table.columns[0].data_type, DataType::String);
    }
    let plan = plan(&format!("{FILTER}  validate: {{ checks: [{{ sql: max(i) < 100 }}] }}\n"), &union);
    assert_eq!(plan.target.columns[0].data_type, DataType::String);
    assert_eq!(plan.rules[0].rule, Rule::Filter { sql: "CAST(`i` AS DOUBLE) < `Ti`".to_owned() });
    assert!(plan.checks.sql[0].sql.contains("CAST(`i` AS DOUBLE)"), "{:?}", plan.checks.sql);
}

#[test]
fn a_column_whose_text_an_expression_needs_is_still_published_as_numbers() {
    let spec = "  schema: { compute: [{ name: label, sql: \"concat('v', i)\" }] }\n";
    let plan = plan(spec, &settled(spec, table("t", &["double"], &[(1, 2)]), &EarlierColumns::default()));
    assert_eq!(plan.source.columns[0].data_type, DataType::String);
    assert_eq!(plan.target.columns[0].data_type, DataType::Double);
    let label = &plan.target.columns.last().unwrap().origin;
    assert_eq!(*label, Origin::Computed { sql: "concat('v', `i`)".to_owned(), replaces: None });
}

#[test]
fn a_format_or_a_quoted_alternative_needs_the_text_and_a_cast_gets_a_decimal_point() {
    for rule in
        ["cast: [{ column: i, type: date, format: yyyy.M }]", "compute: [{ name: j, sql: \"coalesce(i, 'none')\" }]"]
    {
        let spec = format!("  schema: {{ {rule} }}\n");
        assert_eq!(outcome(&settled(&spec, table("t", &["double"], &[(1, 2)]), &EarlierColumns::default())), "string");
    }
    let spec = "  filter: try_cast(i as double) > 5\n";
    let mut found = table("t", &["double"], &[(1, 1), (1, 2)]);
    found.facts.get_mut("i").unwrap().digits.has_commas = true;
    let plan = plan(spec, &settled(spec, found, &EarlierColumns::default()));
    assert!(
        matches!(&plan.rules[0].rule, Rule::Filter { sql } if sql.contains("replace(`i`, ',', '.')")),
        "{:?}",
        plan.rules
    );
}

#[test]
fn a_cast_reads_decimal_commas_among_words_and_guesses_no_mark() {
    let spec = "  filter: try_cast(i as double) > 5 and i <> cast(Ti as string)\n";
    let among_words = |spec: &str, has_commas, doubtful_mark| {
        let mut found = table("t", &["string"], &[(0, 0)]);
        let digits = &mut found.facts.get_mut("i").unwrap().digits;
        digits.has_commas = has_commas;
        digits.doubtful_mark = doubtful_mark;
        settled(spec, found, &EarlierColumns::default())
    };
    let plan = plan(spec, &among_words(spec, true, None));
    let Rule::Filter { sql } = &plan.rules[0].rule else { panic!("{:?}", plan.rules) };
    assert_eq!(sql.matches("replace(`i`, ',', '.')").count(), 1, "{sql}");
    for (spec, has_commas, mark, expected) in [
        (spec, false, '.', "SETTING_NEEDED"),
        (spec, true, ',', "SETTING_NEEDED"),
        (CAST, false, '.', "SETTING_NEEDED"),
        (spec, false, ',', "string"),
        ("", true, '.', "string"),
    ] {
        assert_eq!(outcome(&among_words(spec, has_commas, Some(mark))), expected, "{spec} {has_commas} {mark}");
    }
}

#[test]
fn a_round_judges_its_files_together_with_the_published_ones() {
    let round = |first: Inspection, mut later: Inspection, scope: PartitionScope| {
        let published = plan("", &settled("", first, &EarlierColumns::default()));
        later.columns[0].data_type = published.source.columns[0].data_type.clone();
        outcome(&settled("", later, &EarlierColumns::published(&published, InspectionPurpose::Round, Some(&scope))))
    };
    let some = || PartitionScope::Only([vec![None]].into());
    let doubles = |scale| table("t", &["double"], &[scale]);
    assert_eq!(round(doubles((1, 1)), doubles((2, 2)), some()), "double");
    assert_eq!(round(doubles((1, 1)), doubles((1, 2)), some()), "string", "3.10 after 3.1 needs all files");
    assert_eq!(round(doubles((1, 1)), doubles((1, 2)), PartitionScope::All), "double", "3.1 is gone");
    assert_eq!(round(table("t", &[], &[(0, 0)]), doubles((1, 1)), some()), "double", "it began empty");
    assert_eq!(round(table("t", &["string"], &[(0, 0)]), doubles((1, 1)), PartitionScope::All), "string");
}

#[test]
fn a_table_of_an_earlier_release_keeps_its_type_unless_a_rule_would_confuse_two_spellings() {
    for (spec, expected) in [("", "double"), (FILTER, "double"), (KEEP_ONE, "string")] {
        let mut found = table("t", &["double"], &[(1, 1), (1, 2)]);
        found.inputs.reading.is_strict = false;
        let published = plan(spec, &Inspection { facts: SourceFacts::new(), ..found.clone() });
        let earlier = EarlierColumns::published(&published, InspectionPurpose::Round, Some(&PartitionScope::All));
        assert_eq!(outcome(&settled(spec, found, &earlier)), expected, "{spec}");
    }
}

#[test]
fn merged_tables_must_agree_on_the_unit_of_a_column_that_is_kept() {
    let counted_in = |name: &str, unit: &str| {
        let mut table = table(name, &["bigint"], &[]);
        table.facts.get_mut("i").unwrap().units.insert(unit.to_owned(), "part-0".to_owned());
        table
    };
    let problems = |spec: &str, unit: &str| {
        let tables = vec![counted_in("a", "seconds"), counted_in("b", unit)];
        let union = merge::unite(&samples::policy(spec), tables, &EarlierColumns::default());
        union.problems.iter().map(|problem| problem.code).collect::<Vec<_>>()
    };
    assert_eq!(problems("", "seconds"), []);
    assert_eq!(problems("", "nanoseconds"), [Code::SchemaConflict]);
    assert_eq!(problems("  schema: { drop: [i] }\n", "nanoseconds"), []);
}
