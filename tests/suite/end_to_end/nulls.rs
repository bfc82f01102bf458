//! Text whose values are none of their column's type: counted, shown, and a reason to pause where a column would be empty.

use serde_json::json;
use skein_tests::{World, policy};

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
    node.cli.migrate(&policy("all", "music.*", ""));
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

    node.cli.migrate(&policy("all", "music.*", &format!("validate: {{ tolerances: {{ {key} }} }}")));
    node.cli.expect("music.plays", "committed", "");
    let report = node.cli.document(&["report", "music.plays"]);
    let reading = json!([{ "fitting": 2, "nulled": 1, "example": "three" }, { "nulled": 2, "example": "1 EUR" }]);
    assert_eq!(json!([report["table"]["columns"][0]["reading"], report["table"]["columns"][1]["reading"]]), reading);
    let shown = node.cli.run(&["report", "music.plays"]).ended_with(0).stdout;
    assert!(shown.contains("read as null: 2 of 2, for instance \"1 EUR\""), "{shown}");
}
