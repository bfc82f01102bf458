//! Counts requests and bytes for the job that makes them.

use std::sync::Arc;

use skein_model::data_plane::activity::ActivityGauge;
use skein_model::data_plane::traffic::{StoreCounts, TrafficMeter, TrafficSide};

/// The classes by which stores bill requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RequestClass {
    Read,
    Write,
    Listing,
}

/// Counts for one connection of the job that created it, on any thread. The default counts nothing.
#[derive(Debug, Clone, Default)]
pub(crate) struct TrafficCounter(Option<(Arc<TrafficMeter>, TrafficSide)>);

impl TrafficCounter {
    /// For the connection that `location` belongs to.
    pub(crate) fn for_reading(location: &str) -> Self {
        let Some(meter) = ActivityGauge::current_meter() else { return Self::default() };
        let side = meter.places.side_of(location);
        Self(Some((meter, side)))
    }

    /// For the target: Skein never writes a source.
    pub(crate) fn for_writing() -> Self {
        Self(ActivityGauge::current_meter().map(|meter| (meter, TrafficSide::Target)))
    }

    pub(crate) fn requests(&self, class: RequestClass, number: u32) {
        let mut counts = StoreCounts::default();
        match class {
            RequestClass::Read => counts.reads = number.into(),
            RequestClass::Write => counts.writes = number.into(),
            RequestClass::Listing => counts.listings = number.into(),
        }
        self.count(counts);
    }

    pub(crate) fn downloaded(&self, bytes: usize) {
        self.count(StoreCounts { downloaded_bytes: bytes as u64, ..StoreCounts::default() });
    }

    pub(crate) fn uploaded(&self, bytes: usize) {
        self.count(StoreCounts { uploaded_bytes: bytes as u64, ..StoreCounts::default() });
    }

    fn count(&self, counts: StoreCounts) {
        if let Some((meter, side)) = &self.0 {
            meter.count(*side, counts);
        }
    }
}
