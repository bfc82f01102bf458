//! Answers that are files.

use axum::http::header::CONTENT_DISPOSITION;
use axum::response::{IntoResponse, Response};

/// An answer that a browser saves as `file`.
pub(crate) fn attachment(file: &str, answer: impl IntoResponse) -> Response {
    ([(CONTENT_DISPOSITION, format!("attachment; filename=\"{file}\""))], answer).into_response()
}
