//! The column names that the form suggests, from the selected tables.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::stream::{self, StreamExt};
use skein_model::data_plane::InspectRequest;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::source::SourceColumn;
use skein_node_api::Api;
use tokio::time::sleep;

use super::sheet::Sheet;

const MAX_TABLES: usize = 20;
/// Suggestions are a convenience, so the form does not wait longer for them.
const MAX_WAIT: Duration = Duration::from_secs(3);

/// The columns of the first tables. A table that fails or is slow is left out; the plan reports its problem.
pub(super) async fn of_tables(
    api: &Api,
    sheet: &Sheet,
    tables: &[TableName],
) -> BTreeMap<TableName, Vec<SourceColumn>> {
    let request = |table: &TableName| InspectRequest {
        connection: ConnectionName(sheet.shown("spec.source.connection")),
        target_connection: ConnectionName(sheet.shown("spec.target.connection")),
        target: table.clone(),
        reading: sheet.reading_of(table),
        dataset: table.clone(),
        scope: Default::default(),
        known_target: None,
    };
    let requests: Vec<InspectRequest> = tables.iter().take(MAX_TABLES).map(request).collect();
    let inspections = stream::iter(requests).map(|request| async move {
        let table = request.dataset.clone();
        let source = request.connection.clone();
        let inspection =
            api.core.budget.run_for_caller(&source, api.core.act(|plane| plane.inspect(request))).await.ok()?;
        Some((table, inspection.columns))
    });
    let found: Vec<_> = inspections.buffer_unordered(MAX_TABLES).take_until(sleep(MAX_WAIT)).collect().await;
    found.into_iter().flatten().collect()
}
