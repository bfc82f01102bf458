//! Turns the places that a user names into the connections `legacy` and `lake`.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use skein_model::connection::is_object;

use crate::args::SourceArgs;
use crate::node_program;

pub(super) fn is_metastore(place: &str) -> bool {
    place.starts_with("thrift://")
}

/// A location in a store as it is, or a path without links and dots. Its end need not exist.
pub(super) fn absolute(place: &str) -> Result<String> {
    if is_object(place) || is_metastore(place) {
        return Ok(place.trim_end_matches('/').to_owned());
    }
    let path = place.strip_prefix("file://").or_else(|| place.strip_prefix("file:")).unwrap_or(place);
    if path.contains("://") {
        bail!("{place} is not a path, or a location such as s3://, gs://, abfss://, hdfs:// or thrift://");
    }
    if let Some((scheme, rest)) = path.split_once(':') {
        let meant = format!("{}://{}", scheme.to_lowercase(), rest.trim_start_matches('/'));
        if is_object(&meant) || is_metastore(&meant) {
            bail!(
                "{place} would be a local folder: did you mean {meant}?\nnext: write that, or ./{place} for the folder"
            );
        }
    }
    let mut real = PathBuf::new();
    for part in std::path::absolute(path).with_context(|| format!("{path:?} is not a path"))?.components() {
        if part == Component::ParentDir {
            _ = real.pop()
        } else {
            real.push(part)
        }
        real = real.canonicalize().unwrap_or(real);
    }
    real.into_os_string().into_string().ok().with_context(|| format!("the path of {place} is not UTF-8"))
}

fn with_storage(mut connection: Value, arguments: &SourceArgs) -> Value {
    if !arguments.storage.is_empty() {
        connection["storage"] = arguments.storage.iter().cloned().collect();
    }
    connection
}

/// The connection to `source`, which is [`absolute`].
pub(super) fn legacy(source: &str, arguments: &SourceArgs) -> Result<Value> {
    let mut connection = of_its_kind(source, arguments)?;
    if arguments.subfolders {
        connection["subfolders"] = json!(["*.*"]);
    }
    Ok(connection)
}

/// The warehouse that is one folder below a local `source` without databases of its own.
pub(super) fn warehouse_below(source: &Path) -> Option<PathBuf> {
    // The node reports a folder that cannot be listed.
    let entries = |folder: &Path| folder.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    let is_database = |path: &Path| path.extension().is_some_and(|ending| ending == "db") && path.is_dir();
    let is_warehouse = |folder: &Path| entries(folder).any(|path| is_database(&path));
    if is_database(source) || is_warehouse(source) {
        return None;
    }
    let is_plain = |name: &str| !name.starts_with(['.', '_']) && !name.contains('=');
    entries(source)
        .filter(|path| is_plain(&path.file_name().unwrap_or_default().to_string_lossy()) && is_warehouse(path))
        .min()
}

fn of_its_kind(source: &str, arguments: &SourceArgs) -> Result<Value> {
    let mut roots = arguments.root.iter().map(|root| absolute(root)).collect::<Result<BTreeSet<_>>>()?;
    if is_metastore(source) {
        if arguments.describes_folders() || arguments.header.is_some() {
            bail!(
                "--layout, --folder-columns, --header or --description is for folders, and a metastore describes its tables itself\nnext: leave it out"
            );
        }
        roots.extend(table_folders(source, arguments)?);
        let uris: Vec<&str> = source.split(',').collect();
        return Ok(with_storage(json!({ "kind": "hive-metastore", "uris": uris, "allowedRoots": roots }), arguments));
    }
    if !is_object(source) && !Path::new(source).is_dir() && !Path::new(source).is_file() {
        let found = if Path::new(source).exists() { "is neither a file nor a folder" } else { "does not exist" };
        bail!("{source} {found}\nnext: name a data file, or the folder of a table, a database or a warehouse");
    }
    let mut connection = json!({ "kind": "hive-files", "warehouse": source, "layout": "auto" });
    if let Some(header) = arguments.header {
        connection["csvHeader"] = json!(header);
    }
    if !arguments.folder_columns.is_empty() {
        connection["folderColumns"] = json!(arguments.folder_columns);
        connection["layout"] = json!("table");
    }
    if let Some(layout) = &arguments.layout {
        connection["layout"] = json!(layout);
    }
    if let Some(description) = &arguments.description {
        connection["description"] = absolute(description)?.into();
    }
    if !roots.is_empty() {
        roots.insert(source.to_owned());
        connection["allowedRoots"] = json!(roots);
    }
    Ok(with_storage(connection, arguments))
}

/// The folders of the selected tables, or of their databases, as the metastore has them.
fn table_folders(uris: &str, arguments: &SourceArgs) -> Result<BTreeSet<String>> {
    let include =
        arguments.include.iter().map(ToString::to_string).chain(arguments.include.is_empty().then(|| "*.*".to_owned()));
    let mut command = Command::new(node_program::find()?);
    let output = command
        .args(["locations", "--", uris])
        .args(include)
        .stdin(Stdio::null())
        .output()
        .context("skein-node cannot be started")?;
    if !output.status.success() {
        bail!("{}", String::from_utf8_lossy(&output.stderr).trim().trim_start_matches("error: "));
    }
    let locations: Vec<String> = serde_json::from_slice(&output.stdout).context("the locations are not understood")?;
    if locations.is_empty() {
        bail!(
            "{uris} has no table that --include selects\nnext: write patterns over database.table, such as 'sales.*'"
        );
    }
    let folder = |location: &String| {
        let location = location
            .strip_prefix("file:")
            .map_or(location.clone(), |path| format!("/{}", path.trim_start_matches('/')));
        location
            .rsplit_once('/')
            .filter(|(above, _)| above.ends_with(".db"))
            .map_or(location.as_str(), |(above, _)| above)
            .to_owned()
    };
    Ok(locations.iter().map(folder).filter(|folder| folder.starts_with('/') || is_object(folder)).collect())
}

/// The connection to `target`, which is [`absolute`]. The catalog of a store is by default a file in `local`.
pub(super) fn lake(target: &str, catalog: Option<&str>, local: &Path, arguments: &SourceArgs) -> Result<Value> {
    let mut connection = json!({ "kind": "iceberg", "warehouse": target });
    match catalog {
        _ if is_metastore(target) => {
            bail!("the target is a folder or a location in an object store\nnext: name the metastore with --catalog")
        }
        None => {
            connection["catalogFile"] =
                json!(if is_object(target) { local } else { Path::new(target) }.join("catalog.db"))
        }
        Some(uris) if is_metastore(uris) => connection["hive"] = json!({ "uris": uris.split(',').collect::<Vec<_>>() }),
        Some(uri) if uri.starts_with("http") => connection["rest"] = json!({ "uri": uri }),
        Some(_) => bail!(
            "--catalog is neither https://… nor thrift://…\nnext: for other catalogs, configure a node (`skein docs catalogs`)"
        ),
    }
    Ok(with_storage(connection, arguments))
}
