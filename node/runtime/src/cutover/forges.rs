//! Asks the forges about a cut-over's pull requests, merges them, and opens the opposite ones after a revert or an abort.
//!
//! Every pass begins by reading the pull request, so a lost answer or a new leader repeats no effect.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::stream::{self, StreamExt};
use skein_decisions::consumers::{ForgeFailure, PullStatus, RepositoryRef};
use skein_decisions::cutover::deployed;
use skein_decisions::cutover::pulls::{self, PullAction, PullFinding};
use skein_decisions::repositories::branch_of;
use skein_ledger::consumers::PullState;
use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_ledger::repositories::ReviewedCommit;
use skein_ledger::{Entry, State};
use skein_model::ids::ConnectionName;
use skein_model::problem::{Code, Problem};
use skein_node_cluster::host::Forges;
use tokio::time::timeout;

use crate::core::Core;

const REPOSITORIES_AT_ONCE: usize = 8;
/// An opposite commit needs a clone.
const REPOSITORY_LIMIT: Duration = Duration::from_secs(10 * 60);
/// The same for a plain abort, which needs none.
const LAST_CHECK_LIMIT: Duration = Duration::from_secs(30);
/// The least pause between two passes.
pub(super) const PAUSE: Duration = Duration::from_secs(5);
/// A pass costs two requests for each repository. This keeps the passes below GitHub's 5,000 requests an hour.
const PAUSE_PER_REPOSITORY: Duration = Duration::from_secs(2);

/// A pass after which the cut-over cannot go on.
#[derive(Debug)]
pub struct Unsettled {
    /// The causes, and what to do.
    pub problem: Problem,
    /// The time until the forges may be asked again.
    pub pause: Duration,
}

/// The reason why one repository is not settled.
#[derive(derive_more::From)]
enum Hindrance {
    Pull(PullFinding),
    Forge(ForgeFailure),
}

fn obstacle(why: impl Into<String>) -> Hindrance {
    PullFinding::Obstacle(why.into()).into()
}

fn unanswered(why: impl Into<String>) -> Hindrance {
    ForgeFailure::Outage { why: why.into(), retry_after_millis: None }.into()
}

/// Makes one pass over the repositories for the cut-over's step: a check before the hand-over, and else the merges or their
/// opposites.
///
/// # Errors
/// When a repository keeps the step from ending. That is also recorded as the cut-over's problem.
pub async fn settle(core: &Core, cutover: &Cutover) -> Result<(), Unsettled> {
    let section = core.ledger.read(|state| state.policies().get(&cutover.policy)?.repositories().cloned());
    let mut bases: BTreeMap<String, Option<String>> =
        cutover.commits.iter().map(|(name, pull)| (name.clone(), Some(pull.base_branch.clone()))).collect();
    if cutover.step != CutoverStep::Merge {
        bases.extend(section.iter().flat_map(|all| &all.include).map(|one| (one.name.clone(), one.branch.clone())));
    }
    let is_plain_abort = || core.ledger.read(|state| deployed::is_plain_abort(state, cutover));
    let limit = if is_plain_abort() { LAST_CHECK_LIMIT } else { REPOSITORY_LIMIT };
    let mut pause = PAUSE + PAUSE_PER_REPOSITORY * u32::try_from(bases.len()).unwrap_or(u32::MAX);
    let access = forge_access(core, cutover);
    let ask = |(name, base): (String, Option<String>)| {
        let access = access.clone();
        let pull = cutover.commits.get(&name);
        async move {
            let (forges, connection) = match access {
                Ok(access) => access,
                Err(problem) => return (name, Err(unanswered(problem.why))),
            };
            let visit = Visit { core, cutover, forges, repository: RepositoryRef { connection, name: name.clone() } };
            let outcome = timeout(limit, visit.settle(base.as_deref(), pull)).await;
            (name, outcome.unwrap_or_else(|_| Err(unanswered("its forge did not answer in time"))))
        }
    };
    let mut outcomes = stream::iter(bases).map(ask).buffered(REPOSITORIES_AT_ONCE);
    let mut findings = Vec::new();
    let mut is_only_outage = true;
    let patience_left = || (cutover.since() + deployed::OUTAGE_LIMIT_MILLIS).saturating_sub(core.now());
    while let Some((name, outcome)) = outcomes.next().await {
        is_only_outage &= matches!(outcome, Ok(()) | Err(Hindrance::Forge(ForgeFailure::Outage { .. })));
        match outcome {
            Ok(()) => {}
            Err(Hindrance::Pull(finding)) => findings.push((name, finding)),
            Err(Hindrance::Forge(ForgeFailure::Refused { why })) => findings.push((name, PullFinding::Obstacle(why))),
            Err(Hindrance::Forge(ForgeFailure::Outage { why, retry_after_millis })) => {
                findings.push((name, PullFinding::Obstacle(why)));
                // All repositories are on one forge. A limit on its requests holds for the others too.
                if let Some(millis) = retry_after_millis {
                    pause = pause.max(Duration::from_millis(millis));
                    break;
                }
                if patience_left() == 0 && is_plain_abort() {
                    break;
                }
            }
        }
    }
    drop(outcomes);
    let now = core.now();
    let Some((to, mut problem)) = core.ledger.read(|state| pulls::setback(state, cutover, &findings, now)) else {
        return Ok(());
    };
    // An outage is not recorded here, because a recorded problem counts as a sign of new code.
    if is_only_outage && is_plain_abort() {
        let left = patience_left();
        if left > 0 {
            return Err(Unsettled { problem, pause: pause.min(Duration::from_millis(left)) });
        }
        tracing::warn!(cutover = cutover.number, %problem, "its writers go on without a check of their code");
        return Ok(());
    }
    problem.shorten();
    if to != cutover.step || cutover.problem.as_ref() != Some(&problem) {
        let (number, migrations) = (cutover.number, cutover.tables.clone());
        let entry =
            Entry::CutoverAdvanced { number, migrations, turn: cutover.turn, to, problem: Some(problem.clone()) };
        if let Err(error) = core.record(entry).await {
            tracing::warn!(cutover = number, %error, "the problem of a cut-over was not recorded; it is found again");
        }
    }
    Err(Unsettled { problem, pause })
}

/// The policy's forge, if this node has its connection and that still lets the team name these repositories.
fn forge_access<'a>(core: &'a Core, cutover: &Cutover) -> Result<(&'a dyn Forges, ConnectionName), Problem> {
    let missing = |why| Problem::new(Code::CutoverFailed, "the forge", why, "restore the connection");
    let policy = core.ledger.read(|state| core.parsed_policy(state.policies().get(&cutover.policy)?));
    let policy = policy.ok_or_else(|| missing("the policy cannot be read"))?;
    let section =
        policy.spec.repositories.as_ref().ok_or_else(|| missing("the policy no longer names repositories"))?;
    core.config.check_repositories(&policy)?;
    let forges = core.env.forges.as_deref().ok_or_else(|| missing("this node cannot reach a forge"))?;
    Ok((forges, section.connection.clone()))
}

/// The part of a pass that concerns one repository.
struct Visit<'a> {
    core: &'a Core,
    cutover: &'a Cutover,
    forges: &'a dyn Forges,
    repository: RepositoryRef,
}

impl Visit<'_> {
    async fn settle(&self, base: Option<&str>, pull: Option<&ReviewedCommit>) -> Result<(), Hindrance> {
        match (self.cutover.step, pull) {
            (CutoverStep::Merge, Some(approved)) => self.merge(approved).await,
            (CutoverStep::MergeBack, _) => self.merge_back(base).await,
            (_, approved) => self.check(base, approved).await,
        }
    }

    async fn check(&self, base: Option<&str>, approved: Option<&ReviewedCommit>) -> Result<(), Hindrance> {
        let read = |state: &State| {
            let reading = state.followed(&self.cutover.policy, &self.repository.name)?.reading.as_ref()?;
            Some((reading.branch.clone(), reading.heads.clone()))
        };
        let (branch, scanned) = self.core.ledger.read(read).ok_or_else(|| obstacle("it is not scanned yet"))?;
        if self.forges.heads(&self.repository, base, &branch).await? != scanned {
            return Err(obstacle("it has a commit that is not scanned yet"));
        }
        if let Some(approved) = approved {
            self.judge(approved).await?;
        }
        Ok(())
    }

    /// Marks the pull request as ready first, because a forge merges no draft.
    async fn judge(&self, approved: &ReviewedCommit) -> Result<PullAction, Hindrance> {
        let found = self.forges.pull(&self.repository, &approved.branch, Some(false)).await?;
        Ok(pulls::judge(self.cutover, approved, found.as_ref())?)
    }

    async fn merge(&self, approved: &ReviewedCommit) -> Result<(), Hindrance> {
        let PullAction::Merge(number) = self.judge(approved).await? else { return Ok(()) };
        let heads = self.forges.heads(&self.repository, Some(&approved.base_branch), &approved.branch).await?;
        self.core.ledger.read(|state| pulls::may_merge(state, self.cutover, &self.repository.name, &heads.base))?;
        self.require_same_turn()?;
        let answer = self.forges.merge(&self.repository, number, &approved.commit).await;
        // The answer can be lost, and a forge can accept a merge that it only queues.
        if self.judge(approved).await? == PullAction::Nothing {
            return Ok(());
        }
        answer?;
        Err(obstacle(format!("{} is not merged yet", approved.url)))
    }

    async fn merge_back(&self, base: Option<&str>) -> Result<(), Hindrance> {
        let Self { core, cutover, forges, repository } = self;
        let branch = core.ledger.read(|state| branch_of(state, &cutover.policy, cutover.number));
        let heads = forges.heads(repository, base, &branch).await?;
        let check_code =
            || core.ledger.read(|state| deployed::check_old_code(state, cutover, &repository.name, &heads));
        let to_roll_back = self.merged_pull(&branch, &heads.base_branch).await;
        if to_roll_back.is_err() {
            // New code outranks an outage, which would let the writers of an abort go on.
            check_code()?;
        }
        if let Some(merged) = to_roll_back? {
            // The merge is recorded first, so that no later outage lets the writers go on.
            if cutover.is_aborting() && cutover.problem.is_none() {
                return Err(obstacle(format!("{} was merged, and Skein opens its opposite next", merged.pull.url)));
            }
            self.roll_back(&branch, merged.number).await?;
        }
        Ok(check_code()?)
    }

    /// The pull request that needs an opposite. One that was never merged stays open, as a draft.
    async fn merged_pull(&self, branch: &str, base_branch: &str) -> Result<Option<PullStatus>, Hindrance> {
        let newest = self.forges.pull(&self.repository, branch, Some(true)).await?;
        let merged = newest.filter(|found| found.pull.state == PullState::Merged && found.base_branch == base_branch);
        let judge = |state: &State| pulls::needs_opposite(state, self.cutover, &self.repository.name, merged.is_some());
        Ok(if self.core.ledger.read(judge)? { merged } else { None })
    }

    async fn roll_back(&self, merged_branch: &str, number: u64) -> Result<(), Hindrance> {
        let branch = pulls::opposite_branch(merged_branch, number);
        let opposite = match self.forges.pull(&self.repository, &branch, None).await? {
            Some(found) => found.pull,
            None => {
                let new = self.forges.prepare_revert(&self.repository, merged_branch, &branch).await?;
                self.require_same_turn()?;
                self.forges.open(&self.repository, &new).await?
            }
        };
        match opposite.state {
            PullState::Merged => Ok(()),
            PullState::Open => Err(obstacle(format!("{} waits for a person to merge it", opposite.url))),
            PullState::Closed => Err(obstacle(format!("{} is closed", opposite.url))),
        }
    }

    /// A person may have confirmed or reverted the cut-over while the forge was read.
    fn require_same_turn(&self) -> Result<(), Hindrance> {
        let turn = self.core.ledger.read(|state| Some(state.cutovers().get(&self.cutover.number)?.turn));
        if self.core.may_act() && turn == Some(self.cutover.turn) {
            Ok(())
        } else {
            Err(obstacle("this node no longer drives the step"))
        }
    }
}
