//! Kills a node at each point of a change of voters, while documents are being written.
//!
//! A point is a moment at which some node's view of the voters or of its own leadership changes, or at which it receives the
//! earlier documents.

mod course;
mod holdings;

use std::fmt;
use std::process::Command;
use std::str::FromStr;

use anyhow::{Context, Result, anyhow};

use crate::shim;
use crate::trial::{AGAIN, End, Subject, Trial};

/// Precedes the number of points in a trial's output.
const POINTS: &str = "points: ";

/// The cause of a change of voters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// Two nodes join a single voter.
    Growth,
    /// A voter dies, and a learner replaces it.
    Death,
    /// The leader is drained: a learner is promoted, another voter leads, and the old leader is demoted.
    Drain,
    /// A voter is removed, and a learner replaces it.
    Removal,
}

impl Cause {
    const ALL: [Self; 4] = [Self::Growth, Self::Death, Self::Drain, Self::Removal];

    fn name(self) -> &'static str {
        match self {
            Self::Growth => "growth",
            Self::Death => "death",
            Self::Drain => "drain",
            Self::Removal => "removal",
        }
    }

    fn machines(self) -> usize {
        match self {
            Self::Growth => 3,
            Self::Death | Self::Drain | Self::Removal => 4,
        }
    }
}

/// A machine loses its power at a point. Points are counted from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Kill {
    point: usize,
    machine: usize,
}

/// One change of voters, named as in `voters/drain/7:2` or `voters/drain/nowhere`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct VotersTrial {
    cause: Cause,
    kill: Option<Kill>,
}

/// Runs one trial in this process. Returns its trace and its failures.
pub(super) fn one(name: &str) -> Result<(Vec<String>, Vec<String>)> {
    let trial: VotersTrial = name.parse().context("--only")?;
    let (mut trace, outcome) = shim::inside(super::SEED, move || course::run(trial));
    let points = trace.len();
    trace.push(format!("{POINTS}{points}"));
    Ok((trace, outcome.err().map(|error| format!("{error:#}")).into_iter().collect()))
}

/// Runs each trial in a process of its own, and returns the failures. Unless `all` is set, the machines take turns at the points.
pub(super) fn every(all: bool) -> Result<Vec<String>> {
    let mut failures = Vec::new();
    for cause in Cause::ALL {
        let calm = VotersTrial { cause, kill: None };
        let Some(points) = count_points(calm)? else {
            failures.push(format!("{calm} fails although no node is killed\n{AGAIN}{calm}"));
            continue;
        };
        let mut kills = 0;
        for point in 1..=points {
            for machine in (0..cause.machines()).filter(|machine| all || *machine == point % cause.machines()) {
                let trial = VotersTrial { cause, kill: Some(Kill { point, machine }) };
                if let End::Wrong(why) = Trial::sound(Subject::Point(trial.to_string())).run()? {
                    failures.push(format!("{why}\n{AGAIN}{trial}"));
                }
                kills += 1;
            }
        }
        println!("{}: {points} points, {kills} kills", cause.name());
    }
    Ok(failures)
}

/// The number of points of a trial; `None` if it fails.
fn count_points(trial: VotersTrial) -> Result<Option<usize>> {
    let mut command = Command::new(std::env::current_exe().context("the path of this program")?);
    let output = command.args(["crash-points", "--brief", "--only", &trial.to_string()]).output()?;
    if !output.status.success() {
        return Ok(None);
    }
    let text = String::from_utf8_lossy(&output.stdout);
    let points = text.lines().find_map(|line| line.strip_prefix(POINTS)).context("the trial counts no points")?;
    Ok(Some(points.parse()?))
}

impl fmt::Display for VotersTrial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kill {
            None => write!(f, "voters/{}/nowhere", self.cause.name()),
            Some(Kill { point, machine }) => write!(f, "voters/{}/{point}:{machine}", self.cause.name()),
        }
    }
}

impl FromStr for VotersTrial {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        let unknown = || anyhow!("{text:?} is no trial: voters/drain/7:2, voters/growth/nowhere, …");
        let ["voters", cause, kill] = text.split('/').collect::<Vec<_>>()[..] else { return Err(unknown()) };
        let cause = Cause::ALL.into_iter().find(|one| one.name() == cause).ok_or_else(unknown)?;
        let kill = match kill.split_once(':') {
            None if kill == "nowhere" => None,
            None => return Err(unknown()),
            Some((point, machine)) => Some(Kill { point: point.parse()?, machine: machine.parse()? }),
        };
        if kill.is_some_and(|kill| kill.machine >= cause.machines()) {
            return Err(unknown());
        }
        Ok(Self { cause, kill })
    }
}
