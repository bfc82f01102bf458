//! Iceberg sources that are named by a folder, a metadata file or an SQLite catalog.

use serde_json::{Value, json};
use skein_tests::{World, contents, policy, until};

use super::shell;

const ORDERS: &str = "shop.orders";
const RULES: &str = "approval: { required: false }
schema: { rename: [{ from: id, to: number }] }
follow: { every: 1s, settle: 1s }
cutover: { quiet: 1s, probation: 1s }";

fn orders(world: &World, folder: &str, arguments: &[&str]) -> Value {
    let folder = world.root().join(folder).display().to_string();
    world.readers.document("writers/keyed.py", &[&[folder.as_str()], arguments].concat())
}

#[test]
fn an_iceberg_table_is_copied_and_compared_by_each_of_its_addresses_and_never_guessed_at() {
    let world = World::empty();
    let run = |script: &str, code| {
        let answer = shell(world.root(), script).ended_with(code);
        answer.stdout + &answer.stderr
    };
    orders(&world, "old", &["append", "south", "north\t"]);
    let before = contents(&world.root().join("old"));
    let copied = run("skein copy old/shop/orders/metadata/00001-*.json new", 0);
    assert!(copied.contains("history is not copied"), "{copied}");
    let compared = run("skein compare old/catalog.db new", 3);
    assert!(compared.contains(r#""north\t""#), "{compared}");
    run("skein copy old/shop/orders new", 0);
    let copy = orders(&world, "new", &["show"]);
    assert_eq!(copy["notes"], json!(["north\t", "south"]));
    assert_eq!(copy["identifiers"], json!(["id", "store.code"]));
    for (command, code, expected) in [
        ("skein copy old/shop/orders/data other", 1, "part of an Iceberg table"),
        ("skein copy old/catalog.db old/shop/orders/x", 1, "inside the source"),
        ("cp -r old moved; skein compare moved new", 3, "LOCATION_FORBIDDEN"),
        ("skein copy old/catalog.db new", 0, "earlier; in sync"),
        ("skein compare old/shop/orders old", 3, "same Iceberg table"),
    ] {
        let said = run(command, code);
        assert!(said.contains(expected), "{command}: {said}");
    }
    assert_eq!(contents(&world.root().join("old")), before);

    run("cd old/shop/orders/metadata; cp 00001-*.json 00002-failed.metadata.json", 0);
    run("skein copy old/shop/orders registered", 0);
    let refused = run("rm old/catalog.db; skein copy old/shop/orders other", 3);
    assert!(refused.contains("00002-failed.metadata.json"), "{refused}");
}

#[test]
fn an_iceberg_folder_or_sqlite_file_is_followed_to_its_retirement_and_a_metadata_file_is_not_cut_over() {
    for source in ["old/shop/orders", "old/catalog.db"] {
        let world = World::empty();
        let first = orders(&world, "old", &["append", "a"]);
        let pinned = world.start_as_initialised(&["--source", first["metadata"].as_str().unwrap()]);
        pinned.cli.apply(&policy("shop", ORDERS, RULES));
        pinned.cli.run(&["verify", ORDERS]).ended_with(0);
        let refused = pinned.cli.run(&["cutover", "--policy", "shop", "--yes"]).ended_with(1);
        assert!(format!("{refused:?}").contains("shows no later write"), "{refused:?}");
        assert_eq!(orders(&world, "catalog", &["show"])["identifiers"], json!(["number", "store.code"]));
        pinned.stop();

        let node = world.start_as_initialised(&["--source", world.root().join(source).to_str().unwrap()]);
        orders(&world, "old", &["narrow"]);
        orders(&world, "old", &["append", "b"]);
        until("the new row is copied", || (node.cli.show(ORDERS)["row"]["follow"]["rows"] == 2).then_some(()));
        let retired = node.cli.verify_and_retire("shop", ORDERS);
        let has_catalog = source.ends_with(".db");
        assert_eq!(retired.to_string().contains("PURGE"), has_catalog, "{source}: {retired:#}");
        assert_eq!(retired["withheld"].to_string().contains("without a catalog"), !has_catalog, "{retired:#}");
        let copy = orders(&world, "catalog", &["show"]);
        assert_eq!([&copy["identifiers"], &copy["notes"]], [&json!(["number"]), &json!(["a", "b"])], "{source}");
    }
}
