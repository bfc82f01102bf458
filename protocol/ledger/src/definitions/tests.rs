use serde_json::{Value, json};

use super::*;

fn settings(connection: Value, rules: Value) -> SharedSettings {
    SharedSettings::of_connection(&serde_json::from_value(connection).unwrap(), &serde_json::from_value(rules).unwrap())
}

fn different_keys(one: &SharedSettings, other: &SharedSettings) -> Vec<String> {
    one.differences(other).into_iter().map(|difference| difference.key).collect()
}

#[test]
fn no_declared_value_depends_on_a_credential() {
    let with = |secret: &str| {
        let postgres = |url: String| json!({ "kind": "iceberg", "warehouse": "/lake", "postgres": { "url": url } });
        let connections = [
            postgres(format!("postgresql://{secret}:a/b?c@{secret}@db/lake")),
            postgres(format!("postgresql://db/lake?password={secret}@{secret}")),
            postgres(format!("host=db password={secret} dbname=lake")),
            json!({ "kind": "iceberg", "warehouse": format!("s3://id:{secret}@lake/w"),
                "rest": { "uri": format!("https://catalog/?sig={secret}"), "token": secret,
                    "headers": { "X-Tenant-Token": secret, "Cookie": secret } },
                "storage": { "aws_secret_access_key": secret, "aws_endpoint": format!("https://store?sig={secret}") } }),
            json!({ "kind": "hive-files", "warehouse": format!("abfss://c@a.dfs.core.windows.net/w?sig={secret}"),
                "hadoop": { "user": secret, "properties": { "dfs.client.password": secret } } }),
            json!({ "kind": "hiveserver2", "address": "hive:10000", "password": secret,
                "settings": { "spark.sql.catalog.legacy.uri": secret, "fs.s3a.secret.key": secret } }),
        ];
        connections.map(|connection| settings(connection, json!({ "cutover": { "command": ["/bin/jobs", secret] } })))
    };
    assert_eq!(with("one"), with("another"));
}

#[test]
fn spelling_and_order_are_no_difference() {
    let one = settings(
        json!({ "kind": "hive-metastore", "uris": ["thrift://a:1", "thrift://b:1"], "allowedRoots": ["s3a://old/w/", "/srv//w/"] }),
        json!({ "approval": { "count": 1 }, "cutover": {} }),
    );
    let other = settings(
        json!({ "kind": "hive-metastore", "uris": ["thrift://b:1", "thrift://a:1"], "allowedRoots": ["/srv/w", "s3://old/w"],
            "callSeconds": 5 }),
        json!({ "approval": { "required": true } }),
    );
    assert_eq!(one, other);
}

#[test]
fn other_data_and_other_rules_are_named_by_their_keys() {
    let lake = |name: &str| {
        json!({ "kind": "iceberg", "warehouse": format!("abfss://{name}@a.dfs.core.windows.net/w"),
            "postgres": { "url": format!("postgresql://user:password@db/{name}") } })
    };
    let plain = settings(lake("a"), json!({}));
    assert_eq!(different_keys(&plain, &settings(lake("b"), json!({}))), ["postgres.url", "warehouse"]);
    let guarded = settings(lake("a"), json!({ "access": [], "approval": { "count": 2 }, "cutover": { "drop": true } }));
    assert_eq!(different_keys(&plain, &guarded), ["access", "approval.count", "approval.required", "cutover.drop"]);
}

#[test]
fn a_policy_needs_the_keys_of_masks_and_of_expressions() {
    let policy = json!({
        "apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": { "name": "p", "owner": "team" },
        "spec": { "source": { "connection": "legacy", "include": ["db.*"] }, "target": { "connection": "lake" },
            "schema": { "mask": [{ "column": "a", "with": "keyedHash", "key": "people" }],
                "compute": [{ "name": "b", "sql": "keyed_hash(c, 'cards')" }] } }
    });
    let needed = Shared::of_policy(&skein_policy::parse(&policy.to_string()).unwrap());
    let needed: Vec<String> = needed.iter().map(ToString::to_string).collect();
    assert_eq!(needed, ["connection lake", "connection legacy", "masking key cards", "masking key people"]);
}
