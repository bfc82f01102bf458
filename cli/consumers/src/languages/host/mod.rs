//! Python, Scala and Java: SQL in strings, calls of Spark's DataFrame API, and Airflow's sensors. A string that names a table in
//! any other way is left to a person.

mod definitions;
mod executors;
mod flow;
mod frames;
mod lexer;
mod locals;
mod mode;
mod sensors;

use std::collections::BTreeMap;
use std::ops::Range;

use crate::code::indentation;
use crate::edit::{Edit, Nesting};
use crate::languages::shell;
use crate::lexer::{Kind, token_at};
use crate::names::base_name;
use crate::reader::script::{Script, beginning, surround};
use crate::reader::{Reader, Reading, Unit};
use crate::repository::{Language, Runner};
pub(crate) use definitions::definitions;
use flow::Flow;
use itertools::Itertools;
use lexer::{Program, Text};

impl Program<'_> {
    /// Where the statement of a token begins.
    fn anchor(&self, token: usize) -> usize {
        self.tokens[self.starts[token]].start
    }

    /// A line before the statement of `token`.
    fn line_before(&self, token: usize, line: &str) -> Edit {
        let at = self.anchor(token);
        Edit::insert(at, Nesting::BeginsStatement, format!("{line}\n{}", indentation(self.code.original, at)))
    }

    /// Spells the edits of a unit for the literals that they are in.
    fn fit(&self, text: &Text, unit: &mut Unit<'_>) {
        let holding =
            |at: usize| text.literals.iter().find(|literal| literal.content.start <= at && at <= literal.content.end);
        let fits = |edit: &mut Edit| {
            let (literal, last) = (holding(edit.start)?, holding(edit.end)?);
            // An edit across literals takes their quotes away, which is right only if they are the same.
            let quotes = |literal: &lexer::Literal| literal.spelt("\n'\"\\");
            let is_alike =
                |other: &lexer::Literal| quotes(other) == quotes(literal) && other.interpolates == literal.interpolates;
            // A variable's spelling holds only in its own kind of literal.
            let is_in_place = self.code.has_hole(&(edit.start..edit.end));
            let keeps_variables = !edit.has_copy() || is_in_place || text.literals.iter().all(is_alike);
            (is_alike(last) && keeps_variables).then(|| edit.escape(|sql| literal.spelt(sql)))?
        };
        unit.spell(fits);
        unit.anchor = Some(self.anchor(text.tokens.start));
    }
}

/// The code of a file in one language.
pub(crate) struct Host<'a, 'm> {
    reader: Reader<'a, 'm>,
    program: Program<'a>,
    /// The calls of DataFrames, by the tokens of their methods.
    calls: BTreeMap<usize, frames::Call>,
    /// Whether it has several `USE`, whose order at run time is not known.
    switches_database: bool,
    /// The tokens that sensors explain.
    sensors: Vec<Range<usize>>,
}

impl<'a, 'm> Host<'a, 'm> {
    pub(crate) fn of(reader: Reader<'a, 'm>, language: Language, reading: &mut Reading<'m>) -> Option<Self> {
        let mut program = Program::of(reader.source(), language)?;
        let calls = frames::calls(&mut program);
        let sensors = sensors::read(reader, &program, reading);
        sensors.iter().for_each(|tokens| reading.mentions.explain(program.bytes(tokens)));
        let is_use = |text: &&Text| pattern!(r"(?i)^\s*use\s+\S+\s*$").is_match(program.content(text));
        let switches_database = program.texts.iter().filter(is_use).count() > 1;
        Some(Self { reader, program, calls, switches_database, sensors })
    }

    /// Reads one cell, in the order of its code.
    pub(crate) fn read(&self, cell: &Range<usize>, reading: &mut Reading<'m>) {
        let Self { reader, program, .. } = self;
        if program.broken.contains(cell) {
            return reading.not_understood(cell.start, "a string or a comment is not closed");
        }
        let tokens = &program.tokens;
        // Only a string can name a table: all else is an identifier or a comment.
        let is_in_string = |at: usize| token_at(tokens, at).is_some_and(|token| tokens[token].kind == Kind::Text);
        reading.mentions.explain_if(cell.clone(), |mention| !is_in_string(mention.start));
        let mut explained = self.sensors.clone();
        let position = |at: usize| tokens.partition_point(|token| token.start < at);
        for (at, token) in tokens.iter().enumerate().take(position(cell.end)).skip(position(cell.start)) {
            if let Some(call) = self.calls.get(&at) {
                explained.extend(frames::read(*reader, program, call, reading));
            } else if let Some(text) = program.text_at(at) {
                if !explained.iter().any(|range| range.contains(&at)) {
                    self.read_text(text, reading);
                }
                self.explain_arguments(text, reading);
            } else if token.is("def") {
                reading.session.perhaps_temporary.extend(reading.session.temporary.drain());
            } else if self.is_harmless(at) {
                reading.explained.push(token.range());
            }
        }
    }

    /// Whether a word is printed, or imported under the same name, which only leads to further occurrences of it.
    fn is_harmless(&self, at: usize) -> bool {
        let program = &self.program;
        let statement = &program.tokens[program.starts[at]..=at];
        let is_import = statement[0].is("import|from") && !statement.iter().any(|one| one.is(";"));
        program.tokens[at].kind == Kind::Word
            && (is_import && !program.sees(at + 1, "as|=>") || program.is_message(&(at..at + 1)))
    }

    /// The variables that are given to a format string are explained if the fields that they fill are.
    fn explain_arguments(&self, text: &Text, reading: &mut Reading<'_>) {
        let program = &self.program;
        let is_message = program.is_message(&program.widened(text.tokens.clone()));
        for argument in program.format_arguments(text).into_iter().flat_map(|format| format.arguments) {
            let name = program.argument_variable(&argument);
            let mut fields = program.holes(text).iter().filter(|hole| hole.name == name).peekable();
            let is_printed = is_message && argument.len() == 1;
            if is_printed || fields.peek().is_some() && fields.all(|hole| reading.explained.contains(&hole.range)) {
                reading.explained.push(program.bytes(&argument));
            }
        }
    }

    fn read_text(&self, text: &Text, reading: &mut Reading<'m>) {
        let Self { reader, program, .. } = self;
        let first = text.tokens.start;
        let content = program.content(text);
        let span = program.widened(text.tokens.clone());
        let call = program.receiver(&span);
        let is_given_to = |functions: &str| call.is_some_and(|open| program.calls(open, functions));
        let is_alone =
            program.starts[first] == first && program.starts.get(text.tokens.end).is_none_or(|start| *start != first);
        let is_capital = beginning(content);
        // Printed SQL may go to an engine.
        let is_message = program.is_message(&span) && !(is_capital.is_some() && is_given_to("print|println"));
        if program.is_python && is_alone || is_message || program.is_compared(&span) {
            return text.literals.iter().for_each(|literal| self.dismiss(&literal.content, reading));
        }
        if is_given_to("createOrReplaceTempView|createTempView|registerTempTable") {
            reading.session.temporary.insert(content.to_lowercase());
        } else if is_given_to("setCurrentDatabase") {
            reading.session.database = program.code.expanded(text.range.clone(), |_| None).ok();
        }
        let is_foreign = |open: usize| {
            program.is_jdbc(open)
                && self.engine_of_call(open).is_some_and(|engine| engine.runner == Runner::OtherDatabase)
        };
        let is_label = reading.mentions.has_any(text.range.clone()) && program.becomes_label(text);
        if is_label || program.is_key(text) || call.is_some_and(is_foreign) && !is_given_to("options") {
            return reading.mentions.explain(text.range.clone());
        }
        let holes = program.holes(text);
        // Prose can begin as SQL does. It is taken for SQL only with a further sign.
        let is_sql = is_capital
            .is_some_and(|is_capital| is_capital || !holes.is_empty() || reading.mentions.has_any(text.range.clone()));
        if is_sql || is_given_to("sql") && content.contains(' ') {
            self.read_sql(text, reading);
        } else if shell::runs_sql(content) {
            shell::read(*reader, &program.code, text.range.clone(), reading, Some(&|unit, _| program.fit(text, unit)));
        } else {
            reading
                .pinned
                .extend(holes.iter().filter(|hole| hole.range != text.range).flat_map(|hole| reader.places(hole)));
        }
    }

    /// Dismisses the text of a message, but not the calls that are interpolated into it.
    fn dismiss(&self, content: &Range<usize>, reading: &mut Reading<'m>) {
        let mut start = content.start;
        for call in self.program.code.holes_in(content).iter().filter(|hole| hole.name.contains('(')) {
            reading.dismiss(start..call.range.start.max(start));
            start = call.range.end.min(content.end);
        }
        reading.dismiss(start..content.end);
    }

    /// Whether another program can import the variable that holds a string.
    fn is_exported(&self, flow: &Flow) -> bool {
        let Some(holder) = flow.holder else { return false };
        let name = self.program.tokens[holder].text;
        let is_local = name.contains(char::is_lowercase)
            && self.program.tokens[..holder].iter().any(|token| token.is("def"))
            && self.program.depth(holder) > 0;
        let own = self.reader.source();
        let module = base_name(own.name).split('.').next().unwrap_or_default();
        let imports =
            |line: &str| line.contains("import") && line.contains(module) || line.contains(&format!("{module}.{name}"));
        let mut others = self
            .reader
            .repository
            .files
            .iter()
            .filter(|other| other.name != own.name && other.language == own.language);
        !is_local && others.any(|other| other.text.contains(name) && other.text.lines().any(imports))
    }

    fn read_sql(&self, text: &Text, reading: &mut Reading<'m>) {
        let Self { reader, program, .. } = self;
        let mut flow = program.flow(text);
        let engine = self.engine(text, &flow);
        flow.is_partial |= !flow.calls.iter().zip(&flow.arguments).all(|(open, at)| self.runs_unchanged(*open, *at));
        // Airflow's operators take a script, and run it in a new session.
        let is_script = !flow.calls.is_empty()
            && flow.calls.iter().all(|open| program.calls(*open, "HiveOperator|SparkSqlOperator|run_cli"));
        let commands: Vec<_> = flow.calls.iter().map(|open| (reader.file, program.call_bytes(*open))).collect();
        let outer = is_script.then(|| std::mem::replace(&mut reading.session, reader.session(&commands)));
        // A program need not run its strings in the order of its lines, nor all of them.
        reading.session.mode = None;
        reading.session.is_mode_unknown = false;
        if !is_script && !flow.is_shared {
            reading.session.outer_mode =
                flow.calls.iter().map(|open| program.mode_at(*open)).all_equal_value().ok().flatten();
        }
        let script = Script { code: &program.code, range: text.range.clone(), engine, is_partial: flow.is_partial };
        reader.script(&script, reading, &|unit, session| {
            if unit.rewrite.is_removed || unit.rewrite.prelude.is_some() && !is_script {
                unit.rewrite.hold("its call takes exactly one statement, and it needs more or none");
            }
            if is_script {
                surround(&program.code, unit, session);
                return program.fit(text, unit);
            }
            program.fit(text, unit);
            if unit.rewrite.mode.is_some() && self.is_exported(&flow) {
                unit.rewrite.hold("another file can run it, without the mode of overwriting that it needs");
            }
            program.set_mode(&flow, unit, session, reader.repository.programs_set_mode);
        });
        reading.session.outer_mode = None;
        reading.session.is_database_guessed |=
            reading.session.database != reader.tables.options.database && self.switches_database;
        if let Some(outer) = outer {
            reading.session = outer;
        }
    }
}
