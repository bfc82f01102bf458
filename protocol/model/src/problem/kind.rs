//! The facts about a problem that programs decide on, beyond its code.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Code, Problem};
use crate::loss::LossQuestion;

/// What exactly went wrong. Only problems that a program tells apart within their code have a kind.
///
/// A kind holds names from schemas and policies, and counts. It never holds a path or a value, which may have to be hidden.
// Kinds are stored by their position: new ones go to the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
#[expect(missing_docs, reason = "each variant's sentence names its fields")]
pub enum ProblemKind {
    /// The source has no table of this name.
    NoSuchTable,
    /// A location is outside the connection's allowed roots.
    OutsideRoots,
    /// An object is in an archive storage class.
    Archived,
    /// A table has a folder that is not a partition, and `subfolders` would read it.
    Subfolder,
    /// A file has several columns whose names differ from `column` only in case.
    AmbiguousColumn { column: String },
    /// Skein has no reader for the table, and `spec.spark` would let Spark read it.
    SparkCouldRead,
    /// The table's format is refused for a reason that holds for Spark too.
    UnreadableForSpark,
    /// The `rule` with this key, such as `rename`, is about a `column` that the table lacks, or reads one.
    RuleLacksColumn { rule: String, column: String },
    /// The `check` with this label reads a column that the table lacks.
    CheckLacksColumn { check: String },
    /// The `keepOne` rule at this `position` of `spec.clean` names a column that the table lacks.
    KeepOneLacksColumn { position: usize },
    /// The example at this `position` of `spec.examples` names a column that the table lacks.
    ExampleLacksColumn { position: usize },
    /// The rules give another result than the example at this `position`, first in `column`.
    ExampleFails { position: usize, column: Option<String> },
    /// The `rule` with this key does not fit the type of its `column`.
    RuleDoesNotFit { rule: String, column: String },
    /// Iceberg has no such partition `transform` for the type of `column`.
    TransformDoesNotFit { transform: String, column: String },
    /// A rule adds a `column` that the source has.
    AddedColumnExists { column: String },
    /// The target would have this `column` twice.
    DuplicateColumn { column: String },
    /// The cast or the expression that gives the target's `column` fails.
    ColumnFails { column: String },
    /// `count` rows, or strings of `column`, are more than the `tolerance` allows. `percent` is their share as a decimal number.
    ToleranceExceeded { tolerance: Tolerance, column: Option<String>, percent: String, count: u64 },
    /// No value in the files fits the type of the target's `column`. The cause may be a wrong separator of a text table.
    OnlyNulls { column: String, has_other_separator: bool },
    /// All attempts are used up. `last` is the code of the last failure.
    Exhausted { last: Code },
    /// The catalog denies the caller a right.
    CatalogForbids,
    /// The published `table` has left its catalog.
    TableDropped { table: String },
    /// The table that was handed over is gone or damaged, so its source must not be retired.
    TargetNotIntact,
    /// The command of a cut-over failed at this `action`.
    CommandFailed { action: String },
    /// A join token is unknown, used, revoked or expired.
    TokenUnusable,
    /// The pool has as many nodes as its join token allows.
    PoolFull,
    /// The table waits for the answers to these `questions`, one for each kind of loss.
    Losses { questions: Vec<LossQuestion> },
    /// `keepOne` or an upsert would remove a row whose key has a null.
    NullKeys,
    /// A policy was changed or created after the version that an edit began from. `newest` is its version now.
    StaleBase { newest: u32 },
    /// A load would write clear values into a column that its table masks.
    UnmaskedLoad,
    /// A store, catalog or metastore does not accept the connection's credentials, or needs some. The table is paused at once.
    CredentialsRefused,
    /// A service asks for fewer requests. The table waits, and uses no attempt.
    Throttled,
}

impl ProblemKind {
    /// The name in it that may have any length.
    pub(super) fn name_mut(&mut self) -> Option<&mut String> {
        match self {
            Self::AmbiguousColumn { column: name }
            | Self::RuleLacksColumn { column: name, .. }
            | Self::CheckLacksColumn { check: name }
            | Self::RuleDoesNotFit { column: name, .. }
            | Self::TransformDoesNotFit { column: name, .. }
            | Self::AddedColumnExists { column: name }
            | Self::DuplicateColumn { column: name }
            | Self::ColumnFails { column: name }
            | Self::OnlyNulls { column: name, .. }
            | Self::TableDropped { table: name } => Some(name),
            Self::ExampleFails { column, .. } | Self::ToleranceExceeded { column, .. } => column.as_mut(),
            Self::NoSuchTable
            | Self::OutsideRoots
            | Self::Archived
            | Self::Subfolder
            | Self::SparkCouldRead
            | Self::UnreadableForSpark
            | Self::KeepOneLacksColumn { .. }
            | Self::ExampleLacksColumn { .. }
            | Self::Exhausted { .. }
            | Self::CatalogForbids
            | Self::TargetNotIntact
            | Self::CommandFailed { .. }
            | Self::TokenUnusable
            | Self::PoolFull
            | Self::NullKeys
            | Self::StaleBase { .. }
            | Self::UnmaskedLoad
            | Self::CredentialsRefused
            | Self::Throttled
            | Self::Losses { .. } => None,
        }
    }
}

impl LossQuestion {
    /// The questions for which a table is paused. Other problems have none.
    #[must_use]
    pub fn of(problem: &Problem) -> &[Self] {
        match problem.stated_kind.as_deref() {
            Some(ProblemKind::Losses { questions }) => questions,
            _ => &[],
        }
    }
}

/// A limit in percent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Tolerance {
    /// Rows that are removed as duplicates.
    Removed,
    /// Rows that the filter removes.
    Filtered,
    /// Rows that go to the table of rejects.
    Rejected,
    /// Strings with bytes that are no characters.
    InvalidUtf8,
}
