//! Renders a plan as Spark SQL that builds the same table without Skein. Where Spark cannot do the same, a comment says so.
//! A plan that gives work to Spark gets the statements of its ranges instead, which are made of the same parts.

pub(super) mod exports;
mod keys;
pub mod parts;
pub mod printable;
pub(super) mod ranges;
mod source;
mod spark_sql;
mod target;
mod union;

use skein_expr::{Expression, Kind};
use skein_model::plan::{OrderBy, Origin, Plan, PlanSource, PlannedRule, Rule};
use skein_model::text::sql::{quote_identifier as name, quote_text};
use skein_model::types::DataType;
use skein_model::witness::spark_comparable;

use skein_expr::plan::parsed_column;
use spark_sql::{Script, order_term, ordered_by};

/// The view of the source's rows.
const SOURCE: &str = "skein_source";

/// The column of a merge's union that names the table of each row.
const ORIGIN: &str = "skein_origin";
/// Functions that Spark lacks or computes otherwise, with the difference.
const OTHERWISE: [(&str, &str); 7] = [
    ("map", "fails on a repeated key"),
    ("greatest", "skips nulls, where Hive and Skein give null"),
    ("least", "skips nulls, where Hive and Skein give null"),
    ("substr", "differs for a position before the start, and for characters beyond U+FFFF"),
    ("replace", "differs when the string to find is empty"),
    ("array_contains", "gives null, not false, without a match in an array that has a null"),
    ("trunc", "takes no numbers"),
];

/// The whole script of `plan`.
#[must_use]
pub fn render(plan: &Plan) -> String {
    if plan.strategy.spark.is_some() { ranges::render(plan) } else { equivalent(plan) }
}

/// The script that builds the plan's table without Skein.
pub fn equivalent(plan: &Plan) -> String {
    let mut script = Script::default();
    title(&mut script, plan);
    settings(&mut script, plan);
    let external_tables = union::declare(&mut script, plan, &|_| None);
    keys::declare(&mut script, plan);
    let rows = declare_rules(&mut script, plan);
    let written = target::write(&mut script, plan, &rows);
    checks(&mut script, plan, &written);
    for external_table in external_tables {
        script.section("The table is external: its files stay.");
        script.statement(&format!("DROP TABLE {external_table}"));
    }
    script.section(&format!("Rollback of the table that Skein publishes: {}", plan.undo));
    script.finish()
}

/// The condition on the rows that are read of a table, unless all are.
type Condition<'a> = &'a dyn Fn(&PlanSource) -> Option<String>;

/// Declares a view for each rule that removes rows, and returns the last.
fn declare_rules(script: &mut Script, plan: &Plan) -> String {
    let mut rows = SOURCE.to_owned();
    for (number, rule) in (1..).zip(&plan.rules) {
        let view = format!("skein_rule_{number}");
        if let Some(query) = rule_query(script, plan, rule, &rows) {
            script.view(&view, &query);
            rows = view;
        }
    }
    rows
}

fn title(script: &mut Script, plan: &Plan) {
    script.comment(&format!("{} -> {}", plan.source.dataset, plan.target.name));
    script.comment(&format!("policy {}, generation {}", plan.policy, plan.generation));
    script.comment(&format!("strategy: {}: {}", plan.strategy.kind.as_str(), plan.strategy.reason));
    for note in plan.notes.iter() {
        script.comment(&format!("note: {note}"));
    }
}

fn settings(script: &mut Script, plan: &Plan) {
    script.section("Spark SQL with Iceberg's extensions. `skein docs script` shows how to run it.");
    let columns = plan.source.columns.iter().map(|column| &column.name);
    if columns.chain(plan.target.columns.iter().map(|column| &column.name)).any(|column| column.contains(';')) {
        script.comment("note: spark-sql splits at a semicolon in a name, so pass each statement to spark.sql()");
    }
    script.is_in_utc = true;
    // Without the first, Spark would replace `${…}` inside strings.
    for setting in ["variable.substitute=false", "ansi.enabled=false", "session.timeZone=UTC"] {
        script.statement(&format!("SET spark.sql.{setting}"));
    }
}

/// The rows of `from` that a rule over the source's columns keeps.
fn rule_query(script: &mut Script, plan: &Plan, planned: &PlannedRule, from: &str) -> Option<String> {
    let columns = union::columns(plan);
    Some(match &planned.rule {
        Rule::Filter { sql } => {
            script.section(&format!("{}: keeps the rows for which the condition is true.", planned.id));
            note_functions(script, sql, Kind::Row);
            format!("SELECT * FROM {from} WHERE {sql}")
        }
        Rule::DropExactDuplicates => {
            script.section(&format!("{}: keeps one of equal rows.", planned.id));
            let all: Vec<String> = plan.source.columns.iter().map(|column| column.name.clone()).collect();
            if plan.target.columns.iter().any(|column| column.origin == Origin::Table) {
                script.difference("of equal rows in several tables it keeps any, so their origin may be another");
            }
            first_of_each(script, &columns, from, &all, &[])
        }
        Rule::KeepOne { key, order } => {
            script.section(&format!("{}: keeps the first row of each key.", planned.id));
            script.difference("among rows that tie in this order it keeps any; Skein decides by their checksums");
            let order: Vec<String> = order.iter().map(|term| keep_one_term(script, plan, term)).collect();
            first_of_each(script, &columns, from, key, &order)
        }
        Rule::Upsert { .. } => return None,
    })
}

fn keep_one_term(script: &mut Script, plan: &Plan, term: &OrderBy) -> String {
    match parsed_column(plan, &term.column).filter(|_| term.is_cast) {
        Some((_, column)) => ordered_by(&target::value(script, plan, column).1, term),
        None => order_term(term),
    }
}

fn first_of_each(
    script: &mut Script,
    columns: &[(&str, &DataType)],
    from: &str,
    key: &[String],
    order: &[String],
) -> String {
    let key: Vec<_> = columns.iter().filter(|(column, _)| key.iter().any(|one| one == column)).collect();
    if key.iter().any(|(_, data_type)| data_type.contains(&|part| matches!(part, DataType::Float | DataType::Double))) {
        script.difference("it takes 0.0 and -0.0 for the same value; Skein keeps them apart");
    }
    let key: Vec<String> = key.iter().map(|(column, data_type)| spark_comparable(&name(column), data_type)).collect();
    let order = if order.is_empty() { "1".to_owned() } else { order.join(", ") };
    let all: Vec<String> = columns.iter().map(|(column, _)| name(column)).collect();
    let mut rank = "skein_rank".to_owned();
    while columns.iter().any(|(column, _)| column.eq_ignore_ascii_case(&rank)) {
        rank.push('_');
    }
    let window = format!("ROW_NUMBER() OVER (PARTITION BY {} ORDER BY {order})", key.join(", "));
    format!("SELECT {} FROM (\n  SELECT *, {window} AS {rank}\n  FROM {from}\n) WHERE {rank} = 1", all.join(", "))
}

fn note_functions(script: &mut Script, sql: &str, kind: Kind) {
    let expression = Expression::of_plan(sql, kind).expect("the planner has parsed it");
    for (function, difference) in OTHERWISE.iter().filter(|(function, _)| expression.calls(function)) {
        script.difference(&format!("its {function}() {difference}"));
    }
}

fn checks(script: &mut Script, plan: &Plan, written: &target::WrittenTable) {
    let target::WrittenTable { table, new_rows } = written;
    script.section("Checks. Skein also compares checksums of every batch.");
    script.statement(&format!("SELECT 'rows in the source' AS `check`, count(*) AS `found` FROM {SOURCE}"));
    script.statement(&format!("SELECT 'rows in the target' AS `check`, count(*) AS `found` FROM {table}"));

    for check in plan.checks.rows.iter().filter(|_| plan.rejects.is_none()) {
        let label = quote_text(&check.name);
        script.statement(&format!(
            "SELECT {label} AS `check`, count_if(NOT ({})) = 0 AS `holds` FROM {new_rows}",
            check.sql
        ));
    }
    for check in &plan.checks.sql {
        note_functions(script, &check.sql, Kind::Aggregate);
        let label = quote_text(&check.name);
        script.statement(&format!("SELECT {label} AS `check`, ({}) AS `holds` FROM {new_rows}", check.sql));
    }
}
