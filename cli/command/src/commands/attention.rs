//! The failures that `status` and `wait` print below their verdict.

use anyhow::Result;
use itertools::Itertools;
use skein_ledger::Phase;
use skein_model::problem::Code;
use skein_protocol::api::{CauseRow, FacetName, Facets, MigrationRow, Page, QuarantineRow, Status};
use skein_protocol::programme::InboxItem;

use crate::client::Client;
use crate::next_step;
use crate::output::{self, note, warnings};

/// Causes that are explained for each phase.
const SHOWN_CAUSES: usize = 3;
/// Tables that are named for each cause.
const NAMED: u32 = 3;

/// Explains which of the tables of `status` have stopped or lack rows.
pub(crate) fn tell(client: &Client, status: &Status, policy: Option<&str>) {
    // The exit code is that of the status, which was answered.
    if let Err(error) = (Scope { client, policy }).tell(status) {
        note!("warning: the tables that need attention cannot be read: {error:#}");
    }
}

/// Warns of the published tables that still lack their policy's new rules, such as a mask.
pub(crate) fn tell_old_rules(client: &Client, policy: &str) {
    match with_old_rules(client, policy) {
        Ok(rows) => output::tell(&warnings::old_rules(rows)),
        Err(error) => note!("warning: it is not known whether every table has the policy's rules: {error:#}"),
    }
}

/// The published tables that lack their policy's present rules.
pub(crate) fn with_old_rules(client: &Client, policy: &str) -> Result<Vec<MigrationRow>> {
    let detail = client.policy(policy)?;
    if detail.row.generation.0 == 1 {
        return Ok(Vec::new());
    }
    let mut rows = client.all_migrations(&[("policy", policy.to_owned())])?;
    rows.retain(|row| row.old_rules.is_some());
    Ok(rows)
}

/// All migrations, or those of one policy.
struct Scope<'a> {
    client: &'a Client,
    policy: Option<&'a str>,
}

impl Scope<'_> {
    fn tell(&self, status: &Status) -> Result<()> {
        let has = |phase| status.phases.get(&phase).is_some_and(|count| *count > 0);
        if status.lacking_rows + status.lacking_partitions > 0 {
            let query = self.query(&[("state", "attention"), ("stage", "handed-over,retired")]);
            let rows = self.client.all_migrations(&query)?;
            output::tell(&format!("\n{}", output::fitted_lines(&warnings::missing_rows(&rows))));
        }
        if has(Phase::Quarantined) {
            self.quarantined()?;
        }
        if has(Phase::Paused) {
            self.paused()?;
        }
        Ok(())
    }

    fn query(&self, more: &[(&'static str, &str)]) -> Vec<(&'static str, String)> {
        let policy = self.policy.map(|policy| ("policy", policy));
        more.iter().copied().chain(policy).map(|(key, value)| (key, value.to_owned())).collect()
    }

    fn quarantined(&self) -> Result<()> {
        let causes: Vec<CauseRow> = self.client.get("/v1/quarantine/causes", &self.query(&[]))?;
        for cause in causes.iter().take(SHOWN_CAUSES) {
            let page: Page<QuarantineRow> =
                self.client.pages("/v1/quarantine", &self.query(&[("cause", &cause.key)]), NAMED)?;
            self.explain(&Vec::from_iter(page.items.into_iter().map(|one| one.row)), page.total)?;
        }
        if causes.len() > SHOWN_CAUSES {
            note!("\n`skein quarantine causes` lists all {} causes", causes.len());
        }
        Ok(())
    }

    fn paused(&self) -> Result<()> {
        let paused = ("phase", Phase::Paused.as_str());
        let facets: Facets = self.client.get("/v1/migrations/facets", &self.query(&[paused]))?;
        let codes = facets.facets.iter().filter(|facet| facet.name == FacetName::Code).flat_map(|facet| &facet.values);
        let mut told = 0;
        for code in codes.filter(|code| code.count > 0).take(SHOWN_CAUSES) {
            told += code.count;
            if code.value == Code::LossNotAccepted.as_str() {
                let mut items: Vec<InboxItem> = self.client.get("/v1/inbox", &[])?;
                items.retain(|item| self.policy.is_none_or(|policy| item.policy.0 == policy));
                output::tell(&output::losses_of_policies(&items));
                continue;
            }
            let page = self.client.migrations(&self.query(&[paused, ("code", &code.value)]), NAMED)?;
            let is_warned_of =
                |row: &MigrationRow| row.problem == Some(Code::LateWrite) && row.missing_rows().is_some();
            if page.total > u64::from(NAMED) || !page.items.iter().all(is_warned_of) {
                self.explain(&page.items, page.total)?;
            }
        }
        if facets.total > told {
            note!("\n`skein list --phase paused` lists all {} paused tables", facets.total);
        }
        Ok(())
    }

    /// Explains the problem of `total` tables by the first of them. They may have gone on meanwhile.
    fn explain(&self, first: &[MigrationRow], total: u64) -> Result<()> {
        let Some(row) = first.first() else { return Ok(()) };
        let detail = self.client.migration(row.id)?;
        let Some(problem) = &detail.problem else { return Ok(()) };
        let mut names = first.iter().map(|row| &row.dataset).join(", ");
        if total > first.len() as u64 {
            names += &format!(" and {} more", output::number(total - first.len() as u64));
        }
        note!("\n{} {} with {}: {names}", output::number(total), row.phase.label(), problem.code);
        output::tell(&output::explained(&next_step::with_fix(problem, detail.next.as_ref()), total > 1));
        Ok(())
    }
}
