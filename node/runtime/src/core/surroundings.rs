//! Gathers the facts about locations that the guard needs beside a plan.

use skein_decisions::guard::{OtherTarget, Surroundings};
use skein_ledger::State;
use skein_model::connection::{Connection, HdfsPlace};
use skein_model::ids::ConnectionName;
use skein_model::plan::Plan;
use skein_model::source::SourceFormat;

use super::Core;

impl Core {
    /// A round is judged only by its own source, so that a new connection or a wider policy stops no published table.
    pub(crate) fn surroundings(&self, plan: &Plan) -> Surroundings {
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
            surroundings.other_targets = self.ledger.read(|state| other_targets(state, plan));
        }
        surroundings
    }

    /// Where a location leads, if it is on a disk or on HDFS.
    fn resolved(&self, connection: &ConnectionName, location: &str) -> Option<String> {
        if location.starts_with('/') {
            return Some(self.env.files.resolve_given(location));
        }
        match self.config.connections.get(connection)?.hadoop().resolve(location) {
            Ok(HdfsPlace::Path { service, path }) => Some(format!("hdfs://{service}{path}")),
            Ok(HdfsPlace::Links(_)) | Err(_) => None,
        }
    }
}

fn other_targets(state: &State, plan: &Plan) -> Vec<OtherTarget> {
    let ids = state.policies().get(&plan.policy).into_iter().flat_map(|record| &record.migrations);
    let others = ids.filter(|id| **id != plan.migration).filter_map(|id| state.migration(*id));
    let targets = others.filter(|other| other.is_published()).filter_map(|other| {
        let intent = other.first_publication().map(|first| &first.intent).or(other.intent.as_deref())?;
        Some(OtherTarget {
            name: other.target.clone(),
            uuid: intent.table.uuid,
            metadata_location: intent.table.metadata_location.clone(),
        })
    });
    targets.collect()
}
