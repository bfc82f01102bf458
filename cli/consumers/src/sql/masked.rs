//! Follows the values of masked columns through a query on new tables, and objects where the query computes with them.
//!
//! In `SELECT 1 FROM (SELECT email AS e FROM users) u WHERE e = 'a@example.org'`, the subquery passes the masked values on as `e`.
//! The condition compares them with a clear value, and so matches nothing.

use skein_protocol::consumers::{ColumnFate, OldColumn, TableMapping};
use sqlparser::ast::Expr;

use super::columns::path;
use super::parse::token_of;
use super::scopes::{Relation, Walker};
use super::{Rewrite, Use, rules};
use crate::lexer::Cursor;
use crate::mentions::has_word;
use crate::names::Legacy;

/// A column of a relation whose values the policy has changed.
#[derive(Debug, Clone)]
pub(crate) struct MaskedColumn<'m> {
    /// In lower case. `None` if any column of the relation may have the values.
    name: Option<String>,
    /// The use of the table that the values come from.
    position: usize,
    source: &'m OldColumn,
}

impl<'m> MaskedColumn<'m> {
    pub(super) fn of_table(table: &'m TableMapping, position: usize) -> Vec<Self> {
        let column = |source: &'m OldColumn| Self { name: source.successor().map(str::to_lowercase), position, source };
        rules::changed_columns(table).map(column).collect()
    }

    pub(super) fn named(&self, name: Option<&String>) -> Self {
        Self { name: name.cloned(), ..*self }
    }

    pub(super) fn may_be(&self, name: &str) -> bool {
        self.name.as_ref().is_none_or(|own| own.eq_ignore_ascii_case(name))
    }

    /// Whether it is the output `name`, and has the values of a column that is called like `source`.
    pub(super) fn passes_on(&self, source: &OldColumn, name: &str) -> bool {
        self.source.name == source.name && self.name.is_some() && self.may_be(name)
    }

    fn object(&self, uses: &mut [Use<'m>]) {
        let found = &mut uses[self.position];
        found.doubts.insert(rules::computes_with(found.table, self.source));
    }
}

impl<'m> Relation<'m> {
    /// Its masked columns under the names that `other` has at the same positions.
    pub(super) fn masked_by_position(&self, other: &Relation<'m>) -> Vec<MaskedColumn<'m>> {
        let mut renamed = Vec::new();
        for masked in &self.masked {
            if self.is_open || other.is_open {
                // Both sides of `SELECT * FROM users UNION ALL SELECT * FROM users` have the column in the same place.
                let is_same = |one: &MaskedColumn<'m>| one.name == masked.name && one.source == masked.source;
                if !other.masked.iter().any(is_same) {
                    renamed.push(masked.named(None));
                }
                continue;
            }
            let pairs = self.columns.iter().zip(&other.columns).filter(|(own, _)| masked.may_be(&own.name));
            renamed.extend(pairs.map(|(_, new)| masked.named(Some(&new.name))));
        }
        renamed
    }
}

/// Objects to each changed column of a statement's result that the code `around` it names. That code may compute with the
/// result, through a view or a DataFrame.
pub(crate) fn check_later_uses(rewrite: &mut Rewrite<'_>, around: [&str; 2]) {
    for masked in &rewrite.masked_results {
        if masked.name.as_ref().is_none_or(|name| around.iter().any(|code| has_word(code, name))) {
            masked.object(&mut rewrite.uses);
        }
    }
}

impl<'m> Walker<'_, 'm> {
    /// Records the changed columns of a statement's result. An opaque statement, such as `TABLE users`, may return any column.
    pub(super) fn note_result(&mut self, result: &Relation<'m>, is_opaque: bool) {
        let Rewrite { uses, masked_results, .. } = &mut self.rewrite;
        masked_results.extend(result.masked.iter().cloned());
        for column in &result.columns {
            if let Some((position, source)) = column.origin.filter(|(_, old)| matches!(old.now, ColumnFate::Changed(_)))
            {
                masked_results.push(MaskedColumn { name: Some(column.name.clone()), position, source });
            }
        }
        if is_opaque {
            for (position, found) in uses.iter().enumerate() {
                masked_results.extend(MaskedColumn::of_table(found.table, position));
            }
        }
    }

    /// The masked columns that an expression may be, if it is a column.
    pub(super) fn masked_values(&self, mut expr: &Expr) -> Vec<MaskedColumn<'m>> {
        while let Expr::Nested(inner) = expr {
            expr = inner;
        }
        let names = path(expr);
        let relations = || self.scopes.iter().rev().flatten();
        // The name may begin with a catalog and a database.
        let qualified = names.windows(2).find_map(|pair| {
            let is_named = |alias: &String| alias.eq_ignore_ascii_case(&pair[0].value);
            Some((relations().find(|one| one.alias.as_ref().is_some_and(is_named))?, pair[1]))
        });
        let (candidates, name) = match (qualified, names.first()) {
            (Some((relation, name)), _) => (vec![relation], name),
            (None, Some(name)) => (relations().collect(), *name),
            (None, None) => return Vec::new(),
        };
        candidates.into_iter().flat_map(|one| &one.masked).filter(|one| one.may_be(&name.value)).cloned().collect()
    }

    /// Objects to a masked column, unless it is only an output or is compared with the policy's hash of another value.
    pub(super) fn check_masked_values(&mut self, expr: &Expr) {
        let names = path(expr);
        let first = names.first().and_then(|name| token_of(name.span));
        let Some(first) = first.filter(|token| !self.done.contains(token)) else { return };
        let tokens = self.site.tokens;
        let mut other_side = Cursor { tokens, at: first + 2 * names.len() - 1 };
        let start = other_side.at + 1;
        let is_call = other_side.eat("=|==|<=>") && other_side.name().is_some() && other_side.group().is_some();
        for masked in self.masked_values(expr) {
            let table = self.rewrite.uses[masked.position].table;
            let hash = rules::hash_of(table, masked.source);
            if !is_call || !hash.is_some_and(|new| rules::is_expression_of(table, new, &tokens[start..other_side.at])) {
                self.object_to(&masked);
            }
        }
    }

    /// Objects to every changed column of a result that other code computes with, whether its table is old or new.
    pub(super) fn check_all_values(&mut self, relation: &Relation<'m>) {
        relation.masked.iter().for_each(|masked| self.object_to(masked));
        for (position, column) in relation.columns.iter().filter_map(|column| column.origin) {
            self.check_values(position, column, false);
        }
    }

    pub(super) fn object_to(&mut self, masked: &MaskedColumn<'m>) {
        masked.object(&mut self.rewrite.uses);
    }
}
