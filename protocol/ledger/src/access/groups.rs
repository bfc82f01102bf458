//! Rights that follow from a person's groups in another system.
//!
//! A person may have different roles in different teams. [`Rights`] cannot say that, so each call gets the rights for the one
//! permission that it needs.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Permission, Rights, Role};

/// In a group's name, stands for the name of a team.
pub const TEAM: &str = "{team}";

/// Gives roles to the members of a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GroupRule {
    /// The group, in any case. With `{team}` in it, the roles hold for the team whose name is in that place, in lower case.
    pub group: String,
    /// The roles.
    pub roles: BTreeSet<Role>,
    /// The teams that they hold for. Absent without `{team}`: all teams.
    pub teams: Option<BTreeSet<String>>,
}

impl GroupRule {
    /// Whether it gives roles in some teams only.
    #[must_use]
    pub fn is_for_teams(&self) -> bool {
        self.teams.is_some() || self.group.contains("{team}")
    }

    fn rights_of(&self, group: &str) -> Option<Rights> {
        let (pattern, group) = (self.group.to_ascii_lowercase(), group.to_ascii_lowercase());
        let rights = Rights { roles: self.roles.clone(), teams: self.teams.clone() };
        let Some((before, after)) = pattern.split_once(TEAM) else { return (pattern == group).then_some(rights) };
        let team = group.strip_prefix(before)?.strip_suffix(after)?;
        (!team.is_empty()).then(|| rights.within(team))
    }
}

/// All rights that a person's groups give.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct Grants(pub Vec<Rights>);

impl Grants {
    /// For each group, the first rule that matches it.
    #[must_use]
    pub fn of(rules: &[GroupRule], groups: &[String]) -> Self {
        Self(groups.iter().filter_map(|group| rules.iter().find_map(|rule| rule.rights_of(group))).collect())
    }

    /// The least role with `permission`, for every team in which the person has that permission.
    #[must_use]
    pub fn with(&self, permission: Permission) -> Rights {
        let mut all = Rights { roles: BTreeSet::new(), teams: Some(BTreeSet::new()) };
        for grant in self.0.iter().filter(|grant| grant.has(permission)) {
            all.roles.extend(permission.roles().next());
            all.teams = all.teams.zip(grant.teams.as_ref()).map(|(some, more)| &some | more);
        }
        all
    }

    /// Every role in any team, for every team that the person sees. It decides what is shown and offered, never what is done.
    /// The role `admin` is in it only if it holds for all teams.
    #[must_use]
    pub fn combined(&self) -> Rights {
        let mut all = Rights { roles: BTreeSet::new(), ..self.with(Permission::Read) };
        all.roles.extend(self.0.iter().flat_map(|grant| &grant.roles));
        if !self.with(Permission::Administer).has_for_all(Permission::Administer) && all.roles.remove(&Role::Admin) {
            all.roles.extend([Role::Operator, Role::Approver]);
        }
        all
    }

    /// The grant that gives `permission` in `team`. One that names the team is preferred: it can decide as the owner.
    #[must_use]
    pub fn in_team(&self, team: &str, permission: Permission) -> Option<&Rights> {
        self.0
            .iter()
            .filter(|grant| grant.has(permission) && grant.cover(team))
            .min_by_key(|grant| grant.teams.is_none())
    }
}

#[cfg(test)]
mod tests {
    use skein_policy::Approver;

    use super::*;

    fn grants(groups: &[&str]) -> Grants {
        let rule = |group: &str, role| GroupRule { group: group.to_owned(), roles: [role].into(), teams: None };
        let rules = [
            rule("g/Reviewers", Role::Approver),
            rule("g/{team}-leads", Role::Approver),
            rule("g/{team}", Role::Operator),
        ];
        Grants::of(&rules, &groups.iter().map(|group| (*group).to_owned()).collect::<Vec<_>>())
    }

    #[test]
    fn a_role_in_one_team_does_not_hold_in_another() {
        let grants = grants(&["g/red", "g/Blue-leads"]);
        assert_eq!(grants.with(Permission::Read).to_string(), "viewer for blue, red");
        assert_eq!(grants.with(Permission::Operate).to_string(), "operator for red");
        assert_eq!(grants.with(Permission::Decide).to_string(), "approver for blue");
        assert!(!grants.with(Permission::Administer).has(Permission::Read));
    }

    #[test]
    fn an_approver_of_all_teams_decides_as_the_owner_only_in_their_own() {
        let grants = grants(&["g/reviewers", "g/red-leads"]);
        let as_owner = |team| grants.in_team(team, Permission::Decide).unwrap().may_decide(team, Approver::Owner);
        assert_eq!((as_owner("red"), as_owner("blue")), (true, false));
    }

    #[test]
    fn an_administrator_of_one_team_who_sees_all_teams_does_not_administer_the_fleet() {
        let grants = Grants(vec![Rights::all().within("red"), Rights::of(Role::Viewer)]);
        assert_eq!(grants.combined().to_string(), "viewer, operator, approver");
        assert_eq!(Grants(vec![Rights::all()]).combined(), Rights::all());
    }

    #[test]
    fn groups_without_a_rule_give_nothing() {
        assert_eq!(grants(&["other/red", "g/"]), Grants::default());
    }
}
