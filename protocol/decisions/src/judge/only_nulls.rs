//! Columns whose files have values and whose table has only nulls, because no value fits the column's type.
//!
//! In: a plan, the table's evidence. Out: the difference that pauses the migration, and what people can do. A wrong type in a
//! description looks like this: every row is there, every sum is right, and a column is empty.

use itertools::Itertools;
use skein_model::evidence::{ColumnEvidence, Difference, DifferenceKind, TableEvidence};
use skein_model::plan::{Origin, Plan, TargetColumn};
use skein_model::shown;
use skein_model::types::DataType;

/// What is compared.
const COMPARED: &str = "tolerance: a column that has values in the source's files has some in the table";
/// Precedes the separator that the lines of a wrongly described text table have.
const OTHER_SEPARATOR: &str = "the lines lack the described separator, and seem to be separated by ";
/// Most columns that are named beside the first.
const MAX_NAMED: usize = 20;

/// The first such column that the policy does not tolerate, with the names of the others.
pub(crate) fn difference(plan: &Plan, evidence: &TableEvidence) -> Option<Difference> {
    let mut lost = evidence.columns.iter().filter(|column| {
        is_lost(plan, column, evidence.expected.rows) && !plan.checks.only_nulls.contains(&column.column)
    });
    let first = lost.next()?;
    let field = first.reading.lost_field();
    let reading = field.as_ref().map_or(&first.reading, |(_, reading)| reading);
    let example = reading.for_instance();
    let data_type = match &field {
        Some((path, _)) => format!(" not of the type of its field {path}"),
        None => source_type(plan, &first.column).map_or_else(String::new, |data_type| format!(" no {data_type}")),
    };
    let others: Vec<&str> = lost.map(|column| column.column.as_str()).collect();
    let named = others.iter().take(MAX_NAMED).join(", ");
    let more = match others.len() {
        0 => String::new(),
        all if all > MAX_NAMED => format!("; the same is true of {named} and {} more", all - MAX_NAMED),
        _ => format!("; the same is true of {named}"),
    };
    let separator = other_separator(plan, evidence, first);
    let more = more + &separator.as_ref().map(|name| format!("; {OTHER_SEPARATOR}{name}")).unwrap_or_default();
    Some(Difference {
        batch: None,
        column: Some(first.column.clone()),
        compared: COMPARED.to_owned(),
        expected: "values".to_owned(),
        found: format!(
            "only nulls: {} of {} values in the files are{data_type}{example}{more}",
            shown::number(reading.nulled),
            shown::number(reading.values())
        ),
        kind: DifferenceKind::OnlyNulls { separator },
    })
}

/// The likely separator, if whole lines went into the column `lost`: it is the first, and the others are empty.
fn other_separator(plan: &Plan, evidence: &TableEvidence, lost: &ColumnEvidence) -> Option<String> {
    let stored: Vec<&str> =
        plan.source.columns.iter().filter(|one| !one.partition).map(|one| one.name.as_str()).collect();
    let (first, others) = stored.split_first()?;
    let has_values = |column: &ColumnEvidence| {
        source_of(plan, &column.column).is_some_and(|name| others.contains(&name))
            && column.nulls_expected < evidence.expected.rows
    };
    let is_unsplit = source_of(plan, &lost.column) == Some(*first) && !evidence.columns.iter().any(has_values);
    if !plan.source.can_shift_values() || others.is_empty() || !is_unsplit {
        return None;
    }
    let line = lost.reading.nulled_form()?;
    let found = [',', '|', ';'].into_iter().filter(|one| line.contains(*one));
    match found.max_by_key(|one| line.matches(*one).count()) {
        Some(separator) => Some(format!("\"{separator}\"")),
        // A form has a space for each control character.
        None => line.contains(' ').then(|| "a tab, another control character or a space".to_owned()),
    }
}

/// What people can do about it.
pub(crate) fn next(difference: &Difference, separator: Option<&str>, plan: &Plan) -> String {
    if let Some(separator) = separator {
        return format!("set the separator (field.delim) to {separator} where the table is described, then retry");
    }
    let column = difference.column.as_deref().and_then(|name| source_of(plan, name)).unwrap_or("COLUMN");
    format!(
        "correct the column's type where the table is described, then retry; or, if nulls are right, say so in the policy, \
         validate: {{ tolerances: {{ onlyNulls: [{:?}] }} }}, and apply it",
        format!("{}.{column}", plan.source.dataset)
    )
}

fn is_lost(plan: &Plan, column: &ColumnEvidence, rows: u64) -> bool {
    if column.reading.nulled == 0 {
        return column.reading.lost_field().is_some();
    }
    let is_plain = target(plan, &column.column)
        .is_none_or(|column| column.data_type.is_primitive() && !matches!(column.origin, Origin::Computed { .. }));
    // Only what was read tells where the target's nulls do not: for nested and computed values, and where no row is left.
    let is_null = if !is_plain || rows == 0 { column.reading.fitting == 0 } else { column.nulls_expected == rows };
    is_null || column.reading.lost_field().is_some()
}

fn target<'a>(plan: &'a Plan, name: &str) -> Option<&'a TargetColumn> {
    plan.target.columns.iter().find(|column| column.name == name)
}

fn source_of<'a>(plan: &'a Plan, name: &str) -> Option<&'a str> {
    target(plan, name)?.origin.source_column()
}

fn source_type<'a>(plan: &'a Plan, name: &str) -> Option<&'a DataType> {
    let source = source_of(plan, name)?;
    plan.source.columns.iter().find(|column| column.name == source).map(|column| &column.data_type)
}

#[cfg(test)]
mod tests {
    use skein_model::evidence::ColumnReading;
    use skein_model::problem::{Code, ProblemKind};
    use skein_model::sums::RowSum;
    use skein_planner::samples::ready as sample;

    use super::*;
    use crate::judge;

    /// What is judged of a column of ten rows in which `nulls` are null.
    fn judged(plan: &Plan, name: &str, nulls: u64, reading: ColumnReading) -> Option<Difference> {
        let rows = RowSum { rows: 10, ..RowSum::default() };
        let column =
            ColumnEvidence { column: name.to_owned(), nulls_expected: nulls, reading, ..ColumnEvidence::default() };
        difference(plan, &TableEvidence { expected: rows, columns: vec![column], ..TableEvidence::default() })
    }

    fn reading(fitting: u64, nulled: u64) -> ColumnReading {
        let example = (nulled > 0).then(|| "n/a".to_owned());
        ColumnReading { fitting, nulled, example, ..ColumnReading::default() }
    }

    #[test]
    fn a_column_of_which_no_value_fits_is_a_difference_that_says_what_to_do() {
        let plan = sample("  schema: { rename: [{ from: i, to: plays }] }\n");
        let difference = judged(&plan, "plays", 10, reading(0, 1_200)).unwrap();
        assert_eq!(difference.column.as_deref(), Some("plays"));
        assert_eq!(
            difference.found,
            "only nulls: 1,200 of 1,200 values in the files are no int, for instance of the form \"a/a\""
        );
        let problem = judge::problem(&difference, &plan);
        assert_eq!(problem.code, Code::ToleranceExceeded);
        let kind = ProblemKind::OnlyNulls { column: "plays".to_owned(), has_other_separator: false };
        assert_eq!(problem.stated_kind.as_deref(), Some(&kind));
        assert!(problem.next.contains("onlyNulls: [\"music.plays.i\"]"), "{}", problem.next);
    }

    #[test]
    fn columns_that_have_values_or_never_had_any_are_good() {
        let plan = sample("");
        for (nulls, fitting, nulled) in [(9, 1, 9), (10, 0, 0), (0, 10, 0), (10, 5, 0)] {
            assert_eq!(judged(&plan, "i", nulls, reading(fitting, nulled)), None, "{nulls} {fitting} {nulled}");
        }
        // The rows whose values fitted are filtered out.
        assert!(judged(&plan, "i", 10, reading(5, 10)).is_some());
    }

    #[test]
    fn the_parts_of_nested_values_are_looked_at_instead_of_them() {
        let plan = sample("");
        assert!(judged(&plan, "arr", 0, reading(0, 30)).is_some());
        assert_eq!(judged(&plan, "arr", 0, reading(1, 29)), None);
        assert_eq!(judged(&plan, "arr", 10, reading(0, 0)), None);
    }

    #[test]
    fn a_policy_can_say_that_it_is_right() {
        let tolerated = |column: &str| {
            let plan = sample(&format!("  validate: {{ tolerances: {{ onlyNulls: [{column}] }} }}\n"));
            judged(&plan, "i", 10, reading(0, 10)).is_none()
        };
        assert!(tolerated("music.plays.I") && tolerated("\"*.*.i\""));
        assert!(!tolerated("music.songs.i") && !tolerated("music.plays.ts"));
    }
}
