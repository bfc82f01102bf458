//! Gathers the facts about locations that the guard needs beside a plan.

use parking_lot::Mutex;
use skein_decisions::guard::{OtherTarget, Surroundings, TargetLookup};
use skein_ledger::{ChangeCursor, Migration, State};
use skein_model::connection::{Connection, HdfsPlace};
use skein_model::ids::ConnectionName;
use skein_model::plan::Plan;
use skein_model::source::SourceFormat;

use super::Core;

impl Core {
    /// A round is judged only by its own source, so that a new connection or a wider policy stops no published table.
    pub fn surroundings(&self, plan: &Plan) -> Surroundings {
        let is_first = !plan.kind().is_round();
        let mut surroundings = Surroundings::default();
        let mut locations: Vec<(&ConnectionName, &String)> = Vec::new();
        for (name, connection) in &self.config.connections {
            if let Connection::HiveFiles(files) = connection
                && (is_first || *name == plan.source.connection)
            {
                surroundings.source_folders.push(files.warehouse.clone());
                locations.push((name, &files.warehouse));
            }
        }
        locations.extend(plan.sources().iter().map(|source| (&source.connection, &source.location)));
        locations.extend(plan.written_tables().map(|table| (&table.connection, &table.location)));
        for (connection, location) in locations {
            if let Some(real) = self.resolved(connection, location) {
                surroundings.resolved.insert(location.clone(), real);
            }
        }
        if is_first && plan.sources().iter().any(|source| matches!(source.format, SourceFormat::Iceberg(_))) {
            surroundings.other_targets = self.ledger.read(|state| self.published_targets.others(state, plan));
        }
        surroundings
    }

    /// Where a location leads, if it is on a disk or on HDFS.
    pub(super) fn resolved(&self, connection: &ConnectionName, location: &str) -> Option<String> {
        if location.starts_with('/') {
            return Some(self.env.files.resolve_given(location));
        }
        match self.config.connections.get(connection)?.hadoop().resolve(location) {
            Ok(HdfsPlace::Path { service, path }) => Some(format!("hdfs://{service}{path}")),
            Ok(HdfsPlace::Links(_)) | Err(_) => None,
        }
    }
}

/// The published tables. They are indexed only once a plan has an Iceberg source.
#[derive(Debug, Default)]
pub(super) struct PublishedTargets(Mutex<(TargetLookup, ChangeCursor)>);

impl PublishedTargets {
    /// The tables of the policy's other migrations that a source of the plan may be.
    fn others(&self, state: &State, plan: &Plan) -> Vec<OtherTarget> {
        let (lookup, cursor) = &mut *self.0.lock();
        for migration in state.migrations().changed_since(cursor) {
            if let Some(target) = published_target(migration) {
                lookup.insert(migration.id, &target);
            }
        }
        let candidates = lookup.candidates(plan).into_iter().filter_map(|id| state.migration(id));
        let others = candidates.filter(|other| other.policy == plan.policy && other.id != plan.migration);
        others.filter_map(published_target).collect()
    }
}

fn published_target(migration: &Migration) -> Option<OtherTarget> {
    if !migration.is_published() {
        return None;
    }
    let intent = migration.first_intent()?;
    Some(OtherTarget {
        name: migration.target.clone(),
        uuid: intent.table.uuid,
        metadata_location: intent.table.metadata_location.clone(),
    })
}
