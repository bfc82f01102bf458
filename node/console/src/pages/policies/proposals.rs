//! The agent's proposals: their list, one with its diff and rows, and the field for wishes.

use axum::extract::Path;
use axum::http::header::REFRESH;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_ledger::proposals::{ProposalEffect, ProposalState};
use skein_model::ids::{Generation, PolicyName};
use skein_model::shown::{counted, counted_as};
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::proposals;
use skein_node_api::request::extract::Params;
use skein_protocol::api::{
    AgentRequest, MAX_WISH_CHARS, PolicyRow, ProposalDecision, ProposalDetail, ProposalFilter, ProposalRow,
};

use crate::pages::migration::sample_rows;
use crate::parts::form::{Fields, hidden, invalid, reason_input};
use crate::parts::highlight;
use crate::parts::page::{
    encoded, explained, facts, inside, policy_address, policy_link, prose, script, signed_badge, some_names, time,
    titled_list,
};
use crate::parts::table::Table;
use crate::{Page, Visit, Visitor, place};

const AT: &str = place::PROPOSALS;
const LISTED: usize = 200;
const NAMED_TABLES: usize = 30;

fn badge(effect: Option<ProposalEffect>) -> Markup {
    let (kind, sign) = match effect {
        Some(ProposalEffect::Lossless) => ("good", "✓"),
        Some(ProposalEffect::ChangesValues) => ("asks", "≠"),
        Some(ProposalEffect::Loses) => ("bad", "!"),
        None => ("over", "–"),
    };
    signed_badge(kind, sign, ProposalEffect::label(effect))
}

fn author(row: &ProposalRow) -> String {
    row.model.as_ref().map_or_else(|| "the agent's rules".to_owned(), |model| format!("the model {model}"))
}

pub(crate) async fn list(Visit(api, visitor): Visit, Params(filter): Params<ProposalFilter>) -> Page {
    let rows = proposals::rows(&api.core, &visitor.caller, &filter);
    let of_policy = filter.policy.as_ref().map(|policy| format!("&policy={}", encoded(&policy.0))).unwrap_or_default();
    let content = html! {
        p.about { "The agent proposes changes of policies for tables that are stuck. For a wish or for suggestions, open a " a href=(super::AT) { "policy" } "." }
        p role="status" {
            (counted(rows.len() as u64, "proposal")) @if let Some(policy) = &filter.policy { " for " (policy) } ". "
            a href={ (AT) "?all=" (!filter.all) (of_policy) } { @if filter.all { "Only the open ones" } @else { "Also the closed ones" } }
        }
        @if rows.is_empty() { p.card.empty { "No proposal waits for you." } } @else {
            (Table::new("Proposals", rows.iter().take(LISTED))
                .wrapped_heading("Proposal", |row| html! { a href={ (AT) "/" (row.number) } { (row.summary) } br; small { "by " (author(row)) } })
                .column("Effect", |row| badge(row.effect))
                .column("Tables", |row| html! { @if let [table] = row.tables.as_slice() { (table) } @else { (counted(row.tables.len() as u64, "table")) } })
                .column("Policy", |row| html! { (row.policy) })
                .column("State", |row| html! { (row.state) br; small { (time(row.at_millis)) } }))
        }
        @if rows.len() > LISTED { p.hint { "The first " (LISTED) " are shown; " code { "skein proposals" } " lists all." } }
    };
    Ok(inside(&visitor, AT, "Proposals", content))
}

/// The part of a policy's page that leads to its proposals, and takes wishes.
pub(super) fn card(api: &Api, visitor: &Visitor, policy: &PolicyRow) -> Markup {
    let open =
        proposals::rows(&api.core, &visitor.caller, &ProposalFilter { policy: Some(policy.name.clone()), all: false })
            .len() as u64;
    let may = visitor.may_in(&policy.owner, Permission::Operate);
    html! { @if may || open > 0 { section.card aria-labelledby="agent" {
        h2 #agent { "Agent" }
        @if open > 0 { p { a href={ (AT) "?policy=" (encoded(&policy.name.0)) } { (counted_as(open, "proposal waits", "proposals wait")) } } }
        @if may { form.row.decide method="post" action=(AT) {
            (visitor.form_start())
            (hidden("policy", &policy.name))
            div.grows { label for="wish" { "What should change? Leave it empty for suggestions from the data" }
                input #wish name="wish" maxlength=(MAX_WISH_CHARS) placeholder="lower-case e-mails, redact ssn"; }
            button type="submit" { "Ask the agent" }
        } }
    } } }
}

pub(crate) async fn ask(Visit(api, visitor): Visit, fields: Fields) -> Result<Redirect, ApiError> {
    fields.only(&["policy", "wish"])?;
    let request = AgentRequest {
        wish: fields.one("wish").to_owned(),
        policy: Some(PolicyName(fields.one("policy").to_owned())),
        ..AgentRequest::default()
    };
    Ok(Redirect::to(&match proposals::ask(&api, &visitor.caller, request).await?.as_slice() {
        [row] => format!("{AT}/{}", row.number),
        _ => format!("{AT}?policy={}", encoded(fields.one("policy"))),
    }))
}

pub(crate) async fn decide(
    Visit(api, visitor): Visit,
    Path(number): Path<String>,
    fields: Fields,
) -> Result<Redirect, ApiError> {
    fields.only(&["verb", "reason", "generation"])?;
    let decision = ProposalDecision {
        reason: fields.one("reason").to_owned(),
        generation: fields.one("generation").parse().ok().map(Generation),
    };
    match fields.one("verb") {
        "accept" => {
            let answer = proposals::accept_as(&api, &visitor.caller, &number, decision).await?;
            Ok(Redirect::to(&policy_address(&answer.policy)))
        }
        "dismiss" => proposals::dismiss_as(&api, &visitor.caller, &number, decision).await.map(|_| Redirect::to(AT)),
        other => Err(invalid(format!("{other:?} is not a known action"))),
    }
}

pub(crate) async fn show(Visit(api, visitor): Visit, Path(number): Path<String>) -> Result<Response, ApiError> {
    let detail = proposals::detail(&api.core, &visitor.caller, &number).await?;
    let title = format!("Proposal {}", detail.row.number);
    if detail.row.state == ProposalState::Working {
        let content = html! { p.card role="status" { "The agent is working on: " (detail.row.summary) } };
        return Ok(([(REFRESH, "1")], inside(&visitor, AT, &title, content)).into_response());
    }
    Ok(inside(&visitor, AT, &title, whole(&visitor, detail)).into_response())
}

fn lines(title: &str, lines: &[String]) -> Markup {
    html! { @if !lines.is_empty() { section.card { (titled_list(title, lines.iter().map(|line| prose(line)))) } } }
}

fn diff(text: &str) -> Markup {
    html! { div.script.diff tabindex="0" role="region" aria-label="Changed lines of the policy" { table { tbody { @for line in text.lines().skip(1) {
        @let (sign, rest) = line.split_at_checked(1).unwrap_or((" ", line));
        tr.add[sign == "+"].del[sign == "-"] {
            @if sign == "@" { td {} td.gap { "…" } } @else { td.sign { (sign) } td { code { (highlight::yaml(rest)) } } }
        }
    } } } } }
}

fn whole(
    visitor: &Visitor,
    ProposalDetail { row, body, generation, replanned, rows, trouble }: ProposalDetail,
) -> Markup {
    let mut about = vec![
        (
            "Policy",
            html! { @if body.document.is_some() { (row.policy) ", as a file" } @else { (policy_link(&row.policy)) } },
        ),
        ("Made", html! { (time(row.at_millis)) " by " (author(&row)) }),
        (
            "State",
            html! { (row.state) @if let Some(by) = &row.decided_by { " by " (by) } @if let Some(generation) = row.generation { ", as generation " (generation) } },
        ),
        ("Tables", some_names(&row.tables, NAMED_TABLES, row.tables.len() as u64)),
    ];
    about.extend(body.wish.as_ref().map(|wish| ("Wish", html! { (wish) })));
    html! {
        section.card { p.verdict { (badge(row.effect)) " " (row.summary) } (facts(about))
            @if let Some(problem) = &body.problem { p { "The problem: " (crate::parts::page::code(problem.code)) " " (problem.what) ": " (problem.why) } }
            @if let Some(next) = &body.next { p.next { strong { (prose(next)) } } }
        }
        @if let Some(problem) = &trouble { (explained(problem)) }
        (lines("Please confirm", &body.doubts))
        @if !body.diff.is_empty() { h2 { "Change of the policy" } (diff(&body.diff)) }
        @if let Some(rows) = rows { (sample_rows(Ok(rows))) }
        div.columns { (lines("Found", &body.findings)) (lines("Verified", &body.verified)) (lines("Not verified", &body.unverified)) }
        @for (exchange, number) in body.exchanges.iter().zip(1..) { details.card {
            summary { "Call " (number) " to the model: " (exchange.outcome) }
            h2 { "Sent" } (script(&exchange.sent))
            h2 { "Reply" } (script(&exchange.reply))
        } }
        @if row.state == ProposalState::Open && visitor.may_in(&row.team, Permission::Operate) { form.card method="post" action={ (AT) "/" (row.number) } {
            (visitor.form_start())
            input type="hidden" name="generation" value=[generation];
            @if row.effect.is_some() { p.hint {
                "Accepting makes a new version of the policy, which needs the same approval as any other."
                @if replanned > 0 { " " strong { (counted_as(replanned.into(), "other table is", "other tables are")) " planned again." } }
            } }
            div.row.decide {
                div.grows { (reason_input("Reason, for the approvers and the audit log", "")) }
                @if generation.is_some() { button.primary[row.effect != Some(ProposalEffect::Loses)].danger[row.effect == Some(ProposalEffect::Loses)] type="submit" name="verb" value="accept" { "Accept" } }
                button type="submit" name="verb" value="dismiss" { "Dismiss" }
            }
        } }
    }
}
