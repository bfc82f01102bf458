//! Policies: the list with how far each is, and one with its versions and its document.

mod next;
pub(crate) mod proposals;
pub(crate) mod repositories;

use std::collections::BTreeMap;

use axum::extract::Path;
use maud::{Markup, html};
use skein_ledger::Phase;
use skein_ledger::access::Permission;
use skein_ledger::policies::PolicyRecord;
use skein_model::ids::{Generation, PolicyName};
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::handlers::{edits, migrations, policies};
use skein_node_api::request::extract::Params;
use skein_protocol::api::{
    Condition, GenerationRow, GivenApproval, Page as Rows, PendingVersion, PolicyDetail, PolicyFilter, PolicyRow,
};
use skein_protocol::judgement::Judge;

use super::versions;
use crate::live::{About, live};
use crate::parts::confirm::ask_for_comment;
use crate::parts::form::{hidden, search_form};
use crate::parts::page::{
    encoded, facts, inside, page_links, phase_links, policy_address, policy_link, script, stage_badge, time,
};
use crate::parts::table::Table;
use crate::parts::{back, chart, highlight, with_fields};
use crate::{Page, Visit, Visitor, place};
use next::StageCounts;

/// Where policies stand in the navigation.
const AT: &str = "/console/policies";
/// Policies on a page of the console.
const ON_A_PAGE: u32 = 50;

pub(crate) async fn list(Visit(api, visitor): Visit, Params(filter): Params<PolicyFilter>) -> Page {
    let filter = PolicyFilter { limit: Some(filter.limit.unwrap_or(ON_A_PAGE)), ..filter };
    let rows = policies::page(&api.core, &visitor.caller.rights, filter.clone())?;
    let fields = html! {
        div { label for="text" { "Policy or team" } input #text name="text" type="search" value=[filter.text.as_deref()]; }
        div { label for="label" { "Label" } input #label name="label" placeholder="wave=3" value=[filter.label.as_deref()]; }
    };
    let content = html! {
        (search_form(AT, fields))
        (live(&visitor, About::Everything, table(&api, &rows)))
        (page_links(filter.cursor.is_none(), rows.next.as_deref(), |cursor| address(&filter, cursor)))
    };
    Ok(inside(&visitor, AT, "Policies", content))
}

/// The address of the list with this filter, from this place on.
fn address(filter: &PolicyFilter, cursor: Option<&str>) -> String {
    let limit = filter.limit.filter(|limit| *limit != ON_A_PAGE);
    with_fields(AT, &PolicyFilter { limit, cursor: cursor.map(str::to_owned), ..filter.clone() })
}

fn table(api: &Api, rows: &Rows<PolicyRow>) -> Markup {
    let troubles: BTreeMap<&PolicyName, Markup> = api.core.ledger.read(|state| {
        let judge = Judge::new(state, api.core.now());
        rows.items.iter().map(|row| (&row.name, troubles(&judge, &row.name))).collect()
    });
    html! {
        p role="status" { (shown::counted_as(rows.total, "policy", "policies")) }
        @if rows.items.is_empty() {
            p.card.empty { "No policy is here that you can see. New migration makes one, and so does " code { "skein apply policy.yaml" } "." }
        } @else {
            (Table::new("Policies", &rows.items)
                .class("policies")
                .ids(|row| format!("p-{}", row.name))
                .heading("Policy", |row| html! { (policy_link(&row.name)) br; small { "newest version " (row.generation) } })
                .column("Team", |row| &row.owner)
                .custom(html! { th scope="col" { "Migrations" } }, |row| html! { td.far data-label="Migrations" { (far(row, &troubles[&row.name])) } })
                .column("Labels", |row| html! { @for (key, value) in &row.labels { code { (key) "=" (value) } " " } })
                .number("Priority", |row| row.priority)
                .column("Applied", |row| html! { (time(row.applied_at)) br; small { "by " (row.applied_by) } }))
        }
    }
}

/// How far the migrations of a policy are.
fn far(row: &PolicyRow, troubles: &Markup) -> Markup {
    let parts = chart::of_phases(&row.phases);
    let all: u32 = row.phases.values().sum();
    let done: u32 = row.phases.iter().filter(|(phase, _)| phase.is_success()).map(|(_, count)| count).sum();
    html! {
        (chart::stacked(&format!("Migrations of {}", row.name), &parts))
        small { (shown::number(u64::from(done))) " of " (shown::number(u64::from(all))) @if row.phases.contains_key(&Phase::Compared) { " compared" } @else { " published" } (troubles) }
    }
}

/// The tables of a policy that wait for a person, by their conditions. Each leads to a list that says why.
fn troubles(judge: &Judge<'_>, policy: &PolicyName) -> Markup {
    let mut counts: BTreeMap<Condition, u64> = BTreeMap::new();
    for judged in judge.state.policies().get(policy).into_iter().flat_map(|record| judge.waiting(record)) {
        *counts.entry(judged.condition).or_default() += 1;
    }
    html! { @for (condition, count) in counts {
        br; a href={ (listed(policy)) "&state=attention" } { (condition.sentence(count)) }
    } }
}

/// The address of a policy's migrations.
fn listed(policy: &PolicyName) -> String {
    format!("/console/migrations?policy={}", encoded(&policy.0))
}

pub(crate) async fn show(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let detail = policies::detail(&api.core, &visitor.caller.rights, &PolicyName(name));
    let PolicyDetail { row, generations, next: step, rejection, approved_by, .. } = detail?;
    let pending = versions::pending(&api, &visitor, &row.name);
    let in_force = api.core.ledger.read(|state| state.policies().get(&row.name).map(PolicyRecord::generation_in_force));
    let in_force = in_force.unwrap_or_default();
    let stages = StageCounts::of(&api, &row.name);
    let next = next::card(&api, &visitor, &row, step.as_ref(), &stages)?;
    let followed = migrations::repositories::of_policy(&api, &visitor.caller, &row.name.0)?;
    let document = edits::yaml(&edits::start(&api.core, &visitor.caller, &row.name, Some(in_force.0))?)?;
    let content = html! {
        @if let Some(rejection) = &rejection { p.notice { (rejection) } }
        (next)
        @if let Some(pending) = &pending { (pending_card(pending)) }
        div.columns {
            section.card { (migrations(&row, &stages)) @if stages.before_cutover() > 0 { (finish(&visitor, &row)) } }
            section.card {
                h2 { "About" }
                (summary(&row, in_force, &approved_by))
                ul.links {
                    li { a href={ "/console/reports?policy=" (encoded(&row.name.0)) } { "Report" } }
                    li { a href={ (policy_address(&row.name)) "/bundle" } { "Evidence bundle (.tar.gz)" } }
                }
            }
        }
        (repositories::card(&followed))
        (history(&generations))
        h2 { "Document" @if in_force != row.generation { " in force (version " (in_force) ")" } }
        @if visitor.may_in(&row.owner, Permission::Operate) { p { a.button href={ "/console/new?policy=" (encoded(&row.name.0)) } {
            @if pending.is_some() { "Change the pending version" } @else { "Change it" }
        } } }
        (script(highlight::yaml(&document)))
    };
    // Outside of the live part, so that an update does not clear a wish that is being typed.
    let content = html! { (live(&visitor, About::Policy(&row.name), content)) (proposals::card(&api, &visitor, &row)) };
    Ok(inside(&visitor, AT, &row.name.0, content))
}

fn pending_card(version: &PendingVersion) -> Markup {
    let review =
        format!("{}?policy={}&mine={}", place::APPROVALS, encoded(&version.policy.0), version.refused.is_none());
    html! { section.card aria-labelledby="pending" {
        h2 #pending { "Pending version" }
        (versions::describe(version))
        p { a href=(review) { "Review version " (version.generation) } }
    } }
}

fn summary(row: &PolicyRow, in_force: Generation, approvals: &[GivenApproval]) -> Markup {
    let approvers = GivenApproval::names(approvals);
    facts(vec![
        ("Team", html! { (row.owner) }),
        ("Version in force", html! { (in_force) @if !approvers.is_empty() { ", approved by " (approvers) } }),
        ("Last applied", html! { (time(row.applied_at)) " by " (row.applied_by) }),
        ("Priority", html! { (row.priority) }),
        (
            "Labels",
            html! { @if row.labels.is_empty() { "none" } @for (key, value) in &row.labels { code { (key) "=" (value) } " " } },
        ),
    ])
}

fn migrations(row: &PolicyRow, stages: &StageCounts) -> Markup {
    let of = listed(&row.name);
    let sound = stages.sound.iter().rev();
    let mut parts: Vec<chart::Part> =
        sound.map(|(stage, count)| chart::Part { name: stage.name(), value: *count, kind: stage.as_str() }).collect();
    parts.push(chart::Part { name: "rows missing".to_owned(), value: stages.lacking_rows, kind: "bad" });
    parts.extend(chart::of_phases(&stages.others));
    html! {
        h2 { "Tables" }
        @if row.phases.is_empty() { p { "It has none." } } @else {
            (chart::stacked("Migrations by phase", &parts))
            ul.phases.below {
                @for (stage, count) in stages.sound.iter().rev() {
                    li { a href={ (of) "&phase=committed&stage=" (stage.as_str()) } { (stage_badge(*stage)) " " (shown::number(*count)) } }
                }
                @if stages.lacking_rows > 0 {
                    li { a href={ (of) "&state=attention" } { span.badge.bad { "rows missing" } " " (shown::number(stages.lacking_rows)) } }
                }
                (phase_links(&stages.others, &format!("policy={}&", encoded(&row.name.0))))
            }
            p { a href=(of) { "All of them in a list" } }
        }
    }
}

/// The buttons that verify and cut over all of its tables.
fn finish(visitor: &Visitor, row: &PolicyRow) -> Markup {
    html! { @if visitor.may_in(&row.owner, Permission::Operate) {
        form.row method="post" action="/console/act" {
            (visitor.csrf_input())
            (hidden("policy", &row.name))
            (back::field(&policy_address(&row.name)))
            (ask_for_comment())
            button type="submit" name="verb" value="verify" { "Verify all" }
            button type="submit" name="verb" value="cutOver" { "Cut over all" }
        }
    } }
}

fn history(versions: &[GenerationRow]) -> Markup {
    html! {
        h2 { "Versions" }
        (Table::new("Versions", versions)
            .heading("Version", |row| row.generation.0)
            .wrapped("State", |row| &row.summary)
            .column("Applied", |row| html! {
                @if let Some(author) = &row.applied_by { (time(row.applied_at)) " by " (author) } @else { "not recorded" }
            })
            .wrapped("Reason", |row| &row.reason)
            .column("Approved by", |row| GivenApproval::names(&row.approved_by))
            .number("New migrations", |row| shown::number(u64::from(row.created))))
    }
}
