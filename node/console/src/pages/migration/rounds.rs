//! The history of a table: who did what, and its rounds with their evidence.

use axum::extract::Path;
use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_model::shown;
use skein_node_api::handlers::migrations::rounds::newest;
use skein_protocol::api::{RoundRow, Verb};

use super::{AT, Subject};
use crate::parts::form::Fields;
use crate::parts::page::local_time;
use crate::parts::table::Table;
use crate::{Page, Visit};

pub(crate) async fn rounds(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await?;
    let row = &subject.detail.row;
    let is_published = row.is_published();
    let rounds = newest(&api, &visitor.caller, &name, usize::MAX).await?;
    // The ledger has the same conditions for a partial rollback as for a verification.
    let may_undo = subject.detail.offers(Verb::Verify) && visitor.may_in(&row.team, Permission::Operate);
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
        @if may_undo { details #partial {
            summary { "Roll back partitions or a round" }
            (super::lifecycle::rollback_form(&visitor, row.id, &Fields::default()))
        } }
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
                    (round.summary) @if let Some(by) = &round.requested_by { " " small { "requested by " (by) } }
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
