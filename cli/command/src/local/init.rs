//! `init`: writes a node's configuration and a first policy, and checks the connections.

use std::io::IsTerminal;
use std::path::Path;

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use skein_model::connection::CheckOptions;

use super::connections::{absolute, lake, legacy};
use super::{OwnNode, scratch, write, yaml};
use crate::args::InitArgs;
use crate::commands::connections;
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, note, quoted};

pub(crate) fn run(arguments: &InitArgs) -> Result<Exit> {
    let folder = absolute(&arguments.dir.to_string_lossy())?;
    let folder = Path::new(&folder);
    let (config_file, policy_file) = (folder.join("skein-node.yaml"), folder.join("policy.yaml"));
    if let Some(file) = [&config_file, &policy_file].into_iter().find(|file| file.exists()) {
        bail!("{} exists already\nnext: move it away, or name another folder with --dir", file.display());
    }
    let source = absolute(&answer(
        &arguments.source,
        "--source",
        "Where are the legacy tables (a folder, s3://… or thrift://…)?",
        None,
    )?)?;
    let target =
        absolute(&answer(&arguments.target, "--target", "Where shall the Iceberg tables be stored?", Some("lake"))?)?;
    let patterns = arguments.reading.include.iter().map(ToString::to_string).reduce(|all, one| format!("{all},{one}"));
    let patterns = answer(&patterns, "--include", "Which tables first (patterns over database.table)?", Some("*.*"))?;
    let team = answer(&arguments.team, "--team", "Which team owns the policy?", Some("my-team"))?;
    let policy = first_policy(&team, &patterns)?;
    let mut reading = arguments.reading.clone();
    // The node is for the whole warehouse, whatever the first policy selects.
    reading.include.clear();
    let connections = json!({ "legacy": legacy(&source, &reading)?, "lake": lake(&target, arguments.catalog.as_deref(), folder, &reading)? });

    let checking = scratch()?;
    let node = OwnNode::start(checking.path(), &connections)?;
    std::fs::create_dir_all(folder).with_context(|| format!("{} cannot be made", folder.display()))?;
    let mut exit = Exit::Success;
    for name in ["legacy", "lake"] {
        output::print(&format!("\n{}\n", output::bold(&format!("connection {name}"))))?;
        if connections::show_check(&node.client, name, &CheckOptions::default(), Format::Table)? != Exit::Success {
            exit = Exit::Failure;
        }
    }
    write(&config_file, &configuration(arguments, &folder.join("node"), &connections)?)?;
    write(&policy_file, &policy)?;
    note!("\nwritten: {} and {}", config_file.display(), policy_file.display());
    if exit != Exit::Success {
        note!("a check has failed: correct the configuration before you go on");
    }
    let shell = |path: &Path| quoted(&path.to_string_lossy()).into_owned();
    output::tell(&format!(
        "next: start the node, and plan the policy\n  skein-node --config {} &\n  export SKEIN_SERVER=https://{} SKEIN_TOKEN_FILE={}\n  for try in $(seq 30); do skein status >/dev/null 2>&1 && break; sleep 1; done\n  skein plan {}\n",
        shell(&config_file),
        arguments.listen,
        shell(&folder.join("node/token")),
        shell(&policy_file)
    ));
    Ok(exit)
}

/// The flag's value, or the answer to a question. Without a terminal, the default.
fn answer(given: &Option<String>, flag: &str, question: &str, default: Option<&str>) -> Result<String> {
    let mut line = given.clone().unwrap_or_default();
    if given.is_none() && std::io::stdin().is_terminal() {
        output::tell(&format!("{question} {}", default.map(|default| format!("[{default}] ")).unwrap_or_default()));
        std::io::stdin().read_line(&mut line)?;
        // No shell has seen this answer.
        if let Some((rest, home)) = line.strip_prefix("~/").zip(std::env::home_dir()) {
            line = format!("{}/{rest}", home.display());
        }
    }
    let answer = Some(line.trim()).filter(|line| !line.is_empty()).or(default);
    answer.map(str::to_owned).with_context(|| format!("{flag} is missing\nnext: pass it, or answer on a terminal"))
}

fn configuration(arguments: &InitArgs, data: &Path, connections: &Value) -> Result<String> {
    let indented = |name: &str| -> Result<String> {
        Ok(yaml(&connections[name])?.lines().map(|line| format!("    {line}\n")).collect())
    };
    Ok(format!(
        "# A node's configuration. `skein docs configuration` has every key.
node:
  # The API and the console, over TLS.
  listen: {}
  # The ledger, the certificates and the administrator's token. Back it up: `skein docs backup`.
  dataDir: {}
connections:
  # The source. Skein never writes to it.
  legacy:
{}  # The target: a catalog and a warehouse. `skein docs catalogs` has the other kinds.
  lake:
{}",
        json!(arguments.listen),
        json!(data),
        indented("legacy")?,
        indented("lake")?
    ))
}

fn first_policy(team: &str, patterns: &str) -> Result<String> {
    let document = format!(
        "# What moves where. `skein docs policy` has every key, and `skein lint` checks this file.
apiVersion: skein/v1
kind: MigrationPolicy
metadata: {{ name: first, owner: {} }}
spec:
  source:
    connection: legacy
    # Patterns over database.table.
    include: {}
  target:
    connection: lake
  # Each plan waits for `skein approve`.
  approval: {{ required: true }}
  # No cut-over begins until these items of `skein plan`'s list are met.
  cutover: {{ require: {} }}
  # For tables that are still written:
  # follow: {{ every: 1h }}
",
        json!(team),
        json!(patterns.split(',').map(str::trim).collect::<Vec<_>>()),
        skein_policy::ReadinessKey::recommended_yaml()
    );
    match skein_policy::parse(&document).err().into_iter().flatten().next() {
        Some(error) => bail!("{}: {}\nnext: correct the team or the patterns", error.path, error.message),
        None => Ok(document),
    }
}
