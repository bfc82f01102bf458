//! Follows a string to the calls that get it, through formatting and one variable. That tells whether the statement is whole.

use super::lexer::{Program, Text};
use crate::lexer::{Kind, Span};

/// Methods that give their string back, filled or trimmed.
const FORMATTERS: &str = ". format|formatted|stripMargin|strip|trim|replace|replaceAll|substitute|render|toString";
/// Calls that collect pieces of a string.
pub(super) const COLLECTORS: &str =
    "append|add|join|concat|insert|extend|write|format|StringBuilder|StringBuffer|Seq|List|Array|asList|of";
/// Calls whose strings are for people.
const MESSAGES: &str = "print|println|printf|debug|info|warn|warning|error|exception|critical|logInfo|logWarning|logError|appName|setAppName|setJobDescription";
/// Calls whose strings name columns and temporary views.
const COLUMN_CALLS: &str = "col|lit|alias|as|select|groupBy|orderBy|sort|withColumn|withColumnRenamed|toDF|sum|avg|min|max|desc|StructField|createOrReplaceTempView|createTempView|registerTempTable";
const COMPARISONS: &str =
    "assertEqual|assertEquals|assertIn|equals|equalsIgnoreCase|contains|startswith|endswith|index|indexOf";
/// Keyword arguments that are for people.
const LABELS: &str = "task_id|dag_id|group_id|description|doc_md|help|title|label";

/// Where a string goes.
#[derive(Debug, Default)]
pub(super) struct Flow {
    /// The opening brackets of the calls that get it whole.
    pub(super) calls: Vec<usize>,
    /// For each call, the first token of that argument.
    pub(super) arguments: Vec<usize>,
    /// The token of the variable that holds it.
    pub(super) holder: Option<usize>,
    /// Whether it may become a piece of a longer string.
    pub(super) is_partial: bool,
    /// Whether it also goes where it is not followed, or its calls may get another string in its place.
    pub(super) is_shared: bool,
    /// Whether it is being followed out of a function. It leaves only one.
    is_returned: bool,
}

impl Program<'_> {
    /// The token of the function that the bracket `open` calls.
    pub(super) fn callee(&self, open: usize) -> Option<usize> {
        let name = open.checked_sub(1)?;
        let token = &self.tokens[name];
        let is_name = token.kind == Kind::Word && !token.is("return|in|else|or|and|yield");
        (self.sees(open, "(") && is_name && self.starts[name] == self.starts[open]).then_some(name)
    }

    pub(super) fn calls(&self, open: usize, functions: &str) -> bool {
        self.callee(open).is_some_and(|name| self.sees(name, functions))
    }

    pub(super) fn follows(&self, token: usize, words: &str) -> bool {
        token > 0 && self.sees(token - 1, words)
    }

    /// The first token of the dotted name that ends with `last`.
    pub(super) fn path_start(&self, mut last: usize) -> usize {
        while last > 1 && self.follows(last, ".") && self.tokens[last - 2].kind == Kind::Word {
            last -= 2;
        }
        last
    }

    /// The expression that gives the string of `span`, with its formatting and its brackets.
    pub(super) fn widened(&self, mut span: Span) -> Span {
        loop {
            let mut cursor = self.cursor(span.end);
            if cursor.eat(FORMATTERS) {
                cursor.group();
            } else if cursor.eat("%") {
                cursor.at = cursor.group().map_or_else(|| self.operand_end(span.end + 1), |group| group.end + 1);
            } else if self.follows(span.start, "(") {
                cursor.at = span.start - 1;
                let is_whole = cursor.group() == Some(span.clone());
                span.start = match self.callee(span.start - 1) {
                    None if is_whole => span.start - 1,
                    Some(name) if is_whole && self.sees(name, "dedent|cleandoc|text|Template") => self.path_start(name),
                    Some(name) if cursor.at > span.end && self.is_string_format(name) => name - 2,
                    _ => return span,
                };
            } else {
                return span;
            }
            span.end = cursor.at;
        }
    }

    pub(super) fn is_string_format(&self, name: usize) -> bool {
        name > 1 && self.cursor(name - 2).eat("String . format")
    }

    /// The call that gets an expression as an argument.
    pub(super) fn receiver(&self, span: &Span) -> Option<usize> {
        self.parents[span.start].filter(|open| self.callee(*open).is_some())
    }

    /// Whether an expression is printed, logged or raised, or labels a task.
    pub(super) fn is_message(&self, span: &Span) -> bool {
        let Some(open) = self.receiver(span) else { return false };
        let is_error = ["Error", "Exception"].iter().any(|end| self.tokens[open - 1].text.ends_with(end));
        is_error || self.calls(open, MESSAGES) || self.follows(span.start, "=") && self.follows(span.start - 1, LABELS)
    }

    /// Whether an expression is only compared with another.
    pub(super) fn is_compared(&self, span: &Span) -> bool {
        let is_asserted = self.sees(self.starts[span.start], "assert");
        let call = self.brackets_around(span.start).find(|open| self.callee(*open).is_some());
        self.follows(span.start, "==|!=")
            || self.sees(span.end, "==|!=|in|not")
            || call.map_or(is_asserted, |open| self.calls(open, COMPARISONS))
    }

    /// Whether a string without a database is a column, a temporary view, or the key of a lookup.
    pub(super) fn is_key(&self, text: &Text) -> bool {
        let first = text.tokens.start;
        let is_subscript = first > 1
            && self.follows(first, "[")
            && self.sees(text.tokens.end, "]")
            && (self.sees(first - 2, "]|)")
                || self.tokens[first - 2].is_name() && !self.sees(first - 2, "in|return|else|or"));
        let names_column = self.receiver(&text.tokens).is_some_and(|open| self.calls(open, COLUMN_CALLS));
        let content = self.content(text);
        // The value is a mention itself.
        let repeats =
            |value: &Text| self.sees(text.tokens.end, ":|->") && self.content(value).contains(&format!(".{content}"));
        (is_subscript || names_column || self.text_at(text.tokens.end + 1).is_some_and(repeats))
            && !content.contains(['.', '/', ' '])
    }

    /// The variable that the token `equals` assigns, or the keyword that it passes.
    pub(super) fn assigned(&self, equals: usize) -> usize {
        let is_typed =
            equals > 2 && self.sees(equals - 2, ":") && self.sees(equals - 1, "str|String|SparkSession|SparkConf");
        if is_typed { equals - 3 } else { equals.saturating_sub(1) }
    }

    pub(super) fn flow(&self, text: &Text) -> Flow {
        let span = self.widened(text.tokens.clone());
        let mut flow = Flow::default();
        let is_assigned = self.follows(span.start, "=") && self.receiver(&span).is_none();
        if is_assigned && !self.is_piece(&span) {
            self.follow_variable(self.assigned(span.start - 1), span.end, &mut flow);
        } else {
            self.follow(&span, &mut flow);
        }
        flow
    }

    pub(super) fn is_piece(&self, span: &Span) -> bool {
        let is_collected =
            |open: usize| self.sees(open, "[") || self.calls(open, COLLECTORS) || self.follows(open, "(");
        self.follows(span.start, "+|+=|return")
            || self.sees(span.end, "+|+=|.")
            || self.parents[span.start].is_some_and(is_collected)
    }

    fn follow(&self, span: &Span, flow: &mut Flow) {
        match self.receiver(span) {
            _ if self.is_message(span) => {}
            _ if span.start > 1 && self.tokens[span.start - 2].unquoted() == "-e" && self.sees(span.end, "]|,") => {
                flow.is_shared = true;
            }
            _ if self.follows(span.start, "return")
                && !flow.is_returned
                && self.starts.get(span.end).is_none_or(|start| *start == span.end) =>
            {
                self.follow_result(span.start, flow)
            }
            _ if self.is_piece(span) => flow.is_partial = true,
            Some(open) => {
                flow.calls.push(open);
                flow.arguments.push(span.start);
                flow.is_shared |= !self.follows(span.start, "(|,|=") || !self.sees(span.end, ")|,");
            }
            None => {
                flow.is_shared = true;
                flow.is_partial |= !self.follows(span.start, ":|->");
            }
        }
    }

    /// Follows the result of the function that returns the token `value`.
    fn follow_result(&self, value: usize, flow: &mut Flow) {
        let callers = self.callers_of_body(value);
        flow.is_shared = true;
        flow.is_partial |= callers.is_empty();
        flow.is_returned = true;
        for name in callers {
            match self.cursor(name + 1).group() {
                Some(group) => self.follow(&self.widened(self.path_start(name)..group.end + 1), flow),
                None => flow.is_partial = true,
            }
        }
        flow.is_returned = false;
    }

    /// Follows the variable `holder` from the token `from` up to the next assignment that certainly replaces its value.
    fn follow_variable(&self, holder: usize, from: usize, flow: &mut Flow) {
        let name = self.tokens[holder].text;
        let depth = |token: usize| self.depth(token);
        let all = self.namesakes(holder).filter(|at| !self.sees(at + 1, "("));
        let (mut assignments, reads): (Vec<usize>, Vec<usize>) =
            all.partition(|at| self.sees(at + 1, "=") || self.cursor(at + 1).eat(": str|String ="));
        assignments.retain(|at| *at != holder && self.receiver(&(*at..at + 1)).is_none());
        let is_same_block =
            |at: usize| (holder..=at).all(|between| depth(between) >= depth(holder)) && depth(at) == depth(holder);
        let is_new_scope = |at: usize| self.tokens[holder..at].iter().any(|token| token.is("def")) && depth(holder) > 0;
        let replaces = |at: &&usize| {
            **at > holder && (self.follows(**at, "val|var|String") || is_new_scope(**at) || is_same_block(**at))
        };
        let next = assignments.iter().find(replaces).copied();
        let is_reached =
            |at: usize| assignments.is_empty() || at >= from && next.is_none_or(|next| self.starts[at] <= next);
        for at in reads.into_iter().filter(|at| is_reached(*at)) {
            self.follow(&self.widened(self.path_start(at)..at + 1), flow);
            flow.is_shared |= !assignments.is_empty() && depth(at) < depth(holder);
            flow.is_shared |= assignments.iter().any(|other| (holder..at).contains(other));
        }
        let is_filled =
            |text: &&Text| is_reached(text.tokens.start) && self.holes(text).iter().any(|hole| hole.name == name);
        flow.is_partial |=
            self.texts.iter().filter(is_filled).any(|text| !self.is_message(&self.widened(text.tokens.clone())));
        flow.is_shared |= self.starts.get(from) == Some(&self.starts[holder]) && !self.sees(from, ";");
        flow.holder = Some(holder);
    }

    /// The code of a call, from the name of its function.
    pub(super) fn call_bytes(&self, open: usize) -> std::ops::Range<usize> {
        let end = self.cursor(open).group().map_or(open, |group| group.end);
        self.bytes(&(self.path_start(open - 1)..end + 1))
    }

    /// Whether a call takes a table or a query of a JDBC source.
    pub(super) fn is_jdbc(&self, open: usize) -> bool {
        let option = self.tokens.get(open + 1).map_or("", |first| first.unquoted());
        self.calls(open, "jdbc|options") || self.calls(open, "option") && ["query", "dbtable"].contains(&option)
    }

    /// Whether a transfer runs an argument on its target, which may be any database.
    pub(super) fn is_for_target(&self, open: usize, argument: usize) -> bool {
        let keyword = (open + 1..argument).rfind(|at| self.parents[*at] == Some(open) && self.sees(*at, "="));
        keyword.is_some_and(|equals| {
            pattern!(r"(?:pre|post)_?(?:operator|sql|actions)").is_match(self.tokens[equals - 1].text)
        }) || self.calls(open, "option") && !self.is_jdbc(open)
    }
}
