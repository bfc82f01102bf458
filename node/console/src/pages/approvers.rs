//! The sentence that says who must approve a policy's plans.

use skein_policy::{Approval, Approver};

/// Who must approve the plans of a team's policy, in a sentence.
pub(crate) fn who_approves(rule: Approval, team: &str, submitter: Option<&str>) -> String {
    if !rule.required {
        return "This policy needs no approval: each table is copied as soon as it is planned.".to_owned();
    }
    let (people, administrators) = match rule.count {
        1 => ("one approver".to_owned(), "an administrator"),
        count => (format!("{count} approvers"), "administrators"),
    };
    let whose = match rule.by {
        Approver::Owner => format!("of {team}"),
        Approver::Any => format!("of {team} or of all teams"),
    };
    let except = match submitter {
        _ if !rule.not_by_submitter => String::new(),
        Some(name) => format!(", not counting {name}"),
        None => ", not counting you".to_owned(),
    };
    format!("Each plan must be approved by {people} {whose} (or {administrators}){except}.")
}
