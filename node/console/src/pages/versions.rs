//! Pending versions of policies. Every page on which one can be approved shows its whole difference.

use std::collections::BTreeSet;

use maud::{Markup, html};
use skein_model::ids::{MigrationId, PolicyName};
use skein_node_api::Api;
use skein_node_api::request::deciders::of_policy;
use skein_node_api::request::visibility::visible_policy;
use skein_protocol::api::{PendingVersion, PlanDiff, Verb};

use crate::Visitor;
use crate::parts::diff;
use crate::parts::page::time;

/// The pending version of a policy, if the visitor sees that policy.
pub(crate) fn pending(api: &Api, visitor: &Visitor, policy: &PolicyName) -> Option<PendingVersion> {
    api.core.ledger.read(|state| {
        let record = visible_policy(state, &visitor.caller.rights, policy)?;
        of_policy(state, &visitor.caller, record)
    })
}

/// Why the authors have applied a version.
pub(crate) fn reasons(all: &[String]) -> Markup {
    html! { @for reason in all { p { "Reason of " (reason) } } }
}

/// The keys in which a version differs from the one in force.
pub(crate) fn changed_keys(keys: &PlanDiff) -> Markup {
    diff::lines(keys, "The document is unchanged.")
}

/// A version's authors, difference, approvals and effects.
pub(crate) fn describe(version: &PendingVersion) -> Markup {
    html! { div {
        p {
            strong { "Version " (version.generation) " of " (version.policy) }
            " is pending. These are its changes to version " (version.replaces) ", which is in force."
        }
        (reasons(&version.reasons))
        p.hint {
            "Changed by " (version.authors.join(", ")) ", " (time(version.applied_at)) ". "
            "Approvals: " (version.given.len()) " of " (version.wanted)
            @for one in &version.given { ", " (one.by) } "."
        }
        (changed_keys(&version.diff))
        @for affected in &version.effects { p { (affected.summary) "." } }
    } }
}

/// The versions that are decided together with the plans of these migrations. Only those that were applied with 0.6 have plans.
pub(crate) fn of_plans(
    api: &Api,
    visitor: &Visitor,
    action: Verb,
    migrations: impl IntoIterator<Item = MigrationId>,
) -> Markup {
    let effect = match action {
        Verb::Approve => "Approving one of its plans also approves this version.",
        Verb::Reject => {
            "Rejecting its last plan, or that of a published table, also rejects this version. \
             Published tables then continue under the version in force."
        }
        _ => return html! {},
    };
    let policies: BTreeSet<PolicyName> = api.core.ledger.read(|state| {
        let tables = migrations.into_iter().filter_map(|id| state.migration(id));
        tables.filter(|table| table.is_proposed).map(|table| table.policy.clone()).collect()
    });
    let versions = policies.iter().filter_map(|policy| pending(api, visitor, policy));
    html! { @for version in versions { (describe(&version)) p.notice { (effect) } } }
}
