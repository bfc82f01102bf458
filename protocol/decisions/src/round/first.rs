//! The first copy of a followed table. It waits a little for partitions that are being written, and leaves those that stay busy
//! to the first rounds. A table that is not followed has no such rounds, and is refused while a job writes it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use skein_ledger::entry::RulesApproval;
use skein_model::defects::{self, Defect};
use skein_model::ids::{Generation, MigrationId, TableName};
use skein_model::inspection::Inspection;
use skein_model::note::RoundNote;
use skein_model::plan::Planned;
use skein_model::problem::{Code, Problem};
use skein_model::round::{Partition, PartitionFiles, PartitionScope, SourceListing, partition_name};
use skein_model::source::SourceColumn;
use skein_policy::{Follow, Policy};

use super::poll::RunningJobs;
use super::rules;
use crate::index::sources;

/// How many times `settle` a first plan waits for busy partitions.
const PATIENCE: u64 = 2;
/// A file's time that is further in the future says nothing about its age.
const CLOCKS_DIFFER_MILLIS: u64 = 60_000;

/// Whether a first plan can be made now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Readiness {
    /// Not before this time, for this reason.
    Wait(u64, String),
    /// Yes, without these partitions.
    Without(BTreeSet<Partition>),
}

/// Judges a complete listing. With no earlier listing to compare it with, the files' times tell whether a partition has settled.
#[must_use]
pub fn readiness(listing: &SourceListing, follow: &Follow, waiting_since: u64, now: u64) -> Readiness {
    if listing.is_atomic || defects::is(Defect::UnsettledPublished) {
        return Readiness::Without(BTreeSet::new());
    }
    let (settle, listed) = (follow.settle.millis(), listing.partitions());
    let (mut busy, mut until) = (BTreeSet::new(), now);
    for file in &listing.files {
        let modified_at = file.modified_nanos / 1_000_000;
        if (now.saturating_sub(settle) + 1..now + CLOCKS_DIFFER_MILLIS).contains(&modified_at) {
            busy.insert(file.partition.clone());
            until = until.max(modified_at + settle);
        }
    }
    for partition in written_by_jobs(listing, &listed, follow, now) {
        busy.insert(partition.clone());
        until = until.max(now + settle);
    }
    let has_others = listed.keys().any(|partition| !busy.contains(partition));
    if busy.is_empty() || has_others && now >= waiting_since + PATIENCE * settle {
        return Readiness::Without(busy);
    }
    let why =
        format!("{} of its partitions changed within the last {}, or a job is writing them", busy.len(), follow.settle);
    Readiness::Wait(until, format!("the plan waits for the source to settle: {why}"))
}

fn written_by_jobs<'a>(
    listing: &'a SourceListing,
    listed: &'a BTreeMap<Partition, PartitionFiles>,
    follow: &'a Follow,
    now: u64,
) -> impl Iterator<Item = &'a Partition> {
    let jobs = RunningJobs::of(listing, follow, now);
    let all = listed.iter().map(|(partition, files)| (partition, files.fingerprint()));
    all.chain(listing.emptied.iter().map(|partition| (partition, 0)))
        .filter(move |(partition, fingerprint)| jobs.hold(partition, *fingerprint, true).is_some())
        .map(|(partition, _)| partition)
}

/// The problem of a table that is not followed, if a job is writing one of its partitions.
#[must_use]
pub fn running_job(listing: &SourceListing, columns: &[SourceColumn], now: u64) -> Option<Problem> {
    if listing.is_atomic {
        return None;
    }
    let follow = Follow::default();
    let listed = listing.partitions();
    let partition = written_by_jobs(listing, &listed, &follow, now).next()?;
    let what = format!("partition {} is being written", partition_name(columns, partition));
    let why = format!(
        "it or its table has the staging folder of a job, such as `_temporary`, that changed within the last {} minutes. Its files \
         may be only a part of that job's output. If the job has failed, check the partition and remove that folder",
        follow.max_lag_millis() / 60_000
    );
    let next = "retry when the job has finished";
    Some(Problem::new(Code::SourceChanged, what, why, next))
}

/// The scope of an inspection that leaves `busy` out.
#[must_use]
pub fn scope(busy: &BTreeSet<Partition>) -> PartitionScope {
    if busy.is_empty() { PartitionScope::All } else { PartitionScope::Except(busy.clone()) }
}

/// The observation that an inspection of `scope` may start from, if its plan publishes rows. Only a second listing can show that
/// an upload is still going on, so there is none while a file in the scope is younger than `settle`.
#[must_use]
pub fn settled_observation(
    listing: &SourceListing,
    scope: &PartitionScope,
    follow: &Follow,
    now: u64,
) -> Option<Arc<str>> {
    let observation = listing.observation.clone()?;
    let settled_at = now.saturating_sub(follow.settle.millis());
    let mut read = listing.files.iter().filter(|file| !scope.skips(&file.partition));
    (listing.is_atomic || read.all(|file| file.modified_nanos / 1_000_000 <= settled_at)).then_some(observation)
}

/// Plans the first copy from a listing and the inspection that followed it. `None` if no partition stood still between them.
#[must_use]
pub fn plan(
    policy: &Policy,
    (migration, generation, target): (MigrationId, Generation, &TableName),
    (listing, mut busy): (&SourceListing, BTreeSet<Partition>),
    mut inspection: Inspection,
) -> Option<(Planned, Option<RulesApproval>)> {
    let partitions = PartitionFiles::of(&inspection.files, inspection.described_by.acid(), &listing.formats);
    let mut plan = match skein_planner::plan(policy, migration, generation, target, &inspection) {
        Planned::Ready(plan) => plan,
        refused @ Planned::Refused(_) => return Some((refused, None)),
    };
    if !listing.is_atomic {
        let listed = listing.partitions();
        let all = listed.keys().chain(partitions.keys());
        busy.extend(all.filter(|partition| listed.get(*partition) != partitions.get(*partition)).cloned());
    }
    let coupling = rules::coupling(&plan);
    if let Some(first) = busy.first() {
        let class =
            |partition: &Partition| coupling.as_ref().map_or_else(|| partition.clone(), |by| by.class(partition));
        let classes: BTreeSet<Partition> = busy.iter().map(class).collect();
        sources::restrict(&mut inspection, |file| !classes.contains(&class(&file.partition)));
        if inspection.files.is_empty() {
            return None;
        }
        let name = partition_name(&inspection.columns, first);
        inspection.notes.push(RoundNote::PartitionsLeftToRounds { partitions: busy.len(), first_partition: name });
        match skein_planner::plan(policy, migration, generation, target, &inspection) {
            Planned::Ready(smaller) => plan = smaller,
            refused @ Planned::Refused(_) => return Some((refused, None)),
        }
    }
    rules::mark(&mut plan, policy, listing, &partitions);
    let approval = rules::approval(&plan, true, None);
    Some((Planned::Ready(plan), Some(approval)))
}

#[cfg(test)]
mod tests {
    use skein_model::round::Writer;

    use super::*;
    use crate::fixture;

    const NOW: u64 = 1 << 40;
    const DAY: u64 = 24 * 60 * 60 * 1000;

    #[test]
    fn an_inspection_lists_again_if_it_reads_a_recent_file() {
        let is_passed_on = |file_age: u64, scope: PartitionScope| {
            let files = fixture::plan(None).source.files;
            let mut listing = SourceListing { files, observation: Some("{}".into()), ..SourceListing::default() };
            listing.files.update(|file| file.modified_nanos = (NOW - file_age) * 1_000_000);
            settled_observation(&listing, &scope, &Follow::default(), NOW).is_some()
        };
        assert!(is_passed_on(DAY, PartitionScope::All));
        assert!(!is_passed_on(1_000, PartitionScope::All));
        assert!(is_passed_on(1_000, PartitionScope::NoFiles));
    }

    #[test]
    fn a_temporary_folder_above_the_partitions_stops_a_copy_only_while_it_and_a_file_are_recent() {
        let is_refused = |folder: &str, folder_age: u64, file_age: u64| {
            let source = fixture::plan(None).source;
            let writer = Writer { partition: None, path: Some(format!("/t/{folder}")), modified_at: NOW - folder_age };
            let mut listing = SourceListing { files: source.files, writers: vec![writer], ..SourceListing::default() };
            listing.files.update(|file| file.modified_nanos = (NOW - file_age) * 1_000_000);
            let is_refused = running_job(&listing, &source.columns, NOW).is_some();
            let first = readiness(
                &listing,
                &Follow::default(),
                NOW + Follow::default().settle.millis(),
                NOW + Follow::default().settle.millis(),
            );
            assert_eq!(matches!(first, Readiness::Wait(..)), is_refused, "a followed table waits too");
            is_refused
        };
        assert!(is_refused("_temporary", 0, 0));
        assert!(!is_refused("_temporary", DAY, 0));
        assert!(!is_refused("_temporary", 0, DAY));
        assert!(!is_refused(".hive-staging_1", 0, 0), "Hive moves its files at the end of a job");
    }
}
