//! What an elastic seed decides beforehand: the settings, the waves of work, the kinds of fault.

use std::time::Duration;

use skein_decisions::scaling::Settings;
use skein_model::ids::TableName;

use crate::plan::Draw;

/// In one seed of so many, machines take minutes. The others play the same in seconds, which is much cheaper.
const SLOW_EACH: u64 = 40;

/// One policy.
pub(super) struct Wave {
    pub(super) name: String,
    pub(super) at: Duration,
    pub(super) tables: Vec<TableName>,
    /// Its plans wait for an approval that never comes.
    pub(super) blocked: bool,
}

impl Wave {
    pub(super) fn document(&self) -> String {
        let Self { name, blocked, .. } = self;
        format!(
            "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: {name}, owner: team }}\nspec:\n  \
             source: {{ connection: legacy, include: ['{name}.*'] }}\n  target: {{ connection: lake }}\n  \
             approval: {{ required: {blocked} }}\n  run: {{ attempts: 10 }}\n"
        )
    }
}

/// Chances in percent; zero for the kinds that a seed leaves out.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Chances {
    pub(super) never_comes: u64,
    pub(super) comes_twice: u64,
    pub(super) call_fails: u64,
    /// In each start-up time.
    pub(super) taken_away: u64,
    /// In each start-up time.
    pub(super) leader_crashes: u64,
}

pub(super) struct Plan {
    pub(super) settings: Settings,
    pub(super) startup: Duration,
    pub(super) longest_call: Duration,
    pub(super) waves: Vec<Wave>,
    pub(super) chances: Chances,
}

impl Plan {
    pub(super) fn of(seed: u64) -> Self {
        let mut draw = Draw::new(seed);
        let slow = seed.is_multiple_of(SLOW_EACH);
        let startup_millis = if slow { 60_000 } else { draw.between(1000, 2000) };
        let settings = Settings {
            min_nodes: draw.one_of(&[1, 1, 3]),
            max_nodes: draw.one_of(&[4, 5, 6]),
            finish_within_millis: startup_millis * draw.between(1, 6),
            startup_millis,
            cooldown_millis: startup_millis * draw.between(1, 2),
            stops_in_order: draw.chance(50),
            ..Settings::default()
        };
        let mut wave = |name: &str, after_startups: (u64, u64), tables: u64| Wave {
            name: name.to_owned(),
            at: draw.millis(after_startups.0 * startup_millis, after_startups.1 * startup_millis),
            tables: (0..tables).map(|table| TableName::new(name, format!("t{table}"))).collect(),
            blocked: name == "blocked",
        };
        let mut waves = vec![wave("first", (0, 1), if slow { 30 } else { 7 }), wave("blocked", (0, 1), 3)];
        if !slow {
            waves.push(wave("second", (4, 12), 4));
        }
        let mut swarm = |percent: u64| if draw.chance(45) { percent } else { 0 };
        let chances = Chances {
            never_comes: swarm(25),
            comes_twice: swarm(25),
            call_fails: swarm(35),
            taken_away: swarm(20),
            leader_crashes: swarm(10),
        };
        let longest_call = Duration::from_millis(if slow { 2000 } else { startup_millis / 2 });
        Self { settings, startup: Duration::from_millis(startup_millis), longest_call, waves, chances }
    }
}
