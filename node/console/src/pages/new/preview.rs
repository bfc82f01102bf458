//! The last step: what the policy would do, planned a part at a time, so that nobody waits for all of it; and the button that submits it.
//!
//! What was found so far travels with the form. Nothing is recorded.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use maud::{Markup, html};
use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::plan::Planned;
use skein_model::problem::Problem;
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::plans::{Planning, add};
use skein_policy::Policy;
use skein_protocol::api::{DiffGroup, PlanDiff, PlanTotals, PlannedDataset, PreviewQuery};
use skein_protocol::readiness::StoredTimes;

use super::REASON;
use super::sheet::Sheet;
use crate::Visitor;
use crate::pages::approvers::who_approves;
use crate::pages::{migration, versions};
use crate::parts::diff;
use crate::parts::form::{Fields, hidden, reason_input};
use crate::parts::page::{explained, facts, prose, some_names, warnings};
use crate::parts::table::Table;

/// One request plans for about so long: a page that comes later feels stuck.
const LONGEST: Duration = Duration::from_secs(2);
/// Datasets that one request plans at most, however fast it goes: who has seen enough goes on soon.
const MOST: usize = 200;
/// Datasets that are planned beside each other before the clock is looked at.
const AT_ONCE: usize = 16;
/// Datasets whose plans are offered to look into; any other is found by its name.
const SHOWN: usize = 12;
/// Kinds of problems that are told apart: each has a cure of its own.
const MAX_KINDS: usize = 30;
/// Datasets that are named of each kind.
const NAMED: usize = 5;
/// The diffs travel with the form, whose size is limited.
const MAX_DIFF_BYTES: usize = 32 << 10;

/// What was found so far.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub(super) struct Found {
    /// The document that it is about.
    document: Hash256,
    /// The last dataset that was planned.
    last: Option<TableName>,
    /// All datasets that there is something to plan for.
    open: u32,
    totals: PlanTotals,
    problems: Vec<Kind>,
    lines: Vec<Line>,
    #[serde(default)]
    warnings: Vec<String>,
    /// The largest groups of tables with the same diff.
    #[serde(default)]
    diffs: Vec<DiffGroup>,
    /// Settings to make before the first copy.
    #[serde(default)]
    advice: BTreeSet<String>,
    /// The difference from the version in force, if it would wait for an approval.
    #[serde(skip)]
    pending: Option<PlanDiff>,
}

/// Datasets that are refused for the same reason.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Kind {
    first: Problem,
    count: u32,
    datasets: Vec<TableName>,
}

/// A dataset that was planned.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Line {
    dataset: TableName,
    target: Option<TableName>,
    /// None for one that is refused.
    size: Option<(Option<u64>, u64)>,
}

impl Found {
    fn of(fields: &Fields, document: Hash256) -> Self {
        let known = serde_json::from_str(fields.one("found")).ok().filter(|found: &Self| found.document == document);
        known.unwrap_or(Self { document, ..Self::default() })
    }

    fn planned(&self) -> u32 {
        self.totals.ready + self.totals.refused
    }

    fn is_whole(&self) -> bool {
        self.planned() >= self.open
    }

    fn note(&mut self, planned: PlannedDataset) {
        add(&mut self.totals, &planned);
        let (dataset, target, size) = match planned.planned {
            Planned::Ready(plan) => {
                self.diffs.push(DiffGroup::of_plan(&plan, planned.diff.as_ref()));
                let size = (plan.source_rows(), plan.source_bytes());
                (plan.source.dataset, Some(plan.target.name), Some(size))
            }
            Planned::Refused(refusal) => {
                for problem in refusal.problems {
                    self.refuse(&refusal.dataset, problem);
                }
                (refusal.dataset, refusal.target, None)
            }
        };
        if self.lines.len() < SHOWN {
            self.lines.push(Line { dataset: dataset.clone(), target, size });
        }
        self.last = Some(dataset);
    }

    /// Groups the diffs, and keeps as many groups as fit into the form.
    fn gather_diffs(&mut self) {
        let mut room = MAX_DIFF_BYTES;
        for mut group in DiffGroup::gather(std::mem::take(&mut self.diffs)) {
            group.names.truncate(diff::NAMED_TABLES);
            if let Some(left) = room.checked_sub(serde_json::json!(group).to_string().len()) {
                room = left;
                self.diffs.push(group);
            }
        }
    }

    /// The planned tables whose diffs did not fit.
    fn without_diff(&self) -> u64 {
        self.diffs.iter().fold(u64::from(self.totals.ready), |left, group| left.saturating_sub(group.tables))
    }

    fn refuse(&mut self, dataset: &TableName, problem: Problem) {
        let same = |kind: &Kind| {
            (kind.first.code, &kind.first.what, &kind.first.next) == (problem.code, &problem.what, &problem.next)
        };
        if let Some(place) = self.problems.iter().position(same) {
            let kind = &mut self.problems[place];
            kind.count += 1;
            if kind.datasets.len() < NAMED {
                kind.datasets.push(dataset.clone());
            }
        } else if self.problems.len() < MAX_KINDS {
            self.problems.push(Kind { first: problem, count: 1, datasets: vec![dataset.clone()] });
        }
    }
}

/// Plans a part of what is left.
pub(super) async fn advance(
    api: &Arc<Api>,
    visitor: &Visitor,
    (sheet, policy): (&Sheet, &Policy),
    fields: &Fields,
) -> Result<Found, ApiError> {
    let planning = Planning::of(&api.core, &visitor.caller, policy.clone()).await?;
    let mut found = Found::of(fields, Hash256::of(sheet.text.as_bytes()));
    if found.last.is_none() {
        found.warnings = [planning.warnings.clone(), published_warnings(&planning).await].concat();
        found.warnings.extend(planning.unused_masks().await?.iter().map(skein_policy::UnusedMask::warning));
    }
    found.pending.clone_from(&planning.pending);
    found.open = u32::try_from(planning.open.len()).unwrap_or(u32::MAX);
    (found.totals.settled, found.totals.unchanged) = (planning.settled, planning.unchanged);
    let left = planning.open.iter().filter(|(dataset, _)| found.last.as_ref().is_none_or(|last| dataset > last));
    let left: Vec<_> = left.cloned().collect();
    let source = api.core.config.connections.get(&policy.spec.source.connection);
    let clock = &api.core.env.clock;
    let until = clock.monotonic() + LONGEST;
    for part in left[..left.len().min(MOST)].chunks(AT_ONCE) {
        let plans: Vec<PlannedDataset> = planning.plans(part.to_vec()).collect().await;
        for planned in plans {
            if let Planned::Ready(plan) = &planned.planned
                && plan.comparison.is_none()
            {
                found.advice.extend(StoredTimes::of(plan).advice(policy, source, &plan.source.dataset));
            }
            found.note(planned);
        }
        if clock.monotonic() >= until {
            break;
        }
    }
    found.gather_diffs();
    Ok(found)
}

/// What the policy means for its first published tables.
pub(super) async fn published_warnings(planning: &Planning) -> Vec<String> {
    let published = planning.published().await;
    let mut all = Vec::new();
    for table in published.iter().take(SHOWN) {
        all.extend(table.warnings.iter().map(|warning| format!("{}: {warning}", table.dataset)));
    }
    if published.len() > SHOWN {
        all.push(format!("{} more published tables have warnings, which `skein plan` lists", published.len() - SHOWN));
    }
    all
}

/// Sample rows of one dataset; of the first without a name.
pub(super) async fn sample(api: &Api, visitor: &Visitor, policy: &Policy, dataset: Option<TableName>) -> Markup {
    let query = PreviewQuery { dataset, ..migration::SHOWN };
    migration::sample_rows(
        skein_node_api::handlers::preview::of_policy(&api.core, &visitor.caller, policy.clone(), &query).await,
    )
}

/// The sample rows and the plan of one dataset.
pub(super) async fn look(api: &Arc<Api>, visitor: &Visitor, policy: &Policy, name: &str) -> Result<Markup, ApiError> {
    let plan = plan_of(&Planning::of(&api.core, &visitor.caller, policy.clone()).await?, name).await?;
    Ok(html! { (plan) (sample(api, visitor, policy, name.trim().parse().ok()).await) })
}

/// The plan of one of the datasets that there is something to plan for.
pub(super) async fn plan_of(planning: &Planning, name: &str) -> Result<Markup, ApiError> {
    let Some(wanted) = planning.open.iter().find(|(dataset, _)| dataset.to_string() == name.trim()) else {
        let why = "the policy does not select it, changes nothing for it, or has published it already";
        return Err(ApiError::invalid(format!("the plan of {name}"), why, "name one of the selected tables"));
    };
    let mut plans = std::pin::pin!(planning.plans(vec![wanted.clone()]));
    let dataset = plans.next().await;
    Ok(html! {
        h2 { "Plan of " (wanted.0) }
        @if let Some(dataset) = &dataset { @match &dataset.planned {
            Planned::Ready(plan) => { (migration::whole(plan, &dataset.downstream, html! {})) }
            Planned::Refused(refusal) => { @for problem in &refusal.problems { (explained(problem)) } }
        } }
    })
}

/// How far planning is, and what was found.
pub(super) fn progress(found: &Found, slots: u32) -> Markup {
    let totals = &found.totals;
    let number = |number: u32| html! { (shown::number(u64::from(number))) };
    // A fleet without a slot is one that is just starting.
    let time = totals.seconds / u64::from(slots.max(1));
    html! {
        (hidden("found", serde_json::to_string(found).unwrap_or_default()))
        (warnings(&found.warnings))
        p role="status" {
            @if found.open == 0 { "No table needs a new plan." }
            @else if found.is_whole() && found.open == 1 { "The table is planned." }
            @else if found.is_whole() { "All " (number(found.open)) " tables are planned." } @else {
                progress value=(found.planned()) max=(found.open) aria-label="Planned" {}
                " " (number(found.planned())) " of " (number(found.open)) " tables are planned. You need not wait for the others."
            }
        }
        @if !found.is_whole() {
            div hx-post="/console/new" hx-vals="{\"part\":\"plans\",\"go\":\"preview\"}" hx-target="#plans" hx-trigger="load" {
                noscript { button type="submit" name="go" value="preview" { "Plan some more" } }
            }
        }
        (facts(vec![
            ("Can be migrated", html! { strong { (number(totals.ready)) } }),
            ("Cannot", html! { @if totals.refused > 0 { strong { "✕ " (number(totals.refused)) } } @else { "none" } }),
            ("Published already", number(totals.settled)),
            ("Stay as they are", html! { (number(totals.unchanged)) @if totals.unchanged > 0 { " " small { "nothing changes for them" } } }),
            ("Source rows", html! { @if totals.uncounted == 0 { (shown::number(totals.rows)) } @else { (shown::rows_but(totals.rows, totals.uncounted)) } }),
            ("Size", html! { (shown::bytes(totals.bytes)) }),
            ("Estimated time", html! { (shown::seconds(time)) " " small { "with the fleet's " (slots) " slots" } }),
        ]))
        @for kind in &found.problems {
            (explained(&kind.first))
            p.hint { "This affects " (shown::counted(kind.count.into(), "table")) ": " (some_names(&kind.datasets, NAMED, kind.count.into())) }
        }
        (diff::grouped(found.diffs.iter().cloned(), PlanDiff::UNCHANGED))
        @for advice in &found.advice { p.notice { (prose(advice)) } }
        @if found.without_diff() > 0 {
            p.hint { "The changes and omissions of " (shown::counted(found.without_diff(), "more table")) " are not shown here. " code { "skein plan" } " lists all of them." }
        }
    }
}

/// The whole step.
pub(super) fn step(found: &Found, policy: &Policy, slots: u32, plan: Markup, reason: &str) -> Markup {
    html! {
        section.card { h2 { "What would happen" } div #plans { (progress(found, slots)) } }
        section.card {
            h2 { "Submit" }
            @if let Some(keys) = &found.pending {
                p { "These changes will wait for an approval under the rule of the version in force." }
                (versions::changed_keys(keys))
            } @else {
                p { "Each table gets a plan of its own, and the source is never changed. " (who_approves(policy.spec.approval, &policy.metadata.owner, None)) }
            }
            div.row {
                div.grows { (reason_input(REASON, reason)) }
                button.primary type="submit" name="go" value="submit" { "Submit" }
            }
        }
        @if found.open > 0 { section.card {
            h2 { "Plans to review" }
            (Table::new("Plans", &found.lines)
                .heading("Table", |line| line.dataset.to_string())
                .column("Plan", |line| opener(&line.dataset))
                .column("Becomes", |line| html! { @if let Some(target) = &line.target { (target) } })
                .number("Source rows", |line| match line.size {
                    Some((rows, _)) => rows.map_or_else(|| "unknown".to_owned(), shown::number),
                    None => "✕ refused".to_owned(),
                })
                .number("Size", |line| line.size.map(|(_, bytes)| shown::bytes(bytes)).unwrap_or_default()))
            div.row {
                div { label for="other" { "Another table" } input #other name="other" placeholder="database.table"; }
                button type="submit" name="look" value="" hx-post="/console/new" hx-target="#plan" { "Show its plan" }
            }
            div #plan { (plan) }
        } }
    }
}

fn opener(dataset: &TableName) -> Markup {
    html! {
        button type="submit" name="look" value=(dataset) aria-label={ "Show the plan of " (dataset) } hx-post="/console/new" hx-target="#plan" { "Show" }
    }
}
