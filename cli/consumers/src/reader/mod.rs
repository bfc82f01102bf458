//! Reads one file into units: statements and calls, each of which is rewritten whole or not at all.

mod digest;
mod mark;
pub(crate) mod script;
pub(crate) mod unchanged;

use std::collections::HashSet;
use std::ops::Range;

use itertools::Itertools;
use skein_ledger::consumers::ProofLevel;
use skein_model::hash::Hash256;

use crate::aside::AsideReason;
use crate::code::{Code, Hole, indentation, line_start, range_in};
use crate::edit::{Edit, on_one_line};
use crate::lexer::{Token, extent};
use crate::mentions::Mentions;
use crate::names::Tables;
use crate::repository::versions::CommonSql;
use crate::repository::{
    Cell, DynamicReach, Engine, Language, Place, Question, Runner, Source, Value, Variables, runner,
};
use crate::sql::{Binding, Rewrite, Session, Site, Use};
pub(crate) use mark::{Mark, Review};
use script::{Script, surround};

/// Most values of a variable that are tried.
const MAX_VALUES: usize = 500;

#[derive(Debug, Default)]
pub(crate) struct Unit<'m> {
    pub(crate) range: Range<usize>,
    pub(crate) rewrite: Rewrite<'m>,
    /// Whether it creates, alters or drops a table of the policy.
    pub(crate) defines: bool,
    /// The stored view that it defines, in lower case and without its database.
    pub(crate) view: Option<String>,
    /// The same for a temporary view.
    pub(crate) temporary: Option<String>,
    /// The digests of the earlier temporary views that it reads.
    pub(crate) view_digests: String,
    /// The statement before it, if that deletes rows of the table that it writes.
    pub(crate) deletion_before: Option<String>,
    /// Its SQL as the engine gets it, or why that is not known.
    pub(crate) sql: Option<Result<String, String>>,
    /// Identifies its text, if it is a statement of SQL.
    pub(crate) tokens_digest: Option<Hash256>,
    /// An open mention has none.
    pub(crate) engine: Option<Engine>,
    pub(crate) question: Option<Question>,
    /// Where a comment about it can stand.
    pub(crate) anchor: Option<usize>,
    /// Whether a model wrote its edit.
    pub(crate) by_model: bool,
    /// Whether the cause that holds it is outside of its text, so that a model cannot help.
    pub(crate) has_outer_cause: bool,
    /// The mode of overwriting in which it certainly runs.
    pub(crate) known_mode: Option<String>,
    /// The code that a mark vouches for, unless that is its SQL or its whole file.
    pub(crate) checked_text: Option<String>,
    /// Identifies that code and its circumstances, if it has uses.
    pub(crate) fingerprint: String,
    pub(crate) review: Review,
    /// The engine's verdict on a model's edit.
    pub(crate) proof: Option<(ProofLevel, String)>,
}

/// The contents of one file. Places are positions of files and of bytes.
#[derive(Debug, Default)]
pub(crate) struct Reading<'m> {
    pub(crate) units: Vec<Unit<'m>>,
    /// Where it is not understood, why, and whether a variable's value would help.
    pub(crate) unread: Vec<(usize, String, bool)>,
    /// The names of tables and of their folders that nothing explains so far.
    pub(crate) mentions: Mentions,
    /// Possible uses through variables, in code that no rule knows.
    pub(crate) open: Vec<Use<'m>>,
    /// The mentions in code that another database runs.
    pub(crate) foreign: Vec<Range<usize>>,
    /// The positions that are grouped instead of being listed.
    pub(crate) set_aside: HashSet<(usize, AsideReason)>,
    /// The statements that cannot be parsed, each with the reason.
    pub(crate) unparsed: Vec<(Range<usize>, String)>,
    /// The values that its units take as names of tables.
    pub(crate) bound: Vec<Binding<'m>>,
    /// The bytes in which a setting's name is no unknown use of that setting.
    pub(crate) explained: Vec<Range<usize>>,
    /// Whether it is a program that writes a table whose name may come from any setting.
    pub(crate) writes_any_table: bool,
    /// Whether it is known to be a query, so that none of its mentions can be a write.
    pub(crate) only_reads: bool,
    /// The settings that it uses otherwise than as whole names of tables, and which therefore must stay.
    pub(crate) pinned: Vec<(usize, usize)>,
    pub(crate) session: Session,
}

/// The facts about all files that the reader of one needs.
pub(crate) struct Repository<'a, 'm> {
    pub(crate) files: &'a [Source<'a>],
    pub(crate) variables: Variables<'a>,
    pub(crate) spark: Tables<'m>,
    pub(crate) hive: Tables<'m>,
    /// The program that runs each SQL file.
    pub(crate) script_engines: Vec<Option<Engine>>,
    /// None if the code does not show Airflow's version.
    pub(crate) common_sql: Option<CommonSql>,
    /// Whether any program changes the mode of overwriting in a running session.
    pub(crate) programs_set_mode: bool,
    pub(crate) dynamic_reach: DynamicReach,
    /// The keys of labels whose values some code reads.
    pub(crate) read_label_keys: HashSet<String>,
}

#[derive(Clone, Copy)]
pub(crate) struct Reader<'a, 'm> {
    pub(crate) repository: &'a Repository<'a, 'm>,
    /// The tables as the engine at hand names them.
    pub(crate) tables: &'a Tables<'m>,
    pub(crate) file: usize,
}

impl<'m> Repository<'_, 'm> {
    pub(crate) fn tables(&self, runner: Runner) -> &Tables<'m> {
        if runner == Runner::Hive { &self.hive } else { &self.spark }
    }

    pub(crate) fn reader(&self, file: usize) -> Reader<'_, 'm> {
        Reader { repository: self, tables: &self.spark, file }
    }
}

impl<'m> Unit<'m> {
    pub(crate) fn of(found: Use<'m>) -> Self {
        Self {
            range: found.range.clone(),
            rewrite: Rewrite { uses: vec![found], ..Rewrite::default() },
            ..Self::default()
        }
    }

    pub(crate) fn runner(&self) -> Runner {
        self.engine.as_ref().map_or(Runner::Unclear, |engine| engine.runner)
    }

    pub(crate) fn is_spark_sql(&self) -> bool {
        self.sql.is_some() && self.runner() == Runner::Spark
    }

    /// Holds it until the user answers.
    pub(crate) fn ask(&mut self, question: &Question) {
        self.rewrite.pending().for_each(|one| one.refuse(question.note()));
        self.question = Some(question.clone());
    }

    /// Spells its edits for the string that they are in, and holds it if one has no spelling there.
    pub(crate) fn spell(&mut self, spell: impl Fn(&mut Edit) -> Option<()>) {
        if !self.rewrite.edits.iter_mut().all(|edit| spell(edit).is_some()) {
            self.rewrite.hold("its edit does not fit into the string");
        }
    }
}

impl<'m> Reading<'m> {
    pub(crate) fn spark_units(&mut self) -> impl Iterator<Item = &mut Unit<'m>> {
        self.units.iter_mut().filter(|unit| unit.runner() == Runner::Spark)
    }

    /// Marks code that another database runs. Paths stay open, because such a database can still read a table's files.
    pub(crate) fn leave_to_other_database(&mut self, text: &str, range: Range<usize>) {
        self.foreign.extend(self.mentions.take_if(range.clone(), |mention| !text[..mention.start].ends_with('/')));
        self.explained.push(range);
    }
    /// Marks a comment, a message or a label: neither a table's name nor a setting's is a use there.
    pub(crate) fn dismiss(&mut self, range: Range<usize>) {
        self.mentions.explain(range.clone());
        self.explained.push(range);
    }

    /// Notes code that may use a table in a way that Skein cannot follow.
    pub(crate) fn not_understood(&mut self, at: usize, why: &str) {
        self.unread.push((at, why.to_owned(), false));
    }
}

impl<'a, 'm> Reader<'a, 'm> {
    pub(crate) fn source(&self) -> &'a Source<'a> {
        &self.repository.files[self.file]
    }

    pub(crate) fn unshown(&self, sql: &str, function: Option<&str>) -> Engine {
        Engine::unshown(self.source(), self.tables.options, sql, function)
    }

    /// The engine of the whole file, if it has one.
    pub(crate) fn runner(&self) -> Runner {
        let of_script = self.repository.script_engines[self.file].as_ref().map(|engine| engine.runner);
        of_script.or_else(|| self.source().stated_runner()).unwrap_or(Runner::Unclear)
    }

    pub(crate) fn callers(&self) -> &'a [Place] {
        &self.repository.variables.calls.callers[self.file]
    }

    /// A new session, in the database that all of these commands name.
    pub(crate) fn session(&self, commands: &[Place]) -> Session {
        let database = |(file, range): &Place| {
            let text = &self.repository.files[*file].text;
            let Some(written) = runner::database_in(&text[range.clone()]) else {
                return self.tables.options.database.clone();
            };
            if !written.contains(['$', '{']) {
                return Some(written.to_lowercase());
            }
            let hole = Hole { range: range_in(text, written), name: written.trim_matches(['$', '{', '}']).to_owned() };
            self.repository.variables.only_value(*file, &hole).filter(|value| !value.is_guess).map(|value| value.text)
        };
        let database = match commands {
            [] => self.tables.options.database.clone(),
            _ => commands.iter().map(database).all_equal_value().ok().flatten(),
        };
        let mode = |(file, range): &Place| runner::mode_in(&self.repository.files[*file].text[range.clone()]);
        let outer_mode = commands.iter().map(mode).all_equal_value().ok().flatten();
        let dynamic_reach = match self.repository.dynamic_reach {
            DynamicReach::Programs if !self.source().language.is_program() => DynamicReach::Nowhere,
            reach => reach,
        };
        Session { database, outer_mode, dynamic_reach, ..Session::default() }
    }

    pub(crate) fn sql_cell(&self, cell: &Cell, reading: &mut Reading<'m>) {
        let text = &*self.source().text;
        let files = self.repository.files;
        let mut code = Code::new(text);
        code.mask_templates(cell.range.clone());
        code.mask_placeholders(cell.range.clone());
        let of_magic = || {
            let urls = pattern!(r"%sql\s.*://").find_iter(text).flat_map(|line| Runner::named_in(line.as_str()));
            Runner::common(urls).map(|runner| Engine::by_call(runner, "%sql"))
        };
        let engine = self.repository.script_engines[self.file]
            .clone()
            .or(cell.runner.map(Engine::by_kind))
            .or_else(of_magic)
            .unwrap_or_else(|| self.unshown(&text[cell.range.clone()], None));
        // `spark.sql` takes one statement, so a program that does not split the file needs it to remain one.
        let runs_whole =
            |(file, _): &Place| files[*file].text.contains(".sql(") && !files[*file].text.contains("split(");
        let is_single = cell.is_single || self.callers().iter().any(runs_whole);
        self.script(
            &Script { code: &code, range: cell.range.clone(), engine, is_partial: false },
            reading,
            &|unit, session| {
                let start = unit.range.start;
                unit.anchor = (line_start(text, start) + indentation(text, start).len() == start).then_some(start);
                if is_single && unit.rewrite.changes_statement_count() {
                    unit.rewrite.hold("its caller runs exactly one statement, and it needs more or none");
                }
                surround(&code, unit, session);
                if cell.is_single {
                    unit.spell(|edit| edit.escape(|sql| Some(on_one_line(sql))));
                }
            },
        );
    }

    fn values(&self, hole: &Hole) -> Vec<Value> {
        self.repository.variables.values(self.file, hole)
    }

    pub(crate) fn only_value(&self, hole: &Hole) -> Option<Value> {
        self.repository.variables.only_value(self.file, hole)
    }

    pub(crate) fn places(&self, hole: &Hole) -> Vec<(usize, usize)> {
        self.values(hole).iter().flat_map(Value::places).collect()
    }

    /// Rewrites tokens for each value of their variables. The edits in place must be the same for all.
    pub(crate) fn unit(
        &self,
        code: &Code<'_>,
        tokens: &[Token<'_>],
        reading: &mut Reading<'m>,
        rewrite: impl Fn(Site<'_, 'm>) -> Rewrite<'m>,
    ) -> Unit<'m> {
        let range = extent(tokens);
        let holes: Vec<(&Hole, bool, Vec<Value>)> = tokens
            .iter()
            .flat_map(|token| {
                code.holes_in(&token.range()).iter().map(|hole| (hole, token.is_name(), self.values(hole)))
            })
            .collect();
        let choices =
            holes.iter().filter(|(_, is_name, _)| *is_name).map(|(.., values)| values.len()).max().unwrap_or(1);
        let value = |choice: usize, hole: &Hole| {
            let (.., values) = holes.iter().find(|(known, ..)| known.range == hole.range)?;
            values.get(choice.checked_rem(values.len())?).cloned()
        };
        let with = |choice: usize| {
            rewrite(Site {
                tables: self.tables,
                code,
                tokens,
                session: &reading.session,
                value: &|hole| value(choice, hole),
            })
        };
        let (mut first, mut varies) = (with(0), false);
        for other in (1..choices.min(MAX_VALUES)).map(with) {
            let differs = (&other.edits, other.mode, other.is_removed) != (&first.edits, first.mode, first.is_removed);
            varies |= !other.uses.iter().map(|one| &one.table.old).eq(first.uses.iter().map(|one| &one.table.old));
            let is_new = |one: &Use<'m>| {
                !first.uses.iter().any(|known| known.range == one.range && known.table.old == one.table.old)
            };
            first.uses.extend(other.uses.into_iter().filter(is_new).collect_vec());
            first.remote.extend(other.remote);
            first.bound.extend(other.bound);
            if differs {
                first.hold("its variables have several values, which need different edits: split it");
            }
        }
        if choices > MAX_VALUES {
            reading.not_understood(range.start, &format!("a variable of it has more than {MAX_VALUES} values"));
        }
        let edited: HashSet<_> = first.remote.iter().map(|(file, edit)| (*file, edit.start)).collect();
        for (hole, _, values) in &holes {
            let is_whole_name = first.bound.iter().any(|one| one.hole == hole.range && one.is_whole);
            // A part of a longer name, as in `tmp.${t}_old`, was looked up with that name.
            if !values.is_empty() && first.names.iter().any(|name| name.contains(&hole.range.start)) {
                reading.explained.push(hole.range.clone());
            }
            let places = values.iter().flat_map(Value::places);
            reading.pinned.extend(places.filter(|place| !is_whole_name || !edited.contains(place)));
        }
        reading.explained.extend(first.bound.iter().map(|one| one.hole.clone()));
        reading.bound.append(&mut first.bound);
        first.uses.iter().for_each(|one| reading.mentions.explain(one.range.clone()));
        let is_plain_word = |token: &&Token<'_>| {
            token.is_name()
                && !code.has_hole(&token.range())
                && !code.text[..token.start].ends_with(['$', '&', '@', ':', '{', '%'])
        };
        reading.explained.extend(tokens.iter().filter(is_plain_word).map(Token::range));
        reading.writes_any_table |= first.writes_any_table && self.source().language != Language::Sql;
        let lacks = |hole: &Hole| format!("the variable {} has no known value: give one with --var", hole.name);
        reading.unread.extend(
            first.open.iter().map(|hole| (hole.range.start, format!("it names a table, and {}", lacks(hole)), true)),
        );
        let sql = code.expanded(range.clone(), |hole| value(0, hole).map(|value| value.text)).map_err(lacks);
        let sql = if varies { Err("its variables name several tables in turn".to_owned()) } else { sql };
        Unit { range, rewrite: first, sql: Some(sql), ..Unit::default() }
    }
}
