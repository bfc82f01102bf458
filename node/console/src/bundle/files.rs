//! What is in an evidence bundle: the files of one migration, and those that stand before all of them.
//!
//! Documents go in byte for byte, so their SHA-256 is the name under which people approved them. One that loses withheld values
//! gets `-masked` in its name.

use std::collections::BTreeSet;

use skein_ledger::{Migration, Phase};
use skein_model::evidence::TableEvidence;
use skein_model::hash::Hash256;
use skein_model::ids::{BatchId, BatchNo, StageNo};
use skein_model::pages::{self, PageRef};
use skein_model::plan::Plan;
use skein_node_api::disclosure::Disclosure;
use skein_node_api::handlers::reports;
use skein_node_api::report::report;
use skein_node_api::request::auth::Caller;
use skein_node_api::rows::migration_detail;
use skein_node_runtime::core::{Core, DocumentError};
use skein_protocol::api::{Report, Summary};
use skein_protocol::redaction::StoredDocument;
use skein_protocol::report::proofs::Adding;

use super::archive::File;
use super::pages::{filed_migration, filed_summary, style};

/// Characters of a table's name in the name of its folder; the migration's id follows.
const NAME_CHARS: usize = 80;
const BUNDLE: &str = "the evidence bundle";
const WITHHELD: &str = "it may have values that Skein hides";

/// What stands before the migrations.
pub(super) fn opening(policy: String) -> Vec<File> {
    let check = File { executable: true, ..File::new("check.sh", include_str!("guide/check.sh")) };
    vec![
        File::new("README.md", include_str!("guide/README.md")),
        check,
        File::new("policy.yaml", policy),
        File::new("style.css", style()),
    ]
}

/// What comes after them: only then it is known what all of them prove.
pub(super) fn summed(summary: &Summary) -> Result<Vec<File>, String> {
    let json = serde_json::to_vec_pretty(summary).map_err(|error| error.to_string())?;
    let csv = reports::csv(&summary.datasets).map_err(|error| error.into_problem().to_string())?;
    Ok(vec![
        File::new("summary.csv", csv),
        File::new("summary.html", filed_summary(summary).into_string()),
        File::new("summary.json", json),
    ])
}

/// Everything about one migration. What cannot be read is named in a file of its own; a ledger that fails ends the bundle.
/// What proves a published table is added up in `proofs`. What depends on the time is said of `latest`, when something happened
/// last (milliseconds since 1970).
pub(super) async fn of(
    core: &Core,
    caller: &Caller,
    migration: &Migration,
    latest: u64,
    proofs: &mut Adding,
    pages: &mut Pages,
) -> Result<Vec<File>, String> {
    let folder = folder(migration);
    let disclosure = Disclosure::of_migration(core, migration).await.map_err(said)?;
    let mut gathered = Gathered {
        core,
        caller,
        disclosure: &disclosure,
        folder: format!("migrations/{folder}"),
        files: Vec::new(),
        missing: String::new(),
    };
    let detail = core.ledger.read(|state| migration_detail(state, &core.config, migration, latest));
    gathered.json("migration.json", &detail)?;
    if let Some(plan) = &migration.plan
        && let Some(bytes) = gathered.document("plan.json", plan.hash).await?
    {
        let plan: Plan = core
            .compute(move || serde_json::from_slice(&bytes))
            .await
            .map_err(said)?
            .map_err(|error| error.to_string())?;
        gathered.add("script.sql", plan.script);
    }
    let documents = [("refusal.json", migration.refusal), ("difference.json", migration.difference)];
    for (name, hash) in documents.into_iter().filter_map(|(name, hash)| Some((name, hash?))) {
        gathered.document(name, hash).await?;
    }
    if let Some(intent) = &migration.intent {
        let bytes = gathered.document("evidence.json", intent.evidence).await?;
        let evidence = bytes.and_then(|bytes| serde_json::from_slice::<TableEvidence>(&bytes).ok());
        match evidence {
            _ if !migration.is_published() => {}
            Some(evidence) => proofs.add(&migration.policy, migration.generation, intent.plan, &evidence),
            None => proofs.miss(),
        }
    }
    // A batch of a comparison has one side only, and proves nothing by itself.
    let batches = (!migration.compares).then(|| batches(migration));
    for (id, hash) in batches.into_iter().flatten() {
        gathered.document(&format!("batches/{id}.json"), hash).await?;
    }
    match report(core, caller, migration).await {
        Ok(report) => gathered.report(&folder, migration, &Report { migration: detail, ..report })?,
        Err(DocumentError::Bad(problem)) => gathered.miss("report.json", &problem.to_string()),
        Err(error) => return Err(error.to_string()),
    }
    for file in gathered.files.iter().filter(|file| file.path.ends_with(".json")) {
        let is_plan = file.path.ends_with("/plan.json");
        pages.add_those_of(&file.bytes, &PageOwner { disclosure: disclosure.clone(), is_plan });
    }
    Ok(gathered.end())
}

/// The pages that the packed documents name. A plan's pages can be gigabytes, so they are read and packed one by one.
#[derive(Default)]
pub(super) struct Pages {
    waiting: Vec<(PageRef, PageOwner)>,
    seen: BTreeSet<PageRef>,
}

/// The document that names a page.
#[derive(Clone)]
struct PageOwner {
    disclosure: Disclosure,
    is_plan: bool,
}

impl Pages {
    fn add_those_of(&mut self, document: &[u8], owner: &PageOwner) {
        let new = pages::named_by(document).into_iter().filter(|page| self.seen.insert(*page));
        self.waiting.extend(new.map(|page| (page, owner.clone())));
    }

    /// The next page as it is stored, or a note that it is missing.
    pub(super) async fn next(&mut self, core: &Core, caller: &Caller) -> Result<Option<File>, String> {
        let Some((page, owner)) = self.waiting.pop() else { return Ok(None) };
        let hash = page.hash();
        let missing = |why: &str| Ok(Some(File::new(format!("pages/{hash}.missing.txt"), format!("{why}\n"))));
        let Some(bytes) = core.ledger.blobs().get(hash).await.map_err(|error| error.to_string())? else {
            return missing("no node has this page");
        };
        let stored = if owner.is_plan { StoredDocument::PlanPage(bytes) } else { StoredDocument::Exact(bytes) };
        let served =
            owner.disclosure.serve(core, caller, BUNDLE, stored).await.map_err(|problem| problem.to_string())?;
        let Some(bytes) = served.into_bytes() else { return missing(WITHHELD) };
        self.add_those_of(&bytes, &owner);
        Ok(Some(File::new(format!("pages/{hash}.json"), bytes)))
    }
}

/// A migration's folder: its dataset's name as far as every system can write it, and the beginning of its id.
fn folder(migration: &Migration) -> String {
    let plain = |c: char| if c.is_ascii_alphanumeric() || "._-".contains(c) { c } else { '_' };
    let name: String = migration.dataset.to_string().chars().map(plain).take(NAME_CHARS).collect();
    let id = migration.id.to_string();
    format!("{}-{}", name.trim_start_matches(['.', '-']), id.split('-').next().unwrap_or(&id))
}

fn batches(migration: &Migration) -> impl Iterator<Item = (BatchId, Hash256)> {
    let stages = (0_u32..).map(StageNo).zip(migration.planned_stages());
    let all = stages.flat_map(|(stage, batches)| {
        (0_u32..).map(BatchNo).zip(batches).map(move |(batch, state)| (BatchId { stage, batch }, state))
    });
    all.filter_map(|(id, state)| state.done.map(|(result, _)| (id, result)))
}

fn said(error: DocumentError) -> String {
    error.to_string()
}

/// The files of one migration so far.
struct Gathered<'a> {
    core: &'a Core,
    caller: &'a Caller,
    disclosure: &'a Disclosure,
    folder: String,
    files: Vec<File>,
    /// What could not be read, line by line.
    missing: String,
}

impl Gathered<'_> {
    fn add(&mut self, name: &str, bytes: impl Into<Vec<u8>>) {
        self.files.push(File::new(format!("{}/{name}", self.folder), bytes));
    }

    fn json(&mut self, name: &str, document: &impl serde::Serialize) -> Result<(), String> {
        let json = serde_json::to_vec_pretty(document).map_err(|error| error.to_string())?;
        self.add(name, json);
        Ok(())
    }

    fn miss(&mut self, name: &str, why: &str) {
        self.missing.push_str(&format!("{name}: {why}\n"));
    }

    /// Adds a stored document, and returns the bytes that were added.
    async fn document(&mut self, name: &str, hash: Hash256) -> Result<Option<Vec<u8>>, String> {
        let Some(bytes) = self.core.ledger.blobs().get(hash).await.map_err(|error| error.to_string())? else {
            self.miss(name, &format!("no node has the document {hash}"));
            return Ok(None);
        };
        let served = self.disclosure.serve(self.core, self.caller, BUNDLE, StoredDocument::Exact(bytes)).await;
        let served = served.map_err(|problem| problem.to_string())?;
        match &served {
            StoredDocument::Exact(bytes) | StoredDocument::PlanPage(bytes) => self.add(name, bytes.clone()),
            StoredDocument::Redacted(bytes) => self.add(&name.replace(".json", "-masked.json"), bytes.clone()),
            StoredDocument::Withheld => self.miss(name, WITHHELD),
        }
        Ok(served.into_bytes())
    }

    fn report(&mut self, folder: &str, migration: &Migration, report: &Report) -> Result<(), String> {
        self.json("report.json", report)?;
        self.add("report.html", filed_migration(report).into_string());
        if let Some(proof) = &report.outsider {
            let query = format!("SELECT concat('{folder} ', `rows`, ' ', `sum`) FROM (\n{}\n);\n", proof.query);
            self.add("source.sql", query);
            self.add("source.expected", format!("{folder} {} {}\n", proof.rows, proof.sum));
        }
        if let Some(intent) = migration.intent.as_ref().filter(|_| migration.phase == Phase::Committed) {
            let location = &intent.table.metadata_location;
            let metadata = location.strip_prefix("file://").unwrap_or(location).replace('\'', "''");
            self.add("target.sql", format!("SELECT '{folder} ' || count(*) FROM iceberg_scan('{metadata}');\n"));
            self.add("target.expected", format!("{folder} {}\n", intent.table.rows));
        }
        Ok(())
    }

    fn end(mut self) -> Vec<File> {
        if !self.missing.is_empty() {
            let missing = std::mem::take(&mut self.missing);
            self.add("missing.txt", missing);
        }
        self.files
    }
}
