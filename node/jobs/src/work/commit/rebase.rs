//! A known-bad way to publish, for the simulator alone: what table libraries do when a commit has no answer.
//!
//! It loads the table, puts its own files on top of what is there, and
//! replaces it: a replacement after a commit that did happen would add every row twice.

use skein_ledger::migration::Intent;
use skein_model::data_plane::{RegisterRequest, ReplaceRequest, StageRequest};
use skein_model::ids::Attempt;

use crate::work::Worker;
use crate::work::error::WorkError;

/// Attempts are far apart, so that each round writes a file of its own.
const ATTEMPTS_APART: u32 = 1000;
const TRIES: u32 = 6;

impl Worker {
    pub(super) async fn publish_by_rebase(&self, intent: &Intent) -> Result<(), WorkError> {
        let mut last = Ok(());
        for round in 1..=TRIES {
            let base = self.load_target().await?.map(|found| found.metadata_location);
            last = self.commit_on_top(intent, base, round).await;
            if !matches!(last, Err(WorkError::Failed(_))) {
                break;
            }
        }
        last
    }

    async fn commit_on_top(&self, intent: &Intent, base: Option<String>, round: u32) -> Result<(), WorkError> {
        let (connection, name) = (self.context.target_connection.clone(), self.context.target.clone());
        let Some(expected) = base else {
            let metadata_location = intent.table.metadata_location.clone();
            let request = RegisterRequest { connection, name, metadata_location, replacing: None };
            self.core.act(|plane| plane.register(request)).await?;
            return Ok(());
        };
        let plan = self.load_plan().await?;
        let files: Vec<_> = self.load_last_results(&plan).await?.into_iter().flat_map(|result| result.files).collect();
        let twice = files.iter().chain(files.iter()).cloned().collect();
        let request = StageRequest {
            plan,
            run: self.context.fence.run,
            epoch: self.context.fence.epoch,
            attempt: Attempt(self.attempt.0 + ATTEMPTS_APART * round),
            files: std::sync::Arc::new(twice),
            uuid: intent.table.uuid,
            at_millis: self.context.staged_at,
            summary: std::collections::BTreeMap::new(),
            is_draft: false,
            properties: Default::default(),
            base: None,
            folders: None,
        };
        let table = self.core.act(|plane| plane.stage(request)).await?.table;
        let request = ReplaceRequest { connection, name, expected, replacement: Some(table.metadata_location) };
        self.core.act(|plane| plane.replace(request)).await?;
        Ok(())
    }
}
