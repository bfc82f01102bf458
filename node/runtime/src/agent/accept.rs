//! Makes a proposal the next generation of its policy.

use std::sync::Arc;

use skein_agent::{PolicyText, Tables, policy_problem};
use skein_ledger::entry::AppliedPolicy;
use skein_ledger::proposals::{Acceptance, ProposalEffect, ProposalKind, ProposalRecord};
use skein_ledger::{Entry, State};
use skein_model::ids::{Generation, PolicyName};
use skein_model::problem::{Code, Problem};
use skein_policy::{ChangedPolicy, PolicyChange};
use skein_protocol::api::{ApplyAnswer, ProposalBody};

use super::workbench::PolicyTables;
use crate::core::Core;
use crate::policies;

/// An applied policy as it is now.
pub struct Present {
    /// The policy as a document, which a proposal's diff refers to.
    pub text: PolicyText,
    /// The latest generation in the ledger.
    pub generation: Generation,
    /// The version that `text` is. A rejected one is not.
    pub base: Generation,
    /// With the tables that it has. A proposal never selects others.
    pub applied: AppliedPolicy,
}

impl Present {
    /// Reads the policy from the ledger, and fails if it has none of this name.
    pub fn of(core: &Core, name: &PolicyName) -> Result<Self, Problem> {
        let read = |state: &State| {
            let record = state.policies().get(name)?;
            let version = record.newest();
            let mut datasets = version.datasets.clone();
            // Such a version has its whole selection, and may leave tables out.
            if record.pending().is_none_or(|pending| pending.deferred.is_none()) {
                let current = state.current_migrations(record);
                datasets.extend(current.flat_map(|one| one.datasets().map(|name| (name.clone(), one.target.clone()))));
            }
            datasets.sort();
            datasets.dedup_by(|one, other| one.0 == other.0);
            let applied = AppliedPolicy { datasets, ..version.clone() };
            Some((core.parsed_version(version)?, record.generation, record.base(), applied))
        };
        let missing = || {
            Problem::new(Code::NotFound, format!("policy {name}"), "there is none of this name", "list the policies")
        };
        let (policy, generation, base, applied) = core.ledger.read(read).ok_or_else(missing)?;
        Ok(Self { text: PolicyText::of(policy), generation, base, applied })
    }

    /// The policy after a change, as text and as the ledger would keep it.
    pub fn changed(&self, core: &Core, change: &PolicyChange) -> Result<(ChangedPolicy, AppliedPolicy), Problem> {
        let changed = change.apply(&self.text.text).map_err(|errors| policy_problem(&errors))?;
        let applied = AppliedPolicy::of(&changed.policy, core.config.batch_memory_bytes, self.applied.datasets.clone());
        Ok((changed, applied.map_err(|error| Problem::bug("the policy", error.to_string()))?))
    }

    /// How many tables besides a proposal's own the changed policy would plan again.
    pub fn replanned(&self, core: &Core, record: &ProposalRecord, changed: &AppliedPolicy) -> u32 {
        let count = core.ledger.read(|state| {
            let kept = state.kept_by_proposal(changed);
            let current = state.migrations_of_policy(&changed.name).filter(|one| one.stands_for == self.generation);
            current
                .filter(|one| !kept.contains_key(&one.id) && !record.made.runs.iter().any(|(id, _)| *id == one.id))
                .count()
        });
        u32::try_from(count).unwrap_or(u32::MAX)
    }
}

/// The blob of a proposal; an empty one while the agent works.
pub async fn body(core: &Core, record: &ProposalRecord) -> Result<ProposalBody, Problem> {
    let Some(hash) = record.made.body else { return Ok(ProposalBody::default()) };
    Ok(core.document("the proposal", hash).await?)
}

/// Who accepts a proposal.
pub enum Acceptor<'a> {
    /// A person, with their reason and the generation whose diff they have seen.
    Person {
        /// The actor in the audit log.
        name: &'a str,
        /// May be empty.
        reason: String,
        /// If given, the proposal is refused once the policy has another generation.
        seen: Option<Generation>,
    },
    /// The policy's `agent.accept`.
    Policy,
}

/// Accepts a proposal. The ledger refuses it if the proposal or the policy has changed meanwhile.
pub async fn accept(
    core: &Arc<Core>,
    (number, record): (u64, &ProposalRecord),
    by: Acceptor<'_>,
) -> Result<ApplyAnswer, Problem> {
    let (made, present) = (&record.made, Present::of(core, &record.made.policy)?);
    let refused = |why: &str, next: &str| Problem::new(Code::WrongPhase, format!("proposal {number}"), why, next);
    let body = body(core, record).await?;
    let change = body.change.ok_or_else(|| refused("it has no change", "do what it says, or dismiss it"))?;
    // A stuck table is planned anew when its rules change, which ends its proposal. A wish outlives generations.
    if made.kind != ProposalKind::Stuck {
        let tables = Tables { tried: made.tables.clone(), selected: present.applied.datasets.len(), is_named: false };
        let again =
            skein_agent::verify_wish(&PolicyTables::of(core, &present.applied), &present.text, &tables, change.clone())
                .await?;
        if again.effect > made.effect {
            return Err(refused("under the present policy it would do more than it says", "ask the agent again"));
        }
    }
    let (changed, policy) = present.changed(core, &change)?;
    core.require_policy(&changed.policy).await?;
    core.check_approval(&changed.policy)?;
    let author = made
        .model
        .as_ref()
        .map_or_else(|| "the agent's rules".to_owned(), |model| format!("the agent with the model {model}"));
    let about = format!("proposal {number} by {author} ({}): {}", ProposalEffect::label(made.effect), made.summary);
    let is_unattended = matches!(by, Acceptor::Policy);
    let (actor, reason, seen) = match by {
        Acceptor::Person { name, reason, seen } => {
            (name, if reason.is_empty() { about } else { format!("{reason}; {about}") }, seen)
        }
        // Earlier releases marked a fix as lossless even if it changed a name, a type or the partitioning.
        Acceptor::Policy if !body.keeps_policy => {
            return Err(refused("it may overrule the policy", "let a person accept it"));
        }
        Acceptor::Policy if present.replanned(core, record, &policy) > 0 => {
            return Err(refused("it would plan other tables again", "let a person accept it"));
        }
        Acceptor::Policy => (super::ACTOR, format!("accepted at once, as the policy allows; {about}"), None),
    };
    let base = seen.or(Some(present.base));
    let accepts = Some(Acceptance { proposal: number, generation: present.generation, is_unattended });
    let entry = Entry::PolicyApplied { policy, owner: core.node, key: None, reason, accepts, base };
    policies::record(core, made.policy.clone(), entry, actor).await
}
