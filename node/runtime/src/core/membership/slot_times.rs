//! The jobs that run on this node, the recent samples of their activities, and the last reports of the fleet.

use std::collections::{BTreeMap, VecDeque};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use skein_model::data_plane::activity::{Activity, ActivityGauge};
use skein_model::data_plane::traffic::TrafficMeter;
use skein_model::ids::MigrationId;
use skein_protocol::bottleneck::{FleetTimes, SAMPLES_PER_STEP, STEPS, SlotTimes, TableQueues};

#[derive(Debug, Default)]
pub struct SlotMeter {
    jobs: Mutex<BTreeMap<u64, (MigrationId, ActivityGauge)>>,
    /// The newest first.
    samples: Mutex<VecDeque<SlotTimes>>,
    /// Locked during a refresh, so that all viewers share one.
    pub(crate) cache: tokio::sync::Mutex<BottleneckCache>,
}

/// Each part is valid until its monotonic time.
#[derive(Debug, Default)]
pub(crate) struct BottleneckCache {
    pub(crate) times: Arc<FleetTimes>,
    pub(crate) times_until: Duration,
    pub(crate) queues: Arc<TableQueues>,
    pub(crate) queues_until: Duration,
}

/// Removes its job, also one that is dropped half-way.
struct MeteredJob<'a> {
    meter: &'a SlotMeter,
    number: u64,
}

impl SlotMeter {
    /// Runs a job in sight of the sampler. Its requests to stores count on `traffic`.
    pub async fn observe<F: Future>(
        &self,
        migration: MigrationId,
        traffic: Option<Arc<TrafficMeter>>,
        job: Pin<&mut F>,
    ) -> F::Output {
        let gauge = ActivityGauge::metered(traffic);
        let _metered = self.enter(migration, gauge.clone());
        gauge.observe(job).await
    }

    fn enter(&self, migration: MigrationId, gauge: ActivityGauge) -> MeteredJob<'_> {
        let mut jobs = self.jobs.lock();
        let number = jobs.last_key_value().map_or(0, |(last, _)| last + 1);
        jobs.insert(number, (migration, gauge));
        MeteredJob { meter: self, number }
    }

    pub(crate) fn activities(&self) -> Vec<(MigrationId, Option<Activity>)> {
        self.jobs.lock().values().map(|(migration, gauge)| (*migration, gauge.read())).collect()
    }

    pub(crate) fn record(&self, sample: SlotTimes) {
        let mut samples = self.samples.lock();
        samples.push_front(sample);
        samples.truncate(STEPS * SAMPLES_PER_STEP);
    }

    /// The steps, the newest first.
    pub(crate) fn report(&self) -> Vec<SlotTimes> {
        let samples = self.samples.lock();
        let mut steps = vec![SlotTimes::default(); samples.len().div_ceil(SAMPLES_PER_STEP)];
        for (age, sample) in samples.iter().enumerate() {
            steps[age / SAMPLES_PER_STEP].merge(sample);
        }
        steps
    }
}

impl Drop for MeteredJob<'_> {
    fn drop(&mut self) {
        self.meter.jobs.lock().remove(&self.number);
    }
}
