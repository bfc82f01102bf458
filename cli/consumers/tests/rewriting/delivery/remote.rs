//! A git repository behind HTTP, with as much of Gitea's API as a delivery needs. While its folder has the file `strict`,
//! `main` takes only branches that are up to date.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};

use anyhow::{Context, Result};
use serde_json::{Value, json};
use skein_consumers::delivery::{Forge, ForgeCaller, Repository};
use skein_model::connection::ForgeKind;

pub(super) const TOKEN: &str = "token-of-the-test-forge";

pub(super) struct Remote {
    pub(super) folder: tempfile::TempDir,
    pub(super) forge: Forge,
    pub(super) repository: Repository,
    /// The newest first.
    pulls: Arc<Mutex<Vec<Value>>>,
}

impl Remote {
    /// A repository whose `main` has the files that the script makes.
    pub(super) fn with(script: &str) -> Self {
        let folder = tempfile::tempdir().expect("it can be made");
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
        let url = format!("http://{}/team/etl", listener.local_addr().expect("it is bound"));
        let pulls = Arc::<Mutex<Vec<Value>>>::default();
        let root = folder.path().to_owned();
        let served = Arc::clone(&pulls);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                serve(stream, &root, &served).expect("the request is served");
            }
        });
        let forge = Forge::new(ForgeKind::Gitea, TOKEN.to_owned(), String::new(), None, ForgeCaller::Node);
        crate::commits::run(
            folder.path(),
            "git init -q --bare -b main team/etl.git; git clone -q team/etl.git work
             git -C team/etl.git config uploadpack.allowFilter true",
        );
        let remote =
            Self { folder, forge: forge.expect("it is valid"), repository: url.parse().expect("it is a URL"), pulls };
        remote.commit("main", script);
        remote
    }

    /// Runs a script in a person's clone.
    pub(super) fn run(&self, script: &str) -> String {
        crate::commits::run(&self.folder.path().join("work"), &format!("git fetch -q; {script}"))
    }

    /// Commits and pushes the changes of a script as a person.
    pub(super) fn commit(&self, branch: &str, script: &str) {
        self.run(&format!(
            "git checkout -q --detach origin/{branch} || true\n{script}
             git add -A; git commit -q --allow-empty -m change; git push -q origin HEAD:refs/heads/{branch}"
        ));
    }

    pub(super) fn file(&self, branch: &str, name: &str) -> String {
        self.run(&format!("git show origin/{branch}:{name}"))
    }

    pub(super) fn pulls(&self) -> Vec<Value> {
        self.pulls.lock().expect("no thread has panicked").clone()
    }

    pub(super) fn change_pull(&self, fields: &Value) {
        update(&mut self.pulls.lock().expect("no thread has panicked")[0], fields);
    }
}

fn update(pull: &mut Value, fields: &Value) {
    for (key, value) in fields.as_object().into_iter().flatten() {
        pull[key] = value.clone();
    }
}

fn serve(mut stream: TcpStream, root: &Path, pulls: &Mutex<Vec<Value>>) -> Result<()> {
    let mut reader = BufReader::new(stream.try_clone()?);
    let head: Vec<String> = (&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let header = |name: &str| {
        let mut headers = head.iter().filter_map(|line| line.split_once(": "));
        headers.find(|(key, _)| key.eq_ignore_ascii_case(name)).map_or("", |(_, value)| value)
    };
    let mut body = vec![0; header("content-length").parse().unwrap_or(0)];
    reader.read_exact(&mut body)?;
    let words: Vec<&str> = head.first().context("it is no request")?.split(' ').collect();
    let (path, query) = words[1].split_once('?').unwrap_or((words[1], ""));
    assert_ne!(header("authorization"), "");
    stream.write_all(b"HTTP/1.1 200 OK\r\nconnection: close\r\n")?;
    if path.starts_with("/api/") {
        let sent: Value = serde_json::from_slice(&body).unwrap_or_default();
        let mut pulls = pulls.lock().expect("no thread has panicked");
        let answer = match words[0] {
            "GET" if query.ends_with("page=1") => json!(*pulls),
            "GET" if path.ends_with("/branches/main") => json!({ "effective_branch_protection_name": "main" }),
            "GET" if path.ends_with("/branch_protections/main") => {
                json!({ "block_on_outdated_branch": root.join("strict").exists() })
            }
            "GET" if path.contains("/pulls/") => pulls[0].clone(),
            "GET" => json!([]),
            "POST" => {
                let pull = json!({
                    "number": pulls.len() + 1, "html_url": format!("https://git.example/pull/{}", pulls.len() + 1),
                    "state": "open", "title": sent["title"],
                    "body": sent["body"], "head": { "label": sent["head"] }, "base": { "ref": sent["base"] },
                });
                pulls.insert(0, pull.clone());
                pull
            }
            _ => {
                update(&mut pulls[0], &sent);
                pulls[0].clone()
            }
        };
        return Ok(write!(stream, "\r\n{answer}")?);
    }
    let mut git = Command::new("git");
    git.arg("http-backend").env("GIT_PROJECT_ROOT", root).envs([
        ("GIT_HTTP_EXPORT_ALL", "1"),
        ("REMOTE_USER", "skein"),
        ("REQUEST_METHOD", words[0]),
        ("PATH_INFO", path),
        ("QUERY_STRING", query),
        ("CONTENT_TYPE", header("content-type")),
        ("HTTP_CONTENT_ENCODING", header("content-encoding")),
        ("GIT_PROTOCOL", header("git-protocol")),
    ]);
    let mut child = git.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    child.stdin.take().context("it is piped")?.write_all(&body)?;
    Ok(stream.write_all(&child.wait_with_output()?.stdout)?)
}
