//! Finds out which storage and catalog this host has behind a connection, without writing to them.
//!
//! Most services have no identity that every caller may read, so their address stands for it. Where the same address leads to
//! different services, as `localhost` can, only the comparison of a table between two nodes shows that.

use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use skein_engine_catalogs::iceberg::folder::draft_of;
use skein_engine_storage::blocking::blocking;
use skein_engine_storage::failure::{OrFailure, of_io};
use skein_engine_storage::files::{AwsSigner, Files, path_of, store_address};
use skein_model::connection::{Connection, HdfsPlace, InodeId, PathIdentity, StorageIdentity, is_hdfs, is_object};
use skein_model::data_plane::Failure;
use skein_model::hash::Hash256;
use skein_model::ids::ConnectionName;

use super::Client;
use crate::engine::Engine;

/// File systems whose clients may make up their own inode numbers. FUSE has many types, which all begin with `fuse`.
const OWN_INODE_NUMBERS: [&str; 8] = ["fuse", "cifs", "smb", "9p", "virtiofs", "vboxsf", "vfat", "exfat"];
/// Links are searched for among a warehouse's databases and tables.
const LINK_DEPTH: u32 = 2;
/// A folder of links has little else in it, so its first entries are enough.
const SEARCHED_ENTRIES: usize = 16;

impl Engine {
    pub(in crate::engine) async fn identify_connection(
        &self,
        name: &ConnectionName,
    ) -> Result<StorageIdentity, Failure> {
        let subject = self.subject(name)?;
        blocking("identifying a connection", move |_| {
            let mut identity = StorageIdentity::default();
            add_paths(&subject.config, &mut identity)?;
            add_stores(&subject.config, &mut identity)?;
            if let Client::Lake(_, target) = &subject.client
                && let Some(server) = target.catalog.server_id()?
            {
                identity.services.insert("the catalog's database".to_owned(), server);
            }
            Ok(identity)
        })
        .await
    }
}

/// The identity of a target's file or of its draft; `None` if neither exists. An object has no identity beyond existing.
pub(in crate::engine) fn identify_file(files: &Files, location: &str) -> io::Result<Option<StorageIdentity>> {
    // The draft comes first: an NFS client would remember that the final name is missing.
    for place in draft_of(location).into_iter().chain([location.to_owned()]) {
        match files.length(&place) {
            Ok(_) => {}
            // Without the right to list, a store denies access to a missing object.
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => continue,
            Err(error) => return Err(error),
        }
        let mut identity = StorageIdentity::default();
        if !is_object(&place)
            && let Ok(path) = path_of(&place)
        {
            identity.paths.insert(place, identify_path(&path, PathUse::Written, &Mounts::read()?)?);
        }
        return Ok(Some(identity));
    }
    Ok(None)
}

/// How a connection uses a local path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PathUse {
    Read,
    /// The first write creates it.
    Written,
}

fn add_paths(config: &Connection, identity: &mut StorageIdentity) -> Result<(), Failure> {
    let mut read = config.places();
    let mut written = Vec::new();
    match config {
        // Each host may have a copy of the description.
        Connection::HiveFiles(hive) => read.retain(|place| hive.description.as_ref() != Some(place)),
        Connection::Iceberg(lake) => {
            if lake.tables_at.is_none() {
                written.push(lake.warehouse.clone());
            }
            written.extend(lake.catalog_file.iter().chain(&lake.scratch).cloned());
        }
        Connection::HiveServer2(server) => written.extend(server.staging.clone()),
        Connection::HiveMetastore(_)
        | Connection::Glue(_)
        | Connection::GitHub(_)
        | Connection::GitLab(_)
        | Connection::Gitea(_) => {}
    }
    read.retain(|place| !written.contains(place));
    let mounts = Mounts::read().map_err(|error| of_io("reading the mounts", Mounts::FILE, &error))?;
    for (places, usage) in [(read, PathUse::Read), (written, PathUse::Written)] {
        for place in places.iter().filter(|place| !is_object(place)) {
            // A catalog that places its tables may have a warehouse that is no path.
            let Ok(path) = path_of(place) else { continue };
            let path: PathBuf = path.components().collect();
            let found = identify_path(&path, usage, &mounts).or_failure("reading a folder", place)?;
            identity.paths.insert(path.display().to_string(), found);
        }
    }
    Ok(())
}

/// Adds the addresses that may come from the host's environment or from Hadoop's files.
fn add_stores(config: &Connection, identity: &mut StorageIdentity) -> Result<(), Failure> {
    let (roots, storage) = config.stores();
    for root in roots {
        let address = store_address(&root, storage).or_failure("finding the store", &root)?;
        // An address can contain a password.
        identity.services.insert(root, Hash256::of(address.as_bytes()).to_string());
    }
    if config.glue().is_some_and(|glue| glue.region.is_none()) {
        let signer = AwsSigner::new("glue", None, storage)
            .map_err(|why| of_io("finding the region", "Glue", &io::Error::other(why)))?;
        identity.services.insert("Glue's region".to_owned(), signer.region);
    }
    let hadoop = config.hadoop();
    for place in config.places().into_iter().filter(|place| is_hdfs(place)) {
        // If either fails, so does every use of the place.
        if let Ok(HdfsPlace::Path { service, .. }) = hadoop.resolve(&place)
            && let Ok(name_nodes) = hadoop.name_nodes(&service)
        {
            let mut addresses: Vec<String> = name_nodes.iter().map(|(host, port)| format!("{host}:{port}")).collect();
            addresses.sort();
            identity.services.insert(place, addresses.join(","));
        }
    }
    Ok(())
}

fn identify_path(path: &Path, usage: PathUse, mounts: &Mounts) -> io::Result<PathIdentity> {
    let mut levels = Vec::new();
    let ancestors: Vec<&Path> = path.ancestors().collect();
    for level in ancestors.into_iter().rev() {
        let metadata = match fs::metadata(level) {
            Ok(metadata) => metadata,
            Err(error) if error.kind() == ErrorKind::NotFound => break,
            Err(error) => return Err(error),
        };
        let resolved = level.canonicalize()?;
        let kind = mounts.type_at(&resolved);
        // Writers replace a source that is a single file. A folder may be the host's own, with mounts or links to the data in it.
        let is_replaceable = usage == PathUse::Read && !metadata.is_dir();
        let leads_elsewhere = level == path && (mounts.has_any_below(&resolved) || has_links(path, LINK_DEPTH));
        if is_replaceable || leads_elsewhere || OWN_INODE_NUMBERS.iter().any(|prefix| kind.starts_with(prefix)) {
            levels.push(None);
            continue;
        }
        // An overlay creates a folder again when it is first written to.
        let created = if kind == "overlay" { None } else { creation_time(&metadata) };
        levels.push(Some(InodeId { inode: metadata.ino(), created }));
    }
    Ok(PathIdentity { levels, is_unused: usage == PathUse::Read && Files::is_vacant(path) })
}

/// Whether a folder is seen to contain symbolic links. An allowed root need not be open to listings.
fn has_links(folder: &Path, depth: u32) -> bool {
    let Ok(entries) = fs::read_dir(folder) else { return false };
    for entry in entries.take(SEARCHED_ENTRIES).flatten() {
        let Ok(kind) = entry.file_type() else { continue };
        if kind.is_symlink() || kind.is_dir() && depth > 1 && has_links(&entry.path(), depth - 1) {
            return true;
        }
    }
    false
}

/// Seconds since 1970. File systems without this time report an error or zero.
fn creation_time(metadata: &fs::Metadata) -> Option<u64> {
    let seconds = metadata.created().ok()?.duration_since(UNIX_EPOCH).ok()?.as_secs();
    (seconds > 0).then_some(seconds)
}

/// The mount points of this process with their file system types, the oldest first.
struct Mounts(Vec<(PathBuf, String)>);

impl Mounts {
    const FILE: &str = "/proc/self/mounts";

    fn read() -> io::Result<Self> {
        match fs::read(Self::FILE) {
            Ok(bytes) => Ok(Self::parse(&String::from_utf8_lossy(&bytes))),
            // Only Linux has the file.
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Self(Vec::new())),
            Err(error) => Err(error),
        }
    }

    fn parse(text: &str) -> Self {
        let mount = |line: &str| {
            let mut fields = line.split(' ').skip(1);
            Some((PathBuf::from(fields.next()?.replace("\\040", " ")), fields.next()?.to_owned()))
        };
        Self(text.lines().filter_map(mount).collect())
    }

    fn type_at(&self, path: &Path) -> &str {
        let above = self.0.iter().filter(|(point, _)| path.starts_with(point));
        above.max_by_key(|(point, _)| point.as_os_str().len()).map_or("", |(_, kind)| kind)
    }

    fn has_any_below(&self, path: &Path) -> bool {
        self.0.iter().any(|(point, _)| point != path && point.starts_with(path))
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use serde_json::{Value, json};
    use skein_model::connection::Connections;
    use skein_model::data_plane::SourceReader;

    use super::*;
    use crate::settings::EngineSettings;

    async fn identify(connection: &Value) -> StorageIdentity {
        let connections = Connections::from([("it".into(), serde_json::from_value(connection.clone()).unwrap())]);
        Engine::new(connections, EngineSettings::default()).identify("it".into()).await.unwrap()
    }

    /// Puts a new, empty folder at the path, as another host could have it.
    fn replace_folder(folder: &Path) {
        fs::rename(folder, folder.with_extension("old")).unwrap();
        fs::create_dir(folder).unwrap();
    }

    #[tokio::test]
    async fn a_lake_keeps_its_identity_through_its_first_write_and_a_copied_catalog_has_another() {
        let folder = tempfile::tempdir().unwrap();
        let lake = folder.path().join("lake");
        let catalog = lake.join("catalog.db");
        let connection = json!({"kind": "iceberg", "catalogFile": catalog, "warehouse": lake});
        let before = identify(&connection).await;
        assert!(!lake.exists());

        fs::create_dir(&lake).unwrap();
        fs::write(&catalog, "").unwrap();
        let created = identify(&connection).await;
        assert_eq!(before.conflict(&created), None);
        assert!(created.detail() > before.detail());

        fs::create_dir(lake.join("db")).unwrap();
        fs::write(&catalog, "a commit").unwrap();
        assert_eq!(identify(&connection).await, created);

        fs::copy(&catalog, lake.join("copy")).unwrap();
        fs::rename(lake.join("copy"), &catalog).unwrap();
        assert_eq!(created.conflict(&identify(&connection).await), catalog.to_str());
    }

    #[tokio::test]
    async fn missing_folders_on_different_disks_conflict_only_if_skein_would_create_them() {
        let folder = tempfile::tempdir().unwrap();
        let disk = folder.path().join("disk");
        fs::create_dir(&disk).unwrap();
        let missing = disk.join("missing");
        let lake = json!({"kind": "iceberg", "catalogFile": folder.path().join("catalog.db"), "warehouse": missing});
        let source = json!({"kind": "hive-files", "warehouse": missing});
        let lake_here = identify(&lake).await;
        let source_here = identify(&source).await;
        replace_folder(&disk);
        assert_eq!(lake_here.conflict(&identify(&lake).await), missing.to_str());
        assert_eq!(source_here.conflict(&identify(&source).await), None);
    }

    #[tokio::test]
    async fn a_source_is_the_same_below_another_folder_and_differs_from_an_empty_mount_point() {
        let folder = tempfile::tempdir().unwrap();
        let mounts = folder.path().join("mnt");
        let warehouse = mounts.join("warehouse");
        fs::create_dir_all(warehouse.join("db.db")).unwrap();
        let connection = json!({"kind": "hive-files", "warehouse": warehouse});
        let here = identify(&connection).await;

        replace_folder(&mounts);
        symlink(mounts.with_extension("old").join("warehouse"), &warehouse).unwrap();
        assert_eq!(here.conflict(&identify(&connection).await), None);

        replace_folder(&warehouse);
        assert_eq!(here.conflict(&identify(&connection).await), warehouse.to_str());
    }

    #[tokio::test]
    async fn each_host_may_have_its_own_folder_of_links() {
        for link in ["db.db", "db.db/t"] {
            let folder = tempfile::tempdir().unwrap();
            let warehouse = folder.path().join("warehouse");
            let link = warehouse.join(link);
            let connection = json!({"kind": "hive-files", "warehouse": warehouse});
            let make_link = || {
                fs::create_dir_all(link.parent().unwrap()).unwrap();
                symlink(folder.path().join("shared"), &link).unwrap();
            };
            make_link();
            let here = identify(&connection).await;
            replace_folder(&warehouse);
            make_link();
            assert_eq!(here.conflict(&identify(&connection).await), None);
        }
    }

    #[tokio::test]
    async fn a_store_is_identified_by_its_address_and_not_by_its_keys() {
        let store = |endpoint: &str, key: &str| {
            let storage = json!({
                "aws_endpoint": endpoint,
                "aws_allow_http": "true",
                "aws_access_key_id": key,
                "aws_secret_access_key": key,
            });
            json!({"kind": "hive-files", "warehouse": "s3://legacy/warehouse", "storage": storage})
        };
        let here = identify(&store("http://127.0.0.1:1", "a")).await;
        assert_eq!(here.conflict(&identify(&store("http://127.0.0.1:1/", "b")).await), None);
        assert_eq!(here.conflict(&identify(&store("http://127.0.0.1:2", "a")).await), Some("s3://legacy"));
    }

    #[test]
    fn a_folder_has_no_id_where_hosts_that_share_its_data_could_find_different_ones() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().canonicalize().unwrap();
        for (below, kind, has_id) in [("", "nfs4", true), ("", "fuse.s3fs", false), ("/db.db", "nfs4", false)] {
            let mounts =
                Mounts::parse(&format!("/dev/a / ext4 rw 0 0\nserver {}{below} {kind} rw 0 0", path.display()));
            let found = identify_path(&path, PathUse::Read, &mounts).unwrap();
            assert_eq!(found.levels.last().unwrap().is_some(), has_id, "{kind} at {below:?}");
        }
    }

    #[test]
    fn a_file_is_missing_or_different_in_a_copy_of_its_folder() {
        let folder = tempfile::tempdir().unwrap();
        let table = folder.path().join("t");
        let file = table.join("snap.avro");
        let files = Files::new(Default::default());
        let find = || identify_file(&files, file.to_str().unwrap()).unwrap();
        fs::create_dir(&table).unwrap();
        fs::write(&file, "same").unwrap();
        let original = find().unwrap();
        assert_eq!(original.conflict(&find().unwrap()), None);

        replace_folder(&table);
        assert_eq!(find(), None);
        fs::write(&file, "same").unwrap();
        assert_eq!(original.conflict(&find().unwrap()), file.to_str());
    }

    #[test]
    fn the_roots_of_two_disks_differ_by_their_creation_times_if_both_are_known() {
        let root = |created| {
            let path = PathIdentity { levels: vec![Some(InodeId { inode: 2, created })], is_unused: false };
            StorageIdentity { paths: [("/".to_owned(), path)].into(), ..StorageIdentity::default() }
        };
        assert_eq!(root(Some(1)).conflict(&root(Some(2))), Some("/"));
        assert_eq!(root(Some(1)).conflict(&root(None)), None);
    }
}
