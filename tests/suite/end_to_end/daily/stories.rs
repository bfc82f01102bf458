//! Three people and the number of commands that each needs. After the first, each command is one that Skein suggested.

use skein_tests::{Cli, World, policy};

use super::terminal::Terminal;

const SONGS: &str = "SELECT i AS id, 'song ' || i AS title FROM range(500) t(i)";

fn world() -> World {
    let world = World::with(&[("music.db/songs/part-0", SONGS)]);
    std::fs::write(world.root().join("my policy.yaml"), policy("music", "music.songs", "")).expect("it can be written");
    world
}

#[test]
fn a_platform_engineer_gets_from_a_new_node_to_a_team_that_serves_itself_in_four_commands() {
    let world = world();
    let node = world.start();
    let mut engineer = Terminal::new(&node.cli, world.root());
    engineer.enter("skein connections check legacy", 0).shows("ok");
    engineer.follow("list its tables", 0).shows("music.songs");
    engineer.enter("skein token create anna --role operator --role approver --team team-music > anna", 0);
    engineer.enter("skein whoami --token-file anna", 0).shows("anna").shows("team-music");
    assert_eq!(engineer.commands, 4);
}

#[test]
fn a_data_owner_submits_in_three_commands_and_has_the_table_in_six() {
    let world = world();
    let node = world.start();
    let create = ["token", "create", "anna", "--role", "operator", "--role", "approver", "--team", "team-music"];
    let token = world.root().join("anna");
    std::fs::write(&token, node.cli.run(&create).ended_with(0).stdout).expect("it can be written");
    let mut owner = Terminal::new(&Cli { token_file: Some(token), ..node.cli.clone() }, world.root());
    owner.enter("skein lint 'my policy.yaml'", 0).shows("is valid");
    owner.follow("see what it would do", 2).shows("1 table to migrate");
    owner.follow("submit", 3).shows("music.songs waits for an approval");
    assert_eq!(owner.commands, 3);
    owner.follow("review the plan", 0).shows("music.songs");
    owner.follow("approve", 0).shows("done for 1 table");
    owner.follow("follow", 0).shows("1 of 1 table published").shows("500");
    assert_eq!(owner.suggested("cut over"), "skein cutover music.songs");
    assert_eq!(owner.commands, 6);
}

#[test]
fn an_operator_gets_from_the_status_to_the_cause_of_a_quarantine_in_two_commands_and_mends_it_in_four() {
    let world = world();
    let files: Vec<_> = (0..7).map(|number| world.warehouse().join(format!("night.db/t{number}/part-0"))).collect();
    for file in &files {
        std::fs::create_dir_all(file.with_file_name("")).expect("a folder can be made");
        std::fs::write(file, b"PAR1 and then nothing that belongs to it").expect("it can be written");
    }
    let node = world.start();
    node.cli.apply(&policy("night", "night.*", "approval: { required: false }"));
    let mut operator = Terminal::new(&node.cli, world.root());
    operator.enter("skein status", 0).shows("7 quarantined with FILE_DAMAGED");
    operator.follow("see the problem", 0).shows("night.t6").shows("part-0");
    assert_eq!((operator.commands, operator.count("to do")), (2, 1), "one cause is told once");

    for file in &files {
        std::fs::copy(world.warehouse().join("music.db/songs/part-0"), file).expect("it can be restored");
    }
    operator.confirm("retry").follow("follow", 0).shows("7 of 7 tables published");
    assert_eq!(operator.commands, 4);
}

#[test]
fn an_operator_gets_from_the_status_to_the_cause_of_a_pause_in_two_commands() {
    let world = world();
    let node = world.start();
    node.cli.apply(&policy("music", "music.songs", ""));
    let folder = world.warehouse().join("music.db/songs");
    std::fs::copy(folder.join("part-0"), folder.join("late-arrival")).expect("it can be copied");
    node.cli.approve("music.songs");
    // Suggestions carry the options that found the node.
    let mut operator = Terminal::new(&Cli::alone(), world.root());
    operator.enter(&format!("skein status --server {} --token-file node/token", node.cli.server), 0);
    operator.shows("1 paused with SOURCE_CHANGED").follow("see the problem", 0).shows("late-arrival");
    assert_eq!(operator.commands, 2);
    operator.follow("retry", 0).shows("done for 1 table");
}
