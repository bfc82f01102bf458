//! Tests the padding of `char(n)` within nested types, in comparisons, and in loads into existing tables.

use skein_model::ids::TableUuid;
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
