//! The planner's rules for a window of partitions. The engine has already left the other partitions out of the inspection.

use skein_expr::resolver;
use skein_expr::window::{parse_window, window_condition};
use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::partitioning::Transform;
use skein_model::plan::change::ChangeMode;
use skein_model::plan::{Origin, Plan, PlanSource, TargetColumn};
use skein_model::problem::Problem;
use skein_model::source::{empty_window, window_problem};
use skein_policy::Policy;

use crate::columns::same_name;

/// Refuses a plan that its window makes meaningless or harmful.
pub(super) fn check(plan: &mut Plan, inspection: &Inspection) -> Result<(), Problem> {
    let Some(window) = plan.source.reading.window.clone() else { return Ok(()) };
    // A mistyped date must not publish an empty table, or let two tables pass for equal.
    if plan.source.files.iter().all(|file| file.rows == Some(0)) && !inspection.inputs.is_round {
        return Err(empty_window(&window));
    }
    if plan.write_mode() == ChangeMode::ReplacePartitions {
        check_replacement(plan, &window)?;
    }
    narrow_witness(plan, &window)
}

/// A replaced partition of the target loses all its rows, so none may reach across the window's border.
fn check_replacement(plan: &Plan, window: &str) -> Result<(), Problem> {
    for named in parse_window(window)?.columns() {
        let separates = carried(plan, &named.name).is_some_and(|column| {
            let mut fields = plan.target.partitioning.iter();
            fields.any(|field| field.column == column.name && field.transform == Transform::Identity)
        });
        if !separates {
            let why = format!(
                "{} is not partitioned by {}, so replacePartitions would also remove its rows outside the window",
                plan.target.name, named.name
            );
            return Err(window_problem(why, "remove the window, or choose another target.ifExists"));
        }
    }
    Ok(())
}

/// Asks the witness only about the window's rows.
fn narrow_witness(plan: &mut Plan, window: &str) -> Result<(), Problem> {
    let Some(witness) = &mut plan.checks.witness else { return Ok(()) };
    let names: Vec<&str> = plan.source.columns.iter().map(|column| column.name.as_str()).collect();
    let Some(condition) = parse_window(window)?.for_legacy_engines(resolver(&names)) else {
        let why = "Hive and Spark do not agree on its meaning, so the witness cannot be asked about the same rows";
        return Err(window_problem(why, "write it with plain comparisons, or leave the table out of the witness"));
    };
    witness.filter = Some(match &witness.filter {
        Some(filter) => format!("{condition} AND {filter}"),
        None => condition,
    });
    Ok(())
}

/// The target's column that has the values of a source column, perhaps in another type.
fn carried<'a>(plan: &'a Plan, source_column: &str) -> Option<&'a TargetColumn> {
    let is_carried = |origin: &Origin| matches!(origin, Origin::Source { column } if same_name(column, source_column));
    plan.target.columns.iter().find(|column| is_carried(&column.origin))
}

/// The policy's window over the columns of the table that `dataset` is compared with.
#[must_use]
pub fn window_of_table(policy: &Policy, dataset: &TableName) -> Option<String> {
    let schema = policy.spec.schema_of(dataset);
    let renamed = |name: &str| {
        let rule = schema.rename.iter().find(|rule| same_name(&rule.from, name));
        Some(rule.map_or(name, |rule| &rule.to).to_owned())
    };
    let window = policy.spec.source.partitions.as_ref()?;
    Some(window.render(renamed).expect("every name is resolved"))
}

/// Makes a comparison read only those rows of the `table` that belong to the source's window.
pub(super) fn narrow_table(plan: &Plan, table: &mut PlanSource) -> Result<(), Problem> {
    let Some(window) = &plan.source.reading.window else { return Ok(()) };
    let in_table = |name: &str| {
        let column = carried(plan, name)?;
        table.columns.iter().find(|own| same_name(&own.name, &column.name)).map(|own| own.name.clone())
    };
    let over_table = parse_window(window)?.render(in_table).map_err(|_| {
        let why = format!(
            "{} lacks one of its columns, or a rule computes, masks or drops it, so the table's rows in the window cannot be found",
            plan.target.name
        );
        window_problem(why, "name a partition column that the table has with the same values, or compare the whole table")
    })?;
    table.reading.window = Some(over_table);
    window_condition(table)
        .map(drop)
        .map_err(|problem| Problem { why: format!("in {}: {}", plan.target.name, problem.why), ..problem })
}
