//! Reads which partitions a `DELETE` names, and compares them with the partition of the overwrite that follows it on Hive.
//!
//! Before `PARTITION (dt='${day}', hour=3)`, the condition `hour = 3 AND dt = '${day}'` fits. `dt = '${day}'` alone erases the
//! other hours, and a further term leaves old rows behind.

use std::collections::BTreeSet;

use skein_model::ids::TableName;
use skein_protocol::consumers::{OldColumn, TableMapping};

use super::Site;
use super::statement::Removal;
use crate::lexer::{self, Cursor, Kind, Span, Token};
use crate::names::{Legacy, partition_columns, quoted};

/// A `DELETE` from a new table.
#[derive(Debug, Clone)]
pub(crate) struct Deletion {
    pub(crate) table: TableName,
    /// The statement as the file has it.
    pub(crate) text: String,
    /// The position of its end in the file.
    pub(crate) end: usize,
    /// The terms of its condition, if it has only equalities of partition columns.
    terms: Option<Vec<Equality>>,
}

#[derive(Debug, Clone)]
struct Equality {
    column: String,
    /// Without quotes, and with the names of its variables. `None` is null.
    value: Option<String>,
    is_quoted: bool,
    /// Whether it is a number that means the same with quotes.
    is_number: bool,
}

impl Deletion {
    /// With `is_whole`, no variable adds a clause to the statement.
    pub(crate) fn of(site: Site<'_, '_>, table: &TableMapping, is_whole: bool) -> Self {
        let bytes = site.range();
        let terms = match Cursor::new(site.tokens).find("WHERE") {
            Some(keyword) if is_whole => conjunction(site, table, keyword + 1..site.tokens.len()),
            _ => None,
        };
        Self { table: table.old.clone(), end: bytes.end, text: site.code.original[bytes].to_owned(), terms }
    }

    /// Whether it deletes exactly the rows of the partition with these items.
    pub(super) fn empties(&self, site: Site<'_, '_>, table: &TableMapping, partition: &[Span]) -> bool {
        let items: Option<Vec<Equality>> = partition.iter().map(|item| equality(site, table, item.clone())).collect();
        let (Some(terms), Some(items)) = (&self.terms, items) else { return false };
        // Without its quotes, 2025-01-02 is a subtraction.
        let selects = |term: &Equality, item: &Equality| {
            term.column == item.column
                && term.value == item.value
                && (term.is_quoted || term.is_number || !item.is_quoted)
        };
        terms.len() == items.len() && items.iter().all(|item| terms.iter().any(|term| selects(term, item)))
    }
}

/// Whether a removal stays within partitions of the old table that it names by their values.
///
/// With the partition columns `dt` and `hour`, `dt = '${day}' AND hour IN (1, 2)` does. `dt = '${day}'`, `dt < '2020'` and
/// `dt IS NOT NULL` do not: any of them may be right, but the text does not show how many partitions it erases.
pub(super) fn names_partitions(site: Site<'_, '_>, table: &TableMapping, removal: &Removal) -> bool {
    // A branch of Jinja may leave a part of the condition out.
    if site.code.original[site.range()].contains("{%") {
        return false;
    }
    let terms = Terms { site, table, alias: site.tokens[removal.alias].content() };
    let conditions = removal.conditions.iter().map(|condition| &site.tokens[condition.clone()]);
    let fixed: BTreeSet<&str> = conditions.flat_map(|condition| terms.fixed_columns(condition)).collect();
    partition_columns(table).all(|old| fixed.contains(old.name.as_str()))
}

/// Reads the terms of a condition on one table.
struct Terms<'a, 'm> {
    site: Site<'a, 'm>,
    table: &'a TableMapping,
    alias: String,
}

impl<'a> Terms<'a, '_> {
    /// The partition columns that have one of some stated values wherever the condition is true.
    fn fixed_columns(&self, tokens: &[Token<'_>]) -> BTreeSet<&'a str> {
        let mut cursor = Cursor::new(tokens);
        // An AND within CASE does not join two conditions of the statement.
        if cursor.find("CASE").is_some() {
            return BTreeSet::new();
        }
        if let Some(or) = cursor.find("OR") {
            return &self.fixed_columns(&tokens[..or]) & &self.fixed_columns(&tokens[or + 1..]);
        }
        if let Some(and) = cursor.find("AND") {
            return &self.fixed_columns(&tokens[..and]) | &self.fixed_columns(&tokens[and + 1..]);
        }
        if let Some(inner) = cursor.group().filter(|_| cursor.at == tokens.len()) {
            return self.fixed_columns(&tokens[inner]);
        }
        let Some(operator) = Cursor::new(tokens).find("=|==|<=>|IN|IS") else { return BTreeSet::new() };
        let value = &tokens[operator + 1..];
        let is_stated = match value {
            [null] if tokens[operator].is("IS") => null.is("NULL"),
            _ => !tokens[operator].is("IS") && self.is_constant(value),
        };
        let is_fixed = |old: &&OldColumn| old.partition && is_stated && self.is_value_of(old, &tokens[..operator]);
        self.table.columns.iter().filter(is_fixed).map(|old| old.name.as_str()).collect()
    }

    /// Whether a value names no column, and is all that follows its operator.
    fn is_constant(&self, value: &[Token<'_>]) -> bool {
        let may_be_column = |(at, token): (usize, &Token<'_>)| {
            let is_type_or_parameter = at > 0 && value[at - 1].is("AS|:");
            let is_function = value.get(at + 1).is_some_and(|next| next.is("("));
            let is_typed_literal = value.get(at + 1).is_some_and(|next| next.kind == Kind::Text);
            let is_keyword = token.is("AS|NULL|TRUE|FALSE|CURRENT_DATE|CURRENT_TIMESTAMP");
            let is_variable = self.site.code.has_hole(&token.range());
            token.is("SELECT")
                || token.is_name()
                    && !(is_type_or_parameter || is_function || is_typed_literal || is_keyword || is_variable)
        };
        let is_compared_again = Cursor::new(value).find("=|==|<=>|<>|!=|<|>|<=|>=|IS|IN|LIKE|RLIKE").is_some();
        !is_compared_again && !value.iter().enumerate().any(may_be_column)
    }

    /// Whether an expression is a partition column of the table, under its old name or as the rules spell it for the new table.
    fn is_value_of(&self, column: &OldColumn, expression: &[Token<'_>]) -> bool {
        let words = |tokens: &[Token<'_>]| -> Vec<String> {
            let is_alias = |at: usize| {
                tokens[at].content().eq_ignore_ascii_case(&self.alias)
                    && tokens.get(at + 1).is_some_and(|next| next.is("."))
            };
            let own = (0..tokens.len()).filter(|at| !(is_alias(*at) || *at > 0 && is_alias(at - 1)));
            own.map(|at| tokens[at].content().to_lowercase()).collect()
        };
        let mut spellings = vec![quoted(&column.name)];
        spellings.extend(column.successor().map(quoted));
        if let Some(value) = column.value("") {
            spellings.extend([format!("rtrim({value})"), value]);
        }
        let found = words(expression);
        spellings.iter().any(|sql| lexer::lex(sql, 0..sql.len()).is_ok_and(|tokens| words(&tokens) == found))
    }
}

fn conjunction(site: Site<'_, '_>, table: &TableMapping, span: Span) -> Option<Vec<Equality>> {
    let mut cursor = Cursor::within(site.tokens, &span);
    if let Some(and) = cursor.find("AND") {
        let mut terms = conjunction(site, table, span.start..and)?;
        terms.extend(conjunction(site, table, and + 1..span.end)?);
        return Some(terms);
    }
    match cursor.group() {
        Some(inner) if cursor.at == span.end => conjunction(site, table, inner),
        _ => Some(vec![equality(site, table, span)?]),
    }
}

/// Reads `column = value` or `column IS NULL`.
fn equality(site: Site<'_, '_>, table: &TableMapping, span: Span) -> Option<Equality> {
    let tokens = &site.tokens[..span.end];
    let operator = Cursor { tokens, at: span.start }.find("=|==|IS")?;
    let is_named = |old: &&OldColumn| {
        let name = &tokens[without_cast(site, old, span.start..operator)];
        matches!((name, old.successor()), ([name], Some(new)) if name.names(new))
    };
    let column = partition_columns(table).find(is_named)?;
    let value = without_cast(site, column, operator + 1..span.end);
    let first = tokens[value.clone()].first()?;
    let is_single = value.len() == 1;
    let is_quoted = is_single && first.kind == Kind::Text;
    let bytes = site.bytes(&value);
    // Two placeholders that are filled by position need not get the same value.
    let mut holes = site.code.holes_in(&bytes).iter();
    if holes.any(|hole| ["{}", "%s", "%d", "?"].contains(&&site.code.original[hole.range.clone()])) {
        return None;
    }
    let text = site.code.filled(bytes, |hole| Some(hole.template()));
    let text = if is_quoted { text.get(1..text.len().saturating_sub(1))? } else { &text };
    let is_null = is_single && first.is("NULL") || text == "__HIVE_DEFAULT_PARTITION__";
    // A PARTITION clause names null with `=`, which in a condition selects no row.
    let is_in_clause = Cursor::new(site.tokens).find("INSERT").is_some();
    if tokens[operator].is("IS") != (is_null && !is_in_clause) {
        return None;
    }
    Some(Equality {
        column: column.name.clone(),
        value: (!is_null).then(|| text.to_owned()),
        is_quoted: is_quoted || is_null,
        is_number: is_single && first.kind == Kind::Number && column.cast_type() != "string",
    })
}

/// The operand of a cast to the column's own type, or else the whole span.
fn without_cast(site: Site<'_, '_>, column: &OldColumn, span: Span) -> Span {
    let mut cursor = Cursor::within(site.tokens, &span);
    if cursor.eat("CAST")
        && let Some(inner) = cursor.group()
        && cursor.at == span.end
        && let Some(keyword) = (Cursor { at: inner.start, ..cursor }).find("AS")
    {
        let target: String = site.tokens[keyword + 1..inner.end].iter().map(|token| token.text).collect();
        if target.eq_ignore_ascii_case(&column.cast_type().replace(' ', "")) {
            return inner.start..keyword;
        }
    }
    span
}
