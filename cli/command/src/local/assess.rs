//! `assess`: the size and readiness of a warehouse, by a running node or by one of its own.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde::de::DeserializeOwned;
use serde_json::json;
use skein_model::glob::DatabaseScope;
use skein_model::ids::ConnectionName;
use skein_model::shown::and_more;
use skein_protocol::api::ConnectionRow;
use skein_protocol::assess::{AssessProgress, AssessRequest, AssessedCause, Assessment, TableStatus, WavePolicy};

use super::address::{CatalogAddress, is_catalog};
use super::connections::absolute;
use super::node::OwnNode;
use super::source::legacy;
use super::{init, secrets};
use crate::args::{AssessArgs, Connection, SourceArgs};
use crate::client::{Client, sessions};
use crate::commands::consumers::usage;
use crate::files::{create_folder, write};
use crate::output::{self, Format, Table, Tone, bytes, counted, counted_as, note, number};
use crate::progress::Progress;

const INTERVAL: Duration = Duration::from_millis(100);
/// Rows of each ranking. CSV and JSON have all.
const LISTED: usize = 10;
/// The lines between the verdict and the next step. The causes get those that the other parts leave.
const BODY_LINES: usize = 30;
const OMISSION_LINES: usize = 5;
const USAGE_LINES: usize = 6;
const SHOWN_WAVES: usize = 4;

pub(crate) fn run(connection: &Connection, arguments: &AssessArgs) -> Result<()> {
    let AssessArgs { source, reading, .. } = arguments;
    if let Some(folder) =
        arguments.waves.as_ref().filter(|folder| folder.read_dir().is_ok_and(|mut all| all.next().is_some()))
    {
        bail!(
            "{} is not empty, and earlier policies would select tables twice\nnext: name a new folder",
            folder.display()
        );
    }
    let node = node_for(connection, arguments)?;
    let assessment = match &node {
        Some(_) if !arguments.usage.is_empty() => bail!(
            "a node orders the waves by its imported usage, so --usage is only for a path\n\
             next: run `skein usage import FILE --connection {} --name NAME`, and assess without --usage",
            output::one_line(source)
        ),
        Some(client) => assess(client, source, arguments)?,
        None => {
            let wanted = match reading.include.as_slice() {
                [] => DatabaseScope::Readable,
                patterns => DatabaseScope::Matching { include: patterns.to_vec(), exclude: Vec::new() },
            };
            let connections = json!({ "legacy": legacy(&absolute(source)?, reading, &wanted)? });
            let own = OwnNode::temporary(&connections, &[])?;
            for (number, file) in (1_u32..).zip(&arguments.usage) {
                usage::import(&own.client, "legacy", &import_name(number, file), file, &arguments.usage_reading)
                    .inspect_err(|_| note!("The usage in {} cannot be used.", file.display()))?;
            }
            assess(&own.client, "legacy", arguments)?
        }
    };
    if output::is_text() {
        suggest(&assessment, arguments, node.is_some())?;
    }
    Ok(())
}

/// A valid name for an import that shows its file. The number keeps files of the same name apart.
fn import_name(number: u32, file: &Path) -> String {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let name: String = name.chars().take(50).map(|c| if c.is_ascii_alphanumeric() { c } else { '-' }).collect();
    format!("{name}-{number}")
}

/// The running node, if the source is one of its connections. A connection has precedence over a folder of the same name.
fn node_for(connection: &Connection, arguments: &AssessArgs) -> Result<Option<Client>> {
    let source = &arguments.source;
    if source.contains(['/', '.'])
        || !path_options(&arguments.reading).is_empty()
        || !arguments.reading.storage.is_empty()
    {
        return Ok(None);
    }
    let connection = sessions::resolve(connection)?;
    let is_folder = Path::new(source).is_dir();
    if is_folder && !connection.has_token() {
        return Ok(None);
    }
    // A node that is down is an error, because it must not turn a script's connection into a folder.
    let name = output::one_line(source);
    let unclear = || match is_folder {
        true => format!("{name} may be a connection of the node; write ./{name} for the folder"),
        false => format!("there is no folder {name}, so it is taken for a connection"),
    };
    let client = Client::new(&connection).with_context(unclear)?;
    let known: Vec<ConnectionRow> = client.get("/v1/connections", &[]).with_context(unclear)?;
    Ok((!is_folder || known.iter().any(|row| row.name.0 == *source)).then_some(client))
}

/// The options that say how a path is read, as they are typed. Secrets are left out.
fn path_options(reading: &SourceArgs) -> Vec<String> {
    let storage = reading.storage.iter().filter(|(key, value)| !secrets::is_secret(key, value));
    [
        option("--description", &reading.description),
        option("--layout", &reading.layout),
        option("--folder-columns", &reading.folder_columns),
        option("--exclude-files", &reading.exclude_files),
        option("--header", reading.header),
        option("--separator", reading.separator),
        option("--quote", &reading.quote),
        option("--escape", &reading.escape),
        option("--skip-lines", reading.skip_lines),
        option("--null-text", &reading.null_text),
        option("--writer-time-zone", &reading.writer_time_zone),
        option("--hive-version", reading.hive_version),
        option("--root", &reading.root),
        option("--storage", storage.map(|(key, value)| format!("{key}={value}"))),
        Vec::from_iter(reading.subfolders.then(|| "--subfolders".to_owned())),
    ]
    .concat()
}

fn option(name: &str, values: impl IntoIterator<Item = impl ToString>) -> Vec<String> {
    values.into_iter().flat_map(|value| [name.to_owned(), value.to_string()]).collect()
}

/// Leads to a first plan, which needs a policy and a node.
fn suggest(assessment: &Assessment, arguments: &AssessArgs, has_node: bool) -> Result<()> {
    let AssessArgs { source, reading, .. } = arguments;
    let Some(first) = assessment.waves.iter().flat_map(|wave| &wave.policies).next() else {
        if assessment.totals.count(TableStatus::Selected) > 0 {
            output::next("see the tables that have a policy", &["status"]);
        }
        return Ok(());
    };
    let home = if has_node { PathBuf::new() } else { outside_of(source)? };
    let init = |more: Vec<String>| {
        let words = [
            vec!["init".to_owned()],
            option("--source", [source]),
            path_options(reading),
            option("--target", [home.join("lake").display()]),
            option("--dir", home.is_absolute().then(|| home.display())),
            more,
        ];
        words.concat()
    };
    let (purpose, words) = match arguments.waves.as_ref().map(|folder| policy_file(folder, first)) {
        // The policy depends on the target's catalog, which only `init` knows. The jobs already know a source's metastore.
        None if is_catalog(source) && arguments.usage.is_empty() => {
            let is_metastore =
                CatalogAddress::parse(source)?.is_some_and(|address| address.hive_connection().is_some());
            let more = [
                option("--catalog", is_metastore.then_some(source)),
                option("--include", &reading.include),
                option("--team", &arguments.team),
            ];
            (
                "set up a node; --target is where the new tables are stored, and your jobs must reach it",
                init(more.concat()),
            )
        }
        None => {
            let names = std::iter::once("waves".to_owned()).chain((2..).map(|number: u32| format!("waves-{number}")));
            let free = names.map(|name| home.join(name)).find(|folder| !folder.exists());
            let words = [
                option("assess", [source]),
                path_options(reading),
                option("--include", &reading.include),
                option("--team", &arguments.team),
                option("--target", &arguments.target),
                option("--usage", arguments.usage.iter().map(|file| crate::input::again(file))),
                option("--dates", &arguments.usage_reading.dates),
                option("--ignore-catalog", &arguments.usage_reading.ignore_catalog),
                option("--recent-days", arguments.usage_reading.recent_days),
                option("--waves", free.as_deref().map(Path::display)),
            ];
            ("write the policies of the waves", words.concat())
        }
        Some(file) if has_node || home.join(init::CONFIG_FILE).exists() => {
            ("plan the first wave", option("plan", [file.display()]))
        }
        Some(file) => ("set up a node for the first wave", init(option("--policy", [file.display()]))),
    };
    let has_secrets = reading.storage.iter().any(|(key, value)| secrets::is_secret(key, value));
    let keys = if has_secrets { "; add your secret --storage options again" } else { "" };
    output::tell("\n");
    output::next(&format!("{purpose}{keys}"), &words);
    Ok(())
}

/// The folder for the files of a suggested command: the current one, unless that is in the source.
fn outside_of(source: &str) -> Result<PathBuf> {
    let source = PathBuf::from(absolute(source)?);
    let is_inside = Path::new(&absolute(".")?).starts_with(&source);
    Ok(if is_inside { source.with_file_name("skein") } else { PathBuf::new() })
}

fn policy_file(folder: &Path, policy: &WavePolicy) -> PathBuf {
    folder.join(policy.name.replace('/', "-") + ".yaml")
}

/// Starts an assessment, and shows its progress until it has a result.
pub(crate) fn await_result<T: DeserializeOwned>(
    client: &Client,
    connection: &str,
    request: &AssessRequest,
) -> Result<T> {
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

fn assess(client: &Client, connection: &str, arguments: &AssessArgs) -> Result<Assessment> {
    let path = format!("/v1/connections/{connection}/assessment");
    let target = arguments.target.clone().map(ConnectionName);
    let request = AssessRequest { include: arguments.reading.include.clone(), team: arguments.team.clone(), target };
    let assessment: Assessment = await_result(client, connection, &request)?;
    if let Some(file) = &arguments.html {
        write(file, &client.get_text(&format!("{path}.html"), &[])?)?;
    }
    if let Some(folder) = &arguments.waves {
        create_folder(folder)?;
        for policy in assessment.waves.iter().flat_map(|wave| &wave.policies) {
            write(&policy_file(folder, policy), &policy.document)?;
        }
    }
    if output::format() == Format::Csv {
        output::csv(&client.get_text(&format!("{path}.csv"), &[])?)?;
    } else if !output::document(&assessment)? {
        show(&assessment)?;
    }
    if let Some(file) = &arguments.html {
        note!("Wrote the page with charts to {}.", file.display());
    }
    if let Some(folder) = &arguments.waves {
        let policies = assessment.waves.iter().map(|wave| wave.policies.len() as u64).sum();
        note!("Wrote {} to the folder {}.", counted_as(policies, "policy", "policies"), folder.display());
    }
    Ok(assessment)
}

fn show(assessment: &Assessment) -> Result<()> {
    let totals = &assessment.totals;
    let ready = totals.count(TableStatus::Ready);
    let others = totals.statuses.iter().filter(|(status, _)| !matches!(status, TableStatus::Ready | TableStatus::View));
    let others: Vec<String> = others.map(|(status, count)| format!("{}: {}", status.label(), number(*count))).collect();
    let others = if others.is_empty() { String::new() } else { format!(" ({})", others.join(", ")) };
    let tone = Tone::Attention.unless(assessment.causes.is_empty() && totals.tables > 0);
    let views = totals.count(TableStatus::View);
    let tables = counted(totals.tables - views, "table");
    let verb = if ready == 1 { "is" } else { "are" };
    output::verdict(tone, &format!("{} of {tables} {verb} ready to migrate{others}.", number(ready)))?;
    output::say(&format!(
        "The source has {} in {} ({} small) and {}.\n",
        bytes(totals.bytes),
        counted(totals.files, "file"),
        number(totals.small_files),
        counted(totals.partitions, "partition"),
    ))?;
    if views > 0 {
        output::say(&format!(
            "It also has {}. Views are not copied; the cut-over checks them.\n",
            counted(views, "view")
        ))?;
    }
    let outlook = outlook(assessment);
    output::print(&problems(assessment, BODY_LINES.saturating_sub(outlook.lines().count())))?;
    if output::is_verbose() {
        output::print(&inventory(assessment))?;
    }
    output::print(&outlook)
}

fn problems(assessment: &Assessment, lines: usize) -> String {
    let block = |cause: &AssessedCause| {
        let named = &cause.tables[..cause.tables.len().min(3)];
        let names = and_more(output::some_of(named), cause.count - named.len() as u64);
        let head = format!(
            "\n{}, {}: {} ({names})\n",
            cause.status.label(),
            cause.example.code,
            counted(cause.count, "table"),
        );
        output::fitted(&head) + &output::explained(&cause.example, cause.count > 1)
    };
    let omitted = |(sentence, tables): (String, Vec<_>)| {
        output::hanging("omitted: ", &format!("{}: {sentence}", output::some_of(tables)))
    };
    let omissions = assessment.omissions().into_iter().map(omitted);
    let omissions = output::section(&output::limited(OMISSION_LINES, "omissions", omissions));
    let lines = lines.saturating_sub(omissions.lines().count());
    output::limited(lines, "causes", assessment.causes.iter().map(block)) + &omissions
}

fn inventory(assessment: &Assessment) -> String {
    let mut text = String::new();
    for list in assessment.lists().into_iter().filter(|list| !list.rows.is_empty()) {
        let heads = [list.title].into_iter().chain(list.heads.into_iter().skip(1));
        let heads: Vec<String> = heads.map(str::to_uppercase).collect();
        text += &table(LISTED, &heads, &list.rows, Vec::clone);
    }
    let adoptable = assessment.totals.adoptable_bytes;
    if adoptable > 0 {
        text += &output::fitted(&format!("\n`strategy: adopt` would not copy {}\n", bytes(adoptable)));
    }
    text
}

/// The waves and the estimate.
fn outlook(assessment: &Assessment) -> String {
    let heads = ["WAVE", "~TABLES THAT ARE", ">TABLES", ">SIZE", "?>POLICIES"];
    let most = if output::is_verbose() { usize::MAX } else { SHOWN_WAVES };
    let mut text = table(most, &heads, &assessment.waves, |wave| {
        vec![
            wave.number.to_string(),
            wave.title.clone(),
            number(wave.tables),
            bytes(wave.bytes),
            wave.policies.len().to_string(),
        ]
    });
    let imports = assessment.usage.iter().map(|import| {
        let warnings: String = import.warnings.iter().map(|warning| output::hanging("warning: ", warning)).collect();
        output::fitted(&format!("{}\n", output::one_line(&import.summary))) + &warnings
    });
    text += &output::section(&output::limited(USAGE_LINES, "imports", imports));
    if output::is_verbose() && assessment.usage.is_empty() {
        text += &output::fitted("\nThe waves do not consider who reads the tables: see `skein docs usage`.\n");
    }
    if output::is_verbose() && !assessment.readiness.is_empty() {
        text += &format!("\n{}", crate::commands::plan::readiness_table(&assessment.readiness));
    }
    let Some(estimate) = &assessment.estimate else {
        return text + "\nThere is no estimate: no sample could be measured.\n";
    };
    let lines: String = estimate.lines().iter().map(|(name, value)| output::field(name, 24, value)).collect();
    let basis = if output::is_verbose() { output::fitted(&estimate.basis()) + "\n" } else { String::new() };
    format!("{text}\n{lines}{basis}")
}

/// A table of the first `most` rows, and the number of the others.
fn table<T>(most: usize, heads: &[impl AsRef<str>], rows: &[T], cells: impl Fn(&T) -> Vec<String>) -> String {
    let mut table = Table::new(heads);
    rows.iter().take(most).for_each(|row| table.push(cells(row)));
    let rest =
        if rows.len() > most { format!("and {} more\n", number((rows.len() - most) as u64)) } else { String::new() };
    output::section(&table.render()) + &rest
}
