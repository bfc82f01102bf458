//! One catalog's milestones, in their order. One may be sent twice, which changes nothing in the catalog.

use std::sync::Arc;
use std::time::Duration;

use skein_protocol::ledger::exports::{ExportStep, Milestone};
use skein_protocol::ledger::fold::Fold;
use skein_protocol::ledger::{Entry, State};
use skein_protocol::wire::Format;
use tokio::time::sleep;

use super::{datahub, events, post};
use crate::config::{DataCatalog, DataCatalogKind};
use crate::core::Core;
use crate::courier::{Outbox, Parcel, Undelivered};
use crate::host::OutboundMethod;

/// Milestones whose delivery one entry records.
const PER_ENTRY: usize = 50;

pub(super) struct CatalogOutbox(pub(super) DataCatalog);

/// The oldest milestones that wait, and the number of the first.
pub(super) struct Milestones {
    first: u64,
    waiting: Vec<Milestone>,
}

fn exported(catalog: &DataCatalog, step: ExportStep) -> Entry {
    Entry::Exported { catalog: catalog.name.clone(), step }
}

/// Gives a catalog its outbox at once, because rounds that end before it has one are never told.
pub(super) async fn subscribe(core: Arc<Core>, catalog: DataCatalog) {
    loop {
        let has_outbox = core.ledger.read(|state| state.exports().contains_key(&catalog.name));
        let may_record =
            core.ledger.is_leader() && core.may_act() && core.ledger.read(Fold::format) >= Format::DATA_CATALOGS;
        if may_record
            && !has_outbox
            && let Err(error) = core.record(exported(&catalog, ExportStep::Subscribed)).await
        {
            tracing::warn!(%error, "a data catalog got no outbox; the leader tries again");
        }
        sleep(Duration::from_millis(if has_outbox || may_record { 1_000 } else { 50 })).await;
    }
}

impl CatalogOutbox {
    async fn send_one(&self, core: &Core, milestone: &Milestone) -> Result<(), Undelivered> {
        let catalog = &self.0;
        let settings = match &catalog.kind {
            DataCatalogKind::DataHub(settings) => {
                return datahub::Hub { core, catalog, settings }.tell(milestone).await;
            }
            DataCatalogKind::OpenLineage(settings) => settings,
        };
        let mut plan = core.document("the plan", milestone.plan).await?;
        for event in events(core, milestone, &mut plan, settings).await? {
            post(core, catalog, (OutboundMethod::Deliver, ""), &event).await?;
        }
        Ok(())
    }
}

impl Outbox for CatalogOutbox {
    type Contents = Milestones;
    const NOUN: &str = "an update of a data catalog";
    const TAKEOVER: Duration = Duration::ZERO;
    const IS_PACED: bool = false;
    // DataHub also refuses a write that lost against a person's.
    const FORGETS_REFUSALS: bool = true;

    fn due(&self, core: &Core, leads: bool) -> Vec<Parcel<Milestones>> {
        if !leads || !core.may_act() {
            return Vec::new();
        }
        let due = core.ledger.read(|state| {
            let queue = state.exports().get(&self.0.name).filter(|queue| !queue.waiting.is_empty())?;
            Some(Milestones { first: queue.first, waiting: queue.waiting.iter().take(PER_ENTRY).cloned().collect() })
        });
        Vec::from_iter(due.map(|contents| Parcel { receiver: self.0.name.clone(), is_queued: true, contents }))
    }

    fn is_waiting(&self, state: &State, milestones: &Milestones) -> bool {
        state.exports().get(&self.0.name).is_some_and(|queue| queue.first == milestones.first)
    }

    async fn send(&self, core: &Core, milestones: &Milestones) -> Result<Vec<Entry>, Undelivered> {
        let mut next = milestones.first;
        for milestone in &milestones.waiting {
            match self.send_one(core, milestone).await {
                Err(undelivered) if next == milestones.first => return Err(undelivered),
                // It is the first of the next attempt, which reports its failure.
                Err(_) => break,
                Ok(()) => next += 1,
            }
            if !core.ledger.is_leader() {
                break;
            }
        }
        Ok(vec![exported(&self.0, ExportStep::Sent(next))])
    }

    fn failed(&self, core: &Core, milestones: &Milestones, why: &str, is_given_up: bool) -> Option<Entry> {
        if is_given_up {
            return Some(exported(&self.0, ExportStep::Refused(milestones.first, why.to_owned())));
        }
        let known = core.ledger.read(|state| state.exports().get(&self.0.name)?.failure.clone());
        (known.as_deref() != Some(why)).then(|| exported(&self.0, ExportStep::Failed(why.to_owned())))
    }
}
