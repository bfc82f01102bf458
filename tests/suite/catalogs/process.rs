//! A node as a process over an object store and a REST catalog, as its users run it.

use skein_tests::{Options, policy};

use crate::place::Place;

/// What the policy of these tests asks for, and what readers then compare with.
const RULES: &str =
    "schema: { add: [{ name: description, type: string, default: \"\" }] }\nclean: [{ dropDuplicates: exact }]";
/// A tombstone stands longer than anything late takes.
const TOMBSTONE_SECONDS: u64 = 2;

pub(crate) fn migrated_taken_back_and_migrated_again(place: &Place) {
    let lake = Some(place.connection());
    let options = Options { lake, tombstone_seconds: Some(TOMBSTONE_SECONDS), ..Options::default() };
    let node = place.world.start_with(&options);
    let table = format!("{}.t", place.database);
    node.cli.migrate(&policy("music", &format!("{}.*", place.database), RULES));
    node.cli.expect(&table, "committed", "");
    place.assert_agrees(&["--add", "description=''", "--distinct"]);

    if !place.owns_store {
        let path = format!("{}.db/t/dt=2024-01-03/part-0", place.database);
        place.world.write(&[(&path, "SELECT 7::BIGINT AS id, 'late' AS title")]);
        node.cli.run(&["sync", &table, "--wait"]).ended_with(0);
        place.assert_agrees(&["--add", "description=''", "--distinct"]);
    }

    node.cli.act("rollback", &table);
    node.cli.expect(&table, "rolled_back", "");
    node.cli.act("retry", &table);
    if !place.owns_store {
        // The new partition makes it another plan.
        node.cli.approve(&table);
    }
    node.cli.expect(&table, "committed", "");
    place.assert_agrees(&["--add", "description=''", "--distinct"]);
    let log = node.log();
    for secret in place.secrets() {
        assert!(!log.contains(&secret), "a secret is in the log");
    }
    node.stop();
}

#[test]
fn a_table_is_migrated_taken_back_and_migrated_again_in_a_rest_catalog_on_s3() {
    migrated_taken_back_and_migrated_again(&Place::rest_on_s3());
}

#[test]
fn a_table_is_migrated_taken_back_and_migrated_again_in_a_hive_metastore() {
    migrated_taken_back_and_migrated_again(&Place::hive_on_disk());
}

#[test]
fn a_table_is_migrated_taken_back_and_migrated_again_in_postgres_on_s3() {
    migrated_taken_back_and_migrated_again(&Place::postgres_on_s3());
}

#[test]
fn a_table_is_migrated_taken_back_and_migrated_again_in_glue_on_s3() {
    migrated_taken_back_and_migrated_again(&Place::glue_on_s3());
}

#[test]
fn a_table_is_migrated_taken_back_and_migrated_again_in_the_other_stand_in_of_glue() {
    migrated_taken_back_and_migrated_again(&Place::ministack_on_disk());
}

#[test]
fn a_table_is_migrated_taken_back_and_migrated_again_in_the_rest_server_of_iceberg() {
    migrated_taken_back_and_migrated_again(&Place::java_rest_on_disk());
}
