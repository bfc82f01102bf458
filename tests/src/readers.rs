//! The independent readers and writers, which are Python programs.

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{LazyLock, Mutex, PoisonError};

use serde_json::{Value, json};

use super::without_clouds;

static PYTHON: LazyLock<PathBuf> = LazyLock::new(|| environment("SKEIN_TEST_PYTHON", "requirements.txt"));
static SPARK: LazyLock<PathBuf> = LazyLock::new(|| environment("SKEIN_TEST_SPARK", "spark/requirements.txt"));

/// The interpreter that `variable` names, else one that has the packages of a file.
pub(crate) fn environment(variable: &str, packages: &str) -> PathBuf {
    if let Some(path) = std::env::var_os(variable) {
        return path.into();
    }
    let mut command = Command::new(folder().join("venv"));
    let output = command.arg(folder().join(packages)).stderr(Stdio::inherit()).output().expect("bash is there");
    assert!(output.status.success(), "the Python environment cannot be made");
    String::from_utf8_lossy(&output.stdout).trim().into()
}

/// The interpreter that has Spark.
pub fn spark() -> &'static Path {
    &SPARK
}

/// The interpreter that has the readers.
pub fn python() -> &'static Path {
    &PYTHON
}

pub(crate) fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("python")
}

/// Interpreters that have imported the readers and wait for work. They end with this process, which closes their input.
static IDLE: Mutex<Vec<Child>> = Mutex::new(Vec::new());

/// Runs `command` in a fork of such an interpreter.
fn run_forked(command: &[&str], input: &str) -> (i32, String) {
    let idle = || IDLE.lock().unwrap_or_else(PoisonError::into_inner);
    let waiting = idle().pop();
    let mut server = waiting.unwrap_or_else(|| {
        let mut python = without_clouds(python());
        python
            .arg(folder().join("../runner/forks"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("Python starts")
    });
    let request = format!("{}\n", json!([command, input]));
    server.stdin.as_mut().expect("it is piped").write_all(request.as_bytes()).expect("it reads");
    let mut answer = String::new();
    BufReader::new(server.stdout.as_mut().expect("it is piped")).read_line(&mut answer).expect("it answers");
    let answer = serde_json::from_str(&answer).unwrap_or_else(|error| panic!("tests/runner/forks has ended: {error}"));
    idle().push(server);
    answer
}

/// Where the readers run.
#[derive(Debug, Clone, Default)]
pub struct Readers {
    /// Words before the interpreter: to enter the node's own view of the file system.
    pub launcher: Vec<String>,
}

impl Readers {
    /// Runs one of the programs of `tests/python`; its exit code and what it printed.
    pub fn run(&self, program: &str, arguments: &[&str], input: &str) -> (i32, String) {
        let program = folder().join(program);
        let Some((launcher, words)) = self.launcher.split_first() else {
            return run_forked(&[&[program.to_str().expect("its path is UTF-8")], arguments].concat(), input);
        };
        let mut child = without_clouds(launcher)
            .args(words)
            .arg(python())
            .arg(program)
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("Python starts");
        child.stdin.take().expect("it is piped").write_all(input.as_bytes()).expect("it reads its input");
        let output = child.wait_with_output().expect("it ends");
        (output.status.code().unwrap_or(-1), String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// The document that a program prints; it must succeed.
    #[track_caller]
    pub fn document(&self, program: &str, arguments: &[&str]) -> Value {
        let (code, text) = self.run(program, arguments, "");
        assert_eq!(code, 0, "{program} {arguments:?}: {text}");
        serde_json::from_str(&text).expect("it prints JSON")
    }
}
