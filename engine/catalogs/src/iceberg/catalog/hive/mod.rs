//! A Hive Metastore as the catalog.
//!
//! In: names and metadata locations. Out: what a name points at; names that were moved. Holds: [`HiveCatalog`]. Not here: the
//! calls (`crate::metastore`), the tables' columns in Hive's words (`types`).
//!
//! A table of Iceberg is a table of the metastore with the property `metadata_location`, as in Iceberg's own Hive catalog. A name is
//! taken by making the table, which only one can; it is moved by altering the table on the condition that it still points
//! where it did. There is no such condition for removing a table: that looks first, then removes.

use std::collections::BTreeMap;
use std::sync::{Mutex, OnceLock};

use skein_engine_storage::classify::{FailureCause, RequestEffect, classify};
use skein_engine_storage::files::{Files, MetadataSource};
use skein_model::connection::{CatalogAbilities, HiveCatalog as Config, Kerberos};
use skein_model::data_plane::{Failure, LoadedTable, Outcome, RegisterRequest, Registered, ReplaceRequest, Replaced};
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;
use skein_model::plan::PlanTarget;
use skein_model::problem::{Code, Problem};

use super::widths::{ColumnWidths, fits, one_line};
use super::{Catalog, Known, Listed, TableCommit, metadata};
use crate::iceberg::head;
use crate::metastore::{Column, MetastoreError, NewTable, Session, WithoutLocks};

pub(super) mod types;

/// The property that points at the metadata file.
pub(super) const LOCATION: &str = "metadata_location";
/// The property that points at the file before.
pub(super) const PREVIOUS: &str = "previous_metadata_location";
/// The property that says what keeps the rows.
pub(super) const TABLE_TYPE: &str = "table_type";
pub(super) const ICEBERG: &str = "ICEBERG";
/// Iceberg's table property that turns the metastore's lock off for all writers.
const LOCK_ENABLED: &str = "engine.hive.lock-enabled";
/// Properties in which other writers describe their last commit.
const OF_ONE_SNAPSHOT: [&str; 7] =
    ["current-snapshot-", "current-schema", "snapshot-count", "numFiles", "numRows", "totalSize", "metadata_hash"];
/// Keeps the metastore from listing the table's folder within the call.
const NO_STATISTICS: &str = "DO_NOT_UPDATE_STATS";
/// To whom tables belong whose metadata names nobody.
const OWNER: &str = "skein";
/// The widths in the metastore's `package.jdo`, which are the same from Hive 2.3 to 4.0.
const WIDTHS: ColumnWidths = ColumnWidths { name: 767, type_text: 32_672 };
const DATABASE_CHARS: usize = 128;
const OWNER_CHARS: usize = 767;
const KEY_CHARS: usize = 256;
const VALUE_CHARS: usize = 32_672;

/// A Hive Metastore.
#[derive(Debug)]
pub(super) struct HiveCatalog {
    files: Files,
    config: Config,
    kerberos: Kerberos,
    /// Databases that are known to exist.
    databases: Mutex<Known>,
    knows_zones: OnceLock<bool>,
}

/// What stands under a name.
enum Standing {
    /// Nothing.
    Free,
    /// A table of Iceberg, with its metadata location.
    Iceberg(String),
    /// A table or view of another kind.
    Other(String),
}

impl Standing {
    /// The metadata location, which is empty for a table of another kind.
    fn location(self) -> Option<String> {
        match self {
            Self::Free => None,
            Self::Iceberg(location) => Some(location),
            Self::Other(_) => Some(String::new()),
        }
    }
}

impl HiveCatalog {
    /// The metastore that `config` names. Nothing is asked yet.
    pub(super) fn new(files: Files, config: Config, kerberos: Kerberos) -> Self {
        Self { files, config, kerberos, databases: Mutex::default(), knows_zones: OnceLock::new() }
    }

    fn session(&self) -> Result<Session, Failure> {
        Session::pooled(self.config.service(&self.kerberos)).map_err(Failure::from)
    }

    fn standing(session: &mut Session, name: &TableName) -> Result<Standing, Failure> {
        let Some(mut table) = session.table(name)? else { return Ok(Standing::Free) };
        let iceberg = table.properties.get(TABLE_TYPE).is_some_and(|kind| kind.eq_ignore_ascii_case(ICEBERG));
        Ok(match table.properties.remove(LOCATION).filter(|_| iceberg) {
            Some(location) => Standing::Iceberg(location),
            None => Standing::Other(table.kind),
        })
    }

    /// The metadata location that a name points at; what is no table of Iceberg points at nothing that anybody expects.
    fn found(&self, name: &TableName) -> Result<Option<String>, Failure> {
        Ok(Self::standing(&mut self.session()?, name)?.location())
    }

    /// The table whose name points at the metadata file at `location`, as the metastore wants it.
    fn table<T>(
        &self,
        name: &TableName,
        location: &str,
        previous: Option<&str>,
        then: impl FnOnce(&NewTable<'_>) -> T,
    ) -> Result<T, Failure> {
        let metadata = metadata(&self.files, location)?;
        let fields = metadata.current_schema().as_struct().fields();
        let columns = |zones| fields.iter().map(|field| types::column(field, zones)).collect::<Vec<Column>>();
        let columns = columns(columns(true) != columns(false) && self.knows_zones()?);
        let mut properties: BTreeMap<String, String> =
            metadata.properties().iter().map(|(key, value)| (key.clone(), value.clone())).collect();
        let owner = one_line(properties.get("owner").map_or(OWNER, String::as_str), OWNER_CHARS);
        // Part of a value could mislead its readers, who find all properties in the metadata file.
        properties.retain(|key, value| fits(key, KEY_CHARS) && fits(value, VALUE_CHARS));
        for (key, value) in [
            ("EXTERNAL", "TRUE"),
            (NO_STATISTICS, "true"),
            (TABLE_TYPE, ICEBERG),
            ("uuid", &metadata.uuid().to_string()),
            (LOCATION, location),
        ] {
            properties.insert(key.to_owned(), value.to_owned());
        }
        if properties.get("engine.hive.enabled").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
            properties.insert(
                "storage_handler".to_owned(),
                "org.apache.iceberg.mr.hive.HiveIcebergStorageHandler".to_owned(),
            );
        }
        properties.extend(previous.map(|previous| (PREVIOUS.to_owned(), previous.to_owned())));
        let location = metadata.location();
        Ok(then(&NewTable { name, owner: &owner, columns: &columns, location, properties: &properties }))
    }

    /// Whether the metastore is of Hive 3 or later, which brought both catalogs and timestamps with a zone.
    fn knows_zones(&self) -> Result<bool, Failure> {
        if let Some(known) = self.knows_zones.get() {
            return Ok(*known);
        }
        let catalogs = self.session()?.catalogs()?;
        Ok(*self.knows_zones.get_or_init(|| !catalogs.is_empty()))
    }

    /// Points `name` at another file, if it points at `expected`.
    fn alter(&self, name: &TableName, expected: &str, location: &str) -> Result<Replaced, Failure> {
        let alter = |session: &mut Session| self.alter_locked(session, name, expected, location);
        self.session()?.locked(name, WithoutLocks::Proceed, alter)?
    }

    fn alter_locked(
        &self,
        session: &mut Session,
        name: &TableName,
        expected: &str,
        location: &str,
    ) -> Result<Replaced, Failure> {
        match Self::standing(session, name)? {
            Standing::Iceberg(found) if found == expected => {}
            other => return Ok(Replaced::Differs { found: other.location() }),
        }
        let altered =
            self.table(name, location, Some(expected), |table| session.alter_table_if(table, LOCATION, expected))?;
        let Err(error) = altered else { return Ok(Replaced::Now) };
        let failure = changing(error);
        if failure.outcome == Outcome::Unknown {
            return Err(failure);
        }
        // The metastore says no: somebody else was faster, or its own second try found what the first one had done.
        match self.found(name)? {
            Some(found) if found == location => Ok(Replaced::Now),
            Some(found) if found == expected => Err(failure),
            found => Ok(Replaced::Differs { found }),
        }
    }

    fn create(&self, name: &TableName, location: &str) -> Result<Registered, Failure> {
        let mut session = self.session()?;
        match self.table(name, location, None, |table| session.create_table(table))? {
            Ok(true) => Ok(Registered::Now),
            Ok(false) => Ok(Registered::NameTaken),
            Err(error) => {
                let failure = changing(error);
                if failure.outcome == Outcome::Unknown {
                    return Err(failure);
                }
                match self.found(name)? {
                    Some(found) if found == location => Ok(Registered::Now),
                    Some(_) => Ok(Registered::NameTaken),
                    None => Err(failure),
                }
            }
        }
    }
}

impl HiveCatalog {
    /// Points `present` at the next metadata file, and keeps the properties that only the metastore has.
    fn advance(&self, session: &mut Session, commit: &TableCommit<'_>, location: &str) -> Result<bool, Failure> {
        let Some(present) = session.table(commit.name)? else { return Ok(false) };
        if present.properties.get(LOCATION).map(String::as_str) != Some(commit.base) {
            return Ok(false);
        }
        let altered = self.table(commit.name, location, Some(commit.base), |new| {
            let mut properties = present.properties.clone();
            properties.retain(|name, _| !OF_ONE_SNAPSHOT.iter().any(|prefix| name.starts_with(prefix)));
            properties.extend(new.properties.clone());
            let owner = present.owner.as_deref().unwrap_or(new.owner);
            let table = NewTable { owner, properties: &properties, ..*new };
            let same = present
                .storage
                .columns
                .iter()
                .zip(new.columns)
                .take_while(|(old, new)| (&old.name, &old.type_text) == (&new.name, &new.type_text))
                .count();
            match session.alter_table_if(&table, LOCATION, commit.base) {
                // A metastore may refuse another type at a position, and lets columns go and come at the end. Leaving its
                // columns as they are would make it refuse the commits of Iceberg's own writers.
                Err(MetastoreError::Told { .. }) if same < present.storage.columns.len() => {
                    let shortened =
                        NewTable { columns: &new.columns[..same], properties: &present.properties, ..table };
                    session.alter_table_if(&shortened, LOCATION, commit.base)?;
                    session.alter_table_if(&table, LOCATION, commit.base)
                }
                outcome => outcome,
            }
        });
        altered?.map(|()| true).map_err(changing)
    }
}

impl Catalog for HiveCatalog {
    fn commit(&self, commit: &TableCommit<'_>) -> Result<bool, Failure> {
        let (location, mut session) = (commit.write_metadata()?, self.session()?);
        if commit.property(LOCK_ENABLED).is_some_and(|enabled| enabled.eq_ignore_ascii_case("false")) {
            return self.advance(&mut session, commit, &location);
        }
        let unlocked = |error: MetastoreError| {
            if error.is_outage() {
                return error.into_failure();
            }
            let why = error.to_string();
            let next = format!(
                "Check the metastore's locks (SHOW LOCKS). If it has none and is 2.3.10, 4.0 or later, set the table property \
                {LOCK_ENABLED} to false; Skein retries automatically"
            );
            Failure::transient(Problem::new(Code::CatalogUnavailable, "locking the table failed", why, next))
        };
        let advance = |session: &mut Session| self.advance(session, commit, &location);
        session.locked(commit.name, WithoutLocks::Fail, advance).map_err(unlocked)?
    }

    fn load_from(&self, name: &TableName, source: MetadataSource) -> Result<Option<LoadedTable>, Failure> {
        match Self::standing(&mut self.session()?, name)? {
            Standing::Free => Ok(None),
            Standing::Iceberg(location) => head::load(&self.files.with_metadata_from(source), location).map(Some),
            Standing::Other(kind) => Ok(Some(LoadedTable::of_other_kind(&format!("a {kind} of Hive")))),
        }
    }

    /// A metastore that denies a name raises the same exception as one whose database is down.
    fn probe_read(&self, _: &TableName) -> Result<(), Failure> {
        Session::open(self.config.service(&self.kerberos))?.databases().map(drop).map_err(Failure::from)
    }

    fn tables(&self) -> Result<Vec<Listed>, Failure> {
        self.tables_in(&DatabaseScope::All)
    }

    fn tables_in(&self, scope: &DatabaseScope) -> Result<Vec<Listed>, Failure> {
        let mut session = self.session()?;
        let mut tables = Vec::new();
        for database in session.databases()?.into_iter().filter(|name| scope.includes(name)) {
            for table in session.tables(&database)? {
                let name = TableName::new(database.clone(), table);
                if scope.selects(&name)
                    && let Standing::Iceberg(location) = Self::standing(&mut session, &name)?
                {
                    tables.push(Listed { name, metadata_location: Some(location) });
                }
            }
        }
        Ok(tables)
    }

    fn fit_for(&self, name: &TableName) -> Result<(), Failure> {
        let both = format!("{}{}", name.database, name.table);
        let why = if !both.is_ascii() || !fits(&name.database, DATABASE_CHARS) {
            format!("its names are in ASCII, and a database's has at most {DATABASE_CHARS} characters")
        } else if both.contains('-') && self.session()?.is_before_hive_4()? {
            "before Hive 4, its names have only letters, digits and `_`".to_owned()
        } else {
            return Ok(());
        };
        let what = format!("The metastore cannot hold {name}");
        Err(Failure::permanent(Problem::new(Code::TargetNameInvalid, what, why, "Change the policy's target name")))
    }

    fn abilities_for(&self, table: &PlanTarget) -> Result<CatalogAbilities, Failure> {
        WIDTHS.abilities_for(table, |field| types::column(field, true))
    }

    fn prepare(&self, name: &TableName) -> Result<(), Failure> {
        Known::once(&self.databases, &name.database, || {
            self.session()?.create_database(&name.database).map_err(Failure::from)
        })
    }

    fn register(&self, request: &RegisterRequest) -> Result<Registered, Failure> {
        let (name, location) = (&request.name, &request.metadata_location);
        if let Some(tombstone) = &request.replacing
            && matches!(self.alter(name, tombstone, location)?, Replaced::Now)
        {
            return Ok(Registered::Now);
        }
        // A database may have been removed since it was known.
        self.session()?.create_database(&name.database)?;
        self.create(name, location)
    }

    fn replace(&self, request: &ReplaceRequest) -> Result<Replaced, Failure> {
        let name = &request.name;
        if let Some(replacement) = &request.replacement {
            return self.alter(name, &request.expected, replacement);
        }
        let found = self.found(name)?;
        if found.as_ref() != Some(&request.expected) {
            return Ok(Replaced::Differs { found });
        }
        match self.session()?.drop_table(name) {
            Ok(true) => Ok(Replaced::Now),
            Ok(false) => Ok(Replaced::Differs { found: None }),
            Err(error) => Err(changing(error).of_drop()),
        }
    }
}

/// The failure of a change: one that was sent and not answered may have been done.
fn changing(error: MetastoreError) -> Failure {
    let why = error.to_string();
    let next = "Check that the metastore runs, and its log; Skein retries automatically";
    let problem = Problem::new(Code::CatalogUnavailable, "using the catalog failed", why, next);
    let cause = match error.cause() {
        _ if matches!(error, MetastoreError::Malformed { .. }) => FailureCause::Unclear,
        // The next try reads the entry again.
        FailureCause::Rejected => FailureCause::Passing,
        cause => cause,
    };
    classify(cause, RequestEffect::Change, problem)
}
