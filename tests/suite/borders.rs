//! The borders of the workspace: who may know whom, checked on cargo's own resolution.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package lies in the workspace's root")
}

/// What cargo itself says of the workspace and of everything that it resolves to.
fn metadata() -> Value {
    let output = Command::new(env!("CARGO"))
        .args(["metadata", "--format-version", "1", "--locked", "--manifest-path"])
        .arg(root().join("Cargo.toml"))
        .output()
        .expect("cargo starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).expect("cargo metadata prints JSON")
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().expect("it is a list").iter()
}

fn text(value: &Value) -> &str {
    value.as_str().expect("it is a text")
}

/// Names of all packages that `name` needs at run time or when it is built, itself included.
fn needs(metadata: &Value, name: &str) -> BTreeSet<String> {
    let names: BTreeMap<&str, &str> =
        items(&metadata["packages"]).map(|package| (text(&package["id"]), text(&package["name"]))).collect();
    let nodes: BTreeMap<&str, &Value> =
        items(&metadata["resolve"]["nodes"]).map(|node| (text(&node["id"]), node)).collect();
    let package = names.iter().find(|(_, of)| **of == name);
    let mut open = vec![*package.unwrap_or_else(|| panic!("{name} is a package of the workspace")).0];
    let mut seen = BTreeSet::new();
    while let Some(id) = open.pop() {
        if !seen.insert(id) {
            continue;
        }
        for dependency in items(&nodes[id]["deps"]) {
            if items(&dependency["dep_kinds"]).any(|kind| kind["kind"] != "dev") {
                open.push(text(&dependency["pkg"]));
            }
        }
    }
    seen.into_iter().map(|id| names[id].to_owned()).collect()
}

fn forbid(needed: &BTreeSet<String>, who: &str, families: &[&str]) {
    for package in needed {
        for family in families {
            let belongs = package == family || package.starts_with(&format!("{family}-"));
            assert!(!belongs, "{who} needs {package}");
        }
    }
}

const DATA_PATH: [&str; 5] = ["arrow", "parquet", "iceberg", "rusqlite", "skein-engine"];
const CONTROL_PLANE: [&str; 5] = ["openraft", "redb", "ractor", "axum", "skein-node"];

#[test]
fn the_nodes_library_needs_nothing_of_the_data_path() {
    let metadata = metadata();
    forbid(&needs(&metadata, "skein-node"), "skein-node", &DATA_PATH);
    assert!(needs(&metadata, "skein-noded").contains("parquet"), "the check would see it where it is");
}

#[test]
fn the_protocol_knows_neither_runtime_nor_engine() {
    let needed = needs(&metadata(), "skein-protocol");
    forbid(&needed, "skein-protocol", &DATA_PATH);
    forbid(&needed, "skein-protocol", &CONTROL_PLANE);
    forbid(&needed, "skein-protocol", &["tokio", "rand", "skein-cli"]);
}

#[test]
fn the_agent_has_no_way_out_but_those_that_it_is_given() {
    let needed = needs(&metadata(), "skein-agent");
    forbid(&needed, "skein-agent", &CONTROL_PLANE);
    forbid(&needed, "skein-agent", &["tokio", "reqwest", "ureq", "hyper", "skein-engine"]);
}

#[test]
fn the_engine_knows_the_model_and_no_cluster_policy_or_api() {
    let needed = needs(&metadata(), "skein-engine");
    forbid(&needed, "skein-engine", &CONTROL_PLANE);
    forbid(&needed, "skein-engine", &["skein-protocol", "datafusion"]);
}

#[test]
fn the_simulation_has_no_console_and_shipped_programs_have_no_test_doubles() {
    let metadata = metadata();
    forbid(&needs(&metadata, "skein-simulation"), "skein-simulation", &["skein-console", "skein-engine"]);
    for program in ["skein-noded", "skein-cli"] {
        forbid(&needs(&metadata, program), program, &["skein-testing"]);
    }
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
    forbid(&names, "cargo build", &["skein-bench", "skein-simulation", "skein-testing", "skein-tests"]);
}

#[test]
fn the_command_line_speaks_http_alone() {
    let needed = needs(&metadata(), "skein-cli");
    forbid(&needed, "skein-cli", &DATA_PATH);
    forbid(&needed, "skein-cli", &CONTROL_PLANE);
}

#[test]
fn bincode_is_named_in_one_file_only() {
    let mut named = Vec::new();
    for folder in
        ["protocol/src", "protocol/model", "engine/src", "node/src", "node/console", "node/daemon", "cli", "bench/src"]
    {
        visit(&root().join(folder), &mut |path, text| {
            let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
            if path.extension().is_some_and(|e| e == "rs") && code.clone().any(|line| line.contains("bincode::")) {
                named.push(path.strip_prefix(root()).expect("it lies below").to_path_buf());
            }
        });
    }
    assert_eq!(named, [Path::new("protocol/src/wire/plain.rs")]);
}

#[test]
fn only_the_terminal_crate_writes_to_standard_output_and_error() {
    const WAYS: [&str; 9] =
        ["print!(", "println!(", "dbg!(", "stdout()", "stderr()", "io::stdout", "io::stderr", ".print()", "::stdio"];
    let mut writers = Vec::new();
    for folder in ["protocol", "engine", "node", "cli"] {
        visit(&root().join(folder), &mut |path, text| {
            let path = path.strip_prefix(root()).expect("it lies below");
            let is_in = |name: &str| path.iter().any(|part| part == name);
            let is_shipped = is_in("src") && !is_in("tests") && !is_in("tests.rs") && !is_in("testing");
            // The model of stealing is compiled only for tests.
            if !is_shipped || path.extension().is_none_or(|e| e != "rs") || path.ends_with("fleet/model.rs") {
                return;
            }
            let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
            // This method of clap only says where a message belongs.
            let code = code.replace(".use_stderr()", "");
            if WAYS.iter().any(|way| code.contains(way)) {
                writers.push(path.to_path_buf());
            }
        });
    }
    assert_eq!(writers, [Path::new("node/terminal/src/lib.rs")], "print through `skein_terminal`");
}

#[test]
fn no_source_file_is_longer_than_a_head_can_hold() {
    const MOST_LINES: usize = 600;
    for folder in ["protocol", "engine", "node", "cli", "bench", "simulation", "tests"] {
        visit(&root().join(folder), &mut |path, text| {
            if path.extension().is_some_and(|e| e == "rs") {
                let lines = text.lines().count();
                assert!(lines <= MOST_LINES, "{} has {lines} lines", path.display());
            }
        });
    }
}

#[test]
fn no_folder_has_more_than_fifteen_files_unless_they_are_all_of_one_kind() {
    const MOST_FILES: usize = 15;
    const COLLECTIONS: [&str; 5] = ["adr", "errors", "fuzz", "data", "results"];
    let mut files: BTreeMap<PathBuf, usize> = BTreeMap::new();
    for folder in ["protocol", "engine", "node", "cli", "bench", "simulation", "tests", "docs", "packaging"] {
        visit(&root().join(folder), &mut |path, _| {
            *files.entry(path.strip_prefix(root()).unwrap().parent().unwrap().to_owned()).or_default() += 1;
        });
    }
    let is_collection =
        |folder: &Path| folder.iter().nth(1).is_some_and(|name| COLLECTIONS.iter().any(|one| name == *one));
    files.retain(|folder, count| *count > MOST_FILES && !is_collection(folder));
    assert!(files.is_empty(), "group the files of {files:?}");
}

#[test]
fn paths_in_the_guides_for_contributors_exist() {
    for guide in ["ARCHITECTURE.md", "CONTRIBUTING.md"] {
        let text = std::fs::read_to_string(root().join(guide)).unwrap();
        let is_path = |word: &&str| {
            !word.contains([' ', '{', '\n'])
                && word.split_once('/').is_some_and(|(top, _)| root().join(top).join("src").is_dir())
        };
        let missing: Vec<&str> = text.split('`').filter(is_path).filter(|path| !root().join(path).exists()).collect();
        assert!(missing.is_empty(), "{guide} names {missing:?}");
    }
}

#[test]
fn relative_links_in_documents_lead_somewhere() {
    let mut checked = 0;
    visit(root(), &mut |path, text| {
        if path.extension().is_none_or(|e| e != "md") {
            return;
        }
        let folder = path.parent().expect("a file lies in a folder");
        for target in text.split("](").skip(1).filter_map(|rest| rest.split_once(')')).map(|(target, _)| target) {
            let file = target.split('#').next().unwrap_or_default().split(' ').next().unwrap_or_default();
            if file.is_empty() || file.contains("://") || file.starts_with("mailto:") {
                continue;
            }
            assert!(folder.join(file).exists(), "{} links to {target}", path.display());
            checked += 1;
        }
    });
    assert!(checked > 10, "only {checked} links were found");
}

#[test]
fn every_problem_code_has_its_page() {
    for code in skein_model::problem::Code::ALL {
        let page = root().join(format!("docs/errors/{code}.md"));
        let text = std::fs::read_to_string(&page).unwrap_or_else(|e| panic!("{}: {e}", page.display()));
        assert!(text.starts_with(&format!("# {code}\n")), "{} begins with its code", page.display());
    }
}

/// Calls `see` with every text file below `folder`, hidden folders and build output left out.
fn visit(folder: &Path, see: &mut impl FnMut(&Path, &str)) {
    let mut entries: Vec<_> = std::fs::read_dir(folder)
        .expect("the folder is readable")
        .map(|entry| entry.expect("readable").path())
        .collect();
    entries.sort();
    for path in entries {
        let name = path.file_name().expect("an entry has a name").to_string_lossy().into_owned();
        if name.starts_with('.') || ["target", "node_modules", "dist", "dist-types"].contains(&name.as_str()) {
            continue;
        }
        if path.is_dir() {
            visit(&path, see);
        } else if let Ok(text) = std::fs::read_to_string(&path) {
            see(&path, &text);
        }
    }
}
