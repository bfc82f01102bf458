//! Many tables become one.

use serde_json::json;
use skein_tests::World;

use super::{applied, id_of, into, rows};

#[test]
fn equal_rows_of_several_tables_are_one_and_a_later_table_joins_them() {
    let world = World::with(&[
        ("shop.db/orders_a/day=1/part-0", "SELECT CAST(i AS INTEGER) AS id, 'x' AS Kind FROM range(3) t(i)"),
        ("shop.db/orders_b/day=1/part-0", "SELECT 'x' AS kind, i AS id FROM range(2, 4) t(i)"),
        ("shop.db/orders_b/day=2/part-0", "SELECT 'x' AS kind, i AS id FROM range(2, 3) t(i)"),
    ]);
    let node = world.start();
    let policy =
        into("orders", "shop.orders_*", "name: shop.orders", "strategy: merge\nclean: [{ dropDuplicates: exact }]");
    let id = applied(&node.cli, &policy, "committed", "");
    assert_eq!(
        json!(rows(&world, "shop.orders")),
        json!([[0, "x", "1"], [1, "x", "1"], [2, "x", "1"], [2, "x", "2"], [3, "x", "1"]])
    );
    assert_eq!(world.tables()["shop.orders"]["partitioning"], json!({ "day": "identity" }));
    assert!(
        node.cli.run(&["report", "shop.orders_b"]).ended_with(0).stdout.contains("From shop.orders_b: 3 rows read")
    );

    world.write(&[("shop.db/orders_c/day=3/part-0", "SELECT 9 AS id")]);
    node.cli.apply(&policy);
    node.cli.run(&["wait", "orders"]).ended_with(0);
    assert_eq!(rows(&world, "shop.orders").last(), Some(&json!([9, null, "3"])));
    assert_eq!(node.cli.show("shop.orders_c")["row"]["id"], id);
}

#[test]
fn a_conflict_of_types_is_refused_by_name_until_a_rule_decides_and_a_changed_table_pauses() {
    let world = World::with(&[
        ("shop.db/a/part-0", "SELECT 1 AS id, 5 AS size"),
        ("shop.db/b/part-0", "SELECT 2 AS id, '7' AS size"),
    ]);
    let node = world.start();
    let policy =
        |more: &str| into("all", "shop.*", "name: all.rows, originColumn: origin", &format!("strategy: merge\n{more}"));
    let id = applied(&node.cli, &policy(""), "quarantined", "SCHEMA_CONFLICT");
    let problem = node.cli.show(&id)["problem"].to_string();
    assert!(problem.contains(r#"int in \"shop.a/part-0\" and string in \"shop.b/part-0\""#), "{problem}");

    node.cli
        .apply(&policy("schema: { cast: [{ column: size, type: int }] }").replace("required: false", "required: true"));
    let id = id_of(&node.cli, "all");
    world.write(&[("shop.db/b/part-1", "SELECT 3 AS id, '8' AS size")]);
    node.cli.approve(&id);
    node.cli.expect(&id, "paused", "SOURCE_CHANGED");
    node.cli.act("retry", &id);
    node.cli.approve(&id);
    assert_eq!(json!(rows(&world, "all.rows")), json!([[1, 5, "shop.a"], [2, 7, "shop.b"], [3, 8, "shop.b"]]));
}
