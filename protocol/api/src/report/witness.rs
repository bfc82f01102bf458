//! What the legacy engine said, in a sentence.

use skein_model::shown;
use skein_model::witness::{Testimony, first_difference};

/// The line of a report about the witness.
#[must_use]
pub fn witness(testimony: &Testimony) -> String {
    if let Some(problem) = &testimony.unanswered {
        return format!(
            "no legacy engine computed the same: {} did not answer, and the policy publishes all the same ({})",
            testimony.connection, problem.why
        );
    }
    let Testimony { engine, connection, expected, .. } = testimony;
    let differs = first_difference(testimony).is_some();
    format!(
        "the legacy engine itself computed {}: {engine} behind {connection}, over {} rows and {} columns, against {}",
        if differs { "something else" } else { "the same" },
        shown::number(expected.rows),
        expected.columns.len(),
        testimony.against(),
    )
}

#[cfg(test)]
mod tests {
    use skein_model::witness::{Facts, Rows};

    use super::*;

    #[test]
    fn a_report_says_who_computed_the_same_over_what() {
        let facts = |rows| Facts { rows, columns: Vec::new() };
        let testimony = Testimony {
            connection: "hs2".into(),
            engine: "Spark 4.0.5".to_owned(),
            rows: Rows::Kept,
            query: "SELECT 1".to_owned(),
            queries: 1,
            expected: facts(1_200),
            found: facts(1_200),
            unanswered: None,
        };
        let said = "the legacy engine itself computed the same: Spark 4.0.5 behind hs2, over 1,200 rows and 0 columns, against the new table";
        assert_eq!(witness(&testimony), said);
        let other = Testimony { found: facts(1_199), ..testimony };
        assert!(witness(&other).starts_with("the legacy engine itself computed something else"));
    }
}
