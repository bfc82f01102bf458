//! Folders that Hive on Tez makes for `INSERT … SELECT … UNION ALL`: one for each part of the union, within the table or a partition. Hive
//! reads the files of all of them.
//!
//! In: a folder's name and what is in it. Out: whether it is such a folder.

use std::path::Path;

use super::{Partitions, Walk};

/// Beginning of their names since Hive 3. Before, a number is all.
const PREFIX: &str = "HIVE_UNION_SUBDIR_";

impl Walk<'_> {
    /// Whether the folder `name` at `path`, within the folders of these partition values, is of a union.
    pub(super) fn is_of_union(&self, path: &Path, name: &str, values: &[Option<String>]) -> bool {
        let holds_files = match self.partitions {
            Partitions::FromFolders => true,
            Partitions::Described { columns, .. } | Partitions::Placed { columns, .. } => values.len() == columns.len(),
        };
        let number = name.strip_prefix(PREFIX).unwrap_or(name);
        let numbered = !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit());
        holds_files && numbered && (number != name || self.is_written_by_tasks(path))
    }

    /// Whether a folder holds nothing but files that Hive's tasks have named: people name folders by numbers, too.
    fn is_written_by_tasks(&self, folder: &Path) -> bool {
        let names = self.tree.names(folder).unwrap_or_default();
        let mut shown = names.iter().filter_map(|name| name.to_str()).filter(|name| !name.starts_with(['.', '_']));
        shown.clone().next().is_some() && shown.all(is_of_task)
    }
}

/// Whether a file has the name that Hive gives it: the task's number in six digits, and its attempt's.
fn is_of_task(name: &str) -> bool {
    let Some((task, attempt)) = name.split_once('_') else { return false };
    task.len() == 6
        && task.bytes().all(|byte| byte.is_ascii_digit())
        && attempt.starts_with(|c: char| c.is_ascii_digit())
}
