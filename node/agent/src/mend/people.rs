//! Who must do what, where a change of the policy does not help.

use skein_model::problem::{Code, Problem};
use skein_policy::Policy;

use crate::Advice;

/// The advice for a problem that only a person can solve.
#[must_use]
pub fn advise(policy: &Policy, problem: &Problem) -> Advice {
    use Code as C;
    let team = format!("team {}", policy.metadata.owner);
    let who = match problem.code {
        C::FileDamaged
        | C::FormatUnsupported
        | C::LayoutUnsupported
        | C::TypeUnsupported
        | C::SchemaConflict
        | C::NoSchema
        | C::DescriptionInvalid
        | C::ValueInvalid
        | C::PartitionLayout
        | C::ColumnAmbiguous
        | C::SourceChanged
        | C::LateWrite => "the owner of the source table".to_owned(),
        C::TargetExists | C::TargetTaken | C::TargetModified | C::TargetCollision => {
            format!("{team}, with the owner of the target table")
        }
        C::SourceUnreadable
        | C::LocationForbidden
        | C::ConnectionUnknown
        | C::ConnectionKind
        | C::CatalogUnavailable
        | C::DiskFull
        | C::MemoryExceeded
        | C::Io
        | C::Forbidden
        | C::WorkerDied
        | C::SparkFailed
        | C::Poison
        | C::AttemptsExhausted
        | C::Internal
        | C::InvariantBroken
        | C::StagedFileChanged => "an administrator of Skein".to_owned(),
        _ => team,
    };
    let mut advice = Advice { summary: format!("{} needs {who}", problem.code), ..Advice::default() };
    advice.body.next = Some(format!("For {who}: {}", super::sentence(&problem.next)));
    advice.body.problem = Some(problem.clone());
    advice
}
