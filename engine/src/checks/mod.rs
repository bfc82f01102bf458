//! The policy's SQL checks: expressions over all rows of a staged table that must be true. One pass answers all of them.

mod aggregate;
mod distinct;
#[cfg(test)]
mod tests;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use arrow::datatypes::Schema;
use skein_model::data_plane::Failure;
use skein_model::evidence::RuleCheck;
use skein_model::expr::typed::{AggregateFunction, Objection, Parts};
use skein_model::expr::{Expression, Kind};
use skein_model::plan::SqlCheck;
use skein_model::types::DataType;

use crate::expression::Evaluator;
use crate::types::data_type;
use aggregate::Aggregate;

/// Why a check has no value.
#[derive(Debug)]
enum CheckError {
    /// The check does not hold, for this reason. The other checks go on.
    Expression(String),
    /// The machine failed, which says nothing about the table.
    Failed(Failure),
}

impl From<Objection> for CheckError {
    fn from(objection: Objection) -> Self {
        Self::Expression(format!("{objection}: {}", objection.next))
    }
}

/// The columns of `all` that `checks` name. A table that is only counted keeps its first.
#[must_use]
pub fn columns_of<'a>(checks: &[SqlCheck], all: &[&'a str]) -> Vec<&'a str> {
    // A check that does not parse needs no column: `evaluate` reports it.
    let parsed = checks.iter().filter_map(|check| Expression::of_plan(&check.sql, Kind::Aggregate).ok());
    let lower = |check: Expression| check.columns().iter().map(|column| column.name.to_lowercase()).collect::<Vec<_>>();
    let named: Vec<String> = parsed.flat_map(lower).collect();
    let used: Vec<&str> = all.iter().copied().filter(|name| named.contains(&name.to_lowercase())).collect();
    if used.is_empty() { all.iter().copied().take(1).collect() } else { used }
}

/// Evaluates `checks` over `batches`. All their `count(distinct …)` share `memory_bytes`.
///
/// # Errors
/// The table cannot be read, or a temporary file cannot be written. A check that cannot be evaluated does not hold, and says why.
pub fn evaluate(
    checks: &[SqlCheck],
    schema: &Schema,
    batches: impl Iterator<Item = Result<RecordBatch, Failure>>,
    memory_bytes: usize,
) -> Result<Vec<RuleCheck>, Failure> {
    let types: Vec<DataType> =
        schema.fields().iter().map(|field| data_type(field.data_type()).unwrap_or(DataType::Binary)).collect();
    let columns: Vec<(&str, &DataType)> =
        schema.fields().iter().map(|field| field.name().as_str()).zip(&types).collect();
    let parse = |check: &SqlCheck| match Expression::of_plan(&check.sql, Kind::Aggregate) {
        Ok(expression) => Ok(expression.parts()),
        Err(errors) => Err(CheckError::Expression(errors.to_string())),
    };
    let parts: Vec<Result<Parts, CheckError>> = checks.iter().map(parse).collect();
    let aggregates = parts.iter().flatten().flat_map(|parts| &parts.aggregates);
    let distinct = aggregates.filter(|part| part.function == AggregateFunction::CountDistinct).count();
    let share = memory_bytes / distinct.max(1);
    let mut running: Vec<_> = parts.into_iter().map(|parts| RunningCheck::new(&parts?, &columns, share)).collect();
    for batch in batches {
        let batch = batch?;
        for check in &mut running {
            match check.as_mut().map(|check| check.add(&batch)) {
                Ok(Err(CheckError::Failed(failure))) => return Err(failure),
                Ok(Err(error)) => *check = Err(error),
                Ok(Ok(())) | Err(_) => {}
            }
        }
    }
    checks.iter().zip(running).map(|(check, running)| verdict(check, running.and_then(RunningCheck::finish))).collect()
}

/// A check whose aggregates are being computed.
struct RunningCheck {
    aggregates: Vec<Aggregate>,
    /// The check over the results of the aggregates.
    value: Evaluator,
}

impl RunningCheck {
    fn new(parts: &Parts, columns: &[(&str, &DataType)], memory_bytes: usize) -> Result<Self, CheckError> {
        let aggregates = parts.aggregates.iter().map(|part| Aggregate::new(part, columns, memory_bytes));
        let aggregates = aggregates.collect::<Result<Vec<_>, _>>()?;
        let types: Vec<DataType> = aggregates.iter().map(|aggregate| aggregate.data_type.clone()).collect();
        Ok(Self { aggregates, value: Evaluator::new(parts.over(&types)?) })
    }

    fn add(&mut self, batch: &RecordBatch) -> Result<(), CheckError> {
        self.aggregates.iter_mut().try_for_each(|aggregate| aggregate.add(batch))
    }

    fn finish(self) -> Result<Option<bool>, CheckError> {
        let results = self.aggregates.into_iter().map(Aggregate::finish).collect::<Result<Vec<ArrayRef>, _>>()?;
        let value = self.value.evaluate(&results, 1).map_err(CheckError::Expression)?;
        match value.as_boolean_opt() {
            Some(holds) => Ok(holds.is_valid(0).then(|| holds.value(0))),
            None => {
                Err(CheckError::Expression(format!("its value is {}, neither true nor false", self.value.data_type())))
            }
        }
    }
}

fn verdict(check: &SqlCheck, answer: Result<Option<bool>, CheckError>) -> Result<RuleCheck, Failure> {
    let (holds, found) = match answer {
        Ok(Some(holds)) => (holds, holds.to_string()),
        Ok(None) => (false, "null".to_owned()),
        Err(CheckError::Expression(why)) => (false, why),
        Err(CheckError::Failed(failure)) => return Err(failure),
    };
    Ok(RuleCheck { rule: check.name.clone(), checked: check.sql.clone(), holds, found })
}
