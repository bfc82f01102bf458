//! A cut-over as the ledger keeps it: tables of one policy that are handed over together.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::problem::{Code, Problem};
use skein_policy::{Approval, CutoverRules, StopWriters};

use crate::repositories::ReviewedCommit;

/// The steps of a cut-over. They are in order, except for the last three: see [`CutoverStep::precedes`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CutoverStep {
    /// The cut-over waits for its approvals.
    Approval,
    /// Every table is verified while its writers go on.
    Verify,
    /// The writers are stopped.
    Stop,
    /// The last changes are copied.
    LastRound,
    /// The sources must stay unchanged for the quiet time.
    Quiet,
    /// Every table is proved to equal its source.
    Proof,
    /// The proved snapshots are tagged, and names are swapped. From here on it cannot be given up.
    HandOver,
    /// The command starts the writers on the new tables.
    Switch,
    /// The tables are handed over.
    Done,
    /// It was given up, and the command starts the writers on the sources again.
    Resume,
    /// It was given up.
    Aborted,
    /// It was done, and has since been reverted for every table.
    Reverted,
    /// It was done, and has since been reverted for some of its tables.
    PartlyReverted,
    /// Its tables are being reverted, and the writers must stay stopped.
    Revert,
    /// Its tables are back, and the command moves the writers to the sources.
    SwitchBack,
    /// The tables are handed over, and the writers must stay stopped until the pull requests are merged.
    Merge,
    /// It was reverted or given up, and the writers must stay stopped until the base branches have the old code.
    MergeBack,
    /// A revert was requested, and the command stops the writers before any table goes back.
    StopBack,
}

impl CutoverStep {
    /// Whether nothing follows.
    #[must_use]
    pub fn is_end(self) -> bool {
        matches!(self, Self::Done | Self::Aborted | Self::Reverted | Self::PartlyReverted)
    }

    /// Whether tables or code are on their way back.
    #[must_use]
    pub fn is_reverting(self) -> bool {
        matches!(self, Self::StopBack | Self::Revert | Self::MergeBack | Self::SwitchBack)
    }

    /// Whether it comes before `other`. Stored variants cannot move, so `<` is wrong for the last three.
    #[must_use]
    pub fn precedes(self, other: Self) -> bool {
        let position = |step| match step {
            Self::Merge => (Self::HandOver, 1),
            Self::StopBack => (Self::PartlyReverted, 1),
            Self::MergeBack => (Self::Revert, 1),
            step => (step, 0),
        };
        position(self) < position(other)
    }

    /// Whether the writers wait for the rounds of this step.
    #[must_use]
    pub fn holds_writers(self) -> bool {
        (Self::LastRound..=Self::HandOver).contains(&self)
    }

    /// Its name for people.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Approval => "approval",
            Self::Verify => "verification",
            Self::Stop => "stop the writers",
            Self::LastRound => "last round",
            Self::Quiet => "quiet time",
            Self::Proof => "final proof",
            Self::HandOver => "hand-over",
            Self::Switch => "start the writers",
            Self::Done => "done",
            Self::Resume => "let the writers go on",
            Self::Aborted => "aborted",
            Self::Reverted => "reverted",
            Self::PartlyReverted => "partly reverted",
            Self::Revert => "revert",
            Self::SwitchBack => "move the writers back",
            Self::Merge => "merge the pull requests",
            Self::MergeBack => "wait for the old code",
            Self::StopBack => "stop the writers for the revert",
        }
    }
}

/// The policy's rules when a cut-over was requested. They hold until its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[allow(clippy::struct_excessive_bools, reason = "independent settings")]
pub struct CutoverSettings {
    /// Approvals that it needs.
    pub approvals: u8,
    /// Whether its requester may not approve it.
    pub not_by_requester: bool,
    /// Whether a command stops and starts the writers.
    pub has_command: bool,
    /// Whether the targets take their sources' names.
    pub rename: bool,
    /// The quiet time.
    pub quiet_millis: u64,
    /// How long writers wait at most.
    pub timeout_millis: u64,
    /// The time between hand-over and retirement.
    pub probation_millis: u64,
    /// The hash of the window of partitions that its requester has accepted.
    #[serde(default)]
    pub accepted_window: Option<Hash256>,
    /// Whether the writers must still count as moved at the confirmation, because its requester has not ignored them.
    #[serde(default)]
    pub checks_writers: bool,
    /// Whether Skein merges the approved pull requests itself.
    #[serde(default)]
    pub merges: bool,
    /// Whether the writers are stopped only in the policy's time slot.
    #[serde(default)]
    pub has_slot: bool,
    /// The hash of that slot, because an approval is given for its times.
    #[serde(default)]
    pub slot_hash: Option<Hash256>,
}

impl CutoverSettings {
    /// The settings of a policy with these rules.
    #[must_use]
    pub fn of(rules: &CutoverRules, approval: Approval) -> Self {
        let of_policy = if approval.required { approval.count } else { 0 };
        // Skein neither merges code nor begins by the clock without a person's approval.
        let least = u8::from(rules.merge || rules.slot.is_some());
        Self {
            approvals: of_policy.max(least),
            not_by_requester: approval.not_by_submitter,
            has_command: rules.stop == StopWriters::Command,
            rename: rules.rename,
            quiet_millis: rules.quiet.millis(),
            timeout_millis: rules.timeout.millis(),
            probation_millis: rules.probation.millis(),
            accepted_window: None,
            checks_writers: true,
            merges: rules.merge,
            has_slot: rules.slot.is_some(),
            slot_hash: rules.slot.as_ref().map(|slot| Hash256::of_document(slot).expect("a slot has a JSON form")),
        }
    }

    /// Whether both agree on the approvals, on who merges, and on the slot.
    #[must_use]
    pub fn has_terms_of(&self, other: &Self) -> bool {
        let terms = |one: &Self| (one.approvals, one.not_by_requester, one.merges, one.slot_hash);
        terms(self) == terms(other)
    }

    /// The value of `accepted_window` for a window.
    #[must_use]
    pub fn window_hash(window: &str) -> Hash256 {
        Hash256::of(window.as_bytes())
    }
}

/// A person's decision about a cut-over.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CutoverDecision {
    /// The cut-over may begin.
    Approve,
    /// The writers are stopped. In a step in which the command fails: its work was done by hand. In a merge: the right code is in
    /// place.
    Confirm,
    /// Give it up.
    Abort,
}

/// One cut-over. Times are milliseconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cutover {
    /// Its number in the fleet.
    pub number: u64,
    /// The policy of its tables.
    pub policy: PolicyName,
    /// Its tables, sorted.
    pub tables: Vec<MigrationId>,
    /// Its rules.
    pub settings: CutoverSettings,
    /// Who asked for it.
    pub requested_by: String,
    /// Who approved it.
    pub approved_by: Vec<String>,
    /// Where it is. It is `Done` again after a revert, so views show [`Cutover::shown_step`].
    pub step: CutoverStep,
    /// Counts its steps. An entry that was decided at an earlier one is refused.
    pub turn: u64,
    /// When each step last began.
    pub began: BTreeMap<CutoverStep, u64>,
    /// Since when the writers wait.
    pub stopped_at: Option<u64>,
    /// The rounds of all its tables when the present step began.
    pub rounds: u64,
    /// Why it was given up, why it went back to an earlier step, or why its present step does not end.
    pub problem: Option<Problem>,
    /// While it is reverted: the tables that go back together. Some may be those of other cut-overs.
    pub reverting: BTreeSet<MigrationId>,
    /// The pull requests that its approvals cover, by repository. While it waits for a new approval, those of the last one.
    #[serde(default)]
    pub commits: BTreeMap<String, ReviewedCommit>,
    /// Whether it has a slot and a person aborted it. The fleet then requests no other.
    #[serde(default)]
    pub is_declined: bool,
    /// Why it was given up, while it waits in `MergeBack` for the old code.
    #[serde(default)]
    pub abort_reason: Option<Problem>,
}

impl Cutover {
    /// The decision without which it does not go on.
    #[must_use]
    pub fn waits_for(&self) -> Option<CutoverDecision> {
        match self.step {
            CutoverStep::Approval if self.approved_by.len() < self.settings.approvals.into() => {
                Some(CutoverDecision::Approve)
            }
            CutoverStep::Stop if !self.settings.has_command => Some(CutoverDecision::Confirm),
            _ => None,
        }
    }

    /// One that has not begun.
    #[must_use]
    pub fn new(
        number: u64,
        policy: PolicyName,
        tables: Vec<MigrationId>,
        settings: CutoverSettings,
        requested_by: &str,
    ) -> Self {
        Self {
            number,
            policy,
            tables,
            settings,
            requested_by: requested_by.to_owned(),
            approved_by: Vec::new(),
            step: CutoverStep::Approval,
            turn: 0,
            began: BTreeMap::new(),
            stopped_at: None,
            rounds: 0,
            problem: None,
            reverting: BTreeSet::new(),
            commits: BTreeMap::new(),
            is_declined: false,
            abort_reason: None,
        }
    }

    /// When the present step began.
    #[must_use]
    pub fn since(&self) -> u64 {
        self.began.get(&self.step).copied().unwrap_or(0)
    }

    /// How long the writers have waited at `now`, or did in all.
    #[must_use]
    pub fn waited_millis(&self, now: u64) -> Option<u64> {
        if self.step.is_reverting() {
            return None;
        }
        Some(if self.step.is_end() { self.since() } else { now }.saturating_sub(self.stopped_at?))
    }

    /// The recorded problem, if it keeps the present step from ending. In other steps it only explains the past.
    #[must_use]
    pub fn stalling_problem(&self) -> Option<&Problem> {
        use CutoverStep as S;
        match self.step {
            S::Verify | S::Stop | S::Merge | S::Switch | S::Resume | S::StopBack | S::MergeBack | S::SwitchBack => {
                self.problem.as_ref()
            }
            // The forge holds the hand-over up. A late writer's problem has another code, and only explains the new proof.
            S::LastRound | S::Quiet | S::Proof => {
                self.problem.as_ref().filter(|problem| problem.code == Code::CutoverFailed)
            }
            _ => None,
        }
    }

    /// Whether it was given up, and its writers wait for the old code.
    #[must_use]
    pub fn is_aborting(&self) -> bool {
        self.step == CutoverStep::MergeBack && !self.began.contains_key(&CutoverStep::HandOver)
    }

    /// The step that follows once tables and code are in place: after a hand-over, a revert or an abort.
    #[must_use]
    pub fn after_merges(&self) -> CutoverStep {
        if self.is_aborting() {
            self.release()
        } else if !self.settings.has_command {
            CutoverStep::Done
        } else if self.step.is_reverting() {
            CutoverStep::SwitchBack
        } else {
            CutoverStep::Switch
        }
    }

    pub(crate) fn release(&self) -> CutoverStep {
        if self.settings.has_command && self.stopped_at.is_some() { CutoverStep::Resume } else { CutoverStep::Aborted }
    }
}
