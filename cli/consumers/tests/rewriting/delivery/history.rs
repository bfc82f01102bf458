//! The commits that a delivery finds, makes and rolls back.

use skein_consumers::delivery::{AgentCommand, Delivery};

use super::*;

const OPEN: &str = "echo '*: spark' >.skein-engines; echo 'SELECT 1' >other.sql
    echo 'SELECT id FROM music.people WHERE ssn IS NOT NULL' >a.sql; chmod +x a.sql";
const WRITER: &str =
    "echo '*: spark' >.skein-engines; echo 'INSERT INTO music.towns SELECT id, dt FROM other.towns' >w.sql";
const EDITED: &str = "SELECT id FROM lake.music_v2.people";

impl Remote {
    fn revert(&self) -> anyhow::Result<String> {
        self.in_workshop(|workshop| delivery::prepare_revert(&workshop, BRANCH, "back"))?;
        Ok(self.run("git diff --name-only origin/main origin/back"))
    }

    /// Delivers with an agent that edits `a.sql`, and then runs the script in Skein's own checkout.
    fn prepare_beside(&self, script: &str) -> PreparedDelivery {
        let prepared = self.in_workshop(|workshop| {
            let script = format!("echo '{EDITED}' >a.sql; cd '{}/checkout'; {script}", workshop.folder.display());
            let agent = AgentCommand {
                command: ["/bin/sh", "-ec", &script].map(str::to_owned).into(),
                environment: [("PATH".to_owned(), "/usr/bin:/bin".to_owned())].into(),
            };
            let options = delivery::options(&request());
            let verifier = crate::model::verifier(&options);
            delivery::prepare(&Workshop { agent: Some(agent), verifier: Some(&verifier), ..workshop }, &request())
        });
        prepared.expect("the delivery succeeds")
    }
}

#[test]
fn a_late_merge_of_an_old_branch_does_not_hide_the_common_ancestor() {
    let grow = "git checkout -q --detach origin/main
        for n in $(seq 55); do git commit -q --allow-empty -m $n; done
        git merge -q --no-edit origin/old; git push -q origin HEAD:main";
    for is_merged in [false, true] {
        let remote = Remote::with(READER);
        remote.commit("old", "echo 'SELECT 1' >old.sql");
        remote.commit("main", "git checkout -q --detach origin/main; echo 'SELECT 2' >person.sql");
        remote.opened(remote.prepare(&request()));
        if is_merged {
            remote.merge("--no-ff");
            remote.run(grow);
            assert_eq!(remote.revert().unwrap(), "a.sql");
        } else {
            remote.run(grow);
            remote.commit("main", "echo 'SELECT id FROM music.towns' >b.sql");
            assert_eq!(states(&remote.prepare(&request())), [Moved, Moved]);
        }
    }
}

#[test]
fn a_fast_forward_is_rolled_back_to_the_forges_record_and_never_to_an_earlier_cut_over() {
    let remote = Remote::with(READER);
    remote.prepare(&request());
    remote.run("git push -q origin origin/skein/p:main");
    remote.commit("main", "echo 'SELECT id FROM music.towns' >b.sql");
    remote.opened(remote.prepare(&request()));
    remote.commit("main", "echo 'SELECT 2' >person.sql");
    remote.run("git checkout -q --detach origin/skein/p; git rebase -q origin/main; git push -qf origin HEAD:skein/p");
    remote.merge("--ff-only");

    let merged = remote.pulls().remove(0);
    for unknown in [&json!(null), &merged["head"]["sha"]] {
        remote.change_pull(&json!({ "merge_base": unknown }));
        let refusal = remote.revert().unwrap_err().to_string();
        assert!(refusal.contains("at which commit the pull request began"), "{refusal}");
    }
    remote.change_pull(&merged);
    assert_eq!(remote.revert().unwrap(), "b.sql");
}

#[test]
fn of_a_branch_that_was_merged_twice_the_scan_finds_what_the_opposite_leaves() {
    let remote = Remote::with(WRITER);
    remote.opened(remote.prepare(&request()));
    remote.merge("--squash");
    remote.commit("main", "echo 'INSERT INTO music.towns SELECT id, dt FROM other.cities' >b.sql");
    remote.opened(remote.prepare(&request()));
    remote.merge("--squash");
    assert_eq!(remote.revert().unwrap(), "b.sql");
    remote.run("git push -q origin origin/back:main");
    assert_eq!(deployed(&remote, &DeliveryRequest { moving: [].into(), ..request() }), ["w.sql:1 music.towns"]);
}

#[test]
fn the_push_has_the_scanned_bytes_and_goes_to_the_forge_whatever_happens_to_the_checkout() {
    let remote = Remote::with(OPEN);
    let origin = &remote.repository.origin;
    remote.run("git clone -q --bare ../team/etl.git ../other/etl.git");
    let prepared = remote.prepare_beside(&format!(
        "echo 'SELECT 2' >other.sql; chmod -x a.sql; echo 'SELECT 3' >new.sql; git add new.sql
         git config url.{origin}/other/.insteadOf {origin}/team/"
    ));
    assert_eq!(states(&prepared), [Moved]);
    assert_eq!(remote.run("git ls-remote ../other/etl.git skein/p"), "");
    assert_eq!(remote.run("git diff --name-only origin/main origin/skein/p"), "a.sql");
    assert_eq!(remote.run("git diff --summary origin/main origin/skein/p"), "");
    assert_eq!(remote.file(BRANCH, "a.sql"), EDITED);
}

#[test]
fn a_node_rebases_with_the_agents_edits_only_if_the_forge_demands_it() {
    let remote = Remote::with(OPEN);
    let first = remote.opened(remote.prepare_beside("true"));
    remote.commit("main", "echo 1 >notes.md");
    assert_eq!(remote.prepare(&request()).heads.branch, first.heads.branch);

    remote.run("touch ../strict");
    let rebased = remote.prepare(&request());
    assert_eq!(remote.run("git rev-parse origin/skein/p^"), rebased.heads.base);
    assert_eq!(remote.file(BRANCH, "a.sql"), EDITED);
    assert_eq!(remote.prepare(&request()).heads, rebased.heads);
}

#[test]
fn the_command_line_rebases_whenever_the_base_has_moved() {
    let remote = Remote::with(READER);
    let options = delivery::options(&request());
    let deliver = || remote.in_workshop(|workshop| delivery::deliver(&workshop, &options, &|_| Ok(()))).unwrap().done;
    assert_eq!(deliver(), Delivery::Opened);
    remote.commit("main", "echo 1 >notes.md");
    assert_eq!(deliver(), Delivery::Updated);
    assert_eq!(remote.run("git rev-parse origin/skein/p^"), remote.run("git rev-parse origin/main"));
    assert_eq!(deliver(), Delivery::Unchanged);
}

#[test]
fn a_script_in_git_lfs_is_not_understood_until_a_person_has_checked_it() {
    let remote = Remote::with(
        "printf 'version https://git-lfs.github.com/spec/v1\\noid sha256:%064d\\nsize 90\\n' 1 >load.sql
         for name in run logo.png rows.csv; do cp load.sql $name; done",
    );
    let questions = remote.prepare(&request()).questions;
    assert_eq!(questions.iter().map(|one| one.file.as_str()).collect::<Vec<_>>(), ["load.sql", "run"]);
    assert!(questions[0].why.contains("Git LFS"), "{questions:?}");
    let answers = questions.iter().map(|one| one.choices[0].line.clone()).collect();
    assert_eq!(remote.prepare(&DeliveryRequest { answers, ..request() }).questions, []);
}

fn deployed(remote: &Remote, request: &DeliveryRequest) -> Vec<String> {
    remote.prepare(request).deployed.iter().map(|one| format!("{}:{} {}", one.file, one.line, one.table)).collect()
}

#[test]
fn only_writers_of_new_tables_on_the_base_branch_count_as_deployed() {
    let remote = Remote::with(&format!("{READER}; {WRITER}"));
    let first = remote.opened(remote.prepare(&request()));
    assert!(remote.run("git show origin/skein/p:w.sql").contains("lake.music_v2.cities"));
    assert_eq!(first.deployed, []);
    assert_eq!(deployed(&remote, &request()), [""; 0]);

    remote.commit(
        "main",
        "printf 'SELECT 1;\\nINSERT INTO lake.music_v2.cities SELECT id, dt FROM other.towns' >new.sql",
    );
    let only_scan = DeliveryRequest { moving: [].into(), ..request() };
    for request in [&request(), &only_scan] {
        assert_eq!(deployed(&remote, request), ["new.sql:2 music.towns"]);
    }
    remote.merge("--squash");
    assert_eq!(deployed(&remote, &only_scan), ["new.sql:2 music.towns", "w.sql:1 music.towns"]);
}

#[test]
fn where_names_are_kept_only_edited_uses_count_as_deployed() {
    let remote = Remote::with(
        "echo '*: spark' >.skein-engines; echo 'INSERT INTO music.towns SELECT id, dt FROM other.towns' >plain.sql
         echo 'SELECT id FROM music.towns /* iceberg */' >edited.sql",
    );
    let mut request = DeliveryRequest { moving: [].into(), ..request() };
    request.mapping.keeps_names = true;
    assert_eq!(deployed(&remote, &request), ["edited.sql:1 music.towns"]);
}
