//! Applies the connections' rules to a policy's tables. They are checked again before each piece of work, so a change of the
//! configuration also binds policies that were applied before it.

use skein_model::data_plane::{Failure, InspectRequest};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::inspection::Inspection;
use skein_model::note::NoteKind;
use skein_model::omission::{Omission, OmissionKind};
use skein_model::problem::Problem;
use skein_model::round::original_name;
use skein_policy::Policy;

use super::Core;

impl Core {
    /// Refuses a policy that asks for less approval than its connections require.
    pub fn check_approval(&self, policy: &Policy) -> Result<(), Problem> {
        let connections = [&policy.spec.source.connection, &policy.spec.target.connection];
        connections
            .into_iter()
            .chain(policy.spec.spark.iter().map(|spark| &spark.connection))
            .try_for_each(|name| self.config.rules_of(name).check_approval(name, policy.spec.approval))
    }

    /// Refuses a table that `team` may not use.
    pub fn check_table(&self, team: &str, connection: &ConnectionName, table: &TableName) -> Result<(), Problem> {
        self.config.rules_of(connection).check_table(connection, team, table)
    }

    /// Refuses a table that a policy gives to Spark, if its team may not use that connection for it.
    pub fn check_spark(&self, policy: &Policy, dataset: &TableName) -> Result<(), Problem> {
        let Some(spark) = policy.spec.spark_for(dataset) else { return Ok(()) };
        self.check_table(&policy.metadata.owner, &spark.connection, dataset)
    }

    /// Inspects a table for `team`, if that may read it and write its target.
    ///
    /// # Errors
    /// `FORBIDDEN`, `TARGET_NAME_INVALID`, or the data plane's failure.
    pub async fn inspect_for(&self, team: &str, request: InspectRequest) -> Result<Inspection, Failure> {
        let rules = self.config.rules_of(&request.connection);
        let dataset = original_name(&request.dataset);
        self.check_table(team, &request.connection, &dataset)
            .and_then(|()| skein_planner::check_target_name(&dataset, &request.target))
            .and_then(|()| self.check_table(team, &request.target_connection, &request.target))
            .map_err(Failure::permanent)?;
        let mut reading = request.reading.clone();
        reading.known = None;
        reading.scan = None;
        reading.observation = None;
        reading.sampled_files = None;
        reading.rules = Default::default();
        let mut inspection = self.act(|plane| plane.inspect(request)).await?;
        let unread = |name: &str| NoteKind::Omission(Omission::of_column(OmissionKind::UnreadColumn, name));
        reading.dropped.retain(|name| inspection.notes.has(&unread(name)));
        inspection.inputs.reading = reading;
        inspection.inputs.masking_keys = self.config.masking_keys_of(team);
        if rules.access.is_some() {
            let reasons = inspection.problems.iter_mut().flat_map(|problem| [&mut problem.why, &mut problem.next]);
            for text in reasons {
                *text = rules.without_foreign_names(team, &dataset, text);
            }
            inspection.notes.redact(&|text| rules.without_foreign_names(team, &dataset, text));
        }
        Ok(inspection)
    }
}
