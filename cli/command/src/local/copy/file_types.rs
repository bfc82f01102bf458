//! `--file-types`: offers it before UTC timestamps are copied, and finds the tables for which it makes no difference.

use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal;
use std::path::Path;

use anyhow::Result;
use serde_json::{Value, json};
use skein_model::ids::TableName;
use skein_model::plan::{Plan, PlanSource};
use skein_policy::Policy;
use skein_protocol::api::PlanLine;
use skein_terminal::Stream;

use super::result::plan_of;
use crate::client::Client;
use crate::input::confirm;
use crate::local::{plan_afresh, understood};
use crate::output::{self, Format, note};
use crate::progress::Progress;

const TEXT_ENDINGS: [&str; 5] = ["csv", "tsv", "json", "jsonl", "ndjson"];

/// Whether a local source is a CSV or JSON file, or a folder with nothing else. Text has no types to keep, and is slow to plan an extra time.
pub(super) fn is_only_text(source: &Path) -> bool {
    let is_text = |path: &Path| {
        path.is_file() && path.extension().is_some_and(|ending| TEXT_ENDINGS.iter().any(|text| ending == *text))
    };
    is_text(source)
        || source.read_dir().is_ok_and(|mut entries| entries.all(|entry| entry.is_ok_and(|file| is_text(&file.path()))))
}

/// Offers the flag if a table that is not published yet would lose a time zone. Returns whether a person has accepted.
pub(super) fn offer(client: &Client, document: &str, policy: &Policy, format: Format) -> Result<bool> {
    if policy.spec.source.read.iter().any(|rule| rule.file_types.is_some()) {
        return Ok(false);
    }
    let tables = losing_zones(client, document)?;
    if tables.is_empty() {
        return Ok(false);
    }
    if format != Format::Table || !std::io::stdin().is_terminal() || !Stream::Err.is_terminal() {
        // Some tables may be published by the time this is read.
        note!("note: UTC timestamps will lose their time zone; --file-types --anew keeps it.");
        return Ok(false);
    }
    let question = format!(
        "The UTC timestamps of {} will lose their time zone. Keep the files' own types instead (--file-types)?",
        output::some_of(&tables)
    );
    let is_accepted = confirm(&question, false)?;
    if is_accepted {
        note!("Add --file-types when you copy or compare these tables again.");
    }
    Ok(is_accepted)
}

/// Reads only a few files of each table. The copy itself still warns about a column that only other files have.
fn losing_zones(client: &Client, document: &str) -> Result<Vec<String>> {
    let mut progress = Progress::new();
    let mut tables = Vec::new();
    let mut planned = 0;
    let mut selected = 0;
    let outcome = client.stream_policy("/v1/plan", &[("sample", "true")], document, |line: PlanLine| {
        if let PlanLine::Selected { datasets, .. } = &line {
            selected = u64::from(*datasets);
        } else if let PlanLine::Dataset(one) = &line {
            planned += 1;
            progress.show_share(planned, selected, &format!("checked the types of {planned} of {selected} tables"));
            let losing = plan_of(one).filter(|plan| plan.notes.kinds().any(understood::drops_zone));
            tables.extend(losing.map(|plan| plan.source.dataset.to_string()));
        }
        Ok(())
    });
    progress.end("");
    tables.sort();
    outcome.map(|()| tables)
}

/// The policy `document` with `fileTypes` set for all tables.
pub(super) fn set(document: &str, is_on: bool) -> Result<String> {
    let mut document: Value = serde_json::from_str(document)?;
    let read = &mut document["spec"]["source"]["read"];
    // The first rule that sets a key counts.
    let mut rules = vec![json!({ "datasets": ["*.*"], "fileTypes": is_on })];
    rules.extend(read.as_array().into_iter().flatten().cloned());
    *read = Value::Array(rules);
    Ok(document.to_string())
}

/// The tables that are read and written alike with and without the flag. A table that cannot be planned is not among them.
pub(super) fn unaffected(connections: &Value, document: &str) -> Result<BTreeSet<TableName>> {
    let without = plan_afresh(connections, &set(document, false)?)?;
    let without: BTreeMap<_, _> = without.iter().filter_map(plan_of).map(|plan| (&plan.source.dataset, plan)).collect();
    let with = plan_afresh(connections, &set(document, true)?)?;
    let is_unaffected = |plan: &&Plan| without.get(&plan.source.dataset).is_some_and(|other| are_alike(plan, other));
    Ok(with.iter().filter_map(plan_of).filter(is_unaffected).map(|plan| plan.source.dataset.clone()).collect())
}

fn are_alike(one: &Plan, other: &Plan) -> bool {
    one.target.columns == other.target.columns
        && one.sources().iter().map(reading).eq(other.sources().iter().map(reading))
}

fn reading(source: &PlanSource) -> impl PartialEq + use<'_> {
    (&source.columns, &source.format, &source.other_formats)
}
