//! Hosts that cannot use the world, or that see other data in it than the rest of their fleet.

use std::collections::BTreeMap;

use skein_model::connection::StorageIdentity;
use skein_model::data_plane::{Failure, ProbeRequest, Service};
use skein_model::ids::ConnectionName;
use skein_model::problem::{Code, Problem};

use super::Inner;
use super::source::Sources;
use crate::scripted::data::{LAKE, LEGACY};
use crate::scripted::faults::Strike;
use crate::scripted::faults::fault::{Call, Effect};
use crate::scripted::faults::outage::Outage;

/// Something that is wrong on one host only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HostTrouble {
    /// A connection is unavailable.
    Outage(Outage),
    /// Batches cannot write temporary files.
    ScratchFull,
    /// No call to a store or a catalog returns.
    MountsHang,
    /// The lake has another identity. Writes still reach the shared lake, and `World::writes_of` counts them.
    OwnLake,
    /// The sources are those of `World::copy_sources`, and have another identity.
    OwnSource,
    /// The sources are those of `World::copy_sources`, and have the same identity, like a snapshot of a volume.
    StaleSource,
}

/// The state of the hosts, by machine number.
#[derive(Debug, Default)]
pub(crate) struct Hosts {
    pub(crate) troubles: BTreeMap<usize, HostTrouble>,
    pub(crate) copied_sources: Sources,
    pub(crate) writes: BTreeMap<usize, u64>,
}

impl Hosts {
    pub(crate) fn trouble(&self, machine: Option<usize>) -> Option<HostTrouble> {
        self.troubles.get(&machine?).copied()
    }

    /// Counts a call, and returns the failure that its host causes.
    pub(crate) fn strike(&mut self, machine: Option<usize>, call: Call) -> Option<Strike> {
        if matches!(call, Call::RunBatch | Call::Stage | Call::Register | Call::Replace | Call::Collect) {
            *self.writes.entry(machine?).or_default() += 1;
        }
        match self.trouble(machine)? {
            HostTrouble::Outage(outage) if outage.strikes(call) => {
                Some(Strike { effect: Effect::Fail(outage.failure()), name: outage.name() })
            }
            HostTrouble::ScratchFull if call == Call::RunBatch => {
                Some(Strike { effect: Effect::Fail(scratch_full()), name: "scratch-full" })
            }
            _ => None,
        }
    }

    pub(crate) fn probe(&self, machine: Option<usize>, request: &ProbeRequest) -> Result<(), Failure> {
        match self.trouble(machine) {
            Some(HostTrouble::Outage(outage)) if outage.fails(request) => Err(outage.failure()),
            _ => Ok(()),
        }
    }

    pub(crate) fn probe_scratch(&self, machine: Option<usize>) -> Result<(), Failure> {
        if self.trouble(machine) == Some(HostTrouble::ScratchFull) { Err(scratch_full()) } else { Ok(()) }
    }

    pub(crate) fn identify(
        &self,
        machine: Option<usize>,
        connection: &ConnectionName,
    ) -> Result<StorageIdentity, Failure> {
        let store = match (self.trouble(machine), connection.0.as_str()) {
            (Some(HostTrouble::Outage(outage @ (Outage::SourceDown | Outage::LakeDown))), name)
                if name == outage.connection() =>
            {
                return Err(outage.failure());
            }
            (Some(HostTrouble::OwnLake), LAKE) | (Some(HostTrouble::OwnSource), LEGACY) => "own",
            _ => "shared",
        };
        let services = BTreeMap::from([("store".to_owned(), store.to_owned())]);
        Ok(StorageIdentity { services, ..StorageIdentity::default() })
    }
}

fn scratch_full() -> Failure {
    let problem = Problem::new(Code::DiskFull, "a temporary file", "its disk is full", "free some space");
    Failure::transient(problem).outage_of(Service::NodeDisk)
}

impl Inner {
    /// Runs a call with the sources that its machine sees. Commits are always judged by the real ones.
    pub(crate) fn seen_from<T>(&mut self, machine: Option<usize>, call: Call, act: impl FnOnce(&mut Self) -> T) -> T {
        let reads_source = matches!(call, Call::Select | Call::Inspect | Call::ListSource | Call::RunBatch);
        let sees_copy = matches!(self.hosts.trouble(machine), Some(HostTrouble::OwnSource | HostTrouble::StaleSource));
        if !reads_source || !sees_copy {
            return act(self);
        }
        self.faults.count("old-source-read");
        std::mem::swap(&mut self.sources, &mut self.hosts.copied_sources);
        let result = act(self);
        std::mem::swap(&mut self.sources, &mut self.hosts.copied_sources);
        result
    }
}
