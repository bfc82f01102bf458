//! Alerts: a webhook is told when a migration needs a person, an outage lasts, or this node has no quorum, and when that is over.
//!
//! The leader alone reports what the ledger knows; every node reports its own quorum. `skein_protocol::alert` decides what is due.

mod delivery;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use skein_ledger::{Entry, State};
use skein_protocol::alert::{self, Event, Incident, QuorumWatch};

use crate::core::Core;
use crate::courier::{Courier, Outbox, Parcel, Undelivered};
use crate::fleet::view::source;
use delivery::Delivery;
pub use delivery::{DELIVERY_HEADER, SIGNATURE_HEADER};
use parking_lot::Mutex;

/// An outage becomes an incident, and ceases to be one, without any entry. It is judged again after this time.
const PERIOD_MILLIS: u64 = 10_000;

/// Starts to deliver alerts, if a webhook is configured.
pub fn start(core: &Arc<Core>) -> Option<Courier> {
    let fleet = core.fleet_name();
    let delivery = Delivery::new(core.env.outbound.clone(), core.config.alerts.clone()?, fleet.clone());
    let watched = Watched { quorum: QuorumWatch::new(fleet, core.node), settled_at: None };
    Some(Courier::start(core, Alerts { delivery, watched: Mutex::new(watched) }))
}

struct Alerts {
    delivery: Delivery,
    watched: Mutex<Watched>,
}

struct Watched {
    quorum: QuorumWatch,
    /// The index of the ledger and the period of time at which nothing was due.
    settled_at: Option<(u64, u64)>,
}

/// Incidents that have all opened, or are all over.
struct Report {
    event: Event,
    incidents: Vec<Incident>,
    is_of_quorum: bool,
    /// When they were found, milliseconds since 1970.
    at_millis: u64,
}

impl Outbox for Alerts {
    type Contents = Report;
    const NOUN: &str = "an alert";
    const TAKEOVER: Duration = Duration::ZERO;
    const IS_PACED: bool = false;
    const FORGETS_REFUSALS: bool = false;

    fn due(&self, core: &Core, leads: bool) -> Vec<Parcel<Report>> {
        let parcel = |event, incidents, is_of_quorum| Parcel {
            receiver: format!("{}{}", self.delivery.host(), if is_of_quorum { " (quorum)" } else { "" }),
            is_queued: !is_of_quorum,
            contents: Report { event, incidents, is_of_quorum, at_millis: core.now() },
        };
        let Watched { quorum, settled_at } = &mut *self.watched.lock();
        quorum.look(source::has_quorum(core), core.now());
        let opened = quorum.opened(core.now()).map(|incident| parcel(Event::Opened, vec![incident], true));
        let resolved = || quorum.resolved().map(|incident| parcel(Event::Resolved, vec![incident], true));
        let mut parcels = Vec::from_iter(opened.or_else(resolved));
        let now = core.now();
        let read = |index, state: &State| {
            let moment = (index, now / PERIOD_MILLIS);
            (leads && *settled_at != Some(moment)).then(|| (moment, alert::due(state, now)))
        };
        match core.ledger.read_at(read) {
            Some((_, due)) if !due.resolved.is_empty() => parcels.push(parcel(Event::Resolved, due.resolved, false)),
            Some((_, due)) if !due.opened.is_empty() => parcels.push(parcel(Event::Opened, due.opened, false)),
            Some((moment, _)) => *settled_at = Some(moment),
            None => {}
        }
        parcels
    }

    fn is_waiting(&self, state: &State, report: &Report) -> bool {
        let due = alert::due(state, report.at_millis);
        let incidents = if report.event == Event::Resolved { due.resolved } else { due.opened };
        incidents.first().map(|one| one.id) == report.incidents.first().map(|one| one.id)
    }

    async fn send(&self, core: &Core, report: &Report) -> Result<Vec<Entry>, Undelivered> {
        let name_nodes = |text: &str| core.ledger.read(|state| state.with_node_names(text));
        let told = self.delivery.send(report.event, &report.incidents, core.now(), name_nodes).await?;
        let resolved = report.event == Event::Resolved;
        if report.is_of_quorum {
            self.watched.lock().quorum.told(if resolved { None } else { told.first().cloned() });
            return Ok(Vec::new());
        }
        Ok(told.iter().map(|one| Entry::AlertDelivered { incident: one.id, resolved }).collect())
    }

    /// An alert is never given up.
    fn failed(&self, _: &Core, _: &Report, _: &str, _: bool) -> Option<Entry> {
        None
    }
}
