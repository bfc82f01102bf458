//! Tells a retirement which files a Delta table reads, and which files in its folder hold no current rows.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use skein_engine_storage::progress::ReadProgress;
use skein_model::problem::Problem;
use skein_model::source::DeletedRows;

use super::actions::LogDetail;
use super::definition::check_protocol;
use super::log::DeltaLog;
use super::segment::versioned;
use super::vector::{VectorPlace, is_vector_file};
use super::{LOG_FOLDER, has_log};
use crate::location::Roots;

fn log_in<'a>(roots: &'a Roots, folder: &'a Path) -> Result<Option<DeltaLog<'a>>, Problem> {
    let is_readable = roots.hold(folder) && has_log(roots, folder)?;
    is_readable.then(|| DeltaLog::list(roots, folder)).transpose()
}

/// The data files and vectors of the Delta table in `folder`, if there is one. A shallow clone has those of another table.
pub(crate) fn used_files(roots: &Roots, folder: &Path) -> Result<Vec<PathBuf>, Problem> {
    let Some(log) = log_in(roots, folder)? else { return Ok(Vec::new()) };
    let mut used = Vec::new();
    for file in log.replay(LogDetail::Files, &ReadProgress::default())?.files {
        used.push(log.absolute(&file.path));
        if let Some(vector) = &file.vector
            && let VectorPlace::File(place) = log.vector_place(vector)?
        {
            used.push(place);
        }
    }
    Ok(used)
}

/// The files that a Delta log knows, by their paths in the table's folder.
pub(crate) struct LoggedFiles {
    current: BTreeMap<String, Option<Box<DeletedRows>>>,
    removed: BTreeSet<String>,
}

impl LoggedFiles {
    /// Those of the Delta table in `folder`, if there is one.
    pub(crate) fn read(roots: &Roots, folder: &Path) -> Result<Option<Self>, Problem> {
        let Some(log) = log_in(roots, folder)? else { return Ok(None) };
        let snapshot = log.replay(LogDetail::History, &ReadProgress::default())?;
        check_protocol(&snapshot.protocol)?;
        let current = snapshot.files.iter().map(|file| Ok((file.path.clone(), log.deleted_rows(file)?)));
        Ok(Some(Self { current: current.collect::<Result<_, Problem>>()?, removed: snapshot.removed }))
    }

    /// The same of a table that Spark reads, without its deleted rows.
    pub(crate) fn of_any_protocol(roots: &Roots, folder: &Path) -> Result<Option<Self>, Problem> {
        let Some(log) = log_in(roots, folder)? else { return Ok(None) };
        let snapshot = log.replay(LogDetail::History, &ReadProgress::default())?;
        let current = snapshot.files.into_iter().map(|file| (file.path, None)).collect();
        Ok(Some(Self { current, removed: snapshot.removed }))
    }

    pub(crate) fn knows(&self, path: &str) -> bool {
        self.current.contains_key(path) || self.is_auxiliary(path)
    }

    pub(crate) fn deleted_rows(&self, path: &str) -> Option<Box<DeletedRows>> {
        self.current.get(path).cloned().flatten()
    }

    /// Whether a file is part of the log or of the table's history. A data file that the log does not name is neither.
    pub(crate) fn is_auxiliary(&self, path: &str) -> bool {
        let is_bookkeeping = match path.split('/').collect::<Vec<_>>().as_slice() {
            [LOG_FOLDER, "_last_checkpoint" | "_last_vacuum_info"]
            | [LOG_FOLDER, "_sidecars", _]
            | ["_change_data", _, ..] => true,
            [LOG_FOLDER, name] => versioned(name).is_some(),
            parts => parts.last().is_some_and(|name| is_vector_file(name)),
        };
        !self.current.contains_key(path) && (is_bookkeeping || self.removed.contains(path))
    }
}
