//! Writers never go back to the old tables with the new code.

use skein_ledger::repositories::DeployedUse;

use super::*;
use crate::repositories::{branch_of, is_following};

impl Shop {
    /// Records a scan whose base branch writes the new table of `d.a`.
    fn read_new_writer(&mut self) {
        let mut outcome = self.outcome("one", PullState::Open, Vec::new());
        let RepositoryOutcome::Read { reading, .. } = &mut outcome else { panic!("it was read") };
        reading.deployed.push(DeployedUse { table: TableName::new("d", "a"), file: "new.sql".to_owned(), line: 3 });
        self.record_outcome(outcome);
    }

    fn early_moves(&self) -> Vec<String> {
        let state = &self.scenario.state;
        deployed::early_moves(state, &state.policies()[&"p".into()]).into_values().map(|problem| problem.why).collect()
    }

    fn check_old_code(&self, base: &str) -> Result<(), PullFinding> {
        let heads = RepositoryHeads { base_branch: "main".to_owned(), base: base.to_owned(), branch: None };
        deployed::check_old_code(&self.scenario.state, self.cutover(), "data/etl", &heads)
    }

    fn is_plain_abort(&self) -> bool {
        deployed::is_plain_abort(&self.scenario.state, self.cutover())
    }
}

#[test]
fn a_deployed_writer_of_a_new_table_is_a_problem_until_the_cut_over_and_does_not_delay_that() {
    let mut shop = Shop::new();
    shop.read_new_writer();
    assert_eq!(shop.early_moves(), ["code on main uses a new table that is not cut over: new.sql:3 (d.a)"]);
    assert!(shop.due().is_some());
    shop.request(settings());
    assert_eq!(shop.approve("ann", "one"), Answer::Applied);
    while shop.advance(INSIDE) != S::Done {}
    assert_eq!(shop.early_moves(), [""; 0]);
}

#[test]
fn a_revert_needs_a_scan_of_the_present_base_without_a_writer_of_the_new_tables() {
    let mut shop = Shop::at(S::Done, settings());
    shop.read_new_writer();
    assert_eq!(shop.revert(2), Answer::Applied);
    assert_eq!([shop.advance(AFTER), shop.advance(AFTER)], [S::Revert, S::MergeBack]);
    let state = &shop.scenario.state;
    let record = &state.policies()[&"p".into()];
    assert!(is_following(state, record));
    assert!(ScanInputs::of(state, record).moving.is_empty());
    assert_eq!(branch_of(state, &"p".into(), 1), "skein/p");
    assert!(shop.check_old_code("base").unwrap_err().why().contains("new.sql:3"));

    shop.read("one", PullState::Open);
    assert!(shop.check_old_code("later").is_err());
    assert_eq!(shop.check_old_code("base"), Ok(()));
    assert!(!shop.is_plain_abort());
}

#[test]
fn an_abort_is_plain_until_there_is_a_sign_of_new_code_and_keeps_its_reason() {
    let signs: [fn(&mut Shop); 3] =
        [Shop::read_new_writer, Shop::record_obstacle, |shop| shop.read("one", PullState::Merged)];
    for sign in signs {
        let mut shop = Shop::at(S::Quiet, settings());
        assert_eq!(shop.advance(1_000_000 * HOUR), S::MergeBack);
        assert!(shop.is_plain_abort());
        sign(&mut shop);
        assert!(!shop.is_plain_abort());
        assert_eq!([shop.advance(AFTER), shop.advance(AFTER)], [S::Resume, S::Aborted]);
        assert!(shop.cutover().problem.as_ref().unwrap().why.contains("waited for longer"));
        assert_eq!(branch_of(&shop.scenario.state, &"p".into(), 2), "skein/p");
    }
}

#[test]
fn writers_that_were_stopped_for_a_refused_revert_are_started_on_the_new_tables() {
    let mut shop = Shop::at(S::Done, settings());
    assert_eq!(shop.revert(2), Answer::Applied);
    assert_eq!(shop.go(S::Revert, None), Answer::Applied);
    for id in shop.tables.clone() {
        let fence = shop.scenario.fence(id);
        shop.scenario.fact(Entry::PreparationStarted(vec![fence]));
        let refusal = Problem::new(Code::TargetModified, "the revert", "it was written", "repeat it");
        shop.scenario.fact(Entry::TaskEnded { fence, end: TaskEnd::Refused(refusal).into() });
    }
    assert_eq!(shop.advance(AFTER), S::SwitchBack);
    assert_eq!(shop.next(AFTER), Next::Run("switch", S::Done));
    assert_eq!(shop.advance(AFTER), S::Done);
}
