//! A dbt project for Athena, with the manifest that dbt itself makes of it.

use serde_json::{Value, json};
use skein_tests::{Answer, World, policy, run};

const PROJECT: [(&str, &str); 13] = [
    (".gitignore", "out/\n"),
    ("dbt_project.yml", "name: shop\nprofile: shop\ntarget-path: out\nflags: { send_anonymous_usage_stats: false }\n"),
    (
        "profiles.yml",
        "shop:
  target: prod
  outputs:
    prod:
      type: athena
      database: awsdatacatalog
      schema: shop
      region_name: us-east-1
      s3_staging_dir: s3://staging/
      endpoint_url: http://127.0.0.1:1
      aws_access_key_id: test
      aws_secret_access_key: test
",
    ),
    (
        "models/sources.yml",
        "sources:\n  - name: raw\n    schema: \"{{ target.schema }}\"\n    tables: [{ name: visits }]\n",
    ),
    (
        "models/orders.py",
        "def model(dbt, session):\n    dbt.config(materialized='table')\n    return dbt.source('raw', 'visits')\n",
    ),
    (
        "models/people.sql",
        "{{ config(alias='users', materialized='incremental', table_type='iceberg', incremental_strategy='append') }}\nselect 1 as id\n",
    ),
    (
        "models/carts.sql",
        "{{ config(materialized='incremental', table_type='iceberg', incremental_strategy='merge', unique_key='id') }}\nselect 1 as id\n",
    ),
    ("models/cities.sql", "select city from {{ ref('people') }}\n"),
    ("models/counts.sql", "select count(*) as visits from {{ all_visits() }}\n"),
    ("macros/all_visits.sql", "{% macro all_visits() %}{{ return(source('raw', 'visits')) }}{% endmacro %}\n"),
    ("seeds/towns.csv", "id\n1\n"),
    (
        "snapshots/history.sql",
        "{% snapshot history %}{{ config(unique_key='id', strategy='check', check_cols='all') }} select 1 as id {% endsnapshot %}\n",
    ),
    ("analyses/none.sql", "select 1\n"),
];

fn uses(scan: &Value) -> Vec<String> {
    let line = |one: &Value| {
        let access = if one["writes"] == true { "writes" } else { "reads" };
        format!("{} {access} {}: {}", one["file"], one["table"], one["state"]).replace('"', "")
    };
    scan["uses"].as_array().expect("it is a list").iter().map(line).collect()
}

#[test]
fn dbts_manifest_shows_every_writer_and_reader_and_nothing_is_clean_without_a_current_one() {
    let paths = ["orders", "users", "visits", "towns", "history", "carts"].map(|table| format!("shop.db/{table}/0"));
    let world = World::with(&paths.each_ref().map(|path| (path.as_str(), "SELECT 1 AS id, 'Oslo' AS city")));
    let node = world.start();
    let rename = "exceptions: [{ datasets: [shop.users], schema: { rename: [{ from: city, to: town }] } }]";
    node.cli.migrate(&policy("shop", "shop.*", rename));
    let mut mapping = node.cli.document(&["consumers", "mapping", "--policy", "shop"]);
    // Only a metastore or Glue can give the new tables the old names.
    mapping["keepsNames"] = json!(true);
    std::fs::write(world.root().join("mapping.json"), mapping.to_string()).unwrap();
    let folder = world.root().join("project");
    let write = |name: &str, text: &str| {
        std::fs::create_dir_all(folder.join(name).parent().unwrap()).unwrap();
        std::fs::write(folder.join(name), text).unwrap();
    };
    PROJECT.iter().for_each(|(name, text)| write(name, text));
    let shell = |script: &str| -> Answer {
        let mut shell = node.cli.shell(script);
        shell.current_dir(&folder).env("TOOLS", concat!(env!("CARGO_MANIFEST_DIR"), "/python"));
        shell.env("DO_NOT_TRACK", "1").env_remove("DBT_TARGET_PATH");
        run(shell, "")
    };
    let scan = |path: &str| {
        shell(&format!("skein consumers scan {path} --mapping ../mapping.json -o json")).ended_with(2).json()
    };
    let why = |path: &str| scan(path)["unread"][0]["why"].to_string();
    assert!(why(".").contains("out/manifest.json is missing: run `dbt parse`"), "{}", why("."));
    assert!(why("seeds").contains("is missing"), "a part of the project needs it too");
    let without_path = shell("DBT_TARGET_PATH= skein consumers scan . --mapping ../mapping.json").ended_with(2);
    assert!(without_path.stdout.contains("out/manifest.json"), "{without_path:?}");

    let dbt = r#""$(dirname "$("$TOOLS/venv" "$TOOLS/dbt/requirements.txt")")/dbt""#;
    shell(&format!("{dbt} parse --profiles-dir .")).ended_with(0);
    let parsed = scan(".");
    assert_eq!(parsed["unread"], json!([]));
    assert_eq!(
        uses(&parsed),
        [
            "models/carts.sql writes shop.carts: moved",
            "models/cities.sql reads shop.users: needsPerson",
            "models/counts.sql reads shop.visits: fine",
            "models/orders.py writes shop.orders: needsPerson",
            "models/orders.py reads shop.visits: fine",
            "models/people.sql writes shop.users: needsPerson",
            "seeds/towns.csv writes shop.towns: needsPerson",
            "snapshots/history.sql writes shop.history: needsPerson",
        ]
    );
    assert_eq!(parsed["uses"][1]["edits"], json!(["city is town", "the new table has no column city: use town"]));

    // Old times leave only the manifest's content to tell that it is out of date.
    shell("echo 'select 2' >models/new.sql && touch -t 200001010000 models/new.sql").ended_with(0);
    assert!(why(".").contains("older than models/new.sql"));
    shell("mv models/new.sql models/counts.sql").ended_with(0);
    assert!(why(".").contains("older than models/counts.sql"));
    shell("echo 'vars: { a: 1 }' >>dbt_project.yml").ended_with(0);
    assert!(why(".").contains("older than dbt_project.yml"));
}
