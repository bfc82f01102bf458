//! The MCP tools with which a coding agent moves jobs: it edits the code, and these check each step.

use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};
use itertools::Itertools;
use serde_json::{Value, json};
use skein_expr::{Expression, ExpressionErrors, Kind};
use skein_model::problem::Code;

use super::mcp::{McpTool, Server, ToolArguments, cut};
use crate::args::TablesArgs;
use crate::commands::consumers::tools::Checkout;

const REPOSITORY: (&str, &str) = ("repository", "The absolute path of the checkout");
const POLICY: (&str, &str) = ("policy", "The name of an applied policy, or the path of a policy's file");
const CATALOG: (&str, &str) =
    ("catalog", "The name of the new tables' catalog in Spark; by default that of its connection");
const DATABASE: (&str, &str) = ("database", "The database of names that have none");
const VARIABLES: (&str, &str) =
    ("variables", "Values of variables that are set elsewhere, as NAME=VALUE, separated by commas");
const ENGINE: (&str, &str) = ("engine", "`hive` if Hive runs the code whose engine is not known, and verifies it");
const TEXT_COLUMNS: &str = "the names or types of the columns differ; text files give them from their contents, so ask the user to run `skein compare`";

pub(super) static TOOLS: [McpTool; 4] = [
    McpTool {
        name: "scan",
        about: "Lists the code that still uses a policy's old tables, or that uses the new ones and fails a check. Call it after each edit.",
        required: &[REPOSITORY, POLICY],
        optional: &[CATALOG, DATABASE, VARIABLES, ENGINE],
        run: |server, given| Ok(cut(checkout(server, given)?.scan(), &["open", "unread"])),
    },
    McpTool {
        name: "edits",
        about: "Gives the necessary edits of the uses in a file, their tables before and after, and a diff where Skein's rules have one.",
        required: &[REPOSITORY, POLICY, ("file", "A file as `scan` lists it")],
        optional: &[("line", "Only the uses on this line"), CATALOG, DATABASE, VARIABLES, ENGINE],
        run: |server, given| {
            let line = given.optional("line").map(|line| line.parse()).transpose().context("line is no number")?;
            Ok(cut(checkout(server, given)?.edits(given.text("file"), line)?, &["uses"]))
        },
    },
    McpTool {
        name: "verify",
        about: "Runs the old SQL on the old tables and the edited SQL on the new ones, and compares the results. Writers run on scratch copies.",
        required: &[REPOSITORY, POLICY, ("since", "The git revision that has the old code, such as HEAD or main")],
        optional: &[CATALOG, DATABASE, VARIABLES, ENGINE],
        run: |server, given| {
            let answer = checkout(server, given)?.verify(&server.engine, given.text("since"))?;
            Ok(cut(answer, &["results", "newCode", "unread"]))
        },
    },
    McpTool {
        name: "compare",
        about: "Compares old tables with Iceberg tables, for example after the old and the new job have both run. It names the partitions and columns that differ, and shows no rows.",
        required: &[
            ("source", "The old tables: a folder, or a catalog such as thrift://HOST:PORT"),
            ("target", "The folder of the Iceberg warehouse or table"),
        ],
        optional: &[
            ("include", "Patterns over database.table, separated by commas"),
            ("partitions", "Compares only these partitions, for example dt = '2025-01-02'"),
            ("policy", "The path of a file with the rules that the tables were made with"),
            ("catalog", "The URL of the Iceberg catalog, or its SQLite file"),
        ],
        run: |_, given| compare(given),
    },
];

fn checkout(server: &Server, given: &ToolArguments) -> Result<Checkout> {
    let mut variables = Vec::new();
    for pair in given.text("variables").split(',').filter(|pair| !pair.trim().is_empty()) {
        let (name, value) = pair.trim().split_once('=').context("variables must be NAME=VALUE, separated by commas")?;
        variables.push((name.to_owned(), value.to_owned()));
    }
    let hive = match given.text("engine") {
        "hive" => true,
        "" | "spark" => false,
        _ => bail!("engine must be spark or hive"),
    };
    let owned = |name| given.optional(name).map(str::to_owned);
    let tables = TablesArgs {
        policy: owned("policy"),
        mapping: None,
        catalog: owned("catalog"),
        database: owned("database"),
        variables,
        hive,
        no_model: true,
    };
    Checkout::read(&server.client, Path::new(given.text("repository")), &tables)
}

/// Runs `skein compare` as another process, because that command prints and handles Ctrl-C.
fn compare(given: &ToolArguments) -> Result<Value> {
    check_comparison(given)?;
    let mut command = Command::new(std::env::current_exe().context("this program's own path is not known")?);
    command.args(["compare", "--output=json"]).stdin(Stdio::null());
    for flag in ["include", "partitions", "policy", "catalog"] {
        command.args(given.optional(flag).map(|value| format!("--{flag}={value}")));
    }
    let ended = command.args(["--", given.text("source"), given.text("target")]).output();
    let ended = ended.context("`skein compare` cannot be started")?;
    if ended.stdout.is_empty() {
        // An error can quote any file that an argument names, so only a known code is taken from it.
        let said = String::from_utf8_lossy(&ended.stderr);
        let code = said.split(['[', ']']).rev().find_map(Code::named);
        bail!(
            "`skein compare` failed{}, and its message is withheld because it may quote values\n\
             next: check that `policy` is a file of rules, and that `include` matches tables; a catalog needs `include`. \
             Otherwise ask the user to run `skein compare` with the same arguments",
            code.map(|code| format!(" with {code}")).unwrap_or_default()
        );
    }
    let answer: Value = serde_json::from_slice(&ended.stdout).context("`skein compare` printed no document")?;
    let mut tables: Vec<Value> = answer["tables"].as_array().into_iter().flatten().map(without_values).collect();
    tables.sort_by_key(|table| table["result"] == "equal");
    Ok(cut(json!({ "equal": answer["equal"], "window": answer["window"], "tables": tables }), &["tables"]))
}

/// Explains the mistakes that the arguments show by themselves, since the command's own errors are withheld.
fn check_comparison(given: &ToolArguments) -> Result<()> {
    for name in ["source", "target", "policy", "catalog"] {
        if let Some(place) = given.optional(name)
            && !place.contains(':')
            && !Path::new(place).exists()
        {
            bail!("the {name} {place} does not exist\nnext: give an absolute path");
        }
    }
    if let Some(window) = given.optional("partitions")
        && let Err(ExpressionErrors(errors)) = Expression::parse(window, Kind::Row)
    {
        let messages = errors.iter().map(|error| &error.message).join("; ");
        bail!("partitions: {messages}\nnext: write a condition, such as dt >= '2025-01-01'");
    }
    Ok(())
}

/// The parts of a table's report that have no values. The command reads the files directly, so it cannot know what a node would hide.
fn without_values(report: &Value) -> Value {
    let items = |list: &Value| list.as_array().cloned().unwrap_or_default();
    // The keys of JSON, and a first line that is taken for a header, become the names of columns and fields.
    let is_text = items(&report["noteKinds"]).iter().any(|note| note["topic"] == "text");
    let comparison = &report["comparison"];
    let finding = |one: &Value| {
        let is_about_columns = one["partition"].is_null();
        let what = if is_text && is_about_columns { &json!(TEXT_COLUMNS) } else { &one["what"] };
        json!({ "partition": one["partition"], "what": what, "cause": one["cause"], "columns": one["columns"] })
    };
    let omission = |one: &Value| {
        let column = if is_text || one["kind"] == "skippedText" { &Value::Null } else { &one["column"] };
        json!({ "kind": one["kind"], "column": column, "count": one["count"], "examples": one["examples"] })
    };
    let findings: Vec<Value> = items(&comparison["findings"]).iter().map(finding).collect();
    let omissions: Vec<Value> = items(&report["omissions"]).iter().map(omission).collect();
    let table = json!({
        "table": report["migration"]["row"]["dataset"], "result": comparison["result"], "findings": findings,
        "moreFindings": comparison["more"],
        "errorCode": report["migration"]["problem"]["code"], "omissions": omissions,
    });
    cut(table, &["findings"])
}
