//! Facts about an expression that follow from its form. Rules that remove duplicates depend on them.

mod replacement;

use super::Expression;
use super::tree::Node;
use replacement::keeps_digits;

/// Functions that tidy or parse their first argument.
const PARSERS: &[&str] = &[
    "left",
    "lower",
    "ltrim",
    "nullif",
    "rtrim",
    "timestamp_micros",
    "timestamp_millis",
    "timestamp_seconds",
    "to_date",
    "to_timestamp",
    "trim",
    "unix_timestamp",
    "upper",
];

impl Expression {
    /// Whether its result is the number or time that the string in `column` spells, or a constant for strings that spell none.
    ///
    /// That holds for `cast(replace(price, ',', '.') as double)` and `coalesce(try_cast(n as int), 0)`. It does not hold for
    /// `hour(to_timestamp(at))`, whose results have another order than the times.
    #[must_use]
    pub fn only_parses(&self, column: &str) -> bool {
        self.columns().iter().all(|read| read.name == column) && parses(&self.tree)
    }
}

fn parses(node: &Node) -> bool {
    match node {
        Node::Column(_) => true,
        Node::Cast { value, .. } => parses(value),
        Node::Case { branches, otherwise, .. } => {
            alternatives_parse(branches.iter().map(|(_, result)| result).chain(otherwise.as_deref()))
        }
        Node::Call(function, arguments) if function.name == "coalesce" => alternatives_parse(arguments.iter()),
        // The start of a string, such as the date of a timestamp, decides its order first.
        Node::Call(function, arguments) if function.name == "substr" => {
            matches!(arguments.as_slice(), [value, Node::Number(start), Node::Number(_)] if start == "1" && parses(value))
        }
        Node::Call(function, arguments) if function.name == "regexp_replace" => {
            let [value, Node::Text(pattern), Node::Text(replacement)] = arguments.as_slice() else { return false };
            keeps_digits(pattern, replacement) && parses(value)
        }
        Node::Call(function, arguments) if matches!(function.name, "replace" | "translate") => {
            let [value, Node::Text(searched), rest @ ..] = arguments.as_slice() else { return false };
            !searched.contains(|c: char| c.is_ascii_digit()) && rest.iter().all(is_constant) && parses(value)
        }
        Node::Call(function, arguments) if PARSERS.contains(&function.name) => {
            arguments.split_first().is_some_and(|(value, rest)| parses(value) && rest.iter().all(is_constant))
        }
        _ => false,
    }
}

fn alternatives_parse<'a>(alternatives: impl Iterator<Item = &'a Node>) -> bool {
    let mut variable = alternatives.filter(|node| !is_constant(node)).peekable();
    variable.peek().is_some() && variable.all(parses)
}

fn is_constant(node: &Node) -> bool {
    let mut has_column = false;
    node.visit(&mut |part| has_column |= matches!(part, Node::Column(_)));
    !has_column
}
