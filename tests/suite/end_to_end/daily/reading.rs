//! What the command line prints reads at a glance: it fits, says when there is nothing, and tells a reason once.

use skein_tests::{Cli, Node, Options, World, configuration, free_address, policy};

use super::terminal::Terminal;

const ROWS: &str = "SELECT i AS id FROM range(50) t(i)";

#[test]
fn every_help_fits_and_has_the_global_options_apart() {
    let (cli, mut open) = (Cli::alone(), vec![String::new()]);
    while let Some(command) = open.pop() {
        let asking = if command.is_empty() { "--verbose help".to_owned() } else { format!("{command} --help") };
        let help = cli.run(&asking.split_whitespace().collect::<Vec<_>>()).ended_with(0).stdout;
        assert!(help.lines().all(|line| line.chars().count() <= 100), "{help}");
        let (own, global) = help.split_once("\nGlobal options:\n").unwrap_or_else(|| panic!("{help}"));
        for option in ["--server <", "--token-file <", "--ca-file <", "--token <", "--output <"] {
            assert!(global.contains(option) && !own.contains(option), "{option}: {help}");
        }
        let commands = own.lines().skip_while(|line| *line != "Commands:").skip(1).take_while(|line| !line.is_empty());
        let names = commands
            .filter_map(|line| line.strip_prefix("  ")?.split(' ').next())
            .filter(|name| !["", "help"].contains(name));
        open.extend(names.map(|name| format!("{command} {name}")));
    }
}

#[test]
fn the_help_lists_about_thirty_commands() {
    let help = Cli::alone().run(&["help"]).ended_with(0).stdout;
    let list = help.lines().skip_while(|line| *line != "Commands:").take_while(|line| !line.is_empty());
    let commands = list.filter(|line| line.starts_with("  ") && !line.starts_with("   ")).count();
    assert!((25..=33).contains(&commands), "{help}");
}

#[test]
fn empty_lists_say_so_and_print_nothing_for_a_pipe() {
    let world = World::empty();
    let node = world.start();
    for list in ["list", "policies", "approvals", "quarantine list", "quarantine causes", "view list", "fleet tokens"] {
        let answer = node.cli.run(&list.split(' ').collect::<Vec<_>>()).ended_with(0);
        assert!(answer.stdout.is_empty() && answer.stderr.contains("none yet"), "{list}: {answer:?}");
    }
    let mut person = Terminal::new(&node.cli, world.root());
    person.enter("skein list --team nobody", 0).shows("none match");
    let manual = person.enter("skein status", 0).shows("none yet").suggested("first table");
    person.enter(&format!("{manual} | head -1"), 0).shows("Tutorial");
}

#[test]
fn long_names_stay_whole_and_everything_else_fits() {
    let long = "listening_history_by_country_and_device_2019_to_2024";
    let world = World::with(&[(&format!("music.db/{long}/part-0"), ROWS), ("music.db/short/part-0", ROWS)]);
    let node = world.start();
    let text = policy("all-the-tables-of-the-music-department", "music.*", "");
    std::fs::write(world.root().join("policy.yaml"), &text).expect("it can be written");
    let mut person = Terminal::new(&node.cli, world.root());
    person.enter("skein plan policy.yaml", 2).shows(long);
    assert_eq!(person.count("copied without changes"), 1, "one diff is shown once");
    node.cli.apply(&text);
    person.enter("skein approvals", 0).shows(long);
    node.cli.migrate(&text);
    for command in ["list", &format!("show music.{long}"), &format!("report music.{long} --batches"), "events"] {
        person.enter(&format!("skein {command}"), 0).shows(long);
    }
    let others =
        ["status", "policies", "report", "audit list", "node list", "fleet show", "fleet demand", "token list"];
    for command in others.into_iter().chain(["connections", "logs music.short", "docs", "explain DIFFERENCE"]) {
        person.enter(&format!("skein {command}"), 0);
    }
    person.enter(&format!("skein resume music.short music.{long} --yes"), 1).shows("2 refused with WRONG_PHASE");
    let for_programs = node.cli.run(&["wait", "all-the-tables-of-the-music-department", "-o", "json"]).ended_with(0);
    assert!(!for_programs.stderr.contains("next:"), "{for_programs:?}");
}

#[test]
fn a_node_is_shown_and_found_by_its_name() {
    let world = World::with(&[("music.db/short/part-0", ROWS)]);
    let (config, listen) = (world.root().join("named.yaml"), free_address());
    let options = Options::default();
    let text = configuration(world.root(), &listen, &options).replacen("node:\n", "node:\n  name: north\n", 1);
    std::fs::write(&config, text).expect("it can be written");
    let mut node = Node::spawn_configured(&config, &listen, &world.root().join("node"), &options);
    node.wait_until_ready();
    node.cli.migrate(&policy("music", "music.*", ""));
    let mut person = Terminal::new(&node.cli, world.root());
    for command in
        ["status -v", "node list", "fleet show", "show music.short -v", "node show north", "node drain north"]
    {
        person.enter(&format!("skein {command}"), 0).shows("north");
    }
    person.enter("skein list --owner north", 0).shows("music.short");
    person.enter("skein node show south", 1).shows("NOT_FOUND");
}
