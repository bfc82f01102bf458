//! Starts the tasks that run beside the actors: polls, the search for new tables, scheduled verifications, cut-overs, probation, the
//! followers of repositories, and the removal of old documents.

use std::sync::Arc;

use crate::core::Core;
use crate::published::sweep;
use crate::retire::probation;
use crate::round::{discovery, gather, poller};
use crate::task::Task;
use crate::verify::schedule;
use crate::{cutover, retire};

/// Starts the tasks. They end when these are dropped.
pub fn start(core: &Arc<Core>) -> Vec<Task> {
    let mut tasks = vec![
        Task::start(poller::poll_all(core.clone())),
        Task::start(discovery::find_tables(core.clone())),
        Task::start(gather::gather(core.clone())),
        Task::start(poller::spread::spread(core.clone())),
        Task::start(sweep::keep(core.clone())),
        Task::start(cutover::drive(core.clone())),
        Task::start(probation::watch(core.clone())),
        Task::start(schedule::verify(core.clone())),
        Task::start(retire::inventory::serve(core.clone())),
    ];
    tasks.extend(core.clone().start_staging_sweep());
    tasks.extend(crate::repositories::start(core));
    tasks
}
