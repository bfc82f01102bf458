//! Rules that give roles to the members of groups, for portals and for the identity provider.

use std::collections::BTreeSet;

use serde::Deserialize;
use skein_ledger::access::Rights;
use skein_ledger::access::groups::{GroupRule, TEAM};

use super::ConfigErrors;
use super::tokens::rights;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct GroupSection {
    /// The group's name. It may contain `{team}` once, which limits the roles to the team that it matches.
    group: String,
    /// One or more of `viewer`, `operator`, `approver` and `admin`.
    roles: Vec<String>,
    /// The teams for which the roles hold; by default all. It cannot be combined with `{team}`.
    teams: Option<BTreeSet<String>>,
}

/// The rules under the key `groups` of the section at `at`.
pub(super) fn rules(groups: Vec<GroupSection>, at: &str, errors: &mut ConfigErrors) -> Vec<GroupRule> {
    groups.into_iter().enumerate().map(|(index, group)| rule(group, &format!("{at}.groups[{index}]"), errors)).collect()
}

fn rule(GroupSection { group, roles, teams }: GroupSection, at: &str, errors: &mut ConfigErrors) -> GroupRule {
    let Rights { roles, teams } = rights(&roles, teams, at, errors);
    if group.replacen(TEAM, "", 1).contains(['{', '}', '*']) {
        let why = format!("{group:?} is not a group's name");
        errors.add(format!("{at}.group"), why, format!("the only placeholder is {TEAM}, once"));
    }
    if group.contains(TEAM) && teams.is_some() {
        errors.add(at, format!("it has both {TEAM} and teams"), "remove one of them");
    }
    GroupRule { group, roles, teams }
}
