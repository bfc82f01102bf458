//! Temporary AWS keys from STS, a container's endpoint or a program, renewed before they expire and when they are refused.
//!
//! A program may be slow or ask for a second factor. So only the node's own process runs it, and its workers ask the node.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use async_trait::async_trait;
use object_store::CredentialProvider;
use object_store::aws::{AwsCredential, AwsCredentialProvider};
use serde::{Deserialize, Serialize};
use skein_model::secret::Secret;
use skein_trust::Authorities;
use tokio::sync::Mutex;

use super::{AwsSigner, check_fits_headers};
use crate::classify::{FailureCause, ServiceError};
use crate::failure::{cause_of, sentence};
use crate::files::connector::KeyName;
use crate::files::environment::key_program;
use crate::files::environment::profile::{AwsRole, KeyProgram};
use crate::files::store_errors::generic;
use crate::outgoing;
use crate::refusal::RefusalReason;
use crate::threads::lock;

/// The longest session that a role may get from another role. Keys without an expiry are kept as long.
const SESSION: Duration = Duration::from_secs(3_600);
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(60);
/// Characters of a program's standard error that an error quotes.
const QUOTED_CHARACTERS: usize = 400;
/// An issuer that has repeated refused keys is not asked again for so long, however many requests fail meanwhile.
const ASK_AGAIN: Duration = Duration::from_secs(5);

type IssuerError = Box<dyn std::error::Error + Send + Sync>;
type AskNode = Box<dyn Fn(KeyRequest) -> Result<IssuedKeys, String> + Send + Sync>;

/// The keys of programs by their profiles. All clients of the process share them.
static PROGRAMS: std::sync::Mutex<BTreeMap<String, Arc<RenewedKeys>>> = std::sync::Mutex::new(BTreeMap::new());
/// Set only in a worker.
static NODE: OnceLock<AskNode> = OnceLock::new();

/// A worker's request for the keys that a profile's program prints. It cannot name a command.
#[derive(Debug, Serialize, Deserialize)]
pub struct KeyRequest {
    profile: String,
    refused: Option<KeyName>,
}

impl KeyRequest {
    /// Makes this process a worker, which calls `ask` instead of running programs. `ask` may block.
    pub fn send_with(ask: impl Fn(Self) -> Result<IssuedKeys, String> + Send + Sync + 'static) {
        NODE.get_or_init(|| Box::new(ask));
    }

    /// The node's answer. The program runs only if the node's own keys are old or refused.
    pub async fn answer(self) -> Result<IssuedKeys, String> {
        let program = of_program(&key_program(&self.profile)?);
        program.keys(self.refused).await.map_err(|error| error.to_string())
    }
}

pub(super) fn of_program(program: &KeyProgram) -> Arc<RenewedKeys> {
    let new = || Arc::new(RenewedKeys { issuer: KeyIssuer::Program(program.clone()), held: Mutex::default() });
    Arc::clone(lock(&PROGRAMS).entry(program.profile().to_owned()).or_insert_with(new))
}

#[derive(Debug)]
pub(super) enum KeyIssuer {
    Sts { role: AwsRole, signer: AwsSigner, endpoint: String },
    Container { uri: String, token: Option<Secret>, authorities: Authorities },
    Program(KeyProgram),
}

/// Temporary keys, and when to renew them.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct IssuedKeys {
    name: KeyName,
    secret_key: Secret,
    /// By the wall clock, which goes on while a laptop sleeps.
    renew_at: SystemTime,
    /// A refusal before this time does not renew them.
    keep_until: SystemTime,
}

impl IssuedKeys {
    fn new(credential: AwsCredential, now: SystemTime, lifetime: Duration) -> Result<Self, String> {
        check_fits_headers(&credential)?;
        Ok(Self {
            name: KeyName::of(&credential),
            secret_key: Secret::new(credential.secret_key),
            renew_at: now + lifetime * 3 / 4,
            keep_until: UNIX_EPOCH,
        })
    }
}

impl KeyIssuer {
    pub(super) fn into_provider(self) -> AwsCredentialProvider {
        Arc::new(RenewedKeys { issuer: self, held: Mutex::default() })
    }

    async fn issue(&self, refused: Option<KeyName>) -> Result<IssuedKeys, IssuerError> {
        let issued = match self {
            Self::Sts { role, signer, endpoint } => {
                let mut signed_with = None;
                let mut assumed = assume(role, signer, endpoint, &mut signed_with).await;
                let is_refused = assumed.as_ref().is_err_and(|error| cause_of(&**error) == FailureCause::Credentials);
                if is_refused && signer.renew(signed_with.take()).await? {
                    assumed = assume(role, signer, endpoint, &mut signed_with).await;
                }
                IssuedKeys::new(assumed?, SystemTime::now(), SESSION)
            }
            Self::Container { uri, token, authorities } => {
                let issued = ask_container(uri, token.as_ref(), authorities).await;
                issued.map_err(|why| format!("the container's credentials endpoint gave no keys: {why}"))
            }
            Self::Program(program) => {
                if let Some(ask_node) = NODE.get() {
                    let request = KeyRequest { profile: program.profile().to_owned(), refused };
                    return Ok(tokio::task::spawn_blocking(move || ask_node(request)).await??);
                }
                let issued = run(program).await.and_then(|printed| printed_keys(&printed, SystemTime::now()));
                issued.map_err(|why| program.failure(&why))
            }
        };
        Ok(issued?)
    }
}

#[derive(Debug)]
pub(super) struct RenewedKeys {
    issuer: KeyIssuer,
    held: Mutex<Option<IssuedKeys>>,
}

impl RenewedKeys {
    async fn keys(&self, refused: Option<KeyName>) -> Result<IssuedKeys, IssuerError> {
        let mut held = self.held.lock().await;
        let is_refused = |keys: &IssuedKeys| refused.as_ref() == Some(&keys.name);
        let now = SystemTime::now();
        if let Some(keys) = &*held
            && now < keys.renew_at
            && (!is_refused(keys) || now < keys.keep_until)
        {
            return Ok(keys.clone());
        }
        let mut keys = self.issuer.issue(refused.clone()).await?;
        if is_refused(&keys) {
            keys.keep_until = SystemTime::now() + ASK_AGAIN;
        }
        Ok(held.insert(keys).clone())
    }
}

#[async_trait]
impl CredentialProvider for RenewedKeys {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let keys = self.keys(KeyName::refused()).await.map_err(|why| generic("credentials", why))?;
        Ok(Arc::new(AwsCredential {
            key_id: keys.name.id,
            secret_key: keys.secret_key.expose().to_owned(),
            token: keys.name.token.map(|token| token.expose().to_owned()),
        }))
    }
}

/// Leaves the keys of its request in `signed_with`, so that the caller can replace them after a refusal.
async fn assume(
    role: &AwsRole,
    signer: &AwsSigner,
    endpoint: &str,
    signed_with: &mut Option<KeyName>,
) -> Result<AwsCredential, IssuerError> {
    let seconds = SESSION.as_secs().to_string();
    let mut form = vec![
        ("Action", "AssumeRole"),
        ("Version", "2011-06-15"),
        ("RoleArn", &role.arn),
        ("RoleSessionName", role.session_name.as_deref().unwrap_or("skein")),
        ("DurationSeconds", &seconds),
    ];
    form.extend(role.external_id.as_deref().map(|id| ("ExternalId", id)));
    let about_role = |why: String| format!("{} cannot be assumed: {why}", role.arn);
    let failed = |error: reqwest::Error| about_role(sentence(&error));
    let client = outgoing::client(&signer.authorities).build().map_err(failed)?;
    let mut request = client.post(endpoint).form(&form).build().map_err(failed)?;
    let signed = signer.sign(&mut request).await;
    let keys = signed.map_err(|error| ServiceError { cause: error.cause, why: about_role(error.why) })?;
    let secrets = signed_with.insert(keys).secrets();
    let response = client.execute(request).await.map_err(failed)?;
    let status = response.status();
    let body = outgoing::body_of(response).await.map_err(failed)?.unwrap_or_default();
    let text = String::from_utf8_lossy(&body);
    let document =
        roxmltree::Document::parse(&text).map_err(|_| about_role(format!("STS answered {status}, without XML")))?;
    let field = |name: &str| Some(document.descendants().find(|node| node.has_tag_name(name))?.text()?.to_owned());
    match (field("AccessKeyId"), field("SecretAccessKey")) {
        (Some(key_id), Some(secret_key)) => Ok(AwsCredential { key_id, secret_key, token: field("SessionToken") }),
        _ => {
            let why =
                about_role(secrets.hide(&format!("STS answered {status}: {}", field("Message").unwrap_or_default())));
            let cause = match FailureCause::of_http(status.as_u16(), &field("Code").unwrap_or_default()) {
                // The role is the connection's identity.
                FailureCause::Rejected if status == reqwest::StatusCode::FORBIDDEN => FailureCause::Credentials,
                cause => cause,
            };
            let settings = "aws_assume_role_arn or a profile's role, which needs sts:AssumeRole";
            match RefusalReason::of(cause, settings) {
                Some(reason) => Err(reason.with(why).into()),
                None => Err(why.into()),
            }
        }
    }
}

async fn ask_container(uri: &str, token: Option<&Secret>, authorities: &Authorities) -> Result<IssuedKeys, String> {
    let failed = |error: reqwest::Error| sentence(&error.without_url());
    // The endpoint is on this machine, and its token is not for a proxy.
    let mut request = outgoing::client(authorities).no_proxy().build().map_err(failed)?.get(uri);
    if let Some(token) = token {
        request = request.header(reqwest::header::AUTHORIZATION, token.expose());
    }
    let response = request.send().await.and_then(reqwest::Response::error_for_status).map_err(failed)?;
    let body = outgoing::body_of(response).await.map_err(failed)?.unwrap_or_default();
    let keys = serde_json::from_slice::<PrintedKeys>(&body);
    keys.map_err(|_| "its answer is not JSON with AccessKeyId and SecretAccessKey")?.issued(SystemTime::now())
}

/// The standard output of a program that has succeeded.
async fn run(program: &KeyProgram) -> Result<Vec<u8>, String> {
    let words = program.words();
    let mut command = crate::programs::command(words[0]);
    // A prompt on the terminal stops the whole process group, so the program gets its own.
    command.args(&words[1..]).stdin(Stdio::null()).process_group(0).kill_on_drop(true);
    let Ok(output) = tokio::time::timeout(PROGRAM_TIMEOUT, command.output()).await else {
        return Err(format!("it did not end within {} s, and may be waiting for input", PROGRAM_TIMEOUT.as_secs()));
    };
    let output = output.map_err(|error| format!("it cannot be started: {error}"))?;
    if !output.status.success() {
        let said: String = String::from_utf8_lossy(&output.stderr).trim().chars().take(QUOTED_CHARACTERS).collect();
        return Err(format!("it failed ({}): {said}", output.status));
    }
    Ok(output.stdout)
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct PrintedKeys {
    /// A container's endpoint sends none.
    version: Option<u32>,
    access_key_id: String,
    secret_access_key: String,
    #[serde(alias = "Token")]
    session_token: Option<String>,
    expiration: Option<String>,
}

/// Decodes the output of a `credential_process`. The decoder's own error is left out, because it could quote a key.
fn printed_keys(printed: &[u8], now: SystemTime) -> Result<IssuedKeys, String> {
    let Ok(keys @ PrintedKeys { version: Some(1), .. }) = serde_json::from_slice(printed) else {
        return Err("its output is not JSON with Version 1, AccessKeyId and SecretAccessKey".to_owned());
    };
    keys.issued(now)
}

impl PrintedKeys {
    fn issued(self, now: SystemTime) -> Result<IssuedKeys, String> {
        let lifetime = match self.expiration.as_deref() {
            None | Some("") => SESSION,
            Some(expiration) => {
                let end = expiration.parse::<chrono::DateTime<chrono::FixedOffset>>();
                let end = end.map_err(|_| "its Expiration is not a time such as 2030-01-31T12:00:00Z")?;
                let end = UNIX_EPOCH + Duration::from_secs(end.timestamp().max(0).unsigned_abs());
                end.duration_since(now).map_err(|_| format!("its keys expired at {expiration}"))?
            }
        };
        let token = self.session_token.filter(|token| !token.is_empty());
        let credential = AwsCredential { key_id: self.access_key_id, secret_key: self.secret_access_key, token };
        IssuedKeys::new(credential, now, lifetime)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn renewed_after(more: &str) -> Result<u64, String> {
        let now = humantime::parse_rfc3339("2030-01-01T00:00:00Z").unwrap();
        let printed = format!(r#"{{"Version": 1, "AccessKeyId": "a", "SecretAccessKey": "hidden", {more}}}"#);
        Ok(printed_keys(printed.as_bytes(), now)?.renew_at.duration_since(now).unwrap().as_secs())
    }

    #[test]
    fn printed_keys_are_renewed_before_they_expire_in_any_time_zone() {
        for end in ["00:20:00Z", "00:20:00.123456+00:00", "02:20:00+02:00"] {
            assert_eq!(renewed_after(&format!(r#""Expiration": "2030-01-01T{end}""#)), Ok(900));
        }
        assert_eq!(renewed_after(r#""Expiration": null"#), Ok(2_700));
    }

    #[tokio::test]
    async fn a_containers_endpoint_gives_keys_without_a_token_file() {
        use std::io::{BufRead, BufReader, Write};

        use crate::files::environment::{Cloud, Purpose, StoreSettings};

        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let uri = format!("http://{}/keys", listener.local_addr().unwrap());
        let endpoint = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let keys =
                r#"{"AccessKeyId": "a", "SecretAccessKey": "b", "Token": "c", "Expiration": "2999-01-01T00:00:00Z"}"#;
            write!(stream, "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{keys}", keys.len()).unwrap();
            head
        });
        let options = [
            ("aws_container_credentials_full_uri", uri.as_str()),
            ("aws_container_authorization_token", "pass"),
            // A client that ignored the container would still stay on loopback.
            ("aws_metadata_endpoint", "http://127.0.0.1:1"),
        ];
        let options = options.map(|(name, value)| (name.to_owned(), Secret::new(value))).into();
        let settings = StoreSettings::here(Cloud::Aws, &options, Purpose::Store).unwrap();
        let store = crate::files::aws::s3_builder("s3://lake", &settings, None).unwrap().build().unwrap();
        let keys = store.credentials().get_credential().await.unwrap();
        assert_eq!((keys.key_id.as_str(), keys.token.as_deref()), ("a", Some("c")));
        assert!(endpoint.join().unwrap().contains(&"authorization: pass".to_owned()));
    }

    /// The keys of a program that notes each of its runs in `runs`, and prints `token` as the shell expands it.
    fn program(profile: &str, runs: &std::path::Path, token: &str) -> AwsCredentialProvider {
        let keys = r#"{"Version": 1, "AccessKeyId": "a", "SecretAccessKey": "b", "SessionToken": "%s"}"#;
        let command = Secret::new(format!("echo >> '{}'; printf '{keys}' {token}", runs.display()));
        of_program(&KeyProgram::CredentialProcess { profile: profile.to_owned(), command })
    }

    #[tokio::test]
    async fn a_program_runs_once_for_all_clients_and_once_more_for_all_refusals() {
        for (profile, token, is_replaced) in [("changing", "$$", true), ("repeating", "same", false)] {
            let runs = tempfile::NamedTempFile::new().unwrap();
            let count = || std::fs::read(runs.path()).unwrap().len();
            let clients = [program(profile, runs.path(), token), program(profile, runs.path(), token)];
            let first = clients[0].get_credential().await.unwrap();
            assert_eq!(clients[1].get_credential().await.unwrap(), first);
            assert_eq!(count(), 1);
            for client in &clients {
                assert_eq!(KeyName::of(&first).replace(client).await.unwrap(), is_replaced);
            }
            assert_eq!(count(), 2);
        }
    }

    #[test]
    fn unusable_keys_are_refused_and_not_quoted() {
        for (more, why) in [
            (r#""Expiration": "2029-01-01T00:00:00Z""#, "expired"),
            (r#""Expiration": "hidden""#, "not a time"),
            (r#""SessionToken": "hidden\n""#, "line break"),
            ("hidden", "not JSON"),
        ] {
            let error = renewed_after(more).unwrap_err();
            assert!(error.contains(why) && !error.contains("hidden"), "{error}");
        }
    }
}
