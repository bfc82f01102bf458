//! How busy the fleet was: what nodes said of their slots, kept for a while.
//!
//! In: loads, as this node hears them. Out: the past, step by step. Holds: one ring for each span, the longer the coarser; all
//! of it in memory, bounded, gone with the process. Not here: anything that decides.

use skein_decisions::fleet::load::PeerLoad;
use skein_protocol::api::{FleetHistory, HistorySpan};

use crate::core::Core;

/// Looks at what is heard, if it is time to.
pub(super) fn look(core: &Core) {
    let now = core.monotonic();
    if !core.fleet.history.is_due(now) {
        return;
    }
    let own = *core.fleet.load.borrow();
    let others = core.fleet.gossip.live().into_values().filter_map(|said| said.load);
    let mut loads: Vec<PeerLoad> = others.filter(|load| load.node != core.node).collect();
    loads.push(own);
    core.fleet.history.note(now, &loads);
}

/// How busy the fleet was.
pub fn history(core: &Core, span: HistorySpan) -> FleetHistory {
    let now = (core.monotonic(), core.now());
    core.fleet.history.summary(core.node, span, now)
}
