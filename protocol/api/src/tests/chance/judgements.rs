//! Whatever is proposed, the tables that wait are in the inbox, and the ledger accepts the actions that they offer.

use std::collections::BTreeSet;

use skein_ledger::State;
use skein_ledger::fold::Fold;
use skein_model::random::Random;

use super::{ENTRIES, LOGS, entry, founding, proposal};
use crate::testing::judgements::JudgementCheck;

#[test]
fn waiting_tables_are_in_the_inbox_and_offered_actions_are_accepted() {
    let mut conditions = BTreeSet::new();
    let mut actions = BTreeSet::new();
    for log in 1..=LOGS {
        let mut chance = Random(log);
        let mut state = State::default();
        let mut founding = founding();
        for index in 1..=ENTRIES {
            let entry = founding.next().unwrap_or_else(|| entry(&mut chance, &state));
            state.apply(index, &proposal(index, entry));
            if index.is_multiple_of(47) {
                let check = JudgementCheck::of(&state, index, index * 1000);
                assert_eq!(check.violations, [""; 0], "log {log}, entry {index}");
                conditions.extend(check.conditions);
                actions.extend(check.actions);
            }
        }
    }
    assert!(conditions.len() >= 14, "{conditions:?}");
    assert!(actions.len() >= 14, "{actions:?}");
}
