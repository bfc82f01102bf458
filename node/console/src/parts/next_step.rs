//! The API's next step as a page's one primary button. The API chooses the step; this module only knows where each kind leads.

use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_model::text::shell;
use skein_protocol::api::{NextKind, NextStep};

use super::back;
use super::confirm::ask_for_comment;
use super::page::{countdown, dated, encoded, prose};
use crate::parts::form::hidden;
use crate::{Visitor, place};

/// A next step on one page, for one visitor.
pub(crate) struct NextPanel<'a> {
    pub(crate) visitor: &'a Visitor,
    pub(crate) step: &'a NextStep,
    /// The team that owns the step's policy.
    pub(crate) team: &'a str,
    /// The page's address. Actions lead back to it, and no button links to it.
    pub(crate) here: &'a str,
    /// Whether the approval rules let the visitor approve the waiting plans.
    pub(crate) may_approve: bool,
}

/// The page of the agent's fix, if reviewing one is the next step.
pub(crate) fn fix_address(step: Option<&NextStep>) -> Option<String> {
    let step = step.filter(|step| step.kind == NextKind::ReviewFix)?;
    step.proposal.map(proposal_address)
}

pub(crate) fn proposal_address(number: u64) -> String {
    format!("{}/{number}", place::PROPOSALS)
}

impl NextPanel<'_> {
    pub(crate) fn render(&self) -> Markup {
        let step = self.step;
        html! { div #next-step.bad[step.kind == NextKind::CopyLate] role="group" aria-label="Next step" {
            p {
                @if step.kind == NextKind::Probation { (dated(&step.summary)) } @else { (prose(&step.summary)) }
                // These two have no confirmation page.
                @if let (NextKind::Sync | NextKind::Verify, Some(effect)) = (step.kind, &step.confirmation) { " " (effect) }
                @if let Some(number) = step.proposal { @if step.kind != NextKind::ReviewFix {
                    " " a href=(proposal_address(number)) { "See the proposal" }
                } }
                @if let Some(until) = step.until { " Time left: " (countdown(until, self.visitor.now)) "." }
            }
            @if let Some(control) = self.control() { (control) }
        } }
    }

    fn control(&self) -> Option<Markup> {
        let step = self.step;
        let may_operate = self.visitor.may_in(self.team, Permission::Operate);
        let cutover = step.cutover.map(|number| format!("{}/{number}", place::CUTOVERS));
        let table = step.migration.map(|id| format!("/console/migrations/{id}"));
        match step.kind {
            NextKind::CopyLate
            | NextKind::Retry
            | NextKind::Resume
            | NextKind::Sync
            | NextKind::Verify
            | NextKind::CutOver
            | NextKind::Retire => may_operate.then(|| self.action()),
            NextKind::ReviewFix => self.link(&fix_address(Some(step))?, may_operate),
            NextKind::Approve => self.link(&self.approval_address(), self.may_approve),
            // The cut-over's page shows what is being decided, and knows who may decide it.
            NextKind::ApproveCutover => self.link(&cutover?, self.visitor.may_in(self.team, Permission::Decide)),
            NextKind::ConfirmWriters => self.link(&cutover?, may_operate),
            NextKind::WatchCutover => self.link(&cutover?, true),
            NextKind::Inspect => self.link(&inspection_address(step, table?), true),
            NextKind::ScanConsumers | NextKind::MoveConsumers | NextKind::Unknown => self.command(may_operate),
            NextKind::Done => {
                let of_policy = || format!("/console/reports?policy={}", encoded(&step.policy.0));
                self.link(&table.map_or_else(of_policy, |table| format!("{table}/report")), false)
            }
            NextKind::Wait | NextKind::Probation => None,
        }
    }

    fn approval_address(&self) -> String {
        match self.step.migration {
            Some(id) if self.is_within(&format!("/console/migrations/{id}")) => format!("{}/{id}", place::APPROVALS),
            _ => format!("{}?policy={}&mine={}", place::APPROVALS, encoded(&self.step.policy.0), self.may_approve),
        }
    }

    /// Whether this page is the one at `address`, or one of its tabs.
    fn is_within(&self, address: &str) -> bool {
        self.here.strip_prefix(address).is_some_and(|tab| tab.is_empty() || tab.starts_with('/'))
    }

    fn link(&self, address: &str, is_primary: bool) -> Option<Markup> {
        (!self.is_within(address)).then(|| html! { a.button.primary[is_primary] href=(address) { (self.step.label) } })
    }

    fn action(&self) -> Markup {
        html! { form method="post" action="/console/act" {
            (self.visitor.csrf_input())
            (back::field(self.here))
            (ask_for_comment())
            @for id in &self.step.migrations { (hidden("chosen", id)) }
            button type="submit" name="verb" value=[self.step.kind.verb()] class="primary" { (self.step.label) }
        } }
    }

    /// A step that needs a terminal, for example because the node cannot read the team's repositories.
    fn command(&self, is_primary: bool) -> Option<Markup> {
        let words: Vec<String> = self.step.command.iter().map(|word| shell::word(word)).collect();
        (!words.is_empty()).then(|| {
            html! { div.row.secret {
                code #next-command { "skein " (words.join(" ")) }
                button.scripted.primary[is_primary] type="button" data-copy="next-command" { "Copy the command" }
            } }
        })
    }
}

/// The page that shows the same as the step's command. `table` is the address of the table's page.
fn inspection_address(step: &NextStep, table: String) -> String {
    let words: Vec<&str> = step.command.iter().map(String::as_str).collect();
    match words.as_slice() {
        ["anomalies" | "report" | "verify", ..] => format!("{table}/report"),
        ["rounds", ..] => format!("{table}/rounds"),
        ["explain", code] => format!("/console/errors/{code}"),
        _ => table,
    }
}
