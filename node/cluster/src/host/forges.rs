//! The trait for working on repositories at GitHub, GitLab or Gitea.

use std::fmt::Debug;

use async_trait::async_trait;
use skein_decisions::consumers::{
    DeliveryRequest, ForgeFailure, NewPull, PreparedDelivery, PullStatus, RepositoryRef, RewriteQuestion, RewriteReply,
};
use skein_ledger::consumers::PullRequest;
use skein_ledger::repositories::RepositoryHeads;
use skein_model::hash::Hash256;
use skein_model::ids::ConnectionName;

/// Asks the node's model, so that the process which reads a repository needs no key for it.
#[async_trait]
pub trait Rewriter: Send + Sync {
    /// The model's reply, or the reason why there is none.
    async fn rewrite(&self, question: &RewriteQuestion) -> RewriteReply;

    /// Is told the digest of the open uses before the model or the coding agent gets them, so that a later failure keeps the try.
    fn note_try(&self, uses: Hash256);
}

/// Reaches the forges of the node's connections. Dropping a call ends its processes.
#[async_trait]
pub trait Forges: Debug + Send + Sync + 'static {
    /// Tries a connection's token with one request, and returns its user, unless the token may not read that.
    async fn user(&self, connection: &ConnectionName) -> Result<Option<String>, ForgeFailure>;

    /// Reads the heads of `base`, or else of the default branch, and of `branch`. It costs one request and no clone.
    async fn heads(
        &self,
        repository: &RepositoryRef,
        base: Option<&str>,
        branch: &str,
    ) -> Result<RepositoryHeads, ForgeFailure>;

    /// Clones, scans, edits, verifies and pushes, and updates an existing pull request. It opens none.
    async fn prepare(&self, request: &DeliveryRequest, model: &dyn Rewriter) -> Result<PreparedDelivery, ForgeFailure>;

    /// Opens a pull request.
    async fn open(&self, repository: &RepositoryRef, pull: &NewPull) -> Result<PullRequest, ForgeFailure>;

    /// Reads the newest pull request of `branch`. With `draft`, it first sets the draft state of an open one.
    async fn pull(
        &self,
        repository: &RepositoryRef,
        branch: &str,
        draft: Option<bool>,
    ) -> Result<Option<PullStatus>, ForgeFailure>;

    /// Merges a pull request if its head is `commit`. It never overrides the forge's checks or reviews.
    async fn merge(&self, repository: &RepositoryRef, number: u64, commit: &str) -> Result<(), ForgeFailure>;

    /// Pushes a commit to `branch` that undoes the merge of `merged_branch`. The call can be repeated.
    async fn prepare_revert(
        &self,
        repository: &RepositoryRef,
        merged_branch: &str,
        branch: &str,
    ) -> Result<NewPull, ForgeFailure>;
}
