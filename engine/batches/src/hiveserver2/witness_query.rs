//! The queries about a table, and what their answers say.
//!
//! Each [`Query`] covers some of the partitions and columns, and together they cover the whole table.
//!
//! Partitions are told apart by the order of their first column, with an open beginning and end: rows that the engine has and this side
//! does not know of are counted as well.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use skein_expr::legacy_text;
use skein_model::connection::LegacyEngine;
use skein_model::plan::Plan;
use skein_model::shown::value_like;
use skein_model::source::HIVE_NULL_PARTITION;
use skein_model::text::sql::quote_identifier;
use skein_model::types::DataType;
use skein_model::witness::{Column, ColumnFacts, Facts, Scope, Value};

use super::dialect;

/// Columns of one query: each gives up to five aggregates.
const MAX_COLUMNS: usize = 100;

/// One question to the legacy engine. Its answer is one row of texts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Query {
    /// The SQL.
    pub(super) sql: String,
    /// Which columns of the scope it is about.
    columns: std::ops::Range<usize>,
    /// Whether another query counts the same rows.
    counted: bool,
}

/// All queries about a table, each over about so many partitions at most.
#[must_use]
pub(super) fn queries(plan: &Plan, scope: &Scope<'_>, engine: LegacyEngine, partitions_at_a_time: u32) -> Vec<Query> {
    over(plan, scope, engine, parts(plan, scope, partitions_at_a_time as usize))
}

/// The same rows in queries that each have a condition on a partition column, as Hive's strict mode demands. One condition
/// that is always true would be optimised away.
#[must_use]
pub(super) fn strict_queries(
    plan: &Plan,
    scope: &Scope<'_>,
    engine: LegacyEngine,
    partitions_at_a_time: u32,
) -> Vec<Query> {
    let mut parts = parts(plan, scope, partitions_at_a_time as usize);
    if let ([None], Some(column)) = (&parts[..], plan.source.columns.iter().find(|column| column.partition)) {
        parts =
            ["IS NOT NULL", "IS NULL"].map(|test| Some(format!("{} {test}", quote_identifier(&column.name)))).into();
    }
    over(plan, scope, engine, parts)
}

fn over(plan: &Plan, scope: &Scope<'_>, engine: LegacyEngine, parts: Vec<Option<String>>) -> Vec<Query> {
    let mut queries = Vec::new();
    for part in parts {
        let mut begin = 0;
        loop {
            let end = scope.columns.len().min(begin + MAX_COLUMNS);
            let sql = select(plan, scope, engine, begin..end, part.as_deref());
            queries.push(Query { sql, columns: begin..end, counted: begin > 0 });
            if end == scope.columns.len() {
                break;
            }
            begin = end;
        }
    }
    queries
}

fn select(
    plan: &Plan,
    scope: &Scope<'_>,
    engine: LegacyEngine,
    columns: std::ops::Range<usize>,
    part: Option<&str>,
) -> String {
    let planned = scope.planned;
    let asked = &scope.columns[columns];
    let mut cells = vec!["cast(count(*) AS string)".to_owned()];
    let mut inner = Vec::new();
    for column in asked {
        let name = format!("`c{}`", column.position);
        cells.extend(dialect::cells(engine, column.kind).into_iter().map(|cell| cell.sql(engine, &name, column.kind)));
        inner.push(value(plan, engine, column.position));
    }
    if planned.distinct {
        // Rows are equal when all of their columns are.
        inner = (0..plan.source.columns.len()).map(|position| value(plan, engine, position)).collect();
    }
    if inner.is_empty() {
        inner.push("1 AS `c`".to_owned());
    }
    let conditions: Vec<&str> = planned.filter.as_deref().into_iter().chain(part).collect();
    let conditions =
        if conditions.is_empty() { String::new() } else { format!("\n  WHERE {}", conditions.join(" AND ")) };
    let (distinct, dataset) = (if planned.distinct { "DISTINCT " } else { "" }, &plan.source.dataset);
    let from = format!("{}.{}", quote_identifier(&dataset.database), quote_identifier(&dataset.table));
    format!(
        "SELECT {}\nFROM (\n  SELECT {distinct}{}\n  FROM {from}{conditions}\n) `t`",
        cells.join(",\n  "),
        inner.join(",\n    ")
    )
}

/// A column as the outer query sees it.
fn value(plan: &Plan, engine: LegacyEngine, position: usize) -> String {
    let column = &plan.source.columns[position];
    let name = quote_identifier(&column.name);
    let is_text = matches!(column.data_type, DataType::String | DataType::Char { .. } | DataType::Varchar { .. });
    let name = if column.partition && is_text {
        // Some readers show the folder's name where the value is null.
        format!("(CASE WHEN {name} = {} THEN NULL ELSE {name} END)", legacy_text(HIVE_NULL_PARTITION))
    } else {
        name
    };
    format!("{} AS `c{position}`", dialect::value(engine, &name, &column.data_type))
}

/// Conditions that part the rows among queries; none for all rows.
fn parts(plan: &Plan, scope: &Scope<'_>, most: usize) -> Vec<Option<String>> {
    let Some(column) = plan.source.columns.iter().find(|column| column.partition) else { return vec![None] };
    let name = quote_identifier(&column.name);
    // How many partitions there are of each value, in the order of values.
    let mut counts: BTreeMap<Option<&str>, BTreeSet<&[Option<String>]>> = BTreeMap::new();
    for partition in plan.source.files.partitions().into_iter().filter(|partition| scope.includes(partition)) {
        let first = partition.first().and_then(Option::as_deref);
        counts.entry(first).or_default().insert(partition);
    }
    let mut values: Vec<(Option<(Value, String)>, usize)> = Vec::new();
    for (text, partitions) in &counts {
        let known = match text {
            None => None,
            Some(text) => match literal(&column.data_type, text) {
                Some(known) => Some(known),
                None => return vec![None],
            },
        };
        values.push((known, partitions.len()));
    }
    values.sort_by(|(one, _), (other, _)| match (one, other) {
        (Some((one, _)), Some((other, _))) => one.order(other),
        (one, other) => one.is_some().cmp(&other.is_some()),
    });
    values.dedup_by(|(later, count), (earlier, all)| {
        let same = match (&*later, &*earlier) {
            (Some((one, _)), Some((other, _))) => one.order(other) == Ordering::Equal,
            (one, other) => one.is_none() && other.is_none(),
        };
        *all += if same { *count } else { 0 };
        same
    });
    let mut groups: Vec<Vec<Option<&str>>> = Vec::new();
    let mut room = 0;
    for (value, count) in &values {
        if *count > room || groups.is_empty() {
            groups.push(Vec::new());
            room = most;
        }
        room = room.saturating_sub(*count);
        groups.last_mut().expect("one was made").push(value.as_ref().map(|(_, literal)| literal.as_str()));
    }
    if scope.planned.sample.is_some() {
        return groups.iter().map(|group| Some(among(&name, &column.data_type, group))).collect();
    }
    // Where each group but the first begins.
    let bounds: Vec<&str> = groups.iter().skip(1).filter_map(|group| group.first().copied().flatten()).collect();
    let mut parts = Vec::new();
    for at in 0..=bounds.len() {
        let (from, to) = (at.checked_sub(1).map(|before| bounds[before]), bounds.get(at));
        parts.push(match (from, to) {
            (None, None) => None,
            (None, Some(to)) => Some(format!("({name} IS NULL OR {name} < {to})")),
            (Some(from), Some(to)) => Some(format!("({name} >= {from} AND {name} < {to})")),
            (Some(from), None) => Some(format!("{name} >= {from}")),
        });
    }
    parts
}

/// The condition that the first partition column has one of these values.
fn among(name: &str, kind: &DataType, group: &[Option<&str>]) -> String {
    let known: Vec<&str> = group.iter().copied().flatten().collect();
    let mut terms = Vec::new();
    if !known.is_empty() {
        terms.push(format!("{name} IN ({})", known.join(", ")));
    }
    if known.len() < group.len() {
        terms.push(format!("{name} IS NULL"));
        if matches!(kind, DataType::String | DataType::Char { .. } | DataType::Varchar { .. }) {
            terms.push(format!("{name} = {}", legacy_text(HIVE_NULL_PARTITION)));
        }
    }
    format!("({})", terms.join(" OR "))
}

/// A partition's value and its literal, for types that have one that every engine reads alike.
fn literal(kind: &DataType, text: &str) -> Option<(Value, String)> {
    let value = Value::read(kind, text)?;
    let literal = match &value {
        Value::Number { .. } => value.to_string(),
        Value::Date(_) => format!("CAST({} AS date)", legacy_text(&value.to_string())),
        Value::Text(_) => return Some((Value::Text(text.to_owned()), legacy_text(text))),
        _ => return None,
    };
    Some((value, literal))
}

impl Query {
    /// What an answer says: its one row of texts, absent ones for null.
    ///
    /// # Errors
    /// It is no answer to this query; a sentence.
    pub(super) fn read(
        &self,
        scope: &Scope<'_>,
        engine: LegacyEngine,
        row: &[Option<String>],
    ) -> Result<Facts, String> {
        let mut texts = row.iter();
        let mut next = |what: &str| texts.next().ok_or_else(|| format!("the answer ends before {what}"));
        let count = |text: &Option<String>, what: &str| {
            let text = text.as_deref().unwrap_or("0");
            text.parse::<u64>().map_err(|_| format!("{text:?} is not a number of {what}"))
        };
        let rows = count(next("the number of rows")?, "rows")?;
        let mut columns: Vec<ColumnFacts> =
            scope.columns.iter().map(|column| ColumnFacts::none(column.name, column.kind)).collect();
        for (facts, column) in columns.iter_mut().zip(&scope.columns).skip(self.columns.start).take(self.columns.len())
        {
            let Column { name, kind, .. } = *column;
            *facts = ColumnFacts { column: name.to_owned(), scale: facts.scale, ..ColumnFacts::default() };
            for cell in dialect::cells(engine, kind) {
                let text = next(name)?;
                cell.read(engine, kind, text.as_deref(), rows, facts).ok_or_else(|| {
                    let shown = value_like(text.as_deref().unwrap_or_default());
                    format!("{shown} is not a valid {} of column {name} {kind}", cell.name())
                })?;
            }
        }
        Ok(Facts { rows: if self.counted { 0 } else { rows }, columns })
    }
}
