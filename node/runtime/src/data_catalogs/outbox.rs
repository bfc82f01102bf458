//! One catalog's milestones, in their order. One may be sent twice, which changes nothing in the catalog.

use std::sync::Arc;
use std::time::Duration;

use skein_ledger::exports::{ExportStep, Milestone};
use skein_ledger::{Entry, State};
use skein_node_cluster::host::OutboundMethod;
use tokio::time::sleep;

use super::{Told, datahub, events, plan_at, post};
use crate::core::Core;
use crate::courier::{Outbox, Parcel, Undelivered};
use skein_node_config::{DataCatalog, DataCatalogKind};

/// Milestones whose delivery one entry records.
const PER_ENTRY: usize = 50;
/// Status 500 counts as a refusal once the outbox has not moved for so long.
const STUCK_MILLIS: u64 = 24 * 60 * 60 * 1000;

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
        let may_record = core.ledger.is_leader() && core.may_act();
        if may_record
            && !has_outbox
            && let Err(error) = core.record(exported(&catalog, ExportStep::Subscribed)).await
        {
            tracing::warn!(%error, "a data catalog got no outbox; the leader tries again");
        }
        sleep(Duration::from_millis(if has_outbox || may_record { 1_000 } else { 50 })).await;
    }
}

fn is_server_error(undelivered: &Undelivered) -> bool {
    undelivered.status == Some(500) && undelivered.retry_after.is_none()
}

impl CatalogOutbox {
    async fn send_one(&self, core: &Core, milestone: &Milestone) -> Result<Told, Undelivered> {
        let catalog = &self.0;
        let settings = match &catalog.kind {
            DataCatalogKind::DataHub(settings) => {
                return datahub::Hub { core, catalog, settings }.tell(milestone).await;
            }
            DataCatalogKind::OpenLineage(settings) => settings,
        };
        let mut plan = plan_at(core, milestone).await?;
        let mut told = Told::Nothing;
        for event in events(core, milestone, &mut plan, settings).await? {
            post(core, catalog, (OutboundMethod::Deliver, ""), &event).await?;
            told = Told::Taken;
        }
        Ok(told)
    }

    /// Whether status 500 is due to the first milestone. Catalogs give it both for an event that they cannot convert and
    /// when their database is away, so the next milestones of other tables are tried. Those are sent again in their turn.
    async fn is_first_at_fault(&self, core: &Core, milestones: &Milestones) -> bool {
        let mut failing = Vec::from_iter(milestones.waiting.first().map(|first| first.migration));
        for milestone in &milestones.waiting {
            if failing.contains(&milestone.migration) {
                continue;
            }
            if !core.ledger.is_leader() {
                return false;
            }
            match self.send_one(core, milestone).await {
                Ok(Told::Taken) => return true,
                Ok(Told::Nothing) => {}
                Err(error) if error.is_lasting || is_server_error(&error) => failing.push(milestone.migration),
                Err(_) => return false,
            }
        }
        let since = core.ledger.read(|state| state.exports().get(&self.0.name).map(|queue| queue.since));
        since.is_some_and(|since| core.now() >= since.saturating_add(STUCK_MILLIS))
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
                Err(mut undelivered) if next == milestones.first => {
                    if is_server_error(&undelivered) {
                        undelivered.is_lasting = self.is_first_at_fault(core, milestones).await;
                    }
                    return Err(undelivered);
                }
                // It is the first of the next attempt, which reports its failure.
                Err(_) => break,
                Ok(_) => next += 1,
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
