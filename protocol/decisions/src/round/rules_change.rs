//! Compares the approved rules of a followed table with those of a new plan, and decides which published rows must be copied again.

use skein_model::ids::TableName;
use skein_model::plan::{Origin, Plan, PlanTarget, TargetColumn};
use skein_model::source::SourceColumn;
use skein_policy::rules::projection::same_name;

use super::rules::{TableRules, rejects_columns};
use crate::rules::reading;
use crate::rules::source_columns::{self, ColumnChange};

/// The published rows that new rules make wrong.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum Outdated {
    #[default]
    Nothing,
    /// Those of source files that have values of these new columns.
    FilesWith(Vec<NewColumn>),
    Everything,
}

/// A column that the source has gained.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NewColumn {
    pub(crate) name: String,
    /// The table of a merge that has gained it, if other tables had it before.
    pub(crate) table: Option<TableName>,
}

/// The difference between the approved rules and those of a new plan.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct RulesChange {
    pub(crate) outdated: Outdated,
    /// Whether the table of rejects gets other columns, so that all its rows are written again.
    pub(crate) outdates_rejects: bool,
    /// How the source has changed, if that is the cause.
    pub(crate) of_source: Option<String>,
    /// Whether that change is only that the source was created again, with the same columns and format.
    pub(crate) is_rebuilt: bool,
    /// Whether the rules are new. The ledger knows whether they were approved with their version of the policy.
    pub(crate) by_policy: bool,
}

/// Compares the approved rules with those of a new plan. A plan of some partitions may find another format than one of all, so
/// formats are compared only if `is_complete`.
///
/// # Errors
/// The reason why no round can make this change.
pub(crate) fn compare(approved: &TableRules, new: &Plan, is_complete: bool) -> Result<RulesChange, String> {
    let new = &TableRules::from_plan(new);
    if let Some(why) = new.other_kind(approved) {
        return Err(why.to_owned());
    }
    if let Some(what) = fixed_change(&approved.target, &new.target) {
        return Err(format!("the table would get another {what}, which Skein does not change after publication"));
    }
    let before = &approved.source;
    let after = &new.source;
    let ChangedColumns { added, new_columns, replaced } = ChangedColumns::of(approved, new);
    let has_other_format = reading::has_changed(approved, new);
    let is_recreated = new.is_recreated_since(approved);
    let is_rebuilt = is_recreated && before.columns == after.columns && replaced.is_empty() && !has_other_format;
    let rewrite = if is_recreated {
        Some("the source table was dropped and created again".to_owned())
    } else if let Some(tables) = new.name_tables(&replaced) {
        Some(format!("columns of {tables} were changed, moved or removed"))
    } else if !replaced.is_empty() || !source_columns::is_appended(&before.columns, &after.columns) {
        let changed = before.columns.iter().find(|column| !after.columns.contains(column));
        let example = changed.map(|was| match after.columns.iter().find(|now| now.name == was.name) {
            Some(now) => {
                format!(", such as {}, which was read as {} and is {} now", was.name, was.data_type, now.data_type)
            }
            None => format!(", such as {}", was.name),
        });
        let example = example.unwrap_or_default();
        Some(format!("columns of the source were changed, moved or removed{example}"))
    } else if let Some(name) = added.iter().find(|name| reading::may_take_values(approved, new, name)) {
        Some(format!("the new column {name} takes the values of its spelling from the column without the suffix"))
    } else {
        (is_complete && has_other_format).then(|| "the source's files are read in another way now".to_owned())
    };

    let has_other_rows = makes_other_rows(approved, new, &added);
    let is_revised =
        approved.follow.as_ref().zip(new.follow.as_ref()).is_some_and(|(was, now)| was.policy != now.policy);
    let by_policy = has_other_rows
        || approved.sources().len() != new.sources().len()
        || approved.rejects.is_some() != new.rejects.is_some()
        || (&approved.checks.sql, &approved.checks.rows) != (&new.checks.sql, &new.checks.rows)
        || is_revised;
    let addition = (!added.is_empty()).then(|| format!("the source has new columns: {}", added.join(", ")));
    let outdated = if rewrite.is_some() || has_other_rows {
        Outdated::Everything
    } else if new_columns.is_empty() {
        Outdated::Nothing
    } else {
        Outdated::FilesWith(new_columns)
    };
    let outdates_rejects = approved.rejects.is_some() && rejects_columns(approved) != rejects_columns(new);
    Ok(RulesChange { outdated, outdates_rejects, of_source: rewrite.or(addition), is_rebuilt, by_policy })
}

/// The changes of the source's columns.
struct ChangedColumns {
    /// The names of the columns that the source, or the union of a merge, did not have.
    added: Vec<String>,
    /// The same columns, and those that one table of a merge has gained while other tables had them before.
    new_columns: Vec<NewColumn>,
    /// The names of the tables in which columns were changed, moved or removed.
    replaced: Vec<String>,
}

impl ChangedColumns {
    fn of(approved: &Plan, new: &Plan) -> Self {
        let before = &approved.source;
        let is_new = |column: &&SourceColumn| !before.columns.contains(column);
        let added: Vec<String> = new.source.columns.iter().filter(is_new).map(|column| column.name.clone()).collect();
        let mut new_columns: Vec<NewColumn> =
            added.iter().map(|name| NewColumn { name: name.clone(), table: None }).collect();
        let mut replaced: Vec<String> = Vec::new();
        for (table, change) in source_columns::changes(approved, new) {
            match change {
                ColumnChange::Unchanged => {}
                ColumnChange::Replaced => replaced.push(table.to_string()),
                ColumnChange::Added(names) => {
                    let is_gained = |column: &&SourceColumn| names.iter().any(|name| same_name(name, &column.name));
                    let known = before.columns.iter().filter(is_gained);
                    new_columns.extend(
                        known.map(|column| NewColumn { name: column.name.clone(), table: Some(table.clone()) }),
                    );
                }
            }
        }
        Self { added, new_columns, replaced }
    }
}

/// Whether the new rules make other rows of the same source rows. The source's `added` columns do not count.
fn makes_other_rows(approved: &Plan, new: &Plan, added: &[String]) -> bool {
    let is_of_added =
        |column: &&TargetColumn| matches!(&column.origin, Origin::Source { column } if added.contains(column));

    let other_columns = new
        .target
        .columns
        .iter()
        .filter(|column| !is_of_added(column) && !crate::commit::guest::is_column_of_owners(approved, column));
    // Any row may break a new check, and any rejected row may pass without an old one.
    let has_other_row_checks =
        new.checks.rows.iter().any(|check| !approved.checks.rows.iter().any(|old| old.sql == check.sql))
            || approved.rejects.is_some() && approved.checks.rows != new.checks.rows;
    !other_columns.map(meaning).eq(approved.target.columns.iter().map(meaning))
        || (&approved.rules, &approved.source.connection, &approved.masking.keys)
            != (&new.rules, &new.source.connection, &new.masking.keys)
        || has_other_row_checks
        || !approved.rules.is_empty() && approved.outdated().is_some()
}

fn meaning(column: &TargetColumn) -> impl PartialEq + use<'_> {
    (&column.name, &column.data_type, &column.origin, std::mem::discriminant(&column.conversion))
}

/// The part of a table's layout that differs, if any does.
fn fixed_change(before: &PlanTarget, after: &PlanTarget) -> Option<&'static str> {
    let type_of = |target: &'_ PlanTarget, name: &String| {
        target.columns.iter().find(|column| column.name == *name).map(|column| column.data_type.clone())
    };
    let is_retyped = |name: &String| type_of(before, name) != type_of(after, name);
    if before.partitioning != after.partitioning || before.partitioning.iter().any(|field| is_retyped(&field.column)) {
        Some("partitioning")
    } else if before.sort != after.sort || before.sort.iter().any(|order| is_retyped(&order.column)) {
        Some("sort order")
    } else {
        (before.format_version != after.format_version).then_some("format version")
    }
}
