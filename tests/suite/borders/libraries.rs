//! The libraries that each part may use. Borders between Skein's own crates are in their manifests, and in the diagram.

use std::collections::BTreeSet;
use std::process::Command;

use crate::metadata::{metadata, needs};
use crate::root;

fn forbid(needed: &BTreeSet<String>, who: &str, families: &[&str]) {
    for package in needed {
        for family in families {
            let belongs = package == family || package.starts_with(&format!("{family}-"));
            assert!(!belongs, "{who} needs {package}");
        }
    }
}

const DATA_PATH: [&str; 4] = ["arrow", "parquet", "iceberg", "rusqlite"];
const CONTROL_PLANE: [&str; 4] = ["openraft", "redb", "ractor", "axum"];

#[test]
fn only_the_engine_reads_tables_and_only_the_node_forms_clusters() {
    let metadata = metadata();
    for package in ["skein-node", "skein-cli"] {
        forbid(&needs(&metadata, package), package, &DATA_PATH);
    }
    for package in ["skein-engine", "skein-cli", "skein-agent"] {
        forbid(&needs(&metadata, package), package, &CONTROL_PLANE);
    }
    forbid(&needs(&metadata, "skein-engine"), "skein-engine", &["datafusion"]);
    assert!(needs(&metadata, "skein-noded").contains("parquet"), "the check would see it where it is");
}

#[test]
fn decisions_and_the_agent_have_no_runtime_randomness_or_network() {
    let metadata = metadata();
    for package in ["skein-protocol", "skein-invariants"] {
        forbid(&needs(&metadata, package), package, &["tokio", "rand"]);
    }
    forbid(&needs(&metadata, "skein-agent"), "skein-agent", &["tokio", "reqwest", "ureq", "hyper"]);
}

#[test]
fn the_simulation_builds_neither_the_console_nor_the_engine() {
    forbid(&needs(&metadata(), "skein-simulation"), "skein-simulation", &["skein-console", "skein-engine"]);
}

/// The packages that `cargo tree` lists for these arguments, each with its features.
fn packages_with_features(arguments: &[&str]) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--prefix=none", "--format={p} {f}"])
        .args(arguments)
        .current_dir(root())
        .output()
        .expect("cargo starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn the_demo_and_the_tests_share_one_build() {
    let demo = packages_with_features(&["--edges=normal,build"]);
    let tests = packages_with_features(&["--edges=normal,build,dev", "--workspace"]);
    let built_twice: Vec<_> = demo.difference(&tests).collect();
    assert!(built_twice.is_empty(), "tests or tools turn on further features of {built_twice:?}");
}

#[test]
fn a_plain_build_compiles_no_test_tools() {
    let built = packages_with_features(&["--edges=normal,build"]);
    let names = built.iter().filter_map(|line| line.split(' ').next()).map(str::to_owned).collect();
    forbid(
        &names,
        "cargo build",
        &["skein-bench", "skein-engine-testing", "skein-simulation", "skein-testing", "skein-tests"],
    );
}
