//! Puts the lines of the answer in their order, and adds up the plans as they are sent.

use std::sync::Arc;

use futures::stream::{self, Stream, StreamExt};
use parking_lot::Mutex;
use skein_decisions::machine::outcome::estimated_millis;
use skein_decisions::round::drift::PublishedTable;
use skein_model::plan::Planned;
use skein_policy::{Strategy, UnusedMask};
use skein_protocol::api::{PlanLine, PlanQuery, PlanTotals, PlannedDataset};
use skein_protocol::readiness::{ReadinessTable, StoredTimes};

use super::Planning;

/// The selection, a line for each dataset, the tables that are behind, the readiness, and the totals. The third and the fourth are
/// sent only if the query asks for them.
pub(super) fn answer(
    planning: Planning,
    published: Vec<PublishedTable>,
    unused_masks: Vec<UnusedMask>,
    query: &PlanQuery,
) -> impl Stream<Item = PlanLine> + Send + use<> {
    let Planning { settled, unchanged, revises, .. } = planning;
    let mut warnings = planning.warnings.clone();
    warnings.extend(unused_masks.iter().map(UnusedMask::warning));
    let selected = PlanLine::Selected {
        datasets: planning.selected(),
        settled,
        unchanged,
        revises,
        warnings,
        published,
        unused_masks,
        pending: planning.pending.clone(),
    };
    // A comparison has no cut-over to be ready for.
    let wants_readiness = query.readiness && planning.policy.spec.strategy != Strategy::Compare;
    // The parts of the stream run one after the other, so the lock is never contended.
    let tally = Arc::new(Mutex::new(PlanTally {
        totals: PlanTotals { settled, unchanged, ..PlanTotals::default() },
        tables: wants_readiness.then(Vec::new),
    }));

    let datasets = planning.plans(planning.open.clone()).map({
        let tally = tally.clone();
        move |planned| {
            tally.lock().add(&planned);
            PlanLine::Dataset(Box::new(planned))
        }
    });
    let behind = query.lag.then(|| planning.behind());
    // These two futures are first polled after the last dataset's line, so they find the tally complete.
    let readiness = wants_readiness.then(|| readiness_line(planning, tally.clone()));
    let end = async move { PlanLine::End(tally.lock().totals) };

    stream::once(async { selected })
        .chain(datasets)
        .chain(stream::iter(behind).flatten().map(PlanLine::Behind))
        .chain(stream::iter(readiness).buffered(1))
        .chain(stream::once(end))
}

async fn readiness_line(planning: Planning, tally: Arc<Mutex<PlanTally>>) -> PlanLine {
    let planned = tally.lock().tables.take().unwrap_or_default();
    PlanLine::Readiness { items: planning.readiness(planned).await }
}

/// The little that the last lines need of the plans, which are too large to keep.
struct PlanTally {
    totals: PlanTotals,
    /// `None` if the answer has no line for the readiness.
    tables: Option<Vec<ReadinessTable>>,
}

impl PlanTally {
    fn add(&mut self, planned: &PlannedDataset) {
        add(&mut self.totals, planned);
        if let (Some(tables), Planned::Ready(plan)) = (&mut self.tables, &planned.planned) {
            tables.push(ReadinessTable {
                datasets: plan.sources().iter().map(|source| source.dataset.clone()).collect(),
                migration: None,
                has_old_rules: false,
                times: Some(StoredTimes::of(plan)),
            });
        }
    }
}

/// Adds a planned dataset to totals.
pub fn add(totals: &mut PlanTotals, planned: &PlannedDataset) {
    match &planned.planned {
        Planned::Ready(plan) => {
            totals.ready += 1;
            totals.rows += plan.source_rows().unwrap_or_default();
            totals.uncounted += u32::from(plan.source_rows().is_none());
            totals.bytes += plan.source_bytes();
            totals.adoptable_bytes += planned.adoptable_bytes;
            totals.millis += estimated_millis(plan);
            totals.seconds = totals.millis.div_ceil(1_000);
        }
        Planned::Refused(_) => totals.refused += 1,
    }
}
