//! What a migration waits for, in words.

use std::collections::BTreeMap;

use itertools::Itertools;
use skein_decisions::machine::{Step, next};
use skein_decisions::schedule::BatchLimit;
use skein_ledger::migration::{Migration, Phase};
use skein_ledger::state::State;
use skein_model::ids::ConnectionName;
use skein_model::shown;

use super::obstacle::{Obstacle, Obstacles};

/// What a migration waits for at this time (milliseconds since 1970), to be read after "waits for"; none where it is at work, or
/// where its run is over and nobody need do anything. A caller that lacks the configuration's `connection_limits` is never told
/// that a slot is missing, because one of them may be the real reason.
#[must_use]
pub fn waits_for(
    state: &State,
    migration: &Migration,
    connection_limits: Option<&BTreeMap<ConnectionName, u32>>,
    now: u64,
) -> Option<String> {
    if let Some(problem) = state.stranded(migration) {
        return Some(format!("a node that qualifies for it ({})", problem.why));
    }
    if let Some(outage) = state.outage_of(migration).filter(|outage| outage.lacks_second_node()) {
        let problem = &outage.cause.problem;
        return Some(format!("a second node to confirm its data ({}; {})", problem.why, problem.next));
    }
    let no_limits = BTreeMap::new();
    let Some(obstacle) = Obstacles::new(state, connection_limits.unwrap_or(&no_limits), now).of(migration) else {
        return match migration.phase {
            Phase::Approval => Some(approvals(state, migration)),
            Phase::Validation => witness(state, migration),
            phase => phase.is_stopped().then(|| "a person".to_owned()),
        };
    };
    Some(match obstacle {
        Obstacle::Outage(resource) => {
            let again = again(migration, now).map(|again| format!(", and {again}")).unwrap_or_default();
            state.with_node_names(&format!("{resource} to work again{again}"))
        }
        Obstacle::Settling(until) => {
            format!("its newest files to stay unchanged until {} (`follow.settle`)", shown::time(until))
        }
        Obstacle::Retry(time) => next_attempt(time),
        Obstacle::Dependency(policies) => format!("all tables of {} to be published", policies.iter().join(", ")),
        Obstacle::Limit(_) | Obstacle::Slot(_) if migration.running() > 0 => return None,
        Obstacle::Limit(limit) => turn_under(&limit),
        Obstacle::Planning | Obstacle::Slot(_) if is_all_drained(state) => "a node that is not drained".to_owned(),
        Obstacle::Planning => "a node that inspects it".to_owned(),
        Obstacle::Slot(_) if connection_limits.is_none() => return None,
        Obstacle::Slot(_) => "a free slot".to_owned(),
    })
}

pub(crate) fn is_all_drained(state: &State) -> bool {
    state.active().next().is_some() && state.active().all(|member| member.draining)
}

fn turn_under(limit: &BatchLimit) -> String {
    let batches = shown::counted_as(limit.most.into(), "batch", "batches");
    match &limit.connection {
        None => format!("its turn: its policy allows {batches} at once (`run.maxParallel`)"),
        Some(name) => format!(
            "its turn: connection {name} allows {batches} at once (`limits.connections`, or else `limits.bytesPerSecond`)"
        ),
    }
}

fn next_attempt(time: u64) -> String {
    format!("the next attempt at {}", shown::time(time))
}

/// The legacy engine that is asked first of all when a table is validated, and takes longest.
fn witness(state: &State, migration: &Migration) -> Option<String> {
    let witness = state.record_of(migration)?.witness()?;
    let limit = || {
        format!("the legacy engine behind {} to compute the same (at most {})", witness.connection, witness.time_limit)
    };
    witness.is_about(&migration.dataset).then(limit)
}

/// A pause between two attempts.
fn again(migration: &Migration, now: u64) -> Option<String> {
    match next(migration, now) {
        Step::WaitUntil(time) => Some(next_attempt(time)),
        _ => None,
    }
}

fn approvals(state: &State, migration: &Migration) -> String {
    let rule = state.record_of(migration).and_then(|record| record.approval().ok()).unwrap_or_default();
    let hash = migration.plan_hash().unwrap_or_default();
    let given: Vec<&str> = state.approvals_of(migration, &hash).map(|approval| approval.actor.as_str()).collect();
    match (rule.count, given.is_empty()) {
        (..=1, _) => "an approval of its plan".to_owned(),
        (wanted, true) => format!("{wanted} people who approve its plan"),
        (wanted, false) => format!("more approvals: {} of {wanted} are there, by {}", given.len(), given.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use skein_ledger::entry::{Entry, Request};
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
        let said = |id| waits_for(&scenario.state, scenario.migration(id), None, u64::MAX);
        assert_eq!(said(ids[0]).as_deref(), Some("the legacy engine behind hs2 to compute the same (at most 5min)"));
        assert_eq!(said(ids[1]), None);
    }

    #[test]
    fn a_ready_table_names_the_limit_or_the_outage_that_holds_it() {
        let mut scenario = Scenario::default();
        let ids = scenario.policy("p", &["a", "b", "c"], |policy| policy.max_parallel = 2);
        ids.iter().for_each(|id| scenario.plan(*id, 3, 3));
        let said = |scenario: &Scenario, most| {
            let limits = BTreeMap::from([("lake".into(), most)]);
            waits_for(&scenario.state, scenario.migration(ids[1]), Some(&limits), 0).unwrap()
        };
        scenario.start(ids[0], 0);
        assert_eq!(said(&scenario, 5), "a free slot");
        assert!(said(&scenario, 1).contains("connection lake allows 1 batch at once"));
        scenario.start(ids[0], 1);
        assert_eq!(said(&scenario, 5), "its turn: its policy allows 2 batches at once (`run.maxParallel`)");
        skein_ledger::scenario::outages::fail_batch(&mut scenario, ids[2]);
        assert_eq!(said(&scenario, 5), "connection lake to work again");
    }

    #[test]
    fn everything_that_stands_still_says_what_would_move_it() {
        let mut scenario = Scenario::default();
        let after = |policy: &mut skein_ledger::entry::AppliedPolicy| policy.after = vec!["first".into()];
        let first = scenario.policy("first", &["a"], |policy| policy.approval_required = true)[0];
        let second = scenario.policy("second", &["b"], after)[0];
        let said = |scenario: &Scenario, id, now| {
            waits_for(&scenario.state, scenario.migration(id), Some(&BTreeMap::new()), now).unwrap_or_default()
        };
        assert_eq!(said(&scenario, first, 0), "a node that inspects it");
        scenario.plan(first, 1, 1);
        scenario.plan(second, 1, 1);
        assert_eq!(said(&scenario, first, 0), "an approval of its plan");
        assert_eq!(said(&scenario, second, 0), "all tables of first to be published");
        let plan = scenario.migration(first).plan.as_ref().map(|plan| plan.hash).unwrap_or_default();
        scenario.fact(Entry::Approved { items: vec![(first, plan)], reason: String::new(), teams: Vec::new() });
        assert_eq!(said(&scenario, first, 0), "a free slot");
        let (batch, attempt) = scenario.start(first, 0);
        assert_eq!(said(&scenario, first, 0), "", "it is at work");
        let problem = Problem::new(Code::Io, "it", "is", "so");
        let (fence, class) = (scenario.fence(first), Class::Transient);
        scenario.fact(Entry::BatchFailed { fence, batch, attempt, problem, class, retry_at: 60_000 });
        assert_eq!(said(&scenario, first, 59_999), "the next attempt at 1970-01-01 00:01:00Z");
        assert_eq!(said(&scenario, first, 60_000), "a free slot");
        scenario.request(first, Request::Pause);
        assert_eq!(said(&scenario, first, 0), "a person");
        scenario.request(first, Request::Cancel);
        assert_eq!(said(&scenario, first, 0), "");
    }
}
