//! Decides whether a load differs from one that the table has already. [`EarlierLoad::check`] makes that decision.
//!
//! * Two loads of one location are different only if the ledger has the index of the earlier one, and a window separates their
//!   partitions.
//! * Two loads of different locations are different if they have no file, and no row count and checksum, in common, and the
//!   table knows enough of the earlier one's files to tell.
//! * In every other case, a person must say so in a `skein.disjoint` property of the table.

use std::collections::BTreeSet;

use skein_ledger::{Migration, State};
use skein_model::hash::Hash256;
use skein_model::ids::MigrationId;
use skein_model::plan::change::ChangeMode;
use skein_model::plan::loaded_from::{self, DISJOINT};
use skein_model::plan::{Plan, PlanKind, Rule};
use skein_model::problem::Problem;
use skein_model::round::{LocationKey, Ownership, Partition, TargetFile, split_label};
use skein_model::source::{SourceFile, SourceFormat};
use skein_planner::coupling::Coupling;

use super::rows::DigestExtent;
use super::{LoadedRows, NONE, collision, guests, is_stated, overlap};
use crate::index::TableIndex;

/// Releases before stored format 10 recorded no sources. A person can state those of all such loads in this property.
const EARLIER_LOADS: &str = "skein.loaded-from.earlier";

/// A table's record of another migration that has rows in it.
#[derive(Debug)]
pub struct EarlierLoad<'a> {
    /// The migration, which may be of another ledger.
    pub id: MigrationId,
    table: &'a Ownership,
    /// Empty if the table has no record, so that only the migration's index can tell.
    locations: Vec<&'a str>,
    fingerprints: BTreeSet<&'a str>,
    rows: LoadedRows,
}

/// The loads beside whose rows `plan` puts source rows.
///
/// # Errors
/// `TARGET_COLLISION` if nothing is known about one of them.
pub(super) fn earlier_loads<'a>(
    state: &State,
    plan: &Plan,
    table: &'a Ownership,
) -> Result<Vec<EarlierLoad<'a>>, Problem> {
    let mut loads = Vec::new();
    for id in loads_beside(plan, table) {
        let is_known = state.migration(id).is_some_and(Migration::is_settled);
        let recorded = match table.properties.get(&loaded_from::property(id)) {
            _ if is_known && id == plan.migration => continue,
            Some(recorded) => recorded,
            None if is_known => "",
            None if plan.kind().is_round() => continue,
            None => table.properties.get(EARLIER_LOADS).ok_or_else(|| unrecorded_load(plan))?,
        };
        if recorded != NONE {
            loads.push(EarlierLoad::of(id, recorded, table));
        }
    }
    Ok(loads)
}

fn loads_beside(plan: &Plan, table: &Ownership) -> Vec<MigrationId> {
    let adds_rows = match plan.kind() {
        PlanKind::Update(_) => true,
        PlanKind::Rollback { .. } => !incoming_partitions(plan).is_empty(),
        kind => !kind.is_round(),
    };
    if !adds_rows || plan.write_mode() != ChangeMode::Append {
        return Vec::new();
    }
    plan.found_creator(table).into_iter().chain(guests(table, plan.found_files())).collect()
}

/// The source partitions whose rows `plan` puts into the table: those that it copies, or those that a rollback brings back.
fn incoming_partitions(plan: &Plan) -> BTreeSet<&Partition> {
    match plan.kind() {
        PlanKind::Rollback { restored, .. } => {
            restored.iter().flat_map(|group| &group.sources).map(|source| &source.partition).collect()
        }
        _ => plan.source.files.partitions(),
    }
}

impl<'a> EarlierLoad<'a> {
    fn of(id: MigrationId, recorded: &'a str, table: &'a Ownership) -> Self {
        let (fingerprints, locations) = loaded_from::split(recorded);
        let fingerprints = fingerprints.into_iter().collect();
        Self { id, table, locations, fingerprints, rows: LoadedRows::recorded(id, table) }
    }

    /// Whether it may have read a location that `plan` reads. Its index is then needed.
    #[must_use]
    pub fn may_share_location(&self, plan: &Plan) -> bool {
        self.locations.is_empty() || self.locations.iter().any(|location| overlaps_a_source(plan, location))
    }

    /// Whether the table knows too few of its files to recognise them in `plan`. Without digests it has only a sample of
    /// fingerprints, all of which could be outside a window. A load without any had no files, or a person has named its source.
    fn is_known_too_little(&self, plan: &Plan) -> bool {
        match self.rows.extent {
            DigestExtent::Complete => false,
            DigestExtent::Partial => !self.fingerprints.is_empty() && !plan.kind().is_round() && has_window(plan),
            DigestExtent::Newest => !plan.kind().is_round() && !plan.source.files.is_empty(),
        }
    }

    /// Refuses `plan` unless it is shown, or stated, to have other rows than this load. `index` is this load's whole index, if
    /// the ledger has it. `rows` are the digests of `plan`, which are empty until its batches have run.
    ///
    /// # Errors
    /// `TARGET_COLLISION`, with the property by which a person can state it.
    pub fn check(&self, plan: &Plan, index: Option<&TableIndex>, rows: &LoadedRows) -> Result<(), Problem> {
        if self.is_stated(plan) {
            return Ok(());
        }
        let origin = self.locations.first().copied().unwrap_or("an unknown source");
        let shares_location =
            |index: &&TableIndex| index.rules.sources().iter().any(|source| overlaps_a_source(plan, &source.location));
        let why = if let Some(index) = index.filter(shares_location) {
            return check_same_location(plan, index, self.table);
        } else if index.is_none() && self.may_share_location(plan) {
            format!(
                "another run of Skein has loaded {origin} into it, and this run does not have the list of its files"
            )
        } else if let Some(file) = self.own_file(plan) {
            format!("another run of Skein has already loaded the same file {} from {origin}", file.path)
        } else if self.rows.shares_rows_with(rows) {
            format!(
                "another run of Skein has already loaded the same rows from {origin}: the source, or one of its files, has the \
                 same row count and checksum"
            )
        } else if self.is_known_too_little(plan) {
            format!(
                "another run of Skein has loaded {origin} into it, and it lacks the checksums of some of those files"
            )
        } else {
            return Ok(());
        };
        let next = format!(
            "continue that run, with its source path and its fleet or state folder (`skein copy --state`), or leave out the files \
             that it has loaded, or set target.ifExists to upsert. If both loads belong in the table, set its property {} to \
             `true`, then retry",
            self.statement(plan)
        );
        Err(collision(plan, format!("{why}. This load could put rows into the table twice"), next))
    }

    /// A file of `plan` that this load has read.
    fn own_file(&self, plan: &Plan) -> Option<SourceFile> {
        if self.fingerprints.is_empty() {
            return None;
        }
        plan.source.files.iter().find(|file| {
            let [exact, of_copy] = loaded_from::fingerprints(file);
            // Small files that were written together can share the second one, so complete digests decide instead.
            self.fingerprints.contains(exact.as_str())
                || self.rows.extent != DigestExtent::Complete && self.fingerprints.contains(of_copy.as_str())
        })
    }

    /// The property by which a person says that the sources of `plan` do not repeat this load.
    fn statement(&self, plan: &Plan) -> String {
        let recorded = self.table.properties.get(&loaded_from::property(plan.migration)).map_or("", String::as_str);
        statement(self.id, &loaded_from::locations(plan, recorded).into_iter().collect::<Vec<_>>())
    }

    /// The statement may have been made when this load was the new one.
    fn is_stated(&self, plan: &Plan) -> bool {
        [self.statement(plan), statement(plan.migration, &self.locations)]
            .iter()
            .any(|name| is_stated(&self.table.properties, name))
    }
}

/// The name stands for the earlier migration, so it does not extend to a further load of the same `locations`.
fn statement(earlier: MigrationId, locations: &[&str]) -> String {
    format!("{DISJOINT}{}", Hash256::of(format!("{earlier}\0{}", locations.join("\0")).as_bytes()).short())
}

/// Files are not compared, because a rewritten file can have the same rows. Nor are filters, because two different ones can
/// select the same rows.
fn check_same_location(plan: &Plan, other: &TableIndex, table: &Ownership) -> Result<(), Problem> {
    let is_either_an_append = [plan, &other.rules].iter().any(|one| one.change_mode() == Some(ChangeMode::Append));
    let own = incoming_partitions(plan);
    let statement = statement_of_policies(plan, &other.rules);
    if !is_either_an_append || own.is_empty() || is_stated(&table.properties, &statement) {
        return Ok(());
    }
    let groups = other.groups.loaded();
    let theirs: BTreeSet<&Partition> =
        groups.iter().flat_map(|group| &group.sources).map(|one| &one.partition).collect();
    let loaded = format!("policy {} has already loaded {} into it", other.rules.policy, other.rules.source.location);
    let mut next =
        "continue with that policy, or roll it back and retry. If you have changed this policy, undo that change"
            .to_owned();
    let (their_filter, own_filter) = (filters_of(&other.rules).join(" and "), filters_of(plan).join(" and "));
    let (why, condition) = match compare_partitions([plan, &other.rules], [&own, &theirs]) {
        Partitions::Separate => return Ok(()),
        Partitions::Incomparable => (
            format!("{loaded}, and no window over the same partition columns separates the two loads"),
            "the two loads share no row",
        ),
        Partitions::Shared if their_filter.is_empty() || own_filter.is_empty() || their_filter == own_filter => {
            let why = format!("{loaded}, with some of the same partitions, so this load could double rows");
            return Err(collision(plan, why, next));
        }
        // The rows in the table have passed the filter of the index, whatever the other policy says by now.
        Partitions::Shared => (
            format!(
                "{loaded}, with some of the same partitions. Those rows passed the filter [{their_filter}], and this load has \
                 the filter [{own_filter}]. A row that passes both would be doubled"
            ),
            "no row can pass both of the filters that are quoted here",
        ),
    };
    next = format!("{next}. If {condition}, set the table's property {statement} to `true`, then retry or resume");
    Err(collision(plan, why, next))
}

/// How the source partitions of two loads of one location relate.
enum Partitions {
    Separate,
    Shared,
    /// Their names differ, but that says nothing about their rows.
    Incomparable,
}

fn compare_partitions(plans: [&Plan; 2], partitions: [&BTreeSet<&Partition>; 2]) -> Partitions {
    let [own, theirs] = partitions;
    if !own.is_disjoint(theirs) {
        return Partitions::Shared;
    }
    if theirs.is_empty() {
        return Partitions::Separate;
    }
    let locations = plans.map(|plan| -> BTreeSet<LocationKey> {
        plan.sources().iter().map(|source| LocationKey::of(&source.location)).collect()
    });
    let keys =
        plans.map(|plan| -> Vec<&String> { plan.source.partition_columns().map(|column| &column.name).collect() });
    // Without a window, each load is of the whole source, whose partitions may have been renamed in between.
    if locations[0] != locations[1] || keys[0] != keys[1] || !plans.into_iter().any(has_window) {
        return Partitions::Incomparable;
    }
    if keys[0].is_empty() {
        // An Iceberg table has labels such as `dt=1`, which separate rows only if all are of the same partition fields.
        let mut fields = own
            .iter()
            .chain(theirs)
            .map(|labels| -> Vec<&str> { labels.iter().flatten().map(|label| split_label(label).0).collect() });
        let first = fields.next();
        let reuses_fields = |plan: &Plan| matches!(&plan.source.format, SourceFormat::Iceberg(format) if !format.reused_fields.is_empty());
        let are_alike = fields.all(|one| Some(one) == first) && !plans.into_iter().any(reuses_fields);
        return if are_alike { Partitions::Separate } else { Partitions::Incomparable };
    }
    let values = Coupling::equal_values(&plans[0].source.columns);
    let own: BTreeSet<Partition> = own.iter().map(|partition| values.class(partition)).collect();
    if theirs.iter().any(|partition| own.contains(&values.class(partition))) {
        Partitions::Shared
    } else {
        Partitions::Separate
    }
}

/// The name stands for both policies and their filters, so it does not extend to a renamed policy or a wider filter.
pub(super) fn statement_of_policies(one: &Plan, other: &Plan) -> String {
    let mut loads = [one, other].map(|plan| format!("{}\0{}\0", plan.policy, filters_of(plan).join("\0")));
    loads.sort();
    format!("{DISJOINT}{}", Hash256::of(loads.concat().as_bytes()).short())
}

fn filters_of(plan: &Plan) -> Vec<&str> {
    let mut filters = Vec::new();
    for planned in &plan.rules {
        if let Rule::Filter { sql } = &planned.rule {
            filters.push(sql.as_str());
        }
    }
    filters
}

fn has_window(plan: &Plan) -> bool {
    plan.sources().iter().any(|source| source.reading.window.is_some())
}

fn overlaps_a_source(plan: &Plan, location: &str) -> bool {
    plan.sources().iter().any(|source| overlap(location, &source.location))
}

/// Why a published migration with these `rules` must stop: another ledger has since loaded the same source, perhaps with files that
/// the next round would add again. `new` are the table's files that the migration's index does not have.
#[must_use]
pub fn rival(state: &State, rules: &Plan, table: &Ownership, new: &[TargetFile]) -> Option<String> {
    for other in guests(table, new) {
        let could_double = match rules.write_mode() {
            ChangeMode::Append => true,
            // A replacement may follow another ledger's load, whose rows it has displaced.
            ChangeMode::ReplacePartitions => new.iter().any(|file| file.is_written_by(other)),
            ChangeMode::Upsert => false,
        };
        let Some(recorded) = table.properties.get(&loaded_from::property(other)) else { continue };
        let load = EarlierLoad::of(other, recorded, table);
        if could_double && state.migration(other).is_none() && load.may_share_location(rules) && !load.is_stated(rules)
        {
            return Some(format!(
                "another run of Skein has loaded {} into it too, so a sync could double rows. Continue with that run, or roll it \
                 back. If the two runs copy different rows, set the table's property {} to `true`",
                rules.source.location,
                load.statement(rules)
            ));
        }
    }
    None
}

fn unrecorded_load(plan: &Plan) -> Problem {
    let why = "an earlier release of Skein has loaded rows into it without recording their source, so an append could double them";
    let next = format!(
        "if that was this source, continue with that run's fleet or state folder (`skein copy --state`). Otherwise set the table's \
         property {EARLIER_LOADS} to the locations of the earlier sources, one a line, or to `{NONE}`; then retry"
    );
    collision(plan, why.to_owned(), next)
}
