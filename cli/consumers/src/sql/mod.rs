//! Finds the tables of a statement, and the edits that make it work on the new ones.

mod columns;
pub(crate) mod deletion;
pub(crate) mod doubt;
pub(crate) mod early;
pub(crate) mod masked;
pub(crate) mod moved;
mod parse;
pub(crate) mod rules;
mod scopes;
pub(crate) mod statement;
mod tables;
pub(crate) mod writes;

use std::collections::{BTreeSet, HashSet};
use std::ops::Range;

use skein_protocol::consumers::TableMapping;

use crate::code::{Code, Hole, open_blocks};
use crate::edit::{self, Edit, Nesting};
use crate::lexer::{self, Kind, Span, Token, has_token};
use crate::names::{Named, Tables};
use crate::repository::{DynamicReach, MODE, Value};
use deletion::Deletion;
use doubt::{Doubt, DoubtKind};
use statement::{Effect, Statement};

const UNCERTAIN_NAME: &str =
    "it may write the new table, but its catalog or database is not known: see --catalog, --database and --var";

/// The settings of earlier statements of a file.
#[derive(Debug, Clone, Default)]
pub(crate) struct Session {
    pub(crate) database: Option<String>,
    /// Whether that may be another one, so that it does not show a name to be another table's.
    pub(crate) is_database_guessed: bool,
    /// Its spelling in the current script, if that has a variable.
    pub(crate) database_variable: Option<String>,
    /// The names of temporary views, in lower case.
    pub(crate) temporary: HashSet<String>,
    /// Those that other functions create, which may not have run.
    pub(crate) perhaps_temporary: HashSet<String>,
    /// The value that the file gave to [`MODE`].
    pub(crate) mode: Option<String>,
    /// Whether that value depends on a branch or a variable.
    pub(crate) is_mode_unknown: bool,
    /// The end of the statement that set it.
    pub(crate) mode_set_at: usize,
    /// The value that the enclosing command or program gives to it. Edits do not rely on that, but checks do.
    pub(crate) outer_mode: Option<String>,
    /// Whether other code or a configuration may have set the dynamic mode.
    pub(crate) dynamic_reach: DynamicReach,
    /// The last statement of the current script, if it deletes rows of a new table.
    pub(crate) deletion: Option<Deletion>,
}

/// A statement in its place.
#[derive(Clone, Copy)]
pub(crate) struct Site<'a, 'm> {
    pub(crate) tables: &'a Tables<'m>,
    pub(crate) code: &'a Code<'a>,
    pub(crate) tokens: &'a [Token<'a>],
    pub(crate) session: &'a Session,
    pub(crate) value: &'a dyn Fn(&Hole) -> Option<Value>,
}

/// A use of one of the policy's tables.
#[derive(Debug, Clone)]
pub(crate) struct Use<'m> {
    pub(crate) table: &'m TableMapping,
    /// The bytes of its name.
    pub(crate) range: Range<usize>,
    pub(crate) writes: bool,
    /// Whether it may add rows or change values, and so must apply the policy's rules.
    pub(crate) gives_rows: bool,
    /// Whether it is a read whose result depends on the table's rows.
    pub(crate) reads_rows: bool,
    /// Whether it names the new table. It counts as moved only without faults and doubts.
    pub(crate) is_moved: bool,
    /// Whether it needs no edit on any engine, so that nothing holds it.
    pub(crate) is_unchanged: bool,
    /// The catalog that its name or the session gives, in lower case.
    pub(crate) catalog: Option<String>,
    /// Whether it is a call that fails on a Hive table.
    pub(crate) needs_iceberg: bool,
    /// Whether it goes to the old table's files.
    pub(crate) is_folder: bool,
    /// Whether it is a bare word that nothing marks as a table's name. It holds no other code.
    pub(crate) is_bare_word: bool,
    /// Whether it is a mention that nothing explains.
    pub(crate) is_open: bool,
    /// Whether its database is not known, so that it may be any table of its name.
    pub(crate) lacks_database: bool,
    /// Whether it stands in a `FROM` clause without an alias.
    pub(crate) lacks_alias: bool,
    /// The mode of overwriting that its session must begin in, or it replaces other rows than the old code did.
    pub(crate) assumed_mode: Option<&'static str>,
    /// A description of the edits.
    pub(crate) changes: BTreeSet<String>,
    /// Why it needs a person.
    pub(crate) obstacles: BTreeSet<String>,
    /// The checks that it fails on the new table. Only an edit settles them.
    pub(crate) faults: BTreeSet<String>,
    /// The checks that its text does not answer. Only these yield to a mark.
    pub(crate) doubts: BTreeSet<Doubt>,
}

/// A variable's value that is a table's name, or the last part of it.
#[derive(Debug, Clone)]
pub(crate) struct Binding<'m> {
    pub(crate) hole: Range<usize>,
    pub(crate) value: Value,
    pub(crate) named: Named<'m>,
    pub(crate) is_whole: bool,
}

/// The uses of a statement, and its edits.
#[derive(Debug, Clone, Default)]
pub(crate) struct Rewrite<'m> {
    pub(crate) uses: Vec<Use<'m>>,
    pub(crate) edits: Vec<Edit>,
    /// Edits of the files that set its variables.
    pub(crate) remote: Vec<(usize, Edit)>,
    /// The value of [`MODE`] that it needs.
    pub(crate) mode: Option<&'static str>,
    /// A statement that must run before it.
    pub(crate) prelude: Option<String>,
    /// Whether the statement goes away.
    pub(crate) is_removed: bool,
    /// Variables without a value that name tables.
    pub(crate) open: Vec<Hole>,
    /// Whether one of them is the whole name of a table that it writes.
    pub(crate) writes_any_table: bool,
    /// The names of all its tables, also of those that stay.
    pub(crate) names: Vec<Range<usize>>,
    pub(crate) bound: Vec<Binding<'m>>,
    /// The columns of its result whose values the policy changes.
    pub(crate) masked_results: Vec<masked::MaskedColumn<'m>>,
}

impl<'m> Use<'m> {
    pub(crate) fn new(named: Named<'m>, range: Range<usize>, writes: bool) -> Option<Self> {
        let table = match named {
            Named::Old(table) | Named::Moved(table) | Named::Perhaps(table) => table,
            Named::PerhapsMoved(table) if writes => table,
            Named::PerhapsMoved(_) | Named::Other => return None,
        };
        let mut found = Self {
            table,
            range,
            writes,
            gives_rows: writes,
            reads_rows: !writes,
            is_moved: matches!(named, Named::Moved(_) | Named::PerhapsMoved(_)),
            is_unchanged: false,
            catalog: None,
            needs_iceberg: false,
            is_folder: false,
            is_bare_word: false,
            is_open: false,
            lacks_database: matches!(named, Named::Perhaps(_)),
            lacks_alias: false,
            assumed_mode: None,
            changes: BTreeSet::new(),
            obstacles: BTreeSet::new(),
            faults: BTreeSet::new(),
            doubts: BTreeSet::new(),
        };
        match (named, &table.obstacle) {
            (Named::Old(_), Some(why)) => found.refuse(why),
            // Such a table's columns are not known, so a writer would pass every check.
            (Named::Moved(_), Some(why)) if writes => found.doubt(DoubtKind::Unchecked, why),
            (Named::PerhapsMoved(_), _) => found.doubt(DoubtKind::Name, UNCERTAIN_NAME),
            (Named::Perhaps(_), _) => found.refuse("its database or catalog is not known: see --database and --var"),
            _ => {}
        }
        Some(found)
    }

    /// A possible use in code that no rule knows.
    pub(crate) fn open(named: Named<'m>, range: Range<usize>, writes: bool, why: &str) -> Option<Self> {
        let mut found = Self { is_open: true, obstacles: BTreeSet::new(), ..Self::new(named, range, writes)? };
        found.doubt(DoubtKind::Unchecked, why);
        Some(found)
    }

    /// Whether it still has to move.
    pub(crate) fn is_pending(&self) -> bool {
        !self.is_moved && !self.is_unchanged
    }

    /// The tables that it may mean: all with its table's name, if its database is not known.
    pub(crate) fn meant<'t>(&self, tables: &Tables<'t>) -> impl Iterator<Item = &'t TableMapping> {
        tables.namesakes(&self.table.old.table).filter(|table| self.lacks_database || table.old == self.table.old)
    }

    /// Whether marks can settle its doubts. None helps code that would go on using the old table or its folder.
    pub(crate) fn accepts_mark(&self, tables: &Tables<'_>) -> bool {
        !self.is_pending() || !self.is_folder && tables.keeps_name(self.table)
    }

    /// Notes that its edit replaces only the partitions that get rows. Hive's tables always do that, and Spark's own in one mode.
    pub(crate) fn keep_other_partitions(&mut self) {
        if self.table.is_spark_table {
            self.assumed_mode = Some("dynamic");
        }
    }

    /// Leaves it to a person, whichever table it names.
    pub(crate) fn object(&mut self, why: impl Into<String>) {
        if self.is_moved { &mut self.faults } else { &mut self.obstacles }.insert(why.into());
    }

    pub(crate) fn doubt(&mut self, kind: DoubtKind, why: impl Into<String>) {
        self.doubts.insert(Doubt::new(kind, why));
    }

    /// Why the rules must not edit its statement. A read that only lacks rows needs no other text, so it holds nothing.
    pub(crate) fn holds(&self) -> impl Iterator<Item = &String> {
        let doubts = self.doubts.iter().filter(|one| self.is_pending() && one.kind != DoubtKind::MissingRows);
        self.obstacles.iter().chain(doubts.map(|one| &one.why))
    }

    pub(crate) fn change(&mut self, what: impl Into<String>) {
        self.changes.insert(what.into());
    }

    pub(crate) fn refuse(&mut self, why: impl Into<String>) {
        self.obstacles.insert(why.into());
    }
}

impl<'m> Rewrite<'m> {
    /// The uses that have yet to move.
    pub(crate) fn pending(&mut self) -> impl Iterator<Item = &mut Use<'m>> {
        self.uses.iter_mut().filter(|one| one.is_pending())
    }

    pub(crate) fn writes(&self) -> bool {
        self.uses.iter().any(|one| one.writes)
    }

    pub(crate) fn replace(&mut self, range: Range<usize>, text: impl Into<String>) {
        self.edits.push(Edit::replace(range, text));
    }

    pub(crate) fn insert(&mut self, at: usize, nesting: Nesting, text: impl Into<String>) {
        self.edits.push(Edit::insert(at, nesting, text));
    }

    pub(crate) fn changes_statement_count(&self) -> bool {
        self.mode.is_some() || self.prelude.is_some() || self.is_removed
    }

    pub(crate) fn is_held(&self) -> bool {
        self.uses.iter().any(|one| one.holds().next().is_some())
    }

    /// Leaves code to a person that no rule may edit. If the rules see no need for an edit, that is only a doubt.
    pub(crate) fn leave_unchecked(&mut self, why: &str) {
        if !self.edits.is_empty() || self.uses.iter().any(|one| !one.changes.is_empty()) {
            return self.hold(why);
        }
        self.pending().for_each(|one| one.doubt(DoubtKind::Unchecked, why));
    }

    /// Holds all uses that have to move, unless one has an obstacle already. A doubt is not enough, since a mark can remove it.
    pub(crate) fn hold(&mut self, why: &str) {
        if self.uses.iter().all(|one| one.obstacles.is_empty()) {
            self.pending().for_each(|one| one.refuse(why));
        }
    }
}

impl<'m> Site<'_, 'm> {
    pub(crate) fn bytes(&self, span: &Span) -> Range<usize> {
        self.tokens[span.start].start..self.tokens[span.end - 1].end()
    }

    /// Tokens as the file has them, for use in an edit.
    fn copy(&self, span: &Span) -> String {
        self.code.copy(self.bytes(span))
    }

    /// The bytes of the whole statement.
    pub(crate) fn range(&self) -> Range<usize> {
        lexer::extent(self.tokens)
    }

    fn has_hole(&self, token: usize) -> bool {
        self.code.has_hole(&self.tokens[token].range())
    }

    pub(crate) fn expanded(&self, range: Range<usize>) -> Result<String, &Hole> {
        self.code.expanded(range, |hole| (self.value)(hole).map(|value| value.text))
    }

    /// The mode of overwriting in which the statement certainly runs, if the code sets one.
    pub(crate) fn known_mode(&self) -> Option<&str> {
        let Session { mode, is_mode_unknown, mode_set_at, outer_mode, .. } = self.session;
        if !is_mode_unknown {
            return mode.as_deref().or(outer_mode.as_deref());
        }
        // A branch of Jinja that has both statements runs both or neither.
        open_blocks(self.code.original.get(*mode_set_at..self.tokens[0].start)?)?;
        mode.as_deref()
    }

    pub(crate) fn rewrite(&self, statement: &Statement) -> Rewrite<'m> {
        let mut rewrite = scopes::reads(*self, statement);
        for (name, verb) in &statement.targets {
            writes::rewrite(*self, statement, (name, verb), &mut rewrite);
        }
        for token in self.tokens.iter().filter(|token| token.kind == Kind::Text && token.text.contains('/')) {
            let path = self.expanded(token.range()).unwrap_or_else(|_| token.text.to_owned());
            let is_listed = |table: &TableMapping| {
                let mut own = rewrite.uses.iter().filter(|one| one.table.old == table.old);
                own.any(|one| {
                    !one.obstacles.is_empty() || one.is_pending() && one.writes && statement.creates_if_missing()
                })
            };
            if let Some((table, _)) =
                self.tables.at(path.trim_matches(['"', '\''])).filter(|(table, _)| !is_listed(table))
            {
                let writes = has_token(self.tokens, "DIRECTORY|LOAD");
                rewrite.uses.extend(folder_use(table, token.range(), writes));
            }
        }
        if edit::overlap(&rewrite.edits) {
            rewrite.hold("two of its edits change the same words");
        }
        rewrite
    }

    /// The session after this statement.
    pub(crate) fn after(&self, statement: &Statement) -> Option<Session> {
        let mut session = (statement.effect != Effect::None).then(|| self.session.clone())?;
        let text = |span: &Span| self.expanded(self.bytes(span)).ok().map(|text| text.replace('`', "").to_lowercase());
        match &statement.effect {
            Effect::Use(name) => {
                let range = self.bytes(name);
                let holes = self.code.holes_in(&range);
                session.database = text(name);
                session.is_database_guessed = holes.iter().filter_map(self.value).any(|value| value.is_guess)
                    || open_blocks(&self.code.original[..range.end]) != Some(0);
                session.database_variable = (!holes.is_empty()).then(|| self.code.copy(range).replace('`', ""));
            }
            Effect::Temporary(name) => session.temporary.extend(text(name)),
            _ => {
                let range = self.range();
                let setting = self.code.text[self.tokens[0].end()..range.end].replace('`', "");
                // Spark's keys are case-sensitive, and `RESET` alone resets all of them.
                session.mode = match setting.split_once('=') {
                    Some((key, value)) if key.trim() == MODE => Some(value.trim().to_lowercase()),
                    None if self.tokens[0].is("RESET") && ["", MODE].contains(&setting.trim()) => None,
                    _ => return None,
                };
                session.mode_set_at = range.end;
                session.is_mode_unknown =
                    self.code.has_hole(&range) || open_blocks(&self.code.original[..range.end]) != Some(0);
            }
        }
        Some(session)
    }
}

/// Code that goes to a table's files.
pub(crate) fn folder_use(table: &TableMapping, range: Range<usize>, writes: bool) -> Option<Use<'_>> {
    let mut found = Use { is_folder: true, ..Use::new(Named::Old(table), range, writes)? };
    found.refuse("it uses the old table's folder: use the table, since Iceberg's folder also keeps replaced rows");
    Some(found)
}

/// The tokens of each statement.
pub(crate) fn statements<'a>(tokens: &'a [Token<'a>]) -> impl Iterator<Item = &'a [Token<'a>]> {
    tokens.split(|token| token.text == ";").filter(|tokens| !tokens.is_empty())
}

/// Calls `then` with one statement that stands alone, and has no variables.
pub(crate) fn alone<'m, T>(
    tables: &Tables<'m>,
    (sql, session): (&str, &Session),
    then: impl FnOnce(Site<'_, 'm>, &Statement) -> T,
) -> Result<T, String> {
    let code = Code::new(sql);
    let tokens = lexer::lex(&code.text, 0..sql.len()).map_err(|_| "a quote is not closed")?;
    let all: Vec<_> = statements(&tokens).collect();
    let [tokens] = all.as_slice() else { return Err(format!("it has {} statements; expected one", all.len())) };
    let statement = statement::read(tokens).map_err(|(_, why)| why)?;
    Ok(then(Site { tables, code: &code, tokens, session, value: &|_| None }, &statement))
}

/// A query over the new tables and its uses, or why no rule gives one.
pub(crate) fn rewritten<'m>(
    tables: &Tables<'m>,
    sql: &str,
    session: &Session,
) -> Result<(String, Rewrite<'m>), String> {
    let rewrite = alone(tables, (sql, session), |site, statement| site.rewrite(statement))?;
    if let Some(why) = rewrite.uses.iter().flat_map(Use::holds).next() {
        return Err(why.clone());
    }
    Ok((edit::applied_to_text(sql, &rewrite.edits), rewrite))
}
