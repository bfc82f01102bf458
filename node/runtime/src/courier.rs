//! The one loop that empties an outbox of alerts, messages or a data catalog's milestones.
//!
//! Each receiver gets its parcels in their order, and none waits for another. A delivery is recorded after it was made, so a
//! parcel can arrive twice and is never lost.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use skein_ledger::{Entry, State};
use skein_model::secret::Secrets;
use skein_node_cluster::host::OutboundAnswer;
use skein_protocol::alert::retry_after;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{MissedTickBehavior, interval, timeout};

use crate::core::{Core, Recorded};

/// How often an outbox is read. Slack takes one message a second on each webhook.
const PACE: Duration = Duration::from_secs(1);
const DELIVERIES_AT_ONCE: usize = 8;
/// The longest pause that a receiver can ask for.
pub(crate) const LONGEST_PAUSE: Duration = Duration::from_secs(900);
/// A parcel is given up at this lasting refusal in a row.
const REFUSALS: u32 = 3;
/// Characters of a complaint that are logged.
const SHOWN_COMPLAINT: usize = 200;

/// Why a parcel was not delivered. Its receiver may have got it all the same.
#[derive(Debug, thiserror::Error)]
#[error("{why}")]
pub struct Undelivered {
    /// Without secrets.
    pub why: String,
    /// Whether the receiver would refuse the same attempt again.
    pub(crate) is_lasting: bool,
    /// The wait that the receiver asks for.
    pub(crate) retry_after: Option<Duration>,
    /// The HTTP status, if the receiver has answered.
    pub(crate) status: Option<u16>,
}

impl From<String> for Undelivered {
    fn from(why: String) -> Self {
        Self { why, is_lasting: false, retry_after: None, status: None }
    }
}

/// The reply of a webhook that refused a message. Some replies repeat the request, whose address may be a secret.
pub(crate) fn refusal(answer: &OutboundAnswer, url: &str, secret: &str) -> Option<Undelivered> {
    if (200..300).contains(&answer.status) {
        return None;
    }
    let path = url.splitn(4, '/').nth(3).unwrap_or_default();
    let said = Secrets::new([url, path, secret]).hide(&String::from_utf8_lossy(&answer.body));
    let said: String = said.chars().filter(|c| !c.is_control()).take(SHOWN_COMPLAINT).collect();
    let why = format!("it answered {}: {said}", answer.status);
    Some(Undelivered { why, is_lasting: false, retry_after: answer.retry_after, status: Some(answer.status) })
}

/// The next thing for one receiver.
pub(crate) struct Parcel<T> {
    /// Names the receiver's queue in logs.
    pub(crate) receiver: String,
    /// Whether it comes from the ledger, so that only the leader sends it. Without a quorum, a node reports that by itself.
    pub(crate) is_queued: bool,
    pub(crate) contents: T,
}

/// One kind of parcels, and how they are sent.
pub(crate) trait Outbox: Send + Sync + 'static {
    type Contents: Send + Sync;
    /// A parcel's name in logs.
    const NOUN: &str;
    /// A new leader waits so long for its predecessor to record a delivery under way, and a node that stops waits for its own.
    const TAKEOVER: Duration;
    /// Whether a receiver gets at most one parcel a second.
    const IS_PACED: bool;
    /// Whether each parcel gets its own attempts at a receiver that has refused the one before.
    const FORGETS_REFUSALS: bool;

    /// The oldest parcel of each receiver. Only one that `leads` gets those of the ledger.
    fn due(&self, core: &Core, leads: bool) -> Vec<Parcel<Self::Contents>>;

    /// Whether the ledger still has a parcel to be sent.
    fn is_waiting(&self, state: &State, contents: &Self::Contents) -> bool;

    /// Sends a parcel once, and returns the entries that record its delivery.
    fn send(
        &self,
        core: &Core,
        contents: &Self::Contents,
    ) -> impl Future<Output = Result<Vec<Entry>, Undelivered>> + Send;

    /// The entry that records a failed attempt, or that drops the parcel if it `is_given_up`.
    fn failed(&self, core: &Core, contents: &Self::Contents, why: &str, is_given_up: bool) -> Option<Entry>;
}

/// The task that empties one outbox.
pub struct Courier {
    stopping: watch::Sender<bool>,
    task: JoinHandle<()>,
}

impl Courier {
    pub(crate) fn start(core: &Arc<Core>, outbox: impl Outbox) -> Self {
        let (stopping, stops) = watch::channel(false);
        Self { stopping, task: tokio::spawn(run(core.clone(), outbox, stops)) }
    }

    /// Waits for the deliveries under way. Ended half-way, they would be repeated by the next leader.
    pub async fn stop(self) {
        self.stopping.send_replace(true);
        if let Err(error) = self.task.await {
            tracing::error!(%error, "a task that delivers alerts, messages or lineage failed");
        }
    }
}

/// A receiver's state on this node.
#[derive(Default)]
struct Receiver {
    is_busy: bool,
    /// Failures in a row.
    failures: u32,
    /// Lasting refusals in a row.
    refusals: u32,
    /// The monotonic time of the next attempt.
    rests_until: Duration,
    /// The entries of a delivery that must be recorded, and not made again.
    unrecorded: Vec<Entry>,
}

enum Attempt {
    Recorded,
    Unrecorded(Vec<Entry>),
    /// This node could not confirm that it leads.
    Skipped,
    Failed {
        undelivered: Undelivered,
        is_given_up: bool,
    },
}

async fn run<O: Outbox>(core: Arc<Core>, outbox: O, mut stops: watch::Receiver<bool>) {
    let mut receivers: BTreeMap<String, Receiver> = BTreeMap::new();
    let mut under_way = FuturesUnordered::new();
    let mut leads_since = None;
    let mut ticks = interval(PACE);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            biased;
            _ = stops.changed() => break,
            Some((name, attempt)) = under_way.next() => {
                let goes_on = matches!(attempt, Attempt::Recorded) && !O::IS_PACED;
                receivers.entry(String::clone(&name)).or_default().note::<O>(&core, &name, attempt);
                if !goes_on {
                    continue;
                }
            }
            _ = ticks.tick() => {}
        }
        let now = core.monotonic();
        leads_since = core.ledger.is_leader().then(|| leads_since.unwrap_or(now));
        let leads = leads_since.is_some_and(|since| core.fleet.session.alone || now >= since + O::TAKEOVER);
        let mut due: BTreeMap<String, Option<Parcel<O::Contents>>> =
            outbox.due(&core, leads).into_iter().map(|parcel| (parcel.receiver.clone(), Some(parcel))).collect();
        due.extend(
            receivers.iter().filter(|(_, one)| !one.unrecorded.is_empty()).map(|(name, _)| (name.clone(), None)),
        );
        for (name, parcel) in due {
            let receiver = receivers.entry(name.clone()).or_default();
            if receiver.is_busy || now < receiver.rests_until || under_way.len() == DELIVERIES_AT_ONCE {
                continue;
            }
            receiver.is_busy = true;
            let is_last = receiver.refusals + 1 >= REFUSALS;
            let unrecorded = std::mem::take(&mut receiver.unrecorded);
            let (core, outbox) = (&core, &outbox);
            under_way.push(async move {
                match parcel {
                    Some(parcel) => (name, attempt(core, outbox, &parcel, is_last).await),
                    None => (name, record(core, unrecorded).await),
                }
            });
        }
    }
    if timeout(O::TAKEOVER.max(PACE), under_way.count()).await.is_err() {
        tracing::warn!("{} was not recorded before this node stopped, and may be sent again", O::NOUN);
    }
}

impl Receiver {
    fn note<O: Outbox>(&mut self, core: &Core, name: &str, attempt: Attempt) {
        self.is_busy = false;
        let (undelivered, is_given_up) = match attempt {
            Attempt::Skipped => return,
            Attempt::Recorded => return *self = Self::default(),
            Attempt::Unrecorded(unrecorded) => return *self = Self { unrecorded, ..Self::default() },
            Attempt::Failed { undelivered, is_given_up } => (undelivered, is_given_up),
        };
        if is_given_up && O::FORGETS_REFUSALS {
            return *self = Self::default();
        }
        let Undelivered { why, is_lasting, retry_after: asked, status: _ } = undelivered;
        self.failures = self.failures.saturating_add(1);
        self.refusals = if is_lasting { self.refusals.saturating_add(1) } else { 0 };
        let backoff = Duration::from_millis(retry_after(self.failures, core.random()));
        let pause = backoff.max(asked.unwrap_or_default().min(LONGEST_PAUSE));
        self.rests_until = core.monotonic() + pause;
        let pause_millis = pause.as_millis();
        tracing::warn!(receiver = name, failures = self.failures, pause_millis, %why, "{} was not delivered", O::NOUN);
    }
}

async fn attempt<O: Outbox>(core: &Core, outbox: &O, parcel: &Parcel<O::Contents>, is_last: bool) -> Attempt {
    if parcel.is_queued {
        // A leader that is cut off believes that it leads for a while, and its outbox may be out of date.
        let waits = core.ledger.read_current(|_, state: &State| outbox.is_waiting(state, &parcel.contents)).await;
        if !waits.is_ok_and(|waits| waits && core.ledger.is_leader()) {
            return Attempt::Skipped;
        }
    }
    let undelivered = match outbox.send(core, &parcel.contents).await {
        Ok(entries) => return record(core, entries).await,
        Err(undelivered) => undelivered,
    };
    let mut is_given_up = false;
    if let Some(entry) = outbox.failed(core, &parcel.contents, &undelivered.why, is_last && undelivered.is_lasting) {
        match core.record(entry).await {
            Ok(_) => is_given_up = is_last && undelivered.is_lasting,
            Err(error) => tracing::warn!(%error, "a failed delivery was not recorded"),
        }
    }
    if is_given_up {
        tracing::error!(receiver = parcel.receiver, why = undelivered.why, "{} was refused, and is dropped", O::NOUN);
    }
    Attempt::Failed { undelivered, is_given_up }
}

async fn record(core: &Core, entries: Vec<Entry>) -> Attempt {
    match futures::future::try_join_all(entries.iter().map(|entry| core.record(entry.clone()))).await {
        // Sent again at once, it would be sent without end.
        Ok(notes) if notes.iter().any(|note| matches!(note, Recorded::Superseded)) => {
            Attempt::Failed { undelivered: "the ledger took no note of it".to_owned().into(), is_given_up: false }
        }
        Ok(_) => Attempt::Recorded,
        Err(error) => {
            tracing::warn!(%error, "a delivery was not recorded; this node tries again");
            Attempt::Unrecorded(entries)
        }
    }
}
