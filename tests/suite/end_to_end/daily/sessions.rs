//! What commands do with a session that `skein login` stored.

use serde_json::json;
use skein_tests::{Cli, World};

use super::terminal::Terminal;

#[test]
fn a_stored_session_is_used_for_its_node_until_it_ends_unless_a_token_is_given() {
    let (world, other_world) = (World::empty(), World::empty());
    let (node, other) = (world.start(), other_world.start());
    let token = node.cli.run(&["token", "create", "anna", "--role", "viewer"]).ended_with(0).stdout;
    std::fs::create_dir(world.root().join("skein")).expect("a folder can be made");
    let sessions = json!([{ "servers": [node.cli.server], "token": token.trim() }]);
    std::fs::write(world.root().join("skein/sessions.json"), sessions.to_string()).expect("it can be written");
    let mut anna = Terminal::new(&Cli::alone(), world.root());
    let skein = "env -u SKEIN_SERVER XDG_CONFIG_HOME=$PWD skein";

    anna.enter(&format!("{skein} whoami"), 0).shows("anna");
    anna.enter(&format!("{skein} whoami --server {}", other.cli.server), 1).shows("it has no token");
    anna.enter(&format!("{skein} whoami --server {} --token-file node/token", node.cli.server), 0).shows("admin");

    node.cli.run(&["token", "revoke", "anna"]).ended_with(0);
    anna.enter(&format!("{skein} whoami"), 1).shows("run skein login");
    anna.enter(&format!("{skein} logout"), 0).shows("not signed in");
    anna.enter(&format!("grep -c {} skein/sessions.json", token.trim()), 1);
}
