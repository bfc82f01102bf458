//! The policy's SQL checks: expressions over all rows of a table that must be true. One pass answers all of them.

mod aggregate;
mod batch;
mod distinct;
mod hash_file;
mod parts;
#[cfg(test)]
mod tests;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use arrow::datatypes::Schema;
use skein_engine_rows::expression::Evaluator;
use skein_engine_rows::types::data_type;
use skein_expr::typed::{AggregateFunction, Objection, Parts};
use skein_expr::{Expression, Kind};
use skein_model::data_plane::{Aggregates, Failure, PartialChecks};
use skein_model::evidence::RuleCheck;
use skein_model::plan::SqlCheck;
use skein_model::types::DataType;

use aggregate::Aggregate;
pub use batch::run_check;
use distinct::DistinctCount;
pub use parts::check_table;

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
    mut batches: impl Iterator<Item = Result<RecordBatch, Failure>>,
    memory_bytes: usize,
) -> Result<Vec<RuleCheck>, Failure> {
    let mut running = Checks::new(checks, schema, memory_bytes);
    batches.try_for_each(|batch| running.add(&batch?))?;
    running.finish(checks)
}

/// Checks over the rows seen so far.
struct Checks {
    running: Vec<Result<RunningCheck, CheckError>>,
    /// Each `count(distinct …)`, by the position of its check and its position within that.
    distinct: Vec<(usize, usize)>,
}

impl Checks {
    fn new(checks: &[SqlCheck], schema: &Schema, memory_bytes: usize) -> Self {
        let types: Vec<DataType> =
            schema.fields().iter().map(|field| data_type(field.data_type()).unwrap_or(DataType::Binary)).collect();
        let columns: Vec<(&str, &DataType)> =
            schema.fields().iter().map(|field| field.name().as_str()).zip(&types).collect();
        let parse = |check: &SqlCheck| match Expression::of_plan(&check.sql, Kind::Aggregate) {
            Ok(expression) => Ok(expression.parts()),
            Err(errors) => Err(CheckError::Expression(errors.to_string())),
        };
        let parts: Vec<Result<Parts, CheckError>> = checks.iter().map(parse).collect();
        let mut distinct = Vec::new();
        for (check, parts) in parts.iter().enumerate() {
            let aggregates = parts.iter().flat_map(|parts| &parts.aggregates).enumerate();
            let counting = aggregates.filter(|(_, part)| part.function == AggregateFunction::CountDistinct);
            distinct.extend(counting.map(|(aggregate, _)| (check, aggregate)));
        }
        let share = memory_bytes / distinct.len().max(1);
        let running = parts.into_iter().map(|parts| RunningCheck::new(&parts?, &columns, share)).collect();
        Self { running, distinct }
    }

    fn add(&mut self, batch: &RecordBatch) -> Result<(), Failure> {
        for check in &mut self.running {
            match check.as_mut().map(|check| check.add(batch)) {
                Ok(Err(CheckError::Failed(failure))) => return Err(failure),
                Ok(Err(error)) => *check = Err(error),
                Ok(Ok(())) | Err(_) => {}
            }
        }
        Ok(())
    }

    /// Turns each `count(distinct …)` into a plain count that stands at its value in `counts`, so that it can be saved and added to.
    /// Returns the hashes that each had seen.
    fn replace_distinct(&mut self, counts: impl IntoIterator<Item = u64>) -> Vec<DistinctCount> {
        let positions = std::mem::take(&mut self.distinct).into_iter();
        let replaced = positions.zip(counts).map(|((check, aggregate), count)| match &mut self.running[check] {
            Ok(check) => check.aggregates[aggregate].replace_distinct(count),
            Err(_) => DistinctCount::new(0),
        });
        replaced.collect()
    }

    fn into_partial(self) -> Result<PartialChecks, Failure> {
        let partial = self.running.into_iter().map(|check| match check {
            Ok(check) => Ok(Ok(check.aggregates.iter().map(Aggregate::save).collect())),
            Err(CheckError::Expression(why)) => Ok(Err(why)),
            Err(CheckError::Failed(failure)) => Err(failure),
        });
        partial.collect()
    }

    /// Adds the same checks over other rows.
    fn add_partial(&mut self, partial: &PartialChecks) -> Result<(), Failure> {
        for (whole, part) in self.running.iter_mut().zip(partial) {
            match (whole.as_mut(), part) {
                (Err(_), _) => {}
                (Ok(_), Err(why)) => *whole = Err(CheckError::Expression(why.clone())),
                (Ok(whole), Ok(part)) => {
                    whole.aggregates.iter_mut().zip(part).try_for_each(|(whole, saved)| whole.add_saved(saved))?;
                }
            }
        }
        Ok(())
    }

    /// Adds the checks over one part. Returns its aggregates, unless a check has failed on these or on earlier rows.
    fn add_part(&mut self, part: Self) -> Result<Option<Aggregates>, Failure> {
        let partial = part.into_partial()?;
        self.add_partial(&partial)?;
        Ok(self.running.iter().all(Result::is_ok).then(|| partial.into_iter().flatten().flatten().collect()))
    }

    /// Adds the aggregates that [`Self::add_part`] has returned. After a check has failed, the positions no longer fit.
    fn add_saved(&mut self, saved: &[String]) -> Result<(), Failure> {
        let checks = self.running.iter_mut().map_while(|check| check.as_mut().ok());
        let aggregates = checks.flat_map(|check| &mut check.aggregates);
        aggregates.zip(saved).try_for_each(|(aggregate, saved)| aggregate.add_saved(saved))?;
        let first_failed = self.running.iter().position(Result::is_err).unwrap_or(self.running.len());
        for later in self.running.iter_mut().skip(first_failed).filter(|check| check.is_ok()) {
            *later = Err(CheckError::Expression("unknown, because an earlier check cannot be evaluated".to_owned()));
        }
        Ok(())
    }

    fn finish(self, checks: &[SqlCheck]) -> Result<Vec<RuleCheck>, Failure> {
        let answers = self.running.into_iter().map(|running| running.and_then(RunningCheck::finish));
        checks.iter().zip(answers).map(|(check, answer)| verdict(check, answer)).collect()
    }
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
