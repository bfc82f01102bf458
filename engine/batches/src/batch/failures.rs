//! The failures that several stages of a batch share.

use std::fmt::Display;

use arrow::buffer::BooleanBuffer;
use skein_engine_rows::checksum::ChecksumError;
use skein_engine_rows::transform::TransformError;
use skein_engine_storage::failure::of_io;
use skein_engine_storage::files::{Files, Opened};
use skein_model::data_plane::Failure;
use skein_model::plan::{Plan, SparkRole};
use skein_model::problem::{Code, Problem};

use super::input::Place;
use super::work::Work;

/// The failure of a row that cannot be transformed, with its file and number. `keep` says which rows of the record batch
/// at `place` the transform was given.
pub(crate) fn placed(work: &Work<'_>, error: TransformError, place: Place, keep: Option<&BooleanBuffer>) -> Failure {
    let row = error.row().map(|row| match keep {
        None => row,
        Some(keep) => keep.set_indices().nth(row).unwrap_or(row),
    });
    let mut path = work.plan().source.files.get(place.file as usize).map(|file| file.path).unwrap_or_default();
    let mut first = place.row + 1;
    if place.uncounted_bytes > 0 {
        first -= place.uncounted_bytes;
        path = format!("{path}, counted from byte {}", place.uncounted_bytes);
    }
    // `Scan::of_problem` reads these words.
    let text = match row {
        Some(row) => format!("row {} of {path}", first + row as u64),
        None => format!("in {path}, rows from {first}"),
    };
    error.into_failure(work.plan(), Some(&text))
}

/// The failure of a checksum that cannot be computed.
pub(crate) fn refused(work: &Work<'_>, error: ChecksumError) -> Failure {
    Failure::permanent(Problem::from(error).of(&work.plan().source.dataset))
}

/// Opens a file that this run has staged.
pub(crate) fn open_staged(files: &Files, plan: &Plan, place: &str) -> Result<Opened, Failure> {
    files.open(place).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => changed(plan, place, &error.to_string()),
        _ => of_io("reading a staged file", place, &error),
    })
}

/// The failure of decoding a staged file. It is the store's if a download has failed, which a decoder's error does not show.
pub(crate) fn undecodable(plan: &Plan, place: &str, file: &Opened, why: impl Display) -> Failure {
    file.explain(changed(plan, place, &why.to_string()))
}

/// A staged file is not what was written. Another attempt writes new files.
pub(crate) fn changed(plan: &Plan, place: &str, why: &str) -> Failure {
    // Spark would write the same bytes again. The words are the Parquet reader's, whose errors have no kind for this.
    if plan.strategy.spark_role() == Some(SparkRole::Writes) && why.contains("UTF-8") {
        let why = "it has a string that is not UTF-8, which Iceberg does not allow";
        let next = "Nothing is published. Take the table out of spec.spark: Skein's own engine replaces such bytes, as Hive does";
        let problem = Problem::new(Code::Difference, format!("Spark's data file {place}"), why, next);
        return Failure::permanent(problem.of(&plan.source.dataset));
    }
    let next =
        "Skein retries the batch with new files; if it keeps failing, check the storage of the target's warehouse";
    Failure::transient(
        Problem::new(Code::StagedFileChanged, format!("{place} cannot be read back"), why, next)
            .of(&plan.source.dataset),
    )
}

/// Applies [`refused`] to the error of a result.
pub(crate) trait OrRefused<T> {
    fn or_refused(self, work: &Work<'_>) -> Result<T, Failure>;
}

impl<T> OrRefused<T> for Result<T, ChecksumError> {
    fn or_refused(self, work: &Work<'_>) -> Result<T, Failure> {
        self.map_err(|error| refused(work, error))
    }
}
