//! Admits, stores and loads plans. A large plan is stored as a root and pages, and readers load only the pages that they need.

use std::ops::Range;
use std::sync::Arc;

use skein_model::hash::Hash256;
use skein_model::ids::BatchId;
use skein_model::pages::{Page, PageRef};
use skein_model::plan::{Plan, PlanKind, Planned};
use skein_model::problem::{Code, Problem};
use skein_model::source::{LoadedPages, SourceFile, SourceFiles};

use super::{Core, DocumentError, bad};

/// Pages that are in memory at once in their stored form: about 10 MB.
const PAGES_AT_ONCE: usize = 128;
const PAGE: &str = "a page of the plan";
const TINY_FILES: usize = 16;
/// Bounds the files that the batches write, whose number the plan does not tell.
const TINY_BYTES: u64 = 1 << 20;

/// How long the decisions about a plan can take.
#[derive(Debug, Clone, Copy)]
pub enum Workload {
    /// About as long as it takes to wake another thread, so they run in place.
    Tiny,
    /// Possibly long enough to stall the async threads.
    Any,
}

impl Workload {
    /// A round is never tiny, because its work also grows with the table's index.
    #[must_use]
    pub fn of(plan: &Plan) -> Self {
        let files = &plan.source.files;
        let is_tiny = files.len() + plan.found_files().len() <= TINY_FILES && files.bytes() <= TINY_BYTES;
        if is_tiny && matches!(plan.kind(), PlanKind::FirstCopy) { Self::Tiny } else { Self::Any }
    }
}

impl Core {
    /// Gives a plan its layout and its pages. It is refused if it is too large, or if the guard would refuse its commit for its locations.
    pub async fn admit_plan(&self, mut planned: Planned) -> Result<Planned, DocumentError> {
        let (surroundings, workload) = match &planned {
            Planned::Ready(plan) => (Some(self.surroundings(plan)), Workload::of(plan)),
            Planned::Refused(_) => (None, Workload::Any),
        };
        let may_pack = self.config.packs_files;
        let sizes = self.config.granularity;
        let admit = move || {
            if let Some(surroundings) = surroundings {
                planned = skein_decisions::guard::admit(planned, &surroundings);
            }
            match &mut planned {
                Planned::Ready(plan) => {
                    if may_pack {
                        skein_planner::layout::arrange(plan, &sizes);
                    }
                    plan.paginate(&sizes);
                }
                Planned::Refused(refusal) => refusal.problems.iter_mut().for_each(Problem::shorten),
            }
            skein_planner::format::admit(planned)
        };
        self.compute_as(workload, admit).await
    }

    /// Stores a whole plan, and returns its hash and its root.
    pub async fn store_plan(&self, plan: Box<Plan>) -> Result<(Hash256, Box<Plan>), DocumentError> {
        if !plan.is_paged() {
            return self.store_as(Workload::of(&plan), plan).await;
        }
        for pages in plan.pages().chunks(PAGES_AT_ONCE) {
            let pages = pages.to_vec();
            let encode = move || pages.iter().map(|page| page.document()).collect::<Vec<Page>>();
            self.store_pages(self.compute(encode).await?).await?;
        }
        self.store(self.compute(move || Box::new(plan.into_root())).await?).await
    }

    /// Reads a plan without its pages, to work by it. Unlike [`Self::document`], it refuses what this build does not know.
    pub async fn executable_root(&self, hash: Hash256) -> Result<Plan, DocumentError> {
        self.parsed("the plan", hash, |bytes| skein_planner::format::read(bytes).map_err(DocumentError::Bad)).await
    }

    /// The same with all of its pages.
    pub async fn executable_plan(&self, hash: Hash256) -> Result<Plan, DocumentError> {
        self.whole_plan(self.executable_root(hash).await?).await
    }

    /// Loads all pages of a plan's root.
    pub async fn whole_plan(&self, root: Plan) -> Result<Plan, DocumentError> {
        if !root.is_paged() {
            return Ok(root);
        }
        let pages = self.file_pages(&root.missing_pages()).await?;
        self.compute(move || root.into_whole(&pages)).await?.map_err(misfit)
    }

    /// Some files of a list in a plan's root.
    pub async fn planned_files(
        &self,
        all: &SourceFiles,
        positions: Range<usize>,
    ) -> Result<Vec<SourceFile>, DocumentError> {
        let mut files = all.excerpt(positions.clone());
        self.load_files(&mut files).await?;
        Ok(files.range(positions).collect())
    }

    pub(super) async fn load_files(&self, files: &mut SourceFiles) -> Result<(), DocumentError> {
        let missing: Vec<PageRef> = files.missing_pages().collect();
        files.load(&self.file_pages(&missing).await?).map_err(misfit)
    }

    /// The plan as one batch needs it.
    pub(super) async fn plan_for_batch(&self, plan: Arc<Plan>, batch: BatchId) -> Result<Arc<Plan>, DocumentError> {
        if !plan.has_excerpts() {
            return Ok(plan);
        }
        let pages = self.file_pages(&plan.missing_pages_of(batch)).await?;
        self.compute(move || plan.for_batch(batch, &pages)).await?.map(Arc::new).map_err(misfit)
    }

    async fn file_pages(&self, names: &[PageRef]) -> Result<LoadedPages, DocumentError> {
        let mut loaded = LoadedPages::new();
        for names in names.chunks(PAGES_AT_ONCE) {
            let pages = self.pages(PAGE, names).await?;
            let decode = move || -> Result<LoadedPages, serde_json::Error> {
                pages.iter().map(|page| Ok((page.reference(), Arc::new(page.parse()?)))).collect()
            };
            loaded.extend(self.compute(decode).await?.map_err(|error| bad(PAGE, &error))?);
        }
        Ok(loaded)
    }
}

fn misfit(why: &str) -> DocumentError {
    DocumentError::Bad(Problem::new(Code::Internal, "the plan", why, "report this bug with the node's log"))
}
