//! `init`: writes a node's configuration and a first policy, and checks the connections.

mod first_policy;
mod roots;
mod takeover;

use std::cell::OnceCell;
use std::io::IsTerminal;
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use serde_json::{Value, json};
use skein_model::connection::{CheckOptions, CheckResult, CheckStep};
use skein_model::glob::{DatabaseScope, Glob};
use skein_model::ids::TableName;
use skein_policy::{Draft, Policy, SchemaRules, Spec};

use super::address::{CatalogAddress, is_catalog};
use super::connections::{absolute, lake};
use super::node::OwnNode;
use super::rules::COPY_POLICY;
use super::source::{check_outside, is_iceberg, legacy_with_roots, root_of, tell_assumption};
use super::state::Ledgers;
use super::{masking_keys, secrets};
use crate::args::InitArgs;
use crate::client::Client;
use crate::commands::connections;
use crate::exit::Exit;
use crate::files::{create_folder, write};
use crate::input::read_policy;
use crate::output::{self, Tone, quoted_path};
use first_policy::FirstPolicy;
use takeover::{NewNode, Search, Takeover};

pub(super) const CONFIG_FILE: &str = "skein-node.yaml";

pub(crate) fn run(arguments: &InitArgs) -> Result<Exit> {
    let folder = absolute(&arguments.dir.to_string_lossy())?;
    let folder = Path::new(&folder);
    let config_file = folder.join(CONFIG_FILE);
    let policy_file = arguments.policy.clone().unwrap_or_else(|| folder.join("policy.yaml"));
    let new_files = if arguments.policy.is_some() { vec![&config_file] } else { vec![&config_file, &policy_file] };
    if let Some(file) = new_files.iter().find(|file| file.exists()) {
        bail!("{} exists already\nnext: move it away, or name another folder with --dir", file.display());
    }
    let source = absolute(&answer(
        &arguments.source,
        "--source",
        "Where are the legacy tables (a folder, s3://…, thrift://… or glue://REGION)?",
        None,
    )?)?;
    let target =
        absolute(&answer(&arguments.target, "--target", "Where shall the Iceberg tables be stored?", Some("lake"))?)?;
    let mut addresses = [&source, &target].into_iter().chain(&arguments.catalog).chain(&arguments.reading.root);
    if addresses.any(|address| secrets::is_in_address(address)) {
        bail!(
            "an address contains a password or a token, which would be written into the configuration\nnext: remove it; `skein docs storage` and `skein docs catalogs` show how to pass credentials"
        );
    }
    let given = arguments.policy.as_deref().map(check_policy).transpose()?;
    let selection = match &given {
        Some(policy) => policy.spec.source.include.clone(),
        None => ask_for_patterns(arguments)?,
    };
    let (mut legacy, sample) = source_connection(arguments, &source, &selection, &[Path::new(&target), folder])?;
    check_outside(&legacy, Path::new(&target))?;
    check_outside(&legacy, folder)?;
    tell_assumption(&source, &legacy);
    if is_iceberg(&legacy) && is_catalog(&source) {
        // `skein connections check` writes a file into the warehouse, which must not be the source's.
        legacy["warehouse"] = json!(folder.join("unused"));
    }
    let lake = lake(&target, arguments.catalog.as_deref(), folder, &arguments.reading)?;
    let catalog = CatalogAddress::parse(arguments.catalog.as_deref().unwrap_or_default())?;
    let shares_names = catalog.is_some() && catalog == CatalogAddress::parse(&source)?;
    let can_rename = shares_names && !is_iceberg(&legacy);
    if let Some(policy) = given.as_ref().filter(|_| can_rename) {
        check_names(policy, &policy_file)?;
    }
    let mut connections = json!({ "legacy": legacy, "lake": lake });

    let ledgers = Ledgers::of(&target, arguments.catalog.as_deref(), arguments.state.as_deref())?;
    let mut data = folder.join("node");
    let new_node = NewNode { source: &source, connections: &connections, config: &config_file, data: &data };
    let Search { takeover, mut warnings } = takeover::search(&ledgers, &new_node)?;
    // Tables that are copied already were not stored for a rename.
    let renames = can_rename && given.as_ref().map_or(takeover.is_none(), |policy| policy.spec.renames());
    let mut new_policy = None;
    if given.is_none() {
        let first = FirstPolicy {
            team: &answer(&arguments.team, "--team", "Which team owns the policy?", Some("my-team"))?,
            include: &selection,
            encoding: arguments.encoding.as_deref(),
            follows: is_catalog(&source),
            shares_names,
            renames,
        };
        new_policy = Some(first.document()?);
    }
    if let Some(takeover) = &takeover {
        connections = takeover.connections.clone();
        if let Some(first) = &new_policy {
            new_policy = Some(continuing(&takeover.policy, first)?);
        }
        warnings.extend(left_behind(takeover, new_policy.as_deref(), &policy_file)?);
    }
    if renames {
        connections["legacy"]["cutover"] = json!({ "rename": true });
    }

    let node = OwnNode::temporary(&connections, &[])?;
    create_folder(folder)?;
    let steps = notable_steps(&node.client, &connections["legacy"], sample)?;
    let secrets_folder = folder.join("secrets");
    let has_secrets = secrets::move_to_files(&mut connections, &secrets_folder)?;
    if let Some(takeover) = &takeover {
        data = takeover.hand_over(&config_file, &data)?;
    }
    write(&config_file, &configuration(arguments, &data, &connections)?)?;
    if let Some(policy) = &new_policy {
        write(&policy_file, policy)?;
    }
    let here = absolute(".")?;
    let names: Vec<_> =
        new_files.iter().map(|file| file.strip_prefix(&here).unwrap_or(file).to_string_lossy()).collect();
    let written = format!("Wrote {}", names.join(" and "));
    let (exit, purpose) = if connections::has_failed(&steps) {
        output::verdict(Tone::Bad, &format!("{written}, but the check of a connection failed."))?;
        (Exit::Failure, "correct the configuration, start the node, and plan the policy")
    } else {
        let tone = Tone::Attention.unless(warnings.is_empty());
        output::verdict(tone, &format!("{written}. Source and target passed their checks."))?;
        (Exit::Success, "start the node, and plan the policy")
    };
    if let Some(Takeover { tables, .. }) = &takeover {
        let names = output::some_of(tables);
        let count = output::counted(tables.len() as u64, "copied table");
        output::say(&format!(
            "The node takes over {count} with the evidence, under the policy `{COPY_POLICY}`: {names}\n"
        ))?;
    }
    if renames && given.is_none() {
        output::say("The new tables are published in DATABASE_iceberg, and take the old names at the cut-over.\n")?;
    }
    output::print(&connections::render_steps(&steps))?;
    if has_secrets {
        let note = format!(
            "the secrets of --storage are in {}. Keep that folder out of version control.",
            secrets_folder.display()
        );
        output::tell(&output::hanging("note: ", &note));
    }
    output::warnings::tell(20, &warnings);
    output::tell(&format!(
        "\nnext: {purpose}\n  skein-node --config {} > {} 2>&1 &\n  export SKEIN_SERVER=https://{} SKEIN_TOKEN_FILE={}\n  for try in $(seq 30); do skein status >/dev/null 2>&1 && break; sleep 1; done\n  skein plan {}\n",
        quoted_path(&config_file),
        quoted_path(&folder.join("node.log")),
        arguments.listen,
        quoted_path(&data.join("token")),
        quoted_path(&policy_file)
    ));
    Ok(exit)
}

/// The connection to the source. Of a catalog, it reads the databases of the `selection`; of a folder, everything.
///
/// With it comes a table of those databases for the check, because the catalog's other tables are outside the allowed roots.
fn source_connection(
    arguments: &InitArgs,
    source: &str,
    selection: &[Glob],
    written: &[&Path],
) -> Result<(Value, Option<TableName>)> {
    let sample = OnceCell::new();
    let connect = |wanted: &DatabaseScope| {
        legacy_with_roots(source, &arguments.reading, wanted, &|tables| {
            if let Some(table) = tables.iter().find(|table| !table.is_iceberg && root_of(table).is_some()) {
                sample.get_or_init(|| table.name.clone());
            }
            roots::merged(tables, written)
        })
    };
    let matching = |include| DatabaseScope::Matching { include, exclude: Vec::new() };
    let mut scope = DatabaseScope::Readable;
    if is_catalog(source) {
        let whole_database =
            |pattern: &Glob| format!("{}.*", pattern.to_string().split('.').next().unwrap_or("*")).parse::<Glob>();
        scope = matching(selection.iter().map(whole_database).collect::<Result<_, _>>()?);
    }
    let legacy = connect(&scope)?;
    // The first policy may select only the Iceberg tables among others. If it selects nothing, `skein plan` says so.
    if !is_iceberg(&legacy)
        && let Ok(selected) = connect(&matching(selection.to_vec()))
        && is_iceberg(&selected)
    {
        return Ok((selected, None));
    }
    Ok((legacy, sample.into_inner()))
}

/// The next version of the policy that has `copied` some tables. It keeps its rules, and gains the guards of a `first` policy.
fn continuing(copied: &Policy, first: &str) -> Result<String> {
    let first = skein_policy::parse(first).map_err(|_| anyhow!("the new policy is not valid"))?;
    let mut policy = copied.clone();
    policy.metadata.owner = first.metadata.owner;
    policy.spec.source.include = first.spec.source.include;
    policy.spec.cutover = first.spec.cutover;
    // What a person has allowed for one copy is not allowed for every table and round.
    let default_limit = first.spec.approval.removal_limit();
    policy.spec.approval = first.spec.approval;
    policy.spec.approval.max_removed_percent =
        copied.spec.approval.max_removed_percent.filter(|limit| *limit < default_limit);
    policy.spec.validate.tolerances.changed_keys = false;
    policy.spec.accept.clear();
    Ok(format!(
        "# What moves where. `skein docs policy` has every key, and `skein lint` checks this file.
# Keep the name `{COPY_POLICY}`: the tables that `skein copy` has published belong to it.
{}  # For tables that are still written:
  # follow: {{ every: 1h }}
",
        Draft::of(&policy)?.write()
    ))
}

/// Warns of the copied tables that the policy, which is `new` or in `file`, does not take over.
fn left_behind(takeover: &Takeover, new: Option<&str>, file: &Path) -> Result<Vec<String>> {
    let text = new.map_or_else(|| read_policy(file), |text| Ok(text.to_owned()))?;
    let policy = skein_policy::parse(&text).map_err(|_| anyhow!("{} is not a valid policy", file.display()))?;

    let mut warnings = Vec::new();
    let selected: Vec<_> = takeover.tables.iter().filter(|table| policy.spec.source.selects(table)).collect();
    if policy.metadata.name.0 != COPY_POLICY && !selected.is_empty() {
        warnings.push(format!(
            "{} selects copied tables, which belong to the policy `{COPY_POLICY}`: {}. Give it that name, or exclude them.",
            file.display(),
            output::some_of(selected)
        ));
    }
    let Spec { schema, clean, filter, .. } = &policy.spec;
    if new.is_some() && (filter.is_some() || !clean.is_empty() || *schema != SchemaRules::default()) {
        warnings.push(format!(
            "{} has the rules of the copy, which now apply to every table that it selects. Read it before you apply it.",
            file.display()
        ));
    }
    if new.is_some() && !takeover.left.is_empty() {
        warnings.push(format!(
            "the policy excludes these copied tables, which have other rules or are outside of the source: {}. They stay \
             published, and the node has their evidence.",
            output::some_of(&takeover.left)
        ));
    }
    Ok(warnings)
}

/// Checks both connections, and returns the steps that are shown.
fn notable_steps(client: &Client, legacy: &Value, table: Option<TableName>) -> Result<Vec<CheckStep>> {
    // An Iceberg catalog would be checked as a target. Its tables have just been listed.
    let is_listed = is_iceberg(legacy) && legacy["tablesAt"].is_null();
    let options = CheckOptions { table, ..CheckOptions::default() };
    let mut steps = if is_listed { Vec::new() } else { connections::check(client, "legacy", &options)? };
    // The check of any other source goes on to the lake, unless it fails first.
    if is_iceberg(legacy) || connections::has_failed(&steps) {
        let mut of_lake = connections::check(client, "lake", &CheckOptions::default())?;
        of_lake.retain(|new| !steps.iter().any(|old| old.step == new.step && old.subject == new.subject));
        steps.extend(of_lake);
    }
    steps.retain(|step| match step.result {
        CheckResult::Failed | CheckResult::Warning => true,
        CheckResult::Ok => output::is_verbose(),
        // These name options that only `skein connections check` has.
        CheckResult::Skipped => false,
    });
    Ok(steps)
}

fn check_policy(file: &Path) -> Result<Policy> {
    let name = quoted_path(file);
    let Ok(policy) = skein_policy::parse(&read_policy(file)?) else {
        bail!("{name} is not a valid policy\nnext: see its errors with `skein lint {name}`");
    };
    if policy.spec.source.connection.0 != "legacy" || policy.spec.target.connection.0 != "lake" {
        bail!(
            "{name} names a connection that the new node lacks\nnext: call its source `legacy` and its target `lake`"
        );
    }
    Ok(policy)
}

/// Refuses a policy whose every table would be refused, because its source has the name in the target's catalog.
fn check_names(policy: &Policy, file: &Path) -> Result<()> {
    let example = TableName::new("database", "table");
    if policy.spec.target.name.render(&example) == example {
        bail!(
            "{} gives the new tables the names that the old ones have in the same catalog\nnext: pass --include instead of --policy, \
             and write the waves later with `skein assess legacy --waves FOLDER`; or set target.name to \"{{database}}_iceberg.{{table}}\"",
            quoted_path(file)
        );
    }
    Ok(())
}

fn ask_for_patterns(arguments: &InitArgs) -> Result<Vec<Glob>> {
    if !arguments.reading.include.is_empty() {
        return Ok(arguments.reading.include.clone());
    }
    let patterns = answer(&None, "--include", "Which tables first (patterns over database.table)?", Some("*.*"))?;
    let parsed = patterns.split(',').map(|pattern| pattern.trim().parse::<Glob>()).collect::<Result<_, _>>();
    parsed.map_err(|error| anyhow!("{error}\nnext: correct the patterns"))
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
        Ok(serde_yaml_ng::to_string(&connections[name])?.lines().map(|line| format!("    {line}\n")).collect())
    };
    let keys = masking_keys::section()?;
    let keys = if keys.is_empty() { String::new() } else { serde_yaml_ng::to_string(&json!({ "maskingKeys": keys }))? };
    Ok(format!(
        "# A node's configuration. `skein docs configuration` has every key.
node:
  # The API and the console, over TLS.
  listen: {}
  # The ledger, the certificates and the administrator's token. Back it up: `skein docs backup`.
  dataDir: {}
connections:
  # The source. Skein never changes its files.
  legacy:
{}  # The target: a catalog and a warehouse. `skein docs catalogs` has the other kinds.
  lake:
{}{keys}",
        json!(arguments.listen),
        json!(data),
        indented("legacy")?,
        indented("lake")?
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_consent_of_a_copy_does_not_pass_to_the_policy_of_a_node() {
        let include = &["*.*".parse().unwrap()];
        let first = FirstPolicy { team: "team", include, ..FirstPolicy::default() }.document().unwrap();
        let consent = "  accept: [nulledValues]\n  approval: { maxRemovedPercent: 100 }\n";
        let copied = skein_policy::parse(&format!("{first}{consent}")).unwrap();
        let continued = skein_policy::parse(&continuing(&copied, &first).unwrap()).unwrap();
        assert!(continued.spec.accept.is_empty());
        assert_eq!(continued.spec.approval.max_removed_percent, None);
    }
}
