//! Reads and writes files, with errors that name them.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, Result};
use serde::de::DeserializeOwned;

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

/// `None` if there is no such file.
pub(crate) fn read_if_present(file: &Path) -> Result<Option<String>> {
    match std::fs::read_to_string(file) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| unreadable(file)),
    }
}

pub(crate) fn read_json<T: DeserializeOwned>(file: &Path) -> Result<Option<T>> {
    let parsed = read_if_present(file)?.map(|text| serde_json::from_str(&text)).transpose();
    parsed.with_context(|| unreadable(file))
}

/// A command that is killed must not leave half of a file.
pub(crate) fn replace(file: &Path, text: &str) -> Result<()> {
    let draft = file.with_extension("new");
    write(&draft, text)?;
    std::fs::rename(&draft, file).with_context(|| unwritable(file))
}

pub(crate) fn remove(file: &Path) -> Result<()> {
    std::fs::remove_file(file).with_context(|| format!("{} cannot be removed", file.display()))
}
