//! Enters the files and folders that a walk does not read in the list of omissions, unless they are known to hold no rows.

use std::path::Path;

use skein_engine_storage::files::NAMELESS_FOLDER;
use skein_model::omission::{Omission, OmissionKind, is_known_marker, is_streaming_log_file};

use super::writers::{TEMPORARY_FOLDER, is_staging};
use super::{SINK_LOG, Walk};
use crate::location::names::{data_stem, is_excluded, is_hidden_data};
use crate::location::tree::{FOLDER_MARK, Tree};

/// A folder that has folders below this depth is taken to hold files, because a link may lead in a circle.
const MAX_DEPTH: usize = 8;

impl Walk<'_> {
    /// Lists the entry at `path`, whose `name` begins with `_` or `.`, or which is in the log folder of a streaming sink.
    pub(super) fn omit_hidden(&mut self, path: &Path, name: &str, relative: &str) {
        // A poll shows no list.
        if self.signs.is_some() {
            return;
        }
        if name == NAMELESS_FOLDER {
            let folder = relative.trim_end_matches(NAMELESS_FOLDER);
            // The mark of such a folder is an empty object, which has no entries.
            for name in self.tree.names(path).unwrap_or_default() {
                let text = name.to_string_lossy();
                self.omit_hidden(&path.join(&name), &text, &format!("{folder}/{text}"));
            }
        } else if !self.tree.is_folder(path) {
            if let Some(kind) = kind_of_hidden_file(name) {
                self.findings.omit(Omission::file(kind, relative));
            }
        } else if name == SINK_LOG
            && let Ok(names) = self.tree.names(path)
        {
            for name in names {
                let text = name.to_string_lossy();
                if !is_streaming_log_file(&text) {
                    self.omit_hidden(&path.join(&name), &text, &format!("{relative}/{text}"));
                }
            }
        } else if name == TEMPORARY_FOLDER || holds_files(&self.tree, path, 0) {
            let folder = format!("{relative}/");
            self.findings.omit(if is_staging(name) {
                Omission::file(OmissionKind::UncommittedFiles, &folder)
                    .with_detail("staging folders of jobs that are running or have failed")
            } else {
                Omission::file(OmissionKind::HiddenFiles, &folder)
            });
        }
    }

    /// Lists a file or folder that is not read for the reason `why`.
    pub(super) fn omit_unread(&mut self, relative: &str, why: &str) {
        self.findings.omit(Omission::file(OmissionKind::UnreadFiles, relative).with_detail(why));
    }

    /// Lists the entry if a pattern leaves it out. Returns whether one does.
    pub(super) fn excludes(&mut self, path: &Path, relative: &str) -> bool {
        if !is_excluded(&self.subfolders.excluded, relative) {
            return false;
        }
        let shown = if self.tree.is_folder(path) { format!("{relative}/") } else { relative.to_owned() };
        self.omit_unread(&shown, "they match --exclude-files or `excludeFiles`");
        self.unloads.unread.insert(relative.to_owned());
        true
    }

    pub(super) fn omit_upload(&mut self, relative: &str) {
        let why = "named like uploads that are running or have failed; rename a file that is complete";
        self.findings.omit(Omission::file(OmissionKind::UncommittedFiles, relative).with_detail(why));
    }

    /// Takes a file without a byte: the output of a task without rows, or a marker such as `DONE`.
    pub(super) fn empty_file(&mut self, relative: String) {
        let name = relative.rsplit('/').next().unwrap_or_default();
        let is_output = name.starts_with(|first: char| first.is_ascii_digit())
            || name.starts_with("part")
            || name.starts_with("bucket_")
            || data_stem(name).is_some();
        if is_output || name.ends_with(FOLDER_MARK) {
            self.empty.get_or_insert((relative, 0)).1 += 1;
        } else {
            self.findings
                .omit(Omission::file(OmissionKind::UnknownMarkers, &relative).with_detail("files without a byte"));
        }
    }
}

/// Whether the name is that of a folder's mark, or of a hidden file that is known to hold no rows.
pub(crate) fn is_marker(name: &str) -> bool {
    name.ends_with(FOLDER_MARK) || name.starts_with(['.', '_']) && kind_of_hidden_file(name).is_none()
}

/// The kind of entry for a file whose name begins with `_` or `.`. None if the file is known to hold no rows.
fn kind_of_hidden_file(name: &str) -> Option<OmissionKind> {
    // `._NAME` holds the attributes that macOS keeps for `NAME`.
    if is_known_marker(name) || name.starts_with("._") || name.ends_with(FOLDER_MARK) {
        None
    } else if name.starts_with('_') && !is_hidden_data(name) {
        Some(OmissionKind::UnknownMarkers)
    } else {
        Some(OmissionKind::HiddenFiles)
    }
}

/// Whether there is a file below `folder`. A folder that cannot be listed may have one.
fn holds_files(tree: &Tree, folder: &Path, depth: usize) -> bool {
    let Ok(names) = tree.names(folder) else { return true };
    names
        .iter()
        .map(|name| folder.join(name))
        .any(|path| depth == MAX_DEPTH || !tree.is_folder(&path) || holds_files(tree, &path, depth + 1))
}
