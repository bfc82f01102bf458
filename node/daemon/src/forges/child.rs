//! `skein-node repository`: the process in which a node clones, scans, edits and verifies one repository.

use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use rustix::process::{Signal, getpid, kill_process_group};
use serde::Serialize;
use skein_consumers::delivery::{self, AgentCommand, Author, CommitSettings, Workshop, default_message};
use skein_consumers::verify::{EngineSession, Reply, Verifier};
use skein_decisions::consumers::{DeliveryRequest, ForgeFailure, PreparedDelivery, RewriteQuestion, RewriteReply};
use skein_engine_batches::{SqlSession, StatementOutcome};
use skein_model::connection::{Connection, LegacyEngine};

use super::messages::{Job, Report, Task, open_forge, refused};
use crate::output;

const STATEMENT_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Runs the job on standard input.
pub(crate) fn serve() -> Result<()> {
    skein_engine::worker::limit_own_process().context("the process cannot limit its memory")?;
    // After the limits, one of which is a file that a hidden process cannot write.
    super::hide_from_agent()?;
    let input = read_until_node_ends();
    // The parser's message could quote a secret.
    let job: Job = serde_json::from_str(&input.recv()?).map_err(|_| anyhow!("the job cannot be read"))?;
    match &job.task {
        Task::Prepare(request) => {
            let policy = &request.mapping.policy.0;
            finish(in_workshop(&job, policy, &request.branch, |workshop| prepare(workshop, &job, request, &input)))
        }
        Task::Revert { policy, merged_branch, branch } => finish(in_workshop(&job, policy, branch, |workshop| {
            delivery::prepare_revert(&workshop, merged_branch, branch)
        })),
    }
}

fn finish<T: Serialize>(outcome: Result<T, ForgeFailure>) -> Result<()> {
    output::json(&serde_json::to_string(&Report::Finished(outcome))?)
}

/// The lines of standard input. It ends only when the node has died, and this process then kills its whole group.
fn read_until_node_ends() -> Receiver<String> {
    let (sender, lines) = channel();
    std::thread::spawn(move || {
        for line in std::io::stdin().lines().map_while(Result::ok) {
            if sender.send(line).is_err() {
                return;
            }
        }
        // The call fails if this process leads no group, because no node has started it.
        if kill_process_group(getpid(), Signal::KILL).is_err() {
            std::process::exit(1);
        }
    });
    lines
}

/// Calls `work` with the job's repository, and classifies its error.
fn in_workshop<T>(
    job: &Job,
    policy: &str,
    branch: &str,
    work: impl FnOnce(Workshop<'_>) -> Result<T>,
) -> Result<T, ForgeFailure> {
    let (forge, repository) = open_forge(&job.forge, &job.repository).map_err(|error| refused(&error))?;
    let author = job.forge.forge().and_then(|(_, connection)| connection.author.as_deref());
    let author = author.map(str::parse::<Author>).transpose();
    let author = author.map_err(|why| refused(&anyhow!("the connection's author cannot be used: {why}")))?;
    let folder = tempfile::tempdir().context("no folder can be made").map_err(|error| refused(&error))?;
    let commit = CommitSettings {
        policy: policy.to_owned(),
        branch: branch.to_owned(),
        message: default_message(policy),
        author: author.unwrap_or_default(),
        signs: false,
    };
    let workshop = Workshop {
        forge: &forge,
        repository: &repository,
        commit,
        folder: folder.path(),
        model: None,
        agent: None,
        note_try: &|uses| output::json(&serde_json::to_string(&Report::<()>::Trying(uses))?),
        verifier: None,
    };
    work(workshop).map_err(|error| {
        // Git tells of an outage only in words, so the forge is asked whether it answers.
        if !error.is::<ForgeFailure>()
            && let Err(probe) = forge.heads(&repository, None, branch)
            && probe.is::<ForgeFailure>()
        {
            return forge.failure(&probe);
        }
        forge.failure(&error)
    })
}

fn prepare(
    workshop: Workshop<'_>,
    job: &Job,
    request: &DeliveryRequest,
    input: &Receiver<String>,
) -> Result<PreparedDelivery> {
    let options = delivery::options(request);
    let connect = || open_session(job.engine.as_ref(), options.engine);
    let verifier = request.repositories.verify.as_ref().map(|verify| Verifier {
        options: &options,
        connect: &connect,
        scratch: verify.scratch.as_deref(),
        conceals_values: true,
        progress: &|_| {},
    });
    let ask = |question: &RewriteQuestion| -> Result<RewriteReply> {
        output::json(&serde_json::to_string(&Report::<()>::Question(question.clone()))?)?;
        Ok(serde_json::from_str(&input.recv()?)?)
    };
    let agent = job.coding.as_ref().map(|coding| AgentCommand {
        command: coding.command.clone(),
        environment: coding.environment.iter().map(|(name, value)| (name.clone(), value.expose().to_owned())).collect(),
    });
    let workshop = Workshop {
        model: if request.mapping.has_model { Some(&ask) } else { None },
        agent,
        verifier: verifier.as_ref(),
        ..workshop
    };
    let mut prepared = delivery::prepare(&workshop, request)?;
    prepared.refusal = prepared.refusal.map(|why| workshop.forge.hide_token(&why));
    Ok(prepared)
}

struct Session(SqlSession);

/// A lost connection is no verdict on the repository.
fn engine_outage(why: &str) -> ForgeFailure {
    ForgeFailure::Outage { why: format!("the engine that verifies cannot be used: {why}"), retry_after_millis: None }
}

fn open_session(connection: Option<&Connection>, expected: LegacyEngine) -> Result<Box<dyn EngineSession>> {
    let Some(Connection::HiveServer2(config)) = connection else {
        bail!("repositories.verify.connection is not of the kind hiveserver2");
    };
    let (session, engine) = SqlSession::open(config).map_err(|why| engine_outage(&why))?;
    if engine != expected {
        bail!("the server is {engine}, and the edits are for {expected}\nnext: check repositories.engine");
    }
    Ok(Box::new(Session(session)))
}

impl EngineSession for Session {
    fn run(&mut self, sql: &str, wants_rows: bool) -> Result<Reply> {
        Ok(match self.0.run(sql, wants_rows, STATEMENT_TIMEOUT).map_err(|why| engine_outage(&why))? {
            StatementOutcome::Done(rows) => Reply::Done(rows),
            StatementOutcome::Refused(why) => Reply::Refused(why),
        })
    }
}
