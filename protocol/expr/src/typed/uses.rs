//! Finds out whether an expression takes a column's values as numbers or as text.
//!
//! In `paid < due and code like '2.1%'`, the first two columns are used as numbers, and `code` as text. If `paid` must be read as
//! strings, the comparison becomes `cast(paid as double) < due`.

use skein_model::source::Numerals;

use super::super::Expression;
use super::super::functions::{Aggregate, function_named};
use super::super::tree::{Node, Operator};

/// How a value is used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ValueUse {
    /// It is passed on, or tested for null or for a quoted constant.
    AsPublished,
    /// It is cast to a number.
    Parsed,
    /// Its characters matter.
    Text,
    /// It is compared with other values, or computed with.
    Number,
}

impl Expression {
    /// Each occurrence of a column or field, by its path in lower case. `result` is the use of the expression's own value.
    #[must_use]
    pub fn uses(&self, result: ValueUse) -> Vec<(String, ValueUse)> {
        let mut found = Vec::new();
        walk(&mut self.tree.clone(), result, &mut |_, path, usage| found.push((path, usage)));
        found
    }

    /// The expression in which the paths that have `numerals` are parsed wherever their numbers are meant.
    #[must_use]
    pub fn with_numbers<'a>(&self, numerals: impl Fn(&str) -> Option<&'a Numerals>) -> Self {
        let mut parsed = self.clone();
        walk(&mut parsed.tree, ValueUse::AsPublished, &mut |node, path, usage| {
            let Some(numerals) = numerals(&path) else { return };
            let is_uncast = numerals.data_type.is_text() && usage != ValueUse::Parsed;
            if is_uncast || usage == ValueUse::Text || usage == ValueUse::AsPublished && numerals.stay_strings {
                return;
            }
            let mut text = node.clone();
            if numerals.has_commas {
                let replace = function_named("replace").expect("it is on the list");
                text = Node::Call(replace, vec![text, Node::Text(",".to_owned()), Node::Text(".".to_owned())]);
            }
            *node = match usage {
                ValueUse::Parsed if numerals.stay_strings => text,
                _ => Node::Cast { value: Box::new(text), to: numerals.data_type.clone(), lenient: false },
            };
        });
        parsed
    }
}

fn path_of(node: &Node) -> Option<String> {
    match node {
        Node::Column(column) => Some(column.name.to_lowercase()),
        Node::Field(value, field) => Some(format!("{}.{}", path_of(value)?, field.to_lowercase())),
        Node::Call(function, arguments) if function.name == "[]" => Some(format!("{}[]", path_of(&arguments[0])?)),
        _ => None,
    }
}

/// The use of a value that is tested for equality with `other`.
fn beside(other: &Node) -> ValueUse {
    if matches!(other, Node::Text(_)) { ValueUse::AsPublished } else { ValueUse::Number }
}

fn walk(node: &mut Node, usage: ValueUse, see: &mut impl FnMut(&mut Node, String, ValueUse)) {
    use ValueUse::{AsPublished, Number, Parsed, Text};
    if let Some(path) = path_of(node) {
        return see(node, path, usage);
    }
    // Beside a quoted constant, as in `coalesce(code, 'none')`, an alternative becomes a string.
    let has_text = |node: &Node| matches!(node, Node::Text(_));
    let usage = match &*node {
        _ if usage != AsPublished => usage,
        Node::Call(function, arguments) if function.name == "coalesce" && arguments.iter().any(has_text) => Text,
        Node::Case { branches, otherwise, .. }
            if branches.iter().map(|(_, then)| then).chain(otherwise.as_deref()).any(has_text) =>
        {
            Text
        }
        _ => usage,
    };
    let of_operands = match &*node {
        Node::Like { .. } | Node::Binary(_, Operator::Concat, _) => Text,
        Node::Cast { to, .. } if to.is_text() => Text,
        Node::Cast { to, .. } if to.is_number() => Parsed,
        Node::Cast { .. } | Node::Is { .. } | Node::Aggregate { function: Aggregate::Count, .. } => AsPublished,
        Node::Binary(
            left,
            Operator::Equal | Operator::NotEqual | Operator::Distinct | Operator::NotDistinct,
            right,
        ) => beside(left).min(beside(right)),
        Node::In { list, .. } => list.iter().map(beside).max().unwrap_or(Number),
        Node::Case { branches, .. } => branches.iter().map(|(when, _)| beside(when)).max().unwrap_or(Number),
        Node::Call(function, _) if function.takes_text() => Text,
        Node::Call(function, _) if matches!(function.name, "coalesce" | "nullif") => usage,
        Node::Call(function, _) if matches!(function.name, "array" | "map" | "named_struct") => AsPublished,
        _ => Number,
    };
    if let Node::Case { operand, branches, otherwise } = node {
        operand.iter_mut().for_each(|operand| walk(operand, of_operands, see));
        for (when, then) in branches {
            walk(when, of_operands, see);
            walk(then, usage, see);
        }
        otherwise.iter_mut().for_each(|otherwise| walk(otherwise, usage, see));
    } else {
        node.for_each_operand(|operand| walk(operand, of_operands, see));
    }
}
