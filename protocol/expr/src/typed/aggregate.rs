//! Checks, taken apart: aggregates of expressions that each row has, and an expression over their results.
//!
//! Out: [`Parts`]. `avg` becomes a sum and a count, so that its last digits are those of Hive and Spark.

use skein_model::types::DataType;

use super::casts::cast;
use super::compare::{Family, family};
use super::term::{Constant, Form, Operation, Term};
use super::{Objection, Typed, arithmetic};
use crate::functions::{Aggregate, OF_SUM_AND_COUNT};
use crate::tree::Node;
use crate::{ColumnRef, Expression, Kind};

/// A check in parts.
#[derive(Debug, Clone)]
pub struct Parts {
    /// What is computed over all rows.
    pub aggregates: Vec<Aggregated>,
    /// The check, with a column for each result: `a0`, `a1`, ….
    pub value: Expression,
}

/// An aggregate of an expression that each row has.
#[derive(Debug, Clone)]
pub struct Aggregated {
    /// Which aggregate.
    pub function: AggregateFunction,
    /// The expression; none for the number of rows.
    pub argument: Option<Expression>,
}

/// Aggregates to which all others can be reduced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AggregateFunction {
    /// How many are not null.
    Count,
    /// How many different ones are not null.
    CountDistinct,
    /// The sum; null of no values.
    Sum,
    /// The least.
    Min,
    /// The greatest.
    Max,
    /// Whether all are true.
    All,
    /// Whether one is true.
    Any,
}

impl Expression {
    /// The expression, taken apart. What each row has stands within aggregates only, as the parser sees to it.
    #[must_use]
    pub fn parts(&self) -> Parts {
        let mut aggregates: Vec<(AggregateFunction, Option<Node>)> = Vec::new();
        let tree = self.tree.clone().changed(&mut |node| {
            let Node::Aggregate { function, distinct, argument } = node else { return node };
            let argument = argument.map(|argument| *argument);
            let mut result = |function: AggregateFunction, argument: Option<Node>| {
                aggregates.push((function, argument));
                Node::Column(ColumnRef { name: column(aggregates.len() - 1), line: 1, column: 1 })
            };
            match function {
                Aggregate::Count if distinct => result(AggregateFunction::CountDistinct, argument),
                Aggregate::Count => result(AggregateFunction::Count, argument),
                Aggregate::CountIf => result(AggregateFunction::Count, argument.map(when)),
                Aggregate::Sum => result(AggregateFunction::Sum, argument),
                Aggregate::Min => result(AggregateFunction::Min, argument),
                Aggregate::Max => result(AggregateFunction::Max, argument),
                Aggregate::BoolAnd => result(AggregateFunction::All, argument),
                Aggregate::BoolOr => result(AggregateFunction::Any, argument),
                Aggregate::Avg => {
                    let sum = result(AggregateFunction::Sum, argument.clone());
                    let count = result(AggregateFunction::Count, argument);
                    Node::Call(&OF_SUM_AND_COUNT, vec![sum, count])
                }
            }
        });
        let expression = |tree: Node| Self { source: String::new(), kind: Kind::Row, tree, doubts: Vec::new() };
        let aggregates = aggregates
            .into_iter()
            .map(|(function, argument)| Aggregated { function, argument: argument.map(expression) })
            .collect();
        Parts { aggregates, value: expression(tree) }
    }
}

/// 1 where the condition is true, else null.
fn when(condition: Node) -> Node {
    Node::Case { operand: None, branches: vec![(condition, Node::Number("1".to_owned()))], otherwise: None }
}

/// What the result at `place` is called.
fn column(place: usize) -> String {
    format!("a{place}")
}

impl Parts {
    /// The check's value over `columns`, for its type.
    pub(super) fn typed(&self, columns: &[(&str, &DataType)]) -> Typed {
        let results = self.aggregates.iter().map(|part| part.result(columns)).collect::<Result<Vec<_>, _>>()?;
        self.over(&results)
    }

    /// The check's value over results of these types.
    ///
    /// # Errors
    /// It has no certain meaning over them.
    pub fn over(&self, results: &[DataType]) -> Typed {
        let names: Vec<String> = (0..results.len()).map(column).collect();
        let columns: Vec<(&str, &DataType)> = names.iter().map(String::as_str).zip(results).collect();
        self.value.typed(&columns)
    }
}

impl Aggregated {
    /// What is aggregated over `columns`: texts are summed up as numbers.
    ///
    /// # Errors
    /// It has no certain meaning over them, or no such aggregate.
    pub fn argument(&self, columns: &[(&str, &DataType)]) -> Result<Option<Term>, Objection> {
        let Some(argument) = &self.argument else { return Ok(None) };
        let value = argument.typed(columns)?;
        let no = |what: &str| {
            Err(Objection::new(
                format!("{} has no {what}", value.data_type),
                "take the aggregate of a part, or of another value",
            ))
        };
        match (self.function, family(&value)) {
            (AggregateFunction::Sum, _) if value.is_null() => Ok(Some(Term::null(DataType::BigInt))),
            (AggregateFunction::Sum, _) => {
                let number = arithmetic::number(value)?;
                let to = match number.data_type {
                    DataType::Float => DataType::Double,
                    DataType::TinyInt | DataType::SmallInt | DataType::Int => DataType::BigInt,
                    ref other => other.clone(),
                };
                Ok(Some(cast(number, to)))
            }
            (AggregateFunction::Min | AggregateFunction::Max, Family::Nested) => no("order"),
            (AggregateFunction::CountDistinct, Family::Nested) => no("equality"),
            (AggregateFunction::All | AggregateFunction::Any, other) if other != Family::Truth => no("truth"),
            _ => Ok(Some(value)),
        }
    }

    /// The type of the result over `columns`.
    ///
    /// # Errors
    /// As [`Self::argument`].
    pub fn result(&self, columns: &[(&str, &DataType)]) -> Result<DataType, Objection> {
        let argument = self.argument(columns)?.map(|argument| argument.data_type);
        Ok(match (self.function, argument) {
            (AggregateFunction::Count | AggregateFunction::CountDistinct, _) | (_, None) => DataType::BigInt,
            (AggregateFunction::Sum, Some(DataType::Decimal { precision, scale })) => {
                DataType::Decimal { precision: (precision + 10).min(38), scale }
            }
            (_, Some(data_type)) => data_type,
        })
    }
}

/// The mean, with four digits more behind the point for decimals.
pub(super) fn mean(sum: Term, count: Term) -> Typed {
    let DataType::Decimal { precision, scale } = sum.data_type else {
        return Ok(Term::call(
            DataType::Double,
            Operation::Mean,
            vec![cast(sum, DataType::Double), cast(count, DataType::Double)],
        ));
    };
    // The sum has ten digits more than the values.
    let data_type = DataType::Decimal { precision: (precision - 6).clamp(1, 38), scale: (scale + 4).min(38) };
    let count = match count.form {
        Form::Constant(Constant::Null) => Term::null(DataType::BigInt),
        _ => cast(count, DataType::BigInt),
    };
    Ok(Term::call(data_type, Operation::Mean, vec![sum, count]))
}
