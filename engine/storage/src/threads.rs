//! Shares blocking work among threads that end before the caller goes on. They count as the caller's job.

use std::collections::BTreeMap;
use std::panic::resume_unwind;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::sync_channel;
use std::sync::{Mutex, MutexGuard, PoisonError};

use skein_model::data_plane::Failure;
use skein_model::data_plane::activity::ActivityGauge;

use crate::blocking::work_for;
use crate::failure::internal;

/// Items that a producer may be ahead of its consumer.
const WAITING_ITEMS: usize = 2;

/// The results of `work` for each item, in order. Up to `threads` items are under way at once.
pub fn map_on_threads<T: Sync, R: Send>(threads: usize, items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    if threads < 2 || items.len() < 2 {
        return items.iter().map(work).collect();
    }
    let next = AtomicUsize::new(0);
    let results = Mutex::new(BTreeMap::new());
    on_threads(items.len().min(threads), &|_| {
        loop {
            let position = next.fetch_add(1, Ordering::Relaxed);
            let Some(item) = items.get(position) else { return };
            let result = work(item);
            lock(&results).insert(position, result);
        }
    });
    results.into_inner().unwrap_or_else(PoisonError::into_inner).into_values().collect()
}

/// Runs `work` on `count` threads, each with its number, and returns the results in that order. A panic is passed on.
pub fn on_threads<R: Send>(count: usize, work: &(dyn Fn(usize) -> R + Sync)) -> Vec<R> {
    if count == 1 {
        return vec![work(0)];
    }
    let gauge = &ActivityGauge::current();
    std::thread::scope(|scope| {
        let threads: Vec<_> = (0..count).map(|number| scope.spawn(move || work_for(gauge, || work(number)))).collect();
        threads.into_iter().map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic))).collect()
    })
}

/// Locks a mutex, also after a thread panicked while it held it. A panic fails only its own job, so other jobs go on.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs `produce`, and gives `consume` each item that it sends, in order. With several `threads`, both work at the same time.
///
/// # Errors
/// The failure that one thread would have met first. That is the consumer's, if it has one.
pub fn pipeline<T: Send, R>(
    threads: usize,
    produce: impl FnOnce(&mut dyn FnMut(T) -> Result<(), Failure>) -> Result<R, Failure>,
    mut consume: impl FnMut(T) -> Result<(), Failure> + Send,
) -> Result<R, Failure> {
    if threads < 2 {
        return produce(&mut consume);
    }
    let gauge = &ActivityGauge::current();
    std::thread::scope(|scope| {
        let (sender, receiver) = sync_channel(WAITING_ITEMS);
        let consumer = scope.spawn(move || work_for(gauge, || receiver.into_iter().try_for_each(consume)));
        let stopped = |_| internal("passing rows on", "the thread that takes them has stopped");
        let produced = produce(&mut |item| sender.send(item).map_err(stopped));
        drop(sender);
        consumer.join().unwrap_or_else(|panic| resume_unwind(panic))?;
        produced
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends 100 numbers. Returns the numbers that were consumed, and the cause of a failure.
    fn run(threads: usize, producer_fails_at: u32, consumer_fails_at: u32) -> (Vec<u32>, Option<String>) {
        let mut consumed = Vec::new();
        let check = |number, at, who| if number == at { Err(internal("testing", who)) } else { Ok(()) };
        let outcome = pipeline(
            threads,
            |send| {
                (0..100).try_for_each(|number| check(number, producer_fails_at, "producer").and_then(|()| send(number)))
            },
            |number| check(number, consumer_fails_at, "consumer").map(|()| consumed.push(number)),
        );
        (consumed, outcome.err().map(|failure| failure.problem.why))
    }

    #[test]
    fn a_pipeline_ends_as_one_thread_would() {
        for (producer_fails_at, consumer_fails_at) in [(200, 200), (50, 200), (200, 0), (200, 99), (51, 50), (50, 51)] {
            assert_eq!(run(2, producer_fails_at, consumer_fails_at), run(1, producer_fails_at, consumer_fails_at));
        }
        assert_eq!(run(2, 200, 200), ((0..100).collect(), None));
    }
}
