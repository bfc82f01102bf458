//! Records a new version of a policy, whether a person applies it or a proposal of the agent is accepted.

use skein_ledger::{Answer, Entry};
use skein_model::ids::PolicyName;
use skein_model::problem::Problem;
use skein_protocol::api::{ApplyAnswer, PlanDiff, version_summary};

use crate::core::Core;
use crate::planning::drift;

/// Proposes an entry `PolicyApplied`, and says what it changed.
pub async fn record(core: &Core, name: PolicyName, entry: Entry, actor: &str) -> Result<ApplyAnswer, Problem> {
    let (_, answer) = core.ledger.propose(entry, actor).await?;
    let count = |ids: &[_]| u32::try_from(ids.len()).unwrap_or(u32::MAX);
    let mut answer = match answer {
        Answer::PolicyApplied { generation, created, superseded, kept } => ApplyAnswer {
            changed: true,
            created: count(&created),
            superseded: count(&superseded),
            kept: count(&kept),
            ..ApplyAnswer::unchanged(name, generation)
        },
        Answer::Refused(problem) => return Err(problem),
        Answer::Applied | Answer::Unchanged | Answer::Partly(_) => {
            let generation = core.ledger.read(|state| state.policies().get(&name).map(|record| record.generation));
            ApplyAnswer::unchanged(name, generation.unwrap_or_default())
        }
    };
    core.ledger.read(|state| {
        let Some(record) = state.policies().get(&answer.policy) else { return };
        answer.warnings = core.parsed_version(record.newest()).map(|policy| policy.spec.warnings()).unwrap_or_default();
        if let Some(pending) = record.pending() {
            answer.pending = Some(PlanDiff::of_versions(&record.policy.document, &pending.policy.document));
            answer.warnings.push(version_summary(record));
        }
    });
    answer.published = drift::of_policy(core, &answer.policy, None).await;
    Ok(answer)
}
