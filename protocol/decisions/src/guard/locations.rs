//! The guard's rules on locations: a migration reads none of its outputs, and writes into none of its sources.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};

use skein_model::data_plane::StagedFile;
use skein_model::ids::{MigrationId, TableName, TableUuid};
use skein_model::plan::rejects::PlannedRejects;
use skein_model::plan::{Plan, PlanKind, PlanSource};
use skein_model::problem::{Code, Problem};
use skein_model::round::{LocationKey, TargetHead};
use skein_model::source::{DescribedBy, SourceFormat};

/// Facts about locations that a plan does not have.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Surroundings {
    /// The warehouses of connections that take every folder for a table.
    pub source_folders: Vec<String>,
    /// The tables that the policy's other migrations have published, or at least the [`TargetLookup::candidates`] among them.
    pub other_targets: Vec<OtherTarget>,
    /// Where locations lead when links and mount tables are followed.
    pub resolved: BTreeMap<String, String>,
}

/// A table that another migration of the same policy has published.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OtherTarget {
    /// Its name.
    pub name: TableName,
    /// Its uuid.
    pub uuid: TableUuid,
    /// One of its metadata files.
    pub metadata_location: String,
}

/// Finds the published tables that a plan's sources may be, so that a plan is not compared with all of them.
#[derive(Debug, Default)]
pub struct TargetLookup {
    by_uuid: BTreeMap<TableUuid, BTreeSet<MigrationId>>,
    by_metadata_folder: BTreeMap<LocationKey, BTreeSet<MigrationId>>,
}

impl TargetLookup {
    /// Adds a table that a migration has published. Its earlier tables stay, and only make it a needless candidate.
    pub fn insert(&mut self, migration: MigrationId, target: &OtherTarget) {
        let folder = Place::of(folder_of(&target.metadata_location));
        self.by_metadata_folder.entry(folder.key).or_default().insert(migration);
        self.by_uuid.entry(target.uuid).or_default().insert(migration);
    }

    /// The migrations whose tables have the uuid or the metadata folder of one of the plan's sources.
    #[must_use]
    pub fn candidates(&self, plan: &Plan) -> BTreeSet<MigrationId> {
        let mut found = BTreeSet::new();
        for source in plan.sources() {
            found.extend(uuid_of(plan, source).and_then(|uuid| self.by_uuid.get(&uuid)).into_iter().flatten());
            if let SourceFormat::Iceberg(format) = &source.format {
                let folder = Place::of(folder_of(&format.metadata));
                found.extend(self.by_metadata_folder.get(&folder.key).into_iter().flatten());
            }
        }
        found
    }
}

/// A folder or a file, in a form that does not depend on its spelling.
#[derive(Debug, PartialEq, Eq)]
struct Place {
    key: LocationKey,
    /// HDFS's name node or Azure's account, which a key leaves out. Two clusters often have the same paths.
    host: String,
}

impl Place {
    fn of(location: &str) -> Self {
        let (scheme, rest) = location.split_once("://").unwrap_or_default();
        let authority = rest.split('/').next().unwrap_or_default();
        let host = match authority.split_once('@') {
            Some((_, account)) => account.split('.').next().unwrap_or_default(),
            None if scheme.ends_with("hdfs") => authority,
            None => "",
        };
        Self { key: LocationKey::of(location), host: host.to_ascii_lowercase() }
    }

    fn join(&self, path: &str) -> Self {
        Self { key: self.key.join(path), host: self.host.clone() }
    }

    /// Whether `other` is this place, or is inside it.
    fn contains(&self, other: &Self) -> bool {
        let outer: &str = self.key.borrow();
        let inner: &str = other.key.borrow();
        inner.starts_with(outer) && (self.host == other.host || self.host.is_empty() || other.host.is_empty())
    }

    fn is(&self, other: &Self) -> bool {
        self.contains(other) && other.contains(self)
    }
}

impl Surroundings {
    fn place(&self, location: &str) -> Place {
        Place::of(self.resolved.get(location).map_or(location, String::as_str))
    }
}

/// Checks the tables that a plan reads and writes.
pub(super) fn check_plan(plan: &Plan, surroundings: &Surroundings) -> Result<(), Problem> {
    match plan.kind() {
        PlanKind::Comparison(comparison) => return check_comparison(plan, &comparison.table),
        PlanKind::Inference { .. } | PlanKind::Verification { .. } => return Ok(()),
        // These read no source.
        PlanKind::Rollback { .. } | PlanKind::Compaction { .. } => {}
        PlanKind::FirstCopy | PlanKind::Update(_) => {
            for source in plan.sources() {
                if let Some(output) = output_read_by(plan, source, surroundings) {
                    return Err(reads_its_output(plan, source, &output));
                }
            }
        }
    }
    let folders = read_folders(plan, surroundings);
    for table in plan.written_tables() {
        let root = surroundings.place(&table.location);
        let written = [root.join(&format!("data/{}", plan.migration)), root.join("metadata")];
        if let Some((folder, _)) = folders.iter().find(|(_, read)| written.iter().any(|place| read.contains(place))) {
            return Err(writes_into_source(&table.name, &table.location, folder));
        }
    }
    Ok(())
}

/// Checks the empty table that a catalog has created for a plan's target, before any data file is written there.
///
/// # Errors
/// When the catalog has chosen a location inside a source.
pub fn check_placement(plan: &Plan, metadata_location: &str, surroundings: &Surroundings) -> Result<(), Problem> {
    let location = folder_of(folder_of(metadata_location));
    let written = [Place::of(metadata_location), Place::of(location).join(&format!("data/{}", plan.migration))];
    let folders = read_folders(plan, surroundings);
    match folders.iter().find(|(_, read)| written.iter().any(|place| read.contains(place))) {
        Some((folder, _)) => Err(writes_into_source(&plan.target.name, location, folder)),
        None => Ok(()),
    }
}

/// Checks the data files that a run has written.
pub(super) fn check_files<'a>(
    plan: &Plan,
    files: impl Iterator<Item = &'a StagedFile>,
    surroundings: &Surroundings,
) -> Result<(), Problem> {
    // Adopted files are the source's own, and a rollback may bring back files of other writers.
    let own_folder = format!("/{}/", plan.migration);
    let written: BTreeSet<&str> =
        files.map(|file| folder_of(&file.location)).filter(|folder| folder.contains(&own_folder)).collect();
    let folders = read_folders(plan, surroundings);
    for location in written {
        let place = Place::of(location);
        if let Some((folder, _)) = folders.iter().find(|(_, read)| read.contains(&place)) {
            return Err(writes_into_source(&plan.target.name, location, folder));
        }
    }
    Ok(())
}

/// A table that was migrated in place shares its source's folder, and a replica has its source's uuid. Both can be compared.
fn check_comparison(plan: &Plan, table: &PlanSource) -> Result<(), Problem> {
    let has_same_uuid = match (&plan.source.described_by, &table.described_by) {
        (DescribedBy::Iceberg { said: one, .. }, DescribedBy::Iceberg { said: other, .. }) => one == other,
        _ => false,
    };
    if !has_same_uuid || !Place::of(&plan.source.location).is(&Place::of(&table.location)) {
        return Ok(());
    }
    let why =
        format!("the source {} is the same Iceberg table, so a comparison would prove nothing", plan.source.dataset);
    let next = "name the table to compare it with in spec.target. After Spark's migrate, the source is the table \
        NAME_backup_ of the metastore";
    Err(Problem::new(Code::TargetCollision, format!("target {}", table.dataset), why, next))
}

/// Describes the output that `source` is, or whose data files it reads.
fn output_read_by(plan: &Plan, source: &PlanSource, surroundings: &Surroundings) -> Option<String> {
    let reads_files_of = |location: &str| {
        let written = surroundings.place(location).join(&format!("data/{}", plan.migration));
        let outside = source.files.folders_with(|file| is_absolute(&file.path));
        let folders: BTreeSet<&str> = outside.iter().map(String::as_str).chain([source.location.as_str()]).collect();
        folders.into_iter().any(|folder| written.contains(&Place::of(folder)))
    };
    let metadata = match &source.format {
        SourceFormat::Iceberg(format) => Some(Place::of(folder_of(&format.metadata))),
        _ => None,
    };
    let has_metadata =
        |file: &str| !file.is_empty() && metadata.as_ref().is_some_and(|folder| folder.is(&Place::of(folder_of(file))));
    let has_uuid = |uuid: TableUuid| uuid_of(plan, source) == Some(uuid);

    // A round knows both uuids, and they decide: two Iceberg tables can share a folder.
    let is_target =
        |head: &TargetHead| has_uuid(head.uuid) || !plan.kind().is_round() && has_metadata(&head.metadata_location);
    if plan.base().is_some_and(is_target) || reads_files_of(&plan.target.location) {
        return Some(format!("the target {}", plan.target.name));
    }
    if let Some(rejects) = plan.rejects.as_ref().map(|rejects| &rejects.target) {
        let is_in_its_folder = surroundings.place(&rejects.location).is(&surroundings.place(&source.location));
        let is_rejects = has_uuid(PlannedRejects::uuid(plan.migration))
            || (&source.connection, &source.dataset) == (&rejects.connection, &rejects.name)
            || metadata.is_some() && is_in_its_folder;
        if is_rejects || reads_files_of(&rejects.location) {
            return Some(format!("the table of rejects {}", rejects.name));
        }
    }
    let mut others = surroundings.other_targets.iter();
    let other = others.find(|other| has_uuid(other.uuid) || has_metadata(&other.metadata_location))?;
    Some(format!("the target {}", other.name))
}

/// The uuid of an Iceberg source. Only the plans of rounds and of followed tables have it.
fn uuid_of(plan: &Plan, source: &PlanSource) -> Option<TableUuid> {
    let identity = &plan.follow.as_ref()?.identity;
    plan.mapping_of(source).own_identity(identity).parse().ok()
}

/// The folders that nothing may be written into, each with its spelling.
fn read_folders(plan: &Plan, surroundings: &Surroundings) -> Vec<(String, Place)> {
    let mut folders: BTreeSet<String> = surroundings.source_folders.iter().cloned().collect();
    for source in plan.sources() {
        // Earlier releases published tables in the folder of a renamed Iceberg table. That table reads only the files which it
        // lists, so their rounds can go on.
        if plan.kind().is_round() && matches!(source.format, SourceFormat::Iceberg(_)) {
            continue;
        }
        folders.insert(source.location.clone());
        if source.described_by.is_table_format() {
            continue;
        }
        // A partition can be stored anywhere. The pseudo file of a table that Spark reads is the partition's folder itself.
        for file in source.files.iter().filter(|file| is_absolute(&file.path) && !file.partition.is_empty()) {
            folders.insert(if source.format.is_opaque() { file.path } else { folder_of(&file.path).to_owned() });
        }
    }
    let known = folders.into_iter().filter(|folder| !folder.is_empty());
    known.map(|folder| (folder.clone(), surroundings.place(&folder))).collect()
}

fn is_absolute(path: &str) -> bool {
    path.starts_with('/') || skein_model::connection::is_object(path)
}

fn folder_of(file: &str) -> &str {
    file.rsplit_once('/').map_or(file, |(folder, _)| folder)
}

fn reads_its_output(plan: &Plan, source: &PlanSource, output: &str) -> Problem {
    let why = format!("its rows are those of {output}, and a policy never reads a table that it writes");
    let next = if plan.round().is_some() {
        "earlier rounds may have copied rows twice. Run `skein rollback` for the migration, add this table to \
         spec.source.exclude, and apply the policy again"
    } else {
        "give the target another name in spec.target.name, or add this table to spec.source.exclude"
    };
    Problem::new(Code::TargetCollision, format!("source {}", source.dataset), why, next)
}

fn writes_into_source(table: &TableName, location: &str, source: &str) -> Problem {
    let why = format!("its files would be written to {location}, and Skein only reads the source at {source}");
    let next = "choose a target folder that does not contain the source, or give the table another name";
    Problem::new(Code::LocationForbidden, format!("target {table}"), why, next)
}
