//! The commands of the guides that assume a node with tables. `guides.sh` sets each scene, and takes the commands from the pages.

use std::net::UdpSocket;

use skein_tests::{Cli, Playbook, free_address, python, run};

#[test]
fn the_commands_of_the_guides_for_a_node_print_what_the_guides_show() {
    let root = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
    let fleet_address = UdpSocket::bind("127.0.0.1:0").and_then(|socket| socket.local_addr()).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let mut shell = Cli::alone().shell("bash \"$SCRIPT\" 2>&1");
    shell.current_dir(folder.path()).envs([
        ("SCRIPT", format!("{root}/tests/suite/end_to_end/daily/guides.sh")),
        ("DOCS", format!("{root}/docs")),
        ("PYTHON", python().display().to_string()),
        ("API_ADDRESS", free_address()),
        ("FLEET_ADDRESS", fleet_address.to_string()),
    ]);
    // The guides show paths without the test's folder.
    let screen = run(shell, "").ended_with(0).stdout.replace(folder.path().to_str().unwrap(), "");
    println!("{screen}");
    let shown = std::fs::read_to_string(folder.path().join("shown")).unwrap();
    Playbook::new(format!("```text\n{shown}```").leak()).is_shown_by(&screen);
}
