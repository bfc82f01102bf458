//! Converts the errors of `object_store` into I/O errors that keep their typed causes.

use std::io;

use object_store::RetryError;

use crate::files::connector::{EMPTY_NAME, NAMELESS_FOLDER};
use crate::files::store_errors::{Archived, generic};
use crate::refusal::{RefusalReason, StoreRefusal, cause_in};

/// The name that the error of a listing has in place of its store's.
const LISTING: &str = "listing";

pub(super) fn double_slash(location: &str) -> object_store::Error {
    generic("key", RefusalReason::DoubleSlash.with(location.replace(NAMELESS_FOLDER, "").replace(EMPTY_NAME, "")))
}

/// A missing folder has an empty listing. So a refused listing is a fault of the bucket or the connection, and callers must not
/// conclude from its status that the folder is gone.
pub(super) fn of_listing(error: object_store::Error) -> object_store::Error {
    use object_store::Error::{AlreadyExists, Generic, NotFound, PermissionDenied, Unauthenticated};
    match error {
        NotFound { source, .. }
        | Generic { source, .. }
        | AlreadyExists { source, .. }
        | PermissionDenied { source, .. }
        | Unauthenticated { source, .. } => generic(LISTING, source),
        other => other,
    }
}

/// The nearest kind of error of the operating system. `hide` removes credentials from the store's words.
pub(super) fn of_store(error: object_store::Error, hide: impl Fn(&str) -> String) -> io::Error {
    if Archived::caused(&error) {
        return io::Error::new(io::ErrorKind::PermissionDenied, Archived);
    }
    if let Some(refusal) = StoreRefusal::inside(&error) {
        let is_listing = matches!(error, object_store::Error::Generic { store: LISTING, .. });
        let kind = if is_listing { io::ErrorKind::Other } else { refusal.kind() };
        return io::Error::new(kind, refusal.reason.clone().with(hide(&refusal.detail)));
    }
    let kind = match &error {
        object_store::Error::NotImplemented { .. } => io::ErrorKind::Unsupported,
        object_store::Error::NotFound { .. } => io::ErrorKind::NotFound,
        object_store::Error::AlreadyExists { .. } => io::ErrorKind::AlreadyExists,
        object_store::Error::PermissionDenied { .. } | object_store::Error::Unauthenticated { .. } => {
            io::ErrorKind::PermissionDenied
        }
        object_store::Error::InvalidPath { .. } => io::ErrorKind::InvalidInput,
        _ => io::ErrorKind::Other,
    };
    let said = error.to_string();
    let hidden = hide(&said);
    if hidden == said { io::Error::new(kind, error) } else { io::Error::new(kind, hidden) }
}

/// The status of the response that the library has failed on.
pub(super) fn status_of(error: &object_store::Error) -> Option<u16> {
    Some(cause_in::<RetryError>(error)?.status()?.as_u16())
}

/// Whether a request for the end of an object may have failed because of that range. An empty object has none, and some stores
/// refuse or ignore such a range. The library's own objections have no public type, but only they come without a failed request.
pub(in crate::files) fn may_be_of_range(error: &object_store::Error) -> bool {
    cause_in::<RetryError>(error).is_none() || matches!(status_of(error), Some(400 | 416 | 501))
}
