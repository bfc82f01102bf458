//! The folders of a crate can be read in an order: at no depth do two of them import each other.

use std::collections::{BTreeMap, BTreeSet};

use crate::crates::folders;
use crate::metadata::metadata;
use crate::{root, visit};

/// A module's path below its crate.
type Module = Vec<String>;
/// The code of each module of a crate, without comments and tests.
type Modules = BTreeMap<Module, String>;
/// For each child of one module, the other children that it uses.
type Graph = BTreeMap<String, BTreeSet<String>>;

fn modules_of(folder: &str) -> Modules {
    let source = root().join(folder).join("src");
    let mut modules = Modules::new();
    visit(&source, &mut |path, text| {
        let path = path.strip_prefix(&source).expect("it is below that folder");
        let is_test = path.iter().any(|part| ["tests", "tests.rs", "fixture.rs"].iter().any(|name| part == *name));
        if is_test || path.extension().is_none_or(|extension| extension != "rs") {
            return;
        }
        let path = path.with_extension("");
        let parts = path.iter().map(|part| part.display().to_string());
        let module = parts.filter(|part| !["mod", "lib", "main"].contains(&part.as_str())).collect();
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        let lines: Vec<&str> = code.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
        modules.insert(module, lines.join("\n").replace("pub(in crate", "pub("));
    });
    modules
}

fn is_in_path(character: char) -> bool {
    character.is_alphanumeric() || character == '_' || character == ':'
}

/// The paths in `code`, with one for each entry of a list such as `a::{b, c}`.
fn paths(code: &str) -> Vec<String> {
    let mut paths = Vec::new();
    let mut open_lists: Vec<String> = Vec::new();
    for piece in code.split_inclusive(|character| !is_in_path(character)) {
        let word = piece.trim_end_matches(|character| !is_in_path(character));
        let path = format!("{}{word}", open_lists.last().map_or("", String::as_str));
        if piece.ends_with("::{") {
            open_lists.push(path);
            continue;
        }
        if !word.is_empty() && path.contains("::") {
            paths.push(path);
        }
        if piece.ends_with('}') {
            open_lists.pop();
        }
    }
    paths
}

/// The module that defines what `path` names in `user`. A name that a module takes from one of its children counts for that child.
fn definer(modules: &Modules, user: &[String], path: &str) -> Module {
    let mut module = user.to_vec();
    for part in path.split("::") {
        let child = [module.as_slice(), &[part.to_owned()]].concat();
        match part {
            "crate" => module.clear(),
            "super" => _ = module.pop(),
            _ if modules.contains_key(&child) => module = child,
            _ if module == user => break,
            _ => {
                let code = modules.get(&module).map_or("", String::as_str);
                let imports = code.split(';').filter(|statement| statement.contains("use ")).flat_map(paths);
                let mut sources = imports.filter(|import| import.ends_with(&format!("::{part}")));
                let source = sources.find(|import| !import.starts_with("crate::") && !import.starts_with("super::"));
                return source.map_or_else(|| module.clone(), |import| definer(modules, &module, &import));
            }
        }
    }
    module
}

fn reaches(graph: &Graph, from: &String, to: &String) -> bool {
    let mut seen = BTreeSet::new();
    let mut open = vec![from];
    while let Some(next) = open.pop() {
        open.extend(graph.get(next).into_iter().flatten().filter(|used| seen.insert(*used)));
    }
    seen.contains(to)
}

/// The pairs of folders that use each other, directly or through the modules beside them.
///
/// Single files count too at the top of a crate, and in the folder `strict`.
fn cycles(modules: &Modules, strict: &[&str]) -> Vec<String> {
    let mut graphs: BTreeMap<&[String], Graph> = BTreeMap::new();
    for (user, code) in modules {
        for used in paths(code).iter().map(|path| definer(modules, user, path)) {
            let depth = user.iter().zip(&used).take_while(|(one, other)| one == other).count();
            if let (Some(from), Some(to)) = (user.get(depth), used.get(depth)) {
                graphs.entry(&user[..depth]).or_default().entry(from.clone()).or_default().insert(to.clone());
            }
        }
    }
    let mut cycles = Vec::new();
    for (parent, graph) in &graphs {
        let levels = if parent.is_empty() || *parent == strict { 1 } else { 2 };
        let below = modules.keys().filter(|module| module.starts_with(parent) && module.len() >= parent.len() + levels);
        let folders: BTreeSet<&String> = below.map(|module| &module[parent.len()]).collect();
        for one in &folders {
            for other in folders.iter().filter(|other| one < *other) {
                if reaches(graph, one, other) && reaches(graph, other, one) {
                    cycles.push(format!("{one} and {other} in src/{}", parent.join("/")));
                }
            }
        }
    }
    cycles
}

#[test]
fn no_two_folders_use_each_other() {
    let mut found = Vec::new();
    for folder in folders(&metadata()).values().filter(|folder| root().join(folder).join("src").is_dir()) {
        let modules = modules_of(folder);
        // That folder is larger than most crates.
        let strict: &[&str] = if folder == "engine/catalogs" { &["iceberg"] } else { &[] };
        found.extend(cycles(&modules, strict).iter().map(|cycle| format!("{folder}: {cycle}")));
    }
    assert!(found.is_empty(), "move what both need below them:\n{}", found.join("\n"));
}

#[test]
fn a_cycle_is_found_in_every_form_of_import() {
    let with = |import: &str| {
        let files = [
            ("outer", "mod a; pub use a::{Exported, one::A};"),
            ("outer/a", "use super::b::two::B;"),
            ("outer/a/one", ""),
            ("outer/b", ""),
            ("outer/b/two", import),
            ("outer/between", "use super::a::one::A;"),
            ("outer/c", ""),
        ];
        let module = |path: &str| path.split('/').map(str::to_owned).collect();
        cycles(&files.map(|(path, code)| (module(path), code.to_owned())).into(), &[])
    };
    for import in [
        "use crate::outer::a::one::A;",
        "use crate::outer::{c, a};",
        "super::super::a::f();",
        "use crate::outer::Exported;",
        "use crate::outer::between::f;",
    ] {
        assert_eq!(with(import), ["a and b in src/outer"], "{import}");
    }
    assert_eq!(with("use crate::outer::c::a;"), [""; 0]);
}
