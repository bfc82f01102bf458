//! Finds the rows in which an expression has lost a value: a conversion has failed, a number has overflowed, or numbers were
//! ordered as strings.
//!
//! A failure counts only if it can reach the result. Take a row whose `kind` is `text` and whose `v` is `abc`:
//!
//! | Expression | Outcome |
//! |---|---|
//! | `cast(v as int)`, `v > 0`, `coalesce(cast(v as int), 0)` | The row fails. |
//! | `if(kind = 'number', cast(v as int), 0)`, `kind = 'number' and v > 0` | The guard decides without the conversion. |
//! | `cast(v as int) is null`, `try_cast(to_date(v, 'd.M.yyyy') as date)` | The expression expects the null. |
//! | `coalesce(cast(cast(v as int) as string), v)` | Another alternative gives the value of the same column. |

mod integers;
mod results;

use std::collections::{BTreeMap, BTreeSet};

use arrow::util::display::array_value_to_string;
use skein_expr::typed::{Form, Operation, Term};
use skein_model::shown::{ValueForm, value_like};

use super::evaluate::{Call, Run};
use super::values::{Value, Why};
pub(super) use integers::{find_rounded, separate_integers};
use results::Fault;

/// Why an expression has no values.
#[derive(Debug)]
pub(crate) struct EvaluationError {
    pub(crate) why: String,
    /// The value on which it failed, if that is known. `why` never quotes one.
    pub(crate) value: Option<ValueForm>,
    /// Whether only a strict evaluation fails.
    pub(crate) is_strict: bool,
}

impl From<Why> for EvaluationError {
    fn from(why: Why) -> Self {
        Self { why, value: None, is_strict: false }
    }
}

/// The part of an expression that failed in one row.
#[derive(Clone, Copy)]
pub(super) struct Failed<'t> {
    term: &'t Term,
    fault: Fault,
}

/// An entry for each row. It is empty if no row fails, and has one entry if the value is the same for all rows.
#[derive(Default)]
pub(super) struct Failures<'t>(Vec<Option<Failed<'t>>>);

impl<'t> Failures<'t> {
    fn at(&self, row: usize) -> Option<Failed<'t>> {
        *self.0.get(if self.0.len() == 1 { 0 } else { row })?
    }

    pub(super) fn first(&self, rows: usize) -> Option<(usize, Failed<'t>)> {
        (0..rows.min(self.0.len())).find_map(|row| Some((row, self.0[row]?)))
    }
}

impl Failed<'_> {
    pub(super) fn error(
        self,
        run: &Run<'_>,
        row: usize,
        names: &BTreeMap<usize, String>,
    ) -> Result<EvaluationError, Why> {
        let Form::Call(operation, terms) = &self.term.form else { return Err("only a call can fail".to_owned()) };
        let names: Vec<&str> = columns(self.term).iter().filter_map(|at| Some(names.get(at)?.as_str())).collect();
        let of = if names.is_empty() { String::new() } else { format!(" of column {}", names.join(" and ")) };
        let to = &self.term.data_type;
        let why = match (self.fault, operation) {
            (Fault::Doubt, _) => format!("versions of Hive read a value{of} as different days; try_cast gives null"),
            (Fault::Rounded, _) => {
                format!(
                    "a value{of} has more digits than a double; cast the values to decimals, or round it with try_cast"
                )
            }
            (Fault::Misordered, _) => {
                format!("the strings{of} have another order than their numbers or times; cast them")
            }
            (_, Operation::ReadTime(_) | Operation::ParseTime(_)) => format!("a value{of} does not match the format"),
            (_, Operation::Cast | Operation::MakeDate) => format!("a value{of} cannot be converted to {to}"),
            _ => format!("the result for a value{of} overflows {to}"),
        };
        let argument = terms.iter().find(|term| !columns(term).is_empty()).unwrap_or(&terms[0]);
        let values = run.value(argument, None)?.0.into_arrow(run.rows, &argument.data_type)?;
        let value = array_value_to_string(&values, row).map_err(|error| error.to_string())?;
        Ok(EvaluationError { why, value: Some(value_like(&value)), is_strict: self.fault != Fault::Doubt })
    }
}

/// The positions of the columns that a term reads.
pub(super) fn columns(term: &Term) -> BTreeSet<usize> {
    match &term.form {
        Form::Column(position) => BTreeSet::from([*position]),
        Form::Constant(_) => BTreeSet::new(),
        Form::Call(_, terms) => terms.iter().flat_map(columns).collect(),
    }
}

/// One operation of an expression, with the failures of its arguments.
pub(super) struct Step<'a, 't> {
    pub(super) term: &'t Term,
    pub(super) operation: &'t Operation,
    pub(super) terms: &'t [Term],
    pub(super) call: &'a Call<'a>,
    pub(super) failures: &'a [Failures<'t>],
    /// The only boolean that the user of the result tells from null.
    pub(super) wanted: Option<bool>,
}

impl<'t> Step<'_, 't> {
    pub(super) fn failures(&self, result: &Value, is_strict: bool) -> Failures<'t> {
        let inherits = self.failures.iter().any(|failures| !failures.0.is_empty());
        let can_fail = results::can_fail(self.operation);
        let ordered = if is_strict { self.ordered_strings() } else { Vec::new() };
        let mut all = Vec::new();
        if !inherits && !can_fail && ordered.len() < 2 {
            return Failures(all);
        }
        for row in 0..self.call.rows {
            let mut failed = if inherits { self.inherited(row) } else { None };
            if failed.is_none() && can_fail {
                let fault = results::fault(self.call, self.operation, result, row);
                let fault = fault.filter(|fault| is_strict || *fault == Fault::Doubt);
                failed = fault.map(|fault| Failed { term: self.term, fault });
            }
            if failed.is_none() && results::is_misordered(&ordered, row) {
                failed = Some(Failed { term: self.term, fault: Fault::Misordered });
            }
            if failed.is_some() {
                all.resize(self.call.rows, None);
                all[row] = failed;
            }
        }
        Failures(all)
    }

    /// The strings that it orders. `v > '50'` compares numbers until one word makes `v` a string, so a constant counts beside a
    /// plain column. Beside the result of a function, it says that the order of strings is meant.
    fn ordered_strings(&self) -> Vec<&Value> {
        use Operation::{Greatest, Least, Less, LessOrEqual};
        let mut strings = Vec::new();
        if matches!(self.operation, Less | LessOrEqual | Greatest | Least) {
            let has_plain_column = self.terms.iter().any(|term| matches!(term.form, Form::Column(_)));
            for (term, value) in self.terms.iter().zip(self.call.arguments) {
                let counts = || has_plain_column && value.text(0).is_some_and(results::may_be_misordered);
                if term.data_type.is_text() && (!columns(term).is_empty() || self.call.rows > 0 && counts()) {
                    strings.push(value);
                }
            }
        }
        strings
    }

    /// The failure of an argument on which the result depends.
    fn inherited(&self, row: usize) -> Option<Failed<'t>> {
        let arguments = self.call.arguments;
        let failed = |place: usize| self.failures[place].at(row);
        let is_plain_null = |place: usize| {
            arguments[place].is_null(row) && failed(place).is_some_and(|failed| failed.fault == Fault::Null)
        };
        match self.operation {
            Operation::And | Operation::Or => {
                let decisive = *self.operation == Operation::Or;
                let decides = |place: usize| match arguments[place].truth(row) {
                    _ if failed(place).is_some() => false,
                    Some(truth) => truth == decisive,
                    None => self.wanted == Some(!decisive),
                };
                if decides(0) || decides(1) {
                    return None;
                }
            }
            Operation::IsNull | Operation::TryCast if is_plain_null(0) => return None,
            Operation::Case => {
                let otherwise = arguments.len() - 1;
                let mut conditions = (0..otherwise).step_by(2);
                return match conditions.find(|at| failed(*at).is_some() || arguments[*at].truth(row) == Some(true)) {
                    Some(condition) => failed(condition).or(failed(condition + 1)),
                    None => failed(otherwise),
                };
            }
            Operation::Coalesce => {
                if let Some(chosen) = arguments.iter().position(|value| !value.is_null(row)) {
                    let is_retried = |place: usize, failed: Failed<'_>| {
                        is_plain_null(place) && columns(failed.term).is_subset(&columns(&self.terms[chosen]))
                    };
                    return (0..=chosen).find_map(|place| failed(place).filter(|failed| !is_retried(place, *failed)));
                }
            }
            _ => {}
        }
        (0..arguments.len()).find_map(failed)
    }
}
