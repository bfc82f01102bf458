//! The crates: their diagram in ARCHITECTURE.md, their sizes, and the order of their modules.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::metadata::{items, metadata, needs, text};
use crate::{root, visit};

/// For each crate or module, the others that it uses.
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

/// Calls `see` with each source file of a crate, without its tests. The path is relative to `src`.
fn visit_source(folder: &str, mut see: impl FnMut(&Path, &str)) {
    let source = root().join(folder).join("src");
    if !source.is_dir() {
        return;
    }
    visit(&source, &mut |path, text| {
        let path = path.strip_prefix(&source).expect("it is below that folder");
        if path.extension().is_some_and(|extension| extension == "rs") && !path.to_string_lossy().contains("tests") {
            see(path, text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default());
        }
    });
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
fn no_crate_is_larger_than_its_limit() {
    const MOST_LINES: usize = 25_000;
    for folder in folders(&metadata()).values() {
        let mut lines = 0;
        visit_source(folder, |_, code| lines += code.lines().count());
        assert!(lines <= MOST_LINES, "{folder} has {lines} lines without its tests");
    }
}

/// The names directly below the module `parent` that `code` refers to. `depth` is 1 in a child of that module.
fn names_below(parent: &str, code: &str, depth: usize) -> BTreeSet<String> {
    let lines: Vec<&str> = code.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    let prefix = format!("{parent}::");
    let code = lines.join("\n").replace(&"super::".repeat(depth), &prefix);
    let first_word = |path: &str| path.trim().chars().take_while(|one| one.is_alphanumeric() || *one == '_').collect();
    let mut names = BTreeSet::new();
    for path in code.split(&prefix).skip(1) {
        match path.strip_prefix('{').and_then(|list| list.split_once('}')) {
            Some((list, _)) => names.extend(list.split(',').map(first_word)),
            None => names.extend([first_word(path)]),
        }
    }
    names
}

/// The modules that are in a cycle, or that use one.
fn tangled(mut graph: Graph) -> Vec<String> {
    let is_lowest =
        |graph: &Graph, module: &String| graph[module].iter().all(|used| used == module || !graph.contains_key(used));
    while let Some(lowest) = graph.keys().find(|module| is_lowest(&graph, module)).cloned() {
        graph.remove(&lowest);
    }
    graph.into_keys().collect()
}

/// Checks the children of the module `parent` in the crate at `folder`.
fn assert_no_cycle(folder: &str, parent: &str) {
    let parent_folder: PathBuf = parent.split("::").skip(1).collect();
    assert!(parent == "crate" || root().join(folder).join("src").join(&parent_folder).is_dir(), "{parent} has moved");
    let mut graph = Graph::new();
    visit_source(folder, |path, code| {
        let Ok(path) = path.strip_prefix(&parent_folder) else { return };
        let path = path.with_extension("");
        let parts: Vec<_> = path.iter().filter(|part| *part != "mod").collect();
        if let Some(child) = parts.first() {
            graph.entry(child.display().to_string()).or_default().extend(names_below(parent, code, parts.len()));
        }
    });
    let tangled = tangled(graph);
    assert!(tangled.is_empty(), "in {folder}, these modules of `{parent}` form a cycle or use one: {tangled:?}");
}

#[test]
fn the_top_level_modules_of_each_crate_form_no_cycle() {
    for folder in folders(&metadata()).values() {
        assert_no_cycle(folder, "crate");
    }
}

/// That folder is larger than most crates.
#[test]
fn the_modules_for_iceberg_form_no_cycle() {
    assert_no_cycle("engine/catalogs", "crate::iceberg");
}

#[test]
fn a_cycle_is_found_in_every_form_of_import() {
    for parent in ["crate", "crate::inner"] {
        for import in ["use PARENT::a::A;", "use PARENT::{c, a};", "super::super::a::f();"] {
            let import = import.replace("PARENT", parent);
            let graph = [
                ("a", names_below(parent, "use super::b;", 1)),
                ("b", names_below(parent, &import, 2)),
                ("c", BTreeSet::new()),
            ];
            assert_eq!(tangled(graph.map(|(name, used)| (name.to_owned(), used)).into()), ["a", "b"], "{import}");
        }
    }
}

#[test]
fn the_engine_uses_only_the_model_outside_its_folder() {
    let metadata = metadata();
    let folders = folders(&metadata);
    let needed = needs(&metadata, "skein-engine");
    let used = needed.iter().filter_map(|name| folders.get(name));
    let outside: Vec<_> = used.filter(|folder| !folder.starts_with("engine/")).collect();
    assert_eq!(outside, ["protocol/model", "protocol/older"]);
}
