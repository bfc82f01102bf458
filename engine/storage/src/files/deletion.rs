//! The one function by which Skein deletes files in a lake.
//!
//! Skein deletes only files that it wrote, and that no table lists: it never published them, or they had clear values and a new mask
//! has expired their snapshots. The caller states how it knows that, and [`Files::delete`] refuses a location that does not fit the
//! statement. No statement covers a source file, another writer's file or the metadata file of a real table.

use std::{fs, io};

use skein_model::connection::{is_hdfs, is_object};
use skein_model::data_plane::StagingId;
use skein_model::ids::MigrationId;
use uuid::Uuid;

use super::{Files, local};

/// Ends the name of a metadata file that no catalog has been told about.
pub const DRAFT_SUFFIX: &str = ".staged.json";
/// Begins the name of a file or table with which a connection is checked. A random uuid follows.
const PROBE_PREFIX: &str = "skein_check_";

/// The caller's reason to be sure that Skein wrote a file, and that no table needs it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unpublished {
    /// A file in `data/MIGRATION/RUN/` that the caller has just created, or that no table lists and the ledger does not need.
    StagedFile(MigrationId),
    /// A manifest, manifest list or statistics file of Skein's that has clear values, and that no snapshot lists.
    ExpiredMetadata,
    /// The draft of a metadata file.
    Draft,
    /// One of Spark's staging tables, with everything in its folder.
    StagingTable,
    /// The folder of a migration's staging tables, if it is empty.
    StagingNamespace,
    /// A file of a connection check.
    ProbeFile,
    /// The table of a connection check, with everything in its folder.
    ProbeTable,
}

impl Unpublished {
    fn covers(self, location: &str) -> bool {
        let steps: Vec<&str> = location.rsplit('/').collect();
        let is_probe = |name: &str| name.trim_start_matches('_').starts_with(PROBE_PREFIX);
        match (self, steps.as_slice()) {
            (Self::StagedFile(migration), [_, run, owner, ..]) => {
                *owner == migration.to_string() && run.parse::<u32>().is_ok()
            }
            (Self::ExpiredMetadata, _) => metadata_try(location).is_some(),
            (Self::Draft, [name, ..]) => name.ends_with(DRAFT_SUFFIX),
            (Self::StagingTable, [table, namespace, ..]) => {
                StagingId::parse(table).is_some() && StagingId::migration_of(namespace).is_some()
            }
            (Self::StagingNamespace, [namespace, ..]) => StagingId::migration_of(namespace).is_some(),
            (Self::ProbeFile, [_, "metadata", table, ..]) if is_probe(table) => true,
            (Self::ProbeFile | Self::ProbeTable, [name, ..]) => is_probe(name),
            _ => false,
        }
    }
}

/// The uuid that a manifest, a manifest list and a statistics file share if Skein wrote them together. Skein derives its uuids, so
/// they have version 5. Other writers draw random ones.
#[must_use]
pub fn metadata_try(location: &str) -> Option<Uuid> {
    let (folder, name) = location.rsplit_once('/')?;
    let uuid = match name.rsplit_once('.').filter(|_| folder.ends_with("/metadata"))? {
        (stem, "avro") if stem.starts_with("snap-") => stem.split_once("-0-")?.1,
        (stem, "avro") => stem.rsplit_once("-m")?.0,
        (stem, "stats") => stem.split_once('-')?.1,
        _ => return None,
    };
    Uuid::try_parse(uuid).ok().filter(|uuid| uuid.get_version_num() == 5)
}

impl Files {
    /// Deletes a file, or the folder of a scratch table. A link is deleted and not followed. A missing location is no error.
    ///
    /// # Errors
    /// `InvalidInput` if `proof` does not cover the location; otherwise when the store refuses.
    pub fn delete(&self, location: &str, proof: Unpublished) -> io::Result<()> {
        if !proof.covers(location) {
            let why = format!(
                "{location} is left in place, because Skein cannot prove that it is an unpublished file of its own"
            );
            return Err(io::Error::new(io::ErrorKind::InvalidInput, why));
        }
        self.forget_download(location);
        let deleted = match proof {
            Unpublished::StagingTable | Unpublished::ProbeTable => self.remove_tree(location),
            _ if is_hdfs(location) => self.hdfs.remove(location),
            _ if is_object(location) => self.objects.remove(&self.objects.object(location)?),
            Unpublished::StagingNamespace => fs::remove_dir(local(location)?),
            Unpublished::StagedFile(_) | Unpublished::ExpiredMetadata | Unpublished::Draft | Unpublished::ProbeFile => {
                fs::remove_file(local(location)?)
            }
        };
        match deleted {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            deleted => deleted,
        }
    }

    fn remove_tree(&self, location: &str) -> io::Result<()> {
        if is_hdfs(location) {
            return self.hdfs.remove_folder(location);
        }
        if !is_object(location) {
            self.folders.forget();
            return fs::remove_dir_all(local(location)?);
        }
        // In reverse, a table loses its metadata before its data.
        for (path, _) in self.list_below(location, usize::MAX)?.into_iter().rev() {
            self.objects.remove(&self.objects.object(&format!("{location}/{path}"))?)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    const OWN: &str = "00000000-0000-0000-0000-000000000007";

    #[test]
    fn no_proof_covers_a_source_or_metadata_or_the_files_of_another_migration() {
        let lake = tempfile::tempdir().unwrap();
        let files = Files::new(Arc::default());
        let proofs = [
            Unpublished::StagedFile(OWN.parse().unwrap()),
            Unpublished::ExpiredMetadata,
            Unpublished::Draft,
            Unpublished::StagingTable,
            Unpublished::StagingNamespace,
            Unpublished::ProbeFile,
            Unpublished::ProbeTable,
        ];
        for path in [
            "db.db/t/dt=1/000000_0",
            "db/t/metadata/00001-a.metadata.json",
            "db/t/metadata/00001-6ba7b810-9dad-51d1-80b4-00c04fd430c8.metadata.json",
            "db/t/metadata/6ba7b810-9dad-41d1-80b4-00c04fd430c8-m0.avro",
            "db/t/metadata/snap-7-0-6ba7b810-9dad-41d1-80b4-00c04fd430c8.avro",
            "db/t/data/00000000-0000-0000-0000-000000000008/1/1-0.0-1-0.parquet",
        ] {
            let location = format!("{}/{path}", lake.path().display());
            files.write_new(&location, b"rows").unwrap();
            let (folder, _) = location.rsplit_once('/').unwrap();
            for proof in proofs {
                assert_eq!(files.delete(&location, proof).unwrap_err().kind(), io::ErrorKind::InvalidInput);
                assert_eq!(files.delete(folder, proof).unwrap_err().kind(), io::ErrorKind::InvalidInput);
            }
            assert_eq!(files.read(&location).unwrap(), b"rows");
        }
    }

    #[test]
    fn a_failed_batch_deletes_no_file_whose_name_it_found_taken() {
        let lake = tempfile::tempdir().unwrap();
        let files = Files::new(Arc::default()).noting_created();
        let [taken, new] = ["a", "b"].map(|name| format!("{}/data/{OWN}/1/{name}", lake.path().display()));
        files.write_new(&taken, b"published").unwrap();
        files.create_new(&taken).unwrap_err();
        files.create_new(&new).unwrap().finish().unwrap();
        files.delete_created(OWN.parse().unwrap()).unwrap();
        assert_eq!(files.read(&taken).unwrap(), b"published");
        assert_eq!(files.read(&new).unwrap_err().kind(), io::ErrorKind::NotFound);
    }
}
