//! Reads the statements of a file or a string, explains the mentions in them, and holds the edits that would not be whole.

use std::ops::Range;

use skein_model::connection::LegacyEngine;

use super::{Reader, Reading, Unit};
use crate::code::{Code, Hole, indentation, open_blocks, range_in};
use crate::edit::{Edit, Nesting};
use crate::lexer::{self, Cursor, FILLER, Kind, Token, is_any};
use crate::mentions::{self, BEFORE_TABLES};
use crate::names::{Legacy, Named, WILDCARD};
use crate::reader::unchanged;
use crate::repository::{Engine, Evidence, Language, MODE, Runner};
use crate::sql::deletion::Deletion;
use crate::sql::statement::{self, Effect, Statement};
use crate::sql::{self, Rewrite, Session, Site, Use};

/// How SQL begins, and a word that must follow.
const BEGINNINGS: [(&str, &str); 10] = [
    ("select", "from"),
    ("with", "select"),
    ("from", "insert"),
    ("insert|merge|load", "into|overwrite"),
    ("delete", "from"),
    ("update", "set"),
    ("create|alter|drop|truncate|analyze|msck|refresh|cache|uncache|repair", "table|view"),
    ("show", "partitions|create|columns"),
    ("use|set|add", "select|table"),
    ("use|set|reset|describe|desc", ""),
];
/// Most variables of one statement that may each stand for a clause.
const MAX_CLAUSES: usize = 20;

/// SQL within a file.
pub(crate) struct Script<'a> {
    pub(crate) code: &'a Code<'a>,
    pub(crate) range: Range<usize>,
    pub(crate) engine: Engine,
    /// Whether its last statement may go on elsewhere, unless a semicolon ends it.
    pub(crate) is_partial: bool,
}

/// Fits the edits of a unit to the code that encloses it.
pub(crate) type Finish<'a, 'm> = &'a dyn Fn(&mut Unit<'m>, &Session);

/// Whether masked text begins as SQL does, and if so, whether in capitals.
pub(crate) fn beginning(text: &str) -> Option<bool> {
    let lines = text.lines().filter(|line| !line.trim_start_matches([' ', '\t', FILLER]).starts_with("--"));
    let mut words = lines
        .flat_map(|line| line.split(|c: char| c.is_whitespace() || "();*".contains(c) || c == FILLER))
        .skip_while(|word| word.bytes().all(|byte| byte == b'_'))
        .filter(|word| !word.is_empty());
    let first = words.next()?;
    let is_capital = !first.contains(char::is_lowercase);
    let follows =
        |later: &str| words.clone().any(|word| if later.is_empty() { is_capital } else { is_any(word, later) });
    BEGINNINGS.iter().any(|(begins, later)| is_any(first, begins) && follows(later)).then_some(is_capital)
}

/// The statements before and after one that needs a mode of overwriting.
pub(crate) fn mode_statements(rewrite: &Rewrite<'_>, session: &Session) -> Option<(String, String)> {
    let set = |mode: &str| format!("SET {MODE}={mode}");
    Some((set(rewrite.mode?), session.mode.as_deref().map_or_else(|| format!("RESET {MODE}"), set)))
}

/// Adds the statements that a unit needs around it, or removes it, in a script that can have several.
pub(crate) fn surround(code: &Code<'_>, unit: &mut Unit<'_>, session: &Session) {
    let Range { start, end } = unit.range;
    let next = format!(";\n{}", indentation(code.original, start));
    let (set, reset) = mode_statements(&unit.rewrite, session).unzip();
    if let Some(before) = set.or_else(|| unit.rewrite.prelude.clone()) {
        unit.rewrite.insert(start, Nesting::BeginsStatement, format!("{before}{next}"));
        if open_blocks(&code.original[start..end]) != Some(0) {
            unit.rewrite.hold("it needs a statement before it, and begins and ends in different branches of Jinja");
        }
    }
    unit.rewrite.edits.extend(reset.map(|after| Edit::insert(end, Nesting::EndsStatement, format!("{next}{after}"))));
    if unit.rewrite.is_removed {
        let rest = code.original[end..].trim_start().strip_prefix(';').unwrap_or(&code.original[end..]);
        unit.rewrite.replace(start..code.original.len() - rest.len(), "");
    }
}

/// A statement, parsed without the variables that stand for whole clauses.
struct Parsed<'a> {
    tokens: Vec<Token<'a>>,
    statement: Statement,
    clauses: Vec<Range<usize>>,
}

fn parse<'a>(code: &Code<'_>, tokens: &[Token<'a>]) -> Result<Parsed<'a>, String> {
    let mut tokens = tokens.to_vec();
    let mut clauses = Vec::new();
    // The parser would take a variable after a table for its alias.
    for at in (2..tokens.len()).rev() {
        let is_table = |first: usize| {
            tokens[first - 1].is("FROM|JOIN") && Cursor { tokens: &tokens, at: first }.name() == Some(first..at)
        };
        if code.is_hole(&tokens[at].range()) && (at.saturating_sub(5).max(1)..at).any(is_table) {
            clauses.push(tokens.remove(at).range());
        }
    }
    loop {
        let (at, why) = match statement::read(&tokens) {
            Ok(statement) => return Ok(Parsed { tokens, statement, clauses }),
            Err(error) => error,
        };
        let is_clause = |token: &Token<'_>| token.start == at && code.is_hole(&token.range());
        match tokens.iter().position(is_clause) {
            Some(position) if tokens.len() > 1 && clauses.len() < MAX_CLAUSES => {
                clauses.push(tokens.remove(position).range())
            }
            _ => return Err(why),
        }
    }
}

impl<'m> Reader<'_, 'm> {
    pub(crate) fn script(&self, script: &Script<'_>, reading: &mut Reading<'m>, finish: Finish<'_, 'm>) {
        let Script { code, range, engine, .. } = script;
        if engine.runner == Runner::OtherDatabase {
            reading.pinned.extend(code.holes_in(range).iter().flat_map(|hole| self.places(hole)));
            return reading.leave_to_other_database(&code.text, range.clone());
        }
        let reader = Reader { tables: self.repository.tables(engine.runner), ..*self };
        let Ok(all) = lexer::lex(&code.text, range.clone()) else {
            return reader.unparsed(code, range.clone(), "a quote of its SQL is not closed", reading);
        };
        // Outside of tokens there are only comments, and Jinja's tags, which are masked.
        reading.mentions.explain_if(range.clone(), |mention| {
            lexer::token_at(&all, mention.start).is_none() && !code.text[mention.start..].starts_with(' ')
        });
        reading.session.database_variable = None;
        for tokens in sql::statements(&all) {
            let bytes = lexer::extent(tokens);
            let tokens_digest = super::digest::tokens_digest(code, tokens);
            let mut parsed = match parse(code, tokens) {
                Ok(parsed) => parsed,
                Err(why) => {
                    reader.unparsed(code, bytes, &why, reading);
                    reading.session.deletion = None;
                    continue;
                }
            };
            if script.is_partial && all.last().is_some_and(|last| last.end() == bytes.end) {
                parsed.clauses.push(bytes.end..bytes.end);
            }
            parsed.statement.is_opaque |=
                !parsed.clauses.is_empty() || reader.hides_columns(&code.text[bytes.clone()], tokens);
            parsed.statement.has_unknown_clause = !parsed.clauses.is_empty();
            let Parsed { tokens, statement, .. } = &parsed;
            let mut unit = reader.unit(code, tokens, reading, |site| site.rewrite(statement));
            unit.engine = Some(engine.clone());
            unit.tokens_digest = Some(tokens_digest);
            let value = |hole: &Hole| self.only_value(hole);
            let site = Site { tables: reader.tables, code, tokens, session: &reading.session, value: &value };
            unit.known_mode = site.known_mode().map(str::to_owned);
            let is_in_program =
                matches!(reader.source().cell_at(bytes.start).language, Language::Python | Language::Scala);
            if statement.creates(tokens) || is_in_program && statement.targets.is_empty() {
                let around = [&code.original[..bytes.start], &code.original[bytes.end..]];
                sql::masked::check_later_uses(&mut unit.rewrite, around);
            }
            unchanged::release_reads(site, statement, &mut unit);
            for found in &mut unit.rewrite.uses {
                sql::moved::check_catalog(reader.tables, engine.runner, found);
                found.reads_rows &= statement.reads_rows();
            }
            if let Some(question) = engine.question() {
                unit.ask(question);
            }
            reading.mentions.explain_if(bytes, |mention| parsed.explains(code, &unit.rewrite, mention));
            for edit in &mut unit.rewrite.edits {
                edit.start = code.with_escape(edit.start);
                edit.end = code.with_escape(edit.end);
            }
            if let Some(why) = reader.dialect_obstacle(&unit, tokens) {
                unit.rewrite.leave_unchecked(why);
            }
            if let Some(why) = parsed.obstacle(code, &unit) {
                unit.rewrite.hold(why);
            }
            finish(&mut unit, &reading.session);
            if unit.rewrite.edits.iter().any(|edit| code.original[edit.start..edit.end].contains("{%")) {
                unit.rewrite.hold("its edit would remove a tag of Jinja");
            }
            if !parsed.clauses.is_empty() {
                unit.sql = Some(Err("the program puts the statement together".to_owned()));
            }
            unit.view = parsed.view();
            if let Effect::Temporary(name) = &statement.effect {
                unit.temporary = Some(tokens[name.end - 1].content().to_lowercase());
            }
            unit.defines = tokens[0].is("CREATE|REPLACE|ALTER|DROP") && unit.rewrite.writes();
            let written = unit.rewrite.uses.iter().find(|one| one.is_moved && one.writes).map(|one| one.table);
            let deletion = match written {
                Some(table) if tokens[0].is("DELETE") => Some(Deletion::of(site, table, parsed.clauses.is_empty())),
                _ => None,
            };
            let earlier = site.session.deletion.as_ref().filter(|one| written.is_some_and(|own| own.old == one.table));
            unit.deletion_before = earlier.map(|one| one.text.clone());
            if let Some(after) = site.after(statement) {
                reading.session = after;
            }
            reading.session.deletion = deletion;
            reading.units.push(unit);
        }
        // Before the next script, the program may branch or change a variable.
        reading.session.deletion = None;
        reading.session.database_variable = None;
    }

    /// Whether a statement may name columns where no edit reaches them: in a hint, a pattern, or a word that is replaced.
    fn hides_columns(&self, text: &str, tokens: &[Token<'_>]) -> bool {
        let hides = |token: &Token<'_>| match token.kind {
            Kind::Quoted => token.text.contains(['+', '*', '?', '|']) && !token.text.contains('/'),
            Kind::Word => !token.text.contains(char::is_lowercase) && self.tables.is_replaced(token.text),
            _ => false,
        };
        tokens.iter().any(hides) || pattern!(r"(?i)/\*\+[^*]*(?:repartition|rebalance)\w*\([^)]*[a-z]").is_match(text)
    }

    pub(crate) fn dialect_obstacle(&self, unit: &Unit<'m>, tokens: &[Token<'_>]) -> Option<&'static str> {
        let options = self.tables.options;
        let tables = || unit.rewrite.uses.iter().map(|one| one.table);
        let may_be_column = |token: &Token<'_>| {
            let mut changed = tables().flat_map(|table| &table.columns).filter(|column| !column.stays());
            token.text.starts_with('"') && changed.any(|column| column.name.eq_ignore_ascii_case(&token.content()))
        };
        let engine = unit.engine.as_ref()?;
        match engine.runner {
            _ if engine.evidence == Evidence::UsualKind && tokens.iter().any(may_be_column) => {
                Some("a renamed column is in double quotes, which make a name in Trino and a string in Spark")
            }
            Runner::Hive
                if options.engine != LegacyEngine::Hive
                    && !options.mapping.keeps_names
                    && tables().any(|table| table.old == table.new) =>
            {
                Some("Hive runs it, and cannot name the new table, which has the old name in another catalog")
            }
            runner => runner.obstacle(),
        }
    }

    /// Notes code that cannot be parsed. Its mentions stay open, and so do the tables that its variables may name.
    pub(crate) fn unparsed(&self, code: &Code<'_>, range: Range<usize>, why: &str, reading: &mut Reading<'m>) {
        reading.pinned.extend(code.holes_in(&range).iter().flat_map(|hole| self.places(hole)));
        for name in
            code.text[range.clone()].split(|c: char| !c.is_alphanumeric() && !['_', '.', '`', FILLER].contains(&c))
        {
            let name = range_in(&code.text, name);
            let holes = code.holes_in(&name);
            if holes.is_empty() || reading.mentions.has_any(name.clone()) {
                continue;
            }
            let before = &code.text[range.start..name.start];
            let text = code.filled(name.clone(), |hole| self.only_value(hole).map(|value| value.text));
            let named = self.tables.find(&text, reading.session.database.as_deref());
            let writes = mentions::may_write(before);
            if matches!(named, Named::Old(_)) || matches!(named, Named::Moved(_) | Named::PerhapsMoved(_)) && writes {
                reading.open.extend(Use::open(named, name, writes, why));
            } else if holes.iter().all(Hole::is_of_dbt) {
                continue;
            } else if text.contains(WILDCARD) && mentions::expects_table(before) && self.tables.may_be_any(&text) {
                reading.not_understood(name.start, why);
            }
        }
        reading.unparsed.push((range, why.to_owned()));
    }
}

impl Parsed<'_> {
    fn view(&self) -> Option<String> {
        let (name, _) = self.statement.targets.first()?;
        let is_view =
            !self.statement.queries.is_empty() && self.tokens[..name.start].iter().any(|token| token.is("VIEW"));
        is_view.then(|| self.tokens[name.end - 1].content().to_lowercase())
    }

    /// Whether a mention is a table that was looked up, a column, an alias or a value.
    fn explains(&self, code: &Code<'_>, rewrite: &Rewrite<'_>, mention: &Range<usize>) -> bool {
        let Self { tokens, statement, .. } = self;
        let Some(at) = lexer::token_at(tokens, mention.start) else { return false };
        if let [hole, ..] = code.holes_in(mention) {
            return hole.is_of_dbt();
        }
        let follows = |back: usize, words: &str| at >= back && tokens[at - back].is(words);
        let name = rewrite.names.iter().find(|name| name.contains(&mention.start));
        let is_known = !statement.queries.is_empty() || !statement.targets.is_empty();
        if tokens[at].text.contains('/') {
            // The statement that defines a table also names its folder.
            let is_own =
                |one: &Use<'_>| one.table.location.trim_end_matches('/').ends_with(&code.text[mention.clone()]);
            let is_settled = rewrite.is_held() || statement.creates_if_missing();
            return follows(1, "COMMENT") || is_settled && rewrite.uses.iter().any(|one| one.writes && is_own(one));
        }
        if tokens[at].kind == Kind::Text {
            let may_be_name =
                follows(1, BEFORE_TABLES) || follows(1, ".|=>") || follows(2, "IDENTIFIER|TABLE|table_changes");
            return is_known && name.is_none() && !may_be_name;
        }
        if let Some(name) = name {
            return !code.text[name.clone()].contains(['"', '\'']);
        }
        let is_in_query = statement.body.as_ref().is_none_or(|body| body.contains(&at) || at < statement.verb_at);
        let is_declared =
            matches!(&statement.effect, Effect::Use(name) | Effect::Temporary(name) if name.contains(&at));
        is_declared
            || follows(1, "DATABASE|SCHEMA")
            || !statement.queries.is_empty() && (is_in_query || tokens[statement.verb_at].is("MERGE"))
            || is_known && !follows(1, BEFORE_TABLES) && !follows(1, ".|[")
    }

    /// Why the edits would not do all that the statement needs.
    fn obstacle(&self, code: &Code<'_>, unit: &Unit<'_>) -> Option<&'static str> {
        let Unit { range, rewrite, .. } = unit;
        let writes = rewrite.writes();
        let body = self
            .statement
            .body
            .as_ref()
            .and_then(|body| self.tokens.get(body.start))
            .map_or(usize::MAX, |first| first.start);
        for clause in &self.clauses {
            let is_at_end = clause.start >= range.end;
            let is_in_head = (range.start..body).contains(&clause.start) && writes;
            let is_condition = code
                .holes_in(clause)
                .iter()
                .any(|hole| pattern!(r"(?i)where|filter|cond|limit|clause").is_match(&hole.name));
            // An edit right before another piece would part that from its table or its query.
            let is_touched = |edit: &Edit| {
                let is_adjacent = code
                    .text
                    .get(edit.start..clause.start)
                    .is_some_and(|gap| gap.trim_matches([' ', '\t', '\r', '\n', FILLER]).is_empty());
                (edit.start..edit.end).contains(&clause.start)
                    || is_adjacent && !(is_condition && edit.nesting == Nesting::EndsTable)
            };
            let is_outside = is_at_end || clause.start < range.start;
            if is_in_head || rewrite.edits.iter().any(is_touched) || is_outside && rewrite.changes_statement_count() {
                return Some("the program puts the statement together, and its edit depends on the other pieces");
            }
        }
        let fields = |text: &str| ["{}", "%s", "%d", "?"].map(|field| text.matches(field).count());
        let moves_field = |edit: &Edit| fields(&edit.text) != fields(&code.original[edit.start..edit.end]);
        if rewrite.edits.iter().any(moves_field)
            || rewrite.prelude.as_ref().is_some_and(|sql| fields(sql) != fields(""))
        {
            return Some("its edit would move or repeat a placeholder that is filled by position: give it a name");
        }
        None
    }
}
