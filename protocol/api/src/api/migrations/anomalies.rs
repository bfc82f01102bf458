//! A table's anomalies, as people and programs see them.

use itertools::Itertools;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_decisions::anomaly;
use skein_ledger::expected::ExpectedPattern;
use skein_model::anomaly::{Anomaly, Pattern, Scoring, Signal};
use skein_model::plan::Plan;

/// The partitions of a table that are unlike its history.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct Anomalies {
    /// How many were scored and found, or why none was, in a sentence or two.
    pub summary: String,
    /// Partitions that were scored, by the first copy and the rounds whose records are kept.
    pub scored: u64,
    /// The findings by cause. Those that hold a publication come first, then the oddest; expected ones come last.
    pub causes: Vec<AnomalyCause>,
    /// Further findings that were not kept.
    pub more: u64,
}

/// Findings in which the same figure deviates in the same direction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AnomalyCause {
    /// The deviation in words.
    pub cause: String,
    /// The oddest first.
    pub findings: Vec<AnomalyRow>,
}

/// One odd partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AnomalyRow {
    /// Its name.
    pub partition: String,
    /// The finding with its figures.
    pub sentence: String,
    /// Its oddest figure that is not expected.
    pub signal: Signal,
    /// Its other odd figures.
    pub also: Vec<Pattern>,
    /// The round that found it; null for the first copy, and while it is held.
    pub round: Option<u64>,
    /// Whether it keeps the table or a round from being published.
    pub holds: bool,
    /// Who marked it as expected.
    pub expected_by: Option<String>,
}

/// Marks findings as expected, or takes that back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExpectRequest {
    /// The partitions of the findings.
    pub partitions: Vec<String>,
    /// False raises their patterns again.
    #[serde(default = "yes")]
    pub expected: bool,
    /// Why, for the audit log.
    #[serde(default)]
    pub reason: String,
}

fn yes() -> bool {
    true
}

/// One validation's scoring, and the partitions whose earlier findings it outdates.
#[derive(Debug, Clone, Default)]
pub struct ScoredRun {
    /// Absent if it scored nothing.
    pub scoring: Option<Scoring>,
    /// The partitions that it changed or dropped.
    pub replaced: Vec<String>,
    /// Its round.
    pub round: Option<u64>,
    /// Whether it is paused for its findings.
    pub is_held: bool,
}

impl AnomalyRow {
    fn of(finding: &Anomaly, run: &ScoredRun, expected: &[ExpectedPattern]) -> Option<Self> {
        let marked = |signal: &Signal| expected.iter().find(|one| one.pattern.covers(&signal.pattern));
        let signal = finding.signals.iter().find(|signal| marked(signal).is_none()).or(finding.signals.first())?;
        Some(Self {
            partition: finding.partition.clone(),
            sentence: anomaly::sentence(&finding.partition, signal),
            signal: signal.clone(),
            also: finding.signals.iter().filter(|other| *other != signal).map(|other| other.pattern.clone()).collect(),
            round: run.round,
            holds: run.is_held && marked(signal).is_none(),
            expected_by: marked(signal).map(|one| one.by.clone()),
        })
    }

    /// What else is known of it, in words; empty if nothing is.
    #[must_use]
    pub fn remarks(&self) -> String {
        let also: Vec<&str> = self.also.iter().map(|pattern| pattern.column.as_deref().unwrap_or("rows")).collect();
        let remarks = [
            self.holds.then(|| "Held: readers do not see it.".to_owned()),
            self.expected_by.as_ref().map(|by| format!("Marked as expected by {by}.")),
            (!also.is_empty()).then(|| format!("Also odd: {}.", also.join(", "))),
            self.round.map(|round| format!("Round {round}.")),
        ];
        remarks.into_iter().flatten().join(" ")
    }

    /// Its chart with every figure between 0 and 1.
    #[must_use]
    pub fn heights(&self) -> Vec<Option<f64>> {
        let figures = || self.signal.chart.iter().flatten().copied();
        let (low, high) = (figures().fold(f64::MAX, f64::min), figures().fold(f64::MIN, f64::max));
        let height = |figure: f64| if high > low { (figure - low) / (high - low) } else { 0.0 };
        self.signal.chart.iter().map(|figure| figure.map(height)).collect()
    }
}

impl Anomalies {
    /// `runs` come the newest first.
    #[must_use]
    pub fn of(plan: Option<&Plan>, runs: &[ScoredRun], expected: &[ExpectedPattern]) -> Self {
        let (mut outdated, mut rows) = (std::collections::BTreeSet::new(), Vec::new());
        for run in runs {
            let findings = run.scoring.iter().flat_map(|scoring| &scoring.findings);
            let current = findings.filter(|finding| outdated.insert(&finding.partition));
            rows.extend(current.filter_map(|finding| AnomalyRow::of(finding, run, expected)));
            outdated.extend(&run.replaced);
        }
        let rank = |row: &AnomalyRow| (!row.holds, row.expected_by.is_some());
        rows.sort_by(|one, other| rank(one).cmp(&rank(other)).then(other.signal.score.total_cmp(&one.signal.score)));
        let total = |count: fn(&Scoring) -> u64| runs.iter().flat_map(|run| &run.scoring).map(count).sum::<u64>();
        let (scored, more) = (total(|scoring| scoring.scored), total(|scoring| scoring.more));
        let counts = runs.iter().any(|run| run.scoring.is_some()).then(|| (scored, total(|scoring| scoring.unscored)));
        let open = rows.iter().filter(|row| row.expected_by.is_none()).count() as u64 + more;
        let mut causes: Vec<AnomalyCause> = Vec::new();
        for row in rows {
            let cause = skein_ledger::cause::anomaly::cause(&row.signal.pattern);
            match causes.iter_mut().find(|known| known.cause == cause) {
                Some(known) => known.findings.push(row),
                None => causes.push(AnomalyCause { cause, findings: vec![row] }),
            }
        }
        Self { summary: anomaly::summary(plan, counts, open), scored, causes, more }
    }

    /// All findings.
    pub fn findings(&self) -> impl Iterator<Item = &AnomalyRow> {
        self.causes.iter().flat_map(|cause| &cause.findings)
    }
}
