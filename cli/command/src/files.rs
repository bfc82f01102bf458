//! Reads and writes files, with errors that name them.

use std::path::Path;

use anyhow::{Context, Result};

pub(crate) fn read(file: &Path) -> Result<Vec<u8>> {
    std::fs::read(file).with_context(|| unreadable(file))
}

pub(crate) fn write(file: &Path, text: &str) -> Result<()> {
    std::fs::write(file, text).with_context(|| unwritable(file))
}

pub(crate) fn create_folder(folder: &Path) -> Result<()> {
    std::fs::create_dir_all(folder).with_context(|| format!("{} cannot be made", folder.display()))
}

pub(crate) fn unreadable(path: &Path) -> String {
    format!("{} cannot be read", path.display())
}

pub(crate) fn unwritable(path: &Path) -> String {
    format!("{} cannot be written", path.display())
}
