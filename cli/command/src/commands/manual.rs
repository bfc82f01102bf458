//! `docs`, `explain`, `schema`, `completions`, `man-pages`: what the program says about itself, without a node.

use std::ffi::OsStr;
use std::path::Path;

use anyhow::{Context, Result};
use clap::CommandFactory;
use clap_complete::Shell;
use skein_model::problem::Code;

use crate::args::Arguments;
use crate::output::{self, Table};

/// A page of the manual. Pages are in the program because an installed one has no checkout beside it.
struct ManualPage {
    /// Its path below `docs/`.
    path: &'static str,
    /// Further topics that it covers. Messages and scripts name them, so a released topic is never removed.
    aliases: &'static [&'static str],
    text: &'static str,
}

impl ManualPage {
    fn topic(&self) -> &'static str {
        topic_of(self.path)
    }

    fn topics(&self) -> impl Iterator<Item = &'static str> {
        std::iter::once(self.topic()).chain(self.aliases.iter().copied())
    }

    fn title(&self) -> &'static str {
        self.text.lines().next().unwrap_or_default().trim_start_matches("# ")
    }
}

macro_rules! pages {
    ($($path:literal => $aliases:expr,)+) => {
        &[$(ManualPage { path: $path, aliases: &$aliases, text: include_str!(concat!("../../../../docs/", $path)) },)+]
    };
}

const PAGES: &[ManualPage] = pages! {
    "README.md" => [],
    "start/install.md" => [],
    "start/copy.md" => [],
    "start/tutorial.md" => ["first-table", "playbook"],
    "start/alternatives.md" => [],
    "concepts.md" => [],
    "start/proof.md" => ["omissions"],
    "glossary.md" => [],
    "connect/hive.md" => ["hadoop", "kerberos", "metastore", "playbook-metastore", "transactional"],
    "connect/files.md" => ["csv", "exports", "layouts", "table-description"],
    "connect/delta-iceberg.md" => ["delta", "iceberg"],
    "connect/catalogs.md" => ["glue", "managed-tables"],
    "connect/storage.md" => ["certificates", "identity"],
    "migrate/assess.md" => ["usage"],
    "migrate/transform.md" => ["cast", "compute", "dedupe", "duplicates", "filter", "preview", "rejects"],
    "migrate/mask.md" => [],
    "migrate/layout.md" => ["file-layout", "partition", "sort"],
    "migrate/merge.md" => ["adopt", "append", "existing-tables", "upsert"],
    "migrate/window.md" => ["pilot", "side-by-side"],
    "migrate/fix.md" => ["agent", "mcp", "models", "quarantine"],
    "migrate/sync.md" => ["follow", "rollback"],
    "migrate/verify.md" => ["anomalies", "compare", "reports", "witness"],
    "migrate/repositories.md" => ["forges", "slot"],
    "migrate/jobs.md" => [
        "consumers", "consumers-engines", "consumers-pull-requests",
        "consumers-rewrites", "consumers-scan", "consumers-verify"
    ],
    "migrate/coding-agents.md" => [],
    "migrate/cutover.md" => ["engines", "readiness"],
    "migrate/retire.md" => [],
    "operate/fleet.md" => [],
    "operate/sizing.md" => ["providers", "scaling", "spark"],
    "operate/security.md" => ["tls"],
    "operate/access.md" => ["audit", "sign-in"],
    "operate/console.md" => ["backstage", "lists", "programme"],
    "operate/monitor.md" => ["alerts", "bottleneck", "events", "messages", "metrics", "traces"],
    "operate/pipelines.md" => ["datahub", "openlineage"],
    "operate/backup.md" => [],
    "upgrading.md" => [],
    "operate/troubleshooting.md" => ["outages"],
    "reference/commands.md" => [],
    "reference/policy.md" => [],
    "reference/expressions.md" => [],
    "reference/configuration.md" => [],
    "reference/errors.md" => [],
    "reference/formats.md" => ["changed-types", "sequencefile-rcfile", "text-tables"],
    "reference/limits.md" => ["combinations", "compatibility", "large-tables", "tested-services"],
    "reference/checksums.md" => ["checksum", "script"],
    "reference/performance.md" => [],
    "internals/console-design.md" => [],
    "internals/guard.md" => [],
    "internals/invariants.md" => [],
    "internals/simulation.md" => [],
};

/// Prints the page of `topic`, or lists the topics.
pub(crate) fn docs(topic: Option<&str>) -> Result<()> {
    match topic {
        Some(topic) => output::print(&output::page(page(topic)?))?,
        None => {
            let mut table = Table::new(&["topic", "~title", "~also"]);
            for page in PAGES {
                table.row(&[&page.topic(), &page.title(), &page.aliases.join(", ")]);
            }
            output::print(&table.render())?;
        }
    }
    Ok(())
}

/// Every topic, with the title of its page.
pub(crate) fn titles() -> impl Iterator<Item = (&'static str, &'static str)> {
    PAGES.iter().flat_map(|page| page.topics().map(move |topic| (topic, page.title())))
}

/// The page of a topic or an error code, or the page that a link in another page names.
pub(crate) fn page(topic: &str) -> Result<&'static str> {
    let path = topic.split('#').next().unwrap_or_default();
    let folder = path.rsplit('/').nth(1).unwrap_or_default();
    let name = topic_of(path);
    // `consumers/verify.md` is the topic `consumers-verify`, and not `verify`.
    find(&format!("{folder}-{name}"))
        .or_else(|| find(name))
        .with_context(|| format!("{topic:?} is not a topic\nnext: `skein docs` lists the topics"))
}

fn topic_of(path: &str) -> &str {
    let path = Path::new(path);
    // The first page of a folder has the folder's name.
    let named = if path.ends_with("README.md") { path.parent().unwrap_or(path) } else { path };
    match named.file_stem().and_then(OsStr::to_str) {
        Some(name) if name != "docs" => name,
        // The manual's own first page, which other pages link to as `README.md` or `../README.md`.
        _ => "introduction",
    }
}

fn find(name: &str) -> Option<&'static str> {
    if let Some(code) = Code::named(&name.to_ascii_uppercase()) {
        return Some(error_page(code));
    }
    let page = PAGES.iter().find(|page| page.topics().any(|topic| topic.eq_ignore_ascii_case(name)))?;
    Some(page.text)
}

fn error_page(code: Code) -> &'static str {
    const PAGES: &[&str] = skein_model::error_pages!("../../../../docs/errors");
    PAGES[code as usize]
}

pub(crate) fn explain(name: &str) -> Result<()> {
    let code = Code::named(&name.to_ascii_uppercase());
    let code = code.with_context(|| format!("{name:?} is not an error code; `skein docs errors` lists them"))?;
    output::print(&output::page(error_page(code)))
}

pub(crate) fn schema() -> Result<()> {
    let schema = skein_policy::json_schema(); // A schema is a document for programs in any case.
    if !output::document(&schema)? {
        output::json(&schema)?;
    }
    Ok(())
}

pub(crate) fn completions(shell: Shell) -> Result<()> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Arguments::command(), "skein", &mut script);
    output::print(&String::from_utf8(script).context("the completions are not UTF-8")?)
}

pub(crate) fn man_pages(folder: &Path) -> Result<()> {
    clap_mangen::generate_to(Arguments::command(), folder)
        .with_context(|| format!("cannot write into {}", folder.display()))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use clap::error::ErrorKind;

    use super::*;

    /// The words of the first command in a line of shell, without their quotes.
    fn shell_words(line: &str) -> Vec<String> {
        let mut words = Vec::new();
        let mut word: Option<String> = None;
        let mut quote = None;
        for character in line.chars() {
            match (quote, character) {
                (None, '"' | '\'') => {
                    quote = Some(character);
                    word.get_or_insert_default();
                }
                (Some(opening), _) if character == opening => quote = None,
                (None, ' ') => words.extend(word.take()),
                (None, '>') if word.as_deref() == Some("2") => return words,
                (None, '#' | '|' | '>' | '<' | '&' | ';' | ')') => break,
                _ => word.get_or_insert_default().push(character),
            }
        }
        words.extend(word);
        words
    }

    /// The calls of `skein` in a block of shell, or after the prompts of a session.
    fn calls_in(block: &str) -> Vec<Vec<String>> {
        let joined = block.replace("\\\n", " ");
        let lines: Vec<&str> = match joined.split_once('\n') {
            Some(("sh", script)) => script.lines().collect(),
            Some(("console", session)) => session.lines().filter(|line| line.starts_with("$ ")).collect(),
            _ => Vec::new(),
        };
        let mut calls = Vec::new();
        for line in lines {
            for (start, _) in line.match_indices("skein ") {
                let before = &line[..start];
                if before.is_empty() || before.ends_with([' ', '(']) {
                    calls.push(shell_words(&line[start..]));
                }
            }
        }
        calls
    }

    #[test]
    fn every_command_in_a_guide_is_accepted_by_the_command_line() {
        let is_guide = |page: &&ManualPage| {
            ["start/", "connect/", "migrate/", "operate/"].iter().any(|folder| page.path.starts_with(folder))
        };
        let mut parsed = 0;
        let mut refused = Vec::new();
        for page in PAGES.iter().filter(is_guide) {
            for (index, part) in page.text.split("```").enumerate() {
                let is_block = index % 2 == 1;
                let calls = if is_block {
                    calls_in(part)
                } else {
                    let spans = part.split('`').skip(1).step_by(2).filter(|span| span.starts_with("skein "));
                    spans.map(|span| shell_words(&span.replace('\n', " "))).collect()
                };
                for words in calls {
                    parsed += 1;
                    let Err(error) = Arguments::try_parse_from(&words) else { continue };
                    let is_wrong = match error.kind() {
                        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => false,
                        ErrorKind::UnknownArgument | ErrorKind::InvalidSubcommand | ErrorKind::ArgumentConflict => true,
                        // A sentence may leave out arguments, or give placeholders for them.
                        _ => is_block,
                    };
                    if is_wrong {
                        refused.push(format!("{}: {}\n{error}", page.path, words.join(" ")));
                    }
                }
            }
        }
        assert!(refused.is_empty(), "{}", refused.join("\n"));
        assert!(parsed > 200, "only {parsed} commands were found");
    }

    #[test]
    fn every_page_of_the_manual_is_found_by_its_path() {
        for folder in ["", "start", "connect", "migrate", "operate", "reference", "errors", "internals"] {
            let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs").join(folder);
            for path in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
                if path.extension().is_some_and(|ending| ending == "md") && !path.ends_with("SUMMARY.md") {
                    assert_eq!(page(path.to_str().unwrap()).unwrap(), std::fs::read_to_string(&path).unwrap());
                }
            }
        }
    }

    #[test]
    fn every_released_topic_leads_to_the_same_page_as_its_released_path() {
        for line in include_str!("../../../../tests/data/released/docs-topics.txt").lines() {
            let (topic, path) = line.split_once(' ').unwrap();
            assert_eq!(page(topic).unwrap(), page(path).unwrap(), "{line}");
        }
    }

    #[test]
    fn no_topic_names_two_pages() {
        let mut seen = std::collections::BTreeSet::new();
        for (topic, _) in titles() {
            assert!(seen.insert(topic), "{topic}");
        }
    }

    #[test]
    fn dedupe_and_a_link_with_an_anchor_find_the_guide() {
        let guide = include_str!("../../../../docs/migrate/transform.md");
        assert_eq!(page("dedupe").unwrap(), guide);
        assert_eq!(page("../migrate/transform.md#remove-duplicates").unwrap(), guide);
    }

    #[test]
    fn the_type_of_a_problem_document_leads_to_its_page_and_an_unknown_topic_is_refused() {
        assert_eq!(page("docs/errors/IO.md").unwrap(), error_page(Code::Io));
        assert!(page("nothing").unwrap_err().to_string().contains("skein docs"));
    }
}
