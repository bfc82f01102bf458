//! Cuts groups between source partitions, where each of their files is known to have the rows of one.

use std::collections::BTreeSet;

use serde_json::Value;
use skein_model::partitioning::Transform;
use skein_model::plan::Origin;
use skein_model::round::{FileGroup, GroupKind, Partition, TargetFile};

use crate::index::TableIndex;

/// The part of a group that is of some partitions, and the rest of it.
#[derive(Debug)]
pub(super) struct Cut {
    pub(super) part: FileGroup,
    pub(super) rest: Option<FileGroup>,
}

impl Cut {
    /// The whole group.
    pub(super) fn whole(group: FileGroup) -> Self {
        Self { part: group, rest: None }
    }

    /// `None` if a file may have rows of `partitions` and of others.
    pub(super) fn of(index: &TableIndex, group: &FileGroup, partitions: &BTreeSet<Partition>) -> Option<Self> {
        let (own, others): (Vec<_>, Vec<_>) =
            group.sources.iter().cloned().partition(|source| partitions.contains(&source.partition));
        if others.is_empty() {
            return Some(Self::whole(group.clone()));
        }
        let owners = owners(index, group)?;
        let files = |is_own: bool| {
            let files = group.files.iter().zip(&owners).filter(|(_, owner)| partitions.contains(**owner) == is_own);
            files.map(|(file, _)| file.clone()).collect()
        };
        let part = FileGroup { sources: own, ..FileGroup::new(group.id, group.kind, files(true)) };
        let rest = FileGroup { sources: others, sum: group.sum, ..FileGroup::new(group.id, group.kind, files(false)) };
        Some(Self { part, rest: Some(rest) })
    }
}

/// A column by which the source is partitioned.
struct Key {
    name: String,
    is_label: bool,
}

impl Key {
    fn value<'a>(&self, text: Option<&'a str>) -> Option<&'a str> {
        match text {
            Some(label) if self.is_label => label.get(self.name.len() + 1..).filter(|value| *value != "null"),
            other => other,
        }
    }
}

/// `None` for an Iceberg source whose files have several partitionings.
fn keys_of(index: &TableIndex, group: &FileGroup) -> Option<Vec<Key>> {
    let columns = index.rules.source.partition_columns();
    let keys: Vec<Key> = columns.map(|column| Key { name: column.name.clone(), is_label: false }).collect();
    if !keys.is_empty() {
        return Some(keys);
    }
    let fields = |partition: &Partition| -> Option<Vec<String>> {
        partition.iter().map(|label| Some(label.as_ref()?.split_once('=')?.0.to_owned())).collect()
    };
    let names = fields(&group.sources.first()?.partition)?;
    let is_uniform = group.sources.iter().all(|source| fields(&source.partition).as_ref() == Some(&names));
    let is_certain = is_uniform && !names.iter().any(|name| index.rules.source.is_reused_field(name));
    is_certain.then(|| names.into_iter().map(|name| Key { name, is_label: true }).collect())
}

/// The source partition of each file of a group. `None` unless that is certain: the target must be partitioned by the source's
/// partition columns as they are, and each file's values must be those of exactly one partition.
pub(crate) fn owners<'a>(index: &TableIndex, group: &'a FileGroup) -> Option<Vec<&'a Partition>> {
    if let [only] = group.sources.as_slice() {
        return Some(vec![&only.partition; group.files.len()]);
    }
    if group.kind != GroupKind::Copied || group.is_mixed() {
        return None;
    }
    let target = &index.rules.target;
    let keys: Vec<Key> = keys_of(index, group)?;
    let field_of = |key: &Key| {
        let column = target
            .columns
            .iter()
            .find(|one| matches!(&one.origin, Origin::Source { column } if *column == key.name))?;
        target
            .partitioning
            .iter()
            .position(|field| field.column == column.name && field.transform == Transform::Identity)
    };
    let fields: Vec<usize> = keys.iter().map(field_of).collect::<Option<_>>()?;
    let is_same = |text: Option<&str>, value: Option<&Value>| match (text, value) {
        (Some(text), Some(Value::String(value))) => text == value,
        (Some(text), Some(Value::Number(value))) => value.as_i64().is_some_and(|value| text.parse() == Ok(value)),
        (Some(text), Some(Value::Bool(value))) => text.eq_ignore_ascii_case(&value.to_string()),
        (text, value) => text.is_none() && value == Some(&Value::Null),
    };
    let owner = |file: &TargetFile| {
        let values: Vec<Value> = serde_json::from_str(&file.partition).ok()?;
        let sources = group.sources.iter().map(|source| &source.partition);
        let fits = |partition: &&Partition| {
            let mut parts = partition.iter().zip(&keys).zip(&fields);
            parts.all(|((text, key), field)| is_same(key.value(text.as_deref()), values.get(*field)))
        };
        let mut fitting = sources.filter(fits);
        fitting.next().filter(|first| fitting.all(|other| other == *first))
    };
    group.files.iter().map(owner).collect()
}
