//! Converts the messages that earlier releases have left in the state: problems get their kinds, and quoted values of tables become
//! their forms, so that no view can show them.

use skein_model::problem::Problem;
use skein_model::shown::hide_quoted_values;

use crate::migration::Migration;
use crate::migration::history::HistoryEvent;
use crate::state::State;

pub(super) fn convert_messages(state: &mut State) {
    for id in Vec::from_iter(state.migrations.keys().copied()) {
        state.migrations.get_mut(&id).into_iter().for_each(in_migration);
    }
    state.cutovers.values_mut().filter_map(|cutover| cutover.problem.as_mut()).for_each(in_problem);
    state.logs.reword(hide_quoted_values);
}

fn in_problem(problem: &mut Problem) {
    problem.recover_kind();
    problem.hide_quoted_values();
}

fn in_migration(migration: &mut Migration) {
    migration.update_batches(|_| true, |batch| batch.problem.as_deref_mut().into_iter().for_each(in_problem));
    let mut problems = vec![&mut migration.problem];
    let mut verifications = vec![migration.compared.as_deref_mut()];
    if let Some(following) = migration.following.as_deref_mut() {
        problems.extend([&mut following.task_problem, &mut following.lag.problem]);
        verifications.push(following.verified.as_mut());
    }
    problems.into_iter().filter_map(Option::as_deref_mut).for_each(in_problem);
    verifications.into_iter().flatten().for_each(|verified| hide_quoted_values(&mut verified.summary));
    for item in &mut migration.history {
        hide_quoted_values(&mut item.what);
        item.recover_event();
        if let Some(
            HistoryEvent::Paused { why: Some(why), .. }
            | HistoryEvent::Replanned { why }
            | HistoryEvent::Postponed { why }
            | HistoryEvent::TaskRefused { why, .. }
            | HistoryEvent::CutoverStepBegan { why, .. },
        ) = item.stated_event.as_deref_mut()
        {
            hide_quoted_values(why);
        }
    }
}

#[cfg(test)]
mod tests {
    use skein_model::ids::MigrationId;
    use skein_model::problem::{Code, Problem, ProblemKind};
    use skein_wire::Format;

    use crate::entry::Entry;
    use crate::logs::{LogLevel, LogLine, StoredLine};
    use crate::scenario::{NODE, Scenario, hosts, opened};

    const WHY: &str = r#"no value is an int, for instance "secret""#;

    fn paused_by_release(code: Code, why: &str) -> (Scenario, MigrationId) {
        let mut scenario = Scenario::default();
        scenario.fact(opened(1));
        scenario.state.raised_to = Some(Format(10));
        let id = scenario.policy("p", &["t"], |_| ())[0];
        scenario.plan(id, 1, 1);
        let batch = Some(scenario.start(id, 0));
        let problem = Problem::new(code, "a batch", why, "correct it");
        scenario.fact(Entry::Differs { fence: scenario.fence(id), batch, problem, evidence: None });
        let line = LogLine { at_millis: 0, level: LogLevel::Warn, text: WHY.to_owned() };
        scenario.state.logs.add(1, id, StoredLine { node: NODE, node_name: None, line });
        (scenario, id)
    }

    #[test]
    fn the_values_of_an_earlier_release_replay_as_they_were_and_leave_the_state_with_the_upgrade() {
        let (mut scenario, id) = paused_by_release(Code::Difference, WHY);
        assert_eq!(format!("{:?}", scenario.state).matches("secret").count(), 5);
        hosts::start(&mut scenario, NODE);
        assert!(!format!("{:?}", scenario.state).contains("secret"));
        assert_eq!(scenario.migration(id).problem.as_ref().unwrap().why, WHY.replace("secret", "aaaaaa"));
    }

    #[test]
    fn a_problem_of_an_earlier_release_gets_its_kind_with_the_upgrade() {
        let (mut scenario, id) = paused_by_release(Code::CastFailed, r#"column n: "x" cannot become Int32"#);
        let kind = |scenario: &Scenario| scenario.migration(id).problem.as_ref().unwrap().kind();
        assert_eq!(kind(&scenario), None);
        hosts::start(&mut scenario, NODE);
        assert_eq!(kind(&scenario), Some(ProblemKind::ColumnFails { column: "n".to_owned() }));
    }
}
