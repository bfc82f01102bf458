//! The course of a seed: the policy, the faults, and the end that it must reach once they are over.

use std::ops::Range;
use std::time::Duration;

use serde_json::json;
use skein_ledger::consumers::PullState;
use skein_testing::forge::{self, Event, Job, MemoryForge, Merger};
use skein_testing::scripted::LEGACY;

use super::people::{People, Progress};
use crate::hosts::{Course, ensure};

pub(super) const REPOSITORIES: [&str; 2] = ["data/etl", "data/reports"];
const SLOT_BEGINS: Duration = Duration::from_secs(60);
/// After the faults, everything must end within this time.
const PATIENCE: Duration = Duration::from_secs(600);

pub(super) struct Story {
    pub(super) course: Course,
    pub(super) forge: MemoryForge,
    people: People,
    slot: Range<Duration>,
    /// The machine that has no power.
    down: Option<usize>,
}

impl Story {
    pub(super) fn new(mut course: Course) -> Self {
        let forge = MemoryForge::default();
        for machine in &mut course.fleet.machines {
            machine.forge = Some(forge.clone());
            machine.config.connections.insert("git".into(), forge::connection());
            machine.config.connection_rules.insert("git".into(), forge::access());
            machine.config.connection_rules.insert(LEGACY.into(), forge::scheduled_writers());
        }
        // A seed's number chooses its variant, so that few seeds have them all. The faults can make a short slot pass.
        let length = Duration::from_secs(if course.seed % 4 == 3 { 60 } else { 3_600 });
        let people = People::new(forge.clone(), course.seed % 3 != 2, course.seed.is_multiple_of(2));
        Self { course, forge, people, slot: SLOT_BEGINS..SLOT_BEGINS + length, down: None }
    }

    pub(super) fn run(&mut self) -> Result<(), String> {
        self.begin()?;
        self.forge.storm(self.course.seed, self.course.draw.one_of(&[5, 10, 20]));
        let calm_at = self.course.draw.millis(90_000, 200_000);
        let mut progress = Progress::Waiting(String::new());
        while self.course.fleet.now < calm_at && progress != Progress::Finished {
            self.disturb();
            progress = self.step();
        }
        self.forge.heal();
        self.course.fleet.heal();
        self.restore_power();
        let deadline = self.course.fleet.now + PATIENCE;
        while let Progress::Waiting(why) = self.step() {
            if self.has_missed_slot() {
                self.course.tape.mark("slot missed");
                return self.course.settle();
            }
            ensure(self.course.fleet.now < deadline, || format!("liveness: {why}"))?;
        }
        self.course.settle()?;
        self.check_end()
    }

    fn begin(&mut self) -> Result<(), String> {
        let course = &mut self.course;
        course.fleet.start(0);
        for machine in 1..course.fleet.machines.len() {
            course.join(machine, 0)?;
        }
        let mut policy = course.add_database();
        self.forge.commit(REPOSITORIES[0], &[Job::writing("load.sql", &course.tables[..2])]);
        self.forge.commit(REPOSITORIES[1], &[Job::writing("daily.sql", &course.tables[2..]).with_doubt()]);
        let include = REPOSITORIES.map(|name| json!({ "name": name }));
        policy["spec"]["repositories"] = json!({ "connection": "git", "every": "2s", "include": include });
        let slot = json!({ "at": "00:01", "length": format!("{}s", (self.slot.end - self.slot.start).as_secs()) });
        policy["spec"]["cutover"] =
            json!({ "quiet": "4s", "stop": "command", "merge": self.people.lets_skein_merge, "slot": slot });
        course.apply(0, &policy)
    }

    fn step(&mut self) -> Progress {
        self.course.wait_between(200, 1_500);
        self.people.act(&mut self.course)
    }

    fn restore_power(&mut self) {
        if let Some(machine) = self.down.take() {
            self.course.fleet.start(machine);
        }
    }

    fn disturb(&mut self) {
        if self.course.draw.chance(30) {
            self.restore_power();
            self.forge.set_down(false);
        }
        let merges_early = self.merges_early();
        let Self { course, forge, .. } = self;
        let machine = course.draw.index(course.fleet.machines.len());
        let repository = course.draw.one_of(&REPOSITORIES);
        // A write or a new job after the hand-over would be an alert or another migration, which these seeds leave out.
        let is_early = forge.writer_actions().is_empty();
        let what = match course.draw.below(50) {
            0..4 if self.down.is_none() => {
                course.fleet.machines[machine].crash();
                self.down = Some(machine);
                format!("machine {machine} loses its power")
            }
            4..7 => {
                course.fleet.pause(machine, course.draw.millis(500, 8_000));
                format!("machine {machine} stands still")
            }
            7 => {
                forge.set_down(true);
                "the forge is down".to_owned()
            }
            8 => {
                forge.commit(repository, &[]);
                format!("{repository} gets an unrelated commit")
            }
            9 if forge.amend(repository) => format!("a person commits to the pull request of {repository}"),
            10 if is_early => {
                forge.commit(
                    repository,
                    &[Job::writing(&format!("{}.sql", course.episodes.len()), &course.tables[..1])],
                );
                format!("{repository} gets a new job")
            }
            11 if is_early => {
                course.grow_sources();
                "the sources grow".to_owned()
            }
            12..15 => {
                let are_failing = course.draw.chance(25);
                forge.set_failing_checks(repository, are_failing);
                format!("the checks of {repository} fail: {are_failing}")
            }
            15..17 => {
                let is_refusing = course.draw.chance(40);
                forge.set_refusing_merges(repository, is_refusing);
                format!("{repository} refuses merges: {is_refusing}")
            }
            17 if is_early && merges_early && forge.merge_by_hand(repository) => {
                format!("a person merges the pull request of {repository} early")
            }
            _ => return,
        };
        course.tape.note(machine, &format!("fault: {what}"));
        course.episodes.push(format!("at {:?}: {what}", course.fleet.now));
    }

    /// Whether people may merge a pull request before the writers are stopped.
    fn merges_early(&self) -> bool {
        self.course.seed % 5 == 1
    }

    /// The slot is long over, and the writers run on the old tables.
    fn has_missed_slot(&self) -> bool {
        let writers_run = self.forge.writer_actions().last().is_none_or(|action| action == "resume");
        writers_run && self.course.fleet.now > self.slot.end + SLOT_BEGINS
    }

    fn check_end(&self) -> Result<(), String> {
        let (last_action, pulls) = if self.people.reverts { ("revert", 2) } else { ("switch", 1) };
        let actions = self.forge.writer_actions();
        ensure(actions.last().is_some_and(|action| action == last_action), || {
            format!("writers-run-in-the-end: their command got {actions:?}")
        })?;
        for repository in REPOSITORIES {
            let all = self.forge.pulls(repository);
            let merged = all.iter().filter(|pull| pull.state == PullState::Merged).count();
            let wrong = if self.people.reverts {
                self.forge.moved_jobs(repository)
            } else {
                self.forge.unmoved_jobs(repository)
            };
            ensure((merged == pulls || self.merges_early()) && wrong.is_empty(), || {
                format!("jobs-follow-their-tables: {repository} has {all:?}, and {wrong:?} use the wrong tables")
            })?;
        }
        if self.people.reverts {
            self.course.tape.mark("pull requests reverted");
        }
        Ok(())
    }

    pub(super) fn mark_situations(&self) {
        for (_, event) in self.forge.events() {
            self.course.tape.mark(match event {
                Event::Merged { by: Merger::Skein, .. } => "merged by Skein",
                Event::Merged { by: Merger::Person, .. } => "merged by a person",
                Event::Writers { action } if action == "resume" => "writers resumed",
                _ => continue,
            });
        }
    }

    /// Judges the forge's history.
    pub(super) fn violations(&self) -> Vec<String> {
        let tape = &self.course.tape;
        let mut violations = self.forge.violations();
        let slot = tape.moment(self.slot.start)..tape.moment(self.slot.end);
        let mut are_stopped = false;
        let mut has_switched = false;
        for (at, event) in self.forge.events() {
            match event {
                Event::Writers { action } => {
                    // A node that takes over repeats the command, which stops nothing more. A revert needs no slot.
                    has_switched |= action == "switch";
                    if action == "stop" && !are_stopped && !has_switched && !slot.contains(&at) {
                        violations.push(format!(
                            "stops-in-the-slot: the writers stopped at {:?}",
                            at - tape.moment(Duration::ZERO)
                        ));
                    }
                    are_stopped = action == "stop";
                }
                Event::Merged { repository, by: Merger::Skein, .. } if !self.people.lets_skein_merge => {
                    violations.push(format!("merges-approved: the policy does not let Skein merge {repository}"));
                }
                _ => {}
            }
        }
        violations
    }
}
