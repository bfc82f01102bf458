//! Faults: what goes wrong, at which call.

use std::time::Duration;

use skein_model::data_plane::Failure;
use skein_model::data_plane::activity::Activity;
use skein_model::ids::TableName;
use tokio::sync::watch;
use tokio::time::timeout;

/// A hold that nobody enters for so long is a mistake of the script.
const LONG: Duration = Duration::from_secs(4 * 3600);

/// What was not said to be counted under another name.
const SCRIPTED: &str = "scripted-fault";

/// The calls of a data plane.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Call {
    /// `select`
    Select,
    /// `inspect`
    Inspect,
    /// `list_source`
    ListSource,
    /// `run_batch`
    RunBatch,
    /// `run_check`
    RunCheck,
    /// `stage`
    Stage,
    /// `read_staged`
    ReadStaged,
    /// `register`
    Register,
    /// `load`
    Load,
    /// `abilities` of a published table. A failure is the catalog's refusal to commit.
    ProbeCommit,
    /// `stage_tombstone`
    StageTombstone,
    /// `cover_folder`
    CoverFolder,
    /// `replace`
    Replace,
    /// `collect`
    Collect,
    /// `run_spark`, until its staging tables exist
    SparkSession,
    /// `run_spark`, from then on
    SparkStatement,
    /// `staged_migrations`
    ListStaging,
    /// `drop_staging`
    DropStaging,
}

impl Call {
    /// The resource for which the call's time counts.
    pub(crate) fn activity(self) -> Activity {
        match self {
            Self::Select | Self::Inspect | Self::ListSource => Activity::Source,
            Self::RunBatch | Self::RunCheck => Activity::Cpu,
            Self::Register | Self::Load | Self::ProbeCommit | Self::Replace => Activity::Catalog,
            Self::SparkSession | Self::SparkStatement => Activity::Engine,
            Self::Stage
            | Self::ReadStaged
            | Self::StageTombstone
            | Self::CoverFolder
            | Self::Collect
            | Self::ListStaging
            | Self::DropStaging => Activity::Target,
        }
    }
}

/// What goes wrong.
#[derive(Debug, Clone)]
pub enum Effect {
    /// It fails before it does anything.
    Fail(Failure),
    /// It does what it should, and then fails.
    FailAfter(Failure),
    /// It fails now; what it should have done happens when [`World::deliver`](crate::scripted::World::deliver) is called.
    Late(Failure),
    /// It fails now; what it should have done happens later, after this time.
    LateBy(Failure, Duration),
    /// It takes so much longer.
    Slow(Duration),
    /// It first waits so long for a resource.
    WaitFor(Activity, Duration),
    /// The batch writes some of its files, and then fails.
    HalfWay(Failure),
    /// The catalog says that somebody else was faster, although nobody was.
    Conflict,
    /// It panics.
    Panic,
    /// It takes its node's machine down: see [`World::take_kills`](crate::scripted::World::take_kills).
    Kill,
    /// It waits until it is let go (see [`World::hold`](crate::scripted::World::hold)).
    Hold(Gate),
    /// The batch or statement writes one row too few, and the evidence says so.
    LoseRow,
    /// The statement writes one row twice.
    DoubleRow,
    /// The statement writes one wrong value.
    ChangeRow,
    /// The batch writes an empty text where a null should be, and its evidence says so.
    LoseNull,
    /// What is read back is not what was written; what was written is as it should be.
    Misread,
    /// A staged file is changed behind the back of everybody, after the call.
    DamageFile,
    /// A file is added to the source, after the call.
    GrowSource,
}

/// Something that goes wrong at some calls.
#[derive(Debug, Clone)]
pub struct Fault {
    /// At which call.
    pub call: Call,
    /// Of which dataset or target; of any, if it is not said.
    pub table: Option<TableName>,
    /// So many of these calls go well first.
    pub after: u32,
    /// So many go wrong.
    pub times: u32,
    /// How.
    pub effect: Effect,
    /// Under which name it is counted.
    pub name: &'static str,
}

impl Fault {
    /// The next call of this kind goes wrong, once.
    #[must_use]
    pub fn once(call: Call, effect: Effect) -> Self {
        Self { call, table: None, after: 0, times: 1, effect, name: SCRIPTED }
    }

    /// Every call of this kind goes wrong.
    #[must_use]
    pub fn always(call: Call, effect: Effect) -> Self {
        Self { times: u32::MAX, ..Self::once(call, effect) }
    }

    /// The same, for one dataset or target alone.
    #[must_use]
    pub fn of(self, table: &TableName) -> Self {
        Self { table: Some(table.clone()), ..self }
    }

    /// The same, after so many calls that go well.
    #[must_use]
    pub fn after(self, calls: u32) -> Self {
        Self { after: calls, ..self }
    }

    /// Whether it strikes now; counts the call.
    pub(crate) fn strikes(&mut self, call: Call, table: Option<&TableName>) -> bool {
        let meant = self.call == call && (self.table.is_none() || self.table.as_ref() == table);
        if !meant || self.times == 0 {
            return false;
        }
        if self.after > 0 {
            self.after -= 1;
            return false;
        }
        self.times -= 1;
        true
    }
}

/// The calls' end of a hold.
#[derive(Debug, Clone)]
pub struct Gate {
    entered: watch::Sender<u32>,
    open: watch::Receiver<bool>,
}

/// Holds calls until it lets them go, or is dropped.
#[derive(Debug)]
pub struct Hold {
    entered: watch::Receiver<u32>,
    open: watch::Sender<bool>,
}

impl Hold {
    /// A hold, and the fault that leads calls of one table (of any, if none is named) into it.
    pub(crate) fn of(call: Call, table: Option<&TableName>) -> (Self, Fault) {
        let (entered, enters) = watch::channel(0);
        let (open, opens) = watch::channel(false);
        let fault = Fault::always(call, Effect::Hold(Gate { entered, open: opens }));
        (Self { entered: enters, open }, Fault { table: table.cloned(), ..fault })
    }

    /// Waits until so many calls wait (or have waited) here.
    ///
    /// # Panics
    /// When nobody comes for hours of tokio's time, or the world is gone.
    pub async fn entered(&mut self, calls: u32) {
        let enough = timeout(LONG, self.entered.wait_for(|entered| *entered >= calls)).await;
        enough.expect("as many calls as the script says").expect("the world holds the other end");
    }

    /// Lets all go.
    pub fn release(self) {
        self.open.send_replace(true);
    }
}

impl Gate {
    pub(crate) async fn pass(mut self) {
        self.entered.send_modify(|entered| *entered += 1);
        // A hold that was dropped holds nobody.
        let _ = self.open.wait_for(|open| *open).await;
    }
}
