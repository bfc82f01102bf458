//! What people do with migrations: the form's buttons, and what becomes of it.

use axum::response::IntoResponse;
use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_ledger::tasks::Task;
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, PolicyName};
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::tasks::request as request_task;
use skein_node_api::handlers::migrations::{actions, bulk};
use skein_protocol::api::{
    ActionAnswer, ActionRequest, BulkAction, DecisionRequest, PlanDecision, Preview, SyncRequest,
};

use super::bulk::{Words, words};
use super::cutover::whole_policy::PolicyTables;
use super::cutover::{consequence, cutovers, revert};
use super::migration::Subject;
use super::{missing_rows, tasks, versions};
use crate::parts::back::{self, BACK};
use crate::parts::confirm::{CONFIRMED, Question, lacks_comment};
use crate::parts::form::{Fields, invalid};
use crate::parts::notice::{Done, empty_until};
use crate::parts::page::{ErrorPage, explained, inside};
use crate::{Reply, Visit, Visitor};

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

    /// What it is about: a dataset by its name, if the visitor sees it.
    async fn subject(&self, api: &Api, visitor: &Visitor) -> String {
        match self.chosen.as_slice() {
            [(id, _)] => Subject::find(api, visitor, &id.to_string())
                .await
                .map_or_else(|_| "1 migration".to_owned(), |subject| subject.detail.row.dataset.to_string()),
            several => format!("{} tables", several.len()),
        }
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
    if asked.verb == "cutover" {
        let acting = visitor.authorized(Permission::Operate, "Cut over")?;
        return cutovers::request(&api, &acting, &fields, migrations, tables.skipped_list(), &asked.back)
            .await
            .map_err(ErrorPage::from);
    }
    if asked.verb == "revert" {
        let acting = visitor.authorized(Permission::Operate, "Revert")?;
        return revert::request(&api, &acting, &fields, migrations, &asked.back).await;
    }
    let (at, address) = ("/console/migrations", "/console/act");
    let names = consequence::table_list(&api, &visitor, &migrations);
    if let Some((task, button, does)) = tasks::of_verb(&asked.verb, &fields) {
        let acting = visitor.authorized(Permission::Operate, button)?;
        let of = if matches!(task, Task::CopyLate(_)) { " of" } else { "" };
        let title = format!("{button}{of} {}?", asked.subject(&api, &visitor).await);
        let ends = !matches!(task, Task::CopyLate(_) | Task::Detach);
        let consequence = consequence::of(&api, &visitor, &asked.verb, &migrations);
        // A verification changes nothing, so it has no confirmation.
        let does = if let Task::Verify { .. } = task { does } else { consequence.as_deref().or(does) };
        let details = tasks::details(&api, &acting, &task, &migrations, &fields).await?;
        let question = does.map(|does| Question { at, address, title, does, button, ends, back: &asked.back });
        if let Some(page) =
            question.and_then(|question| question.page_with(&visitor, &fields, html! { (names) (details) }))
        {
            return Ok(page.into_response());
        }
        let answer = request_task(&api, &acting.caller, migrations, task, &asked.reason).await?;
        let content = html! { (outcome(button, &asked, &answer)) (tables.skipped_list()) };
        let page = || inside(&visitor, "", button, content).into_response();
        let redirect = if tables.skipped.is_empty() { back::after(&fields, Done::Requested, &answer) } else { None };
        return Ok(redirect.unwrap_or_else(page));
    }
    if asked.verb == "sync" {
        let acting = visitor.authorized(Permission::Operate, "Sync")?;
        let request = SyncRequest { migrations };
        let answer = actions::sync_on(&api, &acting.caller, request).await?;
        let page = || inside(&visitor, "", "Sync", outcome("Sync", &asked, &answer)).into_response();
        return Ok(back::after(&fields, Done::Synced, &answer).unwrap_or_else(page));
    }
    // What is in quarantine is replayed from its own page.
    let verb = BulkAction::from_name(&asked.verb).filter(|action| *action != BulkAction::Replay).ok_or_else(|| {
        ApiError::invalid("the form", format!("{:?} is not a known action", asked.verb), "press a button")
    })?;
    let Words { button, ends } = words(verb);
    let acting = visitor.authorized(verb.permission(), button)?;
    // A pause takes nothing away and publishes nothing, so its page only collects the comment.
    if verb != BulkAction::Pause || lacks_comment(&fields) {
        let title = format!("{button} {}?", asked.subject(&api, &visitor).await);
        let versions = versions::of_plans(&api, &visitor, verb, migrations.iter().copied());
        let Preview { effect, still_missing, .. } = bulk::preview_named(&api, &acting.caller, verb, &migrations);
        let question = Question { at, address, title, does: &effect, button, ends, back: &asked.back };
        let preview = html! { (missing_rows::notice(&still_missing)) (names) (versions) };
        if let Some(page) = question.page_with(&visitor, &fields, preview) {
            return Ok(page.into_response());
        }
    }
    let answer = carry_out(&api, &acting, verb, &asked).await?;
    let page = || inside(&visitor, "", button, outcome(button, &asked, &answer)).into_response();
    Ok(back::after(&fields, Done::Action(verb), &answer).unwrap_or_else(page))
}

async fn carry_out(api: &Api, visitor: &Visitor, verb: BulkAction, asked: &Asked) -> Result<ActionAnswer, ApiError> {
    let reason = asked.reason.clone();
    let Some(action) = verb.action() else {
        let planned = |(migration, plan): &(MigrationId, Option<Hash256>)| {
            let unplanned = || {
                let next = "wait until it is planned";
                ApiError::invalid(format!("migration {migration}"), "it has no plan yet", next)
            };
            Ok(PlanDecision { migration: *migration, plan: plan.ok_or_else(unplanned)? })
        };
        let items = asked.chosen.iter().map(planned).collect::<Result<_, ApiError>>()?;
        let approve = verb == BulkAction::Approve;
        let request = DecisionRequest { approve, items, versions: Vec::new(), seen: Vec::new(), reason };
        return actions::decide_on(api, &visitor.caller, request).await;
    };
    let migrations = asked.chosen.iter().map(|(id, _)| *id).collect();
    actions::act_on(api, &visitor.caller, ActionRequest { action, migrations, seen: Vec::new(), reason }).await
}

fn outcome(name: &str, asked: &Asked, answer: &ActionAnswer) -> Markup {
    html! {
        p role="status" { (name) ": accepted for " (answer.done) " of " (asked.chosen.len().max(answer.done as usize + answer.refused.len())) "." }
        @if let Some(until) = answer.empty_until { p { (empty_until(until)) } }
        @for refused in &answer.refused { (explained(&refused.problem)) }
        p { a.button href=(asked.back) { "Back" } }
    }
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
