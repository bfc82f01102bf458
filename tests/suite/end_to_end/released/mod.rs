//! What released builds stored and offered: data folders open with today's node, and programs that were written for a release still work.
//!
//! `data/released/` has a folder for each release.

mod clients;
mod copies;
mod schema;
mod stored;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};
use skein_ledger::{Entry, Standing};
use skein_tests::{Cli, Node, Options, Program, World, free_address, until};
use tempfile::TempDir;

use schema::{Comparison, Written};

/// Release 0.1.
const FIRST: &str = "b38120a";
/// The first release that follows tables and hands them over.
const WITH_ROUNDS: &str = "808dedf";
/// The first release with Delta and CSV sources, comparisons and late writes.
const WITH_COMPARISONS: &str = "9caa480";
/// The first release that stores file lists in pages, and the last whose ledgers have no identity.
const WITH_PAGES: &str = "8cb8ad7";
/// The first release with pending versions.
const WITH_VERSIONS: &str = "e04003f0";
/// Each release, with a table that it published and one that it rolled back.
const RELEASES: [(&str, &str, &str); 6] = [
    (FIRST, "music.plays_parquet", "music.plays_text"),
    ("f315e69", "committed.t0", "plain.t2"),
    (WITH_ROUNDS, "committed.t0", "plain.t2"),
    (WITH_COMPARISONS, "committed.t0", "plain.t2"),
    (WITH_PAGES, "committed.t0", "plain.t2"),
    (WITH_VERSIONS, "committed.t0", "plain.t2"),
];
/// Where the released node had its folders.
const FOLDERS: &str = "/srv/skein";

fn file(release: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data/released").join(release).join(name)
}

/// The data folders of a release that have migrations in every phase.
fn archives(release: &str) -> &'static [&'static str] {
    if [WITH_PAGES, WITH_VERSIONS].contains(&release) {
        &["one-node.tar.zst", "paged.tar.zst"]
    } else {
        &["one-node.tar.zst"]
    }
}

fn text(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn document(path: &Path) -> Value {
    serde_json::from_str(&text(path)).expect("it is JSON")
}

/// Asks a node as a program other than `skein` would.
fn get(cli: &Cli, path: &str, headers: &[(&str, &str)]) -> Value {
    let token = text(cli.token_file.as_ref().expect("there is a token"));
    let request =
        ureq::get(format!("{}{path}", cli.server)).header("authorization", format!("Bearer {}", token.trim()));
    let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
    request.call().expect("it answers").body_mut().read_json().expect("it is JSON")
}

/// The folders of a released node, somewhere else.
struct Folders(TempDir);

impl Folders {
    fn unpacked(release: &str, archive: &str) -> Self {
        let folder = tempfile::tempdir().expect("a folder can be made");
        let packed = std::fs::File::open(file(release, archive)).expect("it is shipped");
        let plain = zstd::Decoder::new(packed).expect("it is packed with zstd");
        tar::Archive::new(plain).unpack(folder.path()).expect("it can be unpacked");
        Self(folder)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join("skein").join(name)
    }

    /// `answer` as if the folders were where they were.
    fn as_before(&self, answer: &Value) -> Value {
        let here = self.path("").display().to_string();
        serde_json::from_str(&answer.to_string().replace(here.trim_end_matches('/'), FOLDERS)).expect("it is JSON")
    }

    /// Today's node over one of the data folders; its configuration names the address `released`.
    fn start(&self, config: &str, released: &str, data: &str) -> Node {
        let (config, listen) = (self.path(config), free_address());
        let here = self.path("").display().to_string();
        let moved = text(&config).replace(FOLDERS, here.trim_end_matches('/')).replace(released, &listen);
        std::fs::write(&config, moved).expect("it can be written");
        let mut node = Node::spawn_configured(&config, &listen, &self.path(data), &Options::default());
        node.wait_until_ready();
        node
    }

    /// Kills a node once it has written the snapshot that follows its upgrade, and starts another.
    fn restart_from_snapshot(&self, node: Node, config: &str, data: &str) -> Node {
        until("it has written a snapshot", || node.log().contains("ledger snapshot written").then_some(()));
        let address = node.cli.server.trim_start_matches("http://").to_owned();
        node.kill();
        assert_eq!(skein_tests::snapshot_format(&self.path(data)), skein_wire::VERSION);
        self.start(config, &address, data)
    }
}

/// The first place at which `found` has not what `expected` has. Further fields of objects are welcome.
fn lost(expected: &Value, found: &Value, at: &str) -> Option<String> {
    match (expected, found) {
        (Value::Object(fields), Value::Object(found)) => fields.iter().find_map(|(name, expected)| {
            lost(expected, found.get(name).unwrap_or(&Value::Null), &format!("{at}.{name}"))
        }),
        (Value::Array(items), Value::Array(found)) if items.len() == found.len() => items
            .iter()
            .zip(found)
            .enumerate()
            .find_map(|(index, (item, found))| lost(item, found, &format!("{at}[{index}]"))),
        // A verdict is prose, and may gain sentences.
        (Value::String(before), Value::String(now)) if at == ".verdict" && now.starts_with(before) => None,
        _ if expected == found => None,
        _ => Some(format!("{at} was {expected} and is {found}")),
    }
}

#[test]
fn what_a_released_node_stored_opens_and_work_goes_on() {
    for (release, published, rolled_back) in RELEASES {
        for archive in archives(release) {
            opens_and_goes_on(release, archive, published, rolled_back);
        }
    }
}

#[test]
fn the_masks_of_release_0_6_protect_their_sources_from_the_first_request_on() {
    let folders = Folders::unpacked(WITH_VERSIONS, "one-node.tar.zst");
    let node = folders.start("node.yaml", "127.0.0.1:27400", "node");
    let clear = skein_tests::policy("clear", "rejecting.t0", "approval: { required: false }")
        .replace("connection: lake", "connection: lake, name: scratch.t0");
    let preview = node.cli.run_with(&["preview", "-"], &clear).ended_with(0).stdout;
    assert!(preview.lines().any(|line| line.contains("name") && line.contains("(masked)")), "{preview}");
    node.cli.apply(&clear);
    node.cli.expect("scratch.t0", "approval", "");
    assert_eq!(node.cli.show("scratch.t0")["row"]["awaitedTeams"], json!(["team-a"]));
    node.stop();
}

/// Leaves a watched table's row what polls cannot change. Its unpacked source has other files than it had.
fn without_live_state(row: &mut Value) {
    if let Some(follow) = row.get("follow").filter(|follow| follow.is_object()) {
        let mut follow = json!({
            "rounds": follow["rounds"], "rows": follow["rows"], "held": follow["held"],
            "verified": follow["verified"], "handover": follow["handover"],
        });
        // After a cut-over those files are late writes, and the first poll turns the result `equal` into `behind`.
        if follow["handover"].is_object()
            && let Some(verified) = follow["verified"].as_object_mut()
        {
            verified.remove("result");
            verified.remove("summary");
        }
        *row = json!({"id": row["id"], "dataset": row["dataset"], "target": row["target"], "follow": follow});
    }
}

#[test]
fn every_plan_that_a_release_stored_is_understood() {
    for (release, ..) in RELEASES {
        for archive in archives(release) {
            understands_plans(release, archive);
        }
    }
}

fn understands_plans(release: &str, archive: &str) {
    let folders = Folders::unpacked(release, archive);
    let mut plans = 0;
    for blob in stored::blobs(&folders.path("node")) {
        let document: Value = serde_json::from_slice(&blob).unwrap_or_default();
        // An index and a round's record hold a plan too.
        let places = [&document, &document["follow"], &document["rules"]];
        for plan in places.into_iter().filter(|plan| plan.get("script").is_some()) {
            let read = skein_planner::format::read(plan.to_string().as_bytes());
            assert_eq!(read.err(), None, "{release}/{archive}");
            plans += 1;
        }
    }
    assert!(plans > 10, "{release}/{archive} has {plans} plans");
}

#[test]
fn the_rounds_and_cutovers_of_a_release_are_shown_as_they_were() {
    for release in [WITH_ROUNDS, WITH_COMPARISONS, WITH_PAGES, WITH_VERSIONS] {
        for archive in archives(release) {
            shows_rounds_and_cutovers(release, archive);
        }
    }
}

fn shows_rounds_and_cutovers(release: &str, archive: &str) {
    let folders = Folders::unpacked(release, archive);
    let node = folders.start("node.yaml", "127.0.0.1:27400", "node");
    let rounds = document(&folders.path("expected-rounds.json"));
    assert_eq!(lost(&rounds, &node.cli.document(&["rounds", "followed.t0"]), ""), None);
    let cutovers = node.cli.document(&["cutovers"]);
    let released = document(&folders.path("expected-cutovers.json"));
    for (index, expected) in released.as_array().expect("it is a list").iter().enumerate() {
        for field in ["number", "policy", "step", "waitedMillis"] {
            assert_eq!(cutovers[index][field], expected[field], "{cutovers:#}");
        }
    }
    node.stop();
}

/// Release 0.6 left the clear values to the table's owners. Today an approved mask starts a round, which removes them.
fn warnings_of_pending_mask() -> Value {
    json!([
        "the rules have changed since it was published; the approved masks start a round, as `skein sync` does, and the table is \
         rewritten: every partition is copied again",
        "readers see name in clear until the table has the new mask",
        "to remove the clear values of name, Skein expires its earlier snapshots of the table and its rejects once the rows are \
         masked, and deletes the files that it wrote for them. Time travel and rollbacks to before the mask end",
    ])
}

/// The unpacked sources have other files than the release saw, so the first poll must pause each table that is cut over and not retired.
fn await_late_writes(folders: &Folders, node: &Node) {
    let released = document(&folders.path("expected-list.json"));
    for row in released["items"].as_array().expect("it is a list") {
        let handover = &row["follow"]["handover"];
        if handover.is_object() && handover["retiredAt"].is_null() {
            let table = row["dataset"].as_str().expect("it is a name");
            until(&format!("{table} is paused"), || (node.cli.phase(table) == "paused").then_some(()));
            node.cli.expect(table, "paused", "TARGET_MODIFIED");
        }
    }
}

fn assert_recorded_answers(folders: &Folders, node: &Node, release: &str, published: &str) {
    await_late_writes(folders, node);
    for (name, command) in [
        ("expected-list.json", &["list", "--limit", "1000"][..]),
        ("expected-report.json", &["report", published]),
        ("expected-policies.json", &["policies"]),
        ("expected-audit.json", &["audit", if release == FIRST { "list" } else { "verify" }]),
    ] {
        let mut expected = document(&folders.path(name));
        if let Some(migration) = expected.get_mut("migration").and_then(Value::as_object_mut) {
            // It grows at each start of the owner.
            migration.remove("epoch");
        }
        for item in expected.get_mut("items").and_then(Value::as_array_mut).into_iter().flatten() {
            without_live_state(item);
            if release == WITH_VERSIONS && item["policy"] == "pending" {
                item["warnings"] = warnings_of_pending_mask();
            }
            if item["name"] == "finished" || item["name"] == "late" {
                item["phases"] = json!({ "committed": 2, "paused": 1 });
            }
        }
        // The addresses of the nodes that were asked.
        expected.as_object_mut().expect("it is an object").remove("compared");
        assert_eq!(
            lost(&expected, &folders.as_before(&node.cli.document(command)), ""),
            None,
            "{release}: {command:?}"
        );
    }
}

fn opens_and_goes_on(release: &str, archive: &str, published: &str, rolled_back: &str) {
    println!("{release}/{archive}");
    let folders = Folders::unpacked(release, archive);
    let node = folders.start("node.yaml", "127.0.0.1:27400", "node");
    assert_recorded_answers(&folders, &node, release, published);
    let node = folders.restart_from_snapshot(node, "node.yaml", "node");
    assert_recorded_answers(&folders, &node, release, published);
    let report = node.cli.document(&["report", published]);
    assert_eq!(
        report["migration"]["row"]["rows"],
        report["table"]["summaryRows"].as_u64().expect("a count"),
        "{release}"
    );
    assert!(node.cli.show(rolled_back)["row"]["rows"].is_null(), "{release}");
    node.cli.run(&["audit", "verify"]).ended_with(0);
    // Its next run looks at the source anew, which lies elsewhere now.
    node.cli.act("retry", rolled_back);
    node.cli.rest();
    let again = node.cli.show(rolled_back);
    assert_eq!(
        (again["row"]["run"].as_u64(), again["row"]["phase"].as_str()),
        (Some(2), Some("committed")),
        "{again:#}"
    );
    node.stop();
}

#[test]
fn released_migrations_keep_their_ids_and_new_ones_depend_on_the_ledger() {
    let mut new_ids = Vec::new();
    // The two archives are separate ledgers with the same policies, and so with the same ids.
    for archive in archives(WITH_PAGES) {
        let folders = Folders::unpacked(WITH_PAGES, archive);
        let node = folders.start("node.yaml", "127.0.0.1:27400", "node");
        let mut policy = document(&folders.path("policies/plain.yaml"));
        node.cli.apply(&policy.to_string());
        node.cli.act("retry", "plain.t2");
        node.cli.rest();
        assert_eq!(node.cli.phase("plain.t2"), "committed");
        policy["metadata"]["description"] = json!("a new generation that changes no table");
        node.cli.apply(&policy.to_string());
        let released = ids(&document(&folders.path("expected-list.json")));
        assert_eq!(ids(&node.cli.document(&["list", "--limit", "1000"])), released, "{archive}");

        policy["metadata"]["name"] = json!("later");
        policy["spec"]["target"]["name"] = json!("later.{table}");
        node.cli.apply(&policy.to_string());
        new_ids.push(ids(&node.cli.document(&["list", "--policy", "later"])));
        node.stop();
    }
    assert_eq!(new_ids[0].len(), 3);
    assert!(new_ids[0].is_disjoint(&new_ids[1]), "{new_ids:?}");
}

fn ids(list: &Value) -> BTreeSet<String> {
    list["items"].as_array().expect("it is a list").iter().map(|row| row["id"].to_string()).collect()
}

#[test]
fn a_plan_of_the_first_release_with_a_check_is_planned_again_when_it_is_resumed() {
    let folders = Folders::unpacked(FIRST, "one-node.tar.zst");
    let node = folders.start("node.yaml", "127.0.0.1:27400", "node");
    let table = "playlists.playlist_0010";
    let before = node.cli.show(table);
    node.cli.run(&["resume", table]).ended_with(0);
    let after = until("its second run has been checked", || {
        Some(node.cli.show(table)).filter(|now| now["row"]["run"] == 2 && now["row"]["phase"] == "paused")
    });
    assert_eq!(after["problem"]["code"], "CHECK_FAILED", "{after:#}");
    assert_ne!(after["row"]["plan"], before["row"]["plan"]);
    let history = |detail: &Value| detail["history"].as_array().expect("it is a list").clone();
    assert!(history(&after).starts_with(&history(&before)), "{after:#}");
    assert!(after["history"].to_string().contains("the plan of release 0.1 is replaced"), "{after:#}");
    node.stop();
}

#[test]
fn a_released_ledger_with_a_snapshot_opens_after_a_kill() {
    let folders = Folders::unpacked(FIRST, "with-snapshot.tar.zst");
    let node = folders.start("many.yaml", "127.0.0.1:27401", "node-many");
    let expected = document(&folders.path("expected-many.json"));
    assert_eq!(lost(&expected, &node.cli.document(&["list", "--limit", "1000"]), ""), None);
    let node = folders.restart_from_snapshot(node, "many.yaml", "node-many");
    assert_eq!(lost(&expected, &node.cli.document(&["list", "--limit", "1000"]), ""), None);
    node.stop();
}

#[test]
fn what_a_released_node_stored_reads_into_types_that_have_grown() {
    let folders = Folders::unpacked(FIRST, "with-snapshot.tar.zst");
    let (folded, proposals) = stored::read(&folders.path("node-many"));
    let state = folded.state();
    assert!(folded.index() > 0 && state.cutovers().is_empty() && state.proposals().is_empty());
    let expected = document(&folders.path("expected-many.json"));
    let rows = expected["items"].as_array().expect("it is a list").len();
    assert_eq!(state.migrations().len(), rows);
    assert!(state.migrations().values().all(|migration| migration.following.is_none()));
    let lines = state.migrations().values().flat_map(|migration| &migration.history);
    assert!(lines.clone().count() > rows && lines.clone().all(|line| !line.what.is_empty()));
    let members: Vec<_> = state.members().values().map(|member| (member.standing, member.pooled)).collect();
    assert_eq!(members, [(Standing::Active, false)]);
    assert!(proposals.iter().all(|proposal| !proposal.actor.is_empty()));
    let views = proposals.iter().filter_map(|proposal| match &proposal.entry {
        Entry::ViewSaved { query, .. } => Some(query),
        _ => None,
    });
    assert!(views.clone().count() > 0);
    assert!(views.clone().all(|query| query.starts_with("phase=committed")));
}

#[test]
fn programs_find_all_that_a_release_offered_them() {
    let world = World::empty();
    let node = world.start();
    let today = get(&node.cli, "/v1/openapi.json", &[]);
    let policies = document(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/policy.schema.json"));
    let program = Program::CommandLine.path();
    let (code, commands) = world.readers.run("checks/cli_tree.py", &[program.to_str().expect("it is a text")], "");
    assert_eq!(code, 0, "{commands}");
    let commands: BTreeSet<&str> = commands.lines().collect();
    let mut help = Command::new(Program::Node.path());
    help.arg("--help");
    let node_options = offered(&skein_tests::run(help, "").ended_with(0).stdout);

    for (release, ..) in RELEASES {
        let mut offered_api = document(&file(release, "openapi.json"));
        if release == WITH_VERSIONS {
            replace_planning_by_effects(&mut offered_api, &today);
        }
        let lost = schema::lost_endpoints(&offered_api, &today);
        assert!(lost.is_empty(), "the API of {release}:\n{}", lost.join("\n"));
        let released = document(&file(release, "policy.schema.json"));
        let lost = Comparison::new(&released, &policies, Written::ByCallers).losses();
        assert!(lost.is_empty(), "policies of {release}:\n{}", lost.join("\n"));
        let released = text(&file(release, "cli.txt"));
        let is_optional_now = |line: &str| commands.contains(line.replace('<', "[").replace('>', "]").as_str());
        let lost: Vec<&str> =
            released.lines().filter(|line| !commands.contains(line) && !is_optional_now(line)).collect();
        assert!(lost.is_empty(), "the command line of {release}:\n{}", lost.join("\n"));
        let released = offered(&text(&file(release, "node-help.txt")));
        assert!(released.contains("--config") && released.is_subset(&node_options), "{released:?}\n{node_options:?}");
    }
}

/// A pending version plans nothing any more, so its field `planning` has become `effects`. docs/upgrading.md gives the step.
fn replace_planning_by_effects(released: &mut Value, today: &Value) {
    let fields = &today["components"]["schemas"]["PendingVersion"]["properties"];
    assert_eq!(fields.get("planning"), None);
    assert!(fields["effects"].is_object(), "{fields:#}");
    let version = &mut released["components"]["schemas"]["PendingVersion"];
    assert!(version["properties"].as_object_mut().expect("it has fields").remove("planning").is_some());
    version["required"].as_array_mut().expect("it is a list").retain(|name| name != "planning");
}

/// The commands, flags and variables in the help of `skein-node`.
fn offered(help: &str) -> BTreeSet<String> {
    let commands = help.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let options = help.split_whitespace().filter(|word| word.starts_with("--") || word.starts_with("SKEIN_"));
    commands.chain(options).filter(|word| !word.is_empty()).map(str::to_owned).collect()
}
