//! `skein copy` of sources that contain each other, into one target.

mod hints;
mod masked_loads;

use skein_tests::{World, policy};

use super::shell;

const FEW: &str = "SELECT i AS id FROM range(3) t(i)";
const OTHERS: &str = "SELECT i AS id FROM range(3, 6) t(i)";
const FURTHER: &str = "SELECT i AS id FROM range(6, 9) t(i)";

/// Runs a line as a person who has named no node, and returns all that it prints.
fn without_node(world: &World, line: &str, code: i32) -> String {
    shell(world.root(), &format!("unset SKEIN_SERVER; exec 2>&1; {line}")).ended_with(code).stdout
}

#[test]
fn a_table_and_its_warehouse_are_copied_in_either_order_and_both_commands_keep_it_in_sync() {
    let world = World::with(&[("a.db/first/dt=1/x", FEW), ("a.db/second/dt=1/x", FEW)]);
    let copy = |source: &str, code| {
        let line = format!("skein copy legacy/warehouse{source} '{}' 2>&1", world.lake().display());
        shell(world.root(), &line).ended_with(code).stdout
    };
    copy("/a.db/first", 0);
    for source in ["/a.db/first", ""] {
        let said = copy(&format!("{source} --dry-run"), 0);
        assert!(said.contains("1 already published") && !said.contains("TARGET_EXISTS"), "{said}");
    }
    copy("/a.db/first --dry-run --policy - <<<'filter: id > 0'", 3);
    world.write(&[("a.db/first/dt=2/x", FEW)]);
    let said = copy(" --verify", 0);
    assert!(said.contains("2 tables are published and equal their sources: 9 rows."), "{said}");

    world.write(&[("a.db/second/dt=2/x", FEW)]);
    let said = copy("/a.db/second", 0);
    assert!(said.contains("a.second is published: 6 rows.") && !said.contains("a.first"), "{said}");
    let said = copy("/a.db/second --policy - <<<'filter: id > 0'", 3);
    assert!(said.contains("a.second was published with other rules"), "{said}");

    assert!(copy("", 0).contains("2 tables are published: 12 rows."));

    shell(&world.lake(), "rm -r a catalog.db*").ended_with(0);
    copy("", 0);
    copy("/a.db/first", 0);
    world.agrees(&["a.first", "a.second"], &["--catalog", world.lake().join("catalog.db").to_str().unwrap()]);
}

#[test]
fn separate_ledgers_as_earlier_releases_made_them_keep_a_shared_table_in_sync_and_are_searched() {
    let world = World::with(&[("a.db/first/dt=1/x", FEW), ("a.db/second/dt=1/x", FEW)]);
    let run = |line: &str, code| without_node(&world, line, code);
    run("skein copy legacy/warehouse/a.db/first new", 0);
    run(r#"sed -i 's/"sharedSettings":{[^}]*}/"sharedSettings":null/' new/.skein/*/summary.json"#, 0);
    world.write(&[("a.db/first/dt=2/x", FEW)]);
    let said = run("skein copy legacy/warehouse new --verify", 0);
    assert!(said.contains("2 tables are published and equal their sources: 9 rows."), "{said}");
    assert_eq!(run("ls new/.skein | wc -l", 0).trim(), "2");
    for table in ["a.first", "a.second"] {
        assert!(run(&format!("skein verify {table}"), 0).contains("1 of 1 table equal"));
    }
    assert!(run("skein status", 1).contains("several ledgers"));
    let said = run("skein init --source legacy/warehouse --target new --dir own", 0);
    assert!(said.contains("takes over 1 copied table") && said.contains("does not take over a.first"), "{said}");
}

#[test]
fn sources_share_a_ledger_whose_tables_keep_their_files_and_rules() {
    let world = World::with(&[("a.db/first/x", FEW), ("a.db/second/x", FEW), ("b.db/gone/x", FEW)]);
    let run = |line: &str, code| without_node(&world, line, code);
    for table in ["b.db/gone", "a.db/first", "a.db/second"] {
        assert!(run(&format!("skein copy legacy/warehouse/{table} new"), 0).contains("its source: 3 rows"));
    }
    assert_eq!(run("ls new/.skein | wc -l", 0).trim(), "1");
    std::fs::remove_dir_all(world.warehouse().join("b.db")).unwrap();
    world.write(&[("a.db/first/y", FEW)]);
    assert!(run("skein sync a.first --wait", 0).contains("1 of 1 table in sync"));
    assert!(run("skein verify a.first a.second --ledger new", 0).contains("2 of 2 tables equal"));

    run("skein copy legacy/warehouse/a.db/second new --anew --policy - <<<'filter: id > 0'", 0);
    assert!(run("skein sync a.first --wait", 1).contains("other rules or options than the copy of a.first"));
    assert!(run("skein copy legacy/warehouse/a.db/first new --verify", 0).contains("its source: 6 rows"));

    let said = run("skein init --source legacy/warehouse --target new --dir own", 0);
    assert!(said.contains("a.first") && said.contains("excludes these copied tables"), "{said}");
    assert!(run("skein lint own/policy.yaml; grep -A1 exclude own/policy.yaml", 0).contains("a.second"));
    assert!(run("skein copy legacy/warehouse/a.db/first new", 1).contains("has taken these tables over"));
    let again = run("rm own/*.yaml; skein init --source legacy/warehouse --target new --dir own", 1);
    assert!(again.contains("put that file back") && world.root().join("own/node/token").exists(), "{again}");

    run("rm new/.skein/*/taken-over", 0);
    for line in ["skein copy legacy/warehouse/a.db/first new", "skein status --ledger new"] {
        assert!(run(line, 1).contains("has taken these tables over"), "{line}");
    }
}

#[test]
fn the_verdict_of_verify_names_the_tables_that_a_narrower_copy_has_left_out() {
    let world = World::with(&[("a.db/first/x", FEW), ("a.db/second/x", FEW)]);
    let run = |line: &str, code| without_node(&world, line, code);
    run("skein copy legacy/warehouse new && skein copy legacy/warehouse new --include a.first", 0);
    world.write(&[("a.db/second/y", FEW)]);
    let said = run("skein verify copy --ledger new 2>/dev/null", 0);
    assert_eq!(said.lines().next(), Some("1 of 1 table equal to the source. Not verified: a.second."));
    assert!(run("skein verify a.second --ledger new", 3).contains("0 of 1 table equal"));
}

#[test]
fn the_rules_of_a_later_copy_never_unmask_an_earlier_table() {
    let world = World::empty();
    let run = |line: &str, code| without_node(&world, line, code);
    run(r"for t in a b c; do mkdir -p wh/s.db/$t; printf 'name,email\nAnn,ann@x.org\n' > wh/s.db/$t/1.csv; done", 0);
    run("echo 'schema: { mask: [{ column: email, with: redact }] }' > mask.yaml", 0);
    run("skein copy wh/s.db/a new --policy mask.yaml", 0);
    run("skein copy wh/s.db/a new", 1);
    run("skein copy wh/s.db/c new", 0);
    assert_eq!(run("ls new/.skein | wc -l", 0).trim(), "2", "a refused copy does not open its ledger to other rules");

    run("skein copy wh/s.db/b new --policy mask.yaml; skein copy wh/s.db/b new --anew", 3);
    run("skein rollback s.b --ledger new --yes; skein copy wh/s.db/b new --anew", 3);
    run("skein approve s.b --ledger new --yes", 0);
    run("skein copy wh one --include s.a --policy mask.yaml; skein copy wh one --include s.b", 0);
    for lake in ["new", "one"] {
        for verb in ["sync", "verify --repair", "rollback s.a --yes --ledger LAKE; skein retry"] {
            let said = run(&format!("skein {} s.a --ledger {lake}", verb.replace("LAKE", lake)), 1);
            assert!(said.contains("other rules or options than the copy of s.a"), "{said}");
        }
    }
}

/// Each table has its own column, so that the mask of one does not protect another.
const THREE_TABLES: &str = r"
    table() { mkdir -p wh/s.db/$1/dt=1; printf 'id,%s\n1,x\n' $2 > wh/s.db/$1/dt=1/1.csv; }
    table a email; table b name; table c town
    echo 'schema: { mask: [{ column: email, with: redact }] }' > mask.yaml";

/// Asserts that a table is neither copied without a policy, nor synced with the ledger's present one.
fn assert_keeps_its_rules(world: &World, table: &str) {
    let said = without_node(world, &format!("skein copy wh new --include {table}"), 1);
    assert!(said.contains("was published with other rules"), "{said}");
    assert!(said.contains("pass the same --policy"), "{said}");
    let said = without_node(world, &format!("skein sync {table} --ledger new"), 1);
    assert!(said.contains(&format!("other rules or options than the copy of {table}")), "{said}");
}

/// Applies the ledger's policy as a person, after a Python statement has changed the document `d`.
fn apply_edit(world: &World, edit: &str) {
    let script = format!("import json, sys; d = json.load(sys.stdin)['document']; {edit}; print(json.dumps(d))");
    let line = format!(
        "skein policies show copy --ledger new -o json 2>/dev/null | python3 -c \"{script}\" > edit.json
         skein apply edit.json --ledger new --wait"
    );
    without_node(world, &line, 0);
}

#[test]
fn a_table_that_a_later_version_has_planned_keeps_its_rules_when_it_is_left_out() {
    let world = World::empty();
    let run = |line: &str, code| without_node(&world, line, code);
    run(THREE_TABLES, 0);
    run(r"printf 'name,email,dt\nAnn,ann@x.org,2\n' > wh/s.db/a/dt=1/1.csv", 0);
    run("skein copy wh new --include s.a --policy mask.yaml", 3);
    run("skein copy wh new --include s.a --policy mask.yaml --accept overriddenValues", 0);
    run("skein copy wh new --include s.b", 0);
    assert_keeps_its_rules(&world, "s.a");
    run("skein copy wh new --include s.a --policy mask.yaml", 0);
}

#[test]
fn a_persons_version_changes_the_rules_of_only_the_tables_that_it_has_synced() {
    let world = World::empty();
    let run = |line: &str, code| without_node(&world, line, code);
    run(THREE_TABLES, 0);
    run("skein copy wh new --include s.a --policy mask.yaml && skein copy wh new --include s.b,s.c", 0);
    apply_edit(&world, "d['metadata']['labels'] = {}");
    assert_keeps_its_rules(&world, "s.a");

    // The edit keeps the labels, and leaves out one of the two tables of the second command.
    let mask = "d['spec']['schema']['mask'] = [{'column': 'name', 'with': 'redact'}]";
    apply_edit(&world, &format!("d['spec']['source']['include'] = ['s.b']; {mask}"));
    run("skein sync s.b --ledger new --wait && skein verify s.b --ledger new", 0);
    run("skein copy wh new --include s.a --policy mask.yaml", 0);
    assert_keeps_its_rules(&world, "s.b");
    run("skein copy wh new --include s.c", 0);
    run("skein copy wh new --include s.b --policy - <<<'schema: {mask: [{column: name, with: redact}]}'", 0);

    let plain = "d['metadata']['labels'] = {}; d['spec']['schema']['mask'] = []";
    apply_edit(&world, &format!("d['spec']['source']['include'] = ['s.c']; {plain}"));
    run("skein copy wh new --include s.c", 0);
}

#[test]
fn tables_of_one_command_are_not_synced_with_the_options_that_only_some_of_them_have_got_since() {
    let world = World::with(&[("a.db/first/x", FEW), ("a.db/second/x", FEW), ("a.db/third/x", FEW)]);
    let run = |line: &str, code| without_node(&world, line, code);
    run("skein copy legacy/warehouse new", 0);
    run("skein copy legacy/warehouse new --include a.first --subfolders", 0);
    assert!(run("skein sync a.second --wait", 1).contains("other rules or options than the copy of a.second"));
    run("skein sync a.first --wait", 0);
    run("skein copy legacy/warehouse new --include a.third", 0);
    assert!(run("skein sync a.first --wait", 1).contains("other rules or options than the copy of a.first"));
    run("skein copy legacy/warehouse new; skein sync a.first a.second --wait", 0);
}

#[test]
fn the_copy_of_another_source_does_not_hide_a_table_that_has_stopped() {
    let world = World::with(&[("a.db/good/x", FEW)]);
    let run = |line: &str, code| without_node(&world, line, code);
    run("mkdir legacy/warehouse/a.db/bad; echo PAR1 > legacy/warehouse/a.db/bad/x.parquet", 0);
    run("skein copy legacy/warehouse/a.db/bad new", 3);
    run("skein copy legacy/warehouse/a.db/good new", 0);
    assert!(run("skein show a.bad", 0).contains("quarantined"));
}

#[test]
fn a_file_that_makes_a_copied_folder_look_like_a_database_doubles_no_row() {
    let world = World::empty();
    let run = |line: &str, code| without_node(&world, line, code);
    run(r"mkdir shop; printf 'id,total\n1,5\n' > shop/orders.csv; skein copy shop new", 0);
    let said = run(r"printf 'name,town\nBo,Lund\n' > shop/users.csv; skein copy shop new", 1);
    assert!(said.contains("their rows would be in the target twice"), "{said}");
    run("skein rollback default.shop --yes", 0);
    assert!(run("skein copy shop new", 0).contains("2 tables are published and equal their sources: 2 rows."));
}

#[test]
fn a_table_of_the_same_name_from_another_folder_is_not_taken_over() {
    let world = World::with(&[("_old/a.db/t/x", "SELECT 7 AS id"), ("a.db/t/x", FEW)]);
    shell(world.root(), "skein copy legacy/warehouse/_old/a.db/t new").ended_with(0);
    shell(world.root(), "skein copy legacy/warehouse new --dry-run").ended_with(3);
    let refused = shell(world.root(), "skein copy legacy/warehouse new --anew").ended_with(3).stderr;
    assert!(refused.contains("TARGET_EXISTS"), "{refused}");
    shell(world.root(), "skein compare legacy/warehouse/_old/a.db/t new").ended_with(0);
}

#[test]
fn runs_with_separate_states_neither_lose_nor_double_nor_delete_each_others_rows() {
    let world = World::with(&[("jan/t/x", FEW), ("feb/t/x", OTHERS), ("mar/t/x", FURTHER)]);
    let append = |month: &str, code| {
        let lake = world.lake();
        let line = format!(
            "skein copy legacy/warehouse/{month}/t '{}' --verify --policy - <<<'target: {{ifExists: append}}' 2>&1",
            lake.display()
        );
        shell(world.root(), &line).ended_with(code).stdout
    };
    for month in ["jan", "feb", "mar"] {
        append(month, 0);
    }
    let said = append("jan", 0);
    assert!(said.contains("default.t is published: 9 rows."), "{said}");
    let read = || world.outside(&["--catalog", world.lake().join("catalog.db").to_str().unwrap(), "list"]);
    assert_eq!(read()["default.t"]["rows"], 9);

    shell(&world.lake(), "rm -r .skein").ended_with(0);
    shell(&world.warehouse(), "ln -s feb latest; mv jan archived").ended_with(0);
    for month in ["archived", "latest"] {
        let said = append(month, 3);
        assert!(said.contains("TARGET_COLLISION"), "{said}");
    }

    let rename = r#"import sqlite3; sqlite3.connect('catalog.db').executescript(\"UPDATE iceberg_tables SET table_name = 'kept'\")"#;
    shell(&world.lake(), &format!("python3 -c \"{rename}\"")).ended_with(0);
    append("mar", 0);
    let tables = read();
    assert_eq!(tables["default.kept"]["rows"], 9);
    assert_eq!(tables["default.t"]["rows"], 3);
    assert!(world.lake().join("default/t_skein_1/metadata").is_dir(), "the renamed table keeps its folder");
}

/// The property that a refusal names.
fn statement_in(refusal: &str) -> &str {
    refusal.split_whitespace().find(|word| word.starts_with("skein.disjoint.")).expect("it names a property")
}

#[test]
fn a_part_of_a_copy_is_appended_only_after_a_person_has_allowed_it() {
    let world = World::with(&[("inbox/t/dt=1/x", FEW), ("inbox/t/dt=2/x", OTHERS), ("archive/t/dt=3/x", FURTHER)]);
    let append = |folder: &str, code| {
        let line = format!("skein copy legacy/warehouse/{folder}/t new --policy - <<<'target: {{ifExists: append}}'");
        without_node(&world, &line, code)
    };
    append("inbox", 0);
    shell(&world.warehouse(), "cp -r inbox/t/dt=2 archive/t").ended_with(0);
    let refusal = append("archive", 3);
    assert!(refusal.contains("TARGET_COLLISION"), "{refusal}");

    let catalog = world.root().join("new/catalog.db").display().to_string();
    let statement = format!("table.transaction().set_properties({{'{}': 'true'}})", statement_in(&refusal));
    world.outside(&["--catalog", &catalog, "eval", "default.t", &format!("{statement}.commit_transaction() and None")]);
    append("archive", 0);
    append("inbox", 0);
    assert_eq!(world.outside(&["--catalog", &catalog, "list"])["default.t"]["rows"], 12);
}

#[test]
fn a_copy_of_a_masked_file_is_not_appended_by_a_later_round_or_load() {
    let world = World::empty();
    let run = |line: &str, code| without_node(&world, line, code).split_whitespace().collect::<Vec<_>>().join(" ");
    let policy = "{target: {ifExists: append}, schema: {mask: [{column: email, with: redact}]}}";
    let append = |folder: &str, code| run(&format!("skein copy {folder}/t new --policy - <<<'{policy}'"), code);
    let write = |path: &str, id: u32| {
        run(&format!(r"mkdir -p $(dirname {path}); printf 'id,email\n{id},a@b.org\n' > {path}"), 0);
    };
    write("first/t/week0.csv", 1);
    write("inbox/t/week1.csv", 2);
    write("inbox/t/week2.csv", 3);
    write("archive/t/week3.csv", 4);
    append("first", 0);
    append("inbox", 0);

    run("cp inbox/t/week1.csv archive/t/old.csv; cp inbox/t/week1.csv inbox/t/copy.csv", 0);
    for folder in ["archive", "inbox"] {
        let refusal = append(folder, 3);
        assert!(refusal.contains("same row count and checksum"), "{refusal}");
    }
}

#[test]
fn the_origin_column_does_not_hide_a_masked_file_that_two_merged_tables_share() {
    let world = World::empty();
    let files = r"mkdir -p m.db/a m.db/b; printf 'id,email\n1,a@b.org\n' | tee m.db/a/x.csv > m.db/b/x.csv
                  printf 'id,email\n2,c@b.org\n' > m.db/b/y.csv";
    without_node(&world, files, 0);
    let policy =
        "{strategy: merge, target: {name: m.all, originColumn: src}, schema: {mask: [{column: email, with: redact}]}}";
    let refusal = without_node(&world, &format!("skein copy m.db new --policy - <<<'{policy}'"), 3);
    assert!(refusal.contains("TARGET_COLLISION"), "{refusal}");
}

#[test]
fn merged_text_tables_are_read_as_the_files_of_one_folder_would_be() {
    let world = World::empty();
    let files = r#"mkdir -p j.db/{a,b} h.db/{a,b}; echo '{"v":5}' > j.db/a/x.json; echo '{"v":"5"}' > j.db/b/x.json
                   echo 1,2 > h.db/a/x.csv; echo 3,4,5 > h.db/b/x.csv"#;
    without_node(&world, files, 0);
    let merge = |source: &str, rules: &str, code| {
        let policy = format!("{{strategy: merge, target: {{name: m.all}}, {rules}}}");
        without_node(&world, &format!("rm -rf new; skein copy {source} new --policy - <<<'{policy}'"), code)
    };
    let exact = "clean: [{dropDuplicates: exact}]";
    let said = merge("j.db", exact, 0);
    assert!(said.contains(": 2 rows."), "{said}");
    let said = merge("j.db", &format!("{exact}, schema: {{cast: [{{column: v, type: int}}]}}"), 0);
    assert!(said.contains(": 1 row."), "{said}");
    let refusal = merge("j.db", "filter: v = 5", 3);
    assert!(refusal.contains("keep their quotes"), "{refusal}");
    let refusal = merge("--header false h.db", "", 3);
    assert!(refusal.contains("SCHEMA_CONFLICT"), "{refusal}");

    let files = r"mkdir -p c.db/{a,b} d.db/a; printf 'id,Id\n1,2\n' > c.db/a/x.csv; printf 'Id,id\n4,3\n' > c.db/b/x.csv
                  printf 'id,id\n1,2\n' > d.db/a/x.csv
                  mkdir -p e.db/{a,b}; printf 'v,v\n1,2\n' > e.db/a/x.csv; printf 'v,v_2\n3,4\n' > e.db/b/x.csv";
    without_node(&world, files, 0);
    let masked = "schema: {mask: [{column: id, with: redact}]}";
    for refusal in [merge("c.db", "", 3), merge("d.db", masked, 3), merge("e.db", "", 3)] {
        assert!(refusal.contains("COLUMN_AMBIGUOUS"), "{refusal}");
    }
}

#[test]
fn tables_with_equal_rows_are_merged_only_after_a_person_has_allowed_it() {
    let world = World::with(&[("a.db/de/x", FEW), ("a.db/fr/x", OTHERS)]);
    let merge = |name: &str, properties: &str, code| {
        let policy = format!("{{strategy: merge, target: {{name: b.{name}, tableProperties: {{{properties}}}}}}}");
        without_node(&world, &format!("skein copy legacy/warehouse new --state {name} --policy - <<<'{policy}'"), code)
    };
    merge("early", "", 0);
    world.write(&[("a.db/fr_backup/x", OTHERS)]);
    let joining = merge("early", "", 3);
    assert!(joining.contains("TARGET_COLLISION"), "{joining}");

    let refusal = merge("late", "", 3);
    let said = merge("late", &format!("{}: \"true\"", statement_in(&refusal)), 0);
    assert!(said.contains("9 rows"), "{said}");
}

#[test]
fn a_table_that_is_copied_again_after_a_rename_leaves_the_folder_to_the_renamed_one() {
    let world = World::with(&[("jan/t/x", FEW)]);
    let rename = r#"import sqlite3; sqlite3.connect('new/catalog.db').executescript(\"UPDATE iceberg_tables SET table_name = 'kept'\")"#;
    let copy = "skein copy legacy/warehouse/jan/t new";
    without_node(&world, &format!("{copy} && python3 -c \"{rename}\" && {copy}"), 0);
    assert!(world.root().join("new/default/t_skein_1/metadata").is_dir());
}

#[test]
fn a_new_lake_follows_the_umask_and_its_ledger_is_private() {
    let world = World::with(&[("jan/t/x", FEW)]);
    let line = "umask 022; skein copy legacy/warehouse/jan/t new > /dev/null 2>&1; stat -c %a new new/.skein/*/";
    assert_eq!(without_node(&world, line, 0), "755\n700\n");
}

#[test]
fn a_partition_is_not_copied_beside_the_staging_folder_of_a_running_job() {
    let world = World::with(&[("jan/t/dt=1/x", FEW), ("jan/t/dt=1/_temporary/0/y", OTHERS)]);
    let copy = "skein copy legacy/warehouse/jan/t new";
    let refusal = without_node(&world, copy, 3);
    assert!(refusal.contains("partition dt=1 is being written"), "{refusal}");
    without_node(&world, &format!("rm legacy/warehouse/jan/t/dt=1/_temporary/0/y; {copy}"), 3);
    let abandon = "find legacy/warehouse/jan/t/dt=1/_temporary -exec touch -t 202001010000 {} +";
    assert!(without_node(&world, &format!("{abandon}; {copy}"), 0).contains("3 rows"));
}

#[test]
fn a_repeated_copy_adds_no_partition_beside_the_staging_folder_of_the_table() {
    let world = World::with(&[("jan/t/dt=1/x", FEW)]);
    let copy = "skein copy legacy/warehouse/jan/t new";
    without_node(&world, copy, 0);
    let job = "(cd legacy/warehouse/jan/t; mkdir -p _temporary/0 dt=2; cp dt=1/x dt=2/x)";
    let refusal = without_node(&world, &format!("{job}; {copy}"), 3);
    assert!(refusal.contains("staging folder"), "{refusal}");
    assert!(without_node(&world, &format!("rm -r legacy/warehouse/jan/t/_temporary; {copy}"), 0).contains("6 rows"));
}

#[test]
fn a_first_replacement_by_fewer_rows_says_so_in_its_verdict() {
    let world = World::with(&[("jan/t/x", FEW), ("feb/t/x", "SELECT i AS id FROM range(1) t(i)")]);
    let script = "skein copy legacy/warehouse/jan/t new
        skein copy legacy/warehouse/feb/t new --policy - <<<'{target: {ifExists: replacePartitions}, approval: {maxRemovedPercent: 70}}' 2>&1";
    let said = shell(world.root(), script).ended_with(0).stdout;
    assert!(said.contains("default.t is published. The copy replaced 3 rows of default.t by 1."), "{said}");
}

#[test]
fn a_table_is_not_copied_into_the_folder_of_another_hive_table() {
    let world = World::with(&[("a.db/first/dt=1/x", FEW), ("a.db/second/dt=1/x", FEW)]);
    let run = |line: &str, code| without_node(&world, line, code);
    run("mkdir -p new/a; cp -r legacy/warehouse/a.db/second new/a/first", 0);
    for options in ["--dry-run", ""] {
        let said = run(&format!("skein copy legacy/warehouse/a.db/first new {options}"), 3);
        assert!(said.contains("LOCATION_FORBIDDEN"), "{said}");
        assert!(said.contains("dt=1"), "{said}");
    }
    assert_eq!(run("ls new/a/first", 0).trim(), "dt=1");
    run("mv new/a/first elsewhere; skein copy legacy/warehouse/a.db/first new", 0);
}

#[test]
fn nothing_is_written_to_a_folder_that_got_other_data_after_the_plan() {
    let world = World::with(&[("a.db/first/dt=1/x", FEW)]);
    let node = world.start();
    node.cli.apply(&policy("first", "a.first", ""));
    let folder = world.lake().join("a/first");
    let foreign = folder.join("000000_0");
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(&foreign, "a row").unwrap();

    node.cli.approve("a.first");
    node.cli.expect("a.first", "quarantined", "LOCATION_FORBIDDEN");
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 1);

    std::fs::remove_file(foreign).unwrap();
    node.cli.act("retry", "a.first");
    world.agrees(&["a.first"], &[]);
}

#[test]
fn a_table_is_not_published_in_a_folder_that_got_other_data_after_the_copy() {
    let world = World::with(&[("a.db/first/dt=1/x", FEW)]);
    let node = world.start();
    // The failing check stops the table between its copy and its publication.
    node.cli.migrate(&policy("first", "a.first", "validate: { checks: [{ name: never, sql: count(*) < 0 }] }"));
    node.cli.expect("a.first", "paused", "CHECK_FAILED");
    std::fs::write(world.lake().join("a/first/000000_0"), "a row").unwrap();

    node.cli.act("resume", "a.first");
    node.cli.expect("a.first", "paused", "LOCATION_FORBIDDEN");
    assert_eq!(world.names(), Vec::<String>::new());
}

#[test]
fn a_merge_does_not_read_an_earlier_merge_of_its_sources() {
    let world = World::with(&[("a.db/t_de/x", FEW), ("a.db/t_fr/x", OTHERS)]);
    let run = |line: &str, code| without_node(&world, line, code).split_whitespace().collect::<Vec<_>>().join(" ");
    let merge = |excluded: &str, name: &str, code| {
        let policy = format!("{{strategy: merge, source: {{exclude: [{excluded}]}}, target: {{name: a.{name}}}}}");
        run(&format!("skein copy new/catalog.db new --include 'a.t_*' --state {name} --policy - <<<'{policy}'"), code)
    };
    run("skein copy legacy/warehouse new", 0);
    assert!(merge("", "t_all", 0).contains("6 rows"));

    let refused = merge("", "again", 3);
    assert!(refused.contains("a.t_all was loaded from"), "{refused}");
    assert!(refused.contains("a.t_de is stored in"), "{refused}");
    assert!(merge("a.t_all", "again", 0).contains("6 rows"));

    // A later merge would join the sources of a published one at its next sync.
    assert!(merge("a.t_all", "t_third", 0).contains("6 rows"));
    let refused = merge("a.t_all", "again", 3);
    assert!(refused.contains("a.t_third was loaded from"), "{refused}");
}

#[test]
fn a_merge_does_not_read_two_copies_of_one_hive_table() {
    let world = World::with(&[("a.db/t_de/x", FEW), ("a.db/t_fr/x", OTHERS)]);
    let run = |line: &str, code| without_node(&world, line, code).split_whitespace().collect::<Vec<_>>().join(" ");
    let merge = |source: &str, name: &str, code| {
        let policy = format!("{{strategy: merge, target: {{name: a.{name}}}}}");
        run(&format!("skein copy {source} new --include 'a.t_*' --state {name} --policy - <<<'{policy}'"), code)
    };
    run("skein copy legacy/warehouse new", 0);
    assert!(merge("legacy/warehouse", "t_all", 0).contains("6 rows"));

    let refused = merge("new/catalog.db", "again", 3);
    assert!(refused.contains("a.t_all was loaded from"), "{refused}");
    assert!(refused.contains("a.t_de was loaded from"), "{refused}");
}

#[test]
fn copies_of_one_table_are_merged_once_each_is_stated_to_share_no_row() {
    let world = World::with(&[("a.db/t/x", "SELECT i AS id FROM range(10) t(i)")]);
    let node = world.start();
    let cli = &node.cli;
    let into = |name: &str, include: &str, more: &str| {
        policy(name, include, &format!("approval: {{ required: false }}\n{more}"))
            .replace("target: { connection: lake", &format!("target: {{ connection: lake, name: b.{name}"))
    };
    let within_lake = |name: &str, include: &str, more: &str| into(name, include, more).replace("legacy", "lake");
    cli.apply(&policy("whole", "a.t", "approval: { required: false }"));
    cli.apply(&within_lake("low", "a.t", "filter: id < 5"));
    cli.apply(&within_lake("high", "a.t", "filter: id >= 5"));
    cli.apply(&within_lake("all", "b.*", "strategy: merge"));
    for table in ["b.low", "b.high"] {
        let refusal = cli.run(&["wait", "--policy", "all"]).ended_with(3);
        let said = format!("{}{}", refusal.stdout, refusal.stderr);
        let property = said.split_whitespace().find(|word| word.starts_with("skein.disjoint.")).expect("it names one");
        let statement = format!("table.transaction().set_properties({{'{property}': 'true'}})");
        world.outside(&["eval", table, &format!("{statement}.commit_transaction() and None")]);
        cli.run(&["retry", "--policy", "all", "--yes"]).ended_with(0);
    }
    cli.run(&["wait", "--policy", "all"]).ended_with(0);
    assert_eq!(world.tables()["b.all"]["rows"], 10);

    // The statements are not about the table that the two were copied from.
    cli.apply(&within_lake("all", "*.*", "strategy: merge"));
    cli.run(&["sync", "--policy", "all", "--wait"]).ended_with(3);
    let stopped = cli.run(&["wait", "--policy", "all"]).ended_with(3);
    assert!(format!("{stopped:?}").contains("TARGET_COLLISION"), "{stopped:?}");
    assert_eq!(world.tables()["b.all"]["rows"], 10);
}

#[test]
fn a_command_finds_an_earlier_merge_by_any_of_its_sources() {
    let world = World::with(&[("a.db/de/x", FEW), ("a.db/fr/x", OTHERS), ("a.db/it/x", FURTHER)]);
    let run = |line: &str, code| without_node(&world, line, code).split_whitespace().collect::<Vec<_>>().join(" ");
    let merge = |options: &str, name: &str, code| {
        let policy = format!("{{strategy: merge, target: {{name: b.{name}}}}}");
        run(&format!("skein copy legacy/warehouse new {options} --policy - <<<'{policy}'"), code)
    };
    assert!(merge("", "all", 0).contains("9 rows"));

    for sources in ["a.de,a.fr", "a.fr,a.it"] {
        let refused = merge(&format!("--include {sources}"), "some", 1);
        assert!(refused.contains("--anew would remove b.all"), "{refused}");
    }
    assert!(merge("--include a.fr,a.it --state other", "some", 0).contains("6 rows"));

    run("rm -r legacy/warehouse/a.db/it", 0);
    let refused = merge("--anew", "all", 3);
    assert!(refused.contains("nothing was rolled back"), "{refused}");
    assert!(refused.contains("source of a.it is gone"), "{refused}");
    for sources in ["a.de,a.fr", "a.fr"] {
        let refused = merge(&format!("--anew --include {sources}"), "all", 1);
        assert!(refused.contains("a.it, which this command does not select"), "{refused}");
    }
}

#[test]
fn one_more_copy_finishes_a_copy_anew_that_was_killed_while_it_rolled_back() {
    let files: Vec<String> = (0..20).map(|table| format!("a.db/t{table}/dt=1/x")).collect();
    let world = World::with(&files.iter().map(|file| (file.as_str(), FEW)).collect::<Vec<_>>());
    without_node(&world, "skein copy legacy/warehouse new", 0);
    // A rollback begins by writing the metadata of an empty table.
    let killed = "metadata() { find new/a -name '*.metadata.json' | sort; }; before=$(metadata); set -m
        skein copy legacy/warehouse new --anew & copy=$!
        while kill -0 $copy && [ \"$(metadata)\" = \"$before\" ]; do :; done
        kill -KILL -- -$copy; wait $copy";
    without_node(&world, killed, 137);

    let said = without_node(&world, "skein copy legacy/warehouse new", 0);
    assert!(said.contains("20 tables are published") && said.contains("60 rows"), "{said}");
}
