//! The commit that a scan names.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use skein_consumers::Files;
use skein_ledger::consumers::ScannedCommit;

/// Runs a script, in which `add FILE` commits a new file.
pub(crate) fn run(folder: &Path, script: &str) -> String {
    let script = format!(
        "git() {{ command git -c user.name=a -c user.email=a@example.org -c commit.gpgsign=false \"$@\"; }}
         add() {{ echo 'SELECT 1' >$1 && git add $1 && git commit -qm $1; }}
         {script}"
    );
    let ended = Command::new("sh").args(["-ec", &script]).current_dir(folder).output().expect("a shell starts");
    assert!(ended.status.success(), "{ended:?}");
    String::from_utf8_lossy(&ended.stdout).trim().to_owned()
}

fn commit(folder: &Path, paths: &[&str]) -> Result<Option<ScannedCommit>> {
    Files::read(folder, &paths.iter().map(PathBuf::from).collect::<Vec<_>>())?.commit()
}

#[test]
fn an_untracked_path_is_a_change_and_a_broken_checkout_is_an_error() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    assert_eq!(commit(folder, &["."]).unwrap(), None);
    run(folder, "git init -q; add a.sql; echo target >.git/info/exclude; mkdir target; echo 'SELECT 1' >target/b.sql");
    assert!(!commit(folder, &["a.sql"]).unwrap().unwrap().has_changes);
    assert!(commit(folder, &["a.sql", "target"]).unwrap().unwrap().has_changes);
    run(folder, "echo '[' >.git/config");
    assert!(commit(folder, &["a.sql"]).unwrap_err().to_string().contains("config"));
}

#[test]
fn a_clone_of_one_branch_contains_the_branch_that_it_has_pulled() {
    let folder = tempfile::tempdir().unwrap();
    let main = run(
        folder.path(),
        "git init -q -b main remote; cd remote; add a.sql; git branch edits; add b.sql
         git clone -q --single-branch -b edits . ../own; cd ../own; add c.sql
         git pull -q --no-rebase --no-edit origin main; git rev-parse FETCH_HEAD",
    );
    let own = folder.path().join("own");
    assert!(commit(&own, &["."]).unwrap().unwrap().contains.contains(&main));
    run(&own, "git fetch -q");
    assert!(commit(&own, &["."]).unwrap().unwrap().contains.contains(&main));
}

#[test]
fn a_scan_knows_the_part_of_the_commit_that_it_has_read() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    run(folder, "git init -q; mkdir load; add a.sql; add load/b.sql");
    assert_eq!(commit(folder, &["load"]).unwrap().unwrap().paths, ["load"]);
    let whole = commit(folder, &["load", "."]).unwrap().unwrap();
    assert_eq!(whole.paths, [""; 0]);
    assert!(!whole.has_changes);
    run(folder, "git sparse-checkout set --no-cone /a.sql");
    assert!(commit(folder, &["."]).unwrap().unwrap().has_changes);
}
