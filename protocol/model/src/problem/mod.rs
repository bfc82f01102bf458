//! What went wrong, in the form that people and programs get it: a stable code, what, which dataset,
//! why, and what to do next.
//!
//! Holds: [`Problem`] and [`Code`]. Every code has a page under `docs/errors/`.

mod advice;
mod kind;
mod shortening;

use std::fmt;

use schemars::JsonSchema;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::wording;
pub use kind::{ProblemKind, Tolerance};
pub use shortening::shorten;

macro_rules! codes {
    ($($(#[$doc:meta])* $name:ident = $text:literal,)*) => {
        /// A stable code; its page is `docs/errors/CODE.md`. Codes are added, never renamed.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
        #[derive(derive_more::Display)]
        pub enum Code {
            $($(#[$doc])* #[serde(rename = $text)] #[display($text)] $name,)*
        }

        impl Code {
            /// All codes, in the order of their definition.
            pub const ALL: &'static [Code] = &[$(Code::$name,)*];

            /// The code as text.
            #[must_use]
            pub fn as_str(self) -> &'static str {
                match self { $(Code::$name => $text,)* }
            }
        }

        /// Embeds the page of each code, in the order of [`Code::ALL`], from a folder relative to the calling file.
        ///
        /// It is a macro so that editing a page rebuilds only the crate that prints it.
        #[macro_export]
        macro_rules! error_pages {
            ($folder:literal) => { &[$(include_str!(concat!($folder, "/", $text, ".md")),)*] };
        }
    };
}

codes! {
    // Requests and policies.
    /** The policy document has errors; each is listed with line and column. */ PolicyInvalid = "POLICY_INVALID",
    /** A connection is not in the node's configuration. */ ConnectionUnknown = "CONNECTION_UNKNOWN",
    /** A connection is of another kind than its place needs. */ ConnectionKind = "CONNECTION_KIND",
    /** A location lies outside the connection's allowed roots. */ LocationForbidden = "LOCATION_FORBIDDEN",
    /** The selection matches no dataset. */ NothingSelected = "NOTHING_SELECTED",
    /** The request is malformed. */ RequestInvalid = "REQUEST_INVALID",
    /** No token, or a wrong one. */ Unauthorized = "UNAUTHORIZED",
    /** No such policy, migration, plan or blob. */ NotFound = "NOT_FOUND",
    /** The migration's phase does not allow this. */ WrongPhase = "WRONG_PHASE",
    /** An approval names another plan than the present one. */ PlanChanged = "PLAN_CHANGED",
    /** The entry came from an epoch, run or attempt that is over. */ Stale = "STALE",
    /** The node cannot record facts at the moment. */ LedgerUnavailable = "LEDGER_UNAVAILABLE",
    /** The node is stopping. */ ShuttingDown = "SHUTTING_DOWN",
    // Inspection and planning.
    /** The table's folder does not exist or cannot be read. */ SourceUnreadable = "SOURCE_UNREADABLE",
    /** The table's format cannot be migrated. */ FormatUnsupported = "FORMAT_UNSUPPORTED",
    /** It is a view, or another kind of object without files. */ NotATable = "NOT_A_TABLE",
    /** The table is bucketed or has another layout that is not supported. */ LayoutUnsupported = "LAYOUT_UNSUPPORTED",
    /** A column's type cannot be migrated. */ TypeUnsupported = "TYPE_UNSUPPORTED",
    /** Data files disagree about a column, or with the description. */ SchemaConflict = "SCHEMA_CONFLICT",
    /** Two columns differ by case only. */ ColumnAmbiguous = "COLUMN_AMBIGUOUS",
    /** A rule names a column that the dataset does not have. */ ColumnMissing = "COLUMN_MISSING",
    /** A rule would make a column twice. */ ColumnExists = "COLUMN_EXISTS",
    /** A rule cannot be applied to this dataset. */ RuleInapplicable = "RULE_INAPPLICABLE",
    /** Nothing describes the table's columns and it has no data file to tell them. */ NoSchema = "NO_SCHEMA",
    /** A name under the target's naming template is not allowed. */ TargetNameInvalid = "TARGET_NAME_INVALID",
    /** A table stands under the target's name already. */ TargetExists = "TARGET_EXISTS",
    /** Two datasets would be published under one name. */ TargetCollision = "TARGET_COLLISION",
    /** Folder names do not fit the table's partition columns. */ PartitionLayout = "PARTITION_LAYOUT",
    /** The table description is not readable. */ DescriptionInvalid = "DESCRIPTION_INVALID",
    // Execution.
    /** Files were added, removed or replaced since the plan. */ SourceChanged = "SOURCE_CHANGED",
    /** A data file is damaged. */ FileDamaged = "FILE_DAMAGED",
    /** A value cannot be read as its column's type. */ ValueInvalid = "VALUE_INVALID",
    /** A value cannot be cast as the policy says. */ CastFailed = "CAST_FAILED",
    /** An expression failed on a row. */ ExpressionFailed = "EXPRESSION_FAILED",
    /** No space is left where files are staged. */ DiskFull = "DISK_FULL",
    /** Memory limit reached. */ MemoryExceeded = "MEMORY_EXCEEDED",
    /** Reading or writing failed. */ Io = "IO",
    /** Work was interrupted before it had a result. */ Interrupted = "INTERRUPTED",
    /** A defect in Skein. */ Internal = "INTERNAL",
    // Validation and publish.
    /** Counts or checksums differ. */ Difference = "DIFFERENCE",
    /** A check of the policy is not true of the target. */ CheckFailed = "CHECK_FAILED",
    /** A tolerance of the policy is exceeded. */ ToleranceExceeded = "TOLERANCE_EXCEEDED",
    /** A staged file is missing or differs from what was recorded. */ StagedFileChanged = "STAGED_FILE_CHANGED",
    /** The catalog cannot be reached or did not answer. */ CatalogUnavailable = "CATALOG_UNAVAILABLE",
    /** Another table stands under the target's name. */ TargetTaken = "TARGET_TAKEN",
    /** The published table was changed since; it is not withdrawn. */ TargetModified = "TARGET_MODIFIED",
    /** All attempts are used up. */ AttemptsExhausted = "ATTEMPTS_EXHAUSTED",
    /** A batch took its node down again and again. */ Poison = "POISON",
    /** A person asked for it. */ ByRequest = "BY_REQUEST",
    // The fleet. Codes are stored by their position: new ones go to the end.
    /** A join token is not known, used up, expired or revoked. */ JoinRefused = "JOIN_REFUSED",
    /** No such node in the fleet. */ NodeUnknown = "NODE_UNKNOWN",
    /** The node was removed from the fleet. */ NodeRemoved = "NODE_REMOVED",
    /** The node has no session: it acts for nobody until it has one. */ NoSession = "NO_SESSION",
    /** The peer cannot be reached. */ PeerUnreachable = "PEER_UNREACHABLE",
    /** The node has no free slot. */ NodeBusy = "NODE_BUSY",
    /** No node that holds the certificate authority can be reached. */ AuthorityUnavailable = "AUTHORITY_UNAVAILABLE",
    /** A frame from the network is malformed or too large. */ FrameInvalid = "FRAME_INVALID",
    /** A connection fails again and again; work on it rests for a while. */ ConnectionResting = "CONNECTION_RESTING",
    /** Something that must always be true was found not to be. */ InvariantBroken = "INVARIANT_BROKEN",
    /** The process that read a source's files ended before it was done. */ WorkerDied = "WORKER_DIED",
    /** The caller's roles or teams do not allow this. */ Forbidden = "FORBIDDEN",
    /** The identity provider cannot be reached, or its answer cannot be used. */ IdentityProviderUnavailable = "IDENTITY_PROVIDER_UNAVAILABLE",
    /** A followed table is further behind its source than its policy allows. */ Lagging = "LAGGING",
    /** The source of a table that was handed over has been written again. */ LateWrite = "LATE_WRITE",
    /** A cut-over could not go on, or a step of it failed. */ CutoverFailed = "CUTOVER_FAILED",
    /** A partition is unlike its table's history. */ Anomaly = "ANOMALY",
    /** Spark cannot be reached, or a statement failed there. */ SparkFailed = "SPARK_FAILED",
    /** No reachable node has a plan or evidence that the ledger refers to. */ DocumentMissing = "DOCUMENT_MISSING",
    /** A value depends on a setting that is not given, such as the encoding or the writer's time zone. */ SettingNeeded = "SETTING_NEEDED",
    /** Reading loses data, and nobody has accepted that. */ LossNotAccepted = "LOSS_NOT_ACCEPTED",
    /** A masked table has clear values that Skein may not remove. */ ClearValuesRemain = "CLEAR_VALUES_REMAIN",
}

impl Code {
    /// The code that is written as `text`.
    #[must_use]
    pub fn named(text: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|code| code.as_str() == text)
    }
}

/// One problem, complete enough to act upon.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema, thiserror::Error)]
#[error("{code}: {what}{}: {why}. {next}", .dataset.as_ref().map(|d| format!(" ({d})")).unwrap_or_default())]
pub struct Problem {
    /// Stable code.
    pub code: Code,
    /// The thing that failed.
    pub what: String,
    /// The dataset that it concerns.
    pub dataset: Option<String>,
    /// Why it failed.
    pub why: String,
    /// The next step.
    pub next: String,
    /// What exactly went wrong, for programs. Many problems have only their code.
    #[serde(default, rename = "kind")]
    #[schemars(skip_serializing_if = "Option::is_none")]
    pub stated_kind: Option<Box<ProblemKind>>,
}

/// JSON leaves an absent kind out. A frame has no names, so it must have every field.
impl Serialize for Problem {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { code, what, dataset, why, next, stated_kind } = self;
        let has_kind = stated_kind.is_some() || !serializer.is_human_readable();
        let mut fields = serializer.serialize_struct("Problem", 5 + usize::from(has_kind))?;
        fields.serialize_field("code", code)?;
        fields.serialize_field("what", what)?;
        fields.serialize_field("dataset", dataset)?;
        fields.serialize_field("why", why)?;
        fields.serialize_field("next", next)?;
        if has_kind {
            fields.serialize_field("kind", stated_kind)?;
        }
        fields.end()
    }
}

impl Problem {
    /// The ledger's advice on a request in the wrong phase. Its answers are part of the folded state, so it must not be reworded.
    pub const WRONG_PHASE_ADVICE: &str = "look at its present state and ask for what that phase allows";

    /// A refusal of the ledger, with the advice that a person is shown.
    #[must_use]
    pub fn shown(mut self) -> Self {
        if self.next == Self::WRONG_PHASE_ADVICE {
            "check the table's state and its next step with `skein show TABLE`".clone_into(&mut self.next);
        }
        self
    }

    /// A problem that concerns no single dataset (yet; see [`Problem::of`]).
    pub fn new(code: Code, what: impl Into<String>, why: impl Into<String>, next: impl Into<String>) -> Self {
        Self {
            code,
            what: wording::sentence(what),
            dataset: None,
            why: wording::sentence(why),
            next: wording::sentence(next),
            stated_kind: None,
        }
    }

    /// A state that only a bug in Skein can cause.
    pub fn bug(what: impl Into<String>, why: impl Into<String>) -> Self {
        Self::new(Code::Internal, what, why, "report this bug")
    }

    /// What failed and why, without the code and the advice.
    #[must_use]
    pub fn brief(&self) -> String {
        format!("{}: {}", self.what, self.why)
    }

    /// The same problem, with the facts that programs decide on.
    #[must_use]
    pub fn with_kind(mut self, kind: ProblemKind) -> Self {
        self.stated_kind = Some(Box::new(kind));
        self
    }

    /// Its kind, if it has one.
    #[must_use]
    pub fn kind(&self) -> Option<ProblemKind> {
        self.stated_kind.as_deref().cloned()
    }

    /// Gives a problem that was stored before format 9 its kind.
    pub fn recover_kind(&mut self) {
        if self.stated_kind.is_none() {
            self.stated_kind = skein_older::problems::kind(self.code.as_str(), &self.what, &self.why, &self.next);
        }
    }

    /// See [`hide_quoted_values`](crate::shown::hide_quoted_values). Only the reason ever had values.
    pub fn hide_quoted_values(&mut self) {
        crate::shown::hide_quoted_values(&mut self.why);
    }

    /// Decodes the problems of a stored document, which may be of any release.
    pub(crate) fn deserialize_stored<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Self>, D::Error> {
        let mut problems = Vec::<Self>::deserialize(deserializer)?;
        problems.iter_mut().for_each(Self::recover_kind);
        Ok(problems)
    }

    /// The same problem, said of `dataset`.
    #[must_use]
    pub fn of(mut self, dataset: &impl fmt::Display) -> Self {
        self.dataset = Some(dataset.to_string());
        self
    }
}
