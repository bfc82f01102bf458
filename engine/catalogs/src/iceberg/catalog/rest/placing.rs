//! Publishing in a REST catalog that chooses its tables' locations: create, then commit.

use serde_json::Value;
use skein_engine_storage::files::MetadataSource;
use skein_model::data_plane::{Class, Failure, RegisterRequest, Registered, ReserveRequest};
use skein_model::ids::TableName;

use super::abilities::stage;
use super::client::{Answer, Effect};
use super::namespace::make_namespace;
use super::{RestCatalog, table_path};
use crate::iceberg::catalog::trial::SCRATCH;
use crate::iceberg::names::lost_reservation;
use crate::iceberg::placed::{creation, depends_on_numbering, filling, flatten, is_renumbered};
use crate::iceberg::table::{parse, read_decoded, spelt};

impl RestCatalog {
    pub(super) fn create(&self, request: &ReserveRequest) -> Result<(), Failure> {
        match self.create_in_namespace(request) {
            // Catalogs report a missing namespace in different ways.
            Ok(Answer::NotFound(_)) | Err(Failure { class: Class::Permanent, .. }) => {
                make_namespace(&self.client, &request.plan.target.name.database)?;
                self.outcome_of(self.create_in_namespace(request)?)
            }
            answer => self.outcome_of(answer?),
        }
    }

    fn create_in_namespace(&self, request: &ReserveRequest) -> Result<Answer, Failure> {
        let database = &request.plan.target.name.database;
        let mut body = creation(request)?;
        if depends_on_numbering(&body) && self.renumbers_columns(database, &body)? {
            flatten(&mut body);
        }
        self.client.post(&["namespaces", database, "tables"], &body, Effect::Changes)
    }

    /// Stages the creation, which creates nothing. If the catalog does not tell, `filling` refuses ids that have moved.
    fn renumbers_columns(&self, database: &str, creation: &Value) -> Result<bool, Failure> {
        make_namespace(&self.client, database)?;
        match stage(&self.client, database, SCRATCH, creation.clone()) {
            Ok(Answer::Ok(staged)) => Ok(is_renumbered(creation, &self.client.parsed::<Value>(&staged)?["metadata"])),
            Ok(Answer::NotFound(_) | Answer::Conflict(_)) => Ok(false),
            // Not every catalog stages tables.
            Err(failure) if failure.class == Class::Permanent => Ok(false),
            Err(failure) => Err(failure),
        }
    }

    /// A free name stays free: the staged files belong to the folder of a table that was dropped. The commit requires the uuid of
    /// the reservation that the caller has loaded, so it fails on any table that has taken the name since.
    pub(super) fn fill_reservation(&self, request: &RegisterRequest) -> Result<Registered, Failure> {
        let name = &request.name;
        let reservation = request.replacing.as_ref().ok_or_else(|| lost_reservation(name, "it is gone"))?;
        self.fill(name, reservation, &request.metadata_location).map(|()| Registered::Now)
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
        self.outcome_of(self.client.post(&table_path(name), &body, Effect::Changes)?)
    }

    fn outcome_of(&self, change: Answer) -> Result<(), Failure> {
        match change {
            Answer::Ok(_) => Ok(()),
            // An earlier attempt may have won. The caller loads the table next.
            Answer::NotFound(why) | Answer::Conflict(why) => Err(Failure::unknown(self.client.unavailable(&why))),
        }
    }

    fn document(&self, location: &str) -> Result<Value, Failure> {
        let cached = self.files.with_metadata_from(MetadataSource::Cache);
        read_decoded(&cached, location, |bytes| parse(location, bytes))
    }
}
