//! Lines that cannot be parsed, and keys that reading changes.

use serde_json::json;
use skein_tests::World;

use super::{applied, into, rows};

fn write_text(world: &World, path: &str, text: &str) {
    let file = world.warehouse().join(path);
    std::fs::create_dir_all(file.parent().expect("it is in a folder")).expect("the folder can be made");
    std::fs::write(file, text).expect("the file can be written");
}

#[test]
fn bad_lines_are_set_aside_and_a_rule_does_not_decide_on_values_that_reading_has_changed() {
    const VERSIONS: &str = "SELECT 1 AS id, CAST(seen AS TIMESTAMP_NS) AS seen, state FROM (VALUES
        ('2024-01-01 10:00:00.000000100', 'old'), ('2024-01-01 10:00:00.000000600', 'new')) t(seen, state)";
    let world = World::with(&[("shop.db/versions/part-0", VERSIONS)]);
    write_text(&world, "shop.db/orders/day=1/a.csv", "id,city\n1,Oslo\n2,Bergen,surplus\n3,Bodø\n");
    let node = world.start();

    let id = applied(&node.cli, &into("orders", "shop.orders", "", "rejects: { maxPercent: 50 }"), "committed", "");
    write_text(&world, "shop.db/orders/day=2/a.csv", "id,city\n4,Molde\n5,Voss\n6\n");
    node.cli.run(&["sync", &id, "--wait"]).ended_with(0);
    node.cli.run(&["verify", &id]).ended_with(0);
    let ids: Vec<_> = rows(&world, "shop.orders").iter().map(|row| row[0].clone()).collect();
    assert_eq!(json!(ids), json!([1, 3, 4, 5]));
    let rejects = rows(&world, "shop.orders_rejects");
    let places: Vec<_> = rejects.iter().map(|row| json!([row[0], row[1]])).collect();
    assert_eq!(json!(places), json!([["day=1/a.csv", 3], ["day=2/a.csv", 4]]));
    assert!(rejects[0][2].to_string().contains("2,Bergen,surplus"), "{rejects:?}");

    // As strings, 9 is the highest version. The version that is no number replaces no row.
    write_text(&world, "shop.db/states/a.csv", "id,version\n1,9\n1,10\n1,x\n");
    let highest = "schema: { cast: [{ column: version, type: int }] }\nrejects: { maxPercent: 50 }\n\
        clean: [{ keepOne: { key: [id], orderBy: [{ column: version, direction: desc }] } }]";
    applied(&node.cli, &into("states", "shop.states", "", highest), "committed", "");
    assert_eq!(json!(rows(&world, "shop.states")), json!([[1, 10]]));
    assert_eq!(rows(&world, "shop.states_rejects").len(), 1);

    let newest = "clean: [{ keepOne: { key: [id], orderBy: [{ column: seen, direction: desc }] } }]";
    applied(&node.cli, &into("newest", "shop.versions", "name: strict.versions", newest), "paused", "CHECK_FAILED");
    let accepting = format!("{newest}\naccept: [shortenedValues]\nvalidate: {{ tolerances: {{ changedKeys: true }} }}");
    applied(&node.cli, &into("any", "shop.versions", "name: lenient.versions", &accepting), "committed", "");
    assert_eq!(rows(&world, "lenient.versions").len(), 1);
}
