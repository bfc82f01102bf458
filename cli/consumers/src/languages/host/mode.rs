//! Sets the mode of overwriting around one statement of a program, and leaves its control flow and its session as they were.

use super::flow::Flow;
use super::lexer::Program;
use crate::code::indentation;
use crate::edit::{Edit, Nesting};
use crate::lexer::Kind;
use crate::reader::Unit;
use crate::reader::script::mode_statements;
use crate::repository::MODE;
use crate::sql::Session;

const NO_PLACE: &str = "no rule finds a place for that";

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
            Err(why) => unit.rewrite.hold(&format!("it needs `{set}` in its session, and {why}")),
        }
    }

    /// The mode of overwriting that the session of the call at `open` certainly has: the statement before sets it, or nothing else does.
    pub(super) fn mode_at(&self, open: usize) -> Option<String> {
        let first = self.starts[open];
        let setters: Vec<usize> = (0..self.tokens.len()).filter(|at| self.tokens[*at].text.contains(MODE)).collect();
        let setter = *setters.iter().rfind(|at| **at < first)?;
        let setting =
            pattern!(r#"^["']+(?i:set\s+)?spark\.sql\.sources\.partitionOverwriteMode\W+(?i:(dynamic|static))["']"#);
        let mode = setting.captures(&self.code.original[self.tokens[setter].start..])?[1].to_lowercase();
        let call = self.parents[setter].filter(|open| self.calls(*open, "set|setConf|config|sql"))?;
        let comes_first = self.comes_first(setter, first);
        let is_adjacent = comes_first && self.starts[first - 1] == self.starts[setter];
        let (session, since) = match self.session_of(call) {
            Some(session) if comes_first => (Some(session), call),
            Some(_) => return None,
            None => {
                let builder = self.builder_of(call, first)?;
                let is_certain = |at: usize| self.comes_first(at, first) || !self.is_within_branch(at);
                // Another call may make the session, while this builder is never used.
                let is_rival = |at: usize| self.sees(at, "getOrCreate") && self.starts[at] != self.starts[builder];
                if !is_certain(setter) || !is_certain(builder) || (0..self.tokens.len()).any(is_rival) {
                    return None;
                }
                (self.built_session(builder).filter(|_| self.comes_first(builder, first)), builder)
            }
        };
        let is_own = self.runs_in(open, session.as_deref(), since, is_adjacent);
        (is_own && (is_adjacent || setters.len() == 1)).then_some(mode)
    }

    /// Whether the statement of `token` always runs before the one that begins with `first`.
    fn comes_first(&self, token: usize, first: usize) -> bool {
        !self.is_branch(token) && (token..=first).all(|between| self.depth(between) >= self.depth(token))
    }

    /// The name of the running session that a call uses or configures. A `SparkConf` is none: a session copies it at its start.
    fn session_of(&self, open: usize) -> Option<String> {
        let name = self.function_name(open);
        let method = pattern!(r"(?:^|\.)(?:sqlContext\.)?(?:sql|setConf)$|\.conf\.set$").find(&name)?;
        let is_context = pattern!(r"(?:^|\.)(?:sparkContext|sc)\.conf\.set$").is_match(&name);
        (!is_context).then(|| name[..method.start()].to_owned())
    }

    /// The call that gives a setting to a new session before `first`: the builder's own, or one that gets the setting's `SparkConf`.
    fn builder_of(&self, call: usize, first: usize) -> Option<usize> {
        let is_builder = |open: &usize| self.calls(*open, "config|SparkContext");
        let holder = self.variable_of(call).unwrap_or_else(|| self.chain(call)[0]);
        // A keyword argument may have the variable's name.
        let later = self.namesakes(holder).filter(|at| (call..first).contains(at) && !self.sees(at + 1, "="));
        let around = [call].into_iter().chain(self.brackets_around(call));
        around.chain(later.filter_map(|at| self.parents[at])).find(is_builder)
    }

    /// The token of the variable that gets the value of a token's statement.
    fn variable_of(&self, token: usize) -> Option<usize> {
        let start = self.starts[token];
        let equals = (start + 1..token).find(|at| self.sees(*at, "=") && self.parents[*at] == self.parents[start])?;
        Some(self.assigned(equals)).filter(|name| self.tokens[*name].kind == Kind::Word)
    }

    /// The name of the session that the statement of a builder's call creates.
    fn built_session(&self, builder: usize) -> Option<String> {
        let mut rest = (builder..self.tokens.len()).take_while(|at| self.starts[*at] == self.starts[builder]);
        rest.find(|at| self.sees(*at, "getOrCreate|create"))?;
        Some(self.function_name(self.variable_of(builder)? + 1))
    }

    /// Whether the call at `open` runs in the session that was configured at the token `since`, and has that name if any.
    fn runs_in(&self, open: usize, session: Option<&str>, since: usize, is_adjacent: bool) -> bool {
        let end = self.tokens.len();
        // A DataFrame or a helper does not show its session, so the program must have only one.
        let (calls, forks) = match self.calls(open, "sql") {
            true if is_adjacent => (open..open + 1, self.starts[since]..open),
            true => (open..open + 1, self.starts[since]..end),
            false => (0..end, 0..end),
        };
        if forks.into_iter().any(|at| self.sees(at, "newSession|cloneSession")) {
            return false;
        }
        let Some(session) = session else { return true };
        let query = pattern!(
            r"(?:^|\.)(?:sqlContext\.)?(?:sql|createDataFrame|(?:read\.)?table|read\.(?:parquet|orc|csv|json|format|option|load))$"
        );
        let is_of_other = |open: usize| {
            let name = self.function_name(open);
            query.find(&name).is_some_and(|method| name[..method.start()] != *session)
        };
        let is_assigned_anew = |at: usize| {
            self.starts[at] != self.starts[since]
                && self.variable_of(at + 2) == Some(at)
                && self.function_name(at + 1) == session
        };
        !calls.filter(|at| self.callee(*at).is_some()).any(is_of_other)
            && !(since..self.starts[open].saturating_sub(2)).any(is_assigned_anew)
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
