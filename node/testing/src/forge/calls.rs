//! The calls of nodes, and their faults.

use std::time::Duration;

use async_trait::async_trait;
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{RngCore, SeedableRng};
use skein_decisions::consumers::{DeliveryRequest, ForgeFailure, NewPull, PreparedDelivery, PullStatus, RepositoryRef};
use skein_ledger::consumers::PullRequest;
use skein_ledger::repositories::RepositoryHeads;
use skein_model::hash::Hash256;
use skein_model::ids::ConnectionName;
use skein_node_cluster::host::{Forges, ProgramCall, Programs, Rewriter};
use tokio::time::{Instant, sleep};

use super::history::Event;
use super::repository::{Repository, refused};
use super::{Inner, MemoryForge};

/// A rate limit asks for this pause.
pub const RETRY_AFTER: Duration = Duration::from_secs(25);
/// An answer takes this long, so a node can die between an effect and its record.
pub const LATENCY: Duration = Duration::from_millis(150);
/// A late effect is applied this long after its call.
const LATENESS: Duration = Duration::from_secs(3);

/// The methods of [`Forges`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs, reason = "each is named after its method")]
pub enum ForgeCall {
    Heads,
    Prepare,
    Open,
    Pull,
    Merge,
    PrepareRevert,
}

/// A fault of one call. The caller sees each as an outage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ForgeFault {
    /// The call has no effect.
    Outage,
    /// The call has no effect, and asks for a pause.
    RateLimit,
    /// The call has its effect.
    AnswerLost,
    /// The call has its effect after the caller has given up.
    AppliedLate,
    /// The same, after this time. A storm does not draw it.
    AppliedAfter(Duration),
}

impl ForgeFault {
    const ALL: [Self; 4] = [Self::Outage, Self::RateLimit, Self::AnswerLost, Self::AppliedLate];

    fn name(self) -> &'static str {
        match self {
            Self::Outage => "forge-down",
            Self::RateLimit => "forge-rate-limit",
            Self::AnswerLost => "forge-answer-lost",
            Self::AppliedLate | Self::AppliedAfter(_) => "forge-late",
        }
    }

    fn failure(self) -> ForgeFailure {
        let retry_after_millis = (self == Self::RateLimit).then_some(RETRY_AFTER.as_secs() * 1_000);
        ForgeFailure::Outage { why: "the forge did not answer".to_owned(), retry_after_millis }
    }
}

#[derive(Debug)]
pub(super) struct Weather {
    random: ChaCha8Rng,
    percent: u32,
}

impl Weather {
    pub(super) fn new(seed: u64, percent: u32) -> Self {
        Self { random: ChaCha8Rng::seed_from_u64(seed), percent }
    }

    /// Writes are few among the polls, so their faults are three times as likely.
    fn draw(&mut self, call: ForgeCall) -> Option<ForgeFault> {
        let weight = if matches!(call, ForgeCall::Open | ForgeCall::Merge) { 3 } else { 1 };
        let is_hit = self.random.next_u32() % 100 < self.percent * weight;
        is_hit.then(|| ForgeFault::ALL[self.random.next_u32() as usize % ForgeFault::ALL.len()])
    }
}

type Effect = Box<dyn FnOnce(&mut Inner) + Send>;

pub(super) struct LateEffect {
    due: Instant,
    apply: Effect,
}

impl std::fmt::Debug for LateEffect {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LateEffect").field("due", &self.due).finish_non_exhaustive()
    }
}

impl Inner {
    pub(super) fn apply_late_effects(&mut self) {
        let now = Instant::now();
        let due: Vec<LateEffect> = self.late.extract_if(.., |effect| effect.due <= now).collect();
        for effect in due {
            (effect.apply)(self);
        }
    }

    fn fault_of(&mut self, call: ForgeCall) -> Option<ForgeFault> {
        if self.is_down {
            return Some(ForgeFault::Outage);
        }
        match self.faults.iter().position(|(kind, _)| *kind == call) {
            Some(position) => Some(self.faults.remove(position).1),
            None => self.weather.as_mut()?.draw(call),
        }
    }
}

impl MemoryForge {
    async fn call<T: Send + 'static>(
        &self,
        call: ForgeCall,
        name: &str,
        effect: impl FnOnce(&mut Repository) -> Result<T, ForgeFailure> + Send + 'static,
    ) -> Result<T, ForgeFailure> {
        let event = Event::Called { call, repository: name.to_owned() };
        let name = name.to_owned();
        let apply = move |inner: &mut Inner| {
            let repository = inner.repositories.get_mut(&name).ok_or_else(|| refused("there is no such repository"))?;
            let answer = effect(repository);
            for event in std::mem::take(&mut repository.new_events) {
                inner.note(event);
            }
            answer
        };
        let answer = {
            let mut inner = self.inner();
            inner.note(event);
            match inner.fault_of(call) {
                None => apply(&mut inner),
                Some(fault) => {
                    *inner.inflicted.entry(fault.name()).or_default() += 1;
                    let apply: Effect = Box::new(move |inner: &mut Inner| drop(apply(inner)));
                    match fault {
                        ForgeFault::Outage | ForgeFault::RateLimit => {}
                        ForgeFault::AnswerLost => apply(&mut inner),
                        ForgeFault::AppliedLate => {
                            inner.late.push(LateEffect { due: Instant::now() + LATENESS, apply })
                        }
                        ForgeFault::AppliedAfter(time) => {
                            inner.late.push(LateEffect { due: Instant::now() + time, apply })
                        }
                    }
                    Err(fault.failure())
                }
            }
        };
        sleep(LATENCY).await;
        answer
    }
}

#[async_trait]
impl Forges for MemoryForge {
    /// This forge has no users.
    async fn user(&self, _: &ConnectionName) -> Result<Option<String>, ForgeFailure> {
        Ok(None)
    }

    async fn heads(
        &self,
        repository: &RepositoryRef,
        _: Option<&str>,
        branch: &str,
    ) -> Result<RepositoryHeads, ForgeFailure> {
        let branch = branch.to_owned();
        self.call(ForgeCall::Heads, &repository.name, move |repository| Ok(repository.heads(&branch))).await
    }

    async fn prepare(&self, request: &DeliveryRequest, model: &dyn Rewriter) -> Result<PreparedDelivery, ForgeFailure> {
        model.note_try(Hash256::default());
        let sent = request.clone();
        self.call(ForgeCall::Prepare, &request.repository.name, move |repository| Ok(repository.prepare(&sent))).await
    }

    async fn open(&self, repository: &RepositoryRef, pull: &NewPull) -> Result<PullRequest, ForgeFailure> {
        let pull = pull.clone();
        self.call(ForgeCall::Open, &repository.name, move |repository| repository.open(&pull)).await
    }

    async fn pull(
        &self,
        repository: &RepositoryRef,
        branch: &str,
        draft: Option<bool>,
    ) -> Result<Option<PullStatus>, ForgeFailure> {
        let branch = branch.to_owned();
        self.call(ForgeCall::Pull, &repository.name, move |repository| Ok(repository.status(&branch, draft))).await
    }

    async fn merge(&self, repository: &RepositoryRef, number: u64, commit: &str) -> Result<(), ForgeFailure> {
        let commit = commit.to_owned();
        self.call(ForgeCall::Merge, &repository.name, move |repository| repository.merge(number, &commit)).await
    }

    async fn prepare_revert(
        &self,
        repository: &RepositoryRef,
        merged_branch: &str,
        branch: &str,
    ) -> Result<NewPull, ForgeFailure> {
        let merged_branch = merged_branch.to_owned();
        let branch = branch.to_owned();
        let effect = move |repository: &mut Repository| repository.prepare_revert(&merged_branch, &branch);
        self.call(ForgeCall::PrepareRevert, &repository.name, effect).await
    }
}

#[async_trait]
impl Programs for MemoryForge {
    async fn run(&self, call: &ProgramCall) -> anyhow::Result<()> {
        let Some((_, action)) = call.variables.iter().find(|(name, _)| *name == "SKEIN_ACTION") else {
            anyhow::bail!("SKEIN_ACTION is not set");
        };
        {
            let mut inner = self.inner();
            let files = inner.repositories.values().flat_map(Repository::moved_jobs).collect();
            inner.note(Event::Deployed { files });
            inner.note(Event::Writers { action: action.clone() });
        }
        sleep(LATENCY).await;
        Ok(())
    }
}
