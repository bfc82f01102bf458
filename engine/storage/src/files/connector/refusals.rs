//! Gives a store's response its refusal, by the status and the error code. An unknown code is never a refusal, because some stores
//! also report a full quota with the status 400 or 403.

use std::error::Error;

use bytes::Bytes;
use hyper::header::CONTENT_TYPE;
use hyper::{Method, StatusCode};
use object_store::client::{HttpError, HttpErrorKind, HttpRequest, HttpResponse};

use super::{error_field, header};
use crate::classify::FailureCause;
use crate::failure::sentence;
use crate::files::environment::Cloud;
use crate::files::store_errors::Archived;
use crate::refusal::{RefusalReason, cause_in};

const ARCHIVED: &[&str] = &["InvalidObjectState", "BlobArchived"];
const NO_BUCKET: &[&str] = &["NoSuchBucket", "InvalidBucketName", "ContainerNotFound", "FilesystemNotFound"];
const WRONG_REGION: &[&str] =
    &["AuthorizationHeaderMalformed", "IllegalLocationConstraintException", "InvalidRegion", "InvalidRegionName"];
const DENIED: &[&str] = &[
    "AccessDenied",
    "AllAccessDisabled",
    "AuthorizationFailure",
    "AuthorizationPermissionMismatch",
    "AuthorizationResourceTypeMismatch",
    "InsufficientAccountPermissions",
];
const UNUSABLE_KEY: &[&str] = &[
    "KMS.AccessDeniedException",
    "KMS.DisabledException",
    "KMS.NotFoundException",
    "KMS.KMSInvalidStateException",
    "KeyVaultEncryptionKeyNotFound",
];

/// A request, by the right that it needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    List,
    Read,
    Head,
    Write,
    WriteInParts,
    Delete,
    /// Asks an identity service for a token.
    LogIn,
}

impl Operation {
    pub(super) fn of(request: &HttpRequest) -> Self {
        let query = request.uri().query().unwrap_or_default();
        let has = |start: &str| query.split('&').any(|pair| pair.starts_with(start));
        let is_form =
            request.headers().get(CONTENT_TYPE).is_some_and(|kind| kind == "application/x-www-form-urlencoded");
        match *request.method() {
            Method::GET if has("list-type=") || has("comp=list") => Self::List,
            Method::GET => Self::Read,
            Method::HEAD => Self::Head,
            Method::POST if is_form || has("Action=") => Self::LogIn,
            Method::POST if has("delete") || has("comp=batch") => Self::Delete,
            _ if has("uploads") || has("uploadId=") => Self::WriteInParts,
            Method::DELETE => Self::Delete,
            _ => Self::Write,
        }
    }

    /// S3 has one code for a denied object and a denied key of KMS. Its own message, which is quoted, tells which it is.
    fn denied(self, cloud: Cloud) -> RefusalReason {
        let right = match (cloud, self) {
            (_, Self::LogIn) => return RefusalReason::Credentials { settings: credential_settings(cloud) },
            (Cloud::Aws, Self::List) => "s3:ListBucket",
            (Cloud::Aws, Self::Read | Self::Head) => {
                "s3:GetObject, kms:Decrypt with SSE-KMS, and s3:ListBucket if the object is missing"
            }
            (Cloud::Aws, Self::Write) => "s3:PutObject, and kms:GenerateDataKey with SSE-KMS",
            (Cloud::Aws, Self::WriteInParts) => "s3:PutObject, and kms:GenerateDataKey and kms:Decrypt with SSE-KMS",
            (Cloud::Aws, Self::Delete) => "s3:DeleteObject",
            (Cloud::Google, Self::List) => "storage.objects.list",
            (Cloud::Google, Self::Read | Self::Head) => "storage.objects.get",
            (Cloud::Google, Self::Write) => "storage.objects.create",
            (Cloud::Google, Self::WriteInParts) => "storage.objects.create and storage.multipartUploads.create",
            (Cloud::Google, Self::Delete) => "storage.objects.delete",
            (Cloud::Azure, Self::List | Self::Read | Self::Head) => {
                "the role Storage Blob Data Reader, and access through the account's firewall"
            }
            (Cloud::Azure, Self::Write | Self::WriteInParts | Self::Delete) => {
                "the role Storage Blob Data Contributor, and access through the account's firewall"
            }
        };
        RefusalReason::Denied { right, is_s3: cloud == Cloud::Aws }
    }
}

fn credential_settings(cloud: Cloud) -> &'static str {
    match cloud {
        Cloud::Aws => "aws_access_key_id, aws_secret_access_key and aws_session_token",
        Cloud::Azure => "azure_storage_account_key, azure_storage_sas_key or azure_client_secret",
        Cloud::Google => "google_service_account",
    }
}

fn unusable_key(cloud: Cloud) -> RefusalReason {
    let right = match cloud {
        Cloud::Aws => "kms:Decrypt, and kms:GenerateDataKey for writing",
        Cloud::Azure | Cloud::Google => "the storage service's access to that key",
    };
    RefusalReason::EncryptionKey { right }
}

fn reason_of(root: &str, operation: Operation, status: StatusCode, code: Option<&str>) -> Option<RefusalReason> {
    let cloud = Cloud::of_root(root);
    let cause = FailureCause::of_http(status.as_u16(), code.unwrap_or_default());
    if let Some(reason) = RefusalReason::of(cause, credential_settings(cloud)) {
        return Some(reason);
    }
    let is_write = matches!(operation, Operation::Write | Operation::WriteInParts);
    Some(match (status.as_u16(), code) {
        (501, _) if cloud == Cloud::Aws && is_write => RefusalReason::Unsupported,
        // The response to a HEAD request has no body for the code SlowDown.
        (503, None) if operation == Operation::Head => RefusalReason::Throttled,
        (408 | 500.., _) => return None,
        (301, _) => RefusalReason::Endpoint,
        // OAuth answers in JSON, and has no passing error with this status.
        (400, None) if operation == Operation::LogIn => operation.denied(cloud),
        // S3 answers so for a missing key without the right to list. `Object::explain` finds the reason.
        (403, None) if cloud == Cloud::Aws && operation == Operation::Head => return None,
        (403, None) => operation.denied(cloud),
        (_, Some(code)) if DENIED.contains(&code) => operation.denied(cloud),
        (_, Some(code)) if WRONG_REGION.contains(&code) => RefusalReason::Endpoint,
        (_, Some(code)) if NO_BUCKET.contains(&code) => RefusalReason::NoBucket(root.to_owned()),
        (_, Some(code)) if UNUSABLE_KEY.contains(&code) => unusable_key(cloud),
        (403, Some(_)) if operation == Operation::Head => operation.denied(cloud),
        _ => return None,
    })
}

pub(super) fn without_retry(error: impl Error + Send + Sync + 'static) -> HttpError {
    HttpError::new(HttpErrorKind::Unknown, error)
}

/// Passes a failed response on to the library, unless it is a refusal.
pub(super) async fn unless_refused(
    root: &str,
    operation: Operation,
    response: HttpResponse,
) -> Result<HttpResponse, HttpError> {
    let status = response.status();
    let (head, body) = response.into_parts();
    let body = match body.bytes().await {
        // The library retries these even if their bodies are cut.
        Err(_) if status.is_server_error() => Bytes::new(),
        body => body?,
    };
    let response = HttpResponse::from_parts(head, body.clone().into());
    let code = header(&response, "x-ms-error-code").map(str::to_owned).or_else(|| error_field(&body, "Code"));
    if code.as_deref().is_some_and(|code| ARCHIVED.contains(&code)) {
        return Err(without_retry(Archived));
    }
    let Some(reason) = reason_of(root, operation, status, code.as_deref()) else { return Ok(response) };
    let mut said = vec![status.to_string()];
    if let Some(code) = code {
        said.push(code);
        said.extend(error_field(&body, "Details").or_else(|| error_field(&body, "Message")));
    } else if !body.is_empty() {
        said.push(String::from_utf8_lossy(&body).into_owned());
    }
    Err(without_retry(reason.with(said.join(": "))))
}

/// The refusal behind a request that got no usable response, or else the same error.
pub(super) fn of_transport(error: HttpError) -> HttpError {
    let reason = match cause_in::<rustls::Error>(&error) {
        Some(rustls::Error::InvalidCertificate(_)) => RefusalReason::Certificate,
        // The port speaks plain HTTP.
        Some(rustls::Error::InvalidMessage(_)) if error.kind() == HttpErrorKind::Connect => RefusalReason::Endpoint,
        _ if cause_in::<reqwest::Error>(&error).is_some_and(reqwest::Error::is_redirect) => RefusalReason::Endpoint,
        _ => return error,
    };
    without_retry(reason.with(sentence(&error)))
}

/// Google decompresses objects of some content types even for a client that accepts gzip.
pub(super) fn check_encoding(response: &HttpResponse, has_range: bool) -> Result<(), HttpError> {
    let Some(stored) = header(response, "x-goog-stored-content-encoding") else { return Ok(()) };
    let sent = header(response, "content-encoding").unwrap_or("identity");
    let ignores_range = has_range && response.status() != StatusCode::PARTIAL_CONTENT;
    let is_changed = if stored == "gzip" { sent != "gzip" || ignores_range } else { sent == "gzip" };
    if is_changed {
        return Err(without_retry(RefusalReason::Transcoded.with(format!("stored as {stored}, sent as {sent}"))));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reason(root: &str, request: &str, status: u16, code: Option<&str>) -> Option<RefusalReason> {
        let (method, uri) = request.split_once(' ').unwrap();
        let request = hyper::Request::builder().method(method).uri(uri).body(String::new().into()).unwrap();
        reason_of(root, Operation::of(&request), StatusCode::from_u16(status).unwrap(), code)
    }

    #[test]
    fn a_refusal_names_its_setting_or_right() {
        for (root, request, status, code, named) in [
            ("s3://b", "GET /b?list-type=2", 403, "AccessDenied", "needs s3:ListBucket"),
            ("s3://b", "GET /b/k", 403, "AccessDenied", "needs s3:GetObject"),
            ("s3://b", "PUT /b/k", 403, "AccessDenied", "needs s3:PutObject"),
            ("s3://b", "PUT /b/k?uploadId=1", 403, "AccessDenied", "kms:Decrypt"),
            ("s3://b", "DELETE /b/k", 403, "AccessDenied", "s3:DeleteObject"),
            ("s3://b", "GET /b/k", 400, "KMS.DisabledException", "encryption key"),
            ("s3://b", "GET /b/k", 403, "SignatureDoesNotMatch", "aws_secret_access_key"),
            ("s3://b", "POST /?Action=A", 403, "AccessDenied", "credentials"),
            ("s3://b", "PUT /b/k", 404, "NoSuchBucket", "s3://b does not exist"),
            ("s3://b", "PUT /b/k", 501, "NotImplemented", "aws_conditional_put"),
            ("gs://b", "GET /b?list-type=2", 403, "AccessDenied", "storage.objects.list"),
            ("gs://b", "POST /b/k?uploads=", 403, "AccessDenied", "storage.multipartUploads.create"),
            ("gs://b", "GET /b/k", 401, "AuthenticationRequired", "google_service_account"),
            ("az://b", "GET /b?comp=list", 403, "AuthorizationPermissionMismatch", "Data Reader"),
            ("az://b", "POST /b?comp=batch", 403, "AuthorizationFailure", "Data Contributor"),
            ("az://b", "HEAD /b/k", 403, "AuthenticationFailed", "azure_storage_account_key"),
        ] {
            let said = reason(root, request, status, Some(code)).unwrap().to_string();
            assert!(said.contains(named), "{request} {code}: {said}");
        }
    }

    #[test]
    fn throttling_is_known_by_its_code_or_status() {
        for (request, status, code) in [
            ("PUT /b/k", 503, Some("SlowDown")),
            ("HEAD /b/k", 503, None),
            ("GET /b/k", 429, None),
            ("GET /b/k", 400, Some("KMS.ThrottlingException")),
        ] {
            assert_eq!(reason("s3://b", request, status, code), Some(RefusalReason::Throttled), "{status} {code:?}");
        }
    }

    #[test]
    fn a_failing_store_a_full_one_and_a_missing_key_are_no_refusals() {
        for (status, code) in [
            (500, Some("InternalError")),
            (503, None),
            (400, Some("RequestTimeout")),
            (403, Some("QuotaExceeded")),
            (404, Some("NoSuchKey")),
            (404, None),
            (412, Some("PreconditionFailed")),
        ] {
            assert_eq!(reason("s3://b", "PUT /b/k", status, code), None, "{status} {code:?}");
        }
    }
}
