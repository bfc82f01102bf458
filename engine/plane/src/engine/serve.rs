//! The worker's side: reads orders, does them with an engine of its own, reports.
//!
//! In: orders on standard input. Out: reports on standard output. Holds: the plan that was told last.
//!
//! Standard input is read by a thread that does nothing else: its end is the end of the node, and ends the worker in the middle
//! of whatever it does.

use std::fs::File;
use std::io::{self, Write};
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use skein_engine_storage::failure::{internal, of_io};
use skein_engine_storage::files::{IssuedKeys, KeyRequest};
use skein_engine_storage::progress::ReadProgress;
use skein_engine_storage::threads::lock;
use skein_model::data_plane::activity::{Activity, ActivityGauge};
use skein_model::data_plane::traffic::TrafficMeter;
use skein_model::data_plane::{BatchRequest, BatchRunner, Failure, RunFolders, StagedFile};
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

use super::Engine;
use crate::worker::message::{Answer, BatchOrder, Done, Order, Report};
use crate::worker::{frame, limits};

/// Orders that were read and not yet begun: a plan, what came before, a batch.
const WAITING_ORDERS: usize = 4;
/// How often a worker reads its own activity. It is about one request to an object store.
const ACTIVITY_INTERVAL: Duration = Duration::from_millis(25);
/// The exit code after something that only a defect explains.
const DEFECT: i32 = 70;

/// Serves the engine that started this process, until it goes away. `output` is the process's standard output, and `tell`
/// writes to its standard error.
///
/// # Errors
/// When the worker cannot start, or cannot report.
pub fn serve(output: File, tell: fn(&str)) -> io::Result<()> {
    limits::begin()?;
    // Blocking decoders run on threads of the runtime, exactly as they would in the node. This thread only waits for them, so it
    // drives the timer too: a thread for that would be woken by every order.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let (send, mut orders) = mpsc::channel(WAITING_ORDERS);
    let reports = Arc::new(Reports(Mutex::new(output)));
    let keys = ask_node_for_keys(Arc::clone(&reports));
    std::thread::Builder::new().name("orders".to_owned()).spawn(move || read_orders(&send, &keys, tell))?;
    let mut worker =
        Worker { engine: None, plan: None, prior: Arc::default(), folders: RunFolders::new(), meter: None, reports };
    runtime.block_on(async {
        // Service managers ask every process of a service to end. The node lets its work come to an end or stops it; the end of
        // the node is the end of the worker. Signals that are listened to do nothing else.
        let _asked_to_end = signal(SignalKind::terminate())?;
        let _interrupted = signal(SignalKind::interrupt())?;
        while let Some(order) = orders.recv().await {
            worker.follow(order).await?;
        }
        Ok(())
    })
}

type KeySender = std::sync::mpsc::Sender<Result<IssuedKeys, String>>;

/// Makes this process ask the node for the keys of AWS profiles. Returns where the node's answers go.
fn ask_node_for_keys(reports: Arc<Reports>) -> KeySender {
    let (sender, answers) = std::sync::mpsc::channel();
    let answers = Mutex::new(answers);
    KeyRequest::send_with(move |request| {
        // Only one request is open at a time, so that each gets its own answer.
        let answers = lock(&answers);
        reports.say(&Report::NeedsKeys(request)).map_err(|error| error.to_string())?;
        answers.recv().unwrap_or_else(|error| Err(error.to_string()))
    });
    sender
}

/// Passes orders on; ends the process when there can be no more.
fn read_orders(send: &mpsc::Sender<Order<'static>>, keys: &KeySender, tell: fn(&str)) {
    let mut stream = io::stdin().lock();
    let code = loop {
        match frame::read(&mut stream).and_then(|message| message.map(|message| frame::decode(&message)).transpose()) {
            Ok(Some(Order::Keys(answer))) => keys.send(answer).expect("the receiver lives as long as the process"),
            Ok(Some(order)) => {
                if send.blocking_send(order).is_err() {
                    // The worker's own end is under way.
                    break DEFECT;
                }
            }
            // The engine is gone.
            Ok(None) => break 0,
            Err(error) => {
                tell(&format!("worker: an order cannot be read: {error}\n"));
                break DEFECT;
            }
        }
    };
    std::process::exit(code);
}

/// Where reports go.
struct Reports(Mutex<File>);

impl Reports {
    fn say(&self, report: &Report) -> io::Result<()> {
        let frame = frame::encode(report)?;
        lock(&self.0).write_all(&frame)
    }

    /// An inspection is streamed, because its frame is larger than the inspection itself.
    fn say_done(&self, done: Done) -> io::Result<()> {
        let Done { moved, held_bytes, .. } = done;
        let is_inspection = matches!(done.outcome, Ok(Answer::Inspection(_)));
        let report = Report::Done(Box::new(done));
        if !is_inspection {
            return self.say(&report);
        }
        let written = frame::write_streamed(&report, &mut *lock(&self.0));
        match written {
            Err(error) if error.kind() == io::ErrorKind::FileTooLarge => {
                let why = format!("its list of files would be {error}");
                let next = "Merge small files, or migrate the table in parts";
                let problem = Problem::new(Code::LayoutUnsupported, "The table is too large for a plan", why, next);
                self.say_done(Done { outcome: Err(Failure::permanent(problem)), moved, held_bytes })
            }
            written => written,
        }
    }
}

/// What the worker has been told.
struct Worker {
    engine: Option<Engine>,
    plan: Option<Arc<Plan>>,
    prior: Arc<Vec<StagedFile>>,
    folders: RunFolders,
    meter: Option<Arc<TrafficMeter>>,
    reports: Arc<Reports>,
}

impl Worker {
    async fn follow(&mut self, order: Order<'static>) -> io::Result<()> {
        match order {
            Order::Begin { connections, settings } => {
                let reports = Arc::clone(&self.reports);
                let progress = ReadProgress::to(move |reader, path| {
                    // Who does not listen is gone; the thread that reads orders notices, too.
                    let _ = reports.say(&Report::Reading { reader, path: path.to_owned() });
                });
                self.engine = Some(Engine::new(connections.into_owned(), settings).progress(progress));
                Ok(())
            }
            Order::Plan(plan) => {
                self.plan = Some(Arc::new(plan.into_owned()));
                Ok(())
            }
            Order::Prior(files) => {
                self.prior = Arc::new(files.into_owned());
                Ok(())
            }
            Order::Folders(folders) => {
                self.folders = folders.into_owned();
                Ok(())
            }
            Order::Meter(places) => {
                self.meter = Some(Arc::new(TrafficMeter::new(places.into_owned())));
                Ok(())
            }
            Order::Retry(retry) => {
                let engine =
                    self.engine.as_mut().ok_or_else(|| io::Error::other("a retry came before the connections"))?;
                engine.first_file = retry.first_file;
                skein_engine_rows::batch_size::limit_rows(retry.rows);
                Ok(())
            }
            Order::Keys(_) => Err(io::Error::other("keys came without a request")),
            Order::Credentials { location, vended } => match &self.engine {
                Some(engine) => engine.take_credentials(&location, vended),
                None => Err(io::Error::other("credentials were told before the connections")),
            },
            Order::Inspect { limit_bytes, .. }
            | Order::RunBatch { order: BatchOrder { limit_bytes, .. }, .. }
            | Order::Check { order: BatchOrder { limit_bytes, .. }, .. }
            | Order::Try(BatchOrder { limit_bytes, .. }, _) => {
                let before = self.engine.as_ref().map(Engine::metrics).unwrap_or_default();
                let outcome = match limits::set_memory(limit_bytes) {
                    Ok(()) => self.answer_observed(order).await,
                    Err(error) => Err(of_io("limiting a worker's memory", "its own process", &error)),
                };
                self.folders.clear();
                if let Some(meter) = self.meter.take()
                    && let Some(traffic) = meter.take()
                {
                    self.reports.say(&Report::Traffic(traffic))?;
                }
                let after = self.engine.as_ref().map(Engine::metrics).unwrap_or_default();
                let done = Done { outcome, moved: after.since(before), held_bytes: limits::held_bytes() };
                self.reports.say_done(done)
            }
        }
    }

    /// Answers an order, and reports each change of activity meanwhile.
    async fn answer_observed(&self, order: Order<'static>) -> Result<Answer, Failure> {
        let gauge = ActivityGauge::metered(self.meter.clone());
        let mut answer = pin!(self.answer(order));
        let mut reported = Activity::Cpu;
        loop {
            if let Ok(outcome) = tokio::time::timeout(ACTIVITY_INTERVAL, gauge.observe(answer.as_mut())).await {
                return outcome;
            }
            let activity = gauge.read().unwrap_or(Activity::Cpu);
            if activity != reported {
                let reporting = self.reports.say(&Report::Activity(activity));
                reporting.map_err(|error| of_io("reporting to the node", "its pipe", &error))?;
                reported = activity;
            }
        }
    }

    async fn answer(&self, order: Order<'static>) -> Result<Answer, Failure> {
        let untold = |what: &str| internal("working for another process", format!("{what} was never told"));
        let engine = self.engine.as_ref().ok_or_else(|| untold("what connections there are"))?;
        let request = |order: BatchOrder, has_tables: bool| -> Result<BatchRequest, Failure> {
            let plan = self.plan.clone().ok_or_else(|| untold("the batch's plan"))?;
            engine.note_tables(&plan.target.connection, has_tables);
            let BatchOrder { run, epoch, batch, attempt, memory_bytes, effort, .. } = order;
            Ok(BatchRequest {
                plan,
                run,
                epoch,
                batch,
                attempt,
                prior: Arc::clone(&self.prior),
                memory_bytes,
                effort,
                folders: self.folders.clone(),
            })
        };
        match order {
            Order::Inspect { connection, dataset, target, part, .. } => {
                let inspection = engine.inspect_source(&connection, dataset, target, part).await?;
                Ok(Answer::Inspection(Box::new(inspection)))
            }
            Order::RunBatch { order, has_tables } => {
                engine.run_batch_here(request(order, has_tables)?).await.map(|result| Answer::Batch(Box::new(result)))
            }
            Order::Check { order, task, has_tables } => engine
                .run_check_here(request(order, has_tables)?, task)
                .await
                .map(|result| Answer::Check(Box::new(result))),
            Order::Try(order, trial) => {
                let plan = self.plan.clone().ok_or_else(|| untold("the plan to try"))?;
                engine.try_plan(plan, trial, order.memory_bytes).await.map(|result| Answer::Trial(Box::new(result)))
            }
            Order::Begin { .. }
            | Order::Plan(_)
            | Order::Prior(_)
            | Order::Folders(_)
            | Order::Meter(_)
            | Order::Retry(_)
            | Order::Keys(_)
            | Order::Credentials { .. } => Err(untold("what to do")),
        }
    }
}
