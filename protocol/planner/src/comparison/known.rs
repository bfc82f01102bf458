//! Finds the types in which a source without a description is read for a comparison: those of the compared table.

use skein_model::ids::TableName;
use skein_model::source::{InspectionPurpose, KnownColumns, SourceColumn};
use skein_policy::Policy;

use crate::columns::same_name;

/// The columns of the compared `table` under their names in the source. A column whose values a rule changes is left out,
/// because its type in the table says nothing about the files.
#[must_use]
pub fn known_columns(policy: &Policy, dataset: &TableName, table: &[SourceColumn]) -> KnownColumns {
    let schema = policy.spec.schema_of(dataset);
    let rules = schema.all();
    let is_changed = |name: &str| {
        rules.iter().any(|listed| {
            let named = listed.rule.column();
            let keeps_values = matches!(listed.key, "rename" | "describe" | "order");
            let is_of_field = named.split_once('.').is_some_and(|(column, _)| same_name(column, name));
            is_of_field || !keeps_values && same_name(named, name)
        })
    };
    let is_origin = |name: &str| policy.spec.target.origin_column.as_ref().is_some_and(|own| same_name(own, name));
    let mut columns = Vec::new();
    for column in table {
        let name = match schema.rename.iter().find(|rule| !rule.from.contains('.') && same_name(&rule.to, &column.name))
        {
            Some(rule) => &rule.from,
            None if schema.rename.iter().any(|rule| same_name(&rule.from, &column.name)) => continue,
            None => &column.name,
        };
        if !is_changed(name) && !is_origin(name) {
            columns.push(SourceColumn { name: name.clone(), data_type: column.data_type.clone(), partition: false });
        }
    }
    KnownColumns {
        columns,
        unread: Vec::new(),
        has_escapes: false,
        has_bare_quotes: false,
        detected_encoding: None,
        json_text: Vec::new(),
        purpose: InspectionPurpose::Comparison,
    }
}
