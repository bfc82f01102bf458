//! Holds a later `copy` to the rules of an earlier one, and to the way in which that read the source.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_model::ids::TableName;
use skein_model::pages::Page;
use skein_model::plan::PlanSource;
use skein_model::source::{DescribedBy, LoadedPages, RecordFormat, SourceFormat};
use skein_policy::{Approval, Policy};
use skein_protocol::api::MigrationRow;

use crate::client::Client;
use crate::local::advice;
use crate::local::node::plan_afresh;
use crate::local::source::list_paths;
use crate::local::state::{LedgerFolder, RecordedSettings, Settings, are_nested, is_within};
use crate::local::tables::{is_published, planned_sources};
use crate::output;

/// The refusal to update a published table with other rules or options than those of its copy.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct OtherRules(String);

/// Refuses unless the published ones among `rows` were copied with the rules in `settings`.
pub(super) fn check_rules(
    recorded: &RecordedSettings,
    rows: &[MigrationRow],
    policy: &Policy,
    settings: &Settings,
    is_anew: bool,
) -> Result<()> {
    let Some(row) = rows.iter().find(|row| is_published(row) && recorded.has_other_rules(row, settings)) else {
        return Ok(());
    };
    let target = &row.target;
    let next = if is_anew {
        advice::anew(true).to_owned()
    } else if recorded.tables.get(&row.id).is_some_and(|table| table.settings.is_unknown()) {
        "the ledger has no record of them. Apply a policy `copy` with these rules that selects the table (`skein apply --ledger`) \
         and repeat this command, or add --anew to copy it from the beginning"
            .to_owned()
    } else if keeps_target(policy, row) {
        "pass the same --policy as then, or add --anew to copy it from the beginning".to_owned()
    } else {
        format!(
            "to keep {target} and publish another table, add --state with a new folder. --anew would remove {target}"
        )
    };
    bail!(OtherRules(format!("{target} was published with other rules\nnext: {next}")))
}

pub(super) fn keeps_target(policy: &Policy, row: &MigrationRow) -> bool {
    policy.spec.target.name.render(&row.dataset) == row.target
}

/// Gives a policy without a limit for removals that of the earlier command, if that is below the default. A forgotten `--policy` must
/// not lift it.
pub(super) fn keep_removal_limit(recorded: &RecordedSettings, policy: &mut Policy) {
    if let Some(limit) = recorded.policy.as_ref().and_then(|earlier| earlier.spec.approval.max_removed_percent)
        && limit < Approval::default().removal_limit()
    {
        policy.spec.approval.max_removed_percent.get_or_insert(limit);
    }
}

/// Keeps the detection by folders for a target that began with it, because its tables have their names from it. Also keeps the
/// excluded files, so that a forgotten flag does not add their rows.
pub(in crate::local) fn keep_layout(ledger: &LedgerFolder, connection: &mut Value, is_told: bool) -> Result<()> {
    if connection["kind"] != "hive-files" {
        return Ok(());
    }
    let earlier = &ledger.connections()?["legacy"];
    if earlier["detectLayout"] == true {
        connection["detectLayout"] = Value::Bool(true);
        if !is_told {
            connection["layout"] = Value::Null;
        }
    }
    let given = connection.get("excludeFiles").and_then(Value::as_array).cloned().unwrap_or_default();
    // An empty pattern ends those before it.
    let all: Vec<&str> =
        earlier["excludeFiles"].as_array().into_iter().flatten().chain(&given).filter_map(Value::as_str).collect();
    let patterns: BTreeSet<&str> = all.iter().copied().rev().take_while(|pattern| !pattern.is_empty()).collect();
    if !all.is_empty() {
        connection["excludeFiles"] = json!(patterns);
    }
    Ok(())
}

/// Refuses to copy the files of a `published` table again under another name. That would happen if a new file made the table's
/// folder look like a database, or the reverse.
pub(super) fn check_layout(
    source: &str,
    published: &BTreeMap<&TableName, &String>,
    connection: &Value,
    policy: &Policy,
) -> Result<()> {
    if published.is_empty() || connection["layout"] != "auto" {
        return Ok(());
    }
    let listed = list_paths(connection)?;
    for (table, path) in published.iter().filter(|(table, _)| !listed.contains_key(**table)) {
        let again = listed.iter().filter(|(name, other)| policy.spec.source.selects(name) && are_nested(path, other));
        let again = output::some_of(again.map(|(name, _)| name));
        if !again.is_empty() {
            let layout = if is_within(source, path) { "table" } else { "database (or warehouse)" };
            bail!(
                "the files of the published table {table} now look like {again}, so their rows would be in the target twice\n\
                 next: add --layout {layout} to read the folder as before, or run `skein rollback {table}` and copy again"
            );
        }
    }
    Ok(())
}

/// Refuses other settings for text files that are copied already: a round reads only the files that have changed.
pub(super) fn check_reading(
    client: &Client,
    published: &[MigrationRow],
    connections: &Value,
    policy: &Policy,
) -> Result<()> {
    let changed = read_otherwise(client, published, connections, policy)?;
    if !changed.is_empty() {
        bail!(OtherRules(format!(
            "the published rows of {} were read with another encoding, header or other setting\nnext: pass the same --description, --header and --policy as then, or {}",
            output::some_of(&changed),
            advice::anew(false)
        )));
    }
    Ok(())
}

/// The `published` tables whose text files would be read in another way now, or whose policy no longer excludes some files.
pub(in crate::local) fn read_otherwise(
    client: &Client,
    published: &[MigrationRow],
    connections: &Value,
    policy: &Policy,
) -> Result<Vec<String>> {
    let has_flags = ["description", "csvHeader", "csv"].iter().any(|key| !connections["legacy"][key].is_null());
    let mut before = BTreeMap::new();
    let mut changed = Vec::new();
    // A round that is still stopped hides the table's sources, and may have no plan.
    for row in published.iter().filter(|row| row.phase == Phase::Committed) {
        for source in planned_sources(&client.part_of(row.id, "plan")?) {
            let reading = policy.spec.source.reading_of(&source.dataset);
            if source.reading.exclude_files.iter().any(|pattern| !reading.exclude_files.contains(pattern)) {
                changed.push(source.dataset.to_string());
            } else if is_text(&source.format) && (has_flags || reading.encoding.is_some() || had_settings(&source)) {
                before.insert(source.dataset.clone(), with_files(client, source)?);
            }
        }
    }
    if before.is_empty() {
        return Ok(changed);
    }
    for now in plan_afresh(connections, policy, &[("pages", "true")])?.iter().flat_map(planned_sources) {
        if before.get(&now.dataset).is_some_and(|before| is_read_otherwise(before, &now)) {
            changed.push(now.dataset.to_string());
        }
    }
    Ok(changed)
}

/// Loads the pages of a stored plan's table.
fn with_files(client: &Client, mut source: PlanSource) -> Result<PlanSource> {
    let mut pages = LoadedPages::new();
    for name in source.files.missing_pages() {
        let stored = client.get_text(&format!("/v1/blobs/{}", name.hash()), &[])?;
        let page = Page::from_stored(stored.as_bytes()).context("a page of the earlier plan cannot be read")?;
        pages.insert(page.reference(), Arc::new(page.parse()?));
    }
    source.files.load(&pages).map_err(anyhow::Error::msg)?;
    Ok(source)
}

fn is_text(format: &SourceFormat) -> bool {
    use SourceFormat as F;
    !matches!(format.base(), F::Parquet(_) | F::Orc(_) | F::Avro(_) | F::Delta(_) | F::Iceberg(_))
}

fn had_settings(source: &PlanSource) -> bool {
    let lacks_header = match &source.format {
        SourceFormat::Plain(format) => format.csv.as_ref().is_some_and(|dialect| !dialect.header),
        _ => false,
    };
    lacks_header || source.described_by == DescribedBy::Description || source.reading.encoding.is_some()
}

fn is_read_otherwise(before: &PlanSource, now: &PlanSource) -> bool {
    let positions: BTreeMap<_, u32> = before.files.iter().map(|file| file.id()).zip(0..).collect();
    // A blank file has no format of its own.
    let mut files = now.files.iter().zip(0..).filter(|(file, _)| file.rows != Some(0));
    before.reading.encoding != now.reading.encoding
        || files.any(|(file, position)| {
            positions
                .get(&file.id())
                .is_some_and(|earlier| as_set(before.format_of(*earlier)) != as_set(now.format_of(position)))
        })
}

/// A format without the check that no setting chooses: a fresh plan has it, and a table of an earlier release does not.
fn as_set(format: &SourceFormat) -> SourceFormat {
    use SourceFormat as F;
    let mut format = format.clone();
    match &mut format {
        F::Extended(extended) => extended.base = as_set(&extended.base),
        F::Text(text) | F::SequenceFile(RecordFormat::Text(text)) | F::RcFile(RecordFormat::Text(text)) => {
            text.needs_version = false;
        }
        // A later file can make JSON text of a column, and the round asks about that.
        F::Plain(plain) => plain.json_text.clear(),
        _ => {}
    }
    format
}
