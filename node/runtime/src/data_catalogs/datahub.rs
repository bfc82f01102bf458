//! A client of DataHub's metadata service: reads by its OpenAPI `batchGet`, writes by `ingestProposal`, as its own SDK does.

use std::sync::atomic::Ordering;

use serde_json::{Value, json};
use skein_ledger::exports::{Milestone, MilestoneKind};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::note::RuleNote;
use skein_model::plan::Plan;
use skein_node_cluster::host::OutboundMethod;
use skein_protocol::lineage::datahub::{self, DataHubSettings, HubDataset, LabelNames};

use super::{Told, plan_at, post};
use crate::core::Core;
use crate::courier::Undelivered;
use skein_node_config::{DataCatalog, DataCatalogKind};

const ENTITIES_PER_CALL: usize = 100;
/// After a failure, plans do not ask for so long: thousands of them would each wait for the time-out.
const REST_MILLIS: u64 = 60_000;

pub(crate) struct Hub<'a> {
    pub(super) core: &'a Core,
    pub(super) catalog: &'a DataCatalog,
    pub(super) settings: &'a DataHubSettings,
}

impl<'a> Hub<'a> {
    /// The configured DataHub.
    pub(crate) fn of(core: &'a Core) -> Option<Self> {
        core.config.data_catalogs.iter().find_map(|catalog| match &catalog.kind {
            DataCatalogKind::DataHub(settings) => Some(Self { core, catalog, settings }),
            DataCatalogKind::OpenLineage(_) => None,
        })
    }

    pub(crate) fn urn(&self, connection: &ConnectionName, table: &TableName) -> String {
        self.settings.urn(&self.core.config.connections, connection, table)
    }

    fn sources(&self, plan: &Plan) -> Vec<String> {
        plan.sources().iter().map(|source| self.urn(&source.connection, &source.dataset)).collect()
    }

    /// One dataset for each URN.
    pub(crate) async fn read(&self, urns: &[String], aspects: &[&str]) -> Result<Vec<HubDataset>, Undelivered> {
        Ok(self.entities("dataset", urns, aspects).await?.into_iter().map(HubDataset).collect())
    }

    /// One dataset for each URN, and the names of their tags, terms and domains.
    pub(crate) async fn read_labelled(
        &self,
        urns: &[String],
        aspects: &[&str],
    ) -> Result<(Vec<HubDataset>, LabelNames), Undelivered> {
        let datasets = self.read(urns, aspects).await?;
        let mut names = LabelNames::default();
        for (entity, aspect) in datahub::LABELS {
            let labels = datahub::labels(&datasets, entity);
            let found = self.entities(entity, &labels, &[aspect]).await?;
            for (urn, label) in labels.into_iter().zip(found) {
                if let Some(name) = label[aspect]["value"]["name"].as_str() {
                    names.0.insert(urn, name.to_owned());
                }
            }
        }
        Ok((datasets, names))
    }

    /// One entity for each URN; null for one that DataHub does not know.
    async fn entities(&self, entity: &str, urns: &[String], aspects: &[&str]) -> Result<Vec<Value>, Undelivered> {
        let route = format!("/openapi/v3/entity/{}/batchGet?systemMetadata=true", entity.to_lowercase());
        let mut all = Vec::with_capacity(urns.len());
        for urns in urns.chunks(ENTITIES_PER_CALL) {
            let wanted = |urn: &String| -> Value {
                aspects.iter().map(|aspect| (*aspect, json!({}))).chain([("urn", json!(urn))]).collect()
            };
            let path = (OutboundMethod::Query, route.as_str());
            let answer = post(self.core, self.catalog, path, &urns.iter().map(wanted).collect()).await?;
            let unreadable = |error| Undelivered::from(format!("its answer is not a list of {entity}s: {error}"));
            let found: Vec<Value> = serde_json::from_slice(&answer).map_err(unreadable)?;
            let of_urn = |urn: &String| found.iter().find(|one| one["urn"] == *urn).cloned().unwrap_or_default();
            all.extend(urns.iter().map(of_urn));
        }
        Ok(all)
    }

    async fn write(&self, urn: &str, read: &HubDataset, aspect: (&str, &Value)) -> Result<(), Undelivered> {
        let path = (OutboundMethod::Deliver, "/aspects?action=ingestProposal");
        post(self.core, self.catalog, path, &read.proposal(urn, aspect)).await.map(drop)
    }

    /// Brings DataHub up to date with a milestone.
    pub(super) async fn tell(&self, milestone: &Milestone) -> Result<Told, Undelivered> {
        use MilestoneKind::{HandedOver, Published, Reverted};
        if !matches!(milestone.kind, Published | HandedOver | Reverted) {
            return Ok(Told::Nothing);
        }
        let plan = plan_at(self.core, milestone).await?;
        let has_old_name = milestone.kind != Published && milestone.is_renamed;
        let name = if has_old_name { &plan.source.dataset } else { &plan.target.name };
        let (new, mut old) = (self.urn(&plan.target.connection, name), self.sources(&plan));
        // Both tables are one dataset where they have the same platform and name.
        old.retain(|urn| *urn != new);
        if milestone.kind != Reverted {
            let mut datasets =
                self.read(&[old.as_slice(), std::slice::from_ref(&new)].concat(), &datahub::CARRIED).await?;
            let target = datasets.pop().unwrap_or_default();
            let mut changes = datahub::carry(&plan, &datasets, &target, milestone.at_millis);
            changes.extend(datahub::lineage(&plan, &self.sources(&plan), &new, &target, milestone.at_millis));
            for (aspect, value) in changes {
                self.write(&new, &target, (aspect, &value)).await?;
            }
        }
        if milestone.kind != Published {
            for (urn, dataset) in old.iter().zip(self.read(&old, &["deprecation"]).await?) {
                let changed = match milestone.kind {
                    HandedOver => datahub::deprecation(&dataset, &new, name),
                    _ => datahub::without_deprecation(&dataset),
                };
                if let Some(value) = changed {
                    self.write(urn, &dataset, ("deprecation", &value)).await?;
                }
            }
        }
        Ok(Told::Taken)
    }

    /// The plan's notes on personal columns that it copies unmasked. A DataHub that is away holds up no plan.
    pub(crate) async fn notes(&self, plan: &Plan) -> Vec<RuleNote> {
        let failed_at = &self.core.datahub_failed_at;
        if self.core.now() >= failed_at.load(Ordering::Relaxed).saturating_add(REST_MILLIS) {
            match self.read_labelled(&self.sources(plan), &datahub::COLUMNS).await {
                Ok((sources, names)) => {
                    let notes = sources
                        .iter()
                        .flat_map(|source| datahub::unmasked(plan, source, &self.settings.personal, &names));
                    let mut notes: Vec<RuleNote> = notes.collect();
                    notes.sort_by_cached_key(ToString::to_string);
                    notes.dedup();
                    return notes;
                }
                Err(error) => {
                    tracing::warn!(catalog = self.catalog.name, %error, "DataHub was not asked for personal columns");
                    failed_at.store(self.core.now(), Ordering::Relaxed);
                }
            }
        }
        vec![RuleNote::PersonalDataUnknown]
    }
}
