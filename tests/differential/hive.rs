//! Hive's own classes, in a process of Java that lives as long as the tests.
//!
//! In: tables. Out: [`Shown`], what `SELECT *` shows of each. What the process prints goes to this program's standard error.

use std::io::{BufReader, Read, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use crate::table::{Order, Table};

/// Versions of Hive whose classes are asked, oldest first.
pub(crate) const VERSIONS: [&str; 3] = ["2.3.10", "3.1.3", "4.0.1"];

/// Stands for an answer without any frame.
const NOTHING: &str = "Hive said nothing";

/// A row as bytes (`values`), or Hive's error in its place.
pub(crate) type Row = Result<Vec<u8>, String>;

/// What Hive shows of a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Shown {
    /// `struct<name:type,…>`; an error if the table cannot be opened.
    pub(crate) row_type: Result<String, String>,
    pub(crate) rows: Vec<Row>,
}

/// One version's classes.
pub(crate) struct Hive {
    pub(crate) version: &'static str,
    /// The time zone of its machine.
    pub(crate) zone: String,
    process: Child,
    orders: ChildStdin,
    answers: BufReader<ChildStdout>,
}

impl Hive {
    /// Starts Java; `zone` is the time zone of Hive's machine.
    pub(crate) fn start(version: &'static str, zone: &str) -> Self {
        let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("differential/oracle/run");
        let mut process = Command::new(program)
            .args([version, zone])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the oracle starts");
        let orders = process.stdin.take().expect("it is piped");
        let answers = BufReader::with_capacity(1 << 16, process.stdout.take().expect("it is piped"));
        Self { version, zone: zone.to_owned(), process, orders, answers }
    }

    /// What Hive shows of `table`, whose files lie in `folder`.
    pub(crate) fn read(&mut self, table: &Table, folder: &Path) -> Shown {
        self.ask(&table.order("read", folder))
    }

    /// Writes `rows` (`values`) into a new file of `table`.
    pub(crate) fn write(&mut self, table: &Table, folder: &Path, file: &str, rows: &[Vec<u8>]) -> Result<(), String> {
        self.write_all(table.order("write", folder), file, rows)
    }

    /// Stores `lines` as they are in a new SequenceFile or RCFile of `table`.
    pub(crate) fn write_lines(
        &mut self,
        table: &Table,
        folder: &Path,
        file: &str,
        lines: &[Vec<u8>],
    ) -> Result<(), String> {
        self.write_all(table.order("lines", folder), file, lines)
    }

    fn write_all(&mut self, mut order: Order, file: &str, rows: &[Vec<u8>]) -> Result<(), String> {
        order.text(file);
        order.count(rows.len());
        rows.iter().for_each(|row| order.bytes(row));
        self.done(&order)
    }

    /// Writes an Avro file; `records` are JSON as Avro has it.
    pub(crate) fn write_avro(
        &mut self,
        path: &Path,
        codec: &str,
        schema: &str,
        records: &[String],
    ) -> Result<(), String> {
        let mut order = Order::new("avro");
        order.text(&path.display().to_string());
        order.text(codec);
        order.text(schema);
        order.count(records.len());
        records.iter().for_each(|record| order.text(record));
        self.done(&order)
    }

    /// Has a metastore tell of `table`; the answer is its port on this machine.
    pub(crate) fn serve(&mut self, table: &Table, folder: &Path) -> String {
        self.ask(&table.order("serve", folder)).row_type.expect("the metastore starts")
    }

    fn done(&mut self, order: &Order) -> Result<(), String> {
        match self.ask(order).row_type {
            Err(why) if why != NOTHING => Err(why),
            _ => Ok(()),
        }
    }

    pub(crate) fn ask(&mut self, order: &Order) -> Shown {
        self.orders.write_all(&order.0).and_then(|()| self.orders.flush()).expect("Java reads its orders");
        let mut shown = Shown { row_type: Err(NOTHING.to_owned()), rows: Vec::new() };
        loop {
            let (kind, bytes) = self.frame();
            let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
            match kind {
                b'T' => shown.row_type = Ok(text(bytes)),
                b'R' => shown.rows.push(Ok(bytes)),
                b'E' if shown.row_type.is_err() => shown.row_type = Err(text(bytes)),
                b'E' => shown.rows.push(Err(text(bytes))),
                _ => return shown,
            }
        }
    }

    fn frame(&mut self) -> (u8, Vec<u8>) {
        let mut head = [0; 5];
        self.answers.read_exact(&mut head).expect("Java answers; what it printed tells more");
        let length = u32::from_be_bytes([head[1], head[2], head[3], head[4]]);
        let mut bytes = vec![0; usize::try_from(length).expect("32 bits fit")];
        self.answers.read_exact(&mut bytes).expect("a frame is whole");
        (head[0], bytes)
    }
}

impl Drop for Hive {
    fn drop(&mut self) {
        // It has no files of its own, so that nothing is lost.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
