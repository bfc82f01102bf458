//! Decisions about plans and pending versions: what a form says, and what becomes of it.
//!
//! What is approved is what was seen: a form names plans by their hashes, and for all plans of a policy one hash over all of them.

use axum::response::IntoResponse;
use maud::{Markup, html};
use skein_ledger::Migration;
use skein_ledger::access::Permission;
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, PolicyName};
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::approvals::{Waiting, waiting};
use skein_node_api::handlers::migrations::{actions, bulk};
use skein_node_api::{Api, MAX_ITEMS};
use skein_protocol::api::{ActionAnswer, ApprovalFilter, DecisionRequest, PendingVersion, PlanDecision, Verb};

use super::AT;
use crate::pages::versions;
use crate::parts::back::{self, BACK};
use crate::parts::confirm::{CONFIRMED, Question};
use crate::parts::form::{Fields, invalid};
use crate::parts::notice::Done;
use crate::parts::page::{inside, policy_address};
use crate::{Reply, Visit, Visitor};

const APPROVES_VERSION: &str = "The version takes effect once it has all its approvals. Published tables then take its rules, and \
                                new plans need an approval of their own.";
const REJECTS_VERSION: &str = "All tables continue under the version in force.";

/// A decision as a form says it.
struct Decision {
    approve: bool,
    /// All plans of a policy that the visitor saw, by their one hash.
    all: Option<Hash256>,
    policy: PolicyName,
    chosen: Vec<PlanDecision>,
    /// The pending version that the visitor saw, if the decision is about that.
    version: Option<Generation>,
    reason: String,
}

impl Decision {
    fn read(fields: &Fields) -> Result<Self, ApiError> {
        fields.only(&["policy", "seen", "chosen", "version", "reason", "verb", BACK, CONFIRMED])?;
        let (approve, all) = match fields.one("verb") {
            "approve" | "approve-version" => (true, false),
            "reject" | "reject-version" => (false, false),
            "approve-all" => (true, true),
            "reject-all" => (false, true),
            other => return Err(invalid(format!("{other:?} is not a decision"))),
        };
        let version = match fields.one("verb") {
            "approve-version" | "reject-version" => {
                let number = fields.one("version").parse().map_err(|_| invalid("it names no version".to_owned()))?;
                Some(Generation(number))
            }
            _ => None,
        };
        let seen = || {
            fields.one("seen").parse().map_err(|_| invalid("it does not name the plans that were reviewed".to_owned()))
        };
        let chosen = |value: &str| {
            let (id, plan) = value.split_once(':').unwrap_or((value, ""));
            let read = || Some(PlanDecision { migration: id.parse().ok()?, plan: plan.parse().ok()? });
            read().ok_or_else(|| invalid(format!("{value:?} is not a plan")))
        };
        Ok(Self {
            approve,
            all: if all { Some(seen()?) } else { None },
            policy: PolicyName(fields.one("policy").to_owned()),
            chosen: fields.all("chosen").map(chosen).collect::<Result<_, ApiError>>()?,
            version,
            reason: fields.one("reason").to_owned(),
        })
    }

    /// The version that it is about, which must still be the pending one.
    fn pending_version(&self, api: &Api, visitor: &Visitor) -> Result<Option<PendingVersion>, ApiError> {
        let Some(seen) = self.version else { return Ok(None) };
        match versions::pending(api, visitor, &self.policy) {
            Some(version) if version.generation == seen => Ok(Some(version)),
            _ => {
                let what = format!("version {seen} of policy {}", self.policy);
                let why = "it has been decided or replaced since the page was loaded";
                Err(Problem::new(Code::PlanChanged, what, why, "open the approvals again").into())
            }
        }
    }

    /// The plans that it is about.
    fn items(self, api: &Api, visitor: &Visitor) -> Result<Vec<PlanDecision>, ApiError> {
        let Some(seen) = self.all else {
            if self.version.is_some() {
                return Ok(Vec::new());
            }
            return match self.chosen.is_empty() {
                true => Err(ApiError::invalid("the decision", "no plan is ticked", "go back and tick some")),
                false => Ok(self.chosen),
            };
        };
        let filter =
            ApprovalFilter { policy: Some(self.policy.clone()), mine: Some(true), ..ApprovalFilter::default() };
        let present = api.core.ledger.read(|state| {
            Ok::<_, ApiError>(waiting(state, &visitor.caller, &filter)?.first().map(items).unwrap_or_default())
        })?;
        if hash_of(&present) == seen {
            return Ok(present);
        }
        let why = "the waiting plans have changed since the page was loaded";
        let problem =
            Problem::new(Code::PlanChanged, format!("the plans of policy {}", self.policy), why, "look at them again");
        Err(problem.into())
    }
}

/// Waiting plans as a decision names them.
pub(super) fn items(waiting: &Waiting<'_>) -> Vec<PlanDecision> {
    let item =
        |migration: &Migration| Some(PlanDecision { migration: migration.id, plan: migration.plan.as_ref()?.hash });
    waiting.plans.iter().filter_map(|(migration, _)| item(migration)).collect()
}

/// One name for all of these plans.
pub(super) fn hash_of(items: &[PlanDecision]) -> Hash256 {
    let lines: String = items.iter().map(|item| format!("{}:{}\n", item.migration, item.plan)).collect();
    Hash256::of(lines.as_bytes())
}

pub(crate) async fn decide(Visit(api, visitor): Visit, fields: Fields) -> Reply {
    let decision = Decision::read(&fields)?;
    let caller = visitor.authorized(Permission::Decide, "decisions about plans")?.caller;
    let (approve, reason, policy) = (decision.approve, decision.reason.clone(), decision.policy.clone());
    let version = decision.pending_version(&api, &visitor)?;
    let items = decision.items(&api, &visitor)?;
    let asked = items.len();
    let action = if approve { Verb::Approve } else { Verb::Reject };
    let back = back::address(&fields).unwrap_or(AT);
    let ids = Vec::from_iter(items.iter().map(|item| item.migration));
    let effect = bulk::preview_named(&api, &caller, action, &ids).effect;
    let (does, done) = match &version {
        Some(_) if approve => (APPROVES_VERSION, Done::VersionApproved),
        Some(_) => (REJECTS_VERSION, Done::VersionRejected),
        None => (effect.as_str(), Done::Action(action)),
    };
    let preview = match &version {
        Some(version) => versions::describe(version),
        None => versions::of_plans(&api, &visitor, action, ids),
    };
    let subject = match &version {
        Some(version) => format!("version {}", version.generation),
        None => shown::counted(asked as u64, "plan"),
    };
    let question = Question {
        at: AT,
        address: AT,
        title: format!("{} {subject}?", action.label()),
        does,
        button: action.label(),
        ends: action.is_destructive(),
        back,
    };
    if let Some(page) = question.page_with(&visitor, &fields, preview) {
        return Ok(page.into_response());
    }
    let mut answer = ActionAnswer::default();
    let plans = items.chunks(MAX_ITEMS).map(|part| (part, Vec::new()));
    let parts = Vec::from_iter(plans.chain(version.map(|version| (&items[..0], vec![version.decision()]))));
    for (part, versions) in parts {
        let request =
            DecisionRequest { approve, items: part.to_vec(), versions, seen: Vec::new(), reason: reason.clone() };
        answer.add(actions::decide_on(&api, &caller, request).await?);
    }
    if let Some(back) = back::after(&fields, done, &answer) {
        return Ok(back);
    }
    let next = next_plan(&api, &visitor, policy)?;
    let title = match approve {
        _ if answer.versions.iter().any(|version| version.refused.is_some()) => "Decision refused",
        true => "Approved",
        false => "Rejected",
    };
    Ok(inside(&visitor, AT, title, html! { (back::outcome(&answer, back)) (next) }).into_response())
}

/// The way to what waits next: of the same policy, or of any.
pub(super) fn next_plan(api: &Api, visitor: &Visitor, policy: PolicyName) -> Result<Markup, ApiError> {
    let of = |policy| ApprovalFilter { policy, mine: Some(true), ..ApprovalFilter::default() };
    api.core.ledger.read(|state| {
        for filter in [of(Some(policy.clone())), of(None)] {
            let all = waiting(state, &visitor.caller, &filter)?;
            if let Some((migration, _)) = all.first().and_then(|waiting| waiting.plans.first()) {
                return Ok(
                    html! { p { a.button.primary href={ (AT) "/" (migration.id) } { "Next: " (migration.dataset) } } },
                );
            }
        }
        Ok(html! {
            p { "No other plan waits for you." }
            p { a.button.primary href=(policy_address(&policy)) { "Go to policy " (policy) } }
        })
    })
}
