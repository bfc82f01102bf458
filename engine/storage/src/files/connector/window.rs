//! Limits the open requests of a store's client, and lowers the limit while the store throttles.
//!
//! The window is halved when a request is throttled, and grows by one slot after a run of accepted requests. A throttled request
//! keeps its slot for a moment, because even one request at a time can be too many for a store that answers quickly.

use std::sync::Mutex;
use std::time::Duration;

use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep};

use crate::outgoing::RETRY_FOR;
use crate::scheduler::OPEN_REQUESTS;
use crate::threads::lock;

/// How long a throttled request keeps its slot. It is short, so that one throttled prefix cannot hold up the whole bucket.
const PAUSE: Duration = Duration::from_millis(100);
/// The fewest accepted requests in a row that widen the window.
const SHORTEST_RUN: usize = 16;

#[derive(Debug)]
pub(super) struct RequestWindow {
    slots: Semaphore,
    state: Mutex<WindowState>,
}

#[derive(Debug)]
struct WindowState {
    size: usize,
    /// Slots beyond `size` that are still to be removed.
    excess: usize,
    /// Accepted requests since the size last changed or a request was throttled.
    accepted: usize,
    /// The first throttling since the last accepted request.
    throttled_since: Option<Instant>,
}

impl RequestWindow {
    pub(super) fn new() -> Self {
        let state = WindowState { size: OPEN_REQUESTS, excess: 0, accepted: 0, throttled_since: None };
        Self { slots: Semaphore::new(OPEN_REQUESTS), state: Mutex::new(state) }
    }

    /// Waits for a slot.
    pub(super) async fn enter(&self) -> SemaphorePermit<'_> {
        loop {
            let slot = self.slots.acquire().await.expect("the semaphore is never closed");
            let mut state = lock(&self.state);
            if state.excess == 0 {
                return slot;
            }
            state.excess -= 1;
            slot.forget();
        }
    }

    pub(super) fn accepted(&self) {
        let mut state = lock(&self.state);
        state.throttled_since = None;
        state.accepted += 1;
        if state.size < OPEN_REQUESTS && state.accepted >= state.size.max(SHORTEST_RUN) {
            state.size += 1;
            state.accepted = 0;
            self.slots.add_permits(1);
        }
    }

    /// Shrinks the window, and frees the slot after a pause. Returns false once the store has accepted nothing for the whole time
    /// of retries: a job with many files must not wait that long again for each of them.
    pub(super) async fn throttled(&self, _slot: SemaphorePermit<'_>) -> bool {
        let since = {
            let mut state = lock(&self.state);
            // Requests that were open together halve it only once.
            if state.excess == 0 {
                state.excess = state.size / 2;
                state.size -= state.excess;
            }
            state.accepted = 0;
            *state.throttled_since.get_or_insert_with(Instant::now)
        };
        if since.elapsed() > RETRY_FOR {
            return false;
        }
        sleep(PAUSE).await;
        true
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use futures::StreamExt;

    use super::*;
    use crate::outgoing::Retries;

    /// Makes `requests` requests, as many at once as the scheduler allows. Returns how many were given up, and the refusals.
    async fn run(window: &RequestWindow, requests: usize, accepts: impl Fn() -> bool) -> (usize, usize) {
        let refused = Cell::new(0);
        let is_given_up = async |_: usize| {
            let mut retries = Retries::default();
            loop {
                let slot = window.enter().await;
                sleep(Duration::from_millis(2)).await;
                if accepts() {
                    window.accepted();
                    return false;
                }
                refused.set(refused.get() + 1);
                if !window.throttled(slot).await || !retries.back_off().await {
                    return true;
                }
            }
        };
        let outcomes = futures::stream::iter(0..requests).map(&is_given_up);
        let outcomes: Vec<bool> = outcomes.buffer_unordered(OPEN_REQUESTS).collect().await;
        (outcomes.into_iter().filter(|is_given_up| *is_given_up).count(), refused.get())
    }

    #[tokio::test(start_paused = true)]
    async fn a_rate_limit_is_used_up_with_few_refusals_and_the_window_recovers() {
        let window = RequestWindow::new();
        let began = Instant::now();
        let served = Cell::new(0);
        let a_hundred_a_second = || {
            let accepts = served.get() < began.elapsed().as_millis() / 10;
            served.set(served.get() + u128::from(accepts));
            accepts
        };
        let (given_up, refused) = run(&window, 3_000, a_hundred_a_second).await;
        assert_eq!(given_up, 0);
        assert!(refused < 600, "{refused} were refused");
        assert!(began.elapsed() < Duration::from_secs(36), "{:?}", began.elapsed());

        assert_eq!(run(&window, 3_000, || true).await, (0, 0));
        assert_eq!(window.slots.available_permits(), OPEN_REQUESTS);
    }

    #[tokio::test(start_paused = true)]
    async fn only_time_ends_the_retries_and_a_job_waits_that_time_once() {
        let began = Instant::now();
        let (given_up, _) = run(&RequestWindow::new(), 1, || began.elapsed() > Duration::from_secs(44)).await;
        assert_eq!(given_up, 0);

        let began = Instant::now();
        let (given_up, _) = run(&RequestWindow::new(), 1_000, || false).await;
        assert_eq!(given_up, 1_000);
        assert!(began.elapsed() < RETRY_FOR + Duration::from_secs(10), "{:?}", began.elapsed());
    }
}
