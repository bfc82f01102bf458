//! Hive's own engine with its metastore (`tests/hadoop/hive/`), for one test.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};

use serde_json::{Value, json};
use tempfile::TempDir;

/// Rows as Hive prints them, sorted, by the names of tables.
pub(super) type Tables = BTreeMap<String, Vec<String>>;

pub(super) struct Hive {
    version: &'static str,
    process: Child,
    output: BufReader<ChildStdout>,
    port: u64,
    folder: TempDir,
}

fn scripts() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("hadoop/hive")
}

impl Hive {
    pub(super) fn start(version: &'static str) -> Self {
        let folder = tempfile::Builder::new().prefix("skein-hive-").tempdir().unwrap();
        let log = File::create(folder.path().join("log")).unwrap();
        let mut command = Command::new(scripts().join("run"));
        command.arg(version).arg(folder.path()).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log);
        let mut process = command.spawn().unwrap();
        let output = BufReader::new(process.stdout.take().unwrap());
        let mut hive = Self { version, process, output, port: 0, folder };
        hive.port = hive.answer().as_u64().unwrap();
        hive
    }

    fn answer(&mut self) -> Value {
        let mut line = String::new();
        self.output.read_line(&mut line).unwrap();
        let log = || fs::read_to_string(self.folder.path().join("log")).unwrap();
        serde_json::from_str(&line).unwrap_or_else(|_| panic!("Hive has ended:\n{}", log()))
    }

    /// Carries out orders, one a line; the rows of the last, sorted.
    pub(super) fn run(&mut self, orders: &str) -> Vec<String> {
        let orders = orders
            .replace("{acid}", "TBLPROPERTIES ('transactional'='true')")
            .replace(
                "{insert_only}",
                "TBLPROPERTIES ('transactional'='true', 'transactional_properties'='insert_only')",
            )
            .replace("{folder}", self.folder.path().to_str().unwrap());
        let mut rows = Vec::new();
        for order in orders.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("--")) {
            writeln!(self.process.stdin.as_ref().unwrap(), "{order}").unwrap();
            let answer = self.answer();
            assert!(answer.is_array(), "{order}: {answer}");
            rows = serde_json::from_value(answer).unwrap();
        }
        rows.sort();
        rows
    }

    pub(super) fn run_file(&mut self, name: &str) {
        self.run(&fs::read_to_string(scripts().join(name)).unwrap());
    }

    /// What it shows of all tables.
    pub(super) fn tables(&mut self) -> Tables {
        let names = self.run("SHOW TABLES").into_iter();
        names.map(|name| (format!("default.{name}"), self.run(&format!("SELECT * FROM {name}")))).collect()
    }

    pub(super) fn warehouse(&self) -> PathBuf {
        self.folder.path().join("warehouse")
    }

    /// The configuration of a connection to its metastore, without the kind.
    pub(super) fn connection(&self) -> Value {
        let uris = [format!("thrift://127.0.0.1:{}", self.port)];
        json!({ "uris": uris, "allowedRoots": [self.warehouse()], "hiveVersion": self.version[..3] })
    }
}

impl Drop for Hive {
    fn drop(&mut self) {
        // Before its folder is removed.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
