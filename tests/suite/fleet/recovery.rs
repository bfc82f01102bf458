//! `docs/operate/backup.md`, executed: a lost quorum, and a restored backup.

use std::path::Path;

use skein_tests::{Program, commands, run, until};

use crate::support::{Client, Fleet, Lake, Node, Options, Scratch, policy};

const PAGE: &str = include_str!("../../../docs/operate/backup.md");

/// Runs the page's block that has `words`, on the machine of `node`.
fn by_the_page(root: &Path, node: &Node, words: &str) -> String {
    let block = commands(PAGE).into_iter().find(|block| block.contains(words)).expect("the page has it");
    let (mut shell, folder) = (node.cli().shell(block), root.join(&node.name));
    shell.current_dir(&folder).env("CONFIG", folder.join("node.yaml")).env("DATA", folder.join("data"));
    run(shell, "").ended_with(0).stdout
}

fn client_of(node: &Node) -> Client {
    Client::new(std::fs::read_to_string(node.token_file()).expect("it is readable").trim(), vec![node.api.clone()])
}

#[test]
fn three_voters_lose_two_disks_and_the_authority_and_every_table_is_published_once() {
    let scratch = Scratch::new("recovery");
    let (root, lake) = (scratch.path(), Lake::new(scratch.path()));
    let mut fleet = Fleet::start(root, 3, Options::new(Program::Node, 1, lake.connections()));
    let tables = lake.write("moving", 24);
    fleet.client().apply(&policy("moving", "moving.*"), "moving");
    let survivor = client_of(&fleet.nodes[2]);
    until("the survivor knows the policy", || survivor.get("/v1/policies/moving").ok());
    until("some are published", || (survivor.count("moving", "committed") >= 3).then_some(()));
    fleet.nodes.iter_mut().for_each(Node::kill);
    for lost in &fleet.nodes[..2] {
        std::fs::remove_dir_all(root.join(&lost.name).join("data")).unwrap();
    }
    std::fs::remove_file(fleet.nodes[2].data.join("ca.key")).unwrap();

    let said = by_the_page(root, &fleet.nodes[2], "recover");
    assert!(said.matches("is removed").count() == 2 && said.contains("new certificate authority"), "{said}");
    assert!(!by_the_page(root, &fleet.nodes[2], "recover").contains("is removed"), "it can be repeated");
    fleet.nodes[2].restart();
    let client = client_of(&fleet.nodes[2]);
    let joined: Vec<Node> = (3..5)
        .map(|place| {
            let token = by_the_page(root, &fleet.nodes[2], "fleet token");
            let token = token.split_whitespace().find(|word| word.starts_with("skein-join.")).unwrap();
            Node::start(
                root,
                &format!("node-{}", place + 1),
                &fleet.config(place),
                Some((&fleet.nodes[2].endpoint, token)),
            )
        })
        .collect();
    until("three vote again", || (client.fleet()["voters"].as_array()?.len() == 1 + joined.len()).then_some(()));

    // The survivor may have missed the last publications or documents, as the page says.
    until("all have come to rest", || {
        let rest: u64 = ["committed", "paused", "quarantined"].map(|phase| client.count("moving", phase)).iter().sum();
        (rest == 24).then_some(())
    });
    for row in client.migrations("moving").iter().filter(|row| row["phase"] != "committed") {
        let (table, is_forgotten) =
            (row["dataset"].as_str().unwrap(), row["problem"].as_str().unwrap().starts_with("TARGET_"));
        assert!(is_forgotten || said.contains(table), "{row:#}");
        if !is_forgotten {
            fleet.nodes[2].cli().act("retry", table);
        }
    }
    lake.agrees(&tables);
    assert!(client.read("/v1/audit?actor=skein-node%20recover").to_string().contains("the quorum was lost"));
}

#[test]
fn a_restored_backup_leaves_the_tables_that_were_published_after_it_as_they_are() {
    let scratch = Scratch::new("backup");
    let (root, lake) = (scratch.path(), Lake::new(scratch.path()));
    let mut fleet = Fleet::start(root, 1, Options::new(Program::Node, 1, lake.connections()));
    let (tables, node) = (lake.write("later", 3), &mut fleet.nodes[0]);
    node.cli().apply(&policy("later", "later.*").replace("required: false", "required: true"));
    node.kill();
    by_the_page(root, node, "tar -czf");
    let publish = |node: &mut Node| {
        node.restart();
        node.cli().run(&["approve", "--policy", "later", "--yes"]).ended_with(0);
        node.cli().rest();
    };
    publish(node);
    client_of(node).committed("later", 3);
    node.kill();
    std::fs::remove_dir_all(root.join("node-1/data")).unwrap();

    by_the_page(root, node, "tar -xzf");
    by_the_page(root, node, "recover");
    publish(node);
    for table in &tables {
        let (phase, code) = node.cli().outcome(table);
        assert!(phase != "committed" && PAGE.contains(&format!("`{code}`")), "{:#}", node.cli().show(table));
    }
    // Ending them cleans up their files, among which are those of the published tables.
    node.cli().run(&["cancel", "--policy", "later", "--yes"]);
    until("the node is idle", || (node.cli().status()["slotsBusy"] == 0).then_some(()));
    node.terminate();
    assert_eq!(node.ended(), Some(0));
    lake.agrees(&tables);
}

#[test]
fn a_voter_that_missed_its_removal_erases_the_authoritys_key_and_exits() {
    let scratch = Scratch::new("removed");
    let lake = Lake::new(scratch.path());
    let mut fleet = Fleet::start(scratch.path(), 3, Options::new(Program::Node, 1, lake.connections()));
    let key = fleet.nodes[2].data.join("ca.key");
    until("the third node votes", || key.exists().then_some(()));
    fleet.healthy();
    let client = fleet.client().among(0..2);
    fleet.nodes[2].freeze();
    until("its session has expired", || (fleet.row(&client, 2)?["standing"] == "expired").then_some(()));
    let id = fleet.nodes[2].id.to_string();
    fleet.nodes[0].cli().run(&["node", "remove", &id, "--yes"]).ended_with(0);
    fleet.nodes[2].thaw();
    assert_eq!(fleet.nodes[2].ended(), Some(1));
    assert!(!key.exists());
}
