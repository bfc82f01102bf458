//! Temporary AWS keys from STS, a container's endpoint or a program, renewed before they expire.

use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use async_trait::async_trait;
use object_store::CredentialProvider;
use object_store::aws::{AwsCredential, AwsCredentialProvider};
use serde::Deserialize;
use skein_model::secret::Secret;
use skein_trust::Authorities;
use tokio::process::Command;
use tokio::sync::Mutex;

use super::{AwsSigner, check_fits_headers};
use crate::failure::sentence;
use crate::files::environment::profile::{AwsRole, KeyProgram};
use crate::files::store_errors::generic;
use crate::outgoing;
use crate::refusal::RefusalReason;

/// The longest session that a role may get from another role. Keys without an expiry are kept as long.
const SESSION: Duration = Duration::from_secs(3_600);
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(60);
/// Characters of a program's standard error that an error quotes.
const QUOTED_CHARACTERS: usize = 400;

type IssuerError = Box<dyn std::error::Error + Send + Sync>;

#[derive(Debug)]
pub(super) enum KeyIssuer {
    Sts { role: AwsRole, signer: AwsSigner, endpoint: String },
    Container { uri: String, token: Option<Secret>, authorities: Authorities },
    Program(KeyProgram),
}

#[derive(Debug)]
struct IssuedKeys {
    credential: Arc<AwsCredential>,
    /// By the wall clock, which goes on while a laptop sleeps.
    renew_at: SystemTime,
}

impl IssuedKeys {
    fn new(credential: AwsCredential, now: SystemTime, lifetime: Duration) -> Result<Self, String> {
        check_fits_headers(&credential)?;
        Ok(Self { credential: Arc::new(credential), renew_at: now + lifetime * 3 / 4 })
    }
}

impl KeyIssuer {
    pub(super) fn into_provider(self) -> AwsCredentialProvider {
        Arc::new(RenewedKeys { issuer: self, held: Mutex::default() })
    }

    async fn issue(&self) -> Result<IssuedKeys, IssuerError> {
        let issued = match self {
            Self::Sts { role, signer, endpoint } => {
                IssuedKeys::new(assume(role, signer, endpoint).await?, SystemTime::now(), SESSION)
            }
            Self::Container { uri, token, authorities } => {
                let issued = ask_container(uri, token.as_ref(), authorities).await;
                issued.map_err(|why| format!("the container's credentials endpoint gave no keys: {why}"))
            }
            Self::Program(program) => {
                let issued = run(program).await.and_then(|printed| printed_keys(&printed, SystemTime::now()));
                issued.map_err(|why| program.failure(&why))
            }
        };
        Ok(issued?)
    }
}

#[derive(Debug)]
struct RenewedKeys {
    issuer: KeyIssuer,
    held: Mutex<Option<IssuedKeys>>,
}

#[async_trait]
impl CredentialProvider for RenewedKeys {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let mut held = self.held.lock().await;
        if let Some(keys) = held.as_ref().filter(|keys| SystemTime::now() < keys.renew_at) {
            return Ok(Arc::clone(&keys.credential));
        }
        let keys = self.issuer.issue().await.map_err(|why| generic("credentials", why))?;
        Ok(Arc::clone(&held.insert(keys).credential))
    }
}

async fn assume(role: &AwsRole, signer: &AwsSigner, endpoint: &str) -> Result<AwsCredential, IssuerError> {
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
    let secrets = signer.sign(&mut request).await.map_err(about_role)?;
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
            if status != reqwest::StatusCode::FORBIDDEN {
                return Err(why.into());
            }
            let settings = "aws_assume_role_arn or a profile's role, which needs sts:AssumeRole";
            Err(RefusalReason::Credentials { settings }.with(why).into())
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
    let mut command = Command::new(words[0]);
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
