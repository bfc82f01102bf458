//! What is in an evidence bundle: the files of one migration, and those that stand before all of them.
//!
//! Documents go in byte for byte, so their SHA-256 is the name under which people approved them. One that loses withheld values
//! gets `-masked` in its name.

use std::collections::BTreeSet;

use axum::BoxError;
use skein_decisions::index::RoundRecord;
use skein_ledger::Migration;
use skein_model::data_plane::StagedRound;
use skein_model::hash::{Hash256, canonical_json};
use skein_model::pages::{self, PageRef};
use skein_model::plan::Plan;
use skein_model::round::TargetVersion;
use skein_node_api::disclosure::Disclosure;
use skein_node_api::handlers::reports;
use skein_node_api::report::{present_head, report};
use skein_node_api::request::auth::Caller;
use skein_node_api::rows::{batches, migration_detail};
use skein_node_runtime::core::{Core, DocumentError};
use skein_protocol::api::{Report, RoundRow, Summary};
use skein_protocol::redaction::StoredDocument;
use skein_protocol::report::duckdb_path;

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
pub(super) fn summed(summary: &Summary) -> Result<Vec<File>, BoxError> {
    let json = serde_json::to_vec_pretty(summary)?;
    let csv = reports::csv(&summary.datasets).map_err(|error| error.into_problem())?;
    Ok(vec![
        File::new("summary.csv", csv),
        File::new("summary.html", filed_summary(summary).into_string()),
        File::new("summary.json", json),
    ])
}

/// Everything about one migration. What cannot be read is named in a file of its own; a ledger that fails ends the bundle.
/// Values that depend on the time are as of `latest`, the time of the last change in milliseconds since 1970.
pub(super) async fn of(
    core: &Core,
    caller: &Caller,
    migration: &Migration,
    latest: u64,
    pages: &mut Pages,
) -> Result<Vec<File>, BoxError> {
    let folder = folder(migration);
    let disclosure = Disclosure::of_migration(core, migration).await?;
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
    gathered.plans(migration).await?;
    // Each round and task is a new run, which takes the place of the migration's own plan, intent and batches.
    let documents = [
        ("record.json", migration.first_intent().map(|intent| intent.evidence)),
        ("refusal.json", migration.refusal),
        ("difference.json", migration.difference),
        ("verification.json", migration.verified().map(|verified| verified.document)),
        ("retirement.json", migration.handover().and_then(|handover| Some(handover.retired?.1))),
    ];
    for (name, hash) in documents.into_iter().filter_map(|(name, hash)| Some((name, hash?))) {
        gathered.document(name, hash).await?;
    }
    if let Some(intent) = migration.first_intent() {
        gathered.first_evidence(intent.evidence).await?;
    }
    for (id, batch) in batches(migration.first_stages()) {
        // A batch of a comparison has one side only, and proves nothing by itself.
        if let Some((hash, _)) = batch.done.filter(|_| !migration.compares) {
            gathered.document(&format!("batches/{id}.json"), hash).await?;
        }
    }
    let rounds = gathered.rounds(migration).await?;
    if migration.is_published() {
        match target_query(core, migration).await {
            Ok((scan, rows)) => {
                gathered.add("target.sql", format!("SELECT '{folder} ' || count(*) FROM {scan};\n"));
                gathered.add("target.expected", format!("{folder} {rows}\n"));
            }
            Err(why) => gathered.miss("target.sql", &why.to_string()),
        }
    }
    match report(core, caller, migration).await {
        Ok(report) => gathered.report(&folder, migration, &Report { migration: detail, ..report }, &rounds)?,
        Err(DocumentError::Bad(problem)) => gathered.miss("report.json", &problem.to_string()),
        Err(error) => return Err(error.into()),
    }
    for file in gathered.files.iter().filter(|file| file.path.ends_with(".json")) {
        let is_plan = file.path.ends_with("plan.json");
        pages.add_those_of(&file.bytes, &PageOwner { disclosure: disclosure.clone(), is_plan });
    }
    Ok(gathered.end())
}

/// DuckDB's scan of a published table as Skein last left it, and the rows that it has. The error says why there is none.
async fn target_query(core: &Core, migration: &Migration) -> Result<(String, u64), BoxError> {
    let first = migration.first_intent().ok_or("the table has no intent")?;
    let scan = |location: &str, more: &str| format!("iceberg_scan('{}'{more})", duckdb_path(location));
    let (version, rows) = match migration.following.as_ref().and_then(|following| following.table) {
        Some(table) => (table.version, table.rows),
        None if let Some(table) = migration.registered_metadata() => {
            return Ok((scan(&table.metadata_location, ""), table.rows));
        }
        None => {
            let record = core.commit_record(first.evidence).await?;
            record.staged.as_ref().and_then(table_after).ok_or("the rows of the existing table were not counted")?
        }
    };
    let head = present_head(core, migration).await.map_err(|failure| failure.problem)?;
    let head = head.filter(|head| head.uuid == first.table.uuid).ok_or("the catalog no longer has the table")?;
    // Others may have committed since, as the writers do after a cut-over.
    let snapshot = version.snapshot.filter(|id| Some(*id) != head.version.snapshot);
    let snapshot = snapshot.map(|id| format!(", snapshot_from_id = {id}")).unwrap_or_default();
    Ok((scan(&head.metadata_location, &snapshot), rows))
}

/// The version and the rows of a table that existed, after a commit. The snapshot's total includes rows that delete files remove.
fn table_after(staged: &StagedRound) -> Option<(TargetVersion, u64)> {
    let mut summaries = staged.updates.iter().map(|update| &update["snapshot"]["summary"]);
    let summary = summaries.rfind(|summary| summary["total-delete-files"] == "0")?;
    Some((staged.version, summary["total-records"].as_str()?.parse().ok()?))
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
    pub(super) async fn next(&mut self, core: &Core, caller: &Caller) -> Result<Option<File>, BoxError> {
        let Some((page, owner)) = self.waiting.pop() else { return Ok(None) };
        let hash = page.hash();
        let missing = |why: &str| Ok(Some(File::new(format!("pages/{hash}.missing.txt"), format!("{why}\n"))));
        let Some(bytes) = core.ledger.blobs().get(hash).await? else {
            return missing("no node has this page");
        };
        let stored = if owner.is_plan { StoredDocument::PlanPage(bytes) } else { StoredDocument::Exact(bytes) };
        let served = owner.disclosure.serve(core, caller, BUNDLE, stored).await?;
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

    fn json(&mut self, name: &str, document: &impl serde::Serialize) -> Result<(), BoxError> {
        let json = serde_json::to_vec_pretty(document)?;
        self.add(name, json);
        Ok(())
    }

    fn miss(&mut self, name: &str, why: &str) {
        self.missing.push_str(&format!("{name}: {why}\n"));
    }

    /// Adds a stored document, and returns the bytes that were added.
    async fn document(&mut self, name: &str, hash: Hash256) -> Result<Option<Vec<u8>>, BoxError> {
        let Some(bytes) = self.core.ledger.blobs().get(hash).await? else {
            self.miss(name, &format!("no node has the document {hash}"));
            return Ok(None);
        };
        self.disclose(name, bytes).await
    }

    /// Adds as much of a document as the caller may see, and returns that.
    async fn disclose(&mut self, name: &str, bytes: Vec<u8>) -> Result<Option<Vec<u8>>, BoxError> {
        let served = self.disclosure.serve(self.core, self.caller, BUNDLE, StoredDocument::Exact(bytes)).await?;
        match &served {
            StoredDocument::Exact(bytes) | StoredDocument::PlanPage(bytes) => self.add(name, bytes.clone()),
            StoredDocument::Redacted(bytes) => {
                let masked = name.replace(".json", "-masked.json");
                self.add(&masked, bytes.clone());
                self.miss(name, &format!("{WITHHELD}; {masked} has the rest"));
            }
            StoredDocument::Withheld => self.miss(name, WITHHELD),
        }
        Ok(served.into_bytes())
    }

    /// Adds the evidence in the first copy's record as a file of its own, which has one layout whichever release stored it.
    async fn first_evidence(&mut self, record: Hash256) -> Result<(), BoxError> {
        const NAME: &str = "evidence.json";
        match self.core.commit_record(record).await {
            Ok(record) => {
                self.disclose(NAME, canonical_json(&record.evidence)?.into_bytes()).await?;
            }
            Err(DocumentError::Bad(problem)) => self.miss(NAME, &problem.to_string()),
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }

    /// Adds the plan that was approved last, or else the first one, as `plan.json`, and the other kept plans by their hashes.
    async fn plans(&mut self, migration: &Migration) -> Result<(), BoxError> {
        let approved = migration.approved.as_ref().map(|approved| approved.0);
        let first = migration.first_plan().map(|plan| plan.hash).or(migration.plan_hash());
        let Some(main) = approved.or(first) else { return Ok(()) };
        if let Some(bytes) = self.document("plan.json", main).await? {
            let parsed = self.core.compute(move || serde_json::from_slice::<Plan>(&bytes)).await?;
            self.add("script.sql", parsed?.script);
        } else {
            self.miss("script.sql", "it is a part of plan.json");
        }
        let of_rounds = migration.following.iter().flat_map(|following| following.approved_plans.iter().copied());
        let others: BTreeSet<Hash256> = of_rounds.chain(first).chain(migration.plan_hash()).collect();
        for hash in others.into_iter().filter(|hash| *hash != main) {
            self.document(&format!("plans/{hash}-plan.json"), hash).await?;
        }
        Ok(())
    }

    /// Adds the records of the kept rounds, and returns them for the report.
    async fn rounds(&mut self, migration: &Migration) -> Result<Vec<RoundRow>, BoxError> {
        let mut rows = Vec::new();
        let Some(following) = &migration.following else { return Ok(rows) };
        let forgotten = following.rounds - following.records.len() as u64;
        if let Some(index) = following.index.filter(|_| forgotten > 0) {
            self.miss("rounds/", &format!("rounds 1 to {forgotten} are no longer kept; index.json has their files"));
            self.document("index.json", index).await?;
        }
        for (number, hash) in (forgotten + 1..).zip(&following.records) {
            if let Some(bytes) = self.document(&format!("rounds/{number}.json"), *hash).await? {
                let parsed = self.core.compute(move || RoundRecord::decode(&bytes)).await;
                let record = parsed??;
                rows.push(RoundRow::of(migration.id, *hash, record));
            }
        }
        Ok(rows)
    }

    fn report(
        &mut self,
        folder: &str,
        migration: &Migration,
        report: &Report,
        rounds: &[RoundRow],
    ) -> Result<(), BoxError> {
        self.json("report.json", report)?;
        self.add("report.html", filed_migration(report, rounds).into_string());
        let is_source_gone = migration.handover().is_some_and(|handover| handover.is_renamed || handover.is_dropped);
        if let Some(proof) = report.outsider.as_ref().filter(|_| !is_source_gone) {
            let query = format!("SELECT concat('{folder} ', `rows`, ' ', `sum`) FROM (\n{}\n);\n", proof.query);
            self.add("source.sql", query);
            self.add("source.expected", format!("{folder} {} {}\n", proof.rows, proof.sum));
        } else if report.table.as_ref().is_some_and(|table| table.spark.is_some()) {
            self.miss(
                "source.sql",
                "it holds only for a first copy whose source is unchanged, has its old name, and is not transactional",
            );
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
