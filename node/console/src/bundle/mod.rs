//! Evidence bundles: everything about one migration or one policy, in an archive that outsiders can check.
//!
//! The archive is streamed, so that only one migration's files are in memory. The ledger is read once, at the beginning, and the same
//! ledger and catalog give the same bytes.

mod archive;
mod files;
mod pages;

use std::collections::VecDeque;
use std::sync::Arc;

use axum::BoxError;
use axum::body::Body;
use axum::extract::Path;
use axum::http::header::CONTENT_TYPE;
use axum::response::Response;
use futures::stream;
use skein_ledger::Migration;
use skein_ledger::policies::PolicyRecord;
use skein_model::ids::PolicyName;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::{migrations, reports};
use skein_node_api::request::auth::Caller;
use skein_node_api::request::visibility::seen_policy;
use skein_node_runtime::core::Core;
use skein_protocol::api::Summary;
use skein_protocol::report::summary::{Wanted, summary};

use crate::parts::download::attachment;
use archive::{Archive, File};
use skein_node_api::request::extract::Call;

/// The media type of an archive.
pub(crate) const ARCHIVE: &str = "application/gzip";
/// Most migrations in one bundle: their records are in memory while it is made, some kilobytes each.
const MAX_MIGRATIONS: usize = 50_000;

/// The bundle of one migration, if it is seen.
pub(crate) async fn of_migration(Call(api, caller): Call, Path(name): Path<String>) -> Result<Response, ApiError> {
    let contents = api.core.ledger.read(|state| {
        let migration = migrations::named(state, &caller.rights, &name)?;
        let record = state.record_of(migration).ok_or_else(|| migrations::none(&name))?;
        Ok::<_, ApiError>(Contents::new(format!("skein-{}", migration.id), record, vec![migration.clone()]))
    })?;
    Ok(answer(api.core.clone(), caller, contents))
}

/// The bundle of a policy with its migrations of all generations, if it is seen.
pub(crate) async fn of_policy(Call(api, caller): Call, Path(name): Path<String>) -> Result<Response, ApiError> {
    let name = PolicyName(name);
    let contents = api.core.ledger.read(|state| {
        let record = seen_policy(state, &caller.rights, &name)?;
        let count = record.migrations.len();
        if count > MAX_MIGRATIONS {
            let why = format!("the policy has {count} migrations, and a bundle has {MAX_MIGRATIONS} at most");
            return Err(ApiError::invalid("the bundle", why, "ask for the bundles of single migrations"));
        }
        let all = state.all_migrations_of(record);
        let all = all.filter(|one| !state.is_superseded(one)).cloned().collect();
        let contents = Contents::new(format!("skein-{name}"), record, all);
        // Until the last thing that happened, and not until now: the same ledger gives the same bytes.
        let wanted = Wanted { policy: Some(name.clone()), to: contents.latest + 1, ..Wanted::default() };
        Ok(Contents { summary: Some(summary(state, &wanted, |_| true)), ..contents })
    })?;
    Ok(answer(api.core.clone(), caller, contents))
}

/// What a bundle is made of, as the ledger had it at one moment.
struct Contents {
    /// The archive's folder, and its name.
    name: String,
    /// When something happened last, milliseconds since 1970.
    latest: u64,
    /// The policy's document, until it is packed with the guide.
    document: Option<String>,
    summary: Option<Summary>,
    migrations: VecDeque<Migration>,
}

impl Contents {
    fn new(name: String, record: &PolicyRecord, migrations: Vec<Migration>) -> Self {
        let mut latest = record.applied_at;
        for one in &migrations {
            // A routine round leaves no line in the history.
            let round = one.following.as_ref().and_then(|following| following.table).map(|table| table.at_millis);
            let line = one.history.last().map(|item| item.at_millis);
            latest = latest.max(one.changed_at).max(round.max(line).unwrap_or_default());
        }
        // It was made by a serializer; if it has no YAML form, it is given as it is.
        let document = serde_json::from_str::<serde_json::Value>(&record.policy.document).ok();
        let document = document.and_then(|document| serde_yaml_ng::to_string(&document).ok());
        let document = document.or_else(|| Some(record.policy.document.clone()));
        Self { name, latest, document, summary: None, migrations: migrations.into() }
    }
}

/// A bundle that is being made.
struct Work {
    core: Arc<Core>,
    caller: Caller,
    /// The parts that are not packed yet.
    contents: Contents,
    pages: files::Pages,
    archive: Archive,
}

impl Work {
    /// The files that come next; none at the end.
    async fn next(&mut self) -> Result<Option<Vec<File>>, BoxError> {
        let Self { core, caller, contents, pages, .. } = self;
        if let Some(document) = contents.document.take() {
            return Ok(Some(files::opening(document)));
        }
        if let Some(page) = pages.next(core, caller).await? {
            return Ok(Some(vec![page]));
        }
        if let Some(migration) = contents.migrations.pop_front() {
            return files::of(core, caller, &migration, contents.latest, pages).await.map(Some);
        }
        let Some(mut summary) = contents.summary.take() else { return Ok(None) };
        summary.proofs = Some(reports::proofs(core, &summary.datasets).await);
        files::summed(&summary).map(Some)
    }
}

fn answer(core: Arc<Core>, caller: Caller, contents: Contents) -> Response {
    let file = format!("{}.tar.gz", contents.name);
    let archive = Archive::new(contents.name.clone(), contents.latest / 1000);
    let work = Work { core, caller, contents, pages: files::Pages::default(), archive };
    let chunks = stream::try_unfold(Some(work), |work| async move {
        let Some(work) = work else { return Ok(None) };
        // Whoever downloads it sees that it broke off; the log says why.
        step(work).await.inspect_err(|error| tracing::warn!(%error, "an evidence bundle broke off")).map(Some)
    });
    attachment(&file, ([(CONTENT_TYPE, ARCHIVE)], Body::from_stream(chunks)))
}

/// Packs until some bytes are ready.
async fn step(mut work: Work) -> Result<(Vec<u8>, Option<Work>), BoxError> {
    loop {
        let Some(files) = work.next().await? else { return Ok((work.archive.end()?, None)) };
        let mut archive = work.archive;
        // Hashing and packing take a while.
        let packing = work.core.compute(move || archive.add(files).map(|()| (archive.ready(), archive)));
        let (ready, archive) = packing.await??;
        work.archive = archive;
        if !ready.is_empty() {
            return Ok((ready, Some(work)));
        }
    }
}
