//! Cut-overs in the API, and the tables that they have handed over.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_decisions::cutover::blocker::{Blocker, BlockerKind};
use skein_decisions::cutover::{slot, staging};
#[cfg(doc)]
use skein_decisions::retire::Retirement;
use skein_ledger::cutover::{Cutover, CutoverDecision, CutoverSettings, CutoverStep};
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::{MigrationId, PolicyName, TableName};
use skein_model::problem::Problem;
use skein_model::shown;
use skein_model::source::with_window;

use crate::consumers::{JudgedScan, SeenCommits};
use crate::readiness::ReadinessItem;

/// Asks to hand tables of one policy over together.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct CutoverRequest {
    /// Migrations whose tables are published.
    pub migrations: Vec<MigrationId>,
    /// Only tell what it would do, and what is in its way.
    pub dry_run: bool,
    /// Go on although scans found writers that have not moved, are stale, or are missing. The history names them.
    pub ignore_writers: bool,
    /// The commits of the `scans` that a dry run names, as the caller has checked or confirmed them.
    pub commits: SeenCommits,
    /// Go on although the new tables have only the partitions in this window, which must be the `window` of a dry run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted_window: Option<String>,
    /// Leave out the tables that would keep it from beginning, or that cannot be compared with their sources.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub skip_blocked: bool,
    /// Ask the catalog and the metastore about the first table only, also in a dry run and with `skipBlocked`. The cut-over's
    /// verification checks every table before any writer is stopped.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub quick: bool,
    /// Why, for the history.
    pub reason: String,
}

/// A person's decision about a cut-over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct CutoverDecisionRequest {
    /// The decision.
    pub decision: CutoverDecision,
    /// In the confirmation that the writers are stopped: as in the request.
    #[serde(default)]
    pub ignore_writers: bool,
    /// In that confirmation: as in the request. In an approval, `confirmed` must have the commit of each of the `pullRequests`.
    #[serde(default)]
    pub commits: SeenCommits,
    /// Why, for the history.
    #[serde(default)]
    pub reason: String,
}

impl CutoverDecisionRequest {
    /// A decision that says nothing about code.
    #[must_use]
    pub fn new(decision: CutoverDecision, reason: &str) -> Self {
        Self { decision, ignore_writers: false, commits: SeenCommits::default(), reason: reason.to_owned() }
    }
}

/// Asks to retire the sources of tables, to detach them from those, or to stop or resume following them.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct HandoverRequest {
    /// Migrations whose tables are published.
    pub migrations: Vec<MigrationId>,
    /// Why, for the history.
    pub reason: String,
}

/// A cut-over. Times are milliseconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CutoverView {
    /// Its number; 0 in a dry run.
    pub number: u64,
    /// The policy.
    pub policy: PolicyName,
    /// The policy's team.
    pub team: String,
    /// Its current step.
    pub step: CutoverStep,
    /// Its state, in a sentence.
    pub summary: String,
    /// All of its steps.
    pub steps: Vec<CutoverStepView>,
    /// Its tables, and those of other cut-overs that its revert waits for.
    pub tables: Vec<CutoverTable>,
    /// Its rules.
    pub settings: CutoverSettings,
    /// The caller that requested it.
    pub requested_by: String,
    /// Its approvers.
    pub approved_by: Vec<String>,
    /// How long the writers have waited, or did in all.
    pub waited_millis: Option<u64>,
    /// The decision without which it does not go on.
    pub waits_for: Option<CutoverDecision>,
    /// The decisions that the caller may make now.
    pub allowed: Vec<CutoverDecision>,
    /// Why it was given up, why it went back to an earlier step, or why its present step does not end.
    pub problem: Option<Problem>,
    /// The present or next time in which its writers may be stopped, until they are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slot: Option<SlotView>,
    /// The pull requests that its approval covers, or would cover now.
    #[serde(default)]
    pub pull_requests: Vec<PullView>,
    /// In a dry run: the code that still writes the sources, by the last scans.
    pub unmoved_writers: Vec<String>,
    /// The scans on which it relies. After its end, only those that have not been replaced since.
    #[serde(default)]
    pub scans: Vec<JudgedScan>,
    /// The window of partitions. The new tables lack the others, so a request needs `acceptedWindow`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub window: Option<String>,
    /// In a dry run: what should hold before it.
    pub readiness: Vec<ReadinessItem>,
    /// In the answer to a request with `skipBlocked`: the tables that are left out, each with its problem.
    pub skipped: Vec<CutoverTable>,
    /// The node's time, from which a countdown starts; 0 in a dry run.
    pub now: u64,
    /// Since when the writers wait, while they do.
    pub stopped_at: Option<u64>,
    /// The end of the quiet time, while that runs. A write to a source starts it again.
    pub quiet_until: Option<u64>,
    /// When it will be aborted because the writers have waited too long, while that can still happen.
    pub timeout_at: Option<u64>,
    /// Its next step, or that of its tables after its end. Absent in a dry run and in lists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<crate::api::NextStep>,
}

/// One occurrence of a policy's time slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SlotView {
    /// Its start, in milliseconds since 1970.
    pub begins_millis: u64,
    /// Its end. A cut-over whose writers are stopped by then goes on.
    pub ends_millis: u64,
}

impl SlotView {
    /// The slot that a cut-over is in at `now`, or waits for.
    #[must_use]
    pub fn of(state: &State, cutover: &Cutover, now: u64) -> Option<Self> {
        if cutover.step > CutoverStep::Stop {
            return None;
        }
        slot::present_or_next(state, cutover, now).map(|slot| Self { begins_millis: slot.start, ends_millis: slot.end })
    }
}

/// A pull request of a cut-over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PullView {
    /// The repository's name in the policy.
    pub repository: String,
    /// Its page.
    pub url: String,
    /// The id of its head commit.
    pub commit: String,
}

impl PullView {
    fn all(state: &State, cutover: &Cutover) -> Vec<Self> {
        let mut pulls =
            if cutover.lacks_any_approval() { std::collections::BTreeMap::new() } else { cutover.commits.clone() };
        if cutover.step == CutoverStep::Approval {
            pulls.extend(state.reviewed_commits(&cutover.policy));
        }
        pulls.into_iter().map(|(repository, pull)| Self { repository, url: pull.url, commit: pull.commit }).collect()
    }
}

/// One step of a cut-over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CutoverStepView {
    /// The step.
    pub step: CutoverStep,
    /// Its name for people.
    pub name: String,
    /// Its description.
    pub what: String,
    /// When it last began.
    pub began_at: Option<u64>,
}

/// One table of a cut-over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CutoverTable {
    /// Its migration.
    pub migration: MigrationId,
    /// The source table.
    pub dataset: TableName,
    /// The name under which writers find the new table after the hand-over.
    pub target: TableName,
    /// How it stands to its source.
    pub summary: String,
    /// A risk that does not block it. `summary` ends with it too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
    /// The problem that blocks it.
    pub problem: Option<Problem>,
}

impl CutoverView {
    /// A cut-over at `now`, without the caller's decisions.
    #[must_use]
    pub fn of(state: &State, cutover: &Cutover, now: u64) -> Self {
        use CutoverStep as S;
        let settings = cutover.settings;
        let step = cutover.shown_step(state);
        let table = |table: &Migration| CutoverTable {
            migration: table.id,
            dataset: table.dataset.clone(),
            target: if settings.rename { &table.dataset } else { &table.target }.clone(),
            summary: summary(state, table, cutover),
            warning: folder_warning(table, cutover),
            problem: match Blocker::of_table(state, table, Some(cutover)) {
                Some(blocker) if blocker.kind < BlockerKind::Wait => Some(blocker.problem),
                _ if step.is_reverting() => table.revert_problem().cloned(),
                _ if table.phase == Phase::Committed => None,
                _ => table.problem.as_deref().cloned(),
            },
        };
        let pull_requests = PullView::all(state, cutover);
        let slot = SlotView::of(state, cutover, now);
        let is_given_up = matches!(step, S::Resume | S::Aborted) || cutover.abort_reason.is_some();
        let is_shown = |one: &S| match one {
            _ if is_given_up => cutover.began.contains_key(one),
            S::Approval => settings.approvals > 0,
            S::Merge => !pull_requests.is_empty(),
            S::Switch => settings.has_command,
            _ => *one < S::Done,
        };
        let steps = [
            S::Approval,
            S::Verify,
            S::Stop,
            S::LastRound,
            S::Quiet,
            S::Proof,
            S::HandOver,
            S::Merge,
            S::Switch,
            S::Resume,
        ];
        let view = |step: S| CutoverStepView {
            step,
            name: step.name().to_owned(),
            what: what(step, &settings),
            began_at: cutover.began.get(&step).copied(),
        };
        let blocker = Blocker::of_cutover(state, cutover, now);
        let waits_for = Blocker::awaited_decision(cutover, blocker.as_ref());
        let (routine, blocker) = match blocker {
            Some(blocker) if blocker.is_routine => (Some(blocker.problem.why), None),
            blocker => (None, blocker),
        };
        let waited_millis = cutover.waited_millis(now);
        let waited = waited_millis.map(|millis| {
            format!(
                "; writers {} {}",
                if step.is_end() { "waited" } else { "have been waiting for" },
                shown::took(millis)
            )
        });
        let standing = match (waits_for, step) {
            (Some(CutoverDecision::Approve), _) => {
                format!("waits for approval ({} of {})", cutover.approved_by.len(), settings.approvals)
            }
            (Some(_), _) => "verified; waits until somebody confirms that the writers are stopped".to_owned(),
            _ if blocker.is_some() => format!("held up at the step `{}`", step.name()),
            (_, S::Verify | S::Stop | S::Proof) if routine.is_some() => {
                format!("waits, because {}", routine.unwrap_or_default())
            }
            (_, S::Verify) if cutover.problem.is_some() => "held up before its writers are stopped".to_owned(),
            (_, S::Merge) if cutover.problem.is_some() => {
                "its tables are cut over; the writers must stay stopped until the pull requests are merged".to_owned()
            }
            (_, S::MergeBack) => {
                let given_up = cutover.abort_reason.as_ref().map(|reason| format!("given up ({})", reason.why));
                let cause = given_up.as_deref().unwrap_or("its tables are back");
                format!("{cause}; the writers must stay stopped until the base branches have the old code")
            }
            (_, S::Approval) => "begins as soon as its tables are idle".to_owned(),
            (_, S::Done) => format!("done at {}", shown::time(cutover.since())),
            (_, S::Aborted) => format!("given up at {}", shown::time(cutover.since())),
            (_, S::Reverted | S::PartlyReverted) => {
                format!("{} after its hand-over at {}", step.name(), shown::time(cutover.since()))
            }
            (_, S::Revert) => cutover
                .revert_warning(state)
                .map_or_else(|| "its tables are back".to_owned(), |warning| format!("being reverted; {warning}")),
            (_, S::SwitchBack) if cutover.problem.is_some() => {
                "its tables are back; waits until the command succeeds, or somebody confirms that the writers were moved back"
                    .to_owned()
            }
            _ => step.name().to_owned(),
        };
        let mut tables: Vec<CutoverTable> = cutover.migrations(state).map(table).collect();
        tables.extend(cutover.awaited_reverts(state).filter_map(|table| awaited_table(state, table, cutover)));
        tables.sort_by(|one, other| one.dataset.cmp(&other.dataset));
        // Until the cut-over ends, its last round gives the tables the policy's window, and the policy cannot change that.
        let window = if step.is_end() {
            cutover.migrations(state).find_map(Migration::published_window).map(str::to_owned)
        } else {
            state.window_of(&cutover.policy)
        };
        Self {
            number: cutover.number,
            policy: cutover.policy.clone(),
            team: state.policies().get(&cutover.policy).map(|record| record.policy.owner.clone()).unwrap_or_default(),
            step,
            summary: with_window(standing + &waited.unwrap_or_default(), window.as_deref()),
            window,
            steps: steps.into_iter().filter(is_shown).map(view).collect(),
            tables,
            settings,
            requested_by: cutover.requested_by.clone(),
            approved_by: cutover.approved_by.clone(),
            waited_millis,
            waits_for,
            allowed: Vec::new(),
            problem: blocker.map(|blocker| blocker.problem).or_else(|| cutover.problem.clone()),
            slot,
            pull_requests,
            unmoved_writers: Vec::new(),
            scans: JudgedScan::all(state, &cutover.policy, if step.is_end() { cutover.since() } else { u64::MAX }),
            readiness: Vec::new(),
            skipped: Vec::new(),
            now,
            stopped_at: if step.is_end() || step.is_reverting() { None } else { cutover.stopped_at },
            quiet_until: Self::end_of_quiet_time(cutover),
            timeout_at: match cutover.stopped_at {
                Some(since) if step < S::HandOver => Some(since.saturating_add(settings.timeout_millis)),
                _ => None,
            },
            next: None,
        }
    }

    pub(crate) fn end_of_quiet_time(cutover: &Cutover) -> Option<u64> {
        (cutover.step == CutoverStep::Quiet).then(|| cutover.since().saturating_add(cutover.settings.quiet_millis))
    }
}

/// A table of another cut-over that the revert of `cutover` waits for.
fn awaited_table(state: &State, table: &Migration, cutover: &Cutover) -> Option<CutoverTable> {
    let own = state.cutover_of(table).filter(|own| own.number != cutover.number)?;
    let mut problem = table.revert_problem().cloned();
    // The caller may have no right to read the problems of another policy.
    if own.policy != cutover.policy {
        let next = format!("`skein cutovers {}` shows why", own.number);
        problem = problem.map(|one| Problem::new(one.code, "the revert", "it has stopped", next).of(&table.dataset));
    }
    Some(CutoverTable {
        migration: table.id,
        dataset: table.dataset.clone(),
        target: if own.settings.rename { &table.dataset } else { &table.target }.clone(),
        summary: format!("in cut-over {}, and part of the same revert", own.number),
        warning: None,
        problem,
    })
}

fn summary(state: &State, table: &Migration, cutover: &Cutover) -> String {
    let status = super::rounds::FollowStatus::of(state, table);
    let summary = status.map_or_else(|| table.phase.label().to_owned(), |status| status.summary);
    // The status is today's, which a later cut-over may have changed.
    if let step @ (CutoverStep::Reverted | CutoverStep::Aborted) = cutover.step_for(table) {
        return format!("{}; now {summary}", step.name());
    }
    folder_warning(table, cutover).map(|warning| format!("{summary}; {warning}")).unwrap_or(summary)
}

fn folder_warning(table: &Migration, cutover: &Cutover) -> Option<String> {
    if !cutover.settings.rename || matches!(cutover.step_for(table), CutoverStep::Reverted | CutoverStep::Aborted) {
        return None;
    }
    let location = &table.first_intent()?.table.metadata_location;
    staging::warning(location, &table.target, &table.dataset).map(|warning| warning.to_string())
}

fn what(step: CutoverStep, settings: &CutoverSettings) -> String {
    let time = |millis: u64| shown::seconds(millis / 1_000);
    match step {
        CutoverStep::Approval => format!("It needs {} of the policy's approvers.", settings.approvals),
        CutoverStep::Verify => "Every row of source and target is compared, while the writers go on.".to_owned(),
        CutoverStep::Stop => {
            let who = if settings.has_command {
                "The connection's command stops the writers"
            } else {
                "People stop the writers, and one confirms it"
            };
            let when = if settings.has_slot { ", within the policy's slot" } else { "" };
            format!("{who}{when}. They wait for {} at most.", time(settings.timeout_millis))
        }
        CutoverStep::LastRound => "The last changes are copied.".to_owned(),
        CutoverStep::Quiet => format!("No source may change for {}.", time(settings.quiet_millis)),
        CutoverStep::Proof => "Sources and data files are listed again, and the policy's checks must hold.".to_owned(),
        CutoverStep::HandOver => {
            let names = if settings.rename { ", and takes its source's name" } else { "" };
            format!("Each table gets a tag{names}. Its probation lasts {}.", time(settings.probation_millis))
        }
        CutoverStep::Merge if settings.merges => "Skein merges each pull request at its approved commit.".to_owned(),
        CutoverStep::Merge => "People merge the pull requests, while the writers stay stopped.".to_owned(),
        CutoverStep::Switch => "The command starts the writers on the new tables.".to_owned(),
        _ => "The command starts the writers on the old tables.".to_owned(),
    }
}

/// A table that is handed over. Times are milliseconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct HandoverStatus {
    /// The time, in milliseconds since 1970.
    pub at_millis: u64,
    /// The table's name now.
    pub name: TableName,
    /// Id of the snapshot that has the tag.
    pub snapshot: Option<String>,
    /// When its source can be retired.
    pub probation_until: u64,
    /// When its source was retired.
    pub retired_at: Option<u64>,
}

/// Asks for the advice that the caller's request to retire tables has just produced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RetirementResultsRequest {
    /// Migrations whose tasks have ended.
    pub migrations: Vec<MigrationId>,
}

/// The parameters of a request for a [`Retirement`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RetirementQuery {
    /// Reuse the locations of other tables if they were read at this time or later, in milliseconds since 1970. Without it,
    /// all connections are read again.
    pub since: Option<u64>,
}
