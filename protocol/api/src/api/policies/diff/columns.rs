//! The lines of a diff for added, changed and dropped columns.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::note::{NoteKind, RuleNote};
use skein_model::plan::{Conversion, Origin, Plan, TargetColumn};
use skein_model::types::DataType;

use super::{DiffKind, DiffLine, DiffSign};

/// The rules that were lowered to a column's expression. Only the notes have their names, and a plan of an earlier release or a
/// table's rules in force have no such notes. Their lines are made from the expression.
#[derive(Default)]
struct NamedRules<'a> {
    computed: Option<&'a str>,
    format: Option<&'a str>,
    mask: Option<&'a str>,
}

pub(super) fn lines(plan: &Plan) -> Vec<DiffLine> {
    let source_types: BTreeMap<&str, &DataType> =
        plan.source.columns.iter().map(|column| (column.name.as_str(), &column.data_type)).collect();
    let mut named = named_rules(plan);
    let mut lines = Vec::new();
    for column in &plan.target.columns {
        let rules = named.remove(skein_planner::name_in_rules(column)).unwrap_or_default();
        let before = column.origin.source_column().and_then(|name| source_types.get(name).copied());
        lines.extend(of_column(plan, column, before, &rules));
    }
    // The remaining names are those of fields.
    for (field, rules) in named {
        let masked = |mask| DiffLine::new(DiffSign::Changed, DiffKind::Mask, field, format!("masked ({mask})"));
        lines.extend(rules.mask.map(masked));
    }
    lines.extend(dropped(plan));
    lines.extend(plan.notes.kinds().filter_map(|kind| match kind {
        NoteKind::Rule(RuleNote::Dropped { column }) if !source_types.contains_key(column.as_str()) => {
            Some(DiffLine::new(DiffSign::Removed, DiffKind::Column, column, "dropped"))
        }
        _ => None,
    }));
    lines.extend(order(plan));
    // Tables with the same changes then have equal diffs, whatever the order of their columns.
    lines.sort();
    lines
}

fn named_rules(plan: &Plan) -> BTreeMap<&str, NamedRules<'_>> {
    let mut named: BTreeMap<&str, NamedRules<'_>> = BTreeMap::new();
    for kind in plan.notes.kinds() {
        let NoteKind::Rule(note) = kind else { continue };
        match note {
            RuleNote::Computed { column, sql } => named.entry(column).or_default().computed = Some(sql),
            RuleNote::Parsed { column, format } => named.entry(column).or_default().format = Some(format),
            RuleNote::Masked { column, mask } => named.entry(column).or_default().mask = Some(mask),
            _ => {}
        }
    }
    named
}

/// `None` if the column stays as it is. `before` is its type in the source.
fn of_column(
    plan: &Plan,
    column: &TargetColumn,
    before: Option<&DataType>,
    rules: &NamedRules<'_>,
) -> Option<DiffLine> {
    let after = &column.data_type;
    let source = column.origin.source_column();
    let is_hidden = source.is_some_and(|name| plan.masking.hides(name));
    let mut clauses = Vec::new();
    match before {
        None => clauses.push(after.to_string()),
        Some(before) if before != after => clauses.push(format!("{before} -> {after}")),
        Some(_) => {}
    }
    clauses.extend(source.filter(|name| *name != column.name).map(|name| format!("renamed from {name}")));
    let mut hidden_sql = None;
    match &column.origin {
        Origin::Source { .. } => {}
        Origin::Constant { value: Some(value) } => clauses = vec![format!("{after} = {value:?}")],
        Origin::Constant { value: None } => clauses = vec![format!("{after} = null")],
        Origin::Table => clauses.push("the name of the row's source table".to_owned()),
        Origin::Computed { sql, .. } if rules.mask.is_some() || rules.format.is_some() => {
            clauses.extend(rules.computed.map(|sql| format!("computed as {sql}")));
            clauses.extend(rules.format.map(|format| format!("parsed as {format}")));
            clauses.extend(rules.mask.map(|mask| format!("masked ({mask})")));
            hidden_sql = Some(sql.clone());
        }
        // A struct counts as hidden if only one of its fields is masked.
        Origin::Computed { sql, .. } if is_hidden && after.is_primitive() => {
            let mask = source.and_then(|name| plan.masking.name_of(name, sql));
            clauses.push(mask.map_or_else(|| format!("masked as {sql}"), |mask| format!("masked ({mask})")));
        }
        Origin::Computed { sql, .. } => clauses.push(format!("computed as {sql}")),
    }
    let is_string = |of: &DataType| matches!(of, DataType::String | DataType::Char { .. } | DataType::Varchar { .. });
    let is_direct = matches!(column.origin, Origin::Source { .. });
    let is_parsed = rules.format.is_some() || is_direct && before.is_some_and(is_string) && *after != DataType::Binary;
    match &column.conversion {
        // The plan's own sentence for this case is obscure, but approvals cover it, so it cannot be reworded.
        Conversion::Cast { .. } if is_parsed => clauses.push("invalid values are errors".to_owned()),
        Conversion::Cast { why } => clauses.push(format!("cast ({})", Conversion::shown_reason(why))),
        Conversion::TrimPadding => clauses.push("without trailing spaces".to_owned()),
        Conversion::Same | Conversion::Widen | Conversion::Add => {}
    }
    // A timestamp that gains or loses its zone keeps its checksum, but readers see other values.
    let kind = match clauses.len() {
        0 => return None,
        _ if is_hidden || rules.mask.is_some() => DiffKind::Mask,
        1 if column.conversion == Conversion::Widen && !after.has_timestamps() => DiffKind::Widening,
        _ => DiffKind::Column,
    };
    let sign = if before.is_some() { DiffSign::Changed } else { DiffSign::Added };
    Some(DiffLine {
        type_before: before.map(ToString::to_string),
        type_after: Some(after.to_string()),
        sql: hidden_sql,
        ..DiffLine::new(sign, kind, &column.name, clauses.join(", "))
    })
}

/// The source columns that the target has, in the target's order.
fn carried(plan: &Plan) -> impl Iterator<Item = &str> {
    plan.target.columns.iter().filter_map(|column| column.origin.source_column())
}

fn dropped(plan: &Plan) -> impl Iterator<Item = DiffLine> {
    let kept: BTreeSet<&str> = carried(plan).collect();
    plan.source.columns.iter().filter(move |column| !kept.contains(column.name.as_str())).map(|column| DiffLine {
        type_before: Some(column.data_type.to_string()),
        ..DiffLine::new(DiffSign::Removed, DiffKind::Column, &column.name, format!("{}, dropped", column.data_type))
    })
}

fn order(plan: &Plan) -> Option<DiffLine> {
    let mut remaining = plan.source.columns.iter();
    let is_kept = carried(plan).all(|name| remaining.any(|column| column.name == name));
    (!is_kept).then(|| DiffLine::new(DiffSign::Changed, DiffKind::Table, "order", "the columns are reordered"))
}
