//! The name under which the node records a repository, whichever command has scanned it.

use itertools::Itertools;
pub(super) use skein_ledger::consumers::name_of_remote;
use skein_ledger::consumers::{RepositoryScan, ScannedCommit, ScannedRepository, UseStanding};

fn remote_of(commit: &ScannedCommit) -> Option<String> {
    commit.remote.as_deref().map(name_of_remote)
}

/// The name that a scan gets from its remote, with its first path if it has read only a part.
fn default_name(scan: &RepositoryScan) -> Option<String> {
    let commit = scan.commit.as_ref()?;
    Some([remote_of(commit)?].iter().chain(commit.paths.first()).join(":"))
}

/// Where a scan is recorded.
#[derive(Debug)]
pub struct RecordName<'a> {
    /// The name of its record.
    pub name: String,
    /// The records of the same code under default names, which the scan replaces too.
    pub replaced: Vec<&'a ScannedRepository>,
}

impl<'a> RecordName<'a> {
    /// The `given` name, or else the one that a person has given to this repository before, or else its remote's.
    /// Without a remote it is `place`: the folder or the address from which the code was read.
    ///
    /// Two names that people have chosen are never merged, since they may stand for branches that both run. For the same reason,
    /// a record with an unmoved writer yields only to a scan of its own branch, or to one that `succeeds` its commit.
    #[must_use]
    pub fn of(
        given: Option<&str>,
        place: &str,
        scan: &RepositoryScan,
        recorded: &'a [ScannedRepository],
        succeeds: &dyn Fn(&ScannedCommit) -> bool,
    ) -> Self {
        let default = default_name(scan).unwrap_or_else(|| place.to_owned());
        let is_covered = |earlier: &&ScannedRepository| match (&scan.commit, &earlier.scan.commit) {
            (Some(own), Some(other)) if other.remote.is_some() => {
                remote_of(own) == remote_of(other) && own.covers_paths_of(other)
            }
            // Only its name shows the repository, and a build server has many repositories in one folder.
            _ if given.is_some() => default_name(scan).as_ref() == Some(&earlier.repository),
            _ => [default.as_str(), place].contains(&earlier.repository.as_str()),
        };
        let has_default_name = |one: &&ScannedRepository| {
            let name = &one.repository;
            *name == default || name == place || name.starts_with('/') || default_name(&one.scan).as_ref() == Some(name)
        };
        let branch = scan.commit.as_ref().and_then(|own| own.branch.as_ref());
        let is_continued =
            |other: &ScannedCommit| branch.is_some() && branch == other.branch.as_ref() || succeeds(other);
        let hides_no_writer = |earlier: &&ScannedRepository| {
            let has_unmoved_writer = earlier.scan.consumers.iter().any(|one| one.writes && !one.has_moved());
            !has_unmoved_writer || earlier.scan.commit.as_ref().is_some_and(is_continued)
        };
        let yielding = recorded.iter().filter(is_covered).filter(hides_no_writer);
        let (mut replaced, chosen): (Vec<_>, Vec<_>) = yielding.partition(has_default_name);
        let earlier = chosen.into_iter().exactly_one().ok().map(|one| one.repository.as_str());
        let name = given.or(earlier).unwrap_or(&default).to_owned();
        replaced.retain(|one| one.repository != name && !has_own_difference(one));
        Self { name, replaced }
    }
}

/// Whether a record has a difference that would go with it. The node keeps all others by their statements.
fn has_own_difference(record: &ScannedRepository) -> bool {
    record.scan.consumers.iter().any(|one| one.standing() == UseStanding::Differs && one.statement.is_none())
}

#[cfg(test)]
mod tests {
    use skein_ledger::consumers::{Consumer, ConsumerState, ProofLevel};
    use skein_model::ids::TableName;

    use super::*;

    const ETL: &str = "https://git.example/team/etl.git";
    const ETL_NAME: &str = "git.example/team/etl";

    fn scan(remote: Option<&str>, paths: &[&str]) -> RepositoryScan {
        let commit = remote.map(|remote| ScannedCommit {
            remote: Some(remote.to_owned()),
            paths: paths.iter().map(ToString::to_string).collect(),
            ..ScannedCommit::default()
        });
        RepositoryScan { commit, ..RepositoryScan::default() }
    }

    fn record(name: &str, scan: RepositoryScan) -> ScannedRepository {
        let repository = name.to_owned();
        ScannedRepository { repository, at_millis: 0, scan, views: Default::default(), repeats_millis: None }
    }

    /// The name, and then the replaced names.
    fn names(given: Option<&str>, scan: &RepositoryScan, recorded: &[ScannedRepository]) -> Vec<String> {
        let found = RecordName::of(given, "/build", scan, recorded, &|_| false);
        [found.name].into_iter().chain(found.replaced.iter().map(|one| one.repository.clone())).collect()
    }

    #[test]
    fn a_repository_has_one_name_over_every_transport_and_others_have_other_names() {
        for url in [ETL, "git@git.example:team/etl.git", "ssh://git@GIT.example:22/team/etl/"] {
            assert_eq!(name_of_remote(url), ETL_NAME);
        }
        let others = [
            ETL,
            "https://git.example/other/etl",
            "https://git.example:3000/team/etl",
            "ann@git.example:team/etl",
            "/srv/etl",
            "/srv/etl.git",
        ];
        assert!(others.map(name_of_remote).iter().all_unique());
    }

    #[test]
    fn a_scan_takes_the_name_that_a_person_has_chosen_and_replaces_the_default_ones() {
        let whole = scan(Some(ETL), &[]);
        assert_eq!(names(None, &whole, &[]), [ETL_NAME]);
        let recorded = [record("etl", whole.clone()), record(ETL_NAME, whole.clone())];
        assert_eq!(names(None, &whole, &recorded), ["etl", ETL_NAME]);
        assert_eq!(names(Some("etl"), &whole, &recorded), ["etl", ETL_NAME]);
        assert_eq!(names(Some("release"), &whole, &recorded), ["release", ETL_NAME]);

        let without_commits = ["/build", "etl", ETL_NAME].map(|name| record(name, scan(None, &[])));
        assert_eq!(names(Some("etl"), &whole, &without_commits), ["etl", ETL_NAME]);
        assert_eq!(names(None, &whole, &without_commits), [ETL_NAME, "/build"]);
    }

    #[test]
    fn a_scan_replaces_no_other_repository_no_wider_scan_and_no_difference_of_its_own() {
        let whole = scan(Some(ETL), &[]);
        let other = record("/build", scan(Some("https://git.example/team/bi"), &[]));
        assert_eq!(names(None, &whole, &[other]), [ETL_NAME]);
        let part = scan(Some(ETL), &["sql"]);
        assert_eq!(names(None, &part, &[record(ETL_NAME, whole.clone())]), [format!("{ETL_NAME}:sql")]);

        let moved = Consumer::new(TableName::new("d", "t"), "a.sql".to_owned(), ConsumerState::Moved);
        let consumers = vec![Consumer { level: Some(ProofLevel::Differs), ..moved }];
        let differing = record(ETL_NAME, RepositoryScan { consumers, ..RepositoryScan::default() });
        assert_eq!(names(Some("etl"), &whole, &[differing]), ["etl"]);
    }

    #[test]
    fn an_unmoved_writer_of_another_branch_keeps_its_record() {
        let on = |branch: Option<&str>, state| {
            let mut scan = scan(Some(ETL), &[]);
            scan.commit.as_mut().unwrap().branch = branch.map(str::to_owned);
            let writer =
                Consumer { writes: true, ..Consumer::new(TableName::new("d", "t"), "a.sql".to_owned(), state) };
            RepositoryScan { consumers: vec![writer], ..scan }
        };
        let both = |scan: RepositoryScan| [record("etl", scan.clone()), record("/other/checkout", scan)];
        let main = on(Some("main"), ConsumerState::Moved);
        let release = both(on(Some("release"), ConsumerState::NeedsEdit));
        assert_eq!(names(None, &main, &release), [ETL_NAME]);
        assert_eq!(names(Some("main"), &main, &release), ["main"]);
        assert_eq!(names(None, &on(None, ConsumerState::Moved), &both(on(None, ConsumerState::NeedsEdit))), [ETL_NAME]);

        let unmoved_main = both(on(Some("main"), ConsumerState::NeedsEdit));
        let edited = on(Some("iceberg"), ConsumerState::Moved);
        assert_eq!(RecordName::of(None, "/build", &edited, &unmoved_main, &|_| true).name, "etl");
        assert_eq!(names(None, &main, &unmoved_main), ["etl", "/other/checkout"]);
        assert_eq!(names(None, &main, &both(edited)), ["etl", "/other/checkout"]);
    }
}
