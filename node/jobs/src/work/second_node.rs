//! The steps of a job that a [second node](skein_node_runtime::verify::second_node) must confirm.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_decisions::index::SourceTables;
use skein_decisions::round::RoundPlanner;
use skein_ledger::cutover::CutoverStep;
use skein_ledger::fitness::Confirmation;
use skein_model::data_plane::Failure;
use skein_model::ids::TableUuid;
use skein_model::plan::Plan;
use skein_model::problem::Problem;
use skein_model::round::{Partition, PartitionScope, SourceListing};
use skein_node_runtime::verify::second_node::{PAUSES_OF_JOB, SecondNode, SecondView};
use skein_rpc::observe::{Observed, Sighting, source_fingerprints, target_fingerprint};

use super::{WorkError, Worker};

impl Worker {
    /// Compares the source partitions whose published rows a round would remove or replace.
    pub(super) async fn confirm_rewrite(
        &self,
        planner: &RoundPlanner,
        sources: &SourceTables,
        listing: &Arc<SourceListing>,
        plan: &Plan,
    ) -> Result<SecondView, WorkError> {
        if self.second_node(Confirmation::Required).is_missing(sources.connection()) {
            return Ok(SecondView::Confirmed);
        }
        let published = planner.index.rewritten_by(plan);
        if published.is_empty() {
            return Ok(SecondView::Confirmed);
        }
        let partitions: BTreeSet<_> = published.keys().cloned().collect();
        let observed = Observed::Source {
            team: planner.policy.metadata.owner.clone(),
            tables: sources.clone().aside(self.context.has_swapped_names),
            partitions: Some(partitions.clone()),
        };
        let listed = listing.clone();
        let rewritten = partitions.clone();
        let seen = self.core.compute(move || source_fingerprints(&listed, Some(&rewritten))).await?;
        let pairs = seen.into_iter().zip(published.into_values());
        let sightings = pairs.map(|(seen, published)| Sighting { seen, published: Some(published) }).collect();
        let mut second_node = self.second_node(Confirmation::Required);
        let depends_on_host = second_node.depends_on_host(sources.connection());
        if depends_on_host && self.may_be_stale(planner, sources, listing, partitions).await? {
            second_node.confirmation = Confirmation::Unanimous;
        }
        match Box::pin(second_node.ask(observed, sightings)).await? {
            // Only a source that each host reaches in its own way can have been stale.
            SecondView::Overtaken if !depends_on_host => Ok(SecondView::Confirmed),
            view => Ok(view),
        }
    }

    /// Whether the source has no file that is newer than those which were copied.
    async fn may_be_stale(
        &self,
        planner: &RoundPlanner,
        sources: &SourceTables,
        listing: &Arc<SourceListing>,
        rewritten: BTreeSet<Partition>,
    ) -> Result<bool, WorkError> {
        let listed = listing.clone();
        let newest = self.core.compute(move || listed.files.last_modified_nanos()).await?;
        let may_be_stale = planner.index.may_be_newer_than(newest);
        if !may_be_stale || listing.skipped.is_empty() {
            return Ok(may_be_stale);
        }
        let whole = self.list(planner, sources, PartitionScope::All).await?;
        let listed = listing.clone();
        let compare = move || {
            // A mount that was repaired in between has newer files, which say nothing about the first listing.
            let is_same_state =
                source_fingerprints(&whole, Some(&rewritten)) == source_fingerprints(&listed, Some(&rewritten));
            is_same_state.then(|| whole.files.last_modified_nanos())
        };
        Ok(self.core.compute(compare).await?.is_none_or(|newest| planner.index.may_be_newer_than(newest)))
    }

    /// Compares a listing of the whole source, for a final proof.
    pub(super) async fn confirm_source(
        &self,
        team: &str,
        sources: &SourceTables,
        listing: &SourceListing,
    ) -> Result<SecondView, WorkError> {
        let mut second_node = self.second_node(Confirmation::Required);
        second_node.confirmation = Confirmation::of_final_source(second_node.depends_on_host(sources.connection()));
        if second_node.is_missing(sources.connection()) {
            return Ok(SecondView::Confirmed);
        }
        let observed = Observed::Source { team: team.to_owned(), tables: sources.clone(), partitions: None };
        let listing = listing.clone();
        let seen = self.core.compute(move || source_fingerprints(&listing, None)).await?;
        let sightings = seen.into_iter().map(|seen| Sighting { seen, published: None }).collect();
        Ok(Box::pin(second_node.ask(observed, sightings)).await?)
    }

    /// The problem of a target whose metadata file or catalog entry other nodes see differently during a final proof.
    pub(super) async fn unproven_target(&self, uuid: TableUuid, location: &str) -> Result<Option<Problem>, WorkError> {
        let second_node = self.second_node(Confirmation::Required);
        match Box::pin(second_node.unshared_files(&self.context.target_connection, vec![location.to_owned()])).await? {
            Some(problem) => Ok(Some(problem)),
            None => self.unshared_target(uuid, location, Confirmation::Required).await,
        }
    }

    /// The problem of a target that other nodes do not find in this state or a later one.
    pub(super) async fn unshared_target(
        &self,
        uuid: TableUuid,
        location: &str,
        confirmation: Confirmation,
    ) -> Result<Option<Problem>, WorkError> {
        let observed = Observed::Target(self.context.target_connection.clone(), self.context.target.clone());
        let sighting = Sighting { seen: target_fingerprint(uuid, location), published: None };
        Ok(Box::pin(self.second_node(confirmation).ask(observed, vec![sighting])).await?.into_problem())
    }

    /// See [`SecondNode::unshared_source`].
    pub(super) async fn unshared_source(&self, sources: SourceTables) -> Result<Option<Problem>, WorkError> {
        let migration = self.migration()?;
        let team = self.core.ledger.read(|state| Some(state.record_of(&migration)?.policy.owner.clone()));
        // The final proof will need every node. Waiting for them now keeps the writers from being stopped in vain.
        let is_cutting_over = self.cutover_step(&migration) == Some(CutoverStep::Verify);
        let confirmation = if is_cutting_over { Confirmation::Unanimous } else { Confirmation::IfAvailable };
        let sources = sources.aside(self.context.has_swapped_names);
        Ok(Box::pin(self.second_node(confirmation).unshared_source(team.unwrap_or_default(), sources)).await?)
    }

    /// See [`SecondNode::unshared_files`].
    pub(super) async fn unshared_files(&self, locations: Vec<String>) -> Result<Option<Problem>, Failure> {
        Box::pin(self.second_node(Confirmation::IfAvailable).unshared_files(&self.context.target_connection, locations))
            .await
    }

    /// The problem of a published table whose current metadata file or source other nodes see differently.
    pub(super) async fn unshared_table(
        &self,
        planner: &RoundPlanner,
        sources: &SourceTables,
    ) -> Result<Option<Problem>, WorkError> {
        match self.unshared_files(vec![planner.base.metadata_location.clone()]).await? {
            Some(problem) => Ok(Some(problem)),
            None => self.unshared_source(sources.clone()).await,
        }
    }

    fn second_node(&self, confirmation: Confirmation) -> SecondNode<'_> {
        SecondNode { core: &self.core, dataset: &self.context.dataset, pauses: PAUSES_OF_JOB, confirmation }
    }
}
