//! The policy's rules that a job must apply once it writes the new table itself.

use std::fmt;

use serde::Serialize;
use skein_model::ids::TableName;
use skein_protocol::consumers::{ColumnFate, NewColumn, OldColumn, TableMapping};

use crate::lexer::{self, Cursor, FILLER, Kind, Token, has_token};
use crate::names::{Legacy, successors};
use crate::sql::Use;
use crate::sql::doubt::{Doubt, DoubtKind};

/// Describes an edit of a writer that leaves out the policy's filter and cleaning.
pub(crate) const UNFILTERED: &str =
    "the policy's filter and cleaning do not apply to its rows, so a person must check it afterwards";

/// Describes an edit of a reader whose table has fewer rows now.
pub(crate) const LACKS_ROWS: &str = "the policy leaves rows out, so `verify` or a person must check it afterwards";

/// Begins the description of an edit that masks or computes a column, whose name follows.
pub const APPLIES_RULE: &str = "mask or compute as the policy does: ";
/// Begins the description of an edit that names the new table.
pub const NAMES_TABLE: &str = "the table is ";

/// Describes the edits that apply the policy's rules in a writer of `table`.
pub(crate) fn applied(table: &TableMapping) -> impl Iterator<Item = String> {
    computed_columns(table).map(|column| format!("{APPLIES_RULE}{}", column.name))
}

/// The columns whose values the policy masks, computes or parses from strings.
pub(crate) fn computed_columns(table: &TableMapping) -> impl Iterator<Item = &NewColumn> {
    table.new_columns.iter().filter(|new| match table.columns.iter().find(|old| old.successor() == Some(&new.name)) {
        Some(old) => match old.now {
            ColumnFate::Kept(_) => false,
            ColumnFate::Cast(_) => old.data_type == "string",
            _ => true,
        },
        // The default of an added column is only for the rows that were copied.
        None => new.sql.as_ref().is_none_or(|sql| sql.contains('`')),
    })
}

/// The source's columns whose values the policy masks or otherwise changes.
pub(crate) fn changed_columns(table: &TableMapping) -> impl Iterator<Item = &OldColumn> {
    table.columns.iter().filter(|old| matches!(old.now, ColumnFate::Changed(_)))
}

/// The new column that is a plain hash of this one. Only such a rule keeps different values apart: under `redact`, a comparison
/// with the policy's expression of one address matches every row.
pub(crate) fn hash_of<'a>(table: &'a TableMapping, column: &OldColumn) -> Option<&'a NewColumn> {
    let is_plain = |token: &Token<'_>| {
        token.is("sha2|CAST|AS|string|(|)|,") || token.kind == Kind::Number || token.names(&column.name)
    };
    let is_hash = |sql: &String| {
        lexer::lex(sql, 0..sql.len()).is_ok_and(|tokens| has_token(&tokens, "sha2") && tokens.iter().all(is_plain))
    };
    successors(table, column).find(|new| new.sql.as_ref().is_some_and(is_hash))
}

/// The doubt about code that may take the new values of such a column for the old ones.
pub(crate) fn computes_with(table: &TableMapping, column: &OldColumn) -> Doubt {
    let name = column.successor().unwrap_or(&column.name);
    let advice = match hash_of(table, column) {
        Some(_) => format!("write `{name} =` and then the policy's expression of the other value"),
        None => "a comparison may now match other rows, so use another column or check the result".to_owned(),
    };
    let why = format!("it computes with {name}, whose values the policy changes: {advice}");
    Doubt::about(DoubtKind::ChangedValues, &column.name, why)
}

/// The doubt about a reader of a table of which the policy's window, filter or cleaning leaves rows out.
pub(crate) fn missing_rows(table: &TableMapping) -> Option<Doubt> {
    let window = table.window.iter().map(|window| format!("the window {window}"));
    let kept: Vec<String> = window.chain(table.kept_rows.clone()).collect();
    let rows = kept.join(", and of ");
    let why =
        format!("verify that it needs no row that the policy leaves out: the new table has only the rows of {rows}");
    (!kept.is_empty()).then(|| Doubt::about(DoubtKind::MissingRows, table.window.as_deref().unwrap_or_default(), why))
}

/// Whether the policy changes a column of this name in `table`.
pub(crate) fn changes(table: &TableMapping, column: &OldColumn) -> bool {
    changed_columns(table).any(|other| other.name == column.name)
}

/// Why no rule can tell whether a writer of `table` must mask its rows, if it reads values that are masked already.
pub(crate) fn reads_masked_values(table: &TableMapping, reads: &[&Use<'_>]) -> Option<String> {
    let is_read = |column: &&OldColumn| reads.iter().any(|one| changes(one.table, column));
    let name = &changed_columns(table).find(is_read)?.name;
    Some(format!(
        "it reads a table whose {name} the policy has changed already: do not apply the rule a second time, but do apply it to rows from elsewhere"
    ))
}

/// How a job must compute a column.
pub(crate) fn duty(column: &NewColumn) -> String {
    match &column.sql {
        Some(sql) => format!("write {} as {sql}", column.name),
        None => format!("write {} as the policy's keyed hash, which `skein show TABLE --script` prints", column.name),
    }
}

pub(crate) fn unapplied(column: &NewColumn) -> Doubt {
    Doubt::about(DoubtKind::ColumnRule, &column.name, format!("it does not show the policy's rule: {}", duty(column)))
}

/// How a job must choose its rows, if the policy leaves some out.
pub(crate) fn filter_duty(table: &TableMapping) -> Option<String> {
    let rows = table.kept_rows.as_ref()?;
    Some(format!("decide whether it must filter and clean its rows as the policy does: {rows}"))
}

/// Whether `value` is the policy's expression for a column, with any expressions in the places of the source's columns.
///
/// For ``CAST(sha2(`email`, 256) AS string)``, `sha2(lower(u.mail), 256)` is: the outer cast may be left to the insert.
pub(crate) fn is_expression_of(table: &TableMapping, column: &NewColumn, value: &[Token<'_>]) -> bool {
    let Some(sql) = &column.sql else { return false };
    let Ok(pattern) = lexer::lex(sql, 0..sql.len()) else { return false };
    let mut cursor = Cursor::new(&pattern);
    let is_cast = cursor.eat("CAST") && cursor.group().is_some() && cursor.at == pattern.len();
    let keyword = Cursor { tokens: &pattern, at: 2 }.find("AS").filter(|keyword| is_cast && *keyword > 3);
    matches(table, &pattern, value) || keyword.is_some_and(|keyword| matches(table, &pattern[2..keyword], value))
}

fn matches(table: &TableMapping, pattern: &[Token<'_>], value: &[Token<'_>]) -> bool {
    let is_column =
        |token: &Token<'_>| token.kind == Kind::Quoted && table.columns.iter().any(|old| old.name == token.content());
    let fixed = pattern.iter().position(is_column).unwrap_or(pattern.len());
    if value.len() < fixed || !pattern[..fixed].iter().zip(value).all(|(one, other)| is_same(one, other)) {
        return false;
    }
    let (pattern, value) = (&pattern[fixed..], &value[fixed..]);
    if pattern.is_empty() {
        return value.is_empty();
    }
    let mut cursor = Cursor::new(value);
    while cursor.at < value.len() && !cursor.sees(",|)") {
        if cursor.group().is_none() {
            cursor.at += 1;
        }
        if matches(table, &pattern[1..], &value[cursor.at..]) {
            return true;
        }
    }
    false
}

fn is_same(one: &Token<'_>, other: &Token<'_>) -> bool {
    match (one.kind, other.kind) {
        (Kind::Text, Kind::Text) => one.content() == other.content(),
        _ if one.is_name() && other.is_name() => one.content().eq_ignore_ascii_case(&other.content()),
        _ => one.text.eq_ignore_ascii_case(&other.text.replace(FILLER, "")),
    }
}

/// A rule by which a new table differs from its source on purpose.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PolicyRule {
    /// The source table.
    pub table: TableName,
    /// What the rule does to it.
    pub effect: RuleEffect,
}

/// The effect of a rule. A string is the name of the source's column.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum RuleEffect {
    /// It masks the column, or computes it anew.
    Changes(String),
    /// It removes the padding of a `char` column.
    Trims(String),
    /// It drops the column.
    Drops(String),
    /// It copies a window of partitions, or filters or cleans the rows.
    LeavesOutRows,
}

impl fmt::Display for PolicyRule {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let table = &self.table;
        match &self.effect {
            RuleEffect::Changes(column) => write!(to, "masks or computes {table}.{column}"),
            RuleEffect::Trims(column) => write!(to, "trims {table}.{column}"),
            RuleEffect::Drops(column) => write!(to, "drops {table}.{column}"),
            RuleEffect::LeavesOutRows => write!(to, "leaves out rows of {table}"),
        }
    }
}
