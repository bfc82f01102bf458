//! Checks a connection step by step, with the clients that migrations use.

mod abilities;
mod identify;
mod probe;
mod steps;

use std::io;
use std::sync::Arc;

use skein_engine_batches::hiveserver2::LegacyServer;
use skein_engine_catalogs::metastore::Session;
use skein_engine_sources::{HiveSource, Source, is_vacant_root};
use skein_engine_storage::blocking::blocking;
use skein_engine_storage::failure::of_io;
use skein_engine_storage::files::{Files, Unpublished, glue_identity, identity};
use skein_model::connection::{
    CheckOptions, CheckStep, Connection, HdfsPlace, HiveServer2, IcebergTarget, KerberosService, MetastoreService, Qop,
    is_hdfs, is_object,
};
use skein_model::data_plane::Failure;
use skein_model::glob::DatabaseScope;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::problem::{Code, Problem, ProblemKind};
use uuid::Uuid;

use super::{Engine, Target};
pub(super) use identify::identify_file;
pub(super) use probe::probe_scratch;
use steps::{Steps, Stopped};

/// Tables that are tried until one has a file: some are views, empty, or outside of the allowed roots.
const MAX_TABLES: usize = 20;

/// A connection with the client that the engine has for it.
struct Subject {
    name: ConnectionName,
    config: Connection,
    client: Client,
}

enum Client {
    Source(Arc<Source>),
    Lake(Box<IcebergTarget>, Arc<Target>),
    Witness(Box<HiveServer2>, Arc<LegacyServer>),
    /// The node calls a forge itself.
    Forge,
}

impl Engine {
    pub(super) async fn check(&self, name: &ConnectionName, options: CheckOptions) -> Result<Vec<CheckStep>, Failure> {
        let subject = self.subject(name)?;
        let is_source = matches!(subject.client, Client::Source(_));
        let only_lake = self.targets.keys().next().filter(|_| is_source && self.targets.len() == 1);
        let lake = options.target.as_ref().or(only_lake);
        let lake = lake.map(|name| self.target(name).and_then(|_| self.subject(name))).transpose()?;
        let mut check = Check {
            files: self.files.clone(),
            table: options.table,
            database: options.database,
            steps: Steps::default(),
        };
        blocking("checking a connection", move |_| {
            let passed =
                std::iter::once(&subject).chain(&lake).try_for_each(|subject| check.connection(subject)).is_ok();
            if passed && is_source && lake.is_none() {
                check.steps.skip(("write", "the lake"), "name one with --target");
            }
            Ok(check.steps.0)
        })
        .await
    }

    fn subject(&self, name: &ConnectionName) -> Result<Subject, Failure> {
        let config = self.connections.get(name).ok_or_else(|| self.unknown(name))?;
        let client = match (config, self.legacy.get(name)) {
            (Connection::HiveServer2(config), Some(server)) => {
                Client::Witness(config.clone().into(), Arc::clone(server))
            }
            (Connection::Iceberg(config), _) => Client::Lake(config.clone().into(), self.target(name)?),
            (Connection::GitHub(_) | Connection::GitLab(_) | Connection::Gitea(_), _) => Client::Forge,
            _ => Client::Source(self.source(name)?),
        };
        Ok(Subject { name: name.clone(), config: config.clone(), client })
    }
}

struct Check {
    files: Files,
    table: Option<TableName>,
    database: Option<String>,
    steps: Steps,
}

impl Check {
    fn connection(&mut self, subject: &Subject) -> Result<(), Stopped> {
        self.identities(&subject.config)?;
        if let Some(metastore) = subject.config.metastore() {
            self.metastore(metastore)?;
        }
        self.file_systems(&subject.config)?;
        let name = subject.name.0.as_str();
        match &subject.client {
            Client::Source(source) => {
                let mut tables = source.select().map_err(|failure| failure.problem);
                if let Err(problem) = &tables
                    && subject.config.glue().is_some()
                    && let Ok(readable) = source.select_in(&DatabaseScope::Readable)
                {
                    self.steps.warn(("tables", name), problem.clone());
                    tables = Ok(readable);
                }
                let tables =
                    self.steps.record(("tables", name), tables, |tables| format!("{} listed", tables.len()))?;
                self.mounts(&subject.config)?;
                let Source::Hive(source) = source.as_ref() else { return Ok(()) };
                let tables = self.table.take().map_or(tables, |table| vec![table]);
                self.one_file(source, &tables)
            }
            Client::Lake(config, target) => {
                // Listing a metastore's Iceberg tables would ask for each of its tables.
                let mut loaded = target.catalog.load(&absent_table());
                // Skein's rights may be limited to other namespaces.
                if let Err(failure) = &loaded
                    && failure.problem.kind() == Some(ProblemKind::CatalogForbids)
                    && target.catalog.probe_read(&absent_table()).is_ok()
                {
                    let next = "Nothing, if no policy uses that namespace; --database NAME tries another";
                    let what = "The catalog forbids the namespace default";
                    let problem = Problem::new(Code::CatalogUnavailable, what, failure.problem.why.clone(), next);
                    self.steps.warn(("catalog", "default"), problem);
                    loaded = Ok(None);
                }
                self.steps
                    .record(("catalog", name), loaded.map_err(|failure| failure.problem), |_| "answers".to_owned())?;
                if let Some(place) = &config.tables_at {
                    self.steps.skip(("write", place), "its tables are only read");
                    return Ok(());
                }
                if target.catalog.places_tables() == Ok(true) {
                    self.steps.skip(("write", &target.warehouse), "the catalog chooses the location of each table");
                } else {
                    self.write(config, &target.warehouse)?;
                }
                self.abilities(name, target)
            }
            Client::Witness(config, server) => {
                let address: Vec<_> =
                    config.destination().into_iter().map(|at| (at.host, at.port.unwrap_or_default())).collect();
                self.steps.reach(&address, config.kerberos(), Code::CatalogUnavailable)?;
                self.steps.record(("engine", &config.address), server.version(), String::clone)?;
                let Some(staging) = &config.staging else { return Ok(()) };
                let written = write_and_remove(&self.files, staging);
                let written = written.map_err(|error| of_io("Writing to the staging folder", staging, &error).problem);
                self.steps.record(("write", staging), written, |()| "wrote, read and removed a file".to_owned())
            }
            Client::Forge => Ok(()),
        }
    }

    fn identities(&mut self, connection: &Connection) -> Result<(), Stopped> {
        let (roots, storage) = connection.stores();
        let glue = connection.glue().map(|_| ("Glue", glue_identity(storage)));
        let stores = roots.iter().map(|root| (root.as_str(), identity(root, storage)));
        for (subject, found) in glue.into_iter().chain(stores) {
            let next = "Correct the connection's storage, the variable or the profile; see `skein docs identity`";
            let unfit = |why| Problem::new(Code::Io, "The connection has no usable identity", why, next);
            self.steps.record(("identity", subject), found.map_err(unfit), String::clone)?;
        }
        Ok(())
    }

    fn metastore(&mut self, service: MetastoreService<'_>) -> Result<(), Stopped> {
        let addresses: Vec<(String, u16)> = service.addresses().into_iter().map(|at| (at.host, at.port)).collect();
        self.steps.reach(&addresses, service.kerberos(), Code::CatalogUnavailable)?;
        let asked = Session::open(service).and_then(|mut session| session.databases().map(|_| session.qop()));
        let uris: Vec<String> = service.addresses().iter().map(ToString::to_string).collect();
        let describe = |qop: &Option<Qop>| {
            let kerberos = qop.map(|qop| format!(", Kerberos {qop}")).unwrap_or_default();
            format!("answers{kerberos}{}", if service.tls { ", TLS" } else { "" })
        };
        self.steps
            .record(("metastore", &uris.join(",")), asked.map_err(|error| error.into_failure().problem), describe)
            .map(drop)
    }

    fn file_systems(&mut self, connection: &Connection) -> Result<(), Stopped> {
        let hadoop = connection.hadoop();
        let principal = hadoop.property("dfs.namenode.kerberos.principal").filter(|_| hadoop.is_secure());
        let kerberos =
            principal.map(|principal| KerberosService { client: &hadoop.kerberos, principal, least: Qop::Auth });
        for place in connection.places().iter().filter(|place| is_hdfs(place)) {
            // If either fails, the next step says why.
            if let Ok(HdfsPlace::Path { service, .. }) = hadoop.resolve(place)
                && let Ok(name_nodes) = hadoop.name_nodes(&service)
            {
                self.steps.reach(&name_nodes, kerberos, Code::Io)?;
            }
            let found =
                self.files.has_folder(place).map_err(|error| of_io("Asking the name node", place, &error).problem);
            self.steps.record(("hdfs", place), found, |is| {
                if *is { "answers" } else { "answers; no such folder" }.to_owned()
            })?;
        }
        Ok(())
    }

    /// The mount point of an absent disk lists like a source without tables. A source may do without some of its folders.
    fn mounts(&mut self, source: &Connection) -> Result<(), Stopped> {
        let mut folders = source.places();
        if let Connection::HiveFiles(hive) = source {
            folders.retain(|place| hive.description.as_ref() != Some(place));
        }
        let vacant: Vec<&String> = folders.iter().filter(|folder| is_vacant_root(folder)).collect();
        for folder in &vacant {
            let next = "Mount its disk, or correct the path. If it is empty on purpose, put a file named _KEEP into it";
            let why = format!("{folder} is missing or empty");
            let problem = Problem::new(Code::Io, "A folder of the source has no files", why, next);
            if vacant.len() == folders.len() {
                return self.steps.record(("folder", folder), Err(problem), |()| String::new());
            }
            self.steps.warn(("folder", folder), problem);
        }
        Ok(())
    }

    fn one_file(&mut self, source: &HiveSource, tables: &[TableName]) -> Result<(), Stopped> {
        let mut tried = Vec::new();
        for table in tables.iter().step_by(tables.len().div_ceil(MAX_TABLES).max(1)) {
            let found = source.find_a_file(table);
            let is_final = match &found {
                Ok((_, file)) => file.is_some(),
                Err(problem) => matches!(problem.code, Code::Io | Code::CatalogUnavailable),
            };
            if is_final {
                tried = vec![(table, found)];
                break;
            }
            tried.push((table, found));
        }
        let Some((table, found)) = tried.into_iter().min_by_key(|(_, found)| found.is_ok()) else {
            self.steps.skip(("table", "none"), "the connection has no tables");
            return Ok(());
        };
        let table = table.to_string();
        let (folder, file) = self.steps.record(("table", &table), found, |(folder, _)| folder.display().to_string())?;
        let Some(file) = file else {
            self.steps.skip(("file", &table), "no file found; name another table with --table");
            return Ok(());
        };
        let name = file.strip_prefix(folder).unwrap_or(&file).display().to_string();
        self.steps
            .record(("file", &name), source.read_beginning(&file), |bytes| format!("read {bytes} bytes"))
            .map(drop)
    }

    fn write(&mut self, config: &IcebergTarget, warehouse: &str) -> Result<(), Stopped> {
        if config.rest.as_ref().is_some_and(|rest| rest.vended_credentials) {
            self.steps.skip(("write", warehouse), "the catalog gives out credentials only for tables");
            return Ok(());
        }
        let written = write_and_remove(&self.files, warehouse);
        if let Err(error) = &written
            && may_be_catalogs_rule(config, error)
        {
            let next = "A catalog that owns its store allows only files of tables, which is fine; otherwise check the keys in `storage`";
            self.steps.warn(
                ("write", warehouse),
                Problem::new(Code::Io, "The store refused a file outside of a table", error.to_string(), next),
            );
            return Ok(());
        }
        let written = written.map_err(|error| of_io("Writing to the lake", warehouse, &error).problem);
        self.steps.record(("write", warehouse), written, |()| "wrote, read and removed a file".to_owned())?;
        if !is_object(warehouse) || is_hdfs(warehouse) {
            return Ok(());
        }
        let listed = self.files.has_folder(warehouse);
        let listed = listed.map_err(|error| of_io("Listing the lake", warehouse, &error).problem);
        self.steps.record(("list", warehouse), listed, |_| "allowed".to_owned()).map(drop)
    }
}

/// A name that a catalog is asked for only to hear it answer.
fn absent_table() -> TableName {
    TableName::new("default", "skein_check")
}

/// Whether a write outside of any table may have been refused because the catalog owns its store.
fn may_be_catalogs_rule(config: &IcebergTarget, error: &io::Error) -> bool {
    let is_bucket = is_object(&config.warehouse) && !is_hdfs(&config.warehouse);
    error.kind() == io::ErrorKind::PermissionDenied && config.rest.is_some() && is_bucket
}

fn write_and_remove(files: &Files, folder: &str) -> io::Result<()> {
    const CONTENT: &[u8] = b"Written by Skein to check its connection. It can be removed.\n";
    let location = &format!("{}/_skein_check_{}", folder.trim_end_matches('/'), Uuid::new_v4().simple());
    files.write_new(location, CONTENT)?;
    let read = files.read(location);
    let removed = files.delete(location, Unpublished::ProbeFile);
    if read? == CONTENT { removed } else { Err(io::Error::other("the file was read back with other bytes")) }
}
