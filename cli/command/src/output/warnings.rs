//! The warnings that precede a command's result: dropped masks, and published tables under a changed policy.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::Display;

use itertools::Itertools;
use skein_decisions::round::drift::{PublishedTable, RulesEffect};
use skein_model::ids::TableName;
use skein_model::problem::Code;
use skein_protocol::api::{MigrationRow, MissingRows, PlanDiff};

use crate::output;

/// The lines that the warnings of one kind may take.
const WARNING_LINES: usize = 7;

fn line(warning: &str) -> String {
    output::hanging("warning: ", warning)
}

/// Prints as many warnings as fit into `lines`.
pub(crate) fn tell(lines: usize, warnings: &[String]) {
    output::tell(&output::limited(lines, "warnings", warnings.iter().map(|warning| line(warning))));
}

/// Each warning once with its tables, in the order in which they first come.
pub(crate) fn of_tables<'a>(pairs: impl IntoIterator<Item = (impl Display + Ord, &'a TableName)>) -> String {
    output::only_losses(WARNING_LINES, "warnings", grouped(pairs))
}

fn grouped<'a>(pairs: impl IntoIterator<Item = (impl Display + Ord, &'a TableName)>) -> Vec<String> {
    let numbered = pairs.into_iter().enumerate().map(|(at, (warning, table))| (warning, (at, table)));
    let groups = output::by_key(numbered).into_iter().sorted_by_key(|(_, tables)| tables[0].0);
    let names = |tables: Vec<(usize, &TableName)>| output::some_of(tables.into_iter().map(|(_, table)| table));
    groups.map(|(warning, tables)| line(&format!("{}: {warning}", names(tables)))).collect()
}

/// The warnings of a policy, then those of its published tables, and the rules in which these differ from it.
pub(crate) fn of_policy(warnings: &[String], published: &[PublishedTable]) -> String {
    // A missing mask adds warnings, so those tables come first.
    let tables = published.iter().sorted_by_key(|table| Reverse(table.warnings.len()));
    let own = tables.flat_map(|table| table.warnings.iter().map(|warning| (warning, &table.dataset)));
    let own = grouped(own.filter(|(warning, _)| !warnings.contains(warning)));
    let changes = published.iter().flat_map(|table| PlanDiff::of_changes(&table.changes).lines);
    let mut seen = BTreeSet::new();
    let lines = changes.filter(|change| seen.insert(change.clone())).collect();
    output::only_losses(WARNING_LINES + 3, "warnings", warnings.iter().map(|warning| line(warning)).chain(own))
        + &output::diff::limited(WARNING_LINES, &PlanDiff { lines })
}

/// The changes of a version that does not take effect by itself.
pub(crate) fn of_pending(diff: &PlanDiff) -> String {
    format!("These changes to the policy need an approval:\n{}", output::diff::limited(WARNING_LINES, diff))
}

/// The warnings of many migrations, each once with its tables.
pub(crate) fn of_rows<'a>(rows: impl IntoIterator<Item = &'a MigrationRow>) -> String {
    of_tables(rows.into_iter().flat_map(|row| row.warnings.iter().map(|warning| (warning, &row.dataset))))
}

/// The warnings of tables with old rules. A missing mask adds warnings, so those tables come first.
pub(crate) fn old_rules(mut rows: Vec<MigrationRow>) -> String {
    rows.sort_by_key(|row| Reverse(row.warnings.len()));
    of_rows(&rows)
}

/// The warnings of a migration.
pub(crate) fn of_row(row: &MigrationRow) -> String {
    row.warnings.iter().map(|warning| line(&format!("{}: {warning}", row.dataset))).collect()
}

/// A warning for each of these tables that lacks rows or has lost partitions.
pub(crate) fn missing_rows(rows: &[MigrationRow]) -> String {
    of_tables(rows.iter().filter_map(|row| {
        let lost = row.follow.as_ref().and_then(|follow| follow.handover.as_ref().and(follow.problem.as_ref()));
        let lost = lost.filter(|_| row.problem == Some(Code::TargetModified)).map(|problem| problem.why.clone());
        let why = row.missing_rows().map(MissingRows::warning).or(lost)?;
        Some((why, &row.dataset))
    }))
}

/// The clauses of a summary that count published tables which lack the policy's rules.
pub(crate) fn counts(published: &[PublishedTable]) -> Vec<String> {
    let kinds = [
        (RulesEffect::Rewritten, "to be rewritten"),
        (RulesEffect::Updated, "to get new rules without a copy"),
        (RulesEffect::NeedsSync, "with the old rules until a sync"),
        (RulesEffect::KeepsOldRules, "left with the old rules"),
        (RulesEffect::Unknown, "not compared"),
    ];
    let clause = |(effect, words)| {
        let count = published.iter().filter(|table| table.effect == effect).count() as u64;
        (count > 0).then(|| format!("{} {words}", output::counted(count, "published table")))
    };
    kinds.into_iter().filter_map(clause).collect()
}

/// How many published tables lack the policy's rules.
pub(crate) fn outdated(published: &[PublishedTable]) -> u32 {
    published.iter().map(|table| u32::from(table.effect != RulesEffect::Unchanged)).sum()
}
