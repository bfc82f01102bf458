//! Publishing in a REST catalog that chooses its tables' locations: create, then commit.

use serde_json::{Value, json};
use skein_engine_storage::failure::{OrFailure, internal};
use skein_model::data_plane::{Class, Failure, RegisterRequest, Registered, ReserveRequest};
use skein_model::ids::TableName;

use super::client::{Answer, Effect};
use super::namespace::make_namespace;
use super::{RestCatalog, table_path};
use crate::iceberg::catalog::Catalog;
use crate::iceberg::catalog::trial::SCRATCH;
use crate::iceberg::metadata::file;
use crate::iceberg::names::{lost_reservation, table_place};
use crate::iceberg::placed::{creation, depends_on_numbering, filling, flatten, is_renumbered};
use crate::iceberg::table::spelt;

impl RestCatalog {
    pub(super) fn create(&self, request: &ReserveRequest) -> Result<(), Failure> {
        let database = &request.plan.target.name.database;
        make_namespace(&self.client, database)?;
        let mut body = creation(request)?;
        if depends_on_numbering(&body) && self.renumbers_columns(database, &body)? {
            flatten(&mut body);
        }
        self.change(&["namespaces", database, "tables"], &body)
    }

    /// Stages the creation, which creates nothing. If the catalog does not tell, `filling` refuses ids that have moved.
    fn renumbers_columns(&self, database: &str, creation: &Value) -> Result<bool, Failure> {
        let mut body = creation.clone();
        body["name"] = json!(SCRATCH);
        body["stage-create"] = json!(true);
        match self.client.post(&["namespaces", database, "tables"], &body, Effect::Probe) {
            Ok(Answer::Ok(staged)) => Ok(is_renumbered(creation, &self.client.parsed::<Value>(&staged)?["metadata"])),
            Ok(Answer::NotFound(_) | Answer::Conflict(_)) => Ok(false),
            // Not every catalog stages tables.
            Err(failure) if failure.class == Class::Permanent => Ok(false),
            Err(failure) => Err(failure),
        }
    }

    /// A free name stays free: the staged files belong to the folder of a table that was dropped.
    pub(super) fn fill_reservation(&self, request: &RegisterRequest) -> Result<Registered, Failure> {
        let name = &request.name;
        let found = self.load(name)?.ok_or_else(|| lost_reservation(name, "it is gone"))?;
        if request.replacing.as_ref() != Some(&found.metadata_location) {
            return Ok(Registered::NameTaken);
        }
        self.fill(name, &found.metadata_location, &request.metadata_location).map(|()| Registered::Now)
    }

    /// Commits the snapshot of the metadata file `location` to the table whose metadata file is `base`.
    pub(super) fn fill(&self, name: &TableName, base: &str, location: &str) -> Result<(), Failure> {
        let present = self.document(base)?;
        let staged = self.document(location)?;
        let folder = |table: &Value| spelt(&self.files, table["location"].as_str().unwrap_or_default());
        if folder(&present) != folder(&staged) {
            return Err(lost_reservation(
                name,
                format!("it is stored in {}, expected {}", folder(&present), folder(&staged)),
            ));
        }
        let body = filling(&present, &staged, location).map_err(|why| lost_reservation(name, why))?;
        self.change(&table_path(name), &body)
    }

    fn change(&self, path: &[&str], body: &Value) -> Result<(), Failure> {
        match self.client.post(path, body, Effect::Changes)? {
            Answer::Ok(_) => Ok(()),
            // An earlier attempt may have won. The caller loads the table next.
            Answer::NotFound(why) | Answer::Conflict(why) => Err(Failure::unknown(self.client.unavailable(&why))),
        }
    }

    fn document(&self, location: &str) -> Result<Value, Failure> {
        const DOING: &str = "reading a table's metadata";
        let bytes = self.files.read(&table_place(location)?).or_failure(DOING, location)?;
        file::parse(&bytes).map_err(|error| internal(DOING, format!("{location}: {error}")))
    }
}
