//! Cuts a table into the parts over which its checks run, so that a round reads only files whose aggregates are not known.

use std::collections::BTreeMap;

use skein_model::data_plane::{Aggregates, CheckFile, CheckPart};
use skein_model::hash::Hash256;
use skein_model::round::{FileGroup, GroupKind};

use super::TableIndex;

impl TableIndex {
    /// The groups that have rows of the source, each with the key of its aggregates.
    pub(super) fn checked_groups(&self) -> impl Iterator<Item = (String, &FileGroup)> {
        let types: Vec<_> = self.rules.target.columns.iter().map(|column| (&column.name, &column.data_type)).collect();
        let rules = Hash256::of_document(&(&self.rules.checks.sql, types)).expect("a plan always has a JSON form");
        let groups = self.of_kind(GroupKind::Copied).filter(|group| !group.files.is_empty());
        groups.map(move |group| {
            // An adopted file can be overwritten under its name, and then has another sum.
            let mut files = format!("{rules} {:?}", group.sum);
            files.extend(group.files.iter().flat_map(|file| ["\n", &file.location]));
            (
                format!(
                    "{:032x}",
                    u128::from_be_bytes(*Hash256::of(files.as_bytes()).0.first_chunk().expect("it has 32 bytes"))
                ),
                group,
            )
        })
    }

    /// The parts of the table by the keys of their aggregates.
    #[must_use]
    pub fn check_parts(&self) -> (Vec<String>, Vec<CheckPart>) {
        let part = |(key, group): (String, &FileGroup)| {
            let files = group.files.iter().map(CheckFile::from).collect();
            let known = self.aggregates.get(&key).cloned();
            (key, CheckPart { files, known, partial: Vec::new() })
        };
        self.checked_groups().map(part).unzip()
    }

    /// The whole table as one part, which is read.
    #[must_use]
    pub fn as_one_part(&self) -> Vec<CheckPart> {
        vec![CheckPart { files: self.copied_files().map(CheckFile::from).collect(), known: None, partial: Vec::new() }]
    }

    /// Forgets the aggregates of files that have left the table, and of earlier checks.
    pub fn prune_aggregates(&mut self) {
        if self.aggregates.is_empty() {
            return;
        }
        let mut all = std::mem::take(&mut self.aggregates);
        let live: BTreeMap<String, Aggregates> =
            self.checked_groups().filter_map(|(key, _)| all.remove_entry(&key)).collect();
        self.aggregates = live;
    }
}
