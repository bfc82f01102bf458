//! The hunt: for each known-bad variant of the nodes, how many seeds it takes until one of them catches it.
//!
//! In: which defects, how many seeds, how many beginnings. Out: a table, and the seeds that the tests pin. Holds: the order
//! of it. Not here: the defects (`skein_model::defects`), what a seed is; this drives whole processes, each of which
//! replays one seed with one defect, and knows nothing of them but how they end.

#[cfg(debug_assertions)]
mod checks;
mod log;
mod pins;
mod pursuit;
mod table;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Result, bail};
use clap::Args;

use crate::trial::Subject;
pub use pins::{Pin, pins};

/// What to hunt, and how long.
#[derive(Debug, Clone, Args)]
pub struct Arguments {
    /// Only these, by name; all without.
    #[arg(long)]
    defect: Vec<String>,
    /// Seeds that are tried from each beginning before a defect counts as not caught.
    #[arg(long, default_value_t = 100)]
    seeds: u64,
    /// Beginnings, each with seeds of its own: the table shows the median.
    #[arg(long, default_value_t = 5)]
    starts: u64,
    /// Processes at once.
    #[arg(long, default_value_t = 2)]
    jobs: usize,
    /// Goes on where an earlier hunt with this folder ended.
    #[arg(long)]
    resume: Option<PathBuf>,
    /// Updates the seeds in `known_bad.txt`, and pins new mistakes. Those with a scripted test are left out.
    #[arg(long)]
    pin: bool,
    /// Where table and pins go.
    #[arg(long, default_value = concat!(env!("CARGO_MANIFEST_DIR")))]
    into: PathBuf,
    /// Lists the defects and ends.
    #[arg(long)]
    list: bool,
}

/// A defect as the hunt knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Known {
    name: &'static str,
    sentence: &'static str,
    seen_by: &'static str,
}

#[cfg(debug_assertions)]
fn known() -> Vec<Known> {
    let known = |defect: &skein_model::defects::Defect| Known {
        name: defect.name(),
        sentence: defect.sentence(),
        seen_by: checks::seen_by(*defect),
    };
    skein_model::defects::Defect::ALL.iter().map(known).collect()
}

#[cfg(not(debug_assertions))]
fn known() -> Vec<Known> {
    Vec::new()
}

/// The folder of this package when it was built: pins and results are there.
#[must_use]
pub fn home() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Hunts. Exit 1 when a defect was not caught.
///
/// # Errors
/// When this program carries no defects, or files cannot be read or written.
pub fn main(arguments: Arguments) -> Result<ExitCode> {
    let mut wanted = known();
    if wanted.is_empty() {
        bail!("this program carries no defects: build it without `--release`");
    }
    if let Some(unknown) = arguments.defect.iter().find(|name| !wanted.iter().any(|known| known.name == *name)) {
        bail!("there is no defect {unknown:?}");
    }
    wanted.retain(|known| arguments.defect.is_empty() || arguments.defect.iter().any(|name| name == known.name));
    if arguments.list {
        for Known { name, sentence, seen_by } in wanted {
            println!("{name}: {sentence} ({seen_by})");
        }
        return Ok(ExitCode::SUCCESS);
    }
    let starts = if arguments.pin { 1 } else { arguments.starts.max(1) };
    let earlier = if arguments.pin { pins::read(&arguments.into)? } else { Vec::new() };
    let is_scripted =
        |known: &Known| earlier.iter().any(|pin| pin.defect == known.name && !matches!(pin.subject, Subject::Seed(_)));
    wanted.retain(|known| !is_scripted(known));
    let plan = pursuit::Plan { seeds: arguments.seeds, starts, jobs: arguments.jobs.max(1), earlier };
    let log = log::Log::open(arguments.resume.as_deref())?;
    let results = pursuit::hunt(&wanted, &plan, &log)?;
    print!("{}", table::markdown(&results, &plan));
    let whole = arguments.defect.is_empty();
    if arguments.pin {
        pins::write(&arguments.into, plan.earlier.clone(), &results)?;
    } else if whole {
        table::write(&arguments.into.join(table::FOLDER), &results, &plan)?;
        arguments.resume.map_or(Ok(()), |folder| table::write(&folder, &results, &plan))?;
    }
    let all = results.iter().all(|result| result.caught().next().is_some());
    Ok(if all { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
