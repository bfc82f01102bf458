//! Azure's blob storage as source and target, on Azurite.

use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use serde_json::{Value, json};
use skein_tests::{Options, Service, policy, python, run, until, without_clouds};

use crate::place::Place;

static AZURITE: LazyLock<Service> = LazyLock::new(|| Service::start("azurite"));

pub(crate) fn location(path: &str) -> String {
    format!("az://{}/{path}", AZURITE.text("container"))
}

pub(crate) fn storage() -> Value {
    json!({
        "azure_storage_account_name": AZURITE.text("account"),
        "azure_storage_account_key": AZURITE.text("key"),
        "azure_storage_endpoint": format!("http://{}/{}", AZURITE.text("address"), AZURITE.text("account")),
        "azure_allow_http": "true",
    })
}

fn script(program: &str) -> Command {
    let mut command = without_clouds(python());
    command.arg("-B").arg(format!("{}/python/{program}", env!("CARGO_MANIFEST_DIR")));
    command
}

fn transfer(verb: &str, folder: &Path, path: &str) {
    let mut command = script("azurite/blobs.py");
    command.args([AZURITE.text("address"), verb]).arg(folder).arg(format!("{}/{path}", AZURITE.text("container")));
    run(command, "").ended_with(0);
}

/// Runs a program of the readers on a fresh local copy of the lake at `path`.
pub(crate) fn run_on_copy(path: &str, program: &str, arguments: &[&str]) -> String {
    let copy = tempfile::tempdir().expect("a folder can be made");
    transfer("get", &copy.path().join(path), path);
    let mut command = script(program);
    command.args(arguments).env("SKEIN_TEST_HDFS_COPY", copy.path());
    run(command, "").ended_with(0).stdout
}

#[test]
fn a_table_is_migrated_rolled_back_and_migrated_again() {
    crate::life::a_table_lives_from_its_copy_to_its_handover(&Place::sqlite_on_azure(), &[]);
}

#[test]
fn a_table_is_copied_from_azure_to_azure_followed_verified_and_cut_over() {
    let place = Place::sqlite_on_azure();
    let table = format!("{}.t", place.database);
    let write_day = |day: &str, rows: u32| {
        let folder = format!("{}.db/t/dt=2024-01-{day}", place.database);
        let rows = format!("SELECT i AS id, md5(i::VARCHAR) AS title FROM range({rows}) t(i)");
        place.world.write(&[(&format!("{folder}/part-0"), &rows)]);
        transfer("put", &place.world.warehouse().join(&folder), &format!("legacy/{folder}"));
    };
    transfer("put", &place.world.warehouse(), "legacy");
    let warehouse =
        format!("wasbs://{}@{}.blob.core.windows.net/legacy", AZURITE.text("container"), AZURITE.text("account"));
    let source = json!({ "kind": "hive-files", "warehouse": warehouse, "storage": storage() });
    let legacy = Some(format!("    {source}\n"));
    let node = place.world.start_with(&Options { legacy, lake: Some(place.connection()), ..Options::default() });
    let rules =
        "approval: { required: false }\nfollow: { every: 1s, settle: 1s }\ncutover: { quiet: 1s, probation: 1s }";
    node.cli.apply(&policy("music", &table, rules));
    node.cli.expect(&table, "committed", "");

    write_day("02", 20);
    write_day("03", 100_000);
    until("the replaced and the new file are copied", || {
        (node.cli.show(&table)["row"]["follow"]["rows"] == 100_520).then_some(())
    });
    place.assert_agrees(&[]);
    node.cli.run(&["verify", &table]).ended_with(0);

    node.cli.run(&["cutover", "--policy", "music", "--yes"]).ended_with(3);
    write_day("04", 7);
    node.cli.run(&["cutover", "--policy", "music", "--yes", "--confirm"]).ended_with(0);
    place.assert_agrees(&[]);
    assert!(place.run("lake.py", &["eval", &table, "list(table.metadata.refs)"]).contains("skein-handover"));

    write_day("05", 1);
    until("the late write is alerted", || (node.cli.show(&table)["problem"]["code"] == "LATE_WRITE").then_some(()));
}
