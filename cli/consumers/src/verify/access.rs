//! Decides whether a repository's statement may run with a node's rights. Any committer can write that statement, and the pull
//! request shows its count of rows, so it may read only the team's tables and must have no effect outside of its session.

use std::collections::VecDeque;
use std::ops::ControlFlow;

use itertools::Itertools;
use skein_model::glob::Glob;
use skein_model::ids::TableName;
use skein_model::shown::shortened;
use sqlparser::ast::{self, ObjectName, Query, TableFactor, Visit, Visitor};

use crate::lexer::{Kind, Span, Token, ends_name, is_any};
use crate::sql::Site;
use crate::sql::statement::{Effect, Statement, Verb};

/// Functions that call Java, read a file, or make a name of a string.
const UNSAFE_FUNCTIONS: &str = "reflect|reflect2|try_reflect|java_method|in_file|identifier";
/// Table functions that read only their arguments.
const GENERATORS: &str = "range|explode|explode_outer|posexplode|posexplode_outer|inline|inline_outer|stack";

/// Why a statement may not run, if its code runs with a node's rights.
pub(super) fn refusal(site: Site<'_, '_>, statement: &Statement) -> Option<String> {
    let readable = site.tables.options.readable.as_deref()?;
    let mut reads = Reads { site, readable, scopes: Vec::new() };
    let why = if hides_effects(site) {
        Some("it has syntax with which it could read or write anything".to_owned())
    } else {
        reads.of_statement(statement).break_value()
    };
    why.map(|why| format!("it is not run, because {why}"))
}

/// Whether the engine may find something in the statement that the tree of its queries lacks.
fn hides_effects(site: Site<'_, '_>) -> bool {
    let text = site.code.original;
    // The engine fills variables, continues a comment after a backslash, has raw strings, parses hints, and nests comments.
    let is_lexed_otherwise = pattern!(r#"\$\{|\\\r?\n|\b[rR](?:'[^']*|"[^"]*)\\['"]|/\*\+[\w\s(),.]*[^\w\s(),.*]"#)
        .is_match(text)
        || text.split("*/").any(|part| part.matches("/*").count() > 1);
    let is_hidden = |pair: &[Token<'_>]| {
        let is_unsafe_call = pair[0].is_name() && pair[1].is("(") && is_any(&pair[0].content(), UNSAFE_FUNCTIONS);
        let runs_script = pair[0].is("USING") && pair[1].kind == Kind::Text;
        let is_table_query = pair[0].is("(|)|UNION|EXCEPT|INTERSECT|MINUS|ALL|DISTINCT") && pair[1].is("TABLE");
        is_unsafe_call || runs_script || is_table_query
    };
    let mut merge_clauses = site.tokens.iter().skip_while(|token| !token.is("MATCHED"));
    is_lexed_otherwise
        || site.tokens.windows(2).any(is_hidden)
        || site.tokens.iter().any(|token| token.is("MERGE")) && merge_clauses.any(|token| token.is("FROM"))
}

/// Whether a `SET` changes only how values are computed. Other settings can load classes, or move catalogs and folders.
fn is_safe_setting(tokens: &[Token<'_>]) -> bool {
    let key = tokens.iter().skip(1).take_while(|token| !token.is("=")).map(|token| token.text).join("");
    pattern!(
        r"(?ix) ^(?: timezone.* | hive\.(?:exec\.(?:max\.)?dynamic\.partition.*|mapred\.mode|strict\.checks\..*)
          | spark\.sql\.(?:session\.timeZone|ansi\.enabled|legacy\.timeParserPolicy|storeAssignmentPolicy|mapKeyDedupPolicy
            |decimalOperations\..*|shuffle\.partitions) )$"
    )
    .is_match(&key)
}

/// The names that the `WITH` of one query defines.
struct WithNames {
    visible: Vec<String>,
    /// Those whose queries have not been visited yet. Within its own query, such a name still means a table.
    pending: VecDeque<String>,
}

struct Reads<'a, 'm> {
    site: Site<'a, 'm>,
    readable: &'a [Glob],
    scopes: Vec<WithNames>,
}

fn require(is_allowed: bool, why: impl FnOnce() -> String) -> ControlFlow<String> {
    if is_allowed { ControlFlow::Continue(()) } else { ControlFlow::Break(why()) }
}

impl Reads<'_, '_> {
    fn of_statement(&mut self, statement: &Statement) -> ControlFlow<String> {
        match &statement.effect {
            Effect::Set => require(is_safe_setting(self.site.tokens), || "its setting is not known".to_owned())?,
            Effect::Use(name) => {
                require(self.may_use(name), || "its file uses a database that is not the team's".to_owned())?;
            }
            Effect::Temporary(_) => {
                require(statement.body.is_some(), || "its file has a temporary table without a query".to_owned())?;
            }
            Effect::None => {}
        }
        // Any other target is replaced by a scratch table, or only its query runs.
        if let [(name, Verb::ShowPartitions(_))] = statement.targets.as_slice() {
            self.of_name(self.parts(name))?;
        }
        statement.queries.visit(self)
    }

    fn parts(&self, name: &Span) -> Vec<String> {
        let names = self.site.tokens[name.clone()].iter().filter(|token| token.is_name());
        names.map(|token| token.content().to_lowercase()).collect()
    }

    /// The parts of a name without the catalog of the old tables or of the new ones.
    fn without_catalog<'p>(&self, parts: &'p [String], length: usize) -> &'p [String] {
        let is_known = |catalog: &str| catalog == "spark_catalog" || self.site.tables.is_own_catalog(catalog);
        if parts.len() == length + 1 && is_known(&parts[0]) { &parts[1..] } else { parts }
    }

    fn own_tables(&self) -> impl Iterator<Item = &TableName> {
        self.site.tables.options.mapping.tables.iter().flat_map(|table| [&table.old, &table.new])
    }

    /// `USE` can also name a catalog, in which the team's names would mean other tables.
    fn may_use(&self, name: &Span) -> bool {
        let parts = self.parts(name);
        let [database] = self.without_catalog(&parts, 1) else { return false };
        // Hive's temporary tables belong to a database.
        let keeps_temporaries = self.site.tables.is_spark() || self.site.session.temporary.is_empty();
        let whole = TableName::new(database.clone(), "*");
        keeps_temporaries
            && (self.readable.iter().any(|glob| glob.matches(&whole))
                || self.own_tables().any(|own| own.database.eq_ignore_ascii_case(database)))
    }

    fn of_name(&self, mut parts: Vec<String>) -> ControlFlow<String> {
        let shown = shortened(&parts.join("."), 80);
        if let [name] = parts.as_slice() {
            let session = self.site.session;
            if session.temporary.contains(name) || self.scopes.iter().any(|scope| scope.visible.contains(name)) {
                return ControlFlow::Continue(());
            }
            let current = session.database.iter().flat_map(|database| database.split('.'));
            parts.splice(0..0, current.map(|part| part.replace('`', "").to_lowercase()));
        }
        let is_allowed = match self.without_catalog(&parts, 2) {
            // Anything but a word may be a path.
            [database, table] if !table.is_empty() && !table.contains(ends_name) => {
                let name = TableName::new(database.clone(), table.clone());
                self.readable.iter().any(|glob| glob.matches(&name))
                    || self.own_tables().any(|own| own.to_string().eq_ignore_ascii_case(&name.to_string()))
            }
            _ => false,
        };
        require(is_allowed, || format!("the engine's access rules do not give {shown} to the policy's team"))
    }
}

fn lowercase_parts(name: &ObjectName) -> Vec<String> {
    name.0.iter().map(|part| part.as_ident().map(|ident| ident.value.to_lowercase()).unwrap_or_default()).collect()
}

impl Visitor for Reads<'_, '_> {
    type Break = String;

    fn pre_visit_query(&mut self, query: &Query) -> ControlFlow<String> {
        let defined = query.with.iter().flat_map(|with| &with.cte_tables);
        let pending = defined.map(|one| one.alias.name.value.to_lowercase()).collect();
        self.scopes.push(WithNames { visible: Vec::new(), pending });
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &Query) -> ControlFlow<String> {
        self.scopes.pop();
        // The queries of a `WITH` are visited first, and in their order.
        if let Some(outer) = self.scopes.last_mut() {
            outer.visible.extend(outer.pending.pop_front());
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<String> {
        match factor {
            TableFactor::Table { name, args: None, .. } => self.of_name(lowercase_parts(name)),
            TableFactor::Table { name, .. } | TableFactor::Function { name, .. }
                if is_any(&lowercase_parts(name).join("."), GENERATORS) =>
            {
                ControlFlow::Continue(())
            }
            TableFactor::Derived { .. }
            | TableFactor::NestedJoin { .. }
            | TableFactor::Pivot { .. }
            | TableFactor::Unpivot { .. } => ControlFlow::Continue(()),
            _ => ControlFlow::Break("it reads from a function".to_owned()),
        }
    }

    fn pre_visit_statement(&mut self, _: &ast::Statement) -> ControlFlow<String> {
        ControlFlow::Break("one of its queries writes".to_owned())
    }
}
