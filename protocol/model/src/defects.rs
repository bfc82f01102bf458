//! Known-bad variants: mistakes that a careless developer would have made, which the simulator must catch.
//!
//! In: the name of one of them, chosen at run time. Out: whether a site makes that mistake now. Holds: the catalogue, each
//! with what it does and which check should see it. Not here: hunting for them (`skein-simulation`).
//!
//! They exist only in a build with debug assertions. In a release build [`is`] is a constant `false`, and the compiler removes
//! the mistakes. In a debug build, one defect is chosen for a whole process; that is the only state of a process in this
//! crate, and a process of the simulator runs one seed.

/// A string that only programs with known-bad variants contain. `packaging/build` refuses a program that has it.
pub const MARKER: &str = "skein: known-bad variants are compiled into this program";

#[cfg(debug_assertions)]
#[used]
static CARRIED: &str = MARKER;

/// Whether the site that asks makes this mistake: never, in this build.
#[cfg(not(debug_assertions))]
#[must_use]
#[inline]
pub const fn is(_: Defect) -> bool {
    false
}

#[cfg(debug_assertions)]
pub use chosen::{UnknownDefect, choose, chosen, is};

#[cfg(debug_assertions)]
mod chosen {
    use std::sync::OnceLock;

    use super::Defect;

    static CHOSEN: OnceLock<Option<Defect>> = OnceLock::new();

    /// Tests that are run to see whether they notice a defect are told its name by this variable.
    const VARIABLE: &str = "SKEIN_DEFECT";

    /// No defect has this name, or another one was chosen before.
    #[derive(Debug, thiserror::Error)]
    #[error("no defect {name:?} can be chosen: it is unknown, or another was chosen already")]
    pub struct UnknownDefect {
        name: String,
    }

    /// Chooses the defect of this process, once.
    ///
    /// # Errors
    /// When there is none of this name, or another was chosen before.
    pub fn choose(name: &str) -> Result<Defect, UnknownDefect> {
        let unknown = || UnknownDefect { name: name.to_owned() };
        let defect = named(name).ok_or_else(unknown)?;
        if *CHOSEN.get_or_init(|| Some(defect)) == Some(defect) { Ok(defect) } else { Err(unknown()) }
    }

    fn named(name: &str) -> Option<Defect> {
        Defect::ALL.iter().find(|defect| defect.name() == name).copied()
    }

    /// The defect of this process.
    #[must_use]
    #[expect(clippy::disallowed_methods, reason = "a test program has no other way to be told")]
    pub fn chosen() -> Option<Defect> {
        *CHOSEN.get_or_init(|| std::env::var(VARIABLE).ok().and_then(|name| named(&name)))
    }

    /// Whether the site that asks makes this mistake.
    #[must_use]
    pub fn is(defect: Defect) -> bool {
        chosen() == Some(defect)
    }
}

macro_rules! catalogue {
    ($($variant:ident $name:literal $sentence:literal, seen by $check:literal;)*) => {
        /// A known-bad variant.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Defect {
            $(#[doc = $sentence] $variant,)*
        }

        #[cfg(debug_assertions)]
        impl Defect {
            /// All of them.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// Its name, which stays.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// What is wrong, in a sentence.
            #[must_use]
            pub fn sentence(self) -> &'static str {
                match self { $(Self::$variant => $sentence,)* }
            }

            /// What should see it.
            #[must_use]
            pub fn seen_by(self) -> &'static str {
                match self { $(Self::$variant => $check,)* }
            }
        }
    };
}

catalogue! {
    // Ledger and fencing.
    SkipEpochCheck "skip-epoch-check"
        "Entries of an owner that has been replaced are applied.", seen by "no effect of an old epoch";
    SkipRunCheck "skip-run-check"
        "Entries of a run that is over are applied to the next one.", seen by "no effect of an old run";
    StaleBatchEnd "stale-batch-end"
        "The end of any hand-out of a batch is taken, not only that of the open one.", seen by "the open attempt ends a batch";
    AttemptNumberReused "attempt-number-reused"
        "A hand-out does not use up its attempt number.", seen by "no file is written twice";
    AckBeforeFsync "ack-before-fsync"
        "Log entries are acknowledged before they are synced.", seen by "an acknowledged submit survives";
    VoteOnlyInMemory "vote-only-in-memory"
        "A vote is not written down before it is given.", seen by "replicas agree";
    LeaderDropsOwnVote "leader-drops-own-vote"
        "A leader proposes voters without itself.", seen by "everything ends";
    FailedDeviceIsLoss "failed-device-is-loss"
        "A ledger whose device fails for a moment counts as lost.", seen by "everything ends";
    NewSessionExpires "new-session-expires"
        "A new session counts as silent until its first heartbeat.", seen by "no drain loses a batch";
    VoterChangeLeftOpen "voter-change-left-open"
        "A change of voters that stopped between its two entries is never completed.", seen by "everything ends";
    TruncateOnlyInMemory "truncate-only-in-memory"
        "Conflicting log entries are removed from memory, and come back with the next start.", seen by "replicas agree";
    ProposalAppliedTwice "proposal-applied-twice"
        "A proposal that is repeated is applied again.", seen by "a repeated proposal gets its first answer";
    EffectBeforeRecord "effect-before-record"
        "A batch begins before its start is a fact.", seen by "no file is written twice";
    AckBeforeLedger "ack-before-ledger"
        "A submit is acknowledged before the ledger has it.", seen by "an acknowledged submit survives";

    // Publish.
    PublishByRebase "publish-by-rebase"
        "A commit that may have happened is made again on top of what is there, with the rows once more.", seen by "no row twice";
    PublishOverAnything "publish-over-anything"
        "Whatever stands under the target's name is replaced.", seen by "foreign tables stay";
    UnknownAsFailure "unknown-as-failure"
        "A registration without an answer counts as one that did not happen: the run ends.", seen by "no visible orphan";
    UnknownAsSuccess "unknown-as-success"
        "A registration without an answer counts as done, without a look.", seen by "committed implies visible";
    PublishBeforeIntent "publish-before-intent"
        "The name is taken as soon as the table is staged, before it is validated and intended.",
        seen by "visible implies validated";
    AdoptionDropsIntent "adoption-drops-intent"
        "An adopter forgets the open intent and validates again.", seen by "only legal transitions";
    SupersedeWithIntent "supersede-with-intent"
        "A newer policy ends migrations that are about to publish.", seen by "no visible orphan";

    // Taking back.
    CancelLeavesTable "cancel-leaves-table"
        "A cancelled migration with an open intent ends without taking the name.", seen by "no visible orphan";
    RollbackWithoutWithdrawal "rollback-without-withdrawal"
        "A rollback is recorded as done when it is asked for.", seen by "rollback restores";
    NoTombstone "no-tombstone"
        "A withdrawal frees the name at once instead of holding it against late registrations.",
        seen by "nothing late becomes visible";
    TombstoneReleasedEarly "tombstone-released-early"
        "A tombstone goes as soon as it stands.", seen by "nothing late becomes visible";
    RetryDropsIntent "retry-drops-intent"
        "A paused migration with an open intent may begin its next run.", seen by "one open intent";
    WithdrawForeign "withdraw-foreign"
        "A withdrawal replaces whatever stands under the name.", seen by "foreign tables stay";

    // Sessions and owners.
    NoSelfFence "no-self-fence"
        "A node that the leader does not answer goes on acting.", seen by "no effect of an old epoch";
    SessionKeepsEpoch "session-keeps-epoch"
        "A new session of a node takes its migrations up with the old epoch.", seen by "epochs grow";
    AdoptionKeepsEpoch "adoption-keeps-epoch"
        "A new owner goes on under the epoch of the old one.", seen by "epochs grow";
    AdoptionForgetsBatches "adoption-forgets-batches"
        "An adopter begins with all batches again.", seen by "what was recorded stays";
    ExpiredKeepsWork "expired-keeps-work"
        "What an expired node owns stays with it.", seen by "every migration has a living owner";

    // Stealing, lending, draining.
    StealWithoutEntry "steal-without-entry"
        "A victim gives migrations away by word alone and begins nothing for them any more.", seen by "everything ends";
    LendWithoutEntry "lend-without-entry"
        "A batch is lent without its start being recorded.", seen by "no file is written twice";
    DrainedTakesWork "drained-takes-work"
        "Drained nodes are given work like others.", seen by "a drained node owns nothing";
    DrainKeepsWork "drain-keeps-work"
        "A drained node hands over nothing.", seen by "a drained node owns nothing";

    // Hosts.
    DifferenceIgnored "host-difference-ignored"
        "A node gets work for a connection although its settings or its data differ from the fleet's.",
        seen by "a host that differs does no work";
    SicknessIgnored "host-sickness-ignored"
        "Every node that sends heartbeats counts as able to work.", seen by "tables leave a sick host";
    RestoreUnnoticed "host-restore-unnoticed"
        "A node whose folder was restored from a backup continues as the same member.",
        seen by "a restored node rejoins as a new one";

    // The scheduler.
    DependenciesIgnored "dependencies-ignored"
        "Batches begin although a policy that has to come first is not through.", seen by "dependencies are respected";
    LostWake "lost-wake"
        "Nobody wakes up when the time of a retry comes.", seen by "everything ends";
    LeakedSlot "leaked-slot"
        "Work that is given up keeps its slot.", seen by "everything ends";
    PriorityReversed "priority-reversed"
        "What is least urgent goes first.", seen by "priority, with bounded bypass";

    // Failures.
    RetryWithoutCounting "retry-without-counting"
        "Failed attempts are not counted.", seen by "quarantine exactly when attempts are used up";
    OneAttemptMore "one-attempt-more"
        "A batch gets one attempt more than its policy says.", seen by "quarantine exactly when attempts are used up";
    QuarantineTooEarly "quarantine-too-early"
        "The first failure ends the run.", seen by "quarantine exactly when attempts are used up";
    PoisonNeverSeen "poison-never-seen"
        "A batch that takes its nodes down is handed out for ever.", seen by "quarantine exactly when poison";
    RetryKeepsRun "retry-keeps-run"
        "A retry goes on in the same run.", seen by "no file is written twice";
    OrphansLeftOpen "orphans-left-open"
        "Hand-outs that a dead actor left open are never closed.", seen by "everything ends";

    // Scaling.
    ScalesForBlockedWork "scaling-counts-blocked-work"
        "Work that waits for a person counts as demand.", seen by "no machines without work";
    RemovesVoterFirst "scaling-removes-voter-first"
        "Scaling removes voters first, while they vote.", seen by "voters never below quorum";
    RemovesBusyNode "scaling-removes-busy-node"
        "Scaling removes a node before its drain is complete.", seen by "no drain loses a batch";
    ForgetsMachinesUnderWay "scaling-forgets-machines-under-way"
        "Machines that are starting are asked for again.", seen by "never above the limit";

    // Rounds.
    RoundCommittedTwice "follow-round-committed-twice"
        "A round whose commit had no answer is staged and committed again.", seen by "no row twice";
    FailedListingIsDrop "follow-failed-listing-is-drop"
        "A listing that fails counts as an empty one.", seen by "visible partitions equal the source's";
    ForeignCommitOverwritten "follow-foreign-commit-overwritten"
        "Files that somebody else added are taken for a compaction without reading them.", seen by "no foreign commit is lost";
    LiveFileCollected "follow-live-file-collected"
        "The files of a committed round are collected like those of a discarded one.", seen by "reachable files stay";
    UnsettledPublished "follow-unsettled-published"
        "A partition is copied while a job is writing it.", seen by "half-written partitions are not published";

    // Cut-over and partial rollback.
    AnyProofCounts "cutover-any-proof-counts"
        "The tables of a cut-over are handed over once one of them is proved.", seen by "none is handed over unless all are proved";
    UnreadFilesTrusted "cutover-unread-files-trusted"
        "Data files whose source files have changed are not read, and count as intact.", seen by "every file is read before a hand-over";
    RoundAfterHandover "cutover-round-after-handover"
        "A table is still followed after its hand-over.", seen by "no round follows a hand-over";
    LateWriteIgnored "cutover-late-write-ignored"
        "Nobody lists the source of a table that was handed over.", seen by "late writes are alerted";
    RollbackUndone "cutover-rollback-undone"
        "The next round copies a partition again that was rolled back.", seen by "held partitions stay put";
    RollbackKeepsFiles "cutover-rollback-keeps-files"
        "A partition's earlier files are added without removing its present ones.", seen by "visible partitions equal the source's";

    // Late writes and the guard.
    LateRemovalPlanned "late-removal-planned"
        "A copy of late writes takes every changed partition, also those that have lost rows.",
        seen by "the guard refuses no commit";
    GuardSkipped "guard-skipped"
        "A copy of late writes takes every changed partition, and no guard stops its commit.",
        seen by "no row is removed after a cut-over";

    // Existing tables and rejects.
    GuestMarkerIgnored "lifecycle-marker-ignored"
        "A change of an existing table is taken for applied as soon as the table has any marker of its migration.",
        seen by "visible partitions equal the source's";
    DisplacedRowsLost "lifecycle-displaced-rows-lost"
        "The rollback of a change does not bring back the rows that it displaced.", seen by "rollback restores";
    RejectsKept "lifecycle-rejects-kept"
        "The rejects of a replaced partition stay in their table.", seen by "rejects equal the source's";

    // Spark.
    StagingNotCollected "spark-staging-not-collected"
        "Only a batch that ends removes its staging tables.", seen by "no staging table is left";

    // Approval.
    ApprovalNotBound "approval-not-bound"
        "An approval counts for whatever plan there is.", seen by "approval is bound to the plan's hash";
    ApprovalCarriesOver "approval-carries-over"
        "What was approved once stays approved under another plan.", seen by "approval is bound to the plan's hash";
    ApprovalForgotten "approval-forgotten"
        "Nobody waits for an approval.", seen by "nothing moves without approval";
    VersionUnapproved "version-unapproved"
        "A new version of an approved policy takes effect when it is applied.", seen by "only approved versions run";

    // Documents, requests, history.
    BlobBeforeDurable "blob-before-durable"
        "A document's hash is given out before its bytes are anywhere.", seen by "everything ends";
    BlobHereOnly "blob-here-only"
        "A document is kept on the node that made it alone.", seen by "everything ends";
    LeaverKeepsDocuments "leaver-keeps-documents"
        "A node that stops for good hands over no document.", seen by "everything ends";
    VoterWithoutDocuments "voter-without-documents"
        "A node gets its vote as soon as it has the log, and fetches the documents later.",
        seen by "a majority of the voters holds every document";
    PagesLeftBehind "pages-left-behind"
        "A new voter is given the documents without their pages.",
        seen by "a majority of the voters holds every document";
    EntryAheadOfDocuments "entry-ahead-of-documents"
        "An entry is recorded although only earlier voters hold its documents.",
        seen by "a majority of the voters holds every document";
    KeyForgotten "key-forgotten"
        "A request with a known idempotency key is done again.", seen by "idempotency keys are honoured";
    HistoryWithoutActor "history-without-actor"
        "The history does not say who it was.", seen by "every change in the history";
    HistoryWithoutRequests "history-without-requests"
        "What people ask for leaves no line in the history.", seen by "every change in the history";
    CountsDrift "counts-drift"
        "A migration that moves on stays in the index of its old phase too.", seen by "counts are conserved";
    PauseAfterEnd "pause-after-end"
        "What has ended can be paused.", seen by "terminal states absorb";
    ClaimIgnored "claim-ignored"
        "Two migrations may have the same target.", seen by "one migration a target";

    // Validation and the source.
    FinalCheckSkipped "final-check-skipped"
        "Nobody looks at what the staged table reads as.", seen by "target equals transform(source)";
    LostNullCounts "lost-null-counts"
        "Null counts are not compared.", seen by "target equals transform(source)";
    CountsOnly "counts-only"
        "Rows are counted, and their checksums are not compared.", seen by "target equals transform(source)";
    SourceNotListedAgain "source-not-listed-again"
        "The source is not looked at again before the intent.", seen by "the source is as planned";
    WeakFingerprint "weak-fingerprint"
        "A source file of the same size counts as the same file.", seen by "the source is as planned";
    CollectReachable "collect-reachable"
        "Collection removes what a published table refers to.", seen by "no reachable file is deleted";
    SharedMigrationIds "shared-migration-ids"
        "All ledgers derive the same migration ids, and each takes them for unique.", seen by "no reachable file is deleted";
}

#[cfg(all(test, debug_assertions))]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique_and_only_known_ones_can_be_chosen() {
        let names: std::collections::BTreeSet<&str> = Defect::ALL.iter().map(|defect| defect.name()).collect();
        assert_eq!(names.len(), Defect::ALL.len());
        assert!(names.iter().all(|name| name.chars().all(|c| c.is_ascii_lowercase() || c == '-')));
        assert!(choose("no-such-defect").is_err());
        assert_eq!(chosen(), None);
    }
}
