//! Refuses an edit of a policy that would undo a later change.

use skein_model::ids::{Generation, PolicyName};
use skein_model::problem::{Code, Problem, ProblemKind};

use crate::policies::PolicyRecord;
use crate::policies::versions::VersionOutcome;
use crate::state::State;

impl State {
    /// Refuses an edit unless it is based on the newest version of its policy. The base of a new policy is 0.
    pub fn check_base(&self, name: &PolicyName, base: Generation) -> Result<(), Problem> {
        let known = self.policies.get(name);
        let newest = known.map(PolicyRecord::base).unwrap_or_default();
        let (why, next) = match known {
            _ if base == newest => return Ok(()),
            None => (format!("it has no version {base}"), "apply it as a new policy"),
            Some(_) if base.0 == 0 => {
                ("a policy of this name exists".to_owned(), "choose another name, or change that policy")
            }
            Some(record) => {
                let author =
                    record.version(newest).and_then(|version| version.author.as_deref()).unwrap_or("an operator");
                let is_rejected =
                    record.version(base).is_some_and(|version| version.outcome == VersionOutcome::Rejected);
                let fate = if is_rejected { ", which was rejected," } else { "" };
                let why = format!(
                    "nothing was applied, because the edit is based on version {base}{fate} and the policy is now at version {newest}, by {author}"
                );
                (why, "make your change again in that version")
            }
        };
        Err(Problem::new(Code::PlanChanged, format!("policy {name}"), why, next)
            .with_kind(ProblemKind::StaleBase { newest: newest.0 }))
    }
}
