//! The programme as people see it: each table's stage, the work that waits for a person, and the readiness for a cut-over.
//! The front ends only show it.

mod blocking;
mod inbox;
mod milestones;
mod overview;

use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, State};

use crate::stage::is_counted;
pub use blocking::BlockedTables;
pub use inbox::{InboxExample, InboxItem, InboxKind, InboxQuestion, add_plans, waiting};
pub(crate) use milestones::programme;
pub use overview::{GridCell, ProgrammeGroup, ProgrammeOverview, StageTotal};

/// The migrations of a policy that belong to the programme.
fn tables_of<'a>(state: &'a State, record: &'a PolicyRecord) -> impl Iterator<Item = &'a Migration> {
    state.all_migrations_of(record).filter(|migration| is_counted(state, migration))
}
