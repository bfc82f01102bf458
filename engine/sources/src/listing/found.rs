//! The data files that a walk has found, held in the compact form of a plan.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use skein_engine_storage::fingerprint::Identity;
use skein_engine_storage::places::place_of;
use skein_model::round::Partition;
use skein_model::source::{SourceFile, SourceFiles};

use crate::description::own_format::OwnFormat;

/// One data file.
#[derive(Debug)]
pub(crate) struct Found {
    /// Path relative to the table's folder, as on disk.
    pub(crate) relative: String,
    /// Where it is.
    pub(crate) path: PathBuf,
    /// What identifies it.
    pub(crate) identity: Identity,
    /// Decoded partition values.
    pub(crate) partition: Partition,
}

/// The data files of one table.
#[derive(Debug, Default)]
pub(crate) struct FoundFiles {
    /// The table's folder.
    pub(crate) root: PathBuf,
    /// They have their rows once their footers were read.
    pub(crate) list: SourceFiles,
    /// The formats that partitions with files have instead of the table's.
    pub(crate) own_formats: BTreeMap<Partition, Arc<OwnFormat>>,
}

impl FoundFiles {
    pub(crate) fn of(root: &Path, files: impl IntoIterator<Item = Found>) -> Self {
        let mut all = Self { root: root.to_owned(), ..Self::default() };
        files.into_iter().for_each(|found| all.push(found));
        all
    }

    pub(crate) fn push(&mut self, found: Found) {
        self.list.push(found.identity.into_file(found.relative, found.partition));
    }

    pub(crate) fn len(&self) -> usize {
        self.list.len()
    }

    /// Keeps evenly spaced files, if there are more than `most`.
    pub(crate) fn thin_out(&mut self, most: Option<usize>) {
        if let Some(most) = most.filter(|most| *most < self.len()) {
            self.list = self.list.iter().step_by(self.len().div_ceil(most.max(1))).collect();
        }
    }

    /// The files as a plan has them. The two lists share their memory.
    pub(crate) fn planned(&self) -> SourceFiles {
        self.list.clone()
    }

    /// Where a file of the table is.
    pub(crate) fn place(&self, file: &SourceFile) -> PathBuf {
        place_of(&self.root, &file.path)
    }

    fn found(&self, file: SourceFile) -> Found {
        Found {
            path: self.place(&file),
            identity: Identity::planned(&file),
            relative: file.path,
            partition: file.partition,
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Found> {
        self.list.iter().map(|file| self.found(file))
    }

    /// Decodes `size` files at a time.
    pub(crate) fn chunks(&self, size: usize) -> impl Iterator<Item = Vec<Found>> {
        let chunk = move |start| self.list.range(start..start + size).map(|file| self.found(file)).collect();
        (0..self.len()).step_by(size).map(chunk)
    }

    /// The places of the first file and of every `step`-th after it.
    pub(crate) fn places(&self, step: usize) -> impl Iterator<Item = PathBuf> {
        self.list.iter().step_by(step.max(1)).map(|file| self.place(&file))
    }
}
