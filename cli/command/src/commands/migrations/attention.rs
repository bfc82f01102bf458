//! What needs a person, why, and the command that leads there: the end of `status` and `wait`.

use anyhow::Result;
use skein_ledger::Phase;
use skein_protocol::api::{CauseRow, FacetName, Facets, MigrationDetail, Status};

use crate::client::Client;
use crate::commands::warnings;
use crate::output::{self, counted, note};

/// Causes that are told for each phase; the commands list the others.
const SHOWN_CAUSES: usize = 3;

/// Tells what stands still among the migrations of `status`, the worst first; false if nothing does.
pub(crate) fn tell(client: &Client, status: &Status, policy: Option<&str>) -> bool {
    let count = |phase| status.phases.get(&phase).copied().map_or(0, u64::from);
    let scope = Scope { client, policy };
    let mut told = false;
    for phase in [Phase::Quarantined, Phase::Paused, Phase::Approval].into_iter().filter(|phase| count(*phase) > 0) {
        output::tell("\n");
        let outcome = match phase {
            Phase::Quarantined => scope.quarantined(),
            Phase::Paused => scope.paused(),
            _ => {
                note!("{} for an approval", counted(count(phase), "plan waits", "plans wait"));
                output::next_within(policy, "review what waits", &["approvals"]);
                Ok(())
            }
        };
        // The exit code is that of the status, which was answered.
        if let Err(error) = outcome {
            note!("{} {phase}; the causes cannot be read: {error:#}", count(phase));
        }
        told = true;
    }
    if status.lacking_rows > 0 {
        output::tell("\n");
        if let Err(error) = scope.missing_rows() {
            note!("the tables that lack rows cannot be listed: {error:#}");
        }
        told = true;
    }
    told
}

/// All migrations, or those of one policy.
struct Scope<'a> {
    client: &'a Client,
    policy: Option<&'a str>,
}

impl Scope<'_> {
    fn query(&self, more: &[(&'static str, &str)]) -> Vec<(&'static str, String)> {
        let policy = self.policy.map(|policy| ("policy", policy));
        more.iter().copied().chain(policy).map(|(key, value)| (key, value.to_owned())).collect()
    }

    fn missing_rows(&self) -> Result<()> {
        let query = self.query(&[("state", "attention"), ("stage", "handed-over,retired")]);
        let rows = self.client.migrations(&query, u32::MAX)?.items;
        output::tell(&warnings::missing_rows(&rows));
        if let Some(row) = rows.iter().find(|row| row.missing_rows().is_some()) {
            let purpose = format!("copy the late writes of {}", output::one_line(&row.dataset.to_string()));
            output::next(&purpose, &["sync", &row.id.to_string(), "--late"]);
        }
        Ok(())
    }

    fn quarantined(&self) -> Result<()> {
        let causes: Vec<CauseRow> = self.client.get("/v1/quarantine/causes", &self.query(&[]))?;
        for cause in causes.iter().take(SHOWN_CAUSES) {
            note!("{} quarantined with {}", output::number(cause.count.into()), cause.code);
            output::tell(&output::explained(&cause.example, true));
            output::next_within(
                self.policy,
                "see the tables with this cause",
                &["quarantine", "list", "--cause", &cause.key],
            );
        }
        if causes.len() > SHOWN_CAUSES {
            output::next_within(self.policy, &format!("see all {} causes", causes.len()), &["quarantine", "causes"]);
        }
        Ok(())
    }

    fn paused(&self) -> Result<()> {
        let paused = ("phase", Phase::Paused.as_str());
        let facets: Facets = self.client.get("/v1/migrations/facets", &self.query(&[paused]))?;
        let codes = facets.facets.iter().filter(|facet| facet.name == FacetName::Code).flat_map(|facet| &facet.values);
        let mut told = 0;
        for code in codes.filter(|code| code.count > 0).take(SHOWN_CAUSES) {
            let page = self.client.migrations(&self.query(&[paused, ("code", &code.value)]), 1)?;
            // It may have gone on meanwhile.
            let Some(row) = page.items.first() else { continue };
            let id = row.id.to_string();
            let detail: MigrationDetail = self.client.get(&format!("/v1/migrations/{id}"), &[])?;
            note!("{} paused with {}", output::number(code.count), code.value);
            output::tell(&detail.problem.map(|problem| output::explained(&problem, true)).unwrap_or_default());
            output::next(&format!("look at {}", output::one_line(&row.dataset.to_string())), &["show", &id]);
            told += 1;
        }
        if facets.total > told {
            output::next_within(
                self.policy,
                &format!("see all {} that are paused", facets.total),
                &["list", "--phase", paused.1],
            );
        }
        Ok(())
    }
}
