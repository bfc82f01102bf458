//! The cures that `skein copy` prints for lost types work as printed.

use skein_tests::World;

use super::shell;

const PLAIN: &str = "SELECT 1 AS id, TIMESTAMP '2024-01-01 10:00:00' AS seen";
const ZONED: &str = "SELECT 1 AS id, TIMESTAMPTZ '2024-01-01 10:00:00+01' AS seen";

#[test]
fn a_new_table_keeps_its_files_types_and_a_published_one_keeps_its_reading() {
    let world = World::with(&[("a.db/plain/x", PLAIN), ("a.db/zoned/x", ZONED)]);
    let enter = |line: &str, code| shell(world.root(), line).ended_with(code).stdout;
    enter("skein copy legacy/warehouse kept", 0);
    enter("grep -q timestamptz kept/a/zoned/metadata/*.json", 0);

    enter("skein copy legacy/warehouse old --file-types=false", 0);
    world.write(&[("a.db/zoned/y", ZONED)]);
    let said = enter("skein copy legacy/warehouse old --verify", 0);
    assert!(said.contains("2 tables are published and equal their sources: 3 rows."), "{said}");
    enter("grep -q timestamptz old/a/zoned/metadata/*.json", 1);
}

#[test]
fn the_flag_that_a_question_names_answers_it() {
    for (text, flag, answer) in [
        (r"id,town\n1,Malm\366\n", "--encoding", "windows-1252"),
        (r"Ada,Oslo\nBo,Bern\n", "--header", "false"),
        (r"Sales,,\na,b,c\n1,2,3\n", "--skip-lines", "1"),
        (r"a,b;c\n1,2;3\n", "--separator", ","),
    ] {
        let folder = tempfile::tempdir().unwrap();
        shell(folder.path(), &format!("printf '{text}' >t.csv")).ended_with(0);
        let said = shell(folder.path(), "skein copy t.csv lake 2>&1").ended_with(3).stdout;
        assert!(said.contains(flag), "{said}");
        shell(folder.path(), &format!("skein copy t.csv lake {flag} {answer}")).ended_with(0);
    }
}

#[test]
fn numbers_beside_na_get_one_note_for_all_tables() {
    let folder = tempfile::tempdir().unwrap();
    let enter = |line: &str| shell(folder.path(), line).ended_with(0).stdout;
    enter(r"mkdir a.db; printf 'id,mass,age\n1,2.5,NA\n2,NA,3\n' | tee a.db/t.csv >a.db/u.csv");
    let said = enter("skein copy a.db lake --layout database");
    assert_eq!(said.matches("note: ").count(), 1, "{said}");
    assert!(said.contains("note: a.t, a.u: These columns are strings"), "{said}");
    assert!(said.contains("--null-text"), "{said}");
    enter(r#"echo '{"tables": {"a.t": {"csv": {"null_text": "NA"}}}}' >nulls.json"#);
    let said = enter("skein copy a.db lake --layout database --description nulls.json --anew --verbose");
    assert!(said.contains("mass double"), "{said}");
    assert!(said.contains("note: a.u: These columns are strings"), "{said}");
}

#[test]
fn the_format_that_a_failed_cast_names_reads_nanoseconds() {
    const FORMAT: &str = r#"format: "yyyy-MM-dd'T'HH:mm:ss.SSSSSSSSSXXX""#;
    let folder = tempfile::tempdir().unwrap();
    let copy = |format: &str| {
        let policy = format!("schema: {{ cast: [{{ column: at, type: timestamptz, {format} }}] }}");
        std::fs::write(folder.path().join("p.yaml"), policy).unwrap();
        shell(folder.path(), "skein copy t.csv lake --policy p.yaml 2>&1")
    };
    std::fs::write(folder.path().join("t.csv"), "id,at\n1,2025-01-09T09:00:00.523456789Z\n").unwrap();
    let said = copy("").stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(said.contains(FORMAT), "{said}");
    let said = copy(FORMAT).ended_with(0).stdout;
    assert!(!said.contains("are strings"), "{said}");
}

#[test]
fn a_tab_in_a_policy_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let line = r"printf 'id\n1\n' >t.csv; printf 'schema:\n\tdrop: [id]\n' >p.yaml; skein copy t.csv lake --policy p.yaml 2>&1";
    let said = shell(folder.path(), line).ended_with(1).stdout;
    assert!(said.contains("indent with spaces"), "{said}");
}
