//! The cures that `skein copy` prints for lost types work as printed.

use skein_tests::{World, python};

use super::shell;

const PLAIN: &str = "SELECT 1 AS id, TIMESTAMP '2024-01-01 10:00:00' AS seen";
const ZONED: &str = "SELECT 1 AS id, TIMESTAMPTZ '2024-01-01 10:00:00+01' AS seen";

#[test]
fn file_types_are_offered_before_the_copy_and_refused_only_for_tables_that_they_change() {
    let world = World::with(&[("a.db/plain/x", PLAIN), ("a.db/zoned/x", ZONED)]);
    let copy = |flags: &str, code| {
        shell(world.root(), &format!("skein copy legacy/warehouse new {flags} 2>&1")).ended_with(code).stdout
    };
    let said = copy("", 0);
    assert!(said.find("--file-types --anew").unwrap() < said.find("2 tables are published").unwrap(), "{said}");
    let said = copy("--file-types", 1);
    assert!(said.contains("published a.zoned without --file-types"), "{said}");

    copy("--file-types --anew --include a.zoned", 0);
    shell(world.root(), "grep -q timestamptz new/a/zoned*/metadata/*.json").ended_with(0);
    world.write(&[("a.db/plain/y", PLAIN)]);
    let said = copy("--file-types --verify", 0);
    assert!(said.contains("2 tables are published and equal their sources: 3 rows."), "{said}");
    let said = copy("", 1);
    assert!(said.contains("published a.zoned with --file-types") && said.contains("next: add --file-types"), "{said}");
}

#[test]
fn a_terminal_is_asked_about_file_types_and_the_default_is_no() {
    let world = World::with(&[("a.db/zoned/x", ZONED)]);
    for (answer, lake, is_kept) in [("y", "kept", true), ("", "lost", false)] {
        let terminal = format!("'{}' -c 'import pty, sys; pty.spawn(sys.argv[1:])'", python().display());
        let line = format!("echo {answer} | {terminal} skein copy legacy/warehouse {lake}");
        let said = shell(world.root(), &line).ended_with(0).stdout;
        assert!(said.contains("[y/N]"), "{said}");
        let metadata = shell(world.root(), &format!("cat {lake}/a/zoned/metadata/*.json")).ended_with(0).stdout;
        assert_eq!(metadata.contains("\"timestamptz\""), is_kept, "{metadata}");
    }
}

#[test]
fn numbers_beside_na_get_one_note_for_all_tables() {
    let folder = tempfile::tempdir().unwrap();
    let enter = |line: &str| shell(folder.path(), line).ended_with(0).stdout;
    enter(r"mkdir a.db; printf 'id,mass,age\n1,2.5,NA\n2,NA,3\n' | tee a.db/t.csv >a.db/u.csv");
    let said = enter("skein copy a.db lake --layout database");
    assert_eq!(said.matches("note: ").count(), 1, "{said}");
    assert!(said.contains("note: a.t, a.u: text such as NA"), "{said}");
    enter(r#"echo '{"tables": {"a.t": {"csv": {"null_text": "NA"}}}}' >nulls.json"#);
    let said = enter("skein copy a.db lake --layout database --description nulls.json --anew --verbose");
    assert!(said.contains("mass double") && said.contains("note: a.u: text such as NA"), "{said}");
}
