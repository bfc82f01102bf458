//! Lists folders of HDFS. A name node lists one folder a call, so several calls are under way at once.

use std::io::{self, ErrorKind};

use futures::StreamExt;
use futures::stream::FuturesUnordered;

use super::{Hdfs, Resolved, stat_of};
use crate::files::{BelowFolder, FolderFilter, FolderVisitor, ListedFolder, Stat};
use crate::traffic::RequestClass;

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

    /// As [`crate::files::Files::visit_below`].
    pub(in crate::files) fn visit_below(
        &self,
        location: &str,
        filter: Option<FolderFilter<'_>>,
        visitor: FolderVisitor<'_>,
    ) -> io::Result<()> {
        let list = async |path: String| (self.entries(&format!("{location}/{path}")).await, path);
        self.runtime.wait(async {
            let mut waiting = vec![String::new()];
            let mut running = FuturesUnordered::new();
            loop {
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
                let mut found = Vec::new();
                if listed == ListedFolder::default() && !path.is_empty() {
                    found.push(BelowFolder::Object(path.clone(), Stat::default()));
                }
                for folder in listed.folders.iter().map(|name| format!("{path}{name}")) {
                    if filter.is_none_or(|is_wanted| is_wanted(&folder)) {
                        waiting.push(folder + "/");
                    } else {
                        found.push(BelowFolder::UnlistedFolder(folder));
                    }
                }
                let files =
                    listed.objects.into_iter().map(|(name, stat)| BelowFolder::Object(format!("{path}{name}"), stat));
                if found.into_iter().chain(files).try_for_each(&mut *visitor).is_break() {
                    break;
                }
            }
            Ok(())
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
                let entry = folder.call(RequestClass::Listing, index.is_multiple_of(PAGE).into(), next).await?;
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
