//! The parameters and local variables of Python's functions: where they are visible, and whether they only label something.

use std::ops::Range;

use super::lexer::{Program, Text};
use crate::lexer::{Kind, Span, has_token};
use crate::mentions::is_word_char;

/// How many local variables a label may pass through.
const MAX_STEPS: usize = 2;

impl Program<'_> {
    /// The first statement at or after `from` that is not indented deeper than `head`, or the end of the program.
    pub(super) fn block_end(&self, head: usize, from: usize) -> usize {
        let is_after = |at: &usize| self.starts[*at] == *at && self.depth(*at) <= self.depth(head);
        (from..self.tokens.len()).find(is_after).unwrap_or(self.tokens.len())
    }

    /// The tokens of each function and class of Python, from its keyword, in their order.
    pub(super) fn blocks(&self) -> Vec<Span> {
        let heads =
            (0..self.tokens.len()).filter(|at| self.is_python && ["def", "class"].contains(&self.tokens[*at].text));
        heads.map(|head| head..self.block_end(head, head + 1)).collect()
    }

    /// The function in which the token `name` is a local variable, unless its variables can leave it without being named.
    fn function_of<'b>(&self, blocks: &'b [Span], name: usize) -> Option<&'b Span> {
        let block = blocks.iter().rfind(|block| block.contains(&name))?;
        let escapes = has_token(&self.tokens[block.clone()], "global|nonlocal|locals|vars");
        (self.sees(block.start, "def") && !self.follows(name, ".") && !escapes).then_some(block)
    }

    /// The bytes of that function.
    pub(super) fn scope(&self, blocks: &[Span], name: usize) -> Option<Range<usize>> {
        self.function_of(blocks, name).map(|function| self.bytes(function))
    }

    /// Whether a string is given to a function of this file that only logs it or names a task after it.
    pub(super) fn becomes_label(&self, text: &Text) -> bool {
        let parameter = self.receiver(&text.tokens).and_then(|open| self.parameter(open, text.tokens.start));
        let Some(parameter) = parameter else { return false };
        let blocks = self.blocks();
        let Some(function) = self.function_of(&blocks, parameter) else { return false };
        // A decorator gets the arguments too.
        let before = self.starts[function.start].checked_sub(1);
        let is_decorated = before.is_some_and(|last| self.sees(self.starts[last], "@"));
        let reads_labels = pattern!(r"\.(?:task|dag|group)_id\b").is_match(self.code.original);
        !is_decorated
            && !reads_labels
            && self.local_reads(parameter, function).next().is_some()
            && self.only_labels(parameter, function, MAX_STEPS)
    }

    /// The words and strings of a function that may read a variable.
    fn local_reads(&self, variable: usize, function: &Span) -> impl Iterator<Item = usize> {
        let name = self.tokens[variable].text;
        function.clone().filter(move |at| {
            *at != variable
                && self.tokens[*at].text.split(|c| !is_word_char(c)).any(|word| word == name)
                && !self.sees(at + 1, "=")
        })
    }

    fn only_labels(&self, variable: usize, function: &Span, steps: usize) -> bool {
        self.local_reads(variable, function).all(|at| {
            let start = self.starts[at];
            let is_split = self.follows(at, "=") && self.parents[at].is_none() && self.cursor(at + 1).eat(". split (");
            if !is_split {
                return self.is_in_label(at);
            }
            let mut targets = (start..at - 1).filter(|target| !self.sees(*target, ","));
            steps > 0
                && targets.all(|target| {
                    self.tokens[target].kind == Kind::Word && self.only_labels(target, function, steps - 1)
                })
        })
    }

    /// Whether a token is a label or a log message, or is put into one without passing through a call.
    fn is_in_label(&self, at: usize) -> bool {
        let has_it = |text: &&Text| {
            let is_argument = |argument: &Span| argument.len() == 1 && argument.start == at;
            text.tokens.contains(&at)
                || self.format_arguments(text).is_some_and(|format| format.arguments.iter().any(is_argument))
        };
        let text = self.texts.iter().find(has_it);
        let has_call = text.is_some_and(|text| self.holes(text).iter().any(|hole| hole.name.contains('(')));
        let span = self.widened(text.map_or(at..at + 1, |text| text.tokens.clone()));
        // Printed text may go to an engine.
        let is_printed = self.receiver(&span).is_some_and(|open| self.calls(open, "print"));
        self.is_message(&span) && !has_call && !is_printed
    }
}
