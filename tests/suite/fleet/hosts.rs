//! Nodes on hosts with their own addresses and mounts. pyiceberg and DuckDB read the tables from outside of all hosts.

use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use serde_json::{Value, json};
use skein_tests::{Program, run, until};

use crate::support::{Fleet, Lake, Networks, Node, Options, Scratch, in_a_world_of_its_own, policy};

const TABLES: u64 = 6;
const ROWS_PER_DAY: u64 = 10;

#[test]
fn tables_stay_right_beside_a_host_with_its_own_lake_a_read_only_lake_or_a_stale_source() {
    let name = "hosts::tables_stay_right_beside_a_host_with_its_own_lake_a_read_only_lake_or_a_stale_source";
    in_a_world_of_its_own(name, || {
        let mut site = Site::start(2);
        site.join_a_host_with_its_own_lake();
        site.make_one_hosts_lake_read_only();
        site.give_one_host_copies_of_tables();
    });
}

#[test]
fn a_fleet_survives_the_loss_of_its_founder_new_addresses_and_a_restored_folder() {
    let name = "hosts::a_fleet_survives_the_loss_of_its_founder_new_addresses_and_a_restored_folder";
    in_a_world_of_its_own(name, || {
        let mut site = Site::start(3);
        site.follow_tables();
        site.replace_the_founder();
        site.change_all_addresses(10);
        site.restore_a_folder();
        // Nodes that advertise IP addresses find each other through the name of one member.
        for node in &mut site.fleet.nodes {
            node.config.advertises_name = false;
            node.config.launcher.extend(["env", "SKEIN_JOIN=node-1:7401"].map(str::to_owned));
        }
        // The first change still finds the names in the ledger.
        site.change_all_addresses(20);
        site.change_all_addresses(30);
        site.add_day();
        site.assert_in_sync();
        site.fleet.assert_agreement();
    });
}

#[test]
fn rows_are_replaced_only_once_the_other_member_is_back() {
    in_a_world_of_its_own("hosts::rows_are_replaced_only_once_the_other_member_is_back", || {
        let mut site = Site::start(2);
        site.follow_tables();
        site.assert_in_sync();
        site.fleet.nodes[1].kill();
        let file = ("db.db/t0/dt=day1/f".to_owned(), "SELECT i AS id FROM range(11) t(i)".to_owned());
        site.lake.write_files(std::iter::once(file));
        let has_new_rows = |site: &Site| site.tables().iter().any(|row| row["follow"]["rows"] == 11);
        let problem = until("the table names the missing node", || {
            let problem = site.fleet.nodes[0].cli().show("db.t0")["problem"].to_string();
            problem.contains("node-2 is down").then_some(problem)
        });
        assert!(problem.contains("skein node remove"), "{problem}");
        let trouble = site.fleet.nodes[0].cli().status()["trouble"].to_string();
        assert!(trouble.contains("no second node"), "{trouble}");
        assert!(!has_new_rows(&site));

        site.fleet.nodes[1].restart();
        until("the rows are replaced", || has_new_rows(&site).then_some(()));
    });
}

/// Three hosts that share a warehouse and a lake.
struct Site {
    fleet: Fleet,
    networks: Networks,
    lake: Lake,
    days: u64,
    scratch: Scratch,
}

fn shell(script: &str) {
    let mut command = Command::new("sh");
    command.args(["-c", script]);
    run(command, "").ended_with(0);
}

impl Site {
    fn start(nodes: usize) -> Self {
        let scratch = Scratch::new("hosts");
        let lake = Lake::new(scratch.path());
        let networks = Networks::new(3, 0);
        let mut options = Options::new(Program::Node, 1, lake.connections());
        options.places = networks.places(3);
        options.adjust = |_, config| config.advertises_name = true;
        networks.publish_names(&Vec::from_iter(options.places.iter().map(|(address, _)| address.clone())));
        let fleet = Fleet::start(scratch.path(), nodes, options);
        Self { fleet, networks, lake, days: 0, scratch }
    }

    /// A path below the test's folder, quoted for a shell.
    fn path(&self, relative: &str) -> String {
        format!("'{}'", self.scratch.path().join(relative).display())
    }

    fn add_day(&mut self) {
        self.days += 1;
        let day = self.days;
        self.lake.write_files((0..TABLES).map(|table| {
            let sql = format!("SELECT {table} * 1000 + {day} * 100 + i AS id FROM range({ROWS_PER_DAY}) t(i)");
            (format!("db.db/t{table}/dt=day{day}/f"), sql)
        }));
    }

    fn follow_tables(&mut self) {
        self.add_day();
        self.fleet.client().apply(&(policy("p", "db.*") + "  follow: { every: 2s, settle: 1s }\n"), "p");
    }

    fn tables(&self) -> Vec<Value> {
        self.fleet.client().migrations("p")
    }

    #[track_caller]
    fn assert_in_sync(&self) {
        until("every table has all days", || {
            let complete = self.tables().iter().filter(|row| row["follow"]["rows"] == self.days * ROWS_PER_DAY).count();
            (complete as u64 == TABLES).then_some(())
        });
        self.lake.agrees(&Vec::from_iter((0..TABLES).map(|table| format!("db.t{table}"))));
    }

    /// The owner of `db.t0`.
    fn owner(&self) -> usize {
        let tables = self.tables();
        let row = tables.iter().find(|row| row["dataset"] == "db.t0").expect("it is followed");
        self.fleet.place(row["owner"].as_u64().expect("it has an owner"))
    }

    /// Another node names the host in its status and in the check of the lake, and the host owns no table.
    #[track_caller]
    fn assert_left_out(&self, place: usize) {
        let node = &self.fleet.nodes[place];
        let cli = self.fleet.nodes[(place + 1) % 3].cli();
        until("the status names the host and the connection", || {
            let status = cli.status();
            let trouble = status["trouble"].as_str()?;
            (trouble.contains(&node.name) && trouble.contains("connection lake")).then_some(())
        });
        until("the host owns no table", || self.tables().iter().all(|row| row["owner"] != node.id).then_some(()));
        let check = cli.run(&["connections", "check", "lake", "-o", "json"]).ended_with(1).json();
        let steps = check.as_array().expect("it has steps");
        let mut failed: Vec<&Value> =
            steps.iter().filter(|step| step["result"] == "failed").map(|step| &step["node"]).collect();
        failed.dedup();
        assert_eq!(failed, [&json!(node.name)], "{check:#}");
    }

    fn join_a_host_with_its_own_lake(&mut self) {
        let [lake, catalog, own] = ["lake", "catalog", "own"].map(|folder| self.path(folder));
        // An empty folder could pass for a disk that is not mounted.
        shell(&format!("touch {lake}/README {catalog}/README && mkdir {own} && cp -a {lake} {catalog} {own}"));
        let mounts = format!("mount --bind {own}/lake {lake} && mount --bind {own}/catalog {catalog} && exec \"$@\"");
        let mut config = self.fleet.config(2);
        config.launcher.extend(["sh", "-c", &mounts, "sh"].map(str::to_owned));
        let token = self.fleet.join_token(&[]);
        self.fleet.nodes.push(Node::start(self.scratch.path(), "node-3", &config, Some(("node-1:7401", &token))));
        self.fleet.active(3);

        self.follow_tables();
        self.assert_in_sync();
        let files = skein_tests::contents(&self.scratch.path().join("own/lake"));
        assert_eq!(files.len(), 1, "the host has written to its own lake");
        self.assert_left_out(2);

        self.fleet.nodes[2].kill();
        self.fleet.nodes[2].config = self.fleet.config(2);
        self.fleet.nodes[2].restart();
        self.fleet.healthy();
    }

    fn make_one_hosts_lake_read_only(&mut self) {
        shell(&format!("cp -a {} {}", self.path("legacy/warehouse/db.db/t0"), self.path("first-day")));
        let lake = self.path("lake");
        let sick = self.owner();
        self.fleet.nodes[sick].on_its_host(&format!("mount --bind -o ro {lake} {lake}"));
        self.add_day();
        self.assert_in_sync();
        self.assert_left_out(sick);

        self.fleet.nodes[sick].on_its_host(&format!("mount -o remount,bind,rw {lake}"));
        self.fleet.healthy();
    }

    /// A host sees only the first day of one source, and must not remove the second. It also has a copy of one target's folder,
    /// and a commit there would make that table unreadable for every other host.
    fn give_one_host_copies_of_tables(&self) {
        let stale = &self.fleet.nodes[self.owner()];
        // Drained nodes still confirm what an owner sees, and the tables cannot move to them.
        for other in self.fleet.nodes.iter().filter(|node| node.id != stale.id) {
            stale.cli().run(&["node", "drain", &other.name]).ended_with(0);
        }
        until("the host owns every table", || self.tables().iter().all(|row| row["owner"] == stale.id).then_some(()));
        let [sources, first_day, target, copy] =
            ["legacy/warehouse/db.db", "first-day", "lake/db/t1", "copy"].map(|path| self.path(path));
        shell(&format!("cp -a {target} {copy}"));
        stale.on_its_host(&format!("mount --bind {first_day} {sources}/t0 && mount --bind {copy} {target}"));
        shell(&format!("cp -r {sources}/t1/dt=day1 {sources}/t1/dt=late"));
        until("both tables pause", || (self.fleet.client().count("p", "paused") == 2).then_some(()));
        for (table, connection) in [("db.t0", "legacy"), ("db.t1", "lake")] {
            let problem = stale.cli().show(table)["problem"].to_string();
            assert!(problem.contains(&stale.name), "{problem}");
            assert!(problem.contains(&format!("{table} in connection {connection}")), "{problem}");
        }
        let trouble = stale.cli().status()["trouble"].to_string();
        assert!(trouble.contains("sees other data"), "{trouble}");
        shell(&format!("rm -r {sources}/t1/dt=late"));
        self.assert_in_sync();
    }

    fn replace_the_founder(&mut self) {
        self.fleet.use_token_of(1);
        self.fleet.nodes[0].kill();
        std::fs::remove_dir_all(self.scratch.path().join("node-1")).expect("it can be removed");
        until("the founder's session has ended", || {
            (self.fleet.row(&self.fleet.client(), 0)?["standing"] == "expired").then_some(())
        });
        self.fleet.nodes[1].cli().run(&["node", "remove", "node-1", "--yes"]).ended_with(0);
        let token = self.fleet.join_token(&[]);
        self.fleet.nodes[0] =
            Node::start(self.scratch.path(), "node-1", &self.fleet.config(0), Some(("node-2:7401", &token)));
        self.fleet.active(3);
        self.fleet.healthy();
        for node in &self.fleet.nodes {
            let key = std::fs::metadata(node.data.join("ca.key")).expect("every voter can sign");
            assert_eq!(key.permissions().mode() & 0o777, 0o600);
        }
        self.assert_in_sync();
    }

    fn change_all_addresses(&mut self, offset: usize) {
        self.fleet.nodes.iter_mut().for_each(Node::kill);
        let addresses: Vec<String> = (1..=3).map(|number| self.networks.readdress(number, offset + number)).collect();
        self.networks.publish_names(&addresses);
        for (node, address) in self.fleet.nodes.iter_mut().zip(&addresses) {
            node.respawn_at(address);
        }
        self.fleet.nodes.iter_mut().for_each(Node::listens);
        self.fleet.healthy();
    }

    /// Asks one node for tokens until it has acknowledged five, and returns their names.
    fn record_through(&self, place: usize, prefix: &str) -> Vec<String> {
        let client = self.fleet.client().of(&self.fleet.nodes[place].api);
        let mut number = 0;
        let mut acknowledged = Vec::new();
        until("the node acknowledges requests", || {
            number += 1;
            let name = format!("{prefix}-{number}");
            let body = json!({ "name": name, "roles": ["viewer"] }).to_string();
            client.call("POST", "/v1/tokens", Some(&body), None).ok()?;
            acknowledged.push(name);
            (acknowledged.len() == 5).then_some(())
        });
        acknowledged
    }

    fn restore_a_folder(&mut self) {
        let [data, backup] = ["node-3/data", "backup"].map(|folder| self.path(folder));
        self.fleet.nodes[2].kill();
        shell(&format!("cp -a {data} {backup}"));
        self.fleet.nodes[2].restart();
        let mut acknowledged = self.record_through(2, "before");
        let client = self.fleet.client();
        let restored = client.of(&self.fleet.nodes[2].api);
        let mut ids = vec![json!(self.fleet.nodes[2].id)];
        // The second time, the backup's member has already been replaced.
        for prefix in ["first", "second"] {
            self.fleet.nodes[2].kill();
            shell(&format!("rm -r {data} && cp -a {backup} {data}"));
            self.fleet.nodes[2].restart();
            acknowledged.extend(self.record_through(2, prefix));
            let id = until("the node has a new id", || {
                Some(restored.fleet()["answeredBy"].take()).filter(|id| !ids.contains(id))
            });
            ids.push(id);
            self.fleet.active(3);
            self.fleet.healthy();
        }
        let recorded = client.read("/v1/tokens?current=true");
        for name in acknowledged {
            let is_recorded = recorded.as_array().expect("a list").iter().any(|token| token["name"] == name);
            assert!(is_recorded, "{name} was acknowledged, and the ledger does not have it");
        }
    }
}
