//! Warehouses as years of use leave them: odd names, subfolders, values that do not fit, and tables that do not count their rows.

use serde_json::{Value, json};
use skein_tests::{Node, Options, World, policy};

const ROWS: &str = "SELECT * FROM range(3) t(id)";

/// A world with one text table `music.plays`, whose columns are an id and one of `kind`.
fn text_world(kind: &str, files: &[(&str, &[u8])]) -> World {
    let world = World::empty();
    for (name, bytes) in files {
        let file = world.warehouse().join("music.db/plays").join(name);
        std::fs::create_dir_all(file.parent().expect("it is in a folder")).expect("a folder can be made");
        std::fs::write(file, bytes).expect("it can be written");
    }
    let table = json!({
        "columns": [{ "name": "id", "type": "int" }, { "name": "what", "type": kind }],
        "serde": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe", "storage": { "field.delim": ",", "collection.delim": ":" },
    });
    world.describe(&json!({ "database": "music", "tables": { "plays": table } }));
    world
}

fn start_with_source(world: &World, connection: &Value) -> Node {
    world.start_with(&Options { legacy: Some(format!("    {connection}\n")), ..Options::default() })
}

#[test]
fn a_folder_with_an_odd_name_is_named_and_costs_only_its_own_table() {
    let files = ["fine", "with space", "v1.2", "k=v"].map(|name| format!("music.db/{name}/0.parquet"));
    let world = World::with(&files.each_ref().map(|file| (file.as_str(), ROWS)));
    let node = world.start();
    node.cli.migrate(&policy("all", "*.*", ""));
    assert_eq!(world.names(), ["music.fine"]);
    let refused = node.cli.document(&["list", "--phase", "quarantined"]);
    let mut refused: Vec<String> = refused["items"]
        .as_array()
        .unwrap()
        .iter()
        .map(|row| format!("{} {}", row["dataset"], row["problem"]))
        .collect();
    refused.sort();
    assert_eq!(refused, ["k=v", "v1.2", "with space"].map(|name| format!("\"music.{name}\" \"TARGET_NAME_INVALID\"")));
}

#[test]
fn a_warehouse_that_is_named_one_folder_too_high_is_told_so() {
    let world = World::with(&[("music.db/plays/0.parquet", ROWS)]);
    let node = start_with_source(&world, &json!({ "kind": "hive-files", "warehouse": world.warehouse().parent() }));
    for include in ["music.*", "*.*"] {
        let answer = node.cli.run_with(&["plan", "-"], &policy("all", include, "")).ended_with(1);
        let words = answer.stderr.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(words.contains("one folder too high, so add /warehouse to it"), "{words}");
    }
}

#[test]
fn subfolders_are_read_where_the_connection_names_the_table() {
    let world = text_world("string", &[("0", b"1,a\n"), ("load/2024/0", b"2,b\n3,c\n")]);
    let node = world.start();
    node.cli.apply(&policy("all", "music.*", ""));
    node.cli.expect("music.plays", "quarantined", "PARTITION_LAYOUT");
    node.stop();
    let description = world.root().join("legacy/metastore.json");
    let connection = json!({ "kind": "hive-files", "warehouse": world.warehouse(), "description": description, "subfolders": ["music.p*"] });
    let node = start_with_source(&world, &connection);
    node.cli.migrate(
        &policy("again", "music.*", "").replace("connection: lake", "connection: lake, name: \"again.{table}\""),
    );
    let row = &node.cli.document(&["list", "--policy", "again"])["items"][0];
    assert_eq!((&row["phase"], &row["rowsIn"]), (&json!("committed"), &json!(3)), "{row}");
}

#[test]
fn strings_that_are_not_utf_8_are_counted_and_pause_only_beyond_the_tolerance() {
    let world = text_world("string", &[("0", b"1,caf\xe9\n2,b\n3,c\n4,d\n")]);
    let node = world.start();
    let tolerating = |percent: u32| {
        policy("all", "music.*", &format!("validate: {{ tolerances: {{ invalidUtf8Percent: {percent} }} }}"))
    };
    node.cli.migrate(&tolerating(24));
    node.cli.expect("music.plays", "paused", "TOLERANCE_EXCEEDED");
    node.cli.migrate(&tolerating(25));
    node.cli.expect("music.plays", "committed", "");
    let report = node.cli.document(&["report", "music.plays"]);
    assert_eq!(report["table"]["columns"][1]["reading"]["replaced"], 1, "{report:#}");
    assert!(report["notes"].to_string().contains("set serialization.encoding"), "{report:#}");
}

#[test]
fn a_field_of_a_struct_that_loses_all_its_values_pauses_its_table() {
    let world = text_world("struct<name:string,price:double>", &[("0", b"1,a:1 EUR\n2,b:2 EUR\n")]);
    let node = world.start();
    node.cli.migrate(&policy("all", "music.*", ""));
    node.cli.expect("music.plays", "paused", "TOLERANCE_EXCEEDED");
    let problem = node.cli.show("music.plays")["problem"].to_string();
    assert!(problem.contains("its field price"), "{problem}");
}

#[test]
fn rows_that_no_footer_counts_are_unknown_and_a_small_table_takes_less_than_a_second() {
    let world = text_world("string", &[("0", b"1,a\n2,b\n")]);
    let node = world.start();
    let text = policy("all", "music.*", "");
    let totals = &node.cli.run_with(&["plan", "-", "-o", "json"], &text).ended_with(2).json()["totals"];
    assert!(totals["uncounted"] == 1 && totals["millis"].as_u64().unwrap() < 1_000, "{totals}");
    let shown = node.cli.run_with(&["plan", "-"], &text).ended_with(2).stdout;
    assert!(shown.contains("unknown") && !shown.contains("0 rows"), "{shown}");
    node.cli.migrate(&text);
    let status = node.cli.status();
    assert_eq!((&status["rowsIn"], &status["uncounted"]), (&json!(2), &json!(1)), "{status}");
}

#[test]
fn a_column_of_which_no_value_fits_pauses_its_table_until_somebody_says_that_it_is_right() {
    let world = World::empty();
    for (table, text) in [("plays", "1,1 EUR\n2,2 EUR\nthree,\n"), ("songs", "1,1.5\n2,n/a\n")] {
        let folder = world.warehouse().join("music.db").join(table);
        std::fs::create_dir_all(&folder).expect("a folder can be made");
        std::fs::write(folder.join("part-0"), text).expect("it can be written");
    }
    let table = json!({
        "columns": [{ "name": "id", "type": "int" }, { "name": "price", "type": "double" }],
        "serde": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe", "storage": "[field.delim=,]",
    });
    world.describe(&json!({ "database": "music", "tables": { "plays": table, "songs": table } }));
    let node = world.start();
    let accept = "accept: [nulledValues]";
    node.cli.migrate(&policy("all", "music.*", accept));
    node.cli.expect("music.songs", "committed", "");
    node.cli.expect("music.plays", "paused", "TOLERANCE_EXCEEDED");
    assert_eq!(world.names(), ["music.songs"]);
    let report = node.cli.document(&["report", "music.plays"]);
    let note = report["notes"][0].as_str().expect("a text");
    assert!(
        note.contains("none of 2 sampled values fits the type double, for instance of the form \"9 AAA\""),
        "{report:#}"
    );
    assert_eq!(report["difference"]["column"], "price", "{report:#}");
    let next = node.cli.show("music.plays")["problem"]["next"].clone();
    let key = "onlyNulls: [\"music.plays.price\"]";
    assert!(next.as_str().expect("a text").contains(key), "{next}");

    node.cli.migrate(&policy("all", "music.*", &format!("{accept}\nvalidate: {{ tolerances: {{ {key} }} }}")));
    node.cli.expect("music.plays", "committed", "");
    let report = node.cli.document(&["report", "music.plays"]);
    let reading = json!([{ "fitting": 2, "nulled": 1, "form": "aaaaa" }, { "nulled": 2, "form": "9 AAA" }]);
    assert_eq!(json!([report["table"]["columns"][0]["reading"], report["table"]["columns"][1]["reading"]]), reading);
    let shown = node.cli.run(&["report", "music.plays"]).ended_with(0).stdout;
    assert!(shown.contains("read as null: 2 of 2, for instance of the form \"9 AAA\""), "{shown}");
}
