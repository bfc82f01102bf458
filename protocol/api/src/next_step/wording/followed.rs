//! The steps of a policy whose repositories the fleet follows, and whose cut-over it may request itself.

use skein_decisions::cutover::slot::was_turned_down;
use skein_ledger::consumers::{MOVE_FOLLOWED_CODE, writers_in_words};
use skein_model::shown;

use super::StepSubject;
use crate::api::{NextKind, NextStep};
use crate::judgement::RepositoryWork;

impl StepSubject<'_> {
    /// The step of tables whose code has not moved, or is not known to have.
    pub(super) fn followed_code(&self) -> NextStep {
        let list = ["consumers", "list", "--policy", self.policy()];
        match self.judged.policy.repository_work(self.state) {
            Some(RepositoryWork::Questions(count)) => {
                let questions =
                    shown::counted_as(*count, "question about the jobs waits", "questions about the jobs wait");
                let summary = format!("{questions} for an answer.");
                self.make(
                    NextKind::MoveConsumers,
                    "Answer the questions",
                    summary,
                    &["inbox", "--policy", self.policy()],
                )
            }
            Some(RepositoryWork::Stuck(problem)) => {
                let summary = format!("Repository {}; {}.", problem.why, problem.next);
                self.make(NextKind::MoveConsumers, "See the repositories", summary, &list)
            }
            Some(RepositoryWork::Unread(problem)) => {
                let summary =
                    format!("Skein moves the jobs of {} by itself, and is not done: {}.", self.name(), problem.why);
                self.make(NextKind::Wait, "Follow the repositories", summary, &list)
            }
            None => {
                let ids = Vec::from_iter(self.tables.iter().map(|table| table.id));
                let writers = self.state.unmoved_writers(&self.record.policy.name, &ids);
                let left =
                    if writers.is_empty() { "some code has not moved".to_owned() } else { writers_in_words(&writers) };
                let summary = format!("For {}, {left}. To go on, {MOVE_FOLLOWED_CODE}.", self.name());
                self.make(NextKind::MoveConsumers, "See the code that is left", summary, &list)
            }
        }
    }

    /// `None` if a person must request the cut-over.
    pub(super) fn scheduled_request(&self) -> Option<NextStep> {
        self.record.slot()?;
        if self.state.all_migrations_of(self.record).any(|table| was_turned_down(self.state, table)) {
            return None;
        }
        Some(match self.state.cutover_obstacle(&self.record.policy.name) {
            Some(problem) => {
                let summary = format!("Skein cannot request the cut-over: {}; {}.", problem.why, problem.next);
                let command = ["cutover", "--policy", self.policy(), "--dry-run"];
                self.make(NextKind::Inspect, "See what is in the way", summary, &command)
            }
            None => {
                let summary = format!(
                    "{} published. Skein requests the cut-over once all tables are, and then asks for an approval.",
                    self.says("is", "are")
                );
                self.make(NextKind::Wait, "Follow the work", summary, &["status", "--policy", self.policy()])
            }
        })
    }
}
