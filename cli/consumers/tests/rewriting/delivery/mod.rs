//! A node's deliveries to a local git repository. `tests/suite/end_to_end/consumers/forges.rs` has a real Gitea.

mod agents;
mod history;
mod remote;

use serde_json::json;
use skein_consumers::delivery::{self, Author, CommitSettings, Workshop};
use skein_decisions::consumers::{DeliveryRequest, PreparedDelivery};
use skein_ledger::consumers::ConsumerState::{self, Moved, NeedsEdit, NeedsPerson};
use skein_model::ids::TableName;

use remote::Remote;

const BRANCH: &str = "skein/p";
const READER: &str = "echo '*: spark' >.skein-engines; echo 'SELECT song FROM music.plays' >a.sql";

fn request() -> DeliveryRequest {
    let mapping = crate::options().mapping;
    DeliveryRequest {
        repositories: serde_json::from_value(json!({ "connection": "git", "include": [] })).expect("it is a section"),
        repository: serde_json::from_value(json!({ "name": "team/etl" })).expect("it is a repository"),
        branch: BRANCH.to_owned(),
        moving: mapping.tables.iter().map(|table| table.old.clone()).collect(),
        mapping,
        answers: Vec::new(),
        readable: Vec::new(),
        views: None,
        is_draft: true,
        agent_tried: None,
    }
}

impl Remote {
    fn in_workshop<T>(&self, work: impl FnOnce(Workshop<'_>) -> anyhow::Result<T>) -> anyhow::Result<T> {
        let folder = tempfile::tempdir_in(&self.folder)?;
        let commit = CommitSettings {
            policy: "p".to_owned(),
            branch: BRANCH.to_owned(),
            message: delivery::default_message("p"),
            author: Author::default(),
            signs: false,
        };
        let Self { forge, repository, .. } = self;
        work(Workshop {
            forge,
            repository,
            commit,
            folder: folder.path(),
            model: None,
            agent: None,
            note_try: &|_| Ok(()),
            verifier: None,
        })
    }

    fn prepare(&self, request: &DeliveryRequest) -> PreparedDelivery {
        self.in_workshop(|workshop| delivery::prepare(&workshop, request)).expect("the delivery succeeds")
    }

    fn opened(&self, prepared: PreparedDelivery) -> PreparedDelivery {
        let pull = prepared.to_open.as_ref().expect("there are edits");
        self.forge.open(&self.repository, pull).expect("the forge answers");
        prepared
    }

    /// Merges the pull request with these options of `git merge`.
    fn merge(&self, options: &str) {
        let head = self.run(&format!("git rev-parse origin/{BRANCH}"));
        let fork = self.run(&format!("git merge-base origin/main {head}"));
        let merged = self.run(&format!(
            "git checkout -q --detach origin/main; git merge -q {options} {head} >&2; git commit -qm squashed >&2 || true
             git push -q origin HEAD:main; git rev-parse HEAD"
        ));
        let head = json!({ "label": BRANCH, "sha": head });
        self.change_pull(&json!({ "state": "closed", "merged_at": "now", "merge_commit_sha": merged, "head": head }));
        self.change_pull(&json!({ "merge_base": fork }));
    }
}

fn states(prepared: &PreparedDelivery) -> Vec<ConsumerState> {
    prepared.scan.consumers.iter().map(|one| one.state).collect()
}

#[test]
fn the_branch_outlasts_a_lost_answer_and_unrelated_commits_and_follows_new_uses() {
    let remote = Remote::with(READER);
    let lost = remote.prepare(&request());
    let first = remote.opened(remote.prepare(&request()));
    assert_eq!(first, lost);
    assert_eq!(states(&first), [Moved]);

    remote.commit("main", "echo 'SELECT 1' >b.sql");
    let second = remote.prepare(&request());
    assert_eq!(second.heads.branch, first.heads.branch);
    assert_eq!(second.to_open, None);
    let commit = second.scan.commit.unwrap();
    assert_eq!(Some(commit.id), first.heads.branch);
    assert_eq!(commit.contains, [remote.run("git rev-parse origin/main")]);

    remote.commit("main", "echo 'SELECT id, song FROM music.plays' >a.sql; echo 'SELECT id FROM music.towns' >b.sql");
    let third = remote.prepare(&DeliveryRequest { is_draft: false, ..request() });
    assert_ne!(third.heads.branch, first.heads.branch);
    assert_eq!(states(&third), [Moved, Moved]);
    assert!(remote.pulls()[0]["body"].as_str().unwrap().contains("b.sql"));
    assert_eq!(remote.pulls()[0]["title"], delivery::default_message("p"));

    remote.merge("--squash");
    let merged = remote.prepare(&request());
    assert_eq!(merged.to_open, None);
    assert_eq!(merged.scan.commit.unwrap().id, merged.heads.base);
}

#[test]
fn a_persons_commit_is_kept_and_merged_with_the_base_until_they_conflict() {
    let remote = Remote::with(READER);
    remote.opened(remote.prepare(&request()));
    // Skein's commit stays on top, with its tree and its trailer.
    let tip = remote.run(
        "export GIT_AUTHOR_NAME=Skein GIT_AUTHOR_EMAIL=s@s GIT_COMMITTER_NAME=Skein GIT_COMMITTER_EMAIL=s@s
         below=$(git commit-tree -p origin/main -m mine origin/main^{tree})
         top=$(git log -1 --format=%B origin/skein/p | git commit-tree -p $below origin/skein/p^{tree})
         git push -qf origin $top:refs/heads/skein/p; echo $top",
    );
    remote.commit("main", "echo 'SELECT id FROM music.towns' >b.sql");
    let kept = remote.prepare(&request());
    assert_eq!(kept.heads.branch.as_ref(), Some(&tip));
    assert_eq!(states(&kept), [Moved, NeedsEdit]);
    assert_eq!(kept.questions[0].file, "b.sql");
    assert_eq!(kept.refusal, None);

    remote.commit("main", "echo 'SELECT id FROM music.plays' >a.sql");
    assert!(remote.prepare(&request()).refusal.unwrap().contains("conflict"));
    remote.change_pull(&json!({ "state": "closed" }));
    let closed = remote.prepare(&request());
    assert!(closed.refusal.unwrap().contains("closed"));
    assert_eq!(closed.to_open, None);
    assert_eq!(remote.run("git rev-parse origin/skein/p"), tip);
}

#[test]
fn only_moving_tables_are_edited_on_the_policys_branch_and_a_scan_pushes_nothing() {
    let remote = Remote::with("echo 1 >notes.md");
    remote.commit("release", &format!("{READER}; echo 'SELECT id FROM music.towns' >b.sql"));
    let mut request = request();
    request.repository.branch = Some("release".to_owned());
    let scanned = remote.prepare(&DeliveryRequest { moving: [].into(), ..request.clone() });
    assert_eq!(states(&scanned), [NeedsEdit, NeedsEdit]);
    assert_eq!(scanned.heads.branch, None);
    assert_eq!(scanned.questions, []);

    request.moving = [TableName::new("music", "towns")].into();
    let some = remote.opened(remote.prepare(&request));
    assert_eq!(states(&some), [NeedsEdit, Moved]);
    assert_eq!(some.to_open.unwrap().base, "release");

    request.moving = [TableName::new("music", "people")].into();
    assert_eq!(states(&remote.prepare(&request)), [NeedsEdit, NeedsEdit]);
    assert_eq!(remote.file(BRANCH, "b.sql"), "SELECT id FROM music.towns");
}

#[test]
fn nobody_is_asked_to_change_code_before_its_table_moves() {
    let remote = Remote::with("echo 'MSCK REPAIR TABLE music.towns' >a.sql");
    let early = DeliveryRequest { moving: [TableName::new("music", "people")].into(), ..request() };
    assert_eq!(remote.prepare(&early).questions, []);
    assert_eq!(remote.prepare(&request()).questions.len(), 1);
}

#[test]
fn answers_settle_engines_doubts_mentions_and_unread_parts_also_below_another_engines_file() {
    for folder in [".", "sub"] {
        let remote = Remote::with(&format!(
            "mkdir -p {folder}; cd {folder}; touch .skein-engines; echo 'beeline -u x; spark-sql' >run.sh
             echo 'SELECT song FROM music.plays' >a.sql
             echo 'INSERT OVERWRITE TABLE lake.music_v2.cities PARTITION (dt) SELECT id, dt FROM t' >b.sql
             echo 'INSERT OVERWRITE TABLE music.towns PARTITION (dt=1) SELECT id FROM t' >static.sql
             echo 'export(\"music.people\")' >c.py
             echo 'SELECT * FROM ${{anything}}' >d.sql"
        ));
        let mut request = request();
        let mut asked = Vec::new();
        let mut prepared = remote.prepare(&request);
        while !prepared.questions.is_empty() {
            for question in &prepared.questions {
                assert!(!asked.contains(&question.id), "{question:?}");
                asked.push(question.id.clone());
                request.answers.push(question.choices.first().unwrap_or_else(|| panic!("{question:?}")).line.clone());
            }
            prepared = remote.prepare(&request);
        }
        assert_eq!(asked.len(), 5, "{:?}", request.answers);
        assert_eq!(states(&prepared), [Moved, Moved, Moved]);
        assert_eq!(prepared.scan.unread_files, 0);

        remote.commit("main", &format!("rm {folder}/c.py"));
        assert_eq!(remote.prepare(&request).unused_answers.len(), 1);
    }
}

#[test]
fn a_question_keeps_its_id_when_its_code_moves_and_has_no_choice_if_only_a_commit_helps() {
    let remote = Remote::with("echo '*: spark' >.skein-engines; echo 'SELECT ssn FROM music.people' >a.sql");
    let first = remote.prepare(&request());
    assert_eq!(states(&first), [NeedsPerson]);
    assert_eq!(first.questions[0].choices, []);
    remote.commit("main", "printf 'SELECT 1;\\nSELECT ssn FROM music.people' >a.sql");
    assert_eq!(remote.prepare(&request()).questions[0].id, first.questions[0].id);
}

#[test]
fn nothing_outside_of_the_checkout_is_read_or_written() {
    let remote = Remote::with(&format!(
        "{READER}; cp a.sql ../outside.sql; ln -s $PWD/../outside.sql link.sql; ln -s music.plays named.sql
         echo '*.sql ident eol=crlf' >.gitattributes
         echo '\"private\"' >../manifest.json; mkdir dbt; echo \"target-path: $PWD/..\" >dbt/dbt_project.yml"
    ));
    let prepared = remote.prepare(&request());
    assert_eq!(states(&prepared), [Moved]);
    let why = &prepared.questions[0].why;
    assert!(why.contains("is missing"), "{why}");
    assert_eq!(remote.run("git diff --name-only origin/main origin/skein/p"), "a.sql");
    assert_eq!(remote.run("cat ../outside.sql"), "SELECT song FROM music.plays");
}

#[test]
fn a_revert_rolls_back_the_whole_pull_request_however_it_was_merged() {
    for options in ["--squash", "--no-ff", "--ff-only"] {
        let remote = Remote::with(READER);
        remote.opened(remote.prepare(&request()));
        remote.commit(BRANCH, "echo 'SELECT 1' >own.sql");
        remote.merge(options);
        remote.commit("main", "echo 'SELECT 2' >later.sql");
        let revert = |branch| remote.in_workshop(|workshop| delivery::prepare_revert(&workshop, BRANCH, branch));
        assert_eq!(revert("back").unwrap(), revert("back").unwrap());
        assert_eq!(remote.file("back", "a.sql"), "SELECT song FROM music.plays");
        assert_eq!(remote.run("git ls-tree --name-only origin/back"), ".skein-engines\na.sql\nlater.sql");

        remote.commit("main", "echo 'SELECT 3' >a.sql");
        assert!(revert("again").unwrap_err().to_string().contains("by hand"));
    }
}
