//! Finds the calls that execute a string, and their engines. Imports and other calls of the file are no evidence.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::Host;
use super::flow::{COLLECTORS, Flow};
use super::lexer::{Program, Text};
use crate::code::indentation;
use crate::lexer::Kind;
use crate::repository::{Engine, Runner};

/// How many variables lead from a cursor to its driver.
const MAX_DRIVER_STEPS: usize = 3;
/// Most places to which one string is followed.
const MAX_PLACES: usize = 200;
/// Calls whose result has the strings that they get.
const CARRIERS: &str = "dedent|cleandoc|text|Template|str|enumerate|sorted|list|dict|Map|replace";
const CONNECTION_METHODS: &str = "execute|executemany|executeQuery|executeUpdate|prepareStatement|read_sql|read_sql_query|get_records|get_first|get_pandas_df";

impl Program<'_> {
    /// The words of a chain such as `Hook(id).run(`, up to the bracket `open`.
    pub(super) fn chain(&self, open: usize) -> Vec<usize> {
        let mut words = vec![open - 1];
        while words[0] > 1 && self.follows(words[0], ".") {
            let before = words[0] - 2;
            let word = match self.tokens[before].text {
                ")" => self.parents[before].and_then(|open| self.callee(open)),
                _ => (self.tokens[before].kind == Kind::Word).then_some(before),
            };
            let Some(word) = word else { break };
            words.insert(0, word);
        }
        words.into_iter().filter(|word| *word == open - 1 || !self.sees(*word, "self|this")).collect()
    }

    pub(super) fn function_name(&self, open: usize) -> String {
        self.chain(open).into_iter().map(|word| self.tokens[word].text).join(".")
    }

    /// The program that a call shows: by its name, its URL, or the origin of its connection.
    pub(super) fn runner(&self, open: usize) -> Option<Runner> {
        let name = self.function_name(open);
        if self.is_jdbc(open) {
            let drivers = Runner::named_in(self.code.original).filter(|runner| *runner != Runner::Spark);
            return Runner::common(drivers).filter(|runner| *runner == Runner::OtherDatabase);
        }
        if let Some(runner) = Runner::named_in(&format!("{name}(")).next() {
            return Some(runner);
        }
        let connection = if self.calls(open, "read_sql|read_sql_query") {
            self.arguments(open)?.get(1)?.end - 1
        } else {
            self.chain(open)[0]
        };
        let driver = || self.driver(connection, MAX_DRIVER_STEPS);
        match () {
            () if self.calls(open, "run_cli") => Some(Runner::Hive),
            () if self.calls(open, "sql|table") => driver().or_else(|| {
                pattern!(r"(?i)spark|(?:sql|hive)_?(?:context|ctx)|\bread\.table$")
                    .is_match(&name)
                    .then_some(Runner::Spark)
            }),
            () if self.calls(open, CONNECTION_METHODS) || self.calls(open, "run") => driver(),
            () => None,
        }
    }

    /// The program from whose driver every value of a variable comes.
    fn driver(&self, variable: usize, steps: usize) -> Option<Runner> {
        let all = self.namesakes(variable).filter(|at| at + 2 < self.tokens.len());
        let value = |at: usize| match () {
            () if self.sees(at + 1, "=") && self.sees(self.starts[at], "def") => Some(self.starts[at]),
            () if self.sees(at + 1, "=") && self.sees(at + 2, "None|null") => None,
            () if self.sees(at + 1, "=|:") && self.sees(self.starts[at], "def") => Some(at + 2),
            () if self.follows(at, "as") => Some(self.starts[at] + 1),
            () if self.follows(at, "SparkSession") => Some(at - 1),
            () if self.sees(at + 1, "=") && self.receiver(&(at..at + 1)).is_some() => None,
            () if self.sees(at + 1, "=|:") => Some(at + 2),
            // A parameter has no known value.
            () if self.sees(self.starts[at], "def") && self.sees(at + 1, ",|)") => Some(self.starts[at]),
            () => None,
        };
        let origin = |first: usize| {
            let mut cursor = self.cursor(first);
            while cursor.eat("new|(") || cursor.eat("self|this .") {}
            let first = cursor.at.min(self.tokens.len() - 1);
            let end = self.operand_end(first);
            if self.sees(end, "if|or|?") && self.starts[end] != end {
                return None;
            }
            let expression = self.written(&(first..end));
            let own = Runner::named_in(expression).next();
            own.or_else(|| self.driver(first, steps.checked_sub(1)?))
        };
        let mut seen = BTreeSet::new();
        let is_new = |first: &usize| seen.insert(self.written(&(*first..self.operand_end(*first))));
        let origins: Option<Vec<Runner>> = all.filter_map(value).filter(is_new).map(origin).collect();
        Runner::common(origins?).filter(|runner| *runner != Runner::Unclear)
    }

    pub(super) fn depth(&self, token: usize) -> usize {
        indentation(self.code.original, self.anchor(token)).len()
    }

    /// The name of the function whose body has a token.
    fn enclosing_function(&self, token: usize) -> Option<usize> {
        let mut depth = self.depth(token);
        for at in (0..token).rev() {
            let is_outside = self.starts[at] == self.starts[token] || self.depth(at) < depth;
            if is_outside && self.sees(at, "def") {
                return Some(at + 1);
            }
            if self.starts[at] == at {
                depth = depth.min(self.depth(at));
            }
        }
        None
    }

    /// The other occurrences of the name of the function whose body has a token.
    pub(super) fn callers_of_body(&self, token: usize) -> Vec<usize> {
        self.enclosing_function(token).into_iter().flat_map(|name| self.callers(name)).collect()
    }

    /// The tokens that have the name of the function that is defined at `name`, outside of definitions.
    pub(super) fn callers(&self, name: usize) -> impl Iterator<Item = usize> {
        self.namesakes(name).filter(|at| !self.follows(*at, "def"))
    }

    /// The words and the format strings that read a variable, within its function if it is local.
    fn readers(&self, variable: usize) -> Vec<usize> {
        let name = self.tokens[variable].text;
        let scope = match self.enclosing_function(variable) {
            Some(function) if !self.follows(variable, ".") => variable + 1..self.block_end(function, variable + 1),
            _ => 0..self.tokens.len(),
        };
        let fills = |text: &Text| self.holes(text).iter().any(|hole| hole.name == name);
        let is_read = |at: &usize| self.tokens[*at].text == name && !self.sees(at + 1, "=|+=|(") && *at != variable;
        scope.filter(|at| is_read(at) || self.text_at(*at).is_some_and(fills)).collect()
    }

    /// The parameter that gets the token `argument`, if the file defines the function of the call once.
    pub(super) fn parameter(&self, open: usize, argument: usize) -> Option<usize> {
        let [name] = self.chain(open)[..] else { return None };
        let definition = self.namesakes(name).filter(|at| self.follows(*at, "def")).exactly_one().ok()?;
        let mut parameters =
            self.arguments(definition + 1)?.into_iter().map(|item| item.start).filter(|at| !self.sees(*at, "self|cls"));
        let (position, item) =
            self.arguments(open)?.into_iter().enumerate().find(|(_, item)| item.contains(&argument))?;
        if self.sees(item.start + 1, "=") {
            return parameters.find(|at| self.tokens[*at].text == self.tokens[item.start].text);
        }
        parameters.nth(position).filter(|at| self.tokens[*at].kind == Kind::Word)
    }

    /// The places that get the value of a token which is no call's argument.
    fn onward(&self, token: usize) -> Vec<usize> {
        let start = self.starts[token];
        let is_outer = |at: &usize| self.parents[*at] == self.parents[start];
        match (start..token).filter(is_outer).rfind(|at| self.sees(*at, "=|+=|return|in|append|add")) {
            Some(at) if self.sees(at, "return") || self.sees(start, "def") => self.callers_of_body(token),
            Some(at) if self.sees(at, "in") && !self.sees(start, "for") => Vec::new(),
            Some(at) if self.sees(at, "append|add") || self.follows(at, "]") => self.readers(start),
            Some(at) => self.readers(self.assigned(at)),
            None => Vec::new(),
        }
    }
}

impl Host<'_, '_> {
    /// The engine that the user states for a call, or that it shows.
    pub(super) fn engine_of_call(&self, open: usize) -> Option<Engine> {
        let name = self.program.function_name(open);
        Engine::of_function(self.reader.source(), &name)
            .or_else(|| Some(Engine::by_call(self.program.runner(open)?, &name)))
    }

    /// Whether a call runs its SQL as it is. A function of the program may add to it.
    pub(super) fn runs_unchanged(&self, open: usize, argument: usize) -> bool {
        let program = &self.program;
        let executes = |open: usize| {
            program.calls(open, CONNECTION_METHODS) || program.calls(open, "sql") || self.engine_of_call(open).is_some()
        };
        let Some(parameter) = program.parameter(open, argument) else { return executes(open) };
        program.readers(parameter).into_iter().all(|at| {
            let span = program.widened(at..at + 1);
            let is_whole = program.tokens[at].kind == Kind::Word && !program.is_piece(&span);
            program.is_message(&span) || is_whole && program.receiver(&span).is_some_and(executes)
        }) && !program.namesakes(parameter).any(|at| program.sees(at + 1, "+="))
    }

    /// The engine of all calls that a string reaches, whole or as a piece, through the variables and functions of its file.
    pub(super) fn engine(&self, text: &Text, flow: &Flow) -> Engine {
        let Self { reader, program, .. } = self;
        let source = reader.source();
        let sql = program.content(text);
        let mut engines = Vec::new();
        let mut seen = BTreeSet::new();
        let is_followed = !flow.calls.is_empty() && !flow.is_partial;
        let mut next = if is_followed { flow.arguments.clone() } else { vec![text.tokens.start] };
        while let Some(at) = next.pop() {
            if !seen.insert(at) {
                continue;
            }
            if seen.len() > MAX_PLACES {
                engines.push(reader.unshown(sql, None));
                break;
            }
            let mut calls = program
                .brackets_around(at)
                .take_while(|open| program.starts[*open] == program.starts[at])
                .filter(|open| {
                    program.callee(*open).is_some()
                        && !program.calls(*open, COLLECTORS)
                        && !program.calls(*open, CARRIERS)
                });
            let Some(open) = calls.next() else {
                next.extend(program.onward(at));
                continue;
            };
            if program.is_message(&(open + 1..open + 2))
                || program.calls(open, "len|if")
                || program.follows(open - 1, "def")
            {
                continue;
            }
            // A later argument of `execute` is a value for its statement.
            if program.calls(open, "execute|executemany")
                && program.follows(open - 1, ".")
                && program.cursor(open + 1).find(",").is_some_and(|comma| comma < at)
                && program.runner(open).is_some()
            {
                continue;
            }
            let name = program.function_name(open);
            let inner = program.parameter(open, at).map(|parameter| program.readers(parameter)).unwrap_or_default();
            match self.engine_of_call(open).or_else(|| self.engine_of_process(open, at)) {
                _ if program.is_for_target(open, at) => engines.push(Engine::by_call(Runner::Unclear, &name)),
                Some(engine) => engines.push(engine),
                None if !inner.is_empty() => next.extend(inner),
                None if self.may_leave_hive(open) && source.stated_runner() != Some(Runner::OtherDatabase) => {
                    engines.push(Engine::asked(source, Some(&name)));
                }
                None => engines.push(reader.unshown(sql, Some(&name))),
            }
        }
        if self.is_exported(flow) {
            engines.push(reader.unshown(sql, None));
        }
        Engine::common(engines).unwrap_or_else(|| reader.unshown(sql, None))
    }

    /// The engine of a call such as `subprocess.run(["hive", "-e", sql])`.
    fn engine_of_process(&self, open: usize, argument: usize) -> Option<Engine> {
        let program = &self.program;
        if !program.calls(open, "run|call|check_call|check_output|Popen|system|getstatusoutput|BashOperator") {
            return None;
        }
        let command = program.written(&(open..argument + 1));
        let head = &command[..pattern!(r#"["'\s]-e\b"#).find(command)?.end()];
        Some(Engine::by_call(Runner::named_in(head).last()?, &program.function_name(open)))
    }

    /// Whether a call is likely to reach another database, so that the user's word for a whole folder is too little.
    fn may_leave_hive(&self, open: usize) -> bool {
        let program = &self.program;
        let is_foreign = |line: &str| {
            pattern!(r"(?i)connect|://|hook\(").is_match(line)
                && !line.contains("import ")
                && Runner::named_in(line).any(|runner| matches!(runner, Runner::OtherDatabase | Runner::OtherEngine))
        };
        program.is_jdbc(open)
            || pattern!(r"(?i)mysql|maria|postgres|oracle|jdbc|presto|trino|impala|\wto_?hive")
                .is_match(&program.function_name(open))
            || program.calls(open, CONNECTION_METHODS) && program.code.original.lines().any(is_foreign)
    }
}
