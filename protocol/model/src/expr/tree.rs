//! The expression tree: the forms that policies may use, and no other.
//!
//! Holds: [`Node`]. Not here: how it comes from SQL (`convert`), how it becomes SQL (`render`).

use super::ColumnRef;
use super::functions::{Aggregate, Function};
use crate::types::DataType;

/// One expression.
#[derive(Debug, Clone)]
pub(super) enum Node {
    Column(ColumnRef),
    /// A field of a struct or the value under a map's key.
    Field(Box<Node>, String),
    Null,
    Boolean(bool),
    /// An unsigned number as written.
    Number(String),
    Text(String),
    Not(Box<Node>),
    Negate(Box<Node>),
    Binary(Box<Node>, Operator, Box<Node>),
    Is {
        value: Box<Node>,
        what: Test,
        negated: bool,
    },
    Like {
        value: Box<Node>,
        pattern: Box<Node>,
        any_case: bool,
        negated: bool,
    },
    In {
        value: Box<Node>,
        list: Vec<Node>,
        negated: bool,
    },
    Between {
        value: Box<Node>,
        low: Box<Node>,
        high: Box<Node>,
        negated: bool,
    },
    Case {
        operand: Option<Box<Node>>,
        branches: Vec<(Node, Node)>,
        otherwise: Option<Box<Node>>,
    },
    Cast {
        value: Box<Node>,
        to: DataType,
        /// Null instead of an error.
        lenient: bool,
    },
    Call(&'static Function, Vec<Node>),
    Aggregate {
        function: Aggregate,
        distinct: bool,
        /// Absent for `count(*)`.
        argument: Option<Box<Node>>,
    },
}

/// Operators between two values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    Or,
    And,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Distinct,
    NotDistinct,
    Concat,
    Plus,
    Minus,
    Times,
    Divide,
    Modulo,
}

impl Operator {
    pub(super) fn sql(self) -> &'static str {
        match self {
            Self::Or => "OR",
            Self::And => "AND",
            Self::Equal => "=",
            Self::NotEqual => "<>",
            Self::Less => "<",
            Self::LessOrEqual => "<=",
            Self::Greater => ">",
            Self::GreaterOrEqual => ">=",
            Self::Distinct => "IS DISTINCT FROM",
            Self::NotDistinct => "IS NOT DISTINCT FROM",
            Self::Concat => "||",
            Self::Plus => "+",
            Self::Minus => "-",
            Self::Times => "*",
            Self::Divide => "/",
            Self::Modulo => "%",
        }
    }

    pub(super) fn is_logical(self) -> bool {
        matches!(self, Self::Or | Self::And)
    }

    pub(super) fn is_comparison(self) -> bool {
        !self.is_logical() && !self.is_arithmetic() && self != Self::Concat
    }

    pub(super) fn is_arithmetic(self) -> bool {
        matches!(self, Self::Plus | Self::Minus | Self::Times | Self::Divide | Self::Modulo)
    }
}

/// What `IS` asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Test {
    Null,
    True,
    False,
    Unknown,
}

impl Test {
    pub(super) fn sql(self) -> &'static str {
        match self {
            Self::Null => "NULL",
            Self::True => "TRUE",
            Self::False => "FALSE",
            Self::Unknown => "UNKNOWN",
        }
    }
}

impl Node {
    /// Shows this node and all below it to `see`, from left to right.
    pub(super) fn visit<'a>(&'a self, see: &mut impl FnMut(&'a Node)) {
        see(self);
        match self {
            Self::Column(_) | Self::Null | Self::Boolean(_) | Self::Number(_) | Self::Text(_) => {}
            Self::Field(value, _) | Self::Not(value) | Self::Negate(value) => value.visit(see),
            Self::Is { value, .. } | Self::Cast { value, .. } => value.visit(see),
            Self::Binary(left, _, right) => {
                left.visit(see);
                right.visit(see);
            }
            Self::Like { value, pattern, .. } => {
                value.visit(see);
                pattern.visit(see);
            }
            Self::In { value, list, .. } => {
                value.visit(see);
                list.iter().for_each(|item| item.visit(see));
            }
            Self::Between { value, low, high, .. } => {
                value.visit(see);
                low.visit(see);
                high.visit(see);
            }
            Self::Case { operand, branches, otherwise } => {
                operand.iter().for_each(|operand| operand.visit(see));
                for (when, then) in branches {
                    when.visit(see);
                    then.visit(see);
                }
                otherwise.iter().for_each(|otherwise| otherwise.visit(see));
            }
            Self::Call(_, arguments) => arguments.iter().for_each(|argument| argument.visit(see)),
            Self::Aggregate { argument, .. } => argument.iter().for_each(|argument| argument.visit(see)),
        }
    }

    /// The tree in which each node is what `change` makes of it, the innermost first.
    pub(super) fn changed(self, change: &mut impl FnMut(Self) -> Self) -> Self {
        let mut boxed = |node: Box<Self>| Box::new(node.changed(change));
        let node = match self {
            Self::Column(_) | Self::Null | Self::Boolean(_) | Self::Number(_) | Self::Text(_) => self,
            Self::Field(value, field) => Self::Field(boxed(value), field),
            Self::Not(value) => Self::Not(boxed(value)),
            Self::Negate(value) => Self::Negate(boxed(value)),
            Self::Binary(left, operator, right) => Self::Binary(boxed(left), operator, boxed(right)),
            Self::Is { value, what, negated } => Self::Is { value: boxed(value), what, negated },
            Self::Like { value, pattern, any_case, negated } => {
                Self::Like { value: boxed(value), pattern: boxed(pattern), any_case, negated }
            }
            Self::In { value, list, negated } => {
                let value = boxed(value);
                Self::In { value, list: all_changed(list, change), negated }
            }
            Self::Between { value, low, high, negated } => {
                Self::Between { value: boxed(value), low: boxed(low), high: boxed(high), negated }
            }
            Self::Case { operand, branches, otherwise } => {
                let operand = operand.map(&mut boxed);
                let branches =
                    branches.into_iter().map(|(when, then)| (*boxed(Box::new(when)), *boxed(Box::new(then)))).collect();
                Self::Case { operand, branches, otherwise: otherwise.map(boxed) }
            }
            Self::Cast { value, to, lenient } => Self::Cast { value: boxed(value), to, lenient },
            Self::Call(function, arguments) => Self::Call(function, all_changed(arguments, change)),
            Self::Aggregate { function, distinct, argument } => {
                Self::Aggregate { function, distinct, argument: argument.map(boxed) }
            }
        };
        change(node)
    }
}

fn all_changed(nodes: Vec<Node>, change: &mut impl FnMut(Node) -> Node) -> Vec<Node> {
    nodes.into_iter().map(|node| node.changed(change)).collect()
}
