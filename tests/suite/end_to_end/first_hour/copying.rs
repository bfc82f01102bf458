//! `skein copy` and `skein init`.

use std::collections::BTreeSet;
use std::process::Stdio;

use serde_json::Value;
use skein_tests::{Cli, World, contents, python, until};

use super::shell;

const FEW: &str = "SELECT i AS id FROM range(3) t(i)";

fn published(answer: &Value) -> Vec<String> {
    let rows = answer["tables"].as_array().expect("a list").iter().map(|report| &report["migration"]["row"]);
    rows.filter(|row| row["phase"] == "committed")
        .map(|row| row["target"].as_str().expect("a name").to_owned())
        .collect()
}

#[test]
fn the_printed_lines_read_the_table_and_a_second_run_catches_up() {
    let world = World::with(&[("music.db/plays/dt=1/a", FEW), ("music.db/other/a", FEW)]);
    let copy = "skein copy legacy/warehouse/music.db/plays/ 'my lake' --verbose";
    let rows_by = |screen: &str| {
        let lines = |reader: &str| {
            screen
                .split(&format!("with {reader}\n"))
                .nth(1)
                .expect("it is printed")
                .split("\n\n")
                .next()
                .unwrap_or_default()
        };
        // The extension is installed from a package.
        let sql = lines("DuckDB").replace("INSTALL iceberg; LOAD iceberg; ", "");
        let script = format!(
            "{}\nimport iceberg_target\nprint('count', iceberg_target.connect().sql({sql:?}).fetchone()[0])",
            lines("pyiceberg")
        );
        let mut command = std::process::Command::new(python());
        command.args(["-B", "-c", &script]).env("PYTHONPATH", concat!(env!("CARGO_MANIFEST_DIR"), "/python"));
        skein_tests::run(command, "").ended_with(0).stdout
    };
    let source = contents(&world.warehouse());
    let read = rows_by(&shell(world.root(), copy).ended_with(0).stdout);
    assert!(read.contains("id: [[0,1,2]]") && read.contains("count 3"), "{read}");
    assert_eq!(contents(&world.warehouse()), source);

    world.write(&[("music.db/plays/dt=2/a", FEW)]);
    assert!(rows_by(&shell(world.root(), copy).ended_with(0).stdout).contains("count 6"));
    let other_rules =
        shell(world.root(), &format!("echo 'filter: id > 0' >rules.yaml; {copy} --policy rules.yaml")).ended_with(1);
    assert!(other_rules.stderr.contains("was published with other rules"), "{}", other_rules.stderr);
}

#[test]
fn a_second_run_repairs_lost_files_tells_what_left_and_claims_only_what_it_checked() {
    let world = World::with(&[("a.db/t/dt=1/x", FEW), ("a.db/t/dt=2/x", FEW)]);
    let copy = |more: &str| {
        let command = format!("skein copy legacy/warehouse '{}' {more}", world.lake().display());
        shell(world.root(), &command).ended_with(0).stdout.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let data = world.lake().join("a/t/data");
    copy("");
    std::fs::create_dir_all(world.root().join("catalog")).unwrap();
    std::os::unix::fs::symlink(world.lake().join("catalog.db"), world.root().join("catalog/catalog.db")).unwrap();
    std::fs::remove_dir_all(&data).unwrap();
    let said = copy("");
    assert!(said.contains("it is missing") && said.contains("a.t: repaired"), "{said}");
    assert_eq!(world.outside(&["count", "a.t", "id >= 1"]), 4);

    for file in contents(&data).into_keys().filter(|file| file.is_file()) {
        std::fs::write(&file, vec![0; std::fs::read(&file).unwrap().len()]).unwrap();
    }
    std::fs::remove_dir_all(world.warehouse().join("a.db/t/dt=2")).unwrap();
    let said = copy("--policy - <<<'approval: { maxRemovedPercent: 50 }'");
    assert!(said.contains("dropped dt=2; it had 6 rows, and has 3"), "{said}");
    assert!(said.contains("not read again") && !said.contains("equal"), "{said}");
    let said = copy("--verify");
    assert!(said.contains("a.t: repaired") && said.contains("equals its source"), "{said}");
    assert_eq!(world.outside(&["count", "a.t", "id >= 1"]), 2);
}

#[test]
fn a_second_run_records_nothing_for_an_unchanged_table_and_notices_each_change() {
    let names = ["grown", "hidden", "same", "truncated"];
    let files = names.map(|name| format!("a.db/{name}/x"));
    let world = World::with(&files.each_ref().map(|file| (file.as_str(), FEW)));
    // The number of syncs that each table has had. Every sync is followed by a verification.
    let copy = |code: i32| {
        let command = format!("skein copy legacy/warehouse '{}' -o json", world.lake().display());
        let answer = shell(world.root(), &command).ended_with(code).json();
        let tables = answer["tables"].as_array().unwrap().iter();
        let syncs = tables.map(|table| table["migration"]["row"]["follow"]["syncsRequested"].as_u64().unwrap_or(0));
        (syncs.collect::<Vec<_>>(), answer)
    };
    let (_, first) = copy(0);
    std::fs::create_dir_all(world.root().join("catalog")).unwrap();
    std::os::unix::fs::symlink(world.lake().join("catalog.db"), world.root().join("catalog/catalog.db")).unwrap();
    let (syncs, second) = copy(0);
    assert_eq!(syncs, [0, 0, 0, 0]);
    for table in 0..names.len() {
        assert_eq!(second["publishedEarlier"][table]["checked"], "metadata");
        assert_eq!(second["tables"][table]["migration"]["history"], first["tables"][table]["migration"]["history"]);
    }

    world.write(&[("a.db/grown/y", FEW), ("a.db/hidden/_old/y", FEW)]);
    for file in contents(&world.lake().join("a/truncated/data")).into_keys().filter(|file| file.is_file()) {
        std::fs::write(file, "PAR1").unwrap();
    }
    let (syncs, third) = copy(0);
    assert_eq!(syncs, [1, 1, 0, 1]);
    assert!(third["tables"][1]["omissions"].to_string().contains("_old"), "{third}");
    assert_eq!(world.outside(&["count", "a.grown", "id >= 1"]), 4);
    assert_eq!(world.outside(&["count", "a.truncated", "id >= 1"]), 2);
    assert_eq!(copy(0).0, [1, 1, 0, 1], "a table that has had a round is compared with its listing");
}

#[test]
fn a_second_run_that_finds_no_change_counts_every_table_and_repeats_its_omissions() {
    let world = World::with(&[("a.db/a/x", FEW), ("a.db/b/x", FEW), ("a.db/c/x", FEW), ("a.db/c/_old/y", FEW)]);
    let copy = || shell(world.root(), "skein copy legacy/warehouse new").ended_with(0).stdout;
    copy();
    let said = copy();
    for part in ["3 tables are published: 9 rows", "omitted from a.c", "read a.a with"] {
        assert!(said.contains(part), "{part}: {said}");
    }

    world.write(&[("a.db/b/y", FEW)]);
    let said = copy();
    for (table, label) in [("a.a ", "earlier; in sync"), ("a.b ", "updated; in sync")] {
        assert!(said.lines().any(|line| line.starts_with(table) && line.contains(label)), "{table}: {said}");
    }
}

#[test]
fn a_materialized_view_is_refused_and_a_plain_view_is_left_out() {
    let world = World::with(&[("a.db/t/x", FEW), ("a.db/sums/x", FEW)]);
    let tables = serde_json::json!({ "a.sums": { "type": "MATERIALIZED_VIEW" }, "a.v": { "type": "VIRTUAL_VIEW" } });
    std::fs::write(world.root().join("tables.json"), serde_json::json!({ "tables": tables }).to_string()).unwrap();
    let answer =
        shell(world.root(), "skein copy legacy/warehouse new --description tables.json -o json").ended_with(3).json();
    assert_eq!(published(&answer), ["a.t"]);
    assert_eq!(answer["tables"].as_array().unwrap().len(), 2);
    let problem = &answer["tables"][0]["migration"]["problem"];
    assert_eq!(problem["code"], "NOT_A_TABLE");
    assert!(problem.to_string().contains("It is a materialized view"), "{problem}");
}

#[test]
fn a_folder_is_taken_for_a_table_a_database_or_a_warehouse_by_what_it_holds() {
    let world = World::with(&[
        ("a.db/one/x", FEW),
        ("a.db/two/k=1/x", FEW),
        ("plain/b/three/x", FEW),
        ("Spark out.parquet/part-0", FEW),
    ]);
    for (number, (folder, tables)) in [
        ("a.db/two", &["a.two"][..]),
        ("a.db", &["a.one", "a.two"]),
        ("plain/b", &["b.three"]),
        ("plain", &["b.three"]),
        ("Spark out.parquet", &["default.spark_out_parquet"]),
    ]
    .into_iter()
    .enumerate()
    {
        let answer =
            shell(world.root(), &format!("skein copy 'legacy/warehouse/{folder}' lake{number} -o json")).ended_with(0);
        assert_eq!(published(&answer.json()), tables, "{folder}");
    }
}

#[test]
fn plain_files_are_copied_with_their_reading_and_again_when_asked_or_gone() {
    let world = World::with(&[("shop/events/2024/01/a.parquet", FEW), ("shop/events/2024/02/a.parquet", FEW)]);
    std::fs::write(world.warehouse().join("shop/events/README.md"), "# Events").unwrap();
    let copy = |arguments: &str| shell(world.root(), &format!("skein copy legacy/warehouse/{arguments}"));
    let said = copy("shop new --include events --verbose").ended_with(0).stdout;
    assert!(said.contains("legacy/warehouse/shop is read as 1 table: shop.events"), "{said}");
    for part in
        ["dir0 string, dir1 string", "note: omitted from shop.events:", "README.md", "Values changed in reading: 0."]
    {
        assert!(said.contains(part), "{part}: {said}");
    }
    let said = copy("shop/events/2024/01/a.parquet single").ended_with(0).stdout;
    assert!(said.contains("default.a is published"), "{said}");

    let named = "shop new --layout database --folder-columns year,month";
    let said = copy(&format!("{named} --anew --verbose")).ended_with(0).stdout;
    assert!(said.contains("year string, month string"), "{said}");
    for removed in ["new/*", "new/shop/events", "new/catalog.db*"] {
        // After this run, the table's last round is a verification.
        copy(&format!("{named} --verify")).ended_with(0);
        shell(world.root(), &format!("rm -r {removed}")).ended_with(0);
        let said = copy(named).ended_with(0).stdout;
        assert!(said.contains("equals its source: 6 rows"), "{removed}: {said}");
    }

    std::fs::write(world.warehouse().join("shop/events/2024/01/a.parquet"), "PAR1 cut off").unwrap();
    let refused = copy(&format!("{named} --anew")).ended_with(3).stderr;
    assert!(refused.contains("nothing was rolled back"), "{refused}");
}

#[test]
fn a_table_that_stops_costs_only_itself_and_is_retried_by_the_next_run() {
    let world = World::with(&[("a.db/good/x", FEW), ("a.db/bad/x", FEW)]);
    std::fs::write(world.warehouse().join("a.db/bad/y"), b"PAR1 cut off").unwrap();
    shell(world.root(), "skein copy legacy/warehouse new --dry-run").ended_with(3);
    assert!(!world.root().join("new").exists(), "a dry run writes nothing");
    let first = shell(world.root(), "skein copy legacy/warehouse new").ended_with(3);
    assert!(
        first.stdout.contains("a.good") && first.stderr.contains("stopped with FILE_DAMAGED: a.bad"),
        "{}",
        first.stderr
    );
    std::fs::remove_file(world.warehouse().join("a.db/bad/y")).unwrap();
    assert_eq!(
        published(&shell(world.root(), "skein copy legacy/warehouse new -o json").ended_with(0).json()),
        ["a.bad", "a.good"]
    );
}

#[test]
fn a_store_without_complete_credentials_is_refused_and_no_identity_of_this_machine_is_used() {
    let world = World::empty();
    let on_loopback = "--storage aws_endpoint=https://127.0.0.1:1 --storage aws_metadata_endpoint=http://127.0.0.1:1";
    for (variables, why) in [("", "AWS_EC2_METADATA_DISABLED"), ("AWS_ACCESS_KEY_ID=half", "incomplete")] {
        let answer = shell(world.root(), &format!("{variables} skein copy s3://bucket/x new {on_loopback}"));
        let said = answer.ended_with(1).stderr;
        assert!(said.contains(why) && said.contains("AWS_SECRET_ACCESS_KEY"), "{said}");
    }
}

#[test]
fn the_keys_of_a_store_are_not_stored_below_the_target() {
    const SECRET: &str = "canary-of-the-store";
    let world = World::with(&[("a.db/t/x", FEW)]);
    let keys = format!("--storage aws_access_key_id=id --storage aws_secret_access_key={SECRET}");
    shell(world.root(), &format!("skein copy legacy/warehouse new --storage aws_endpoint=https://127.0.0.1:1 {keys}"))
        .ended_with(0);
    for (path, content) in contents(&world.root().join("new")) {
        assert!(!String::from_utf8_lossy(&content).contains(SECRET), "{}", path.display());
    }
    let refused = shell(world.root(), &format!("skein copy legacy/warehouse new {keys}'${{'")).ended_with(1).stderr;
    assert!(refused.contains("aws_secret_access_key") && !refused.contains(SECRET), "{refused}");
    let variables = format!("SKEIN_STORAGE_AWS_ACCESS_KEY_ID=id SKEIN_STORAGE_AWS_SECRET_ACCESS_KEY={SECRET}");
    shell(world.root(), &format!("{variables} skein-node check-config --config new/.skein/*/node.yaml")).ended_with(0);
}

#[test]
fn init_refers_to_the_keys_of_a_store_and_its_node_finds_them() {
    let world = World::with(&[("a.db/t/x", FEW)]);
    let keys = "--storage aws_access_key_id=id --storage aws_secret_access_key=canary";
    let init =
        "skein init --dir home --source legacy/warehouse --target new --storage aws_endpoint=https://127.0.0.1:1";
    shell(world.root(), &format!("{init} {keys}")).ended_with(0);
    assert_eq!(shell(world.root(), "grep -rl canary home").stdout, "home/secrets/aws_secret_access_key\n");
    shell(world.root(), "skein-node check-config --config home/skein-node.yaml").ended_with(0);
}

#[test]
fn wrong_places_and_rules_are_refused_by_name_and_leave_nothing() {
    let world = World::with(&[("a.db/t/x", FEW)]);
    for (command, why) in [
        ("copy nowhere new", "does not exist"),
        ("copy legacy/warehouse s3:/bucket/x", "did you mean s3://bucket/x?"),
        ("copy legacy new", "legacy/warehouse, which has the NAME.db"),
        ("copy legacy/warehouse new --policy - <<<'filter:\u{a0}id > 0'", "no-break space"),
        ("copy legacy/warehouse legacy/warehouse/a.db/../new", "is inside the source"),
        ("copy ftp://host/a new", "is not a path"),
        ("copy thrift://127.0.0.1:1 new", "needs --include"),
        ("copy legacy/warehouse new --policy - <<<'fliter: id > 0'", "spec.fliter"),
        ("copy legacy/warehouse new --policy - <<<'source: [a]'", "must be mappings"),
        ("copy legacy/warehouse new --policy - <<<'follow: {}'", "needs a node that keeps running"),
        ("copy legacy/warehouse new --policy /dev/null", "is empty"),
        ("copy legacy/warehouse new --policy - <<<$'---\\n# mask: later'", "is empty"),
        ("compare legacy/warehouse new --policy /dev/null", "is empty"),
        ("init --source legacy/warehouse --dir new --policy /dev/null", "is empty"),
        ("init --target new", "--source is missing"),
        ("init --source legacy/warehouse --target new --dir new --team ''\"'\"$'\\t\\a'", "owner"),
    ] {
        let answer = shell(world.root(), &format!("skein {command}")).ended_with(1);
        assert!(answer.stderr.contains(why) && !world.root().join("new").exists(), "{command}: {}", answer.stderr);
    }
}

#[test]
fn a_killed_copy_takes_its_node_along_and_the_next_run_repeats_no_finished_batch() {
    let rows =
        "SELECT CAST(hash(i) >> 1 AS BIGINT) AS id, CAST(hash(-i) >> 1 AS BIGINT) AS other FROM range(2200000) t(i)";
    let files: Vec<String> = (0..5).map(|day| format!("a.db/large/day={day}/x")).collect();
    let world = World::with(&files.iter().map(|file| (file.as_str(), rows)).collect::<Vec<_>>());
    let (source, lake) = (world.warehouse().display().to_string(), world.lake().display().to_string());
    let arguments = ["copy", &source, &lake, "-o", "json"];
    let mut child = Cli::alone().start(&arguments, Stdio::null());
    let cli = until("the node has started", || {
        let folder = std::fs::read_dir(world.lake().join(".skein")).ok()?.next()?.ok()?.path();
        let log = std::fs::read_to_string(folder.join("node.log")).ok()?;
        let address = log.split_whitespace().find_map(|word| word.strip_prefix("address="))?;
        assert!(address.starts_with("127.0.0.1:"), "{address}");
        Some(Cli { server: format!("http://{address}"), token_file: Some(folder.join("data/token")) })
    });
    let done = |detail: &Value| -> BTreeSet<String> {
        let batches = detail["batches"].as_array().expect("a list").iter().filter(|batch| batch["state"] == "done");
        batches.map(|batch| format!("{} {}", batch["id"], batch["endedAt"])).collect()
    };
    until("a batch is done", || (cli.status()["batchesDone"] != 0).then_some(()));
    let before = done(&cli.show("a.large"));
    child.kill().unwrap();
    child.wait().unwrap();
    until("the node has ended", || (cli.run(&["status"]).code == 1).then_some(()));

    let answer = Cli::alone().run(&arguments).ended_with(0).json();
    assert!(before.is_subset(&done(&answer["tables"][0]["migration"])), "{before:?}: {answer:#}");
    assert_eq!(answer["tables"][0]["table"]["found"]["rows"], 11_000_000);
}

#[test]
fn a_copy_whose_node_is_killed_names_the_signal_and_the_next_run_finishes() {
    let world = World::with(&[("a.db/large/x", "SELECT CAST(hash(i) >> 1 AS BIGINT) AS id FROM range(4000000) t(i)")]);
    let script = r#"
        skein copy legacy/warehouse new & copy=$!
        until grep -qs 'address=' new/.skein/*/node.log; do kill -0 $copy; sleep 0.01; done
        kill -KILL $(pgrep -P $copy)
        wait $copy"#;
    let said = shell(world.root(), script).ended_with(1).stderr;
    assert!(said.contains("error: the command's own node ended (signal: 9 (SIGKILL)). Its last words:"), "{said}");
    assert!(!said.contains("no node answers"), "{said}");
    shell(world.root(), "skein copy legacy/warehouse new").ended_with(0);
}

#[test]
fn parquet_types_that_hive_lacks_are_copied_and_verified() {
    let rows = "SELECT TIME '01:02:03' AS clock, 18446744073709551615::UBIGINT AS big, uuid() AS id FROM range(3)";
    let world = World::with(&[("a.db/t/x", rows)]);
    let copy = format!("skein copy legacy/warehouse '{}' --file-types", world.lake().display());
    shell(world.root(), &format!("{copy} && {copy} --verify")).ended_with(0);
    std::fs::create_dir_all(world.root().join("catalog")).unwrap();
    std::os::unix::fs::symlink(world.lake().join("catalog.db"), world.root().join("catalog/catalog.db")).unwrap();
    assert_eq!(world.outside(&["count", "a.t", "clock = '01:02:03' and big = '18446744073709551615'"]), 3);
}

#[test]
fn a_later_run_takes_reordered_columns_prints_notes_and_refuses_another_reading() {
    let world = World::with(&[("a.db/t/k=1/x", "SELECT 1 AS id, 2 AS k, INTERVAL 1 DAY AS gap")]);
    let run = |command: &str, code| {
        let answer = shell(world.root(), command).ended_with(code);
        format!("{} {}", answer.stdout, answer.stderr).split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let dropping =
        "skein copy legacy/warehouse typed --verify --accept overriddenValues --policy - <<<'schema: {drop: [gap]}'";
    assert!(run(dropping, 0).contains("Values changed in reading: 1."));
    run(dropping, 0);

    run(r"mkdir t; printf 'id,name\n1,Zoe\n' > t/old.csv; skein copy t new", 0);
    run(r#"echo '{"tables": {"default.t": {"csv": {"encoding": "windows-1251"}}}}' > d.json"#, 0);
    for flags in ["--description d.json", "--header false"] {
        assert!(run(&format!("skein copy t new {flags}"), 1).contains("--anew"), "{flags}");
    }
    let said = run(r"printf 'name,id\nBo,2\n' > t/new.csv; skein copy t new --verify", 0);
    assert!(said.contains("and has 2") && said.contains("merged into ONE table"), "{said}");
    assert!(run("skein copy t new --header false --anew", 0).contains("equals its source: 4 rows"));
}

#[test]
fn a_later_run_plans_from_the_source_as_it_is_and_keeps_each_table_with_its_file() {
    let folder = tempfile::tempdir().unwrap();
    let copy = |before: &str, code| {
        let command = "skein copy shop.db lake --verify --policy - <<<'approval: { maxRemovedPercent: 100 }'";
        let answer = shell(folder.path(), &format!("{before}; {command}")).ended_with(code);
        format!("{} {}", answer.stdout, answer.stderr).split_whitespace().collect::<Vec<_>>().join(" ")
    };
    copy(
        r"mkdir -p shop.db/t/dt={1,2,3}; printf 'id,price\n1,12\n' | tee shop.db/orders.csv shop.db/t/dt={2,3}/a.csv
          printf 'id,price,note\n1,12.5,x\n' > shop.db/t/dt=1/a.csv",
        0,
    );
    let said = copy("mv shop.db/orders.csv shop.db/t/dt={1,2} .", 3);
    assert!(said.contains("2 of 3 partitions are gone"), "{said}");
    let said = copy(r"mv orders.csv shop.db; mv dt=2 shop.db/t; printf 'id\n7\n8\n' > shop.db/Orders.csv", 0);
    assert!(said.contains("shop.orders 1 ") && said.contains("shop.orders_2 2 "), "{said}");
    assert!(said.contains("dropped dt=1") && said.contains("equal their sources"), "{said}");
}

#[test]
fn a_second_run_compares_how_the_files_of_a_paged_plan_were_read() {
    let world = World::with(&[("a.db/t/x", FEW)]);
    shell(world.root(), r"mkdir t; for n in 1 2 3; do printf 'id,name\n%s,a\n' $n >t/$n.csv; done").ended_with(0);
    let copy =
        |header: bool| shell(world.root(), &format!("SKEIN_TEST_GRANULARITY=tiny skein copy t new --header {header}"));
    copy(true).ended_with(0);
    copy(true).ended_with(0);
    let refused = copy(false).ended_with(1);
    assert!(refused.stderr.contains("were read with another encoding, header"), "{}", refused.stderr);
}

#[test]
fn an_unchanged_partition_with_its_own_csv_dialect_is_not_behind() {
    let world = World::empty();
    let files = r"cd legacy/warehouse; mkdir -p a.db/t/dt={1,2}
        printf 'id,name\n1,a\n' > a.db/t/dt=1/a.csv; printf 'id;name\n2;b\n' > a.db/t/dt=2/a.csv";
    shell(world.root(), &format!("mkdir -p legacy/warehouse; {files}")).ended_with(0);
    let node = world.start();
    node.cli.migrate(&skein_tests::policy("exports", "a.t", ""));
    node.cli.run(&["verify", "a.t", "--quick"]).ended_with(0);
}
