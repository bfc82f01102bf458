//! The tutorial, pasted into a terminal.

use std::net::UdpSocket;

use serde_json::json;
use skein_tests::{Cli, Playbook, Readers, commands, free_address, python, run};

const PAGE: &str = include_str!("../../../../docs/start/tutorial.md");
/// Runs a script on a terminal, and answers each of its questions with yes.
const PERSON: &str = "
import os, pty, sys
def read(terminal):
    data = os.read(terminal, 65536)
    os.write(terminal, b'y\\n' * data.count(b'[y/N]'))
    return data
sys.stdin.close()
os.dup2(os.pipe()[0], 0)
sys.exit(os.waitstatus_to_exitcode(pty.spawn(['bash', sys.argv[1]], read)))
";
const UNTIL_THREE_ARE_ACTIVE: &str =
    "until [ $(command skein node list | grep -c ' active ') = 3 ]; do kill -0 $NODE; sleep 1; done";

#[test]
fn twenty_commands_lead_from_a_copy_to_a_fleet_and_to_the_retirement() {
    let playbook = Playbook::new(PAGE);
    let fleet_address = UdpSocket::bind("127.0.0.1:0").and_then(|socket| socket.local_addr()).unwrap();
    let pasted = commands(PAGE)
        .concat()
        .replace("127.0.0.1:7400", &free_address())
        .replace("127.0.0.1:7401", &fleet_address.to_string());
    let (work, stop) = pasted.rsplit_once("kill $NODE").unwrap();
    let pasted = format!("{work}{UNTIL_THREE_ARE_ACTIVE}\nkill $NODE{stop}");
    let counting = "skein() { echo skein >> calls; command skein \"$@\"; }\nexport NO_COLOR=1\nunset SKEIN_SERVER";
    let script = format!("set -e\ntrap 'kill $NODE 2>/dev/null || true; wait' EXIT\n{counting}\n{pasted}");
    let folder = playbook.folder();
    std::fs::write(folder.join("tutorial.sh"), script).unwrap();
    std::fs::write(folder.join("person.py"), PERSON).unwrap();
    let mut shell = Cli::alone().shell(&format!("'{}' person.py tutorial.sh", python().display()));
    shell.current_dir(folder);
    let screen = run(shell, "").ended_with(0).stdout;
    println!("{screen}");
    playbook.is_shown_by(&screen);

    let logs = ["node", "first", "second", "third"].map(|name| folder.join(format!("{name}.log")));
    let starts = logs.iter().filter(|log| std::fs::read_to_string(log).unwrap().contains("listens at")).count();
    assert_eq!(starts, 4);
    let calls = std::fs::read_to_string(folder.join("calls")).unwrap().lines().count();
    assert!(calls + starts <= 20, "{calls} calls of skein");

    let catalog = folder.join("lake/catalog.db");
    let read = |words: &[&str]| {
        Readers::default().document("lake.py", &[&["--catalog", catalog.to_str().unwrap()], words].concat())
    };
    let column = |table: &str, name: &str| {
        read(&["eval", table, &format!("sorted(map(str, table.scan().to_arrow()['{name}'].to_pylist()))")])
    };
    assert_eq!(column("shop.orders", "cents"), json!(["1250", "4100", "800", "990"]));
    assert_eq!(column("shop.customers", "joined"), json!(["2024-01-31", "2024-02-17"]));
    // The first copy and the last write. A second copy of the table would have made a third.
    assert_eq!(read(&["eval", "shop.orders", "len(table.snapshots())"]), 2);
}
