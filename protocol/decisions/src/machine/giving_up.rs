//! Stops a migration whose work cannot record an outcome of its own.

use skein_ledger::{Entry, Migration};
use skein_model::data_plane::Class;
use skein_model::problem::Problem;

use super::FreeBatches;

/// The entries that make the migration's present step fail for good. None if its run has ended, or waits for a person.
#[must_use]
pub fn give_up(migration: &Migration, problem: Problem, now: u64) -> Vec<Entry> {
    let fence = migration.fence();
    let problem = problem.of(&migration.dataset);
    let class = Class::Permanent;
    if let Some(work) = migration.current_work() {
        return vec![Entry::WorkFailed { fence, work, problem, class, retry_at: now }];
    }
    let failed = |batch, attempt| Entry::BatchFailed { fence, batch, attempt, problem, class, retry_at: now };
    if let Some(&(batch, attempt, _)) = migration.running_batches().first() {
        return vec![failed(batch, attempt)];
    }
    // Only a batch that was handed out can fail.
    let Some(free) = FreeBatches::of(migration, u64::MAX) else { return Vec::new() };
    let Some(batch) = free.forwards().next() else { return Vec::new() };
    let attempt = migration.next_attempt;
    vec![Entry::BatchStarted { fence, batch, attempt, runner: migration.owner }, failed(batch, attempt)]
}

#[cfg(test)]
mod tests {
    use skein_ledger::Phase;
    use skein_ledger::scenario::Scenario;
    use skein_model::ids::MigrationId;
    use skein_model::problem::Code;

    use super::*;

    #[test]
    fn a_migration_can_be_given_up_in_every_step_of_its_run() {
        let steps: [fn(&mut Scenario, MigrationId); 4] = [
            |scenario, id| {
                scenario.fact(Entry::PreparationStarted(vec![scenario.fence(id)]));
            },
            |scenario, id| scenario.plan(id, 1, 1),
            |scenario, id| {
                scenario.plan(id, 1, 1);
                scenario.start(id, 0);
            },
            |scenario, id| {
                scenario.plan(id, 1, 1);
                let started = scenario.start(id, 0);
                scenario.finish(id, started);
            },
        ];
        for reach in steps {
            let mut scenario = Scenario::default();
            let id = scenario.policy("p", &["t"], |policy| policy.approval_required = false)[0];
            reach(&mut scenario, id);
            let problem = Problem::new(Code::Internal, "its actor", "it keeps dying", "report it");
            for entry in give_up(scenario.migration(id), problem.clone(), 0) {
                scenario.fact(entry);
            }
            let migration = scenario.migration(id);
            assert_eq!(migration.phase, Phase::Quarantined);
            assert_eq!(migration.problem.as_ref().map(|problem| problem.code), Some(Code::Internal));
            assert_eq!(give_up(migration, problem, 0), []);
        }
    }
}
