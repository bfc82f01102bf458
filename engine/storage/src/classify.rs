//! Decides what a failed request to a store, catalog or metastore means for the work that made it.
//!
//! A client only reports a [`FailureCause`], which follows from a status, an error code or an error's type. The text of an error
//! never decides, because it contains the names of users' tables. [`classify`] turns the cause into a [`Failure`].

use std::io::ErrorKind;

use skein_model::data_plane::{Failure, Service};
use skein_model::problem::{Problem, ProblemKind};

/// The error codes of AWS, Azure and Google for too many requests. Some of them come with the status 400 or 403.
const THROTTLING: &[&str] = &[
    "SlowDown",
    "ServiceUnavailable",
    "Throttling",
    "ThrottlingException",
    "KMS.ThrottlingException",
    "RequestLimitExceeded",
    "TooManyRequestsException",
    "ServerBusy",
    "rateLimitExceeded",
];
/// The error codes of the clouds and of OAuth for keys or tokens that are wrong or have expired.
const WRONG_CREDENTIALS: &[&str] = &[
    "InvalidAccessKeyId",
    "SignatureDoesNotMatch",
    "InvalidToken",
    "ExpiredToken",
    "ExpiredTokenException",
    "InvalidIdentityToken",
    "InvalidSecurity",
    "InvalidSignatureException",
    "UnrecognizedClientException",
    "AuthenticationFailed",
    "InvalidAuthenticationInfo",
    "KeyBasedAuthenticationNotPermitted",
    "invalid_client",
    "unauthorized_client",
];

/// Why a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureCause {
    /// The service asks for fewer requests.
    Throttled,
    /// The keys, the token or the password are wrong or have expired.
    Credentials,
    /// A REST catalog needs a login, and the connection has none.
    LoginNeeded,
    /// The signature is refused because of this machine's clock.
    Clock,
    /// The service is unreachable, full or read-only, and has not carried out the request.
    Unavailable,
    /// The service is down, and may have carried out the request before.
    Down,
    /// The response is missing or reports an internal error. That may concern only one table.
    Unclear,
    /// The request was not carried out, and may succeed later. That may concern only one table.
    Passing,
    /// The service will never accept this request.
    Rejected,
}

impl FailureCause {
    /// The cause of an HTTP error. `code` is the service's own error code or exception, and is empty if it sent none.
    #[must_use]
    pub fn of_http(status: u16, code: &str) -> Self {
        match (status, code) {
            _ if status == 429 || THROTTLING.contains(&code) => Self::Throttled,
            (501, _) => Self::Rejected,
            (502 | 503 | 507, _) => Self::Down,
            // Glue reports its own faults with the status 400.
            (408 | 500.., _) | (_, "InternalServiceException" | "OperationTimeoutException") => Self::Unclear,
            (_, "RequestTimeTooSkewed" | "RequestExpired") => Self::Clock,
            // 419 is the status of Iceberg's REST specification for a token that has timed out.
            _ if matches!(status, 401 | 419) || WRONG_CREDENTIALS.contains(&code) => Self::Credentials,
            (_, "ConcurrentModificationException") => Self::Passing,
            _ => Self::Rejected,
        }
    }

    /// The cause of an HTTP request that got no response. Nothing was sent on a connection that was never made.
    #[must_use]
    pub fn of_request(error: &reqwest::Error) -> Self {
        if error.is_connect() || error.is_builder() { Self::Unavailable } else { Self::Unclear }
    }

    /// The cause of a database's error. A value, a trigger or a row policy can fail a single table, so most are no outage.
    #[must_use]
    pub fn of_sql_state(state: &str) -> Self {
        match state.get(..2) {
            Some("28") => Self::Credentials,
            // Connection, read-only transaction, database, conflict with another transaction, resources, lock, shutdown, system.
            Some("08" | "25" | "3D" | "40" | "53" | "55" | "57" | "58") => Self::Unavailable,
            _ => Self::Passing,
        }
    }

    /// The cause of an I/O error. A timeout or a denied access may concern one file, so it is no outage.
    #[must_use]
    pub fn of_io(kind: ErrorKind) -> Self {
        match kind {
            ErrorKind::StorageFull
            | ErrorKind::QuotaExceeded
            | ErrorKind::ReadOnlyFilesystem
            | ErrorKind::ConnectionRefused
            | ErrorKind::HostUnreachable
            | ErrorKind::NetworkUnreachable
            | ErrorKind::NetworkDown
            | ErrorKind::NotConnected => Self::Unavailable,
            _ => Self::Passing,
        }
    }

    /// The cause that the problem of a transient failure still shows by its kind.
    #[must_use]
    pub fn of_problem(problem: &Problem) -> Self {
        match problem.kind() {
            Some(ProblemKind::Throttled) => Self::Throttled,
            Some(ProblemKind::CredentialsRefused) => Self::Credentials,
            _ => Self::Passing,
        }
    }

    /// Whether the service may have carried out the request.
    #[must_use]
    pub fn is_uncertain(self) -> bool {
        matches!(self, Self::Down | Self::Unclear)
    }

    /// The advice, if it is the same for all services.
    fn advice(self) -> Option<&'static str> {
        Some(match self {
            Self::Throttled => {
                "Skein slows down and retries automatically. If this lasts, reduce the service's other load or raise its quota"
            }
            Self::Credentials => {
                "Correct or renew the credentials; `skein connections check` shows which identity is used"
            }
            Self::LoginNeeded => {
                "The catalog needs a login. Set rest.credential or rest.token in a node's connection; \
                 `skein copy --catalog` cannot log in. See `skein docs catalogs`"
            }
            Self::Clock => "Correct the clock of this machine, for example with NTP",
            _ => return None,
        })
    }
}

/// Whether a request can have left a change behind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestEffect {
    /// It only reads, may be made twice, or was rolled back.
    Harmless,
    /// It must not be taken for undone when its response is missing.
    Change,
}

/// An error of a client that does not know yet what its caller was doing.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{why}")]
pub struct ServiceError {
    /// Decides the failure.
    pub cause: FailureCause,
    /// The text for people.
    pub why: String,
}

/// A setting or a file of this node kept the request from being sent.
impl From<String> for ServiceError {
    fn from(why: String) -> Self {
        Self { cause: FailureCause::Unavailable, why }
    }
}

/// The failure of a request. An outage is the target's, unless the caller says [otherwise](Failure::within).
///
/// Refused credentials are transient, because callers take a permanent failure for a fact about the table. Their kind pauses it.
#[must_use]
pub fn classify(cause: FailureCause, effect: RequestEffect, mut problem: Problem) -> Failure {
    use FailureCause as Cause;
    // A problem with a kind has been classified before, and its advice may be more precise.
    if let Some(advice) = cause.advice()
        && problem.kind().is_none()
    {
        advice.clone_into(&mut problem.next);
    }
    let failure = match cause {
        Cause::Throttled => Failure::transient(problem.with_kind(ProblemKind::Throttled)),
        Cause::Credentials | Cause::LoginNeeded | Cause::Clock => {
            Failure::transient(problem.with_kind(ProblemKind::CredentialsRefused))
        }
        Cause::Down | Cause::Unclear if effect == RequestEffect::Change => Failure::unknown(problem),
        Cause::Down | Cause::Unclear | Cause::Unavailable | Cause::Passing => Failure::transient(problem),
        Cause::Rejected => Failure::permanent(problem),
    };
    let is_outage = matches!(cause, Cause::Throttled | Cause::Unavailable | Cause::Down);
    if is_outage { failure.outage_of(Service::Target) } else { failure }
}

#[cfg(test)]
mod tests {
    use skein_model::data_plane::{Class, Outcome};
    use skein_model::problem::Code;

    use super::*;

    fn of_change(cause: FailureCause) -> Failure {
        classify(cause, RequestEffect::Change, Problem::new(Code::Io, "it failed", "so", "the client's advice"))
    }

    #[test]
    fn throttling_is_an_outage_whatever_its_status() {
        for (status, code) in [
            (503, "SlowDown"),
            (503, "ServerBusy"),
            (429, ""),
            (400, "ThrottlingException"),
            (403, "rateLimitExceeded"),
        ] {
            let failure = of_change(FailureCause::of_http(status, code));
            assert_eq!(failure.problem.kind(), Some(ProblemKind::Throttled), "{code}");
            assert_eq!(failure.unavailable, Some(Service::Target), "{code}");
            assert_eq!((failure.class, failure.outcome), (Class::Transient, Outcome::NotDone), "{code}");
        }
    }

    #[test]
    fn refused_credentials_are_no_outage_and_name_their_cause() {
        for (cause, advice) in [
            (FailureCause::of_http(400, "ExpiredToken"), "renew the credentials"),
            (FailureCause::of_http(400, "UnrecognizedClientException"), "renew the credentials"),
            (FailureCause::of_http(401, ""), "renew the credentials"),
            (FailureCause::of_sql_state("28P01"), "renew the credentials"),
            (FailureCause::of_http(403, "RequestTimeTooSkewed"), "clock"),
            (FailureCause::LoginNeeded, "rest.credential"),
        ] {
            let failure = of_change(cause);
            assert_eq!(failure.problem.kind(), Some(ProblemKind::CredentialsRefused), "{failure}");
            assert_eq!((failure.class, failure.unavailable), (Class::Transient, None), "{failure}");
            assert!(failure.problem.next.contains(advice), "{failure}");
            let again =
                classify(FailureCause::of_problem(&failure.problem), RequestEffect::Harmless, failure.problem.clone());
            assert_eq!(again, failure);
        }
    }

    #[test]
    fn only_a_change_without_a_clear_response_has_an_unknown_outcome() {
        for (status, code, outcome, class) in [
            (500, "", Outcome::Unknown, Class::Transient),
            (503, "", Outcome::Unknown, Class::Transient),
            (400, "InternalServiceException", Outcome::Unknown, Class::Transient),
            (400, "ConcurrentModificationException", Outcome::NotDone, Class::Transient),
            (400, "", Outcome::NotDone, Class::Permanent),
            (501, "", Outcome::NotDone, Class::Permanent),
        ] {
            let cause = FailureCause::of_http(status, code);
            let failure = of_change(cause);
            assert_eq!((failure.outcome, failure.class), (outcome, class), "{status} {code}");
            assert_eq!(classify(cause, RequestEffect::Harmless, failure.problem).outcome, Outcome::NotDone);
        }
    }

    #[test]
    fn an_error_that_one_row_can_cause_is_no_outage() {
        // Truncation, a check, a trigger, a missing privilege, a limit.
        for state in ["22001", "23514", "P0001", "42501", "54000"] {
            assert_eq!(of_change(FailureCause::of_sql_state(state)).unavailable, None, "{state}");
        }
        // Read-only, a full disk, a shutdown, a held lock.
        for state in ["25006", "53100", "57P01", "55P03"] {
            assert_eq!(of_change(FailureCause::of_sql_state(state)).unavailable, Some(Service::Target), "{state}");
        }
    }
}
