//! Cut-overs with a slot and pull requests, decided against the real ledger.

mod changes;
mod returns;

use serde_json::json;
use skein_ledger::consumers::{Consumer, ConsumerState, ConsumersReport, PullRequest, PullState, RepositoryScan};
use skein_ledger::cutover::{CutoverDecision as D, CutoverSettings, CutoverStep as S};
use skein_ledger::repositories::{RepositoryHeads, RepositoryOutcome, RepositoryReading};
use skein_ledger::scenario::{NODE, Scenario, hosts};
use skein_ledger::tasks::{Task, TaskEnd, Verified};
use skein_ledger::{Answer, Entry};
use skein_model::hash::Hash256;
use skein_model::ids::TableName;

use super::pulls::{PullAction, PullFinding};
use super::*;
use crate::consumers::PullStatus;
use crate::repositories::ScanInputs;

const HOUR: u64 = 3_600_000;
const BEFORE: u64 = HOUR;
const INSIDE: u64 = 2 * HOUR;
const AFTER: u64 = 4 * HOUR;

/// Two published tables, and a repository whose pull request is open at the commit `one`.
struct Shop {
    scenario: Scenario,
    tables: Vec<MigrationId>,
}

fn settings() -> CutoverSettings {
    CutoverSettings {
        approvals: 1,
        has_command: true,
        timeout_millis: 100 * HOUR,
        checks_writers: true,
        merges: true,
        has_slot: true,
        ..CutoverSettings::default()
    }
}

/// A policy with the terms of `settings`.
fn document(settings: CutoverSettings) -> String {
    let slot = settings.has_slot.then(|| json!({ "at": "02:00", "length": "2h" }));
    let approval = json!({
        "required": settings.approvals > 0,
        "count": settings.approvals.max(1),
        "notBySubmitter": settings.not_by_requester,
    });
    let repositories = json!({ "connection": "git", "include": [{ "name": "data/etl" }] });
    let cutover = json!({ "merge": settings.merges, "slot": slot });
    json!({ "spec": { "approval": approval, "repositories": repositories, "cutover": cutover } }).to_string()
}

fn status(state: PullState, head: &str) -> PullStatus {
    PullStatus {
        pull: pull(state),
        number: 7,
        base_branch: "main".to_owned(),
        head: head.to_owned(),
        obstacle: None,
        own_obstacle: None,
    }
}

fn pull(state: PullState) -> PullRequest {
    PullRequest { url: "https://git.example.org/1".to_owned(), state }
}

impl Shop {
    fn new() -> Self {
        Self::with(settings())
    }

    fn with(settings: CutoverSettings) -> Self {
        let mut scenario = Scenario::default();
        hosts::start(&mut scenario, NODE);
        let mut tables = scenario.policy("p", &["a", "b"], |policy| policy.document = document(settings));
        tables.sort();
        for id in &tables {
            scenario.commit(*id);
            scenario.fact(Entry::Collected { fence: scenario.fence(*id), files: 0, bytes: 0 });
        }
        let mut shop = Self { scenario, tables };
        shop.read("one", PullState::Open);
        shop
    }

    fn requested(settings: CutoverSettings) -> Self {
        let mut shop = Self::with(settings);
        shop.request(settings);
        shop
    }

    fn request(&mut self, settings: CutoverSettings) {
        let slot_hash = self.scenario.state.policies()[&"p".into()].cutover_terms().unwrap().slot_hash;
        let settings = CutoverSettings { slot_hash, ..settings };
        self.scenario.fact(Entry::CutoverRequested {
            migrations: self.tables.clone(),
            settings,
            reason: String::new(),
        });
    }

    /// Approved, and taken to the beginning of `step` within the slot.
    fn at(step: S, settings: CutoverSettings) -> Self {
        let mut shop = Self::requested(settings);
        assert_eq!(shop.approve("ann", "one"), Answer::Applied);
        while shop.cutover().step != step {
            shop.advance(INSIDE);
        }
        shop
    }

    fn cutover(&self) -> &Cutover {
        &self.scenario.state.cutovers()[&1]
    }

    fn next(&self, now: u64) -> Next {
        next(&self.scenario.state, self.cutover(), now)
    }

    fn due(&self) -> Option<Vec<MigrationId>> {
        slot::due_tables(&self.scenario.state, &self.scenario.state.policies()[&"p".into()])
    }

    fn read(&mut self, commit: &str, state: PullState) {
        self.read_with(commit, state, Vec::new());
    }

    fn read_with(&mut self, commit: &str, pull_state: PullState, consumers: Vec<Consumer>) {
        let outcome = self.outcome(commit, pull_state, consumers);
        self.record_outcome(outcome);
    }

    fn outcome(&self, commit: &str, pull_state: PullState, consumers: Vec<Consumer>) -> RepositoryOutcome {
        let state = &self.scenario.state;
        let followed = state.followed(&"p".into(), "data/etl");
        let inputs = ScanInputs::of(state, &state.policies()[&"p".into()]);
        let reading = RepositoryReading {
            heads: RepositoryHeads {
                base_branch: "main".to_owned(),
                base: "base".to_owned(),
                branch: Some(commit.to_owned()),
            },
            inputs: inputs.digest_for(followed),
            branch: inputs.branch,
            pull: Some(pull(pull_state)),
            ..RepositoryReading::default()
        };
        let scan = Some(RepositoryScan { consumers, ..RepositoryScan::default() });
        RepositoryOutcome::Read { reading, report: ConsumersReport { scan, ..ConsumersReport::default() } }
    }

    fn record_outcome(&mut self, outcome: RepositoryOutcome) {
        let turn = self.scenario.state.followed(&"p".into(), "data/etl").map_or(0, |followed| followed.turn);
        let repository = "data/etl".to_owned();
        self.scenario.fact(Entry::RepositoryFollowed { policy: "p".into(), repository, turn, outcome: outcome.into() });
    }

    fn decide(&mut self, actor: &str, decision: D, commit: Option<&str>) -> Answer {
        let commits = commit.map(|commit| ("data/etl".to_owned(), commit.to_owned())).into_iter().collect();
        let migrations = self.tables.clone();
        self.scenario
            .apply_as(actor, Entry::CutoverDecided { number: 1, migrations, decision, reason: String::new(), commits })
    }

    fn approve(&mut self, actor: &str, commit: &str) -> Answer {
        self.decide(actor, D::Approve, Some(commit))
    }

    fn go(&mut self, to: S, problem: Option<Problem>) -> Answer {
        let (migrations, turn) = (self.tables.clone(), self.cutover().turn);
        self.scenario.apply(Entry::CutoverAdvanced { number: 1, migrations, turn, to, problem })
    }

    /// Does what is decided at `now`, with a forge and a command that succeed, and lets the tables finish their work.
    fn advance(&mut self, now: u64) -> S {
        let answer = match self.next(now) {
            Next::Go(to, problem) => self.go(to, problem),
            Next::Run(_, to) | Next::AskForges(to) => self.go(to, None),
            other => panic!("{other:?} at {:?}", self.cutover()),
        };
        assert_eq!(answer, Answer::Applied);
        self.finish_work();
        self.cutover().step
    }

    fn finish_work(&mut self) {
        for id in self.tables.clone() {
            while self.scenario.migration(id).round().is_some() {
                let fence = self.scenario.fence(id);
                self.scenario.fact(Entry::PreparationStarted(vec![fence]));
                let end = self.scenario.migration(id).open_task().map(|task| match task {
                    Task::Verify { depth, .. } => {
                        let verified = Verified {
                            depth: *depth,
                            result: Comparison::Equal,
                            summary: String::new(),
                            at_millis: 0,
                            behind: 0,
                            version: Default::default(),
                            rounds: 0,
                            document: Hash256::default(),
                        };
                        TaskEnd::Verified(verified, None)
                    }
                    Task::HandOver => TaskEnd::HandedOver,
                    _ => TaskEnd::Reverted,
                });
                self.scenario.fact(match end {
                    Some(end) => Entry::TaskEnded { fence, end: end.into() },
                    None => Entry::RoundClosed { fence, recorded: None, behind: Some(0) },
                });
            }
        }
    }

    fn revert(&mut self, tables: usize) -> Answer {
        let migrations = self.tables[..tables].to_vec();
        self.scenario.apply(Entry::RevertRequested { migrations, given_up: [].into(), reason: String::new() })
    }

    fn find(&self, finding: PullFinding, now: u64) -> (S, Problem) {
        pulls::setback(&self.scenario.state, self.cutover(), &[("data/etl".to_owned(), finding)], now).unwrap()
    }

    fn record_obstacle(&mut self) {
        let (step, problem) = self.find(PullFinding::Obstacle("a check fails".to_owned()), INSIDE);
        assert_eq!(self.go(step, Some(problem)), Answer::Applied);
    }
}

#[track_caller]
fn assert_refused(answer: Answer, code: Code) {
    assert!(matches!(&answer, Answer::Refused(problem) if problem.code == code), "{answer:?}");
}

#[test]
fn the_forges_are_asked_before_the_stop_and_the_hand_over_and_the_writers_start_after_the_merge() {
    let mut shop = Shop::at(S::Verify, settings());
    let mut decided = Vec::new();
    while !shop.cutover().step.is_end() {
        decided.push(shop.next(INSIDE));
        shop.advance(INSIDE);
    }
    let expected = [
        Next::AskForges(S::Stop),
        Next::Run("stop", S::LastRound),
        Next::Go(S::Quiet, None),
        Next::Go(S::Proof, None),
        Next::AskForges(S::HandOver),
        Next::Go(S::Merge, None),
        Next::AskForges(S::Switch),
        Next::Run("switch", S::Done),
    ];
    assert_eq!(decided, expected);
    assert_eq!(shop.due(), None);
}

#[test]
fn writers_are_stopped_only_in_the_slot() {
    let shop = Shop::at(S::Verify, settings());
    assert_eq!(shop.next(BEFORE), Next::Wait);
    assert_eq!(shop.next(AFTER), Next::Wait);
    assert_eq!(shop.next(INSIDE + 24 * HOUR), Next::AskForges(S::Stop));
    assert!(Blocker::of_cutover(&shop.scenario.state, shop.cutover(), BEFORE).unwrap().is_routine);

    // A new leader finds the recorded step only after the slot.
    assert_eq!(Shop::at(S::Stop, settings()).advance(AFTER), S::MergeBack);
    assert_eq!(Shop::at(S::LastRound, settings()).advance(AFTER), S::Quiet, "stopped writers are not sent back");
}

#[test]
fn a_stop_that_nobody_confirms_waits_for_the_next_slot_and_keeps_its_approval() {
    let mut shop = Shop::at(S::Stop, CutoverSettings { has_command: false, ..settings() });
    assert_eq!(shop.next(INSIDE), Next::Wait);
    assert_eq!(shop.advance(AFTER), S::Verify);
    assert_eq!(shop.next(AFTER), Next::Wait);
    assert!(shop.cutover().stalling_problem().is_some());
    assert_eq!(shop.advance(INSIDE + 24 * HOUR), S::Stop);
    assert_eq!(shop.cutover().problem, None);
}

#[test]
fn the_reason_for_a_missed_slot_outlasts_its_cause() {
    let mut shop = Shop::at(S::Verify, settings());
    let problem = Problem::new(Code::Io, "the forge", "it is down", "wait");
    shop.record_outcome(RepositoryOutcome::Failed { problem, is_outage: true });
    assert_eq!(shop.next(BEFORE), Next::Wait);
    assert_eq!(shop.advance(INSIDE), S::Verify);
    assert_eq!(shop.next(INSIDE), Next::Wait, "it is recorded once");
    shop.record_outcome(RepositoryOutcome::Recovered);
    assert_eq!(shop.next(AFTER), Next::Wait);
    assert!(shop.cutover().stalling_problem().unwrap().why.contains("it is down"));
}

#[test]
fn every_approval_must_be_of_the_present_commits() {
    let mut shop = Shop::requested(CutoverSettings { approvals: 2, ..settings() });
    assert_refused(shop.decide("ann", D::Approve, None), Code::PlanChanged);
    assert_eq!(shop.approve("ann", "one"), Answer::Applied);
    shop.read("two", PullState::Open);
    assert_refused(shop.approve("bob", "one"), Code::PlanChanged);
    assert_eq!(shop.approve("bob", "two"), Answer::Applied);
    assert_eq!(shop.cutover().approved_by, ["bob"]);
    assert_eq!(shop.cutover().commits["data/etl"].commit, "two");
    assert_eq!(shop.next(INSIDE), Next::Wait);
}

#[test]
fn a_changed_or_closed_pull_request_needs_a_new_approval_or_aborts_once_the_writers_are_stopped() {
    for (commit, state) in [("two", PullState::Open), ("one", PullState::Closed)] {
        for step in [S::Approval, S::Verify, S::Stop, S::LastRound, S::Quiet, S::Proof] {
            let mut shop = Shop::at(step, settings());
            shop.read(commit, state);
            for forward in [S::Verify, S::Stop, S::HandOver] {
                assert_refused(shop.go(forward, None), Code::WrongPhase);
            }
            let is_stopped = step >= S::Stop;
            assert_eq!(shop.advance(INSIDE), if is_stopped { S::MergeBack } else { S::Approval }, "{step:?}");
            assert_eq!(shop.cutover().approved_by.is_empty(), !is_stopped);
            let reason = if is_stopped { &shop.cutover().abort_reason } else { &shop.cutover().problem };
            assert!(reason.as_ref().unwrap().why.contains("data/etl"));
        }
    }
}

#[test]
fn a_new_scan_of_the_same_commit_or_an_early_merge_keeps_the_approval() {
    for state in [PullState::Open, PullState::Merged] {
        for (step, following) in [(S::Verify, S::Stop), (S::Proof, S::HandOver)] {
            let mut shop = Shop::at(step, settings());
            shop.read("one", state);
            assert_eq!(shop.advance(INSIDE), following);
        }
    }
}

#[test]
fn a_writer_that_is_committed_after_the_stop_aborts() {
    let mut shop = Shop::at(S::Quiet, settings());
    let job = Consumer::new(TableName::new("d", "a"), "new.sql".to_owned(), ConsumerState::NeedsPerson);
    shop.read_with("one", PullState::Open, vec![Consumer { writes: true, ..job }]);
    assert_eq!(shop.advance(INSIDE), S::MergeBack);
}

#[test]
fn without_approvals_the_writers_still_wait_for_the_pull_requests() {
    let mut shop = Shop::requested(CutoverSettings { approvals: 0, merges: false, has_slot: false, ..settings() });
    while shop.advance(BEFORE) != S::HandOver {}
    assert_refused(shop.go(S::Switch, None), Code::WrongPhase);
    assert_eq!(shop.advance(BEFORE), S::Merge);
}

#[test]
fn only_an_open_pull_request_at_the_approved_commit_without_an_obstacle_may_be_merged() {
    let shop = Shop::at(S::Verify, settings());
    let judge = |state, head: &str, obstacle: Option<&str>| {
        let found = PullStatus { obstacle: obstacle.map(Into::into), ..status(state, head) };
        pulls::judge(shop.cutover(), &shop.cutover().commits["data/etl"], Some(&found))
    };
    assert_eq!(judge(PullState::Open, "one", None), Ok(PullAction::Merge(7)));
    assert_eq!(judge(PullState::Merged, "one", None), Ok(PullAction::Nothing));
    assert!(matches!(judge(PullState::Open, "two", None), Err(PullFinding::Obstacle(_))));
    assert!(matches!(judge(PullState::Open, "one", Some("no review")), Err(PullFinding::Obstacle(_))));
    assert!(matches!(judge(PullState::Closed, "one", None), Err(PullFinding::Obstacle(_))));
    assert!(matches!(judge(PullState::Merged, "two", None), Err(PullFinding::Unapproved(_))));
}

#[test]
fn a_merge_queue_holds_a_cut_over_up_only_if_skein_must_merge() {
    let queued = PullStatus { own_obstacle: Some("a merge queue".to_owned()), ..status(PullState::Open, "one") };
    for merges in [true, false] {
        let shop = Shop::at(S::Verify, CutoverSettings { merges, ..settings() });
        let judged = pulls::judge(shop.cutover(), &shop.cutover().commits["data/etl"], Some(&queued));
        assert_eq!(judged.is_err(), merges, "{judged:?}");
    }
}

#[test]
fn a_finding_sends_a_cut_over_only_as_far_back_as_its_step_allows() {
    let unapproved = || PullFinding::Unapproved(String::new());
    assert_eq!(Shop::at(S::Verify, settings()).find(unapproved(), INSIDE).0, S::Approval);
    assert_eq!(Shop::at(S::Merge, settings()).find(unapproved(), INSIDE).0, S::Merge);
    let proved = Shop::at(S::Proof, settings());
    assert_eq!(proved.find(unapproved(), INSIDE).0, S::MergeBack);
    let began = proved.cutover().since();
    assert_eq!(proved.find(PullFinding::Obstacle(String::new()), began).0, S::Proof);
    assert_eq!(proved.find(PullFinding::Obstacle(String::new()), began + HOUR).0, S::LastRound);
}

#[test]
fn a_stuck_merge_never_times_out_and_a_person_can_confirm_it() {
    let mut shop = Shop::at(S::Merge, settings());
    assert_refused(shop.decide("ann", D::Confirm, None), Code::WrongPhase);
    shop.record_obstacle();
    assert_eq!(shop.next(1_000 * HOUR), Next::AskForges(S::Switch));
    assert_refused(shop.decide("ann", D::Abort, None), Code::WrongPhase);
    assert_eq!(shop.decide("ann", D::Confirm, None), Answer::Applied);
    assert_eq!(shop.cutover().step, S::Switch);
}

#[test]
fn a_revert_takes_all_tables_and_moves_the_writers_only_after_the_opposite_pull_requests() {
    for step in [S::Merge, S::Done] {
        let mut shop = Shop::at(step, settings());
        assert_refused(shop.revert(1), Code::WrongPhase);
        assert_eq!(shop.revert(2), Answer::Applied);
        shop.finish_work();
        if step == S::Done {
            assert_eq!(shop.next(AFTER), Next::Run("stop", S::Revert));
            assert!(shop.cutover().migrations(&shop.scenario.state).all(Migration::is_handed_over));
            assert_eq!(shop.advance(AFTER), S::Revert);
        }
        assert_eq!(shop.advance(AFTER), S::MergeBack);
        assert_eq!(shop.next(AFTER), Next::AskForges(S::SwitchBack));
        assert_eq!(shop.advance(AFTER), S::SwitchBack);
        assert_eq!(shop.advance(AFTER), S::Done);
        shop.read("three", PullState::Open);
        assert_eq!(shop.due(), None);
    }
}

#[test]
fn the_fleet_asks_again_after_a_failure_but_not_after_a_persons_abort() {
    assert_eq!(Shop::new().due().map(|tables| tables.len()), Some(2));
    assert_eq!(Shop::requested(settings()).due(), None);

    let mut failed = Shop::at(S::Stop, settings());
    assert_eq!([(); 3].map(|()| failed.advance(AFTER)), [S::MergeBack, S::Resume, S::Aborted]);
    assert!(failed.due().is_some());

    let mut declined = Shop::requested(settings());
    assert_eq!(declined.decide("ann", D::Abort, None), Answer::Applied);
    assert_eq!(declined.due(), None);
}

#[test]
fn two_cut_overs_cannot_share_the_pull_requests() {
    let mut shop = Shop::new();
    let request = |id| Entry::CutoverRequested { migrations: vec![id], settings: settings(), reason: String::new() };
    shop.scenario.fact(request(shop.tables[0]));
    assert_refused(shop.scenario.apply(request(shop.tables[1])), Code::WrongPhase);
}
