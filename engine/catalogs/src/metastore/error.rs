//! What goes wrong between us and a metastore.
//!
//! In: what was asked, what came. Out: [`MetastoreError`], and the failure that people get of it.

use skein_engine_storage::classify::{FailureCause, RequestEffect, classify};
use skein_engine_storage::kerberos::KerberosError;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};

/// An error of a session.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MetastoreError {
    /// No address could be connected to.
    #[error("no metastore can be reached: {why}")]
    Unreachable {
        /// What each address said.
        why: String,
    },
    /// The login failed.
    #[error(transparent)]
    Kerberos(KerberosError),
    /// The connection broke, or the answer did not come in time.
    #[error("{address} did not answer {call}: {why}")]
    Broken {
        /// Whom we asked.
        address: String,
        /// What.
        call: &'static str,
        /// What happened.
        why: String,
    },
    /// The answer is none that a metastore gives.
    #[error("{address} answered {call} in a way that cannot be read: {why}")]
    Malformed {
        /// Whom we asked.
        address: String,
        /// What.
        call: &'static str,
        /// What is wrong.
        why: String,
    },
    /// The metastore answered with an exception.
    #[error("{address} answered {call}: {why}")]
    Told {
        /// Whom we asked.
        address: String,
        /// What.
        call: &'static str,
        /// The exception's message.
        why: String,
    },
    /// A table's lock was not granted in time.
    #[error("another writer holds the lock of {table} in {address}")]
    Locked {
        /// The metastore.
        address: String,
        /// The table.
        table: TableName,
    },
    /// The call ended in an error that Thrift reported in the metastore's place.
    #[error("{address} answered {call}: {why}")]
    Failed {
        /// Whom we asked.
        address: String,
        /// What.
        call: &'static str,
        /// The error's message.
        why: String,
    },
    /// The metastore fails at a question for write ids that names no table: so do proxies that know the call only by name.
    #[error("{0}")]
    NoWriteIds(String),
    /// The metastore does not know the call.
    #[error("{address} does not know {call}: {why}")]
    UnknownCall {
        /// Whom we asked.
        address: String,
        /// What.
        call: &'static str,
        /// The exception's message.
        why: String,
    },
    /// The metastore answered with the exception that the call declares: there is no such object, or one already.
    #[error("the object does not exist, or already exists")]
    Declared,
}

impl MetastoreError {
    /// The failure of a look at the metastore.
    pub fn into_failure(self) -> Failure {
        let why = self.to_string();
        let problem = |code, what: &str, next: &str| Problem::new(code, what, why.clone(), next);
        let problem = match &self {
            Self::Kerberos(error) => error.problem(Code::CatalogUnavailable),
            Self::Unreachable { .. } | Self::Broken { .. } => problem(
                Code::CatalogUnavailable,
                "The metastore cannot be asked",
                "Check that it runs at one of the connection's uris, and that authentication, qop, tls and caFile fit it; Skein retries automatically",
            ),
            // Mostly its database is away for a while.
            Self::Told { .. } | Self::Failed { .. } => problem(
                Code::CatalogUnavailable,
                "The metastore refuses to answer",
                "Look at the metastore's log; Skein retries automatically",
            ),
            Self::Locked { .. } => problem(
                Code::CatalogUnavailable,
                "The table is locked",
                "Skein removes the lock of a node that died after twice callSeconds. SHOW LOCKS names any other holder; Skein retries automatically",
            ),
            Self::NoWriteIds(_) => problem(
                Code::SourceUnreadable,
                "The table is transactional, and the metastore does not tell which writes are committed",
                "Connect to the Hive Metastore itself and not to a proxy, or mend what its log reports; then retry the migration",
            ),
            Self::Malformed { .. } => problem(
                Code::FrameInvalid,
                "The metastore's answer cannot be read",
                "Check that a Hive Metastore listens there and whether it wants Kerberos (authentication: kerberos), TLS (tls: true) or framed messages (framed: true)",
            ),
            Self::UnknownCall { .. } | Self::Declared => problem(
                Code::SourceUnreadable,
                "The metastore cannot describe the table",
                "Check the metastore's version",
            ),
        };
        classify(self.cause(), RequestEffect::Harmless, problem)
    }

    /// An exception or a broken connection may be a fault of one table. The lock of a dead node stays for longer than a table's
    /// attempts last, so a held lock must not use them up.
    pub(crate) fn cause(&self) -> FailureCause {
        match self {
            Self::Unreachable { .. } | Self::Kerberos(_) | Self::Locked { .. } => FailureCause::Unavailable,
            Self::Broken { .. } => FailureCause::Unclear,
            Self::Told { .. } | Self::Failed { .. } => FailureCause::Passing,
            Self::NoWriteIds(_) | Self::Malformed { .. } | Self::UnknownCall { .. } | Self::Declared => {
                FailureCause::Rejected
            }
        }
    }

    /// Whether waiting is the only cure.
    pub(crate) fn is_outage(&self) -> bool {
        self.cause() == FailureCause::Unavailable
    }
}

impl From<MetastoreError> for Failure {
    fn from(error: MetastoreError) -> Self {
        error.into_failure()
    }
}
