//! What people do with migrations: the form's buttons, and what becomes of it.

use axum::response::IntoResponse;
use maud::{Markup, html};
use skein_ledger::tasks::{Depth, Task};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::shown::counted;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::{actions, bulk, tasks};
use skein_protocol::api::{
    ActionRequest, DecisionRequest, PlanDecision, Retirement, RetirementQuery, SyncRequest, Verb,
};

use super::bulk::{left_alone, table_names};
use super::cutover::whole_policy::PolicyTables;
use super::cutover::{cutovers, revert};
use super::{missing_rows, versions};
use crate::parts::back::{self, BACK};
use crate::parts::confirm::{CONFIRMED, Question, lacks_comment};
use crate::parts::form::{Fields, invalid};
use crate::parts::notice::Done;
use crate::parts::page::inside;
use crate::{Reply, Visit, Visitor};

/// Tables whose checks the confirmation of a retirement shows. Each takes dozens of requests to the store and the catalog.
const MAX_CHECKED: usize = 10;

/// A form about migrations.
#[derive(Debug, Default)]
struct Asked {
    verb: String,
    reason: String,
    /// The page that the form was on.
    back: String,
    /// Ids, each perhaps with the plan that was seen.
    chosen: Vec<(MigrationId, Option<Hash256>)>,
}

impl Asked {
    fn read(fields: &Fields) -> Result<Self, ApiError> {
        fields.only(&[
            "verb",
            "reason",
            BACK,
            "chosen",
            "policy",
            "partitions",
            CONFIRMED,
            cutovers::IGNORE_WRITERS,
            cutovers::ACCEPTED_WINDOW,
            super::cutover::commits::FIELD,
            cutovers::SKIP_BLOCKED,
            revert::GIVE_UP,
        ])?;
        let chosen = |value: &str| {
            let (id, plan) = value.split_once(':').map_or((value, None), |(id, plan)| (id, Some(plan)));
            let id = id.parse().map_err(|_| invalid(format!("{id:?} is not a migration")))?;
            let plan = plan.map(str::parse).transpose().map_err(|_| invalid(format!("{plan:?} is not a plan")))?;
            Ok((id, plan))
        };
        let text = |name| fields.one(name).to_owned();
        Ok(Self {
            verb: text("verb"),
            reason: text("reason"),
            back: back::address(fields).unwrap_or("/console/migrations").to_owned(),
            chosen: fields.all("chosen").map(chosen).collect::<Result<_, ApiError>>()?,
        })
    }

    /// The approval or rejection of the plans that the form's page showed.
    fn decision(&self, verb: Verb) -> Result<DecisionRequest, ApiError> {
        let planned = |(migration, plan): &(MigrationId, Option<Hash256>)| {
            let unplanned = || {
                ApiError::invalid(format!("migration {migration}"), "it has no plan yet", "wait until it is planned")
            };
            Ok(PlanDecision { migration: *migration, plan: plan.ok_or_else(unplanned)? })
        };
        Ok(DecisionRequest {
            approve: verb == Verb::Approve,
            items: self.chosen.iter().map(planned).collect::<Result<_, ApiError>>()?,
            versions: Vec::new(),
            seen: Vec::new(),
            reason: self.reason.clone(),
        })
    }
}

pub(crate) async fn act(Visit(api, visitor): Visit, fields: Fields) -> Reply {
    let asked = Asked::read(&fields)?;
    let tables = match fields.one("policy") {
        "" => PolicyTables { chosen: asked.chosen.iter().map(|(id, _)| *id).collect(), skipped: Vec::new() },
        policy => PolicyTables::of(&api, &visitor, &PolicyName(policy.to_owned())),
    };
    let migrations = tables.chosen.clone();
    if migrations.is_empty() && !tables.skipped.is_empty() {
        let content = html! { (tables.skipped_list()) p { a.button href=(asked.back) { "Back" } } };
        return Ok(inside(&visitor, "", "Nothing to do", content).into_response());
    }
    let is_quick = asked.verb == "verify-quick";
    // Quarantined tables are replayed from their own page.
    let verb = if is_quick { Some(Verb::Verify) } else { Verb::from_name(&asked.verb) };
    let verb = verb.filter(|verb| *verb != Verb::Replay).ok_or_else(|| {
        ApiError::invalid("the form", format!("{:?} is not a known action", asked.verb), "press a button")
    })?;
    let acting = visitor.authorized(verb.permission(), verb.label())?;
    let needs_confirmation = match verb {
        Verb::CutOver => {
            let page = cutovers::request(&api, &acting, &fields, migrations, tables.skipped_list(), &asked.back);
            return page.await;
        }
        Verb::Revert => return revert::request(&api, &acting, &fields, migrations, &asked.back).await,
        Verb::Sync | Verb::Verify | Verb::Follow => false,
        // A pause takes nothing away and publishes nothing, so its page only collects the comment.
        Verb::Pause => lacks_comment(&fields),
        _ => true,
    };
    if needs_confirmation && let Some(page) = question(&api, &acting, verb, &asked, &migrations, &fields).await? {
        return Ok(page.into_response());
    }
    let caller = &acting.caller;
    let task = match verb {
        Verb::CopyLate => Some(Task::CopyLate(fields.lines("partitions"))),
        _ if is_quick => Some(Task::Verify { depth: Depth::Quick, repair: false }),
        _ => verb.task(),
    };
    let answer = match (task, verb.action()) {
        (Some(task), _) => tasks::request(&api, caller, migrations, task, &asked.reason).await?,
        (_, Some(action)) => {
            let request = ActionRequest { action, migrations, seen: Vec::new(), reason: asked.reason.clone() };
            actions::act_on(&api, caller, request).await?
        }
        _ if verb == Verb::Sync => actions::sync_on(&api, caller, SyncRequest { migrations }).await?,
        _ => actions::decide_on(&api, caller, asked.decision(verb)?).await?,
    };
    let redirect = if tables.skipped.is_empty() { back::after(&fields, Done::Action(verb), &answer) } else { None };
    let content = html! { (back::outcome(&answer, &asked.back)) (tables.skipped_list()) };
    Ok(redirect.unwrap_or_else(|| inside(&visitor, "", verb.label(), content).into_response()))
}

/// The page that asks before the action, unless the form is its answer.
async fn question(
    api: &Api,
    visitor: &Visitor,
    verb: Verb,
    asked: &Asked,
    migrations: &[MigrationId],
    fields: &Fields,
) -> Result<Option<Markup>, ApiError> {
    if fields.has(CONFIRMED) {
        return Ok(None);
    }
    let preview = bulk::preview_named(api, &visitor.caller, verb, migrations);
    let mut names = preview.datasets.iter().chain(preview.refused.iter().flat_map(|group| &group.datasets));
    let subject = match names.next() {
        Some(name) if migrations.len() == 1 => name.to_string(),
        _ => counted(migrations.len() as u64, "table"),
    };
    let checks = if verb == Verb::Retire {
        retirement_checks(api, visitor, migrations).await?
    } else {
        html! {}
    };
    let details = html! {
        (missing_rows::notice(&preview.still_missing))
        @if preview.seen.len() > 1 { (table_names(&preview)) }
        (versions::of_plans(api, visitor, verb, migrations.iter().copied()))
        @if verb == Verb::CopyLate && migrations.len() == 1 && fields.lines("partitions").is_empty() { div.field {
            label for="partitions" { "Only these partitions, one a line (optional)" }
            textarea #partitions name="partitions" rows="3" placeholder="dt=2026-01-02" {}
        } }
        (checks)
        (left_alone(&preview.refused))
    };
    let question = Question {
        at: "/console/migrations",
        address: "/console/act",
        title: format!("{}{} {subject}?", verb.label(), if verb == Verb::CopyLate { " of" } else { "" }),
        does: &preview.effect,
        button: verb.label(),
        ends: verb.is_destructive(),
        back: &asked.back,
    };
    Ok(question.page_with(visitor, fields, details))
}

async fn retirement_checks(api: &Api, visitor: &Visitor, chosen: &[MigrationId]) -> Result<Markup, ApiError> {
    let mut sources: Vec<Retirement> = Vec::new();
    for id in chosen.iter().take(MAX_CHECKED) {
        let query = RetirementQuery { since: sources.last().and_then(|source| source.since) };
        sources.push(tasks::retirement(api, &visitor.caller, &id.to_string(), query).await?);
    }
    Ok(html! {
        @for source in &sources { @for (heading, lines) in source.findings() {
            h2 { (source.dataset) ": " (heading) }
            ul { @for line in lines { li { (line) } } }
        } }
        @if chosen.len() > MAX_CHECKED { p.notice {
            "These are the checks of " (MAX_CHECKED) " tables only. " code { "skein retire --dry-run" } " shows those of all."
        } }
    })
}

#[cfg(test)]
mod tests {
    use skein_model::ids::{Generation, TableName};

    use super::*;

    #[test]
    fn a_form_is_read_field_by_field() {
        let id = MigrationId::derive(&"p".into(), Generation(1), &TableName::new("db", "t"));
        let plan = Hash256::default();
        let body = format!("csrf=x&verb=approve&reason=all+good%21&chosen={id}%3A{plan}&chosen={id}&back=%2Fconsole");
        let asked = Asked::read(&Fields::read(body.as_bytes()).unwrap()).unwrap();
        assert_eq!((asked.verb.as_str(), asked.reason.as_str()), ("approve", "all good!"));
        assert_eq!((asked.chosen, asked.back.as_str()), (vec![(id, Some(plan)), (id, None)], "/console"));
    }

    #[test]
    fn what_is_no_form_is_refused() {
        for wrong in [&b"chosen=1"[..], b"other=1", b"reason=%zz"] {
            assert!(Fields::read(wrong).and_then(|fields| Asked::read(&fields)).is_err(), "{wrong:?}");
        }
    }
}
