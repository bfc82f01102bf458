//! Lets a task sleep until the ledger has work for it.

use std::time::Duration;

use skein_ledger::State;
use tokio::time::sleep;

use super::Core;

/// Waits until the ledger's state has work for a task.
pub(crate) async fn until(core: &Core, has_work: impl Fn(&State) -> bool) {
    /// A busy ledger changes thousands of times in this time.
    const PAUSE: Duration = Duration::from_millis(250);
    let mut changes = core.ledger.watch();
    while !core.ledger.read(&has_work) {
        if changes.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
        sleep(PAUSE).await;
    }
}

/// Waits until a policy has `follow`.
pub(crate) async fn until_followed(core: &Core) {
    until(core, |state| state.policies().values().any(|record| record.policy.follows)).await;
}
