//! `lint`, `apply`, `policies`.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result};
use skein_ledger::Phase;
use skein_protocol::api::{ApplyAnswer, GivenApproval, LintAnswer, Page, PolicyDetail, PolicyRow};

use super::migrations::act::Then;
use super::migrations::{approvals, decide};
use super::wait;
use crate::args::{ApplyArgs, Choice, PoliciesArgs, PoliciesCommand, PolicyFilterArgs};
use crate::client::{Client, given};
use crate::exit::Exit;
use crate::input::{again, is_dialogue, on_interrupt, read_document, read_policy};
use crate::output::{self, LIST_LINES, Table, note, warnings};
use crate::{fixes, next_step};

const DEFAULT_POLICIES: u32 = 1_000;

/// Checks a document here; no node is needed for that.
///
/// `complete` makes a whole policy of a file that has only the rules of a copy.
pub(crate) fn lint(file: &Path, complete: fn(&str) -> Option<String>) -> Result<Exit> {
    let text = read_document(file)?;
    let completed = complete(&text);
    let mut answer = LintAnswer::of(completed.as_ref().unwrap_or(&text));
    if completed.is_some() {
        // These positions are not those of the file.
        answer.errors.iter_mut().for_each(|error| (error.line, error.column) = (1, 1));
    }
    if !output::document(&answer)? {
        let name = file.display();
        match &answer.policy {
            Some(policy) => {
                answer.warnings.iter().try_for_each(|warning| output::say(&format!("{name}: warning: {warning}\n")))?;
                if completed.is_some() {
                    output::say(&format!("{name}: the rules are valid for `skein copy --policy`\n"))?;
                } else {
                    output::say(&format!("{name}: policy {policy} is valid\n"))?;
                    output::next("see what it would do", &["plan", &again(file)]);
                }
            }
            None => {
                for error in &answer.errors {
                    output::say(&format!("{name}:{error}\n"))?;
                }
            }
        }
    }
    Ok(Exit::Failure.unless(answer.errors.is_empty()))
}

/// `complete` turns the text of the file into the document that is sent.
pub(crate) fn apply(
    client: &Client,
    arguments: &ApplyArgs,
    complete: impl FnOnce(&Client, String) -> Result<String>,
) -> Result<Exit> {
    let &ApplyArgs { ref file, wait, no_wait, ref reason, .. } = arguments;
    let key = arguments.idempotency_key.as_deref();
    let mut text = read_policy(file)?;
    // These options show a script, which must not be asked even if it runs on a terminal.
    let asks = !wait && !no_wait && key.is_none() && is_dialogue();
    let lacking = fixes::warn_of_lacking(client, &text, file);
    if asks && !lacking.is_empty() && file.is_file() {
        lacking.iter().try_for_each(|fix| fix.offer(file))?;
        text = read_policy(file)?;
    } else {
        lacking.iter().for_each(|fix| fix.suggest(file));
    }
    let text = complete(client, text)?;
    // With a key the request may go on to another node, whatever became of it at the first.
    let own = key.is_none().then(fresh_key).transpose()?;
    let answer: ApplyAnswer =
        client.post_policy("/v1/policies", &[("reason", reason)], &text, key.or(own.as_deref()))?;
    if wait || asks {
        if asks {
            output::before_consent(|| show_applied(&answer));
            on_interrupt(
                "interrupted: the policy is applied, and its tables go on. The same command follows them again",
            )?;
            offer_approval(client, &answer.policy.0, reason)?;
        } else {
            show_applied(&answer);
        }
        return wait::run(client, &answer.policy.0, None);
    }
    if !output::document(&answer)? {
        show_applied(&answer);
        output::next("follow it until it is done or needs a person", &["wait", &answer.policy.0]);
    }
    Ok(Exit::Success)
}

/// Waits for the plans, and asks about those that the caller may approve.
fn offer_approval(client: &Client, policy: &str, reason: &str) -> Result<()> {
    wait::until(client, policy, wait::at_rest)?;
    if approvals::waits_for_caller(client, policy)? {
        let choice = Choice { policy: Some(policy.to_owned()), ..Choice::default() };
        let options = decide::Options { approve: true, plan: None, reason, yes: false, then: Then::Continue };
        // Plans that are left waiting decide the exit code of the wait that follows.
        decide::run(client, &choice, &options)?;
    }
    Ok(())
}

/// A key that nobody used before.
fn fresh_key() -> Result<String> {
    let mut bytes = [0_u8; 16];
    File::open("/dev/urandom").and_then(|mut random| random.read_exact(&mut bytes)).context("no random bytes")?;
    Ok(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
}

fn show_applied(answer: &ApplyAnswer) {
    let ApplyAnswer { policy, generation, changed, created, superseded, kept, warnings, published, .. } = answer;
    let kept = kept.saturating_sub(warnings::outdated(published));
    let text = if *changed {
        let created = output::counted((*created).into(), "migration");
        let mut text = format!("policy {policy}, generation {generation}: {created} created");
        if *superseded > 0 {
            text += &format!(", {superseded} superseded");
        }
        if kept > 0 {
            text += &format!(", {kept} kept as they are");
        }
        text
    } else {
        format!("policy {policy}, generation {generation}: nothing to do, it was applied before")
    };
    note!("{}", [vec![text], warnings::counts(published)].concat().join(", "));
    output::tell(&warnings::of_policy(warnings, published));
    if let Some(diff) = &answer.pending {
        output::tell(&warnings::of_pending(diff));
    }
}

pub(crate) fn look(client: &Client, arguments: &PoliciesArgs) -> Result<()> {
    match &arguments.command {
        Some(PoliciesCommand::Show { policy }) => show(client, policy),
        None => list(client, &arguments.filter, arguments.limit),
    }
}

fn show(client: &Client, policy: &str) -> Result<()> {
    let detail = client.policy(policy)?;
    if output::document(&detail)? {
        return Ok(());
    }
    let PolicyDetail { row, generations, document, pending, rejection, next, .. } = &detail;
    let head = format!("policy {}, team {}, priority {}\n\n", output::bold(&row.name.0), row.owner, row.priority);
    let mut text = output::fitted(&head);

    let mut applied = Table::new(&[">VERSION", "?APPLIED", "BY", "APPROVED BY", "~STATE", "~REASON"]);
    for one in generations {
        applied.row(&[
            &one.generation,
            &one.applied_by.as_ref().map(|_| output::time(one.applied_at)).unwrap_or_default(),
            &one.applied_by.as_deref().unwrap_or("(not recorded)"),
            &GivenApproval::names(&one.approved_by),
            &one.summary,
            &one.reason,
        ]);
    }
    let document = output::yaml(document)?;
    text += &format!("{}\n{}", output::phase_counts(">TABLES", &row.phases), applied.render());
    text.extend(rejection.iter().map(|sentence| output::fitted(&format!("\n{}\n", output::one_line(sentence)))));
    if let Some(version) = pending {
        text += &format!("\n{}\nThe pending version:", approvals::of_version(version));
    }
    text += &format!("\n{document}");
    output::print(&text)?;
    next_step::print(next.as_ref(), Some(policy));
    Ok(())
}

fn list(client: &Client, filter: &PolicyFilterArgs, limit: Option<u32>) -> Result<()> {
    let page: Page<PolicyRow> = client.pages("/v1/policies", &query(filter), limit.unwrap_or(DEFAULT_POLICIES))?;
    if output::document(&page)? {
        return Ok(());
    }
    let mut table = Table::new(&["POLICY", "?>GENERATION", "TEAM", "??>PRIORITY", ">TABLES", ">PUBLISHED", "?APPLIED"]);
    for row in &page.items {
        let all: u32 = row.phases.values().sum();
        let committed = row.phases.get(&Phase::Committed).copied().unwrap_or(0);
        table.row(&[
            &row.name.0,
            &row.generation,
            &row.owner,
            &row.priority,
            &output::number(all.into()),
            &output::number(committed.into()),
            &output::time(row.applied_at),
        ]);
    }
    output::print(&table.limited(limit.map_or(LIST_LINES, |_| usize::MAX), "policies"))?;
    let filtered = !query(filter).is_empty();
    output::end_of_page(&page, "policies", filtered);
    if page.total == 0 && !filtered {
        output::suggest_first();
    }
    Ok(())
}

fn query(filter: &PolicyFilterArgs) -> Vec<(&'static str, String)> {
    given([("label", &filter.label), ("text", &filter.text)])
}
