//! Narrows the tables that a policy's patterns select to those that its `source.match` describes.

use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};
use skein_policy::Policy;

use crate::core::Core;
use crate::data_catalogs::datahub::Hub;

/// Fails if a table cannot be judged: a selection is never smaller in silence.
pub async fn matching(core: &Core, policy: &Policy, mut tables: Vec<TableName>) -> Result<Vec<TableName>, Problem> {
    let (connection, Some(wanted)) = (&policy.spec.source.connection, &policy.spec.source.matching) else {
        return Ok(tables);
    };
    if wanted.tags.is_some() || wanted.domains.is_some() {
        let what = "the tags and domains in source.match";
        let hub = Hub::of(core).ok_or_else(|| {
            let next = "add it to the section dataCatalogs; see `skein docs datahub`";
            Problem::new(Code::ConnectionUnknown, what, "the node's configuration has no DataHub", next)
        })?;
        let urns: Vec<String> = tables.iter().map(|table| hub.urn(connection, table)).collect();
        let (datasets, names) = hub.read_labelled(&urns, &["globalTags", "domains"]).await.map_err(|error| {
            Problem::new(
                Code::CatalogUnavailable,
                what,
                format!("DataHub: {error}"),
                "check its address and token, and try again",
            )
        })?;
        let matches = datasets.iter().map(|dataset| {
            wanted.tags.as_ref().is_none_or(|tags| dataset.has_tag(tags, &names))
                && wanted.domains.as_ref().is_none_or(|domains| dataset.has_domain(domains, &names))
        });
        tables = tables.into_iter().zip(matches).filter_map(|(table, matches)| matches.then_some(table)).collect();
    }
    if wanted.owners.is_some() || wanted.properties.is_some() {
        let asked = core.act(|plane| plane.documentation(connection.clone(), tables.clone())).await;
        let documented = tables.into_iter().zip(asked.map_err(|failure| failure.problem)?);
        tables =
            documented.filter_map(|(table, documentation)| wanted.describes(&documentation).then_some(table)).collect();
    }
    Ok(tables)
}
