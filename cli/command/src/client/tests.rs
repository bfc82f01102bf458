#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

use std::io::Write;
use std::net::TcpListener;

use serde_json::Value;

use super::*;

/// A node that answers everything with `status` and `body`, one call a connection.
pub(crate) fn node(status: &'static str, body: String) -> String {
    node_with(move |_| (status, body.clone()))
}

/// A node that makes the status and the body of each answer from the request's first line.
pub(crate) fn node_with(mut answer: impl FnMut(&str) -> (&'static str, String) + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            let mut reader = BufReader::new(stream.try_clone().unwrap());
            let mut request = String::new();
            reader.read_line(&mut request).unwrap();
            let (status, body) = answer(&request);
            let mut length = 0;
            loop {
                let mut line = String::new();
                reader.read_line(&mut line).unwrap();
                let line = line.trim_end().to_lowercase();
                if let Some(given) = line.strip_prefix("content-length: ") {
                    length = given.parse().unwrap();
                }
                if line.is_empty() {
                    break;
                }
            }
            reader.take(length).read_to_end(&mut Vec::new()).unwrap();
            let head = format!("HTTP/1.1 {status}\r\nconnection: close\r\nskein-age-millis: 7\r\n");
            write!(stream, "{head}content-length: {}\r\n\r\n{body}", body.len()).unwrap();
        }
    });
    address
}

fn refusing(code: Code) -> String {
    node("503 Service Unavailable", refusal(code))
}

fn refusal(code: Code) -> String {
    let problem = ProblemDocument {
        kind: String::new(),
        title: "the call".to_owned(),
        status: 503,
        code,
        detail: "a test".to_owned(),
        next: String::new(),
        dataset: None,
        errors: Vec::new(),
        conflict: None,
    };
    serde_json::to_string(&problem).unwrap()
}

/// An address that nobody listens at.
fn nobody() -> String {
    format!("http://{}", TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap())
}

fn good() -> String {
    node("200 OK", "[1]".to_owned())
}

pub(crate) fn client(servers: Vec<String>) -> Client {
    Client::new(&Connection { server: servers, ..Connection::default() }).unwrap()
}

#[test]
fn a_node_that_cannot_be_reached_is_passed_over_and_the_next_one_is_kept() {
    let good = good();
    let client = client(vec![nobody(), format!("{good}/")]);
    let got: Dated<Value> = client.get_dated("/v1/x", &[]).unwrap();
    assert_eq!((got.document, got.age_millis), (serde_json::json!([1]), Some(7)));
    assert_eq!(client.server(), good);
    let posted: Value = client.post("/v1/x", &serde_json::json!({})).unwrap();
    assert_eq!(posted, serde_json::json!([1]));
}

#[test]
fn the_refusal_of_one_node_is_not_hidden_by_another_that_is_away() {
    let error = client(vec![refusing(Code::LedgerUnavailable), nobody()]).get::<Value>("/v1/x", &[]).unwrap_err();
    assert_eq!(refusal_code(&error), Some(Code::LedgerUnavailable), "{error}");
}

#[test]
fn a_token_loses_the_marks_of_an_editor_and_several_lines_are_refused() {
    assert_eq!(bare_token("\u{feff}secret\r\n", "the file").unwrap(), "secret");
    let error = bare_token("# mine\nsecret\n", "the file").unwrap_err().to_string();
    assert!(error.starts_with("the file has several lines"), "{error}");
    assert!(!error.contains("secret"), "{error}");
}

#[test]
fn a_read_leaves_a_stalled_node() {
    // The kernel accepts connections for a stopped process, and nothing answers them.
    let stalled = TcpListener::bind("127.0.0.1:0").unwrap();
    let good = good();
    let client = client(vec![format!("http://{}", stalled.local_addr().unwrap()), good.clone()]);
    assert_eq!(client.get::<Value>("/v1/x", &[]).unwrap(), serde_json::json!([1]));
    assert_eq!(client.server(), good);
}

#[test]
fn a_read_stays_with_a_slow_node_that_is_alive() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let slow = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        // The read gets its answer only after the probe.
        let read = listener.accept().unwrap().0;
        let probe = listener.accept().unwrap().0;
        for mut stream in [probe, read] {
            BufReader::new(&stream).lines().map(Result::unwrap).find(String::is_empty).unwrap();
            write!(stream, "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 3\r\n\r\n[2]").unwrap();
        }
    });
    assert_eq!(client(vec![slow, good()]).get::<Value>("/v1/x", &[]).unwrap(), serde_json::json!([2]));
}

#[test]
fn a_call_that_was_surely_not_carried_out_goes_to_the_next_node() {
    for first in [nobody(), refusing(Code::ShuttingDown)] {
        let posted: Value = client(vec![first, good()]).post("/v1/x", &serde_json::json!({})).unwrap();
        assert_eq!(posted, serde_json::json!([1]));
    }
}

#[test]
fn a_call_that_may_have_been_carried_out_is_repeated_only_where_that_is_harmless() {
    let doubtful = || client(vec![refusing(Code::LedgerUnavailable), good()]);
    let refused = doubtful().post::<Value>("/v1/x", &serde_json::json!({})).unwrap_err();
    assert!(refused.to_string().contains("LEDGER_UNAVAILABLE"), "{refused}");
    assert_eq!(doubtful().get::<Value>("/v1/x", &[]).unwrap(), serde_json::json!([1]));
    assert_eq!(doubtful().post_policy::<Value>("/v1/x", &[], "", Some("key")).unwrap(), serde_json::json!([1]));
    assert!(doubtful().post_policy::<Value>("/v1/x", &[], "", None).is_err());
}

#[test]
fn a_current_read_outlasts_an_election() {
    let mut calls = 0;
    let electing = node_with(move |request| {
        calls += 1;
        match calls {
            1 | 2 => ("503 Service Unavailable", refusal(Code::LedgerUnavailable)),
            _ => ("200 OK", request.contains("current=true").to_string()),
        }
    });
    let client = client(vec![electing]);
    assert!(client.get::<Value>("/v1/x", &[]).is_err());
    assert_eq!(client.current().get::<Value>("/v1/x", &[]).unwrap(), Value::Bool(true));
}

#[test]
fn when_no_node_answers_all_of_them_are_named() {
    let (one, two) = (nobody(), nobody());
    let error = client(vec![one.clone(), two.clone()]).get::<Value>("/v1/x", &[]).unwrap_err().to_string();
    assert!(error.contains(&one) && error.contains(&two), "{error}");
    let error = client(vec![refusing(Code::NoSession)]).get::<Value>("/v1/x", &[]).unwrap_err().to_string();
    assert!(error.contains("NO_SESSION"), "{error}");
    assert!(Client::new(&Connection { server: vec![" ".to_owned()], ..Connection::default() }).is_err());
}
