//! The sizes above which a fleet cannot store or run a plan.

use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use skein_model::shown;

/// Room for what a plan gains between its admission and its storage, and for the frame around it.
const RESERVE_BYTES: u64 = 64 << 10;

/// The limits of a fleet.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    /// Bytes of the plan's root.
    pub(super) bytes: u64,
    /// Batches of all stages. Every node keeps the state of each in memory.
    pub(super) batches: usize,
}

/// A node parses the root in memory.
pub(super) const LIMITS: Limits = Limits { bytes: (240 << 20) - RESERVE_BYTES, batches: 1_000_000 };

impl Limits {
    /// The limit that a plan exceeds, if any.
    pub(super) fn exceeded_by(self, plan: &Plan) -> Option<Problem> {
        const IN_PARTS: &str =
            "divide the source into several tables, and migrate them with spec.target.ifExists: append";
        let refusal = |why: String, next: String| Some(Problem::new(Code::LayoutUnsupported, "the plan", why, next));
        let batches: usize = plan.stages.iter().map(|stage| stage.batches.len()).sum();
        if batches > self.batches {
            let most = shown::number(self.batches as u64);
            let why = format!("it has {} batches, and a plan may have {most}", shown::number(batches as u64));
            return refusal(
                why,
                format!("leave out sorting and the removal of duplicates, which add stages, or {IN_PARTS}"),
            );
        }
        let size = plan.root().to_json().len() as u64;
        if size <= self.bytes {
            return None;
        }
        let why =
            format!("it takes {}, and this fleet stores plans up to {}", shown::bytes(size), shown::bytes(self.bytes));
        let next = format!("compact the small files of the source, and of the target if it exists, or {IN_PARTS}");
        refusal(why, next)
    }
}
