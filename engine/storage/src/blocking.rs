//! Runs blocking work off the async threads, and turns its panics into failures.

use std::any::Any;

use skein_model::data_plane::Failure;
use skein_model::problem::{Code, Problem};

use crate::cancel::Cancel;
use crate::failure::internal;

/// Runs `work` on a thread that may block. It is told to stop when the returned future is dropped.
pub async fn blocking<T: Send + 'static>(
    what: &'static str,
    work: impl FnOnce(&Cancel) -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    let result = erased(what, Box::new(move |cancel| Ok(Box::new(work(cancel)?)))).await?;
    Ok(*result.downcast().expect("the work's result has its type"))
}

type Erased = Result<Box<dyn Any + Send>, Failure>;

/// Tokio compiles a whole task harness for each type of closure.
async fn erased(what: &'static str, work: Box<dyn FnOnce(&Cancel) -> Erased + Send>) -> Erased {
    let cancel = Cancel::default();
    let _stops = cancel.on_drop();
    let task = tokio::task::spawn_blocking(move || work(&cancel));
    match task.await {
        Ok(outcome) => outcome,
        Err(error) if error.is_panic() => {
            Err(internal(what, format!("it panicked: {}", panic_text(error.into_panic().as_ref()))))
        }
        // The runtime is going down.
        Err(error) => {
            let problem = Problem::new(
                Code::Interrupted,
                format!("{what} was stopped"),
                error.to_string(),
                "It is retried after a restart",
            );
            Err(Failure::transient(problem))
        }
    }
}

fn panic_text(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_else(|| "without a message".to_owned())
}
