//! Keeps the reads of a batch to a rate.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use skein_model::data_plane::activity::{Activity, ActivityGauge};

use crate::threads::lock;

/// A reader that has paused, to decode or to write, catches up on at most so much time.
const MAX_CREDIT: Duration = Duration::from_secs(1);

/// A rate that the threads of one batch share.
#[derive(Debug)]
pub struct Throttle {
    bytes_per_second: u64,
    /// When the bytes so far are paid for.
    paid_at: Mutex<Instant>,
    /// The batch's gauge, because downloads in the background have none.
    gauge: ActivityGauge,
}

impl Throttle {
    /// A limit that starts now. A rate of zero counts as one byte a second.
    pub fn new(bytes_per_second: u64) -> Self {
        Self {
            bytes_per_second: bytes_per_second.max(1),
            paid_at: Mutex::new(Instant::now()),
            gauge: ActivityGauge::current(),
        }
    }

    /// Waits until the rate allows so many further bytes.
    pub(super) fn take(&self, bytes: u64) {
        let _throttled = self.gauge.begin(Activity::ReadLimit);
        std::thread::sleep(self.wait_for(bytes, Instant::now()));
    }

    /// The same for a download in the background.
    pub(super) async fn pay(&self, bytes: u64) {
        let _throttled = self.gauge.begin(Activity::ReadLimit);
        tokio::time::sleep(self.wait_for(bytes, Instant::now())).await;
    }

    pub(super) fn bytes_in(&self, seconds: u64) -> u64 {
        self.bytes_per_second.saturating_mul(seconds)
    }

    fn wait_for(&self, bytes: u64, now: Instant) -> Duration {
        let mut paid_at = lock(&self.paid_at);
        let forfeited = now.saturating_duration_since(*paid_at).saturating_sub(MAX_CREDIT);
        *paid_at += forfeited + Duration::from_nanos(bytes.saturating_mul(1_000_000_000) / self.bytes_per_second);
        paid_at.saturating_duration_since(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_wait_for_their_bytes_and_a_long_pause_earns_one_second() {
        let throttle = Throttle::new(100);
        let start = *throttle.paid_at.lock().unwrap();
        let wait = |bytes, at| throttle.wait_for(bytes, start + Duration::from_secs(at)).as_secs();
        assert_eq!([wait(200, 0), wait(100, 0), wait(100, 4), wait(300, 60)], [2, 3, 0, 2]);
    }
}
