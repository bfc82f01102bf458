//! The cut-over's gate and a git remote: a scan speaks only for its commit.

use skein_tests::{World, policy};

use super::{WRITER, await_writers, migrated, shell};

const GIT: &str = "export GIT_AUTHOR_NAME=t GIT_COMMITTER_NAME=t EMAIL=t@example.org";
const SCAN: &str = "skein consumers scan . --policy music --report jobs";

#[test]
fn a_commit_that_no_scan_has_read_stops_the_request_and_the_confirmation() {
    let ((_world, node), folder) = (migrated(), tempfile::tempdir().unwrap());
    let sh = |place: &str, script: &str| shell(&node, &folder.path().join(place), &format!("{GIT} && {script}"));
    let cutover = |more: &[&str]| node.cli.run(&[&["cutover", "--policy", "music"], more].concat());
    let head = |place: &str| sh(place, "git rev-parse --short=12 HEAD").ended_with(0).stdout.trim().to_owned();
    std::fs::write(folder.path().join("load.sql"), WRITER).unwrap();
    let setup = "git init -q --bare -b main remote.git && git init -q -b main mine && cd mine && cp ../load.sql . \
                 && git add . && git commit -qm job && git remote add origin ../remote.git && git push -q origin main \
                 && git clone -q ../remote.git ../theirs";
    sh("", setup).ended_with(0);
    let edit = "git checkout -qb edits && skein consumers rewrite . --policy music && git commit -qam edits";
    sh("mine", &format!("{edit} && git push -q origin edits && {SCAN}")).ended_with(0);
    let dry_run = cutover(&["--dry-run"]).ended_with(0);
    assert!(!dry_run.stderr.contains("cannot check"), "{dry_run:?}");

    // A colleague adds a writer of the old table after the scan.
    let add = |name: &str| {
        let script = format!("git pull -q && cp ../load.sql {name} && git add . && git commit -qm more && git push -q");
        sh("theirs", &script).ended_with(0);
    };
    add("second.sql");
    let refused = cutover(&["--yes"]).ended_with(1).stdout;
    assert!(refused.contains("stale") && refused.contains(&head("theirs")), "{refused}");
    assert!(dry_run.stdout.contains(&format!("jobs at commit {} of edits", head("mine"))), "{dry_run:?}");
    sh("mine", &format!("git pull -q --no-rebase --no-edit origin main && {SCAN}")).ended_with(2);
    let mend = "skein consumers rewrite . --policy music && git commit -qam edits && git push -q origin edits";
    sh("mine", &format!("{mend} && {SCAN}")).ended_with(0);

    // Without the remote, the person's word counts.
    sh("", "mv remote.git away.git").ended_with(0);
    let unreachable = cutover(&["--dry-run"]).ended_with(0).stderr;
    assert!(unreachable.contains("cannot check") && unreachable.contains(&head("mine")), "{unreachable}");
    await_writers(&node);
    sh("", "mv away.git remote.git").ended_with(0);

    add("third.sql");
    assert!(cutover(&["--confirm"]).ended_with(1).stderr.contains("stale"));
    sh("mine", &format!("git pull -q --no-rebase --no-edit origin main && {SCAN}")).ended_with(2);
    let waiting = node.cli.run(&["cutovers", "1"]).stdout;
    assert!(waiting.contains("third.sql") && !waiting.contains("First stop every job"), "{waiting}");
    assert!(cutover(&["--confirm"]).ended_with(1).stderr.contains("third.sql"));
    sh("mine", &format!("{mend} && {SCAN}")).ended_with(0);

    // Neither the requester nor a remote vouches for this scan.
    sh("", "mv remote.git away.git").ended_with(0);
    let unvouched = cutover(&["--confirm"]).ended_with(1).stderr;
    assert!(unvouched.contains("after a cut-over was requested") && unvouched.contains("--yes"), "{unvouched}");
    sh("", "mv away.git remote.git").ended_with(0);

    // The merge is a new commit, but has the code that was scanned.
    let merge =
        "git pull -q && git merge -q --squash origin/edits && git commit -qm merged && git push -q origin main :edits";
    sh("theirs", merge).ended_with(0);
    let done = cutover(&["--confirm"]).ended_with(0);
    assert!(done.stdout.contains(&head("mine")) && !done.stderr.contains("cannot check"), "{done:?}");
}

#[test]
fn a_mask_that_comes_after_the_first_copy_makes_scans_stale_and_reaches_the_edits() {
    let world = World::with(&[("crm.db/people/a.parquet", "SELECT 1 AS id, 'secret' AS phone")]);
    let node = world.start();
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join(".skein-engines"), "*.sql: spark\n").unwrap();
    std::fs::write(folder.path().join("load.sql"), "INSERT INTO crm.people SELECT id, phone FROM staging.people;\n")
        .unwrap();
    let scan = "skein consumers scan . --policy crm --report jobs";
    node.cli.migrate(&policy("crm", "crm.*", ""));
    shell(&node, folder.path(), &format!("skein consumers rewrite . --policy crm && {scan}")).ended_with(0);

    node.cli.migrate(&policy("crm", "crm.*", "schema: { mask: [{ column: phone, with: redact }] }"));
    node.cli.run(&["wait", "crm"]).ended_with(0);
    let dry_run = node.cli.run(&["cutover", "--policy", "crm", "--dry-run"]).stdout;
    assert!(dry_run.contains("it cannot begin") && dry_run.contains("new rules"), "{dry_run}");
    let found = shell(&node, folder.path(), scan).ended_with(2).stdout;
    assert!(found.contains("phone"), "{found}");
}
