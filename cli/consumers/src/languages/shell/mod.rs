//! Shell scripts: their variables, and SQL in arguments, variables, pipes and here-documents.

mod lexer;

use std::ops::Range;

use itertools::Itertools;

use crate::code::{Code, braces_length, range_in};
use crate::edit::{Edit, on_one_line};
use crate::lexer::FILLER;
use crate::names::base_name;
use crate::reader::script::{Finish, Script, beginning, surround};
use crate::reader::{Reader, Reading, Unit};
use crate::repository::{Definition, Engine, MODE, Runner, UNKNOWN, settings};
use crate::sql::Session;
use lexer::{Command, Quoting, Word};

/// Words before a command that are no part of it.
const KEYWORDS: [&str; 7] = ["then", "do", "else", "if", "while", "{", "!"];
/// Commands whose names say nothing of where their SQL goes.
const GENERAL_COMMANDS: [&str; 10] = ["cat", "read", "eval", "sh", "bash", "ssh", "sudo", "nohup", "time", "python"];

/// The variables that a script assigns, loops over, or passes as `name=value`.
pub(crate) fn definitions(text: &str, range: Range<usize>) -> Vec<Definition> {
    let mut found = Vec::new();
    for command in lexer::lex(text, range).unwrap_or_default().commands {
        let define = |name: &Word, value: String, range: Range<usize>| {
            Definition::new(&text[name.range.clone()], name.range.clone(), value, range)
        };
        match command.arguments(text) {
            ("for", [name, _, values @ ..]) => found.extend(values.iter().map(|word| {
                let value = if word.holes.is_empty() { word.template(text) } else { UNKNOWN.to_owned() };
                define(name, value, unquoted(text, word.range.clone()))
            })),
            ("read", names) => {
                found.extend(names.iter().map(|name| define(name, UNKNOWN.to_owned(), name.range.clone())))
            }
            (name, _) => {
                let assigns =
                    name.contains('=') || ["export", "local", "declare", "readonly", "typeset"].contains(&name);
                for word in &command.words {
                    found.extend(assignment(text, word).map(|one| Definition { is_argument: !assigns, ..one }));
                    found.extend(inner_definitions(text, word).map(|one| Definition { is_argument: true, ..one }));
                }
            }
        }
    }
    found
}

/// Options in a variable, and `SET` within SQL.
fn inner_definitions(text: &str, word: &Word) -> impl Iterator<Item = Definition> {
    let options =
        pattern!(r"(?i)(?:-hive(?:var|conf) +|set +hive(?:var|conf):)\S+").find_iter(&text[word.range.clone()]);
    options.flat_map(|option| settings::definitions(text, range_in(text, option.as_str())))
}

fn assignment(text: &str, word: &Word) -> Option<Definition> {
    let written = &text[word.range.clone()];
    let (head, [name, operator]) = pattern!(r#"^["']?([\w.:-]+)(\+?=)"#).captures(written)?.extract();
    let range = unquoted(text, range_in(text, &written[head.len()..]));
    let template = word.template(text);
    let is_known = operator == "=" && !text[word.range.end..].starts_with('(');
    let value = template.split_once('=').filter(|_| is_known).map_or(UNKNOWN, |(_, value)| value);
    let mut definition = Definition::new(name, range_in(text, name), value.to_owned(), range.clone());
    if let Some(default) = pattern!(r#"^\$\{\w+:?[-=]["']?([\w./:]+)["']?\}$"#).captures(&text[range]) {
        default[1].clone_into(&mut definition.value);
        definition.is_default = true;
    }
    Some(definition)
}

fn unquoted(text: &str, range: Range<usize>) -> Range<usize> {
    range_in(text, text[range].trim_matches(['"', '\'']))
}

impl Command {
    /// Its name, and the words after it.
    fn arguments<'t>(&self, text: &'t str) -> (&'t str, &[Word]) {
        let first = self.words.iter().position(|word| !KEYWORDS.contains(&&text[word.range.clone()]));
        first.map_or(("", &[]), |first| (&text[self.words[first].range.clone()], &self.words[first + 1..]))
    }
}

struct Shell<'a, 'm> {
    reader: Reader<'a, 'm>,
    code: &'a Code<'a>,
    commands: Vec<Command>,
    /// Fits edits to the string that holds the script.
    outer: Option<Finish<'a, 'm>>,
}

/// Reads the script in `range`. If it is within a string, `outer` fits the edits to that.
pub(crate) fn read<'m>(
    reader: Reader<'_, 'm>,
    code: &Code<'_>,
    range: Range<usize>,
    reading: &mut Reading<'m>,
    outer: Option<Finish<'_, 'm>>,
) {
    let Some(lexed) = lexer::lex(&code.text, range.clone()) else {
        let mut code = code.clone();
        code.mask_templates(range.clone());
        return reader.unparsed(&code, range, "a quote or a substitution of its shell code is not closed", reading);
    };
    lexed.comments.into_iter().for_each(|comment| reading.dismiss(comment));
    let session = std::mem::take(&mut reading.session);
    let shell = Shell { reader, code, commands: lexed.commands, outer };
    shell.commands.iter().for_each(|command| shell.read_command(command, reading));
    reading.session = session;
}

/// Whether a string is a command that gives SQL to a program.
pub(crate) fn runs_sql(text: &str) -> bool {
    pattern!(r"\s-e\s|<<|\s--(?:execute|query)\b").is_match(text) && Runner::named_in(text).next().is_some()
}

impl<'m> Shell<'_, 'm> {
    fn text(&self, word: &Word) -> &str {
        &self.code.text[word.range.clone()]
    }

    fn read_command(&self, command: &Command, reading: &mut Reading<'m>) {
        if command.is_label || self.is_message(command) {
            return reading.dismiss(command.range.clone());
        }
        let line = &self.code.text[command.range.clone()];
        // Sqoop's table is the other database's, unless it also gives its name to Hive's.
        let is_transfer = line.contains("sqoop") && (!line.contains("--hive-") || line.contains("--hive-table"));
        for (position, word) in command.words.iter().enumerate() {
            let option = command.words[..position].last().map_or("", |last| self.text(last));
            if is_transfer && option == "--table" || option == "--name" && line.contains("spark") {
                reading.mentions.explain(word.range.clone());
            }
            if word.quoted.is_empty() || !self.text(word).contains(char::is_whitespace) {
                continue;
            }
            let mut code = word.masked(self.code);
            let name = self.assigned(word);
            let range = word.range.start + name.map_or(0, |name| name.len() + 1)..word.range.end;
            let is_query = option == "-e" && self.engine(command).is_some() && !self.is_printing(command);
            if is_query || beginning(&code.text[range.clone()]).is_some() {
                code.mask_templates(range.clone());
                code.mask_placeholders(range.clone());
                self.read_sql(command, word, &code, range, reading);
            } else if self.outer.is_none() && name.is_none() && runs_sql(&code.text[range.clone()]) {
                read(self.reader, &code, range, reading, Some(&|unit, session| self.fit(command, word, unit, session)));
            }
        }
    }

    /// The variable or the option before the `=` of a word.
    fn assigned(&self, word: &Word) -> Option<&str> {
        pattern!(r"^[\w-]+\+?=").find(self.text(word)).map(|found| found.as_str().trim_end_matches('='))
    }

    fn is_printing(&self, command: &Command) -> bool {
        pattern!(r"(?i)^(?:echo|printf|logger|log|log_?(?:info|error|warn|msg|message)|info|warn|error|die)$")
            .is_match(command.arguments(&self.code.text).0)
    }

    /// Whether a command prints words for people. A lone word may be a function's result, and SQL may go to an engine.
    fn is_message(&self, command: &Command) -> bool {
        if !self.is_printing(command) || command.is_captured {
            return false;
        }
        let (_, words) = command.arguments(&self.code.text);
        let follows_arrow = |word: &&Word| self.code.text[..word.range.start].trim_end().ends_with('>');
        let is_log = |text: &str| text.to_lowercase().contains("log");
        let is_kept = words.iter().filter(follows_arrow).any(|word| !is_log(self.text(word)))
            || command.piped_to.is_some_and(|next| {
                !["tee", "mail", "mailx"].contains(&self.commands[next].arguments(&self.code.text).0)
            });
        let printed = words.iter().map(|word| word.template(&self.code.text)).join(" ");
        !is_kept
            && printed.contains(' ')
            && !pattern!(
                r"(?i)\b(?:select\b.*\bfrom|insert\s+(?:into|overwrite)|(?:alter|drop|repair|into)\s+table)\s|;$"
            )
            .is_match(&printed)
    }

    /// The program that a command runs, itself, through a variable or a function, or at the end of its pipe.
    fn engine(&self, command: &Command) -> Option<Engine> {
        let name = self.program(command);
        if let Some(stated) = Engine::of_function(self.reader.source(), name) {
            return Some(stated);
        }
        let mut line = String::new();
        for word in command.words.iter().filter(|word| !self.text(word).contains(char::is_whitespace)) {
            let is_program = line.is_empty() || line == "nohup " || line == "eval ";
            for hole in word.holes.iter().filter(|hole| is_program && hole.range.len() + 2 >= word.range.len()) {
                let assignments = self
                    .commands
                    .iter()
                    .flat_map(|other| &other.words)
                    .filter(|other| self.assigned(other) == Some(&hole.name));
                line.extend(assignments.map(|other| other.template(&self.code.text) + " -x "));
            }
            line += &self.code.original[word.range.clone()];
            line.push(' ');
        }
        line.push('<');
        let own = Runner::named_in(&line).next();
        let of_function = || Runner::common(Runner::named_in(self.function_body(command)?));
        let shown = own.or_else(of_function).map(|runner| Engine::by_call(runner, name));
        shown.or_else(|| self.engine(&self.commands[command.piped_to?]))
    }

    /// The name of a command, without its folder, or that of the variable that holds it.
    fn program(&self, command: &Command) -> &str {
        base_name(command.arguments(self.code.original).0).trim_matches(['"', '$', '{', '}'])
    }

    /// The engine of a command that gets `sql`, or the question about it.
    fn engine_for(&self, command: &Command, sql: &str) -> Engine {
        let name = self.program(command);
        let is_wrapper =
            pattern!(r"^[\w.-]+$").is_match(name) && !self.is_printing(command) && !GENERAL_COMMANDS.contains(&name);
        self.engine(command).unwrap_or_else(|| self.reader.unshown(sql, is_wrapper.then_some(name)))
    }

    /// The code of the function that a command calls.
    fn function_body(&self, command: &Command) -> Option<&str> {
        let (name, _) = command.arguments(&self.code.text);
        let defines =
            |other: &&Command| other.is_label && other.words.last().is_some_and(|last| self.text(last) == name);
        let rest = &self.code.text[self.commands.iter().find(defines)?.range.end..];
        Some(&rest[..braces_length(rest)?])
    }

    /// Whether a command may add to the SQL that it gets, before an engine runs it.
    fn may_extend(&self, command: &Command) -> bool {
        let passes_on = |body: &str| {
            pattern!(r#"-e\s+"(?:[^"]*;\s*)?\$\{?[\w@*]+\}?[;"]"#).is_match(body)
                && !pattern!(r#"\+=|="[^"]*(?:\s\$|\$\S+ )"#).is_match(body)
        };
        self.engine(command).is_none() || self.function_body(command).is_some_and(|body| !passes_on(body))
    }

    /// The commands that expand a variable after `word` has set it, and whether one of them puts more into its statement.
    fn users(&self, name: &str, word: &Word) -> (Vec<&Command>, bool) {
        let mut users = Vec::new();
        let mut is_extended = name.ends_with('+') || self.code.text.contains(&format!("{name}+="));
        let later = self.commands.partition_point(|command| command.range.start < word.range.end);
        for command in self.commands[later..].iter().chain(&self.commands[..later]) {
            for other in command.words.iter().filter(|other| other.holes.iter().any(|hole| hole.name == name)) {
                if !self.is_printing(command) || command.piped_to.is_some() {
                    users.push(command);
                    let whole = format!("${{{name}}}");
                    is_extended |= other
                        .template(&self.code.text)
                        .split(';')
                        .any(|part| part.contains(&whole) && part.trim() != whole);
                }
            }
            let is_replaced =
                |other: &Word| self.assigned(other) == Some(name) && other.holes.iter().all(|hole| hole.name != name);
            if !users.is_empty() && command.words.iter().any(is_replaced) {
                break;
            }
        }
        (users, is_extended)
    }

    /// The commands at which SQL arrives from `users`, through further variables.
    fn executors<'c>(&'c self, users: &[&'c Command]) -> Vec<&'c Command> {
        let mut next = users.to_vec();
        let mut seen = std::collections::HashSet::new();
        let mut found = Vec::new();
        while let Some(command) = next.pop() {
            if !seen.insert(command.range.clone())
                || ["[", "[[", "test"].contains(&self.program(command))
                || self.is_message(command)
            {
                continue;
            }
            match command.words.last().and_then(|word| Some((self.assigned(word)?, word))) {
                Some((name, word)) if command.words.len() == 1 => {
                    next.extend(self.users(name.trim_end_matches('+'), word).0)
                }
                _ => found.push(command),
            }
        }
        found
    }

    fn read_sql(
        &self,
        command: &Command,
        word: &Word,
        code: &Code<'_>,
        range: Range<usize>,
        reading: &mut Reading<'m>,
    ) {
        let mut is_partial = false;
        let mut runners = vec![command];
        if let Some(name) = self.assigned(word).filter(|name| !name.starts_with('-')) {
            (runners, is_partial) = self.users(name, word);
        }
        is_partial |= runners.iter().any(|command| self.may_extend(command));
        let text = self.code.original;
        let sql = &code.text[range.clone()];
        let engines = self.executors(&runners).into_iter().map(|command| self.engine_for(command, sql));
        let engine = Engine::common(engines).unwrap_or_else(|| self.reader.unshown(sql, None));
        let script = Script { code, range, engine, is_partial };
        let commands: Vec<_> = runners.iter().map(|command| (self.reader.file, command.range.clone())).collect();
        reading.session = self.reader.session(&commands);
        // Another string of the same session may leave a mode set.
        let others = [&text[..word.range.start], &text[word.range.end..]].concat().to_lowercase();
        let count = |verb: &str| others.matches(&format!("{verb} {}", MODE.to_lowercase())).count();
        reading.session.is_mode_unknown = self.assigned(word).is_some() && count("set") > 2 * count("reset");
        self.reader.script(&script, reading, &|unit, session| {
            let is_alone =
                script.code.text[script.range.clone()].trim_matches([FILLER, ';', ' ', '\n']).len() == unit.range.len();
            if unit.rewrite.is_removed && is_alone {
                unit.rewrite.hold("its command would be empty");
            }
            surround(script.code, unit, session);
            self.fit(command, word, unit, session);
        });
    }

    /// Spells the edits of a unit for the quotes that they are in.
    fn fit(&self, command: &Command, word: &Word, unit: &mut Unit<'m>, session: &Session) {
        let has_lines = self.text(word).replace("\\\n", "").replace("\\\r\n", "").contains('\n');
        unit.spell(|edit: &mut Edit| {
            let quoting = word.quoting_at(edit.start);
            // The shell fills a variable only outside of single quotes, so a copy must not cross them.
            let is_mixed = !word.holes.is_empty() && word.quoted.iter().any(|(_, kind)| *kind == Quoting::Single);
            if quoting != word.quoting_at(edit.end)
                || is_mixed && edit.has_copy() && !self.code.original[edit.start..edit.end].starts_with('$')
            {
                return None;
            }
            edit.escape(|sql| {
                let sql = if has_lines { sql.to_owned() } else { on_one_line(sql) };
                Some(spelt(&sql, quoting)).filter(|spelt| !command.is_in_backticks || !spelt.contains(['`', '\\']))
            })
        });
        self.outer.iter().for_each(|outer| outer(unit, session));
    }
}

fn spelt(sql: &str, quoting: Quoting) -> String {
    let escaped = || sql.replace('\\', "\\\\").replace('`', "\\`").replace('$', "\\$");
    match quoting {
        Quoting::Bare if !sql.chars().all(settings::is_name_char) => format!("\"{}\"", spelt(sql, Quoting::Double)),
        Quoting::Bare | Quoting::Verbatim => sql.to_owned(),
        Quoting::Document => escaped(),
        Quoting::Double => escaped().replace('"', "\\\""),
        Quoting::Single => sql.replace('\'', "'\\''"),
    }
}
