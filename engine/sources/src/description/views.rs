//! Reads the definitions of views. A view gets no migration: `skein consumers views` creates it over the new tables.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use serde::Deserialize;
use skein_engine_formats::schema::scalars::strict_base64;
use skein_model::ids::TableName;
use skein_model::problem::Code;
use skein_model::source::{TrinoView, ViewDefinition};
use sqlparser::ast::{ObjectName, Query, Visit, Visitor};
use sqlparser::dialect::{Dialect, GenericDialect, HiveDialect};
use sqlparser::keywords::Keyword;
use sqlparser::parser::Parser;
use sqlparser::tokenizer::{Token, Tokenizer};

use super::TableDescription;
use crate::findings::Findings;

/// Where Spark keeps the database that was the current one when a view was made.
const SPARK_DATABASE: &str = "view.catalogAndNamespace.part.1";
/// Longest query that is read for its tables; it is shown whatever its length is.
const MAX_READ_BYTES: usize = 256 << 10;

/// Trino, Athena and Presto store a view as JSON in base64, inside a comment that begins in one of these ways.
const TRINO_PREFIXES: [&str; 2] = ["/* Presto View:", MATERIALIZED_PREFIX];
const MATERIALIZED_PREFIX: &str = "/* Presto Materialized View:";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct EncodedView {
    original_sql: String,
    /// The schema that was the current one when the view was made.
    schema: Option<String>,
    #[serde(flatten)]
    rest: TrinoView,
}

impl EncodedView {
    fn encoded(view: &TableDescription) -> Option<&str> {
        let text = view.view_text.as_deref()?.trim();
        TRINO_PREFIXES.iter().find_map(|prefix| text.strip_prefix(prefix))
    }

    fn of(view: &TableDescription) -> Option<Self> {
        let base64: String = Self::encoded(view)?.strip_suffix("*/")?.split_whitespace().collect();
        let mut decoded: Self = serde_json::from_slice(&strict_base64(base64.as_bytes())?).ok()?;
        decoded.rest.is_materialized = view.view_text.as_deref()?.trim().starts_with(MATERIALIZED_PREFIX);
        Some(decoded)
    }
}

/// Whether an entry is defined by a query. Presto gives a materialized view the type of a table.
pub(crate) fn reads_tables(entry: &TableDescription) -> bool {
    entry.kind.to_ascii_uppercase().contains("VIEW") || EncodedView::encoded(entry).is_some()
}

impl TableDescription {
    /// Whether it is a view without rows of its own. Presto stores the rows of a materialized view in another table.
    pub(crate) fn is_plain_view(&self) -> bool {
        reads_tables(self) && !self.kind.eq_ignore_ascii_case("MATERIALIZED_VIEW")
    }
}

/// Refuses an index, a materialized view of Hive, or a view that has replaced a selected table.
pub(crate) fn refuse(entry: &TableDescription, findings: &mut Findings) {
    let (what, why) = if entry.is_plain_view() {
        ("It is a view", "it has no rows of its own")
    } else if reads_tables(entry) {
        (
            "It is a materialized view",
            "Hive computes its rows from other tables, so it must be created again over the new ones",
        )
    } else {
        ("It is an index of another table", "it has no rows of its own")
    };
    findings.problem(Code::NotATable, what, why, "Leave it out with source.exclude");
}

pub(crate) fn definition(dataset: &TableName, view: &TableDescription) -> ViewDefinition {
    let is_of_trino =
        EncodedView::encoded(view).is_some() || view.properties.get("presto_view").is_some_and(|value| value == "true");
    let (query, database, trino) = match EncodedView::of(view) {
        Some(decoded) => (decoded.original_sql, decoded.schema, Some(Box::new(decoded.rest))),
        None => (view.view_text.clone().unwrap_or_default(), view.properties.get(SPARK_DATABASE).cloned(), None),
    };
    let database = database.as_ref().unwrap_or(&dataset.database).to_lowercase();
    let dialect: &dyn Dialect = if is_of_trino { &GenericDialect {} } else { &HiveDialect {} };
    let parsed = tables(dialect, database.clone(), &query);
    let is_unreadable = parsed.is_none() && !is_whole_query(dialect, &query);
    let reads = parsed.into_iter().flatten().collect();
    ViewDefinition {
        is_of_trino,
        is_unreadable,
        trino,
        query,
        database,
        columns: view
            .columns
            .columns
            .iter()
            .filter(|_| view.columns.ordered)
            .map(|column| column.name.clone())
            .collect(),
        reads,
    }
}

/// Whether a text that cannot be parsed has the outline of a query, so that its words include the names of its tables.
fn is_whole_query(dialect: &dyn Dialect, text: &str) -> bool {
    let Ok(mut tokens) = Tokenizer::new(dialect, text).tokenize() else { return false };
    tokens.retain(|token| !matches!(token, Token::Whitespace(_)));
    let is = |token: &Token, keyword: Keyword| matches!(token, Token::Word(word) if word.keyword == keyword);
    let count = |wanted: Token| tokens.iter().filter(|token| **token == wanted).count();
    tokens.iter().any(|token| is(token, Keyword::SELECT))
        && tokens
            .windows(2)
            .any(|pair| is(&pair[0], Keyword::FROM) && matches!(pair[1], Token::Word(_) | Token::LParen))
        && count(Token::LParen) == count(Token::RParen)
}

/// The tables and views that a query names; none if it cannot be read.
fn tables(dialect: &dyn Dialect, database: String, query: &str) -> Option<BTreeSet<TableName>> {
    if query.len() > MAX_READ_BYTES {
        return None;
    }
    let statements = Parser::parse_sql(dialect, query).ok().filter(|statements| !statements.is_empty())?;
    let mut relations = Relations { database, scopes: Vec::new(), tables: BTreeSet::new() };
    statements.visit(&mut relations).is_continue().then_some(relations.tables)
}

/// Collects the tables of a query, without the names that its `WITH` clauses define. Hive ignores the case of names.
struct Relations {
    database: String,
    scopes: Vec<WithScope>,
    tables: BTreeSet<TableName>,
}

/// The names that the `WITH` clause of an enclosing query defines.
struct WithScope {
    /// Not yet visited, the next one last.
    pending: Vec<String>,
    defined: Vec<String>,
}

impl Visitor for Relations {
    type Break = ();

    fn pre_visit_query(&mut self, query: &Query) -> ControlFlow<()> {
        let definitions = query.with.iter().flat_map(|with| &with.cte_tables);
        let pending = definitions.rev().map(|definition| definition.alias.name.value.to_lowercase()).collect();
        self.scopes.push(WithScope { pending, defined: Vec::new() });
        ControlFlow::Continue(())
    }

    /// Definitions are the first queries within theirs. Each counts from its end: in `WITH t AS (SELECT * FROM t)` the inner
    /// name is a table.
    fn post_visit_query(&mut self, _: &Query) -> ControlFlow<()> {
        self.scopes.pop();
        if let Some(outer) = self.scopes.last_mut() {
            outer.defined.extend(outer.pending.pop());
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_relation(&mut self, relation: &ObjectName) -> ControlFlow<()> {
        let parts = relation.0.iter().filter_map(|part| part.as_ident());
        match parts.map(|part| part.value.to_lowercase()).collect::<Vec<_>>().as_slice() {
            [name] if self.scopes.iter().any(|scope| scope.defined.contains(name)) => false,
            [table] => self.tables.insert(TableName::new(&self.database, table)),
            [.., database, table] => self.tables.insert(TableName::new(database, table)),
            [] => return ControlFlow::Break(()),
        };
        ControlFlow::Continue(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reads(view: &TableDescription) -> Vec<String> {
        definition(&TableName::new("music", "loud"), view).reads.iter().map(ToString::to_string).collect()
    }

    fn view(query: &str) -> TableDescription {
        TableDescription { kind: "VIRTUAL_VIEW".to_owned(), view_text: Some(query.to_owned()), ..Default::default() }
    }

    #[test]
    fn a_view_reads_the_tables_that_its_query_names() {
        let query = "WITH w AS (SELECT id FROM Plays) SELECT w.id FROM w JOIN `Other`.`Towns` t ON t.id = w.id";
        assert_eq!(reads(&view(query)), ["music.plays", "other.towns"]);
    }

    #[test]
    fn a_table_is_found_behind_a_definition_of_its_own_name() {
        let query = "WITH plays AS (SELECT * FROM plays), b AS (SELECT * FROM plays) SELECT * FROM b, c.d.e";
        assert_eq!(reads(&view(query)), ["d.e", "music.plays"]);
    }

    #[test]
    fn names_without_a_database_belong_to_the_one_that_was_current() {
        let mut view = view("SELECT * FROM plays LATERAL VIEW explode(tags) t AS tag");
        view.properties.insert(SPARK_DATABASE.to_owned(), "Radio".to_owned());
        assert_eq!(reads(&view), ["radio.plays"]);
    }

    #[test]
    fn the_views_of_trino_are_decoded() {
        let encoded = "eyJvcmlnaW5hbFNxbCI6IlNFTEVDVCAqIEZST00gXCJQbGF5c1wiLCBoaXZlLmQudCIsInNjaGVtYSI6InJhZGlvIn0=";
        for prefix in TRINO_PREFIXES {
            let found = definition(&TableName::new("music", "v"), &view(&format!("{prefix} {encoded} */")));
            assert_eq!(found.query, r#"SELECT * FROM "Plays", hive.d.t"#);
            assert_eq!(found.reads, [TableName::new("d", "t"), TableName::new("radio", "plays")]);
            assert!(found.is_of_trino);
            assert_eq!(found.trino.unwrap().is_materialized, prefix == MATERIALIZED_PREFIX);
        }
    }

    #[test]
    fn a_text_that_may_hide_its_tables_is_unreadable() {
        for (text, is_unreadable) in [
            ("", true),
            ("/* Presto View */", true),
            ("/* Presto View: e30= */", true),
            ("/* Presto View: eyJvcmln", true),
            ("SELECT * FROM (SELECT a FROM b", true),
            ("SELECT 1", false),
            ("SELECT a FROM t WITH NEW SYNTAX", false),
        ] {
            assert_eq!(definition(&TableName::new("d", "v"), &view(text)).is_unreadable, is_unreadable, "{text}");
        }
    }

    #[test]
    fn a_refusal_tells_a_view_from_an_index() {
        let index = TableDescription { kind: "INDEX_TABLE".to_owned(), ..Default::default() };
        let stored = TableDescription { kind: "MATERIALIZED_VIEW".to_owned(), ..view("SELECT 1") };
        for (entry, what) in [
            (view("SELECT ((("), "It is a view"),
            (stored, "It is a materialized view"),
            (index, "It is an index of another table"),
        ] {
            let dataset = TableName::new("music", "loud");
            let mut findings = Findings::new(&dataset);
            refuse(&entry, &mut findings);
            let (problems, _) = findings.finish();
            assert_eq!(problems[0].code, Code::NotATable);
            assert!(problems[0].what.contains(what), "{problems:?}");
        }
    }
}
