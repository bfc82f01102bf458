//! Sets the mode of overwriting around one statement of a program, and leaves its control flow and its session as they were.

use super::lexer::{Program, Text};
use crate::code::indentation;
use crate::edit::{Edit, Nesting};
use crate::repository::files::{File, Language};
use crate::repository::reader::{Unit, mode_statements};
use crate::sql::Session;
use crate::sql::lexer::Kind;
use crate::sql::writes::MODE;

/// Whether a file is a program that may change the mode in a running session. `RESET` would undo that, but keeps a builder's value.
pub(crate) fn sets_mode(file: &File) -> bool {
    let changes = |line: &str| line.contains(MODE) && !line.contains(".config(");
    matches!(file.language, Language::Python | Language::Scala) && file.text().lines().any(changes)
}

impl Program<'_> {
    /// Sets the mode around `spark.sql(…)`, if that is a whole statement of a block. With `must_save`, the mode before it is known
    /// only at run time.
    pub(super) fn set_mode(&self, text: &Text, unit: &mut Unit<'_>, session: &Session, must_save: bool) {
        let Some((set, reset)) = mode_statements(&unit.rewrite, session) else { return };
        let mut refuse = |why: &str| unit.rewrite.hold(&format!("it needs `{set}` in its session, and {why}"));
        let first = self.starts[text.tokens.start];
        let mut cursor = self.cursor(first);
        let callee =
            cursor.name().filter(|name| name.end + 1 == text.tokens.start && self.tokens[name.end - 1].is("sql"));
        let is_whole = cursor.group().is_some() && self.starts.get(cursor.at).is_none_or(|start| *start != first);
        let Some(callee) = callee.filter(|_| is_whole) else { return refuse("no rule finds a place for that") };
        if !self.is_in_block(first) {
            return refuse("is a body without braces: add them");
        }
        let callee = &self.code.original[self.bytes(&callee)];
        let indent = indentation(self.code.original, self.anchor(first));
        let mut before = format!("{callee}(\"{set}\")");
        let mut after = format!("{callee}(\"{reset}\")");
        if must_save {
            let is_session = |name: &&str| ["spark", "session"].iter().any(|end| name.to_lowercase().ends_with(end));
            let Some(spark) = callee.strip_suffix(".sql").filter(is_session) else {
                return refuse("no rule can restore the mode that the program has set");
            };
            let saved = self.mode_variable(first);
            let keyword = if self.is_python { "" } else { "val " };
            before = format!("{keyword}{saved} = {spark}.conf.get(\"{MODE}\")\n{indent}{before}");
            after = format!("{spark}.conf.set(\"{MODE}\", {saved})");
        }
        let end = self.tokens[cursor.at - 1].end();
        unit.rewrite.edits.push(self.line_before(first, &before));
        unit.rewrite.edits.push(Edit::insert(end, Nesting::EndsStatement, format!("\n{indent}{after}")));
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
        let depth = |token: usize| indentation(self.code.original, self.anchor(token)).len();
        let ends_statement = match self.tokens[last].text {
            "{" | ";" => return true,
            "=>" => return self.begins_block(last),
            ")" | "}" | "]" => {
                self.opener(last).is_some_and(|open| open == 0 || !self.tokens[open - 1].is("if|while|for"))
            }
            "else" | "then" | "do" | "yield" | "try" | "catch" | "finally" | "return" => false,
            _ => self.tokens[last].kind != Kind::Symbol,
        };
        // A line that is indented further may continue the one before it, as after an infix method.
        ends_statement && depth(first) <= depth(last)
    }

    /// Whether an arrow is that of a `case`, or of a function that fills its braces.
    fn begins_block(&self, arrow: usize) -> bool {
        let mut before = self.tokens[self.starts[arrow]..arrow].iter();
        before.rfind(|token| token.is("{|case|=|=>")).is_some_and(|token| token.is("{|case"))
    }

    /// The bracket that the token `close` closes.
    fn opener(&self, close: usize) -> Option<usize> {
        let mut depth = 0;
        (0..=close).rfind(|at| {
            depth += i32::from(self.tokens[*at].is(")|]|}")) - i32::from(self.tokens[*at].is("(|[|{"));
            depth == 0
        })
    }
}
