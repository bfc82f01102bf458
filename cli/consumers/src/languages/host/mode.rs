//! Sets the mode of overwriting around one statement of a program, and leaves its control flow and its session as they were.

use super::flow::Flow;
use super::lexer::Program;
use crate::code::indentation;
use crate::edit::{Edit, Nesting};
use crate::lexer::Kind;
use crate::reader::script::mode_statements;
use crate::reader::{Reader, Unit};
use crate::repository::{MODE, Source};
use crate::sql::Session;

const NO_PLACE: &str = "no rule finds a place for that";

/// Whether a file is a program that may change the mode in a running session. `RESET` would undo that, but keeps a builder's value.
pub(crate) fn sets_mode(file: &Source<'_>) -> bool {
    let changes = |line: &str| line.contains(MODE) && !line.contains(".config(");
    file.language.is_program() && file.text.lines().any(changes)
}

/// Drops a unit's need for the static mode, if the user states that every session has it and no code may change it.
pub(super) fn relies_on_stated_mode(reader: Reader<'_, '_>, unit: &mut Unit<'_>) -> bool {
    let stated = reader.source().stated;
    if unit.rewrite.mode != Some("static") || !stated.is_mode_static || reader.repository.names_mode {
        return false;
    }
    unit.rewrite.mode = None;
    for found in unit.rewrite.uses.iter_mut().filter(|one| one.writes) {
        found.change(format!("{} says that every session has that mode", stated.name));
    }
    true
}

/// The advice that ends the reason why a unit's mode cannot be set.
pub(super) fn alternative(unit: &Unit<'_>) -> &'static str {
    match unit.rewrite.mode {
        Some("static") => {
            "; if no cluster or code sets that mode, add `partitionOverwriteMode: static` to .skein-engines"
        }
        _ => "",
    }
}

impl Program<'_> {
    /// Sets the mode around each `spark.sql(…)` that gets a statement. With `must_save`, the mode before it is known only at run time.
    pub(super) fn set_mode(&self, flow: &Flow, unit: &mut Unit<'_>, session: &Session, must_save: bool) {
        let Some((set, reset)) = mode_statements(&unit.rewrite, session) else { return };
        let edits: Result<Vec<_>, _> = match flow.is_shared || flow.is_partial || flow.calls.is_empty() {
            true => Err(NO_PLACE),
            false => flow.calls.iter().map(|open| self.around_call(*open, &set, &reset, must_save)).collect(),
        };
        match edits {
            Ok(edits) => unit.rewrite.edits.extend(edits.into_iter().flatten()),
            Err(why) => unit.rewrite.hold(&format!("it needs `{set}` in its session, and {why}{}", alternative(unit))),
        }
    }

    /// The mode of overwriting that the program certainly has at a token: the statement before sets it, or nothing else does.
    pub(super) fn mode_at(&self, token: usize) -> Option<String> {
        let first = self.starts[token];
        let setters: Vec<usize> = (0..self.tokens.len()).filter(|at| self.tokens[*at].text.contains(MODE)).collect();
        let setter = *setters.iter().rfind(|at| **at < first)?;
        let setting =
            pattern!(r#"^["']+(?i:set\s+)?spark\.sql\.sources\.partitionOverwriteMode\W+(?i:(dynamic|static))["']"#);
        let mode = setting.captures(&self.code.original[self.tokens[setter].start..])?[1].to_lowercase();
        let call = self.parents[setter].filter(|open| self.calls(*open, "set|setConf|config|sql"))?;
        let comes_first =
            !self.is_branch(setter) && (setter..=first).all(|between| self.depth(between) >= self.depth(setter));
        let is_builder = self.calls(call, "config") && !self.is_within_branch(setter);
        let is_adjacent = self.starts[first - 1] == self.starts[setter];
        (comes_first && is_adjacent || setters.len() == 1 && (comes_first || is_builder)).then_some(mode)
    }

    /// Whether a token's statement chooses what runs.
    fn is_branch(&self, token: usize) -> bool {
        let first = self.starts[token];
        let mut own = (first..self.tokens.len()).take_while(|at| self.starts[*at] == first);
        own.any(|at| self.sees(at, "if|elif|else|for|while|except|catch|case"))
    }

    /// Whether that statement does, or one whose block has it.
    fn is_within_branch(&self, token: usize) -> bool {
        let enclosing = |inner: &usize| (0..self.starts[*inner]).rfind(|at| self.depth(*at) < self.depth(*inner));
        std::iter::successors(Some(token), enclosing).any(|at| self.is_branch(at))
    }

    /// The lines around a call, which must be a whole statement of a block.
    fn around_call(&self, open: usize, set: &str, reset: &str, must_save: bool) -> Result<[Edit; 2], &'static str> {
        let first = self.starts[open];
        let callee = self.path_start(open - 1)..open;
        let is_assigned =
            self.follows(callee.start, "=") && callee.start - first == if self.sees(first, "val") { 3 } else { 2 };
        let mut cursor = self.cursor(open);
        cursor.group();
        if cursor.eat(". show|collect|count") {
            cursor.group();
        }
        let end_mark = if cursor.eat(";") { ";" } else { "" };
        let is_whole = self.starts.get(cursor.at).is_none_or(|start| *start != first);
        if !self.calls(open, "sql") || !is_whole || callee.start != first && !is_assigned {
            return Err(NO_PLACE);
        }
        if !self.is_in_block(first) {
            return Err("is a body without braces: add them");
        }
        let callee = self.written(&callee);
        let indent = indentation(self.code.original, self.anchor(first));
        let mut before = format!("{callee}(\"{set}\"){end_mark}");
        let mut after = format!("{callee}(\"{reset}\"){end_mark}");
        if must_save {
            let is_session = |name: &&str| ["spark", "session"].iter().any(|end| name.to_lowercase().ends_with(end));
            let Some(spark) = callee.strip_suffix(".sql").filter(|name| is_session(name) && end_mark.is_empty()) else {
                return Err("no rule can restore the mode that the program has set");
            };
            let saved = self.mode_variable(first);
            let keyword = if self.is_python { "" } else { "val " };
            before = format!("{keyword}{saved} = {spark}.conf.get(\"{MODE}\")\n{indent}{before}");
            after = format!("{spark}.conf.set(\"{MODE}\", {saved})");
        }
        let end = self.tokens[cursor.at - 1].end();
        Ok([self.line_before(first, &before), Edit::insert(end, Nesting::EndsStatement, format!("\n{indent}{after}"))])
    }

    /// A name for the saved mode. Scala defines a name only once in a block, so it has the line's number.
    fn mode_variable(&self, first: usize) -> String {
        if self.is_python {
            return "skein_saved_mode".to_owned();
        }
        format!("skeinSavedMode{}", self.code.original[..self.anchor(first)].matches('\n').count() + 1)
    }

    /// Whether lines around the statement that begins with the token `first` run exactly when it does.
    fn is_in_block(&self, first: usize) -> bool {
        if self.is_python || first == 0 {
            return true;
        }
        let last = first - 1;
        let ends_statement = match self.tokens[last].text {
            "{" | ";" => return true,
            "=>" => return self.begins_block(last),
            ")" | "}" | "]" => self.parents[last].is_some_and(|open| open == 0 || !self.sees(open - 1, "if|while|for")),
            "else" | "then" | "do" | "yield" | "try" | "catch" | "finally" | "return" => false,
            _ => self.tokens[last].kind != Kind::Symbol,
        };
        // A line that is indented further may continue the one before it, as after an infix method.
        ends_statement && self.depth(first) <= self.depth(last)
    }

    /// Whether an arrow is that of a `case`, or of a function that fills its braces.
    fn begins_block(&self, arrow: usize) -> bool {
        let mut before = self.tokens[self.starts[arrow]..arrow].iter();
        before.rfind(|token| token.is("{|case|=|=>")).is_some_and(|token| token.is("{|case"))
    }
}
