//! One node: what it is, what it works on, and the buttons that make it hand over its work or take some again.

use axum::extract::Path;
use axum::response::IntoResponse;
use maud::{Markup, html};
use skein_ledger::Standing;
use skein_ledger::access::Permission;
use skein_model::shown;
use skein_node_api::handlers::fleet;
use skein_node_runtime::fleet::view::source;
use skein_protocol::api::{DrainRequest, MigrationRow, NodeDetail, NodeRow};

use crate::live::{About, live};
use crate::parts::back::{self, BACK};
use crate::parts::chart;
use crate::parts::confirm::{CONFIRMED, Question};
use crate::parts::form::{Fields, hidden, reason_input};
use crate::parts::nodes::NodeNames;
use crate::parts::notice::Done;
use crate::parts::page::{facts, inside, migration_link, phase_links, progress, signed_badge, table_badge, time};
use crate::parts::table::Table;
use crate::{Page, Reply, Visit, Visitor};

/// Where a node stands, with a sign and a colour that mean the same.
pub(crate) fn standing(row: &NodeRow) -> Markup {
    let (kind, sign) = match row.standing {
        Standing::Expired => ("bad", "✕"),
        Standing::Active if row.is_silent() => ("bad", "✕"),
        Standing::Active if row.draining => ("held", "‖"),
        Standing::Active if row.limited => ("held", "!"),
        Standing::Active => ("good", "✓"),
        Standing::Admitted => ("waits", "○"),
        Standing::Left | Standing::Removed => ("over", "–"),
    };
    signed_badge(kind, sign, row.standing_word())
}

/// The button for an administrator: a node is drained, or takes work again.
pub(crate) fn button(visitor: &Visitor, row: &NodeRow, names: &NodeNames, here: &str) -> Markup {
    let (name, cancel) = if row.draining { ("Take work again", "true") } else { ("Drain", "false") };
    html! {
        @if !matches!(row.standing, Standing::Removed) {
            form method="post" action={ "/console/nodes/" (row.node) "/drain" } {
                (visitor.csrf_input())
                (hidden("cancel", cancel))
                (back::field(here))
                button type="submit" aria-label={ (name) ": node " (names.of(row.node)) } { (name) }
            }
        }
    }
}

pub(crate) async fn show(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let detail = fleet::detail(&api, &visitor.caller.rights, &name)?;
    let NodeDetail { row, phases, running } = &detail;
    let causes = source::view(&api.core).causes;
    let content = html! {
        @for cause in causes.iter().filter(|cause| cause.node == Some(row.node)) { (super::attention::cause_notice(cause, None)) }
        div.card { (summary(row)) }
        @if visitor.may(Permission::Administer) { (change(&visitor, row)) }
        h2 { "What it owns" }
        @if phases.is_empty() { p { "No active migrations." } } @else {
            (chart::stacked("Its migrations by phase", &chart::of_phases(phases)))
            ul.phases.below { (phase_links(phases, &format!("owner={}&", row.node))) }
        }
        (working(running))
    };
    let title = format!("Node {}", NodeNames::read(&api).of(row.node));
    Ok(inside(&visitor, super::AT, &title, live(&visitor, About::Everything, content)))
}

fn summary(row: &NodeRow) -> Markup {
    let heard = match row.last_heard_millis {
        Some(millis) if millis < 1000 => "a moment ago".to_owned(),
        Some(millis) => format!("{} ago", shown::seconds(millis / 1000)),
        None => "not by this node".to_owned(),
    };
    let said = |text: &str| if text.is_empty() { "–".to_owned() } else { text.to_owned() };
    facts(vec![
        ("Standing", standing(row)),
        ("In the ledger", html! { (row.role.as_str()) }),
        (
            "Slots in use",
            html! { @match row.slots_busy {
                Some(busy) => { (progress(u64::from(busy), u64::from(row.slots), "slots")) }
                None => { "not heard of; it has " (row.slots) }
            } },
        ),
        (
            "Waiting work",
            html! { @match row.backlog_seconds { Some(backlog) => { (shown::seconds(backlog)) } None => { "–" } } },
        ),
        ("Heard", html! { (heard) }),
        ("Number", html! { (row.node) }),
        ("API", html! { (said(&row.api)) }),
        ("For other nodes", html! { (said(&row.address)) }),
        ("Zone", html! { (said(&row.zone)) }),
        ("Version", html! { (said(&row.version)) }),
        ("Note", html! { (said(&row.note)) }),
    ])
}

fn change(visitor: &Visitor, row: &NodeRow) -> Markup {
    html! {
        @if row.standing != Standing::Removed {
            form method="post" action={ "/console/nodes/" (row.node) "/drain" } {
                (visitor.form_start())
                h2 { "Before a long shutdown" }
                div.row {
                    div { (reason_input("Reason", "")) }
                    @if row.draining {
                        button type="submit" name="cancel" value="true" { "Take work again" }
                    } @else {
                        button type="submit" name="cancel" value="false" { "Drain: hand over all work" }
                    }
                }
            }
        }
    }
}

fn working(running: &[MigrationRow]) -> Markup {
    html! {
        @if !running.is_empty() {
            h2 { "What it works on" }
            (Table::new("Migrations under work", running)
                .heading("Table", |row| migration_link(row.id, &row.dataset))
                .column("Phase", table_badge)
                .column("Batches", |row| progress(u64::from(row.batches_done), u64::from(row.batches), "batches"))
                .number("Rows read", |row| shown::number(row.rows_in))
                .column("Changed", |row| time(row.changed_at)))
        }
    }
}

pub(crate) async fn drain(Visit(api, visitor): Visit, Path(name): Path<String>, fields: Fields) -> Reply {
    fields.only(&["cancel", "reason", BACK, CONFIRMED])?;
    let caller = visitor.authorized(Permission::Administer, "draining a node")?.caller;
    let request = DrainRequest { cancel: fields.one("cancel") == "true", reason: fields.one("reason").to_owned() };
    let node = fleet::detail(&api, &visitor.caller.rights, &name)?.row.node;
    let own = format!("/console/nodes/{node}");
    let back = back::address(&fields).unwrap_or(&own);
    if !request.cancel {
        let question = Question {
            at: super::AT,
            address: &format!("{own}/drain"),
            title: format!("Drain node {}?", NodeNames::read(&api).of(node)),
            does: "It hands over all its work to the other nodes, and takes no new work until draining is cancelled.",
            button: "Drain",
            ends: true,
            back,
        };
        if let Some(page) = question.page(&visitor, &fields) {
            return Ok(page.into_response());
        }
    }
    let done = if request.cancel { Done::Restored } else { Done::Drained };
    fleet::drain_node(&api, &caller, &name, request).await?;
    Ok(done.once().at(back))
}
