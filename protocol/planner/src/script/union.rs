//! The part of a script that makes one view of the source tables.

use skein_model::plan::Plan;
use skein_model::text::sql::{quote_identifier as name, quote_text};
use skein_model::types::DataType;

use super::spark_sql::{Script, lines, type_name};
use super::{Condition, ORIGIN, SOURCE, source};
use crate::columns::{find, same_name};

/// The columns of the view [`SOURCE`].
pub(super) fn columns(plan: &Plan) -> Vec<(&str, &DataType)> {
    let mut columns: Vec<_> =
        plan.source.columns.iter().map(|column| (column.name.as_str(), &column.data_type)).collect();
    if !plan.merged.is_empty() {
        columns.push((ORIGIN, &DataType::String));
    }
    columns
}

/// Declares the view [`SOURCE`]. Returns the external tables that the script has to drop at its end.
pub(super) fn declare(script: &mut Script, plan: &Plan, condition: Condition<'_>) -> Vec<String> {
    if plan.merged.is_empty() {
        return Vec::from_iter(source::declare(script, &plan.source, SOURCE, condition));
    }
    let (mut external, mut selects) = (Vec::new(), Vec::new());
    for (number, table) in (1..).zip(&plan.merged) {
        let view = format!("{SOURCE}_{number}");
        external.extend(source::declare(script, table, &view, condition));
        let values = plan.source.columns.iter().map(|column| {
            let own = find(&table.columns, &column.name).map(|own| (name(&own.name), &own.data_type));
            format!("{} AS {}", widened(own, &column.data_type, 0), name(&column.name))
        });
        let origin = format!("{} AS {ORIGIN}", quote_text(&table.dataset.to_string()));
        selects.push(format!("SELECT\n{}\nFROM {view}", lines(values.chain([origin]))));
    }
    script.section("The union of the tables, with columns found by name.");
    script.view(SOURCE, &selects.join("\nUNION ALL\n"));
    external
}

/// A value, or null, in the union's type. Spark casts structs by position, so they are built again by name.
fn widened(own: Option<(String, &DataType)>, to: &DataType, depth: usize) -> String {
    let cast = |value: &str| format!("CAST({value} AS {})", type_name(to, "timestamp"));
    let Some((value, from)) = own else { return cast("NULL") };
    let item = format!("skein_item_{depth}");
    let inner = |from, to| widened(Some((item.clone(), from)), to, depth + 1);
    match (from, to) {
        _ if from == to => value,
        (DataType::Array(from), DataType::Array(to)) => format!("transform({value}, {item} -> {})", inner(from, to)),
        (DataType::Map(_, from), DataType::Map(_, to)) => {
            format!("transform_values({value}, (skein_key_{depth}, {item}) -> {})", inner(from, to))
        }
        (DataType::Struct(own), DataType::Struct(fields)) => {
            let fields = fields.iter().map(|field| {
                let own = own.iter().find(|own| same_name(&own.name, &field.name));
                let own = own.map(|own| (format!("{value}.{}", name(&own.name)), &own.data_type));
                format!("{}, {}", quote_text(&field.name), widened(own, &field.data_type, depth))
            });
            format!("CASE WHEN {value} IS NOT NULL THEN named_struct({}) END", fields.collect::<Vec<_>>().join(", "))
        }
        _ => cast(&value),
    }
}
