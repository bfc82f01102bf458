//! `consumers pull-requests`: delivers the edits of a list of repositories.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use serde_json::json;
use skein_consumers::delivery::{Delivery, Forge, ForgeKind, Repository, TOKEN_VARIABLE, deliver};
use skein_consumers::verify::Verifier;
use skein_consumers::{Files, Scan};
use skein_protocol::consumers::ConsumerState;

use super::Tables;
use crate::args::{Connection, ForgeName, Format};
use crate::exit::Exit;
use crate::output::{self, Table, one_line};
use crate::{client, input};

/// The repositories and their forge. One token serves one host.
pub(super) fn forge(given: &[String], name: Option<ForgeName>) -> Result<(Forge, Vec<Repository>)> {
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
    let kind = match (name, origin.as_str()) {
        (Some(ForgeName::Github), _) | (None, "https://github.com") => ForgeKind::GitHub,
        (Some(ForgeName::Gitlab), _) | (None, "https://gitlab.com") => ForgeKind::GitLab,
        (Some(ForgeName::Gitea), _) => ForgeKind::Gitea,
        (None, _) => bail!("the software of {origin} is not known\nnext: name it with --forge"),
    };
    let token =
        std::env::var(TOKEN_VARIABLE).ok().map(|token| token.trim().to_owned()).filter(|token| !token.is_empty());
    let token = token.with_context(|| {
        format!("{TOKEN_VARIABLE} is not set\nnext: set it to a token that may push and open pull requests")
    })?;
    let config = ureq::Agent::config_builder()
        .http_status_as_error(false)
        .max_redirects(0)
        .timeout_global(Some(Duration::from_secs(120)));
    let config = config
        .user_agent(concat!("skein/", env!("CARGO_PKG_VERSION")))
        .tls_config(client::trust::config(&Connection::default())?);
    Ok((Forge { kind, token, agent: config.build().into() }, repositories))
}

pub(super) fn run(
    tables: &Tables,
    (forge, repositories): &(Forge, Vec<Repository>),
    verifier: Option<&Verifier<'_>>,
    format: Format,
) -> Result<Exit> {
    let scan = |files: &Files| {
        let mut scan = tables.scan_to_edit(files)?;
        let mut new = Scan::of(&scan.rewritten(files), &tables.options);
        verifier.map(|verifier| verifier.verify(&mut scan, &mut new)).transpose()?;
        Ok(scan)
    };
    let (mut table, mut rows, mut exit) =
        (Table::new(&["REPOSITORY", "DONE", ">EDITS", ">PEOPLE", "~PULL REQUEST"]), Vec::new(), Exit::Success);
    for repository in repositories {
        let name = repository.name();
        let outcome =
            deliver(forge, repository, &tables.options.mapping.policy.0, &scan).and_then(|(done, scan, pull)| {
                tables.report(tables.is_applied.then_some(&name), || scan.recorded(pull.clone()))?;
                Ok((done, scan, pull))
            });
        // One repository that refuses holds up no other.
        let (done, scan, pull) = match outcome {
            Ok(outcome) => outcome,
            Err(error) => {
                rows.push(json!({ "repository": name, "error": format!("{error:#}") }));
                output::error(&error.context(name));
                exit = Exit::Failure;
                continue;
            }
        };
        let (edits, people) = (scan.count(ConsumerState::NeedsEdit), scan.count(ConsumerState::NeedsPerson));
        rows.push(
            json!({ "repository": name, "done": done, "edits": edits, "needsPerson": people, "pullRequest": pull }),
        );
        let done = match done {
            Delivery::NothingToEdit => "nothing to edit",
            Delivery::Opened => "opened",
            Delivery::Updated => "updated",
            Delivery::Unchanged => "unchanged",
            Delivery::LeftToPeople => "left to people",
        };
        let pull = pull.map(|pull| format!("{} ({})", one_line(&pull.url), pull.state.name())).unwrap_or_default();
        table.row([name, done.to_owned(), edits.to_string(), people.to_string(), pull].map(Into::into).into());
    }
    if !output::document(format, &rows)? {
        output::print(&table.render())?;
    }
    Ok(exit)
}
