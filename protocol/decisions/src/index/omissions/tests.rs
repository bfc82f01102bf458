use skein_model::ids::Run;
use skein_model::omission::Omission;
use skein_planner::samples::ready as sample;

use super::*;
use crate::rules;

fn plan_with(omission: Omission) -> Plan {
    let mut plan = sample("");
    plan.notes.push(omission.clone());
    plan.omissions.add(omission);
    plan
}

#[test]
fn a_stray_file_does_not_change_the_approval() {
    let stray = plan_with(Omission::file(OmissionKind::HiddenFiles, "_old/"));
    assert_eq!(rules::approval(&stray, false, None), rules::approval(&sample(""), false, None));
}

#[test]
fn a_plan_of_format_8_has_a_missing_column_only_in_its_notes() {
    let mut plan = plan_with(Omission::missing_column("extra", "it is the index of a pandas DataFrame"));
    plan.omissions = Default::default();
    let mut document = serde_json::json!(plan);
    document.as_object_mut().unwrap().remove("noteKinds").unwrap();
    let stored: Plan = serde_json::from_value(document).unwrap();
    let list = of_table(&stored, None, None);
    assert_eq!(list.entries()[0].column.as_deref(), Some("extra"));
}

#[test]
fn a_column_is_listed_once_and_only_until_the_table_has_it() {
    let plan = plan_with(Omission::missing_column("extra", "Hive does not show it"));
    let mut index = TableIndex::of_first(&plan, Run(1), Vec::new());
    assert_eq!(of_table(&plan, None, Some(&index)), plan.omissions);
    index.rules.source.columns[0].name = "extra".to_owned();
    assert!(of_table(&plan, None, Some(&index)).is_empty());
}

#[test]
fn the_columns_in_an_index_of_format_8_are_listed() {
    let plan = sample("");
    let mut index = TableIndex::of_first(&plan, Run(1), Vec::new());
    index.hidden_values = serde_json::from_str(
        r#"{"extraColumns": ["\"x\"", "\"dt\" where it differs from its folder"], "misfitColumns": ["n"]}"#,
    )
    .unwrap();
    let list = of_table(&plan, None, Some(&index));
    let found: Vec<_> = list.entries().iter().map(|one| (one.kind, one.column.as_deref().unwrap())).collect();
    let expected = [
        (OmissionKind::MissingColumn, "x"),
        (OmissionKind::ChangedValues, "n"),
        (OmissionKind::OverriddenValues, "dt"),
    ];
    assert_eq!(found, expected);
}
