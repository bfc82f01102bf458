//! From our tree to SQL: one canonical form, which Spark reads as Skein does, and Hive where it has the functions.
//!
//! Brackets stand where two readers could differ, and nowhere else.

use std::fmt::Write as _;

use skein_model::text::sql::{quote_identifier, quote_text};
use skein_model::types::DataType;

use super::functions::{Aggregate, Function};
use super::tree::{Node, Operator};

/// Columns that the resolver does not know, as written, each once; never empty.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown {}: {}", if .0.len() == 1 { "column" } else { "columns" }, .0.join(", "))]
pub struct UnknownColumns(pub Vec<String>);

/// How tightly a form binds; operands that bind less are put in brackets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Precedence {
    /// `IS DISTINCT FROM`: some readers take everything that follows for its right side, so it always needs brackets.
    Distinct,
    Or,
    And,
    Not,
    Predicate,
    Concat,
    Sum,
    Product,
    Sign,
    Atom,
}

pub(super) fn render(tree: &Node, resolve: &dyn Fn(&str) -> Option<String>) -> Result<String, UnknownColumns> {
    let mut renderer = Renderer { out: String::new(), resolve, unknown: Vec::new(), keyed_hash: None };
    renderer.node(tree);
    if renderer.unknown.is_empty() { Ok(renderer.out) } else { Err(UnknownColumns(renderer.unknown)) }
}

/// Makes SQL of a keyed hash's value and the name of its key.
type KeyedHash<'a> = &'a dyn Fn(&str, &str) -> String;

pub(super) fn for_spark(tree: &Node, keyed_hash: KeyedHash<'_>) -> String {
    let resolve = |name: &str| Some(name.to_owned());
    let mut renderer =
        Renderer { out: String::new(), resolve: &resolve, unknown: Vec::new(), keyed_hash: Some(keyed_hash) };
    renderer.node(tree);
    renderer.out
}

struct Renderer<'a> {
    keyed_hash: Option<KeyedHash<'a>>,
    out: String,
    resolve: &'a dyn Fn(&str) -> Option<String>,
    unknown: Vec<String>,
}

fn bond(node: &Node) -> Precedence {
    match node {
        Node::Binary(_, Operator::Distinct | Operator::NotDistinct, _) => Precedence::Distinct,
        Node::Binary(_, Operator::Or, _) => Precedence::Or,
        Node::Binary(_, Operator::And, _) => Precedence::And,
        Node::Not(_) => Precedence::Not,
        Node::Binary(_, Operator::Concat, _) => Precedence::Concat,
        Node::Binary(_, Operator::Plus | Operator::Minus, _) => Precedence::Sum,
        Node::Binary(_, Operator::Times | Operator::Divide | Operator::Modulo, _) => Precedence::Product,
        Node::Binary(..) | Node::Is { .. } | Node::Like { .. } | Node::In { .. } | Node::Between { .. } => {
            Precedence::Predicate
        }
        Node::Call(function, arguments)
            if function.name == "regexp_like" && matches!(arguments.as_slice(), [_, Node::Text(_)]) =>
        {
            Precedence::Predicate
        }
        Node::Negate(_) => Precedence::Sign,
        _ => Precedence::Atom,
    }
}

impl Renderer<'_> {
    fn text(&mut self, text: &str) {
        self.out.push_str(text);
    }

    /// A node in brackets unless it binds at least as tightly as `least`.
    fn operand(&mut self, node: &Node, least: Precedence) {
        if bond(node) >= least {
            self.node(node);
        } else {
            self.text("(");
            self.node(node);
            self.text(")");
        }
    }

    fn list<'n>(&mut self, nodes: impl IntoIterator<Item = &'n Node>) {
        for (index, node) in nodes.into_iter().enumerate() {
            if index > 0 {
                self.text(", ");
            }
            self.node(node);
        }
    }

    fn node(&mut self, node: &Node) {
        match node {
            Node::Column(column) => match (self.resolve)(&column.name) {
                Some(name) => self.text(&quote_identifier(&name)),
                None if self.unknown.contains(&column.name) => {}
                None => self.unknown.push(column.name.clone()),
            },
            Node::Field(value, field) => {
                self.operand(value, Precedence::Atom);
                self.text(&format!("[{}]", quote_text(field)));
            }
            Node::Null => self.text("NULL"),
            Node::Boolean(truth) => self.text(if *truth { "TRUE" } else { "FALSE" }),
            // Hive wants a digit before the point.
            Node::Number(number) if number.starts_with('.') => self.text(&format!("0{number}")),
            Node::Number(number) => self.text(number),
            Node::Text(text) => self.text(&quote_text(text)),
            Node::Not(value) => {
                self.text("NOT ");
                self.operand(value, Precedence::Atom);
            }
            Node::Negate(value) => {
                self.text("-");
                self.operand(value, Precedence::Atom);
            }
            Node::Binary(left, operator, right) => self.binary(left, *operator, right, bond(node)),
            Node::Is { value, what, negated } => {
                self.operand(value, Precedence::Concat);
                self.text(if *negated { " IS NOT " } else { " IS " });
                self.text(what.sql());
            }
            Node::Like { value, pattern, any_case, negated } => {
                self.operand(value, Precedence::Concat);
                self.text(if *negated { " NOT" } else { "" });
                self.text(if *any_case { " ILIKE " } else { " LIKE " });
                self.operand(pattern, Precedence::Concat);
            }
            Node::In { value, list, negated } => {
                self.operand(value, Precedence::Concat);
                self.text(if *negated { " NOT IN (" } else { " IN (" });
                self.list(list);
                self.text(")");
            }
            Node::Between { value, low, high, negated } => {
                self.operand(value, Precedence::Concat);
                self.text(if *negated { " NOT BETWEEN " } else { " BETWEEN " });
                self.operand(low, Precedence::Concat);
                self.text(" AND ");
                self.operand(high, Precedence::Concat);
            }
            Node::Case { operand, branches, otherwise } => {
                self.case(operand.as_deref(), branches, otherwise.as_deref())
            }
            Node::Cast { value, to, lenient } => {
                self.text(if *lenient { "TRY_CAST(" } else { "CAST(" });
                self.node(value);
                self.text(&format!(" AS {})", sql_type(to)));
            }
            Node::Call(function, arguments) => self.call(function, arguments),
            Node::Aggregate { function, distinct, argument } => {
                self.aggregate(*function, *distinct, argument.as_deref())
            }
        }
    }

    fn call(&mut self, function: &Function, arguments: &[Node]) {
        match (function.name, arguments) {
            ("regexp_like", [text, pattern @ Node::Text(_)]) => {
                self.operand(text, Precedence::Atom);
                self.text(" RLIKE ");
                self.node(pattern);
            }
            (super::KEYED_HASH, [value, Node::Text(key)]) if self.keyed_hash.is_some() => {
                self.out.extend(self.keyed_hash.map(|hash| hash(&for_spark(value, hash), key)));
            }
            ("[]", [value, position]) => {
                self.operand(value, Precedence::Atom);
                self.text("[");
                self.node(position);
                self.text("]");
            }
            // With two arguments in brackets, Hive and Spark disagree which is which.
            ("trim" | "ltrim" | "rtrim", [text, characters]) => {
                self.text(match function.name {
                    "ltrim" => "trim(LEADING ",
                    "rtrim" => "trim(TRAILING ",
                    _ => "trim(BOTH ",
                });
                self.node(characters);
                self.text(" FROM ");
                self.node(text);
                self.text(")");
            }
            _ => {
                self.text(function.name);
                self.text("(");
                self.list(arguments);
                self.text(")");
            }
        }
    }

    fn binary(&mut self, left: &Node, operator: Operator, right: &Node, own: Precedence) {
        // Chains of one operator lean to the left, as they are read; comparisons make no chains.
        let least = match own {
            Precedence::Predicate | Precedence::Distinct => Precedence::Concat,
            // Readers differ in how tightly || binds beside + and *.
            Precedence::Concat if bond(left) != Precedence::Concat => Precedence::Atom,
            _ => own,
        };
        self.operand(left, least);
        let _ = write!(self.out, " {} ", operator.sql());
        let tighter = match own {
            Precedence::Or => Precedence::And,
            Precedence::And => Precedence::Not,
            Precedence::Predicate | Precedence::Distinct => Precedence::Concat,
            Precedence::Concat => Precedence::Atom,
            Precedence::Sum => Precedence::Product,
            _ => Precedence::Sign,
        };
        self.operand(right, tighter);
    }

    fn case(&mut self, operand: Option<&Node>, branches: &[(Node, Node)], otherwise: Option<&Node>) {
        self.text("CASE");
        if let Some(operand) = operand {
            self.text(" ");
            self.node(operand);
        }
        for (when, then) in branches {
            self.text(" WHEN ");
            self.node(when);
            self.text(" THEN ");
            self.node(then);
        }
        if let Some(otherwise) = otherwise {
            self.text(" ELSE ");
            self.node(otherwise);
        }
        self.text(" END");
    }

    fn aggregate(&mut self, function: Aggregate, distinct: bool, argument: Option<&Node>) {
        self.text(function.sql());
        self.text(if distinct { "(DISTINCT " } else { "(" });
        match argument {
            None => self.text("*"),
            Some(condition) if function == Aggregate::CountIf => {
                self.text("CASE WHEN ");
                self.node(condition);
                self.text(" THEN 1 END");
            }
            Some(argument) => self.node(argument),
        }
        self.text(")");
    }
}

/// A type of a cast in SQL.
fn sql_type(data_type: &DataType) -> String {
    data_type.to_string().to_uppercase()
}
