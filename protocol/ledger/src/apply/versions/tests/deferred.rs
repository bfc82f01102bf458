//! Pending versions that leave the tables alone, and the history of versions.

use super::*;
use crate::policies::versions::{VersionEffect, VersionOutcome};

impl Team {
    /// `a` is approved, `b` waits for its approval, `c` is quarantined, `d` is paused and `e` is queued.
    fn under_way() -> Self {
        let mut team = Self::new(hosts::fleet());
        team.tables = vec!["a", "b", "c", "d", "e"];
        team.apply("olga", json!({}));
        team.plan("a", true, None);
        team.approve("ann", "a");
        team.plan("b", true, None);
        team.prepare("c");
        let problem = Problem::new(Code::Io, "a folder", "it is gone", "look for it");
        team.scenario.fact(Entry::Refused { fence: team.table("c").fence(), refusal: Hash256::default(), problem });
        team.scenario.request(team.table("d").id, Request::Pause);
        team
    }

    /// All migrations, without the generation that they stand for.
    fn migrations(&self) -> Vec<Migration> {
        let all = self.scenario.state.all_migrations_of(self.record());
        all.map(|one| Migration { stands_for: Generation(0), ..one.clone() }).collect()
    }

    /// The present migrations: table, version and phase.
    fn listed(&self) -> Vec<(&str, u32, Phase)> {
        let state = &self.scenario.state;
        let present = state.all_migrations_of(self.record()).filter(|one| !state.is_superseded(one));
        let mut all = Vec::from_iter(present.map(|one| (one.dataset.table.as_str(), one.generation.0, one.phase)));
        all.sort();
        all
    }

    /// Each version's author, outcome and approvers.
    fn history(&self) -> Vec<(&str, VersionOutcome, Vec<&str>)> {
        Vec::from_iter(self.record().versions.iter().map(|version| {
            let approvers = version.approvals.iter().map(|given| given.actor.as_str()).collect();
            (version.author.as_deref().unwrap_or_default(), version.outcome, approvers)
        }))
    }

    fn upgrade(&mut self) {
        hosts::start(&mut self.scenario, NODE);
        assert_eq!(self.scenario.state.raised_to, Some(Format::NEWEST));
    }
}

#[test]
fn submitting_replacing_rejecting_and_withdrawing_a_change_touch_no_table() {
    let mut team = Team::under_way();
    let before = team.migrations();
    let (spec, tables) = (team.spec.clone(), team.tables.clone());
    team.tables = vec!["b", "c", "d", "e", "f"];
    team.apply("olga", masks("email"));
    assert_eq!(team.migrations(), before);
    team.apply("max", json!({ "run": { "priority": 99, "attempts": 1, "after": ["other"] } }));
    assert_eq!(team.migrations(), before);
    assert!(team.scenario.state.awaited_by(&"p".into()).is_empty());
    assert_eq!(team.decide("ann", 3, false), Answer::Applied);
    assert_eq!(team.migrations(), before);
    assert_eq!(team.scenario.state.allows(team.table("c"), Request::Retry), Ok(()));
    assert_eq!(team.record().changed_after(Generation(1)), None);

    let phases = Vec::from_iter(before.iter().map(|one| (one.id, one.phase)));
    (team.spec, team.tables) = (spec, tables);
    team.apply("olga", json!({}));
    assert_eq!(team.in_force(), 4);
    assert_eq!(Vec::from_iter(team.migrations().iter().map(|one| (one.id, one.phase))), phases);
}

#[test]
fn the_approval_has_the_effects_that_were_shown() {
    let mut team = Team::under_way();
    team.tables = vec!["a", "c", "d", "e", "f"];
    team.apply("olga", masks("email"));
    // It is published during the wait, without the mask.
    let id = team.table("a").id;
    let metadata_location = team.scenario.intend(id).metadata_location;
    team.scenario.fact(Entry::Committed { fence: team.scenario.fence(id), metadata_location });

    let effects = team.scenario.state.effects_of(team.record());
    let replanned = VersionEffect::Replanned;
    assert_eq!(
        Vec::from_iter(effects.into_values()),
        [VersionEffect::NewRules, VersionEffect::Cancelled, replanned, replanned, replanned, VersionEffect::Added]
    );
    assert_eq!(team.decide("ann", 2, true), Answer::Applied);
    let new = ["c", "d", "e", "f"].map(|table| (table, 2, Phase::Queued));
    assert_eq!(team.listed(), [&[("a", 1, Phase::Committed)], &new[..]].concat());
    assert!(team.table("a").revised_in.is_some());
    assert_eq!(team.apply("olga", json!({})), Answer::Unchanged);

    team.plan("f", true, None);
    assert_eq!(team.table("f").phase, Phase::Approval, "no approver has seen this table");
    assert_eq!(code(team.approve("olga", "f")), Code::Forbidden);
}

#[test]
fn plans_in_force_keep_their_approval_rule_and_decide_no_version() {
    let mut team = Team::under_way();
    team.plan("e", true, None);
    team.apply("max", json!({ "approval": { "notBySubmitter": true, "count": 2 } }));
    assert_eq!(team.decide("ann", 2, true), Answer::Applied);
    assert_eq!(code(team.approve("olga", "b")), Code::Forbidden);
    assert_eq!(team.approve("max", "b"), Answer::Applied);
    assert_eq!(team.table("b").phase, Phase::Validation);
    team.reject("e");
    assert_eq!(team.record().pending().unwrap().approvals.len(), 1);
    assert_eq!(team.decide("bo", 2, true), Answer::Applied);
    assert_eq!(team.in_force(), 2);
}

#[test]
fn no_policy_sheds_its_approvers_without_them() {
    for approval in [json!({ "required": false }), json!({ "by": "any" })] {
        let mut team = Team::new(hosts::fleet());
        team.apply("olga", json!({ "approval": {} }));
        team.apply("olga", json!({ "approval": approval }));
        team.plan("a", true, None);
        assert_eq!(team.table("a").phase, Phase::Approval);
        assert_eq!(team.approve("ann", "a"), Answer::Applied);
        assert_eq!(team.in_force(), 1, "{approval}");
    }
}

#[test]
fn rounds_go_on_and_a_sync_is_repeated_after_the_approval() {
    let mut team = Team::published();
    team.sync("b");
    team.plan("b", false, Some("the source has new columns: ssn"));
    let waiting = team.items("b");
    team.apply("olga", masks("ssn"));
    assert_eq!(team.items("b"), waiting);
    team.sync("a");
    team.find_nothing("a");
    assert_eq!(team.table("a").round(), None);

    assert_eq!(team.decide("ann", 2, true), Answer::Applied);
    assert_eq!(team.table("b").step(), Phase::Queued, "it is planned again, with the mask");
    team.plan("a", true, None);
    assert_eq!(team.table("a").step(), Phase::Validation);
}

#[test]
fn a_table_that_is_found_during_the_wait_is_migrated_under_the_version_in_force() {
    let mut team = Team::published();
    team.tables.push("c");
    team.apply("olga", masks("phone"));
    let datasets = vec![(TableName::new("d", "c"), TableName::new("d", "c"))];
    let selection = Hash256::default();
    team.scenario.fact(Entry::TablesFound { policy: "p".into(), generation: Generation(2), datasets, selection });
    assert_eq!(team.listed()[2..], [("c", 1, Phase::Queued)]);
    team.decide("ann", 2, true);
    assert_eq!(team.listed()[2..], [("c", 2, Phase::Queued)]);
}

#[test]
fn the_history_has_every_version_with_only_its_own_approvers() {
    use VersionOutcome::{Approved, Exempt, Immediate, Pending, Rejected, Replaced};
    let mut team = Team::published();
    team.apply("olga", json!({ "approval": { "count": 2 } }));
    team.decide("ann", 2, true);
    team.apply("max", json!({ "run": { "priority": 60 } }));
    team.decide("bo", 3, true);
    team.apply("lea", json!({ "run": { "priority": 70 } }));
    team.apply("olga", masks("phone"));
    team.decide("cy", 5, false);
    team.apply("max", drops(50));
    let expected = [
        ("olga", Immediate, vec!["ann"]),
        ("olga", Replaced, vec!["ann"]),
        ("max", Approved, vec!["bo"]),
        ("lea", Exempt, vec![]),
        ("olga", Rejected, vec![]),
        ("max", Pending, vec![]),
    ];
    assert_eq!(team.history(), expected);
    let rejected = team.record().version(Generation(5)).unwrap();
    assert_eq!(rejected.reason, "olga wants it");
    assert_eq!(rejected.rejection.as_ref().unwrap().by, "cy");
}

#[test]
fn the_upgrade_recovers_the_history_and_invents_no_approver() {
    use VersionOutcome::{Exempt, Pending, Unknown};
    let mut team = Team::published_in(Format(10));
    team.apply("max", json!({ "run": { "priority": 60 } }));
    team.apply("lea", masks("phone"));
    assert_eq!(team.history(), []);
    team.upgrade();
    assert_eq!(team.history(), [("olga", Unknown, vec!["ann"]), ("max", Exempt, vec![]), ("lea", Pending, vec![])]);
    assert_eq!(team.record().versions[1].reason, "max wants it");
}

#[test]
fn a_version_that_was_pending_at_the_upgrade_can_be_approved_or_replaced() {
    let upgraded = || {
        let mut team = Team::published_in(Format(10));
        team.tables.push("c");
        team.apply("olga", masks("phone"));
        team.propose("a");
        team.plan("c", true, None);
        team.upgrade();
        team
    };
    let mut team = upgraded();
    assert_eq!(team.approve("bo", "c"), Answer::Applied);
    assert_eq!(team.history()[1], ("olga", VersionOutcome::Approved, vec!["bo"]));
    assert_eq!(team.table("c").phase, Phase::Validation);

    let mut team = upgraded();
    team.apply("olga", masks("ssn"));
    assert_eq!(team.listed(), [("a", 1, Phase::Committed), ("b", 1, Phase::Committed)]);
    assert_eq!(team.decide("bo", 3, true), Answer::Applied);
    assert_eq!(team.listed()[2], ("c", 3, Phase::Queued));
}

#[test]
fn the_author_of_a_rejected_version_remains_one_only_if_a_change_is_kept() {
    let masking = |columns: &[&str]| {
        let masks = Vec::from_iter(columns.iter().map(|column| json!({ "column": column, "with": "redact" })));
        json!({ "schema": { "mask": masks } })
    };
    let cases = [
        (Format::NEWEST, masking(&["email", "phone"]), masking(&["email", "ssn"]), false),
        (Format::NEWEST, masking(&["email", "phone"]), masking(&["email", "phone", "ssn"]), true),
        (Format::NEWEST, json!({ "schema": {} }), masking(&["ssn"]), true),
        (Format::NEWEST, drops(70), drops(60), false),
        (Format::NEWEST, drops(70), masking(&["email", "ssn"]), true),
        (Format(10), drops(70), drops(60), true),
    ];
    for (format, rejected, next, remains) in cases {
        let mut team = Team::published_in(format);
        team.apply("anna", rejected.clone());
        assert_eq!(team.decide("al", 2, false), Answer::Applied);
        team.apply("al", next.clone());
        let authors = if remains { vec!["anna", "al"] } else { vec!["al"] };
        assert_eq!(team.record().pending().unwrap().authors, authors, "{rejected}, then {next}");
        assert_eq!(team.decide("anna", 3, true) == Answer::Applied, !remains, "{rejected}, then {next}");
    }
}
