//! Turns errors of the operating system and of libraries into failures with a stable code.

use std::error::Error;
use std::io;

use skein_model::data_plane::{Failure, Service};
use skein_model::problem::{Code, Problem};

use crate::classify::{FailureCause, RequestEffect, ServiceError, classify};
use crate::kerberos::KerberosError;
use crate::refusal::{StoreRefusal, cause_in};

/// Sources of an error that are followed; chains are three or four long, a longer one is a cycle.
const MAX_CHAIN: usize = 16;

/// The failure of reading or writing at `place`, where nothing visible was done. `doing` completes the sentence
/// "… failed": `writing a data file`. An outage is the target's, unless the caller says [otherwise](Failure::within).
#[must_use]
pub fn of_io(doing: &str, place: &str, error: &io::Error) -> Failure {
    // A catalog that gave no credentials has said why.
    if let Some(failure) = cause_in::<Failure>(error) {
        return failure.clone();
    }
    let code = io_code(error);
    let next = match code {
        Code::DiskFull => "Free space in the target's warehouse; Skein retries automatically",
        Code::MemoryExceeded => "Lower the number of parallel batches or give the node more memory",
        _ => "Check that the location is reachable and that Skein may use it; Skein retries automatically",
    };
    of_io_problem(error, Problem::new(code, format!("{doing} failed"), format!("{place}: {error}"), next))
}

/// The failure of an I/O error that `problem` describes. It is never permanent, which callers would take for a fact about the table.
#[must_use]
pub fn of_io_problem(error: &io::Error, problem: Problem) -> Failure {
    let problem = match KerberosError::inside(error) {
        Some(kerberos) => kerberos.problem(Code::Io),
        None => Problem { next: StoreRefusal::advice_or(error, &problem.next), ..problem },
    };
    classify(cause_of(error), RequestEffect::Harmless, problem)
}

/// The cause that the types in an error's chain show.
#[must_use]
pub fn cause_of(error: &(dyn Error + 'static)) -> FailureCause {
    if let Some(refusal) = StoreRefusal::inside(error) {
        refusal.cause()
    } else if let Some(error) = cause_in::<ServiceError>(error) {
        error.cause
    } else if let Some(failure) = cause_in::<Failure>(error) {
        FailureCause::of_problem(&failure.problem)
    } else if cause_in::<KerberosError>(error).is_some() {
        // The next login reads the keytab again, so the work continues by itself after a repair.
        FailureCause::Unavailable
    } else {
        io_error_in(error).map_or(FailureCause::Passing, |error| FailureCause::of_io(error.kind()))
    }
}

/// A copy of an error that is classified like the original.
#[must_use]
pub fn copy_of(error: &io::Error) -> io::Error {
    match StoreRefusal::inside(error) {
        Some(refusal) => io::Error::new(error.kind(), refusal.clone()),
        None => io::Error::new(error.kind(), ServiceError { cause: cause_of(error), why: error.to_string() }),
    }
}

/// The failure of using a temporary file of this node.
pub fn of_temporary_file(doing: &str, error: &io::Error) -> Failure {
    let mut failure = of_io(doing, &std::env::temp_dir().display().to_string(), error).within(Service::NodeDisk);
    "Check the node's folder for temporary files (TMPDIR); Skein retries automatically"
        .clone_into(&mut failure.problem.next);
    failure
}

/// Whether an error says nothing about its file, because the store is down, full or throttled, or refuses the credentials.
pub fn is_outage(error: &io::Error) -> bool {
    cause_of(error) != FailureCause::Passing
}

/// The failure behind any library's error: that of the I/O error in its chain if there is one, else `otherwise`.
#[must_use]
pub fn of_error(doing: &str, place: &str, error: &(dyn Error + 'static), otherwise: Code) -> Failure {
    match io_error_in(error) {
        Some(io) => of_io(doing, place, io),
        None => Failure::permanent(Problem::new(
            otherwise,
            format!("{doing} failed"),
            format!("{place}: {}", sentence(error)),
            "Check the named location; if it is intact, report a bug in Skein",
        )),
    }
}

/// A defect of Skein itself: something that cannot happen did.
#[must_use]
pub fn internal(doing: &str, why: impl ToString) -> Failure {
    Failure::permanent(Problem::new(
        Code::Internal,
        format!("{doing} failed"),
        why.to_string(),
        "This is a bug in Skein: please report it with this message",
    ))
}

/// The I/O error among the causes of `error`, if any.
#[must_use]
pub fn io_error_in<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a io::Error> {
    let io = chain(error).find_map(|error| error.downcast_ref::<io::Error>())?;
    // A library may have wrapped one I/O error in another; the inner one tells more.
    io.get_ref().and_then(|inner| io_error_in(inner)).or(Some(io))
}

/// `error` and its causes.
pub fn chain<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| error.source()).take(MAX_CHAIN)
}

/// The advice for a file that cannot be decoded in the memory of a worker. `skein copy` has no `batchMemory`.
pub const NEEDS_LESS_MEMORY: &str = "Restore the file if it is damaged. Otherwise rewrite it with smaller row groups, stripes or \
                                     values, or migrate it on a node with a larger node.batchMemory";

fn io_code(error: &io::Error) -> Code {
    match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Code::DiskFull,
        io::ErrorKind::OutOfMemory => Code::MemoryExceeded,
        _ => Code::Io,
    }
}

/// The messages of `error` and its causes, without those that only repeat the one before.
pub fn sentence(error: &(dyn Error + 'static)) -> String {
    let mut text = error.to_string();
    for cause in chain(error).skip(1) {
        let message = cause.to_string();
        if !text.contains(&message) {
            text.push_str(": ");
            text.push_str(&message);
        }
    }
    text
}

/// Applies [`of_io`] to the error of a result.
pub trait OrFailure<T> {
    /// `doing` and `place` say what failed, and where.
    fn or_failure(self, doing: &str, place: &str) -> Result<T, Failure>;
}

impl<T> OrFailure<T> for io::Result<T> {
    fn or_failure(self, doing: &str, place: &str) -> Result<T, Failure> {
        self.map_err(|error| of_io(doing, place, &error))
    }
}

/// Applies [`internal`] to the error of a result.
pub trait OrInternal<T> {
    /// `doing` says what failed.
    fn or_internal(self, doing: &str) -> Result<T, Failure>;
}

impl<T, E: ToString> OrInternal<T> for Result<T, E> {
    fn or_internal(self, doing: &str) -> Result<T, Failure> {
        self.map_err(|error| internal(doing, error))
    }
}

#[cfg(test)]
mod tests {
    use parquet::errors::ParquetError;
    use skein_model::data_plane::Class;

    use super::*;

    #[test]
    fn a_full_disk_is_told_however_a_library_wraps_it() {
        let full = || io::Error::from(io::ErrorKind::StorageFull);
        assert_eq!(of_io("writing", "/x", &full()).code(), Code::DiskFull);
        let parquet = ParquetError::External(Box::new(full()));
        let failure = of_error("writing", "/x", &parquet, Code::Internal);
        assert_eq!((failure.code(), failure.class), (Code::DiskFull, Class::Transient));
        let arrow = arrow::error::ArrowError::IoError("x".to_owned(), io::Error::other(full()));
        assert_eq!(of_error("writing", "/x", &arrow, Code::Internal).code(), Code::DiskFull);
    }

    #[test]
    fn only_an_error_that_cannot_be_about_one_file_is_an_outage() {
        use io::ErrorKind as Kind;
        let service = |error: io::Error| of_io("writing", "/x", &error).unavailable;
        for kind in [Kind::StorageFull, Kind::ReadOnlyFilesystem, Kind::ConnectionRefused] {
            assert_eq!(service(kind.into()), Some(Service::Target), "{kind}");
            assert_eq!(service(io::Error::other(io::Error::from(kind))), Some(Service::Target), "{kind}");
            assert_eq!(of_temporary_file("spilling", &kind.into()).unavailable, Some(Service::NodeDisk), "{kind}");
        }
        for kind in [Kind::PermissionDenied, Kind::NotFound, Kind::TimedOut, Kind::InvalidData, Kind::Other] {
            assert_eq!(service(kind.into()), None, "{kind}");
        }
    }

    #[test]
    fn an_error_without_io_behind_it_gets_the_code_of_its_place() {
        let failure = of_error("reading", "/x", &ParquetError::General("no magic".to_owned()), Code::FileDamaged);
        assert_eq!((failure.code(), failure.class), (Code::FileDamaged, Class::Permanent));
        assert!(failure.problem.why.contains("no magic"), "{}", failure.problem.why);
    }
}
