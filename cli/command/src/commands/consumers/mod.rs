//! `consumers`: find, rewrite and verify the code that uses a policy's tables.

mod engine;
mod findings;
pub(crate) mod followed;
mod next;
mod pulls;
mod show;
pub(crate) mod tools;
pub(crate) mod usage;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use serde_json::{Value, json};
use skein_consumers::delivery::RecordName;
use skein_consumers::verify::Verifier;
use skein_consumers::views::NewView;
use skein_consumers::{Files, Finding, Options, Scan, report, views};
use skein_ledger::consumers::{
    Consumer, ConsumerState, ProofLevel, RepositoryScan, ScannedCommit, ScannedRepository, StatementResults,
    VIEWS_REPOSITORY, has_difference, view_file,
};
use skein_model::connection::LegacyEngine;
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::plan::Planned;
use skein_protocol::consumers::{Mapping, RewriteQuestion, RewriteReply, TableMapping};

use crate::args::{CodeArgs, ConsumersCommand, TablesArgs};
use crate::client::Client;
use crate::exit::Exit;
use crate::output::{self, Tone, note};
use crate::{files, input};

/// The tables that move, and the node that knows of them.
struct Tables {
    options: Options,
    client: Option<Client>,
    /// Whether they are those of an applied policy.
    is_applied: bool,
}

impl Tables {
    fn of(client: impl Fn() -> Result<Client>, arguments: &TablesArgs) -> Result<Self> {
        let client = arguments.policy.as_ref().map(|_| client()).transpose()?;
        let is_applied = arguments.policy.as_ref().is_some_and(|policy| !Path::new(policy).is_file());
        let mut mapping: Mapping = match (&client, &arguments.policy, &arguments.mapping) {
            (Some(client), Some(name), _) if is_applied => client.get(&format!("/v1/policies/{name}/mapping"), &[])?,
            (Some(client), Some(file), _) => planned(client, Path::new(file))?,
            (.., file) => read_json(
                file.as_deref().context("neither --policy nor --mapping is given")?,
                "skein consumers mapping",
            )?,
        };
        mapping.has_model &= is_applied && !arguments.no_model;
        mapping.catalog = arguments.catalog.clone().unwrap_or(mapping.catalog);
        let engine = if arguments.hive { LegacyEngine::Hive } else { LegacyEngine::Spark };
        let (database, variables) = (arguments.database.clone(), arguments.variables.iter().cloned().collect());
        Ok(Self { options: Options { mapping, engine, database, variables, readable: None }, client, is_applied })
    }

    fn path(&self, last: &str) -> String {
        format!("/v1/policies/{}/{last}", self.options.mapping.policy)
    }

    /// The scan with what earlier verifications have shown.
    fn judged(&self, scan: Scan) -> Scan {
        scan.with_differences(&self.options.mapping.differences)
    }

    fn scan(&self, files: &Files) -> Scan {
        self.judged(Scan::of(files, &self.options))
    }

    /// Tells the node the differences that a verification has found or ended. Other results need no record, and so no right to write.
    fn report_results(&self, mut results: StatementResults) -> Result<()> {
        let known = &self.options.mapping.differences;
        results.retain(|statement, by_session| has_difference(by_session) || known.contains_key(statement));
        if results.is_empty() || !self.is_applied {
            return Ok(());
        }
        self.send(&json!({ "repository": "", "scan": null, "results": results }))
            .context("the results are not recorded for the cut-over")
    }

    fn scan_to_edit(&self, files: &Files, verifier: Option<&Verifier<'_>>) -> Result<Scan> {
        match self.model() {
            Some(ask) => Scan::with_model(files, &self.options, &ask, verifier),
            None => Ok(Scan::of(files, &self.options)),
        }
    }

    /// Asks the node's model, if it has one.
    fn model(&self) -> Option<impl Fn(&RewriteQuestion) -> Result<RewriteReply>> {
        let client = self.client.as_ref().filter(|_| self.options.mapping.has_model)?;
        Some(move |question: &RewriteQuestion| client.post(&self.path("rewrites"), question))
    }

    fn recorded(&self) -> Result<Vec<ScannedRepository>> {
        self.client.as_ref().map_or_else(|| Ok(Vec::new()), |client| client.get(&self.path("consumers"), &[]))
    }

    /// Records the scan of the code at `place`. Its other records go only afterwards, so that the cut-over always has one.
    fn record(
        &self,
        given: Option<&str>,
        place: &str,
        mut scan: RepositoryScan,
        succeeds: &dyn Fn(&ScannedCommit) -> bool,
    ) -> Result<()> {
        if let Some(remote) = scan.remote_name().filter(|remote| self.options.mapping.answers.contains_key(remote)) {
            note!(
                "note: the fleet follows {} and records its scans, so this one is not recorded",
                output::one_line(&remote)
            );
            return Ok(());
        }
        let recorded = self.recorded()?;
        let RecordName { name, replaced } = RecordName::of(given, place, &scan, &recorded, succeeds);
        scan.pull_request = scan.pull_request.or_else(|| replaced.iter().find_map(|one| one.scan.pull_request.clone()));
        self.send(&json!({ "repository": name, "scan": scan }))?;
        replaced.iter().try_for_each(|one| self.send(&json!({ "repository": one.repository, "scan": null })))
    }

    /// Prints the node's step for the policy.
    fn print_next_step(&self) {
        if let Some(client) = self.client.as_ref().filter(|_| self.is_applied && output::is_text()) {
            crate::next_step::of_policy(client, &self.options.mapping.policy.0);
        }
    }

    /// Sends a `ConsumersReport`.
    fn send(&self, report: &Value) -> Result<()> {
        let Some(client) = &self.client else { return Ok(()) };
        client.post::<Option<ScannedRepository>>(&self.path("consumers"), report).map(drop)
    }

    /// Replaces the node's record of the source's views, and returns the uses in it.
    fn record_views(&self, attempted: &[NewView], fingerprints: BTreeMap<TableName, Hash256>) -> Result<Vec<Consumer>> {
        let earlier = self.recorded()?.into_iter().find(|one| one.repository == VIEWS_REPOSITORY);
        let Some(report) = views::report(&self.options, earlier.as_ref(), attempted, fingerprints) else {
            return Ok(Vec::new());
        };
        self.send(&json!({ "repository": report.repository, "scan": report.scan, "views": report.views }))?;
        Ok(report.scan.map(|scan| scan.consumers).unwrap_or_default())
    }

    /// Records the outcome of `--create`. A view that was replaced under its own name has a new definition now.
    fn record_created_views(&self, attempted: &[NewView]) -> Result<()> {
        let mut fingerprints = views::fingerprints(&self.options.mapping);
        if let Some(client) = &self.client
            && self.options.mapping.keeps_names
        {
            let now: Mapping = client.get(&self.path("mapping"), &[])?;
            let mut replaced = views::fingerprints(&now);
            replaced.retain(|name, _| attempted.iter().any(|one| one.is_created && one.view == *name));
            fingerprints.extend(replaced);
        }
        self.record_views(attempted, fingerprints).map(drop)
    }

    /// Records the source's views on the tables as consumers, and names those that need work.
    fn report_views(&self) -> Result<()> {
        if self.options.mapping.other_views.is_none() {
            note!("warning: the node has not read the source's views, so they are not checked");
            return Ok(());
        }
        let uses = self.record_views(&[], views::fingerprints(&self.options.mapping))?;
        let open = uses.iter().filter(|one| !one.has_moved());
        let line = |one: &Consumer| format!("{} reads {}, and {}: {}\n", one.file, one.table, one.label(), one.note);
        output::tell(&output::limited(5, "views", open.map(|one| output::fitted(&line(one)))));
        Ok(())
    }

    /// Adds the other views that need work to those that the policy selects.
    fn select_all_views(&mut self) -> Result<()> {
        let uses = views::uses(&self.options);
        let unread =
            "the source's views are not known\nnext: name an applied policy, and check its source's connection";
        let others = self.options.mapping.other_views.take().context(unread)?;
        let (left, settled): (Vec<_>, Vec<_>) = others.into_iter().partition(|view| {
            view.definition.is_unreadable || uses.iter().any(|one| !one.has_moved() && one.file == view_file(&view.old))
        });
        self.options.mapping.views.extend(left);
        self.options.mapping.other_views = Some(settled);
        Ok(())
    }
}

/// The code that a command names, and the tables that move.
struct ScannedCode<'a> {
    arguments: &'a CodeArgs,
    files: Files,
    tables: Tables,
    /// It is read with the files, before any edit.
    commit: Option<ScannedCommit>,
}

impl<'a> ScannedCode<'a> {
    fn read(client: impl Fn() -> Result<Client>, arguments: &'a CodeArgs) -> Result<Self> {
        let files = Files::read(Path::new(""), &arguments.paths)?;
        let tables = Tables::of(client, &arguments.tables)?;
        let files = files.with_answers_in(&tables.options.mapping);
        output::warnings::tell(4, &files.warnings());
        if arguments.report.is_some() && !tables.is_applied {
            bail!("--report needs an applied policy\nnext: give its name with --policy");
        }
        let commit = if arguments.report.is_some() { files.commit() } else { Ok(None) };
        let commit = commit.unwrap_or_else(|error| {
            note!("warning: the scan names no commit, so the cut-over cannot tell when it is stale: {error:#}");
            None
        });
        Ok(Self { arguments, files, tables, commit })
    }

    /// Records a scan, if `--report` asks for that.
    fn report(&self, scan: &Scan) -> Result<()> {
        let (Some(given), Some(path)) = (&self.arguments.report, self.arguments.paths.first()) else { return Ok(()) };
        let folder = path.canonicalize().with_context(|| files::unreadable(path))?;
        let scan = RepositoryScan { commit: self.commit.clone(), ..scan.recorded(None) };
        let succeeds = |earlier: &ScannedCommit| {
            self.commit.as_ref().is_some_and(|own| skein_consumers::delivery::continues_default_branch(own, earlier))
        };
        self.tables.record(given.as_deref(), &folder.to_string_lossy(), scan, &succeeds)
    }
}

fn read_json<T: serde::de::DeserializeOwned>(file: &Path, command: &str) -> Result<T> {
    let bytes = files::read(file)?;
    let json = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
    serde_json::from_slice(json).map_err(|error| {
        anyhow!("{} cannot be used: {error}\nnext: write it with `{command}`, as UTF-8", file.display())
    })
}

/// The mapping of a policy that is not applied.
fn planned(client: &Client, file: &Path) -> Result<Mapping> {
    let document = input::read_policy(file)?;
    let (planned, ..) = super::plan::planned(client, &document)?;
    let policy =
        skein_policy::parse(&document).map_err(|_| anyhow!("{} has errors\nnext: run `skein lint`", file.display()))?;
    let tables = planned.into_iter().flat_map(|one| match one.planned {
        Planned::Ready(plan) => TableMapping::of(&plan),
        Planned::Refused(refusal) => {
            let why =
                format!("{} is refused, so its new columns are not known; `skein plan` says why", refusal.dataset);
            vec![TableMapping::of_names(refusal.dataset.clone(), refusal.target.unwrap_or(refusal.dataset), Some(why))]
        }
    });
    let keeps_names = policy.spec.renames();
    let catalog = policy.spec.target.connection.0;
    Ok(Mapping { policy: policy.metadata.name, catalog, keeps_names, tables: tables.collect(), ..Mapping::default() })
}

pub(crate) fn run(client: impl Fn() -> Result<Client>, command: &ConsumersCommand) -> Result<Exit> {
    match command {
        ConsumersCommand::Scan { code, sarif, baseline } => {
            let code = ScannedCode::read(&client, code)?;
            let mut scan = code.tables.scan(&code.files);
            code.report(&scan)?;
            if let Some(file) = baseline {
                let earlier = read_json(file, "skein consumers scan -o json")?;
                scan.leave_out(&earlier).map_err(|why| anyhow!("{} is no scan: {why}", file.display()))?;
            }
            let shown = if *sarif {
                output::line(&scan.sarif())
            } else {
                show::scan(&scan, Tone::Attention.unless(scan.is_clean()), &show::standing(&scan))
            };
            // A closed pipe must not keep the views from the node.
            if code.arguments.report.is_some() {
                code.tables.report_views()?;
            }
            shown?;
            if output::is_text() && !sarif && baseline.is_none() {
                next::after_scan(&code, &scan);
            }
            Ok(Exit::Changes.unless(scan.is_clean()))
        }
        ConsumersCommand::Rewrite { code, engine, diff } => {
            let code = ScannedCode::read(&client, code)?;
            let ScannedCode { files, tables, .. } = &code;
            let scan = engine::with_verifier(engine, &tables.options, |verifier| tables.scan_to_edit(files, verifier))?;
            let new = scan.rewritten(files);
            let changed = report::changed(files, &new).count() as u64;
            // An edit that fails a check, or that nothing has checked, is left to a person too.
            let left = [&Scan::of(&new, &tables.options), &scan].map(|scan| scan.count(ConsumerState::NeedsPerson));
            let left = left[0].max(left[1]);
            let done = if *diff { "would change" } else { "changed" };
            let verdict = format!("{} {done}; {left} left to a person", output::counted(changed, "file"));
            if *diff {
                output::patch(&report::diff(files, &new))?;
                output::tell(&findings::questions([&scan]));
                note!("{verdict}");
            } else {
                report::changed(files, &new).try_for_each(|(_, file)| file.save())?;
                show::scan(&scan, Tone::Attention.unless(left == 0), &verdict)?;
            }
            code.report(&scan)?;
            match diff {
                _ if !output::is_text() => {}
                true if changed > 0 => next::rewrite(&code, "make these edits"),
                _ => next::record(&code, &scan)?,
            }
            Ok(Exit::Success)
        }
        ConsumersCommand::Verify { code, engine, since } => {
            let code = ScannedCode::read(&client, code)?;
            let ScannedCode { files, tables, .. } = &code;
            let verified = |verifier: Option<&Verifier<'_>>| {
                verify(tables, files, since.as_deref(), verifier.context("no engine is named")?)
            };
            let (old, new) = engine::with_verifier(engine, &tables.options, verified)?;
            // A closed pipe must not lose the results, nor a refusal of the node hide them.
            let reported = tables
                .report_results(new.results(since.is_none().then_some(&old)))
                .and_then(|()| code.report(if since.is_some() { &new } else { &old }));
            let proof = is_proved(&old);
            let shown = show::verification(&old, &new, since.is_some(), matches!(proof, Ok(true)));
            reported.and(shown)?;
            let is_proved = proof?;
            match since {
                _ if !output::is_text() => {}
                _ if !new.is_clean() => next::correct("verify"),
                None => next::rewrite(&code, "make the edits"),
                Some(_) if code.arguments.report.is_some() => tables.print_next_step(),
                Some(_) => next::record(&code, &old)?,
            }
            Ok(Exit::NotCommitted.unless(is_proved))
        }
        ConsumersCommand::PullRequests { repositories, forge, gitlab_root, forge_ca_file, commit, tables, engine } => {
            let forge = pulls::forge(repositories, *forge, gitlab_root.as_deref(), forge_ca_file.as_deref())?;
            let tables = Tables::of(&client, tables)?;
            engine::with_verifier(engine, &tables.options, |verifier| pulls::run(&tables, &forge, commit, verifier))
        }
        ConsumersCommand::Views { tables, bridges: true, .. } => {
            let bridges = views::bridges(&Tables::of(&client, tables)?.options);
            output::print(&bridges.into_iter().map(|line| output::sql(&line) + "\n").collect::<String>())
                .map(|()| Exit::Success)
        }
        ConsumersCommand::Views { tables, engine, create, all, .. } => {
            let mut tables = Tables::of(&client, tables)?;
            if *all {
                tables.select_all_views()?;
            } else if tables.is_applied && tables.options.mapping.other_views.is_none() {
                note!("warning: the node could not read all of the source's views, so some may be missing");
            }
            let views = engine::with_verifier(engine, &tables.options, |verifier| {
                views::migrate(&tables.options, verifier, *create)
            })?;
            if tables.is_applied && *create {
                tables.record_created_views(&views)?;
            }
            show::views(&views)?;
            let is_done = views.iter().all(|view| view.statement.is_some() && view.is_created == *create);
            let differs = views.iter().any(|view| view.level == Some(ProofLevel::Differs) && !view.is_created);
            Ok(Exit::NotCommitted.unless(is_done && !differs))
        }
        ConsumersCommand::Mapping(tables) => {
            output::json(&Tables::of(&client, tables)?.options.mapping).map(|()| Exit::Success)
        }
        ConsumersCommand::Answer(arguments) => followed::answer(&client()?, arguments),
        ConsumersCommand::List { policy, forget } => {
            let (client, path) = (client()?, format!("/v1/policies/{policy}/consumers"));
            if let Some(repository) = forget {
                client.post::<Option<ScannedRepository>>(&path, &json!({ "repository": repository, "scan": null }))?;
            }
            let repositories: Vec<ScannedRepository> = client.get(&path, &[])?;
            let followed = followed::read(&client, policy)?;
            show::repositories(&repositories)?;
            if output::is_text() && followed.is_empty() {
                next::after_list(policy, &repositories);
            } else if output::is_text() {
                output::print(&followed::text(policy, &followed))?;
                crate::next_step::of_policy(&client, policy);
            }
            Ok(Exit::Success)
        }
    }
}

/// The scans of the old code and of the new, with the levels that were reached.
fn verify(tables: &Tables, files: &Files, since: Option<&str>, verifier: &Verifier<'_>) -> Result<(Scan, Scan)> {
    let (mut old, mut new) = match since {
        Some(revision) => (Scan::of(&files.at_revision(revision)?, &tables.options), Scan::of(files, &tables.options)),
        None => {
            let old = tables.scan_to_edit(files, Some(verifier))?;
            let new = Scan::of(&old.rewritten(files), &tables.options);
            (old, new)
        }
    };
    verifier.verify(&mut old, &mut new)?;
    let (mut old, new) = (old.with_differences(&StatementResults::new()), tables.judged(new));
    let known: BTreeSet<String> = old.unread.iter().map(|one| one.file.clone()).collect();
    old.unread.extend(new.unread.iter().filter(|one| !known.contains(&one.file)).cloned());
    // An old use that has no edit is in the new code too, and is not shown twice.
    let is_news = |one: &&Finding| {
        let is_shown = !one.consumer.has_moved() || one.mark.is_some();
        match since {
            Some(_) => is_shown || one.consumer.level == Some(ProofLevel::Parses),
            None => is_shown && one.consumer.level.is_some(),
        }
    };
    old.new_code = new.uses.iter().filter(is_news).cloned().collect();
    Ok((old, new))
}

/// Whether each use of an old table gave the same result, and nothing is open or uncompared in the new code.
fn is_proved(old: &Scan) -> Result<bool> {
    let uses = || old.uses.iter().filter(|one| !one.is_done()).map(|one| &one.consumer);
    if uses().next().is_none() && old.new_code.is_empty() && old.unread.is_empty() {
        bail!(
            "the old code has no use of an old table, so nothing was compared\nnext: if it is rewritten already, give --since REVISION"
        );
    }
    let is_same = |one: &Consumer| one.level == Some(ProofLevel::SameResult);
    // Code that needs no edit and has none gets no level if the verifier cannot run it, as with Trino's queries.
    let is_excused = |one: &Consumer| one.level.is_none() && one.state == ConsumerState::Fine;
    let is_old_proved = uses().any(is_same) && uses().all(|one| is_same(one) || is_excused(one));
    let is_new_proved = old.new_code.iter().all(|one| is_same(&one.consumer) && one.consumer.has_moved());
    Ok(old.unread.is_empty() && is_old_proved && is_new_proved)
}

/// Scans the demonstration's repository, records and shows what it finds.
pub(crate) fn demonstrate(client: &Client, policy: &str, folder: &Path) -> Result<()> {
    let tables =
        Tables::of(|| Ok(client.clone()), &TablesArgs { policy: Some(policy.to_owned()), ..TablesArgs::default() })?;
    let scan = Scan::of(&Files::read(folder, &[".".into()])?, &tables.options);
    tables.record(Some("consumers"), "", scan.recorded(None), &|_| false)?;
    show::briefly(&scan)
}
