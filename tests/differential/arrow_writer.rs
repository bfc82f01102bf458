//! pyarrow, which writes Parquet and ORC files, in a process that lives as long as the tests.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use serde_json::Value as Json;

/// The process; `python/writers/write_files.py` says what it is asked.
pub(crate) struct ArrowWriter {
    process: Child,
    orders: ChildStdin,
    answers: BufReader<ChildStdout>,
}

impl ArrowWriter {
    pub(crate) fn start() -> Self {
        let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("python/writers/write_files.py");
        let mut process = Command::new(skein_tests::python())
            .arg(program)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("Python starts");
        let orders = process.stdin.take().expect("it is piped");
        let answers = BufReader::new(process.stdout.take().expect("it is piped"));
        Self { process, orders, answers }
    }

    /// Writes one file; an error says why pyarrow cannot.
    pub(crate) fn write(&mut self, order: &Json) -> Result<(), String> {
        writeln!(self.orders, "{order}").and_then(|()| self.orders.flush()).expect("Python reads its orders");
        let mut answer = String::new();
        self.answers.read_line(&mut answer).expect("Python answers");
        assert!(answer.ends_with('\n'), "Python ended; what it printed tells more");
        if answer.trim().is_empty() { Ok(()) } else { Err(answer.trim().to_owned()) }
    }
}

impl Drop for ArrowWriter {
    fn drop(&mut self) {
        // What it wrote lies in a temporary folder.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
