//! What goes wrong between us and a HiveServer2.
//!
//! In: what was asked, what came. Out: [`ServerError`], and the failure that people get of it.

use skein_model::data_plane::Failure;
use skein_model::problem::{Code, Problem};

/// What to do in either case.
const OTHERWISE: &str = "then resume the migration, which repeats only the validation; or allow publishing without a witness (ifUnavailable: publish)";

/// Signs of the errors that a server raises before it reads a row.
const BEFORE_ROWS: [&str; 4] =
    ["AnalysisException", "Error while compiling", "AccessControlException", "ClassNotFoundException"];

/// An error of a session.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ServerError {
    /// Nobody answers, or not to the end: trying again may help.
    #[error("{address} cannot be reached: {why}")]
    Silent {
        /// Whom we asked.
        address: String,
        /// What happened.
        why: String,
    },
    /// It answers, and refuses.
    #[error("{address} refuses {what}: {why}")]
    Refused {
        /// Whom we asked.
        address: String,
        /// What.
        what: String,
        /// Its own words.
        why: String,
    },
    /// A query failed after the server had accepted it.
    #[error("{address} refuses a query: {}", without_values(.why))]
    Failed {
        /// Whom we asked.
        address: String,
        /// Its own words, which can quote a row.
        why: String,
    },
    /// The answer did not come in the time that the policy gives.
    #[error("{address} did not answer within {seconds} s; the query was cancelled")]
    Late {
        /// Whom we asked.
        address: String,
        /// The limit.
        seconds: u64,
    },
    /// Nobody waits any more.
    #[error("nobody waits for the answer any more")]
    Stopped,
}

impl ServerError {
    /// The failure of asking the legacy engine.
    pub(crate) fn into_failure(self) -> Failure {
        let why = self.to_string();
        let problem = |what: &str, next: &str| {
            Problem::new(Code::CatalogUnavailable, what, why.clone(), format!("{next}; {OTHERWISE}"))
        };
        match self {
            Self::Silent { .. } => Failure::transient(problem(
                "The witness (the legacy engine) cannot be reached",
                "Check that HiveServer2 listens there, and the connection's transport, authentication and tls",
            )),
            Self::Refused { .. } | Self::Failed { .. } => Failure::permanent(problem(
                "The witness (the legacy engine) refused the query",
                "Check that the connection's user may read the table, and that the engine can read it",
            )),
            Self::Late { .. } => Failure::transient(problem(
                "The witness (the legacy engine) timed out",
                "Give it more time (timeLimit), or less to do (partitionsAtATime, sample)",
            )),
            Self::Stopped => Failure::transient(Problem::new(
                Code::Interrupted,
                "Asking the legacy engine was stopped",
                why,
                "It is asked again if that is still needed",
            )),
        }
    }
}

/// Servers quote values and whole rows in many ways, so only the classes of the exceptions remain of other messages.
fn without_values(message: &str) -> String {
    if BEFORE_ROWS.iter().any(|sign| message.contains(sign)) {
        return message.to_owned();
    }
    let words = message.split(|c: char| !c.is_ascii_alphanumeric());
    let mut names: Vec<&str> = words.filter(|word| word.ends_with("Exception")).collect();
    names.dedup();
    names.push("see the server's log for the message, which may quote a value");
    names.join("; ")
}

#[cfg(test)]
mod tests {
    use super::without_values;

    #[test]
    fn an_error_on_a_row_keeps_only_its_exceptions() {
        let message = "org.apache.spark.SparkException: java.lang.NumberFormatException: For input string: \"secret\"";
        let shown =
            "SparkException; NumberFormatException; see the server's log for the message, which may quote a value";
        assert_eq!(without_values(message), shown);
    }
}
