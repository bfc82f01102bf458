//! The forges of a node's connections. The node calls their APIs itself, and leaves every checkout to a child process.

mod child;
mod messages;
mod process;

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use async_trait::async_trait;
use skein_consumers::delivery::{Forge, Repository};
use skein_decisions::consumers::{DeliveryRequest, ForgeFailure, NewPull, PreparedDelivery, PullStatus, RepositoryRef};
use skein_ledger::consumers::PullRequest;
use skein_ledger::repositories::RepositoryHeads;
use skein_model::connection::{Connection, Connections};
use skein_model::ids::ConnectionName;
use skein_model::secret::Secrets;
use skein_node_cluster::host::{Forges, Rewriter};
use skein_node_config::Config;

pub(crate) use child::serve;
use messages::{Coding, Job, Task, open_forge, refused};
pub(crate) use process::{COMMAND, hide_from_agent};

/// The folder of the child processes, in the data folder.
const CHECKOUTS: &str = "skein-checkouts";

#[derive(Debug)]
pub(crate) struct SystemForges {
    connections: Connections,
    coding: Option<Coding>,
    secrets: Secrets,
    checkouts: PathBuf,
}

impl SystemForges {
    /// Removes the checkouts of an earlier start, so the data folder must already be locked.
    pub(crate) fn new(config: &Config) -> Self {
        let checkouts = Path::new(&config.data_dir).join(CHECKOUTS);
        if let Err(error) = std::fs::remove_dir_all(&checkouts)
            && error.kind() != ErrorKind::NotFound
        {
            tracing::warn!(%error, folder = %checkouts.display(), "old checkouts cannot be removed");
        }
        let coding = config
            .agent
            .coding
            .clone()
            .map(|coding| Coding { command: coding.command, environment: coding.environment });
        Self { connections: config.connections.clone(), coding, secrets: config.secrets(), checkouts }
    }

    fn connection(&self, name: &ConnectionName) -> Result<Connection, ForgeFailure> {
        let connection = self.connections.get(name).cloned();
        connection.ok_or_else(|| refused(&anyhow!("this node has no connection {name}")))
    }

    /// Calls a forge's API on a blocking thread.
    async fn call<T: Send + 'static>(
        &self,
        repository: &RepositoryRef,
        call: impl FnOnce(&Forge, &Repository) -> Result<T> + Send + 'static,
    ) -> Result<T, ForgeFailure> {
        let connection = self.connection(&repository.connection)?;
        let name = repository.name.clone();
        let called = tokio::task::spawn_blocking(move || {
            let (forge, repository) = open_forge(&connection, &name).map_err(|error| refused(&error))?;
            call(&forge, &repository).map_err(|error| forge.failure(&error))
        });
        called.await.context("the call of the forge has crashed").map_err(|error| refused(&error))?
    }

    /// The engine's errors can repeat its password.
    fn without_secrets(&self, mut failure: ForgeFailure) -> ForgeFailure {
        let (ForgeFailure::Outage { why, .. } | ForgeFailure::Refused { why }) = &mut failure;
        *why = self.secrets.hide(why);
        failure
    }
}

#[async_trait]
impl Forges for SystemForges {
    async fn user(&self, connection: &ConnectionName) -> Result<Option<String>, ForgeFailure> {
        let any = RepositoryRef { connection: connection.clone(), name: "any/repository".to_owned() };
        self.call(&any, Forge::user).await
    }

    async fn heads(
        &self,
        repository: &RepositoryRef,
        base: Option<&str>,
        branch: &str,
    ) -> Result<RepositoryHeads, ForgeFailure> {
        let base = base.map(str::to_owned);
        let branch = branch.to_owned();
        self.call(repository, move |forge, repository| Ok(forge.heads(repository, base.as_deref(), &branch)?.1)).await
    }

    async fn prepare(&self, request: &DeliveryRequest, model: &dyn Rewriter) -> Result<PreparedDelivery, ForgeFailure> {
        let verify = request.repositories.verify.as_ref();
        let job = Job {
            forge: self.connection(&request.repositories.connection)?,
            repository: request.repository.name.clone(),
            engine: verify.map(|verify| self.connection(&verify.connection)).transpose()?,
            coding: self.coding.clone(),
            task: Task::Prepare(Box::new(request.clone())),
        };
        process::run(&self.checkouts, &job, Some(model)).await.map_err(|failure| self.without_secrets(failure))
    }

    async fn open(&self, repository: &RepositoryRef, pull: &NewPull) -> Result<PullRequest, ForgeFailure> {
        let pull = pull.clone();
        self.call(repository, move |forge, repository| forge.open(repository, &pull)).await
    }

    async fn pull(
        &self,
        repository: &RepositoryRef,
        branch: &str,
        draft: Option<bool>,
    ) -> Result<Option<PullStatus>, ForgeFailure> {
        let branch = branch.to_owned();
        self.call(repository, move |forge, repository| forge.status(repository, &branch, draft)).await
    }

    async fn merge(&self, repository: &RepositoryRef, number: u64, commit: &str) -> Result<(), ForgeFailure> {
        let commit = commit.to_owned();
        self.call(repository, move |forge, repository| forge.merge(repository, number, &commit)).await
    }

    async fn prepare_revert(
        &self,
        repository: &RepositoryRef,
        merged_branch: &str,
        branch: &str,
    ) -> Result<NewPull, ForgeFailure> {
        // The branches of a policy are `skein/POLICY` and `skein/POLICY_N`, and no policy's name has an underscore.
        let policy = merged_branch.trim_start_matches("skein/").split('_').next().unwrap_or_default().to_owned();
        let job = Job {
            forge: self.connection(&repository.connection)?,
            repository: repository.name.clone(),
            engine: None,
            coding: None,
            task: Task::Revert { policy, merged_branch: merged_branch.to_owned(), branch: branch.to_owned() },
        };
        process::run(&self.checkouts, &job, None).await
    }
}
