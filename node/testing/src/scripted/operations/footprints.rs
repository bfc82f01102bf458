//! The storage that the tables of the scripted world occupy. Each source has a folder of its own.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use skein_model::data_plane::Failure;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::problem::Code;
use skein_model::round::{
    ContentsRequest, LiveTable, LocationKey, LocationUse, SourceContents, SourceFolder, StoredFile, TableFootprint,
};
use skein_model::source::SourceFile;

use super::tables::list;
use crate::scripted::data::rows::refuse;
use crate::scripted::state::{Inner, Name, source};

pub(crate) fn footprints(inner: &Inner, connection: &ConnectionName) -> Vec<TableFootprint> {
    let footprint = |name: &TableName, uuid, folder, uses| TableFootprint {
        name: name.clone(),
        catalog: Some(connection.to_string()),
        uuid,
        folder,
        metadata_files: BTreeSet::new(),
        uses,
        problem: None,
    };
    let mut all = Vec::new();
    if connection.0 == "legacy" {
        for name in inner.sources.keys() {
            let folder = LocationKey::of(&source::folder(&inner.sources, name));
            let uses = [(LocationUse::Folder, folder.clone())].into();
            all.push(footprint(&inner.entries.present_name(name), None, Some(folder), uses));
        }
    }
    for name in inner.catalog.keys().filter(|(catalog, _)| catalog == connection) {
        if let Some(table) = live_table(inner, name) {
            let uses = table.files.iter().map(|file| (LocationUse::Files, file.parent())).collect();
            all.push(footprint(&name.1, Some(table.uuid), None, uses));
        }
    }
    all
}

pub(crate) fn contents(inner: &Inner, request: &ContentsRequest) -> Result<SourceContents, Failure> {
    if inner.source(&request.dataset).is_none() {
        return Err(refuse(Code::SourceUnreadable, "the table", "there is none"));
    }
    let key = LocationKey::of(&request.location);
    let stored = |file: SourceFile| StoredFile {
        key: key.join(&file.path),
        id: file.id(),
        bytes: file.bytes,
        changed_at: file.modified_nanos / 1_000_000,
        path: file.path,
        is_manifest: false,
    };
    let files = list(inner, &request.dataset).into_iter().map(stored).collect();
    let folders = vec![SourceFolder::existing(request.location.clone(), key)];
    Ok(SourceContents { has_table: true, folders, files, ..SourceContents::default() })
}

pub(crate) fn live_table(inner: &Inner, name: &Name) -> Option<LiveTable> {
    let location = inner.catalog.get(name)?;
    let table = inner.store.metadata(location).filter(|table| !table.tombstone)?;
    let mut partitions = BTreeMap::new();
    for file in &table.files {
        *partitions.entry(Value::from(file.partition.clone()).to_string()).or_default() += file.rows;
    }
    let missing = table.files.iter().filter(|file| inner.store.get(&file.location).is_none());
    Some(LiveTable {
        uuid: table.uuid,
        metadata_location: location.clone(),
        columns: (1..).take(table.columns.len()).collect(),
        files: table.files.iter().map(|file| LocationKey::of(&file.location)).collect(),
        partitions: Some(partitions),
        partitions_with_deletes: BTreeSet::new(),
        damaged: missing.map(|file| format!("{} is missing", file.location)).collect(),
        is_rolled_back: false,
    })
}
