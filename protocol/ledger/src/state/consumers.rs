//! The code that uses the tables of a policy, by the last scans, and the imported usage.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::{ConnectionName, MigrationId, PolicyName, TableName};

use super::State;
use crate::Migration;
use crate::consumers::{
    MOVE_FOLLOWED_CODE, MOVE_WRITERS, RepositoryScan, ScannedRepository, StatementResults, UseStanding,
    VIEWS_REPOSITORY,
};
use crate::usage::UsageImport;

impl State {
    /// The imported query histories, by connection and name.
    #[must_use]
    pub fn usage(&self) -> &BTreeMap<(ConnectionName, String), UsageImport> {
        &self.usage
    }

    /// The imports of one connection, with their names.
    pub fn usage_of<'a, 'b>(
        &'a self,
        connection: &'b ConnectionName,
    ) -> impl Iterator<Item = (&'a str, &'a UsageImport)> + use<'a, 'b> {
        let own = self.usage.iter().filter(move |((other, _), _)| other == connection);
        own.map(|((_, name), import)| (name.as_str(), import))
    }

    /// The scanned repositories of a policy, by name.
    pub fn repositories(&self, policy: &PolicyName) -> impl Iterator<Item = &ScannedRepository> + use<'_> {
        self.consumers.get(policy).into_iter().flat_map(|scans| scans.values())
    }

    /// The results of those statements of a policy's consumers that differed in at least one session.
    #[must_use]
    pub fn differences(&self, policy: &PolicyName) -> StatementResults {
        self.differences.get(policy).cloned().unwrap_or_default()
    }

    /// The repositories that use a migration's tables or have unread files, with those uses alone.
    #[must_use]
    pub fn consumers_of(&self, migration: &Migration) -> Vec<ScannedRepository> {
        let narrowed = self.repositories(&migration.policy).map(|whole| {
            let scan = &whole.scan;
            let own = scan.consumers.iter().filter(|one| migration.datasets().any(|table| *table == one.table));
            let scan = RepositoryScan {
                consumers: own.cloned().collect(),
                unread_files: scan.unread_files,
                pull_request: scan.pull_request.clone(),
                commit: scan.commit.clone(),
            };
            ScannedRepository {
                repository: whole.repository.clone(),
                at_millis: whole.at_millis,
                scan,
                views: Default::default(),
                repeats_millis: whole.repeats_millis,
            }
        });
        narrowed.filter(|one| !one.scan.consumers.is_empty() || one.scan.unread_files > 0).collect()
    }

    /// The code that would go on writing the sources of these migrations, each as `repository: file:line (table)`.
    /// Files that were not understood may write any table, so they count too. So does a scan from before a table's present rules.
    #[must_use]
    pub fn unmoved_writers(&self, policy: &PolicyName, migrations: &[MigrationId]) -> Vec<String> {
        let tables: BTreeSet<&TableName> =
            migrations.iter().filter_map(|id| self.migration(*id)).flat_map(Migration::datasets).collect();
        let last_changed =
            migrations.iter().filter_map(|id| self.migration(*id)).max_by_key(|one| one.rules_changed_at());
        let mut writers = Vec::new();
        for ScannedRepository { repository, scan, at_millis, .. } in self.repositories(policy) {
            if let Some(table) = last_changed
                && *at_millis < table.rules_changed_at()
                && repository != VIEWS_REPOSITORY
            {
                writers.push(format!("{repository}: any job, because {} got new rules after the scan", table.dataset));
            }
            let left = scan.consumers.iter().filter(|one| one.writes && one.standing() == UseStanding::Open);
            let left = left.filter(|one| tables.contains(&one.table));
            writers.extend(left.map(|one| format!("{repository}: {}:{} ({})", one.file, one.line, one.table)));
            match scan.unread_files {
                0 => {}
                1 => writers.push(format!("{repository}: 1 file that is not understood and may write")),
                count => writers.push(format!("{repository}: {count} files that are not understood and may write")),
            }
        }
        writers
    }

    /// Whether the fleet scans and edits the policy's code itself.
    #[must_use]
    pub fn follows_repositories(&self, policy: &PolicyName) -> bool {
        self.policies().get(policy).is_some_and(|record| record.repositories().is_some())
    }

    /// The advice for a policy's writers that have not moved.
    #[must_use]
    pub fn advice_for_writers(&self, policy: &PolicyName) -> &'static str {
        if self.follows_repositories(policy) { MOVE_FOLLOWED_CODE } else { MOVE_WRITERS }
    }

    /// The readers and writers of a migration's source that have not moved.
    #[must_use]
    pub fn unmoved_consumers(&self, migration: &Migration) -> Vec<String> {
        let mut unmoved = Vec::new();
        for ScannedRepository { repository, scan, .. } in self.consumers_of(migration) {
            for one in scan.consumers.iter().filter(|one| !one.has_moved()) {
                let role = if one.writes { "writer" } else { "reader" };
                unmoved.push(format!("{repository}: {}:{} ({role}, {})", one.file, one.line, one.label()));
            }
        }
        unmoved
    }
}
