//! Shows what a job is doing at this moment, so that its node can sample where the time goes.
//!
//! Like a tracing span, a job's gauge is current while the job is polled, and any layer below can mark it. The gauge also carries
//! the job's downloads, to save requests. No result may depend on whether there is a gauge.

use std::any::Any;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use serde::{Deserialize, Serialize};

use super::traffic::TrafficMeter;

thread_local! {
    static CURRENT: RefCell<ActivityGauge> = const { RefCell::new(ActivityGauge { marks: None, meter: None, downloads: None }) };
}

/// The resource that a job uses or waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Activity {
    /// It computes, or waits for a core.
    Cpu,
    /// The source's store or metastore.
    Source,
    /// The configured rate of the source.
    ReadLimit,
    /// The target's store.
    Target,
    /// The target's catalog.
    Catalog,
    /// Hive or Spark.
    Engine,
}

impl Activity {
    /// Marks the current job, if there is one.
    pub fn begin(self) -> ActivityMark {
        ActivityGauge::current().begin(self)
    }
}

#[derive(Clone)]
enum Mark {
    Doing(Activity),
    /// Tells whether one of the job's threads is runnable.
    Thread(Arc<dyn Fn() -> bool + Send + Sync>),
}

/// The open marks, the newest last.
type Marks = BTreeMap<u64, Mark>;

/// The activity of one job. Clones share it. The default gauge belongs to no job, and ignores marks.
#[derive(Clone, Default, derive_more::Debug)]
#[debug("ActivityGauge")]
pub struct ActivityGauge {
    marks: Option<Arc<Mutex<Marks>>>,
    meter: Option<Arc<TrafficMeter>>,
    /// Its type belongs to the storage layer.
    downloads: Option<Arc<OnceLock<Arc<dyn Any + Send + Sync>>>>,
}

/// Holds until it is dropped.
#[derive(Debug)]
#[must_use]
pub struct ActivityMark {
    gauge: ActivityGauge,
    number: u64,
}

/// Makes the earlier gauge current again, also after a panic.
struct Restore(ActivityGauge);

impl ActivityGauge {
    /// The gauge of a new job.
    #[must_use]
    pub fn for_job() -> Self {
        Self::metered(None)
    }

    /// The gauge of a new job whose requests to stores count on `meter`.
    #[must_use]
    pub fn metered(meter: Option<Arc<TrafficMeter>>) -> Self {
        Self { marks: Some(Arc::default()), meter, downloads: Some(Arc::default()) }
    }

    /// The downloads that the current job keeps until it ends. The first call creates them. Returns `None` outside a job.
    pub fn current_downloads<T: Any + Send + Sync>(create: impl FnOnce() -> T) -> Option<Arc<T>> {
        let downloads = CURRENT.with_borrow(|gauge| gauge.downloads.clone())?;
        Arc::clone(downloads.get_or_init(|| Arc::new(create()))).downcast().ok()
    }

    /// The meter of the job that this thread works for, if its requests are counted.
    #[must_use]
    pub fn current_meter() -> Option<Arc<TrafficMeter>> {
        CURRENT.with_borrow(|gauge| gauge.meter.clone())
    }

    /// The gauge of the job that this thread works for.
    #[must_use]
    pub fn current() -> Self {
        CURRENT.with_borrow(Self::clone)
    }

    /// Runs `work` with this gauge as the current one.
    pub fn within<T>(&self, work: impl FnOnce() -> T) -> T {
        let _restore = Restore(CURRENT.replace(self.clone()));
        work()
    }

    /// Polls `job` with this gauge as the current one.
    pub async fn observe<F: Future>(&self, mut job: Pin<&mut F>) -> F::Output {
        std::future::poll_fn(|context| self.within(|| job.as_mut().poll(context))).await
    }

    /// Marks this job.
    pub fn begin(&self, activity: Activity) -> ActivityMark {
        self.add(Mark::Doing(activity))
    }

    /// Adds a thread. While it is runnable, the job computes, whatever the other marks say.
    pub fn add_thread(&self, is_runnable: impl Fn() -> bool + Send + Sync + 'static) -> ActivityMark {
        self.add(Mark::Thread(Arc::new(is_runnable)))
    }

    /// The present activity, which is the newest mark unless a thread is runnable.
    #[must_use]
    pub fn read(&self) -> Option<Activity> {
        // Threads are asked without the lock, or one that waits for it would look blocked.
        let marks = self.marks()?.clone();
        let mut newest = None;
        let mut is_throttled = false;
        for mark in marks.into_values() {
            match mark {
                Mark::Thread(is_runnable) if is_runnable() => return Some(Activity::Cpu),
                Mark::Thread(_) => {}
                Mark::Doing(Activity::ReadLimit) => is_throttled = true,
                Mark::Doing(activity) => newest = Some(activity),
            }
        }
        // A throttled thread that fetches ahead holds the job up only while the job waits for its source.
        match newest {
            None | Some(Activity::Source) if is_throttled => Some(Activity::ReadLimit),
            other => other,
        }
    }

    fn add(&self, mark: Mark) -> ActivityMark {
        let mut number = 0;
        if let Some(mut marks) = self.marks() {
            number = marks.last_key_value().map_or(0, |(last, _)| last + 1);
            marks.insert(number, mark);
        }
        ActivityMark { gauge: self.clone(), number }
    }

    fn marks(&self) -> Option<MutexGuard<'_, Marks>> {
        self.marks.as_ref().map(|marks| marks.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl ActivityMark {
    /// Replaces the marked activity.
    pub fn change(&self, activity: Activity) {
        if let Some(mut marks) = self.gauge.marks() {
            marks.insert(self.number, Mark::Doing(activity));
        }
    }
}

impl Drop for ActivityMark {
    fn drop(&mut self) {
        if let Some(mut marks) = self.gauge.marks() {
            marks.remove(&self.number);
        }
    }
}

impl Drop for Restore {
    fn drop(&mut self) {
        CURRENT.set(std::mem::take(&mut self.0));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_reach_only_the_current_job_and_end_in_any_order() {
        let gauge = ActivityGauge::for_job();
        let first = gauge.within(|| Activity::Target.begin());
        let _of_no_job = Activity::Engine.begin();
        assert_eq!(gauge.read(), Some(Activity::Target));
        let second = gauge.begin(Activity::Catalog);
        drop(first);
        assert_eq!(gauge.read(), Some(Activity::Catalog));
        drop(second);
        assert_eq!(gauge.read(), None);
    }

    #[test]
    fn a_throttle_counts_only_while_the_job_waits_for_its_source() {
        let gauge = ActivityGauge::for_job();
        let _batch = gauge.begin(Activity::Target);
        let _fetching_ahead = gauge.begin(Activity::ReadLimit);
        assert_eq!(gauge.read(), Some(Activity::Target));
        let _reading = gauge.begin(Activity::Source);
        assert_eq!(gauge.read(), Some(Activity::ReadLimit));
        let _decoding = gauge.add_thread(|| true);
        assert_eq!(gauge.read(), Some(Activity::Cpu));
    }
}
