//! From a typed expression to a column of values.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, PoisonError};

use arrow::array::ArrayRef;
use arrow::datatypes::FieldRef;
use skein_expr::Expression;
use skein_expr::typed::{Form, Operation, Term};
use skein_model::shown::value_like;
use skein_model::types::DataType;

use crate::types::data_type;

use super::hashes::HashKeys;
use super::matching::Matcher;
use super::strict::{self, EvaluationError, Failures};
use super::values::{Column, Value, Why, truths};
use super::{building, casts, compare, hashes, json, nested, numbers, texts, times};

/// Compiled patterns that are kept. A policy has few; a column may have any number.
const KEPT_PATTERNS: usize = 256;

/// An expression that is ready for batches.
#[derive(Debug)]
pub struct Evaluator {
    term: Term,
    patterns: Patterns,
    keys: HashKeys,
    /// The names of the columns that it reads, by their positions, for messages.
    names: BTreeMap<usize, String>,
    is_strict: bool,
}

/// Regular expressions that were compiled, by their text.
#[derive(Debug, Default)]
pub(super) struct Patterns(Mutex<HashMap<String, Arc<Matcher>>>);

impl Patterns {
    pub(super) fn get(&self, pattern: &str) -> Result<Arc<Matcher>, Why> {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(matcher) = known.get(pattern) {
            return Ok(Arc::clone(matcher));
        }
        // The planner has explained the faults of a constant, so this one may come from a column.
        let refused = |_| format!("{} is not a usable pattern", value_like(pattern));
        let matcher = Arc::new(Matcher::new(pattern).map_err(refused)?);
        if known.len() == KEPT_PATTERNS {
            known.clear();
        }
        known.insert(pattern.to_owned(), Arc::clone(&matcher));
        Ok(matcher)
    }
}

impl Evaluator {
    /// Prepares `term`.
    pub fn new(term: Term) -> Self {
        Self { term, patterns: Patterns::default(), keys: HashKeys::new(), names: BTreeMap::new(), is_strict: false }
    }

    /// If `is_strict`, a conversion that fails or an overflow is an error, unless the expression guards that row.
    pub(crate) fn strict(self, is_strict: bool) -> Self {
        Self { is_strict, ..self }
    }

    /// The same with the keys of its keyed hashes.
    pub(crate) fn with_keys(self, keys: HashKeys) -> Self {
        Self { keys, ..self }
    }

    /// Prepares an expression over columns that are called so and have these types.
    ///
    /// # Errors
    /// It has no certain meaning over them.
    pub(crate) fn of(expression: &Expression, fields: &[FieldRef]) -> Result<Self, Why> {
        let types = fields.iter().map(|field| data_type(field.data_type())).collect::<Vec<_>>();
        // A column of a type that expressions do not know may be there, unless it is named.
        let named = fields.iter().zip(&types);
        let columns: Vec<(&str, &DataType)> =
            named.map(|(field, known)| (field.name().as_str(), known.as_ref().unwrap_or(&DataType::Binary))).collect();
        let term = expression.typed(&columns).map_err(|objection| format!("{objection}: {}", objection.next))?;
        let names = strict::columns(&term).into_iter().map(|position| (position, fields[position].name().clone()));
        Ok(Self { names: names.collect(), ..Self::new(term) })
    }

    /// The type of the values.
    pub fn data_type(&self) -> &DataType {
        &self.term.data_type
    }

    /// The value for each of `rows` rows of `columns`, by whose places the term names them.
    ///
    /// # Errors
    /// A value means different things to versions of Hive and Spark.
    pub fn evaluate(&self, columns: &[ArrayRef], rows: usize) -> Result<ArrayRef, Why> {
        self.values(columns, rows, None).map_err(|EvaluationError { why, value, .. }| match value {
            Some(value) => format!("{why}: {value}"),
            None => why,
        })
    }

    /// The same with a typed error. The caller of a condition may only ask whether it is `wanted`, as a filter does of true.
    pub(crate) fn values(
        &self,
        columns: &[ArrayRef],
        rows: usize,
        wanted: Option<bool>,
    ) -> Result<ArrayRef, EvaluationError> {
        let run = Run { columns, rows, evaluator: self };
        let (value, failures) = run.value(&self.term, wanted)?;
        match failures.first(rows) {
            Some((row, failed)) => Err(failed.error(&run, row, &self.names)?),
            None => Ok(value.into_arrow(rows, &self.term.data_type)?),
        }
    }
}

/// One evaluation over a record batch.
pub(super) struct Run<'a> {
    columns: &'a [ArrayRef],
    pub(super) rows: usize,
    evaluator: &'a Evaluator,
}

/// An operation's arguments.
pub(super) struct Call<'a> {
    pub(super) arguments: &'a [Value],
    /// Their types.
    pub(super) from: Vec<&'a DataType>,
    /// The type of the result.
    pub(super) to: &'a DataType,
    /// For how many rows there is a result.
    pub(super) rows: usize,
    pub(super) patterns: &'a Patterns,
    pub(super) keys: &'a HashKeys,
}

impl Run<'_> {
    /// Every branch is computed for every row, so the rows that fail travel beside the values until a guard drops them.
    pub(super) fn value<'t>(&self, term: &'t Term, wanted: Option<bool>) -> Result<(Value, Failures<'t>), Why> {
        let (operation, terms) = match &term.form {
            Form::Column(place) => {
                let column = self.columns.get(*place).ok_or("a column is missing")?;
                return Ok((Value { column: Column::of(column)?, once: false }, Failures::default()));
            }
            Form::Constant(constant) => return Ok((Value::constant(constant, &term.data_type)?, Failures::default())),
            Form::Call(operation, terms) => (operation, terms),
        };
        let mut arguments = Vec::new();
        let mut failures = Vec::new();
        for (place, argument) in terms.iter().enumerate() {
            let wanted = match operation {
                Operation::And | Operation::Or => wanted,
                Operation::Not => wanted.map(|truth| !truth),
                Operation::Case if place % 2 == 0 && place + 1 < terms.len() => Some(true),
                _ => None,
            };
            let (value, failed) = self.value(argument, wanted)?;
            arguments.push(value);
            failures.push(failed);
        }
        let Evaluator { patterns, keys, is_strict, .. } = self.evaluator;
        if *is_strict {
            strict::separate_integers(self, operation, terms, &mut arguments)?;
        }
        let once = arguments.iter().all(|value| value.once);
        let call = Call {
            arguments: &arguments,
            from: terms.iter().map(|term| &term.data_type).collect(),
            to: &term.data_type,
            rows: if once { 1 } else { self.rows },
            patterns,
            keys,
        };
        let value = Value { column: call.result(operation)?, once };
        if *is_strict {
            strict::find_rounded(self, operation, terms, &call, &value, &mut failures)?;
        }
        let step = strict::Step { term, operation, terms, call: &call, failures: &failures, wanted };
        let failures = step.failures(&value, *is_strict);
        Ok((value, failures))
    }
}

impl Call<'_> {
    /// The argument at `place`; the types see to it that there is one.
    pub(super) fn at(&self, place: usize) -> Result<&Value, Why> {
        self.arguments.get(place).ok_or_else(|| format!("argument {place} is missing"))
    }

    fn result(&self, operation: &Operation) -> Result<Column, Why> {
        let first = self.at(0)?;
        match operation {
            Operation::And | Operation::Or => {
                // One of these settles it, whatever the other is.
                let (other, ends) = (self.at(1)?, *operation == Operation::Or);
                truths(self.rows, |row| {
                    let both = [first.truth(row), other.truth(row)];
                    Ok(if both.contains(&Some(ends)) {
                        Some(ends)
                    } else if both.contains(&None) {
                        None
                    } else {
                        Some(!ends)
                    })
                })
            }
            Operation::Not => truths(self.rows, |row| Ok(first.truth(row).map(|truth| !truth))),
            Operation::IsNull => truths(self.rows, |row| Ok(Some(first.is_null(row)))),
            Operation::IsTrue => truths(self.rows, |row| Ok(Some(first.truth(row) == Some(true)))),
            Operation::IsFalse => truths(self.rows, |row| Ok(Some(first.truth(row) == Some(false)))),
            Operation::Case => {
                let (conditions, last) = self.arguments.as_chunks::<2>();
                let values: Vec<Value> = conditions.iter().map(|[_, value]| value).chain(last).cloned().collect();
                Column::picked(self.rows, &values, |row| {
                    let holds = conditions.iter().position(|[condition, _]| condition.truth(row) == Some(true));
                    Some(holds.unwrap_or(conditions.len()))
                })
            }
            Operation::Coalesce => Column::picked(self.rows, self.arguments, |row| {
                self.arguments.iter().position(|value| !value.is_null(row))
            }),
            Operation::Equal
            | Operation::Less
            | Operation::LessOrEqual
            | Operation::Same
            | Operation::In
            | Operation::Greatest
            | Operation::Least => compare::result(self, operation),
            Operation::Cast | Operation::TryCast => casts::result(self, *operation == Operation::TryCast),
            Operation::Add
            | Operation::Subtract
            | Operation::Multiply
            | Operation::Divide
            | Operation::Remainder
            | Operation::Negate
            | Operation::Absolute
            | Operation::Round { .. }
            | Operation::Truncate
            | Operation::Floor
            | Operation::Ceiling
            | Operation::Sign
            | Operation::IsNan
            | Operation::Mean => numbers::result(self, operation),
            Operation::Field(_)
            | Operation::Entry
            | Operation::Size
            | Operation::Has
            | Operation::Element
            | Operation::Keys
            | Operation::Values => nested::result(self, operation),
            Operation::Part(_)
            | Operation::Begin(_)
            | Operation::MakeDate
            | Operation::ReadTime(_)
            | Operation::TimeOf(_)
            | Operation::ParseTime(_)
            | Operation::FormatTime(_)
            | Operation::ChangeZone { .. }
            | Operation::AddDays(_)
            | Operation::DaysBetween
            | Operation::Seconds => times::result(self, operation),
            Operation::Digest(_) | Operation::Crc32 | Operation::KeyedHash(_) => hashes::result(self, operation),
            Operation::JsonPath(steps) => {
                super::values::texts(self.rows, |row| first.text(row).map_or(Ok(None), |text| json::part(text, steps)))
            }
            Operation::MakeStruct | Operation::MakeArray | Operation::MakeMap | Operation::Split => {
                building::result(self, operation)
            }
            _ => texts::result(self, operation),
        }
    }
}
