//! Resolves symbolic links one by one. A table breaks if any link on its way is removed, so each of them counts.

use std::io::{self, ErrorKind};
use std::path::{Component, Path, PathBuf};

/// Linux follows no more links for one path, so a longer chain leads to no file.
const MAX_LINKS: usize = 40;

#[derive(Debug, Default)]
pub(super) struct ResolvedPath {
    /// The path without links. It need not exist.
    pub(super) path: PathBuf,
    /// The links that were followed.
    pub(super) links: Vec<PathBuf>,
}

/// Resolves a local path. A location in a store has no links, and is returned as it is.
pub(super) fn resolve(path: &Path) -> io::Result<ResolvedPath> {
    let mut resolved = ResolvedPath::default();
    if path.is_relative() && path.to_string_lossy().contains(":/") {
        path.clone_into(&mut resolved.path);
    } else {
        resolved.follow(&std::path::absolute(path)?)?;
    }
    Ok(resolved)
}

impl ResolvedPath {
    fn follow(&mut self, path: &Path) -> io::Result<()> {
        for part in path.components() {
            match part {
                Component::CurDir => {}
                Component::ParentDir => _ = self.path.pop(),
                _ => self.enter(part)?,
            }
        }
        Ok(())
    }

    fn enter(&mut self, part: Component<'_>) -> io::Result<()> {
        self.path.push(part);
        match self.path.symlink_metadata() {
            Ok(found) if found.is_symlink() && self.links.len() < MAX_LINKS => {
                let target = self.path.read_link()?;
                self.links.push(self.path.clone());
                self.path.pop();
                self.follow(&target)
            }
            Err(error) if !is_absent(&error) => Err(error),
            _ => Ok(()),
        }
    }
}

/// Whether an error says that no folder or file is at a path.
pub(super) fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
}
