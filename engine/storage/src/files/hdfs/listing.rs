//! Lists folders of HDFS. A name node lists one folder a call, so several calls are under way at once.

use std::io::{self, ErrorKind};

use futures::StreamExt;
use futures::stream::FuturesUnordered;

use super::{Hdfs, Resolved, stat_of};
use crate::files::{ListedFolder, Stat};

const CALLS_AT_ONCE: usize = 32;
/// Entries of one answer: the default of `dfs.ls.limit`.
const PAGE: usize = 1_000;

impl Hdfs {
    /// What lies directly in a folder; nothing if there is none, as in an object store.
    pub(in crate::files) fn list_folder(&self, location: &str) -> io::Result<ListedFolder> {
        match self.runtime.wait(self.entries(location))? {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(ListedFolder::default()),
            other => other,
        }
    }

    /// The files below a folder by their paths from there, `most` at most. An empty folder's path ends with `/`.
    pub(in crate::files) fn list_below(&self, location: &str, most: usize) -> io::Result<Vec<(String, Stat)>> {
        let list = async |path: String| (self.entries(&format!("{location}/{path}")).await, path);
        self.runtime.wait(async {
            let (mut found, mut waiting, mut running) = (Vec::new(), vec![String::new()], FuturesUnordered::new());
            while found.len() < most {
                let free = CALLS_AT_ONCE - running.len();
                running.extend(waiting.drain(waiting.len().saturating_sub(free)..).map(&list));
                let Some((listed, path)) = running.next().await else { break };
                let listed = match listed {
                    // It was removed after the folder above it was listed.
                    Err(error) if error.kind() == ErrorKind::NotFound => continue,
                    // Jobs keep their staging folders private, and Hive reads no rows from them.
                    Err(error) if error.kind() == ErrorKind::PermissionDenied && is_staging(&path) => {
                        ListedFolder::default()
                    }
                    other => other?,
                };
                if listed == ListedFolder::default() && !path.is_empty() {
                    found.push((path.clone(), Stat::default()));
                }
                waiting.extend(listed.folders.iter().map(|name| format!("{path}{name}/")));
                found.extend(listed.objects.into_iter().map(|(name, stat)| (format!("{path}{name}"), stat)));
            }
            found.sort_unstable_by(|a, b| a.0.cmp(&b.0));
            found.truncate(most);
            Ok(found)
        })?
    }

    async fn entries(&self, location: &str) -> io::Result<ListedFolder> {
        let folder = match self.resolve(location)? {
            Resolved::Path(folder) => folder,
            Resolved::Links(names) => {
                return Ok(ListedFolder { objects: Vec::new(), folders: names.into_iter().collect() });
            }
        };
        let list = folder.service.retrying(async |client| {
            let (entries, mut listed) = (client.list_status_iter(&folder.path, false), ListedFolder::default());
            for index in 0_usize.. {
                let next = async { entries.next().await.transpose() };
                let entry = folder.service.call(index.is_multiple_of(PAGE).into(), next).await?;
                // A file lists itself.
                let Some(entry) = entry.filter(|entry| entry.path != folder.path) else { break };
                let name = entry.path.rsplit('/').next().unwrap_or_default().to_owned();
                if entry.isdir { listed.folders.push(name) } else { listed.objects.push((name, stat_of(&entry))) }
            }
            Ok(listed)
        });
        list.await
    }
}

/// Whether the path has a folder in which jobs keep unfinished output.
fn is_staging(path: &str) -> bool {
    let staging = [
        ".hive-staging",
        ".spark-staging",
        ".staging",
        ".Trash",
        "_temporary",
        "_tmp.",
        "_impala_insert_staging",
        "_SCRATCH",
    ];
    path.split('/').any(|name| !name.contains('=') && staging.iter().any(|start| name.starts_with(start)))
}
