//! What goes on only if somebody does something, and why it stopped.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use maud::{Markup, html};
use skein_protocol::access::{Permission, Rights};
use skein_protocol::api::{FleetView, NodeRow, Status};
use skein_protocol::ledger::{Migration, Phase, State};
use skein_protocol::problem::{Code, Problem};
use skein_protocol::shown;

use crate::parts::nodes::NodeNames;
use crate::parts::page::{MOST_COUNTED, badge, counted};
use crate::place;
use skein_node::api::Api;
use skein_node::api::request::visibility::sees;

/// Reasons that are told for a phase; the lists have all.
const MAX_REASONS: usize = 4;
/// Characters of a reason; the migration's page has the whole.
const REASON_CHARS: usize = 200;

/// What is wrong with the fleet itself.
pub(super) fn alarms(view: &FleetView, names: &NodeNames, scaling_trouble: Option<&str>) -> Markup {
    let voters = || view.voters.iter().map(|node| names.of(*node)).collect::<Vec<_>>().join(", ");
    html! {
        @if !view.quorum {
            div.problem role="alert" {
                p { strong { "No quorum: nothing can be recorded, and no migration goes on." } }
                p.next { "What to do: start the missing voters again. "
                    @if !view.voters.is_empty() { "Voters are the nodes " (voters()) "." } }
            }
        }
        @if let Some(upgrade) = view.upgrade() {
            div.notice { p { strong { "The fleet is being upgraded: " } (upgrade) "." } }
        }
        @if let Some(trouble) = scaling_trouble {
            div.problem role="alert" { p { strong { "Scaling: " } (trouble) "." } }
        }
    }
}

/// Tells administrators of connections that every team can use without limits.
pub(super) fn open_connections(api: &Api, rights: &Rights) -> Markup {
    let has_team_tokens = || {
        api.core.ledger.read(|state| {
            state.access().tokens().values().any(|token| token.rights.teams.is_some() && token.revoked.is_none())
        })
    };
    let warning =
        rights.has_for_all(Permission::Administer).then(|| api.core.config.open_connections(has_team_tokens()));
    html! { @if let Some(warning) = warning.flatten() { div.notice { p { strong { "Teams are not kept apart. " } "There are " (warning) "." } } } }
}

/// Silent nodes, stopped migrations with their reasons, and waiting plans, the most urgent first; none where there is nothing.
pub(super) fn needs(
    api: &Api,
    rights: &Rights,
    view: &FleetView,
    status: &Status,
    names: &NodeNames,
) -> Option<Markup> {
    let count = |phase| u64::from(status.phases.get(&phase).copied().unwrap_or_default());
    let waiting = [
        (Phase::Quarantined, place::QUARANTINE, "migration failed permanently", "migrations failed permanently"),
        (Phase::Paused, "/console/migrations?phase=paused", "migration is paused", "migrations are paused"),
        (
            Phase::Approval,
            "/console/migrations?phase=approval",
            "plan waits for an approval",
            "plans wait for an approval",
        ),
    ];
    let waiting: Vec<_> = waiting.into_iter().filter(|(phase, ..)| count(*phase) > 0).collect();
    let silent: Vec<&NodeRow> = view.nodes.iter().filter(|row| row.is_silent()).collect();
    if waiting.is_empty() && silent.is_empty() {
        return None;
    }
    Some(html! {
        section.card.needs aria-labelledby="needs" {
            h2 #needs { "Needs a person" }
            ul {
                @for row in silent { li id={ "silent-" (row.node) } {
                    span.badge.bad { span aria-hidden="true" { "✕ " } "silent" }
                    p {
                        a href={ "/console/nodes/" (row.node) } { "Node " (names.of(row.node)) } " does not answer. "
                        @if view.quorum { "Other nodes have taken over its work; restart it, or remove it." } @else { "Start it again." }
                    }
                } }
                @for (phase, address, one, many) in waiting { li id={ "needs-" (phase.as_str()) } {
                    (badge(phase))
                    p { a href=(address) { (counted(count(phase), one, many)) } }
                    @if phase != Phase::Approval { (api.core.ledger.read(|state| reasons(state, rights, phase, count(phase)))) }
                } }
            }
        }
    })
}

/// Migrations that stopped with one code.
struct Reason<'a> {
    count: u64,
    latest: &'a Migration,
    problem: &'a Problem,
}

/// Why the `all` migrations of a phase stopped. No more are looked at than the navigation counts, however many there are.
fn reasons(state: &State, rights: &Rights, phase: Phase, all: u64) -> Markup {
    let mut by_code: BTreeMap<Code, Reason<'_>> = BTreeMap::new();
    for migration in state.in_phase(phase).filter(|migration| sees(state, rights, migration)).take(MOST_COUNTED) {
        let Some(problem) = migration.problem.as_deref() else { continue };
        let reason = by_code.entry(problem.code).or_insert(Reason { count: 0, latest: migration, problem });
        reason.count += 1;
        if migration.changed_at > reason.latest.changed_at {
            (reason.latest, reason.problem) = (migration, problem);
        }
    }
    let mut reasons: Vec<Reason<'_>> = by_code.into_values().collect();
    reasons.sort_by_key(|reason| Reverse(reason.count));
    let further = reasons.len().saturating_sub(MAX_REASONS) as u64;
    let at_least = if all > MOST_COUNTED as u64 { "+" } else { "" };
    html! { ul.reasons {
        @for Reason { count, latest, problem } in reasons.iter().take(MAX_REASONS) { li {
            @let address = match phase {
                Phase::Quarantined => format!("{}?code={}", place::QUARANTINE, problem.code),
                _ => format!("/console/migrations?phase={}&code={}", phase.as_str(), problem.code),
            };
            a href=(address) { b { (shown::number(*count)) (at_least) } " " code { (problem.code) } }
            span {
                @if *count > 1 { "such as " }
                a href={ "/console/migrations/" (latest.id) } { (latest.dataset) } ": " (shown::shortened(&problem.why, REASON_CHARS))
            }
        } }
        @if further > 0 { li { span { "and " (counted(further, "other reason", "other reasons")) } } }
    } }
}
