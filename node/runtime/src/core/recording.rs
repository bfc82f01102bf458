//! Records the entry of a caller who needs only to know whether it was refused.

use skein_ledger::{Answer, Entry};
use skein_model::problem::Problem;

use super::Core;

/// Records a caller's entry; a refusal is an error.
pub async fn record(core: &Core, entry: Entry, actor: &str) -> Result<(), Problem> {
    match core.ledger.propose(entry, actor).await? {
        (_, Answer::Refused(problem)) => Err(problem),
        _ => Ok(()),
    }
}
