//! The expression tree: the forms that policies may use, and no other.
//!
//! Holds: [`Node`]. Not here: how it comes from SQL (`convert`), how it becomes SQL (`render`).

use skein_model::types::DataType;

use super::ColumnRef;
use super::functions::{Aggregate, Function, Returns};
use super::shape::Shape;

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
            Self::Binary(left, _, right) | Self::Like { value: left, pattern: right, .. } => {
                left.visit(see);
                right.visit(see);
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
    pub(super) fn changed(mut self, change: &mut impl FnMut(Self) -> Self) -> Self {
        self.for_each_operand(|node| *node = std::mem::replace(node, Self::Null).changed(change));
        change(self)
    }

    /// Shows the nodes directly below this one to `part`.
    pub(super) fn for_each_operand(&mut self, mut part: impl FnMut(&mut Self)) {
        match self {
            Self::Column(_) | Self::Null | Self::Boolean(_) | Self::Number(_) | Self::Text(_) => {}
            Self::Field(value, _)
            | Self::Not(value)
            | Self::Negate(value)
            | Self::Is { value, .. }
            | Self::Cast { value, .. } => part(value),
            Self::Binary(left, _, right) | Self::Like { value: left, pattern: right, .. } => {
                part(left);
                part(right);
            }
            Self::In { value, list, .. } => {
                part(value);
                list.iter_mut().for_each(part);
            }
            Self::Between { value, low, high, .. } => {
                part(value);
                part(low);
                part(high);
            }
            Self::Case { operand, branches, otherwise } => {
                operand.iter_mut().for_each(|operand| part(operand));
                for (when, then) in branches {
                    part(when);
                    part(then);
                }
                otherwise.iter_mut().for_each(|otherwise| part(otherwise));
            }
            Self::Call(_, arguments) => arguments.iter_mut().for_each(part),
            Self::Aggregate { argument, .. } => argument.iter_mut().for_each(|argument| part(argument)),
        }
    }
}

impl Shape {
    /// The shape of a node.
    pub(super) fn of(node: &Node) -> Self {
        match node {
            Node::Column(_) | Node::Field(..) | Node::Null => Self::Unknown,
            Node::Boolean(_) | Node::Not(_) => Self::Boolean,
            Node::Is { .. } | Node::Like { .. } | Node::In { .. } | Node::Between { .. } => Self::Boolean,
            Node::Number(_) => Self::Number,
            Node::Negate(value) => Self::of(value),
            Node::Text(_) => Self::Text,
            Node::Binary(left, operator, right) if operator.is_arithmetic() => {
                // Dates can be subtracted; all other arithmetic gives numbers.
                let times = [left, right].iter().any(|side| Self::of(side).may_be(Self::Time));
                if times { Self::Measure } else { Self::Number }
            }
            Node::Binary(_, Operator::Concat, _) => Self::Text,
            Node::Binary(..) => Self::Boolean,
            Node::Case { branches, otherwise, .. } => {
                Self::first_known(branches.iter().map(|(_, then)| then).chain(otherwise.as_deref()))
            }
            Node::Cast { to, .. } => Self::of_type(to),
            Node::Call(function, arguments) => match function.returns {
                Returns::Always(shape) => shape,
                Returns::Arguments => Self::first_known(arguments.iter()),
            },
            Node::Aggregate { function, argument, .. } => match function {
                Aggregate::Count | Aggregate::CountIf | Aggregate::Sum | Aggregate::Avg => Self::Number,
                Aggregate::BoolAnd | Aggregate::BoolOr => Self::Boolean,
                Aggregate::Min | Aggregate::Max => argument.as_deref().map_or(Self::Unknown, Self::of),
            },
        }
    }

    fn first_known<'a>(nodes: impl Iterator<Item = &'a Node>) -> Self {
        nodes.map(Self::of).find(|shape| *shape != Self::Unknown).unwrap_or(Self::Unknown)
    }

    fn of_type(data_type: &DataType) -> Self {
        match data_type {
            DataType::Boolean => Self::Boolean,
            DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt => Self::Number,
            DataType::Float | DataType::Double | DataType::Decimal { .. } => Self::Number,
            DataType::String | DataType::Char { .. } | DataType::Varchar { .. } => Self::Text,
            DataType::Date | DataType::Timestamp | DataType::TimestampTz => Self::Time,
            DataType::Time | DataType::Uuid => Self::Unknown,
            DataType::Binary | DataType::Array(_) | DataType::Map(..) | DataType::Struct(_) => Self::Unknown,
        }
    }
}
