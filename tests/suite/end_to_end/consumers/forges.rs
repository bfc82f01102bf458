//! Pull requests on a real Gitea. `tests/python/forges/gitea.py` also puts the APIs of GitHub and GitLab before it, as they are documented.

use std::sync::LazyLock;

use serde_json::{Value, json};
use skein_consumers::delivery::Forge;
use skein_decisions::consumers::{ForgeFailure, NewPull};
use skein_ledger::consumers::PullState;
use skein_model::connection::{ForgeConnection, ForgeKind};
use skein_model::secret::Secret;
use skein_tests::{Gitea, Node, sized};

use super::{WRITER, await_writers, migrated, shell};

static GITEA: LazyLock<Gitea> = LazyLock::new(Gitea::start);

fn call(method: &str, path: &str, body: &Value) -> Value {
    GITEA.call(method, path, body)
}

/// Makes repositories with a writer, and gives their URLs at `front`.
fn repositories(front: &str, prefix: &str, count: usize) -> String {
    let url = |number: usize| {
        GITEA.create(&format!("{prefix}{number}"));
        GITEA.commit(&format!("{prefix}{number}"), "trunk", "load.sql", WRITER);
        format!("{}/team/{prefix}{number}.git", GITEA.text(front))
    };
    (0..count).map(url).collect::<Vec<_>>().join(" ")
}

/// The outcome for each repository. A wrapper of git notes its arguments.
fn deliver(node: &Node, forge: &str, urls: &str) -> Vec<Value> {
    let (folder, token) = (tempfile::tempdir().expect("it can be made"), GITEA.text("token"));
    std::fs::write(folder.path().join("token"), token).expect("it can be written");
    let wrapper = "printf '#!/bin/sh\\necho \"$@\" >>%s/arguments\\nexec %s \"$@\"\\n' \"$PWD\" \"$(command -v git)\" >git && chmod +x git";
    let command = format!(
        "PATH=$PWD:$PATH SKEIN_FORGE_TOKEN=$(cat token) skein consumers pull-requests {urls} --forge {forge} --policy music -o json"
    );
    let answer = shell(node, folder.path(), &format!("{wrapper} && {command}")).ended_with(0);
    let read = |path: std::path::PathBuf| std::fs::read_to_string(path).expect("it was written");
    for text in [&answer.stdout, &answer.stderr, &node.log(), &read(folder.path().join("arguments")), &GITEA.log()] {
        assert!(!text.contains(token) && !text.contains("Basic "), "{text}");
    }
    answer.json().as_array().expect("it is a list").iter().map(|row| row["done"].clone()).collect()
}

#[test]
#[ignore = "needs Gitea: run `tests/run forges`"]
fn each_repository_gets_one_pull_request_and_its_merge_shows_with_the_table() {
    let ((_world, node), count) = (migrated(), sized(3, 20));
    let urls = repositories("url", "jobs", count);
    assert_eq!(deliver(&node, "gitea", &urls), vec!["opened"; count]);
    assert_eq!(deliver(&node, "gitea", &urls), vec!["unchanged"; count]);
    call("PATCH", "repos/team/jobs0/pulls/1", &json!({ "title": "Merged early, on purpose" }));
    let merge = || {
        call("POST", "repos/team/jobs0/pulls/1/merge", &json!({ "Do": "squash", "delete_branch_after_merge": true }))
    };
    skein_tests::until("Gitea has checked the pull request", || merge().is_null().then_some(()));
    GITEA.commit("jobs1", "trunk", "read.sql", "SELECT song FROM music.plays");
    GITEA.commit("jobs2", "skein/music", "own.sql", "SELECT 1");
    assert_eq!(deliver(&node, "gitea", &urls)[..3], ["nothingToEdit", "updated", "leftToPeople"]);
    for number in 0..count {
        let pulls = call("GET", &format!("repos/team/jobs{number}/pulls?state=all"), &Value::Null);
        assert_eq!((pulls.as_array().unwrap().len(), pulls[0]["merged"] == true), (1, number == 0));
        assert!(pulls[0]["body"].as_str().unwrap().contains("`load.sql:1` | writes `music.plays`"), "{pulls}");
    }
    let script = "curl -fsS -H \"Authorization: Bearer $(cat $SKEIN_TOKEN_FILE)\" $SKEIN_SERVER/v1/migrations/music.plays/consumers";
    let scan = shell(&node, GITEA.folder(), script).ended_with(0).json()[0]["scan"].take();
    assert_eq!(json!([scan["pullRequest"]["state"], scan["consumers"][0]["state"]]), json!(["merged", "moved"]));
}

#[test]
#[ignore = "needs Gitea: run `tests/run forges`"]
fn a_pull_request_is_a_draft_except_while_its_tables_are_cut_over_and_its_branch_is_judged() {
    let (_world, node) = migrated();
    let forges = [("gitea", "url"), ("github", "front"), ("gitlab", "front")];
    let urls = forges.map(|(forge, front)| (forge, repositories(front, &format!("draft-{forge}"), 1)));
    let drafts = || {
        urls.each_ref().map(|(forge, url)| {
            deliver(&node, forge, url);
            call("GET", &format!("repos/team/draft-{forge}0/pulls/1"), &Value::Null)["draft"] == true
        })
    };
    GITEA.commit("draft-gitea0", "trunk", "repair.sql", "MSCK REPAIR TABLE music.plays");
    assert_eq!(drafts(), [true; 3]);
    let dry_run = || node.cli.run(&["cutover", "--policy", "music", "--dry-run"]);
    assert!(dry_run().ended_with(1).stdout.contains("repair.sql"));

    // A person finishes the branch.
    let file = "repos/team/draft-gitea0/contents/repair.sql";
    let sha = call("GET", &format!("{file}?ref=skein/music"), &Value::Null)["sha"].take();
    assert!(call("DELETE", file, &json!({ "branch": "skein/music", "sha": sha }))["commit"].is_object());
    assert_eq!(drafts(), [true; 3]);
    let named = dry_run().ended_with(0).stdout;
    assert!(named.contains("of skein/music") && named.contains("/team/draft-gitea0/pulls/1"), "{named}");

    await_writers(&node);
    assert_eq!(drafts(), [true; 3]);
    node.cli.run(&["cutover", "--policy", "music", "--confirm"]).ended_with(0);
    assert_eq!(drafts(), [false; 3]);
    node.cli.run(&["cutover", "--policy", "music", "--revert", "--yes"]).ended_with(0);
    assert_eq!(drafts(), [true; 3]);
}

#[test]
#[ignore = "needs Gitea: run `tests/run forges`"]
fn an_administrators_token_merges_only_the_approved_head_and_passes_no_protection() {
    for (kind, front) in [(ForgeKind::Gitea, "url"), (ForgeKind::GitHub, "front"), (ForgeKind::GitLab, "front")] {
        repositories(front, &format!("merge-{kind:?}"), 1);
        let name = format!("merge-{kind:?}0");
        let api = |method: &str, path: &str, body: Value| call(method, &format!("repos/team/{name}/{path}"), &body);
        let token = Secret::new(GITEA.text("token"));
        let connection = ForgeConnection { url: GITEA.text(front).to_owned(), token, ca_file: None, author: None };
        let (forge, repository) = Forge::of_connection(kind, &connection, &format!("team/{name}")).unwrap();
        let heads = || forge.heads(&repository, None, "skein/a").unwrap();
        assert_eq!(heads().1.branch, None);
        api("POST", "contents/new.sql", json!({ "content": "eA==", "new_branch": "skein/a" }));
        let (base, before) = heads();
        let head = before.branch.unwrap();
        let title = "Move".to_owned();
        let pull = NewPull { base, branch: "skein/a".to_owned(), title, description: String::new(), is_draft: true };
        skein_tests::until("the front's rate limit is over", || {
            let opened = forge.open(&repository, &pull).map_err(|error| forge.failure(&error));
            assert!(!matches!(opened, Err(ForgeFailure::Refused { .. })), "{opened:?}");
            opened.ok()
        });
        let status = |draft| forge.status(&repository, "skein/a", draft).unwrap().unwrap();
        let refuses = |words: &str| {
            let obstacle = status(None).obstacle.unwrap();
            assert!(obstacle.contains(words), "{kind:?}: {obstacle}");
            assert!(forge.merge(&repository, 1, &head).unwrap_err().to_string().ends_with(&obstacle));
        };
        refuses("draft");
        skein_tests::until("it is ready", || forge.status(&repository, "skein/a", Some(false)).ok());
        api("POST", &format!("statuses/{head}"), json!({ "context": "ci", "state": "failure" }));
        refuses(if kind == ForgeKind::GitLab { "pipeline" } else { "check" });
        api("POST", &format!("statuses/{head}"), json!({ "context": "ci", "state": "success" }));
        api("POST", "branch_protections", json!({ "rule_name": "trunk", "required_approvals": 1 }));
        refuses("required");
        api("DELETE", "branch_protections/trunk", Value::Null);
        assert_eq!(status(None).obstacle, None);
        assert!(forge.merge(&repository, 1, &before.base).is_err());
        assert_eq!(heads().1.base, before.base);

        forge.merge(&repository, 1, &head).unwrap();
        forge.merge(&repository, 1, &head).unwrap();
        let merged = status(Some(true));
        assert_eq!((merged.pull.state, merged.head, merged.obstacle), (PullState::Merged, head, None));
        assert_ne!(heads().1.base, before.base);
    }
}

#[test]
#[ignore = "needs Gitea: run `tests/run forges`"]
fn github_and_gitlab_are_asked_in_their_own_words() {
    let (_world, node) = migrated();
    for forge in ["github", "gitlab"] {
        let url = repositories("front", forge, 1);
        assert_eq!([deliver(&node, forge, &url), deliver(&node, forge, &url)], [["opened"], ["unchanged"]]);
        GITEA.commit(&format!("{forge}0"), "trunk", "read.sql", "SELECT song FROM music.plays");
        assert_eq!(deliver(&node, forge, &url), ["updated"]);
        call("PATCH", &format!("repos/team/{forge}0/pulls/1"), &json!({ "state": "closed" }));
        assert_eq!(deliver(&node, forge, &url), ["leftToPeople"]);
    }
    let refused = node
        .cli
        .run(&["consumers", "pull-requests", "http://me:secret@127.0.0.1:1/a/b", "--policy", "music"])
        .ended_with(1);
    assert!(refused.stderr.contains("SKEIN_FORGE_TOKEN") && !refused.stderr.contains("secret"), "{}", refused.stderr);
}

#[test]
#[ignore = "needs Gitea: run `tests/run forges`"]
fn author_branch_message_and_signature_are_those_that_push_rules_demand() {
    let (_world, node) = migrated();
    let url = repositories("url", "ruled", 1);
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("token"), GITEA.text("token")).unwrap();
    let key = "ssh-keygen -qt ed25519 -N '' -f key && git config -f config gpg.format ssh && git config -f config user.signingKey $PWD/key";
    shell(&node, folder.path(), key).ended_with(0);
    let run = |more: &str| {
        let command = format!(
            "GIT_CONFIG_GLOBAL=$PWD/config SKEIN_FORGE_TOKEN=$(cat token) skein consumers pull-requests {url} --forge gitea \
             --policy music -o json --author 'Team <team@example.org>' --message 'DATA-7: Move' {more}"
        );
        shell(&node, folder.path(), &command)
    };
    let done = |more: &str| run(&format!("--branch feature/DATA-7 {more}")).ended_with(0).json()[0]["done"].take();
    assert_eq!(["", "--sign", "--sign"].map(done), ["opened", "updated", "unchanged"]);
    let made = call("GET", "repos/team/ruled0/branches/feature/DATA-7", &Value::Null)["commit"].take();
    assert_eq!(made["committer"]["email"], "team@example.org");
    assert!(made["message"].as_str().unwrap().starts_with("DATA-7: Move\n\nSkein-Edits: music "), "{made}");
    assert!(made["verification"]["signature"].as_str().unwrap().contains("SSH SIGNATURE"), "{made}");
    GITEA.commit("ruled0", "feature/DATA-7", "own.sql", "SELECT 1");
    assert_eq!(done(""), "leftToPeople");
    assert!(run("--branch trunk").ended_with(1).stderr.contains("default branch"));
}
