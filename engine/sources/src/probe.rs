//! Finds one file of a table and reads its beginning, for the check of a connection. Nothing is decoded.

use std::path::{Path, PathBuf};

use skein_model::ids::TableName;
use skein_model::problem::Problem;

use super::HiveSource;
use super::location::{OrUnreadable, unreadable};

/// Folders of a table that are searched for a file.
const MAX_FOLDERS: usize = 50;
const READ_BYTES: usize = 4 << 10;

impl HiveSource {
    /// A table's folder, and a file with bytes in it if one is found quickly.
    pub fn find_a_file(&self, dataset: &TableName) -> Result<(PathBuf, Option<PathBuf>), Problem> {
        let (description, _) =
            self.told(dataset, false, &skein_model::round::PartitionScope::All).map_err(|failure| failure.problem)?;
        let described = description.as_ref().and_then(|description| description.tables.get(dataset));
        let table = self.locate(dataset, described, &self.roots())?;
        if self.free_layout().is_some() && self.places.single_file(&table.path).or_unreadable(&table.path)?.is_some() {
            return Ok((table.path.clone(), Some(table.path)));
        }
        let mut folders: Vec<PathBuf> = table.exists.then(|| table.path.clone()).into_iter().collect();
        for _ in 0..MAX_FOLDERS {
            let Some(folder) = folders.pop() else { break };
            let failed = |error| unreadable(&folder, &error);
            for entry in self.places.entries(&folder).map_err(failed)? {
                if entry.link || entry.name.to_string_lossy().starts_with(['.', '_']) {
                    continue;
                }
                if entry.folder {
                    folders.push(entry.path);
                } else if self.places.identity(&entry.path).map_err(failed)?.bytes > 0 {
                    return Ok((table.path, Some(entry.path)));
                }
            }
        }
        Ok((table.path, None))
    }

    /// Reads the beginning of a file; how many bytes came.
    pub fn read_beginning(&self, file: &Path) -> Result<usize, Problem> {
        let read = self.places.open(file).and_then(|opened| opened.read_at(&mut [0; READ_BYTES], 0));
        read.or_unreadable(file)
    }
}
