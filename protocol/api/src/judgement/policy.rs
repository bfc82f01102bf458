//! The facts that all tables of a policy share.

use std::cell::OnceCell;

use serde::Deserialize;
use skein_decisions::repositories::unread_repository;
use skein_ledger::State;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::repositories::FollowedRepository;
use skein_model::ids::PolicyName;
use skein_model::problem::Problem;
use skein_policy::{CutoverRules, Policy};

use crate::stage::PolicyScans;

/// The facts that all tables of a policy share.
#[derive(Debug)]
pub struct PolicyFacts<'a> {
    /// The recorded scans of its consumers.
    pub scans: PolicyScans<'a>,
    /// Whether no node that takes work qualifies for it.
    pub(super) lacks_node: bool,
    record: Option<&'a PolicyRecord>,
    rules: OnceCell<Option<CutoverRules>>,
    repository_work: OnceCell<Option<RepositoryWork>>,
}

/// The unfinished work on the repositories that the fleet follows for a policy.
#[derive(Debug)]
pub(crate) enum RepositoryWork {
    /// So many questions have no answer.
    Questions(u64),
    /// A repository needs a person.
    Stuck(Problem),
    /// The fleet has yet to scan one, or waits for the forge.
    Unread(Problem),
}

impl RepositoryWork {
    fn of(state: &State, record: &PolicyRecord) -> Option<Self> {
        let policy = &record.policy.name;
        for repository in &record.repositories()?.include {
            if let Some(FollowedRepository { problem: Some(problem), is_outage: false, .. }) =
                state.followed(policy, &repository.name)
            {
                let why = format!("{} needs a person: {}", repository.name, problem.why);
                return Some(Self::Stuck(Problem { why, ..problem.clone() }));
            }
        }
        match state.open_questions(policy).len() {
            0 => unread_repository(state, policy).map(Self::Unread),
            count => Some(Self::Questions(count as u64)),
        }
    }
}

impl<'a> PolicyFacts<'a> {
    pub(super) fn of(state: &'a State, name: &'a PolicyName) -> Self {
        let record = state.policies().get(name);
        let lacks_node = record.is_some_and(|record| {
            let mut takers = state.active().filter(|member| member.takes_work());
            state.checks_fitness() && takers.all(|member| state.obstacle(member.node, record.needs()).is_some())
        });
        Self {
            scans: PolicyScans::of(state, name),
            lacks_node,
            record,
            rules: OnceCell::new(),
            repository_work: OnceCell::new(),
        }
    }

    /// `None` if the policy names no repositories, or all are scanned and no question is open.
    pub(crate) fn repository_work(&self, state: &State) -> Option<&RepositoryWork> {
        self.repository_work.get_or_init(|| RepositoryWork::of(state, self.record?)).as_ref()
    }

    /// The policy's `spec.cutover`, or `None` if this release cannot read it.
    #[must_use]
    pub fn cutover_rules(&self) -> Option<&CutoverRules> {
        self.rules.get_or_init(|| cutover_rules(self.record?)).as_ref()
    }
}

/// The policy's `spec.cutover`, or `None` if this release cannot read it.
pub(crate) fn cutover_rules(record: &PolicyRecord) -> Option<CutoverRules> {
    #[derive(Deserialize)]
    struct Document {
        spec: Option<Spec>,
    }
    #[derive(Deserialize)]
    struct Spec {
        cutover: Option<CutoverRules>,
    }
    let document: Document = serde_json::from_str(&record.policy.document).ok()?;
    let mut rules = document.spec.and_then(|spec| spec.cutover).unwrap_or_default();
    if let Ok(policy) = serde_json::from_str::<Policy>(&record.policy.document) {
        rules.require = Some(policy.spec.cutover_gates());
    }
    Some(rules)
}
