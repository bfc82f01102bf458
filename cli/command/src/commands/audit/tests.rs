#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

use std::path::PathBuf;

use super::*;
use crate::client::tests::node;

const LINES: &str = include_str!("../../../../../protocol/ledger/src/audit/vectors.jsonl");

/// A file with these lines, of this process and test alone.
struct Written(PathBuf);

impl Written {
    fn new(test: &str, lines: &str) -> Self {
        let path = std::env::temp_dir().join(format!("skein-audit-{}-{test}", std::process::id()));
        std::fs::write(&path, lines).unwrap();
        Self(path)
    }
}

impl Drop for Written {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

fn connection(servers: &[String]) -> Connection {
    Connection { server: servers.to_vec(), ..Connection::default() }
}

fn verified(test: &str, lines: &str, servers: &[String], kept: &[Hash256]) -> Exit {
    let file = Written::new(test, lines);
    verify(&connection(servers), servers, Some(&file.0), kept).unwrap()
}

fn heads() -> Vec<Head> {
    LINES.lines().map(|line| serde_json::from_str::<Record>(line).unwrap().head()).collect()
}

#[test]
fn exported_records_are_verified_without_a_node() {
    let heads = heads();
    assert_eq!(verified("whole", LINES, &[], &[]), Exit::Success);
    assert_eq!(verified("kept", LINES, &[], &[heads[1].hash, heads[3].hash]), Exit::Success);
    assert_eq!(verified("lost", LINES, &[], &[Hash256::of(b"another")]), Exit::Altered);
    let lines: Vec<&str> = LINES.lines().collect();
    assert_eq!(verified("dropped", &lines[1..].join("\n"), &[], &[]), Exit::Altered);
    assert_eq!(verified("altered", &LINES.replace("1500", "15"), &[], &[]), Exit::Altered);
    assert_eq!(verified("added", &LINES.replace("\"index\"", "\"note\":1,\"index\""), &[], &[]), Exit::Altered);
    // The end is missing: only who knows a later head sees it.
    assert_eq!(verified("cut", &lines[..2].join("\n"), &[], &[]), Exit::Success);
    assert_eq!(verified("cut-kept", &lines[..2].join("\n"), &[], &[heads[3].hash]), Exit::Altered);
}

#[test]
fn what_a_node_says_is_the_newest_must_be_among_the_records() {
    let answering = |head: Head| vec![node("200 OK", serde_json::to_string(&head).unwrap())];
    let heads = heads();
    assert_eq!(verified("same", LINES, &answering(heads[4]), &[]), Exit::Success);
    assert_eq!(verified("behind", LINES, &answering(heads[1]), &[]), Exit::Success);
    let other = Head { hash: Hash256::of(b"another"), ..heads[1] };
    assert_eq!(verified("other", LINES, &answering(other), &[]), Exit::Altered);
    // It has more, and says of any earlier place that its hash is another.
    let ahead = Head { sequence: 9, hash: Hash256::of(b"another") };
    assert_eq!(verified("ahead", LINES, &answering(ahead), &[]), Exit::Altered);
}

#[test]
fn a_record_with_the_action_of_a_later_release_is_verified() {
    let last: Record = serde_json::from_str(LINES.lines().last().unwrap()).unwrap();
    let later = Record { action: "tables_frozen".to_owned(), ..last.clone() }.linked(last.head());
    let lines = format!("{LINES}{}\n", serde_json::to_string(&later).unwrap());
    assert_eq!(verified("later", &lines, &[], &[later.hash]), Exit::Success);
    assert_eq!(verified("renamed", &lines.replace("tables_frozen", "tables_thawed"), &[], &[]), Exit::Altered);
}
