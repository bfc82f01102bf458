//! Pending versions of policies. Every page on which one can be approved shows its whole difference.

use std::collections::BTreeSet;

use maud::{Markup, html};
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::shown::{counted, counted_as};
use skein_node_api::Api;
use skein_node_api::handlers::migrations::versions::of_policy;
use skein_node_api::request::visibility::visible_policy;
use skein_protocol::api::{BulkAction, PendingVersion, PlanDiff};

use crate::Visitor;
use crate::parts::diff::{self, NAMED_TABLES};
use crate::parts::page::time;

/// The pending version of a policy, if the visitor sees that policy.
pub(crate) fn pending(api: &Api, visitor: &Visitor, policy: &PolicyName) -> Option<PendingVersion> {
    api.core.ledger.read(|state| {
        let record = visible_policy(state, &visitor.caller.rights, policy)?;
        of_policy(state, &visitor.caller, record)
    })
}

/// The keys in which a version differs from the one in force.
pub(crate) fn changed_keys(keys: &PlanDiff) -> Markup {
    diff::lines(keys, "The document is unchanged.")
}

/// A version's authors, difference and approvals.
pub(crate) fn describe(version: &PendingVersion) -> Markup {
    let named = Vec::from_iter(version.tables.iter().take(NAMED_TABLES).map(ToString::to_string));
    let unnamed = version.tables.len() - named.len();
    html! { div {
        p {
            strong { "Version " (version.generation) " of " (version.policy) }
            " is pending. These are its changes to version " (version.replaces) ", which is in force."
        }
        p.hint {
            "Changed by " (version.authors.join(", ")) ", " (time(version.applied_at)) ". "
            "Approvals: " (version.given.len()) " of " (version.wanted)
            @for one in &version.given { ", " (one.by) } "."
        }
        (changed_keys(&version.diff))
        @if !named.is_empty() { p {
            "It changes the rules of " (counted(version.tables.len() as u64, "published table")) ": " (named.join(", "))
            @if unnamed > 0 { " and " (unnamed) " more" } "."
        } }
        @if version.planning > 0 { p {
            (counted_as(version.planning.into(), "plan is", "plans are")) " still being made, and will need an approval too."
        } }
    } }
}

/// The versions that are decided together with the plans of these migrations.
pub(crate) fn of_plans(
    api: &Api,
    visitor: &Visitor,
    action: BulkAction,
    migrations: impl IntoIterator<Item = MigrationId>,
) -> Markup {
    let effect = match action {
        BulkAction::Approve => "Approving one of its plans also approves this version.",
        BulkAction::Reject => {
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
