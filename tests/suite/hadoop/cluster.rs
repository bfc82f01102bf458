//! The cluster that all tests of the suite share, and connections to it. It ends with this process.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::{LazyLock, Mutex, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use serde_json::{Value, json};
use skein_tests::{Node, Options, World};

static CLUSTER: LazyLock<RwLock<Cluster>> = LazyLock::new(|| RwLock::new(Cluster::start()));

pub(crate) struct Cluster {
    /// What `tests/hadoop/cluster/run` announced.
    pub(crate) at: Value,
    pub(crate) ticket_seconds: u64,
    process: Mutex<(Child, BufReader<ChildStdout>)>,
}

fn answer(output: &mut impl BufRead) -> Value {
    let mut line = String::new();
    output.read_line(&mut line).unwrap();
    serde_json::from_str(&line).unwrap_or_else(|error| panic!("the cluster has ended: {error}: {line:?}"))
}

impl Cluster {
    pub(crate) fn shared() -> RwLockReadGuard<'static, Self> {
        CLUSTER.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// For a test that stops servers or counts calls.
    pub(crate) fn exclusive() -> RwLockWriteGuard<'static, Self> {
        CLUSTER.write().unwrap_or_else(PoisonError::into_inner)
    }

    fn start() -> Self {
        let seconds = std::env::var("SKEIN_TEST_TICKET_SECONDS").unwrap_or_else(|_| "20".to_owned());
        let mut child = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("hadoop/cluster/run"))
            .args(["--protection", "privacy", "--ticket-seconds", &seconds])
            .args(std::env::var("SKEIN_TEST_CLUSTER").unwrap_or_default().split_whitespace())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut output = BufReader::new(child.stdout.take().unwrap());
        Self { at: answer(&mut output), ticket_seconds: seconds.parse().unwrap(), process: Mutex::new((child, output)) }
    }

    #[track_caller]
    pub(crate) fn run(&self, command: &str) -> Value {
        let (child, output) = &mut *self.process.lock().unwrap_or_else(PoisonError::into_inner);
        writeln!(child.stdin.as_ref().unwrap(), "{command}").unwrap();
        let answer = answer(output);
        assert!(answer["error"].is_null(), "{command}: {answer}");
        answer
    }

    pub(crate) fn text(&self, name: &str) -> &str {
        self.at[name].as_str().unwrap()
    }

    /// A connection with these keys, and with the cluster's files and keytab.
    pub(crate) fn connection(&self, mut keys: Value) -> Value {
        keys["hadoop"]["confDir"] = self.at["conf"].clone();
        keys["hadoop"]["kerberos"] = json!({ "principal": self.at["principal"], "keytab": self.at["keytab"] });
        keys
    }

    pub(crate) fn metastore(&self) -> Value {
        self.connection(
            json!({ "kind": "hive-metastore", "allowedRoots": ["hdfs://cluster/warehouse"], "writerTimeZone": "UTC" }),
        )
    }

    /// Copies the world's warehouse to `folder` of HDFS; a connection to it.
    pub(crate) fn upload(&self, world: &World, folder: &str) -> Value {
        self.run(&format!("put {} {folder}", world.warehouse().display()));
        self.connection(json!({ "kind": "hive-files", "warehouse": format!("hdfs://cluster{folder}") }))
    }

    /// A lake with the world's catalog.
    pub(crate) fn lake(&self, world: &World, warehouse: &str) -> Value {
        self.connection(json!({ "kind": "iceberg", "catalogFile": world.catalog(), "warehouse": warehouse }))
    }

    /// Copies `folder` with Hadoop's own client to where the world's readers look for HDFS.
    pub(crate) fn download(&self, world: &mut World, folder: &str) {
        let copy = world.root().join("hdfs").display().to_string();
        self.run(&format!("get {folder} {copy}{folder}"));
        world.readers.launcher = vec!["env".to_owned(), format!("SKEIN_TEST_HDFS_COPY={copy}")];
    }
}

/// Starts a node with these connections; without `lake` it has the world's own.
pub(crate) fn start(world: &World, mut connections: Value) -> Node {
    let mut take = |name: &str| connections.as_object_mut().unwrap().remove(name);
    let (legacy, lake) =
        (take("legacy").map(|keys| format!("    {keys}\n")), take("lake").map(|keys| keys.to_string()));
    world.start_with(&Options {
        legacy,
        lake,
        further: Some(connections),
        tombstone_seconds: Some(1),
        ..Options::default()
    })
}
