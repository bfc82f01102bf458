//! `consumers pull-requests`: delivers the edits of a list of repositories.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use serde_json::json;
use skein_consumers::delivery::{
    Ask, CommitSettings, Delivered, Delivery, Forge, ForgeCaller, Repository, TOKEN_VARIABLE, Workshop,
    default_message, deliver, forge_of_cloud,
};
use skein_consumers::verify::Verifier;
use skein_ledger::consumers::ConsumerState;
use skein_model::connection::ForgeKind;

use super::{Tables, findings, show};
use crate::args::{CommitArgs, ForgeName};
use crate::exit::Exit;
use crate::input;
use crate::output::{self, Table, Tone};

/// The repositories and their forge. One token serves one host.
pub(super) fn forge(
    given: &[String],
    name: Option<ForgeName>,
    gitlab_root: Option<&str>,
    ca_file: Option<&Path>,
) -> Result<(Forge, Vec<Repository>)> {
    let mut repositories: Vec<Repository> = Vec::new();
    for one in given {
        let list =
            if one.contains("://") || one.contains('@') { one.clone() } else { input::read_document(Path::new(one))? };
        for url in list
            .trim_start_matches('\u{feff}')
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty() && !line.starts_with('#'))
        {
            repositories.push(
                url.parse().map_err(|why| anyhow!("repository {} cannot be used: {why}", repositories.len() + 1))?,
            );
        }
    }
    let origin = &repositories.first().context("no repository is named")?.origin;
    if let Some(other) = repositories.iter().find(|one| one.origin != *origin) {
        bail!(
            "the repositories are on {origin} and on {}, and the token is for one\nnext: run it once for each",
            other.origin
        );
    }
    let kind = match name {
        Some(ForgeName::Github) => ForgeKind::GitHub,
        Some(ForgeName::Gitlab) => ForgeKind::GitLab,
        Some(ForgeName::Gitea) => ForgeKind::Gitea,
        None => forge_of_cloud(origin)
            .with_context(|| format!("the software of {origin} is not known\nnext: name it with --forge"))?,
    };
    let root = match gitlab_root.unwrap_or_default().trim_matches('/') {
        "" => String::new(),
        path if kind == ForgeKind::GitLab => format!("{path}/"),
        _ => bail!("--gitlab-root is given, and the forge is not GitLab\nnext: leave it out"),
    };
    if let Some(other) = repositories.iter().find(|one| !one.path.starts_with(&root)) {
        bail!(
            "{} is not below /{root}\nnext: give --gitlab-root the path between the host and the group",
            other.name()
        );
    }
    let token =
        std::env::var(TOKEN_VARIABLE).ok().map(|token| token.trim().to_owned()).filter(|token| !token.is_empty());
    let token = token.with_context(|| {
        format!("{TOKEN_VARIABLE} is not set\nnext: set it to a token that may push and open pull requests")
    })?;
    Ok((Forge::new(kind, token, root, ca_file, ForgeCaller::CommandLine(wait))?, repositories))
}

fn wait(pause: Duration) {
    output::tell(&format!("The forge's rate limit is reached; waiting {} s.\n", pause.as_secs()));
    std::thread::sleep(pause);
}

pub(super) fn run(
    tables: &Tables,
    (forge, repositories): &(Forge, Vec<Repository>),
    commit: &CommitArgs,
    verifier: Option<&Verifier<'_>>,
) -> Result<Exit> {
    let policy = &tables.options.mapping.policy.0;
    let commit = CommitSettings {
        policy: policy.clone(),
        branch: commit.branch.clone().unwrap_or_else(|| format!("skein/{policy}")),
        message: commit.message.clone().unwrap_or_else(|| default_message(policy)),
        author: commit.author.clone().unwrap_or_default(),
        signs: commit.sign,
    };
    let model = tables.model();
    let deliver_one = |repository: &Repository| -> Result<Delivered> {
        let folder = tempfile::tempdir()?;
        let workshop = Workshop {
            forge,
            repository,
            commit: commit.clone(),
            folder: folder.path(),
            model: model.as_ref().map(|ask| ask as Ask<'_>),
            agent: None,
            note_try: &|_| Ok(()),
            verifier,
        };
        let delivered = deliver(&workshop, &tables.options, &|results| tables.report_results(results))?;
        if tables.is_applied {
            // The delivery has just read both branches. Its clone is too shallow to show their history.
            let is_delivered = |branch: &String| *branch == delivered.base || *branch == commit.branch;
            tables.record(None, &repository.name(), delivered.recorded.clone(), &|earlier| {
                earlier.branch.as_ref().is_some_and(is_delivered)
            })?;
        }
        Ok(delivered)
    };
    let mut warnings = Vec::new();
    let mut table = Table::new(&["REPOSITORY", "DONE", ">EDITS", ">PEOPLE", "~PULL REQUEST"]);
    let mut rows = Vec::new();
    let mut failures = Vec::new();
    let mut scans = Vec::new();
    for repository in repositories {
        let name = repository.name();
        let outcome = deliver_one(repository).and_then(|delivered| {
            warnings.extend(delivered.warnings.iter().map(|warning| format!("{name}: {warning}")));
            if let Some(why) = delivered.refusal {
                bail!(why);
            }
            Ok(delivered)
        });
        // One repository that refuses holds up no other.
        let Delivered { done, scan, recorded, is_draft, .. } = match outcome {
            Ok(outcome) => outcome,
            Err(error) => {
                rows.push(json!({ "repository": name, "error": format!("{error:#}") }));
                failures.push((output::causes(&error).replace('\n', "; "), name));
                continue;
            }
        };
        let untested = scan.coverage.filter(|coverage| coverage.not_run > 0);
        warnings.extend(untested.map(|coverage| format!("{name}: {coverage}")));
        let pull = recorded.pull_request;
        let (edits, people) = (scan.count(ConsumerState::NeedsEdit), scan.count(ConsumerState::NeedsPerson));
        rows.push(
            json!({ "repository": name, "done": done, "edits": edits, "needsPerson": people, "pullRequest": pull, "draft": is_draft, "coverage": scan.coverage }),
        );
        let done = match done {
            Delivery::NothingToEdit => "nothing to edit",
            Delivery::Opened => "opened",
            Delivery::Updated => "updated",
            Delivery::Unchanged => "unchanged",
            Delivery::LeftToPeople => "left to people",
        };
        let pull = pull
            .map(|pull| {
                format!("{} ({})", pull.url, if is_draft { "draft".to_owned() } else { pull.state.to_string() })
            })
            .unwrap_or_default();
        table.row(&[&name, &done, &edits, &people, &pull]);
        scans.push(scan);
    }
    let is_delivered = failures.is_empty();
    if !output::document(&rows)? {
        let all = output::counted_as(repositories.len() as u64, "repository", "repositories");
        output::verdict(Tone::Attention.unless(is_delivered), &format!("{} of {all} delivered", scans.len()))?;
    }
    output::tell(&output::findings(8, "failure", failures));
    if output::is_text() {
        output::print(&(show::cut(&table, "repositories") + &findings::questions(&scans)))?;
    }
    output::warnings::tell(4, &warnings);
    if is_delivered {
        tables.print_next_step();
    }
    Ok(Exit::Failure.unless(is_delivered))
}
