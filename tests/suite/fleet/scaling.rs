//! A fleet that starts and stops its own nodes.

use std::collections::BTreeSet;
use std::path::Path;

use rustix::process::{Pid, Signal, kill_process};
use skein_tests::{Program, sized, until};

use crate::support::{Client, Fleet, Group, Node, Options, PacedWorld, Random, Scratch, number, policy};

const LIMIT: u64 = 6;
/// With `BATCHES` of half a second: work for eight nodes within the four seconds that are wished.
const DATASETS: u32 = 16;
const BATCHES: u32 = 4;
const ROWS: u32 = 3;

/// Stops the first node in order, so that it stops the others, also when the test fails.
struct Elastic(Fleet);

impl Drop for Elastic {
    fn drop(&mut self) {
        self.0.nodes[0].terminate();
        self.0.nodes[0].ended();
    }
}

fn demand(client: &Client, key: &str) -> u64 {
    let demand = client.read("/v1/fleet/demand");
    assert!(demand["nodes"].as_u64() <= Some(LIMIT), "{demand}");
    demand[key].as_u64().expect("a number")
}

/// Signals one node of the pool that is not being drained; whether there was one.
fn signal_one(client: &Client, machines: &Path, random: &mut Random, signal: Signal) -> bool {
    let view = client.fleet();
    let working = view["nodes"]
        .as_array()
        .expect("a list")
        .iter()
        .filter(|row| row["standing"] == "active" && row["draining"] == false);
    let names: Vec<&str> = working.filter_map(|row| row["machine"].as_str()).collect();
    let Some(name) = names.get(random.below(names.len().max(1) as u64) as usize) else { return false };
    let pid = std::fs::read_to_string(machines.join(name).join("pid")).expect("it runs");
    kill_process(Pid::from_raw(pid.trim().parse().expect("a number")).expect("a process"), signal).is_ok()
}

/// In each round work comes in two waves. `SKEIN_FLEET_ROUNDS` asks for more rounds.
#[test]
fn one_node_grows_to_the_limit_commits_everything_once_and_shrinks_to_one() {
    let rounds = number("SKEIN_FLEET_ROUNDS", sized(1, 3));
    let (scratch, mut random) = (Scratch::new("scaling"), Random(21));
    let groups: Vec<Group> =
        (0..2 * rounds).map(|wave| Group::new(&format!("w{wave}"), DATASETS, BATCHES, 5.0)).collect();
    let (world, machines) = (PacedWorld::new(scratch.path(), 0.1, &groups), scratch.path().join("machines"));
    let sections = format!(
        "{}scaling: {{ maxNodes: {LIMIT}, finishWithin: 4s, startup: 1s, cooldown: 1s, provider: {{ kind: process, dir: {} }} }}\n",
        world.connections(),
        machines.display()
    );
    let mut fleet = Elastic(Fleet::start(scratch.path(), 1, Options::new(Program::PacedNode, 1, sections)));
    let client = fleet.0.client();
    for round in 0..rounds {
        let waves = [2 * round, 2 * round + 1].map(|wave| format!("w{wave}"));
        let apply = |wave: &str| client.apply(&policy(wave, &format!("paced.{wave}_*")), wave);
        apply(&waves[0]);
        until("the fleet is at its limit", || (demand(&client, "nodes") == LIMIT).then_some(()));
        let next_wave_after = random.below(u64::from(DATASETS)) + 1;
        until("some tables are committed", || (client.count(&waves[0], "committed") >= next_wave_after).then_some(()));
        apply(&waves[1]);
        let fault = ["a notice", "a kill", "the leader's kill", "none", "a kill"][round as usize % 5];
        match fault {
            "none" => {}
            "the leader's kill" => {
                fleet.0.nodes[0].kill();
                fleet.0.nodes[0].restart();
            }
            _ => {
                let signal = if fault == "a kill" { Signal::KILL } else { Signal::TERM };
                until("a node is signalled", || signal_one(&client, &machines, &mut random, signal).then_some(()));
            }
        }
        for wave in &waves {
            client.committed(wave, u64::from(DATASETS));
            client.assert_published_once(wave);
        }
        until("the pool is empty", || (demand(&client, "machines") == 0).then_some(()));
        let of_round = |dataset: &str| waves.iter().any(|wave| dataset.contains(&format!("{wave}_")));
        let begun: Vec<_> =
            world.done("begin_batch").into_iter().filter(|call| of_round(call.text("dataset"))).collect();
        let batches: BTreeSet<String> =
            begun.iter().map(|call| format!("{} {}", call.0["dataset"], call.0["batch"])).collect();
        println!("round {round}, {fault}: {} batches were begun {} times", batches.len(), begun.len());
        assert!(fault.contains("kill") || begun.len() == batches.len(), "a drain lost a batch");
    }
    until("no machine is left", || {
        std::fs::read_dir(&machines)
            .expect("a folder")
            .all(|entry| entry.expect("an entry").path().is_file())
            .then_some(())
    });
    world.assert_all_once((2 * rounds * DATASETS) as usize, (2 * rounds * DATASETS * BATCHES * ROWS) as usize);
}

#[test]
fn a_token_for_the_pool_admits_so_many_nodes_and_only_from_its_networks() {
    let scratch = Scratch::new("pool-token");
    let world = PacedWorld::new(scratch.path(), 1.0, &[]);
    let fleet = Fleet::start(scratch.path(), 1, Options::new(Program::PacedNode, 1, world.connections()));
    let spawn =
        |name: &str, token: &str| Node::spawn(scratch.path(), name, &fleet.config(1), Some((&fleet.endpoint(), token)));
    let refusal = |mut node: Node| {
        assert_eq!(node.ended(), Some(1));
        node.log()
    };
    let elsewhere = fleet.join_token(&["--pool", "2", "--from", "192.0.2.0/24"]);
    assert!(refusal(spawn("stranger", &elsewhere)).contains("expected 192.0.2.0/24"));
    let token = fleet.join_token(&["--pool", "2", "--from", "127.0.0.0/8"]);
    let mut admitted = [spawn("one", &token), spawn("two", &token)];
    admitted.iter_mut().for_each(Node::listens);
    assert!(refusal(spawn("three", &token)).contains("limit of 2"));
}
