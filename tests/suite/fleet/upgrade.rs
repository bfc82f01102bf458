//! A rolling upgrade from the release, and back: `tests/upgrade` builds the release and runs this.

use skein_tests::{Program, until};

use crate::support::{Config, Fleet, Lake, Options, Scratch, number, policy};

const NODES: usize = 3;

/// Which node starts with which program, one after the other. All rounds but the last come back to where they began.
fn steps(round: u32, last: bool) -> Vec<(usize, Program)> {
    let order = (0..NODES).map(|place| (place + round as usize) % NODES);
    if last {
        return order.map(|place| (place, Program::Node)).collect();
    }
    let there: Vec<usize> = order.take(NODES - 1).collect();
    let back = there.iter().map(|place| (*place, Program::ReleasedNode));
    there.iter().map(|place| (*place, Program::Node)).chain(back).collect()
}

/// Released nodes whose files differ in nothing that affects a result.
fn released_options(lake: &Lake) -> Options {
    fn adjust(place: usize, config: &mut Config) {
        config.slots = 1 + place;
        // The connections are folders, so nothing is ever sent to this endpoint.
        let keys = format!("aws_access_key_id: key-of-node-{place}, aws_secret_access_key: secret-of-node-{place}");
        let storage = format!("    storage: {{ {keys}, aws_endpoint: 'https://127.0.0.1:9' }}\n    kind:");
        config.connections = config.connections.replace("    kind:", &storage);
    }
    Options { adjust, ..Options::new(Program::ReleasedNode, 1, lake.connections()) }
}

/// The check fails for a node that differs from the fleet, or that has not declared its connections.
fn assert_all_qualify(fleet: &Fleet) {
    for connection in ["legacy", "lake"] {
        let check = fleet.nodes[0].cli().document(&["connections", "check", connection]);
        let steps = check.as_array().expect("it has steps");
        let matching = steps
            .iter()
            .filter(|step| step["step"] == "definition" && step["subject"] == connection && step["result"] == "ok");
        assert_eq!(matching.count(), NODES, "{check:#}");
    }
    fleet.healthy();
}

#[test]
#[ignore = "it needs a released node: run tests/upgrade"]
fn a_released_fleet_is_upgraded_and_taken_back_under_load_and_loses_and_doubles_nothing() {
    let scratch = Scratch::new("upgrade");
    let lake = Lake::new(scratch.path());
    let mut fleet = Fleet::start(scratch.path(), NODES, released_options(&lake));
    let (rounds, datasets) = (number("SKEIN_FLEET_ROUNDS", 3), number("SKEIN_FLEET_DATASETS", 250));
    println!("| round | node, program, how the one before ended, committed by then |\n|---|---|");
    let mut first = Vec::new();
    for round in 1..=rounds {
        let name = format!("round-{round}");
        let tables = lake.write(&format!("round_{round}"), datasets);
        fleet.client().apply(&policy(&name, &format!("round_{round}.*")), &name);
        let steps = steps(round, round == rounds);
        let mut told = Vec::new();
        for (number, (place, program)) in (1_u64..).zip(&steps) {
            let wanted = u64::from(datasets) * number / (steps.len() as u64 + 2);
            until("enough is committed", || (fleet.client().count(&name, "committed") >= wanted).then_some(()));
            let node = &mut fleet.nodes[*place];
            let killed = (number + u64::from(round)).is_multiple_of(2);
            if killed {
                node.kill();
            } else {
                node.terminate();
                assert_eq!(node.ended(), Some(0), "{} ends well", node.name);
            }
            node.restart_as(*program);
            fleet.active(NODES);
            let by_then = fleet.client().count(&name, "committed");
            told.push(format!("{place} {program:?} {} {by_then}", if killed { "killed" } else { "stopped" }));
        }
        println!("| {round} | {} |", told.join("; "));
        let client = fleet.client();
        client.committed(&name, u64::from(datasets));
        client.assert_published_once(&name);
        lake.agrees(&tables);
        if round == 1 {
            first = tables;
        }
        fleet.assert_agreement();
        for earlier in 1..=round {
            assert_eq!(client.count(&format!("round-{earlier}"), "committed"), u64::from(datasets), "nothing is lost");
        }
    }
    assert_eq!(fleet.client().fleet()["format"], skein_wire::VERSION, "all nodes read it now");
    assert_all_qualify(&fleet);

    // The release has published these tables.
    fleet.nodes[0].cli().run(&["verify", "--policy", "round-1"]).ended_with(0);
    let files = skein_tests::contents(&lake.warehouse().join("round_1.db"));
    let (path, content) = files.iter().find(|(_, content)| content.starts_with(b"PAR1")).unwrap();
    std::fs::write(path.with_file_name("late"), content).unwrap();
    fleet.nodes[0].cli().run(&["sync", "--policy", "round-1", "--wait"]).ended_with(0);
    lake.agrees(&first);
}

/// The first format whose nodes follow tables and hand them over.
const WITH_ROUNDS: u64 = 7;

#[test]
#[ignore = "it needs a released node: run tests/upgrade"]
fn rounds_and_a_cutover_go_on_through_an_upgrade_and_every_released_table_gets_its_whole_life() {
    let scratch = Scratch::new("upgrade-rounds");
    let lake = Lake::new(scratch.path());
    let mut fleet = Fleet::start(scratch.path(), NODES, released_options(&lake));
    if fleet.client().fleet()["format"].as_u64() < Some(WITH_ROUNDS) {
        return println!("this release has no rounds");
    }
    let cli = fleet.nodes[0].cli();
    let run = |verb: &str, name: &str, more: &[&str]| cli.run(&[&[verb, "--policy", name], more].concat());
    // Scripts keep the released command line during the upgrade, and for a while after it.
    let run_released = |verb: &str, name: &str, flag: &str| cli.run_released(&[verb, "--policy", name, flag]);
    let publish = |name: &str, target: &str, more: &str| {
        let tables = lake.write(name, 2);
        let document =
            policy(name, &format!("{name}.*")).replace("connection: lake", &format!("connection: lake{target}"));
        fleet.client().apply(&format!("{document}  {more}\n"), name);
        fleet.client().committed(name, if name == "merged" { 1 } else { 2 });
        tables
    };
    let quickly = "follow: { every: 1s, settle: 1s }\n  cutover: { quiet: 1s }";
    let (followed, leaving) = (publish("followed", "", quickly), publish("leaving", "", quickly));
    let mut others = publish("base", "", "");
    publish("merged", ", name: merged.all", "strategy: merge");
    publish("upserted", ", name: 'base.{table}', ifExists: upsert, upsert: { key: [id] }", "");
    publish("rejecting", "", "validate: { rows: [{ sql: id % 10 <> 0 }] }\n  rejects: { maxPercent: 50 }");
    run_released("cutover", "leaving", "--yes").ended_with(3);
    let write_late = |database: &str, name: &str| {
        let folder = lake.warehouse().join(format!("{database}.db/t_0000"));
        std::fs::copy(folder.join("part-0"), folder.join(".late")).unwrap();
        std::fs::rename(folder.join(".late"), folder.join(name)).unwrap();
    };

    for (number, (place, program)) in steps(1, false).into_iter().chain(steps(1, true)).enumerate() {
        write_late("followed", &format!("late-{number}"));
        write_late("leaving", &format!("late-{number}"));
        fleet.nodes[place].kill();
        fleet.nodes[place].restart_as(program);
        fleet.active(NODES);
        run_released("sync", "followed", "--wait").ended_with(0);
    }
    run_released("cutover", "leaving", "--confirm").ended_with(0);
    until("all nodes read the newest format", || {
        (fleet.client().fleet()["format"] == skein_wire::VERSION).then_some(())
    });
    for name in ["merged", "upserted", "rejecting"] {
        run("verify", name, &[]).ended_with(0);
        write_late(name, "late");
        // The late file repeats rows, and an upsert keeps one for each key.
        run("verify", name, &[]).ended_with(if name == "upserted" { 0 } else { 3 });
        run("sync", name, &["--wait"]).ended_with(0);
        run("verify", name, &[]).ended_with(0);
    }
    // The upsert's rows equal those that it displaced.
    others.extend(followed.into_iter().chain(leaving));
    lake.agrees(&others);
    assert_all_qualify(&fleet);
    fleet.assert_agreement();
}

/// What the scripts of a release run. `POLICY` stands for the file of a policy that is not applied.
const RELEASED_COMMANDS: [&str; 27] = [
    "plan POLICY",
    "plan POLICY --dataset large.large",
    "status",
    "list",
    "list --facets",
    "policies",
    "approvals",
    "cutovers",
    "cutovers 1",
    "fleet show",
    "node list",
    "whoami",
    "events",
    "audit list",
    "audit export",
    "audit verify",
    "show gaps.t",
    "show large.large --plan",
    "show kinds.csv --plan",
    "show kinds.ids --plan",
    "report",
    "report gaps.t",
    "report leaving.t_0000",
    "anomalies gaps.t",
    "rounds leaving.t_0000",
    "verify gaps.t",
    "retire leaving.t_0000 --dry-run",
];

/// Tables whose plans and reports have values that release 0.3 does not know.
fn write_tables_with_new_values(lake: &Lake) {
    lake.write_large("large", 2, 300_000);
    let day = |day| {
        (format!("gaps.db/t/dt=2026-01-{day:02}/f"), format!("SELECT {day} * 100 + i AS id FROM range(100) t(i)"))
    };
    let ids = ("kinds.db/ids/f".to_owned(), "SELECT [uuid()] AS ids, TIME '12:00:00' AS noon".to_owned());
    lake.write_files((1..=31).filter(|day| *day != 28).map(day).chain([ids]));
    let csv = lake.warehouse().join("kinds.db/csv");
    std::fs::create_dir_all(&csv).expect("a folder can be made");
    std::fs::write(csv.join("f.csv"), "id,title\n1,a\n2,b\n").expect("it can be written");
}

#[test]
#[ignore = "it needs a released command line: run tests/upgrade"]
fn a_released_command_line_works_with_this_node() {
    let scratch = Scratch::new("upgrade-client");
    let lake = Lake::new(scratch.path());
    let fleet = Fleet::start(scratch.path(), 1, Options::new(Program::Node, 2, lake.connections()));
    let cli = fleet.nodes[0].cli();
    write_tables_with_new_values(&lake);
    lake.write("leaving", 1);
    let file = |name: &str, document: String| {
        let path = scratch.path().join(format!("{name}.yaml"));
        std::fs::write(&path, document).unwrap();
        path.display().to_string()
    };
    let waiting = |name: &str, include: &str| policy(name, include).replace("required: false", "required: true");
    let sorted =
        |name| waiting(name, "large.*").replace("connection: lake", "connection: lake, sortBy: [{ column: id }]");
    let with_uuids = "connection: legacy, read: [{ datasets: [kinds.ids], fileTypes: true }]";
    let policies = [
        ("gaps", policy("gaps", "gaps.*"), 0),
        (
            "leaving",
            policy("leaving", "leaving.*") + "  follow: { every: 1s, settle: 1s }\n  cutover: { quiet: 1s }\n",
            0,
        ),
        ("kinds", waiting("kinds", "kinds.*").replace("connection: legacy", with_uuids), 3),
        ("large", sorted("large"), 3),
    ];
    for (name, document, code) in policies {
        cli.run_released(&["apply", &file(name, document), "--wait"]).ended_with(code);
    }
    cli.run_released(&["approve", "--policy", "kinds", "--yes"]).ended_with(0);
    cli.run_released(&["wait", "kinds"]).ended_with(0);
    cli.run_released(&["cutover", "--policy", "leaving", "--yes"]).ended_with(3);
    cli.run_released(&["cutover", "--policy", "leaving", "--confirm"]).ended_with(0);

    let unapplied =
        file("unapplied", sorted("other").replace("connection: lake", "connection: lake, name: 'other.{table}'"));
    let mut answers = String::new();
    for command in RELEASED_COMMANDS {
        for format in ["table", "json"] {
            let mut words: Vec<&str> =
                command.split(' ').map(|word| if word == "POLICY" { &unapplied } else { word }).collect();
            words.extend(["-o", format]);
            let today = cli.run(&words).ended_with(if command.starts_with("plan") { 2 } else { 0 });
            let released = cli.run_released(&words);
            assert_eq!(released.code, today.code, "{words:?}: {released:?}");
            answers.push_str(&today.stdout);
        }
    }
    for value in [r#""kind": "pack""#, r#""statistic": "missing""#, r#""kind": "plain""#, "array<uuid>", r#""time""#] {
        assert!(answers.contains(value), "no answer had {value}");
    }
    for table in ["large.large", "kinds.csv", "kinds.ids"] {
        let hash = cli.document(&["show", table, "--plan"])["hash"].clone();
        let shown = cli.run_released(&["show", table, "--plan"]).ended_with(0);
        assert!(shown.stdout.contains(hash.as_str().unwrap()), "the hash of {table} is not shown: {shown:?}");
    }

    // A script passes on the hash that the released command line has computed itself.
    lake.write("reviewed", 1);
    cli.run_released(&["apply", &file("reviewed", waiting("reviewed", "reviewed.*")), "--wait"]).ended_with(3);
    let shown = cli.run_released(&["show", "reviewed.t_0000", "--plan"]).ended_with(0);
    let printed = shown.stdout.lines().find_map(|line| line.strip_prefix("plan ")).unwrap().trim();
    cli.run_released(&["approve", "reviewed.t_0000", "--plan", printed]).ended_with(0);
    cli.run_released(&["wait", "reviewed"]).ended_with(0);
}
