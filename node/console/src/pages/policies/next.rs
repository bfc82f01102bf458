//! What happens next with a policy's migrations, and who must do something for it. Submit leads here.

use maud::{Markup, html};
use skein_ledger::Phase;
use skein_model::problem::Problem;
use skein_node_api::Api;
use skein_node_api::handlers::migrations::actions::check_decision;
use skein_node_api::handlers::migrations::approvals;
use skein_protocol::api::PolicyRow;

use super::listed;
use crate::Visitor;
use crate::pages::approvals::who_approves;
use crate::parts::page::{badge, counted, encoded};
use crate::parts::steps::{Progress, Step, steps};
use crate::place;

/// The phases of each step.
const PHASES: [&[Phase]; 4] = [
    &[Phase::Queued, Phase::Preparation],
    &[Phase::Approval],
    &[Phase::Ready, Phase::Execution, Phase::Validation],
    &[Phase::Commit],
];

/// Nothing where all migrations have ended.
pub(super) fn card(api: &Api, visitor: &Visitor, row: &PolicyRow) -> Result<Markup, Problem> {
    let count = |phase: &Phase| u64::from(row.phases.get(phase).copied().unwrap_or_default());
    let counts = PHASES.map(|phases| phases.iter().map(count).sum::<u64>());
    let stopped = html! { @for (phase, words) in [(Phase::Quarantined, "failed permanently"), (Phase::Paused, "paused")] {
        @if count(&phase) > 0 {
            p { (badge(phase)) " " (counted(count(&phase), "migration", "migrations")) " " (words) ". " a href=(listed(row, phase)) { "See why" } }
        }
    } };
    let moving = counts.iter().any(|count| *count > 0);
    if !moving && stopped.0.is_empty() {
        return Ok(html! {});
    }
    let steps = if moving {
        steps(&remaining(api, visitor, row, counts)?)
    } else {
        html! {}
    };
    Ok(html! { section.card.next-steps aria-labelledby="next" { h2 #next { "What happens next" } (stopped) (steps) } })
}

fn remaining(api: &Api, visitor: &Visitor, row: &PolicyRow, counts: [u64; 4]) -> Result<Vec<Step>, Problem> {
    let (rule, decides) = api.core.ledger.read(|state| {
        let Some(record) = state.policies().get(&row.name) else { return Ok::<_, Problem>(Default::default()) };
        let rule = approvals::rule(record)?;
        Ok((rule, check_decision(&visitor.caller, record, rule, "approval of a plan").is_ok()))
    })?;
    let [planning, waiting, copying, publishing] = counts;
    let now = |count, one, many| html! { @if count > 0 { strong { (counted(count, one, many)) ". " } } };
    let plans = format!("{}?policy={}", place::APPROVALS, encoded(&row.name.0));
    let mine = decides && !(rule.not_by_submitter && row.applied_by == visitor.caller.name);
    let texts = [
        (
            "Plan",
            html! { (now(planning, "table is being planned", "tables are being planned")) "Skein inspects each table and writes its plan." },
        ),
        (
            "Approve",
            html! {
                (now(waiting, "plan waits", "plans wait")) (who_approves(rule, &row.owner, Some(&row.applied_by)))
                @if waiting > 0 {
                    a.button.primary[mine] href={ (plans) "&mine=" (mine) } { @if mine { "Review the plans" } @else { "See the waiting plans" } }
                }
            },
        ),
        (
            "Copy and check",
            html! { (now(copying, "table is under way", "tables are under way")) "Rows are copied, read back and compared. Readers see nothing yet." },
        ),
        (
            "Publish",
            html! { (now(publishing, "table is being published", "tables are being published")) "Each table appears in the catalog at once, and can be rolled back." },
        ),
    ];
    let step = |(place, (title, text)): (usize, (&'static str, Markup))| {
        let progress = match counts[place] {
            0 if counts[..place].iter().all(|count| *count == 0) => Progress::Done,
            0 => Progress::Later,
            _ => Progress::Now,
        };
        Step { title, progress, text }
    };
    Ok(texts.into_iter().enumerate().map(step).collect())
}
