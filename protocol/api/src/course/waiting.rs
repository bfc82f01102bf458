//! What a migration waits for, in words.

use skein_decisions::machine::{Step, next};
use skein_decisions::schedule;
use skein_ledger::entry::Request;
use skein_ledger::migration::{Migration, Phase};
use skein_ledger::state::State;
use skein_model::shown;

/// What a migration waits for at this time (milliseconds since 1970), to be read after "waits for"; none where it is at work, or
/// where its run is over and nobody need do anything.
#[must_use]
pub fn waits_for(state: &State, migration: &Migration, now: u64) -> Option<String> {
    if let Some(outage) = state.outage_of(migration) {
        let again = again(migration, now).map(|again| format!(", and {again}")).unwrap_or_default();
        return Some(format!("{} to work again{again}", outage.cause.resource));
    }
    if let Some(until) = settles_until(state, migration, now) {
        return Some(format!("its newest files to stay unchanged until {} (`follow.settle`)", shown::time(until)));
    }
    match migration.phase {
        Phase::Queued => Some("a node that inspects it".to_owned()),
        Phase::Ready => Some(match schedule::waits_for(state, migration) {
            Some(policies) => {
                let names: Vec<&str> = policies.iter().map(|policy| policy.0.as_str()).collect();
                format!("all migrations of {} to be published", names.join(", "))
            }
            None => again(migration, now).unwrap_or_else(|| "a free slot".to_owned()),
        }),
        Phase::Validation => again(migration, now).or_else(|| witness(state, migration)),
        Phase::Preparation | Phase::Execution | Phase::Commit | Phase::RollingBack => again(migration, now),
        Phase::Approval => Some(approvals(state, migration)),
        Phase::Paused | Phase::Quarantined => Some(person(state, migration)),
        Phase::Committed | Phase::RolledBack | Phase::Cancelled | Phase::Compared => None,
    }
}

/// The time until which the first plan of a followed table waits, because its source was written a moment ago.
#[must_use]
pub fn settles_until(state: &State, migration: &Migration, now: u64) -> Option<u64> {
    let is_deferred = migration.phase == Phase::Preparation
        && migration.work.failures == 0
        && migration.work.not_before > now
        && state.outage_of(migration).is_none()
        && state.policies().get(&migration.policy).is_some_and(|record| record.policy.follows);
    is_deferred.then_some(migration.work.not_before)
}

/// The legacy engine that is asked first of all when a table is validated, and takes longest.
fn witness(state: &State, migration: &Migration) -> Option<String> {
    let witness = state.policies().get(&migration.policy)?.witness()?;
    let limit = || {
        format!("the legacy engine behind {} to compute the same (at most {})", witness.connection, witness.time_limit)
    };
    witness.is_about(&migration.dataset).then(limit)
}

/// A pause between two attempts.
fn again(migration: &Migration, now: u64) -> Option<String> {
    match next(migration, now) {
        Step::WaitUntil(time) => Some(format!("the next attempt at {}", shown::time(time))),
        _ => None,
    }
}

fn approvals(state: &State, migration: &Migration) -> String {
    let rule = state.policies().get(&migration.policy).and_then(|record| record.approval().ok()).unwrap_or_default();
    let hash = migration.plan.as_ref().map(|plan| plan.hash).unwrap_or_default();
    let given: Vec<&str> = state.approvals_of(migration, &hash).map(|approval| approval.actor.as_str()).collect();
    match (rule.count, given.is_empty()) {
        (..=1, _) => "an approval of its plan".to_owned(),
        (wanted, true) => format!("{wanted} people who approve its plan"),
        (wanted, false) => format!("more approvals: {} of {wanted} are there, by {}", given.len(), given.join(", ")),
    }
}

/// Somebody who does one of the things that are possible.
fn person(state: &State, migration: &Migration) -> String {
    let verbs = [(Request::Resume, "resumes"), (Request::Retry, "retries"), (Request::Cancel, "cancels")];
    let possible = verbs.into_iter().filter(|(request, _)| state.allows(migration, *request).is_ok());
    let possible: Vec<&str> = possible.map(|(_, verb)| verb).collect();
    match possible.split_last() {
        Some((last, [])) => format!("somebody who {last} it"),
        Some((last, others)) => format!("somebody who {} or {last} it", others.join(", ")),
        None => "somebody who looks at it".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use skein_ledger::entry::Entry;
    use skein_ledger::scenario::Scenario;
    use skein_model::data_plane::Class;
    use skein_model::problem::{Code, Problem};

    use super::*;

    #[test]
    fn a_table_that_is_validated_waits_for_its_witness() {
        let mut scenario = Scenario::default();
        let spec = r#"{"spec":{"validate":{"witness":{"connection":"hs2","tables":["*.a"],"timeLimit":"5min"}}}}"#;
        let ids = scenario.policy("p", &["a", "b"], |policy| policy.document = spec.to_owned());
        for id in &ids {
            scenario.plan(*id, 1, 1);
            let started = scenario.start(*id, 0);
            scenario.finish(*id, started);
        }
        let said = |id| waits_for(&scenario.state, scenario.migration(id), u64::MAX);
        assert_eq!(said(ids[0]).as_deref(), Some("the legacy engine behind hs2 to compute the same (at most 5min)"));
        assert_eq!(said(ids[1]), None);
    }

    #[test]
    fn everything_that_stands_still_says_what_would_move_it() {
        let mut scenario = Scenario::default();
        let after = |policy: &mut skein_ledger::entry::AppliedPolicy| policy.after = vec!["first".into()];
        let first = scenario.policy("first", &["a"], |policy| policy.approval_required = true)[0];
        let second = scenario.policy("second", &["b"], after)[0];
        let said =
            |scenario: &Scenario, id, now| waits_for(&scenario.state, scenario.migration(id), now).unwrap_or_default();
        assert_eq!(said(&scenario, first, 0), "a node that inspects it");
        scenario.plan(first, 1, 1);
        scenario.plan(second, 1, 1);
        assert_eq!(said(&scenario, first, 0), "an approval of its plan");
        assert_eq!(said(&scenario, second, 0), "all migrations of first to be published");
        let plan = scenario.migration(first).plan.as_ref().map(|plan| plan.hash).unwrap_or_default();
        scenario.fact(Entry::Approved { items: vec![(first, plan)], reason: String::new() });
        assert_eq!(said(&scenario, first, 0), "a free slot");
        let (batch, attempt) = scenario.start(first, 0);
        assert_eq!(said(&scenario, first, 0), "", "it is at work");
        let problem = Problem::new(Code::Io, "it", "is", "so");
        let (fence, class) = (scenario.fence(first), Class::Transient);
        scenario.fact(Entry::BatchFailed { fence, batch, attempt, problem, class, retry_at: 60_000 });
        assert_eq!(said(&scenario, first, 59_999), "the next attempt at 1970-01-01 00:01:00Z");
        assert_eq!(said(&scenario, first, 60_000), "");
        scenario.request(first, Request::Pause);
        assert_eq!(said(&scenario, first, 0), "somebody who resumes, retries or cancels it");
        scenario.request(first, Request::Cancel);
        assert_eq!(said(&scenario, first, 0), "");
    }
}
