//! The log of a failed table outlives the node that wrote it.

use skein_tests::{Program, until};

use crate::support::{Fleet, Lake, Options, Scratch, policy};

const TABLES: u64 = 12;

#[test]
fn a_failed_tables_warnings_survive_the_kill_and_the_removal_of_their_node_and_a_restart() {
    let scratch = Scratch::new("logs");
    let lake = Lake::new(scratch.path());
    for table in 0..TABLES {
        let folder = lake.warehouse().join(format!("music.db/t_{table}"));
        std::fs::create_dir_all(&folder).expect("it can be made");
        std::fs::write(folder.join("part-0.parquet"), "PAR1, and the rest is missing").expect("it can be written");
    }
    let mut fleet = Fleet::start(scratch.path(), 3, Options::new(Program::Node, 1, lake.connections()));
    let client = fleet.client().among(0..1);
    let names = until("the three nodes of one host have three names", || {
        let name = |place| Some(fleet.row(&client, place)?["name"].as_str()?.to_owned());
        let [first, second, third] = [name(0)?, name(1)?, name(2)?];
        (first != second && second != third && first != third).then_some([first, second, third])
    });
    client.apply(&policy("music", "music.*"), "music");
    until("every table is quarantined", || (client.count("music", "quarantined") == TABLES).then_some(()));
    let quarantines = |table: &str| {
        let log = client.read(&format!("/v1/migrations/{table}/logs?warnings=true"));
        let lines = log["lines"].as_array().expect("a list").iter();
        lines.filter(|line| line["text"].to_string().contains("quarantined")).cloned().collect::<Vec<_>>()
    };
    let (table, lines) = until("another node than the first has logged a quarantine", || {
        (0..TABLES).find_map(|number| {
            let table = format!("music.t_{number}");
            let lines = quarantines(&table);
            (lines.first()?["node"] != fleet.nodes[0].id).then_some((table, lines))
        })
    });
    assert_eq!(lines.len(), 1, "{lines:?}");
    let writer = lines[0]["node"].as_u64().expect("an id");
    let place = fleet.place(writer);
    until("the line is shown while its node does not answer", || {
        fleet.nodes[place].freeze();
        let shown = quarantines(&table);
        fleet.nodes[place].thaw();
        (shown == lines).then_some(())
    });

    fleet.nodes[place].kill();
    until("its session has expired", || (fleet.row(&client, place)?["standing"] == "expired").then_some(()));
    fleet.nodes[0].cli().run(&["node", "remove", &names[place], "--yes"]).ended_with(0);
    fleet.nodes[0].kill();
    fleet.nodes[0].restart();
    until("the restarted node shows the line", || (quarantines(&table) == lines).then_some(()));
    let printed = fleet.nodes[0].cli().run(&["logs", &table, "--warnings"]).ended_with(0).stdout;
    assert!(printed.contains(&format!("node {} ", names[place])) && printed.contains("FILE_DAMAGED"), "{printed}");
}
