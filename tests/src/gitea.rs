//! A real Gitea, and the calls with which a test plays the people who use it.

use std::ops::Deref;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::Service;

/// A running Gitea. It announces `url`, `front` and the `token` of its user `team`.
#[derive(Debug)]
pub struct Gitea(Service);

impl Deref for Gitea {
    type Target = Service;

    fn deref(&self) -> &Service {
        &self.0
    }
}

impl Gitea {
    /// Starts one without repositories.
    #[must_use]
    pub fn start() -> Self {
        Self(Service::start("gitea"))
    }

    /// Calls its API. A failure is returned as a string.
    pub fn call(&self, method: &str, path: &str, body: &Value) -> Value {
        let request = ureq::http::Request::builder().method(method).uri(format!("{}/api/v1/{path}", self.text("url")));
        let request = request
            .header("authorization", format!("token {}", self.text("token")))
            .header("content-type", "application/json");
        match ureq::run(request.body(body.to_string()).expect("it is a request")) {
            Ok(mut answer) => answer.body_mut().read_json().unwrap_or_default(),
            Err(error) => json!(error.to_string()),
        }
    }

    /// Creates a private repository, whose default branch is `trunk`.
    #[track_caller]
    pub fn create(&self, repository: &str) {
        let settings = json!({ "name": repository, "private": true, "auto_init": true, "default_branch": "trunk" });
        let created = self.call("POST", "user/repos", &settings);
        assert!(created["id"].is_number(), "{created}");
    }

    /// Commits a new file.
    #[track_caller]
    pub fn commit(&self, repository: &str, branch: &str, file: &str, text: &str) {
        let body = json!({ "content": STANDARD.encode(text), "branch": branch });
        let answer = self.call("POST", &format!("repos/team/{repository}/contents/{file}"), &body);
        assert!(answer["commit"].is_object(), "{answer}");
    }

    /// A file of the default branch.
    #[track_caller]
    pub fn read(&self, repository: &str, file: &str) -> String {
        let answer = self.call("GET", &format!("repos/team/{repository}/contents/{file}"), &Value::Null);
        let content = answer["content"].as_str().unwrap_or_else(|| panic!("{file}: {answer}"));
        String::from_utf8(STANDARD.decode(content).expect("it is Base64")).expect("it is text")
    }

    /// Everything that it has logged.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.folder().join("gitea.log")).expect("it was written")
    }
}
