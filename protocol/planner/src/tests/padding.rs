//! Tests the padding of `char(n)` within nested types, in comparisons, and in loads into existing tables.

use skein_model::ids::TableUuid;
use skein_model::plan::Origin;
use skein_model::plan::change::{ExistingTable, TableDefinition, TableLayout};
use skein_model::round::{TargetFile, TargetHead};

use super::*;

fn new_table() -> Inspection {
    let mut source = inspection();
    source.inputs.reading.is_strict = true;
    source
}

#[test]
fn a_load_into_a_table_with_rows_needs_the_rule_for_padding() {
    let asks = |spec: &str, files: usize, is_round: bool| {
        let layout = TableLayout {
            location: String::new(),
            format_version: 2,
            columns: ready("").target.columns.into_iter().map(|one| (one.name, one.data_type, false)).collect(),
            partitioning: Vec::new(),
            definition: TableDefinition { schema: String::new(), spec: String::new() },
        };
        let file = TargetFile {
            location: "/a".to_owned(),
            rows: 1,
            bytes: 1,
            partition: "[]".to_owned(),
            content: None,
            sum: None,
        };
        let mut source = new_table();
        source.inputs.is_round = is_round;
        source.inputs.existing = Some(Box::new(ExistingTable {
            head: TargetHead::of_table(TableUuid(Default::default())),
            layout: Ok(layout),
            files: vec![file; files],
            deletes: Vec::new(),
            odd_file: None,
        }));
        let policy = policy(&format!("  target: {{ connection: lake, ifExists: append }}\n{spec}"));
        Columns::of(&policy, &source).problems.iter().any(|problem| problem.code == Code::SettingNeeded)
    };
    assert!(asks("", 1, false));
    assert!(asks("  strategy: copy\n", 1, false));
    assert!(!asks("", 0, false));
    assert!(!asks("", 1, true));
    assert!(!asks("  schema: { types: { char: trim } }\n", 1, false));
    assert!(!asks("  schema: { types: { char: keepPadding } }\n", 1, false));
}

#[test]
fn nested_padding_is_trimmed_unless_the_table_was_published_with_it() {
    let script = |mut source: Inspection| {
        source.columns[4].data_type = "array<struct<a:char(2),b:varchar(2)>>".parse().unwrap();
        let Planned::Ready(plan) = planned("  schema: { types: { char: trim } }\n", &source) else { panic!("refused") };
        (plan.target.columns[4].conversion.clone(), script::render(&plan))
    };
    let (conversion, sql) = script(new_table());
    assert_eq!(conversion, Conversion::TrimPadding);
    assert!(sql.contains("e -> if(e IS NULL, NULL, named_struct('a', rtrim(e.`a`), 'b', e.`b`))"), "{sql}");
    assert_eq!(script(inspection()).0, Conversion::Widen);
}

#[test]
fn a_comparison_does_not_trim_only_the_source() {
    let mut policy = policy("");
    policy.spec.strategy = skein_policy::Strategy::Compare;
    assert_eq!(Columns::of(&policy, &new_table()).target[2].conversion, Conversion::Widen);
}

fn with_struct(mut source: Inspection, data_type: &str, spec: &str) -> Planned {
    source.columns[4].data_type = data_type.parse().unwrap();
    planned(spec, &source)
}

#[test]
fn a_filter_sees_no_padding_in_fields_and_elements() {
    let filter = |source: Inspection| {
        let spec = "  filter: arr.a = 'SE ' or arr.b[0] = 'SE'\n";
        let Planned::Ready(plan) = with_struct(source, "struct<a:char(3),b:array<char(3)>>", spec) else {
            panic!("refused")
        };
        let Rule::Filter { sql } = plan.rules[0].rule.clone() else { panic!("{:?}", plan.rules) };
        sql
    };
    assert_eq!(filter(new_table()), "rtrim(`arr`['a']) = 'SE' OR rtrim(`arr`['b'][0]) = 'SE'");
    assert_eq!(filter(inspection()), "`arr`['a'] = 'SE ' OR `arr`['b'][0] = 'SE'");
}

#[test]
fn a_rule_on_one_field_does_not_keep_the_padding_of_the_others() {
    let is_trimmed = |source: Inspection, types: &str| {
        let spec = format!("  schema: {{ drop: [arr.b]{types} }}\n");
        let Planned::Ready(plan) = with_struct(source, "struct<a:char(3),b:int>", &spec) else { panic!("refused") };
        let Origin::Computed { sql, .. } = &plan.target.columns[4].origin else { panic!("it is not built again") };
        sql.contains("rtrim(`arr`['a'])")
    };
    assert!(is_trimmed(new_table(), ""));
    assert!(!is_trimmed(new_table(), ", types: { char: keepPadding }"));
    assert!(!is_trimmed(inspection(), ""));
    let beside_array = with_struct(new_table(), "struct<a:array<char(3)>,b:int>", "  schema: { drop: [arr.b] }\n");
    assert!(matches!(beside_array, Planned::Refused(_)));
}

#[test]
fn a_cast_to_a_string_does_not_keep_the_padding() {
    let conversion = |source: Inspection| {
        let policy = policy("  schema: { cast: [{ column: c, type: string }] }\n");
        Columns::of(&policy, &source).target[2].conversion.clone()
    };
    assert_eq!(conversion(new_table()), Conversion::TrimPadding);
    assert_eq!(conversion(inspection()), Conversion::Widen);
}
