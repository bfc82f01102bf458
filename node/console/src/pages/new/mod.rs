//! *New migration*: from the tables of a connection to a submitted policy, by form, in YAML, or in turns.
//!
//! In: a form that carries the document. Out: the same form with the document changed, checked and planned; at the end the API's
//! own `apply`. Holds: the steps. Not here: what fields mean in the document (`protocol::policy::Draft`).

mod columns;
pub(crate) mod mapping;
mod parts;
mod preview;
mod rules;
mod sheet;
mod side;
mod tables;

use std::sync::Arc;

use axum::http::HeaderMap;
use axum::http::header::CACHE_CONTROL;
use axum::response::IntoResponse;
use maud::{Markup, html};
use serde::Deserialize;
use skein_ledger::access::Permission;
use skein_model::ids::{PolicyName, TableName};
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::{assessments, connections, edits, policies};
use skein_node_api::request::extract::{Params, reason};
use skein_policy::{Draft, Policy};

use super::versions;
use crate::parts::form::{Fields, hidden};
use crate::parts::notice::{Done, Notice};
use crate::parts::page::{error_box, explained, inside, policy_address};
use crate::{Page, Reply, Visit, Visitor};
use rules::Known;
use sheet::Sheet;
use tables::Tables;

/// Where this is in the navigation.
const AT: &str = "/console/new";
const REASON: &str = "Reason, for the approvers and the history";

/// What the person looks at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum WizardPage {
    Tables,
    Rules,
    Preview,
    /// The document as it is.
    Yaml,
}

/// The steps in their order, as the page names them.
const STEPS: [(WizardPage, &str, &str); 3] = [
    (WizardPage::Tables, "tables", "Tables"),
    (WizardPage::Rules, "rules", "Rules"),
    (WizardPage::Preview, "preview", "Plan and submit"),
];

impl WizardPage {
    fn read(text: &str) -> Option<Self> {
        let known = STEPS.iter().find(|(_, name, _)| *name == text).map(|(step, ..)| *step);
        known.or((text == "yaml").then_some(Self::Yaml))
    }

    fn as_str(self) -> &'static str {
        STEPS.iter().find(|(step, ..)| *step == self).map_or("yaml", |(_, name, _)| name)
    }
}

/// With what one begins.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Begin {
    /// A policy that is changed.
    policy: Option<String>,
    /// The connection whose last assessment proposes that policy for a wave.
    assessment: Option<String>,
}

/// The first page.
pub(crate) async fn open(Visit(api, visitor): Visit, Params(begin): Params<Begin>) -> Page {
    let visitor = visitor.authorized(Permission::Operate, "a new migration")?;
    let (step, text) = match (begin.policy.map(PolicyName), begin.assessment) {
        (Some(name), Some(connection)) => (WizardPage::Rules, wave(&api, &visitor, &connection, &name)?),
        (Some(name), None) => (WizardPage::Tables, document(&api, &visitor, &name)?),
        (None, _) => (WizardPage::Tables, begun(&api, &visitor).write()),
    };
    let sheet = Sheet::new(text);
    let base = EditBase::of(&sheet);
    Turn { api: &api, visitor: &visitor, fields: Fields::default(), base }.page(step, sheet, None).await
}

/// The document of a wave's policy. Once it is applied, the proposed one would drop the rules that were added to it.
fn wave(api: &Api, visitor: &Visitor, connection: &str, name: &PolicyName) -> Result<String, ApiError> {
    let assessment = assessments::result(api, &visitor.caller, connection)?;
    let proposed = assessment.waves.iter().flat_map(|wave| &wave.policies).find(|policy| policy.name == name.0);
    let is_applied = api.core.ledger.read(|state| state.policies().contains_key(name));
    match proposed {
        Some(policy) if !is_applied => Ok(policy.document.clone()),
        _ => document(api, visitor, name),
    }
}

/// A document that says what is known already.
fn begun(api: &Api, visitor: &Visitor) -> Draft {
    let mut draft = Draft::default();
    draft.set("apiVersion", "skein/v1");
    draft.set("kind", "MigrationPolicy");
    if let Some(team) =
        visitor.caller.rights.teams.as_ref().filter(|teams| teams.len() == 1).and_then(|teams| teams.first())
    {
        draft.set("metadata.owner", team);
    }
    let rows = connections::rows(&api.core.config);
    // Hive is what people leave; Iceberg is where they go.
    let source = rows.iter().find(|row| !row.target).or(rows.iter().find(|row| row.source));
    let target = rows.iter().find(|row| row.target && Some(&row.name) != source.map(|source| &source.name));
    draft.set("spec.source.connection", source.map_or("", |row| &row.name.0));
    draft.set("spec.target.connection", target.map_or("", |row| &row.name.0));
    draft.require_scan();
    draft
}

/// The document that an edit starts from, as YAML.
fn document(api: &Api, visitor: &Visitor, name: &PolicyName) -> Result<String, ApiError> {
    Ok(edits::yaml(&edits::start(&api.core, &visitor.caller, name, None)?)?)
}

/// The stored version that a form changes. It travels beside the document, so it also protects one that is pasted over it.
/// A new migration has no name here, and the version 0.
struct EditBase {
    policy: String,
    version: u32,
}

impl EditBase {
    fn of(sheet: &Sheet) -> Self {
        let version = sheet.policy.as_ref().and_then(|policy| policy.metadata.base_version).unwrap_or(0);
        Self { policy: if version == 0 { String::new() } else { sheet.shown("metadata.name") }, version }
    }
}

/// A form was sent: by a button, or by a script while somebody types, which wants what changed and nothing else.
pub(crate) async fn turn(Visit(api, visitor): Visit, headers: HeaderMap, fields: Fields) -> Reply {
    let visitor = visitor.authorized(Permission::Operate, "a new migration")?;
    let mut sheet = Sheet::read(&fields)?;
    let step = WizardPage::read(fields.one("step")).unwrap_or(WizardPage::Tables);
    let base = EditBase { policy: fields.one("edited").to_owned(), version: fields.one("base").parse().unwrap_or(0) };
    let turn = Turn { api: &api, visitor: &visitor, fields, base };
    if step == WizardPage::Tables {
        turn.choose(&mut sheet).await;
    }
    if headers.contains_key("hx-request") {
        return Ok(turn.part(step, &sheet).await.into_response());
    }
    // Without scripts, Back needs the browser's own copy of the page. Sample rows must stay off its disk.
    let has_rows = turn.fields.has("look") || turn.fields.has("try");
    let caching = [(CACHE_CONTROL, if has_rows { "no-store" } else { "private, no-cache" })];
    let page = match turn.fields.one("go") {
        "submit" => return Ok((caching, turn.submit(sheet).await?).into_response()),
        "merge" => turn.merge(sheet).await?,
        go => turn.page(WizardPage::read(go).unwrap_or(step), sheet, None).await?,
    };
    Ok((caching, page).into_response())
}

/// One request about a document.
struct Turn<'a> {
    api: &'a Arc<Api>,
    visitor: &'a Visitor,
    fields: Fields,
    base: EditBase,
}

impl Turn<'_> {
    async fn tables(&self, sheet: &Sheet) -> Tables {
        Tables::new(self.api, self.visitor, sheet, &self.fields).await
    }

    /// The sheet's policy with its base. Under another name than the one that was opened, it is a new policy.
    fn edit(&self, sheet: &Sheet) -> Option<Policy> {
        let policy = sheet.policy.clone()?;
        let version = if policy.metadata.name.0 == self.base.policy { self.base.version } else { 0 };
        Some(policy.based_on(version))
    }

    /// Why the sheet would be refused as stale.
    fn staleness(&self, sheet: &Sheet) -> Option<ApiError> {
        edits::check(&self.api.core, &self.visitor.caller, &self.edit(sheet)?).err()
    }

    /// Takes the changes of others into the draft, and shows the result before it is submitted.
    async fn merge(&self, sheet: Sheet) -> Page {
        let merged = self.staleness(&sheet).and_then(|error| error.conflict?.merged);
        self.page(WizardPage::Preview, merged.map_or(sheet, Sheet::new), None).await
    }

    /// Turns what was ticked into patterns, and gives a migration without a name one.
    async fn choose(&self, sheet: &mut Sheet) {
        let tables = self.tables(sheet).await;
        let shown = Sheet::new(self.fields.one("document").replace("\r\n", "\n"));
        tables.choose(sheet, &self.fields, &tables::selection(&shown).unwrap_or_default());
        if let Some(first) =
            tables.selected(sheet).into_iter().next().filter(|_| sheet.shown("metadata.name").is_empty())
        {
            let name = self.free_name(&first);
            sheet.change(|draft| draft.set("metadata.name", &name));
        }
    }

    /// A name that no policy has.
    fn free_name(&self, first: &TableName) -> String {
        let plain = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' };
        let database: String = first.database.chars().map(plain).take(40).collect();
        let name = format!("{}-to-iceberg", database.trim_matches('-')).trim_matches('-').to_owned();
        let names = (1_u32..).map(|number| if number == 1 { name.clone() } else { format!("{name}-{number}") });
        let is_free = |name: &String| {
            !self.api.core.ledger.read(|state| state.policies().contains_key(&PolicyName(name.clone())))
        };
        names.take(1000).find(is_free).unwrap_or(name)
    }

    /// Applies the policy. Whatever hinders that is told with the document still there.
    async fn submit(&self, sheet: Sheet) -> Reply {
        let Some(policy) = self.edit(&sheet) else {
            return self.page(WizardPage::Preview, sheet, None).await.map(IntoResponse::into_response);
        };
        let why = reason(self.fields.one("reason"))?;
        match policies::apply_for(self.api, &self.visitor.caller, &policy, None, why).await {
            Ok(answer) => {
                let done = match answer.pending {
                    Some(_) => Done::VersionPending,
                    None if answer.changed => Done::Submitted,
                    None => Done::Unchanged,
                };
                let notice = Notice { count: answer.created, ..done.once() };
                Ok(notice.at(&policy_address(&answer.policy)))
            }
            Err(error) => self.page(WizardPage::Preview, sheet, Some(error)).await.map(IntoResponse::into_response),
        }
    }

    /// A page with the form.
    async fn page(&self, wanted: WizardPage, sheet: Sheet, refusal: Option<ApiError>) -> Page {
        let stale = if wanted == WizardPage::Preview { self.staleness(&sheet) } else { None };
        let is_name_taken = stale.as_ref().is_some_and(|error| error.conflict.is_none());
        // A form shows no document that it could not give back as it is; a plan needs one without errors.
        let step = match wanted {
            WizardPage::Tables | WizardPage::Rules | WizardPage::Preview if sheet.draft.is_none() => WizardPage::Yaml,
            WizardPage::Preview
                if sheet.policy.is_none() && sheet.errors.iter().any(|error| error.path.starts_with("spec.source")) =>
            {
                WizardPage::Tables
            }
            WizardPage::Preview if sheet.policy.is_none() || is_name_taken => WizardPage::Rules,
            step => step,
        };
        let held_up = step != wanted && !is_name_taken;
        let content = match step {
            WizardPage::Tables => {
                let tables = self.tables(&sheet).await;
                tables::step(&sheet, &connections::rows(&self.api.core.config), &tables)
            }
            WizardPage::Rules => rules::step(&sheet, &self.known(&sheet).await, self.tried(&sheet).await),
            WizardPage::Preview => self.preview(&sheet).await,
            WizardPage::Yaml => yaml(&sheet),
        };
        let pending = versions::pending(self.api, self.visitor, &PolicyName(self.base.policy.clone()));
        let content = html! {
            @if let Some(pending) = pending.filter(|pending| pending.generation.0 == EditBase::of(&sheet).version) { p.notice {
                "You are changing version " (pending.generation) " by " (pending.authors.join(", ")) ", which waits for an approval. "
                "Version " (pending.replaces) " is in force."
            } }
            @if held_up { div.problem role="alert" {
                p { strong { "The document has errors." } " Each is shown below its line; correct them, then continue." }
            } }
            @if let Some(error) = stale.or(refusal) { (error_box(error)) }
            (content)
        };
        let form = self.frame(step, &sheet, content);
        Ok(match self.base.version {
            0 => inside(self.visitor, AT, "New migration", form),
            _ => inside(self.visitor, "/console/policies", &format!("Change policy {}", self.base.policy), form),
        })
    }

    fn frame(&self, step: WizardPage, sheet: &Sheet, content: Markup) -> Markup {
        let next = match step {
            WizardPage::Tables => Some(WizardPage::Rules),
            WizardPage::Rules | WizardPage::Yaml => Some(WizardPage::Preview),
            WizardPage::Preview => None,
        };
        let named = |wanted: WizardPage| STEPS.iter().find(|(step, ..)| *step == wanted);
        html! {
            form #sheet method="post" action=(AT) {
                (self.visitor.csrf_input())
                (hidden("step", step.as_str()))
                (hidden("edited", &self.base.policy))
                (hidden("base", self.base.version))
                @if step != WizardPage::Preview { (hidden("reason", self.fields.one("reason"))) }
                @if step != WizardPage::Yaml { (carried(sheet)) }
                // The first button is the one that the return key presses.
                button.unseen type="submit" tabindex="-1" { "Check" }
                ol.steps { @for (number, (other, name, title)) in STEPS.iter().enumerate() { li {
                    button type="submit" name="go" value=(name) aria-current=[(*other == step).then_some("step")] { span.count { (number + 1) } " " (title) }
                } } }
                div.beside {
                    div.stack {
                        (content)
                        @if let Some((_, name, title)) = next.and_then(named) {
                            div.row.onward {
                                button.primary type="submit" name="go" value=(name) { "Next: " (title) }
                                // The team is the one rule without a default.
                                @if step == WizardPage::Tables && !sheet.shown("metadata.owner").is_empty() {
                                    button type="submit" name="go" value="preview" { "Skip to the plan" }
                                }
                            }
                        }
                    }
                    aside #side.card aria-label="The policy's document" { (side::side(sheet, step == WizardPage::Yaml)) }
                }
            }
        }
    }

    /// What changed on the page since it was made.
    async fn part(&self, step: WizardPage, sheet: &Sheet) -> Markup {
        let part = self.fields.one("part");
        if part == "plans" {
            let Some(policy) = &sheet.policy else { return html! {} };
            return match preview::advance(self.api, self.visitor, (sheet, policy), &self.fields).await {
                Ok(found) => preview::progress(&found, self.slots()),
                Err(error) => explained(&error.into_problem()),
            };
        }
        if self.fields.has("look") {
            return self.looked(sheet).await;
        }
        if self.fields.has("try") {
            return self.tried(sheet).await;
        }
        let side = html! { hx-partial hx-target="#side" { (side::side(sheet, step == WizardPage::Yaml)) } };
        if part == "tables" {
            let tables = self.tables(sheet).await;
            return html! { (tables::list(sheet, &tables)) (side) hx-partial hx-target="#document" hx-swap="outerHTML" { (carried(sheet)) } };
        }
        let counted = if step == WizardPage::Tables {
            tables::changed(sheet, &self.tables(sheet).await)
        } else {
            html! {}
        };
        html! { (side) (counted) (rules::changed(sheet, &self.fields)) }
    }

    async fn preview(&self, sheet: &Sheet) -> Markup {
        let Some(policy) = &sheet.policy else { return html! {} };
        match preview::advance(self.api, self.visitor, (sheet, policy), &self.fields).await {
            Ok(found) => {
                let plan = if self.fields.has("look") {
                    self.looked(sheet).await
                } else {
                    html! {}
                };
                preview::step(&found, policy, self.slots(), plan, self.fields.one("reason"))
            }
            Err(error) => explained(&error.into_problem()),
        }
    }

    /// Sample rows under the rules as they are now, if they were asked for.
    async fn tried(&self, sheet: &Sheet) -> Markup {
        match &sheet.policy {
            _ if !self.fields.has("try") => html! {},
            Some(policy) => {
                preview::sample(self.api, self.visitor, policy, self.fields.one("sample").parse().ok()).await
            }
            None => html! { p { "The document has errors; correct them first." } },
        }
    }

    /// The plan that was asked for.
    async fn looked(&self, sheet: &Sheet) -> Markup {
        let Some(policy) = &sheet.policy else { return html! {} };
        let name = Some(self.fields.one("look")).filter(|name| !name.is_empty()).unwrap_or(self.fields.one("other"));
        let plan = preview::look(self.api, self.visitor, policy, name).await;
        plan.unwrap_or_else(|error| explained(&error.into_problem()))
    }

    /// Batches that the fleet runs at once.
    fn slots(&self) -> u32 {
        self.api.core.ledger.read(|state| state.active().map(|member| member.seat.slots).sum())
    }

    async fn known(&self, sheet: &Sheet) -> Known {
        let tables = self.tables(sheet).await;
        let selected = tables.selected(sheet);
        let teams = self.visitor.caller.rights.teams.as_ref().map(|teams| teams.iter().cloned().collect());
        let columns = columns::of_tables(self.api, sheet, &selected).await;
        Known { connections: connections::rows(&self.api.core.config), teams, selected, columns }
    }
}

/// The document as the form carries it.
fn carried(sheet: &Sheet) -> Markup {
    html! { input #document type="hidden" name="document" value=(sheet.text); }
}

fn yaml(sheet: &Sheet) -> Markup {
    let lines = sheet.text.lines().count().clamp(20, 60);
    html! {
        section.card hx-post=(AT) hx-target="#side" hx-trigger="input delay:300ms" hx-sync="this:replace" {
            label for="document" { "The policy in YAML" }
            textarea #document name="document" rows=(lines) spellcheck="false" wrap="off" { "\n" (sheet.text) }
            p.hint { "The steps above show the same document as a form. What the form does not know stays as it is." }
        }
    }
}
