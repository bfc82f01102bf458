//! The check that should catch each known-bad variant.

use skein_model::defects::Defect;

pub(super) fn seen_by(defect: Defect) -> &'static str {
    match defect {
        Defect::SkipEpochCheck | Defect::NoSelfFence => "no effect of an old epoch",
        Defect::SkipRunCheck => "no effect of an old run",
        Defect::StaleBatchEnd => "the open attempt ends a batch",
        Defect::AttemptNumberReused | Defect::EffectBeforeRecord | Defect::LendWithoutEntry | Defect::RetryKeepsRun => {
            "no file is written twice"
        }
        Defect::AckBeforeFsync | Defect::AckBeforeLedger => "an acknowledged submit survives",
        Defect::VoteOnlyInMemory | Defect::TruncateOnlyInMemory => "replicas agree",
        Defect::LeaderDropsOwnVote
        | Defect::FailedDeviceIsLoss
        | Defect::VoterChangeLeftOpen
        | Defect::StealWithoutEntry
        | Defect::LostWake
        | Defect::LeakedSlot
        | Defect::OrphansLeftOpen
        | Defect::BlobBeforeDurable
        | Defect::BlobHereOnly
        | Defect::LeaverKeepsDocuments => "everything ends",
        Defect::NewSessionExpires | Defect::RemovesBusyNode => "no drain loses a batch",
        Defect::ProposalAppliedTwice => "a repeated proposal gets its first answer",
        Defect::PublishByRebase | Defect::RoundCommittedTwice => "no row twice",
        Defect::PublishOverAnything | Defect::WithdrawForeign => "foreign tables stay",
        Defect::UnknownAsFailure | Defect::SupersedeWithIntent | Defect::CancelLeavesTable => "no visible orphan",
        Defect::UnknownAsSuccess => "committed implies visible",
        Defect::PublishBeforeIntent => "visible implies validated",
        Defect::AdoptionDropsIntent => "only legal transitions",
        Defect::RollbackWithoutWithdrawal | Defect::DisplacedRowsLost => "rollback restores",
        Defect::NoTombstone | Defect::TombstoneReleasedEarly => "nothing late becomes visible",
        Defect::RetryDropsIntent => "one open intent",
        Defect::SessionKeepsEpoch | Defect::AdoptionKeepsEpoch => "epochs grow",
        Defect::AdoptionForgetsBatches => "what was recorded stays",
        Defect::ExpiredKeepsWork => "every migration has a living owner",
        Defect::DrainedTakesWork | Defect::DrainKeepsWork => "a drained node owns nothing",
        Defect::DifferenceIgnored => "a host that differs does no work",
        Defect::SicknessIgnored => "tables leave a sick host",
        Defect::RestoreUnnoticed => "a restored node rejoins as a new one",
        Defect::DependenciesIgnored => "dependencies are respected",
        Defect::PriorityReversed => "priority, with bounded bypass",
        Defect::RetryWithoutCounting | Defect::OneAttemptMore | Defect::QuarantineTooEarly => {
            "quarantine exactly when attempts are used up"
        }
        Defect::PoisonNeverSeen => "quarantine exactly when poison",
        Defect::ScalesForBlockedWork => "no machines without work",
        Defect::RemovesVoterFirst => "voters never below quorum",
        Defect::ForgetsMachinesUnderWay => "never above the limit",
        Defect::FailedListingIsDrop | Defect::RollbackKeepsFiles | Defect::GuestMarkerIgnored => {
            "visible partitions equal the source's"
        }
        Defect::ForeignCommitOverwritten => "no foreign commit is lost",
        Defect::LiveFileCollected => "reachable files stay",
        Defect::UnsettledPublished => "half-written partitions are not published",
        Defect::AnyProofCounts => "none is handed over unless all are proved",
        Defect::UnreadFilesTrusted => "every file is read before a hand-over",
        Defect::RoundAfterHandover => "no round follows a hand-over",
        Defect::LateWriteIgnored => "late writes are alerted",
        Defect::DeployedCodeIgnored => "writers go back only to the old code",
        Defect::RollbackUndone => "held partitions stay put",
        Defect::LateRemovalPlanned => "the guard refuses no commit",
        Defect::GuardSkipped => "no row is removed after a cut-over",
        Defect::RejectsKept => "rejects equal the source's",
        Defect::StagingNotCollected => "no staging table is left",
        Defect::ApprovalNotBound | Defect::ApprovalCarriesOver => "approval is bound to the plan's hash",
        Defect::ApprovalForgotten => "nothing moves without approval",
        Defect::VersionUnapproved => "only approved versions run",
        Defect::VoterWithoutDocuments | Defect::PagesLeftBehind | Defect::EntryAheadOfDocuments => {
            "a majority of the voters holds every document"
        }
        Defect::KeyForgotten => "idempotency keys are honoured",
        Defect::HistoryWithoutActor | Defect::HistoryWithoutRequests => "every change in the history",
        Defect::CountsDrift => "counts are conserved",
        Defect::PauseAfterEnd => "terminal states absorb",
        Defect::ClaimIgnored => "one migration a target",
        Defect::FinalCheckSkipped | Defect::LostNullCounts | Defect::CountsOnly => "target equals transform(source)",
        Defect::SourceNotListedAgain | Defect::WeakFingerprint => "the source is as planned",
        Defect::CollectReachable | Defect::SharedMigrationIds => "no reachable file is deleted",
    }
}
