//! Spaces calls evenly. A node and its workers share the time of the next free call in a locked file.

use std::fs::OpenOptions;
use std::io;
use std::num::NonZeroU32;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::{Duration, SystemTime};

use crate::threads::lock;

/// A next call that is further away than this means that the clock was set back.
const LONGEST_WAIT: Duration = Duration::from_secs(600);

#[derive(Debug)]
pub(super) struct RateLimit {
    interval: Duration,
    file: Option<PathBuf>,
    /// When the next call is free, since 1970, if there is no file.
    next: Mutex<Duration>,
}

impl RateLimit {
    pub(super) fn new(calls_per_second: NonZeroU32, file: Option<PathBuf>) -> Self {
        Self { interval: Duration::from_secs(1) / calls_per_second.get(), file, next: Mutex::default() }
    }

    /// Reserves `calls` calls; how long to wait before them.
    pub(super) fn reserve(&self, calls: u32) -> io::Result<Duration> {
        self.reserve_at(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default(), calls)
    }

    fn reserve_at(&self, now: Duration, calls: u32) -> io::Result<Duration> {
        let take = |next: &mut Duration| {
            let wait = next.checked_sub(now).filter(|wait| *wait < LONGEST_WAIT).unwrap_or_default();
            *next = now + wait + self.interval * calls;
            wait
        };
        let Some(path) = &self.file else {
            return Ok(take(&mut lock(&self.next)));
        };
        let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).mode(0o600).open(path)?;
        file.lock()?;
        let mut bytes = [0; 8];
        let is_written = file.read_at(&mut bytes, 0)? == bytes.len();
        let mut next = Duration::from_nanos(if is_written { u64::from_le_bytes(bytes) } else { 0 });
        let wait = take(&mut next);
        file.write_all_at(&u64::try_from(next.as_nanos()).unwrap_or(0).to_le_bytes(), 0)?;
        Ok(wait)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_with_one_file_share_their_calls_and_survive_a_clock_that_is_set_back() {
        let folder = tempfile::tempdir().unwrap();
        let limit = || RateLimit::new(NonZeroU32::new(10).unwrap(), Some(folder.path().join("calls")));
        let wait = |seconds, calls| limit().reserve_at(Duration::from_secs(seconds), calls).unwrap().as_millis();
        assert_eq!([wait(9000, 1), wait(9000, 4), wait(9000, 1), wait(9001, 1), wait(5000, 1)], [0, 100, 500, 0, 0]);
    }
}
