//! The one way by which a table's rows and documents reach a caller: [`Disclosure::serve`].

pub mod blobs;

use std::collections::BTreeSet;
use std::sync::{Arc, Once};

use skein_ledger::access::{Permission, forbidden};
use skein_ledger::audit::Action;
use skein_ledger::{Entry, Migration, State};
use skein_model::ids::{PolicyName, TableName};
use skein_model::plan::{Plan, PlanSource};
use skein_model::problem::{Code, Problem};
use skein_node_runtime::core::{Core, DocumentError, recording};
use skein_node_runtime::fleet::view::source;
use skein_node_runtime::planning::drift;
use skein_planner::withheld::{Withheld, admits_more_rows, withheld_paths};
use skein_policy::Policy;
use skein_protocol::redaction::{Redact, Redaction, SuspectRows};

use crate::request::auth::Caller;

/// An audit record covers a caller's further reads of the same rows for this long, so that a script cannot fill the ledger.
const RECORD_COVERS_MILLIS: u64 = 10 * 60 * 1000;
const ROWS: &str = "sample rows";

/// The owner of a table's data, and the values that are hidden from everyone. It is made for one request.
#[derive(Debug, Clone)]
pub struct Disclosure {
    team: String,
    /// The teams that protect the source, and have been asked to approve a plan. They get its documents, but no rows.
    reviewers: BTreeSet<String>,
    policy: PolicyName,
    /// The data's name in records.
    subject: String,
    redaction: Arc<Redaction>,
    /// The many documents of one answer leave one line in the log.
    logged: Arc<Once>,
}

impl Disclosure {
    /// For data without columns.
    pub(crate) fn new(core: &Core, team: &str, policy: &PolicyName, subject: String) -> Self {
        let redaction = Redaction::new(core.config.row_samples);
        Self {
            team: team.to_owned(),
            reviewers: BTreeSet::new(),
            policy: policy.clone(),
            subject,
            redaction: Arc::new(redaction),
            logged: Arc::new(Once::new()),
        }
    }

    /// For the rows that are read under `plan`. `draft` is the plan's policy, unless the plan is stored.
    ///
    /// # Errors
    /// `FORBIDDEN` if the plan's rules would test the values of a protected column.
    pub(crate) async fn of_plan(core: &Core, plan: &Plan, draft: Option<Arc<Policy>>) -> Result<Self, Problem> {
        let mut versions = core.ledger.read(|state| versions(core, state, &plan.policy))?;
        // A stored plan may be of either version.
        let mut previewed = versions.clone();
        if let Some(draft) = draft {
            previewed = vec![draft.clone()];
            // Without approvals, the draft's author could simply apply it.
            if versions.first().is_some_and(|in_force| !in_force.spec.approval.required) {
                versions.clear();
            }
            versions.insert(0, draft);
        }
        let tables: Vec<String> = plan.sources().iter().map(|table| table.dataset.to_string()).collect();
        let subject = format!("{} in {}", tables.join(", "), plan.source.connection);
        let mut disclosure = Self::new(core, team(&versions, &plan.policy)?, &plan.policy, subject);
        disclosure.add_plan(core, &versions, plan).await?;
        let mut admits_more = false;
        for policy in &previewed {
            let restricted = core.restricted(policy, plan).await?;
            if let Some(refusal) = restricted.refusal {
                return Err(refusal);
            }
            admits_more |= restricted.is_foreign || !restricted.withheld.is_empty();
            admits_more |= versions.iter().any(|guard| admits_more_rows(policy, guard));
        }
        if !disclosure.withheld().source.is_empty() && plan.sources().iter().any(PlanSource::can_shift_values) {
            let rows = if admits_more { SuspectRows::All } else { SuspectRows::Unwritten };
            Arc::make_mut(&mut disclosure.redaction).suspect_rows = rows;
        }
        Ok(disclosure)
    }

    /// For everything that a migration has stored, under its present and earlier rules.
    pub async fn of_migration(core: &Core, migration: &Migration) -> Result<Self, DocumentError> {
        let versions = core.ledger.read(|state| versions(core, state, &migration.policy))?;
        let subject = format!("{} in {}, from {}", migration.target, migration.target_connection, migration.dataset);
        let mut disclosure = Self::new(core, team(&versions, &migration.policy)?, &migration.policy, subject);
        disclosure.reviewers = migration.review.as_ref().map(|review| review.reviewers.clone()).unwrap_or_default();
        match Box::pin(disclosure.add_history(core, &versions, migration)).await {
            // A lost plan must not keep people from the other documents, but only it could tell which values are safe.
            Err(DocumentError::Bad(_)) => Arc::make_mut(&mut disclosure.redaction).hide_everything(),
            other => other?,
        }
        Ok(disclosure)
    }

    async fn add_history(
        &mut self,
        core: &Core,
        versions: &[Arc<Policy>],
        migration: &Migration,
    ) -> Result<(), DocumentError> {
        let mut plans: Vec<_> =
            migration.first_plan().into_iter().chain(migration.table_plan()).map(|plan| plan.hash).collect();
        plans.extend(migration.abandoned.map(|runs| runs.plan));
        plans.extend(migration.earlier.iter().map(|earlier| earlier.plan));
        plans.dedup();
        for hash in plans {
            let plan: Plan = core.document("the plan", hash).await?;
            self.add_plan(core, versions, &plan).await?;
        }
        // The index can be large, and most tables withhold nothing.
        let may_withhold = !self.withheld().is_empty() || versions.iter().any(|one| withholds(one, &migration.dataset));
        if may_withhold && let Some(index) = drift::index_after_rounds(core, migration).await? {
            self.add_plan(core, versions, &index.rules).await?;
            Arc::make_mut(&mut self.redaction).add_replaced(&index.rules, &index.replaced_columns);
        }
        Ok(())
    }

    async fn add_plan(&mut self, core: &Core, versions: &[Arc<Policy>], plan: &Plan) -> Result<(), DocumentError> {
        let mut withheld = Withheld::default();
        for version in versions {
            withheld.unite(core.restricted(version, plan).await?.withheld);
            withheld.unite(Withheld::by(version, &plan.source.dataset, plan));
        }
        Arc::make_mut(&mut self.redaction).add(plan, withheld);
        Ok(())
    }

    pub(crate) fn withheld(&self) -> &Withheld {
        &self.redaction.withheld
    }

    /// Checks the caller's team, removes withheld values from `content`, and records the read. `what` names the content in the log.
    ///
    /// # Errors
    /// When the caller is of another team; or when `content` has rows that the caller may not see, or whose read cannot be recorded.
    pub async fn serve<T>(&self, core: &Core, caller: &Caller, what: &str, mut content: T) -> Result<T, Problem>
    where
        T: Redact + Send + 'static,
    {
        if !self.reviewers.iter().any(|team| caller.rights.cover(team)) {
            caller.rights.check_team(&self.team, what)?;
        }
        if content.has_rows() {
            check_rows(core, caller, &self.team)?;
            self.record_rows(core, caller).await?;
        }
        self.logged.call_once(|| {
            tracing::info!(caller = %caller.name, team = %self.team, subject = %self.subject, what, "a caller read data");
});
        let redaction = self.redaction.clone();
        let redact = move || {
            content.redact(&redaction);
            content
        };
        Ok(core.compute(redact).await?)
    }

    async fn record_rows(&self, core: &Core, caller: &Caller) -> Result<(), Problem> {
        match core.ledger.read(|state| self.missing_record(state, &caller.name, core.now())) {
            Some(entry) => recording::record(core, entry, &caller.name).await,
            None => source::require_recent(core).await,
        }
    }

    fn missing_record(&self, state: &State, actor: &str, now: u64) -> Option<Entry> {
        // Any team could later take the name of a policy that was never applied, and would then see the record.
        let policy = state.policies().contains_key(&self.policy).then(|| self.policy.clone());
        let recent = state.audit().recent().iter().rev().take_while(|one| now < one.at_millis + RECORD_COVERS_MILLIS);
        let mut reads = recent.filter(|one| one.action == Action::RowsRead && one.actor == actor);
        let is_covered = reads.any(|one| one.subject == self.subject && one.policy == policy);
        (!is_covered).then(|| Entry::RowsRead { policy, subject: self.subject.clone() })
    }
}

/// Refuses a caller who may not see the rows of a team's tables. Handlers also call it before they read any.
pub(crate) fn check_rows(core: &Core, caller: &Caller, team: &str) -> Result<(), Problem> {
    let may = |permission| caller.rights_in(team, permission, ROWS);
    may(Permission::Decide).or_else(|_| may(Permission::Operate))?;
    if !core.config.row_samples {
        return Err(forbidden(ROWS, "node.rowSamples turns them off", "test the rules with the policy's `examples`"));
    }
    // A node that is cut off has not heard of revoked tokens or new masks.
    if !source::has_quorum(core) {
        let why = "this node has no quorum, so it cannot record the read";
        return Err(Problem::new(Code::LedgerUnavailable, ROWS, why, "ask another node"));
    }
    Ok(())
}

/// Whether a policy masks or drops a column of a table.
pub(crate) fn withholds(policy: &Policy, dataset: &TableName) -> bool {
    !withheld_paths(&policy.spec.schema_of(dataset)).is_empty()
}

/// A policy's version in force, and then its pending one. A policy that was never applied has none.
pub(crate) fn versions(core: &Core, state: &State, name: &PolicyName) -> Result<Vec<Arc<Policy>>, DocumentError> {
    let Some(record) = state.policies().get(name) else { return Ok(Vec::new()) };
    let unreadable = || {
        let why = "this node cannot read it, and so does not know its masks";
        DocumentError::Bad(Problem::new(Code::PolicyInvalid, format!("policy {name}"), why, "apply the policy again"))
    };
    let applied = std::iter::once(&record.policy).chain(record.pending().map(|pending| &pending.policy));
    applied.map(|version| core.parsed_version(version).ok_or_else(unreadable)).collect()
}

fn team<'a>(versions: &'a [Arc<Policy>], name: &PolicyName) -> Result<&'a str, DocumentError> {
    let unknown = || Problem::new(Code::NotFound, format!("policy {name}"), "there is none", "list the policies");
    versions.first().map(|policy| policy.metadata.owner.as_str()).ok_or_else(|| DocumentError::Bad(unknown()))
}
