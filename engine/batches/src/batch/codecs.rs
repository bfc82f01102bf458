//! Keeps the compressors of a run's batches for the next ones in the same process.
//!
//! A [`Codec`] tries several ways to compress each column, and needs a few pages to profit from that. A small batch has too few.
//! Only the size of files depends on which batches a process has run before.

use std::sync::{Mutex, MutexGuard};

use skein_engine_rows::encode::Codec;
use skein_engine_storage::threads::lock;
use skein_model::data_plane::BatchRequest;
use skein_model::ids::{MigrationId, Run};

/// The idle compressors of the run that has returned one last.
#[derive(Debug, Default)]
pub struct IdleCodecs(Mutex<Vec<(MigrationId, Run, Codec)>>);

impl IdleCodecs {
    pub(crate) fn take(&self, request: &BatchRequest) -> Option<Codec> {
        let is_own = |(migration, run, _): &mut (_, _, _)| (*migration, *run) == (request.plan.migration, request.run);
        self.idle().pop_if(is_own).map(|(.., codec)| codec)
    }

    pub(crate) fn give_back(&self, request: &BatchRequest, codec: Codec) {
        let mut idle = self.idle();
        idle.retain(|(migration, run, _)| (*migration, *run) == (request.plan.migration, request.run));
        idle.push((request.plan.migration, request.run, codec));
    }

    fn idle(&self) -> MutexGuard<'_, Vec<(MigrationId, Run, Codec)>> {
        lock(&self.0)
    }
}
