//! The variables that a program sets: by assignment, keyword or key, as arguments, and in strings such as `-d name=value`.

use super::lexer::{Program, Text, argument_name, variable};
use crate::code::Hole;
use crate::lexer::{Kind, Span};
use crate::reader::script::beginning;
use crate::repository::{Definition, Language, Source, UNKNOWN, settings};

pub(crate) fn definitions(source: &Source<'_>) -> Vec<Definition> {
    let programs = [Language::Python, Language::Scala].into_iter().filter_map(|language| Program::of(source, language));
    programs.flat_map(|program| program.definitions()).collect()
}

impl Program<'_> {
    fn definitions(&self) -> Vec<Definition> {
        let mut found = Vec::new();
        let blocks = self.blocks();
        for (at, token) in self.tokens.iter().enumerate().take(self.tokens.len().saturating_sub(2)) {
            let mut cursor = self.cursor(at);
            if cursor.eat("widgets . text|dropdown (") && self.sees(cursor.at + 1, ",") {
                found.extend(self.definition(cursor.at, cursor.at + 2).map(as_default));
            } else if token.is("def") {
                let scope = self.scope(&blocks, at + 1);
                found.extend(self.parameters(at + 1).into_iter().map(|one| Definition { scope: scope.clone(), ..one }));
            } else if self.follows(at, "for") && token.is_name()
                || self.cursor(at + 1).eat("< -")
                || self.sees(at + 1, "=>")
            {
                found.push(Definition { scope: self.scope(&blocks, at), ..self.unknown(at) });
            } else if self.sees(at + 1, "=|:|->") {
                let key = self.assigned(at + 1);
                let fills_format = self.parents[at].is_some_and(|open| {
                    self.calls(open, "format") && self.tokens[open.saturating_sub(3)].kind == Kind::Text
                });
                if (self.tokens[key].kind == Kind::Word) == self.sees(at + 1, "=") && !fills_format {
                    let is_argument = self.parents[at].is_some_and(|open| self.is_python || self.sees(open, "("));
                    let scope = if is_argument { None } else { self.scope(&blocks, key) };
                    found.extend(self.definition(key, at + 2).map(|one| Definition { is_argument, scope, ..one }));
                }
            }
        }
        for text in &self.texts {
            if self.parents[text.tokens.start].is_some() || self.follows(text.tokens.start, "%") {
                let name = argument_name(&self.tokens[text.tokens.start]);
                found.push(Definition::new(&name, 0..0, self.template(text), text.range.clone()));
            }
            if beginning(self.content(text)).is_none() {
                let original = self.code.original;
                for mut one in settings::definitions(original, text.range.clone()) {
                    if original[..one.range.start].ends_with('=') {
                        one.value = self.code.filled(one.range.clone(), |hole| Some(hole.template()));
                        found.push(Definition { is_argument: true, ..one });
                    }
                }
            }
        }
        found
    }

    fn template(&self, text: &Text) -> String {
        let name = |hole: &Hole| if hole.name.contains(['{', '}', ':']) { UNKNOWN.to_owned() } else { hole.template() };
        self.code.filled(text.range.clone(), |hole| Some(name(hole)))
    }

    fn unknown(&self, key: usize) -> Definition {
        Definition::new(self.tokens[key].text, 0..0, UNKNOWN.to_owned(), self.tokens[key].range())
    }

    /// The definition of the token `key` by the expression that begins with the token `first`.
    fn definition(&self, key: usize, first: usize) -> Option<Definition> {
        let token = self.tokens.get(first)?;
        let key = &self.tokens[key];
        let define = |value: String, range| Definition::new(key.unquoted(), key.range(), value, range);
        let ends = |end: usize| !self.sees(end, ".|(|[|%|+|if|or|and|?") || self.starts[end] == end;
        if let Some(text) = self.text_at(first) {
            let end = self.format_arguments(text).map_or(text.tokens.end, |format| format.end);
            let value = if ends(end) { self.template(text) } else { UNKNOWN.to_owned() };
            return Some(define(value, text.range.clone()));
        }
        let end = self.operand_end(first);
        let range = self.bytes(&(first..end));
        let expression = &self.code.original[range.clone()];
        if let Some(found) =
            pattern!(r#"(?:getenv|environ\.get|getOrElse)\([^,()]+,\s*["']([\w./:]+)["']\)$"#).captures(expression)
        {
            return Some(as_default(define(found[1].to_owned(), range)));
        }
        let name = variable(expression);
        Some(match token.kind {
            Kind::Number if ends(end) => define(token.text.to_owned(), range),
            Kind::Word if ends(end) && name.chars().all(settings::is_name_char) => {
                define(format!("${{{name}}}"), range)
            }
            _ => define(UNKNOWN.to_owned(), token.range()),
        })
    }

    /// The values that this file's calls give to the parameters of the function `name`. Without one, a parameter has no known value.
    fn parameters(&self, name: usize) -> Vec<Definition> {
        let items = |open: usize| -> Vec<Span> {
            let all = self.arguments(open).unwrap_or_default();
            all.into_iter()
                .filter(|item| !(item.is_empty() || item.len() == 1 && self.sees(item.start, "self|cls")))
                .collect()
        };
        let calls: Vec<Vec<Span>> = self.callers(name).map(|at| items(at + 1)).collect();
        let mut found = Vec::new();
        for (position, parameter) in items(name + 1).into_iter().enumerate() {
            let key = parameter.start;
            let is_keyword = |item: &Span| self.sees(item.start + 1, "=");
            let default = parameter.clone().find(|at| self.sees(*at, "=")).map(|equals| equals + 1);
            let argument = |arguments: &Vec<Span>| {
                let named = arguments
                    .iter()
                    .find(|item| is_keyword(item) && self.tokens[item.start].text == self.tokens[key].text);
                let positional = arguments.get(position).filter(|item| !is_keyword(item));
                named.map(|item| item.start + 2).or(positional.map(|item| item.start)).or(default)
            };
            let firsts = if calls.is_empty() { vec![default] } else { calls.iter().map(argument).collect() };
            let define = |first: Option<usize>| {
                first.and_then(|first| self.definition(key, first)).unwrap_or_else(|| self.unknown(key))
            };
            found.extend(firsts.into_iter().map(define).map(as_default));
        }
        found
    }
}

fn as_default(definition: Definition) -> Definition {
    Definition { is_default: true, ..definition }
}
