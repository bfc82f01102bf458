//! A client of AWS Glue's Data Catalog. Every call blocks.

mod entries;
mod marks;
mod objects;
mod read;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use serde::de::DeserializeOwned;
use serde_json::Value;
use skein_engine_storage::failure::sentence;
use skein_engine_storage::files::AwsSigner;
use skein_engine_storage::io_runtime::IoRuntime;
use skein_engine_storage::outgoing;
use skein_model::connection::{GlueCatalog, StorageOptions};
use skein_model::data_plane::{Failure, Service};
use skein_model::problem::{Code, Problem};
use skein_model::shown::shortened;
use skein_model::time::backoff::Backoff;

pub use entries::GlueEntries;
pub(crate) use objects::GlueTable;

/// Glue's limit.
pub(crate) const MAX_NAME_CHARS: usize = 255;

/// How long a call is repeated here. The control plane retries later anyway.
const RETRY_FOR: Duration = Duration::from_secs(45);
const FIRST_BACKOFF: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_secs(5);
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
    cause: GlueCause,
    why: String,
}

#[derive(Debug, PartialEq, Eq)]
enum GlueCause {
    /// The configuration or the response cannot be used.
    Unusable,
    /// The request did not leave this node.
    NotSent,
    Throttled,
    /// The request may or may not have been carried out.
    Unclear,
    /// Glue refused it with this exception.
    Refused(String),
}

impl GlueError {
    /// Whether Glue refused the call with this exception.
    pub fn is(&self, exception: &str) -> bool {
        matches!(&self.cause, GlueCause::Refused(name) if name == exception)
    }
}

impl From<GlueError> for Failure {
    fn from(GlueError { operation, cause, why }: GlueError) -> Self {
        let problem =
            |next: &str| Problem::new(Code::CatalogUnavailable, format!("Glue's {operation} failed"), &why, next);
        let passing = "Check that the node can reach Glue, and the account's quotas; Skein retries automatically";
        match cause {
            GlueCause::Unclear if !is_read(operation) => Self::unknown(problem(passing)),
            GlueCause::Unclear => Self::transient(problem(passing)),
            GlueCause::NotSent | GlueCause::Throttled => Self::transient(problem(passing)).outage_of(Service::Target),
            GlueCause::Refused(name) if name == CONCURRENT || name.starts_with("ExpiredToken") => {
                Self::transient(problem(passing))
            }
            // It does not count as "not found": the name may be taken by a table that the identity cannot see.
            GlueCause::Refused(name) if name == ACCESS_DENIED && why.contains("Lake Formation") => {
                Self::permanent(problem(
                    "Grant the permission in Lake Formation. It also denies names that do not exist, \
                     so create a target's database first, and grant CREATE_TABLE and DESCRIBE on it",
                ))
            }
            GlueCause::Refused(_) | GlueCause::Unusable => Self::permanent(problem(&format!(
                "Check the connection's region and catalogId, and that its identity is allowed glue:{operation}; \
                 `skein connections check` names the identity"
            ))),
        }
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

    /// Calls an operation. A throttled call is repeated, and so is a read without a clear response.
    pub fn call<T: DeserializeOwned>(&self, operation: &'static str, mut body: Value) -> Result<T, GlueError> {
        if let Some(id) = &self.config.catalog_id {
            body["CatalogId"] = id.as_str().into();
        }
        let began = Instant::now();
        let mut retries = 0;
        loop {
            let sent = self.runtime.wait(self.send(operation, &body));
            let (cause, why) = match sent.unwrap_or_else(|error| Err((GlueCause::NotSent, error.to_string()))) {
                Ok(answer) => return Ok(answer),
                Err(failed) => failed,
            };
            let may_repeat = cause == GlueCause::Throttled || (cause == GlueCause::Unclear && is_read(operation));
            if !may_repeat || began.elapsed() > RETRY_FOR {
                let why = match body["DatabaseName"].as_str() {
                    Some(database) => format!("in the database {database}: {why}"),
                    None => why,
                };
                return Err(GlueError { operation, cause, why });
            }
            let (random, _) = uuid::Uuid::new_v4().as_u64_pair();
            let millis = Backoff::new(FIRST_BACKOFF, MAX_BACKOFF).jittered_millis(retries, random);
            std::thread::sleep(Duration::from_millis(millis));
            retries += 1;
        }
    }

    async fn send<T: DeserializeOwned>(&self, operation: &str, body: &Value) -> Result<T, (GlueCause, String)> {
        let link = self.link.get_or_init(|| {
            let signer = AwsSigner::new("glue", self.config.region.as_deref(), &self.storage)?;
            let client = outgoing::client(&signer.authorities).build().map_err(|error| sentence(&error))?;
            Ok((client, signer))
        });
        let (client, signer) = link.as_ref().map_err(|why| (GlueCause::Unusable, why.clone()))?;
        let failed = |error: reqwest::Error| {
            (
                if error.is_connect() || error.is_builder() { GlueCause::NotSent } else { GlueCause::Unclear },
                sentence(&error),
            )
        };
        let request = client
            .post(self.config.endpoint.clone().unwrap_or_else(|| signer.endpoint()))
            .header("content-type", "application/x-amz-json-1.1")
            .header("x-amz-target", format!("AWSGlue.{operation}"))
            .body(body.to_string());
        let mut request = request.build().map_err(failed)?;
        let secrets = signer.sign(&mut request).await.map_err(|why| (GlueCause::NotSent, why))?;
        let response = client.execute(request).await.map_err(failed)?;
        let status = response.status();
        let date = outgoing::date_of(&response);
        let too_long = || (GlueCause::Unusable, format!("its response exceeds {} bytes", outgoing::MAX_ANSWER_BYTES));
        let body = outgoing::body_of(response).await.map_err(failed)?.ok_or_else(too_long)?;
        if status.is_success() {
            // AWS always sends a date, but an emulator may not.
            self.answered_at.store(date.unwrap_or_else(now_millis), Ordering::Relaxed);
            return serde_json::from_slice(if body.is_empty() { b"{}" } else { &body })
                .map_err(|error| (GlueCause::Unusable, format!("its response cannot be read: {error}")));
        }
        let (cause, said) = refusal(status.as_u16(), &body);
        Err((cause, format!("{status}: {}", shortened(&secrets.hide(&said), SHOWN_CHARS))))
    }
}

/// Glue answers 400 to throttling and to its own faults too, so the exception's name decides.
fn refusal(status: u16, body: &[u8]) -> (GlueCause, String) {
    let error: Value = serde_json::from_slice(body).unwrap_or_default();
    let name = error["__type"].as_str().and_then(|name| name.rsplit('#').next()).unwrap_or_default();
    let message = error["Message"].as_str().or(error["message"].as_str());
    let said = message.map_or_else(|| String::from_utf8_lossy(body).into_owned(), |text| format!("{name}: {text}"));
    let cause = match (name, status) {
        ("ThrottlingException", _) | (_, 429) => GlueCause::Throttled,
        ("InternalServiceException" | "OperationTimeoutException", _) | (_, 408 | 500..) => GlueCause::Unclear,
        _ => GlueCause::Refused(name.to_owned()),
    };
    (cause, said)
}
