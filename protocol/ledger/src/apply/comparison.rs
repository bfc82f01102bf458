//! The end of a comparison, and its border to migrations.

use skein_model::problem::{Code, Problem};

use super::{Stamp, quarantine, wrong_phase};
use crate::entry::{Answer, AppliedPolicy, Fence};
use crate::migration::Phase;
use crate::migration::history::HistoryEvent;
use crate::state::State;
use crate::tasks::Verified;

pub(super) fn ended(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    verified: &Verified,
    problem: Option<&Problem>,
) -> Result<Answer, Problem> {
    let migration = state.fenced(fence)?;
    if !migration.compares || migration.phase != Phase::Validation {
        return Err(wrong_phase(migration, "comparison"));
    }
    state.change(fence.migration, stamp, |migration| {
        match problem {
            Some(problem) => quarantine(migration, problem.clone()),
            None => migration.phase = Phase::Compared,
        }
        migration.uncollected = migration.stages.len() > 1;
        migration.compared = Some(Box::new(verified.clone()));
        Some(HistoryEvent::Compared { summary: verified.summary.clone() })
    });
    Ok(Answer::Applied)
}

/// The migrations that a new version keeps would have the other kind of policy.
pub(super) fn changes_kind(policy: &AppliedPolicy) -> Problem {
    let why = "a policy either compares or migrates, and its earlier version does the other";
    Problem::new(Code::PolicyInvalid, format!("spec.strategy of policy {}", policy.name), why, "give it another name")
}

#[cfg(test)]
mod tests {
    use skein_model::hash::Hash256;
    use skein_model::ids::TableName;
    use skein_wire::Format;

    use super::*;
    use crate::entry::{Entry, Request};
    use crate::scenario::{Scenario, compared, opened};

    #[test]
    fn a_comparison_shares_its_target_with_a_migration_publishes_nothing_and_can_only_be_repeated() {
        let mut scenario = Scenario::default();
        scenario.fact(opened(1));
        scenario.state.raised_to = Some(Format(8));
        let id = scenario.policy("proof", &["a"], |policy| {
            policy.compares = true;
            policy.datasets[0].1 = TableName::new("copy", "a");
        })[0];
        let copy = scenario.policy("copy", &["a"], |_| ())[0];
        scenario.commit(copy);
        scenario.plan(id, 0, 1);

        let fence = scenario.fence(id);
        let plan = scenario.migration(id).plan.as_ref().unwrap().hash;
        let table = scenario.migration(copy).intent.as_ref().unwrap().table.clone();
        let intent = Entry::PublishIntent { fence, plan, table, evidence: Hash256::default(), removed_rows: 0 };
        assert!(matches!(scenario.apply(intent), Answer::Refused(_)));

        scenario.fact(compared(fence, None));
        for request in [Request::Pause, Request::Resume, Request::Cancel, Request::Rollback] {
            assert!(scenario.state.allows(scenario.migration(id), request).is_err(), "{request:?}");
        }
        assert!(scenario.state.allows_sync(scenario.migration(id)).is_err());
        scenario.request(id, Request::Retry);
        assert_eq!((scenario.migration(id).phase, scenario.migration(id).verified()), (Phase::Queued, None));
        assert_eq!(scenario.state.claims.values().collect::<Vec<_>>(), [&copy]);
    }
}
