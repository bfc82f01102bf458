//! The failures of an object store that Skein knows by their cause: a wrong setting, a missing right, an object that cannot be
//! addressed, throttling. Only a person can mend them, except for throttling.

use std::error::Error;
use std::io;

use crate::classify::FailureCause;

/// Causes of an error that are followed. A longer chain is a cycle.
const MAX_CAUSES: usize = 16;

/// A request that is not worth repeating at once.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{reason} ({detail})")]
pub struct StoreRefusal {
    pub(crate) reason: RefusalReason,
    /// The store's own words, or the object's location.
    pub(crate) detail: String,
}

/// Each sentence names the setting or the right, because some callers keep only the text of an error.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RefusalReason {
    #[error("the bucket is in the region {0}, which aws_endpoint and aws_region do not lead to")]
    Region(String),
    #[error("the connection's endpoint or region is not that of the bucket")]
    Endpoint,
    #[error("the bucket or container {0} does not exist")]
    NoBucket(String),
    #[error("the credentials are not accepted; they come from {settings}, or from the platform")]
    Credentials { settings: &'static str },
    #[error("access is denied; this request needs {right}")]
    Denied { right: &'static str, is_s3: bool },
    #[error("this machine's clock differs too much from the store's")]
    Clock,
    #[error("the store throttles the requests")]
    Throttled,
    #[error("the encryption key cannot be used; this request needs {right}")]
    EncryptionKey { right: &'static str },
    #[error("the store lacks a feature that aws_conditional_put or aws_checksum_algorithm asks for")]
    Unsupported,
    #[error("the endpoint has no TLS, and allow_http is not set")]
    PlainHttp,
    #[error("the endpoint's certificate is not trusted by this machine or by caFile")]
    Certificate,
    #[error("the store does not send the stored bytes of an object, because of its Content-Encoding")]
    Transcoded,
    #[error("a key has two slashes in a row, so Skein cannot read it")]
    DoubleSlash,
}

impl RefusalReason {
    /// The reason for a cause that all services share. `settings` are those that the credentials come from.
    pub(crate) fn of(cause: FailureCause, settings: &'static str) -> Option<Self> {
        match cause {
            FailureCause::Throttled => Some(Self::Throttled),
            FailureCause::Clock => Some(Self::Clock),
            FailureCause::Credentials => Some(Self::Credentials { settings }),
            _ => None,
        }
    }

    pub(crate) fn with(self, detail: impl Into<String>) -> StoreRefusal {
        StoreRefusal { reason: self, detail: detail.into() }
    }
}

impl StoreRefusal {
    /// The refusal among the causes of `error`, if any.
    #[must_use]
    pub fn inside<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a Self> {
        cause_in(error)
    }

    /// The next step of a problem with this error: that of its refusal, or else the `usual` one.
    #[must_use]
    pub fn advice_or(error: &io::Error, usual: &str) -> String {
        Self::inside(error).and_then(Self::advice).unwrap_or_else(|| usual.to_owned())
    }

    pub(crate) fn cause(&self) -> FailureCause {
        match self.reason {
            RefusalReason::Throttled => FailureCause::Throttled,
            RefusalReason::Clock => FailureCause::Clock,
            RefusalReason::Credentials { .. } => FailureCause::Credentials,
            _ => FailureCause::Passing,
        }
    }

    /// None if the advice follows from the cause.
    fn advice(&self) -> Option<String> {
        Some(match &self.reason {
            RefusalReason::Throttled | RefusalReason::Clock | RefusalReason::Credentials { .. } => return None,
            RefusalReason::Region(region) => {
                format!("Remove aws_endpoint, or set it and aws_region to those of {region}")
            }
            RefusalReason::Endpoint => {
                "Correct the endpoint, its scheme or the region in the connection's storage".into()
            }
            RefusalReason::NoBucket(_) => {
                "Correct the bucket's name or the endpoint in the connection, or create the bucket".into()
            }
            RefusalReason::Denied { right, is_s3 } => {
                let payer = ". If the bucket has Requester Pays, set the storage option aws_request_payer=true";
                format!("Grant the connection's identity {right}{}", if *is_s3 { payer } else { "" })
            }
            RefusalReason::EncryptionKey { right } => {
                format!("Check that the key exists and is enabled, and grant {right}")
            }
            RefusalReason::Unsupported => {
                "Set `aws_conditional_put: disabled` or `aws_checksum_algorithm: none` in the connection's storage"
                    .into()
            }
            RefusalReason::PlainHttp => {
                "Use an https endpoint, or set `allow_http: \"true\"` in the connection's storage".into()
            }
            RefusalReason::Certificate => {
                "Name its authority in the storage option caFile, and check its host name and expiry date".into()
            }
            RefusalReason::Transcoded => {
                "Remove the encoding with `gcloud storage objects update --clear-content-encoding`".into()
            }
            RefusalReason::DoubleSlash => {
                "Rename the object so that its key has single slashes, or move it out of the table".into()
            }
        })
    }

    /// The nearest kind of error of the operating system.
    pub(crate) fn kind(&self) -> io::ErrorKind {
        use RefusalReason as Reason;
        match self.reason {
            Reason::NoBucket(_) => io::ErrorKind::NotFound,
            Reason::Denied { .. } | Reason::EncryptionKey { .. } => io::ErrorKind::PermissionDenied,
            Reason::Transcoded | Reason::DoubleSlash => io::ErrorKind::InvalidInput,
            // The others say nothing about the object, so callers must not take it for missing or unreadable.
            _ => io::ErrorKind::Other,
        }
    }
}

/// The first of `error` and its causes that has the type `T`.
pub(crate) fn cause_in<'a, T: Error + 'static>(error: &'a (dyn Error + 'static)) -> Option<&'a T> {
    let mut current = error;
    for _ in 0..MAX_CAUSES {
        if let Some(found) = current.downcast_ref() {
            return Some(found);
        }
        // The `source` of an I/O error skips the error that it carries.
        current = match current.downcast_ref::<io::Error>() {
            Some(wrapper) => wrapper.get_ref()?,
            None => current.source()?,
        };
    }
    None
}
