//! Tables that are read as Spark reads them are published, whatever the policy does with them.

use skein_tests::{World, policy};

use super::{node, testimony};
use crate::site::Metastore;

const WITNESS: &str = "approval: { required: false }\nvalidate: { witness: { connection: hs2 } }\n";

#[test]
fn the_witness_computes_the_same_whatever_the_rules_do() {
    let (metastore, world) = (Metastore::shared(), World::empty());
    let node = node(metastore, &world);
    // Each with what the plan compares: rows that are kept, or rows as they were read.
    let cases = [
        ("plain", "hub.plays", "", "kept"),
        ("filtered", "hub.plays", "filter: floor = 1 and fee > 20 and trim(word) <> ''", "kept"),
        ("distinct", "hub.notes", "clean: [{ dropDuplicates: exact }]", "kept"),
        ("one-of-each", "hub.plays", "clean: [{ keepOne: { key: [country], orderBy: [{ column: day }] } }]", "read"),
        ("nested", "hub.every_orc", "filter: id > 5\nclean: [{ dropDuplicates: exact }]", "read"),
        (
            "changed",
            "hub.every_parquet",
            "schema:\n  rename: [{ from: word, to: text }]\n  drop: [raw, hour]\n  cast: [{ column: fee, type: string }, { column: id, type: bigint }]\n  \
             add: [{ name: extra, type: int }]\n  types: { tinyint: bigint, timestamp: timestamptz }",
            "kept",
        ),
        ("parted", "hub.many", "", "kept"),
    ];
    for (name, dataset, rules, _) in cases {
        let target = format!("target: {{ connection: lake, name: \"{}.{{table}}\" }}", name.replace('-', "_"));
        let witness = match name {
            "parted" => WITNESS.replace("hs2", "hs2, partitionsAtATime: 3"),
            "one-of-each" => WITNESS.replace("validate: {", "validate: { tolerances: { changedKeys: true },"),
            _ => WITNESS.to_owned(),
        };
        let text =
            policy(name, dataset, &format!("{rules}\n{witness}")).replace("target: { connection: lake }", &target);
        node.cli.apply(&text);
    }
    for (name, dataset, _, rows) in cases {
        let page = node.cli.document(&["list", "--policy", name]);
        let migration = page["items"][0]["id"].as_str().expect("it has an id");
        node.cli.expect(migration, "committed", "");
        let said = testimony(&node, migration);
        assert_eq!((said["rows"].as_str(), said["expected"].is_object()), (Some(rows), true), "{name}: {said:#}");
        assert_eq!(said["expected"]["rows"], said["found"]["rows"], "{name}");
        assert!(said["expected"]["columns"].as_array().is_some_and(|columns| !columns.is_empty()), "{name}");
        if name == "parted" {
            assert_eq!(said["queries"], 4, "12 of its partitions have rows: {dataset}");
        }
    }
    let report = node.cli.run(&["report", "hub.many", "--verbose"]).ended_with(0).stdout;
    assert!(report.contains("the legacy engine itself computed the same: Spark"), "{report}");
    assert!(report.contains("FROM `hub`.`many`"), "{report}");
}
