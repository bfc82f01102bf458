//! Recognises the files that a service writes beside the data that it exports. A data file may have any name, so the name only
//! selects the files to open, and their contents decide.

use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::Value;
use skein_engine_storage::places::{Places, object};

use super::tables::try_any;

/// A longer file is taken as data.
const MAX_BYTES: u64 = 64 << 20;
/// Athena's metadata shows its form within so many bytes.
const METADATA_HEAD_BYTES: u64 = 256;
const ATHENA_MANIFEST: &str = "-manifest.csv";
/// Each address may cost requests, and an incomplete export may lack its first files.
const TRIED_ADDRESSES: usize = 16;
/// The manifests that are one JSON object: those of DynamoDB's exports, of both versions of AWS's cost reports, of Azure's cost
/// exports, and of S3 Inventory.
const MANIFEST_FORMS: [ManifestForm; 5] = [
    ManifestForm { list: "manifestFilesS3Key", address: "", sign: "itemCount" },
    ManifestForm { list: "reportKeys", address: "", sign: "assemblyId" },
    ManifestForm { list: "dataFiles", address: "", sign: "executionId" },
    ManifestForm { list: "blobs", address: "/blobName", sign: "manifestVersion" },
    ManifestForm { list: "files", address: "/key", sign: "sourceBucket" },
];
/// The beginning of the names of Databricks' commit markers.
pub(crate) const COMMITTED: &str = "_committed_";

/// A file of an export that holds no rows.
#[derive(Debug)]
pub(crate) enum SideFile {
    /// With the files that `UNLOAD` wrote.
    RedshiftManifest(Vec<ListedFile>),
    /// Another known JSON manifest, with the data files that it lists below its own folder.
    Manifest(Vec<ListedFile>),
    AthenaManifest,
    AthenaMetadata,
    /// With the parts of the export that it does not call complete.
    RdsReport(Vec<UnfinishedExport>),
}

#[derive(Debug)]
pub(crate) struct ListedFile {
    pub(crate) address: String,
    pub(crate) rows: Option<u64>,
}

struct ManifestForm {
    /// The key of the listed file or files.
    list: &'static str,
    /// The JSON pointer from an item of that list to its address.
    address: &'static str,
    /// A row may have such a list too, so an object with further keys must have this one.
    sign: &'static str,
}

/// An RDS snapshot export, or one of its tables, that may lack rows.
#[derive(Debug)]
pub(crate) struct UnfinishedExport {
    /// `DATABASE.SCHEMA.TABLE`, or `DATABASE.TABLE` for MySQL. `None` for the whole export.
    pub(crate) table: Option<String>,
    pub(crate) status: String,
}

#[derive(Clone, Copy)]
enum SideFileName {
    Manifest,
    AthenaManifest,
    AthenaMetadata,
    RdsTask,
    RdsTables,
}

impl SideFileName {
    fn of(name: &str) -> Option<Self> {
        match name.strip_suffix(".json") {
            Some(stem) if stem.starts_with("export_info_") => Some(Self::RdsTask),
            Some(stem) if stem.starts_with("export_tables_info_") => Some(Self::RdsTables),
            Some(stem) if stem.to_lowercase().contains("manifest") => Some(Self::Manifest),
            _ if name.ends_with("manifest") => Some(Self::Manifest),
            _ if name.ends_with(ATHENA_MANIFEST) => Some(Self::AthenaManifest),
            _ if name.ends_with(".metadata") => Some(Self::AthenaMetadata),
            _ => None,
        }
    }
}

/// `MANIFEST VERBOSE` adds the last three keys. An object with any other key is a row.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct UnloadManifest {
    entries: Vec<UnloadedFile>,
    #[serde(rename = "schema")]
    _schema: Option<IgnoredAny>,
    #[serde(rename = "meta")]
    _meta: Option<IgnoredAny>,
    #[serde(rename = "author")]
    _author: Option<IgnoredAny>,
}

#[derive(Deserialize)]
struct UnloadedFile {
    url: String,
}

#[derive(Deserialize)]
struct RdsTask {
    #[serde(rename = "exportTaskIdentifier")]
    _identifier: String,
    status: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct RdsTables {
    per_table_status: Vec<RdsTable>,
}

#[derive(Deserialize)]
struct RdsTable {
    #[serde(default)]
    target: String,
    status: Option<String>,
}

impl SideFile {
    /// Whether [`Self::at`] opens a file of this name.
    pub(crate) fn may_be_named(name: &str) -> bool {
        SideFileName::of(name).is_some()
    }

    /// `None` if the file at `path` may hold rows.
    pub(crate) fn at(places: &Places, path: &Path) -> io::Result<Option<Self>> {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let Some(named) = SideFileName::of(&name) else { return Ok(None) };
        // Opening a named pipe would block.
        if object(path).is_none() && !path.metadata()?.is_file() {
            return Ok(None);
        }
        let file = places.open(path)?;
        if !(1..=MAX_BYTES).contains(&file.length()) {
            return Ok(None);
        }
        let stream = BufReader::new(file.from(0));
        Ok(match named {
            SideFileName::Manifest => manifest(stream, |address| leads_below(places, path, address))?,
            SideFileName::AthenaManifest => {
                // A table can be a list of addresses too, so the list must belong to a query or to its folder.
                let id = name.trim_end_matches(ATHENA_MANIFEST);
                let Some(listed) = last_listed_name(stream)? else { return Ok(None) };
                let beside = [listed, format!("{id}.metadata")].map(|name| path.with_file_name(name));
                (uuid::Uuid::try_parse(id).is_ok() || has_any_file(places, beside)?).then_some(Self::AthenaManifest)
            }
            SideFileName::AthenaMetadata => is_query_metadata(stream)?.then_some(Self::AthenaMetadata),
            SideFileName::RdsTask => {
                document::<RdsTask>(stream)?.map(|task| Self::RdsReport(Vec::from_iter(unfinished(None, task.status))))
            }
            SideFileName::RdsTables => document::<RdsTables>(stream)?.map(|report| {
                let tables = report.per_table_status.into_iter();
                Self::RdsReport(tables.filter_map(|table| unfinished(Some(table.target), table.status)).collect())
            }),
        })
    }

    /// Whether it is a manifest whose files are in several folders, which may be several tables.
    pub(crate) fn spans_folders(&self) -> bool {
        let Self::Manifest(files) = self else { return false };
        files.windows(2).any(|pair| Path::new(&pair[0].address).parent() != Path::new(&pair[1].address).parent())
    }

    /// Its detail in the list of omissions.
    pub(crate) fn detail(&self) -> &'static str {
        match self {
            Self::RedshiftManifest(_) => "manifests of Redshift's UNLOAD, which hold no rows",
            Self::Manifest(_) => "manifests of an export, which hold no rows",
            Self::AthenaManifest | Self::AthenaMetadata => {
                "metadata or manifests of Athena's queries, which hold no rows"
            }
            Self::RdsReport(_) => "reports of an RDS snapshot export, which hold no rows",
        }
    }
}

/// `None` unless the whole stream is a manifest: in Redshift's form, or in another known one with an address that `is_own`.
fn manifest(stream: impl Read, is_own: impl Fn(&str) -> io::Result<bool>) -> io::Result<Option<SideFile>> {
    let mut files = Vec::new();
    let mut documents = serde_json::Deserializer::from_reader(stream).into_iter::<Value>().enumerate().peekable();
    while let Some((number, parsed)) = documents.next() {
        let value = match parsed {
            Ok(value) => value,
            Err(error) if error.is_io() => return Err(error.into()),
            Err(_) => return Ok(None),
        };
        let is_alone = number == 0 && documents.peek().is_none();
        if let Ok(UnloadManifest { entries, .. }) = UnloadManifest::deserialize(&value)
            && entries.iter().all(|entry| entry.url.starts_with("s3://"))
            && is_alone
        {
            let files = entries.into_iter().map(|entry| ListedFile { address: entry.url, rows: None });
            return Ok(Some(SideFile::RedshiftManifest(files.collect())));
        }
        // DynamoDB writes a line for each file.
        if let Some(address) = value["dataFileS3Key"].as_str() {
            files.push(ListedFile { address: address.to_owned(), rows: value["itemCount"].as_u64() });
        } else if is_alone && let Some(listed) = listed_files(&value) {
            files = listed;
        } else {
            return Ok(None);
        }
    }
    let is_manifest = try_any(files.iter().take(TRIED_ADDRESSES), |file| is_own(&file.address))?;
    Ok(is_manifest.then_some(SideFile::Manifest(files)))
}

/// Whether an `address` leads through the folder of the manifest at `path`. If the export was moved, its file must be there.
fn leads_below(places: &Places, path: &Path, address: &str) -> io::Result<bool> {
    let folder = path.parent().unwrap_or(path);
    let tails = address.match_indices('/').map(|(slash, _)| &address[slash + 1..]);
    let moved = tails.filter(|below| !below.starts_with('/') && !below.contains("..")).map(|below| folder.join(below));
    Ok(address.rsplit('/').skip(1).any(|name| folder.file_name() == Some(name.as_ref()))
        || has_any_file(places, moved)?)
}

/// The `paths` come from a file that may hold rows, so they need not be valid.
fn has_any_file(places: &Places, paths: impl IntoIterator<Item = PathBuf>) -> io::Result<bool> {
    try_any(paths, |path| match places.single_file(&path) {
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => Ok(false),
        found => Ok(found?.is_some()),
    })
}

/// `None` unless the `document` has one of the [`MANIFEST_FORMS`].
fn listed_files(document: &Value) -> Option<Vec<ListedFile>> {
    let members = document.as_object()?;
    let form = MANIFEST_FORMS
        .iter()
        .find(|form| members.contains_key(form.list) && (members.len() == 1 || members.contains_key(form.sign)))?;
    let list = &document[form.list];
    let mut files = Vec::new();
    for item in list.as_array().map_or(std::slice::from_ref(list), Vec::as_slice) {
        let address = item.pointer(form.address)?.as_str()?.to_owned();
        files.push(ListedFile { address, rows: item["dataRowCount"].as_u64() });
    }
    Some(files)
}

/// `None` unless the whole stream is one JSON document of this form.
fn document<T: DeserializeOwned>(stream: impl Read) -> io::Result<Option<T>> {
    match serde_json::from_reader(stream) {
        Err(error) if error.is_io() => Err(error.into()),
        parsed => Ok(parsed.ok()),
    }
}

fn unfinished(table: Option<String>, status: Option<String>) -> Option<UnfinishedExport> {
    let status = status?;
    (!status.eq_ignore_ascii_case("COMPLETE")).then_some(UnfinishedExport { table, status })
}

/// The name of the last file in a list of addresses in S3. `None` if any line is something else.
fn last_listed_name(stream: impl BufRead) -> io::Result<Option<String>> {
    let mut last = None;
    for line in stream.split(b'\n') {
        let line = line?;
        let line = String::from_utf8_lossy(line.trim_ascii());
        match line.strip_prefix("s3://").and_then(|address| address.rsplit_once('/')) {
            Some((_, name)) if !name.contains([',', ';', '|', '\t']) => last = Some(name.to_owned()),
            _ if line.is_empty() => {}
            _ => return Ok(None),
        }
    }
    Ok(last)
}

/// Athena writes a Protocol Buffers message. The tag of its first field equals a line feed, and its lengths are control
/// characters, so none of the data formats looks like it.
fn is_query_metadata(stream: impl Read) -> io::Result<bool> {
    let mut head = Vec::new();
    stream.take(METADATA_HEAD_BYTES).read_to_end(&mut head)?;
    // Hive's text has the separators 1 to 3, and UTF-16 has zeros.
    let is_binary = head.iter().any(|byte| (4..b' ').contains(byte) && !byte.is_ascii_whitespace());
    Ok(head.starts_with(b"\n") && is_binary)
}
