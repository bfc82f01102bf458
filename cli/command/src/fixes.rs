//! Finds the agent's fix for a table, and the accepted fixes that a policy file lacks.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail};
use skein_ledger::proposals::{ProposalEffect, ProposalKind, ProposalState};
use skein_policy::{Draft, Policy, PolicyChange, PolicyEdit, Revision};
use skein_protocol::api::{ProposalDetail, ProposalRow};

use crate::client::{Client, is_table};
use crate::files;
use crate::input::{again, confirm};
use crate::output::{self, note, one_line};

/// The agent begins its work a moment after a table has stopped.
const PATIENCE: Duration = Duration::from_secs(20);
const INTERVAL: Duration = Duration::from_millis(100);

pub(crate) fn get(client: &Client, number: u64) -> Result<ProposalDetail> {
    client.get(&format!("/v1/proposals/{number}"), &[])
}

fn of_policy(client: &Client, policy: &str) -> Result<Vec<ProposalRow>> {
    client.get("/v1/proposals", &[("policy", policy.to_owned()), ("all", "true".to_owned())])
}

/// The proposal that `word` names: by its number, or by its stuck table or its policy.
pub(crate) fn number_of(client: &Client, word: &str) -> Result<u64> {
    match word.parse() {
        Ok(number) => Ok(number),
        Err(_) => Ok(of_subject(client, word)?.number),
    }
}

/// The same for an acceptance. A caller who has not seen the proposal may accept only a lossless one by a name.
pub(crate) fn number_to_accept(client: &Client, word: &str, is_unasked: bool) -> Result<u64> {
    if !is_unasked || word.parse::<u64>().is_ok() {
        return number_of(client, word);
    }
    let ProposalRow { number, effect, .. } = of_subject(client, word)?;
    if effect != Some(ProposalEffect::Lossless) {
        bail!(
            "the proposal for {word} is not lossless ({})\nnext: read it with `skein proposals show {number}`, and accept it by \
             that number",
            ProposalEffect::label(effect)
        );
    }
    Ok(number)
}

fn of_subject(client: &Client, word: &str) -> Result<ProposalRow> {
    let table = is_table(word).then(|| client.migration(word));
    let table = table.transpose()?.map(|detail| detail.row);
    let policy = match &table {
        Some(row) => row.policy.0.as_str(),
        None => client.require_policy(word).map(|()| word)?,
    };
    let may_get_one = table.as_ref().is_some_and(|row| row.phase.is_stopped() && row.follow.is_none());
    let began = Instant::now();
    loop {
        let mut rows = of_policy(client, policy)?;
        rows.retain(|row| match &table {
            Some(table) => {
                let is_current = matches!(row.state, ProposalState::Open | ProposalState::Answered);
                is_current && row.kind == ProposalKind::Stuck && row.tables.contains(&table.dataset)
            }
            None => row.state == ProposalState::Open,
        });
        match rows.len() {
            0 if may_get_one && began.elapsed() < PATIENCE => std::thread::sleep(INTERVAL),
            0 => bail!("no proposal waits for {word}\nnext: `skein proposals --all` also lists the accepted ones"),
            1 => return Ok(rows.remove(0)),
            several => bail!("{several} proposals wait for {word}\nnext: name one of the numbers in `skein proposals`"),
        }
    }
}

/// Writes a change into a file, and returns the diff.
pub(crate) fn patch(detail: &ProposalDetail, file: &Path) -> Result<String> {
    let (ProposalRow { number, policy, .. }, name) = (&detail.row, file.display());
    let change = detail.body.change.as_ref().with_context(|| format!("proposal {number} has no change"))?;
    let text = String::from_utf8(files::read(file)?)
        .map_err(|_| anyhow!("{name} is not UTF-8\nnext: save it as UTF-8, or copy the diff by hand"))?;
    let changed = change.apply(&text).map_err(|errors| {
        anyhow!("with the change, {name} has an error: {}\nnext: copy the diff by hand", errors[0])
    })?;
    if changed.policy.metadata.name != *policy {
        bail!("{name} is the policy {}, and proposal {number} is about {policy}", changed.policy.metadata.name);
    }
    if !changed.keeps_layout {
        bail!("the change reaches a YAML anchor of {name}, whose comments would be lost\nnext: make it by hand");
    }
    files::write(file, &changed.text)?;
    output::tell(&format!("{name} is {}\n", if changed.diff.is_empty() { "up to date" } else { "changed" }));
    Ok(changed.diff)
}

/// An accepted proposal that applying a file would undo.
pub(crate) struct LackingFix(ProposalDetail);

/// Warns of the accepted proposals that are in the applied policy and not in `document`, and returns them.
pub(crate) fn warn_of_lacking(client: &Client, document: &str, file: &Path) -> Vec<LackingFix> {
    let lacking = lacking(client, document).unwrap_or_else(|error| {
        note!("warning: it is not known whether the file has the accepted fixes: {}", output::causes(&error));
        Vec::new()
    });
    for LackingFix(ProposalDetail { row, .. }) in &lacking {
        let warning = format!(
            "{} lacks the accepted proposal {}, so applying it undoes this change: {}",
            again(file),
            row.number,
            one_line(&row.summary)
        );
        output::tell(&output::hanging("warning: ", &warning));
    }
    lacking
}

fn lacking(client: &Client, document: &str) -> Result<Vec<LackingFix>> {
    // The node reports an invalid policy.
    let Ok(own) = skein_policy::parse(document) else { return Ok(Vec::new()) };
    let name = &own.metadata.name.0;
    let mut accepted = of_policy(client, name)?;
    accepted.retain(|row| row.state == ProposalState::Accepted);
    if accepted.is_empty() {
        return Ok(Vec::new());
    }
    let applied = client.policy(name)?;
    // The newest version may wait for its approval, while the one in force still has the fix.
    let is_pending = applied.pending.is_some();
    let applied: Policy = serde_json::from_value(applied.document)?;
    let applied_text = Draft::of(&applied)?.write();
    let mut lacking = Vec::new();
    // The oldest comes first, because a later change may build on it.
    for row in accepted.iter().rev() {
        let detail = get(client, row.number)?;
        let Some(change) = &detail.body.change else { continue };
        if (is_pending || is_in(change, row, &applied, &applied_text) == Some(true))
            && is_in(change, row, &own, document) == Some(false)
        {
            lacking.push(LackingFix(detail));
        }
    }
    Ok(lacking)
}

/// Whether a `policy`, whose document is `text`, already treats the proposal's tables as the `change` would. `None` if the change
/// does not fit it.
fn is_in(change: &PolicyChange, row: &ProposalRow, policy: &Policy, text: &str) -> Option<bool> {
    let mut changed = change.apply(text).ok()?.policy;
    let filter = policy.spec.filter.as_ref().map(ToString::to_string).unwrap_or_default();
    // A filter is added again each time that its edit is applied.
    if change.edits.iter().all(|edit| !matches!(edit, PolicyEdit::Filter { sql } if !filter.contains(sql))) {
        changed.spec.filter.clone_from(&policy.spec.filter);
    }
    let revision = Revision::of(policy.clone(), changed);
    Some(row.tables.iter().all(|table| !policy.spec.source.selects(table) || revision.leaves(table)))
}

impl LackingFix {
    /// Suggests the command that writes the fix into `file`.
    pub(crate) fn suggest(&self, file: &Path) {
        let number = self.0.row.number.to_string();
        output::next("keep the fix: write it into the file", &["proposals", "patch", &number, &again(file)]);
    }

    /// Asks a person whether to write the fix into `file`, and does so.
    pub(crate) fn offer(&self, file: &Path) -> Result<()> {
        if confirm(&format!("write proposal {} into {}?", self.0.row.number, file.display()), false)? {
            output::patch(&patch(&self.0, file)?)?;
        }
        Ok(())
    }
}
