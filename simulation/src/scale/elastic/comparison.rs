//! The same work on a fixed fleet and on one that scales.

use anyhow::{Context, Result, ensure};

use super::{Elastic, ScalingOutcome};
use crate::scale::{Outcome, Setting, run};

/// Two runs of one setting.
#[derive(Debug)]
pub struct Comparison {
    /// With all nodes from the submit to the last commit.
    pub fixed: Outcome,
    /// Beginning with one node.
    pub elastic: Outcome,
    /// What the second one cost.
    pub scaling: ScalingOutcome,
}

impl Comparison {
    /// The reference story as it is, with half an hour in which people read the plans, and in ten waves.
    #[must_use]
    pub fn settings(seed: u64) -> [Setting; 3] {
        let story = |name: &str, minutes: u64| Setting {
            name: name.to_owned(),
            elastic: Some(Elastic { finish_within_seconds: minutes * 60, startup_seconds: 60 }),
            ..Setting::story(seed)
        };
        [
            story("approved at once", 60),
            Setting { review_seconds: 30 * 60, ..story("approved after 30 min", 60) },
            Setting { policies: 10, wave_seconds: 15 * 60, ..story("ten waves, 15 min apart", 10) },
        ]
    }

    /// Runs both fleets.
    ///
    /// # Errors
    /// When the setting does not scale, or a run fails.
    pub fn of(setting: &Setting) -> Result<Self> {
        let (fixed, elastic) = (run(&Setting { elastic: None, ..setting.clone() })?, run(setting)?);
        ensure!(
            fixed.failures.is_empty() && elastic.failures.is_empty(),
            "{:?} {:?}",
            fixed.failures,
            elastic.failures
        );
        Ok(Self { scaling: elastic.scaling.clone().context("the setting does not scale")?, fixed, elastic })
    }

    /// The time of the elastic fleet over that of the fixed one.
    #[must_use]
    pub fn time(&self) -> f64 {
        self.elastic.makespan_millis as f64 / self.fixed.makespan_millis as f64
    }

    /// The same for node hours. It cannot be less than the fixed fleet's utilisation.
    #[must_use]
    pub fn cost(&self) -> f64 {
        self.scaling.node_millis as f64 / (self.fixed.makespan_millis * u64::from(self.fixed.setting.nodes)) as f64
    }

    /// The shortest time between two changes of direction.
    #[must_use]
    pub fn shortest_turn_seconds(&self) -> Option<u64> {
        self.scaling.turns_at_millis.windows(2).map(|pair| (pair[1] - pair[0]) / 1000).min()
    }
}

pub(in crate::scale) fn table(seed: u64) -> Result<String> {
    let mut text =
        "| work | time | node hours | least possible | batches lost | changes of direction | closest two |\n\
                    |---|--:|--:|--:|--:|--:|--:|\n"
            .to_owned();
    for setting in Comparison::settings(seed) {
        let both = Comparison::of(&setting)?;
        text.push_str(&format!(
            "| {} | {:.2} | {:.2} | {:.2} | {} | {} | {} |\n",
            setting.name,
            both.time(),
            both.cost(),
            both.fixed.utilisation,
            both.elastic.batches_lost,
            both.scaling.turns_at_millis.len(),
            both.shortest_turn_seconds().map_or("–".to_owned(), |seconds| format!("{seconds} s")),
        ));
    }
    Ok(text)
}
