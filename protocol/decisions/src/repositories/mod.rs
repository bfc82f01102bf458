//! Decides which node follows a policy's repositories, when one is scanned again, and whether its last reading still holds.

mod polling;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_ledger::policies::PolicyRecord;
use skein_ledger::repositories::FollowedRepository;
use skein_ledger::{Migration, State};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, NodeId, PolicyName, TableName};
use skein_model::problem::{Code, Problem};

pub use polling::{PollStep, RefusedAttempt, after_poll, failure_outcome, reading_outcome};

/// The facts in the ledger that the scans of all of a policy's repositories depend on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScanInputs {
    /// The name of Skein's branch.
    pub branch: String,
    /// The sources whose uses are edited. All are published, since no engine can verify an edit before that.
    pub moving: BTreeSet<TableName>,
    /// When a table last got new rules, or 0.
    pub rules_changed_at: u64,
    /// Covers the other fields, the policy's version and the tables' rules. A round that only copies rows leaves it the same.
    pub digest: Hash256,
}

impl ScanInputs {
    /// The present inputs of a policy.
    #[must_use]
    pub fn of(state: &State, record: &PolicyRecord) -> Self {
        let policy = &record.policy.name;
        let tables = newest_tables(state, record);
        let cutover = open_cutover(state, policy);
        let only_scans = waits_for_old_code(state, policy);
        let moves = |table: &&Migration| match cutover {
            _ if only_scans => false,
            _ if table.is_handed_over() => true,
            _ if !table.is_published() => false,
            Some(cutover) => cutover.tables.binary_search(&table.id).is_ok(),
            None => is_wanted(table),
        };
        let moving: BTreeSet<TableName> =
            tables.iter().copied().filter(moves).flat_map(Migration::datasets).cloned().collect();
        let branch = branch_of(state, policy, u64::MAX);
        let facts: Vec<TableFacts> = tables.iter().copied().map(TableFacts::of).collect();
        let digest = digest_of(&(record.policy.hash, &branch, &moving, facts));
        Self { branch, moving, rules_changed_at: state.rules_changed_at(policy), digest }
    }

    /// The `inputs` of a reading of one repository, which also cover its answers.
    #[must_use]
    pub fn digest_for(&self, followed: Option<&FollowedRepository>) -> Hash256 {
        digest_of(&(self.digest, followed.map(FollowedRepository::answer_lines).unwrap_or_default()))
    }

    /// Whether a repository has a reading of these inputs, and no problem.
    #[must_use]
    pub fn is_current(&self, followed: Option<&FollowedRepository>) -> bool {
        let reading = followed.filter(|one| one.problem.is_none()).and_then(|one| one.reading.as_ref());
        reading.is_some_and(|reading| reading.inputs == self.digest_for(followed))
    }
}

fn digest_of(facts: &impl Serialize) -> Hash256 {
    Hash256::of_document(facts).expect("names, hashes and numbers have a JSON form")
}

/// The facts that change when a table's mapping does, or when its edits can be verified.
#[derive(Serialize)]
struct TableFacts {
    id: MigrationId,
    is_published: bool,
    first_plan: Option<Hash256>,
    rules_changed_at: u64,
    /// The id of the target's schema, which also follows new columns of the source.
    schema: i32,
    /// The plan of an open round, if it has new rules.
    new_rules: Option<Hash256>,
}

impl TableFacts {
    fn of(table: &Migration) -> Self {
        let after_rounds = table.following.as_ref().and_then(|following| following.table);
        let first_plan = table.first_plan().map(|plan| plan.hash);
        Self {
            id: table.id,
            is_published: table.is_published(),
            first_plan,
            rules_changed_at: table.rules_changed_at(),
            schema: after_rounds.map_or(0, |after| after.version.schema),
            new_rules: table.plan_hash().filter(|plan| table.plans_new_rules() && Some(*plan) != first_plan),
        }
    }
}

/// The newest migration of each of a policy's tables.
#[must_use]
pub fn newest_tables<'a>(state: &'a State, record: &'a PolicyRecord) -> Vec<&'a Migration> {
    let newest: BTreeMap<&TableName, &Migration> =
        state.all_migrations_of(record).map(|one| (&one.dataset, one)).collect();
    newest.into_values().collect()
}

/// Jobs must not be pointed at a table that nobody copies any more.
fn is_wanted(table: &Migration) -> bool {
    !table.phase.is_abandoned() && table.left_out().is_none()
}

fn cutovers_of<'a>(state: &'a State, policy: &'a PolicyName) -> impl Iterator<Item = &'a Cutover> {
    state.cutovers().values().filter(move |cutover| cutover.policy == *policy)
}

/// Such a cut-over rolls pull requests back, and needs only the scans of the base branches. Nothing is edited meanwhile.
fn waits_for_old_code(state: &State, policy: &PolicyName) -> bool {
    cutovers_of(state, policy).any(|cutover| cutover.step == CutoverStep::MergeBack)
}

/// The cut-over that a policy's pull requests are for: the oldest that has not ended.
#[must_use]
pub fn open_cutover<'a>(state: &'a State, policy: &'a PolicyName) -> Option<&'a Cutover> {
    cutovers_of(state, policy).find(|cutover| !cutover.step.is_end())
}

/// Why the code that will run is not known: a repository has a problem, no reading, or a reading of other inputs.
#[must_use]
pub fn unread_repository(state: &State, policy: &PolicyName) -> Option<Problem> {
    let record = state.policies().get(policy)?;
    let named = &record.repositories()?.include;
    if waits_for_old_code(state, policy) {
        let why = "a cut-over of the policy waits for the old code, and no job is edited meanwhile";
        return Some(Problem::new(Code::WrongPhase, "the code of the jobs", why, "finish that cut-over first"));
    }
    let inputs = ScanInputs::of(state, record);
    let unread = named.iter().filter(|one| !inputs.is_current(state.followed(policy, &one.name)));
    let mut first = None;
    for repository in unread {
        let name = &repository.name;
        let followed = state.followed(policy, name);
        // A problem may need a person, so it goes before scans that are only due.
        if let Some(problem) = followed.and_then(|one| one.problem.as_ref()) {
            return Some(Problem { why: format!("repository {name}: {}", problem.why), ..problem.clone() });
        }
        first = first.or(Some((name, followed.is_some())));
    }
    let (name, was_read) = first?;
    let when = if was_read { "since the tables, the policy or an answer changed" } else { "yet" };
    let why = format!("repository {name} has not been scanned {when}");
    Some(Problem::new(Code::WrongPhase, "the code of the jobs", why, "wait until the fleet has scanned it"))
}

/// The name of Skein's branch for the cut-over with this number. Each earlier one that has handed over is followed by a new branch:
/// `skein/shop`, `skein/shop_2`, and so on. No policy's name has an underscore, so two policies never share a branch.
#[must_use]
pub fn branch_of(state: &State, policy: &PolicyName, number: u64) -> String {
    let has_used_its_branch =
        |cutover: &&Cutover| cutover.number < number && cutover.began.contains_key(&CutoverStep::Done);
    match cutovers_of(state, policy).filter(has_used_its_branch).count() {
        0 => format!("skein/{policy}"),
        done => format!("skein/{policy}_{}", done + 1),
    }
}

/// Whether a policy's pull requests are drafts. A merge may deploy, so they are ready only when their cut-over is under way.
#[must_use]
pub fn is_draft(state: &State, policy: &PolicyName, now: u64) -> bool {
    let Some(cutover) = open_cutover(state, policy) else { return true };
    match cutover.step {
        CutoverStep::Verify | CutoverStep::Stop if cutover.stopped_at.is_none() => {
            let slot = state.policies().get(policy).and_then(PolicyRecord::slot);
            slot.is_some_and(|slot| !slot.at_or_after(now).contains(&now))
        }
        CutoverStep::Approval | CutoverStep::MergeBack | CutoverStep::Resume => true,
        _ => false,
    }
}

/// Whether a policy's repositories are followed now. From a hand-over to the end of its cut-over, and during a revert, only
/// the cut-over touches them. They are scanned again while its writers wait for the old code.
#[must_use]
pub fn is_following(state: &State, record: &PolicyRecord) -> bool {
    let owns_repositories = |cutover: &Cutover| {
        !cutover.step.is_end()
            && cutover.step != CutoverStep::MergeBack
            && cutover.began.contains_key(&CutoverStep::HandOver)
    };
    let is_retired = |table: &Migration| table.handover().is_some_and(|handover| handover.retired.is_some());
    record.repositories().is_some()
        && !cutovers_of(state, &record.policy.name).any(owns_repositories)
        && state.current_migrations(record).any(|table| !table.phase.is_abandoned() && !is_retired(table))
}

/// The nodes that may follow a policy's repositories. A node without slots does so only if no other can.
#[must_use]
pub fn qualified_nodes(state: &State, record: &PolicyRecord) -> Vec<NodeId> {
    let needs = record.repository_needs();
    let qualified =
        state.active().filter(|member| member.takes_work() && state.obstacle(member.node, &needs).is_none());
    let (workers, others): (Vec<_>, Vec<_>) = qualified.partition(|member| member.seat.slots > 0);
    let chosen = if workers.is_empty() { others } else { workers };
    chosen.iter().map(|member| member.node).collect()
}

/// The one of `nodes` that follows a repository. By rendezvous hashing, a node that joins or leaves moves only its own share.
#[must_use]
pub fn follower_of(nodes: &[NodeId], policy: &PolicyName, repository: &str) -> Option<NodeId> {
    nodes.iter().copied().max_by_key(|node| Hash256::of(format!("{}\n{policy}\n{repository}", node.0).as_bytes()))
}
