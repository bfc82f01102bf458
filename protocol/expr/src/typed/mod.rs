//! Expressions over columns whose types are known, with the conversions that Hive makes without a word.
//!
//! In: a checked [`Expression`], names and types of columns. Out: a [`Term`], in which every argument of an [`Operation`] has
//! the type that the operation takes. What Hive's versions and Spark read in different ways is refused, with what to write
//! instead; where all versions of Hive since 3 agree, theirs is the meaning. Not here: values of columns (the engine's).

mod aggregate;
mod arithmetic;
mod calls;
mod casts;
mod compare;
mod computing;
pub mod numbers;
pub mod pattern;
mod term;
#[cfg(test)]
mod tests;
pub mod times;
mod uses;

pub use aggregate::{AggregateFunction, Aggregated, Parts};
pub use term::{Constant, Digest, Form, JsonStep, Operation, Term, TimePart};
pub use uses::ValueUse;

use super::functions::SUBSCRIPT;
use super::tree::{Node, Operator, Test};
use super::{Expression, Kind, UnknownColumns};
use skein_model::text::sql::KEYED_HASH;
use skein_model::types::{DataType, is_same_name};

/// Why an expression has no certain meaning over the columns of a dataset.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{why}")]
pub struct Objection {
    /// What was found.
    pub why: String,
    /// What to write instead.
    pub next: String,
}

impl Objection {
    pub(super) fn new(why: impl Into<String>, next: impl Into<String>) -> Self {
        Self { why: why.into(), next: next.into() }
    }
}

/// Why a policy's expression cannot be planned for a dataset.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotPlanned {
    /// The dataset lacks columns.
    #[error(transparent)]
    Columns(#[from] UnknownColumns),
    /// Its meaning is not certain.
    #[error(transparent)]
    Meaning(#[from] Objection),
}

impl Expression {
    /// Canonical SQL over `columns`, which means the same in Skein, Hive and Spark.
    ///
    /// # Errors
    /// A column is missing, or the expression has no certain meaning over columns of these types.
    pub fn planned(&self, columns: &[(&str, &DataType)]) -> Result<String, NotPlanned> {
        let (sql, data_type) = self.planned_value(columns)?;
        if let Some(other) = data_type.filter(|data_type| *data_type != DataType::Boolean) {
            let why = format!("its value is {other}, neither true nor false");
            return Err(Objection::new(why, "compare it with something").into());
        }
        if !self.keys().is_empty() {
            let why = format!("{KEYED_HASH} is only for computed columns");
            return Err(Objection::new(why, "compute a column, and check that").into());
        }
        Ok(sql)
    }

    /// As [`Self::planned`], for a value of any type. Returns the type too, which a bare null lacks.
    ///
    /// # Errors
    /// As of [`Self::planned`].
    pub fn planned_value(&self, columns: &[(&str, &DataType)]) -> Result<(String, Option<DataType>), NotPlanned> {
        let names: Vec<&str> = columns.iter().map(|(name, _)| *name).collect();
        // Names first: a policy may leave out datasets that lack a column.
        self.render(super::resolver(&names))?;
        if let Some(doubt) = self.doubts.first() {
            let next = doubt.hint.clone().unwrap_or_default();
            return Err(Objection::new(format!("line {}, column {}: {doubt}", doubt.line, doubt.column), next).into());
        }
        let is_padded = |node: &Node| matches!(node, Node::Column(_)) && is_char(node, columns);
        let tree = without_padding(self.tree.clone(), is_padded);
        let plain = Self { tree, ..self.clone() };
        let sql = plain.render(super::resolver(&names))?;
        let again = Self::of_plan(&sql, self.kind).map_err(|errors| {
            let next = "write it with fewer brackets, or as several checks";
            Objection::new(format!("it cannot be written in full: {errors}"), next)
        })?;
        let value = match self.kind {
            Kind::Row => again.typed(columns)?,
            Kind::Aggregate => again.parts().typed(columns)?,
        };
        Ok((sql, (!value.is_null() || value.data_type != DataType::Boolean).then_some(value.data_type)))
    }

    /// Trims the `char(n)` fields and elements that it reads, as [`Self::planned_value`] trims such columns.
    #[must_use]
    pub fn with_trimmed_fields(mut self, columns: &[(&str, &DataType)]) -> Self {
        let is_padded = |node: &Node| !matches!(node, Node::Column(_)) && is_char(node, columns);
        self.tree = without_padding(self.tree, is_padded);
        self
    }

    /// The expression over `columns`, by whose order the term names them.
    ///
    /// # Errors
    /// It has no certain meaning over columns of these types.
    pub fn typed(&self, columns: &[(&str, &DataType)]) -> Result<Term, Objection> {
        Typing { columns }.term(&self.tree)
    }
}

fn is_char(node: &Node, columns: &[(&str, &DataType)]) -> bool {
    matches!(declared_type(node, columns), Some(DataType::Char { .. }))
}

/// The type that the source declares for a column or a part of one. Terms have `string` in place of `char(n)`.
fn declared_type<'a>(node: &Node, columns: &[(&str, &'a DataType)]) -> Option<&'a DataType> {
    match node {
        Node::Column(column) => position_of(&column.name, columns).map(|position| columns[position].1),
        Node::Field(value, name) => match declared_type(value, columns)? {
            DataType::Struct(fields) => Some(&fields.iter().find(|field| is_same_name(&field.name, name))?.data_type),
            DataType::Map(_, item) => Some(item),
            _ => None,
        },
        Node::Call(function, arguments) if function.name == SUBSCRIPT.name => {
            match declared_type(arguments.first()?, columns)? {
                DataType::Array(item) | DataType::Map(_, item) => Some(item),
                _ => None,
            }
        }
        _ => None,
    }
}

fn position_of(name: &str, columns: &[(&str, &DataType)]) -> Option<usize> {
    let exact = columns.iter().position(|(column, _)| *column == name);
    exact.or_else(|| columns.iter().position(|(column, _)| column.to_lowercase() == name.to_lowercase()))
}

/// `char(n)` is filled up with spaces, of which Hive sees none in an expression; in what such a column is compared with, it
/// sees none at the end.
fn without_padding(tree: Node, padded: impl Fn(&Node) -> bool) -> Node {
    let mut has_padded = false;
    tree.visit(&mut |node| has_padded |= padded(node));
    if !has_padded {
        return tree;
    }
    let trimmed = |node: &mut Node| {
        if let Node::Text(text) = node {
            text.truncate(text.trim_end_matches(' ').len());
        }
    };
    tree.changed(&mut |mut node| {
        match &mut node {
            Node::Binary(left, operator, right) if operator.is_comparison() => {
                if padded(left) {
                    trimmed(right);
                }
                if padded(right) {
                    trimmed(left);
                }
            }
            Node::In { value, list, .. } if padded(value) => list.iter_mut().for_each(trimmed),
            Node::Between { value, low, high, .. } if padded(value) => {
                trimmed(low);
                trimmed(high);
            }
            Node::Case { operand: Some(operand), branches, .. } if padded(operand) => {
                branches.iter_mut().for_each(|(when, _)| trimmed(when));
            }
            _ => {}
        }
        node
    })
    .changed(&mut |node| {
        if padded(&node) {
            let rtrim = super::functions::function_named("rtrim").expect("it is on the list");
            return Node::Call(rtrim, vec![node]);
        }
        node
    })
}

/// Gives types to expressions over some columns.
struct Typing<'a> {
    columns: &'a [(&'a str, &'a DataType)],
}

type Typed = Result<Term, Objection>;

impl Typing<'_> {
    fn terms(&self, nodes: &[Node]) -> Result<Vec<Term>, Objection> {
        nodes.iter().map(|node| self.term(node)).collect()
    }

    fn condition(&self, node: &Node) -> Typed {
        condition(self.term(node)?)
    }

    fn term(&self, node: &Node) -> Typed {
        match node {
            Node::Column(column) => self.column(&column.name),
            Node::Field(value, field) => part(self.term(value)?, field),
            Node::Null => Ok(Term::null(DataType::Boolean)),
            Node::Boolean(truth) => Ok(Term::constant(DataType::Boolean, Constant::Boolean(*truth))),
            Node::Number(number) => arithmetic::literal(number),
            Node::Text(text) => Ok(Term::text(text.clone())),
            Node::Not(value) => Ok(not(self.condition(value)?)),
            Node::Negate(value) => arithmetic::negate(self.term(value)?),
            Node::Binary(left, operator, right) => self.binary(left, *operator, right),
            Node::Is { value, what, negated } => {
                let operation = match what {
                    Test::Null | Test::Unknown => Operation::IsNull,
                    Test::True => Operation::IsTrue,
                    Test::False => Operation::IsFalse,
                };
                let value = if *what == Test::Null { self.term(value)? } else { self.condition(value)? };
                let is = Term::truth(operation, vec![value]);
                Ok(if *negated { not(is) } else { is })
            }
            Node::Like { value, pattern, any_case, negated } => {
                let (value, pattern) = (casts::as_text(self.term(value)?)?, casts::as_text(self.term(pattern)?)?);
                let like = Term::truth(Operation::Like { any_case: *any_case }, vec![value, pattern]);
                Ok(if *negated { not(like) } else { like })
            }
            Node::In { value, list, negated } => {
                let within = compare::within(self.term(value)?, self.terms(list)?)?;
                Ok(if *negated { not(within) } else { within })
            }
            Node::Between { value, low, high, negated } => {
                let value = self.term(value)?;
                let above = compare::compare(self.term(low)?, Operation::LessOrEqual, value.clone())?;
                let below = compare::compare(value, Operation::LessOrEqual, self.term(high)?)?;
                let between = Term::truth(Operation::And, vec![above, below]);
                Ok(if *negated { not(between) } else { between })
            }
            Node::Case { operand, branches, otherwise } => {
                let operand = operand.as_deref().map(|operand| self.term(operand)).transpose()?;
                let mut conditions = Vec::with_capacity(branches.len());
                let mut values = Vec::with_capacity(branches.len() + 1);
                for (when, then) in branches {
                    conditions.push(match &operand {
                        Some(operand) => compare::compare(operand.clone(), Operation::Equal, self.term(when)?)?,
                        None => self.condition(when)?,
                    });
                    values.push(self.term(then)?);
                }
                values.push(match otherwise {
                    Some(otherwise) => self.term(otherwise)?,
                    None => Term::null(DataType::Boolean),
                });
                compare::case(conditions, values)
            }
            Node::Cast { value, to, lenient } => casts::explicit(self.term(value)?, to, *lenient),
            Node::Call(function, arguments) => {
                let arguments = self.terms(arguments)?;
                computing::call(function.name, &arguments).unwrap_or_else(|| calls::call(function.name, arguments))
            }
            Node::Aggregate { .. } => Err(Objection::new(
                "an aggregate is not allowed in an expression over single rows",
                "write it in a check",
            )),
        }
    }

    fn column(&self, name: &str) -> Typed {
        let Some(index) = position_of(name, self.columns) else {
            return Err(Objection::new(format!("there is no column {name}"), "correct the name"));
        };
        let data_type = match self.columns[index].1 {
            DataType::Char { .. } | DataType::Varchar { .. } => DataType::String,
            other => other.clone(),
        };
        Ok(Term { data_type, form: Form::Column(index) })
    }

    fn binary(&self, left: &Node, operator: Operator, right: &Node) -> Typed {
        if operator.is_logical() {
            let operation = if operator == Operator::And { Operation::And } else { Operation::Or };
            return Ok(Term::truth(operation, vec![self.condition(left)?, self.condition(right)?]));
        }
        let (left, right) = (self.term(left)?, self.term(right)?);
        match operator {
            Operator::Equal => compare::compare(left, Operation::Equal, right),
            Operator::NotEqual => compare::compare(left, Operation::Equal, right).map(not),
            Operator::Less => compare::compare(left, Operation::Less, right),
            Operator::LessOrEqual => compare::compare(left, Operation::LessOrEqual, right),
            Operator::Greater => compare::compare(right, Operation::Less, left),
            Operator::GreaterOrEqual => compare::compare(right, Operation::LessOrEqual, left),
            Operator::NotDistinct => compare::compare(left, Operation::Same, right),
            Operator::Distinct => compare::compare(left, Operation::Same, right).map(not),
            Operator::Concat => {
                Ok(Term::call(DataType::String, Operation::Concat, vec![casts::as_text(left)?, casts::as_text(right)?]))
            }
            Operator::Plus | Operator::Minus | Operator::Times | Operator::Divide | Operator::Modulo => {
                arithmetic::binary(left, operator, right)
            }
            Operator::And | Operator::Or => unreachable!("logical operators are above"),
        }
    }
}

fn not(value: Term) -> Term {
    Term::truth(Operation::Not, vec![value])
}

/// A value that must be true, false or null.
fn condition(value: Term) -> Typed {
    match value.data_type {
        DataType::Boolean => Ok(value),
        ref other => {
            let why = format!("{other} stands where a condition is expected");
            Err(Objection::new(why, "compare it with something"))
        }
    }
}

/// A field of a struct, or the value under a key of a map.
fn part(value: Term, name: &str) -> Typed {
    match value.data_type.clone() {
        DataType::Struct(fields) => {
            let found = fields.iter().position(|field| field.name.to_lowercase() == name.to_lowercase());
            let Some(index) = found else {
                let names: Vec<&str> = fields.iter().map(|field| field.name.as_str()).collect();
                return Err(Objection::new(
                    format!("there is no field {name}"),
                    format!("one of {}", names.join(", ")),
                ));
            };
            let data_type = match &fields[index].data_type {
                DataType::Char { .. } | DataType::Varchar { .. } => DataType::String,
                other => other.clone(),
            };
            Ok(Term::call(data_type, Operation::Field(index), vec![value]))
        }
        DataType::Map(key, item) => {
            let key = casts::folded(Term::text(name.to_owned()), &key)?;
            Ok(Term::call(*item, Operation::Entry, vec![value, key]))
        }
        other => Err(Objection::new(format!("{other} has no part {name}"), "only structs and maps have parts")),
    }
}
