//! What goes wrong with a call: scripted faults and storms together, and how much of it took effect.
//!
//! In: calls. Out: at most one effect for each. Holds: [`Faults`]. Not here: doing what an effect says.

pub(crate) mod fault;
pub(crate) mod outage;
pub(crate) mod weather;

use std::collections::BTreeMap;
use std::time::Duration;

use skein_model::data_plane::{Failure, ProbeRequest};
use skein_model::ids::TableName;

use fault::{Call, Effect, Fault};
use outage::Outage;
use weather::{ActiveStorm, Storm};

/// Something that goes wrong with one call.
#[derive(Debug, Clone)]
pub(crate) struct Strike {
    pub(super) effect: Effect,
    /// Under which name it is counted.
    pub(super) name: &'static str,
}

/// Everything that may go wrong.
#[derive(Debug, Default)]
pub(crate) struct Faults {
    seed: u64,
    scripted: Vec<Fault>,
    storms: Vec<ActiveStorm>,
    outage: Option<Outage>,
    inflicted: BTreeMap<&'static str, u64>,
}

impl Faults {
    pub(super) fn new(seed: u64) -> Self {
        Self { seed, ..Self::default() }
    }

    pub(super) fn add(&mut self, fault: Fault) {
        self.scripted.push(fault);
    }

    pub(super) fn storm(&mut self, storm: Storm) {
        let before = self.storms.iter().filter(|raging| raging.weather() == storm.weather).count();
        self.storms.push(ActiveStorm::new(storm, self.seed, before as u64));
    }

    pub(super) fn begin_outage(&mut self, outage: Outage) {
        self.outage = Some(outage);
    }

    /// The answer to a probe. Faults and storms strike single calls, so only an outage fails it.
    pub(super) fn probe(&self, request: &ProbeRequest) -> Result<(), Failure> {
        self.outage.filter(|outage| outage.fails(request)).map_or(Ok(()), |outage| Err(outage.failure()))
    }

    /// Nothing goes wrong any more.
    pub(super) fn heal(&mut self) {
        self.scripted.clear();
        self.storms.clear();
        self.outage = None;
    }

    /// What goes wrong with this call. Every fault and storm counts the call; scripted faults come first, then storms, and
    /// of each the first that strikes wins.
    pub(super) fn strike(&mut self, call: Call, table: Option<&TableName>, now: Duration) -> Option<Strike> {
        if let Some(outage) = self.outage.filter(|outage| outage.strikes(call)) {
            return Some(Strike { effect: Effect::Fail(outage.failure()), name: outage.name() });
        }
        let mut strike = None;
        for fault in &mut self.scripted {
            if fault.strikes(call, table) && strike.is_none() {
                strike = Some(Strike { effect: fault.effect.clone(), name: fault.name });
            }
        }
        for raging in &mut self.storms {
            if let Some(effect) = raging.strikes(call, table, now)
                && strike.is_none()
            {
                strike = Some(Strike { effect, name: raging.weather().name() });
            }
        }
        strike
    }

    /// Notes that something went wrong.
    pub(super) fn count(&mut self, name: &'static str) {
        *self.inflicted.entry(name).or_default() += 1;
    }

    /// How often each kind of thing went wrong.
    pub(super) fn inflicted(&self) -> &BTreeMap<&'static str, u64> {
        &self.inflicted
    }
}
