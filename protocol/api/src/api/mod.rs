//! The HTTP API's types: what the command line, the console and other programs send and get. JSON, camelCase.
//!
//! Holds: requests, answers, pages, problem documents. Not here: routes and handlers (the node).

mod access;
mod actions;
mod approvals;
mod audit;
mod bulk;
mod connections;
mod events;
mod fleet;
mod listing;
mod logs;
mod messages;
mod migrations;
mod next_step;
mod policies;
mod proposals;
mod quarantine;
mod reports;
mod views;

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::migration::Phase;
use skein_model::ids::NodeId;
use skein_model::problem::Code;
use skein_policy::PolicyError;

pub use access::sign_in::{DeviceAnswer, DevicePoll, DeviceStart, DeviceState, SignedOut};
pub use access::{
    AccessTokenRequest, AccessTokenRow, AccessTokenState, IssuedAccessToken, MAX_ACCESS_TOKEN_SECONDS, PortalRow,
    RevokeQuery, WhoAmI,
};
pub use actions::{
    AcceptLossRequest, Action, ActionAnswer, ActionRequest, ApprovalCount, DecidedVersion, DecisionRequest,
    OfferedAction, PlanDecision, RefusedAction, Seen, Verb, VersionDecision,
};
pub use approvals::{ApprovalFilter, ApprovalRow, DifferenceQuery};
pub use audit::{AuditFilter, AuditHeadQuery, AuditPage};
pub use bulk::{IncompleteTable, Preview, PreviewRequest, Refusals};
pub use connections::{ConnectionRow, SourceTable, TableFilter, TableSize};
pub use events::{
    EVENT_STREAM, Event, EventFilter, EventKind, EventMigration, EventPage, GAP_EVENT, Gap, LAST_EVENT_ID,
    SHOWN_MIGRATIONS, Transfer, TransferCause,
};
pub use fleet::bottleneck::{BottleneckCause, FleetBottleneck, TimeShare, WaitingTables};
pub use fleet::demand::FleetDemand;
pub use fleet::health::{FleetCause, FleetCauseKind};
pub use fleet::history::{FleetHistory, HistoryQuery, HistorySpan, NodeUsage, Usage};
pub use fleet::{
    DEFAULT_TOKEN_SECONDS, Digest, DrainRequest, FleetView, JoinToken, MAX_TOKEN_SECONDS, NodeDetail, NodeRole,
    NodeRow, RemoveQuery, RevokedToken, TokenRequest, TokenRow,
};
pub use listing::{
    Facet, FacetName, FacetValue, Facets, Filter, ListState, MAX_FACET_VALUES, MAX_WORDS, NotASort, Sort, SortKey,
    encoded, join_values, split_values,
};
pub use logs::{DEFAULT_LOG_LINES, LogQuery, MAX_LOG_LINES, MigrationLog, NodeLogLine, SilentNode};
pub use messages::{MessageTest, MessageTests, ReceiverTest};
pub use migrations::anomalies::{Anomalies, AnomalyCause, AnomalyRow, ExpectRequest, ScoredRun};
pub use migrations::condition::{Actor, Condition, ConditionGroup, WorkOutcome};
pub use migrations::cutover::{
    CutoverDecisionRequest, CutoverRequest, CutoverStepView, CutoverTable, CutoverView, HandoverRequest,
    HandoverStatus, PullView, RetirementQuery, RetirementResultsRequest, SlotView,
};
pub use migrations::evidence_rows::{EvidenceRows, SkippedComparisons, accounts};
pub use migrations::missing_rows::MissingRows;
pub use migrations::revert::{OtherTables, RevertRequest, RevertTable, RevertView};
pub use migrations::rounds::{
    BehindTable, FollowStatus, LateRequest, PlanQuery, RoundRemoval, RoundRow, RoundsQuery, SyncRequest, UnchangedTable,
};
pub use migrations::traffic::{ConnectionTraffic, TrafficReport};
pub use migrations::verification::{RollbackPreview, RollbackRequest, VerificationStatus, VerifyRequest};
pub use migrations::{
    BatchRow, MigrationDetail, MigrationRow, OutsiderProof, ReaderHint, Report, StoryItem, TableOutline,
};
pub(crate) use next_step::is_plain_name;
pub use next_step::{NextKind, NextStep};
pub use policies::diff::{DiffGroup, DiffKind, DiffLine, DiffOverview, DiffSign, PlanDiff};
pub use policies::versions::{
    AffectedTables, GenerationRow, GivenApproval, PendingVersion, policy_rejection, table_rejection, version_summary,
};
pub use policies::{
    ApplyAnswer, ApplyQuery, EditConflict, LintAnswer, PlanFiles, PlanFilesQuery, PlanLine, PlanTotals, PlannedDataset,
    PolicyDetail, PolicyFilter, PolicyRow, PreviewColumn, PreviewQuery, RowsPreview,
};
pub use proposals::{
    AgentRequest, MAX_WISH_CHARS, ModelExchange, ProposalBody, ProposalDecision, ProposalDetail, ProposalFilter,
    ProposalRow,
};
pub use quarantine::{
    CauseRow, EvidenceBlob, FailedBatch, QuarantineFilter, QuarantineRequest, QuarantineRow, SHOWN_BATCHES,
    SHOWN_HISTORY,
};
pub use reports::{
    CheckedTables, DatasetLine, Durations, Ends, Failures, Milestones, Moved, NulledValues, OverTime, PolicyTotals,
    Programme, Proofs, RemovedRows, ReportQuery, Summary, Totals, Volume,
};
pub use skein_decisions::retire::{NOT_RETIRED, RemovalStatements, RemovalStep, Retirement};
pub use skein_decisions::rollback::RestoredPartition;
pub use skein_decisions::round::drift::{PublishedTable, RulesEffect};
pub use skein_decisions::verify::{Finding, SampleRow, VerificationReport};
pub use skein_rpc::dial::DialFault;
pub use views::{MAX_VIEW_NAME_CHARS, MAX_VIEW_QUERY_CHARS, ViewRequest, ViewRow};

/// On every GET: with `true` the node asks the leader first, and answers with everything that was recorded before the call.
pub const CURRENT_PARAMETER: &str = "current";
/// On every answer to a GET: index of the last entry that the answering node had applied.
pub const APPLIED_INDEX_HEADER: &str = "skein-applied-index";
/// On every answer to a GET: milliseconds since the answering node last knew that it was up to date.
pub const AGE_HEADER: &str = "skein-age-millis";

/// Migrations on a page of a list, unless asked otherwise.
pub const DEFAULT_PAGE: u32 = 100;
/// Most migrations on a page: keeps an answer under a few megabytes.
pub const MAX_PAGE: u32 = 1000;

/// An error answer (RFC 9457, `application/problem+json`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProblemDocument {
    /// Names the page that explains the code.
    #[serde(rename = "type")]
    pub kind: String,
    /// The thing that failed.
    pub title: String,
    /// HTTP status.
    pub status: u16,
    /// Stable code.
    pub code: Code,
    /// The reason.
    pub detail: String,
    /// The next step.
    pub next: String,
    /// The dataset that it concerns.
    pub dataset: Option<String>,
    /// Every error of a policy document.
    #[serde(default)]
    pub errors: Vec<PolicyError>,
    /// The changes that a stale edit of a policy lacks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conflict: Option<Box<EditConflict>>,
}

/// A page of a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Page<T> {
    /// The items.
    pub items: Vec<T>,
    /// How many there are with this filter, on all pages.
    pub total: u64,
    /// Ask for the next page with it; absent on the last.
    pub next: Option<String>,
}

/// A node at a glance.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Status {
    /// The node.
    pub node: NodeId,
    /// Its version.
    pub version: String,
    /// Milliseconds since it started.
    pub up_millis: u64,
    /// Index of the last applied entry.
    pub applied_index: u64,
    /// Batches and final work that it runs at once.
    pub slots: u32,
    /// Slots in use.
    pub slots_busy: u32,
    /// Policies.
    pub policies: u32,
    /// Migrations by phase (of the policy asked for, or all), superseded ones left out.
    pub phases: BTreeMap<Phase, u32>,
    /// Batches that are done and all batches of those migrations.
    pub batches_done: u64,
    /// Published tables whose requested sync, release of held partitions or copy of late writes is not done.
    pub syncing: u32,
    /// The migrations that only compare their targets.
    pub comparisons: u32,
    /// Tables that lack rows which were written to their sources after the cut-over.
    pub lacking_rows: u32,
    /// Tables on probation that have lost whole partitions since the cut-over.
    pub lacking_partitions: u32,
    /// Tables with partitions that a rollback holds.
    pub held: u32,
    /// The rows by which the last round of each table, or else its first load, has shrunk it.
    pub rows_removed_from_tables: u64,
    /// Tables that are cut over, including the retired ones.
    pub cut_over: u32,
    /// Tables whose sources are retired.
    pub retired: u32,
    /// All batches.
    pub batches: u64,
    /// The published tables, and the rows that they hold now.
    pub lake: Option<crate::lake::LakeTotal>,
    /// Rows by the footers.
    pub rows_planned: u64,
    /// Planned migrations that `rowsPlanned` leaves out, because their files do not count their rows.
    pub uncounted: u32,
    /// Rows that first copies have read. Like the batches and bytes, they leave out cancelled and rolled-back tables.
    pub rows_in: u64,
    /// Rows that rules removed in first copies.
    pub rows_removed: u64,
    /// Rows that first copies have written.
    pub rows_out: u64,
    /// Bytes of the sources.
    pub bytes_planned: u64,
    /// Bytes written.
    pub bytes_out: u64,
    /// Estimated seconds until all that waits for nobody is through; absent when nothing is left or nobody works.
    pub ends_in_seconds: Option<u64>,
    /// A problem of the fleet or of its batches, with the cure; absent if there is none.
    pub trouble: Option<String>,
    /// Migrations that wait for a connection or a disk that is down, full or read-only. `trouble` names it.
    pub waiting_for_outages: u32,
    /// Policies whose newest version waits for an approval.
    pub pending_versions: u32,
    /// Policies whose newest version was rejected.
    pub rejected_versions: u32,
    /// Who rejected those versions, or plans that are still rejected, and why. One text for each policy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rejections: Vec<String>,
    /// The windows of partitions to which some of those migrations are limited.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub windows: BTreeSet<String>,
    /// The kinds of loss that their policies accept. A table's report has its counts.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub accepted_losses: BTreeSet<String>,
    /// Those migrations by condition and cause, the most urgent first.
    pub conditions: Vec<ConditionGroup>,
    /// How their work has ended. Absent while Skein still works on one of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome: Option<WorkOutcome>,
    /// The most urgent next step of those migrations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<NextStep>,
}

impl Status {
    /// The number of tables whose condition passes a test.
    #[must_use]
    pub fn tables_in(&self, is_wanted: impl Fn(Condition) -> bool) -> u64 {
        self.conditions.iter().filter(|group| is_wanted(group.condition)).map(|group| group.tables).sum()
    }

    /// The published tables, including those that have paused since.
    #[must_use]
    pub fn published(&self) -> u64 {
        self.lake.as_ref().map_or(0, |lake| lake.tables)
    }
}
