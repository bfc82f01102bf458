//! The structure of the repository: the graph of its crates, the libraries that each part may use, and the rules for its files.

mod build;
mod crates;
mod cycles;
mod files;
mod libraries;
mod metadata;

use std::path::Path;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package lies in the workspace's root")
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
