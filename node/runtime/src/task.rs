//! A tokio task that ends with its owner.

use futures::future::BoxFuture;
use tokio::task::JoinHandle;

/// A task that is aborted when this is dropped.
#[derive(Debug)]
pub struct Task(JoinHandle<()>);

impl Task {
    /// Starts it on the current runtime.
    pub fn start(work: impl Future<Output = ()> + Send + 'static) -> Self {
        Self::start_boxed(Box::pin(work))
    }

    /// Tokio compiles a whole task harness for each type of future.
    fn start_boxed(work: BoxFuture<'static, ()>) -> Self {
        Self(tokio::spawn(work))
    }

    /// Whether the work has returned or panicked.
    pub fn is_finished(&self) -> bool {
        self.0.is_finished()
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}
