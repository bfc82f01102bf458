//! A rolling upgrade from the release, and back: `tests/upgrade` builds the release and runs this.

use skein_tests::{Program, until};

use crate::support::{Fleet, Lake, Options, Scratch, number, policy};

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

#[test]
#[ignore = "it needs a released node: run tests/upgrade"]
fn a_released_fleet_is_upgraded_and_taken_back_under_load_and_loses_and_doubles_nothing() {
    let scratch = Scratch::new("upgrade");
    let lake = Lake::new(scratch.path());
    let options = Options::new(Program::ReleasedNode, 1, lake.connections());
    let mut fleet = Fleet::start(scratch.path(), NODES, options);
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
    assert_eq!(fleet.client().fleet()["format"], skein_protocol::wire::VERSION, "all nodes read it now");

    // The release has published these tables.
    fleet.nodes[0].cli().run(&["verify", "--policy", "round-1"]).ended_with(0);
    let files = skein_tests::contents(&lake.warehouse().join("round_1.db"));
    let (path, content) = files.iter().find(|(_, content)| content.starts_with(b"PAR1")).unwrap();
    std::fs::write(path.with_file_name("late"), content).unwrap();
    fleet.nodes[0].cli().run(&["sync", "--policy", "round-1", "--wait"]).ended_with(0);
    lake.agrees(&first);
}
