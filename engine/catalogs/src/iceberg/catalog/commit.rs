//! A commit as it is handed to a catalog.

use iceberg::spec::TableMetadata;
use serde_json::Value;
use skein_engine_storage::failure::OrInternal;
use skein_engine_storage::files::Files;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use uuid::Uuid;

use crate::iceberg::folder::write_metadata_files;
use crate::iceberg::names::METADATA_FOLDER;
use crate::iceberg::table::{read, unreadable};

/// A conditional commit, in the forms that catalogs take.
#[derive(Debug)]
pub struct TableCommit<'a> {
    /// The table.
    pub name: &'a TableName,
    /// The metadata file that the name must still point at.
    pub base: &'a str,
    /// The body of a REST catalog's commit.
    pub request: Value,
    pub(in crate::iceberg) files: &'a Files,
    pub(in crate::iceberg) next: &'a TableMetadata,
}

impl TableCommit<'_> {
    /// A property of the table.
    #[must_use]
    pub fn property(&self, name: &str) -> Option<&str> {
        self.next.properties().get(name).map(String::as_str)
    }

    /// Writes the next metadata file, for a catalog that only keeps a pointer, and returns its location.
    ///
    /// # Errors
    /// When the store refuses.
    pub fn write_metadata(&self) -> Result<String, Failure> {
        let bytes = serde_json::to_vec(self.next).or_internal("writing table metadata")?;
        let version = self.base.rsplit('/').next().and_then(|name| name.split('-').next()?.parse::<u64>().ok());
        let (version, uuid) = (version.unwrap_or(0) + 1, Uuid::new_v5(&self.next.uuid(), &bytes));
        let location = format!("{}/{METADATA_FOLDER}/{version:05}-{uuid}.metadata.json", self.next.location());
        write_metadata_files(self.files, &[(location.clone(), bytes.clone())])?;
        // This also fills the cache for the load that follows the commit.
        if read(self.files, &location)? != bytes {
            self.files.forget_download(&location);
            return Err(unreadable(&location, &"the store has other bytes than were written"));
        }
        Ok(location)
    }
}
