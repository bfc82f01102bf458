//! The decisions about followed repositories, together with the ledger's rules for their entries.

use serde_json::{Value, json};
use skein_ledger::consumers::{ConsumersReport, PullRequest, PullState, RepositoryScan, ScannedCommit};
use skein_ledger::cutover::CutoverSettings;
use skein_ledger::entry::Request;
use skein_ledger::following::{RecordedRound, TableState};
use skein_ledger::repositories::{CodeChoice, CodeQuestion, MAX_QUESTIONS, RepositoryHeads, RepositoryOutcome};
use skein_ledger::scenario::{NODE, Scenario};
use skein_ledger::{Answer, Entry, Seat};
use skein_model::ids::SessionNo;
use skein_wire::Format;

use super::*;
use crate::consumers::{ForgeFailure, PreparedDelivery};

const ETL: &str = "data/etl";
const MINUTE: u64 = 60_000;

/// Policy `p` with the tables `a` and `b`.
struct Shop {
    scenario: Scenario,
    tables: Vec<MigrationId>,
}

fn policy() -> PolicyName {
    "p".into()
}

fn heads(base: &str) -> RepositoryHeads {
    RepositoryHeads { base_branch: "main".to_owned(), base: base.to_owned(), branch: Some("edits".to_owned()) }
}

fn scan_of(remote: &str) -> RepositoryScan {
    let commit = ScannedCommit { remote: Some(remote.to_owned()), ..ScannedCommit::default() };
    RepositoryScan { commit: Some(commit), ..RepositoryScan::default() }
}

fn delivery() -> PreparedDelivery {
    let pull_request = Some(PullRequest { url: "https://git.example.org/1".to_owned(), state: PullState::Open });
    let scan = RepositoryScan { pull_request, ..scan_of("https://git.example.org/data/etl.git") };
    PreparedDelivery { heads: heads("one"), scan, ..PreparedDelivery::default() }
}

fn question(id: &str) -> CodeQuestion {
    let choice = CodeChoice { label: "It is checked".to_owned(), line: format!("# skein:checked {id} job.py") };
    CodeQuestion { id: id.to_owned(), choices: vec![choice], ..CodeQuestion::default() }
}

fn asking(ids: &[&str]) -> PreparedDelivery {
    PreparedDelivery { questions: ids.iter().map(|id| question(id)).collect(), ..delivery() }
}

fn code_of(answer: &Answer) -> Option<Code> {
    if let Answer::Refused(problem) = answer { Some(problem.code) } else { None }
}

fn outage(why: &str) -> ForgeFailure {
    ForgeFailure::Outage { why: why.to_owned(), retry_after_millis: None }
}

impl Shop {
    fn new(cutover: &Value) -> Self {
        let mut scenario = Scenario::default();
        let seat = Seat { slots: 2, version: Seat::version_of("test", Format::NEWEST), ..Seat::default() };
        scenario.fact(Entry::SessionOpened { node: NODE, session: SessionNo(1), seat });
        let mut shop = Self { scenario, tables: Vec::new() };
        shop.tables = shop.apply(ETL, cutover);
        shop
    }

    fn published(cutover: &Value) -> Self {
        let mut shop = Self::new(cutover);
        for id in shop.tables.clone() {
            shop.scenario.commit(id);
            shop.scenario.fact(Entry::Collected { fence: shop.scenario.fence(id), files: 0, bytes: 0 });
        }
        shop
    }

    fn apply(&mut self, repository: &str, cutover: &Value) -> Vec<MigrationId> {
        let repositories = json!({ "connection": "git", "include": [{ "name": repository }] });
        let document = json!({ "spec": { "repositories": repositories, "cutover": cutover } }).to_string();
        self.scenario.policy("p", &["a", "b"], |policy| {
            policy.hash = Hash256::of(document.as_bytes());
            policy.document = document;
        })
    }

    fn state(&self) -> &State {
        &self.scenario.state
    }

    fn inputs(&self) -> ScanInputs {
        ScanInputs::of(self.state(), &self.state().policies()[&policy()])
    }

    fn followed(&self) -> FollowedRepository {
        self.state().followed(&policy(), ETL).cloned().unwrap_or_default()
    }

    fn record(&mut self, turn: u64, outcome: RepositoryOutcome) -> Answer {
        let outcome = Box::new(outcome);
        self.scenario.apply(Entry::RepositoryFollowed { policy: policy(), repository: ETL.to_owned(), turn, outcome })
    }

    fn read(&mut self, prepared: PreparedDelivery) {
        let outcome = reading_outcome(ETL, &self.inputs(), &self.followed(), prepared);
        assert_eq!(self.record(self.followed().turn, outcome), Answer::Applied);
    }

    fn answer(&mut self, question: &str, choice: u32) -> Answer {
        let repository = ETL.to_owned();
        let question = question.to_owned();
        self.scenario.apply(Entry::CodeQuestionAnswered {
            policy: policy(),
            repository,
            question,
            choice,
            reason: String::new(),
        })
    }

    fn report(&mut self, name: &str, scan: Option<RepositoryScan>) -> Answer {
        let report = ConsumersReport { repository: name.to_owned(), scan, ..ConsumersReport::default() };
        self.scenario.apply(Entry::ConsumersReported { policy: policy(), report })
    }

    fn scanned(&self) -> Vec<&str> {
        self.state().repositories(&policy()).map(|one| one.repository.as_str()).collect()
    }

    fn open_questions(&self) -> Vec<&str> {
        self.state().open_questions(&policy()).into_iter().map(|(_, question)| question.id.as_str()).collect()
    }

    fn unread(&self) -> Option<String> {
        unread_repository(self.state(), &policy()).map(|problem| problem.why)
    }

    /// Plans a round of table `a`.
    fn begin_round(&mut self, has_new_rules: bool) {
        let id = self.tables[0];
        let mut plan = *self.scenario.migration(id).plan.clone().unwrap();
        self.scenario.fact(Entry::SyncRequested { migrations: vec![id], only_settled: false });
        let fence = self.scenario.fence(id);
        self.scenario.fact(Entry::PreparationStarted(vec![fence]));
        plan.hash = Hash256::of(&self.scenario.entries.to_le_bytes());
        let rules = skein_ledger::entry::RulesApproval {
            key: plan.hash,
            are_new: has_new_rules,
            question: None,
            removal: None,
        };
        plan.rules = Some(Box::new(rules));
        self.scenario.fact(Entry::Planned { fence, plan, kept: Vec::new() });
    }

    fn end_round(&mut self, schema: i32) {
        let id = self.tables[0];
        let started = self.scenario.start(id, 0);
        self.scenario.finish(id, started);
        self.scenario.intend(id);
        let mut table = TableState::default();
        table.version.schema = schema;
        let recorded = RecordedRound {
            record: Hash256::default(),
            index: None,
            table,
            is_committed: true,
            window: None,
            masking: None,
        };
        let fence = self.scenario.fence(id);
        self.scenario.fact(Entry::RoundClosed { fence, recorded: Some(recorded), behind: Some(0) });
    }

    fn request_cutover(&mut self, tables: usize) {
        let migrations = self.tables[..tables].to_vec();
        self.scenario.fact(Entry::CutoverRequested {
            migrations,
            settings: CutoverSettings::default(),
            reason: String::new(),
        });
    }

    fn advance(&mut self, to: CutoverStep) {
        let cutover = open_cutover(self.state(), &policy()).cloned().unwrap();
        let (number, turn) = (cutover.number, cutover.turn);
        self.scenario.fact(Entry::CutoverAdvanced { number, migrations: cutover.tables, turn, to, problem: None });
    }
}

#[test]
fn a_reading_holds_until_a_table_is_published_or_the_policy_changes() {
    let mut shop = Shop::new(&json!({}));
    assert!(shop.inputs().moving.is_empty());
    assert_eq!(shop.unread().unwrap(), "repository data/etl has not been scanned yet");
    shop.read(delivery());
    assert_eq!(shop.unread(), None);
    assert_eq!(shop.state().reviewed_commits(&policy())[ETL].commit, "edits");

    shop.scenario.commit(shop.tables[0]);
    assert_eq!(shop.inputs().moving, [TableName::new("d", "a")].into());
    assert!(shop.unread().is_some());
    shop.read(delivery());
    shop.apply(ETL, &json!({ "rename": true }));
    assert!(shop.unread().is_some());
}

#[test]
fn only_a_round_with_other_rules_or_columns_changes_the_inputs() {
    let mut shop = Shop::published(&json!({}));
    let before = shop.inputs();
    shop.begin_round(false);
    assert_eq!(shop.inputs(), before);
    shop.end_round(0);
    assert_eq!(shop.inputs(), before);
    shop.begin_round(false);
    shop.end_round(1);
    assert_ne!(shop.inputs().digest, before.digest);
}

#[test]
fn a_scan_that_began_under_older_rules_is_refused() {
    let mut shop = Shop::published(&json!({}));
    let before = shop.inputs();
    shop.begin_round(true);
    assert_ne!(shop.inputs().digest, before.digest);
    shop.end_round(0);
    let late = reading_outcome(ETL, &before, &shop.followed(), delivery());
    assert_eq!(code_of(&shop.record(0, late)), Some(Code::Stale));
    assert!(shop.scanned().is_empty());
    shop.read(delivery());
    assert!(shop.state().unmoved_writers(&policy(), &shop.tables).is_empty());
}

#[test]
fn the_outcome_of_an_earlier_turn_is_refused() {
    let mut shop = Shop::published(&json!({}));
    let late = reading_outcome(ETL, &shop.inputs(), &shop.followed(), asking(&["q"]));
    shop.read(delivery());
    assert_eq!(code_of(&shop.record(0, late)), Some(Code::Stale));
    assert!(shop.open_questions().is_empty());
}

#[test]
fn a_cutover_chooses_the_moving_tables_and_one_of_all_tables_needs_no_new_scan() {
    let moving = |shop: &Shop| Vec::from_iter(shop.inputs().moving.iter().map(ToString::to_string));
    let mut whole = Shop::published(&json!({}));
    whole.read(delivery());
    whole.request_cutover(2);
    assert_eq!(moving(&whole), ["d.a", "d.b"]);
    assert_eq!(whole.unread(), None);

    let mut part = Shop::published(&json!({}));
    part.read(delivery());
    part.request_cutover(1);
    assert_eq!(moving(&part), ["d.a"]);
    assert!(part.unread().is_some());

    let mut cancelled = Shop::new(&json!({}));
    cancelled.scenario.request(cancelled.tables[0], Request::Cancel);
    cancelled.scenario.commit(cancelled.tables[1]);
    assert_eq!(moving(&cancelled), ["d.b"]);
}

#[test]
fn pull_requests_are_ready_only_for_an_approved_cutover_in_its_slot() {
    let mut shop = Shop::published(&json!({ "slot": { "at": "02:00", "length": "1h" } }));
    let in_slot = 150 * MINUTE;
    assert!(is_draft(shop.state(), &policy(), in_slot));
    shop.request_cutover(2);
    assert!(is_draft(shop.state(), &policy(), in_slot));
    shop.advance(CutoverStep::Verify);
    assert!(!is_draft(shop.state(), &policy(), in_slot));
    assert!(is_draft(shop.state(), &policy(), in_slot + 60 * MINUTE));
    shop.advance(CutoverStep::Aborted);
    assert!(is_draft(shop.state(), &policy(), in_slot));
    assert_eq!(branch_of(shop.state(), &policy(), 2), "skein/p");
}

#[test]
fn an_answer_stays_while_it_settles_its_question() {
    let mut shop = Shop::published(&json!({}));
    shop.read(asking(&["settled", "repeated", "deleted"]));
    assert_eq!(code_of(&shop.answer("unknown", 0)), Some(Code::NotFound));
    assert_eq!(code_of(&shop.answer("settled", 1)), Some(Code::RequestInvalid));
    for id in ["settled", "repeated", "deleted"] {
        assert_eq!(shop.answer(id, 0), Answer::Applied);
    }
    assert_eq!(shop.answer("settled", 0), Answer::Unchanged);
    assert!(shop.open_questions().is_empty());
    assert!(shop.unread().is_some());

    let unused_answers = vec!["# skein:checked deleted job.py".to_owned()];
    shop.read(PreparedDelivery { unused_answers, ..asking(&["repeated"]) });
    assert_eq!(shop.followed().answer_lines(), ["# skein:checked settled job.py"]);
    assert_eq!(shop.open_questions(), ["repeated"]);
    shop.read(delivery());
    assert_eq!(shop.followed().answers.len(), 1);
    assert_eq!(shop.unread(), None);
}

#[test]
fn an_answer_that_arrives_during_a_scan_is_kept_for_the_next() {
    let mut shop = Shop::published(&json!({}));
    shop.read(asking(&["q"]));
    let running = reading_outcome(ETL, &shop.inputs(), &shop.followed(), asking(&["q"]));
    shop.answer("q", 0);
    assert_eq!(shop.record(1, running), Answer::Applied);
    assert!(shop.open_questions().is_empty());
    assert!(shop.unread().is_some());
}

#[test]
fn questions_from_a_repository_are_cut_to_the_ledgers_limits() {
    let mut shop = Shop::published(&json!({}));
    let mut questions = vec![question("two\nlines"); MAX_QUESTIONS + 1];
    questions[0].why = "x".repeat(1 << 20);
    let mut unlimited = reading_outcome(ETL, &shop.inputs(), &shop.followed(), delivery());
    let RepositoryOutcome::Read { reading, .. } = &mut unlimited else { panic!("it was read") };
    reading.questions.clone_from(&questions);
    assert_eq!(code_of(&shop.record(0, unlimited)), Some(Code::RequestInvalid));

    shop.read(PreparedDelivery { questions, ..delivery() });
    let recorded = shop.followed().reading.unwrap().questions;
    assert_eq!(recorded.len(), MAX_QUESTIONS);
    assert!(recorded[0].choices.is_empty());
}

#[test]
fn the_fleets_scan_replaces_peoples_and_goes_with_the_policys_entry() {
    let mut shop = Shop::published(&json!({}));
    let by_ssh = || Some(scan_of("git@git.example.org:data/etl.git"));
    shop.report("mine", by_ssh());
    shop.report("other", Some(scan_of("https://git.example.org/data/other")));
    shop.read(delivery());
    assert_eq!(shop.scanned(), [ETL, "other"]);
    assert_eq!(code_of(&shop.report("mine", by_ssh())), Some(Code::WrongPhase));
    assert_eq!(code_of(&shop.report(ETL, Some(RepositoryScan::default()))), Some(Code::WrongPhase));
    assert_eq!(code_of(&shop.report(ETL, None)), Some(Code::WrongPhase));

    shop.apply("data/reports", &json!({}));
    assert_eq!(shop.scanned(), ["other"]);
    assert_eq!(shop.state().followed(&policy(), ETL), None);
    assert_eq!(code_of(&shop.record(0, RepositoryOutcome::Recovered)), Some(Code::Stale));
}

#[test]
fn an_outage_is_recorded_once_and_ends_without_a_scan() {
    let mut shop = Shop::published(&json!({}));
    shop.read(delivery());
    let failed = failure_outcome(ETL, &shop.followed(), &outage("503")).unwrap();
    shop.record(1, failed);
    assert_eq!(shop.unread().unwrap(), "repository data/etl: 503");
    assert_eq!(failure_outcome(ETL, &shop.followed(), &outage("timed out")), None);

    let inputs = shop.inputs().digest_for(None);
    assert_eq!(after_poll(&shop.followed(), &heads("one"), inputs, None, 0), PollStep::Keep);
    assert_eq!(after_poll(&shop.followed(), &heads("two"), inputs, None, 0), PollStep::Scan);
    shop.record(2, RepositoryOutcome::Recovered);
    assert_eq!(shop.unread(), None);
}

#[test]
fn a_refused_repository_is_tried_again_at_a_change_or_after_a_growing_pause() {
    let mut shop = Shop::published(&json!({}));
    let inputs = shop.inputs().digest_for(None);
    let first = RefusedAttempt::new(heads("one"), inputs, 0, None);
    let second = RefusedAttempt::new(heads("one"), inputs, 0, Some(&first));
    let unread = FollowedRepository::default();
    assert_eq!(after_poll(&unread, &heads("one"), inputs, Some(&first), MINUTE), PollStep::Wait);
    assert_eq!(after_poll(&unread, &heads("two"), inputs, Some(&first), MINUTE), PollStep::Scan);
    assert_eq!(after_poll(&unread, &heads("one"), Hash256::default(), Some(&first), MINUTE), PollStep::Scan);
    assert_eq!(after_poll(&unread, &heads("one"), inputs, Some(&first), 5 * MINUTE), PollStep::Scan);
    assert_eq!(after_poll(&unread, &heads("one"), inputs, Some(&second), 5 * MINUTE), PollStep::Wait);

    shop.read(PreparedDelivery { refusal: Some("it conflicts".to_owned()), ..delivery() });
    assert_eq!(shop.unread().unwrap(), "repository data/etl: it conflicts");
    assert_eq!(after_poll(&shop.followed(), &heads("one"), inputs, Some(&first), MINUTE), PollStep::Keep);
    assert_eq!(after_poll(&shop.followed(), &heads("one"), inputs, None, MINUTE), PollStep::Scan);
}

#[test]
fn a_node_that_leaves_gives_up_only_its_own_repositories() {
    let nodes = [NodeId(1), NodeId(2), NodeId(3)];
    let mut shares = BTreeMap::new();
    for number in 0..200 {
        let name = format!("data/r{number}");
        let before = follower_of(&nodes, &policy(), &name).unwrap();
        *shares.entry(before).or_insert(0) += 1;
        if before != NodeId(3) {
            assert_eq!(follower_of(&nodes[..2], &policy(), &name), Some(before));
        }
    }
    assert_eq!(shares.len(), 3);
    assert!(shares.values().all(|share| *share > 40), "{shares:?}");
}
