use skein_model::types::DataType;

use super::*;
use crate::samples::compared;
use crate::samples::comparison as planned;
use crate::samples::inspection;

#[test]
fn types_are_compared_only_in_a_type_that_keeps_different_values_apart() {
    let parsed = |text: &str| text.parse::<DataType>().unwrap();
    for (source, table, common) in [
        ("tinyint", "bigint", Some("bigint")),
        ("double", "float", Some("double")),
        ("decimal(10,2)", "decimal(10,4)", Some("decimal(12,4)")),
        ("array<char(3)>", "array<string>", Some("array<char(3)>")),
        ("varchar(3)", "string", Some("string")),
        ("string", "int", Some("string")),
        ("struct<a:int,b:date>", "struct<B:date,A:bigint>", Some("struct<a:bigint,b:date>")),
        ("struct<a:int>", "struct<a:int,b:int>", None),
        ("bigint", "double", None),
        ("decimal(38,0)", "decimal(38,2)", None),
    ] {
        assert_eq!(columns::common(&parsed(source), &parsed(table)), common.map(parsed), "{source}, {table}");
    }
}

#[test]
fn order_and_case_of_columns_are_no_difference_and_another_name_is_one() {
    let plan = compared(|table| {
        table.columns[0].name = "I".to_owned();
        table.columns[1].name = "other".to_owned();
        table.columns.reverse();
    });
    assert_eq!(plan.written_tables().count(), 0);
    let comparison = plan.comparison.unwrap();
    assert_eq!(comparison.differences, ["the table lacks the column Ti", "only the table has the column other"]);
    assert_eq!(comparison.partitioning[0].column, "dt");
}

#[test]
fn a_rule_that_needs_temporary_files_is_refused_without_a_folder_for_them() {
    let spec = "  clean: [{ keepOne: { key: [i], orderBy: [{ column: ts }] } }]\n";
    let Planned::Refused(refusal) = planned(spec, |_| ()) else { panic!("it is planned") };
    assert!(refusal.problems[0].next.contains("`scratch`"));
}

#[test]
fn the_tables_types_are_known_only_for_columns_whose_values_no_rule_changes() {
    let spec = "  schema:\n    rename: [{ from: a, to: b }]\n    cast: [{ column: c, type: string }]\n";
    let column = |name: &str| skein_model::source::SourceColumn {
        name: name.to_owned(),
        data_type: DataType::Int,
        partition: false,
    };
    let known = known_columns(&crate::samples::policy(spec), &inspection().dataset, &["B", "c", "d"].map(column));
    assert_eq!(known.columns, ["a", "d"].map(column));
}

#[test]
fn a_folders_number_is_not_compared_in_a_type_that_rounds_it() {
    for (value, data_type, is_compared) in [
        ("0.1", DataType::Float, true),
        ("-1.50E7", DataType::Float, true),
        ("0.10000000149", DataType::Float, true),
        ("0.0", DataType::Float, true),
        ("NaN", DataType::Float, true),
        ("16777217", DataType::Float, false),
        ("0.123456781", DataType::Float, false),
        ("1e-60", DataType::Float, false),
        ("16777217", DataType::Double, true),
        ("9007199254740993", DataType::Double, false),
    ] {
        let mut plan = crate::samples::ready("");
        plan.source.described_by = skein_model::source::DescribedBy::Footers;
        let mut files = plan.source.files.to_vec();
        files[0].partition = vec![Some("1".to_owned())];
        files[1].partition = vec![Some(value.to_owned())];
        plan.source.files = files.into();
        let table = [skein_model::source::SourceColumn { name: "dt".to_owned(), data_type, partition: false }];
        assert_eq!(columns::matched(&plan, &table).columns.len(), usize::from(is_compared), "{value}");
    }
}
