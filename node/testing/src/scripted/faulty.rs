//! Faults round any data plane: what catalogs, stores and sources do wrong, done to a plane that is honest.
//!
//! In: calls, scripted faults, weather. Out: the plane's own answers, or what goes wrong instead. Holds: [`Faulty`]. Faults that
//! change bytes behind a plane's back are for those who know where its bytes are: they never strike here. Not here: the
//! scripted world, which has a plane of its own (`plane`).

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use tokio::time::{Instant, sleep};

use super::faults::fault::{Call, Effect, Fault, Hold};
use super::faults::weather::Storm;
use super::faults::{Faults, Strike};
use crate::calls::prelude::*;

/// Sees the calls that reach the plane within a [`Faulty`]. It can stop a call by never returning, as a loss of power would.
#[async_trait]
pub trait CallWatcher: Send + Sync {
    /// Runs before a call does anything. Returns a number for the call, if the watcher wants to see its end.
    async fn before(&self, call: Call) -> Option<usize>;

    /// Runs after the call with this number has done everything, and before its caller gets the answer.
    async fn after(&self, number: usize);
}

/// A data plane with faults round it. Clones share plane and faults.
pub struct Faulty<P> {
    inner: Arc<P>,
    shared: Arc<Shared>,
    watcher: Option<Arc<dyn CallWatcher>>,
}

struct Shared {
    began: Instant,
    faults: Mutex<Faults>,
}

impl<P> Clone for Faulty<P> {
    fn clone(&self) -> Self {
        Self { inner: self.inner.clone(), shared: self.shared.clone(), watcher: self.watcher.clone() }
    }
}

impl<P> fmt::Debug for Faulty<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Faulty").field("faults", &self.shared.lock()).finish_non_exhaustive()
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Faults> {
        self.faults.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<P: DataPlane> Faulty<P> {
    /// An honest plane with nothing wrong yet; when it storms follows from `seed`.
    #[must_use]
    pub fn new(inner: P, seed: u64) -> Self {
        let shared = Shared { began: Instant::now(), faults: Mutex::new(Faults::new(seed)) };
        Self { inner: Arc::new(inner), shared: Arc::new(shared), watcher: None }
    }

    /// Shows the calls to a watcher.
    #[must_use]
    pub fn watched_by(self, watcher: Arc<dyn CallWatcher>) -> Self {
        Self { watcher: Some(watcher), ..self }
    }

    /// Lets something go wrong.
    pub fn fault(&self, fault: Fault) {
        self.shared.lock().add(fault);
    }

    /// Holds the calls of this kind for one table, before they do anything, until it is released.
    #[must_use]
    pub fn hold(&self, call: Call, table: Option<&TableName>) -> Hold {
        let (hold, fault) = Hold::of(call, table);
        self.fault(fault);
        hold
    }

    /// Lets the weather turn bad for a while; times are since this was made.
    pub fn storm(&self, storm: Storm) {
        self.shared.lock().storm(storm);
    }

    /// Lets everything go well from now on. What is late still comes.
    pub fn heal(&self) {
        self.shared.lock().heal();
    }

    /// How often each kind of thing went wrong, counted when it took effect.
    #[must_use]
    pub fn inflicted(&self) -> BTreeMap<&'static str, u64> {
        self.shared.lock().inflicted().clone()
    }

    fn count(&self, name: &'static str) {
        self.shared.lock().count(name);
    }

    /// Begins a call: what goes wrong with it, beyond what was done already.
    async fn enter(&self, call: Call, table: Option<&TableName>) -> Result<Option<Strike>, Failure> {
        let strike = self.shared.lock().strike(call, table, self.shared.began.elapsed());
        let Some(Strike { effect, name }) = &strike else { return Ok(None) };
        match effect {
            Effect::Fail(failure) => {
                self.count(name);
                return Err(failure.clone());
            }
            Effect::Panic => {
                self.count(name);
                panic!("a scripted panic");
            }
            Effect::Slow(longer) => {
                self.count(name);
                sleep(*longer).await;
            }
            Effect::Hold(gate) => gate.clone().pass().await,
            _ => {}
        }
        Ok(strike)
    }

    /// Passes a call on to the inner plane, in sight of the watcher.
    async fn forward<T>(&self, call: Call, act: impl Future<Output = T> + Send) -> T {
        let Some(watcher) = &self.watcher else { return act.await };
        let number = watcher.before(call).await;
        let outcome = act.await;
        if let Some(number) = number {
            watcher.after(number).await;
        }
        outcome
    }

    /// Makes a call with whatever goes wrong with any.
    async fn call<T>(
        &self,
        call: Call,
        table: Option<&TableName>,
        act: impl Future<Output = Result<T, Failure>> + Send,
    ) -> Result<(T, Option<Strike>), Failure> {
        let strike = self.enter(call, table).await?;
        let answer = self.forward(call, act).await?;
        match strike {
            Some(Strike { effect: Effect::FailAfter(failure) | Effect::HalfWay(failure), name }) => {
                self.count(name);
                Err(failure)
            }
            strike => Ok((answer, strike)),
        }
    }

    /// What a change of a name meets that other calls do not: an answer without a change, or a change without an answer.
    fn changed<T>(
        &self,
        strike: Option<&Strike>,
        refused: impl FnOnce() -> T,
        late: impl FnOnce(Duration, &'static str),
    ) -> Option<Result<T, Failure>> {
        match strike {
            Some(Strike { effect: Effect::Conflict, name }) => {
                self.count(name);
                Some(Ok(refused()))
            }
            Some(Strike { effect: Effect::LateBy(failure, after), name }) => {
                late(*after, name);
                Some(Err(failure.clone()))
            }
            _ => None,
        }
    }

    fn after<T>(&self, strike: Option<Strike>, answer: T) -> Result<T, Failure> {
        match strike {
            Some(Strike { effect: Effect::FailAfter(failure), name }) => {
                self.count(name);
                Err(failure)
            }
            _ => Ok(answer),
        }
    }
}

/// Passes calls on to the inner plane. `probe` meets no faults, `select: Select` meets those of `Call::Select`, and
/// `inspect: Inspect.dataset` also those for the table in the field `dataset` of its first argument.
macro_rules! forward {
    ($($name:ident $(: $call:ident $(.$field:ident)*)?,)*) => {
        $(data_plane_method!($name, forwarded $($call $(.$field)*)?);)*
    };
}

macro_rules! forwarded {
    ($this:ident, $name:ident($($argument:ident),*)) => {
        $this.inner.$name($($argument),*).await
    };
    ($this:ident, $name:ident($($argument:ident),*) $call:ident) => {
        Ok($this.call(Call::$call, None, $this.inner.$name($($argument),*)).await?.0)
    };
    ($this:ident, $name:ident($first:ident $(, $argument:ident)*) $call:ident $(.$field:ident)+) => {{
        let table = $first$(.$field)+.clone();
        Ok($this.call(Call::$call, Some(&table), $this.inner.$name($first $(, $argument)*)).await?.0)
    }};
}

#[async_trait]
impl<P: DataPlane> SourceReader for Faulty<P> {
    forward! {
        select: Select,
        inspect: Inspect.dataset,
        inspect_alone: Inspect,
        documentation: Inspect,
        entries: Inspect,
        views: Select,
        plain_views: Select,
        spark_tables: Select,
        list_source: ListSource.source.dataset,
        list_partitions: ListSource.dataset,
        witness: Inspect,
        check_connection: Inspect,
        probe,
        identify,
        identify_file,
        archived,
        probe_scratch,
        footprints: Select,
        source_contents: ListSource,
        change_entry: Replace,
    }
}

#[async_trait]
impl<P: DataPlane> BatchRunner for Faulty<P> {
    forward! {
        run_spark: SparkStatement.batch.plan.source.dataset,
        staged_migrations: ListStaging,
        drop_staging: DropStaging,
        run_check: RunCheck.plan.source.dataset,
        try_plan: Inspect,
    }

    async fn run_batch(&self, request: BatchRequest) -> Result<BatchResult, Failure> {
        let dataset = request.plan.source.dataset.clone();
        let (mut result, strike) = self.call(Call::RunBatch, Some(&dataset), self.inner.run_batch(request)).await?;
        if let Some(Strike { effect: Effect::Misread, name }) = strike
            && let Some(fewer) = result.evidence.found.rows.checked_sub(1)
        {
            self.count(name);
            result.evidence.found.rows = fewer;
        }
        Ok(result)
    }
}

#[async_trait]
impl<P: DataPlane> TargetStore for Faulty<P> {
    forward! {
        require_lake,
        stage: Stage.plan.source.dataset,
        require_metadata,
        folder_contents,
        cover_folder,
        stage_tombstone: StageTombstone.plan.source.dataset,
        survey: ReadStaged,
        read_files: ReadStaged,
        find_rows: ReadStaged,
        check_table: ReadStaged,
        purge: Collect,
        collect: Collect,
    }

    async fn read_staged(&self, request: ReadRequest) -> Result<TableReading, Failure> {
        let (dataset, location) = (request.plan.source.dataset.clone(), request.table.metadata_location.clone());
        let is_new_table = request.snapshot.is_none();
        let (mut reading, strike) =
            self.call(Call::ReadStaged, Some(&dataset), self.inner.read_staged(request)).await?;
        if let Some(Strike { effect: Effect::Misread, name }) = strike
            && is_new_table
        {
            self.count(name);
            reading.file_differences.push(format!("a file of {location} reads with other content than was recorded"));
        }
        Ok(reading)
    }
}

#[async_trait]
impl<P: DataPlane> TargetCatalog for Faulty<P> {
    forward! {
        target_state: Load,
        existing_table: Load,
        live_table: Load,
        abilities,
        tag: Replace,
    }

    async fn load(&self, connection: ConnectionName, name: TableName) -> Result<Option<LoadedTable>, Failure> {
        let target = name.clone();
        Ok(self.call(Call::Load, Some(&target), self.inner.load(connection, name)).await?.0)
    }

    async fn target_head(&self, connection: ConnectionName, name: TableName) -> Result<Option<TargetHead>, Failure> {
        let target = name.clone();
        Ok(self.call(Call::Load, Some(&target), self.inner.target_head(connection, name)).await?.0)
    }

    async fn reserve(&self, request: ReserveRequest) -> Result<(), Failure> {
        self.forward(Call::Register, self.inner.reserve(request)).await
    }

    async fn register(&self, request: RegisterRequest) -> Result<Registered, Failure> {
        let target = request.name.clone();
        let strike = self.enter(Call::Register, Some(&target)).await?;
        let late = |after: Duration, name| {
            let (faulty, request) = (self.clone(), request.clone());
            tokio::spawn(async move {
                sleep(after).await;
                faulty.count(name);
                if let Err(failure) = faulty.inner.register(request).await {
                    tracing::debug!(%failure, "a late registration came to nothing");
                }
            });
        };
        if let Some(answer) = self.changed(strike.as_ref(), || Registered::NameTaken, late) {
            return answer;
        }
        let answer = self.forward(Call::Register, self.inner.register(request)).await?;
        self.after(strike, answer)
    }

    async fn replace(&self, request: ReplaceRequest) -> Result<Replaced, Failure> {
        let target = request.name.clone();
        let strike = self.enter(Call::Replace, Some(&target)).await?;
        let late = |after: Duration, name| {
            let (faulty, request) = (self.clone(), request.clone());
            tokio::spawn(async move {
                sleep(after).await;
                faulty.count(name);
                if let Err(failure) = faulty.inner.replace(request).await {
                    tracing::debug!(%failure, "a late replacement came to nothing");
                }
            });
        };
        // Nobody was there: what is found is what was expected.
        let refused = || Replaced::Differs { found: Some(request.expected.clone()) };
        if let Some(answer) = self.changed(strike.as_ref(), refused, late) {
            return answer;
        }
        let answer = self.forward(Call::Replace, self.inner.replace(request)).await?;
        self.after(strike, answer)
    }

    async fn commit_round(&self, request: CommitRequest) -> Result<(), Failure> {
        let strike = self.enter(Call::Replace, Some(&request.name)).await?;
        let late = |after: Duration, name| {
            let (faulty, request) = (self.clone(), request.clone());
            tokio::spawn(async move {
                sleep(after).await;
                faulty.count(name);
                if let Err(failure) = faulty.inner.commit_round(request).await {
                    tracing::debug!(%failure, "a late commit came to nothing");
                }
            });
        };
        if let Some(answer) = self.changed(strike.as_ref(), || (), late) {
            return answer;
        }
        self.forward(Call::Replace, self.inner.commit_round(request)).await?;
        self.after(strike, ())
    }
}
