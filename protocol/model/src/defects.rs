//! Known-bad variants: mistakes that a careless developer would have made, which the simulator must catch.
//!
//! In: the name of one of them, chosen at run time. Out: whether a site makes that mistake now. Holds: the catalogue, each
//! with what it does. Not here: hunting for them, and which check should see each (`skein-simulation`).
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
    ($($variant:ident $name:literal $sentence:literal;)*) => {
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
        }
    };
}

catalogue! {
    // Ledger and fencing.
    SkipEpochCheck "skip-epoch-check"
        "Entries of an owner that has been replaced are applied.";
    SkipRunCheck "skip-run-check"
        "Entries of a run that is over are applied to the next one.";
    StaleBatchEnd "stale-batch-end"
        "The end of any hand-out of a batch is taken, not only that of the open one.";
    AttemptNumberReused "attempt-number-reused"
        "A hand-out does not use up its attempt number.";
    AckBeforeFsync "ack-before-fsync"
        "Log entries are acknowledged before they are synced.";
    VoteOnlyInMemory "vote-only-in-memory"
        "A vote is not written down before it is given.";
    LeaderDropsOwnVote "leader-drops-own-vote"
        "A leader proposes voters without itself.";
    FailedDeviceIsLoss "failed-device-is-loss"
        "A ledger whose device fails for a moment counts as lost.";
    NewSessionExpires "new-session-expires"
        "A new session counts as silent until its first heartbeat.";
    VoterChangeLeftOpen "voter-change-left-open"
        "A change of voters that stopped between its two entries is never completed.";
    TruncateOnlyInMemory "truncate-only-in-memory"
        "Conflicting log entries are removed from memory, and come back with the next start.";
    ProposalAppliedTwice "proposal-applied-twice"
        "A proposal that is repeated is applied again.";
    EffectBeforeRecord "effect-before-record"
        "A batch begins before its start is a fact.";
    AckBeforeLedger "ack-before-ledger"
        "A submit is acknowledged before the ledger has it.";

    // Publish.
    PublishByRebase "publish-by-rebase"
        "A commit that may have happened is made again on top of what is there, with the rows once more.";
    PublishOverAnything "publish-over-anything"
        "Whatever stands under the target's name is replaced.";
    UnknownAsFailure "unknown-as-failure"
        "A registration without an answer counts as one that did not happen: the run ends.";
    UnknownAsSuccess "unknown-as-success"
        "A registration without an answer counts as done, without a look.";
    PublishBeforeIntent "publish-before-intent"
        "The name is taken as soon as the table is staged, before it is validated and intended.";
    AdoptionDropsIntent "adoption-drops-intent"
        "An adopter forgets the open intent and validates again.";
    SupersedeWithIntent "supersede-with-intent"
        "A newer policy ends migrations that are about to publish.";

    // Taking back.
    CancelLeavesTable "cancel-leaves-table"
        "A cancelled migration with an open intent ends without taking the name.";
    RollbackWithoutWithdrawal "rollback-without-withdrawal"
        "A rollback is recorded as done when it is asked for.";
    NoTombstone "no-tombstone"
        "A withdrawal frees the name at once instead of holding it against late registrations.";
    TombstoneReleasedEarly "tombstone-released-early"
        "A tombstone goes as soon as it stands.";
    RetryDropsIntent "retry-drops-intent"
        "A paused migration with an open intent may begin its next run.";
    WithdrawForeign "withdraw-foreign"
        "A withdrawal replaces whatever stands under the name.";

    // Sessions and owners.
    NoSelfFence "no-self-fence"
        "A node that the leader does not answer goes on acting.";
    SessionKeepsEpoch "session-keeps-epoch"
        "A new session of a node takes its migrations up with the old epoch.";
    AdoptionKeepsEpoch "adoption-keeps-epoch"
        "A new owner goes on under the epoch of the old one.";
    AdoptionForgetsBatches "adoption-forgets-batches"
        "An adopter begins with all batches again.";
    ExpiredKeepsWork "expired-keeps-work"
        "What an expired node owns stays with it.";

    // Stealing, lending, draining.
    StealWithoutEntry "steal-without-entry"
        "A victim gives migrations away by word alone and begins nothing for them any more.";
    LendWithoutEntry "lend-without-entry"
        "A batch is lent without its start being recorded.";
    DrainedTakesWork "drained-takes-work"
        "Drained nodes are given work like others.";
    DrainKeepsWork "drain-keeps-work"
        "A drained node hands over nothing.";

    // Hosts.
    DifferenceIgnored "host-difference-ignored"
        "A node gets work for a connection although its settings or its data differ from the fleet's.";
    SicknessIgnored "host-sickness-ignored"
        "Every node that sends heartbeats counts as able to work.";
    RestoreUnnoticed "host-restore-unnoticed"
        "A node whose folder was restored from a backup continues as the same member.";

    // The scheduler.
    DependenciesIgnored "dependencies-ignored"
        "Batches begin although a policy that has to come first is not through.";
    LostWake "lost-wake"
        "Nobody wakes up when the time of a retry comes.";
    LeakedSlot "leaked-slot"
        "Work that is given up keeps its slot.";
    PriorityReversed "priority-reversed"
        "What is least urgent goes first.";

    // Failures.
    RetryWithoutCounting "retry-without-counting"
        "Failed attempts are not counted.";
    OneAttemptMore "one-attempt-more"
        "A batch gets one attempt more than its policy says.";
    QuarantineTooEarly "quarantine-too-early"
        "The first failure ends the run.";
    PoisonNeverSeen "poison-never-seen"
        "A batch that takes its nodes down is handed out for ever.";
    RetryKeepsRun "retry-keeps-run"
        "A retry goes on in the same run.";
    OrphansLeftOpen "orphans-left-open"
        "Hand-outs that a dead actor left open are never closed.";

    // Scaling.
    ScalesForBlockedWork "scaling-counts-blocked-work"
        "Work that waits for a person counts as demand.";
    RemovesVoterFirst "scaling-removes-voter-first"
        "Scaling removes voters first, while they vote.";
    RemovesBusyNode "scaling-removes-busy-node"
        "Scaling removes a node before its drain is complete.";
    ForgetsMachinesUnderWay "scaling-forgets-machines-under-way"
        "Machines that are starting are asked for again.";

    // Rounds.
    RoundCommittedTwice "follow-round-committed-twice"
        "A round whose commit had no answer is staged and committed again.";
    FailedListingIsDrop "follow-failed-listing-is-drop"
        "A listing that fails counts as an empty one.";
    ForeignCommitOverwritten "follow-foreign-commit-overwritten"
        "Files that somebody else added are taken for a compaction without reading them.";
    LiveFileCollected "follow-live-file-collected"
        "The files of a committed round are collected like those of a discarded one.";
    UnsettledPublished "follow-unsettled-published"
        "A partition is copied while a job is writing it.";

    // Cut-over and partial rollback.
    AnyProofCounts "cutover-any-proof-counts"
        "The tables of a cut-over are handed over once one of them is proved.";
    UnreadFilesTrusted "cutover-unread-files-trusted"
        "Data files whose source files have changed are not read, and count as intact.";
    RoundAfterHandover "cutover-round-after-handover"
        "A table is still followed after its hand-over.";
    LateWriteIgnored "cutover-late-write-ignored"
        "Nobody lists the source of a table that was handed over.";
    DeployedCodeIgnored "cutover-deployed-code-ignored"
        "Writers go back to the old tables although a base branch still writes the new ones.";
    RollbackUndone "cutover-rollback-undone"
        "The next round copies a partition again that was rolled back.";
    RollbackKeepsFiles "cutover-rollback-keeps-files"
        "A partition's earlier files are added without removing its present ones.";

    // Late writes and the guard.
    LateRemovalPlanned "late-removal-planned"
        "A copy of late writes takes every changed partition, also those that have lost rows.";
    GuardSkipped "guard-skipped"
        "A copy of late writes takes every changed partition, and no guard stops its commit.";

    // Existing tables and rejects.
    GuestMarkerIgnored "lifecycle-marker-ignored"
        "A change of an existing table is taken for applied as soon as the table has any marker of its migration.";
    DisplacedRowsLost "lifecycle-displaced-rows-lost"
        "The rollback of a change does not bring back the rows that it displaced.";
    RejectsKept "lifecycle-rejects-kept"
        "The rejects of a replaced partition stay in their table.";

    // Spark.
    StagingNotCollected "spark-staging-not-collected"
        "Only a batch that ends removes its staging tables.";

    // Approval.
    ApprovalNotBound "approval-not-bound"
        "An approval counts for whatever plan there is.";
    ApprovalCarriesOver "approval-carries-over"
        "What was approved once stays approved under another plan.";
    ApprovalForgotten "approval-forgotten"
        "Nobody waits for an approval.";
    VersionUnapproved "version-unapproved"
        "A new version of an approved policy takes effect when it is applied.";

    // Documents, requests, history.
    BlobBeforeDurable "blob-before-durable"
        "A document's hash is given out before its bytes are anywhere.";
    BlobHereOnly "blob-here-only"
        "A document is kept on the node that made it alone.";
    LeaverKeepsDocuments "leaver-keeps-documents"
        "A node that stops for good hands over no document.";
    VoterWithoutDocuments "voter-without-documents"
        "A node gets its vote as soon as it has the log, and fetches the documents later.";
    PagesLeftBehind "pages-left-behind"
        "A new voter is given the documents without their pages.";
    EntryAheadOfDocuments "entry-ahead-of-documents"
        "An entry is recorded although only earlier voters hold its documents.";
    KeyForgotten "key-forgotten"
        "A request with a known idempotency key is done again.";
    HistoryWithoutActor "history-without-actor"
        "The history does not say who it was.";
    HistoryWithoutRequests "history-without-requests"
        "What people ask for leaves no line in the history.";
    CountsDrift "counts-drift"
        "A migration that moves on stays in the index of its old phase too.";
    PauseAfterEnd "pause-after-end"
        "What has ended can be paused.";
    ClaimIgnored "claim-ignored"
        "Two migrations may have the same target.";

    // Validation and the source.
    FinalCheckSkipped "final-check-skipped"
        "Nobody looks at what the staged table reads as.";
    LostNullCounts "lost-null-counts"
        "Null counts are not compared.";
    CountsOnly "counts-only"
        "Rows are counted, and their checksums are not compared.";
    SourceNotListedAgain "source-not-listed-again"
        "The source is not looked at again before the intent.";
    WeakFingerprint "weak-fingerprint"
        "A source file of the same size counts as the same file.";
    CollectReachable "collect-reachable"
        "Collection removes what a published table refers to.";
    SharedMigrationIds "shared-migration-ids"
        "All ledgers derive the same migration ids, and each takes them for unique.";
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
