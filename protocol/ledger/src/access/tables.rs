//! The rules of a connection: which teams may use which of its tables, and the approval that all of its policies must ask for.
//!
//! They bind the team that owns a policy, whoever applies it.

use serde::Deserialize;
use skein_model::glob::Glob;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::problem::Problem;
use skein_policy::{Approval, CutoverRules, StopWriters};

use super::{Rights, forbidden};

/// Stands for all teams in a rule.
pub const EVERY_TEAM: &str = "*";

/// The keys `access`, `approval` and `cutover` of a connection.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ConnectionRules {
    /// The tables or repositories that each team may use. Without it, every team may use every table, but no repository. An
    /// empty list allows nothing.
    pub access: Option<Vec<TableRule>>,
    /// The least that a policy's `spec.approval` must ask for. Each of its keys implies `required`.
    pub approval: Option<RequiredApproval>,
    /// The permissions of a cut-over on a source. Without it, Skein runs no command and changes no metastore entry.
    pub cutover: Option<CutoverRights>,
}

/// What a cut-over may do with the tables of a source connection.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct CutoverRights {
    /// A program and its arguments, which stops and starts the jobs that write tables.
    pub command: Vec<String>,
    /// Whether a cut-over may rename the source tables, to free their names.
    pub rename: bool,
    /// Whether `skein retire` drops the entries of external tables.
    pub drop: bool,
}

/// Tables that some teams may read as sources or write as targets, or repositories that they may name.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TableRule {
    /// The teams, or `*` for every team.
    pub teams: Vec<String>,
    /// Patterns over `database.table`, for every kind of connection but a forge.
    #[serde(default)]
    pub tables: Vec<Glob>,
    /// For a forge: names such as `data/etl`, groups such as `data/*` with their subgroups, or `*` for all.
    #[serde(default)]
    pub repositories: Vec<String>,
}

impl TableRule {
    fn is_for(&self, team: &str) -> bool {
        self.teams.iter().any(|named| named == team || named == EVERY_TEAM)
    }
}

/// The least that `spec.approval` of a policy must say. Each of the keys implies `required`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct RequiredApproval {
    /// Whether a person must approve each plan.
    pub required: bool,
    /// Whether the person who applied the policy is barred from approving its plans.
    pub not_by_submitter: bool,
    /// How many people must approve a plan.
    pub count: u8,
}

impl ConnectionRules {
    /// Whether policies of `team` may use `table`.
    #[must_use]
    pub fn allow(&self, team: &str, table: &TableName) -> bool {
        let fits = |rule: &TableRule| rule.is_for(team) && rule.tables.iter().any(|glob| glob.matches(table));
        self.access.as_ref().is_none_or(|rules| rules.iter().any(fits))
    }

    /// The patterns of the tables that policies of `team` may use.
    #[must_use]
    pub fn tables_of(&self, team: &str) -> Vec<Glob> {
        let Some(rules) = &self.access else { return vec!["*.*".parse().expect("it is a pattern")] };
        rules.iter().filter(|rule| rule.is_for(team)).flat_map(|rule| rule.tables.clone()).collect()
    }

    /// Whether a cut-over may rename the tables of this connection.
    #[must_use]
    pub fn allows_rename(&self) -> bool {
        self.cutover.as_ref().is_some_and(|rights| rights.rename)
    }

    /// Whether a rule is for particular teams.
    #[must_use]
    pub fn names_teams(&self) -> bool {
        self.access.iter().flatten().flat_map(|rule| &rule.teams).any(|team| team != EVERY_TEAM)
    }

    /// Whether a caller sees `table`. Rights for all teams show every table.
    #[must_use]
    pub fn show(&self, rights: &Rights, table: &TableName) -> bool {
        rights.teams.as_ref().is_none_or(|teams| teams.iter().any(|team| self.allow(team, table)))
    }

    /// Refuses a table that `team` may not use, without telling whether it exists.
    ///
    /// # Errors
    /// `FORBIDDEN`.
    pub fn check_table(&self, connection: &ConnectionName, team: &str, table: &TableName) -> Result<(), Problem> {
        if self.allow(team, table) {
            return Ok(());
        }
        let why = format!("the access rules of connection {connection} do not give this name to {team}");
        Err(forbidden(
            &format!("table {table}"),
            why,
            &format!("choose another name, or ask an administrator to add it to connections.{connection}.access"),
        ))
    }

    /// Refuses a team that may use no table at all.
    ///
    /// # Errors
    /// `FORBIDDEN`.
    pub fn check_team(&self, connection: &ConnectionName, team: &str) -> Result<(), Problem> {
        let gives_tables = |rule: &TableRule| rule.is_for(team) && !rule.tables.is_empty();
        if self.access.as_ref().is_none_or(|rules| rules.iter().any(gives_tables)) {
            return Ok(());
        }
        let next =
            format!("name another connection, or ask an administrator to change connections.{connection}.access");
        Err(forbidden(&format!("connection {connection}"), format!("its access rules give {team} no table"), &next))
    }

    /// Refuses a repository that no rule gives to `team`. Forges ignore the case of names, and so do the rules.
    ///
    /// # Errors
    /// `FORBIDDEN`.
    pub fn check_repository(&self, connection: &ConnectionName, team: &str, repository: &str) -> Result<(), Problem> {
        let name = repository.to_ascii_lowercase();
        let rules = self.access.iter().flatten().filter(|rule| rule.is_for(team));
        for pattern in rules.flat_map(|rule| &rule.repositories) {
            let pattern = pattern.to_ascii_lowercase();
            if pattern == name || pattern.strip_suffix('*').is_some_and(|group| name.starts_with(group)) {
                return Ok(());
            }
        }
        let why = format!("the access rules of connection {connection} do not give this repository to {team}");
        let next = format!("correct the name, or ask an administrator to add it to connections.{connection}.access");
        Err(forbidden(&format!("repository {repository}"), why, &next))
    }

    /// Refuses a policy that asks for less approval than the connection requires.
    ///
    /// # Errors
    /// `FORBIDDEN`.
    pub fn check_approval(&self, connection: &ConnectionName, asked: Approval) -> Result<(), Problem> {
        let Some(least) = self.approval.filter(|least| *least != RequiredApproval::default()) else { return Ok(()) };
        if asked.required && (asked.not_by_submitter || !least.not_by_submitter) && asked.count >= least.count {
            return Ok(());
        }
        let second = if least.not_by_submitter { ", notBySubmitter: true" } else { "" };
        let count = if least.count > 1 { format!(", count: {}", least.count) } else { String::new() };
        let why = format!("connection {connection} requires more approval than the policy asks for");
        Err(forbidden(
            "the policy's approval",
            why,
            &format!("write `approval: {{ required: true{second}{count} }}` in the policy's spec, and apply it"),
        ))
    }

    /// Refuses a cut-over that needs what the connection does not allow.
    ///
    /// # Errors
    /// `FORBIDDEN`.
    pub fn check_cutover(&self, connection: &ConnectionName, wanted: &CutoverRules) -> Result<(), Problem> {
        let rights = self.cutover.clone().unwrap_or_default();
        let (asked, key) = match () {
            () if wanted.stop == StopWriters::Command && rights.command.is_empty() => ("stop: command", "command"),
            () if wanted.rename && !rights.rename => ("rename: true", "rename"),
            () => return Ok(()),
        };
        let why = format!("the policy says `{asked}`, and connection {connection} has no cutover.{key}");
        let next = format!(
            "take that out of spec.cutover, or ask an administrator to set connections.{connection}.cutover.{key}"
        );
        Err(forbidden("the cut-over", why, &next))
    }

    /// `text` without the names of tables beside `own` that `team` may not use. Notes name those whose columns gave a hint, and a
    /// view's refusal those that it reads.
    #[must_use]
    pub fn without_foreign_names(&self, team: &str, own: &TableName, text: &str) -> String {
        let is_foreign = |word: &str| {
            let table = word.to_lowercase().parse::<TableName>();
            table.is_ok_and(|table| table.database == own.database && !self.allow(team, &table))
        };
        let is_of_word = |c: char| c.is_alphanumeric() || "_./-".contains(c);
        let piece = |piece: &str| {
            let word = piece.trim_end_matches(|c| !is_of_word(c) || c == '.');
            if is_foreign(word) { format!("another table{}", &piece[word.len()..]) } else { piece.to_owned() }
        };
        text.split_inclusive(|c| !is_of_word(c)).map(piece).collect()
    }
}

/// Whether two names in histories are those of one person, as far as names tell: `Anna`, `anna@example.com` and a portal's
/// `user:default/anna` are; two addresses in different domains are not.
#[must_use]
pub fn is_same_person(one: &str, other: &str) -> bool {
    let parts = |name: &str| {
        let name = name.rsplit([':', '/']).next().unwrap_or(name).to_lowercase();
        name.split_once('@').map_or((name.clone(), None), |(user, domain)| (user.to_owned(), Some(domain.to_owned())))
    };
    let ((one, its_domain), (other, others_domain)) = (parts(one), parts(other));
    one == other && (its_domain.is_none() || others_domain.is_none() || its_domain == others_domain)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules(json: serde_json::Value) -> ConnectionRules {
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn a_team_may_use_only_the_tables_of_its_rules() {
        let some = rules(
            serde_json::json!({ "access": [{ "teams": ["a"], "tables": ["mine.*"] }, { "teams": ["*"], "tables": ["hr.holidays"] }] }),
        );
        let allows = |team, table: &str| some.allow(team, &table.parse().unwrap());
        assert!(
            allows("a", "mine.t")
                && allows("b", "hr.holidays")
                && !allows("b", "mine.t")
                && !allows("a", "hr.salaries")
        );
        let table = "hr.holidays".parse().unwrap();
        assert!(
            ConnectionRules::default().allow("a", &table)
                && !rules(serde_json::json!({ "access": [] })).allow("a", &table)
        );
        let note = "The order of hr.holidays in /w/hr.db/holidays is that of hr.salaries.";
        assert_eq!(some.without_foreign_names("a", &table, note), note.replace("hr.salaries", "another table"));
    }

    #[test]
    fn names_are_one_person_whatever_their_case_and_their_portal() {
        for (one, other, same) in [
            ("anna", "Anna@example.com", true),
            ("user:default/anna", "anna@example.com", true),
            ("anna@example.com", "anna@example.org", false),
            ("anna", "ben", false),
        ] {
            assert_eq!(is_same_person(one, other), same, "{one} {other}");
        }
    }
}
