//! What the tests of `suite/` are made of: worlds with a warehouse, a lake and a node, the command line, independent readers.
//!
//! In: nothing. Out: what a test starts, asks and waits for. Holds: [`World`], [`Node`], [`Cli`], [`Readers`], [`Program`], [`Service`],
//! [`Store`]. Not here: the tests themselves, fleets of processes (`suite/fleet/support`), nodes within a test's own process (`suite/faults`).

mod cli;
mod clouds;
mod gitea;
mod node;
mod playbook;
mod programs;
mod readers;
mod services;
pub mod snapshot;
mod store;
mod world;

use std::time::{Duration, Instant};

pub use cli::Cli;
pub use clouds::{NO_CLOUDS, without_clouds};
pub use gitea::Gitea;
pub use node::{Node, Options, configuration, free_address};
pub use playbook::Playbook;
pub use programs::{Answer, Program, run};
pub use readers::{Readers, install_story_readers, python, spark};
pub use services::Service;
pub use store::Store;
pub use world::{World, contents, policy};

/// A condition that has not come about by then never will: the slowest of them takes some seconds on a busy machine.
const PATIENCE: Duration = Duration::from_secs(240);
/// A condition is polled often at first, and then ever less often up to this interval.
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Whether suites run at their full size, as `tests/run full` asks, or at the small one of every change.
pub fn is_full() -> bool {
    std::env::var_os("SKEIN_TEST_SIZE").is_some_and(|size| size == "full")
}

/// One of two sizes, by [`is_full`].
pub fn sized<T>(small: T, full: T) -> T {
    if is_full() { full } else { small }
}

/// Looks until there is something to see.
///
/// # Panics
/// When there is nothing for minutes.
#[track_caller]
pub fn until<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(seen) = look() {
            return seen;
        }
        assert!(began.elapsed() < PATIENCE, "in vain: {what}");
        std::thread::park_timeout((began.elapsed() / 10).clamp(Duration::from_millis(5), MAX_POLL_INTERVAL));
    }
}

/// The format of the ledger's snapshot in the data folder of a node that does not run.
///
/// # Panics
/// When there is no snapshot.
#[must_use]
pub fn snapshot_format(data: &std::path::Path) -> u8 {
    use redb::{Database, ReadableDatabase, TableDefinition};
    const META: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");
    let database = Database::open(data.join("ledger/ledger.redb")).expect("it is a ledger");
    let meta = database.begin_read().expect("it can be read").open_table(META).expect("it has metadata");
    meta.get("snapshot").expect("it can be read").expect("it has a snapshot").value()[0]
}

/// The blocks of shell commands in a page of the manual.
#[must_use]
pub fn commands(page: &str) -> Vec<&str> {
    page.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next()).collect()
}
