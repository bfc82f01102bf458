//! The node's wall clock as TLS and QUIC ask for it.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use quinn::TimeSource;
use rustls::pki_types::UnixTime;
use rustls::time_provider::TimeProvider;

use super::Clock;

/// The wall clock by which certificates are judged.
#[derive(Debug)]
pub struct WallTime(Arc<dyn Clock>);

impl WallTime {
    /// Lets certificates be checked against this clock.
    pub fn of(clock: Arc<dyn Clock>) -> Self {
        Self(clock)
    }

    fn since_1970(&self) -> Duration {
        Duration::from_millis(self.0.wall_millis())
    }
}

impl TimeProvider for WallTime {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(self.since_1970()))
    }
}

impl TimeSource for WallTime {
    fn now(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH + self.since_1970()
    }
}
