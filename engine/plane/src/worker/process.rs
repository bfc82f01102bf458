//! One worker process, from the engine's side.
//!
//! In: orders. Out: what is done, or its [`Death`]. Holds: the process and its three streams. A worker that is dropped is
//! killed: so is one whose caller went away in the middle of an order.

use std::borrow::Cow;
use std::io;
use std::process::Stdio;
use std::sync::{Arc, Weak};
use std::time::Duration;

use skein_engine_storage::files::Vended;
use skein_engine_storage::programs;
use skein_model::data_plane::StagedFile;
use skein_model::data_plane::activity::{Activity, ActivityGauge};
use skein_model::plan::Plan;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, BufWriter};
use tokio::process::{Child, ChildStderr, ChildStdin, ChildStdout};
use tokio::task::JoinHandle;

use super::death::Death;
use super::frame;
use super::message::{Done, Order, Report};
use super::program::WorkerProgram;

/// Bytes of a worker's last words that are kept. With `RUST_BACKTRACE` set, a long backtrace follows the message that matters.
const LAST_WORDS_BYTES: usize = 128 << 10;
/// Bytes of its words that are passed on at once.
const WORDS_BYTES: usize = 4 << 10;
/// How often a worker that was told to end is looked for, and how long between two looks: it is gone within milliseconds, unless
/// a disk holds it.
const LOOKS: u32 = 200;
const BETWEEN_LOOKS: Duration = Duration::from_millis(2);
/// Most readers that a worker may have beside each other; what a damaged worker says beyond that is not kept.
const MAX_READERS: usize = 64;
/// Capacity of a pipe on Linux.
const PIPE_BYTES: usize = 64 << 10;

/// A running worker.
#[derive(Debug)]
pub(super) struct WorkerProcess {
    child: Child,
    /// Buffered, so that an order wakes the worker once, with its plan.
    orders: BufWriter<ChildStdin>,
    reports: BufReader<ChildStdout>,
    words: JoinHandle<String>,
    /// What it was told last. Weak: a plan is not kept in memory for workers that sit idle.
    plan: Weak<Plan>,
    prior: Weak<Vec<StagedFile>>,
    reading: Vec<Option<String>>,
}

impl WorkerProcess {
    /// Starts a worker; `begin` is its first order.
    pub(super) async fn start(program: &WorkerProgram, begin: &[u8]) -> io::Result<Self> {
        let mut command = programs::command(&program.path);
        if let Some(name) = &program.name {
            command.arg0(name);
        }
        // A group of its own: a terminal's interrupt is for the node, which lets its work come to an end.
        command.args(&program.arguments).process_group(0).kill_on_drop(true);
        // glibc would give each thread that fetches ahead an arena, which keeps the blocks that were freed.
        command.env("MALLOC_ARENA_MAX", "1");
        // glibc would raise these limits only step by step, and until then return each row group's buffers to the kernel.
        for (name, bytes) in [("MALLOC_MMAP_THRESHOLD_", 32 << 20), ("MALLOC_TRIM_THRESHOLD_", 64 << 20)] {
            if std::env::var_os(name).is_none() {
                command.env(name, u32::to_string(&bytes));
            }
        }
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let (Some(orders), Some(reports), Some(errors)) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            return Err(io::Error::other("the worker has no streams"));
        };
        let words = tokio::spawn(pass_on(errors, program.on_stderr));
        let (reports, plan, prior) = (BufReader::new(reports), Weak::new(), Weak::new());
        let orders = BufWriter::with_capacity(PIPE_BYTES, orders);
        let mut worker = Self { child, orders, reports, words, plan, prior, reading: Vec::new() };
        // One that dies at once is found dead by its first order.
        let _ = worker.orders.write_all(begin).await;
        Ok(worker)
    }

    /// Whether it runs.
    pub(super) fn is_alive(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    /// Whether `plan` is what it was told last.
    pub(super) fn knows(&self, plan: &Arc<Plan>) -> bool {
        std::ptr::eq(self.plan.as_ptr(), Arc::as_ptr(plan))
    }

    /// Tells it what a batch refers to, unless it knows.
    pub(super) async fn learn(&mut self, plan: &Arc<Plan>, prior: &Arc<Vec<StagedFile>>) -> io::Result<()> {
        if !self.knows(plan) {
            self.send(&Order::Plan(Cow::Borrowed(plan))).await?;
            self.plan = Arc::downgrade(plan);
        }
        let nothing_new = std::ptr::eq(self.prior.as_ptr(), Arc::as_ptr(prior));
        if !nothing_new {
            self.send(&Order::Prior(Cow::Borrowed(prior))).await?;
            self.prior = Arc::downgrade(prior);
        }
        Ok(())
    }

    /// Tells it what a catalog gave out for the table at `location`.
    pub(super) async fn entrust(&mut self, location: &str, vended: &Vended) -> io::Result<()> {
        self.send(&Order::Credentials { location: location.to_owned(), vended: vended.clone() }).await
    }

    /// Gives it an order, and waits until it is done.
    pub(super) async fn follow(&mut self, order: &Order<'_>) -> io::Result<Done> {
        self.reading.clear();
        let mark = Activity::Cpu.begin();
        let meter = ActivityGauge::current_meter();
        if let Some(meter) = &meter {
            self.send(&Order::Meter(Cow::Borrowed(&meter.places))).await?;
        }
        self.send(order).await?;
        self.orders.flush().await?;
        loop {
            let message = frame::receive(&mut self.reports).await?.ok_or(io::ErrorKind::UnexpectedEof)?;
            match frame::decode(&message)? {
                Report::Done(done) => return Ok(*done),
                Report::Reading { reader, path } if reader < MAX_READERS => {
                    if self.reading.len() <= reader {
                        self.reading.resize(reader + 1, None);
                    }
                    self.reading[reader] = Some(path);
                }
                Report::Reading { .. } => {}
                Report::NeedsKeys(request) => {
                    self.send(&Order::Keys(request.answer().await)).await?;
                    self.orders.flush().await?;
                }
                Report::Activity(activity) => mark.change(activity),
                Report::Traffic(traffic) => {
                    if let Some(meter) = &meter {
                        meter.merge(traffic);
                    }
                }
            }
        }
    }

    /// Gives it an order that is not answered.
    pub(super) async fn send(&mut self, order: &Order<'_>) -> io::Result<()> {
        let frame = frame::encode(order)?;
        self.orders.write_all(&frame).await
    }

    /// Closes its input, which ends it, and waits a moment: then the system counts its cost with that of this process.
    pub(super) fn stop(self) {
        let Self { mut child, orders, .. } = self;
        drop(orders);
        for _ in 0..LOOKS {
            if !matches!(child.try_wait(), Ok(None)) {
                return;
            }
            std::thread::sleep(BETWEEN_LOOKS);
        }
    }

    /// Sees to its end after an order that was not answered; `error` says how that was noticed.
    pub(super) async fn end(mut self, error: &io::Error, limit_bytes: u64) -> Death {
        // What is closed or cut off was closed by its end; everything else is its fault while it runs.
        let closed = matches!(error.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::UnexpectedEof);
        let wrong = (!closed).then(|| format!("what it reported cannot be read: {error}"));
        if !closed {
            // It may have ended meanwhile, which is as good.
            let _ = self.child.start_kill();
        }
        let status = self.child.wait().await.ok();
        let said = self.words.await.unwrap_or_default();
        Death { status, wrong, said, reading: self.reading.into_iter().flatten().collect(), limit_bytes }
    }
}

/// Passes on a worker's standard error until it is closed, and returns its last part.
async fn pass_on(errors: ChildStderr, on_line: fn(&str)) -> String {
    let mut errors = BufReader::new(errors);
    let mut last = Vec::new();
    let mut line = Vec::new();
    while let Ok(1..) = (&mut errors).take(WORDS_BYTES as u64).read_until(b'\n', &mut line).await {
        on_line(&String::from_utf8_lossy(&line));
        last.append(&mut line);
        let beyond = last.len().saturating_sub(LAST_WORDS_BYTES);
        last.drain(..beyond);
    }
    String::from_utf8_lossy(&last).into_owned()
}
