//! The history of a table: who did what, and its rounds with their evidence.

use axum::extract::Path;
use maud::{Markup, html};
use skein_ledger::Phase;
use skein_ledger::access::Permission;
use skein_model::ids::MigrationId;
use skein_model::shown;
use skein_node_api::handlers::migrations::rounds::newest;
use skein_protocol::api::RoundRow;

use super::{AT, Subject};
use crate::parts::page::local_time;
use crate::parts::table::Table;
use crate::{Page, Visit, Visitor};

pub(crate) async fn rounds(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await?;
    let row = &subject.detail.row;
    let is_published = row.follow.is_some() || row.phase == Phase::Committed;
    let rounds = newest(&api, &visitor.caller, &name, usize::MAX).await?;
    let may_undo = is_published
        && visitor.may_in(&row.team, Permission::Operate)
        && row.follow.as_ref().is_none_or(|follow| follow.handover.is_none());
    let content = html! {
        h2 { "Who did what" }
        ol.history reversed { @for item in subject.detail.story.iter().rev() { li {
            (local_time(item.at_millis)) " " span { (item.what) " " small { "by " (item.actor) } }
        } } }
        ul.links {
            li { a href={ (AT) "/" (row.id) "/logs" } { "Logs" } }
            li { a href={ (AT) "/" (row.id) "/json" } { "JSON" } }
        }
        @if is_published { h2 { "Rounds" } }
        @if may_undo { (rollback_form(&visitor, row.id)) }
        @if is_published && rounds.is_empty() { p.empty { "No round has changed this table since its first copy." } }
        @if !rounds.is_empty() { (rounds_table(&rounds, true)) }
    };
    Ok(subject.page(&visitor, "/rounds", content, html! {}))
}

pub(crate) fn rounds_table(rounds: &[RoundRow], has_links: bool) -> Markup {
    html! {
        p.hint { "Each round is one snapshot. Its new rows were read back and compared with the source's before it was published." }
        (Table::new("Rounds", rounds)
            .ids(|round| format!("round-{}", round.number))
            .heading("Round", |round| html! {
                @if has_links { a href={ "/console/blobs/" (round.record) } title="Its whole record" { (round.number) } } @else { (round.number) }
            })
            .column("Time", |round| local_time(round.validated_at))
            .wrapped("Change", |round| html! {
                div {
                    (round.summary) @if let Some(by) = &round.requested_by { " " small { "sync by " (by) } }
                    @if let Some(removal) = &round.removal {
                        br; strong { (removal.summary) }
                        @if let Some(undo) = &removal.undo { br; small { "To undo it: " code { (undo) } } }
                    }
                }
            })
            .number("Added", |round| shown::number(round.rows_added))
            .number("Removed", |round| shown::number(round.rows_removed))
            .number("Rows afterwards", |round| shown::number(round.rows))
            .column("Checksum", |round| html! { @if round.evidence.found.rows > 0 { code { (round.checksum()) } } })
            .column("Snapshot", |round| html! { @if let Some(snapshot) = &round.snapshot { code { (snapshot) } } }))
    }
}

fn rollback_form(visitor: &Visitor, migration: MigrationId) -> Markup {
    html! { details #partial {
        summary { "Roll back partitions or a round" }
        form.card method="post" action={ (AT) "/" (migration) "/rollback" } {
            (visitor.csrf_input())
            label for="partitions" { "Partitions, one a line" }
            textarea #partitions name="partitions" rows="3" placeholder="dt=2026-01-02" {}
            p { label { input type="checkbox" name="remove"; " Take them out of the table, whatever they held before" } }
            div.row {
                div { label for="round" { "Or a round" } input #round name="round" type="number" min="1"; }
                div.grows { label for="why" { "Comment, for the history" } input #why name="reason" maxlength="1000"; }
                button type="submit" { "Preview" }
            }
        }
    } }
}
