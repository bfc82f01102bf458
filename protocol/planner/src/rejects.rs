//! Plans the table of rejects.

use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::plan::rejects::PlannedRejects;
use skein_model::plan::{Conversion, Origin, PlanTarget, TargetColumn};
use skein_model::problem::{Code, Problem};
use skein_model::types::{DataType, StructField};
use skein_policy::{Policy, TypeRules};

use super::columns::Columns;
use super::conversion;

/// The table of rejects of `target`, if the policy wants one.
pub(super) fn rejects(
    policy: &Policy,
    inspection: &Inspection,
    target: &TableName,
    columns: &Columns,
) -> Result<Option<Box<PlannedRejects>>, Problem> {
    let Some(wanted) = &policy.spec.rejects else { return Ok(None) };
    let name = wanted.name_for(target);
    let free = inspection.inputs.rejects.as_ref().filter(|state| state.occupied_by.is_none() && name != *target);
    let Some(state) = free else {
        let next = "choose another name in spec.rejects.table; the existing table stays as it is";
        return Err(Problem::new(Code::TargetExists, format!("table of rejects {name}"), "the name is taken", next));
    };
    let shown = inspection.columns.iter().filter(|column| !columns.withheld.contains(&column.name));
    let fields = shown.map(|column| StructField {
        name: column.name.clone(),
        data_type: conversion::natural(&column.data_type, &TypeRules::default()),
    });
    let source = Some(fields.collect::<Vec<_>>()).filter(|fields| !fields.is_empty()).map(DataType::Struct);
    let all = [
        ("file", Some(DataType::String), "The source file"),
        ("row", Some(DataType::BigInt), "The row's number in that file, from 1"),
        ("reason", Some(DataType::String), "The first rule that it breaks"),
        ("source", source, "Its values, without masked and dropped columns"),
    ];
    let column = |(name, data_type, doc): (&str, Option<DataType>, &str)| {
        let (origin, conversion) = (Origin::Constant { value: None }, Conversion::Add);
        Some(TargetColumn {
            name: name.to_owned(),
            data_type: data_type?,
            doc: Some(doc.to_owned()),
            origin,
            conversion,
        })
    };
    let target = PlanTarget {
        properties: [("comment".to_owned(), format!("Rows that broke a rule on their way to {target}"))].into(),
        ..super::new_table(policy, &name, &state.location, all.into_iter().filter_map(column).collect())
    };
    Ok(Some(Box::new(PlannedRejects { target, max_percent: wanted.max_percent.value() })))
}
