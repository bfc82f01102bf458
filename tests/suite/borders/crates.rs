//! The crates: their diagram in ARCHITECTURE.md, and their layers.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::metadata::{items, metadata, needs, text};
use crate::root;

/// For each crate, the others that it uses.
type Graph = BTreeMap<String, BTreeSet<String>>;

/// The folder of each package of the workspace, by the package's name.
pub(crate) fn folders(metadata: &serde_json::Value) -> BTreeMap<String, String> {
    let mut folders = BTreeMap::new();
    for package in items(&metadata["packages"]).filter(|package| package["source"].is_null()) {
        let folder = Path::new(text(&package["manifest_path"])).parent().expect("a manifest is in a folder");
        let folder = folder.strip_prefix(root()).expect("it is in the workspace");
        folders.insert(text(&package["name"]).to_owned(), folder.display().to_string());
    }
    folders
}

/// The crates of the two programs, without the arrows that follow from other arrows.
fn diagram() -> String {
    let metadata = metadata();
    let folders = folders(&metadata);
    let shipped = &needs(&metadata, "skein-cli") | &needs(&metadata, "skein-noded");
    let mut below = Graph::new();
    for (name, folder) in folders.iter().filter(|(name, _)| shipped.contains(*name)) {
        let needed = needs(&metadata, name).into_iter().filter(|other| other != name);
        below.insert(folder.clone(), needed.filter_map(|other| folders.get(&other).cloned()).collect());
    }
    let id = |folder: &String| folder.replace('/', "_");
    let mut lines = vec!["flowchart TD".to_owned()];
    for group in ["cli", "node", "protocol", "engine"] {
        let name_of = |folder: &String| Some(format!("{}[{}]", id(folder), folder.strip_prefix(&format!("{group}/"))?));
        lines.push(format!("  subgraph {group}"));
        lines.push(format!("    {}", below.keys().filter_map(name_of).collect::<Vec<_>>().join("; ")));
        lines.push("  end".to_owned());
    }
    let mut highest_first: Vec<_> = below.iter().filter(|(_, needed)| !needed.is_empty()).collect();
    highest_first.sort_by_key(|(_, needed)| std::cmp::Reverse(needed.len()));
    for (folder, needed) in highest_first {
        let direct = needed.iter().filter(|one| !needed.iter().any(|other| below[other].contains(*one)));
        lines.push(format!("  {} --> {}", id(folder), direct.map(id).collect::<Vec<_>>().join(" & ")));
    }
    format!("```mermaid\n{}\n```", lines.join("\n"))
}

#[test]
fn the_architecture_shows_the_crates_as_they_are() {
    let page = std::fs::read_to_string(root().join("ARCHITECTURE.md")).unwrap();
    let diagram = diagram();
    assert!(page.contains(&diagram), "if the new dependencies are intended, put this into ARCHITECTURE.md:\n{diagram}");
    for folder in folders(&metadata()).values() {
        assert!(page.contains(&format!("| `{folder}/` |")), "ARCHITECTURE.md does not say what {folder} contains");
    }
}

#[test]
fn the_engine_uses_only_the_model_and_expressions_outside_its_folder() {
    let metadata = metadata();
    let folders = folders(&metadata);
    let needed = needs(&metadata, "skein-engine");
    let used = needed.iter().filter_map(|name| folders.get(name));
    let outside: Vec<_> = used.filter(|folder| !folder.starts_with("engine/")).collect();
    assert_eq!(outside, ["protocol/expr", "protocol/model", "protocol/older"]);
}
