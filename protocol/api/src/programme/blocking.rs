//! Says how to release the tables that `spec.run.after` keeps from starting.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::{Migration, Phase};

/// The tables that cannot start until an item of the inbox is resolved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BlockedTables {
    /// Their number, over all teams. It includes the tables that wait through other policies.
    pub tables: u64,
    /// How to release them, in sentences. Commands are in backticks.
    pub advice: String,
}

/// The ways past an unfinished table.
pub(super) fn advice(table: &Migration) -> &'static str {
    match table.phase {
        Phase::Cancelled | Phase::RolledBack => {
            "Apply a corrected policy, or run `skein retry`. To go on without a table, add it to `source.exclude` and \
             apply the policy again. To go on without the whole policy, remove it from `run.after` of the others."
        }
        _ if table.withdrawing.is_some() => "The rollback must finish first.",
        Phase::Quarantined => {
            "Remove the cause and run `skein retry`. To go on without a table, run `skein quarantine discard`."
        }
        Phase::Approval => "Run `skein approve`. To go on without a table, run `skein cancel`.",
        Phase::Paused => "`skein show` says how to continue. To go on without a table, run `skein cancel`.",
        _ => "The work continues when the outage ends. To go on without a table, run `skein cancel`.",
    }
}

#[cfg(test)]
mod tests {
    use skein_ledger::entry::{Entry, Request};
    use skein_ledger::scenario::{Scenario, documents};
    use skein_model::hash::Hash256;
    use skein_model::ids::MigrationId;
    use skein_model::problem::{Code, Problem};

    use crate::programme::waiting;

    /// `second` waits for `first`, whose only table is returned. `third` waits for both.
    fn chain(needs_approval: bool) -> (Scenario, MigrationId) {
        let mut scenario = documents::published().0;
        let id = scenario.policy("first", &["a"], |policy| {
            policy.approval_required = needs_approval;
            policy.follows = true;
        })[0];
        scenario.policy("second", &["b", "c"], |policy| policy.after = vec!["first".into()]);
        scenario.policy("third", &["d"], |policy| policy.after = vec!["second".into(), "first".into()]);
        (scenario, id)
    }

    fn inbox(scenario: &Scenario) -> Vec<String> {
        assert!(scenario.state.indexes_match_scan());
        let items = waiting(&scenario.state, &Vec::from_iter(scenario.state.policies().values()), 0);
        items.into_iter().map(|item| item.summary).collect()
    }

    fn awaited(scenario: &Scenario, policy: &str) -> Vec<String> {
        scenario.state.awaited_by(&policy.into()).into_iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_quarantined_table_blocks_until_it_is_discarded_and_again_when_it_is_retried() {
        let (mut scenario, id) = chain(false);
        assert!(inbox(&scenario).is_empty());
        let fence = scenario.fence(id);
        scenario.fact(Entry::PreparationStarted(vec![fence]));
        let problem = Problem::new(Code::Io, "it", "why", "next");
        scenario.fact(Entry::Refused { fence, refusal: Hash256::default(), problem });
        assert_eq!(inbox(&scenario), ["1 table is quarantined, which blocks 3 other tables"]);
        scenario.request(id, Request::Cancel);
        assert!(inbox(&scenario).is_empty() && awaited(&scenario, "second").is_empty());
        scenario.request(id, Request::Retry);
        assert_eq!(awaited(&scenario, "second"), ["first"]);
    }

    #[test]
    fn a_rejected_plan_blocks_until_its_table_is_excluded() {
        let (mut scenario, id) = chain(true);
        scenario.plan(id, 1, 1);
        assert_eq!(inbox(&scenario), ["1 plan waits for an approval, which blocks 3 other tables"]);
        let plan = scenario.migration(id).plan.as_ref().unwrap().hash;
        scenario.fact(Entry::Rejected { items: vec![(id, plan)], reason: String::new(), teams: Vec::new() });
        assert_eq!(inbox(&scenario), ["1 plan was rejected, which blocks 3 other tables"]);
        scenario.policy("first", &[], |_| ());
        assert!(inbox(&scenario).is_empty() && awaited(&scenario, "second").is_empty());
    }

    #[test]
    fn a_published_table_blocks_nothing_while_it_is_paused_but_does_after_a_rollback() {
        let (mut scenario, id) = chain(false);
        scenario.commit(id);
        scenario.request(id, Request::Pause);
        assert_eq!(inbox(&scenario), ["1 table is paused"]);
        assert!(awaited(&scenario, "second").is_empty());
        scenario.request(id, Request::Rollback);
        assert_eq!(awaited(&scenario, "second"), ["first"]);
        scenario.fact(Entry::Withdrawn { fence: scenario.fence(id), tombstone: false, until: 0 });
        assert_eq!(inbox(&scenario), ["1 table was rolled back, which blocks 3 other tables"]);
    }

    #[test]
    fn a_chain_keeps_its_order_when_a_policy_in_its_middle_is_cancelled() {
        let (mut scenario, id) = chain(false);
        scenario.policy("last", &["e"], |policy| policy.after = vec!["second".into()]);
        assert_eq!(scenario.state.blocker_of(&"last".into()), None);
        scenario.request(id, Request::Pause);
        assert_eq!(scenario.state.blocker_of(&"last".into()), Some(&"first".into()));
        assert_eq!(inbox(&scenario), ["1 table is paused, which blocks 4 other tables"]);
        for table in scenario.state.policies()[&"second".into()].migrations.clone() {
            scenario.request(table, Request::Cancel);
        }
        assert_eq!(awaited(&scenario, "last"), ["first"]);
        assert_eq!(inbox(&scenario), ["1 table is paused, which blocks 2 other tables"]);
    }

    #[test]
    fn a_policy_that_nobody_has_applied_is_named_once_for_a_chain() {
        let mut scenario = documents::published().0;
        scenario.policy("second", &["a"], |policy| policy.after = vec!["first".into()]);
        scenario.policy("third", &["b"], |policy| policy.after = vec!["second".into()]);
        assert_eq!(inbox(&scenario), ["Policy first has not been applied, which blocks 2 tables"]);
        scenario.policy("first", &["c"], |_| ());
        assert!(inbox(&scenario).is_empty());
    }
}
