//! The partitions of a table that are unlike its history, each with a chart.

use axum::extract::Path;
use axum::response::Redirect;
use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_model::shown::counted;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::anomalies as handlers;
use skein_protocol::api::{Anomalies, AnomalyRow, ExpectRequest, MigrationRow};

use super::{AT, Subject};
use crate::parts::form::Fields;
use crate::parts::page::prose;
use crate::{Visit, Visitor};

/// The findings, with the buttons of a visitor who may mark them.
pub(super) fn section(visitor: &Visitor, row: &MigrationRow, found: &Anomalies) -> Markup {
    html! {
        @if found.causes.is_empty() || !visitor.may_in(&row.team, Permission::Operate) { (findings(found, false)) } @else {
            form method="post" action={ (AT) "/" (row.id) "/anomalies" } {
                (visitor.form_start())
                (findings(found, true))
                label for="why" { "Why a finding is expected, for the audit log" }
                input #why name="reason" maxlength="1000";
                p.hint { "The pattern of an expected finding is not raised again. A table is published once no finding holds it." }
            }
        }
    }
}

pub(crate) async fn expect(
    Visit(api, visitor): Visit,
    Path(name): Path<String>,
    fields: Fields,
) -> Result<Redirect, ApiError> {
    fields.only(&["expect", "unexpect", "reason"])?;
    let (row, expected) = (Subject::find(&api, &visitor, &name).await?.detail.row, fields.has("expect"));
    let partitions = fields.all(if expected { "expect" } else { "unexpect" }).map(str::to_owned).collect();
    let request = ExpectRequest { partitions, expected, reason: fields.one("reason").to_owned() };
    handlers::expect(&api, &visitor.caller, &name, request).await?;
    // A table that goes on is validated again, and has no findings meanwhile. Its overview shows the progress.
    let goes_on = Subject::find(&api, &visitor, &name).await?.detail.row.phase != row.phase;
    Ok(Redirect::to(&format!("{AT}/{}{}", row.id, if goes_on { "" } else { "/anomalies" })))
}

/// The summary, and the findings under their causes.
pub(crate) fn findings(anomalies: &Anomalies, has_buttons: bool) -> Markup {
    html! {
        p { (anomalies.summary) }
        @for cause in &anomalies.causes { section.card {
            h2 { (prose(&cause.cause)) }
            ul.anomalies { @for row in &cause.findings { li {
                (chart(row))
                p { (prose(&row.sentence)) ". " small { (row.remarks()) } }
                @if has_buttons {
                    @let (name, label) = if row.expected_by.is_some() { ("unexpect", "Raise again") } else { ("expect", "Mark as expected") };
                    button type="submit" name=(name) value=(row.partition) aria-label={ (label) ": " (row.partition) } { (label) }
                }
            } } }
        } }
        @if anomalies.more > 0 { p { "And " (counted(anomalies.more, "more finding")) "." } }
    }
}

fn chart(row: &AnomalyRow) -> Markup {
    let heights = row.heights();
    html! { svg.stacked role="img" aria-label="The figure in the partitions around it" viewBox={ "0 0 " (heights.len() * 5) " 44" } preserveAspectRatio="none" {
        @for (position, height) in (0_u32..).zip(heights) { @if let Some(height) = height.map(|height| 4.0 + 40.0 * height) {
            rect.bad[position == row.signal.at] x=(position * 5) width="4" y=(format!("{:.1}", 44.0 - height)) height=(format!("{height:.1}")) {}
        } }
    } }
}
