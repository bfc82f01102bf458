//! Secrets stand in every place where one may stand, and come out nowhere: not in the log at any level, not in the ledger or its documents,
//! not in an answer, on a page, in a report, in the arguments of a process or in what `skein` says.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use serde_json::{Value, json};
use skein_tests::{Node, Options, Program, World, contents, policy, until, without_clouds};

/// A stream that does not end is read for so long.
const STREAM: Duration = Duration::from_secs(3);

/// A page is looked at with so many different queries.
const VISITS: usize = 6;

/// Every secret has this in it, so that its neighbours are not taken for it.
fn canary(name: &str) -> String {
    format!("canary4711{name}")
}

/// Somebody who answers every call with what it was sent, as misconfigured services do.
fn echo() -> (String, Arc<Mutex<usize>>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let address = listener.local_addr().expect("it is bound").to_string();
    let calls = Arc::new(Mutex::new(0));
    let counted = calls.clone();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let Ok(mut stream) = stream else { continue };
            let mut reader = BufReader::new(stream.try_clone().expect("it can be shared"));
            let (mut head, mut length) = (String::new(), 0);
            while reader.read_line(&mut head).is_ok_and(|read| read > 2) {
                let last = head.lines().last().unwrap_or_default().to_lowercase();
                length = last.strip_prefix("content-length: ").map_or(length, |text| text.parse().unwrap_or(0));
            }
            let mut body = Vec::new();
            let _ = reader.take(length).read_to_end(&mut body);
            *counted.lock().unwrap_or_else(PoisonError::into_inner) += 1;
            let said = format!("{head}{}", String::from_utf8_lossy(&body));
            let answer =
                format!("HTTP/1.1 403 Forbidden\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{said}", said.len());
            let _ = stream.write_all(answer.as_bytes());
        }
    });
    (address, calls)
}

/// Everything that somebody could read, by where.
#[derive(Default)]
struct Found(BTreeMap<String, Vec<u8>>);

impl Found {
    fn add(&mut self, place: impl Into<String>, what: impl Into<Vec<u8>>) {
        self.0.insert(place.into(), what.into());
    }

    /// No secret is in any of it, in any of the ways to write it.
    fn assert_free_of(&self, secrets: &BTreeMap<&str, String>) {
        let mut leaks = Vec::new();
        for (place, content) in &self.0 {
            // The secrets are ASCII, which this conversion keeps. Searching a string is much faster than comparing windows of bytes.
            let content = String::from_utf8_lossy(content);
            for (name, secret) in secrets {
                let hexadecimal: String = secret.bytes().map(|byte| format!("{byte:02x}")).collect();
                let bytes: String = secret.bytes().map(|byte| format!("{byte}, ")).collect();
                for form in [secret.as_str(), &hexadecimal, &bytes, &base64(secret)] {
                    if content.contains(form) {
                        let before = content.split(form).next().unwrap_or_default().as_bytes();
                        let near = String::from_utf8_lossy(&before[before.len().saturating_sub(200)..]);
                        leaks.push(format!("{name} is in {place}, after: {near}"));
                    }
                }
            }
        }
        assert!(leaks.is_empty(), "{}", leaks.join("\n\n"));
    }
}

/// The middle of a text in base64, whatever stands before it.
fn base64(text: &str) -> String {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let groups = text.as_bytes().chunks_exact(3).map(|group| u32::from_be_bytes([0, group[0], group[1], group[2]]));
    let digit = |group: u32, shift: u32| char::from(DIGITS[(group >> shift & 63) as usize]);
    groups.flat_map(|group| [18, 12, 6, 0].map(|shift| digit(group, shift))).collect()
}

struct Caller {
    server: String,
    agent: ureq::Agent,
}

impl Caller {
    fn new(server: &str) -> Self {
        let config =
            ureq::Agent::config_builder().http_status_as_error(false).max_redirects(0).max_redirects_will_error(false);
        Self { server: server.to_owned(), agent: config.timeout_global(Some(STREAM)).build().into() }
    }

    /// Headers and body of an answer.
    fn get(&self, path: &str, header: (&str, &str)) -> String {
        let Ok(answer) = self.agent.get(format!("{}{path}", self.server)).header(header.0, header.1).call() else {
            return String::new();
        };
        let mut text = format!("{:?}\n", answer.headers()).into_bytes();
        // What came of a stream that has no end is enough.
        let _ = answer.into_body().into_reader().read_to_end(&mut text);
        String::from_utf8_lossy(&text).into_owned()
    }
}

/// The node's configuration beside the usual one, with a secret wherever one may stand.
fn options(secrets: &BTreeMap<&str, String>, file: &Path, echo: &str) -> Options {
    let warehouse = |name: &str| format!("/nowhere/{name}");
    let store = |name: &str| {
        json!({ "aws_access_key_id": secrets["key id"], "aws_secret_access_key": "${env:CANARY_ENV}", "aws_region": "us-east-1",
                "aws_endpoint": format!("http://{echo}/{name}"), "aws_allow_http": "true" })
    };
    let further = json!({
        "token": { "kind": "iceberg", "warehouse": warehouse("t"),
            "rest": { "uri": format!("http://{echo}"), "token": format!("${{file:{}}}", file.display()) } },
        "credential": { "kind": "iceberg", "warehouse": warehouse("c"),
            "rest": { "uri": format!("http://{echo}"), "credential": format!("id:{}", secrets["credential"]) } },
        "postgres": { "kind": "iceberg", "warehouse": warehouse("p"),
            "postgres": { "url": format!("postgresql://skein:{}@127.0.0.1:1/lake", secrets["password"]) } },
        "store": { "kind": "iceberg", "catalogFile": warehouse("s.db"), "warehouse": "s3://lake/w", "storage": store("lake") },
        "source": { "kind": "hive-files", "warehouse": "s3://legacy/w", "storage": store("legacy") },
    });
    let more = format!(
        "alerts: {{ url: 'http://{echo}/{}', secret: '{}', allowHosts: ['{echo}'] }}\n",
        secrets["webhook path"], secrets["webhook secret"]
    );
    let launcher = [
        "env".to_owned(),
        "SKEIN_LOG=trace".to_owned(),
        format!("CANARY_ENV={}", secrets["variable"]),
        format!("SKEIN_OTLP=http://{echo}"),
        format!("OTEL_EXPORTER_OTLP_HEADERS=authorization={}", secrets["collector"]),
    ];
    Options { further: Some(further), more, launcher: launcher.to_vec(), ..Options::default() }
}

/// Lets migrations succeed, fail in every catalog and store, and be taken back; what `skein` says of it.
fn work(node: &Node, found: &mut Found) {
    let say = |found: &mut Found, words: &[&str], input: &str| {
        let answer = node.cli.run_with(words, input);
        let number = found.0.len();
        found.add(format!("skein {} ({number})", words.join(" ")), format!("{}\n{}", answer.stdout, answer.stderr));
        answer
    };
    node.cli.migrate(&policy("good", "playlists.playlist_0001", ""));
    for target in ["token", "credential", "postgres", "store"] {
        let text = policy(target, "playlists.playlist_0002", "run: { attempts: 1 }\napproval: { required: false }");
        let text = text.replace("connection: lake", &format!("connection: {target}"));
        say(found, &["plan", "-"], &text);
        say(found, &["apply", "-"], &text);
    }
    let of_store = policy("source", "*.*", "").replace("connection: legacy", "connection: source");
    say(found, &["plan", "-"], &of_store);
    say(found, &["apply", "-"], &of_store);
    until("every catalog and store has refused", || {
        let rows = node.cli.document(&["list", "--limit", "100"]);
        let rows = rows["items"].as_array().expect("a list").clone();
        let resting = ["committed", "paused", "quarantined", "approval", "cancelled"];
        let moving = rows.iter().filter(|row| !resting.contains(&row["phase"].as_str().expect("a phase")));
        (rows.len() >= 5 && node.cli.status()["waitingForOutages"] == moving.count()).then_some(())
    });
    for words in [
        &["status"][..],
        &["list", "-o", "yaml"],
        &["quarantine", "list"],
        &["inbox", "--all"],
        &["show", "playlists.playlist_0001"],
        &["show", "playlists.playlist_0001", "--plan", "--verbose"],
        &["report", "playlists.playlist_0001", "--batches"],
        &["whoami"],
        &["token", "list", "--all"],
    ] {
        say(found, words, "");
    }
}

/// Every answer to a GET that the API describes, and every page that links lead to.
fn read_everything(node: &Node, token: &str, found: &mut Found) {
    let caller = Caller::new(&node.cli.server);
    let bearer = format!("Bearer {token}");
    let text = caller.get("/v1/openapi.json", ("authorization", &bearer));
    let document: Value =
        serde_json::from_str(text.split_once('\n').expect("headers come first").1).expect("it is JSON");
    let rows = node.cli.document(&["list", "--limit", "100"]);
    let ids: Vec<&str> =
        rows["items"].as_array().expect("a list").iter().filter_map(|row| row["id"].as_str()).collect();
    for (path, operations) in document["paths"].as_object().expect("it has paths") {
        if operations.get("get").is_none() {
            continue;
        }
        for id in if path.contains("{id}") { &ids[..] } else { &[""] } {
            let path = path.replace("{id}", id).replace("{name}", "token");
            found.add(path.clone(), caller.get(&path, ("authorization", &bearer)));
        }
    }
    let form = format!("token={token}");
    let signed_in = caller.agent.post(format!("{}/console/sign-in", caller.server)).header("origin", &caller.server);
    let signed_in = signed_in
        .header("content-type", "application/x-www-form-urlencoded")
        .send(form.as_bytes())
        .expect("it answers");
    let cookie =
        signed_in.headers()["set-cookie"].to_str().expect("it is text").split(';').next().expect("a cookie").to_owned();
    let (mut open, mut known) = (vec!["/console".to_owned()], BTreeSet::new());
    let mut visits = BTreeMap::<String, usize>::new();
    while let Some(path) = open.pop() {
        let page = caller.get(&path, ("cookie", &cookie));
        for address in page.split("href=\"").skip(1).filter_map(|rest| rest.split('"').next()) {
            let address = address.replace("&amp;", "&");
            if !address.starts_with("/console") || address.contains("/assets/") || !known.insert(address.clone()) {
                continue;
            }
            // Filters can be combined without end.
            let times = visits.entry(address.split('?').next().unwrap_or_default().to_owned()).or_insert(0);
            *times += 1;
            if *times <= VISITS {
                open.push(address);
            }
        }
        found.add(path, page);
    }
    assert!(known.len() > 10, "{known:?}");
}

#[test]
fn no_secret_comes_out_anywhere() {
    let world = World::empty();
    let sample = world.root().join("legacy");
    std::fs::remove_dir_all(&sample).expect("it is empty");
    let output = without_clouds(Program::Node.path())
        .args(["sample", "--datasets", "2", "--rows", "50", "--dir"])
        .arg(&sample)
        .output()
        .expect("it starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

    let names = ["key id", "variable", "file", "credential", "password", "webhook path", "webhook secret", "collector"];
    let mut secrets: BTreeMap<&str, String> = names.map(|name| (name, canary(&name.replace(' ', "-")))).into();
    let file = world.root().join("secret");
    std::fs::write(&file, format!("{}\n", secrets["file"])).expect("it can be written");
    let (address, calls) = echo();
    let node = world.start_with(&options(&secrets, &file, &address));
    let mut found = Found::default();
    work(&node, &mut found);

    // Tokens are secrets, too; whoever makes one sees it once.
    let own = std::fs::read_to_string(world.root().join("node/token")).expect("it is readable").trim().to_owned();
    let made = node.cli.document(&["token", "create", "ann", "--role", "admin"]);
    secrets.insert("access token", made["token"].as_str().expect("a text").to_owned());
    read_everything(&node, &secrets["access token"], &mut found);
    secrets.insert("the node's token", own);
    assert!(*calls.lock().unwrap_or_else(PoisonError::into_inner) > 3, "the secrets were used");

    for pid in node.workers().into_iter().chain([i32::try_from(node.pid()).expect("it is an id")]) {
        // An idle worker may have ended meanwhile.
        found.add(format!("the arguments of {pid}"), std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default());
    }
    let log = node.log();
    assert!(log.contains("TRACE") && log.contains("DEBUG"), "it logged at every level");
    node.stop();
    found.add("the log", log);
    for (path, content) in contents(world.root()) {
        let name = path.strip_prefix(world.root()).expect("it lies below").display().to_string();
        // Where they are written by people, and the one file that is there to hold the node's token.
        if !["secret", "node.yaml", "node/token"].contains(&name.as_str()) {
            found.add(name, content);
        }
    }
    assert!(found.0.keys().any(|name| name.starts_with("node/ledger/")), "{:?}", found.0.keys());
    found.assert_free_of(&secrets);
}

fn passes(script: &str) {
    let node = Program::Node.path();
    let programs = node.parent().expect("a program is in a folder").display().to_string();
    let (code, report) = World::empty().readers.run(script, &["--programs", &programs], "");
    assert_eq!(code, 0, "{report}");
}

#[test]
fn no_route_or_page_shows_a_value_of_a_masked_or_dropped_column() {
    passes("checks/withheld_values.py");
}

#[test]
fn a_marker_value_leaves_only_through_the_exits_for_rows() {
    passes("checks/marker.py");
}
