//! The task that follows one repository of one policy.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use skein_decisions::consumers::{
    DeliveryRequest, ForgeFailure, Mapping, NewPull, RepositoryRef, RewriteQuestion, RewriteReply,
};
use skein_decisions::repositories::{
    PollStep, RefusedAttempt, ScanInputs, after_poll, failure_outcome, is_draft, is_following, reading_outcome,
};
use skein_ledger::consumers::{ConsumersReport, PullRequest, PullState, ScannedRepository, VIEWS_REPOSITORY};
use skein_ledger::repositories::{FollowedRepository, RepositoryHeads, RepositoryOutcome};
use skein_ledger::{Entry, State};
use skein_model::hash::Hash256;
use skein_model::ids::PolicyName;
use skein_model::problem::{Code, Problem};
use skein_node_cluster::host::Rewriter;
use skein_policy::{Policy, PolicyRepository, Repositories};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::FollowerContext;
use crate::core::{ACTOR, Core, recording};

/// The longest wait that a forge can ask for.
const LONGEST_WAIT: Duration = Duration::from_hours(1);

/// The ledger's facts about the repository at one moment.
struct Assignment {
    policy: Arc<Policy>,
    /// The policy's section, with an empty `include`.
    section: Repositories,
    repository: PolicyRepository,
    inputs: ScanInputs,
    followed: FollowedRepository,
    is_draft: bool,
}

impl Assignment {
    fn remote(&self) -> RepositoryRef {
        RepositoryRef { connection: self.section.connection.clone(), name: self.repository.name.clone() }
    }

    fn digest(&self) -> Hash256 {
        self.inputs.digest_for(Some(&self.followed))
    }
}

/// The node's model during one scan.
struct ScanRewriter<'a> {
    core: &'a Core,
    /// The digest of the open uses that it or the coding agent was last given.
    tried: Mutex<Option<Hash256>>,
}

#[async_trait]
impl Rewriter for ScanRewriter<'_> {
    async fn rewrite(&self, question: &RewriteQuestion) -> RewriteReply {
        self.core.rewrite(question).await
    }

    fn note_try(&self, uses: Hash256) {
        *self.tried.lock() = Some(uses);
    }
}

/// Losing these fields costs at most one more request or scan. Everything else is in the ledger.
pub(super) struct Follower {
    context: Arc<FollowerContext>,
    policy: PolicyName,
    name: String,
    refused: Option<RefusedAttempt>,
    /// The draft state that the forge was last given.
    draft: Option<bool>,
    /// The agent's last task, even if that scan was never recorded.
    agent_tried: Option<Hash256>,
}

impl Follower {
    pub(super) fn new(context: Arc<FollowerContext>, policy: PolicyName, name: String) -> Self {
        Self { context, policy, name, refused: None, draft: None, agent_tried: None }
    }

    /// Polls until the repository is no longer to be followed.
    pub(super) async fn run(mut self, wake: Arc<Notify>) {
        while let Some(assignment) = self.assignment() {
            let mut pause = Duration::from_millis(assignment.section.every.millis());
            if let Err(failure) = self.follow(&assignment).await {
                self.record_failure(&failure).await;
                if let ForgeFailure::Outage { retry_after_millis: Some(millis), .. } = failure {
                    // Nothing wakes the follower during a wait that the forge has asked for.
                    let asked = Duration::from_millis(millis).min(LONGEST_WAIT);
                    sleep(asked).await;
                    pause = pause.saturating_sub(asked);
                }
            }
            if timeout(pause, wake.notified()).await.is_ok() {
                self.draft = None;
            }
        }
    }

    fn assignment(&self) -> Option<Assignment> {
        let core = &self.context.core;
        let now = core.now();
        let read = |state: &State| {
            let record = state.policies().get(&self.policy).filter(|record| is_following(state, record))?;
            let mut section = record.repositories()?.clone();
            let repository = std::mem::take(&mut section.include).into_iter().find(|one| one.name == self.name)?;
            Some(Assignment {
                policy: core.parsed_policy(record)?,
                section,
                repository,
                inputs: ScanInputs::of(state, record),
                followed: state.followed(&self.policy, &self.name).cloned().unwrap_or_default(),
                is_draft: is_draft(state, &self.policy, now),
            })
        };
        if core.may_act() { core.ledger.read(read) } else { None }
    }

    /// The access rules may have changed since the policy was applied.
    fn check_access(&self, assignment: &Assignment) -> Result<(), ForgeFailure> {
        let checked = self.context.core.config.check_repositories(&assignment.policy);
        checked.map_err(|problem| ForgeFailure::Refused { why: problem.brief() })
    }

    async fn follow(&mut self, assignment: &Assignment) -> Result<(), ForgeFailure> {
        let polled = self.poll(assignment).await;
        // This failure replaces a refusal in the record, and only another attempt can bring that back.
        let (step, heads) = polled.inspect_err(|_| self.refused = None)?;
        let followed = &assignment.followed;
        match step {
            PollStep::Scan => self.scan(heads).await,
            PollStep::Keep if followed.reading.as_ref().is_some_and(|reading| reading.refusal != followed.problem) => {
                self.record(followed.turn, RepositoryOutcome::Recovered).await.map(drop)
            }
            PollStep::Keep | PollStep::Wait => Ok(()),
        }
    }

    async fn poll(&mut self, assignment: &Assignment) -> Result<(PollStep, RepositoryHeads), ForgeFailure> {
        self.check_access(assignment)?;
        let context = self.context.clone();
        let _permit = context.polls.acquire().await;
        let base = assignment.repository.branch.as_deref();
        let heads = context.forges.heads(&assignment.remote(), base, &assignment.inputs.branch).await?;
        let now = context.core.now();
        let step = after_poll(&assignment.followed, &heads, assignment.digest(), self.refused.as_ref(), now);
        if step == PollStep::Keep && self.has_pull_changed(assignment).await? {
            return Ok((PollStep::Scan, heads));
        }
        Ok((step, heads))
    }

    /// Whether people have closed or reopened the pull request, which moves no head. An idle poll must cost one request, so this is
    /// asked only when the draft state is set. Every step of a cut-over before its stop does that.
    async fn has_pull_changed(&mut self, assignment: &Assignment) -> Result<bool, ForgeFailure> {
        let Some(reading) = &assignment.followed.reading else { return Ok(false) };
        let Some(recorded) = reading.pull.as_ref().filter(|pull| pull.state != PullState::Merged) else {
            return Ok(false);
        };
        let is_draft = assignment.is_draft || reading.refusal.is_some();
        if self.draft == Some(is_draft) {
            return Ok(false);
        }
        let status = self.context.forges.pull(&assignment.remote(), &assignment.inputs.branch, Some(is_draft)).await?;
        let has_changed = status.is_none_or(|status| status.pull != *recorded);
        // The next poll finds a change again if its scan fails.
        self.draft = if has_changed { None } else { Some(is_draft) };
        Ok(has_changed)
    }

    async fn scan(&mut self, polled: RepositoryHeads) -> Result<(), ForgeFailure> {
        let context = self.context.clone();
        let _permit = context.scans.acquire().await;
        // The wait for a permit can be long.
        let Some(assignment) = self.assignment() else { return Ok(()) };
        let delivered = self.deliver(&assignment).await;
        let refused_heads = match &delivered {
            Ok(heads) => heads.clone(),
            Err(ForgeFailure::Refused { .. }) => Some(polled),
            Err(ForgeFailure::Outage { .. }) => None,
        };
        let now = context.core.now();
        let earlier = self.refused.take();
        self.refused =
            refused_heads.map(|heads| RefusedAttempt::new(heads, assignment.digest(), now, earlier.as_ref()));
        delivered.map(drop)
    }

    /// Scans, edits, opens the pull request, and records all that. Returns the heads if they need a person.
    async fn deliver(&mut self, assignment: &Assignment) -> Result<Option<RepositoryHeads>, ForgeFailure> {
        self.check_access(assignment)?;
        let request = self.request(assignment).await?;
        let model = ScanRewriter { core: &self.context.core, tried: Mutex::new(request.agent_tried) };
        let outcome = self.context.forges.prepare(&request, &model).await;
        self.agent_tried = model.tried.into_inner();
        let mut prepared = outcome?;
        prepared.agent_tried = prepared.agent_tried.or(self.agent_tried);
        self.agent_tried = prepared.agent_tried;
        self.draft = Some(request.is_draft);

        if let Some(pull) = prepared.to_open.take() {
            // A cut-over may have moved on during the scan. The next poll then begins again.
            let is_wanted =
                |present: &Assignment| present.inputs.branch == pull.branch && !present.inputs.moving.is_empty();
            let Some(present) = self.assignment().filter(is_wanted) else {
                return Ok(None);
            };
            match self
                .open(&assignment.remote(), &NewPull { is_draft: pull.is_draft || present.is_draft, ..pull })
                .await
            {
                Ok(opened) => prepared.scan.pull_request = Some(opened),
                Err(ForgeFailure::Refused { why }) => {
                    prepared.refusal = Some(format!("its pull request cannot be opened: {why}"));
                }
                Err(outage) => return Err(outage),
            }
        }
        // The views go first, because the reading may let a cut-over be requested.
        if let Some(report) = prepared.views.take()
            && !self.record_views(assignment, request.views.as_ref(), report).await?
        {
            return Ok(None);
        }
        let refused_heads = prepared.refusal.is_some().then(|| prepared.heads.clone());
        let outcome = reading_outcome(&self.name, &assignment.inputs, &assignment.followed, prepared);
        let is_recorded = self.record(assignment.followed.turn, outcome).await?;
        Ok(if is_recorded { refused_heads } else { None })
    }

    async fn request(&self, assignment: &Assignment) -> Result<DeliveryRequest, ForgeFailure> {
        let Assignment { section, repository, inputs, followed, .. } = assignment;
        let core = &self.context.core;
        let views = self.recorded_views();
        // A person who has recorded other definitions may have seen newer ones than a cached mapping has.
        let definitions = views.as_ref().map(|views| &views.views);
        let key = Hash256::of(format!("{} {definitions:?}", inputs.digest).as_bytes());
        let mapping = self.context.mappings.get(core, &self.policy, key).await;
        let mapping =
            mapping.map_err(|problem| ForgeFailure::Outage { why: problem.brief(), retry_after_millis: None })?;
        let engine_rules = section.verify.as_ref().map(|verify| core.config.rules_of(&verify.connection));
        Ok(DeliveryRequest {
            repositories: section.clone(),
            repository: repository.clone(),
            branch: inputs.branch.clone(),
            // The answers for other repositories are not this one's business.
            mapping: Mapping { answers: Default::default(), ..mapping },
            moving: inputs.moving.clone(),
            answers: followed.answer_lines(),
            readable: engine_rules.map(|rules| rules.tables_of(&assignment.policy.metadata.owner)).unwrap_or_default(),
            views,
            is_draft: assignment.is_draft,
            agent_tried: self.agent_tried.or(followed.reading.as_ref().and_then(|reading| reading.agent_tried)),
        })
    }

    fn recorded_views(&self) -> Option<ScannedRepository> {
        let is_of_views = |one: &&ScannedRepository| one.repository == VIEWS_REPOSITORY;
        self.context.core.ledger.read(|state| state.repositories(&self.policy).find(is_of_views).cloned())
    }

    /// Records the source's views if this is the policy's first repository, unless a person has replaced the `earlier` record
    /// during the scan. Returns false if the ledger was away.
    async fn record_views(
        &self,
        assignment: &Assignment,
        earlier: Option<&ScannedRepository>,
        report: ConsumersReport,
    ) -> Result<bool, ForgeFailure> {
        let first = assignment.policy.spec.repositories.as_ref().and_then(|section| section.include.first());
        if first != Some(&assignment.repository) || self.recorded_views().as_ref() != earlier {
            return Ok(true);
        }
        self.record_entry(Entry::ConsumersReported { policy: self.policy.clone(), report }).await
    }

    /// A lost reply or another node may have opened it already, so only the branch's pull request tells whether this failed.
    async fn open(&self, remote: &RepositoryRef, pull: &NewPull) -> Result<PullRequest, ForgeFailure> {
        let forges = &self.context.forges;
        match forges.open(remote, pull).await {
            Err(refusal @ ForgeFailure::Refused { .. }) => {
                let existing = forges.pull(remote, &pull.branch, None).await?.map(|status| status.pull);
                existing.filter(|existing| existing.state == PullState::Open).ok_or(refusal)
            }
            opened => opened,
        }
    }

    async fn record(&self, turn: u64, outcome: RepositoryOutcome) -> Result<bool, ForgeFailure> {
        let policy = self.policy.clone();
        let entry =
            Entry::RepositoryFollowed { policy, repository: self.name.clone(), turn, outcome: Box::new(outcome) };
        self.record_entry(entry).await
    }

    /// Returns whether the entry is a fact. If the ledger was away or has moved on, the next poll decides again. A scan
    /// that the ledger can never take is an error.
    async fn record_entry(&self, entry: Entry) -> Result<bool, ForgeFailure> {
        match recording::record(&self.context.core, entry, ACTOR).await {
            Ok(()) => Ok(true),
            Err(Problem { code: Code::RequestInvalid, why, .. }) => {
                Err(ForgeFailure::Refused { why: format!("its scan cannot be recorded: {why}") })
            }
            Err(problem) => {
                tracing::info!(policy = %self.policy, repository = self.name, %problem, "an outcome was not recorded");
                Ok(false)
            }
        }
    }

    async fn record_failure(&self, failure: &ForgeFailure) {
        let core = &self.context.core;
        let followed = core.ledger.read(|state| state.followed(&self.policy, &self.name).cloned()).unwrap_or_default();
        let Some(outcome) = failure_outcome(&self.name, &followed, failure) else { return };
        tracing::warn!(policy = %self.policy, repository = self.name, %failure, "a repository cannot be followed");
        if let Err(error) = self.record(followed.turn, outcome).await {
            tracing::error!(policy = %self.policy, repository = self.name, %error, "the ledger has refused a failure");
        }
    }
}
