//! Tables with decimals of several widths, `void`, nanoseconds and dropped unsupported types, from the copy to the retirement.

use std::fs;

use serde_json::{Value, json};
use skein_tests::{World, until};

use super::followed;

const TABLES: [&str; 4] = ["music.amounts", "music.delta", "music.text", "music.times"];

fn put(world: &World, path: &str, text: &str) {
    let path = world.warehouse().join("music.db").join(path);
    fs::create_dir_all(path.parent().expect("it is in a folder")).expect("it can be written");
    fs::write(path, text).expect("it can be written");
}

/// Gives each table one more file. `delta` is the SQL of that table's `moment` and `remark`.
fn add_files(world: &World, version: u32, amount: &str, delta: &str, type_of_remark: &str) {
    let file = format!("music.db/delta/{version}.parquet");
    world.write(&[
        (&format!("music.db/amounts/dt={version}/a"), &format!("SELECT INTERVAL 1 DAY AS odd, {amount} AS amount")),
        (&file, &format!("SELECT {{'metadata': 'a'::BLOB, 'value': 'b'::BLOB}} AS odd, {delta}")),
    ]);
    let fields = [("odd", "variant"), ("moment", "timestamp_ntz"), ("remark", type_of_remark)];
    let schema =
        json!({ "type": "struct", "fields": fields.map(|(name, kind)| json!({ "name": name, "type": kind })) });
    let size = fs::metadata(world.warehouse().join(&file)).expect("it was written").len();
    let actions = [
        json!({ "protocol": { "minReaderVersion": 3, "readerFeatures": ["variantType", "timestampNtz"] } }),
        json!({ "metaData": { "id": "one", "schemaString": schema.to_string(), "partitionColumns": [] } }),
        json!({ "add": { "path": format!("{version}.parquet"), "size": size, "partitionValues": {} } }),
    ];
    put(world, &format!("delta/_delta_log/{version:020}.json"), &actions.map(|action| action.to_string()).join("\n"));
    put(world, &format!("text/{version}"), &format!("1 02:03:04\u{1}{version}\n"));
    put(world, &format!("times/{version}.csv"), &format!("odd,moment\n08:30,2025-03-09 10:00:00 +0{version}00\n"));
}

/// The sorted values of the table's `column`, as pyiceberg reads them.
fn values(world: &World, table: &str, column: &str) -> Value {
    world.outside(&["eval", table, &format!("sorted(map(str, table.scan().to_arrow()['{column}'].to_pylist()))")])
}

#[test]
fn odd_column_types_are_followed_verified_cut_over_and_retired() {
    let world = World::empty();
    add_files(&world, 0, "123.5::DECIMAL(4,1)", "TIMESTAMP_NS '2023-01-02 03:04:05.000001999' AS moment", "void");
    world.describe(&json!({ "database": "music", "tables": {
        "text": {
            "serde": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe",
            "columns": [{ "name": "odd", "type": "interval_day_time" }, { "name": "n", "type": "int" }],
        },
        "times": { "csv": {}, "columns": { "odd": "time", "moment": "timestamptz" } },
    } }));
    let node = world.start();
    let cli = &node.cli;
    cli.apply(&followed("schema: { drop: [odd] }\naccept: [shortenedValues]\ncutover: { quiet: 1s, probation: 1s }"));

    add_files(&world, 1, "7::DECIMAL(1,0)", "TIMESTAMP '2024-01-01' AS moment", "void");
    for table in TABLES {
        cli.run(&["sync", table, "--wait"]).ended_with(0);
    }
    // A wider decimal, and a type for the void column, change the table's schema.
    add_files(&world, 2, "0.125::DECIMAL(3,3)", "5 AS remark", "integer");
    for table in ["music.amounts", "music.delta"] {
        cli.run(&["sync", table, "--wait"]).ended_with(3);
        cli.approve(table);
    }
    for table in TABLES {
        cli.run(&["sync", table, "--wait"]).ended_with(0);
        cli.run(&["verify", table]).ended_with(0);
    }
    cli.run(&["cutover", "--policy", "music", "--yes"]).ended_with(3);
    cli.run(&["cutover", "--policy", "music", "--yes", "--confirm"]).ended_with(0);

    assert_eq!(values(&world, "music.amounts", "amount"), json!(["0.125", "123.500", "7.000"]));
    assert_eq!(
        values(&world, "music.delta", "moment"),
        json!(["2023-01-02 03:04:05.000001", "2024-01-01 00:00:00", "None"])
    );
    assert_eq!(values(&world, "music.delta", "remark"), json!(["5", "None", "None"]));
    assert_eq!(values(&world, "music.text", "n"), json!(["0", "1", "2"]));
    assert_eq!(values(&world, "music.times", "moment")[0], "2025-03-09 08:00:00+00:00");

    for table in TABLES {
        let retire = || Some(cli.run(&["retire", table, "--yes", "-o", "json"])).filter(|answer| answer.code == 0);
        let advice = until("the probation ends", retire).json()["tables"][0].to_string();
        assert!(advice.contains("rm -r") && advice.contains("is dropped, and is not read"), "{advice}");
        assert_eq!(advice.contains("shortened"), table == "music.delta", "{advice}");
    }
}
