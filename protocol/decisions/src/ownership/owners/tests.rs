use skein_ledger::migration::HistoryItem;
use skein_ledger::scenario::Scenario;

use super::*;

#[test]
fn a_handover_counts_until_the_ledger_has_a_later_revert() {
    let mut scenario = Scenario::default();
    let id = scenario.policy("p", &["t"], |_| ())[0];
    scenario.plan(id, 1, 1);
    for (handed_over, reverted, is_forgotten) in [
        (None, None, false),
        (Some(0), None, true),
        (Some(0), Some(6), false),
        (Some(5), None, true),
        (Some(5), Some(6), false),
        (Some(9), Some(6), true),
    ] {
        let mut migration = scenario.migration(id).clone();
        let line = migration.history[0].clone();
        let stated_event = Some(Box::new(HistoryEvent::Reverted));
        migration.history.extend(reverted.map(|run| HistoryItem { run: Run(run), stated_event, ..line }));
        let properties = handed_over.map(|run: u32| (handover_property(None), run.to_string())).into_iter().collect();
        let table = Ownership { properties, ..Ownership::default() };
        let problem = forgotten_handover(&scenario.state, &migration, &table);
        assert_eq!(problem.is_some(), is_forgotten, "{handed_over:?} {reverted:?}");
    }
}
