//! The columns of one migration, side by side and to be changed. What is changed becomes rules in its policy, for this dataset alone
//! or for all; one sees which, and whom else it touches, before it is applied.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse, Redirect};
use maud::{Markup, html};
use serde_json::json;
use skein_ledger::access::Permission;
use skein_ledger::{Migration, Phase, State as LedgerState};
use skein_model::data_plane::InspectRequest;
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, TableName};
use skein_model::inspection::Inspection;
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::plans::Planning;
use skein_node_api::handlers::{edits, migrations, policies};
use skein_node_api::request::extract::reason;
use skein_policy::{Addition, ColumnWish, Draft, GENERAL_RULES, Policy};
use skein_protocol::api::PlanDiff;

use super::sheet::Sheet;
use super::{EditBase, REASON, Turn, preview};
use crate::pages::versions;
use crate::parts::form::{Fields, hidden, invalid, reason_input};
use crate::parts::page::{error_box, explained, inside, warnings};
use crate::{Page, Reply, Visit, Visitor};

/// Rows for new columns: more are added by applying these, or in the policy itself.
const NEW_COLUMNS: usize = 2;
/// The field with the hash of the document whose changes the page shows. The inputs above it can still be edited.
const PREVIEWED: &str = "previewed";

/// A migration whose columns are looked at.
struct Subject {
    migration: Migration,
    /// The version of the policy that the form was opened on. Its fields are wishes only where they differ from this.
    policy: Policy,
    /// The same as YAML.
    text: String,
    inspection: Inspection,
}

impl Subject {
    async fn find(api: &Arc<Api>, visitor: &Visitor, name: &str, version: Option<u32>) -> Result<Self, ApiError> {
        let migration =
            api.core.ledger.read(|state| migrations::named(state, &visitor.caller.rights, name).cloned())?;
        if migration.is_settled() {
            let (what, why) =
                (format!("the mapping of {}", migration.dataset), "the table is published, or about to be");
            return Err(Problem::new(Code::WrongPhase, what, why, "roll the migration back first").into());
        }
        api.core.require_applied(&migration.policy).await?;
        let policy = edits::start(&api.core, &visitor.caller, &migration.policy, version)?;
        let request = InspectRequest {
            connection: policy.spec.source.connection.clone(),
            dataset: migration.dataset.clone(),
            target_connection: migration.target_connection.clone(),
            target: migration.target.clone(),
            scope: Default::default(),
            reading: policy.spec.reading_of(&migration.dataset),
            known_target: None,
        };
        let inspection =
            api.core.inspect_for(&policy.metadata.owner, request).await.map_err(|failure| failure.problem)?;
        Ok(Self { migration, text: edits::yaml(&policy)?, policy, inspection })
    }

    /// What the rules say of each column of the source.
    fn wishes(&self) -> Vec<ColumnWish> {
        let draft = Draft::read(&self.text).unwrap_or_default();
        let place = draft.rules_of(&self.migration.dataset);
        self.inspection.columns.iter().map(|column| draft.wish_of(&place, &column.name)).collect()
    }

    /// The document with what the form wishes.
    fn changed(&self, form: &Form) -> Result<String, ApiError> {
        let mut draft = Draft::read(&self.text).map_err(ApiError::policy)?;
        let dataset = &self.migration.dataset;
        let own = if form.alone { draft.own_rules_of(dataset) } else { draft.rules_of(dataset) };
        let mut places = vec![own];
        if !form.alone && places[0] != GENERAL_RULES {
            // An exception gets the change too, unless it inherits it.
            places.insert(0, GENERAL_RULES.to_owned());
        }
        let unedited = draft.clone();
        let columns = self.inspection.columns.iter().zip(self.wishes()).zip(&form.wishes);
        let wishes: Vec<_> =
            columns.filter(|((_, now), wish)| now != *wish).map(|((column, _), wish)| (column, wish)).collect();
        let known = draft.additions_of(&draft.rules_of(dataset));
        for place in &places {
            wishes.iter().for_each(|(column, wish)| draft.wish(place, &column.name, wish, !form.alone));
            form.added
                .iter()
                .filter(|addition| !known.contains(addition))
                .for_each(|one| draft.add(place, one, !form.alone));
        }
        // Rules of its own that are those of all are no change.
        Ok(if draft == unedited { self.text.clone() } else { draft.write() })
    }
}

/// What the page's form says.
struct Form {
    wishes: Vec<ColumnWish>,
    added: Vec<Addition>,
    /// For this dataset alone.
    alone: bool,
}

impl Form {
    fn of(subject: &Subject) -> Self {
        let draft = Draft::read(&subject.text).unwrap_or_default();
        let mut added = draft.additions_of(&draft.rules_of(&subject.migration.dataset));
        added.resize(added.len() + NEW_COLUMNS, Addition::default());
        Self { wishes: subject.wishes(), added, alone: true }
    }

    fn read(fields: &Fields, subject: &Subject) -> Result<Self, ApiError> {
        let said = |name: &str, index: usize| fields.one(&format!("{name}-{index}")).trim().to_owned();
        let columns = subject.inspection.columns.iter().zip(subject.wishes()).enumerate();
        let wish = |(index, (column, now)): (usize, (&skein_model::source::SourceColumn, ColumnWish))| {
            if said("column", index) != column.name {
                return Err(invalid("the table's columns have changed".to_owned()));
            }
            let documented = subject.inspection.documentation.columns.get(&column.name).map_or("", String::as_str);
            let doc = said("doc", index);
            // What the source says of a column needs no rule.
            let doc = if doc == documented { now.doc.filter(|known| *known == doc) } else { Some(doc) };
            let name = Some(said("name", index)).filter(|name| *name != column.name).unwrap_or_default();
            Ok(ColumnWish { name, data_type: said("type", index), doc, dropped: !said("dropped", index).is_empty() })
        };
        Ok(Self {
            wishes: columns.map(wish).collect::<Result<_, _>>()?,
            added: (0..)
                .take_while(|index| fields.has(&format!("new-{index}")))
                .map(|index| Addition {
                    was: said("new-was", index),
                    name: said("new", index),
                    data_type: said("new-type", index),
                    value: said("new-value", index),
                })
                .collect(),
            alone: fields.one("for") != "all",
        })
    }
}

pub(crate) async fn show(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let visitor = visitor.authorized(Permission::Operate, "a change of a mapping")?;
    let subject = Subject::find(&api, &visitor, &name, None).await?;
    Ok(page(&visitor, &subject, &Form::of(&subject), html! {}))
}

pub(crate) async fn change(Visit(api, visitor): Visit, Path(name): Path<String>, fields: Fields) -> Reply {
    let visitor = visitor.authorized(Permission::Operate, "a change of a mapping")?;
    let subject = Subject::find(&api, &visitor, &name, fields.one("base").parse().ok()).await?;
    let form = Form::read(&fields, &subject)?;
    let sheet = Sheet::new(subject.changed(&form)?);
    let is_previewed = fields.one(PREVIEWED) == Hash256::of(sheet.text.as_bytes()).to_string();
    let refusal = match (&sheet.policy, fields.one("go")) {
        (_, "merge") => {
            let base = EditBase::of(&sheet);
            return Ok(Turn { api: &api, visitor: &visitor, fields, base }.merge(sheet).await?.into_response());
        }
        (Some(policy), "apply") if is_previewed => {
            let why = reason(fields.one("reason"))?;
            match policies::apply_for(&api, &visitor.caller, policy, None, why).await {
                Ok(_) => {
                    let id = api.core.ledger.read(|state| newest(state, &subject.migration));
                    return Ok(Redirect::to(&format!("/console/migrations/{id}")).into_response());
                }
                Err(error) => Some(error),
            }
        }
        (policy, _) => policy.as_ref().and_then(|policy| edits::check(&api.core, &visitor.caller, policy).err()),
    };
    let explain = |error: ApiError| explained(&error.into_problem());
    let (others, plan) = match &sheet.policy {
        // What changes nothing is planned as it was.
        Some(policy) if sheet.text != subject.text => {
            match Planning::of(&api.core, &visitor.caller, policy.clone()).await {
                Ok(planning) => {
                    let plan = preview::plan_of(&planning, &subject.migration.dataset.to_string()).await;
                    let published = preview::published_warnings(&planning).await;
                    (others(&api, &subject.migration, &planning, &published), plan.unwrap_or_else(explain))
                }
                Err(error) => (html! {}, explain(error)),
            }
        }
        _ => (html! {}, html! {}),
    };
    let content = html! {
        @if let Some(error) = refusal { (error_box(error)) }
        @if fields.one("go") == "apply" && !is_previewed {
            p.notice role="alert" { "Nothing was applied, because the columns were edited after the preview. This is the new preview." }
        }
        (hidden(PREVIEWED, Hash256::of(sheet.text.as_bytes())))
        (consequences(&subject, &sheet, &others, fields.one("reason")))
        (plan)
    };
    Ok(page(&visitor, &subject, &form, content).into_response())
}

fn page(visitor: &Visitor, subject: &Subject, form: &Form, outcome: Markup) -> Markup {
    let migration = &subject.migration;
    let content = html! {
        p { a href={ "/console/migrations/" (migration.id) } { "Back to the migration" } }
        form.mapping-form method="post" action={ "/console/migrations/" (migration.id) "/mapping" } autocomplete="off" {
            (visitor.csrf_input())
            (hidden("base", subject.policy.metadata.base_version.unwrap_or_default()))
            (columns(subject, form))
            (scope(subject, form))
            div.row { button type="submit" name="go" value="preview" { "Show what changes" } }
            div #outcome { (outcome) }
        }
    };
    inside(visitor, "/console/migrations", &format!("Mapping of {}", migration.dataset), content)
}

fn columns(subject: &Subject, form: &Form) -> Markup {
    let documented = |name: &str| subject.inspection.documentation.columns.get(name).map_or("", String::as_str);
    let label = |what: &str, name: &str| format!("{what} of {name}");
    html! {
        datalist #types { @for name in super::rules::TYPES { option value=(name) {} } }
        div.scrolls tabindex="0" role="region" aria-label="Columns to change" { table {
            thead { tr { @for head in ["Source", "Type", "Name in the new table", "Type, if it changes", "What it is", "Leave out"] { th scope="col" { (head) } } } }
            tbody {
                @for (index, (column, wish)) in subject.inspection.columns.iter().zip(&form.wishes).enumerate() { tr {
                    th scope="row" { (column.name) @if column.partition { br; small { "partition" } } input type="hidden" name={ "column-" (index) } value=(column.name); }
                    td data-label="Type" { code { (column.data_type) } }
                    td data-label="Name in the new table" { input name={ "name-" (index) } value=(if wish.name.is_empty() { &column.name } else { &wish.name }) aria-label=(label("Name", &column.name)); }
                    td data-label="Type, if it changes" { input name={ "type-" (index) } value=(wish.data_type) list="types" aria-label=(label("New type", &column.name)); }
                    td data-label="What it is" { input name={ "doc-" (index) } value=(wish.doc.as_deref().unwrap_or(documented(&column.name))) aria-label=(label("Meaning", &column.name)); }
                    td data-label="Leave out" { input type="checkbox" name={ "dropped-" (index) } value="true" checked[wish.dropped] aria-label={ "Leave out " (column.name) }; }
                } }
                @for (index, addition) in form.added.iter().enumerate() { tr {
                    th scope="row" { @if addition.was.is_empty() { "new column" } @else { "added" } input type="hidden" name={ "new-was-" (index) } value=(addition.was); }
                    td {}
                    td data-label="Name in the new table" { input name={ "new-" (index) } value=(addition.name) aria-label={ "Name of added column " (index + 1) }; }
                    td data-label="Type, if it changes" { input name={ "new-type-" (index) } value=(addition.data_type) list="types" aria-label={ "Type of added column " (index + 1) }; }
                    td { input name={ "new-value-" (index) } value=(addition.value) placeholder="value in all rows: null" aria-label={ "Value of added column " (index + 1) }; }
                    td { @if !addition.was.is_empty() { small { "clear its name" } } }
                } }
            }
        } }
    }
}

fn scope(subject: &Subject, form: &Form) -> Markup {
    let policy = &subject.migration.policy;
    html! {
        fieldset.card {
            legend { "For which tables" }
            label.choice { input type="radio" name="for" value="this" checked[form.alone]; span { "for " (subject.migration.dataset) " alone" } }
            label.choice { input type="radio" name="for" value="all" checked[!form.alone]; span { "for all tables of " (policy) " that have such columns" } }
        }
    }
}

/// The migration that stands for a dataset now: a change that changes nothing leaves the one that there was.
fn newest(state: &LedgerState, migration: &Migration) -> MigrationId {
    let all = state.record_of(migration).into_iter().flat_map(|record| record.migrations.iter().rev());
    let mut of_dataset = all.filter(|id| state.migration(**id).is_some_and(|one| one.dataset == migration.dataset));
    of_dataset.next().copied().unwrap_or(migration.id)
}

/// What becomes of the policy's other tables.
fn others(api: &Api, migration: &Migration, planning: &Planning, published: &[String]) -> Markup {
    let anew: BTreeSet<&TableName> =
        planning.open.iter().map(|(dataset, _)| dataset).filter(|dataset| **dataset != migration.dataset).collect();
    let works = api.core.ledger.read(|state| {
        let works = [Phase::Execution, Phase::Validation].into_iter().flat_map(|phase| state.in_phase(phase));
        works.filter(|one| one.policy == migration.policy && anew.contains(&one.dataset)).count()
    });
    html! {
        (warnings(published))
        @if anew.is_empty() && published.is_empty() { p { "The policy's other tables stay as they are." } }
        @if !anew.is_empty() {
            p { (shown::number(anew.len() as u64)) " other tables of the policy are also planned again, and need new approvals"
                @if works > 0 { "; " (shown::number(works as u64)) " of them are running and will restart" } "." }
        }
    }
}

/// What the policy would say, and what becomes of its tables.
fn consequences(subject: &Subject, sheet: &Sheet, others: &Markup, reason: &str) -> Markup {
    let policy = &subject.migration.policy;
    html! {
        h2 { "What changes in the policy" }
        @if sheet.text == subject.text { p role="status" { "Nothing." } } @else {
            @for error in &sheet.errors {
                div.problem role="alert" { p { strong { (error.code) } " " (error.message) } @if let Some(hint) = &error.hint { p.next { (hint) } } }
            }
            @if let Some(changed) = &sheet.policy {
                (versions::changed_keys(&PlanDiff::of_versions(&json!(subject.policy).to_string(), &json!(changed).to_string())))
                div.notice {
                    p { "This makes a new version of " strong { (policy) } ". The table gets a new plan, which has to be approved." }
                    (others)
                }
                div.row {
                    div.grows { (reason_input(REASON, reason)) }
                    button.primary type="submit" name="go" value="apply" { "Apply" }
                }
            }
        }
    }
}
