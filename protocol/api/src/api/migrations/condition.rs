//! The conditions that a table can be in, and what each means for people. `crate::judgement` decides which one holds.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};
use skein_model::{named_enum, shown};

use crate::api::ListState;

named_enum! {
    /// The state of a table, the most urgent first. Later releases may add conditions.
    pub enum Condition {
        /// It lacks rows that were written to its source after the cut-over.
        MissingRows = "missing-rows",
        /// Its cut-over cannot go on, or its revert is incomplete.
        CutoverHeldUp = "cutover-held-up",
        /// Its cut-over waits for an approver.
        CutoverApproval = "cutover-approval",
        /// Its cut-over waits until the team confirms that the writers are stopped.
        CutoverConfirmation = "cutover-confirmation",
        /// Its cut-over, or the revert of it, is under way.
        CutoverRuns = "cutover-runs",
        /// Its plan waits for an approval.
        Approval = "approval",
        /// It has failed permanently.
        Quarantined = "quarantined",
        /// Skein has paused it because of a finding.
        Paused = "paused",
        /// It has ended, and clear values of a masked column could not be removed.
        ClearValues = "clear-values",
        /// No reachable node has some of its plans or evidence.
        MissingDocuments = "missing-documents",
        /// It has lost whole partitions since its cut-over.
        LostPartitions = "lost-partitions",
        /// No node qualifies for its work.
        NoQualifiedNode = "no-qualified-node",
        /// It waits for a connection or a disk that is down, full or read-only.
        Outage = "outage",
        /// Skein is working on it, or will without being asked.
        Working = "working",
        /// A person has paused it.
        PausedByRequest = "paused-by-request",
        /// A rollback holds some of its partitions.
        Held = "held",
        /// It lags by more than its `maxLag`, or a cut-over was given up and its source is still missing.
        Overdue = "overdue",
        /// Scans found code that still writes its source.
        UnmovedWriters = "unmoved-writers",
        /// Its probation has ended, and its source is not retired.
        ProbationEnded = "probation-ended",
        /// It is published, and not cut over.
        Published = "published",
        /// It is cut over, and Skein watches for late writes.
        Probation = "probation",
        /// It was rolled back, rejected or refused as a view, and other policies wait for it.
        Blocking = "blocking",
        /// Its source is retired.
        Retired = "retired",
        /// It was only compared with its source, and is equal.
        Compared = "compared",
        /// It is published and no longer followed, or it is a view and has no rows to move.
        LeftOut = "left-out",
        /// It was cancelled or rolled back.
        Ended = "ended",
    }
}

named_enum! {
    /// Who must act for a table to go on.
    pub enum Actor {
        /// Skein goes on by itself.
        Skein = "skein",
        /// The team that owns the policy.
        Team = "team",
        /// A person who may approve.
        Approver = "approver",
        /// An operator of the fleet.
        Operator = "operator",
        /// Nothing is due.
        Nobody = "nobody",
    }
}

named_enum! {
    /// How the work on some tables has ended. The outcome of several tables is the first that one of them has.
    pub enum WorkOutcome {
        /// A table is quarantined.
        Quarantined = "quarantined",
        /// A table is paused.
        Paused = "paused",
        /// A plan, or a version of the policy, waits for an approval.
        Approval = "approval",
        /// A table was cancelled or rolled back, or a version of the policy was rejected.
        Ended = "ended",
        /// A table lacks rows that were written after its cut-over.
        MissingRows = "missing_rows",
        /// A rollback holds partitions.
        Held = "held",
        /// The compared tables are equal.
        Compared = "compared",
        /// The tables are published.
        Committed = "committed",
    }
}

impl Condition {
    /// Who must act.
    #[must_use]
    pub fn actor(self) -> Actor {
        match self {
            Self::Working | Self::CutoverRuns | Self::Probation => Actor::Skein,
            Self::Approval | Self::CutoverApproval => Actor::Approver,
            Self::MissingDocuments | Self::NoQualifiedNode | Self::Outage => Actor::Operator,
            Self::MissingRows
            | Self::CutoverHeldUp
            | Self::CutoverConfirmation
            | Self::Quarantined
            | Self::Paused
            | Self::ClearValues
            | Self::LostPartitions
            | Self::PausedByRequest
            | Self::Held
            | Self::Overdue
            | Self::UnmovedWriters
            | Self::ProbationEnded
            | Self::Blocking => Actor::Team,
            Self::Published | Self::Retired | Self::Compared | Self::LeftOut | Self::Ended => Actor::Nobody,
        }
    }

    /// Whether the table waits for a person, and so is in the inbox.
    #[must_use]
    pub fn needs_person(self) -> bool {
        !matches!(self.actor(), Actor::Skein | Actor::Nobody)
    }

    /// Whether the table is in an open cut-over.
    #[must_use]
    pub fn is_cutover(self) -> bool {
        matches!(self, Self::CutoverHeldUp | Self::CutoverApproval | Self::CutoverConfirmation | Self::CutoverRuns)
    }

    /// Whether something has failed, or data is at risk.
    #[must_use]
    pub fn is_grave(self) -> bool {
        matches!(
            self,
            Self::MissingRows | Self::CutoverHeldUp | Self::Quarantined | Self::ClearValues | Self::LostPartitions
        )
    }

    /// The part of a list that the table belongs to.
    #[must_use]
    pub fn list_state(self) -> ListState {
        match self {
            Self::Working | Self::CutoverRuns => ListState::Active,
            _ if self.needs_person() => ListState::Attention,
            _ => ListState::Completed,
        }
    }

    /// A sentence about so many tables that wait in this condition, without its full stop.
    #[must_use]
    pub fn sentence(self, tables: u64) -> String {
        let (one, several, rest) = match self {
            Self::MissingRows => ("table lacks", "tables lack", "rows that were written after the cut-over"),
            Self::CutoverHeldUp => ("table is", "tables are", "in a cut-over that is held up"),
            Self::CutoverApproval => ("table waits", "tables wait", "for the approval of a cut-over"),
            Self::CutoverConfirmation => ("table waits", "tables wait", "until the writers are stopped"),
            Self::Approval => ("plan waits", "plans wait", "for an approval"),
            Self::Paused | Self::PausedByRequest => ("table is", "tables are", "paused"),
            Self::ClearValues => ("earlier copy still has", "earlier copies still have", "clear values"),
            Self::MissingDocuments => ("table has", "tables have", "missing plans or evidence"),
            Self::LostPartitions => ("table has", "tables have", "lost partitions since the cut-over"),
            Self::NoQualifiedNode => ("table waits", "tables wait", "for a node that qualifies"),
            Self::Outage => ("table waits", "tables wait", "for a connection or a disk"),
            Self::Held => ("table has", "tables have", "partitions that are rolled back"),
            Self::Overdue => ("table lags behind its", "tables lag behind their", "source"),
            Self::UnmovedWriters => ("table has", "tables have", "writers that have not moved"),
            Self::ProbationEnded => ("table has ended its", "tables have ended their", "probation"),
            Self::Blocking => ("table blocks", "tables block", "other policies"),
            _ => ("table is", "tables are", self.as_str()),
        };
        format!("{} {rest}", shown::counted_as(tables, one, several))
    }
}

/// Tables that are in the same condition for the same cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConditionGroup {
    /// Their condition.
    pub condition: Condition,
    /// Their number.
    pub tables: u64,
    /// The code of their problem.
    pub code: Option<Code>,
    /// The first of them by name.
    pub names: Vec<TableName>,
    /// The problem of the first.
    pub problem: Option<Problem>,
}
