//! Why rows could not be transformed.

use arrow::datatypes::DataType as ArrowType;
use skein_model::data_plane::Failure;
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::shown::ValueForm;

use crate::expression::EvaluationError;
use crate::types::sql_name;

/// Rows could not be transformed. Rows are indexes in the batch that was given.
#[derive(Debug, Clone, thiserror::Error)]
pub enum TransformError {
    /// A value does not fit the target's type.
    #[error("column {column}: {} cannot be cast to {}{}", named(.value.as_ref()), sql_name(.to), if *.is_lossy { " without a loss" } else { "" })]
    Cast {
        /// The target column.
        column: String,
        /// The value, unless no single one is at fault.
        value: Option<ValueForm>,
        /// The target's type.
        to: ArrowType,
        /// Whether Arrow would have cast it, and changed it.
        is_lossy: bool,
        /// The row, where it is known.
        row: Option<usize>,
    },
    /// An expression failed.
    #[error("{rule}: {why}{}", .value.as_ref().map(|value| format!(": {value}")).unwrap_or_default())]
    Expression {
        /// The rule or check.
        rule: String,
        /// The target column, if the expression computes one.
        column: Option<String>,
        /// Why it failed, without any value.
        why: String,
        /// The value on which it failed, if that is known.
        value: Option<ValueForm>,
        /// Whether Hive would have given null or another value.
        is_strict: bool,
        /// The row, where it is known.
        row: Option<usize>,
    },
    /// A rule would remove the row for another one, although a null in their key does not show that they are the same.
    #[error("the key column {column} is null, and another row has the same key")]
    NullKey {
        /// The column of the key.
        column: String,
        /// The row.
        row: usize,
    },
    /// A row check is false.
    #[error("check {name} is false")]
    Check {
        /// The check.
        name: String,
        /// The row.
        row: usize,
    },
    /// This node lacks a key of the plan, or has another one under its name.
    #[error("this node has no masking key {name} with the fingerprint {fingerprint}")]
    Key {
        /// The key.
        name: String,
        /// Its fingerprint in the plan.
        fingerprint: String,
    },
    /// No cast exists between two types.
    #[error("column {column}: there is no cast from {} to {}", sql_name(.from), sql_name(.to))]
    NoCast {
        /// The target column.
        column: String,
        /// The source's type.
        from: ArrowType,
        /// The target's type.
        to: ArrowType,
    },
    /// The plan contradicts itself: a defect.
    #[error("the plan cannot be carried out: {why}")]
    Plan {
        /// What is wrong.
        why: String,
    },
}

impl TransformError {
    pub(super) fn of_expression(rule: String, column: Option<String>, error: EvaluationError) -> Self {
        let EvaluationError { why, value, is_strict } = error;
        Self::Expression { rule, column, why, value, is_strict, row: None }
    }

    /// Whether its row goes to the rejects of `plan`. Otherwise it stops the table. A table from before format 11 is verified
    /// without the strict rules, so that verification would miss the rows that only they reject.
    #[must_use]
    pub fn is_rejected_by(&self, plan: &Plan) -> bool {
        let is_strict = matches!(self, Self::NullKey { .. } | Self::Expression { is_strict: true, .. });
        plan.rejects.is_some() && (plan.is_strict() || !is_strict)
    }

    /// The row that could not be transformed, where it is known.
    #[must_use]
    pub fn row(&self) -> Option<usize> {
        match self {
            Self::Cast { row, .. } | Self::Expression { row, .. } => *row,
            Self::Check { row, .. } | Self::NullKey { row, .. } => Some(*row),
            Self::NoCast { .. } | Self::Plan { .. } | Self::Key { .. } => None,
        }
    }

    /// The target column whose cast or expression failed.
    pub fn column(&self) -> Option<&str> {
        match self {
            Self::Cast { column, .. } | Self::NoCast { column, .. } => Some(column),
            Self::Expression { column, .. } => column.as_deref(),
            Self::Check { .. } | Self::NullKey { .. } | Self::Plan { .. } | Self::Key { .. } => None,
        }
    }

    /// The same error about another row.
    #[must_use]
    pub fn at(mut self, number: usize) -> Self {
        match &mut self {
            Self::Cast { row, .. } | Self::Expression { row, .. } => *row = Some(number),
            Self::Check { row, .. } | Self::NullKey { row, .. } => *row = number,
            Self::NoCast { .. } | Self::Plan { .. } | Self::Key { .. } => {}
        }
        self
    }

    /// The failure of a call, said of the plan's dataset; `place` names the row (file and row number) if it is known.
    #[must_use]
    pub fn into_failure(self, plan: &Plan, place: Option<&str>) -> Failure {
        let (code, what, next) = match &self {
            Self::Cast { to: ArrowType::Timestamp(..), .. } => (
                Code::CastFailed,
                "A cast of the policy",
                "Give the cast a `format` that matches the values, such as `format: dd.MM.yyyy HH:mm`, or `format: \
                 \"yyyy-MM-dd'T'HH:mm:ss.SSSSSSSSSXXX\"`, which cuts nanoseconds to microseconds. Or set invalid rows \
                 aside with spec.rejects; then apply the policy again",
            ),
            Self::Cast { to: ArrowType::Date32, .. } => (
                Code::CastFailed,
                "A cast of the policy",
                "Give the cast a `format` that matches the values, such as `format: dd.MM.yyyy`, or set invalid rows \
                 aside with spec.rejects; then apply the policy again",
            ),
            Self::Cast { .. } => (
                Code::CastFailed,
                "A cast of the policy",
                "Cast to a type that holds the value, convert it with schema.compute, or set such rows aside with \
                 spec.rejects; then apply the policy again",
            ),
            Self::NoCast { .. } => {
                (Code::CastFailed, "A cast of the policy", "Choose another type in the policy; then plan again")
            }
            Self::Expression { .. } => (
                Code::ExpressionFailed,
                "An expression of the policy",
                "Convert such values in the expression, compute in a wider type, use try_cast if they mean null, or set such \
                 rows aside with spec.rejects; then apply the policy again",
            ),
            Self::NullKey { .. } => (
                Code::RuleInapplicable,
                "Keeping one row of each key",
                "Correct the key, filter out rows without one, or set them aside with spec.rejects. If rows with the same \
                 nulls are versions of one row, set validate.tolerances.changedKeys",
            ),
            Self::Check { .. } => (
                Code::CheckFailed,
                "A row check of the policy",
                "Correct the row or the check, or let spec.rejects take such rows; then plan again",
            ),
            Self::Key { .. } => {
                (Code::RuleInapplicable, "A keyed hash", "Give every node the same maskingKeys; then retry")
            }
            Self::Plan { .. } => {
                (Code::Internal, "Preparing a batch", "This is a bug in Skein: please report it with this message")
            }
        };
        let problem = match place {
            Some(place) => Problem::new(code, what, format!("{self} ({place})"), next.to_owned() + Problem::SEE_ROW),
            None => Problem::new(code, what, self.to_string(), next),
        };
        let problem = problem.of(&plan.source.dataset);
        Failure::permanent(match self.column() {
            Some(column) => problem.with_kind(ProblemKind::ColumnFails { column: column.to_owned() }),
            None if matches!(self, Self::NullKey { .. }) => problem.with_kind(ProblemKind::NullKeys),
            None => problem,
        })
    }
}

fn named(value: Option<&ValueForm>) -> String {
    value.map_or_else(|| "a value".to_owned(), ValueForm::to_string)
}
