//! The tutorial, pasted into a terminal.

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
sys.exit(os.waitstatus_to_exitcode(pty.spawn(['bash', *sys.argv[1:]], read)))
";
/// Takes Gitea from the tests' cache, if that has the version which the page installs. Then gives the reader an empty home.
const MACHINE: &str = r#"set -e
trap 'kill $NODE $GITEA 2>/dev/null || true; wait' EXIT
cached=$("$1" "$2" --install)
micromamba() { grep -q "/${7/=/-}/" <<<"$cached"; mkdir -p gitea/bin; ln -s "$cached" gitea/bin; }
mkdir home
export HOME=$PWD/home USER=${USER:-tester}
unset SKEIN_SERVER
"#;

#[test]
#[ignore = "needs Gitea: run `tests/run forges`"]
fn the_tutorial_leads_from_a_policy_with_a_repository_to_the_retirement() {
    let playbook = Playbook::new(PAGE);
    let forge_port = free_address().replace("127.0.0.1:", "");
    let pasted = commands(PAGE).concat().replace("3000", &forge_port).replace("127.0.0.1:7400", &free_address());
    let folder = playbook.folder();
    std::fs::write(folder.join("tutorial.sh"), format!("{MACHINE}{pasted}")).unwrap();
    std::fs::write(folder.join("person.py"), PERSON).unwrap();
    let installer = concat!(env!("CARGO_MANIFEST_DIR"), "/python/forges/gitea.py");
    let mut shell = Cli::alone().shell(&format!("'{0}' person.py tutorial.sh '{0}' '{installer}'", python().display()));
    shell.current_dir(folder);
    let screen = run(shell, "").ended_with(0).stdout;
    println!("{screen}");
    playbook.is_shown_by(&screen);
    assert!(!folder.join("home/.ssh").exists(), "by default, Gitea rewrites the reader's authorized_keys");

    for (job, table) in [("load.sql", "orders"), ("names.sql", "customers"), ("revenue.py", "orders")] {
        let deployed = std::fs::read_to_string(folder.join("jobs").join(job)).unwrap();
        assert!(deployed.contains(&format!("lake.shop.{table}")), "{job}: {deployed}");
    }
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
