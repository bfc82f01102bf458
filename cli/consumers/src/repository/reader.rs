//! Reads one file into units: statements and calls, each of which is rewritten whole or not at all.

use std::collections::HashSet;
use std::ops::Range;

use skein_protocol::consumers::TableMapping;

use super::files::{File, Language};
use super::variables::{self, Definition, Value, Variables};
use crate::code::{Code, Hole, indentation, line_start, open_blocks};
use crate::edit::{Edit, Nesting};
use crate::names::{Named, Tables};
use crate::sql::lexer::{self, Token};
use crate::sql::writes::MODE;
use crate::sql::{self, Rewrite, Session, Site, Use, statement};

/// Most values of a variable that are tried.
const MAX_VALUES: usize = 500;
/// How much of the text before a name is searched for the keywords of a read.
const CONTEXT_BYTES: usize = 400;

#[derive(Debug, Default)]
pub(crate) struct Unit<'m> {
    pub(crate) range: Range<usize>,
    pub(crate) rewrite: Rewrite<'m>,
    /// Its SQL as the engine gets it, or why that is not known.
    pub(crate) sql: Option<Result<String, String>>,
    /// Where a comment about it can stand.
    pub(crate) anchor: Option<usize>,
    /// Whether a model wrote its edit.
    pub(crate) by_model: bool,
}

/// The contents of one file. Places are positions of files and of bytes.
#[derive(Debug, Default)]
pub(crate) struct Reading<'m> {
    pub(crate) units: Vec<Unit<'m>>,
    /// Where it is not understood, why, and whether a variable's value would help.
    pub(crate) unread: Vec<(usize, String, bool)>,
    /// Names and folders of tables in strings and settings that no unit explains so far.
    pub(crate) mentions: Vec<Use<'m>>,
    /// The values that its units take as whole names, each with the old table that it means.
    pub(crate) bound: Vec<(Value, Option<&'m TableMapping>)>,
    /// The bytes in which a setting's name is no unknown use of that setting.
    pub(crate) explained: Vec<Range<usize>>,
    /// Whether it is a program that writes a table whose name may come from any setting.
    pub(crate) writes_any_table: bool,
    /// The settings that it uses otherwise than as whole names of tables, and which therefore must stay.
    pub(crate) pinned: Vec<(usize, usize)>,
    pub(crate) session: Session,
}

#[derive(Clone, Copy)]
pub(crate) struct Reader<'a, 'm> {
    pub(crate) tables: &'a Tables<'m>,
    pub(crate) variables: &'a Variables,
    pub(crate) files: &'a [File],
    pub(crate) file: usize,
    /// Whether any program changes the mode of overwriting in a running session.
    pub(crate) programs_set_mode: bool,
}

/// The variables that a file sets.
pub(crate) fn definitions(file: &File) -> Vec<Definition> {
    let text = file.text();
    match file.language {
        Language::Settings => variables::in_settings(&text, 0..text.len()),
        Language::Python | Language::Scala => crate::host::definitions(&text, file.language),
        Language::Other => Vec::new(),
        Language::Sql => {
            let tokens = lexer::lex(&text, 0..text.len()).unwrap_or_default();
            let definition = |tokens: &[Token<'_>]| {
                let equals = tokens.iter().position(|token| token.is("=")).filter(|_| tokens[0].is("SET"))?;
                let range = tokens.get(equals + 1)?.start..tokens.last()?.end();
                Some(Definition {
                    name: tokens[equals - 1].text.to_owned(),
                    key: tokens[equals - 1].range(),
                    value: text[range.clone()].to_owned(),
                    range,
                })
            };
            sql::statements(&tokens).filter_map(definition).collect()
        }
    }
}

impl<'m> Reader<'_, 'm> {
    pub(crate) fn read(&self) -> Reading<'m> {
        let (file, mut reading) = (&self.files[self.file], Reading::default());
        reading.session.database.clone_from(&self.tables.options.database);
        let text = file.text();
        match file.language {
            Language::Sql => self.sql_file(&text, &mut reading),
            Language::Python | Language::Scala => crate::host::read(*self, &text, &mut reading),
            Language::Settings | Language::Other => {
                let mut start = 0;
                for line in text.split_inclusive('\n') {
                    if !variables::is_comment(line) {
                        self.find_mentions(line, start, &mut reading);
                    }
                    start += line.len();
                }
            }
        }
        reading
    }

    fn sql_file(&self, text: &str, reading: &mut Reading<'m>) {
        let mut code = Code::new(text);
        code.mask_templates(0..text.len());
        self.script(&code, 0..text.len(), false, reading, &|unit, session| {
            let start = unit.range.start;
            unit.anchor = (line_start(text, start) + indentation(text, start).len() == start).then_some(start);
            if let Some((before, after)) = mode_statements(&unit.rewrite, session) {
                let next = format!(";\n{}", indentation(text, start));
                unit.rewrite.edits.push(Edit::insert(start, Nesting::BeginsStatement, format!("{before}{next}")));
                unit.rewrite.edits.push(Edit::insert(unit.range.end, Nesting::EndsStatement, format!("{next}{after}")));
            }
            if unit.rewrite.is_removed {
                let rest = text[unit.range.end..].trim_start().strip_prefix(';').unwrap_or(&text[unit.range.end..]);
                unit.rewrite.edits.push(Edit::replace(start..text.len() - rest.len(), ""));
            }
            let leaves_branch = unit.rewrite.mode.is_some() && open_blocks(&text[unit.range.clone()]) != Some(0);
            if leaves_branch {
                unit.rewrite.hold("it needs a mode of overwriting, and begins and ends in different branches of Jinja");
            }
        });
        // dbt writes a model's table by the name of its file.
        let name = &self.files[self.file].name;
        let model = name
            .rsplit_once('/')
            .filter(|(folder, _)| folder.split('/').any(|part| part == "models") && text.contains("{{"));
        let named = model
            .and_then(|(_, name)| name.strip_suffix(".sql"))
            .map(|name| self.tables.find(name, reading.session.database.as_deref()));
        if let Some(mut found) = named.and_then(|named| Use::new(named, 0..0, true)).filter(|found| !found.is_moved) {
            found.obstacles =
                ["dbt builds a table of this name: set the model's schema and file_format".to_owned()].into();
            reading
                .units
                .push(Unit { rewrite: Rewrite { uses: vec![found], ..Rewrite::default() }, ..Unit::default() });
        }
    }

    pub(crate) fn values(&self, hole: &Hole) -> Vec<Value> {
        self.variables.values(self.files, self.file, hole)
    }

    pub(crate) fn places(&self, hole: &Hole) -> Vec<(usize, usize)> {
        self.values(hole).iter().flat_map(Value::places).collect()
    }

    /// Reads the statements of `range`. `finish` fits each unit's edits to what encloses it. A script that `is_partial` goes on
    /// elsewhere.
    pub(crate) fn script(
        &self,
        code: &Code<'_>,
        range: Range<usize>,
        is_partial: bool,
        reading: &mut Reading<'m>,
        finish: &dyn Fn(&mut Unit<'m>, &Session),
    ) {
        let tokens = lexer::lex(&code.text, range.clone()).unwrap_or_else(|at| {
            reading.unread.push((at, "a quote of its SQL is not closed".to_owned(), false));
            reading.pinned.extend(code.holes_in(&range).iter().flat_map(|hole| self.places(hole)));
            Vec::new()
        });
        for tokens in sql::statements(&tokens) {
            let mut statement = match statement::read(tokens) {
                Ok(statement) => statement,
                Err((at, why)) => {
                    let range = tokens[0].start..tokens[tokens.len() - 1].end();
                    reading.pinned.extend(code.holes_in(&range).iter().flat_map(|hole| self.places(hole)));
                    reading.unread.push((at, why, false));
                    self.find_mentions(&code.text[range.clone()], range.start, reading);
                    continue;
                }
            };
            statement.is_opaque |= is_partial;
            let mut unit = self.unit(code, tokens, reading, |site| site.rewrite(&statement));
            finish(&mut unit, &reading.session);
            if unit.rewrite.edits.iter().any(|edit| code.original[edit.start..edit.end].contains("{%")) {
                unit.rewrite.hold("its edit would remove a tag of Jinja");
            }
            let value = |hole: &Hole| self.values(hole).into_iter().next();
            let after =
                Site { tables: self.tables, code, tokens, session: &reading.session, value: &value }.after(&statement);
            reading.session = after.unwrap_or_else(|| std::mem::take(&mut reading.session));
            reading.units.push(unit);
        }
    }

    /// Rewrites tokens for each value of their variables. The edits in place must be the same for all.
    pub(crate) fn unit(
        &self,
        code: &Code<'_>,
        tokens: &[Token<'_>],
        reading: &mut Reading<'m>,
        rewrite: impl Fn(Site<'_, 'm>) -> Rewrite<'m>,
    ) -> Unit<'m> {
        let range = tokens[0].start..tokens[tokens.len() - 1].end();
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
            first.uses.extend(other.uses.into_iter().filter(is_new).collect::<Vec<_>>());
            first.remote.extend(other.remote);
            if differs {
                first.hold("its variables have several values, which need different edits: split it");
            }
        }
        if choices > MAX_VALUES {
            reading.unread.push((range.start, format!("a variable of it has more than {MAX_VALUES} values"), false));
        }
        for (hole, _, values) in &holes {
            if first.whole_names.contains(&hole.range.start) {
                self.bind(hole, values, &first, reading);
            } else {
                reading.pinned.extend(self.places(hole));
            }
        }
        let is_plain_word = |token: &&Token<'_>| {
            token.is_name()
                && code.holes_in(&token.range()).is_empty()
                && !code.text[..token.start].ends_with(['$', '&', '@', ':', '{', '%'])
        };
        reading.explained.extend(tokens.iter().filter(is_plain_word).map(Token::range));
        reading.writes_any_table |= first.writes_any_table && self.files[self.file].language != Language::Sql;
        let lacks = |hole: &Hole| format!("the variable {} has no known value: give one with --var", hole.name);
        reading.unread.extend(
            first.open.iter().map(|hole| (hole.range.start, format!("it names a table, and {}", lacks(hole)), true)),
        );
        let sql = code.expanded(range.clone(), |hole| value(0, hole).map(|value| value.text)).map_err(lacks);
        let sql = if varies { Err("its variables name several tables in turn".to_owned()) } else { sql };
        Unit { range, rewrite: first, sql: Some(sql), ..Unit::default() }
    }

    /// Notes the values of a variable that is a table's whole name in a unit.
    fn bind(&self, hole: &Hole, values: &[Value], rewrite: &Rewrite<'m>, reading: &mut Reading<'m>) {
        let edited: HashSet<_> = rewrite.remote.iter().map(|(file, edit)| (*file, edit.start)).collect();
        for value in values {
            let table = match self.tables.find(&value.text, reading.session.database.as_deref()) {
                Named::Old(table) => Some(table),
                _ => None,
            };
            reading.bound.push((value.clone(), table));
            reading.pinned.extend(value.places().into_iter().filter(|place| !edited.contains(place)));
        }
        if !values.is_empty() {
            reading.explained.push(hole.range.clone());
        }
    }

    /// Whether code that no rule knows may write the table that it names at `start`. Only the words of a read rule that out.
    pub(crate) fn may_write(&self, start: usize) -> bool {
        let before = &self.files[self.file].bytes[start.saturating_sub(CONTEXT_BYTES)..start];
        let before = String::from_utf8_lossy(before).to_lowercase().replace("\\n", " ");
        let mut words =
            before.rsplit(|c: char| c.is_whitespace() || "\"'\\(,;=".contains(c)).filter(|word| !word.is_empty());
        match words.next().unwrap_or_default() {
            "join" => false,
            "from" => words.take_while(|word| *word != "select").any(|word| word == "delete"),
            call => !["spark.table", "read.table", "read.parquet", "read.orc"].iter().any(|read| call.ends_with(read)),
        }
    }

    /// Notes the qualified names and the folders of old tables in `text`, which begins at `start`.
    pub(crate) fn find_mentions(&self, text: &str, start: usize, reading: &mut Reading<'m>) {
        for word in text.split(|c: char| !(c.is_alphanumeric() || "_.`/:-*".contains(c))) {
            let start = start + (word.as_ptr().addr() - text.as_ptr().addr());
            if let Some((table, _)) = self.tables.at(word).filter(|_| word.contains('/')) {
                reading.mentions.extend(sql::folder_use(table, start..start + word.len(), self.may_write(start)));
                continue;
            }
            for name in word.split(['/', ':', '-']).filter(|name| name.contains('.')) {
                let (start, name) = (start + (name.as_ptr().addr() - word.as_ptr().addr()), name.trim_end_matches('.'));
                if let named @ Named::Old(_) = self.tables.find(name, None) {
                    reading.mentions.extend(Use::new(named, start..start + name.len(), self.may_write(start)).map(
                        |mut found| {
                            found.refuse(match found.writes {
                                true => "it names the table in a way that no rule knows, so it may read or write it",
                                false => "it reads the table in code that no rule can rewrite",
                            });
                            found
                        },
                    ));
                }
            }
        }
    }
}

/// The statements before and after one that needs a mode of overwriting.
pub(crate) fn mode_statements(rewrite: &Rewrite<'_>, session: &Session) -> Option<(String, String)> {
    let set = |mode: &str| format!("SET {MODE}={mode}");
    Some((set(rewrite.mode?), session.mode.as_deref().map_or_else(|| format!("RESET {MODE}"), set)))
}
