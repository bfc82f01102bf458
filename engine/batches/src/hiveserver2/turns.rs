//! Who may ask now: so many at once on one connection, the others in the order in which they came.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use skein_engine_storage::threads::lock;
use tokio::sync::oneshot;

/// The turns of one connection.
#[derive(Debug, Default, Clone)]
pub(super) struct Turns(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    running: u32,
    waiting: VecDeque<Waiting>,
}

/// Somebody who asks when fewer than `most` others do.
#[derive(Debug)]
struct Waiting {
    most: u32,
    call: oneshot::Sender<Turn>,
}

/// A turn; it is over when this is dropped, also by somebody who went away before he noticed that he had it.
#[derive(Debug)]
pub(super) struct Turn(Option<Turns>);

impl Turns {
    /// Waits until fewer than `most` others run.
    pub(super) async fn take(&self, most: u32) -> Turn {
        let called = {
            let (call, called) = oneshot::channel();
            let mut state = lock(&self.0);
            state.waiting.push_back(Waiting { most: most.max(1), call });
            self.give(&mut state);
            called
        };
        called.await.expect("whoever waits is called, as long as anybody holds the turns")
    }

    /// Gives turns to those who came first, while there are any.
    fn give(&self, state: &mut State) {
        while state.waiting.front().is_some_and(|first| first.most > state.running) {
            let Some(waiting) = state.waiting.pop_front() else { return };
            state.running += 1;
            if let Err(turn) = waiting.call.send(Turn(Some(self.clone()))) {
                // He went away. The turn must not end itself: the state is ours at the moment.
                state.running -= 1;
                turn.void();
            }
        }
    }
}

impl Turn {
    /// Forgets that it is one.
    fn void(mut self) {
        self.0 = None;
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let Some(turns) = self.0.take() else { return };
        let mut state = lock(&turns.0);
        state.running -= 1;
        turns.give(&mut state);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    /// One that runs, however it ends.
    struct Runs(Arc<AtomicU32>);

    impl Drop for Runs {
        fn drop(&mut self) {
            self.0.fetch_sub(1, Ordering::SeqCst);
        }
    }

    #[tokio::test]
    async fn no_more_than_allowed_run_at_once_and_all_have_their_turn() {
        let (turns, running) = (Turns::default(), Arc::new(AtomicU32::new(0)));
        let one = |number: usize| {
            let (turns, running) = (turns.clone(), running.clone());
            async move {
                let _turn = turns.take(3).await;
                assert!(running.fetch_add(1, Ordering::SeqCst) < 3);
                let _runs = Runs(running);
                tokio::task::yield_now().await;
                number
            }
        };
        let tasks: Vec<_> = (0..50).map(|number| tokio::spawn(one(number))).collect();
        for (number, task) in tasks.into_iter().enumerate() {
            // Some go away while they wait or run.
            if number % 7 == 0 { task.abort() } else { assert_eq!(task.await.unwrap(), number) }
        }
        drop(turns.take(1).await);
    }
}
