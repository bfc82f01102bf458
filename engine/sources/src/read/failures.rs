//! What becomes of a batch whose file cannot be read: codes, reasons, what to do next.
//!
//! In: failures of the system and of decoders. Out: [`Failure`]s, transient where another try may help.

use std::io;
use std::path::Path;

use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_storage::failure::{NEEDS_LESS_MEMORY, of_io_problem};
use skein_engine_storage::files::{Archived, Opened};
use skein_engine_storage::fingerprint::Identity;
use skein_engine_storage::places::{self, Places};
use skein_engine_storage::refusal::StoreRefusal;
use skein_model::data_plane::{Failure, Service};
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::source::{SourceColumn, SourceFile};

use crate::location::RESTORE;

/// Opens the file at `path`, if it is the one that was planned.
pub(crate) fn open(places: &Places, path: &Path, file: &SourceFile, dataset: &TableName) -> Result<Opened, Failure> {
    let failed = |error: io::Error| io_failure(path, &error, dataset);
    // An object is what it was when it was opened, or it cannot be read on.
    if places::object(path).is_some() {
        let opened = places.open(path).map_err(failed)?;
        let identity = opened.stat().cloned().map(Identity::from);
        return match identity {
            Some(identity) if !identity.is_of(file) => Err(changed(file, &identity.difference(file), dataset)),
            _ => Ok(opened),
        };
    }
    verify(places, path, file, dataset)?;
    places.open(path).map_err(failed)
}

/// Checks that a file has not changed while it was read. Each request for an object names its entity tag, which HDFS and disks lack.
pub(crate) fn verify_after_reading(
    places: &Places,
    path: &Path,
    file: &SourceFile,
    dataset: &TableName,
) -> Result<(), Failure> {
    if places::object(path).is_some() && !file.version.is_empty() {
        return Ok(());
    }
    verify(places, path, file, dataset)
}

/// Holds the file at `path` against the plan.
pub(crate) fn verify(places: &Places, path: &Path, file: &SourceFile, dataset: &TableName) -> Result<(), Failure> {
    match places.identity(path) {
        Ok(identity) if identity.is_of(file) => Ok(()),
        Ok(identity) => Err(changed(file, &identity.difference(file), dataset)),
        Err(error) => Err(io_failure(path, &error, dataset)),
    }
}

fn changed(file: &SourceFile, why: &str, dataset: &TableName) -> Failure {
    Failure::permanent(
        Problem::new(
            Code::SourceChanged,
            format!("{:?} is not the file that was planned", file.path),
            why,
            "Plan again, and approve the new plan",
        )
        .of(dataset),
    )
}

pub(crate) fn io_failure(path: &Path, error: &io::Error, dataset: &TableName) -> Failure {
    let what = format!("{} cannot be read", path.display());
    let is_refused = StoreRefusal::inside(error).is_some();
    match error.kind() {
        io::ErrorKind::NotFound if !is_refused => Failure::permanent(
            Problem::new(
                Code::SourceChanged,
                what,
                "it was planned, and is gone",
                "Plan again, and approve the new plan",
            )
            .of(dataset),
        ),
        io::ErrorKind::OutOfMemory => Failure::transient(
            Problem::new(Code::MemoryExceeded, what, error.to_string(), NEEDS_LESS_MEMORY).of(dataset),
        ),
        _ if Archived::caused(error) => {
            let problem = Problem::new(Code::SourceUnreadable, what, Archived.to_string(), RESTORE);
            Failure::permanent(problem.with_kind(ProblemKind::Archived).of(dataset))
        }
        kind if kind == io::ErrorKind::PermissionDenied || (kind == io::ErrorKind::InvalidInput && is_refused) => {
            let next = StoreRefusal::advice_or(error, "Let the node's user read it");
            Failure::permanent(Problem::new(Code::SourceUnreadable, what, error.to_string(), next).of(dataset))
        }
        _ => {
            let problem =
                Problem::new(Code::Io, what, error.to_string(), "Check the disk or the store; the batch is retried");
            let failure = of_io_problem(error, problem).within(Service::Source);
            Failure { problem: failure.problem.of(dataset), ..failure }
        }
    }
}

/// The failure of a batch whose file could not be decoded.
pub(crate) fn decode_failure(
    failure: DecodeFailure,
    places: &Places,
    path: &Path,
    file: &SourceFile,
    dataset: &TableName,
) -> Failure {
    // A changed file explains any failure, since a store also refuses to go on with an object that was replaced.
    if let Err(changed) = verify(places, path, file, dataset) {
        return changed;
    }
    let (code, why, next) = match failure {
        DecodeFailure::Io(error) => return io_failure(path, &error, dataset),
        DecodeFailure::Damaged(why) => (Code::FileDamaged, why, "Restore the file from its origin and plan again"),
        DecodeFailure::Unsupported(why) => {
            (Code::FormatUnsupported, why, "Rewrite the file in Hive, or move it out of the table's folder")
        }
        DecodeFailure::Conflict(why) => (Code::SchemaConflict, why, "Correct the table description and plan again"),
        DecodeFailure::Misfit(why) => {
            (Code::ValueInvalid, why, "Correct the line in the source, or describe the column as a string")
        }
        DecodeFailure::Malformed(why) => {
            (Code::ValueInvalid, why, "Set such lines aside with `rejects` in the policy, or correct the line")
        }
        DecodeFailure::Value(why) => {
            (Code::ValueInvalid, why, "Correct the value in the source, or give the column a type that holds it")
        }
    };
    Failure::permanent(Problem::new(code, format!("{:?} cannot be read", file.path), why, next).of(dataset))
}

/// The failure of a batch whose file has a value in its path that is none.
pub(crate) fn bad_partition(
    column: &SourceColumn,
    value: Option<&str>,
    file: &SourceFile,
    dataset: &TableName,
) -> Failure {
    let why = format!("{:?} is not a valid {}", value.unwrap_or_default(), column.data_type);
    Failure::permanent(
        Problem::new(
            Code::PartitionLayout,
            format!("{:?} has no valid value of {:?} in its path", file.path, column.name),
            why,
            "Plan again",
        )
        .of(dataset),
    )
}
