#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod followed;

use std::collections::BTreeSet;

use skein_ledger::Phase;
use skein_ledger::consumers::{Consumer, ConsumerState, ConsumersReport, RepositoryScan};
use skein_ledger::cutover::{CutoverSettings, CutoverStep};
use skein_ledger::entry::{Entry, Request};
use skein_ledger::following::TableState;
use skein_ledger::late_files::LateFiles;
use skein_ledger::proposals::{AgentProposal, ProposalEffect, ProposalKind};
use skein_ledger::scenario::{Doctor, Scenario};
use skein_ledger::tasks::Handover;
use skein_model::data_plane::Class;
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem, ProblemKind};

use super::*;
use crate::api::{CutoverView, NextKind};
use crate::judgement::actions::confirmation;
use crate::programme::{InboxKind, waiting};

const NOW: u64 = 1_000_000;

/// A fleet of a recent format, with a table of another policy that no step may touch.
fn fleet() -> Scenario {
    skein_ledger::scenario::documents::published().0
}

fn published(tables: &[&str], document: &str) -> (Scenario, Vec<MigrationId>) {
    let mut scenario = fleet();
    let ids = scenario.policy("q", tables, |policy| policy.document = document.to_owned());
    ids.iter().for_each(|id| scenario.commit(*id));
    (scenario, ids)
}

fn change(scenario: &mut Scenario, id: MigrationId, change: impl FnOnce(&mut Migration)) {
    change(scenario.state.doctor().migrations.get_mut(&id).unwrap());
    // Only entries keep the state's indexes current, and reading a snapshot rebuilds them.
    let snapshot = skein_wire::Format::NEWEST.encode(skein_wire::Kind::Snapshot, &scenario.state).unwrap();
    scenario.state = skein_wire::decode(skein_wire::Kind::Snapshot, &snapshot).unwrap();
}

fn hand_over(scenario: &mut Scenario, id: MigrationId, probation_until: u64) {
    let handover = Handover {
        at_millis: 1,
        snapshot: None,
        is_renamed: false,
        probation_until,
        late: 0,
        retired: None,
        is_dropped: false,
        late_files: Some(Box::default()),
    };
    change(scenario, id, |table| table.following.get_or_insert_default().handover = Some(handover));
}

fn write_late(scenario: &mut Scenario, id: MigrationId) {
    let fence = scenario.fence(id);
    let problem = Problem::new(Code::LateWrite, "it", "why", "next");
    let files = Box::new(LateFiles::new(7, BTreeSet::from(["dt=1".to_owned()]), BTreeSet::new()));
    scenario.fact(Entry::LateFilesListed { fence, files });
    scenario.fact(Entry::WrittenLate { fence, late: 1, problem, files: None });
}

fn scan(scenario: &mut Scenario, state: ConsumerState) {
    scan_use(scenario, state, true);
}

fn scan_use(scenario: &mut Scenario, state: ConsumerState, writes: bool) {
    let consumer = Consumer { writes, ..Consumer::new(TableName::new("d", "a"), "load.sql".to_owned(), state) };
    let scan = Some(RepositoryScan { consumers: vec![consumer], ..RepositoryScan::default() });
    let report = ConsumersReport { repository: "jobs".to_owned(), scan, ..ConsumersReport::default() };
    scenario.fact(Entry::ConsumersReported { policy: "q".into(), report });
}

fn table_step(scenario: &Scenario, id: MigrationId) -> NextStep {
    Judge::new(&scenario.state, NOW).table(scenario.migration(id)).next_step().unwrap()
}

fn policy_command(scenario: &Scenario) -> String {
    of_policy(&scenario.state, &scenario.state.policies()[&"q".into()], NOW).unwrap().command.join(" ")
}

fn inbox_step(scenario: &Scenario, kind: InboxKind) -> NextStep {
    let items = waiting(&scenario.state, &Vec::from_iter(scenario.state.policies().values()), NOW);
    items.into_iter().find(|item| item.kind == kind).unwrap().next.unwrap()
}

#[test]
fn missing_rows_are_the_step_until_they_are_copied_also_after_a_resume_or_a_retirement() {
    let (mut scenario, ids) = published(&["a", "b"], "{}");
    ids.iter().for_each(|id| hand_over(&mut scenario, *id, NOW));
    assert_eq!(policy_command(&scenario), "retire --policy q");
    write_late(&mut scenario, ids[1]);
    assert_eq!(policy_command(&scenario), "sync d.b --late");
    for kind in [NextKind::Resume, NextKind::Retry, NextKind::Retire] {
        let said = confirmation(&scenario.state, kind, &[scenario.migration(ids[1])]).unwrap();
        assert!(said.starts_with("The late writes of d.b are not copied, so their rows stay missing."), "{said}");
    }
    scenario.request(ids[1], Request::Resume);
    assert_eq!(policy_command(&scenario), "sync d.b --late");
    change(&mut scenario, ids[1], |table| {
        table.following.as_mut().unwrap().handover.as_mut().unwrap().retired = Some((NOW, Hash256::default()));
    });
    assert_eq!(policy_command(&scenario), "sync d.b --late");
}

#[test]
fn a_retirement_never_reaches_a_table_that_is_on_probation_or_lacks_rows() {
    let (mut scenario, ids) = published(&["a", "b", "c"], "{}");
    ids.iter().for_each(|id| hand_over(&mut scenario, *id, NOW));
    hand_over(&mut scenario, ids[2], NOW + 1);
    assert_eq!(table_step(&scenario, ids[2]).until, Some(NOW + 1));
    assert_eq!(policy_command(&scenario), "retire d.a d.b");
    hand_over(&mut scenario, ids[2], NOW);
    write_late(&mut scenario, ids[2]);
    scenario.request(ids[2], Request::Resume);
    assert_eq!(inbox_step(&scenario, InboxKind::Retirement).command, ["retire", "d.a", "d.b"]);
}

#[test]
fn writers_move_before_a_cutover_and_before_a_retirement() {
    let (mut scenario, ids) = published(&["a"], r#"{"spec":{"cutover":{"require":["consumersScanned"]}}}"#);
    assert_eq!(table_step(&scenario, ids[0]).kind, NextKind::ScanConsumers);
    scan(&mut scenario, ConsumerState::NeedsEdit);
    let summary = table_step(&scenario, ids[0]).summary;
    assert!(summary.starts_with("For d.a, writers have not moved: jobs: load.sql:1 (d.a)."), "{summary}");
    assert!(summary.contains("Merge it when the jobs are stopped"), "{summary}");
    scan(&mut scenario, ConsumerState::Moved);
    assert_eq!(policy_command(&scenario), "cutover d.a");
    assert!(table_step(&scenario, ids[0]).confirmation.unwrap().ends_with("A probation of 14 days follows."));
    hand_over(&mut scenario, ids[0], NOW);
    scan(&mut scenario, ConsumerState::NeedsEdit);
    assert_eq!(table_step(&scenario, ids[0]).kind, NextKind::MoveConsumers);
    scan_use(&mut scenario, ConsumerState::NeedsEdit, false);
    assert_eq!(table_step(&scenario, ids[0]).label, "Move the readers");
}

#[test]
fn the_probation_names_the_rules_that_the_jobs_must_now_apply() {
    let document = "{apiVersion: skein/v1, kind: MigrationPolicy, metadata: {name: q, owner: team}, spec: {
        source: {connection: legacy, include: ['d.*']}, target: {connection: lake}, RULES}}";
    let rules = "filter: id > 0, schema: {mask: [{column: email, with: redact}], cast: [{column: id, type: int}]}";
    for (rules, duties) in
        [("", None), (rules, Some("must mask email, and apply the policy's `cast`, `filter` rules."))]
    {
        let (mut scenario, ids) = published(&["a"], &document.replace("RULES", rules));
        hand_over(&mut scenario, ids[0], NOW + 1);
        let summary = table_step(&scenario, ids[0]).summary;
        assert_eq!(summary.contains(duties.unwrap_or("must")), duties.is_some(), "{summary}");
    }
}

#[test]
fn a_long_command_is_cut_short_and_says_so_but_a_cutover_is_never_split() {
    let names = Vec::from_iter((0..22).map(|number| format!("t{number}")));
    let (mut scenario, ids) = published(&Vec::from_iter(names.iter().map(String::as_str)), "{}");
    let step = |state: &State| of_tables(&Judge::new(state, NOW), &state.policies()[&"q".into()], &ids[1..]).unwrap();
    assert_eq!(step(&scenario.state).command.len(), 1 + 21);
    ids.iter().for_each(|id| hand_over(&mut scenario, *id, NOW));
    assert!(step(&scenario.state).summary.ends_with("The command names the first 20."));
}

#[test]
fn a_gate_asks_for_the_command_that_meets_it() {
    for (gate, command) in [("inStep", "sync --policy q --wait"), ("verified", "verify --policy q")] {
        let (scenario, _) = published(&["a", "b"], &format!(r#"{{"spec":{{"cutover":{{"require":["{gate}"]}}}}}}"#));
        assert_eq!(policy_command(&scenario), command);
    }
}

#[test]
fn only_a_table_that_was_published_before_its_policy_changed_needs_a_sync() {
    let mut scenario = skein_ledger::scenario::hosts::fleet();
    let apply = |scenario: &mut Scenario, description: &str, filter: &str| {
        scenario.policy("q", &["a"], |policy| {
            policy.document =
                format!(r#"{{"metadata":{{"description":"{description}"}},"spec":{{"filter":"{filter}"}}}}"#);
            policy.hash = Hash256::of(policy.document.as_bytes());
        })
    };
    let ids = apply(&mut scenario, "songs", "id > 0");
    scenario.commit(ids[0]);
    apply(&mut scenario, "all songs", "id > 0");
    assert_eq!(policy_command(&scenario), "cutover d.a");
    apply(&mut scenario, "all songs", "id > 1");
    assert_eq!(policy_command(&scenario), "sync d.a --wait");
    change(&mut scenario, ids[0], |table| table.committed_at = Some(NOW));
    assert_eq!(policy_command(&scenario), "cutover d.a");
}

#[test]
fn tables_whose_files_must_settle_say_until_when() {
    let mut scenario = fleet();
    let id = scenario.policy("q", &["a"], |policy| policy.follows = true)[0];
    scenario.fact(Entry::PreparationStarted(vec![scenario.fence(id)]));
    change(&mut scenario, id, |table| table.work.not_before = 3_600_000);
    assert!(table_step(&scenario, id).summary.ends_with("until 1970-01-01 01:00:00Z (`follow.settle`)."));
}

#[test]
fn no_step_undoes_a_rollback_or_clears_an_alert() {
    let (mut scenario, ids) = published(&["held", "damaged"], "{}");
    change(&mut scenario, ids[0], |table| {
        table.following.get_or_insert_default().table = Some(TableState { held: 1, ..TableState::default() });
    });
    hand_over(&mut scenario, ids[1], NOW);
    let problem = Problem::new(Code::TargetModified, "it", "why", "next");
    scenario.fact(Entry::WrittenLate { fence: scenario.fence(ids[1]), late: 1, problem, files: None });
    for id in ids {
        let step = table_step(&scenario, id);
        assert_eq!((step.kind, step.confirmation), (NextKind::Inspect, None));
    }
}

#[test]
fn a_fix_is_the_step_unless_it_drops_data() {
    for (effect, kind) in [(ProposalEffect::Lossless, NextKind::ReviewFix), (ProposalEffect::Loses, NextKind::Inspect)]
    {
        let mut scenario = fleet();
        let id = scenario.policy("q", &["a"], |_| ())[0];
        scenario.plan(id, 1, 1);
        let (batch, attempt) = scenario.start(id, 0);
        let problem = Problem::new(Code::FileDamaged, "it", "why", "next");
        let fence = scenario.fence(id);
        scenario.fact(Entry::BatchFailed { fence, batch, attempt, problem, class: Class::Permanent, retry_at: 0 });
        assert_eq!(scenario.migration(id).phase, Phase::Quarantined);
        assert_eq!(table_step(&scenario, id).kind, NextKind::Retry);
        let proposal = AgentProposal {
            policy: "q".into(),
            team: "team".to_owned(),
            kind: ProposalKind::Stuck,
            key: Hash256::default(),
            cause: String::new(),
            runs: vec![(id, scenario.migration(id).run)],
            tables: vec![TableName::new("d", "a")],
            summary: "read it otherwise".to_owned(),
            effect: Some(effect),
            has_doubt: false,
            model: None,
            wants_model: false,
            is_of_file: false,
            body: Some(Hash256::default()),
        };
        scenario.fact(Entry::ProposalMade { proposal: Box::new(proposal), replaces: None });
        let proposal = *scenario.state.proposals().keys().next().unwrap();
        let step = inbox_step(&scenario, InboxKind::Quarantined);
        assert_eq!((step.kind, step.proposal), (kind, Some(proposal)));
        scenario.fact(Entry::ProposalDismissed { proposal, reason: String::new() });
        assert_eq!(table_step(&scenario, id).proposal, None);
    }
}

#[test]
fn a_table_that_two_policies_migrate_is_given_by_its_id() {
    let (mut scenario, ids) = published(&["a"], "{}");
    let other = scenario.policy("other", &["a"], |_| ())[0];
    let both = [scenario.migration(ids[0]), scenario.migration(other)];
    assert_eq!(confirmation(&scenario.state, NextKind::CutOver, &both), None, "each policy has its own rules");
    assert_eq!(policy_command(&scenario), format!("cutover {}", ids[0]));
}

#[test]
fn a_cutover_has_a_countdown_only_while_its_writers_wait() {
    let (scenario, ids) = published(&["a"], "{}");
    let settings = CutoverSettings { quiet_millis: 30, timeout_millis: 500, ..CutoverSettings::default() };
    let mut cutover = Cutover::new(1, "q".into(), ids, settings, "ann");
    cutover.stopped_at = Some(100);
    for (step, expected) in [
        (CutoverStep::Quiet, [Some(100), Some(230), Some(600)]),
        (CutoverStep::HandOver, [Some(100), None, None]),
        (CutoverStep::Aborted, [None; 3]),
    ] {
        cutover.step = step;
        cutover.began.insert(step, 200);
        let view = CutoverView::of(&scenario.state, &cutover, 210);
        assert_eq!([view.stopped_at, view.quiet_until, view.timeout_at], expected);
    }
}

#[test]
fn a_cutover_names_the_table_whose_round_waits_for_an_approval() {
    let (mut scenario, ids) = published(&["a"], "{}");
    let cutover = Cutover::new(1, "q".into(), ids.clone(), CutoverSettings::default(), "ann");
    change(&mut scenario, ids[0], |table| table.following.get_or_insert_default().cutover = Some(1));
    let problem = |scenario: &Scenario| CutoverView::of(&scenario.state, &cutover, 0).tables[0].problem.clone();
    assert_eq!(problem(&scenario), None);
    change(&mut scenario, ids[0], |table| table.phase = Phase::Approval);
    assert_eq!(problem(&scenario).unwrap().why, "a round of the table waits for an approval");
}

#[test]
fn a_kind_of_a_later_release_is_read() {
    assert_eq!(serde_json::from_str::<NextKind>(r#""celebrate""#).unwrap(), NextKind::Unknown);
}

#[test]
fn recent_readers_are_the_step_before_a_retirement_and_before_a_cutover_that_requires_it() {
    let gated = r#"{"spec":{"cutover":{"require":["readersMoved"]}}}"#;
    for (document, kind) in [("{}", NextKind::CutOver), (gated, NextKind::MoveConsumers)] {
        let (mut scenario, ids) = published(&["idle"], document);
        scan(&mut scenario, ConsumerState::Moved);
        assert_eq!(table_step(&scenario, ids[0]).kind, NextKind::CutOver);
        let source = scenario.state.policies()[&"q".into()].policy.source_connection.0.clone();
        scenario.fact(crate::usage::tests::imported(&source, "trino", "d.idle,ann,1,2026-02-28"));
        assert_eq!(table_step(&scenario, ids[0]).kind, kind);
        hand_over(&mut scenario, ids[0], NOW);
        assert_eq!(table_step(&scenario, ids[0]).label, "Move the readers");
        let said = confirmation(&scenario.state, NextKind::Retire, &[scenario.migration(ids[0])]).unwrap();
        assert!(said.ends_with("was recently read by ann."), "{said}");
    }
}

#[test]
fn a_policy_names_the_readers_of_one_table_before_it_suggests_retiring_the_others() {
    let (mut scenario, ids) = published(&["a", "idle"], "{}");
    ids.iter().for_each(|id| hand_over(&mut scenario, *id, NOW));
    let source = scenario.state.policies()[&"q".into()].policy.source_connection.0.clone();
    scenario.fact(crate::usage::tests::imported(&source, "trino", "d.idle,ann,1,2026-02-28"));
    assert_eq!(policy_command(&scenario), "usage show d.idle");
}

fn conditions(scenario: &Scenario) -> Vec<Option<Condition>> {
    let items = waiting(&scenario.state, &Vec::from_iter(scenario.state.policies().values()), NOW);
    items.into_iter().map(|item| item.condition).collect()
}

#[test]
fn a_missing_source_holds_its_cutover_up_in_the_inbox_and_leads_the_status() {
    let (mut scenario, ids) = published(&["a", "b", "held"], "{}");
    change(&mut scenario, ids[2], |table| {
        table.following.get_or_insert_default().table = Some(TableState { held: 1, ..TableState::default() });
    });
    let settings = CutoverSettings { timeout_millis: NOW, ..CutoverSettings::default() };
    scenario.fact(Entry::CutoverRequested { migrations: ids[..2].to_vec(), settings, reason: String::new() });
    change(&mut scenario, ids[1], |table| {
        let gone = Problem::new(Code::NotFound, "it", "it is gone", "restore it");
        table.following.get_or_insert_default().lag.problem = Some(Box::new(gone));
    });
    assert_eq!(conditions(&scenario)[0], Some(Condition::CutoverHeldUp));

    let judge = Judge::new(&scenario.state, NOW);
    let mut groups = crate::judgement::ConditionGroups::default();
    ids.iter().for_each(|id| groups.add(&judge.table(scenario.migration(*id))));
    let first = groups.finish(&judge).remove(0);
    assert_eq!((first.condition, first.tables), (Condition::CutoverHeldUp, 2));
    let why = first.problem.unwrap().why;
    assert!(why.starts_with("d.b: its source is missing"), "{why}");
}

#[test]
fn a_table_that_has_lost_partitions_is_not_retired() {
    let (mut scenario, ids) = published(&["a"], "{}");
    hand_over(&mut scenario, ids[0], NOW);
    assert_eq!(conditions(&scenario), [Some(Condition::ProbationEnded)]);
    change(&mut scenario, ids[0], |table| {
        let lost = Problem::new(Code::TargetModified, "it", "dt=1 is gone", "restore it");
        table.following.get_or_insert_default().lag.problem = Some(Box::new(lost));
    });
    assert_eq!(conditions(&scenario), [Some(Condition::LostPartitions)]);
    assert_eq!(policy_command(&scenario), "show d.a");
}

#[test]
fn credentials_that_a_poll_finds_refused_are_repaired_before_any_sync() {
    let (mut scenario, ids) = published(&["a", "b"], "{}");
    let failed = Problem::new(Code::Io, "it", "why", "next");
    for (id, problem) in [(ids[0], failed.clone()), (ids[1], failed.with_kind(ProblemKind::CredentialsRefused))] {
        change(&mut scenario, id, |table| {
            table.following.get_or_insert_default().lag.problem = Some(Box::new(problem))
        });
    }
    assert_eq!(table_step(&scenario, ids[0]).kind, NextKind::Sync);
    assert_eq!(table_step(&scenario, ids[1]).summary, "d.b is not in sync until you correct or renew the credentials.");
    assert!(policy_command(&scenario).starts_with("connections check "), "{}", policy_command(&scenario));
}

#[test]
fn a_view_that_an_earlier_release_quarantined_is_not_stuck() {
    let mut scenario = fleet();
    let ids = scenario.policy("q", &["a", "view"], |_| ());
    scenario.commit(ids[0]);
    let fence = scenario.fence(ids[1]);
    scenario.fact(Entry::PreparationStarted(vec![fence]));
    let problem = Problem::new(Code::NotATable, "it", "why", "next");
    scenario.fact(Entry::Refused { fence, refusal: Hash256::default(), problem });
    assert_eq!(conditions(&scenario), []);
    assert_eq!(policy_command(&scenario), "cutover d.a");
    assert_eq!(crate::alert::due(&scenario.state, NOW).opened, []);
}

#[test]
fn a_running_cutover_does_not_hide_missing_documents() {
    let (mut scenario, id) = skein_ledger::scenario::documents::published();
    let settings = CutoverSettings { timeout_millis: NOW, has_command: true, ..CutoverSettings::default() };
    scenario.fact(Entry::CutoverRequested { migrations: vec![id], settings, reason: String::new() });
    assert_eq!(Judge::new(&scenario.state, NOW).table(scenario.migration(id)).condition, Condition::CutoverRuns);
    let plan = scenario.migration(id).plan_hash().unwrap();
    skein_ledger::scenario::documents::lose(&mut scenario, &[plan]);
    assert_eq!(conditions(&scenario), [Some(Condition::MissingDocuments)]);
}
