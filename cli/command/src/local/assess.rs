//! `assess`: the size and readiness of a warehouse, by a running node or by one of its own.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde_json::json;
use skein_model::ids::{ConnectionName, TableName};
use skein_protocol::assess::{AssessProgress, AssessRequest, Assessment, TableGroup, TableStatus};

use super::connections::{absolute, legacy};
use super::{OwnNode, scratch, write};
use crate::args::AssessArgs;
use crate::client::Client;
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, Table, bytes, counted, note, number};
use crate::progress::Progress;

const INTERVAL: Duration = Duration::from_millis(100);
/// Rows of each list. CSV and JSON have all.
const LISTED: usize = 10;

pub(crate) fn run(client: impl Fn() -> Result<Client>, arguments: &AssessArgs, format: Format) -> Result<Exit> {
    let AssessArgs { source, reading, .. } = arguments;
    if let Some(folder) =
        arguments.waves.as_ref().filter(|folder| folder.read_dir().is_ok_and(|mut all| all.next().is_some()))
    {
        bail!(
            "{} is not empty, and earlier policies would select tables twice\nnext: name a new folder",
            folder.display()
        );
    }
    if source.contains(['/', '.']) {
        let (folder, connections) = (scratch()?, json!({ "legacy": legacy(&absolute(source)?, reading)? }));
        return assess(&OwnNode::start(folder.path(), &connections)?.client, "legacy", arguments, format);
    }
    if reading.describes_folders()
        || reading.header.is_some()
        || reading.subfolders
        || !reading.root.is_empty()
        || !reading.storage.is_empty()
    {
        bail!(
            "--layout, --folder-columns, --header, --subfolders, --description, --root and --storage are for a path, and {source} is taken for a connection\nnext: write ./{source} for a folder"
        );
    }
    client().and_then(|client| assess(&client, source, arguments, format)).map_err(|error| {
        if Path::new(source).is_dir() {
            error.context(format!("{source} is taken for a connection; write ./{source} for the folder"))
        } else {
            error
        }
    })
}

/// Starts an assessment, and shows its progress until it has a result.
pub(crate) fn await_result(client: &Client, connection: &str, request: &AssessRequest) -> Result<Assessment> {
    let path = format!("/v1/connections/{connection}/assessment");
    let mut seen: AssessProgress = client.post(&path, request)?;
    let mut progress = Progress::new();
    while !seen.is_done {
        let step = if seen.inspected == seen.tables { "; measuring samples" } else { "" };
        progress.show_share(
            seen.inspected,
            seen.tables,
            &format!("inspected {} of {} tables{step}", number(seen.inspected), number(seen.tables)),
        );
        std::thread::sleep(INTERVAL);
        seen = client.get(&path, &[])?;
    }
    progress.end("");
    client.get(&format!("{path}.json"), &[])
}

fn assess(client: &Client, connection: &str, arguments: &AssessArgs, format: Format) -> Result<Exit> {
    let path = format!("/v1/connections/{connection}/assessment");
    let target = arguments.target.clone().map(ConnectionName);
    let request = AssessRequest { include: arguments.reading.include.clone(), team: arguments.team.clone(), target };
    let assessment = await_result(client, connection, &request)?;
    if let Some(file) = &arguments.html {
        write(file, &client.get_text(&format!("{path}.html"), &[])?)?;
    }
    if let Some(folder) = &arguments.waves {
        std::fs::create_dir_all(folder).with_context(|| format!("{} cannot be made", folder.display()))?;
        for policy in assessment.waves.iter().flat_map(|wave| &wave.policies) {
            write(&folder.join(policy.name.replace('/', "-") + ".yaml"), &policy.document)?;
        }
    }
    if format == Format::Csv {
        output::csv(&client.get_text(&format!("{path}.csv"), &[])?)?;
    } else if !output::document(format, &assessment)? {
        output::print(&render(&assessment))?;
        if arguments.waves.is_none() {
            note!(
                "\nnext: --waves FOLDER writes the policies, --html FILE a page with charts, and -o csv lists every table"
            );
        }
    }
    Ok(Exit::Success)
}

fn render(assessment: &Assessment) -> String {
    let totals = &assessment.totals;
    let statuses = totals.statuses.iter().map(|(status, count)| format!("{}: {}", status.label(), number(*count)));
    let mut text = output::fitted_lines(&format!(
        "{}, {} in {} ({} small) and {}\n{}\n",
        output::bold(&counted(totals.tables, "table", "tables")),
        bytes(totals.bytes),
        counted(totals.files, "file", "files"),
        number(totals.small_files),
        counted(totals.partitions, "partition", "partitions"),
        statuses.collect::<Vec<_>>().join(", ")
    ));
    if totals.adoptable_bytes > 0 {
        text += &output::fitted(&format!("`strategy: adopt` would not copy {}\n", bytes(totals.adoptable_bytes)));
    }
    let has_owners = assessment.tables.iter().any(|table| table.owner.is_some());
    for (name, all) in [
        ("DATABASE", &assessment.databases[..]),
        ("OWNER", if has_owners { &assessment.owners } else { &[] }),
        ("FORMAT", &assessment.formats),
    ] {
        text += &groups(name, all);
    }
    let names = |names: &[TableName]| output::some_of(&names.iter().map(ToString::to_string).collect::<Vec<_>>());
    for cause in assessment.causes.iter().take(LISTED) {
        let more = if cause.count > cause.tables.len() as u64 { ", …" } else { "" };
        let head = format!(
            "\n{}, {}: {} ({}{more})\n",
            cause.status.label(),
            cause.example.code,
            counted(cause.count, "table", "tables"),
            names(&cause.tables)
        );
        text += &(output::fitted(&head) + &output::explained(&cause.example, cause.count > 1));
    }
    text += &rest(assessment.causes.len());
    let omissions = assessment.omissions();
    if !omissions.is_empty() {
        text += "\n";
    }
    for (sentence, tables) in omissions.iter().take(LISTED) {
        text += &output::hanging("omitted: ", &output::one_line(&format!("{}: {sentence}", names(tables))));
    }
    text += &rest(omissions.len());
    text += &listed(&["STILL WRITTEN", "HOW OFTEN", "LAST WRITE"], &assessment.active(), |table| {
        vec![table.name.to_string(), table.frequency(), table.last_write_millis.map(output::time).unwrap_or_default()]
    });
    text += &listed(&["MOST SMALL FILES", ">SMALL FILES", ">MEAN FILE"], &assessment.fragmented(), |table| {
        vec![table.name.to_string(), number(table.small_files), bytes(table.bytes / table.files)]
    });
    text += &listed(&["VIEW", "~READS", ">AFTER WAVE"], &assessment.views(), |view| {
        vec![view.name.to_string(), names(&view.reads), view.wave.map(|wave| wave.to_string()).unwrap_or_default()]
    });
    text += &listed(&["WAVE", "~TABLES THAT ARE", ">TABLES", ">SIZE", "?>POLICIES"], &assessment.waves, |wave| {
        vec![
            wave.number.to_string(),
            wave.title.clone(),
            number(wave.tables),
            bytes(wave.bytes),
            wave.policies.len().to_string(),
        ]
    });
    if !assessment.readiness.is_empty() {
        text += &format!("\n{}", crate::commands::migrations::lifecycle::cutover::readiness(&assessment.readiness));
    }
    let Some(estimate) = &assessment.estimate else {
        return text + "\nThere is no estimate: no sample could be measured.\n";
    };
    let lines: String = estimate.lines().iter().map(|(name, value)| output::field(name, 24, value)).collect();
    format!("{text}\n{lines}{}\n", output::fitted(&estimate.basis()))
}

fn groups(name: &str, groups: &[TableGroup]) -> String {
    listed(
        &[name, ">TABLES", ">READY", "?>DECISION", "?>REFUSED", "??>PARTITIONS", "??>FILES", ">SIZE"],
        groups,
        |group| {
            let [ready, decision, refused, ..] = TableStatus::ALL.map(|status| group.count(status));
            let counts = [group.tables, ready, decision, refused, group.partitions, group.files].map(number);
            [group.name.clone()].into_iter().chain(counts).chain([bytes(group.bytes)]).collect()
        },
    )
}

fn listed<T>(heads: &[&str], rows: &[T], cells: impl Fn(&T) -> Vec<String>) -> String {
    let mut table = Table::new(heads);
    rows.iter().take(LISTED).for_each(|row| table.row(cells(row).into_iter().map(Into::into).collect()));
    if rows.is_empty() { String::new() } else { format!("\n{}{}", table.render(), rest(rows.len())) }
}

fn rest(rows: usize) -> String {
    if rows > LISTED { format!("and {} more\n", number((rows - LISTED) as u64)) } else { String::new() }
}
