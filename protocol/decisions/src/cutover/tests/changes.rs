//! The policy, a branch or a pull request changes while a cut-over waits.

use super::*;

impl Shop {
    fn change_policy(&mut self, document: String) {
        self.scenario.policy("p", &["a", "b"], |policy| {
            policy.hash = Hash256::of(document.as_bytes());
            policy.document = document;
        });
    }

    fn may_merge(&self, base: &str) -> Result<(), PullFinding> {
        pulls::may_merge(&self.scenario.state, self.cutover(), "data/etl", base)
    }
}

#[test]
fn other_terms_end_a_cut_over_before_its_stop_and_the_fleet_asks_again() {
    let without_slot = CutoverSettings { has_slot: false, ..settings() };
    let cases = [
        (settings(), document(CutoverSettings { merges: false, ..settings() })),
        (settings(), document(CutoverSettings { approvals: 2, ..settings() })),
        (settings(), document(settings()).replace("02:00", "01:00")),
        (without_slot, document(settings())),
    ];
    for (requested, changed) in cases {
        let mut shop = Shop::at(S::Verify, requested);
        shop.change_policy(changed);
        assert_eq!(shop.advance(INSIDE), S::Aborted);
        assert!(shop.cutover().problem.as_ref().unwrap().why.contains("has changed since its request"));
        shop.read("one", PullState::Open);
        assert!(shop.due().is_some());
    }
}

#[test]
fn skein_merges_only_onto_the_scanned_base_and_while_the_policy_in_force_allows_it() {
    let mut shop = Shop::at(S::Merge, settings());
    assert_eq!(shop.may_merge("base"), Ok(()));
    assert!(shop.may_merge("later").is_err());
    shop.change_policy(document(CutoverSettings { merges: false, ..settings() }));
    assert!(shop.may_merge("base").is_err());
}

#[test]
fn a_pull_request_with_another_target_branch_is_neither_merged_nor_counted() {
    let shop = Shop::at(S::Merge, settings());
    let judge = |state| {
        let found = PullStatus { base_branch: "staging".to_owned(), ..status(state, "one") };
        pulls::judge(shop.cutover(), &shop.cutover().commits["data/etl"], Some(&found))
    };
    assert!(matches!(judge(PullState::Open), Err(PullFinding::Obstacle(_))));
    assert!(matches!(judge(PullState::Merged), Err(PullFinding::Unapproved(_))));
}

#[test]
fn an_author_of_the_policy_cannot_approve_a_request_in_the_name_of_somebody_else() {
    let settings = CutoverSettings { not_by_requester: true, ..settings() };
    let mut shop = Shop::with(settings);
    let record = &shop.scenario.state.policies()[&"p".into()];
    let author = record.submitter().to_owned();
    let request = Entry::CutoverRequested { migrations: shop.tables.clone(), settings, reason: String::new() };
    assert_eq!(shop.scenario.apply_as("bob", request), Answer::Applied);
    assert_refused(shop.approve(&author, "one"), Code::Forbidden);
    assert_eq!(shop.approve("carol", "one"), Answer::Applied);
}

#[test]
fn edits_for_a_table_that_stays_behind_hold_a_cut_over_once_its_narrowed_scan_has_them() {
    let mut shop = Shop::new();
    let moved = |table: &str| Consumer::new(TableName::new("d", table), format!("{table}.sql"), ConsumerState::Moved);
    let split = |shop: &Shop| groups::split_group(&shop.scenario.state, &"p".into(), &shop.tables);
    shop.read_with("one", PullState::Open, vec![moved("a"), moved("b")]);
    shop.tables.retain(|id| shop.scenario.migration(*id).dataset.table == "a");
    assert_eq!(split(&shop), None);
    shop.request(settings());
    assert_eq!(split(&shop), None);

    shop.read_with("one", PullState::Open, vec![moved("a"), moved("b")]);
    assert_eq!(shop.approve("ann", "one"), Answer::Applied);
    assert_eq!([shop.advance(INSIDE), shop.advance(INSIDE)], [S::Verify, S::Verify]);
    assert!(shop.cutover().problem.as_ref().unwrap().why.contains("b.sql"));

    shop.read_with("two", PullState::Open, vec![moved("a")]);
    assert_eq!(split(&shop), None);
}
