//! Entries: every fact that is recorded. New variants go to the end; changing or moving one makes stored logs unreadable.
//! Entries hold no documents: plans, evidence and readings are blobs, named here by their hash. Types in here
//! must survive a format that does not describe itself: no tagged enums, no skipped fields.

use serde::{Deserialize, Serialize};
use skein_model::data_plane::{Class, StagedTable};
use skein_model::hash::Hash256;
use skein_model::ids::{Attempt, BatchId, Generation, MigrationId, NodeId, PolicyName, SessionNo, TableName};
use skein_model::plan::{BatchTotals, KeptBatch};
use skein_model::problem::Problem;

use super::access::{PersonSession, Rights};
use super::cutover::{CutoverDecision, CutoverSettings, CutoverStep};
use super::following::{Lag, RecordedRound};
use super::members::{Seat, pool::PoolLimits, pool::PoolTarget};
use super::outbox::{QueuedMessage, Topic};
use super::protected::Protection;
use super::repositories::RepositoryOutcome;
use super::tasks::{Task, TaskEnd};
use super::views::{Audience, ViewId};

mod answer;
mod prose;

pub use super::parts::{
    AppliedPolicy, DocumentCheck, Fence, FoundSources, PlanSummary, RemovalBound, Request, RequestKey, RulesApproval,
    TransferReason, Work,
};
pub use answer::Answer;

/// One fact. Formats name it otherwise: openraft has an `Entry`, too.
///
/// In every variant, `fence` names the migration, run and epoch that the entry is valid for, and a `reason` is the
/// explanation that a person gave.
#[allow(missing_docs, reason = "the fields that many variants share are described once, above")]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "LedgerEntry")]
pub enum Entry {
    /// A node starts a session: its migrations get a higher epoch, what it had begun is over.
    SessionOpened {
        /// The node.
        node: NodeId,
        /// The session.
        session: SessionNo,
        /// What it offers.
        seat: Seat,
    },
    /// A policy was applied.
    PolicyApplied {
        /// The policy.
        policy: AppliedPolicy,
        /// The node that was asked; it owns the new migrations where no member of the fleet can.
        owner: NodeId,
        /// The caller's name for the request.
        key: Option<RequestKey>,
        reason: String,
        /// The proposal that it accepts.
        accepts: Option<super::proposals::Acceptance>,
        /// The version that the edit began from, or 0 if the policy must not exist yet. Without it, any version is replaced.
        base: Option<Generation>,
    },
    /// Preparation begins, for many at once.
    PreparationStarted(Vec<Fence>),
    /// A plan was made.
    Planned {
        fence: Fence,
        /// The plan.
        plan: PlanSummary,
        /// Batches that are done already.
        kept: Vec<KeptBatch>,
    },
    /// The dataset cannot be migrated as the policy says.
    Refused {
        fence: Fence,
        /// Blob of the refusal.
        refusal: Hash256,
        /// Its first problem.
        problem: Problem,
    },
    /// Plans were approved.
    Approved {
        /// Which.
        items: Vec<(MigrationId, Hash256)>,
        reason: String,
        /// The teams for which the actor decides. If it is empty, the policy's own team, and none that protects a source.
        teams: Vec<String>,
    },
    /// Plans were rejected.
    Rejected {
        /// Which.
        items: Vec<(MigrationId, Hash256)>,
        /// Why.
        reason: String,
        /// As for an approval.
        teams: Vec<String>,
    },
    /// A batch is handed out.
    BatchStarted {
        fence: Fence,
        /// Which.
        batch: BatchId,
        /// The number of this hand-out.
        attempt: Attempt,
        /// The node that runs it.
        runner: NodeId,
    },
    /// A batch is finished and its evidence is good.
    BatchDone {
        fence: Fence,
        /// Which.
        batch: BatchId,
        /// Which hand-out.
        attempt: Attempt,
        /// Blob of files and evidence.
        result: Hash256,
        /// Totals.
        totals: BatchTotals,
    },
    /// A batch failed.
    BatchFailed {
        fence: Fence,
        /// Which.
        batch: BatchId,
        /// Which hand-out.
        attempt: Attempt,
        /// Why.
        problem: Problem,
        /// Whether to try again.
        class: Class,
        /// Not before, milliseconds since 1970.
        retry_at: u64,
    },
    /// Other work failed.
    WorkFailed {
        fence: Fence,
        /// Which.
        work: Work,
        /// Why.
        problem: Problem,
        /// Whether to try again.
        class: Class,
        /// Not before, milliseconds since 1970.
        retry_at: u64,
    },
    /// Counts, checksums or the source differ: the migration is paused.
    Differs {
        fence: Fence,
        /// The batch, if it was one, and the hand-out.
        batch: Option<(BatchId, Attempt)>,
        /// What differs.
        problem: Problem,
        /// Blob of the evidence.
        evidence: Option<Hash256>,
    },
    /// The staged table was validated, the source is as planned: it is going to be published.
    PublishIntent {
        fence: Fence,
        /// The plan.
        plan: Hash256,
        /// The complete table.
        table: StagedTable,
        /// Blob of the commit's record, which has its evidence.
        evidence: Hash256,
        /// The rows that the commit takes out of the table.
        removed_rows: u64,
    },
    /// The target's name was seen pointing at the intended metadata file.
    Committed {
        fence: Fence,
        /// The metadata file.
        metadata_location: String,
    },
    /// A person asks for something.
    Requested {
        /// Of which migrations.
        migrations: Vec<MigrationId>,
        /// What.
        request: Request,
        reason: String,
    },
    /// A tombstone's metadata file is written.
    TombstoneStaged {
        fence: Fence,
        /// Its location.
        location: String,
    },
    /// The name points at the tombstone (or belongs to somebody else): nothing of the run is visible, nor will be.
    Withdrawn {
        fence: Fence,
        /// Whether the tombstone stands.
        tombstone: bool,
        /// It may be taken away at this time, milliseconds since 1970.
        until: u64,
    },
    /// The published table is not what was published any more: it stays.
    WithdrawRefused {
        fence: Fence,
        /// Why.
        problem: Problem,
    },
    /// The tombstone was taken away.
    TombstoneReleased { fence: Fence },
    /// Files that nothing refers to were removed.
    Collected {
        fence: Fence,
        /// Files.
        files: u64,
        /// Bytes.
        bytes: u64,
    },
    /// A batch comes back unfinished, for a reason that is not its own: nothing counts as tried.
    BatchReturned {
        fence: Fence,
        /// Which.
        batch: BatchId,
        /// Which hand-out.
        attempt: Attempt,
    },
    /// Sessions ended without a word: what these nodes owned goes to others with a higher epoch.
    SessionsExpired {
        /// Which.
        sessions: Vec<(NodeId, SessionNo)>,
        /// Many went silent at once: no batch is blamed for it.
        mass: bool,
    },
    /// A node says goodbye.
    SessionClosed {
        /// The node.
        node: NodeId,
        /// The session.
        session: SessionNo,
    },
    /// Migrations change their owner, who consents.
    Transferred {
        /// Which, as the owner knows them.
        items: Vec<Fence>,
        /// The new owner.
        to: NodeId,
        /// Why.
        reason: TransferReason,
    },
    /// A join token was made.
    JoinTokenIssued {
        /// SHA-256 of its secret.
        token: Hash256,
        /// It is of no use from this time on, milliseconds since 1970.
        expires_at: u64,
        reason: String,
        /// Its bounds, if it admits many nodes into the pool.
        pool: Option<PoolLimits>,
    },
    /// A join token is of no use any more.
    JoinTokenRevoked {
        /// SHA-256 of its secret.
        token: Hash256,
        reason: String,
    },
    /// A node joins.
    MemberAdmitted {
        /// The node.
        node: NodeId,
        /// SHA-256 of the secret of its join token.
        token: Hash256,
        /// Where its node-to-node endpoint is.
        address: String,
    },
    /// A node whose ledger was lost is going to come back under another id: with its first session that takes the place of the old one.
    MemberReplaced {
        /// Whom it was.
        old: NodeId,
        /// Who it is.
        new: NodeId,
        /// Where its node-to-node endpoint is.
        address: String,
    },
    /// A node shall own nothing (or may again).
    DrainRequested {
        /// The node.
        node: NodeId,
        /// Whether it shall be drained.
        drain: bool,
        reason: String,
    },
    /// A node is no member any more; its credentials are refused from now on.
    MemberRemoved {
        /// The node.
        node: NodeId,
        reason: String,
    },
    /// An alert was delivered.
    AlertDelivered {
        /// The incident.
        incident: Hash256,
        /// That it is over was told.
        resolved: bool,
    },
    /// A token was made with which a person or a program calls.
    AccessTokenIssued {
        /// SHA-256 of its text.
        token: Hash256,
        /// What its holder is called in histories.
        name: String,
        /// What it allows.
        rights: Rights,
        /// It is of no use from this time on, milliseconds since 1970.
        expires_at: Option<u64>,
        reason: String,
    },
    /// An access token is of no use any more.
    AccessTokenRevoked {
        /// SHA-256 of its text.
        token: Hash256,
        reason: String,
    },
    /// Access tokens were used within the last hour.
    AccessTokensUsed(Vec<Hash256>),
    /// A person signed in with a token: a browser calls in its name from now on.
    SignedIn {
        /// SHA-256 of what the browser keeps.
        session: Hash256,
        /// What the token's holder is called.
        name: String,
        /// What it allows.
        rights: Rights,
        /// SHA-256 of the token's text, if the ledger has it: the session ends with the token.
        token: Option<Hash256>,
        /// The session ends at this time, milliseconds since 1970.
        expires_at: u64,
    },
    /// A person signed out.
    SignedOut {
        /// SHA-256 of what the browser kept.
        session: Hash256,
    },
    /// Somebody gave a name to what a list shows, or changed what that name stands for.
    ViewSaved {
        /// The name.
        name: String,
        /// The query of the list's address.
        query: String,
        /// Who finds it.
        audience: Audience,
    },
    /// A view was deleted.
    ViewDeleted {
        /// Which.
        view: ViewId,
    },
    /// The oldest records of the audit log were written into a blob, and are kept there alone from now on.
    AuditSealed {
        /// The sequence number of the last of them.
        last: u64,
        /// The blob.
        blob: Hash256,
    },
    /// The leader decided about the pool, or the fleet's size changed.
    Scaled(PoolTarget),
    /// A node's configuration gives it another name.
    NodeNamed {
        /// The node.
        node: NodeId,
        /// The name.
        name: Option<String>,
    },
    /// A person signed in at the identity provider.
    PersonSignedIn {
        /// SHA-256 of what their browser or terminal keeps.
        session: Hash256,
        /// SHA-256 of the attempt's secret. One attempt opens one session.
        attempt: Hash256,
        /// Who it is.
        person: Box<PersonSession>,
    },
    /// Sessions of one person end.
    PersonSignedOut {
        /// The person.
        name: String,
        /// Which.
        sessions: Vec<Hash256>,
        /// Why.
        reason: String,
    },
    /// People are going to be told of incidents.
    MessagesQueued {
        /// The incidents, each with its time.
        incidents: Vec<(Topic, u64)>,
        /// One message for each recipient whose rule asks for some of them.
        messages: Vec<QueuedMessage>,
    },
    /// A receiver took a message.
    MessageSent {
        /// Which.
        message: Hash256,
    },
    /// A poll found work for a round.
    RoundOpened {
        fence: Fence,
        /// Blob of the partitions that have settled.
        settled: Hash256,
        /// When the poll began, milliseconds since 1970.
        polled_at: u64,
        /// The lag that the poll found.
        lag: Lag,
    },
    /// A round ends.
    RoundClosed {
        fence: Fence,
        /// Its record. Absent if it changed neither the table nor the index.
        recorded: Option<RecordedRound>,
        /// Partitions that still differ from the source. Absent if the round was given up.
        behind: Option<u32>,
    },
    /// Somebody asks for a round now.
    SyncRequested {
        /// Of which migrations.
        migrations: Vec<MigrationId>,
        /// Whether writers may still be running, so that a followed table keeps to its `settle`.
        only_settled: bool,
    },
    /// A poll found another lag than is recorded.
    LagChanged {
        fence: Fence,
        /// The lag.
        lag: Lag,
    },
    /// The source or the target changed under a run that tolerates it. The next run keeps the batches that it can.
    Replanned {
        fence: Fence,
        /// The hand-out that met the change, if it was one.
        batch: Option<(BatchId, Attempt)>,
        /// What changed.
        why: String,
    },
    /// The first plan of a followed table waits for partitions to settle.
    Postponed {
        fence: Fence,
        /// Until when, milliseconds since 1970.
        until: u64,
        /// For which partitions.
        why: String,
    },
    /// New tables match a policy with `follow`.
    TablesFound {
        /// The policy.
        policy: PolicyName,
        /// The generation that selected them.
        generation: Generation,
        /// The new datasets and their targets.
        datasets: Vec<(TableName, TableName)>,
        /// Hash of the whole selection, so that applying the same policy again changes nothing.
        selection: Hash256,
    },
    /// Somebody, or a schedule, asks for a task.
    TaskRequested {
        /// Of which migrations.
        migrations: Vec<MigrationId>,
        /// What.
        task: Task,
        reason: String,
    },
    /// A task's round ends without a snapshot.
    TaskEnded {
        fence: Fence,
        /// How.
        end: Box<TaskEnd>,
    },
    /// The source of a table that was handed over has changed. The migration is paused.
    WrittenLate {
        fence: Fence,
        /// Fingerprint of the changes.
        late: u64,
        /// It names the partitions.
        problem: Problem,
        /// The late files that the same listing found. `None` before format 9, and if the source could not be listed.
        files: Option<Box<super::late_files::LateFiles>>,
    },
    /// Somebody asks for a cut-over.
    CutoverRequested {
        /// Tables of one policy.
        migrations: Vec<MigrationId>,
        /// The policy's rules.
        settings: CutoverSettings,
        reason: String,
    },
    /// A person decides about a cut-over.
    CutoverDecided {
        /// Which.
        number: u64,
        /// Its tables.
        migrations: Vec<MigrationId>,
        /// What.
        decision: CutoverDecision,
        reason: String,
        /// In an approval: the head of each open pull request as the approver saw it, by repository.
        commits: std::collections::BTreeMap<String, String>,
    },
    /// The leader moves a cut-over on.
    CutoverAdvanced {
        /// Which.
        number: u64,
        /// Its tables.
        migrations: Vec<MigrationId>,
        /// The turn at which this was decided.
        turn: u64,
        /// The next step. The present one, if only the problem is new.
        to: CutoverStep,
        /// Why it does not go straight on.
        problem: Option<Problem>,
    },
    /// The agent has made a proposal, or begins to work on a wish.
    ProposalMade {
        /// The proposal.
        proposal: Box<super::proposals::AgentProposal>,
        /// The one whose place it takes.
        replaces: Option<u64>,
    },
    /// A person does not want a proposal.
    ProposalDismissed { proposal: u64, reason: String },
    /// A person says whether anomalies of a table are expected.
    AnomaliesMarked {
        /// Its migration.
        migration: MigrationId,
        /// Which.
        patterns: Vec<skein_model::anomaly::Pattern>,
        /// False raises them again.
        expected: bool,
        reason: String,
    },
    /// The leader reports on a data catalog's outbox.
    Exported {
        /// The catalog's name in the configuration.
        catalog: String,
        /// The fact.
        step: super::exports::ExportStep,
    },
    /// A receiver refuses a message for good.
    MessageRefused { message: Hash256 },
    /// A scan tells which code uses a policy's tables.
    ConsumersReported { policy: PolicyName, report: crate::consumers::ConsumersReport },
    /// An assessment has counted whole databases.
    Assessed { databases: Vec<crate::assessed::AssessedDatabase> },
    /// A comparison has come to its verdict.
    Compared {
        fence: Fence,
        /// The verdict.
        verified: Box<super::tasks::Verified>,
        /// Present unless the table is equal.
        problem: Option<Problem>,
    },
    /// A listing found other late files than are recorded. The migration keeps its phase.
    LateFilesListed {
        fence: Fence,
        /// The files that have not been copied.
        files: Box<super::late_files::LateFiles>,
    },
    /// The leader found that documents are missing, or are available again.
    DocumentsChecked(Box<DocumentCheck>),
    /// A job met an outage, or a poll no longer does.
    Outage(Fence, super::outage::OutageChange),
    /// A validation leaves its reading to batches.
    ChecksPlanned(Fence, Box<super::migration::checking::PlannedChecks>),
    /// Between two rounds, the owner has stored the table's index in pages. The hash is that of their root.
    IndexStored(Fence, Hash256),
    /// A node has logged warnings or errors about migrations.
    WarningsLogged(NodeId, Box<super::logs::LoggedWarnings>),
    /// A query history is imported, or forgotten.
    UsageReported(Box<crate::usage::UsageReport>),
    /// A validation has found a removal that a person must approve. The finished batches stay.
    ApprovalAsked(Fence, Box<RulesApproval>),
    /// A node states its connections and masking keys.
    Declared(NodeId, Box<crate::definitions::Declaration>),
    /// The leader has found other faults of a node's host than were recorded.
    FaultsFound(NodeId, Vec<crate::members::HostFault>),
    /// A person approves or rejects the pending version of a policy, which must still be this generation.
    VersionDecided { policy: PolicyName, generation: Generation, approve: bool, reason: String },
    /// The actor was given rows of a table.
    RowsRead { policy: Option<PolicyName>, subject: String },
    /// A node has read the plans of migrations whose sources the ledger needs to know.
    SourcesFound(Vec<FoundSources>),
    /// Another ledger of `skein copy` has these masks. Their connection is named after that ledger, so only their places match.
    MasksInherited(Vec<Protection>),
    /// A person asks to revert all of these tables, or none. The other tables of their cut-overs stay cut over.
    RevertRequested {
        migrations: Vec<MigrationId>,
        /// The writes that the person gives up.
        given_up: std::collections::BTreeMap<MigrationId, super::tasks::GivenUp>,
        reason: String,
    },
    /// A node has polled or scanned a repository. It is refused unless `turn` is that of the repository's record.
    RepositoryFollowed { policy: PolicyName, repository: String, turn: u64, outcome: Box<RepositoryOutcome> },
    /// A person answers the question with this id. `choice` is an index into its choices.
    CodeQuestionAnswered { policy: PolicyName, repository: String, question: String, choice: u32, reason: String },
    /// The fleet cannot request the cut-over for a policy's slot, or can again.
    CutoverPostponed { policy: PolicyName, problem: Option<Problem> },
}
