//! The events at a forge, and the invariants over them. The checks read neither the ledger nor any decision.

use std::collections::BTreeSet;

use super::calls::ForgeCall;
use super::repository::Pull;

/// The party that merged a pull request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Merger {
    /// A node.
    Skein,
    /// A person.
    Person,
}

/// One event at the forge or its scheduler.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(missing_docs, reason = "the fields' names say it")]
pub enum Event {
    /// A node made a call, which may have failed.
    Called { call: ForgeCall, repository: String },
    /// A pull request was opened.
    Opened { repository: String, branch: String },
    /// A pull request was merged at this head.
    Merged { repository: String, branch: String, commit: String, by: Merger },
    /// A person approved a cut-over that showed this commit.
    Approved { commit: String },
    /// These files on the base branches write the new tables, as the writers' command begins.
    Deployed { files: Vec<String> },
    /// The writers' command ran, or a person did its work.
    Writers { action: String },
}

impl Event {
    pub(super) fn merged(repository: &str, pull: Pull, by: Merger) -> Self {
        Self::Merged { repository: repository.to_owned(), branch: pull.branch, commit: pull.head, by }
    }
}

pub(super) fn violations<'a>(events: impl Iterator<Item = &'a Event>) -> Vec<String> {
    let mut violations = Vec::new();
    let mut open = BTreeSet::new();
    // The repositories that have a pull request since the writers last moved. A revert opens its own while they are on the new tables.
    let mut asked = BTreeSet::new();
    let mut approved = BTreeSet::new();
    let mut are_stopped = false;
    let mut moved: &[String] = &[];
    for event in events {
        match event {
            Event::Called { .. } => {}
            Event::Deployed { files } => moved = files,
            Event::Opened { repository, branch } => {
                if !asked.insert(repository) {
                    violations.push(format!("one-pull-request: {repository} got another one, from {branch}"));
                }
                open.insert((repository, branch));
            }
            Event::Merged { repository, branch, commit, by } => {
                open.remove(&(repository, branch));
                // An early merge needs an opposite, or another pull request for later jobs.
                if *by == Merger::Person {
                    asked.remove(repository);
                }
                if *by == Merger::Skein && !approved.contains(commit) {
                    violations.push(format!("merges-approved: nobody approved {commit} of {repository}"));
                }
                if *by == Merger::Skein && !are_stopped {
                    violations.push(format!("merges-while-stopped: {repository} was merged while its writers ran"));
                }
            }
            Event::Approved { commit } => {
                approved.insert(commit);
            }
            Event::Writers { action } => {
                if action == "switch" || action == "revert" {
                    if !open.is_empty() {
                        violations.push(format!("writers-wait-for-merges: `{action}` ran while {open:?} were open"));
                    }
                    asked.clear();
                }
                if are_stopped && (action == "resume" || action == "revert") && !moved.is_empty() {
                    violations.push(format!(
                        "writers-return-to-old-code: `{action}` ran while {moved:?} wrote the new tables"
                    ));
                }
                are_stopped = action == "stop";
            }
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_invariant_fails_on_a_wrong_history() {
        let opened = || Event::Opened { repository: "etl".into(), branch: "b".into() };
        let approved = |commit: &str| Event::Approved { commit: commit.into() };
        let writers = |action: &str| Event::Writers { action: action.into() };
        let merged =
            || Event::Merged { repository: "etl".into(), branch: "b".into(), commit: "1".into(), by: Merger::Skein };
        let deployed = || Event::Deployed { files: vec!["new.sql".into()] };
        let cases = [
            (vec![writers("stop"), deployed(), writers("switch")], None),
            (vec![writers("stop"), deployed(), writers("resume")], Some("writers-return-to-old-code")),
            (vec![writers("stop"), deployed(), writers("revert")], Some("writers-return-to-old-code")),
            (vec![opened(), approved("1"), writers("stop"), merged(), writers("switch"), opened()], None),
            (vec![opened(), approved("1"), writers("stop"), merged(), opened()], Some("one-pull-request")),
            (vec![opened(), approved("2"), writers("stop"), merged()], Some("merges-approved")),
            (vec![opened(), approved("1"), writers("stop"), writers("resume"), merged()], Some("merges-while-stopped")),
            (vec![opened(), approved("1"), writers("stop"), writers("switch")], Some("writers-wait-for-merges")),
        ];
        for (events, broken) in cases {
            let found = violations(events.iter());
            let names = Vec::from_iter(found.iter().filter_map(|one| one.split(':').next()));
            assert_eq!(names, Vec::from_iter(broken), "{events:?}");
        }
    }
}
