//! Folders as cloud services export them, from the first copy to their retirement.

use std::fs;

use serde_json::json;
use skein_tests::{Options, World, policy, until};

use super::shell;

const TABLES: [&str; 5] = ["shop.athena", "shop.firehose", "shop.public_orders", "shop.redshift", "shop.snowflake"];

/// Adds two rows to each table.
fn export(world: &World, day: u32) {
    let write = |path: String, text: &str| {
        let path = world.warehouse().join("shop").join(path);
        fs::create_dir_all(path.parent().expect("it is in a folder")).expect("it can be made");
        fs::write(path, text).expect("it can be written");
    };
    let rows = format!("id,note\n{day}1,a\n{day}2,b\n");
    write(format!("athena/{day}.csv"), &rows);
    write(format!("athena/{day}.csv.metadata"), "\n\x1b20250309_101500_00007_abcde\"\x06\n\x04hive");
    write(format!("firehose/2025/0{day}/clicks-1"), &format!(r#"{{"id":{day}1,"note":"}}{{"}}{{"id":{day}2}}"#));
    write(format!("redshift/day={day}/0000_part_00"), "id,note\n");
    write(format!("redshift/day={day}/0001_part_00"), &rows);
    write(format!("redshift/day={day}_$folder$"), "");
    write("redshift_$folder$".to_owned(), "");
    let entries = [0, 1].map(|slice| json!({ "url": format!("s3://bucket/day={day}/000{slice}_part_00") }));
    write(format!("redshift/{day}_manifest"), &json!({ "entries": entries }).to_string());
    write(format!("snowflake/{}/data_0_0_0.csv", if day == 1 { "day=1/hour=1" } else { "_NULL_" }), &rows);
    let orders = format!("shop/public.orders/{day}/part-00000.gz.parquet");
    world.write(&[(&orders, &format!("SELECT {day}1 + i AS id FROM range(2) t(i)"))]);
}

#[test]
fn exports_are_followed_verified_cut_over_and_retired() {
    let world = World::empty();
    export(&world, 1);
    let report = json!({ "exportTaskIdentifier": "nightly", "status": "COMPLETE" });
    fs::write(world.warehouse().join("export_info_nightly.json"), report.to_string()).unwrap();
    let legacy = format!("    kind: hive-files\n    layout: auto\n    warehouse: {}\n", world.warehouse().display());
    let node = world.start_with(&Options { legacy: Some(legacy), ..Options::default() });
    let cli = &node.cli;
    let rules =
        "approval: { required: false }\nfollow: { every: 7d, settle: 1s }\ncutover: { quiet: 1s, probation: 1s }";
    cli.apply(&policy("exports", "*.*", rules));

    export(&world, 2);
    cli.run(&["sync", "--policy", "exports", "--wait"]).ended_with(0);
    cli.run(&["verify", "--policy", "exports"]).ended_with(0);
    let published = world.outside(&["rows"]);
    assert_eq!(published.as_object().unwrap().len(), TABLES.len(), "{published}");
    for table in TABLES {
        let mut ids: Vec<u64> = published[table].as_array().unwrap().iter().filter_map(|row| row[0].as_u64()).collect();
        ids.sort_unstable();
        assert_eq!(ids, [11, 12, 21, 22], "{table}");
    }

    cli.run(&["cutover", "--policy", "exports", "--yes"]).ended_with(3);
    cli.run(&["cutover", "--policy", "exports", "--yes", "--confirm"]).ended_with(0);
    let retire = ["retire", "--policy", "exports", "--yes"];
    until("the probation ends", || (cli.run(&retire).code == 0).then_some(()));
    let advice = cli.document(&retire);
    for position in 0..TABLES.len() {
        let table = &advice["tables"][position];
        assert_eq!(table["withheld"], json!([]), "{table:#}");
        assert_ne!(table["commands"], json!([]), "{table:#}");
    }
}

#[test]
fn a_file_that_a_policy_excludes_is_never_read_and_blocks_the_removal_of_its_source() {
    let world = World::empty();
    let folder = world.warehouse().join("shop.db/orders");
    fs::create_dir_all(&folder).unwrap();
    let write = |name: &str, id: u32| fs::write(folder.join(name), format!("id,note\n{id},a\n")).unwrap();
    write("part-1.csv", 1);
    write("part-1.bak", 10);
    let node = world.start();
    let cli = &node.cli;
    let rules =
        "approval: { required: false }\nfollow: { every: 7d, settle: 1s }\ncutover: { quiet: 1s, probation: 1s }";
    let read = "read: [{ datasets: ['*.*'], excludeFiles: ['*.bak'] }], include";
    cli.apply(&policy("orders", "shop.*", rules).replace("include", read));

    write("part-2.csv", 2);
    write("part-2.bak", 20);
    cli.run(&["sync", "--policy", "orders", "--wait"]).ended_with(0);
    cli.run(&["verify", "--policy", "orders"]).ended_with(0);
    assert_eq!(world.outside(&["rows"])["shop.orders"].as_array().unwrap().len(), 2);

    cli.run(&["cutover", "--policy", "orders", "--yes"]).ended_with(3);
    cli.run(&["cutover", "--policy", "orders", "--yes", "--confirm"]).ended_with(0);
    let advice = until("the probation ends", || {
        let said = cli.run(&["retire", "--policy", "orders", "--yes"]);
        let said = format!("{}{}", said.stdout, said.stderr);
        said.contains("never migrated").then_some(said)
    });
    assert!(advice.contains("part-2.bak"), "{advice}");
    assert!(!advice.contains("rm -r"), "{advice}");
}

#[test]
fn a_later_copy_keeps_the_excluded_files_until_the_patterns_are_removed() {
    let folder = tempfile::tempdir().unwrap();
    let run = |script: &str| shell(folder.path(), script).ended_with(0).stdout;
    run(r"mkdir t; for n in 1 2; do printf 'id,n\n%s,5\n' $n > t/s_$n.csv; done");
    let said = run("skein copy t lake --exclude-files '*_2.csv'");
    assert!(said.contains("equals its source: 1 row"), "{said}");
    assert!(said.contains("s_2.csv"), "{said}");
    let said = run("echo done > t/job.log; skein copy t lake --exclude-files '*.log' --verify");
    assert!(!said.contains("2 rows"), "{said}");
    let said = run("rm t/job.log; skein copy t lake --exclude-files '' --verify");
    assert!(said.contains("2 rows"), "{said}");
}
