#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

use skein_ledger::Entry;
use skein_ledger::consumers::{Consumer, ConsumerState, ConsumersReport, PullRequest, RepositoryScan, StatementResult};
use skein_ledger::scenario::Scenario;
use skein_model::hash::Hash256;
use skein_model::ids::TableName;

use super::*;

struct Jobs {
    scenario: Scenario,
    tables: Vec<MigrationId>,
}

impl Jobs {
    fn new() -> Self {
        let mut scenario = crate::lake::tests::published().0;
        let tables = scenario.policy("q", &["a"], |_| {});
        Self { scenario, tables }
    }

    fn report(&mut self, report: ConsumersReport) {
        self.scenario.fact(Entry::ConsumersReported { policy: "q".into(), report });
    }

    fn scan(&mut self, scan: RepositoryScan) {
        self.report(ConsumersReport { repository: "jobs".to_owned(), scan: Some(scan), ..ConsumersReport::default() });
    }

    fn scan_use(&mut self, consumer: Consumer) {
        self.scan(RepositoryScan { consumers: vec![consumer], ..RepositoryScan::default() });
    }

    fn verify(&mut self, statement: &str, result: StatementResult) {
        self.verify_in("", statement, result);
    }

    fn verify_in(&mut self, mode: &str, statement: &str, result: StatementResult) {
        let results = [(Hash256::of(statement.as_bytes()), [(Hash256::of(mode.as_bytes()), result)].into())].into();
        self.report(ConsumersReport { results, ..ConsumersReport::default() });
    }

    fn gate(&self, seen: &SeenCommits) -> CodeGate {
        CodeGate::of(&self.scenario.state, &"q".into(), &self.tables, seen)
    }

    fn is_blocked(&self) -> bool {
        self.gate(&SeenCommits::default()).refusal(true).is_some()
    }
}

fn moved(statement: &str) -> Consumer {
    let plain = Consumer::new(TableName::new("d", "a"), "a.sql".to_owned(), ConsumerState::Moved);
    Consumer { statement: Some(Hash256::of(statement.as_bytes())), session: Some(Hash256::of(b"")), ..plain }
}

fn branch() -> ScannedCommit {
    ScannedCommit { id: "B".into(), tree: "tree".into(), contains: vec!["A".into()], ..ScannedCommit::default() }
}

#[test]
fn a_difference_outlasts_scans_until_its_statement_changes_or_gives_the_same_result() {
    for writes in [false, true] {
        let mut jobs = Jobs::new();
        jobs.scan_use(Consumer { writes, ..moved("x") });
        assert!(!jobs.is_blocked());
        jobs.verify("x", StatementResult::Differs);
        assert!(jobs.is_blocked());
        jobs.scan_use(Consumer { writes, ..moved("y") });
        assert!(!jobs.is_blocked());
        jobs.report(ConsumersReport { repository: "jobs".to_owned(), ..ConsumersReport::default() });
        jobs.scan_use(Consumer { writes, line: 7, ..moved("x") });
        assert!(jobs.is_blocked());
        jobs.verify("x", StatementResult::Same);
        assert!(!jobs.is_blocked());
        jobs.scan_use(Consumer { writes, ..moved("x") });
        assert!(!jobs.is_blocked());
    }
}

#[test]
fn a_difference_counts_in_every_session_and_a_match_only_in_its_own() {
    let mut jobs = Jobs::new();
    jobs.scan_use(moved("x"));
    jobs.verify_in("static", "x", StatementResult::Differs);
    assert!(jobs.is_blocked());
    jobs.verify_in("dynamic", "x", StatementResult::Same);
    assert!(jobs.is_blocked());
    jobs.verify("x", StatementResult::Same);
    jobs.scan_use(moved("x"));
    assert!(!jobs.is_blocked());
    jobs.verify_in("static", "x", StatementResult::Differs);
    assert!(jobs.is_blocked());
    jobs.verify_in("static", "x", StatementResult::Same);
    assert!(!jobs.is_blocked());
}

#[test]
fn an_accepted_difference_does_not_outweigh_a_newer_one_in_another_session() {
    let mut jobs = Jobs::new();
    jobs.scan_use(Consumer { accepts_rule: true, ..moved("x") });
    jobs.verify("x", StatementResult::ChangedByRule);
    assert!(!jobs.is_blocked());
    jobs.verify_in("static", "x", StatementResult::Differs);
    assert!(jobs.is_blocked());
}

#[test]
fn a_review_ends_only_a_difference_that_a_rule_causes() {
    for (result, accepts_rule, is_blocked) in [
        (StatementResult::ChangedByRule, true, false),
        (StatementResult::ChangedByRule, false, true),
        (StatementResult::Differs, true, true),
    ] {
        let mut jobs = Jobs::new();
        jobs.verify("x", result);
        jobs.scan_use(Consumer { accepts_rule, ..moved("x") });
        assert_eq!(jobs.is_blocked(), is_blocked, "{result:?} {accepts_rule}");
    }
}

#[test]
fn a_scan_counts_while_no_branch_has_other_code_and_else_needs_a_confirmation() {
    let (stale, unconfirmed) = (Some("is stale"), Some("nobody has confirmed"));
    for (heads, has_changes, confirmed, refusal) in [
        (&[("A", None), ("B", None)][..], false, "", None),
        (&[("merge", Some("tree"))], false, "", None),
        (&[("newer", Some("other")), ("B", None)], false, "B", stale),
        (&[("A", None), ("newer", None)], false, "B", stale),
        (&[("A", None)], false, "", Some("that commit is not pushed; id B")),
        (&[("B", None)], true, "", unconfirmed),
        (&[], false, "A", unconfirmed),
        (&[], false, "B", None),
        (&[], true, "B", unconfirmed),
    ] {
        let mut jobs = Jobs::new();
        jobs.scan(RepositoryScan {
            commit: Some(ScannedCommit { has_changes, ..branch() }),
            ..RepositoryScan::default()
        });
        let head = |(commit, tree): &(&str, Option<&str>)| BranchHead {
            branch: "main".to_owned(),
            commit: (*commit).to_owned(),
            tree: tree.map(str::to_owned),
        };
        let seen = SeenCommits {
            heads: [("jobs".to_owned(), heads.iter().map(head).collect())].into(),
            confirmed: vec![confirmed.to_owned()],
        };
        let why = jobs.gate(&seen).refusal(false).map(|problem| problem.why);
        assert_eq!(why.is_some(), refusal.is_some(), "{heads:?}: {why:?}");
        assert!(why.unwrap_or_default().contains(refusal.unwrap_or_default()), "{heads:?}");
    }
}

#[test]
fn a_scan_of_a_part_is_named_as_such_and_hides_no_use_that_a_wider_one_has_found() {
    let scan = |paths: &[&str], consumers: Vec<Consumer>| RepositoryScan {
        commit: Some(ScannedCommit { paths: paths.iter().map(ToString::to_string).collect(), ..branch() }),
        consumers,
        ..RepositoryScan::default()
    };
    let writer = Consumer { writes: true, state: ConsumerState::NeedsEdit, ..moved("x") };
    for (earlier, later, is_recorded) in [
        (&[][..], &["reports"][..], false),
        (&["load", "reports"], &["reports"], false),
        (&["load2"], &["load"], false),
        (&["load/a.sql"], &["load"], true),
        (&["load"], &[], true),
    ] {
        let mut jobs = Jobs::new();
        jobs.scan(scan(earlier, vec![writer.clone()]));
        let scan = Some(scan(later, Vec::new()));
        let report = ConsumersReport { repository: "jobs".to_owned(), scan, ..ConsumersReport::default() };
        jobs.scenario.apply(Entry::ConsumersReported { policy: "q".into(), report });
        let gate = jobs.gate(&SeenCommits::default());
        assert_eq!(gate.unmoved_writers.is_empty(), is_recorded, "{earlier:?} {later:?}");
        let paths = if is_recorded { later } else { earlier };
        assert_eq!(gate.scans[0].summary.contains(", only "), !paths.is_empty());
    }
}

#[test]
fn an_open_pull_request_is_still_named_after_a_scan_of_its_branch() {
    let mut jobs = Jobs::new();
    let pull = PullRequest { url: "https://forge.example/1".to_owned(), state: PullState::Open };
    jobs.scan(RepositoryScan { pull_request: Some(pull), ..RepositoryScan::default() });
    jobs.scan(RepositoryScan { commit: Some(branch()), ..RepositoryScan::default() });
    assert_eq!(
        jobs.gate(&SeenCommits::default()).noted("why"),
        "why (scanned: jobs at commit B (its pull request https://forge.example/1 was open at the last check))"
    );
}

#[test]
fn a_scan_without_git_needs_a_confirmation_that_holds_for_no_other_scan() {
    let mut jobs = Jobs::new();
    jobs.scan_use(moved("x"));
    let gate = jobs.gate(&SeenCommits::default());
    let why = gate.refusal(false).unwrap().why;
    assert!(why.contains("nobody has confirmed"), "{why}");
    assert!(why.ends_with(&format!("(it has no remote; id {})", gate.scans[0].id)), "{why}");

    let seen = SeenCommits::confirming(&gate.scans);
    assert_eq!(jobs.gate(&seen).refusal(false), None);
    jobs.scan_use(moved("y"));
    assert!(jobs.gate(&seen).refusal(false).is_some());
}

#[test]
fn only_a_scan_of_the_same_committed_files_repeats_an_earlier_one() {
    let merged = ScannedCommit { id: "C".into(), ..branch() };
    for (commit, is_repeated) in [
        (Some(branch()), true),
        (Some(merged), true),
        (Some(ScannedCommit { tree: "other".into(), ..branch() }), false),
        (Some(ScannedCommit { has_changes: true, ..branch() }), false),
        (Some(ScannedCommit { paths: vec!["sql".into()], ..branch() }), false),
        (None, false),
    ] {
        let mut jobs = Jobs::new();
        let since = |jobs: &Jobs| jobs.scenario.state.repositories(&"q".into()).next().unwrap().files_since();
        jobs.scan(RepositoryScan { commit: Some(branch()), ..RepositoryScan::default() });
        let first = since(&jobs);
        for _ in 0..2 {
            jobs.scan(RepositoryScan { commit: commit.clone(), ..RepositoryScan::default() });
            assert_eq!(since(&jobs) == first, is_repeated, "{commit:?}");
        }
    }
}
