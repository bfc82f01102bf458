//! Sends each caller only the values that its release knows. `skein_protocol::api::compatibility` says which those are.

use std::sync::{Arc, LazyLock, OnceLock};

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE, USER_AGENT};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures::TryStreamExt;
use schemars::{Schema, SchemaGenerator};
use skein_model::problem::{Code, Problem};
use skein_protocol::api::compatibility::{API_VERSION_HEADER, ApiVersion, Downgrade, Shape};
use skein_protocol::api::{EVENT_STREAM, Event, ProblemDocument};

use crate::error::{ApiError, PROBLEM_MEDIA_TYPE};
use crate::request::headers::JSON_LINES;

/// What precedes the JSON of a server-sent event.
const EVENT_DATA: &str = "data: ";

static PROBLEMS: LazyLock<Arc<AnswerType>> =
    LazyLock::new(|| AnswerType::new(SchemaGenerator::subschema_for::<ProblemDocument>));
static EVENTS: LazyLock<Arc<AnswerType>> = LazyLock::new(|| AnswerType::new(SchemaGenerator::subschema_for::<Event>));

/// Marks a request of the command line of 0.3 or 0.4, which computes the hashes of plans itself. It has the release whose values the
/// caller gets.
#[derive(Debug, Clone, Copy)]
pub struct HashingClient(pub(crate) ApiVersion);

/// Marks a request of a caller that does not announce 0.5, and so expects a plan to list its files itself.
#[derive(Debug, Clone, Copy)]
pub struct InlineClient;

/// Marks a request of a caller that does not announce 0.6, and so knows nothing of pending versions of policies.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PlansOnlyClient {
    pub(crate) is_command_line: bool,
}

/// The type of a route's documents. Its schema is generated when the first of them has to be changed.
pub(crate) struct AnswerType {
    schema_of: fn(&mut SchemaGenerator) -> Schema,
    shape: OnceLock<Shape>,
}

impl AnswerType {
    pub(crate) fn new(schema_of: fn(&mut SchemaGenerator) -> Schema) -> Arc<Self> {
        Arc::new(Self { schema_of, shape: OnceLock::new() })
    }

    /// Rewrites whole lines, of which those that begin with `prefix` hold one document each.
    fn downgraded(&self, downgrade: Downgrade, prefix: &str, lines: Bytes) -> Bytes {
        let Some(text) = str::from_utf8(&lines).ok().filter(|text| downgrade.may_change(text)) else { return lines };
        let shape = self.shape.get_or_init(|| Shape::new(self.schema_of));
        let mut rewritten = String::with_capacity(text.len());
        for line in text.split_inclusive('\n') {
            let json = line.strip_prefix(prefix).map(str::trim_end).filter(|json| downgrade.may_change(json));
            match json.map(|json| downgrade.apply(shape, json)) {
                Some(Ok(Some(changed))) => rewritten.extend([prefix, &changed, &line[line.trim_end().len()..]]),
                Some(Ok(None)) | None => rewritten.push_str(line),
                Some(Err(error)) => {
                    tracing::warn!(%error, "an answer could not be rewritten for an earlier release");
                    rewritten.push_str(line);
                }
            }
        }
        rewritten.into()
    }
}

/// Rewrites the answers of a route, whose documents are of the type `answers`, for the caller's release.
pub(crate) async fn adapt(
    State(answers): State<Option<Arc<AnswerType>>>,
    mut request: Request,
    next: Next,
) -> Response {
    let version = match announced(&request) {
        Ok(version) => version,
        Err(error) => return error.into_response(),
    };
    if command_line(&request).is_some_and(|named| named < ApiVersion::V0_5) {
        request.extensions_mut().insert(HashingClient(version));
    }
    if version < ApiVersion::V0_5 {
        request.extensions_mut().insert(InlineClient);
    }
    if version < ApiVersion::V0_6 {
        let is_command_line = command_line(&request).is_some();
        request.extensions_mut().insert(PlansOnlyClient { is_command_line });
    }
    let response = next.run(request).await;
    let Some(downgrade) = Downgrade::to(version) else { return response };
    let media_type = response.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    match (media_type, answers) {
        (Some(PROBLEM_MEDIA_TYPE), _) => document(response, &PROBLEMS, downgrade).await,
        (Some(EVENT_STREAM), _) => stream(response, EVENTS.clone(), downgrade, EVENT_DATA),
        (Some(JSON_LINES), Some(answers)) => stream(response, answers, downgrade, ""),
        (Some("application/json"), Some(answers)) => document(response, &answers, downgrade).await,
        _ => response,
    }
}

async fn document(response: Response, answers: &AnswerType, downgrade: Downgrade) -> Response {
    let (mut head, body) = response.into_parts();
    head.headers.remove(CONTENT_LENGTH);
    match to_bytes(body, usize::MAX).await {
        Ok(json) => Response::from_parts(head, answers.downgraded(downgrade, "", json).into()),
        Err(error) => {
            ApiError::from(Problem::new(Code::Internal, "the answer", error.to_string(), "try again")).into_response()
        }
    }
}

/// Every stream of the API writes whole lines into each of its chunks.
fn stream(response: Response, answers: Arc<AnswerType>, downgrade: Downgrade, prefix: &'static str) -> Response {
    response.map(|body| {
        Body::from_stream(body.into_data_stream().map_ok(move |lines| answers.downgraded(downgrade, prefix, lines)))
    })
}

/// The release whose values the caller knows.
fn announced(request: &Request) -> Result<ApiVersion, ApiError> {
    if let Some(given) = request.headers().get(API_VERSION_HEADER) {
        return given.to_str().ok().and_then(ApiVersion::parse).ok_or_else(|| {
            let next = format!("write the number of a release, such as {}", ApiVersion::NEWEST);
            ApiError::invalid(format!("the header {API_VERSION_HEADER}"), format!("{given:?} is no release"), next)
        });
    }
    // Other programs keep the values that 0.4 sent them.
    let Some(version) = command_line(request) else { return Ok(ApiVersion::V0_4) };
    // The command lines of 0.3 and 0.4 both call themselves skein/0.2.0, but that of 0.4 asks for plans with a new parameter.
    let mut parameters = request.uri().query().unwrap_or_default().split('&');
    let is_of_0_4 = request.uri().path() == "/v1/plan" && parameters.any(|one| one.starts_with("readiness="));
    let least = if is_of_0_4 { ApiVersion::V0_4 } else { ApiVersion::V0_3 };
    Ok(version.max(least))
}

/// The version in the user agent, if the caller is Skein's command line.
fn command_line(request: &Request) -> Option<ApiVersion> {
    ApiVersion::parse(request.headers().get(USER_AGENT)?.to_str().ok()?.strip_prefix("skein/")?)
}

#[cfg(test)]
mod tests {
    use skein_model::plan::StageKind;

    use super::*;

    #[test]
    fn only_the_data_of_an_event_stream_is_rewritten() {
        let events = AnswerType::new(SchemaGenerator::subschema_for::<StageKind>);
        let sent = ": pack\nid: 3\ndata: {\"kind\":\"pack\"}\n\nid: 4\ndata: {\"kind\":\"resolve\"}\n\n";
        let got = events.downgraded(Downgrade::to(ApiVersion::V0_3).unwrap(), EVENT_DATA, sent.into());
        assert_eq!(got, sent.replace("\"pack\"", "\"write\""));
    }

    #[test]
    fn a_caller_announces_its_release_by_a_header_or_by_its_name() {
        let version = |path: &str, name: &str, value: &str| {
            announced(&Request::builder().uri(path).header(name, value).body(Body::empty()).unwrap()).ok()
        };
        assert_eq!(version("/v1/status", API_VERSION_HEADER, "0.5"), Some(ApiVersion::V0_5));
        assert_eq!(version("/v1/status", API_VERSION_HEADER, "newest"), None);
        assert_eq!(version("/v1/status", "user-agent", "skein/0.5.0"), Some(ApiVersion::V0_5));
        assert_eq!(version("/v1/status", "user-agent", "curl/8.5.0"), Some(ApiVersion::V0_4));
        assert_eq!(version("/v1/plan?lag=true", "user-agent", "skein/0.2.0"), Some(ApiVersion::V0_3));
        assert_eq!(version("/v1/plan?lag=true&readiness=false", "user-agent", "skein/0.2.0"), Some(ApiVersion::V0_4));
    }
}
