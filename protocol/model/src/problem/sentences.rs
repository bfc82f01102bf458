//! The sentences of problems that have a kind. A parameter that is no field of the kind is only quoted.
//!
//! The other kinds are worded where their facts are: differences by the judge, failures of rows by the engine's
//! `TransformError`, and the ledger's own refusals by its fold, whose sentences are replicated state.

use std::fmt::Display;

use super::{Code, Problem, ProblemKind};
use crate::ids::TableName;
use crate::partitioning::Transform;

/// The end of the advice for a failure that passes. Callers that do not try again leave it out.
const RETRIES: &str = "; Skein retries automatically";

impl Problem {
    /// A rule is about a column that the table lacks.
    #[must_use]
    pub fn rule_lacks_column(rule: &str, column: &str, why: &str) -> Self {
        let next = "correct the name, exclude the table, or let the rule skip such tables (ifMissing: skip)";
        Self::new(Code::ColumnMissing, format!("{rule} of {column}"), why, next)
            .with_kind(ProblemKind::RuleLacksColumn { rule: rule.to_owned(), column: column.to_owned() })
    }

    /// A check reads a column that the table lacks.
    #[must_use]
    pub fn check_lacks_column(check: &str, why: &str) -> Self {
        let next = "correct the check, or let it skip such tables (ifMissing: skip)";
        Self::new(Code::ColumnMissing, format!("check {check}"), why, next)
            .with_kind(ProblemKind::CheckLacksColumn { check: check.to_owned() })
    }

    /// A `keepOne` rule names columns that the table lacks.
    #[must_use]
    pub fn keep_one_lacks_column(position: usize, columns: &str) -> Self {
        let why = format!("the table has no column {columns}");
        let next = "correct the rule, or let it skip such tables (ifMissing: skip)";
        Self::new(Code::ColumnMissing, "keepOne", why, next).with_kind(ProblemKind::KeepOneLacksColumn { position })
    }

    /// An example names a column that its `side`, the source or the target, lacks.
    #[must_use]
    pub fn example_lacks_column(position: usize, side: &str, column: &str) -> Self {
        let why = format!("the {side} has no column {column}");
        let next = "correct the name, or limit the example to some tables with `datasets`";
        Self::new(Code::ColumnMissing, format!("examples[{position}]"), why, next)
            .with_kind(ProblemKind::ExampleLacksColumn { position })
    }

    /// The rules give another result than an example.
    #[must_use]
    pub fn example_fails(position: usize, column: Option<String>, why: &str) -> Self {
        Self::new(Code::CheckFailed, format!("examples[{position}]"), why, "correct the rule, or the example")
            .with_kind(ProblemKind::ExampleFails { position, column })
    }

    /// A rule does not fit its column.
    #[must_use]
    pub fn rule_does_not_fit(rule: &str, column: &str, why: &str, next: &str) -> Self {
        Self::new(Code::RuleInapplicable, format!("{rule} of {column}"), why, next)
            .with_kind(ProblemKind::RuleDoesNotFit { rule: rule.to_owned(), column: column.to_owned() })
    }

    /// A partition transform does not fit its column.
    #[must_use]
    pub fn transform_does_not_fit(transform: Transform, column: &str, why: &str) -> Self {
        let what = format!("partitioning by {transform} of {column}");
        Self::new(Code::RuleInapplicable, what, why, "choose another transform or column")
            .with_kind(ProblemKind::TransformDoesNotFit { transform: transform.to_string(), column: column.to_owned() })
    }

    /// A rule adds a column that the source has.
    #[must_use]
    pub fn added_column_exists(column: &str) -> Self {
        let next = "rename one of the two, or let the rule skip such tables (ifExists: skip)";
        Self::new(Code::ColumnExists, format!("added column {column}"), "the source has a column of that name", next)
            .with_kind(ProblemKind::AddedColumnExists { column: column.to_owned() })
    }

    /// The target would have a column twice.
    #[must_use]
    pub fn duplicate_column(column: &str) -> Self {
        let why = "two columns of the target would have this name (case is ignored)";
        Self::new(Code::ColumnExists, format!("column {column}"), why, "rename or drop one of the two")
            .with_kind(ProblemKind::DuplicateColumn { column: column.to_owned() })
    }

    /// A file has several columns whose names differ only in case.
    #[must_use]
    pub fn ambiguous_column(file: &str, column: &str) -> Self {
        let what = format!("{file:?} has several columns called {column:?}");
        let why = "they differ only in case, which Hive ignores";
        Self::new(Code::ColumnAmbiguous, what, why, "Rewrite the file with one of them renamed")
            .with_kind(ProblemKind::AmbiguousColumn { column: column.to_owned() })
    }

    /// A source has no table of some name. The code says whether a metastore or a folder lacks it.
    #[must_use]
    pub fn no_such_table(code: Code, why: &str, next: &str) -> Self {
        Self::new(code, "There is no such table", why, next).with_kind(ProblemKind::NoSuchTable)
    }

    /// A path is outside the connection's allowed roots.
    #[must_use]
    pub fn outside_roots(path: &impl Display) -> Self {
        let why = "with links resolved, it is outside the connection's allowed roots";
        let next = "Add its folder to allowedRoots of the connection if the data there may be migrated";
        Self::new(Code::LocationForbidden, format!("{path} may not be read"), why, next)
            .with_kind(ProblemKind::OutsideRoots)
    }

    /// The same refusal of a format, with the advice to let Spark read the table.
    #[must_use]
    pub fn for_spark(&self) -> Self {
        let advice = "Set spec.spark in the policy, so that Spark reads it (`skein docs spark`)";
        let next = crate::wording::sentence(format!("{advice}. Without Spark: {}", self.next));
        Self { next, ..self.clone() }.with_kind(ProblemKind::SparkCouldRead)
    }

    /// Another writer has changed a published table.
    #[must_use]
    pub fn target_modified(table: &TableName, why: &str) -> Self {
        let next = "Skein overwrites nothing. Undo that commit (in Spark: CALL system.rollback_to_snapshot), then resume; or let \
            `skein verify --repair` undo it. To keep it, leave the table paused, or remove spec.follow from the policy";
        Self::new(Code::TargetModified, format!("target {table} was changed by somebody else"), why, next)
    }

    /// A published table has left its catalog.
    #[must_use]
    pub fn table_dropped(table: &TableName) -> Self {
        Self::target_modified(table, "it was dropped").with_kind(ProblemKind::TableDropped { table: table.to_string() })
    }

    /// The table that was handed over is gone or damaged.
    #[must_use]
    pub fn target_not_intact(why: &str) -> Self {
        let next = "keep the old table, which may be the only copy. Restore the new table, then resume";
        Self::new(Code::TargetModified, "the table that was handed over is not intact", why, next)
            .with_kind(ProblemKind::TargetNotIntact)
    }

    /// The command of a cut-over failed.
    #[must_use]
    pub fn command_failed(action: &str, why: &str) -> Self {
        let next = "repair the command: it is run again. Or do its work by hand, then `skein cutover --confirm`";
        Self::new(Code::CutoverFailed, format!("the command's action `{action}`"), why, next)
            .with_kind(ProblemKind::CommandFailed { action: action.to_owned() })
    }

    /// Its advice, for a reader for whom Skein does not try again.
    #[must_use]
    pub fn advice_without_retry(&self) -> &str {
        self.next.trim_end_matches(RETRIES)
    }
}
