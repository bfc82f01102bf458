//! The delays between the attempts of a call that fails.

use std::time::Duration;

/// A delay that doubles up to a limit.
#[derive(Debug, Clone, Copy)]
pub struct Backoff {
    first_millis: u64,
    max_millis: u64,
}

impl Backoff {
    /// Takes the first delay and the limit, in whole milliseconds.
    #[must_use]
    pub const fn new(first: Duration, max: Duration) -> Self {
        Self::from_millis(first.as_millis() as u64, max.as_millis() as u64)
    }

    /// Takes the first delay and the limit.
    #[must_use]
    pub const fn from_millis(first_millis: u64, max_millis: u64) -> Self {
        Self { first_millis, max_millis }
    }

    /// The delay after so many doublings.
    #[must_use]
    pub fn millis(self, doublings: u32) -> u64 {
        self.first_millis.saturating_mul(2_u64.saturating_pow(doublings)).min(self.max_millis)
    }

    /// A delay from half of [`Self::millis`] to all of it, so that callers who failed together do not return together.
    #[must_use]
    pub fn jittered_millis(self, doublings: u32, random: u64) -> u64 {
        let half = self.millis(doublings) / 2;
        half + random % (half + 1)
    }

    /// Returns the first delay, and doubles it for the next call.
    pub fn next_delay(&mut self) -> Duration {
        let delay = Duration::from_millis(self.first_millis);
        self.first_millis = self.millis(1);
        delay
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BACKOFF: Backoff = Backoff::from_millis(250, 1_500);

    #[test]
    fn delays_double_up_to_the_limit() {
        let mut backoff = BACKOFF;
        for (doublings, millis) in (0..).zip([250, 500, 1_000, 1_500, 1_500]) {
            assert_eq!(BACKOFF.millis(doublings), millis);
            assert_eq!(backoff.next_delay(), Duration::from_millis(millis));
        }
        assert_eq!(BACKOFF.millis(u32::MAX), 1_500);
    }

    #[test]
    fn jitter_takes_away_at_most_half() {
        assert_eq!([0, 250, 251].map(|random| BACKOFF.jittered_millis(1, random)), [250, 500, 250]);
    }
}
