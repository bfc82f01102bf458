//! `compare`: proves Iceberg tables that any tool made, with nothing else set up.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use itertools::Itertools;
use serde_json::{Value, json};
use skein_model::connection::{is_metadata_file, is_object};
use skein_model::hash::Hash256;
use skein_model::note::{ComparisonNote, IcebergNote, NoteKind, Warning};
use skein_model::plan::comparison::CHANGED_IN_READING;
use skein_model::problem::{Code, Problem};
use skein_model::source::with_window;
use skein_policy::Policy;
use skein_protocol::api::{Action, Condition, Report};

use super::advice;
use super::connections::{absolute, lake};
use super::dry_run::dry_run;
use super::node::{CONFIG, OwnNode, scratch};
use super::rules::{COMPARE_POLICY, PolicyArguments, policy_of};
use super::source::{check_outside, legacy, tell_assumption};
use super::tables::{act, selected};
use super::understood;
use crate::args::{CompareArgs, SourceArgs};
use crate::client::{Client, ids};
use crate::commands::migrations::tasks::verify::findings;
use crate::commands::{report, wait};
use crate::exit::Exit;
use crate::input::on_interrupt;
use crate::output::{self, Table, Tone, note};

/// Up to this many tables that differ are shown with their sample rows. More are grouped by their findings.
const DETAILED_TABLES: usize = 2;
/// The lines for the tables that could not be compared.
const PROBLEM_LINES: usize = 10;

pub(crate) fn run(arguments: &CompareArgs) -> Result<Exit> {
    let source = absolute(&arguments.source)?;
    let target = absolute(&arguments.target)?;
    let policy = policy_of(&PolicyArguments {
        command: COMPARE_POLICY,
        source: &arguments.source,
        reading: &arguments.reading,
        policy: arguments.policy.as_deref(),
        rules: &arguments.rules,
        partitions: arguments.partitions.as_deref(),
    })?;
    let reading = SourceArgs { include: policy.spec.source.include.clone(), ..arguments.reading.clone() };
    let state = PathBuf::from(absolute(&arguments.state.clone().unwrap_or_else(std::env::temp_dir).to_string_lossy())?);
    if let Some(side) = [&source, &target].into_iter().find(|side| state.starts_with(side)) {
        bail!(
            "the folder for progress {} is inside {side}, which is never written to\nnext: name another one with --state",
            state.display()
        );
    }
    // A dry run on the real state would go on with what that had begun.
    let temporary = (arguments.state.is_none() || arguments.dry_run).then(scratch).transpose()?;
    let document = serde_json::to_string(&policy)?;
    let asked = format!("{source}\n{target}\n{:?}\n{reading:?}\n{document}", arguments.catalog);
    let folder = match &temporary {
        Some(temporary) => temporary.path().join("node"),
        None => state.join(Hash256::of(asked.as_bytes()).short()),
    };
    let legacy = legacy(&source, &reading, &policy.spec.source.databases())?;
    check_outside(&legacy, &state)?;
    tell_assumption(&source, &legacy);
    let lake = read_only_lake(&target, arguments, &legacy, &folder)?;
    let node = OwnNode::start(&folder.join(CONFIG), &json!({ "legacy": legacy, "lake": lake }), &[])?;
    if arguments.dry_run {
        return dry_run(&node.client, &arguments.source, &policy, &BTreeSet::new());
    }
    on_interrupt("interrupted: neither side was written to. With --state, the same command goes on where it stopped")?;
    begin(&node.client, &document, &policy)?;
    let tables = selected(&node.client, &policy)?;
    if tables.len() > 1 && is_one_table(&target) {
        bail!(
            "{target} is one table, and the source has {}\nnext: choose one with --include, or name the folder of the warehouse",
            tables.len()
        );
    }
    wait::until(&node.client, COMPARE_POLICY, wait::at_rest)?;
    let reports =
        tables.iter().map(|row| report::get(&node.client, &row.id.to_string())).collect::<Result<Vec<_>>>()?;
    node.stop()?;
    let are_equal = reports.iter().all(is_equal);
    let window = policy.spec.source.window();
    if !output::document(&json!({ "equal": are_equal, "window": window, "tables": reports }))? {
        show(reports, window)?;
    }
    Ok(Exit::NotCommitted.unless(are_equal))
}

fn is_one_table(target: &str) -> bool {
    // The node reports a folder that cannot be listed.
    let mut files = Path::new(target).join("metadata").read_dir().into_iter().flatten().flatten();
    is_metadata_file(target) || files.any(|file| is_metadata_file(&file.file_name().to_string_lossy()))
}

/// The connection to `target`. Its warehouse and scratch are in the node's `folder`, so it can write nowhere else.
fn read_only_lake(target: &str, arguments: &CompareArgs, legacy: &Value, folder: &Path) -> Result<Value> {
    let server = arguments.catalog.as_deref().filter(|catalog| catalog.contains("://"));
    let mut connection = lake(target, server, folder, &arguments.reading)?;
    let path = Path::new(target);
    if !(is_object(target) || path.is_dir() || is_metadata_file(target) && path.is_file()) {
        bail!(
            "{target} is neither a folder nor a metadata file\nnext: name the folder of the Iceberg warehouse or table"
        );
    }
    if server.is_none() {
        connection["catalogFile"] = Value::Null;
        connection["tablesAt"] = json!(match &arguments.catalog {
            Some(file) if Path::new(file).is_file() => absolute(file)?,
            Some(other) =>
                bail!("--catalog {other} is no file\nnext: name an SQLite file, https://…, thrift://… or glue://REGION"),
            None => target.to_owned(),
        });
    }
    let own = if is_metadata_file(target) { target.rsplitn(3, '/').last() } else { Some(target) };
    // A table that was made with add_files or migrate has the source's files.
    let of_source = legacy["allowedRoots"].as_array().into_iter().flatten().chain([&legacy["warehouse"]]);
    connection["allowedRoots"] = of_source.filter_map(Value::as_str).chain(own).collect();
    connection["warehouse"] = json!(folder.join("unused"));
    connection["scratch"] = json!(folder.join("scratch"));
    Ok(connection)
}

/// Resumes an interrupted command. After one that has ended, every table is compared again.
fn begin(client: &Client, document: &str, policy: &Policy) -> Result<()> {
    let before = selected(client, policy)?;
    let resumes = before.iter().any(|row| row.phase.is_active());
    client.apply(document, "skein compare")?;
    if resumes {
        note!("resuming: the tables are compared as the interrupted command found them");
        return Ok(());
    }
    let ended: BTreeSet<_> = ids(&before);
    let mut again = selected(client, policy)?;
    again.retain(|row| ended.contains(&row.id));
    // An earlier verdict must not pass for a new one.
    match act(client, Action::Retry, &again)?.refused.first() {
        Some(refused) => bail!(
            "a table cannot be compared again: {}\nnext: leave out --state",
            output::one_line(&refused.problem.why)
        ),
        None => Ok(()),
    }
}

fn is_equal(report: &Report) -> bool {
    report.migration.row.condition == Condition::Compared
}

fn changed_values(report: &Report) -> impl Iterator<Item = &String> {
    let checks = report.comparison.iter().flat_map(|comparison| &comparison.checks);
    checks.filter(|check| check.rule == CHANGED_IN_READING).map(|check| &check.checked)
}

fn is_about_copying(kind: &NoteKind) -> bool {
    use IcebergNote::{FixedLengthColumns, RequiredColumns, SortOrder};
    matches!(kind, NoteKind::Iceberg(RequiredColumns { .. } | FixedLengthColumns { .. } | SortOrder))
}

fn show(mut reports: Vec<Report>, window: Option<&str>) -> Result<()> {
    let has_several = reports.len() > 1;
    for report in &mut reports {
        let warnings: Vec<Warning> =
            changed_values(report).map(|change| Warning::ChangedInReading { change: change.clone() }).collect();
        report.notes.extend_front(warnings);
        report.notes.retain(|kind| !is_about_copying(kind));
        if has_several {
            report.notes.retain(|kind| !matches!(kind, NoteKind::Comparison(ComparisonNote::ReadThrough { .. })));
        }
    }
    reports.sort_by_key(is_equal);
    let has_omissions = reports.iter().any(|report| !report.omissions.is_empty());
    let tone = Tone::Attention.unless(!has_omissions);
    output::verdict(if reports.iter().all(is_equal) { tone } else { Tone::Bad }, &verdict(&reports, window))?;
    let problems = output::section(&problems(&reports));
    output::tell(&problems);
    let table = sums(&reports);
    let notes = understood::omissions_and_notes(&reports.iter().collect::<Vec<_>>());
    let parts: [&dyn Fn(usize) -> String; 3] = [
        &|lines| differences(lines, &reports),
        &|lines| table.limited(lines.min(understood::LISTED), "tables"),
        &|lines| understood::first_lines(lines, &notes),
    ];
    output::print(&output::sections(output::LIST_LINES.saturating_sub(problems.lines().count()), &parts))?;
    if has_omissions {
        output::say("The comparison does not cover the parts of the source that are listed as omitted.\n")?;
    }
    Ok(())
}

fn problems(reports: &[Report]) -> String {
    let stopped = reports.iter().filter(|report| report.comparison.is_none());
    let problems: Vec<_> = stopped
        .filter_map(|report| Some((&report.migration.row.dataset, advised(report.migration.problem.clone()?))))
        .collect();
    output::by_cause_within(PROBLEM_LINES, "not compared", problems.iter().map(|(name, problem)| (name, problem)))
}

fn differences(lines: usize, reports: &[Report]) -> String {
    let compared =
        reports.iter().filter_map(|report| Some((&report.migration.row.target, report.comparison.as_ref()?)));
    let differing: Vec<_> = compared.filter(|(_, comparison)| !comparison.findings.is_empty()).collect();
    if differing.len() <= DETAILED_TABLES || output::is_verbose() {
        let details = differing.iter().map(|(name, comparison)| findings(name, comparison));
        return output::limited(lines, "tables that differ", details).trim_start().to_owned();
    }
    let mut causes = Vec::new();
    for (name, comparison) in differing {
        let own = comparison.findings.iter().map(|finding| finding.cause.as_ref().unwrap_or(&finding.what));
        causes.extend(own.unique().map(|cause| (cause.clone(), name)));
    }
    output::findings(lines.saturating_sub(1), "table", causes)
        + "To see partitions and sample rows, add --verbose, or select a table with --include.\n"
}

/// One row for each table.
fn sums(reports: &[Report]) -> Table {
    let mut table = Table::new(&["TABLE", ">SOURCE ROWS", ">TABLE ROWS", "CHECKSUM EXPECTED", "RESULT"]);
    for report in reports {
        let name = &report.migration.row.target;
        if let Some(comparison) = &report.comparison
            && let [(_, source), (_, target)] = comparison.sums[..]
        {
            let rows = if source == target && !comparison.findings.is_empty() { ", with equal checksums" } else { "" };
            let tone = Tone::Bad.unless(is_equal(report));
            let result = output::tinted(tone, &format!("{}{rows}", comparison.result.name()));
            let checksum = if output::is_verbose() { source.sum.to_string() } else { String::new() };
            table.row(&[name, &output::number(source.rows), &output::number(target.rows), &checksum, &result]);
        } else {
            table.row(&[name, &"", &"", &"", &"not compared"]);
        }
    }
    table
}

fn verdict(reports: &[Report], window: Option<&str>) -> String {
    let count = |is_counted: fn(&Report) -> bool| reports.iter().filter(|report| is_counted(report)).count() as u64;
    let different = count(|report| !is_equal(report) && report.comparison.is_some());
    let stopped = count(|report| !is_equal(report) && report.comparison.is_none());
    let parts = [
        (different, "table differs from its source", "tables differ from their sources"),
        (stopped, "table could not be compared", "tables could not be compared"),
        (count(is_equal), "table equals its source", "tables equal their sources"),
    ];
    let parts = parts.into_iter().filter(|(count, ..)| *count > 0);
    let text = parts.map(|(count, one, several)| output::counted_as(count, one, several)).join(". ");
    let text = with_window(text, window);
    match count(|report| is_equal(report) && changed_values(report).next().is_some()) {
        0 => format!("{text}."),
        changed => format!("{text} ({changed} with {CHANGED_IN_READING})."),
    }
}

fn advised(problem: Problem) -> Problem {
    let next = match problem.code {
        Code::NotFound => {
            "If it has another name, give its folder as TARGET, or set target.name in --policy FILE. --include leaves it out"
        }
        Code::LocationForbidden => "Add --root FOLDER if the files there belong to the table",
        _ => return advice::within_copy(problem, None),
    };
    Problem { next: next.to_owned(), ..problem }
}
