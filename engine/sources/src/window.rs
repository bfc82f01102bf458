//! Decides by their values which partitions are in a source's window, and remembers those that are not.

use std::collections::{BTreeSet, HashMap};

use arrow::array::{Array, AsArray};
use skein_engine_formats::schema::partitions;
use skein_engine_rows::expression::Evaluator;
use skein_expr::window::{WindowCondition, parse_window};
use skein_model::omission::Omission;
use skein_model::problem::Problem;
use skein_model::round::Partition;
use skein_model::source::{HIVE_NULL_PARTITION, window_problem};
use skein_model::types::{DataType, is_same_name};

/// Partition columns with their types.
pub(crate) type Keys = [(String, DataType)];

/// The window of one listing.
pub(crate) struct WindowFilter<'a> {
    window: &'a str,
    /// The names of the columns that the window reads.
    names: Vec<String>,
    /// Compiled for the first partition that has all those columns.
    evaluator: Option<Evaluator>,
    /// Many partitions have the same values in those columns.
    verdicts: HashMap<Partition, bool>,
    outside: BTreeSet<Partition>,
    /// The first reason why the window cannot be applied.
    problem: Option<Problem>,
}

impl<'a> WindowFilter<'a> {
    pub(crate) fn new(window: &'a str) -> Self {
        let (names, problem) = match parse_window(window) {
            Ok(expression) => (expression.columns().iter().map(|column| column.name.clone()).collect(), None),
            Err(problem) => (Vec::new(), Some(problem)),
        };
        Self { window, names, evaluator: None, verdicts: HashMap::new(), outside: BTreeSet::new(), problem }
    }

    /// Whether `values` of the first `keys` are in the window. `None` if the window reads a further column, or cannot be applied.
    pub(crate) fn contains(&mut self, keys: &Keys, values: &[Option<String>]) -> Option<bool> {
        if self.problem.is_some() {
            return None;
        }
        let known = &keys[..keys.len().min(values.len())];
        let position = |name: &String| known.iter().position(|(key, _)| is_same_name(key, name));
        let positions: Vec<usize> = self.names.iter().map(position).collect::<Option<_>>()?;
        let read: Partition = positions.iter().map(|position| values[*position].clone()).collect();
        if let Some(verdict) = self.verdicts.get(&read) {
            return Some(*verdict);
        }
        let columns: Vec<(&str, &DataType)> = positions.iter().map(|at| (keys[*at].0.as_str(), &keys[*at].1)).collect();
        let verdict = self.evaluate(&columns, &read).map_err(|problem| self.problem = Some(problem)).ok()??;
        self.verdicts.insert(read, verdict);
        Some(verdict)
    }

    /// `None` for a value that does not fit its type, which the listing reports.
    fn evaluate(&mut self, columns: &[(&str, &DataType)], values: &Partition) -> Result<Option<bool>, Problem> {
        let evaluator = match &mut self.evaluator {
            Some(evaluator) => evaluator,
            absent => absent.insert(Evaluator::new(WindowCondition::of(self.window, columns)?.term)),
        };
        let constants =
            columns.iter().zip(values).map(|((_, kind), value)| partitions::constant(value.as_deref(), kind, 1));
        let Some(row) = constants.collect::<Option<Vec<_>>>() else { return Ok(None) };
        let result = evaluator.evaluate(&row, 1).map_err(|why| window_problem(why, "correct the window"))?;
        // As in SQL, a condition that is null selects nothing.
        Ok(Some(result.is_valid(0) && result.as_boolean().value(0)))
    }

    /// Whether a Hive partition, or every partition that begins with these `values`, is outside. It is remembered if so.
    pub(crate) fn leaves_out(&mut self, keys: &Keys, values: &[Option<String>]) -> bool {
        let is_outside = self.contains(keys, values) == Some(false);
        if is_outside {
            self.leave_out(values.to_vec());
        }
        is_outside
    }

    pub(crate) fn leave_out(&mut self, partition: Partition) {
        self.outside.insert(partition);
    }

    /// Whether `values` are, begin with, or are the beginning of a partition that was left out.
    pub(crate) fn touches_outside(&self, values: &[Option<String>]) -> bool {
        let next = self.outside.range(values.to_vec()..).next();
        next.is_some_and(|next| next.starts_with(values))
            || (1..values.len()).any(|length| self.outside.contains(&values[..length]))
    }

    /// The partitions that were left out. `keys` are all partition columns of the table.
    ///
    /// # Errors
    /// The window does not fit those columns, or has failed for a value.
    pub(crate) fn finish(self, keys: &Keys) -> Result<BTreeSet<Partition>, Problem> {
        let columns: Vec<(&str, &DataType)> = keys.iter().map(|(name, kind)| (name.as_str(), kind)).collect();
        WindowCondition::of(self.window, &columns)?;
        self.problem.map_or(Ok(self.outside), Err)
    }
}

/// The entry for the partitions `outside` a window. Without `keys`, their values are labels.
pub(crate) fn omission(window: &str, keys: &[String], outside: &BTreeSet<Partition>) -> Omission {
    let name = |partition: &Partition| {
        let mut keys = keys.iter();
        let level = |value: &Option<String>| {
            let value = value.as_deref().unwrap_or(HIVE_NULL_PARTITION);
            keys.next().map_or_else(|| value.to_owned(), |key| format!("{key}={value}"))
        };
        partition.iter().map(level).collect::<Vec<_>>().join("/")
    };
    Omission::outside_window(window, outside.iter().map(name))
}

/// Refuses a window that has selected other partitions by the strings in folder names than it does by the types that the
/// inspection has found since. Scripts and comparisons evaluate it over those types.
pub(crate) fn check_types<'p>(
    window: &str,
    keys: &Keys,
    inside: impl IntoIterator<Item = &'p Partition>,
    outside: &BTreeSet<Partition>,
) -> Result<(), Problem> {
    let mut typed = WindowFilter::new(window);
    let agrees = inside.into_iter().all(|partition| typed.contains(keys, partition) == Some(true))
        && outside.iter().all(|partition| typed.contains(keys, partition) != Some(true));
    typed.finish(keys)?;
    if agrees {
        return Ok(());
    }
    let why = "it selects other partitions by the strings in the folders' names than by the types that the files have";
    Err(window_problem(why, "cast the column in the window, as in cast(month as int) >= 9"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(month: DataType) -> Vec<(String, DataType)> {
        vec![("country".to_owned(), DataType::String), ("month".to_owned(), month)]
    }

    fn partition(values: &[&str]) -> Partition {
        values.iter().map(|value| Some((*value).to_owned())).collect()
    }

    #[test]
    fn values_are_compared_by_their_types_and_null_is_outside() {
        let keys = keys(DataType::Int);
        let mut filter = WindowFilter::new("MONTH >= 9");
        assert_eq!(filter.contains(&keys, &partition(&["se", "10"])), Some(true));
        assert_eq!(filter.contains(&keys, &partition(&["se", "09"])), Some(true));
        assert_eq!(filter.contains(&keys, &partition(&["se", "8"])), Some(false));
        assert_eq!(filter.contains(&keys, &[Some("se".to_owned()), None]), Some(false));
    }

    #[test]
    fn a_value_that_does_not_fit_its_type_is_not_left_out() {
        let mut filter = WindowFilter::new("month >= 9");
        assert!(!filter.leaves_out(&keys(DataType::Int), &partition(&["se", "May"])));
    }

    #[test]
    fn a_folder_is_left_out_as_soon_as_its_values_decide() {
        let keys = keys(DataType::Int);
        let mut by_country = WindowFilter::new("country = 'se'");
        assert!(by_country.leaves_out(&keys, &partition(&["de"])));
        assert!(by_country.touches_outside(&partition(&["de", "1"])));
        assert!(!by_country.touches_outside(&partition(&["se"])));
        assert_eq!(by_country.finish(&keys).unwrap(), BTreeSet::from([partition(&["de"])]));

        let mut by_both = WindowFilter::new("country = 'se' or month = 1");
        assert!(!by_both.leaves_out(&keys, &partition(&["de"])));
        assert!(!by_both.leaves_out(&keys, &partition(&["de", "1"])));
        assert!(by_both.leaves_out(&keys, &partition(&["de", "2"])));
        assert!(by_both.touches_outside(&partition(&["de"])));
    }

    #[test]
    fn a_window_over_another_column_leaves_nothing_out_and_is_refused() {
        let keys = keys(DataType::Int);
        let mut filter = WindowFilter::new("amount > 0");
        assert!(!filter.leaves_out(&keys, &partition(&["se", "1"])));
        let why = filter.finish(&keys).unwrap_err().why;
        assert_eq!(why, "amount is not one of the table's partition columns: country, month");
    }

    #[test]
    fn a_window_that_selects_otherwise_by_the_files_types_is_refused() {
        let keys = keys(DataType::Int);
        let september = partition(&["se", "9"]);
        let outside = |month: &str| BTreeSet::from([partition(&["se", month])]);
        check_types("month >= '9'", &keys, [&september], &outside("8")).unwrap();
        // As a string, 10 is less than 9.
        check_types("month >= '9'", &keys, [&september], &outside("10")).unwrap_err();
    }
}
