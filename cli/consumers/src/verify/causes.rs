//! Finds the policy's rules that explain a difference between old and new code.
//!
//! A *control* is the old code, reading the new tables under their old columns. If `users.email` is masked, a join on it finds 130
//! rows on the old tables, and none on the new ones. Its control finds none either, so the mask is the cause and the edit is not.
//! An edit that also erases partitions differs from its control too, and gets no cause.

use std::collections::BTreeSet;

use skein_protocol::consumers::{ColumnFate, OldColumn, TableMapping};

use crate::edit::Edit;
use crate::names::{Legacy, old_shape, quoted, successors};
use crate::sql::rules::{PolicyRule, RuleEffect, missing_rows};
use crate::sql::statement::Statement;
use crate::sql::{Site, Use};

fn effect_on(table: &TableMapping, column: &OldColumn) -> Option<RuleEffect> {
    let name = column.name.clone();
    let mut values = successors(table, column).filter_map(|new| new.sql.as_ref());
    match column.now {
        ColumnFate::Changed(_) => Some(RuleEffect::Changes(name)),
        ColumnFate::Dropped => Some(RuleEffect::Drops(name)),
        _ if column.padding().is_some() && values.any(|sql| sql.starts_with("rtrim(")) => Some(RuleEffect::Trims(name)),
        _ => None,
    }
}

/// The edits that make a statement its control, and the rules that can reach its result through `reads`.
pub(crate) fn control(
    site: Site<'_, '_>,
    statement: &Statement,
    reads: &[Use<'_>],
) -> (Vec<Edit>, BTreeSet<PolicyRule>) {
    let has_star = site.tokens.windows(2).any(|pair| pair[1].is("*") && pair[0].is("SELECT|DISTINCT|ALL|,|."));
    let is_read = |column: &&OldColumn| {
        statement.is_opaque || has_star || site.tokens.iter().any(|token| token.names(&column.name))
    };
    let mut edits = Vec::new();
    let mut rules = BTreeSet::new();
    for Use { table, range, lacks_alias, .. } in reads.iter().filter(|one| !one.is_moved && !one.writes) {
        let mut effects: Vec<_> =
            table.columns.iter().filter(is_read).filter_map(|old| effect_on(table, old)).collect();
        if missing_rows(table).is_some() {
            effects.push(RuleEffect::LeavesOutRows);
        }
        if effects.is_empty() {
            continue;
        }
        rules.extend(effects.into_iter().map(|effect| PolicyRule { table: table.old.clone(), effect }));
        let columns = old_shape(table, "").join(", ");
        let alias = if *lacks_alias { quoted(&table.old.table) } else { String::new() };
        let name = site.tables.published_name(table);
        edits.push(Edit::replace(range.clone(), format!("(SELECT {columns} FROM {name}) {alias}")));
    }
    (edits, rules)
}
