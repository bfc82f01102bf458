//! A client of AWS Glue's Data Catalog. Every call blocks.

mod entries;
mod marks;
mod objects;
mod read;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{SystemTime, UNIX_EPOCH};

use reqwest::StatusCode;
use serde::de::DeserializeOwned;
use serde_json::Value;
use skein_engine_storage::classify::{FailureCause, RequestEffect, classify};
use skein_engine_storage::failure::sentence;
use skein_engine_storage::files::{AwsSigner, KeyName};
use skein_engine_storage::io_runtime::IoRuntime;
use skein_engine_storage::outgoing::{self, Retries};
use skein_model::connection::{GlueCatalog, StorageOptions};
use skein_model::data_plane::Failure;
use skein_model::problem::{Code, Problem};
use skein_model::shown::shortened;

pub use entries::GlueEntries;
pub(crate) use objects::GlueTable;

/// Glue's limit.
pub(crate) const MAX_NAME_CHARS: usize = 255;

const SHOWN_CHARS: usize = 500;

const ACCESS_DENIED: &str = "AccessDeniedException";
/// The exception for a database or table that does not exist.
pub const NOT_FOUND: &str = "EntityNotFoundException";
pub(crate) const ALREADY_EXISTS: &str = "AlreadyExistsException";
pub(crate) const CONCURRENT: &str = "ConcurrentModificationException";

/// One catalog.
#[derive(Debug)]
pub struct Glue {
    config: GlueCatalog,
    storage: StorageOptions,
    runtime: Arc<IoRuntime>,
    link: OnceLock<Result<(reqwest::Client, AwsSigner), String>>,
    answered_at: AtomicU64,
}

/// Why a call failed.
#[derive(Debug)]
pub struct GlueError {
    operation: &'static str,
    cause: FailureCause,
    /// The name of Glue's exception; empty if it sent none.
    exception: String,
    is_of_lake_formation: bool,
    why: String,
    /// The keys of the request, if Glue has answered it.
    signed_with: Option<Box<KeyName>>,
}

impl GlueError {
    fn new(operation: &'static str, cause: FailureCause, why: impl Into<String>) -> Self {
        Self {
            operation,
            cause,
            exception: String::new(),
            is_of_lake_formation: false,
            why: why.into(),
            signed_with: None,
        }
    }

    /// Glue answers 400 to throttling and to its own faults too, so the exception's name decides.
    fn of_response(operation: &'static str, status: StatusCode, body: &str) -> Self {
        let error: Value = serde_json::from_str(body).unwrap_or_default();
        let exception = error["__type"].as_str().and_then(|name| name.rsplit('#').next()).unwrap_or_default();
        let message = error["Message"].as_str().or(error["message"].as_str());
        let said = message.map_or_else(|| body.to_owned(), |text| format!("{exception}: {text}"));
        // A change with a server error may have been carried out, whatever its exception.
        let code = if status.is_server_error() && !is_read(operation) { "" } else { exception };
        Self {
            operation,
            cause: FailureCause::of_http(status.as_u16(), code),
            exception: exception.to_owned(),
            // Only the message tells it from a denial by IAM. The names of tables come later in it.
            is_of_lake_formation: message.is_some_and(|text| text.starts_with("Insufficient Lake Formation")),
            why: format!("{status}: {}", shortened(&said, SHOWN_CHARS)),
            signed_with: None,
        }
    }

    /// Whether Glue refused the call with this exception.
    pub fn is(&self, exception: &str) -> bool {
        self.exception == exception && !self.cause.is_uncertain()
    }
}

impl From<GlueError> for Failure {
    fn from(GlueError { operation, cause, is_of_lake_formation, why, .. }: GlueError) -> Self {
        let next = match cause {
            // It does not count as "not found": the name may be taken by a table that the identity cannot see.
            _ if is_of_lake_formation => {
                "Grant the permission in Lake Formation. It also denies names that do not exist, \
                 so create a target's database first, and grant CREATE_TABLE and DESCRIBE on it"
                    .to_owned()
            }
            FailureCause::Rejected => format!(
                "Check the connection's region and catalogId, and that its identity is allowed glue:{operation}; \
                 `skein connections check` names the identity"
            ),
            _ => "Check that the node can reach Glue; Skein retries automatically".to_owned(),
        };
        let effect = if is_read(operation) { RequestEffect::Harmless } else { RequestEffect::Change };
        classify(cause, effect, Problem::new(Code::CatalogUnavailable, format!("Glue's {operation} failed"), why, next))
    }
}

/// This host's clock, which also dates the signatures of its requests.
fn now_millis() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

fn is_read(operation: &str) -> bool {
    operation.starts_with("Get")
}

impl Glue {
    /// Nothing is called yet.
    pub fn new(config: GlueCatalog, storage: StorageOptions, runtime: Arc<IoRuntime>) -> Self {
        Self { config, storage, runtime, link: OnceLock::new(), answered_at: AtomicU64::new(0) }
    }

    /// Glue's own time at its last successful response. Marks expire by it, because signed requests do.
    pub(crate) fn answered_at(&self) -> u64 {
        self.answered_at.load(Ordering::Relaxed)
    }

    /// Checks that the rows of a table may be read from its files.
    ///
    /// # Errors
    /// If Lake Formation governs the table, and the connection does not allow bypassing it.
    pub fn check_lake_formation(&self, table: &GlueTable) -> Result<(), Failure> {
        if table.is_registered_with_lake_formation != Some(true) || self.config.bypass_lake_formation {
            return Ok(());
        }
        Err(Failure::permanent(Problem::new(
            Code::SourceUnreadable,
            "The table is registered with Lake Formation",
            "Skein reads its files, so the new table would have the rows and columns that filters hide",
            "Set up the same filters for the new table, then write bypassLakeFormation: true in the connection \
             (under `glue` if its kind is iceberg)",
        )))
    }

    /// Calls an operation.
    pub fn call<T: DeserializeOwned>(&self, operation: &'static str, mut body: Value) -> Result<T, GlueError> {
        if let Some(id) = &self.config.catalog_id {
            body["CatalogId"] = id.as_str().into();
        }
        let sent = self.runtime.wait(self.send_with_retries(operation, &body));
        let sent = sent.map_err(|error| GlueError::new(operation, FailureCause::Unavailable, error.to_string()))?;
        sent.map_err(|error| match body["DatabaseName"].as_str() {
            Some(database) => GlueError { why: format!("in the database {database}: {}", error.why), ..error },
            None => error,
        })
    }

    /// Repeats a throttled call, a read without a clear response, and once a call whose keys can be replaced.
    async fn send_with_retries<T: DeserializeOwned>(
        &self,
        operation: &'static str,
        body: &Value,
    ) -> Result<T, GlueError> {
        let link = self.link.get_or_init(|| {
            let signer = AwsSigner::new("glue", self.config.region.as_deref(), &self.storage)?;
            let client = outgoing::client(&signer.authorities).build().map_err(|error| sentence(&error))?;
            Ok((client, signer))
        });
        let (client, signer) = link.as_ref().map_err(|why| GlueError::new(operation, FailureCause::Rejected, why))?;
        let mut retries = Retries::default();
        let mut may_renew = true;
        loop {
            let error = match self.send(client, signer, operation, body).await {
                Ok(answer) => return Ok(answer),
                Err(error) => error,
            };
            let repeats = match error.cause {
                FailureCause::Throttled => retries.back_off().await,
                FailureCause::Credentials if std::mem::take(&mut may_renew) => {
                    let refused = error.signed_with.as_deref().cloned();
                    signer.renew(refused).await.map_err(|error| GlueError::new(operation, error.cause, error.why))?
                }
                cause => cause.is_uncertain() && is_read(operation) && retries.back_off().await,
            };
            if !repeats {
                return Err(error);
            }
        }
    }

    async fn send<T: DeserializeOwned>(
        &self,
        client: &reqwest::Client,
        signer: &AwsSigner,
        operation: &'static str,
        body: &Value,
    ) -> Result<T, GlueError> {
        let unusable = |why: String| GlueError::new(operation, FailureCause::Rejected, why);
        let failed =
            |error: reqwest::Error| GlueError::new(operation, FailureCause::of_request(&error), sentence(&error));
        let request = client
            .post(self.config.endpoint.clone().unwrap_or_else(|| signer.endpoint()))
            .header("content-type", "application/x-amz-json-1.1")
            .header("x-amz-target", format!("AWSGlue.{operation}"))
            .body(body.to_string());
        let mut request = request.build().map_err(failed)?;
        let keys =
            signer.sign(&mut request).await.map_err(|error| GlueError::new(operation, error.cause, error.why))?;
        let response = client.execute(request).await.map_err(failed)?;
        let status = response.status();
        let date = outgoing::date_of(&response);
        let too_long = || unusable(format!("its response exceeds {} bytes", outgoing::MAX_ANSWER_BYTES));
        let body = outgoing::body_of(response).await.map_err(failed)?.ok_or_else(too_long)?;
        if status.is_success() {
            // AWS always sends a date, but an emulator may not.
            self.answered_at.store(date.unwrap_or_else(now_millis), Ordering::Relaxed);
            return serde_json::from_slice(if body.is_empty() { b"{}" } else { &body })
                .map_err(|error| unusable(format!("its response cannot be read: {error}")));
        }
        let error = GlueError::of_response(operation, status, &keys.secrets().hide(&String::from_utf8_lossy(&body)));
        Err(GlueError { signed_with: Some(Box::new(keys)), ..error })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_with_a_server_error_stays_uncertain() {
        let body = r#"{"__type": "ServiceUnavailable"}"#;
        let cause = |operation| GlueError::of_response(operation, StatusCode::SERVICE_UNAVAILABLE, body).cause;
        assert_eq!(cause("DeleteTable"), FailureCause::Down);
        assert_eq!(cause("GetTable"), FailureCause::Throttled);
    }

    #[test]
    fn only_the_start_of_a_message_names_lake_formation() {
        let advice = |message: &str| {
            let body = serde_json::json!({"__type": ACCESS_DENIED, "Message": message}).to_string();
            Failure::from(GlueError::of_response("GetTable", StatusCode::BAD_REQUEST, &body)).problem.next
        };
        assert!(advice("Insufficient Lake Formation permission(s) on orders").contains("in Lake Formation"));
        assert!(advice("me is not authorized on table/db/Lake Formation").contains("glue:GetTable"));
    }
}
