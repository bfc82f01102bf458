//! Turns the judgement of some tables into a step, with its words and its command.

mod followed;

use skein_ledger::cause::Cause;
use skein_ledger::consumers::{MOVE_WRITERS, writers_in_words};
use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_ledger::entry::Request;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::proposals::ProposalEffect;
use skein_ledger::tasks::Comparison;
use skein_ledger::{Migration, Phase, State};
use skein_model::problem::{Code, ProblemKind};
use skein_model::shown;

use super::chore::{Chore, predates_policy};
use super::duties;
use super::urgency::Urgency;
use crate::api::{Condition, CutoverView, NextKind, NextStep, PendingVersion, SlotView, version_summary};
use crate::course;
use crate::judgement::actions::{confirmation, recent_readers, subject};
use crate::judgement::{Judgement, OpenFix};
use crate::usage::UsageEvidence;

/// The most tables that a command names. The others get their turn in the step after it.
const NAMED: usize = 20;

/// Where a step is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// Beside one table and its problem.
    Table,
    /// In an overview, whose reader may not have seen the problem.
    Several,
}

/// Tables of one policy that have the same step.
pub(super) struct StepSubject<'a> {
    pub(super) state: &'a State,
    pub(super) record: &'a PolicyRecord,
    pub(super) urgency: Urgency,
    /// The first of the tables by name.
    pub(super) first: &'a Migration,
    /// The judgement of the first table.
    pub(super) judged: Judgement<'a>,
    pub(super) tables: Vec<&'a Migration>,
    /// The agent's fix for the first table.
    pub(super) fix: Option<OpenFix<'a>>,
    pub(super) now: u64,
}

/// The step of a proposal that is not shown beside a table.
pub(crate) fn of_proposal(record: &PolicyRecord, number: u64, summary: &str) -> NextStep {
    let command = ["proposals", "show", &number.to_string()];
    let summary = format!("Proposal {number}: {}.", summary.trim_end_matches('.'));
    NextStep { proposal: Some(number), ..plain(record, NextKind::ReviewFix, "Review the proposal", summary, &command) }
}

/// The step of a policy whose newest version waits for an approval.
pub(crate) fn of_pending_version(record: &PolicyRecord) -> NextStep {
    let command = ["approvals", "--policy", &record.policy.name.0, "--all"];
    plain(record, NextKind::Approve, "Review the change", version_summary(record), &command)
}

fn plain(record: &PolicyRecord, kind: NextKind, label: &str, summary: String, command: &[&str]) -> NextStep {
    NextStep {
        kind,
        label: label.to_owned(),
        summary,
        confirmation: None,
        command: command.iter().copied().map(str::to_owned).collect(),
        policy: record.policy.name.clone(),
        migration: None,
        table: None,
        migrations: Vec::new(),
        proposal: None,
        cutover: None,
        until: None,
    }
}

impl StepSubject<'_> {
    pub(super) fn step(mut self, scope: Scope) -> NextStep {
        if let Some(step) = self.shared_quarantine() {
            return step;
        }
        if let Some(chore) = self.urgency.chore {
            return self.chore(chore, scope);
        }
        let condition = self.urgency.condition;
        if let Some(cutover) = self.state.cutover_of(self.first).filter(|_| condition.is_cutover()) {
            self.tables = cutover.migrations(self.state).collect();
            return self.during(cutover);
        }
        match condition {
            Condition::MissingRows => self.late_copy(),
            Condition::Approval => self.approval(),
            Condition::Working => self.wait(),
            Condition::Ended => self.done(scope),
            Condition::PausedByRequest => {
                let summary = format!("{} paused on request.", self.says("was", "were"));
                self.action(NextKind::Resume, "Resume", summary, "resume", None)
            }
            _ if self.urgency.rank == Condition::CutoverRuns => self.stopped(scope),
            // The approval tries such a table again.
            _ if !self.first.is_published() && PendingVersion::waits_alone(self.state, self.record) => {
                of_pending_version(self.record)
            }
            _ => {
                self.tables = vec![self.first];
                if condition == Condition::Held { self.release() } else { self.stopped(scope) }
            }
        }
    }

    fn chore(&self, chore: Chore, scope: Scope) -> NextStep {
        match chore {
            Chore::Sync | Chore::CutoverRequest if self.record.pending().is_some() => of_pending_version(self.record),
            Chore::Credentials => {
                let summary =
                    format!("{} not in sync until you correct or renew the credentials.", self.says("is", "are"));
                let source = &self.record.policy.source_connection.0;
                let command = ["connections", "check", source, "--target", &self.first.target_connection.0];
                self.make(NextKind::Inspect, "See whose credentials are refused", summary, &command)
            }
            Chore::Sync => self.sync(),
            Chore::Repositories => self.followed_code(),
            Chore::Scan | Chore::SameResults | Chore::MovedWriters | Chore::MovedReaders => {
                if self.record.repositories().is_some() { self.followed_code() } else { self.consumers(chore) }
            }
            Chore::LateReaders | Chore::Usage => self.usage(),
            Chore::Verification => {
                let summary = format!("{} a successful verification before the cut-over.", self.says("needs", "need"));
                self.action(NextKind::Verify, "Verify", summary, "verify", None)
            }
            Chore::CutoverRequest => {
                if let Some(step) = self.scheduled_request() {
                    return step;
                }
                let mut summary = format!("{} published, and not cut over yet.", self.says("is", "are"));
                let aborted = self.state.cutover_of(self.first).filter(|last| last.step == CutoverStep::Aborted);
                if let Some(problem) = aborted.and_then(|last| last.problem.as_ref()) {
                    summary += &format!(" The last cut-over was given up: {}.", problem.why);
                }
                self.action(NextKind::CutOver, "Cut over", summary, "cutover", None)
            }
            Chore::Probation => self.probation(),
            Chore::Retirement => self.retirement(scope),
        }
    }

    fn name(&self) -> String {
        subject(&self.tables)
    }

    /// The tables with the form of a verb that fits their number.
    fn says(&self, singular: &str, plural: &str) -> String {
        format!("{} {}", self.name(), if self.tables.len() == 1 { singular } else { plural })
    }

    fn policy(&self) -> &str {
        &self.record.policy.name.0
    }

    fn id(&self) -> String {
        self.first.id.to_string()
    }

    fn make(&self, kind: NextKind, label: &str, summary: String, command: &[&str]) -> NextStep {
        let mut step = plain(self.record, kind, label, summary, command);
        if let [table] = self.tables.as_slice() {
            step.migration = Some(table.id);
            step.table = Some(table.dataset.clone());
        }
        step.confirmation = confirmation(self.state, kind, &self.tables);
        if step.confirmation.is_some() {
            step.migrations = self.tables.iter().map(|table| table.id).collect();
        }
        step
    }

    /// A step whose command changes these tables and no others.
    fn action(&self, kind: NextKind, label: &str, summary: String, verb: &str, flag: Option<&str>) -> NextStep {
        let mut step = self.make(kind, label, summary, &[verb]);
        let all = self.state.all_migrations_of(self.record);
        if self.tables.len() > 1 && all.filter(|table| is_reached_by_policy(kind, table)).count() == self.tables.len() {
            step.command.extend(["--policy".to_owned(), self.policy().to_owned()]);
        } else {
            // One job may write several of the tables, so a cut-over is never split.
            let named = if kind == NextKind::CutOver { self.tables.len() } else { NAMED };
            step.command.extend(self.tables.iter().take(named).map(|table| table.id.to_string()));
            if named < self.tables.len() {
                step.summary += &format!(" The command names the first {named}.");
            }
        }
        step.command.extend(flag.map(str::to_owned));
        step
    }

    fn late_copy(&self) -> NextStep {
        let lacks = self.says("lacks", "lack");
        let mut summary = format!("{lacks} rows that a job wrote to the old table. Move that job to the new table.");
        let refusal = self.first.following.as_ref().and_then(|following| following.task_problem.as_deref());
        if self.first.late_files().is_some_and(|files| files.stray_count > 0) {
            summary.push_str(match self.first.published_window() {
                None => " Some files belong to no partition, so first add their partitions to the old table.",
                Some(_) => " Skein copies no rows outside the window: write those yourself, and remove them from the old table.",
            });
        } else if let Some(problem) = refusal.filter(|problem| Some(*problem) != self.first.problem.as_deref()) {
            summary.push_str(&format!(" The last request was refused: {}.", problem.why));
        }
        self.action(NextKind::CopyLate, "Copy late writes", summary, "sync", Some("--late"))
    }

    fn stopped(&self, scope: Scope) -> NextStep {
        match self.fix {
            Some(OpenFix { effect: None, number, summary }) => {
                let mut step = self.help(scope);
                let cause = summary.trim_end_matches('.');
                step.summary += &format!(" The agent has no fix: {cause} (`skein proposals show {number}`).");
                step
            }
            Some(OpenFix { effect: Some(ProposalEffect::Loses), number, .. }) => {
                let mut step = self.help(scope);
                step.summary += &format!(
                    " The agent's proposal would drop data or loosen a check (`skein proposals show {number}`)."
                );
                NextStep { proposal: Some(number), ..step }
            }
            Some(OpenFix { effect, number, summary }) => {
                let effect = ProposalEffect::label(effect);
                let summary = format!("A fix is ready for {} ({effect}): {summary}.", self.name());
                let command = ["proposals", "show", &number.to_string()];
                let step = self.make(NextKind::ReviewFix, "Review the fix", summary, &command);
                NextStep { proposal: Some(number), ..step }
            }
            None => self.help(scope),
        }
    }

    fn approval(&self) -> NextStep {
        let why = self.first.open_review().map(|review| format!(": {}", review.question)).unwrap_or_default();
        let summary = format!("{} for an approval{why}.", self.says("waits", "wait"));
        if self.tables.len() == 1 {
            self.make(NextKind::Approve, "Review the plan", summary, &["show", &self.id(), "--plan"])
        } else {
            self.make(NextKind::Approve, "Review the plans", summary, &["approvals", "--policy", self.policy()])
        }
    }

    /// Tables that failed for one cause are looked at, and then retried, together.
    fn shared_quarantine(&self) -> Option<NextStep> {
        let has_fix = self.fix.is_some_and(|fix| fix.effect.is_some());
        if self.urgency.rank != Condition::Quarantined || has_fix {
            return None;
        }
        let problem = self.first.problem.as_deref()?;
        let cause = Cause::of(problem);
        let mut others = self.tables.iter().filter(|one| one.id != self.first.id);
        if !others.any(|other| other.problem.as_ref().is_some_and(|own| Cause::of(own) == cause)) {
            return None;
        }
        let summary =
            format!("{} and others need attention for the same cause ({}).", self.first.dataset, problem.code);
        let command = ["quarantine", "list", "--cause", &cause.key(), "--policy", self.policy()];
        let step = self.make(NextKind::Inspect, "See the problem", summary, &command);
        Some(NextStep { migration: Some(self.first.id), table: Some(self.first.dataset.clone()), ..step })
    }

    fn help(&self, scope: Scope) -> NextStep {
        let table = self.first;
        let id = self.id();
        let code = table.problem_code().unwrap_or(Code::DocumentMissing);
        let kind = table.problem.as_ref().and_then(|problem| problem.kind());
        let summary = format!("{} needs attention ({code}).", table.dataset);
        let inspect = |label: &str, command: &[&str]| self.make(NextKind::Inspect, label, summary.clone(), command);
        let differs = table.verified().is_some_and(|last| last.result == Comparison::Differs);
        // A published table is paused for what was found in it or in its source, and a retry would only clear that alert.
        let is_alert = table.phase == Phase::Paused && table.is_published() || table.is_purge_blocked();
        let can_retry = !is_alert && self.state.allows(table, Request::Retry).is_ok();
        match code {
            _ if self.judged.condition == Condition::LostPartitions => {
                let summary = format!(
                    "{} has lost partitions since its cut-over. Restore them, or retire its source if they were deleted on purpose.",
                    table.dataset
                );
                self.make(NextKind::Inspect, "See the lost partitions", summary, &["show", &id])
            }
            _ if scope == Scope::Several => inspect("See the problem", &["show", &id]),
            _ if table.phase == Phase::Paused && kind == Some(ProblemKind::CredentialsRefused) => {
                let summary = format!("Correct or renew the credentials first, or {} will pause again.", table.dataset);
                self.action(NextKind::Resume, "Resume", summary, "resume", None)
            }
            Code::LossNotAccepted => inspect("See what would be lost", &["report", &id]),
            Code::Anomaly => inspect("See the findings", &["anomalies", &id]),
            Code::SourceChanged | Code::PlanChanged if can_retry => {
                let summary = format!("The plan of {} is out of date.", table.dataset);
                self.action(NextKind::Retry, "Retry", summary, "retry", None)
            }
            _ if differs && is_alert => inspect("See what differs", &["verify", &id, "--last"]),
            _ if differs || table.difference.is_some() => inspect("See what differs", &["report", &id]),
            _ if !can_retry => inspect("Read what to do", &["explain", &code.to_string()]),
            _ => {
                let summary = format!("Remove the cause first, or {} will stop again.", table.dataset);
                self.action(NextKind::Retry, "Retry", summary, "retry", None)
            }
        }
    }

    fn wait(&self) -> NextStep {
        if self.tables.iter().all(|table| table.phase == Phase::Ready)
            && let Some(blocker) = self.state.blocker_of(&self.record.policy.name)
        {
            // A policy further up the chain may belong to a team that the caller cannot see.
            let cause = if !self.record.policy.after.contains(blocker) {
                "an earlier policy that needs a person".to_owned()
            } else if self.state.policies().contains_key(blocker) {
                format!("policy {blocker}, which cannot finish until its team acts")
            } else {
                format!("policy {blocker}, which has not been applied")
            };
            let summary = format!("{} for {cause}.", self.says("waits", "wait"));
            return self.make(NextKind::Wait, "See what blocks it", summary, &["inbox", "--all"]);
        }
        let settling = self.tables.iter().filter_map(|table| course::settles_until(self.state, table, self.now));
        let summary = match (course::waits_for(self.state, self.first, None, self.now), settling.max()) {
            (Some(cause), _) if self.tables.len() == 1 => format!("{} waits for {cause}.", self.name()),
            (_, Some(until)) => format!(
                "Some files were written a moment ago. Their tables are planned if they stay unchanged until {} \
                 (`follow.settle`).",
                shown::time(until)
            ),
            _ => format!("{} in progress.", self.says("is", "are")),
        };
        self.make(NextKind::Wait, "Follow the work", summary, &["wait", self.policy()])
    }

    fn release(&self) -> NextStep {
        let summary = format!(
            "A rollback holds {} of {}. Resume it only when its source is right again.",
            shown::partitions(self.first.held().into()),
            self.name()
        );
        self.make(NextKind::Inspect, "See the rollback", summary, &["rounds", &self.id()])
    }

    fn sync(&self) -> NextStep {
        let summary = match self.first.following.as_ref().and_then(|following| following.lag.problem.as_ref()) {
            Some(problem) => format!("{} is not in sync: {}.", self.first.dataset, problem.why),
            None if predates_policy(self.first, self.record) => {
                format!("The policy has changed since {} copied.", self.says("was", "were"))
            }
            None => format!("{} not known to be in sync.", self.says("is", "are")),
        };
        self.action(NextKind::Sync, "Sync now", summary, "sync", Some("--wait"))
    }

    fn usage(&self) -> NextStep {
        let table = &self.first.dataset;
        match UsageEvidence::of_migration(self.state, self.first).named_readers() {
            Some(readers) => {
                let summary =
                    format!("The old table {table} was recently read by {readers}. Move them to the new table.");
                let command = ["usage", "show", &self.id()];
                self.make(NextKind::MoveConsumers, "Move the readers", summary, &command)
            }
            None => {
                let summary =
                    format!("The usage of {} is outdated or too short for a cut-over. Import a new file.", self.name());
                self.make(NextKind::MoveConsumers, "Update the usage", summary, &["usage", "list"])
            }
        }
    }

    fn consumers(&self, chore: Chore) -> NextStep {
        let name = self.name();
        let list = ["consumers", "list", "--policy", self.policy()];
        match chore {
            Chore::MovedWriters => {
                let advice = if self.first.is_handed_over() {
                    "point each job at the new table and scan again, or its rows will be missing"
                } else {
                    MOVE_WRITERS
                };
                let ids = Vec::from_iter(self.tables.iter().map(|table| table.id));
                let writers = writers_in_words(&self.state.unmoved_writers(&self.record.policy.name, &ids));
                let summary = format!("For {name}, {writers}. To move them, {advice}.");
                self.make(NextKind::MoveConsumers, "Move the writers", summary, &list)
            }
            Chore::SameResults => {
                let summary = format!(
                    "Code that uses {name} gives another result on the new table: correct it, then verify and scan it again."
                );
                self.make(NextKind::MoveConsumers, "Correct the code", summary, &list)
            }
            Chore::MovedReaders => {
                let summary = format!(
                    "Scans found code that still reads the source of {name}: merge what `skein consumers rewrite` \
                     proposes, and scan again."
                );
                self.make(NextKind::MoveConsumers, "Move the readers", summary, &list)
            }
            _ => {
                let summary = format!(
                    "The cut-over of {name} requires a scan. Run it in each repository that has queries or jobs."
                );
                let command = ["consumers", "scan", ".", "--policy", self.policy(), "--report"];
                self.make(NextKind::ScanConsumers, "Scan the consumers", summary, &command)
            }
        }
    }

    fn during(&self, cutover: &Cutover) -> NextStep {
        let number = cutover.number;
        let name = self.name();
        let id = self.id();
        let open = self.state.cutovers().values().filter(|one| one.policy == cutover.policy && !one.step.is_end());
        // Among several open cut-overs of a policy, only a table identifies one.
        let is_by_policy = self.tables.len() > 1 && open.count() == 1;
        let decide = |flag: &'static str| {
            if is_by_policy {
                vec!["cutover", "--policy", self.policy(), flag]
            } else {
                vec!["cutover", id.as_str(), flag]
            }
        };
        let step = match self.judged.condition {
            Condition::CutoverApproval => {
                let summary = match &cutover.problem {
                    Some(problem) => format!("The cut-over of {name} needs a new approval: {}.", problem.why),
                    None => format!("The cut-over of {name} waits for an approver."),
                };
                self.make(NextKind::ApproveCutover, "Approve the cut-over", summary, &decide("--approve"))
            }
            Condition::CutoverConfirmation => {
                let has_commit = self.state.repositories(&cutover.policy).any(|one| one.scan.commit.is_some());
                let merge =
                    if has_commit && cutover.commits.is_empty() { " Then merge the scanned edits." } else { "" };
                let summary = format!("First stop every job that writes {}.{merge}", self.definite_name());
                let label = "Confirm that the writers are stopped";
                self.make(NextKind::ConfirmWriters, label, summary, &decide("--confirm"))
            }
            _ => {
                let problem = self.judged.problem.as_deref().or(cutover.problem.as_ref());
                let summary = match (problem, cutover.revert_warning(self.state)) {
                    (Some(problem), _) => format!("Cut-over {number} is held up: {}; {}.", problem.why, problem.next),
                    (None, Some(warning)) => format!("The cut-over of {name} is being reverted: {warning}."),
                    (None, None) => match SlotView::of(self.state, cutover, self.now) {
                        Some(slot) if slot.begins_millis > self.now => {
                            format!("The cut-over of {name} waits for its slot at {}.", shown::time(slot.begins_millis))
                        }
                        _ => format!("The cut-over of {name} is under way."),
                    },
                };
                let command = ["cutovers", &number.to_string(), "--wait"];
                self.make(NextKind::WatchCutover, "Watch the cut-over", summary, &command)
            }
        };
        NextStep { cutover: Some(number), until: CutoverView::end_of_quiet_time(cutover), ..step }
    }

    fn definite_name(&self) -> String {
        if self.tables.len() == 1 { self.name() } else { format!("one of the cut-over's {}", self.name()) }
    }

    fn probation(&self) -> NextStep {
        let until = self.tables.iter().filter_map(|table| Some(table.handover()?.probation_until)).min();
        let has_command = self.state.cutover_of(self.first).is_some_and(|cutover| cutover.settings.has_command);
        let start = if has_command { "" } else { " Start the writers on the new tables, if you have not done so." };
        let summary = format!(
            "{} cut over.{start}{} Skein watches for late writes, and a retirement is possible from {}.",
            self.says("is", "are"),
            duties::of_jobs(self.record, &self.tables),
            shown::time(until.unwrap_or(self.now))
        );
        let command = ["status", "--policy", self.policy()];
        NextStep { until, ..self.make(NextKind::Probation, "Check again after the probation", summary, &command) }
    }

    /// The step of several tables changes when the probation of a further one ends, so it has the time of that.
    fn retirement(&self, scope: Scope) -> NextStep {
        let mut summary =
            format!("The probation of {} has ended.{}", self.name(), recent_readers(self.state, &self.tables));
        let mut until = None;
        if scope == Scope::Several {
            let tables = self.state.all_migrations_of(self.record);
            let watched = tables.filter_map(Migration::handover).filter(|handover| handover.retired.is_none());
            until = watched.map(|handover| handover.probation_until).filter(|end| *end > self.now).min();
        }
        if until.is_some() {
            summary.push_str(" At least one other table is still on probation.");
        }
        NextStep { until, ..self.action(NextKind::Retire, "Retire", summary, "retire", None) }
    }

    fn done(&self, scope: Scope) -> NextStep {
        let is_retired = |table: &&Migration| table.has_retired_source();
        let ended: Vec<&Migration> = self.tables.iter().copied().filter(|table| table.phase.is_abandoned()).collect();
        let summary = if self.tables.iter().all(is_retired) {
            format!("{} retired.", self.says("is", "are"))
        } else if ended.is_empty() {
            format!("Skein has no further work for {}.", self.name())
        } else {
            format!("Cancelled or rolled back, and so not migrated until `skein retry`: {}.", subject(&ended))
        };
        match scope {
            Scope::Table => self.make(NextKind::Done, "See the report", summary, &["report", &self.id()]),
            Scope::Several => {
                self.make(NextKind::Done, "See the report", summary, &["report", "--policy", self.policy()])
            }
        }
    }
}

/// Whether the command of a step would act on this table if it were given `--policy`.
fn is_reached_by_policy(kind: NextKind, table: &Migration) -> bool {
    let is_included = table.left_out().is_none() || table.is_handed_over();
    match kind {
        _ if table.phase.is_abandoned() => false,
        NextKind::Retire => table.awaits_retirement(),
        NextKind::CopyLate => table.lacks_rows() || table.problem_code() == Some(Code::LateWrite),
        NextKind::Resume => table.phase == Phase::Paused,
        NextKind::Sync => is_included && table.is_published(),
        NextKind::CutOver | NextKind::Verify => is_included && !table.is_handed_over(),
        _ => true,
    }
}
