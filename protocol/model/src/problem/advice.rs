//! Adapts the advice of a problem that was worded elsewhere.

use super::{Problem, ProblemKind};

/// The end of the advice for a failure that passes. Callers that do not try again leave it out.
const RETRIES: &str = "; Skein retries automatically";

impl Problem {
    /// The end of the advice for a row that breaks a rule. The problem itself has only the form of the value.
    pub const SEE_ROW: &str = ". To see the row, run `skein show TABLE --rows`, or `skein preview` for a draft";

    /// The same refusal of a format, with the advice to let Spark read the table.
    #[must_use]
    pub fn for_spark(&self) -> Self {
        let advice = "Set spec.spark in the policy, so that Spark reads it (`skein docs spark`)";
        let next = crate::wording::sentence(format!("{advice}. Without Spark: {}", self.next));
        Self { next, ..self.clone() }.with_kind(ProblemKind::SparkCouldRead)
    }

    /// Its advice, for a reader for whom Skein does not try again.
    #[must_use]
    pub fn advice_without_retry(&self) -> &str {
        self.next.trim_end_matches(RETRIES)
    }
}
