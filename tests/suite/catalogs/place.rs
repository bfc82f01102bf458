//! Pairs of a catalog and a place for tables.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering};

use serde_json::{Value, json};
use skein_model::connection::{Connection, IcebergTarget, PostgresCatalog, StorageOptions};
use skein_model::secret::Secret;
use skein_tests::{Service, Store, World, without_clouds};

use crate::cut::Cut;
use crate::{azure, spark};

static STORE: LazyLock<Store> = LazyLock::new(Store::start);
static POSTGRES: LazyLock<Service> = LazyLock::new(|| Service::start("postgres"));
static METASTORE: LazyLock<Service> = LazyLock::new(|| Service::start("metastore"));
/// Its tables are those of Java's first version.
static OLD_POSTGRES: LazyLock<Service> = LazyLock::new(|| Service::start("postgres"));
pub(crate) static MOTO: LazyLock<Service> = LazyLock::new(|| Service::start("moto"));
static MINISTACK: LazyLock<Service> = LazyLock::new(|| Service::start("ministack"));
static JAVA_REST: LazyLock<Service> = LazyLock::new(|| Service::start("rest"));
static NESSIE: LazyLock<Service> = LazyLock::new(|| Service::start_with("nessie", &[STORE.listens()]));
/// The server behind the stand-ins of catalogs that place tables.
static PLACING_REST: LazyLock<Service> = LazyLock::new(|| Service::start("rest"));
static NUMBERS: AtomicU32 = AtomicU32::new(0);

/// A pair, with a world whose warehouse has the source.
pub(crate) struct Place {
    pub(crate) world: World,
    pub(crate) target: IcebergTarget,
    /// A database that no other test has.
    pub(crate) database: String,
    /// What pyiceberg opens the catalog with.
    properties: BTreeMap<String, String>,
    /// Whether a table goes with its name: this catalog owns its store.
    pub(crate) owns_store: bool,
}

impl Place {
    pub(crate) fn sqlite_on_disk() -> Self {
        Self::in_a_folder().sqlite()
    }

    pub(crate) fn postgres_on_disk() -> Self {
        Self::in_a_folder().postgres()
    }

    /// The same, but Java's `JdbcCatalog` has made the tables of the catalog, in its schema `version`.
    pub(crate) fn java_sqlite(version: &str) -> Self {
        let mut place = Self::sqlite_on_disk();
        let uri = format!("jdbc:sqlite:{}", place.world.catalog().display());
        place.made_by_java(&uri, version);
        place
    }

    pub(crate) fn java_postgres(version: &str) -> Self {
        let mut place = Self::postgres_on_disk();
        let service = if version == "V0" { &OLD_POSTGRES } else { &POSTGRES };
        let url = service.text("url");
        place.target.postgres = Some(PostgresCatalog { url: Secret::new(url), ca_file: None });
        // Java speaks to no socket in a folder.
        let address = Cut::of(&socket(url), &[]).address;
        place.made_by_java(&format!("jdbc:postgresql://{address}/postgres?user=postgres&sslmode=disable"), version);
        place
    }

    fn made_by_java(&mut self, uri: &str, version: &str) {
        self.target.catalog_name = format!("java_{}", self.database);
        spark::jdbc_catalog(&self.target.catalog_name, uri, &format!("file://{}", self.target.warehouse), version);
    }

    /// A metastore makes the folders of its tables itself, which needs classes for S3 that the one of the tests does not have: on
    /// disk alone.
    pub(crate) fn hive_on_disk() -> Self {
        let mut place = Self::in_a_folder();
        let uri = METASTORE.text("uri");
        place.target.hive = serde_json::from_value(json!({ "uris": [uri] })).map(Some).expect("it is a configuration");
        place.say("type", "hive").say("uri", uri);
        place
    }

    pub(crate) fn glue_on_disk() -> Self {
        Self::in_glue(&MOTO)
    }

    pub(crate) fn in_glue(aws: &Service) -> Self {
        Self::in_a_folder().glue(aws)
    }

    pub(crate) fn ministack_on_disk() -> Self {
        Self::in_a_folder().glue(&MINISTACK)
    }

    pub(crate) fn glue_on_s3() -> Self {
        Self::empty().on_s3().glue(&MOTO)
    }

    /// Iceberg's own REST server.
    pub(crate) fn java_rest_on_disk() -> Self {
        let (mut place, uri) = (Self::in_a_folder(), JAVA_REST.text("uri"));
        place.target.rest = serde_json::from_value(json!({ "uri": uri })).expect("it is a configuration");
        place.say("type", "rest").say("uri", uri);
        place
    }

    pub(crate) fn nessie_on_s3() -> Self {
        let (mut place, uri) = (Self::empty().on_s3(), NESSIE.text("uri"));
        place.target.rest = serde_json::from_value(json!({ "uri": uri })).expect("it is a configuration");
        place.say("type", "rest").say("uri", uri);
        place
    }

    /// A stand-in for `s3tables`, `unity` or `lakekeeper`. The last two give out the store's keys.
    pub(crate) fn placed_by(service: &str) -> (Self, Service) {
        let catalog = Service::start_with("placing", &[service, PLACING_REST.text("uri"), STORE.listens()]);
        let uri = catalog.text("uri");
        let mut place = Self::empty().on_s3();
        place.target.warehouse = STORE.plain("managed");
        let rest = if service == "s3tables" {
            place.store_through(catalog.text("store").trim_start_matches("http://"));
            json!({ "uri": uri, "login": { "kind": "sigv4", "service": service } })
        } else {
            place.target.storage.retain(|name, _| !name.contains("key"));
            // A client that misses the vended keys must not ask the machine's metadata service.
            place.target.storage.insert("aws_metadata_endpoint".to_owned(), Secret::new(uri));
            json!({ "uri": uri, "vendedCredentials": true, "managedLocations": service == "lakekeeper" })
        };
        place.target.rest = serde_json::from_value(rest).expect("it is a configuration");
        place.say("type", "rest").say("uri", uri);
        (place, catalog)
    }

    fn in_a_folder() -> Self {
        let place = Self::empty();
        let warehouse = place.world.lake().display().to_string();
        place.on_disk(warehouse)
    }

    fn glue(mut self, aws: &Service) -> Self {
        let url = aws.text("url");
        self.target.glue = serde_json::from_value(json!({ "endpoint": url })).expect("it is a configuration");
        self.target.storage.append(&mut serde_json::from_value(aws_keys()).expect("they are options"));
        self.say("type", "glue").say("glue.endpoint", url).say("glue.region", "us-east-1");
        self.say("glue.access-key-id", "tester").say("glue.secret-access-key", "secret-of-the-test");
        self
    }

    pub(crate) fn sqlite_on_s3() -> Self {
        Self::empty().on_s3().sqlite()
    }

    pub(crate) fn sqlite_on_azure() -> Self {
        let mut place = Self::empty().sqlite();
        place.target.warehouse = azure::location(&place.database);
        place.target.storage = serde_json::from_value(azure::storage()).expect("they are options");
        place.say("py-io-impl", "hdfs_copy.ForPyIceberg");
        place
    }

    pub(crate) fn postgres_on_s3() -> Self {
        Self::empty().on_s3().postgres()
    }

    /// SeaweedFS's catalog with tables that Skein registers. It misreports those, so the readers open their metadata files.
    pub(crate) fn rest_on_s3() -> Self {
        let mut place = Self::placing_rest_on_s3();
        place.target.rest.as_mut().expect("it is a REST catalog").managed_locations = false;
        place.properties.insert("tests.open-by-file".to_owned(), "true".to_owned());
        place
    }

    /// SeaweedFS's catalog as the manual configures it.
    pub(crate) fn placing_rest_on_s3() -> Self {
        // A table bucket of this catalog has its databases at the top.
        let mut place = Self::empty().on_s3();
        let Connection::Iceberg(target) = serde_json::from_value(STORE.lake()).expect("it is a connection") else {
            unreachable!("it is a target")
        };
        place.target = target;
        place.properties = STORE.rest_properties();
        place.owns_store = true;
        place
    }

    /// Like `rest_on_s3`, but the node has no key of the store: the catalog gives out one for each table.
    pub(crate) fn vended_rest_on_s3() -> Self {
        let mut place = Self::rest_on_s3();
        // If the catalog named no endpoint, the client would call Amazon. The closed proxy keeps it on this machine.
        let storage = [
            ("aws_allow_http", "true"),
            ("proxy_url", "http://127.0.0.1:1"),
            ("proxy_excludes", "127.0.0.1,localhost"),
        ];
        place.target.storage = storage.map(|(name, value)| (name.to_owned(), Secret::new(value))).into();
        let rest = place.target.rest.as_mut().expect("it is a REST catalog");
        rest.vended_credentials = true;
        place
    }

    fn empty() -> Self {
        let number = NUMBERS.fetch_add(1, Ordering::Relaxed);
        let database = format!("db{number}");
        let rows = "SELECT i AS id, CASE WHEN i % 7 = 0 THEN NULL ELSE 'song ' || i END AS title FROM range(500) t(i)";
        let paths = ["01", "02"].map(|day| format!("{database}.db/t/dt=2024-01-{day}/part-0"));
        let world = World::with(&paths.each_ref().map(|path| (path.as_str(), rows)));
        let target = IcebergTarget { catalog_file: None, ..IcebergTarget::sqlite("", "") };
        Self { world, target, database, properties: BTreeMap::new(), owns_store: false }
    }

    fn on_disk(mut self, warehouse: String) -> Self {
        self.say("warehouse", &format!("file://{warehouse}"));
        self.target.warehouse = warehouse;
        self
    }

    fn on_s3(mut self) -> Self {
        self.target.warehouse = STORE.plain(&self.database);
        self.target.storage = storage(None);
        self.properties.extend(STORE.file_properties());
        self
    }

    fn sqlite(mut self) -> Self {
        let file = self.world.catalog().display().to_string();
        self.say("type", "sql").say("uri", &format!("sqlite:///{file}")).say("init_catalog_tables", "false");
        self.target.catalog_file = Some(file);
        self
    }

    fn postgres(mut self) -> Self {
        let url = POSTGRES.text("url");
        // One database serves all tests; each has a catalog of its own in it.
        self.target.catalog_name = format!("skein_{}", self.database);
        let name = self.target.catalog_name.clone();
        self.say("name", &name);
        self.target.postgres = Some(PostgresCatalog { url: Secret::new(url), ca_file: None });
        let python = url.replace("postgresql://", "postgresql+psycopg2://");
        self.say("type", "sql").say("uri", &python).say("init_catalog_tables", "false");
        self
    }

    /// The same place, but one of its services is reached through another address.
    pub(crate) fn catalog_through(&mut self, address: &str) {
        if let Some(rest) = &mut self.target.rest {
            let path = rest.uri.splitn(4, '/').nth(3).unwrap_or_default();
            rest.uri = format!("http://{address}/{path}");
        }
        if let Some(postgres) = &mut self.target.postgres {
            let (host, port) = address.split_once(':').expect("host and port");
            postgres.url = Secret::new(format!("postgresql://postgres@{host}:{port}/postgres?sslmode=disable"));
        }
        if let Some(glue) = &mut self.target.glue {
            glue.endpoint = Some(format!("http://{address}"));
        }
        if let Some(hive) = &mut self.target.hive {
            hive.uris = vec![format!("thrift://{address}")];
        }
    }

    /// Where the catalog listens: a TCP address or the path of a socket.
    pub(crate) fn catalog_listens(&self) -> String {
        match (&self.target.rest, &self.target.hive) {
            (Some(rest), _) => rest.uri.split('/').nth(2).expect("it has a host").to_owned(),
            (_, Some(hive)) => hive.uris[0].trim_start_matches("thrift://").to_owned(),
            _ if self.target.glue.is_some() => MOTO.text("url").trim_start_matches("http://").to_owned(),
            (None, None) => socket(POSTGRES.text("url")),
        }
    }

    /// The store is reached through another address.
    pub(crate) fn store_through(&mut self, address: &str) {
        self.target.storage = storage(Some(address));
    }

    /// Where the store listens.
    pub(crate) fn store_listens() -> String {
        STORE.listens().to_owned()
    }

    /// The table has its source's rows, as two pairs of independent readers find; `more` says what was to be changed.
    #[track_caller]
    pub(crate) fn assert_agrees(&self, more: &[&str]) {
        let (warehouse, name) = (self.world.warehouse().display().to_string(), format!("{}.t", self.database));
        let report = self.run("compare.py", &[&["--warehouse", &warehouse, "--table", &name], more].concat());
        let report: Value = serde_json::from_str(&report).expect("it prints JSON");
        assert_eq!(report["totals"]["agree"], 1, "{report:#}");
    }

    /// Runs a program of the readers on the catalog, and returns what it prints.
    #[track_caller]
    pub(crate) fn run(&self, program: &str, arguments: &[&str]) -> String {
        let catalog = self.catalog_file().display().to_string();
        let arguments = [&["--catalog", &catalog], arguments].concat();
        if self.target.warehouse.starts_with("az://") {
            return azure::run_on_copy(&self.database, program, &arguments);
        }
        let (code, printed) = if self.target.glue.is_some() {
            // Only the stand-in's Python has the library of AWS.
            let program = format!("{}/python/{program}", env!("CARGO_MANIFEST_DIR"));
            let mut python = without_clouds(MOTO.text("python"));
            let output = python.arg(program).args(arguments).stderr(Stdio::inherit()).output().expect("Python starts");
            (output.status.code().unwrap_or(-1), String::from_utf8_lossy(&output.stdout).into_owned())
        } else {
            self.world.readers.run(program, &arguments, "")
        };
        assert_eq!(code, 0, "{printed}");
        printed
    }

    /// The target connection for a node's configuration.
    pub(crate) fn connection(&self) -> String {
        let connection = Connection::Iceberg(self.target.clone());
        serde_json::to_string(&connection).expect("it is a document")
    }

    /// The file that the independent readers open the catalog with.
    fn catalog_file(&self) -> PathBuf {
        let path = self.world.root().join("catalog.json");
        std::fs::write(&path, json!(self.properties).to_string()).expect("it can be written");
        path
    }

    /// What nobody may see.
    pub(crate) fn secrets(&self) -> Vec<String> {
        let keys = ["aws_secret_access_key", "azure_storage_account_key"].map(|name| self.target.storage.get(name));
        keys.into_iter().flatten().map(|secret| secret.expose().to_owned()).collect()
    }

    fn say(&mut self, name: &str, value: &str) -> &mut Self {
        self.properties.insert(name.to_owned(), value.to_owned());
        self
    }
}

/// The keys that the stand-ins of AWS accept.
pub(crate) fn aws_keys() -> Value {
    json!({ "aws_access_key_id": "tester", "aws_secret_access_key": "secret-of-the-test", "aws_region": "us-east-1" })
}

/// The socket that a database of the tests listens at.
fn socket(url: &str) -> String {
    format!("{}/.s.PGSQL.5432", url.rsplit_once("host=").expect("a socket").1)
}

fn storage(address: Option<&str>) -> StorageOptions {
    STORE.options(address).into_iter().map(|(name, value)| (name, Secret::new(value))).collect()
}

/// The store that all pairs share.
pub(crate) fn store() -> &'static Store {
    &STORE
}
