//! What files tell of themselves: rows, columns and writers of many files, read beside each other.
//!
//! In: paths, a format whose files name their columns. Out: [`Tail`]s. Holds nothing of the files' data.

use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use skein_engine_storage::files::Opened;
use skein_engine_storage::places::{self, Places};
use skein_engine_storage::progress::ReadProgress;
use skein_engine_storage::scheduler::WAITING_THREADS;
use skein_engine_storage::threads::on_threads;

use super::kind::SelfDescribing;
use super::tail::{Shapes, Tail};
use super::{avro, orc, parquet};
use crate::schema::decoding::{DecodeFailure, guarded};

/// Threads that read tails of one table. Tables are inspected beside each other, too, so few are enough.
pub const TAIL_THREADS: usize = 4;
/// Below this many files a thread is not worth its start.
const FILES_A_THREAD: usize = 16;
/// The same in bytes, for files that are read to their end.
const BYTES_A_THREAD: u64 = 1 << 20;

/// The tails of all files at `paths`, in their order. `lengths` are theirs, or empty: Avro is read whole to count its rows.
pub fn tails(
    places: &Places,
    format: SelfDescribing,
    paths: &[&Path],
    lengths: &[u64],
    progress: &ReadProgress,
) -> Vec<Result<Tail, DecodeFailure>> {
    match format {
        SelfDescribing::Parquet => {
            beside_each_other(places, paths, progress, |_, file, shapes| parquet::tail(file, shapes))
        }
        SelfDescribing::Orc => beside_each_other(places, paths, progress, |_, file, shapes| orc::tail(file, shapes)),
        SelfDescribing::Avro => {
            let length = |index: usize| lengths.get(index).copied();
            read_each(places, paths, length, progress, |_, file, shapes| avro::tail(file, shapes))
        }
    }
}

/// Reads the tails of an Iceberg table's files, whose columns come with their field ids.
#[derive(Default)]
pub struct IcebergTails {
    parquet: parquet::Shapes,
    others: Shapes,
}

impl IcebergTails {
    /// The tail of one file.
    pub fn read(&mut self, file: Opened, format: SelfDescribing) -> Result<Tail, DecodeFailure> {
        match format {
            SelfDescribing::Parquet => parquet::tail(file, &mut self.parquet),
            SelfDescribing::Orc => orc::iceberg::tail(file, &mut self.others),
            SelfDescribing::Avro => avro::iceberg::tail(file, &mut self.others),
        }
    }
}

/// The results of `read` for each file at `paths` and its position, in their order. Each thread keeps an `S` between its files.
pub fn beside_each_other<S: Default, T: Send>(
    places: &Places,
    paths: &[&Path],
    progress: &ReadProgress,
    read: impl Fn(usize, Opened, &mut S) -> Result<T, DecodeFailure> + Sync,
) -> Vec<Result<T, DecodeFailure>> {
    read_each(places, paths, |_| None, progress, read)
}

/// The same where `whole` gives the length of each file that is read to its end.
pub fn read_each<S: Default, T: Send>(
    places: &Places,
    paths: &[&Path],
    whole: impl Fn(usize) -> Option<u64>,
    progress: &ReadProgress,
    read: impl Fn(usize, Opened, &mut S) -> Result<T, DecodeFailure> + Sync,
) -> Vec<Result<T, DecodeFailure>> {
    let threads = match paths.first().and_then(|path| places::object(path)) {
        Some(_) => paths.len().clamp(1, WAITING_THREADS),
        None => {
            let bytes: u64 = (0..paths.len()).filter_map(&whole).sum();
            let for_bytes = usize::try_from(bytes / BYTES_A_THREAD).unwrap_or(usize::MAX).min(paths.len());
            (paths.len() / FILES_A_THREAD).max(for_bytes).clamp(1, TAIL_THREADS)
        }
    };
    let places = places.reading(paths.iter().zip((0..).map(whole)));
    let next = AtomicUsize::new(0);
    let work = |reader: usize| {
        let (mut done, mut shapes) = (Vec::new(), S::default());
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(path) = paths.get(index) else { return done };
            progress.reading(reader, &path.to_string_lossy());
            done.push((index, guarded(|| read(index, places.open(path)?, &mut shapes))));
        }
    };
    let mut all: Vec<_> = on_threads(threads, &work).into_iter().flatten().collect();
    all.sort_by_key(|(index, _)| *index);
    all.into_iter().map(|(_, tail)| tail).collect()
}
