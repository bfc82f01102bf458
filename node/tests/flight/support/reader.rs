//! Somebody who follows a stream of server-sent events.

use std::time::Duration;

use axum::body::{Body, BodyDataStream};
use axum::http::{Request, StatusCode};
use futures::StreamExt;
use serde_json::Value;
use skein_node::NodeHandle;
use tokio::time::timeout;
use tower::ServiceExt;

/// Nothing in these tests takes longer, in virtual time.
const LONG: Duration = Duration::from_secs(600);

/// One message: its name, its id, its data.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Message {
    pub(crate) name: String,
    pub(crate) id: u64,
    pub(crate) data: Value,
}

/// An open stream.
pub(crate) struct Reader {
    stream: BodyDataStream,
    text: String,
    /// The id of the last message, those without data too.
    pub(crate) last: u64,
}

impl Reader {
    /// Follows what this address tells, with these headers.
    pub(crate) async fn open(node: &NodeHandle, path: &str, headers: &[(&str, &str)]) -> Self {
        let mut request = Request::builder().uri(path).header("accept", "text/event-stream");
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let response = node.router().oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
        assert_eq!(response.status(), StatusCode::OK, "{path}");
        assert_eq!(response.headers()["content-type"], "text/event-stream");
        Self { stream: response.into_body().into_data_stream(), text: String::new(), last: 0 }
    }

    /// The next message with data; nothing once the stream has ended.
    pub(crate) async fn next(&mut self) -> Option<Message> {
        loop {
            while let Some((message, rest)) = self.text.split_once("\n\n") {
                let (message, rest) = (message.to_owned(), rest.to_owned());
                self.text = rest;
                let field = |name: &str| message.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
                self.last = field("id").expect("every message has an id").parse().unwrap();
                if let Some(data) = field("data") {
                    let data = serde_json::from_str(data).unwrap();
                    return Some(Message { name: field("event").unwrap_or_default().to_owned(), id: self.last, data });
                }
            }
            let bytes = timeout(LONG, self.stream.next()).await.expect("a stream is never silent for long")?.unwrap();
            self.text.push_str(std::str::from_utf8(&bytes).unwrap());
        }
    }

    /// The next so many messages.
    pub(crate) async fn take(&mut self, many: usize) -> Vec<Message> {
        let mut taken = Vec::new();
        while taken.len() < many {
            taken.push(self.next().await.expect("it goes on"));
        }
        taken
    }
}
