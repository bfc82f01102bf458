//! Access tokens, for administrators: those that there are, a new one, revoking one.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::response::IntoResponse;
use maud::{Markup, html};
use skein_ledger::access::{Permission, Role};
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::tokens;
use skein_node_api::request::extract::{Call, JsonBody, Params};
use skein_protocol::api::{AccessTokenRequest, AccessTokenRow, AccessTokenState, IssuedAccessToken, RevokeQuery};

use crate::parts::confirm::{CONFIRMED, Question};
use crate::parts::form::{Fields, invalid};
use crate::parts::notice::Done;
use crate::parts::page::{explained, inside, signed_badge, time};
use crate::parts::table::Table;
use crate::{Page, Reply, Visit, Visitor};

/// Where the page stands in the navigation.
const AT: &str = "/console/tokens";
/// How long a token may be valid, in days; the first is the default.
const LIVES: [(&str, &str); 5] =
    [("90", "90 days"), ("7", "7 days"), ("30", "30 days"), ("365", "a year"), ("", "until it is revoked")];
const DAY_SECONDS: u64 = 24 * 60 * 60;

pub(crate) async fn list(Visit(api, visitor): Visit) -> Page {
    Ok(page(api, &visitor, html! {}, &Fields::default()).await)
}

/// The answer is the only page that ever has the token's text, so it is no redirect.
pub(crate) async fn create(Visit(api, visitor): Visit, fields: Fields) -> Reply {
    fields.only(&["name", "role", "scope", "teams", "days", "reason"])?;
    let visitor = visitor.authorized(Permission::Administer, "making an access token")?;
    Ok(match issue(&api, &visitor, &fields).await {
        Ok(token) => page(api, &visitor, issued(&token), &Fields::default()).await.into_response(),
        Err(error) => {
            let status = error.status;
            (status, page(api, &visitor, explained(&error.into_problem()), &fields).await).into_response()
        }
    })
}

async fn issue(api: &Arc<Api>, visitor: &Visitor, fields: &Fields) -> Result<IssuedAccessToken, ApiError> {
    let Json(token) = tokens::issue(Call(api.clone(), visitor.caller.clone()), JsonBody(request(fields)?)).await?;
    Ok(token)
}

fn request(fields: &Fields) -> Result<AccessTokenRequest, ApiError> {
    let roles = fields.all("role").map(str::parse).collect::<Result<BTreeSet<Role>, _>>();
    let named = fields.one("teams").split([',', ' ']).filter(|team| !team.is_empty());
    let teams = match fields.one("scope") {
        "all" => None,
        "teams" => Some(named.map(str::to_owned).collect()),
        other => return Err(invalid(format!("its scope is {other:?}, expected all or teams"))),
    };
    let days = Some(fields.one("days")).filter(|days| !days.is_empty());
    let days = days.map(|days| days.parse::<u32>().map_err(|_| invalid(format!("{days:?} is not a number of days"))));
    Ok(AccessTokenRequest {
        name: fields.one("name").trim().to_owned(),
        roles: roles.map_err(|error| invalid(error.to_string()))?,
        teams,
        valid_seconds: days.transpose()?.map(|days| u64::from(days) * DAY_SECONDS),
        reason: fields.one("reason").to_owned(),
    })
}

pub(crate) async fn revoke(Visit(api, visitor): Visit, Path(hash): Path<String>, fields: Fields) -> Reply {
    fields.only(&["reason", CONFIRMED])?;
    let caller = visitor.authorized(Permission::Administer, "revoking an access token")?.caller;
    let name = api.core.ledger.read(|state| Some(state.access().tokens().get(&hash.parse().ok()?)?.name.clone()));
    let name = name.ok_or_else(|| ApiError::not_found(format!("token {hash}"), "choose one from the list"))?;
    let question = Question {
        at: AT,
        address: &format!("{AT}/{hash}/revoke"),
        title: format!("Revoke the token {name}?"),
        does: "Calls with it are refused from now on, and whoever signed in with it is signed out. This cannot be undone.",
        button: "Revoke",
        ends: true,
        back: AT,
    };
    if let Some(page) = question.page(&visitor, &fields) {
        return Ok(page.into_response());
    }
    let query = RevokeQuery { reason: fields.one("reason").to_owned() };
    tokens::revoke(Call(api, caller), Path(hash), Params(query)).await.map(|_| Done::Revoked.once().at(AT))
}

/// `filled` is a form that was refused: it is shown again as it was.
async fn page(api: Arc<Api>, visitor: &Visitor, outcome: Markup, filled: &Fields) -> Markup {
    let Json(mut rows) = tokens::list(State(api)).await;
    rows.sort_by_key(|row| matches!(row.state, AccessTokenState::Expired | AccessTokenState::Revoked));
    let content = html! {
        p.lead { "A token lets a program call the API, or a person sign in. Skein keeps only its hash." }
        (outcome)
        details #new-token.card open[rows.is_empty() || filled.has("name")] {
            summary { strong { "New token" } }
            (form(visitor, filled))
        }
        @if rows.is_empty() { p.card.empty { "No tokens yet, besides each node's own." } } @else {
            (Table::new("Tokens", &rows)
                .heading("Name", |row| &row.name)
                .column("State", state)
                .column("Roles", |row| Vec::from_iter(row.roles.iter().map(|role| role.as_str())).join(", "))
                .column("Teams", |row| row.teams.as_ref().map_or_else(|| "all".to_owned(), |teams| Vec::from_iter(teams.clone()).join(", ")))
                .column("Made", |row| html! {
                    @if let Some((at, by)) = row.issued_at.zip(row.issued_by.as_ref()) { (time(at)) " " small { "by " (by) } }
                })
                .column("Last used", |row| row.last_used.map_or_else(|| html! { "–" }, time))
                .column("Expires", |row| row.expires_at.map_or_else(|| html! { "never" }, time))
                .buttons("Revoke", |row| revocation(visitor, row)))
        }
    };
    inside(visitor, AT, "Tokens", content)
}

fn issued(token: &IssuedAccessToken) -> Markup {
    html! {
        section.notice.good aria-labelledby="issued" {
            h2 #issued { "Copy the token for " (token.name) " now" }
            p { "It is shown only this once. If it gets lost, revoke it and make another." }
            div.row.secret {
                code #token-text { (token.token) }
                button.scripted type="button" data-copy="token-text" { "Copy" }
            }
        }
    }
}

fn allows(role: Role) -> &'static str {
    match role {
        Role::Viewer => "looks",
        Role::Operator => "submits policies; pauses, retries and rolls back",
        Role::Approver => "approves and rejects plans",
        Role::Admin => "does everything, with nodes and tokens too",
    }
}

fn form(visitor: &Visitor, filled: &Fields) -> Markup {
    let limited = filled.one("scope") == "teams";
    let days = if filled.has("days") { filled.one("days") } else { LIVES[0].0 };
    html! {
        form.token-form method="post" action=(AT) autocomplete="off" {
            (visitor.form_start())
            div.field {
                label for="name" { "Name" }
                input #name name="name" value=(filled.one("name")) required maxlength="64" spellcheck="false";
                p.hint { "The person or program that it is for, as histories will show it. Letters, digits and -_.@" }
            }
            fieldset { legend { "Roles" } @for role in Role::ALL { label.choice {
                input type="checkbox" name="role" value=(role) checked[filled.all("role").any(|ticked| ticked == role.as_str())];
                span { (role) " " small { (allows(role)) } }
            } } }
            fieldset {
                legend { "For" }
                label.choice { input type="radio" name="scope" value="all" checked[!limited]; span { "all teams" } }
                label.choice { input #scope-teams type="radio" name="scope" value="teams" checked[limited]; span { "some teams" } }
                div.field.if-teams {
                    label for="teams" { "Teams" }
                    input #teams name="teams" value=(filled.one("teams")) placeholder="team-ads, team-search" spellcheck="false";
                    p.hint { "As policies name them in metadata.owner." }
                }
            }
            div.field {
                label for="days" { "Valid for" }
                select #days name="days" { @for (value, words) in LIVES { option value=(value) selected[value == days] { (words) } } }
            }
            div.field { label for="reason" { "Reason, for the history" } input #reason name="reason" value=(filled.one("reason")) maxlength="1000"; }
            button.primary type="submit" { "Create token" }
        }
    }
}

fn state(row: &AccessTokenRow) -> Markup {
    let (kind, sign, state) = match row.state {
        AccessTokenState::Valid => ("good", "✓", "valid"),
        AccessTokenState::Configured => ("good", "✓", "configured"),
        AccessTokenState::Expired => ("over", "–", "expired"),
        AccessTokenState::Revoked => ("over", "✕", "revoked"),
    };
    html! {
        (signed_badge(kind, sign, state))
        @if let Some(by) = &row.revoked_by { " " small title=[row.reason.as_deref()] { "by " (by) } }
    }
}

fn revocation(visitor: &Visitor, row: &AccessTokenRow) -> Markup {
    html! {
        @if row.state == AccessTokenState::Valid {
            form method="post" action={ (AT) "/" (row.sha256) "/revoke" } {
                (visitor.csrf_input())
                button.danger type="submit" aria-label={ "Revoke " (row.name) } { "Revoke" }
            }
        } @else if row.state == AccessTokenState::Configured {
            small { "Remove it from the configuration." }
        }
    }
}
