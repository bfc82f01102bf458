//! Pins: for each known mistake, the violation that it must cause in a family of seeds, or a scripted test that it must fail.
//!
//! Histories move with every change of the nodes, so a pinned seed is only the first one to try.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context, Result, bail};

use super::pursuit::Chase;
use crate::trial::{End, Subject, Trial};

const FILE: &str = "known_bad.txt";
const HEAD: &str = "\
# Each known mistake with a scripted test that it fails, or with a seed or crash point and words of the violation that it causes.
# If that seed no longer shows the violation, others of its family are searched. `cargo sim hunt --pin` updates the seeds.
";
/// Families of seeds begin at multiples of this.
const FAMILY: u64 = 1_000_000_000;
/// Seeds of a family that are searched. A mistake that needs more than a fifth of them gets a scripted test.
const SEARCHED: u64 = 100;

/// A known mistake and what catches it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pin {
    /// The mistake's name.
    pub defect: String,
    /// The test, or the seed that caught it last.
    pub subject: Subject,
    /// Words of the violation that a seed must report. Empty for a test.
    pub violation: String,
}

impl Pin {
    /// Whether a trial has ended with the pinned violation, and not with another one.
    #[must_use]
    pub fn is_shown_by(&self, end: &End) -> bool {
        matches!(end, End::Wrong(why) if why.contains(&self.violation))
    }

    /// Finds a seed that shows the violation with the mistake. Unless it is the pinned one, it has also passed without.
    ///
    /// # Errors
    /// When `run` fails.
    pub fn search(&self, run: impl Fn(&Trial) -> Result<End>) -> Result<Option<Subject>> {
        if self.is_shown_by(&run(&Trial::bad(self.subject.clone(), &self.defect))?) {
            return Ok(Some(self.subject.clone()));
        }
        let Subject::Seed(pinned) = self.subject else { return Ok(None) };
        let family = pinned - pinned % FAMILY;
        for seed in (family + 1..=family + SEARCHED).filter(|seed| *seed != pinned).map(Subject::Seed) {
            let is_caught = self.is_shown_by(&run(&Trial::bad(seed.clone(), &self.defect))?);
            if is_caught && run(&Trial::sound(seed.clone()))? == End::Well {
                return Ok(Some(seed));
            }
        }
        Ok(None)
    }
}

/// The pins in this package's folder.
///
/// # Errors
/// When the file is missing, or a line of it is no pin.
pub fn pins() -> Result<Vec<Pin>> {
    read(super::home())
}

pub(super) fn read(folder: &Path) -> Result<Vec<Pin>> {
    let path = folder.join(FILE);
    let text = std::fs::read_to_string(&path).with_context(|| path.display().to_string())?;
    parse(&text)
}

fn parse(text: &str) -> Result<Vec<Pin>> {
    let pin = |line: &str| {
        let (defect, rest) = line.split_once(' ').with_context(|| format!("{line:?} has no seed or test"))?;
        let (subject, violation) = rest.split_once(' ').unwrap_or((rest, ""));
        let subject = Subject::named(subject);
        match &subject {
            Subject::Seed(_) | Subject::Point(_) if violation.is_empty() => bail!("{line:?} has no violation"),
            Subject::Seed(_) | Subject::Point(_) | Subject::Test(..) => {}
        }
        Ok(Pin { defect: defect.to_owned(), subject, violation: violation.to_owned() })
    };
    text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(pin).collect()
}

/// Pins the seeds that a hunt has found. A new pin expects the check that failed; add words to it by hand.
pub(super) fn write(folder: &Path, mut pins: Vec<Pin>, chases: &[Chase]) -> Result<()> {
    for chase in chases {
        let Some(caught) = chase.starts.iter().flatten().next() else { continue };
        match pins.iter_mut().find(|pin| pin.defect == chase.known.name) {
            Some(pin) => pin.subject = caught.subject.clone(),
            None => {
                let check = caught.why.split(':').next().unwrap_or_default();
                let violation = check.split(" at entry").next().unwrap_or_default().to_owned();
                pins.push(Pin { defect: chase.known.name.to_owned(), subject: caught.subject.clone(), violation });
            }
        }
    }
    pins.sort_unstable_by(|one, other| one.defect.cmp(&other.defect));
    let mut text = HEAD.to_owned();
    for Pin { defect, subject, violation } in &pins {
        writeln!(text, "{}", format!("{defect} {subject} {violation}").trim_end())?;
    }
    let path = folder.join(FILE);
    std::fs::write(&path, text).with_context(|| path.display().to_string())?;
    eprintln!("{} pins are in {}", pins.len(), path.display());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_needs_its_violation_and_a_test_does_not() {
        let pins = parse("# head\n\none 3 was written twice\ntwo flight@a::b\n").unwrap();
        assert_eq!((&pins[0].subject, pins[0].violation.as_str()), (&Subject::Seed(3), "was written twice"));
        assert_eq!(pins[1].subject, Subject::Test("flight".to_owned(), "a::b".to_owned()));
        for line in ["one", "one 3", "one x"] {
            assert!(parse(line).is_err(), "{line}");
        }
    }

    #[test]
    fn a_stale_seed_is_replaced_by_one_of_its_family_that_shows_the_violation_only_with_the_mistake() {
        let pin = parse("one 2000000007 was written twice").unwrap().remove(0);
        let run = |trial: &Trial| {
            Ok(match (&trial.subject, &trial.defect) {
                (Subject::Seed(2_000_000_002), Some(_)) => End::Wrong("liveness: it hangs".to_owned()),
                (Subject::Seed(2_000_000_003), _) | (Subject::Seed(5 | 2_000_000_009), Some(_)) => {
                    End::Wrong("world: a was written twice".to_owned())
                }
                _ => End::Well,
            })
        };
        assert_eq!(pin.search(run).unwrap(), Some(Subject::Seed(2_000_000_009)));
        assert_eq!(pin.search(|_| Ok(End::Wrong("panic: another".to_owned()))).unwrap(), None);
    }
}
