//! A node and a client of different releases.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};

use serde_json::Value;
use skein_tests::Cli;

use super::{Folders, WITH_COMPARISONS, get};

/// Values of today, and what a later release says instead.
const LATER: [(&str, &str); 3] = [
    (r#""committed""#, r#""archived""#),
    (r#""FILE_DAMAGED""#, r#""FILE_MELTED""#),
    (r#""plans_approved""#, r#""plans_blessed""#),
];

/// A command line whose node seems to be of a later release: a proxy on the loopback interface changes the answers.
fn with_later_node(cli: &Cli) -> Cli {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let server = format!("http://{}", listener.local_addr().expect("it has an address"));
    let node = cli.server.clone();
    std::thread::spawn(move || listener.incoming().for_each(|caller| forward(&node, caller.expect("it connects"))));
    Cli { server, ..cli.clone() }
}

fn forward(node: &str, mut caller: TcpStream) {
    let mut reader = BufReader::new(&caller);
    let mut head = (&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
    let first = head.next().expect("it has a request line");
    let words: Vec<&str> = first.split(' ').collect();
    let mut request = ureq::http::Request::builder().method(words[0]).uri(format!("{node}{}", words[1]));
    let mut length = 0;
    for line in head {
        let (name, value) = line.split_once(": ").expect("it is a header");
        if name.eq_ignore_ascii_case("content-length") {
            length = value.parse().expect("it is a number");
        } else {
            request = request.header(name, value);
        }
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body).expect("it sends its body");
    let agent: ureq::Agent = ureq::Agent::config_builder().http_status_as_error(false).proxy(None).build().into();
    let mut answer = agent.run(request.body(body).expect("it is a request")).expect("the node answers");
    let text = answer.body_mut().read_to_string().expect("it is a text");
    let text = LATER.iter().fold(text, |text, (today, later)| text.replace(today, later));
    write!(caller, "HTTP/1.1 {}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{text}", answer.status(), text.len())
        .expect("the caller listens");
}

fn source_format(planned: &Value) -> &Value {
    &planned["planned"]["ready"]["source"]["format"]["kind"]
}

#[test]
fn programs_may_announce_any_release_and_the_command_line_refuses_later_values() {
    let folders = Folders::unpacked(WITH_COMPARISONS, "one-node.tar.zst");
    let node = folders.start("node.yaml", "127.0.0.1:27400", "node");
    let path = "/v1/migrations/others.delta/plan";
    let exact = node.cli.document(&["show", "others.delta", "--plan"]);
    assert_eq!(source_format(&exact), "delta");
    assert_eq!(source_format(&get(&node.cli, path, &[("skein-api-version", "0.4")])), "delta");
    assert_eq!(source_format(&get(&node.cli, path, &[])), "delta");
    let later = with_later_node(&node.cli);
    let list = later.run(&["list", "--policy", "committed"]).ended_with(1);
    assert!(list.stderr.contains("archived") && list.stderr.contains("release"), "{list:?}");
    node.stop();
}
