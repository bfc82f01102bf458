//! The inbox: everything that waits for the visitor, and what waits for others.

use maud::{Markup, html};
use skein_node_api::handlers::migrations::programme;
use skein_protocol::judgement::Condition;
use skein_protocol::programme::{InboxItem, InboxKind};

use crate::live::{About, live};
use crate::pages::policies::repositories;
use crate::parts::next_step::fix_address;
use crate::parts::page::{code, encoded, inside, policy_address, prose, time};
use crate::{Visit, Visitor, place};

pub(crate) const AT: &str = place::INBOX;

pub(crate) async fn show(Visit(api, visitor): Visit) -> Markup {
    let (mine, others): (Vec<_>, Vec<_>) =
        programme::inbox(&api, &visitor.caller).into_iter().partition(|item| item.is_mine);
    let content = html! {
        @if mine.is_empty() { div.notice.good { p { "✓ Nothing waits for you." } } }
        @for (title, items) in [("Waits for you", mine), ("Waits for others", others)] {
            @if !items.is_empty() { section.card.needs aria-label=(title) { h2 { (title) } ul { @for item in &items { (line(&visitor, item)) } } } }
        }
    };
    inside(&visitor, AT, "Inbox", live(&visitor, About::Everything, content))
}

pub(super) fn line(visitor: &Visitor, item: &InboxItem) -> Markup {
    let (tone, label) = match item.kind {
        InboxKind::Cutover => ("asks", "cut-over"),
        InboxKind::Quarantined => ("bad", "quarantined"),
        InboxKind::Paused => ("held", "paused"),
        InboxKind::Lagging if item.condition.is_some_and(Condition::is_grave) => ("bad", "rows missing"),
        InboxKind::Lagging if item.condition == Some(Condition::Outage) => ("bad", "outage"),
        InboxKind::Lagging => ("bad", "lagging"),
        InboxKind::Approval => ("asks", "approval"),
        InboxKind::Rejected => ("bad", "rejected"),
        InboxKind::Blocking => ("held", "blocking"),
        InboxKind::Proposal => ("asks", "proposal"),
        InboxKind::Held => ("held", "held"),
        InboxKind::Writers => ("held", "writers"),
        InboxKind::Retirement => ("good", "retirement"),
        InboxKind::CodeQuestion => ("asks", "question"),
        InboxKind::Repository if item.waits_for_forge() => ("held", "outage"),
        InboxKind::Repository => ("bad", "repository"),
    };
    let address = match (item.cutover, item.kind) {
        (Some(number), _) => format!("/console/cutovers/{number}"),
        (_, InboxKind::Proposal) => format!("/console/proposals?{}", item.query),
        (_, InboxKind::Approval) if item.is_mine => format!("{}?policy={}", place::APPROVALS, encoded(&item.policy.0)),
        (_, InboxKind::Approval) if item.example.is_none() => {
            format!("{}?policy={}&mine=false", place::APPROVALS, encoded(&item.policy.0))
        }
        (_, InboxKind::CodeQuestion | InboxKind::Repository) => {
            format!("{}#repositories", policy_address(&item.policy))
        }
        (_, InboxKind::Cutover | InboxKind::Retirement | InboxKind::Rejected) => policy_address(&item.policy),
        _ => format!("/console/migrations?{}", item.query),
    };
    let tab = if item.kind == InboxKind::Writers { "/consumers" } else { "" };
    // A live update must not put another question's buttons under the pointer.
    let id = item
        .question
        .as_ref()
        .map(|asked| format!("question-{}-{}-{}", item.policy, asked.repository, asked.question.id));
    html! { li id=[id] {
        span.badge.(tone) { (label) }
        p { a href=(address) { (prose(&item.summary)) } " " small { "policy " (item.policy) ", owned by " (item.team) ", " (time(item.since)) } }
        @if let Some(example) = item.example.as_ref().filter(|_| !matches!(item.kind, InboxKind::Approval | InboxKind::Cutover)) {
            div.reason {
                @if let Some(problem) = item.code { (code(problem)) " " }
                @if item.tables > 1 { "such as " }
                a href={ "/console/migrations/" (example.id) (tab) } { (example.dataset) }
                @if let Some(why) = &example.why { ": " (prose(why)) }
            }
        }
        @if let Some(asked) = &item.question { (repositories::question(visitor, item, asked)) }
        @if let Some(blocked) = &item.blocks { div.reason { (prose(&blocked.advice)) } }
        @if let Some(fix) = fix_address(item.next.as_ref()) { @if item.kind != InboxKind::Proposal {
            div.reason { a href=(fix) { "A fix is ready" } }
        } }
    } }
}
