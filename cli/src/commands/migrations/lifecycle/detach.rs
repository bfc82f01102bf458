//! `detach`: copies the files that adopted tables share with their sources.

use anyhow::Result;
use skein_protocol::api::HandoverRequest;

use super::super::act::refusals;
use super::{run_tasks, select};
use crate::args::{Choice, Format};
use crate::client::Client;
use crate::exit::Exit;
use crate::output::{self, note};

pub(crate) fn run(client: &Client, choice: &Choice, reason: &str, format: Format) -> Result<Exit> {
    let tables = select(client, choice, "adopted", |row| row.strategy.as_deref() == Some("adopt"))?;
    let outcome = run_tasks(client, "/v1/detach", tables, |migrations| HandoverRequest {
        migrations,
        reason: reason.to_owned(),
    })?;
    if !output::document(format, &serde_json::json!({ "tables": outcome.done, "refused": outcome.refused }))?
        && !outcome.done.is_empty()
    {
        note!(
            "detach: done for {}; earlier snapshots still read the sources' files",
            output::counted(outcome.done.len() as u64, "table", "tables")
        );
    }
    eprint!("{}", refusals(&outcome.refused));
    Ok(if outcome.refused.is_empty() { Exit::Success } else { Exit::Failure })
}
