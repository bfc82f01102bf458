//! Delivers the edits of a repository as one branch and one pull request for each policy.

mod agent;
mod checkout;
mod commit;
mod editing;
mod forge;
mod git;
mod heads;
mod naming;
mod proposal;
mod questions;
mod revert;
mod workshop;

use std::collections::BTreeSet;

use anyhow::Result;
use skein_decisions::consumers::{DeliveryRequest, PreparedDelivery};
use skein_ledger::consumers::{ConsumerState, StatementResults, UseStanding};
use skein_model::ids::TableName;

pub use crate::model::Ask;
use crate::{Options, Scan, views};
pub use agent::AgentCommand;
use checkout::{Machine, NODE};
pub use commit::{Author, CommitSettings, default_message};
pub use forge::{Forge, ForgeCaller, Repository, forge_of_cloud};
pub use heads::{continues_default_branch, remote_heads};
pub use naming::RecordName;
pub use proposal::{Delivered, Delivery};
use proposal::{Order, Proposal};
pub use revert::prepare_revert;
pub use workshop::Workshop;

/// The environment variable with the forge's token.
pub const TOKEN_VARIABLE: &str = "SKEIN_FORGE_TOKEN";

/// The settings of the scans for a request.
#[must_use]
pub fn options(request: &DeliveryRequest) -> Options {
    let mut mapping = request.mapping.clone();
    if let Some(catalog) = &request.repositories.catalog {
        mapping.catalog.clone_from(catalog);
    }
    Options {
        mapping,
        engine: request.repositories.legacy_engine(),
        database: request.repository.database.clone(),
        variables: request.repository.variables.clone(),
        readable: Some(request.readable.clone()),
    }
}

/// Delivers a repository for a node, except that the caller opens a new pull request.
///
/// # Errors
/// When git, the forge or the engine fails, or the repository is too large.
pub fn prepare(workshop: &Workshop<'_>, request: &DeliveryRequest) -> Result<PreparedDelivery> {
    let options = options(request);
    let moving = &request.moving;
    let order = Order {
        machine: NODE,
        base: request.repository.branch.as_deref(),
        options: &options,
        moving,
        answers: &request.answers,
        agent_tried: request.agent_tried,
    };
    let proposal = Proposal::of(workshop, &order)?;
    let results = proposal.results.clone();
    let agent_tried = proposal.agent_tried;
    let unused_answers = proposal.unused_answers.clone();
    let questions = questions::of(proposal.running(), moving);
    let delivered = proposal.publish(request.is_draft)?;
    let mapping = &options.mapping;
    let views = mapping
        .other_views
        .as_ref()
        .and_then(|_| views::report(&options, request.views.as_ref(), &[], views::fingerprints(mapping)));
    Ok(PreparedDelivery {
        heads: delivered.heads,
        scan: delivered.recorded,
        deployed: questions::deployed(&delivered.scan, mapping.keeps_names),
        results,
        questions,
        agent_tried: if delivered.refusal.is_none() { agent_tried } else { None },
        views,
        to_open: delivered.to_open,
        refusal: delivered.refusal.or(delivered.why_left),
        unused_answers,
    })
}

/// Delivers a repository for the command line. `report` gets the results of the verification before anything is pushed.
///
/// # Errors
/// When git, the forge or the engine fails.
pub fn deliver(
    workshop: &Workshop<'_>,
    options: &Options,
    report: &dyn Fn(StatementResults) -> Result<()>,
) -> Result<Delivered> {
    let mapping = &options.mapping;
    let order = Order {
        machine: Machine::Workstation,
        base: None,
        options,
        moving: &mapping.tables.iter().map(|table| table.old.clone()).collect(),
        answers: mapping.answers.get(&workshop.repository.name()).map_or(&[], Vec::as_slice),
        agent_tried: None,
    };
    let proposal = Proposal::of(workshop, &order)?;
    report(proposal.results.clone())?;
    let is_draft = stays_draft(proposal.running(), &mapping.mergeable);
    let mut delivered = proposal.publish(is_draft)?;
    if let Some(pull) = delivered.to_open.take() {
        delivered.recorded.pull_request = Some(workshop.forge.open(workshop.repository, &pull)?);
    }
    Ok(delivered)
}

/// Whether a merge of the new code could do harm now: a use differs, or the writers of one of its tables still run.
fn stays_draft(new: &Scan, mergeable: &BTreeSet<TableName>) -> bool {
    new.uses.iter().map(|one| &one.consumer).any(|one| {
        one.standing() == UseStanding::Differs || one.state != ConsumerState::Fine && !mergeable.contains(&one.table)
    })
}
