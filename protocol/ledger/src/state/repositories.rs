//! The repositories that the fleet follows, with their questions and pull requests.

use std::collections::BTreeMap;

use skein_model::ids::PolicyName;
use skein_model::problem::Problem;

use super::State;
use crate::Migration;
use crate::consumers::RepositoryScan;
use crate::repositories::{CodeQuestion, FollowedRepository, ReviewedCommit};

impl State {
    /// The record of a repository, by its name in the policy. There is none before its first outcome.
    #[must_use]
    pub fn followed(&self, policy: &PolicyName, repository: &str) -> Option<&FollowedRepository> {
        self.followed.get(policy)?.get(repository)
    }

    /// The records of a policy's repositories, by name.
    pub fn all_followed(&self, policy: &PolicyName) -> impl Iterator<Item = (&String, &FollowedRepository)> + use<'_> {
        self.followed.get(policy).into_iter().flatten()
    }

    /// The questions that have no answer, each with its repository.
    #[must_use]
    pub fn open_questions(&self, policy: &PolicyName) -> Vec<(&str, &CodeQuestion)> {
        let mut open = Vec::new();
        for (name, record) in self.all_followed(policy) {
            open.extend(record.open_questions().map(|question| (name.as_str(), question)));
        }
        open
    }

    /// The head of each open pull request, by repository.
    #[must_use]
    pub fn reviewed_commits(&self, policy: &PolicyName) -> BTreeMap<String, ReviewedCommit> {
        self.all_followed(policy).filter_map(|(name, record)| Some((name.clone(), record.open_pull()?))).collect()
    }

    /// The recorded scans that the fleet has made itself, each with its repository's name and record.
    pub fn followed_scans(
        &self,
        policy: &PolicyName,
    ) -> impl Iterator<Item = (&str, &RepositoryScan, &FollowedRepository)> + use<'_> {
        let scans = self.consumers.get(policy);
        let read = self.all_followed(policy).filter(|(_, record)| record.reading.is_some());
        read.filter_map(move |(name, record)| Some((name.as_str(), &scans?.get(name)?.scan, record)))
    }

    /// When a round last gave one of a policy's tables new rules, or 0.
    #[must_use]
    pub fn rules_changed_at(&self, policy: &PolicyName) -> u64 {
        self.migrations_of_policy(policy).map(Migration::rules_changed_at).max().unwrap_or(0)
    }

    /// Why the fleet cannot request the cut-over of a policy that has a slot.
    #[must_use]
    pub fn cutover_obstacle(&self, policy: &PolicyName) -> Option<&Problem> {
        self.policies.get(policy)?.slot()?;
        self.cutover_obstacles.get(policy)
    }
}
