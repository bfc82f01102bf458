//! Each forge's answers, as its documentation gives them, from a server on this machine.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};

use serde_json::{Value, json};
use skein_model::secret::Secret;

use super::obstacles::{self, GiteaAnswers, MergeRequest, Obstacle};
use super::*;

const TOKEN: &str = "token-of-the-test";
const HEAD: &str = "1111111111111111111111111111111111111111";

struct Server {
    forge: Forge,
    repository: Repository,
    /// Method, path and body of each request.
    requests: Receiver<String>,
}

/// `respond` gets a request's method and path, and returns the status with further header lines, and the body.
fn serve(kind: ForgeKind, mut respond: impl FnMut(&str) -> (&'static str, String) + Send + 'static) -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    let (sender, requests) = channel();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = BufReader::new(stream.unwrap());
            let head: Vec<_> = (&mut stream).lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
            let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
            let mut sent = String::new();
            (&mut stream).take(length.unwrap_or(0)).read_to_string(&mut sent).unwrap();
            let request = head[0].trim_end_matches(" HTTP/1.1");
            sender.send(format!("{request} {sent}")).unwrap();
            let (status, body) = respond(request);
            let head = format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}", body.len());
            if !status.is_empty() {
                stream.get_mut().write_all(format!("{head}\r\n\r\n{body}").as_bytes()).unwrap();
            }
        }
    });
    let connection = ForgeConnection { url, token: Secret::new(TOKEN), ca_file: None, author: None };
    let (forge, repository) = Forge::of_connection(kind, &connection, "data/etl").unwrap();
    Server { forge, repository, requests }
}

#[test]
fn a_poll_is_one_request_and_tells_the_default_branch() {
    let heads = BTreeMap::from([("trunk".to_owned(), HEAD.to_owned()), ("skein/a".to_owned(), "2".repeat(40))]);
    let Server { forge, repository, requests } =
        serve(ForgeKind::GitLab, move |_| ("200 OK", refs::tests::listed("trunk", &heads)));
    let (base, heads) = forge.heads(&repository, None, "skein/a").unwrap();
    assert_eq!((base.as_str(), heads.base.as_str(), heads.branch), ("trunk", HEAD, Some("2".repeat(40))));
    assert_eq!(Vec::from_iter(requests.try_iter()), ["GET /data/etl.git/info/refs?service=git-upload-pack "]);
    assert_eq!(forge.heads(&repository, Some("skein/a"), "other").unwrap().1.branch, None);
    assert!(forge.heads(&repository, Some("main"), "other").unwrap_err().to_string().contains("no branch main"));
}

#[test]
fn a_failure_is_an_outage_only_if_waiting_helps_and_never_shows_the_token() {
    for (status, outage) in [
        ("", Some(None)),
        ("502 Bad Gateway", Some(None)),
        ("503 Unavailable\r\nretry-after: 9", Some(Some(9_000))),
        ("429 Too Many\r\nretry-after: 7", Some(Some(7_000))),
        ("403 Forbidden", None),
        ("302 Found\r\nlocation: /elsewhere", None),
        ("200 OK", None),
    ] {
        let server = serve(ForgeKind::GitHub, move |_| (status, format!("<p>you sent {TOKEN}")));
        let failure = server.forge.failure(&server.forge.heads(&server.repository, None, "b").unwrap_err());
        assert!(!format!("{failure:?}").contains(TOKEN), "{failure:?}");
        let found = match failure {
            ForgeFailure::Outage { retry_after_millis, .. } => Some(retry_after_millis),
            ForgeFailure::Refused { .. } => None,
        };
        assert_eq!(found, outage, "{status}");
        assert_eq!(server.requests.try_iter().count(), 1, "{status}");
    }
}

#[test]
fn a_check_is_one_request_for_the_tokens_user() {
    for (kind, path, status, expected) in [
        (ForgeKind::GitHub, "v3", "200 OK", r#"Ok(Some("ann"))"#),
        (ForgeKind::GitLab, "v4", "200 OK", r#"Ok(Some("bob"))"#),
        (ForgeKind::Gitea, "v1", "403 Forbidden", "Ok(None)"),
        (ForgeKind::Gitea, "v1", "401 Unauthorized", "the token is wrong"),
        (ForgeKind::Gitea, "v1", "404 Not Found", "not the API"),
    ] {
        let server = serve(kind, move |_| (status, json!({ "login": "ann", "username": "bob" }).to_string()));
        let found = format!("{:?}", server.forge.user(&server.repository));
        assert!(found.contains(expected), "{found}");
        assert_eq!(Vec::from_iter(server.requests.try_iter()), [format!("GET /api/{path}/user ")]);
    }
}

/// A GitHub that merges whatever it is asked to. The second page of its reviews has `last_review`.
fn github(last_review: &'static str) -> Server {
    let mut pull = json!({ "number": 7, "html_url": "https://x.example/7", "state": "open", "mergeable": true,
        "mergeable_state": "clean", "head": { "sha": HEAD }, "base": { "ref": "main" } });
    serve(ForgeKind::GitHub, move |request| {
        let body = match request.replace("/api/v3/repos/data/etl", "").as_str() {
            "GET " => json!({ "allow_squash_merge": false, "allow_rebase_merge": false }),
            "GET /pulls/7" => pull.clone(),
            "GET /pulls/7/reviews?per_page=100&page=1" => json!([review("ann", "APPROVED")]),
            "GET /pulls/7/reviews?per_page=100&page=2" => json!([review("bob", last_review)]),
            "GET /pulls/7/reviews?per_page=100&page=3" => json!([]),
            "PUT /pulls/7/merge" => {
                pull["state"] = json!("closed");
                pull["merged_at"] = json!("2027-01-01T00:00:00Z");
                json!({ "merged": true })
            }
            _ => return ("404 Not Found", String::new()),
        };
        ("200 OK", body.to_string())
    })
}

fn merges(server: &Server) -> Vec<Value> {
    let requests = server.requests.try_iter();
    requests.filter_map(|request| serde_json::from_str(request.split_once("/merge ")?.1).ok()).collect()
}

#[test]
fn a_merge_is_sent_once_and_only_for_the_approved_head_without_an_obstacle() {
    let opposed = github("CHANGES_REQUESTED");
    let error = opposed.forge.merge(&opposed.repository, 7, HEAD).unwrap_err().to_string();
    assert!(error.ends_with("bob has requested changes"), "{error}");
    assert!(merges(&opposed).is_empty());

    let server = github("COMMENTED");
    assert!(server.forge.merge(&server.repository, 7, &"2".repeat(40)).is_err());
    assert!(merges(&server).is_empty());
    server.forge.merge(&server.repository, 7, HEAD).unwrap();
    server.forge.merge(&server.repository, 7, HEAD).unwrap();
    assert_eq!(merges(&server), [json!({ "sha": HEAD, "merge_method": "merge" })]);
}

#[test]
fn a_draft_must_be_rebased_if_the_settings_or_its_state_say_so() {
    let strict = json!([{ "parameters": { "strict_required_status_checks_policy": true } }]);
    for (kind, path, answer) in [
        (ForgeKind::GitLab, "etl", json!({ "merge_method": "ff" })),
        (ForgeKind::GitHub, "main?per_page=100", strict),
        (ForgeKind::GitHub, "pulls/7", json!({ "mergeable": true, "mergeable_state": "behind" })),
        (ForgeKind::Gitea, "etl", json!({ "allow_fast_forward_only_merge": true })),
    ] {
        let lenient = json!({ "mergeable": true, "mergeable_state": "draft", "merge_method": "merge" });
        for demands in [false, true] {
            let answers = [lenient.to_string(), answer.to_string()];
            let server = serve(kind, move |request| {
                ("200 OK", answers[usize::from(demands && request.ends_with(path))].clone())
            });
            let url = "https://x.example/7";
            let pull = json!({ "number": 7, "iid": 7, "html_url": url, "web_url": url, "base": { "ref": "main" } });
            let pull = server.forge.pull(&pull).unwrap();
            assert_eq!(server.forge.demands_rebase(&server.repository, &pull).unwrap(), demands, "{kind:?} {path}");
        }
    }
}

fn review(login: &str, state: &str) -> Value {
    json!({ "user": { "login": login }, "state": state, "official": true })
}

/// Applies each change to the answers about a pull request that can be merged, and expects these words in the verdict.
fn check(ready: &Value, judge: impl Fn(&Value) -> MergeRequest, cases: &[(&str, Value, &str)]) {
    for (path, value, expected) in cases {
        let mut answers = ready.clone();
        *path.split('.').fold(&mut answers, |object, key| &mut object[key]) = value.clone();
        let verdict = match judge(&answers) {
            Ok(body) => format!("merge {body}"),
            Err(Obstacle::Computing) => "computing".to_owned(),
            Err(Obstacle::Forbidden(why)) => why,
            Err(Obstacle::LeftToPeople(why)) => format!("{why}: left to people"),
        };
        assert!(verdict.contains(expected), "{path} = {value}: {verdict}");
    }
}

fn list(value: &Value) -> Vec<Value> {
    value.as_array().cloned().unwrap_or_default()
}

#[test]
fn github_is_judged_by_its_state_its_reviews_and_its_rulesets() {
    let rule = |parameters: Value| json!([{ "type": "pull_request", "parameters": parameters }]);
    let opposed = review("ann", "CHANGES_REQUESTED");
    let only_merge = json!({ "type": "pull_request", "parameters": { "allowed_merge_methods": ["merge"] } });
    check(
        &json!({ "pull": { "mergeable": true, "mergeable_state": "clean" } }),
        |all| obstacles::github(&all["pull"], &all["repository"], &all["rules"], &list(&all["reviews"])),
        &[
            ("pull.mergeable_state", json!("has_hooks"), r#""merge_method":"squash""#),
            ("pull.mergeable", Value::Null, "computing"),
            ("pull.mergeable_state", json!("dirty"), "conflicts"),
            ("pull.mergeable_state", json!("behind"), "up to date"),
            ("pull.mergeable_state", json!("blocked"), "protection"),
            ("pull.mergeable_state", json!("unstable"), "a check"),
            ("pull.mergeable_state", json!("novel"), "state as novel"),
            ("reviews", json!([opposed, review("ann", "COMMENTED")]), "ann has requested"),
            ("reviews", json!([opposed, review("ann", "APPROVED")]), "merge {"),
            ("rules", rule(json!({ "required_approving_review_count": 2 })), "0 of 2"),
            ("rules", json!([only_merge]), r#""merge_method":"merge""#),
            ("rules", json!([only_merge, { "type": "required_linear_history" }]), "no merge method"),
            ("rules", json!([{ "type": "merge_queue" }]), "merge queue: left to people"),
        ],
    );
}

#[test]
fn gitlab_is_judged_by_its_detailed_status_its_pipeline_and_its_reviewers() {
    check(
        &json!({ "pull": { "detailed_merge_status": "mergeable" } }),
        |all| obstacles::gitlab(&all["pull"], &all["project"], &all["reviewers"]),
        &[
            ("pull.squash_on_merge", json!(true), r#""squash":true"#),
            ("pull.detailed_merge_status", json!("checking"), "computing"),
            ("pull.detailed_merge_status", json!("not_approved"), "approval"),
            ("pull.detailed_merge_status", json!("discussions_not_resolved"), "discussions_not_resolved"),
            ("pull.detailed_merge_status", Value::Null, "15.6"),
            ("pull.head_pipeline.status", json!("running"), "status running"),
            ("pull.user.can_merge", json!(false), "may not merge into its base branch: left to people"),
            ("reviewers", json!([{ "state": "requested_changes", "user": { "username": "ann" } }]), "ann has"),
            ("project.merge_trains_enabled", json!(true), "merge train: left to people"),
        ],
    );
}

#[test]
fn gitea_is_judged_by_its_protection_its_checks_and_its_reviews() {
    let approval = |key: &str, value: bool| {
        let mut approval = review("ann", "APPROVED");
        approval[key] = json!(value);
        json!([approval])
    };
    check(
        &json!({
            "pull": { "mergeable": true, "merge_base": "old" },
            "repository": { "allow_merge_commits": true, "allow_squash_merge": true, "default_merge_style": "squash" },
            "branch": { "required_approvals": 1, "enable_status_check": true, "status_check_contexts": ["ci/*"] },
            "protection": { "ignore_stale_approvals": true },
            "checks": [{ "context": "ci/test (push)", "status": "success" }],
            "reviews": [review("ann", "APPROVED")],
        }),
        |all| {
            let answers = GiteaAnswers {
                repository: all["repository"].clone(),
                branch: all["branch"].clone(),
                protection: all["protection"].clone(),
                checks: list(&all["checks"]),
                reviews: list(&all["reviews"]),
            };
            obstacles::gitea(&all["pull"], &answers)
        },
        &[
            ("branch.status_check_contexts", json!(["ci/{lint,test} (*)"]), r#""Do":"squash""#),
            ("repository.allow_squash_merge", json!(false), r#""Do":"merge""#),
            ("pull.mergeable", json!(false), "computing"),
            ("checks", json!([{ "context": "lint", "status": "pending" }]), "lint has the status pending"),
            ("checks", json!([{ "context": "lint", "status": "success" }]), "ci/* has not run"),
            ("reviews", approval("official", false), "0 of 1"),
            ("reviews", approval("dismissed", true), "0 of 1"),
            ("reviews", approval("stale", true), "0 of 1"),
            ("reviews", json!([review("ann", "APPROVED"), review("bob", "REQUEST_CHANGES")]), "bob has"),
            ("protection.block_on_outdated_branch", json!(true), "up to date"),
            ("branch.user_can_merge", json!(false), "may not merge into its base branch: left to people"),
        ],
    );
}
