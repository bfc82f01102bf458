//! The lines of a diff for the rules that remove rows, for checks, and for the way in which the table is written.

use itertools::Itertools;
use skein_model::partitioning::{PartitionField, Transform};
use skein_model::plan::change::ChangeMode;
use skein_model::plan::{OrderBy, Plan, Rule, SparkRole};

use super::{DiffKind, DiffLine, DiffSign};

pub(super) fn lines(plan: &Plan) -> Vec<DiffLine> {
    let mut lines: Vec<DiffLine> = plan.rules.iter().map(|planned| of_rule(&planned.rule)).collect();
    if let Some(rejects) = &plan.rejects {
        let text = format!("rows that break a rule go to a table of rejects, at most {} %", rejects.max_percent);
        lines.push(DiffLine::new(DiffSign::Added, DiffKind::Rows, "rejects", text));
    }
    lines.extend(plan.change_mode().and_then(of_existing_table));
    lines.extend(plan.strategy_summary().map(|text| of_table(plan.strategy.kind.as_str(), text)));
    lines.extend(plan.strategy.spark_role().map(spark));
    if plan.comparison.is_none() {
        lines.extend(plan.repartitioning().map(|fields| partitioning(plan, fields)));
        if !plan.target.sort.is_empty() {
            lines.push(of_table("sortBy", order(&plan.target.sort)));
        }
    }
    for (checks, subject) in [(&plan.checks.rows, "each row"), (&plan.checks.sql, "the table")] {
        for check in checks {
            let text = format!("{subject} must satisfy {}", check.sql);
            lines.push(DiffLine::new(DiffSign::Added, DiffKind::Check, "check", text));
        }
    }
    lines.extend(reading(plan));
    lines.extend(weaker_checks(plan));
    lines
}

/// The options that change which files are read, or how their values are read.
fn reading(plan: &Plan) -> Vec<DiffLine> {
    let reading = &plan.source.reading;
    let mut lines = Vec::new();
    if reading.subfolders {
        lines.push(DiffLine::new(DiffSign::Added, DiffKind::Table, "subfolders", "files in subfolders are read too"));
    }
    for pattern in &reading.exclude_files {
        lines.push(DiffLine::new(DiffSign::Removed, DiffKind::Table, pattern, "matching files are not read"));
    }
    lines.extend(reading.encoding.iter().map(|encoding| of_table("encoding", format!("text is read as {encoding}"))));
    for (from, to) in &reading.names {
        lines.push(DiffLine::new(
            DiffSign::Changed,
            DiffKind::Column,
            to,
            format!("read from the files' column {from}"),
        ));
    }
    lines
}

/// The checks that the policy turns off or relaxes.
fn weaker_checks(plan: &Plan) -> Vec<DiffLine> {
    let checks = &plan.checks;
    let warning = |name: &str, text: String| DiffLine::new(DiffSign::Warning, DiffKind::Check, name, text);
    let mut lines = Vec::new();
    for (is_compared, what) in [
        (checks.batch_count, "row counts of batches"),
        (checks.batch_checksum, "checksums of batches"),
        (checks.final_count, "row counts of the whole table"),
        (checks.final_checksum, "checksums of the whole table"),
    ] {
        // A comparison has its own proof.
        if !is_compared && plan.comparison.is_none() {
            lines.push(warning("validate", format!("{what} are not compared")));
        }
    }
    lines.extend(
        checks.only_nulls.iter().map(|column| warning("onlyNulls", format!("all values of {column} may become null"))),
    );
    if checks.tolerates_changed_keys {
        lines.push(warning("changedKeys", "rows may be removed by values that reading has changed".to_owned()));
    }
    if let Some(most) = checks.invalid_utf8_percent {
        lines
            .push(warning("invalidUtf8Percent", format!("up to {most} % of a column's values may have invalid bytes")));
    }
    lines
}

fn of_table(name: &str, text: impl Into<String>) -> DiffLine {
    DiffLine::new(DiffSign::Changed, DiffKind::Table, name, text)
}

/// The line is about the rows. With the rule's name after its minus, it would read as the removal of that rule.
fn of_rule(rule: &Rule) -> DiffLine {
    let winner = |terms: &[OrderBy]| match terms {
        [] => String::new(),
        terms => format!(", keeping the first by {}", order(terms)),
    };
    let text = match rule {
        Rule::Filter { sql } => format!("rows that fail the filter {sql}"),
        Rule::DropExactDuplicates => "exact duplicates".to_owned(),
        Rule::KeepOne { key, order } => format!("rows with a duplicate {}{}", key.join(", "), winner(order)),
        Rule::Upsert { key, order } => {
            format!("rows that an upsert replaces, with the same {}{}", key.join(", "), winner(order))
        }
    };
    DiffLine::new(DiffSign::Removed, DiffKind::Rows, "", text)
}

pub(super) fn is_of_rule(line: &DiffLine) -> bool {
    line.kind == DiffKind::Rows && line.sign == DiffSign::Removed && line.name.is_empty()
}

fn order(terms: &[OrderBy]) -> String {
    let term = |term: &OrderBy| {
        let direction = if term.descending { "desc" } else { "asc" };
        let nulls = if term.nulls_first { "first" } else { "last" };
        format!("{} {direction} nulls {nulls}", term.column)
    };
    terms.iter().map(term).join(", ")
}

fn of_existing_table(mode: ChangeMode) -> Option<DiffLine> {
    let (sign, text) = match mode {
        ChangeMode::Append => (DiffSign::Added, "adds the rows to the existing table"),
        ChangeMode::ReplacePartitions => (DiffSign::Removed, "replaces the existing table's partitions that get rows"),
        // It is one of the plan's rules.
        ChangeMode::Upsert => return None,
    };
    Some(DiffLine::new(sign, DiffKind::Rows, mode.as_str(), text))
}

fn spark(role: SparkRole) -> DiffLine {
    let sign = if role == SparkRole::Reads { DiffSign::Warning } else { DiffSign::Changed };
    DiffLine::new(sign, DiffKind::Table, "spark", role.description())
}

fn partitioning(plan: &Plan, fields: &[PartitionField]) -> DiffLine {
    let field = |field: &PartitionField| match field.transform {
        Transform::Identity => field.column.clone(),
        transform => format!("{transform}({})", field.column),
    };
    let after: Vec<String> = fields.iter().map(field).collect();
    let before: Vec<&str> = plan.source.partition_columns().map(|column| column.name.as_str()).collect();
    let after = if after.is_empty() { "none".to_owned() } else { after.join(", ") };
    let text = if before.is_empty() { after } else { format!("{} -> {after}", before.join(", ")) };
    of_table("partitioning", text)
}
